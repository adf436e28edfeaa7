//! Lets one thread see whether another gets on with its work, even within one long task.
//!
//! Source: `proc_pid_stat(5)`.

use std::cell::OnceCell;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

thread_local! {
    static STEPS: OnceCell<Arc<AtomicU64>> = const { OnceCell::new() };
}

/// Counts a step of the calling thread, if that thread is watched.
pub fn count_step() {
    STEPS.with(|steps| steps.get().map(|steps| steps.fetch_add(1, Relaxed)));
}

/// A view of one thread's progress.
#[derive(Debug)]
pub struct ThreadProgress {
    steps: Arc<AtomicU64>,
    stat_path: String,
}

impl ThreadProgress {
    /// Begins to watch the calling thread.
    #[must_use]
    pub fn of_current() -> Self {
        let steps = STEPS.with(|steps| Arc::clone(steps.get_or_init(Arc::default)));
        let id = rustix::thread::gettid().as_raw_nonzero();
        Self { steps, stat_path: format!("/proc/self/task/{id}/stat") }
    }

    /// How often the thread has called [`count_step`].
    #[must_use]
    pub fn steps(&self) -> u64 {
        self.steps.load(Relaxed)
    }

    /// True if the thread is known to wait for something other than a CPU.
    #[must_use]
    pub fn is_blocked(&self) -> bool {
        self.state().is_some_and(|state| state != 'R')
    }

    /// True if the thread is known to wait for a disk.
    #[must_use]
    pub fn waits_for_disk(&self) -> bool {
        self.state() == Some('D')
    }

    fn state(&self) -> Option<char> {
        let stat = std::fs::read_to_string(&self.stat_path).ok()?;
        stat.rsplit_once(") ")?.1.chars().next()
    }
}
