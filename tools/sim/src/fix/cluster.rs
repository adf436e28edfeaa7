//! The primary: production's machine, and a connection for each session that a gateway holds.

use super::node::Node;
use super::prices::Ticker;
use super::stores::Stores;
use super::wire::arriving;
use super::{GATEWAYS, MS, SESSIONS};
use gavel_contract::{BookPlan, Machine};
use gavel_fix::Request;
use gavel_types::{
    Command, ConnId, DisconnectCause, DisconnectSession, EstablishSession, Index, KeyRole, Nanos,
    Random, ReportNo, SeqNo, SessionSlot, Term, TerminationCode,
};
use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

/// The node ends a connection whose gateway is silent for this long.
const SILENCE_NS: u64 = 1_000 * MS;

pub(super) type SharedCluster = Rc<RefCell<Cluster>>;

/// The connection that carries a session between a gateway and the primary.
#[derive(Debug)]
pub(super) struct Line {
    conn: ConnId,
    pub(super) gateway: usize,
    /// Requests that the gateway has submitted, and that are not in the log yet.
    pub(super) requests: VecDeque<Request>,
    pub(super) heard: Nanos,
    /// True once the node can see that the connection has ended.
    pub(super) is_closed: bool,
    /// True once the gateway has lost the connection, perhaps without the node's knowledge.
    is_cut: bool,
}

pub(super) struct Cluster {
    pub(super) node: Node,
    pub(super) stores: Stores,
    pub(super) ticker: Ticker,
    pub(super) lines: [Option<Line>; SESSIONS],
    /// Until when each gateway can reach no node.
    pub(super) cut_off_until: [Nanos; GATEWAYS],
    /// When the next primary begins to serve; `None` while there is a primary.
    elected_at: Option<Nanos>,
    /// When the cluster was last restored; 0 if never.
    pub(super) restored_at: Nanos,
}

fn book() -> BookPlan {
    BookPlan { pages_max: 64, ..BookPlan::for_orders(1_024) }
}

impl Cluster {
    pub(super) fn new(time: Nanos, stores: Stores) -> Self {
        Self {
            node: Node::new(time, SESSIONS, book()),
            stores,
            ticker: Ticker::default(),
            lines: Default::default(),
            cut_off_until: [Nanos(0); GATEWAYS],
            elected_at: None,
            restored_at: Nanos(0),
        }
    }

    pub(super) fn has_primary(&self) -> bool {
        self.elected_at.is_none()
    }

    pub(super) fn is_reachable_from(&self, gateway: usize) -> bool {
        self.cut_off_until[gateway] <= self.node.time
    }

    /// Binds a session to a new connection, unless another one has it. With `cancels`, the loss of
    /// the connection cancels the session's orders.
    pub(super) fn establish(
        &mut self,
        (gateway, session): (usize, usize),
        cancels: bool,
    ) -> Option<ConnId> {
        if self.lines[session].is_some() {
            return None;
        }
        let conn = ConnId(self.restored_at.0 + self.node.index);
        let heard = self.node.time;
        let ask = EstablishSession {
            uuid: self.node.machine.sessions()[session].uuid,
            conn,
            timestamp: heard,
            next_seq: SeqNo(1),
            last_term: Term(0),
            last_index: Index(0),
            last_number: ReportNo(0),
            keepalive_ms: 500,
            cod_type: u8::from(cancels),
            role: KeyRole::Trade,
            reads_notices: 1,
            reserved: 0,
            cod_window_ms: 1_000,
            key_id: 0,
        };
        self.node.apply(Command::establish(SessionSlot::NONE, SeqNo(0), &ask));
        assert!(
            self.node.machine.sessions()[session].conn == Some(conn),
            "a free session is bound"
        );
        let requests = VecDeque::new();
        self.lines[session] =
            Some(Line { conn, gateway, requests, heard, is_closed: false, is_cut: false });
        Some(conn)
    }

    /// The connection with this id, while its gateway can use it.
    pub(super) fn line(&mut self, session: usize, conn: Option<ConnId>) -> Option<&mut Line> {
        self.lines[session].as_mut().filter(|line| Some(line.conn) == conn && !line.is_cut)
    }

    /// Breaks a gateway's connections, and loses some of the requests under way.
    pub(super) fn cut_lines(&mut self, gateway: usize, is_silent: bool, random: &mut Random) {
        for line in self.lines.iter_mut().flatten().filter(|line| line.gateway == gateway) {
            line.requests.truncate(random.index(line.requests.len() + 1));
            line.is_closed |= !is_silent && !line.is_cut;
            line.is_cut = true;
        }
    }

    /// Crashes the primary, which loses the uncommitted requests. The next primary serves from
    /// `elected_at`.
    pub(super) fn crash(&mut self, elected_at: Nanos) {
        self.lines = Default::default();
        self.elected_at = Some(elected_at);
    }

    /// Restores a backup that lacks this many records. It serves from `elected_at`.
    pub(super) fn restore(&mut self, lost: u64, elected_at: Nanos) {
        self.crash(elected_at);
        self.node.roll_back(self.node.index.saturating_sub(lost), book());
        self.stores = Stores::new(self.stores.copied, self.stores.copies_all);
        self.restored_at = self.node.time;
    }

    pub(super) fn turn(&mut self, time: Nanos, random: &mut Random) {
        self.node.time = time;
        if self.elected_at.take_if(|at| *at <= time).is_some() {
            self.node.start();
        }
        for session in 0..SESSIONS {
            let Some(mut line) = self.lines[session].take() else { continue };
            for request in line.requests.drain(..arriving(line.requests.len(), random)) {
                self.node.submit(session, &request);
            }
            if line.is_closed && line.requests.is_empty() || time.since(line.heard) > SILENCE_NS {
                let code = TerminationCode::UnspecifiedError;
                let cause = DisconnectCause::PeerClosed;
                let gone = DisconnectSession {
                    conn: line.conn,
                    cause,
                    code,
                    said: code,
                    reserved: [0; 5],
                };
                self.node.apply(Command::disconnect(SessionSlot::NONE, SeqNo(0), &gone));
            } else {
                self.lines[session] = Some(line);
            }
        }
        if self.has_primary() && self.node.machine.due() <= time {
            self.node.apply(Command::tick());
        }
        self.stores.follow(&self.node, random);
    }
}
