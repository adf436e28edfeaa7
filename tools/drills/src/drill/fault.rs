//! One failure of the primary under load, and its return.
//!
//! | how | what its clients and the other nodes see | how it comes back |
//! |---|---|---|
//! | crash | connections break, its port refuses | started again |
//! | host | nothing at all | started again |
//! | pause | nothing at all | it goes on after [`AWAY`] |
//! | partition | nothing at all | its links are mended, after [`AWAY`] at least |
//! | transfer | it says who leads | it follows |
//!
//! Limits: [`OUTAGE_MAX`], [`CALM_MAX`].
//! Not here: network namespaces (hosts.rs), processes (cluster/private.rs).

use super::flow::{Flow, Times};
use crate::cluster::PrivateCluster;
use crate::cluster::status_of;
use crate::hosts::Net;
use crate::pause::pause;
use anyhow::{Context, Result, anyhow, bail, ensure};
use gavel_lab::Signal;
use gavel_node::control::{Answer, Request, ask};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

/// Longest outage that is waited for.
const OUTAGE_MAX: Duration = Duration::from_secs(30);
/// How long orders flow without a failure before the next one, at least and at most.
const CALM: Duration = Duration::from_millis(250);
const CALM_MAX: Duration = Duration::from_secs(60);
/// Between two looks at whether all nodes follow.
const LOOK: Duration = Duration::from_millis(20);
/// How long a paused node stands still, and another one is cut off at least.
const AWAY: Duration = Duration::from_millis(1_000);
/// Under `local` a node is cut off from the others first, and may go on alone for so long
/// (`cluster.local_ms_max`): what it acknowledges then nobody else has. Longer than a disk takes on
/// a busy machine, shorter than a lease.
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
}

/// One failure, until orders are answered again and all nodes run.
pub(crate) fn trial(
    kill: Kill,
    cluster: &mut PrivateCluster,
    flow: &mut Flow,
    times: &mut Times,
) -> Result<()> {
    let primary = flow.fleet.address().context("the sessions are connected")?;
    if kill == Kill::Transfer {
        return transfer(primary, cluster, flow, times);
    }
    let asked = flow.fleet.asked_elsewhere();
    let (failed, refused) = fail(kill, primary, cluster, flow)?;
    let (mut noticed, mut is_paused) = (None, kill == Kill::Pause);
    let answered = loop {
        let first = flow.turn(failed)?;
        let has_noticed = !flow.fleet.is_established() || flow.fleet.asked_elsewhere() > asked;
        if noticed.is_none() && has_noticed {
            noticed = Some(failed.elapsed());
        }
        if is_paused && failed.elapsed() > AWAY {
            cluster.signal(primary, Signal::CONT)?;
            is_paused = false;
        }
        if let Some(at) = first {
            break at;
        }
        ensure!(failed.elapsed() < OUTAGE_MAX, "no order was answered for {OUTAGE_MAX:?}");
    };
    let outage = answered.duration_since(failed);
    times.outages.push(outage);
    times.noticed.push(noticed.unwrap_or(outage).min(outage));
    if is_paused || kill == Kill::Partition {
        flow.go_on_for(AWAY.saturating_sub(failed.elapsed()))?;
    }
    match kill {
        Kill::Pause if is_paused => cluster.signal(primary, Signal::CONT)?,
        Kill::Partition => cluster.reconnect(primary)?,
        Kill::Crash | Kill::Host => {
            times.refused.extend(refused.and_then(|thread| thread.join().ok().flatten()));
            if kill == Kill::Host {
                cluster.send_kill(primary)?;
            }
            cluster.restart(primary)?;
            while !cluster.is_ready(primary)? {
                flow.turn(failed)?;
            }
        }
        Kill::Pause | Kill::Transfer => {}
    }
    Ok(())
}

/// Lets orders flow for [`CALM`], and on until every session trades and every node follows.
pub(super) fn calm(cluster: &PrivateCluster, flow: &mut Flow) -> Result<()> {
    let began = Instant::now();
    flow.go_on_for(CALM)?;
    while !flow.fleet.is_established() || !is_whole(cluster) {
        flow.go_on_for(LOOK)?;
        ensure!(began.elapsed() < CALM_MAX, "a node does not follow after {CALM_MAX:?}");
    }
    // No order was sent while the nodes were asked: that is not part of the next outage.
    flow.go_on_for(LOOK)
}

/// True if every node follows the one that leads, and has on its disk what that had committed.
pub(super) fn is_whole(cluster: &PrivateCluster) -> bool {
    let status = |addr: &SocketAddr| cluster.data(*addr).and_then(status_of);
    let addrs = cluster.addrs();
    let Some(leader) = addrs.iter().filter_map(status).find(|node| node.serves) else {
        return false;
    };
    addrs.iter().all(|addr| {
        status(addr).is_some_and(|node| node.term == leader.term && node.durable >= leader.commit)
    })
}

/// Lets the primary fail, and says when. Where its process ends, a thread says when its port
/// refused.
fn fail(
    kill: Kill,
    primary: SocketAddr,
    cluster: &mut PrivateCluster,
    flow: &mut Flow,
) -> Result<(Instant, Option<JoinHandle<Option<Duration>>>)> {
    if kill == Kill::Partition && flow.fleet.may_roll_back {
        cluster.cut(primary, &[Net::Peers])?;
        let alone = Instant::now();
        while flow.turn(alone)?.is_none() && alone.elapsed() < ALONE_MAX {}
    }
    let failed = Instant::now();
    match kill {
        Kill::Crash => {
            cluster.send_kill(primary)?;
            let refused = std::thread::spawn(move || until_refused(primary, failed));
            return Ok((failed, Some(refused)));
        }
        Kill::Host | Kill::Pause => cluster.suspend(primary)?,
        Kill::Partition => cluster.cut(primary, &Net::ALL)?,
        Kill::Transfer => {}
    }
    Ok((failed, None))
}

/// A planned handover under load. Its outage is the longest time without any answer until orders
/// that were due after it are answered.
fn transfer(
    primary: SocketAddr,
    cluster: &PrivateCluster,
    flow: &mut Flow,
    times: &mut Times,
) -> Result<()> {
    let data = cluster.data(primary).context("a node has a directory")?.to_owned();
    flow.listen();
    let handover = std::thread::spawn(move || hand_over(&data));
    let asked = Instant::now();
    while !handover.is_finished() {
        flow.turn(asked)?;
    }
    handover.join().map_err(|_| anyhow!("the handover ended"))??;
    let over = Instant::now();
    while flow.turn(over)?.is_none() || !flow.fleet.is_established() {
        ensure!(over.elapsed() < OUTAGE_MAX, "no order was answered for {OUTAGE_MAX:?}");
    }
    times.outages.push(flow.gap);
    times.noticed.push(Duration::ZERO);
    Ok(())
}

/// Asks the primary with this data directory to hand over, and waits until it follows another node.
fn hand_over(data: &Path) -> Result<()> {
    if let Answer::Refused(why) = ask(data, Request::Transfer(None))? {
        bail!("{why}");
    }
    let began = Instant::now();
    while !status_of(data).is_some_and(|it| it.role == "follower" && it.leader.is_some()) {
        ensure!(began.elapsed() < OUTAGE_MAX, "no other node leads after {OUTAGE_MAX:?}");
        pause(Duration::from_micros(200));
    }
    Ok(())
}

/// When a port refuses connections, counted from `since`.
fn until_refused(addr: SocketAddr, since: Instant) -> Option<Duration> {
    while since.elapsed() < OUTAGE_MAX {
        match TcpStream::connect_timeout(&addr, Duration::from_millis(50)) {
            Err(error) if error.kind() == std::io::ErrorKind::ConnectionRefused => {
                return Some(since.elapsed());
            }
            _ => pause(Duration::from_micros(200)),
        }
    }
    None
}
