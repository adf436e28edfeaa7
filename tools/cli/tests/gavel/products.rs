//! Tick tables, signed prices, contracts, splits and limits in real units, at a real node.

use crate::consent::{consents, run};
use crate::gavel;
use crate::venue::{Venue, trade, trade_with, wait};
use gavel_types::Nanos;
use serde_json::json;
use std::time::UNIX_EPOCH;

/// What a command prints, with single spaces.
fn text(venue: &Venue, line: &str) -> String {
    let output = gavel(&venue.path(""), &Vec::from_iter(line.split(' ')));
    assert!(output.status.success(), "{output:?}");
    Vec::from_iter(String::from_utf8_lossy(&output.stdout).split_whitespace()).join(" ")
}

#[test]
fn legal_orders_keep_their_places_over_a_change_of_table() {
    let venue = Venue::new();
    let node = venue.node("data");
    trade(node.addr(), "buy 2 @ 50.5 gtc\nbuy 1 @ 50.75 gtc\nbuy 7 @ 50.5 gtc\n");
    consents(&venue, "instrument change ACME --ticks rts11-1", "--cancel-orders", "(1)");
    assert!(text(&venue, "venue instrument show --admin data").contains("rts11-1"));
    assert_ne!(trade_with(node.addr(), &[], b"buy 1 @ 50.2\n").0, 0);
    assert_eq!(run(&venue, "instrument change ACME --ticks rts11-6")["cancelled"], 0);
    venue.redefine("ACME", json!({ "tick": "0.5" })).unwrap();
    trade(node.addr(), "sell 2 @ 50.5\n");
    assert_eq!(
        run(&venue, "instrument show")["symbols"][0]["orders"],
        1,
        "the older one has filled"
    );
}

#[test]
fn many_misfits_are_cancelled_in_several_records() {
    let venue = Venue::new();
    let node = venue.node("data");
    let orders = "buy 1 @ 9.25 gtc\n".repeat(1_030) + "buy 1 @ 9 gtc\n";
    trade(node.addr(), &orders);
    assert_eq!(run(&venue, "instrument change ACME --tick 1 --cancel-orders")["cancelled"], 1_030);
    assert_eq!(run(&venue, "audit").to_string().matches("do not fit are cancelled").count(), 1);
    assert_eq!(run(&venue, "book ACME")["bids"][0]["price"], "9");
}

#[test]
fn a_contract_expires_at_an_idle_node() {
    let venue = Venue::new();
    let node = venue.node("data");
    trade(node.addr(), "buy 1 @ 9 gtc\n");
    wait("an expiry is set in time", || {
        let soon = Nanos(UNIX_EPOCH.elapsed().unwrap().as_nanos() as u64 + 1_500_000_000);
        let soon = gavel_venue::instant(soon);
        std::fs::write(venue.path("old.csv"), format!("name,state,expires\nACME,listed,{soon}"))
            .unwrap();
        venue.attempt("venue apply old.csv --admin data").0 == 0
    });
    let acme = || run(&venue, "instrument show")["symbols"][0].clone();
    wait("it is delisted", || acme()["state"] == "delisted");
    assert!(acme()["phase"] == "closed" && acme()["orders"] == 0);
    assert!(run(&venue, "audit").to_string().contains("ACME has expired"));
    assert_eq!(run(&venue, "apply old.csv")["changed"], false);
    venue.refuses(1, "venue instrument resume ACME --admin data", "has passed");
}

#[test]
fn a_signed_instrument_takes_a_reference_and_bands_of_zero_or_less() {
    let venue = Venue::new();
    let _node = venue.node("data");
    venue.refuses(1, "venue phase ACME continuous --reference -5 --admin data", "above 0");
    run(&venue, "instrument add POWER --tick 0.01 --price-min -500");
    run(&venue, "instrument change POWER --price-min=-600");
    assert_eq!(run(&venue, "phase POWER continuous --reference 0")["symbol"]["reference"], "0");
    let bands = |flags| run(&venue, &format!("bands POWER {flags}"))["symbol"]["bands"].clone();
    assert_eq!(bands("--low -5 --high 0")["high"], "0");
    assert!(bands("--low 0 --high none")["high"].is_null());
    let changed = venue.redefine("POWER", json!({ "qty_max": 9 })).unwrap();
    assert_eq!(changed["symbol"]["bands"]["low"], "0");
}

#[test]
fn a_limit_of_100_is_100_in_each_instrument_and_a_position_follows_a_split() {
    let venue = Venue::new();
    let mut node = venue.node("data");
    run(&venue, "instrument add BTC --tick 1 --lot 0.00000001 --currency USD");
    run(&venue, "instrument add ETH --tick 1 --lot 0.0001 --currency USD");
    let addr = node.addr();
    let passes = |symbol, order: &str| {
        let (status, said) =
            trade_with(addr, &["--account", "7", "--symbol", symbol], order.as_bytes());
        assert!(status == 0 || said.contains("Risk"), "{said}");
        status == 0
    };
    for symbol in ["BTC", "ETH"] {
        run(&venue, &format!("limits 7 --instrument {symbol} --qty-max 100"));
        assert!(passes(symbol, "buy 100 units @ 5\n") && !passes(symbol, "buy 100.5 units @ 5\n"));
    }
    run(&venue, "limits 7 --currency USD --notional-max 600");
    assert!(!passes("ETH", "buy 100 units @ 7\n") && passes("ACME", "buy 10 @ 100 gtc\n"));
    run(&venue, "limits 7 --instrument ACME --position-max 50");
    run(&venue, "set-position ACME -45 --account 7");
    run(&venue, "phase ACME continuous --reference 100");
    consents(&venue, "instrument split ACME 2:1", "--cancel-orders", "(1)");
    assert_eq!(run(&venue, "instrument show ACME")["reference"], "50");
    assert!(!passes("ACME", "sell 11 @ 60\n") && passes("ACME", "sell 10 @ 60\n"));
    run(&venue, "limits 7 --collar 2%");
    assert!(!passes("ACME", "buy 1 @ 48.75\n") && passes("ACME", "buy 1 @ 49\n"));
    run(&venue, "firm admit f --accounts 8");
    run(&venue, "limits --firm f --instrument BTC --position-max 0.5");
    let shown = text(&venue, "venue limits --admin data");
    for row in ["7 ACME - - - 100 -", "7 - USD - 600 - -", "firm f BTC - - - 0.5 -"] {
        assert!(shown.contains(row), "{shown}");
    }
    node.stop().unwrap();
    assert!(text(&venue, "data journal cat data").contains("collar_millionths"));
}

#[test]
fn a_definition_with_a_new_scale_keeps_the_least_quantity() {
    let venue = Venue::new();
    let _node = venue.node("data");
    run(&venue, "instrument add Q --tick 1 --qty-min 100");
    let changed = venue.redefine("Q", json!({ "qty_scale": 3 })).unwrap();
    assert_eq!(changed["symbol"]["product"]["qty_min"], "100");
}
