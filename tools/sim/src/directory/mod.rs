//! A directory of three members in one thread: production's log, replicator, machine and service,
//! on simulated disks, wires and clocks.
//!
//! Inputs -> outputs: a seed, perhaps a planted bug -> the first rule that did not hold.
//! Invariants: the same seed gives the same run.
//! Not here: HTTP, the SDK and shards, which tests of real processes cover.

mod check;
mod clients;
mod host;
mod watchers;
mod world;

pub(crate) use world::FAULTS;

use crate::check::{Shared, Violation};
use crate::cli::{Ran, Trial};
use crate::run::{ASSERTION, text};
use crate::venue::RUNNING;
use gavel_directory::Mutation;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// The profile's name, which is also its group's.
pub const NAME: &str = "directory";
pub(crate) const ABOUT: &str = "three directory nodes: crashes, pauses, partitions, slow watchers";

/// A bug, and its name on the command line.
pub type Bug = (&'static str, Mutation);

pub const BUGS: &[Bug] = &[
    ("progress-before-events", Mutation::ProgressBeforeEvents),
    ("slow-watcher-loses", Mutation::SlowWatcherLoses),
    ("slow-watcher-repeats", Mutation::SlowWatcherRepeats),
    ("compacts-own-revision", Mutation::CompactsOwnRevision),
    ("future-watch-gets-old", Mutation::FutureWatchGetsOld),
    ("revision-falls", Mutation::RevisionFalls),
    ("read-index-reused", Mutation::ReadIndexReused),
    ("old-leader-ends-leases", Mutation::OldLeaderEndsLeases),
    ("watch-sees-later-keys", Mutation::WatchSeesLaterKeys),
    ("forwarded-twice", Mutation::ForwardedTwice),
    ("kept-replies-not-saved", Mutation::SessionsNotSaved),
    ("holds-ignored", Mutation::HoldsIgnored),
];

const MS: u64 = 1_000_000;
const NODES: usize = 3;

pub(crate) fn run(trial: &Trial, mutation: Option<Mutation>) -> Ran {
    let checkers = Shared::default();
    RUNNING.set(Some((trial.clone(), checkers.clone())));
    let mut world = world::World::new(trial, mutation, checkers.clone());
    let ended = catch_unwind(AssertUnwindSafe(|| world.run()));
    RUNNING.set(None);
    let ended = ended.unwrap_or_else(|panic| Err(Violation::new(ASSERTION, text(panic.as_ref()))));
    let (checkers, befell) = (checkers.borrow(), world.forecast.list().to_vec());
    let count = |name| befell.iter().filter(|fault| fault.kind == name).count() as u64;
    Ran {
        hash: checkers.timeline.hash(),
        events: world.rounds,
        elapsed_ns: world.elapsed_ns(),
        commands: world.history.operations.len() as u64,
        faults: FAULTS.iter().map(|name| (*name, count(*name))).collect(),
        sights: world.history.sights.clone(),
        timeline: if ended.is_err() { checkers.timeline.lines() } else { String::new() },
        violation: ended.err(),
        befell,
        ..Ran::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::Kind;

    fn ran(seed: u64, mutation: Option<Mutation>) -> Ran {
        let less = Default::default();
        run(&Trial { seed, kind: Kind::Directory, bug: None, fails: None, less }, mutation)
    }

    #[test]
    fn histories_are_linearizable_and_watches_complete() {
        let runs: Vec<_> = (1..=20).map(|seed| ran(seed, None)).collect();
        runs.iter().zip(1..).for_each(|(it, seed)| assert_eq!(it.violation, None, "seed {seed}"));
        for what in ["a snapshot is installed", "a call is repeated", "a watch is compacted"] {
            assert!(runs.iter().any(|it| it.sights.0.contains_key(what)), "{what}");
        }
        assert_eq!(ran(1, None).hash, runs[0].hash);
    }

    #[test]
    fn checkers_find_every_planted_bug() {
        for (name, mutation) in BUGS {
            let named = crate::cli::Bug::named(name);
            assert!(matches!(named, Some(crate::cli::Bug::Directory(_))), "{name} is taken");
            let mut found = (1..=300).filter_map(|seed| ran(seed, Some(*mutation)).violation);
            assert!(found.any(|violation| violation.checker != ASSERTION), "{name}");
        }
    }
}
