//! A venue for tests: builds records, gives the book as little outbox space as allowed, and checks
//! the invariants that hold for every report stream.

use crate::differential::report_invariants::ReportInvariants;
use gavel_book::reference_book::ReferenceBook;
use gavel_book::{Book, LiveOrder};
pub(crate) use gavel_contract::Slots;
use gavel_contract::{BookPlan, Machine, OrderMachine, StepResult, SymbolSpec};
use gavel_types::limits::BURST;
use gavel_types::*;

/// Levels of one side, best first: (price, quantity).
pub(crate) type Shown = Vec<(i64, u64)>;

/// What a test needs of either implementation.
pub(crate) trait Subject: OrderMachine {
    /// True if the book can be saved and restored.
    const HAS_SNAPSHOTS: bool;
    fn make(plan: &BookPlan) -> Self;
    /// Checks the state's invariants.
    fn check(&self);
    fn live(&self) -> Vec<LiveOrder>;
}

impl Subject for Book {
    const HAS_SNAPSHOTS: bool = true;
    fn make(plan: &BookPlan) -> Self {
        let mut book = Self::new(plan);
        book.look_ahead_always();
        book
    }
    fn check(&self) {
        self.verify();
    }
    fn live(&self) -> Vec<LiveOrder> {
        let mut live = Vec::new();
        self.for_each_live(|order| live.push(*order));
        live
    }
}

impl Subject for ReferenceBook {
    const HAS_SNAPSHOTS: bool = false;
    fn make(plan: &BookPlan) -> Self {
        Self::new(plan)
    }
    fn check(&self) {
        self.verify();
    }
    fn live(&self) -> Vec<LiveOrder> {
        let mut live = Vec::new();
        self.for_each_live(|order| live.push(*order));
        live
    }
}

pub(crate) fn spec(symbol: u32, tick: i64, lot: u64) -> SymbolSpec {
    SymbolSpec {
        symbol: SymbolId(symbol),
        name: format!("SYM{symbol}"),
        tick: Price(tick),
        lot: Qty(lot),
        price_min: Price(tick),
        price_max: Price(1_000_000_000),
        qty_max: Qty(1_000_000_000_000),
        qty_scale: 0,
        stp: StpInstruction::Allow,
        protection: Price(0),
    }
}

pub(crate) fn plan(orders_max: u32, levels_max: u32) -> BookPlan {
    let symbols = vec![spec(1, 1, 1), spec(2, 1, 1)];
    BookPlan { symbols, levels_max, ..BookPlan::for_orders(orders_max) }
}

/// The saved state of a machine.
pub(crate) fn saved(machine: &impl Machine) -> Vec<u8> {
    let mut bytes = Vec::new();
    machine.save(&mut bytes);
    bytes
}

/// A book under test, and the counters of its log and reports.
pub(crate) struct Venue<M> {
    pub(crate) machine: M,
    index: u64,
    invariants: ReportInvariants,
    /// The outbox space that a paused book gets when it resumes.
    pub(crate) room: usize,
    /// How often the machine paused.
    pub(crate) pauses: usize,
    /// Check the state after every record (takes time in proportion to it).
    pub(crate) checked: bool,
    /// Check the reports' invariants, which assume that all counters started at 0.
    pub(crate) lawful: bool,
}

impl<M: Subject> Venue<M> {
    pub(crate) fn new(plan: &BookPlan) -> Self {
        Self::of(M::make(plan))
    }

    /// A venue around a book that may already hold orders.
    pub(crate) fn of(machine: M) -> Self {
        Self {
            machine,
            index: 0,
            invariants: ReportInvariants::default(),
            room: 2,
            pauses: 0,
            checked: true,
            lawful: true,
        }
    }

    /// A copy of this venue whose book is restored from this one's saved state.
    pub(crate) fn fork(&self, plan: &BookPlan) -> Self {
        let bytes = saved(&self.machine);
        let mut machine = M::make(plan);
        let mut left = bytes.as_slice();
        machine.restore(&mut left).unwrap();
        assert_eq!(left.len(), 0, "what was written is read");
        machine.check();
        assert!(saved(&machine) == bytes, "a state that was restored is the state that was saved");
        Self { machine, ..*self }
    }

    /// Applies one command, resuming until it is done.
    pub(crate) fn run(&mut self, command: Command) -> Vec<Report> {
        let is_mass = command.kind == CommandKind::MassAction.code();
        self.drive(BURST, is_mass, |machine, stamp, out| {
            let record = LogRecord { stamp, command };
            // Prefetching any command must change nothing.
            machine.prefetch(&[record; 3]);
            machine.apply(&record, out)
        })
    }

    /// Cancels all of a session's orders, as on a lost connection.
    pub(crate) fn end_session(&mut self, session: u32) -> Vec<Report> {
        // The record that ends the session may have filled the outbox already.
        let session = SessionSlot(session);
        let room = self.room;
        let why = CancelReason::CancelOnDisconnect;
        let reports = self.drive(room, true, |machine, stamp, out| {
            machine.cancel_session(stamp, session, why, out)
        });
        assert_eq!(self.machine.live_orders(session), 0);
        reports
    }

    /// Ends a symbol's move, if there is one, so that this venue owns its orders.
    pub(crate) fn thaw(&mut self, symbol: SymbolId) {
        let step = MoveStep::Thaw;
        let owner = SessionSlot::NONE;
        let row = gavel_contract::MoveRow { symbol, step, owner, rank: 0, bytes: [0; _] };
        self.drive(BURST, true, |machine, stamp, out| {
            machine.move_symbol(stamp, &row, out).unwrap()
        });
    }

    fn drive(
        &mut self,
        free: usize,
        is_mass: bool,
        begin: impl FnOnce(&mut M, Stamp, &mut Slots) -> StepResult,
    ) -> Vec<Report> {
        self.index += 1;
        let time = Nanos(1_000 * self.index);
        let stamp = Stamp { index: Index(self.index), term: Term(3), time };
        let mut out = Slots { reports: Vec::new(), free };
        let mut progress = begin(&mut self.machine, stamp, &mut out);
        let mut before = 0;
        let mut idle_turns = 0;
        while progress == StepResult::Paused {
            // A mass cancel may also pause because it examined enough orders for one step.
            assert!(out.free < 2 || is_mass, "a machine pauses when the next step has no room");
            idle_turns = if out.reports.len() > before { 0 } else { idle_turns + 1 };
            assert!(idle_turns < if is_mass { 100 } else { 3 }, "a resumed machine gets on");
            before = out.reports.len();
            self.pauses += 1;
            out.free = self.room;
            progress = self.machine.resume(&mut out);
            self.room = if self.room < 2 { 2 } else { self.room };
        }
        if self.checked {
            self.machine.check();
        }
        if self.lawful {
            self.invariants.check(stamp, &out.reports);
        }
        out.reports
    }

    pub(crate) fn digest(&self) -> u64 {
        self.machine.digest(&|slot| u64::from(slot.0) + 7)
    }

    /// The whole book as market data shows it: (bids, asks), best first.
    pub(crate) fn depth(&mut self, symbol: u32) -> (Shown, Shown) {
        self.depth_of(symbol, 64)
    }

    /// The best `levels` levels of each side.
    pub(crate) fn depth_of(&mut self, symbol: u32, levels: u8) -> (Shown, Shown) {
        let reports = self.run(market_data(9, symbol, levels));
        let mut levels = Vec::new();
        let mut sides = (0, 0);
        for (at, report) in reports.iter().enumerate() {
            assert_eq!((report.part as usize, report.parts as usize), (at, reports.len()));
            let ReportBody::MarketData(part) = report.parse().unwrap() else {
                panic!("{report:?}")
            };
            sides = (usize::from(part.bids), usize::from(part.asks));
            let used = &part.levels[..usize::from(part.levels_used)];
            levels.extend(used.iter().map(|level| (level.price.0, level.qty.0)));
        }
        assert_eq!(levels.len(), sides.0 + sides.1);
        let asks = levels.split_off(sides.0);
        (levels, asks)
    }
}

/// A Gtc limit order in symbol 1, for tests to adjust.
pub(crate) fn limit(name: u64, side: Side, qty: u64, price: i64) -> NewOrder {
    NewOrder {
        time_in_force: TimeInForce::Gtc,
        stp: StpInstruction::Allow,
        ..NewOrder::limit(ClOrdId(name), SymbolId(1), side, Qty(qty), Price(price))
    }
}

pub(crate) fn ioc(name: u64, side: Side, qty: u64, price: i64) -> NewOrder {
    NewOrder { time_in_force: TimeInForce::Ioc, ..limit(name, side, qty, price) }
}

pub(crate) fn market(name: u64, side: Side, qty: u64) -> NewOrder {
    NewOrder { ord_type: OrdType::Market, ..limit(name, side, qty, Price::NULL.0) }
}

pub(crate) fn enter(session: u32, order: NewOrder) -> Command {
    Command::new_order(SessionSlot(session), SeqNo(1), &order)
}

/// Cancels by OrigClOrdID.
pub(crate) fn cancel_of(name: u64, orig: u64, side: Side) -> CancelOrder {
    CancelOrder {
        cl_ord_id: ClOrdId(name),
        orig_cl_ord_id: ClOrdId(orig),
        order_id: OrderId(0),
        symbol: SymbolId(1),
        side,
        reserved: [0; 3],
    }
}

pub(crate) fn cancel(session: u32, request: CancelOrder) -> Command {
    Command::cancel(SessionSlot(session), SeqNo(1), &request)
}

/// Replaces by OrigClOrdID.
pub(crate) fn replace_of(name: u64, orig: u64, side: Side, qty: u64, price: i64) -> ReplaceOrder {
    ReplaceOrder {
        cl_ord_id: ClOrdId(name),
        orig_cl_ord_id: ClOrdId(orig),
        order_id: OrderId(0),
        price: Price(price),
        qty: Qty(qty),
        symbol: SymbolId(1),
        side,
        time_in_force: TimeInForce::Gtc,
        exec_inst: 0,
        reserved: 0,
        stop_px: Price(0),
    }
}

pub(crate) fn replace(session: u32, request: ReplaceOrder) -> Command {
    Command::replace(SessionSlot(session), SeqNo(1), &request)
}

/// A request to cancel all orders of the session, for tests to narrow.
pub(crate) fn all_orders(name: u64) -> MassAction {
    MassAction {
        cl_ord_id: ClOrdId(name),
        symbol: SymbolId(0),
        account: Account(0),
        action: MassActionType::CancelOrders,
        scope: MassActionScope::AllOrders,
        side: 0,
        reserved: [0; 5],
    }
}

pub(crate) fn mass_action(session: u32, request: MassAction) -> Command {
    Command::mass_action(SessionSlot(session), SeqNo(1), &request)
}

/// A status query by ClOrdID.
pub(crate) fn status_of(name: u64, side: Side) -> OrderStatusQuery {
    OrderStatusQuery {
        cl_ord_id: ClOrdId(name),
        order_id: OrderId(0),
        symbol: SymbolId(1),
        side,
        reserved: [0; 3],
    }
}

pub(crate) fn order_status(session: u32, request: OrderStatusQuery) -> Command {
    Command::order_status(SessionSlot(session), SeqNo(1), &request)
}

pub(crate) fn market_data(session: u32, symbol: u32, depth: u8) -> Command {
    let query = MarketDataQuery {
        md_req_id: MdReqId(77),
        symbol: SymbolId(symbol),
        depth,
        reserved: [0; 3],
    };
    Command::market_data(SessionSlot(session), SeqNo(5), &query)
}

/// A report as a line that a trader can read; sessions are letters.
pub(crate) fn line(report: &Report) -> String {
    let who = char::from(b'A' + report.session.0 as u8);
    let terms = |o: &OrderState| {
        let side = if o.side == Side::Buy { "buy" } else { "sell" };
        let at = if o.price == Price::NULL { "mkt".into() } else { o.price.to_string() };
        format!("{side} {}@{at}", o.qty)
    };
    let now =
        |o: &OrderState| format!("{:?}, filled {}, left {}", o.ord_status, o.cum_qty, o.leaves_qty);
    let text = match report.parse().unwrap() {
        ReportBody::New(r) => format!("New {} {}", r.order.cl_ord_id, terms(&r.order)),
        ReportBody::Trade(r) => {
            let role = if r.order.detail == b'Y' { "takes" } else { "makes" };
            let name = r.order.cl_ord_id;
            let match_id = r.trd_match_id;
            let what = format!("{}@{} in match {match_id}", r.last_qty, r.last_px);
            format!("Trade {name} {role} {what}: {}", now(&r.order))
        }
        ReportBody::Canceled(r) => {
            let reason = CancelReason::from_code(r.order.detail).unwrap();
            let name = r.order.cl_ord_id;
            let by = r.request_cl_ord_id;
            format!("Canceled {name} by {by} {reason:?}: {}", now(&r.order))
        }
        ReportBody::Replaced(r) => {
            let name = r.order.cl_ord_id;
            let was = r.orig_cl_ord_id;
            format!("Replaced {name} was {was} {}: {}", terms(&r.order), now(&r.order))
        }
        ReportBody::Rejected(r) => {
            let reason = OrderRejectReason::from_code(r.order.detail).unwrap();
            format!("Rejected {} {} {reason:?}", r.order.cl_ord_id, terms(&r.order))
        }
        ReportBody::CancelReject(r) => {
            let to = if r.response_to == b'1' { "cancel" } else { "replace" };
            let name = r.cl_ord_id;
            let orig = r.orig_cl_ord_id;
            let reason = r.reason;
            format!("CancelReject {name} {to} of {orig} {reason:?}, order {:?}", r.ord_status)
        }
        ReportBody::MassAction(r) => {
            let name = r.cl_ord_id;
            let what = format!("{:?} {:?}", r.response, r.reject_reason);
            format!("MassAction {name} report {} {what}: {} gone", r.report_id, r.total_affected)
        }
        ReportBody::Status(r) if r.order.ord_status == OrdStatus::Rejected => {
            let reason = OrderRejectReason::from_code(r.order.detail).unwrap();
            format!("Status {} {reason:?}", r.order.cl_ord_id)
        }
        ReportBody::Status(r) => {
            format!("Status {} {}: {}", r.order.cl_ord_id, terms(&r.order), now(&r.order))
        }
        other => format!("{other:?}"),
    };
    format!("{who} {text}")
}

/// Makes a test of each generic function named, for both implementations.
macro_rules! both {
    ($($name:ident),+ $(,)?) => {
        mod fast {
            $(#[test] fn $name() { super::$name::<gavel_book::Book>(); })+
        }
        mod naive {
            $(#[test] fn $name() { super::$name::<gavel_book::reference_book::ReferenceBook>(); })+
        }
    };
}
pub(crate) use both;
