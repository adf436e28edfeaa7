//! `ci`: what `.ci/run` runs, and what a person can run just the same.
//!
//! Inputs -> outputs: the checkout -> exit status, a table of steps and seconds.
//! Invariants: the first failure ends the run, is named, and comes with the command to repeat it.
//! Limits: within 45 minutes on two cores, from an empty target directory.

use crate::cli::TestArgs;
use crate::steps::{Outcome, Steps};
use crate::test::DATA_VARIABLE;
use crate::workspace::Workspace;
use crate::{check, doctor, test};
use anyhow::Result;
use std::process::Command;
use std::time::{Duration, Instant};

/// One short run of the whole system.
struct SystemRun {
    name: &'static str,
    /// What a person types to run it alone.
    command: &'static str,
    /// True if the run reads recorded data. It is SKIPPED without that data.
    needs_data: bool,
    /// True if the run needs root and kernel features. It is SKIPPED if it exits with status 2.
    needs_host: bool,
    /// The minute of CI after which a slow machine skips this run and all later ones.
    begins_by: u64,
}

/// A command line for the `gavel` program that the step `build-gavel` built.
macro_rules! gavel {
    ($words:literal) => {
        concat!("{RELEASE}/gavel ", $words)
    };
}

/// A command line that replays a recorded trading day.
macro_rules! day {
    ($words:literal) => {
        concat!(
            gavel!("replay {GAVEL_DATA}/data/lobster/AMZN_5.script.csv.zst --levels 5 --json"),
            " --book {GAVEL_DATA}/data/lobster/",
            "AMZN_2012-06-21_34200000_57600000_orderbook_5.csv.zst ",
            $words
        )
    };
}

/// Short runs of the whole system, after the tests, in this order. In a command, `{GAVEL_DATA}`
/// stands for the folder of recorded data, and `{RELEASE}` for that of release builds.
const SYSTEM_RUNS: &[SystemRun] = &[
    always("ansible-lint", "cargo xtask ansible-lint"),
    always("diagrams", "cargo xtask diagrams --check"),
    always("fuzz-short", "cargo xtask fuzz --seconds 2"),
    by_minute(35, always("build-gavel", "cargo build --release --locked")),
    always("python", "cargo xtask python --binaries {RELEASE}"),
    // Built apart, because it switches the features for planted bugs on.
    by_minute(39, always("build-sim", "cargo build --release --locked -p gavel-sim")),
    always("instructions", "cargo run --quiet --release -p gavel-matching --bin instructions"),
    // Each commit has seeds of its own, and the same ones on every machine.
    always("sim-nodes", "cargo xtask sim --profile node-all --from commit --seeds 10"),
    always("sim-countdown", "cargo xtask sim --countdown --from 4 --seeds 1"),
    always("sim-directory", "cargo xtask sim --profile directory-all --from commit --seeds 150"),
    always("sim-venues", "cargo xtask sim --profile venue-all --from commit --seeds 6"),
    always("sim-fix", "cargo xtask sim --profile fix-all --from commit --seeds 200"),
    with_data("day", day!("")),
    with_data("day-4096", day!("--pipeline 4096")),
    with_data("day-killed", day!("--kill-at 30 --kill-at 60")),
    with_data(
        "day-cluster",
        day!("--nodes 3 --ack quorum --kill-at 50 --trades-out {RELEASE}/trades.csv"),
    ),
    with_data("day-itch", day!("--nodes 3 --kill-at 50 --itch-out {RELEASE}/day.itch")),
    with_data("itch-readers", ITCH_READERS),
    with_host("feed-drill", gavel!("lab drill feed --ack local --trials 3 --json")),
    always("failover", gavel!("drill failover --trials 5 --json")),
    with_host("cluster-storm", gavel!("drill storm --seconds 0")),
    always("demo-cluster", "cargo xtask demo cluster"),
    always("storm", gavel!("storm --kills 20 --over-snapshots")),
    always("demo", "cargo xtask demo --orders 20000"),
    // It builds a Debian image first.
    by_minute(32, always("ops-test", OPS_TEST)),
];

const ITCH_READERS: &str = "cargo xtask itch {RELEASE}/day.itch --day \
    {GAVEL_DATA}/data/lobster/AMZN_5.script.csv.zst \
    {GAVEL_DATA}/data/lobster/AMZN_2012-06-21_34200000_57600000_orderbook_5.csv.zst";

const OPS_TEST: &str =
    "cargo xtask ops-test --short --only hosts,site,second-run,upgrade --binaries {RELEASE}";

const fn always(name: &'static str, command: &'static str) -> SystemRun {
    SystemRun { name, command, needs_data: false, needs_host: false, begins_by: 41 }
}

const fn by_minute(begins_by: u64, run: SystemRun) -> SystemRun {
    SystemRun { begins_by, ..run }
}

const fn with_data(name: &'static str, command: &'static str) -> SystemRun {
    SystemRun { needs_data: true, ..always(name, command) }
}

const fn with_host(name: &'static str, command: &'static str) -> SystemRun {
    SystemRun { needs_host: true, ..always(name, command) }
}

/// Runs everything.
///
/// # Errors
/// If a step could not be started.
pub(crate) fn run(workspace: &Workspace) -> Result<bool> {
    let mut steps = Steps::default();
    let passed = run_steps(workspace, &mut steps);
    eprintln!("\n{}", steps.table());
    passed
}

fn run_steps(workspace: &Workspace, steps: &mut Steps) -> Result<bool> {
    let began = Instant::now();
    if !steps.run("doctor", || doctor::run(workspace, false).map(Outcome::of))? {
        return Ok(failed("doctor", "cargo xtask doctor"));
    }
    if !steps.run("check", || check::run(workspace).map(Outcome::of))? {
        return Ok(failed("check", "cargo xtask check"));
    }
    if !steps.run("test", || test::run(workspace, &TestArgs::default()).map(Outcome::of))? {
        return Ok(failed("test", "cargo xtask test"));
    }
    let data = std::env::var(DATA_VARIABLE).ok();
    let mut is_late = false;
    for system_run in SYSTEM_RUNS {
        is_late |= began.elapsed() > Duration::from_secs(60 * system_run.begins_by);
        let command = || match is_late {
            true => Ok(Outcome::Skipped("too little of the 45 minutes is left".into())),
            false => system_run.run(workspace, data.as_deref()),
        };
        if !steps.run(system_run.name, command)? {
            return Ok(failed(system_run.name, system_run.command));
        }
    }
    Ok(true)
}

fn failed(name: &str, alone: &str) -> bool {
    eprintln!("\nci: FAILED at {name}. To run it alone:\n    {alone}");
    false
}

impl SystemRun {
    fn run(&self, workspace: &Workspace, data: Option<&str>) -> Result<Outcome> {
        if self.needs_data && data.is_none() {
            return Ok(Outcome::Skipped(format!("{DATA_VARIABLE} is not set")));
        }
        let mut command = self.command(workspace, data);
        if !self.needs_host {
            return workspace.succeeds(&mut command).map(Outcome::of);
        }
        Ok(match command.status()?.code() {
            Some(2) => Outcome::Skipped("it could not run here".into()),
            code => Outcome::of(code == Some(0)),
        })
    }

    fn command(&self, workspace: &Workspace, data: Option<&str>) -> Command {
        let filled = self.command.split_whitespace().map(|word| match data {
            Some(data) => word.replace("{GAVEL_DATA}", data),
            None => word.to_owned(),
        });
        let release = workspace.target().unwrap_or_default().join("release");
        let filled = filled.map(|word| word.replace("{RELEASE}", &release.to_string_lossy()));
        let words: Vec<String> = filled.collect();
        match words[0].as_str() {
            "cargo" => workspace.cargo(&words[1..]),
            program => {
                let mut command = workspace.tool(program);
                command.args(&words[1..]);
                command
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WITH_DATA: SystemRun = with_data("replay", "test -d {GAVEL_DATA}");

    #[test]
    fn a_run_without_its_data_is_skipped_not_passed() {
        let workspace = Workspace::find().expect("tests run inside the checkout");
        let outcome = WITH_DATA.run(&workspace, None).expect("decided");
        assert!(matches!(outcome, Outcome::Skipped(_)));
    }

    #[test]
    fn the_data_folder_replaces_its_placeholder() {
        let workspace = Workspace::find().expect("tests run inside the checkout");
        let here = workspace.root.to_string_lossy();
        assert_eq!(WITH_DATA.run(&workspace, Some(&here)).expect("ran"), Outcome::Passed);
        let nowhere = WITH_DATA.run(&workspace, Some("/no/such/folder")).expect("ran");
        assert_eq!(nowhere, Outcome::Failed);
    }

    #[test]
    fn names_and_commands_of_system_runs_are_sound() {
        for (i, system_run) in SYSTEM_RUNS.iter().enumerate() {
            assert!(!system_run.command.is_empty(), "{} has a command", system_run.name);
            let earlier = SYSTEM_RUNS[..i].iter().all(|other| other.name != system_run.name);
            assert!(earlier, "{} is named once", system_run.name);
            let uses_data = system_run.command.contains("{GAVEL_DATA}");
            assert!(
                !uses_data || system_run.needs_data,
                "{} says that it needs data",
                system_run.name
            );
        }
    }
}
