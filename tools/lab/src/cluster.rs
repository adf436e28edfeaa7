//! A private cluster: child nodes on loopback, or each in its own network namespace.
//!
//! Inputs -> outputs: a [`ClusterSetup`] -> processes and their order addresses, by which the
//! methods name a node.
//! Invariants: no process outlives its [`PrivateCluster`]; a restarted node keeps its addresses.
//! Limits: [`NODES`] nodes.
//! Not here: one process (node.rs), network namespaces (hosts.rs).

mod files;

use files::config_of;
pub(crate) use files::{addresses, prepare, section, write_node};

use crate::Signal;
use crate::feed::Localizer;
use crate::hosts::{Hosts, Net};
use crate::node::{PrivateNode, Setup, own_binary, scratch_dir};
use anyhow::{Context, Result, anyhow, ensure};
use gavel_api::URL_FILE;
use gavel_api::client::{Client, Credentials, UNTIL_HEADER};
use gavel_api::model::{Replication, Status};
use gavel_client::feed::FeedConfig;
use gavel_config::{FeedSettings, Settings};
use gavel_contract::ClusterTiming;
use gavel_io::free_ports::free_address;
use gavel_types::FeedChannel;
use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::ops::RangeInclusive;
use std::os::fd::AsFd;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// How many nodes a private cluster may have.
pub const NODES: RangeInclusive<u8> = 1..=7;
/// Longest wait for an answer on a node's socket.
const SOCKET_TIMEOUT: Duration = Duration::from_secs(5);

/// How to start a private cluster.
#[derive(Clone, Debug)]
pub struct ClusterSetup {
    pub nodes: u8,
    /// The acknowledgement rule: quorum, held or local.
    pub ack: String,
    /// A directory for all nodes; existing data is reused. None for a temporary one.
    pub dir: Option<PathBuf>,
    /// gaveld's configuration file for every node, without a `[cluster]` section; None for
    /// defaults.
    pub config: Option<PathBuf>,
}

#[derive(Debug)]
struct Member {
    id: u8,
    /// The address for the other nodes; `None` for a node without a `[cluster]` section.
    peers: Option<SocketAddr>,
    node: PrivateNode,
    feed: Option<FeedSettings>,
}

/// Nodes that run, or were killed and can be started again.
#[derive(Debug)]
pub struct PrivateCluster {
    members: Vec<Member>,
    hosts: Option<Hosts>,
    timing: ClusterTiming,
    dir: PathBuf,
    /// The temporary directory, unless the setup names one.
    _scratch: Option<tempfile::TempDir>,
}

impl PrivateCluster {
    /// Runs this executable as every node, and waits until all order ports are open.
    pub fn start(setup: &ClusterSetup) -> Result<Self> {
        Self::start_as(&own_binary()?, setup)
    }

    /// As [`PrivateCluster::start`], with another binary.
    pub fn start_as(binary: &Path, setup: &ClusterSetup) -> Result<Self> {
        Self::start_with(binary, setup, None, "")
    }

    /// As [`PrivateCluster::start_with`], except that a single node runs without a `[cluster]`
    /// section, as `gaveld` does by default. `setup.dir` is then its data directory, and must not
    /// hold a log yet.
    pub fn start_venue(
        binary: &Path,
        setup: &ClusterSetup,
        mut hosts: Option<Hosts>,
        keys: &str,
    ) -> Result<Self> {
        if setup.nodes != 1 {
            return Self::start_with(binary, setup, hosts, keys);
        }
        let addr = hosts.as_ref().map(|hosts| hosts.addresses()[0].1);
        let mut config = setup.config.clone();
        let mut feed = None;
        let mut scratch = None;
        let base = config.as_deref().map(gavel_text::read).transpose()?.unwrap_or_default();
        if Settings::parse("", &base).is_ok_and(|settings| settings.feed.is_some()) {
            let own = scratch.insert(scratch_dir()?).path().join("node.toml");
            let host = addr.map_or(Ipv4Addr::LOCALHOST.into(), |addr| addr.ip());
            let text = Localizer::default().localize(&base, host, &own)?;
            feed = Settings::parse(&own.display().to_string(), &text)?.feed;
            fs::write(config.insert(own), text).context("writing the node's configuration")?;
        }
        let mut single = Setup { data: setup.dir.clone(), config, ..Setup::default() };
        if let Some(hosts) = &mut hosts {
            let config =
                single.config.as_deref().context("a node on a host needs a configuration")?;
            single.prefix = hosts.prepare_node(1, binary, config)?;
        }
        let mut node = PrivateNode::spawn_as(binary.to_owned(), &single, addr)?;
        node.wait_ready()?;
        let dir = node.data().to_owned();
        let timing = ClusterTiming::default();
        let members = vec![Member { id: 1, peers: None, node, feed }];
        Ok(Self { members, hosts, timing, dir, _scratch: scratch })
    }

    /// Starts a cluster, each node on one of `hosts` if there are any. `keys` are further lines of
    /// the `[cluster]` section.
    ///
    /// # Errors
    /// If a node does not start. Its own message is on standard error.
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
                let scratch = scratch_dir()?;
                (scratch.path().to_owned(), Some(scratch))
            }
        };
        let base = setup.config.as_deref().map(gavel_text::read).transpose()?.unwrap_or_default();
        ensure!(
            !base.lines().any(|line| line.trim_start().starts_with("[cluster]")),
            "the configuration has a [cluster] section: gaveld runs a node of that cluster; a \
             private cluster makes its own"
        );
        let key = prepare(&dir)?;
        let addresses = match &hosts {
            Some(hosts) => hosts.addresses(),
            None => addresses(&dir, setup.nodes)?,
        };
        let timing = ClusterTiming::default();
        let members = Vec::new();
        let mut cluster = Self { members, hosts, timing, dir: dir.clone(), _scratch: scratch };
        let mut localizer = Localizer::default();
        for (id, (peers, orders)) in (1..).zip(&addresses) {
            let config = config_of(&dir, id);
            let base = localizer.localize(&base, orders.ip(), &config)?;
            let text = format!("{base}\n{}{keys}", section(id, &setup.ack, &key, &addresses));
            let settings = Settings::parse(&config.display().to_string(), &text)?;
            cluster.timing = settings.cluster.context("it has a [cluster] section")?.plan.timing;
            let mut setup = write_node(&dir, id, &text)?;
            if let Some(hosts) = &mut cluster.hosts {
                setup.prefix = hosts.prepare_node(id, binary, &config)?;
            }
            let node = PrivateNode::spawn_as(binary.to_owned(), &setup, Some(*orders))?;
            cluster.members.push(Member { id, peers: Some(*peers), node, feed: settings.feed });
        }
        for member in &mut cluster.members {
            member.node.wait_ready().with_context(|| format!("node {}", member.id))?;
        }
        Ok(cluster)
    }

    /// Starts a further node on loopback, with the next id, for `gavel cluster add` or `replace`.
    /// Returns it and its peer address. The other methods do not know this node.
    pub fn spawn_spare(&self, binary: &Path) -> Result<(PrivateNode, SocketAddr)> {
        let id = self.members.len() as u8 + 1;
        let peers = free_address()?;
        let orders = free_address()?;
        let first = gavel_text::read(&config_of(&self.dir, 1))?;
        let text = Localizer::default().localize(&first, orders.ip(), &config_of(&self.dir, id))?;
        let mut table: toml::Table = text.parse()?;
        let own: toml::Table =
            format!("id = {id}\naddress = '{peers}'\norders = '{orders}'").parse()?;
        let cluster = crate::config::section(&mut table, "cluster")?;
        cluster.insert("node".into(), i64::from(id).into());
        let listed = cluster.get_mut("peers").and_then(toml::Value::as_array_mut);
        listed.context("a cluster lists its peers")?.push(own.into());
        let setup = write_node(&self.dir, id, &table.to_string())?;
        Ok((PrivateNode::spawn_as(binary.to_owned(), &setup, Some(orders))?, peers))
    }

    /// The directory that holds all nodes' files.
    #[must_use]
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// The nodes' heartbeat, election and lease times.
    #[must_use]
    pub fn timing(&self) -> ClusterTiming {
        self.timing
    }

    /// The data directory of a node.
    #[must_use]
    pub fn data(&self, addr: SocketAddr) -> Option<&Path> {
        self.member(addr).ok().map(|member| member.node.data())
    }

    /// The process id of a node, unless it was killed or stopped.
    #[must_use]
    pub fn process(&self, addr: SocketAddr) -> Option<u32> {
        self.member(addr).ok()?.node.process()
    }

    /// The address at which the other nodes reach a node.
    #[must_use]
    pub fn peer_addr(&self, addr: SocketAddr) -> Option<SocketAddr> {
        self.member(addr).ok()?.peers
    }

    /// A node's view of the cluster; None if it does not answer.
    #[must_use]
    pub fn status(&self, addr: SocketAddr) -> Option<Replication> {
        status_of(self.data(addr)?)
    }

    /// The addresses that a subscriber needs for a channel of the feed; `None` without a feed.
    #[must_use]
    pub fn feed(&self, channel: FeedChannel) -> Option<FeedConfig> {
        let nodes: Vec<_> = self.members.iter().filter_map(|it| it.feed.as_ref()).collect();
        crate::feed::of_nodes(&nodes, channel)
    }

    /// Calls `work` with a client of a node's admin API, inside that node's network namespace.
    pub fn with_admin<T: Send>(
        &self,
        addr: SocketAddr,
        work: impl FnOnce(&Client) -> Result<T> + Send,
    ) -> Result<T> {
        let url = fs::read_to_string(self.data(addr).context("no such node")?.join(URL_FILE))?;
        let process = self.process(addr).context("the node does not run")?;
        let call = || {
            if !addr.ip().is_loopback() {
                let namespace = fs::File::open(format!("/proc/{process}/ns/net"))?;
                rustix::thread::move_into_link_name_space(namespace.as_fd(), None)?;
            }
            work(&Client::new(&url, &Credentials::default()).map_err(|error| anyhow!(error))?)
        };
        std::thread::scope(|scope| scope.spawn(call).join()).ok().context("the call ended early")?
    }

    /// The order addresses, in the order of the nodes' ids.
    #[must_use]
    pub fn addrs(&self) -> Vec<SocketAddr> {
        self.members.iter().map(|member| member.node.addr()).collect()
    }

    /// Each node's id, order address and process id (0 if it does not run).
    pub fn nodes(&self) -> impl Iterator<Item = (u8, SocketAddr, u32)> {
        self.members
            .iter()
            .map(|Member { id, node, .. }| (*id, node.addr(), node.process().unwrap_or(0)))
    }

    fn member(&self, addr: SocketAddr) -> Result<&Member> {
        let member = self.members.iter().find(|member| member.node.addr() == addr);
        member.with_context(|| format!("no node serves {addr}"))
    }

    /// The node with this order address.
    pub fn node(&mut self, addr: SocketAddr) -> Result<&mut PrivateNode> {
        let member = self.members.iter_mut().find(|member| member.node.addr() == addr);
        Ok(&mut member.with_context(|| format!("no node serves {addr}"))?.node)
    }

    /// Sends SIGKILL to a node and waits for its exit.
    pub fn kill(&mut self, addr: SocketAddr) -> Result<()> {
        self.node(addr)?.kill()
    }

    /// Sends SIGKILL to a node and returns at once.
    pub fn send_kill(&mut self, addr: SocketAddr) -> Result<()> {
        self.node(addr)?.send_kill()
    }

    /// Waits for a node's exit and starts it again, without waiting until it serves.
    pub fn restart(&mut self, addr: SocketAddr) -> Result<()> {
        let node = self.node(addr)?;
        node.wait()?;
        node.restart()
    }

    /// See [`PrivateNode::is_ready`].
    pub fn is_ready(&mut self, addr: SocketAddr) -> Result<bool> {
        self.node(addr)?.is_ready()
    }

    /// See [`PrivateNode::suspend`].
    pub fn suspend(&mut self, addr: SocketAddr) -> Result<()> {
        self.node(addr)?.suspend()
    }

    pub fn signal(&mut self, addr: SocketAddr, signal: Signal) -> Result<()> {
        self.node(addr)?.signal(signal)
    }

    /// Silently disconnects a node from these networks. It must run in its own network namespace.
    pub fn cut(&self, addr: SocketAddr, nets: &[Net]) -> Result<()> {
        let (hosts, id) = self.host(addr)?;
        hosts.cut(id, nets)
    }

    /// Undoes [`PrivateCluster::cut`].
    pub fn reconnect(&self, addr: SocketAddr) -> Result<()> {
        let (hosts, id) = self.host(addr)?;
        hosts.reconnect(id)
    }

    /// The network namespaces that stand for hosts, and the number of the one that runs this node.
    pub fn host(&self, addr: SocketAddr) -> Result<(&Hosts, u8)> {
        Ok((self.hosts.as_ref().context("all nodes are on one host")?, self.member(addr)?.id))
    }

    /// Describes a node that exited unexpectedly, if any did.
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
    /// If a node exited by itself, or cannot be started.
    pub fn bring_back(&mut self) -> Result<Option<String>> {
        for Member { id, node, .. } in &mut self.members {
            let Some(status) = node.ended()? else { continue };
            ensure!(status.signal().is_some(), "node {id} ended with {status}");
            node.wait()?;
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
    /// If a node's exit status is not success.
    pub fn stop(&mut self) -> Result<()> {
        for member in &mut self.members {
            if member.node.process().is_some() {
                member.node.stop().with_context(|| format!("node {}", member.id))?;
            }
        }
        Ok(())
    }
}

/// The status of the node with this data directory; None if it does not answer.
#[must_use]
pub fn node_status(data: &Path) -> Option<Status> {
    Client::on_socket(data, SOCKET_TIMEOUT).ok()?.quick_status().ok()
}

/// The view of the cluster member with this data directory; None if it does not answer.
#[must_use]
pub fn status_of(data: &Path) -> Option<Replication> {
    Client::on_socket(data, SOCKET_TIMEOUT).ok()?.quick_replication().ok()
}

/// Begins a change of the cluster by `POST /admin/ROUTE` at the node with this data directory. It
/// does not wait for the effect.
///
/// # Errors
/// If the node refuses, or does not answer.
pub fn begin_change(data: &Path, route: &str, body: &str) -> Result<()> {
    let request = format!("POST /admin/{route}");
    let client = Client::on_socket(data, SOCKET_TIMEOUT);
    let response = client.and_then(|it| it.send(&request, &[(UNTIL_HEADER, "accepted")], body));
    response.map_err(|error| anyhow!(error))?.json()?;
    Ok(())
}
