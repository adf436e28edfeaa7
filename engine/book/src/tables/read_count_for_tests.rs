//! Counts a table's reads under the feature `verify`, so that tests can bound a record's cost.

/// Counts the accesses to the table of orders, or to the table of price levels.
#[derive(Debug, Default)]
pub(crate) struct Meter {
    #[cfg(feature = "verify")]
    pub(crate) reads: core::cell::Cell<u64>,
}

impl Meter {
    #[inline(always)]
    pub(crate) fn read(&self) {
        #[cfg(feature = "verify")]
        self.reads.set(self.reads.get() + 1);
    }
}
