//! The inputs and the result of a run, in any *world* (a simulated system, such as one node).

use super::check::{Shared, Sights, Verdict, Violation};
use super::fault_schedule::InjectedFault;
use super::reduction::Reduction;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// Stands in place of a checker's name when the violation is a failed assertion.
pub const ASSERTION: &str = "assertion";

/// The inputs of a run that all worlds have.
#[derive(Clone, Default)]
pub struct Setup {
    pub seed: u64,
    pub reduction: Reduction,
    pub checkers: Shared,
}

/// The result of a run.
#[derive(Clone, Debug, Default)]
pub struct Outcome {
    /// The first broken invariant.
    pub violation: Option<Violation>,
    /// The hash of all events.
    pub hash: u64,
    /// The number of the scheduler's steps or rounds.
    pub events: u64,
    /// The virtual duration.
    pub elapsed_ns: u64,
    /// The number of requests that clients submitted.
    pub commands: u64,
    /// The number of answers that a cluster's clients received.
    pub answers: u64,
    /// How often each of the world's kinds of faults was injected.
    pub faults: BTreeMap<&'static str, u64>,
    pub injected: Vec<InjectedFault>,
    pub sights: Sights,
    /// The time from the end of a cluster's faults until it was healthy and idle.
    pub recovered_ns: Option<u64>,
    /// The description of each storage call of a single node, in order.
    pub storage_calls: Vec<&'static str>,
    /// The last events, if there is a violation.
    pub timeline: String,
}

/// Runs a world, and returns its violation. A panic becomes a violation of [`ASSERTION`].
pub(crate) fn violation_of(run: impl FnOnce() -> Verdict) -> Option<Violation> {
    match catch_unwind(AssertUnwindSafe(run)) {
        Ok(verdict) => verdict.err(),
        Err(panic) => Some(Violation::new(ASSERTION, panic_message(panic.as_ref()))),
    }
}

pub(crate) fn panic_message(panic: &(dyn core::any::Any + Send)) -> String {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("a panic").to_owned()
}
