//! A node for tests: the real matching machine, with each session's reports kept in memory.
//!
//! The simulator includes this file too, so it takes the names of gavel-fix from its parent module.

use super::{
    Instruments, LastTrade, NodePrices, PriceQuery, QuoteRequest, Recall, Report, Request, Stored,
};
use gavel_book::Book;
use gavel_contract::{BookPlan, Machine, SessionOrders, SessionPlan, SymbolSpec, VenueMachine};
use gavel_session::Sessioned;
use gavel_session::reference_data::Draft;
use gavel_types::{
    Account, AdminStart, CalendarId, ClOrdId, Command, ConnId, Index, InstrumentEntry,
    InstrumentNotice, KeyRole, LimitsInForce, Listing, LogRecord, MassAction, MassActionScope,
    MassActionType, MassQuoteAck, Memo, Name, Nanos, NegotiateSession, NewOrder, OpenOrder,
    OrdType, Price, Qty, QuoteEntries, Regime, ReportBody, RulesVersion, SeqNo, SessionSlot,
    SessionUuid, Side, Stamp, StpInstruction, SymbolId, Term, TimeInForce, VenueLimits,
};
use gavel_wire::client::{ClientMessage, check_form, decode, encode_application};
use gavel_wire::frame::{MAX_CLIENT_FRAME_BYTES, split};

const CENT: i64 = 10_000_000;

pub(super) struct Node {
    pub(super) machine: Sessioned<Book>,
    pub(super) instruments: Instruments,
    pub(super) time: Nanos,
    pub(super) index: u64,
    term: u64,
    log: Vec<LogRecord>,
    /// The reports of each FIX session, and last those of a binary client.
    pub(super) reports: Vec<Vec<(Stamp, Report)>>,
    /// For each FIX session, the number of the oldest report that a gateway can get.
    pub(super) oldest: Vec<u64>,
}

impl Node {
    /// A node with this many FIX sessions and a binary client's. AMZN trades in whole shares, and
    /// BTC in thousandths.
    pub(super) fn new(time: Nanos, fix_sessions: usize, book: BookPlan) -> Self {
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
        let book = Book::new(&BookPlan { symbols: symbols.clone(), ..book });
        let plan = SessionPlan {
            sessions_max: fix_sessions as u32 + 1,
            connections_max: fix_sessions as u32 + 1,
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
            time,
            index: 0,
            term: 0,
            log: Vec::new(),
            reports: vec![Vec::new(); fix_sessions + 1],
            oldest: vec![1; fix_sessions],
        };
        node.start();
        for spec in &symbols {
            node.rename(spec.symbol, &spec.name);
            node.instruments.insert(node.notice(spec.symbol, &spec.name));
        }
        for uuid in (1..=fix_sessions as u64).map(SessionUuid::of_fix).chain([SessionUuid([1; 16])])
        {
            let ask = NegotiateSession {
                uuid,
                conn: ConnId(0),
                timestamp: node.time,
                key_id: 0,
                role: KeyRole::Trade,
                reserved: [0; 7],
            };
            node.apply(Command::negotiate(SessionSlot::NONE, SeqNo(0), &ask));
        }
        node
    }

    /// Goes back to the state after the record `index`, as a restore does. Call [`Self::start`]
    /// next.
    pub(super) fn roll_back(&mut self, index: u64, book: BookPlan) {
        let mut older = Self::new(self.log[0].stamp.time, self.oldest.len(), book);
        for record in self.log.iter().take(index as usize).skip(older.log.len()) {
            older.term = record.stamp.term.0;
            older.time = record.stamp.time;
            older.apply(record.command);
        }
        *self = Self { term: self.term, time: self.time, ..older };
    }

    /// Begins a new term, as a new primary does.
    pub(super) fn start(&mut self) {
        self.term += 1;
        let regime = Regime { limits: VenueLimits::default(), rules: RulesVersion::CURRENT };
        let start = AdminStart {
            incarnation: self.term,
            configuration: 0,
            idle_expiry_ms: 0,
            regime: regime.stored(),
        };
        self.apply(Command::admin_start(SessionSlot::NONE, SeqNo(0), &start));
    }

    /// Names an instrument at the node. The gateway's `instruments` do not learn of it.
    pub(super) fn rename(&mut self, symbol: SymbolId, name: &str) {
        let calendar = CalendarId(0);
        let listing = Listing::Listed;
        let name = Name::cut(name);
        let mut draft = Draft::default();
        draft.instrument(symbol, &InstrumentEntry { calendar, listing, reserved: [0; 3], name });
        draft.commands(self.index, None, b"").into_iter().for_each(|it| self.apply(it));
    }

    pub(super) fn notice(&self, symbol: SymbolId, name: &str) -> InstrumentNotice {
        InstrumentNotice {
            name: Name::cut(name),
            ..self.machine.instrument_notice(symbol).expect("the symbol is listed")
        }
    }

    pub(super) fn apply(&mut self, command: Command) {
        self.index += 1;
        let stamp = Stamp { index: Index(self.index), term: Term(self.term), time: self.time };
        self.log.push(LogRecord { stamp, command });
        let mut made = Vec::new();
        self.machine.apply_whole(&LogRecord { stamp, command }, &mut made);
        for (nth, report) in made.iter().enumerate().filter(|(_, it)| it.is_sequenced()) {
            let reports = &mut self.reports[report.session.0 as usize];
            let parts = || &made[nth..nth + usize::from(report.parts)];
            match (report.parse().expect("a machine's report is valid"), reports.last_mut()) {
                (ReportBody::Settlement(it), Some((_, first))) => *first = first.settled(Some(*it)),
                (
                    ReportBody::OpenOrder(_) | ReportBody::Limits(_) | ReportBody::MassQuoteAck(_),
                    _,
                ) if report.part > 0 => {}
                (ReportBody::MassQuoteAck(_), _) => {
                    let ack = MassQuoteAck::from_parts(parts()).map(Report::MassQuoteAck);
                    reports.extend(ack.map(|it| (stamp, it)));
                }
                (ReportBody::OpenOrder(_), _) => {
                    reports.extend(
                        OpenOrder::from_parts(parts()).map(|it| (stamp, Report::OpenOrder(it))),
                    );
                }
                (ReportBody::Limits(_), _) => {
                    reports.extend(
                        LimitsInForce::from_parts(parts()).map(|it| (stamp, Report::Limits(it))),
                    );
                }
                (body, _) => reports.push((stamp, body.into())),
            }
        }
    }

    /// At most `count` of a FIX session's stored reports, from number `from` on.
    pub(super) fn page(&self, session: usize, from: u64, count: usize) -> Vec<Stored> {
        let from = from.max(self.oldest[session]);
        let reports = (from..).zip(self.reports[session].iter().skip(from as usize - 1));
        reports
            .take(count)
            .map(|(number, &(stamp, report))| Stored { number, stamp, report })
            .collect()
    }

    /// Runs a search among a FIX session's stored reports.
    pub(super) fn recall(&self, session: usize, mut recall: Recall) -> Recall {
        while let Some(from) = recall.wanted() {
            recall.read(&self.page(session, from, 7));
        }
        recall
    }

    /// The machine's prices. This node stores no trades, so the caller names the last one.
    pub(super) fn prices(&self, query: &PriceQuery, last: LastTrade) -> NodePrices {
        let book = self.machine.machine();
        let known = query.symbols.iter().filter_map(|it| book.instrument_status(*it));
        NodePrices { instruments: known.map(|it| (it, last)).collect(), positions: Vec::new() }
    }

    /// A session's slot, and the sequence number that its next command must have.
    fn turn_of(&self, session: usize) -> (SessionSlot, SeqNo) {
        (SessionSlot(session as u32), self.machine.sessions()[session].expected_seq)
    }

    /// Applies a gateway's request, after checking that the binary protocol carries it unchanged.
    pub(super) fn submit(&mut self, session: usize, request: &Request) {
        let (slot, seq) = self.turn_of(session);
        if let Request::Quotes(QuoteRequest::MassQuote(_, entries)) = request {
            for part in QuoteEntries::all(entries.iter().copied()) {
                self.apply(Command::quote_entries(slot, seq, &part));
            }
        }
        self.apply(match request {
            Request::Quotes(QuoteRequest::MassQuote(it, _)) => Command::mass_quote(slot, seq, it),
            Request::Quotes(QuoteRequest::Protection(it)) => Command::protection(slot, seq, it),
            Request::Quotes(QuoteRequest::Cancel(symbol)) => {
                let which = MassAction {
                    cl_ord_id: ClOrdId(1),
                    symbol: symbol.unwrap_or_default(),
                    account: Account(0),
                    action: MassActionType::CancelOrders,
                    scope: symbol.map_or(MassActionScope::AllOrders, |_| MassActionScope::Security),
                    side: 0,
                    reserved: [0; 5],
                };
                Command::quote_cancel(slot, seq, &which)
            }
            Request::Memo(bytes) => Command::memo(slot, seq, &Memo { bytes: *bytes }),
            Request::Balances(query) => Command::balances(slot, seq, query),
            Request::OpenOrders(which, at) => Command::open_orders(slot, seq, &which.logged(*at)),
            Request::FirmCancel(which) => Command::firm_cancel(slot, seq, &which.logged(0)),
            Request::Limits(query) => Command::limits(slot, seq, query),
            Request::Application(message) => {
                let mut bytes = [0; MAX_CLIENT_FRAME_BYTES];
                encode_application(message, self.time, &mut bytes).expect("a request fits a frame");
                let frame = split(&bytes).ok().flatten().expect("the frame is whole");
                let decoded = check_form(decode(&frame).expect("the frame is valid"));
                assert_eq!(decoded, ClientMessage::Application(*message));
                message.command(slot, seq)
            }
        });
        // A node takes no further request of a session until its mass cancel is finished.
        while self.machine.machine().owes_answer(slot) {
            self.apply(Command::tick());
        }
    }

    /// Enters a limit order for AMZN as the binary client, the counterparty of the FIX sessions.
    pub(super) fn other(&mut self, side: Side, qty: u64, cents: i64) {
        let (slot, seq) = self.turn_of(self.reports.len() - 1);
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
}
