//! The tree's Python: its linters, and the Python client's wheel and tests.
//!
//! Inputs -> outputs: the checkout, and the programs to test against -> exit status.
//! Invariants: the tests import the installed wheel, and run in a folder outside the checkout.

use crate::venv;
use crate::workspace::Workspace;
use anyhow::Result;
use std::path::PathBuf;

const CLIENT: &str = "tools/python";
const REQUIREMENTS: &str = "tools/python/requirements.txt";

/// Options of `python`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct PythonArgs {
    /// Take gaveld and gavel from this folder, and build nothing.
    #[arg(long, value_name = "DIR")]
    binaries: Option<PathBuf>,
    /// How often the primary fails under each acknowledgement rule.
    #[arg(long, value_name = "N", default_value_t = 4)]
    failovers: u32,
    /// How often each client and each reader of the feed is interrupted at a random point.
    #[arg(long, value_name = "N", default_value_t = 200)]
    interrupts: u32,
}

/// The Python of the virtual environment with the linters and pytest, which is made if necessary.
pub(crate) fn interpreter(workspace: &Workspace) -> Result<PathBuf> {
    let folder = workspace.target()?.join("python-venv");
    venv::ensure(workspace, &folder, REQUIREMENTS)?;
    Ok(folder.join("bin/python"))
}

/// Compares the generated codec with the schema, and runs ruff and mypy over all Python.
pub(crate) fn lint(workspace: &Workspace) -> Result<bool> {
    let python = interpreter(workspace)?;
    let mut passed = true;
    for words in [
        "tools/python/generate.py --check",
        "-m ruff check --quiet",
        "-m ruff format --check --quiet",
        "-m mypy",
    ] {
        passed &= workspace.succeeds(workspace.tool(&python).args(words.split(' ')))?;
    }
    Ok(passed)
}

/// Builds and installs the client's wheel, and runs its tests against real nodes.
pub(crate) fn test(workspace: &Workspace, args: &PythonArgs) -> Result<bool> {
    let python = interpreter(workspace)?;
    let mut build = workspace.cargo(["build", "--release", "--locked"]);
    if args.binaries.is_none() && !workspace.succeeds(&mut build)? {
        return Ok(false);
    }
    let release = workspace.target()?.join("release");
    let binaries = std::path::absolute(args.binaries.as_ref().unwrap_or(&release))?;
    // pip builds the wheel from the folder, and installs that.
    let mut pip = workspace.tool(&python);
    pip.args(["-m", "pip", "install", "--disable-pip-version-check", "--quiet"]);
    pip.args(["--force-reinstall", "--no-deps", "--no-build-isolation", CLIENT]);
    let mut pytest = workspace.tool(&python);
    pytest.args(["-m", "pytest", "--quiet", "--capture=no"]).arg(workspace.root.join(CLIENT));
    pytest.current_dir(std::env::temp_dir()).env("PYTHONSAFEPATH", "1").env_remove("PYTHONPATH");
    pytest.env("GAVEL_BINARIES", binaries).env("GAVEL_FAILOVERS", args.failovers.to_string());
    pytest.env("GAVEL_INTERRUPTS", args.interrupts.to_string());
    Ok(workspace.succeeds(&mut pip)? && workspace.succeeds(&mut pytest)?)
}
