//! Memos, and the sessions that carry FIX sessions.

use crate::differential_harness::{Cluster, SYMBOL, zeroed};
use crate::venue_fixture::{SECOND, key, order, with_firms};
use gavel_session::Poison;
use gavel_types::*;

const GATEWAYS: [u64; 2] = [70, 71];
const SESSION: SessionUuid = SessionUuid::of_fix(5);
const CONN: ConnId = ConnId(500);

fn entry() -> FixEntry {
    FixEntry { firm: FirmId(1), ..zeroed() }
}

fn with_gateways() -> Cluster {
    let mut venue = with_firms();
    venue.must(|draft| {
        for id in GATEWAYS {
            draft.key(id, &KeyEntry { is_gateway: true, ..key(0) }, "");
        }
        draft.fix_session(5, &entry(), "ACME")
    });
    venue
}

/// Negotiates and establishes a session on [`CONN`]; returns its slot if that succeeds.
fn open(venue: &mut Cluster, uuid: SessionUuid, key_id: u64) -> Option<SessionSlot> {
    let none = SessionSlot::NONE;
    let conn = CONN;
    venue.apply(Command::disconnect(none, SeqNo(0), &DisconnectSession { conn, ..zeroed() }));
    let negotiate = NegotiateSession { uuid, conn, key_id, ..zeroed() };
    venue.apply(Command::negotiate(none, SeqNo(0), &negotiate));
    let establish =
        EstablishSession { uuid, conn, key_id, reads_notices: 1, cod_type: 3, ..zeroed() };
    venue.apply(Command::establish(none, SeqNo(0), &establish));
    venue.fast.slot(&uuid).filter(|slot| venue.fast.sessions()[slot.0 as usize].conn == Some(conn))
}

/// The reports since the last call, in words, without their clients.
fn heard(venue: &mut Cluster) -> Vec<String> {
    venue.heard().iter().map(|it| it.split_once(": ").unwrap().1.to_owned()).collect()
}

#[test]
fn a_memo_comes_back_once_whatever_the_role_and_the_kill_switch() {
    let mut venue = with_gateways();
    venue.must(|draft| {
        draft.fix_session(5, &FixEntry { role: KeyRole::Read, ..entry() }, "");
        draft.firm_control(FirmId(1), OperatorAction::Kill, zeroed())
    });
    let slot = open(&mut venue, SESSION, GATEWAYS[0]).unwrap();
    let memo = Memo { bytes: [7; 88] };
    [1, 1, 2].into_iter().for_each(|seq| venue.apply(Command::memo(slot, SeqNo(seq), &memo)));
    let reports: Vec<_> = venue.reports.iter().map(|(_, it)| (it.number.0, it.parse())).collect();
    assert_eq!(reports, [1, 2].map(|number| (number, Ok(ReportBody::Memo(&memo)))));
}

#[test]
fn a_fix_session_has_its_firms_rights_at_every_gateway_and_only_there() {
    let mut venue = with_gateways();
    assert_eq!(open(&mut venue, SESSION, 1), None, "a firm's own key skips the FIX logon");
    assert_eq!(open(&mut venue, SessionUuid::of_fix(6), 1), None, "the id is reserved");
    assert_eq!(open(&mut venue, SessionUuid::of_fix(6), GATEWAYS[0]), None);
    let own = open(&mut venue, SessionUuid([8; 16]), GATEWAYS[0]).unwrap();
    assert_eq!(venue.fast.sessions()[own.0 as usize].role, KeyRole::Read);
    let slot = open(&mut venue, SESSION, GATEWAYS[0]).unwrap();
    venue.restart();
    assert_eq!(open(&mut venue, SESSION, GATEWAYS[1]), Some(slot));
    let enter = |venue: &mut Cluster, seq, account| {
        venue.apply(Command::new_order(slot, SeqNo(seq), &order(seq, Side::Buy, 5, account)));
        heard(venue)
    };
    assert_eq!(enter(&mut venue, 1, 0), ["new"]);
    assert_eq!(enter(&mut venue, 2, 20), ["NotAuthorized 1"]);
    venue.must(|draft| draft.firm_control(FirmId(1), OperatorAction::Kill, zeroed()));
    assert_eq!(enter(&mut venue, 3, 11), ["canceled Killed", "Killed"]);
    venue.must(|draft| draft.fix_session(5, &FixEntry { is_disabled: true, ..entry() }, ""));
    assert_eq!(enter(&mut venue, 4, 11), ["NotAuthorized 0"]);
    assert_eq!(open(&mut venue, SESSION, GATEWAYS[0]), None);
    let admin = FixEntry { role: KeyRole::Admin, ..entry() };
    assert!(venue.change(|draft| draft.fix_session(5, &admin, "")).is_err());
}

#[test]
fn a_fix_session_without_a_firm_trades_for_no_firms_account_even_without_keys() {
    let mut venue = with_firms();
    venue.must(|draft| draft.fix_session(5, &zeroed(), "ACME"));
    let slot = open(&mut venue, SESSION, 0).unwrap();
    venue.heard();
    for (seq, account) in [(1, 10), (2, 99)] {
        venue.apply(Command::new_order(slot, SeqNo(seq), &order(seq, Side::Buy, 5, account)));
    }
    assert_eq!(heard(&mut venue), ["NotAuthorized 1", "new"]);
}

#[test]
fn a_fix_session_expires_only_once_its_entry_is_removed() {
    let mut venue = with_gateways();
    let slot = open(&mut venue, SESSION, GATEWAYS[0]);
    let start =
        AdminStart { idle_expiry_ms: 1_000, regime: venue.fast.regime().stored(), ..zeroed() };
    venue.apply(Command::admin_start(SessionSlot::NONE, SeqNo(0), &start));
    venue.now.0 += 5 * SECOND;
    venue.apply(Command::tick());
    assert_eq!((venue.fast.slot(&SESSION), venue.fast.slot(&SessionUuid([1; 16]))), (slot, None));
    venue.must(|draft| draft.remove(Table::Fix, 5));
    venue.now.0 += 5 * SECOND;
    venue.apply(Command::tick());
    assert_eq!(venue.fast.slot(&SESSION), None);
}

#[test]
fn a_fix_session_is_told_of_its_own_busts_and_of_no_others() {
    let mut venue = with_gateways();
    open(&mut venue, SESSION, GATEWAYS[0]).unwrap();
    let side = |session| BustSide { session, account: Account(10), firm: FirmId(1), ..zeroed() };
    let trade = BustEntry { qty: Qty(10), symbol: SYMBOL, ..zeroed() };
    venue.must(|draft| draft.bust(TrdMatchId(1), &trade, &[SESSION, zeroed()].map(side), None));
    assert_eq!(heard(&mut venue), ["bust of 1 Buy"]);
}

#[test]
fn a_removed_fix_session_keeps_no_slot_for_its_limits() {
    let mut venue = with_gateways();
    let limits = RiskLimits { qty_max: Qty(5), ..zeroed() };
    venue.must(|draft| draft.session_control(SESSION, OperatorAction::SetLimits, limits));
    venue.must(|draft| draft.session_control(SESSION, OperatorAction::Kill, zeroed()));
    assert!(venue.fast.slot(&SESSION).is_some());
    venue.must(|draft| draft.remove(Table::Fix, 5));
    assert_eq!(venue.fast.slot(&SESSION), None);
}

#[test]
fn disabling_a_fix_session_sets_off_no_cancel_on_disconnect() {
    for is_disabled in [false, true] {
        let mut venue = with_gateways();
        let slot = open(&mut venue, SESSION, GATEWAYS[0]).unwrap();
        venue.apply(Command::new_order(slot, SeqNo(1), &order(1, Side::Buy, 5, 0)));
        venue.must(|draft| draft.fix_session(5, &FixEntry { is_disabled, ..entry() }, ""));
        let gone = DisconnectSession { conn: CONN, ..zeroed() };
        venue.apply(Command::disconnect(SessionSlot::NONE, SeqNo(0), &gone));
        venue.now.0 += SECOND;
        venue.apply(Command::tick());
        assert_eq!(heard(&mut venue).len(), if is_disabled { 1 } else { 2 });
    }
}

/// Voids the next record, which no instrument is to blame for.
fn void(venue: &mut Cluster, command: Command) {
    let stamp = Stamp { index: venue.fast.applied().next(), term: venue.term, time: venue.now };
    let poison = Poison { symbol: SymbolId(0), quarantine: Quarantine::None, is_rollback: false };
    let void = poison.void(&LogRecord { stamp, command }, false);
    venue.term = void.stamp.term;
    venue.apply(void.command);
    venue.restart();
}

#[test]
fn a_voided_logon_is_refused_until_an_operator_ends_the_block() {
    let negotiate = NegotiateSession { uuid: SESSION, ..zeroed() };
    let establish = EstablishSession { uuid: SESSION, ..zeroed() };
    for logon in [
        Command::negotiate(SessionSlot::NONE, SeqNo(0), &negotiate),
        Command::establish(SessionSlot::NONE, SeqNo(0), &establish),
    ] {
        let mut venue = with_gateways();
        void(&mut venue, logon);
        assert_eq!(open(&mut venue, SESSION, GATEWAYS[0]), None);
        assert!(open(&mut venue, SessionUuid([8; 16]), GATEWAYS[0]).is_some());
        venue.must(|draft| draft.fix_session(5, &entry(), "another change"));
        assert_eq!(open(&mut venue, SESSION, GATEWAYS[0]), None);
        venue.must(|draft| draft.unblock_sessions());
        assert!(open(&mut venue, SESSION, GATEWAYS[0]).is_some());
    }
}

#[test]
fn a_voided_query_or_memo_is_refused_when_it_is_repeated_and_its_session_still_trades() {
    let requests: [fn(SessionSlot, SeqNo) -> Command; 2] = [
        |slot, seq| Command::open_orders(slot, seq, &zeroed()),
        |slot, seq| Command::memo(slot, seq, &Memo { bytes: [7; 88] }),
    ];
    for request in requests {
        let mut venue = with_gateways();
        let slot = open(&mut venue, SESSION, GATEWAYS[0]).unwrap();
        void(&mut venue, request(slot, SeqNo(1)));
        venue.heard();
        venue.apply(request(slot, SeqNo(2)));
        assert_eq!(heard(&mut venue), ["Other 0"]);
        venue.apply(Command::new_order(slot, SeqNo(3), &order(1, Side::Buy, 5, 0)));
        assert_eq!(heard(&mut venue), ["new"]);
    }
}
