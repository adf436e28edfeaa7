//! Lets several processes use one session in turn. Each learns the session's state from reports.
//!
//! Invariants: a message is never resent after a reconnection. A replayed report does not count as
//! the answer to a pending message.

use super::{Initiator, Standing, State};
use gavel_types::{ReportNo, SeqNo};

impl Initiator {
    /// As [`Client::share_session`](crate::Client::share_session).
    ///
    /// # Panics
    /// If there is a connection.
    pub fn share_session(&mut self) {
        assert!(self.state == State::Offline, "a session is shared before the first poll");
        self.is_shared = true;
    }

    /// As [`Client::missing`](crate::Client::missing).
    #[must_use]
    pub fn missing(&self) -> u64 {
        self.inflow.missing()
    }

    /// As [`Client::next_report`](crate::Client::next_report).
    #[must_use]
    pub fn next_report(&self) -> ReportNo {
        self.inflow.next()
    }

    /// As [`Client::replay_from`](crate::Client::replay_from).
    #[must_use]
    pub fn replay_from(&mut self, from: ReportNo) -> bool {
        self.inflow.replay_from(from)
    }

    /// Adopts the sequence numbers that the engine has for the session, and drops the unanswered
    /// messages.
    pub(super) fn take_over(&mut self, expected: SeqNo, next_number: ReportNo) {
        if matches!(self.standing, Standing::Unknown { .. }) {
            self.inflow.skip_to(next_number);
        }
        self.pending.release_until(self.pending.next_seq());
        self.pending.start_at(expected);
    }
}
