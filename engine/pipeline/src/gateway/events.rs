//! Handles connection events from egress, and closes connections.
//!
//! Not here: announcing a disconnect (gateway.rs).

use super::{Conn, Gateway};
use crate::connection::FromEgress;
use gavel_contract::Ingress;
use gavel_types::{ConnId, DisconnectCause, TerminationCode};
use gavel_wire::acceptor::Close;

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
                    self.queue(id);
                }
                FromEgress::Established {
                    conn: id,
                    slot,
                    keepalive_ms,
                    client_next_seq,
                    ended_at,
                } => {
                    if let Some(Conn { acceptor, .. }) = self.conn(id) {
                        acceptor.on_established(slot, keepalive_ms, client_next_seq, ended_at);
                    }
                    self.queue(id);
                }
                FromEgress::EstablishRefused { conn: id } => {
                    if let Some(conn) = self.conn(id) {
                        conn.acceptor.on_establish_refused();
                    }
                    self.queue(id);
                }
                FromEgress::Stuck { conn, broken } => {
                    let code = TerminationCode::SlowReader;
                    let cause = if broken {
                        DisconnectCause::PeerClosed
                    } else {
                        DisconnectCause::SlowReader
                    };
                    self.lose(conn, Close::of(code, cause));
                }
                FromEgress::Released { conn } => self.release(conn),
            }
        }
        taken
    }

    /// The connection is over; the first reason stands.
    pub(super) fn lose(&mut self, id: ConnId, close: Close) {
        if let Some(conn) = self.conn(id)
            && !conn.is_told
        {
            conn.gone.get_or_insert(close);
            self.queue(id);
        }
    }

    fn release(&mut self, id: ConnId) {
        let at = id.0 as u32 as usize;
        let conn = self.conns[at].take().expect("egress releases a connection once");
        assert!(conn.is_told, "egress lets go of what the gateway has closed");
        if conn.is_queued {
            self.ready.retain(|queued| *queued as usize != at);
        }
        self.buffers.push(conn.held);
        self.ordinary -= u32::from(conn.is_ordinary);
        self.port.release(id);
    }
}
