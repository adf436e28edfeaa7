//! Runs an agenda on several threads, and adds up the outcomes.
//!
//! Inputs -> outputs: an agenda -> printed [`Sum`]s by profile; true without a violation.
//! Invariants: outcomes are taken in the agenda's order, so the first failure is the same on every
//! machine.
//! Not here: printing (messages.rs), the report of a failure (failure.rs).

use super::agenda::Agenda;
use super::failure::Failure;
use super::{Cli, messages};
use crate::shared::check::Sights;
use crate::{Bug, Kind, Outcome, Trial};
use indicatif::{ProgressBar, ProgressStyle};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The totals of a profile's runs.
#[derive(Clone, Debug, Default)]
pub(super) struct Sum {
    pub(super) seeds: u64,
    pub(super) violations: u64,
    pub(super) first: Option<u64>,
    pub(super) simulated: Duration,
    pub(super) events: u64,
    pub(super) commands: u64,
    pub(super) answers: u64,
    pub(super) faults: BTreeMap<&'static str, u64>,
    pub(super) sights: Sights,
    /// Each run's time to recover (ns).
    pub(super) recovered: Vec<u64>,
    /// The runs' hashes, combined in order.
    pub(super) hash: u64,
}

impl Sum {
    pub(super) fn add(&mut self, seed: u64, outcome: &Outcome) {
        self.seeds += 1;
        self.simulated += Duration::from_nanos(outcome.elapsed_ns);
        self.events += outcome.events;
        self.commands += outcome.commands;
        self.answers += outcome.answers;
        self.sights.add(&outcome.sights);
        self.recovered.extend(outcome.recovered_ns);
        self.hash = self.hash.rotate_left(7) ^ outcome.hash;
        outcome.faults.iter().for_each(|(kind, n)| *self.faults.entry(kind).or_default() += n);
        if outcome.violation.is_some() {
            self.violations += 1;
            self.first.get_or_insert(seed);
        }
    }

    /// Adds the totals of another profile.
    pub(super) fn join(&mut self, other: &Self) {
        self.seeds += other.seeds;
        self.violations += other.violations;
        self.first = self.first.or(other.first);
        self.simulated += other.simulated;
        self.events += other.events;
        self.commands += other.commands;
        self.answers += other.answers;
        self.sights.add(&other.sights);
        self.recovered.extend(&other.recovered);
        self.hash = self.hash.rotate_left(7) ^ other.hash;
        other.faults.iter().for_each(|(kind, n)| *self.faults.entry(kind).or_default() += n);
    }
}

/// A sweep in progress.
pub(super) struct Run {
    pub(super) cli: Cli,
    pub(super) began: Instant,
    pub(super) sums: Vec<(Kind, Sum)>,
    pub(super) failure: Option<Failure>,
    bar: ProgressBar,
}

/// The current sweep. It is global so that the panic hook can print its totals.
static RUN: Mutex<Option<Run>> = Mutex::new(None);

pub(super) fn under_way() -> MutexGuard<'static, Option<Run>> {
    RUN.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Run {
    /// Adds a run's outcome, and reports it if it is the first failure.
    pub(super) fn take(&mut self, trial: &Trial, outcome: &Outcome) {
        let of_kind = |(kind, _): &&mut (Kind, Sum)| kind.name() == trial.kind.name();
        if let Some((_, sum)) = self.sums.iter_mut().find(of_kind) {
            sum.add(trial.seed, outcome);
        }
        if outcome.violation.is_some() && self.failure.is_none() {
            let failure = Failure::new(trial.clone(), outcome, self.cli.shrink_seconds);
            self.bar.suspend(|| eprintln!("{}", failure.report()));
            self.failure = Some(failure);
        }
        let violations = self.violations();
        let word = format!("seed {} of {}, {violations} violations", trial.seed, trial.kind.name());
        self.bar.set_message(word);
        self.bar.inc(1);
    }

    pub(super) fn violations(&self) -> u64 {
        self.sums.iter().map(|(_, sum)| sum.violations).sum()
    }
}

/// Runs the agenda. True if no invariant was broken.
pub(super) fn run(cli: &Cli, agenda: &Agenda, bug: Option<Bug>) -> bool {
    let sums = agenda.kinds().into_iter().map(|kind| (kind, Sum::default())).collect();
    let bar = progress(agenda.count());
    let began = Instant::now();
    let run = Run { cli: cli.clone(), began, sums, failure: None, bar: bar.clone() };
    *under_way() = Some(run);
    let trial = |(kind, seed)| {
        let fails = cli.fail_call;
        let reduction = cli.reduction.clone();
        Trial { seed, kind, bug, fails, reduction }
    };
    let next = AtomicU64::new(0);
    let is_over = AtomicBool::new(false);
    let work = |results: &Sender<(u64, Trial, Outcome)>| {
        while !is_over.load(Ordering::Relaxed)
            && cli.minutes.is_none_or(|limit| began.elapsed() < limit)
        {
            let n = next.fetch_add(1, Ordering::Relaxed);
            let Some(trial) = agenda.at(n).map(trial) else { return };
            let outcome = trial.run();
            if results.send((n, trial, outcome)).is_err() {
                return;
            }
        }
    };
    std::thread::scope(|scope| {
        let (sender, receiver) = channel();
        for _ in 0..cli.threads() {
            let sender = sender.clone();
            scope.spawn(move || work(&sender));
        }
        drop(sender);
        take_in_order(&receiver, |trial, outcome| {
            // With a planted bug, the sweep stops at the first violation.
            let is_enough = bug.is_some() && outcome.violation.is_some();
            if let Some(run) = under_way().as_mut() {
                run.take(trial, outcome);
            }
            is_over.fetch_or(is_enough, Ordering::Relaxed);
            is_enough
        });
    });
    bar.finish_and_clear();
    let Some(run) = under_way().take() else { return false };
    messages::run(&run);
    run.violations() == 0
}

/// Passes the results to `take` in order of their numbers, until it returns true.
fn take_in_order(
    results: &Receiver<(u64, Trial, Outcome)>,
    mut take: impl FnMut(&Trial, &Outcome) -> bool,
) {
    let mut early = BTreeMap::new();
    let mut next = 0;
    for (n, trial, outcome) in results {
        early.insert(n, (trial, outcome));
        while let Some((trial, outcome)) = early.remove(&next) {
            next += 1;
            if take(&trial, &outcome) {
                return;
            }
        }
    }
}

/// A progress bar, which is drawn only on a terminal.
pub(super) fn progress(length: Option<u64>) -> ProgressBar {
    let (bar, template) = match length {
        Some(length) => {
            (ProgressBar::new(length), "{bar:30} {pos}/{len} {elapsed} (left {eta}) {msg}")
        }
        None => (ProgressBar::new_spinner(), "{spinner} {pos} worlds {elapsed} {msg}"),
    };
    let style = ProgressStyle::with_template(template);
    bar.with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shared::check::Violation;

    #[test]
    fn the_first_failure_is_the_first_of_the_agenda_whichever_ends_first() {
        let kind = Kind::all()[0];
        let (sender, receiver) = channel();
        for n in [2_u64, 0, 3, 1] {
            let trial = Trial::new(kind, n);
            let violation = (n > 0).then(|| Violation::new("x", "y"));
            let outcome = Outcome { violation, ..Outcome::default() };
            sender.send((n, trial, outcome)).expect("it is received");
        }
        drop(sender);
        let mut sum = Sum::default();
        take_in_order(&receiver, |trial, outcome| {
            sum.add(trial.seed, outcome);
            trial.seed == 2
        });
        assert_eq!((sum.seeds, sum.violations, sum.first), (3, 2, Some(1)));
    }
}
