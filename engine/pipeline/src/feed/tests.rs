//! The agent between a scripted executor and lines that record their packets.

use super::*;
use gavel_link::{LeaseWriter, LogPosition, WatermarkWriter, lease, watermark};
use gavel_types::Index;
use gavel_wire::feed::mold::{self, PacketWriter};

const MS: u64 = 1_000_000;
const FIRST: FeedSession = FeedSession::NONE.successor(270_104, 1);
const SECOND: FeedSession = FeedSession::NONE.successor(270_105, 1);

/// Two outlets of the ITCH channel.
#[derive(Default)]
struct Heard {
    packets: [Vec<Header>; 2],
    is_full: [bool; 2],
}

impl Lines for Heard {
    fn outlets(&self, channel: FeedChannel) -> usize {
        if channel == FeedChannel::Itch { 2 } else { 0 }
    }

    fn send(&mut self, _: FeedChannel, outlet: usize, packet: &[u8]) -> bool {
        let (header, blocks) = mold::split(packet).unwrap();
        assert!(packet.len() <= mold::PACKET_BYTES_MAX);
        assert!((header.first..).zip(blocks).all(|(number, bytes)| bytes == content(number)));
        self.packets[outlet].extend((!self.is_full[outlet]).then_some(header));
        !self.is_full[outlet]
    }
}

fn content(number: u64) -> [u8; 36] {
    [number as u8; 36]
}

struct Bench {
    feed: Feed<Heard>,
    executor: Writer<FeedMessage>,
    commit: WatermarkWriter,
    lease: LeaseWriter,
}

impl Bench {
    fn new() -> Self {
        let (commit, committed) = watermark(LogPosition::default());
        let (mut lease, held) = lease();
        let plan = FeedPlan { history_messages: 4_096, ring_slots: 8_192 };
        let (links, executor) = FeedLinks::new(&plan, &Default::default(), (committed, Some(held)));
        lease.hold_until(Nanos(u64::MAX));
        Self { feed: Feed::new(links, Heard::default()), executor, commit, lease }
    }

    /// Pushes the messages `numbers` as made by record `index`; with `ends`, the session's end too.
    fn make(
        &mut self,
        index: u64,
        session: FeedSession,
        numbers: core::ops::Range<u64>,
        ends: bool,
    ) {
        let end =
            FeedMessage { index: Index(index), number: numbers.end, session, ..FeedMessage::EMPTY };
        for number in numbers {
            let mut message = FeedMessage { number, len: 36, ..end };
            message.buffer[..36].copy_from_slice(&content(number));
            self.executor.push(message);
        }
        ends.then(|| self.executor.push(end));
    }

    fn commit(&mut self, index: u64) {
        self.commit.raise(LogPosition { generation: 0, index: Index(index) });
    }

    /// Runs the agent at time `ms` until idle. Returns each outlet's packets as (first, count).
    fn run(&mut self, ms: u64) -> [Vec<(u64, u16)>; 2] {
        while self.feed.duty_cycle(Now { mono: Nanos(ms * MS), utc: Nanos(0) }) > 0 {}
        let packets = core::mem::take(&mut self.feed.lines.packets);
        packets.map(|packets| packets.iter().map(|it| (it.first, it.count)).collect())
    }

    fn ask(&self, session: FeedSession, first: u64, count: u16) -> (Rerequest, u64, u16) {
        let request = Header { session: session.name(FeedChannel::Itch), first, count };
        let mut packet = PacketWriter::default();
        let outcome = self.feed.links.histories()[0].answer(&request.bytes(), &mut packet);
        (outcome, packet.header().first, packet.header().count)
    }
}

#[test]
fn a_message_neither_leaves_nor_is_answered_before_its_commit() {
    let mut bench = Bench::new();
    bench.make(1, FIRST, 1..41, false);
    bench.make(2, FIRST, 41..43, false);
    assert_eq!(bench.run(0), [[], []]);
    bench.commit(1);
    assert_eq!(bench.run(0), [[(1, 36), (37, 4)], [(1, 36), (37, 4)]]);
    assert_eq!(bench.ask(FIRST, 39, 100), (Rerequest::Answered, 39, 2));
    assert_eq!(bench.ask(FIRST, 41, 1).0, Rerequest::Unknown);
    assert_eq!(bench.ask(SECOND, 1, 1).0, Rerequest::Unknown);
    assert_eq!(bench.ask(FIRST, 1, 0).0, Rerequest::Malformed);
}

#[test]
fn heartbeats_follow_the_last_packet_soon_and_then_come_every_second() {
    let mut bench = Bench::new();
    bench.make(1, FIRST, 1..3, false);
    bench.commit(1);
    bench.run(0);
    let beats: Vec<u64> = (1..3_000).filter(|ms| bench.run(*ms)[0] == [(3, 0)]).collect();
    assert_eq!(beats, [25, 75, 175, 375, 775, 1_575, 2_475]);
}

#[test]
fn a_standby_keeps_the_newest_messages_and_repeats_the_last_when_it_leads() {
    let mut bench = Bench::new();
    bench.lease.void();
    bench.make(1, FIRST, 1..5_001, false);
    bench.commit(1);
    assert_eq!(bench.run(0), [[], []]);
    assert_eq!(bench.ask(FIRST, 904, 1), (Rerequest::TooOld, 905, 0));
    assert_eq!(bench.ask(FIRST, 905, u16::MAX), (Rerequest::Answered, 905, 36));
    bench.lease.hold_until(Nanos(u64::MAX));
    let [sent, _] = bench.run(1);
    assert_eq!(sent[0].0, 5_001 - REPEATED_MESSAGES);
    assert_eq!(sent.iter().map(|it| u64::from(it.1)).sum::<u64>(), REPEATED_MESSAGES);
}

#[test]
fn an_outlet_without_room_delays_neither_the_other_nor_the_next_session() {
    let mut bench = Bench::new();
    bench.feed.lines.is_full[0] = true;
    bench.make(1, FIRST, 1..3, false);
    bench.commit(1);
    assert_eq!(bench.run(0), [vec![], vec![(1, 2)]]);
    bench.feed.lines.is_full = [false, true];
    bench.make(2, FIRST, 3..4, true);
    bench.make(2, SECOND, 1..2, false);
    bench.commit(2);
    let end = (4, END_OF_SESSION);
    assert_eq!(bench.run(1), [vec![(1, 3), end, end, end], vec![]]);
    assert_eq!(bench.run(21), [vec![(1, 1)], vec![]]);
}

#[test]
fn a_session_ends_after_its_last_message_and_can_still_be_asked_for() {
    let mut bench = Bench::new();
    bench.make(1, FIRST, 1..4, true);
    bench.make(1, SECOND, 1..2, false);
    bench.commit(1);
    let end = (4, END_OF_SESSION);
    assert_eq!(bench.run(0)[1], [(1, 3), end, end, end, (1, 1)]);
    assert_eq!(bench.ask(FIRST, 2, 9), (Rerequest::Answered, 2, 2));
}

#[test]
fn the_end_of_a_session_is_repeated_for_ten_seconds_also_by_a_new_primary() {
    for has_successor in [false, true] {
        let mut bench = Bench::new();
        bench.lease.void();
        bench.make(1, FIRST, 1..4, true);
        bench.make(1, SECOND, 1..1 + u64::from(has_successor), false);
        bench.commit(1);
        assert_eq!(bench.run(0), [[], []]);
        bench.lease.hold_until(Nanos(u64::MAX));
        bench.run(1);
        let is_ending =
            |ms: &u64| bench.run(*ms).iter().all(|it| it.contains(&(4, END_OF_SESSION)));
        let ends: Vec<u64> = (2..12_000).filter(is_ending).collect();
        assert_eq!((&ends[..4], ends.last()), (&[25, 75, 175, 375][..], Some(&9_675)));
    }
}
