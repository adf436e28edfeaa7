//! `gavel directory`: runs directory nodes, and uses their maps of symbols and shards.

mod bench;
mod connection;
mod mover;
mod private;
mod scale;
mod shards;
mod symbols;
mod up;

pub use private::{DirectorySetup, PrivateDirectory};

use crate::outcome::Outcome;
use anyhow::{Context, Result};
use connection::{Connection, resolve};
use gavel_directory_server::QuotaFlags;
use std::ffi::OsString;
use std::net::SocketAddr;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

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
    /// Measure reads or writes of a directory or of etcd. It writes keys under /bench/.
    Bench(bench::BenchArgs),
    /// Time many watchers, leases or keys, and what another client sees meanwhile.
    Scale(scale::ScaleArgs),
}

impl DirectoryVerb {
    pub(crate) fn is_json(&self) -> bool {
        match self {
            Self::Serve(_) | Self::Client(ClientVerb::Up(_)) => false,
            Self::Client(ClientVerb::Symbols(args)) => args.connection.json,
            Self::Client(ClientVerb::Register(args)) => args.connection.json,
            Self::Client(ClientVerb::Shards(args)) => args.connection.json,
            Self::Client(ClientVerb::Bench(args)) => args.connection.json,
            Self::Client(ClientVerb::Scale(args)) => args.connection.json,
        }
    }
}

pub(crate) fn run(verb: &ClientVerb) -> Result<Outcome> {
    match verb {
        ClientVerb::Up(args) => up::run(args),
        ClientVerb::Symbols(args) => symbols::run(args),
        ClientVerb::Register(args) => symbols::register(args),
        ClientVerb::Shards(args) => shards::run(args),
        ClientVerb::Bench(args) => bench::run(args),
        ClientVerb::Scale(args) => scale::run(args),
    }
}

fn joined(addresses: &[SocketAddr]) -> String {
    addresses.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
}

/// A flag that Ctrl-C and SIGTERM set.
fn stop_flag() -> Result<Arc<AtomicBool>> {
    let flag = Arc::default();
    for signal in [signal_hook::consts::SIGINT, signal_hook::consts::SIGTERM] {
        signal_hook::flag::register(signal, Arc::clone(&flag)).context("taking signals")?;
    }
    Ok(flag)
}

#[derive(Clone, Copy, Debug, clap::Args)]
struct QuotaArgs {
    /// Memory for live keys and leases; past it puts are refused (directory_server.quota_mib).
    #[arg(long, value_name = "MIB", value_parser = clap::value_parser!(u32).range(1..))]
    quota_mib: Option<u32>,
    /// Memory for older versions; past it the oldest are compacted (directory_server.history_mib).
    #[arg(long, value_name = "MIB", value_parser = clap::value_parser!(u32).range(1..))]
    history_mib: Option<u32>,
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
    crate::private_node::end_with_parent();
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
