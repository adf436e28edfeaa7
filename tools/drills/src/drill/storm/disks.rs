//! A file system for each node of `gavel lab drill storm`, which can be filled, frozen and erased.
//!
//! Invariants: the file systems are mounted in this process's own mount namespace and vanish with
//! it; a frozen one thaws when this process ends for any reason.

use anyhow::{Context, Result, ensure};
use std::io::Read;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

const MOUNT: &str = r#"mkdir "$1" && truncate -s 2G "$1.img" &&
    mkfs.ext4 -q -m 0 -E lazy_journal_init "$1.img" && mount -o loop,noinit_itable "$1.img" "$1" &&
    rm "$1.img""#;
/// Both commands end with "no space left".
const FILL: &str = r#"fallocate -l 4G "$1/ballast"; cat /dev/zero >>"$1/ballast"; true"#;
const FREEZE: &str = r#"trap '' HUP INT TERM PIPE; mountpoint -q "$1" && fsfreeze -f "$1" || exit
    echo; read _; fsfreeze -u "$1""#;

pub(super) struct Disks {
    mounted: Vec<PathBuf>,
    dir: tempfile::TempDir,
}

impl Disks {
    pub(super) fn mount(nodes: u8) -> Result<Self> {
        let mut disks = Self { mounted: Vec::new(), dir: gavel_lab::node::scratch_dir()? };
        for node in 1..=nodes {
            let data = disks.dir().join(format!("node-{node}"));
            run(MOUNT, &data).context(
                "each node gets a loop device with ext4, which this user may not make here: run \
                 it as root, with e2fsprogs installed",
            )?;
            disks.mounted.push(data);
        }
        Ok(disks)
    }

    /// Holds the nodes' data directories.
    pub(super) fn dir(&self) -> &Path {
        self.dir.path()
    }
}

impl Drop for Disks {
    fn drop(&mut self) {
        for data in &self.mounted {
            // A failed unmount is ignored: at worst an empty directory is left.
            let _ = run(r#"umount --lazy "$1""#, data);
        }
    }
}

pub(super) fn fill(data: &Path) -> Result<()> {
    run(FILL, data)
}

pub(super) fn make_room(data: &Path) -> Result<()> {
    run(r#"rm -f "$1/ballast""#, data)
}

pub(super) fn erase(data: &Path) -> Result<()> {
    run(r#"find "$1" -mindepth 1 -delete"#, data)
}

/// Freezes a file system. Waiting for the returned child closes its input, which thaws it.
pub(super) fn freeze(data: &Path) -> Result<Child> {
    let mut command = shell(FREEZE, data);
    let mut child =
        command.process_group(0).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
    let output = child.stdout.as_mut().context("a pipe was asked for")?;
    output.read_exact(&mut [0]).context("fsfreeze failed")?;
    Ok(child)
}

fn shell(script: &str, data: &Path) -> Command {
    let mut command = Command::new("sh");
    command.args(["-c", script, "sh"]).arg(data);
    command
}

fn run(script: &str, data: &Path) -> Result<()> {
    let output = shell(script, data).output()?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim());
    Ok(())
}
