//! Runs one log through several process lifetimes ("lives"). Each life recovers, appends through
//! the journal, tails the log to free segments, and ends.

use gavel_contract::{Agent, JournalPlan, LogStore, Now, SegmentNo};
use gavel_io::faults::{Failed, Failpoints, Failure};
use gavel_io::storage::{DurableMode, LogDirectory, StoreOptions};
use gavel_journal::recovery::{self, LogPoint, Recovered, Refusal};
use gavel_journal::{Journal, JournalLinks, Tail};
use gavel_link::{CounterWriter, LogPosition, counter, flag, ring, watermark};
use gavel_types::{Command, Index, LogRecord, Nanos, SeqNo, SessionSlot, Stamp, Term};
use std::path::PathBuf;
use std::time::{Duration, Instant};

const PLAN: JournalPlan = JournalPlan {
    segment_bytes: 16 * 1_024,
    block_bytes_max: 8 * 1_024,
    blocks_in_flight_max: 2,
    seal_after_ms: 5,
    full_retry_ms: 20,
};

/// How long a run may make no progress. It waits only for the disk.
const WITHIN: Duration = Duration::from_secs(60);

/// The outcome of a run in which a full disk stopped intake.
pub(crate) const NO_ROOM: &str = "intake stopped";

/// How a run ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum End {
    /// All records were written.
    Done,
    /// The start failed.
    Refused(String),
    /// A fault ended the run.
    Failed(String),
}

/// One log, and what is known of it.
pub(crate) struct World {
    _place: tempfile::TempDir,
    directory: PathBuf,
    mode: DurableMode,
    lives: u64,
    /// The number of the run that appended each record, at position index - 1.
    appended: Vec<u64>,
    /// How far the log was reported durable.
    durable: u64,
    /// The log positions of simulated snapshots, oldest first.
    points: Vec<LogPoint>,
    /// The step that was made to fail in the last run.
    pub(crate) failed: Option<Failed>,
}

/// A record marked with the incarnation that appended it.
fn record(index: u64, life: u64) -> LogRecord {
    let stamp = Stamp { index: Index(index), term: Term(1), time: Nanos(index * 1_000) };
    let mut body = [0; 88];
    body[..8].copy_from_slice(&life.to_le_bytes());
    body[8..16].copy_from_slice(&index.to_le_bytes());
    let command = Command {
        session: SessionSlot(1),
        kind: 1,
        reserved: 0,
        len: 80,
        client_seq: SeqNo(index),
        body,
        received: Nanos(0),
    };
    LogRecord { stamp, command }
}

impl World {
    pub(crate) fn new(mode: DurableMode) -> Self {
        // Prefer tmpfs: the tests make thousands of syncs, and failures are injected above the
        // device.
        let memory = PathBuf::from("/dev/shm");
        let disk = PathBuf::from(env!("CARGO_TARGET_TMPDIR"));
        let place = tempfile::tempdir_in(&memory).or_else(|_| tempfile::tempdir_in(disk)).unwrap();
        Self {
            directory: place.path().join("log"),
            _place: place,
            mode,
            lives: 0,
            appended: Vec::new(),
            durable: 0,
            points: vec![LogPoint::ORIGIN],
            failed: None,
        }
    }

    /// Leaves files that the next start removes, as a process does that dies while it pre-writes.
    /// Whether a run removes a freed segment depends on its threads' timing.
    pub(crate) fn leave_unfinished_segments(&self) {
        for number in 1..=4 {
            std::fs::write(self.directory.join(format!("wal-{number:016x}.seg.tmp")), []).unwrap();
        }
    }

    /// Starts, writes so many records more, and ends.
    pub(crate) fn live(&mut self, failure: Option<Failure>, records: u64) -> End {
        self.lives += 1;
        let points = failure.map(|failure| Failpoints::watch(&self.directory, Some(failure)));
        let end = match self.start() {
            Ok(life) => self.run(life, records, failure.is_some_and(|failure| failure.for_ever)),
            Err(text) => End::Refused(text),
        };
        self.failed = points.and_then(|points| points.failed());
        end
    }

    fn start(&mut self) -> Result<Life<impl LogStore + use<>>, String> {
        let text = |fault: gavel_contract::StoreFault| fault.to_string();
        let mut directory = LogDirectory::open(&self.directory).map_err(text)?;
        let incarnation = directory.next_incarnation().map_err(text)?;
        let buffers = PLAN.blocks_in_flight_max + 1;
        let bytes = PLAN.block_bytes_max;
        let options = StoreOptions::new(buffers, bytes, PLAN.segment_bytes);
        let mode = self.mode;
        let remove_after_idle = std::time::Duration::ZERO;
        let options = StoreOptions { mode, freed_segments_max: 1, remove_after_idle, ..options };
        let store = directory.store(&options).map_err(text)?;
        let found = self.recover(&directory)?;
        if let Some(segment) = found.unprepared {
            directory.remove_unprepared(segment, PLAN.segment_bytes).map_err(text)?;
        }
        let reader = directory.tailing_reader().map_err(text)?;
        let newest = *self.points.last().unwrap();
        let tail = Tail::new(reader, PLAN.segment_bytes, newest);
        let (records_in, records) = ring(1_024);
        let (durable_in, durable) = watermark(LogPosition::default());
        let (intake, _) = flag();
        let (floor_in, floor) = counter();
        let links =
            JournalLinks { records, commit: durable.clone(), floor, durable: durable_in, intake };
        let start = found.start(incarnation).unwrap();
        let journal = Journal::new(&PLAN, store, start, links);
        Ok(Life { journal, records: records_in, durable, floor: floor_in, tail, mono: Nanos(0) })
    }

    /// Reads the log from the newest snapshot; what it holds must be what was appended.
    fn recover(&mut self, directory: &LogDirectory) -> Result<Recovered, String> {
        let from = *self.points.last().unwrap();
        let found = self.scan(directory, &from)?;
        self.appended.truncate(found.last.index.0 as usize);
        assert!(found.last.index.0 >= self.durable, "what was durable is there: {found:?}");
        Ok(found)
    }

    fn scan(&self, directory: &LogDirectory, from: &LogPoint) -> Result<Recovered, String> {
        let mut reader = directory.reader();
        let bytes = PLAN.segment_bytes;
        let scanned = recovery::scan(&mut reader, bytes, from, &mut |read| {
            let index = read.stamp.index.0;
            let life = self.appended.get(index as usize - 1).expect("it was appended");
            assert_eq!(*read, record(index, *life), "what is read is what was appended");
        });
        match scanned {
            Err(Refusal::Fault { fault, .. }) => Err(fault.to_string()),
            other => Ok(other.expect("no failed operation makes a log that is refused")),
        }
    }

    /// Reads the log from every snapshot that is kept, as a start would.
    pub(crate) fn read_back(&self) {
        let directory = LogDirectory::open(&self.directory).unwrap();
        let ends: Vec<_> =
            self.points.iter().map(|from| self.scan(&directory, from).unwrap().point()).collect();
        assert!(ends.iter().all(|end| *end == ends[0]), "every snapshot leads to one end");
        let segments = std::fs::read_dir(&self.directory).unwrap();
        let names = segments.map(|entry| entry.unwrap().file_name().into_string().unwrap());
        let segments = names.filter(|name| name.ends_with(".seg")).count() as u64;
        let needed = ends[0].end.segment.0 - self.points[0].end.segment.0 + 1;
        // In use are also the next segment, three that were open when they became obsolete, and
        // one that became obsolete after the last cleanup. As many are kept for reuse.
        assert!(segments <= 2 * (needed + 1 + 3 + 1), "{segments} segments, {needed} are needed");
    }

    fn run(&mut self, mut life: Life<impl LogStore>, records: u64, for_ever: bool) -> End {
        let last = self.appended.len() as u64 + records;
        let mut moved = Instant::now();
        while self.durable < last {
            let counts = life.journal.counts();
            assert!(moved.elapsed() < WITHIN, "it hangs: {last}, {}, {counts:?}", self.durable);
            // Append few records at a time, so that blocks are small and one or two are in flight.
            let waiting = self.appended.len() as u64 - self.durable;
            for index in self.appended.len() as u64 + 1..=last.min(self.durable + waiting + 7) {
                if waiting <= 7 {
                    life.records.push(record(index, self.lives));
                    self.appended.push(self.lives);
                }
            }
            life.mono = Nanos(life.mono.0 + 1_000_000);
            life.journal.duty_cycle(Now { mono: life.mono, utc: Nanos(0) });
            let durable = life.durable.read().index.0;
            if durable > self.durable {
                self.durable = durable;
                moved = Instant::now();
            }
            if for_ever && life.journal.is_stopped() {
                return End::Failed(NO_ROOM.into());
            }
            if let Some(fault) = life.journal.fault() {
                return End::Failed(fault.to_string());
            }
            if let Err(text) = self.follow(&mut life) {
                return End::Failed(text);
            }
            std::thread::yield_now();
        }
        End::Done
    }

    /// Reads what is durable, and frees what is older than the snapshot before the newest.
    fn follow(&mut self, life: &mut Life<impl LogStore>) -> Result<(), String> {
        let durable = life.durable.read().index;
        let check = |read: &LogRecord| {
            let index = read.stamp.index.0;
            assert_eq!(*read, record(index, self.appended[index as usize - 1]));
        };
        loop {
            match life.tail.next(durable, &mut { check }) {
                Ok(Some(_)) => {}
                Ok(None) => break,
                Err(Refusal::Fault { fault, .. }) => return Err(fault.to_string()),
                Err(other) => panic!("what is durable is whole: {other}"),
            }
        }
        let point = life.tail.point();
        let newest = self.points.last().unwrap();
        if point.end.segment.0 > newest.end.segment.0 + 1 {
            self.points.push(point);
            let surplus = self.points.len().saturating_sub(2);
            self.points.drain(..surplus);
            life.floor.raise(self.points[0].end.segment);
        }
        Ok(())
    }
}

/// The components of one run.
struct Life<S: LogStore> {
    journal: Journal<S>,
    records: gavel_link::Writer<LogRecord>,
    durable: gavel_link::Watermark,
    floor: CounterWriter<SegmentNo>,
    tail: Tail<gavel_io::storage::TailingReader>,
    mono: Nanos,
}
