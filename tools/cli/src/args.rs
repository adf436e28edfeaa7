//! The top of `gavel`'s tree of verbs. A new verb goes into the enum of its noun.

use crate::admin_api::Connection;
use crate::cluster::ClusterVerb;
use crate::data_verbs::DataVerb;
use crate::directory::DirectoryVerb;
use crate::feed::FeedVerb;
use crate::fix::FixVerb;
use crate::lab::LabVerb;
use crate::ledger::LedgerVerb;
use crate::manual::{CompletionsArgs, ManArgs};
use crate::node::NodeVerb;
use crate::trade::TradeArgs;
use crate::venue::VenueVerb;
use clap::{ArgMatches, Parser, Subcommand};

/// Operates, inspects and tests Gavel nodes.
#[derive(Debug, Parser)]
#[command(name = "gavel", version = gavel_text::version())]
#[command(help_template = "{about}\n{usage-heading} {usage}\n\n{all-args}{after-help}")]
#[command(after_help = "Also: `gavel completions SHELL`, and `gavel man DIR` for manual pages.\n\
    Exit status: 0 success, 1 failure or a missed figure, 2 could not run.")]
pub(crate) struct Args {
    #[command(subcommand)]
    pub(crate) verb: Verb,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Show which node leads, what is wrong and what to do.
    #[command(after_help = "Exit status 1 if the node is unhealthy.")]
    Status(Connection),
    /// Watch a node live: lag, rates, latency, disk, sessions.
    Top(Connection),
    /// Trade by hand: see the book, enter orders, see the fills.
    Trade(TradeArgs),
    /// Instruments, firms, trades, sessions, limits and kill switches.
    #[command(subcommand)]
    Venue(VenueVerb),
    /// Assets, deposits, withdrawals, balances and postings.
    #[command(subcommand)]
    Ledger(LedgerVerb),
    /// Market data: the feed's state, its messages, ITCH files.
    #[command(subcommand)]
    Feed(FeedVerb),
    /// The FIX gateway and its sessions.
    #[command(subcommand)]
    Fix(FixVerb),
    /// Members, leadership and upgrades; a local cluster to try.
    #[command(subcommand)]
    Cluster(ClusterVerb),
    /// One node's configuration, audit trail and diagnostics.
    #[command(subcommand, after_help = "`gavel node --FLAG...` runs a node, with gaveld's flags.")]
    Node(NodeVerb),
    /// Logs, snapshots, order history, backup and restore.
    #[command(subcommand)]
    Data(DataVerb),
    /// The directory (etcd's API), and its symbols and shards.
    #[command(subcommand)]
    Directory(DirectoryVerb),
    /// Demonstrations, failure drills, replay and benchmarks.
    #[command(subcommand)]
    Lab(LabVerb),
    /// Print a shell's completion script.
    #[command(hide = true)]
    Completions(CompletionsArgs),
    /// Write the manual pages of gavel, gaveld and gavel-tune.
    #[command(hide = true)]
    Man(ManArgs),
}

/// True if `--json` was given, to the verb or to a noun above it.
pub(crate) fn has_json(matches: &ArgMatches) -> bool {
    matches!(matches.try_get_one("json"), Ok(Some(true)))
        || matches.subcommand().is_some_and(|(_, matches)| has_json(matches))
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    #[test]
    fn the_help_of_venue_has_at_most_24_verbs() {
        let mut gavel = Args::command();
        gavel.build();
        let verbs = gavel.find_subcommand("venue").unwrap().get_subcommands();
        // clap adds `help` to every noun, so it is no verb that an operator has to learn.
        assert!(verbs.filter(|it| it.get_name() != "help").count() <= 24);
    }
}
