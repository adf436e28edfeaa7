//! `gavel lab certify`: leads a firm's own client through the failures that it must survive.
//!
//! ```text
//! checks --commands--> program <--frames--> proxy <--frames--> three nodes
//!    ^------lines---------+                   |
//!    +---------------traffic------------------+
//! ```
//!
//! Inputs -> outputs: the command line of the firm's program -> a checklist.
//! Invariants: the program's lines are judged by the reports that the nodes have sent. No check is
//! tried after one has failed, because each builds on the state that the last one left.
//! Source: docs/clients/certify.md is the contract with the program.

mod checks;
mod judge;
mod program;
mod proxy;
mod socket;
mod traffic;
pub mod venue;

use crate::outcome::Outcome;
use anyhow::Result;
use checks::{CHECKS, Run};
use serde::Serialize;
use std::ffi::OsString;
use std::time::{Duration, Instant};

/// The longest `--timeout` (s).
const TIMEOUT_S_MAX: u64 = 3_600;

#[derive(Debug, clap::Args)]
pub struct CertifyArgs {
    /// How long the program may take to react, before the check fails.
    #[arg(long, value_name = "SECONDS", default_value_t = 10)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=TIMEOUT_S_MAX))]
    timeout: u64,
    /// Take only TLS, as a venue does from another host. GAVEL_FINGERPRINT names the venue.
    #[arg(long)]
    tls: bool,
    /// Print one line of JSON.
    #[arg(long)]
    json: bool,
    /// The program and its arguments. The manual's page "Certifying a client" says what it must do.
    #[arg(last = true, required = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

/// What the program did wrong. Any other error means that the venue could not be run.
#[derive(Debug)]
struct Mistake(String);

impl std::fmt::Display for Mistake {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Mistake {}

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Verdict {
    Passed,
    Failed,
    NotTried,
}

#[derive(Serialize)]
struct Line {
    name: &'static str,
    result: Verdict,
    expected: &'static str,
    seen: String,
}

#[derive(Serialize)]
struct Checklist {
    passed: usize,
    failed: usize,
    not_tried: usize,
    checks: Vec<Line>,
    elapsed_s: f64,
}

/// Runs the checks, and prints each as it ends.
///
/// # Errors
/// If the venue or the program cannot be started, or the venue fails.
pub fn run(args: &CertifyArgs) -> Result<Outcome> {
    let began = Instant::now();
    let mut run = Run::start(&args.command, Duration::from_secs(args.timeout), args.tls)?;
    let mut checks = Vec::new();
    let mut has_failed = false;
    for check in CHECKS {
        let (result, seen) = match (!has_failed).then(|| (check.run)(&mut run)) {
            None => (Verdict::NotTried, String::new()),
            Some(Ok(seen)) => (Verdict::Passed, seen),
            Some(Err(error)) => (Verdict::Failed, error.downcast::<Mistake>()?.0),
        };
        has_failed |= result == Verdict::Failed;
        let line = Line { name: check.name, result, expected: check.expected, seen };
        match args.json {
            true => eprintln!("{}", shown(&line)),
            false => println!("{}", shown(&line)),
        }
        checks.push(line);
    }
    let count = |result| checks.iter().filter(|line| line.result == result).count();
    let checklist = Checklist {
        passed: count(Verdict::Passed),
        failed: count(Verdict::Failed),
        not_tried: count(Verdict::NotTried),
        checks,
        elapsed_s: began.elapsed().as_secs_f64(),
    };
    crate::output::print(&checklist, args.json, print_summary)?;
    Ok(Outcome::success_if(!has_failed))
}

fn shown(line: &Line) -> String {
    let Line { name, result, expected, seen } = line;
    let word = match result {
        Verdict::Passed => "ok",
        Verdict::Failed => "FAILED",
        Verdict::NotTried => return format!("not tried  {name}"),
    };
    format!("{word:<11}{name:<14}expected: {expected}\n{:<25}seen:     {seen}", "")
}

fn print_summary(checklist: &Checklist) {
    let Checklist { passed, checks, elapsed_s, .. } = checklist;
    println!("{passed} of {} checks passed in {elapsed_s:.1} s", checks.len());
}
