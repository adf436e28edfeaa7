//! A private node: this binary run as a child process, on real TCP and a real disk.
//!
//! Inputs -> outputs: where its log shall live -> a process and its address.
//! Invariants: the process does not outlive its [`PrivateNode`]; a restart keeps directory and
//! address.
//! Limits: [`READY_MAX`] from start to serving.
//! Not here: what the node does.

use crate::pause::pause;
use anyhow::{Context, Result, bail, ensure};
use gavel_contract::LogReader;
use gavel_io::storage::SegmentReader;
use std::ffi::OsString;
use std::net::SocketAddr;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::thread;
use std::time::{Duration, Instant};

/// The hidden verb that makes `gavel` a node; what follows it is gaveld's command line.
pub const VERB: &str = "node";

/// Set for a private node, whose standard input closes when its parent exits for any reason.
pub(crate) const PARENT: &str = "GAVEL_PRIVATE";

/// Gives a private node an admin port that the system chooses, unless `args` name one. On a
/// loopback address of its own it cannot take a port that is set aside for a node that is down.
pub(crate) fn with_admin_port(mut args: Vec<OsString>) -> impl Iterator<Item = OsString> {
    if !args.iter().any(|arg| arg.as_encoded_bytes().starts_with(b"--admin")) {
        args.push("--admin=127.0.0.2:0".into());
    }
    args.into_iter()
}

/// In a private node: ends this process with the one that started it.
pub(crate) fn end_with_parent() {
    if std::env::var_os(PARENT).is_none() {
        return;
    }
    let spawned = thread::Builder::new().name("gavel-parent".into()).spawn(|| {
        // Nothing is ever written there.
        let _ = std::io::copy(&mut std::io::stdin().lock(), &mut std::io::sink());
        std::process::exit(i32::from(gavel_node::exit::OK));
    });
    if let Err(error) = spawned {
        eprintln!("gavel: a private node may outlive its parent: {error}");
    }
}

/// Longest time from start to serving: two segments are written whole, and the log is replayed.
pub const READY_MAX: Duration = Duration::from_secs(120);

/// Longest time from SIGSTOP until a process stands still.
pub const STILL_MAX: Duration = Duration::from_secs(10);

/// How a private node is made.
#[derive(Clone, Debug, Default)]
pub struct Setup {
    /// Where the log goes; None for a directory that is removed afterwards.
    pub data: Option<PathBuf>,
    /// gaveld's configuration file; None for its defaults.
    pub config: Option<PathBuf>,
    /// It may go on with a log that is there; else that is refused.
    pub goes_on: bool,
    /// What its command line begins with, to run on another host; nothing for this one.
    pub entrance: Vec<OsString>,
}

/// A node that runs, or was killed and can be started again.
#[derive(Debug)]
pub struct PrivateNode {
    binary: PathBuf,
    verb: Vec<String>,
    data: PathBuf,
    config: Option<PathBuf>,
    entrance: Vec<OsString>,
    /// Holds the ready file, and the log unless the user named a directory.
    scratch: tempfile::TempDir,
    addr: Option<SocketAddr>,
    child: Option<Child>,
}

impl PrivateNode {
    /// Starts a node and waits until it serves.
    ///
    /// # Errors
    /// If it does not start, with what it said on standard error left there.
    pub fn start(setup: &Setup) -> Result<Self> {
        Self::start_as(
            std::env::current_exe().context("cannot find the path of this executable")?,
            setup,
        )
    }

    /// As [`PrivateNode::start`], with `binary` for the own binary: tests are not `gavel`.
    ///
    /// # Errors
    /// As for [`PrivateNode::start`].
    pub fn start_as(binary: PathBuf, setup: &Setup) -> Result<Self> {
        let mut node = Self::spawn_as(binary, setup, None)?;
        node.wait_ready()?;
        Ok(node)
    }

    /// Starts a node, at this address or one that the system chooses, without waiting until it
    /// serves: [`PrivateNode::wait_ready`] does.
    ///
    /// # Errors
    /// If the process cannot be made.
    pub fn spawn_as(binary: PathBuf, setup: &Setup, addr: Option<SocketAddr>) -> Result<Self> {
        Self::spawn_verb(binary, vec![VERB.into()], setup, addr)
    }

    /// As [`PrivateNode::spawn_as`], for any subcommand that takes gaveld's flags.
    pub(crate) fn spawn_verb(
        binary: PathBuf,
        verb: Vec<String>,
        setup: &Setup,
        addr: Option<SocketAddr>,
    ) -> Result<Self> {
        let scratch = scratch_dir()?;
        let data = setup.data.clone().unwrap_or_else(|| scratch.path().join("data"));
        let holds_log = !setup.goes_on
            && SegmentReader::new(&data).segments().is_ok_and(|found| !found.is_empty());
        ensure!(
            !holds_log,
            "{} holds a log already, whose orders would be in the way: name a new directory (--data)",
            data.display()
        );
        let Setup { config, entrance, .. } = setup.clone();
        let mut node = Self { binary, verb, data, config, entrance, scratch, addr, child: None };
        node.spawn()?;
        Ok(node)
    }

    /// Its process, if it runs.
    #[must_use]
    pub fn process(&self) -> Option<u32> {
        self.child.as_ref().map(Child::id)
    }

    /// Where it serves.
    ///
    /// # Panics
    /// Never: a node that was started has an address.
    #[must_use]
    pub fn addr(&self) -> SocketAddr {
        self.addr.expect("a node that was started has an address")
    }

    /// Where its log lives.
    #[must_use]
    pub fn data(&self) -> &Path {
        &self.data
    }

    /// Ends it with SIGKILL: no warning, no farewell.
    ///
    /// # Errors
    /// If there is no process.
    pub fn kill(&mut self) -> Result<()> {
        let mut child = self.child.take().context("the node does not run")?;
        child.kill().context("the node cannot be killed")?;
        child.wait().context("the killed node cannot be waited for")?;
        // It had no time to remove it. One that was killed before it served has none.
        let _ = std::fs::remove_file(self.ready_file());
        Ok(())
    }

    /// As [`PrivateNode::kill`], without waiting for its end: [`PrivateNode::bury`] does.
    ///
    /// # Errors
    /// If there is no process.
    pub fn strike(&mut self) -> Result<()> {
        let child = self.child.as_mut().context("the node does not run")?;
        child.kill().context("the node cannot be killed")
    }

    /// Waits for the end of a node that was struck.
    ///
    /// # Errors
    /// If the system does not say.
    pub fn bury(&mut self) -> Result<()> {
        if let Some(mut child) = self.child.take() {
            child.wait().context("the killed node cannot be waited for")?;
        }
        Ok(())
    }

    /// Sends it a signal by name, as the system's own tool `kill` does.
    ///
    /// # Errors
    /// If there is no process, or the signal is not sent.
    pub fn signal(&mut self, name: &str) -> Result<()> {
        let child = self.child.as_ref().context("the node does not run")?;
        let sent =
            Command::new("kill").arg(format!("-{name}")).arg(child.id().to_string()).status();
        if !sent.is_ok_and(|status| status.success()) {
            bail!("SIG{name} cannot be sent to process {}", child.id());
        }
        Ok(())
    }

    /// Lets it stand still (SIGSTOP), and waits until it does: on a busy machine it works on for
    /// some milliseconds after the signal.
    ///
    /// # Errors
    /// If there is no process, or it does not stand still within [`STILL_MAX`].
    pub fn suspend(&mut self) -> Result<()> {
        self.signal("STOP")?;
        let tasks = format!("/proc/{}/task", self.process().context("the node does not run")?);
        let until = Instant::now() + STILL_MAX;
        while !stands_still(Path::new(&tasks)).with_context(|| format!("{tasks} is not there"))? {
            ensure!(Instant::now() < until, "the node is still running after SIGSTOP");
            pause(Duration::from_micros(50));
        }
        Ok(())
    }

    /// Starts it again after [`PrivateNode::kill`] or [`PrivateNode::stop`], on the same log and
    /// address, without waiting until it serves.
    ///
    /// # Errors
    /// If the process cannot be made.
    pub fn restart(&mut self) -> Result<()> {
        assert!(self.child.is_none(), "one process at a time writes a log");
        self.spawn()
    }

    /// True once a node that was started or restarted serves.
    ///
    /// # Errors
    /// If it ended instead.
    pub fn is_ready(&mut self) -> Result<bool> {
        if let Some(status) = self.ended()? {
            bail!("the private node ended with {status} before it served");
        }
        Ok(self.child.is_some() && self.ready_file().exists())
    }

    /// The status with which it ended by itself, if it did.
    ///
    /// # Errors
    /// If the system does not say.
    pub fn ended(&mut self) -> Result<Option<ExitStatus>> {
        match &mut self.child {
            Some(child) => {
                child.try_wait().context("cannot read the private node's process status")
            }
            None => Ok(None),
        }
    }

    /// Waits until it serves.
    ///
    /// # Errors
    /// If it ends instead, or takes longer than [`READY_MAX`].
    pub fn wait_ready(&mut self) -> Result<()> {
        let until = Instant::now() + READY_MAX;
        while !self.is_ready()? {
            if Instant::now() > until {
                bail!("the private node did not serve within {READY_MAX:?}");
            }
            pause(Duration::from_millis(1));
        }
        let text = std::fs::read_to_string(self.ready_file()).context("the ready file")?;
        let addr = text.trim().parse().with_context(|| format!("the ready file says {text:?}"))?;
        self.addr = Some(addr);
        Ok(())
    }

    /// Stops the node and waits for it. Its log is then sealed and unlocked.
    ///
    /// # Errors
    /// If it does not end, or not in good order.
    pub fn stop(&mut self) -> Result<()> {
        let mut child = self.child.take().context("the node does not run")?;
        // SIGTERM by the system's own tool: the standard library can only kill.
        let asked = Command::new("kill").arg("-TERM").arg(child.id().to_string()).status();
        if !asked.is_ok_and(|status| status.success()) {
            child.kill().context("the node cannot be ended")?;
        }
        let status = child.wait().context("the node cannot be waited for")?;
        // One that had hardly begun hears no signals yet: it ends by them, and that is as good.
        let is_broken_off = status.signal() == Some(signal_hook::consts::SIGTERM);
        if !status.success() && !is_broken_off {
            bail!("the private node ended with {status}");
        }
        Ok(())
    }

    fn ready_file(&self) -> PathBuf {
        self.scratch.path().join("ready")
    }

    fn spawn(&mut self) -> Result<()> {
        let ready = self.ready_file();
        if ready.exists() {
            std::fs::remove_file(&ready).context("the old ready file cannot be removed")?;
        }
        let listen = self.addr.map_or_else(|| "127.0.0.1:0".into(), |addr| addr.to_string());
        let line = [&self.entrance[..], &[self.binary.clone().into()]].concat();
        let mut command = Command::new(&line[0]);
        command.args(&line[1..]);
        command.args(&self.verb).arg("--quiet").arg("--listen").arg(listen);
        command.arg("--data").arg(&self.data).arg("--ready-file").arg(ready);
        if let Some(config) = &self.config {
            command.arg("--config").arg(config);
        }
        command.env(PARENT, "stdin").stdin(Stdio::piped()).stdout(Stdio::null());
        self.child = Some(command.spawn().context("the private node cannot be started")?);
        Ok(())
    }
}

impl Drop for PrivateNode {
    fn drop(&mut self) {
        if let Some(mut child) = self.child.take() {
            // It may have exited already.
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

/// True if no thread of a process will do anything: each is stopped, or will be when the disk has
/// answered.
fn stands_still(tasks: &Path) -> std::io::Result<bool> {
    for task in std::fs::read_dir(tasks)? {
        // A thread may have ended since. Its state follows its name, which is in brackets.
        let Ok(stat) = std::fs::read_to_string(task?.path().join("stat")) else { continue };
        let state = stat.rsplit_once(") ").and_then(|(_, rest)| rest.chars().next());
        if !matches!(state, Some('T' | 'D')) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// A directory for a private node: below ./target where there is one, since the system's temporary
/// directory may be in memory, where direct I/O is impossible.
pub(crate) fn scratch_dir() -> Result<tempfile::TempDir> {
    let mut builder = tempfile::Builder::new();
    builder.prefix("gavel-");
    let here = Path::new("target");
    if here.is_dir()
        && let Ok(dir) = builder.tempdir_in(here)
    {
        return Ok(dir);
    }
    builder.tempdir().context("no temporary directory can be made; name one with --data")
}
