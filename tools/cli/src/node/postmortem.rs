//! `gavel node postmortem`: the last events of a node, from its flight recorder.
//!
//! Inputs -> outputs: a data directory -> its events, oldest first, and how each run ended.
//! Invariants: nothing is locked or changed.
//! Not here: the file's layout (gavel-node).

use crate::outcome::Outcome;
use anyhow::{Context, Result};
use gavel_history::data_directory::FLIGHT_RECORDER;
use gavel_node::events::{Event, Kind, flight_recorder};
use gavel_text::printable;
use std::path::PathBuf;

/// Options of `gavel node postmortem`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct PostmortemArgs {
    /// The node's data directory.
    dir: PathBuf,
    /// Print one line of JSON.
    #[arg(long)]
    pub(crate) json: bool,
}

/// Runs the verb.
pub(crate) fn run(args: &PostmortemArgs) -> Result<Outcome> {
    let recording = flight_recorder::read(&args.dir).with_context(|| {
        let file = args.dir.join(FLIGHT_RECORDER);
        format!("cannot read {}; name a node's data directory, as its owner", file.display())
    })?;
    if args.json {
        println!("{}", serde_json::to_string(&recording)?);
        return Ok(Outcome::Success);
    }
    for (at, event) in recording.events.iter().enumerate() {
        let Event { time, level, id, message, pid, .. } = event;
        println!("{}", printable(&format!("{time} {:<7} {id:<18} {message}", level.name())));
        let next = recording.events.get(at + 1);
        if next.is_none() && recording.running {
            println!("-- process {pid} is running");
        } else if next.is_none_or(|next| next.pid != *pid) && !ends_a_run(event) {
            println!("-- process {pid} recorded no exit: it was killed, or its host went down");
        }
    }
    Ok(Outcome::Success)
}

fn ends_a_run(event: &Event) -> bool {
    let last =
        [Kind::Stopped, Kind::Failed, Kind::WriteFailed, Kind::ReplicationFailed, Kind::Panic];
    last.iter().any(|kind| kind.id() == event.id)
}
