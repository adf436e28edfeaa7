//! Scripted nodes of a cluster, over TCP, with one log.

use gavel_client::{Client, ClientConfig, Event, Follow, Limit, SequencedBody};
use gavel_types::*;
use gavel_wire::client::{Application, ClientMessage, decode};
use gavel_wire::frame::split;
use gavel_wire::server::{self, Envelope, MAX_SERVER_FRAME_BYTES, Primary, TermRun};
use std::io::{ErrorKind, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::time::{Duration, Instant};

pub(crate) const TIMEOUT: Duration = Duration::from_secs(20);
pub(crate) const UUID: SessionUuid = SessionUuid([6; 16]);
const SLOT: SessionSlot = SessionSlot(0);

/// How a test node treats a new connection.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Role {
    /// Leads in this term, and answers only the first `answers_max` orders.
    Leads { term: u64, answers_max: usize },
    /// Redirects to `to`, as the leader of this term.
    Sends { to: SocketAddr, term: u64 },
    /// Keeps the connection open but neither reads nor writes, like a paused or partitioned node.
    Silent,
    /// Closes the connection.
    Dies,
}

pub(crate) fn leads(term: u64) -> Role {
    Role::Leads { term, answers_max: usize::MAX }
}

pub(crate) struct Node {
    listener: TcpListener,
    pub(crate) role: Role,
    conns: Vec<(TcpStream, Vec<u8>)>,
    /// Connections so far.
    seen: usize,
}

/// Nodes that share one log of orders, each with its ClOrdID and term.
pub(crate) struct Venue {
    /// The challenge sent to each new connection.
    pub(crate) nonce: Option<[u8; 32]>,
    pub(crate) nodes: Vec<Node>,
    pub(crate) orders: Vec<(ClOrdId, u64)>,
}

fn say(conn: &mut TcpStream, encode: impl FnOnce(&mut [u8]) -> usize) {
    let mut frame = [0; MAX_SERVER_FRAME_BYTES];
    let length = encode(&mut frame);
    conn.write_all(&frame[..length]).unwrap();
}

fn accepted(number: u64, (cl_ord_id, term): (ClOrdId, u64)) -> Report {
    let stamp = Stamp { index: Index(number), term: Term(term), time: Nanos(1) };
    let order = OrderState {
        order_id: OrderId(number),
        cl_ord_id,
        price: Price(5),
        qty: Qty(1),
        leaves_qty: Qty(1),
        cum_qty: Qty(0),
        symbol: SymbolId(1),
        side: Side::Buy,
        ord_status: OrdStatus::New,
        detail: 0,
        reserved: 0,
    };
    let mut report = Report::exec_new(stamp, SLOT, &ExecNew { order, exec_id: ExecId(number) });
    report.number = ReportNo(number);
    report
}

impl Venue {
    pub(crate) fn new(count: usize) -> Self {
        let node = |_| {
            let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
            listener.set_nonblocking(true).unwrap();
            Node { listener, role: Role::Dies, conns: Vec::new(), seen: 0 }
        };
        Self { nonce: None, nodes: (0..count).map(node).collect(), orders: Vec::new() }
    }

    pub(crate) fn at(&self, node: usize) -> SocketAddr {
        self.nodes[node].listener.local_addr().unwrap()
    }

    pub(crate) fn seen(&self) -> Vec<usize> {
        self.nodes.iter().map(|node| node.seen).collect()
    }

    pub(crate) fn sends(&mut self, node: usize, to: usize, term: u64) {
        self.nodes[node].role = Role::Sends { to: self.at(to), term };
    }

    pub(crate) fn dies(&mut self, node: usize) {
        self.nodes[node].role = Role::Dies;
        self.nodes[node].conns.clear();
    }

    /// Moves leadership from `node` to `to`, and sends NewLeaderEvent to the clients of `node`.
    pub(crate) fn hands_over(&mut self, node: usize, to: usize, term: u64) {
        let primary = Primary { address: self.at(to), term: Term(term), generation: 0 };
        for (mut conn, _) in self.nodes[node].conns.drain(..) {
            say(&mut conn, |out| server::new_leader(UUID, &primary, &[], out));
        }
        self.sends(node, to, term);
        self.nodes[to].role = leads(term);
    }

    pub(crate) fn client(&self, nodes: &[usize], follow: Follow) -> Client {
        let addrs: Vec<_> = nodes.iter().map(|node| self.at(*node)).collect();
        let config = ClientConfig { addrs: addrs.clone(), ..ClientConfig::new(addrs[0], UUID) };
        Client::connect_following(config, follow).unwrap()
    }

    /// Lets every node accept connections and serve them once.
    pub(crate) fn turn(&mut self) {
        for node in &mut self.nodes {
            while let Ok((mut conn, _)) = node.listener.accept() {
                conn.set_nonblocking(true).unwrap();
                // Otherwise Nagle's algorithm delays the second message until the first is
                // acknowledged.
                conn.set_nodelay(true).unwrap();
                if let Some(nonce) = &self.nonce {
                    say(&mut conn, |out| server::challenge(nonce, out));
                }
                node.seen += 1;
                node.conns.push((conn, Vec::new()));
            }
            if node.role == Role::Silent {
                continue;
            }
            let role = node.role;
            let orders = &mut self.orders;
            node.conns.retain_mut(|(conn, input)| serve(role, orders, conn, input));
        }
    }

    /// Runs the nodes and the client until `done`; returns the ClOrdIDs of the accepted orders.
    pub(crate) fn run(&mut self, client: &mut Client, done: impl Fn(&Client) -> bool) -> Vec<u64> {
        let start = Instant::now();
        let mut names = Vec::new();
        while !done(client) {
            self.turn();
            let mut sink = |event: Event<'_>| {
                if let Event::Report(report) = event
                    && let SequencedBody::New(exec) = report.body
                {
                    names.push(exec.order.cl_ord_id.0);
                }
            };
            client.poll(&mut sink).unwrap();
            assert!(start.elapsed() < TIMEOUT, "connections: {:?}", self.seen());
        }
        names
    }
}

/// Serves one connection once; false if it is closed.
fn serve(
    role: Role,
    orders: &mut Vec<(ClOrdId, u64)>,
    conn: &mut TcpStream,
    input: &mut Vec<u8>,
) -> bool {
    let mut bytes = [0; 4_096];
    match conn.read(&mut bytes) {
        Ok(0) => return false,
        Ok(read) => input.extend_from_slice(&bytes[..read]),
        Err(error) if error.kind() == ErrorKind::WouldBlock => {}
        Err(_) => return false,
    }
    while let Some(frame) = split(input).unwrap() {
        let message = decode(&frame).unwrap();
        input.drain(..frame.whole_bytes);
        match role {
            Role::Silent | Role::Dies => return false,
            Role::Sends { to, term } => {
                let primary = Primary { address: to, term: Term(term), generation: 0 };
                say(conn, |out| server::redirect(UUID, &primary, out));
                return false;
            }
            Role::Leads { term, answers_max } => lead(term, answers_max, orders, conn, &message),
        }
    }
    !matches!(role, Role::Dies)
}

fn lead(
    term: u64,
    answers_max: usize,
    orders: &mut Vec<(ClOrdId, u64)>,
    conn: &mut TcpStream,
    message: &ClientMessage,
) {
    let id = ConnId(1);
    let next = orders.len() as u64 + 1;
    let envelope = Envelope { sender_term: Term(term), commit: Index(9), rule: AckRule::Quorum };
    match message {
        ClientMessage::Negotiate(asked) => {
            let uuid = UUID;
            let timestamp = asked.timestamp;
            let reserved = [0; 4];
            let body = NegotiationAccepted { uuid, conn: id, timestamp, slot: SLOT, reserved };
            say(conn, |out| server::negotiation_response(&body, out));
        }
        ClientMessage::Establish(asked) => {
            let body = EstablishmentAccepted {
                uuid: UUID,
                conn: id,
                timestamp: asked.timestamp,
                next_number: ReportNo(next),
                expected_seq: SeqNo(next),
                client_next_seq: asked.next_seq,
                keepalive_ms: asked.keepalive_ms,
                finished: 0,
                takes_memos: 0,
                reserved: [0; 2],
            };
            let run = TermRun { term: Term(term), first_index: Index(next) };
            say(conn, |out| server::establishment_ack(&body, &[run], out));
        }
        ClientMessage::RetransmitRequest(asked) => {
            let from = asked.from;
            let count = asked.count;
            say(conn, |out| server::retransmission(UUID, asked.timestamp, from, count, out));
            for number in from.0..from.0 + count {
                let report = accepted(number, orders[number as usize - 1]);
                say(conn, |out| server::encode_report(&[report], &envelope, out));
            }
        }
        ClientMessage::Application(Application::NewOrder(order)) => {
            orders.push((order.cl_ord_id, term));
            if orders.len() <= answers_max {
                let report = accepted(next, (order.cl_ord_id, term));
                say(conn, |out| server::encode_report(&[report], &envelope, out));
            }
        }
        _ => {}
    }
}

pub(crate) fn submit(client: &mut Client, ids: std::ops::Range<u64>) {
    for id in ids {
        let order = Limit {
            cl_ord_id: ClOrdId(id),
            symbol: SymbolId(1),
            side: Side::Buy,
            price: Price(5),
            qty: Qty(1),
            time_in_force: TimeInForce::Gtc,
        };
        client.submit(&order.into()).unwrap();
    }
}
