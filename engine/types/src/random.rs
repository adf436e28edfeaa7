//! Seeded pseudo-random numbers, for timeouts, tests, workloads and the simulator. Not for secrets.
//!
//! Inputs -> outputs: a seed -> the same numbers on every machine.
//! Invariants: a method's numbers must never change: recorded seeds and workloads depend on them.
//! Source: SplitMix64 (Steele, Lea and Flood 2014); xorshift64* (Vigna 2016).

/// The SplitMix64 generator.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Random(u64);

impl Random {
    #[must_use]
    pub const fn new(seed: u64) -> Self {
        Self(seed)
    }

    /// Returns the next 64 random bits.
    #[inline]
    pub const fn word(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        mixed ^ (mixed >> 31)
    }

    /// Returns a new generator, whose numbers do not depend on later draws from this one.
    #[must_use]
    pub const fn split(&mut self) -> Self {
        Self(self.word())
    }

    /// Returns a number below `bound`, or 0 if `bound` is 0. The bias is below `bound` / 2^64.
    #[inline]
    pub const fn below(&mut self, bound: u64) -> u64 {
        ((self.word() as u128 * bound as u128) >> 64) as u64
    }

    /// Like [`Self::below`], but takes the remainder of a division. It is for the workloads and
    /// seeds that were recorded with it.
    #[inline]
    pub fn modulo(&mut self, bound: u64) -> u64 {
        self.word() % bound.max(1)
    }

    /// Returns a number from `low` to `high`, both included.
    ///
    /// # Panics
    /// If `low` is above `high`.
    pub const fn between(&mut self, low: u64, high: u64) -> u64 {
        assert!(low <= high, "a range has an element");
        low + self.below(high - low + 1)
    }

    /// Returns true with probability 1 / `n`.
    pub const fn one_in(&mut self, n: u64) -> bool {
        self.below(n) == 0
    }

    /// Returns a number that is at least 0 and below 1.
    pub fn fraction(&mut self) -> f64 {
        (self.word() >> 11) as f64 / (1_u64 << 53) as f64
    }

    /// Returns an index into a slice of this length.
    pub const fn index(&mut self, len: usize) -> usize {
        self.below(len as u64) as usize
    }

    /// Returns one of the items.
    ///
    /// # Panics
    /// If there are no items.
    pub fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.index(items.len())]
    }

    /// Returns an index into `weights`, with a probability proportional to its weight.
    ///
    /// # Panics
    /// If all weights are 0.
    pub fn weighted(&mut self, weights: &[u32]) -> usize {
        let total: u64 = weights.iter().map(|weight| u64::from(*weight)).sum();
        let mut left = self.below(total);
        for (index, weight) in weights.iter().enumerate() {
            if left < u64::from(*weight) {
                return index;
            }
            left -= u64::from(*weight);
        }
        panic!("some weight is above 0")
    }
}

/// The xorshift64* generator of the simulated disk, on which the simulator's recorded seeds depend.
/// New code uses [`Random`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Xorshift(u64);

impl Xorshift {
    #[must_use]
    pub const fn new(seed: u64) -> Self {
        // The state must not be zero, and similar seeds should not give similar first numbers.
        let mut random = Self(seed.wrapping_mul(0x9E37_79B9_7F4A_7C15) | 1);
        random.word();
        random
    }

    /// Returns the next 64 random bits.
    pub const fn word(&mut self) -> u64 {
        self.0 ^= self.0 >> 12;
        self.0 ^= self.0 << 25;
        self.0 ^= self.0 >> 27;
        self.0.wrapping_mul(0x2545_F491_4F6C_DD1D)
    }

    /// Returns a number below `bound`.
    ///
    /// # Panics
    /// If `bound` is 0.
    pub const fn below(&mut self, bound: usize) -> usize {
        ((self.word() >> 11) % bound as u64) as usize
    }

    /// Returns true with probability 1 / `n`.
    pub const fn one_in(&mut self, n: usize) -> bool {
        self.below(n) == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seed_zero_gives_the_reference_sequence() {
        let mut random = Random::new(0);
        assert_eq!([random.word(), random.word()], [0xE220_A839_7B1D_CDAF, 0x6E78_9E6A_A1B9_65F4]);
        assert_eq!((Random::new(0).below(256), Random::new(0).modulo(256)), (0xE2, 0xAF));
        assert_ne!(random.clone().split().word(), random.word());
    }

    #[test]
    fn an_index_of_weight_zero_is_never_drawn() {
        let mut random = Random::new(1);
        let mut drawn = [0_u32; 4];
        for _ in 0..4_000 {
            drawn[random.weighted(&[1, 0, 3, 0])] += 1;
        }
        assert_eq!((drawn[1], drawn[3]), (0, 0));
        assert!(drawn[0] > 800 && drawn[2] > 2_700, "{drawn:?}");
    }
}
