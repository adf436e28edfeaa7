//! Tests of the gateway alone, with fake clients and rings that the test drains.

use super::*;
use crate::testing::Net;
use gavel_link::{flag, ring};
use gavel_types::{MarketDataQuery, MdReqId, SeqNo, SessionSlot, SymbolId};
use gavel_wire::client::{LastReport, encode_market_data};

struct Bench {
    gateway: Gateway<Net>,
    net: Net,
    commands: Reader<Command>,
    events: Writer<FromEgress>,
    _requests: Reader<ToEgress>,
}

impl Bench {
    fn new() -> Self {
        let (to_sequencer, commands) = ring(256);
        let (to_egress, requests) = ring(256);
        let (events, from_egress) = ring(16);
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
        let gateway = Gateway::new(&crate::testing::plan().session, links, net.clone());
        Self { gateway, net, commands, events, _requests: requests }
    }

    fn turn(&mut self) {
        self.gateway.duty_cycle(Now { mono: Nanos(1), utc: Nanos(1) });
    }

    /// A client with an established session, in this slot. That of slot 0 may send memos.
    fn client(&mut self, slot: u32) -> ConnId {
        let conn = self.net.connect(slot);
        self.net.negotiate(conn, slot.into());
        self.turn();
        self.commands.pop().expect("Negotiate is in the log");
        self.events.push(FromEgress::Negotiated { conn, accepted: true });
        self.net.establish(conn, slot.into(), 1, LastReport::default());
        self.turn();
        self.commands.pop().expect("Establish is in the log");
        self.events.push(FromEgress::Established {
            conn,
            slot: SessionSlot(slot),
            keepalive_ms: 60_000,
            client_next_seq: SeqNo(1),
            ended_at: None,
            takes_memos: slot == 0,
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
    let (loud, quiet) = (bench.client(0), bench.client(1));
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
    let (mut bench, memo) = (Bench::new(), gavel_types::Memo { bytes: [7; 88] });
    let logged = [0, 1].map(|slot| {
        let conn = bench.client(slot);
        bench.net.say(conn, |out| client::encode_memo(&memo, out));
        bench.turn();
        bench.commands.pop().expect("a memo takes its number")
    });
    assert_eq!(logged[0], Command::memo(SessionSlot(0), SeqNo(1), &memo));
    let Ok(gavel_types::Body::Rejected(why)) = logged[1].parse() else { panic!("{logged:?}") };
    assert_eq!((why.ref_template, why.reason), (108, BusinessRejectReason::UnsupportedMessageType));
}
