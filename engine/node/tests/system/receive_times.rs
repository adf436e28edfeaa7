//! The receive times in a node's answers.

use crate::support::{Client, Config, Heard, NO_HURRY_MS, NodeDir, client_frames};
use gavel_types::Nanos;
use gavel_wire::client::LastReport;
use gavel_wire::frame::{RECEIVE_TIME_VERSION, set_version};
use std::time::UNIX_EPOCH;

const SESSION: u32 = 1;

fn establish(client: &mut Client, next_seq: u64) {
    let mut frame = client_frames::establish(SESSION, NO_HURRY_MS, next_seq, LastReport::default());
    set_version(&mut frame, RECEIVE_TIME_VERSION);
    client.send(&frame);
    client.acked(NO_HURRY_MS);
}

fn receive_times(reports: &[Heard]) -> Vec<Option<Nanos>> {
    reports.iter().map(Heard::receive_time).collect()
}

#[test]
fn an_answer_has_its_requests_receive_time_also_after_a_restart() {
    let place = NodeDir::new(&Config::default());
    let node = place.start();
    let mut client = Client::connect(node.address, SESSION);
    client.negotiate();
    establish(&mut client, 1);
    let requests = [
        client_frames::bid(1),
        client_frames::bid(1),
        client_frames::replace(2, 1, client_frames::ticks(2), 5),
        client_frames::cancel(3, 2),
        client_frames::cancel(4, 2),
        client_frames::of_template(199),
    ];
    let mut answers = Vec::new();
    for (number, request) in (1..).zip(&requests) {
        let sent = Nanos(UNIX_EPOCH.elapsed().unwrap().as_nanos() as u64);
        client.send(request);
        let answer = client.hear_report(number);
        let received = answer.receive_time().unwrap();
        assert!((sent..=answer.report().stamp.time).contains(&received), "{received}: {answer:?}");
        answers.push(answer);
    }
    node.kill();

    let node = place.start();
    let mut client = Client::connect(node.address, SESSION);
    establish(&mut client, 7);
    assert_eq!(receive_times(&client.hear_again(1, 6)), receive_times(&answers));
    client.end();
    let (mut older, _) = Client::resume(node.address, SESSION, 7);
    assert_eq!(receive_times(&older.hear_again(1, 6)), [None; 6]);
}
