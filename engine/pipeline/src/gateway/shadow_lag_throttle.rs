//! Slows the gateway down while the shadow is far behind the executor.
//!
//! Snapshots, resends, drop copies and operators' reads wait for the shadow, and the log that it
//! has not read cannot be recycled. So its *lag* has a ceiling, at which the gateway takes only as
//! much as the shadow applies.
//!
//! Inputs -> outputs: the progress of executor and shadow -> the most weight for a duty cycle.
//! Invariants: clients always get [`FLOOR_PER_S`], so a shadow that hangs cannot stop trading. One
//! that has stopped for good slows nothing.
//! Limits: [`LAG_RECORDS_MAX`]. A new primary with a greater lag only keeps it from growing.
//! Not here: which connection gets the weight (input_quota.rs, arrival_order.rs).

use super::input_quota::QUANTUM_MAX;
use gavel_link::{Flag, Watermark};
use gavel_types::{Index, Nanos};

/// The usual ceiling. It leaves room for what the highest rate logs while a snapshot is written.
pub(super) const LAG_RECORDS_MAX: u64 = 2_000_000;
/// How far a higher ceiling stays above the least lag: more than the shadow applies at once.
const SLACK_RECORDS: u64 = 100_000;
/// The weight that clients may send in a second, whatever the lag.
pub(super) const FLOOR_PER_S: u64 = 50_000;
const FLOOR_NS: u64 = 1_000_000_000 / FLOOR_PER_S;

#[derive(Debug)]
pub(crate) struct ShadowLagThrottle {
    shadowed: Watermark,
    is_following: Flag,
    ceiling: u64,
    /// The time up to which clients have had the floor's weight (monotone).
    served_until: Nanos,
}

impl ShadowLagThrottle {
    /// `shadowed` is how far the shadow has applied the log, while `is_following` is set.
    pub(crate) fn new(shadowed: Watermark, is_following: Flag) -> Self {
        Self { shadowed, is_following, ceiling: u64::MAX, served_until: Nanos(0) }
    }

    /// Forgets the ceiling. Call it when the node begins to lead: a standby's lag has no bound.
    pub(super) fn reset(&mut self) {
        self.ceiling = u64::MAX;
    }

    /// The weight that may be taken now. `spent` is what was taken since the last call.
    pub(super) fn allowance(&mut self, applied: Index, spent: usize, now: Nanos) -> usize {
        if !self.is_following.is_set() {
            return usize::MAX;
        }
        let lag = applied.0.saturating_sub(self.shadowed.read().index.0);
        self.ceiling = self.ceiling.min(lag + SLACK_RECORDS).max(LAG_RECORDS_MAX);
        let oldest = now.0.saturating_sub(QUANTUM_MAX as u64 * FLOOR_NS);
        self.served_until.0 = (self.served_until.0 + spent as u64 * FLOOR_NS).clamp(oldest, now.0);
        self.ceiling.saturating_sub(lag).max(now.since(self.served_until) / FLOOR_NS) as usize
    }
}
