//! The bugs that can be planted in a single node or its clients, to test the checkers.
//!
//! Invariants: without a mutation, the product runs unchanged.
//! Not here: the bugs' code, which is in the journal, the pipeline and this crate's ports.

use clap::ValueEnum;

/// A planted bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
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
    /// The gateway serves connections in the order of their readiness events.
    OrderOfReadiness,
    /// The gateway sequences what arrived after the transport's cut-off.
    CutoffIgnored,
    /// A connection's later bytes get the place of its earlier ones.
    LaterBytesKeepPlace,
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
    /// A record of TLS gets the place of its first byte.
    HalfRecordHoldsPlace,
    /// A record of TLS that a full socket did not take uses up its number.
    UnsentRecordCounted,
}

impl Mutation {
    /// The name for `--mutate`: `LyingDisk` is `lying-disk`.
    #[must_use]
    pub fn name(self) -> String {
        self.to_possible_value().expect("no variant is skipped").get_name().to_owned()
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
            // Requests race most often where there are many clients.
            Self::OrderOfReadiness | Self::CutoffIgnored | Self::LaterBytesKeepPlace => "clients",
            Self::HalfRecordHoldsPlace | Self::UnsentRecordCounted => "tls",
            _ => "storm",
        }
    }

    /// This bug as gavel-tls names it, if it lies in that crate.
    #[must_use]
    pub fn of_tls(self) -> Option<gavel_tls::Mutation> {
        match self {
            Self::HalfRecordHoldsPlace => Some(gavel_tls::Mutation::HalfRecordHoldsPlace),
            Self::UnsentRecordCounted => Some(gavel_tls::Mutation::UnsentRecordCounted),
            _ => None,
        }
    }

    /// This bug as gavel-session names it, if it lies in that crate. It is also planted in the
    /// machine that computes the expected results, so comparing the two machines cannot find it.
    #[must_use]
    pub fn of_rules(self) -> Option<gavel_session::Mutation> {
        match self {
            Self::CancelsAlthoughBack => Some(gavel_session::Mutation::CancelsAlthoughBack),
            Self::TimersForgotten => Some(gavel_session::Mutation::TimersForgotten),
            _ => None,
        }
    }
}
