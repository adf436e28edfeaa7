//! `gavel directory`: runs directory nodes, and uses their maps of symbols and shards.

mod connection;
mod mover;
mod shards;
mod symbols;

use crate::outcome::Outcome;
use anyhow::Result;
pub(crate) use connection::Connection;
use connection::resolve;
use gavel_command::pause::stop_flag;
use gavel_command::session::joined;
use gavel_directory_server::QuotaFlags;
use gavel_drills::directory::{QuotaArgs, up};
use std::ffi::OsString;
use std::process::ExitCode;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum DirectoryVerb {
    #[command(flatten)]
    Client(ClientVerb),
    /// Run one node of a directory. Its exit statuses and signals are gaveld's.
    Serve(ServeArgs),
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum ClientVerb {
    /// Run a directory on this machine until Ctrl-C.
    Up(up::UpArgs),
    /// Show or change which cluster trades which symbol.
    Symbols(symbols::SymbolsArgs),
    /// List a cluster's nodes in the directory while they accept connections, until Ctrl-C.
    Register(symbols::RegisterArgs),
    /// Show or change which group has which shard, or use the sharded keys.
    Shards(shards::ShardsArgs),
}

pub(crate) fn run(verb: &ClientVerb) -> Result<Outcome> {
    match verb {
        ClientVerb::Up(args) => up::run(args),
        ClientVerb::Symbols(args) => symbols::run(args),
        ClientVerb::Register(args) => symbols::register(args),
        ClientVerb::Shards(args) => shards::run(args),
    }
}

#[derive(Debug, clap::Args)]
pub(crate) struct ServeArgs {
    /// A configuration file as gaveld's, with a [cluster] section.
    #[arg(long, value_name = "FILE")]
    config: OsString,
    /// Data directory (node.data_dir).
    #[arg(long, value_name = "DIR")]
    data: Option<OsString>,
    /// Where clients connect (orders.listen).
    #[arg(long, value_name = "IP:PORT")]
    listen: Option<OsString>,
    /// While serving, keep the client address in this file.
    #[arg(long, value_name = "FILE")]
    ready_file: Option<OsString>,
    /// Print only warnings and errors.
    #[arg(long)]
    quiet: bool,
    /// How events are printed.
    #[arg(long, value_name = "FORMAT", value_parser = ["text", "json"])]
    log_format: Option<String>,
    /// Validate the configuration and the files that it names, then exit.
    #[arg(long)]
    check: bool,
    #[command(flatten)]
    quota: QuotaArgs,
}

pub(crate) fn serve(args: &ServeArgs) -> ExitCode {
    let mut line =
        vec!["gavel".into(), "--admin=off".into(), "--config".into(), args.config.clone()];
    for (flag, value) in
        [("--data", &args.data), ("--listen", &args.listen), ("--ready-file", &args.ready_file)]
    {
        line.extend(value.iter().flat_map(|value| [flag.into(), value.clone()]));
    }
    line.extend(args.quiet.then(|| "--quiet".into()));
    line.extend(args.check.then(|| "--check".into()));
    line.extend(args.log_format.iter().map(|format| format!("--log-format={format}").into()));
    let QuotaArgs { quota_mib, history_mib } = args.quota;
    gavel_directory_server::run(line, QuotaFlags { quota_mib, history_mib })
}
