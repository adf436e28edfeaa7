//! The log store over files: buffers, open segments, and one of three engines underneath.
//!
//! Inputs -> outputs: `LogStore` as the journal sees it.
//! Invariants: a write completes once, and its buffer and file stay valid until then. A short write
//! is a failure. After "no room" the buffer is unchanged, so the write can be retried.
//! Limits: [`super::StoreOptions`].
//! Not here: how bytes become durable (uring_writer.rs, thread_writer.rs, tmpfs_writer.rs), how
//! segments come to be (segment_preallocation.rs).

use super::error_diagnosis::fault;
use super::identity_file::sync_directory;
use super::segment_preallocation::{self, Preparer, Site, Wanted};
use super::thread_writer::Writer;
use super::tmpfs_writer::Inline;
use super::uring_writer::Uring;
use super::write_buffers::{ALIGNMENT_BYTES, Buffers};
use super::write_mode_probe;
use super::{
    DiskQueue, DurableMode, OPEN_SEGMENTS_MAX, StoreOptions, Submission, disable_copy_on_write,
    segment_file,
};
use crate::faults::{self, Step};
use gavel_contract::{
    BufferId, LogDone, LogStore, LogWrite, SegmentNo, StoreFault, StoreFaultKind,
};
use std::collections::VecDeque;
use std::fs::File;
use std::io;
use std::mem::ManuallyDrop;
use std::os::fd::{AsRawFd, RawFd};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

const BUFFERS_MAX: usize = 256;

/// How long a closing store, and a probe, wait for the device.
pub(super) const TIMEOUT: Duration = Duration::from_secs(5);

/// One write, as an engine sees it.
#[derive(Clone, Copy)]
pub(super) struct Job {
    pub(super) buffer: BufferId,
    pub(super) slot: usize,
    pub(super) file: RawFd,
    pub(super) address: *const u8,
    pub(super) len_bytes: u32,
    pub(super) offset_bytes: u64,
}

// SAFETY: the address is only handed to the kernel; the store keeps what it names alive and
// untouched until the write has completed.
unsafe impl Send for Job {}

impl Job {
    /// The remainder of a short write after `bytes`, a multiple of 4 KiB. Submitting the remainder
    /// either makes progress or returns the error that caused the short write.
    pub(super) fn behind(&self, bytes: u32) -> Self {
        assert!(bytes.is_multiple_of(ALIGNMENT_BYTES as u32), "a write goes on at a whole unit");
        assert!(bytes < self.len_bytes, "a write that is done has no rest");
        Self {
            address: self.address.wrapping_add(bytes as usize),
            len_bytes: self.len_bytes - bytes,
            offset_bytes: self.offset_bytes + u64::from(bytes),
            ..*self
        }
    }
}

/// The operation that a result belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Deed {
    Write,
    /// After a failed sync the data may not be on the device, and the kernel may not retry it.
    Sync,
    Enter,
}

/// One write's result: bytes, or a negative errno.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Landed {
    pub(super) buffer: BufferId,
    pub(super) result: i32,
    pub(super) deed: Deed,
}

impl Landed {
    /// True if the write failed for lack of space. Its bytes are still in the buffer, so it can
    /// safely be written and synced again. A failed sync is never retried, whatever its cause.
    fn found_no_room(&self) -> bool {
        self.deed == Deed::Write && matches!(-self.result, libc::ENOSPC | libc::EDQUOT)
    }
}

pub(super) enum Engine {
    Uring(Box<Uring>),
    Writer(Writer),
    Inline(Inline),
}

impl Engine {
    #[inline(always)]
    pub(super) fn submit(&mut self, job: Job) {
        match self {
            Self::Uring(uring) => uring.submit(job),
            Self::Writer(writer) => writer.submit(job),
            Self::Inline(inline) => inline.submit(job),
        }
    }

    #[inline(always)]
    pub(super) fn poll(&mut self) -> Option<Landed> {
        match self {
            Self::Uring(uring) => uring.poll(),
            Self::Writer(writer) => writer.poll(),
            Self::Inline(inline) => inline.poll(),
        }
    }

    #[cold]
    pub(super) fn install(&mut self, slot: usize, file: RawFd) -> io::Result<()> {
        match self {
            Self::Uring(uring) => uring.install(slot, file),
            Self::Writer(_) | Self::Inline(_) => Ok(()),
        }
    }
}

struct OpenSegment {
    segment: SegmentNo,
    file: File,
    in_flight: usize,
}

/// A log store over a directory. One owner, one thread at a time; may be moved before first use.
pub struct FileLogStore {
    site: Site,
    mode: DurableMode,
    is_serial: bool,
    notes: Vec<String>,
    preparer: Preparer,
    preparing: Option<SegmentNo>,
    open: [Option<OpenSegment>; OPEN_SEGMENTS_MAX],
    /// For each buffer, the write in flight and its segment's slot.
    writes: Box<[Option<(LogWrite, usize)>]>,
    /// Writes that failed before they reached an engine.
    failed: VecDeque<LogDone>,
    engine: ManuallyDrop<Engine>,
    buffers: Buffers,
    _lock: File,
}

impl FileLogStore {
    /// `lock` is the directory's lock file. The store holds it for as long as it may write.
    pub(super) fn open(
        directory: &Path,
        lock: File,
        options: &StoreOptions,
    ) -> Result<Self, StoreFault> {
        assert!((1..=BUFFERS_MAX).contains(&options.buffers), "a store has 1 to 256 buffers");
        let unit = ALIGNMENT_BYTES as u64;
        assert!(
            options.segment_bytes > 0 && options.segment_bytes.is_multiple_of(unit),
            "a segment is a multiple of 4,096 bytes"
        );
        let buffers = Buffers::new(options.buffers, options.buffer_bytes)
            .map_err(|e| fault("allocating the write buffers of", directory, &e))?;
        let mut notes = Vec::new();
        secure_newest(directory, options.segment_bytes, &mut notes)?;
        let direct = write_mode_probe::direct(directory, &mut notes)?;
        let (engine, mode) =
            write_mode_probe::choose_engine(directory, options, &buffers, direct, &mut notes)?;
        let site = Site {
            directory: directory.to_owned(),
            segment_bytes: options.segment_bytes,
            direct,
            freed_segments_max: options.freed_segments_max,
            remove_after_idle: options.remove_after_idle,
            is_short_of_room: crate::disk_space_and_clock_status::is_short_of_room,
            housekeeping_cpus: options.housekeeping_cpus.clone(),
        };
        let flushes = |disk: DiskQueue| match mode {
            DurableMode::UringFdatasync => disk.has_volatile_cache,
            _ => !disk.needs_no_flush(),
        };
        let mut store = Self {
            preparer: Preparer::start(site.clone())?,
            site,
            mode,
            is_serial: DiskQueue::below(directory).is_some_and(flushes),
            notes,
            preparing: None,
            open: [const { None }; OPEN_SEGMENTS_MAX],
            writes: vec![None; options.buffers].into(),
            failed: VecDeque::with_capacity(options.buffers),
            engine: ManuallyDrop::new(engine),
            buffers,
            _lock: lock,
        };
        store.open_newest()?;
        Ok(store)
    }

    /// Opens the newest segments, which a restarted journal most likely writes to, leaving one slot
    /// free for the next segment. Others are opened when written to.
    fn open_newest(&mut self) -> Result<(), StoreFault> {
        for segment in newest(&self.site.directory, self.site.segment_bytes)? {
            let file = segment_preallocation::open(&self.site, &self.path(segment))?;
            self.install(segment, file)?;
        }
        Ok(())
    }

    /// How writes are made durable here, which may be less than what was asked for.
    #[must_use]
    pub fn mode(&self) -> DurableMode {
        self.mode
    }

    /// How writes reach the disk here, which may be less than what was asked for.
    #[must_use]
    pub fn submission(&self) -> Submission {
        match &*self.engine {
            Engine::Uring(uring) => uring.submission,
            Engine::Writer(_) | Engine::Inline(_) => Submission::Direct,
        }
    }

    /// A descriptor that is readable when a write has completed; valid while the store lives.
    /// `None` without io_uring. The writer thread wakes the poller through an eventfd instead.
    #[must_use]
    pub fn readiness(&self) -> Option<RawFd> {
        match &*self.engine {
            Engine::Uring(uring) => Some(uring.readiness()),
            Engine::Writer(_) | Engine::Inline(_) => None,
        }
    }

    /// True if writes go past the page cache.
    #[must_use]
    pub fn direct(&self) -> bool {
        self.site.direct
    }

    /// What the host could not do, in sentences for the operator.
    #[must_use]
    pub fn notes(&self) -> &[String] {
        &self.notes
    }

    fn path(&self, segment: SegmentNo) -> PathBuf {
        self.site.directory.join(segment_file::file_name(segment))
    }

    fn slot_of(&self, segment: SegmentNo) -> Option<usize> {
        let holds =
            |open: &Option<OpenSegment>| open.as_ref().is_some_and(|o| o.segment == segment);
        self.open.iter().position(holds)
    }

    /// Puts an open file into a free slot, or evicts the oldest segment without writes in flight.
    fn install(&mut self, segment: SegmentNo, file: File) -> Result<usize, StoreFault> {
        assert!(self.slot_of(segment).is_none(), "a segment is open once");
        let at_rest = |open: &Option<OpenSegment>| match open {
            None => Some(SegmentNo(0)),
            Some(open) => (open.in_flight == 0).then_some(open.segment),
        };
        let slots = self.open.iter().enumerate();
        let (_, slot) = slots
            .filter_map(|(slot, open)| at_rest(open).map(|age| (age, slot)))
            .min()
            .expect("writes in flight span fewer segments than may be open");
        self.engine
            .install(slot, file.as_raw_fd())
            .map_err(|e| fault("registering with io_uring", &self.path(segment), &e))?;
        self.open[slot] = Some(OpenSegment { segment, file, in_flight: 0 });
        Ok(slot)
    }

    /// Returns the slot of a segment, and opens the segment if it has none.
    #[inline]
    fn open_for(&mut self, segment: SegmentNo) -> Result<usize, StoreFault> {
        if let Some(slot) = self.slot_of(segment) {
            return Ok(slot);
        }
        let path = self.path(segment);
        assert!(path.exists(), "a write goes to a prepared segment");
        let file = segment_preallocation::open(&self.site, &path)?;
        self.install(segment, file)
    }

    /// The error that a test injects into this step of a write, if any.
    #[inline(always)]
    fn failpoint(&self, step: Step, segment: SegmentNo) -> Option<io::Error> {
        if !faults::armed() {
            return None;
        }
        faults::call(step, &self.path(segment), || Ok(())).err()
    }

    #[inline(always)]
    fn finish(&mut self, landed: &Landed) -> LogDone {
        let (write, slot) = self.writes[landed.buffer.0].take().expect("a job lands once");
        self.buffers.land(landed.buffer);
        let open = self.open[slot].as_mut().expect("a segment with writes in flight stays open");
        open.in_flight -= 1;
        let failed = self.failpoint(Step::Land, write.segment);
        if failed.is_none() && landed.result as i64 == write.len_bytes as i64 {
            return LogDone::Written(write);
        }
        self.not_written(write, landed, failed)
    }

    #[cold]
    fn not_written(&self, write: LogWrite, landed: &Landed, failed: Option<io::Error>) -> LogDone {
        let no_room = failed.as_ref().map(|e| e.kind() == io::ErrorKind::StorageFull);
        if no_room.unwrap_or(landed.found_no_room()) {
            return LogDone::NoRoom(write);
        }
        // This failure ends the process. Allow allocation, to build the message.
        crate::allocation_guard::mark_cold();
        let error = match failed {
            Some(error) => error,
            None if landed.result < 0 => io::Error::from_raw_os_error(-landed.result),
            None => io::Error::other(format!("only {} bytes were written durably", landed.result)),
        };
        let deed = match landed.deed {
            Deed::Write => "writing",
            Deed::Sync => "syncing",
            Deed::Enter => "entering io_uring for",
        };
        let doing = format!("{deed} {} bytes at {} of", write.len_bytes, write.offset_bytes);
        LogDone::WriteFailed(write, fault(&doing, &self.path(write.segment), &error))
    }

    #[cold]
    fn prepared(&mut self, segment: SegmentNo, file: Result<File, StoreFault>) -> LogDone {
        assert_eq!(self.preparing.take(), Some(segment), "the answer is to what was asked");
        // The segment may have existed and been open before it was requested.
        let open = self.slot_of(segment);
        match file.and_then(|file| open.map_or_else(|| self.install(segment, file), Ok)) {
            Ok(_) => LogDone::Prepared(segment),
            Err(why) => LogDone::PrepareFailed(segment, why),
        }
    }
}

/// The segments that are most likely written to next, newest first.
fn newest(directory: &Path, segment_bytes: u64) -> Result<Vec<SegmentNo>, StoreFault> {
    let found = segment_file::list(directory)?;
    let whole = found.iter().rev().filter(|info| info.bytes == segment_bytes);
    Ok(whole.take(OPEN_SEGMENTS_MAX - 1).map(|info| info.segment).collect())
}

/// Makes the newest segments overwrite in place, in case they were copied or restored.
fn secure_newest(
    directory: &Path,
    segment_bytes: u64,
    notes: &mut Vec<String>,
) -> Result<(), StoreFault> {
    let mut is_renamed = false;
    for segment in newest(directory, segment_bytes)? {
        match disable_copy_on_write::secure(&directory.join(segment_file::file_name(segment))) {
            Ok(renamed) => is_renamed |= renamed,
            Err(why) => notes.push(format!(
                "{why}. On a full disk a write may find no room there, though the segment is whole: \
                 intake stops then, until there is room"
            )),
        }
    }
    if is_renamed {
        sync_directory(directory).map_err(|e| fault("syncing", directory, &e))?;
    }
    Ok(())
}

fn not_begun(write: LogWrite, why: StoreFault) -> LogDone {
    match why.kind {
        StoreFaultKind::Full => LogDone::NoRoom(write),
        _ => LogDone::WriteFailed(write, why),
    }
}

impl LogStore for FileLogStore {
    fn buffer_bytes(&self) -> usize {
        self.buffers.buffer_bytes()
    }

    fn buffers(&self) -> usize {
        self.buffers.count()
    }

    fn segment_bytes(&self) -> u64 {
        self.site.segment_bytes
    }

    #[inline]
    fn is_serial(&self) -> bool {
        self.is_serial
    }

    #[inline]
    fn buffer(&mut self, id: BufferId) -> &mut [u8] {
        self.buffers.bytes(id)
    }

    fn submit(&mut self, write: LogWrite) {
        let unit = ALIGNMENT_BYTES;
        assert!(
            write.len_bytes > 0 && write.len_bytes.is_multiple_of(unit),
            "a write is a multiple of 4,096 bytes"
        );
        assert!(write.len_bytes <= self.buffer_bytes(), "a write fits in its buffer");
        assert!(write.offset_bytes.is_multiple_of(unit as u64), "an offset is a multiple of 4,096");
        let end = write.offset_bytes.checked_add(write.len_bytes as u64);
        assert!(end.is_some_and(|e| e <= self.segment_bytes()), "a write fits in its segment");
        self.preparer.count_write();
        if self.preparing.is_some() {
            self.preparer.keep_ahead_of(write.offset_bytes + write.len_bytes as u64);
        }
        if let Some(error) = self.failpoint(Step::Write, write.segment) {
            let why = fault("submitting a write to", &self.path(write.segment), &error);
            return self.failed.push_back(not_begun(write, why));
        }
        let slot = match self.open_for(write.segment) {
            Ok(slot) => slot,
            Err(why) => return self.failed.push_back(not_begun(write, why)),
        };
        self.buffers.take_off(write.buffer);
        let open = self.open[slot].as_mut().expect("open_for names an open slot");
        open.in_flight += 1;
        let job = Job {
            buffer: write.buffer,
            slot,
            file: open.file.as_raw_fd(),
            address: self.buffers.address(write.buffer).as_ptr(),
            len_bytes: u32::try_from(write.len_bytes).expect("a buffer is below 4 GiB"),
            offset_bytes: write.offset_bytes,
        };
        self.writes[write.buffer.0] = Some((write, slot));
        self.engine.submit(job);
    }

    fn prepare(&mut self, segment: SegmentNo, free_below: SegmentNo) {
        assert!(self.preparing.is_none(), "at most one segment is prepared at a time");
        self.preparing = Some(segment);
        // Never recycle a segment that is still open.
        let open = self.open.iter().flatten().map(|open| open.segment).min();
        let free_below = open.map_or(free_below, |open| open.min(free_below));
        self.preparer.ask(Wanted { segment, free_below });
    }

    #[inline(always)]
    fn poll(&mut self) -> Option<LogDone> {
        if let Some(landed) = self.engine.poll() {
            return Some(self.finish(&landed));
        }
        if let Some(done) = self.failed.pop_front() {
            return Some(done);
        }
        self.preparing?;
        let (segment, file) = self.preparer.poll()?;
        Some(self.prepared(segment, file))
    }
}

impl Drop for FileLogStore {
    /// Waits for what is in flight: the device may still be reading the buffers.
    fn drop(&mut self) {
        let since = Instant::now();
        while self.buffers.any_in_flight() && since.elapsed() < TIMEOUT {
            match self.engine.poll() {
                Some(landed) => drop(self.finish(&landed)),
                None => std::thread::yield_now(),
            }
        }
        if self.buffers.any_in_flight() {
            // The device hangs. Leak the buffers, because the kernel may still read them.
            self.buffers.leak();
            if let Engine::Writer(writer) = &mut *self.engine {
                writer.abandon();
            }
        }
        // SAFETY: dropped once, here, and not used after.
        unsafe { ManuallyDrop::drop(&mut self.engine) };
    }
}
