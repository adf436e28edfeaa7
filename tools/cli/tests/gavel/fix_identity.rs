//! Exports, verbs and drop copies name an order as its firm did, in the units of its time.

use crate::archive::{columns, text, venue};
use crate::fix::{PASSWORD, one_node, run};
use crate::fix_firm::Firm;
use crate::venue::{GAVEL, Venue, fill_a_segment, trade, wait};
use gavel_lab::Signal;
use gavel_lab::gateways::PrivateGateways;
use std::path::Path;

const DATA: &str = "nodes/node-1";

#[test]
fn an_order_from_before_a_snapshot_keeps_the_firms_texts() {
    let venue = venue("");
    let mut cluster = one_node(&venue);
    let gateways = PrivateGateways::start(Path::new(GAVEL), &cluster, None).unwrap();
    let mut firm = Firm::new("S");
    let addr = cluster.addrs()[0];
    let mut snapshot = || venue.snapshot(DATA, || cluster.signal(addr, Signal::USR1).unwrap());
    firm.log_on(gateways.0[0].fix, "");
    firm.order("11=007|1=house|453=1|448=ann|447=D|452=12|528=A|54=5|38=10|44=500");
    firm.next().has("150=0");
    firm.order("11=007|1=other|54=2|38=1|44=501");
    firm.next().has("150=8");
    fill_a_segment(addr);
    snapshot();
    let from = venue.json(0, &format!("data state {DATA}"))["index"].as_u64().unwrap() + 1;
    firm.order("11==1|54=1|38=1|44=500");
    (0..3).for_each(|_| drop(firm.next()));
    firm.order("11=fine|54=1|38=0.001|44=9");
    firm.next().has("150=8");
    firm.order("11=bad|54=1|38=x|44=9");
    firm.next().has("35=3");
    firm.send("G", "11=new|41=007|55=ACME|54=5|38=0.001|40=2|44=500|60=20260101-00:00:00|");
    firm.next().has("35=9");
    run(&venue, "venue bust 1 --reason wrong");
    snapshot();

    let trades = |from: &str| text(&venue, &format!("venue trades --after 0 {from}"));
    let at_node = trades(&format!("--admin {DATA}"));
    let names = "buy_cl_ord_id,sell_cl_ord_id,sell_fix_account,sell_parties,sell_short_sale";
    assert_eq!(columns(&at_node, names), ["\"'=1\",007,house,\"12:D:ann\",SESH"; 2]);
    wait("the archive has the same rows", || trades("--archive archive") == at_node);
    for source in [DATA, "archive"] {
        let events = text(&venue, &format!("data orders {source} --from {from}"));
        let names = "event,reason,symbol,cl_ord_id,price,qty,capacity,fix_request_id";
        let expected = [
            "PARF,,ACME,007,500,10,A,",
            "REMO,IncorrectQuantity,ACME,fine,9,0.001,,",
            "REMO,SessionReject,ACME,bad,9,,,",
            "RERJ,IncorrectQuantity,ACME,007,,,A,new",
        ];
        assert_eq!(columns(&events, names)[2..], expected);
        assert!(columns(&events, "receive_time")[3..].iter().all(|it| !it.is_empty()), "{events}");
        for (name, count) in [("007", 4), ("fine", 1)] {
            let trace = venue.json(0, &format!("data trace --cl-ord-id {name} {source}"));
            let names = trace["steps"].as_array().unwrap().iter().map(|it| &it["fix_cl_ord_id"]);
            assert_eq!(Vec::from_iter(names), vec![name; count]);
            assert!(trace["steps"][0]["receive_time"].is_string(), "{trace}");
        }
        assert!(
            text(&venue, &format!("data state {source} --book ACME --orders")).contains(" 007")
        );
    }
    let session = &columns(&at_node, "sell_session")[0];
    assert_eq!(run(&venue, &format!("venue order {session} 007"))["fix_cl_ord_id"], "007");
}

#[test]
fn an_export_counts_the_orders_whose_texts_the_node_lacks() {
    let venue = venue("[reports]\nstore_mib = 0\n");
    let cluster = one_node(&venue);
    let gateways = PrivateGateways::start(Path::new(GAVEL), &cluster, None).unwrap();
    let mut firm = Firm::new("S");
    firm.log_on(gateways.0[0].fix, "");
    firm.order("11=text|54=2|38=1|44=10");
    firm.next().has("150=0");
    trade(cluster.addrs()[0], "buy 1 @ 10\n");
    assert_eq!(run(&venue, "venue trades")["unidentified"], 1);
}

#[test]
fn a_late_drop_copy_has_the_name_and_scale_of_each_reports_time() {
    let venue = Venue::new();
    let cluster = one_node(&venue);
    std::fs::write(venue.path("password"), "open sesame").unwrap();
    run(&venue, "fix add ALL --drop-copy all --password-file password");
    trade(cluster.addrs()[0], "buy 500 @ 10 gtc\nsell 200 @ 10\n");
    run(
        &venue,
        "venue instrument change ACME --qty-scale 3 --lot 0.001 --name NEW --cancel-orders",
    );
    run(&venue, "venue bust 1 --reason wrong");
    let gateways = PrivateGateways::start(Path::new(GAVEL), &cluster, None).unwrap();
    let mut copy = Firm::new("ALL");
    copy.log_on(gateways.0[0].fix, PASSWORD);
    for fields in ["0|38=500", "0|38=200", "F|32=200", "F|151=300", "4|14=200", "H|32=200"] {
        copy.next().has(&format!("55=ACME|150={fields}"));
    }
}

#[test]
fn the_removal_of_a_session_names_the_drop_copies_that_may_lack_its_reports() {
    let venue = Venue::new();
    let _cluster = one_node(&venue);
    std::fs::write(venue.path("password"), "open sesame").unwrap();
    run(&venue, "venue firm admit a --accounts 1");
    for session in ["S", "ALL --drop-copy all", "FILLS --drop-copy fills"] {
        run(&venue, &format!("fix add {session} --firm a --password-file password"));
    }
    let answer = run(&venue, "fix remove S --dry-run").to_string();
    assert!(answer.contains("not logged on (ALL)"), "{answer}");
}
