//! Tests of saved states: their contents, restoring them, and older format versions.

mod refused;

use super::*;
use crate::snapshot_section_codec::{Section, SectionHead, put_rows, take_rows};
use crate::tables::ended_orders::EndedRow;
use crate::tables::orders::{Slot, flag};
use crate::test_fixtures::limit;
use alloc::vec;
use alloc::vec::Vec;
use gavel_contract::BadState;
use gavel_contract::{
    BookPlan, Machine, Outbox, SessionOrders, StateSink, StateSource, StepResult, SymbolSpec,
};
use gavel_types::limits::BURST;
use gavel_types::{
    BandAction, CancelOrder, Command, DefineSymbol, Index, Kill, KillAction, KillScope, LogRecord,
    NewOrder, OrdType, OrderId, Report, ReportBody, RiskScope, SeqNo, SetBands, SetPhase, SetRisk,
    Side, Stamp, StpInstruction, Term, TimeInForce, TradingPhase, exec_inst,
};
use std::assert_matches;

fn plan() -> BookPlan {
    let spec = |symbol| SymbolSpec {
        qty_scale: 0,
        stp: StpInstruction::Allow,
        protection: Price(0),
        symbol: SymbolId(symbol),
        name: format!("SYM{symbol}"),
        tick: Price(1),
        lot: Qty(2),
        price_min: Price(1),
        price_max: Price(1_000),
        qty_max: Qty(1_000),
    };
    BookPlan {
        symbols: vec![spec(1), spec(5)],
        levels_max: 3,
        sessions_max: 3,
        symbols_max: 4,
        accounts_max: 2,
        positions_max: 2,
        ..BookPlan::for_orders(12)
    }
}

/// An unbounded outbox.
#[derive(Default)]
struct Heap(Vec<Report>);

impl Outbox for Heap {
    fn free(&self) -> usize {
        BURST
    }
    fn push(&mut self, report: Report) {
        self.0.push(report);
    }
}

/// A book under test, and the index of its last record.
struct Harness {
    book: Book,
    index: u64,
}

impl Harness {
    fn of(book: Book) -> Self {
        Self { book, index: 0 }
    }

    fn run(&mut self, command: Command) -> Vec<Report> {
        self.index += 1;
        let time = Nanos(self.index * 1_000);
        let stamp = Stamp { index: Index(self.index), term: Term(1), time };
        let mut out = Heap::default();
        let progress = self.book.apply(&LogRecord { stamp, command }, &mut out);
        assert_eq!(progress, StepResult::Done);
        out.0
    }

    /// Enters an order and returns its OrderID.
    fn enter(&mut self, session: u32, order: NewOrder) -> OrderId {
        let reports = self.run(Command::new_order(SessionSlot(session), SeqNo(1), &order));
        match reports[0].parse().expect("a report has a meaning") {
            ReportBody::New(new) => new.order.order_id,
            other => panic!("{other:?}"),
        }
    }

    fn cancel(&mut self, session: u32, order_id: OrderId) {
        let request = CancelOrder {
            cl_ord_id: ClOrdId(99),
            orig_cl_ord_id: ClOrdId(0),
            order_id,
            symbol: SymbolId(1),
            side: Side::Buy,
            reserved: [0; 3],
        };
        let reports = self.run(Command::cancel(SessionSlot(session), SeqNo(1), &request));
        assert_matches!(reports[0].parse(), Ok(ReportBody::Canceled(_)), "it was live");
    }

    /// Runs an administrative command; panics unless the result is Done.
    fn steer(&mut self, command: Command) {
        let reports = self.run(command);
        let last = reports.last().expect("a command that steers is answered");
        let Ok(ReportBody::Steering(answer)) = last.parse() else { panic!("{last:?}") };
        assert_eq!(answer.result, gavel_types::SteeringResult::Done);
    }
}

const S: (SessionSlot, SeqNo) = (SessionSlot(2), SeqNo(1));

fn define(symbol: u32, tick: i64, price_max: i64) -> Command {
    let request = DefineSymbol {
        request_id: 1,
        tick: Price(tick),
        price_min: Price(1),
        price_max: Price(price_max),
        lot: Qty(2),
        qty_max: Qty(1_000),
        protection: Price(3),
        symbol: SymbolId(symbol),
        qty_scale: 2,
        stp: StpInstruction::CancelBoth,
        reserved: [0; 2],
    };
    Command::define_symbol(S.0, S.1, &request)
}

/// Sample risk limits, for tests to adjust.
fn limits(scope: RiskScope, target: u32) -> SetRisk {
    SetRisk {
        request_id: 1,
        qty_max: Qty(800),
        notional_max: 900_000,
        position_max: Qty(0),
        collar: Price(0),
        orders_max: 0,
        rate_per_s: 5,
        rate_burst: 3,
        duplicate_ms: 7,
        target,
        scope,
        reserved: [0; 3],
    }
}

fn kill(scope: KillScope, target: u32, action: KillAction) -> Command {
    Command::kill(S.0, S.1, &Kill { request_id: 1, target, scope, action, reserved: [0; 2] })
}

/// The fixture. Symbol 1 is in Continuous, with a band of 10 to 900 and a reference price of 100:
///
/// ```text
///       105  10/A7(4), a stop order with a limit of 110
///       101  6/B1(2)
///     ------
///       100  10/A1(0) 4+6/B3(3)      session, name, (slot)
///        99  10/A2(1), of account 70
/// ```
/// Symbol 5 has a bid of 10 at 50, all or none (B5, slot 5), and an ask of 10 at 60 that expires
/// and has an SMPID (A6, slot 6). Symbol 9 was added by a command, and is killed. Slots 8 and 7 are
/// free again, in this order; 9 is retired; 10 and 11 were never used. Session 1 and account 70
/// have limits, account 71 a kill switch; account 70's position in symbol 1 is tracked.
fn sound() -> Book {
    let mut harness = Harness::of(Book::new(&plan()));
    // Under these rules a party's last order is part of its row.
    let rules = gavel_types::RulesVersion(4);
    harness.book.take_regime(&gavel_types::Regime { rules, ..Default::default() }).unwrap();
    harness.book.orders.age(Slot(9), u32::MAX - 1);
    let (buy, sell) =
        (|name, price| limit(name, Side::Buy, price), |name, price| limit(name, Side::Sell, price));
    let of_5 = |order| NewOrder { symbol: SymbolId(5), ..order };
    harness.enter(0, buy(1, 100));
    harness.enter(0, NewOrder { account: Account(70), ..buy(2, 99) });
    harness.enter(1, sell(1, 101));
    harness.enter(1, NewOrder { display_qty: Qty(4), ..buy(3, 100) });
    let ord_type = OrdType::StopLimit;
    let stop_px = Price(105);
    harness.enter(0, NewOrder { ord_type, stop_px, ..buy(7, 110) });
    harness.enter(1, of_5(NewOrder { exec_inst: exec_inst::ALL_OR_NONE, ..buy(5, 50) }));
    let time_in_force = TimeInForce::Gtd;
    let expire_time = Nanos(1 << 40);
    harness.enter(0, of_5(NewOrder { time_in_force, expire_time, stp_id: 9, ..sell(6, 60) }));
    let ends: Vec<OrderId> = (20..23).map(|name| harness.enter(2, buy(name, 98))).collect();
    [2, 0, 1].into_iter().for_each(|at| harness.cancel(2, ends[at]));
    harness.steer(Command::set_risk(S.0, S.1, &limits(RiskScope::Session, 1)));
    let risk = SetRisk { position_max: Qty(700), ..limits(RiskScope::Account, 70) };
    harness.steer(Command::set_risk(S.0, S.1, &risk));
    harness.steer(kill(KillScope::Account, 71, KillAction::HaltTrading));
    let take = NewOrder { time_in_force: TimeInForce::Ioc, qty: Qty(4), ..buy(30, 101) };
    harness.enter(2, NewOrder { account: Account(70), ..take });
    harness.steer(define(9, 3, 500));
    harness.steer(kill(KillScope::Symbol, 9, KillAction::HaltTrading));
    let symbol = SymbolId(1);
    let action = BandAction::Halt;
    let low = Price(10);
    let high = Price(900);
    let dynamic = Price(50);
    let bands = SetBands { request_id: 1, low, high, dynamic, symbol, action, reserved: [0; 3] };
    harness.steer(Command::set_bands(S.0, S.1, &bands));
    let reference = Price(100);
    let phase = TradingPhase::Continuous;
    let phase = SetPhase { request_id: 1, reference, symbol, phase, reserved: [0; 3] };
    harness.steer(Command::set_phase(S.0, S.1, &phase));
    harness.book.counters.mass = 2;
    harness.book.verify();
    harness.book
}

fn saved(book: &Book) -> Vec<u8> {
    let mut bytes = Vec::new();
    book.save(&mut bytes);
    bytes
}

fn restored(plan: &BookPlan, bytes: &[u8]) -> Book {
    let mut book = Book::new(plan);
    let mut left = bytes;
    book.restore(&mut left).expect("what was saved is a state");
    assert_eq!(left.len(), 0, "what was written is read");
    book.verify();
    book
}

/// A saved state, taken apart.
#[derive(Debug)]
struct Parts {
    head: Head,
    head2: Head2,
    symbols: Vec<SymbolRow>,
    generations: Vec<u32>,
    freed: Vec<u32>,
    orders: Vec<OrderRow>,
    extras: Vec<ExtraRow>,
    entered: Vec<u32>,
    sessions: Vec<PartyRow>,
    accounts: Vec<PartyRow>,
    positions: Vec<PositionRow>,
    ended: Vec<EndedRow>,
    forgetful: Vec<u32>,
}

fn put<T: IntoBytes + Immutable + Copy>(out: &mut Vec<u8>, section: Section, rows: &[T]) {
    put_rows(out, section, rows.len() as u32, rows.iter().copied());
}

impl Parts {
    fn of(bytes: &[u8]) -> Self {
        fn rows<T: FromBytes + IntoBytes + Copy>(
            from: &mut &[u8],
            section: Section,
            count: u32,
        ) -> Vec<T> {
            let mut rows = Vec::new();
            take_rows(from, section, count, |part: &[T]| {
                rows.extend(part);
                Ok(())
            })
            .expect("it is a section");
            rows
        }
        let mut from = bytes;
        let mut head = Head::new_zeroed();
        let mut head2 = Head2::new_zeroed();
        from.take(head.as_mut_bytes()).expect("there is a head");
        from.take(head2.as_mut_bytes()).expect("there is another");
        let parts = Self {
            head,
            head2,
            symbols: rows(&mut from, Section::Symbols, head.symbols),
            generations: rows(&mut from, Section::Generations, head.used),
            freed: rows(&mut from, Section::Freed, head.freed),
            orders: rows(&mut from, Section::Orders, head.live),
            extras: rows(&mut from, Section::Extras, head2.extras),
            entered: rows(&mut from, Section::Entered, head.live),
            sessions: rows(&mut from, Section::Sessions, head2.sessions),
            accounts: rows(&mut from, Section::Accounts, head2.accounts),
            positions: rows(&mut from, Section::Positions, head2.positions),
            ended: rows(&mut from, Section::Ended, head2.ended),
            forgetful: rows(&mut from, Section::Forgetful, head2.forgetful),
        };
        assert_eq!(from.len(), 0, "there is nothing else");
        parts
    }

    fn bytes(&self) -> Vec<u8> {
        let mut out = self.head.as_bytes().to_vec();
        out.put(self.head2.as_bytes());
        put(&mut out, Section::Symbols, &self.symbols);
        put(&mut out, Section::Generations, &self.generations);
        put(&mut out, Section::Freed, &self.freed);
        put(&mut out, Section::Orders, &self.orders);
        put(&mut out, Section::Extras, &self.extras);
        put(&mut out, Section::Entered, &self.entered);
        put(&mut out, Section::Sessions, &self.sessions);
        put(&mut out, Section::Accounts, &self.accounts);
        put(&mut out, Section::Positions, &self.positions);
        put(&mut out, Section::Ended, &self.ended);
        put(&mut out, Section::Forgetful, &self.forgetful);
        out
    }

    /// Clears the order history, and marks every session's history as incomplete.
    fn forget(&mut self) {
        self.ended.clear();
        self.forgetful = vec![0, 1, 2];
        self.head2.ended = 0;
        self.head2.forgetful = 3;
    }

    /// The size in bytes of each section's rows.
    fn sizes(&self) -> [usize; 11] {
        [
            self.symbols.as_bytes().len(),
            self.generations.as_bytes().len(),
            self.freed.as_bytes().len(),
            self.orders.as_bytes().len(),
            self.extras.as_bytes().len(),
            self.entered.as_bytes().len(),
            self.sessions.as_bytes().len(),
            self.accounts.as_bytes().len(),
            self.positions.as_bytes().len(),
            self.ended.as_bytes().len(),
            self.forgetful.as_bytes().len(),
        ]
    }
}

#[test]
fn a_saved_state_has_the_expected_rows() {
    let bytes = saved(&sound());
    let parts = Parts::of(&bytes);
    assert_eq!(parts.bytes(), bytes);
    assert_eq!(parts.generations, [1, 1, 1, 1, 1, 1, 1, 2, 3, u32::MAX]);
    assert_eq!(parts.freed, [8, 7]);
    let slots: Vec<u32> = parts.orders.iter().map(|row| row.slot).collect();
    assert_eq!(slots, [0, 3, 1, 2, 4, 5, 6], "best first: bids, asks, stops; then another symbol");
    let slots: Vec<u32> = parts.extras.iter().map(|row| row.slot).collect();
    assert_eq!(slots, [3, 4, 6]);
    assert_eq!(parts.entered, [0, 1, 4, 6, 2, 3, 5]);
    let symbols: Vec<u32> = parts.symbols.iter().map(|row| row.symbol.0).collect();
    assert_eq!(symbols, [1, 5, 9]);
    let killed: Vec<u8> = parts.symbols.iter().map(|row| row.is_killed).collect();
    assert_eq!(killed, [0, 0, 1]);
    let parties = |rows: &[PartyRow]| rows.iter().map(|row| row.party).collect::<Vec<_>>();
    assert_eq!((parties(&parts.sessions), parties(&parts.accounts)), (vec![1], vec![70, 71]));
    assert_eq!(parts.accounts[0].has_last, 1, "an order of it passed");
    let position = PositionRow { account: 0, place: 0, net_low: 4, net_high: 0 };
    assert_eq!(parts.positions, [position]);
    assert_eq!((parts.head2.entries, parts.head2.is_armed), (1, 1));
    assert_eq!(parts.head2.is_venue_killed, 0);
}

#[test]
fn a_book_that_is_restored_is_the_book_that_was_saved() {
    let book = sound();
    let bytes = saved(&book);
    let twin = restored(&plan(), &bytes);
    assert_eq!(saved(&twin), bytes);
    assert_eq!(twin.counters, book.counters);
    let known = |book: &Book| book.orders.order(Slot(1)).is(flag::RISK_TRACKED);
    assert!(known(&book) && known(&twin), "RISK_TRACKED follows from the accounts");
    // Both books take slots in the same order, with the same OrderIDs: freed ones, then unused
    // ones. The orders come from session 2, which has no risk limits.
    let mut desks = [Harness::of(book), Harness::of(twin)];
    for (generation, slot) in [(3, 8), (2, 7), (1, 10), (1, 11)] {
        for harness in &mut desks {
            harness.index = 1_000 + slot;
            let id = harness.enter(2, limit(100 + slot, Side::Buy, 100));
            assert_eq!(id, OrderId(generation << 32 | slot));
        }
    }
    let [book, twin] = desks.map(|harness| harness.book);
    assert!(book.orders.is_full() && twin.orders.is_full(), "a slot that is used up stays so");
    assert_eq!(saved(&twin), saved(&book));
}

#[test]
fn an_empty_book_and_a_full_one_are_restored() {
    let plan = BookPlan { orders_max: 3, ..plan() };
    let mut harness = Harness::of(Book::new(&plan));
    for name in 0..=3 {
        let bytes = saved(&harness.book);
        assert_eq!(saved(&restored(&plan, &bytes)), bytes);
        if name < 3 {
            harness.enter(0, limit(name, Side::Buy, 100));
        }
    }
}

/// A definition that a command changed takes precedence over the plan's.
#[test]
fn a_symbol_of_the_plan_that_was_changed_is_restored_as_it_was_changed() {
    let mut harness = Harness::of(Book::new(&plan()));
    harness.steer(define(5, 7, 994));
    let order = |price| NewOrder { symbol: SymbolId(5), ..limit(1, Side::Buy, price) };
    let bytes = saved(&harness.book);
    let book = restored(&plan(), &bytes);
    assert_eq!(saved(&book), bytes);
    let mut harness = Harness { book, ..harness };
    let command = Command::new_order(SessionSlot(0), SeqNo(1), &order(100));
    let reports = harness.run(command);
    assert_matches!(reports[0].parse(), Ok(ReportBody::Rejected(_)), "100 is no 7 times n");
    harness.enter(0, order(994));
    let bytes = saved(&harness.book);
    assert_eq!(saved(&restored(&plan(), &bytes)), bytes);
}

/// Version 1 holds only plain orders, worst bids first, and the plan's symbols.
#[test]
fn a_state_of_version_1_is_read_and_saved_as_this_version() {
    let mut harness = Harness::of(Book::new(&plan()));
    for (session, name, side, price) in
        [(0, 1, Side::Buy, 100), (1, 2, Side::Buy, 99), (1, 3, Side::Sell, 101)]
    {
        harness.enter(session, NewOrder { account: Account(70), ..limit(name, side, price) });
    }
    let gone = harness.enter(0, limit(4, Side::Buy, 98));
    harness.cancel(0, gone);
    let now = saved(&harness.book);
    let mut parts = Parts::of(&now);
    parts.head.version = 1;
    let rows: Vec<SymbolRow1> = harness.book.books.iter().map(SymbolRow1::of).collect();
    parts.orders.swap(0, 1);
    let mut bytes = parts.head.as_bytes().to_vec();
    put(&mut bytes, Section::Symbols, &rows);
    put(&mut bytes, Section::Generations, &parts.generations);
    put(&mut bytes, Section::Freed, &parts.freed);
    put(&mut bytes, Section::Orders, &parts.orders);
    put(&mut bytes, Section::Entered, &parts.entered);
    let book = restored(&plan(), &bytes);
    let key = |session: SessionSlot| u64::from(session.0);
    assert_eq!(book.digest(&key), harness.book.digest(&key));
    // Version 1 did not store the time.
    let mut parts = Parts::of(&now);
    parts.head2.now = 0;
    parts.forget();
    assert_eq!(saved(&book), parts.bytes());
    let mut changed = bytes.clone();
    // Corrupt the lot size of the first symbol.
    changed[size_of::<Head>() + size_of::<SectionHead>() + 16] ^= 1;
    let refused = Book::new(&plan()).restore(&mut changed.as_slice());
    assert_eq!(refused, Err(BadState::new("the saved symbols do not match the configured ones")));
    for end in 0..bytes.len() {
        let refused = Book::new(&plan()).restore(&mut &bytes[..end]).unwrap_err();
        assert_eq!(refused.what, "the state ends early", "{end}");
    }
}

/// Version 2 is version 3 without the order history.
#[test]
fn a_state_of_version_2_is_read_without_order_history() {
    let now = saved(&sound());
    let mut parts = Parts::of(&now);
    parts.head.version = 2;
    parts.ended.clear();
    parts.forgetful.clear();
    parts.head2.ended = 0;
    parts.head2.forgetful = 0;
    let bytes = parts.bytes();
    // Version 2 lacks the last two sections.
    let bytes = &bytes[..bytes.len() - 2 * size_of::<SectionHead>()];
    let book = restored(&plan(), bytes);
    let mut parts = Parts::of(&now);
    parts.forget();
    assert_eq!(saved(&book), parts.bytes());
    let mut past = Vec::new();
    book.show_past(&mut past);
    assert_eq!(past, [], "so that a digest of then is the digest now");
}

#[test]
#[should_panic(expected = "a state is restored into a new book")]
fn a_book_in_use_is_not_overwritten() {
    let bytes = saved(&sound());
    let _ = sound().restore(&mut bytes.as_slice());
}
