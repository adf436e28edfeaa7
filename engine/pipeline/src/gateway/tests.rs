//! Tests of the gateway alone, with fake clients and rings that the test drains.

mod arrival_order;
mod logons;
mod mass_cancels;
mod timers;

use super::*;
use crate::testing::Net;
use gavel_link::{
    CounterWriter, LogPosition, WatermarkWriter, announced, counter, flag, ring, watermark,
};
use gavel_types::{
    BusinessRejectReason, ClOrdId, CommandKind, Index, MarketDataQuery, MdReqId, SeqNo,
    SessionSlot, SymbolId,
};
use gavel_wire::client::{self, LastReport, encode_market_data};

struct Bench {
    gateway: Gateway<Net>,
    net: Net,
    commands: Reader<Command>,
    events: Writer<FromEgress>,
    requests: Reader<ToEgress>,
    /// For a gateway that is paced: `taken`, `given` and `worked`, and `applied`.
    progress: Option<([CounterWriter; 3], WatermarkWriter)>,
    now: Nanos,
}

impl Bench {
    fn new() -> Self {
        Self::with_rings(256)
    }

    /// A gateway that follows the progress of [`Bench::round`].
    fn paced() -> Self {
        Self::behind_shadow(ShadowLagThrottle::new(watermark(LogPosition::default()).1, flag().1))
    }

    fn behind_shadow(shadow_lag: ShadowLagThrottle) -> Self {
        let mut bench = Self::with_rings(8_192);
        let [taken, given, worked] = [(); 3].map(|()| counter());
        let applied = watermark(LogPosition::default());
        bench.gateway.pace_by(Progress {
            taken: taken.1,
            given: given.1,
            applied: applied.1,
            worked: worked.1,
            shadow_lag,
        });
        Self { progress: Some(([taken.0, given.0, worked.0], applied.0)), ..bench }
    }

    /// Runs the gateway once, and applies what it has taken, each command at the cost of `work`.
    fn round(&mut self, work: u64) -> Vec<Command> {
        self.turn();
        let commands: Vec<_> = core::iter::from_fn(|| self.commands.pop()).collect();
        if let Some(([taken, given, worked], applied)) = &mut self.progress {
            [&mut *taken, given].into_iter().for_each(|it| it.add(commands.len() as u64));
            worked.add(work * commands.len() as u64);
            applied.raise(LogPosition { generation: 0, index: Index(taken.at()) });
        }
        commands
    }

    fn with_rings(slots: usize) -> Self {
        let (to_sequencer, commands) = ring(slots);
        let (to_egress, requests) = ring(slots);
        let (events, from_egress) = announced(ring(16));
        let links = GatewayLinks {
            commands: to_sequencer,
            requests: to_egress,
            events: from_egress,
            authenticator: None,
            intake: flag().1,
            stop: flag().1,
            standing: None,
        };
        let net = Net::default();
        let plan = SessionPlan { connections_max: 64, ..crate::testing::plan().session };
        let gateway = Gateway::new(&plan, links, net.clone());
        Self { gateway, net, commands, events, requests, progress: None, now: Nanos(1) }
    }

    fn turn(&mut self) {
        self.gateway.duty_cycle(Now { mono: self.now, utc: self.now });
    }

    /// A client with an established session, in this slot. That of slot 0 may send memos.
    fn client(&mut self, slot: u32) -> ConnId {
        let conn = self.net.connect(slot);
        self.net.negotiate(conn, slot.into());
        assert_eq!(self.round(1).len(), 1, "Negotiate is in the log");
        self.events.push(FromEgress::Negotiated { conn, accepted: true });
        self.net.establish(conn, slot.into(), 1, LastReport::default());
        assert_eq!(self.round(1).len(), 1, "Establish is in the log");
        self.events.push(FromEgress::Established {
            conn,
            slot: SessionSlot(slot),
            keepalive_ms: 60_000,
            client_next_seq: SeqNo(1),
            ended_at: None,
            takes_memos: slot == 0,
            has_firm_orders: slot == 0,
            has_firm_queries: slot == 0,
            expected_seq: SeqNo(1),
        });
        self.turn();
        conn
    }

    fn ask(&self, conn: ConnId) {
        let query = MarketDataQuery {
            md_req_id: MdReqId(1),
            symbol: SymbolId(1),
            depth: 1,
            reserved: [0; 3],
        };
        self.net.say(conn, |out| encode_market_data(&query, out));
    }
}

/// The rings are drained more slowly than a single client fills them.
#[test]
fn a_client_that_floods_the_node_leaves_room_for_others() {
    let mut bench = Bench::new();
    let loud = bench.client(0);
    let quiet = bench.client(1);
    (0..1_000).for_each(|_| bench.ask(loud));
    (0..20).for_each(|_| bench.turn());
    bench.ask(quiet);
    let mut ahead = 0;
    loop {
        bench.turn();
        for _ in 0..10 {
            let command = bench.commands.pop().expect("there is always more");
            if command.session == SessionSlot(1) {
                return;
            }
            ahead += 1;
            assert!(ahead < 500, "the flood goes first");
        }
    }
}

#[test]
fn a_memo_is_logged_as_refused_unless_the_rules_and_the_client_have_memos() {
    let mut bench = Bench::new();
    let memo = gavel_types::Memo { bytes: [7; 88] };
    let logged = [0, 1].map(|slot| {
        let conn = bench.client(slot);
        bench.net.say(conn, |out| client::encode_memo(&memo, out));
        bench.turn();
        bench.commands.pop().expect("a memo takes its number")
    });
    let expected = Command::memo(SessionSlot(0), SeqNo(1), &memo);
    assert_eq!(logged[0], Command { received: Nanos(3), ..expected });
    let Ok(gavel_types::Body::Rejected(why)) = logged[1].parse() else { panic!("{logged:?}") };
    assert_eq!((why.ref_template, why.reason), (108, BusinessRejectReason::UnsupportedMessageType));
}

#[test]
fn a_firms_cancel_is_logged_as_refused_unless_the_rules_and_the_client_have_it() {
    let asked = gavel_types::OrderSelection { request_id: 7, ..Default::default() };
    let mut bench = Bench::new();
    for slot in [0, 1] {
        let conn = bench.client(slot);
        bench.net.say(conn, |out| client::encode_firm_cancel(&asked, out));
        bench.turn();
        let logged = bench.commands.pop().expect("the request takes its number");
        let Ok(gavel_types::Body::Rejected(why)) = logged.parse() else { panic!("{logged:?}") };
        assert_eq!((why.ref_id, why.reason), (7, BusinessRejectReason::UnsupportedMessageType));
    }
}

/// The commands that the executor had been given, and had not applied, when the quiet client's
/// arrived. The loud client sends this frame without end, and each costs the executor `work`.
fn ahead_of_quiet(work: u64, frame: impl Fn(&mut [u8]) -> usize) -> usize {
    let mut bench = Bench::paced();
    let loud = bench.client(0);
    let quiet = bench.client(1);
    (0..20_000).for_each(|_| bench.net.say(loud, &frame));
    (0..10).for_each(|_| _ = bench.round(work));
    bench.ask(quiet);
    let taken = bench.round(work);
    assert!(taken.iter().any(|it| it.session == SessionSlot(1)), "it has its turn at once");
    taken.len() - 1
}

fn depth(depth: u8) -> impl Fn(&mut [u8]) -> usize {
    let md_req_id = MdReqId(1);
    let symbol = SymbolId(1);
    move |out| {
        encode_market_data(&MarketDataQuery { md_req_id, symbol, depth, reserved: [0; 3] }, out)
    }
}

#[test]
fn a_quiet_client_waits_for_less_than_a_cycles_work_whatever_the_flood_costs() {
    for (work, frame) in [(2, depth(1)), (33, depth(64)), (500, depth(1))] {
        let ahead = ahead_of_quiet(work, frame) as u64;
        assert!(ahead > 0 && ahead * work <= crate::WORK_PER_CYCLE, "{ahead} of {work}");
    }
}

#[test]
fn a_busy_client_alone_has_the_whole_quantum_and_loses_no_frame() {
    let mut bench = Bench::paced();
    let loud = bench.client(0);
    bench.now.0 += 2_000_000_000;
    (0..20 * input_quota::QUANTUM_MAX).for_each(|_| bench.ask(loud));
    let taken: Vec<_> = (0..20).flat_map(|_| bench.round(2)).map(|it| it.client_seq.0).collect();
    assert!(taken.into_iter().eq(1..=20 * input_quota::QUANTUM_MAX as u64));
}

#[test]
fn little_is_taken_while_the_executor_applies_nothing() {
    let mut bench = Bench::paced();
    let loud = bench.client(0);
    (0..5_000).for_each(|_| bench.ask(loud));
    (0..50).for_each(|_| bench.turn());
    assert!((1..=3 * input_quota::QUANTUM_MAX / 2).contains(&bench.commands.waiting()));
}

#[test]
fn more_busy_clients_than_buffers_are_all_served_in_full() {
    let mut bench = Bench::paced();
    let clients = 2 * LONG_READS_MAX as u32;
    let conns: Vec<_> = (0..clients).map(|slot| bench.client(slot)).collect();
    let mut frame = [0; MAX_CLIENT_FRAME_BYTES];
    let bytes = depth(1)(&mut frame);
    conns.iter().for_each(|conn| _ = bench.net.deliver(*conn, &frame[..bytes].repeat(500)));
    let mut next = vec![1; conns.len()];
    for command in (0..500).flat_map(|_| bench.round(2)) {
        assert_eq!(command.client_seq.0, next[command.session.0 as usize]);
        next[command.session.0 as usize] += 1;
    }
    assert_eq!(next, vec![501; conns.len()]);
    assert_eq!(bench.gateway.handler.long_buffers.len(), LONG_READS_MAX);
}

#[test]
fn what_a_client_sent_before_its_connection_broke_is_logged_before_the_disconnect() {
    let mut bench = Bench::paced();
    let conn = bench.client(0);
    (0..1_000).for_each(|_| bench.ask(conn));
    bench.events.push(FromEgress::Stuck { conn, broken: true });
    let taken: Vec<_> = (0..20).flat_map(|_| bench.round(2)).collect();
    assert_eq!((taken.len(), taken[1_000].kind), (1_001, CommandKind::Disconnect.code()));
}

#[test]
fn a_shadow_that_is_far_behind_slows_clients_down_and_never_stops_them() {
    let mut shadowed = watermark(LogPosition::default());
    let mut is_following = flag();
    is_following.0.set(true);
    let mut bench = Bench::behind_shadow(ShadowLagThrottle::new(shadowed.1, is_following.1));
    let conn = bench.client(0);
    let ([taken, ..], _) = bench.progress.as_mut().unwrap();
    taken.raise(shadow_lag_throttle::LAG_RECORDS_MAX - 300);
    bench.round(1);
    (0..9_000).for_each(|_| bench.ask(conn));
    let taken = |bench: &mut Bench| (0..10).map(|_| bench.round(1).len() as u64).sum::<u64>();
    assert_eq!(taken(&mut bench), 300, "up to the ceiling");
    shadowed.0.raise(LogPosition { generation: 0, index: Index(700) });
    assert_eq!(taken(&mut bench), 700, "as many as the shadow has applied");
    bench.now.0 += 2_000_000;
    assert_eq!(taken(&mut bench), shadow_lag_throttle::FLOOR_PER_S / 500, "the shadow hangs");
    is_following.0.set(false);
    assert!(taken(&mut bench) > 1_000, "the shadow has stopped");
}

#[test]
fn a_new_primary_whose_shadow_is_far_behind_trades_at_the_shadows_pace() {
    let mut shadowed = watermark(LogPosition::default());
    let mut is_following = flag();
    is_following.0.set(true);
    let mut throttle = ShadowLagThrottle::new(shadowed.1, is_following.1);
    let mut allowance = |applied| throttle.allowance(Index(applied), 0, Nanos(0)) as u64;
    let applied = 5 * shadow_lag_throttle::LAG_RECORDS_MAX;
    let applied = applied + allowance(applied);
    assert_eq!(allowance(applied), 0);
    shadowed.0.raise(LogPosition { generation: 0, index: Index(700) });
    assert_eq!(allowance(applied), 700);
}

#[test]
fn a_client_of_schema_6_takes_the_rule_memory_only_if_it_asks_for_it() {
    for (version, asks, takes) in [(5, false, true), (6, false, false), (6, true, true)] {
        let mut bench = Bench::new();
        let conn = bench.net.connect(0);
        if asks {
            bench.net.say(conn, client::encode_memory_request);
        }
        let message = client::Negotiate {
            uuid: crate::testing::uuid(1),
            timestamp: Nanos(7),
            client_flow: gavel_types::FlowType::Idempotent,
            credentials: client::Credentials::NONE,
        };
        bench.net.say(conn, |out| {
            let bytes = client::encode_negotiate(&message, out);
            gavel_wire::frame::set_version(out, version);
            bytes
        });
        assert_eq!(bench.round(1).len(), 1, "Negotiate is in the log");
        let mut requests = core::iter::from_fn(|| bench.requests.pop());
        let took = requests.any(|it| matches!(it, ToEgress::Reads { takes_memory: true, .. }));
        assert_eq!(took, takes, "version {version}");
    }
}
