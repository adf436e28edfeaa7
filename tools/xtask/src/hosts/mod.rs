//! `hosts`: Debian hosts on this machine, for tests of the package and the playbooks.
//!
//! Each host is systemd-nspawn on an overlay of one base image, with systemd as PID 1 and ssh,
//! or a server that QEMU emulates with the same files.
//! Invariants: the hosts, their bridge and the controller are in network namespaces without a route
//! out; a container cannot set the clock, and its /sys and /proc/sys are read-only.
//! Limits: root; [`HOSTS_MAX`] hosts in a group.
//! Not here: anything that is installed on the hosts.

mod emulated;
mod image;
mod machine;
mod network;

pub(crate) use emulated::Hardware;
pub(crate) use machine::obstacle;
pub(crate) use network::address;

use crate::workspace::shown;
use anyhow::{Context, Result, bail, ensure};
use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// Holds the image and the hosts' disks. Outside the checkout, so that `cargo clean` keeps it.
const CACHE: &str = "/var/cache/gavel-hosts";
const HOSTS_MAX: u8 = 9;
/// Keeps the paths of ssh's control sockets below the kernel's limit.
const NAME_BYTES_MAX: usize = 20;
const WAIT_MAX: Duration = Duration::from_secs(600);
const BOOT_CONTAINER: &str = concat!(include_str!("prepare.sh"), include_str!("container.sh"));
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Options of `hosts`.
#[derive(Debug, clap::Args)]
pub(crate) struct HostsArgs {
    /// Name of the group of hosts. Groups do not see each other.
    #[arg(long, global = true, default_value = "lab")]
    name: String,
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Debug, clap::Subcommand)]
enum Verb {
    /// Boot fresh hosts named host1, host2 and so on.
    Up {
        /// How many hosts.
        #[arg(long, default_value_t = 3,
              value_parser = clap::value_parser!(u8).range(1..=i64::from(HOSTS_MAX)))]
        count: u8,
        /// Emulate servers with two NUMA nodes and the kernel of this Debian suite, such as trixie.
        #[arg(long, value_name = "SUITE")]
        kernel: Option<String>,
    },
    /// Run a command in the hosts' network, such as `ssh host1` or `ansible-playbook`.
    Run {
        /// The program and its arguments.
        #[arg(required = true, trailing_var_arg = true, allow_hyphen_values = true)]
        command: Vec<OsString>,
    },
    /// End the hosts and delete their disks. The base image is kept.
    Down,
}

/// Runs one verb.
///
/// # Errors
/// If this machine cannot make hosts, or a step fails.
pub(crate) fn run(args: &HostsArgs) -> Result<bool> {
    let hosts = Hosts::named(&args.name)?;
    let name = &args.name;
    match &args.verb {
        Verb::Up { count, kernel } => {
            if let Some(obstacle) = obstacle() {
                bail!("this machine cannot make hosts: {obstacle}");
            }
            match kernel {
                Some(suite) => hosts.up_emulated(*count, Hardware::TwoSockets, suite)?,
                None => hosts.up(*count)?,
            }
            (1..=*count).for_each(|host| println!("host{host} {}", address(host)));
            eprintln!("Log in with: cargo xtask hosts run --name {name} -- ssh host1");
        }
        Verb::Run { command } => {
            ensure!(hosts.folder.exists(), "no hosts are up: cargo xtask hosts up --name {name}");
            return Ok(hosts.controller(&command[0]).args(&command[1..]).status()?.success());
        }
        Verb::Down => hosts.down()?,
    }
    Ok(true)
}

/// How one host is booted.
pub(crate) struct Boot {
    script: &'static str,
    /// The layers of its files, as an overlay names them.
    layers: OsString,
    /// The arguments of the script's second part.
    arguments: Vec<OsString>,
    /// Links the host of this group and number to the bridge.
    connect: fn(&str, u8) -> Result<()>,
}

/// One group of hosts, up or not.
pub(crate) struct Hosts {
    /// The name of the group's cgroup and of the controller's network namespace.
    name: String,
    /// Holds the group's keys and disks while it is up.
    pub(crate) folder: PathBuf,
}

impl Hosts {
    pub(crate) fn named(name: &str) -> Result<Self> {
        let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
        ensure!(
            is_plain && (1..=NAME_BYTES_MAX).contains(&name.len()),
            "the name {name:?} must be 1 to {NAME_BYTES_MAX} letters, digits or dashes"
        );
        let name = format!("gavel-{name}");
        Ok(Self { folder: Path::new(CACHE).join(&name), name })
    }

    /// Boots the hosts and waits for ssh. After a failure nothing is left of them.
    pub(crate) fn up(&self, count: u8) -> Result<()> {
        let containers = (1..=count).map(|host| self.container(host));
        self.boot(&containers.collect::<Result<Vec<_>>>()?)
    }

    /// How to boot the host with this number as a container.
    pub(crate) fn container(&self, host: u8) -> Result<Boot> {
        let arguments =
            vec![machine::cgroup_hierarchy()?.into(), network::namespace(&self.name, host).into()];
        let layers = image::base(Path::new(CACHE))?.into();
        Ok(Boot { script: BOOT_CONTAINER, layers, arguments, connect: network::add_namespace })
    }

    /// As [`Hosts::up`], for these hosts in the order of their numbers.
    pub(crate) fn boot(&self, hosts: &[Boot]) -> Result<()> {
        ensure!(!self.folder.exists(), "these hosts exist already: run `cargo xtask hosts down`");
        fs::create_dir(&self.folder)?;
        self.boot_all(hosts).or_else(|error| self.down().and(Err(error)))
    }

    fn boot_all(&self, hosts: &[Boot]) -> Result<()> {
        fs::set_permissions(&self.folder, fs::Permissions::from_mode(0o700))?;
        self.configure_ssh(hosts.len() as u8)?;
        network::create(&self.name)?;
        let cgroup = machine::cgroup_hierarchy()?.join(&self.name);
        let mut booting = Vec::new();
        for (host, Boot { script, layers, arguments, connect }) in (1..).zip(hosts) {
            connect(&self.name, host)?;
            let name = format!("host{host}");
            let log = self.folder.join(format!("{name}.log"));
            let mut boot = Command::new("setsid");
            boot.args(["unshare", "--mount", "sh", "-c", script, "boot"]);
            boot.arg(layers).arg(self.folder.join(&name)).arg(cgroup.join(&name));
            boot.args(arguments);
            boot.stdin(Stdio::null()).stdout(Stdio::null()).stderr(File::create(&log)?);
            booting.push((host, boot.spawn()?, log));
        }
        for (host, mut child, log) in booting {
            wait_until(&format!("ssh on host{host}"), || {
                let is_running = child.try_wait()?.is_none();
                ensure!(is_running, "host{host} did not boot: {}", fs::read_to_string(&log)?);
                Ok(self.ssh(host, "test ! -e /run/nologin").is_ok())
            })?;
        }
        Ok(())
    }

    /// Writes keys, and wrappers that give ssh, scp and sftp the hosts' names.
    fn configure_ssh(&self, count: u8) -> Result<()> {
        for key in ["host_key", "user_key"] {
            let mut keygen = Command::new("ssh-keygen");
            output(keygen.args(["-t", "ed25519", "-N", "", "-f"]).arg(self.folder.join(key)))?;
        }
        let host_key = fs::read_to_string(self.folder.join("host_key.pub"))?;
        fs::write(self.folder.join("known_hosts"), format!("* {host_key}"))?;
        let folder = self.folder.display();
        let mut config = format!(
            "User root\nIdentityFile {folder}/user_key\nIdentitiesOnly yes\nIdentityAgent none\n\
             UserKnownHostsFile {folder}/known_hosts\nBatchMode yes\nConnectTimeout 30\n\
             KexAlgorithms curve25519-sha256\n"
        );
        for host in 1..=count {
            config += &format!("Host host{host}\nHostName {}\n", address(host));
        }
        fs::write(self.folder.join("ssh_config"), config)?;
        fs::create_dir(self.folder.join("bin"))?;
        for program in ["ssh", "scp", "sftp"] {
            let wrapper = self.folder.join("bin").join(program);
            let text =
                format!("#!/bin/sh\nexec /usr/bin/{program} -F {folder}/ssh_config \"$@\"\n");
            fs::write(&wrapper, text)?;
            fs::set_permissions(&wrapper, fs::Permissions::from_mode(0o755))?;
        }
        Ok(())
    }

    /// A command that runs in the controller's network namespace.
    pub(crate) fn controller(&self, program: impl AsRef<OsStr>) -> Command {
        let mut path = self.folder.join("bin").into_os_string();
        path.push(":");
        path.push(std::env::var_os("PATH").unwrap_or_default());
        let mut command = Command::new("nsenter");
        command.arg(format!("--net=/run/netns/{}", self.name)).arg(program).env("PATH", path);
        // All groups use the same addresses, so they must not share ssh connections.
        command.env("ANSIBLE_SSH_CONTROL_PATH_DIR", &self.folder);
        command
    }

    /// Runs a shell command on a host as root, and returns its standard output.
    pub(crate) fn ssh(&self, host: u8, script: &str) -> Result<String> {
        output(self.controller("ssh").arg(format!("host{host}")).arg(script))
    }

    /// Kills the hosts and removes what is left of them, also after an interrupted `up`.
    pub(crate) fn down(&self) -> Result<()> {
        if !self.folder.exists() {
            return Ok(());
        }
        let cgroup = machine::cgroup_hierarchy()?.join(&self.name);
        if cgroup.exists() {
            fs::write(cgroup.join("cgroup.kill"), "1").context("cannot end the hosts")?;
            wait_until("the hosts to end", || {
                Ok(fs::read_to_string(cgroup.join("cgroup.events"))?.contains("populated 0"))
            })?;
            output(Command::new("find").arg(&cgroup).args(["-type", "d", "-delete"]))?;
        }
        network::remove(&self.name)?;
        fs::remove_dir_all(&self.folder)
            .with_context(|| format!("cannot remove {}", self.folder.display()))
    }
}

/// Runs a command that must succeed, and returns its standard output.
pub(crate) fn output(command: &mut Command) -> Result<String> {
    let output = command.output().with_context(|| format!("cannot start `{}`", shown(command)))?;
    let [stdout, stderr] =
        [&output.stdout, &output.stderr].map(|text| String::from_utf8_lossy(text));
    ensure!(output.status.success(), "`{}` failed: {stdout}{}", shown(command), stderr.trim());
    Ok(stdout.into_owned())
}

/// Polls a condition for at most [`WAIT_MAX`].
pub(crate) fn wait_until(what: &str, mut holds: impl FnMut() -> Result<bool>) -> Result<()> {
    let start = Instant::now();
    while !holds()? {
        ensure!(start.elapsed() < WAIT_MAX, "waited {WAIT_MAX:?} for {what}");
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_cannot_point_outside_its_folder() {
        for name in ["", "../image", "a b", "a.1", "a-name-that-is-far-too-long"] {
            assert!(Hosts::named(name).is_err(), "{name}");
        }
        assert!(Hosts::named("image").unwrap().folder.ends_with("gavel-image"));
    }
}
