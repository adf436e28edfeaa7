//! What a test run's output says beyond pass or fail: what failed, what was slow, what skipped.
//!
//! A test that lacks a program, a right or data prints a line `SKIPPED: reason` and returns, so the
//! test runner counts it as passed.
//! Limits: it shows only the [`SLOWEST_SHOWN`] slowest tests and [`FAILURES_SHOWN`] failures.

use std::collections::{BTreeMap, BTreeSet};

const SLOWEST_SHOWN: usize = 10;
const FAILURES_SHOWN: usize = 5;
/// The lines of a failed test's output that are shown, from its panic on.
const FAILURE_LINES: usize = 6;

/// nextest's report, within the target directory (.config/nextest.toml).
pub(super) const JUNIT: &str = "nextest/default/junit.xml";

#[derive(Debug, Default)]
pub(super) struct Report {
    /// Each test's seconds and name.
    times: Vec<(f64, String)>,
    /// The names of the tests that skipped, by reason.
    skips: BTreeMap<String, BTreeSet<String>>,
    /// Each failed test's name, and the first lines of its panic.
    failures: Vec<(String, Vec<String>)>,
    /// The test whose output `cargo test --show-output` is printing.
    printing: Option<String>,
    is_in_successes: bool,
}

impl Report {
    pub(super) fn from_junit(xml: &str) -> Self {
        let mut report = Self::default();
        for element in xml.split("<testcase ").skip(1) {
            let Some((seconds, name)) = time_and_name(element) else { continue };
            let lines = element.split(['\n', '<', '>']).map(unescaped);
            lines.clone().for_each(|line| report.note_output(&name, &line));
            if let Some((_, rest)) = element.split_once("<failure") {
                let text = rest.split_once('>').map_or("", |it| it.1).split('<').next();
                let lines = text.unwrap_or_default().lines().take(FAILURE_LINES);
                report.failures.push((name.clone(), lines.map(unescaped).collect()));
            }
            report.times.push((seconds, name));
        }
        report
    }

    /// Takes a line of `cargo test -- --show-output`. Returns false for the output of passing
    /// tests, which is not worth showing.
    pub(super) fn take_libtest_line(&mut self, line: &str) -> bool {
        if line == "successes:" || line == "failures:" || line.starts_with("test result:") {
            self.is_in_successes = line == "successes:";
            self.printing = None;
        } else if let Some(name) = line.strip_prefix("---- ") {
            self.printing = name.split(' ').next().map(String::from);
        } else if let Some(name) = self.printing.clone() {
            self.note_output(&name, line);
        }
        !self.is_in_successes
    }

    fn note_output(&mut self, test: &str, line: &str) {
        if let Some((_, reason)) = line.strip_prefix("SKIPPED").and_then(|it| it.split_once(": ")) {
            self.skips.entry(reason.into()).or_default().insert(test.into());
        }
    }

    /// How many tests skipped, in whole or in part.
    pub(super) fn skipped(&self) -> usize {
        self.skips.values().flatten().collect::<BTreeSet<_>>().len()
    }

    pub(super) fn skip_reasons(&self) -> Vec<String> {
        self.skips.keys().cloned().collect()
    }

    /// A text that lists each reason for a skip, and under it the tests that gave it.
    pub(super) fn skips(&self) -> String {
        let reason = |(reason, tests): (&String, &BTreeSet<String>)| {
            let tests: String = tests.iter().map(|test| format!("      {test}\n")).collect();
            format!("  {reason}\n{tests}")
        };
        self.skips.iter().map(reason).collect()
    }

    /// A text with the names and panic messages of the first [`FAILURES_SHOWN`] failed tests.
    pub(super) fn failures(&self) -> String {
        let shown = self.failures.iter().take(FAILURES_SHOWN);
        shown.map(|(test, lines)| format!("  {test}\n      {}\n", lines.join("\n      "))).collect()
    }

    /// The slowest tests, slowest first.
    pub(super) fn slowest(&self) -> String {
        let mut times = Vec::from_iter(&self.times);
        times.sort_by(|a, b| b.0.total_cmp(&a.0));
        let rows = times.iter().take(SLOWEST_SHOWN);
        rows.map(|(seconds, name)| format!("{seconds:>9.1} s  {name}\n")).collect()
    }
}

fn unescaped(xml: &str) -> String {
    let entities =
        [("&quot;", "\""), ("&apos;", "'"), ("&lt;", "<"), ("&gt;", ">"), ("&amp;", "&")];
    entities.iter().fold(xml.to_owned(), |text, (entity, plain)| text.replace(entity, plain))
}

/// Reads the attributes of a `testcase` element.
fn time_and_name(element: &str) -> Option<(f64, String)> {
    let attributes = format!(" {}", element.split('>').next()?);
    let value = |name: &str| {
        let (_, rest) = attributes.split_once(&format!(" {name}=\""))?;
        rest.split('"').next()
    };
    let seconds = value("time")?.parse().ok()?;
    Some((seconds, format!("{} {}", value("classname")?, value("name")?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn testcase(i: usize, output: &str) -> String {
        format!(
            "<testcase name=\"tests::t{i}\" classname=\"gavel-book\" timestamp=\"x\" \
             time=\"{i}.25\">\n{output}</testcase>\n"
        )
    }

    #[test]
    fn the_slowest_come_first_and_no_more_than_ten() {
        let tests: String = (1..=12).map(|i| testcase(i, "")).collect();
        let table = Report::from_junit(&format!("<testsuites time=\"99\">{tests}")).slowest();
        assert_eq!(table.lines().count(), SLOWEST_SHOWN);
        assert_eq!(table.lines().next(), Some("     12.2 s  gavel-book tests::t12"));
        assert_eq!(Report::from_junit("<testsuites/>").slowest(), "");
    }

    #[test]
    fn a_failed_test_is_named_with_its_panic() {
        let failure = "<failure type=\"test failure\">panicked at a.rs:1:\n1 &lt; 2</failure>";
        let report = Report::from_junit(&(testcase(1, "") + &testcase(2, failure)));
        let expected = "  gavel-book tests::t2\n      panicked at a.rs:1:\n      1 < 2\n";
        assert_eq!(report.failures(), expected);
    }

    #[test]
    fn a_test_that_says_skipped_is_counted_once_and_named_with_its_reasons() {
        let twice = "<system-out>a\nSKIPPED: no etcd\nSKIPPED in part: not root\n</system-out>";
        let at_once = "<system-err>SKIPPED: no etcd\n</system-err>";
        let quoting = "<system-out>it printed SKIPPED: no\n</system-out>";
        let xml = [testcase(1, twice), testcase(2, at_once), testcase(3, quoting)].concat();
        let report = Report::from_junit(&xml);
        assert_eq!(report.skipped(), 2);
        let expected = "  no etcd\n      gavel-book tests::t1\n      gavel-book tests::t2\n  \
                        not root\n      gavel-book tests::t1\n";
        assert_eq!(report.skips(), expected);
    }

    #[test]
    fn skips_are_found_without_nextest_and_only_failures_are_shown() {
        let output = "test a ... ok\nsuccesses:\n---- a stdout ----\nSKIPPED: no etcd\n\
                      successes:\n    a\nfailures:\n---- b stdout ----\nboom\ntest result: FAILED";
        let mut report = Report::default();
        let shown = Vec::from_iter(output.lines().filter(|line| report.take_libtest_line(line)));
        let expected = "test a ... ok\nfailures:\n---- b stdout ----\nboom\ntest result: FAILED";
        assert_eq!(shown.join("\n"), expected);
        assert_eq!(report.skips(), "  no etcd\n      a\n");
    }
}
