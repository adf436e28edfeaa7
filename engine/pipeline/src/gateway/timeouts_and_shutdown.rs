//! Connection handling that no input triggers: keep-alive timeouts, shutdown, a full disk.
//!
//! Invariants: a connection does not time out for the time in which the gateway did not read it.
//! Limits: [`TIMERS_PER_CYCLE`], [`TIMER_DELAY_MAX_NS`].
//! Not here: the keep-alive rules (the acceptor).

use super::Gateway;
use super::connection::Wait;
use crate::connection_events::ToEgress;
use gavel_contract::Ingress;
use gavel_types::{DisconnectCause, Nanos, TerminationCode};
use gavel_wire::acceptor::Close;

/// Most connections whose timers are checked in one duty cycle.
const TIMERS_PER_CYCLE: usize = 16;
/// For so long, timers that are due wait for a duty cycle without messages (ns).
const TIMER_DELAY_MAX_NS: u64 = 1_000_000;

const SHUTTING_DOWN: Close =
    Close::of(TerminationCode::ShuttingDown, DisconnectCause::ShuttingDown);

impl<P: Ingress> Gateway<P> {
    /// Goes on with a scan of the timers that is due.
    #[cold]
    pub(super) fn check_timers(&mut self, now: Nanos, has_messages: bool) {
        let Self { conns, handler, timers, .. } = self;
        if has_messages && now.since(timers.due_at()) < TIMER_DELAY_MAX_NS {
            return;
        }
        for _ in 0..TIMERS_PER_CYCLE {
            let Some(slot) = timers.next(conns.slots_used(), now) else { break };
            let conn = conns.at(slot as u32);
            if !conn.is_open() {
                continue;
            }
            if handler.is_stopping {
                handler.end(conn, SHUTTING_DOWN);
            } else if handler.intake_stopped || conn.wait != Wait::Event {
                conn.acceptor.on_not_read(now);
            } else if let Some(close) = conn.acceptor.on_timer(now) {
                handler.end(conn, close);
            }
            if now >= conn.challenge.due_at() {
                handler.ask_for_challenge(conn, now);
            }
            timers.note(conn.timer_at());
        }
    }

    /// Once the node is stopping, the next scan of the timers ends every connection.
    pub(super) fn follow_stop(&mut self, now: Nanos) {
        if self.handler.links.stop.is_set() && !self.handler.is_stopping {
            self.handler.is_stopping = true;
            self.timers.note(now);
        }
    }

    /// Stops or resumes intake when the journal's disk-full flag changes.
    pub(super) fn follow_intake(&mut self, now: Nanos) {
        let handler = &mut self.handler;
        let stopped = handler.links.intake.is_set();
        if stopped == handler.intake_stopped || !handler.links.requests.has_room(1) {
            return;
        }
        handler.intake_stopped = stopped;
        handler.links.requests.push(ToEgress::Intake { stopped });
        for conn in self.conns.iter_mut() {
            conn.acceptor.on_not_read(now);
        }
    }
}
