//! A step that runs beside later ones, in the time in which those leave a CPU idle.

use crate::steps::Outcome;
use anyhow::{Context, Result};
use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

pub(super) struct Background {
    child: Child,
    /// The file that has the step's output until the step is reported.
    log: PathBuf,
}

impl Background {
    /// Starts `command` at idle priority.
    pub(super) fn start(command: &Command, log: PathBuf) -> Result<Self> {
        let output =
            File::create(&log).with_context(|| format!("cannot write {}", log.display()))?;
        let mut idle = Command::new("chrt");
        idle.args(["--idle", "0"]).arg(command.get_program()).args(command.get_args());
        if let Some(folder) = command.get_current_dir() {
            idle.current_dir(folder);
        }
        idle.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output);
        Ok(Self { child: idle.spawn().context("cannot start chrt")?, log })
    }

    /// Waits for the step's end, and prints its output.
    pub(super) fn finish(mut self) -> Result<Outcome> {
        let status = self.child.wait()?;
        eprint!("{}", String::from_utf8_lossy(&fs::read(&self.log)?));
        Ok(Outcome::of(status.success()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_in_the_background_fails_as_its_command_does() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        for (program, outcome) in
            [("true", Outcome::Passed), ("false", Outcome::Failed), ("no-such", Outcome::Failed)]
        {
            let started = Background::start(&Command::new(program), folder.path().join("log"));
            assert_eq!(started.and_then(Background::finish).expect("it ran"), outcome);
        }
    }
}
