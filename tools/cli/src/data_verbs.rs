//! `gavel data`: the verbs that read or write a data directory, without asking a node.

use crate::backup::{self, BackupArgs, RestoreArgs};
use crate::journal::replay_log::{self, ReplayLogArgs};
use crate::journal::trace::{self, TraceArgs};
use crate::journal::{self, JournalVerb};
use crate::outcome::Outcome;
use crate::snapshot::{self, SnapshotVerb};
use anyhow::Result;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum DataVerb {
    /// Inspect the log of a stopped node, or a copy of one, even if it is damaged.
    #[command(subcommand)]
    Journal(JournalVerb),
    /// Inspect the snapshots of a node, running or not.
    #[command(subcommand)]
    Snapshot(SnapshotVerb),
    /// Show the life of an order, from a data directory. Exit status 1 if it is not found.
    Trace(TraceArgs),
    /// Show the state and a book as they were after a record of the log.
    State(ReplayLogArgs),
    /// Back up a node, running or not, and verify the backup.
    Backup(BackupArgs),
    /// Make a data directory from a backup, and verify it by its digest.
    Restore(RestoreArgs),
}

pub(crate) fn run(verb: &DataVerb) -> Result<Outcome> {
    match verb {
        DataVerb::Journal(verb) => journal::run(verb),
        DataVerb::Snapshot(verb) => snapshot::run(verb),
        DataVerb::Trace(args) => trace::run(args),
        DataVerb::State(args) => replay_log::run(args),
        DataVerb::Backup(args) => backup::backup(args),
        DataVerb::Restore(args) => backup::restore(args),
    }
}
