//! The bugs that can be planted in a single node or its clients, to test the checkers.
//!
//! Invariants: without a mutation, the product runs unchanged.
//! Not here: the bugs' code, which is in the journal, the pipeline and this crate's ports.

/// A planted bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutation {
    /// The journal raises `durable` when it submits a block.
    DurableAtSubmit,
    /// The journal raises `durable` to any completed block, even if an earlier one is pending.
    DurableByAnyCompletion,
    /// The store drops the durable flag: what completes may be lost.
    LyingDisk,
    /// Egress sends whatever the executor made, released or not.
    ReleaseIgnored,
    /// Recovery does not see the last block.
    RecoveryDropsLastBlock,
    /// A restarted process takes its predecessor's incarnation.
    IncarnationReused,
    /// After a restart the machine expects every session to restart its sequence numbers.
    SequencesForgotten,
    /// The gateway drops a message when the ring to the sequencer is filling up.
    GatewayDropsWhenTight,
    /// The transport drops what a full socket did not take.
    ShortWriteForgotten,
    /// The transport sends bytes but reports a full socket, so they are sent again.
    SentTwice,
    /// The machine's result depends on how long the process has run.
    Unrepeatable,
    /// The machine loses a unit of quantity now and then.
    QuantityLost,
    /// The machine turns some buy orders into sell orders, the same ones in every replay.
    WrongSide,
    /// The store loses a completion now and then.
    CompletionLost,
    /// The SDK sends unanswered messages again under new numbers after a reconnect.
    SdkRenumbers,
    /// The SDK treats the unsent rest of a short write as sent.
    SdkForgets,
    /// The SDK sends another quantity than it was given, now and then.
    SdkAlters,
    /// The store does not sync the directory: a segment's name may be lost.
    DirectoryNotSynced,
    /// The store reports a failed write of the log as successful.
    SyncRetried,
    /// A failed fsync of a snapshot or report file is retried, and the retry's success is trusted.
    FileSyncRetried,
    /// Recovery accepts a torn last block.
    TornTailTrusted,
    /// The store recycles one segment that is still needed.
    RecycledTooEarly,
    /// The shadow applies what is in the log's files, durable or not.
    ShadowAheadOfDurable,
    /// A snapshot names the record after the one that its state holds.
    SnapshotIndexOffByOne,
    /// A snapshot saves the sessions as if no message had been received.
    SessionsNotSaved,
    /// The directory is not synced after a snapshot got its name.
    SnapshotNameNotSynced,
    /// The log is kept only from the newest snapshot on, instead of the oldest.
    FloorOfNewest,
    /// Segments are recycled before the snapshot that replaces them is durable.
    FloorBeforeDurable,
    /// A snapshot is written before the reports that belong to it.
    ReportsUnflushed,
    /// A fetch of stored reports starts one report too late.
    FetchOffByOne,
    /// Cancel-on-disconnect fires although the client reconnected in time.
    CancelsAlthoughBack,
    /// A start forgets the pending cancel-on-disconnect timers.
    TimersForgotten,
    /// A snapshot or report file is not synced before it is renamed or relied on.
    SnapshotNotSynced,
}

impl Mutation {
    pub const ALL: [Self; 33] = [
        Self::DurableAtSubmit,
        Self::DurableByAnyCompletion,
        Self::LyingDisk,
        Self::ReleaseIgnored,
        Self::RecoveryDropsLastBlock,
        Self::IncarnationReused,
        Self::SequencesForgotten,
        Self::GatewayDropsWhenTight,
        Self::ShortWriteForgotten,
        Self::SentTwice,
        Self::Unrepeatable,
        Self::QuantityLost,
        Self::WrongSide,
        Self::CompletionLost,
        Self::SdkRenumbers,
        Self::SdkForgets,
        Self::SdkAlters,
        Self::DirectoryNotSynced,
        Self::SyncRetried,
        Self::FileSyncRetried,
        Self::TornTailTrusted,
        Self::RecycledTooEarly,
        Self::ShadowAheadOfDurable,
        Self::SnapshotIndexOffByOne,
        Self::SessionsNotSaved,
        Self::SnapshotNameNotSynced,
        Self::FloorOfNewest,
        Self::FloorBeforeDurable,
        Self::ReportsUnflushed,
        Self::FetchOffByOne,
        Self::CancelsAlthoughBack,
        Self::TimersForgotten,
        Self::SnapshotNotSynced,
    ];

    /// The name for `--mutate`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::DurableAtSubmit => "durable-at-submit",
            Self::DurableByAnyCompletion => "durable-by-any-completion",
            Self::LyingDisk => "lying-disk",
            Self::ReleaseIgnored => "release-ignored",
            Self::RecoveryDropsLastBlock => "recovery-drops-last-block",
            Self::IncarnationReused => "incarnation-reused",
            Self::SequencesForgotten => "sequences-forgotten",
            Self::GatewayDropsWhenTight => "gateway-drops-when-tight",
            Self::ShortWriteForgotten => "short-write-forgotten",
            Self::SentTwice => "sent-twice",
            Self::Unrepeatable => "unrepeatable",
            Self::QuantityLost => "quantity-lost",
            Self::WrongSide => "wrong-side",
            Self::CompletionLost => "completion-lost",
            Self::SdkAlters => "sdk-alters",
            Self::SdkRenumbers => "sdk-renumbers",
            Self::SdkForgets => "sdk-forgets",
            Self::DirectoryNotSynced => "directory-not-synced",
            Self::SyncRetried => "sync-retried",
            Self::FileSyncRetried => "file-sync-retried",
            Self::TornTailTrusted => "torn-tail-trusted",
            Self::RecycledTooEarly => "recycled-too-early",
            Self::ShadowAheadOfDurable => "shadow-ahead-of-durable",
            Self::SnapshotIndexOffByOne => "snapshot-index-off-by-one",
            Self::SessionsNotSaved => "sessions-not-saved",
            Self::SnapshotNameNotSynced => "snapshot-name-not-synced",
            Self::FloorOfNewest => "floor-of-newest",
            Self::FloorBeforeDurable => "floor-before-durable",
            Self::ReportsUnflushed => "reports-unflushed",
            Self::FetchOffByOne => "fetch-off-by-one",
            Self::CancelsAlthoughBack => "cancels-although-back",
            Self::TimersForgotten => "timers-forgotten",
            Self::SnapshotNotSynced => "snapshot-not-synced",
        }
    }

    /// The profile in which the checkers find this bug.
    #[must_use]
    pub fn profile(self) -> &'static str {
        match self {
            // Only with one client do the requests alone determine the book.
            Self::SdkAlters => "single",
            // This bug makes the node hang, and a crash would hide that by restarting it.
            Self::CompletionLost => "calm",
            // Only this profile makes file calls fail.
            Self::FileSyncRetried => "tight",
            _ => "storm",
        }
    }

    /// The same bug in the session rules, if it is one. The oracle's machine gets it too, so that a
    /// checker must find it without comparing the two machines.
    #[must_use]
    pub fn of_rules(self) -> Option<gavel_session::Mutation> {
        match self {
            Self::CancelsAlthoughBack => Some(gavel_session::Mutation::CancelsAlthoughBack),
            Self::TimersForgotten => Some(gavel_session::Mutation::TimersForgotten),
            _ => None,
        }
    }
}
