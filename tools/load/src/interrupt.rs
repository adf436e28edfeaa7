//! Cleans up when a signal ends the program. Private nodes and their logs, which take gigabytes,
//! are removed. On a deployed venue the signal is deferred until the run has cancelled its orders.

use anyhow::{Result, ensure};
use rustix::process::{Pid, Signal, kill_process};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use signal_hook::iterator::Signals;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicI32, Ordering};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

/// Attempts to remove the directory, since a starting node may add a file meanwhile.
const REMOVALS_MAX: usize = 10;

/// Signals within this time count as one. timeout(1) signals both its child and the child's group.
const REPEATS_WITHIN: Duration = Duration::from_millis(250);

/// True while [`defer`] runs.
static IS_DEFERRING: AtomicBool = AtomicBool::new(false);
/// The signal that was deferred; 0 for none.
static DEFERRED: AtomicI32 = AtomicI32::new(0);

/// The directory and the processes of the current run.
type Current = Option<(PathBuf, Vec<Pid>)>;

fn current() -> MutexGuard<'static, Current> {
    static CURRENT: Mutex<Current> = Mutex::new(None);
    CURRENT.lock().unwrap_or_else(PoisonError::into_inner)
}

/// `with_hangup` also takes SIGHUP, which a long run under nohup(1) must go on ignoring.
pub(crate) fn watch(with_hangup: bool) -> Result<()> {
    let mut signals =
        Signals::new([SIGINT, SIGTERM].into_iter().chain(with_hangup.then_some(SIGHUP)))?;
    std::thread::Builder::new().spawn(move || {
        let Some(signal) = signals.forever().find(|signal| !is_deferred(*signal)) else { return };
        let current = current();
        if let Some((dir, nodes)) = &*current {
            // Kill the nodes explicitly: one that `--stall-ms` has stopped would not notice its
            // parent's exit.
            for node in nodes {
                let _ = kill_process(*node, Signal::KILL);
            }
            (0..REMOVALS_MAX).find(|_| std::fs::remove_dir_all(dir).is_ok());
        }
        let _ = signal_hook::low_level::emulate_default_handler(signal);
    })?;
    Ok(())
}

/// Defers the first signal that arrives while [`defer`] runs, and its immediate repeats.
fn is_deferred(signal: i32) -> bool {
    static FIRST_AT: OnceLock<Instant> = OnceLock::new();
    let is_first =
        IS_DEFERRING.load(Ordering::SeqCst) && DEFERRED.swap(signal, Ordering::SeqCst) == 0;
    if is_first {
        FIRST_AT.get_or_init(Instant::now);
        eprintln!("gavel-load: cancelling the run's orders; a second signal ends it at once");
    }
    is_first || FIRST_AT.get().is_some_and(|at| at.elapsed() < REPEATS_WITHIN)
}

/// Runs `work`, which calls [`check`] often. Fails if a signal arrived meanwhile.
pub(crate) fn defer<T>(work: impl FnOnce() -> Result<T>) -> Result<T> {
    IS_DEFERRING.store(true, Ordering::SeqCst);
    let done = work();
    IS_DEFERRING.store(false, Ordering::SeqCst);
    check().and(done)
}

/// Fails once a signal was deferred.
pub(crate) fn check() -> Result<()> {
    ensure!(DEFERRED.load(Ordering::SeqCst) == 0, "the run was interrupted");
    Ok(())
}

/// Ends the process by the deferred signal, if there is one, so that a shell's loop stops too.
pub(crate) fn resume() {
    if let signal @ 1.. = DEFERRED.load(Ordering::SeqCst) {
        let _ = signal_hook::low_level::emulate_default_handler(signal);
    }
}

/// Registers a run. Drop it before the nodes are reaped, after which their ids may be reused.
pub(crate) struct Cleanup(());

impl Cleanup {
    pub(crate) fn of(dir: &Path) -> Self {
        *current() = Some((dir.to_owned(), Vec::new()));
        Self(())
    }

    pub(crate) fn add(&self, node: Pid) {
        current().iter_mut().for_each(|(_, nodes)| nodes.push(node));
    }
}

impl Drop for Cleanup {
    fn drop(&mut self) {
        current().iter_mut().for_each(|(_, nodes)| nodes.clear());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_signal_that_is_sent_twice_at_once_does_not_cut_the_cleanup_short() {
        let mut deferred = [false; 2];
        let start = Instant::now();
        let outcome = defer(|| {
            deferred = [is_deferred(SIGINT), is_deferred(SIGINT)];
            Ok(())
        });
        DEFERRED.store(0, Ordering::SeqCst);
        assert!(outcome.is_err());
        assert!(deferred == [true; 2] || start.elapsed() >= REPEATS_WITHIN);
    }
}
