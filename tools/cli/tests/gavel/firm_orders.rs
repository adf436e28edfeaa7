//! A program that has lost its session id gets back to its orders.

use crate::gavel;
use crate::venue::{CONFIG, Venue, WITHIN, trade, trade_with};
use gavel_client::{Client, ClientConfig, Event, FirmOrders, Order, Sequenced, SequencedBody};
use gavel_types::{ClOrdId, Price, Qty, SessionUuid, Side, SymbolId};
use std::assert_matches;
use std::net::SocketAddr;

pub(crate) fn start(node: SocketAddr, session: u8, reads_notices: bool) -> Client {
    let mut client = Client::connect(ClientConfig::new(node, SessionUuid([session; 16]))).unwrap();
    if !reads_notices {
        client.speak_schema(2);
    }
    assert!(client.poll_until(WITHIN, &mut |_| {}, Client::is_established).unwrap());
    client
}

/// Waits for all answers, and returns the ClOrdID of each cancel that has come meanwhile.
pub(crate) fn settle(client: &mut Client) -> Vec<u64> {
    let mut canceled = Vec::new();
    let mut sink = |event: Event<'_>| {
        if let Event::Report(Sequenced { body: SequencedBody::Canceled(it), .. }) = event {
            canceled.push(it.request_cl_ord_id.0);
        }
    };
    assert!(client.poll_until(WITHIN, &mut sink, |it| it.in_flight() == 0).unwrap());
    canceled
}

fn bid(client: &mut Client, name: u64) {
    let order = Order::limit(ClOrdId(name), SymbolId(1), Side::Buy, Qty(1), Price(5_000_000_000));
    client.submit(&order.into()).unwrap();
}

#[test]
fn a_restarted_program_lists_and_cancels_its_orders_without_its_session_id() {
    let venue = Venue::new();
    let node = venue.node("data");
    let mut first = start(node.addr(), 1, true);
    (1..=700).for_each(|name| bid(&mut first, name));
    settle(&mut first);
    drop(first);
    let mut older = start(node.addr(), 3, false);
    bid(&mut older, 701);
    settle(&mut older);

    let mut again = start(node.addr(), 2, true);
    let all = FirmOrders::all(1);
    let list = |client: &mut Client, orders| client.open_orders(orders, WITHIN, &mut |_| {});
    let orders = list(&mut again, all).unwrap();
    assert!(orders.iter().map(|it| it.cl_ord_id.0).eq(1..=701));
    assert_eq!(orders[0].session, SessionUuid([1; 16]));
    let one = all.order(orders[5].order_id);
    assert_eq!(list(&mut again, one).unwrap(), [orders[5]]);
    again.cancel_firm_orders(one).unwrap();
    assert_eq!(list(&mut again, all).unwrap().len(), 700);
    again.cancel_firm_orders(all).unwrap();
    assert_eq!((list(&mut again, all), again.take_notice()), (Ok(vec![]), None));

    bid(&mut older, 702);
    assert_eq!(settle(&mut older), [701], "the cancel is not taken for the new order's answer");
    assert_matches!(list(&mut older, all), Err(gavel_client::ListError::Refused(_)));
}

#[test]
fn a_cancel_that_is_submitted_just_before_the_close_is_sent() {
    let venue = Venue::new();
    let node = venue.node("data");
    let mut client = start(node.addr(), 1, true);
    bid(&mut client, 1);
    settle(&mut client);
    client.cancel_firm_orders(FirmOrders::all(1)).unwrap();
    client.close();
    assert_eq!(trade(node.addr(), "firm orders\n"), "open orders: 0\n");
}

#[test]
fn a_cancel_only_session_gets_into_a_full_venue_and_enters_nothing() {
    let venue = Venue::new();
    let config = CONFIG.replace("sessions_max = 32", "sessions_max = 3");
    std::fs::write(venue.path("venue.toml"), config).unwrap();
    let node = venue.node("data");
    let say = |flags: &[&str], text: &str| trade_with(node.addr(), flags, text.as_bytes()).1;
    for _ in 0..5 {
        say(&[], "buy 10 @ 99.5 gtc\n");
    }
    assert!(!say(&[], "firm orders\n").contains("open orders"));
    for _ in 0..12 {
        let said = say(&["--cancel-only"], "buy 1 @ 99\nfirm orders\n");
        assert!(said.contains("NotAuthorized") && said.contains("open orders: 3"), "{said}");
    }
    assert_eq!(say(&["--cancel-only"], "firm cancel all\n"), "orders canceled: 3\n");
    assert_eq!(trade(node.addr(), "firm orders\n"), "open orders: 0\n");
}

#[test]
fn a_list_waits_for_the_throttle() {
    let venue = Venue::new();
    let throttle = "[sessions]\nthrottle_per_s = 10\nthrottle_burst = 1\n";
    std::fs::write(venue.path("venue.toml"), CONFIG.replace("[sessions]\n", throttle)).unwrap();
    let node = venue.node("data");
    let mut client = start(node.addr(), 1, true);
    bid(&mut client, 1);
    assert_eq!(client.open_orders(FirmOrders::all(1), WITHIN, &mut |_| {}).unwrap().len(), 1);
}

#[test]
fn a_trader_cancels_the_orders_of_an_earlier_run_and_the_records_say_so() {
    let venue = Venue::new();
    let node = venue.node("data");
    trade(node.addr(), "buy 10 @ 99.5 gtc\nsell 5 @ 101\n");
    let (_, said) = trade_with(node.addr(), &[], b"cancel all\nfirm orders buy in ACME\n");
    let [own, order, count] = Vec::from_iter(said.lines())[..] else { panic!("{said}") };
    assert_eq!((own, count), ("orders canceled: 0", "open orders: 1"));
    let (id, terms) = order.split_once(' ').unwrap();
    assert!(terms.starts_with("buy 10 @ 99.5 gtc, 10 left, symbol 1 (ACME), account 0"), "{said}");
    let said = trade(node.addr(), &format!("firm cancel {id}\nfirm cancel all\nfirm orders\n"));
    assert_eq!(said, "orders canceled: 1\norders canceled: 1\nopen orders: 0\n");

    let printed = |line: &[&str]| String::from_utf8(gavel(&venue.path(""), line).stdout).unwrap();
    let trace = printed(&["data", "trace", id, "data"]);
    assert!(
        trace.contains("MassAction  (ClOrdID 1, caused by `firm_cancel` of session")
            && trace.contains(", which was received 2"),
        "{trace}"
    );
    assert_eq!(printed(&["data", "orders", "data"]).matches("CAME").count(), 2);
}
