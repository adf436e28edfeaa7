//! Runs one seed of one profile.

use crate::shared::countdown::FailCall;
use crate::shared::fault_schedule::take_injected;
use crate::shared::outcome::{Outcome, Setup};
use crate::shared::reduction::Reduction;
use crate::{Bug, Kind, directory, fix, node, script, venue};
use std::cell::RefCell;

thread_local! {
    /// The trial that this thread runs, for the panic hook.
    static RUNNING: RefCell<Option<(Trial, Setup)>> = const { RefCell::new(None) };
}

/// Everything that determines a run.
#[derive(Clone, Debug)]
pub struct Trial {
    pub seed: u64,
    pub kind: Kind,
    /// The planted bug. It must fit the profile: see [`Bug::fits`].
    pub bug: Option<Bug>,
    /// The storage call that is made to fail. Only the profiles of a single node support it.
    pub fails: Option<FailCall>,
    pub reduction: Reduction,
}

impl Trial {
    /// The full run of a seed, without a planted bug.
    #[must_use]
    pub fn new(kind: Kind, seed: u64) -> Self {
        Self { seed, kind, bug: None, fails: None, reduction: Reduction::default() }
    }

    /// # Panics
    /// If the bug does not fit the profile.
    #[must_use]
    pub fn run(&self) -> Outcome {
        let setup =
            &Setup { seed: self.seed, reduction: self.reduction.clone(), ..Setup::default() };
        RUNNING.set(Some((self.clone(), setup.clone())));
        let outcome = match (self.kind, self.bug) {
            (Kind::Node(it), None) => node::run(setup, it, None, self.fails),
            (Kind::Node(it), Some(Bug::Node(bug))) => node::run(setup, it, Some(bug), self.fails),
            (Kind::Venue(it), None) => venue::run(setup, it, None),
            (Kind::Venue(it), Some(Bug::Venue(bug))) => venue::run(setup, it, Some(bug.planted)),
            (Kind::Venue(it), Some(Bug::Core(bug))) => venue::run(setup, it, Some(bug.into())),
            (Kind::Directory(it), None) => directory::run(setup, it, None),
            (Kind::Directory(it), Some(Bug::Directory(bug))) => {
                directory::run(setup, it, Some(bug.1))
            }
            (Kind::Fix(it), None) => fix::run(setup, it, None),
            (Kind::Fix(it), Some(Bug::Fix(bug))) => fix::run(setup, it, Some(bug.1)),
            (Kind::Traces, None) => script::traces::run(setup, None),
            (Kind::Traces, Some(Bug::Core(bug))) => script::traces::run(setup, Some(bug)),
            _ => panic!("a planted bug fits its profile"),
        };
        RUNNING.set(None);
        let checkers = setup.checkers.borrow();
        let mut outcome = self.with_faults(outcome);
        outcome.hash = checkers.timeline.hash();
        outcome.sights.add(&checkers.sights);
        if outcome.violation.is_some() {
            outcome.timeline = checkers.timeline.lines();
        }
        outcome
    }

    /// Adds the faults that were injected on this thread.
    fn with_faults(&self, outcome: Outcome) -> Outcome {
        let injected = take_injected();
        let count = |name| (name, injected.iter().filter(|it| it.kind == name).count() as u64);
        let faults = self.kind.fault_names().into_iter().map(count).collect();
        Outcome { faults, injected, ..outcome }
    }

    /// True if this thread is running a trial.
    pub(crate) fn is_running() -> bool {
        RUNNING.with_borrow(Option::is_some)
    }

    /// Takes this thread's trial, with its time, faults and last events so far. The panic hook
    /// calls this before it ends the process.
    pub(crate) fn abort() -> Option<(Self, Outcome)> {
        let (trial, setup) = RUNNING.take()?;
        let mut outcome = trial.with_faults(Outcome::default());
        if let Ok(checkers) = setup.checkers.try_borrow() {
            outcome.elapsed_ns = checkers.timeline.now().0;
            outcome.timeline = checkers.timeline.lines();
        }
        Some((trial, outcome))
    }

    /// The command-line options that select this trial.
    #[must_use]
    pub fn options(&self) -> String {
        let Self { seed, kind, bug, fails, reduction } = self;
        let mutate = bug.map_or(String::new(), |bug| format!(" --mutate {}", bug.name()));
        let fails = fails.map_or(String::new(), |fails| format!(" {}", fails.option()));
        let reduction = reduction.options();
        format!("--profile {} --seeds 1 --from {seed}{mutate}{fails}{reduction}", kind.name())
    }

    /// The command that replays this trial.
    #[must_use]
    pub fn command(&self) -> String {
        format!("cargo xtask sim {}", self.options())
    }
}
