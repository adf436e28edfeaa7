//! Histograms with fixed buckets: cheap enough for a hot thread, and shaped for Prometheus.

/// The number of buckets in a histogram.
pub const BOUNDS: usize = 19;

/// Upper bounds for durations (ns).
#[rustfmt::skip]
pub const DURATION_NS: [u64; BOUNDS] = [
    250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000, 1_000_000,
    2_500_000, 5_000_000, 10_000_000, 25_000_000, 50_000_000, 100_000_000, 1_000_000_000,
];

/// Upper bounds for batch sizes.
pub const BATCH: [u64; BOUNDS] =
    [1, 2, 3, 4, 6, 8, 12, 16, 24, 32, 64, 128, 256, 512, 1_024, 2_048, 4_096, 8_192, 16_384];

documents! {
    /// Counts by upper bound.
    #[derive(Copy)]
    pub struct Histogram {
        /// Inclusive upper bounds, ascending.
        pub bounds: [u64; BOUNDS],
        /// Values in each bucket; not cumulative.
        pub counts: [u64; BOUNDS],
        /// All values, those above the last bound included.
        pub count: u64,
        /// The sum of all values, modulo 2^64.
        pub sum: u64,
    }
}

impl Histogram {
    /// An empty histogram.
    #[must_use]
    pub const fn new(bounds: [u64; BOUNDS]) -> Self {
        Self { bounds, counts: [0; BOUNDS], count: 0, sum: 0 }
    }

    /// Records a value `weight` times.
    #[inline]
    pub fn record(&mut self, value: u64, weight: u64) {
        // A lone order makes the smallest batch.
        let is_least = value <= self.bounds[0];
        let bucket = if is_least { 0 } else { self.bounds.partition_point(|bound| *bound < value) };
        if let Some(count) = self.counts.get_mut(bucket) {
            *count += weight;
        }
        self.count += weight;
        self.sum = self.sum.wrapping_add(value.wrapping_mul(weight));
    }
}

impl Default for Histogram {
    fn default() -> Self {
        Self::new(DURATION_NS)
    }
}
