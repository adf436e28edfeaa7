//! Examples for RULES.md, "Risk".

use super::*;

fn session(target: u32) -> SetRisk {
    limits_of(RiskScope::Session, target)
}

fn account(target: u32) -> SetRisk {
    limits_of(RiskScope::Account, target)
}

fn limits_bind_a_session_or_an_account<M: Subject>() {
    for limits in [session(A), account(7)] {
        let mut harness = Harness::<M>::new();
        harness.risk(SetRisk { qty_max: Qty(10), ..limits });
        let order = |qty| of_account(buy(1, qty, 100), 7);
        assert_eq!(harness.enter(A, order(11)), ["A rejected 1 RiskQty"]);
        assert_eq!(harness.enter(A, order(10)), ["A new 1 10@100"]);
        assert_eq!(harness.enter(B, buy(1, 11, 100)), ["B new 1 11@100"]);
        // For a replace, the limit applies to the new total quantity.
        assert_eq!(harness.replace(A, replace_of(2, 1, 11, 100)), ["A refused 2 RiskQty"]);
    }
}

fn a_rate_is_a_bucket_of_tokens<M: Subject>() {
    for limits in [session(A), account(7)] {
        let mut harness = Harness::<M>::new();
        let order = |name| of_account(buy(name, 1, 100), 7);
        // A burst of two orders, then one every 100 ms.
        harness.risk(SetRisk { rate_per_s: 10, rate_burst: 2, ..limits });
        harness.rest(&[(A, order(1))]);
        assert_eq!(
            harness.replace(A, replace_of(1, 1, 2, 100))[0],
            "A replaced 1 2@100 was 1 left 2"
        );
        assert_eq!(harness.enter(A, order(3)), ["A rejected 3 RiskRate"]);
        assert_eq!(harness.replace(A, replace_of(1, 1, 3, 100)), ["A refused 1 RiskRate"]);
        // A decrease that keeps its place needs no token.
        assert_eq!(
            harness.replace(A, replace_of(1, 1, 1, 100))[0],
            "A replaced 1 1@100 was 1 left 1"
        );
        harness.now += 100 * MS - 1;
        assert_eq!(harness.enter(A, order(3)), ["A rejected 3 RiskRate"]);
        harness.now += 1;
        harness.rest(&[(A, order(3))]);
        // The bucket is full after 200 ms, and holds no more than the burst.
        harness.now += 1_000 * MS;
        harness.rest(&[(A, order(4)), (A, order(5))]);
        assert_eq!(harness.enter(A, order(6)), ["A rejected 6 RiskRate"]);
        // Setting new limits refills the bucket.
        harness.risk(SetRisk { rate_per_s: 10, rate_burst: 1, ..limits });
        harness.rest(&[(A, order(6))]);
        assert_eq!(harness.enter(A, order(7)), ["A rejected 7 RiskRate"]);
    }
}

fn only_orders_that_pass_the_risk_checks_take_a_token<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.risk(SetRisk { rate_per_s: 1, rate_burst: 1, qty_max: Qty(10), ..session(A) });
    harness.risk(SetRisk { rate_per_s: 1, rate_burst: 1, ..account(7) });
    assert_eq!(harness.enter(A, buy(1, 11, 100)), ["A rejected 1 RiskQty"]);
    assert_eq!(harness.enter(A, of_account(buy(1, 10, 100), 7)), ["A new 1 10@100"]);
    harness.now += 500 * MS;
    assert_eq!(harness.enter(B, of_account(buy(1, 10, 100), 7)), ["B rejected 1 RiskRate"]);
    harness.now += 500 * MS;
    // B takes the account's token, so A's order is rejected, and A's session keeps its token.
    assert_eq!(harness.enter(B, of_account(buy(1, 10, 100), 7)), ["B new 1 10@100"]);
    assert_eq!(harness.enter(A, of_account(buy(2, 10, 100), 7)), ["A rejected 2 RiskRate"]);
    assert_eq!(harness.enter(A, buy(2, 10, 100)), ["A new 2 10@100"]);
    // An order that fails a later check has already taken its token.
    harness.now += 1_000 * MS;
    assert_eq!(harness.enter(A, fok(buy(3, 10, 100))), ["A rejected 3 FillOrKill"]);
    assert_eq!(harness.enter(A, buy(3, 10, 100)), ["A rejected 3 RiskRate"]);
    // An order that fails an earlier check takes no token.
    harness.now += 1_000 * MS;
    assert_eq!(harness.enter(A, buy(2, 10, 100)), ["A rejected 2 DuplicateOrder"]);
    assert_eq!(harness.enter(A, buy(3, 10, 100)), ["A new 3 10@100"]);
}

fn a_notional_is_price_times_quantity<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.risk(SetRisk { notional_max: 1_000, ..session(A) });
    let refused = |name| [format!("A rejected {name} RiskNotional")];
    assert_eq!(harness.enter(A, buy(1, 11, 91)), refused(1), "1,001");
    harness.rest(&[(A, buy(1, 10, 100))]);
    assert_eq!(
        harness.enter(A, stop_limit(buy(2, 10, 101), 50)),
        refused(2),
        "its price, not StopPx"
    );
    assert_eq!(harness.enter(A, stop(buy(2, 10, 0), 101)), refused(2));
    // A market order is valued at the opposite best, else the last trade, else the reference price.
    assert_eq!(harness.enter(A, market(buy(3, 1_000, 0))), ["A rejected 3 NoLiquidity"]);
    harness.phase(TradingPhase::Continuous, Some(2));
    assert_eq!(harness.enter(A, market(buy(3, 501, 0))), refused(3));
    harness.rest(&[(B, sell(1, 1, 500))]);
    harness.enter(C, buy(1, 1, 500));
    assert_eq!(harness.enter(A, market(buy(3, 3, 0))), refused(3));
    assert_eq!(harness.enter(A, market(buy(3, 2, 0))), ["A rejected 3 NoLiquidity"]);
    harness.rest(&[(B, sell(2, 1, 200))]);
    assert_eq!(harness.enter(A, market(buy(3, 6, 0))), refused(3));
    assert_eq!(harness.enter(A, ioc(market(buy(3, 5, 0)))).len(), 4);
    // A replace is valued at the quantity that would be open.
    harness.enter(C, ioc(sell(2, 4, 100)));
    assert_eq!(harness.replace(A, replace_of(1, 1, 15, 100)), ["A refused 1 RiskNotional"]);
    assert_eq!(
        harness.replace(A, replace_of(1, 1, 14, 100)),
        ["A replaced 1 14@100 was 1 left 10"]
    );
    // Symbol 2 has a scale of 1: ten times as much is allowed.
    let coarse = |qty| NewOrder { symbol: SymbolId(2), ..buy(9, qty, 100) };
    assert_eq!(harness.enter(A, coarse(110)), refused(9));
    assert_eq!(harness.enter(A, coarse(100)), ["A new 9 100@100"]);
}

fn live_orders_are_counted<M: Subject>() {
    for limits in [session(A), account(7)] {
        let mut harness = Harness::<M>::new();
        harness.risk(SetRisk { orders_max: 2, ..limits });
        let order = |name| of_account(buy(name, 1, 100), 7);
        harness.rest(&[(A, order(1)), (A, of_account(stop(buy(2, 1, 0), 200), 7))]);
        assert_eq!(harness.enter(A, order(3)), ["A rejected 3 RiskOpenOrders"]);
        assert_eq!(harness.enter(A, ioc(order(3))), ["A rejected 3 RiskOpenOrders"]);
        assert_eq!(
            harness.replace(A, replace_of(1, 1, 2, 101))[0],
            "A replaced 1 2@101 was 1 left 2"
        );
        harness.cancel(A, cancel_of(9, 1, Side::Buy));
        harness.rest(&[(A, order(3))]);
    }
}

fn a_position_counts_what_is_open_as_well<M: Subject>() {
    let mut harness = Harness::<M>::new();
    let own = |order| of_account(order, 7);
    harness.risk(SetRisk { position_max: Qty(10), ..account(7) });
    assert_eq!(harness.enter(A, own(buy(1, 11, 100))), ["A rejected 1 RiskPosition"]);
    harness.rest(&[(A, own(buy(1, 6, 100))), (B, own(stop(buy(2, 2, 0), 200)))]);
    assert_eq!(harness.enter(A, own(buy(3, 3, 90))), ["A rejected 3 RiskPosition"]);
    // The other side and other symbols are counted separately.
    harness.rest(&[(A, own(sell(4, 10, 150)))]);
    assert_eq!(harness.enter(A, own(sell(5, 1, 150))), ["A rejected 5 RiskPosition"]);
    harness.rest(&[(A, NewOrder { symbol: SymbolId(2), ..own(buy(6, 10, 100)) })]);
    // A replace counts the order's new quantity instead of its old one.
    assert_eq!(harness.replace(A, replace_of(1, 1, 9, 100)), ["A refused 1 RiskPosition"]);
    assert_eq!(harness.replace(A, replace_of(1, 1, 8, 100))[0], "A replaced 1 8@100 was 1 left 8");
    // The account buys 5: net 5, open buys 3 and 2.
    harness.enter(C, ioc(sell(1, 5, 100)));
    assert_eq!(harness.enter(A, own(buy(7, 1, 90))), ["A rejected 7 RiskPosition"]);
    // For a sell: 10 open + 5 new - 5 net is just within the limit.
    harness.rest(&[(A, own(sell(8, 5, 160)))]);
    assert_eq!(harness.enter(A, own(sell(9, 1, 160))), ["A rejected 9 RiskPosition"]);
    // The account sells 10: net -5, so buys of 15 are allowed, of which 5 are open.
    harness.enter(C, ioc(buy(2, 10, 150)));
    assert_eq!(harness.enter(A, own(buy(7, 11, 90))), ["A rejected 7 RiskPosition"]);
    harness.rest(&[(A, own(buy(7, 10, 90)))]);
}

fn positions_are_counted_as_long_as_there_is_room<M: Subject>() {
    let mut harness = Harness::<M>::of(BookPlan { positions_max: 1, ..plan() });
    let own = |order, account| of_account(order, account);
    // Account 7 has no limits yet, so its trade is not counted.
    harness.rest(&[(A, own(buy(1, 5, 100), 7)), (A, own(buy(2, 9, 90), 7))]);
    harness.enter(C, ioc(sell(1, 2, 100)));
    harness.kill(KillScope::Account, 7, KillAction::Reinstate);
    // Tracking starts with this trade, which is included: net 3.
    harness.enter(C, ioc(sell(1, 3, 100)));
    harness.risk(SetRisk { position_max: Qty(15), ..account(7) });
    assert_eq!(harness.enter(A, own(buy(3, 4, 90), 7)), ["A rejected 3 RiskPosition"]);
    harness.rest(&[(A, own(buy(3, 3, 90), 7))]);
    // The position table is full: an account with a position limit is refused in a new symbol.
    let other = NewOrder { symbol: SymbolId(2), ..own(buy(4, 10, 100), 7) };
    assert_eq!(harness.enter(A, other), ["A rejected 4 RiskPosition"]);
    harness.risk(SetRisk { qty_max: Qty(15), ..account(8) });
    harness.rest(&[(A, own(buy(5, 1, 90), 8))]);
    harness.risk(SetRisk { position_max: Qty(15), ..account(8) });
    assert_eq!(harness.enter(A, own(buy(6, 1, 90), 8)), ["A rejected 6 RiskPosition"]);
    assert_eq!(harness.replace(A, replace_of(5, 5, 2, 90)), ["A refused 5 RiskPosition"]);
}

fn a_collar_is_around_the_last_trade<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.risk(SetRisk { collar: Price(5), ..session(A) });
    harness.rest(&[(A, buy(1, 1, 10))]);
    harness.phase(TradingPhase::Continuous, Some(100));
    assert_eq!(harness.enter(A, buy(2, 1, 94)), ["A rejected 2 RiskCollar"]);
    assert_eq!(harness.enter(A, sell(2, 1, 106)), ["A rejected 2 RiskCollar"]);
    harness.rest(&[(A, buy(2, 1, 95)), (A, sell(3, 1, 105)), (A, stop(buy(4, 1, 0), 200))]);
    assert_eq!(harness.replace(A, replace_of(5, 2, 1, 94)), ["A refused 5 RiskCollar"]);
    // The last trade price takes precedence over the reference price.
    harness.enter(C, buy(1, 1, 105));
    assert_eq!(harness.enter(A, buy(5, 1, 99)), ["A rejected 5 RiskCollar"]);
    harness.rest(&[(A, buy(5, 1, 100))]);
}

fn the_same_order_again_is_refused_for_a_while<M: Subject>() {
    for limits in [session(A), account(7)] {
        let mut harness = Harness::<M>::new();
        under(&mut harness, RulesVersion(4));
        harness.risk(SetRisk { duplicate_ms: 10, ..limits });
        let order = |name, price| of_account(buy(name, 5, price), 7);
        harness.rest(&[(A, order(1, 100))]);
        assert_eq!(harness.enter(A, order(2, 100)), ["A rejected 2 RiskDuplicate"]);
        harness.now += 10 * MS - 1;
        assert_eq!(harness.enter(A, ioc(order(2, 100))), ["A rejected 2 RiskDuplicate"]);
        harness.now += 1;
        harness.rest(&[(A, order(2, 100))]);
        // Any difference makes an order distinct, and only the previous order is compared.
        harness.rest(&[(A, order(3, 99)), (A, order(4, 100))]);
        harness.rest(&[(A, NewOrder { side: Side::Sell, ..order(5, 101) })]);
        harness.rest(&[(A, stop_limit(order(6, 101), 200)), (A, stop_limit(order(7, 101), 201))]);
        // A replace is not checked for duplicates, and does not become the previous order.
        harness.replace(A, replace_of(8, 1, 9, 100));
        assert_eq!(
            harness.enter(A, stop_limit(order(9, 101), 201)),
            ["A rejected 9 RiskDuplicate"]
        );
        // An order that passed the risk checks counts as the previous one, even if rejected later.
        assert_eq!(harness.enter(A, fok(order(10, 50))), ["A rejected 10 FillOrKill"]);
        assert_eq!(harness.enter(A, order(11, 50)), ["A rejected 11 RiskDuplicate"]);
        harness.risk(SetRisk { duplicate_ms: 10, ..limits });
        harness.rest(&[(A, order(11, 50))]);
    }
}

fn checks_of_risk_in_their_order<M: Subject>() {
    let mut harness = Harness::<M>::new();
    harness.phase(TradingPhase::Continuous, Some(100));
    let all = SetRisk {
        qty_max: Qty(10),
        notional_max: 900,
        position_max: Qty(8),
        collar: Price(5),
        orders_max: 1,
        rate_per_s: 1,
        rate_burst: 1,
        duplicate_ms: 10_000,
        ..account(7)
    };
    // The order for 11 at 90 breaks five limits; each step lifts the one that was reported.
    harness.rest(&[(B, of_account(buy(1, 5, 90), 7))]);
    let order = of_account(buy(1, 11, 90), 7);
    let mut limits = all;
    type GiveWay = fn(&mut SetRisk);
    let steps: [(&str, GiveWay); 5] = [
        ("RiskQty", |l| l.qty_max = Qty(0)),
        ("RiskNotional", |l| l.notional_max = 0),
        ("RiskOpenOrders", |l| l.orders_max = 0),
        ("RiskPosition", |l| l.position_max = Qty(0)),
        ("RiskCollar", |l| l.collar = Price(0)),
    ];
    for (reason, give_way) in steps {
        harness.risk(limits);
        assert_eq!(harness.enter(A, order), [format!("A rejected 1 {reason}")]);
        give_way(&mut limits);
    }
    harness.risk(limits);
    harness.rest(&[(A, order)]);
    assert_eq!(
        harness.enter(A, NewOrder { cl_ord_id: ClOrdId(2), ..order }),
        ["A rejected 2 RiskRate"]
    );
    harness.now += 1_000 * MS;
    assert_eq!(
        harness.enter(A, NewOrder { cl_ord_id: ClOrdId(2), ..order }),
        ["A rejected 2 RiskDuplicate"]
    );
    harness.kill(KillScope::Account, 7, KillAction::HaltTrading);
    assert_eq!(
        harness.enter(A, NewOrder { cl_ord_id: ClOrdId(2), ..order }),
        ["A rejected 2 Killed"]
    );
}

/// An order starts a position even if it fails a risk check, but not if it is rejected earlier.
fn a_position_is_counted_from_the_first_order_that_is_checked<M: Subject>() {
    let other = |order: NewOrder| NewOrder { symbol: SymbolId(2), ..order };
    for refusal in [SetRisk { qty_max: Qty(10), ..account(7) }, account(7)] {
        let mut harness = Harness::<M>::of(BookPlan { positions_max: 1, ..plan() });
        under(&mut harness, RulesVersion(4));
        harness.risk(refusal);
        harness.risk(SetRisk { position_max: Qty(500), ..account(8) });
        let order = |name, qty| of_account(buy(name, qty, 100), 7);
        // An order without an account, and one that is refused before the risk check.
        harness.rest(&[(A, buy(1, 1, 100))]);
        assert_eq!(harness.enter(A, order(1, 20)), ["A rejected 1 DuplicateOrder"]);
        let lines = harness.enter(A, order(2, 20));
        assert_eq!(lines[0].contains("RiskQty"), refusal.qty_max > Qty(0), "{lines:?}");
        // Account 7 took the only position, whether its order passed or not.
        let late = other(of_account(buy(3, 10, 100), 8));
        assert_eq!(harness.enter(B, late), ["B rejected 3 RiskPosition"]);
    }
    // Without account 7's order, there is room for account 8's position.
    let mut harness = Harness::<M>::of(BookPlan { positions_max: 1, ..plan() });
    harness.risk(account(7));
    harness.risk(SetRisk { position_max: Qty(500), ..account(8) });
    harness.rest(&[(B, other(of_account(buy(3, 10, 100), 8)))]);
}

/// A decrease that keeps priority skips the risk checks; any other replace runs them.
fn a_replace_begins_a_position_if_it_is_checked<M: Subject>() {
    for (price, is_checked) in [(100, false), (101, true)] {
        let mut harness = Harness::<M>::of(BookPlan { positions_max: 1, ..plan() });
        harness.rest(&[(A, of_account(buy(1, 10, 100), 7))]);
        harness.risk(account(7));
        harness.risk(SetRisk { position_max: Qty(500), ..account(8) });
        harness.reduce(A, reduce_of(2, 1, Side::Buy, 1));
        harness.replace(A, replace_of(1, 1, 8, price));
        let late = NewOrder { symbol: SymbolId(2), ..of_account(buy(3, 10, 100), 8) };
        let lines = harness.enter(B, late);
        assert_eq!(lines[0].contains("RiskPosition"), is_checked, "{lines:?}");
    }
}

/// If tracking starts with a trade between two orders of one account, its net position stays 0.
fn a_position_may_begin_with_a_trade_within_an_account<M: Subject>() {
    let own = |order| of_account(order, 7);
    // The trade happens in an auction.
    let mut harness = Harness::<M>::new();
    harness.phase(TradingPhase::PreOpen, None);
    harness.rest(&[(A, own(buy(1, 5, 100))), (B, own(sell(2, 5, 100)))]);
    harness.kill(KillScope::Account, 7, KillAction::Reinstate);
    harness.phase(TradingPhase::Continuous, None);
    harness.risk(SetRisk { position_max: Qty(5), ..account(7) });
    assert_eq!(harness.enter(A, own(buy(3, 6, 100))), ["A rejected 3 RiskPosition"]);
    harness.rest(&[(A, own(buy(3, 5, 100))), (A, own(sell(4, 5, 101)))]);
    // The trade comes from a triggered stop order.
    let mut harness = Harness::<M>::new();
    harness.rest(&[(B, sell(1, 1, 100)), (A, own(sell(1, 5, 100)))]);
    harness.rest(&[(A, own(stop(buy(2, 5, 0), 100)))]);
    harness.kill(KillScope::Account, 7, KillAction::Reinstate);
    assert_eq!(harness.enter(C, buy(1, 1, 100)).len(), 6, "the stop order trades with its own");
    harness.risk(SetRisk { position_max: Qty(5), ..account(7) });
    assert_eq!(harness.enter(A, own(buy(3, 6, 100))), ["A rejected 3 RiskPosition"]);
    harness.rest(&[(A, own(buy(3, 5, 100))), (A, own(sell(4, 5, 101)))]);
}

examples!(
    a_position_may_begin_with_a_trade_within_an_account,
    limits_bind_a_session_or_an_account,
    a_rate_is_a_bucket_of_tokens,
    only_orders_that_pass_the_risk_checks_take_a_token,
    a_notional_is_price_times_quantity,
    live_orders_are_counted,
    a_position_counts_what_is_open_as_well,
    positions_are_counted_as_long_as_there_is_room,
    a_collar_is_around_the_last_trade,
    the_same_order_again_is_refused_for_a_while,
    checks_of_risk_in_their_order,
    a_position_is_counted_from_the_first_order_that_is_checked,
    a_replace_begins_a_position_if_it_is_checked,
);
