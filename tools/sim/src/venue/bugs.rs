//! The bugs that can be planted in a venue's members, and the profile that finds each.

use gavel_pipeline::Mutation as InPipeline;
use gavel_replication::Mutation;

/// A bug that can be planted in a venue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bug {
    /// The name for `--mutate`.
    pub name: &'static str,
    /// The profile in which the checkers find it.
    pub profile: &'static str,
    pub(crate) planted: Planted,
}

/// A planted bug: either the component that has it, or a misbehaviour of the simulated host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Planted {
    Replicator(Mutation),
    Archiver(InPipeline),
    Egress(InPipeline),
    Feed(InPipeline),
    Shadow(InPipeline),
    /// In the session layer of every executor.
    Session(gavel_session::Mutation),
    /// The disk reports log writes as durable, and loses them in a crash.
    LyingDisk,
    /// A write of the vote file is reported as durable, but only the next write makes it so.
    VoteNotSynced,
    /// A restart forgets the vote of the current term.
    VoteForgotten,
    /// A restart forgets the cluster's generation.
    GenerationForgotten,
    /// A start treats damage in the log as a torn tail.
    DamageCut,
    /// A start ignores how far the vote file says that the log was durable.
    MarkIgnored,
    /// Under the rule `local`, reports may run ten times as far ahead of commit as is configured.
    BoundNotEnforced,
    /// A member keeps running after its executor has applied records that were truncated.
    RestartIgnored,
    /// The record that voids another has the same term.
    VoidInOldTerm,
    /// One member replays a voided record, with a build that no longer fails at it.
    VoidNotLearnt,
    /// A void says that no client has had a report of its record.
    VoidIsNoRollback,
    /// The SDK does not tell the application that its reports are undone.
    RollbackUntold,
    /// The members probe only the primary's order address.
    StandbysUnprobed,
}

impl From<gavel_raft::Mutation> for Planted {
    fn from(mutation: gavel_raft::Mutation) -> Self {
        Self::Replicator(Mutation::Core(mutation))
    }
}

const fn bug(name: &'static str, profile: &'static str, mutation: Mutation) -> Bug {
    host_bug(name, profile, Planted::Replicator(mutation))
}

const fn host_bug(name: &'static str, profile: &'static str, planted: Planted) -> Bug {
    Bug { name, profile, planted }
}

const fn archive_bug(name: &'static str, profile: &'static str, mutation: InPipeline) -> Bug {
    host_bug(name, profile, Planted::Archiver(mutation))
}

const fn market_bug(name: &'static str, mutation: gavel_session::Mutation) -> Bug {
    host_bug(name, "venue-operators", Planted::Session(mutation))
}

const fn feed_bug(name: &'static str, mutation: gavel_session::Mutation) -> Bug {
    host_bug(name, "venue-feed", Planted::Session(mutation))
}

pub const BUGS: &[Bug] = &[
    bug("sends-before-vote", "venue-quorum", Mutation::SendsBeforeVote),
    bug("lease-voided-late", "venue-quorum", Mutation::LeaseVoidedLate),
    bug("founds-alone", "venue-quorum", Mutation::FoundsAlone),
    bug("serves-alone", "venue-quorum", Mutation::ServesAlone),
    bug("serves-too-few", "venue-calm", Mutation::ServesTooFew),
    bug("truncation-not-awaited", "venue-quorum", Mutation::TruncationNotAwaited),
    bug("members-not-kept", "venue-quorum", Mutation::MembersNotKept),
    bug("one-copy-less", "venue-quorum", Mutation::OneCopyLess),
    bug("datagram-too-long", "venue-bypass", Mutation::DatagramTooLong),
    bug("cut-without-archive", "venue-local", Mutation::TailNotArchived),
    bug("rule-before-commit", "venue-local", Mutation::RuleBeforeCommit),
    bug("exposure-unwritten", "venue-local", Mutation::ExposureUnwritten),
    bug("starts-inherited", "venue-members", Mutation::StartsInherited),
    bug("executor-trusted", "venue-diverge", Mutation::ExecutorTrusted),
    bug("minority-trusted", "venue-diverge", Mutation::MinorityTrusted),
    bug("rebuilt-unfenced", "venue-diverge", Mutation::RebuiltUnfenced),
    bug("roster-unconfirmed", "venue-members", Mutation::RosterUnconfirmed),
    bug("majority-unchecked", "venue-members", Mutation::MajorityUnchecked),
    bug("promoted-empty", "venue-members", Mutation::PromotedEmpty),
    bug("reads-locally", "venue-quorum", Mutation::ReadsLocally),
    bug("reads-miss-released", "venue-local", Mutation::ReadsMissReleased),
    bug("reads-join-late", "venue-quorum", Mutation::ReadsJoinLate),
    bug("opens-with-newest", "venue-upgrade", Mutation::OpensWithNewest),
    bug("rules-forgotten", "venue-upgrade", Mutation::RulesForgotten),
    bug("silence-supports", "venue-upgrade", Mutation::SilenceSupports),
    bug("session-exposed", "venue-local", Mutation::SessionExposed),
    bug("memory-of-one", "venue-memory", Mutation::MemoryOfOne),
    bug("memory-unbounded", "venue-memory-crashes", Mutation::MemoryUnbounded),
    bug("memory-untold", "venue-memory", Mutation::MemoryUntold),
    host_bug(
        "gate-follows-release",
        "venue-memory-members",
        Planted::Egress(InPipeline::GateFollowsRelease),
    ),
    bug("majority-of-few", "venue-five", Mutation::MajorityOfFew),
    bug("clock-trusted", "venue-grey", Mutation::ClockTrusted),
    bug("stall-ignored", "venue-grey", Mutation::StallIgnored),
    bug("drains-forever", "venue-grey", Mutation::DrainsForever),
    bug("probes-ignored", "venue-partial", Mutation::ProbesIgnored),
    bug("hands-over-to-equal", "venue-partial", Mutation::HandsOverToEqual),
    bug("waits-for-willing", "venue-partial", Mutation::WaitsForWilling),
    bug("one-probe-believed", "venue-partial", Mutation::OneProbeBelieved),
    bug("clients-ignored", "venue-partial", Mutation::ClientsIgnored),
    bug("failed-disk-counts", "venue-partial", Mutation::FailedDiskCounts),
    bug("removes-without-write", "venue-partial", Mutation::RemovesWithoutWrite),
    host_bug("standbys-unprobed", "venue-unreachable", Planted::StandbysUnprobed),
    host_bug("void-in-old-term", "venue-poison", Planted::VoidInOldTerm),
    host_bug("void-not-learnt", "venue-poison", Planted::VoidNotLearnt),
    host_bug("void-is-no-rollback", "venue-builds", Planted::VoidIsNoRollback),
    host_bug("rollback-untold", "venue-builds", Planted::RollbackUntold),
    bug("repair-skipped", "venue-diverge", Mutation::RepairSkipped),
    bug("old-copy-trusted", "venue-hardware", Mutation::OldCopyTrusted),
    bug("peers-forgotten", "venue-hardware", Mutation::PeersForgotten),
    bug("old-copy-stays-barred", "venue-hardware", Mutation::OldCopyStaysBarred),
    bug("transfer-unheld", "venue-hardware", Mutation::TransferUnheld),
    bug("commit-untold", "venue-hardware", Mutation::CommitUnreported),
    bug("never-scrubs", "venue-hardware", Mutation::NeverScrubs),
    bug("terms-reused", "venue-restore", Mutation::TermsReused),
    bug("older-history-serves", "venue-restore", Mutation::OlderServes),
    bug("opens-with-own-limits", "venue-quorum", Mutation::OpensWithOwnLimits),
    bug("own-lease-waited", "venue-quorum", Mutation::OwnLeaseWaited),
    bug("lease-unchecked", "venue-quorum", Mutation::LeaseUnchecked),
    bug("apply-before-commit", "venue-quorum", Mutation::AppliesBeforeCommit),
    archive_bug("archive-name-unsynced", "venue-quorum", InPipeline::ArchiveNameUnsynced),
    archive_bug("archive-repeats-block", "venue-quorum", InPipeline::ArchiveRepeatsBlock),
    archive_bug("archive-history-unchecked", "venue-restore", InPipeline::ArchiveHistoryUnchecked),
    archive_bug("archive-holds-nothing", "venue-held", InPipeline::ArchiveHoldsNothing),
    archive_bug("archive-gap-short", "venue-quorum", InPipeline::ArchiveGapShort),
    market_bug("revision-ignored", gavel_session::Mutation::RevisionIgnored),
    market_bug("change-unchecked", gavel_session::Mutation::ChangeUnchecked),
    market_bug("revoked-key-trades", gavel_session::Mutation::RevokedKeyTrades),
    market_bug("foreign-account-taken", gavel_session::Mutation::ForeignAccountTaken),
    market_bug("missed-day-goes-on", gavel_session::Mutation::MissedDayGoesOn),
    market_bug("calendar-ends-halt", gavel_session::Mutation::CalendarEndsHalt),
    market_bug("security-mark-ignored", gavel_session::Mutation::MarkIgnored),
    market_bug("bust-tells-buyer-only", gavel_session::Mutation::BustTellsBuyerOnly),
    market_bug("bust-keeps-positions", gavel_session::Mutation::BustKeepsPositions),
    host_bug(
        "feed-ahead-of-commit",
        "venue-feed-local",
        Planted::Feed(InPipeline::FeedAheadOfCommit),
    ),
    feed_bug("feed-shows-all-or-none", gavel_session::Mutation::FeedShowsAllOrNone),
    feed_bug("feed-keeps-replaced", gavel_session::Mutation::FeedKeepsReplaced),
    feed_bug("feed-hides-blocks", gavel_session::Mutation::FeedHidesBlocks),
    feed_bug("feed-omits-empty-cross", gavel_session::Mutation::FeedOmitsEmptyCross),
    feed_bug("feed-forgets-crosses", gavel_session::Mutation::FeedForgetsCrosses),
    feed_bug("feed-misses-midnight", gavel_session::Mutation::FeedMissesMidnight),
    host_bug(
        "quotes-outlive-leader",
        "venue-quotes",
        Planted::Session(gavel_session::Mutation::QuotesOutliveLeader),
    ),
    host_bug("cluster-lying-disk", "venue-disks", Planted::LyingDisk),
    host_bug("vote-not-synced", "venue-disks", Planted::VoteNotSynced),
    host_bug("vote-forgotten", "venue-disks", Planted::VoteForgotten),
    host_bug("generation-forgotten", "venue-anew", Planted::GenerationForgotten),
    host_bug("damage-cut", "venue-disks", Planted::DamageCut),
    host_bug("mark-ignored", "venue-disks", Planted::MarkIgnored),
    host_bug("bound-not-enforced", "venue-local", Planted::BoundNotEnforced),
    host_bug("orphan-applied", "venue-local", Planted::RestartIgnored),
    host_bug(
        "stores-skip-reports",
        "venue-hardware",
        Planted::Shadow(InPipeline::ReportsNotFetched),
    ),
    host_bug("stores-lose-trade", "venue-hardware", Planted::Shadow(InPipeline::FetchLosesTrade)),
];
