//! Refusals, the fence, and what happens to orders while they move.

use crate::differential_harness::*;
use gavel_contract::{BookPlan, MoveRefusal as No};
use gavel_session::AWAITED_NS;
use gavel_types::MoveStep::{Discard, Freeze, Open, Release, Thaw};
use gavel_types::*;
use gavel_wire::client::Application;

/// A source with two orders of client 1 and account 7, and a target without the symbol.
fn pair() -> (Cluster, Cluster) {
    let mut source = Cluster::new(plan(&[SYMBOL, OTHER]));
    for name in [1, 2] {
        source.enter(1, NewOrder { account: Account(7), ..limit(name, Side::Buy, name as i64) });
    }
    (source, Cluster::new(plan(&[OTHER])))
}

fn copy(source: &mut Cluster, target: &mut Cluster) -> Result<(), No> {
    source.step(Freeze, 1)?;
    target.steps(&source.export(|_| {})?)
}

fn kill(scope: KillScope, target: u32) -> Application {
    Application::Kill(Kill {
        request_id: 1,
        target,
        scope,
        action: KillAction::HaltTrading,
        ..zeroed()
    })
}

fn cancelled(cluster: &Cluster, why: CancelReason) -> usize {
    let is_meant = |it: &Report| match it.parse() {
        Ok(ReportBody::Canceled(it)) => it.order.detail == why.code(),
        _ => false,
    };
    cluster.reports.iter().filter(|it| is_meant(&it.1)).count()
}

fn refused<T>(why: No, prepare: impl FnOnce(&mut Cluster, &mut Cluster) -> T) {
    let (mut source, mut target) = pair();
    prepare(&mut source, &mut target);
    let books = (source.book(), target.book());
    assert_eq!(copy(&mut source, &mut target), Err(why));
    source.step(Thaw, 1).unwrap();
    let _ = target.step(Discard, 1);
    assert_eq!((source.book(), target.book()), books, "{why:?}");
    assert_eq!(source.enter(1, limit(3, Side::Sell, 1)), None);
    target.restart();
}

#[test]
fn a_refused_move_leaves_both_books_as_they_were() {
    for (name, plan) in [
        ("book.orders_max", BookPlan { orders_max: 1, ..plan(&[]) }),
        ("book.levels_max or book.pages_max", BookPlan { levels_max: 1, ..plan(&[]) }),
        ("book.symbols_max", BookPlan { symbols_max: 1, ..plan(&[OTHER]) }),
    ] {
        refused(No::NoRoom(name), |_, target| *target = Cluster::new(plan));
    }
    refused(No::NoRoom("sessions.sessions_max"), |_, to| {
        (2..6).for_each(|it| to.connect(it, 0, 0))
    });
    refused(No::SessionTaken, |_, target| target.connect(1, 5, 0));
    refused(No::OrdersLive, |_, target| *target = pair().0);
    refused(No::DuplicateOrder, |_, to| {
        to.enter(1, NewOrder { symbol: OTHER, ..limit(2, Side::Buy, 1) })
    });
    refused(No::AccountLimits(7), |source, _| source.send(ADMIN, limits(RiskScope::Account, 7)));
    refused(No::SessionLimits, |source, _| source.send(ADMIN, limits(RiskScope::Session, 0)));
    for switch in [kill(KillScope::Account, 7), kill(KillScope::Venue, 0)] {
        refused(No::Killed, |source, _| source.send(ADMIN, switch));
        refused(No::Killed, |_, target| target.send(ADMIN, switch));
    }
    refused(No::Unsupported, |_, target| {
        let regime = Regime { rules: RulesVersion(2), ..Regime::default() };
        target.apply(Command::admin_start(
            SessionSlot::NONE,
            SeqNo(0),
            &AdminStart { regime: regime.stored(), ..zeroed() },
        ));
    });
}

#[test]
fn a_fenced_session_cannot_overtake_its_rejected_request() {
    let mut source = pair().0;
    let order = limit(3, Side::Buy, 1);
    let sync = MarketDataQuery { md_req_id: routing::SYNC, symbol: OTHER, depth: 1, ..zeroed() };
    source.send(1, Application::MarketData(sync));
    source.step(Freeze, 1).unwrap();
    assert_eq!([1, 2].map(|client| source.enter(client, order)), [Some(routing::TAG_MOVED); 2]);
    assert_eq!(source.enter(1, NewOrder { symbol: OTHER, ..limit(4, Side::Buy, 1) }), None);
    source.step(Thaw, 1).unwrap();
    source.restart();
    assert_eq!([1, 2].map(|client| source.enter(client, order)), [Some(routing::TAG_FENCED), None]);
    source.send(1, Application::MarketData(sync));
    assert_eq!(source.enter(1, order), None);
}

#[test]
fn a_day_that_ends_during_a_move_ends_where_the_symbol_opens() {
    let close = Command::set_phase(SessionSlot::NONE, SeqNo(0), &phase(TradingPhase::Closed));
    let (mut source, mut target) = pair();
    copy(&mut source, &mut target).unwrap();
    for (cluster, step) in [(&mut source, Thaw), (&mut target, Open)] {
        cluster.apply(close);
        cluster.restart();
        assert!(cluster.step(Release, 1).is_err());
        assert_eq!(cancelled(cluster, CancelReason::Expired), 0);
        cluster.step(step, 1).unwrap();
        assert_eq!(cancelled(cluster, CancelReason::Expired), 2);
    }
}

#[test]
fn a_kill_switch_at_the_target_cancels_orders_as_they_arrive() {
    let (mut source, mut target) = pair();
    copy(&mut source, &mut target).unwrap();
    target.send(ADMIN, kill(KillScope::Account, 7));
    target.step(Open, 1).unwrap();
    assert_eq!(cancelled(&target, CancelReason::Killed), 2);
}

#[test]
fn cancel_on_disconnect_ends_the_orders_of_a_client_that_does_not_follow() {
    let (mut source, mut target) = pair();
    for client in [2, 3] {
        source.connect(client, 0, 1);
        source.enter(client, limit(1, Side::Buy, 1));
    }
    copy(&mut source, &mut target).unwrap();
    target.step(Open, 1).unwrap();
    target.apply(Command::tick());
    target.connect(2, 0, 1);
    target.now.0 += AWAITED_NS;
    target.apply(Command::tick());
    assert_eq!(Vec::from_iter(target.book().iter().map(|it| it.session.0)), [1, 1, 2]);
}

#[test]
fn a_long_export_is_whole_although_other_orders_end_meanwhile() {
    let (mut source, mut target) = pair();
    for name in 10..910 {
        let symbol = if name % 5 == 0 { SYMBOL } else { OTHER };
        source.enter(1, NewOrder { symbol, ..limit(name, Side::Buy, 1) });
    }
    source.step(Freeze, 1).unwrap();
    let sweep = NewOrder { symbol: OTHER, qty: Qty(1_000), ..limit(1, Side::Sell, 1) };
    target.steps(&source.export(|it| assert_eq!(it.enter(2, sweep), None)).unwrap()).unwrap();
    target.step(Open, 1).unwrap();
    assert_eq!((target.book(), target.reports.len()), (source.book(), 182));
    // Client 1's order history has wrapped around; the move removes only the moved symbol's
    // entries.
    source.step(Thaw, 1).unwrap();
    source.send(1, cancel_all(MassActionScope::Security));
    source.step(Freeze, 2).and(source.step(Release, 2)).unwrap();
    source.restart();
    source.step(Open, 3).unwrap();
    assert_eq!(source.enter(1, limit(1, Side::Buy, 1)), None);
}

#[test]
fn a_copy_that_arrives_after_its_discard_is_refused() {
    let (mut source, mut target) = pair();
    source.step(Freeze, 1).unwrap();
    let _ = target.step(Discard, 1);
    target.restart();
    assert_eq!(target.steps(&source.export(|_| {}).unwrap()), Err(No::OutOfTurn));
    assert_eq!(target.book(), []);
}

#[test]
fn a_repeated_page_is_not_blamed_on_the_client() {
    let (mut source, mut target) = pair();
    source.step(Freeze, 1).unwrap();
    let rows = source.export(|_| {}).unwrap();
    target.steps(&rows[..rows.len() - 1]).unwrap();
    let page = rows.iter().position(|it| it.step == MoveStep::Session).unwrap();
    assert_eq!(target.steps(&rows[page..]), Err(No::Damaged));
}
