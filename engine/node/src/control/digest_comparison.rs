//! The result of comparing the members' digests, from the replicator's status.

pub use gavel_api::model::{MemberDigest, Verification};
use gavel_raft::NodeSet;
use gavel_replication::VerifyStatus;

pub(crate) fn of(status: &VerifyStatus) -> Verification {
    let VerifyStatus { round, differing, missing, rounds, mismatches, scrub } = *status;
    let ids = |nodes: NodeSet| nodes.iter().map(|node| node.0).collect();
    let digests = round.digests();
    let digests = digests.map(|(id, it)| MemberDigest { node: id.0, digest: format!("{it:016x}") });
    Verification {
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
