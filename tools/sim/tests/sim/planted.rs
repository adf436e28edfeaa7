//! The checkers find planted bugs. `cargo xtask sim --mutate all` searches for every one.

use gavel_sim::shared::mutation::Mutation;
use gavel_sim::shared::outcome::ASSERTION;
use gavel_sim::{Bug, Trial, directory, fix};

/// Runs up to 100 seeds from `first`, and returns the first checker that finds the bug.
fn find(bug: Bug, first: u64) -> &'static str {
    let run = |seed| Trial { bug: Some(bug), ..Trial::new(bug.kind(), seed) }.run().violation;
    let mut found = (first..first + 100).filter_map(|seed| Some((seed, run(seed)?.checker)));
    let found = found.find(|(_, checker)| *checker != ASSERTION);
    let (seed, checker) = found.unwrap_or_else(|| panic!("{} is not found", bug.name()));
    println!("{:<28} seed {seed:>3}  {checker}", bug.name());
    checker
}

/// The first seed that finds a bug, if it is late. A stale entry only makes the search longer.
const FIRST_SEEDS: &[(&str, u64)] = &[
    ("apply-before-commit", 2),
    ("archive-gap-short", 8),
    ("archive-holds-nothing", 29),
    ("compacts-own-revision", 3),
    ("executor-trusted", 2),
    ("file-sync-retried", 3),
    ("fix-avg-px-forgotten", 3),
    ("fix-memo-counts-as-order", 24),
    ("fix-takeover-ignored", 13),
    ("lease-unchecked", 3),
    ("promoted-empty", 7),
    ("read-before-applied", 5),
    ("session-exposed", 2),
    ("starts-inherited", 102),
    ("vote-not-synced", 2),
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
    (Mutation::ShortWriteForgotten, &["durable", "session", "ledger", "delivery"]),
    (Mutation::SentTwice, &["durable", "session", "ledger", "delivery"]),
    (Mutation::Unrepeatable, &["ledger", "oracle"]),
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
];

#[test]
fn every_bug_of_a_node_is_found_by_its_checker() {
    assert_eq!(NODE_BUGS.len(), Mutation::ALL.len(), "the table has every mutation");
    for (mutation, checkers) in NODE_BUGS {
        let checker = find_from_known_seed(Bug::Node(*mutation));
        assert!(checkers.contains(&checker), "{}: {checker}", mutation.name());
    }
}

#[test]
fn every_bug_of_the_directory_is_found() {
    for bug in directory::BUGS {
        let checker = find_from_known_seed(Bug::Directory(bug));
        assert_eq!(checker == "registers", bug.0 == "read-before-applied", "{}", bug.0);
    }
}

#[test]
fn every_bug_of_a_fix_session_is_found() {
    fix::BUGS.iter().for_each(|bug| _ = find_from_known_seed(Bug::Fix(bug)));
}

#[test]
fn bugs_of_the_replicator_and_the_core_are_found() {
    let names = "roster-unconfirmed promoted-empty executor-trusted minority-trusted \
        reads-miss-released stall-ignored session-exposed peers-forgotten terms-reused \
        older-history-serves opens-with-own-limits lease-unchecked apply-before-commit \
        bound-not-enforced orphan-applied starts-inherited core-vote-twice";
    for name in names.split_whitespace() {
        find_from_known_seed(Bug::named(name).unwrap());
    }
}

#[test]
fn bugs_of_the_archiver_are_found() {
    for name in
        ["name-unsynced", "repeats-block", "history-unchecked", "holds-nothing", "gap-short"]
    {
        let bug = Bug::named(&format!("archive-{name}")).unwrap();
        let checker = find_from_known_seed(bug);
        assert!(["order-archive", "liveness"].contains(&checker), "{name}: {checker}");
    }
}

#[test]
fn bugs_of_the_feed_are_found() {
    for name in ["feed-ahead-of-commit", "feed-shows-all-or-none", "feed-keeps-replaced"] {
        assert_eq!(find_from_known_seed(Bug::named(name).unwrap()), "feed", "{name}");
    }
}

#[test]
fn bugs_of_a_members_storage_are_found() {
    let names = "cluster-lying-disk vote-not-synced vote-forgotten generation-forgotten damage-cut \
        mark-ignored";
    for name in names.split_whitespace() {
        let checker = find_from_known_seed(Bug::named(name).unwrap());
        assert!(["kept", "recovery", "liveness"].contains(&checker), "{name}: {checker}");
    }
}
