//! Compares what the venue should have done, what it has reported, and what the program printed.
//!
//! Inputs -> outputs: expected executions, the proxy's traffic, the program's lines -> a mistake,
//! or what is still missing.

use super::Mistake;
use super::traffic::{Execution, Traffic};
use gavel_types::ReportNo;

#[derive(Default)]
pub(super) struct Judge {
    /// What the commands, the other firm and the operator must lead to, each exactly once.
    pub(super) expected: Vec<Execution>,
    /// The orders for which the throttle's reject is as good as an acceptance.
    pub(super) throttled: std::ops::Range<u64>,
    /// The number in the program's last line. All reports up to it were printed correctly.
    printed: ReportNo,
    /// The last report that has survived a restore, until the program prints `rollback`.
    surviving: Option<ReportNo>,
    was_restored: bool,
}

impl Judge {
    pub(super) fn printed(&self) -> ReportNo {
        self.printed
    }

    /// Goes back to a backup, which has the reports up to `surviving`.
    pub(super) fn restore(&mut self, expected: Vec<Execution>, surviving: ReportNo) {
        self.expected = expected;
        self.surviving = Some(surviving);
        self.was_restored = true;
    }

    /// Judges a line of the program.
    pub(super) fn read(&mut self, line: &str, traffic: &Traffic) -> Result<(), Mistake> {
        let mistake = |what: String| Err(Mistake(format!("the program printed `{line}`{what}")));
        let mut words = line.split(' ');
        let word = words.next();
        if word == Some("ready") {
            return Ok(());
        }
        let Some(number) = words.next().and_then(|it| it.parse().ok()).map(ReportNo) else {
            return mistake(", whose second word is no report number".into());
        };
        match (word, self.surviving) {
            (Some("rollback"), Some(surviving)) if number > surviving => {
                return mistake(format!(", but only the reports up to {surviving} survive"));
            }
            (Some("rollback"), None) if !self.was_restored => {
                return mistake(", although the venue has lost nothing".into());
            }
            (Some("rollback"), _) => {
                self.surviving = None;
                self.printed = self.printed.min(number);
                return Ok(());
            }
            (_, Some(_)) => return mistake(" without a `rollback` before it".into()),
            _ if number <= self.printed => {
                return mistake(format!(", although it had reached report {}", self.printed));
            }
            _ => {}
        }
        let Some(execution) = traffic.reports.get(&number).and_then(|it| it.execution) else {
            return mistake(format!(", but the venue has sent no such report {number}"));
        };
        if let Some(skipped) = self.unprinted(traffic).filter(|it| *it < number) {
            return mistake(format!(", and skipped {}", describe(skipped, traffic)));
        }
        if execution.line(number) != line {
            return mistake(format!(" instead of `{}`", execution.line(number)));
        }
        self.printed = number;
        Ok(())
    }

    /// The expected executions that no node has reported.
    pub(super) fn unreported(&self, traffic: &Traffic) -> Result<Vec<Execution>, Mistake> {
        let mut left = self.expected.clone();
        for (number, report) in &traffic.reports {
            let Some(execution) = report.execution else { continue };
            if let Some(at) = left.iter().position(|it| self.satisfies(execution, *it)) {
                left.remove(at);
                continue;
            }
            let reason = report.reason.as_ref().map(|it| format!(" ({it})")).unwrap_or_default();
            return Err(Mistake(format!(
                "the venue's report {number} is {execution}{reason}, so the program has sent a \
                 request wrongly, twice, or after a rollback had lost it"
            )));
        }
        Ok(left)
    }

    /// Says what the venue has not yet reported, or the program not yet printed.
    pub(super) fn missing(&self, traffic: &Traffic) -> Result<Option<String>, Mistake> {
        let unreported = self.unreported(traffic)?;
        if self.surviving.is_some() {
            return Ok(Some("the program has not printed `rollback`".into()));
        }
        if let Some(execution) = unreported.first() {
            return Ok(Some(format!("no node has sent {execution}")));
        }
        let unprinted = self.unprinted(traffic);
        Ok(unprinted.map(|it| format!("the program has not printed {}", describe(it, traffic))))
    }

    fn satisfies(&self, reported: Execution, expected: Execution) -> bool {
        match (reported, expected) {
            (Execution::Throttled { id }, Execution::Accepted { id: order, .. }) => {
                id == order && self.throttled.contains(&id.0)
            }
            _ => reported == expected,
        }
    }

    /// The first report after the program's last line that needs a line, or was never asked for.
    fn unprinted(&self, traffic: &Traffic) -> Option<ReportNo> {
        let mut later = (self.printed.0 + 1..=traffic.last_report().0).map(ReportNo);
        later.find(|number| traffic.reports.get(number).is_none_or(|it| it.execution.is_some()))
    }
}

fn describe(number: ReportNo, traffic: &Traffic) -> String {
    match traffic.reports.get(&number).and_then(|it| it.execution) {
        Some(execution) => format!("`{}`", execution.line(number)),
        None => format!("report {number}, for which it never asked"),
    }
}
