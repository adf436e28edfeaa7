//! The log has the order of arrival, whatever a firm does to gain a place.

use super::*;
use gavel_types::{
    Account, InstrumentQuery, MassAction, MassActionScope, MassActionType, MassQuote, NewOrder,
    Price, Qty, QuoteEntry, QuoteSide, Random, Side,
};

pub(super) fn frame(encode: impl FnOnce(&mut [u8]) -> usize) -> Vec<u8> {
    let mut bytes = [0; MAX_CLIENT_FRAME_BYTES];
    let length = encode(&mut bytes);
    bytes[..length].into()
}

pub(super) fn order() -> Vec<u8> {
    let order = NewOrder::limit(ClOrdId(1), SymbolId(1), Side::Buy, Qty(1), Price(1));
    frame(|out| client::encode_new_order(&order, Nanos(0), out))
}

pub(super) fn firms<const N: usize>() -> (Bench, [ConnId; N]) {
    let mut bench = Bench::paced();
    let conns = core::array::from_fn(|slot| bench.client(slot as u32));
    (bench, conns)
}

/// Runs the gateway until it is idle, and returns the session of each command.
fn logged(bench: &mut Bench) -> Vec<u32> {
    (0..100).flat_map(|_| bench.round(2)).map(|command| command.session.0).collect()
}

#[test]
fn neither_slot_nor_age_nor_many_sessions_gain_a_place() {
    let (mut bench, conns) = firms::<40>();
    for first in 0..40 {
        let senders: Vec<u32> = (0..40).map(|nth| (first + 7 * nth) % 40).collect();
        senders.iter().for_each(|slot| _ = bench.net.deliver(conns[*slot as usize], &order()));
        assert_eq!(logged(&mut bench), senders);
    }
}

#[test]
fn an_earlier_message_reserves_no_place_for_the_next() {
    let (mut bench, [sly, honest]) = firms();
    let heartbeat = frame(|out| client::encode_sequence(SeqNo(1), out));
    for (earlier, expected) in [(heartbeat, &[1, 0][..]), (order(), &[0, 1, 0])] {
        bench.net.deliver(sly, &earlier);
        bench.net.deliver(honest, &order());
        bench.net.deliver(sly, &order());
        assert_eq!(logged(&mut bench), expected);
    }
}

#[test]
fn an_order_that_is_sent_in_parts_arrives_with_its_last_byte() {
    let (mut bench, [sly, honest]) = firms();
    for split in 1..order().len() {
        bench.net.deliver(sly, &order()[..split]);
        if split % 2 == 0 {
            bench.round(2);
        }
        bench.net.deliver(honest, &order());
        bench.net.deliver(sly, &order()[split..]);
        assert_eq!(logged(&mut bench), [1, 0]);
    }
}

#[test]
fn an_unfinished_order_holds_up_nobody() {
    let (mut bench, [sly, honest]) = firms();
    bench.net.deliver(sly, &order()[..20]);
    bench.net.deliver(honest, &order());
    assert_eq!(bench.round(2).len(), 1);
}

#[test]
fn hanging_up_cancels_no_order_before_an_earlier_one_can_trade_with_it() {
    let (mut bench, [sly, takers @ ..]) = firms::<21>();
    takers.iter().for_each(|taker| _ = bench.net.deliver(*taker, &order().repeat(50)));
    bench.net.hang_up(sly);
    let mut commands = (0..100).flat_map(|_| bench.round(2));
    assert_eq!(commands.position(|it| it.kind == CommandKind::Disconnect.code()), Some(1_000));
}

#[test]
fn a_quick_reconnect_does_not_overtake_the_end_of_the_last_connection() {
    let (mut bench, [old, other]) = firms();
    bench.net.hang_up(old);
    bench.net.establish(bench.net.connect(2), 0, 1, LastReport::default());
    bench.net.deliver(other, &order()[..1]);
    let kinds: Vec<_> = (0..3).flat_map(|_| bench.round(2)).map(|it| it.kind).collect();
    assert_eq!(kinds, [CommandKind::Disconnect.code(), CommandKind::Establish.code()]);
}

#[test]
fn a_quick_reconnect_does_not_overtake_an_end_behind_an_unread_order() {
    let (mut bench, [old]) = firms();
    bench.net.deliver(old, &order());
    bench.net.hang_up(old);
    bench.net.establish(bench.net.connect(1), 0, 1, LastReport::default());
    bench.net.set_cutoff(Some(bench.net.time()));
    bench.net.set_time(Nanos(1_000));
    let mut kinds: Vec<_> = bench.round(2).iter().map(|it| it.kind).collect();
    bench.net.set_cutoff(None);
    kinds.extend((0..3).flat_map(|_| bench.round(2)).map(|it| it.kind));
    assert_eq!(kinds[1..], [CommandKind::Disconnect.code(), CommandKind::Establish.code()]);
}

#[test]
fn an_order_does_not_wait_for_a_crowd_of_logons() {
    let (mut bench, [firm]) = firms();
    (1..=20).for_each(|slot| bench.net.negotiate(bench.net.connect(slot), slot.into()));
    assert!(bench.round(2).len() < 10);
    bench.net.deliver(firm, &order());
    assert_eq!(bench.round(2)[0].kind, CommandKind::NewOrder.code());
}

#[test]
fn a_pause_within_a_cycle_times_out_only_the_silent_firm() {
    let (mut bench, [busy, _silent]) = firms();
    let resumed = Nanos(bench.now.0 + 3_600_000_000_000);
    bench.net.set_time(resumed);
    bench.net.deliver(busy, &order());
    assert_eq!(bench.round(2).len(), 1);
    bench.now = resumed;
    let kinds: Vec<_> = (0..100).flat_map(|_| bench.round(2)).map(|it| it.kind).collect();
    assert_eq!(kinds, [CommandKind::Disconnect.code()]);
}

#[test]
fn an_order_after_the_cutoff_waits_and_keeps_the_thread_awake() {
    let (mut bench, [first, second]) = firms();
    bench.net.set_cutoff(Some(bench.net.deliver(first, &order())));
    bench.net.deliver(second, &order());
    assert_eq!(logged(&mut bench), [0]);
    assert_eq!(bench.gateway.duty_cycle(Now { mono: bench.now, utc: bench.now }), 1);
    bench.net.set_cutoff(None);
    assert_eq!(logged(&mut bench), [1]);
}

#[test]
fn a_burst_keeps_its_place_up_to_the_quota_and_each_excess_is_counted() {
    let (mut bench, [loud, quiet]) = firms();
    for (burst, backlogs) in [(BACKLOG_QUOTA, 0), (BACKLOG_QUOTA + 1, 1), (5_000, 2), (3, 2)] {
        bench.net.deliver(loud, &order().repeat(burst));
        bench.net.deliver(quiet, &order());
        let log = logged(&mut bench);
        assert_eq!(log.len(), burst + 1);
        assert_eq!(log.iter().position(|it| *it == 1), Some(burst.min(BACKLOG_QUOTA)));
        assert_eq!(bench.gateway.counts().backlogs, backlogs);
    }
}

#[test]
fn a_costly_query_costs_the_next_query_its_place_but_no_order() {
    let list = InstrumentQuery { request_id: 1, symbol: None, subscribes: None };
    let list = frame(|out| encode_market_data(&list.logged(), out));
    let cases = [(order(), 2), (order().repeat(100), BACKLOG_QUOTA), (list.repeat(9), 1)];
    for (behind, ahead) in cases {
        let (mut bench, [asking, other]) = firms();
        bench.net.deliver(asking, &list);
        bench.net.deliver(asking, &behind);
        bench.net.deliver(other, &order());
        assert_eq!(logged(&mut bench).iter().position(|it| *it == 1), Some(ahead));
    }
}

/// A market maker, which has the session 0, and another firm.
pub(super) fn maker_and_taker() -> (Bench, [ConnId; 2]) {
    let (mut bench, conns) = firms();
    bench.gateway.conns.at(0).messages = decode::MessageSet::FirmQueries;
    (bench, conns)
}

fn longest_mass_quote() -> Vec<u8> {
    let entry = QuoteEntry::new(SymbolId(1), QuoteSide::CANCEL, QuoteSide::CANCEL);
    let asked = MassQuote { quote_id: 1, ..MassQuote::default() };
    frame(|out| client::encode_mass_quote(&asked, &[entry; 100], out))
}

#[test]
fn a_refresh_and_a_cancel_of_quotes_keep_their_places_behind_mass_quotes() {
    let all = MassAction {
        cl_ord_id: ClOrdId(1),
        symbol: SymbolId(0),
        account: Account(0),
        action: MassActionType::CancelOrders,
        scope: MassActionScope::AllOrders,
        side: 0,
        reserved: [0; 5],
    };
    let (mut bench, [maker, taker]) = maker_and_taker();
    bench.net.deliver(maker, &longest_mass_quote().repeat(4));
    bench.net.deliver(maker, &frame(|out| client::encode_quote_cancel(&all, out)));
    bench.net.deliver(taker, &order());
    let records_of_quotes = 4 * 51;
    assert_eq!(logged(&mut bench).iter().position(|it| *it == 1), Some(records_of_quotes + 1));
}

#[test]
fn a_flood_of_mass_quotes_leaves_every_other_cycle_short() {
    let (mut bench, [maker, taker]) = maker_and_taker();
    bench.net.deliver(taker, &order());
    bench.net.deliver(maker, &longest_mass_quote().repeat(40));
    let taken = Vec::from_iter((0..20).map(|_| bench.round(2).len()));
    assert!(taken[6..].windows(2).all(|pair| pair.contains(&0)), "{taken:?}");
    assert!(taken[6..].contains(&51), "{taken:?}");
}

#[test]
fn a_flood_pauses_for_one_cycle_after_a_quiet_clients_order() {
    let (mut bench, [loud, quiet]) = maker_and_taker();
    bench.net.deliver(loud, &order().repeat(4_000));
    for _ in 0..8 {
        assert!(!bench.round(2).is_empty(), "a flood alone has every cycle");
    }
    for _ in 0..3 {
        bench.net.deliver(quiet, &order());
        assert!(bench.round(2).len() > 1, "a flood has a share of a cycle that others use");
    }
    let is_empty = [(); 4].map(|()| bench.round(2).is_empty());
    assert_eq!(is_empty, [true, false, false, false]);
}

#[test]
fn a_flood_of_heartbeats_counts_against_the_quota() {
    let (mut bench, [loud, quiet]) = firms();
    bench.net.deliver(loud, &frame(|out| client::encode_sequence(SeqNo(1), out)).repeat(5_000));
    bench.net.deliver(quiet, &order());
    let rounds = CANCEL_QUOTA / QUANTUM_MAX + 1;
    assert_eq!((0..rounds).flat_map(|_| bench.round(2)).count(), 1);
}

#[test]
fn a_backlogged_firm_is_served_while_others_use_up_every_cycle() {
    let (mut bench, [loud, others @ ..]) = firms::<41>();
    bench.net.deliver(loud, &order().repeat(1_000));
    others.iter().for_each(|other| _ = bench.net.deliver(*other, &order().repeat(60)));
    for _ in 0..8 {
        assert!(bench.round(2).iter().any(|command| command.session == SessionSlot(0)));
    }
}

/// The reference is a list of the waiting orders, oldest first. Only the firm 0 exceeds its quota.
#[test]
fn no_order_of_a_firm_within_its_quota_is_overtaken_in_random_flows() {
    for seed in 0..30 {
        let mut random = Random::new(seed);
        let (mut bench, conns) = firms::<24>();
        let mut waiting: Vec<(usize, Nanos)> = Vec::new();
        for step in 0.. {
            for _ in 0..if step < 60 { random.below(12) } else { 0 } {
                let firm = random.index(conns.len());
                let backlog = waiting.iter().filter(|it| it.0 == firm).count();
                let room = if firm == 0 { 300 } else { BACKLOG_QUOTA - backlog };
                if let count @ 1.. = random.index(room + 1) {
                    let arrived = bench.net.deliver(conns[firm], &order().repeat(count));
                    waiting.extend(core::iter::repeat_n((firm, arrived), count));
                }
            }
            for command in bench.round(random.pick(&[1, 2, 2, 20])) {
                let leader_state = waiting.iter().position(|it| it.0 == command.session.0 as usize);
                let leader_state = leader_state.expect("each order is logged once");
                assert!(waiting[..leader_state].iter().all(|it| it.0 == 0), "seed {seed}");
                assert_eq!(command.received, waiting.remove(leader_state).1);
            }
            if step >= 60 && waiting.is_empty() {
                break;
            }
            assert!(step < 10_000, "seed {seed} leaves orders unserved");
        }
        assert_eq!(bench.gateway.counts().late_arrivals, 0);
    }
}
