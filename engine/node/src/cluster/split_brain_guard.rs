//! Keeps two members of one cluster from both going on alone. Neither would dial the other, so
//! their histories would never meet.
//!
//! Invariants: a refusal changes nothing in the data directory. For a member that does not answer,
//! the operator's statement stands (SAFETY 16).
//! Limits: [`PATIENCE`].

use crate::disk::force_single_node::DECISION;
use crate::disk::{members_file, stored_config, vote_file};
use gavel_io::peers::{PeerOptions, ask_history};
use gavel_replication::Roster;
use std::path::Path;
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::Duration;

/// The longest wait for the former members' answers. A lost site delays the start by this much.
const PATIENCE: Duration = Duration::from_millis(300);

/// Refuses the first start of a node that has left its cluster, if another former member already
/// has a newer history.
pub(super) fn refuse_second(
    data: &Path,
    options: impl Fn(&Roster) -> PeerOptions,
) -> Result<(), String> {
    if vote_file::is_member(data) || !data.join(DECISION).exists() {
        return Ok(());
    }
    let left = vote_file::read_vouched(data, vote_file::FORMER)?;
    let members = stored_config::cluster(data).and_then(|it| members_file::read(data, &it).ok());
    let Some((left, members)) = left.zip(members) else { return Ok(()) };
    let own = Arc::new(options(&members));
    let (found, successors) = mpsc::channel();
    for &(node, address) in &own.others {
        let own = Arc::clone(&own);
        let found = found.clone();
        let generation = left.generation.0;
        let ask = move || {
            if ask_history(&own, node, &address).is_some_and(|told| told > generation) {
                // An answer that comes too late has no receiver.
                let _ = found.send((node, address));
            }
        };
        let thread = thread::Builder::new().name(format!("gavel-ask-{node}"));
        thread.spawn(ask).map_err(|error| format!("asking node {node}: {error}"))?;
    }
    drop(found);
    let Ok((node, address)) = successors.recv_timeout(PATIENCE) else { return Ok(()) };
    Err(format!(
        "node {node} at {address} has already taken this cluster over, and only one node may. To \
         join it, move {} aside and run `gavel cluster add` there. To go on here instead, stop node \
         {node} for good, which undoes its trades",
        data.display()
    ))
}
