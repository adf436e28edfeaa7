//! The clocks: UTC for timestamps, and a monotonic time that never runs slow for a lease holder.
//!
//! Inputs -> outputs: the kernel's clocks -> [`Now`], and an upper bound of the current time.
//! Invariants: monotone time never falls, on any thread; between two readings it advances at least
//! as much as CLOCK_MONOTONIC_RAW, and [`SystemClock::latest`] at least as much as the greater of
//! that and CLOCK_BOOTTIME, which goes on while the machine is suspended (SAFETY 10).
//! Limits: `now` reads CLOCK_BOOTTIME once per [`REBASE_NS`]; `latest` reads it on every call.
//! Not here: the slower of the two clocks, used to wait for a lease to end (the consensus core
//! takes it from [`lease_clocks`]).
//! Source: clock_gettime(2); vDSO. All clocks are read without entering the kernel.

use gavel_contract::{Clock, LeaseClocks, Now};
use gavel_types::Nanos;
use std::sync::Arc;
use std::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use std::sync::atomic::{AtomicI64, AtomicU64};

/// How long a `Base` is used before it is renewed. The two clocks are not read at the same
/// instant; that error, about 50 ns, is added once per base, so it stays below 1 part in 10
/// million.
pub const REBASE_NS: u64 = 1_000_000_000;

/// What is added to each kernel clock to give monotone time. Both offsets only rise, so any mix of
/// older and newer values gives a time that does not fall.
struct Base {
    raw_offset: AtomicI64,
    boot_offset: AtomicI64,
    /// The reading of CLOCK_MONOTONIC_RAW from which the offsets are renewed.
    until: AtomicU64,
}

/// The host's clocks. Clones share one monotonic time; the times of separately created clocks are
/// unrelated.
#[derive(Clone)]
pub struct SystemClock {
    base: Arc<Base>,
}

impl SystemClock {
    /// A clock whose monotone time begins at zero, now.
    #[must_use]
    pub fn new() -> Self {
        let raw = read(libc::CLOCK_MONOTONIC_RAW);
        Self { base: Arc::new(Base::new(raw, read(libc::CLOCK_BOOTTIME))) }
    }

    /// Monotone time. If the machine was suspended less than a [`REBASE_NS`] ago it may still lag
    /// behind [`SystemClock::latest`]: a lease counted from it ends early, never late.
    #[must_use]
    #[inline]
    pub fn mono(&self) -> Nanos {
        let raw = read(libc::CLOCK_MONOTONIC_RAW);
        if raw >= self.base.until.load(Acquire) {
            return self.rebase();
        }
        Nanos(raw.wrapping_add_signed(self.base.raw_offset.load(Relaxed)))
    }

    /// An upper bound of the current monotonic time: reads both clocks and uses the one that
    /// advanced more.
    #[must_use]
    pub fn latest(&self) -> Nanos {
        let raw = read(libc::CLOCK_MONOTONIC_RAW);
        Nanos(self.base.time_at(raw, read(libc::CLOCK_BOOTTIME)))
    }

    /// UTC since the Unix epoch.
    #[must_use]
    #[inline]
    pub fn utc(&self) -> Nanos {
        Nanos(read(libc::CLOCK_REALTIME))
    }

    #[cold]
    fn rebase(&self) -> Nanos {
        let raw = read(libc::CLOCK_MONOTONIC_RAW);
        Nanos(self.base.renew(raw, read(libc::CLOCK_BOOTTIME)))
    }
}

impl Default for SystemClock {
    fn default() -> Self {
        Self::new()
    }
}

impl Clock for SystemClock {
    fn now(&self) -> Now {
        Now { mono: self.mono(), utc: self.utc() }
    }
}

impl Base {
    fn new(raw: u64, boot: u64) -> Self {
        Self {
            raw_offset: AtomicI64::new(-raw.cast_signed()),
            boot_offset: AtomicI64::new(-boot.cast_signed()),
            until: AtomicU64::new(raw + REBASE_NS),
        }
    }

    /// The time by the clock that has advanced more.
    fn time_at(&self, raw: u64, boot: u64) -> u64 {
        let by_raw = raw.wrapping_add_signed(self.raw_offset.load(Relaxed));
        by_raw.max(boot.wrapping_add_signed(self.boot_offset.load(Relaxed)))
    }

    /// Makes both clocks go on from that time, and returns it.
    fn renew(&self, raw: u64, boot: u64) -> u64 {
        let time = self.time_at(raw, boot);
        self.raw_offset.fetch_max(time.wrapping_sub(raw).cast_signed(), Relaxed);
        self.boot_offset.fetch_max(time.wrapping_sub(boot).cast_signed(), Relaxed);
        self.until.fetch_max(raw + REBASE_NS, Release);
        time
    }
}

/// Reads both lease clocks. The consensus core uses the greater elapsed time when it holds a lease,
/// and the lesser when it waits for one to end (SAFETY 10).
#[must_use]
pub fn lease_clocks() -> LeaseClocks {
    let boot = Nanos(read(libc::CLOCK_BOOTTIME));
    LeaseClocks { boot, raw: Nanos(read(libc::CLOCK_MONOTONIC_RAW)) }
}

/// CLOCK_MONOTONIC, on which the transports and the XDP program take the arrival of bytes.
#[inline]
pub(crate) fn monotonic() -> Nanos {
    Nanos(read(libc::CLOCK_MONOTONIC))
}

/// This process's CLOCK_MONOTONIC minus the kernel's, which an XDP program reads. It is 0 outside a
/// time namespace (time_namespaces(7)).
pub(crate) fn namespace_offset_ns() -> i64 {
    let offsets = std::fs::read_to_string("/proc/self/timens_offsets").unwrap_or_default();
    let mut numbers = offsets.split_whitespace().skip(1).map_while(|it| it.parse::<i64>().ok());
    let seconds = numbers.next().unwrap_or(0);
    let nanoseconds = numbers.next().unwrap_or(0);
    seconds * 1_000_000_000 + nanoseconds
}

/// True if [`utc_offset_ns`] still has this value. It usually takes one reading less.
#[inline]
pub(crate) fn has_utc_offset(offset_ns: u64) -> bool {
    let utc = read(libc::CLOCK_REALTIME_COARSE);
    utc.wrapping_sub(read(libc::CLOCK_MONOTONIC_COARSE)) == offset_ns
        || utc_offset_ns() == offset_ns
}

/// UTC minus CLOCK_MONOTONIC, modulo 2^64. It changes only when UTC is set. The coarse clocks stand
/// still between two ticks, so their difference is exact, however long reading them takes.
pub(crate) fn utc_offset_ns() -> u64 {
    loop {
        let before = read(libc::CLOCK_MONOTONIC_COARSE);
        let utc = read(libc::CLOCK_REALTIME_COARSE);
        if read(libc::CLOCK_MONOTONIC_COARSE) == before {
            return utc.wrapping_sub(before);
        }
    }
}

#[inline(always)]
fn read(clock: libc::clockid_t) -> u64 {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the kernel writes one timespec, which is ours.
    let failed = unsafe { libc::clock_gettime(clock, &raw mut time) };
    assert!(failed == 0, "Linux has this clock");
    // Only UTC can lie before its origin, and is then taken for 1970.
    let is_utc = matches!(clock, libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE);
    let seconds = if is_utc { time.tv_sec.max(0) } else { time.tv_sec };
    seconds as u64 * 1_000_000_000 + time.tv_nsec as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_greater_of_the_two_clocks_counts() {
        let base = Base::new(500, 800);
        // Slewed back: CLOCK_MONOTONIC_RAW is unaffected.
        assert_eq!(base.time_at(510, 809), 10);
        // Suspended for 70: only CLOCK_BOOTTIME saw it.
        assert_eq!(base.renew(510, 880), 80);
        // And a suspension once counted stays counted.
        assert_eq!(base.time_at(520, 881), 90);
        // So does a slew, when a suspension follows.
        assert_eq!(base.renew(610, 970), 180);
        assert_eq!(base.time_at(611, 1_020), 230);
    }

    #[test]
    fn time_does_not_fall_on_any_thread_while_it_is_rebased() {
        let clock = SystemClock::new();
        let origin = read(libc::CLOCK_MONOTONIC_RAW);
        std::thread::scope(|scope| {
            for _ in 0..3 {
                scope.spawn(|| {
                    let mut last = clock.mono();
                    for i in 0..20_000 {
                        let now = match i % 3 {
                            0 => clock.rebase(),
                            _ => clock.mono(),
                        };
                        assert!(now >= last, "{now} after {last}");
                        last = now;
                    }
                });
            }
        });
        let passed = read(libc::CLOCK_MONOTONIC_RAW) - origin;
        let counted = clock.mono().0;
        assert!(counted + 1_000_000 >= passed, "{counted} ns counted of {passed}");
        assert!(clock.latest() >= Nanos(counted));
    }

    #[test]
    fn utc_is_current_and_monotonic_time_starts_at_zero() {
        let now = SystemClock::new().now();
        let year_2025 = 1_735_689_600_000_000_000;
        assert!(now.utc.0 > year_2025);
        assert!(now.mono.0 < 1_000_000_000, "monotone time begins when the clock is made");
    }
}
