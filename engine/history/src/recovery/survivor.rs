//! Turns a cluster member into a single node, and records the operator's decision beside the log.
//!
//! ```text
//! DIR/vote   marks a member, which starts only in its cluster
//!   -> the operator types the cluster's name: every other node of it was stopped for good
//! DIR/alone  who decided what, when      DIR/vote.alone  the last vote
//!   -> the node starts without a [cluster] section, and its whole log counts as committed
//! ```
//!
//! Inputs -> outputs: a data directory and a name that was typed -> a single node's directory.
//! Invariants: refused while a node runs on the data directory, or if the name is not the
//! cluster's. After a crash halfway the node is still a member, and the command can be repeated.
//! Not here: recovery of a former member's log (`StartMode::FormerMember`).
//! Source: SAFETY 16.

use super::new_history::{self, Founders};
use crate::data_directory::vote_file::is_member;
use crate::data_directory::{SWITCH_SITE, members_file, node_kind, stored_config};
use crate::log::StoredLog;
use gavel_contract::Now;
use gavel_io::atomic_file::{Care, replace};
use gavel_io::storage::LogDirectory;
use gavel_replication::Stage;
use gavel_types::Stamp;
use std::path::Path;

/// The file that records the operator's decision as text.
pub const DECISION: &str = "alone";

const RELIST: &str = "List each member that you add there too, or this node would found an empty \
                      cluster after the loss of its disk.";

/// The facts that the operator must confirm.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Question {
    /// The cluster's name, which the operator must type.
    pub cluster: String,
    /// The nodes that must have been stopped for good, by their ids.
    pub others: Vec<u8>,
}

/// How to start the node on a data directory that has left its cluster.
#[must_use]
pub fn next_step(directory: &Path) -> String {
    let name = directory.display();
    let is_hosted = node_kind::is_hosted(directory);
    let start = if directory.join(SWITCH_SITE).exists() {
        "Start the node with its configuration as it is. It is the only voter.".to_owned()
    } else if is_hosted {
        format!(
            "Start `gavel directory serve` on {name} with only this node in cluster.peers, then \
             add members with `gavel cluster add`. {RELIST}"
        )
    } else {
        format!(
            "Start gaveld on {name} with only this node in cluster.peers. {RELIST} It also starts \
             without the [cluster] section, but then cannot stop old members that come back."
        )
    };
    format!(
        "{start} If the acknowledgement rule asks for two copies or more, nothing is \
         acknowledged until you change it with `gavel cluster rule`."
    )
}

/// The confirmation needed before this data directory's member may continue alone.
///
/// # Errors
/// If the data directory does not belong to a member, or does not name its cluster.
pub fn question(directory: &Path) -> Result<Question, String> {
    let name = directory.display();
    if !is_member(directory) {
        return Err(match directory.join(DECISION).exists() {
            true => format!("{name} has already left its cluster. {}", next_step(directory)),
            false => format!("{name} is not the data directory of a cluster member"),
        });
    }
    let cluster = stored_config::cluster(directory).ok_or_else(|| {
        format!(
            "{name} does not say which cluster it belongs to: its configuration.toml is missing or \
             damaged. Start the node once with its [cluster] section, and stop it"
        )
    })?;
    let own = cluster.plan.node;
    let roster = members_file::read(directory, &cluster)?;
    if roster.entry(own).is_none_or(|entry| entry.stage == Stage::Removed) {
        return Err(format!(
            "this node was removed from its cluster, so the members would not hear that it goes \
             on, and could serve beside it. Choose a member. If all are lost, change the cluster's \
             key, and restore from {name}"
        ));
    }
    let others = roster.nodes(|entry| entry.stage != Stage::Removed).iter().filter(|id| *id != own);
    Ok(Question { others: others.map(|id| id.0).collect(), cluster: cluster.name })
}

/// Takes the member on this data directory out of its cluster. `typed` is the name that the
/// operator typed, as a statement that every other node was stopped for good.
///
/// # Errors
/// If `typed` is not the cluster's name, a node runs on the data directory, or a write fails.
pub fn go_on(
    directory: &Path,
    typed: &str,
    is_closed: bool,
    founders: Founders,
    now: Now,
) -> Result<(), String> {
    let Question { cluster, others } = question(directory)?;
    if typed.trim() != cluster {
        return Err(format!(
            "{typed:?} is not the name of this node's cluster: nothing is changed"
        ));
    }
    let _lock = LogDirectory::open(directory).map_err(|fault| fault.to_string())?;
    last_record(directory)?;
    let others = others.iter().map(u8::to_string).collect::<Vec<_>>().join(", ");
    let text = format!(
        "# This node was a member of a cluster, and goes on alone: an operator stated that every\n\
         # other node of it was stopped for good.\n\
         cluster = {cluster:?}\nstopped = [{others}]\ndecided_utc_ns = {}\n",
        now.utc.0
    );
    replace(&directory.join(DECISION), text.as_bytes(), Care::Durable)
        .and_then(|()| new_history::begin(directory, is_closed, founders))
        .map_err(|error| format!("{}: {error}", directory.display()))
}

/// The record with which this member would go on; the default if it has no log.
///
/// # Errors
/// If a single node could not start from the log. The operator can then still choose another.
pub fn last_record(directory: &Path) -> Result<Stamp, String> {
    let Ok(log) = StoredLog::open(directory) else { return Ok(Stamp::default()) };
    let why = match log.newest_start().and_then(|start| log.read(&start, &mut |_| ())) {
        Ok(end) if !end.point().is_unsure() => return Ok(end.point().last),
        Ok(_) => "it was damaged, and has not been fetched again".into(),
        Err(why) => format!("{why:#}"),
    };
    Err(format!(
        "this node cannot go on alone: choose another member, or restore a backup. The log in {}: \
         {why}",
        directory.display()
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data_directory::vote_file;
    use gavel_replication::RosterEntry;
    use gavel_types::Nanos;
    use std::fs;

    const NOW: Now = Now { mono: Nanos(1), utc: Nanos(2) };

    fn decide(directory: &Path, typed: &str, now: Now) -> Result<(), String> {
        go_on(directory, typed, true, Founders::ConfiguredPeers, now)
    }

    fn switch_site(directory: &Path, typed: &str, now: Now) -> Result<(), String> {
        go_on(directory, typed, true, Founders::ThisNode, now)
    }

    fn of_cluster(directory: &Path) {
        drop(LogDirectory::open(directory).unwrap());
        let peer = |id| {
            format!("{{ id = {id}, address = '10.0.0.{id}:9020', orders = '10.0.0.{id}:9010' }}")
        };
        let peers = [1, 2, 3].map(peer).join(", ");
        let text = format!("[cluster]\nname = 'venue'\nnode = 2\npeers = [{peers}]\n");
        stored_config::store(directory, &text);
    }

    #[test]
    fn leaving_a_cluster_requires_typing_its_name() {
        let place = tempfile::tempdir().unwrap();
        let directory = place.path();
        of_cluster(directory);
        let why = decide(directory, "venue", NOW).unwrap_err();
        assert!(why.contains("not the data directory of a cluster"), "{why}");
        fs::write(directory.join(vote_file::NAME), "a vote").unwrap();
        assert_eq!(
            question(directory),
            Ok(Question { cluster: "venue".into(), others: vec![1, 3] })
        );
        for typed in ["", "Venue", "yes"] {
            let why = decide(directory, typed, NOW).unwrap_err();
            assert!(why.contains("nothing is changed"), "{why}");
            assert!(is_member(directory) && !directory.join(DECISION).exists());
        }
        let runs = LogDirectory::open(directory).unwrap();
        assert!(decide(directory, "venue", NOW).is_err(), "a node runs there");
        drop(runs);
        decide(directory, " venue\n", NOW).unwrap();
        assert!(!is_member(directory));
        assert_eq!(fs::read_to_string(directory.join(vote_file::FORMER)).unwrap(), "a vote");
        let decision = fs::read_to_string(directory.join(DECISION)).unwrap();
        assert!(decision.contains("stopped = [1, 3]"), "{decision}");
        let why = decide(directory, "venue", NOW).unwrap_err();
        assert!(why.contains("already left") && why.contains("gavel cluster rule"), "{why}");
    }

    #[test]
    fn a_second_site_switch_repeats_the_advice_of_the_first() {
        let place = tempfile::tempdir().unwrap();
        of_cluster(place.path());
        fs::write(place.path().join(vote_file::NAME), "a vote").unwrap();
        switch_site(place.path(), "venue", NOW).unwrap();
        let why = switch_site(place.path(), "venue", NOW).unwrap_err();
        assert!(why.contains("as it is") && why.contains("gavel cluster rule"), "{why}");
    }

    #[test]
    fn a_removed_member_does_not_go_on_alone() {
        let place = tempfile::tempdir().unwrap();
        let directory = place.path();
        of_cluster(directory);
        fs::write(directory.join(vote_file::NAME), "a vote").unwrap();
        let cluster = stored_config::cluster(directory).unwrap();
        let roster = members_file::read(directory, &cluster).unwrap();
        let without_own = roster.entries().map(|it| match it.node == cluster.plan.node {
            true => RosterEntry { stage: Stage::Removed, ..*it },
            false => *it,
        });
        members_file::write(directory, &without_own.collect()).unwrap();
        assert!(switch_site(directory, "venue", NOW).unwrap_err().contains("was removed"));
    }

    #[test]
    fn a_member_without_a_stored_cluster_name_cannot_leave() {
        let place = tempfile::tempdir().unwrap();
        fs::write(place.path().join(vote_file::NAME), "a vote").unwrap();
        assert!(question(place.path()).unwrap_err().contains("configuration.toml"));
    }
}
