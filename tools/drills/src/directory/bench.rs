//! `gavel lab directory-bench`: a closed loop, as in etcd's own benchmark. Each client has one
//! request under way, and clients share connections.

use crate::outcome::Outcome;
use anyhow::{Result, anyhow, ensure};
use gavel_directory::protocol::GetRequest;
use gavel_directory_client::etcd::{PutRequest, RangeRequest};
use gavel_directory_client::{Bytes, Call, ClientError, Config, Directory, Reply};
use hdrhistogram::Histogram;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// Keys of one batched get.
const BATCH: usize = 64;
/// Requests under way while a store is filled.
const WINDOW: usize = 512;

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Workload {
    /// Linearizable reads of one key.
    Get,
    /// Reads of one key from the node's own copy, which may be behind.
    LocalGet,
    /// Durable writes of one key.
    Put,
    /// Linearizable reads of 64 keys, by the binary protocol.
    Batch,
}

#[derive(Debug, clap::Args)]
pub struct BenchArgs {
    workload: Workload,
    /// Requests under way.
    #[arg(long, default_value_t = 64, value_parser = clap::value_parser!(u16).range(1..))]
    clients: u16,
    /// Number of connections, each with a thread. They are spread over the endpoints.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=1_024))]
    connections: u16,
    /// Length of the run.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..))]
    seconds: u32,
    /// Number of different keys.
    #[arg(long, default_value_t = 1_000,
          value_parser = clap::value_parser!(u32).range(1..=10_000_000))]
    keys: u32,
    /// Size of each value.
    #[arg(long, default_value_t = 64, value_parser = clap::value_parser!(u32).range(..=1 << 20))]
    value_bytes: u32,
}

/// Makes the calls, many at a time.
pub(super) fn pipeline(directory: &mut Directory, calls: impl Iterator<Item = Call>) -> Result<()> {
    for (count, call) in calls.enumerate() {
        directory.submit(call);
        if count >= WINDOW {
            directory.receive().map(|(_, result)| result).transpose()?;
        }
    }
    Ok(std::iter::from_fn(|| directory.receive()).try_for_each(|(_, result)| result.map(drop))?)
}

struct Tally {
    latency_us: Histogram<u64>,
    /// The longest time between two replies on a connection.
    gap: Duration,
    failed: u64,
}

/// Returns the figures, and whether every request succeeded.
pub fn run(args: &BenchArgs, config: &Config) -> Result<(Value, Outcome)> {
    ensure!(args.connections <= args.clients, "--connections is more than --clients");
    let value = vec![b'v'; args.value_bytes as usize];
    let first = PutRequest::new("", value);
    let put = |n| PutRequest { key: Bytes::new(format!("/bench/{n:08}")), ..first.clone() };
    let puts = Vec::from_iter((0..args.keys).map(put));
    pipeline(&mut Directory::new(config.clone()), puts.iter().cloned().map(Call::Put))?;
    let began = Instant::now();
    let puts = &puts;
    let tallies: Vec<_> = std::thread::scope(|threads| {
        let spawn = |at| threads.spawn(move || drive(args, config.clone(), at, puts));
        let running: Vec<_> = (0..args.connections.into()).map(spawn).collect();
        running
            .into_iter()
            .map(|it| it.join().map_err(|_| anyhow!("a client panicked"))?)
            .collect::<Result<_>>()
    })?;
    let elapsed_s = began.elapsed().as_secs_f64();
    let latency_us: Histogram<u64> = tallies.iter().map(|it| it.latency_us.clone()).sum();
    let failed: u64 = tallies.iter().map(|it| it.failed).sum();
    let keys = latency_us.len() as usize * if args.workload == Workload::Batch { BATCH } else { 1 };
    let figures = json!({
        "requests": latency_us.len(),
        "failed": failed,
        "keys_per_s": (keys as f64 / elapsed_s) as u64,
        "p50_us": latency_us.value_at_quantile(0.5),
        "p99_us": latency_us.value_at_quantile(0.99),
        "max_us": latency_us.max(),
        "longest_gap_us": tallies.iter().map(|it| it.gap.as_micros() as u64).max(),
    });
    Ok((figures, Outcome::success_if(failed == 0)))
}

/// Runs the clients of connection number `at`.
fn drive(args: &BenchArgs, mut config: Config, at: usize, puts: &[PutRequest]) -> Result<Tally> {
    let first = at % config.endpoints.len();
    config.endpoints.rotate_left(first);
    let mut directory = Directory::new(config);
    let mut sent = BTreeMap::new();
    let mut place = at;
    let mut next = || {
        place = (place + 7_919) % puts.len();
        &puts[place]
    };
    let clients = (usize::from(args.clients) + at) / usize::from(args.connections);
    let mut tally = Tally { latency_us: Histogram::new(3)?, gap: Duration::ZERO, failed: 0 };
    let mut now = Instant::now();
    let mut answered_at = now;
    let until = now + Duration::from_secs(args.seconds.into());
    loop {
        while sent.len() < clients && now < until {
            let call = match args.workload {
                Workload::Get | Workload::LocalGet => Call::Range(RangeRequest {
                    key: next().key.clone(),
                    serializable: args.workload == Workload::LocalGet,
                    ..Default::default()
                }),
                Workload::Put => Call::Put(next().clone()),
                Workload::Batch => {
                    let keys = (0..BATCH).map(|_| next().key.clone()).collect();
                    Call::Get(GetRequest { keys, serializable: false })
                }
            };
            sent.insert(directory.submit(call), now);
        }
        let Some((id, result)) = directory.receive() else { return Ok(tally) };
        now = Instant::now();
        let sent_at = sent.remove(&id).expect("a result belongs to a request");
        tally.gap = tally.gap.max(now - answered_at);
        match result {
            Err(ClientError::Unavailable(_)) => tally.failed += 1,
            Err(error) => return Err(error.into()),
            Ok(Reply::Range(found) | Reply::Get(found)) if found.kvs.is_empty() => {
                tally.failed += 1
            }
            Ok(_) => {
                tally.latency_us.record((now - sent_at).as_micros() as u64)?;
                answered_at = now;
            }
        }
    }
}
