//! The digests that members reported for the newest rounds.
//!
//! Inputs -> outputs: (node, index, digest) -> which nodes agree with a majority.
//! Limits: [`ROUNDS_KEPT`].
//! Not here: what follows from it (../verify.rs).

use gavel_raft::limits::NODES_MAX;
use gavel_raft::{Config, NodeSet};
use gavel_types::{Index, NodeId};

/// Rounds by which a member's shadow may lag and still be compared.
const ROUNDS_KEPT: usize = 4;

/// The digests at one record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Round {
    /// The index of the round's last marker; 0 before the first round.
    pub index: Index,
    reporters: NodeSet,
    digests: [u64; NODES_MAX],
}

/// What verification has found, as one member sees it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct VerifyStatus {
    /// The newest round.
    pub round: Round,
    /// Members that were wrong and have not matched since; without a majority, all that reported.
    pub differing: NodeSet,
    /// Members with a copy that have not reported for the newest round.
    pub missing: NodeSet,
    /// Rounds since this process started.
    pub rounds: u64,
    /// How often a member was found wrong since then.
    pub mismatches: u64,
    pub scrub: super::ScrubStatus,
}

impl Round {
    /// Each node that reported, with its digest.
    pub fn digests(&self) -> impl Iterator<Item = (NodeId, u64)> {
        self.reporters.iter().map(|node| (node, self.digests[usize::from(node.0)]))
    }

    pub(super) fn reporters(&self) -> NodeSet {
        self.reporters
    }

    fn groups(&self) -> impl Iterator<Item = NodeSet> {
        self.digests().map(|(_, digest)| {
            let same = self.digests().filter(|(_, other)| *other == digest);
            same.fold(NodeSet::EMPTY, |nodes, (node, _)| nodes.or(NodeSet::one(node)))
        })
    }

    /// The nodes with the digest that a majority of the voters has, if there is one.
    pub(super) fn majority(&self, config: &Config) -> Option<NodeSet> {
        self.groups().find(|nodes| config.is_quorum(*nodes))
    }

    pub(super) fn is_unanimous(&self) -> bool {
        self.groups().all(|nodes| nodes == self.reporters)
    }
}

#[derive(Debug, Default)]
pub(super) struct Rounds {
    /// The newest rounds, oldest first.
    kept: [Round; ROUNDS_KEPT],
    count: u64,
}

impl Rounds {
    /// Notes a digest and returns its round, unless that is too old or has the digest already.
    pub(super) fn insert(&mut self, node: NodeId, index: Index, digest: u64) -> Option<Round> {
        if index > self.newest().index {
            self.kept[0] = Round { index, ..Round::default() };
            self.kept.rotate_left(1);
            self.count += 1;
        }
        let round = self.kept.iter_mut().find(|round| round.index == index)?;
        let before = *round;
        round.reporters.insert(node);
        round.digests[usize::from(node.0)] = digest;
        Some(*round).filter(|round| *round != before)
    }

    pub(super) fn newest(&self) -> &Round {
        &self.kept[ROUNDS_KEPT - 1]
    }

    pub(super) fn count(&self) -> u64 {
        self.count
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_raft::DiskId;

    #[test]
    fn only_a_majority_of_voters_at_one_index_decides() {
        let mut config = Config::of_voters(NodeSet::of(&[1, 2, 3]), DiskId(1));
        config.learners = NodeSet::of(&[4]);
        let mut rounds = Rounds::default();
        let mut report = |node, index, digest| {
            rounds.insert(NodeId(node), Index(index), digest).unwrap().majority(&config)
        };
        assert_eq!(report(1, 10, 0xBAD), None);
        assert_eq!(report(4, 10, 0xBAD), None, "a learner does not count");
        assert_eq!(report(2, 10, 7), None);
        assert_eq!(report(1, 20, 7), None, "another index");
        assert_eq!(report(3, 10, 7), Some(NodeSet::of(&[2, 3])));
    }
}
