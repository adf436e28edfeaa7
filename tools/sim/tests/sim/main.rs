//! The simulator's tests, in one program. They run few seeds; `cargo xtask sim` runs many.
#![allow(clippy::unwrap_used, reason = "a test says what it expects by failing")]

mod cli;
mod directory;
mod fix;
mod node;
mod planted;
mod scripts;
mod venue;

use gavel_sim::shared::check::Sights;
use gavel_sim::{Kind, Outcome, Trial, regressions};

fn trial(profile: &str, seed: u64) -> Trial {
    Trial::new(Kind::named(profile).unwrap(), seed)
}

/// Runs a trial that must pass. A failure prints the last events and the command that replays it.
fn passed(trial: &Trial) -> Outcome {
    let outcome = trial.run();
    assert_eq!(outcome.violation, None, "{}\n{}", outcome.timeline, trial.command());
    outcome
}

/// Runs seeds of a profile from 1: at least `least`, and more until every `wanted` event was seen.
fn run_until_seen(profile: &str, least: u64, wanted: &[&str], check: impl Fn(&Outcome)) {
    let mut seen = Sights::default();
    for seed in 1..=40 {
        let outcome = passed(&trial(profile, seed));
        check(&outcome);
        seen.add(&outcome.sights);
        outcome.injected.iter().for_each(|fault| seen.see(fault.kind));
        if seed >= least && wanted.iter().all(|what| seen.0.contains_key(*what)) {
            return;
        }
    }
    panic!("{profile} did not show all of {wanted:?}: {seen:?}");
}

#[test]
fn regression_seeds_pass() {
    for (kind, seed) in regressions::all().unwrap() {
        passed(&Trial::new(kind, seed));
    }
}

#[test]
fn a_seed_replays_bit_for_bit_in_every_world() {
    for profile in ["storm", "tight", "tls", "venue-quorum", "directory", "raft-traces", "fix"] {
        let [one, two, other] = [77, 77, 78].map(|seed| passed(&trial(profile, seed)));
        assert_eq!((one.hash, one.events, one.elapsed_ns), (two.hash, two.events, two.elapsed_ns));
        assert_eq!((one.faults, one.sights), (two.faults, two.sights));
        assert_ne!(one.hash, other.hash, "{profile}");
    }
}
