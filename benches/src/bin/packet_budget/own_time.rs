//! Times a primary that spins alone on one CPU, from packet in to packet out.
//!
//! The times are the kernel's, from a capture at the primary's two ports of the virtual switches.
//! So they need nothing from the node, and any build can be measured. An order has two spans: from
//! its arrival to the first append, and from the first acknowledgement to the report. The wait for
//! the standbys lies between them. They and the client run on another CPU.
//!
//! Limits: IPv4 without VLAN tags. An acknowledgement that comes early waits for the primary's
//! other append and its write, which then count.
//! Source: packet(7), socket(7) on SO_TIMESTAMPNS.

use crate::cluster::{Cluster, Setup, TRANSPORTS, Tiles};
use anyhow::{Context, Result, bail, ensure};
use gavel_benches::figures::Times;
use gavel_benches::orders::Flow;
use gavel_command::pause::pause;
use gavel_io::cpu;
use gavel_lab::cluster::begin_change;
use gavel_lab::hosts::Net;
use nix::errno::Errno;
use nix::net::if_::if_nametoindex;
use nix::sched::{CpuSet, sched_setaffinity};
use nix::sys::socket::{
    AddressFamily, ControlMessageOwned, LinkAddr, MsgFlags, SockFlag, SockProtocol, SockType,
    recvmsg, setsockopt, socket, sockopt,
};
use nix::sys::time::{TimeSpec, TimeValLike};
use nix::{cmsg_space, libc};
use std::io::IoSliceMut;
use std::os::fd::{AsRawFd, OwnedFd};
use std::path::Path;
use std::time::{Duration, Instant};

const ORDERS: usize = 10_000;
/// The members find out in this time that datagrams arrive.
const WARM_UP: Duration = Duration::from_secs(1);
/// The second acknowledgement of an order arrives in this time. Otherwise it could be taken for the
/// first of the next order, whose span would then include the standbys' work.
const GAP: Duration = Duration::from_micros(300);
const TIMEOUT: Duration = Duration::from_secs(60);
const RETRY: Duration = Duration::from_millis(100);
/// Few heartbeats lie between the packets of an order.
const TIMING: &str = "heartbeat_ms = 100
lease_ms = 2_000
election_ms = 2_000
election_ms_max = 3_000
";

/// A packet with a payload at one of the primary's ports.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Passage {
    Order,
    Append,
    Acknowledgement,
    Report,
}

pub(crate) fn measure(gaveld: &Path) -> Result<()> {
    let [others_cpu, .., primary_cpu] = cpu::allowed_cpus()[..] else { bail!("it needs two CPUs") };
    cpu::pin_current(others_cpu)?;
    println!("{}", Times::heading());
    for transport in TRANSPORTS {
        let setup = Setup {
            gaveld,
            transport,
            nodes: 3,
            tiles: Tiles::One("park"),
            timing: TIMING,
            encryption: gavel_client::Encryption::Plaintext,
        };
        let mut cluster = Cluster::start(setup)?;
        let (node, mut flow) = lead_spinning(&mut cluster, primary_cpu)?;
        let began = Instant::now();
        while began.elapsed() < WARM_UP {
            flow.one_at_a_time(100, drop)?;
        }
        let capture = Capture::open(node)?;
        let [mut to_append, mut to_report, mut both] = [(); 3].map(|()| Times::new());
        for _ in 0..ORDERS {
            flow.one_at_a_time(1, drop)?;
            pause(GAP);
            if let Some([first, second]) = spans(&capture.take()?) {
                to_append.record(first);
                to_report.record(second);
                both.record(first + second);
            }
        }
        ensure!(both.count() > ORDERS as u64 / 2, "the capture has missed most orders");
        println!("{}", to_append.row(&format!("{transport}: order to first append")));
        println!("{}", to_report.row(&format!("{transport}: acknowledgement to report")));
        println!("{}", both.row(&format!("{transport}: the primary's own time")));
    }
    Ok(())
}

/// Restarts a standby with a tile that spins on `cpu`, and makes it the primary. Returns its id and
/// a session with it.
fn lead_spinning(cluster: &mut Cluster, cpu: usize) -> Result<(u8, Flow)> {
    let first = cluster.session(1)?.address().context("no primary")?;
    let standby = cluster.nodes.nodes().find(|(_, address, _)| *address != first);
    let (node, address, _) = standby.context("no standby")?;
    cluster.set_idle("spin")?;
    cluster.nodes.kill(address)?;
    cluster.nodes.restart(address)?;
    cluster.nodes.node(address)?.wait_ready()?;
    let process = cluster.nodes.process(address).context("no node")?;
    let mut cpus = CpuSet::new();
    cpus.set(cpu)?;
    sched_setaffinity(crate::threads::named(process, "gavel-hot")?.context("no tile")?, &cpus)?;
    let began = Instant::now();
    while cluster.nodes.status(address).is_none_or(|status| status.leader != Some(node)) {
        ensure!(began.elapsed() < TIMEOUT, "node {node} does not become the primary");
        // The primary refuses until the standby has caught up.
        let data = cluster.nodes.data(first).context("no node")?;
        let _ = begin_change(data, "transfer_leadership", &format!(r#"{{"to":{node}}}"#));
        pause(RETRY);
    }
    let flow = cluster.session(2)?;
    ensure!(flow.address() == Some(address), "another node has become the primary");
    Ok((node, flow))
}

/// The two spans (ns) of the order among these packets. The later acknowledgement of the order
/// before may be among them too, so the one that counts must follow the append.
fn spans(packets: &[(u64, Passage)]) -> Option<[u64; 2]> {
    let mut rest = packets.iter();
    let way = [Passage::Order, Passage::Append, Passage::Acknowledgement, Passage::Report];
    let [order, append, acknowledgement, report] =
        way.map(|wanted| rest.find(|(_, passage)| *passage == wanted).map(|(ns, _)| *ns));
    Some([append? - order?, report? - acknowledgement?])
}

struct Capture {
    socket: OwnedFd,
    /// The interface indexes of a node's ports: for orders, and for peers.
    ports: [usize; 2],
}

impl Capture {
    fn open(node: u8) -> Result<Self> {
        let [orders, peers] =
            Net::ALL.map(|net| if_nametoindex(format!("{}-{node}", net.name()).as_str()));
        let flags = SockFlag::SOCK_NONBLOCK | SockFlag::SOCK_CLOEXEC;
        let socket =
            socket(AddressFamily::Packet, SockType::Datagram, flags, SockProtocol::EthAll)?;
        setsockopt(&socket, sockopt::ReceiveTimestampns, &true)?;
        Ok(Self { socket, ports: [orders? as usize, peers? as usize] })
    }

    /// The packets since the last call, in the order of their times (ns).
    fn take(&self) -> Result<Vec<(u64, Passage)>> {
        let mut packets = Vec::new();
        let (mut headers, mut control) = ([0; 64], cmsg_space!(TimeSpec));
        loop {
            let mut parts = [IoSliceMut::new(&mut headers)];
            let (socket, flags) = (self.socket.as_raw_fd(), MsgFlags::empty());
            let message = match recvmsg::<LinkAddr>(socket, &mut parts, Some(&mut control), flags) {
                Err(Errno::EAGAIN) => break,
                received => received?,
            };
            let link = message.address.context("a packet has no interface")?;
            let Some(ControlMessageOwned::ScmTimestampns(time)) = message.cmsgs()?.next() else {
                bail!("a packet has no time");
            };
            let port = self.ports.iter().position(|port| *port == link.ifindex());
            let passage = match (port, link.pkttype() == libc::PACKET_OUTGOING) {
                (Some(0), true) => Passage::Order,
                (Some(0), false) => Passage::Report,
                (Some(_), true) => Passage::Acknowledgement,
                (Some(_), false) => Passage::Append,
                (None, _) => continue,
            };
            if u16::from_be(link.protocol()) == libc::ETH_P_IP as u16 && has_payload(&headers) {
                packets.push((time.num_nanoseconds().cast_unsigned(), passage));
            }
        }
        packets.sort_by_key(|(ns, _)| *ns);
        Ok(packets)
    }
}

/// False for a bare TCP acknowledgement. `packet` begins with an IPv4 header without options.
fn has_payload(packet: &[u8; 64]) -> bool {
    const IP_BYTES: usize = 20;
    let bytes = usize::from(u16::from_be_bytes([packet[2], packet[3]]));
    let tcp_header_bytes = 4 * usize::from(packet[IP_BYTES + 12] >> 4);
    i32::from(packet[9]) != libc::IPPROTO_TCP || bytes > IP_BYTES + tcp_header_bytes
}
