//! Tests that need access to the naive book's internals.

use super::*;
use gavel_contract::SymbolSpec;
use gavel_types::{ClOrdId, NewOrder, ReportBody, SeqNo, StpInstruction, TimeInForce};
use std::assert_matches;

fn symbol() -> SymbolSpec {
    SymbolSpec {
        symbol: SymbolId(1),
        name: "SYM1".into(),
        tick: Price(1),
        lot: Qty(1),
        price_min: Price(1),
        price_max: Price(1 << 40),
        qty_max: Qty(1_000),
        qty_scale: 0,
        stp: StpInstruction::Allow,
        protection: Price(0),
    }
}

fn bid(name: u64, price: i64, time_in_force: TimeInForce) -> NewOrder {
    NewOrder {
        time_in_force,
        ..NewOrder::limit(ClOrdId(name), SymbolId(1), Side::Buy, Qty(10), Price(price))
    }
}

fn run(book: &mut ReferenceBook, order: &NewOrder) -> Vec<Report> {
    let mut out = Vec::<Report>::new();
    let command = Command::new_order(SessionSlot(0), SeqNo(1), order);
    let record = LogRecord { stamp: book.stamp, command };
    assert_eq!(book.apply(&record, &mut out), StepResult::Done);
    book.verify();
    out
}

/// No test runs long enough to exhaust a slot's generations, so the slot starts near the last one.
#[test]
fn the_naive_book_gives_up_a_slot_whose_generation_is_used_up() {
    let plan = BookPlan { symbols: alloc::vec![symbol()], ..BookPlan::for_orders(2) };
    let mut book = ReferenceBook::new(&plan);
    book.generations[0] = u32::MAX - 2;
    let mut ids = Vec::new();
    for _ in 0..4 {
        let reports = run(&mut book, &bid(1, 100, TimeInForce::Ioc));
        let Ok(ReportBody::Canceled(canceled)) = reports[1].parse() else { panic!("{reports:?}") };
        ids.push((canceled.order.order_id.0 >> 32, canceled.order.order_id.0 as u32));
    }
    let end = u64::from(u32::MAX);
    assert_eq!(ids, [(end - 2, 0), (end - 1, 0), (1, 1), (2, 1)]);
}

/// Each line is a bid's price and the total number of pages after it. A group is price / 64.
#[test]
fn pages_are_counted_as_a_trie_would_have_them() {
    let plan = BookPlan { symbols: alloc::vec![symbol()], ..BookPlan::for_orders(20) };
    let mut book = ReferenceBook::new(&plan);
    assert_eq!(book.pages(), 0);
    let lines = [
        (64, 1),          // group 1
        (127, 1),         // group 1 again
        (128, 3),         // group 2: a level-1 inner page joins groups 1 and 2
        (63, 4),          // group 0, under the same inner page
        (64 * 63, 5),     // group 63, under the same inner page
        (64 * 64, 7),     // group 64: adds a level-2 inner page
        (64 * 65, 9),     // group 65: a level-1 inner page joins groups 64 and 65
        (64 * 4_096, 11), // group 4096: adds a level-3 inner page
    ];
    for (name, (price, pages)) in lines.into_iter().enumerate() {
        run(&mut book, &bid(name as u64, price, TimeInForce::Gtc));
        assert_eq!(book.pages(), pages, "{price}");
    }
}

/// A later version may add record kinds; such a record must still advance the time.
#[test]
fn a_record_of_an_unknown_kind_only_moves_the_time() {
    let plan = BookPlan { symbols: alloc::vec![symbol()], ..BookPlan::for_orders(2) };
    let mut book = ReferenceBook::new(&plan);
    let order = NewOrder { expire_time: Nanos(5), ..bid(1, 100, TimeInForce::Gtd) };
    assert_eq!(run(&mut book, &order).len(), 1);
    let command = Command { kind: 200, ..Command::tick() };
    let stamp = Stamp { time: Nanos(5), ..book.stamp };
    let mut out = Vec::<Report>::new();
    assert_eq!(book.apply(&LogRecord { stamp, command }, &mut out), StepResult::Done);
    assert_matches!(out[0].parse(), Ok(ReportBody::Canceled(_)), "{:?}", out);
    assert_eq!(out.len(), 1);
}
