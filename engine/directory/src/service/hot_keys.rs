//! Finds the keys that a node reads most: a Misra-Gries summary of a sample of its reads.
//!
//! Invariants: never part of the replicated state; a key with more than one in [`COUNTERS`] of
//! the sampled reads has a counter.
//! Source: Misra and Gries, "Finding repeated elements", 1982.

use crate::Bytes;
use crate::limits::HOT_KEY_BYTES_MAX;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

const COUNTERS: usize = 256;
/// One read in so many is counted.
const SAMPLE: u64 = 16;
/// Counters are halved at this interval (ms).
const HALF_LIFE_MS: u64 = 10_000;
/// A key is hot from this count on.
const HOT_SAMPLES: u64 = 16;
/// Most keys that are reported.
const REPORTED: usize = 16;

#[derive(Default)]
pub(super) struct HotKeys {
    counters: BTreeMap<Bytes, u64>,
    /// The state of a linear congruential generator. Sampling exactly every 16th read would miss
    /// keys that are read in a cycle.
    random: u64,
    halved_ms: u64,
}

impl HotKeys {
    /// Counts a read. True if it was sampled and the key is hot.
    pub(super) fn record(&mut self, key: &Bytes) -> bool {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        if self.random > u64::MAX / SAMPLE || key.len() > HOT_KEY_BYTES_MAX {
            return false;
        }
        let count = self.counters.entry(key.clone()).or_default();
        *count += 1;
        let is_hot = *count >= HOT_SAMPLES;
        if self.counters.len() > COUNTERS {
            self.lower(|count| count - 1);
        }
        is_hot
    }

    pub(super) fn age(&mut self, now_ms: u64) {
        if now_ms >= self.halved_ms + HALF_LIFE_MS {
            self.halved_ms = now_ms;
            self.lower(|count| count / 2);
        }
    }

    fn lower(&mut self, to: fn(u64) -> u64) {
        self.counters.retain(|_, count| {
            *count = to(*count);
            *count > 0
        });
    }

    pub(super) fn top(&self) -> Vec<(Bytes, u64)> {
        let hot = self.counters.iter().filter(|(_, count)| **count >= HOT_SAMPLES);
        let mut hot: Vec<_> = hot.map(|(key, count)| (key.clone(), count * SAMPLE)).collect();
        hot.sort_by_key(|(_, reads)| core::cmp::Reverse(*reads));
        hot.truncate(REPORTED);
        hot
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::assert_matches;

    #[test]
    fn one_hot_key_is_found_among_many_and_cools_down() {
        let mut keys = HotKeys::default();
        let hot = Bytes::new("hot");
        for read in 0..200_000_u32 {
            keys.record(&if read % 32 == 1 { hot.clone() } else { Bytes::new(read.to_le_bytes()) });
            assert!(keys.counters.len() <= COUNTERS);
        }
        let top = keys.top();
        assert_matches!(&top[..], [(key, 4_500..7_000)] if *key == hot, "{top:?}");
        (1..8).for_each(|period| keys.age(period * HALF_LIFE_MS));
        assert_eq!(keys.top(), []);
    }
}
