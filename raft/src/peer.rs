//! The leader's progress tracking and flow control for one peer.
//!
//! Inputs -> outputs: answers -> how far the member is, whether there is room in its window.
//! Invariants: `durable` <= `received` < `next`; a peer's restart loses `received`, but not
//! `durable` (SAFETY 6).
//! Limits: [`WINDOW_MAX`] appends in flight; fewer, and fewer bytes, by the host's choice.
//! Not here: what is sent (lead.rs).
//! Source: Raft 5.3; thesis 10.2.1 (pipelining).

use crate::config::DiskId;
use crate::limits::WINDOW_MAX;
use crate::message::{Incarnation, Progress};
use gavel_types::{Index, Term};

/// How entries are sent to a member.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum PeerState {
    /// One append at a time, until the point where the logs diverge is known.
    #[default]
    Probe,
    /// Appends are pipelined, up to the window.
    Replicate,
    /// No appends, while the member fetches a snapshot.
    Snapshot,
}

/// A member's `received` and `next` indexes as they were when `round` was the newest round.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Look {
    pub(crate) received: Index,
    pub(crate) next: Index,
    pub(crate) round: u64,
}

/// One member, seen by the leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Peer {
    /// How entries are sent.
    pub state: PeerState,
    /// The last entry of this leader's log that the member's current process has received.
    pub received: Index,
    /// The last entry of this leader's log on the member's disk.
    pub durable: Index,
    /// The first entry to be sent next.
    pub next: Index,
    /// The newest round of heartbeats that the member answered.
    pub round: u64,
    /// The member's durable index before its restart. A shorter log means that it lost data.
    pub(crate) floor: Index,
    /// True while a probe waits for its answer.
    pub(crate) is_paused: bool,
    /// The newest round when the probe was sent.
    pub(crate) probed_at: u64,
    /// The last entry of the snapshot that is on its way.
    pub(crate) snapshot: Index,
    /// The progress at the last check for lost appends.
    pub(crate) at_heartbeat: Look,
    /// Last entries of the appends in flight: a ring.
    flight: [Index; WINDOW_MAX],
    flight_first: u8,
    flight_len: u8,
}

impl Default for Peer {
    fn default() -> Self {
        Self {
            state: PeerState::Probe,
            received: Index(0),
            durable: Index(0),
            next: Index(1),
            round: 0,
            floor: Index(0),
            is_paused: false,
            probed_at: 0,
            snapshot: Index(0),
            at_heartbeat: Look::default(),
            flight: [Index(0); WINDOW_MAX],
            flight_first: 0,
            flight_len: 0,
        }
    }
}

impl Peer {
    /// Forgets all progress, and starts probing after `last`, the end of the leader's log.
    pub(crate) fn reset(&mut self, last: Index) {
        *self = Self { next: last.next(), ..Self::default() };
    }

    /// Appends in flight.
    #[must_use]
    #[inline]
    pub fn in_flight(&self) -> usize {
        usize::from(self.flight_len)
    }

    /// True while a probe waits for its answer, so that nothing more is sent.
    #[must_use]
    pub fn is_paused(&self) -> bool {
        self.state == PeerState::Probe && self.is_paused
    }

    /// The last entry of the snapshot that is on its way, if one is.
    #[must_use]
    pub fn awaited_snapshot(&self) -> Option<Index> {
        (self.state == PeerState::Snapshot).then_some(self.snapshot)
    }

    /// Records an append in flight that ends at `last`.
    ///
    /// # Panics
    /// If the window is full.
    #[inline]
    pub(crate) fn sent(&mut self, last: Index) {
        assert!(self.in_flight() < WINDOW_MAX, "there is room in the window");
        let place = (usize::from(self.flight_first) + self.in_flight()) % WINDOW_MAX;
        self.flight[place] = last;
        self.flight_len += 1;
    }

    /// Removes acknowledged appends from the window.
    #[inline]
    fn land(&mut self) {
        while self.flight_len > 0 && self.flight[usize::from(self.flight_first)] <= self.received {
            self.flight_first = (self.flight_first + 1) % WINDOW_MAX as u8;
            self.flight_len -= 1;
        }
    }

    /// Restarts probing after `common`, where the logs are or may be equal.
    pub(crate) fn probe(&mut self, common: Index) {
        self.state = PeerState::Probe;
        self.next = common.max(self.received).next();
        self.is_paused = false;
        self.flight_len = 0;
    }

    /// Stops appends until the member has the snapshot that ends at `index`.
    pub(crate) fn wait_for_snapshot(&mut self, index: Index) {
        self.state = PeerState::Snapshot;
        self.snapshot = index;
        self.flight_len = 0;
    }

    /// Records the progress that the member reports. True if it advanced.
    #[inline]
    pub(crate) fn advance(&mut self, progress: Progress) -> bool {
        let is_news = progress.received > self.received || progress.durable > self.durable;
        self.received = self.received.max(progress.received);
        self.durable = self.durable.max(progress.durable);
        self.next = self.next.max(self.received.next());
        self.land();
        is_news
    }

    /// SAFETY 3: lowers the progress of a member that reports damage to its log. Entries that it
    /// helped to commit stay safe, because it votes as if it still had them.
    pub(crate) fn lost(&mut self, common: Index) {
        self.received = self.received.min(common);
        self.durable = self.durable.min(common);
    }

    /// Records the member's restart, which loses entries that it had received but not written.
    pub(crate) fn restarted(&mut self) {
        self.floor = self.floor.max(self.durable);
        self.received = self.durable;
        self.round = 0;
        self.at_heartbeat = Look::default();
        self.probe(self.durable);
    }
}

/// A leader that this node heard of, and what is known of its lease.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Holder {
    /// The leader's term; 0 if there was none.
    pub term: Term,
    pub node: gavel_types::NodeId,
    pub incarnation: Incarnation,
    pub disk: DiskId,
    /// The index that the leader reported as committed and durable. Its log must never be shorter.
    pub kept: Index,
    /// True if the leader announced that its own wait for older leases to expire was over.
    pub was_open: bool,
    /// True if the leader is dead, or has given up its lease.
    pub is_gone: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn progress(received: u64, durable: u64) -> Progress {
        Progress { received: Index(received), durable: Index(durable) }
    }

    #[test]
    fn acknowledged_appends_leave_the_window() {
        let mut peer = Peer::default();
        for last in 1..=WINDOW_MAX as u64 {
            peer.sent(Index(last));
        }
        assert!(peer.advance(progress(10, 0)));
        assert_eq!(peer.in_flight(), WINDOW_MAX - 10);
        for last in 65..=74 {
            peer.sent(Index(last));
        }
        peer.advance(progress(74, 10));
        assert_eq!(peer.in_flight(), 0);
        assert!(!peer.advance(progress(50, 10)), "an old answer is no news");
    }

    // SAFETY 6: a restart loses received entries, but not durable ones.
    #[test]
    fn a_restart_loses_entries_that_were_not_durable() {
        let mut peer = Peer::default();
        peer.advance(progress(10, 4));
        peer.restarted();
        assert_eq!((peer.received, peer.durable, peer.next), (Index(4), Index(4), Index(5)));
    }
}
