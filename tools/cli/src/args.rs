//! The command line of `gavel`.

use crate::backup::{BackupArgs, RestoreArgs};
use crate::cases::CasesArgs;
use crate::cluster::ClusterVerb;
use crate::demo::DemoArgs;
use crate::drill::DrillVerb;
use crate::journal::JournalVerb;
use crate::journal::replay_log::ReplayLogArgs;
use crate::journal::trace::TraceArgs;
use crate::manual::{CompletionsArgs, ManArgs};
use crate::postmortem::PostmortemArgs;
use crate::replay::ReplayArgs;
use crate::snapshot::SnapshotVerb;
use crate::steer::SteerArgs;
use crate::storm::StormArgs;
use crate::trade::TradeArgs;
use clap::{Parser, Subcommand};

/// Operates, tests and inspects Gavel nodes.
#[derive(Debug, Parser)]
#[command(name = "gavel", version, after_help = AFTER_HELP)]
pub(crate) struct Args {
    #[command(subcommand)]
    pub(crate) verb: Verb,
}

/// The subcommands.
#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    #[command(flatten)]
    Admin(crate::admin::AdminVerb),
    /// Replay a recorded day through a real session, and check every fill and every book.
    Replay(ReplayArgs),
    /// Run files of matching test cases against the order book and its reference implementation.
    Cases(CasesArgs),
    /// Trade for a few seconds, kill the node halfway, and check that nothing was lost.
    Demo(DemoArgs),
    /// Kill the node at random moments under load, and check that every acknowledged order
    /// survives.
    Storm(StormArgs),
    /// Inspect the log of a stopped node, or a copy of one, even if it is damaged.
    #[command(subcommand)]
    Journal(JournalVerb),
    /// Inspect the snapshots of a node, running or not.
    #[command(subcommand)]
    Snapshot(SnapshotVerb),
    /// Show the life of an order, from a data directory. Exit status 1 if it is not found.
    Trace(TraceArgs),
    /// Show the state and a book as they were after a record of the log.
    ReplayLog(ReplayLogArgs),
    /// Back up a node, running or not, and verify the backup.
    Backup(BackupArgs),
    /// Make a data directory from a backup, and verify it by its digest.
    Restore(RestoreArgs),
    /// Trade by hand: see the book, enter, replace and cancel orders, see the fills.
    Trade(TradeArgs),
    /// Print a node's last events from its flight recorder, also after a crash.
    Postmortem(PostmortemArgs),
    /// Print a shell's completion script.
    Completions(CompletionsArgs),
    /// Write the manual pages of gavel, gaveld and gavel-tune.
    Man(ManArgs),
    /// Administer a running venue: symbols, phases, price bands, risk limits, kill switches.
    Steer(SteerArgs),
    /// Run a local cluster, or inspect and operate a cluster's members.
    #[command(subcommand)]
    Cluster(ClusterVerb),
    /// Run the directory, which speaks etcd's API, or use its maps of symbols and shards.
    #[command(subcommand)]
    Directory(crate::directory::DirectoryVerb),
    /// Inject failures into a cluster, and measure the effect on clients.
    #[command(subcommand)]
    Drill(DrillVerb),
}

impl Verb {
    /// True if standard output is to be one line of JSON.
    pub(crate) fn is_json(&self) -> bool {
        match self {
            Self::Admin(verb) => verb.connection().json,
            Self::Replay(args) => args.json,
            Self::Cases(args) => args.json,
            Self::Demo(args) => args.json,
            Self::Storm(args) => args.json,
            Self::Journal(verb) => verb.is_json(),
            Self::Snapshot(verb) => verb.is_json(),
            Self::Postmortem(args) => args.json,
            Self::Trace(args) => args.source.json,
            Self::ReplayLog(args) => args.source.json,
            Self::Backup(args) => args.json,
            Self::Restore(args) => args.json,
            Self::Trade(_) | Self::Completions(_) | Self::Man(_) => false,
            Self::Steer(args) => args.json,
            Self::Directory(verb) => verb.is_json(),
            Self::Cluster(verb) => verb.is_json(),
            Self::Drill(DrillVerb::Move(args)) => args.json,
            Self::Drill(DrillVerb::Watch(args)) => args.json,
            Self::Drill(DrillVerb::Failover(args)) => args.json,
            Self::Drill(DrillVerb::Storm(args)) => args.json,
            Self::Drill(DrillVerb::Reader { .. }) => false,
            Self::Drill(DrillVerb::Steady(args)) => args.json,
        }
    }
}

const AFTER_HELP: &str = "\
Exit status: 0 agrees, 1 disagrees or falls short, 2 could not run. With --json, standard output is \
one line of JSON; of journal cat, one for each record.

Verbs that need a node (but steer, which wants a running one) start a private one: a process of its own, on a port of its own, with its log \
in a directory that is removed afterwards.";
