//! A seeded search for the book in which one record reads the most orders and levels. Each book is
//! built from *heaps*, thousands of similar orders made from one seed, and gets random requests.
//!
//! The book itself asserts, under the feature `verify`, that no record reads more than its bound.
//! This search makes books that are larger than that bound, and keeps the heaps that cost most.

use crate::rules::limits_of;
use crate::support::{limit, spec};
use gavel_book::Book;
use gavel_contract::{BookPlan, Machine, OrderMachine, SessionOrders};
use gavel_types::*;

const STEP_REPORTS: u32 = 32;
const HEAP_ORDERS: u64 = 8_000;
const HEAPS: usize = 4;
const REQUESTS: usize = 60;
const STEERING: SessionSlot = SessionSlot(9);
const LATER: Nanos = Nanos(1_000_000);

/// A book under test. `worst` is the most orders and levels that one record has read.
struct Search {
    book: Book,
    index: u64,
    now: Nanos,
    worst: u64,
}

impl Search {
    fn apply(&mut self, command: Command) {
        self.index += 1;
        let stamp = Stamp { index: Index(self.index), term: Term(1), time: self.now };
        let before = self.book.reads();
        let mut reports = Vec::new();
        self.book.apply_whole(&LogRecord { stamp, command }, &mut reports);
        // A record may exceed its budget of reports by the trades of one all-or-none order.
        assert!(reports.len() <= 3 * STEP_REPORTS as usize + 2 * 257, "{command:?}");
        self.worst = self.worst.max(self.book.reads() - before);
    }

    fn enter(&mut self, session: SessionSlot, order: &NewOrder) {
        let order = NewOrder { cl_ord_id: ClOrdId(self.index), ..*order };
        self.apply(Command::new_order(session, SeqNo(1), &order));
    }

    fn set_phase(&mut self, symbol: SymbolId, phase: TradingPhase) {
        let asked =
            SetPhase { request_id: 1, reference: Price::NULL, symbol, phase, reserved: [0; 3] };
        self.apply(Command::set_phase(STEERING, SeqNo(1), &asked));
    }

    fn heap(&mut self, seed: u64) {
        let mut random = Random::new(seed);
        let session = SessionSlot(random.below(3) as u32);
        let order = any_order(&mut random, 10);
        let levels = random.pick(&[1, 30]);
        for n in 0..HEAP_ORDERS {
            let price =
                order.price.0 + (n % levels) as i64 * if order.side == Side::Buy { -1 } else { 1 };
            self.enter(session, &NewOrder { price: Price(price), ..order });
        }
    }

    fn request(&mut self, random: &mut Random) {
        let session = SessionSlot(random.below(3) as u32);
        let seq = SeqNo(1);
        let qty = random.pick(&[1, 15, 5_000, 10_000_000]);
        let order = any_order(random, qty);
        let symbol = order.symbol;
        let account = order.account;
        let reserved = [0; 5];
        match random.below(20) {
            0 => {
                let cl_ord_id = ClOrdId(1);
                let action = MassActionType::CancelOrders;
                let scope = random.pick(MassActionScope::ALL);
                let side = random.pick(&[0, b'1', b'2']);
                let asked =
                    MassAction { cl_ord_id, symbol, account, action, scope, side, reserved };
                self.apply(Command::mass_action(session, seq, &asked));
            }
            1 => {
                let scope = random.pick(KillScope::ALL);
                let target = 1 + random.below(2) as u32;
                for action in [KillAction::Suspend, KillAction::Reinstate] {
                    let asked = Kill { request_id: 1, target, scope, action, reserved: [0; 2] };
                    self.apply(Command::kill(STEERING, seq, &asked));
                }
            }
            2 if !self.book.owes_answer(STEERING) => {
                self.set_phase(symbol, random.pick(&[TradingPhase::Closed, TradingPhase::Halt]));
                self.set_phase(symbol, TradingPhase::Continuous);
            }
            3 => self.now = LATER,
            4..8 => {
                self.enter(session, &NewOrder { time_in_force: TimeInForce::Fok, ..plain(&order) })
            }
            8..10 => self.enter(
                session,
                &NewOrder { time_in_force: TimeInForce::Ioc, min_qty: Qty(qty), ..plain(&order) },
            ),
            _ => self.enter(session, &order),
        }
        for _ in 0..random.pick(&[0, 3, 200]) {
            self.apply(Command::tick());
        }
    }
}

/// An order without the attributes that only resting orders may have.
fn plain(order: &NewOrder) -> NewOrder {
    let NewOrder { symbol, account, stp, .. } = *order;
    NewOrder { symbol, account, stp, ..limit(0, order.side, order.qty.0, order.price.0) }
}

fn any_order(random: &mut Random, qty: u64) -> NewOrder {
    let side = random.pick(Side::ALL);
    let price = random.pick(&[50, 99, 100, 101, 150]);
    let order = NewOrder {
        symbol: SymbolId(random.pick(&[1, 1, 1, 2])),
        account: Account(random.below(3) as u32),
        stp: random.pick(StpInstruction::ALL),
        ..limit(0, side, qty, price)
    };
    match random.below(8) {
        0 => NewOrder { display_qty: Qty(qty.div_ceil(10_000)), ..order },
        1 => NewOrder { exec_inst: exec_inst::ALL_OR_NONE, qty: Qty(qty * 7), ..order },
        2 => NewOrder { ord_type: OrdType::StopLimit, stop_px: Price(100), ..order },
        3 => NewOrder { time_in_force: TimeInForce::Gtd, expire_time: LATER, ..order },
        4 => NewOrder { time_in_force: TimeInForce::Day, ..order },
        _ => order,
    }
}

/// Builds the book of these heaps, in a call phase or not, and sends requests. Returns the most
/// that a record has read.
fn cost_of(heaps: &[u64; HEAPS], random: &mut Random) -> u64 {
    let orders_max = HEAPS as u32 * HEAP_ORDERS as u32 + 1_000;
    let symbols = vec![spec(1, 1, 1), spec(2, 1, 1)];
    let plan = BookPlan {
        symbols,
        levels_max: 128,
        step_reports: STEP_REPORTS,
        ..BookPlan::for_orders(orders_max)
    };
    let mut search = Search { book: Book::new(&plan), index: 0, now: Nanos(1), worst: 0 };
    assert!(search.book.reads_max() * 2 < u64::from(orders_max), "a scan of the book would fail");
    search.set_phase(
        SymbolId(1),
        random.pick(&[TradingPhase::Continuous, TradingPhase::OpeningAuction]),
    );
    heaps.iter().for_each(|seed| search.heap(*seed));
    search.set_phase(SymbolId(1), TradingPhase::Continuous);
    (0..REQUESTS).for_each(|_| search.request(random));
    search.worst
}

/// Replaces one heap a round, and keeps it unless reads fall. Returns the most reads of a record.
fn search(seed: u64, rounds: u64) -> u64 {
    let mut random = Random::new(seed);
    let mut best = (0, [(); HEAPS].map(|()| random.below(1 << 40)));
    for _ in 0..rounds {
        let mut heaps = best.1;
        heaps[random.below(HEAPS as u64) as usize] = random.below(1 << 40);
        best = best.max((cost_of(&heaps, &mut random), heaps));
    }
    best.0
}

#[test]
fn no_record_reads_more_than_its_bound_in_the_costliest_books() {
    let worst = (1..=4).map(|seed| search(seed, 6)).max();
    println!("the costliest record read {worst:?}");
    assert!(worst > Some(1_000), "the search finds costly records");
}

#[test]
fn the_first_limit_of_an_account_without_orders_reads_no_order() {
    let plan = BookPlan { symbols: vec![spec(1, 1, 1)], ..BookPlan::for_orders(10_000) };
    let mut search = Search { book: Book::new(&plan), index: 0, now: Nanos(1), worst: 0 };
    let order = NewOrder { account: Account(1), ..limit(0, Side::Buy, 1, 50) };
    (0..HEAP_ORDERS).for_each(|_| search.enter(SessionSlot(0), &order));
    for (account, has_orders) in [(2, false), (1, true)] {
        let asked = SetRisk { orders_max: 5, ..limits_of(RiskScope::Account, account) };
        let before = search.book.reads();
        search.apply(Command::set_risk(STEERING, SeqNo(1), &asked));
        assert_eq!(search.book.is_recounting(), has_orders);
        assert_eq!(search.book.reads() > before, has_orders);
    }
}

#[test]
fn the_first_limit_of_an_account_reads_only_its_own_orders() {
    let plan = BookPlan { symbols: vec![spec(1, 1, 1)], ..BookPlan::for_orders(10_000) };
    let mut search = Search { book: Book::new(&plan), index: 0, now: Nanos(1), worst: 0 };
    let order = |account| NewOrder { account: Account(account), ..limit(0, Side::Buy, 1, 50) };
    for n in 0..HEAP_ORDERS {
        search.enter(SessionSlot(0), &order(if n % 2_000 == 7 { 2 } else { 1 }));
    }
    let asked = SetRisk { orders_max: 5, ..limits_of(RiskScope::Account, 2) };
    search.apply(Command::set_risk(STEERING, SeqNo(1), &asked));
    (0..2).for_each(|_| search.enter(SessionSlot(0), &order(2)));
    assert_eq!(u64::from(search.book.live_orders(SessionSlot(0))), HEAP_ORDERS + 1);
    assert!(search.worst < 100, "a record read {}", search.worst);
}

/// Searches from fresh seeds for a given time: `cargo xtask fuzz --seconds N costs`.
#[test]
fn fuzz_costs_are_bounded() {
    let ms = std::env::var("BOLERO_RANDOM_TEST_TIME_MS").ok().and_then(|ms| ms.parse().ok());
    let (time, started) =
        (std::time::Duration::from_millis(ms.unwrap_or(0)), std::time::Instant::now());
    let first = std::time::UNIX_EPOCH.elapsed().expect("it is later than 1970").as_nanos() as u64;
    for seed in first.. {
        // Printed first, so that a failure shows its seed.
        println!("seed {seed}");
        println!("the costliest record read {}", search(seed, if ms.is_some() { 10 } else { 1 }));
        if started.elapsed() >= time {
            break;
        }
    }
}
