//! Durable writes by pwritev2(RWF_DSYNC) on a thread of the store's own, for hosts where io_uring
//! is refused or its workers come late.
//!
//! Inputs -> outputs: jobs through one ring, the system's result for each through another.
//! Invariants: jobs are written in the order submitted; the hot side never blocks (it pushes, and
//! wakes the thread if that sleeps); a result is pushed after the device has the bytes.
//! Limits: as many jobs as buffers; neighbours in the file go out in one call, at most
//! [`GATHER_MAX`].
//! Not here: short writes and errors (the store judges results).

use super::log_store::{Deed, Job, Landed};
use super::write_buffers::ALIGNMENT_BYTES;
use crate::cpu;
use std::io;
use std::os::fd::RawFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering, fence};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

/// Most jobs in one system call.
const GATHER_MAX: usize = 16;

/// The writer thread's settings.
#[derive(Clone, Debug)]
pub(super) struct Habits {
    pub(super) cpus: Vec<usize>,
    pub(super) fifo: Option<u8>,
    pub(super) spin: Duration,
    /// Each write is followed by an fdatasync.
    pub(super) syncs: bool,
}

pub(super) struct Writer {
    jobs: rtrb::Producer<Job>,
    landed: rtrb::Consumer<Landed>,
    shared: Arc<Shared>,
    thread: Option<JoinHandle<()>>,
}

#[derive(Default)]
struct Shared {
    asleep: AtomicBool,
    stop: AtomicBool,
}

impl Writer {
    /// Starts the thread. Also returns a note if the system refused its policy or affinity.
    pub(super) fn start(jobs_max: usize, habits: Habits) -> io::Result<(Self, Option<String>)> {
        let (jobs, their_jobs) = rtrb::RingBuffer::new(jobs_max);
        let (their_landed, landed) = rtrb::RingBuffer::new(jobs_max);
        let shared = Arc::new(Shared::default());
        let theirs = Arc::clone(&shared);
        let (tell, told) = std::sync::mpsc::channel();
        let thread =
            std::thread::Builder::new().name("gavel-writer".to_owned()).spawn(move || {
                // `start` waits for this message.
                let _ = tell.send(settle(&habits));
                work(their_jobs, their_landed, &theirs, &habits);
            })?;
        let refused = told.recv().map_err(io::Error::other)?;
        Ok((Self { jobs, landed, shared, thread: Some(thread) }, refused))
    }

    #[inline(never)]
    pub(super) fn submit(&mut self, job: Job) {
        let pushed = self.jobs.push(job).is_ok();
        assert!(pushed, "the job ring holds a job for every buffer");
        // Pairs with the fence in `rest`: either the thread sees the job, or this sees it asleep.
        fence(Ordering::SeqCst);
        if self.shared.asleep.load(Ordering::Relaxed) {
            self.wake();
        }
    }

    #[inline(never)]
    pub(super) fn poll(&mut self) -> Option<Landed> {
        self.landed.pop().ok()
    }

    /// Detaches the thread without joining it, because it hangs in a write.
    pub(super) fn abandon(&mut self) {
        self.shared.stop.store(true, Ordering::Release);
        self.thread = None;
    }

    fn wake(&self) {
        let thread = self.thread.as_ref().expect("the thread runs until the value is dropped");
        thread.thread().unpark();
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        self.shared.stop.store(true, Ordering::Release);
        if let Some(thread) = self.thread.take() {
            thread.thread().unpark();
            // If the thread panicked, the message has already been printed.
            let _ = thread.join();
        }
    }
}

/// Replaces the affinity and policy that the thread inherited. Returns a note on failure.
fn settle(habits: &Habits) -> Option<String> {
    let policy = habits.fifo.map_or(cpu::Policy::Normal, cpu::Policy::Fifo);
    let mut refused = cpu::set_policy(policy).err();
    if !habits.cpus.is_empty() {
        refused = cpu::confine_current(&habits.cpus).err().or(refused);
    }
    refused.map(|fault| format!("the log's writer thread keeps its default scheduling: {fault}"))
}

fn work(
    mut jobs: rtrb::Consumer<Job>,
    mut landed: rtrb::Producer<Landed>,
    shared: &Shared,
    habits: &Habits,
) {
    let mut batch = Vec::with_capacity(GATHER_MAX);
    while !shared.stop.load(Ordering::Acquire) {
        gather(&mut jobs, &mut batch);
        if batch.is_empty() {
            rest(&jobs, shared, habits.spin);
            continue;
        }
        let (written, stopped) = write_all::<GATHER_MAX>(&batch);
        let unsynced = if habits.syncs { sync(batch[0].file).err() } else { None };
        let first = batch[0].offset_bytes;
        for job in batch.drain(..) {
            let durable = (first + written).saturating_sub(job.offset_bytes);
            if let Some(errno) = unsynced {
                land(&mut landed, Landed { buffer: job.buffer, result: -errno, deed: Deed::Sync });
                continue;
            }
            let result = match stopped {
                _ if durable >= u64::from(job.len_bytes) => job.len_bytes as i32,
                Some(errno) => -errno,
                None => durable as i32,
            };
            land(&mut landed, Landed { buffer: job.buffer, result, deed: Deed::Write });
        }
    }
}

fn land(landed: &mut rtrb::Producer<Landed>, done: Landed) {
    let pushed = landed.push(done).is_ok();
    assert!(pushed, "the result ring holds a result for every buffer");
    crate::thread_wakeup::ring();
}

fn sync(file: RawFd) -> Result<(), i32> {
    // SAFETY: the file is open until the jobs have completed; no memory is passed.
    let failed = unsafe { libc::fdatasync(file) } != 0;
    if failed {
        Err(io::Error::last_os_error().raw_os_error().unwrap_or(libc::EIO))
    } else {
        Ok(())
    }
}

/// Takes the next job, and the following jobs that are contiguous with it in the file.
fn gather(jobs: &mut rtrb::Consumer<Job>, batch: &mut Vec<Job>) {
    while batch.len() < GATHER_MAX {
        let Ok(next) = jobs.peek() else { break };
        if let Some(last) = batch.last() {
            let end = last.offset_bytes + u64::from(last.len_bytes);
            if next.file != last.file || next.offset_bytes != end {
                break;
            }
        }
        batch.extend(jobs.pop());
    }
}

/// Writes up to `MOST` contiguous jobs. Returns how many bytes are durable, and the errno that
/// stopped the write, if any. A short write is resumed where it stopped.
#[inline(always)]
pub(super) fn write_all<const MOST: usize>(batch: &[Job]) -> (u64, Option<i32>) {
    let mut jobs = [batch[0]; MOST];
    let jobs = &mut jobs[..batch.len()];
    jobs.copy_from_slice(batch);
    let mut done = 0;
    let mut written = 0;
    while done < jobs.len() {
        let mut bytes = match write::<MOST>(&jobs[done..]) {
            Ok(bytes) => bytes - bytes % ALIGNMENT_BYTES as u32,
            Err(errno) => return (written, Some(errno)),
        };
        if bytes == 0 {
            break;
        }
        written += u64::from(bytes);
        while done < jobs.len() && bytes >= jobs[done].len_bytes {
            bytes -= jobs[done].len_bytes;
            done += 1;
        }
        if bytes > 0 {
            jobs[done] = jobs[done].behind(bytes);
        }
    }
    (written, None)
}

fn write<const MOST: usize>(batch: &[Job]) -> Result<u32, i32> {
    let mut pieces = [libc::iovec { iov_base: std::ptr::null_mut(), iov_len: 0 }; MOST];
    for (piece, job) in pieces.iter_mut().zip(batch) {
        piece.iov_base = job.address.cast_mut().cast();
        piece.iov_len = job.len_bytes as usize;
    }
    let first = &batch[0];
    loop {
        // SAFETY: the pieces name buffers in flight, which the store neither touches nor unmaps
        // until their results are out; the file is open as long. libc's own wrapper is a
        // cancellation point, which costs two locked instructions.
        let bytes = unsafe {
            libc::syscall(
                libc::SYS_pwritev2,
                first.file,
                pieces.as_ptr(),
                batch.len(),
                first.offset_bytes,
                0_u64,
                libc::RWF_DSYNC,
            )
        };
        if bytes >= 0 {
            return Ok(u32::try_from(bytes).expect("one call writes less than 4 GiB"));
        }
        let errno = io::Error::last_os_error().raw_os_error().unwrap_or(libc::EIO);
        // After EINTR nothing was written, so repeating the call does not retry a failed write.
        if errno != libc::EINTR {
            return Err(errno);
        }
    }
}

/// Looks for more work for a while, then sleeps until woken.
fn rest(jobs: &rtrb::Consumer<Job>, shared: &Shared, spin: Duration) {
    let since = Instant::now();
    while since.elapsed() < spin {
        if !jobs.is_empty() || shared.stop.load(Ordering::Relaxed) {
            return;
        }
        std::hint::spin_loop();
    }
    shared.asleep.store(true, Ordering::Relaxed);
    fence(Ordering::SeqCst);
    if jobs.is_empty() && !shared.stop.load(Ordering::Acquire) {
        std::thread::park();
    }
    shared.asleep.store(false, Ordering::Relaxed);
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_contract::BufferId;

    fn job(file: i32, offset_bytes: u64, len_bytes: u32) -> Job {
        let address = std::ptr::null();
        let slot = 0;
        Job { buffer: BufferId(0), slot, file, address, len_bytes, offset_bytes }
    }

    /// Lengths of the batches that the jobs are written in.
    fn batches(of: Vec<Job>) -> Vec<usize> {
        let (mut jobs, mut theirs) = rtrb::RingBuffer::new(of.len());
        of.into_iter().for_each(|job| assert!(jobs.push(job).is_ok()));
        let mut lengths = Vec::new();
        while !theirs.is_empty() {
            let mut batch = Vec::new();
            gather(&mut theirs, &mut batch);
            lengths.push(batch.len());
        }
        lengths
    }

    #[test]
    fn neighbours_in_one_file_go_out_together_and_nothing_else_does() {
        assert_eq!(batches(vec![job(3, 0, 4096), job(3, 4096, 8192), job(3, 12_288, 4096)]), [3]);
        assert_eq!(batches(vec![job(3, 0, 4096), job(3, 8192, 4096)]), [1, 1], "a hole");
        assert_eq!(batches(vec![job(3, 4096, 4096), job(3, 0, 4096)]), [1, 1], "backwards");
        assert_eq!(batches(vec![job(3, 0, 4096), job(3, 0, 4096)]), [1, 1], "the same place");
        assert_eq!(batches(vec![job(3, 0, 4096), job(4, 4096, 4096)]), [1, 1], "another file");
        let many = (0..20).map(|i| job(3, i * 4096, 4096)).collect();
        assert_eq!(batches(many), [GATHER_MAX, 20 - GATHER_MAX]);
    }
}
