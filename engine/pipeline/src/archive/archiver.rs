//! The agent that copies committed records into the archive. Records are *pending* from when they
//! are read until their file is written. A *point* is a place in the log where reading can begin.
//!
//! ```text
//! read the head --> find a point of the log at or before it --> pass over what is archived,
//!      ^                 | none                                  comparing it with the head
//!      |                 v                                              |
//!      |            a gap file                                          v
//!      +------- another node wrote first <------- gather records, write files
//! ```
//!
//! Invariants: log segments are freed only once the node has durably noted them as archived.
//! After any failure the same step is tried again, so the archive heals without a restart.
//! Limits: a duty cycle reads at most [`BLOCKS_PER_CYCLE`] log blocks, and writes at most one file.

mod resume;

use super::record_source::{Dry, Source};
use super::writer::{Pending, Writer};
use super::{
    ArchiveFolder, ArchiveHandles, ArchivePlan, ArchivePorts, ArchiveStatus, Author,
    FILE_RECORDS_MAX, FileKind, Head, Reader, Trouble,
};
use crate::assemble::{Assembly, PortTypes};
use crate::shadow::{ArchiverEnds, BLOCKS_PER_CYCLE};
use alloc::format;
use alloc::vec::Vec;
use gavel_contract::{Agent, Codec, FileStore, LogReader, Now, Plan, SegmentNo};
use gavel_journal::LogPoint;
use gavel_link::{Counter, CounterWriter, Flag, Watermark, counter, flag, ring};
use gavel_types::{Index, LogRecord, Nanos, Stamp, planted};
use resume::Search;

/// The depth of the ring of statuses. A status that finds no room is sent later.
const STATUS_SLOTS: usize = 16;
/// A request for a snapshot is repeated after this many retry intervals without one.
const ASK_PAUSES: u64 = 60;

/// Copies the committed log into an archive. It blocks and allocates: not for a hot tile.
pub struct Archiver<R, F, C, A> {
    plan: ArchivePlan,
    segment_bytes: u64,
    source: Source<R>,
    files: F,
    writer: Writer<A, C>,
    /// The archive's head; None until it is read from the folder.
    head: Option<Head>,
    /// True once the log's reader stands at or before the first record that is neither archived nor
    /// pending.
    is_placed: bool,
    search: Search,
    /// The record at which reading stopped because another node's snapshot has replaced the log.
    /// Reading from any earlier point would stop there too. `None` again once reading from a later
    /// point has reached the archive's head.
    reseeded_at: Option<Index>,
    /// The newest point of the log that is known to be at or before the archive's last record.
    cursor: Option<LogPoint>,
    block: Vec<LogRecord>,
    pending: Pending,
    /// When the first pending record arrived.
    pending_since: Nanos,
    retry_at: Nanos,
    ask_at: Nanos,
    /// The indexes of the node's newest snapshot and of the last record verified by a majority,
    /// when the snapshots were last searched. The search is skipped while both stay the same.
    snapshot_seen: Option<(Index, Index)>,
    status: ArchiveStatus,
    reported: ArchiveStatus,
    links: Links,
}

struct Links {
    /// To the shadow: the first segment that the archive needs.
    needed: CounterWriter<SegmentNo>,
    /// To the shadow: requests for a snapshot.
    asks: CounterWriter,
    /// For [`super::HoldHandles::held_after`], until that is published.
    held_after: Option<CounterWriter>,
    /// The node's newest snapshot.
    snapshot: Watermark,
    /// The last record at which a majority had this node's digest; None on a single node.
    confirmed: Option<Counter>,
    drain: Flag,
    /// See [`ArchiveHandles::vouched`].
    vouched: Counter,
    status: gavel_link::Writer<ArchiveStatus>,
}

impl<R: LogReader, F: FileStore, C: Codec, A: ArchiveFolder> Archiver<R, F, C, A> {
    /// Makes the archiver of a node whose shadow has not run yet. No port is called.
    ///
    /// # Panics
    /// If `plan.file_records` exceeds [`FILE_RECORDS_MAX`].
    pub fn new<M, P: PortTypes>(
        node: &mut Assembly<M, P>,
        (node_plan, plan): (&Plan, ArchivePlan),
        author: Author,
        ArchivePorts { log, files, codec, folder }: ArchivePorts<R, F, C, A>,
    ) -> (Self, ArchiveHandles) {
        assert!(plan.file_records <= FILE_RECORDS_MAX, "a reader has room for a file");
        let segment_bytes = node_plan.journal.segment_bytes;
        let ArchiverEnds { fed, needed, asks, held_after, hold, confirmed } =
            node.shadow.feed_archive(
                plan.feed_slots,
                plan.hold_bytes / segment_bytes,
                node.handles.applied.clone(),
            );
        let (status_in, status) = ring(STATUS_SLOTS);
        let (drain_in, drain) = flag();
        let (vouched_in, vouched) = counter();
        let snapshot = node.handles.snapshot.clone();
        let archiver = Self {
            plan,
            segment_bytes,
            source: Source::new(log, segment_bytes, fed),
            files,
            writer: Writer::new(node_plan, author, Reader { files: folder, codec }),
            head: None,
            is_placed: false,
            search: Search::default(),
            reseeded_at: None,
            cursor: None,
            block: Vec::new(),
            pending: Pending::default(),
            pending_since: Nanos(0),
            retry_at: Nanos(0),
            ask_at: Nanos(0),
            snapshot_seen: None,
            status: ArchiveStatus::default(),
            reported: ArchiveStatus::default(),
            links: Links {
                needed,
                asks,
                held_after: Some(held_after),
                snapshot,
                confirmed,
                drain,
                vouched,
                status: status_in,
            },
        };
        (archiver, ArchiveHandles { status, drain: drain_in, vouched: vouched_in, hold })
    }

    /// Plants a bug, to test the simulator's checkers.
    #[cfg(feature = "mutate")]
    pub fn plant(&mut self, mutation: crate::Mutation) {
        self.writer.mutation = Some(mutation);
    }

    fn step(&mut self, now: Now) -> Result<usize, Trouble> {
        let Some(head) = self.head.filter(|_| self.is_placed) else {
            // A node without a committed record may never be admitted to its cluster. It must not
            // begin a shared archive with its own instruments.
            if self.source.limit() == Index(0) {
                self.status.is_drained = self.links.drain.is_set();
                return Ok(0);
            }
            return self.resume(now).map(|()| 1);
        };
        let is_draining = self.links.drain.is_set();
        let (blocks, dry) = self.gather(&head, now.mono, is_draining)?;
        let reached = self.source.point().last.index;
        if reached >= head.header.last.index && self.status.head != Some(head) {
            self.confirm(&head)?;
        }
        // Write at once after a new snapshot: by taking one, an operator can flush the archive.
        let snapshot = self.links.snapshot.read().index;
        let is_due = self.pending.count >= self.plan.file_records
            || now.mono.since(self.pending_since) >= self.plan.delay_ns
            || (head.header.last.index < snapshot && snapshot <= reached)
            || (is_draining && blocks == 0)
            || dry.is_some();
        if self.pending.count > 0 && is_due {
            let added = self.writer.add_records(&head, &mut self.pending, now.utc)?;
            self.go_on(added, self.source.point())?;
            return Ok(1);
        }
        if let Some(dry) = dry {
            return Err(self.run_dry(dry));
        }
        if self.status.head == Some(head) && self.add_snapshot(&head, now)? {
            return Ok(1);
        }
        // While records are pending, an earlier failure of the folder counts as over only once
        // their file is written.
        if self.pending.count == 0 && blocks == 0 {
            self.status.trouble = None;
            self.status.is_drained = is_draining;
        }
        Ok(blocks)
    }

    /// Adds log blocks to the pending records. Returns the number of blocks, and any read failure.
    fn gather(
        &mut self,
        head: &Head,
        now: Nanos,
        is_urgent: bool,
    ) -> Result<(usize, Option<Dry>), Trouble> {
        let last = head.header.last;
        let mut blocks = 0;
        while blocks < BLOCKS_PER_CYCLE && self.pending.count < self.plan.file_records {
            match self.source.next(now, is_urgent, &mut self.block) {
                Ok(true) => blocks += 1,
                Ok(false) => break,
                Err(dry) => return Ok((blocks, Some(dry))),
            }
            let archived = self.block.partition_point(|record| record.stamp.index <= last.index);
            if let Some(record) = self.block[..archived].last() {
                self.compare(record.stamp, last)?;
            }
            let skipped = if planted!(self.writer, ArchiveRepeatsBlock) { 0 } else { archived };
            if self.pending.count == 0 {
                self.pending_since = now;
            }
            if archived == self.block.len() && self.pending.count == 0 {
                self.cursor = Some(self.source.point());
                continue;
            }
            for record in &self.block[skipped..] {
                self.pending.push(record, &mut self.writer.archive.codec);
            }
        }
        Ok((blocks, None))
    }

    /// Fails unless this log's record `own` equals the archive's `last` record, or can precede it.
    fn compare(&mut self, own: Stamp, last: Stamp) -> Result<(), Trouble> {
        let precedes = own.index < last.index && own.term <= last.term && own.time <= last.time;
        if own == last || precedes || planted!(self.writer, ArchiveHistoryUnchecked) {
            return Ok(());
        }
        self.forget_head();
        let own = own.index;
        let last = last.index;
        Err(Trouble::Foreign(match own == last {
            true => format!("the archive and this node's log differ in record {last}"),
            false => format!(
                "the archive ends with a record {last} that does not fit this node's record {own}"
            ),
        }))
    }

    /// Makes the file just `added` the head, with the log continuing at `point`. `None` means that
    /// another node wrote first, so the head must be read from the folder again.
    fn go_on(&mut self, added: Option<Head>, point: LogPoint) -> Result<(), Trouble> {
        let Some(head) = added else {
            self.forget_head();
            return Ok(());
        };
        self.head = Some(head);
        self.cursor = Some(point);
        self.search = Search::default();
        self.pending.clear();
        self.confirm(&head)
    }

    /// Notes `head` in the data directory, and lets the node reuse the log segments that are
    /// archived. The caller has checked that `head` belongs to this log.
    fn confirm(&mut self, head: &Head) -> Result<(), Trouble> {
        let point = self.cursor.expect("a source is placed with a cursor");
        self.writer.remember(head, point)?;
        if point.end.segment > self.links.needed.at() {
            self.links.needed.raise(point.end.segment);
        }
        if planted!(self.writer, ArchiveHoldsNothing) {
            self.links.needed.raise(SegmentNo(u64::MAX));
        }
        self.status.head = Some(*head);
        self.status.trouble = None;
        self.reseeded_at = None;
        Ok(())
    }

    fn forget_head(&mut self) {
        self.head = None;
        self.is_placed = false;
        self.pending.clear();
    }

    /// Archives one of the node's snapshots if one is due, or asks for one. True if it wrote.
    /// A member's state may be wrong, so its snapshot waits until a majority has confirmed it.
    fn add_snapshot(&mut self, head: &Head, now: Now) -> Result<bool, Trouble> {
        let last = head.header.last;
        let plan = self.plan;
        let is_stale = |of: &Stamp| {
            last.index.0.saturating_sub(of.index.0) >= plan.snapshot_records
                || last.time.since(of.time) >= plan.snapshot_ns
        };
        let newest = self.links.snapshot.read().index;
        if !is_stale(&head.header.snapshot) || newest > last.index {
            return Ok(false);
        }
        let confirmed = self.links.confirmed.as_ref().map_or(newest, |it| Index(it.read()));
        let usable = Index(head.header.snapshot.index.0 + 1)..=confirmed.min(newest);
        if self.snapshot_seen.replace((newest, confirmed)) != Some((newest, confirmed))
            && let Some(header) = self.snapshots()?.iter().find(|it| usable.contains(&it.index()))
        {
            let of = (FileKind::Snapshot, header.stamp());
            // After a failure, wait for a newer snapshot, because this one may be damaged.
            let added = self.writer.add_snapshot(head, of, &mut self.files, now.utc)?;
            match added {
                Some(head) => self.head = Some(head),
                None => self.forget_head(),
            }
            return Ok(true);
        }
        if newest <= confirmed {
            self.ask_for_snapshot(now.mono);
        }
        Ok(false)
    }

    fn ask_for_snapshot(&mut self, now: Nanos) {
        if now >= self.ask_at {
            self.ask_at = Nanos(now.0 + ASK_PAUSES * self.plan.retry_ns);
            self.snapshot_seen = None;
            self.links.asks.add(1);
        }
    }
}

impl<R: LogReader, F: FileStore, C: Codec, A: ArchiveFolder> Agent for Archiver<R, F, C, A> {
    fn name(&self) -> &'static str {
        "archiver"
    }

    fn duty_cycle(&mut self, now: Now) -> usize {
        let mut work = 0;
        if now.mono >= self.retry_at {
            work = self.step(now).unwrap_or_else(|trouble| {
                self.status.trouble = Some(trouble);
                self.retry_at = Nanos(now.mono.0 + self.plan.retry_ns);
                1
            });
        }
        if self.status != self.reported && self.links.status.has_room(1) {
            self.reported = self.status.clone();
            self.links.status.push(self.status.clone());
        }
        work
    }
}
