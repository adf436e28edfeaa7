//! The network and clocks of a simulated cluster: frames are delayed, lost or duplicated; streams
//! break; clocks drift or stop.
//!
//! Inputs -> outputs: frames of one node -> events of another; two clocks for each node.
//! Invariants: a probe is refused only if the probed process is dead.
//! Limits: nodes 1 to 7.
//! Not here: what members do.

use crate::{Replicator, RosterEntry};
use alloc::collections::{BTreeMap, VecDeque};
use alloc::format;
use alloc::rc::Rc;
use alloc::string::String;
use alloc::vec::Vec;
use core::cell::{Cell, RefCell};
use gavel_contract::{DATAGRAM_BYTES_MAX, DatagramPath, Lane, LeaseClocks, PeerEvent, Peers};
use gavel_link::Lease;
use gavel_raft::NodeSet;
use gavel_types::{Index, LogRecord, Nanos, NodeId, Random};

const NODES: usize = 8;

/// How late a lost segment of a stream arrives.
const RETRANSMIT_NS: u64 = 200_000_000;

/// A voter with addresses of its own, which nothing listens on.
#[must_use]
pub fn roster_entry(id: u8) -> RosterEntry {
    let at = |port| gavel_contract::Address::Ip(([192, 0, 2, id], port).into());
    RosterEntry::voter(NodeId(id), at(9020), at(9010))
}

/// Accessors for the simulator's checkers.
impl<P, V, A> Replicator<P, V, A> {
    /// Returns a record of the log, if it is still in memory.
    #[must_use]
    pub fn record(&self, index: Index) -> Option<&LogRecord> {
        self.window.between(index, index)?[0].first()
    }

    /// The last record whose reports may be sent.
    #[must_use]
    pub fn released(&self) -> Index {
        self.links.release.at().index
    }
}

/// The kind byte of a frame that says that a lease was given up.
const LEASE_RELEASED: u8 = 12;

#[derive(Clone, Debug)]
enum Cargo {
    Event(PeerEvent),
    Frame { from: NodeId, epoch: Option<u64>, bytes: Vec<u8> },
    Refused { node: usize, count: u64 },
}

/// The simulated network and true time.
#[derive(Debug)]
pub struct Net {
    /// True time (ns).
    pub now: Cell<u64>,
    /// The first violated invariant.
    pub broken: RefCell<Option<String>>,
    pub datagram_path: Cell<DatagramPath>,
    /// What the next reading of a node's clocks returns, as if the node had stopped just after it.
    pub stale_reading: Cell<Option<LeaseClocks>>,
    state: RefCell<State>,
}

#[derive(Debug)]
struct State {
    random: Random,
    /// Frames and events in flight, by receiver and then by arrival time.
    flying: [BTreeMap<(u64, u64), Cargo>; NODES],
    /// Probes on their way: when each arrives, from whom, to whom, and its number.
    probing: VecDeque<(u64, usize, usize, u64)>,
    /// By sender and receiver: the time until which the link is blocked.
    blocked: [[u64; NODES]; NODES],
    /// By sender and receiver: a firewall drops all datagrams.
    drops_datagrams: [[bool; NODES]; NODES],
    /// The node's link loses packets until then.
    lossy: [u64; NODES],
    /// One frame in this many has a byte changed; 0 for none.
    garbles_one_in: u64,
    /// The nodes whose addresses each node has.
    dialled: [NodeSet; NODES],
    count: u64,
    /// By sender and receiver: the connection's number, and when its last frame arrives.
    streams: [[(u64, u64); NODES]; NODES],
    is_cut: [[bool; NODES]; NODES],
    is_running: [bool; NODES],
    probes: [[u64; NODES]; NODES],
    /// How fast each node's clocks are (parts per million above true time), and how long its host
    /// was suspended.
    drift_ppm: [u64; NODES],
    suspended_ns: [u64; NODES],
    /// How far pauses and jumps have moved both clocks of each node.
    offset_ns: [i64; NODES],
}

impl Net {
    /// Creates a network on which no node runs yet.
    #[must_use]
    pub fn new(seed: u64) -> Rc<Self> {
        let mut random = Random::new(seed);
        let state = State {
            drift_ppm: core::array::from_fn(|_| random.modulo(900)),
            random,
            flying: Default::default(),
            probing: VecDeque::new(),
            blocked: [[0; NODES]; NODES],
            drops_datagrams: [[false; NODES]; NODES],
            lossy: [0; NODES],
            garbles_one_in: 0,
            dialled: [NodeSet::from_word(u32::MAX); NODES],
            count: 0,
            streams: [[(0, 0); NODES]; NODES],
            is_cut: [[false; NODES]; NODES],
            is_running: [false; NODES],
            probes: [[0; NODES]; NODES],
            suspended_ns: [0; NODES],
            offset_ns: [0; NODES],
        };
        Rc::new(Self {
            now: Cell::new(1_000_000_000),
            broken: RefCell::new(None),
            datagram_path: Cell::default(),
            stale_reading: Cell::new(None),
            state: RefCell::new(state),
        })
    }

    /// Records a violated invariant. Only the first is kept.
    pub fn breaks(&self, what: String) {
        self.broken.borrow_mut().get_or_insert(what);
    }

    /// A node's clocks now.
    #[must_use]
    pub fn clocks(&self, id: usize) -> LeaseClocks {
        let state = self.state.borrow();
        let boot = self.now.get() + self.now.get() * state.drift_ppm[id] / 1_000_000;
        let boot = boot.saturating_add_signed(state.offset_ns[id]);
        LeaseClocks { boot: Nanos(boot), raw: Nanos(boot.saturating_sub(state.suspended_ns[id])) }
    }

    /// Simulates a suspended host: the node's raw clock misses `ns`.
    pub fn suspend(&self, id: usize, ns: u64) {
        self.state.borrow_mut().suspended_ns[id] += ns;
    }

    /// Simulates a paused virtual machine: both of the node's clocks miss `ns`.
    pub fn freeze(&self, id: usize, ns: u64) {
        self.jump(id, -ns.cast_signed());
    }

    /// Moves both of the node's clocks forwards, or backwards if `ns` is negative.
    pub fn jump(&self, id: usize, ns: i64) {
        self.state.borrow_mut().offset_ns[id] += ns;
    }

    /// A process begins or ends: streams with all others come up, or break.
    pub fn set_life(&self, id: usize, is_running: bool) {
        let mut state = self.state.borrow_mut();
        state.is_running[id] = is_running;
        // Frames in flight to an earlier process are not delivered to this one.
        state.flying[id].clear();
        for other in 1..NODES {
            if other != id && !state.is_cut[id][other] && state.is_running[other] {
                state.turn(self.now.get(), id, other, is_running);
            }
        }
    }

    /// Cuts or restores the link between two nodes.
    pub fn set_cut(&self, one: usize, other: usize, is_cut: bool) {
        let mut state = self.state.borrow_mut();
        if state.is_cut[one][other] == is_cut {
            return;
        }
        (state.is_cut[one][other], state.is_cut[other][one]) = (is_cut, is_cut);
        if state.is_running[one] && state.is_running[other] {
            state.turn(self.now.get(), one, other, !is_cut);
        }
    }

    /// Blocks one direction of a link until `until`, without notifying either node: datagrams are
    /// lost, and the stream stalls.
    pub fn block(&self, from: usize, to: usize, until: u64) {
        let blocked = &mut self.state.borrow_mut().blocked[from][to];
        *blocked = until.max(*blocked);
    }

    /// Drops all datagrams in one direction of a link from now on, without notifying either node.
    pub fn drop_datagrams(&self, from: usize, to: usize) {
        self.state.borrow_mut().drops_datagrams[from][to] = true;
    }

    /// A node's link loses one packet in ten until then.
    pub fn set_lossy(&self, id: usize, until: u64) {
        self.state.borrow_mut().lossy[id] = until;
    }

    /// Changes a byte in one of every `one_in` frames, to simulate a faulty sender.
    pub fn garble(&self, one_in: u64) {
        self.state.borrow_mut().garbles_one_in = one_in;
    }

    /// Restricts the nodes to which a node can send.
    pub fn set_dialled(&self, id: usize, nodes: NodeSet) {
        self.state.borrow_mut().dialled[id] = nodes;
    }

    /// The next time at which an event becomes a node's first unread one.
    #[must_use]
    pub fn next_arrival(&self) -> Option<u64> {
        let state = self.state.borrow();
        let firsts = state.flying.iter().filter_map(|queue| Some(queue.first_key_value()?.0.0));
        firsts.filter(|at| *at > self.now.get()).min()
    }

    /// Time passes, and probes arrive.
    pub fn advance(&self, ns: u64) {
        let now = self.now.get() + ns;
        let mut state = self.state.borrow_mut();
        self.now.set(now);
        while let Some((_, asker, node, count)) = state.probing.pop_front_if(|it| it.0 <= now) {
            let is_blocked = state.blocked[asker][node].max(state.blocked[node][asker]) > now;
            if !state.is_running[node] && !state.is_cut[asker][node] && !is_blocked {
                let late_ns = state.random.modulo(3_000_000);
                state.send(now + late_ns, asker, Cargo::Refused { node, count });
            }
        }
    }
}

impl State {
    fn send(&mut self, at: u64, to: usize, cargo: Cargo) {
        self.count += 1;
        self.flying[to].insert((at, self.count), cargo);
    }

    fn is_connected(&self, from: usize, to: usize) -> bool {
        self.is_running[to] && !self.is_cut[from][to] && self.dialled[from].has(NodeId(to as u8))
    }

    /// Replaces or closes the streams between two nodes, and notifies both.
    fn turn(&mut self, now: u64, one: usize, other: usize, is_up: bool) {
        for (from, to) in [(one, other), (other, one)] {
            self.streams[from][to].0 += 1;
            let node = NodeId(from as u8);
            let event = if is_up { PeerEvent::Up(node) } else { PeerEvent::Down(node) };
            let late_ns = self.random.modulo(500_000);
            self.send(now + late_ns, to, Cargo::Event(event));
        }
    }
}

/// One process's endpoint on the simulated network.
#[derive(Debug)]
pub struct Wire {
    pub id: usize,
    pub net: Rc<Net>,
    /// Until when the node may answer clients.
    pub lease: Lease,
    /// The term that is on this node's disk.
    pub kept_term: Rc<Cell<u64>>,
}

impl Peers for Wire {
    fn send(&mut self, to: NodeId, lane: Lane, head: &[u8], body: &[u8]) -> bool {
        let (now, from, to) = (self.net.now.get(), self.id, usize::from(to.0));
        let mut guard = self.net.state.borrow_mut();
        let state = &mut *guard;
        if head[1] == LEASE_RELEASED && self.lease.until() > Nanos(0) {
            self.net.breaks(format!("node {from} says that its lease is over, and has it"));
        }
        let term = head[16..24].iter().rev().fold(0, |term, byte| term << 8 | u64::from(*byte));
        if term > self.kept_term.get() {
            self.net.breaks(format!("node {from} speaks in term {term}, and not on its disk"));
        }
        if lane == Lane::Datagram && head.len() + body.len() > DATAGRAM_BYTES_MAX {
            self.net.breaks(format!("node {from} sends a datagram that exceeds the MTU"));
        }
        if !state.is_connected(from, to) {
            return false;
        }
        let mut bytes = [head, body].concat();
        if state.garbles_one_in > 0 && state.random.modulo(state.garbles_one_in) == 0 {
            let at = state.random.modulo(bytes.len() as u64) as usize;
            let any = state.random.modulo(256) as u8;
            bytes[at] = [0, 255, bytes[at] ^ 1, any][state.random.modulo(4) as usize];
        }
        let delay_ns = 20_000 + state.random.modulo(200_000);
        let source = NodeId(from as u8);
        let is_lost = state.lossy[from].max(state.lossy[to]) > now && state.random.modulo(10) == 0;
        let blocked = state.blocked[from][to].max(if is_lost { now + RETRANSMIT_NS } else { 0 });
        match lane {
            Lane::Stream => {
                let (epoch, last) = state.streams[from][to];
                let at = (now + delay_ns).max(last).max(blocked);
                state.streams[from][to].1 = at;
                state.send(at, to, Cargo::Frame { from: source, epoch: Some(epoch), bytes });
            }
            Lane::Datagram if blocked > now || state.drops_datagrams[from][to] => {}
            Lane::Datagram => {
                let frame = Cargo::Frame { from: source, epoch: None, bytes };
                if state.random.modulo(16) == 0 {
                    let later_ns = state.random.modulo(5_000_000);
                    state.send(now + later_ns, to, frame.clone());
                }
                if state.random.modulo(8) != 0 {
                    state.send(now + delay_ns, to, frame);
                }
            }
        }
        true
    }

    fn datagram_path(&self, _: NodeId) -> DatagramPath {
        self.net.datagram_path.get()
    }

    fn has_input(&mut self) -> bool {
        let state = self.net.state.borrow();
        state.flying[self.id]
            .first_key_value()
            .is_some_and(|((at, _), _)| *at <= self.net.now.get())
    }

    fn room_bytes(&self, to: NodeId) -> usize {
        let mut state = self.net.state.borrow_mut();
        let is_there = state.is_connected(self.id, usize::from(to.0));
        match state.random.modulo(8) {
            _ if !is_there => 0,
            0 => 1_000,
            _ => 1 << 20,
        }
    }

    fn poll(&mut self, into: &mut [u8]) -> Option<PeerEvent> {
        let now = self.net.now.get();
        let mut state = self.net.state.borrow_mut();
        loop {
            match state.flying[self.id].first_entry().filter(|it| it.key().0 <= now)?.remove() {
                Cargo::Event(event) => return Some(event),
                Cargo::Refused { node, count } if state.probes[self.id][node] == count => {
                    return Some(PeerEvent::Refused(NodeId(node as u8)));
                }
                Cargo::Frame { from, epoch, bytes } => {
                    let source = usize::from(from.0);
                    let is_old = epoch.is_some_and(|e| e != state.streams[source][self.id].0);
                    if !is_old && !state.is_cut[source][self.id] {
                        into[..bytes.len()].copy_from_slice(&bytes);
                        let lane = if epoch.is_some() { Lane::Stream } else { Lane::Datagram };
                        return Some(PeerEvent::Frame { from, lane, bytes: bytes.len() });
                    }
                }
                _ => {}
            }
        }
    }

    fn probe(&mut self, node: NodeId) {
        let now = self.net.now.get();
        let node = usize::from(node.0);
        let mut state = self.net.state.borrow_mut();
        state.probes[self.id][node] += 1;
        let count = state.probes[self.id][node];
        state.probing.push_back((now + 50_000, self.id, node, count));
    }

    fn clocks(&self) -> LeaseClocks {
        self.net.stale_reading.take().unwrap_or_else(|| self.net.clocks(self.id))
    }
}
