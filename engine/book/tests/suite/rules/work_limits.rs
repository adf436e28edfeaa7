//! Examples for RULES.md, "Bounds", and for the rules of version 5 in "Risk".

use super::*;

fn limited<M: Subject>(limits: SetRisk) -> Harness<M> {
    let mut harness = Harness::<M>::new();
    harness.risk(limits);
    harness
}

fn of_a() -> SetRisk {
    limits_of(RiskScope::Session, A)
}

fn a_sale_at_a_low_price_is_valued_at_the_best_bid<M: Subject>() {
    let mut harness = limited::<M>(SetRisk { notional_max: 1_000, ..of_a() });
    harness.rest(&[(B, buy(1, 900, 100)), (A, sell(9, 5, 200))]);
    assert_eq!(harness.enter(A, sell(1, 500, 1)), ["A rejected 1 RiskNotional"]);
    let lower = ReplaceOrder { side: Side::Sell, ..replace_of(8, 9, 500, 1) };
    assert_eq!(harness.replace(A, lower), ["A refused 8 RiskNotional"]);
    assert_eq!(harness.enter(A, sliding(sell(2, 10, 1))), ["A rejected 2 RiskNotional"], "at 101");
    assert_eq!(harness.enter(A, sell(3, 10, 1)).len(), 3);
    under(&mut harness, RulesVersion(4));
    assert_eq!(harness.enter(A, sell(4, 500, 1))[1], "A trade 4 500@100 left 0 Y", "as it was");
}

fn a_market_order_stops_at_its_limits_and_halts_nothing<M: Subject>() {
    for limits in
        [SetRisk { notional_max: 1_000, ..of_a() }, SetRisk { collar: Price(5), ..of_a() }]
    {
        let mut harness = limited::<M>(limits);
        harness.phase(TradingPhase::Continuous, Some(100));
        harness.bands(bands_of(0, None, 50, BandAction::Halt));
        harness.rest(&[(B, sell(1, 1, 100)), (B, sell(2, 9, 900))]);
        assert_eq!(harness.enter(A, fok(market(buy(1, 10, 0)))), ["A rejected 1 FillOrKill"]);
        let lines = harness.enter(A, market(buy(2, 10, 0)));
        assert_eq!(
            lines[1..],
            ["A trade 2 1@100 left 9 Y", "B trade 1 1@100 left 0 N", "A canceled 2 PriceBand"]
        );
        harness.rest(&[(B, sell(3, 1, 100))]);
    }
}

fn a_stop_order_is_checked_again_when_it_triggers<M: Subject>() {
    let mut harness = limited::<M>(SetRisk { notional_max: 1_000, ..of_a() });
    harness.rest(&[
        (B, sell(1, 900, 100)),
        (A, stop(buy(1, 500, 0), 1)),
        (A, stop(buy(2, 10, 0), 1)),
    ]);
    let lines = harness.enter(C, buy(1, 1, 100));
    assert_eq!(
        lines[3..7],
        [
            "A triggered 1 500@mkt",
            "A canceled 1 PriceBand",
            "A triggered 2 10@mkt",
            "A trade 2 10@100 left 0 Y"
        ]
    );
}

fn an_all_or_none_sale_is_not_retried_beyond_its_value<M: Subject>() {
    let mut harness = limited::<M>(SetRisk { notional_max: 1_000, ..of_a() });
    harness.rest(&[(A, whole(sell(1, 500, 1))), (B, buy(1, 300, 100)), (B, buy(2, 200, 100))]);
}

fn an_auction_leaves_out_a_sale_that_is_worth_too_much_at_its_price<M: Subject>() {
    let mut harness = limited::<M>(SetRisk { notional_max: 1_000, ..of_a() });
    harness.phase(TradingPhase::OpeningAuction, None);
    harness.rest(&[(A, sell(1, 500, 1)), (B, buy(1, 900, 100)), (C, sell(1, 5, 100))]);
    let lines = harness.phase(TradingPhase::Continuous, None);
    assert_eq!(lines[..2], ["A canceled 1 PriceBand", "B trade 1 5@100 left 895 N"]);
    harness.phase(TradingPhase::ClosingAuction, None);
    assert_eq!(
        harness.enter(A, sell(2, 500, 1)),
        ["A rejected 2 RiskNotional"],
        "at the last price"
    );
}

fn an_order_that_risk_refuses_does_not_halt_the_symbol<M: Subject>() {
    let mut harness = limited::<M>(SetRisk { qty_max: Qty(5), ..of_a() });
    harness.bands(bands_of(90, Some(110), 0, BandAction::Halt));
    assert_eq!(harness.enter(A, buy(1, 6, 900)), ["A rejected 1 PriceExceedsBand"]);
    assert_eq!(harness.enter(A, fok(buy(1, 5, 900))), ["A rejected 1 PriceExceedsBand"]);
    harness.rest(&[(A, buy(2, 5, 100))]);
    assert_eq!(harness.replace(A, replace_of(3, 2, 6, 900)), ["A refused 3 PriceExceedsBand"]);
    harness.rest(&[(A, buy(4, 5, 100))]);
    assert_eq!(harness.enter(A, buy(5, 5, 900)), ["A rejected 5 PriceExceedsBand"]);
    assert_eq!(harness.enter(A, buy(6, 5, 100)), ["A rejected 6 ExchangeClosed"]);
}

fn a_refused_order_takes_no_position_and_is_no_original<M: Subject>() {
    let mut harness = Harness::<M>::of(BookPlan { positions_max: 1, ..plan() });
    for account in [7, 8] {
        let limits = SetRisk {
            position_max: Qty(5),
            duplicate_ms: 9,
            ..limits_of(RiskScope::Account, account)
        };
        harness.risk(limits);
    }
    assert_eq!(harness.enter(A, of_account(buy(1, 6, 100), 7)), ["A rejected 1 RiskPosition"]);
    assert_eq!(harness.enter(B, of_account(fok(buy(1, 5, 100)), 8)), ["B rejected 1 FillOrKill"]);
    harness.rest(&[(B, of_account(buy(2, 5, 100), 8))]);
    assert_eq!(harness.enter(A, of_account(buy(2, 5, 100), 7)), ["A rejected 2 RiskPosition"]);
}

fn a_duplicate_is_found_behind_other_orders<M: Subject>() {
    let mut harness = limited::<M>(SetRisk { duplicate_ms: 9, ..of_a() });
    harness.rest(&[(A, buy(1, 5, 10)), (A, sell(2, 5, 11))]);
    harness.now += 8 * MS;
    assert_eq!(harness.enter(A, buy(3, 5, 10)), ["A rejected 3 RiskDuplicate"]);
    assert_eq!(harness.enter(A, sell(4, 5, 11)), ["A rejected 4 RiskDuplicate"]);
    harness.rest(&[(B, buy(1, 5, 10))]);
    harness.now += MS;
    harness.rest(&[(A, buy(3, 5, 10))]);
}

fn the_duplicate_check_remembers_64_orders_in_a_small_venue<M: Subject>() {
    for (others, is_found) in [(63, true), (64, false)] {
        let mut harness = limited::<M>(SetRisk { duplicate_ms: 9, ..of_a() });
        (0..=others).for_each(|n| _ = harness.enter(A, ioc(buy(n, 1 + n, 10))));
        let lines = harness.enter(A, ioc(buy(0, 1, 10)));
        assert_eq!(lines[0] == "A rejected 0 RiskDuplicate", is_found, "{lines:?}");
    }
}

fn a_partys_last_order_is_remembered_whatever_others_send<M: Subject>() {
    let mut harness = limited::<M>(SetRisk { duplicate_ms: 9, ..of_a() });
    harness.risk(SetRisk { duplicate_ms: 9, ..limits_of(RiskScope::Session, B) });
    harness.rest(&[(A, buy(1, 5, 10))]);
    (1..=70).for_each(|n| _ = harness.enter(B, ioc(buy(n, n, 10))));
    assert_eq!(harness.enter(A, buy(2, 5, 10)), ["A rejected 2 RiskDuplicate"]);
}

fn a_sliding_order_is_a_duplicate_by_the_price_that_it_asked_for<M: Subject>() {
    let mut harness = limited::<M>(SetRisk { duplicate_ms: 9, ..of_a() });
    harness.rest(&[(B, sell(1, 5, 10))]);
    assert_eq!(harness.enter(A, sliding(buy(1, 7, 12))).len(), 1);
    harness.rest(&[(A, buy(2, 7, 9))]);
    assert_eq!(harness.enter(A, sliding(buy(3, 7, 12))), ["A rejected 3 RiskDuplicate"]);
}

fn an_order_does_not_slide_out_of_its_band_or_collar<M: Subject>() {
    let mut harness = limited::<M>(SetRisk { collar: Price(5), ..of_a() });
    harness.phase(TradingPhase::Continuous, Some(10));
    harness.rest(&[(B, buy(1, 5, 15))]);
    assert_eq!(harness.enter(A, sliding(sell(1, 5, 10))), ["A rejected 1 RiskCollar"]);
    harness.bands(bands_of(5, Some(15), 0, BandAction::Halt));
    assert_eq!(harness.enter(C, sliding(sell(1, 5, 10))), ["C rejected 1 PriceExceedsBand"]);
    harness.rest(&[(C, buy(2, 5, 10))]);
}

fn an_all_or_none_bid_that_a_sale_passes_over_does_not_count_for_its_value<M: Subject>() {
    let mut harness = limited::<M>(SetRisk { notional_max: 100, ..of_a() });
    harness.rest(&[(B, whole(buy(1, 500, 900))), (C, buy(1, 50, 10))]);
    let sales = [sell(1, 1, 10), market(sell(2, 1, 0)), fok(sell(3, 1, 10)), whole(sell(4, 1, 10))];
    for (sale, name) in sales.into_iter().zip(1..) {
        assert_eq!(harness.enter(A, sale)[1], format!("A trade {name} 1@10 left 0 Y"));
    }
    harness.rest(&[(B, whole(buy(2, 2, 800)))]);
    assert_eq!(harness.enter(A, sell(5, 2, 10)), ["A rejected 5 RiskNotional"]);
}

fn an_auction_values_a_partly_filled_sale_whole<M: Subject>() {
    let mut harness = limited::<M>(SetRisk { notional_max: 1_000, ..of_a() });
    harness.rest(&[(A, sell(1, 100, 10))]);
    assert_eq!(harness.enter(B, buy(1, 90, 10)).len(), 3);
    harness.phase(TradingPhase::ClosingAuction, None);
    harness.rest(&[(B, buy(2, 50, 100)), (C, sell(1, 20, 100))]);
    assert_eq!(harness.phase(TradingPhase::Continuous, None)[0], "A canceled 1 PriceBand");
}

fn a_stop_order_beyond_the_position_limit_does_not_trade<M: Subject>() {
    let of_7 = |most| SetRisk { position_max: Qty(most), ..limits_of(RiskScope::Account, 7) };
    for (most, outcome) in [(100, "A trade 1 100@10 left 0 Y"), (99, "A canceled 1 PriceBand")] {
        let mut harness = limited::<M>(of_7(100));
        harness.rest(&[(B, sell(1, 900, 10)), (A, of_account(stop(buy(1, 100, 0), 10), 7))]);
        harness.risk(of_7(most));
        assert_eq!(harness.enter(C, buy(1, 1, 10))[4], outcome);
    }
}

fn an_iceberg_has_at_most_10_000_slices<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.define(DefineSymbol { qty_max: Qty(1_000_000), ..definition() });
    assert_eq!(
        harness.enter(A, iceberg(buy(1, 20_001, 100), 2)),
        ["A rejected 1 IncorrectQuantity"]
    );
    harness.rest(&[(A, iceberg(buy(1, 20_000, 100), 2))]);
    assert_eq!(
        harness.replace(A, replace_of(2, 1, 20_001, 100)),
        ["A refused 2 IncorrectQuantity"]
    );
    under(&mut harness, RulesVersion(4));
    harness.rest(&[(A, iceberg(buy(3, 20_001, 100), 2))]);
}

fn a_fill_or_kill_order_fills_within_half_a_step_of_meetings<M: Subject>() {
    let mut harness = Harness::<M>::of(BookPlan { step_reports: 8, ..plan() });
    harness.rest(&[(B, sell(1, 1, 100)), (B, iceberg(sell(2, 50, 101), 2))]);
    assert_eq!(harness.enter(A, fok(buy(1, 8, 101))), ["A rejected 1 FillOrKill"]);
    let at_least = |min_qty| NewOrder { min_qty: Qty(min_qty), ..ioc(buy(2, 9, 101)) };
    assert_eq!(harness.enter(A, at_least(8)), ["A rejected 2 MinQty"]);
    assert_eq!(harness.enter(A, fok(buy(3, 7, 101)))[7], "A trade 3 2@101 left 0 Y");
}

fn a_symbol_holds_256_all_or_none_orders<M: Subject>() {
    let mut harness = Harness::<M>::of(BookPlan { orders_max: 300, ..plan() });
    harness.is_restored = false;
    (1..=256).for_each(|name| harness.rest(&[(A, whole(sell(name, 10, 100)))]));
    assert_eq!(harness.enter(B, whole(buy(1, 5, 90))), ["B rejected 1 BookFull"]);
    harness.rest(&[(B, buy(1, 5, 90))]);
}

examples!(
    a_sale_at_a_low_price_is_valued_at_the_best_bid,
    a_market_order_stops_at_its_limits_and_halts_nothing,
    a_stop_order_is_checked_again_when_it_triggers,
    an_all_or_none_sale_is_not_retried_beyond_its_value,
    an_auction_leaves_out_a_sale_that_is_worth_too_much_at_its_price,
    an_order_that_risk_refuses_does_not_halt_the_symbol,
    a_refused_order_takes_no_position_and_is_no_original,
    a_duplicate_is_found_behind_other_orders,
    the_duplicate_check_remembers_64_orders_in_a_small_venue,
    a_partys_last_order_is_remembered_whatever_others_send,
    a_sliding_order_is_a_duplicate_by_the_price_that_it_asked_for,
    an_order_does_not_slide_out_of_its_band_or_collar,
    an_all_or_none_bid_that_a_sale_passes_over_does_not_count_for_its_value,
    an_auction_values_a_partly_filled_sale_whole,
    a_stop_order_beyond_the_position_limit_does_not_trade,
    an_iceberg_has_at_most_10_000_slices,
    a_fill_or_kill_order_fills_within_half_a_step_of_meetings,
    a_symbol_holds_256_all_or_none_orders,
);
