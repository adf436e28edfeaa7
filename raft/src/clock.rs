//! The core's two clocks and its timing settings.
//!
//! Inputs -> outputs: readings of two clocks -> elapsed time, from either side of a lease.
//! Invariants: a lease holder counts the greater of two elapsed times, a waiter the lesser
//! (SAFETY 10); nothing here reads a clock.
//! Limits: drift of up to [`Timing::drift_ppm`] between any clock and true time.
//! Not here: which node holds the lease (lease.rs).
//! Source: thesis 6.4.1.

use gavel_types::Nanos;

/// Both clocks, read at one time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Now {
    /// Counts while the host is suspended (CLOCK_BOOTTIME).
    pub boot: Nanos,
    /// Is not slewed (CLOCK_MONOTONIC_RAW).
    pub raw: Nanos,
}

impl Now {
    /// Returns a reading in which both clocks show `now`.
    #[must_use]
    pub const fn same(now: Nanos) -> Self {
        Self { boot: now, raw: now }
    }

    /// Lower bound of the time since `then`, for waiting out a lease.
    #[must_use]
    #[inline]
    pub fn least_since(self, then: Self) -> u64 {
        self.boot.since(then.boot).min(self.raw.since(then.raw))
    }

    /// Upper bound of the time since `then`, for holding a lease.
    #[must_use]
    #[inline]
    pub fn most_since(self, then: Self) -> u64 {
        self.boot.since(then.boot).max(self.raw.since(then.raw))
    }

    /// Returns this reading with both clocks advanced by `ns`.
    #[must_use]
    #[inline]
    pub fn after(self, ns: u64) -> Self {
        Self { boot: Nanos(self.boot.0 + ns), raw: Nanos(self.raw.0 + ns) }
    }

    /// True if either clock has reached this deadline.
    #[must_use]
    #[inline]
    pub fn is_past(self, deadline: Self) -> bool {
        self.boot >= deadline.boot || self.raw >= deadline.raw
    }
}

/// The protocol's durations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Timing {
    /// Shortest time without a leader before an election; the longest is twice that (Raft 5.2).
    pub election_ns: u64,
    /// The upper bound of the election timeout, which grows while heartbeats are irregular
    /// (election_timeout.rs). If equal to `election_ns`, the timeout is fixed.
    pub election_max_ns: u64,
    /// The interval between two rounds of heartbeats.
    pub heartbeat_ns: u64,
    /// How long a lease lasts from a heartbeat round that a majority answered. At most
    /// [`Timing::election_ns`].
    pub lease_ns: u64,
    /// The maximum clock drift, in parts per million.
    pub drift_ppm: u64,
    /// Subtracted from the holder's lease, to cover the time between checking it and sending.
    pub guard_ns: u64,
    /// The extra election delay for each priority level below the highest.
    pub priority_step_ns: u64,
    /// The delay between successive voters' campaigns when the leader is suspected dead.
    pub suspect_step_ns: u64,
}

impl Default for Timing {
    /// For hosts of one site: the timeouts of the thesis' evaluation, times ten.
    fn default() -> Self {
        Self {
            election_ns: 150_000_000,
            election_max_ns: 600_000_000,
            heartbeat_ns: 15_000_000,
            lease_ns: 120_000_000,
            drift_ppm: 1_000,
            guard_ns: 1_000_000,
            priority_step_ns: 15_000_000,
            suspect_step_ns: 500_000,
        }
    }
}

impl Timing {
    /// The part of a lease that its holder may use, after subtracting drift and guard.
    #[must_use]
    #[inline]
    pub fn held_ns(&self) -> u64 {
        (self.lease_ns - self.drift_part_ns()).saturating_sub(self.guard_ns)
    }

    /// How long to wait for another node's lease to end.
    #[must_use]
    #[inline]
    pub fn waited_ns(&self) -> u64 {
        self.lease_ns + self.drift_part_ns()
    }

    fn drift_part_ns(&self) -> u64 {
        // Rounded up: an error of a nanosecond must be on the safe side.
        (self.lease_ns * self.drift_ppm).div_ceil(1_000_000)
    }

    /// True if the durations fit together.
    #[must_use]
    pub fn is_sound(&self) -> bool {
        self.heartbeat_ns > 0
            && self.heartbeat_ns < self.election_ns
            && self.election_ns <= self.election_max_ns
            && self.lease_ns <= self.election_ns
            && self.drift_ppm < 1_000_000
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn now(boot: u64, raw: u64) -> Now {
        Now { boot: Nanos(boot), raw: Nanos(raw) }
    }

    // SAFETY 10: after a suspend one clock has moved and the other has not.
    #[test]
    fn holder_and_waiter_read_two_clocks_differently() {
        let then = now(100, 100);
        let later = now(900, 150);
        assert_eq!(later.most_since(then), 800);
        assert_eq!(later.least_since(then), 50);
        assert!(later.is_past(then.after(500)));
    }

    // Thesis 6.4.1: a lease ends at its holder before it ends at a waiter.
    #[test]
    fn a_holder_stops_before_a_waiter_starts() {
        for lease_ns in [1, 7, 999, 1_000_000, 123_456_789] {
            for drift_ppm in [0, 1, 500, 1_000, 50_000] {
                let timing =
                    Timing { lease_ns, drift_ppm, election_ns: lease_ns, ..Timing::default() };
                let slow = 1_000_000 - drift_ppm;
                let fast = 1_000_000 + drift_ppm;
                // True time is clock time divided by the clock's rate; cross-multiply to compare.
                let held = u128::from(timing.held_ns()) * u128::from(fast);
                let waited = u128::from(timing.waited_ns()) * u128::from(slow);
                assert!(held <= waited, "{timing:?}");
            }
        }
    }
}
