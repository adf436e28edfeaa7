//! Checks for mistakes in a member's configuration that can be found before it contacts any peer.

use super::{VOTE, read_vouched};
use crate::cli::Start;
use crate::{say, written_under};
use gavel_config::ClusterSettings;
use gavel_io::peers::ClusterKey;
use std::path::Path;

/// Refuses a directory that has voted as another node, or in another cluster.
pub(super) fn check_directory(data: &Path, cluster: &ClusterSettings) -> Result<(), String> {
    let has_voted = read_vouched(data, VOTE)?.is_some_and(|vote| vote.term.0 > 0);
    let Some(before) = written_under::cluster(data).filter(|_| has_voted) else { return Ok(()) };
    if (&before.name, before.plan.node) == (&cluster.name, cluster.plan.node) {
        return Ok(());
    }
    Err(format!(
        "{} belongs to node {} of cluster {:?}, and the configuration says node {} of {:?}. Correct \
         cluster.node and cluster.name, or give this node an empty data directory",
        data.display(),
        before.plan.node,
        before.name,
        cluster.plan.node,
        cluster.name
    ))
}

/// True if a data directory that was restored or left its cluster has been started since, but has
/// not founded or joined a cluster. It then has a vote file, but the membership records in its log
/// are still those of its former cluster.
pub(super) fn is_still_outside(data: &Path, vote: &[u8]) -> bool {
    use gavel_replication::state::{hard_state, membership};
    data.join(crate::alone::VOTE).exists()
        && hard_state(vote).is_some_and(|hard| hard.generation.0 == 0)
        && membership(vote).is_some_and(|membership| membership.config.is_none())
}

/// Warns if clients would be redirected to an address on which this node does not listen. That is
/// valid behind a proxy or NAT, so it is not an error.
pub(crate) fn warn_of_address(start: &Start) {
    let Some(cluster) = &start.settings.cluster else { return };
    let (listen, announced) = (start.settings.listen, cluster.own().orders);
    let is_host = listen.ip().is_unspecified() || announced.ip().is_none_or(|it| it == listen);
    if !is_host || listen.port() != announced.port() {
        say::event!(
            ConfigSuspect,
            "cluster.peers sends clients to {announced}, and this node listens on {listen}. Unless a \
             proxy connects the two, correct orders.listen"
        );
    }
}

/// Warns if the cluster key is unreadable. Not an error, because `--check` may run on another host
/// or as another user.
pub(crate) fn warn_of_key(start: &Start) {
    if let Some(Err(why)) = start.settings.cluster.as_ref().map(|it| ClusterKey::read(&it.key)) {
        say::event!(ConfigSuspect, "a start would be refused: {why}");
    }
}
