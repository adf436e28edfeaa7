//! Writes on the calling thread, for a log on tmpfs or ramfs. Such a write is a copy and waits for
//! no device, whereas io_uring hands it and its sync to a kernel worker.
//!
//! Inputs -> outputs: a write (a job) -> its result, at the next poll.
//! Limits: one job for each of the log store's write buffers.
//! Not here: short writes and errors (the store judges results).

use super::log_store::{Deed, Job, Landed};
use super::thread_writer::write_all;
use std::collections::VecDeque;

pub(super) struct Inline {
    landed: VecDeque<Landed>,
}

impl Inline {
    pub(super) fn new(jobs_max: usize) -> Self {
        Self { landed: VecDeque::with_capacity(jobs_max) }
    }

    #[inline(always)]
    pub(super) fn submit(&mut self, job: Job) {
        let (written, stopped) = write_all::<1>(&[job]);
        let result = stopped.map_or(written as i32, |errno| -errno);
        self.landed.push_back(Landed { buffer: job.buffer, result, deed: Deed::Write });
    }

    #[inline]
    pub(super) fn poll(&mut self) -> Option<Landed> {
        self.landed.pop_front()
    }
}
