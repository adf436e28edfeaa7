//! A cached summary of the book's state, by which a record chooses its path with one test.

#[derive(Debug)]
pub(crate) struct Activity {
    is_idle: bool,
    has_fast_path: bool,
    takes_fast_path: bool,
}

impl Activity {
    pub(crate) const IDLE: Self =
        Self { is_idle: true, has_fast_path: true, takes_fast_path: true };

    /// False if any work may be left for later records.
    #[inline(always)]
    pub(crate) fn is_idle(&self) -> bool {
        self.is_idle
    }

    /// False in tests that send every record through the general path.
    #[inline(always)]
    pub(crate) fn has_fast_path(&self) -> bool {
        self.has_fast_path
    }

    /// True if the book has the fast path, is idle, and has neither a paused record nor an asset.
    #[inline(always)]
    pub(crate) fn takes_fast_path(&self) -> bool {
        self.takes_fast_path
    }

    /// Notes that work may be left. It holds until the end of the next call on the general path.
    #[inline]
    pub(crate) fn set_busy(&mut self) {
        self.is_idle = false;
        self.takes_fast_path = false;
    }

    /// Notes that a record is paused.
    #[inline]
    pub(crate) fn pause(&mut self) {
        self.takes_fast_path = false;
    }

    #[cfg(feature = "test-hooks")]
    pub(crate) fn disable_fast_path(&mut self) {
        self.has_fast_path = false;
        self.takes_fast_path = false;
    }

    /// Sets the summary anew, at the end of a call on the general path.
    #[inline]
    pub(super) fn update(&mut self, is_idle: bool, has_assets: bool) {
        self.is_idle = is_idle;
        self.takes_fast_path = is_idle && self.has_fast_path && !has_assets;
    }
}
