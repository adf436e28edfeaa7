//! The primary: production's machine, and a connection for each session that a gateway holds.

use super::wire::arriving;
use super::{MS, SESSIONS};
use gavel_book::Book;
use gavel_contract::{BookPlan, Machine, SessionPlan, StepResult, SymbolSpec};
use gavel_fix::{Instruments, Report, Request};
use gavel_session::Sessioned;
use gavel_types::{
    AdminStart, Command, ConnId, DisconnectCause, DisconnectSession, EstablishSession, Index,
    KeyRole, LogRecord, Memo, Name, Nanos, NegotiateSession, Price, Qty, Random, Regime, ReportNo,
    RulesVersion, SeqNo, SessionSlot, SessionUuid, Stamp, StpInstruction, SymbolId, Term,
    TerminationCode, VenueLimits,
};
use std::collections::VecDeque;

/// The node ends a connection whose gateway is silent for this long.
const SILENCE_NS: u64 = 1_000 * MS;

const SYMBOL: SymbolId = SymbolId(1);

/// The connection that carries a session.
#[derive(Debug)]
pub(super) struct Link {
    pub(super) conn: ConnId,
    /// Requests that the gateway has submitted, and that are not in the log yet.
    pub(super) requests: VecDeque<Request>,
    pub(super) heard: Nanos,
    /// The gateway has closed the connection.
    pub(super) is_closed: bool,
}

pub(super) struct Node {
    machine: Sessioned<Book>,
    pub(super) instruments: Instruments,
    pub(super) links: [Option<Link>; SESSIONS],
    pub(super) reports: [Vec<(Stamp, Report)>; SESSIONS],
    /// For each session, the number of the oldest report that can be retransmitted.
    pub(super) oldest: [u64; SESSIONS],
    /// The end of the election, while there is no primary.
    elected_at: Option<Nanos>,
    stamp: Stamp,
}

fn uuid(session: usize) -> SessionUuid {
    SessionUuid([session as u8 + 1; 16])
}

fn machine() -> Sessioned<Book> {
    let symbol = SymbolSpec {
        symbol: SYMBOL,
        name: "AMZN".into(),
        tick: Price(10_000_000),
        lot: Qty(1),
        price_min: Price(10_000_000),
        price_max: Price(1_000_000_000_000),
        qty_max: Qty(1_000),
        qty_scale: 0,
        stp: StpInstruction::Allow,
        protection: Price(0),
    };
    let plan = SessionPlan {
        sessions_max: SESSIONS as u32,
        connections_max: SESSIONS as u32,
        keepalive_min_ms: 100,
        keepalive_max_ms: 60_000,
        establish_timeout_ms: 10_000,
        cod_window_max_ms: 60_000,
        idle_expiry_ms: 0,
        throttle_per_s: 0,
        throttle_burst: 1,
        needs_credentials: false,
    };
    let book = BookPlan { symbols: vec![symbol], pages_max: 64, ..BookPlan::for_orders(1_024) };
    Sessioned::new(&plan, Book::new(&book))
}

impl Node {
    pub(super) fn new(time: Nanos) -> Self {
        let mut node = Self {
            machine: machine(),
            instruments: Instruments::default(),
            links: Default::default(),
            reports: Default::default(),
            oldest: [1; SESSIONS],
            elected_at: None,
            stamp: Stamp { index: Index(0), term: Term(0), time },
        };
        node.start();
        let mut notice = node.machine.instrument_notice(SYMBOL).expect("the symbol is listed");
        notice.name = Name::cut("AMZN");
        node.instruments.insert(notice);
        for session in 0..SESSIONS {
            let ask = NegotiateSession {
                uuid: uuid(session),
                conn: ConnId(0),
                timestamp: time,
                key_id: 0,
                role: KeyRole::Trade,
                reserved: [0; 7],
            };
            node.apply(Command::negotiate(SessionSlot::NONE, SeqNo(0), &ask));
        }
        node
    }

    fn start(&mut self) {
        self.stamp.term.0 += 1;
        let regime = Regime { limits: VenueLimits::default(), rules: RulesVersion::CURRENT };
        let incarnation = self.stamp.term.0;
        let start = AdminStart { incarnation, configuration: 0, idle_expiry_ms: 0, regime };
        self.apply(Command::admin_start(SessionSlot::NONE, SeqNo(0), &start));
    }

    fn apply(&mut self, command: Command) {
        self.stamp.index = self.stamp.index.next();
        let mut made = Vec::new();
        let progress = self.machine.apply(&LogRecord { stamp: self.stamp, command }, &mut made);
        assert!(progress == StepResult::Done, "a machine with room does not pause");
        for report in made.iter().filter(|report| report.is_sequenced()) {
            let reports = &mut self.reports[report.session.0 as usize];
            reports
                .push((report.stamp, report.parse().expect("a machine's report is valid").into()));
            assert!(report.number.0 == reports.len() as u64, "reports are numbered from 1");
        }
    }

    /// Binds a session to a new connection, unless another one has it. The second session cancels
    /// on disconnect.
    pub(super) fn establish(&mut self, session: usize) -> Option<ConnId> {
        if self.elected_at.is_some() || self.links[session].is_some() {
            return None;
        }
        let (conn, heard) = (ConnId(self.stamp.index.0), self.stamp.time);
        let ask = EstablishSession {
            uuid: uuid(session),
            conn,
            timestamp: heard,
            next_seq: SeqNo(1),
            last_term: Term(0),
            last_index: Index(0),
            last_number: ReportNo(0),
            keepalive_ms: 500,
            cod_type: u8::from(session == 1),
            role: KeyRole::Trade,
            reads_notices: 1,
            reserved: 0,
            cod_window_ms: 1_000,
            key_id: 0,
        };
        self.apply(Command::establish(SessionSlot::NONE, SeqNo(0), &ask));
        assert!(self.machine.sessions()[session].conn == Some(conn), "a free session is bound");
        self.links[session] =
            Some(Link { conn, requests: VecDeque::new(), heard, is_closed: false });
        Some(conn)
    }

    /// The connection with this id, while it lasts.
    pub(super) fn link(&mut self, session: usize, conn: ConnId) -> Option<&mut Link> {
        self.links[session].as_mut().filter(|link| link.conn == conn)
    }

    /// The primary dies with the requests that were not committed.
    pub(super) fn crash(&mut self, elected_at: Nanos) {
        (self.links, self.elected_at) = (Default::default(), Some(elected_at));
    }

    pub(super) fn turn(&mut self, time: Nanos, random: &mut Random) {
        self.stamp.time = time;
        match self.elected_at {
            Some(at) if time < at => return,
            Some(_) => self.start(),
            None => {}
        }
        self.elected_at = None;
        for session in 0..SESSIONS {
            let Some(mut link) = self.links[session].take() else { continue };
            for request in link.requests.drain(..arriving(link.requests.len(), random)) {
                let slot = SessionSlot(session as u32);
                let seq = self.machine.sessions()[session].expected_seq;
                self.apply(match request {
                    Request::Memo(bytes) => Command::memo(slot, seq, &Memo { bytes }),
                    Request::Application(message) => message.command(slot, seq),
                });
            }
            if link.is_closed && link.requests.is_empty() || time.since(link.heard) > SILENCE_NS {
                let code = TerminationCode::UnspecifiedError;
                let cause = DisconnectCause::PeerClosed;
                let gone = DisconnectSession {
                    conn: link.conn,
                    cause,
                    code,
                    said: code,
                    reserved: [0; 5],
                };
                self.apply(Command::disconnect(SessionSlot::NONE, SeqNo(0), &gone));
            } else {
                self.links[session] = Some(link);
            }
        }
        if self.machine.due() <= time {
            self.apply(Command::tick());
        }
    }
}
