//! Handles connection events from egress, and closes connections.

use super::{Conn, Gateway, Next};
use crate::connection_events::{FromEgress, ToEgress};
use gavel_contract::{Ingress, Received};
use gavel_types::{ConnId, DisconnectCause, TerminationCode};
use gavel_wire::acceptor::Close;
use gavel_wire::frame::EXACT_CODES_VERSION;

impl Conn {
    /// The most specific termination code that the client's schema version has.
    pub(super) fn code_of(&self, close: Close) -> TerminationCode {
        if self.version >= EXACT_CODES_VERSION { close.code } else { close.older_code() }
    }
}

impl<P: Ingress> Gateway<P> {
    pub(super) fn take_events(&mut self) -> usize {
        let mut taken = 0;
        while let Some(event) = self.links.events.pop() {
            taken += 1;
            match event {
                FromEgress::Negotiated { conn: id, accepted } => {
                    if let Some(conn) = self.conn(id) {
                        conn.acceptor.on_negotiated(accepted);
                    }
                    self.wake(id);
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
                    if let Some(conn) = self.conn(id) {
                        conn.takes_memos = takes_memos;
                        conn.takes_firm_orders = has_firm_orders
                            && conn.version >= gavel_wire::frame::FIRM_ORDERS_VERSION;
                        conn.acceptor.on_established(slot, keepalive_ms, client_next_seq, ended_at);
                        conn.takes_firm_queries = has_firm_queries
                            && conn.version >= gavel_wire::frame::FIRM_QUERIES_VERSION;
                        if conn.takes_firm_queries {
                            conn.acceptor.on_expected(expected_seq);
                        }
                    }
                    self.wake(id);
                }
                FromEgress::EstablishRefused { conn: id } => {
                    if let Some(conn) = self.conn(id) {
                        conn.acceptor.on_establish_refused();
                    }
                    self.wake(id);
                }
                FromEgress::Stuck { conn: id, broken: true } => {
                    self.conn(id).into_iter().for_each(|conn| conn.is_broken = true);
                    self.wake(id);
                }
                FromEgress::Stuck { conn, broken: false } => {
                    self.counts.slow_readers += 1;
                    self.lose(
                        conn,
                        Close::of(TerminationCode::SlowReader, DisconnectCause::SlowReader),
                    );
                }
                FromEgress::Released { conn } => self.release(conn),
            }
        }
        taken
    }

    /// Marks a connection as ended. The first reason given is kept.
    pub(super) fn lose(&mut self, id: ConnId, close: Close) {
        if let Some(conn) = self.conn(id)
            && !conn.is_told
        {
            conn.gone.get_or_insert(close);
            self.wake(id);
        }
    }

    /// Reports a connection's end to the log, or directly to egress if the log does not know the
    /// connection.
    pub(super) fn tell(&mut self, conn: &mut Conn, close: Close) -> Next {
        if conn.acceptor.is_negotiating() {
            // Wait: egress must not release the connection before the answer to Negotiate arrives.
            return Next::Event;
        }
        let id = conn.acceptor.conn();
        let uuid = conn.acceptor.uuid();
        // A node that stops with a full disk cannot wait for the log, and the next start's first
        // record disconnects every session anyway. A connection that awaits an answer still goes
        // through the log.
        let at_once = self.is_stopping && self.intake_stopped && conn.acceptor.slot().is_some();
        let code = conn.code_of(close);
        match conn.acceptor.on_gone(close).filter(|_| !at_once) {
            Some(command) if code == close.older_code() => self.submit(command),
            Some(command) => {
                self.links.requests.push(ToEgress::Ending { conn: id, code });
                self.submit(command);
            }
            None => self.links.requests.push(ToEgress::Close { conn: id, uuid, code }),
        }
        conn.is_told = true;
        self.discard(conn)
    }

    /// Discards a slow reader's further input. A client blocked in a write would otherwise never
    /// read its Terminate.
    pub(super) fn discard(&mut self, conn: &Conn) -> Next {
        let is_slow = conn.gone.is_some_and(|close| close.cause == DisconnectCause::SlowReader);
        match is_slow.then(|| self.port.recv(conn.acceptor.conn(), &mut self.inputs[0].bytes)) {
            Some(Received::Bytes(..)) => Next::Cycle,
            _ => Next::Event,
        }
    }

    fn release(&mut self, id: ConnId) {
        let at = id.0 as u32 as usize;
        let conn = self.conns[at].take().expect("egress releases a connection once");
        assert!(conn.is_told, "egress lets go of what the gateway has closed");
        if conn.is_woken {
            self.woken.retain(|slot| *slot as usize != at);
        }
        self.buffers.push(conn.held);
        self.inputs.extend(conn.unhandled);
        self.ordinary -= u32::from(conn.is_ordinary);
        self.port.release(id);
    }
}
