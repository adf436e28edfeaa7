//! Handles connection events from egress, and closes connections.

use super::decode::MessageSet;
use super::{Conn, Gateway, Handler, Life};
use crate::connection_events::{FromEgress, ToEgress};
use gavel_contract::{Ingress, Received};
use gavel_types::{ConnId, DisconnectCause, Nanos, TerminationCode};
use gavel_wire::acceptor::Close;

const SLOW_READER: Close = Close::of(TerminationCode::SlowReader, DisconnectCause::SlowReader);

impl<P: Ingress> Gateway<P> {
    pub(super) fn take_events(&mut self, now: Nanos) -> usize {
        let mut taken = 0;
        while let Some(event) = self.handler.links.events.pop() {
            taken += 1;
            match event {
                FromEgress::Negotiated { conn: id, accepted } => {
                    let Some(conn) = self.conns.find(id) else { continue };
                    conn.acceptor.on_negotiated(accepted);
                    self.resume(id);
                }
                FromEgress::Established {
                    conn: id,
                    slot,
                    keepalive_ms,
                    client_next_seq,
                    ended_at,
                    takes_memos,
                    has_firm_orders,
                    has_firm_queries,
                    expected_seq,
                } => {
                    let Some(conn) = self.conns.find(id) else { continue };
                    conn.messages = MessageSet::of(conn.version, |set| match set {
                        MessageSet::Orders => true,
                        MessageSet::Memos => takes_memos,
                        MessageSet::FirmOrders => has_firm_orders,
                        MessageSet::FirmQueries => has_firm_queries,
                    });
                    conn.acceptor.on_established(slot, keepalive_ms, client_next_seq, ended_at);
                    conn.acceptor.on_not_read(now);
                    self.pending.remove(id);
                    if conn.messages >= MessageSet::FirmQueries {
                        conn.acceptor.on_expected(expected_seq);
                    }
                    self.resume(id);
                }
                FromEgress::EstablishRefused { conn: id } => {
                    let Some(conn) = self.conns.find(id) else { continue };
                    conn.acceptor.on_establish_refused();
                    self.resume(id);
                }
                FromEgress::Stuck { conn: id, broken: true } => {
                    let Some(conn) = self.conns.find(id) else { continue };
                    if conn.life == Life::Open {
                        conn.life = Life::Draining;
                    }
                    self.handler.wake(conn);
                }
                FromEgress::Stuck { conn, broken: false } => {
                    self.handler.counts.slow_readers += 1;
                    self.end(conn, SLOW_READER);
                }
                FromEgress::Released { conn } => self.release(conn),
            }
        }
        taken
    }

    /// Goes on with a connection that has its answer: it is read, and can time out, again.
    pub(super) fn resume(&mut self, id: ConnId) {
        if let Some(conn) = self.conns.find(id) {
            self.timers.note(conn.timer_at());
            self.handler.wake(conn);
        }
    }

    /// As [`Handler::end`], unless the connection has been released.
    pub(super) fn end(&mut self, id: ConnId, close: Close) {
        if let Some(conn) = self.conns.find(id) {
            self.handler.end(conn, close);
        }
    }

    fn release(&mut self, id: ConnId) {
        let conn = self.conns.release(id);
        if conn.is_woken {
            self.handler.woken.retain(|slot| *slot != conn.slot());
        }
        self.ordinary -= u32::from(!conn.acceptor.is_spare());
        self.pending.remove(id);
        self.handler.port.release(id);
    }
}

impl<P: Ingress> Handler<P> {
    /// Ends a connection that is open. The next duty cycle closes it.
    pub(super) fn end(&mut self, conn: &mut Conn, close: Close) {
        if conn.is_open() {
            conn.end(close);
            self.wake(conn);
        }
    }

    /// Reports a connection's end to the log, or directly to egress if the log does not know the
    /// connection.
    pub(super) fn report_end(&mut self, conn: &mut Conn, close: Close) {
        if conn.acceptor.is_negotiating() {
            // Wait: egress must not release the connection before the answer to Negotiate arrives.
            return;
        }
        let id = conn.id();
        let uuid = conn.acceptor.uuid();
        // A node that stops with a full disk cannot wait for the log, and the next start's first
        // record disconnects every session anyway. A connection that awaits an answer still goes
        // through the log.
        let at_once = self.is_stopping && self.intake_stopped && conn.has_session();
        let code = conn.code_of(close);
        match conn.acceptor.on_gone(close).filter(|_| !at_once) {
            Some(command) if code == close.older_code() => self.submit(command),
            Some(command) => {
                self.links.requests.push(ToEgress::Ending { conn: id, code });
                self.submit(command);
            }
            None => self.links.requests.push(ToEgress::Close { conn: id, uuid, code }),
        }
        conn.life = Life::Closed(close);
        self.discard(conn, close);
    }

    /// Discards a slow reader's further input. A client blocked in a write would otherwise never
    /// read its Terminate.
    pub(super) fn discard(&mut self, conn: &mut Conn, close: Close) {
        if close.cause == DisconnectCause::SlowReader
            && let Received::Bytes(..) = self.port.recv(conn.id(), &mut self.read_buffer)
        {
            self.wake(conn);
        }
    }
}
