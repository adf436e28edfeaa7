//! `gavel lab cases`: runs files of engine-neutral matching cases against the order book and the
//! reference book.
//!
//! Inputs -> outputs: case files -> a verdict for each case, and an exit status.
//! Invariants: both books run every case, and must agree on every report and live order. The fast
//! book checks its own invariants after every command. A case is skipped only if it fails and needs
//! a feature that is listed as unsupported.
//! Limits: numbers have 63 bits; a case is held in memory.
//! Not here: the rules (gavel-book); sessions, wire and journal.

mod adapter;
mod conventions;
mod events;
mod needs;
mod parse;
mod report;
mod run;

use crate::outcome::Outcome;
use crate::output;
use anyhow::{Result, ensure};
use report::Tally;
use std::path::PathBuf;

/// Arguments of `gavel lab cases`.
#[derive(Clone, Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub struct CasesArgs {
    /// Case files or pipes, plain or compressed with gzip or zstd; - for standard input.
    #[arg(value_name = "FILE", required_unless_present = "list", conflicts_with = "list")]
    pub files: Vec<PathBuf>,
    /// Print one line of JSON.
    #[arg(long)]
    pub json: bool,
    /// Run every case under these conventions, and under no others ("own" for Gavel's).
    #[arg(long, value_name = "OPTION", value_delimiter = ',', conflicts_with = "list")]
    pub with: Vec<String>,
    /// List the conventions in which venues differ, with Gavel's default and the alternative.
    #[arg(long)]
    pub list: bool,
}

const AFTER_HELP: &str = "\
A case that does not agree with Gavel's own conventions is run with each of the others, one at a \
time, and then, if it has a `conv` line, with two at a time; the table says with which it agreed, \
and whether the case says that it depends on one. `--list` shows them all, `--with` chooses.";

/// Runs the verb.
///
/// # Errors
/// If a file cannot be read or parsed.
pub fn run(args: &CasesArgs) -> Result<Outcome> {
    if args.list {
        if args.json {
            println!("{}", conventions::as_json());
        } else {
            print!("{}", conventions::as_text());
        }
        return Ok(Outcome::Success);
    }
    let tally = run_files(&args.files, &args.with)?;
    output::print(&tally, args.json, report::print)?;
    if tally.passed + tally.failed == 0 {
        eprintln!("gavel: every case was skipped: nothing was judged");
        return Ok(Outcome::CouldNotRun);
    }
    Ok(Outcome::success_if(tally.failed == 0))
}

/// Runs all cases of all files. If `with` names conventions, only those are tried.
///
/// # Errors
/// If a file cannot be read or parsed (with its name and line), or a convention is unknown.
fn run_files(files: &[PathBuf], with: &[String]) -> Result<Tally> {
    ensure!(!files.is_empty(), "no file of cases was named");
    let chosen = conventions::chosen(with)?;
    // All files are parsed first, so that a syntax error is reported before any case runs.
    let parsed: Vec<_> = files.iter().map(|file| parse::read(file)).collect::<Result<_>>()?;
    let mut tally = Tally::default();
    for file in &parsed {
        tally.begin(&file.name);
        for case in &file.cases {
            tally.add(&file.name, case, run::judge(case, chosen));
        }
    }
    Ok(tally)
}
