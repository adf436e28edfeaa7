//! Named steps, timed, and the table at the end.
//!
//! Inputs -> outputs: names and work -> rows; rows -> a table.
//! Invariants: a step is ok, failed or SKIPPED with a reason; nothing else, and never silently.

use std::time::{Duration, Instant};

/// What became of a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Passed,
    Failed,
    /// The step could not run here, for this reason.
    Skipped(String),
}

impl Outcome {
    /// `Passed` or `Failed`.
    pub(crate) fn of(passed: bool) -> Self {
        if passed { Self::Passed } else { Self::Failed }
    }

    fn word(&self) -> String {
        match self {
            Self::Passed => String::from("ok"),
            Self::Failed => String::from("FAILED"),
            Self::Skipped(why) => format!("SKIPPED: {why}"),
        }
    }
}

/// One line of the table.
#[derive(Clone, Debug)]
pub(crate) struct Row {
    name: String,
    took: Duration,
    outcome: Outcome,
}

/// Steps that ran so far.
#[derive(Debug, Default)]
pub(crate) struct Steps {
    rows: Vec<Row>,
}

impl Steps {
    /// Runs one step, prints its name before and its time after; false if it failed.
    pub(crate) fn run(
        &mut self,
        name: &str,
        work: impl FnOnce() -> anyhow::Result<Outcome>,
    ) -> anyhow::Result<bool> {
        eprintln!("\n== {name}");
        let start = Instant::now();
        let outcome = work()?;
        let took = start.elapsed();
        eprintln!("== {name}: {} ({:.1} s)", outcome.word(), took.as_secs_f64());
        let go_on = outcome != Outcome::Failed;
        self.rows.push(Row { name: name.to_owned(), took, outcome });
        Ok(go_on)
    }

    /// True if no step failed.
    pub(crate) fn all_passed(&self) -> bool {
        self.rows.iter().all(|row| row.outcome != Outcome::Failed)
    }

    /// Formats the steps with their times and outcomes.
    pub(crate) fn table(&self) -> String {
        let width = self.rows.iter().map(|row| row.name.len()).max().unwrap_or(0).max(4);
        let mut table = format!("{:width$}  {:>8}  outcome\n", "step", "seconds");
        for Row { name, took, outcome } in &self.rows {
            table += &format!("{name:width$}  {:>8.1}  {}\n", took.as_secs_f64(), outcome.word());
        }
        let total: Duration = self.rows.iter().map(|row| row.took).sum();
        table + &format!("{:width$}  {:>8.1}\n", "all", total.as_secs_f64())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_step_fails_the_whole_and_is_named() {
        let mut steps = Steps::default();
        assert!(steps.run("one", || Ok(Outcome::Passed)).expect("ran"));
        assert!(steps.run("two", || Ok(Outcome::Skipped(String::from("no data")))).expect("ran"));
        assert!(steps.all_passed());
        assert!(!steps.run("three", || Ok(Outcome::Failed)).expect("ran"));
        assert!(!steps.all_passed());
        let table = steps.table();
        assert!(table.contains("SKIPPED: no data"), "{table}");
        let three = table.lines().find(|line| line.starts_with("three"));
        assert!(three.is_some_and(|line| line.ends_with("FAILED")), "{table}");
    }
}
