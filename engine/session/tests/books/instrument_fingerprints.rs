//! Marks: a request has the instrument and the units that its sender meant, or is refused.

use crate::differential_harness::{Cluster, OTHER, SYMBOL, cancel_all};
use crate::venue_fixture::{entry, order, with_firms};
use gavel_types::*;
use gavel_wire::client::Application;

fn rename(venue: &mut Cluster, symbol: SymbolId, name: &str) -> InstrumentNotice {
    venue.must(|draft| draft.instrument(symbol, &entry(name, 0, Listing::Listed)));
    venue.fast.instrument_notice(symbol).unwrap()
}

/// Enters an order. Then sends another, a replace, a reduce and a mass cancel, all with the mark of
/// `meant`, and returns the tag for which each is refused, or 0.
fn refused_tags(venue: &mut Cluster, meant: &InstrumentNotice) -> [u32; 4] {
    let cl_ord_id = ClOrdId(1);
    let orig_cl_ord_id = ClOrdId(1);
    let order_id = OrderId(0);
    let live @ NewOrder { price, qty, symbol, side, time_in_force, .. } = order(1, Side::Buy, 5, 0);
    venue.enter(1, live);
    let requests = [
        Application::NewOrder(order(2, side, 5, 0)),
        Application::Replace(ReplaceOrder {
            cl_ord_id,
            orig_cl_ord_id,
            order_id,
            price,
            qty,
            symbol,
            side,
            time_in_force,
            exec_inst: 0,
            reserved: 0,
            stop_px: Price(0),
        }),
        Application::Reduce(ReduceOrder {
            cl_ord_id,
            orig_cl_ord_id,
            order_id,
            by: Qty(1),
            symbol,
            side,
            reserved: [0; 3],
        }),
        cancel_all(MassActionScope::Security),
    ];
    requests.map(|request| {
        venue.send(1, request.marked(meant));
        match venue.reports.last().unwrap().1.parse().unwrap() {
            ReportBody::BusinessReject(it) => it.ref_tag,
            ReportBody::New(_) | ReportBody::Replaced(_) | ReportBody::MassAction(_) => 0,
            other => panic!("{other:?}"),
        }
    })
}

#[test]
fn a_quantity_is_not_read_in_a_new_scale() {
    let mut venue = with_firms();
    let meant = rename(&mut venue, SYMBOL, "COIN");
    assert_eq!(refused_tags(&mut venue, &meant), [0; 4]);
    let definition = DefineSymbol { qty_scale: 3, ..venue.definition(SYMBOL) };
    venue.send(crate::differential_harness::ADMIN, Application::DefineSymbol(definition));
    let scale = SecurityMark::TAG_SCALE;
    assert_eq!(refused_tags(&mut venue, &meant), [scale, scale, scale, 0]);
}

#[test]
fn an_id_with_another_name_takes_no_new_order_but_its_live_ones_can_be_changed() {
    let mut venue = with_firms();
    let meant = rename(&mut venue, SYMBOL, "FRONT");
    rename(&mut venue, SYMBOL, "OLD");
    rename(&mut venue, OTHER, "FRONT");
    let name = SecurityMark::TAG_NAME;
    assert_eq!(refused_tags(&mut venue, &meant), [name, 0, 0, name]);
}

#[test]
fn older_rules_ignore_marks_as_older_members_do() {
    let mut venue = with_firms();
    venue.start(RulesVersion(4));
    assert!(venue.reconnect(1, 1, true));
    let meant = InstrumentNotice { qty_scale: 3, ..rename(&mut venue, OTHER, "OTHER") };
    assert_eq!(refused_tags(&mut venue, &meant), [0; 4]);
}
