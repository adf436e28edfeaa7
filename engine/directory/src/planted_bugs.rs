//! Bugs that the simulator plants to test its checkers. Most are bugs that etcd once had.

/// One bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutation {
    /// Progress is reported while a watcher still has events to get.
    ProgressBeforeEvents,
    /// A watcher whose send buffer is full loses its events.
    SlowWatcherLoses,
    /// A watcher that was interrupted gets its last revision again.
    SlowWatcherRepeats,
    /// Compaction at a revision drops the events of that revision.
    CompactsOwnRevision,
    /// A watch from a future revision gets older events.
    FutureWatchGetsOld,
    /// A snapshot restores the revision of its newest live key.
    RevisionFalls,
    /// A read uses an earlier read's index.
    ReadIndexReused,
    /// The time that an old leader counted ends leases under the new one.
    OldLeaderEndsLeases,
    /// A watch of one key sees all keys after it.
    WatchSeesLaterKeys,
    /// The leader takes a forwarded write again when it is resent.
    ForwardedTwice,
    /// A snapshot lacks the sessions.
    SessionsNotSaved,
    /// A write does not wait for the clients that cache its key.
    HoldsIgnored,
    /// A read is answered before its read index is applied.
    ReadsBeforeApplied,
}
