//! A firm asks a real node for its fills of the day, its limits and its fee rates.

use crate::consent::run;
use crate::firm_orders::settle;
use crate::funds::{fund, with_key};
use crate::venue::{Venue, WITHIN, wait};
use gavel_client::{Client, Key, NoticeBody, Order};
use gavel_types::{
    Account, ClOrdId, LimitsQuery, PastFill, Price, Qty, SessionUuid, Side, SymbolId,
};
use std::net::SocketAddr;

fn sign_on(venue: &Venue, node: SocketAddr, seed: u8, firm: &str) -> Client {
    let mut client = with_key(venue, node, seed, &format!("--firm {firm}"));
    assert!(client.poll_until(WITHIN, &mut |_| {}, Client::is_established).unwrap());
    client
}

fn admit(venue: &Venue) {
    run(venue, "firm admit alpha --accounts 1 --maker-fee 0.01% --taker-fee 0.03%");
    run(venue, "firm admit beta --accounts 2");
}

fn enter(client: &mut Client, name: u64, side: Side, qty: u64) {
    let order = Order::limit(ClOrdId(name), SymbolId(1), side, Qty(qty), Price(5_000_000_000));
    client.submit(&order.into()).unwrap();
    settle(client);
}

fn fills(client: &mut Client) -> Vec<PastFill> {
    client.fills_of_the_day(WITHIN, &mut |_| {}).unwrap()
}

#[test]
fn any_session_of_a_firm_gets_its_fills_of_the_day_and_no_others() {
    let venue = Venue::new();
    let mut node = venue.node("data");
    admit(&venue);
    let mut buyer = sign_on(&venue, node.addr(), 1, "alpha");
    let mut seller = sign_on(&venue, node.addr(), 2, "beta");
    (1..=700).for_each(|name| enter(&mut buyer, name, Side::Buy, 1));
    enter(&mut seller, 1, Side::Sell, 700);
    run(&venue, "bust 2 --reason wrong");
    drop(buyer);
    node.kill().and_then(|()| node.restart()).and_then(|()| node.wait_ready()).unwrap();

    let mut backup = sign_on(&venue, node.addr(), 3, "alpha");
    wait("the node has read its log", || fills(&mut backup).iter().any(|it| it.is_busted));
    let own = fills(&mut backup);
    assert!(own.iter().map(|it| it.cl_ord_id.0).eq(1..=700));
    assert!(own.iter().all(|it| it.side == Side::Buy && it.session == SessionUuid([1; 16])));
    assert!(own.iter().all(|it| it.is_busted == (it.trd_match_id.0 == 2) && !it.is_aggressor));
    let others = fills(&mut seller);
    assert!(others.len() == 700 && others.iter().all(|it| it.account == Account(2)));
}

#[test]
fn a_fill_that_was_just_reported_is_in_the_list() {
    let venue = Venue::new();
    let node = venue.node("data");
    admit(&venue);
    let mut buyer = sign_on(&venue, node.addr(), 1, "alpha");
    let mut seller = sign_on(&venue, node.addr(), 2, "beta");
    enter(&mut buyer, 1, Side::Buy, 20);
    for name in 1..=20 {
        enter(&mut seller, name, Side::Sell, 1);
        assert_eq!(fills(&mut seller).len() as u64, name);
    }
}

#[test]
fn a_firm_learns_the_fee_rates_that_it_pays() {
    let venue = Venue::new();
    let node = venue.node("data");
    admit(&venue);
    fund(&venue);
    let [own, standard] = [(1, "alpha"), (2, "beta")].map(|(seed, firm)| {
        let mut client = sign_on(&venue, node.addr(), seed, firm);
        let asked = LimitsQuery { request_id: 1, symbol: SymbolId(2), account: Account(0) };
        client.ask_limits(asked).unwrap();
        settle(&mut client);
        let NoticeBody::Limits(limits) = client.take_notice().unwrap().body else { panic!() };
        [limits.fees.maker, limits.fees.taker]
    });
    assert_eq!((own, standard), ([100_000, 300_000], [0, 2_000_000]));
}

#[test]
fn a_key_is_not_tied_to_a_session_that_another_firm_has() {
    let venue = Venue::new();
    let node = venue.node("data");
    admit(&venue);
    let _holder = sign_on(&venue, node.addr(), 1, "alpha");
    let public = String::from_iter(Key::from_seed(&[2; 32]).public().map(|it| format!("{it:02x}")));
    let line = format!("key add k --public-key {public} --sessions {}", SessionUuid([1; 16]));
    venue.refuses(1, &format!("venue {line} --firm beta --admin data"), "of the firm alpha");
    run(&venue, &format!("{line} --firm alpha"));
}
