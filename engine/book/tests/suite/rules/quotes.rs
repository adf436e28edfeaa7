//! Examples for RULES.md, "Quotes".

use super::*;
use TradingPhase::{Continuous, Halt, OpeningAuction};
use gavel_contract::Quote;

/// The account that quotes.
pub(super) const MAKER: u32 = 7;

pub(super) const LEFT_OUT: QuoteSide = QuoteSide::LEFT_OUT;

const DONE: &str = "J steered Done 0";

pub(super) fn at(size: u64, price: i64) -> QuoteSide {
    QuoteSide::new(Qty(size), Price(price))
}

/// An entry for symbol 1, without options.
pub(super) fn quote_of(bid: QuoteSide, ask: QuoteSide) -> Quote {
    let entry = QuoteEntry::new(SymbolId(1), bid, ask);
    Quote { entry, account: Account(MAKER), options: 0, may_add: true }
}

pub(super) fn in_symbol(quote: Quote, symbol: u32) -> Quote {
    Quote { entry: QuoteEntry { symbol: SymbolId(symbol), ..quote.entry }, ..quote }
}

/// Writes the ClOrdIDs of quotes as "bid" and "ask", and outside symbol 1 as "bid2" and so on.
pub(super) fn named(mut lines: Vec<String>) -> Vec<String> {
    for (symbol, suffix) in [(1, ""), (2, "2"), (3, "3")] {
        for (side, word) in [(Side::Buy, "bid"), (Side::Sell, "ask")] {
            let id = ClOrdId::of_quote(SymbolId(symbol), side).to_string();
            lines.iter_mut().for_each(|it| *it = it.replace(&id, &format!("{word}{suffix}")));
        }
    }
    lines
}

impl<M: Subject> Harness<M> {
    /// Applies one entry in a record of its own, with a full outbox.
    pub(super) fn quote(&mut self, session: u32, quote: Quote) -> Vec<String> {
        let reports = self.record(Command::tick(), |machine, record, out| {
            assert_eq!(machine.advance(record.stamp, out), StepResult::Done);
            out.free = 0;
            machine.quote(record.stamp, SessionSlot(session), &quote, out)
        });
        named(reports.iter().map(line).collect())
    }

    fn disconnect(&mut self, session: SessionSlot) -> Vec<String> {
        let reports = self.record(Command::tick(), |machine, record, out| {
            assert_eq!(machine.advance(record.stamp, out), StepResult::Done);
            machine.cancel_quotes(record.stamp, session, CancelReason::CancelOnDisconnect, out)
        });
        named(reports.iter().map(line).collect())
    }

    /// Applies timer records until no work is left.
    pub(super) fn finish_work(&mut self) -> Vec<String> {
        let mut lines = Vec::new();
        while self.machine.due() == Nanos(0) {
            lines.extend(self.run(Command::tick()));
        }
        named(lines)
    }
}

fn the_size_is_what_shall_rest<M: Subject>() {
    let mut harness = Harness::<M>::new();
    assert_eq!(harness.quote(A, quote_of(at(80, 100), LEFT_OUT)), ["A new bid 80@100"]);
    harness.enter(B, sell(1, 30, 100));
    let lines = harness.quote(A, quote_of(at(80, 99), LEFT_OUT));
    assert_eq!(lines, ["A canceled bid Requested", "A new bid 80@99"]);
    assert_eq!(harness.depth(), [(99, 80)]);
}

fn only_its_options_decide_whether_an_updated_quote_may_trade<M: Subject>() {
    let plain = Conventions::default();
    for (conventions, options, trades) in [
        (Conventions { post_only_on_entry_only: true, ..plain }, quote_option::POST_ONLY, false),
        (Conventions { refuse_replace_that_trades: true, ..plain }, 0, true),
    ] {
        let mut harness = Harness::<M>::with(conventions);
        harness.rest(&[(B, sell(1, 5, 101))]);
        harness.quote(A, Quote { options, ..quote_of(at(5, 100), LEFT_OUT) });
        harness.quote(A, Quote { options, ..quote_of(at(5, 101), LEFT_OUT) });
        assert_eq!(harness.live().is_empty(), trades);
    }
}

fn a_smaller_size_keeps_the_place_in_the_queue_and_a_larger_one_loses_it<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.quote(A, quote_of(at(80, 100), LEFT_OUT));
    harness.rest(&[(B, buy(1, 5, 100))]);
    let lines = harness.quote(A, quote_of(at(60, 100), LEFT_OUT));
    assert_eq!(lines, ["A replaced bid 60@100 was bid left 60"]);
    harness.quote(A, quote_of(at(60, 100), LEFT_OUT));
    assert_eq!(named(harness.live()), ["Abid buy 60+0@100", "B1 buy 5+0@100"]);
    let lines = harness.quote(A, quote_of(at(90, 100), LEFT_OUT));
    assert_eq!(lines, ["A replaced bid 90@100 was bid left 90"]);
    assert_eq!(named(harness.live()), ["B1 buy 5+0@100", "Abid buy 90+0@100"]);
}

fn a_refill_loses_the_place_in_the_queue<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.quote(A, quote_of(at(80, 100), LEFT_OUT));
    harness.rest(&[(B, buy(1, 5, 100))]);
    harness.enter(C, sell(1, 30, 100));
    let lines = harness.quote(A, quote_of(at(40, 100), LEFT_OUT));
    assert_eq!(lines, ["A replaced bid 70@100 was bid left 40"]);
    assert_eq!(named(harness.live()), ["Abid buy 40+0@100", "B1 buy 5+0@100"]);
    harness.quote(A, quote_of(at(80, 100), LEFT_OUT));
    assert_eq!(named(harness.live()), ["B1 buy 5+0@100", "Abid buy 80+0@100"]);
}

fn the_refill_of_a_filled_quote_is_no_duplicate<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.risk(SetRisk { duplicate_ms: 1_000, ..limits_of(RiskScope::Account, MAKER) });
    for name in 1..=2 {
        assert_eq!(harness.quote(A, quote_of(at(5, 100), LEFT_OUT)), ["A new bid 5@100"]);
        harness.enter(B, sell(name, 5, 100));
    }
    assert_eq!(harness.enter(A, of_account(buy(1, 5, 100), MAKER)), ["A new 1 5@100"]);
    assert_eq!(harness.enter(A, of_account(buy(2, 5, 100), MAKER)), ["A rejected 2 RiskDuplicate"]);
}

fn a_new_bid_never_meets_the_makers_old_ask<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.define(DefineSymbol { stp: StpInstruction::CancelBoth, ..definition() });
    harness.quote(A, quote_of(at(5, 100), at(5, 102)));
    assert_eq!(
        harness.quote(A, quote_of(at(5, 103), at(5, 105))),
        ["A replaced ask 5@105 was ask left 5", "A replaced bid 5@103 was bid left 5"]
    );
    assert_eq!(
        harness.quote(A, quote_of(at(5, 97), at(5, 99))),
        ["A replaced bid 5@97 was bid left 5", "A replaced ask 5@99 was ask left 5"]
    );
    assert_eq!(
        harness.quote(A, quote_of(at(5, 99), QuoteSide::CANCEL)),
        ["A canceled ask Requested", "A replaced bid 5@99 was bid left 5"]
    );
}

fn a_stop_that_one_side_triggers_never_meets_the_old_quote_of_the_other<M: Subject>() {
    let cases = [
        (sell(1, 1, 101), stop(buy(1, 5, 0), 101), quote_of(at(1, 101), QuoteSide::CANCEL)),
        (buy(1, 1, 99), stop(sell(1, 5, 0), 99), quote_of(QuoteSide::CANCEL, at(1, 99))),
    ];
    for (resting, stop, update) in cases {
        let mut harness = Harness::<M>::new();
        harness.quote(A, quote_of(at(5, 97), at(5, 103)));
        harness.rest(&[(B, resting), (C, stop)]);
        let lines = harness.quote(A, update);
        assert_eq!(lines.last().unwrap(), "C canceled 1 NoLiquidity", "{lines:?}");
    }
}

fn a_crossed_entry_is_refused_and_takes_its_quotes_away<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.quote(A, quote_of(at(5, 100), at(5, 102)));
    assert_eq!(
        harness.quote(A, quote_of(at(5, 102), at(5, 100))),
        [
            "A rejected bid UnsupportedOrderCharacteristic",
            "A canceled bid Requested",
            "A rejected ask UnsupportedOrderCharacteristic",
            "A canceled ask Requested",
        ]
    );
    // A side that is left out counts with its live quote, and stays.
    harness.quote(A, quote_of(LEFT_OUT, at(5, 102)));
    let lines = harness.quote(A, quote_of(at(5, 102), LEFT_OUT));
    assert_eq!(lines, ["A rejected bid UnsupportedOrderCharacteristic"]);
    assert_eq!(named(harness.live()), ["Aask sell 5+0@102"]);
}

fn a_refused_update_does_not_leave_the_old_price<M: Subject>() {
    let mut harness = Harness::<M>::new();
    let updates = [
        (at(20, 101), "A refused bid2 InvalidPriceIncrement"),
        (at(15, 100), "A refused bid2 IncorrectQuantity"),
        (at(510, 95), "A refused bid2 IncorrectQuantity"),
    ];
    for (update, refusal) in updates {
        harness.quote(A, in_symbol(quote_of(at(20, 100), at(20, 110)), 2));
        let lines = harness.quote(A, in_symbol(quote_of(update, LEFT_OUT), 2));
        assert_eq!(lines, [refusal, "A canceled bid2 Requested"]);
        assert_eq!(named(harness.live()), ["Aask2 sell 20+0@110"]);
    }
}

fn the_price_zero_is_a_price_and_only_the_size_zero_cancels<M: Subject>() {
    let mut harness = Harness::<M>::new();
    let definition = DefineSymbol { price_min: Price(-10), ..definition() };
    harness.set(Amendment::Specify { definition, product: Product::default(), cancels: false });
    assert_eq!(
        harness.quote(A, quote_of(at(5, -1), at(5, 0))),
        ["A new bid 5@-1", "A new ask 5@0"]
    );
    assert_eq!(named(harness.enter(B, buy(1, 2, 0)))[2], "A trade ask 2@0 left 3 N");
    assert_eq!(harness.quote(A, quote_of(LEFT_OUT, at(0, 0))), ["A canceled ask Requested"]);
    assert_eq!(harness.quote(A, quote_of(LEFT_OUT, at(0, 0))), [""; 0]);
}

fn a_firm_without_quota_changes_quotes_but_adds_none<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.quote(A, quote_of(at(5, 100), LEFT_OUT));
    assert_eq!(
        harness.quote(A, Quote { may_add: false, ..quote_of(at(5, 99), at(5, 102)) }),
        ["A replaced bid 5@99 was bid left 5", "A rejected ask BookFull"]
    );
}

fn a_quote_can_be_cancelled_but_not_replaced_as_an_order<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.quote(A, quote_of(at(5, 100), LEFT_OUT));
    let id = ClOrdId::of_quote(SymbolId(1), Side::Buy).0;
    assert_eq!(harness.replace(A, replace_of(1, id, 4, 100)), ["A refused 1 Unsupported"]);
    let lines = named(harness.cancel(A, cancel_of(2, id, Side::Buy)));
    assert_eq!(lines, ["A canceled bid Requested by 2"]);
}

fn a_halt_ends_all_quotes_and_an_auction_those_with_the_option<M: Subject>() {
    let mut harness = Harness::<M>::new();
    let until_auction =
        Quote { options: quote_option::UNTIL_AUCTION, ..quote_of(at(5, 100), at(5, 102)) };
    harness.quote(A, until_auction);
    harness.quote(B, quote_of(at(5, 99), LEFT_OUT));
    harness.rest(&[(C, inst(buy(1, 5, 98), exec_inst::PROTECTED))]);
    let lines = named(harness.phase(OpeningAuction, None));
    assert_eq!(lines, [DONE, "A canceled ask Expired", "A canceled bid Expired"]);
    let lines = harness.quote(A, until_auction);
    assert_eq!(lines, ["A rejected bid ExchangeClosed", "A rejected ask ExchangeClosed"]);
    assert_eq!(named(harness.phase(Halt, None)), [DONE, "B canceled bid Expired"]);
    assert_eq!(harness.live(), ["C1 buy 5+0@98"]);
}

fn a_quote_that_is_updated_in_an_uncross_ends_after_it<M: Subject>() {
    let mut harness = Harness::<M>::of(BookPlan { step_reports: 8, ..plan() });
    harness.phase(OpeningAuction, None);
    harness.quote(A, quote_of(at(20, 100), LEFT_OUT));
    (1..=8).for_each(|name| harness.rest(&[(B, sell(name, 1, 100))]));
    harness.phase(Continuous, None);
    let lines = harness.quote(A, quote_of(at(20, 90), LEFT_OUT));
    assert!(lines.contains(&"A rejected bid ExchangeClosed".into()), "{lines:?}");
    let lines = harness.finish_work();
    assert!(lines.contains(&"A trade bid 1@100 left 12 N".into()), "{lines:?}");
    assert!(lines.contains(&"A canceled bid Expired".into()), "{lines:?}");
    assert_eq!(harness.live(), [""; 0]);
}

fn a_side_that_trades_goes_on_after_its_entry_if_the_budget_is_used_up<M: Subject>() {
    // An entry may make two reports.
    let mut harness = Harness::<M>::of(BookPlan { step_reports: 64, ..plan() });
    harness.rest(&[(B, sell(1, 1, 100)), (B, sell(2, 1, 100))]);
    harness.quote(A, quote_of(at(2, 100), at(5, 102)));
    let live = harness.machine.live();
    let deferred: Vec<Side> = live.iter().filter(|it| it.is_deferred).map(|it| it.side).collect();
    assert_eq!(deferred, [Side::Buy]);
    assert_eq!(harness.finish_work().last().unwrap(), "B trade 2 1@100 left 0 N");
    assert_eq!(named(harness.live()), ["Aask sell 5+0@102"]);
}

fn a_quote_cancel_and_a_disconnect_leave_other_orders_alone<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.rest(&[(A, buy(1, 5, 90)), (A, inst(buy(2, 5, 89), exec_inst::PROTECTED))]);
    for session in [A, B, C] {
        harness.quote(session, quote_of(at(5, 100), LEFT_OUT));
    }
    let request = Command::quote_cancel(SessionSlot(A), SeqNo(1), &crate::support::all_orders(3));
    let lines = named(harness.run(request));
    assert_eq!(lines, ["A canceled bid MassAction by 3", "A mass Completed 1"]);
    assert_eq!(harness.disconnect(SessionSlot(C)), ["C canceled bid CancelOnDisconnect"]);
    assert_eq!(harness.disconnect(SessionSlot::NONE), ["B canceled bid CancelOnDisconnect"]);
    assert_eq!(harness.live(), ["A1 buy 5+0@90", "A2 buy 5+0@89"]);
}

examples!(
    the_size_is_what_shall_rest,
    only_its_options_decide_whether_an_updated_quote_may_trade,
    a_smaller_size_keeps_the_place_in_the_queue_and_a_larger_one_loses_it,
    a_refill_loses_the_place_in_the_queue,
    the_refill_of_a_filled_quote_is_no_duplicate,
    a_new_bid_never_meets_the_makers_old_ask,
    a_stop_that_one_side_triggers_never_meets_the_old_quote_of_the_other,
    a_crossed_entry_is_refused_and_takes_its_quotes_away,
    a_refused_update_does_not_leave_the_old_price,
    the_price_zero_is_a_price_and_only_the_size_zero_cancels,
    a_firm_without_quota_changes_quotes_but_adds_none,
    a_quote_can_be_cancelled_but_not_replaced_as_an_order,
    a_halt_ends_all_quotes_and_an_auction_those_with_the_option,
    a_quote_that_is_updated_in_an_uncross_ends_after_it,
    a_side_that_trades_goes_on_after_its_entry_if_the_budget_is_used_up,
    a_quote_cancel_and_a_disconnect_leave_other_orders_alone,
);
