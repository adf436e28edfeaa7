//! Tests of egress with a real report store: the exact bytes that clients receive at any reading
//! speed, while reports drop out of the windows.

mod ledger;
mod receive_times;
mod send_batch;
mod send_order;

use super::*;
use crate::resend_fetch_messages::{Answer, Fetch, Fetched};
use crate::shadow::report_store::{Found, ReportStore};
use crate::snapshot::Plain;
use crate::testing::{plan, report, sessions, uuid};
use gavel_contract::{BatchedSend, Deadline, Sent};
use gavel_journal::simulated_disk::{MemoryDisk, MemoryFiles, Random};
use gavel_link::{LogPosition, WatermarkWriter, announced, ring, watermark};
use gavel_types::{
    EstablishmentAccepted, ExecNew, ExecRestated, Index, InstrumentNotice, Listing, Name, Price,
    Product, Qty, ReportNo, RetransmitRejectCode, SeqNo, SessionSlot, Stamp, StpInstruction,
    SymbolId, Term, TerminationCode, TickTable, TradingPhase,
};
use gavel_wire::client::RetransmitRequest;
use gavel_wire::frame::split_server;
use gavel_wire::server::Reads;
use gavel_wire::server::{ServerMessage, decode};
use std::assert_matches;
use std::sync::{Arc, Mutex};

const MS: u64 = 1_000_000;
const SESSIONS: u64 = 4;

/// The connection of a session's client.
fn conn_of(session: u64) -> ConnId {
    ConnId(1 << 32 | session)
}

/// A fake socket: how many more bytes it accepts, and the bytes sent so far.
#[derive(Clone, Debug, Default)]
struct Socket {
    room: usize,
    bytes: Vec<u8>,
    /// The number of its last send, counted over all sockets.
    last_send: u64,
    /// How many of its sends were part of a batch.
    batched_sends: u64,
    /// A batch sends nothing on it.
    refuses_batches: bool,
}

#[derive(Clone, Debug)]
struct Wire(Arc<Mutex<Vec<Socket>>>);

impl Port for Wire {
    fn send(&mut self, conn: ConnId, bytes: &[u8], _: Deadline) -> Sent {
        let mut sockets = self.0.lock().unwrap();
        let sends = sockets.iter().map(|socket| socket.last_send).max().unwrap();
        let socket = &mut sockets[conn.0 as u32 as usize];
        socket.last_send = sends + 1;
        let taken = bytes.len().min(socket.room);
        socket.room -= taken;
        socket.bytes.extend_from_slice(&bytes[..taken]);
        if taken == 0 { Sent::Full } else { Sent::Bytes(taken) }
    }

    fn send_batch(&mut self, batch: &mut [BatchedSend<'_>], not_after: Deadline) {
        for send in batch {
            let at = send.conn.0 as u32 as usize;
            if self.0.lock().unwrap()[at].refuses_batches {
                continue;
            }
            self.0.lock().unwrap()[at].batched_sends += 1;
            if let Sent::Bytes(bytes) = self.send(send.conn, send.bytes, not_after) {
                send.sent_bytes = bytes;
            }
        }
    }

    fn finish(&mut self, _: ConnId) {}
}

/// A decoded message that a client received.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Got {
    Report { number: u64, resent: bool },
    Retransmission { from: u64, count: u64 },
    Reject { oldest: u64, code: RetransmitRejectCode },
    Sequence { next: u64 },
    Terminate(TerminationCode),
    Other,
}

struct Bench {
    egress: Egress<Wire>,
    wire: Wire,
    reports: Writer<Report>,
    requests: Writer<ToEgress>,
    events: Reader<FromEgress>,
    release: WatermarkWriter,
    fetches: Reader<Fetch>,
    fetched: Writer<Fetched>,
    files: MemoryFiles,
    store: ReportStore,
    /// The next report number of each session.
    next: Vec<u64>,
    index: u64,
    now: Nanos,
}

impl Bench {
    /// Each session's window holds at least 16 KiB (hundreds of reports); `plan` sizes the store.
    fn new(plan: &Plan) -> Self {
        let (reports, reports_out) = ring(4_096);
        let (requests, requests_out) = announced(ring(64));
        let (events_in, events) = ring(64);
        let (release, release_out) = watermark(LogPosition::default());
        let (fetches_in, fetches) = ring(plan.reports.pages.next_power_of_two());
        let (fetched, fetched_out) = announced(ring(plan.reports.pages.next_power_of_two()));
        let stored = FetchLinks { fetches: fetches_in, fetched: fetched_out };
        let links = EgressLinks {
            reports: reports_out,
            requests: requests_out,
            events: events_in,
            release: release_out,
            stored: (plan.reports.bytes_max > 0).then_some(stored),
            speaker: None,
        };
        let wire = Wire(Arc::new(Mutex::new(vec![Socket::default(); SESSIONS as usize])));
        let run = TermRun { term: Term(1), first_index: Index(1) };
        let start = EgressStart { sender_term: Term(1), term_runs: vec![run] };
        let egress = Egress::new(plan, links, wire.clone(), start);
        let mut files = MemoryDisk::new(4_096).files();
        let store = ReportStore::open(plan.reports, &mut files, &sessions(SESSIONS), (0, Index(0)))
            .unwrap();
        Self {
            egress,
            wire,
            reports,
            requests,
            events,
            release,
            fetches,
            fetched,
            files,
            store,
            next: vec![1; SESSIONS as usize],
            index: 0,
            now: Nanos(0),
        }
    }

    fn stamp(&mut self) -> Stamp {
        self.index += 1;
        Stamp { index: Index(self.index), term: Term(1), time: Nanos(self.index) }
    }

    fn establish(&mut self, session: u64) {
        self.establish_with(session, Reads::Reports);
    }

    fn establish_with(&mut self, session: u64, reads: Reads) {
        self.establish_reading(session, reads, false);
    }

    fn establish_reading(&mut self, session: u64, reads: Reads, receive_times: bool) {
        let conn = conn_of(session);
        self.requests.push(ToEgress::Reads { conn, reads, takes_memory: false });
        let body = EstablishmentAccepted {
            uuid: uuid(session),
            conn: conn_of(session),
            timestamp: Nanos(1),
            next_number: ReportNo(self.next[session as usize]),
            expected_seq: SeqNo(1),
            client_next_seq: SeqNo(1),
            keepalive_ms: 1_000_000,
            finished: 0,
            takes_memos: 0,
            reserved: [0, receive_times.into()],
        };
        let stamp = self.stamp();
        let slot = SessionSlot(session as u32);
        self.reports.push(Report::establishment_accepted(stamp, slot, &body));
        while self.cycle() > 0 {}
    }

    /// Produces `count` reports for a session, and passes them to egress and the report store.
    fn tell(&mut self, session: u64, count: u64) {
        for _ in 0..count {
            let stamp = self.stamp();
            let slot = SessionSlot(session as u32);
            let mut report = report(stamp, slot, self.index);
            if let Ok(ReportBody::New(ExecNew { order, exec_id })) = report.parse()
                && self.index.is_multiple_of(5)
            {
                // A report whose length depends on the schema version.
                let body = ExecRestated { order: *order, exec_id: *exec_id };
                report = Report::exec_restated(stamp, slot, &body);
            }
            report.set_received(receive_times::received_at(stamp.index));
            report.number = ReportNo(self.next[session as usize]);
            self.next[session as usize] += 1;
            self.store.gather(&report, &mut self.files, &mut Plain);
            self.reports.push(report);
            if !self.reports.has_room(1) {
                self.release();
                self.egress.take_reports(self.now);
            }
        }
    }

    fn release(&mut self) {
        self.release.raise(LogPosition { generation: 0, index: Index(self.index) });
    }

    /// Runs one duty cycle and returns its work count.
    fn cycle(&mut self) -> usize {
        self.release();
        self.now.0 += MS;
        self.egress.duty_cycle(Now { mono: self.now, utc: self.now })
    }

    /// Acts as the shadow: fills every requested page.
    fn shadow(&mut self) -> usize {
        let mut pages = 0;
        while let Some(mut fetch) = self.fetches.pop() {
            let found = self.store.fill(&mut fetch, &mut self.files, &mut Plain);
            let answer = match found {
                Found::Filled => Answer::Filled,
                Found::Gone(oldest) => Answer::Gone { oldest },
                Found::Unknown => Answer::Gone { oldest: fetch.until },
            };
            let Fetch { conn, flow, page, .. } = fetch;
            self.fetched.push(Fetched { conn, flow, page, answer });
            pages += 1;
        }
        pages
    }

    fn ask(&mut self, session: u64, from: u64, count: u64) {
        let request = RetransmitRequest {
            uuid: uuid(session),
            timestamp: Nanos(7),
            from: ReportNo(from),
            count,
        };
        self.requests.push(ToEgress::Retransmit { conn: conn_of(session), request });
    }

    fn give_room(&mut self, session: u64, bytes: usize) {
        self.wire.0.lock().unwrap()[session as usize].room += bytes;
    }

    /// Runs egress and the shadow until both are idle.
    fn settle(&mut self) {
        for session in 0..SESSIONS {
            self.give_room(session, 1 << 30);
        }
        while self.cycle() + self.shadow() > 0 {}
    }

    /// Takes and decodes the messages sent to the client so far.
    fn got(&mut self, session: u64) -> Vec<Got> {
        let bytes = std::mem::take(&mut self.wire.0.lock().unwrap()[session as usize].bytes);
        let mut rest = &bytes[..];
        let mut got = Vec::new();
        while let Some(frame) = split_server(rest).expect("frames are whole") {
            rest = &rest[frame.whole_bytes..];
            assert_eq!(frame.version, gavel_wire::frame::WRITTEN_VERSION);
            got.push(match decode(&frame).expect("every frame has a meaning") {
                ServerMessage::Sequenced(sequenced) => {
                    Got::Report { number: sequenced.number.0, resent: sequenced.poss_resend }
                }
                ServerMessage::Retransmission { next, count, timestamp, .. } => {
                    assert_eq!(timestamp, Nanos(7));
                    Got::Retransmission { from: next.0, count }
                }
                ServerMessage::RetransmitReject { oldest, code, .. } => {
                    Got::Reject { oldest: oldest.0, code }
                }
                ServerMessage::Sequence { next } => Got::Sequence { next: next.0 },
                ServerMessage::Terminate { code, .. } => Got::Terminate(code),
                _ => Got::Other,
            });
        }
        assert!(rest.is_empty(), "no half of a frame is left");
        got
    }

    /// True if the session's connection was cut off.
    fn is_cut_off(&mut self, session: u64) -> bool {
        let told: Vec<FromEgress> = core::iter::from_fn(|| self.events.pop()).collect();
        told.iter().any(
            |event| matches!(event, FromEgress::Stuck { conn, .. } if *conn == conn_of(session)),
        )
    }
}

fn reports(from: u64, until: u64, resent: bool) -> impl Iterator<Item = Got> {
    (from..until).map(move |number| Got::Report { number, resent })
}

fn small() -> Plan {
    let mut plan = plan();
    plan.session.sessions_max = SESSIONS as u32;
    plan.reports.bytes_max = 64 << 20;
    plan
}

#[test]
fn a_retransmission_reads_old_reports_from_the_store_and_new_ones_from_the_window() {
    let mut bench = Bench::new(&small());
    bench.tell(0, 5_000);
    bench.settle();
    assert!(bench.egress.windows.oldest(SessionSlot(0)) > ReportNo(2_000));
    bench.establish(0);
    bench.settle();
    bench.got(0);
    bench.ask(0, 1, 5_000);
    bench.settle();
    let mut expected = vec![Got::Retransmission { from: 1, count: 5_000 }];
    expected.extend(reports(1, 5_001, true));
    expected.push(Got::Sequence { next: 5_001 });
    assert_eq!(bench.got(0), expected);
    // Live reports continue after the retransmission.
    bench.tell(0, 3);
    bench.settle();
    assert_eq!(bench.got(0), reports(5_001, 5_004, false).collect::<Vec<_>>());
    assert_eq!(bench.egress.pages.free.len(), small().reports.pages, "every page is back");
}

#[test]
fn a_request_for_evicted_reports_is_rejected_with_the_oldest_available_number() {
    let mut plan = small();
    plan.reports.bytes_max = 256 << 10;
    let mut bench = Bench::new(&plan);
    bench.tell(0, 20_000);
    bench.establish(0);
    bench.settle();
    bench.got(0);
    bench.ask(0, 1, 10);
    bench.settle();
    let got = bench.got(0);
    let [Got::Reject { oldest, code: RetransmitRejectCode::OutOfRange }] = got[..] else {
        panic!("{got:?}")
    };
    assert!(oldest > 10_000 && oldest < 19_500, "{oldest}");
    bench.ask(0, oldest, 20_001 - oldest);
    bench.settle();
    let got = bench.got(0);
    assert_eq!(got.len() as u64, 20_001 - oldest + 2, "that one, and all behind it");
    bench.ask(0, 20_000, 2);
    bench.settle();
    assert_matches!(bench.got(0)[..], [Got::Reject { .. }], "what was not sent is not sent again");
}

#[test]
fn without_a_store_only_reports_in_the_window_can_be_retransmitted() {
    let mut plan = small();
    plan.reports.bytes_max = 0;
    let mut bench = Bench::new(&plan);
    bench.tell(0, 5_000);
    bench.establish(0);
    bench.settle();
    bench.got(0);
    bench.ask(0, 1, 10);
    bench.settle();
    let oldest = bench.egress.windows.oldest(SessionSlot(0)).0;
    let code = RetransmitRejectCode::OutOfRange;
    assert_eq!(bench.got(0), [Got::Reject { oldest, code }]);
}

#[test]
fn delayed_live_reports_have_no_gap_after_they_left_the_window() {
    let mut bench = Bench::new(&small());
    bench.tell(0, 3_000);
    bench.establish(0);
    bench.settle();
    bench.got(0);
    bench.ask(0, 1, 3_000);
    bench.wire.0.lock().unwrap()[0].room = 0;
    bench.cycle();
    bench.shadow();
    bench.cycle();
    // The client reads slowly, while far more reports are produced than the windows hold.
    for _ in 0..40 {
        bench.give_room(0, 2_000);
        bench.tell(0, 200);
        bench.cycle();
        bench.shadow();
    }
    assert!(bench.egress.windows.oldest(SessionSlot(0)) > ReportNo(9_000));
    assert!(!bench.is_cut_off(0), "its lag is not its fault");
    bench.settle();
    let got = bench.got(0);
    let mut expected = vec![Got::Retransmission { from: 1, count: 3_000 }];
    expected.extend(reports(1, 3_001, true));
    expected.push(Got::Sequence { next: 3_001 });
    expected.extend(reports(3_001, 11_001, false));
    assert_eq!(got.len(), expected.len());
    assert!(got == expected, "every report once, in order");
    // The client has caught up, so the lag limit applies again.
    assert!(!bench.egress.conns[0].is_catching_up || bench.egress.conns[0].behind.is_none());
    bench.tell(0, 1);
    bench.settle();
    assert!(!bench.egress.conns[0].is_catching_up);
}

#[test]
fn a_client_that_reads_nothing_is_disconnected_even_while_catching_up() {
    let mut bench = Bench::new(&small());
    bench.tell(0, 3_000);
    bench.establish(0);
    bench.establish(1);
    bench.settle();
    for socket in bench.wire.0.lock().unwrap().iter_mut() {
        socket.room = 0;
    }
    bench.ask(0, 1, 3_000);
    bench.cycle();
    bench.shadow();
    // Session 1 exceeds the lag limit; session 0 waits for its retransmission.
    bench.tell(1, 600);
    for _ in 0..3 {
        bench.cycle();
        bench.shadow();
    }
    assert!(bench.is_cut_off(1));
    for _ in 0..4_900 {
        bench.cycle();
        bench.shadow();
    }
    assert!(!bench.is_cut_off(0));
    for _ in 0..200 {
        bench.cycle();
        bench.shadow();
    }
    assert!(bench.is_cut_off(0), "nothing taken for five seconds");
    bench.shadow();
    bench.cycle();
    assert_eq!(bench.egress.pages.free.len(), small().reports.pages, "every page is back");
}

#[test]
fn a_slow_reader_gets_the_rest_of_its_frame_and_the_reason() {
    for (session, taken_bytes) in [(0, 7), (0, 300), (1, 300)] {
        let mut bench = Bench::new(&small());
        bench.establish(session);
        bench.settle();
        bench.got(session);
        bench.wire.0.lock().unwrap()[session as usize].room = taken_bytes;
        bench.tell(session, 5);
        bench.cycle();
        // The partly sent frame leaves the window.
        bench.tell(session, 3_000);
        bench.settle();
        assert!(bench.is_cut_off(session));
        let conn = conn_of(session);
        let code = TerminationCode::SlowReader;
        bench.requests.push(ToEgress::Close { conn, uuid: uuid(session), code });
        // The client resumes reading after three seconds, a few bytes at a time.
        for cycle in 0..3_200 {
            bench.give_room(session, if cycle < 3_000 { 0 } else { 9 });
            bench.cycle();
        }
        let got = bench.got(session);
        let whole = reports(1, got.len() as u64, false).chain([Got::Terminate(code)]);
        assert!(got.len() > 1 && got.iter().copied().eq(whole), "{got:?}");
        assert_eq!(bench.events.pop(), Some(FromEgress::Released { conn }));
    }
}

#[test]
fn a_stalled_client_loses_its_page_to_a_client_that_reads() {
    let mut plan = small();
    plan.reports.pages = 1;
    let mut bench = Bench::new(&plan);
    for session in 0..2 {
        bench.tell(session, 3_000);
        bench.establish(session);
    }
    bench.settle();
    for session in 0..2 {
        bench.got(session);
        bench.wire.0.lock().unwrap()[session as usize].room = 0;
    }
    bench.ask(0, 1, 3_000);
    bench.cycle();
    bench.shadow();
    bench.cycle();
    bench.ask(1, 1, 3_000);
    // Session 0 stalls in the middle of a frame while it holds the only page.
    bench.give_room(0, 1_001);
    for _ in 0..400 {
        bench.give_room(1, 100_000);
        bench.cycle();
        bench.shadow();
    }
    let got = bench.got(1);
    assert_eq!(got.len(), 3_002, "the reader has it all");
    bench.settle();
    let mut expected = vec![Got::Retransmission { from: 1, count: 3_000 }];
    expected.extend(reports(1, 3_001, true));
    expected.push(Got::Sequence { next: 3_001 });
    assert!(bench.got(0) == expected, "and the slow one too, in the end, each byte once");
}

#[test]
fn a_released_connection_returns_its_page_whether_held_or_being_filled() {
    for held in [false, true] {
        let mut bench = Bench::new(&small());
        bench.tell(0, 3_000);
        bench.establish(0);
        bench.settle();
        bench.wire.0.lock().unwrap()[0].room = 0;
        bench.ask(0, 1, 3_000);
        bench.cycle();
        if held {
            bench.shadow();
            bench.cycle();
        }
        let uuid = uuid(0);
        let code = TerminationCode::Finished;
        bench.requests.push(ToEgress::Close { conn: conn_of(0), uuid, code });
        for _ in 0..12_000 {
            bench.cycle();
        }
        let told: Vec<FromEgress> = core::iter::from_fn(|| bench.events.pop()).collect();
        assert!(told.contains(&FromEgress::Released { conn: conn_of(0) }));
        bench.shadow();
        bench.cycle();
        assert_eq!(bench.egress.pages.free.len(), small().reports.pages);
    }
}

#[test]
fn a_heartbeat_goes_out_while_old_reports_are_looked_for() {
    let mut bench = Bench::new(&small());
    bench.tell(0, 3_000);
    bench.establish(0);
    bench.settle();
    bench.got(0);
    bench.ask(0, 1, 10);
    bench.cycle();
    // The shadow does not answer for a long time.
    bench.now.0 += 1_000_000 * MS;
    for _ in 0..10 {
        bench.cycle();
    }
    assert_eq!(bench.got(0), [Got::Sequence { next: 3_001 }]);
    bench.tell(0, 2);
    bench.cycle();
    assert_eq!(bench.got(0), reports(3_001, 3_003, false).collect::<Vec<_>>(), "and what is new");
    bench.settle();
    assert_eq!(bench.got(0).len(), 12);
}

/// With random reads, requests and shadow delays, each client is either disconnected or gets its
/// live reports once and in order, and each retransmission complete, in order and flagged.
#[test]
fn reports_arrive_once_and_in_order_under_random_reads_and_requests() {
    for seed in 0..150 {
        let mut random = Random::new(seed);
        let mut plan = small();
        plan.reports.pages = 1 << random.below(3);
        plan.retransmit.lag_max_bytes = 1 << 30;
        let mut bench = Bench::new(&plan);
        let mut asked = vec![None; SESSIONS as usize];
        let mut first = vec![0; SESSIONS as usize];
        for session in 0..SESSIONS {
            bench.tell(session, random.below(3_000) as u64);
            first[session as usize] = bench.next[session as usize];
            bench.establish(session);
        }
        for _ in 0..150 {
            let session = random.below(SESSIONS as usize) as u64;
            let at = session as usize;
            match random.below(6) {
                0 => {
                    let count = random.below(300) as u64;
                    bench.tell(session, count);
                }
                1 if asked[at].is_none() => {
                    // Request only reports from before this connection; they count as sent.
                    let end = first[at];
                    let from = 1 + random.below(end as usize) as u64;
                    let count = random.below((end - from + 1) as usize) as u64;
                    if count > 0 {
                        bench.ask(session, from, count);
                        asked[at] = Some((from, count));
                    }
                }
                2 => drop(bench.shadow()),
                _ => {
                    let bytes = [1, 50, 1_000, 40_000][random.below(4)];
                    bench.give_room(session, bytes);
                    bench.cycle();
                }
            }
        }
        bench.settle();
        for session in 0..SESSIONS {
            let at = session as usize;
            if bench.egress.conns[at].state != LinkState::Open {
                continue; // Disconnected, because a partly sent frame left the window.
            }
            let got = bench.got(session);
            let live: Vec<Got> = got
                .iter()
                .copied()
                .filter(|g| matches!(g, Got::Report { resent: false, .. }))
                .collect();
            let expected: Vec<Got> = reports(first[at], bench.next[at], false).collect();
            assert!(live == expected, "seed {seed}, session {session}: the live flow");
            let again: Vec<Got> = got
                .iter()
                .copied()
                .filter(|g| matches!(g, Got::Report { resent: true, .. }))
                .collect();
            let expected: Vec<Got> = asked[at]
                .map_or(vec![], |(from, count)| reports(from, from + count, true).collect());
            assert!(again == expected, "seed {seed}, session {session}: {:?}", asked[at]);
        }
        assert_eq!(bench.egress.pages.free.len(), plan.reports.pages, "seed {seed}");
    }
}

#[test]
fn retransmissions_share_a_budget_and_a_live_report_does_not_wait_for_them() {
    let mut plan = small();
    plan.retransmit.pool_bytes = 8 << 20;
    plan.retransmit.chunk_bytes = 64 << 10;
    let mut bench = Bench::new(&plan);
    (0..3).for_each(|session| bench.tell(session, 5_000));
    (0..4).for_each(|session| bench.establish(session));
    bench.settle();
    (0..4).for_each(|session| _ = bench.got(session));
    (0..3).for_each(|session| bench.ask(session, 1, 5_000));
    // The first turns are short, because they begin with the Retransmission message.
    bench.cycle();
    (0..3).for_each(|session| _ = bench.got(session));
    bench.tell(3, 1);
    bench.cycle();
    assert_eq!(bench.got(3), reports(1, 2, false).collect::<Vec<_>>());
    let served = |bench: &mut Bench| [0, 1, 2].map(|session| bench.got(session).len() > 1);
    let passed_over = served(&mut bench).iter().position(|is_served| !is_served).unwrap();
    bench.cycle();
    assert!(served(&mut bench)[passed_over]);
}

fn halt() -> InstrumentNotice {
    InstrumentNotice {
        tick: Price(1),
        price_min: Price(1),
        price_max: Price(1),
        lot: Qty(1),
        qty_max: Qty(1),
        protection: Price(0),
        symbol: SymbolId(1),
        qty_scale: 0,
        stp: StpInstruction::Allow,
        phase: TradingPhase::Halt,
        listing: Listing::Listed,
        name: Name::cut("A"),
    }
}

#[test]
fn a_live_definition_has_the_length_of_its_clients_version() {
    for (reads, expected) in [(Reads::Notices, (3, 152)), (Reads::OrdersAndMoney, (4, 542))] {
        let mut bench = Bench::new(&small());
        bench.establish_with(0, reads);
        bench.settle();
        bench.got(0);
        let product =
            Product { ticks: TickTable::built_in("rts11-1").unwrap(), ..Product::default() };
        for part in halt().parts(&product, bench.stamp(), SessionSlot(0)) {
            bench.reports.push(Report { number: ReportNo(1), ..part });
        }
        bench.settle();
        let bytes = bench.wire.0.lock().unwrap()[0].bytes.clone();
        assert_eq!((split_server(&bytes).unwrap().unwrap().version, bytes.len()), expected);
    }
}
