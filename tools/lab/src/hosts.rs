//! Hosts for the nodes of a private cluster: network namespaces on this machine, whose links can be
//! cut without either end noticing.
//!
//! ```text
//! clients --- "orders" (a bridge) --- one link to each host
//!             "peers"  (a bridge) --- one link to each host
//! ```
//!
//! Inputs -> outputs: a number of hosts -> their addresses, command prefixes, and links to cut and
//! reconnect.
//! Invariants: this machine's own network is left alone: the bridges are in a namespace as well,
//! which the whole process moves to first ([`move_in`]). Everything vanishes with the processes.
//! Limits: Linux, with `ip`, `bridge`, `unshare` and `nsenter`; without root, user namespaces.
//! Not here: the nodes (cluster.rs).

mod queues;
mod xdp;

use anyhow::{Context, Result, bail, ensure};
use std::ffi::OsString;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

/// Set for a process that already runs in its own namespaces.
const INSIDE: &str = "GAVEL_HOSTS";

/// The required programs, and the Debian packages that provide them.
const TOOLS: [(&str, &str); 4] = [
    ("ip", "iproute2"),
    ("bridge", "iproute2"),
    ("unshare", "util-linux"),
    ("nsenter", "util-linux"),
];

/// The two networks to which each host is linked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Net {
    /// The network of clients.
    Orders,
    /// The network between nodes.
    Peers,
}

impl Net {
    pub const ALL: [Self; 2] = [Self::Orders, Self::Peers];

    /// The name of the bridge, and of the interface inside each host.
    pub fn name(self) -> &'static str {
        match self {
            Self::Orders => "orders",
            Self::Peers => "peers",
        }
    }

    /// An address in the benchmarking range (RFC 2544), which is not routed.
    pub fn address(self, host: u8) -> Ipv4Addr {
        Ipv4Addr::new(198, 18, self as u8, host)
    }
}

/// The network between private nodes and their clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Network {
    Loopback,
    /// Each node in a network namespace of its own, on kernel sockets.
    Veth,
    /// As veth, with AF_XDP for orders and peers. It needs root.
    Xdp,
}

impl Network {
    /// Unless the network is loopback, the first call runs the command line again in a new
    /// namespace.
    ///
    /// # Errors
    /// As for [`move_in`].
    pub fn enter(self) -> Result<()> {
        if self == Self::Loopback { Ok(()) } else { move_in() }
    }

    /// Creates a host for each of `nodes`, after [`Network::enter`]; None on loopback.
    ///
    /// # Errors
    /// As for [`Hosts::new`].
    pub fn hosts(self, nodes: u8) -> Result<Option<Hosts>> {
        let mut hosts = (self != Self::Loopback).then(|| Hosts::new(nodes)).transpose()?;
        hosts.iter_mut().for_each(|hosts| hosts.uses_xdp = self == Self::Xdp);
        Ok(hosts)
    }
}

/// Moves this process into network and mount namespaces of its own, by running its command line
/// again there. Returns if it has moved in already.
///
/// # Errors
/// If a tool is missing, or this user may not make namespaces.
pub fn move_in() -> Result<()> {
    if std::env::var_os(INSIDE).is_some() {
        return batch(&mut Command::new("ip"), "link set lo up\n");
    }
    for (tool, package) in TOOLS {
        let mut command = Command::new(tool);
        let found = command.arg("-V").stdout(Stdio::null()).stderr(Stdio::null()).status();
        ensure!(
            found.is_ok_and(|status| status.success()),
            "each node gets a network namespace, for which `{tool}` is missing: \
             install {package}, or try --kill host in a drill, and elsewhere loopback"
        );
    }
    // Without root, try a user namespace.
    let ways = [&["--net", "--mount"][..], &["--user", "--map-root-user", "--net", "--mount"]];
    let works = |way: &&&[&str]| {
        let mut command = Command::new("unshare");
        command.args(**way).args(["ip", "link", "add", "orders", "type", "bridge"]);
        let status = command.stdout(Stdio::null()).stderr(Stdio::null()).status();
        status.is_ok_and(|status| status.success())
    };
    let Some(way) = ways.iter().find(works) else {
        bail!(
            "each node gets a network namespace, which this user may not make here: \
             run it as root, or try --kill host in a drill, and elsewhere loopback"
        );
    };
    let own = crate::node::own_binary()?;
    let mut command = Command::new("unshare");
    command.args(*way).arg("--").arg(own).args(std::env::args_os().skip(1)).env(INSIDE, "yes");
    Err(command.exec()).context("`unshare` cannot be run")
}

/// A set of network namespaces, joined by two bridges.
#[derive(Debug)]
pub struct Hosts {
    /// A process in each namespace, which keeps it while no node runs there.
    keepers: Vec<Child>,
    /// The nodes that start from now on use AF_XDP.
    pub uses_xdp: bool,
    loaders: Vec<(crate::xdp_loader::PrivateLoader, tempfile::TempDir)>,
}

impl Hosts {
    /// Creates `count` hosts and their networks.
    ///
    /// # Errors
    /// If `ip` fails; its message is on standard error.
    pub fn new(count: u8) -> Result<Self> {
        Self::with_queues(count, 1)
    }

    /// As [`Hosts::new`], with this many queues in each direction of every link. The kernel chooses
    /// a connection's queue at random.
    ///
    /// # Errors
    /// As for [`Hosts::new`].
    pub fn with_queues(count: u8, queues: u8) -> Result<Self> {
        let queues = format!("numrxqueues {queues} numtxqueues {queues}");
        ensure!(std::env::var_os(INSIDE).is_some(), "hosts are made in a namespace of their own");
        let mut hosts = Self { keepers: Vec::new(), uses_xdp: false, loaders: Vec::new() };
        let mut bridges = String::new();
        for net in Net::ALL {
            let name = net.name();
            let address = net.address(254);
            bridges +=
                &format!("link add {name} type bridge\naddress add {address}/24 dev {name}\n");
            bridges += &format!("link set {name} up\n");
        }
        batch(&mut Command::new("ip"), &bridges)?;
        // A bridge stands for a switch, which does not run the hosts' IP firewall. The setting
        // belongs to this namespace, and is missing where the kernel never does so.
        let _ = std::fs::write("/proc/sys/net/bridge/bridge-nf-call-iptables", "0");
        for host in 1..=count {
            let keeper = keeper()?;
            let process = keeper.id();
            hosts.keepers.push(keeper);
            let mut outside = String::new();
            let mut inside = "link set lo up\n".to_owned();
            for net in Net::ALL {
                let name = net.name();
                let address = net.address(host);
                outside += &format!(
                    "link add {name}-{host} {queues} type veth \
                     peer name {name} {queues} netns {process}\n\
                     link set {name}-{host} master {name} up\n"
                );
                inside += &format!("address add {address}/24 dev {name}\nlink set {name} up\n");
            }
            batch(&mut Command::new("ip"), &outside)?;
            batch(hosts.command(host).arg("ip"), &inside)?;
        }
        Ok(hosts)
    }

    /// The peer address and the order address of each host's node.
    pub fn addresses(&self) -> Vec<(SocketAddr, SocketAddr)> {
        let at = |net: Net, host, port| SocketAddr::from((net.address(host), port));
        let hosts = 1..=self.keepers.len() as u8;
        hosts.map(|host| (at(Net::Peers, host, 9_020), at(Net::Orders, host, 9_010))).collect()
    }

    /// The command prefix that runs a program on a host; hosts count from 1.
    pub fn entrance(&self, host: u8) -> Vec<OsString> {
        let process = self.keepers[usize::from(host) - 1].id();
        vec!["nsenter".into(), format!("--net=/proc/{process}/ns/net").into(), "--".into()]
    }

    /// A command that runs on a host. The caller adds the program and its arguments.
    pub fn command(&self, host: u8) -> Command {
        let entrance = self.entrance(host);
        let mut command = Command::new(&entrance[0]);
        command.args(&entrance[1..]);
        command
    }

    /// Makes a host drop the packets from other nodes that match this nftables expression. None
    /// removes the rule.
    ///
    /// # Errors
    /// If the system refuses.
    pub fn drop_incoming(&self, host: u8, matching: Option<&str>) -> Result<()> {
        let rules = Vec::from_iter(matching.map(|it| format!("iifname peers {it}")));
        drop_incoming(self.command(host).arg("nft"), &rules)
    }

    /// Blocks these links of a host in both directions.
    ///
    /// # Errors
    /// If the system refuses.
    pub fn cut(&self, host: u8, nets: &[Net]) -> Result<()> {
        set(host, nets, "disabled")
    }

    /// Gives or takes the carrier of a host's link, as plugging its cable in or out does.
    ///
    /// # Errors
    /// If the system refuses.
    pub fn set_carrier(&self, host: u8, net: Net, is_on: bool) -> Result<()> {
        let state = if is_on { "up" } else { "down" };
        batch(&mut Command::new("ip"), &format!("link set {}-{host} {state}\n", net.name()))
    }

    /// Undoes [`Hosts::cut`] for all links of a host.
    ///
    /// # Errors
    /// If the system refuses.
    pub fn reconnect(&self, host: u8) -> Result<()> {
        set(host, &Net::ALL, "forwarding")
    }
}

impl Drop for Hosts {
    fn drop(&mut self) {
        // The kernel removes a namespace's links in the background; the next hosts need the names.
        let mut links = String::new();
        for name in Net::ALL.map(Net::name) {
            links.extend(
                (1..=self.keepers.len()).map(|host| format!("link delete {name}-{host}\n")),
            );
            links += &format!("link delete {name}\n");
        }
        let _ = batch(Command::new("ip").arg("-force").stderr(Stdio::null()), &links);
        self.loaders.clear();
        for keeper in &mut self.keepers {
            // The process may have exited already.
            let _ = keeper.kill();
            let _ = keeper.wait();
        }
    }
}

/// Makes the clients' namespace drop the packets that match one of these nftables expressions, and
/// no others.
///
/// # Errors
/// If the system refuses.
pub fn drop_at_clients(matching: &[String]) -> Result<()> {
    ensure!(std::env::var_os(INSIDE).is_some(), "packets are dropped in a namespace only");
    drop_incoming(&mut Command::new("nft"), matching)
}

fn drop_incoming(nft: &mut Command, matching: &[String]) -> Result<()> {
    let mut rules =
        "add table faults; add chain faults in { type filter hook input priority 0; }; \
                     flush table faults"
            .to_owned();
    rules.extend(matching.iter().map(|it| format!("; add rule faults in {it} drop")));
    let status = nft.arg(&rules).status();
    let remedy = "this user may not make packet filters here: install nftables";
    ensure!(status.is_ok_and(|status| status.success()), remedy);
    Ok(())
}

/// Sets the state of a host's bridge ports. A disabled port drops packets silently. This uses
/// `bridge`, because `ip` would enable the port again at once.
fn set(host: u8, nets: &[Net], state: &str) -> Result<()> {
    let line = |net: &Net| format!("link set dev {}-{host} state {state}\n", net.name());
    batch(&mut Command::new("bridge"), &nets.iter().map(line).collect::<String>())
}

/// A process in a new network namespace that waits until its standard input ends.
fn keeper() -> Result<Child> {
    let mut command = Command::new("unshare");
    command.args(["--net", "--", "cat"]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut keeper = command.spawn().context("`unshare` cannot be run")?;
    let (Some(said), Some(heard)) = (&mut keeper.stdin, &mut keeper.stdout) else {
        unreachable!("both were asked for");
    };
    // The echo from `cat` shows that the namespace exists.
    let answers = said.write_all(b"\n").and_then(|()| heard.read_exact(&mut [0]));
    answers.context("no network namespace was made for a node")?;
    Ok(keeper)
}

/// Runs these lines with `ip -batch` or `bridge -batch`, and fails if any line fails.
fn batch(tool: &mut Command, lines: &str) -> Result<()> {
    tool.args(["-batch", "-"]).stdin(Stdio::piped()).stdout(Stdio::null());
    let mut running = tool.spawn().with_context(|| format!("{tool:?} cannot be run"))?;
    let mut input = running.stdin.take().context("its input was asked for")?;
    let written = input.write_all(lines.as_bytes());
    // The tool runs until its input is closed.
    drop(input);
    let status = running.wait().with_context(|| format!("{tool:?} cannot be waited for"))?;
    written.with_context(|| format!("{tool:?} does not read"))?;
    ensure!(status.success(), "{tool:?} refused one of these lines:\n{lines}");
    Ok(())
}
