//! `gavel data journal`: inspects the log of a stopped node or a copy, even if it is damaged.
//!
//! Inputs -> outputs: a data directory -> its segments, records, counts, and what recovery would
//! decide.
//! Invariants: nothing is locked or changed, except that `digest` takes the lock as a node does.
//! Only gavel-journal's recovery code decides what is valid.
//! Limits: memory grows with segments and damaged blocks, not with records; `digest` holds one
//! state machine.
//! Not here: repair; the contents of snapshots.

mod cat;
mod diff;
mod digest;
mod ls;
mod orphans;
mod stats;
mod survey;
mod verify;

use super::source::Source;
use crate::outcome::Outcome;
use anyhow::Result;
use std::path::PathBuf;

/// Arguments of `gavel data journal`.
#[derive(Clone, Debug, clap::Subcommand)]
pub(crate) enum JournalVerb {
    /// List the segments: what is in each, and whether it is needed.
    Ls(Which),
    /// Print records as they are stored, one a line: instruments by id, quantities in smallest
    /// units. It also reads an archive.
    Cat(CatArgs),
    /// Check every block, and print what recovery would do. Exit status 1 if the log is damaged.
    Verify(Which),
    /// Count records, blocks and bytes.
    Stats(Which),
    /// Replay the log of a stopped node, and print the digests of the final state.
    Digest(DigestArgs),
    /// Find the first record in which two logs differ. Exit status 1 if there is one.
    Diff(diff::DiffArgs),
    /// List the requests that a replaced primary cut off, their sessions, and which are lost.
    Orphans(Source),
}

/// The log to read.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Which {
    /// The node's data directory, or a copy.
    pub(crate) dir: PathBuf,
    /// Segment size in bytes; needed only if most segment files have a wrong length.
    #[arg(long, value_name = "BYTES")]
    pub(crate) segment_bytes: Option<u64>,
    /// Print one line of JSON.
    #[arg(long)]
    pub(crate) json: bool,
}

/// Arguments of `gavel data journal cat`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct CatArgs {
    /// Which log; with --json there is one line for each record.
    #[command(flatten)]
    pub(crate) which: Which,
    /// Index of the first record to print.
    #[arg(long, value_name = "INDEX", default_value_t = 0)]
    pub(crate) from: u64,
    /// Index of the last record to print.
    #[arg(long, value_name = "INDEX", default_value_t = u64::MAX)]
    pub(crate) to: u64,
    /// Only records of this session, by its number in the log.
    #[arg(long, value_name = "SLOT")]
    pub(crate) session: Option<u32>,
}

/// Arguments of `gavel data journal digest`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct DigestArgs {
    /// The node's data directory.
    pub(crate) dir: PathBuf,
    /// The node's configuration, if the data directory keeps none.
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Print one line of JSON.
    #[arg(long)]
    pub(crate) json: bool,
}

/// Runs the verb.
///
/// # Errors
/// If the log cannot be read, or must not be served.
pub(crate) fn run(verb: &JournalVerb) -> Result<Outcome> {
    match verb {
        JournalVerb::Ls(which) => ls::run(which),
        JournalVerb::Cat(args) => cat::run(args),
        JournalVerb::Verify(which) => verify::run(which),
        JournalVerb::Stats(which) => stats::run(which),
        JournalVerb::Diff(args) => diff::run(args),
        JournalVerb::Orphans(source) => orphans::run(source),
        JournalVerb::Digest(args) => digest::run(args),
    }
}
