//! Stored logs of released format versions: they must stay readable, and today's writer must
//! produce the same bytes.
//!
//! `testdata/v1`, `testdata/v2` and so on hold a directory of segments for each case, and a text
//! file with the expected result of reading it. A stored case is never replaced: changed bytes
//! need a new version with its own directory. This command stores a new case:
//!
//! ```text
//! GAVEL_WRITE_FIXTURES=1 cargo test -p gavel-journal logs_of_every_released_version
//! ```

use super::{Rig, records_of, scan_from};
use crate::format::{DurableMark, LogId};
use crate::journal::LogTruncation;
use crate::recovery::{LogPoint, LogPointBytes, Recovered, Step, scan_member};
use crate::simulated_disk::MemoryDisk;
use crate::tail::Tail;
use gavel_contract::{JournalPlan, LogReader, SegmentNo};
use gavel_types::{Index, LogRecord};
use std::assert_matches;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use zerocopy::{FromBytes, IntoBytes};

const SEGMENT: u64 = 8 * 1_024;

const PLAN: JournalPlan = JournalPlan {
    segment_bytes: SEGMENT,
    block_bytes_max: 4 * 1_024,
    blocks_in_flight_max: 2,
    seal_after_ms: 5,
    full_retry_ms: 20,
};

/// A log, and the point from which it is read.
struct Case {
    name: &'static str,
    /// The highest format version of the log's blocks.
    version: u16,
    disk: MemoryDisk,
    from: LogPoint,
}

fn folder(version: u16) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata").join(format!("v{version}"))
}

/// A journal that has written one block for each record count in `blocks`.
fn written(blocks: &[u64]) -> Rig {
    let mut rig = Rig::fresh(&PLAN);
    rig.settle();
    let mut next = 1;
    for records in blocks {
        rig.push(&records_of(next, *records));
        rig.settle();
        next += records;
    }
    rig
}

fn cases() -> Vec<Case> {
    let from = LogPoint::ORIGIN;
    let case = |name, disk: &MemoryDisk| Case { name, version: 1, disk: disk.crash(0), from };
    let torn = written(&[4, 3, 40]);
    torn.disk.overwrite(SegmentNo(2), 2 * 512, &[0; 512]);
    let mut sealed = written(&[2, 5]);
    sealed.cycle(6_000_000);
    sealed.settle();
    let mut cases = vec![
        case("empty", &written(&[]).disk),
        case("one_block", &written(&[5]).disk),
        case("segments", &written(&[3, 1, 20, 2, 2]).disk),
        case("sealed", &sealed.disk),
        case("torn", &torn.disk),
    ];
    let found = cases[4].scan().0;
    let start = found.start(2).expect("a new start");
    let mut gone_on = Rig::new(&PLAN, &cases[4].disk.crash(0), start);
    gone_on.push(&records_of(found.end.index.0, 2));
    gone_on.settle();
    cases.push(case("gone_on_after_a_cut", &gone_on.disk));
    cases.push(recycled());
    cases.push(Case { version: 2, ..case("turned", &truncated().disk) });
    cases.push(Case { version: 2, ..case("mended", &mended().disk) });
    let mut packed = written(&[]);
    packed.pack();
    packed.push(&super::packed_blocks::orders(40));
    packed.settle();
    cases.push(Case { version: 3, ..case("packed", &packed.disk) });
    cases.push(Case { version: 4, ..case("receive_times", &extended().disk) });
    cases
}

/// A plain and a packed block with receive times, and between them a block without any.
fn extended() -> Rig {
    let records = super::packed_blocks::with_receive_times(super::packed_blocks::orders(45));
    let mut rig = written(&[]);
    rig.pack();
    for block in [&records[..4], &records[4..5], &records[5..]] {
        rig.push(block);
        rig.settle();
    }
    rig
}

/// Seven records, truncated to four, two more; then a truncation to a snapshot and one more record.
fn truncated() -> Rig {
    let left = written(&[3, 4]).disk.crash(0);
    let found = scan_from(&left, SEGMENT, &LogPoint::ORIGIN).expect("a log that is served").0;
    let mut rig = Rig::new(&PLAN, &left, found.start(2).expect("a new start"));
    let (mut truncations, reader) = gavel_link::ring(4);
    rig.journal.follow_truncations(reader);
    let last = records_of(4, 1)[0].stamp;
    truncations.push(LogTruncation { after_records: 0, last, behind_snapshot: false });
    rig.push(&records_of(5, 2));
    rig.settle();
    let last = records_of(90, 1)[0].stamp;
    truncations.push(LogTruncation { after_records: 2, last, behind_snapshot: true });
    rig.push(&records_of(91, 1));
    rig.settle();
    rig
}

/// The second of three blocks was damaged, and the log continues from the first.
fn mended() -> Rig {
    let rig = written(&[3, 4, 2]);
    rig.disk.flip_bit(SegmentNo(1), 4_096 + 200, 3);
    let damaged =
        Case { name: "damaged", version: 2, disk: rig.disk.crash(0), from: LogPoint::ORIGIN };
    let found = damaged.scan().0;
    let floor = found.damaged.and_then(|damage| damage.floor).expect("it is told");
    let start = found.start_unsure(2, floor).expect("a new start");
    let mut mended = Rig::new(&PLAN, &damaged.disk, start);
    mended.push(&records_of(4, 1));
    mended.settle();
    mended
}

/// A log whose first segment was recycled as the spare at its end, and whose second was removed.
fn recycled() -> Case {
    let rig = written(&[3, 1, 20, 2, 6, 1, 1, 1]);
    let mut tail = Tail::new(rig.disk.reader(), SEGMENT, LogPoint::ORIGIN);
    while tail.point().end.segment.0 < 3 {
        tail.next(Index(35), &mut |_| ()).expect("a good log").expect("more of it");
    }
    let disk = rig.disk.crash(0);
    let last = disk.reader().segments().expect("it can be listed").pop().expect("segments");
    disk.put_segment(last.segment, disk.bytes(SegmentNo(1)));
    disk.drop_segment(SegmentNo(1));
    disk.drop_segment(SegmentNo(2));
    Case { name: "recycled", version: 1, disk, from: tail.point() }
}

impl Case {
    fn scan(&self) -> (Recovered, Vec<LogRecord>) {
        if self.version == 1 {
            return scan_from(&self.disk, SEGMENT, &self.from).expect("a log that is served");
        }
        let mut records = Vec::<LogRecord>::new();
        let vouched = DurableMark::default();
        let found =
            scan_member(&mut self.disk.reader(), SEGMENT, &self.from, &vouched, &mut |step| {
                match step {
                    Step::Record(record) => records.push(*record),
                    Step::Truncation { behind_snapshot: true, .. } => records.clear(),
                    Step::Truncation { last, .. } => {
                        records.retain(|r| r.stamp.index <= last.index)
                    }
                    Step::Decided(_) => {}
                }
            });
        (found.expect("a log that is served"), records)
    }

    /// The result of reading the log, as text.
    fn text(&self) -> String {
        let (found, records) = self.scan();
        let from: String =
            LogPointBytes::from(&self.from).as_bytes().iter().map(|b| format!("{b:02x}")).collect();
        let mut text = format!("from {from}\n");
        let Recovered { end, chain, incarnation, last, marked, commit, .. } = &found;
        let _ = writeln!(text, "ends before {end}");
        let _ = writeln!(text, "chain {chain:016x}, incarnation {incarnation}");
        let index = last.index;
        let term = last.term;
        let time = last.time;
        let _ = writeln!(text, "last record {index}, term {term}, time {time}");
        let _ = writeln!(text, "marked {}.{}, commit {commit}", marked.generation, marked.index);
        let Recovered { blocks, seals, records: count, segments, spare_segments, .. } = &found;
        let _ = writeln!(text, "{blocks} blocks, {seals} seals, {count} records");
        let _ = writeln!(text, "{segments} segments, {spare_segments} spare");
        if found.floor > LogId::ORIGIN {
            let LogId { term, index } = found.floor;
            let _ = writeln!(text, "unsure up to {index} of term {term}");
        }
        let _ = writeln!(text, "{}", found.cut.map_or("no cut".into(), |cut| cut.to_string()));
        for LogRecord { stamp, command } in records {
            let crc = crc32c::crc32c(command.body.as_slice());
            let received = match command.received.0 {
                0 => String::new(),
                time => format!(" received {time}"),
            };
            let _ = writeln!(
                text,
                "{} {} {}: session {} number {} kind {} length {} crc {crc:08x}{received}",
                stamp.index,
                stamp.term,
                stamp.time,
                command.session.0,
                command.client_seq.0,
                command.kind,
                command.len
            );
        }
        text
    }

    fn segments(&self) -> Vec<(String, Vec<u8>)> {
        let listed = self.disk.reader().segments().expect("it can be listed");
        let name = |segment: SegmentNo| format!("wal-{:016x}.seg", segment.0);
        listed.iter().map(|info| (name(info.segment), self.disk.bytes(info.segment))).collect()
    }

    /// Writes the case into `testdata`, unless it is there.
    fn store_if_new(&self) {
        let place = folder(self.version).join(self.name);
        if place.exists() {
            return;
        }
        std::fs::create_dir_all(&place).expect("a folder");
        for (name, bytes) in self.segments() {
            std::fs::write(place.join(name), bytes).expect("a segment");
        }
        std::fs::write(place.with_extension("txt"), self.text()).expect("a text");
    }

    /// Loads the case from `testdata`.
    fn stored(name: &'static str, version: u16) -> Self {
        let disk = MemoryDisk::new(SEGMENT);
        for entry in std::fs::read_dir(folder(version).join(name)).expect("the case is there") {
            let path = entry.expect("it can be listed").path();
            let stem = path.file_stem().and_then(|stem| stem.to_str()).expect("a name");
            let digits = stem.strip_prefix("wal-").expect("a segment's name");
            let number = u64::from_str_radix(digits, 16).expect("a segment's number");
            disk.put_segment(SegmentNo(number), std::fs::read(&path).expect("it can be read"));
        }
        let text = stored_text(name, version);
        let from = text.lines().next().and_then(|line| line.strip_prefix("from "));
        let hex = from.expect("the text begins with a point");
        let byte = |at| u8::from_str_radix(&hex[at..at + 2], 16).expect("hex digits");
        let bytes: Vec<u8> = (0..hex.len()).step_by(2).map(byte).collect();
        let bytes = LogPointBytes::read_from_bytes(&bytes).expect("the bytes of a point");
        Self { name, version, disk, from: LogPoint::try_from(&bytes).expect("a point") }
    }
}

fn stored_text(name: &str, version: u16) -> String {
    std::fs::read_to_string(folder(version).join(format!("{name}.txt"))).expect("the text is there")
}

#[test]
fn logs_of_every_released_version_are_read() {
    for case in cases() {
        if std::env::var_os("GAVEL_WRITE_FIXTURES").is_some() {
            case.store_if_new();
        }
        let stored = Case::stored(case.name, case.version);
        assert_eq!(stored.text(), stored_text(case.name, case.version), "{}", case.name);
    }
}

#[test]
fn a_log_is_written_as_the_version_that_it_names_was_released() {
    for case in cases() {
        let stored = Case::stored(case.name, case.version);
        assert_eq!(case.segments().len(), stored.segments().len(), "{}", case.name);
        for (now, then) in case.segments().iter().zip(stored.segments()) {
            assert!(
                *now == then,
                "{} of {} is written otherwise: raise the version",
                now.0,
                case.name
            );
        }
    }
    assert_eq!(crate::format::FORMAT_VERSION, 4, "a version has cases of its own");
}

#[test]
fn a_torn_case_is_torn_and_a_recycled_one_holds_old_blocks() {
    assert!(Case::stored("torn", 1).scan().0.cut.is_some());
    let recycled = Case::stored("recycled", 1);
    let spare = recycled.scan().0.spare_segments;
    assert_eq!(spare, 1);
    let (_, bytes) = recycled.segments().pop().expect("segments");
    assert_matches!(crate::format::probe(&bytes), crate::format::Probe::Header(fields)
        if fields.name.block_seq == 1);
}
