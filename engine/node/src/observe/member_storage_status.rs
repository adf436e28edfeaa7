//! Converts the replicator's view of data directories, limits and snapshots for the status
//! document.

use gavel_api::model::{Directories, PendingLimit, SnapshotTransfer};
use gavel_raft::NodeSet;
use gavel_replication::{Fetching, LimitsStatus};

pub(crate) fn ids(nodes: NodeSet) -> Vec<u8> {
    nodes.iter().map(|node| node.0).collect()
}

pub(super) fn directories(seen: &gavel_replication::Directories) -> Directories {
    Directories {
        members: ids(seen.members),
        newest: ids(seen.newest),
        superseded: ids(seen.superseded),
        outside: ids(seen.outside),
        foreign: ids(seen.foreign),
        stale: ids(seen.stale),
        was_stale: seen.was_stale,
        empty: ids(seen.empty),
        without_vote: ids(seen.without_vote),
        unfit: ids(seen.unfit),
        other_peers: ids(seen.other_peers),
        absent: ids(seen.absent),
    }
}

/// Limits that are configured higher than those in force. Empty while the log records no limits.
pub(super) fn pending_limits(limits: &LimitsStatus) -> Vec<PendingLimit> {
    let pairs = limits.in_force.named().into_iter().zip(limits.own.named());
    let raised = pairs.filter(|((_, in_force), (_, own))| (1..*own).contains(in_force));
    let pending = |((key, in_force), (_, configured)): ((&str, _), _)| PendingLimit {
        key: key.into(),
        in_force,
        configured,
    };
    raised.map(pending).collect()
}

pub(crate) fn transfer(Fetching { from, index, failures }: Fetching) -> SnapshotTransfer {
    SnapshotTransfer { from: from.0, index: index.0, failures }
}
