//! Orders that reach a real node while it is paused, as during any long duty cycle.

use super::{Api, eventually};
use crate::support::{Client, Config, Node, NodeDir, client_frames};
use gavel_types::Side;
use gavel_wire::server::SequencedBody;
use std::time::{Duration, Instant};

fn start(receive: &str, split: bool) -> (NodeDir, Node, Vec<Client>) {
    let config = Config { split, ..Config::default() };
    let place = NodeDir::new(&config);
    // Loopback has no timestamps of a card, so the kernel's must count.
    let keys = format!("[orders]\nreceive = {receive:?}\ncard_timestamps = true\n");
    place.configure(&config.text().replace("[orders]\n", &keys));
    let node = place.start();
    let clients = (1..=8).map(|session| Client::begin(node.address, session)).collect();
    (place, node, clients)
}

/// Calls `send` while the node is stopped. Returns how long it stayed so afterwards, at least.
pub(super) fn while_paused(node: &Node, send: impl FnOnce()) -> Duration {
    let is_stopped = || {
        let mut threads = std::fs::read_dir(format!("/proc/{}/task", node.id())).unwrap().flatten();
        threads.all(|thread| {
            let stat = std::fs::read_to_string(thread.path().join("stat")).unwrap_or_default();
            !stat.contains("(gavel-") || stat.contains(") T ")
        })
    };
    node.signal("STOP");
    eventually("the node stops", is_stopped);
    send();
    let sent = Instant::now();
    (0..100).for_each(|_| assert!(is_stopped()));
    let waited = sent.elapsed();
    node.signal("CONT");
    waited
}

#[test]
fn the_first_order_to_arrive_is_first_in_the_log() {
    for (receive, split) in [("epoll", false), ("epoll", true), ("io_uring", false)] {
        let (_place, node, mut clients) = start(receive, split);
        for race in 1..=4 {
            clients.rotate_left(3);
            clients.reverse();
            while_paused(&node, || {
                // An early heartbeat makes the last sender's socket the first to be readable.
                clients[7].send(&client_frames::heartbeat());
                clients.iter_mut().for_each(|client| client.send(&client_frames::bid(race)));
            });
            let answers = clients.iter_mut().map(|client| client.hear_report(race));
            let indexes: Vec<_> = answers.map(|answer| answer.report().stamp.index).collect();
            assert!(indexes.is_sorted(), "{receive}: {indexes:?}");
        }
    }
}

#[test]
fn the_metrics_show_a_backlog_and_the_wait_in_the_socket() {
    let (place, node, mut clients) = start("epoll", false);
    let api = Api::of(&place);
    let waited = while_paused(&node, || {
        clients[0].send(&(1..=100).flat_map(client_frames::bid).collect::<Vec<u8>>());
        clients[1].send(&client_frames::bid(1));
    });
    let [loud, quiet] = [0, 1].map(|nth| clients[nth].hear_report(1).report().stamp.index.0);
    assert_eq!(quiet - loud, 64);
    assert_eq!(api.metric("/metrics", "gavel_input_backlogs_total"), 1.0);
    assert_eq!(api.metric("/metrics", "gavel_input_card_timestamps_total"), 0.0);
    eventually("the stage gateway includes the pause", || {
        let latency = api.ok("GET /admin/latency", "");
        let stage = &latency["stages"][1];
        assert_eq!(stage["stage"], "gateway", "{latency}");
        stage["p50_us"].as_f64().unwrap() >= waited.as_micros() as f64
    });
}

#[test]
fn orders_that_wait_for_a_busy_instrument_trade_in_the_order_of_their_arrival() {
    const SLICES: u64 = 3_000;
    let (_place, node, mut clients) = start("epoll", false);
    let [maker, sweeper, takers @ ..] = &mut clients[..] else { unreachable!() };
    let sell = |qty| client_frames::order(1, Side::Sell, client_frames::ticks(1), qty);
    maker.send(&client_frames::iceberg(
        1,
        client_frames::ticks(1),
        (SLICES + takers.len() as u64, 1),
    ));
    maker.hear_report(1);
    takers.reverse();
    while_paused(&node, || {
        sweeper.send(&sell(SLICES));
        takers.iter_mut().for_each(|taker| taker.send(&sell(1)));
    });
    for (trade, taker) in (SLICES + 1..).zip(takers) {
        let accepted = taker.hear_report(1).report().stamp.index;
        let fill = taker.hear_report(2);
        assert!(fill.report().stamp.index > accepted, "the order has waited");
        let SequencedBody::Trade(fill) = fill.report().body else { panic!("no fill") };
        assert_eq!(fill.trd_match_id.0, trade);
    }
}
