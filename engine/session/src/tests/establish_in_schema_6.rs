//! What the node decides for a client of schema 6, and older clients must work out themselves.

use super::*;
use std::assert_matches;

fn in_schema_6(ask: EstablishSession) -> EstablishSession {
    EstablishSession { reserved: 1, ..ask }
}

#[test]
fn establish_skips_no_number_so_that_a_client_can_send_again_from_the_acknowledged_one() {
    let mut bench = established();
    bench.order(0, 1, 1);
    bench.disconnect(1);
    let reports = bench.ask(in_schema_6(establish(7, 2, 4)));
    let [ack] = &reports[..] else { panic!("{reports:?}") };
    let ReportBody::EstablishmentAccepted(ack) = ack.parse().unwrap() else { panic!() };
    assert_eq!(ack.expected_seq, SeqNo(2));
    assert_eq!(numbers(&bench.order(0, 2, 1)), [2]);

    bench.disconnect(2);
    let reports = bench.ask(establish(7, 3, 5));
    assert_matches!(reports[1].parse(), Ok(ReportBody::NotApplied(_)), "an older client skips");
}

#[test]
fn a_session_that_a_restore_has_lost_whole_is_rolled_back_and_an_expired_one_is_unknown() {
    let mut bench = established();
    let after = |index| EstablishSession {
        last_term: Term(1),
        last_index: Index(index),
        last_number: ReportNo(1),
        ..establish(8, 2, 2)
    };
    assert_eq!(refusal(&bench.ask(in_schema_6(after(99)))), EstablishmentRejectCode::RolledBack);
    assert_eq!(refusal(&bench.ask(in_schema_6(after(1)))), EstablishmentRejectCode::Unnegotiated);
    assert_eq!(refusal(&bench.ask(after(99))), EstablishmentRejectCode::Unnegotiated);
}

#[test]
fn a_last_record_without_a_last_number_is_checked_too() {
    let mut bench = established();
    bench.disconnect(1);
    let ask = EstablishSession { last_term: Term(1), last_index: Index(99), ..establish(7, 2, 1) };
    assert_eq!(refusal(&bench.ask(ask)), EstablishmentRejectCode::RolledBack);
}
