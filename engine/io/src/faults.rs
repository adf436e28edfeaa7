//! Failpoints: every operation on a file passes here, so that a test can have any of them fail.
//!
//! ```ignore
//! faults::call(Step::Rename, &path, || std::fs::rename(&aside, &path))
//! ```
//!
//! Inputs -> outputs: a step, its path and the operation -> the operation's result, or the error
//! that a test injected. Without the feature `faults`, the operation just runs.
//! Invariants: one step is one operation that can be the last before a crash. Steps are counted per
//! directory, across threads, so tests in one process do not interfere.
//! Limits: paths are matched by prefix, so a test must spell the directory as the code under test
//! does.
//! Not here: what an operation is for. To simulate a crash, fail every step from some point on,
//! then drop the values that stand for the process.

/// A kind of operation on a file or a directory.
#[cfg_attr(not(feature = "faults"), expect(unreachable_pub, reason = "tests name steps"))]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Step {
    MakeDirectory,
    List,
    /// Reads a file's metadata.
    Look,
    /// Opens an existing file.
    Open,
    Create,
    Lock,
    /// Allocates space for a file.
    Reserve,
    Read,
    /// Writes, or submits an asynchronous write.
    Write,
    /// Completes an asynchronous write.
    Land,
    /// Makes a file longer or shorter.
    Resize,
    Sync,
    Rename,
    SyncDirectory,
    Remove,
}

#[cfg(feature = "faults")]
mod failpoints;
#[cfg(feature = "faults")]
pub use failpoints::{Failed, Failpoints, Failure};
#[cfg(feature = "faults")]
pub(crate) use failpoints::{armed, call};

#[cfg(not(feature = "faults"))]
mod disarmed {
    use super::Step;
    use std::io;
    use std::path::Path;

    /// True if a failure may be injected. Callers build a path for [`call`] only then.
    #[inline]
    pub(crate) const fn armed() -> bool {
        false
    }

    /// Runs the operation.
    ///
    /// # Errors
    /// If the operation fails.
    #[inline]
    pub(crate) fn call<T>(
        _: Step,
        _: &Path,
        operation: impl FnOnce() -> io::Result<T>,
    ) -> io::Result<T> {
        operation()
    }
}
#[cfg(not(feature = "faults"))]
pub(crate) use disarmed::{armed, call};
