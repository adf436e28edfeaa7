//! Examples for RULES.md, "Order history".

use super::*;

fn status(name: u64, side: Side) -> OrderStatusQuery {
    OrderStatusQuery {
        cl_ord_id: ClOrdId(name),
        order_id: OrderId(0),
        symbol: SymbolId(1),
        side,
        reserved: [0; 3],
    }
}

fn by_id(order_id: u64, side: Side) -> OrderStatusQuery {
    OrderStatusQuery { order_id: OrderId(order_id), ..status(99, side) }
}

/// Sends a status query; returns the ClOrdID, status, and filled, total and open quantity.
fn ask<M: Subject>(harness: &mut Harness<M>, session: u32, asked: OrderStatusQuery) -> String {
    ask_under(harness, session, asked, RulesVersion::CURRENT)
}

fn ask_under<M: Subject>(
    harness: &mut Harness<M>,
    session: u32,
    asked: OrderStatusQuery,
    rules: RulesVersion,
) -> String {
    let command = Command::order_status(SessionSlot(session), SeqNo(7), &asked);
    under(harness, rules);
    let reports = harness.reports(command);
    under(harness, RulesVersion::CURRENT);
    assert_eq!(reports.len(), 1);
    match reports[0].parse().unwrap() {
        ReportBody::Status(r) => {
            let o = &r.order;
            assert_eq!((o.symbol, o.side), (asked.symbol, asked.side));
            assert_eq!(o.detail != 0, o.ord_status == OrdStatus::Rejected);
            format!(
                "{} {:?} {}/{} left {}",
                o.cl_ord_id, o.ord_status, o.cum_qty, o.qty, o.leaves_qty
            )
        }
        ReportBody::BusinessReject(r) => {
            assert_eq!((r.ref_seq, r.ref_template), (SeqNo(7), 104));
            format!("{:?} {} tag {}", r.reason, r.ref_id, r.ref_tag)
        }
        other => panic!("{other:?}"),
    }
}

fn an_ended_order_reports_its_final_status<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.rest(&[(A, buy(1, 10, 100)), (A, buy(2, 10, 99)), (A, gtd(buy(3, 10, 98), 5_000))]);
    harness.rest(&[(A, buy(4, 10, 97)), (A, iceberg(buy(5, 10, 96), 2))]);
    // One order fills and another partly fills; then each of the rest ends in a different way.
    harness.enter(B, sell(1, 13, 99));
    assert_eq!(ask(&mut harness, A, status(1, Side::Buy)), "1 Filled 10/10 left 0");
    assert_eq!(ask(&mut harness, A, by_id(1 << 32, Side::Buy)), "1 Filled 10/10 left 0");
    assert_eq!(ask(&mut harness, B, status(1, Side::Sell)), "1 Filled 13/13 left 0");
    harness.cancel(A, cancel_of(8, 2, Side::Buy));
    assert_eq!(ask(&mut harness, A, status(2, Side::Buy)), "2 Canceled 3/10 left 0");
    harness.now = 5_000;
    harness.run(Command::tick());
    assert_eq!(ask(&mut harness, A, status(4, Side::Buy)), "4 New 0/10 left 10".to_owned());
    assert_eq!(ask(&mut harness, A, status(3, Side::Buy)), "3 Expired 0/10 left 0");
    let all = MassAction {
        cl_ord_id: ClOrdId(9),
        symbol: SymbolId(0),
        account: Account(0),
        action: MassActionType::CancelOrders,
        scope: MassActionScope::AllOrders,
        side: 0,
        reserved: [0; 5],
    };
    harness.run(Command::mass_action(SessionSlot(A), SeqNo(1), &all));
    assert_eq!(ask(&mut harness, A, status(5, Side::Buy)), "5 Canceled 0/10 left 0");
    // An order that never rested.
    harness.enter(A, ioc(buy(6, 10, 50)));
    assert_eq!(ask(&mut harness, A, status(6, Side::Buy)), "6 Canceled 0/10 left 0");
}

fn an_order_that_never_existed_is_unknown<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.enter(A, ioc(buy(1, 5, 100)));
    let never = "Rejected 0/0 left 0";
    assert_eq!(ask(&mut harness, B, status(1, Side::Buy)), format!("1 {never}"), "another's");
    assert_eq!(ask(&mut harness, A, status(1, Side::Sell)), format!("1 {never}"), "another side");
    assert_eq!(ask(&mut harness, A, status(2, Side::Buy)), format!("2 {never}"));
    assert_eq!(ask(&mut harness, A, by_id(7 << 32, Side::Buy)), format!("99 {never}"));
}

fn a_replaced_cl_ord_id_still_finds_the_order<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.rest(&[(A, buy(1, 10, 100)), (B, buy(1, 1, 90))]);
    // Two replaces change the ClOrdID: the first requeues the order, the second does not.
    harness.replace(A, replace_of(2, 1, 10, 101));
    harness.replace(A, replace_of(3, 2, 8, 101));
    for name in [1, 2, 3] {
        assert_eq!(ask(&mut harness, A, status(name, Side::Buy)), format!("{name} New 0/8 left 8"));
    }
    assert_eq!(harness.replace(A, replace_of(9, 1, 8, 99)), ["A refused 9 UnknownOrder"]);
    harness.enter(B, sell(2, 8, 101));
    for name in [1, 2, 3] {
        assert_eq!(
            ask(&mut harness, A, status(name, Side::Buy)),
            format!("{name} Filled 8/8 left 0")
        );
    }
    // A reused ClOrdID refers to the newest order that has it.
    harness.rest(&[(A, buy(1, 4, 80))]);
    assert_eq!(ask(&mut harness, A, status(1, Side::Buy)), "1 New 0/4 left 4");
}

fn a_live_order_of_another_session_is_never_said_to_have_ended<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.rest(&[(B, buy(1, 5, 100))]);
    for name in 1..=600 {
        harness.rest(&[(A, buy(name, 1, 90))]);
        harness.cancel(A, cancel_of(9_000, name, Side::Buy));
    }
    let by_id = CancelOrder { order_id: OrderId(1 << 32), ..cancel_of(9, 1, Side::Buy) };
    assert_eq!(harness.cancel(A, by_id), ["A refused 9 UnknownOrder"]);
    harness.cancel(B, by_id);
    assert_eq!(harness.cancel(A, by_id), ["A refused 9 TooLateToCancel"]);
}

fn requests_for_an_ended_order_are_too_late<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.rest(&[(A, buy(1, 5, 100))]);
    harness.enter(B, sell(1, 5, 100));
    let refused = |report: &Report| match report.parse().unwrap() {
        ReportBody::CancelReject(r) => (r.reason, r.ord_status, r.order_id),
        other => panic!("{other:?}"),
    };
    let expected = (CancelRejectReason::TooLateToCancel, OrdStatus::Filled, OrderId(1 << 32));
    let slot = SessionSlot(A);
    let seq = SeqNo(1);
    let commands = [
        Command::cancel(slot, seq, &cancel_of(9, 1, Side::Buy)),
        Command::reduce(slot, seq, &reduce_of(9, 1, Side::Buy, 1)),
        Command::replace(slot, seq, &replace_of(9, 1, 5, 101)),
    ];
    for command in commands {
        assert_eq!(refused(&harness.reports(command)[0]), expected);
    }
    under(&mut harness, RulesVersion::FIRST);
    for command in commands {
        let unknown = (CancelRejectReason::UnknownOrder, OrdStatus::Rejected, OrderId(0));
        assert_eq!(
            refused(&harness.reports(command)[0]),
            unknown,
            "as logs of before were answered"
        );
    }
    let then = ask_under(&mut harness, A, status(1, Side::Buy), RulesVersion::FIRST);
    assert_eq!(then, "1 Rejected 0/0 left 0", "as logs of before were answered");
}

fn a_query_beyond_the_history_gets_a_business_reject<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.is_restored = false;
    let most = gavel_book::ENDED_MAX as u64;
    for name in 1..=most {
        harness.enter(A, ioc(buy(name, 5, 100)));
    }
    assert_eq!(ask(&mut harness, A, status(1, Side::Buy)), "1 Canceled 0/5 left 0");
    assert_eq!(ask(&mut harness, A, status(9_999, Side::Buy)), "9999 Rejected 0/0 left 0");
    harness.enter(A, ioc(buy(most + 1, 5, 100)));
    harness.restore();
    assert_eq!(ask(&mut harness, A, status(1, Side::Buy)), "Other 1 tag 11");
    assert_eq!(ask(&mut harness, A, by_id(1 << 32, Side::Buy)), "Other 99 tag 37");
    assert_eq!(ask(&mut harness, A, status(2, Side::Buy)), "2 Canceled 0/5 left 0");
    assert_eq!(harness.cancel(A, cancel_of(9, 1, Side::Buy)), ["A refused 9 TooLateToCancel"]);
    assert_eq!(ask(&mut harness, B, status(1, Side::Buy)), "1 Rejected 0/0 left 0", "each its own");
    // The next session in this slot starts with an empty history.
    harness.machine.begin_session(SessionSlot(A));
    assert_eq!(
        ask(&mut harness, A, status(most, Side::Buy)),
        format!("{most} Rejected 0/0 left 0")
    );
}

/// Old rules keep no history, so that a full replay agrees with a start from an old snapshot.
fn the_first_rules_version_keeps_no_history<M: Subject>() {
    let mut harness = Harness::<M>::new();
    under(&mut harness, RulesVersion::FIRST);
    harness.enter(A, ioc(buy(1, 5, 100)));
    let mut past = Vec::new();
    harness.machine.show_past(&mut past);
    assert!(past.is_empty(), "nor is there one in the digest of all state");
    for session in [A, B] {
        assert_eq!(ask(&mut harness, session, status(1, Side::Buy)), "Other 1 tag 11");
    }
    harness.machine.begin_session(SessionSlot(B));
    assert_eq!(ask(&mut harness, B, status(1, Side::Buy)), "1 Rejected 0/0 left 0");
    harness.enter(A, ioc(buy(2, 5, 100)));
    assert_eq!(ask(&mut harness, A, status(2, Side::Buy)), "2 Canceled 0/5 left 0");
}

examples!(
    the_first_rules_version_keeps_no_history,
    an_ended_order_reports_its_final_status,
    an_order_that_never_existed_is_unknown,
    a_replaced_cl_ord_id_still_finds_the_order,
    a_live_order_of_another_session_is_never_said_to_have_ended,
    requests_for_an_ended_order_are_too_late,
    a_query_beyond_the_history_gets_a_business_reject,
);
