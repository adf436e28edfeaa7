//! Examples for RULES.md, "Reach": fill-or-kill, MinQty, budgets, and market order protection.

use super::*;
use StpInstruction::{CancelAggressor, CancelBoth, CancelResting, Decrement};

fn fill_or_kill_is_all_or_nothing<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.rest(&[(A, sell(1, 5, 100)), (A, sell(2, 5, 101))]);
    assert_eq!(harness.enter(C, fok(buy(1, 6, 100))), ["C rejected 1 FillOrKill"]);
    assert_eq!(harness.enter(C, fok(buy(1, 11, 101))), ["C rejected 1 FillOrKill"]);
    assert_eq!(harness.enter(C, fok(market(buy(1, 11, 0)))), ["C rejected 1 FillOrKill"]);
    assert_eq!(
        harness.enter(C, fok(buy(1, 7, 101))),
        [
            "C new 1 7@101",
            "C trade 1 5@100 left 2 Y",
            "A trade 1 5@100 left 0 N",
            "C trade 1 2@101 left 0 Y",
            "A trade 2 2@101 left 3 N",
        ]
    );
}

fn hidden_quantity_is_fillable<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.rest(&[(A, iceberg(sell(1, 5, 100), 2))]);
    assert_eq!(harness.enter(C, fok(buy(1, 6, 100))), ["C rejected 1 FillOrKill"]);
    assert_eq!(
        harness.enter(C, fok(buy(1, 5, 100))),
        [
            "C new 1 5@100",
            "C trade 1 2@100 left 3 Y",
            "A trade 1 2@100 left 3 N",
            "C trade 1 2@100 left 1 Y",
            "A trade 1 2@100 left 1 N",
            "C trade 1 1@100 left 0 Y",
            "A trade 1 1@100 left 0 N",
        ]
    );
}

fn a_larger_all_or_none_order_is_not_fillable<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.rest(&[(A, whole(sell(1, 8, 100))), (A, sell(2, 5, 101))]);
    assert_eq!(harness.enter(C, fok(buy(1, 6, 101))), ["C rejected 1 FillOrKill"]);
    assert_eq!(
        harness.enter(C, fok(buy(1, 5, 101))),
        ["C new 1 5@101", "C trade 1 5@101 left 0 Y", "A trade 2 5@101 left 0 N",]
    );
    harness.rest(&[(A, sell(2, 5, 101))]);
    assert_eq!(
        harness.enter(C, fok(buy(1, 13, 101))),
        [
            "C new 1 13@101",
            "C trade 1 8@100 left 5 Y",
            "A trade 1 8@100 left 0 N",
            "C trade 1 5@101 left 0 Y",
            "A trade 2 5@101 left 0 N",
        ]
    );
}

fn self_trade_prevention_limits_the_fillable_quantity<M: Subject>() {
    for stp in [CancelAggressor, CancelBoth, Decrement] {
        let mut harness = Harness::<M>::new();
        harness.rest(&[(C, sell(9, 5, 100)), (B, sell(1, 5, 101))]);
        let order = prevented(fok(buy(1, 5, 101)), stp);
        assert_eq!(harness.enter(C, order), ["C rejected 1 FillOrKill"]);
    }
    let mut harness = Harness::<M>::new();
    harness.rest(&[(C, sell(9, 5, 100)), (B, sell(1, 5, 101))]);
    let order = |qty| prevented(fok(buy(1, qty, 101)), CancelResting);
    assert_eq!(harness.enter(C, order(6)), ["C rejected 1 FillOrKill"]);
    assert_eq!(
        harness.enter(C, order(5)),
        [
            "C new 1 5@101",
            "C canceled 9 SelfTrade",
            "C trade 1 5@101 left 0 Y",
            "B trade 1 5@101 left 0 N",
        ]
    );
}

fn min_qty_trades_at_once_or_nothing_does<M: Subject>() {
    let mut harness = Harness::<M>::new();
    let min = |min_qty, order| NewOrder { min_qty: Qty(min_qty), ..order };
    assert_eq!(harness.enter(C, min(1, market(buy(1, 9, 0)))), ["C rejected 1 NoLiquidity"]);
    harness.rest(&[(A, sell(1, 5, 100))]);
    assert_eq!(harness.enter(C, min(6, ioc(buy(1, 9, 100)))), ["C rejected 1 MinQty"]);
    assert_eq!(harness.enter(C, min(6, market(buy(1, 9, 0)))), ["C rejected 1 MinQty"]);
    assert_eq!(
        harness.enter(C, min(5, ioc(buy(1, 9, 100)))),
        [
            "C new 1 9@100",
            "C trade 1 5@100 left 4 Y",
            "A trade 1 5@100 left 0 N",
            "C canceled 1 ImmediateOrCancel",
        ]
    );
}

fn a_budget_is_kept<M: Subject>() {
    let budget = |budget, order| NewOrder { budget, ..fok(market(order)) };
    let mut harness = Harness::<M>::new();
    assert_eq!(harness.enter(C, budget(1_000, buy(1, 1, 0))), ["C rejected 1 FillOrKill"]);
    // 5 * 100 + 5 * 102 is 1,010; 5 * 90 + 5 * 88 is 890.
    harness.rest(&[(A, sell(1, 5, 100)), (A, sell(2, 5, 102))]);
    harness.rest(&[(A, buy(3, 5, 90)), (A, buy(4, 5, 88))]);
    assert_eq!(harness.enter(C, budget(1_009, buy(1, 10, 0))), ["C rejected 1 FillOrKill"]);
    assert_eq!(harness.enter(C, budget(9_999, buy(1, 11, 0))), ["C rejected 1 FillOrKill"]);
    assert_eq!(harness.enter(C, budget(891, sell(1, 10, 0))), ["C rejected 1 FillOrKill"]);
    assert_eq!(harness.enter(C, budget(1_010, buy(1, 10, 0))).len(), 5);
    assert_eq!(harness.enter(C, budget(890, sell(1, 10, 0))).len(), 5);
    // Symbol 2 has a scale of 1: 10 * 100 is compared with ten times the budget.
    let coarse = |order| NewOrder { symbol: SymbolId(2), ..order };
    harness.rest(&[(A, coarse(sell(1, 10, 100)))]);
    assert_eq!(harness.enter(C, coarse(budget(99, buy(1, 10, 0)))), ["C rejected 1 FillOrKill"]);
    assert_eq!(harness.enter(C, coarse(budget(100, buy(1, 10, 0)))).len(), 3);
}

fn a_market_order_goes_as_far_as_its_protection<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.define(DefineSymbol { protection: Price(2), ..definition() });
    harness.rest(&[(A, sell(1, 5, 100)), (A, sell(2, 5, 102)), (A, sell(3, 5, 103))]);
    assert_eq!(harness.enter(C, fok(market(buy(1, 11, 0)))), ["C rejected 1 FillOrKill"]);
    assert_eq!(
        harness.enter(C, market(buy(1, 11, 0))),
        [
            "C new 1 11@mkt",
            "C trade 1 5@100 left 6 Y",
            "A trade 1 5@100 left 0 N",
            "C trade 1 5@102 left 1 Y",
            "A trade 2 5@102 left 0 N",
            "C canceled 1 ImmediateOrCancel",
        ]
    );
    assert_eq!(harness.depth(), [(103, 5)]);
    harness.rest(&[(A, buy(4, 5, 90)), (A, buy(5, 5, 88)), (A, buy(6, 5, 87))]);
    assert_eq!(harness.enter(C, market(sell(1, 11, 0))).len(), 6, "a sale goes down");
    assert_eq!(harness.depth(), [(87, 5), (103, 5)]);
}

fn sums_are_exact<M: Subject>() {
    let mut sizes = plan();
    sizes.symbols[0].price_max = Price(i64::MAX - 1);
    sizes.symbols[0].qty_max = Qty(u64::MAX / 50);
    sizes.symbols[0].qty_scale = 18;
    let mut harness = Harness::<M>::of(sizes);
    let most = u64::MAX / 50;
    harness.rest(&[(A, sell(1, most, i64::MAX - 1))]);
    // The cost is about 3.4 * 10^36, the budget 1.8 * 10^37 at most.
    let order = |budget| NewOrder { budget, ..fok(market(buy(1, most, 0))) };
    let cost = (i64::MAX - 1) as u128 * u128::from(most);
    let budget = cost.div_ceil(10_u128.pow(18)) as u64;
    assert_eq!(harness.enter(C, order(budget - 1)), ["C rejected 1 FillOrKill"]);
    assert_eq!(harness.enter(C, order(budget)).len(), 3);
}

/// Hidden quantity trades after a level's displayed orders, so an own order there blocks it.
fn an_own_order_blocks_the_hidden_quantity_of_its_level<M: Subject>() {
    let order = |qty| prevented(fok(buy(9, qty, 101)), CancelAggressor);
    let asks = [(A, iceberg(sell(1, 10, 100), 4)), (C, sell(8, 5, 100)), (B, sell(1, 9, 101))];
    let mut harness = Harness::<M>::new();
    harness.rest(&asks);
    assert_eq!(harness.enter(C, order(5)), ["C rejected 9 FillOrKill"]);
    assert_eq!(
        harness.enter(C, order(4)),
        ["C new 9 4@101", "C trade 9 4@100 left 0 Y", "A trade 1 4@100 left 6 N"]
    );
    // Now the own order is first in the queue, so nothing is fillable.
    assert_eq!(harness.enter(C, order(1)), ["C rejected 9 FillOrKill"]);
    // With `iceberg_keeps_place`, the iceberg's hidden quantity comes before the own order.
    let conventions = Conventions { iceberg_keeps_place: true, ..Conventions::default() };
    let mut harness = Harness::<M>::with(conventions);
    harness.rest(&asks);
    assert_eq!(harness.enter(C, order(11)), ["C rejected 9 FillOrKill"]);
    let lines = harness.enter(C, order(10));
    assert_eq!(lines.len(), 7, "4, 4 and 2: {lines:?}");
    assert_eq!(harness.live(), ["C8 sell 5+0@100", "B1 sell 9+0@101"]);
}

/// With CancelResting, an own iceberg is skipped entirely; others' hidden quantity counts.
fn hidden_quantity_of_own_orders_is_not_fillable<M: Subject>() {
    let order = |qty| prevented(fok(buy(9, qty, 100)), CancelResting);
    let mut harness = Harness::<M>::new();
    harness.rest(&[(C, iceberg(sell(8, 10, 100), 4)), (A, iceberg(sell(1, 10, 100), 4))]);
    assert_eq!(harness.enter(C, order(11)), ["C rejected 9 FillOrKill"]);
    let lines = harness.enter(C, order(10));
    assert_eq!(lines[..2], ["C new 9 10@100", "C canceled 8 SelfTrade"]);
    assert_eq!(harness.live().len(), 0);
}

/// An all-or-none order is compared with the quantity still wanted at its queue position, before
/// the level's hidden quantity is counted.
fn all_or_none_orders_are_counted_before_hidden_quantity<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.rest(&[(A, iceberg(sell(1, 6, 100), 2)), (B, whole(sell(1, 5, 100)))]);
    // The level has 2 displayed, 5 all-or-none and 4 hidden.
    assert_eq!(harness.enter(C, fok(buy(1, 12, 100))), ["C rejected 1 FillOrKill"]);
    assert_eq!(harness.enter(C, fok(buy(1, 11, 100)))[2], "A trade 1 2@100 left 4 N");
    assert_eq!(harness.live().len(), 0);
    // An order for 6 wants only 4 more when it reaches the all-or-none 5, and skips it.
    harness.rest(&[(A, iceberg(sell(1, 6, 100), 2)), (B, whole(sell(1, 5, 100)))]);
    assert_eq!(harness.enter(C, fok(buy(1, 6, 100))).len(), 7);
    assert_eq!(harness.live(), ["B1 sell 5+0@100"]);
}

examples!(
    fill_or_kill_is_all_or_nothing,
    hidden_quantity_is_fillable,
    a_larger_all_or_none_order_is_not_fillable,
    self_trade_prevention_limits_the_fillable_quantity,
    min_qty_trades_at_once_or_nothing_does,
    a_budget_is_kept,
    a_market_order_goes_as_far_as_its_protection,
    sums_are_exact,
    an_own_order_blocks_the_hidden_quantity_of_its_level,
    hidden_quantity_of_own_orders_is_not_fillable,
    all_or_none_orders_are_counted_before_hidden_quantity,
);
