//! `gavel cluster verify`: compares the state of all members now, and has each read its log and
//! snapshots again.
//!
//! Inputs -> outputs: any member's data directory -> the digests at one record, and a verdict.
//! Invariants: only a round that ends after the command began counts.
//! Limits: `--wait`, [`SCRUB_WAIT`].
//! Not here: the comparison (gavel-replication).

use super::control::{leader_of, members, status_of};
use crate::outcome::Outcome;
use crate::pause::pause;
use anyhow::{Context, Result, bail};
use gavel_node::control::{Answer, Request, ask};
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// Between two looks at the status.
const POLL: Duration = Duration::from_millis(10);
/// Before a round is asked for again, doubling: a member that restarts misses the one under way.
const ASK_AGAIN: Duration = Duration::from_secs(2);

/// Longest wait for the members' scrubbing. A long log takes more, and that fails nothing.
const SCRUB_WAIT: Duration = Duration::from_secs(10);

/// What `gavel cluster verify` is told.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct VerifyArgs {
    /// The data directory of any member, or the directory of `gavel cluster up --dir`.
    dir: PathBuf,
    /// How long to wait for all members' digests.
    #[arg(long, value_name = "SECONDS", default_value_t = 30)]
    wait: u32,
    /// Print one line of JSON.
    #[arg(long)]
    pub(super) json: bool,
}

/// Asks for a round and waits for its result.
///
/// # Errors
/// If the node does not answer, or reaches no primary.
pub(super) fn run(args: &VerifyArgs) -> Result<Outcome> {
    let nodes = members(&args.dir)?;
    let node = leader_of(&nodes)?;
    let silent = || format!("the node on {} does not answer", node.display());
    let before = status_of(node).with_context(silent)?;
    if let Answer::Refused(why) = ask(node, Request::Verify).with_context(silent)? {
        bail!("{why}");
    }
    let (began, mut again, mut found) = (Instant::now(), ASK_AGAIN, before.verification);
    let known = before.commit.max(found.index);
    let mismatches = found.mismatches;
    while began.elapsed() < Duration::from_secs(args.wait.into()) {
        pause(POLL);
        found = status_of(node).map_or(found, |status| status.verification);
        let is_compared = found.index > known && found.missing.is_empty();
        let is_read = found.scrubbing.is_empty() || began.elapsed() > SCRUB_WAIT;
        if (is_compared && is_read) || found.mismatches > mismatches {
            break;
        }
        if !is_compared && began.elapsed() > again {
            again *= 2;
            // A failure shows as a round that does not come.
            let _ = ask(node, Request::Verify);
        }
    }
    found.agree &= found.index > known;
    match args.json {
        true => println!("{}", serde_json::to_string(&found)?),
        false => println!("{found}"),
    }
    Ok(Outcome::agrees_if(found.agree))
}
