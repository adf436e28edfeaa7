//! What becomes of the requests that wait in the gateway through an outage of the primary.

use super::Rig;
use crate::Version;
use gavel_types::Side;

const BID: &str = "55=AMZN|54=1|38=5|40=2";

/// The firm has the bid `live` at 9, and another client offers at 10. The firm sends `requests`
/// while the node takes only `logged` more of the gateway's messages. Then a new primary serves.
fn after_outage(logged: usize, requests: &[String]) -> Rig {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.order(&format!("D|11=live|1=7|{BID}|44=9")).expect("150=0");
    rig.node.other(Side::Sell, 100, 1_000);
    rig.requests_left = logged;
    for request in requests {
        rig.order(request);
    }
    rig.session.on_link_lost(rig.now());
    rig.link = None;
    rig.node.start();
    rig.requests_left = usize::MAX;
    rig
}

fn order(name: &str, price: u32) -> String {
    format!("D|11={name}|{BID}|44={price}")
}

fn replace(name: &str, of: &str, price: u32) -> String {
    format!("G|11={name}|41={of}|{BID}|44={price}")
}

fn cancel(of: &str) -> String {
    format!("F|11=cancel|41={of}|55=AMZN|54=1")
}

#[test]
fn an_order_that_is_cancelled_in_an_outage_is_rejected_even_if_its_memo_is_logged() {
    for logged in [0, 1] {
        let mut rig = after_outage(logged, &[order("a", 10), order("b", 8), cancel("a")]);
        rig.expect("35=8|11=a|150=8|39=8|103=8");
        rig.expect("35=8|11=b|150=0");
        rig.expect("35=9|11=cancel|41=a|39=8");
        rig.expect_nothing();
    }
}

#[test]
fn a_replace_of_an_order_that_is_cancelled_in_an_outage_ends_the_order() {
    for named in ["live", "a", "b"] {
        let requests = [replace("a", "live", 10), replace("b", "a", 11), cancel(named)];
        let mut rig = after_outage(0, &requests);
        rig.expect("35=8|11=a|41=live|150=4|39=4|14=0|44=9");
        rig.expect("35=9|11=b|434=2");
        rig.expect("35=9|11=cancel|434=1");
        rig.expect_nothing();
    }
}

#[test]
fn a_cancel_behind_a_message_that_waits_withdraws_queued_and_unread_orders() {
    let mass_cancel = "q|11=all|530=7".to_owned();
    let requests = [order("a", 10), replace("b", "a", 11), order("c", 10), mass_cancel];
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.is_checked = false;
    rig.node.other(Side::Sell, 100, 1_000);
    rig.requests_left = 0;
    requests[..3].iter().for_each(|it| _ = rig.order(it));
    rig.send(&format!("{}|60=NOW", requests[3])).order(&order("later", 8));
    assert!(!rig.unread.is_empty());
    rig.session.on_link_lost(rig.now());
    rig.link = None;
    rig.requests_left = usize::MAX;
    rig.expect("35=8|11=a|150=8|103=8");
    rig.expect("35=9|11=b");
    rig.expect("35=8|11=c|150=8|103=8");
    rig.expect("35=r|11=all|533=0");
    rig.expect("35=8|11=later|150=0");
}

#[test]
fn an_order_is_rejected_if_a_replace_lowers_it_and_entered_if_that_raises_it() {
    let mut rig = after_outage(0, &[order("a", 10), replace("b", "a", 8)]);
    rig.expect("35=8|11=a|150=8|103=8");
    rig.expect("35=9|11=b|39=8");
    let mut rig = after_outage(0, &[order("a", 7), replace("b", "a", 8)]);
    rig.expect("35=8|11=a|150=0");
    rig.expect("35=8|11=b|150=5|44=8");
}

#[test]
fn requests_that_no_later_one_takes_back_are_carried_out() {
    let mut rig = after_outage(0, &[replace("a", "live", 8), order("b", 7), cancel("other")]);
    rig.expect("35=8|11=a|150=5");
    rig.expect("35=8|11=b|150=0");
    rig.expect("35=9|11=cancel");
}

#[test]
fn a_replace_that_a_later_one_takes_back_ends_the_order() {
    let mut rig = after_outage(0, &[replace("a", "live", 10), replace("b", "a", 9)]);
    rig.expect("35=8|11=a|41=live|150=4|14=0");
    rig.expect("35=9|11=b|434=2");
    rig.expect_nothing();
}

/// The firm sends `requests` to a node that takes none, and is gone before a new primary
/// serves. Returns the number of its live orders after that.
fn live_after_leaving(cancels_after_loss: bool, requests: &[String]) -> u64 {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.session.configure(crate::Config { cancels_after_loss, ..rig.config.clone() });
    rig.order(&format!("D|11=live|1=7|{BID}|44=9")).expect("150=0");
    rig.requests_left = 0;
    for request in requests {
        rig.order(request);
    }
    rig.cut();
    rig.session.on_link_lost(rig.now());
    rig.link = None;
    rig.node.start();
    rig.requests_left = usize::MAX;
    rig.run();
    rig.session.status().live_orders
}

#[test]
fn an_order_is_not_entered_after_a_disconnect_that_is_to_cancel_it() {
    assert_eq!(live_after_leaving(false, &[order("a", 8)]), 2);
    assert_eq!(live_after_leaving(true, &[order("a", 8)]), 1);
}

/// As [`after_outage`], for a bid without an account, which was replaced from `old` to `live`.
fn after_rename_and_outage(requests: &[String]) -> Rig {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.order(&order("old", 8)).expect("150=0");
    rig.order(&replace("live", "old", 9)).expect("150=5");
    rig.node.other(Side::Sell, 100, 1_000);
    rig.requests_left = 0;
    for request in requests {
        rig.send(&format!("{request}|60=NOW"));
    }
    rig.session.on_link_lost(rig.now());
    rig.link = None;
    rig.node.start();
    rig.requests_left = usize::MAX;
    rig
}

#[test]
fn a_mass_cancel_of_one_account_may_mean_an_order_of_the_default_account() {
    let mut rig = after_rename_and_outage(&[replace("a", "live", 10), "q|11=all|530=7|1=7".into()]);
    rig.expect("35=8|11=a|150=4|14=0");
}

#[test]
fn the_cancel_of_a_withdrawn_order_spares_the_order_that_once_had_its_cl_ord_id() {
    let mut rig = after_rename_and_outage(&[order("old", 10), cancel("old")]);
    rig.expect("35=8|11=old|150=8|103=8");
    rig.expect("35=9|11=cancel|102=1");
    assert_eq!(rig.session.status().live_orders, 1);
}

#[test]
fn a_cancel_withdraws_its_order_however_the_firm_has_used_the_cl_ord_id() {
    let second_cancel = "F|11=again|41=live|55=AMZN|54=1".to_owned();
    let repeat = format!("D|97=Y|11=a|{BID}|44=10");
    let cases = [
        (vec![cancel("live"), order("live", 10), second_cancel], 0),
        (vec![replace("p", "live", 8), order("live", 10), cancel("live")], 1),
        (vec![order("a", 10), repeat, cancel("a")], 1),
        (vec![order("a", 10), "F|11=cancel|41=a|54=1".into()], 1),
    ];
    for (requests, live_orders) in cases {
        let mut rig = after_outage(0, &requests);
        rig.run();
        assert!(rig.received.iter().all(|it| it.get("150") != Some("F")), "{requests:?}");
        assert_eq!(rig.session.status().live_orders, live_orders, "{requests:?}");
    }
}

#[test]
fn an_order_that_is_resent_with_its_cancel_is_rejected() {
    let mut rig = after_outage(0, &[]);
    let missing = rig.number;
    rig.number += 2;
    rig.send("0").expect("35=2");
    let resent = |fields: &str| fields.replacen('|', "|43=Y|122=NOW|", 1) + "|60=NOW";
    rig.send_as(missing, &resent(&order("a", 10))).expect_nothing();
    rig.send("0");
    rig.send_as(missing + 1, &resent(&cancel("a"))).expect("35=8|11=a|150=8|103=8");
}

#[test]
fn an_order_is_not_entered_before_a_logout_that_is_to_cancel_it() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.session.configure(crate::Config { cancels_after_logout: true, ..rig.config.clone() });
    rig.requests_left = 0;
    rig.order(&order("a", 8)).send("5");
    rig.session.on_link_lost(rig.now());
    rig.link = None;
    rig.requests_left = usize::MAX;
    rig.expect("35=8|11=a|150=8|103=8");
}

#[test]
fn an_order_that_is_held_behind_a_gap_with_its_cancel_is_rejected() {
    let mut rig = after_outage(0, &[]);
    behind_gap(&mut rig, &[order("a", 10), cancel("a")]);
    rig.expect("35=8|11=a|150=8|103=8");
}

#[test]
fn a_held_order_is_withdrawn_by_its_cancel_even_if_a_live_order_once_had_its_cl_ord_id() {
    let cancels = [cancel("old"), cancel("old") + "|37=7", "F|11=cancel|41=old|54=1".into()];
    for was_rejected in [false, true] {
        for cancel in &cancels {
            let mut rig = after_rename_and_outage(&[]);
            if was_rejected {
                rig.order("D|11=old|55=NONE|54=1|38=5|40=2|44=9").expect("150=8");
            }
            behind_gap(&mut rig, &[order("old", 10), cancel.clone()]);
            rig.expect("35=8|11=old|150=8|103=8");
            rig.expect("35=9|11=cancel");
            assert_eq!(rig.session.status().live_orders, 1, "{cancel}");
        }
    }
}

/// Sends `requests` behind a gap, and then fills the gap.
fn behind_gap(rig: &mut Rig, requests: &[String]) {
    let missing = rig.number;
    rig.number += 1;
    requests.iter().for_each(|it| _ = rig.order(it));
    rig.expect("35=2");
    rig.send_as(missing, &format!("4|123=Y|36={}", missing + 1));
}

#[test]
fn a_held_order_is_withdrawn_by_a_lower_replace_that_an_older_order_could_not_take() {
    let mut rig = after_outage(0, &[]);
    rig.order(&replace("new", "live", 8)).expect("150=5");
    behind_gap(&mut rig, &[order("live", 10) + "|1=9", replace("low", "live", 6) + "|1=9"]);
    rig.expect("35=8|11=live|150=8|103=8");
}

#[test]
fn the_repeat_of_an_earlier_cancel_withdraws_no_later_order_with_that_cl_ord_id() {
    let mut rig = after_outage(0, &[]);
    rig.order(&cancel("live")).expect("150=4");
    behind_gap(&mut rig, &[order("live", 8), cancel("live").replacen('|', "|97=Y|", 1)]);
    rig.expect("35=8|11=live|150=0");
}

#[test]
fn a_resent_order_is_withdrawn_by_a_replace_that_the_rate_limit_still_holds_back() {
    let mut rig = after_outage(0, &[]);
    let missing = rig.number;
    rig.number += 2;
    rig.send("0").expect("35=2");
    let resent = |number, fields: String| {
        rig.message(number, &(fields.replacen('|', "|43=Y|122=NOW|", 1) + "|21=1|60=NOW"))
    };
    let first = resent(missing, order("a", 10));
    let both = [first.clone(), resent(missing + 1, replace("b", "a", 6))].concat();
    let read = rig.session.on_bytes_before(rig.now(), &both, first.len(), &rig.node.instruments);
    assert_eq!(read, first.len());
    rig.expect("35=8|11=a|150=8|103=8");
}

#[test]
fn the_cancel_of_a_withdrawn_replace_spares_the_order_that_once_had_its_cl_ord_id() {
    let lowered = [replace("old", "b", 7), replace("y", "old", 6), cancel("y")];
    for requests in [&[replace("old", "b", 7), cancel("old")][..], &lowered] {
        for is_outage in [false, true] {
            let mut rig = after_rename_and_outage(&[]);
            rig.order(&order("b", 5)).expect("150=0");
            if is_outage {
                rig.requests_left = 0;
                requests.iter().for_each(|it| _ = rig.order(it));
                rig.session.on_link_lost(rig.now());
                rig.link = None;
                rig.requests_left = usize::MAX;
            } else {
                behind_gap(&mut rig, requests);
            }
            rig.expect("35=8|11=old|41=b|150=4");
            rig.expect("35=9");
            assert_eq!(rig.session.status().live_orders, 1, "{is_outage} {requests:?}");
        }
    }
}

#[test]
fn a_held_cancel_withdraws_its_order_although_its_own_cl_ord_id_is_not_free_yet() {
    let mut rig = after_outage(0, &[]);
    behind_gap(&mut rig, &[cancel("live"), order("a", 10), "F|11=live|41=a|55=AMZN|54=1".into()]);
    rig.expect("35=8|41=live|150=4");
    rig.expect("35=8|11=a|150=8|103=8");
}

#[test]
fn a_held_replace_is_withdrawn_by_its_order_id_although_an_ended_order_had_its_cl_ord_id() {
    for taking_back in [cancel("live"), replace("low", "live", 6)] {
        let mut rig = after_outage(0, &[]);
        rig.order(&cancel("live")).expect("150=4");
        let accepted = rig.order(&order("b", 5)).expect("150=0");
        let id = format!("|37={}", accepted.get("37").unwrap());
        behind_gap(&mut rig, &[replace("live", "b", 10) + &id, taking_back + &id]);
        rig.expect("35=8|11=live|41=b|150=4|14=0");
    }
}

#[test]
fn the_cancel_of_a_withdrawn_order_spares_the_order_that_is_just_giving_up_its_cl_ord_id() {
    let mut rig = after_outage(0, &[]);
    behind_gap(&mut rig, &[replace("b", "live", 8), order("live", 10), cancel("live")]);
    rig.expect("35=8|11=b|150=5");
    rig.expect("35=8|11=live|150=8|103=8");
    rig.expect("35=9|11=cancel");
}

#[test]
fn a_held_replace_of_a_withdrawn_resent_order_is_not_taken_for_one_of_an_older_order() {
    let mut rig = after_rename_and_outage(&[]);
    rig.run();
    let missing = rig.number;
    rig.number += 1;
    rig.order(&replace("b", "live", 8)).order(&replace("c", "old", 6)).expect("35=2");
    let resent = order("old", 7).replacen('|', "|43=Y|122=NOW|", 1) + "|21=1|60=NOW";
    rig.send_as(missing, &resent).expect("35=8|11=old|150=8|103=8");
    rig.expect("35=8|11=b|150=5|44=8");
}

#[test]
fn a_gateway_can_be_told_to_enter_orders_that_are_taken_back() {
    let mut rig = after_outage(0, &[]);
    rig.session.configure(crate::Config { sends_cancelled_orders: true, ..rig.config.clone() });
    behind_gap(&mut rig, &[order("a", 8), cancel("a")]);
    rig.expect("35=8|11=a|150=0");
    rig.expect("35=8|11=cancel|150=4");
}

#[test]
fn the_replace_of_a_withdrawn_order_spares_the_order_that_once_had_its_cl_ord_id() {
    let mut rig = after_rename_and_outage(&[]);
    behind_gap(&mut rig, &[order("old", 7), replace("a", "old", 8), cancel("a")]);
    rig.expect("35=8|11=old|150=8|103=8");
    rig.expect("35=9|11=a|434=2");
    rig.expect("35=9|11=cancel");
    assert_eq!(rig.session.status().live_orders, 1);
}

#[test]
fn a_resent_cancel_ends_its_order_although_an_equal_one_has_just_ended_an_earlier_order() {
    let mut rig = after_outage(0, &[]);
    rig.order(&cancel("live")).expect("150=4");
    rig.order(&order("live", 8)).expect("150=0");
    let missing = rig.number;
    rig.number += 1;
    rig.send("0").expect("35=2");
    let resent = cancel("live").replacen('|', "|43=Y|122=NOW|", 1) + "|60=NOW";
    rig.send_as(missing, &resent).expect("35=8|11=cancel|150=4|44=8");
}
