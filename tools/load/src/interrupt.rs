//! Removes the nodes and their logs, which take gigabytes, when a signal ends the program.

use anyhow::Result;
use rustix::process::{Pid, Signal, kill_process};
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::iterator::Signals;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Attempts to remove the directory, since a starting node may add a file meanwhile.
const REMOVALS_MAX: usize = 10;

/// The directory and the processes of the current run.
type Current = Option<(PathBuf, Vec<Pid>)>;

fn current() -> MutexGuard<'static, Current> {
    static CURRENT: Mutex<Current> = Mutex::new(None);
    CURRENT.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(crate) fn watch() -> Result<()> {
    let mut signals = Signals::new([SIGINT, SIGTERM])?;
    std::thread::Builder::new().spawn(move || {
        let Some(signal) = signals.forever().next() else { return };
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
