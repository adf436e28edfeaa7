//! Which agents share a thread, and where it runs.

use crate::error::{from_toml, line_at, line_of};
use crate::{ConfigError, TOPOLOGIES};
use serde::Deserialize;
use std::fmt;
use toml::Spanned;

/// The agents that every topology must place, in the order in which an order passes them.
pub const AGENTS: [&str; 5] = ["gateway", "sequencer", "journal", "executor", "egress"];

/// The agent that only a cluster's member has. A topology need not place it.
pub(crate) const REPLICATOR: &str = "replicator";

/// The agents that only some nodes have, each with the one that it follows unless a tile names it.
const OPTIONAL: [(&str, &str); 2] = [(REPLICATOR, "sequencer"), ("feed", "egress")];

/// Most CPUs that an affinity mask can name.
const CPUS_MAX: usize = 1_024;

/// The host's CPUs and NUMA nodes, as gavel-io reads them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Host {
    /// CPUs that this process may run on, ascending.
    pub allowed_cpus: Vec<usize>,
    /// NUMA node of each CPU in `allowed_cpus`, in the same order.
    pub numa_nodes: Vec<usize>,
    /// True if hot threads are to run under SCHED_FIFO.
    pub fifo: bool,
}

/// Where a tile runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TileCpu {
    /// On any CPU that the scheduler chooses.
    Any,
    /// On this CPU only.
    Cpu(usize),
}

/// What a tile does when a round found no work.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Idle {
    /// Poll again at once.
    Spin,
    /// Yield the CPU, then poll again.
    Yield,
    /// Poll for a while, then sleep briefly.
    Park,
}

/// One thread.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tile {
    /// Name of the thread.
    pub name: String,
    /// The tile's agents, in the order in which they are called.
    pub agents: Vec<&'static str>,
    /// The CPU that the tile runs on.
    pub cpu: TileCpu,
    /// What the tile does when it has no work.
    pub idle: Idle,
}

/// A checked topology.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topology {
    pub name: String,
    /// The hot threads.
    pub tiles: Vec<Tile>,
    /// CPUs for threads that may block; empty = any.
    pub housekeeping: Vec<usize>,
    /// CPUs that are isolated with the tiles' CPUs but run no thread of the node, such as the other
    /// hardware threads of the tiles' cores.
    pub reserved: Vec<usize>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawTopology {
    name: String,
    tile: Vec<RawTile>,
    #[serde(default)]
    housekeeping: RawCpus,
    #[serde(default)]
    reserved: RawCpus,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct RawCpus {
    cpus: Vec<usize>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawTile {
    name: Spanned<String>,
    agents: Spanned<Vec<String>>,
    cpu: Spanned<RawCpu>,
    idle: Idle,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum RawCpu {
    Number(usize),
    Word(String),
}

impl Topology {
    /// A tile's agents in a cluster with a feed: the replicator follows the sequencer, and the feed
    /// follows egress, unless a tile names them.
    #[must_use]
    pub fn agents_of(&self, tile: &Tile) -> Vec<&'static str> {
        let mut agents = tile.agents.clone();
        for (optional, after) in OPTIONAL {
            if self.tiles.iter().all(|tile| !tile.agents.contains(&optional))
                && let Some(at) = agents.iter().position(|agent| *agent == after)
            {
                agents.insert(at + 1, optional);
            }
        }
        agents
    }

    /// True if this agent runs on a tile that spins on a CPU of its own.
    #[must_use]
    pub fn spins(&self, agent: &str) -> bool {
        let spins = |tile: &&Tile| tile.idle == Idle::Spin && tile.cpu != TileCpu::Any;
        self.tiles.iter().filter(spins).any(|tile| self.agents_of(tile).contains(&agent))
    }

    /// The CPUs that tiles are pinned to.
    pub fn pinned(&self) -> impl Iterator<Item = usize> {
        self.tiles.iter().filter_map(|tile| match tile.cpu {
            TileCpu::Cpu(cpu) => Some(cpu),
            TileCpu::Any => None,
        })
    }

    /// The CPUs that a tuned host isolates.
    pub fn isolated(&self) -> impl Iterator<Item = usize> {
        self.pinned().chain(self.reserved.iter().copied())
    }

    /// Text of a built-in topology.
    #[must_use]
    pub fn built_in(name: &str) -> Option<&'static str> {
        TOPOLOGIES.iter().find(|(known, _)| *known == name).map(|(_, text)| *text)
    }

    /// Parses a topology and validates it against the host's CPUs.
    ///
    /// # Errors
    /// The first error, which names the tile, the line and the fix.
    pub fn parse(file: &str, text: &str, host: &Host) -> Result<Self, ConfigError> {
        let manual = "`gaveld --print-topology` prints topologies to begin with";
        let raw: RawTopology =
            toml::from_str(text).map_err(|error| from_toml(file, text, &error, manual))?;
        Check { file, text, host, housekeeping: &raw.housekeeping.cpus }.topology(&raw)
    }
}

/// Writes the topology as a topology file.
impl fmt::Display for Topology {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let quoted = |text: &str| toml::Value::from(text);
        writeln!(f, "name = {}", quoted(&self.name))?;
        for Tile { name, agents, cpu, idle } in &self.tiles {
            writeln!(f, "\n[[tile]]\nname = {}\nagents = {agents:?}", quoted(name))?;
            match cpu {
                TileCpu::Cpu(cpu) => writeln!(f, "cpu = {cpu}")?,
                TileCpu::Any => writeln!(f, "cpu = \"any\"")?,
            }
            writeln!(f, "idle = {}", quoted(&format!("{idle:?}").to_lowercase()))?;
        }
        writeln!(f, "\n[housekeeping]\ncpus = {:?}", self.housekeeping)?;
        writeln!(f, "\n[reserved]\ncpus = {:?}", self.reserved)
    }
}

struct Check<'a> {
    file: &'a str,
    text: &'a str,
    host: &'a Host,
    housekeeping: &'a [usize],
}

impl Check<'_> {
    fn refuse(&self, at: usize, what: String, fix: String) -> ConfigError {
        let line = Some(line_at(self.text, at));
        ConfigError { file: self.file.into(), line, what, fix }
    }

    fn topology(&self, raw: &RawTopology) -> Result<Topology, ConfigError> {
        let mut tiles: Vec<Tile> = Vec::new();
        for tile in &raw.tile {
            let checked = self.tile(tile, &tiles)?;
            tiles.push(checked);
        }
        for agent in AGENTS {
            if !tiles.iter().any(|tile| tile.agents.contains(&agent)) {
                return Err(ConfigError {
                    file: self.file.into(),
                    line: None,
                    what: format!("the agent {agent} is on no tile"),
                    fix: format!("Add {agent:?} to the agents of one [[tile]]"),
                });
            }
        }
        self.spinning(raw, &tiles)?;
        self.numa(raw, &tiles)?;
        let housekeeping = raw.housekeeping.cpus.clone();
        let reserved = raw.reserved.cpus.clone();
        let topology = Topology { name: raw.name.clone(), tiles, housekeeping, reserved };
        self.other_cpus(&topology)?;
        Ok(topology)
    }

    /// Checks the CPUs of `[housekeeping]` and `[reserved]`.
    fn other_cpus(&self, topology: &Topology) -> Result<(), ConfigError> {
        let Topology { housekeeping, reserved, .. } = topology;
        let refuse = |section, what, fix: &str| {
            let line = line_of(self.text, section, 0, "cpus");
            Err(ConfigError { file: self.file.into(), line, what, fix: fix.into() })
        };
        for (section, cpus) in [("housekeeping", housekeeping), ("reserved", reserved)] {
            if let Some(cpu) = cpus.iter().find(|cpu| **cpu >= CPUS_MAX) {
                let what = format!("[{section}] names CPU {cpu}");
                return refuse(section, what, &format!("Write CPU numbers below {CPUS_MAX}"));
            }
        }
        let mut used = topology.pinned().chain(housekeeping.iter().copied());
        if let Some(cpu) = used.find(|cpu| reserved.contains(cpu)) {
            let what = format!("CPU {cpu} is reserved, and a tile or housekeeping uses it");
            return refuse("reserved", what, "Take it out of [reserved]");
        }
        Ok(())
    }

    fn tile(&self, raw: &RawTile, before: &[Tile]) -> Result<Tile, ConfigError> {
        let name = raw.name.get_ref();
        let at = raw.agents.span().start;
        if before.iter().any(|tile| tile.name == *name) {
            let what = format!("two tiles are named {name:?}");
            return Err(self.refuse(raw.name.span().start, what, "Give each its own name".into()));
        }
        let mut agents = Vec::new();
        for asked in raw.agents.get_ref() {
            let mut known = AGENTS.into_iter().chain(OPTIONAL.map(|(agent, _)| agent));
            let Some(agent) = known.find(|it| it == asked) else {
                let what = format!("tile {name:?} names the unknown agent {asked:?}");
                return Err(self.refuse(
                    at,
                    what,
                    format!("Agents are: {}, {REPLICATOR}, feed", AGENTS.join(", ")),
                ));
            };
            let other = before.iter().find(|tile| tile.agents.contains(&agent));
            if agents.contains(&agent) || other.is_some() {
                let first = other.map_or(name, |tile| &tile.name);
                let what = format!("the agent {agent} is placed twice: on {first:?} and {name:?}");
                return Err(self.refuse(at, what, "Place every agent once".into()));
            }
            agents.push(agent);
        }
        Ok(Tile { name: name.clone(), agents, cpu: self.cpu(raw, before)?, idle: raw.idle })
    }

    fn cpu(&self, raw: &RawTile, before: &[Tile]) -> Result<TileCpu, ConfigError> {
        let name = raw.name.get_ref();
        let at = raw.cpu.span().start;
        let cpu = match raw.cpu.get_ref() {
            RawCpu::Word(word) if word == "any" => return Ok(TileCpu::Any),
            RawCpu::Word(word) => {
                let what = format!("tile {name:?} has the cpu {word:?}");
                return Err(self.refuse(at, what, "Write a CPU number, or \"any\"".into()));
            }
            RawCpu::Number(cpu) => *cpu,
        };
        let allowed = &self.host.allowed_cpus;
        if !allowed.contains(&cpu) {
            let what = format!("tile {name:?} wants CPU {cpu}, which this process may not use");
            let fix = format!(
                "Choose among {allowed:?}, or widen the process's CPU set (taskset, cpuset, systemd's \
                 CPUAffinity); on a host with few CPUs use the topology \"shared\""
            );
            return Err(self.refuse(at, what, fix));
        }
        if self.housekeeping.contains(&cpu) {
            let what = format!("tile {name:?} sits on CPU {cpu}, which is for housekeeping");
            let fix = "Move the tile, or take the CPU out of [housekeeping]".into();
            return Err(self.refuse(at, what, fix));
        }
        if let Some(other) = before.iter().find(|tile| tile.cpu == TileCpu::Cpu(cpu)) {
            let what = format!("tiles {:?} and {name:?} both sit on CPU {cpu}", other.name);
            let fix = "Give each its own CPU, or put their agents on one tile".into();
            return Err(self.refuse(at, what, fix));
        }
        Ok(TileCpu::Cpu(cpu))
    }

    /// Refuses more spinning tiles than CPUs: five on two CPUs ran a thousand times slower than
    /// one.
    fn spinning(&self, raw: &RawTopology, tiles: &[Tile]) -> Result<(), ConfigError> {
        let spins = |tile: &&Tile| tile.idle == Idle::Spin;
        let spinning = tiles.iter().filter(spins).count();
        let cpus = self.host.allowed_cpus.len();
        let last = raw.tile.last().map_or(0, |tile| tile.name.span().start);
        if spinning > cpus {
            let what = format!("{spinning} tiles spin, and there are {cpus} CPUs");
            let fix = "Use the topology \"shared\", or idle = \"yield\"".into();
            return Err(self.refuse(last, what, fix));
        }
        if self.host.fifo && spinning >= cpus {
            let what = format!("{spinning} tiles spin under SCHED_FIFO on all {cpus} CPUs");
            let fix =
                "Leave one CPU to the kernel's own workers, or disk writes never complete".into();
            return Err(self.refuse(last, what, fix));
        }
        Ok(())
    }

    fn numa(&self, raw: &RawTopology, tiles: &[Tile]) -> Result<(), ConfigError> {
        let node_of = |cpu: usize| {
            let at = self.host.allowed_cpus.iter().position(|allowed| *allowed == cpu);
            at.and_then(|at| self.host.numa_nodes.get(at).copied())
        };
        let mut first = None;
        for (tile, raw) in tiles.iter().zip(&raw.tile) {
            let TileCpu::Cpu(cpu) = tile.cpu else { continue };
            let node = node_of(cpu);
            let (home, home_tile) = *first.get_or_insert((node, &tile.name));
            if node != home {
                let what = format!("tiles {home_tile:?} and {:?} sit on two NUMA nodes", tile.name);
                let fix = "Keep all tiles on the node of the network card and the disk".into();
                return Err(self.refuse(raw.cpu.span().start, what, fix));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn host(cpus: usize) -> Host {
        Host { allowed_cpus: (0..cpus).collect(), numa_nodes: vec![0; cpus], fifo: false }
    }

    fn shared() -> String {
        Topology::built_in("shared").unwrap().into()
    }

    fn pinned() -> String {
        Topology::built_in("pinned").unwrap().into()
    }

    #[test]
    fn replicator_and_feed_follow_their_agents_unless_they_are_placed() {
        let tile = |agents: &[&'static str]| Tile {
            name: String::new(),
            agents: agents.to_vec(),
            cpu: TileCpu::Any,
            idle: Idle::Park,
        };
        let tiles = vec![tile(&AGENTS)];
        let mut topology = Topology { tiles, ..Topology::parse("s", &shared(), &host(1)).unwrap() };
        assert_eq!(topology.agents_of(&tile(&AGENTS))[1..3], ["sequencer", REPLICATOR]);
        assert_eq!(topology.agents_of(&tile(&AGENTS))[5..], ["egress", "feed"]);
        topology.tiles.push(tile(&[REPLICATOR, "feed"]));
        assert_eq!(topology.agents_of(&tile(&AGENTS)), AGENTS);
    }

    #[test]
    fn the_built_in_topologies_are_valid_where_they_fit() {
        let two =
            Topology::parse("two", Topology::built_in("two-cores").unwrap(), &host(2)).unwrap();
        assert_eq!((two.tiles[0].cpu, two.housekeeping), (TileCpu::Cpu(1), vec![0]));
        assert_eq!(Topology::parse("shared", &shared(), &host(1)).unwrap().tiles.len(), 1);
        assert_eq!(Topology::parse("pinned", &pinned(), &host(8)).unwrap().tiles.len(), 5);
    }

    #[test]
    fn a_topology_that_is_printed_reads_back_the_same() {
        for text in [shared(), pinned() + "[reserved]\ncpus = [7]\n"] {
            let topology = Topology::parse("t.toml", &text, &host(8)).unwrap();
            assert_eq!(Topology::parse("t.toml", &topology.to_string(), &host(8)), Ok(topology));
        }
    }

    #[test]
    fn errors_name_the_tile_the_line_and_the_fix() {
        let swap = |from: &str, to: &str| pinned().replacen(from, to, 1);
        let mut numa = host(8);
        numa.numa_nodes[6] = 1;
        let fifo = Host { fifo: true, ..host(7) };
        let small = swap("cpu = 2", "cpu = 9");
        let cases: [(String, Host, usize, &str); 12] = [
            (swap("[0, 1]", "[0, 1024]"), host(8), 36, "CPU numbers below 1024"),
            (pinned() + "[reserved]\ncpus = [1]", host(8), 38, "CPU 1 is reserved"),
            (pinned() + "[reserved]\ncpus = [6]", host(8), 38, "CPU 6 is reserved"),
            (small, host(8), 8, "tile \"gateway\" wants CPU 9"),
            (swap("cpu = 2", "cpu = 1"), host(8), 8, "is for housekeeping"),
            (
                swap("cpu = 4", "cpu = 3"),
                host(8),
                20,
                "\"sequencer\" and \"journal\" both sit on CPU 3",
            ),
            (swap("[\"egress\"]", "[\"egres\"]"), host(8), 31, "unknown agent \"egres\""),
            (swap("[\"egress\"]", "[\"journal\"]"), host(8), 31, "journal is placed twice"),
            (swap("cpu = 2", "cpu = \"all\""), host(8), 8, "Write a CPU number"),
            (
                swap("name = \"journal\"", "name = \"sequencer\""),
                host(8),
                18,
                "two tiles are named",
            ),
            (pinned(), numa, 32, "two NUMA nodes"),
            (
                pinned().replace("cpu = 2", "cpu = \"any\"").replace("cpu = 3", "cpu = \"any\""),
                Host { allowed_cpus: vec![4, 5, 6], numa_nodes: vec![0; 3], fifo: false },
                30,
                "5 tiles spin, and there are 3 CPUs",
            ),
        ];
        for (text, host, line, part) in cases {
            let error = Topology::parse("t.toml", &text, &host).unwrap_err();
            assert!(error.to_string().contains(part), "{error}");
            assert_eq!(error.line, Some(line), "{error}");
        }
        let none = shared().replace(", \"egress\"", "");
        let error = Topology::parse("t.toml", &none, &host(2)).unwrap_err();
        assert!(error.to_string().contains("egress is on no tile"), "{error}");
        let spin = pinned().replace("cpu = 6", "cpu = \"any\"");
        assert!(Topology::parse("t.toml", &spin, &fifo).is_ok());
        let all = Host { allowed_cpus: vec![2, 3, 4, 5, 6], numa_nodes: vec![0; 5], fifo: true };
        let error = Topology::parse("t.toml", &pinned(), &all).unwrap_err();
        assert!(error.to_string().contains("SCHED_FIFO on all 5"), "{error}");
    }
}
