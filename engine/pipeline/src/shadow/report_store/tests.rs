//! Tests of the report store against a model: a list of every frame of each session.

use super::resend_reads::Found;
use super::*;
use crate::resend_fetch_messages::{Fetch, Flow, Page};
use crate::snapshot::Plain;
use crate::testing::{report, uuid};
use gavel_contract::StoreFaultKind;
use gavel_journal::simulated_disk::{MemoryDisk, MemoryFiles, Random};
use gavel_session::Session;
use gavel_types::{ConnId, Nanos, Stamp, Term};
use gavel_wire::server::Reads;
use gavel_wire::server::Stamps;

const PLAN: ReportStorePlan =
    ReportStorePlan { bytes_max: 1 << 30, gather_bytes_max: 1 << 20, pages: 1 };

/// A store, the model of its content, and the session table that a machine would have.
struct Bench {
    disk: MemoryDisk,
    files: MemoryFiles,
    store: ReportStore,
    sessions: Vec<Session>,
    /// By slot: every frame, from number 1.
    said: Vec<Vec<Vec<u8>>>,
    index: u64,
    page: Option<alloc::boxed::Box<Page>>,
}

impl Bench {
    fn new(plan: ReportStorePlan, sessions: u64) -> Self {
        let disk = MemoryDisk::new(4_096);
        let mut files = disk.files();
        let sessions = crate::testing::sessions(sessions);
        let store = ReportStore::open(plan, &mut files, &sessions, (0, Index(0))).unwrap();
        let said = sessions.iter().map(|_| Vec::new()).collect();
        Self { disk, files, store, sessions, said, index: 0, page: Some(Page::new()) }
    }

    /// Produces one report for the session.
    fn tell(&mut self, slot: usize) {
        self.index += 1;
        let stamp = Stamp { index: Index(self.index), term: Term(1), time: Nanos(self.index) };
        let mut report = report(stamp, SessionSlot(slot as u32), self.index);
        report.number = self.sessions[slot].next_number;
        self.sessions[slot].next_number.0 += 1;
        let mut frame = [0; MAX_SERVER_FRAME_BYTES];
        let envelope = STAMPS.envelope(stamp.index);
        let bytes = server::encode_report(&[report], &envelope, &mut frame);
        server::reenvelope(&mut frame[..bytes], &envelope, true);
        self.said[slot].push(frame[..bytes].to_vec());
        self.store.gather(&report, &mut self.files, &mut Plain);
    }

    fn fetch(&mut self, slot: usize, from: u64, until: u64) -> (Found, Vec<u8>) {
        let mut fetch = Fetch {
            conn: ConnId(1),
            flow: Flow::Resend,
            slot: SessionSlot(slot as u32),
            uuid: uuid(slot as u64),
            from: ReportNo(from),
            until: ReportNo(until),
            begun: Index(0),
            released: Index(self.index),
            reads: Reads::Reports,
            reads_receive_times: false,
            stamps: STAMPS,
            page: self.page.take().unwrap(),
        };
        let found = self.store.fill(&mut fetch, &mut self.files, &mut Plain);
        let mut bytes = Vec::new();
        if found == Found::Filled {
            assert_eq!(fetch.page.first, ReportNo(from));
            assert!(fetch.page.end > fetch.page.first && fetch.page.end.0 <= until);
            bytes = fetch.page.frames().to_vec();
            let frames = &self.said[slot][from as usize - 1..fetch.page.end.0 as usize - 1];
            assert!(bytes == frames.concat(), "session {slot} from {from}");
        }
        self.page = Some(fetch.page);
        (found, bytes)
    }

    /// Fetches all stored reports of a session, page by page; returns the oldest number.
    fn fetch_all(&mut self, slot: usize) -> u64 {
        let next = self.sessions[slot].next_number.0;
        let oldest = self.store.histories[slot].oldest().0;
        let mut from = oldest;
        while from < next {
            let (found, bytes) = self.fetch(slot, from, next);
            assert_eq!(found, Found::Filled, "session {slot}, {from} of {next}");
            let mut rest = &bytes[..];
            while !rest.is_empty() {
                let length = u32::from_be_bytes(*rest.first_chunk::<4>().unwrap());
                rest = &rest[length as usize..];
                from += 1;
            }
        }
        if oldest > 1 {
            assert_eq!(self.fetch(slot, oldest - 1, next).0, Found::Gone(ReportNo(oldest)));
        }
        assert_eq!(self.fetch(slot, next, next + 1).0, Found::Unknown);
        oldest
    }

    fn settle(&mut self) -> u64 {
        self.store.settle(&mut self.files, &mut Plain).unwrap()
    }

    /// Reopens the store as after a restart from a snapshot of `sessions`.
    fn reopen(&mut self, sessions: Vec<Session>, last: u64) {
        for (said, session) in self.said.iter_mut().zip(&sessions) {
            said.truncate(session.next_number.0 as usize - 1);
        }
        self.files = self.disk.files();
        self.store = ReportStore::open(
            self.store.plan,
            &mut self.files,
            &sessions,
            (last, Index(self.index)),
        )
        .unwrap();
        self.sessions = sessions;
    }
}

const STAMPS: Stamps = Stamps::alone(Term(3), Index(1_000_000));

#[test]
fn a_reader_finds_a_report_by_its_number_or_by_its_record() {
    use super::admin_api_reads::ReportsFrom::{After, Number};
    let mut bench = Bench::new(PLAN, 2);
    (0..3_000).for_each(|n| bench.tell(n % 2));
    let mut read = |from| bench.store.read((SessionSlot(1), from), &mut bench.files, &mut Plain);
    assert_eq!((read(Number(ReportNo(1_501))), read(After(Index(3_000)))), (None, None));
    for number in 1..=1_500 {
        let found = read(Number(ReportNo(number))).unwrap();
        assert!((found.first.0..found.end.0).contains(&number));
        assert!(read(After(Index(2 * number - 1))) == Some(found), "report {number}");
    }
    let first = read(Number(ReportNo(1))).unwrap();
    let length = |frames: &[Vec<u8>]| frames.iter().map(Vec::len).sum::<usize>();
    assert!(first.end.0 < 1_500, "it is a chunk on the disk");
    assert_eq!(first.frames.len(), length(&bench.said[1][..first.end.0 as usize - 1]));
}

#[test]
fn every_report_can_be_fetched_from_disk_or_from_the_buffer() {
    let mut bench = Bench::new(PLAN, 3);
    for n in 0..3_000 {
        bench.tell(if n % 10 == 0 { 1 } else { 0 });
    }
    assert!(bench.store.disk_bytes() > 100_000, "chunks that are full are written");
    assert_eq!((bench.fetch_all(0), bench.fetch_all(1), bench.fetch_all(2)), (1, 1, 1));
    let last = bench.settle();
    assert_eq!(last, 1);
    assert_eq!((bench.fetch_all(0), bench.fetch_all(1)), (1, 1));
    // Any range, within one page.
    for from in [1, 2, 299, 700, 2_699] {
        let (found, bytes) = bench.fetch(0, from, from + 2);
        assert_eq!((found, bytes.len()), (Found::Filled, 2 * bench.said[0][0].len()));
    }
}

#[test]
fn reopening_the_store_removes_files_newer_than_the_snapshot() {
    let mut bench = Bench::new(PLAN, 2);
    for _ in 0..1_000 {
        bench.tell(0);
    }
    bench.tell(1);
    let last = bench.settle();
    let then = bench.sessions.clone();
    for _ in 0..1_000 {
        bench.tell(0);
    }
    let later = bench.settle();
    assert!(later > last);
    bench.reopen(then, last);
    assert_eq!((bench.fetch_all(0), bench.fetch_all(1)), (1, 1));
    let names = bench.disk.file_names();
    assert!(names.iter().all(|name| *name <= FileName::Reports(last)), "{names:?}");
    // The reopened store accepts new reports without a gap.
    for _ in 0..500 {
        bench.tell(0);
    }
    assert_eq!(bench.fetch_all(0), 1);
}

#[test]
fn the_store_evicts_its_oldest_reports_to_stay_within_its_size_limit() {
    let plan = ReportStorePlan { bytes_max: 400_000, ..PLAN };
    let mut bench = Bench::new(plan, 2);
    bench.tell(1);
    let mut last = 0;
    for n in 0..20_000 {
        bench.tell(0);
        if n % 1_000 == 0 {
            last = bench.settle();
        }
        assert!(bench.store.disk_bytes() <= plan.bytes_max);
    }
    let on_disk: usize = bench
        .disk
        .file_names()
        .iter()
        .map(|name| bench.disk.file_bytes(*name).unwrap().len())
        .sum();
    assert_eq!(on_disk as u64, bench.store.disk_bytes());
    let oldest = bench.fetch_all(0);
    assert!(oldest > 10_000 && oldest < 18_500, "{oldest}");
    assert_eq!(bench.fetch(1, 1, 2).0, Found::Gone(ReportNo(2)), "old is old, also for the quiet");
    assert!(last > 0);
}

#[test]
fn many_quiet_sessions_are_bounded_in_memory_and_on_the_disk() {
    let plan = ReportStorePlan { gather_bytes_max: 10_000, bytes_max: 1 << 20, pages: 1 };
    let mut bench = Bench::new(plan, 200);
    for n in 0..40_000 {
        bench.tell(n % 200);
        assert!(bench.store.gathered_bytes <= plan.gather_bytes_max);
    }
    let chunks: usize = bench.store.histories.iter().map(|history| history.chunks.len()).sum();
    assert!(chunks as u64 <= plan.bytes_max / CHUNK_WEIGHT_MIN, "the index is bounded: {chunks}");
    for slot in [0, 7, 199] {
        bench.fetch_all(slot);
    }
}

#[test]
fn a_renegotiated_session_does_not_inherit_stored_reports() {
    let mut bench = Bench::new(PLAN, 2);
    for _ in 0..100 {
        bench.tell(0);
    }
    bench.settle();
    // The session expires, and the same id is negotiated again.
    bench.sessions[0].next_number = ReportNo(1);
    bench.said[0].clear();
    bench.store.begin(SessionSlot(0), uuid(0));
    assert_eq!(bench.fetch(0, 50, 60).0, Found::Unknown);
    let last = bench.settle();
    bench.reopen(bench.sessions.clone(), last);
    assert_eq!(bench.fetch(0, 50, 60).0, Found::Unknown, "the earlier life stays forgotten");
    for _ in 0..10 {
        bench.tell(0);
    }
    let last = bench.settle();
    bench.reopen(bench.sessions.clone(), last);
    assert_eq!(bench.fetch_all(0), 1);
    assert_eq!(bench.said[0].len(), 10);
}

#[test]
fn a_damaged_chunk_is_detected_and_dropped_with_all_older_ones() {
    let mut bench = Bench::new(PLAN, 1);
    for _ in 0..5_000 {
        bench.tell(0);
    }
    bench.settle();
    let chunks = bench.store.histories[0].chunks.clone();
    assert!(chunks.len() > 5);
    let bad = chunks[2];
    bench.disk.flip_file_bit(FileName::Reports(bad.file), bad.offset_bytes + 500, 3);
    assert_eq!(bench.fetch(0, 1, 5_000).0, Found::Filled);
    let after = bad.end();
    assert_eq!(bench.fetch(0, bad.first.0, 5_000).0, Found::Gone(after));
    assert!(bench.store.take_fault().unwrap().1.contains("damaged"));
    assert_eq!(bench.fetch_all(0), after.0);
}

#[test]
fn a_full_disk_drops_the_oldest_file_first_and_then_new_reports() {
    let plan = ReportStorePlan { bytes_max: 1 << 20, ..PLAN };
    let mut bench = Bench::new(plan, 1);
    for _ in 0..8_000 {
        bench.tell(0);
    }
    assert!(bench.store.files.len() >= 6);
    let oldest = bench.store.histories[0].oldest();
    // The disk is full once, and nothing may wait: removing the oldest file frees space.
    bench.store.plan.gather_bytes_max = 0;
    bench.disk.fail_file_call_after(0, StoreFaultKind::Full);
    bench.store.flush_all(&mut bench.files, &mut Plain);
    assert!(bench.store.histories[0].oldest() > oldest);
    assert_eq!(bench.store.take_fault().unwrap().0, 1);
    bench.fetch_all(0);
    // The disk stays full: reports that cannot wait are lost, and the loss is reported.
    bench.store.plan.gather_bytes_max = PAGE_BYTES + 1_024;
    bench.disk.set_files_full(true);
    for _ in 0..2_000 {
        bench.tell(0);
    }
    let (sessions, why) = bench.store.take_fault().unwrap();
    assert!(sessions > 0 && !why.is_empty());
    assert!(bench.fetch_all(0) > oldest.0);
    bench.disk.set_files_full(false);
    for _ in 0..2_000 {
        bench.tell(0);
    }
    bench.fetch_all(0);
    let last = bench.settle();
    bench.reopen(bench.sessions.clone(), last);
    bench.fetch_all(0);
}

#[test]
fn reports_covered_by_a_failed_sync_are_dropped() {
    let mut bench = Bench::new(PLAN, 2);
    for _ in 0..1_000 {
        bench.tell(0);
    }
    bench.tell(1);
    bench.settle();
    for _ in 0..1_000 {
        bench.tell(0);
    }
    bench.store.flush_all(&mut bench.files, &mut Plain);
    bench.disk.fail_file_call_after(0, StoreFaultKind::Io);
    bench.store.settle(&mut bench.files, &mut Plain).unwrap_err();
    assert_eq!(bench.fetch_all(1), 1, "its reports were synced before");
    assert_eq!(bench.store.histories[0].oldest(), ReportNo(2_001));
    bench.tell(0);
    let last = bench.settle();
    bench.reopen(bench.sessions.clone(), last);
    assert_eq!((bench.fetch_all(0), bench.fetch_all(1)), (2_001, 1));
}

/// Random reports, snapshots, host crashes and faults at any call. Fetched reports always match the
/// model and run without a gap up to the newest. Without faults they are complete.
#[test]
fn fetched_reports_match_the_model_under_random_faults_and_crashes() {
    for seed in 0..150 {
        let mut random = Random::new(seed);
        let faulty = random.one_in(2);
        let bytes_max = if random.one_in(2) { 150_000 } else { 1 << 30 };
        let gather_bytes_max = if random.one_in(2) { 5_000 } else { 1 << 20 };
        let mut bench = Bench::new(ReportStorePlan { bytes_max, gather_bytes_max, pages: 1 }, 3);
        // The durable snapshots: their sessions and their last report file.
        let mut snapshots = vec![(bench.sessions.clone(), 0)];
        for round in 0..12 {
            bench.store.packs_deltas = round % 3 == 0;
            if faulty && random.one_in(2) {
                let kind = [StoreFaultKind::Full, StoreFaultKind::Io][random.below(2)];
                bench.disk.fail_file_call_after(random.below(12) as u64, kind);
            }
            for _ in 0..random.below(900) {
                let slot = if random.one_in(5) { random.below(3) } else { 0 };
                bench.tell(slot);
            }
            if random.one_in(2)
                && let Ok(last) = bench.store.settle(&mut bench.files, &mut Plain)
            {
                snapshots.push((bench.sessions.clone(), last));
            }
            for slot in 0..3 {
                // Do not fetch in runs with faults, which could also hit a read.
                let fetchable = !faulty;
                let complete = bytes_max > 1 << 20 && fetchable;
                if fetchable {
                    let oldest = bench.fetch_all(slot);
                    assert!(!complete || oldest == 1, "seed {seed}: from {oldest}");
                }
            }
            if random.one_in(3) {
                bench.disk.fail_file_call_after(u64::MAX, StoreFaultKind::Io);
                bench.disk = bench.disk.crash(random.word());
                // Restart from the newest snapshot or an older one; any newer ones are discarded.
                let at = snapshots.len() - 1 - random.below(snapshots.len().min(2));
                snapshots.truncate(at + 1);
                let (sessions, last) = snapshots[at].clone();
                bench.reopen(sessions, last);
                bench.files.sync_directory().unwrap();
                for slot in 0..3 {
                    let oldest = bench.fetch_all(slot);
                    assert!(faulty || bytes_max < 1 << 20 || oldest == 1, "seed {seed}");
                }
            }
        }
    }
}

/// Copies to `bench` what it lacks and `giver` has. Returns the bytes.
fn copy(bench: &mut Bench, giver: &mut Bench) -> u64 {
    let mut bytes = 0;
    loop {
        let (wants, _) = bench.store.wants(0, &[1].into());
        let span = [bench.store.horizon(), Index(bench.index)];
        let given = giver.store.give(wants, span, 1, &mut giver.files, &mut Plain).unwrap();
        match bench.store.take_given(&given, &mut bench.files).unwrap() {
            0 => break,
            taken => bytes += taken,
        }
    }
    bench.store.close_inbox(&mut bench.files);
    bytes
}

/// A store with the first `count` reports of two sessions.
fn filled(plan: ReportStorePlan, count: usize) -> Bench {
    let mut bench = Bench::new(plan, 2);
    (0..count).for_each(|n| bench.tell(usize::from(n % 50 == 0)));
    bench
}

#[test]
fn an_empty_store_gets_all_reports_from_one_that_is_ahead_and_keeps_them() {
    let mut bench = filled(PLAN, 3_000);
    let mut giver = filled(PLAN, 5_000);
    giver.store.packs_deltas = true;
    bench.reopen(bench.sessions.clone(), 0);
    assert!(bench.store.has_holes());
    copy(&mut bench, &mut giver);
    bench.disk = bench.disk.crash(1);
    bench.reopen(bench.sessions.clone(), 0);
    assert_eq!((bench.fetch_all(0), bench.fetch_all(1), bench.store.may_lack()), (1, 1, false));
}

#[test]
fn reports_wait_for_a_full_disk_and_are_served_and_given_meanwhile() {
    let mut bench = filled(PLAN, 1_000);
    let mut taker = filled(PLAN, 3_000);
    bench.settle();
    bench.disk.set_files_full(true);
    (0..2_000).for_each(|n| bench.tell(usize::from(n % 50 == 0)));
    bench.store.settle(&mut bench.files, &mut Plain).unwrap_err();
    assert_eq!((bench.fetch_all(0), bench.fetch_all(1), bench.store.take_fault()), (1, 1, None));
    taker.reopen(taker.sessions.clone(), 0);
    copy(&mut taker, &mut bench);
    assert_eq!((taker.fetch_all(0), taker.fetch_all(1)), (1, 1));
    bench.disk.set_files_full(false);
    let last = bench.settle();
    assert_eq!(bench.fetch_all(0), 1);
    bench.disk = bench.disk.crash(1);
    bench.reopen(bench.sessions.clone(), last);
    assert_eq!((bench.fetch_all(0), bench.fetch_all(1)), (1, 1));
}

#[test]
fn a_file_that_a_full_disk_cost_is_lacking_and_is_fetched() {
    let mut bench = filled(PLAN, 3_000);
    let mut giver = filled(PLAN, 3_001);
    bench.settle();
    bench.tell(1);
    bench.store.is_torn = false;
    bench.store.plan.gather_bytes_max = 0;
    bench.disk.fail_file_call_after(0, StoreFaultKind::Full);
    bench.settle();
    assert!(bench.store.is_torn && bench.store.has_holes());
    copy(&mut bench, &mut giver);
    assert_eq!((bench.fetch_all(0), bench.fetch_all(1), bench.store.may_lack()), (1, 1, false));
}

#[test]
fn only_the_damaged_chunk_is_fetched_and_its_copy_wins_at_a_start() {
    for offset_bytes in [10, 500] {
        let mut bench = filled(PLAN, 5_000);
        let mut giver = filled(PLAN, 5_000);
        let last = bench.settle();
        let bad = bench.store.histories[0].chunks[2];
        bench.disk.flip_file_bit(FileName::Reports(bad.file), bad.offset_bytes + offset_bytes, 3);
        let mut place = (0, ReportNo(0));
        while bench.store.scrub(&mut place, Index(5_000), &mut bench.files).is_some() {}
        assert!(bench.store.damage.is_some());
        assert!(copy(&mut bench, &mut giver) < PACKED_BYTES_MAX as u64);
        assert_eq!(bench.fetch_all(0), 1);
        bench.reopen(bench.sessions.clone(), last);
        assert_eq!((bench.fetch_all(0), bench.fetch_all(1)), (1, 1));
    }
}

#[test]
fn evicted_reports_are_not_lacking_and_those_of_a_later_session_are_not_given() {
    let mut small = filled(ReportStorePlan { bytes_max: 400_000, ..PLAN }, 10_000);
    let last = small.settle();
    small.reopen(small.sessions.clone(), last);
    assert!(small.fetch_all(0) > 1 && !small.store.may_lack());
    let mut bench = filled(PLAN, 100);
    let mut giver = filled(PLAN, 0);
    bench.reopen(bench.sessions.clone(), 0);
    giver.index = 100;
    (0..200).for_each(|_| giver.tell(0));
    assert_eq!(copy(&mut bench, &mut giver), 0);
}

#[test]
fn reports_from_before_an_installed_snapshot_fill_a_gap_unless_they_are_of_an_earlier_session() {
    for is_same_session in [true, false] {
        let mut bench = filled(PLAN, 3_000);
        let mut giver = filled(PLAN, 0);
        giver.index = if is_same_session { 0 } else { 3_000 };
        (0..5_000).for_each(|n| giver.tell(usize::from(n % 50 == 0)));
        giver.store.lose_chunk(0, 1);
        bench.settle();
        bench.said = giver.said.clone();
        bench.index = giver.index;
        // The second snapshot comes before anything is fetched.
        for _ in 0..2 {
            crate::store_chunk_files::set_reports_aside(&mut bench.files).unwrap();
            bench.reopen(giver.sessions.clone(), 0);
        }
        copy(&mut bench, &mut giver);
        let fetched = bench.fetch_all(0);
        let as_of = Index(bench.index);
        assert!(fetched > 1);
        while bench.store.salvage(as_of, 1, &mut bench.files, &mut Plain).unwrap() > 0 {}
        assert!(bench.store.drop_former(&mut bench.files));
        bench.reopen(giver.sessions.clone(), 0);
        assert!(bench.store.former.is_none());
        assert_eq!(bench.fetch_all(0), if is_same_session { 1 } else { fetched });
    }
}

#[test]
fn the_repair_of_a_full_store_evicts_nothing_and_its_oldest_chunk_counts_as_evicted() {
    let plan = ReportStorePlan { bytes_max: 400_000, gather_bytes_max: 10_000, pages: 1 };
    let mut bench = filled(plan, 10_000);
    let mut giver = filled(plan, 10_000);
    let last = bench.settle();
    let oldest = bench.fetch_all(0);
    let count = bench.store.histories[0].chunks.len();
    for nth in count - 10..count - 1 {
        bench.store.lose_chunk(0, nth);
        copy(&mut bench, &mut giver);
        assert_eq!(bench.fetch_all(0), oldest);
    }
    bench.reopen(bench.sessions.clone(), last);
    assert_eq!(bench.fetch_all(0), oldest);
    let horizon = bench.store.horizon_of_backup();
    bench.store.lose_chunk(0, 0);
    assert!(bench.store.damaged_until <= horizon && !bench.store.may_lack());
}
