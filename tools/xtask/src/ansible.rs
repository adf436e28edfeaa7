//! Ansible from a virtual environment, and ansible-lint.

use crate::venv;
use crate::workspace::Workspace;
use anyhow::Result;
use std::path::PathBuf;
use std::process::{Command, Stdio};

/// The programs of `ansible/requirements.txt`.
pub(crate) struct Ansible {
    pub(crate) programs: PathBuf,
    pub(crate) playbooks: PathBuf,
}

impl Ansible {
    /// Installs the programs into the target directory, unless they are there already.
    pub(crate) fn install(workspace: &Workspace) -> Result<Self> {
        let folder = workspace.target()?.join("ansible-venv");
        venv::ensure(workspace, &folder, "ansible/requirements.txt")?;
        Ok(Self { programs: folder.join("bin"), playbooks: workspace.root.join("ansible") })
    }

    /// Gives `command` the folder and the environment that Ansible needs.
    pub(crate) fn prepare(&self, command: &mut Command) {
        command.current_dir(&self.playbooks).stdin(Stdio::null());
        command.env("ANSIBLE_CONFIG", self.playbooks.join("ansible.cfg")).env("LC_ALL", "C.UTF-8");
    }
}

/// Runs ansible-lint, and the tests of the filter plugins.
pub(crate) fn lint(workspace: &Workspace) -> Result<bool> {
    let ansible = Ansible::install(workspace)?;
    for words in [
        &["python", "-m", "unittest", "discover", "tests"][..],
        &["ansible-lint", "--nocolor", "--format=pep8"],
    ] {
        let mut command = Command::new(ansible.programs.join(words[0]));
        ansible.prepare(command.args(&words[1..]));
        // Captured, because Ansible refuses to write to a pipe that does not block.
        let output = command.output()?;
        eprint!("{}", String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));
        if !output.status.success() {
            return Ok(false);
        }
    }
    Ok(true)
}
