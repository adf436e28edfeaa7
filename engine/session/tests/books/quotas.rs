//! No firm or key takes all of a table that others need.

use crate::differential_harness::{ADMIN, Cluster, OTHER, SYMBOL, phase, plan, zeroed};
use crate::venue_fixture::{admit_firms, order, with_firms};
use gavel_contract::BookPlan;
use gavel_session::reference_data::{AuditCause, Draft};
use gavel_types::limits::{AUDIT_BYTES_MAX, AUDIT_ENTRIES_KEPT, NOTE_BYTES_MAX};
use gavel_types::*;
use gavel_wire::client::Application;
use std::assert_matches;

/// A venue with 16 session slots and default quotas. Each of its two firms has one session.
pub(crate) fn sharing(plan: BookPlan) -> Cluster {
    let mut venue = admit_firms(Cluster::with_slots(plan, 16));
    venue.must(|draft| draft.settings(&SettingsEntry { sharing: Sharing::On, ..zeroed() }));
    venue
}

fn is_connected(venue: &Cluster, client: u8) -> bool {
    venue.fast.sessions().iter().any(|it| it.conn == Some(ConnId(client.into())))
}

/// Connects and disconnects each client; with `rests` it leaves an order. Returns how many got in.
fn scripts(venue: &mut Cluster, firm: u8, clients: std::ops::Range<u8>, rests: bool) -> usize {
    let got_in = clients.filter(|&client| {
        venue.connect(client, firm.into(), 0);
        let got_in = is_connected(venue, client);
        if got_in && rests {
            assert_eq!(
                venue.try_order(client, order(1, Side::Buy, 5, 0)),
                [format!("{client}: new")]
            );
        }
        let gone = DisconnectSession { conn: ConnId(client.into()), ..zeroed() };
        venue.apply(Command::disconnect(SessionSlot::NONE, SeqNo(0), &gone));
        got_in
    });
    got_in.count()
}

#[test]
fn one_firms_script_leaves_sessions_for_the_others() {
    let mut venue = sharing(plan(&[SYMBOL, OTHER]));
    assert_eq!(scripts(&mut venue, 1, 10..40, true), 11);
    venue.restart();
    assert_eq!(scripts(&mut venue, 2, 40..70, true), 2);
    venue.connect(ADMIN, 0, 0);
    assert!(is_connected(&venue, ADMIN), "two greedy firms leave a slot");
}

#[test]
fn a_firm_at_its_share_replaces_its_own_idle_sessions_and_not_those_of_others() {
    let mut venue = sharing(plan(&[SYMBOL, OTHER]));
    assert_eq!(scripts(&mut venue, 2, 10..13, false), 3);
    assert_eq!(scripts(&mut venue, 1, 20..120, false), 100);
    assert!((10..13).all(|client| venue.fast.slot(&SessionUuid([client; 16])).is_some()));
}

#[test]
fn a_share_that_is_set_replaces_the_default_and_an_older_venue_has_none() {
    let mut venue = sharing(plan(&[SYMBOL, OTHER]));
    venue.must(|draft| draft.quotas(FirmId(1), &QuotaEntry { sessions: 3, ..zeroed() }));
    assert_eq!(scripts(&mut venue, 1, 10..20, true), 2);
    venue.must(|draft| draft.settings(&SettingsEntry::default()));
    assert_eq!(scripts(&mut venue, 2, 20..40, true), 12);
}

#[test]
fn a_firm_leaves_connections_for_the_others() {
    let mut venue = sharing(plan(&[SYMBOL, OTHER]));
    let settings = SettingsEntry { sharing: Sharing::On, connections_max: 8, ..zeroed() };
    venue.must(|draft| draft.settings(&settings));
    let connect = |venue: &mut Cluster, firm, clients: std::ops::Range<u8>| {
        clients.clone().for_each(|client| venue.connect(client, firm, 0));
        clients.filter(|client| is_connected(venue, *client)).count()
    };
    assert_eq!(connect(&mut venue, 1, 10..18), 5);
    venue.restart();
    venue.must(|draft| draft.quotas(FirmId(2), &QuotaEntry { connections: 2, ..zeroed() }));
    assert_eq!(connect(&mut venue, 2, 20..23), 1);
}

#[test]
fn a_flood_of_requests_or_changes_pushes_only_its_own_entries_out_of_the_audit_trail() {
    let mut venue = with_firms();
    venue.naive = None;
    let halt = || Application::SetPhase(phase(TradingPhase::Halt));
    let mut rare = Vec::new();
    for round in 0..30_000 {
        venue.send(1, halt());
        if round % 100 == 0 {
            venue.commit(&Draft::default().commands_by(8, 1, None, &[8; NOTE_BYTES_MAX])).unwrap();
        }
        if round % 1_000 == 0 {
            venue.send(ADMIN, halt());
            venue.commit(&Draft::default().commands_by(7, 1, None, b"ann")).unwrap();
            let last = venue.fast.reference_data().revision();
            rare.extend([last - 1, last]);
        }
    }
    venue.restart();
    let reference_data = venue.fast.reference_data();
    let last = venue.fast.reference_data().revision();
    let kept: Vec<_> = reference_data.audit(0).collect();
    let of_rare = kept.iter().filter(|it| match &it.cause {
        AuditCause::Change(note) => note == b"ann",
        cause => matches!(cause, AuditCause::Request { key_id: 0, .. }),
    });
    assert_eq!(of_rare.map(|it| it.number).collect::<Vec<_>>(), rare);
    assert_eq!(reference_data.audit(last - AUDIT_ENTRIES_KEPT).count() as u64, AUDIT_ENTRIES_KEPT);
    assert_matches!(kept.last().unwrap().cause, AuditCause::Refused { key_id: 1, .. });
    let large = kept.iter().filter(|it| it.cause == AuditCause::Change(vec![8; NOTE_BYTES_MAX]));
    let halves = large.count() * NOTE_BYTES_MAX * 10 / AUDIT_BYTES_MAX;
    assert!((4..=5).contains(&halves), "the two floods hold about the same: {halves} tenths");
}

/// Enters bids at these prices. Returns how many rest; the others must find the book full.
pub(crate) fn bids(
    venue: &mut Cluster,
    client: u8,
    prices: impl IntoIterator<Item = i64>,
) -> usize {
    let rests = |price: &i64| {
        let name = venue.fast.applied().0;
        let heard = venue.try_order(client, order(name, Side::Buy, *price, 0));
        assert!(
            ["new", "BookFull"].iter().any(|it| heard == [format!("{client}: {it}")]),
            "{heard:?}"
        );
        heard[0].ends_with("new")
    };
    prices.into_iter().filter(rests).count()
}

#[test]
fn one_firms_orders_leave_room_for_the_others_whichever_sessions_have_them() {
    let mut venue = sharing(BookPlan { orders_max: 64, ..plan(&[SYMBOL, OTHER]) });
    venue.connect(3, 1, 0);
    assert_eq!(bids(&mut venue, 1, [5; 30]) + bids(&mut venue, 3, [5; 30]), 48);
    venue.restart();
    assert_eq!(bids(&mut venue, 1, [5]), 0);
    let at_once = NewOrder { time_in_force: TimeInForce::Ioc, ..order(1, Side::Buy, 5, 0) };
    assert_eq!(venue.try_order(1, at_once), ["1: new", "1: canceled ImmediateOrCancel"]);
    let market =
        NewOrder { ord_type: OrdType::Market, price: Price::NULL, ..order(1, Side::Buy, 5, 0) };
    assert_eq!(venue.try_order(1, market), ["1: NoLiquidity"]);
    assert_eq!(bids(&mut venue, 2, [5; 30]), 12);
    venue.must(|draft| draft.quotas(FirmId(1), &QuotaEntry { orders: 50, ..zeroed() }));
    assert_eq!(bids(&mut venue, 1, [5; 30]), 2);
}

#[test]
fn one_firm_cannot_take_all_places_of_all_or_none_orders() {
    fn rests(venue: &mut Cluster, client: u8) -> bool {
        let bid = order(venue.fast.applied().0, Side::Buy, 5, 0);
        venue.try_order(client, NewOrder { exec_inst: exec_inst::ALL_OR_NONE, ..bid })[0]
            .ends_with("new")
    }
    let mut venue = sharing(BookPlan { orders_max: 1_024, ..plan(&[SYMBOL]) });
    assert_eq!((0..300).filter(|_| rests(&mut venue, 1)).count(), 240);
    venue.restart();
    assert!(!rests(&mut venue, 1));
    assert_eq!((0..30).filter(|_| rests(&mut venue, 2)).count(), 12);
    assert_eq!(bids(&mut venue, 1, [5, 6]), 2, "other orders are not concerned");
}

#[test]
fn orders_that_wait_behind_a_sweep_count_against_the_share_although_they_cannot_rest() {
    let mut venue = sharing(BookPlan { orders_max: 256, step_reports: 4, ..plan(&[SYMBOL]) });
    venue.must(|draft| draft.quotas(FirmId(2), &QuotaEntry { orders: 3, ..zeroed() }));
    assert_eq!(bids(&mut venue, 1, [5; 60]), 60);
    venue.enter(2, NewOrder { qty: Qty(600), ..order(1, Side::Sell, 5, 0) });
    venue.heard();
    for name in 2..12 {
        let sale = order(name, Side::Sell, 9, 0);
        let time_in_force = TimeInForce::Ioc;
        let market = NewOrder { ord_type: OrdType::Market, price: Price::NULL, ..sale };
        let sent = if name % 2 == 0 { NewOrder { time_in_force, ..sale } } else { market };
        let heard = venue.try_order(2, sent);
        assert_eq!(heard.last().unwrap(), if name < 4 { "2: new" } else { "2: BookFull" });
    }
}

#[test]
fn one_firms_far_bids_leave_levels_for_the_others_however_it_keeps_them() {
    let mut venue = sharing(BookPlan { levels_max: 64, ..plan(&[SYMBOL, OTHER]) });
    assert_eq!(bids(&mut venue, 1, 1..=70), 60);
    assert_eq!(bids(&mut venue, 1, [60]), 1, "a level that exists needs no room");
    venue.restart();
    assert_eq!(bids(&mut venue, 1, [61]), 0);
    assert_eq!(bids(&mut venue, 2, 100..110), 3);
    venue.must(|draft| draft.firm_control(FirmId(1), OperatorAction::MassCancel, zeroed()));
    venue.must(|draft| draft.quotas(FirmId(1), &QuotaEntry { levels: 2, ..zeroed() }));
    assert_eq!(bids(&mut venue, 1, 1..=70), 45 + 2);
}

#[test]
fn one_firms_scattered_bids_leave_pages_for_the_others() {
    let mut plan = BookPlan { pages_max: 32, ..plan(&[SYMBOL, OTHER]) };
    plan.symbols[0].price_max = Price(4_000);
    let mut venue = sharing(plan);
    assert!((24..30).contains(&bids(&mut venue, 1, (1..40).map(|page| 64 * page))));
    assert_eq!(bids(&mut venue, 2, [3_000]), 1);
}

#[test]
fn an_order_that_fills_at_once_needs_no_level() {
    let mut venue = admit_firms(Cluster::new(BookPlan { levels_max: 4, ..plan(&[SYMBOL, OTHER]) }));
    assert_eq!(bids(&mut venue, 1, 1..=5), 4);
    venue.enter(1, order(1, Side::Sell, 9, 0));
    let too_large = NewOrder { qty: Qty(11), ..order(1, Side::Buy, 9, 0) };
    assert_eq!(venue.try_order(2, too_large), ["2: BookFull"]);
    assert_eq!(
        venue.try_order(2, order(1, Side::Buy, 9, 0)),
        ["2: new", "2: trade 10", "1: trade 10"]
    );
}

#[test]
fn one_firms_positions_leave_room_for_the_others() {
    let symbols: Vec<_> = (1..=12).map(SymbolId).collect();
    let mut venue = sharing(BookPlan { positions_max: 8, ..plan(&symbols) });
    let limits = RiskLimits { position_max: Qty(100), ..zeroed() };
    let counted = [1, 2].map(|firm: u8| {
        venue.must(|draft| {
            draft.firm_control(FirmId(firm.into()), OperatorAction::SetLimits, limits)
        });
        venue.restart();
        let passes = |symbol: &&SymbolId| {
            let bid = NewOrder { symbol: **symbol, ..order(symbol.0.into(), Side::Buy, 5, 0) };
            venue.try_order(firm, bid) != [format!("{firm}: RiskPosition")]
        };
        symbols.iter().filter(passes).count()
    });
    assert_eq!(counted, [6, 2]);
}

#[test]
fn gateways_find_half_of_the_operators_slots_in_a_full_table() {
    let plan = BookPlan { sessions_max: 24, ..plan(&[SYMBOL, OTHER]) };
    let mut venue = admit_firms(Cluster::with_slots(plan, 16));
    venue.must(|draft| draft.key(70, &KeyEntry { is_gateway: true, ..zeroed() }, ""));
    assert_eq!(scripts(&mut venue, 1, 10..40, true), 14);
    let mut gets_in = |key_id, nth: u8| {
        let mut uuid = SessionUuid([nth; 16]);
        uuid.0[..8].copy_from_slice(&SessionUuid::GATEWAY);
        let ask = NegotiateSession { uuid, conn: ConnId(u64::from(nth) + 500), key_id, ..zeroed() };
        venue.apply(Command::negotiate(SessionSlot::NONE, SeqNo(0), &ask));
        venue.fast.slot(&uuid).is_some()
    };
    assert!(!gets_in(1, 0), "a firm's key is no gateway's");
    assert_eq!((1..=8).filter(|nth| gets_in(70, *nth)).count(), 4);
    for (key_id, nth) in [(1, 100), (2, 101)] {
        let uuid = SessionUuid([nth; 16]).cancel_only();
        let conn = ConnId(nth.into());
        let ask = NegotiateSession { uuid, conn, key_id, ..zeroed() };
        venue.apply(Command::negotiate(SessionSlot::NONE, SeqNo(0), &ask));
        assert!(venue.fast.slot(&uuid).is_some(), "gateways leave room for cancel-only sessions");
    }
}

#[test]
fn a_firm_has_one_cancel_only_session_beside_its_share_and_gains_no_place_by_it() {
    let mut venue = sharing(plan(&[SYMBOL, OTHER]));
    venue.must(|draft| draft.quotas(FirmId(1), &QuotaEntry { sessions: 3, ..zeroed() }));
    assert_eq!(scripts(&mut venue, 1, 10..20, true), 2);
    let gets_in = |venue: &mut Cluster, key_id, nth: u8| {
        let uuid = SessionUuid([nth; 16]).cancel_only();
        let conn = ConnId(nth.into());
        let ask = NegotiateSession { uuid, conn, key_id, ..zeroed() };
        venue.apply(Command::negotiate(SessionSlot::NONE, SeqNo(0), &ask));
        let ask = EstablishSession { uuid, conn, key_id, next_seq: SeqNo(1), ..zeroed() };
        venue.apply(Command::establish(SessionSlot::NONE, SeqNo(0), &ask));
        is_connected(venue, nth)
    };
    for nth in 100..140 {
        assert!(gets_in(&mut venue, 1, nth) && !gets_in(&mut venue, 1, 99));
        let gone = DisconnectSession { conn: ConnId(nth.into()), ..zeroed() };
        venue.apply(Command::disconnect(SessionSlot::NONE, SeqNo(0), &gone));
        assert_eq!(scripts(&mut venue, 1, 20..21, true), 0);
    }
    let full = QuotaEntry { sessions: 3, connections: 1, ..zeroed() };
    venue.must(|draft| draft.quotas(FirmId(1), &full));
    assert!(is_connected(&venue, 1), "the firm has all its connections");
    assert!(gets_in(&mut venue, 1, 98) && gets_in(&mut venue, 2, 99));
}

#[test]
fn a_session_in_a_reserved_slot_can_get_a_kill_switch() {
    let plan = BookPlan { sessions_max: 24, ..plan(&[SYMBOL, OTHER]) };
    let limits = VenueLimits { sessions_max: 16, ..plan.limits() };
    let mut venue = admit_firms(Cluster::with_slots(plan, 16));
    venue.fast.assume(limits).unwrap();
    venue.naive.as_mut().unwrap().assume(limits).unwrap();
    assert_eq!(scripts(&mut venue, 1, 10..40, true), 14);
    let uuid = SessionUuid([100; 16]).cancel_only();
    let ask = NegotiateSession { uuid, conn: ConnId(100), key_id: 1, ..zeroed() };
    venue.apply(Command::negotiate(SessionSlot::NONE, SeqNo(0), &ask));
    assert_eq!(venue.fast.slot(&uuid), Some(SessionSlot(16)));
    venue.must(|draft| draft.session_control(uuid, OperatorAction::Kill, zeroed()));
    venue.restart();
    assert!(venue.fast.is_pinned(SessionSlot(16)));
}
