//! The shadow's part in verification: it compares each slice with the executor's, and takes the
//! digest of all state at the end of a round.
//!
//! Inputs -> outputs: markers, the executor's digests -> a [`Verdict`] per round or difference.
//! Invariants: a digest is reported only if every slice of its round was compared.
//! Limits: [`PENDING_MAX`], [`ISSUES_MAX`]; the orders of the newest round stay in memory.
//! Not here: what a slice is (../state_digests.rs), repair (gavel-replication).

use super::ShadowNews;
use crate::state_digests::SliceDigest;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use gavel_contract::{AuditedOrder, OrderMachine};
use gavel_link::{Counter, Reader, Writer};
use gavel_replication::{ScrubEnds, SliceDone, SliceSums, Verdict, VerifyEnds};
use gavel_session::Sessioned;
use gavel_types::{Index, NodeId};

/// Most slices that wait for the executor; older ones are dropped.
const PENDING_MAX: usize = 256;
/// Most differences of one round that are described.
const ISSUES_MAX: usize = 8;

#[derive(Debug)]
struct Pending {
    digest: SliceDigest,
    orders: Vec<AuditedOrder>,
    /// The digest of the whole state; set for a round's last slice.
    node_digest: Option<u64>,
}

#[derive(Debug)]
pub(crate) struct Auditor {
    from_executor: Reader<SliceDigest>,
    verdicts: Writer<Verdict>,
    /// How often the replicator asked for a snapshot, for a member that is rebuilt.
    pub(super) snapshots_asked: Counter<u64>,
    outvoted: Reader<Index>,
    /// As [`VerifyEnds::confirmed`].
    pub(super) confirmed: Counter<u64>,
    /// Recovery applied the log up to this index, so the executor reported no markers up to it.
    recovered: Index,
    pending: VecDeque<Pending>,
    /// The slice expected next if the round has no gaps.
    next_slice: u32,
    /// The latest compared digest of each slice, kept to locate a difference between nodes.
    compared: Vec<Pending>,
    own_slices: Writer<SliceSums>,
    peer_slices: Reader<(NodeId, SliceSums)>,
    /// The positions in `compared` that are still to be sent to peers.
    unsent: core::ops::Range<usize>,
    issues: usize,
    /// The shadow's state may be the wrong one, so the shadow must not write snapshots.
    pub(super) is_in_doubt: bool,
    /// A majority has another state, so what the shadow has stored may be wrong.
    pub(super) is_outvoted: bool,
    pub(super) scrub: ScrubEnds,
}

impl Auditor {
    /// Returns the auditor, and the executor's ring to the replicator.
    pub(crate) fn new(
        from_executor: Reader<SliceDigest>,
        ends: VerifyEnds,
        recovered: Index,
    ) -> (Self, Writer<SliceDone>) {
        let auditor = Self {
            from_executor,
            verdicts: ends.verdicts,
            snapshots_asked: ends.snapshots_asked,
            outvoted: ends.outvoted,
            confirmed: ends.confirmed,
            recovered,
            pending: VecDeque::new(),
            next_slice: 0,
            compared: Vec::new(),
            own_slices: ends.own_slices,
            peer_slices: ends.peer_slices,
            unsent: 0..0,
            issues: 0,
            is_in_doubt: false,
            is_outvoted: false,
            scrub: ends.scrub,
        };
        (auditor, ends.slices)
    }

    pub(super) fn wake_replicator_by(&mut self, waker: &core::task::Waker) {
        self.verdicts.set_waker(waker.clone());
        self.own_slices.set_waker(waker.clone());
    }

    /// True if a digest of the executor waits to be compared.
    pub(super) fn is_behind_executor(&mut self) -> bool {
        self.from_executor.peek().is_some()
    }

    /// Reports that the executor continues from the shadow's state at `index`. `compare` leaves a
    /// ring slot free for this verdict.
    pub(super) fn on_repaired(&mut self, index: Index) {
        self.pending.clear();
        self.next_slice = 0;
        self.is_in_doubt = false;
        self.verdicts.push_and_wake(Verdict::Repaired(index));
    }

    /// Reports that the shadow stopped at a block that it cannot read.
    pub(super) fn on_unreadable_log(&mut self) {
        if self.verdicts.has_room(1) {
            self.verdicts.push_and_wake(Verdict::LogUnreadable);
        }
    }

    /// Computes a slice's digest after the shadow has applied its marker.
    pub(super) fn on_marker<M: OrderMachine>(&mut self, machine: &Sessioned<M>, slice: u32) {
        if machine.applied() <= self.recovered {
            return;
        }
        if self.pending.len() == PENDING_MAX {
            self.pending.pop_front();
        }
        let mut orders = Vec::new();
        let digest = SliceDigest::of(machine, slice, |order| orders.push(*order));
        let node_digest = digest.is_last.then(|| machine.node_digest());
        self.pending.push_back(Pending { digest, orders, node_digest });
    }

    /// Compares the slices that both executor and shadow have digested. A difference is reported to
    /// the operator before the replicator acts on it.
    pub(super) fn compare(&mut self, mut tell: impl FnMut(ShadowNews)) {
        if let Some(index) = self.outvoted.pop() {
            self.is_outvoted = true;
            self.unsent = 0..self.compared.len();
            let what = "a majority of the voters has another digest".into();
            tell(ShadowNews::Diverged { index, what });
        }
        while let Some(ours) = self.pending.front()
            && let Some(theirs) = self.from_executor.peek().copied()
            && self.verdicts.has_room(3)
        {
            let SliceDigest { index, slice, .. } = ours.digest;
            let is_in_turn = theirs.index == index && (slice == 0 || slice == self.next_slice);
            self.next_slice = if is_in_turn { slice + 1 } else { 0 };
            if slice == 0 {
                self.issues = 0;
            }
            if theirs.index == index && theirs != ours.digest {
                let what = ours.digest.difference(&theirs, &ours.orders);
                let what = alloc::format!("executor and shadow differ in {what}");
                self.issues += 1;
                if self.issues <= ISSUES_MAX {
                    tell(ShadowNews::Diverged { index, what });
                }
                self.is_in_doubt = true;
                self.verdicts.push_and_wake(Verdict::ExecutorDiffers);
            }
            if let Some(digest) = ours.node_digest.filter(|_| is_in_turn) {
                self.verdicts.push_and_wake(Verdict::Digest { index, digest });
            }
            if theirs.index <= index {
                self.from_executor.pop();
            }
            if let Some(done) = self.pending.pop_front_if(|_| theirs.index >= index) {
                match self.compared.get_mut(slice as usize) {
                    Some(place) => *place = done,
                    None => self.compared.push(done),
                }
            }
        }
        self.exchange_slices(tell);
    }

    fn exchange_slices(&mut self, mut tell: impl FnMut(ShadowNews)) {
        while self.own_slices.has_room(1)
            && let Some(at) = self.unsent.next()
        {
            self.own_slices.push_and_wake(self.compared[at].digest.sums());
        }
        while let Some((node, SliceSums { index, sums })) = self.peer_slices.pop() {
            let ours = self.compared.iter().find(|it| it.digest.index == index);
            if let Some(ours) = ours.filter(|it| it.digest.sums().sums != sums)
                && self.issues < ISSUES_MAX
            {
                self.issues += 1;
                let what = ours.digest.difference(&ours.digest.with(sums), &ours.orders);
                tell(ShadowNews::PeerDiverged { node, index, what });
            }
        }
    }
}
