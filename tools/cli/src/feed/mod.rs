//! `gavel feed`: the public market data feed.
//!
//! Inputs -> outputs: the live feed, a log, an archive or a file -> readable text, or an ITCH file.
//! Invariants: each output file holds one session of the feed, with each message once and in order.
//! Not here: the subscriber (gavel-client), the admin API's answers (admin/feed.rs).

mod output;
pub(crate) mod servers;
mod sources;
pub(crate) mod status;
mod words;

use crate::admin_api::{ChangeArgs, Connection};
use crate::data_verbs::period::Period;
use crate::outcome::Outcome;
use anyhow::{Result, ensure};
use gavel_client::feed::FeedEvent;
use gavel_command::feed::{FeedArgs, parse_channel};
use gavel_types::FeedChannel;
use output::Output;
use std::path::PathBuf;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum FeedVerb {
    /// Show the sessions, the lines and the recovery servers.
    Show(Connection),
    /// Print the messages in words, or write them as an ITCH file: live, or from an archive.
    #[command(after_help = "Exit status 1 if messages are missing, or contradict each other.")]
    Read(Box<ReadArgs>),
    /// End the session and begin the next, as at midnight. Every subscriber rebuilds its books.
    NextSession(ChangeArgs),
    /// Choose how much the feed tells of a running auction.
    Imbalances {
        /// full counts the hidden part of icebergs, displayed leaves it out, and off sends nothing.
        #[arg(value_parser = ["full", "displayed", "off"])]
        extent: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct ReadArgs {
    /// An archive's folder, a data directory, or a file that --out wrote [default: the live feed].
    #[arg(conflicts_with_all = ["feed", "admin", "from_start"])]
    path: Option<PathBuf>,
    /// itch, or wide for the instruments that ITCH cannot hold.
    #[arg(long, default_value = "itch", value_parser = parse_channel)]
    channel: FeedChannel,
    /// Only this instrument, by its name in the feed.
    #[arg(long, value_name = "NAME")]
    symbol: Option<String>,
    /// Stop after so many messages.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    count: Option<u64>,
    /// Read the live session from its first message to its last, instead of taking a snapshot.
    #[arg(long)]
    from_start: bool,
    /// Write the messages to this new file. Further sessions go to FILE.2, FILE.3 and so on.
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    #[command(flatten)]
    period: Period,
    #[command(flatten)]
    connection: Connection,
    #[command(flatten)]
    addresses: FeedArgs,
}

pub(crate) fn run(verb: &FeedVerb) -> Result<Outcome> {
    match verb {
        FeedVerb::Show(connection) => status::show(connection),
        FeedVerb::Read(args) => read(args),
        FeedVerb::NextSession(change) => status::next_session(change),
        FeedVerb::Imbalances { extent, change } => status::imbalances(change, extent),
    }
}

/// The words for an event that tells of one line; `None` for any other event.
pub(crate) fn news_of_line(event: FeedEvent<'_>) -> Option<String> {
    match event {
        FeedEvent::LineSilent { line } => {
            Some(format!("the line {line} is silent: check its address, interface and network"))
        }
        FeedEvent::LineHeard { line } => Some(format!("the line {line} is heard again")),
        _ => None,
    }
}

fn read(args: &ReadArgs) -> Result<Outcome> {
    let is_json = args.connection.json;
    ensure!(!is_json || args.out.is_some(), "--json prints a summary: add --out FILE");
    let folder = args.path.as_deref().filter(|path| path.is_dir());
    ensure!(folder.is_some() || !args.period.is_given(), "a period needs an archive's folder");
    let mut output = Output::new(args)?;
    let read = match (folder, &args.path) {
        (Some(folder), _) => sources::history(folder, args, &mut output),
        (None, Some(file)) => sources::file(file, args.channel, &mut output),
        (None, None) => sources::live(args, &mut output),
    };
    output.finish(read, is_json)
}
