//! Runs a journal over real files and fails each file operation in turn: at start, while writing,
//! at a segment change, while recycling and while reading back. After each failure the next start
//! must find all that was reported durable, and nothing that was never written.

mod restart_harness;

use gavel_contract::{LogDone, LogStore, SegmentNo, StoreFaultKind};
use gavel_io::faults::{Failed, Failpoints, Failure, Step};
use gavel_io::storage::{DurableMode, LogDirectory, StoreOptions};
use restart_harness::{End, World};
use std::collections::BTreeMap;

/// Records written per run: about ten segments.
const RECORDS: u64 = 320;

/// The outcomes of failing one operation after another.
#[derive(Default)]
struct Tally {
    runs: u64,
    /// Runs that completed despite the failure.
    unharmed: u64,
    /// How often each kind of step was made to fail.
    steps: BTreeMap<Step, u64>,
    texts: Vec<String>,
}

/// Fails every `stride`th operation, one per run, until a run ends before the chosen operation.
fn every_operation_fails(mode: DurableMode, failure: Failure, stride: u64) -> Tally {
    let mut tally = Tally::default();
    for at in (0..).step_by(stride as usize) {
        let mut world = World::new(mode);
        // A log with something in it, so that the start that fails has something to read.
        if at / 2 % 2 == 1 {
            assert_eq!(world.live(None, RECORDS / 2), End::Done);
            world.leave_unfinished_segments();
        }
        let end = world.live(Some(Failure { at, ..failure }), RECORDS);
        let Some(Failed { step, path }) = world.failed.take() else {
            assert_eq!(end, End::Done, "nothing failed");
            return tally;
        };
        tally.runs += 1;
        *tally.steps.entry(step).or_default() += 1;
        match end {
            End::Done => tally.unharmed += 1,
            End::Refused(text) | End::Failed(text) => {
                let name = path.file_name().unwrap().to_string_lossy().into_owned();
                assert!(text.contains(&*name) || failure.for_ever, "{step:?} {name}: {text}");
                tally.texts.push(text);
            }
        }
        assert_eq!(world.live(None, RECORDS), End::Done, "{step:?} of {}", path.display());
        world.read_back();
    }
    unreachable!("a life has an end");
}

/// Fails operations with `errno` in four variants: once or permanently, with or without effect.
fn storm(mode: DurableMode, errno: i32, strides: [u64; 4]) -> Tally {
    let mut all = Tally::default();
    let kinds = [(false, false), (false, true), (true, false), (true, true)];
    for ((for_ever, takes_effect), stride) in kinds.into_iter().zip(strides) {
        let failure = Failure { at: 0, errno, for_ever, takes_effect };
        let tally = every_operation_fails(mode, failure, stride);
        all.runs += tally.runs;
        all.unharmed += tally.unharmed;
        tally.steps.into_iter().for_each(|(step, n)| *all.steps.entry(step).or_default() += n);
        all.texts.extend(tally.texts);
    }
    println!("{mode:?}, errno {errno}: {} runs, {} unharmed", all.runs, all.unharmed);
    println!("  {:?}", all.steps);
    all
}

fn every_step_was_met(tally: &Tally) {
    for step in [
        Step::MakeDirectory,
        Step::List,
        Step::Look,
        Step::Open,
        Step::Create,
        Step::Lock,
        Step::Reserve,
        Step::Read,
        Step::Write,
        Step::Land,
        Step::Resize,
        Step::Sync,
        Step::Rename,
        Step::SyncDirectory,
        Step::Remove,
    ] {
        assert!(tally.steps.contains_key(&step), "{step:?} never failed");
    }
}

#[test]
fn nothing_is_lost_whichever_operation_the_device_fails() {
    let tally = storm(DurableMode::Thread, libc::EIO, [1, 2, 2, 2]);
    every_step_was_met(&tally);
    let text = "Input/output error";
    assert!(tally.texts.iter().all(|said| said.contains(text)), "{:#?}", tally.texts);
}

#[test]
fn nothing_is_lost_whichever_operation_finds_no_room() {
    let tally = storm(DurableMode::Thread, libc::ENOSPC, [1, 2, 2, 2]);
    let says = |text: &String| {
        text.contains("No space left on device") || text == restart_harness::NO_ROOM
    };
    assert!(tally.texts.iter().all(says), "{:#?}", tally.texts);
    assert!(tally.unharmed > tally.runs / 10, "a disk without room for a moment is waited for");
}

#[test]
fn nothing_is_lost_when_io_uring_writes() {
    storm(DurableMode::UringFdatasync, libc::EIO, [5, 11, 7, 11]);
}

/// Prepares a segment with `failure` injected; returns the result and the steps taken.
fn prepared(failure: Option<Failure>) -> (LogDone, Vec<Failed>) {
    let place = tempfile::tempdir().unwrap();
    let mut directory = LogDirectory::open(place.path()).unwrap();
    directory.next_incarnation().unwrap();
    let mut store = directory.store(&StoreOptions::new(1, 4_096, 8_192)).unwrap();
    let points = Failpoints::watch(place.path(), failure);
    store.prepare(SegmentNo(1), SegmentNo(0));
    loop {
        if let Some(done) = store.poll() {
            return (done, points.steps());
        }
        std::thread::yield_now();
    }
}

#[test]
fn a_full_disk_is_retried_but_a_failed_directory_sync_is_final() {
    let (done, steps) = prepared(None);
    assert_eq!(done, LogDone::Prepared(SegmentNo(1)));
    let mut met = 0;
    for (at, Failed { step, .. }) in steps.iter().enumerate() {
        let at = at as u64;
        let errno = libc::ENOSPC;
        let for_ever = false;
        let takes_effect = false;
        let (done, _) = prepared(Some(Failure { at, errno, for_ever, takes_effect }));
        let LogDone::PrepareFailed(_, why) = done else { continue };
        let is_final = *step == Step::SyncDirectory;
        assert_eq!(why.kind == StoreFaultKind::Io, is_final, "{step:?}: {why}");
        assert!(why.facts.contains("No space left on device"), "{why}");
        met += 1;
    }
    assert!(met >= 7, "create, reserve, write, sync, rename, sync, open: {steps:?}");
}

#[test]
fn every_new_parent_directory_of_a_log_is_synced() {
    let place = tempfile::tempdir().unwrap();
    let root = place.path().canonicalize().unwrap();
    let log = root.join("a/b/c");
    std::fs::create_dir(root.join("a")).unwrap();
    let points = Failpoints::watch(&root, None);
    drop(LogDirectory::open(&log).unwrap());
    let steps = points.steps();
    for level in [&root, &root.join("a"), &root.join("a/b"), &log] {
        let synced = Failed { step: Step::SyncDirectory, path: level.clone() };
        assert!(steps.contains(&synced), "{} in {steps:?}", level.display());
    }
}

/// Simulates a disk with sectors larger than 4 KiB that the kernel does not report: the probe's I/O
/// fails with EINVAL.
#[test]
fn a_disk_that_refuses_the_logs_units_is_written_through_the_page_cache() {
    let place = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let mut directory = LogDirectory::open(place.path()).unwrap();
    directory.next_incarnation().unwrap();
    let options = StoreOptions::new(1, 4_096, 8_192);
    // The first start tries a write into a file of its own, the next a read of a segment.
    for tried in [Step::Write, Step::Read] {
        let points = Failpoints::watch(place.path(), None);
        drop(directory.store(&options).unwrap());
        let at = points.steps().iter().position(|failed| failed.step == tried).unwrap() as u64;
        drop(points);
        let errno = libc::EINVAL;
        let for_ever = false;
        let takes_effect = false;
        let points =
            Failpoints::watch(place.path(), Some(Failure { at, errno, for_ever, takes_effect }));
        let mut store = directory.store(&options).unwrap();
        drop(points);
        assert_eq!((store.direct(), store.mode()), (false, DurableMode::Thread), "{tried:?}");
        let said = store.notes().iter().any(|n| n.contains("sectors are larger than 4096 bytes"));
        assert!(said, "{:?}", store.notes());
        store.prepare(SegmentNo(1), SegmentNo(0));
        let done = loop {
            if let Some(done) = store.poll() {
                break done;
            }
            std::thread::yield_now();
        };
        assert_eq!(done, LogDone::Prepared(SegmentNo(1)));
    }
}
