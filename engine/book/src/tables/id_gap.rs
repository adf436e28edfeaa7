//! How far ids skip after a restore or a failover, so that those of lost reports are not used
//! again.
//!
//! It is unknown how far a lost history has counted, and one backup may be restored twice. So
//! counters skip to a value that grows with the time, faster than a venue counts. The generation in
//! an OrderID has too few bits for that, and skips by the square root of the lost time. A failover
//! loses a bounded number of records, so there a fixed skip is enough.
//!
//! Invariants: no counter falls, and there are two ExecIDs for each TrdMatchID.
//! Limits: [`TRADES_PER_US`], [`EXECS_PER_US`], [`GENERATIONS_MIN`], [`SKIPPED_MAX`].

use gavel_types::Nanos;

/// 2023-01-01 (µs, UTC). Counted from there, a TrdMatchID fits a spreadsheet's 15 digits to 2038.
const EPOCH_US: u64 = 1_672_531_200_000_000;
/// A later time counts as this one, so that a wrong clock leaves the counters in their range.
const AGE_US_MAX: u64 = 1 << 54;
/// The average rates that a lost history must not have exceeded.
const TRADES_PER_US: u64 = 2;
const EXECS_PER_US: u64 = 16;
/// The skip of a slot's generation if no time was lost.
const GENERATIONS_MIN: u64 = 1 << 24;
/// The factor of the root of the lost microseconds: an hour adds 7.7 million, a day 38 million.
const GENERATIONS_PER_ROOT: u64 = 128;
/// The skip for each term that a failover has ended. A leader reports at most 32,768 records that
/// are not committed, and those end at most four orders each in one slot.
const GENERATIONS_PER_TERM: u64 = 1 << 18;
/// Most generations that all skips together skip. One skip takes at most a quarter of the rest.
pub(crate) const SKIPPED_MAX: u32 = 3 << 30;

/// The last ExecID, TrdMatchID and mass action report id of a history that begins at `began_us`.
pub(crate) fn counters([exec, trade, mass]: [u64; 3], began_us: u64) -> [u64; 3] {
    let age_us = began_us.saturating_sub(EPOCH_US).min(AGE_US_MAX);
    let skipped = (age_us * TRADES_PER_US).saturating_sub(trade);
    let floor = age_us * EXECS_PER_US;
    [floor.max(exec + 2 * skipped), trade + skipped, floor.max(mass)]
}

/// How many generations each slot should skip. `last` is the time of the last record that stands.
pub(crate) fn generations_after_restore(last: Nanos, began_us: u64) -> u64 {
    let lost_us = began_us.saturating_sub(last.0 / 1_000);
    GENERATIONS_MIN + GENERATIONS_PER_ROOT * lost_us.isqrt()
}

/// How many generations each slot should skip. Each term counts, because a leader's own skip may be
/// among the lost records.
pub(crate) fn generations_after_failover(terms: u64) -> u64 {
    GENERATIONS_PER_TERM.saturating_mul(terms)
}
