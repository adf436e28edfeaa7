//! A venue at its limits: operators still get in, and limits can be raised.

use crate::snapshot::wait_for_snapshots;
use crate::support::{Client, Config, NO_HURRY_MS, NodeDir, OPERATORS, client_frames};
use gavel_types::{OrderRejectReason, SteeringResult, TerminationCode};
use gavel_wire::client::LastReport;
use gavel_wire::server::SequencedBody;
use std::assert_matches;

const S: u32 = 1;

/// The default configuration with a different `book.orders_max`.
fn with_orders(orders_max: u32) -> String {
    Config::default().text().replace("orders_max = 65536", &format!("orders_max = {orders_max}"))
}

/// Sends a bid; true if the book had room for it.
fn finds_room(client: &mut Client, name: u64, number: u64) -> bool {
    client.send(&client_frames::bid(name));
    let heard = client.hear_report(number);
    match heard.report().body {
        SequencedBody::New(_) => true,
        SequencedBody::Rejected(body) => {
            assert_eq!(body.order.detail, OrderRejectReason::BookFull.code());
            false
        }
        _ => panic!("{heard:?}"),
    }
}

#[test]
fn a_limit_can_be_raised_on_an_existing_log_without_changing_past_results() {
    let place = NodeDir::new(&Config::default());
    place.configure(&with_orders(2));
    let node = place.start();
    let mut client = Client::begin(node.address, S);
    let took: Vec<bool> = (1..=3).map(|n| finds_room(&mut client, n, n)).collect();
    assert_eq!(took, [true, true, false]);
    node.signal("USR1");
    wait_for_snapshots(&place, 1);
    assert!(!finds_room(&mut client, 4, 4));
    node.kill();

    // Raise the limit after a crash: the snapshot and the log after it were written under the old
    // one.
    place.configure(&with_orders(3));
    for (names, took) in [(5..=6, [true, false]), (7..=8, [false, false])] {
        let node = place.start();
        let (mut client, acked) = Client::resume(node.address, S, *names.start());
        assert_eq!(acked.next_number, *names.start());
        let again = client.hear_again(1, names.start() - 1);
        let refused = again.iter().map(|heard| heard.report().body);
        let refused = refused.filter(|body| matches!(body, SequencedBody::Rejected(_))).count();
        assert_eq!(refused as u64, names.start() - 1 - if took[0] { 2 } else { 3 });
        assert_eq!(names.map(|n| finds_room(&mut client, n, n)).collect::<Vec<_>>(), took);
        node.kill();
    }

    place.configure(&with_orders(2));
    let parts = ["book.orders_max is 2 in the configuration and 3 in the log", "not lowered"];
    place.run(&[]).assert(4, &parts);
    place.configure(&with_orders(4));
    let node = place.start();
    let (mut client, _) = Client::resume(node.address, S, 9);
    assert!(finds_room(&mut client, 9, 9));
    client.end();
    node.stop();
}

/// The limits on sessions, connections and orders are all reached.
#[test]
fn a_kill_switch_works_in_a_venue_that_is_full() {
    const MAX: u32 = 3;
    let config = Config { sessions_max: MAX, connections_max: MAX, ..Config::default() };
    let place = NodeDir::new(&config);
    place.configure(&config.text().replace("orders_max = 65536", "orders_max = 3"));
    let node = place.start();
    let mut others: Vec<Client> = (1..=MAX).map(|s| Client::begin(node.address, s)).collect();
    for client in &mut others {
        assert!(finds_room(client, 1, 1));
    }
    let mut late = Client::connect(node.address, MAX + 1);
    late.send(&client_frames::negotiate(MAX + 1));
    late.hear_the_end(TerminationCode::NoRoom);

    let mut operator = Client::begin(node.address, OPERATORS);
    operator.send(&client_frames::suspend_all(5));
    let heard = operator.hear_report(1);
    let SequencedBody::Steering(answer) = heard.report().body else { panic!("{heard:?}") };
    assert_eq!((answer.result, answer.total_affected), (SteeringResult::Done, MAX.into()));
    for client in &mut others {
        let heard = client.hear_report(2);
        assert_matches!(heard.report().body, SequencedBody::Canceled(_), "{heard:?}");
    }
    // The operator can also reconnect.
    operator.end();
    let mut operator = Client::connect(node.address, OPERATORS);
    let acked = operator.establish_with(NO_HURRY_MS, 2, LastReport::default());
    assert_eq!(acked.next_number, 2);
    operator.end();
    node.stop();
}
