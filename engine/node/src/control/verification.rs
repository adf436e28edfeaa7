//! The result of comparing the members' digests, as the control socket carries it.
//!
//! Inputs -> outputs: the replicator's status -> a JSON value, and lines for a person.
//! Not here: the comparison (gavel-replication).

use gavel_raft::NodeSet;
use gavel_replication::VerifyStatus;
use serde::{Deserialize, Serialize};

/// What verification has found, as one member sees it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verification {
    /// The record of the newest round; 0 before the first.
    pub index: u64,
    /// True if every member with a copy of the log reported the same digest at `index`.
    pub agree: bool,
    /// The digests reported so far.
    pub digests: Vec<Digest>,
    /// Members whose digest differed and has not matched since; if no digest has a majority, all
    /// that reported.
    pub differing: Vec<u8>,
    /// Members that have not reported for this round.
    pub missing: Vec<u8>,
    /// Rounds since this node started.
    pub rounds: u64,
    /// The number of digest mismatches since this node started.
    pub mismatches: u64,
    /// Members that have not yet read their log and snapshots again, as this node asked them to.
    #[serde(default)]
    pub scrubbing: Vec<u8>,
    /// Members that have found damage on their disk since they started.
    #[serde(default)]
    pub found_damage: Vec<u8>,
    /// The members of `found_damage` that have not repaired their damage yet.
    #[serde(default)]
    pub damaged: Vec<u8>,
}

/// One member's digest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Digest {
    /// The member's node id.
    pub node: u8,
    /// 16 hexadecimal digits.
    pub digest: String,
}

impl From<&VerifyStatus> for Verification {
    fn from(status: &VerifyStatus) -> Self {
        let VerifyStatus { round, differing, missing, rounds, mismatches, scrub } = *status;
        let ids = |nodes: NodeSet| nodes.iter().map(|node| node.0).collect();
        let digests = round.digests();
        let digests = digests.map(|(id, it)| Digest { node: id.0, digest: format!("{it:016x}") });
        Self {
            index: round.index.0,
            agree: round.index.0 > 0 && differing.or(missing).or(scrub.damaged).is_empty(),
            digests: digests.collect(),
            differing: ids(differing),
            missing: ids(missing),
            rounds,
            mismatches,
            scrubbing: ids(scrub.reading),
            found_damage: ids(scrub.found_damage),
            damaged: ids(scrub.damaged),
        }
    }
}

impl std::fmt::Display for Verification {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match (self.index, self.agree) {
            (0, _) => write!(f, "No digests have been compared yet.")?,
            (index, true) => write!(f, "Digests at record {index}: all members agree")?,
            (index, false) => write!(f, "Digests at record {index}: NOT confirmed")?,
        }
        for Digest { node, digest } in &self.digests {
            write!(f, "\n      node {node}: {digest}")?;
        }
        for node in self.missing.iter().filter(|_| self.index > 0) {
            write!(f, "\n      node {node} has not reported")?;
        }
        for node in &self.scrubbing {
            write!(f, "\n      node {node} has not finished reading its log and snapshots")?;
        }
        for node in &self.found_damage {
            let state = if self.damaged.contains(node) { "NOT repaired yet" } else { "repaired" };
            write!(f, "\n      node {node} found damage on its disk ({state}): see its events")?;
        }
        self.differing.iter().try_for_each(|node| write!(f, "\n      node {node} DIFFERS"))
    }
}
