//! Connection handling that no input triggers: keep-alive timeouts, shutdown, a full disk.
//!
//! Not here: the keep-alive rules (the acceptor).

use super::Gateway;
use crate::connection_events::ToEgress;
use gavel_contract::Ingress;
use gavel_types::{DisconnectCause, Nanos, TerminationCode};
use gavel_wire::acceptor::Close;

/// Connections whose timers are checked in one duty cycle.
const TIMERS_PER_CYCLE: usize = 8;

/// After a pause between two cycles, one connection is checked for each such interval (ns), up to
/// [`TIMERS_PER_CYCLE_MAX`]: a thread that sleeps still visits 2,048 connections in 20 ms.
const TIMER_EVERY_NS: u64 = 8_192;
const TIMERS_PER_CYCLE_MAX: usize = 128;

impl<P: Ingress> Gateway<P> {
    pub(super) fn check_timers(&mut self, now: Nanos) {
        let count = self.conns.len();
        let due = (now.since(self.timers_checked_at) / TIMER_EVERY_NS) as usize;
        self.timers_checked_at = now;
        for _ in 0..due.clamp(TIMERS_PER_CYCLE, TIMERS_PER_CYCLE_MAX).min(count) {
            let at = self.timer_cursor;
            self.timer_cursor = if at + 1 == count { 0 } else { at + 1 };
            // Skip slots that were never used: reading one would be a cache miss.
            let Some(Some(conn)) = self.conns[..self.slots_used].get_mut(at) else { continue };
            if self.is_stopping && conn.gone.is_none() && !conn.is_told {
                let id = conn.acceptor.conn();
                let code = TerminationCode::ShuttingDown;
                self.lose(id, Close::of(code, DisconnectCause::ShuttingDown));
            } else if self.intake_stopped {
                // Intake is stopped and clients are not read, so keep-alive timers do not run.
            } else if conn.is_held || conn.is_queued {
                conn.acceptor.on_not_read(now);
            } else if let Some(close) = conn.acceptor.on_timer(now) {
                let id = conn.acceptor.conn();
                self.lose(id, close);
            }
        }
    }

    /// Stops or resumes intake when the journal's disk-full flag changes.
    pub(super) fn follow_intake(&mut self, now: Nanos) {
        let stopped = self.links.intake.is_set();
        if stopped == self.intake_stopped || !self.links.requests.has_room(1) {
            return;
        }
        self.intake_stopped = stopped;
        self.links.requests.push(ToEgress::Intake { stopped });
        for conn in self.conns.iter_mut().flatten() {
            // The time without reads does not count against the client's keep-alive.
            conn.acceptor.on_not_read(now);
        }
    }
}
