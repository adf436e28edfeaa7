//! `itch`: checks an ITCH file with two third-party readers.

use crate::venv;
use crate::workspace::Workspace;
use anyhow::Result;
use std::path::{PathBuf, absolute};

const REQUIREMENTS: &str = "tools/xtask/readers/requirements.txt";
const JUDGE: &str = "tools/xtask/readers/judge_itch.py";

/// Options of `itch`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct ItchArgs {
    /// What `gavel lab replay --itch-out` wrote.
    file: PathBuf,
    /// The script and the exchange's books of that replay, to compare the books.
    #[arg(long, num_args = 2, value_names = ["SCRIPT", "BOOK"])]
    day: Vec<PathBuf>,
}

pub(crate) fn run(workspace: &Workspace, args: &ItchArgs) -> Result<bool> {
    let folder = workspace.target()?.join("readers-venv");
    venv::ensure(workspace, &folder, REQUIREMENTS)?;
    let files: Vec<_> =
        [&args.file].into_iter().chain(&args.day).map(absolute).collect::<Result<_, _>>()?;
    workspace.succeeds(workspace.tool(folder.join("bin/python")).arg(JUDGE).args(files))
}
