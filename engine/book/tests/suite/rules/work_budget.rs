//! Examples for RULES.md, "Steps". Here a *step*, the work allowed in one record, is four reports.

use super::*;

fn harness<M: Subject>() -> Harness<M> {
    Harness::of(BookPlan { step_reports: 4, ..plan() })
}

/// A test book in which session B has `count` offers of one lot at 100, with the ClOrdIDs 1 to
/// `count`.
fn offered<M: Subject>(count: u64, kind: fn(NewOrder) -> NewOrder) -> Harness<M> {
    let mut harness = harness();
    (1..=count).for_each(|name| harness.rest(&[(B, kind(sell(name, 1, 100)))]));
    harness
}

/// Applies timer records until no work is left, and returns their reports.
fn finish<M: Subject>(harness: &mut Harness<M>) -> Vec<String> {
    let mut lines = Vec::new();
    for _ in 0..1_000 {
        if harness.machine.due() != Nanos(0) {
            return lines;
        }
        lines.extend(harness.run(Command::tick()));
    }
    panic!("work ends: {lines:?}")
}

fn count(lines: &[String], word: &str) -> usize {
    lines.iter().filter(|line| line.contains(word)).count()
}

/// Asserts that orders in symbol 2 trade at once, while symbol 1 still has unfinished work.
fn the_other_symbol_trades<M: Subject>(harness: &mut Harness<M>) {
    let other = |order| NewOrder { symbol: SymbolId(2), ..order };
    let mut lines = harness.enter(3, other(sell(1, 10, 100)));
    lines.extend(harness.enter(4, other(buy(1, 10, 100))));
    assert_eq!(lines.last().unwrap(), "D trade 1 10@100 left 0 N");
    assert_eq!(harness.machine.due(), Nanos(0), "the work goes on");
}

fn of_all_orders() -> MassAction {
    MassAction {
        cl_ord_id: ClOrdId(99),
        symbol: SymbolId(0),
        account: Account(0),
        action: MassActionType::CancelOrders,
        scope: MassActionScope::AllOrders,
        side: 0,
        reserved: [0; 5],
    }
}

fn cancel_all<M: Subject>(harness: &mut Harness<M>, session: u32) -> Vec<String> {
    harness.run(Command::mass_action(SessionSlot(session), SeqNo(1), &of_all_orders()))
}

fn a_long_sweep_goes_on_in_ticks_and_later_orders_wait_their_turn<M: Subject>() {
    let mut harness = offered::<M>(9, |order| order);
    assert_eq!(count(&harness.enter(A, buy(1, 8, 100)), "A trade"), 2);
    the_other_symbol_trades(&mut harness);
    assert_eq!(harness.enter(C, fok(buy(1, 1, 100))).last().unwrap(), "C rejected 1 FillOrKill");
    assert_eq!(harness.enter(C, buy(2, 5, 101)).last().unwrap(), "C new 2 5@101");
    let lines = finish(&mut harness);
    let last = ["B trade 8 1@100 left 0 N", "C trade 2 1@100 left 4 Y", "B trade 9 1@100 left 0 N"];
    assert_eq!(lines[lines.len() - 3..], last);
    assert_eq!(harness.live(), ["C2 buy 4+0@101"]);
}

fn a_sweep_ends_after_a_hundred_steps_of_trades<M: Subject>() {
    let mut harness = offered::<M>(1, |order| iceberg(NewOrder { qty: Qty(500), ..order }, 1));
    let mut lines = harness.enter(A, buy(1, 500, 100));
    lines.extend(finish(&mut harness));
    assert_eq!(
        (count(&lines, "A trade"), lines.last().unwrap().as_str()),
        (400, "A canceled 1 BookFull")
    );
}

fn an_order_that_is_being_cancelled_does_not_trade<M: Subject>() {
    let mut harness = offered::<M>(20, |order| order);
    let mut lines = cancel_all(&mut harness, B);
    assert_eq!(lines.len(), 1);
    assert!(harness.machine.owes_answer(SessionSlot(B)));
    let other = ReplaceOrder { side: Side::Sell, ..replace_of(30, 20, 1, 101) };
    lines.extend(harness.replace(B, other));
    assert_eq!(lines.last().unwrap(), "B refused 30 TooLateToCancel");
    lines.extend(harness.enter(A, buy(1, 3, 100)));
    lines.extend(harness.enter(B, sell(21, 1, 100)));
    the_other_symbol_trades(&mut harness);
    lines.extend(finish(&mut harness));
    assert_eq!((count(&lines, "MassAction by 99"), count(&lines, "B mass Completed 20")), (20, 1));
    assert_eq!(harness.live(), ["A1 buy 2+0@100"], "only the order after the request has traded");
    assert!(!harness.machine.owes_answer(SessionSlot(B)));
}

fn a_kill_switch_ends_a_sweep_that_is_under_way<M: Subject>() {
    let mut harness = offered::<M>(9, |order| order);
    harness.enter(A, buy(1, 8, 100));
    assert_eq!(harness.kill(KillScope::Session, A, KillAction::Suspend), ["A canceled 1 Killed"]);
    assert_eq!(finish(&mut harness), ["J steered Done 1"]);
}

fn an_order_that_is_due_does_not_trade<M: Subject>() {
    let mut harness = offered::<M>(20, |order| gtd(order, 2_000));
    harness.now = 2_000;
    let mut lines = harness.enter(A, buy(1, 3, 100));
    the_other_symbol_trades(&mut harness);
    lines.extend(finish(&mut harness));
    assert_eq!((count(&lines, "Expired"), count(&lines, "trade")), (20, 0));
    assert_eq!(harness.live(), ["A1 buy 3+0@100"]);
}

fn a_close_refuses_orders_at_once_and_spares_those_of_the_next_day<M: Subject>() {
    let mut harness = offered::<M>(20, day);
    let mut lines = harness.phase(TradingPhase::Closed, None);
    assert_eq!(harness.enter(A, buy(1, 3, 100)).last().unwrap(), "A rejected 1 ExchangeClosed");
    the_other_symbol_trades(&mut harness);
    lines.extend(harness.phase(TradingPhase::Continuous, None));
    let kept = ReplaceOrder { side: Side::Sell, ..replace_of(30, 20, 1, 100) };
    assert_eq!(harness.replace(B, kept).last().unwrap(), "B refused 30 TooLateToCancel");
    lines.extend(harness.enter(A, day(buy(2, 3, 100))));
    lines.extend(finish(&mut harness));
    assert_eq!(lines[lines.len() - 2..], ["J steered Done 20", "J steered Done 0"]);
    assert_eq!(harness.live(), ["A2 buy 3+0@100"]);
}

fn an_uncross_in_steps_has_one_price_and_loses_no_order<M: Subject>() {
    let mut harness = offered::<M>(12, |order| order);
    harness.phase(TradingPhase::OpeningAuction, None);
    finish(&mut harness);
    harness.rest(&[(A, buy(1, 12, 100)), (C, sell(1, 1, 101))]);
    let mut lines = harness.phase(TradingPhase::Continuous, None);
    while count(&lines, "trade") == 0 {
        lines.extend(harness.run(Command::tick()));
    }
    lines.extend(harness.cancel(B, cancel_of(30, 12, Side::Sell)));
    assert_eq!(lines.last().unwrap(), "B refused 30 ExchangeClosed");
    lines.extend(harness.cancel(C, cancel_of(2, 1, Side::Sell)));
    assert_eq!(lines.last().unwrap(), "C canceled 1 Requested by 2");
    lines.extend(harness.enter(C, sell(3, 1, 90)));
    the_other_symbol_trades(&mut harness);
    lines.extend(cancel_all(&mut harness, B));
    lines.extend(finish(&mut harness));
    assert_eq!((count(&lines, "@100 left"), count(&lines, "B mass Completed 0")), (24, 1));
    assert_eq!(harness.live(), ["C3 sell 1+0@90"]);
}

fn a_cascade_of_stops_goes_on_in_ticks<M: Subject>() {
    let mut harness = offered::<M>(9, |order| order);
    (1..=8).for_each(|name| harness.rest(&[(A, stop(buy(name, 1, 0), 100))]));
    assert_eq!(count(&harness.enter(C, buy(1, 1, 100)), "triggered"), 1);
    the_other_symbol_trades(&mut harness);
    assert_eq!(count(&finish(&mut harness), "A trade"), 8);
}

fn a_new_session_gets_no_answer_of_the_old_one<M: Subject>() {
    let mut harness = offered::<M>(20, day);
    harness.phase(TradingPhase::Closed, None);
    harness.machine.forget_session(SessionSlot(S));
    assert_eq!(count(&finish(&mut harness), "steered"), 0);
}

fn under_old_rules_every_record_finishes_its_work<M: Subject>() {
    let mut harness = offered::<M>(30, |order| order);
    under(&mut harness, RulesVersion(4));
    assert_eq!(count(&harness.enter(A, buy(1, 10, 100)), "A trade"), 10);
    assert_eq!(cancel_all(&mut harness, B).last().unwrap(), "B mass Completed 20");
}

fn a_sweep_that_has_lost_its_pages_meanwhile_does_not_rest<M: Subject>() {
    let mut harness = Harness::<M>::of(BookPlan { step_reports: 4, pages_max: 3, ..plan() });
    (1..=20).for_each(|name| harness.rest(&[(B, sell(name, 1, 100))]));
    harness.rest(&[(B, sell(21, 1, 101))]);
    harness.enter(A, buy(1, 25, 100));
    let other = NewOrder { symbol: SymbolId(2), ..buy(1, 10, 500) };
    assert_eq!(harness.enter(C, other), ["C new 1 10@500"]);
    let lines = finish(&mut harness);
    assert_eq!((count(&lines, "A trade"), count(&lines, "A canceled 1 BookFull")), (18, 1));
}

fn mass_cancels_that_follow_each_other_do_not_keep_a_symbol_busy<M: Subject>() {
    let mut harness = Harness::<M>::of(BookPlan { step_reports: 4, orders_max: 1_000, ..plan() });
    let senders = [B, 3, 4];
    for name in 1..=200 {
        senders.into_iter().for_each(|session| harness.rest(&[(session, sell(name, 1, 100))]));
    }
    let of_bids = MassAction { side: Side::Buy.code(), ..of_all_orders() };
    let mut lines = Vec::new();
    for round in 0..2_000 {
        for (session, _) in senders.into_iter().zip([0, 20, 40]).filter(|it| round >= it.1) {
            if !harness.machine.owes_answer(SessionSlot(session)) {
                harness.run(Command::mass_action(SessionSlot(session), SeqNo(1), &of_bids));
            }
        }
        if round == 50 {
            lines = harness.enter(A, buy(1, 1, 100));
        }
        lines.extend(harness.run(Command::tick()));
    }
    assert_eq!(count(&lines, "A trade"), 1);
    assert!(count(&lines, "mass Completed") > 30, "the requests are answered too");
}

fn nothing_trades_behind_a_halt<M: Subject>() {
    let mut harness = offered::<M>(30, |order| order);
    harness.rest(&[(C, stop(buy(9, 1, 0), 100))]);
    harness.enter(A, buy(1, 25, 100));
    harness.enter(C, buy(1, 1, 100));
    harness.enter(C, buy(2, 1, 99));
    let mut lines = harness.phase(TradingPhase::Halt, None);
    lines.extend(finish(&mut harness));
    assert_eq!(lines[..2], ["A canceled 1 PriceBand", "C canceled 1 PriceBand"]);
    assert_eq!((count(&lines, "trade"), count(&lines, "canceled")), (0, 2), "{lines:?}");
}

fn a_fifth_change_of_phase_is_refused_and_a_halt_still_waits_its_turn<M: Subject>() {
    let mut harness = offered::<M>(40, day);
    harness.enter(A, buy(1, 30, 100));
    (0..4).for_each(|_| _ = harness.phase(TradingPhase::Continuous, None));
    assert_eq!(harness.phase(TradingPhase::PreOpen, None), ["J steered NoRoom 0"]);
    let lines =
        [TradingPhase::Closed, TradingPhase::Halt].map(|to| harness.phase(to, None)).concat();
    assert!(lines.len() < 6, "{lines:?}");
    assert_eq!(count(&finish(&mut harness), "trade"), 0);
    assert!(harness.live().is_empty());
}

fn a_halt_behind_eight_changes_of_phase_lets_nothing_trade<M: Subject>() {
    let mut harness = offered::<M>(40, |order| order);
    harness.enter(A, buy(1, 40, 100));
    (0..6).for_each(|_| _ = harness.phase(TradingPhase::Closed, None));
    assert_eq!(harness.phase(TradingPhase::Closed, None), ["J steered NoRoom 0"]);
    let mut by_the_venue = |phase| {
        let symbol = SymbolId(1);
        let reference = Price::NULL;
        let asked = SetPhase { request_id: 1, reference, symbol, phase, reserved: [0; 3] };
        harness.run(Command::set_phase(SessionSlot::NONE, SeqNo(0), &asked))
    };
    (0..2).for_each(|_| _ = by_the_venue(TradingPhase::Closed));
    let lines = by_the_venue(TradingPhase::Halt);
    assert_eq!((lines[0].as_str(), count(&lines, "trade")), ("A canceled 1 PriceBand", 0));
}

examples!(
    a_fifth_change_of_phase_is_refused_and_a_halt_still_waits_its_turn,
    a_halt_behind_eight_changes_of_phase_lets_nothing_trade,
    nothing_trades_behind_a_halt,
    a_sweep_that_has_lost_its_pages_meanwhile_does_not_rest,
    mass_cancels_that_follow_each_other_do_not_keep_a_symbol_busy,
    a_long_sweep_goes_on_in_ticks_and_later_orders_wait_their_turn,
    a_sweep_ends_after_a_hundred_steps_of_trades,
    an_order_that_is_being_cancelled_does_not_trade,
    a_kill_switch_ends_a_sweep_that_is_under_way,
    an_order_that_is_due_does_not_trade,
    a_close_refuses_orders_at_once_and_spares_those_of_the_next_day,
    an_uncross_in_steps_has_one_price_and_loses_no_order,
    a_cascade_of_stops_goes_on_in_ticks,
    a_new_session_gets_no_answer_of_the_old_one,
    under_old_rules_every_record_finishes_its_work,
);
