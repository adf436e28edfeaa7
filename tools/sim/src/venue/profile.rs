//! The profiles of a venue: its size, acknowledgement rule and faults.
//!
//! Invariants: a profile's faults stay within what its rule tolerates, unless it says otherwise.
//! Not here: what a fault does (fault_schedule.rs).

use super::fault_schedule::Class;
use gavel_contract::CopyRule;

/// The size, rule and faults of a venue's run.
#[derive(Clone, Copy, Debug)]
pub struct Profile {
    /// The name for `--profile`.
    pub name: &'static str,
    /// The description that `--list` prints.
    pub about: &'static str,
    /// The number of founding nodes.
    pub(super) voters: usize,
    /// The rule that the cluster begins with; operators choose no weaker one.
    pub(super) rule: CopyRule,
    pub(super) faults: &'static [Class],
    /// The peers' datagrams bypass the kernel, so appends go as datagrams.
    pub(super) bypasses: bool,
}

const COMMON: &[Class] =
    &[Class::Single, Class::Correlated, Class::ClientLoss, Class::DiskLoss, Class::Settings];

/// The first profile. The others name only what they change in it.
const QUORUM: Profile = Profile {
    name: "venue-quorum",
    about: "three production nodes: any faults together, one disk lost or damaged at a time",
    voters: 3,
    rule: CopyRule::QUORUM,
    faults: COMMON,
    bypasses: false,
};

pub const PROFILES: &[Profile] = &[
    QUORUM,
    Profile { name: "venue-five", about: "the same with five nodes", voters: 5, ..QUORUM },
    Profile {
        name: "venue-held",
        about: "the rule held: one fault at a time, no disk lost",
        rule: CopyRule::HELD,
        faults: &[Class::Single, Class::ClientLoss],
        ..QUORUM
    },
    Profile {
        name: "venue-local",
        about: "the rule local: any faults together, no disk lost; clients must hear of each loss",
        rule: CopyRule::LOCAL,
        faults: &[Class::Single, Class::Correlated],
        ..QUORUM
    },
    Profile {
        name: "venue-members",
        about: "as venue-quorum, while members join, leave, change roles and are destroyed",
        faults: &[Class::Single, Class::Correlated, Class::DiskLoss, Class::Members],
        ..QUORUM
    },
    Profile {
        name: "venue-diverge",
        about: "one fault at a time; executors and shadows go wrong, and must be rebuilt",
        faults: &[Class::Single, Class::Divergence],
        ..QUORUM
    },
    Profile {
        name: "venue-grey",
        about: "the primary's disk stalls or its clock jumps by a day; it must be replaced",
        faults: &[Class::Grey],
        ..QUORUM
    },
    Profile {
        name: "venue-partial",
        about: "members fail single duties; the lead must move exactly if another is healthier",
        faults: &[Class::Partial],
        ..QUORUM
    },
    Profile {
        name: "venue-unreachable",
        about: "nobody reaches a standby's order address; the lead must move to the other",
        faults: &[Class::Unreachable],
        ..QUORUM
    },
    Profile {
        name: "venue-poison",
        about: "faults of single members, and poison records that an operator voids",
        faults: &[Class::Single, Class::Poison],
        ..QUORUM
    },
    Profile {
        name: "venue-builds",
        about: "the same, but only some members have the bug; clients must hear of each loss",
        faults: &[Class::Single, Class::Builds],
        ..QUORUM
    },
    Profile {
        name: "venue-upgrade",
        about: "as venue-quorum, while members get newer matching rules one by one",
        faults: &[Class::Single, Class::Correlated, Class::DiskLoss, Class::Upgrade],
        ..QUORUM
    },
    Profile {
        name: "venue-hardware",
        about: "one fault at a time: old images, lost writes, rot, slow transfers, paused machines",
        faults: &[Class::Single, Class::Hardware],
        ..QUORUM
    },
    Profile {
        name: "venue-restore",
        about: "one fault at a time: a backup is restored again and again, and old members return",
        faults: &[Class::Single, Class::Restore],
        ..QUORUM
    },
    Profile {
        name: "venue-calm",
        about: "no faults but lost and late datagrams",
        faults: &[],
        ..QUORUM
    },
    Profile {
        name: "venue-disks",
        about: "one fault at a time: misdirected writes and lost log tails must be noticed",
        faults: &[Class::Single, Class::Damage],
        ..QUORUM
    },
    Profile {
        name: "venue-cascades",
        about: "faults that hit a handover, an election or a change of members",
        faults: &[Class::Single, Class::Correlated, Class::Members, Class::Cascade],
        ..QUORUM
    },
    Profile {
        name: "venue-anew",
        about: "one fault at a time: a new cluster is founded from a member that lags",
        faults: &[Class::Single, Class::Anew],
        ..QUORUM
    },
    Profile {
        name: "venue-stopped",
        about: "beyond the model: hosts stop with all their clocks; the rule held",
        rule: CopyRule::HELD,
        faults: &[Class::Single, Class::Freeze],
        ..QUORUM
    },
    Profile {
        name: "venue-stopped-local",
        about: "the same with the rule local",
        rule: CopyRule::LOCAL,
        faults: &[Class::Single, Class::Correlated, Class::Freeze],
        ..QUORUM
    },
    Profile {
        name: "venue-clocks",
        about: "beyond the model: the clocks that measure leases jump",
        faults: &[Class::Single, Class::Correlated, Class::ClockJump],
        ..QUORUM
    },
    Profile {
        name: "venue-operators",
        about: "as venue-quorum, while instruments, firms and keys change and trades are busted",
        faults: &[
            Class::Single,
            Class::Correlated,
            Class::ClientLoss,
            Class::DiskLoss,
            Class::Operators,
        ],
        ..QUORUM
    },
    Profile {
        name: "venue-operators-local",
        about: "the same with the rule local, and no disk lost",
        rule: CopyRule::LOCAL,
        faults: &[Class::Single, Class::Correlated, Class::Operators],
        ..QUORUM
    },
    Profile {
        name: "venue-feed",
        about: "as venue-operators, with a feed, all kinds of orders, and a subscriber on lossy lines",
        faults: &[Class::Single, Class::Correlated, Class::DiskLoss, Class::Operators, Class::Feed],
        ..QUORUM
    },
    Profile {
        name: "venue-feed-local",
        about: "the same with the rule local: nothing that is rolled back may have been published",
        rule: CopyRule::LOCAL,
        faults: &[Class::Single, Class::Correlated, Class::Operators, Class::Feed],
        ..QUORUM
    },
    Profile {
        name: "venue-feed-upgrade",
        about: "as venue-feed, while members go from version 4 of the rules to the newest",
        faults: &[Class::Single, Class::Correlated, Class::Operators, Class::Feed, Class::Upgrade],
        ..QUORUM
    },
    Profile {
        name: "venue-products",
        about: "as venue-feed, with tick tables, signed prices, contracts and auction orders",
        faults: &[
            Class::Single,
            Class::Correlated,
            Class::DiskLoss,
            Class::Operators,
            Class::Feed,
            Class::Products,
        ],
        ..QUORUM
    },
    Profile {
        name: "venue-ledger",
        about: "as venue-feed, with funded instruments, fees, transfers and their repeats",
        faults: &[
            Class::Single,
            Class::Correlated,
            Class::DiskLoss,
            Class::Operators,
            Class::Feed,
            Class::Ledger,
        ],
        ..QUORUM
    },
    Profile {
        name: "venue-shipped",
        about: "any faults together, one disk lost at a time, with a node's default timings",
        faults: &[
            Class::Single,
            Class::Correlated,
            Class::ClientLoss,
            Class::DiskLoss,
            Class::Shipped,
        ],
        ..QUORUM
    },
    Profile {
        name: "venue-memory",
        about: "the rule memory: one fault at a time, and nothing may be lost",
        rule: CopyRule::MEMORY,
        faults: &[Class::Single, Class::ClientLoss],
        ..QUORUM
    },
    Profile {
        name: "venue-memory-crashes",
        about: "the same with any faults together, and a feed; clients must hear of each loss",
        rule: CopyRule::MEMORY,
        faults: &[Class::Single, Class::Correlated, Class::Blackout, Class::Operators, Class::Feed],
        ..QUORUM
    },
    Profile {
        name: "venue-memory-members",
        about: "the rule memory with any faults together, while members join, leave and change roles",
        rule: CopyRule::MEMORY,
        faults: &[Class::Single, Class::Correlated, Class::Members],
        ..QUORUM
    },
    Profile {
        name: "venue-bypass",
        about: "as venue-quorum, with appends as datagrams that are lost, doubled and reordered",
        bypasses: true,
        ..QUORUM
    },
    Profile {
        name: "venue-bypass-local",
        about: "the same with the rule local, and no disk lost",
        rule: CopyRule::LOCAL,
        faults: &[Class::Single, Class::Correlated],
        bypasses: true,
        ..QUORUM
    },
    Profile {
        name: "venue-quotes",
        about: "as venue-feed, with mass quotes and market-maker protection",
        faults: &[
            Class::Single,
            Class::Correlated,
            Class::ClientLoss,
            Class::Operators,
            Class::Feed,
            Class::Quotes,
        ],
        ..QUORUM
    },
    Profile {
        name: "venue-quotes-local",
        about: "the same with the rule local",
        rule: CopyRule::LOCAL,
        faults: &[Class::Single, Class::Correlated, Class::Operators, Class::Feed, Class::Quotes],
        ..QUORUM
    },
];

impl Profile {
    pub(super) fn has(&self, class: Class) -> bool {
        self.faults.contains(&class)
    }

    /// True if the faults can undo acknowledged orders.
    pub(super) fn may_roll_back(&self) -> bool {
        let loses_memories = self.rule == CopyRule::MEMORY && self.has(Class::Correlated);
        self.rule == CopyRule::LOCAL || loses_memories || self.may_undo_commits()
    }

    /// True if a new history may lack committed records that a member has applied.
    pub(super) fn may_undo_commits(&self) -> bool {
        self.has(Class::Restore) || self.has(Class::Anew) || self.has(Class::Builds)
    }
}
