//! Whether this machine can make hosts.

use super::{CACHE, output};
use crate::workspace::on_path;
use anyhow::{Context, Result, ensure};
use std::path::PathBuf;
use std::process::Command;

/// Required programs and their Debian packages.
const PROGRAMS: &[(&str, &str)] = &[
    ("debootstrap", "debootstrap"),
    ("systemd-nspawn", "systemd-container"),
    ("ip", "iproute2"),
    ("mkfs.ext4", "e2fsprogs"),
    ("ssh", "openssh-client"),
    ("nsenter", "util-linux"),
];

/// Room for the image and for hosts with a node each.
const FREE_GIB_MIN: u64 = 5;

/// Why this machine cannot make hosts and what to do about it; `None` if it can.
pub(crate) fn obstacle() -> Option<String> {
    probe().err().map(|error| format!("{error:#}"))
}

fn probe() -> Result<()> {
    ensure!(output(Command::new("id").arg("-u"))?.trim() == "0", "it needs root: use sudo");
    let missing = PROGRAMS.iter().filter(|(program, _)| !on_path(program));
    let missing: Vec<_> = missing.map(|(_, package)| *package).collect();
    ensure!(missing.is_empty(), "programs are missing: apt-get install {}", missing.join(" "));
    let mut unshare = Command::new("unshare");
    unshare.args(["--mount", "--net", "--pid", "--fork", "sh", "-c"]);
    output(unshare.arg("ip link add br0 type bridge && ip link add type veth"))
        .context("it needs namespaces, bridges and veth: use a virtual machine, not a container")?;
    cgroup_hierarchy()?;
    std::fs::create_dir_all(CACHE).with_context(|| format!("cannot create {CACHE}"))?;
    let disk = output(Command::new("df").args(["--output=fstype,avail", "-B1G", CACHE]))?;
    let disk: Vec<_> = disk.split_whitespace().skip(2).collect();
    ensure!(disk.first() != Some(&"overlay"), "{CACHE} is on an overlay: mount a disk there");
    let free_gib: u64 = disk.last().context("df printed nothing")?.parse()?;
    ensure!(free_gib >= FREE_GIB_MIN, "{CACHE} has {free_gib} GiB free and needs {FREE_GIB_MIN}");
    Ok(())
}

/// Where the cgroup v2 hierarchy is mounted.
pub(super) fn cgroup_hierarchy() -> Result<PathBuf> {
    let mut findmnt = Command::new("findmnt");
    findmnt.args(["--first-only", "--noheadings", "-t", "cgroup2", "-O", "rw", "-o", "TARGET"]);
    let found = output(&mut findmnt).ok().context("it needs a writable cgroup2 mount")?;
    Ok(found.trim().into())
}
