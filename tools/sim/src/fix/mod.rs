//! Three FIX gateways between firms' engines and production's machine. The gateways run
//! production's sessions, connections, links and drop copies.
//!
//! The cluster is one machine that keeps the promise of the acknowledgement rule `quorum`: a crash
//! loses only the newest requests, never a sent report. The `venue-` profiles test real clusters.
//!
//! Inputs -> outputs: a seed, a profile, an optional planted bug -> the first broken invariant.
//! Not here: sockets, TLS, passwords and the SDK, which tests of real processes cover.

mod binary;
mod cluster;
mod copies;
mod desk;
mod engine;
mod gateway;
#[path = "../../../drills/src/drill/fix_message.rs"]
mod message;
#[path = "../../../../engine/fix/src/tests/test_node.rs"]
mod node;
mod prices;
mod reader;
mod stores;
mod wire;
mod world;

pub(crate) use world::FAULTS;

use crate::shared::outcome::{Outcome, Setup, violation_of};
use gavel_fix::drop_copy::Stored;
use gavel_fix::{
    Instruments, LastTrade, Mutation, NodePrices, Now, PriceQuery, QuoteRequest, Recall, Report,
    Request,
};
use gavel_types::Nanos;

/// The faults of a run with FIX gateways.
#[derive(Debug)]
pub struct Profile {
    /// The name for `--profile`.
    pub name: &'static str,
    /// The description that `--list` prints.
    pub about: &'static str,
    /// Whether the node drops old reports. A firm may then miss reports, provided that it is told
    /// of the loss.
    loses_history: bool,
    /// Whether the drop copy covers several sessions, and further faults are aimed at it.
    harms_copies: bool,
    /// Whether the cluster is restored from backups.
    restores: bool,
    /// Whether the firms' clocks are wrong, and their days do not end with the venue's.
    skews_days: bool,
}

pub const PROFILES: &[Profile] = &[
    Profile {
        name: "fix",
        about: "three FIX gateways: deaths of gateways, primaries and hosts; pauses, resets",
        loses_history: false,
        harms_copies: false,
        restores: false,
        skews_days: false,
    },
    Profile {
        name: "fix-history",
        about: "the same faults, and a node that has lost a session's older reports",
        loses_history: true,
        harms_copies: false,
        restores: false,
        skews_days: false,
    },
    Profile {
        name: "fix-copies",
        about: "a drop copy of several sessions: takeovers, busts, lagging nodes, new disks",
        loses_history: false,
        harms_copies: true,
        restores: false,
        skews_days: false,
    },
    Profile {
        name: "fix-rollback",
        about: "the faults of fix, and restores from backups, which the firms must confirm",
        loses_history: false,
        harms_copies: false,
        restores: true,
        skews_days: false,
    },
    Profile {
        name: "fix-days",
        about: "the faults of fix, and engines whose day ends early, late, halfway or never",
        loses_history: false,
        harms_copies: false,
        restores: false,
        skews_days: true,
    },
];

/// A bug's name for `--mutate`, and the bug.
pub type Bug = (&'static str, Mutation);

pub const BUGS: &[Bug] = &[
    ("fix-memo-counts-as-order", Mutation::MemoCountsAsOrder),
    ("fix-order-not-counted", Mutation::OrderNotCounted),
    ("fix-takeover-ignored", Mutation::TakeoverIgnored),
    ("fix-reset-drops-reports", Mutation::ResetDropsReports),
    ("fix-days-logout-is-proof", Mutation::LogoutIsProof),
    ("fix-days-doubt-ignored", Mutation::DoubtIgnored),
    ("fix-reset-forgotten", Mutation::ResetForgotten),
    ("fix-avg-px-forgotten", Mutation::AvgPxForgotten),
    ("fix-search-stops-early", Mutation::SearchStopsEarly),
    ("fix-gap-fill-overtakes", Mutation::GapFillOvertakes),
    ("fix-resend-waits-for-gap", Mutation::ResendWaitsForGap),
    ("fix-poss-resend-entered", Mutation::PossResendEntered),
    ("fix-link-reports-unsorted", Mutation::ReportsUnsorted),
    ("fix-link-missing-ignored", Mutation::MissingIgnored),
    ("fix-skipped-prices-forgotten", Mutation::SkippedPricesForgotten),
    ("fix-rollback-ignored", Mutation::RollbackIgnored),
    ("fix-rollback-followed", Mutation::FollowerMixesHistories),
    ("fix-copy-bust-not-recalled", Mutation::BustNotRecalled),
    ("fix-copy-unflagged", Mutation::CopyUnflagged),
    ("fix-copy-repeats-fill", Mutation::CopyRepeatsFill),
    ("fix-copy-lacks-order", Mutation::CopyLacksOrder),
    ("fix-copy-skips-rest-of-record", Mutation::CopySkipsRestOfRecord),
    ("fix-copy-repeats-start-of-record", Mutation::CopyRepeatsStartOfRecord),
    ("fix-copy-trusts-laggard", Mutation::CopyTrustsLaggard),
    ("fix-copy-busts-unsorted", Mutation::CopyBustsUnsorted),
    ("fix-copy-trusts-short-page", Mutation::CopyTrustsShortPage),
];

/// The name of the profile in which the checkers find a bug.
pub(crate) fn profile_of((name, _): &Bug) -> &'static str {
    if name.starts_with("fix-copy-") {
        "fix-copies"
    } else if name.starts_with("fix-rollback-") {
        "fix-rollback"
    } else if name.starts_with("fix-days-") {
        "fix-days"
    } else {
        "fix"
    }
}

const MS: u64 = 1_000_000;
/// 2026-06-21 12:00:00 UTC.
const START_UTC_NS: u64 = 1_782_043_200_000 * MS;
const GATEWAYS: usize = 3;

/// Two firms trade with each other, and the third FIX session is a drop copy.
const SESSIONS: usize = 3;
const DROP_COPY: usize = 2;
/// The index of the session of a client that trades over the binary protocol.
const BINARY_CLIENT: usize = SESSIONS;

fn now_at(utc: Nanos) -> Now {
    Now { mono: Nanos(utc.0 - START_UTC_NS), utc }
}

pub(crate) fn run(setup: &Setup, profile: &Profile, mutation: Option<Mutation>) -> Outcome {
    let mut world = world::World::new(setup, profile, mutation);
    let violation = violation_of(|| world.run());
    Outcome { violation, ..world.outcome() }
}
