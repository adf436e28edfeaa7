//! An order has one identity and one outcome, in every answer.

use super::Rig;
use super::recovery::{ORDER, churn, small, with_order};
use crate::{Report, Version};
use gavel_types::{
    Account, ExecBust, ExecId, ExecRestated, InstrumentNotice, OrderId, OrderState, Side, SymbolId,
};

/// Busts every fill of the session.
pub(super) fn bust_all(rig: &mut Rig) {
    for (stamp, report) in rig.node.reports[0].clone() {
        let Report::Trade(fill, fee) = report else { continue };
        let bust = ExecBust {
            order_id: fill.order.order_id,
            cl_ord_id: fill.order.cl_ord_id,
            exec_id: ExecId(fill.exec_id.0 + 1_000_000),
            exec_ref_id: fill.exec_id,
            trd_match_id: fill.trd_match_id,
            last_px: fill.last_px,
            last_qty: fill.last_qty,
            symbol: fill.order.symbol,
            account: Account(7),
            side: fill.order.side,
            reserved: [0; 7],
        };
        rig.node.reports[0].push((stamp, Report::Bust(bust, fee)));
    }
}

#[test]
fn a_bust_has_its_orders_fields_at_a_gateway_that_never_knew_the_order() {
    for is_new_gateway in [false, true] {
        let mut rig = small(4_000);
        for name in ["first", "second"] {
            rig.order(&format!("D|50=DESK|11={name}|1=7|55=AMZN|54=5|38=5|40=2|44=10|528=A"));
            (0..15).for_each(|_| churn(&mut rig, 5));
            rig.node.other(Side::Buy, 2, 1_000);
            churn(&mut rig, 5);
            rig.order(&format!("F|11={name}-end|41={name}|55=AMZN|54=5"));
        }
        (0..40).for_each(|_| churn(&mut rig, 5));
        if is_new_gateway {
            rig.kill_gateway();
            rig.logon("").expect("35=A");
        }
        bust_all(&mut rig);
        for name in ["first", "second"] {
            rig.expect(&format!("150=H|57=DESK|11={name}-end|1=7|54=5|38=5|39=4|14=2|6=10|528=A"));
        }
    }
}

#[test]
fn a_bust_names_an_order_that_has_moved_away_and_back_since_its_fill() {
    let mut rig = with_order();
    rig.node.other(Side::Sell, 2, 1_000);
    let id = rig.expect("150=F").get("37").unwrap().to_owned();
    let Some(&(stamp, Report::Trade(fill, _))) = rig.node.reports[0].last() else {
        panic!("no fill")
    };
    let order = OrderState { order_id: OrderId(77), ..fill.order };
    let back = ExecRestated { order, exec_id: ExecId(500) };
    rig.node.reports[0].push((stamp, Report::Restated(back)));
    rig.expect("150=D|11=A|37=77");
    bust_all(&mut rig);
    rig.expect(&format!("150=H|11=A|37={id}|38=5|39=1"));
}

#[test]
fn a_bust_is_sent_even_if_no_node_has_its_orders_reports() {
    let mut rig = small(4_000);
    rig.send(&format!("D|{ORDER}")).node.other(Side::Sell, 5, 1_000);
    (0..40).for_each(|_| churn(&mut rig, 5));
    rig.kill_gateway();
    rig.node.oldest[0] = 50;
    rig.logon("").expect("35=A");
    bust_all(&mut rig);
    rig.expect("150=H|32=5|55=AMZN");
}

#[test]
fn no_reject_says_that_a_live_order_has_ended() {
    for version in Version::ALL {
        let mut rig = Rig::logged_on(version);
        let new = rig.order("D|11=A|55=AMZN|54=1|38=5|40=2|44=10").expect("150=0");
        let live = format!("37={}|39=0", new.get("37").unwrap());
        let by_id = format!("41=NONE|37={}", new.get("37").unwrap());
        rig.order(&format!("G|11=B|{by_id}|55=AMZN|54=1|38=5.5|40=2|44=10")).expect(&live);
        rig.order(&format!("F|11=C|{}|55=AMZN|54=2", by_id.replace("NONE", "B"))).expect(&live);
        rig.order("F|11=B|41=A|55=BTC|54=1").expect(&live);
        for symbol in ["AMZN", "NONE"] {
            let reject =
                rig.order(&format!("D|11=A|55={symbol}|54=2|38=9|40=2|44=11")).expect(&live);
            reject.has("150=8|55=AMZN|54=1|38=5|151=5");
        }
        rig.order("G|11=B|41=A|55=AMZN|54=1|38=6|40=2|44=10").expect("150=5");
        rig.order("G|11=C|41=A|55=AMZN|54=1|38=7|40=2|44=10").expect(&live);
    }
}

#[test]
fn a_cancel_cannot_take_the_name_of_another_live_order_even_an_unconfirmed_one() {
    let mut rig = with_order();
    rig.requests_left = 0;
    rig.order("D|11=B|55=AMZN|54=1|38=1|40=2|44=9").order("F|11=B|41=A|55=AMZN|54=1");
    rig.requests_left = usize::MAX;
    let other = rig.expect("150=0|11=B");
    rig.expect("35=9|102=6|39=0");
    rig.order(&format!("F|11=C|41=A|37={}|55=AMZN|54=1", other.get("37").unwrap())).expect("35=9");
    rig.order("F|11=A|41=A|55=AMZN|54=1").expect("150=4");
}

#[test]
fn a_request_has_one_outcome_however_often_it_is_resent() {
    let mut rig = Rig::logged_on(Version::Fix44);
    let requests = [
        ("D|", "11=1|55=AMZN|54=1|38=5|40=2|44=11|59=4", "150=8"),
        ("D|", "11=2|55=LATER|54=1|38=5|40=2|44=11", "150=8|103=1"),
        ("G|", "11=3|41=A|55=AMZN|54=1|38=5|40=2|44=11", "35=9"),
        ("q|", "11=4|530=7", "35=r"),
    ];
    for (kind, fields, answer) in requests {
        rig.send(&format!("{kind}{fields}|60=NOW")).expect(answer);
    }
    rig.send(&format!("D|{ORDER}")).kill_gateway();
    rig.node.other(Side::Sell, 50, 1_100);
    rig.node.rename(SymbolId(2), "LATER");
    rig.node.instruments.insert(rig.node.notice(SymbolId(2), "LATER"));
    rig.logon("").expect("35=A");
    for (kind, fields, answer) in requests {
        let padded = fields.replace("44=11", "44=11.00");
        rig.send(&format!("{kind}97=Y|{padded}|60=NOW")).expect(answer);
    }
    assert_eq!((rig.entered(), rig.session.status().live_orders), (1, 1));
}

#[test]
fn an_order_of_a_new_day_is_not_taken_for_yesterdays_of_the_same_name() {
    let yesterdays = ORDER.replace("NOW", "20260621-12:00:00");
    for (head, order, answer) in [
        ("43=Y|122=NOW", ORDER, "150=0"),
        ("97=Y", &ORDER.replace("38=5", "38=50"), "150=0"),
        ("97=Y", ORDER, "150=8|103=6"),
        ("97=Y", &ORDER.replace("NOW", "20260621-12:05:00"), "150=8|103=6"),
        ("97=Y", &format!("1=7|{ORDER}"), "150=0"),
        ("97=Y", &yesterdays, "150=I|39=2"),
    ] {
        let mut rig = with_order();
        rig.node.other(Side::Sell, 5, 1_000);
        rig.prove().cut();
        rig.pass(300_000);
        rig.session.set_reset_time(rig.node.time);
        rig.pass(3_000);
        rig.number = 1;
        rig.logon("").expect("35=A");
        rig.send(&format!("D|{head}|{order}")).expect(answer);
    }
}

#[test]
fn a_short_sale_stays_one_across_a_takeover_until_a_replace_says_otherwise() {
    let mut rig = small(4_000);
    rig.order("D|11=A|55=AMZN|54=6|38=5|40=2|44=10|2362=desk").expect("150=0|54=6");
    (0..20).for_each(|_| churn(&mut rig, 5));
    rig.kill_gateway();
    rig.logon("").expect("35=A");
    rig.node.other(Side::Buy, 1, 1_000);
    rig.expect("150=F|54=6");
    for (more, answer) in [("2362=other", "35=9"), ("2964=1", "35=9"), ("2362=desk", "150=5|54=2")]
    {
        rig.order(&format!("G|11=B|41=A|55=AMZN|54=2|38=5|40=2|44=10|{more}")).expect(answer);
    }
}

#[test]
fn an_order_is_cancelled_by_its_own_symbol_after_that_name_has_passed_on() {
    let mut rig = with_order();
    for (id, name) in [(1, "OLD"), (2, "AMZN")] {
        rig.node.instruments.insert(rig.node.notice(SymbolId(id), name));
    }
    rig.order("F|11=B|41=A|55=AMZN|54=1").expect("150=4");
}

#[test]
fn a_forgotten_order_of_yesterday_is_neither_entered_nor_called_rejected() {
    let mut rig = small(4_000);
    rig.send(&format!("D|{ORDER}")).node.other(Side::Sell, 5, 1_000);
    (0..40).for_each(|_| churn(&mut rig, 5));
    rig.kill_gateway();
    rig.session.set_reset_time(rig.node.time);
    rig.logon("").received.clear();
    let resent = rig.message(1, &format!("D|43=Y|122=20260621-12:10:00|{ORDER}"));
    // A rate limit holds the message back for longer than its age.
    rig.pass(20_000);
    rig.write(&resent).expect("35=j|379=A");
}

#[test]
fn a_forgotten_order_is_not_entered_again_after_another_engines_reset() {
    let mut rig = small(4_000);
    let sent = crate::codec::time_text(rig.node.time);
    rig.send(&format!("D|{ORDER}")).node.other(Side::Sell, 5, 1_000);
    churn(&mut rig, 1);
    rig.send("5").number = 1;
    rig.pass(1_000);
    rig.logon("|141=Y");
    (0..200).for_each(|_| _ = rig.send("1|112=busy"));
    rig.kill_gateway();
    rig.node.oldest[0] = 50;
    rig.logon("").received.clear();
    rig.send(&format!("D|43=Y|122={sent}|{ORDER}")).expect("35=j|379=A");
    rig.cut();
    rig.pass(300_000);
    rig.logon("").received.clear();
    rig.send(&format!("D|97=Y|{}", ORDER.replace("NOW", &sent))).expect("35=j|379=A");
    rig.send(&format!("D|97=Y|{ORDER}")).expect("150=0");
}

#[test]
fn the_second_repeat_of_a_filled_order_is_not_called_rejected_before() {
    let mut rig = with_order();
    rig.node.other(Side::Sell, 5, 1_000);
    rig.expect("150=F");
    let repeat = format!("D|97=Y|{}", ORDER.replace("NOW", "20260621-13:00:00"));
    rig.send(&repeat).expect("103=6");
    rig.send(&repeat).expect("103=6|58=An earlier request had this ClOrdID");
}

#[test]
fn a_field_that_changes_the_meaning_of_an_order_is_refused_unless_the_venue_ignores_it() {
    let mut rig = Rig::logged_on(Version::Fix44);
    for field in [
        "48=99|22=8",
        "48=2",
        "65=B",
        "167=OPT",
        "202=50",
        "461=FXXXXX",
        "114=Y",
        "386=1|336=CLOSE",
    ] {
        rig.send(&format!("D|{ORDER}|{field}")).expect("150=8");
    }
    rig.session.config.ignored_tags = vec![200];
    rig.send(&format!("D|{ORDER}|48=1|22=8|167=CS|461=ESXXXX|114=N|200=203012")).expect("150=0");
    rig.send("q|11=B|530=1|55=AMZN|65=B|60=NOW").expect("35=r|531=0");
    rig.order("F|11=B|41=A|55=AMZN|65=B|54=1").expect("150=4");
}

#[test]
fn an_order_is_rejected_if_the_gateway_has_read_it_by_an_old_scale_or_name() {
    let mut rig = with_order();
    let old = InstrumentNotice { qty_scale: 6, ..rig.node.notice(SymbolId(2), "BTC") };
    rig.node.instruments.insert(old);
    rig.order("D|11=B|55=BTC|54=1|38=1|40=2|44=10").expect("150=8|103=13|38=1");
    rig.node.rename(SymbolId(1), "OTHER");
    rig.order("D|11=C|55=AMZN|54=1|38=1|40=2|44=10").expect("150=8|103=1");
    rig.order("G|11=D|41=A|55=AMZN|54=1|38=6|40=2|44=10").expect("150=5");
}
