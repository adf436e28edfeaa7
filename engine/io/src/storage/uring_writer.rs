//! Durable writes through io_uring: RWF_DSYNC, or a write linked to an fdatasync.
//!
//! Inputs -> outputs: jobs in; the system's result for each, once, out.
//! Invariants: a job is reported only after every completion of its chain, when the kernel no
//! longer uses its buffer; a buffer has one job at a time (the store ensures it). A short write is
//! resumed where it stopped.
//! Limits: as many jobs as buffers; the completion queue holds all of them. Linux 5.6 is enough;
//! newer features are used if the kernel has them.
//! Not here: what an error means (the store judges results).
//! Source: io_uring_setup(2), io_uring_register(2).

use super::log_store::{Deed, Job, Landed};
use super::write_buffers::ALIGNMENT_BYTES;
use super::{DurableMode, OPEN_SEGMENTS_MAX, StoreOptions, Submission, UringFlavour};
use crate::cpu;
use gavel_contract::BufferId;
use io_uring::{IoUring, Probe, opcode, squeue, types};
use std::io;
use std::os::fd::{AsRawFd, RawFd};

/// Set in the user_data of a chain's fdatasync. The low bits are the buffer's number.
const SYNC_HALF: u64 = 1 << 32;

/// user_data of the no-op that registers the submitting thread with the kernel.
const GREETING: u64 = 1 << 33;

/// The state of a buffer's write and its linked fdatasync.
#[derive(Clone, Copy, Debug, Default)]
struct Chain {
    /// Completions to come; 0 when idle.
    waiting: u8,
    /// The write's result.
    write: i32,
    /// The fdatasync's result.
    sync: i32,
    /// Bytes that were written before a write was cut short.
    before: u32,
}

pub(super) struct Uring {
    ring: IoUring,
    linked: bool,
    flavour: UringFlavour,
    pub(super) submission: Submission,
    registered_buffers: bool,
    /// True once the submitting thread has run `greet`.
    greeted: bool,
    /// Where the kernel's workers are to run; empty: anywhere.
    worker_cpus: Vec<usize>,
    /// True if the submission queue has entries that the kernel has not taken yet.
    queued: bool,
    chains: Box<[Chain]>,
    /// The job last submitted for each buffer.
    jobs: Box<[Option<Job>]>,
    /// The errno if the ring itself failed. Every job in flight then fails with it.
    broken: Option<i32>,
}

impl Uring {
    /// Sets up a ring for `buffers`. An error means that io_uring is unusable here, and the caller
    /// falls back. Optional features that are missing are reported in `notes`.
    pub(super) fn new(
        mode: DurableMode,
        options: &StoreOptions,
        buffers: &[libc::iovec],
        notes: &mut Vec<String>,
    ) -> io::Result<Self> {
        let is_uring = matches!(mode, DurableMode::UringDsync | DurableMode::UringFdatasync);
        assert!(is_uring, "only io_uring's modes use a ring");
        let entries = (2 * buffers.len()).next_power_of_two();
        let entries = u32::try_from(entries).map_err(io::Error::other)?;
        let is_polled = options.submission == Submission::Polled;
        assert!(!is_polled || mode == DurableMode::UringDsync, "an fdatasync cannot be polled");
        let (ring, flavour) = ring(entries, options.uring, is_polled, notes)?;
        require_operations(&ring)?;
        // A plain table of -1 is a sparse one, also before Linux 5.19.
        ring.submitter().register_files(&[-1; OPEN_SEGMENTS_MAX])?;
        // SAFETY: the store keeps the mapping alive until nothing is in flight, or for ever.
        let registered = unsafe { ring.submitter().register_buffers(buffers) };
        if registered.is_err() {
            notes.push(
                "io_uring could not register the write buffers (raise LimitMEMLOCK); they are \
                 pinned for each write instead"
                    .to_owned(),
            );
        }
        let mut worker_cpus = options.housekeeping_cpus.clone();
        // This call only tests for support. It affects the calling thread's workers, so `greet`
        // repeats it on the submitting thread.
        if !worker_cpus.is_empty()
            && let Err(e) = ring.submitter().register_iowq_aff(&cpu::set_of(&worker_cpus))
        {
            notes.push(format!(
                "io_uring's workers run on any CPU that the log's thread may use: the kernel \
                 cannot set their affinity ({e}; Linux 5.14 does)"
            ));
            worker_cpus.clear();
        }
        let submission = match options.submission {
            Submission::ByWorker if worker_cpus.is_empty() => Submission::Direct,
            wanted => wanted,
        };
        Ok(Self {
            ring,
            submission,
            linked: mode == DurableMode::UringFdatasync,
            flavour,
            registered_buffers: registered.is_ok(),
            greeted: false,
            worker_cpus,
            queued: false,
            chains: vec![Chain::default(); buffers.len()].into(),
            jobs: vec![None; buffers.len()].into(),
            broken: None,
        })
    }

    /// A descriptor that is readable while a completion is pending.
    pub(super) fn readiness(&self) -> RawFd {
        self.ring.as_raw_fd()
    }

    /// Makes an open file known under a slot.
    pub(super) fn install(&self, slot: usize, file: RawFd) -> io::Result<()> {
        self.ring.submitter().register_files_update(slot as u32, &[file]).map(|_| ())
    }

    #[inline(never)]
    pub(super) fn submit(&mut self, job: Job) {
        if !self.greeted {
            self.greeted = true;
            if let Err(e) = self.greet() {
                self.broken = Some(e.raw_os_error().unwrap_or(libc::EIO));
            }
        }
        let chain = &mut self.chains[job.buffer.0];
        assert_eq!(chain.waiting, 0, "a buffer carries one chain at a time");
        chain.before = 0;
        self.begin(job);
    }

    /// Starts the chain of a job, or of what is left of one.
    fn begin(&mut self, job: Job) {
        self.jobs[job.buffer.0] = Some(job);
        let chain = &mut self.chains[job.buffer.0];
        *chain = Chain { waiting: if self.linked { 2 } else { 1 }, write: 0, sync: 0, ..*chain };
        let rw_flags = if self.linked { 0 } else { libc::RWF_DSYNC };
        let id = job.buffer.0 as u64;
        let file = types::Fixed(job.slot as u32);
        let write = if self.registered_buffers {
            opcode::WriteFixed::new(file, job.address, job.len_bytes, job.buffer.0 as u16)
                .offset(job.offset_bytes)
                .rw_flags(rw_flags)
                .build()
        } else {
            opcode::Write::new(file, job.address, job.len_bytes)
                .offset(job.offset_bytes)
                .rw_flags(rw_flags)
                .build()
        };
        let write = match self.submission {
            Submission::ByWorker => write.flags(squeue::Flags::ASYNC),
            Submission::Direct | Submission::Polled => write,
        };
        if self.linked {
            self.push(&write.user_data(id).flags(squeue::Flags::IO_LINK));
            let sync = opcode::Fsync::new(file).flags(types::FsyncFlags::DATASYNC).build();
            self.push(&sync.user_data(id | SYNC_HALF));
        } else {
            self.push(&write.user_data(id));
        }
        self.queued = true;
        self.enter();
    }

    /// The next completed job. Costs two loads when there is none.
    #[inline(never)]
    pub(super) fn poll(&mut self) -> Option<Landed> {
        if let Some(errno) = self.broken {
            return self.land_broken(errno);
        }
        if let Some(landed) = self.reap() {
            return Some(landed);
        }
        if self.submission == Submission::Polled && self.jobs.iter().any(Option::is_some) {
            self.enter();
            let landed = self.reap();
            if landed.is_none() {
                // If pages of the file are cached, a kernel worker on this CPU finishes the write.
                std::thread::yield_now();
            }
            return landed;
        }
        let notices = self.flavour != UringFlavour::Plain;
        if self.queued || (notices && self.ring.submission().taskrun()) {
            self.enter();
            return self.reap();
        }
        None
    }

    fn reap(&mut self) -> Option<Landed> {
        loop {
            let done = self.ring.completion().next()?;
            let buffer = (done.user_data() & !SYNC_HALF) as usize;
            let chain = &mut self.chains[buffer];
            assert!(chain.waiting > 0, "a completion belongs to a job in flight");
            chain.waiting -= 1;
            if done.user_data() & SYNC_HALF == 0 {
                chain.write = done.result();
            } else {
                chain.sync = done.result();
            }
            if chain.waiting > 0 {
                continue;
            }
            let job = self.jobs[buffer].take().expect("a chain is a job's");
            if self.submission == Submission::Polled && chain.write == -libc::EAGAIN {
                // The poll queue had no room for the write.
                self.begin(job);
                return None;
            }
            let Some(bytes) = chain.cut_short(job.len_bytes) else {
                return Some(chain.landed(BufferId(buffer)));
            };
            chain.before += bytes;
            self.begin(job.behind(bytes));
        }
    }

    fn land_broken(&mut self, errno: i32) -> Option<Landed> {
        let buffer = self.chains.iter().position(|chain| chain.waiting > 0)?;
        self.chains[buffer].waiting = 0;
        Some(Landed { buffer: BufferId(buffer), result: -errno, deed: Deed::Enter })
    }

    fn push(&mut self, entry: &squeue::Entry) {
        // SAFETY: the entry's buffer lives until its completion (see `new`), and so does its file:
        // the store closes none that has writes in flight.
        let pushed = unsafe { self.ring.submission().push(entry) };
        assert!(pushed.is_ok(), "the submission queue holds a chain for every buffer");
    }

    fn enter(&mut self) {
        match self.ring.submit() {
            // The kernel took half a chain: its sync would run unlinked, perhaps before its write.
            Ok(taken) if self.linked && taken % 2 == 1 => self.broken = Some(libc::EIO),
            Ok(_) => self.queued = !self.ring.submission().is_empty(),
            Err(e) => match e.raw_os_error() {
                // A transient failure: the next poll submits again.
                Some(libc::EAGAIN | libc::EBUSY | libc::EINTR) => self.queued = true,
                errno => self.broken = Some(errno.unwrap_or(libc::EIO)),
            },
        }
    }

    /// Runs once on the submitting thread, before its first write. Enables a single-issuer ring.
    /// Then submits a no-op and sets the workers' affinity: the kernel keeps workers per thread,
    /// and knows a thread only after its first submission.
    fn greet(&mut self) -> io::Result<()> {
        if self.flavour == UringFlavour::Defer {
            self.ring.submitter().register_enable_rings()?;
        }
        if self.worker_cpus.is_empty() {
            return Ok(());
        }
        self.push(&opcode::Nop::new().build().user_data(GREETING));
        while self.ring.completion().is_empty() {
            match self.ring.submit_and_wait(1) {
                Err(e) if e.kind() != io::ErrorKind::Interrupted => return Err(e),
                _ => {}
            }
        }
        let answer = self.ring.completion().next().map(|done| done.user_data());
        assert_eq!(answer, Some(GREETING), "nothing is in flight before the greeting");
        // Ignore the error: the same call succeeded at setup, and wrong affinity costs only
        // latency.
        let _ = self.ring.submitter().register_iowq_aff(&cpu::set_of(&self.worker_cpus));
        Ok(())
    }
}

impl Chain {
    /// The aligned number of bytes written, if the write was short and can be resumed.
    fn cut_short(&self, len_bytes: u32) -> Option<u32> {
        let bytes = u32::try_from(self.write).ok()?;
        let whole = bytes - bytes % ALIGNMENT_BYTES as u32;
        // A failed sync is final. A cancelled one is submitted again with the remainder.
        let may_go_on = self.sync == 0 || self.sync == -libc::ECANCELED;
        (may_go_on && whole > 0 && whole < len_bytes).then_some(whole)
    }

    /// One result for the whole chain. A short write or a failed one cancels the sync.
    fn landed(self, buffer: BufferId) -> Landed {
        if self.sync < 0 && self.sync != -libc::ECANCELED {
            return Landed { buffer, result: self.sync, deed: Deed::Sync };
        }
        if self.write < 0 {
            return Landed { buffer, result: self.write, deed: Deed::Write };
        }
        if self.sync == -libc::ECANCELED {
            // Written, perhaps all of it, but not synced: never to be taken for durable.
            return Landed { buffer, result: 0, deed: Deed::Sync };
        }
        Landed { buffer, result: self.before as i32 + self.write, deed: Deed::Write }
    }
}

/// Builds a ring of the requested flavour, or a plain one if the kernel does not support that.
fn ring(
    entries: u32,
    flavour: UringFlavour,
    is_polled: bool,
    notes: &mut Vec<String>,
) -> io::Result<(IoUring, UringFlavour)> {
    let mut builder = IoUring::builder();
    builder.setup_clamp();
    if is_polled {
        builder.setup_iopoll();
    }
    match flavour {
        UringFlavour::Plain => {}
        UringFlavour::Coop => {
            builder.setup_coop_taskrun().setup_taskrun_flag();
        }
        UringFlavour::Defer => {
            builder.setup_single_issuer().setup_defer_taskrun().setup_taskrun_flag();
            builder.setup_r_disabled();
        }
    }
    match builder.build(entries) {
        Err(e) if flavour != UringFlavour::Plain && e.raw_os_error() == Some(libc::EINVAL) => {
            notes.push(format!(
                "io_uring interrupts the log's thread: the kernel does not know {flavour:?} (Linux \
                 6.1 does)"
            ));
            ring(entries, UringFlavour::Plain, is_polled, notes)
        }
        other => other.map(|ring| (ring, flavour)),
    }
}

fn require_operations(ring: &IoUring) -> io::Result<()> {
    let mut probe = Probe::new();
    ring.submitter().register_probe(&mut probe)?;
    for code in [opcode::Write::CODE, opcode::WriteFixed::CODE, opcode::Fsync::CODE] {
        if !probe.is_supported(code) {
            let what = format!("the kernel lacks io_uring operation {code}; Linux 5.6 has it");
            return Err(io::Error::other(what));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chain(write: i32, sync: i32) -> Chain {
        Chain { waiting: 0, write, sync, before: 0 }
    }

    #[test]
    fn only_a_write_and_its_sync_together_are_durable() {
        let landed = |write, sync| chain(write, sync).landed(BufferId(0)).result;
        assert_eq!(landed(4096, 0), 4096);
        assert_eq!(landed(4096, -libc::EIO), -libc::EIO);
        assert_eq!(landed(-libc::EIO, -libc::ECANCELED), -libc::EIO);
        assert!(landed(2048, -libc::ECANCELED) < 2048, "a short write is not durable");
        assert!(landed(4096, -libc::ECANCELED) < 4096, "nor is a whole one without its sync");
    }

    #[test]
    fn a_write_goes_on_where_it_was_cut_short_unless_a_sync_failed() {
        let rest = |write, sync| chain(write, sync).cut_short(16_384);
        assert_eq!(rest(16_384, 0), None, "it is whole");
        assert_eq!(rest(8_192, -libc::ECANCELED), Some(8_192));
        assert_eq!(rest(8_192, 0), Some(8_192));
        assert_eq!(rest(9_000, -libc::ECANCELED), Some(8_192), "at a whole unit");
        assert_eq!(rest(100, -libc::ECANCELED), None, "it did not come as far as one");
        assert_eq!(rest(8_192, -libc::EIO), None);
        assert_eq!(rest(-libc::ENOSPC, -libc::ECANCELED), None);
    }
}
