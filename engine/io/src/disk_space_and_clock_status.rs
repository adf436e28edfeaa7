//! Readings of the host that need a system call.
//!
//! Source: statvfs(3), adjtimex(2).

use std::fs::File;
use std::path::Path;

/// Available and total bytes of the file system that holds `directory`.
#[must_use]
pub fn disk_bytes(directory: &Path) -> Option<(u64, u64)> {
    let about = rustix::fs::fstatvfs(File::open(directory).ok()?).ok()?;
    let bytes = |blocks: u64| blocks.saturating_mul(about.f_frsize);
    Some((bytes(about.f_bavail), bytes(about.f_blocks)))
}

/// A disk is short of room if its free space is below its size divided by this number.
const SHORT_BELOW: u64 = 10;

/// True if the file system is nearly full, or does not say how full it is.
pub(crate) fn is_short_of_room(directory: &Path) -> bool {
    disk_bytes(directory).is_none_or(|(free, size)| free < size / SHORT_BELOW)
}

/// The value of `esterror` until a time daemon writes it: the kernel's `NTP_PHASE_LIMIT` (µs).
const ERROR_UNKNOWN_US: u64 = 16_000_000;

/// What the time daemon has told the kernel about the clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ClockDiscipline {
    /// Also false if the process is not allowed to call adjtimex.
    pub is_synchronized: bool,
    /// The estimated distance from the time source, if the daemon reports one.
    pub offset_ns: Option<u64>,
}

/// Asks the kernel how well the clock is kept.
#[must_use]
pub fn clock_discipline() -> ClockDiscipline {
    // SAFETY: all zeros is a value of the struct, which has numbers only.
    let mut state: libc::timex = unsafe { std::mem::zeroed() };
    // SAFETY: the kernel writes one struct, which is ours; with `modes` 0 it changes nothing.
    let result = unsafe { libc::adjtimex(&raw mut state) };
    let unit_ns = if state.status & libc::STA_NANO == 0 { 1_000 } else { 1 };
    let is_synchronized = result >= 0 && result != libc::TIME_ERROR;
    let offset_ns =
        estimate_ns(state.offset.unsigned_abs() * unit_ns, state.esterror.unsigned_abs());
    ClockDiscipline { is_synchronized, offset_ns: offset_ns.filter(|_| is_synchronized) }
}

/// ntpd and timesyncd report through `offset`, chrony through `esterror`, phc2sys through neither.
fn estimate_ns(offset_ns: u64, error_us: u64) -> Option<u64> {
    let error_ns = (error_us < ERROR_UNKNOWN_US).then(|| error_us * 1_000);
    error_ns.max((offset_ns > 0).then_some(offset_ns))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_kept_by_ptp_is_not_sixteen_seconds_off() {
        assert_eq!(estimate_ns(0, ERROR_UNKNOWN_US), None);
        assert_eq!(estimate_ns(700, ERROR_UNKNOWN_US), Some(700));
        assert_eq!([estimate_ns(700, 3), estimate_ns(0, 0)], [Some(3_000), Some(0)]);
    }
}
