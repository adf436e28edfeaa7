//! A venue in one thread: members as production assembles them, each with its replicator, and
//! clients with the SDK's own session, on simulated disks, wires and clocks, under one seed.
//!
//! ```text
//! clients (SDK) <-> assemble() <-> Replicator <-> wires <-> the other members
//!                         ^ faults (weather.rs), an operator (operator.rs), checkers (check.rs)
//! ```
//!
//! Inputs -> outputs: a seed, a profile, perhaps a planted bug -> the first rule that did not hold.
//! Invariants: the same seed gives the same run; faults stay within the profile's budget.
//! Not here: the consensus core alone (cluster/), a single node (../world.rs).
//! Source: SAFETY 4 to 8, 11, 15, 17 to 21, 25.

mod check;
mod disks;
mod divergence;
#[cfg(test)]
mod garbage;
mod grey;
mod member;
mod operator;
pub(crate) mod ports;
mod profile;
mod reads;
mod restore;
mod settings;
mod upgrade;
mod weather;
pub(crate) mod world;

pub use profile::{BUGS, Bug, PROFILES, Profile};
pub use weather::fault_names;

use crate::check::{Shared, Violation};
use crate::cli::{Ran, Trial};
use crate::run::{ASSERTION, text};
use gavel_types::Nanos;
use std::any::Any;
use std::cell::RefCell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use world::World;

thread_local! {
    pub(crate) static RUNNING: RefCell<Option<(Trial, Shared)>> = const { RefCell::new(None) };
}

/// Runs one world.
pub(crate) fn run(trial: &Trial, profile: &'static Profile, bug: Option<&Bug>) -> Ran {
    let checkers = Shared::default();
    RUNNING.set(Some((trial.clone(), checkers.clone())));
    let mut world = World::new(trial, profile, bug.map(|bug| bug.mutation), checkers.clone());
    let ended = catch_unwind(AssertUnwindSafe(|| world.run()));
    RUNNING.set(None);
    let asserted =
        |panic: Box<dyn Any + Send>| Err(Violation::new(ASSERTION, text(panic.as_ref())));
    let (violation, checkers) = (ended.unwrap_or_else(asserted).err(), checkers.borrow());
    let befell = world.forecast.list().to_vec();
    let count = |name| befell.iter().filter(|fault| fault.kind == name).count() as u64;
    Ran {
        hash: checkers.timeline.hash(),
        events: world.rounds,
        elapsed_ns: world.elapsed_ns(),
        commands: world.submitted,
        faults: fault_names().map(|name| (name, count(name))).collect(),
        sights: checkers.sights.clone(),
        timeline: violation.as_ref().map_or(String::new(), |_| checkers.timeline.lines()),
        befell,
        violation,
        ..Ran::default()
    }
}

/// What runs on this thread, and its last events: for the panic hook.
pub(crate) fn running() -> Option<(Trial, Nanos, String)> {
    RUNNING.with(|running| {
        let (trial, checkers) = running.try_borrow().ok()?.clone()?;
        let timeline = &checkers.try_borrow().ok()?.timeline;
        Some((trial, timeline.now(), timeline.lines()))
    })
}
