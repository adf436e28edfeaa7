//! `test`: all tests, and the set-up that they need.
//!
//! Inputs -> outputs: the checkout, `GAVEL_DATA` -> exit status, one summary line.
//! Invariants: nothing is installed outside the checkout; a test that could not run is named, with
//! its reason.
//! Limits: the tests share one Python environment, `.venv`, with the packages in [`REQUIREMENTS`].

mod quick;
mod report;

use crate::cli::TestArgs;
use crate::workspace::{Workspace, on_path, shown};
use anyhow::{Context, Result, bail};
use report::Report;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

/// The script that installs the programs that tests use.
const PACKAGES: &str = ".ci/packages";

/// The Python packages of the tests that speak to Gavel from Python.
const REQUIREMENTS: &str = "engine/wire/tests/foreign/requirements.txt";

/// The folder of the tests' Python environment.
const VENV: &str = ".venv";

/// The environment variable that names the tests' Python interpreter.
const PYTHON_VARIABLE: &str = "GAVEL_PYTHON";

/// The environment variable that names the folder of recorded data.
pub(crate) const DATA_VARIABLE: &str = "GAVEL_DATA";

/// Runs the tests. Returns whether they passed, and each reason for which one skipped.
///
/// # Errors
/// If the set-up fails or cargo cannot be started.
pub(crate) fn run(workspace: &Workspace, args: &TestArgs) -> Result<(bool, Vec<String>)> {
    let start = Instant::now();
    let mut notes = Vec::new();
    // A quick run installs nothing, but uses what is there.
    let wants_python = !args.quick || workspace.root.join(VENV).is_dir();
    let python = if wants_python { python(workspace, &mut notes)? } else { None };
    note_data(&mut notes)?;
    let has_nextest = on_path("cargo-nextest");
    // Only nextest can build a package's tests and leave them out of the run.
    let args = &TestArgs { build_all: args.build_all && has_nextest, ..args.clone() };
    let runner = if has_nextest { "nextest run" } else { "test --lib --bins" };
    let mut cargo = workspace.cargo(runner.split(' '));
    select(cargo.args(["--tests", "--no-fail-fast"]), args);
    if let Some(filter) = package_filter(args) {
        cargo.args(["--filterset", &filter]);
    }
    cargo.envs(python.map(|python| (PYTHON_VARIABLE, python)));
    let (passed, report) = match has_nextest {
        true => run_nextest(workspace, cargo.args(&args.names))?,
        false => run_cargo_test(cargo.args(["--", "--show-output"]).args(&args.names))?,
    };
    let passed = passed && run_doc_tests(workspace, args, &mut notes)?;
    let passed = passed && (!args.quick || quick::run_drills(workspace, args.build_all)?);
    print_report(workspace, &report);
    if args.quick {
        quick::print_left_out(workspace)?;
    }
    if !report.failures().is_empty() {
        eprintln!("test: what failed\n{}", report.failures());
    }
    let word = if passed { "passed" } else { "FAILED" };
    let seconds = start.elapsed().as_secs_f64();
    let skipped = report.skipped();
    eprintln!("test: {word} in {seconds:.1} s; {skipped} tests SKIPPED ({})", notes.join("; "));
    Ok((passed, report.skip_reasons()))
}

fn run_nextest(workspace: &Workspace, cargo: &mut Command) -> Result<(bool, Report)> {
    let junit = workspace.target()?.join(report::JUNIT);
    // A report of an earlier run would be taken for this run's.
    let _ = std::fs::remove_file(&junit);
    let passed = workspace.succeeds(cargo)?;
    // There is no report if the build failed.
    Ok((passed, Report::from_junit(&std::fs::read_to_string(&junit).unwrap_or_default())))
}

fn run_cargo_test(cargo: &mut Command) -> Result<(bool, Report)> {
    eprintln!("+ {}", shown(cargo));
    let mut cargo = cargo.stdout(Stdio::piped()).spawn().context("cannot start cargo")?;
    let mut report = Report::default();
    for line in BufReader::new(cargo.stdout.take().expect("it is piped")).split(b'\n') {
        let line = String::from_utf8_lossy_owned(line?);
        if report.take_libtest_line(&line) {
            println!("{line}");
        }
    }
    Ok((cargo.wait()?.success(), report))
}

fn print_report(workspace: &Workspace, report: &Report) {
    let slowest = report.slowest();
    if !slowest.is_empty() {
        eprintln!("\ntest: the slowest\n{slowest}");
    }
    if report.skipped() == 0 {
        return;
    }
    eprintln!("test: counted as passed above, but SKIPPED in whole or in part\n{}", report.skips());
    let missing = workspace.tool(workspace.root.join(PACKAGES)).arg("--missing").output();
    let missing = missing.map(|it| String::from_utf8_lossy(&it.stdout).trim().to_owned());
    if let Ok(missing) = missing
        && !missing.is_empty()
    {
        eprintln!("test: this machine lacks {missing}. On Debian, {PACKAGES} installs them.\n");
    }
}

/// Documentation examples, which nextest does not run. A run of named tests leaves them out.
fn run_doc_tests(workspace: &Workspace, args: &TestArgs, notes: &mut Vec<String>) -> Result<bool> {
    let packages = workspace.packages()?;
    let is_chosen = |name: &String| args.package.is_empty() || args.package.contains(name);
    let has_library =
        packages.iter().any(|package| is_chosen(&package.name) && package.has_library());
    if !args.names.is_empty() || !has_library {
        notes.push(String::from("doc tests left out"));
        return Ok(true);
    }
    if args.build_all && args.rest {
        notes.push(String::from("doc tests left to --quick"));
        return Ok(true);
    }
    let mut cargo = workspace.cargo(["test", "--quiet", "--doc"]);
    select(&mut cargo, args);
    notes.push(String::from("doc tests"));
    workspace.succeeds(&mut cargo)
}

/// Names the packages to build. Their choice decides the features of all that they depend on, so
/// cargo compiles the core again for each different choice.
fn select(cargo: &mut Command, args: &TestArgs) {
    if args.build_all {
        cargo.arg("--workspace");
        return;
    }
    let core = crate::tidy::core_packages();
    if args.quick {
        // In a whole run, other packages switch these features on.
        cargo.arg("--all-features");
        cargo.args(core.iter().flat_map(|name| ["--package", name]));
    } else if args.package.is_empty() {
        cargo.arg("--workspace");
    }
    if args.rest {
        cargo.args(core.iter().flat_map(|name| ["--exclude", name]));
    }
    for package in &args.package {
        cargo.args(["--package", package]);
    }
    if args.release {
        cargo.arg("--release");
    }
}

/// The nextest filter that chooses a part of the tests from a build of all.
fn package_filter(args: &TestArgs) -> Option<String> {
    if !args.build_all || !(args.quick || args.rest) {
        return None;
    }
    let core = crate::tidy::core_packages();
    let each: Vec<_> = core.iter().map(|name| format!("package(={name})")).collect();
    let negation = if args.rest { "not " } else { "" };
    Some(format!("{negation}({})", each.join(" | ")))
}

fn note_data(notes: &mut Vec<String>) -> Result<()> {
    match std::env::var_os(DATA_VARIABLE) {
        Some(folder) if !Path::new(&folder).is_dir() => bail!(
            "{DATA_VARIABLE} names {}, which is no folder: correct it, or unset it to go without \
             recorded data",
            Path::new(&folder).display()
        ),
        Some(folder) => notes.push(format!("data from {}", Path::new(&folder).display())),
        None => notes.push(format!("recorded data SKIPPED: {DATA_VARIABLE} is not set")),
    }
    Ok(())
}

/// The Python interpreter for tests. Creates its virtual environment if necessary.
pub(crate) fn python(workspace: &Workspace, notes: &mut Vec<String>) -> Result<Option<PathBuf>> {
    if let Some(python) = std::env::var_os(PYTHON_VARIABLE) {
        notes.push(format!("{PYTHON_VARIABLE} as set"));
        return Ok(Some(python.into()));
    }
    let folder = workspace.root.join(VENV);
    if let Err(error) = crate::venv::ensure(workspace, &folder, REQUIREMENTS) {
        eprintln!("test: no .venv, so the tests that need Python are skipped: {error:#}");
        notes.push(format!("Python SKIPPED: run {PACKAGES}, or set {PYTHON_VARIABLE}"));
        return Ok(None);
    }
    notes.push(String::from("Python from .venv"));
    Ok(Some(folder.join("bin/python")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rest_excludes_exactly_what_a_quick_run_names() {
        let packages = |args: TestArgs, flag: &str| {
            let mut cargo = Command::new("cargo");
            select(&mut cargo, &args);
            let words: Vec<_> = cargo.get_args().map(ToOwned::to_owned).collect();
            let pairs = words.windows(2).filter(|pair| pair[0] == flag);
            pairs.map(|pair| pair[1].clone()).collect::<Vec<_>>()
        };
        let quick = packages(TestArgs { quick: true, ..TestArgs::default() }, "--package");
        let excluded = packages(TestArgs { rest: true, ..TestArgs::default() }, "--exclude");
        assert_eq!(quick, excluded);
        assert!(quick.contains(&"gavel-book".into()) && !quick.contains(&"gavel-node".into()));
    }

    #[test]
    fn in_a_build_of_all_the_rest_is_what_a_quick_run_leaves_out() {
        let all = TestArgs { build_all: true, ..TestArgs::default() };
        let quick = package_filter(&TestArgs { quick: true, ..all.clone() }).unwrap();
        assert!(quick.contains("package(=gavel-book)") && !quick.contains("gavel-node"));
        let rest = package_filter(&TestArgs { rest: true, ..all.clone() });
        assert_eq!(rest, Some(format!("not {quick}")));
        assert_eq!(package_filter(&all), None);
    }

    #[test]
    fn packages_are_named_or_all() {
        let mut all = Command::new("cargo");
        select(&mut all, &TestArgs::default());
        assert!(all.get_args().any(|arg| arg == "--workspace"));
        let args = TestArgs {
            release: true,
            package: vec![String::from("gavel-book")],
            ..TestArgs::default()
        };
        let mut one = Command::new("cargo");
        select(&mut one, &args);
        let one: Vec<_> = one.get_args().collect();
        assert_eq!(one, ["--package", "gavel-book", "--release"]);
    }
}
