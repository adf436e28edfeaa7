//! Closing a connection: pending output, then Terminate with the reason, then FIN.
//!
//! A connection that does not read its pending output is *abandoned*: it gets only the rest of a
//! partly sent frame, and Terminate.
//!
//! Invariants: Terminate is the last message, and never begins inside another frame.
//! Limits: a client has [`DRAIN_NS`] to read its output, and [`FAREWELL_NS`] more once abandoned.

use super::connection::{LinkState, Pumped};
use super::{DRAIN_NS, Egress, Left, NEVER};
use crate::connection_events::FromEgress;
use gavel_contract::Egress as Port;
use gavel_types::{Nanos, TerminationCode};
use gavel_wire::server;

/// How long an abandoned connection has to resume reading and receive its Terminate (ns).
const FAREWELL_NS: u64 = 10_000_000_000;

impl<P: Port> Egress<P> {
    /// Stops sending reports on a slow or broken connection, and tells the gateway once.
    pub(super) fn cut_off(&mut self, at: u32, broken: bool) {
        let link = &mut self.conns[at as usize];
        match link.state {
            LinkState::Open => {
                link.state = LinkState::Stuck;
                let conn = link.conn;
                self.take_page_back(at);
                self.beat_at[at as usize] = NEVER;
                self.links.events.push(FromEgress::Stuck { conn, broken });
            }
            LinkState::Draining { .. } if broken => self.release(at),
            LinkState::Draining { code, said, .. } if !link.is_abandoned => {
                // The code Finished would claim that the client has all its reports, so send
                // SlowReader instead.
                let is_agreed = code == TerminationCode::Finished;
                self.abandon(at, if is_agreed { TerminationCode::SlowReader } else { code }, said);
            }
            LinkState::Free | LinkState::Stuck | LinkState::Draining { .. } => {}
        }
    }

    /// Abandons a connection. `said` is true if Terminate is already queued and nothing else is.
    fn abandon(&mut self, at: u32, code: TerminationCode, said: bool) {
        self.take_page_back(at);
        let link = &mut self.conns[at as usize];
        match said {
            true => link.is_abandoned = true,
            false => link.abandon(),
        }
        link.state = LinkState::Draining { until: Nanos(self.now.0 + FAREWELL_NS), code, said };
        self.mark(at);
    }

    /// Starts closing connection `at`: it is sent its pending output, then Terminate with `code`.
    pub(super) fn close(&mut self, at: u32, now: Nanos, code: TerminationCode) {
        self.unbind(at);
        let link = &mut self.conns[at as usize];
        let code = link.ending.unwrap_or(code);
        match link.state {
            LinkState::Stuck => self.abandon(at, code, false),
            LinkState::Open => {
                let until = Nanos(now.0 + DRAIN_NS);
                link.state = LinkState::Draining { until, code, said: false };
                // The session's later reports are left for its next connection.
                link.live_end = link.live.map(|(slot, _)| self.windows.next(slot));
                self.mark(at);
            }
            LinkState::Free | LinkState::Draining { .. } => {}
        }
    }

    /// Takes the next step in closing connection `at`. Returns `Left::Nothing` once it is closed.
    pub(super) fn drain(&mut self, at: u32, now: Nanos, pumped: Pumped) -> Left {
        let link = &mut self.conns[at as usize];
        let LinkState::Draining { until, code, said } = link.state else { return Left::Nothing };
        let empty = link.is_empty(&self.windows);
        if (now >= until && link.is_abandoned) || (empty && said) {
            self.release(at);
            return Left::Nothing;
        }
        if empty {
            // Detach from the session's reports: Terminate must be the last message.
            link.live = None;
            let uuid = link.uuid;
            let room = link.say(|out| server::terminate(uuid, code, out));
            link.state = LinkState::Draining { until, code, said: room };
        } else if now >= until {
            self.cut_off(at, false);
        }
        // Never report `Nothing` here: even a blocked connection must be visited until it closes.
        match pumped {
            Pumped::Full | Pumped::Waiting => Left::Blocked,
            _ => Left::More,
        }
    }
}
