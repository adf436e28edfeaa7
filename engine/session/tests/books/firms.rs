//! Firms, their keys, accounts and controls, and busts.

use crate::differential_harness::{ADMIN, SYMBOL, zeroed};
use crate::venue_fixture::{SECOND, bust, firm, key, order, with_firms};
use gavel_book::Holder;
use gavel_session::reference_data::ChangeRefusal;
use gavel_types::Side::{Buy, Sell};
use gavel_types::*;
use gavel_wire::client::Application;

const FIRST: FirmId = FirmId(1);

#[test]
fn a_key_trades_only_for_its_firms_accounts() {
    let mut venue = with_firms();
    assert_eq!(venue.try_order(1, order(1, Buy, 5, 11)), ["1: new"]);
    assert_eq!(venue.try_order(1, order(2, Buy, 5, 20)), ["1: NotAuthorized 1"]);
    assert_eq!(venue.try_order(1, order(3, Buy, 5, 99)), ["1: NotAuthorized 1"]);
    venue.connect(3, 77, 0);
    assert_eq!(venue.try_order(3, order(1, Buy, 5, 10)), ["3: NotAuthorized 1"]);
    assert_eq!(venue.try_order(3, order(2, Buy, 5, 99)), ["3: new"]);
    assert_eq!(venue.try_order(ADMIN, order(1, Buy, 5, 10)), ["9: new"]);
    venue.must(|draft| {
        draft.accounts(FirmId(2), &[Account(20), Account(11)]).accounts(FIRST, &[Account(10)])
    });
    venue.restart();
    assert_eq!(venue.try_order(1, order(4, Buy, 5, 11)), ["1: NotAuthorized 1"]);
    assert_eq!(venue.try_order(2, order(1, Buy, 5, 11)), ["2: new"]);
}

#[test]
fn leaving_the_account_out_does_not_evade_its_kill_switch() {
    let mut venue = with_firms();
    venue.must(|draft| draft.control((KillScope::Account, 10), OperatorAction::Kill, zeroed()));
    assert_eq!(venue.try_order(1, order(1, Buy, 5, 0)), ["1: Killed"]);
}

#[test]
fn a_firms_limits_cover_all_its_accounts_and_no_other() {
    let mut venue = with_firms();
    venue.enter(1, order(1, Buy, 5, 10));
    let limits = RiskLimits { orders_max: 3, position_max: Qty(25), ..zeroed() };
    venue.must(|draft| draft.firm_control(FIRST, OperatorAction::SetLimits, limits));
    assert_eq!(venue.try_order(1, order(2, Buy, 5, 11)), ["1: new"]);
    venue.restart();
    assert_eq!(venue.try_order(1, order(3, Buy, 5, 10)), ["1: RiskPosition"]);
    assert_eq!(venue.try_order(1, order(4, Sell, 9, 11)), ["1: new"]);
    assert_eq!(venue.try_order(1, order(5, Sell, 9, 10)), ["1: RiskOpenOrders"]);
    assert_eq!(venue.try_order(2, order(1, Buy, 5, 20)), ["2: new"]);
}

#[test]
fn counting_a_party_begins_its_positions_and_leaves_its_controls() {
    let mut venue = with_firms();
    venue.must(|draft| draft.control((KillScope::Account, 11), OperatorAction::Kill, zeroed()));
    venue.must(|draft| {
        draft.count_firm(FIRST).count_account(Account(11)).count_account(Account(20))
    });
    venue.restart();
    assert_eq!(venue.try_order(1, order(1, Buy, 5, 11)), ["1: Killed"]);
    venue.enter(1, order(2, Buy, 5, 10));
    venue.enter(2, order(1, Sell, 5, 20));
    let limits = RiskLimits { position_max: Qty(15), ..zeroed() };
    venue.must(|draft| draft.firm_control(FIRST, OperatorAction::SetLimits, limits));
    venue.must(|draft| draft.control((KillScope::Account, 20), OperatorAction::SetLimits, limits));
    venue.heard();
    assert_eq!(venue.try_order(1, order(3, Buy, 5, 10)), ["1: RiskPosition"]);
    assert_eq!(venue.try_order(2, order(2, Sell, 5, 20)), ["2: RiskPosition"]);
    assert!(venue.change(|draft| draft.count_account(Account(0))).is_err());
}

#[test]
fn a_firms_kill_switch_cancels_its_orders_and_holds_until_it_is_released() {
    let mut venue = with_firms();
    venue.connect(3, 77, 0);
    for (client, account) in [(1, 11), (2, 20), (3, 0), (ADMIN, 10)] {
        venue.enter(client, order(1, Buy, 5, account));
    }
    venue.heard();
    // The third client's key joins the firm with an order that has no account.
    venue.must(|draft| draft.key(77, &key(1), "").firm(FIRST, &firm(1, StpInstruction::Default)));
    venue.must(|draft| draft.firm_control(FIRST, OperatorAction::Kill, zeroed()));
    assert_eq!(venue.heard(), ["1: canceled Killed", "3: canceled Killed", "9: canceled Killed"]);
    assert_eq!(venue.fast.reference_data().receipt().unwrap().cancelled, 3);
    venue.restart();
    assert_eq!(venue.try_order(3, order(2, Buy, 5, 0)), ["3: Killed"]);
    venue.must(|draft| draft.firm_control(FIRST, OperatorAction::Release, zeroed()));
    assert_eq!(venue.try_order(1, order(2, Buy, 5, 0)), ["1: new"]);
}

#[test]
fn a_firm_can_be_one_owner_and_an_smpid_counts_within_its_firm() {
    let mut venue = with_firms();
    venue.must(|draft| draft.firm(FIRST, &firm(1, StpInstruction::CancelAggressor)));
    venue.restart();
    venue.enter(1, order(1, Buy, 5, 10));
    assert_eq!(venue.try_order(1, order(2, Sell, 5, 11)), ["1: new", "1: canceled SelfTrade"]);
    venue.enter(1, NewOrder { stp_id: 7, ..order(3, Buy, 6, 10) });
    let rival = NewOrder { stp_id: 7, stp: StpInstruction::CancelResting, ..order(1, Sell, 6, 20) };
    assert_eq!(venue.try_order(2, rival), ["2: new", "2: trade 10", "1: trade 10"]);
}

#[test]
fn a_revoked_key_stops_at_once_and_its_successor_takes_over_the_orders() {
    let mut venue = with_firms();
    venue.enter(1, order(1, Buy, 5, 0));
    let revoked = KeyEntry { is_revoked: true, ..key(1) };
    let reader = KeyEntry { role: KeyRole::Read, ..key(1) };
    venue.must(|draft| draft.key(5, &key(1), "").key(6, &reader, "").key(1, &revoked, ""));
    assert_eq!(venue.try_order(1, order(2, Buy, 5, 0)), ["1: NotAuthorized 0"]);
    let established = [1, 2, 6, 5].map(|key_id| venue.reconnect(1, key_id, false));
    assert_eq!(established, [false, false, false, true]);
    assert_eq!(venue.try_order(1, order(1, Buy, 5, 0)), ["1: DuplicateOrder"]);
}

#[test]
fn once_keys_are_required_a_session_without_one_can_do_nothing() {
    let mut venue = with_firms();
    venue.enter(ADMIN, order(1, Buy, 5, 0));
    venue.must(|draft| draft.settings(&SettingsEntry { requires_keys: true, ..zeroed() }));
    assert_eq!(venue.try_order(ADMIN, order(2, Buy, 5, 0)), ["9: NotAuthorized 0"]);
    venue
        .send(ADMIN, Application::SetPhase(crate::differential_harness::phase(TradingPhase::Halt)));
    assert_eq!(venue.heard(), ["9: NotAuthorized 0"]);
    venue.connect(4, 44, 0);
    assert_eq!(venue.fast.slot(&SessionUuid([4; 16])), None);
}

#[test]
fn a_killed_member_halts_no_symbol() {
    let mut venue = with_firms();
    let low = Price(4);
    let high = Price(6);
    let action = BandAction::Halt;
    venue.must(|draft| draft.bands(&SetBands { low, high, action, symbol: SYMBOL, ..zeroed() }));
    venue.must(|draft| draft.control((KillScope::Account, 10), OperatorAction::Kill, zeroed()));
    assert_eq!(venue.try_order(1, order(1, Buy, 500, 10)), ["1: Killed"]);
    assert_eq!(venue.phase(SYMBOL), TradingPhase::Continuous);
    assert_eq!(venue.try_order(1, order(1, Buy, 500, 11)), ["1: PriceExceedsBand"]);
    assert_eq!(venue.phase(SYMBOL), TradingPhase::Halt);
}

#[test]
fn a_sessions_kill_switch_outlasts_its_expiry_and_other_sessions_need() {
    let mut venue = with_firms();
    venue.must(|draft| draft.control((KillScope::Session, 0), OperatorAction::Kill, zeroed()));
    let start =
        AdminStart { idle_expiry_ms: 1_000, regime: venue.fast.regime().stored(), ..zeroed() };
    venue.apply(Command::admin_start(SessionSlot::NONE, SeqNo(0), &start));
    venue.now.0 += 20 * SECOND;
    venue.apply(Command::tick());
    venue.restart();
    assert!(!venue.reconnect(1, 1, false), "the session itself has expired");
    (3..8).for_each(|client| venue.connect(client, 0, 0));
    venue.connect(1, 1, 0);
    assert_eq!(venue.try_order(1, order(1, Buy, 5, 0)), ["1: Killed"]);
}

#[test]
fn a_bust_is_told_to_both_sides_once_and_corrects_only_positions_that_counted_it() {
    let mut venue = with_firms();
    let limits = RiskLimits { position_max: Qty(100), ..zeroed() };
    for name in 1..=2 {
        venue.enter(1, order(name, Buy, 5, 0));
        venue.enter(2, order(name, Sell, 5, 0));
        venue.must(|draft| draft.firm_control(FIRST, OperatorAction::SetLimits, limits));
    }
    venue.restart();
    let net = |venue: &crate::differential_harness::Cluster| {
        let counted: Vec<_> = venue.fast.machine().counted_positions().collect();
        assert_eq!(counted[0].holder, Holder::Firm(FIRST));
        counted[0].net
    };
    assert!(venue.reconnect(1, 1, true));
    venue.heard();
    venue.must(|draft| bust(draft, 1));
    assert_eq!(venue.heard(), ["1: bust of 1 Buy"], "the seller's client is of an older schema");
    assert_eq!(net(&venue), 10, "the first trade was before the limit");
    assert!(venue.reconnect(2, 2, true));
    venue.must(|draft| bust(draft, 2));
    assert_eq!(venue.heard(), ["1: bust of 2 Buy", "2: bust of 2 Sell"]);
    assert_eq!(venue.change(|draft| bust(draft, 2)), Err(ChangeRefusal::Busted(TrdMatchId(2))));
    assert_eq!(net(&venue), 0);
}

#[test]
fn an_order_whose_account_has_changed_hands_cannot_be_replaced() {
    let mut venue = with_firms();
    venue.enter(1, order(1, Buy, 5, 10));
    venue.enter(1, order(2, Buy, 5, 11));
    venue.must(|draft| draft.accounts(FIRST, &[Account(10)]));
    venue.restart();
    for (name, is_refused) in [(1, false), (2, true)] {
        let orig_cl_ord_id = ClOrdId(name);
        let cl_ord_id = ClOrdId(name + 10);
        let NewOrder { price, qty, symbol, side, time_in_force, .. } = order(0, Buy, 6, 0);
        let order_id = OrderId(0);
        let stop_px = Price(0);
        let exec_inst = 0;
        let reserved = 0;
        let replace = ReplaceOrder {
            cl_ord_id,
            orig_cl_ord_id,
            order_id,
            price,
            qty,
            symbol,
            side,
            time_in_force,
            exec_inst,
            reserved,
            stop_px,
        };
        venue.heard();
        venue.send(1, Application::Replace(replace));
        assert_eq!(venue.heard() == ["1: NotAuthorized 1"], is_refused);
    }
}

#[test]
fn a_bust_passes_over_a_revoked_keys_session_and_waits_for_a_move() {
    let mut venue = with_firms();
    assert!(venue.reconnect(1, 1, true));
    venue.must(|draft| {
        draft.key(1, &KeyEntry { is_revoked: true, ..key(1) }, "").key(3, &key(1), "")
    });
    venue.connect(3, 3, 0);
    assert!(venue.reconnect(3, 3, true));
    venue.heard();
    venue.must(|draft| bust(draft, 1));
    assert_eq!(venue.heard(), ["3: bust of 1 Buy"]);
    venue.step(MoveStep::Freeze, 1).unwrap();
    assert_eq!(venue.change(|draft| bust(draft, 2)), Err(ChangeRefusal::Moving(SYMBOL)));
}

#[test]
fn a_finished_session_can_come_back_to_cancel_its_orders() {
    for (rules, reopens) in [(RulesVersion(4), false), (RulesVersion(5), true)] {
        let mut venue = with_firms();
        venue.start(rules);
        assert!(venue.reconnect(1, 1, false));
        venue.enter(1, order(1, Buy, 5, 0));
        let slot = venue.fast.slot(&SessionUuid([1; 16])).unwrap();
        let finish = FinishSending { conn: ConnId(1), last_seq: SeqNo(1) };
        venue.apply(Command::finish(slot, SeqNo(0), &finish));
        assert!(venue.reconnect(1, 1, false));
        venue.send(1, crate::differential_harness::cancel_all(MassActionScope::AllOrders));
        assert_eq!(venue.book().is_empty(), reopens);
        venue.apply(Command::finish(slot, SeqNo(0), &finish));
        assert!(venue.reconnect(1, 1, false));
        assert!(venue.fast.sessions()[slot.0 as usize].is_finished);
    }
}
