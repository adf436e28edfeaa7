//! A mass cancel holds its connection back, and costs no order or cancel its place.

use super::arrival_order::{firms, frame, order};
use super::*;
use crate::executor::{Answered, Stage, may_take_steps};
use crate::gateway::ready_connections::HOLD_GAP_NS_MAX;
use gavel_link::announced;
use gavel_types::{
    Account, CancelOrder, KillSwitch, MassAction, MassActionScope, MassActionType, Memo, OrderId,
    OrderSelection, Side,
};

const MAKER: u32 = 0;
const TAKER: u32 = 1;

const OF_INSTRUMENT: MassAction = MassAction {
    cl_ord_id: ClOrdId(1),
    symbol: SymbolId(1),
    account: Account(0),
    action: MassActionType::CancelOrders,
    scope: MassActionScope::Security,
    side: 0,
    reserved: [0; 5],
};

fn mass_cancel() -> Vec<u8> {
    frame(|out| client::encode_mass_action(&OF_INSTRUMENT, out))
}

fn quote_cancel() -> Vec<u8> {
    frame(|out| client::encode_quote_cancel(&OF_INSTRUMENT, out))
}

fn firm_cancel() -> Vec<u8> {
    let all = OrderSelection { request_id: 1, ..Default::default() };
    frame(|out| client::encode_firm_cancel(&all, out))
}

fn kill_switch() -> Vec<u8> {
    let switch = KillSwitch::new(1, true);
    frame(|out| client::encode_kill_switch(&switch, out))
}

fn cancel() -> Vec<u8> {
    let request = CancelOrder {
        cl_ord_id: ClOrdId(2),
        orig_cl_ord_id: ClOrdId(1),
        order_id: OrderId(0),
        symbol: SymbolId(1),
        side: Side::Buy,
        reserved: [0; 3],
    };
    frame(|out| client::encode_cancel(&request, out))
}

fn memo() -> Vec<u8> {
    frame(|out| client::encode_memo(&Memo { bytes: [7; 88] }, out))
}

/// Two sessions that may send everything, and a machine that answers when it is told to.
struct Venue {
    bench: Bench,
    conns: [ConnId; 2],
    answers: Writer<Answered>,
    unanswered: Vec<Answered>,
}

impl Venue {
    fn new() -> Self {
        let (mut bench, conns) = firms();
        let (answers, reader) = announced(ring(4));
        bench.gateway.hold_for(reader, 4);
        for conn in bench.gateway.conns.iter_mut() {
            conn.messages = decode::MessageSet::FirmQueries;
        }
        Self { bench, conns, answers, unanswered: Vec::new() }
    }

    fn send(&mut self, session: u32, bytes: &[u8]) {
        self.bench.net.deliver(self.conns[session as usize], bytes);
    }

    /// The session of each command that is logged while the machine answers no mass cancel.
    fn logged_meanwhile(&mut self) -> Vec<u32> {
        let commands: Vec<_> = (0..10).flat_map(|_| self.bench.round(2)).collect();
        for Command { session, kind, client_seq, .. } in &commands {
            assert!(*kind != CommandKind::Rejected.code());
            assert!(self.unanswered.iter().all(|it| it.0 != *session), "answers keep their order");
            self.unanswered.extend(may_take_steps(*kind).then_some((
                *session,
                *client_seq,
                Stage::Answered,
            )));
        }
        commands.iter().map(|command| command.session.0).collect()
    }

    /// The session of each command that is logged while the machine answers every request.
    fn logged(&mut self) -> Vec<u32> {
        let mut sessions = Vec::new();
        loop {
            self.unanswered.drain(..).for_each(|it| self.answers.push(it));
            match self.logged_meanwhile() {
                more if more.is_empty() => return sessions,
                more => sessions.extend(more),
            }
        }
    }
}

#[test]
fn cancels_of_every_kind_are_logged_before_a_later_order_up_to_their_quota() {
    for request in [mass_cancel(), quote_cancel(), firm_cancel(), kill_switch(), cancel()] {
        for count in [2, 5, BACKLOG_QUOTA + 1, CANCEL_QUOTA, CANCEL_QUOTA + 1] {
            let mut venue = Venue::new();
            venue.send(MAKER, &request.repeat(count));
            venue.send(TAKER, &order());
            let log = venue.logged();
            assert_eq!(log.len(), count + 1);
            assert_eq!(log.iter().position(|it| *it == TAKER), Some(count.min(CANCEL_QUOTA)));
        }
    }
}

/// A FIX gateway logs a memo before the last of a QuoteCancel's requests.
#[test]
fn other_messages_between_cancels_do_not_cost_them_their_place() {
    for (before, between) in [(300, memo()), (5, frame(depth(1))), (5, order())] {
        let mut venue = Venue::new();
        venue.send(MAKER, &[quote_cancel().repeat(before), between, quote_cancel()].concat());
        venue.send(TAKER, &order());
        assert_eq!(venue.logged().iter().position(|it| *it == TAKER), Some(before + 2));
    }
}

#[test]
fn others_pass_a_long_mass_cancel_until_a_cancel_arrives_behind_it() {
    let mut venue = Venue::new();
    venue.send(MAKER, &mass_cancel());
    venue.send(MAKER, &memo());
    venue.send(MAKER, &frame(depth(1)));
    venue.send(TAKER, &order());
    assert_eq!(venue.logged_meanwhile(), [MAKER, TAKER]);
    venue.send(TAKER, &order());
    venue.send(MAKER, &cancel());
    venue.send(TAKER, &order());
    assert_eq!(venue.logged_meanwhile(), [TAKER]);
    assert_eq!(venue.logged(), [MAKER, MAKER, MAKER, TAKER]);
}

#[test]
fn a_firms_cancel_does_not_pass_an_earlier_order_behind_a_mass_cancel() {
    let mut venue = Venue::new();
    venue.send(MAKER, &[mass_cancel(), order()].concat());
    venue.send(TAKER, &firm_cancel());
    assert_eq!(venue.logged(), [MAKER, MAKER, TAKER]);
}

#[test]
fn behind_a_mass_cancel_of_several_records_only_a_cancel_keeps_others_waiting() {
    let cases =
        [(order(), vec![TAKER]), (cancel(), vec![]), ([order(), cancel()].concat(), vec![])];
    for (next, passing) in cases {
        let mut venue = Venue::new();
        venue.send(MAKER, &[mass_cancel(), memo(), next].concat());
        venue.send(TAKER, &order());
        assert_eq!(venue.logged_meanwhile(), [MAKER]);
        let (session, number, _) = venue.unanswered[0];
        venue.answers.push((session, number, Stage::InSteps));
        assert_eq!(venue.logged_meanwhile(), passing);
        assert_eq!(venue.logged()[..2], [MAKER, MAKER]);
    }
}

#[test]
fn a_cancel_keeps_its_place_behind_an_order_that_has_let_others_pass() {
    let mut venue = Venue::new();
    venue.send(MAKER, &[mass_cancel(), order()].concat());
    assert_eq!(venue.logged_meanwhile(), [MAKER]);
    let (session, number, _) = venue.unanswered[0];
    venue.answers.push((session, number, Stage::InSteps));
    venue.send(TAKER, &order());
    assert_eq!(venue.logged_meanwhile(), [TAKER]);
    venue.send(MAKER, &cancel());
    venue.send(TAKER, &order());
    assert_eq!(venue.logged_meanwhile(), []);
    assert_eq!(venue.logged(), [MAKER, MAKER, TAKER]);
}

#[test]
fn a_long_mass_cancel_keeps_others_waiting_for_a_limited_time() {
    let mut venue = Venue::new();
    venue.send(MAKER, &[mass_cancel(), cancel()].concat());
    venue.send(TAKER, &order());
    assert_eq!(venue.logged_meanwhile(), [MAKER]);
    let began = venue.bench.net.time();
    for ns in (0..HOLD_UP_NS_MAX).step_by(HOLD_GAP_NS_MAX as usize).chain([HOLD_UP_NS_MAX - 1]) {
        venue.bench.net.set_time(Nanos(began.0 + ns));
        assert_eq!(venue.logged_meanwhile(), []);
    }
    venue.bench.net.set_time(Nanos(began.0 + HOLD_UP_NS_MAX));
    assert_eq!(venue.logged_meanwhile(), [TAKER]);
    assert_eq!((venue.logged(), venue.bench.gateway.counts().backlogs), (vec![MAKER], 1));
}

#[test]
fn a_stall_of_the_node_does_not_cost_the_cancel_behind_a_mass_cancel_its_place() {
    let mut venue = Venue::new();
    venue.send(MAKER, &[mass_cancel(), cancel()].concat());
    venue.send(TAKER, &order());
    assert_eq!(venue.logged_meanwhile(), [MAKER]);
    venue.bench.net.set_time(Nanos(venue.bench.net.time().0 + 2 * HOLD_UP_NS_MAX));
    assert_eq!(venue.logged_meanwhile(), []);
    assert_eq!(venue.logged(), [MAKER, TAKER]);
}

#[test]
fn a_flood_of_mass_cancels_keeps_nobody_waiting_once_it_has_exceeded_its_quota() {
    let mut venue = Venue::new();
    venue.send(MAKER, &[order().repeat(BACKLOG_QUOTA + 1), mass_cancel().repeat(50)].concat());
    assert_eq!(venue.logged_meanwhile().len(), BACKLOG_QUOTA + 2);
    venue.send(TAKER, &order());
    assert_eq!(venue.logged_meanwhile(), [TAKER]);
    assert_eq!(venue.logged(), [MAKER; 49]);
}

#[test]
fn a_held_connection_neither_times_out_nor_loses_its_input_by_hanging_up() {
    let mut venue = Venue::new();
    venue.send(MAKER, &[mass_cancel(), memo()].concat());
    venue.bench.net.hang_up(venue.conns[MAKER as usize]);
    assert_eq!(venue.logged_meanwhile(), [MAKER]);
    venue.answers.push((SessionSlot(MAKER), SeqNo(7), Stage::Answered));
    // Longer than the keep-alive allows.
    venue.bench.now.0 += 600_000_000_000;
    assert_eq!(venue.logged_meanwhile(), [TAKER], "only the silent session ends");
    assert_eq!(venue.logged(), [MAKER, MAKER], "the memo, and then the end");
}
