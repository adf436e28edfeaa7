//! The agent that writes the log, by group commit.
//!
//! Inputs -> outputs: records from a ring -> durable blocks; raises `durable` (how far the log is
//! durable) and `intake` (even: open, odd: stopped for want of disk space).
//! Invariants: at most one block is issued per duty cycle, with all waiting records; the next
//! gathers while it is in flight, so a block's size follows the load. `durable` covers only the
//! contiguous prefix of completed writes. A failed write stops the journal for good. A write that
//! found the disk full is retried instead, and no record is taken until it succeeds.
//! Limits: `JournalPlan`; at most `blocks_in_flight_max` blocks in flight and never more than the
//! store has buffers; no allocation after construction but for a fault's text.
//! Not here: reading back (recovery); the decision to truncate a member's log (replication).

mod disk_full;
mod group_commit;
mod segments;
#[cfg(test)]
mod tests;
mod truncations;

use crate::block::{BlockBuilder, BlockFrame};
use crate::format::{
    BLOCK_BYTES_MAX, BlockFields, BlockKind, BlockName, CHAIN_ORIGIN, DurableMark, LogId,
    UNIT_BYTES,
};
use crate::recovery::{LogPoint, Place};
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use disk_full::Refused;
use gavel_contract::{
    AT_ONCE, Agent, BufferId, JournalPlan, LogDone, LogStore, LogWrite, NEVER, Now, SegmentNo,
    StoreFault,
};
use gavel_link::{Counter, Flag, FlagWriter, LogPosition, Reader, Watermark, WatermarkWriter};
use gavel_types::{Index, LogRecord, Nanos, Stamp, Term, planted};
use group_commit::{Due, Gathering};
use segments::{Intake, Segments};
pub use truncations::LogTruncation;
use truncations::Truncations;

/// Fewer records than this fit in one unit as they are, so packing them would only cost time.
const PACKED_RECORDS_MIN: usize = 34;

/// The state from which a journal continues the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct JournalStart {
    /// This process's incarnation: higher than any before, and already durable.
    pub incarnation: u64,
    /// Number of the next block; the first is 1.
    pub next_block_seq: u64,
    /// Digest of every block so far.
    pub chain: u64,
    /// Segment of the next block.
    pub segment: SegmentNo,
    /// The next block's offset in that segment; at most the segment's length.
    pub offset_bytes: u64,
    /// Stamp of the last record.
    pub last: Stamp,
    /// The durable position, which is the end of the recovered log.
    pub durable: LogPosition,
    /// The highest durable mark that a block on disk carries.
    pub marked: LogPosition,
    /// Highest `commit` that a block on disk carries.
    pub commit: Index,
    /// As [`LogPoint::floor`].
    pub floor: LogId,
    /// True if the log ends before a damaged block. The first block written is then a truncation.
    pub is_mended: bool,
}

impl JournalStart {
    /// The start of an empty log.
    #[must_use]
    pub const fn empty(incarnation: u64) -> Self {
        let nowhere = LogPosition { generation: 0, index: Index(0) };
        Self {
            incarnation,
            next_block_seq: 1,
            chain: CHAIN_ORIGIN,
            segment: SegmentNo(1),
            offset_bytes: 0,
            last: Stamp { index: Index(0), term: Term(0), time: Nanos(0) },
            durable: nowhere,
            marked: nowhere,
            commit: Index(0),
            floor: LogId::ORIGIN,
            is_mended: false,
        }
    }
}

/// A journal's links.
#[derive(Debug)]
pub struct JournalLinks {
    /// Records, in log order.
    pub records: Reader<LogRecord>,
    /// The commit index; on a single node, a reader of `durable`. A value of a newer generation is
    /// ignored until the journal has reached that truncation, because it may refer to records that
    /// replace those still to be written here.
    pub commit: Watermark,
    /// Segments below this one are not needed any more.
    pub floor: Counter<SegmentNo>,
    /// How far the log is durable here.
    pub durable: WatermarkWriter,
    /// Set while intake is stopped because the disk is full.
    pub intake: FlagWriter,
}

/// A journal's counters since it was created.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct JournalCounts {
    /// Records taken.
    pub records: u64,
    /// Blocks issued, seals among them.
    pub blocks: u64,
    /// Seals issued.
    pub seals: u64,
    /// Bytes issued.
    pub bytes: u64,
    /// Times that intake was stopped.
    pub stops: u64,
}

/// A bug that is planted to see whether it is found.
#[cfg(feature = "mutate")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutation {
    /// `durable` rises when a block is submitted.
    DurableAtSubmit,
    /// `durable` rises to any block that completes, whatever completed before it.
    DurableByAnyCompletion,
}

/// A block that was submitted and is not yet part of the durable prefix.
#[derive(Clone, Copy, Debug)]
struct InFlight {
    write: LogWrite,
    /// How far the log is durable once this block and all before it are written.
    after: DurableMark,
    /// The durable mark in the block's own header.
    mark: LogPosition,
    completed: bool,
    refused: Refused,
}

/// The agent that writes records to the log on disk.
pub struct Journal<S: LogStore> {
    store: S,
    links: JournalLinks,
    builder: BlockBuilder,
    may_pack: Option<Flag>,
    gathering: Gathering,
    segments: Segments,
    /// Blocks in flight, in the order of submission.
    in_flight: VecDeque<InFlight>,
    in_flight_max: usize,
    /// The number of blocks in flight that found the disk full and are not written yet.
    refused: usize,
    retry_after: Nanos,
    free: Vec<BufferId>,
    block_bytes_max: usize,
    next: BlockName,
    chain: u64,
    durable: DurableMark,
    marked: LogPosition,
    truncations: Truncations,
    /// The highest durable mark and commit index in any issued block.
    issued: (LogPosition, Index),
    /// Publishes the number of the last durable block.
    marks: Option<WatermarkWriter>,
    seal_after: Nanos,
    /// When there last was work; None until the first cycle.
    active: Option<Nanos>,
    /// When the next duty cycle is due without new input (monotone).
    timer_at: Nanos,
    /// A completion that was found between two duty cycles.
    found: Option<LogDone>,
    fault: Option<StoreFault>,
    counts: JournalCounts,
    #[cfg(feature = "mutate")]
    mutation: Option<Mutation>,
}

impl<S: LogStore> Journal<S> {
    /// Creates a journal that continues the log from `start`.
    ///
    /// # Panics
    /// If the plan, the store and the start do not fit together; the configuration has checked
    /// that.
    #[must_use]
    pub fn new(plan: &JournalPlan, store: S, start: JournalStart, mut links: JournalLinks) -> Self {
        let block = plan.block_bytes_max;
        assert!(block > 0 && block.is_multiple_of(UNIT_BYTES), "blocks are whole units");
        assert!(block <= BLOCK_BYTES_MAX, "a reader holds the largest block whole");
        assert!(block <= store.buffer_bytes(), "a block fits in a write buffer");
        assert!(plan.blocks_in_flight_max > 0 && store.buffers() > 0, "a block can be in flight");
        assert_eq!(plan.segment_bytes, store.segment_bytes(), "the store makes what is planned");
        assert!(start.next_block_seq > 0 && start.segment.0 > 0, "blocks and segments begin at 1");
        assert_eq!(start.durable.index, start.last.index, "what was recovered is durable");
        assert!(start.marked <= start.durable, "no block says more than is durable");
        assert!(!links.intake.is_set(), "intake begins open");
        links.durable.raise(start.durable);
        Self {
            builder: BlockBuilder::new(block, start.last),
            segments: Segments::new(plan, start.segment, start.offset_bytes),
            in_flight: VecDeque::with_capacity(plan.blocks_in_flight_max.min(store.buffers())),
            in_flight_max: plan.blocks_in_flight_max.min(store.buffers()),
            refused: 0,
            retry_after: millis(plan.full_retry_ms),
            free: (0..store.buffers()).map(BufferId).collect(),
            block_bytes_max: block,
            next: BlockName { incarnation: start.incarnation, block_seq: start.next_block_seq },
            chain: start.chain,
            durable: DurableMark { position: start.durable, block_seq: start.next_block_seq - 1 },
            marked: start.marked,
            truncations: Truncations::new(start.durable, start.floor, start.is_mended),
            issued: (start.marked, start.commit),
            marks: None,
            may_pack: None,
            gathering: Gathering::default(),
            seal_after: millis(plan.seal_after_ms),
            active: None,
            timer_at: AT_ONCE,
            found: None,
            fault: None,
            counts: JournalCounts::default(),
            store,
            links,
            #[cfg(feature = "mutate")]
            mutation: None,
        }
    }

    /// Prepares the segment that the next block goes to, and in an empty log the one after it too.
    /// It writes no block. Call it before the first duty cycle, until it returns true: the segments
    /// are ready then, or the disk is full, or the journal has a fault.
    pub fn prepare_first_segments(&mut self, now: Nanos) -> bool {
        self.reap(now);
        if self.fault.is_some() {
            return true;
        }
        self.tend_segments(now);
        let spare_segments = u64::from(self.next.block_seq == 1);
        !self.segments.is_preparing_within(spare_segments)
    }

    /// Why the process must end, if it must: a write failed, or a segment could not be made for a
    /// reason other than space. From then on the journal does nothing, and `durable` stays.
    #[must_use]
    pub fn fault(&self) -> Option<&StoreFault> {
        self.fault.as_ref()
    }

    #[must_use]
    pub fn counts(&self) -> JournalCounts {
        self.counts
    }

    /// The last record that was given to the store.
    #[must_use]
    pub fn submitted(&self) -> Index {
        self.builder.last().index
    }

    /// True while records are not taken for want of disk space.
    #[must_use]
    pub fn is_stopped(&self) -> bool {
        self.links.intake.is_set()
    }

    /// The position after the last issued block, from which reading can resume once that block is
    /// durable. None while the log is unsure (may lack acknowledged records).
    #[must_use]
    pub fn point(&self) -> Option<LogPoint> {
        let (segment, offset_bytes) = self.segments.end();
        let last = self.builder.last();
        let block_seq = self.next.block_seq;
        let index = last.index.next();
        let (marked, commit) = self.issued;
        let is_sure = !self.truncations.is_unsure();
        is_sure.then_some(LogPoint {
            end: Place { segment, offset_bytes, block_seq, index },
            chain: self.chain,
            last,
            incarnation: self.next.incarnation,
            marked,
            commit,
            floor: LogId::ORIGIN,
        })
    }

    /// How far the log is durable, to be stored in the vote file too (SAFETY 3).
    #[must_use]
    pub fn durable_mark(&self) -> DurableMark {
        self.durable
    }

    /// Publishes [`Journal::durable_mark`] as a watermark whose index is a block number. Readers of
    /// a member's log and the vote file use it.
    pub fn tell_marks(&mut self, marks: WatermarkWriter) {
        self.marks = Some(marks);
        self.tell_mark();
    }

    /// While this flag is set, large blocks are packed. Release 0.3.0 cannot read those.
    pub fn pack_while(&mut self, may_pack: Flag) {
        self.may_pack = Some(may_pack);
    }

    fn tell_mark(&mut self) {
        if let Some(marks) = &mut self.marks {
            let DurableMark { position, block_seq } = self.durable;
            marks.raise(LogPosition { index: Index(block_seq), ..position });
        }
    }

    /// Plants a bug.
    #[cfg(feature = "mutate")]
    pub fn plant(&mut self, mutation: Mutation) {
        self.mutation = Some(mutation);
    }

    /// Handles the store's completions: at most one per block in flight, and one for a segment.
    #[inline(always)]
    fn reap(&mut self, now: Nanos) -> usize {
        let most = self.in_flight.len() + 1;
        let mut work = 0;
        while work < most && self.fault.is_none() {
            if self.in_flight.is_empty() && self.segments.has_spare() {
                break;
            }
            let done = if self.found.is_some() { self.found.take() } else { self.store.poll() };
            match done {
                Some(LogDone::Written(write)) => self.written(write),
                Some(done) => self.take_completion(done, now),
                None => break,
            }
            work += 1;
        }
        work
    }

    #[cold]
    fn take_completion(&mut self, done: LogDone, now: Nanos) {
        match done {
            LogDone::Written(write) => self.written(write),
            LogDone::Prepared(segment) => self.segments.prepared(segment),
            LogDone::PrepareFailed(segment, why) => {
                self.fault = self.segments.failed(segment, why, now);
            }
            LogDone::NoRoom(write) => self.found_no_room(write, now),
            LogDone::WriteFailed(_, why) => self.fault = Some(why),
        }
    }

    #[inline(always)]
    fn written(&mut self, write: LogWrite) {
        let is_it = |block: &InFlight| block.write.buffer == write.buffer && !block.completed;
        let block = match self.in_flight.front_mut() {
            Some(oldest) if is_it(oldest) => Some(oldest),
            _ => self.in_flight.iter_mut().find(|block| is_it(block)),
        };
        let block = block.expect("what completes was in flight, once");
        block.completed = true;
        self.refused -= usize::from(block.refused != Refused::Never);
        self.free.push(write.buffer);
        let after = block.after.position;
        if planted!(self, DurableByAnyCompletion) {
            self.links.durable.raise(after.max(self.links.durable.at()));
        }
        while let Some(block) = self.in_flight.front().filter(|block| block.completed) {
            assert_eq!(block.after.block_seq, self.durable.block_seq + 1, "the prefix has no gap");
            self.durable = block.after;
            self.marked = block.mark;
            self.in_flight.pop_front();
        }
        if self.links.durable.at() < self.durable.position {
            self.links.durable.raise(self.durable.position);
        }
        self.tell_mark();
    }

    /// The commit index to put into a block that is issued now. It never rises beyond the block's
    /// own records, so that a log can be cut before a poison record and go on with others.
    fn commit(&self) -> Index {
        let commit = self.links.commit.read();
        let is_newer = commit.generation > self.generation();
        let highest = self.builder.last().index.max(self.issued.1);
        if is_newer { self.issued.1 } else { commit.index.min(highest) }
    }

    /// Asks for the segment that is wanted next; opens or stops intake.
    #[inline(never)]
    fn tend_segments(&mut self, now: Nanos) {
        if let Some(segment) = self.segments.wanted(now) {
            let free_below = self.links.floor.read();
            self.store.prepare(segment, free_below);
        }
        let intake = if self.refused > 0 { Intake::Stop } else { self.segments.intake() };
        match (intake, self.is_stopped()) {
            (Intake::Stop, false) => {
                self.counts.stops += 1;
                self.links.intake.set(true);
            }
            (Intake::Go, true) => self.links.intake.set(false),
            _ => {}
        }
    }

    /// Submits a block of the waiting records, if there are any, and disk space and a buffer.
    #[inline(always)]
    fn issue(&mut self, is_device_busy: bool, now: Nanos) -> usize {
        let room = self.room_bytes();
        if room == 0 {
            return 0;
        }
        // A truncation is queued before the records behind it. So the records are counted first,
        // and none that comes later is taken.
        let waiting = self.links.records.waiting();
        let mut left = waiting;
        if self.truncations.are_pending() {
            if self.truncate_if_due() {
                return 1;
            }
            left = self.truncations.records_before(self.counts.records).min(left as u64) as usize;
        }
        match self.gathering.due(waiting, is_device_busy, now) {
            Due::Now => {}
            Due::NextCycle => return 1,
            Due::Later => return 0,
        }
        match waiting >= PACKED_RECORDS_MIN && self.may_pack.as_ref().is_some_and(Flag::is_set) {
            true => self.builder.begin_packed(room),
            false => self.builder.begin(room),
        }
        let mut offer =
            |run: &[LogRecord]| run.iter().take_while(|it| self.builder.offer(it)).count();
        while left > 0
            && let taken @ 1.. = self.links.records.take_run(left, &mut offer)
        {
            left -= taken;
        }
        let taken = self.builder.count();
        self.gathering.surge.leave(waiting.saturating_sub(taken as usize));
        assert!(taken > 0, "the first record of a block always fits");
        self.counts.records += u64::from(taken);
        self.truncations.pass(self.builder.last());
        self.submit(BlockBuilder::close);
        taken as usize
    }

    /// The maximum size of a block issued now; 0 if none can be issued.
    fn room_bytes(&self) -> usize {
        let no_place = self.in_flight.len() == self.in_flight_max || self.free.is_empty();
        if no_place || self.refused > 0 {
            return 0;
        }
        self.segments.room_bytes().min(self.block_bytes_max)
    }

    /// Makes a block and issues it.
    fn submit(
        &mut self,
        make: impl FnOnce(&mut BlockBuilder, &BlockFrame, &mut [u8]) -> BlockFields,
    ) {
        let buffer = self.free.pop().expect("a block is begun only with a buffer free");
        let durable = self.mark();
        let commit = self.commit();
        let frame = BlockFrame { name: self.next, durable, commit, chain: self.chain };
        let fields = make(&mut self.builder, &frame, self.store.buffer(buffer));
        let len_bytes = fields.block_bytes();
        let (segment, offset_bytes) = self.segments.place(len_bytes);
        let write = LogWrite { buffer, len_bytes, segment, offset_bytes };
        let position = LogPosition { generation: self.generation(), index: fields.last_index() };
        let after = DurableMark { position, block_seq: self.next.block_seq };
        let mark = durable.position;
        self.issued = (self.issued.0.max(mark), self.issued.1.max(commit));
        let refused = Refused::Never;
        self.in_flight.push_back(InFlight { write, after, mark, completed: false, refused });
        self.chain = fields.chain_with(self.builder.header_crc());
        self.next.block_seq += 1;
        self.counts.blocks += 1;
        self.counts.seals += u64::from(fields.kind == BlockKind::Seal);
        self.counts.bytes += len_bytes as u64;
        self.store.submit(write);
        if planted!(self, DurableAtSubmit) {
            self.links.durable.raise(position);
        }
    }

    /// Writes one seal block when the log has gone idle, to record how far it is durable (SAFETY
    /// 3).
    #[inline(never)]
    fn seal_if_idle(&mut self, now: Nanos) -> usize {
        let since = *self.active.get_or_insert(now);
        let unmarked = self.durable.position > self.marked;
        let idle = self.in_flight.is_empty() && now.since(since) >= self.seal_after.0;
        if !(unmarked && idle) || self.room_bytes() == 0 {
            return 0;
        }
        self.builder.begin(UNIT_BYTES);
        self.submit(BlockBuilder::close);
        1
    }

    /// When the next duty cycle is due without new input.
    fn next_timer(&self) -> Nanos {
        let is_blocked = self.segments.room_bytes() == 0 || self.is_stopped();
        if !self.in_flight.is_empty() || is_blocked || self.fault.is_some() {
            return AT_ONCE;
        }
        let seal_at = match self.active {
            Some(since) if self.durable.position > self.marked => {
                Nanos(since.0 + self.seal_after.0)
            }
            _ => NEVER,
        };
        seal_at.min(self.segments.wanted_at())
    }

    /// True if the store has answered the request for a segment.
    #[inline(never)]
    fn is_segment_answered(&mut self) -> bool {
        if self.found.is_none() && self.fault.is_none() {
            self.found = self.store.poll();
        }
        self.found.is_some()
    }
}

impl<S: LogStore> Agent for Journal<S> {
    fn name(&self) -> &'static str {
        "journal"
    }

    #[inline(always)]
    fn due_at(&mut self, _: Nanos) -> Nanos {
        if !self.links.records.is_empty() || self.truncations.are_pending() {
            return AT_ONCE;
        }
        let awaits_segment = self.timer_at != AT_ONCE && !self.segments.has_spare();
        if awaits_segment && self.is_segment_answered() { AT_ONCE } else { self.timer_at }
    }

    #[inline(always)]
    fn duty_cycle(&mut self, now: Now) -> usize {
        if self.fault.is_some() {
            return 0;
        }
        let mut work = 0;
        let is_device_busy = !self.in_flight.is_empty() && self.store.is_serial();
        if !self.in_flight.is_empty() || !self.segments.has_spare() || self.is_stopped() {
            work += self.reap(now.mono);
            if self.fault.is_some() {
                return work;
            }
            self.tend_segments(now.mono);
            work += self.write_again(now.mono);
        }
        if let issued @ 1.. = self.issue(is_device_busy, now.mono) {
            // A write to memory is complete already, and its reports can leave in this turn.
            work += issued + self.reap(now.mono);
        }
        if work > 0 {
            self.active = Some(now.mono);
        } else {
            work = self.seal_if_idle(now.mono);
        }
        self.timer_at = self.next_timer();
        work
    }
}

const fn millis(ms: u32) -> Nanos {
    Nanos(ms as u64 * 1_000_000)
}
