//! What supervisors, regulators and clearing read of a market.

use crate::archive::{columns, text, venue};
use crate::consent::run;
use crate::firm_orders::{settle, start};
use crate::ledger::{ends, funded, order};
use crate::venue::{Venue, trade, trade_with, wait};
use gavel_client::Order;
use gavel_lab::Signal;
use gavel_types::{Account, ClOrdId, Price, Qty, Side, StpInstruction, SymbolId};

/// Each event with its status, and the number of the first row whose time is its priority time.
fn priorities(events: &str) -> Vec<String> {
    let times = columns(events, "time");
    let rows = columns(events, "event,status").into_iter().zip(columns(events, "priority_time"));
    let row_of = |time: String| times.iter().position(|it| *it == time).unwrap();
    rows.map(|(row, time)| format!("{row},{}", row_of(time))).collect()
}

#[test]
fn a_priority_time_follows_replaces_and_is_found_before_a_snapshot() {
    let venue = venue("");
    let mut node = venue.node("data");
    trade(node.addr(), "buy 9 @ 50 gtc\nreplace 1 8 @ 50\nreplace 1 10 @ 50\n");
    venue.snapshot("data", || node.signal(Signal::USR1).unwrap());
    trade(node.addr(), "sell 1 @ 50\n");
    node.stop().unwrap();
    let all = text(&venue, "data orders archive");
    let expected = "NEWO,ACTI,0 REME,ACTI,0 REME,ACTI,2 NEWO,ACTI,3 FILL,INAC,3 PARF,ACTI,2";
    assert_eq!(priorities(&all).join(" "), expected);
    let later = format!("data orders data --from {}", columns(&all, "record")[3]);
    assert!(text(&venue, &later).lines().skip(1).eq(all.lines().skip(4)));
    assert_eq!(columns(&text(&venue, &format!("{later} --look-back 0")), "priority_time")[2], "");
}

#[test]
fn a_trigger_and_an_icebergs_refill_give_a_new_priority_time() {
    let venue = Venue::new();
    let mut node = venue.node("data");
    let mut client = start(node.addr(), 1, true);
    let acme = SymbolId(1);
    let [low, price] = [4, 5].map(|it| Price(it * 1_000_000_000));
    let limit = |id, side, qty| Order::limit(ClOrdId(id), acme, side, Qty(qty), price);
    for order in [
        limit(1, Side::Sell, 20).display_qty(Qty(3)).account(Account(7)),
        Order::stop_limit(ClOrdId(2), acme, Side::Buy, Qty(1), low, low),
        limit(3, Side::Buy, 2),
        limit(4, Side::Buy, 1),
        limit(5, Side::Buy, 3).account(Account(7)).self_trade(StpInstruction::Decrement),
    ] {
        client.submit(&order.into()).unwrap();
        settle(&mut client);
    }
    node.stop().unwrap();
    let expected = "NEWO,ACTI,0 NEWO,INAC,1 NEWO,ACTI,2 FILL,INAC,2 PARF,ACTI,0 TRIG,ACTI,2 \
                    NEWO,ACTI,6 FILL,INAC,6 PARF,ACTI,6 NEWO,ACTI,9 REMA,ACTI,9 CAMO,INAC,9";
    assert_eq!(priorities(&text(&venue, "data orders data"))[..12].join(" "), expected);
}

#[test]
fn a_market_order_that_its_funds_limit_gets_a_new_priority_time() {
    let venue = Venue::new();
    let mut node = funded(&venue);
    ends(&venue, "deposit 1 2 BTC --id a", "done");
    ends(&venue, "deposit 2 30 USD --id b", "done");
    run(&venue, "phase X opening-auction");
    order(&node, "1", "sell 1 units @ 10 gtc\nsell 1 units @ 20 gtc\n");
    order(&node, "2", "buy 2 units @ market gtc\n");
    run(&venue, "phase X continuous");
    node.stop().unwrap();
    let events = text(&venue, "data orders data");
    assert_eq!(
        columns(&events, "event,price")[2..],
        ["NEWO,", "REMA,15", "PARF,15", "FILL,10", "EXPI,15"]
    );
    assert_eq!(priorities(&events)[3], "REMA,ACTI,3");
    assert_eq!(columns(&events, "phase")[3], "OpeningAuction");
}

#[test]
fn order_events_show_auction_orders_and_indicative_prices_of_zero_or_less() {
    let venue = Venue::new();
    let mut node = venue.node("data");
    run(&venue, "instrument add POWER --tick 0.5 --price-min -500");
    run(&venue, "phase POWER opening-auction");
    let script = b"buy 3 @ -0.5 open\nsell 2 @ -0.5\nbuy 1 @ 0 close\nsell 4 @ 0\n";
    assert_eq!(trade_with(node.addr(), &["--symbol", "POWER"], script).0, 0);
    run(&venue, "phase POWER continuous");
    run(&venue, "phase POWER closing-auction");
    node.stop().unwrap();
    let names = "event,phase,price,status,auction,indicative_price,indicative_qty";
    let expected = [
        "NEWO,OpeningAuction,-0.5,ACTI,open,,",
        "NEWO,OpeningAuction,-0.5,ACTI,,-0.5,2",
        "NEWO,OpeningAuction,0,INAC,close,-0.5,2",
        "NEWO,OpeningAuction,0,ACTI,,-0.5,2",
        "PARF,OpeningAuction,-0.5,ACTI,open,,",
        "FILL,OpeningAuction,-0.5,INAC,,,",
        "EXPI,Continuous,-0.5,INAC,open,,",
        "TRIG,ClosingAuction,0,ACTI,close,0,1",
    ];
    assert_eq!(columns(&text(&venue, "data orders data"), names), expected);
}

#[test]
fn values_have_their_sign_and_the_multiplier_and_currency_of_their_time() {
    let venue = venue("");
    let node = venue.node("data");
    for (change, price) in [
        ("add POWER --tick 0.5 --price-min -500 --multiplier 0.25 --currency EUR", "-0.5"),
        ("change POWER --multiplier 10", "-3"),
        ("change POWER --currency CHF", "0"),
    ] {
        run(&venue, &format!("instrument {change}"));
        let script = format!("buy 2 @ {price}\nsell 2 @ {price}\n");
        assert_eq!(trade_with(node.addr(), &["--symbol", "POWER"], script.as_bytes()).0, 0);
    }
    venue.snapshot("data", || node.signal(Signal::USR1).unwrap());

    for source in ["--admin data", "--archive archive"] {
        let export = |verb| text(&venue, &format!("venue {verb} {source}"));
        wait("all trades are there", || export("trades").lines().count() == 4);
        let trades = columns(&export("trades"), "price,multiplier,value,currency");
        assert_eq!(trades, ["-0.5,0.25,-0.25,EUR", "-3,10,-60,EUR", "0,10,0,CHF"]);
        let summary = columns(&export("summary"), "high,low,volume,value,currency");
        assert_eq!(summary, ["-0.5,-3,4,-60.25,EUR", "0,0,2,0,CHF"]);
        let positions = columns(&export("positions"), "bought,sold_value,currency");
        assert_eq!(positions, ["4,-60.25,EUR", "2,0,CHF"]);
    }
}

#[test]
fn the_export_the_trace_and_the_log_show_when_each_request_was_received() {
    let venue = venue("");
    let mut node = venue.node("data");
    trade(node.addr(), "buy 9 @ 50 gtc\nreplace 1 8 @ 50\nsell 1 @ 50\ncancel 1\n");
    node.stop().unwrap();
    let events = text(&venue, "data orders archive");
    assert_eq!(events, text(&venue, "data orders data"));
    assert_eq!(columns(&events, "event"), ["NEWO", "REME", "NEWO", "FILL", "PARF", "CAME"]);
    let received = columns(&events, "receive_time");
    assert_eq!(received[3..5], ["", ""], "a fill answers no request");
    let times = columns(&events, "time");
    let log = text(&venue, "data journal cat data");
    let trace = text(&venue, "data trace --cl-ord-id 1 data");
    for row in [0, 1, 5] {
        assert_eq!(received[row].len(), times[row].len(), "{events}");
        assert!(received[row] <= times[row], "{events}");
        assert!(log.contains(&format!("receive_time={}", received[row])), "{log}");
        assert!(trace.contains(&format!("received {}", received[row])), "{trace}");
    }
}
