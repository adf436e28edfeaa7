//! Lets a plain `gaveld` serve as a private node.
//!
//! A private node is started as `PROGRAM node ...` and ends with its parent; gaveld does neither.
//! So this program is started through a link, arranges both, and replaces itself with gaveld.

use anyhow::{Context, Result, bail};
use rustix::process::{Signal, set_parent_process_death_signal};
use std::convert::Infallible;
use std::ffi::OsString;
use std::os::unix::{fs::symlink, process::CommandExt};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The name of the link to this program. The link to gaveld lies beside it.
pub(crate) const NAME: &str = "gaveld-launcher";
const GAVELD: &str = "gaveld";

/// The program that runs `binary` as a private node. Links are made in `dir`.
pub(crate) fn program(binary: Option<&Path>, dir: &Path) -> Result<PathBuf> {
    let Some(binary) = binary else { return Ok(std::env::current_exe()?) };
    let cannot_run = || format!("{} cannot be run", binary.display());
    let path = binary.canonicalize().with_context(cannot_run)?;
    let version = Command::new(&path).arg("--version").output().with_context(cannot_run)?;
    match String::from_utf8_lossy(&version.stdout).split(' ').next() {
        Some("gavel" | "gavel-load") => Ok(path),
        Some(GAVELD) => {
            symlink(path, dir.join(GAVELD))?;
            symlink(std::env::current_exe()?, dir.join(NAME))?;
            Ok(dir.join(NAME))
        }
        _ => bail!("{} is not gaveld, gavel or gavel-load", binary.display()),
    }
}

/// Becomes the gaveld beside `link`, with an admin port that the system chooses.
pub(crate) fn exec(link: &Path, flags: &[OsString]) -> Result<Infallible> {
    set_parent_process_death_signal(Some(Signal::KILL))?;
    let mut gaveld = Command::new(link.with_file_name(GAVELD));
    Err(gaveld.args(flags).arg("--admin=127.0.0.2:0").exec().into())
}
