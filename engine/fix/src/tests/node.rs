//! The real machine, with one session for the gateway and one for a binary client.

use super::START_NS;
use crate::{Instruments, Report, Request};
use gavel_book::Book;
use gavel_contract::{BookPlan, Machine, SessionPlan, StepResult, SymbolSpec};
use gavel_session::Sessioned;
use gavel_types::{
    Account, ClOrdId, Command, ConnId, Index, InstrumentNotice, KeyRole, LogRecord, Memo, Name,
    Nanos, NegotiateSession, NewOrder, OrdType, Price, Qty, SeqNo, SessionSlot, SessionUuid, Side,
    Stamp, StpInstruction, SymbolId, Term, TimeInForce,
};
use gavel_wire::client::{ClientMessage, check_form, decode, encode_application};
use gavel_wire::frame::{MAX_CLIENT_FRAME_BYTES, split};

const CENT: i64 = 10_000_000;

pub(super) struct Node {
    machine: Sessioned<Book>,
    pub(super) instruments: Instruments,
    pub(super) time: Nanos,
    pub(super) index: u64,
    /// The reports of the gateway's session, and those of the binary client's.
    pub(super) reports: Vec<(Stamp, Report)>,
    pub(super) other_reports: Vec<(Stamp, Report)>,
    /// The number of the oldest report that the gateway can get.
    pub(super) oldest: u64,
    /// How many reports gateways were given.
    pub(super) delivered: u64,
}

impl Node {
    /// AMZN trades in whole shares, and BTC in thousandths.
    pub(super) fn new() -> Self {
        let spec = |id, name: &str, qty_scale| SymbolSpec {
            symbol: SymbolId(id),
            name: name.into(),
            tick: Price(CENT),
            lot: Qty(1),
            price_min: Price(CENT),
            price_max: Price(1_000_000 * CENT),
            qty_max: Qty(1_000_000),
            qty_scale,
            stp: StpInstruction::Allow,
            protection: Price(0),
        };
        let symbols = vec![spec(1, "AMZN", 0), spec(2, "BTC", 3)];
        let book = Book::new(&BookPlan { symbols: symbols.clone(), ..BookPlan::for_orders(8_192) });
        let plan = SessionPlan {
            sessions_max: 2,
            connections_max: 2,
            keepalive_min_ms: 100,
            keepalive_max_ms: 60_000,
            establish_timeout_ms: 10_000,
            cod_window_max_ms: 60_000,
            idle_expiry_ms: 0,
            throttle_per_s: 0,
            throttle_burst: 1,
            needs_credentials: false,
        };
        let mut node = Self {
            machine: Sessioned::new(&plan, book),
            instruments: Instruments::default(),
            time: Nanos(START_NS),
            index: 0,
            reports: Vec::new(),
            other_reports: Vec::new(),
            oldest: 1,
            delivered: 0,
        };
        for spec in &symbols {
            node.instruments.insert(node.notice(spec.symbol, &spec.name));
            let ask = NegotiateSession {
                uuid: SessionUuid([spec.symbol.0 as u8; 16]),
                conn: ConnId(spec.symbol.0.into()),
                timestamp: node.time,
                key_id: 0,
                role: KeyRole::Trade,
                reserved: [0; 7],
            };
            node.apply(Command::negotiate(SessionSlot::NONE, SeqNo(0), &ask));
        }
        node
    }

    pub(super) fn notice(&self, symbol: SymbolId, name: &str) -> InstrumentNotice {
        InstrumentNotice {
            name: Name::cut(name),
            ..self.machine.instrument_notice(symbol).unwrap()
        }
    }

    pub(super) fn apply(&mut self, command: Command) {
        self.index += 1;
        let stamp = Stamp { index: Index(self.index), term: Term(1), time: self.time };
        let mut made = Vec::new();
        assert_eq!(self.machine.apply(&LogRecord { stamp, command }, &mut made), StepResult::Done);
        for report in made.iter().filter(|report| report.is_sequenced()) {
            let to = [&mut self.reports, &mut self.other_reports];
            to[report.session.0 as usize].push((stamp, report.parse().unwrap().into()));
        }
    }

    /// The slot and the next number of a session.
    pub(super) fn turn_of(&self, slot: u32) -> (SessionSlot, SeqNo) {
        (SessionSlot(slot), self.machine.sessions()[slot as usize].expected_seq)
    }

    /// Applies a request of the gateway, as it comes out of the binary protocol.
    pub(super) fn submit(&mut self, request: &Request) {
        let (slot, seq) = self.turn_of(0);
        self.apply(match request {
            Request::Memo(bytes) => Command::memo(slot, seq, &Memo { bytes: *bytes }),
            Request::Application(message) => {
                let mut bytes = [0; MAX_CLIENT_FRAME_BYTES];
                encode_application(message, self.time, &mut bytes).unwrap();
                let decoded = check_form(decode(&split(&bytes).unwrap().unwrap()).unwrap());
                assert_eq!(decoded, ClientMessage::Application(*message));
                message.command(slot, seq)
            }
        });
    }

    /// The binary client enters a limit order for AMZN.
    pub(super) fn other(&mut self, side: Side, qty: u64, cents: i64) {
        let (slot, seq) = self.turn_of(1);
        let order = NewOrder {
            cl_ord_id: ClOrdId(seq.0),
            price: Price(cents * CENT),
            qty: Qty(qty),
            min_qty: Qty(0),
            display_qty: Qty(0),
            stop_px: Price::NULL,
            expire_time: Nanos(0),
            stp_id: 0,
            symbol: SymbolId(1),
            account: Account(0),
            side,
            ord_type: OrdType::Limit,
            time_in_force: TimeInForce::Gtc,
            stp: StpInstruction::Default,
            exec_inst: 0,
            reserved: [0; 3],
            budget: 0,
        };
        self.apply(Command::new_order(slot, seq, &order));
    }

    /// The number of orders that the gateway's session has entered.
    pub(super) fn entered(&self) -> usize {
        self.reports.iter().filter(|(_, report)| matches!(report, Report::New(_))).count()
    }
}
