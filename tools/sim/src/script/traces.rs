//! The profile that runs the consensus core alone, on *traces*: random sequences of events.

use crate::shared::check::Violation;
use crate::shared::outcome::{ASSERTION, Outcome, Setup, violation_of};
use crate::shared::timeline::Happened;
use gavel_raft::Mutation;
use gavel_raft::memory::Trace;

pub(crate) const NAME: &str = "raft-traces";
pub(crate) const ABOUT: &str =
    "the consensus core alone: any order of messages, writes and crashes";

const TRACES_PER_SEED: u64 = 20;
const EVENTS_PER_TRACE: u64 = 1_500;

/// The name of a core's bug for `--mutate`: `VoteTwice` becomes `core-vote-twice`.
pub(crate) fn bug_name(mutation: Mutation) -> String {
    let mut name = String::from("core");
    for letter in format!("{mutation:?}").chars() {
        name.extend(letter.is_uppercase().then_some('-'));
        name.push(letter.to_ascii_lowercase());
    }
    name
}

/// Runs a seed's traces until a checker finds a violation. A failed assertion is reported only if
/// no checker finds one.
pub(crate) fn run(setup: &Setup, mutation: Option<Mutation>) -> Outcome {
    let mut outcome = Outcome::default();
    let first = setup.seed.wrapping_sub(1).wrapping_mul(TRACES_PER_SEED);
    for number in (0..TRACES_PER_SEED).map(|nth| first.wrapping_add(nth)) {
        let mut trace = Trace::new(number, mutation);
        let violation = violation_of(|| {
            trace.run(EVENTS_PER_TRACE).map_err(|it| Violation::new(it.rule, it.what))?;
            trace.recover().map_err(|why| Violation::new("liveness", why))
        });
        outcome.events += EVENTS_PER_TRACE;
        outcome.answers += trace.reads_answered;
        let what = format!("trace {number} answered {} reads", trace.reads_answered);
        setup.checkers.borrow_mut().timeline.note(Happened::Fault { what });
        outcome.violation = violation.or(outcome.violation);
        if outcome.violation.as_ref().is_some_and(|it| it.checker != ASSERTION) {
            break;
        }
    }
    outcome
}
