//! Eviction and reserved slots when all session slots are taken.

use super::*;
use gavel_types::{Regime, RulesVersion};

const SECOND: u64 = 1_000 * MS;

fn is_accepted(reports: &[Report]) -> bool {
    match reports[0].parse().unwrap() {
        ReportBody::NegotiationAccepted(_) => true,
        ReportBody::NegotiationRefused(refused) => {
            assert_eq!(refused.code, NegotiationRejectCode::NoRoom);
            false
        }
        other => panic!("{other:?}"),
    }
}

/// The ids of the existing sessions, ascending.
fn known(bench: &Bench) -> Vec<u8> {
    bench.machine.by_uuid.iter().map(|(uuid, _)| uuid.0[0]).collect()
}

/// Negotiates, establishes and disconnects a session.
fn came_and_went(bench: &mut Bench, uuid: u8) {
    assert!(is_accepted(&bench.negotiate(uuid)));
    bench.establish(uuid, uuid.into(), 1, (0, 0));
    bench.disconnect(uuid.into());
    bench.now += SECOND;
}

/// All three slots are taken by sessions 1, 2 and 3, which disconnected in that order.
fn full() -> Bench {
    let mut bench = Bench::new(3);
    (1..=3).for_each(|uuid| came_and_went(&mut bench, uuid));
    bench
}

#[test]
fn the_session_disconnected_longest_is_evicted() {
    let mut bench = full();
    // Session 1 reconnects briefly, so 2 is now the one disconnected longest.
    bench.establish(1, 9, 1, (0, 0));
    bench.disconnect(9);
    assert!(is_accepted(&bench.negotiate(4)));
    assert_eq!(known(&bench), [1, 3, 4]);
    let code = refusal(&bench.establish(2, 9, 1, (0, 0)));
    assert_eq!(code, EstablishmentRejectCode::Unnegotiated);
    assert!(is_accepted(&bench.negotiate(2)), "it may begin anew");
    assert_eq!(known(&bench), [1, 2, 4]);
}

#[test]
fn a_thousand_clients_one_after_the_other_all_find_room() {
    let mut bench = Bench::new(3);
    for n in 0..1_000_u32 {
        let uuid = (n % 250) as u8 + 1;
        came_and_went(&mut bench, uuid);
    }
    assert_eq!(known(&bench).len(), 3);
}

#[test]
fn a_finished_session_is_evicted_before_one_disconnected_longer() {
    let mut bench = full();
    bench.establish(3, 9, 1, (0, 0));
    bench.apply(finish(2, 9, 0));
    bench.disconnect(9);
    assert!(is_accepted(&bench.negotiate(4)));
    assert_eq!(known(&bench), [1, 2, 4]);
}

#[test]
fn a_session_that_is_connected_has_orders_or_is_new_is_not_evicted() {
    let mut bench = full();
    bench.establish(1, 9, 1, (0, 0));
    bench.establish(2, 8, 1, (0, 0));
    bench.order(1, 1, 1);
    bench.disconnect(8);
    assert!(is_accepted(&bench.negotiate(4)), "3 is away, and has nothing");
    assert_eq!(known(&bench), [1, 2, 4]);
    assert!(!is_accepted(&bench.negotiate(5)), "the client of 4 is about to establish it");
    bench.now += AWAITED_NS;
    assert!(is_accepted(&bench.negotiate(5)), "it has not come");
    assert_eq!(known(&bench), [1, 2, 5]);
}

#[test]
fn operators_get_reserved_slots_when_all_sessions_are_connected() {
    let mut operator = SessionUuid([9; 16]);
    operator.0[..8].copy_from_slice(&SessionUuid::OPERATOR);
    let mut bench = full();
    for uuid in 1..=3 {
        bench.establish(uuid, uuid.into(), 1, (0, 0));
    }
    assert!(!is_accepted(&bench.negotiate(4)));
    assert!(!is_accepted(&bench.apply(negotiate(4, Who { key_id: 5, role: KeyRole::Trade }))));
    // An operator is recognized by the key's role or, without keys, by the session id's prefix.
    let ask = |uuid, key_id, role| {
        let conn = ConnId(50);
        let timestamp = Nanos(0);
        let reserved = [0; 7];
        let body = NegotiateSession { uuid, conn, timestamp, key_id, role, reserved };
        Command::negotiate(SessionSlot::NONE, SeqNo(0), &body)
    };
    assert!(!is_accepted(&bench.apply(ask(operator, 5, KeyRole::Trade))), "a key says who it is");
    assert!(is_accepted(&bench.apply(ask(operator, 0, KeyRole::Trade))));
    assert!(is_accepted(&bench.apply(ask(SessionUuid([8; 16]), 6, KeyRole::Admin))));
    assert!(!is_accepted(&bench.negotiate(4)), "their slots are reserved");
    bench.now += AWAITED_NS;
    assert!(!is_accepted(&bench.negotiate(4)), "also when they are away");
    assert_eq!(known(&bench).len(), 5, "and none of them gave way in vain");
    for n in 0..100 {
        bench.now += AWAITED_NS;
        assert!(is_accepted(&bench.apply(ask(SessionUuid([100 + n; 16]), 6, KeyRole::Admin))));
    }
    assert_eq!(known(&bench)[..3], [1, 2, 3]);
}

fn start_under(regime: Regime) -> Command {
    let body =
        AdminStart { incarnation: 1, configuration: 0, idle_expiry_ms: 0, regime: regime.stored() };
    Command::admin_start(SessionSlot::NONE, SeqNo(0), &body)
}

/// A Negotiate that was refused under the old rules must be refused again on replay.
#[test]
fn eviction_begins_only_with_the_start_that_upgrades_the_rules() {
    let mut bench = Bench::new(3);
    bench.apply(start_under(Regime::default()));
    (1..=3).for_each(|uuid| came_and_went(&mut bench, uuid));
    assert!(!is_accepted(&bench.negotiate(4)));
    let digest = bench.machine.node_digest();
    bench.apply(start_under(Regime { rules: RulesVersion::CURRENT, ..Regime::default() }));
    assert_ne!(bench.machine.node_digest(), digest);
    assert!(is_accepted(&bench.negotiate(4)));
    assert_eq!(known(&bench).len(), 3);
}

/// A state saved under the first rules has no disconnect times, yet evicts the same session as a
/// replay of its log.
#[test]
fn a_state_restored_from_the_first_rules_evicts_like_the_original() {
    let mut bench = Bench::new(3);
    bench.apply(start(3_600_000));
    (1..=3).for_each(|uuid| came_and_went(&mut bench, uuid));
    bench.establish(1, 9, 1, (0, 0));
    bench.disconnect(9);
    let bytes = snapshot::saved(&bench);
    let machine = snapshot::restored(&bytes, 3).unwrap();
    let out = Out { reports: VecDeque::new(), room: 1_000 };
    let mut twin = Bench { machine, out, now: bench.now };
    for bench in [&mut bench, &mut twin] {
        bench.apply(start_under(Regime { rules: RulesVersion::CURRENT, ..Regime::default() }));
        assert!(is_accepted(&bench.negotiate(4)));
        assert_eq!(known(bench), [1, 3, 4], "2 has been away longest");
    }
    assert_eq!(twin.machine.node_digest(), bench.machine.node_digest());
}

/// The first rules save no unread fills, so a member that has restarted does not know of them.
#[test]
fn an_unread_fill_from_before_an_upgrade_does_not_make_a_restarted_member_differ() {
    let mut bench = Bench::new(3);
    bench.apply(start(0));
    bench.negotiate(1);
    bench.establish(1, 1, 1, (0, 0));
    bench.apply(finish(0, 1, 0));
    bench.disconnect(1);
    bench.machine.sessions[0].unread_fill = ReportNo(1);
    let machine = snapshot::restored(&snapshot::saved(&bench), 3).unwrap();
    let out = Out { reports: VecDeque::new(), room: 1_000 };
    let mut twin = Bench { machine, out, now: bench.now };
    for bench in [&mut bench, &mut twin] {
        bench.apply(start_under(Regime { rules: RulesVersion::CURRENT, ..Regime::default() }));
    }
    assert_eq!(twin.machine.node_digest(), bench.machine.node_digest());
}
