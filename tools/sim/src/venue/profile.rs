//! The kinds of venue, their fault budgets, and the bugs that show in each.
//!
//! Invariants: every budget is within what the profile's acknowledgement rule promises.
//! Not here: what a fault does (weather.rs).

use super::weather::Class;
use gavel_contract::CopyRule;
use gavel_replication::Mutation;

/// A kind of venue.
#[derive(Clone, Copy, Debug)]
pub struct Profile {
    /// Its name on the command line.
    pub name: &'static str,
    /// What it is for, and its fault budget.
    pub about: &'static str,
    /// Nodes that found the cluster.
    pub(super) voters: usize,
    /// The rule that the cluster begins with; operators choose no weaker one.
    pub(super) rule: CopyRule,
    pub(super) faults: &'static [Class],
}

const COMMON: &[Class] =
    &[Class::Single, Class::Correlated, Class::ClientLoss, Class::DiskLoss, Class::Settings];

/// All of them.
pub const PROFILES: &[Profile] = &[
    Profile {
        name: "venue-quorum",
        about: "three production nodes: any faults together, one disk lost or damaged at a time",
        voters: 3,
        rule: CopyRule::QUORUM,
        faults: COMMON,
    },
    Profile {
        name: "venue-five",
        about: "the same with five nodes",
        voters: 5,
        rule: CopyRule::QUORUM,
        faults: COMMON,
    },
    Profile {
        name: "venue-held",
        about: "the rule held: one fault at a time, no disk lost",
        voters: 3,
        rule: CopyRule::HELD,
        faults: &[Class::Single, Class::ClientLoss],
    },
    Profile {
        name: "venue-local",
        about: "the rule local: any faults together, no disk lost; clients must hear of each loss",
        voters: 3,
        rule: CopyRule::LOCAL,
        faults: &[Class::Single, Class::Correlated],
    },
    Profile {
        name: "venue-members",
        about: "as venue-quorum, while members join, leave, change roles and are destroyed",
        voters: 3,
        rule: CopyRule::QUORUM,
        faults: &[Class::Single, Class::Correlated, Class::DiskLoss, Class::Members],
    },
    Profile {
        name: "venue-diverge",
        about: "one fault at a time; executors and shadows go wrong, and must be rebuilt",
        voters: 3,
        rule: CopyRule::QUORUM,
        faults: &[Class::Single, Class::Divergence],
    },
    Profile {
        name: "venue-grey",
        about: "the primary's disk stalls or its clock jumps by a day; it must be replaced",
        voters: 3,
        rule: CopyRule::QUORUM,
        faults: &[Class::Grey],
    },
    Profile {
        name: "venue-upgrade",
        about: "as venue-quorum, while members get newer matching rules one by one",
        voters: 3,
        rule: CopyRule::QUORUM,
        faults: &[Class::Single, Class::Correlated, Class::DiskLoss, Class::Upgrade],
    },
    Profile {
        name: "venue-hardware",
        about: "one fault at a time: old images, lost writes, rot, slow transfers, paused machines",
        voters: 3,
        rule: CopyRule::QUORUM,
        faults: &[Class::Single, Class::Hardware],
    },
    Profile {
        name: "venue-restore",
        about: "one fault at a time: a backup is restored again and again, and old members return",
        voters: 3,
        rule: CopyRule::QUORUM,
        faults: &[Class::Single, Class::Restore],
    },
];

/// A bug of the replicator that can be planted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bug {
    /// Its name on the command line.
    pub name: &'static str,
    /// The profile in which it shows.
    pub profile: &'static str,
    pub(super) mutation: Mutation,
}

const fn bug(name: &'static str, profile: &'static str, mutation: Mutation) -> Bug {
    Bug { name, profile, mutation }
}

/// All of them.
pub const BUGS: &[Bug] = &[
    bug("sends-before-vote", "venue-quorum", Mutation::SendsBeforeVote),
    bug("lease-voided-late", "venue-quorum", Mutation::LeaseVoidedLate),
    bug("founds-alone", "venue-quorum", Mutation::FoundsAlone),
    bug("serves-alone", "venue-quorum", Mutation::ServesAlone),
    bug("members-not-kept", "venue-quorum", Mutation::MembersNotKept),
    bug("one-copy-less", "venue-quorum", Mutation::OneCopyLess),
    bug("cut-without-archive", "venue-local", Mutation::TailNotArchived),
    bug("rule-before-commit", "venue-local", Mutation::RuleBeforeCommit),
    bug("exposure-unwritten", "venue-local", Mutation::ExposureUnwritten),
    bug("starts-inherited", "venue-five", Mutation::StartsInherited),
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
    bug("majority-of-few", "venue-five", Mutation::MajorityOfFew),
    bug("clock-trusted", "venue-grey", Mutation::ClockTrusted),
    bug("stall-ignored", "venue-grey", Mutation::StallIgnored),
    bug("drains-forever", "venue-grey", Mutation::DrainsForever),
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
];
