//! Latency histograms, and their rows in tables and JSON.

use hdrhistogram::Histogram;
use serde_json::{Value, json};

/// A histogram of durations (ns).
#[derive(Clone, Debug)]
pub struct Times(Histogram<u64>);

impl Default for Times {
    fn default() -> Self {
        Self::new()
    }
}

impl Times {
    /// An empty histogram with three significant digits, up to a minute.
    #[must_use]
    pub fn new() -> Self {
        Self(Histogram::new_with_bounds(1, 60_000_000_000, 3).expect("the bounds are valid"))
    }

    pub fn record(&mut self, ns: u64) {
        self.0.saturating_record(ns);
    }

    /// Adds all samples of another histogram.
    pub fn add(&mut self, other: &Self) {
        self.0 += &other.0;
    }

    #[must_use]
    pub fn count(&self) -> u64 {
        self.0.len()
    }

    /// A percentile (us).
    #[must_use]
    pub fn us(&self, percentile: f64) -> f64 {
        self.0.value_at_percentile(percentile) as f64 / 1_000.0
    }

    /// A table row, in microseconds.
    #[must_use]
    pub fn row(&self, what: &str) -> String {
        let us = |percentile| self.us(percentile);
        format!(
            "{what:<44} {:>9.1} {:>9.1} {:>9.1} {:>9.1}  ({})",
            us(50.0),
            us(99.0),
            us(99.9),
            self.0.max() as f64 / 1_000.0,
            self.count()
        )
    }

    /// The heading of [`Times::row`].
    #[must_use]
    pub fn heading() -> String {
        format!("{:<44} {:>9} {:>9} {:>9} {:>9}  (count)", "us", "p50", "p99", "p99.9", "max")
    }

    /// The percentiles as JSON, in microseconds.
    #[must_use]
    pub fn json(&self) -> Value {
        json!({
            "p50": self.us(50.0), "p99": self.us(99.0), "p99_9": self.us(99.9),
            "max": self.0.max() as f64 / 1_000.0, "count": self.count(),
        })
    }
}

/// Calls `work` repeatedly, and returns the mean wall time of a call (ns).
pub fn mean_ns<T>(calls: u32, mut work: impl FnMut() -> T) -> f64 {
    let began = std::time::Instant::now();
    (0..calls).for_each(|_| _ = std::hint::black_box(work()));
    began.elapsed().as_nanos() as f64 / f64::from(calls)
}

/// Sorts the values and returns their median (the upper of two), or 0 if there are none.
#[must_use]
pub fn median(of: &mut [f64]) -> f64 {
    of.sort_by(f64::total_cmp);
    of.get(of.len() / 2).copied().unwrap_or(0.0)
}
