//! Examples for RULES.md, "Auction orders".

use super::*;
use TradingPhase::{Closed, ClosingAuction, Continuous, Halt, OpeningAuction};
use exec_inst::{AT_CLOSE, AT_OPEN};

fn a_market_order_trades_first_and_an_opening_order_ends_with_its_auction<M: Subject>() {
    let mut harness = Harness::<M>::new();
    let at_open = inst(day(buy(1, 5, 101)), AT_OPEN);
    assert_eq!(harness.enter(A, at_open), ["A rejected 1 ExchangeClosed"]);
    harness.phase(OpeningAuction, Some(100));
    harness.rest(&[(A, at_open), (B, market(buy(1, 5, 0))), (C, sell(1, 5, 100))]);
    assert_eq!(harness.depth(), [(101, 5), (100, 5)]);
    let told = harness.machine.indicative(SymbolId(1), false).unwrap();
    assert_eq!((told.paired, told.side, told.surplus), (Qty(5), Side::Buy, Qty(5)));
    assert_eq!(
        harness.phase(Continuous, None),
        [
            "B trade 1 5@100 left 0 N",
            "C trade 1 5@100 left 0 N",
            "A canceled 1 Expired",
            "J steered Done 1"
        ]
    );
}

fn a_closing_order_is_dormant_until_its_auction<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.rest(&[(B, sell(1, 5, 100)), (A, inst(day(buy(1, 5, 100)), AT_CLOSE))]);
    assert_eq!(harness.depth(), [(100, 5)]);
    assert_eq!(harness.replace(A, replace_of(2, 1, 5, 100)), ["A refused 2 Unsupported"]);
    assert_eq!(harness.phase(ClosingAuction, None), ["A triggered 1 5@100", "J steered Done 0"]);
    assert_eq!(harness.phase(Closed, None)[0], "A trade 1 5@100 left 0 N");
}

fn market_orders_outlast_a_halt_and_trade_at_the_reference<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.phase(OpeningAuction, Some(100));
    harness.rest(&[(A, market(buy(1, 5, 0))), (B, market(sell(1, 5, 0)))]);
    assert_eq!(harness.phase(Halt, None), ["J steered Done 0"]);
    assert_eq!(harness.phase(Continuous, None)[0], "A trade 1 5@100 left 0 N");
}

fn a_market_order_does_not_uncross_beyond_its_collar<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.risk(SetRisk { collar: Price(5), ..limits_of(RiskScope::Session, A) });
    harness.phase(OpeningAuction, Some(100));
    harness.rest(&[(A, market(buy(1, 5, 0))), (B, sell(1, 5, 106))]);
    assert_eq!(harness.phase(Continuous, None), ["A canceled 1 PriceBand", "J steered Done 0"]);
}

fn the_rest_of_a_market_order_joins_the_call_that_it_begins<M: Subject>() {
    let mut harness = Harness::<M>::new();
    let ranges = Ranges { dynamic_millionths: 20_000, interrupts: true, ..Ranges::default() };
    harness.set(Amendment::Bands(bands_of(0, None, 0, BandAction::Reject), ranges));
    harness.phase(Continuous, Some(100));
    harness.rest(&[(A, sell(1, 100, 101)), (A, sell(2, 100, 102)), (A, sell(3, 100, 103))]);
    assert_eq!(harness.enter(B, market(buy(1, 250, 0)))[4..], ["A trade 2 100@102 left 0 N"]);
    harness.now = harness.machine.due().0;
    assert_eq!(harness.run(Command::tick())[0], "B trade 1 50@103 left 0 N");
}

examples!(
    a_market_order_trades_first_and_an_opening_order_ends_with_its_auction,
    a_closing_order_is_dormant_until_its_auction,
    market_orders_outlast_a_halt_and_trade_at_the_reference,
    a_market_order_does_not_uncross_beyond_its_collar,
    the_rest_of_a_market_order_joins_the_call_that_it_begins,
);
