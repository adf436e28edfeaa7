//! `gavel directory symbols` and `gavel directory register`.

use super::{Connection, joined, mover, resolve, stop_flag};
use crate::outcome::Outcome;
use crate::pause::pause;
use anyhow::Result;
use gavel_directory_client::{ClientError, Directory};
use gavel_types::SymbolId;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{SocketAddr, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

#[derive(Debug, clap::Args)]
pub(crate) struct SymbolsArgs {
    #[command(subcommand)]
    verb: SymbolsVerb,
    #[command(flatten)]
    pub(super) connection: Connection,
}

#[derive(Debug, clap::Subcommand)]
enum SymbolsVerb {
    /// Print each symbol, its cluster, and that cluster's registered nodes.
    Map,
    /// Give a symbol to a cluster. Only the map changes: live orders stay where they are.
    Assign {
        /// The symbol's id.
        symbol: u32,
        /// The cluster's name.
        cluster: String,
        /// The cluster that has the symbol now, if one does.
        #[arg(long, value_name = "CLUSTER")]
        from: Option<String>,
    },
    /// Move a symbol with its live orders to another cluster. Exit status 1 if that is refused.
    Move(mover::MoveArgs),
    /// Finish or take back every move that was interrupted.
    Recover(mover::recover::RecoverArgs),
}

pub(super) fn run(args: &SymbolsArgs) -> Result<Outcome> {
    let mut directory = args.connection.client()?;
    match &args.verb {
        SymbolsVerb::Move(asked) => return mover::run(&args.connection, asked),
        SymbolsVerb::Recover(asked) => return mover::recover::run(&args.connection, asked),
        SymbolsVerb::Map => {
            let symbols = directory.symbols()?.into_iter().map(|(id, cluster)| (id.0, cluster));
            let symbols = BTreeMap::from_iter(symbols);
            let mut clusters = BTreeMap::new();
            for cluster in symbols.values().collect::<BTreeSet<_>>() {
                clusters.insert(cluster, directory.nodes_of(cluster)?);
            }
            let lines =
                symbols.iter().map(|(id, it)| format!("{id} {it} {}", joined(&clusters[it])));
            let moves = directory.moves()?;
            for it in &moves {
                eprintln!("Symbol {} is being moved from {} to {}.", it.symbol, it.from, it.to);
            }
            let document = json!({"symbols": symbols, "clusters": clusters, "moves": moves});
            args.connection.print(&document, lines);
        }
        SymbolsVerb::Assign { symbol, cluster, from } => {
            directory.assign(SymbolId(*symbol), from.as_deref(), cluster)?;
            let line = format!("symbol {symbol} belongs to {cluster}");
            args.connection.print(&json!({"symbol": symbol, "cluster": cluster}), [line]);
        }
    }
    Ok(Outcome::Success)
}

#[derive(Debug, clap::Args)]
pub(crate) struct RegisterArgs {
    /// The cluster's name in the map of symbols.
    cluster: String,
    /// Where its nodes take orders.
    #[arg(value_name = "HOST:PORT,...")]
    orders: String,
    /// How long a node stays listed after it last accepted a connection.
    #[arg(long, default_value_t = 6_000, value_name = "MS",
          value_parser = clap::value_parser!(u32).range(100..))]
    ttl_ms: u32,
    #[command(flatten)]
    pub(super) connection: Connection,
}

pub(super) fn register(args: &RegisterArgs) -> Result<Outcome> {
    let is_over = &*stop_flag()?;
    let nodes = resolve(&args.orders)?;
    let config = args.connection.config()?;
    // A wrong name or endpoint ends the command. Later failures are waited out.
    args.connection.client()?.nodes_of(&args.cluster)?;
    let line = format!("Registering {} as {}. Ctrl-C ends that.", joined(&nodes), args.cluster);
    args.connection.print(&json!({"cluster": args.cluster, "orders": nodes}), [line]);
    std::thread::scope(|threads| {
        for node in nodes {
            let mut directory = Directory::new(config.clone());
            threads.spawn(move || {
                while let Err(error) = keep_listed(&mut directory, args, node, is_over) {
                    eprintln!("gavel: {node} is not registered: {error}");
                    pause(Duration::from_secs(1));
                    // A new client looks the names of the endpoints up again.
                    directory = args.connection.client().unwrap_or(directory);
                }
            });
        }
    });
    Ok(Outcome::Success)
}

fn keep_listed(
    directory: &mut Directory,
    args: &RegisterArgs,
    node: SocketAddr,
    is_over: &AtomicBool,
) -> Result<(), ClientError> {
    let ttl = Duration::from_millis(args.ttl_ms.into());
    let mut lease = None;
    let mut due = Instant::now();
    while !is_over.load(Ordering::Acquire) {
        if Instant::now() < due {
            pause(Duration::from_millis(10));
            continue;
        }
        due = Instant::now() + ttl / 3;
        if TcpStream::connect_timeout(&node, ttl / 3).is_ok()
            && !lease.map_or(Ok(false), |id| directory.keep_alive(id))?
        {
            lease = Some(directory.register(&args.cluster, node, ttl)?);
        }
    }
    lease.map_or(Ok(()), |id| directory.revoke(id))
}
