//! Gaps, resends, resets, takeovers and lost history.

use super::{Received, Rig};
use crate::{Close, Config, Numbers, Report, Session, Version};
use gavel_types::{BusinessReject, BusinessRejectReason, Nanos, SeqNo, Side};

pub(super) const ORDER: &str = "11=A|55=AMZN|54=1|38=5|40=2|44=10|59=1|60=NOW";

/// A session with a resting order of ClOrdID A, whose ExecutionReport had MsgSeqNum 2.
pub(super) fn with_order() -> Rig {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.send(&format!("D|{ORDER}")).expect("34=2|150=0");
    rig
}

pub(super) fn small(resend_bytes: usize) -> Rig {
    let config = Config::new(Version::Fix44, "FIRM", "GAVEL");
    Rig::logged_on_with(Config { resend_bytes, checkpoint_reports: 32, ..config })
}

/// Enters and cancels this many orders, and lets their reports count as received.
pub(super) fn churn(rig: &mut Rig, count: usize) {
    for _ in 0..count {
        rig.order("D|11=X|55=AMZN|54=1|38=1|40=2|44=1").order("F|11=Y|41=X|55=AMZN|54=1");
    }
    rig.prove();
}

/// The gateway dies, and the node deletes all reports of the session.
fn lose_history(rig: &mut Rig) {
    rig.kill_gateway();
    rig.node.oldest[0] = rig.node.reports[0].len() as u64 + 1;
}

/// A session whose history is lost, and whose firm has sent nothing but a Logon since.
fn with_unproven_number() -> Rig {
    let mut rig = with_order();
    churn(&mut rig, 3);
    lose_history(&mut rig);
    rig.logon("").cut();
    rig
}

/// The fields that a resend must not change.
fn content(message: &Received) -> Vec<(&str, &str)> {
    message.fields().filter(|(tag, _)| !["9", "10", "43", "52", "122"].contains(tag)).collect()
}

#[test]
fn both_sides_have_a_gap_at_logon_and_each_asks_once() {
    let mut rig = with_order();
    rig.cut();
    rig.node.other(Side::Sell, 1, 1_000);
    rig.number = 5;
    rig.logon("").expect("35=A|34=4");
    rig.expect("35=2|34=5|7=3|16=0");
    rig.send("2|7=3|16=0").expect("34=3|43=Y|150=F");
    rig.expect("35=4|34=4|36=6");
    rig.send_as(3, "D|43=Y|122=NOW|11=B|55=AMZN|54=1|38=1|40=2|44=9|60=NOW");
    rig.send_as(4, "4|43=Y|122=NOW|123=Y|36=7").expect("34=6|11=B");
    rig.send("1|112=A").expect("35=0|34=7");
    rig.expect_nothing();
}

#[test]
fn a_gap_fill_does_not_overtake_a_message_that_was_not_sent_yet() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.is_reading = false;
    rig.send("1|112=A").send("2|7=1|16=0").is_reading = true;
    rig.expect("35=4|34=1|36=2");
    rig.expect("35=0|34=2|43=");
}

#[test]
fn a_gap_that_stays_open_is_asked_for_again_and_then_ends_the_connection() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.number = 3;
    for _ in 0..10 {
        rig.send("0").pass(10_000);
    }
    assert_eq!(rig.received.iter().filter(|it| it.get("7") == Some("2")).count(), 3);
    rig.received.pop_back().unwrap().has("35=5|58=Message 2 was asked for and did not come");
}

#[test]
fn a_resend_request_that_has_not_left_is_not_held_against_the_firm() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.number = 3;
    rig.is_reading = false;
    for _ in 0..15 {
        rig.send("0").pass(10_000);
    }
    rig.is_reading = true;
    rig.expect("35=2|7=2");
    assert!(rig.received.iter().all(|it| it.get("35") == Some("0")), "{:?}", rig.received);
}

#[test]
fn a_resend_by_another_gateway_is_the_same_message_with_its_groups_in_order() {
    let mut rig = Rig::logged_on(Version::Fix44);
    let parties = "453=2|448=Z|447=D|452=3|802=1|523=S|803=1|448=A|447=D|452=1";
    let first = rig.send(&format!("D|115=CLIENT|{parties}|{ORDER}")).expect("128=CLIENT");
    assert!(first.0.contains(parties), "{first:?}");
    rig.kill_gateway();
    rig.pass(60_000);
    rig.logon("").expect("35=A|34=3");
    let again = rig.send("2|7=2|16=2").expect("43=Y");
    assert_eq!((content(&again), again.get("122")), (content(&first), first.get("52")));
}

#[test]
fn a_resend_of_everything_is_sent_as_the_firm_reads() {
    let mut rig = Rig::logged_on(Version::Fix44);
    churn(&mut rig, 50);
    rig.is_reading = false;
    rig.send("2|7=1|16=0");
    let mut out = Vec::new();
    let now = rig.now();
    rig.session.transmit(now, &mut out, 1_000);
    assert!((1_000..1_300).contains(&out.len()), "{}", out.len());
    for _ in 0..16 {
        rig.send("2|7=1|16=0");
    }
    rig.is_reading = true;
    rig.expect("35=5|58=Too many ResendRequests at one time");
}

#[test]
fn messages_behind_a_gap_take_bounded_memory_and_none_is_lost() {
    let mut rig = Rig::logged_on(Version::Fix44);
    let request = |number, flags| format!("1|{flags}112={number}{}", "x".repeat(7_000));
    for number in 3..200 {
        rig.send_as(number, &request(number, ""));
    }
    rig.expect("35=2|7=2");
    rig.send_as(2, "0");
    assert!((140..150).contains(&rig.received.len()), "1 MiB was kept: {}", rig.received.len());
    for number in 140..200 {
        rig.send_as(number, &request(number, "43=Y|122=NOW|"));
    }
    assert_eq!((rig.received.len(), rig.session.status().next_in), (197, 200));
}

#[test]
fn a_firm_that_does_not_read_is_disconnected() {
    let mut rig = small(1_000);
    rig.is_reading = false;
    for _ in 0..60 {
        if rig.closed.is_none() {
            rig.send(&format!("D|{ORDER}"));
        }
    }
    assert_eq!(rig.closed, Some(Close::SlowReader));
}

#[test]
fn a_scheduled_reset_happens_without_a_connection_and_only_once() {
    let mut rig = with_order();
    rig.prove().send("5").kill_gateway();
    rig.pass(1_000);
    let closing_time = rig.node.time;
    for number in [1, 2] {
        rig.kill_gateway();
        rig.pass(1_000);
        rig.session.set_reset_time(closing_time);
        rig.number = number;
        rig.logon("").expect(&format!("35=A|34={number}"));
        rig.expect_nothing();
    }
    rig.session.set_reset_time(Nanos(rig.node.time.0 + 1));
    rig.pass(100);
    rig.expect("35=5|34=3");
    assert_eq!(rig.send("5").closed, Some(Close::Schedule));
}

#[test]
fn an_order_of_the_day_before_is_not_entered_again_by_a_resend() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.send(&format!("D|43=Y|122=20260620-12:00:00|{ORDER}")).expect("150=8|103=8");
}

#[test]
fn an_order_is_entered_once_wherever_its_gateway_dies() {
    // With this long ClOrdID, the gateway sends the node two memos and then the order. It dies
    // after 0, 1, 2 or all 3 of these requests are logged.
    let order = format!("11={}|1=1234567|55=AMZN|54=1|38=5|40=2|44=10|60=NOW", "x".repeat(64));
    for logged in 0..=3 {
        let mut rig = Rig::logged_on(Version::Fix44);
        rig.requests_left = logged;
        rig.send(&format!("D|{order}")).kill_gateway();
        rig.logon("").expect(if logged == 3 { "35=A|34=3" } else { "35=A|34=2" });
        if logged < 3 {
            rig.expect("35=2|7=2");
        }
        rig.send_as(2, &format!("D|43=Y|122=NOW|{order}"));
        assert_eq!((rig.entered(), rig.session.status().next_in), (1, 4), "{logged}");
    }
}

#[test]
fn the_connection_outlives_a_failover_of_the_primary() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.requests_left = 1;
    rig.send(&format!("D|{ORDER}"));
    assert!(rig.session.next_request().is_some(), "the order is lost with the primary");
    rig.session.on_link_lost(rig.now());
    rig.link = None;
    rig.requests_left = usize::MAX;
    rig.expect("34=2|150=0");
    rig.requests_left = 0;
    rig.send("1|112=A").pass(5_200);
    assert_eq!((rig.closed, rig.session.wants_link()), (Some(Close::NoPrimary), false));
}

#[test]
fn a_gateway_that_was_replaced_submits_nothing_more() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.requests_left = 0;
    rig.send(&format!("D|{ORDER}"));
    let mut old = std::mem::replace(&mut rig.session, Session::new(rig.config.clone()));
    rig.kill_gateway();
    rig.logon("").send_as(2, &format!("D|43=Y|122=NOW|{ORDER}")).cut();
    old.on_link_lost(rig.now());
    let logged = rig.node.index;
    rig.session = old;
    rig.expect_nothing();
    assert_eq!((rig.closed, rig.node.index), (Some(Close::TakenOver), logged));
}

#[test]
fn a_logon_that_the_firm_gave_up_does_not_reset_its_later_numbers() {
    let mut rig = Rig::new(Config::new(Version::Fix44, "FIRM", "GAVEL"));
    let stale = rig.message(1, "A|98=0|108=30|141=Y");
    rig.pass(3_000);
    rig.logon("|141=Y").send(&format!("D|{ORDER}")).kill_gateway();
    rig.connect(crate::Logon::read(&stale, rig.now()).unwrap().unwrap());
    rig.expect_nothing();
    assert_eq!(rig.closed, Some(Close::TakenOver));
    rig.logon("").expect("35=A|34=3");
}

#[test]
fn a_clock_that_is_ahead_does_not_make_an_abandoned_logon_look_recent() {
    let mut rig = Rig::new(Config::new(Version::Fix44, "FIRM", "GAVEL"));
    let mut waiting = crate::Session::new(rig.config.clone());
    let bytes = rig.message(1, "A|98=0|108=30|141=Y");
    let mut stale = crate::Logon::read(&bytes, rig.now()).unwrap().unwrap();
    stale.sent.0 += 60 * crate::SECOND_NS;
    waiting.connect(rig.now(), stale, 1);
    rig.pass(3_000);
    rig.logon("|141=Y").send(&format!("D|{ORDER}")).kill_gateway();
    rig.session = waiting;
    rig.expect_nothing();
    assert_eq!(rig.closed, Some(Close::TakenOver));
}

#[test]
fn after_lost_history_an_abandoned_logon_makes_nobody_ask_for_old_orders() {
    for flag in ["", "|141=Y"] {
        let mut rig = Rig::new(Config::new(Version::Fix44, "FIRM", "GAVEL"));
        let stale = rig.message(1, &format!("A|98=0|108=30{flag}"));
        rig.pass(3_000);
        rig.logon("").send(&format!("D|{ORDER}")).send("0");
        let next_out = rig.session.status().next_out;
        lose_history(&mut rig);
        rig.connect(crate::Logon::read(&stale, rig.now()).unwrap().unwrap());
        rig.pass(31_000);
        rig.kill_gateway();
        let answer = rig.logon("").expect("35=A");
        assert!(answer.get("34").unwrap().parse::<u64>().unwrap() >= next_out);
        assert!(rig.received.iter().all(|it| it.get("35") == Some("B")), "{:?}", rig.received);
        assert_eq!(rig.send("0").session.status().next_in, 6);
    }
}

#[test]
fn a_takeover_reads_a_bounded_history_and_knows_old_orders() {
    let mut rig = small(4_000);
    rig.node.other(Side::Sell, 1, 900);
    rig.send(&format!("D|1=7|{ORDER}"));
    (0..60).for_each(|_| churn(&mut rig, 5));
    let next_out = rig.session.status().next_out;
    rig.kill_gateway();
    rig.delivered = 0;
    rig.logon("").expect(&format!("35=A|34={next_out}"));
    assert!(rig.delivered * 4 < rig.node.reports[0].len() as u64, "{}", rig.delivered);
    rig.node.other(Side::Sell, 1, 1_000);
    rig.expect("150=F|11=A|1=7|14=2|6=9.5|59=1");
    rig.send("2|7=1|16=3").expect("35=4|34=1|36=4");
    rig.expect("35=B|148=Messages 1 to 3 are no longer available");
}

#[test]
fn after_lost_history_no_number_falls_and_the_firm_is_told() {
    let mut rig = with_order();
    churn(&mut rig, 3);
    let next_out = rig.session.status().next_out;
    lose_history(&mut rig);
    rig.node.other(Side::Sell, 1, 1_000);
    let jumped: u64 = rig.logon("").expect("35=A").get("34").unwrap().parse().unwrap();
    assert!(jumped > next_out);
    rig.expect("35=B");
    rig.expect("150=F|97=Y|32=1");
    rig.send(&format!("2|7={next_out}|16={jumped}")).expect(&format!("35=4|36={}", jumped + 1));
    rig.order("F|11=B|41=A|55=AMZN|54=1").expect("150=4|11=B|41=A");
    rig.kill_gateway();
    rig.logon("").expect(&format!("35=A|34={}", jumped + 4));
    rig.expect_nothing();
}

#[test]
fn an_operators_numbers_apply_once() {
    let mut rig = with_order();
    rig.prove().send("5").received.clear();
    rig.number = 2;
    rig.logon("").expect("35=5|34=5|58=MsgSeqNum too low, expecting 5 but received 2");
    assert_eq!(rig.closed, Some(Close::RefusedAfterLogout));
    rig.pass(100);
    let numbers = Numbers { at: rig.node.time, next_in: Some(3), next_out: Some(500) };
    for number in [500, 501] {
        rig.kill_gateway();
        rig.session.set_numbers(numbers);
        rig.logon("").expect(&format!("35=A|34={number}"));
        rig.expect_nothing();
    }
}

#[test]
fn next_expected_msg_seq_num_replaces_resend_requests() {
    let mut rig = with_order();
    rig.cut();
    rig.number = 4;
    rig.logon("|789=2").expect("35=A|34=3|789=3");
    rig.expect("34=2|43=Y|150=0");
    rig.expect("35=4|34=3|36=4");
    rig.expect_nothing();
    rig.cut();
    rig.number = 2;
    rig.logon("|789=9").expect("35=5|34=4");
}

#[test]
fn a_fill_that_overtakes_the_answer_to_a_logon_is_resent_for_next_expected_msg_seq_num() {
    let mut rig = with_order();
    rig.cut();
    rig.requests_left = 1;
    rig.logon("|789=3").node.other(Side::Sell, 1, 1_000);
    rig.requests_left = usize::MAX;
    rig.expect("35=A|34=4");
    rig.expect("34=3|43=Y|150=F");
}

#[test]
fn a_refused_first_logon_does_not_make_the_next_number_fall() {
    let mut rig = Rig::new(Config::new(Version::Fix44, "FIRM", "GAVEL"));
    let logon = crate::Logon::read(&rig.message(1, "A|98=0|108=0"), rig.now());
    rig.connect(logon.unwrap().unwrap());
    rig.expect("35=5|34=1|58=HeartBtInt (108) must be 1 to 3600");
    rig.logon("").expect("35=A|34=2");
}

#[test]
fn a_cluster_that_refuses_memos_names_the_upgrade() {
    let mut rig = Rig::new(Config::new(Version::Fix44, "FIRM", "GAVEL"));
    rig.requests_left = 0;
    assert!(rig.logon("").session.next_request().is_some());
    let reason = BusinessRejectReason::UnsupportedMessageType;
    let ref_seq = SeqNo(1);
    let ref_id = 0;
    let ref_tag = 0;
    let ref_template = 108;
    let reject = BusinessReject { ref_seq, ref_id, ref_tag, ref_template, reason, reserved: 0 };
    rig.node.reports[0].push((Default::default(), Report::BusinessReject(reject)));
    rig.expect_nothing();
    assert_eq!(rig.closed, Some(Close::NotUpgraded));
}

#[test]
fn an_engine_that_has_missed_a_reset_does_not_double_its_last_orders() {
    for is_scheduled in [true, false] {
        let mut rig = with_order();
        rig.node.other(Side::Sell, 5, 1_000);
        rig.send("5").pass(3_000);
        match rig.node.time {
            time if is_scheduled => rig.session.set_reset_time(time),
            at => rig.session.set_numbers(Numbers { at, next_in: Some(1), next_out: None }),
        }
        rig.logon("").send_as(1, "4|43=Y|123=Y|36=2").received.clear();
        let again = "D|43=Y|122=20260621-12:00:00";
        // The resend stays incomplete, so its orders wait for a moment.
        rig.send_as(2, &format!("{again}|{ORDER}")).pass(300);
        rig.expect("150=I|11=A|39=2");
        if is_scheduled {
            let unknown = ORDER.replace("11=A", "11=B");
            rig.send_as(3, &format!("{again}|{unknown}")).pass(300);
            rig.expect("150=8|103=8");
        }
        assert_eq!(rig.entered(), 1);
    }
}

#[test]
fn a_refused_logon_neither_postpones_nor_causes_cancel_on_disconnect() {
    for has_logged_out in [false, true] {
        let config = Config::new(Version::Fix44, "FIRM", "GAVEL");
        let mut rig = Rig::logged_on_with(Config { cancels_after_loss: true, ..config });
        rig.send(&format!("D|{ORDER}")).send(if has_logged_out { "5" } else { "0" }).kill_gateway();
        for _ in 0..2 {
            rig.number = 1;
            rig.logon("").expect("35=5");
            assert_eq!(rig.closed.map(Close::is_logout), Some(has_logged_out));
            assert_eq!(rig.session.status().live_orders, u64::from(has_logged_out));
        }
    }
}

#[test]
fn a_reset_that_is_due_during_a_resend_does_not_make_the_resent_orders_stale() {
    let mut rig = Rig::new(Config::new(Version::Fix44, "FIRM", "GAVEL"));
    rig.session.set_reset_time(rig.node.time);
    rig.pass(1_000);
    let first_sent = super::time_text(rig.node.time);
    rig.pass(4_000);
    rig.number = 2;
    rig.logon("").expect("35=A");
    rig.expect("35=2|7=1");
    rig.session.set_reset_time(Nanos(rig.node.time.0 + 1));
    rig.send_as(1, &format!("D|43=Y|122={first_sent}|{ORDER}"));
    assert_eq!(rig.entered(), 1);
}

#[test]
fn a_session_can_be_reset_after_an_operator_has_set_the_number_that_was_lost() {
    let mut rig = with_unproven_number();
    rig.pass(100);
    let numbers = Numbers { at: rig.node.time, next_in: Some(rig.number), next_out: None };
    rig.session.set_numbers(numbers);
    rig.logon("").expect("35=A");
    rig.cut();
    rig.number = 1;
    rig.logon("|141=Y").expect("35=A|34=1");
}

#[test]
fn a_second_logon_after_lost_history_jumps_no_further_than_another_gateway_would() {
    let mut rig = with_unproven_number();
    rig.logon("").cut();
    let next_out = rig.session.status().next_out;
    lose_history(&mut rig);
    let answer = rig.logon("").expect("35=A");
    assert!(answer.get("34").unwrap().parse::<u64>().unwrap() >= next_out, "{answer:?}");
}

#[test]
fn a_refused_logon_after_a_scheduled_reset_is_no_lost_connection() {
    let config = Config::new(Version::Fix44, "FIRM", "GAVEL");
    let mut rig = Rig::logged_on_with(Config { cancels_after_loss: true, ..config });
    rig.send(&format!("D|{ORDER}"));
    rig.session.set_reset_time(Nanos(rig.node.time.0 + 1));
    rig.pass(100);
    assert_eq!(rig.send("5").closed, Some(Close::Schedule));
    rig.received.clear();
    rig.logon("|789=4").expect("35=5|34=1");
    assert_eq!(rig.session.status().live_orders, 1);
}

#[test]
fn a_logout_counts_before_it_is_answered() {
    let mut rig = with_order();
    rig.is_reading = false;
    assert!(!rig.session.has_logged_out());
    assert_eq!(rig.send("5").closed, None);
    assert!(rig.session.has_logged_out());
}
