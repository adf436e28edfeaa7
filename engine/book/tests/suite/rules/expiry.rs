//! Examples for RULES.md, "Records": due orders expire before the record's own command.

use super::*;

fn due_orders_expire_before_the_command<M: Subject>() {
    let mut harness = Harness::<M>::new();
    assert_eq!(harness.machine.due(), Nanos(u64::MAX));
    harness.rest(&[(A, gtd(buy(1, 5, 100), 3_000)), (B, gtd(buy(1, 5, 100), 2_000))]);
    harness
        .rest(&[(B, gtd(stop_limit(buy(2, 5, 100), 200), 2_000)), (A, gtd(buy(2, 5, 99), 2_001))]);
    assert_eq!(harness.machine.due(), Nanos(2_000));
    harness.now = 1_999;
    assert_eq!(harness.run(Command::tick()), [""; 0]);
    harness.now = 2_500;
    assert_eq!(
        harness.enter(C, ioc(sell(1, 9, 99))),
        [
            "B canceled 1 Expired",
            "B canceled 2 Expired",
            "A canceled 2 Expired",
            "C new 1 9@99",
            "C trade 1 5@100 left 4 Y",
            "A trade 1 5@100 left 0 N",
            "C canceled 1 ImmediateOrCancel",
        ]
    );
    assert_eq!(harness.machine.due(), Nanos(u64::MAX));
}

fn any_record_expires_due_orders<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.rest(&[(A, gtd(buy(1, 5, 100), 2_000)), (A, gtd(buy(2, 5, 100), 3_000))]);
    harness.rest(&[(A, gtd(buy(3, 5, 100), 4_000))]);
    harness.now = 2_000;
    assert_eq!(harness.run(Command::tick()), ["A canceled 1 Expired"]);
    harness.now = 3_000;
    let skip = Command::skip(SessionSlot(A), SeqNo(1), &SkipSequence { until: SeqNo(9) });
    assert_eq!(harness.run(skip), ["A canceled 2 Expired"]);
    harness.now = 4_000;
    // The order expires before the cancel request is processed.
    assert_eq!(
        harness.cancel(A, cancel_of(9, 3, Side::Buy)),
        ["A canceled 3 Expired", "A refused 9 TooLateToCancel"]
    );
}

fn a_replace_may_remove_the_expire_time<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.rest(&[(A, gtd(buy(1, 5, 100), 2_000)), (A, gtd(buy(2, 5, 100), 2_000))]);
    let keep = |name, orig| ReplaceOrder {
        time_in_force: TimeInForce::Gtd,
        ..replace_of(name, orig, 5, 100)
    };
    assert_eq!(harness.replace(A, replace_of(3, 1, 5, 100)), ["A replaced 3 5@100 was 1 left 5"]);
    assert_eq!(harness.replace(A, keep(4, 2)), ["A replaced 4 5@100 was 2 left 5"]);
    assert_eq!(harness.replace(A, keep(5, 3)), ["A refused 5 Unsupported"], "it is Gtc now");
    harness.now = 9_000;
    assert_eq!(harness.run(Command::tick()), ["A canceled 4 Expired"]);
}

examples!(
    due_orders_expire_before_the_command,
    any_record_expires_due_orders,
    a_replace_may_remove_the_expire_time
);
