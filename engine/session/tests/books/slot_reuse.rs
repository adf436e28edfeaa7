//! Tests that the table slots of delisted instruments, their positions, and accounts are reused.

use crate::differential_harness::{ADMIN, Cluster, OTHER, SYMBOL, plan, zeroed};
use crate::venue_fixture::{admit_firms, bust, entry, firm, order};
use gavel_contract::{BookPlan, SessionOrders, VenueMachine};
use gavel_session::reference_data::{ChangeRefusal, Draft};
use gavel_types::AccountRange;
use gavel_types::OperatorAction::{Kill, MassCancel, Release, SetLimits};
use gavel_types::*;
use gavel_wire::client::Application;

/// A venue with two configured symbols and room for two more. Firm 1 has a position limit.
fn small() -> Cluster {
    let plan =
        BookPlan { symbols_max: 4, positions_max: 2, accounts_max: 2, ..plan(&[SYMBOL, OTHER]) };
    let mut venue = admit_firms(Cluster::new(plan));
    let limits = RiskLimits { position_max: Qty(10), ..zeroed() };
    venue.must(|draft| draft.firm_control(FirmId(1), SetLimits, limits));
    venue
}

pub(crate) fn list<'a>(draft: &'a mut Draft, like: &DefineSymbol, id: u32) -> &'a mut Draft {
    let symbol = SymbolId(id);
    draft.define(&DefineSymbol { symbol, ..*like }, false);
    draft.instrument(symbol, &entry("C", 0, Listing::Listed)).align(symbol, true)
}

pub(crate) fn delist(draft: &mut Draft, id: u32) -> &mut Draft {
    draft.instrument(SymbolId(id), &entry("C", 0, Listing::Delisted));
    draft.control((KillScope::Symbol, id), MassCancel, zeroed());
    draft.phase(SymbolId(id), TradingPhase::Closed, None)
}

fn symbols(venue: &Cluster) -> Vec<u32> {
    (0..).map_while(|nth| venue.fast.machine().nth_symbol(nth)).map(|it| it.0).collect()
}

fn is_no_room(outcome: Result<(), ChangeRefusal>) -> bool {
    matches!(outcome, Err(ChangeRefusal::Refused { why: SteeringResult::NoRoom, .. }))
}

#[test]
fn contracts_that_expire_use_up_neither_places_nor_positions() {
    let mut venue = small();
    let like = venue.definition(SYMBOL);
    for id in 3..40 {
        venue.must(|draft| list(draft, &like, id));
        let of = |side| NewOrder { symbol: SymbolId(id), ..order(id.into(), side, 5, 0) };
        assert_eq!(venue.try_order(1, of(Side::Buy)), ["1: new"]);
        assert_eq!(venue.try_order(2, of(Side::Sell)).len(), 3);
        venue.must(|draft| delist(draft, id));
        if id % 5 == 0 {
            venue.restart();
        }
    }
    assert_eq!(symbols(&venue), [1, 2, 39, 38]);
    venue.send(ADMIN, Application::DefineSymbol(DefineSymbol { symbol: SymbolId(50), ..like }));
    assert_eq!(symbols(&venue), [1, 2, 39, 50], "the order port finds the place too");
}

#[test]
fn an_instrument_that_a_change_lists_again_keeps_its_place_and_so_does_a_planned_one() {
    let mut venue = small();
    let like = venue.definition(SYMBOL);
    venue.must(|draft| list(list(draft, &like, 3), &like, 4));
    venue.must(|draft| delist(delist(delist(draft, 2), 3), 4));
    let listed = entry("C", 0, Listing::Listed);
    assert!(is_no_room(
        venue
            .change(|draft| list(list(draft, &like, 5), &like, 6).instrument(SymbolId(3), &listed))
    ));
    venue.must(|draft| list(draft, &like, 5).instrument(SymbolId(3), &listed));
    assert_eq!(symbols(&venue), [1, 2, 3, 5]);
}

#[test]
fn rules_4_give_nothing_back_and_the_upgrade_gives_back_all() {
    let mut venue = small();
    venue.start(RulesVersion(4));
    let like = venue.definition(SYMBOL);
    for id in [3, 4] {
        venue.must(|draft| list(draft, &like, id));
        venue.enter(1, NewOrder { symbol: SymbolId(id), ..order(1, Side::Buy, 5, 0) });
        venue.must(|draft| delist(draft, id));
    }
    assert!(is_no_room(venue.change(|draft| list(draft, &like, 5))));
    assert_eq!(venue.try_order(1, order(1, Side::Buy, 5, 0)), ["1: RiskPosition"]);
    venue.start(RulesVersion(5));
    venue.connect(1, 1, 0);
    venue.must(|draft| list(draft, &like, 5));
    assert_eq!(venue.try_order(1, order(1, Side::Buy, 5, 0)), ["1: new"]);
    venue.must(|draft| draft.firm(FirmId(1), &FirmEntry { has_left: true, ..firm(1, zeroed()) }));
    assert_eq!(venue.fast.machine().usage().positions, 0);
}

#[test]
fn an_account_without_controls_gives_its_place_to_one_that_needs_it() {
    let mut venue = small();
    let control = |venue: &mut Cluster, account, action, qty_max| {
        let limits = RiskLimits { qty_max: Qty(qty_max), ..zeroed() };
        venue.change(|draft| draft.control((KillScope::Account, account), action, limits))
    };
    control(&mut venue, 20, SetLimits, 50).unwrap();
    venue.enter(2, order(1, Side::Buy, 5, 20));
    control(&mut venue, 20, SetLimits, 0).unwrap();
    for account in 100..1_200 {
        control(&mut venue, account, Kill, 0).unwrap();
        control(&mut venue, account, Release, 0).unwrap();
    }
    venue.restart();
    [20, 21].into_iter().for_each(|account| control(&mut venue, account, SetLimits, 5).unwrap());
    assert!(is_no_room(control(&mut venue, 22, SetLimits, 5)));
    assert_eq!(venue.try_order(2, order(2, Side::Buy, 5, 21)), ["2: RiskQty"]);
    venue.restart();
}

#[test]
fn counting_an_account_takes_no_other_accounts_place() {
    let mut venue = small();
    let limit = |venue: &mut Cluster, account, most| {
        let limits = RiskLimits { position_max: Qty(most), ..zeroed() };
        venue.must(|draft| draft.control((KillScope::Account, account), SetLimits, limits));
    };
    [20, 21].into_iter().for_each(|account| limit(&mut venue, account, 10));
    venue.enter(1, order(1, Side::Sell, 5, 0));
    venue.enter(2, order(1, Side::Buy, 5, 20));
    [20, 21].into_iter().for_each(|account| limit(&mut venue, account, 0));
    venue.must(|draft| draft.count_account(Account(22)));
    limit(&mut venue, 20, 10);
    assert_eq!(venue.try_order(2, order(2, Side::Buy, 5, 20)), ["2: RiskPosition"]);
}

#[test]
fn a_bust_leaves_a_position_alone_that_was_begun_after_its_trade() {
    let mut venue = small();
    venue.enter(2, order(1, Side::Sell, 5, 0));
    venue.enter(1, order(1, Side::Buy, 5, 0));
    venue.must(|draft| delist(draft, SYMBOL.0));
    let listed = entry("C", 0, Listing::Listed);
    venue.must(|draft| draft.instrument(SYMBOL, &listed).align(SYMBOL, true));
    assert_eq!(venue.try_order(1, order(2, Side::Buy, 5, 0)), ["1: new"]);
    venue.restart();
    venue.must(|draft| bust(draft, 1));
    assert_eq!(venue.try_order(1, order(3, Side::Buy, 5, 0)), ["1: RiskPosition"]);
}

#[test]
fn the_orders_of_a_firms_accounts_end_although_it_loses_those_before_the_last_step() {
    let mut venue = admit_firms(Cluster::new(BookPlan { step_reports: 4, ..plan(&[SYMBOL]) }));
    for name in 1..=20 {
        assert_eq!(venue.try_order(ADMIN, order(name, Side::Buy, 5, 10)).len(), 1);
    }
    assert_eq!(venue.fast.machine().all_live_orders(), 20);
    venue
        .must(|draft| draft.firm_control(FirmId(1), MassCancel, zeroed()).accounts(FirmId(1), &[]));
    venue.restart();
    (0..30).for_each(|_| venue.apply(Command::tick()));
    assert_eq!(venue.fast.machine().all_live_orders(), 0);
}

#[test]
fn the_accounts_of_a_firm_that_leaves_go_to_the_next_without_a_position() {
    leave_with(None);
    leave_with(Some(&AccountRange { first: Account(9), last: Account(12) }));
}

fn leave_with(range: Option<&AccountRange>) {
    let mut venue = admit_firms(Cluster::new(plan(&[SYMBOL])));
    if range.is_some() {
        venue.must(|draft| draft.accounts(FirmId(1), &[]).range(FirmId(1), range));
    }
    let limits = RiskLimits { position_max: Qty(10), ..zeroed() };
    venue.must(|draft| draft.control((KillScope::Account, 10), SetLimits, limits));
    venue.enter(2, order(1, Side::Sell, 5, 0));
    venue.enter(1, order(1, Side::Buy, 5, 0));
    let left = FirmEntry { has_left: true, ..firm(1, StpInstruction::Default) };
    venue
        .must(|draft| draft.firm(FirmId(1), &left).accounts(FirmId(1), &[]).range(FirmId(1), None));
    venue.must(|draft| draft.accounts(FirmId(2), &[Account(10), Account(20)]));
    assert_eq!(venue.try_order(2, order(2, Side::Buy, 5, 10)), ["2: new"]);
}

#[test]
fn a_definition_that_cancels_lets_no_backlog_trade_first() {
    let mut venue = admit_firms(Cluster::new(BookPlan { step_reports: 4, ..plan(&[SYMBOL]) }));
    (1..=20).for_each(|name| _ = venue.try_order(1, order(name, Side::Sell, 5, 0)));
    venue.try_order(2, NewOrder { qty: Qty(200), ..order(1, Side::Buy, 5, 0) });
    let wider = DefineSymbol { lot: Qty(5), ..venue.definition(SYMBOL) };
    venue.commit(&Draft::default().define(&wider, true).commands(7, None, b"")).unwrap();
    let heard = venue.heard();
    assert!(
        heard.len() > 10 && heard.iter().all(|it| it.ends_with("canceled Killed")),
        "{heard:?}"
    );
}
