//! The checkers find planted bugs. `cargo xtask sim --mutate all` searches for every one.

use clap::ValueEnum;
use gavel_sim::shared::mutation::Mutation;
use gavel_sim::shared::outcome::ASSERTION;
use gavel_sim::{Bug, Trial, directory, fix, venue};

/// Runs up to 100 seeds from `first`, and returns the first checker that finds the bug.
fn find(bug: Bug, first: u64) -> &'static str {
    find_by(bug, first, |checker| checker != ASSERTION)
}

/// As [`find`], but only the checkers that `counts` accepts count.
fn find_by(bug: Bug, first: u64, counts: fn(&str) -> bool) -> &'static str {
    let run = |seed| Trial { bug: Some(bug), ..Trial::new(bug.kind(), seed) }.run().violation;
    let mut found = (first..first + 100).filter_map(|seed| Some((seed, run(seed)?.checker)));
    let found = found.find(|(_, checker)| counts(checker));
    let (seed, checker) = found.unwrap_or_else(|| panic!("{} is not found", bug.name()));
    println!("{:<28} seed {seed:>3}  {checker}", bug.name());
    checker
}

/// For bugs that early seeds miss, the first seed that finds each. A stale entry only makes the
/// search longer.
const FIRST_SEEDS: &[(&str, u64)] = &[
    ("archive-gap-short", 15),
    ("archive-holds-nothing", 43),
    ("commit-untold", 6),
    ("compacts-own-revision", 3),
    ("failed-disk-counts", 3),
    ("file-sync-retried", 4),
    ("fix-avg-px-forgotten", 17),
    ("fix-memo-counts-as-order", 5),
    ("fix-takeover-ignored", 12),
    ("lease-unchecked", 3),
    ("majority-of-few", 9),
    ("majority-unchecked", 4),
    ("never-scrubs", 4),
    ("one-copy-less", 3),
    ("own-lease-waited", 14),
    ("promoted-empty", 4),
    ("reads-join-late", 4),
    ("removes-without-write", 3),
    ("silence-supports", 40),
    ("starts-inherited", 102),
    ("torn-tail-trusted", 3),
    ("transfer-unheld", 12),
    ("void-not-learnt", 16),
    ("waits-for-willing", 3),
];

fn find_from_known_seed(bug: Bug) -> &'static str {
    let known = FIRST_SEEDS.iter().find(|(name, _)| *name == bug.name());
    find(bug, known.map_or(1, |(_, seed)| *seed))
}

/// Each bug of a single node, and the checkers that may find it.
const NODE_BUGS: &[(Mutation, &[&str])] = &[
    (Mutation::DurableAtSubmit, &["durable"]),
    (Mutation::DurableByAnyCompletion, &["durable"]),
    (Mutation::LyingDisk, &["durable", "snapshot"]),
    (Mutation::ReleaseIgnored, &["durable"]),
    (Mutation::RecoveryDropsLastBlock, &["oracle"]),
    (Mutation::IncarnationReused, &["recovery"]),
    (Mutation::SequencesForgotten, &["once"]),
    (Mutation::GatewayDropsWhenTight, &["session", "once", "liveness", "replay"]),
    (Mutation::OrderOfReadiness, &["priority"]),
    (Mutation::CutoffIgnored, &["priority"]),
    (Mutation::LaterBytesKeepPlace, &["priority"]),
    (Mutation::ShortWriteForgotten, &["durable", "session", "ledger", "delivery"]),
    (Mutation::SentTwice, &["durable", "session", "ledger", "delivery"]),
    (Mutation::Unrepeatable, &["ledger", "oracle", "snapshot"]),
    (Mutation::QuantityLost, &["ledger"]),
    (Mutation::WrongSide, &["ledger", "oracle", "snapshot"]),
    (Mutation::CompletionLost, &["liveness"]),
    (Mutation::SdkRenumbers, &["once"]),
    (Mutation::SdkForgets, &["session", "once"]),
    (Mutation::SdkAlters, &["replay"]),
    (Mutation::DirectoryNotSynced, &["survival", "oracle", "recovery"]),
    (Mutation::SyncRetried, &["durable"]),
    (Mutation::TornTailTrusted, &["recovery", "oracle"]),
    (Mutation::FileSyncRetried, &["snapshot", "delivery", "ledger"]),
    (Mutation::RecycledTooEarly, &["durable", "recovery", "oracle", "snapshot"]),
    (Mutation::ShadowAheadOfDurable, &["durable", "delivery", "snapshot", "oracle"]),
    (Mutation::SnapshotIndexOffByOne, &["snapshot", "recovery", "oracle"]),
    (Mutation::SessionsNotSaved, &["snapshot", "oracle"]),
    (Mutation::SnapshotNameNotSynced, &["snapshot"]),
    (Mutation::FloorOfNewest, &["snapshot"]),
    (Mutation::FloorBeforeDurable, &["snapshot"]),
    (Mutation::ReportsUnflushed, &["delivery", "liveness", "once"]),
    (Mutation::FetchOffByOne, &["delivery", "liveness", "ledger", "session", "once"]),
    (Mutation::CancelsAlthoughBack, &["absence", "oracle", "snapshot", "ledger"]),
    (Mutation::TimersForgotten, &["absence", "oracle", "snapshot", "ledger"]),
    (Mutation::SnapshotNotSynced, &["snapshot", "delivery"]),
    (Mutation::HalfRecordHoldsPlace, &["priority"]),
    (Mutation::UnsentRecordCounted, &["session"]),
];

#[test]
fn every_bug_of_a_node_is_found_by_its_checker() {
    assert_eq!(NODE_BUGS.len(), Mutation::value_variants().len(), "the table has every mutation");
    for (mutation, checkers) in NODE_BUGS {
        let checker = find_from_known_seed(Bug::Node(*mutation));
        assert!(checkers.contains(&checker), "{}: {checker}", mutation.name());
    }
}

#[test]
fn every_bug_of_the_directory_is_found() {
    for bug in directory::BUGS {
        if bug.0 == "read-before-applied" {
            // In some runs another checker sees the stale read first.
            find_by(Bug::Directory(bug), 1, |checker| checker == "registers");
        } else {
            assert_ne!(find_from_known_seed(Bug::Directory(bug)), "registers", "{}", bug.0);
        }
    }
}

#[test]
fn every_bug_of_a_fix_session_is_found() {
    fix::BUGS.iter().for_each(|bug| _ = find_from_known_seed(Bug::Fix(bug)));
}

/// The checkers that may find a bug of a venue; empty if any may.
fn checkers_of(bug: &venue::Bug) -> &'static [&'static str] {
    match bug.name {
        name if name.starts_with("archive-") => &["order-archive", "liveness"],
        name if name.starts_with("stores-") => &["stores"],
        // Only the executor has these bugs, so it may differ from its shadow before a packet does.
        "feed-misses-midnight" | "feed-forgets-crosses" => &["feed", "divergence"],
        name if name.starts_with("feed-") => &["feed"],
        "rollback-untold" => &["ledger"],
        "void-is-no-rollback" => &["rollback"],
        _ if ["venue-partial", "venue-unreachable"].contains(&bug.profile) => &["duties"],
        _ if bug.profile == "venue-disks" => &["kept", "recovery", "liveness"],
        _ => &[],
    }
}

/// Plants every fourth bug of the venue's table, so that four tests share the work.
fn find_venue_bugs(first: usize) {
    for bug in venue::BUGS.iter().skip(first).step_by(4) {
        let checker = match bug.name {
            // In some runs the lost vote file shows first, as that of an old copy.
            "cluster-lying-disk" => {
                find_by(Bug::Venue(bug), 1, |it| ![ASSERTION, "disks"].contains(&it))
            }
            _ => find_from_known_seed(Bug::Venue(bug)),
        };
        let allowed = checkers_of(bug);
        assert!(allowed.is_empty() || allowed.contains(&checker), "{}: {checker}", bug.name);
    }
}

#[test]
fn the_first_quarter_of_the_bugs_of_a_venue_is_found() {
    find_venue_bugs(0);
}

#[test]
fn the_second_quarter_of_the_bugs_of_a_venue_is_found() {
    find_venue_bugs(1);
}

#[test]
fn the_third_quarter_of_the_bugs_of_a_venue_is_found() {
    find_venue_bugs(2);
}

#[test]
fn the_fourth_quarter_of_the_bugs_of_a_venue_is_found() {
    find_venue_bugs(3);
}

#[test]
fn a_bug_of_the_consensus_core_is_found() {
    find_from_known_seed(Bug::named("core-vote-twice").unwrap());
}
