//! The result of a run of cases, and its table.
//!
//! Inputs -> outputs: verdicts -> counts, failures, a table.
//! Invariants: every case is counted once.
//! Not here: running cases (run.rs).

use super::conventions;
use super::needs::SUPPORTED;
use super::parse::Case;
use super::run::Verdict;
use serde::Serialize;
use std::collections::BTreeSet;

/// A failed case, with its first mismatch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
struct Failure {
    file: String,
    case: String,
    /// The line of the command, or of the book.
    line: usize,
    /// The command, or the last one before the book.
    command: String,
    /// The actual events, separated by " ; ".
    got: String,
    /// The expected events.
    want: String,
}

/// A case that was skipped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
struct Skip {
    file: String,
    case: String,
    /// The unsupported feature that the case needs.
    need: String,
}

/// A case that agreed under a convention that is not Gavel's own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
struct Selected {
    file: String,
    case: String,
    /// The options that were set.
    option: String,
    /// The case says that its expectation depends on a convention.
    case_says_so: bool,
}

/// The counts of one file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
struct FileTally {
    file: String,
    passed: usize,
    failed: usize,
    skipped: usize,
}

/// The result of all files.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(super) struct Tally {
    pub(super) passed: usize,
    pub(super) failed: usize,
    skipped: usize,
    failures: Vec<Failure>,
    skips: Vec<Skip>,
    selected: Vec<Selected>,
    /// The unsupported features that skipped cases need.
    unsupported: BTreeSet<String>,
    files: Vec<FileTally>,
}

impl Tally {
    /// Starts the counts of the next file.
    pub(super) fn begin(&mut self, file: &str) {
        self.files.push(FileTally { file: file.to_owned(), ..FileTally::default() });
    }

    /// Counts a case of the current file.
    pub(super) fn add(&mut self, file: &str, case: &Case, verdict: Verdict) {
        let case_says_so = case.has_convention;
        let file = file.to_owned();
        let case = case.name.clone();
        let Some(of_file) = self.files.last_mut() else { return };
        match verdict {
            Verdict::Passed(under) => {
                self.passed += 1;
                of_file.passed += 1;
                if let Some(under) = under {
                    let option = conventions::named(under);
                    self.selected.push(Selected { file, case, option, case_says_so });
                }
            }
            Verdict::Failed { line, command, got, want } => {
                self.failed += 1;
                of_file.failed += 1;
                self.failures.push(Failure { file, case, line, command, got, want });
            }
            Verdict::Skipped(need) => {
                self.skipped += 1;
                of_file.skipped += 1;
                self.unsupported.insert(need.clone());
                self.skips.push(Skip { file, case, need });
            }
        }
    }
}

/// The table of files, followed by every failure.
pub(super) fn print(tally: &Tally) {
    let names = tally.files.iter().map(|of| of.file.as_str()).chain(["file"]);
    let wide = names.map(str::len).max().unwrap_or(0);
    println!("{:<wide$}  passed  failed  skipped  conventions selected", "file");
    for of in &tally.files {
        let FileTally { file, passed, failed, skipped } = of;
        print!("{file:<wide$}  {passed:>6}  {failed:>6}  {skipped:>7}");
        for one in tally.selected.iter().filter(|one| one.file == *file) {
            let unsaid = if one.case_says_so { "" } else { ", which does not say so" };
            print!("  {} ({}{unsaid})", one.option, one.case);
        }
        println!();
    }
    let Tally { passed, failed, skipped, .. } = tally;
    println!("{:<wide$}  {passed:>6}  {failed:>6}  {skipped:>7}", "all");
    let unsupported: Vec<&str> = tally.unsupported.iter().map(String::as_str).collect();
    let none = if unsupported.is_empty() { "none" } else { &unsupported.join(" ") };
    println!("supported: {}; unsupported: {none}", SUPPORTED.join(" "));
    for Skip { file, case, need } in &tally.skips {
        println!("SKIPPED {file}: {case} needs {need}");
    }
    tally.failures.iter().for_each(print_failure);
}

fn print_failure(failure: &Failure) {
    let Failure { file, case, line, command, got, want } = failure;
    println!("\nFAILED {file}:{line}: {case}\n  > {command}");
    let (got, want): (Vec<&str>, Vec<&str>) =
        (got.split(" ; ").collect(), want.split(" ; ").collect());
    let same = got.iter().zip(&want).take_while(|(got, want)| got == want).count();
    for line in &want[..same] {
        println!("    {line}");
    }
    for line in &want[same..] {
        println!("  - {line}");
    }
    for line in &got[same..] {
        println!("  + {line}");
    }
}
