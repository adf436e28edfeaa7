//! Figures of the process, its host and its data directory.
//!
//! Invariants: a figure that cannot be read is 0 or absent, never an error.
//! Source: proc(5).

use gavel_api::model::{SnapshotFile, Storage};
use gavel_api::unix_seconds;
use gavel_contract::FileName;
use gavel_io::{disk_space_and_clock_status, file_store};
use std::fs;
use std::path::Path;
use std::time::SystemTime;

/// USER_HZ, the unit of times in /proc.
const TICKS_PER_S: f64 = 100.0;

pub(crate) fn cpu_seconds() -> f64 {
    let stat = fs::read_to_string("/proc/self/stat").unwrap_or_default();
    // The process's name may hold spaces. After it come 11 fields, then utime and stime.
    let fields = stat.rsplit(')').next().unwrap_or_default().split_whitespace();
    fields.skip(11).take(2).flat_map(str::parse::<f64>).sum::<f64>() / TICKS_PER_S
}

/// The host's CPU time in ticks: the time spent waiting for I/O, and the total.
pub(super) fn io_wait_ticks() -> (u64, u64) {
    let stat = fs::read_to_string("/proc/stat").unwrap_or_default();
    let ticks: Vec<u64> = stat.split_whitespace().skip(1).take(8).flat_map(str::parse).collect();
    (ticks.get(4).copied().unwrap_or(0), ticks.iter().sum())
}

pub(crate) fn resident_bytes() -> u64 {
    memory_bytes("/proc/self/status", &["VmRSS"])
}

/// Memory in huge pages. Reading it walks the page tables, which can delay a hot thread's page
/// fault, so call this only at startup.
pub(crate) fn hugepage_bytes() -> u64 {
    memory_bytes("/proc/self/smaps_rollup", &["AnonHugePages", "Private_Hugetlb"])
}

fn memory_bytes(file: &str, names: &[&str]) -> u64 {
    let text = fs::read_to_string(file).unwrap_or_default();
    let named = text
        .lines()
        .filter_map(|line| line.split_once(':'))
        .filter(|(name, _)| names.contains(name));
    named.flat_map(|(_, kib)| kib.trim_end_matches("kB").trim().parse::<u64>()).sum::<u64>() << 10
}

/// The number of log segments, and the snapshots, newest first.
pub(crate) fn list(data_dir: &Path) -> (u64, Vec<SnapshotFile>) {
    let mut segments = 0;
    let mut snapshots = Vec::new();
    for entry in fs::read_dir(data_dir).into_iter().flatten().flatten() {
        let name = entry.file_name().into_string().unwrap_or_default();
        segments += u64::from(name.ends_with(".seg"));
        if let Some(FileName::Snapshot(index)) = file_store::parse(&name)
            && let Ok(file) = entry.metadata()
        {
            let time = file.modified().map_or(0.0, unix_seconds);
            snapshots.push(SnapshotFile { index: index.0, bytes: file.len(), time });
        }
    }
    snapshots.sort_by_key(|snapshot| std::cmp::Reverse(snapshot.index));
    (segments, snapshots)
}

/// Fills in the storage figures that come from the file system.
pub(super) fn read_storage(storage: &mut Storage, settings: &gavel_config::Settings, last: u64) {
    let data_dir = &settings.data_dir;
    let (segments, snapshots) = list(data_dir);
    let age = |time: f64| (unix_seconds(SystemTime::now()) - time).max(0.0);
    (storage.disk_free_bytes, storage.disk_size_bytes) =
        disk_space_and_clock_status::disk_bytes(data_dir).unwrap_or_default();
    storage.in_memory = gavel_io::storage::is_in_memory(data_dir);
    storage.log_bytes = segments * settings.plan.journal.segment_bytes;
    storage.log_entries = last.saturating_sub(snapshots.first().map_or(0, |newest| newest.index));
    storage.snapshot_age_seconds = snapshots.first().map(|newest| age(newest.time));
    storage.backup_age_seconds =
        gavel_history::backup::last_made(data_dir).map(unix_seconds).map(age);
}
