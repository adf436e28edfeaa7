//! One matching node as production assembles it, with clients, on a simulated disk and network.
//!
//! Inputs -> outputs: a seed, a profile, an optional planted bug -> the first broken invariant.
//! Not here: replication (venue/).

mod fault_schedule;
mod faults;
mod process;
mod profile;
mod replay;
mod world;

pub use faults::Fault;
pub use profile::{PROFILES, Profile};

use crate::shared::countdown::{Countdown, FailCall};
use crate::shared::mutation::Mutation;
use crate::shared::outcome::{Outcome, Setup, violation_of};

pub(crate) fn run(
    setup: &Setup,
    profile: &'static Profile,
    mutation: Option<Mutation>,
    fails: Option<FailCall>,
) -> Outcome {
    let countdown = Countdown::new(fails);
    let mut world = world::World::new(setup, profile, mutation, countdown.clone());
    Outcome {
        violation: violation_of(|| world.run()),
        events: world.steps,
        elapsed_ns: world.time.0,
        commands: world.submitted,
        storage_calls: countdown.take_calls(),
        ..Outcome::default()
    }
}
