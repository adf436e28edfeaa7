//! Searches for a smaller run that fails in the same way as a given one.
//!
//! ```text
//! end earlier -> no faults at all, or fewer kinds -> fewer of the numbered faults
//!             -> fewer nodes, clients, commands -> end earlier again -> fewer faults again
//! ```
//!
//! Inputs -> outputs: a failing trial -> a reduced one that fails by the same checker.
//! Invariants: the result has been seen to fail; the search ends by its deadline.
//! Limits: the result is small, but not minimal.
//! Source: Zeller and Hildebrandt, Simplifying and isolating failure-inducing input (2002).

use super::attempt::{self, Attempt};
use crate::Trial;
use crate::shared::check::Violation;
use crate::shared::reduction::{Numbers, Reduction};
use std::time::{Duration, Instant};

/// The most bisection steps for the end time, and for the number of commands.
const HALVINGS: u32 = 7;

/// The result of a search.
#[derive(Clone, Debug)]
pub(super) struct Shrunk {
    pub(super) trial: Trial,
    pub(super) tries: u64,
    pub(super) seconds: f64,
    /// The number of faults that the reduced trial injects.
    pub(super) faults: usize,
}

/// Searches with child processes. None if no smaller trial fails.
pub(super) fn with_processes(trial: &Trial, found: &Violation, seconds: u64) -> Option<Shrunk> {
    let deadline = Instant::now() + Duration::from_secs(seconds);
    let mut attempt =
        |trial: &Trial| attempt::run(trial, deadline.saturating_duration_since(Instant::now()));
    shrink(trial, found.checker, deadline, &mut attempt)
}

type Attempts<'a> = &'a mut dyn FnMut(&Trial) -> Option<Attempt>;

struct Shrinker<'a> {
    best: Trial,
    /// The failure of `best`.
    found: Attempt,
    tries: u64,
    deadline: Instant,
    attempt: Attempts<'a>,
}

fn shrink(
    trial: &Trial,
    checker: &str,
    deadline: Instant,
    attempt: Attempts<'_>,
) -> Option<Shrunk> {
    let began = Instant::now();
    // The failure was seen in another process, so confirm it first.
    let found = attempt(trial).filter(|found| found.checker == checker)?;
    let mut shrinker = Shrinker { best: trial.clone(), found, tries: 1, deadline, attempt };
    shrinker.all();
    let Shrinker { best, found, tries, .. } = shrinker;
    let seconds = began.elapsed().as_secs_f64();
    let faults = found.faults.len();
    (best.reduction != trial.reduction).then_some(Shrunk { trial: best, tries, seconds, faults })
}

impl Shrinker<'_> {
    fn all(&mut self) {
        self.earlier();
        let is_calm = self.try_reduction(|reduction| reduction.only = Some(Numbers::default()));
        self.kinds();
        if !is_calm {
            self.numbers();
        }
        self.smaller();
        self.earlier();
        if !is_calm {
            self.numbers();
        }
    }

    /// Tries a further reduction, and keeps it if the same checker still fails.
    fn try_reduction(&mut self, change: impl FnOnce(&mut Reduction)) -> bool {
        let mut trial = self.best.clone();
        change(&mut trial.reduction);
        if trial.reduction == self.best.reduction || Instant::now() >= self.deadline {
            return false;
        }
        self.tries += 1;
        match (self.attempt)(&trial) {
            Some(found) if found.checker == self.found.checker => {
                self.best = trial;
                self.found = found;
                true
            }
            _ => false,
        }
    }

    /// Bisects the time at which faults stop.
    fn earlier(&mut self) {
        let mut least_ms = 0;
        let failed_ms = |found: &Attempt| found.elapsed_ns.div_ceil(1_000_000);
        let until_ms =
            |reduction: &Reduction| reduction.until_ns.map_or(u64::MAX, |ns| ns / 1_000_000);
        let at_ms = failed_ms(&self.found);
        if at_ms < until_ms(&self.best.reduction) {
            self.try_reduction(|reduction| reduction.until_ns = Some(at_ms * 1_000_000));
        }
        for _ in 0..HALVINGS {
            let most_ms = until_ms(&self.best.reduction).min(failed_ms(&self.found));
            let middle_ms = least_ms + most_ms.saturating_sub(least_ms) / 2;
            if !self.try_reduction(|reduction| reduction.until_ns = Some(middle_ms * 1_000_000)) {
                least_ms = middle_ms;
            }
        }
    }

    /// Tries to leave out each kind of fault.
    fn kinds(&mut self) {
        for kind in self.found.kinds.clone() {
            if self.best.reduction.has(&kind) {
                self.try_reduction(|reduction| reduction.without.push(kind));
            }
        }
    }

    /// Tries to leave out numbered faults: all of them, then halves, quarters and so on.
    fn numbers(&mut self) {
        let mut size = self.found.faults.len();
        while size > 0 {
            let mut start = 0;
            while start < self.found.faults.len() {
                let mut left = self.found.faults.clone();
                let end = left.len().min(start + size);
                left.drain(start..end);
                if !self.try_reduction(|reduction| reduction.only = Some(Numbers(left))) {
                    start += size;
                }
            }
            size /= 2;
        }
    }

    /// Tries fewer nodes, clients and commands.
    fn smaller(&mut self) {
        if self.best.kind.is_cluster() {
            self.try_reduction(|reduction| reduction.nodes = Some(3));
        }
        let _ = (1..=3)
            .any(|clients| self.try_reduction(|reduction| reduction.clients = Some(clients)));
        for _ in 0..HALVINGS {
            let half = self.found.commands / 2;
            if half == 0 || !self.try_reduction(|reduction| reduction.commands = Some(half)) {
                break;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Kind;

    /// A fake run of 40 faults that fails within 20 s if all faults in `needs` are injected.
    fn fails(trial: &Trial, needs: &[u64]) -> Option<Attempt> {
        let reduction = &trial.reduction;
        let kind = |number: u64| if number.is_multiple_of(3) { "crash" } else { "wipe" };
        let faults: Vec<u64> = (1..=40).filter(|n| reduction.has_fault(*n, kind(*n))).collect();
        let is_long = reduction.until_ns.is_none_or(|ns| ns >= 12_000_000_000);
        let is_there = needs.iter().all(|number| faults.contains(number));
        let checker = if reduction.clients == Some(1) { "another" } else { "once" };
        (is_long && is_there).then(|| Attempt {
            checker: checker.to_owned(),
            elapsed_ns: 20_000_000_000.min(reduction.until_ns.unwrap_or(u64::MAX)),
            commands: reduction.commands.unwrap_or(5_000).min(5_000),
            kinds: faults.iter().map(|number| kind(*number).to_owned()).collect(),
            faults,
            ..Attempt::default()
        })
    }

    fn shrunk(needs: &[u64]) -> Shrunk {
        let kind = Kind::named("venue-five").expect("a kind");
        let trial = Trial::new(kind, 1);
        let deadline = Instant::now() + Duration::from_secs(600);
        shrink(&trial, "once", deadline, &mut |trial| fails(trial, needs)).expect("a smaller one")
    }

    #[test]
    fn only_the_faults_that_cause_the_failure_remain() {
        let reduction = shrunk(&[3, 17, 21]).trial.reduction;
        assert_eq!(reduction.only, Some(Numbers(vec![3, 17, 21])));
        let until_s = reduction.until_ns.expect("it ends earlier") / 1_000_000_000;
        assert!((12..14).contains(&until_s), "{until_s} s");
        // With one client another checker fails, which is a different failure.
        assert_eq!((reduction.clients, reduction.nodes), (Some(2), Some(3)));
        assert!(reduction.commands.is_some_and(|commands| commands < 100));
        let reduction = shrunk(&[]).trial.reduction;
        assert_eq!(reduction.only, Some(Numbers(Vec::new())));
        let reduction = shrunk(&[3, 21]).trial.reduction;
        assert_eq!(
            (reduction.only, &reduction.without[..]),
            (Some(Numbers(vec![3, 21])), &["wipe".into()][..])
        );
    }

    #[test]
    fn nothing_is_shrunk_after_the_deadline_or_without_a_repeat_failure() {
        let kind = Kind::all()[0];
        let trial = Trial::new(kind, 1);
        let fail = |trial: &Trial| fails(trial, &[3]);
        assert!(shrink(&trial, "once", Instant::now(), &mut { fail }).is_none());
        let later = Instant::now() + Duration::from_secs(600);
        assert!(shrink(&trial, "another", later, &mut { fail }).is_none());
    }
}
