//! The faults of `gavel lab drill storm`, in random order, mostly at the primary.
//!
//! Invariants: every fault ends. The next may come before the cluster has recovered, but a disk is
//! erased only while all others have the log. A node that exits without a fault is a violation.
//! Limits: [`RECOVERY_MAX`].

use super::{Timeline, disks};
use crate::cluster::PrivateCluster;
use crate::drill::fault::is_whole;
use crate::hosts::Net;
use crate::pause::pause;
use anyhow::{Context, Result, bail, ensure};
use clap::ValueEnum;
use gavel_api::model::Replication;
use gavel_lab::Signal;
use gavel_types::Random;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Command;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

const RECOVERY_MAX: Duration = Duration::from_secs(120);
/// A grey failure of the primary lasts until another node takes over, and at most this long.
const GREY_MAX: Duration = Duration::from_secs(20);
const LOOK: Duration = Duration::from_millis(20);
/// A starved process is stopped for this long at a time, which is less than an election timeout.
const STARVED: Duration = Duration::from_millis(55);

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Fault {
    /// SIGKILL.
    Kill,
    /// SIGKILL for all nodes.
    KillAll,
    /// SIGSTOP for longer than the lease.
    Pause,
    /// No packet passes between the node and the other nodes; clients still reach it.
    Isolate,
    /// No packet passes between the node and one other node.
    Partial,
    /// The node receives nothing from the other nodes, or they receive nothing from it.
    OneWay,
    /// The node loses a tenth of the packets from other nodes.
    Lossy,
    /// The node runs for a quarter of the time.
    Starved,
    /// The node's file system is full.
    FullDisk,
    /// The node's writes fail.
    FailingDisk,
    /// The node's writes do not complete.
    StalledDisk,
    /// The node restarts with an empty disk.
    ErasedDisk,
    /// The node is removed from the cluster, and joins again as a new member.
    Rejoin,
}

/// How often a fault was injected, and how often and how fast a primary with it was replaced.
#[derive(Debug, Default, serde::Serialize)]
pub(super) struct Tally {
    pub(super) times: u64,
    pub(super) at_primary: u64,
    pub(super) replaced: u64,
    pub(super) replaced_ms_max: u64,
}

pub(super) struct Storm {
    cluster: PrivateCluster,
    random: Random,
    pub(super) tally: BTreeMap<String, Tally>,
}

/// A fault and its victim.
struct Hit {
    fault: Fault,
    name: String,
    node: u8,
    addr: SocketAddr,
    data: PathBuf,
    is_primary: bool,
}

impl Storm {
    pub(super) fn new(cluster: PrivateCluster, seed: u64) -> Self {
        Self { cluster, random: Random::new(seed), tally: BTreeMap::new() }
    }

    pub(super) fn run(&mut self, kinds: &[Fault], lasts: Duration, time: &Timeline) -> Result<()> {
        let mut deck = Vec::new();
        for count in 0.. {
            let is_first_pass = count < kinds.len();
            if time.is_over.load(Relaxed) || (!is_first_pass && time.began.elapsed() > lasts) {
                break;
            }
            if deck.is_empty() {
                deck = kinds.to_vec();
            }
            let fault = deck.swap_remove(self.random.modulo(deck.len() as u64) as usize);
            let may_overlap = matches!(
                fault,
                Fault::Kill
                    | Fault::KillAll
                    | Fault::Pause
                    | Fault::Isolate
                    | Fault::Partial
                    | Fault::OneWay
            );
            if is_first_pass || !may_overlap || self.random.modulo(100) < 50 {
                self.recover()?;
            }
            let hit = self.choose(fault, is_first_pass)?;
            eprintln!("{:>7.1} s  {} at node {}", time.now_ns() as f64 / 1e9, hit.name, hit.node);
            self.inflict(&hit).with_context(|| format!("{} at node {}", hit.name, hit.node))?;
        }
        self.recover()
    }

    fn choose(&mut self, fault: Fault, wants_primary: bool) -> Result<Hit> {
        let addrs = self.cluster.addrs();
        let primary =
            addrs.iter().position(|addr| self.cluster.status(*addr).is_some_and(|it| it.primary));
        let any = self.random.modulo(addrs.len() as u64) as usize;
        let at = primary.filter(|_| wants_primary || self.random.modulo(100) < 50).unwrap_or(any);
        let name = fault.to_possible_value().context("a fault has a name")?.get_name().to_owned();
        let data = self.cluster.data(addrs[at]).context("a node has a directory")?.to_owned();
        let is_primary = primary == Some(at);
        let tally = self.tally.entry(name.clone()).or_default();
        tally.times += 1;
        tally.at_primary += u64::from(is_primary);
        Ok(Hit { fault, name, node: at as u8 + 1, addr: addrs[at], data, is_primary })
    }

    fn inflict(&mut self, hit: &Hit) -> Result<()> {
        self.check_running()?;
        let Hit { fault, addr, ref data, .. } = *hit;
        match fault {
            Fault::Kill | Fault::KillAll => {
                let victims = if fault == Fault::Kill { vec![addr] } else { self.cluster.addrs() };
                victims.iter().try_for_each(|addr| self.cluster.send_kill(*addr))?;
                self.endure(hit)?;
                victims.iter().try_for_each(|addr| self.restart(*addr))
            }
            Fault::Pause => {
                self.cluster.signal(addr, Signal::STOP)?;
                self.endure(hit).and(self.cluster.signal(addr, Signal::CONT))
            }
            Fault::Isolate => {
                self.cluster.cut(addr, &[Net::Peers])?;
                self.endure(hit).and(self.cluster.reconnect(addr))
            }
            Fault::Partial | Fault::OneWay => self.drop_packets(hit),
            // Restart the node afterwards, because it would otherwise decline to lead for a minute.
            Fault::Lossy => self.drop_packets(hit).and_then(|()| self.restart(addr)),
            Fault::Starved => self.endure(hit).and_then(|()| self.restart(addr)),
            Fault::FullDisk => {
                disks::fill(data)?;
                self.endure(hit).and(disks::make_room(data))
            }
            Fault::FailingDisk => {
                let process = self.cluster.process(addr).context("a node")?;
                let limit = ["--fsize=4096".into(), format!("--pid={process}")];
                ensure!(Command::new("prlimit").args(limit).status()?.success(), "prlimit failed");
                self.endure(hit).and_then(|()| self.restart(addr))
            }
            Fault::StalledDisk => {
                let mut frozen = disks::freeze(data)?;
                self.endure(hit).and(frozen.wait().map(drop).context("thawing"))
            }
            Fault::ErasedDisk | Fault::Rejoin => self.replace_disk(hit),
        }
    }

    fn drop_packets(&mut self, hit: &Hit) -> Result<()> {
        let own = hit.node;
        let nodes = 1..=self.cluster.addrs().len() as u8;
        let other = own % nodes.end() + 1;
        let from = |node| format!("ip saddr {}", Net::Peers.address(node));
        let rules = match hit.fault {
            Fault::Partial => vec![(own, from(other)), (other, from(own))],
            Fault::Lossy => vec![(own, "numgen random mod 10 0".into())],
            _ if self.random.modulo(100) < 50 => vec![(own, String::new())],
            _ => nodes.map(|node| (node, from(own))).collect(),
        };
        for (node, rule) in &rules {
            self.cluster.host(hit.addr)?.0.drop_incoming(*node, Some(rule))?;
        }
        self.endure(hit)?;
        let (hosts, _) = self.cluster.host(hit.addr)?;
        rules.iter().try_for_each(|(node, _)| hosts.drop_incoming(*node, None))
    }

    fn replace_disk(&mut self, hit: &Hit) -> Result<()> {
        let node = self.cluster.host(hit.addr)?.1;
        let orders = hit.addr;
        let peers = self.cluster.peer_addr(orders).context("a member")?;
        if hit.fault == Fault::Rejoin {
            self.operate("remove", &node.to_string())?;
        }
        self.cluster.kill(hit.addr)?;
        self.endure(hit)?;
        disks::erase(&hit.data)?;
        self.cluster.restart(hit.addr)?;
        if hit.fault == Fault::Rejoin {
            self.operate("add", &format!("{node} --address {peers} --orders {orders}"))?;
        }
        self.recover()
    }

    /// Lets a fault last, and notes when another node took over.
    fn endure(&mut self, hit: &Hit) -> Result<()> {
        let is_grey = matches!(
            hit.fault,
            Fault::Lossy | Fault::Starved | Fault::StalledDisk | Fault::FullDisk
        );
        let began = Instant::now();
        let lasts = Duration::from_millis(200 + self.random.modulo(2_000));
        let mut leads = hit.is_primary;
        while began.elapsed() < if leads && is_grey { GREY_MAX } else { lasts } {
            if hit.fault == Fault::Starved {
                self.cluster.signal(hit.addr, Signal::STOP)?;
                pause(STARVED);
                self.cluster.signal(hit.addr, Signal::CONT)?;
            } else if hit.fault == Fault::FullDisk {
                // Fill the disk again, because the node frees space by deleting old snapshots and
                // segments.
                disks::fill(&hit.data)?;
            }
            pause(LOOK);
            let mut others = self.cluster.addrs().into_iter().filter(|addr| *addr != hit.addr);
            if leads && others.any(|addr| self.cluster.status(addr).is_some_and(|it| it.primary)) {
                let tally = self.tally.entry(hit.name.clone()).or_default();
                leads = false;
                tally.replaced += 1;
                tally.replaced_ms_max =
                    tally.replaced_ms_max.max(began.elapsed().as_millis() as u64);
            }
        }
        Ok(())
    }

    fn restart(&mut self, addr: SocketAddr) -> Result<()> {
        self.cluster.kill(addr)?;
        self.cluster.restart(addr)
    }

    fn check_running(&mut self) -> Result<()> {
        self.cluster.ended()?.map_or(Ok(()), |what| bail!("{what}"))
    }

    /// Waits until every node votes and has the log.
    fn recover(&mut self) -> Result<()> {
        let began = Instant::now();
        loop {
            pause(10 * LOOK);
            self.check_running()?;
            let all: Vec<_> =
                self.cluster.addrs().iter().map(|addr| self.cluster.status(*addr)).collect();
            let differs = all.iter().flatten().any(|it| it.verification.mismatches > 0);
            ensure!(!differs, "verification found a wrong state");
            let is_settled = |it: &Replication| {
                it.members.iter().all(|member| member.state == "active")
                    && it.peers.iter().all(|peer| peer.voter && !peer.silent)
            };
            if all.iter().all(|it| it.as_ref().is_some_and(is_settled)) && is_whole(&self.cluster) {
                return Ok(());
            }
            ensure!(began.elapsed() < RECOVERY_MAX, "the cluster does not recover: {all:?}");
        }
    }

    /// All members must have the same digest.
    pub(super) fn verify(&self) -> Result<()> {
        self.operate("verify", "")
    }

    /// Runs a verb of `gavel cluster` until it succeeds.
    fn operate(&self, verb: &str, args: &str) -> Result<()> {
        let began = Instant::now();
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["cluster", verb, "--wait=10"]).arg(self.cluster.dir());
        command.args(args.split_whitespace());
        loop {
            let output = command.output()?;
            if output.status.success() {
                return Ok(());
            }
            ensure!(began.elapsed() < RECOVERY_MAX, "gavel cluster {verb} {args}: {output:?}");
            pause(10 * LOOK);
        }
    }
}
