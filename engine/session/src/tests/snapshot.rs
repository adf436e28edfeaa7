//! Tests that a saved and restored machine behaves like the original.

use super::*;
use gavel_contract::{BadState, CopyRule, CopyRuleAt, Machine};
use gavel_types::SetAck;
use proptest::collection::vec;
use proptest::prelude::*;

pub(super) fn saved(bench: &Bench) -> Vec<u8> {
    let mut bytes = Vec::new();
    bench.machine.save(&mut bytes);
    bytes
}

pub(super) fn restored(bytes: &[u8], sessions_max: u32) -> Result<Sessioned<Echo>, BadState> {
    let mut machine = Sessioned::new(&plan(sessions_max), Echo::default());
    let mut rest = bytes;
    machine.restore(&mut rest)?;
    if rest.is_empty() { Ok(machine) } else { Err(BadState::new("it goes on")) }
}

/// A random command, and the time since the previous one.
fn record() -> impl Strategy<Value = (Command, u64)> {
    let uuid = 0..6_u8;
    let slot = 0..5_u32;
    let conn = 1..6_u64;
    let who = (0..2_u64, proptest::sample::select(KeyRole::ALL));
    let who = who.prop_map(|(key_id, role)| Who { key_id, role });
    let command = prop_oneof![
        2 => (0..3_u64).prop_map(|n| start(n * 700)),
        6 => (uuid.clone(), who.clone()).prop_map(|(uuid, who)| negotiate(uuid, who)),
        9 => (uuid, conn.clone(), 1..6_u64, 0..4_u8, 0..300_u64, who).prop_map(
            |(uuid, conn, next_seq, cod_type, cod_window_ms, who)| {
                let Who { key_id, role } = who;
                let ask = establish(uuid, conn, next_seq);
                let ask = EstablishSession { cod_type, cod_window_ms, key_id, role, ..ask };
                Command::establish(SessionSlot::NONE, SeqNo(0), &ask)
            }
        ),
        6 => (conn.clone(), proptest::sample::select(DisconnectCause::ALL))
            .prop_map(|(conn, cause)| disconnect(conn, cause)),
        9 => (slot.clone(), 1..8_u64, 0..4_u64, prop_oneof![Just(0), 0..3_000 * MS]).prop_map(
            |(slot, seq, n, until)| order_until(slot, seq, n, until)
        ),
        1 => (slot, conn, 0..9_u64).prop_map(|(slot, conn, last)| finish(slot, conn, last)),
        6 => Just(Command::tick()),
        1 => (0..9_u8, 0..9_u8).prop_map(|(durable, held)| {
            Command::set_ack(&SetAck { durable, held, reserved: [0; 6] })
        }),
    ];
    let later = prop_oneof![Just(0), 0..200 * MS, 0..2_000 * MS, Just(LINGER_NS)];
    (command, later)
}

fn run(bench: &mut Bench, records: &[(Command, u64)]) -> Vec<Report> {
    let mut said = Vec::new();
    for (command, later) in records {
        bench.now += later;
        said.extend(bench.apply(*command));
    }
    said
}

/// Asserts the invariants that hold after any sequence of records.
fn check(machine: &Sessioned<Echo>) {
    let sessions = machine.sessions();
    let mut conns: Vec<_> = sessions.iter().filter_map(|session| session.conn).collect();
    let count = conns.len();
    conns.sort_unstable();
    conns.dedup();
    assert!(conns.len() == count, "a connection carries one session");
    let due = sessions.iter().map(Session::due).min().unwrap_or(NEVER);
    let due = due.min(machine.machine().due());
    let tick_at = machine.tick_at();
    let is_met = tick_at >= due && tick_at.0 - due.0 < super::super::TICK_NS;
    assert!(
        is_met || due == NEVER && tick_at == NEVER,
        "a timer record is wanted when something is due"
    );
    for (slot, session) in (0..).map(SessionSlot).zip(sessions) {
        assert!(session.conn.is_none() || session.due() == NEVER);
        assert!(session.is_negotiated() || machine.machine().live_orders(slot) == 0);
        assert!(session.is_negotiated() == machine.find(&session.uuid).is_ok());
    }
}

/// Drops each Establish on a connection that already has a session, as the gateway would.
fn plausible(records: Vec<(Command, u64)>) -> Vec<(Command, u64)> {
    let mut carried = Vec::new();
    let mut kept = Vec::new();
    for (command, later) in records {
        match command.parse().unwrap() {
            gavel_types::Body::Establish(body) if carried.contains(&body.conn) => continue,
            gavel_types::Body::Establish(body) => carried.push(body.conn),
            gavel_types::Body::Disconnect(body) => carried.retain(|conn| *conn != body.conn),
            gavel_types::Body::AdminStart(_) => carried.clear(),
            _ => {}
        }
        kept.push((command, later));
    }
    kept
}

proptest! {
    #[test]
    fn a_restored_machine_goes_on_as_the_saved_one(
        before in vec(record(), 0..60),
        after in vec(record(), 0..60),
    ) {
        let split = before.len();
        let records = plausible(before.into_iter().chain(after).collect());
        let (before, after) = records.split_at(split.min(records.len()));
        let mut bench = Bench::new(4);
        run(&mut bench, before);
        check(&bench.machine);
        let bytes = saved(&bench);
        let machine = restored(&bytes, 4).unwrap();
        prop_assert_eq!(machine.node_digest(), bench.machine.node_digest());
        prop_assert_eq!(machine.sessions(), bench.machine.sessions());
        prop_assert_eq!(machine.tick_at(), bench.machine.tick_at());
        let out = Out { reports: VecDeque::new(), room: 1_000 };
        let mut twin = Bench { machine, out, now: bench.now };
        prop_assert_eq!(run(&mut twin, after), run(&mut bench, after));
        prop_assert_eq!(twin.machine.node_digest(), bench.machine.node_digest());
        prop_assert_eq!(saved(&twin), saved(&bench));
        check(&twin.machine);
    }

    #[test]
    fn corrupted_state_bytes_are_refused_or_restore_a_valid_state(
        records in vec(record(), 0..60),
        changes in vec((any::<u16>(), any::<u8>()), 1..4),
        cut in any::<Option<u16>>(),
        room in 1..5_u32,
    ) {
        let mut bench = Bench::new(4);
        run(&mut bench, &plausible(records));
        let mut bytes = saved(&bench);
        for (at, value) in changes {
            let at = usize::from(at) % bytes.len();
            bytes[at] = value;
        }
        if let Some(cut) = cut {
            bytes.truncate(usize::from(cut) % bytes.len());
        }
        if let Ok(machine) = restored(&bytes, room) {
            let mut again = Vec::new();
            machine.save(&mut again);
            prop_assert_eq!(again, bytes);
            let _ = machine.node_digest();
        }
    }

    #[test]
    fn random_bytes_are_refused_as_a_session_state(bytes in vec(any::<u8>(), 0..400)) {
        prop_assert!(restored(&bytes, 4).is_err());
    }
}

#[test]
fn limits_that_would_be_saved_differently_are_refused() {
    let bench = established();
    let mut bytes = saved(&bench);
    let regime = bench.machine.regime().stored();
    let regime = zerocopy::IntoBytes::as_bytes(&regime);
    let start = bytes.windows(regime.len()).position(|it| it == regime).unwrap();
    // The highest byte of `levels_max` holds the exponent of a limit of the ledger.
    bytes[start + 7] = 0x90;
    assert!(restored(&bytes, 4).is_err());
}

#[test]
fn the_node_digest_covers_every_field_of_a_session() {
    let mut bench = established();
    bench.order(0, 1, 1);
    let digest = bench.machine.node_digest();
    let changes: [fn(&mut Session); 13] = [
        |session| session.uuid.0[3] ^= 1,
        |session| session.conn = None,
        |session| session.expected_seq.0 += 1,
        |session| session.next_number.0 += 1,
        |session| session.key_id += 1,
        |session| session.role = KeyRole::Read,
        |session| session.is_finished = true,
        |session| session.cod_type += 1,
        |session| session.cod_window_ns += 1,
        |session| session.cod_at = Nanos(5),
        |session| session.expire_at = Nanos(5),
        |session| session.away_since = Nanos(5),
        |session| session.is_awaited = true,
    ];
    for (n, change) in changes.iter().enumerate() {
        let kept = bench.machine.sessions[0];
        change(&mut bench.machine.sessions[0]);
        assert_ne!(bench.machine.node_digest(), digest, "change {n}");
        bench.machine.sessions[0] = kept;
    }
    bench.machine.idle_expiry_ns += 1;
    assert_ne!(bench.machine.node_digest(), digest);
    bench.machine.idle_expiry_ns -= 1;
    let index = bench.machine.applied;
    let rule = CopyRule::HELD;
    bench.machine.ack = Some(CopyRuleAt { index, rule });
    assert_ne!(bench.machine.node_digest(), digest);
}
