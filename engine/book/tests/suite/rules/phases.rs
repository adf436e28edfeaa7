//! Examples for RULES.md, "Phases", and for price bands.

use super::*;
use TradingPhase::{Closed, ClosingAuction, Continuous, Halt, OpeningAuction, PreOpen};

fn each_phase_accepts_only_its_kinds_of_orders<M: Subject>() {
    let resting = [day(buy(1, 5, 100)), buy(1, 5, 100), gtd(buy(1, 5, 100), 9_000)];
    let stops = [stop(buy(1, 5, 0), 300), ioc(stop_limit(buy(1, 5, 100), 300))];
    let unpriced = market(buy(1, 5, 0));
    let collected = || resting.iter().chain(&stops).chain([&unpriced]);
    let others = [
        ioc(market(buy(1, 5, 0))),
        ioc(buy(1, 5, 100)),
        fok(buy(1, 5, 100)),
        post_only(buy(1, 5, 100)),
        sliding(buy(1, 5, 100)),
        whole(buy(1, 5, 100)),
    ];
    for phase in [PreOpen, OpeningAuction, ClosingAuction, Halt, Closed] {
        for &order in collected().chain(&others) {
            let mut harness = Harness::<M>::new();
            harness.phase(phase, None);
            let lines = harness.enter(A, order);
            if phase.is_collecting() && !others.contains(&order) {
                assert!(lines[0].starts_with("A new"), "{lines:?} {order:?}");
                assert_eq!(lines.len(), 1);
            } else {
                assert_eq!(lines, ["A rejected 1 ExchangeClosed"], "{order:?} in {phase:?}");
            }
        }
    }
}

fn orders_do_not_trade_in_a_call_phase<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.phase(PreOpen, None);
    harness.rest(&[(A, sell(1, 5, 100)), (B, iceberg(buy(1, 9, 105), 4))]);
    assert_eq!(harness.live(), ["B1 buy 4+5@105", "A1 sell 5+0@100"]);
    // Changing from one call phase to another does not uncross the book.
    assert_eq!(harness.phase(OpeningAuction, None), ["J steered Done 0"]);
    assert_eq!(harness.cancel(A, cancel_of(9, 1, Side::Sell)), ["A canceled 1 Requested by 9"]);
}

fn day_orders_end_with_the_day<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.rest(&[(A, day(buy(1, 5, 100))), (A, day(buy(2, 5, 101))), (B, day(buy(1, 5, 100)))]);
    harness.rest(&[(A, day(sell(3, 5, 112))), (A, day(sell(4, 5, 111))), (A, buy(5, 5, 99))]);
    harness.rest(&[(A, day(stop(buy(6, 5, 0), 202))), (A, day(stop(buy(7, 5, 0), 201)))]);
    harness.rest(&[(A, day(stop(sell(8, 5, 0), 50))), (A, day(stop(sell(9, 5, 0), 51)))]);
    harness.rest(&[(A, ioc(stop(sell(10, 5, 0), 52))), (A, day(whole(buy(11, 5, 100))))]);
    let other = NewOrder { symbol: SymbolId(2), ..day(buy(12, 10, 100)) };
    harness.rest(&[(A, other)]);
    assert_eq!(
        harness.phase(Closed, None),
        [
            "A canceled 2 Expired",
            "A canceled 1 Expired",
            "B canceled 1 Expired",
            "A canceled 11 Expired",
            "A canceled 4 Expired",
            "A canceled 3 Expired",
            "A canceled 7 Expired",
            "A canceled 6 Expired",
            "A canceled 9 Expired",
            "A canceled 8 Expired",
            "J steered Done 10",
        ]
    );
    assert_eq!(harness.live(), ["A5 buy 5+0@99", "A10 sell 5 stop 52", "A12 buy 10+0@100"]);
    assert_eq!(harness.phase(Closed, None), ["J steered Done 0"]);
}

fn closing_uncrosses_before_it_ends_the_day<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.phase(ClosingAuction, None);
    harness.rest(&[(A, day(buy(1, 5, 100))), (B, sell(1, 3, 100))]);
    assert_eq!(
        harness.phase(Closed, None),
        [
            "A trade 1 3@100 left 2 N",
            "B trade 1 3@100 left 0 N",
            "A canceled 1 Expired",
            "J steered Done 1",
        ]
    );
}

fn invalid_phase_changes_are_refused<M: Subject>() {
    let mut harness = Harness::<M>::new();
    assert_eq!(harness.phase(Halt, Some(0)), ["J steered ValueIncorrect 0"]);
    assert_eq!(harness.phase(Halt, Some(-1)), ["J steered ValueIncorrect 0"]);
    assert_eq!(harness.enter(A, buy(1, 5, 100)), ["A new 1 5@100"], "nothing changed");
    let request = SetPhase {
        request_id: 1,
        reference: Price(0),
        symbol: SymbolId(3),
        phase: Halt,
        reserved: [0; 3],
    };
    let command = Command::set_phase(SessionSlot(S), SeqNo(1), &request);
    assert_eq!(harness.run(command), ["J steered UnknownSymbol 0"]);
}

fn a_static_band_rejects_or_halts<M: Subject>() {
    for (action, then) in
        [(BandAction::Reject, "A new 2 5@150"), (BandAction::Halt, "A rejected 2 ExchangeClosed")]
    {
        for price in [49, 151] {
            let mut harness = Harness::<M>::new();
            harness.bands(bands_of(50, Some(150), 0, action));
            harness.rest(&[(A, buy(9, 5, 50))]);
            assert_eq!(harness.enter(A, buy(1, 5, price)), ["A rejected 1 PriceExceedsBand"]);
            assert_eq!(harness.enter(A, buy(2, 5, 150)), [then]);
        }
        // The band applies to a stop order's limit price too, but not to its StopPx.
        let mut harness = Harness::<M>::new();
        harness.bands(bands_of(50, Some(150), 0, action));
        harness.rest(&[(A, stop(buy(3, 5, 0), 200)), (A, stop_limit(buy(4, 5, 100), 200))]);
        let lines = harness.enter(A, stop_limit(buy(5, 5, 151), 200));
        assert_eq!(lines, ["A rejected 5 PriceExceedsBand"]);
    }
    // A band may be open on one side.
    let mut harness = Harness::<M>::new();
    harness.bands(bands_of(0, Some(10), 0, BandAction::Reject));
    harness.rest(&[(A, buy(1, 5, 1))]);
    harness.bands(bands_of(100, None, 0, BandAction::Reject));
    harness.rest(&[(A, sell(2, 5, 1_000))]);
}

fn a_dynamic_band_ends_an_aggressor<M: Subject>() {
    for (action, then) in
        [(BandAction::Reject, "C new 9 1@50"), (BandAction::Halt, "C rejected 9 ExchangeClosed")]
    {
        let mut harness = Harness::<M>::new();
        harness.rest(&[(A, sell(1, 5, 100)), (A, sell(2, 5, 104)), (A, sell(3, 5, 106))]);
        harness.bands(bands_of(0, None, 4, action));
        // With no trade and no reference there is no band. After this trade it is 96 to 104.
        assert_eq!(harness.enter(C, buy(1, 2, 100)).len(), 3);
        assert_eq!(harness.enter(C, fok(buy(2, 9, 110))), ["C rejected 2 FillOrKill"]);
        // The band is fixed when the sweep begins, so the trade at 104 does not move it.
        assert_eq!(
            harness.enter(C, buy(2, 12, 110)),
            [
                "C new 2 12@110",
                "C trade 2 3@100 left 9 Y",
                "A trade 1 3@100 left 0 N",
                "C trade 2 5@104 left 4 Y",
                "A trade 2 5@104 left 0 N",
                "C canceled 2 PriceBand",
            ]
        );
        assert_eq!(harness.enter(C, buy(9, 1, 50)), [then]);
    }
}

fn the_middle_of_a_dynamic_band_is_the_reference_without_a_trade<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.phase(Continuous, Some(100));
    harness.bands(bands_of(0, None, 4, BandAction::Reject));
    harness.rest(&[(A, buy(1, 5, 95)), (A, buy(2, 5, 96)), (B, whole(buy(1, 50, 97)))]);
    // The all-or-none bid is skipped, and the sweep stops below 96.
    assert_eq!(
        harness.enter(C, sell(1, 6, 90)),
        [
            "C new 1 6@90",
            "C trade 1 5@96 left 1 Y",
            "A trade 2 5@96 left 0 N",
            "C canceled 1 PriceBand",
        ]
    );
}

fn a_static_band_halts_only_continuous_trading<M: Subject>() {
    for phase in [PreOpen, OpeningAuction, ClosingAuction] {
        let mut harness = Harness::<M>::new();
        harness.phase(phase, None);
        harness.bands(bands_of(50, Some(150), 0, BandAction::Halt));
        harness.rest(&[(A, buy(9, 5, 50))]);
        assert_eq!(harness.enter(A, buy(1, 5, 151)), ["A rejected 1 PriceExceedsBand"]);
        assert_eq!(harness.replace(A, replace_of(9, 9, 5, 49)), ["A refused 9 PriceExceedsBand"]);
        assert_eq!(harness.enter(A, buy(2, 5, 150)), ["A new 2 5@150"], "it still collects");
    }
    let mut harness = Harness::<M>::new();
    harness.bands(bands_of(50, Some(150), 0, BandAction::Halt));
    harness.rest(&[(A, buy(9, 5, 50))]);
    assert_eq!(harness.replace(A, replace_of(9, 9, 5, 49)), ["A refused 9 PriceExceedsBand"]);
    assert_eq!(harness.enter(A, buy(2, 5, 150)), ["A rejected 2 ExchangeClosed"]);
    // A plain decrease, which every phase allows, is not checked against the band.
    harness.bands(bands_of(60, Some(150), 0, BandAction::Halt));
    assert_eq!(harness.replace(A, replace_of(9, 9, 4, 50)), ["A replaced 9 4@50 was 9 left 4"]);
}

/// An order that becomes a day order after the close expires only at the next close.
fn a_day_ends_once<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.rest(&[(A, buy(1, 5, 100))]);
    harness.phase(Closed, None);
    let to_day = ReplaceOrder { time_in_force: TimeInForce::Day, ..replace_of(1, 1, 4, 100) };
    assert_eq!(harness.replace(A, to_day), ["A replaced 1 4@100 was 1 left 4"]);
    assert_eq!(harness.phase(Closed, None), ["J steered Done 0"]);
    harness.phase(Continuous, None);
    assert_eq!(harness.phase(Closed, None), ["A canceled 1 Expired", "J steered Done 1"]);
}

examples!(
    each_phase_accepts_only_its_kinds_of_orders,
    orders_do_not_trade_in_a_call_phase,
    day_orders_end_with_the_day,
    closing_uncrosses_before_it_ends_the_day,
    invalid_phase_changes_are_refused,
    a_static_band_rejects_or_halts,
    a_dynamic_band_ends_an_aggressor,
    the_middle_of_a_dynamic_band_is_the_reference_without_a_trade,
    a_static_band_halts_only_continuous_trading,
    a_day_ends_once,
);
