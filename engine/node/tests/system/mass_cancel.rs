//! Mass cancels that take more than one machine step. The executor, the shadow and recovery agree.

use crate::snapshot::wait_for_snapshots;
use crate::support::{Client, Config, NO_HURRY_MS, Node, NodeDir, client_frames};
use gavel_types::{Account, CancelReason, ClOrdId, OrdStatus, Side};
use gavel_wire::client::Establish;
use gavel_wire::server::SequencedBody;

const S: u32 = 1;
/// Enough orders that a mass cancel takes several steps.
const ORDERS: u64 = 300;

fn rest(client: &mut Client) {
    client.send(&(1..=ORDERS).flat_map(client_frames::bid).collect::<Vec<u8>>());
    (1..=ORDERS).for_each(|number| drop(client.hear_report(number)));
}

/// Asserts that the reports from number `from` on cancel all the orders, in order, for reason
/// `why`.
fn hear_all_canceled(client: &mut Client, from: u64, why: CancelReason) {
    for n in 0..ORDERS {
        let heard = client.hear_report(from + n);
        let SequencedBody::Canceled(exec) = heard.report().body else { panic!("{heard:?}") };
        assert_eq!(exec.order.cl_ord_id, ClOrdId(n + 1));
        assert_eq!(exec.order.detail, why.code());
    }
}

#[test]
fn a_mass_cancel_of_many_orders_is_followed_and_replayed() {
    let place = NodeDir::new(&Config::default());
    let mut node = place.start();
    let mut client = Client::begin(node.address, S);
    rest(&mut client);
    client.send(&client_frames::status_of(7));
    let heard = client.hear_report(ORDERS + 1);
    let SequencedBody::Status(status) = heard.report().body else { panic!("{heard:?}") };
    assert_eq!((status.order.cl_ord_id, status.order.ord_status), (ClOrdId(7), OrdStatus::New));
    client.send(&client_frames::cancel_all(1_000));
    hear_all_canceled(&mut client, ORDERS + 2, CancelReason::MassAction);
    let heard = client.hear_report(2 * ORDERS + 2);
    let SequencedBody::MassAction(answer) = heard.report().body else { panic!("{heard:?}") };
    assert_eq!(u64::from(answer.total_affected), ORDERS);
    client.send(&client_frames::status_of(7));
    let heard = client.hear_report(2 * ORDERS + 3);
    let SequencedBody::Status(status) = heard.report().body else { panic!("{heard:?}") };
    assert_eq!(status.order.ord_status, OrdStatus::Canceled, "how it ended is remembered");
    // A snapshot proves that the shadow has applied the mass cancel.
    node.signal("USR1");
    wait_for_snapshots(&place, 1);
    node.assert_runs();
    client.send(&client_frames::bid(2_000));
    client.hear_report(2 * ORDERS + 4);
    node.kill();
    for file in std::fs::read_dir(place.data()).unwrap() {
        let path = file.unwrap().path();
        if path.extension().is_some_and(|ending| ending == "gvs") {
            std::fs::remove_file(path).unwrap();
        }
    }
    let node = place.start();
    let (mut client, acked) = Client::resume(node.address, S, ORDERS + 5);
    assert_eq!(acked.next_number, 2 * ORDERS + 5);
    let again = client.hear_again(2 * ORDERS + 2, 1);
    let SequencedBody::MassAction(answer) = again[0].report().body else { panic!("{again:?}") };
    assert_eq!(u64::from(answer.total_affected), ORDERS);
    client.end();
    node.stop();
}

#[test]
fn many_orders_of_a_lost_session_are_cancelled_followed_and_replayed() {
    let place = NodeDir::new(&Config::default());
    let mut node = place.start();
    let mut client = Client::connect(node.address, S);
    client.negotiate();
    client.send(&client_frames::establish_as(&Establish {
        cod_type: 1,
        cod_window_ms: 0,
        ..client_frames::ask(S, 1)
    }));
    client.acked(NO_HURRY_MS);
    rest(&mut client);
    drop(client);
    // Query the book until the orders are gone.
    let mut observer = Client::begin(node.address, 2);
    for query in 1.. {
        observer.send(&client_frames::market_data(query, 1));
        let heard = observer.hear_report(query);
        let SequencedBody::MarketData(book) = heard.report().body else { panic!("{heard:?}") };
        if book.bids.iter().len() == 0 {
            break;
        }
    }
    node.signal("USR1");
    wait_for_snapshots(&place, 1);
    node.assert_runs();
    node.kill();
    let node = place.start();
    let (mut client, acked) = Client::resume(node.address, S, ORDERS + 1);
    assert_eq!(acked.next_number, 2 * ORDERS + 1);
    let again = client.hear_again(ORDERS + 1, ORDERS);
    for (n, heard) in (1..).zip(&again) {
        let SequencedBody::Canceled(exec) = heard.report().body else { panic!("{heard:?}") };
        assert_eq!(exec.order.cl_ord_id, ClOrdId(n));
        assert_eq!(exec.order.detail, CancelReason::CancelOnDisconnect.code());
    }
    client.end();
    node.stop();
}

/// The maker bids once for each of these accounts. While the node is stopped, it cancels the bids
/// account by account, the last one by `last_cancel`. Then an offer arrives that could trade.
fn assert_cancels_precede_a_later_order(bids_by_account: &[u64], last_cancel: fn(u64) -> Vec<u8>) {
    let place = NodeDir::new(&Config::default());
    let node = place.start();
    let [mut maker, mut taker] = [1, 2].map(|session| Client::begin(node.address, session));
    let price = client_frames::ticks(1);
    let mut bids = 0;
    let mut cancels = Vec::new();
    for (account, count) in (1..).map(Account).zip(bids_by_account) {
        let ids = bids + 1..=bids + count;
        let bid = |id| client_frames::order_for(account, id, Side::Buy, price, 1);
        maker.send(&ids.clone().flat_map(bid).collect::<Vec<u8>>());
        ids.for_each(|number| drop(maker.hear_report(number)));
        bids += count;
        cancels.push(client_frames::cancel_of_account(1_000_000 + bids, account));
    }
    maker.send(&client_frames::bid(bids + 1));
    maker.hear_report(bids + 1);
    cancels.push(last_cancel(bids + 1));
    while_stopped(&node, || {
        maker.send(&cancels.concat());
        taker.send(&client_frames::order(1, Side::Sell, price, 1));
    });
    let mut answers = Vec::new();
    for number in bids + 2.. {
        let heard = maker.hear_report(number);
        match heard.report().body {
            SequencedBody::MassAction(answer) => answers.push(u64::from(answer.total_affected)),
            SequencedBody::Canceled(exec) if exec.order.cl_ord_id == ClOrdId(bids + 1) => {
                assert!(heard.report().stamp.index < taker.hear_report(1).report().stamp.index);
                break;
            }
            SequencedBody::Canceled(_) => {}
            _ => panic!("the offer has overtaken a cancel: {heard:?}"),
        }
    }
    assert_eq!(answers, bids_by_account, "the answers come in the order of the requests");
}

fn while_stopped(node: &Node, send: impl FnOnce()) {
    node.signal("STOP");
    send();
    node.signal("CONT");
}

#[test]
fn hundreds_of_mass_cancels_precede_an_order_that_arrived_after_them() {
    assert_cancels_precede_a_later_order(&[1; 200], |id| client_frames::cancel_all(id + 1));
}

#[test]
fn a_cancel_behind_a_mass_cancel_of_many_steps_precedes_an_order_that_arrived_after_it() {
    assert_cancels_precede_a_later_order(&[1_000], |id| client_frames::cancel(id + 1, id));
}
