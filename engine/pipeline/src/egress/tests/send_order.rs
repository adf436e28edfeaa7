//! Tests of the order in which connections are sent their reports.

use super::*;

fn established() -> Bench {
    let mut bench = Bench::new(&small());
    (0..SESSIONS).for_each(|session| bench.establish_with(session, Reads::OrdersAndMoney));
    bench.settle();
    bench
}

/// Sends what waits, and returns the sessions in the order of their sends.
fn served(bench: &mut Bench) -> Vec<u64> {
    bench.settle();
    let sockets = bench.wire.0.lock().unwrap();
    let mut sessions: Vec<_> = (0..SESSIONS).collect();
    sessions.sort_by_key(|session| sockets[*session as usize].last_send);
    sessions
}

#[test]
fn answers_leave_in_the_order_of_the_log() {
    let mut bench = established();
    for sessions in [[0, 1, 2, 3], [3, 2, 1, 0], [2, 0, 3, 1]] {
        sessions.into_iter().for_each(|session| bench.tell(session, 1));
        assert_eq!(served(&mut bench), sessions);
    }
}

#[test]
fn each_subscriber_learns_of_a_halt_first_as_often_as_last() {
    let mut bench = established();
    let mut places = [[0; SESSIONS as usize]; SESSIONS as usize];
    for number in (1..=1_000).map(ReportNo) {
        let stamp = bench.stamp();
        for slot in (0..SESSIONS as u32).map(SessionSlot) {
            bench.reports.push(Report { number, ..Report::instrument(stamp, slot, &halt()) });
        }
        for (place, session) in served(&mut bench).into_iter().enumerate() {
            places[session as usize][place] += 1;
        }
    }
    assert!(places.as_flattened().iter().all(|times| (200..300).contains(times)), "{places:?}");
}
