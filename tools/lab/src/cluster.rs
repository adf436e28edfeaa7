//! A private cluster: child nodes on loopback, or each in its own network namespace.
//!
//! Inputs -> outputs: how many, under which rule, where -> processes, and the addresses of clients.
//! Invariants: no process outlives its [`PrivateCluster`]; a node that comes back keeps its
//! addresses.
//! Limits: [`NODES`] nodes.
//! Not here: one process (private_node.rs), hosts (hosts.rs), what the nodes do.

use crate::hosts::{Hosts, Net};
use crate::private_node::{PrivateNode, Setup};
use anyhow::{Context, Result, bail, ensure};
use gavel_config::Settings;
use gavel_contract::ClusterTiming;
use std::fmt::Write;
use std::fs::{self, OpenOptions};
use std::io::Write as _;
use std::net::{SocketAddr, TcpListener, UdpSocket};
use std::ops::RangeInclusive;
use std::os::unix::fs::OpenOptionsExt;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};

/// How many nodes a cluster of ours may have.
pub const NODES: RangeInclusive<u8> = 1..=7;

/// How a private cluster is made.
#[derive(Clone, Debug)]
pub struct ClusterSetup {
    pub nodes: u8,
    /// When an order counts as acknowledged: quorum, held or local.
    pub ack: String,
    /// A directory for all nodes; what is there is gone on with. None for one that is removed.
    pub dir: Option<PathBuf>,
    /// gaveld's configuration file for every node, without a `[cluster]` section; None for
    /// defaults.
    pub config: Option<PathBuf>,
}

/// One node and its addresses.
#[derive(Debug)]
struct Member {
    id: u8,
    peers: SocketAddr,
    node: PrivateNode,
}

/// Nodes that run, or were killed and can be started again.
#[derive(Debug)]
pub struct PrivateCluster {
    members: Vec<Member>,
    hosts: Option<Hosts>,
    timing: ClusterTiming,
    dir: PathBuf,
    /// The temporary directory, unless the user named one.
    _scratch: Option<tempfile::TempDir>,
}

impl PrivateCluster {
    /// Starts all nodes and waits until each has its port for orders open.
    ///
    /// # Errors
    /// If one does not start, with what it said on standard error left there.
    pub fn start(setup: &ClusterSetup) -> Result<Self> {
        Self::start_as(
            &std::env::current_exe().context("cannot find the path of this executable")?,
            setup,
        )
    }

    /// As [`PrivateCluster::start`], with `binary` for the own binary: tests are not `gavel`.
    ///
    /// # Errors
    /// As for [`PrivateCluster::start`].
    pub fn start_as(binary: &Path, setup: &ClusterSetup) -> Result<Self> {
        Self::start_with(binary, setup, None, "")
    }

    /// As [`PrivateCluster::start`], with a host for each node, and with further keys of the
    /// `[cluster]` section, a line for each.
    ///
    /// # Errors
    /// As for [`PrivateCluster::start`].
    pub(crate) fn start_on(setup: &ClusterSetup, hosts: Option<Hosts>, keys: &str) -> Result<Self> {
        let binary = std::env::current_exe().context("cannot find the path of this executable")?;
        Self::start_with(&binary, setup, hosts, keys)
    }

    /// The general form of the above.
    ///
    /// # Errors
    /// As for [`PrivateCluster::start`].
    pub fn start_with(
        binary: &Path,
        setup: &ClusterSetup,
        hosts: Option<Hosts>,
        keys: &str,
    ) -> Result<Self> {
        ensure!(NODES.contains(&setup.nodes), "a cluster here has {NODES:?} nodes");
        let (dir, scratch) = match &setup.dir {
            Some(dir) => (dir.clone(), None),
            None => {
                let scratch = crate::private_node::scratch_dir()?;
                (scratch.path().to_owned(), Some(scratch))
            }
        };
        fs::create_dir_all(&dir).with_context(|| format!("{} cannot be made", dir.display()))?;
        let base = match &setup.config {
            Some(path) => gavel_text::read(path)?,
            None => String::new(),
        };
        ensure!(
            !base.lines().any(|line| line.trim_start().starts_with("[cluster]")),
            "the configuration has a [cluster] section: gaveld runs a node of that cluster; a \
             private cluster makes its own"
        );
        let key = dir.join("cluster.key");
        if !key.exists() {
            make_key(&key)?;
        }
        let addresses = match &hosts {
            Some(hosts) => hosts.addresses(),
            None => addresses(&dir, setup.nodes)?,
        };
        let timing = ClusterTiming::default();
        let members = Vec::new();
        let mut cluster = Self { members, hosts, timing, dir: dir.clone(), _scratch: scratch };
        for (place, (peers, orders)) in addresses.iter().enumerate() {
            let id = place as u8 + 1;
            let config = dir.join(format!("node-{id}.toml"));
            let text = format!("{base}\n{}{keys}", section(id, &setup.ack, &key, &addresses));
            let settings = Settings::parse(&config.display().to_string(), &text)?;
            cluster.timing = settings.cluster.context("it has a [cluster] section")?.plan.timing;
            fs::write(&config, text).with_context(|| format!("writing {}", config.display()))?;
            let data = Some(dir.join(format!("node-{id}")));
            let entrance =
                cluster.hosts.as_mut().map(|hosts| hosts.prepare_node(id, binary, &config));
            let entrance = entrance.transpose()?.unwrap_or_default();
            let setup = Setup { data, config: Some(config), goes_on: true, entrance };
            let node = PrivateNode::spawn_as(binary.to_owned(), &setup, Some(*orders))?;
            cluster.members.push(Member { id, peers: *peers, node });
        }
        for member in &mut cluster.members {
            member.node.wait_ready().with_context(|| format!("node {}", member.id))?;
        }
        Ok(cluster)
    }

    /// Where the nodes' logs are.
    #[must_use]
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// What lasts how long in it.
    #[must_use]
    pub(crate) fn timing(&self) -> ClusterTiming {
        self.timing
    }

    /// The data directory of the node that serves clients at this address.
    #[must_use]
    pub fn data(&self, addr: SocketAddr) -> Option<&Path> {
        let member = self.members.iter().find(|member| member.node.addr() == addr);
        member.map(|member| member.node.data())
    }

    /// Where clients find the nodes.
    #[must_use]
    pub fn addrs(&self) -> Vec<SocketAddr> {
        self.members.iter().map(|member| member.node.addr()).collect()
    }

    /// Each node's id, where clients and other nodes find it, and its process.
    pub fn nodes(&self) -> impl Iterator<Item = (u8, SocketAddr, SocketAddr, u32)> {
        self.members.iter().map(|member| {
            (member.id, member.node.addr(), member.peers, member.node.process().unwrap_or(0))
        })
    }

    fn node(&mut self, addr: SocketAddr) -> Result<&mut PrivateNode> {
        let member = self.members.iter_mut().find(|member| member.node.addr() == addr);
        Ok(&mut member.with_context(|| format!("no node serves {addr}"))?.node)
    }

    /// Kills the node that serves clients at this address (SIGKILL).
    ///
    /// # Errors
    /// If there is none, or it does not run.
    pub fn kill(&mut self, addr: SocketAddr) -> Result<()> {
        self.node(addr)?.kill()
    }

    /// The same, without waiting for its end.
    ///
    /// # Errors
    /// As [`PrivateCluster::kill`].
    pub fn strike(&mut self, addr: SocketAddr) -> Result<()> {
        self.node(addr)?.strike()
    }

    /// Starts a node again that was struck, without waiting until it serves.
    ///
    /// # Errors
    /// If there is none, or the process cannot be made.
    pub fn revive(&mut self, addr: SocketAddr) -> Result<()> {
        let node = self.node(addr)?;
        node.bury()?;
        node.restart()
    }

    /// True once it serves again.
    ///
    /// # Errors
    /// If it ended instead.
    pub fn is_ready(&mut self, addr: SocketAddr) -> Result<bool> {
        self.node(addr)?.is_ready()
    }

    /// Lets the node that serves clients at this address stand still, until it gets SIGCONT.
    ///
    /// # Errors
    /// If there is none, or it does not.
    pub fn suspend(&mut self, addr: SocketAddr) -> Result<()> {
        self.node(addr)?.suspend()
    }

    /// Sends a signal to the node that serves clients at this address.
    ///
    /// # Errors
    /// If there is none, or it does not run.
    pub fn signal(&mut self, addr: SocketAddr, name: &str) -> Result<()> {
        self.node(addr)?.signal(name)
    }

    /// Silently disconnects the node with this order address from these networks.
    ///
    /// # Errors
    /// If it has no host of its own, or the system refuses.
    pub(crate) fn cut(&self, addr: SocketAddr, nets: &[Net]) -> Result<()> {
        let (hosts, id) = self.host(addr)?;
        hosts.cut(id, nets)
    }

    /// Undoes [`PrivateCluster::cut`].
    ///
    /// # Errors
    /// As for [`PrivateCluster::cut`].
    pub(crate) fn mend(&self, addr: SocketAddr) -> Result<()> {
        let (hosts, id) = self.host(addr)?;
        hosts.mend(id)
    }

    /// The hosts, and which of them has this order address.
    pub(crate) fn host(&self, addr: SocketAddr) -> Result<(&Hosts, u8)> {
        let member = self.members.iter().find(|member| member.node.addr() == addr);
        let id = member.with_context(|| format!("no node serves {addr}"))?.id;
        Ok((self.hosts.as_ref().context("all nodes are on one host")?, id))
    }

    /// Describes a node that exited unexpectedly, if any did.
    ///
    /// # Errors
    /// If the system does not say.
    pub fn ended(&mut self) -> Result<Option<String>> {
        for member in &mut self.members {
            if let Some(status) = member.node.ended()? {
                return Ok(Some(format!("node {} ended with {status}", member.id)));
            }
        }
        Ok(None)
    }

    /// Restarts a node that was killed from outside, and returns a message about it.
    ///
    /// # Errors
    /// If one ended by itself, or cannot be started.
    pub fn bring_back(&mut self) -> Result<Option<String>> {
        for Member { id, node, .. } in &mut self.members {
            let Some(status) = node.ended()? else { continue };
            ensure!(status.signal().is_some(), "node {id} ended with {status}");
            node.bury()?;
            node.restart()?;
            return Ok(Some(format!(
                "Node {id} was killed ({status}). The others go on, and it is started again."
            )));
        }
        Ok(None)
    }

    /// Asks all nodes to stop, and waits until they have.
    ///
    /// # Errors
    /// If one does not end in good order.
    pub fn stop(&mut self) -> Result<()> {
        for member in &mut self.members {
            if member.node.process().is_some() {
                member.node.stop().with_context(|| format!("node {}", member.id))?;
            }
        }
        Ok(())
    }
}

/// A new key, readable by its owner only.
///
/// # Errors
/// If the file is there already, or cannot be written.
pub(crate) fn make_key(path: &Path) -> Result<()> {
    let mut bytes = [0; 32];
    std::io::Read::read_exact(&mut fs::File::open("/dev/urandom")?, &mut bytes)
        .context("cannot read random bytes from the system")?;
    let mut options = OpenOptions::new();
    let file = options.write(true).create_new(true).mode(0o600).open(path);
    let mut file = file.with_context(|| format!("{} cannot be made", path.display()))?;
    let digits = crate::session::hex(&bytes);
    writeln!(
        file,
        "# Key of a Gavel cluster: the same file on every node, and nowhere else.\n{digits}"
    )
    .and_then(|()| file.sync_all())
    .with_context(|| format!("{} cannot be written", path.display()))
}

/// The addresses of a directory's cluster: as they were the last time, else free ones.
pub(crate) fn addresses(dir: &Path, nodes: u8) -> Result<Vec<(SocketAddr, SocketAddr)>> {
    let path = dir.join("addresses");
    if let Ok(text) = fs::read_to_string(&path) {
        let parse = |line: &str| {
            let (peers, orders) = line.split_once(' ')?;
            Some((peers.parse().ok()?, orders.parse().ok()?))
        };
        let known: Option<Vec<_>> = text.lines().map(parse).collect();
        let known = known.with_context(|| format!("{} holds no addresses", path.display()))?;
        if known.len() != usize::from(nodes) {
            bail!(
                "{1} holds a cluster of {0} nodes: start it with --nodes {0}, or name another \
                 directory",
                known.len(),
                dir.display()
            );
        }
        return Ok(known);
    }
    // Held until all are chosen, so that none is chosen twice.
    let mut held = Vec::new();
    let mut chosen = Vec::new();
    for _ in 0..nodes {
        let (peers, orders) =
            (TcpListener::bind("127.0.0.1:0")?, TcpListener::bind("127.0.0.1:0")?);
        let at = peers.local_addr()?;
        let datagrams = UdpSocket::bind(at)?;
        chosen.push((at, orders.local_addr()?));
        held.push((peers, orders, datagrams));
    }
    let text: String = chosen.iter().map(|(peers, orders)| format!("{peers} {orders}\n")).collect();
    fs::write(&path, text).with_context(|| format!("writing {}", path.display()))?;
    Ok(chosen)
}

/// The `[cluster]` section of one node.
pub(crate) fn section(
    id: u8,
    ack: &str,
    key: &Path,
    addresses: &[(SocketAddr, SocketAddr)],
) -> String {
    let mut text = format!(
        "[cluster]\nname = \"private\"\nnode = {id}\nkey = {:?}\nack = {ack:?}\npeers = [\n",
        key.display().to_string()
    );
    for (place, (peers, orders)) in addresses.iter().enumerate() {
        let _ = writeln!(
            text,
            "    {{ id = {}, address = \"{peers}\", orders = \"{orders}\" }},",
            place + 1
        );
    }
    text + "]\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_of_a_directory_keeps_its_addresses_and_its_size() {
        let dir = tempfile::tempdir().unwrap();
        let first = addresses(dir.path(), 3).unwrap();
        let mut ports: Vec<_> = first.iter().flat_map(|(a, b)| [a.port(), b.port()]).collect();
        ports.sort_unstable();
        ports.dedup();
        assert_eq!(ports.len(), 6);
        assert_eq!(addresses(dir.path(), 3).unwrap(), first);
        assert!(addresses(dir.path(), 5).unwrap_err().to_string().contains("cluster of 3 nodes"));
        let settings = section(2, "held", &dir.path().join("a.key"), &first);
        let settings = gavel_config::Settings::parse("node-2.toml", &settings).unwrap();
        let cluster = settings.cluster.unwrap();
        assert_eq!(cluster.own().address.ip().zip(cluster.own().orders.ip()), Some(first[1]));
    }
}
