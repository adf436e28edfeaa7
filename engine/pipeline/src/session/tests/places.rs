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

/// Names of the sessions that are known, ascending.
fn known(bench: &Bench) -> Vec<u8> {
    bench.machine.by_uuid.iter().map(|(uuid, _)| uuid.0[0]).collect()
}

/// A session that was there, and went.
fn came_and_went(bench: &mut Bench, uuid: u8) {
    assert!(is_accepted(&bench.negotiate(uuid)));
    bench.establish(uuid, uuid.into(), 1, (0, 0));
    bench.disconnect(uuid.into());
    bench.now += SECOND;
}

/// Three places: 1, 2 and 3 came and went, in this order.
fn full() -> Bench {
    let mut bench = Bench::new(3);
    (1..=3).for_each(|uuid| came_and_went(&mut bench, uuid));
    bench
}

#[test]
fn who_has_been_away_longest_gives_way_and_is_not_known_any_more() {
    let mut bench = full();
    // 1 was there again a moment ago.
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
fn a_finished_session_gives_way_before_one_that_has_been_away_for_longer() {
    let mut bench = full();
    bench.establish(3, 9, 1, (0, 0));
    bench.apply(finish(2, 9, 0));
    bench.disconnect(9);
    assert!(is_accepted(&bench.negotiate(4)));
    assert_eq!(known(&bench), [1, 2, 4]);
}

#[test]
fn whoever_is_there_or_has_an_order_or_is_about_to_come_stays() {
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
fn operators_find_room_when_everybody_is_there() {
    let mut operator = SessionUuid([9; 16]);
    operator.0[..8].copy_from_slice(&SessionUuid::OPERATOR);
    let mut bench = full();
    for uuid in 1..=3 {
        bench.establish(uuid, uuid.into(), 1, (0, 0));
    }
    assert!(!is_accepted(&bench.negotiate(4)));
    assert!(!is_accepted(&bench.apply(negotiate(4, Who { key_id: 5, role: KeyRole::Trade }))));
    // By its key; and where there are no keys, by what it says.
    let ask = |uuid, key_id, role| {
        let (conn, timestamp, reserved) = (ConnId(50), Nanos(0), [0; 7]);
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
    let body = AdminStart { incarnation: 1, configuration: 0, idle_expiry_ms: 0, regime };
    Command::admin_start(SessionSlot::NONE, SeqNo(0), &body)
}

/// A client was told that there is no room, by the rules of then: a replay says the same.
#[test]
fn by_the_first_rules_nobody_gives_way_and_the_new_ones_hold_from_their_start_on() {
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

/// The state of a log that said nothing has no times; what follows from it is the same.
#[test]
fn a_state_of_the_first_rules_goes_on_as_its_log_does() {
    let mut bench = Bench::new(3);
    bench.apply(start(3_600_000));
    (1..=3).for_each(|uuid| came_and_went(&mut bench, uuid));
    bench.establish(1, 9, 1, (0, 0));
    bench.disconnect(9);
    let bytes = state::saved(&bench);
    let machine = state::restored(&bytes, 3).unwrap();
    let out = Out { reports: VecDeque::new(), room: 1_000 };
    let mut twin = Bench { machine, out, now: bench.now };
    for bench in [&mut bench, &mut twin] {
        bench.apply(start_under(Regime { rules: RulesVersion::CURRENT, ..Regime::default() }));
        assert!(is_accepted(&bench.negotiate(4)));
        assert_eq!(known(bench), [1, 3, 4], "2 has been away longest");
    }
    assert_eq!(twin.machine.node_digest(), bench.machine.node_digest());
}
