//! Readings of the host that need a system call, for metrics.
//!
//! Source: statvfs(3), adjtimex(2).

use std::fs::File;
use std::os::fd::AsRawFd;
use std::path::Path;

/// Available and total bytes of the file system that holds `directory`.
#[must_use]
pub fn disk_bytes(directory: &Path) -> Option<(u64, u64)> {
    let directory = File::open(directory).ok()?;
    // SAFETY: all zeros is a value of the struct, which has numbers only.
    let mut about: libc::statvfs = unsafe { std::mem::zeroed() };
    // SAFETY: the descriptor is open for the call; the kernel writes one struct, which is ours.
    let failed = unsafe { libc::fstatvfs(directory.as_raw_fd(), &raw mut about) };
    let bytes = |blocks: u64| blocks.saturating_mul(about.f_frsize);
    (failed == 0).then(|| (bytes(about.f_bavail), bytes(about.f_blocks)))
}

/// How far the time service estimates the clock to be off (ns). `None` if the clock is not
/// synchronised or the call is not permitted.
#[must_use]
pub fn clock_offset_ns() -> Option<u64> {
    // SAFETY: all zeros is a value of the struct, which has numbers only.
    let mut state: libc::timex = unsafe { std::mem::zeroed() };
    // SAFETY: the kernel writes one struct, which is ours; with `modes` 0 it changes nothing.
    let result = unsafe { libc::adjtimex(&raw mut state) };
    let unit_ns = if state.status & libc::STA_NANO == 0 { 1_000 } else { 1 };
    // ntpd and timesyncd report through `offset`, chrony through `esterror`.
    let offset_ns =
        (state.offset.unsigned_abs() * unit_ns).max(state.esterror.unsigned_abs() * 1_000);
    (result >= 0 && result != libc::TIME_ERROR).then_some(offset_ns)
}
