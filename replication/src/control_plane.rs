//! The replicator's control plane: all that an order does not need, and when it runs.
//!
//! A node is *steady* while it leads with a lease or follows a leader, and nothing is under way:
//! no election, handover, change of members or rule, awaited write of the vote, read, snapshot or
//! truncation. Its control plane then runs only for an input of its own or a timer, and appends,
//! acknowledgements and writes take the short way through the data plane. Any other input
//! *unsettles* the node. The control plane then runs in every duty cycle until it is steady again.
//!
//! Invariants: while a node is steady, its role, term, leader and lease stay as they were
//! published; the simulator asserts that.
//! Limits: one of the [`Chore`]s runs in a duty cycle.
//! Not here: the individual steps (the sibling modules).
//! Source: SAFETY 10 to 14.

use crate::replicator::Replicator;
use gavel_contract::{AT_ONCE, Peers, TailArchive, VoteStore};
use gavel_raft::{Input, Role};
use gavel_types::Nanos;

/// How long a chore gives way to the core's messages (ns).
const CHORE_DELAY_NS_MAX: u64 = 1_000_000;

/// The work that is due once in a heartbeat interval, in pieces that each take one duty cycle.
/// One that has nothing to send leaves its cycle to the next.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Chore {
    #[default]
    Summaries,
    Members,
    Roster,
    Health,
    Pings,
    Advert,
    Leadership,
}

#[derive(Debug, Default)]
pub(crate) struct Chores {
    next: Chore,
    /// When the last round of chores began (monotone).
    began_at: Nanos,
    /// How often egress had changed its need of a disk, when the control plane last ran.
    disk_need_changes: u64,
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    #[inline]
    pub(crate) fn is_steady(&self) -> bool {
        self.control_at != AT_ONCE
    }

    /// Has the control plane run in this duty cycle, before anything more is published or sent.
    #[inline]
    pub(crate) fn unsettle(&mut self) {
        self.control_at = AT_ONCE;
    }

    /// True if another agent or thread has something for the control plane.
    #[inline]
    pub(crate) fn has_control_input(&self) -> bool {
        let look = || {
            self.links.control.requests.has_news()
                || self.links.snapshots.news.has_news()
                || self.links.intake.is_set() != self.fitness.is_disk_full
                || self.links.needs_disk.changes() != self.chores.disk_need_changes
        };
        self.control_watch.has_input(look) || self.reads.are_asked_for()
    }

    /// Takes what the disks and the supplier have finished.
    #[inline(never)]
    pub(crate) fn take_completions(&mut self) -> usize {
        self.unsettle();
        self.take_votes()
            + usize::from(self.tail.poll(&self.window))
            + self.take_supply()
            + self.take_snapshots()
    }

    /// Runs the control plane once, and sets its timer.
    #[inline(never)]
    pub(crate) fn run_control_plane(&mut self) -> usize {
        self.unsettle();
        self.look_at_clocks();
        self.chores.disk_need_changes = self.links.needs_disk.changes();
        self.send_summaries();
        self.look_at_fitness();
        let work = self.take_reads() + self.take_control();
        self.look_at_handover();
        self.propose_config();
        self.log_markers();
        self.step(Input::Tick);
        // Heartbeats and their answers are a piece of their own, and a chore waits for the next.
        let is_overdue = self.mono.since(self.chore_at()) > CHORE_DELAY_NS_MAX;
        if self.mono >= self.chore_at() && (self.out.send.is_empty() || is_overdue) {
            while !self.do_chore() {}
            self.look_at_fitness();
            self.look_at_handover();
        }
        if self.fault.is_some() {
            return work;
        }
        self.settle();
        if let Some(ns) = self.raft.steady_for_ns().filter(|_| !self.is_anything_under_way()) {
            self.control_at = Nanos(self.mono.0 + ns).min(self.chore_at());
        }
        work
    }

    fn is_anything_under_way(&self) -> bool {
        let lacks_lease = self.raft.role() == Role::Leader && self.lease_until.is_none();
        lacks_lease
            || self.fault.is_some()
            || !self.out.is_empty()
            || !self.is_sequencer_told()
            || !self.is_published()
            || self.votes.are_awaited()
            || self.is_changing_members()
            || self.rules.is_changing()
            || self.inbox.is_holding()
            || self.outbox.is_waiting()
            || self.tail.is_writing()
            || self.catch_up.is_under_way()
            || self.summaries.are_due()
            || self.verify.is_logging()
            || self.restart_wait.is_running(self.mono)
    }

    /// When the next chore is due (monotone).
    fn chore_at(&self) -> Nanos {
        let Chores { next, began_at, .. } = self.chores;
        if next == Chore::Summaries { Nanos(began_at.0 + self.heartbeat_ns) } else { began_at }
    }

    /// Does the next chore. False if it has not used its duty cycle.
    fn do_chore(&mut self) -> bool {
        let (is_used, next) = match self.chores.next {
            Chore::Summaries => {
                self.chores.began_at = self.mono;
                self.note_round();
                (self.repeat_summaries(), Chore::Members)
            }
            Chore::Members => {
                self.check_incarnations();
                self.go_on_with_members();
                (true, Chore::Roster)
            }
            Chore::Roster => (self.report_roster(), Chore::Health),
            Chore::Health => {
                self.look_at_digests();
                self.look_at_impairment();
                self.look_at_health();
                (true, Chore::Pings)
            }
            Chore::Pings => (self.ping(), Chore::Advert),
            Chore::Advert => (self.advertise(), Chore::Leadership),
            Chore::Leadership => {
                self.renew_term();
                self.publish_needed();
                self.shed_lead();
                self.probe_dead();
                (true, Chore::Summaries)
            }
        };
        self.chores.next = next;
        is_used
    }
}
