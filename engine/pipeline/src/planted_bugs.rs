//! Planted bugs, which test that the simulator's checkers find plausible mistakes.
//!
//! Inputs -> outputs: none; agents that have such a bug offer `plant`.
//! Not here: the planted bugs of other crates; the checkers.

/// The ring occupancy at which [`Mutation::DropsWhenTight`] starts dropping commands.
pub(crate) const TIGHT: usize = 16;

/// A bug that can be planted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutation {
    /// Egress sends whatever the executor made, released or not.
    ReleaseIgnored,
    /// A gate clears a session's whole window when `release` falls back to what is committed.
    GateFollowsRelease,
    /// The gateway drops a message when `TIGHT` commands wait in the ring to the sequencer.
    DropsWhenTight,
    /// The gateway serves connections in the order of their readiness events.
    OrderOfReadiness,
    /// The gateway sequences what arrived after the transport's cut-off.
    CutoffIgnored,
    /// A connection's later bytes get the place of its earlier ones.
    LaterBytesKeepPlace,
    /// The shadow applies what is in the log's files, durable or not.
    ShadowAheadOfDurable,
    /// A snapshot names the record after the one that its state holds.
    SnapshotIndexOffByOne,
    /// A snapshot saves the sessions as if no message had been received.
    SessionsNotSaved,
    /// The directory is not synced after a snapshot is renamed.
    DirectoryUnsynced,
    /// The log is kept only from the newest snapshot on, instead of the oldest.
    FloorOfNewest,
    /// Old log segments are freed before the snapshot that replaces them is durable.
    FloorBeforeDurable,
    /// A snapshot is written before the reports that belong to it.
    ReportsUnflushed,
    /// A fetch of stored reports starts one report too late.
    FetchOffByOne,
    /// The name of an archive's file is not made durable.
    ArchiveNameUnsynced,
    /// The archiver resumes with a whole block, of which a part is archived.
    ArchiveRepeatsBlock,
    /// The archiver continues the archive of another history.
    ArchiveHistoryUnchecked,
    /// The log is not kept for the archive.
    ArchiveHoldsNothing,
    /// A gap's first record is not declared.
    ArchiveGapShort,
    /// The feed sends whatever the executor made, committed or not.
    FeedAheadOfCommit,
    /// A member fetches the trades that it lacks, but not the reports.
    ReportsNotFetched,
    /// A chunk of trades that is cut for another member loses its last row.
    FetchLosesTrade,
}
