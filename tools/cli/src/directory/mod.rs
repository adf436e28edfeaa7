//! `gavel directory`: runs directory nodes, and uses their maps of symbols and shards.

mod bench;
mod mover;
mod private;
mod scale;
mod shards;
mod symbols;
mod up;

pub use private::{DirectorySetup, PrivateDirectory};

use crate::outcome::Outcome;
use anyhow::{Context, Result, ensure};
use gavel_directory::Quota;
use gavel_directory_client::{Api, Config, Directory};
use std::ffi::OsString;
use std::net::SocketAddr;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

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

#[derive(Debug, clap::Args)]
struct Connection {
    /// The directory's nodes [default: $ETCDCTL_ENDPOINTS, else 127.0.0.1:2379].
    #[arg(long, global = true, value_name = "HOST:PORT,...")]
    endpoints: Option<String>,
    /// Speak etcd's API instead of the binary protocol. The endpoints may then be etcd's.
    #[arg(long, global = true)]
    etcd: bool,
    /// Longest wait for one answer.
    #[arg(long, global = true, default_value_t = 10_000, value_name = "MS")]
    timeout_ms: u32,
    /// Print one line of JSON.
    #[arg(long, global = true)]
    json: bool,
}

impl Connection {
    fn config(&self) -> Result<Config> {
        let named = self.endpoints.clone().or_else(|| std::env::var("ETCDCTL_ENDPOINTS").ok());
        let mut config = Config::new(resolve(named.as_deref().unwrap_or("127.0.0.1:2379"))?);
        config.api = if self.etcd { Api::Etcd } else { Api::Binary };
        config.timeout = Duration::from_millis(self.timeout_ms.into());
        Ok(config)
    }

    fn client(&self) -> Result<Directory> {
        self.config().map(Directory::new)
    }

    /// Prints the JSON or the lines.
    fn print(&self, json: &serde_json::Value, lines: impl IntoIterator<Item = String>) {
        match self.json {
            true => println!("{json}"),
            false => lines.into_iter().for_each(|line| println!("{line}")),
        }
    }

    /// Prints the JSON, or a line for each of its fields.
    fn print_fields(&self, json: &serde_json::Value) {
        let fields = json.as_object().into_iter().flatten();
        self.print(json, fields.map(|(name, value)| format!("{name:<16}{value}")));
    }
}

/// Endpoints as etcdctl takes them.
fn resolve(text: &str) -> Result<Vec<SocketAddr>> {
    ensure!(!text.contains("https://"), "{text}: this client does not speak TLS");
    crate::session::resolve(&text.replace("http://", "").replace('/', ""))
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
    /// Memory for live keys and leases; past it puts are refused. The leader's value counts.
    #[arg(long, value_name = "MIB", default_value_t = (Quota::DEFAULT.live_bytes >> 20) as u32,
          value_parser = clap::value_parser!(u32).range(1..))]
    quota_mib: u32,
    /// Memory for older versions; past it the oldest revisions are compacted.
    #[arg(long, value_name = "MIB", default_value_t = (Quota::DEFAULT.history_bytes >> 20) as u32,
          value_parser = clap::value_parser!(u32).range(1..))]
    history_mib: u32,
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
    let [live_bytes, history_bytes] =
        [args.quota.quota_mib, args.quota.history_mib].map(|mib| u64::from(mib) << 20);
    gavel_directory_server::run(line, Quota { live_bytes, history_bytes })
}
