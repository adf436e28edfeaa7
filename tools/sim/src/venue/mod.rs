//! A cluster of matching nodes as production assembles them, each with its replicator, and clients
//! with the SDK's session, on simulated disks, networks and clocks.
//!
//! Inputs -> outputs: a seed, a profile, an optional planted bug -> the first broken invariant.
//! Invariants: faults stay within what the profile's acknowledgement rule tolerates.
//! Not here: the consensus core alone (script/), a single node (node/).
//! Source: SAFETY 4 to 8, 11, 15, 17 to 21, 25.

pub(crate) mod archive;
mod bugs;
mod cascades;
mod changes;
mod check;
mod clocks;
mod damage;
mod disks;
mod divergence;
mod fault_schedule;
mod feed;
#[cfg(test)]
mod garbage;
mod grey;
mod ledger;
mod member;
mod operator;
mod partial_failures;
mod poison;
pub(crate) mod ports;
mod products;
mod profile;
mod reads;
mod restore;
#[cfg(test)]
mod scenarios;
mod settings;
mod stores;
mod upgrade;
mod variety;
pub(crate) mod world;

pub use bugs::{BUGS, Bug};
pub use fault_schedule::fault_names;
pub use profile::{PROFILES, Profile};

use crate::shared::outcome::{Outcome, Setup, violation_of};

pub(crate) fn run(setup: &Setup, profile: &'static Profile, bug: Option<bugs::Planted>) -> Outcome {
    let mut world = world::World::new(setup, profile, bug);
    let violation = violation_of(|| world.run());
    let sights = &setup.checkers.borrow().sights.0;
    Outcome {
        violation,
        events: world.rounds,
        elapsed_ns: world.elapsed_ns(),
        commands: world.submitted,
        answers: sights.iter().filter(|(what, _)| what.starts_with("met ")).map(|it| it.1).sum(),
        recovered_ns: world.recovered_ns,
        ..Outcome::default()
    }
}
