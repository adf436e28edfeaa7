//! Three FIX gateways with production's sessions, between firms' engines and production's machine.
//!
//! The cluster is reduced to what the rule `quorum` promises: a request is in the log or is lost
//! with all after it, and no report is taken back. The venue's world tests that promise.
//!
//! Inputs -> outputs: a seed, a profile, an optional planted bug -> the first broken invariant.
//! Not here: sockets, TLS, passwords and the SDK, which tests of real processes cover.

mod desk;
mod engine;
mod gateway;
mod node;
mod wire;
mod world;

pub(crate) use world::FAULTS;

use crate::shared::outcome::{Outcome, Setup, violation_of};
use gavel_fix::Mutation;

/// The faults of a run with FIX gateways.
#[derive(Debug)]
pub struct Profile {
    /// The name for `--profile`.
    pub name: &'static str,
    /// The description that `--list` prints.
    pub about: &'static str,
    /// The node drops old reports, so a firm may miss some if it is told.
    loses_history: bool,
}

pub const PROFILES: &[Profile] = &[
    Profile {
        name: "fix",
        about: "three FIX gateways: deaths of gateways, primaries and hosts; pauses, resets",
        loses_history: false,
    },
    Profile {
        name: "fix-history",
        about: "the same faults, and a node that has lost a session's older reports",
        loses_history: true,
    },
];

/// A bug's name for `--mutate`, and the bug.
pub type Bug = (&'static str, Mutation);

pub const BUGS: &[Bug] = &[
    ("fix-memo-counts-as-order", Mutation::MemoCountsAsOrder),
    ("fix-order-not-counted", Mutation::OrderNotCounted),
    ("fix-takeover-ignored", Mutation::TakeoverIgnored),
    ("fix-reset-drops-reports", Mutation::ResetDropsReports),
    ("fix-reset-forgotten", Mutation::ResetForgotten),
    ("fix-avg-px-forgotten", Mutation::AvgPxForgotten),
    ("fix-search-stops-early", Mutation::SearchStopsEarly),
    ("fix-gap-fill-overtakes", Mutation::GapFillOvertakes),
    ("fix-resend-waits-for-gap", Mutation::ResendWaitsForGap),
    ("fix-poss-resend-entered", Mutation::PossResendEntered),
];

const MS: u64 = 1_000_000;

/// Two firms trade with each other, and the third session is a drop copy of the first.
const SESSIONS: usize = 3;
const DROP_COPY: usize = 2;

pub(crate) fn run(setup: &Setup, profile: &Profile, mutation: Option<Mutation>) -> Outcome {
    let mut world = world::World::new(setup, profile, mutation);
    let violation = violation_of(|| world.run());
    Outcome { violation, ..world.outcome() }
}
