//! The topology `appliance`: tiles that are derived from a host's cores and its network card.
//!
//! Inputs -> outputs: a node's settings and the host's [`Hardware`] -> a [`Topology`], or a refusal
//! with its remedy.
//! Invariants: an order goes from its packet to the appends, and from their acknowledgement to its
//! report, on one tile. So agents that share an AF_XDP device share a tile too. If a host without
//! isolated CPUs is rebooted with the chosen CPUs isolated, the same CPUs are chosen again.
//! Limits: [`TILES_MIN`] to four tiles, all on one NUMA node.
//! Not here: reading the host, and isolating CPUs (gavel-tuning).

use crate::thread_topology::REPLICATOR;
use crate::{Idle, Settings, Tile, TileCpu, Topology};
use std::cmp::Reverse;
use std::collections::BTreeSet;

const NAME: &str = "appliance";
/// Trial topologies, which run the threads of `appliance` on a host of any size: (name, number of
/// cores of the imitated host).
const TRIALS: [(&str, usize); 3] =
    [("appliance-trial-4", 4), ("appliance-trial-8", 8), ("appliance-trial-16", 16)];
/// One tile for the network, and one for the log and the book.
const TILES_MIN: usize = 2;

/// A physical core.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Core {
    /// The core's hardware threads, ascending; at least one.
    pub cpus: Vec<usize>,
    pub numa_node: usize,
    /// A number that is equal for cores with the same L3 cache.
    pub cache: usize,
    /// The kernel's rating of the core's speed. Efficiency cores have a lower one.
    pub capacity: usize,
}

/// The facts about a host from which the tiles are derived.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hardware {
    /// The cores that the node may use, by ascending CPU number.
    pub cores: Vec<Core>,
    /// The CPUs that the kernel isolates (`isolcpus=`), whether they are online or not.
    pub isolated: Vec<usize>,
    /// The NUMA node of the network card, if it has one.
    pub card_node: Option<usize>,
}

/// Why a host cannot run the topology, and what to do about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnfitHost {
    pub what: String,
    pub fix: String,
}

/// The topology `appliance` or one of its trials, before it is fitted to a host.
#[derive(Clone, Debug)]
pub struct Appliance {
    name: &'static str,
    /// For a trial, the number of cores of the appliance that it imitates.
    trial_cores: Option<usize>,
    is_member: bool,
    /// The agents that get a tile of their own, one for each core beyond [`TILES_MIN`].
    splits: Vec<&'static str>,
}

/// The cores that tiles may be placed on.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Candidates {
    /// Cores whose hardware threads are all isolated.
    Isolated,
    /// Every core but the first, which serves the interrupts that cannot be moved.
    AllButFirst,
}

impl Appliance {
    /// The appliance with this name for a node with these settings; None for any other name.
    #[must_use]
    pub fn named(name: &str, settings: &Settings) -> Option<Self> {
        let trial = TRIALS.into_iter().find(|trial| trial.0 == name);
        let name = trial.map(|trial| trial.0).or((name == NAME).then_some(NAME))?;
        let is_member = settings.cluster.is_some();
        // A hop between cores pays only for work that runs while the appends are on their way.
        let mut splits = vec!["executor"];
        splits.extend(settings.feed.is_some().then_some("feed"));
        Some(Self { name, trial_cores: trial.map(|trial| trial.1), is_member, splits })
    }

    /// The topology that a node runs: on the isolated cores, or, if no CPU is isolated yet, on the
    /// cores that `gavel-tune` would isolate.
    ///
    /// # Errors
    /// If the host has too few cores, or isolates some CPUs but too few.
    pub fn on(&self, hardware: &Hardware) -> Result<Topology, UnfitHost> {
        if let Some(cores) = self.trial_cores {
            return Ok(self.trial(cores, hardware));
        }
        if !cpus_of(&hardware.cores).any(|cpu| hardware.isolated.contains(&cpu)) {
            return self.fit(hardware, Candidates::AllButFirst);
        }
        if cpus_of(&hardware.cores).all(|cpu| hardware.isolated.contains(&cpu)) {
            let what = "every CPU that the node may use is isolated".into();
            let fix = "Give the node a CPU that is not isolated, for its other threads".into();
            return Err(UnfitHost { what, fix });
        }
        self.fit(hardware, Candidates::Isolated).or_else(|unfit| {
            let cpus = list(self.afresh(hardware)?.isolated());
            let fix = format!(
                "Boot the host with isolcpus=managed_irq,domain,{cpus} instead: `gavel-tune apply` \
                 with this node's configuration writes that"
            );
            Err(UnfitHost { fix, ..unfit })
        })
    }

    /// The topology that the host should be tuned for. As [`Appliance::on`], but if the CPUs that
    /// are isolated now do not suit, it chooses cores as if none were isolated.
    ///
    /// # Errors
    /// If the host has too few cores.
    pub fn planned(&self, hardware: &Hardware) -> Result<Topology, UnfitHost> {
        self.on(hardware).or_else(|_| self.afresh(hardware))
    }

    fn afresh(&self, hardware: &Hardware) -> Result<Topology, UnfitHost> {
        self.fit(&Hardware { isolated: Vec::new(), ..hardware.clone() }, Candidates::AllButFirst)
    }

    /// Gives each tile a core, reserves the other hardware threads of these cores, and leaves the
    /// remaining CPUs of their NUMA node to housekeeping; if there are none, those of other nodes.
    fn fit(&self, hardware: &Hardware, candidates: Candidates) -> Result<Topology, UnfitHost> {
        let nodes: BTreeSet<usize> = hardware.cores.iter().map(|core| core.numa_node).collect();
        let card_node = hardware.card_node.filter(|node| nodes.contains(node));
        let nodes = nodes.into_iter().filter(|node| card_node.is_none_or(|card| card == *node));
        // Among NUMA nodes that offer equally many cores, the lowest wins.
        let offers = nodes.rev().map(|node| self.best_cores(hardware, node, candidates));
        let cores = offers.max_by_key(Vec::len).unwrap_or_default();
        if cores.len() < TILES_MIN {
            return Err(too_few(hardware, card_node, candidates, cores.len()));
        }
        let mut reserved: BTreeSet<usize> = cpus_of(cores.iter().copied()).collect();
        reserved.extend(&hardware.isolated);
        let free_on = |node: Option<usize>| -> BTreeSet<usize> {
            let is_there = |core: &&Core| node.is_none_or(|node| node == core.numa_node);
            let cpus = cpus_of(hardware.cores.iter().filter(is_there));
            cpus.filter(|cpu| !reserved.contains(cpu)).collect()
        };
        let mut choices = [Some(cores[0].numa_node), None].into_iter().map(free_on);
        let housekeeping =
            choices.find(|cpus| !cpus.is_empty()).expect("a CPU is neither isolated nor a tile's");
        let cpus: Vec<usize> = cores.iter().map(|core| core.cpus[0]).collect();
        Ok(Topology {
            name: self.name.into(),
            tiles: self.tiles(cpus.len(), &cpus, Idle::Spin),
            housekeeping: housekeeping.into_iter().collect(),
            reserved: reserved.into_iter().filter(|cpu| !cpus.contains(cpu)).collect(),
        })
    }

    /// The cores for the tiles on one NUMA node, ascending. Fast cores are preferred, then cores
    /// that share an L3 cache, then high numbers.
    fn best_cores<'a>(
        &self,
        hardware: &'a Hardware,
        node: usize,
        candidates: Candidates,
    ) -> Vec<&'a Core> {
        let local = || hardware.cores.iter().filter(move |core| core.numa_node == node);
        let is_isolated = |core: &&Core| core.cpus.iter().all(|it| hardware.isolated.contains(it));
        let (free, wanted): (Vec<&Core>, usize) = match candidates {
            Candidates::Isolated => (local().filter(is_isolated).collect(), self.tiles_max()),
            Candidates::AllButFirst => (
                local().filter(|core| **core != hardware.cores[0]).collect(),
                self.tiles_for(local().count()),
            ),
        };
        let sharers = |core: &Core| free.iter().filter(|other| other.cache == core.cache).count();
        let mut best = free.clone();
        best.sort_by_cached_key(|core| {
            Reverse((core.capacity, sharers(core).min(wanted), core.cache, core.cpus[0]))
        });
        best.truncate(wanted);
        best.sort_by_key(|core| core.cpus[0]);
        best
    }

    /// The tiles of a trial topology: those of the imitated host, as threads that yield when idle.
    /// Each CPU but the first gets one pinned tile, and the remaining tiles run on any CPU.
    fn trial(&self, cores: usize, hardware: &Hardware) -> Topology {
        let count = self.tiles_for(cores);
        let mut housekeeping: Vec<usize> = cpus_of(&hardware.cores).collect();
        housekeeping.sort_unstable();
        let pinned = count.min(housekeeping.len().saturating_sub(1));
        let cpus = housekeeping.split_off(housekeeping.len() - pinned);
        let tiles = self.tiles(count, &cpus, Idle::Yield);
        Topology { name: self.name.into(), tiles, housekeeping, reserved: Vec::new() }
    }

    fn tiles_max(&self) -> usize {
        TILES_MIN + self.splits.len()
    }

    /// The number of tiles for `cores` cores: about half. The other cores serve interrupts, the
    /// kernel's I/O workers and the shadow, which executes every order a second time.
    fn tiles_for(&self, cores: usize) -> usize {
        (cores / 2).clamp(TILES_MIN, self.tiles_max())
    }

    /// Divides the agents among `count` tiles, each named after its first agent. The journal writes
    /// a record while the replicator sends it.
    fn tiles(&self, count: usize, cpus: &[usize], idle: Idle) -> Vec<Tile> {
        let alone = &self.splits[..count - TILES_MIN];
        let mut groups =
            vec![vec!["gateway", "sequencer", REPLICATOR, "egress"], vec!["journal", "executor"]];
        for agents in &mut groups {
            agents.retain(|it| !alone.contains(it) && (self.is_member || *it != REPLICATOR));
        }
        groups.extend(alone.iter().map(|agent| vec![*agent]));
        let tile = |(nth, agents): (usize, Vec<&'static str>)| Tile {
            name: agents[0].into(),
            agents,
            cpu: cpus.get(nth).map_or(TileCpu::Any, |cpu| TileCpu::Cpu(*cpu)),
            idle,
        };
        groups.into_iter().enumerate().map(tile).collect()
    }
}

/// The refusal for a host that offers only `found` cores for tiles.
fn too_few(
    hardware: &Hardware,
    card_node: Option<usize>,
    candidates: Candidates,
    found: usize,
) -> UnfitHost {
    let place = match card_node {
        Some(node) => format!("on the network card's NUMA node {node}"),
        None => "on one NUMA node".into(),
    };
    let what = match candidates {
        Candidates::Isolated => format!(
            "it needs {TILES_MIN} isolated cores {place}, each with all its hardware threads; the \
             isolated CPUs ({}) make {found}",
            list(hardware.isolated.iter().copied())
        ),
        Candidates::AllButFirst => format!(
            "it needs {TILES_MIN} cores {place} beside the first core, which is left to the \
             system; the CPUs that the node may use ({}) have {found}",
            list(cpus_of(&hardware.cores))
        ),
    };
    let fix = "Give the node more cores, or use the topology \"two-cores\"; \"appliance-trial-4\" \
               runs the same tiles slowly on any host";
    UnfitHost { what, fix: fix.into() }
}

fn cpus_of<'a>(cores: impl IntoIterator<Item = &'a Core>) -> impl Iterator<Item = usize> {
    cores.into_iter().flat_map(|core| core.cpus.iter().copied())
}

/// CPU numbers in ascending order, as the kernel's command line takes them.
fn list(cpus: impl IntoIterator<Item = usize>) -> String {
    let ascending: BTreeSet<usize> = cpus.into_iter().collect();
    ascending.iter().map(usize::to_string).collect::<Vec<_>>().join(",")
}
