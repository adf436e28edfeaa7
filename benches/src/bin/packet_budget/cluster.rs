//! The nodes that are measured. Each has a network namespace, and its log in memory.

use anyhow::{Context, Result, ensure};
use gavel_benches::node;
use gavel_benches::orders::Flow;
use gavel_client::{ClientConfig, Encryption};
use gavel_lab::cluster::{ClusterSetup, PrivateCluster};
use gavel_lab::hosts::{Net, Network};
use gavel_types::SessionUuid;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

pub(crate) const TRANSPORTS: [&str; 3] = ["epoll", "io_uring", "xdp"];
/// A session must outlast the seconds in which its node is traced.
const KEEPALIVE_MS: u32 = 60_000;

/// How the nodes are configured.
#[derive(Clone, Copy)]
pub(crate) struct Setup<'a> {
    pub(crate) gaveld: &'a Path,
    pub(crate) transport: &'a str,
    pub(crate) nodes: u8,
    pub(crate) tiles: Tiles<'a>,
    /// Further lines of the section `[cluster]`.
    pub(crate) timing: &'a str,
    pub(crate) encryption: Encryption,
}

#[derive(Clone, Copy)]
pub(crate) enum Tiles<'a> {
    /// One tile, which does this when it is idle.
    One(&'a str),
    /// A built-in topology.
    Named(&'a str),
}

pub(crate) struct Cluster {
    pub(crate) nodes: PrivateCluster,
    folder: tempfile::TempDir,
    encryption: Encryption,
}

impl Cluster {
    pub(crate) fn start(setup: Setup<'_>) -> Result<Self> {
        let (network, receive) = match setup.transport {
            "xdp" => (Network::Xdp, "epoll"),
            other => (Network::Veth, other),
        };
        let folder = node::folder(Some(Path::new("/dev/shm")), "packet-budget-")?;
        let topology = match setup.tiles {
            Tiles::One(idle) => write_topology(folder.path(), idle)?,
            Tiles::Named(name) => name.into(),
        };
        let config = folder.path().join("nodes.toml");
        fs::write(
            &config,
            format!("node.topology = {topology:?}\norders.receive = {receive:?}\n"),
        )?;
        let dir = Some(folder.path().join("nodes"));
        let nodes =
            ClusterSetup { nodes: setup.nodes, ack: "quorum".into(), dir, config: Some(config) };
        let hosts = network.hosts(setup.nodes)?;
        // Under AF_XDP a stopped node acknowledges nothing, and the client must not send again.
        for node in 1..=setup.nodes {
            let mut route = Command::new("ip");
            route.args(["route", "replace", &Net::Orders.address(node).to_string()]);
            route.args(["dev", Net::Orders.name(), "rto_min", "60s"]);
            ensure!(route.status()?.success(), "`ip route` has failed");
        }
        let nodes = PrivateCluster::start_venue(setup.gaveld, &nodes, hosts, setup.timing)?;
        Ok(Self { nodes, folder, encryption: setup.encryption })
    }

    /// Sets what the one tile of a node that starts from now on does when it is idle.
    pub(crate) fn set_idle(&self, idle: &str) -> Result<()> {
        write_topology(self.folder.path(), idle).map(drop)
    }

    /// A session with the primary, whose client sleeps while it waits.
    pub(crate) fn session(&self, number: u8) -> Result<Flow> {
        let addrs = self.nodes.addrs();
        let usual = ClientConfig::new(addrs[0], SessionUuid([number; 16]));
        let config = ClientConfig { addrs, in_flight_max: 1, keepalive_ms: KEEPALIVE_MS, ..usual };
        let mut flow = Flow::connect(config, self.encryption)?;
        flow.sleep_from_now_on();
        Ok(flow)
    }

    /// The nodes' process ids. The first is that of the node which serves `flow`.
    pub(crate) fn processes(&self, flow: &Flow) -> Result<Vec<u32>> {
        let mut addresses = self.nodes.addrs();
        addresses.sort_by_key(|address| Some(*address) != flow.address());
        addresses.iter().map(|address| self.nodes.process(*address).context("no node")).collect()
    }
}

fn write_topology(folder: &Path, idle: &str) -> Result<PathBuf> {
    let file = folder.join("topology.toml");
    let agents = "['gateway', 'sequencer', 'journal', 'executor', 'egress']";
    let tile = format!("name = 'hot'\nagents = {agents}\ncpu = 'any'\nidle = '{idle}'");
    fs::write(&file, format!("name = 'one-tile'\n[[tile]]\n{tile}\n"))?;
    Ok(file)
}
