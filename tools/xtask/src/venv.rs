//! Python virtual environments, made again when their requirements change.

use crate::workspace::Workspace;
use anyhow::{Context, Result, ensure};
use std::path::Path;

/// Makes an environment in `folder` with the packages of the file `requirements`, if necessary.
pub(crate) fn ensure(workspace: &Workspace, folder: &Path, requirements: &str) -> Result<()> {
    let wanted = std::fs::read_to_string(workspace.root.join(requirements))
        .with_context(|| format!("cannot read {requirements}"))?;
    if is_current(folder, &wanted) {
        return Ok(());
    }
    ensure!(
        workspace
            .succeeds(workspace.tool("python3").args(["-m", "venv", "--clear"]).arg(folder))?,
        "python3 -m venv failed: install venv (on Debian: apt-get install python3-venv)"
    );
    let mut pip = workspace.tool(folder.join("bin/python"));
    pip.args(["-m", "pip", "install", "--disable-pip-version-check", "--quiet", "--requirement"]);
    ensure!(
        workspace.succeeds(pip.arg(requirements))?,
        "pip could not install {requirements}: is this machine offline?"
    );
    let stamp = folder.join(STAMP);
    std::fs::write(&stamp, wanted).with_context(|| format!("cannot write {}", stamp.display()))
}

/// A copy of the requirements that the environment was made from, written last.
const STAMP: &str = "made-from-requirements.txt";

fn is_current(folder: &Path, wanted: &str) -> bool {
    let made_from = std::fs::read_to_string(folder.join(STAMP));
    made_from.is_ok_and(|made_from| made_from == wanted) && folder.join("bin/python").exists()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_environment_is_made_anew_when_the_requirements_change() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        assert!(!is_current(folder.path(), "a==1\n"), "an empty folder is no environment");
        std::fs::write(folder.path().join(STAMP), "a==1\n").expect("written");
        assert!(!is_current(folder.path(), "a==1\n"), "without an interpreter it is none");
        std::fs::create_dir(folder.path().join("bin")).expect("made");
        std::fs::write(folder.path().join("bin/python"), "").expect("written");
        assert!(is_current(folder.path(), "a==1\n"));
        assert!(!is_current(folder.path(), "a==2\n"));
    }
}
