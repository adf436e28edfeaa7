//! Every request about orders, in every version.

use super::Rig;
use crate::{Config, Report, Version};
use gavel_types::{
    Account, BusinessReject, BusinessRejectReason, CancelReason, CancelReject, CancelRejectReason,
    Command, ExecBust, ExecCanceled, ExecId, ExecRejected, MoveCommand, MoveStep, OrdStatus,
    OrderRejectReason, SeqNo, Side, SymbolId,
};
use std::assert_matches;

/// Picks the entry for the rig's version from those for FIX 4.2, 4.4 and 5.0 SP2.
fn by(rig: &Rig, fields: [&'static str; 3]) -> &'static str {
    fields[rig.config.version as usize]
}

/// All versions run in one test, because each test process would read the dictionaries again.
#[test]
fn every_request_is_answered_in_every_version() {
    for version in Version::ALL {
        for scenario in [
            fills_have_texts_and_the_average_price,
            every_kind_of_order_is_taken,
            bad_orders_are_rejected_with_their_reason,
            replaces_and_cancels_follow_the_chain,
            status_finds_live_and_ended_orders,
            mass_requests_cover_the_matching_orders,
            a_bust_names_its_fill,
            every_reason_of_the_node_has_a_code_and_a_text,
            super::non_order_messages::instruments_are_described,
            super::non_order_messages::session_messages_are_valid,
        ] {
            let mut config = Config::new(version, "FIRM", "GAVEL");
            config.accounts.insert("HOUSE".into(), Account(7));
            scenario(&mut Rig::logged_on_with(config));
        }
    }
}

fn fills_have_texts_and_the_average_price(rig: &mut Rig) {
    rig.node.other(Side::Sell, 1, 1_000);
    rig.node.other(Side::Sell, 2, 1_001);
    let party = by(rig, ["109=ME", "453=1|448=ME|447=D|452=3", "453=1|448=ME|447=D|452=3"]);
    rig.order(&format!("D|50=DESK|11=ord-1|1=HOUSE|{party}|55=AMZN|54=1|38=5|40=2|44=10.01"));
    let all = format!("35=8|57=DESK|11=ord-1|1=HOUSE|{party}|55=AMZN|54=1|38=5|40=2|44=10.01|59=0");
    rig.expect(&all).has("150=0|39=0|151=5|14=0|6=0");
    let first = by(rig, ["20=0|150=1|58=Trade 1", "150=F|527=1|851=2", "150=F|880=1|1057=Y"]);
    rig.expect(&all).has("39=1|32=1|31=10|151=4|14=1|6=10").has(first);
    rig.expect(&all).has("39=1|32=2|31=10.01|151=2|14=3|6=10.006666667");
    rig.node.other(Side::Sell, 2, 1_001);
    rig.expect(&all).has("39=2|151=0|14=5|6=10.008").has(by(rig, ["150=2", "851=1", "1057=N"]));
}

fn every_kind_of_order_is_taken(rig: &mut Rig) {
    let enter = |rig: &mut Rig, fields: &str| {
        rig.order(&format!("D|11={}|55=AMZN|{fields}", rig.number)).expect(fields).has("150=0");
    };
    enter(rig, "54=2|38=9|40=2|44=11|59=1|111=3");
    enter(rig, "54=2|38=9|40=2|44=12|18=G");
    enter(rig, "54=1|38=1|40=2|44=9|18=6");
    rig.order("D|11=slides|55=AMZN|54=1|38=1|40=2|44=11|18=6 P").expect("44=10.99|18=6 P");
    enter(rig, "54=1|38=1|40=2|44=8|59=6|126=20260621-12:00:01.000");
    rig.pass(1_000);
    rig.node.apply(Command::tick());
    rig.expect("150=C|39=C|151=0|126=20260621-12:00:01.000");
    enter(rig, "54=1|38=1|40=4|44=7|99=11");
    enter(rig, "54=2|38=1|40=3|99=1");
    enter(rig, "54=1|38=1|40=1|59=4|152=11");
    rig.expect("39=2|31=11");
    rig.expect("39=1|111=3");
    rig.expect("40=4|58=Stop price reached").has(by(rig, ["150=D", "150=D", "150=L"]));
    enter(rig, "54=1|38=9|40=2|44=11|59=3|110=2");
    rig.received.pop_back().unwrap().has("150=4|14=8|151=0|41=|58=The remainder may not rest");
    rig.received.clear();
    rig.order("D|11=own|55=AMZN|54=2|38=3|40=2|44=10.99|2964=100").expect("150=0");
    rig.expect("11=slides|150=4|58=Self-trade prevention");
    rig.expect("11=own|150=D|378=5|38=2");
    let symbol = by(rig, ["55=[N/A]|48=2|22=8", "48=2|22=8", "48=2|22=8"]);
    rig.order(&format!("D|11=btc|{symbol}|54=1|38=.250|40=2|44=00023.230"));
    rig.expect("150=0|55=BTC|48=2|38=0.25|151=0.25|44=23.23");
}

fn bad_orders_are_rejected_with_their_reason(rig: &mut Rig) {
    rig.order("D|11=A|55=AMZN|54=1|38=1|40=2|44=1").expect("150=0");
    let mut ids = std::collections::HashSet::new();
    for (fields, answer) in [
        ("55=AMZN|54=1|38=1|40=2|44=1", "103=6"),
        ("55=MSFT|54=1|38=1|40=2|44=1", "103=1|55=MSFT"),
        ("55=AMZN|48=2|22=8|54=1|38=1|40=2|44=1", "103=1|55=AMZN"),
        ("55=AMZN|54=1|38=1.02|40=2|44=1", "58=Tag 38 may have 0 decimals"),
        ("55=AMZN|54=1|38=-1|40=2|44=1", "58=Tag 38 is out of range"),
        ("55=AMZN|54=1|38=1|40=2|44=1.0000000001", "58=Tag 44 may have 9 decimals"),
        ("55=AMZN|54=1|38=1|40=2", "58=Price (44) is missing"),
        ("55=AMZN|54=1|38=1|40=3", "58=StopPx (99) is missing"),
        ("55=AMZN|54=1|38=1|40=2|44=1|59=6", "58=ExpireTime (126) is missing"),
        ("55=AMZN|54=1|38=1|40=2|44=1|110=1", "58=Tag 110 does not go with this kind of order"),
        ("55=AMZN|54=8|38=1|40=2|44=1", "54=8|58=Side (54) must be 1, 2, 5 or 6"),
        ("55=AMZN|54=1|38=1|40=P", "58=OrdType (40) must be 1 to 4"),
        ("55=AMZN|54=1|38=1|40=2|44=1|111=0", "58=An order must display some of its quantity"),
        ("1=NOBODY|55=AMZN|54=1|38=1|40=2|44=1", "1=NOBODY|58=Unknown account"),
    ] {
        let (name, state) =
            if answer.contains("103=6") { ("A", "39=0") } else { ("B", "37=NONE|39=8") };
        let reject = rig
            .order(&format!("D|11={name}|{fields}"))
            .expect(&format!("35=8|11={name}|150=8|{state}"));
        assert!(ids.insert(reject.has(answer).get("17").unwrap().to_owned()), "ExecIDs differ");
    }
    rig.order(&format!("D|11={}|55=AMZN|54=1|38=1|40=2|44=1", "x".repeat(65)));
    rig.expect("150=8|58=ClOrdID and Account may have 64 bytes");
    rig.order("D|11=B|55=AMZN|54=1|38=1|40=2|44=1|211=1").expect("35=3|371=211|372=D");
    assert_eq!(rig.entered(), 1);
}

fn replaces_and_cancels_follow_the_chain(rig: &mut Rig) {
    // Each of these requests names an order that is not acknowledged yet.
    let bytes = [
        rig.message(2, "D|11=A|1=HOUSE|55=AMZN|54=1|38=5|40=2|44=9|111=2|21=1|60=NOW"),
        rig.message(3, "G|11=B|41=A|1=HOUSE|55=AMZN|54=1|38=6|40=2|44=9.5|59=1|111=2|21=1|60=NOW"),
        rig.message(4, "G|11=C|41=B|55=AMZN|54=1|38=6|40=2|44=9.5|111=3|21=1|60=NOW"),
        rig.message(5, "G|11=C|41=B|55=AMZN|54=1|38=6|40=2|44=9.501|21=1|60=NOW"),
        rig.message(6, "F|11=C|41=B|55=AMZN|54=1|60=NOW"),
    ];
    rig.number = 7;
    let id = rig.write(&bytes.concat()).expect("11=A|150=0").get("37").unwrap().to_owned();
    rig.expect("11=B|41=A|150=5|38=6|44=9.5|59=1|1=HOUSE").has(by(rig, ["39=5", "39=0", "39=0"]));
    rig.expect(&format!("35=9|37={id}|11=C|41=B|39=0|434=2|58=Tag 111 cannot be replaced"));
    rig.expect("35=9|434=2").has(by(rig, ["102=2", "102=99", "102=18"]));
    rig.expect(&format!("35=8|37={id}|11=C|41=B|150=4|39=4|151=0|1=HOUSE"));
    rig.order("F|11=D|41=Z|55=AMZN|54=1").expect("35=9|37=NONE|11=D|41=Z|39=8|434=1|102=1");
    rig.order("D|11=S|55=AMZN|54=1|38=1|40=3|99=20").expect("150=0");
    rig.order("G|11=T|41=S|55=AMZN|54=1|38=2|40=3|99=21").expect("150=5|99=21|44=");
    let id = rig.order("G|11=U|41=T|55=AMZN|54=1|38=2|40=2|44=1").expect("35=9");
    id.has("58=Tag 40 cannot be replaced");
    rig.order(&format!("F|11=V|41=NONE|37={}|55=AMZN|54=1", id.get("37").unwrap()));
    rig.expect("150=4|11=V|41=T");
}

fn status_finds_live_and_ended_orders(rig: &mut Rig) {
    let status = by(rig, ["20=3|17=0", "150=I|17=0", "150=I|17=0"]);
    rig.node.other(Side::Sell, 1, 900);
    rig.order("D|11=A|55=AMZN|54=1|38=5|40=2|44=10").received.clear();
    rig.send("H|11=A|55=AMZN|54=1").expect(status).has("11=A|39=1|151=4|14=1|6=9");
    rig.order("F|11=B|41=A|55=AMZN|54=1").expect("150=4");
    for name in ["A", "B"] {
        rig.send(&format!("H|11={name}|55=AMZN|54=1")).expect(status).has("39=4|151=0|6=9");
    }
    rig.send("H|11=Z|55=AMZN|54=1").expect(status).has("11=Z|39=8|103=5");
    rig.send("H|11=Z|55=MSFT|54=1").expect(status).has("55=MSFT|39=8|103=5");
}

fn mass_requests_cover_the_matching_orders(rig: &mut Rig) {
    if rig.config.version == Version::Fix42 {
        rig.send("q|11=M|530=7|60=NOW").expect("35=3|373=11");
        return;
    }
    for fields in ["11=A|55=AMZN|54=1|44=1", "11=B|55=AMZN|54=2|44=2", "11=C|55=BTC|54=1|44=1"] {
        rig.order(&format!("D|{fields}|38=1|40=2")).expect("150=0");
    }
    rig.send("AF|584=S|585=1|55=AMZN").expect("150=I|11=A|584=S|911=2|912=N");
    rig.expect("11=B|912=Y");
    rig.send("q|11=M|530=1|55=AMZN|54=2|60=NOW").expect("150=4|11=B|41=");
    rig.expect("35=r|11=M|530=1|531=1|533=1|55=AMZN|54=2");
    rig.send("q|11=M|530=1|55=MSFT|60=NOW").expect("35=r|531=0|532=1");
    rig.send("q|11=M|530=3|60=NOW").expect("35=r|531=0|532=0");
    let is_new = rig.config.version == Version::Fixt11;
    rig.send(if is_new { "CA|11=N|1373=3|1374=7|60=NOW" } else { "q|11=N|530=7|60=NOW" });
    rig.expect("150=4|11=A");
    rig.expect("150=4|11=C");
    rig.expect(if is_new { "35=BZ|1375=1|533=2" } else { "35=r|531=7|533=2" });
    rig.send("AF|584=T|585=7").expect("150=I|39=8|584=T|911=0|912=Y");
    if is_new {
        rig.send("CA|11=O|1373=1|1374=7|60=NOW").expect("35=BZ|1375=0|1376=0");
    }
}

fn a_bust_names_its_fill(rig: &mut Rig) {
    rig.node.other(Side::Sell, 2, 900);
    rig.order("D|11=A|1=HOUSE|55=AMZN|54=1|38=5|40=2|44=10").received.clear();
    let (stamp, Report::Trade(fill, _)) = *rig.node.reports[0].last().unwrap() else { panic!() };
    let bust = ExecBust {
        order_id: fill.order.order_id,
        cl_ord_id: fill.order.cl_ord_id,
        exec_id: ExecId(99),
        exec_ref_id: fill.exec_id,
        trd_match_id: fill.trd_match_id,
        last_px: fill.last_px,
        last_qty: fill.last_qty,
        symbol: fill.order.symbol,
        account: Account(7),
        side: Side::Buy,
        reserved: [0; 7],
    };
    let of_another =
        ExecBust { order_id: gavel_types::OrderId(5), cl_ord_id: gavel_types::ClOrdId(6), ..bust };
    rig.node.reports[0].extend([bust, of_another].map(|bust| (stamp, Report::Bust(bust, None))));
    let all = format!("17=99|19={}|32=2|31=9|55=AMZN", fill.exec_id);
    rig.expect(&all).has("11=A|1=HOUSE|14=2|151=3").has(by(rig, ["20=1|150=1", "150=H", "150=H"]));
    rig.expect(&all).has("11=6|37=5");
}

/// Sends `request`, fakes `report` as the node's answer, and returns what the firm receives.
fn answer(rig: &mut Rig, request: &str, report: Report) -> super::Received {
    rig.requests_left = 1;
    rig.order(request);
    assert_matches!(rig.session.next_request(), Some(crate::Request::Application(_)));
    let (stamp, _) = *rig.node.reports[0].last().unwrap();
    rig.node.reports[0].push((stamp, report));
    rig.expect("49=GAVEL")
}

fn every_reason_of_the_node_has_a_code_and_a_text(rig: &mut Rig) {
    let order = "D|11=A|55=AMZN|54=1|38=5|40=2|44=10";
    let cancel = "F|11=B|41=A|55=AMZN|54=1";
    rig.order(order).expect("150=0");
    let (stamp, Report::New(new)) = *rig.node.reports[0].last().unwrap() else { panic!() };
    let state = |ord_status, detail| gavel_types::OrderState { ord_status, detail, ..new.order };
    for reason in OrderRejectReason::ALL {
        let exec =
            ExecRejected { order: state(OrdStatus::Rejected, reason.code()), exec_id: ExecId(1) };
        assert!(answer(rig, order, Report::Rejected(exec)).has("150=8").get("58").is_some());
    }
    for &reason in CancelRejectReason::ALL {
        let cl_ord_id = new.order.cl_ord_id;
        let order_id = new.order.order_id;
        let reject = CancelReject {
            cl_ord_id,
            orig_cl_ord_id: cl_ord_id,
            order_id,
            reason,
            ord_status: OrdStatus::Expired,
            response_to: b'1',
            reserved: [0; 5],
        };
        assert!(answer(rig, cancel, Report::CancelReject(reject)).has("35=9").get("58").is_some());
    }
    for &reason in BusinessRejectReason::ALL {
        let ref_seq = SeqNo(1);
        let ref_id = 1;
        let ref_tag = 1;
        let ref_template = 100;
        let reject = BusinessReject { ref_seq, ref_id, ref_tag, ref_template, reason, reserved: 0 };
        answer(rig, order, Report::BusinessReject(reject)).has("35=8|11=A|150=8|38=5");
        answer(rig, cancel, Report::BusinessReject(reject)).has("35=9|11=B|39=0");
    }
    for reason in CancelReason::ALL {
        let order = state(OrdStatus::Canceled, reason.code());
        let exec_id = ExecId(1);
        let report =
            Report::Canceled(ExecCanceled { order, exec_id, request_cl_ord_id: order.cl_ord_id });
        if !report.is_answer() {
            rig.node.reports[0].push((stamp, report));
            rig.expect("150=4|151=0");
        }
    }
}

#[test]
fn a_fill_that_crosses_a_cancel_has_the_old_cl_ord_id_and_the_cancel_is_rejected() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.order("D|11=A|55=AMZN|54=1|38=5|40=2|44=10").expect("150=0");
    // The fill comes between the cancel's memo and the cancel.
    rig.requests_left = 1;
    rig.order("F|11=B|41=A|55=AMZN|54=1").node.other(Side::Sell, 5, 1_000);
    rig.requests_left = usize::MAX;
    rig.expect("150=F|11=A|41=|39=2");
    rig.expect("35=9|11=B|41=A|39=2|102=0");
}

#[test]
fn an_order_with_poss_resend_is_entered_only_if_it_is_unknown() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.node.other(Side::Sell, 10, 1_000);
    let order = "D|97=Y|11=A|55=AMZN|54=1|38=5|40=2|44=10|60=NOW";
    rig.write(&[rig.message(2, order), rig.message(3, order)].concat()).expect("150=0");
    rig.expect("150=F|39=2");
    rig.expect("150=I|11=A|39=2");
    assert_eq!(rig.entered(), 1);
}

#[test]
fn an_open_gateway_takes_any_account_and_tells_them_apart() {
    let config = Config { takes_any_account: true, ..Config::new(Version::Fix44, "FIRM", "GAVEL") };
    let mut rig = Rig::logged_on_with(config);
    for account in ["one", "two"] {
        rig.order(&format!("D|11={account}|1={account}|55=AMZN|54=1|38=5|40=2|44=10"))
            .expect("150=0");
    }
    rig.send("q|11=M|1=two|530=7|60=NOW").expect("150=4|1=two");
    rig.expect("35=r|533=1");
}

#[test]
fn replaces_in_a_row_leave_the_last_stop_px_in_the_book_and_keep_the_time_in_force() {
    let mut rig = Rig::logged_on(Version::Fix44);
    let new = rig.order("D|11=A|55=AMZN|54=1|38=1|40=4|44=1|99=5|59=1").expect("150=0");
    let id = new.get("37").unwrap();
    let replace = |number, stop| {
        let terms = format!("55=AMZN|54=1|38=1|40=4|44=1|99={stop}|60=NOW");
        rig.message(number, &format!("G|11={number}|41=NONE|37={id}|{terms}"))
    };
    let bytes = [replace(3, 8), replace(4, 5)].concat();
    rig.write(&bytes).expect("150=5|99=8");
    rig.expect("150=5|99=5|59=1");
    rig.node.other(Side::Sell, 1, 600);
    rig.node.other(Side::Buy, 1, 600);
    rig.expect("58=Stop price reached");
}

#[test]
fn an_account_is_the_same_by_name_and_by_number_and_0_cancels_nothing() {
    let mut config = Config::new(Version::Fix44, "FIRM", "GAVEL");
    config.accounts.insert("HOUSE".into(), Account(7));
    let mut rig = Rig::logged_on_with(config);
    rig.order("D|11=A|1=HOUSE|55=AMZN|54=1|38=1|40=2|44=1").expect("150=0");
    rig.order("G|11=B|41=A|1=7|55=AMZN|54=1|38=2|40=2|44=1").expect("150=5");
    rig.send("q|11=M|1=0|530=7|60=NOW").expect("35=r|531=0");
    rig.send("AF|584=S|585=7|1=7").expect("11=B|39=0");
}

#[test]
fn requests_for_lists_have_an_allowance() {
    let mut rig = Rig::unchecked(Version::Fix44);
    let notice = rig.node.notice(gavel_types::SymbolId(1), "");
    for symbol in (3..=6_000).map(gavel_types::SymbolId) {
        rig.node.instruments.insert(gavel_types::InstrumentNotice { symbol, ..notice });
    }
    rig.send("x|320=A|559=4").send("x|320=B|559=4").received.clear();
    rig.send("AF|584=S|585=7").expect("35=j|372=AF|380=0");
    rig.pass(2_000);
    rig.send("AF|584=S|585=7").expect("35=8|911=0");
}

#[test]
fn an_order_with_expire_date_lives_to_the_end_of_that_date_in_utc() {
    let mut rig = Rig::logged_on(Version::Fix44);
    let terms = "55=AMZN|54=1|38=1|40=2|44=1";
    for (request, answer) in [
        ("D|11=A|59=6|432=2026-06-21", "150=8|58=ExpireDate (432) must be YYYYMMDD"),
        ("D|11=A|59=1|432=20260621", "150=8|58=ExpireDate (432) needs TimeInForce (59) 6"),
        ("D|11=A|59=6|432=20260620", "150=8|58=ExpireTime has passed"),
        ("D|11=A|59=6|432=20260621", "150=0|126=20260621-23:59:59.999"),
        ("G|11=B|41=A|59=6|432=20260622", "35=9|58=Tag 432 cannot be replaced"),
        ("G|11=B|41=A|59=6|432=20260621", "150=5|126=20260621-23:59:59.999"),
    ] {
        rig.order(&format!("{request}|{terms}")).expect(answer);
    }
    rig.node.time.0 += 12 * 3_600 * crate::SECOND_NS;
    rig.node.apply(Command::tick());
    rig.expect("150=C|11=B");
}

#[test]
fn a_firm_is_told_once_of_its_moved_orders_and_they_are_no_longer_live_here() {
    for is_away in [false, true] {
        let mut rig = Rig::logged_on(Version::Fix44);
        rig.order("D|11=GOES|55=AMZN|54=1|38=5|40=2|44=9").expect("150=0");
        rig.order("D|11=STAYS|55=BTC|54=1|38=5|40=2|44=9").expect("150=0");
        for step in [MoveStep::Freeze, MoveStep::Release] {
            rig.node.apply(Command::move_symbol(&MoveCommand::new(SymbolId(1), 1, step, 1_000)));
        }
        if is_away {
            rig.kill_gateway();
            rig.logon("").expect("35=A");
        }
        assert!(rig.expect("35=B").0.contains("AMZN went to another cluster"));
        rig.kill_gateway();
        rig.logon("").expect("35=A");
        assert!(rig.send("H|11=GOES|55=AMZN|54=1").expect("39=0").0.contains("has moved"));
        assert_eq!(rig.session.status().live_orders, 1);
        rig.expect_nothing();
    }
}
