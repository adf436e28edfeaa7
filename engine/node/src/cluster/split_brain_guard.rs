//! Keeps two members of one cluster from both going on alone. Neither would dial the other, so
//! their histories would never meet.
//!
//! Invariants: a refusal changes nothing in the data directory. For a member that does not answer,
//! the operator's statement stands (SAFETY 16).
//! Limits: [`PATIENCE`].

use gavel_contract::Address;
use gavel_history::data_directory::{members_file, stored_config, vote_file};
use gavel_history::recovery::survivor::DECISION;
use gavel_io::peers::{PeerOptions, ask_history};
use gavel_replication::Roster;
use gavel_types::NodeId;
use std::path::Path;
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};

/// The longest wait for the former members' answers. A lost site delays the start by this much.
const PATIENCE: Duration = Duration::from_millis(300);

/// Asks all peers at once for the generation of their history, and yields the timely answers.
pub(super) fn ask_histories(
    own: PeerOptions,
) -> Result<impl Iterator<Item = (NodeId, Address, u32)>, String> {
    let own = Arc::new(own);
    let (found, answers) = mpsc::channel();
    for &(node, address) in &own.others {
        let own = Arc::clone(&own);
        let found = found.clone();
        let ask = move || {
            if let Some(told) = ask_history(&own, node, &address) {
                // An answer that comes too late has no receiver.
                let _ = found.send((node, address, told));
            }
        };
        let thread = thread::Builder::new().name(format!("gavel-ask-{node}"));
        thread.spawn(ask).map_err(|error| format!("asking node {node}: {error}"))?;
    }
    let began = Instant::now();
    Ok(std::iter::from_fn(move || {
        answers.recv_timeout(PATIENCE.saturating_sub(began.elapsed())).ok()
    }))
}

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
    let successor = ask_histories(options(&members))?.find(|(.., told)| *told > left.generation.0);
    let Some((node, address, _)) = successor else { return Ok(()) };
    Err(format!(
        "node {node} at {address} has already taken this cluster over, and only one node may. To \
         join it, run `gavel data set-aside {}` here, and `gavel cluster add` there. To go on here \
         instead, stop node {node} for good, which undoes its trades",
        data.display()
    ))
}
