//! Publishes the lease, `commit`, `release` and the current leader to the rest of the node.
//!
//! Invariants: a lease in monotone time ends no later than by either of its two clocks; `commit`
//! never falls, and does not pass a cut that the journal has not come to yet; `release` falls only
//! into a new generation: when what was released ahead of `commit` is void, and while a committed
//! configuration is being stored.
//! Not here: when egress looks at any of it.
//! Source: SAFETY 1, 6, 7, 10.

use crate::release::Released;
use crate::replicator::Replicator;
use crate::{AckRule, Standing};
use gavel_contract::{CopyRule, Peers, TailArchive, VoteStore};
use gavel_link::{LogPosition, WatermarkWriter};
use gavel_types::{Index, Nanos, planted};

/// Sets a watermark to `index`. Lowering it also raises its generation.
#[inline]
fn set(mark: &mut WatermarkWriter, index: Index) {
    let at = mark.at();
    if index > at.index {
        mark.raise(LogPosition { index, ..at });
    } else if index < at.index {
        mark.raise(LogPosition { generation: at.generation + 1, index });
    }
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// Publishes all that the rest of the node must know.
    pub(crate) fn publish(&mut self) {
        if self.fault.is_some() {
            return;
        }
        self.publish_lease();
        let known = self.known();
        self.publish_commit(known);
        self.publish_standing();
        // Egress must know the current term and leader before records are released.
        if self.to_egress == self.standing() {
            self.publish_release(known);
            self.publish_linger();
        }
    }

    /// Publishes what an append, its acknowledgement or a write changes at a steady node.
    #[inline]
    pub(crate) fn publish_progress(&mut self) {
        if cfg!(any(test, feature = "sim")) && !planted!(self, LeaseUnchecked) {
            assert!(self.is_published(), "a steady node's leader and generation stay");
            let until = self.raft.serves_until().filter(|_| self.is_complete());
            assert_eq!(until, self.lease_until, "a steady node's lease stays");
        }
        let published = [&self.links.commit, &self.links.release].map(|mark| mark.at().index);
        let is_known =
            published == [self.raft.commit(); 2] && self.held() == self.links.held.at().index;
        if !is_known
            || self.rules.now().rule != CopyRule::QUORUM
            || planted!(self, AppliesBeforeCommit)
        {
            self.publish_new_progress();
        }
    }

    #[inline(never)]
    fn publish_new_progress(&mut self) {
        self.publish_commit(LogPosition::INDEX_MAX);
        self.publish_release(LogPosition::INDEX_MAX);
        if self.rules.now().rule == CopyRule::MEMORY {
            self.publish_linger();
        }
    }

    /// True if gateway and egress know the leader, and the journal has every truncation.
    pub(crate) fn is_published(&self) -> bool {
        let standing = self.standing();
        [self.to_gateway, self.to_egress] == [standing; 2] && self.known() == LogPosition::INDEX_MAX
    }

    #[inline(always)]
    fn publish_commit(&mut self, known: Index) {
        let is_hasty = planted!(self, AppliesBeforeCommit) && self.leads.is_none();
        let commit = if is_hasty { self.raft.log().last().index } else { self.raft.commit() };
        let commit = commit.min(known).min(self.config_bound());
        let at = self.links.commit.at();
        if commit > at.index {
            self.links.commit.raise(LogPosition { index: commit, ..at });
        }
    }

    #[inline(always)]
    fn publish_release(&mut self, known: Index) {
        let release = self.release().min(known).min(self.config_bound());
        let held = self.held().min(known);
        self.append_delay.has_released |= release > self.links.release.at().index;
        set(&mut self.links.held, held);
        set(&mut self.links.release, release);
    }

    /// The last record that is on one disk and in a majority's memory; at least the commit index.
    #[inline]
    fn held(&self) -> Index {
        self.raft.released().held.max(self.raft.commit())
    }

    /// The last record on which the core and the rest of the node agree. While a truncation has not
    /// reached the journal, the records after it there are stale.
    fn known(&self) -> Index {
        let generation = self.links.durable.read().generation;
        match generation == self.generation() {
            true => LogPosition::INDEX_MAX,
            false => self.cut_to,
        }
    }

    /// Records that the log was truncated after `keep`.
    pub(crate) fn note_cut(&mut self, keep: Index, generation: u32) {
        let is_pending = self.links.durable.read().generation + 1 < generation;
        self.cut_to = if is_pending { self.cut_to.min(keep) } else { keep };
    }

    /// Converts the core's two-clock deadline to monotone time and publishes it. `mono` was read
    /// before those clocks, so adding the remaining time to it errs on the early side.
    fn publish_lease(&mut self) {
        if planted!(self, LeaseUnchecked) && self.lease_until.is_some() && self.leads.is_some() {
            return self.links.lease.hold_until(Nanos(self.mono.0 + 1_000_000_000));
        }
        let until = self.raft.serves_until();
        let until = until.filter(|_| self.is_complete());
        if until == self.lease_until {
            return;
        }
        self.lease_until = until;
        let left_ns = until.map_or(0, |until| {
            let boot = until.boot.since(self.now.boot);
            let raw = until.raw.since(self.now.raw);
            boot.min(raw)
        });
        match left_ns {
            0 => self.links.lease.void(),
            _ => self.links.lease.hold_until(Nanos(self.mono.0 + left_ns)),
        }
    }

    /// The last record that has met the acknowledgement rule.
    #[must_use]
    pub fn release_index(&self) -> Index {
        self.links.release.at().index
    }

    /// The last record whose reports may be sent now. Until an entry of its own term is committed,
    /// a leader releases only committed records, like a follower. A leader never takes a release
    /// back, even if a member that held the record has died since.
    #[inline(always)]
    fn release(&mut self) -> Index {
        let may = self.raft.released();
        let commit = self.raft.commit();
        if may == Released::default() {
            self.released = commit;
            return commit;
        }
        if self.rules.stays_quorum() {
            self.exposure.settle(commit);
            self.released = self.released.max(commit);
            return self.released;
        }
        self.release_by_rule(may, commit)
    }

    #[inline(never)]
    fn release_by_rule(&mut self, may: Released, commit: Index) -> Index {
        let rule = self.rules.now().rule;
        let promise = self.promise_now();
        let counted = match rule {
            CopyRule::MEMORY | CopyRule::LOCAL | CopyRule::HELD | CopyRule::QUORUM => {
                LogPosition::INDEX_MAX
            }
            _ => self.counted(rule, may),
        };
        let local = match promise {
            // Release ahead of the commit index only once every session's first and last record is
            // committed: otherwise its client could not be told of a loss (SAFETY 18).
            AckRule::Local if self.session_edge <= commit || planted!(self, SessionExposed) => {
                let copied = match rule {
                    CopyRule::MEMORY if planted!(self, MemoryOfOne) => self.raft.log().last().index,
                    CopyRule::MEMORY => self.raft.received(),
                    _ => may.local.min(counted),
                };
                self.exposure.local(self.now, copied, commit, self.bounds)
            }
            _ => {
                self.exposure.settle(commit);
                commit
            }
        };
        // Under `memory` a record that is held gets no exemption, so the bounds limit every loss.
        let is_memory = rule == CopyRule::MEMORY;
        let held = if is_memory && !planted!(self, MemoryUnbounded) { commit } else { may.held };
        let reach = Released::new(local, held, commit).under(promise).min(counted);
        self.released = self.released.max(self.rules.bound(reach));
        if is_memory && self.released.0 > self.links.by_memory.at() && !planted!(self, MemoryUntold)
        {
            self.links.by_memory.raise(self.released.0);
        }
        self.released
    }

    fn standing(&self) -> Standing {
        let term = self.raft.term();
        let leader = self.raft.leader();
        let leads_from = self.leads_from.filter(|_| self.leads == Some(term));
        let leader_orders = leader.and_then(|leader| self.orders_of(leader));
        Standing { term, leader, leader_orders, leads_from }
    }

    fn publish_standing(&mut self) {
        let standing = self.standing();
        if standing != self.to_gateway && self.links.to_gateway.has_room(1) {
            self.links.to_gateway.push(standing);
            self.to_gateway = standing;
        }
        if standing != self.to_egress && self.links.to_egress.has_room(1) {
            self.links.to_egress.push(standing);
            self.to_egress = standing;
        }
    }
}
