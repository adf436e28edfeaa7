//! Examples for RULES.md, "The trading day".

use super::*;
use TradingPhase::{Closed, Continuous, OpeningAuction, PreOpen};

/// Enters a sell and a buy at `price`; true if they trade.
fn trades<M: Subject>(harness: &mut Harness<M>, price: i64) -> bool {
    harness.rest(&[(A, sell(1, 1, price))]);
    let lines = harness.enter(B, buy(1, 1, price));
    harness.cancel(A, cancel_of(9, 1, Side::Sell));
    lines.iter().any(|line| line.contains("trade"))
}

fn a_new_reference_price_supersedes_earlier_trades<M: Subject>() {
    let mut harness = Harness::<M>::new();
    assert!(trades(&mut harness, 1_000));
    harness.bands(bands_of(0, None, 50, BandAction::Reject));
    harness.risk(SetRisk { collar: Price(60), ..limits_of(RiskScope::Session, A) });
    harness.phase(Closed, None);
    // A ten-for-one stock split.
    harness.phase(OpeningAuction, Some(100));
    harness.phase(Continuous, None);
    assert!(trades(&mut harness, 100), "bands and collars are measured from the reference");
    harness.rest(&[(A, stop(buy(2, 1, 0), 120)), (A, stop(sell(3, 1, 0), 80))]);
}

fn a_reference_while_trading_goes_on_counts_as_well<M: Subject>() {
    let mut harness = Harness::<M>::new();
    assert!(trades(&mut harness, 1_000));
    harness.bands(bands_of(0, None, 50, BandAction::Reject));
    harness.phase(Continuous, Some(100));
    assert!(trades(&mut harness, 100));
    // The trade at 100 has superseded the reference as the centre of the band.
    harness.phase(Continuous, None);
    harness.rest(&[(A, sell(5, 1, 151))]);
    assert_eq!(harness.enter(B, buy(5, 1, 151)), ["B new 5 1@151", "B canceled 5 PriceBand"]);
}

fn without_a_reference_a_day_begins_with_the_last_price_of_the_one_before<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.phase(Continuous, Some(500));
    assert!(trades(&mut harness, 200));
    harness.bands(bands_of(0, None, 10, BandAction::Reject));
    harness.phase(Closed, None);
    harness.phase(PreOpen, None);
    // Yesterday's trade triggers none of today's stop orders.
    harness.rest(&[(A, stop(buy(2, 1, 0), 150)), (A, stop(sell(3, 1, 0), 250))]);
    assert_eq!(harness.phase(Continuous, None), ["J steered Done 0"]);
    harness.rest(&[(C, sell(4, 1, 205)), (C, buy(6, 1, 150))]);
    let lines = harness.enter(B, buy(4, 1, 205));
    assert_eq!(lines[1], "B trade 4 1@205 left 0 Y", "the band is around 200");
    assert!(lines.contains(&"A triggered 2 1@mkt".into()), "{lines:?}");
}

fn the_last_price_of_a_closing_auction_is_the_next_reference<M: Subject>() {
    let mut harness = Harness::<M>::new();
    assert!(trades(&mut harness, 200));
    harness.phase(TradingPhase::ClosingAuction, None);
    harness.rest(&[(A, buy(7, 1, 300)), (B, sell(7, 1, 300))]);
    harness.phase(Closed, None);
    harness.phase(Continuous, None);
    harness.bands(bands_of(0, None, 10, BandAction::Reject));
    assert!(trades(&mut harness, 305));
}

/// Records written under the first rules version replay with their original results.
fn a_log_of_the_first_rules_version_replays_unchanged<M: Subject>() {
    let mut harness = Harness::<M>::new();
    under(&mut harness, RulesVersion::FIRST);
    assert!(trades(&mut harness, 1_000));
    harness.bands(bands_of(0, None, 50, BandAction::Reject));
    for (phase, reference) in [(Closed, Price::NULL), (Continuous, Price(100))] {
        let request =
            SetPhase { request_id: 1, reference, symbol: SymbolId(1), phase, reserved: [0; 3] };
        let command = Command::set_phase(SessionSlot(S), SeqNo(1), &request);
        harness.run(command);
    }
    assert!(!trades(&mut harness, 100), "the trade at 1,000 is still the middle of the band");
    assert!(harness.enter(A, stop(buy(2, 1, 0), 120)).len() > 1, "and elects stop orders");
}

/// Sends symbol 1 a phase change from the trading schedule.
fn by_hours<M: Subject>(harness: &mut Harness<M>, phase: TradingPhase) -> Vec<String> {
    let reference = Price::NULL;
    let symbol = SymbolId(1);
    let request = SetPhase { request_id: 0, reference, symbol, phase, reserved: [0; 3] };
    harness.run(Command::set_phase(SessionSlot::NONE, SeqNo(0), &request))
}

fn trading_hours_end_a_day_and_begin_the_next<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.rest(&[(A, day(buy(1, 5, 100))), (A, buy(2, 5, 100))]);
    assert_eq!(by_hours(&mut harness, Continuous), [""; 0], "it is open");
    assert_eq!(by_hours(&mut harness, Closed), ["A canceled 1 Expired"], "nobody asked");
    assert_eq!(harness.enter(A, buy(3, 5, 100)), ["A rejected 3 ExchangeClosed"]);
    assert_eq!(by_hours(&mut harness, Continuous), [""; 0]);
    harness.rest(&[(A, buy(3, 5, 100))]);
    harness.phase(PreOpen, None);
    by_hours(&mut harness, Continuous);
    harness.rest(&[(A, sell(4, 5, 100))]);
    assert_eq!(harness.live().len(), 3, "what was moved by hand stays so until the day ends");
}

fn trading_hours_end_no_halt<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.rest(&[(A, day(buy(1, 5, 100)))]);
    harness.phase(TradingPhase::Halt, None);
    assert_eq!(by_hours(&mut harness, Closed), ["A canceled 1 Expired"]);
    by_hours(&mut harness, Continuous);
    assert_eq!(harness.enter(A, buy(3, 5, 100)), ["A rejected 3 ExchangeClosed"]);
    assert_eq!(harness.phase(Continuous, None), ["J steered Done 0"]);
}

fn day_orders_entered_before_a_time_are_counted<M: Subject>() {
    const S: u64 = 1_000_000_000;
    let mut harness = Harness::<M>::new();
    harness.rest(&[
        (A, day(buy(1, 5, 100))),
        (A, buy(2, 5, 100)),
        (B, day(stop(buy(1, 5, 0), 200))),
    ]);
    harness.now = 86_400 * S;
    harness.rest(&[(A, day(buy(3, 5, 100)))]);
    harness
        .replace(A, ReplaceOrder { time_in_force: TimeInForce::Day, ..replace_of(4, 1, 5, 101) });
    let left = |harness: &Harness<M>, before| harness.machine.day_orders(Nanos(before));
    assert_eq!(left(&harness, 86_400 * S), [(SymbolId(1), 2)], "a replace makes no order younger");
    assert_eq!(left(&harness, 86_403 * S), [(SymbolId(1), 3)]);
    assert_eq!(left(&harness, 0), []);
    harness.phase(Closed, None);
    assert_eq!(left(&harness, 86_403 * S), []);
}

examples!(
    trading_hours_end_a_day_and_begin_the_next,
    trading_hours_end_no_halt,
    day_orders_entered_before_a_time_are_counted,
    a_new_reference_price_supersedes_earlier_trades,
    a_reference_while_trading_goes_on_counts_as_well,
    without_a_reference_a_day_begins_with_the_last_price_of_the_one_before,
    the_last_price_of_a_closing_auction_is_the_next_reference,
    a_log_of_the_first_rules_version_replays_unchanged,
);
