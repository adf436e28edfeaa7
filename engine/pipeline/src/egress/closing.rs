//! Closing a connection: pending output, then Terminate with the reason, then FIN.
//!
//! A connection that does not read its pending output is *abandoned*: it gets only the rest of a
//! partly sent frame, and Terminate.
//!
//! Invariants: Terminate is the last message, and never begins inside another frame.
//! Limits: a client has [`DRAIN_NS`] to read its output, and [`FAREWELL_NS`] more once abandoned.

use super::connection::{CloseStep, LinkState, Pumped};
use super::{DRAIN_NS, Egress, Left, NEVER};
use crate::connection_events::FromEgress;
use gavel_contract::Egress as Port;
use gavel_types::{Nanos, TerminationCode};
use gavel_wire::server;

/// How long an abandoned connection has to resume reading and receive its Terminate (ns).
const FAREWELL_NS: u64 = 10_000_000_000;

impl<P: Port> Egress<P> {
    /// Stops sending reports on a slow or broken connection, and tells the gateway once.
    #[cold]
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
            LinkState::Closing { .. } if broken => self.release(at),
            // The code Finished would claim that the client has all its reports.
            LinkState::Closing { step: CloseStep::Draining(TerminationCode::Finished), .. } => {
                self.abandon(at, CloseStep::Abandoned(TerminationCode::SlowReader));
            }
            LinkState::Closing { step: CloseStep::Draining(code), .. } => {
                self.abandon(at, CloseStep::Abandoned(code));
            }
            LinkState::Closing { step: CloseStep::Terminating, .. } => {
                self.abandon(at, CloseStep::AbandonedTerminating);
            }
            LinkState::Free | LinkState::Stuck | LinkState::Closing { .. } => {}
        }
    }

    fn abandon(&mut self, at: u32, step: CloseStep) {
        self.take_page_back(at);
        let link = &mut self.conns[at as usize];
        // Once Terminate is queued, nothing else is.
        if step != CloseStep::AbandonedTerminating {
            link.drop_output();
        }
        link.state = LinkState::Closing { until: Nanos(self.now.0 + FAREWELL_NS), step };
        self.mark(at);
    }

    /// Starts closing connection `at`: it is sent its pending output, then Terminate with `code`.
    pub(super) fn close(&mut self, at: u32, now: Nanos, code: TerminationCode) {
        self.unbind(at);
        let link = &mut self.conns[at as usize];
        let code = link.ending.unwrap_or(code);
        match link.state {
            LinkState::Stuck => self.abandon(at, CloseStep::Abandoned(code)),
            LinkState::Open => {
                let until = Nanos(now.0 + DRAIN_NS);
                link.state = LinkState::Closing { until, step: CloseStep::Draining(code) };
                // The session's later reports are left for its next connection.
                link.live_end = link.live.map(|(slot, _)| self.windows.next(slot));
                self.mark(at);
            }
            LinkState::Free | LinkState::Closing { .. } => {}
        }
    }

    /// Takes the next step in closing connection `at`. Returns `Left::Nothing` once it is closed.
    #[cold]
    pub(super) fn drain(&mut self, at: u32, now: Nanos, pumped: Pumped) -> Left {
        let link = &mut self.conns[at as usize];
        let LinkState::Closing { until, step } = link.state else { return Left::Nothing };
        let is_empty = link.is_empty(&self.windows);
        if (now >= until && link.state.is_abandoned()) || (is_empty && link.state.has_terminated())
        {
            self.release(at);
            return Left::Nothing;
        }
        if is_empty && let CloseStep::Draining(code) | CloseStep::Abandoned(code) = step {
            // Detach from the session's reports: Terminate must be the last message.
            link.live = None;
            let uuid = link.uuid;
            let is_queued = link.say(|out| server::terminate(uuid, code, out));
            assert!(is_queued, "there is room for Terminate where nothing waits");
            let step = match link.state.is_abandoned() {
                true => CloseStep::AbandonedTerminating,
                false => CloseStep::Terminating,
            };
            link.state = LinkState::Closing { until, step };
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
