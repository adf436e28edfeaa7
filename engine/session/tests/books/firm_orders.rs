//! A session lists and cancels the orders of its firm's other sessions, and no others.

use crate::differential_harness::{Cluster, OTHER, SYMBOL, plan};
use crate::venue_fixture::{admit_firms, key, order, with_firms};
use gavel_contract::{BookPlan, Machine};
use gavel_types::Side::{Buy, Sell};
use gavel_types::limits::{PAGE_ORDERS_MAX, PAGE_SLOTS_MAX};
use gavel_types::*;
use gavel_wire::client::Application;

type Request = fn(SessionSlot, SeqNo, &OrderSelection) -> Command;

fn all() -> OrderSelection {
    OrderSelection { request_id: 777, ..Default::default() }
}

fn send(venue: &mut Cluster, client: u8, request: Request, asked: OrderSelection) {
    let slot = venue.fast.slot(&SessionUuid([client; 16])).unwrap();
    venue.reports.clear();
    venue.apply(request(slot, venue.fast.sessions()[slot.0 as usize].expected_seq, &asked));
}

/// The orders of a page, and its cursor.
fn page(venue: &mut Cluster, client: u8, asked: OrderSelection) -> (Vec<OpenOrder>, u64) {
    send(venue, client, Command::open_orders, asked);
    let reports: Vec<_> = venue.reports.iter().map(|(_, report)| *report).collect();
    let (end, parts) = reports.split_last().unwrap();
    let Ok(ReportBody::OpenOrdersEnd(end)) = end.parse() else { panic!("{end:?}") };
    let orders: Vec<_> = parts.chunks(OpenOrder::PARTS).filter_map(OpenOrder::from_parts).collect();
    assert_eq!(orders.len() as u64, end.count);
    (orders, end.cursor)
}

/// The client and the ClOrdID of each order that a cancel ends. They must be those of its list.
fn cancel(venue: &mut Cluster, client: u8, asked: OrderSelection) -> Vec<(u8, u64)> {
    let listed = page(venue, client, asked).0;
    send(venue, client, Command::firm_cancel, asked);
    let (to, answer) = venue.reports.pop().unwrap();
    let Ok(ReportBody::MassAction(answer)) = answer.parse() else { panic!("{answer:?}") };
    assert_eq!((to, answer.cl_ord_id.0, answer.total_affected), (client, 777, listed.len() as u32));
    let names_one = asked.order_id != OrderId(0) || asked.cl_ord_id != ClOrdId(0);
    assert_eq!(answer.response == MassActionResponse::Rejected, names_one && listed.is_empty());
    let ended = Vec::from_iter(venue.reports.iter().map(|(owner, report)| {
        let Ok(ReportBody::Canceled(it)) = report.parse() else { panic!("{report:?}") };
        assert_eq!(it.order.detail, CancelReason::MassAction.code());
        (*owner, it.request_cl_ord_id.0)
    }));
    assert_eq!(ended, Vec::from_iter(listed.iter().map(|it| (it.session.0[0], it.cl_ord_id.0))));
    ended
}

#[test]
fn each_filter_selects_among_the_orders_of_the_own_firm_only() {
    let mut venue = with_firms();
    venue.must(|draft| draft.key(3, &key(1), ""));
    venue.connect(3, 3, 0);
    for (client, account) in [(1, 11), (2, 21)] {
        (1..=3).for_each(|name| _ = venue.enter(client, order(name, Buy, 5, 0)));
        venue.enter(client, order(4, Sell, 9, 0));
        venue.enter(client, order(5, Buy, 5, account));
        venue.enter(client, NewOrder { symbol: OTHER, ..order(6, Buy, 5, 0) });
    }
    venue.restart();
    let [own, foreign] = [1, 2].map(|client| page(&mut venue, client, all()).0[0].order_id);
    for (asked, name) in [
        (OrderSelection { order_id: foreign, ..all() }, None),
        (OrderSelection { order_id: OrderId(u64::MAX), ..all() }, None),
        (OrderSelection { account: Account(21), ..all() }, None),
        (OrderSelection { order_id: own, ..all() }, Some(1)),
        (OrderSelection { cl_ord_id: ClOrdId(2), ..all() }, Some(2)),
        (OrderSelection { side: Sell.code(), ..all() }, Some(4)),
        (OrderSelection { account: Account(11), ..all() }, Some(5)),
        (OrderSelection { symbol: OTHER, has_symbol: true, ..all() }, Some(6)),
        (all(), Some(3)),
    ] {
        assert_eq!(cancel(&mut venue, 3, asked), Vec::from_iter(name.map(|it| (1, it))));
    }
    assert_eq!(page(&mut venue, 2, all()).0.len(), 6);
}

#[test]
fn a_firm_lists_and_cancels_what_the_venues_desk_has_entered_in_its_account() {
    let mut venue = with_firms();
    venue.must(|draft| draft.key(3, &KeyEntry { role: KeyRole::Admin, ..key(0) }, ""));
    venue.connect(3, 3, 0);
    assert_eq!(venue.try_order(3, order(1, Buy, 5, 10)), ["3: new"]);
    assert_eq!(venue.try_order(3, order(2, Buy, 5, 20)), ["3: new"]);
    venue.restart();
    assert_eq!(cancel(&mut venue, 1, all()), [(3, 1)]);
    assert_eq!(cancel(&mut venue, 3, all()), [(3, 2)], "the desk still reaches its own");
}

#[test]
fn a_firm_that_gains_an_account_reaches_its_orders() {
    let mut venue = with_firms();
    venue.enter(1, order(1, Buy, 5, 11));
    venue.must(|draft| {
        draft.accounts(FirmId(1), &[Account(10)]);
        draft.accounts(FirmId(2), &[Account(11), Account(20)])
    });
    venue.restart();
    assert_eq!(cancel(&mut venue, 2, all()), [(1, 1)]);
}

#[test]
fn a_session_asks_for_the_status_of_its_firms_orders_and_of_no_others() {
    let mut venue = with_firms();
    venue.connect(3, 1, 0);
    venue.enter(1, order(1, Buy, 5, 0));
    let order_id = page(&mut venue, 1, all()).0[0].order_id;
    let asked = OrderStatusQuery {
        order_id,
        cl_ord_id: ClOrdId(0),
        symbol: SYMBOL,
        side: Buy,
        reserved: [0; 3],
    };
    for (client, status) in [(3, OrdStatus::New), (2, OrdStatus::Rejected)] {
        venue.send(client, Application::OrderStatus(asked));
        let (to, report) = venue.reports.pop().unwrap();
        let Ok(ReportBody::Status(it)) = report.parse() else { panic!("{report:?}") };
        assert_eq!((to, it.order.ord_status), (client, status));
    }
}

fn rename(former: u64, present: u64) -> Application {
    Application::Replace(ReplaceOrder {
        cl_ord_id: ClOrdId(present),
        orig_cl_ord_id: ClOrdId(former),
        order_id: OrderId(0),
        price: Price(4),
        qty: Qty(5),
        stop_px: Price(0),
        symbol: SYMBOL,
        side: Buy,
        time_in_force: TimeInForce::Day,
        exec_inst: 0,
        reserved: 0,
    })
}

#[test]
fn a_cancel_of_a_refused_order_spares_the_order_that_once_had_its_id() {
    let off_tick = Application::NewOrder(order(1, Buy, 5_000, 0));
    let foreign_account = Application::NewOrder(order(1, Buy, 5, 20));
    for refused in [off_tick, foreign_account, rename(99, 1)] {
        let mut venue = with_firms();
        venue.enter(1, order(1, Buy, 5, 0));
        venue.send(1, rename(1, 2));
        venue.send(1, refused);
        venue.restart();
        let cancel = CancelOrder {
            cl_ord_id: ClOrdId(9),
            orig_cl_ord_id: ClOrdId(1),
            order_id: OrderId(0),
            symbol: SYMBOL,
            side: Buy,
            reserved: [0; 3],
        };
        venue.send(1, Application::Cancel(cancel));
        assert_eq!(venue.book().len(), 1, "{refused:?}");
    }
}

#[test]
fn a_cancel_finds_an_order_by_its_former_id_unless_another_order_had_that_id() {
    let mut venue = with_firms();
    venue.must(|draft| draft.key(3, &key(1), ""));
    venue.connect(3, 3, 0);
    for (client, former, present) in [(1, 1, 11), (1, 2, 12), (3, 2, 13), (2, 1, 11)] {
        venue.enter(client, order(former, Buy, 5, 0));
        venue.send(client, rename(former, present));
    }
    venue.restart();
    for (former, cancelled) in [(2, vec![]), (1, vec![(1, 11)]), (1, vec![])] {
        let asked = OrderSelection { cl_ord_id: ClOrdId(former), ..all() };
        send(&mut venue, 3, Command::firm_cancel, asked);
        let ended = venue.reports.iter().filter_map(|(owner, report)| match report.parse() {
            Ok(ReportBody::Canceled(it)) => Some((*owner, it.order.cl_ord_id.0)),
            _ => None,
        });
        assert_eq!(Vec::from_iter(ended), cancelled, "{former}");
    }
    let order_id = page(&mut venue, 3, all()).0[0].order_id;
    venue.enter(3, order(2, Buy, 5, 0));
    let asked = OrderSelection { order_id, cl_ord_id: ClOrdId(2), ..all() };
    send(&mut venue, 3, Command::firm_cancel, asked);
    assert_eq!(venue.heard()[0], "1: canceled MassAction", "the OrderID settles the doubt");
}

#[test]
fn a_cancel_of_an_order_that_has_filled_in_another_session_is_too_late() {
    let mut venue = with_firms();
    venue.must(|draft| draft.key(3, &key(1), ""));
    venue.connect(3, 3, 0);
    venue.enter(1, order(1, Buy, 5, 0));
    let order_id = page(&mut venue, 1, all()).0[0].order_id;
    venue.enter(2, order(1, Sell, 5, 0));
    let cancel = CancelOrder {
        cl_ord_id: ClOrdId(9),
        orig_cl_ord_id: ClOrdId(0),
        order_id,
        symbol: SYMBOL,
        side: Buy,
        reserved: [0; 3],
    };
    for (client, told) in [
        (3, (CancelRejectReason::TooLateToCancel, OrdStatus::Filled)),
        (2, (CancelRejectReason::UnknownOrder, OrdStatus::Rejected)),
    ] {
        venue.send(client, Application::Cancel(cancel));
        let (_, report) = venue.reports.pop().unwrap();
        let Ok(ReportBody::CancelReject(it)) = report.parse() else { panic!("{report:?}") };
        assert_eq!((it.reason, it.ord_status), told);
    }
}

#[test]
fn a_read_key_lists_but_does_not_cancel_and_a_revoked_one_does_neither() {
    let mut venue = with_firms();
    let reader = KeyEntry { role: KeyRole::Read, ..key(1) };
    venue.must(|draft| draft.key(3, &reader, ""));
    venue.connect(3, 3, 0);
    venue.enter(1, order(1, Buy, 5, 0));
    send(&mut venue, 3, Command::firm_cancel, all());
    assert_eq!(venue.heard(), ["3: NotAuthorized 0"]);
    assert_eq!(page(&mut venue, 3, all()).0[0].account, Account(10));
    venue.must(|draft| draft.key(3, &KeyEntry { is_revoked: true, ..reader }, ""));
    send(&mut venue, 3, Command::open_orders, all());
    assert_eq!(venue.heard(), ["3: NotAuthorized 0"]);
}

#[test]
fn without_a_firm_a_key_reaches_its_own_sessions() {
    let mut venue = Cluster::new(plan(&[SYMBOL]));
    for (client, key_id) in [(1, 7), (2, 8), (3, 7), (4, 0)] {
        venue.connect(client, key_id, 0);
        venue.enter(client, order(1, Buy, 5, 0));
    }
    venue.restart();
    assert_eq!(cancel(&mut venue, 4, all()), [(4, 1)]);
    assert_eq!(cancel(&mut venue, 3, all()), [(1, 1), (3, 1)]);
}

#[test]
fn many_orders_are_listed_in_pages_and_cancelled_in_steps() {
    let mut venue = with_firms();
    venue.connect(3, 1, 0);
    (1..=600).for_each(|name| _ = venue.enter(1, order(name, Buy, 5, 0)));
    let (first, cursor) = page(&mut venue, 3, all());
    assert_eq!(first.len() as u64, PAGE_ORDERS_MAX);
    cancel(&mut venue, 3, OrderSelection { order_id: first.last().unwrap().order_id, ..all() });
    let (second, cursor) = page(&mut venue, 3, OrderSelection { cursor, ..all() });
    let (third, cursor) = page(&mut venue, 3, OrderSelection { cursor, ..all() });
    assert!([first, second, third].concat().iter().map(|it| it.cl_ord_id.0).eq(1..=600));
    assert_eq!(cursor, 0);

    send(&mut venue, 3, Command::firm_cancel, all());
    assert!(venue.reports.len() < 300);
    venue.restart();
    venue.enter(2, order(1, Sell, 5, 0));
    while venue.fast.due() == Nanos(0) {
        venue.apply(Command::tick());
    }
    let heard = venue.heard();
    assert_eq!(heard.iter().filter(|it| *it == "1: canceled MassAction").count(), 599);
    assert!(heard.iter().any(|it| it.starts_with("3: ") && it.contains("total_affected: 599")));
}

#[test]
fn a_page_reads_a_bounded_number_of_other_firms_orders() {
    let large = BookPlan { symbols: plan(&[SYMBOL]).symbols, ..BookPlan::for_orders(16_384) };
    let mut venue = admit_firms(Cluster::new(large));
    venue.naive = None;
    (1..=PAGE_SLOTS_MAX).for_each(|name| _ = venue.enter(2, order(name.into(), Buy, 5, 0)));
    venue.enter(1, order(1, Buy, 5, 0));
    let (first, cursor) = page(&mut venue, 1, all());
    let (second, cursor) = page(&mut venue, 1, OrderSelection { cursor, ..all() });
    assert_eq!((first.len(), second.len(), cursor), (0, 1, 0));
}
