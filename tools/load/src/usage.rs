//! CPU time of the primary, and the time that a hypervisor took from this machine.
//!
//! Source: proc_stat(5); Linux, Documentation/scheduler/sched-stats.rst.

use rustix::process::Pid;
use std::fs;

/// A reading of the kernel's CPU counters. A field is None if the kernel lacks it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Usage {
    process_ns: Option<u64>,
    /// Stolen ticks, and all ticks.
    ticks: Option<(u64, u64)>,
}

impl Usage {
    pub(crate) fn of(process: Option<Pid>) -> Self {
        let ran = |task: fs::DirEntry| numbers(task.path().join("schedstat")).first().copied();
        let tasks = process.and_then(|process| fs::read_dir(format!("/proc/{process}/task")).ok());
        let ticks = numbers("/proc/stat").first_chunk::<8>().map(|all| (all[7], all.iter().sum()));
        Self { process_ns: tasks.map(|tasks| tasks.flatten().filter_map(ran).sum()), ticks }
    }

    pub(crate) fn cpu_us_since(self, before: Self) -> Option<f64> {
        let ns = self.process_ns?.checked_sub(before.process_ns?)?;
        (ns > 0).then_some(ns as f64 / 1e3)
    }

    pub(crate) fn steal_percent_since(self, before: Self) -> Option<f64> {
        let (now, then) = self.ticks.zip(before.ticks).filter(|(now, then)| now.1 > then.1)?;
        Some(100.0 * now.0.saturating_sub(then.0) as f64 / (now.1 - then.1) as f64)
    }
}

/// The numbers in a file's first line.
fn numbers(path: impl AsRef<std::path::Path>) -> Vec<u64> {
    let text = fs::read_to_string(path).unwrap_or_default();
    text.lines().take(1).flat_map(str::split_whitespace).flat_map(str::parse).collect()
}
