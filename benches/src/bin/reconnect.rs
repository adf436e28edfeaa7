//! `reconnect`: how long many sessions need to be served again after their primary is killed, in
//! plain text and in TLS.
//!
//! One thread polls all sessions. The two kinds take turns on a cluster without keys, and then on
//! one with keys, as a venue needs them for other hosts.
#![forbid(unsafe_code)]

use anyhow::{Context, Result, ensure};
use clap::Parser;
use gavel_benches::node;
use gavel_client::{Client, ClientConfig, Encryption, Event, Key, Limit};
use gavel_command::pause::pause;
use gavel_command::session::new_uuid;
use gavel_lab::cluster::{ClusterSetup, PrivateCluster};
use gavel_types::{ClOrdId, Price, Qty, Side, SymbolId, TimeInForce};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

const PATIENCE: Duration = Duration::from_secs(30);
const ASK_EVERY: Duration = Duration::from_millis(10);
const ORDER: Limit = Limit {
    cl_ord_id: ClOrdId(1),
    symbol: SymbolId(1),
    side: Side::Buy,
    price: Price(1_000_000),
    qty: Qty(1),
    time_in_force: TimeInForce::Ioc,
};

/// Measures the time from a primary's death until every session has had an order answered.
#[derive(Debug, Parser)]
#[command(name = "reconnect")]
struct Args {
    /// Where files go. Default: ./target.
    #[arg(long)]
    data: Option<PathBuf>,
    #[arg(long, default_value_t = 200, value_parser = 1..=900)]
    sessions: i64,
    /// Failovers of each kind.
    #[arg(long, default_value_t = 9, value_parser = 1..=1_000)]
    trials: i64,
}

fn main() -> ExitCode {
    node::main("reconnect", || {
        let args = Args::parse();
        measure(&args, None)?;
        measure(&args, Some(&Key::from_seed(&[1; 32]))).map(|()| true)
    })
}

fn measure(args: &Args, key: Option<&Key>) -> Result<()> {
    let folder = node::folder(args.data.as_deref(), "reconnect-")?;
    let dir = folder.path().canonicalize()?;
    let config = key.map(|key| configure(&dir, key)).transpose()?;
    let setup = ClusterSetup { nodes: 3, ack: "quorum".into(), dir: Some(dir), config };
    let mut cluster = PrivateCluster::start(&setup)?;
    let mut kinds = [("plain text", Encryption::Plaintext), ("TLS", Encryption::Always)]
        .map(|(name, encryption)| (name, encryption, Vec::new()));
    for _ in 0..args.trials {
        for (_, encryption, times) in &mut kinds {
            times.push(fail_over(&mut cluster, args.sessions, key, *encryption)?);
        }
    }
    let keys = if key.is_some() { "with keys" } else { "without keys" };
    for (name, _, mut times) in kinds {
        times.sort_unstable();
        let [least, median, most] = [0, times.len() / 2, times.len() - 1].map(|nth| times[nth]);
        println!(
            "{name} {keys}: median {:.1?} with {} connections, from {:.1?} to {:.1?}",
            median.0, median.1, least.0, most.0
        );
    }
    cluster.stop()
}

/// Writes a configuration that admits only `key`, and returns its path.
fn configure(dir: &Path, key: &Key) -> Result<PathBuf> {
    let public = String::from_iter(key.public().map(|byte| format!("{byte:02x}")));
    let keys = dir.join("keys.toml");
    let entry =
        format!("[[key]]\nid = 1\nname = 'desk'\nrole = 'trade'\npublic_key = '{public}'\n");
    std::fs::write(&keys, entry)?;
    let config = dir.join("keyed.toml");
    std::fs::write(&config, format!("[sessions]\nkeys = '{}'\n", keys.display()))?;
    Ok(config)
}

/// Returns the time of the slowest session, and the connections that were made. The killed node
/// is back afterwards.
fn fail_over(
    cluster: &mut PrivateCluster,
    sessions: i64,
    key: Option<&Key>,
    encryption: Encryption,
) -> Result<(Duration, u64)> {
    let open = |_| open(cluster.addrs(), key.cloned(), encryption);
    let mut clients = (0..sessions).map(open).collect::<Result<Vec<_>>>()?;
    let primary = clients[0].address().context("the session is connected")?;
    let mut waiting: Vec<_> = clients.iter_mut().collect();
    let killed_at = Instant::now();
    cluster.kill(primary)?;
    waiting.iter_mut().try_for_each(|client| client.submit(&ORDER.into()).map(drop))?;
    let mut connections = 0;
    while !waiting.is_empty() {
        ensure!(killed_at.elapsed() < PATIENCE, "{} sessions have no answer", waiting.len());
        for client in &mut waiting {
            client
                .poll(&mut |it| connections += u64::from(matches!(it, Event::Disconnected(_))))?;
        }
        waiting.retain(|client| client.in_flight() > 0);
    }
    let took = killed_at.elapsed();
    connections += clients.iter().map(|client| client.probes().asked).sum::<u64>();
    for client in &mut clients {
        client.finish();
        client.flush();
    }
    for mut client in clients {
        ensure!(client.poll_until(PATIENCE, &mut |_| {}, Client::is_finished)?, "no end");
    }
    cluster.restart(primary)?;
    let began = Instant::now();
    while !cluster.is_ready(primary)? {
        ensure!(began.elapsed() < PATIENCE, "the killed node does not come back");
        pause(ASK_EVERY);
    }
    Ok((took, connections))
}

fn open(addrs: Vec<SocketAddr>, key: Option<Key>, encryption: Encryption) -> Result<Client> {
    let config = ClientConfig::new(addrs[0], new_uuid());
    let mut client = Client::connect(ClientConfig { addrs, key, ..config })?;
    client.set_encryption(encryption);
    ensure!(client.poll_until(PATIENCE, &mut |_| {}, Client::is_established)?, "no session");
    Ok(client)
}
