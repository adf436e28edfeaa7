//! The private node of a benchmark, and the `main` that lets a benchmark run as that node.

use anyhow::{Context, Result};
use gavel_command::outcome::Outcome;
use gavel_lab::node::{PrivateNode, Setup};
use std::path::Path;
use std::process::ExitCode;

/// Runs as a node if the command line says so, and otherwise runs `measure`, which returns whether
/// its figures met the limits that were asked for.
pub fn main(name: &str, measure: fn() -> Result<bool>) -> ExitCode {
    let args = Vec::from_iter(std::env::args_os());
    gavel_lab::run_as_node(&args).unwrap_or_else(|| exit_status(name, measure()))
}

/// The exit status for a benchmark's result. An error is printed after the program's `name`.
pub fn exit_status(name: &str, passed: Result<bool>) -> ExitCode {
    let passed = passed.inspect_err(|error| eprintln!("{name}: {error:#}"));
    passed.map_or(Outcome::CouldNotRun, Outcome::success_if).into()
}

/// The CPU time (ns) of the threads of a process that `counts` chooses by their id and name.
pub fn cpu_ns(process: u32, counts: impl Fn(u32, &str) -> bool) -> Result<u64> {
    let mut total = 0;
    for task in std::fs::read_dir(format!("/proc/{process}/task"))? {
        let task = task?;
        let name = std::fs::read_to_string(task.path().join("comm")).unwrap_or_default();
        if counts(task.file_name().to_string_lossy().parse()?, name.trim()) {
            let times = std::fs::read_to_string(task.path().join("schedstat"))?;
            total += times.split(' ').next().unwrap_or_default().parse::<u64>()?;
        }
    }
    Ok(total)
}

/// A temporary folder for a benchmark's files, in `parent` or else in ./target.
pub fn folder(parent: Option<&Path>, prefix: &str) -> Result<tempfile::TempDir> {
    let parent = parent.unwrap_or(Path::new("target"));
    std::fs::create_dir_all(parent)?;
    tempfile::Builder::new().prefix(prefix).tempdir_in(parent).context("a temporary folder")
}

/// The setup of a node that keeps its log and this configuration in `folder`.
pub fn setup(folder: &Path, config: &str) -> Result<Setup> {
    let file = folder.join("gavel.toml");
    std::fs::write(&file, config).with_context(|| file.display().to_string())?;
    let data = Some(folder.join("data"));
    Ok(Setup { data, config: Some(file), reuses_log: true, ..Setup::default() })
}

/// Starts a node with that [`setup`], and waits until it serves.
pub fn start(folder: &Path, config: &str) -> Result<PrivateNode> {
    PrivateNode::start(&setup(folder, config)?)
}
