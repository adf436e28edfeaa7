//! Writes the hard state to the vote file.
//!
//! Inputs -> outputs: versions of the hard state -> which of them is durable.
//! Invariants: one write at a time; the next one carries the newest version. The state found at
//! start is rewritten before any message is sent, because a torn write may have left only one copy.
//! Not here: what waits for it (outbox.rs).

use crate::incarnations::Incarnations;
use crate::state::{
    ExposedTerms, INCARNATIONS_AT, MEMBER_BYTES, Membership, VOTE_BYTES, member_bytes,
    membership_bytes,
};
use gavel_contract::{StoreFault, VoteStore};
use gavel_raft::{Config, ConfigAt, DiskId, DurablePoint, HardState, Incarnation, NodeSet};
use zerocopy::IntoBytes;

/// The members whose disk is another one in the newer configuration.
pub(crate) fn replaced_disks(older: &Config, newer: &Config) -> NodeSet {
    let replaced = newer.members().iter().filter(|it| older.disk_of(*it) != newer.disk_of(*it));
    replaced.fold(NodeSet::EMPTY, |nodes, node| nodes.or(NodeSet::one(node)))
}

/// Returns the hard state without what it knows of these nodes: their start counts, and whether
/// their votes are ignored (`barred`). A new disk counts its starts from one, so compared with the
/// old disk's count its messages would be dropped for ever. The core resets both itself only when
/// it takes the configuration from an append.
pub(crate) fn forgetting(mut hard: HardState, nodes: NodeSet) -> HardState {
    nodes.iter().for_each(|node| hard.seen[usize::from(node.0)] = Incarnation(0));
    HardState { barred: hard.barred.without(nodes), ..hard }
}

#[derive(Debug)]
pub(crate) struct Votes<V> {
    store: V,
    /// The sequence number of the newest write.
    seq: u64,
    writing: Option<DurablePoint>,
    next: Option<(DurablePoint, [u8; VOTE_BYTES])>,
    durable: Option<DurablePoint>,
    membership: Membership,
    /// The newest version that was to be written.
    newest: DurablePoint,
    /// Nodes whose disks a snapshot's configuration replaces, unknown to the core.
    pub(crate) replaced: NodeSet,
    pub(crate) incarnations: Incarnations,
    /// The encoding of `incarnations` in the newest version.
    written_incarnations: [u8; VOTE_BYTES - INCARNATIONS_AT],
    /// The first write that has this node's current disk id and the random token of this start.
    identity_seq: u64,
    /// The last write that something waits for.
    awaited_seq: u64,
}

impl<V: VoteStore> Votes<V> {
    /// Creates the writer, and starts rewriting the state found at startup.
    pub(crate) fn new(
        store: V,
        seq: u64,
        (hard, exposed_terms): (&HardState, ExposedTerms),
        (membership, incarnations): (Membership, Incarnations),
    ) -> Self {
        let newest = DurablePoint(0);
        let mut votes = Self {
            store,
            seq,
            writing: None,
            next: None,
            durable: None,
            membership,
            newest,
            replaced: NodeSet::EMPTY,
            incarnations,
            written_incarnations: [0; _],
            identity_seq: seq + 1,
            awaited_seq: 0,
        };
        votes.write(newest, hard, exposed_terms);
        votes
    }

    /// The configuration that is written, or on its way.
    pub(crate) fn config(&self) -> Option<&ConfigAt> {
        self.membership.config.as_ref()
    }

    /// Sets the committed configuration, which is written with the next version.
    pub(crate) fn decide(&mut self, config: ConfigAt) {
        self.membership.config = Some(config);
    }

    /// The sequence number of the newest write.
    pub(crate) fn seq(&self) -> u64 {
        self.seq
    }

    /// True if nothing is left to be written.
    pub(crate) fn are_settled(&self) -> bool {
        self.writing.is_none() && self.next.is_none()
    }

    /// True while something waits for a write.
    pub(crate) fn are_awaited(&self) -> bool {
        self.seq - u64::from(self.writing.is_some()) < self.awaited_seq
    }

    /// True once this start's random token and the disk id are durable, so peers may be told them.
    #[inline]
    pub(crate) fn is_identity_durable(&self) -> bool {
        self.seq - u64::from(self.writing.is_some()) >= self.identity_seq
    }

    /// Writes a new disk id.
    pub(crate) fn rename_disk(
        &mut self,
        disk: DiskId,
        hard: &HardState,
        exposed_terms: ExposedTerms,
    ) {
        self.membership.disk = disk;
        self.identity_seq = self.seq + 1;
        self.write_again(hard, exposed_terms);
    }

    /// True if more is known of the peers than the newest version says.
    pub(crate) fn have_incarnations_changed(&self) -> bool {
        self.stored_incarnations() != self.written_incarnations
    }

    fn stored_incarnations(&self) -> [u8; VOTE_BYTES - INCARNATIONS_AT] {
        let config = self.membership.config.map(|at| at.config).unwrap_or_default();
        let mut bytes = [0; _];
        bytes.copy_from_slice(self.incarnations.stored(&config).as_bytes());
        bytes
    }

    /// The newest version that is durable.
    pub(crate) fn durable(&self) -> Option<DurablePoint> {
        self.durable
    }

    /// Rewrites the newest hard state, because other data in the vote file has changed.
    pub(crate) fn write_again(&mut self, hard: &HardState, exposed_terms: ExposedTerms) {
        self.write(self.newest, hard, exposed_terms);
    }

    /// As [`Votes::write_again`], for data that nothing waits for.
    pub(crate) fn write_in_background(&mut self, hard: &HardState, exposed_terms: ExposedTerms) {
        let awaited_seq = self.awaited_seq;
        self.write_again(hard, exposed_terms);
        self.awaited_seq = awaited_seq;
    }

    /// Writes a version, now or when the disk is done with the one before.
    pub(crate) fn write(
        &mut self,
        point: DurablePoint,
        hard: &HardState,
        exposed_terms: ExposedTerms,
    ) {
        self.newest = point;
        let mut bytes = [0; VOTE_BYTES];
        bytes[..MEMBER_BYTES]
            .copy_from_slice(&member_bytes(&forgetting(*hard, self.replaced), exposed_terms));
        bytes[MEMBER_BYTES..INCARNATIONS_AT].copy_from_slice(&membership_bytes(&self.membership));
        self.written_incarnations = self.stored_incarnations();
        bytes[INCARNATIONS_AT..].copy_from_slice(&self.written_incarnations);
        self.next = Some((point, bytes));
        self.awaited_seq = self.seq + 1;
        self.submit();
    }

    fn submit(&mut self) {
        if self.writing.is_none()
            && let Some((point, body)) = self.next.take()
        {
            self.seq += 1;
            self.store.submit(self.seq, &body);
            self.writing = Some(point);
        }
    }

    /// Returns the version that has just become durable, if any.
    pub(crate) fn poll(&mut self) -> Result<Option<DurablePoint>, StoreFault> {
        if self.writing.is_none() {
            return Ok(None);
        }
        if self.store.poll()? != Some(self.seq) {
            return Ok(None);
        }
        self.durable = self.writing.take();
        self.submit();
        Ok(self.durable)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Finishes each write at the next poll.
    struct Disk(Option<u64>);

    impl VoteStore for Disk {
        fn submit(&mut self, seq: u64, _: &[u8]) {
            self.0 = Some(seq);
        }

        fn poll(&mut self) -> Result<Option<u64>, StoreFault> {
            Ok(self.0.take())
        }
    }

    #[test]
    fn a_write_in_the_background_is_not_awaited_but_one_behind_it_is() {
        let (hard, terms) = (HardState::default(), ExposedTerms::default());
        let peers = Incarnations::begin(&[], &Config::default(), Incarnation(1), 1);
        let mut votes = Votes::new(Disk(None), 0, (&hard, terms), (Membership::default(), peers));
        assert!(votes.are_awaited());
        votes.poll().unwrap();
        votes.write_in_background(&hard, terms);
        assert!(!votes.are_awaited() && !votes.are_settled());
        votes.write(DurablePoint(1), &hard, terms);
        votes.write_in_background(&hard, terms);
        votes.poll().unwrap();
        assert!(votes.are_awaited());
        assert_eq!(votes.poll().unwrap(), Some(DurablePoint(1)));
        assert!(!votes.are_awaited());
    }
}
