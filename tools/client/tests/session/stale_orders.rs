//! What the client sends of the messages that have waited through an outage.

use crate::client_side::{ClientSide, SeenEvent, cancel, config, order};
use crate::engine::Engine;
use crate::scripted::{
    SLOT, ack, established, new, reestablish, refused_at, sequenced, stamp, state_of,
};
use gavel_client::{Application, DisconnectReason, FirmOrders, MassCancel, SubmitError};
use gavel_types::{
    Account, CancelOrder, ClOrdId, EstablishmentRejectCode, ExecCanceled, ExecId, ExecReplaced,
    KillSwitch, NewOrder, OrderId, OrderState, Price, Qty, ReduceOrder, ReplaceOrder, Report, Side,
};
use gavel_wire::client::ClientMessage;
use std::time::Duration;

/// Passes bytes both ways until all is answered, and returns the reports in words.
fn settle(client: &mut ClientSide, engine: &mut Engine) -> Vec<String> {
    for _ in 0..8 {
        client.initiator.fill(client.now);
        let bytes = client.initiator.transmit().to_vec();
        client.initiator.on_sent(bytes.len());
        engine.receive(&bytes);
        client.receive(&engine.transmit(usize::MAX)).unwrap();
    }
    assert!(client.initiator.is_established() && client.initiator.in_flight() == 0);
    let words = |event| match event {
        SeenEvent::Report { what, .. } => Some(what),
        _ => None,
    };
    client.events().into_iter().filter_map(words).collect()
}

/// The reports of these messages, which are submitted in an outage while order 1 rests.
fn after_outage(prepare: impl FnOnce(&mut ClientSide), messages: &[Application]) -> Vec<String> {
    after_history(&[], prepare, messages)
}

/// As [`after_outage`], when the messages of `history` were answered before the outage.
fn after_history(
    history: &[Application],
    prepare: impl FnOnce(&mut ClientSide),
    messages: &[Application],
) -> Vec<String> {
    let mut client = ClientSide::new(&config());
    let mut engine = Engine::new();
    engine.connect();
    client.connect();
    settle(&mut client, &mut engine);
    client.submit(&order(1));
    assert_eq!(settle(&mut client, &mut engine), ["new 1"]);
    history.iter().for_each(|message| _ = client.submit(message));
    settle(&mut client, &mut engine);
    client.disconnect(DisconnectReason::PeerClosed);
    messages.iter().for_each(|message| _ = client.submit(message));
    prepare(&mut client);
    engine.connect();
    client.connect();
    settle(&mut client, &mut engine)
}

fn replace(id: u64, orig: u64) -> Application {
    let Application::NewOrder(NewOrder { qty, symbol, side, time_in_force, .. }) = order(1) else {
        unreachable!()
    };
    Application::Replace(ReplaceOrder {
        cl_ord_id: ClOrdId(id),
        orig_cl_ord_id: ClOrdId(orig),
        order_id: OrderId(0),
        price: Price(1_004),
        qty,
        symbol,
        side,
        time_in_force,
        exec_inst: 0,
        reserved: 0,
        stop_px: Price(0),
    })
}

#[test]
fn an_order_that_is_cancelled_in_an_outage_is_never_entered() {
    let messages = [order(2), order(5), cancel(20, 2)];
    assert_eq!(after_outage(|_| {}, &messages), ["not applied 2+1", "new 5", "cancel reject 20"]);
    let sends_all = |client: &mut ClientSide| client.initiator.send_cancelled_orders();
    assert_eq!(after_outage(sends_all, &messages), ["new 2", "new 5", "canceled 20"]);
}

#[test]
fn a_cancel_of_a_withdrawn_replace_ends_the_order_at_its_old_price() {
    let reports = after_outage(|_| {}, &[replace(7, 1), replace(10, 7), cancel(20, 10)]);
    assert_eq!(reports, ["not applied 2+1", "not applied 3+1", "canceled 20"]);
}

#[test]
fn a_mass_cancel_withdraws_only_the_earlier_orders_in_its_scope() {
    let buys = MassCancel { side: Some(Side::Buy), ..MassCancel::all(ClOrdId(20)) }.into();
    let reports = after_outage(|_| {}, &[order(2), order(9), buys, order(5)]);
    assert_eq!(reports[..2], ["not applied 2+1", "new 9"]);
    assert_eq!(reports.last().unwrap(), "new 5");
}

#[test]
fn an_order_that_has_waited_too_long_is_withdrawn_and_a_cancel_never() {
    let waits = |client: &mut ClientSide| {
        client.initiator.limit_order_age(Duration::from_secs(1));
        client.now.utc.0 += 2_000_000_000;
        client.submit(&order(5));
    };
    let reports = after_outage(waits, &[order(2), cancel(20, 1)]);
    assert_eq!(reports, ["not applied 2+1", "canceled 20", "new 5"]);
}

#[test]
fn a_mass_cancel_leaves_an_immediate_order_and_may_mean_the_default_account() {
    let of_account = MassCancel { account: Account(101), ..MassCancel::all(ClOrdId(20)) };
    let reports = after_outage(|_| {}, &[order(2), order(4), replace(7, 1), of_account.into()]);
    assert_eq!(reports[..2], ["not applied 2+1", "new 4"]);
    assert!(reports.contains(&"canceled 7".into()), "{reports:?}");
}

#[test]
fn a_cancel_by_order_id_withdraws_a_replace_by_cl_ord_id() {
    for orig in [0, 1] {
        let Application::Cancel(named) = cancel(20, 1) else { unreachable!() };
        let orig_cl_ord_id = ClOrdId(orig);
        let order_id = OrderId(1 << 32);
        let by_id = Application::Cancel(CancelOrder { orig_cl_ord_id, order_id, ..named });
        let reports = after_outage(|_| {}, &[replace(7, 1), by_id]);
        assert_eq!(reports, ["not applied 2+1", "canceled 20"]);
    }
}

#[test]
fn a_reused_cl_ord_id_costs_the_earlier_order_nothing() {
    let reports = after_outage(|_| {}, &[replace(7, 1), order(1), cancel(20, 1)]);
    assert!(reports[0].starts_with("Replaced"), "{reports:?}");
    assert_eq!(reports[1..], ["not applied 3+1", "cancel reject 20"]);
    let reports = after_history(&[replace(7, 1)], |_| {}, &[order(1), cancel(20, 1)]);
    assert_eq!(reports, ["not applied 3+1", "cancel reject 20"]);
}

#[test]
fn the_cancel_of_an_order_that_was_sent_twice_still_ends_it() {
    let reports = after_outage(|_| {}, &[order(1), cancel(20, 1)]);
    assert_eq!(reports, ["not applied 2+1", "canceled 20"]);
}

#[test]
fn a_cancel_by_any_cl_ord_id_of_a_chain_withdraws_all_its_replaces() {
    for name in [1, 7, 10] {
        let reports = after_outage(|_| {}, &[replace(7, 1), replace(10, 7), cancel(20, name)]);
        assert_eq!(reports, ["not applied 2+1", "not applied 3+1", "canceled 20"], "{name}");
    }
}

#[test]
fn a_replace_that_is_too_old_ends_its_order_whose_terms_are_older_still() {
    let waits = |client: &mut ClientSide| {
        client.initiator.limit_order_age(Duration::from_secs(1));
        client.now.utc.0 += 2_000_000_000;
        client.submit(&replace(10, 7));
    };
    let reports = after_outage(waits, &[replace(7, 1)]);
    assert_eq!(reports, ["canceled 7", "cancel reject 10"]);
}

#[test]
fn a_replace_that_a_firms_cancel_names_ends_its_order() {
    let cancels = |client: &mut ClientSide| {
        client.initiator.cancel_firm_orders(FirmOrders::all(20).cl_ord_id(ClOrdId(7))).unwrap();
    };
    assert_eq!(after_outage(cancels, &[replace(7, 1)])[0], "canceled 7");
}

#[test]
fn a_firms_cancel_of_the_old_cl_ord_id_withdraws_a_replace() {
    let cancels = |client: &mut ClientSide| {
        client.initiator.cancel_firm_orders(FirmOrders::all(20).cl_ord_id(ClOrdId(1))).unwrap();
    };
    assert_eq!(after_outage(cancels, &[replace(7, 1)])[0], "not applied 2+1");
}

#[test]
fn a_full_queue_still_takes_a_mass_cancel() {
    let fills_and_pulls = |client: &mut ClientSide| {
        for id in 0..client.initiator.room() as u64 {
            client.submit(&order(2 + 12 * id));
        }
        assert_eq!(client.initiator.submit(&order(5), client.now.utc), Err(SubmitError::Full));
        client.submit(&MassCancel::all(ClOrdId(20)).into());
        assert_eq!(client.initiator.room(), 0);
    };
    let reports = after_outage(fills_and_pulls, &[]);
    assert!(reports.iter().all(|it| !it.starts_with("new")), "{reports:?}");
}

#[test]
fn a_cancel_by_any_other_name_of_the_order_withdraws_its_replace() {
    let reports = after_history(&[replace(7, 1)], |_| {}, &[replace(10, 7), cancel(20, 1)]);
    assert_eq!(reports[0], "not applied 3+1");
    let cancels = |client: &mut ClientSide| {
        client.initiator.cancel_firm_orders(FirmOrders::all(20).order(OrderId(1 << 32))).unwrap();
    };
    assert_eq!(after_outage(cancels, &[replace(7, 1)])[0], "not applied 2+1");
}

#[test]
fn a_cancel_of_another_order_withdraws_no_replace() {
    let Application::Cancel(named) = cancel(20, 2) else { unreachable!() };
    let by_id = CancelOrder { orig_cl_ord_id: ClOrdId(0), order_id: OrderId(1 << 32 | 1), ..named };
    for other in [named, by_id].map(Application::Cancel) {
        let reports = after_history(&[order(2)], |_| {}, &[replace(7, 1), other]);
        assert!(reports[0].starts_with("Replaced") && reports[1] == "canceled 20", "{reports:?}");
    }
}

#[test]
fn a_replace_whose_answer_was_lost_still_links_the_next_one_to_its_order() {
    let mut client = ClientSide::new(&config());
    let mut engine = Engine::new();
    engine.connect();
    client.connect();
    settle(&mut client, &mut engine);
    client.submit(&order(1));
    client.submit(&replace(7, 1));
    client.initiator.fill(client.now);
    let bytes = client.initiator.transmit().to_vec();
    client.initiator.on_sent(bytes.len());
    engine.receive(&bytes);
    client.disconnect(DisconnectReason::PeerClosed);
    client.submit(&replace(10, 7));
    client.submit(&cancel(20, 1));
    engine.connect();
    client.connect();
    assert_eq!(settle(&mut client, &mut engine)[2..], ["not applied 3+1", "canceled 20"]);
}

#[test]
fn an_order_is_withdrawn_if_a_later_request_lowers_its_quantity_or_price() {
    let Application::NewOrder(new) = order(2) else { unreachable!() };
    let Application::Replace(same) = replace(7, 2) else { unreachable!() };
    let same = ReplaceOrder { price: new.price, qty: new.qty, side: new.side, ..same };
    let reduce = ReduceOrder {
        cl_ord_id: ClOrdId(7),
        orig_cl_ord_id: new.cl_ord_id,
        order_id: OrderId(0),
        by: Qty(1),
        symbol: new.symbol,
        side: new.side,
        reserved: [0; 3],
    };
    let bid = |step| ReplaceOrder { price: Price(new.price.0 + step), ..same };
    let of = |qty| ReplaceOrder { qty: Qty(qty), ..same };
    for (change, first) in [
        (Application::Reduce(reduce), "not applied 2+1"),
        (Application::Replace(bid(-1)), "not applied 2+1"),
        (Application::Replace(of(new.qty.0 - 1)), "not applied 2+1"),
        (Application::Replace(bid(1)), "new 2"),
        (Application::Replace(of(new.qty.0 + 1)), "new 2"),
    ] {
        assert_eq!(after_outage(|_| {}, &[order(2), change])[0], first, "{change:?}");
    }
}

#[test]
fn a_replace_that_a_later_request_takes_back_is_never_applied() {
    let Application::Replace(high) = replace(7, 1) else { unreachable!() };
    let Application::Replace(next) = replace(10, 7) else { unreachable!() };
    let worse = if high.side == Side::Buy { -1 } else { 1 };
    for later in [
        ReplaceOrder { price: Price(high.price.0 + worse), ..next },
        ReplaceOrder { qty: Qty(high.qty.0 - 1), ..next },
    ] {
        let reports = after_outage(|_| {}, &[high, later].map(Application::Replace));
        assert_eq!(reports, ["canceled 7", "cancel reject 10"]);
        let again =
            ReplaceOrder { cl_ord_id: ClOrdId(13), orig_cl_ord_id: later.cl_ord_id, ..high };
        let reports = after_outage(|_| {}, &[high, later, again].map(Application::Replace));
        assert_eq!(reports[0], "canceled 7");
    }
    let ReplaceOrder { cl_ord_id, orig_cl_ord_id, order_id, symbol, side, .. } = next;
    let reserved = [0; 3];
    let reduce =
        ReduceOrder { cl_ord_id, orig_cl_ord_id, order_id, by: Qty(1), symbol, side, reserved };
    let reports = after_outage(|_| {}, &[replace(7, 1), Application::Reduce(reduce)]);
    assert_eq!(reports, ["canceled 7", "cancel reject 10"]);
}

#[test]
fn a_stop_order_is_withdrawn_if_a_replace_moves_its_trigger_away() {
    let Application::NewOrder(new) = order(2) else { unreachable!() };
    let stop = NewOrder { ord_type: gavel_types::OrdType::StopLimit, stop_px: new.price, ..new };
    let Application::Replace(moved) = replace(7, 2) else { unreachable!() };
    let stop_px = Price(new.price.0 + 1);
    let moved = ReplaceOrder { price: new.price, qty: new.qty, side: new.side, stop_px, ..moved };
    let reports = after_outage(|_| {}, &[Application::NewOrder(stop), Application::Replace(moved)]);
    assert_eq!(reports[0], "not applied 2+1");
}

#[test]
fn a_queued_cancel_finds_the_order_whose_replace_a_rollback_has_lost() {
    assert_eq!(cancel_after_rollback(&[cancel(20, 7)]), OrderId(1));
    assert_eq!(cancel_after_rollback(&[replace(10, 7), cancel(20, 10)]), OrderId(1));
}

/// The OrderID in the last of the `queued` messages, after a rollback has lost the replace 7, and
/// another request with that id.
fn cancel_after_rollback(queued: &[Application]) -> OrderId {
    let mut client = established();
    client.submit(&order(1));
    client.submit(&replace(7, 1));
    client.submit(&cancel(7, 99));
    client.sent();
    client.receive(&new(1, 1)).unwrap();
    let order = OrderState { cl_ord_id: ClOrdId(7), ..state_of(1) };
    let replaced = ExecReplaced { order, exec_id: ExecId(2), orig_cl_ord_id: ClOrdId(1) };
    client.receive(&sequenced(2, 1, Report::exec_replaced(stamp(2), SLOT, &replaced))).unwrap();
    let other =
        ExecCanceled { order: state_of(99), exec_id: ExecId(3), request_cl_ord_id: ClOrdId(7) };
    client.receive(&sequenced(3, 1, Report::exec_canceled(stamp(3), SLOT, &other))).unwrap();
    queued.iter().for_each(|message| _ = client.submit(message));
    reestablish(&mut client);
    client
        .receive(&refused_at(EstablishmentRejectCode::RolledBack, 2, 101, &[(1, 1)]))
        .unwrap_err();
    client.disconnect(DisconnectReason::RolledBack);
    client.initiator.confirm_rollback();
    client.connect();
    client.sent();
    client.receive(&ack(2, 2)).unwrap();
    let sent = client.sent();
    let Some(ClientMessage::Application(Application::Cancel(cancel))) = sent.last() else {
        panic!("{sent:?}")
    };
    cancel.order_id
}

#[test]
fn a_cancel_by_a_forgotten_cl_ord_id_may_mean_the_order_of_a_replace_by_order_id() {
    let Application::Replace(named) = replace(7, 0) else { unreachable!() };
    let by_id = Application::Replace(ReplaceOrder { order_id: OrderId(1 << 32), ..named });
    // This ClOrdID displaces the ClOrdID 1 from the client's table.
    let reports = after_history(&[order(4_094)], |_| {}, &[by_id, cancel(20, 1)]);
    assert_eq!(reports[0], "canceled 7");
}

#[test]
fn a_release_of_the_kill_switch_that_has_waited_through_an_outage_is_withdrawn() {
    let releases = |client: &mut ClientSide| {
        client.initiator.send_cancelled_orders();
        client.initiator.turn_kill_switch(KillSwitch::new(20, false)).unwrap();
        client.submit(&order(5));
    };
    assert_eq!(after_outage(releases, &[]), ["not applied 2+1", "new 5"]);
}
