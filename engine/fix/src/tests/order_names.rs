//! The names by which a cancel, a replace and a status request find their order.

use super::Rig;
use super::products::VERSIONS;
use crate::Version;
use gavel_types::Side;

/// A rig with the post-only bid `o` at 9 below an offer at 10, and that bid's OrderID.
fn quoting(version: Version) -> (Rig, String) {
    let mut rig = Rig::logged_on(version);
    rig.node.other(Side::Sell, 5, 1_000);
    let report = rig.buy("D|11=o|38=5|40=2|44=9|18=6").expect("150=0");
    (rig, report.get("37").unwrap().to_owned())
}

/// Sends a replace `r` to this price and then `request`, before the node takes either.
fn behind_a_replace(rig: &mut Rig, price: u32, request: &str) {
    rig.requests_left = 0;
    rig.buy(&format!("G|11=r|41=o|38=5|40=2|44={price}")).buy(request);
    rig.requests_left = usize::MAX;
}

#[test]
fn a_cancel_with_the_order_id_finds_its_order_whatever_becomes_of_a_replace() {
    for version in VERSIONS {
        for (price, answer, last_name) in [(8, "150=5", "r"), (10, "35=9|434=2", "o")] {
            for named in ["o", "r", "never used"] {
                let (mut rig, id) = quoting(version);
                behind_a_replace(&mut rig, price, &format!("F|11=c|41={named}|37={id}"));
                assert!(rig.unread.is_empty(), "the cancel does not wait for the replace");
                rig.expect(answer);
                rig.expect(&format!("35=8|150=4|11=c|41={last_name}|37={id}"));
            }
        }
    }
}

#[test]
fn a_replace_and_a_status_request_find_their_order_by_its_order_id() {
    for (price, answer, named) in [(8, "150=5", "o"), (10, "35=9", "r")] {
        let (mut rig, id) = quoting(Version::Fix44);
        behind_a_replace(&mut rig, price, &format!("G|11=s|41={named}|37={id}|38=4|40=2|44=7"));
        rig.expect(answer);
        rig.expect(&format!("150=5|11=s|37={id}|38=4|44=7"));
        rig.send(&format!("H|11=never used|37={id}|55=AMZN|54=1")).expect("150=I|39=0|44=7");
    }
}

#[test]
fn a_cancel_by_a_former_cl_ord_id_is_reported_with_the_last_one_also_after_a_takeover() {
    let (mut rig, id) = quoting(Version::Fix44);
    behind_a_replace(&mut rig, 8, "F|11=c|41=o");
    rig.expect("150=5");
    rig.expect(&format!("150=4|11=c|41=r|37={id}"));

    let (mut rig, id) = quoting(Version::Fix44);
    rig.buy("G|11=r|41=o|38=5|40=2|44=8").expect("150=5");
    rig.change_gateway();
    rig.buy("F|11=c|41=o").expect(&format!("150=4|11=c|41=r|37={id}"));
    rig.change_gateway();
    rig.send("H|11=o|55=AMZN|54=1").expect("150=I|39=4");
    rig.buy("F|11=d|41=o").expect("35=9|102=0|39=4");
}

#[test]
fn a_cancel_whose_two_names_are_of_two_orders_cancels_neither() {
    let (mut rig, id) = quoting(Version::Fix44);
    rig.requests_left = 0;
    rig.buy("D|11=p|38=1|40=2|44=1").buy(&format!("F|11=c|41=p|37={id}"));
    rig.requests_left = usize::MAX;
    rig.expect("150=0|11=p");
    rig.expect("35=9|58=OrderID (37) and OrigClOrdID (41) name two orders");
    assert_eq!(rig.session.status().live_orders, 2);
}

#[test]
fn a_request_with_the_order_id_of_an_ended_order_spares_the_next_order_of_that_name() {
    for request in ["F|11=d|41=o", "G|11=d|41=o|38=50|40=2|44=8"] {
        for requests_left in [usize::MAX, 0] {
            let (mut rig, id) = quoting(Version::Fix44);
            rig.buy("F|11=c|41=o").expect("150=4");
            rig.requests_left = requests_left;
            rig.buy("D|11=o|38=7|40=2|44=8").buy(&format!("{request}|37={id}"));
            rig.requests_left = usize::MAX;
            rig.expect("150=0|11=o");
            rig.expect("35=9|58=OrderID (37) and OrigClOrdID (41) name two orders");
        }
    }
}

#[test]
fn the_cancel_of_an_order_that_the_gateway_has_refused_spares_a_former_owner_of_its_name() {
    for requests_left in [usize::MAX, 0] {
        let (mut rig, _) = quoting(Version::Fix44);
        rig.buy("G|11=r|41=o|38=5|40=2|44=8").expect("150=5");
        rig.requests_left = requests_left;
        rig.buy("D|11=o|38=7|40=2|44=8.0000000001").buy("F|11=c|41=o");
        rig.requests_left = usize::MAX;
        rig.expect("150=8|11=o");
        rig.expect("35=9|11=c|102=1");
        assert_eq!(rig.session.status().live_orders, 1);
    }
}

#[test]
fn a_cancel_finds_its_order_by_a_former_cl_ord_id_that_the_node_has_forgotten() {
    let (mut rig, id) = quoting(Version::Fix44);
    rig.buy("G|11=0r|41=o|38=5|40=2|44=8").expect("150=5");
    for nth in 0..600 {
        rig.buy(&format!("G|11={}r|41={nth}r|38=5|40=2|44=8", nth + 1)).expect("150=5");
    }
    rig.buy("F|11=c|41=o").expect(&format!("150=4|11=c|37={id}"));
}

#[test]
fn a_rejected_request_of_the_same_order_leaves_it_its_former_cl_ord_id() {
    let (mut rig, id) = quoting(Version::Fix44);
    rig.buy("G|11=r|41=o|38=5|40=2|44=8").expect("150=5");
    rig.buy("G|11=o|41=r|38=5|40=2|44=10").expect("35=9");
    rig.buy("F|11=c|41=o").expect(&format!("150=4|11=c|37={id}"));
}

#[test]
fn a_rejected_replace_of_another_order_takes_a_former_cl_ord_id_away() {
    let (mut rig, _) = quoting(Version::Fix44);
    rig.buy("G|11=r|41=o|38=5|40=2|44=8").expect("150=5");
    rig.buy("D|11=other|38=7|40=2|44=7").expect("150=0");
    rig.buy("G|11=o|41=other|38=7|40=2|44=7.001").expect("35=9");
    let reject = rig.buy("F|11=c|41=o").expect("35=9|102=1");
    assert!(reject.get("58").unwrap().ends_with("is live"));
}

#[test]
fn a_cancel_by_an_id_that_the_node_may_have_forgotten_is_not_told_that_its_order_has_ended() {
    let (mut rig, _) = quoting(Version::Fix44);
    for nth in 0..600 {
        rig.buy(&format!("D|11=n{nth}|38=1|40=2|44=1|59=3"));
    }
    rig.received.clear();
    rig.buy("G|11=r|41=o|38=5|40=2|44=8.001").expect("35=9");
    for cancel in ["F|11=c|41=r", "F|11=d|41=r|37=17"] {
        let reject = rig.buy(cancel).expect("35=9|102=0");
        assert!(reject.get("58").unwrap().contains("may be live"));
    }
}
