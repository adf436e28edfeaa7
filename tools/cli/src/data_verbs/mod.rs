//! `gavel data`: the verbs that read or write a data directory or an archive, without a node.

mod archive;
mod audit;
mod backup;
mod journal;
mod order_events;
pub(crate) mod period;
mod set_aside;
mod snapshot;
mod source;
mod state;
mod trace;
mod venue_words;
mod void;
pub(crate) mod words;

use crate::outcome::Outcome;
use anyhow::Result;
use archive::ArchiveVerb;
use audit::AuditArgs;
use backup::{BackupArgs, RestoreArgs};
use journal::JournalVerb;
use order_events::{EventsArgs, OrdersArgs};
use set_aside::SetAsideArgs;
use snapshot::SnapshotVerb;
use state::ReplayLogArgs;
use trace::TraceArgs;
use void::VoidArgs;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum DataVerb {
    /// Inspect the log of a stopped node, or a copy of one, even if it is damaged.
    #[command(subcommand)]
    Journal(JournalVerb),
    /// Inspect the snapshots of a node, running or not.
    #[command(subcommand)]
    Snapshot(SnapshotVerb),
    /// List, verify and prune an order archive.
    #[command(subcommand)]
    Archive(ArchiveVerb),
    /// Show the life of an order. Exit status 1 if it is not found.
    Trace(TraceArgs),
    /// Show the state and a book as they were after a record, or at a time.
    State(ReplayLogArgs),
    /// Print every event of every order as CSV. Exit status 1 if records of the period are missing.
    Orders(OrdersArgs),
    /// Print every instrument's trading phases as CSV. Exit status 1 if records are missing.
    Phases(EventsArgs),
    /// Print who changed the venue, when and why. Exit status 1 if records are missing.
    Audit(AuditArgs),
    /// Back up a node, running or not, and verify the backup.
    Backup(BackupArgs),
    /// Empty a data directory for a restore or a reseed, and keep its data in the subfolder `old`.
    SetAside(SetAsideArgs),
    /// Make a data directory from a backup, an archive or logs, up to a chosen record.
    Restore(RestoreArgs),
    /// Void a poison record, at which every node fails. The venue then starts closed.
    Void(VoidArgs),
}

pub(crate) fn run(verb: &DataVerb) -> Result<Outcome> {
    match verb {
        DataVerb::Journal(verb) => journal::run(verb),
        DataVerb::Snapshot(verb) => snapshot::run(verb),
        DataVerb::Archive(verb) => archive::run(verb),
        DataVerb::Orders(args) => order_events::run_orders(args),
        DataVerb::Phases(args) => order_events::run_phases(args),
        DataVerb::Audit(args) => audit::run(args),
        DataVerb::Trace(args) => trace::run(args),
        DataVerb::State(args) => state::run(args),
        DataVerb::Void(args) => void::run(args),
        DataVerb::Backup(args) => backup::backup(args),
        DataVerb::SetAside(args) => set_aside::run(args),
        DataVerb::Restore(args) => backup::restore(args),
    }
}
