//! Makes the primary fail once under load, measures the outage, and brings the node back.
//!
//! | failure | what clients and other nodes see | how the primary returns |
//! |---|---|---|
//! | crash | connections break, its port refuses | started again |
//! | host | nothing at all | started again |
//! | pause | nothing at all | resumed after [`AWAY`] |
//! | partition | nothing at all | reconnected after [`AWAY`] at least |
//! | order-cable, order-switch | clients nothing; peers still hear it | as after a partition |
//! | transfer | a redirect to the new primary | as a follower |
//!
//! Limits: [`OUTAGE_MAX`], [`CALM_MAX`].
//! Not here: network namespaces and processes (gavel-lab).

use crate::cluster::PrivateCluster;
use crate::cluster::{begin_change, status_of};
use crate::hosts::Net;
use crate::pause::Wait;
use crate::runner::Runner;
use anyhow::{Context, Result, anyhow, ensure};
use gavel_lab::Signal;
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

/// Longest outage that is waited for.
const OUTAGE_MAX: Duration = Duration::from_secs(30);
/// Polls at short intervals, so that the time of the awaited event is measured precisely.
const TIMED: Wait = Wait { within: OUTAGE_MAX, every: Duration::from_micros(200) };
/// How long orders flow without a failure before the next one, at least and at most.
const CALM: Duration = Duration::from_millis(250);
const CALM_MAX: Duration = Duration::from_secs(60);
/// The interval at which the nodes are asked for their status.
const POLL: Duration = Duration::from_millis(20);
/// How long a paused node stays stopped, and the least time of a partition.
const AWAY: Duration = Duration::from_millis(1_000);
/// Under the acknowledgement rule `local`, how long a partitioned primary still reaches its clients
/// (`cluster.local_ms_max`). What it acknowledges meanwhile is rolled back. The time is longer than
/// a disk write on a busy machine, and shorter than a lease.
pub(super) const ALONE_MAX: Duration = Duration::from_millis(100);

/// How the primary fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Kill {
    /// Its process is killed (SIGKILL), and started again after the trial.
    Crash,
    /// It falls silent as if its host had died (SIGSTOP), and is started again after the trial.
    Host,
    /// Its packets are dropped until the trial ends. Each node gets a network namespace.
    Partition,
    /// Its process is paused for a second (SIGSTOP).
    Pause,
    /// It transfers leadership as planned.
    Transfer,
    /// Its interface for orders loses the carrier. Each node gets a network namespace.
    OrderCable,
    /// The clients' network drops its packets, and the carrier stays. Each node gets a namespace.
    OrderSwitch,
}

impl Kill {
    /// True for a failure of the network, for which each node needs a network namespace.
    pub(super) fn needs_hosts(self) -> bool {
        matches!(self, Self::Partition | Self::OrderCable | Self::OrderSwitch)
    }
}

/// The times of one failure, counted from its start.
pub(crate) struct Trial {
    /// Until the first answer to an order that was due after the failure.
    pub(crate) outage: Duration,
    /// Until a client noticed the failure.
    pub(super) detected: Duration,
    /// Until the killed node's port refused a connection; None if no process was killed.
    pub(super) refused: Option<Duration>,
}

/// Makes the primary fail, and trades until orders are answered again and all nodes run.
pub(crate) fn trial(kill: Kill, runner: &mut Runner) -> Result<Trial> {
    let primary = runner.primary()?;
    if kill == Kill::Transfer {
        return transfer(primary, runner);
    }
    let asked = runner.fleet.asked_elsewhere();
    let (failed, refused) = fail(kill, primary, runner)?;
    let mut noticed = None;
    let mut is_paused = kill == Kill::Pause;
    let answered = loop {
        let first = runner.answer_after(failed)?;
        let has_noticed = !runner.fleet.is_established() || runner.fleet.asked_elsewhere() > asked;
        if noticed.is_none() && has_noticed {
            noticed = Some(failed.elapsed());
        }
        if is_paused && failed.elapsed() > AWAY {
            runner.cluster.signal(primary, Signal::CONT)?;
            is_paused = false;
        }
        if let Some(at) = first {
            break at;
        }
        ensure!(failed.elapsed() < OUTAGE_MAX, "no order was answered for {OUTAGE_MAX:?}");
    };
    let outage = answered.duration_since(failed);
    let detected = noticed.unwrap_or(outage).min(outage);
    let refused = refused.and_then(|thread| thread.join().ok().flatten());
    if is_paused || kill.needs_hosts() {
        runner.trade_for(AWAY.saturating_sub(failed.elapsed()))?;
    }
    match kill {
        Kill::Pause if is_paused => runner.cluster.signal(primary, Signal::CONT)?,
        Kill::Partition | Kill::OrderSwitch => runner.cluster.reconnect(primary)?,
        Kill::OrderCable => set_order_carrier(&runner.cluster, primary, true)?,
        Kill::Crash | Kill::Host => {
            if kill == Kill::Host {
                runner.cluster.send_kill(primary)?;
            }
            runner.cluster.restart(primary)?;
            while !runner.cluster.is_ready(primary)? {
                runner.answer_after(failed)?;
            }
        }
        Kill::Pause | Kill::Transfer => {}
    }
    Ok(Trial { outage, detected, refused })
}

/// Trades for [`CALM`], and then until every session is established and every node has caught up.
pub(super) fn await_healthy(runner: &mut Runner) -> Result<()> {
    let began = Instant::now();
    runner.trade_for(CALM)?;
    while !runner.fleet.is_established() || !is_whole(&runner.cluster) {
        runner.trade_for(POLL)?;
        ensure!(began.elapsed() < CALM_MAX, "a node does not follow after {CALM_MAX:?}");
    }
    // Sends the orders that fell due during the status requests, before the next outage is timed.
    runner.trade_for(POLL)
}

/// True if every node is healthy, is in the primary's term, and has stored all committed records.
pub(super) fn is_whole(cluster: &PrivateCluster) -> bool {
    let status = |addr: &SocketAddr| cluster.status(*addr);
    let addrs = cluster.addrs();
    let Some(leader) = addrs.iter().filter_map(status).find(|node| node.primary) else {
        return false;
    };
    leader.peers.iter().all(|peer| peer.failed_duties.is_empty())
        && addrs.iter().all(|addr| {
            status(addr).is_some_and(|node| {
                node.term == leader.term && node.durable_index >= leader.commit_index
            })
        })
}

/// Injects the failure, and returns its time. For a crash it also returns a thread that measures
/// how soon the port refuses connections.
fn fail(
    kill: Kill,
    primary: SocketAddr,
    runner: &mut Runner,
) -> Result<(Instant, Option<JoinHandle<Option<Duration>>>)> {
    if kill == Kill::Partition && runner.fleet.may_roll_back {
        runner.cluster.cut(primary, &[Net::Peers])?;
        let alone = Instant::now();
        while runner.answer_after(alone)?.is_none() && alone.elapsed() < ALONE_MAX {}
    }
    let failed = Instant::now();
    match kill {
        Kill::Crash => {
            runner.cluster.send_kill(primary)?;
            let refused = std::thread::spawn(move || until_refused(primary, failed));
            return Ok((failed, Some(refused)));
        }
        Kill::Host | Kill::Pause => runner.cluster.suspend(primary)?,
        Kill::Partition => runner.cluster.cut(primary, &Net::ALL)?,
        Kill::OrderCable => set_order_carrier(&runner.cluster, primary, false)?,
        Kill::OrderSwitch => runner.cluster.cut(primary, &[Net::Orders])?,
        Kill::Transfer => {}
    }
    Ok((failed, None))
}

fn set_order_carrier(cluster: &PrivateCluster, node: SocketAddr, is_on: bool) -> Result<()> {
    let (hosts, host) = cluster.host(node)?;
    hosts.set_carrier(host, Net::Orders, is_on)
}

/// Makes the primary hand over under load. The outage is the longest pause between two answers,
/// measured until an order that was due after the handover is answered.
fn transfer(primary: SocketAddr, runner: &mut Runner) -> Result<Trial> {
    let data = runner.cluster.data(primary).context("a node has a directory")?.to_owned();
    runner.longest_gap = Duration::ZERO;
    let handover = std::thread::spawn(move || hand_over(&data));
    let asked = Instant::now();
    while !handover.is_finished() {
        runner.answer_after(asked)?;
    }
    handover.join().map_err(|_| anyhow!("the handover ended"))??;
    let over = Instant::now();
    while runner.answer_after(over)?.is_none() || !runner.fleet.is_established() {
        ensure!(over.elapsed() < OUTAGE_MAX, "no order was answered for {OUTAGE_MAX:?}");
    }
    Ok(Trial { outage: runner.longest_gap, detected: Duration::ZERO, refused: None })
}

/// Asks the primary with this data directory to hand over, and waits until it follows another node.
fn hand_over(data: &Path) -> Result<()> {
    begin_change(data, "transfer_leadership", "{}")?;
    TIMED.until("another node to lead", || {
        Ok(status_of(data).is_some_and(|it| it.role == "follower" && it.leader.is_some()))
    })
}

/// The time from `since` until a port refuses connections.
fn until_refused(addr: SocketAddr, since: Instant) -> Option<Duration> {
    let is_refused = || {
        let tried = TcpStream::connect_timeout(&addr, Duration::from_millis(50));
        Ok(tried.is_err_and(|error| error.kind() == std::io::ErrorKind::ConnectionRefused))
    };
    TIMED.until("a refusal", is_refused).ok().map(|()| since.elapsed())
}
