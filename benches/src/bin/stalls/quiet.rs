//! The *quiet client*, which sends one order at a time, and measures the CPU time that the node's
//! hot thread uses until each answer.
//!
//! The kernel brings a running thread's CPU time up to date only every few milliseconds. So the
//! client shares the hot thread's CPU: whenever it looks, that thread has just been switched out.

use crate::desk::{Line, PATIENCE, frames};
use crate::venue::{QUIET, order};
use anyhow::{Context, Result, anyhow, ensure};
use gavel_client::Client;
use gavel_command::pause::pause;
use gavel_io::cpu::{self, Policy};
use gavel_types::{Side, TimeInForce};
use rustix::process::Pid;
use rustix::thread::{CpuSet, sched_setaffinity};
use std::fs::{self, File};
use std::io::Write;
use std::net::SocketAddr;
use std::os::unix::fs::FileExt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Once, mpsc};
use std::time::Duration;

/// The pause between an answer and the next order.
const PAUSE: Duration = Duration::from_micros(200);

pub(crate) struct Quiet {
    line: Line,
    /// Replaces `line`, which cannot sign, once the venue requires keys.
    pub(crate) keyed: Option<Client>,
    /// The hot thread's `schedstat`, and the CPU that it is pinned to.
    times: File,
    cpu: usize,
}

impl Quiet {
    /// Connects to a node, and pins the hot thread of its process.
    pub(crate) fn new(node: SocketAddr, process: u32) -> Result<Self> {
        let is_hot = |task: &fs::DirEntry| {
            fs::read_to_string(task.path().join("comm")).is_ok_and(|it| it.starts_with("gavel-hot"))
        };
        let task = fs::read_dir(format!("/proc/{process}/task"))?.flatten().find(is_hot);
        let task = task.context("the node has no hot thread")?;
        let thread = task.file_name().to_string_lossy().parse().ok().and_then(Pid::from_raw);
        let cpu = cpu::allowed_cpus().pop().context("no CPU is allowed")?;
        let mut cpus = CpuSet::new();
        cpus.set(cpu);
        sched_setaffinity(Some(thread.context("a thread has a number")?), &cpus)?;
        let times =
            File::open(task.path().join("schedstat")).context("the kernel has no schedstat")?;
        Ok(Self { line: Line::open(node, false)?, keyed: None, times, cpu })
    }

    /// Sends orders while `work` runs. Returns the most CPU time during one wait (ms).
    pub(crate) fn during(&mut self, work: impl FnOnce() -> Result<()>) -> Result<f64> {
        let is_over = &AtomicBool::new(false);
        let (begun, has_begun) = mpsc::channel();
        std::thread::scope(|scope| {
            let client = scope.spawn(move || {
                cpu::pin_current(self.cpu).map_err(|fault| anyhow!("{fault}"))?;
                // Ask for real-time scheduling. Without it, the client may wait for the CPU for up
                // to a scheduler tick after its answer has arrived.
                if let Err(fault) = cpu::set_policy(Policy::Fifo(1)) {
                    static WARNING: Once = Once::new();
                    WARNING.call_once(|| eprintln!("The figures will be too high: {fault}"));
                    cpu::shorten_slice();
                }
                self.wait_ns()?;
                begun.send(())?;
                let mut longest_ns = 0;
                loop {
                    longest_ns = self.wait_ns()?.max(longest_ns);
                    if is_over.load(Ordering::Relaxed) {
                        return Ok(longest_ns as f64 / 1e6);
                    }
                    pause(PAUSE);
                }
            });
            let worked = has_begun.recv().map_or(Ok(()), |()| work());
            is_over.store(true, Ordering::Relaxed);
            let longest: Result<f64> =
                client.join().map_err(|_| anyhow!("the quiet client failed"))?;
            worked.and(longest)
        })
    }

    /// Sends an IOC order, and returns the CPU time that the hot thread used until the order was
    /// cancelled or refused.
    fn wait_ns(&mut self) -> Result<u64> {
        let ended = |line: &Line| line.heard.cancelled + line.heard.refused;
        let before = ended(&self.line);
        let new = order(before + 1, QUIET, Side::Buy, 1, 0).time_in_force(TimeInForce::Ioc);
        let bytes = frames([new.into()]);
        let began_ns = self.cpu_ns()?;
        if let Some(client) = &mut self.keyed {
            client.submit(&new.into())?;
            let is_answered = client.poll_until(PATIENCE, &mut |_| {}, |it| it.in_flight() == 0)?;
            ensure!(is_answered, "no answer comes");
            return Ok(self.cpu_ns()? - began_ns);
        }
        self.line.socket.write_all(&bytes)?;
        while ended(&self.line) == before {
            self.line.read()?;
        }
        Ok(self.cpu_ns()? - began_ns)
    }

    fn cpu_ns(&self) -> Result<u64> {
        let mut bytes = [0; 64];
        let length = self.times.read_at(&mut bytes, 0)?;
        let first = str::from_utf8(&bytes[..length])?.split(' ').next();
        Ok(first.unwrap_or_default().parse()?)
    }
}
