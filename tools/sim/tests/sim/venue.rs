//! Whole venues: production's members, replicators and client sessions, under seeds.
#![allow(clippy::unwrap_used, reason = "a test says what it expects by failing")]

use gavel_sim::check::Sights;
use gavel_sim::cli::{Bug, Kind, Ran, Trial};

/// Seeds of each profile.
const SEEDS: u64 = 2;

fn run(seed: u64, kind: Kind, bug: Option<Bug>) -> Ran {
    Trial { seed, kind, bug, fails: None, less: Default::default() }.run()
}

// SAFETY 6, 25.
#[test]
fn every_profile_keeps_its_promises() {
    let mut sights = Sights::default();
    for kind in Kind::chosen("venue-all").unwrap() {
        for seed in 1..=SEEDS {
            let (ran, name) = (run(seed, kind, None), kind.name());
            assert_eq!(ran.violation, None, "seed {seed} of {name}");
            assert!(ran.commands >= 5_000 && ran.befell.len() >= 5, "seed {seed} of {name}");
            // SAFETY 8: a report names the rule that its record met.
            let met = |rule: &str| ran.sights.0.contains_key(rule);
            assert!(name == "venue-local" || !met("met local"), "seed {seed} of {name}");
            assert!(name != "venue-quorum" || !met("met held"), "seed {seed} of {name}");
            sights.add(&ran.sights);
        }
    }
    let repairs =
        ["a snapshot is installed", "repaired in place", "a peer's difference is located"];
    for what in ["met local", "met held", "met quorum"].into_iter().chain(repairs) {
        assert!(sights.0.contains_key(what), "{what}: {sights:?}");
    }
}

/// `cargo xtask sim --mutate all --profile venue-all` plants all of them.
#[test]
fn checkers_find_bugs_planted_in_the_replicator() {
    let names = [
        "roster-unconfirmed",
        "promoted-empty",
        "executor-trusted",
        "minority-trusted",
        "reads-miss-released",
        "stall-ignored",
        "session-exposed",
        "peers-forgotten",
        "terms-reused",
        "older-history-serves",
        "opens-with-own-limits",
    ];
    for name in names {
        let bug = Bug::named(name).unwrap();
        let mut found = (1..=50).filter_map(|seed| run(seed, bug.kind(), Some(bug)).violation);
        assert!(found.any(|violation| violation.checker != gavel_sim::run::ASSERTION), "{name}");
    }
}
