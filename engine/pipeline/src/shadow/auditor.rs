//! The shadow's part in verification: it compares each slice with the executor's, and takes the
//! digest of all state at the end of a round.
//!
//! Inputs -> outputs: markers, the executor's digests -> a [`Verdict`] per round or difference.
//! Invariants: a digest is reported only if every slice of its round was compared and equal.
//! Limits: [`PENDING_MAX`].
//! Not here: what a slice is (../audit.rs), repair (gavel-replication).

use super::ShadowNews;
use crate::audit::SliceDigest;
use crate::session::Sessioned;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use gavel_contract::{AuditedOrder, Machine};
use gavel_link::{Counter, Reader, Writer};
use gavel_replication::Verdict;
use gavel_types::Index;

/// Most slices that wait for the executor; older ones are dropped.
const PENDING_MAX: usize = 256;

#[derive(Debug)]
struct Pending {
    digest: SliceDigest,
    orders: Vec<AuditedOrder>,
    /// Of all state, at the last slice.
    node_digest: Option<u64>,
}

#[derive(Debug)]
pub(crate) struct Auditor {
    from_executor: Reader<SliceDigest>,
    verdicts: Writer<Verdict>,
    /// How often the replicator asked for a snapshot, for a member that is rebuilt.
    pub(super) snapshots_asked: Counter<u64>,
    outvoted: Reader<Index>,
    /// The executor saw no marker up to here: recovery applied them.
    recovered: Index,
    pending: VecDeque<Pending>,
    /// The slice that continues an unbroken round.
    next_slice: u32,
}

impl Auditor {
    pub(crate) fn new(
        from_executor: Reader<SliceDigest>,
        verdicts: Writer<Verdict>,
        snapshots_asked: Counter<u64>,
        outvoted: Reader<Index>,
        recovered: Index,
    ) -> Self {
        let pending = VecDeque::new();
        Self {
            from_executor,
            verdicts,
            snapshots_asked,
            outvoted,
            recovered,
            pending,
            next_slice: 0,
        }
    }

    /// The shadow has applied a marker.
    pub(super) fn on_marker<M: Machine>(&mut self, machine: &Sessioned<M>, slice: u32) {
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

    /// Compares the slices that both have read. A difference is told before it is acted on.
    pub(super) fn compare(&mut self, mut tell: impl FnMut(ShadowNews)) {
        if let Some(index) = self.outvoted.pop() {
            let what = "a majority of the voters has another digest".into();
            tell(ShadowNews::Diverged { index, what });
        }
        while let Some(ours) = self.pending.front()
            && let Some(theirs) = self.from_executor.peek().copied()
            && self.verdicts.has_room(1)
        {
            let SliceDigest { index, slice, .. } = ours.digest;
            let is_in_turn = theirs == ours.digest && (slice == 0 || slice == self.next_slice);
            self.next_slice = if is_in_turn { slice + 1 } else { 0 };
            if theirs.index == index && theirs != ours.digest {
                let what = ours.digest.difference(&theirs, &ours.orders);
                let what = alloc::format!("executor and shadow differ in {what}");
                tell(ShadowNews::Diverged { index, what });
                self.verdicts.push(Verdict::ExecutorDiffers);
            } else if let Some(digest) = ours.node_digest.filter(|_| is_in_turn) {
                self.verdicts.push(Verdict::Digest { index, digest });
            }
            if theirs.index <= index {
                self.from_executor.pop();
            }
            if theirs.index >= index {
                self.pending.pop_front();
            }
        }
    }
}
