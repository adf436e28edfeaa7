//! A directory of three members with production's log, replicator, machine and service, on
//! simulated disks, networks and clocks.
//!
//! Inputs -> outputs: a seed, a profile, an optional planted bug -> the first broken invariant.
//! Not here: HTTP, the SDK and shards, which tests of real processes cover.

mod check;
mod clients;
mod host;
mod registers;
mod watchers;
mod world;

pub(crate) use world::FAULTS;

use crate::shared::outcome::{Outcome, Setup, violation_of};
use clients::Role;
use gavel_directory::Mutation;

/// The clients of a directory's run.
#[derive(Debug)]
pub struct Profile {
    /// The name for `--profile`.
    pub name: &'static str,
    /// The description that `--list` prints.
    pub about: &'static str,
    roles: &'static [Role],
}

pub const PROFILES: &[Profile] = &[
    Profile {
        name: "directory",
        about: "three directory nodes: crashes, pauses, partitions, slow watchers",
        roles: &[
            Role::Any,
            Role::Sessionless,
            Role::Any,
            Role::Lessee,
            Role::Cacher,
            Role::Any,
            Role::Straggler,
        ],
    },
    Profile {
        name: "directory-registers",
        about: "the same faults; clients' gets, puts and swaps are searched for a valid order",
        roles: &[Role::Register; 6],
    },
];

/// A bug's name for `--mutate`, and the bug.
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
    ("read-before-applied", Mutation::ReadsBeforeApplied),
];

const MS: u64 = 1_000_000;
const NODES: usize = 3;

/// The profile in which the checkers find a bug.
pub(crate) fn profile_of(mutation: Mutation) -> &'static Profile {
    &PROFILES[usize::from(mutation == Mutation::ReadsBeforeApplied)]
}

pub(crate) fn run(setup: &Setup, profile: &Profile, mutation: Option<Mutation>) -> Outcome {
    let mut world = world::World::new(setup, profile.roles, mutation);
    let violation = violation_of(|| world.run());
    let operations = &world.history.operations;
    Outcome {
        violation,
        events: world.rounds,
        elapsed_ns: world.elapsed_ns(),
        commands: operations.len() as u64,
        answers: operations.iter().filter(|it| it.result.is_some()).count() as u64,
        sights: world.history.sights.clone(),
        ..Outcome::default()
    }
}
