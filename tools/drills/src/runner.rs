//! The drill runner: starts private nodes, trades on them, and compares the results at the end.
//! `demo`, `drill crash`, `drill failover` and `drill steady` are presets, each with its own faults
//! and report.
//!
//! Inputs -> outputs: a [`Preset`] -> running nodes under load -> an [`Ending`].
//! Limits: all messages of a run are kept in memory.
//! Not here: the checks of each report (gavel-lab's `Fleet`). `drill storm` has a checker of its
//! own, which shares no code with the engine.

use crate::cluster::{ClusterSetup, PrivateCluster};
use crate::hosts::Hosts;
use crate::load::{Access, Answer, Findings, Fleet, OpenLoop, REST, Schedule};
use crate::pause::pause;
use crate::state_digest;
use anyhow::{Context, Result};
use gavel_config::Settings;
use gavel_lab::node::own_binary;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// The nodes and the load of a drill.
pub(crate) struct Preset {
    pub(crate) setup: ClusterSetup,
    /// Network namespaces for the nodes; None for loopback.
    pub(crate) hosts: Option<Hosts>,
    /// Further lines of the `[cluster]` section.
    pub(crate) keys: String,
    pub(crate) sessions: usize,
    pub(crate) seed: u64,
    /// The messages per second that [`Runner::step`] sends.
    pub(crate) rate: u64,
}

impl Preset {
    /// Four sessions at 1,000 messages a second, on loopback.
    pub(crate) fn of(setup: ClusterSetup) -> Self {
        Self { setup, hosts: None, keys: String::new(), sessions: 4, seed: 1, rate: 1_000 }
    }

    /// As [`Preset::of`], for one node without a cluster.
    pub(crate) fn single(dir: Option<PathBuf>, config: Option<PathBuf>) -> Self {
        Self::of(ClusterSetup { nodes: 1, ack: "local".into(), dir, config })
    }
}

/// Private nodes, and sessions that trade on them.
pub(crate) struct Runner {
    pub(crate) cluster: PrivateCluster,
    pub(crate) fleet: Fleet,
    pub(crate) load: OpenLoop<'static>,
    /// The longest time between two answers. A drill resets it where its measurement begins.
    pub(crate) longest_gap: Duration,
    last_answer: Instant,
    settings: Settings,
    books_compared: u64,
    books_different: Vec<String>,
}

/// The results of the checks at the end of a drill.
pub(crate) struct Ending {
    /// The stopped nodes, whose files exist until this is dropped.
    pub(crate) cluster: PrivateCluster,
    pub(crate) findings: Findings,
    /// Messages that were sent again after a reconnection.
    pub(crate) resent: u64,
    pub(crate) books_compared: u64,
    /// A description of each book that differed from the sessions' live orders.
    pub(crate) books_different: Vec<String>,
    /// The digest of the book in each node's log, in the order of the nodes' ids.
    pub(crate) book_digests: Vec<String>,
}

impl Runner {
    /// Starts the nodes and establishes the sessions.
    pub(crate) fn start(preset: Preset) -> Result<Self> {
        let Preset { setup, hosts, keys, sessions, seed, rate } = preset;
        let settings = state_digest::settings(setup.config.as_deref())?;
        let cluster = PrivateCluster::start_venue(&own_binary()?, &setup, hosts, &keys)?;
        let accepts_memory = setup.ack == "memory";
        let may_skip_ids = setup.ack != "quorum";
        let access =
            Access { addrs: cluster.addrs(), accepts_memory, may_skip_ids, ..Access::default() };
        let mut fleet = Fleet::new(&settings.plan, &access, sessions, seed)?;
        fleet.may_roll_back = setup.nodes > 1 && setup.ack == "local";
        fleet.establish()?;
        Ok(Self {
            cluster,
            fleet,
            load: OpenLoop::new(Schedule::Rate(rate as f64), Instant::now()),
            longest_gap: Duration::ZERO,
            last_answer: Instant::now(),
            settings,
            books_compared: 0,
            books_different: Vec::new(),
        })
    }

    /// The order address of the node that the sessions are connected to.
    pub(crate) fn primary(&self) -> Result<SocketAddr> {
        self.fleet.address().context("the sessions are connected")
    }

    /// Sends the messages that are due and reads answers. Pauses briefly if nothing arrived.
    pub(crate) fn step(&mut self, answered: &mut impl FnMut(Answer)) -> Result<()> {
        let last = &mut self.last_answer;
        let gap = &mut self.longest_gap;
        let step = self.load.step(Instant::now(), &mut self.fleet, &mut |answer| {
            *gap = (*gap).max(answer.answered.duration_since(*last));
            *last = answer.answered;
            answered(answer);
        })?;
        if step.events == 0 {
            pause(REST);
        }
        Ok(())
    }

    /// Runs one [`Self::step`]. Gives the time of its first answer to a message due after `since`.
    pub(crate) fn answer_after(&mut self, since: Instant) -> Result<Option<Instant>> {
        let mut first = None;
        self.step(&mut |it| first = first.or((it.due > since).then_some(it.answered)))?;
        Ok(first)
    }

    pub(crate) fn trade_for(&mut self, time: Duration) -> Result<()> {
        let began = Instant::now();
        while began.elapsed() < time {
            self.step(&mut |_| {})?;
        }
        Ok(())
    }

    /// Compares the primary's books with the sessions' live orders. Every message must have been
    /// answered.
    pub(crate) fn compare_books(&mut self) -> Result<()> {
        let (compared, different) = self.fleet.compare_books()?;
        self.books_compared += compared;
        self.books_different.extend(different);
        Ok(())
    }

    /// Waits for all answers, and counts what is missing from the sessions' reports and the books.
    /// Unlike [`Runner::finish`] it allows for rollbacks, and leaves the nodes running.
    pub(crate) fn count_lost(&mut self) -> Result<u64> {
        self.fleet.settle(&mut |_| {})?;
        self.compare_books()?;
        self.books_different.iter().for_each(|what| eprintln!("gavel: {what}"));
        let counts = self.fleet.counts();
        Ok(counts.missing + counts.gaps + counts.faults + self.books_different.len() as u64)
    }

    /// Ends the sessions, stops the nodes, and replays the messages and each node's log. Every
    /// message must have been answered.
    pub(crate) fn finish(self) -> Result<Ending> {
        let Self { mut cluster, fleet, settings, books_compared, books_different, .. } = self;
        let resent = fleet.resent;
        let findings = fleet.close().replay(&settings.plan, false);
        cluster.stop()?;
        let book_digest = |addr| {
            let data = cluster.data(addr).context("a node has a directory")?;
            Ok(state_digest::digest(data, &settings)?.book_digest)
        };
        let book_digests = cluster.addrs().into_iter().map(book_digest).collect::<Result<_>>()?;
        Ok(Ending { cluster, findings, resent, books_compared, books_different, book_digests })
    }
}
