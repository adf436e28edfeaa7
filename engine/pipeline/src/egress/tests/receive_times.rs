//! ReceiveTime on each path by which a report reaches a client.

use super::*;
use gavel_wire::server::{SequencedBody, decode_receive_time};

/// The receive time of the bench's record. Every third has none, as under older rules.
pub(super) fn received_at(index: Index) -> Nanos {
    Nanos(if index.0.is_multiple_of(3) { 0 } else { index.0 })
}

/// Checks the receive times of the reports that session 0 was sent, and returns their count.
fn checked_reports(bench: &Bench) -> usize {
    let bytes = std::mem::take(&mut bench.wire.0.lock().unwrap()[0].bytes);
    let mut rest = bytes.as_slice();
    let mut count = 0;
    while let Some(frame) = split_server(rest).unwrap() {
        rest = &rest[frame.whole_bytes..];
        let ServerMessage::Sequenced(report) = decode(&frame).unwrap() else { continue };
        count += 1;
        let expected = match report.body {
            SequencedBody::New(_) => (6, received_at(report.stamp.index)),
            _ => (2, Nanos(0)),
        };
        assert_eq!((frame.version, decode_receive_time(&frame).unwrap_or_default()), expected);
    }
    count
}

#[test]
fn version_6_gets_receive_times_live_from_the_window_and_from_the_store() {
    let mut bench = Bench::new(&small());
    bench.tell(0, 5_000);
    bench.settle();
    assert!(bench.egress.windows.oldest(SessionSlot(0)) > ReportNo(100));
    bench.establish_reading(0, Reads::OrdersAndMoney, true);
    bench.tell(0, 30);
    bench.settle();
    assert_eq!(checked_reports(&bench), 30);
    for from in [1, 5_001] {
        bench.ask(0, from, 30);
        bench.settle();
        assert_eq!(checked_reports(&bench), 30);
    }
}

#[test]
fn an_older_client_that_has_caught_up_from_the_store_has_no_lag() {
    let mut plan = small();
    plan.retransmit.lag_max_bytes = 1 << 30;
    let mut bench = Bench::new(&plan);
    bench.establish(0);
    bench.tell(0, 5_000);
    while bench.cycle() > 0 {}
    bench.settle();
    bench.tell(0, 1);
    bench.settle();
    let (slot, cursor) = bench.egress.conns[0].live.unwrap();
    assert_eq!(cursor.number, ReportNo(5_002));
    assert_eq!(bench.egress.windows.lag_bytes(slot, &cursor), 0);
}
