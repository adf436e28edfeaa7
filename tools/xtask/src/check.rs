//! `check`: everything that reads the code without running it.

use crate::python;
use crate::spec;
use crate::steps::{Outcome, Steps};
use crate::tidy;
use crate::workspace::Workspace;

/// Runs every check, also after one that failed, and prints what each took.
///
/// # Errors
/// If a check could not be started.
pub(crate) fn run(workspace: &Workspace) -> anyhow::Result<bool> {
    let mut steps = Steps::default();
    steps.run("fmt", || {
        let mut fmt = workspace.cargo(["fmt", "--all", "--", "--check"]);
        workspace.succeeds(&mut fmt).map(Outcome::of)
    })?;
    steps.run("tidy", || tidy::run(workspace).map(Outcome::of))?;
    steps.run("spec", || spec::run(workspace).map(Outcome::of))?;
    steps.run("python", || python::lint(workspace).map(Outcome::of))?;
    steps.run("c", || crate::c_sdk::checks::lint(workspace))?;
    steps.run("clippy", || {
        let mut clippy = workspace.cargo(["clippy", "--workspace", "--all-targets", "--locked"]);
        clippy.args(["--keep-going", "--", "-D", "warnings"]);
        workspace.succeeds(&mut clippy).map(Outcome::of)
    })?;
    eprintln!("\n{}", steps.table());
    Ok(steps.all_passed())
}
