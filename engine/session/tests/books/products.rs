//! Contracts, tick tables, signed prices and auction orders, as subscribers and the feed hear them.

use crate::differential_harness::{Cluster, OTHER, SYMBOL};
use crate::feed::{UNIT, on_itch, order};
use crate::venue_fixture::{SECOND, bust, days, entry};
use gavel_contract::{BookPlan, Machine, SessionOrders, VenueMachine};
use gavel_session::reference_data::{ChangeRefusal, Draft};
use gavel_types::Side::{Buy, Sell};
use gavel_types::TradingPhase::*;
use gavel_types::*;
use gavel_wire::feed::decode_product;
use std::assert_matches;

const WATCHER: u8 = 3;

/// A venue with a subscriber, whose feed is judged.
fn watched(plan: BookPlan) -> Cluster {
    let mut venue = Cluster::new(plan);
    venue.feed_check = Some(Default::default());
    venue.change_session(270_104);
    venue.connect(WATCHER, 0, 0);
    venue.reconnect(WATCHER, 0, true);
    venue.subscribe(WATCHER);
    _ = (venue.heard(), venue.told());
    venue
}

fn until(second: u64) -> Product {
    let contract = Contract { expires: Nanos(second * SECOND), ..Contract::default() };
    Product { contract, ..Product::default() }
}

/// A contract in euros, with a tick of 1 below 10, and of 5 from there.
fn tabled() -> Product {
    let row = |(from, tick)| TickRow { from: Price(from * UNIT), tick: Price(tick * UNIT) };
    Product {
        contract: Contract { currency: Name::cut("EUR"), ..Contract::default() },
        ticks: TickTable::new("two", &[(0, 1), (10, 5)].map(row)).unwrap(),
    }
}

fn list<'a>(
    draft: &'a mut Draft,
    like: &DefineSymbol,
    id: u32,
    product: &Product,
) -> &'a mut Draft {
    let symbol = SymbolId(id);
    draft.specify(&DefineSymbol { symbol, ..*like }, product, false);
    draft.instrument(symbol, &entry("", 0, Listing::Listed)).align(symbol, true)
}

/// A venue whose instrument expires at `second`, with a bid that is good till cancel.
fn expiring_at(second: u64) -> Cluster {
    let mut venue = watched(on_itch(&[SYMBOL]));
    let like = venue.definition(SYMBOL);
    venue.must(|draft| list(draft, &like, SYMBOL.0, &until(second)));
    venue.enter(1, NewOrder { time_in_force: TimeInForce::Gtc, ..order(9, Buy, 10, 5) });
    _ = (venue.heard(), venue.told());
    venue
}

fn signed(venue: &Cluster) -> DefineSymbol {
    DefineSymbol { price_min: Price(-500 * UNIT), ..venue.definition(SYMBOL) }
}

fn market(name: u64, side: Side, qty: u64) -> NewOrder {
    NewOrder { ord_type: OrdType::Market, price: Price::NULL, ..order(name, side, qty, 0) }
}

#[test]
fn a_contract_expires_before_the_first_record_of_its_time_also_after_a_snapshot() {
    for restarts in [false, true] {
        let mut venue = expiring_at(30);
        if restarts {
            venue.restart();
        }
        assert_eq!(venue.fast.due(), Nanos(30 * SECOND));
        venue.now = Nanos(30 * SECOND - 1);
        assert_eq!(venue.tells(order(1, Sell, 1, 5)), "E6 1 #1");
        venue.now.0 += 1;
        assert_eq!(
            venue.try_order(1, order(2, Sell, 1, 5)),
            ["1: canceled Expired", r#"3: 1 "" Delisted Closed"#, "1: ExchangeClosed"]
        );
        assert_eq!(venue.told(), "H1 Closed, D6, H1 Delisted");
        venue.restart();
        assert_eq!(venue.fast.due(), gavel_session::NEVER);
    }
}

#[test]
fn a_large_last_auction_is_published_once_and_before_its_contract_is_delisted() {
    for renews in [false, true] {
        let mut venue = watched(BookPlan { orders_max: 1_024, ..on_itch(&[SYMBOL]) });
        let like = venue.definition(SYMBOL);
        let follows = entry("", 1, Listing::Listed);
        venue.must(|draft| list(draft, &like, SYMBOL.0, &until(80)));
        venue.must(|it| it.schedule(CalendarId(1), &days(2)).instrument(SYMBOL, &follows));
        venue.tick_at(70);
        for (name, side) in (1..=600).zip([Buy, Sell].into_iter().cycle()) {
            venue.tells(order(name, side, 1, 5));
        }
        venue.tick_at(80);
        if renews {
            venue.change_session(270_105);
        }
        venue.restart();
        (0..50).for_each(|_| _ = venue.tick_at(80));
        let told = venue.told();
        let before = told.strip_suffix("Q 300@5 Closing, H1 Closed, H1 Delisted");
        assert!(before.is_some_and(|it| !it.contains("Delisted")), "{told}");
    }
}

#[test]
fn a_closing_auction_trades_at_the_expiry_but_not_after_it() {
    for (expiry, record, trades) in [(80, 80, true), (79, 79, false), (79, 80, false)] {
        let mut venue = expiring_at(expiry);
        let follows = entry("", 1, Listing::Listed);
        venue.must(|it| it.schedule(CalendarId(1), &days(2)).instrument(SYMBOL, &follows));
        venue.tick_at(70);
        venue.cross(1, 7);
        assert_eq!(venue.tick_at(record).0, Closed);
        assert_eq!(venue.heard().contains(&"2: trade 1".into()), trades, "{expiry} {record}");
        assert_eq!(venue.fast.machine().guard_notes(SYMBOL).dropped_at_s == 0, trades);
        assert_eq!((venue.tick_at(120).0, venue.book()), (Closed, vec![]));
    }
}

#[test]
fn a_postponed_expiry_leaves_the_contract_open() {
    let mut venue = expiring_at(30);
    let like = venue.definition(SYMBOL);
    venue.must(|draft| draft.specify(&like, &until(40), false));
    venue.now = Nanos(30 * SECOND);
    assert_eq!(venue.try_order(1, order(1, Buy, 1, 5)), ["1: new"]);
    assert_eq!(venue.fast.due(), Nanos(40 * SECOND));
}

#[test]
fn a_contract_that_is_moving_expires_where_its_move_ends() {
    let mut source = expiring_at(30);
    let mut target = watched(on_itch(&[OTHER]));
    // A move's rows have no product: the target is given it first.
    target.must(|draft| list(draft, &source.definition(SYMBOL), SYMBOL.0, &until(30)));
    source.step(MoveStep::Freeze, 1).unwrap();
    target.steps(&source.export(|_| {}).unwrap()).unwrap();
    for (mut venue, step) in [(source, MoveStep::Thaw), (target, MoveStep::Open)] {
        venue.tick_at(31);
        assert_eq!(venue.fast.machine().all_live_orders(), 1);
        venue.step(step, 1).unwrap();
        let heard = venue.try_order(2, order(1, Sell, 1, 5));
        assert_eq!(
            heard,
            ["1: canceled Expired", r#"3: 1 "" Delisted Closed"#, "2: ExchangeClosed"],
            "{step:?}"
        );
    }
}

#[test]
fn an_expired_contract_gives_its_place_to_the_next() {
    let mut venue = watched(BookPlan { symbols_max: 2, ..on_itch(&[SYMBOL]) });
    // The reference book makes no events, so its feed would not hear that a place is free.
    venue.naive = None;
    let like = venue.definition(SYMBOL);
    for id in 2..6 {
        venue.must(|draft| list(draft, &like, id, &until(id.into())));
        let bid = NewOrder { symbol: SymbolId(id), ..order(1, Buy, 1, 5) };
        assert_eq!(venue.try_order(1, bid), ["1: new"]);
        let full = venue.change(|draft| list(draft, &like, 99, &until(99)));
        assert_matches!(full, Err(ChangeRefusal::Refused { why: SteeringResult::NoRoom, .. }));
        venue.tick_at(id.into());
    }
}

#[test]
fn a_sift_cancels_the_misfits_so_that_a_table_needs_no_consent() {
    let mut venue = watched(on_itch(&[SYMBOL]));
    let like = venue.definition(SYMBOL);
    [9, 11, 15].into_iter().for_each(|price| _ = venue.tells(order(price as u64, Buy, 1, price)));
    assert!(venue.change(|draft| draft.specify(&like, &tabled(), false)).is_err());
    venue.heard();
    venue.must(|draft| draft.pre_cancel(&like, &tabled()));
    assert_eq!(venue.heard(), ["1: canceled Killed"]);
    assert_eq!(venue.fast.machine().product(SYMBOL), Some(Product::default()));
    let revision = venue.fast.reference_data().revision();
    venue.must(|draft| {
        *draft = draft.pre_cancel(&like, &tabled()).clone().sequel();
        draft
    });
    assert_eq!(venue.fast.reference_data().revision(), revision);
    venue.must(|draft| draft.specify(&like, &tabled(), false));
    assert_eq!((venue.told().as_str(), venue.book().len()), ("D7", 2));
}

#[test]
fn each_definition_has_its_product_under_one_number_in_news_and_in_a_long_list() {
    let mut venue = watched(BookPlan { symbols_max: 64, ..on_itch(&[SYMBOL]) });
    let like = signed(&venue);
    let ticks = TickTable::built_in("rts11-6").unwrap();
    let products = Vec::from_iter((1..=40).map(|it| Product { ticks, ..until(it) }));
    venue.must(|draft| (1..).zip(&products).fold(draft, |it, (id, of)| list(it, &like, id, of)));
    venue.subscribe(WATCHER);
    let reports = Vec::from_iter(venue.reports.iter().map(|it| it.1));
    let told = reports.chunk_by(|one, next| one.number == next.number).map(Product::from_parts);
    assert_eq!(Vec::from_iter(told.take(80)), products.repeat(2));
}

#[test]
fn the_wide_channel_tells_a_product_at_each_change_and_in_each_session_and_snapshot() {
    let mut venue = watched(on_itch(&[SYMBOL]));
    let like = signed(&venue);
    let told = r#"wR1  1, in "EUR", 1 from 0, 5 from 10"#;
    venue.must(|draft| draft.specify(&like, &tabled(), false));
    assert_eq!(venue.told(), format!("H1 Delisted, {told}, wH1 Trading"));
    let mut count = 0;
    venue.fast.feed_snapshot(FeedChannel::Wide, &mut |bytes| {
        count += usize::from(decode_product(FeedChannel::Wide, bytes).is_some());
    });
    assert_eq!(count, 3);
    venue.restart();
    venue.change_session(270_105);
    assert!(venue.told().contains(told));
    // A new history begins a session before its first order.
    venue.term = Term(1_800_000_000_000_000);
    assert!(venue.tells(order(1, Buy, 1, -5)).contains(told));
    venue.must(|draft| draft.specify(&like, &Product::default(), true));
    assert!(venue.told().ends_with(", wR1  1"));
}

#[test]
fn a_cross_below_zero_is_not_printed_again_on_itch() {
    let mut venue = watched(on_itch(&[SYMBOL]));
    let plain = venue.definition(SYMBOL);
    let wide = signed(&venue);
    venue.must(|draft| draft.specify(&wide, &Product::default(), false));
    venue.turn_to(OpeningAuction);
    venue.tells(order(1, Buy, 10, -5));
    assert!(venue.tells(order(2, Sell, 10, -5)).ends_with("wI 10@-5 Balanced 0"));
    assert!(venue.turn_to(Continuous).contains("wQ 10@-5"));
    venue.must(|draft| draft.specify(&plain, &Product::default(), false));
    venue.told();
    venue.must(|draft| bust(draft, 1));
    assert_eq!(venue.told(), "B #1");
}

#[test]
fn a_market_order_shows_only_in_the_imbalance_and_the_cross() {
    let mut venue = watched(on_itch(&[SYMBOL]));
    // The orders below reuse the slots of orders that the feed has displayed.
    venue.cross(9, 5);
    venue.turn_to(OpeningAuction);
    assert_eq!(venue.tells(market(1, Buy, 4)), "");
    assert_eq!(venue.tells(order(2, Sell, 10, 5)), "A10 Sell 10@5, I 4@5 Sell 6");
    assert_eq!(venue.replace(1, market(3, Buy, 20)), "I 10@5 Buy 10");
    assert_eq!(venue.replace(3, market(4, Buy, 15)), "I 10@5 Buy 5");
    assert_eq!(venue.tells(market(5, Sell, 2)), "I 12@5 Buy 3");
    venue.restart();
    assert_eq!(venue.turn_to(Continuous), "C10 10 #3, Q 12@5 Opening, H1 Trading");
    assert_eq!(venue.book(), []);
}

#[test]
fn an_order_for_the_close_is_shown_from_the_closing_auction_on() {
    let mut venue = watched(on_itch(&[SYMBOL]));
    for order in [order(1, Sell, 10, 5), market(2, Buy, 4)] {
        assert_eq!(venue.tells(NewOrder { exec_inst: exec_inst::AT_CLOSE, ..order }), "");
    }
    assert_eq!(venue.turn_to(ClosingAuction), "H1 Call, A7 Sell 10@5, I 4@5 Sell 6");
    assert_eq!(venue.turn_to(Closed), "C7 4 #1, D7, Q 4@5 Closing, H1 Closed");
}
