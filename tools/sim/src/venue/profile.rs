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
}

const COMMON: &[Class] =
    &[Class::Single, Class::Correlated, Class::ClientLoss, Class::DiskLoss, Class::Settings];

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
    Profile {
        name: "venue-calm",
        about: "no faults but lost and late datagrams",
        voters: 3,
        rule: CopyRule::QUORUM,
        faults: &[],
    },
    Profile {
        name: "venue-disks",
        about: "one fault at a time: misdirected writes and lost log tails must be noticed",
        voters: 3,
        rule: CopyRule::QUORUM,
        faults: &[Class::Single, Class::Damage],
    },
    Profile {
        name: "venue-cascades",
        about: "faults that hit a handover, an election or a change of members",
        voters: 3,
        rule: CopyRule::QUORUM,
        faults: &[Class::Single, Class::Correlated, Class::Members, Class::Cascade],
    },
    Profile {
        name: "venue-anew",
        about: "one fault at a time: a new cluster is founded from a member that lags",
        voters: 3,
        rule: CopyRule::QUORUM,
        faults: &[Class::Single, Class::Anew],
    },
    Profile {
        name: "venue-stopped",
        about: "beyond the model: hosts stop with all their clocks; the rule held",
        voters: 3,
        rule: CopyRule::HELD,
        faults: &[Class::Single, Class::Freeze],
    },
    Profile {
        name: "venue-stopped-local",
        about: "the same with the rule local",
        voters: 3,
        rule: CopyRule::LOCAL,
        faults: &[Class::Single, Class::Correlated, Class::Freeze],
    },
    Profile {
        name: "venue-clocks",
        about: "beyond the model: the clocks that measure leases jump",
        voters: 3,
        rule: CopyRule::QUORUM,
        faults: &[Class::Single, Class::Correlated, Class::ClockJump],
    },
    Profile {
        name: "venue-operators",
        about: "as venue-quorum, while instruments, firms and keys change and trades are busted",
        voters: 3,
        rule: CopyRule::QUORUM,
        faults: &[
            Class::Single,
            Class::Correlated,
            Class::ClientLoss,
            Class::DiskLoss,
            Class::Operators,
        ],
    },
    Profile {
        name: "venue-operators-local",
        about: "the same with the rule local, and no disk lost",
        voters: 3,
        rule: CopyRule::LOCAL,
        faults: &[Class::Single, Class::Correlated, Class::Operators],
    },
    Profile {
        name: "venue-feed",
        about: "as venue-operators, with a feed, all kinds of orders, and a subscriber on lossy lines",
        voters: 3,
        rule: CopyRule::QUORUM,
        faults: &[Class::Single, Class::Correlated, Class::DiskLoss, Class::Operators, Class::Feed],
    },
    Profile {
        name: "venue-feed-local",
        about: "the same with the rule local: nothing that is rolled back may have been published",
        voters: 3,
        rule: CopyRule::LOCAL,
        faults: &[Class::Single, Class::Correlated, Class::Operators, Class::Feed],
    },
    Profile {
        name: "venue-feed-upgrade",
        about: "as venue-feed, while members go from version 4 of the rules to the newest",
        voters: 3,
        rule: CopyRule::QUORUM,
        faults: &[Class::Single, Class::Correlated, Class::Operators, Class::Feed, Class::Upgrade],
    },
    Profile {
        name: "venue-shipped",
        about: "any faults together, one disk lost at a time, with a node's default timings",
        voters: 3,
        rule: CopyRule::QUORUM,
        faults: &[
            Class::Single,
            Class::Correlated,
            Class::ClientLoss,
            Class::DiskLoss,
            Class::Shipped,
        ],
    },
];

impl Profile {
    pub(super) fn has(&self, class: Class) -> bool {
        self.faults.contains(&class)
    }

    /// True if the cluster may be founded again from one member's log.
    pub(super) fn restores(&self) -> bool {
        self.has(Class::Restore) || self.has(Class::Anew)
    }
}
