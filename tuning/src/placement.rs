//! Which CPUs belong to Gavel's tiles, and which to everything else.
//!
//! Inputs -> outputs: the node's configuration and topology, the host's CPUs -> two sets.
//! Invariants: every CPU that is online is in one of them; housekeeping has at least one.

use crate::cpu_set::CpuSet;
use crate::files::Files;
use crate::hardware;
use anyhow::{Context, Result, anyhow, bail};
use gavel_config::{Appliance, BusyPollSetting, Host, Settings, TileCpu, Topology, expand};
use std::path::Path;

/// The CPUs of a host, as a topology divides them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Placement {
    /// Name of the topology.
    pub topology: String,
    /// CPUs that one tile has for itself, and those that the topology reserves.
    pub isolated: CpuSet,
    /// All online CPUs that are not isolated.
    pub housekeeping: CpuSet,
    /// All CPUs of the node, for its cgroup partition. Empty unless the topology pins every
    /// thread and leaves a CPU to the system.
    pub partition: CpuSet,
    /// The housekeeping CPUs on the NUMA nodes of the tiles and of the cards that AF_XDP serves.
    /// Orders need them for interrupts and for the log's kernel workers.
    pub nearby: CpuSet,
    /// The cards that a tile polls, provided that they receive on one queue.
    pub polled_cards: Vec<String>,
    /// The CPU and the name of each pinned tile.
    pub tiles: Vec<(usize, String)>,
}

impl Placement {
    /// Divides the CPUs of `host` as the configuration says; without one as the defaults do.
    ///
    /// # Errors
    /// If the configuration is wrong, does not fit the host, or leaves it no CPU.
    pub fn of(host: &impl Files, config: Option<&Path>, topology: Option<&str>) -> Result<Self> {
        let settings = match config {
            Some(path) => Settings::parse(&path.display().to_string(), &gavel_text::read(path)?)?,
            None => Settings::parse("defaults", "")?,
        };
        let name = topology.unwrap_or(&settings.topology);
        let online = online(host)?;
        if let Some(appliance) = Appliance::named(name, &settings) {
            let planned = appliance.planned(&hardware::read(host, &online, &settings));
            let planned = planned.map_err(|it| anyhow!("topology {name}: {}. {}", it.what, it.fix));
            return Self::of_node(host, &planned?, &settings);
        }
        let built_in = Topology::built_in(name).map(str::to_owned);
        let text = match built_in {
            Some(text) => text,
            None => {
                let path = expand(name, |name| std::env::var(name).ok())
                    .map_err(|(what, fix)| anyhow!("topology {name}: {what}. {fix}"))?;
                gavel_text::read(&path)?
            }
        };
        let offered = Host {
            allowed_cpus: online.iter().collect(),
            numa_nodes: online.iter().map(|cpu| numa_node(host, cpu)).collect(),
            fifo: false,
        };
        Self::of_node(host, &Topology::parse(name, &text, &offered)?, &settings)
    }

    fn of_node(host: &impl Files, topology: &Topology, settings: &Settings) -> Result<Self> {
        let mut placement = Self::of_topology(host, topology)?;
        let xdp = &settings.transport;
        for (agent, card) in
            [("gateway", &xdp.orders_interface), ("replicator", &xdp.peers_interface)]
        {
            let Some(card) = card.as_ref().filter(|_| !placement.tiles.is_empty()) else {
                continue;
            };
            if let Some(node) = hardware::card_node(host, card) {
                let beside_card = on_node(host, &placement.housekeeping, node);
                placement.nearby = placement.nearby.iter().chain(beside_card.iter()).collect();
            }
            if xdp.busy_poll == BusyPollSetting::Auto && topology.spins(agent) {
                placement.polled_cards.push(card.clone());
            }
        }
        Ok(placement)
    }

    /// Divides the CPUs of `host` as a topology says.
    ///
    /// # Errors
    /// If the host does not name its CPUs, or the topology leaves it none.
    pub fn of_topology(host: &impl Files, topology: &Topology) -> Result<Self> {
        let online = online(host)?;
        let pinned = topology.tiles.iter().filter_map(|tile| match tile.cpu {
            TileCpu::Cpu(cpu) => Some((cpu, tile.name.clone())),
            TileCpu::Any => None,
        });
        let tiles: Vec<_> = pinned.collect();
        let isolated: CpuSet = topology.isolated().collect();
        let housekeeping = online.without(&isolated);
        if housekeeping.is_empty() {
            bail!(
                "{}: its tiles take every CPU ({online}), and the kernel needs one for its own \
                 work. Pin fewer tiles, or use the topology \"shared\"",
                topology.name
            );
        }
        let node: CpuSet = topology.pinned().chain(topology.housekeeping.iter().copied()).collect();
        let is_pinned = tiles.len() == topology.tiles.len() && !topology.housekeeping.is_empty();
        let partition =
            if is_pinned && !housekeeping.is_within(&node) { node } else { CpuSet::default() };
        let beside_tile =
            |(cpu, _): &(usize, _)| on_node(host, &housekeeping, numa_node(host, *cpu));
        let nearby = tiles.first().map(beside_tile).unwrap_or_default();
        let topology = topology.name.clone();
        Ok(Self {
            topology,
            isolated,
            housekeeping,
            partition,
            nearby,
            polled_cards: Vec::new(),
            tiles,
        })
    }
}

/// Every CPU that is online.
///
/// # Errors
/// If the host does not say.
pub fn online(host: &impl Files) -> Result<CpuSet> {
    const PATH: &str = "/sys/devices/system/cpu/online";
    let text = host.read(PATH).with_context(|| format!("{PATH} cannot be read"))?;
    let set = text.as_deref().and_then(CpuSet::from_list).filter(|set| !set.is_empty());
    set.with_context(|| format!("{PATH} does not say which CPUs there are: is this a Linux host?"))
}

/// Those of `cpus` that are on this NUMA node; all of them if none is.
pub(crate) fn on_node(host: &impl Files, cpus: &CpuSet, node: usize) -> CpuSet {
    let listed = host.read(&format!("/sys/devices/system/node/node{node}/cpulist")).ok().flatten();
    let listed = listed.as_deref().and_then(CpuSet::from_list).unwrap_or_default();
    let near: CpuSet = cpus.iter().filter(|cpu| listed.contains(*cpu)).collect();
    if near.is_empty() { cpus.clone() } else { near }
}

/// NUMA node of a CPU; 0 where there are none.
pub(crate) fn numa_node(host: &impl Files, cpu: usize) -> usize {
    let names = host.names(&format!("/sys/devices/system/cpu/cpu{cpu}"));
    let node = names.iter().find_map(|name| name.strip_prefix("node")?.parse().ok());
    node.unwrap_or(0)
}
