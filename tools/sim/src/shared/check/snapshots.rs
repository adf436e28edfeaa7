//! Checks snapshots, and that the log which they need is kept.
//!
//! - An announced snapshot would survive a crash, and holds the oracle's state at its index.
//! - No segment is recycled that the oldest kept snapshot needs.
//! - At a start, every uncorrupted snapshot is readable, and the newest one is used.
//!
//! The oracle is the reference state machine, applied to the log on disk.
//!
//! Inputs -> outputs: announcements and starts, the disk -> verdicts.
//! Invariants: the checker reads the disk, and computes states with the reference machine.
//! Not here: stored reports, which the ledger checks when a client fetches them.
//! Source: SAFETY 2; docs/operating/recovery.md.

use super::{Oracle, Verdict, Violation};
use crate::shared::ports::StartClock;
use gavel_book::Book;
use gavel_book::reference_book::ReferenceBook;
use gavel_contract::{Discard, FileName, LogReader, Machine, Now, Plan, SegmentNo};
use gavel_journal::recovery::LogPoint;
use gavel_journal::simulated_disk::MemoryDisk;
use gavel_pipeline::snapshot::{self, Plain};
use gavel_pipeline::{Given, Restart};
use gavel_session::Sessioned;
use gavel_types::{Index, Nanos};
use std::collections::{BTreeMap, BTreeSet};

const CHECKER: &str = "snapshot";

/// The snapshot checker.
pub struct Snapshots {
    plan: Plan,
    /// The reference machine, at the index of the newest announced snapshot.
    machine: Sessioned<ReferenceBook>,
    /// A planted bug of the session rules, which the reference machine must have too.
    mutation: Option<gavel_session::Mutation>,
    /// Each snapshot that was announced or found at a start, with the log position after it.
    announced: BTreeMap<Index, LogPoint>,
    /// Snapshots that a fault has corrupted.
    rotten: BTreeSet<Index>,
    /// Segments below this one may be recycled.
    floor: SegmentNo,
}

impl Snapshots {
    #[must_use]
    pub fn new(plan: &Plan, mutation: Option<gavel_session::Mutation>) -> Self {
        Self {
            machine: reference(plan, mutation),
            mutation,
            plan: plan.clone(),
            announced: BTreeMap::new(),
            rotten: BTreeSet::new(),
            floor: SegmentNo(0),
        }
    }

    /// Checks a snapshot that the node has announced as durable.
    pub fn on_announced(&mut self, index: Index, disk: &MemoryDisk, oracle: &Oracle) -> Verdict {
        let least = disk.least();
        let mut machine = Sessioned::new(&self.plan.session, Book::new(&self.plan.book));
        let given = Given::of(&self.plan);
        let mut files = least.files();
        let mut codec = Plain;
        let clock = StartClock(Now { mono: Nanos(0), utc: Nanos(0) });
        let read = snapshot::restore(&mut files, &mut codec, index, &given, &mut machine, &clock);
        let header = match read {
            Ok(read) => read.contents.header,
            Err(bad) => {
                let what = format!("that of record {index} is announced, and a crash now: {bad}");
                return fail(what);
            }
        };
        let Some(record) = oracle.records().get(index.0 as usize - 1) else {
            return fail(format!("that of record {index} is of what may still be lost"));
        };
        if header.point.last != record.stamp {
            return fail(format!("that of record {index} names another stamp than the record has"));
        }
        self.advance(index, oracle);
        let expected = (self.machine.node_digest(), self.machine.book_digest());
        if (machine.node_digest(), machine.book_digest()) != expected
            || (header.node_digest, header.book_digest) != expected
        {
            return fail(format!("that of record {index} is another state than the log's there"));
        }
        self.announced.insert(index, header.point);
        self.rotten.remove(&index);
        Ok(())
    }

    /// Replays the log on the reference machine up to this record.
    fn advance(&mut self, index: Index, oracle: &Oracle) {
        if self.machine.applied() > index {
            // Replay from the start: a node that fell back to an older snapshot may announce one
            // that is behind the reference machine.
            self.machine = reference(&self.plan, self.mutation);
        }
        let from = self.machine.applied().0 as usize;
        for record in &oracle.records()[from..index.0 as usize] {
            self.machine.apply_whole(record, &mut Discard);
        }
    }

    /// Checks that the segments below `floor` are no longer needed.
    pub fn on_floor(&mut self, floor: SegmentNo, disk: &MemoryDisk) -> Verdict {
        self.floor = floor;
        if floor.0 <= 1 {
            return Ok(());
        }
        let names = disk.least().file_names();
        let there = |index: &Index| names.contains(&FileName::Snapshot(*index));
        let newest = self.announced.iter().rev().filter(|(index, _)| there(index));
        let keep = self.plan.snapshot.keep as usize;
        let Some((index, point)) = newest.take(keep).nth(keep - 1) else {
            return fail(format!(
                "the log below segment {} is given up, with fewer than {keep} snapshots",
                floor.0
            ));
        };
        if floor > point.end.segment {
            return fail(format!(
                "the log below segment {} is given up, and the snapshot of record {index} needs {}",
                floor.0, point.end.segment.0
            ));
        }
        Ok(())
    }

    /// Checks the snapshots on a disk, before a process starts on it.
    pub fn on_start(&mut self, disk: &MemoryDisk) -> Verdict {
        // Use a copy without pending writes or injected failures.
        let found = disk.least();
        for name in found.file_names() {
            let FileName::Snapshot(index) = name else { continue };
            match snapshot::check(&mut found.files(), &mut Plain, index) {
                // Accept any readable snapshot: the process may have died before announcing it, or
                // may have rewritten a corrupted one.
                Ok(contents) => {
                    self.announced.insert(index, contents.header.point);
                    self.rotten.remove(&index);
                }
                Err(_) if self.rotten.contains(&index) => {}
                Err(bad) => {
                    return fail(format!("that of record {index} has its name, and {bad}"));
                }
            }
        }
        Ok(())
    }

    /// Checks that a start used the newest uncorrupted snapshot.
    pub fn on_started(&self, restart: &Restart, disk: &MemoryDisk) -> Verdict {
        if let Some(passed) = restart.passed_over.iter().find(|p| !self.rotten.contains(&p.index)) {
            return fail(format!("a good one was not used: {passed}"));
        }
        let newest = self.good(disk).last().copied();
        if restart.snapshot != newest {
            return fail(format!("{:?} was used, and {newest:?} is there", restart.snapshot));
        }
        Ok(())
    }

    /// The uncorrupted snapshots on a disk, oldest first.
    fn good(&self, disk: &MemoryDisk) -> Vec<Index> {
        let names = disk.file_names().into_iter();
        let snapshots = names.filter_map(|name| match name {
            FileName::Snapshot(index) if !self.rotten.contains(&index) => Some(index),
            _ => None,
        });
        snapshots.collect()
    }

    /// The newest snapshot, if it may be corrupted because an older one and its log can replace it.
    #[must_use]
    pub fn may_rot(&self, disk: &MemoryDisk) -> Option<Index> {
        let good = self.good(&disk.least());
        let names = disk.file_names();
        let [.., other, newest] = good[..] else { return None };
        let is_kept = names.contains(&FileName::Snapshot(other));
        let needed = self.announced.get(&other).filter(|_| is_kept)?.end.segment;
        // A crash can bring back a removed snapshot without the log that it needs.
        let there = disk.reader().segments().ok()?;
        let behind = there.iter().filter(|info| info.segment >= needed).count() as u64;
        let has_log = there.last().is_some_and(|last| last.segment.0 + 1 == needed.0 + behind);
        (has_log && needed >= self.floor).then_some(newest)
    }

    /// Notes that a fault has corrupted this snapshot.
    pub fn rot(&mut self, index: Index) {
        self.rotten.insert(index);
    }
}

fn reference(plan: &Plan, mutation: Option<gavel_session::Mutation>) -> Sessioned<ReferenceBook> {
    let mut machine = Sessioned::new(&plan.session, ReferenceBook::new(&plan.book));
    mutation.into_iter().for_each(|mutation| machine.plant(mutation));
    machine
}

fn fail(what: String) -> Verdict {
    Err(Violation::new(CHECKER, what))
}
