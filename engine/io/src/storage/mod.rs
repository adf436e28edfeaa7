//! The log on a disk: a locked directory of pre-written segments, written past the page cache,
//! durable by one of four ways ([`DurableMode`]).
//!
//! Inputs -> outputs: `gavel_contract::LogStore` and `LogReader` over a directory.
//! Invariants: a write is reported only when the device has it; a short write is a failure; what is
//! in flight is not touched.
//! Limits: [`StoreOptions`]; at most [`OPEN_SEGMENTS_MAX`] segments open for writing.
//! Not here: what the bytes mean (gavel-journal).
//! Source: open(2) O_DIRECT, pwritev2(2) RWF_DSYNC, io_uring_setup(2), io_uring_enter(2).

mod direct_io_check;
mod disable_copy_on_write;
mod disk_queue;
mod durability_checks;
pub(crate) mod error_diagnosis;
mod identity_file;
mod live_segment_reader;
mod log_directory;
mod log_store;
mod read_ahead;
mod segment_file;
mod segment_preallocation;
mod segment_recycling;
mod thread_writer;
mod tmpfs_writer;
mod uring_writer;
mod write_buffers;
mod write_mode_probe;

pub use direct_io_check::is_in_memory;
pub use disk_queue::DiskQueue;
pub use durability_checks::{Keeps, Medium};
pub use identity_file::Identity;
pub use live_segment_reader::TailingReader;
pub use log_directory::LogDirectory;
pub use log_store::FileLogStore;
pub use read_ahead::AheadReader;
pub use segment_file::{SegmentReader, file_name as segment_file_name};

/// Segments that a store keeps open for writing: the one in use, the next, and those with writes
/// still in flight.
pub const OPEN_SEGMENTS_MAX: usize = 4;

/// How a write is made durable. All give the same guarantee.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DurableMode {
    /// An io_uring write with RWF_DSYNC. One completion a write, which a kernel worker delivers.
    UringDsync,
    /// An io_uring write linked to an fdatasync.
    UringFdatasync,
    /// pwritev2 with RWF_DSYNC on a thread of the store's own.
    Thread,
    /// pwritev2 with RWF_DSYNC on the calling thread. For a log in memory: on a disk the caller
    /// would block.
    Inline,
}

/// How io_uring signals completions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UringFlavour {
    /// The kernel interrupts the polling thread.
    Plain,
    /// COOP_TASKRUN: the polling thread notices a flag and enters the kernel.
    Coop,
    /// SINGLE_ISSUER and DEFER_TASKRUN: as Coop, but completions are processed only when that
    /// thread enters the kernel. The store belongs to the first thread that uses it.
    Defer,
}

/// Which CPU hands io_uring's writes to the disk. NVMe interrupts that same CPU, where a kernel
/// worker then finishes the write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Submission {
    /// That of the store's thread.
    Direct,
    /// That of a worker of io_uring, among the housekeeping CPUs. For a thread that spins, which
    /// would keep the kernel's worker waiting.
    ByWorker,
    /// That of the store's thread, which also polls the disk in place of its interrupt. It needs
    /// poll queues and [`DurableMode::UringDsync`], and a thread that never sleeps.
    Polled,
}

/// The sizes and write mode of a store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoreOptions {
    /// How writes are made durable, if the host can.
    pub mode: DurableMode,
    /// Write buffers, so also the most writes in flight: 1 to 256.
    pub buffers: usize,
    /// Bytes of each buffer, a multiple of 4,096.
    pub buffer_bytes: usize,
    /// Bytes of each segment, a multiple of 4,096.
    pub segment_bytes: u64,
    /// Most obsolete segments kept for reuse while the disk is nearly full.
    pub freed_segments_max: usize,
    /// How long the log must be idle before surplus segments are removed, unless the disk is
    /// nearly full.
    pub remove_after_idle: std::time::Duration,
    /// How io_uring signals completions.
    pub uring: UringFlavour,
    /// How io_uring's writes reach the disk, if the host can.
    pub submission: Submission,
    /// CPUs for the store's threads and io_uring's workers. If empty, they inherit the affinity.
    pub housekeeping_cpus: Vec<usize>,
    /// [`DurableMode::Thread`]: how long the writer looks for more work before it sleeps (us).
    pub writer_spin_us: u32,
    /// [`DurableMode::Thread`]: FIFO priority of the writer, which sleeps in every write; `None`
    /// for the ordinary class. If that is not permitted, the operator is told.
    pub writer_fifo: Option<u8>,
    /// [`DurableMode::Thread`]: each write is followed by an fdatasync. Set where the file system
    /// does not honour RWF_DSYNC.
    pub writer_syncs: bool,
}

impl StoreOptions {
    /// Options with the given sizes, and plain io_uring with fdatasync. That gave the best order
    /// latency with one busy thread and one client on two CPUs. The writer thread is about as fast
    /// until another process wants its CPU; RWF_DSYNC has a much longer tail. A SCHED_FIFO poller
    /// starves the kernel's workers, and so delays io_uring's completions. To measure on the target
    /// host, run `modes` in benches.
    #[must_use]
    pub fn new(buffers: usize, buffer_bytes: usize, segment_bytes: u64) -> Self {
        Self {
            mode: DurableMode::UringFdatasync,
            buffers,
            buffer_bytes,
            segment_bytes,
            freed_segments_max: 2,
            remove_after_idle: std::time::Duration::from_secs(1),
            uring: UringFlavour::Plain,
            submission: Submission::Direct,
            housekeeping_cpus: Vec::new(),
            writer_spin_us: 0,
            writer_fifo: Some(1),
            writer_syncs: false,
        }
    }
}
