//! A private node: a child process on real TCP and a real disk.
//!
//! Inputs -> outputs: a binary and a [`Setup`] -> a process and its order address.
//! Invariants: the process does not outlive its [`PrivateNode`]; a restart keeps the data directory
//! and the address.
//! Limits: a node must serve within [`READY_MAX`] of its start.
//! Not here: the command line that each kind of binary needs (program.rs).

use crate::{Signal, program};
use anyhow::{Context, Result, bail, ensure};
use gavel_command::pause::Wait;
use gavel_contract::LogReader;
use gavel_io::storage::SegmentReader;
use rustix::process::{Pid, kill_process};
use std::ffi::OsString;
use std::fs::{self, File};
use std::net::SocketAddr;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, ExitStatus, Stdio};
use std::time::{Duration, Instant};

/// Longest time from start to serving: two segments are written whole, and the log is replayed.
pub const READY_MAX: Duration = Duration::from_secs(120);

/// Longest time from the request for a snapshot until its file is complete.
const SNAPSHOT: Wait = Wait { within: Duration::from_secs(120), every: Duration::from_millis(1) };

/// Longest time from SIGSTOP until all threads of a process are stopped.
const SUSPEND: Wait = Wait { within: Duration::from_secs(10), every: Duration::from_micros(50) };

/// How to start a private node.
#[derive(Clone, Debug, Default)]
pub struct Setup {
    /// The data directory; None for one that is removed afterwards.
    pub data: Option<PathBuf>,
    /// gaveld's configuration file; None for its defaults.
    pub config: Option<PathBuf>,
    /// If false, a data directory that already holds a log is refused.
    pub reuses_log: bool,
    /// A command prefix that runs the node on another host; empty for this host.
    pub prefix: Vec<OsString>,
    /// Further flags of gaveld.
    pub flags: Vec<OsString>,
    /// A file for the node's standard output; None runs it with `--quiet`.
    pub output: Option<PathBuf>,
}

/// A node that runs, or was killed and can be started again.
#[derive(Debug)]
pub struct PrivateNode {
    /// The command line without the flags that [`PrivateNode::restart`] adds.
    line: Vec<OsString>,
    data: PathBuf,
    output: Option<PathBuf>,
    /// Holds the file that the node writes once it serves, and by default the data directory.
    scratch: tempfile::TempDir,
    addr: Option<SocketAddr>,
    child: Option<Child>,
}

impl PrivateNode {
    /// Runs this executable as a node, and waits until it serves.
    pub fn start(setup: &Setup) -> Result<Self> {
        Self::start_as(own_binary()?, setup)
    }

    /// Runs `binary` (gaveld, gavel or gavel-load) as a node, and waits until it serves.
    ///
    /// # Errors
    /// If it does not start. The node's own message is on standard error.
    pub fn start_as(binary: PathBuf, setup: &Setup) -> Result<Self> {
        let mut node = Self::spawn_as(binary, setup, None)?;
        node.wait_ready()?;
        Ok(node)
    }

    /// Starts a node without waiting until it serves. Without `addr`, the system chooses a port.
    pub fn spawn_as(binary: PathBuf, setup: &Setup, addr: Option<SocketAddr>) -> Result<Self> {
        Self::spawn_line(program::node_line(&binary, &setup.flags)?, setup, addr)
    }

    /// As [`PrivateNode::spawn_as`], for any command line that takes gaveld's flags.
    pub(crate) fn spawn_line(
        line: Vec<OsString>,
        setup: &Setup,
        addr: Option<SocketAddr>,
    ) -> Result<Self> {
        let scratch = scratch_dir()?;
        let data = setup.data.clone().unwrap_or_else(|| scratch.path().join("data"));
        let holds_log = !setup.reuses_log
            && SegmentReader::new(&data).segments().is_ok_and(|found| !found.is_empty());
        ensure!(
            !holds_log,
            "{} holds a log already, whose orders would be in the way: name a new directory (--data)",
            data.display()
        );
        let mut line = [setup.prefix.clone(), line].concat();
        line.extend(setup.config.iter().flat_map(|file| ["--config".into(), file.into()]));
        let mut node =
            Self { line, data, output: setup.output.clone(), scratch, addr, child: None };
        node.restart()?;
        Ok(node)
    }

    /// The process id, unless the node was killed or stopped.
    #[must_use]
    pub fn process(&self) -> Option<u32> {
        self.child.as_ref().map(Child::id)
    }

    /// The order address.
    ///
    /// # Panics
    /// If the system chooses the port and [`PrivateNode::wait_ready`] has not returned yet.
    #[must_use]
    pub fn addr(&self) -> SocketAddr {
        self.addr.expect("a node that was started has an address")
    }

    /// The data directory.
    #[must_use]
    pub fn data(&self) -> &Path {
        &self.data
    }

    /// Sends SIGKILL and waits for the process to exit.
    pub fn kill(&mut self) -> Result<()> {
        self.send_kill()?;
        self.wait()?;
        // A killed node cannot remove its ready file, and may not have written one yet.
        let _ = fs::remove_file(self.ready_file());
        Ok(())
    }

    /// Sends SIGKILL and returns at once. Call [`PrivateNode::wait`] before a restart.
    pub fn send_kill(&mut self) -> Result<()> {
        let child = self.child.as_mut().context("the node does not run")?;
        child.kill().context("the node cannot be killed")
    }

    /// Waits for the process to exit, if there is one.
    pub fn wait(&mut self) -> Result<()> {
        if let Some(mut child) = self.child.take() {
            child.wait().context("the killed node cannot be waited for")?;
        }
        Ok(())
    }

    pub fn signal(&self, signal: Signal) -> Result<()> {
        let pid = Pid::from_child(self.child.as_ref().context("the node does not run")?);
        kill_process(pid, signal).with_context(|| format!("{signal:?} cannot be sent to {pid}"))
    }

    /// Sends SIGSTOP and waits until all threads have stopped, which takes some milliseconds on a
    /// busy machine.
    pub fn suspend(&self) -> Result<()> {
        self.signal(Signal::STOP)?;
        let tasks = format!("/proc/{}/task", self.process().context("the node does not run")?);
        SUSPEND.until("the node to stop after SIGSTOP", || {
            is_stopped(Path::new(&tasks)).with_context(|| format!("{tasks} is not there"))
        })
    }

    /// Asks for a snapshot and waits until a newer one is complete. Returns the time that took.
    pub fn take_snapshot(&self) -> Result<Duration> {
        let newest = || -> Result<_> {
            let paths = fs::read_dir(&self.data)?.flatten().map(|entry| entry.path());
            Ok(paths.filter(|path| path.extension().is_some_and(|kind| kind == "gvs")).max())
        };
        let before = newest()?;
        let began = Instant::now();
        self.signal(Signal::USR1)?;
        SNAPSHOT.until("a snapshot", || Ok(newest()? > before))?;
        Ok(began.elapsed())
    }

    /// Starts the process again with the same log and address, without waiting until it serves.
    ///
    /// # Panics
    /// If the previous process has not been waited for.
    pub fn restart(&mut self) -> Result<()> {
        assert!(self.child.is_none(), "one process at a time writes a log");
        let ready = self.ready_file();
        if ready.exists() {
            fs::remove_file(&ready).context("the old ready file cannot be removed")?;
        }
        let listen = self.addr.map_or_else(gavel_io::free_ports::free_address, Ok)?.to_string();
        let mut command = program::child_command(&self.line);
        command.arg("--listen").arg(listen);
        command.arg("--data").arg(&self.data).arg("--ready-file").arg(ready);
        match &self.output {
            Some(path) => command.stdout(File::create(path)?),
            None => command.arg("--quiet").stdout(Stdio::null()),
        };
        let cannot_run = || format!("cannot run {} for a private node", self.line[0].display());
        self.child = Some(command.spawn().with_context(cannot_run)?);
        Ok(())
    }

    /// True once the node serves.
    ///
    /// # Errors
    /// If its process has exited.
    pub fn is_ready(&mut self) -> Result<bool> {
        if let Some(status) = self.ended()? {
            bail!("the private node ended with {status} before it served");
        }
        Ok(self.child.is_some() && self.ready_file().exists())
    }

    /// The exit status, if the process has exited and was not waited for.
    pub fn ended(&mut self) -> Result<Option<ExitStatus>> {
        let Some(child) = &mut self.child else { return Ok(None) };
        child.try_wait().context("cannot read the private node's process status")
    }

    /// Waits until the node serves.
    ///
    /// # Errors
    /// If it exits instead, or takes longer than [`READY_MAX`].
    pub fn wait_ready(&mut self) -> Result<()> {
        Wait { within: READY_MAX, every: Duration::from_millis(1) }
            .until("the private node to serve", || self.is_ready())?;
        let text = fs::read_to_string(self.ready_file()).context("the ready file")?;
        let addr = text.trim().parse().with_context(|| format!("the ready file says {text:?}"))?;
        self.addr = Some(addr);
        Ok(())
    }

    /// Sends SIGTERM and waits for the exit. The log is then closed cleanly and unlocked.
    ///
    /// # Errors
    /// If the exit status is not success.
    pub fn stop(&mut self) -> Result<()> {
        if self.ended()?.is_none() {
            self.signal(Signal::TERM)?;
        }
        let mut child = self.child.take().context("the node does not run")?;
        // Keep the node's standard input open: `wait` would close it, and the node would exit at
        // once instead of stopping cleanly.
        let _pipe = child.stdin.take();
        let status = child.wait().context("the node cannot be waited for")?;
        // A node that has not installed its signal handlers yet dies of the signal itself.
        let was_starting = status.signal() == Some(Signal::TERM.as_raw());
        ensure!(status.success() || was_starting, "the private node ended with {status}");
        Ok(())
    }

    /// The file that exists while the node serves.
    #[must_use]
    pub fn ready_file(&self) -> PathBuf {
        self.scratch.path().join("ready")
    }
}

impl Drop for PrivateNode {
    fn drop(&mut self) {
        // The process may have exited already.
        let _ = self.send_kill();
        let _ = self.wait();
    }
}

/// The path of this executable.
pub fn own_binary() -> Result<PathBuf> {
    std::env::current_exe().context("cannot find the path of this executable")
}

/// True if every thread in `/proc/PID/task` is stopped, or will stop when its disk I/O returns.
fn is_stopped(tasks: &Path) -> std::io::Result<bool> {
    for task in fs::read_dir(tasks)? {
        // The thread may have exited. In `stat`, the state follows the name in brackets.
        let Ok(stat) = fs::read_to_string(task?.path().join("stat")) else { continue };
        let state = stat.rsplit_once(") ").and_then(|(_, rest)| rest.chars().next());
        if !matches!(state, Some('T' | 'D')) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// A temporary directory for private nodes. It is below ./target if that exists, because the
/// system's temporary directory may be in memory, where direct I/O is impossible.
pub fn scratch_dir() -> Result<tempfile::TempDir> {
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
