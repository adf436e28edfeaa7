//! Sessions after a restore, and after the start of an old image.

use super::Rig;
use super::order_identity::bust_all;
use super::recovery::{churn, small};
use crate::codec::time_text;
use crate::session::CLOSED_TEXT;
use crate::{Close, Config, Logon, Numbers, Request, Rollback, Version, Void};
use gavel_contract::BookPlan;
use gavel_types::{ExecId, Nanos, Side};

const DAY_NS: u64 = 86_400 * crate::SECOND_NS;

/// A firm whose order KEPT has survived a rollback, and whose order LOST and its fill have not.
/// Also returns the ExecID of the last report that stands. The gateway still has its old state.
fn rolled_back() -> (Rig, String) {
    let config = Config::new(Version::Fix44, "FIRM", "GAVEL");
    let mut rig = Rig::logged_on_with(Config { checkpoint_reports: 8, ..config });
    let kept = rig.order("D|11=KEPT|55=AMZN|54=1|38=5|40=2|44=9|59=1").expect("150=0");
    rig.node.other(Side::Sell, 100, 1_000);
    let backup = rig.node.index;
    rig.pass(1_000);
    rig.order("D|11=LOST|55=AMZN|54=1|38=7|40=2|44=10").cut();
    rig.pass(1_000);
    rig.node.roll_back(backup, BookPlan::for_orders(8_192));
    rig.node.start();
    (rig, kept.get("17").unwrap().to_owned())
}

/// Goes on at a new gateway, to which the nodes name a rollback at this time.
fn change_gateway(rig: &mut Rig, rollback: Nanos) {
    rig.kill_gateway();
    rig.pass(100);
    rig.session.set_rollback(Rollback::at(rollback));
}

/// Returns the last word of the Logout, which is the code that confirms.
#[track_caller]
fn is_refused(rig: &mut Rig, more: &str) -> String {
    let logout = rig.logon(more).expect("35=5");
    rig.expect_nothing();
    assert_eq!(rig.closed, Some(Close::RolledBack));
    assert!(rig.node.machine.is_fix_closed(1), "operators see that the session is closed");
    let advice = logout.get("58").unwrap().strip_prefix(CLOSED_TEXT).unwrap();
    advice.rsplit(' ').next().unwrap().to_owned()
}

/// Sends a Logon with these fields and ResetSeqNumFlag.
fn reset_with<'a>(rig: &'a mut Rig, fields: &str) -> &'a mut Rig {
    let bytes = rig.message(1, &format!("A|{fields}|141=Y"));
    rig.number = 2;
    rig.connect(Logon::read(&bytes, rig.now()).unwrap().unwrap());
    rig
}

#[track_caller]
fn learns_what_stands(rig: &mut Rig, exec_id: &str) {
    rig.expect(&format!("97=Y|150=0|11=KEPT|17={exec_id}"));
    let news = rig.expect("35=B");
    assert!(news.0.contains("are void, unless they are sent again"), "{news:?}");
    assert!(news.0.contains("may stand again: reconcile"), "{news:?}");
    rig.expect("150=I|11=KEPT|151=5");
    rig.expect_nothing();
    assert_eq!(rig.entered(), 1);
    assert!(!rig.node.machine.is_fix_closed(1));
}

#[test]
fn an_engine_that_reconnects_or_resets_stays_out_until_its_firm_confirms() {
    let (mut rig, exec_id) = rolled_back();
    let at = rig.node.time;
    for (number, more) in [(1, "|141=Y"), (1, "|141=Y"), (4, ""), (5, ""), (1, "|141=Y"), (1, "")] {
        change_gateway(&mut rig, at);
        rig.number = number;
        is_refused(&mut rig, more);
    }
    let code = is_refused(&mut rig, "");
    reset_with(&mut rig, &format!("98=0|108={code}")).expect("35=5");
    change_gateway(&mut rig, at);
    reset_with(&mut rig, "98=0|108=30").expect("35=A|34=1");
    learns_what_stands(&mut rig, &exec_id);
    change_gateway(&mut rig, at);
    rig.logon("").expect("35=A|34=5");
    rig.expect_nothing();
    let again = rig.node.time;
    change_gateway(&mut rig, again);
    reset_with(&mut rig, &format!("57={code}|98=0|108=30")).expect("35=5");
}

#[test]
fn an_operators_numbers_confirm_a_rollback_and_no_old_message_is_asked_for() {
    let (mut rig, exec_id) = rolled_back();
    let at = rig.node.time;
    let numbers = |at| Numbers { at, next_in: Some(3), next_out: Some(500) };
    change_gateway(&mut rig, at);
    rig.session.set_numbers(numbers(Nanos(at.0 - 1)));
    is_refused(&mut rig, "");
    rig.session.set_numbers(numbers(rig.node.time));
    rig.logon("").expect("35=A|34=500");
    learns_what_stands(&mut rig, &exec_id);
}

#[test]
fn each_logon_tells_what_stands_until_the_firm_accepts_an_operators_numbers() {
    let (mut rig, exec_id) = rolled_back();
    let at = rig.node.time;
    change_gateway(&mut rig, at);
    rig.session.set_numbers(Numbers { at: rig.node.time, next_in: None, next_out: Some(1) });
    for (number, reply) in [(1, Some("5|58=Expected 10")), (6, None), (10, Some("0"))] {
        rig.logon("").expect(&format!("35=A|34={number}"));
        learns_what_stands(&mut rig, &exec_id);
        if let Some(reply) = reply {
            rig.send(reply);
        }
        change_gateway(&mut rig, at);
    }
    rig.logon("").expect("35=A|34=14");
    rig.expect_nothing();
}

#[test]
fn the_status_of_live_orders_follows_each_repeat_of_the_news() {
    let (mut rig, exec_id) = rolled_back();
    let at = rig.node.time;
    change_gateway(&mut rig, at);
    let code = is_refused(&mut rig, "");
    reset_with(&mut rig, &format!("57={code}|98=0|108=30"));
    change_gateway(&mut rig, at);
    reset_with(&mut rig, "98=0|108=30").expect("35=A|34=1");
    learns_what_stands(&mut rig, &exec_id);
    rig.prove().send("5").expect("35=5");
    reset_with(&mut rig, "98=0|108=30").expect("35=A|34=1");
    rig.expect_nothing();
}

#[test]
fn an_old_image_closes_a_session_once_its_gateway_or_its_firm_shows_a_newer_position() {
    let witnesses: [fn(&mut Rig); 3] = [
        |rig| {
            rig.session.on_rolled_back(rig.now());
            rig.run();
        },
        |rig| {
            rig.kill_gateway();
            is_refused(rig, "|789=5");
        },
        |rig| {
            rig.kill_gateway();
            rig.logon("").send("5|58=MsgSeqNum too low, expecting 5 but received 3");
        },
    ];
    for show in witnesses {
        let (mut rig, exec_id) = rolled_back();
        show(&mut rig);
        change_gateway(&mut rig, Nanos(0));
        let code = is_refused(&mut rig, "");
        reset_with(&mut rig, &format!("57={code}|98=0|108=30")).expect("35=A|34=1");
        learns_what_stands(&mut rig, &exec_id);
    }
}

#[test]
fn a_rollback_before_the_last_logon_closes_the_session_unless_it_was_under_old_rules() {
    let mut rig = Rig::logged_on(Version::Fix44);
    let long_ago = Nanos(rig.node.time.0 - crate::SECOND_NS);
    let old = Rollback { is_under_old_rules: true, ..Rollback::at(long_ago) };
    assert!(!rig.session.set_rollback(old), "an upgrade of the nodes expels no firm");
    rig.kill_gateway();
    rig.session.set_rollback(old);
    rig.logon("").expect("35=A|34=2");
    rig.expect_nothing();
    change_gateway(&mut rig, long_ago);
    is_refused(&mut rig, "");
}

/// A session that the log has never seen, and that was added this long after a rollback.
fn unseen(added_days: i64, number: u64) -> (Rig, Nanos) {
    let mut rig = Rig::new(Config::new(Version::Fix44, "FIRM", "GAVEL"));
    let at = Nanos(rig.node.time.0 - 30 * DAY_NS);
    rig.config.defined_at = Nanos(at.0.wrapping_add_signed(added_days * DAY_NS.cast_signed()));
    rig.number = number;
    change_gateway(&mut rig, at);
    (rig, at)
}

#[test]
fn a_new_session_hears_nothing_of_an_earlier_rollback() {
    for (added_days, more) in [(-1, ""), (1, ""), (8, "|141=Y")] {
        let (mut rig, at) = unseen(added_days, 1);
        rig.logon(more).expect("35=A|34=1");
        rig.expect_nothing();
        change_gateway(&mut rig, at);
        rig.logon("").expect("35=A|34=2");
        rig.expect_nothing();
    }
    unseen(20, 3).0.logon("").expect("35=A|34=1");
}

#[test]
fn a_session_whose_only_logons_may_be_lost_is_told() {
    let (mut rig, _) = unseen(-1, 9);
    is_refused(&mut rig, "");
    reset_with(&mut rig, "98=0|108=30").expect("35=5");
    for (added_days, number, more) in [(-1, 1, "|141=Y"), (1, 1, "|141=Y"), (1, 9, "")] {
        let (mut rig, _) = unseen(added_days, number);
        rig.logon(more).expect("35=A");
        rig.expect("35=B");
        rig.expect_nothing();
    }
}

#[test]
fn a_session_without_stored_reports_is_closed_only_by_a_recent_rollback() {
    for (days, answer) in [(1, "35=5"), (90, "35=A")] {
        let mut rig = Rig::logged_on(Version::Fix44);
        let at = Nanos(rig.node.time.0 - days * DAY_NS);
        (rig.node.oldest[0], rig.number) = (rig.node.reports[0].len() as u64 + 1, 9);
        for _ in 0..2 {
            change_gateway(&mut rig, at);
            rig.logon("").expect(answer);
            assert!(
                rig.received.iter().all(|it| it.get("35") != Some("2")),
                "nothing is asked for"
            );
        }
    }
}

#[test]
fn the_news_names_each_void_period_once_even_if_the_firm_has_logged_on_since() {
    let mut rig = Rig::logged_on(Version::Fix44);
    let now = rig.node.time;
    let periods = [9, 6, 3].map(|days| {
        let [from, until] = [days, days - 1].map(|days| Nanos(now.0 - days * DAY_NS));
        Void { from, until, last_exec_id: ExecId(days) }
    });
    for (count, expected) in [(2, [true, true, false]), (3, [false, false, true])] {
        let void = std::array::from_fn(|nth| periods[..count].iter().rev().nth(nth).copied());
        change_gateway(&mut rig, Nanos(0));
        rig.session.set_rollback(Rollback { void, ..Rollback::at(periods[count - 1].until) });
        let code = is_refused(&mut rig, "");
        reset_with(&mut rig, &format!("57={code}|98=0|108=30")).expect("35=A");
        let news = rig.received.iter().rfind(|it| it.get("35") == Some("B")).unwrap();
        let named = periods.map(|it| {
            news.0.contains(&format!("{} to before {}", time_text(it.from), time_text(it.until)))
        });
        assert_eq!(named, expected, "{news:?}");
    }
}

#[test]
fn a_firm_that_has_only_received_since_an_image_closes_its_session_too() {
    for more in ["", "|789=7"] {
        let mut rig = Rig::logged_on(Version::Fix44);
        rig.cut();
        if rig.logon(more).closed.is_none() {
            rig.send("5|58=MsgSeqNum too low, expecting 7 but received 2");
        }
        change_gateway(&mut rig, Nanos(0));
        is_refused(&mut rig, "");
    }
}

#[test]
fn reports_since_the_start_of_an_image_are_sent_again_or_said_to_be_lacking() {
    for has_reset in [false, true] {
        let mut rig = Rig::logged_on(Version::Fix44);
        rig.order("D|11=BEFORE|55=AMZN|54=1|38=5|40=2|44=9");
        let from = rig.node.time;
        rig.pass(1_000);
        let until = rig.node.time;
        rig.pass(100);
        rig.order("D|11=SINCE|55=AMZN|54=1|38=5|40=2|44=9").prove().send("5");
        if has_reset {
            reset_with(&mut rig, "98=0|108=30");
        }
        let mut rollback = Rollback::at(until);
        rollback.void[0] = Some(Void { from, until, last_exec_id: ExecId(1) });
        change_gateway(&mut rig, Nanos(0));
        rig.session.set_rollback(rollback);
        let logout = rig.logon("").expect("35=5");
        let code = logout.get("58").unwrap().rsplit(' ').next().unwrap();
        reset_with(&mut rig, &format!("57={code}|98=0|108=30")).expect("35=A");
        if !has_reset {
            rig.expect("97=Y|150=0|11=SINCE");
        }
        let news = rig.expect("35=B").0;
        assert_eq!(news.contains("You may lack later reports, or have void ones"), has_reset);
        assert_eq!(news.contains(&format!("A report from {} on", time_text(until))), !has_reset);
    }
}

#[test]
fn a_bust_that_is_sent_again_after_a_rollback_names_its_order() {
    let mut rig = small(4_000);
    rig.order("D|11=old|55=AMZN|54=2|38=5|40=2|44=10").node.other(Side::Buy, 5, 1_000);
    (0..40).for_each(|_| churn(&mut rig, 5));
    let (stamp, _) = *rig.node.reports[0].last().unwrap();
    bust_all(&mut rig);
    let from = stamp.time;
    let until = Nanos(stamp.time.0 + 1);
    rig.node.reports[0].last_mut().unwrap().0.time = until;
    rig.expect("150=H|11=old");
    rig.prove();
    let mut rollback = Rollback::at(until);
    rollback.void[0] = Some(Void { from, until, last_exec_id: ExecId(1) });
    change_gateway(&mut rig, Nanos(0));
    rig.session.set_rollback(rollback);
    let code = is_refused(&mut rig, "");
    reset_with(&mut rig, &format!("57={code}|98=0|108=30")).expect("35=A");
    rig.expect("97=Y|150=H|11=old");
}

#[test]
fn a_session_that_confirmed_before_the_nodes_noted_the_image_tells_them_that_it_is_open() {
    let (mut rig, _) = rolled_back();
    let started = rig.node.time;
    change_gateway(&mut rig, Nanos(0));
    let code = is_refused(&mut rig, "|789=5");
    reset_with(&mut rig, &format!("57={code}|98=0|108=30")).expect("35=A");
    assert!(!rig.session.set_rollback(Rollback::at(started)));
    let Some(Request::Memo(memo)) = rig.session.next_request() else { panic!("no memo") };
    assert_ne!(memo[0] & gavel_types::Memo::FIX_OPEN, 0);
}

#[test]
fn a_session_whose_confirmation_is_evicted_stays_open_and_is_asked_for_its_messages() {
    for days in [1, 90] {
        let mut rig = Rig::logged_on(Version::Fix44);
        let at = Nanos(rig.node.time.0 - days * DAY_NS);
        change_gateway(&mut rig, at);
        let numbers = Numbers { at: rig.node.time, next_in: None, next_out: Some(3) };
        rig.session.set_numbers(numbers);
        rig.logon("").expect("35=A");
        rig.node.oldest[0] = rig.node.reports[0].len() as u64 + 1;
        rig.order("D|11=A|55=AMZN|54=1|38=5|40=2|44=9");
        let skipped = rig.number;
        rig.number += 5;
        for _ in 0..2 {
            rig.kill_gateway();
            let is_confirmed = !rig.node.machine.is_fix_closed(1);
            rig.session.set_rollback(Rollback { is_confirmed, ..Rollback::at(at) });
            rig.session.set_numbers(numbers);
            rig.logon("").expect("35=A");
            assert!(rig.received.iter().all(|it| !it.0.contains("rolled back")));
            let request = rig.received.iter().find(|it| it.get("35") == Some("2"));
            request.unwrap().has(&format!("7={skipped}"));
        }
    }
}

#[test]
fn a_drop_copy_without_a_position_begins_where_the_lost_period_did() {
    let (mut rig, _) = rolled_back();
    assert_eq!(rig.session.lost_since(), None);
    let from = Nanos(rig.node.time.0 - DAY_NS);
    let until = rig.node.time;
    let mut rollback = Rollback::at(until);
    rollback.void[0] = Some(Void { from, until, last_exec_id: ExecId(1) });
    change_gateway(&mut rig, Nanos(0));
    rig.session.set_rollback(rollback);
    let code = is_refused(&mut rig, "");
    reset_with(&mut rig, &format!("57={code}|98=0|108=30")).expect("35=A");
    assert_eq!(rig.session.lost_since(), Some(from));
}
