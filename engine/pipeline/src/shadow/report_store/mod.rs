//! The report store: every session's reports on disk, for retransmission after a long absence.
//!
//! ```text
//! reports -> gathered, a session at a time -> chunk -> Reports(n), Reports(n + 1), ...
//!                                              | chunk of A | chunk of C | chunk of A | ...
//! snapshot: every chunk written, every file synced, then the snapshot; then a new file begins
//! start:    files newer than the snapshot are removed; the log regenerates their reports
//! ```
//!
//! Inputs -> outputs: the shadow's reports, encoded as egress encodes them -> pages of whole
//! frames.
//! Invariants: a session's stored reports have consecutive numbers and end with its newest report.
//! For every kept snapshot the store holds all reports up to it, except the oldest ones dropped by
//! the size limit or a reported fault.
//! Limits: `bytes_max` on disk, where a chunk counts as at least [`CHUNK_WEIGHT_MIN`] so that the
//! index in memory is bounded too; `gather_bytes_max` in memory; [`PAGE_BYTES`] a chunk. With
//! damaged chunks the files may take twice `bytes_max`.
//! Not here: which connection is served when (egress), when a snapshot is due.

pub(crate) mod admin_api_reads;
mod chunk_format;
mod disk_full;
mod explain_missing_reports;
mod keep_across_snapshot_install;
mod peer_copy;
mod rebuild_index;
mod resend_reads;
mod retention;
pub(crate) mod sequential_file_reader;
#[cfg(test)]
mod tests;

pub(crate) use crate::resend_fetch_messages::PAGE_BYTES;
use crate::store_chunk_files::Inbox;
use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use chunk_format::{CHUNK_HEAD_BYTES, Chunk, ChunkBytes};
use gavel_contract::{Codec, FileName, FileStore, ReportStorePlan, StoreFault};
use gavel_types::limits::MD_PARTS_MAX;
use gavel_types::{AckRule, Index, Report, ReportNo, SessionSlot, SessionUuid};
use gavel_wire::server::{self, Envelope, MAX_SERVER_FRAME_BYTES};
pub(crate) use peer_copy::Want;
pub(crate) use resend_reads::Found;
use zerocopy::IntoBytes;

/// The minimum size that a chunk counts as against `bytes_max`.
const CHUNK_WEIGHT_MIN: u64 = 4_096;
/// A new file is started at `bytes_max` divided by this, because eviction removes whole files.
const FILES_IN_BOUND: u64 = 8;
/// Most bytes of a compressed chunk.
const PACKED_BYTES_MAX: usize = PAGE_BYTES + PAGE_BYTES / 2;

const _: () = assert!(PAGE_BYTES >= 2 * MAX_SERVER_FRAME_BYTES);

/// An index entry: a chunk's position on disk and its report numbers.
#[derive(Clone, Copy, Debug)]
struct ChunkAt {
    file: u64,
    offset_bytes: u64,
    first: ReportNo,
    last_index: Index,
    count: u32,
    raw_bytes: u32,
    packed_bytes: u32,
    body_crc: u32,
    codec: u8,
}

impl ChunkAt {
    fn of(chunk: &Chunk, file: u64, offset_bytes: u64) -> Self {
        Self {
            file,
            offset_bytes,
            first: chunk.first,
            last_index: chunk.last_index,
            count: chunk.count,
            raw_bytes: chunk.raw_bytes,
            packed_bytes: chunk.packed_bytes,
            body_crc: chunk.body_crc,
            codec: chunk.codec,
        }
    }

    /// The number after the chunk's last report.
    const fn end(&self) -> ReportNo {
        ReportNo(self.first.0 + self.count as u64)
    }
}

/// What is stored of one session.
#[derive(Debug)]
struct History {
    uuid: SessionUuid,
    /// Number of the session's next report.
    next: ReportNo,
    /// The chunks on disk, oldest first.
    chunks: VecDeque<ChunkAt>,
    /// Older chunks, oldest first, that a hole parts from `chunks`. They are not served.
    stranded: Vec<ChunkAt>,
    /// The newest reports, as whole frames that are not yet written.
    gathered: Vec<u8>,
    gathered_count: u32,
    gathered_from: Index,
    gathered_to: Index,
}

impl History {
    const fn new(uuid: SessionUuid, next: ReportNo) -> Self {
        Self {
            uuid,
            next,
            chunks: VecDeque::new(),
            stranded: Vec::new(),
            gathered: Vec::new(),
            gathered_count: 0,
            gathered_from: Index(0),
            gathered_to: Index(0),
        }
    }

    /// Number of the first report that is not on the disk.
    const fn gathered_first(&self) -> ReportNo {
        ReportNo(self.next.0 - self.gathered_count as u64)
    }

    fn lacks_start(&self) -> bool {
        self.oldest().0 > 1 && self.uuid != SessionUuid::default()
    }

    fn oldest(&self) -> ReportNo {
        self.chunks.front().map_or(self.gathered_first(), |chunk| chunk.first)
    }
}

/// A report file that the store keeps.
#[derive(Clone, Copy, Debug)]
struct StoredFile {
    number: u64,
    bytes: u64,
    weight_bytes: u64,
    /// No report in the file is of a later record.
    last_index: Index,
}

impl StoredFile {
    fn count(&mut self, chunk: &Chunk) {
        let bytes = CHUNK_HEAD_BYTES as u64 + u64::from(chunk.packed_bytes);
        self.bytes += bytes;
        self.weight_bytes += bytes.max(CHUNK_WEIGHT_MIN);
        self.last_index = self.last_index.max(chunk.last_index);
    }
}

/// The index and write buffers of the report store.
#[derive(Debug)]
pub(crate) struct ReportStore {
    plan: ReportStorePlan,
    /// True if new chunks are packed as differences, and not with the codec.
    pub(crate) packs_deltas: bool,
    /// By session slot.
    histories: Vec<History>,
    /// The file being fetched is the first, and the one being written the last.
    files: VecDeque<StoredFile>,
    inbox: Inbox,
    waiting: disk_full::Waiting,
    /// The reports from before an installed snapshot, while some may be needed
    /// (keep_across_snapshot_install.rs).
    former: Option<Box<Self>>,
    /// The newest record of the files that were evicted since the start.
    evicted: Index,
    /// Set at the start and by each loss, until the shadow has looked what is lacking.
    pub(crate) is_torn: bool,
    /// True if a fault has cost reports since the start.
    was_torn: bool,
    /// What a check found, until it is reported to the operator.
    pub(crate) damage: Option<String>,
    /// The newest record of the chunks that could not be read.
    pub(crate) damaged_until: Index,
    /// The newest record of the fetched chunks. A start from an older snapshot removes their file.
    pub(crate) fetched_until: Index,
    /// Number of the file that the next chunk goes to.
    number: u64,
    is_begun: bool,
    /// The files with data that is not yet durable.
    unsynced: Vec<u64>,
    gathered_bytes: usize,
    parts: Vec<Report>,
    frame: Vec<u8>,
    packed: Vec<u8>,
    whole: Vec<u8>,
    /// Sessions that lost their history to a fault, and the newest fault.
    losses: u64,
    fault: Option<String>,
}

impl ReportStore {
    fn empty(plan: ReportStorePlan) -> Self {
        Self {
            plan,
            packs_deltas: false,
            histories: Vec::new(),
            files: VecDeque::new(),
            inbox: Inbox::new(FileName::Reports),
            waiting: disk_full::Waiting::default(),
            former: None,
            evicted: Index(0),
            is_torn: true,
            was_torn: false,
            damage: None,
            damaged_until: Index(0),
            fetched_until: Index(0),
            number: 1,
            is_begun: false,
            unsynced: Vec::new(),
            gathered_bytes: 0,
            parts: Vec::with_capacity(MD_PARTS_MAX),
            frame: vec![0; MAX_SERVER_FRAME_BYTES],
            packed: Vec::with_capacity(PACKED_BYTES_MAX),
            whole: Vec::with_capacity(CHUNK_HEAD_BYTES + PACKED_BYTES_MAX),
            losses: 0,
            fault: None,
        }
    }

    fn is_off(&self) -> bool {
        self.plan.bytes_max == 0
    }

    /// Takes the pending fault: the number of sessions whose history was lost, and the cause.
    pub(super) fn take_fault(&mut self) -> Option<(u64, String)> {
        let fault = self.fault.take()?;
        Some((core::mem::take(&mut self.losses), fault))
    }

    /// Bytes on the disk.
    #[cfg(test)]
    fn disk_bytes(&self) -> u64 {
        self.files.iter().map(|file| file.bytes).sum()
    }

    /// Gives the slot to a new session, and forgets the previous session's reports.
    pub(crate) fn begin(&mut self, slot: SessionSlot, uuid: SessionUuid) {
        self.go_on(slot.0 as usize, uuid, ReportNo(1));
    }

    fn go_on(&mut self, slot: usize, uuid: SessionUuid, next: ReportNo) {
        while self.histories.len() <= slot {
            self.histories.push(History::new(SessionUuid::default(), ReportNo(1)));
        }
        let fresh = History::new(uuid, next);
        let old = core::mem::replace(&mut self.histories[slot], fresh);
        self.gathered_bytes -= old.gathered.len();
    }

    /// Buffers a session's next report, and writes any chunk that is full.
    #[inline]
    pub(crate) fn gather(
        &mut self,
        report: &Report,
        files: &mut impl FileStore,
        codec: &mut impl Codec,
    ) {
        if self.is_off() || !report.is_sequenced() {
            return;
        }
        // The envelope is a placeholder: it is stamped again when the report is sent.
        let envelope = Envelope {
            sender_term: report.stamp.term,
            commit: report.stamp.index,
            rule: AckRule::Local,
        };
        let bytes = if report.parts == 1 {
            server::encode_report(core::slice::from_ref(report), &envelope, &mut self.frame)
        } else {
            self.parts.push(*report);
            if !report.is_last_part() {
                return;
            }
            let bytes = server::encode_report(&self.parts, &envelope, &mut self.frame);
            self.parts.clear();
            bytes
        };
        let slot = report.session;
        if self.histories[slot.0 as usize].gathered.len() + bytes > PAGE_BYTES {
            self.flush(slot, files, codec);
            // A busy session's buffer would be copied again and again while it grows.
            self.histories[slot.0 as usize].gathered.reserve_exact(PAGE_BYTES);
        }
        let history = &mut self.histories[slot.0 as usize];
        assert!(report.number == history.next, "a session's reports come without a gap");
        if history.gathered_count == 0 {
            history.gathered_from = report.stamp.index;
        }
        history.gathered_to = report.stamp.index;
        history.gathered.extend_from_slice(&self.frame[..bytes]);
        history.gathered_count += 1;
        history.next = ReportNo(history.next.0 + 1);
        self.gathered_bytes += bytes;
        if self.gathered_bytes > self.plan.gather_bytes_max {
            // Flush all sessions, so that the cost is amortized over a full buffer.
            self.flush_all(files, codec);
        }
    }

    fn flush_all(&mut self, files: &mut impl FileStore, codec: &mut impl Codec) {
        for slot in 0..self.histories.len() {
            self.flush(SessionSlot(slot as u32), files, codec);
        }
    }

    /// Writes a session's buffered reports as a chunk. If that fails, the session's stored history
    /// is stranded, because it must not have a gap.
    fn flush(&mut self, slot: SessionSlot, files: &mut impl FileStore, codec: &mut impl Codec) {
        let history = &mut self.histories[slot.0 as usize];
        if history.gathered_count == 0 {
            return;
        }
        let codec =
            chunk_format::pack(&history.gathered, self.packs_deltas, codec, &mut self.packed);
        assert!(self.packed.len() <= PACKED_BYTES_MAX, "packing does not make much more of it");
        let chunk = Chunk {
            uuid: history.uuid,
            slot,
            first: history.gathered_first(),
            count: history.gathered_count,
            first_index: history.gathered_from,
            last_index: history.gathered_to,
            raw_bytes: history.gathered.len() as u32,
            packed_bytes: self.packed.len() as u32,
            body_crc: crc32c::crc32c(&self.packed),
            codec,
        };
        let written = self.append(&chunk, files);
        let history = &mut self.histories[slot.0 as usize];
        self.gathered_bytes -= history.gathered.len();
        history.gathered = Vec::new();
        history.gathered_count = 0;
        match written {
            Ok(at) => history.chunks.push_back(at),
            Err(fault) => {
                history.strand(history.chunks.len());
                self.tear();
                self.losses += 1;
                self.fault = Some(fault.facts);
            }
        }
        self.evict(files);
    }

    /// Stores the chunk whose body is in `self.packed`.
    fn append(&mut self, chunk: &Chunk, files: &mut impl FileStore) -> Result<ChunkAt, StoreFault> {
        let mut whole = core::mem::take(&mut self.whole);
        whole.clear();
        whole.extend_from_slice(ChunkBytes::of(chunk).as_bytes());
        whole.extend_from_slice(&self.packed);
        let stored = self.write_or_wait(chunk, &whole, files);
        self.whole = whole;
        stored
    }

    fn write(
        &mut self,
        chunk: &Chunk,
        whole: &[u8],
        files: &mut impl FileStore,
    ) -> Result<ChunkAt, StoreFault> {
        let written = self
            .begin_file(files)
            .and_then(|()| files.append(FileName::Reports(self.number), whole));
        if let Err(fault) = written {
            // The file's length is unknown after a failed write, so switch to a new file.
            self.drop_if_empty(files);
            self.turn_page();
            return Err(fault);
        }
        let file = self.files.back_mut().expect("a file that was begun is known");
        let at = ChunkAt::of(chunk, file.number, file.bytes);
        file.count(chunk);
        if file.weight_bytes >= self.plan.bytes_max / FILES_IN_BOUND {
            self.turn_page();
        }
        Ok(at)
    }

    /// Removes the current file if nothing was written to it, which also closes it.
    fn drop_if_empty(&mut self, files: &mut impl FileStore) {
        if !self.is_begun || self.files.back().is_none_or(|file| file.bytes > 0) {
            return;
        }
        // Ignore the error: the next start finds the leftover file.
        let _ = files.remove(FileName::Reports(self.number));
        self.files.pop_back();
        self.unsynced.retain(|number| *number != self.number);
    }

    fn begin_file(&mut self, files: &mut impl FileStore) -> Result<(), StoreFault> {
        if self.is_begun {
            return Ok(());
        }
        files.create(FileName::Reports(self.number))?;
        self.is_begun = true;
        self.unsynced.push(self.number);
        let file = self.new_file(self.number);
        self.files.push_back(file);
        Ok(())
    }

    /// The next chunk goes to a new file.
    fn turn_page(&mut self) {
        self.number += 1;
        self.is_begun = false;
    }

    /// Writes and syncs all buffered reports, before a snapshot. Returns the number of the last
    /// file.
    ///
    /// # Errors
    /// [`StoreFault`] if chunks still wait, or a sync failed. The unsynced data may then not be on
    /// disk, so the sessions that have chunks in it lose their stored history.
    pub(super) fn settle(
        &mut self,
        files: &mut impl FileStore,
        codec: &mut impl Codec,
    ) -> Result<u64, StoreFault> {
        self.flush_all(files, codec);
        self.write_waiting(files)?;
        self.evict(files);
        let synced = self.sync(files);
        if let Err(fault) = &synced {
            while let Some(number) = self.unsynced.pop() {
                self.lose_file(number, files);
            }
            self.fault = Some(fault.facts.clone());
        }
        self.unsynced.clear();
        let last = self.last_file();
        if self.is_begun {
            self.turn_page();
        }
        synced.map(|()| last)
    }

    /// The number of the last file, even if it has since been removed.
    pub(super) fn last_file(&self) -> u64 {
        if self.is_begun { self.number } else { self.number - 1 }
    }

    fn sync(&self, files: &mut impl FileStore) -> Result<(), StoreFault> {
        if self.unsynced.is_empty() {
            return Ok(());
        }
        for number in &self.unsynced {
            files.sync(FileName::Reports(*number))?;
        }
        files.sync_directory()
    }
}
