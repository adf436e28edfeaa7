//! `gavel lab drill move`: moves a symbol back and forth between two clusters while clients trade.
//!
//! Inputs -> outputs: a number of moves -> whether every report equals that of a reference book.
//! Invariants: directory, nodes and movers are real processes; clients use the SDK's router.
//! Limits: memory for the messages of the run.

mod judge;
mod traders;

use super::Spread;
use crate::cluster::{ClusterSetup, PrivateCluster};
use crate::outcome::Outcome;
use crate::pause::{Wait, pause};
use crate::{output, progress};
use anyhow::{Context, Result, ensure};
use gavel_directory_client::{Config, Directory};
use gavel_lab::directory::{DirectorySetup, PrivateDirectory};
use gavel_lab::node::scratch_dir;
use gavel_types::SymbolId;
use serde_json::{Value, json};
use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use traders::Traders;

const SYMBOL: SymbolId = SymbolId(1);
const NAMES: [&str; 2] = ["east", "west"];
const NODES: u8 = 3;
const TIMEOUT: Duration = Duration::from_secs(120);
/// The steps of a move: freeze, export, import, release, open, map.
const STEPS: u32 = 6;
/// Requests that are answered between two moves, at least.
const ANSWERS_BETWEEN: u64 = 50;
const CONFIG: &str = "[journal]\nsegment_mib = 8\n[snapshots]\nevery_records = 10_000\n\
    [book]\norders_max = 65536\npages_max = 4096\n[sessions]\nsessions_max = 16\n";

#[derive(Clone, Debug, clap::Args)]
pub struct MoveDrillArgs {
    /// Number of moves.
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    moves: u32,
    /// Requests per second.
    #[arg(long, default_value_t = 1_000,
          value_parser = clap::value_parser!(u32).range(10..=100_000))]
    rate: u32,
    /// Disturb the moves in turn, at each step in turn: kill the mover, the source's primary or the
    /// target's, or start a second mover.
    #[arg(long)]
    faults: bool,
    /// Print one line of JSON.
    #[arg(long)]
    pub json: bool,
}

pub(super) fn run(args: &MoveDrillArgs) -> Result<Outcome> {
    let scratch = scratch_dir()?;
    let mut venue = Venue::start(scratch.path())?;
    let mut traders = Traders::connect(&venue.config, args.rate)?;
    let answered = AtomicU64::new(0);
    let has_failed = AtomicBool::new(false);
    let (stop, ended) = std::sync::mpsc::channel::<()>();
    std::thread::scope(|threads| {
        let trading = threads.spawn(|| {
            traders.trade(ended, &answered).inspect_err(|_| has_failed.store(true, Relaxed))
        });
        let bar = progress::bar(args.moves.into(), "moves");
        let moved = (0..args.moves).try_for_each(|nth| {
            let wanted = answered.load(Relaxed) + ANSWERS_BETWEEN;
            until("answers", || answered.load(Relaxed) >= wanted || has_failed.load(Relaxed))?;
            ensure!(!has_failed.load(Relaxed), "a client has failed");
            bar.inc(1);
            venue.move_once(nth, args.faults)
        });
        bar.finish_and_clear();
        drop(stop);
        trading.join().expect("the clients do not panic").and(moved)
    })?;
    let verdict = judge::judge(&traders.finish(NAMES[args.moves as usize % 2])?)?;
    let mut report = json!(verdict);
    report["moves"] = json!(args.moves);
    report["orders_moved"] = json!(venue.orders_moved);
    report["frozen_ms"] = json!(Spread::of(&venue.frozen));
    report["faults"] = json!(venue.faults);
    output::print(&report, args.json, output::print_fields)?;
    Ok(Outcome::success_if(verdict.agrees()))
}

fn until(what: &str, mut holds: impl FnMut() -> bool) -> Result<()> {
    Wait { within: TIMEOUT, every: Duration::from_millis(5) }.until(what, || Ok(holds()))
}

#[derive(Default, serde::Serialize)]
struct Faults {
    movers_killed: u32,
    primaries_killed: u32,
    second_movers: u32,
}

struct Venue {
    clusters: Vec<PrivateCluster>,
    _directory: PrivateDirectory,
    config: Config,
    frozen: Vec<Duration>,
    orders_moved: u64,
    faults: Faults,
}

impl Venue {
    fn start(dir: &Path) -> Result<Self> {
        let setup = DirectorySetup {
            nodes: 1,
            dir: dir.join("directory"),
            config: CONFIG.into(),
            ..Default::default()
        };
        let nodes = PrivateDirectory::start(&std::env::current_exe()?, &setup)?;
        let mut config = Config::new(nodes.endpoints());
        let mut clusters = Vec::new();
        config.timeout = TIMEOUT;
        let mut directory = Directory::new(config.clone());
        let at = config.endpoints[0];
        for name in NAMES {
            let file = dir.join(format!("{name}.toml"));
            let section =
                format!("[directory]\nendpoints = ['{at}']\ncluster = '{name}'\nttl_s = 30");
            std::fs::write(&file, format!("{CONFIG}{section}"))?;
            let setup = ClusterSetup {
                nodes: NODES,
                ack: "quorum".into(),
                dir: Some(dir.join(name)),
                config: Some(file),
            };
            clusters.push(PrivateCluster::start(&setup)?);
            until("registrations", || {
                directory.nodes_of(name).is_ok_and(|it| it.len() == usize::from(NODES))
            })?;
        }
        directory.assign(SYMBOL, None, NAMES[0])?;
        Ok(Self {
            clusters,
            _directory: nodes,
            config,
            frozen: Vec::new(),
            orders_moved: 0,
            faults: Faults::default(),
        })
    }

    fn move_once(&mut self, nth: u32, has_fault: bool) -> Result<()> {
        let from = nth as usize % 2;
        let to = (nth as usize + 1) % 2;
        // There are five kinds of fault (the last is none) and six steps, so thirty moves cover
        // every combination.
        let kind = if has_fault { nth % 5 } else { 4 };
        let mut mover = self.spawn_mover(to, (kind < 4).then_some(STEPS - (nth + 1) % STEPS))?;
        match kind {
            0 => {
                mover.kill()?;
                mover.wait()?;
                self.faults.movers_killed += 1;
                self.await_mover(self.spawn_mover(to, None)?)
            }
            1 | 2 => {
                let at = if kind == 1 { from } else { to };
                let primary = primary_of(&self.clusters[at])?;
                // Closing the mover's input lets it take its step, which then races with the kill.
                drop(mover.stdin.take());
                pause(Duration::from_millis(u64::from(nth % 7)));
                self.clusters[at].send_kill(primary)?;
                self.faults.primaries_killed += 1;
                self.await_mover(mover)?;
                self.clusters[at].restart(primary)?;
                // Retry the restart: on a loaded host a node may give up waiting for the killed
                // process's disk writes, and exit.
                until("a restart", || {
                    let cluster = &mut self.clusters[at];
                    cluster
                        .is_ready(primary)
                        .or_else(|_| cluster.restart(primary).map(|()| false))
                        .unwrap_or(false)
                })
            }
            3 => {
                // Deleting the lock acts as if the first mover had been paused until it expired.
                let lock = gavel_directory_client::etcd::DeleteRequest::prefix("/gavel/movers/");
                Directory::new(self.config.clone()).delete(lock)?;
                self.faults.second_movers += 1;
                self.await_mover(self.spawn_mover(to, None)?)?;
                self.await_mover(mover)
            }
            _ => self.await_mover(mover),
        }
    }

    /// With `stop_at`, returns when the mover waits before that step.
    fn spawn_mover(&self, to: usize, stop_at: Option<u32>) -> Result<Child> {
        let at = self.config.endpoints[0];
        let ms = TIMEOUT.as_millis();
        let mut command = Command::new(std::env::current_exe()?);
        command.args(format!("directory symbols move {SYMBOL} {} --json", NAMES[to]).split(' '));
        command.args(format!("--endpoints {at} --timeout-ms {ms} --freeze-ms-max {ms}").split(' '));
        command.args(stop_at.map(|step| format!("--stop-at={step}")));
        let mut mover = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        if stop_at.is_some() {
            let output = mover.stdout.as_mut().context("the mover's output")?;
            BufReader::new(output).read_line(&mut String::new())?;
        }
        Ok(mover)
    }

    fn await_mover(&mut self, mover: Child) -> Result<()> {
        let output = mover.wait_with_output()?;
        ensure!(output.status.success(), "a move ended with {}", output.status);
        let answer: Value = serde_json::from_slice(&output.stdout)?;
        self.orders_moved += answer["orders"].as_u64().unwrap_or(0);
        self.frozen
            .extend(answer["frozen_ms"].as_f64().map(|ms| Duration::from_secs_f64(ms / 1e3)));
        Ok(())
    }
}

/// Waits until all nodes vote and agree on the primary, and returns its address.
fn primary_of(cluster: &PrivateCluster) -> Result<SocketAddr> {
    let leader_of = |addr| cluster.status(addr).filter(|it| it.voters == NODES as usize)?.leader;
    let mut leaders = Vec::new();
    until("a primary", || {
        leaders = cluster.addrs().into_iter().map(leader_of).collect();
        leaders.iter().all(|it| it.is_some() && *it == leaders[0])
    })?;
    cluster.nodes().find(|node| Some(node.0) == leaders[0]).map(|node| node.1).context("a primary")
}
