//! What proves that a firm has a report, and how a report reaches it until then.

use super::Rig;
use super::recovery::with_order;
use gavel_types::{Nanos, Side};

/// A session whose order was acknowledged and proved, and has then got a fill of 2.
fn with_fill() -> Rig {
    let mut rig = with_order();
    rig.prove().node.other(Side::Sell, 2, 1_000);
    rig.expect("150=F");
    rig
}

/// Logs on at a new gateway with a reset, and says whether the fill comes again.
fn is_owed(rig: &mut Rig) -> bool {
    rig.kill_gateway();
    rig.number = 1;
    rig.logon("|141=Y").expect("35=A|34=1");
    rig.received.pop_front().inspect(|it| _ = it.has("34=2|97=Y|43=|150=F|11=A|32=2")).is_some()
}

/// The firm is away while the venue's day ends.
fn end_day(rig: &mut Rig) {
    rig.cut();
    rig.pass(1_000);
    rig.session.set_reset_time(rig.node.time);
}

#[test]
fn only_the_answer_to_a_test_request_proves_a_fill() {
    let mut rig = with_fill();
    assert!(is_owed(rig.send("5")));
    rig.send("0").pass(20_000);
    assert!(is_owed(rig.send("0").send("0|112=TEST").send("0|112=3")));
    assert!(!is_owed(rig.prove()));
    rig.order("F|11=B|41=A|55=AMZN|54=1").expect("34=2|150=4|41=A|14=2|6=10");
}

#[test]
fn a_proof_covers_no_fill_behind_its_test_request() {
    let mut rig = with_order();
    rig.pass(15_200);
    let request = rig.expect("35=1");
    rig.node.other(Side::Sell, 2, 1_000);
    rig.pass(15_200);
    assert!(is_owed(rig.send(&format!("0|112={}", request.get("112").unwrap()))));
}

#[test]
fn an_answer_from_behind_a_gap_proves_nothing() {
    let mut rig = with_fill();
    rig.pass(15_200);
    let request = rig.expect("35=1");
    rig.send("2|7=4|16=0").send(&format!("0|112={}", request.get("112").unwrap()));
    assert!(is_owed(&mut rig));
}

#[test]
fn an_engine_that_has_missed_the_reset_gets_its_fill_behind_the_logon_that_it_accepts() {
    for has_reset_its_own_number in [false, true] {
        let mut rig = with_fill();
        end_day(&mut rig);
        rig.number = if has_reset_its_own_number { 1 } else { rig.number };
        for _ in 0..3 {
            rig.logon("").expect("35=A");
            rig.expect("97=Y|150=F");
            rig.send("5|58=MsgSeqNum too low").kill_gateway();
        }
        rig.logon("").send("0").cut();
        assert!(rig.logon("").received.iter().all(|it| it.get("150").is_none()));
    }
}

#[test]
fn an_engine_whose_day_ends_late_may_begin_at_one_once() {
    let mut rig = with_fill();
    end_day(&mut rig);
    rig.logon("").send_as(1, "4|43=Y|123=Y|36=5").send("5").kill_gateway();
    for answer in ["35=A|34=1", "35=5"] {
        rig.pass(1_000);
        rig.number = 1;
        rig.logon("").expect(answer);
        rig.kill_gateway();
    }
}

#[test]
fn a_logout_that_an_engine_counts_in_place_of_a_fill_loses_neither_it_nor_older_messages() {
    for is_refusal in [true, false] {
        let mut rig = with_fill();
        rig.cut();
        if is_refusal {
            let number = std::mem::replace(&mut rig.number, 1);
            rig.logon("").number = number;
        } else {
            let now = rig.logon("").now();
            rig.session.logout(now, "Maintenance");
            rig.send("2|7=4|16=0").send("5");
        }
        rig.kill_gateway();
        rig.logon("").expect("35=A");
        rig.expect("97=Y|150=F");
        rig.send("2|7=2|16=4").expect("34=2|43=Y|150=0");
        rig.expect("35=4|34=3|36=5");
        rig.expect_nothing();
    }
}

#[test]
fn a_fill_is_repeated_if_the_engine_may_have_counted_the_answer_to_its_logout_for_it() {
    // The fill has the number 4, and the Logout 5.
    for (expected, repeats) in [(4, 0), (5, 1), (6, 0)] {
        for asks in [true, false] {
            let mut rig = with_fill();
            rig.send("5").kill_gateway();
            match asks {
                true => rig.logon("").send(&format!("2|7={expected}|16=0")),
                false => rig.logon(&format!("|789={expected}")),
            };
            let flagged = rig.received.iter().filter(|it| it.get("97").is_some());
            assert_eq!(flagged.inspect(|it| _ = it.has("150=F")).count(), repeats);
        }
    }
}

#[test]
fn a_fill_that_the_engine_may_have_skipped_comes_before_its_bust() {
    let mut rig = with_fill();
    rig.send("5").kill_gateway();
    super::order_identity::bust_all(&mut rig);
    rig.logon("").send("2|7=5|16=0");
    let types: Vec<_> = rig.received.iter().filter_map(|it| it.get("150")).collect();
    assert_eq!(types[..2], ["F", "H"]);
}

#[test]
fn a_cancel_that_crosses_the_venues_logout_is_carried_out() {
    for is_scheduled in [true, false] {
        let mut rig = with_order();
        rig.pass(100);
        match is_scheduled {
            true => rig.session.set_reset_time(rig.node.time),
            false => rig.session.logout(rig.now(), "Maintenance"),
        }
        rig.pass(100);
        rig.expect("35=5");
        assert_eq!(rig.session.has_logged_out(), is_scheduled);
        rig.send("0").order("F|11=B|41=A|55=AMZN|54=1").send("5").number = 1;
        rig.logon("|141=Y").received.back().unwrap().has("97=Y|150=4");
    }
}

#[test]
fn an_engine_whose_day_ends_late_is_asked_for_the_orders_that_it_has_queued() {
    let mut rig = with_fill();
    end_day(&mut rig);
    rig.logon("").send_as(1, "4|43=Y|123=Y|36=5").cut();
    rig.pass(1_000);
    rig.number = 3;
    rig.logon("").expect("35=A|34=1");
    rig.received.back().unwrap().has("35=2|7=1");
}

#[test]
fn the_reset_of_an_engine_whose_day_ends_early_stands_for_the_venues() {
    let mut rig = with_fill();
    rig.send("5").received.clear();
    let end = Nanos(rig.node.time.0 + 4 * crate::SECOND_NS);
    rig.session.set_next_reset_time(end);
    rig.number = 1;
    rig.logon("").expect("35=A|34=1");
    rig.expect("97=Y|150=F");
    rig.prove().kill_gateway();
    rig.session.set_reset_time(end);
    rig.logon("").expect("35=A|34=4");
    rig.pass(1_000);
    rig.expect_nothing();
}
