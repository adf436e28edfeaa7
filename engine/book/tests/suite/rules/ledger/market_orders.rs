//! Examples of market orders that run out of funds or of their amount.

use super::*;
use std::assert_matches;

fn a_stop_buys_the_lots_that_it_can_pay_for_and_its_cancel_names_the_funds<M: Subject>() {
    for asks in [&[10][..], &[1; 10]] {
        let mut harness = Harness::<M>::funded(rates(0, 0), 1_015);
        harness.transfer(Transfer::new(Deposit, "c", Account(C + 1), 100, &assets()[1]));
        harness.order(B, sell(100, 1, 100));
        (1..).zip(asks).for_each(|(name, qty)| _ = harness.order(B, sell(name, *qty, 102)));
        harness.order(A, stop(buy(1, 10, 0), 100));
        let trigger = of_account(buy(1, 1, 100), C + 1);
        let reports = harness.reports(Command::new_order(SessionSlot(C), SeqNo(1), &trigger));
        let last = reports.last().unwrap().parse();
        assert_matches!(last, Ok(ReportBody::Canceled(it)) if it.lacks_funds());
        assert_eq!(harness.has(A), [(9, 0), (97, 0)]);
    }
}

fn an_order_by_amount_goes_beyond_the_orders_that_one_record_reads<M: Subject>() {
    let harness = Harness::<M>::of(BookPlan { step_reports: 8, ..plan() });
    let mut harness = harness.with_funds(rates(0, 0), 10_000);
    (1..=30).for_each(|name| _ = harness.order(B, sell(name, 1, 100 + name.cast_signed() / 2)));
    harness.order(A, NewOrder { budget: 2_200, ..market(buy(1, 0, 0)) });
    while harness.machine.due() == Nanos(0) {
        harness.run(Command::tick());
    }
    // The first 20 asks cost 2,100, and the next 110.
    assert_eq!(harness.has(A), [(20, 0), (7_900, 0)]);
}

examples!(
    a_stop_buys_the_lots_that_it_can_pay_for_and_its_cancel_names_the_funds,
    an_order_by_amount_goes_beyond_the_orders_that_one_record_reads,
);
