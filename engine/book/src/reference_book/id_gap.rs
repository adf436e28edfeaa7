//! The ids that the naive book skips after a restore or a failover.
//!
//! The numbers are stated here a second time on purpose: stored logs replay only with these.

use super::ReferenceBook;

/// 2023-01-01 (µs, UTC).
const EPOCH_US: u64 = 1_672_531_200 * 1_000_000;

impl ReferenceBook {
    /// Raises the counters to 2 matches and 16 other ids for each microsecond since the epoch.
    pub(super) fn skip_counters(&mut self, began_us: u64) {
        let age_us = began_us.clamp(EPOCH_US, EPOCH_US + (1 << 54)) - EPOCH_US;
        if self.matches < 2 * age_us {
            // Each skipped match takes two ExecIDs.
            self.execs += 2 * (2 * age_us - self.matches);
            self.matches = 2 * age_us;
        }
        self.execs = self.execs.max(16 * age_us);
        self.mass_reports = self.mass_reports.max(16 * age_us);
    }

    /// Skips OrderIDs: in a free slot at once, and in any other when its order ends. The skip takes
    /// at most a quarter of what is left for skips.
    pub(super) fn skip_generations(&mut self, wanted: u64) {
        let wanted = u32::try_from(wanted).unwrap_or(u32::MAX);
        let left = (3 << 30) - self.skipped;
        let skipped = wanted.min(left / 4);
        self.skipped += skipped;
        for order in &self.live {
            *self.owed.entry(order.id.0 as u32).or_default() += skipped;
        }
        self.free_slots.retain(|&slot| {
            let generation = &mut self.generations[slot as usize];
            *generation = generation.saturating_add(skipped);
            *generation < u32::MAX
        });
    }
}
