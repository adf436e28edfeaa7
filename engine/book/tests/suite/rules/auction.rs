//! Examples for RULES.md, "The uncross".

use super::*;
use TradingPhase::{Closed, Continuous, PreOpen};

/// Enters the orders in PreOpen and uncrosses with this reference price. Returns the auction price
/// (0 if nothing traded) and volume.
fn uncross<M: Subject>(
    harness: &mut Harness<M>,
    orders: &[NewOrder],
    reference: Option<i64>,
) -> (i64, u64) {
    harness.phase(PreOpen, None);
    for (at, order) in orders.iter().enumerate() {
        let named = NewOrder { cl_ord_id: ClOrdId(100 + at as u64), ..*order };
        harness.rest(&[(A, named)]);
    }
    let request = SetPhase {
        request_id: 1,
        reference: reference.map_or(Price::NULL, Price),
        symbol: SymbolId(1),
        phase: Continuous,
        reserved: [0; 3],
    };
    let reports = harness.reports(Command::set_phase(SessionSlot(S), SeqNo(1), &request));
    let mut price = 0;
    let mut total = 0;
    for report in &reports {
        if let ReportBody::Trade(trade) = report.parse().unwrap() {
            assert!(price == 0 || price == trade.last_px.0, "one price");
            assert_eq!(trade.order.detail, b'N', "nobody came");
            price = trade.last_px.0;
            total += trade.last_qty.0;
        }
    }
    (price, total / 2)
}

fn the_price_with_the_highest_volume_wins<M: Subject>() {
    // At 99, 100, 101 and 102, demand is 15, 15, 10, 10 and supply is 8, 8, 15, 15.
    let orders = [buy(0, 10, 102), buy(0, 5, 100), sell(0, 8, 99), sell(0, 7, 101)];
    assert_eq!(uncross(&mut Harness::<M>::new(), &orders, None), (101, 10));
}

fn on_equal_volume_the_smallest_imbalance_wins<M: Subject>() {
    // 10 trade at 99, 100 and 102; the imbalances are 2, 2 and 0.
    let orders = [buy(0, 10, 102), sell(0, 10, 99), buy(0, 2, 100)];
    assert_eq!(uncross(&mut Harness::<M>::new(), &orders, Some(99)), (102, 10));
    // 10 trade up to 101, and 21, 21, 3 are left over at 99, 100, 101; at 102 only 5 trade.
    let orders = [buy(0, 18, 100), buy(0, 5, 102), buy(0, 8, 101), sell(0, 10, 99)];
    assert_eq!(uncross(&mut Harness::<M>::new(), &orders, None), (101, 10));
}

fn on_equal_imbalance_the_price_nearest_the_reference_wins<M: Subject>() {
    let orders = [buy(0, 10, 104), sell(0, 10, 100)];
    // (reference, auction price). Every price from 100 to 104 has the same volume.
    let cases = [(None, 100), (Some(101), 101), (Some(90), 100), (Some(150), 104)];
    for (reference, price) in cases {
        assert_eq!(uncross(&mut Harness::<M>::new(), &orders, reference), (price, 10));
    }
    // An off-tick reference is not a candidate; of two equally near prices, the higher wins.
    let mut harness = Harness::<M>::new();
    harness.define(DefineSymbol { tick: Price(4), ..definition() });
    assert_eq!(uncross(&mut harness, &orders, Some(102)), (104, 10));
    let mut harness = Harness::<M>::new();
    harness.define(DefineSymbol { tick: Price(4), ..definition() });
    assert_eq!(uncross(&mut harness, &orders, Some(101)), (100, 10));
}

fn without_a_reference_the_price_nearest_the_last_trade_wins<M: Subject>() {
    let orders = [buy(0, 10, 104), sell(0, 10, 100)];
    let mut harness = Harness::<M>::new();
    harness.rest(&[(B, sell(1, 1, 103))]);
    harness.enter(C, buy(1, 1, 103));
    assert_eq!(uncross(&mut harness, &orders, None), (103, 10));
    // A reference price, even from an earlier request, takes precedence over the last trade.
    let mut harness = Harness::<M>::new();
    harness.rest(&[(B, sell(1, 1, 103))]);
    harness.enter(C, buy(1, 1, 103));
    harness.phase(PreOpen, Some(101));
    assert_eq!(uncross(&mut harness, &orders, None), (101, 10));
}

fn the_surplus_may_decide_before_the_reference<M: Subject>() {
    let conventions = Conventions { surplus_before_reference: true, ..Conventions::default() };
    let price = |orders: &[NewOrder], reference, surplus: i64| {
        let with = uncross(&mut Harness::<M>::with(conventions), orders, reference);
        assert_eq!(with, (surplus, 10), "{reference:?}");
        uncross(&mut Harness::<M>::new(), orders, reference).0
    };
    // Every price from 100 to 104 trades 10 with a bid surplus of 5, so the highest wins.
    let bids = [buy(0, 15, 104), sell(0, 10, 100)];
    assert_eq!(price(&bids, Some(101), 104), 101);
    assert_eq!(price(&bids, Some(90), 104), 100);
    assert_eq!(price(&bids, None, 104), 100);
    // With an ask surplus of 5, the lowest price wins.
    let asks = [buy(0, 10, 104), sell(0, 15, 100)];
    assert_eq!(price(&asks, Some(103), 100), 103);
    assert_eq!(price(&asks, Some(999), 100), 104);
    // Equal surpluses, of bids up to 101 and of asks from 103: the reference picks 101 or 103.
    let both = [buy(0, 10, 104), buy(0, 5, 101), sell(0, 10, 100), sell(0, 5, 103)];
    assert_eq!(price(&both, Some(100), 101), 100);
    assert_eq!(price(&both, Some(999), 103), 104);
    // Without a surplus, the reference price decides.
    let none = [buy(0, 10, 104), sell(0, 10, 100)];
    assert_eq!(price(&none, Some(103), 103), 103);
    assert_eq!(price(&none, None, 100), 100);
}

fn nothing_trades_if_nothing_crosses<M: Subject>() {
    let orders = [buy(0, 10, 100), sell(0, 10, 101)];
    assert_eq!(uncross(&mut Harness::<M>::new(), &orders, Some(100)), (0, 0));
    assert_eq!(uncross(&mut Harness::<M>::new(), &orders[..1], Some(100)), (0, 0));
    assert_eq!(uncross(&mut Harness::<M>::new(), &[], Some(100)), (0, 0));
}

fn pairs_go_by_price_then_time<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.phase(PreOpen, None);
    harness.rest(&[(A, buy(1, 4, 100)), (B, buy(1, 6, 102)), (A, buy(2, 6, 100))]);
    harness.rest(&[(C, sell(1, 9, 99)), (C, sell(2, 3, 98))]);
    // Demand is 16 up to 100; supply is 3, then 12. So 12 trade at 99 and 100, and 6 at 102.
    // Without a reference price the lowest, 99, wins.
    assert_eq!(
        harness.phase(Closed, None),
        [
            "B trade 1 3@99 left 3 N",
            "C trade 2 3@99 left 0 N",
            "B trade 1 3@99 left 0 N",
            "C trade 1 3@99 left 6 N",
            "A trade 1 4@99 left 0 N",
            "C trade 1 4@99 left 2 N",
            "A trade 2 2@99 left 4 N",
            "C trade 1 2@99 left 0 N",
            "J steered Done 0",
        ]
    );
    assert_eq!(harness.live(), ["A2 buy 4+0@100"]);
}

fn an_iceberg_takes_part_whole_and_displays_anew_in_its_place<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.phase(PreOpen, None);
    harness.rest(&[(A, iceberg(buy(1, 10, 100), 4)), (B, buy(1, 5, 100)), (C, sell(1, 3, 100))]);
    harness.phase(Closed, None);
    assert_eq!(harness.live(), ["A1 buy 4+3@100", "B1 buy 5+0@100"]);
    harness.phase(PreOpen, None);
    harness.rest(&[(C, sell(1, 5, 100))]);
    harness.phase(Continuous, None);
    assert_eq!(harness.live(), ["A1 buy 2+0@100", "B1 buy 5+0@100"]);
}

fn all_or_none_orders_are_skipped_and_self_trades_allowed<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.define(DefineSymbol { stp: StpInstruction::CancelBoth, ..definition() });
    harness.rest(&[(B, whole(sell(1, 7, 90))), (B, whole(buy(2, 9, 110)))]);
    harness.phase(PreOpen, None);
    harness.rest(&[(A, buy(1, 5, 100)), (A, sell(2, 5, 100))]);
    assert_eq!(
        harness.phase(Continuous, None),
        ["A trade 1 5@100 left 0 N", "A trade 2 5@100 left 0 N", "J steered Done 0",]
    );
    assert_eq!(harness.live(), ["B2 buy 9+0@110", "B1 sell 7+0@90"]);
}

fn the_auction_price_triggers_stops<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.phase(PreOpen, None);
    harness.rest(&[(A, buy(1, 5, 100)), (B, sell(1, 6, 100)), (C, stop(buy(1, 9, 0), 100))]);
    assert_eq!(
        harness.phase(Continuous, None),
        [
            "A trade 1 5@100 left 0 N",
            "B trade 1 5@100 left 1 N",
            "J steered Done 0",
            "C triggered 1 9@mkt",
            "C trade 1 1@100 left 8 Y",
            "B trade 1 1@100 left 0 N",
            "C canceled 1 ImmediateOrCancel",
        ]
    );
}

examples!(
    the_price_with_the_highest_volume_wins,
    on_equal_volume_the_smallest_imbalance_wins,
    on_equal_imbalance_the_price_nearest_the_reference_wins,
    without_a_reference_the_price_nearest_the_last_trade_wins,
    the_surplus_may_decide_before_the_reference,
    nothing_trades_if_nothing_crosses,
    pairs_go_by_price_then_time,
    an_iceberg_takes_part_whole_and_displays_anew_in_its_place,
    all_or_none_orders_are_skipped_and_self_trades_allowed,
    the_auction_price_triggers_stops,
);
