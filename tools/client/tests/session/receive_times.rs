//! A client that reads receive times, against a scripted server.

use crate::client_side::{UTC, config, order};
use crate::scripted::{ack, bytes, negotiated, new};
use gavel_client::Event;
use gavel_client::initiator::{Initiator, Now};
use gavel_types::{AckRule, Nanos};
use gavel_wire::client::decode_ack_rule_request;
use gavel_wire::frame::split;
use gavel_wire::server::retell_with_receive_time;

const NOW: Now = Now { mono: Nanos(1), utc: UTC };

/// Negotiates, and returns the rule that the client then asks for, and its Establish's version.
fn opening(client: &mut Initiator) -> (Option<AckRule>, u16) {
    client.on_connected(NOW);
    client.on_sent(client.transmit().len());
    client.on_bytes(NOW, &negotiated(), &mut |_| {}).unwrap();
    let first = split(client.transmit()).unwrap().unwrap();
    let establish = split(&client.transmit()[first.whole_bytes..]).unwrap().unwrap_or(first);
    (decode_ack_rule_request(&first), establish.version)
}

#[test]
fn reading_receive_times_does_not_weaken_the_acknowledgement_rule() {
    let opening_after = |choose: fn(&mut Initiator)| {
        let mut client = Initiator::new(&config());
        client.receive_times();
        choose(&mut client);
        opening(&mut client)
    };
    assert_eq!(opening_after(|_| {}), (Some(AckRule::Local), 6));
    assert_eq!(opening_after(|it| it.require_ack(AckRule::Held)), (Some(AckRule::Held), 6));
    assert_eq!(opening_after(Initiator::accept_memory), (None, 6));
}

#[test]
fn a_sink_learns_an_answers_receive_time_unless_the_node_is_older() {
    let mut client = Initiator::new(&config());
    let times = client.receive_times();
    opening(&mut client);
    client.on_bytes(NOW, &ack(1, 1), &mut |_| {}).unwrap();
    client.submit(&order(1), UTC).unwrap();
    client.submit(&order(2), UTC).unwrap();
    client.fill(NOW);
    let older = new(1, 1);
    let mut timed = bytes(|out| {
        out[..older.len()].copy_from_slice(&older);
        retell_with_receive_time(out)
    });
    timed[older.len()] = 5;
    let mut seen = Vec::new();
    let mut sink = |event: Event<'_>| {
        if let Event::Report(report) = event {
            seen.push(times.of(&report));
        }
    };
    client.on_bytes(NOW, &[timed, new(2, 2)].concat(), &mut sink).unwrap();
    assert_eq!(seen, [Some(Nanos(5)), None]);
}
