//! `gavel-load`: measures the latency of a deployed or a private venue, and checks the measurement.
//!
//! ```text
//! schedule -> drive (venue, control thread) -> samples -> results -> validity -> report
//! ```
//!
//! Inputs -> outputs: a command line -> results.json, report.html and HdrHistogram logs; exit
//! status 0 valid, 1 invalid or short of its aim, 2 could not run.
//! Invariants: latency counts from the intended send time; thresholds are fixed before a run.
//! Limits: `schedule::MESSAGES_MAX` messages a run.
//! Not here: the order flow and its check against the reference book (gavel-lab).
//! Source: Gil Tene, wrk2, on coordinated omission.
#![forbid(unsafe_code)]

mod args;
mod capacity;
mod chart;
mod compare;
mod deployed;
mod drive;
mod feed;
mod floor;
mod funding;
mod hlog;
mod interrupt;
mod measure;
mod metrics;
mod observe;
mod qualify;
mod recovery;
mod report;
mod results;
mod schedule;
mod stalls;
mod sweep;
mod usage;
mod validity;
mod venue;

use args::{Args, Verb};
use clap::Parser;
use std::ffi::OsString;
use std::io::Write;
use std::process::ExitCode;

/// The result of a verb.
struct Verdict {
    is_good: bool,
    text: String,
    json: serde_json::Value,
}

/// The command line, for manual pages and completions.
#[must_use]
pub fn command() -> clap::Command {
    <Args as clap::CommandFactory>::command()
}

/// Runs the command line.
pub fn run(args: Vec<OsString>) -> ExitCode {
    if let Some(status) = gavel_lab::run_as_node(&args) {
        return status;
    }
    let args = Args::try_parse_from(&args).unwrap_or_else(|error| {
        if error.use_stderr() && args.iter().any(|arg| arg == "--json") {
            let line = serde_json::json!({ "error": error.to_string() });
            let _ = writeln!(std::io::stdout(), "{line}");
        }
        error.exit()
    });
    let done =
        interrupt::watch(matches!(args.verb, Verb::Qualify(_))).and_then(|()| match &args.verb {
            Verb::Run(args) => measure::run(args),
            Verb::Sweep(args) => sweep::run(args),
            Verb::Compare(args) => compare::run(args),
            Verb::Plan(args) => capacity::run(args),
            Verb::Qualify(args) => qualify::run(args),
        });
    let (status, text, json) = match done {
        Ok(Verdict { is_good, text, json }) => (u8::from(!is_good), text, json),
        Err(error) => {
            eprintln!("gavel-load: {error:#}");
            (2, String::new(), serde_json::json!({ "error": format!("{error:#}") }))
        }
    };
    let output = if args.json { format!("{json}\n") } else { text };
    // A closed pipe does not change the verdict.
    let _ = std::io::stdout().write_all(output.as_bytes());
    interrupt::resume();
    ExitCode::from(status)
}
