//! Examples for RULES.md, "Price guards" and "Frozen auctions".

use super::*;
use TradingPhase::{Closed, Continuous, Halt, OpeningAuction};

const DONE: &str = "J steered Done 0";

fn a_new_band_cancels_the_orders_that_would_trade_outside_it<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.rest(&[
        (A, buy(1, 5, 390)),
        (A, buy(2, 5, 44)),
        (A, buy(3, 5, 30)),
        (A, sell(4, 5, 400)),
    ]);
    let lines = harness.bands(bands_of(36, Some(44), 0, BandAction::Reject));
    assert_eq!(lines, [DONE, "A canceled 1 PriceBand"]);
    let lines = harness.bands(bands_of(401, None, 0, BandAction::Reject));
    assert_eq!(lines, [DONE, "A canceled 4 PriceBand"]);
}

fn a_market_order_stops_at_the_static_band<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.rest(&[(A, sell(1, 1, 110)), (A, sell(2, 10, 111))]);
    harness.bands(bands_of(90, Some(110), 0, BandAction::Halt));
    assert_eq!(harness.enter(B, fok(market(buy(1, 5, 0)))), ["B rejected 1 FillOrKill"]);
    assert_eq!(
        harness.enter(B, market(buy(1, 5, 0)))[1..],
        ["B trade 1 1@110 left 4 Y", "A trade 1 1@110 left 0 N", "B canceled 1 PriceBand"]
    );
    assert_eq!(harness.enter(B, buy(2, 5, 100)), ["B rejected 2 ExchangeClosed"]);
}

fn a_stop_order_beyond_a_newer_band_ends_when_it_is_triggered<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.rest(&[(A, stop_limit(buy(1, 5, 120), 100)), (B, sell(1, 1, 100))]);
    harness.bands(bands_of(90, Some(110), 0, BandAction::Reject));
    assert_eq!(harness.enter(C, buy(1, 1, 100)).last().unwrap(), "A canceled 1 PriceBand");
}

fn an_order_that_older_rules_left_beyond_the_band_does_not_trade<M: Subject>() {
    let mut harness = Harness::<M>::new();
    under(&mut harness, RulesVersion(4));
    harness.rest(&[(A, buy(1, 5, 390))]);
    assert_eq!(harness.bands(bands_of(36, Some(44), 0, BandAction::Reject)), [DONE]);
    under(&mut harness, RulesVersion(5));
    assert_eq!(harness.enter(B, sell(1, 5, 40)), ["A canceled 1 PriceBand", "B new 1 5@40"]);
}

fn a_halt_freezes_an_auction_until_trading_begins<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.phase(OpeningAuction, None);
    harness.rest(&[(A, day(buy(1, 5, 101))), (A, buy(2, 5, 100)), (B, sell(1, 5, 100))]);
    assert_eq!(harness.phase(Halt, None), [DONE]);
    harness.restore();
    assert_eq!(harness.phase(Closed, None), ["A canceled 1 Expired", "J steered Done 1"]);
    assert_eq!(
        harness.phase(Continuous, None),
        ["A trade 2 5@100 left 0 N", "B trade 1 5@100 left 0 N", DONE]
    );
}

fn under_older_rules_a_halt_uncrosses<M: Subject>() {
    let mut harness = Harness::<M>::new();
    under(&mut harness, RulesVersion(4));
    harness.phase(OpeningAuction, None);
    harness.rest(&[(A, buy(1, 5, 100)), (B, sell(1, 5, 100))]);
    assert_eq!(harness.phase(Halt, None)[0], "A trade 1 5@100 left 0 N");
}

fn a_definition_that_takes_no_order_is_refused<M: Subject>() {
    let tick = Price(5);
    let price_min = Price(6);
    let price_max = Price(9);
    for asked in [
        DefineSymbol { tick, price_min, price_max, ..definition() },
        DefineSymbol { lot: Qty(100), qty_max: Qty(99), ..definition() },
    ] {
        assert_eq!(Harness::<M>::new().define(asked), ["J steered ValueIncorrect 0"]);
    }
}

fn an_orders_own_trades_do_not_move_its_range<M: Subject>() {
    // The buy begins on the fast path, and leaves it at the iceberg.
    let mut harness = Harness { is_restored: false, ..Harness::<M>::new() };
    harness.bands(bands_of(0, None, 2, BandAction::Reject));
    harness.phase(Continuous, Some(100));
    harness.rest(&[(A, sell(1, 1, 98)), (A, iceberg(sell(2, 2, 102), 1))]);
    assert_eq!(harness.enter(B, buy(1, 2, 102))[3], "B trade 1 1@102 left 0 Y");
}

examples!(
    an_orders_own_trades_do_not_move_its_range,
    a_new_band_cancels_the_orders_that_would_trade_outside_it,
    a_market_order_stops_at_the_static_band,
    a_stop_order_beyond_a_newer_band_ends_when_it_is_triggered,
    an_order_that_older_rules_left_beyond_the_band_does_not_trade,
    a_halt_freezes_an_auction_until_trading_begins,
    under_older_rules_a_halt_uncrosses,
    a_definition_that_takes_no_order_is_refused,
);
