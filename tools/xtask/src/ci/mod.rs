//! `ci`: what `.ci/run` runs, and with `--long` what runs before a release.
//!
//! Inputs -> outputs: the checkout -> exit status, a table of steps and seconds.
//! Invariants: a step or a test is skipped only for something that a probe has found missing on
//! this host. Any other skip, and every exit status but 0, is a failure. A failure is named, with
//! the command that repeats it.
//! Limits: without `--long`, it takes up to 70 minutes on two slow cores, with a full build.
//! Not here: the list of steps (runs.rs); what a host may lack (needs.rs).

mod background;
mod engine_copies;
mod needs;
mod runs;

use crate::cli::TestArgs;
use crate::steps::{Outcome, Steps};
use crate::test::{self, DATA_VARIABLE};
use crate::workspace::Workspace;
use anyhow::Result;
use background::Background;
use clap::builder::PossibleValuesParser;
use runs::{LONG, ROUTINE, Run, Work};
use std::process::Command;

/// Options of `ci`.
#[derive(Debug, clap::Args)]
pub(crate) struct CiArgs {
    /// Run the steps that are too long for every commit, and go on after a failure.
    #[arg(long)]
    long: bool,
    /// Run only these steps. A step may need what an earlier one has built.
    #[arg(long, value_name = "STEP", value_delimiter = ',', conflicts_with = "long",
          value_parser = PossibleValuesParser::new(ROUTINE.iter().chain(LONG).map(|it| it.name)))]
    only: Vec<String>,
}

/// Runs the chosen steps, and prints their table.
///
/// # Errors
/// If cargo cannot read the workspace.
pub(crate) fn run(workspace: &Workspace, args: &CiArgs) -> Result<bool> {
    let chosen: Vec<_> = match (&args.only[..], args.long) {
        ([], false) => ROUTINE.iter().collect(),
        ([], true) => LONG.iter().collect(),
        (only, _) => {
            ROUTINE.iter().chain(LONG).filter(|it| only.contains(&it.name.into())).collect()
        }
    };
    let mut steps = Steps::default();
    let mut failed = Vec::new();
    let mut background = Vec::new();
    for run in chosen {
        if run.is_alone {
            failed.extend(join(&mut background, &mut steps)?);
        }
        if !failed.is_empty() && !args.long {
            break;
        }
        if let Work::Background(line) = run.work {
            let log = workspace.target()?.join(format!("ci-{}.log", run.name));
            background.push((run.name, Background::start(&command(workspace, line)?, log)?));
        } else if !steps.run(run.name, || Ok(outcome(workspace, run)))? {
            failed.push(run.name);
        }
    }
    failed.extend(join(&mut background, &mut steps)?);
    eprintln!("\n{}", steps.table());
    if !failed.is_empty() {
        let names = failed.join(",");
        eprintln!("ci: FAILED at {names}. To repeat it:\n    cargo xtask ci --only {names}");
    }
    Ok(failed.is_empty())
}

/// Waits for the steps in the background, and returns the names of those that have failed.
fn join(
    background: &mut Vec<(&'static str, Background)>,
    steps: &mut Steps,
) -> Result<Vec<&'static str>> {
    let mut failed = Vec::new();
    for (name, step) in background.drain(..) {
        if !steps.run(name, || step.finish())? {
            failed.push(name);
        }
    }
    Ok(failed)
}

/// Runs one step, unless the host lacks something that it needs.
fn outcome(workspace: &Workspace, run: &Run) -> Outcome {
    if let Some(lack) = run.needs.iter().find_map(|need| need.lack()) {
        return Outcome::Skipped(lack);
    }
    let one_build = TestArgs { build_all: true, ..TestArgs::default() };
    let passed = match run.work {
        Work::QuickTests => tests(workspace, &TestArgs { quick: true, ..one_build }),
        Work::OtherTests => tests(workspace, &TestArgs { rest: true, ..one_build }),
        Work::EngineCopies => engine_copies::check(workspace),
        Work::Command(line) | Work::Background(line) => {
            command(workspace, line).and_then(|mut command| workspace.succeeds(&mut command))
        }
    };
    Outcome::of(passed.inspect_err(|error| eprintln!("ci: {error:#}")).unwrap_or(false))
}

/// Runs what `cargo xtask test` runs. False also if a test skipped without an allowed cause.
fn tests(workspace: &Workspace, args: &TestArgs) -> Result<bool> {
    // A quick run would skip the tests that need Python, rather than install it.
    test::python(workspace, &mut Vec::new())?;
    let (mut passed, reasons) = test::run(workspace, args)?;
    for reason in reasons {
        if let Some(lack) = needs::cause_of_skip(needs::ALL, &reason) {
            eprintln!("ci: the skip {reason:?} is allowed: {lack}");
        } else {
            eprintln!("ci: the skip {reason:?} is NOT allowed: no probe finds anything missing");
            passed = false;
        }
    }
    Ok(passed)
}

/// Turns a step's command line into a command, with its placeholders filled in.
fn command(workspace: &Workspace, line: &str) -> Result<Command> {
    let release = workspace.target()?.join("release").display().to_string();
    let data = std::env::var(DATA_VARIABLE).unwrap_or_default();
    let fill = |word: &str| word.replace("{RELEASE}", &release).replace("{GAVEL_DATA}", &data);
    let words: Vec<_> = line.split_whitespace().map(fill).collect();
    if let ["cargo", "xtask"] = Vec::from_iter(words.iter().take(2).map(String::as_str))[..] {
        // Cargo would wait for the lock of a build in the background.
        let mut command = workspace.tool(workspace.target()?.join("debug/gavel-xtask"));
        command.args(&words[2..]);
        return Ok(command);
    }
    if words[0] == "cargo" {
        return Ok(workspace.cargo(&words[1..]));
    }
    let mut command = workspace.tool(&words[0]);
    command.args(&words[1..]);
    Ok(command)
}

#[cfg(test)]
mod tests {
    use super::needs::tests::{ABSENT, PRESENT};
    use super::*;

    fn outcome_of(line: &'static str, needs: &'static [needs::Need]) -> Outcome {
        let workspace = Workspace::find().expect("tests run inside the checkout");
        outcome(
            &workspace,
            &Run { name: "step", work: Work::Command(line), needs, is_alone: false },
        )
    }

    #[test]
    fn a_step_is_skipped_only_if_a_probe_finds_something_missing() {
        assert_eq!(outcome_of("true", &[PRESENT]), Outcome::Passed);
        assert_eq!(outcome_of("false", &[PRESENT, ABSENT]), Outcome::Skipped("no moon".into()));
    }

    #[test]
    fn a_wrong_flag_and_a_missing_program_fail_like_any_other_status() {
        for line in ["false", "ls --no-such-flag", "no-such-program-anywhere"] {
            assert_eq!(outcome_of(line, &[PRESENT]), Outcome::Failed, "{line}");
        }
    }

    #[test]
    fn a_placeholder_becomes_a_path() {
        let workspace = Workspace::find().expect("tests run inside the checkout");
        let command = command(&workspace, "{RELEASE}/gavel").expect("the manifests can be read");
        let wanted = workspace.target().expect("the manifests can be read").join("release/gavel");
        assert_eq!(command.get_program(), wanted);
    }
}
