//! A client that reads receive times, against a scripted server.

use crate::client_side::{UTC, config, order};
use crate::scripted::{ack, bytes, negotiated, new};
use gavel_client::Event;
use gavel_client::initiator::{Initiator, Now};
use gavel_types::Nanos;
use gavel_wire::server::retell_with_receive_time;

const NOW: Now = Now { mono: Nanos(1), utc: UTC };

#[test]
fn a_sink_learns_an_answers_receive_time_if_it_has_one() {
    let mut client = Initiator::new(&config());
    let times = client.receive_times();
    client.on_connected(NOW);
    client.on_bytes(NOW, &negotiated(), &mut |_| {}).unwrap();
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
