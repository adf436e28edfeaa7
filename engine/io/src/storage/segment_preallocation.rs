//! Makes segments, on a thread of its own.
//!
//! ```text
//! wanted: 8, free below: 5        2 3 4 | 5 6 7
//! the oldest is taken for it      3 4   | 5 6 7 8     renamed, the directory synced
//! with more than are kept         4     | 5 6 7 8     removed, oldest first, when the log is idle
//! ```
//!
//! Inputs -> outputs: a segment number and the floor (the first segment still needed) -> an open,
//! pre-written, durable file, or a fault.
//! Invariants: a segment gets its final name only after it is fully written and synced, and is
//! announced only after the name is synced. A failure leaves no file behind. An existing segment is
//! never overwritten, and only segments below the floor are recycled, so a crash may leave one
//! under either name. A recycled segment keeps its old blocks, which recovery (gavel-journal) never
//! mistakes for new ones.
//! Limits: one segment at a time, in chunks of [`CHUNK_BYTES`]; [`REMOVALS_MAX`] removals at a
//! time.
//! Not here: when a segment is wanted (the journal asks), and which are kept
//! (segment_recycling.rs).

use super::direct_io_check::is_in_memory;
use super::error_diagnosis::{attempt, fault, refusal};
use super::identity_file::sync_directory;
use super::segment_recycling::{self, Freed};
use super::write_buffers::Buffers;
use super::{disable_copy_on_write, segment_file};
use crate::cpu;
use crate::faults::Step;
use gavel_contract::{BufferId, SegmentNo, StoreFault, StoreFaultKind};
use rustix::fs::{FallocateFlags, fallocate};
use rustix::io::Errno;
use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

/// The most that one call pre-writes, when the log is idle or far ahead.
const CHUNK_BYTES: usize = 256 * 1024;

/// The step in which pre-writing follows the log. An order's flush waits for the step before it.
/// On tmpfs no call takes more: it never sleeps, so another thread would wait for a scheduler tick.
const STEP_BYTES: usize = 32 * 1024;

/// The next segment is pre-written this many times as far as the log has filled the current one, so
/// it is ready when that is half full. Writing it all at once would delay the log's writes.
const LEAD: u64 = 2;

/// Pre-writing goes beyond the pace set by [`LEAD`] only while the log has been idle this long.
const IDLE_AFTER: Duration = Duration::from_millis(40);

/// How often the idle thread checks whether the disk is nearly full.
const ROOM_CHECKED_EVERY: Duration = Duration::from_secs(1);

/// Most obsolete segments removed after each segment that is prepared.
const REMOVALS_MAX: usize = 64;

const IDLE: u8 = 0;
const ASKED: u8 = 1;
const ANSWERED: u8 = 2;

type Answer = Result<File, StoreFault>;

/// State shared by the store and the worker thread. While `state` is ASKED the other fields belong
/// to the worker, otherwise to the store.
struct SharedState {
    state: AtomicU8,
    stop: AtomicBool,
    segment: AtomicU64,
    free_below: AtomicU64,
    /// Bytes of the segment that are written without a pause.
    due_bytes: AtomicU64,
    answer: Mutex<Option<Answer>>,
    /// The number of the log's writes. Only the store changes it.
    writes: AtomicU64,
}

impl SharedState {
    fn is_asked(&self) -> bool {
        self.state.load(Ordering::Acquire) == ASKED
    }

    /// True if the chunk at this offset is to be written now. All are until the log's first write.
    fn is_due(&self, offset_bytes: u64) -> bool {
        offset_bytes < self.due_bytes.load(Ordering::Relaxed)
            || self.writes.load(Ordering::Relaxed) == 0
    }

    /// Where a write that begins at this offset ends at the latest.
    fn due_end(&self, offset_bytes: u64) -> u64 {
        Some(self.due_bytes.load(Ordering::Relaxed))
            .filter(|it| *it > offset_bytes)
            .unwrap_or(u64::MAX)
    }

    /// True while the log is not half-way to a segment of this size, so that it can wait.
    fn has_time(&self, segment_bytes: u64) -> bool {
        !self.is_due(segment_bytes - 1)
    }
}

/// Where and how segments are created.
#[derive(Clone, Debug)]
pub(super) struct Site {
    pub(super) directory: PathBuf,
    pub(super) segment_bytes: u64,
    pub(super) direct: bool,
    pub(super) freed_segments_max: usize,
    pub(super) remove_after_idle: Duration,
    /// Tells whether the disk of a directory is nearly full.
    pub(super) is_short_of_room: fn(&Path) -> bool,
    pub(super) housekeeping_cpus: Vec<usize>,
}

/// A request for a segment.
#[derive(Clone, Copy, Debug)]
pub(super) struct Wanted {
    pub(super) segment: SegmentNo,
    /// Segments below this one are neither needed nor open for writing.
    pub(super) free_below: SegmentNo,
}

/// The store's handle to the thread that prepares segments.
pub(super) struct Preparer {
    shared_state: Arc<SharedState>,
    thread: Option<JoinHandle<()>>,
}

impl Preparer {
    pub(super) fn start(site: Site) -> Result<Self, StoreFault> {
        let shared_state = Arc::new(SharedState {
            state: AtomicU8::new(IDLE),
            stop: AtomicBool::new(false),
            segment: AtomicU64::new(0),
            free_below: AtomicU64::new(0),
            due_bytes: AtomicU64::new(0),
            answer: Mutex::new(None),
            writes: AtomicU64::new(0),
        });
        let directory = site.directory.clone();
        let zeros = Buffers::new(1, CHUNK_BYTES)
            .map_err(|e| fault("allocating memory to pre-write segments of", &directory, &e))?;
        let theirs = Arc::clone(&shared_state);
        let thread = std::thread::Builder::new()
            .name("gavel-prepare".to_owned())
            .spawn(move || work(&theirs, &site, zeros))
            .map_err(|e| fault("starting the housekeeping thread of", &directory, &e))?;
        Ok(Self { shared_state, thread: Some(thread) })
    }

    /// Asks for a segment.
    pub(super) fn ask(&mut self, wanted: Wanted) {
        let idle = self.shared_state.state.load(Ordering::Acquire) == IDLE;
        assert!(idle, "at most one segment is prepared at a time");
        let before = self.shared_state.segment.swap(wanted.segment.0, Ordering::Relaxed);
        self.shared_state.free_below.store(wanted.free_below.0, Ordering::Relaxed);
        // Do not pace the first segment or a repeated request: the journal may be waiting for it.
        let due_bytes = if before == 0 || before == wanted.segment.0 { u64::MAX } else { 0 };
        self.shared_state.due_bytes.store(due_bytes, Ordering::Relaxed);
        self.shared_state.state.store(ASKED, Ordering::Release);
        self.wake();
    }

    /// Tells the thread that the log is not idle.
    #[inline]
    pub(super) fn count_write(&mut self) {
        let writes = &self.shared_state.writes;
        writes.store(writes.load(Ordering::Relaxed) + 1, Ordering::Relaxed);
    }

    /// Paces pre-writing by how far the log has filled its current segment.
    #[inline]
    pub(super) fn keep_ahead_of(&self, filled_bytes: u64) {
        let due_bytes = (LEAD * filled_bytes).next_multiple_of(STEP_BYTES as u64);
        if due_bytes > self.shared_state.due_bytes.load(Ordering::Relaxed) {
            self.shared_state.due_bytes.store(due_bytes, Ordering::Relaxed);
            self.wake();
        }
    }

    fn wake(&self) {
        let thread = self.thread.as_ref().expect("the thread runs until the value is dropped");
        thread.thread().unpark();
    }

    /// Takes the result of the last request, if it is ready.
    pub(super) fn poll(&mut self) -> Option<(SegmentNo, Answer)> {
        if self.shared_state.state.load(Ordering::Acquire) != ANSWERED {
            return None;
        }
        let segment = SegmentNo(self.shared_state.segment.load(Ordering::Relaxed));
        let taken = self.shared_state.answer.lock().unwrap_or_else(PoisonError::into_inner).take();
        self.shared_state.state.store(IDLE, Ordering::Release);
        Some((segment, taken.expect("who says ANSWERED has left an answer")))
    }
}

impl Drop for Preparer {
    fn drop(&mut self) {
        self.shared_state.stop.store(true, Ordering::Release);
        if let Some(thread) = self.thread.take() {
            thread.thread().unpark();
            // If the thread panicked, the message has already been printed.
            let _ = thread.join();
        }
    }
}

fn work(shared_state: &SharedState, site: &Site, mut zeros: Buffers) {
    // The thread inherits its creator's policy and affinity, which may be a hot thread's. A failure
    // to reset them does not affect correctness.
    let _ = cpu::set_policy(cpu::Policy::Normal);
    cpu::shorten_slice();
    if !site.housekeeping_cpus.is_empty() {
        let _ = cpu::confine_current(&site.housekeeping_cpus);
    }
    let mut free_below = SegmentNo(0);
    while !shared_state.stop.load(Ordering::Acquire) {
        if !shared_state.is_asked() {
            // Other files may fill the disk while the log stays in one segment.
            if (site.is_short_of_room)(&site.directory) {
                let _ = remove_surplus(site, free_below, shared_state);
            }
            std::thread::park_timeout(ROOM_CHECKED_EVERY);
            continue;
        }
        free_below = SegmentNo(shared_state.free_below.load(Ordering::Relaxed));
        let wanted =
            Wanted { segment: SegmentNo(shared_state.segment.load(Ordering::Relaxed)), free_below };
        let answer = make(site, wanted, zeros.bytes(BufferId(0)), shared_state);
        *shared_state.answer.lock().unwrap_or_else(PoisonError::into_inner) = Some(answer);
        shared_state.state.store(ANSWERED, Ordering::Release);
        crate::thread_wakeup::ring();
        // A failed cleanup is retried after the next segment.
        let _ = remove_surplus(site, free_below, shared_state);
    }
}

fn make(site: &Site, wanted: Wanted, zeros: &[u8], shared_state: &SharedState) -> Answer {
    let path = site.directory.join(segment_file::file_name(wanted.segment));
    if attempt(Step::Look, "looking at", &path, || path.try_exists())? {
        // A failed earlier attempt may have renamed the file without syncing the directory.
        sync_names(&site.directory)?;
        return open(site, &path);
    }
    if let Some(oldest) = Freed::list(site, wanted.free_below)?.oldest() {
        assert!(oldest < wanted.segment, "what is wanted is needed");
        let from = site.directory.join(segment_file::file_name(oldest));
        // If unsharing its blocks fails, reuse it anyway: a write that finds no space is retried.
        let _ = disable_copy_on_write::secure(&from);
        give_name(&from, &path)?;
        return open(site, &path);
    }
    let aside = path.with_extension("seg.tmp");
    let made = pre_write(site, &aside, zeros, shared_state).and_then(|()| give_name(&aside, &path));
    if let Err(why) = made {
        // A leftover that cannot be removed now is removed at the next start.
        let _ = std::fs::remove_file(&aside);
        return Err(why);
    }
    open(site, &path)
}

/// Removes surplus segments, each when the log is idle or the disk nearly full. Returns early when
/// another segment is wanted, or when the disk becomes nearly full, which enlarges the surplus.
fn remove_surplus(
    site: &Site,
    free_below: SegmentNo,
    shared_state: &SharedState,
) -> Result<(), StoreFault> {
    let is_short_now = || (site.is_short_of_room)(&site.directory);
    let is_short = is_short_now();
    let surplus = Freed::list(site, free_below)?.surplus(site.freed_segments_max, is_short);
    let idle = if is_short { Duration::ZERO } else { site.remove_after_idle };
    let is_called =
        || shared_state.stop.load(Ordering::Acquire) || shared_state.is_asked() || is_short_now();
    let mut quiet = Quiet::since_now(shared_state);
    for segment in surplus.into_iter().take(REMOVALS_MAX) {
        if !quiet.wait(idle, is_called) {
            break;
        }
        segment_recycling::remove(site, segment)?;
    }
    Ok(())
}

/// Measures for how long the log has not been written.
struct Quiet<'a> {
    shared_state: &'a SharedState,
    writes: u64,
    since: Instant,
}

impl<'a> Quiet<'a> {
    fn since_now(shared_state: &'a SharedState) -> Self {
        Self {
            shared_state,
            writes: shared_state.writes.load(Ordering::Relaxed),
            since: Instant::now(),
        }
    }

    /// Waits until the log has been idle for `idle`, and returns true; or until `is_over` holds
    /// when the thread wakes, and returns false.
    fn wait(&mut self, idle: Duration, is_over: impl Fn() -> bool) -> bool {
        loop {
            if self.shared_state.writes.load(Ordering::Relaxed) != self.writes {
                *self = Self::since_now(self.shared_state);
            }
            let left = idle.saturating_sub(self.since.elapsed());
            if left.is_zero() || is_over() {
                return left.is_zero();
            }
            std::thread::park_timeout(left);
        }
    }
}

/// Opens an existing segment for writing, and checks its size.
pub(super) fn open(site: &Site, path: &Path) -> Answer {
    let file = segment_file::open_for_writing(path, site.direct)
        .map_err(|e| fault("opening for writing", path, &e))?;
    let bytes = attempt(Step::Look, "looking at", path, || file.metadata())?.len();
    if bytes != site.segment_bytes {
        let facts = format!(
            "{} has {bytes} bytes and a segment has {}; was the segment size changed in the \
             configuration? Set it back, or start with an empty directory",
            path.display(),
            site.segment_bytes
        );
        return Err(refusal(StoreFaultKind::Io, facts));
    }
    Ok(file)
}

fn pre_write(
    site: &Site,
    aside: &Path,
    zeros: &[u8],
    shared_state: &SharedState,
) -> Result<(), StoreFault> {
    let flags = if site.direct { libc::O_DIRECT } else { 0 };
    let mut how = OpenOptions::new();
    how.write(true).create(true).truncate(true).mode(0o600).custom_flags(flags);
    let file = attempt(Step::Create, "making", aside, || how.open(aside))?;
    disable_copy_on_write::write_in_place(&file);
    let is_in_memory = is_in_memory(&site.directory);
    let zeros = if is_in_memory { &zeros[..STEP_BYTES] } else { zeros };
    // On tmpfs a reservation takes all pages at once, which keeps a CPU from the orders.
    if !is_in_memory {
        attempt(Step::Reserve, "taking space for", aside, || reserve(&file, site.segment_bytes))?;
    }
    let mut at = 0;
    let mut quiet = Quiet::since_now(shared_state);
    while at < site.segment_bytes {
        let is_due = || shared_state.is_due(at) || shared_state.stop.load(Ordering::Relaxed);
        let is_early = !is_due() && quiet.wait(IDLE_AFTER, is_due);
        if shared_state.stop.load(Ordering::Relaxed) {
            let facts =
                format!("pre-writing {}: cancelled because the store is closing", aside.display());
            return Err(refusal(StoreFaultKind::Io, facts));
        }
        let bytes = (shared_state.due_end(at).min(site.segment_bytes) - at).min(zeros.len() as u64)
            as usize;
        attempt(Step::Write, "pre-writing", aside, || file.write_all_at(&zeros[..bytes], at))?;
        at += bytes as u64;
        if is_in_memory && shared_state.has_time(site.segment_bytes) {
            std::thread::yield_now();
        }
        if is_early && at < site.segment_bytes {
            // Flush the device's cache now. Otherwise the next order's flush would have to.
            attempt(Step::Sync, "syncing", aside, || file.sync_data())?;
        }
    }
    attempt(Step::Sync, "syncing", aside, || file.sync_all())
}

/// Allocates the file before it is written, so that a full disk fails early and extents are long.
fn reserve(file: &File, bytes: u64) -> io::Result<()> {
    match fallocate(file, FallocateFlags::empty(), 0, bytes) {
        // The file system lacks fallocate; pre-writing allocates the space anyway.
        Err(Errno::OPNOTSUPP | Errno::NOSYS) => Ok(()),
        other => Ok(other?),
    }
}

/// Gives a file its name, durably.
fn give_name(from: &Path, path: &Path) -> Result<(), StoreFault> {
    attempt(Step::Rename, "naming", path, || std::fs::rename(from, path))?;
    sync_names(path.parent().expect("a segment lies in a directory")).inspect_err(|_| {
        // The new name may not be durable, so remove the file.
        let _ = std::fs::remove_file(path);
    })
}

fn sync_names(directory: &Path) -> Result<(), StoreFault> {
    sync_directory(directory).map_err(|e| {
        // Whatever the reason, a failed sync is never tried again.
        StoreFault { kind: StoreFaultKind::Io, ..fault("syncing", directory, &e) }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const SEGMENT_BYTES: u64 = 1 << 20;

    fn preparer(place: &Path, remove_after_idle: Duration) -> Preparer {
        let site = Site {
            directory: place.into(),
            segment_bytes: SEGMENT_BYTES,
            direct: false,
            freed_segments_max: 0,
            remove_after_idle,
            is_short_of_room: |directory| directory.join("short").exists(),
            housekeeping_cpus: Vec::new(),
        };
        Preparer::start(site).unwrap()
    }

    /// Asks for a segment, and calls `meanwhile` until it is there.
    fn prepare(preparer: &mut Preparer, wanted: (u64, u64), meanwhile: impl Fn(&mut Preparer)) {
        preparer.ask(Wanted { segment: SegmentNo(wanted.0), free_below: SegmentNo(wanted.1) });
        let answer = loop {
            meanwhile(preparer);
            match preparer.poll() {
                Some((_, answer)) => break answer,
                None => std::thread::yield_now(),
            }
        };
        assert_eq!(answer.unwrap().metadata().unwrap().len(), SEGMENT_BYTES);
    }

    #[test]
    fn a_segment_is_ready_when_a_busy_log_is_half_way_to_it_or_the_log_is_idle() {
        let place = tempfile::tempdir().unwrap();
        let mut preparer = preparer(place.path(), Duration::ZERO);
        prepare(&mut preparer, (1, 0), |_| ());
        prepare(&mut preparer, (2, 0), |preparer| {
            preparer.count_write();
            preparer.keep_ahead_of(SEGMENT_BYTES / LEAD);
        });
        prepare(&mut preparer, (3, 0), |_| ());
    }

    #[test]
    fn a_segment_in_memory_gives_way_only_until_the_log_is_half_way_to_it() {
        let place = tempfile::tempdir_in("/dev/shm").unwrap();
        let mut preparer = preparer(place.path(), Duration::ZERO);
        prepare(&mut preparer, (1, 0), |it| assert!(!it.shared_state.has_time(SEGMENT_BYTES)));
        preparer.count_write();
        prepare(&mut preparer, (2, 0), |it| assert!(it.shared_state.has_time(SEGMENT_BYTES)));
        preparer.keep_ahead_of(SEGMENT_BYTES / LEAD);
        assert!(!preparer.shared_state.has_time(SEGMENT_BYTES));
    }

    #[test]
    fn no_segment_is_removed_before_the_log_has_been_idle() {
        let place = tempfile::tempdir().unwrap();
        let mut preparer = preparer(place.path(), Duration::from_secs(3_600));
        (1..=6).for_each(|segment| prepare(&mut preparer, (segment, 0), |_| ()));
        (7..=8).for_each(|segment| prepare(&mut preparer, (segment, 6), |_| ()));
        drop(preparer);
        let left = segment_file::list(place.path()).unwrap();
        assert_eq!(left.iter().map(|it| it.segment.0).collect::<Vec<_>>(), [3, 4, 5, 6, 7, 8]);
    }

    #[test]
    fn kept_segments_are_removed_when_the_disk_of_an_idle_log_fills() {
        let place = tempfile::tempdir().unwrap();
        let mut preparer = preparer(place.path(), Duration::ZERO);
        (1..=4).for_each(|segment| prepare(&mut preparer, (segment, 0), |_| ()));
        prepare(&mut preparer, (5, 3), |_| ());
        let kept = place.path().join(segment_file::file_name(SegmentNo(2)));
        assert!(kept.exists());
        std::fs::write(place.path().join("short"), "").unwrap();
        let since = Instant::now();
        while kept.exists() {
            assert!(since.elapsed() < 30 * ROOM_CHECKED_EVERY, "the segment stays");
            std::thread::yield_now();
        }
    }
}
