//! The rule of acknowledgement: how many members of a cluster must have an order before its report
//! may leave.
//!
//! | name     | on disks   | in memory  |
//! |----------|------------|------------|
//! | `memory` | 0          | a majority |
//! | `local`  | 1          | 1          |
//! | `held`   | 1          | a majority |
//! | `quorum` | a majority | a majority |
//!
//! Inputs -> outputs: a rule's text or log record <-> [`CopyRule`]; a rule and the number of voters
//! -> the named rule whose guarantees it gives, or why it can never be met.
//! Invariants: a rule has the guarantees of the strongest named rule that it implies (SAFETY 6).
//! Not here: tracking the members' progress and releasing reports (gavel-replication).

use core::fmt::{Display, Formatter};
use core::str::FromStr;
use gavel_types::{AckRule, Index, SetAck};

/// A required number of members.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Copies {
    /// More than half of the voters.
    Majority,
    /// A fixed number. It is 0 only in [`CopyRule::MEMORY`].
    Of(u8),
}

impl Copies {
    /// The required number in a cluster with `voters` voters.
    #[must_use]
    #[inline]
    pub const fn among(self, voters: usize) -> usize {
        match self {
            Self::Majority => voters / 2 + 1,
            Self::Of(count) => count as usize,
        }
    }
}

/// How many members must have an order before its report may leave.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct CopyRule {
    /// Members that must have the order on disk.
    pub durable: Copies,
    /// Members that must have received the order, including those that have it on disk.
    pub held: Copies,
}

/// An acknowledgement rule and the log record that set it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct CopyRuleAt {
    /// The record's index; 0 for the rule from the configuration.
    pub index: Index,
    pub rule: CopyRule,
}

/// Why a rule is invalid, or cannot be met.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BadCopyRule {
    /// The text is neither a rule's name nor two counts.
    Form,
    /// The `durable` count is 0.
    NoDisk,
    /// The `held` count is less than the `durable` count.
    FewerHeld { durable: u8, held: u8 },
    /// The rule needs more members than there are voters.
    TooMany { asked: usize, voters: usize },
}

impl CopyRule {
    /// Received by a majority.
    pub const MEMORY: Self = Self { durable: Copies::Of(0), held: Copies::Majority };
    /// Durable on the primary.
    pub const LOCAL: Self = Self { durable: Copies::Of(1), held: Copies::Of(1) };
    /// Durable on one node, received by a majority.
    pub const HELD: Self = Self { durable: Copies::Of(1), held: Copies::Majority };
    /// Durable on a majority.
    pub const QUORUM: Self = Self { durable: Copies::Majority, held: Copies::Majority };

    /// The strongest named rule whose guarantees this rule gives with `voters` voters. SAFETY 6: a
    /// rule that needs fewer members than a majority is `local` in all respects. `memory` counts
    /// as `local` too: it has the same bounds, and its clients hear of a loss in the same way.
    /// A lone voter always waits for its disk.
    #[must_use]
    #[inline]
    pub const fn promise(self, voters: usize) -> AckRule {
        let majority = Copies::Majority.among(voters);
        if self.durable.among(voters) >= majority || voters == 1 {
            AckRule::Quorum
        } else if self.held.among(voters) >= majority && self.durable.among(voters) > 0 {
            AckRule::Held
        } else {
            AckRule::Local
        }
    }

    /// True if this rule needs fewer copies than `other`, on disk or in memory, with `voters`
    /// voters.
    #[must_use]
    pub const fn is_weaker_than(self, other: Self, voters: usize) -> bool {
        self.durable.among(voters) < other.durable.among(voters)
            || self.held.among(voters) < other.held.among(voters)
    }

    /// Checks that the rule can be met with `voters` voters.
    ///
    /// # Errors
    /// [`BadCopyRule::TooMany`].
    pub const fn check(self, voters: usize) -> Result<(), BadCopyRule> {
        // A durable copy also counts as held, so `held` is at least `durable`.
        let durable = self.durable.among(voters);
        let held = self.held.among(voters);
        let asked = if durable > held { durable } else { held };
        if asked > voters { Err(BadCopyRule::TooMany { asked, voters }) } else { Ok(()) }
    }

    /// Makes a rule from two counts.
    ///
    /// # Errors
    /// [`BadCopyRule`] if `durable` is 0 or greater than `held`.
    pub const fn of(durable: u8, held: u8) -> Result<Self, BadCopyRule> {
        if durable == 0 {
            Err(BadCopyRule::NoDisk)
        } else if held < durable {
            Err(BadCopyRule::FewerHeld { durable, held })
        } else {
            Ok(Self { durable: Copies::Of(durable), held: Copies::Of(held) })
        }
    }
}

impl From<AckRule> for CopyRule {
    fn from(rule: AckRule) -> Self {
        match rule {
            AckRule::Local => Self::LOCAL,
            AckRule::Held => Self::HELD,
            AckRule::Quorum => Self::QUORUM,
        }
    }
}

/// How the log spells [`CopyRule::MEMORY`], because a count of 0 means a majority there.
const SET_MEMORY: SetAck = SetAck { durable: u8::MAX, held: 0, reserved: [0; 6] };

impl From<SetAck> for CopyRule {
    fn from(body: SetAck) -> Self {
        if body == SET_MEMORY {
            return Self::MEMORY;
        }
        let copies = |count| if count == 0 { Copies::Majority } else { Copies::Of(count) };
        Self { durable: copies(body.durable), held: copies(body.held) }
    }
}

impl From<CopyRule> for SetAck {
    fn from(rule: CopyRule) -> Self {
        if rule == CopyRule::MEMORY {
            return SET_MEMORY;
        }
        let count = |copies| match copies {
            Copies::Majority => 0,
            Copies::Of(count) => count,
        };
        Self { durable: count(rule.durable), held: count(rule.held), reserved: [0; 6] }
    }
}

/// The named rules.
const NAMES: [(&str, CopyRule); 4] = [
    ("memory", CopyRule::MEMORY),
    ("local", CopyRule::LOCAL),
    ("held", CopyRule::HELD),
    ("quorum", CopyRule::QUORUM),
];

impl Display for Copies {
    fn fmt(&self, f: &mut Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::Majority => f.write_str("majority"),
            Self::Of(count) => count.fmt(f),
        }
    }
}

impl Display for CopyRule {
    fn fmt(&self, f: &mut Formatter<'_>) -> core::fmt::Result {
        match NAMES.into_iter().find(|(_, rule)| rule == self) {
            Some((name, _)) => f.pad(name),
            None => write!(f, "durable={},held={}", self.durable, self.held),
        }
    }
}

impl FromStr for CopyRule {
    type Err = BadCopyRule;

    fn from_str(text: &str) -> Result<Self, BadCopyRule> {
        if let Some((_, rule)) = NAMES.into_iter().find(|(name, _)| *name == text) {
            return Ok(rule);
        }
        let (durable, held) = text.split_once(',').ok_or(BadCopyRule::Form)?;
        let count = |part: &str, key: &str| {
            let (name, count) = part.split_once('=')?;
            if name.trim() == key { count.trim().parse::<u8>().ok() } else { None }
        };
        match (count(durable, "durable"), count(held, "held")) {
            (Some(durable), Some(held)) => Self::of(durable, held),
            _ => Err(BadCopyRule::Form),
        }
    }
}

impl Display for BadCopyRule {
    fn fmt(&self, f: &mut Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::Form => f.write_str(
                "Choose quorum, held or local, or say how many members must have an order: \
                 durable=2,held=3. The rule memory waits for no disk",
            ),
            Self::NoDisk => f.write_str(
                "With durable=0 a report would leave before its order is on any disk: write \
                 durable=1 at least, or choose memory",
            ),
            Self::FewerHeld { durable, held } => write!(
                f,
                "held={held} is less than durable={durable}, but a durable copy also counts as \
                 held: write held={durable} at least"
            ),
            Self::TooMany { asked, voters } => write!(
                f,
                "{asked} members are asked for, and {voters} vote: no report would ever leave. \
                 Write {voters} at most"
            ),
        }
    }
}

impl core::error::Error for BadCopyRule {}

#[cfg(test)]
mod tests {
    extern crate std;

    use super::*;
    use std::string::ToString;

    #[test]
    fn a_rule_round_trips_through_text_and_log_record() {
        for text in ["memory", "local", "held", "quorum", "durable=2,held=3", "durable=1,held=1"] {
            let rule: CopyRule = text.parse().unwrap();
            // One copy on a disk and one in memory is what `local` means.
            let text = if text == "durable=1,held=1" { "local" } else { text };
            assert_eq!(rule.to_string(), text);
            assert_eq!(CopyRule::from(SetAck::from(rule)), rule);
        }
        assert_eq!("durable = 2, held = 2".parse(), CopyRule::of(2, 2));
    }

    #[test]
    fn an_invalid_rule_gives_an_error_that_suggests_a_fix() {
        for (text, part) in [
            ("all", "Choose quorum, held or local"),
            ("", "Choose quorum"),
            ("durable=2", "Choose quorum"),
            ("held=2,durable=1", "Choose quorum"),
            ("durable=-1,held=1", "Choose quorum"),
            ("durable=256,held=256", "Choose quorum"),
            ("durable=0,held=2", "durable=1 at least"),
            ("durable=3,held=2", "held=3 at least"),
        ] {
            let why = text.parse::<CopyRule>().unwrap_err().to_string();
            assert!(why.contains(part), "{text:?}: {why}");
        }
        let why = CopyRule::of(2, 4).unwrap().check(3).unwrap_err();
        assert_eq!(why, BadCopyRule::TooMany { asked: 4, voters: 3 });
        assert!(why.to_string().contains("3 at most"));
        assert_eq!(CopyRule::of(3, 3).unwrap().check(3), Ok(()));
    }

    // SAFETY 6: a rule's guarantees depend on whether it needs a majority of all voters.
    #[test]
    fn a_rules_guarantee_depends_on_whether_it_needs_a_majority() {
        let of = |durable, held| CopyRule::of(durable, held).unwrap();
        for (rule, voters, promise) in [
            (CopyRule::MEMORY, 3, AckRule::Local),
            (CopyRule::LOCAL, 3, AckRule::Local),
            (CopyRule::HELD, 5, AckRule::Held),
            (CopyRule::QUORUM, 7, AckRule::Quorum),
            (of(1, 2), 3, AckRule::Held),
            (of(2, 2), 3, AckRule::Quorum),
            (of(2, 2), 5, AckRule::Local),
            (of(2, 3), 5, AckRule::Held),
            (of(4, 5), 5, AckRule::Quorum),
            // Half of four is no majority.
            (of(2, 2), 4, AckRule::Local),
        ] {
            assert_eq!(rule.promise(voters), promise, "{rule} of {voters}");
        }
        assert!(of(2, 2).is_weaker_than(CopyRule::QUORUM, 5));
        assert!(!of(2, 2).is_weaker_than(CopyRule::QUORUM, 3));
        assert!(CopyRule::QUORUM.is_weaker_than(of(1, 3), 3), "it asks for fewer in memory");
    }

    #[test]
    fn a_lone_voter_does_not_acknowledge_from_memory() {
        assert_eq!(
            [1, 2].map(|it| CopyRule::MEMORY.promise(it)),
            [AckRule::Quorum, AckRule::Local]
        );
    }
}
