//! The private node of a benchmark, and the `main` that lets a benchmark run as that node.

use anyhow::{Context, Result};
use gavel_command::outcome::Outcome;
use gavel_lab::node::{PrivateNode, Setup};
use std::path::Path;
use std::process::ExitCode;

/// Runs as a node if the command line says so, and otherwise runs `measure`, which returns whether
/// its figures met the limits that were asked for.
pub fn main(name: &str, measure: fn() -> Result<bool>) -> ExitCode {
    gavel_lab::run_as_node(&Vec::from_iter(std::env::args_os())).unwrap_or_else(|| {
        let failed = |error| {
            eprintln!("{name}: {error:#}");
            Outcome::CouldNotRun
        };
        measure().map_or_else(failed, Outcome::success_if).into()
    })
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
