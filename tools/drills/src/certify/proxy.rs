//! Stands between the program and each node. It notes every frame, and loses, repeats or extends
//! frames on request.
//!
//! Invariants: frames are lost whole, and once one is lost so are all later ones in its direction,
//! as on a TCP connection. A node's referral to another node names that node's proxy.
//! Limits: [`LINKS_MAX`] connections, each with two threads.

use super::socket::{Identity, Socket};
use super::traffic::{Kind, Logon, Traffic};
use crate::pause::pause;
use anyhow::Result;
use gavel_api::lock;
use gavel_wire::client::{self, ClientMessage};
use gavel_wire::frame::{self, Frame, PREAMBLE_BYTES, SCHEMA_VERSION};
use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Further connections are closed at once.
const LINKS_MAX: usize = 64;
const READ_BYTES: usize = 4_096;
/// The first byte of a handshake in TLS.
const HANDSHAKE: u8 = 0x16;
/// Offsets in a frame, as the schema gives them.
const BLOCK_LENGTH_AT: usize = 6;
const PRIMARY_PORT_AT: usize = PREAMBLE_BYTES + 32;
const POSS_RESEND_AT: usize = PREAMBLE_BYTES + 49;
/// The field that an extended report gains.
const NEW_FIELD: [u8; 8] = [0xA5; 8];
/// An extended report is cut within its length, and within its block.
const CUTS_AT: [usize; 2] = [3, PREAMBLE_BYTES + 20];
/// The time between the pieces, so that the program reads them one by one.
const PIECE_GAP: Duration = Duration::from_millis(20);

/// What happens to the next report.
#[derive(Clone, Copy)]
pub(super) enum Alteration {
    /// It is sent a second time, with PossResend.
    Repeat,
    /// It gets the longer block of a later schema version, and is sent in pieces.
    Extend,
}

/// One connection of the program, and the proxy's connection to the node.
struct Link {
    client: Arc<Socket>,
    node: Arc<Socket>,
    logon: Option<Logon>,
    loses_requests: bool,
    loses_reports: bool,
    is_client_open: bool,
    is_node_open: bool,
}

#[derive(Default)]
struct State {
    /// Set if all connections use TLS.
    identity: Option<Identity>,
    traffic: Traffic,
    links: BTreeMap<u64, Link>,
    next_link: u64,
    /// The proxy's port for each node's port.
    ports: BTreeMap<u16, u16>,
    refuses_connections: bool,
    holds_retransmit_requests: bool,
    alteration: Option<Alteration>,
}

type Shared = Arc<Mutex<State>>;

/// Its listeners last as long as the process.
pub(super) struct Proxy {
    state: Shared,
    addrs: Vec<SocketAddr>,
}

impl Proxy {
    pub(super) fn start(nodes: &[SocketAddr], identity: Option<&Identity>) -> Result<Self> {
        let state = Shared::default();
        lock(&state).identity = identity.cloned();
        let mut addrs = Vec::new();
        for &node in nodes {
            let listener = TcpListener::bind((node.ip(), 0))?;
            let addr = listener.local_addr()?;
            addrs.push(addr);
            lock(&state).ports.insert(node.port(), addr.port());
            let state = Arc::clone(&state);
            std::thread::spawn(move || {
                for client in listener.incoming().flatten() {
                    // If the node is down, the program sees its connection closed.
                    let _ = link(client, node, &state);
                }
            });
        }
        Ok(Self { state, addrs })
    }

    /// The addresses that stand for the nodes, in their order.
    pub(super) fn addrs(&self) -> &[SocketAddr] {
        &self.addrs
    }

    pub(super) fn traffic<T>(&self, look: impl FnOnce(&mut Traffic) -> T) -> T {
        look(&mut lock(&self.state).traffic)
    }

    /// True while the program keeps a connection on which it has sent Establish.
    pub(super) fn is_connected(&self) -> bool {
        lock(&self.state).links.values().any(|it| it.is_client_open && it.logon.is_some())
    }

    pub(super) fn alter_next_report(&self, alteration: Alteration) {
        lock(&self.state).alteration = Some(alteration);
    }

    pub(super) fn refuse_connections(&self, refuses: bool) {
        lock(&self.state).refuses_connections = refuses;
    }

    /// While this is on, a RetransmitRequest waits in the proxy, and all later requests behind it.
    pub(super) fn hold_retransmit_requests(&self, holds: bool) {
        lock(&self.state).holds_retransmit_requests = holds;
    }

    /// From now on, nothing that a node sends on an existing connection arrives.
    pub(super) fn lose_reports(&self) {
        lock(&self.state).links.values_mut().for_each(|link| link.loses_reports = true);
    }

    /// From now on, nothing that the program sends on an existing connection arrives.
    pub(super) fn lose_requests(&self) {
        lock(&self.state).links.values_mut().for_each(|link| link.loses_requests = true);
    }

    /// Closes the program's connections. Where requests are lost, the node does not notice that
    /// before it has refused one logon as AlreadyEstablished.
    pub(super) fn disconnect(&self) {
        lock(&self.state).links.values().for_each(|link| link.client.shut_down(Shutdown::Both));
    }
}

fn link(client: TcpStream, node: SocketAddr, shared: &Shared) -> io::Result<()> {
    let mut state = lock(shared);
    if state.refuses_connections || state.links.len() == LINKS_MAX {
        return Ok(());
    }
    let node = Arc::new(Socket::of_node(TcpStream::connect(node)?, state.identity.as_ref())?);
    let client = Arc::new(Socket::of_program(client, state.identity.as_ref())?);
    let id = state.next_link;
    let requests = Pump::new(shared, id, Direction::Requests, [&client, &node]);
    let reports = Pump::new(shared, id, Direction::Reports, [&node, &client]);
    let link = Link {
        client,
        node,
        logon: None,
        loses_requests: false,
        loses_reports: false,
        is_client_open: true,
        is_node_open: true,
    };
    state.next_link += 1;
    state.links.insert(id, link);
    std::thread::spawn(move || requests.run());
    std::thread::spawn(move || reports.run());
    Ok(())
}

#[derive(Clone, Copy)]
enum Direction {
    Requests,
    Reports,
}

/// Copies one direction of a link.
struct Pump {
    state: Shared,
    link: u64,
    direction: Direction,
    from: Arc<Socket>,
    to: Arc<Socket>,
}

impl Pump {
    fn new(state: &Shared, link: u64, direction: Direction, ends: [&Arc<Socket>; 2]) -> Self {
        let [from, to] = ends.map(Arc::clone);
        Self { state: Arc::clone(state), link, direction, from, to }
    }

    fn run(self) {
        if let Some(what) = self.copy() {
            lock(&self.state).traffic.note_breach(what);
        }
        self.end();
    }

    /// Copies until the stream ends. Returns how it has broken the protocol, if it has.
    fn copy(&self) -> Option<String> {
        let mut unread = Vec::new();
        let mut chunk = [0; READ_BYTES];
        loop {
            match self.from.read(&mut chunk) {
                Ok(count @ 1..) => unread.extend(&chunk[..count]),
                Err(error) if error.kind() == ErrorKind::InvalidData => {
                    return Some(format!("the program's TLS has failed, or it used none: {error}"));
                }
                Ok(0) | Err(_) => return None,
            }
            if let Err(fault) = self.forward(&mut unread) {
                return Some(match unread[0] {
                    HANDSHAKE => "the program uses TLS: certify it with --tls".into(),
                    _ => format!("the connection carried an invalid frame: {fault}"),
                });
            }
        }
    }

    /// Takes the whole frames out of `unread`, and sends on those that are not lost.
    fn forward(&self, unread: &mut Vec<u8>) -> Result<(), frame::FrameFault> {
        let split = match self.direction {
            Direction::Requests => frame::split,
            Direction::Reports => frame::split_server,
        };
        while let Some(frame) = split(unread)? {
            let length = frame.whole_bytes;
            let bytes = unread[..length].to_vec();
            let pieces = match self.direction {
                Direction::Requests => lock(&self.state).on_request(self.link, &frame, bytes),
                Direction::Reports => lock(&self.state).on_report(self.link, &frame, bytes),
            };
            let may_be_held = matches!(self.direction, Direction::Requests)
                && matches!(client::decode(&frame), Ok(ClientMessage::RetransmitRequest(_)));
            while may_be_held && lock(&self.state).holds_retransmit_requests {
                pause(PIECE_GAP);
            }
            for (place, piece) in pieces.iter().enumerate() {
                if place > 0 {
                    pause(PIECE_GAP);
                }
                // The other direction's pump notices a closed connection.
                let _ = self.to.write_all(piece);
            }
            unread.drain(..length);
        }
        Ok(())
    }

    /// Passes the end of the stream on, unless this direction loses everything.
    fn end(self) {
        let mut state = lock(&self.state);
        let link = state.links.get_mut(&self.link).expect("a link outlives its pumps");
        let (is_open, is_lost) = match self.direction {
            Direction::Requests => (&mut link.is_client_open, link.loses_requests),
            Direction::Reports => (&mut link.is_node_open, link.loses_reports),
        };
        *is_open = false;
        if !is_lost {
            self.to.shut_down(Shutdown::Write);
        }
        if !link.is_client_open && !link.is_node_open {
            state.links.remove(&self.link);
        }
    }
}

impl State {
    /// Notes a frame of the program, and returns what the node gets.
    fn on_request(&mut self, id: u64, frame: &Frame<'_>, bytes: Vec<u8>) -> Vec<Vec<u8>> {
        let link = self.links.get_mut(&id).expect("a link outlives its pumps");
        self.traffic.note_client(frame, &mut link.logon);
        if link.loses_requests { Vec::new() } else { vec![bytes] }
    }

    /// Notes a frame of a node, and returns the pieces that the program gets.
    fn on_report(&mut self, id: u64, frame: &Frame<'_>, mut bytes: Vec<u8>) -> Vec<Vec<u8>> {
        let link = &self.links[&id];
        let kind = self.traffic.note_node(frame, link.logon);
        if link.loses_reports {
            return Vec::new();
        }
        match kind {
            Kind::Report => return altered(bytes, self.alteration.take()),
            Kind::Referral(port) => {
                let port = self.ports.get(&port).unwrap_or(&port);
                bytes[PRIMARY_PORT_AT..][..2].copy_from_slice(&port.to_le_bytes());
            }
            Kind::AlreadyEstablished => {
                let abandoned = self.links.values().filter(|it| !it.is_client_open);
                abandoned.for_each(|link| link.node.shut_down(Shutdown::Both));
            }
            Kind::KeepaliveTimeout => self.traffic.timeouts += 1,
            Kind::Other => {}
        }
        vec![bytes]
    }
}

/// The pieces in which a report without groups is sent.
fn altered(mut report: Vec<u8>, alteration: Option<Alteration>) -> Vec<Vec<u8>> {
    match alteration {
        None => vec![report],
        Some(Alteration::Repeat) => {
            let mut copy = report.clone();
            copy[POSS_RESEND_AT] = 1;
            vec![[report, copy].concat()]
        }
        Some(Alteration::Extend) => {
            report.extend(NEW_FIELD);
            let length = report.len();
            let block_length = (length - PREAMBLE_BYTES) as u16;
            report[..4].copy_from_slice(&(length as u32).to_be_bytes());
            report[BLOCK_LENGTH_AT..][..2].copy_from_slice(&block_length.to_le_bytes());
            frame::set_version(&mut report, SCHEMA_VERSION + 1);
            let [first, second] = CUTS_AT;
            [&report[..first], &report[first..second], &report[second..]].map(Vec::from).into()
        }
    }
}
