//! Finds the Python client, with which python_firm.py runs.

use super::process::checkouts;
use anyhow::Result;
use std::process::Command;

/// The firm's command; `None` if `python3` cannot import the package, or use keys.
pub(super) fn command() -> Result<Option<Command>> {
    let imports = "import cryptography; from gavel import Client";
    let obstacle = match python()?.args(["-c", imports]).output() {
        Ok(probe) if probe.status.success() => None,
        Ok(probe) => Some(String::from_utf8_lossy_owned(probe.stderr)),
        Err(error) => Some(error.to_string()),
    };
    if let Some(text) = obstacle {
        let why = text.lines().last().unwrap_or_default();
        eprintln!("No Python firm takes part. python3 needs gavel and cryptography: {why}");
        return Ok(None);
    }
    let mut command = python()?;
    command.args(["-u", "-c", include_str!("python_firm.py")]);
    Ok(Some(command))
}

/// `python3`, with the package of the checkout that this program was built in or is run from.
fn python() -> Result<Command> {
    let package = checkouts()?.map(|root| root.join("tools/python/src")).find(|it| it.is_dir());
    let mut command = Command::new("python3");
    command.arg("-B");
    if std::env::var_os("PYTHONPATH").is_none() {
        command.envs(package.map(|it| ("PYTHONPATH", it)));
    }
    Ok(command)
}
