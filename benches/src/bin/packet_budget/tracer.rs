//! Runs a node's hot threads one instruction at a time, and counts what they do.
//!
//! Stepping is a thousand times slower than running, so all of the node's timers would expire. The
//! tracer therefore answers the thread's readings of the clocks itself, from a [`StoppedClock`].
//!
//! Limits: x86-64; the thread must yield when it is idle.
//! Source: ptrace(2), vdso(7).

use crate::threads;
use anyhow::{Context, Result, bail};
use nix::libc;
use nix::sys::ptrace::{self, AddressType, Options};
use nix::sys::signal::Signal;
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::time::{ClockId, clock_gettime};
use nix::unistd::Pid;
use std::collections::BTreeSet;
use std::fs;
use std::ops::Range;
use std::time::Duration;

/// A thread that has not yielded after this many steps is never idle.
const STEPS_MAX: u32 = 2_000_000;
const CACHE_LINE_BYTES: u64 = 64;
/// The tiles that a measured node may have. The first one has the network.
const TILES: [&str; 6] = ["hot", "gateway", "sequencer", "replicator", "journal", "executor"];

/// What a thread has done between two yields.
#[derive(Debug, Default)]
pub(crate) struct Burst {
    /// In user space, without those that read a clock.
    pub(crate) instructions: u64,
    /// The number of each system call but the yield, and the instructions before it.
    pub(crate) system_calls: Vec<(i64, u64)>,
    pub(crate) clock_readings: u64,
    /// The cache lines of the instructions.
    pub(crate) code_lines: BTreeSet<u64>,
    /// The instructions of each turn of the tile's loop.
    pub(crate) turns: Vec<u64>,
}

impl Burst {
    /// A tile yields after its first turn only if that had no work.
    pub(crate) fn has_worked(&self) -> bool {
        self.turns.len() > 1 || !self.system_calls.is_empty()
    }

    /// The instructions before each system call that sends.
    pub(crate) fn sends(&self) -> impl Iterator<Item = u64> {
        const SENDS: [i64; 3] = [libc::SYS_sendto, libc::SYS_sendmsg, libc::SYS_sendmmsg];
        self.system_calls.iter().filter(|(number, _)| SENDS.contains(number)).map(|call| call.1)
    }
}

/// The kernel's clocks by their ids, as they were at one moment.
pub(crate) struct StoppedClock(Vec<Duration>);

impl StoppedClock {
    pub(crate) fn now() -> Result<Self> {
        let read = |id| Ok(clock_gettime(ClockId::from_raw(id))?.into());
        (0..=libc::CLOCK_BOOTTIME).map(read).collect::<Result<_>>().map(Self)
    }

    pub(crate) fn advance(&mut self, by: Duration) {
        self.0.iter_mut().for_each(|time| *time += by);
    }
}

/// A node's background threads, stopped. Their timers would give the tiles work. The writer of the
/// vote file runs on: a member writes it once a second, and is unfit if that never ends.
pub(crate) struct Background {
    /// The thread that paces the peer network's checks; a single node has none.
    ticker: Option<Thread>,
    _others: Vec<Thread>,
}

impl Background {
    pub(crate) fn stop(process: u32) -> Result<Self> {
        let tiles = tiles_of(process)?;
        let ticker = threads::named(process, "gavel-peer-tick")?;
        let spared = [ticker, threads::named(process, "gavel-votes")?];
        let others = threads::all(process)?.into_iter();
        let others = others.filter(|id| !tiles.contains(id) && !spared.contains(&Some(*id)));
        // A thread may have ended meanwhile.
        let _others = others.flat_map(Thread::stop).collect();
        Ok(Self { ticker: ticker.map(Thread::stop).transpose()?, _others })
    }

    /// Lets the ticker run until it begins its next wait. From the second call on, it gives the
    /// peer network one tick meanwhile.
    pub(crate) fn tick(&self) -> Result<()> {
        let Some(ticker) = &self.ticker else { return Ok(()) };
        // Before a system call, its result reads as ENOSYS.
        let entering = (libc::SYS_futex, -i64::from(libc::ENOSYS));
        loop {
            ptrace::syscall(ticker.0, None)?;
            ticker.wait()?;
            let registers = ptrace::getregs(ticker.0)?;
            if (registers.orig_rax.cast_signed(), registers.rax.cast_signed()) == entering {
                return Ok(());
            }
        }
    }
}

/// The tiles of a running node. They are looked up once, so that stopping them is quick: a timer
/// that expires meanwhile would count as the order's work.
pub(crate) struct Target {
    tiles: Vec<Pid>,
    vdso: Range<u64>,
}

impl Target {
    pub(crate) fn find(process: u32) -> Result<Self> {
        Ok(Self { tiles: tiles_of(process)?, vdso: vdso_of(process)? })
    }

    pub(crate) fn stop_when_idle(&self) -> Result<Node> {
        let stop = |id: &Pid| HotThread::stop_when_idle(*id, self.vdso.clone());
        self.tiles.iter().map(stop).collect::<Result<_>>().map(Node)
    }
}

/// A node whose tiles are stopped at a yield.
pub(crate) struct Node(Vec<HotThread>);

impl Node {
    /// Steps the tiles until none has work, and returns the bursts with work. After each, the tile
    /// with the network is first again, as if it had been spinning on a core of its own.
    pub(crate) fn run_until_idle(&mut self, clock: &StoppedClock) -> Result<Vec<Burst>> {
        let mut bursts = Vec::new();
        let mut at = 0;
        while let Some(tile) = self.0.get_mut(at) {
            let burst = tile.run_until_idle(clock)?;
            at = if burst.has_worked() && at > 0 { 0 } else { at + 1 };
            bursts.extend(burst.has_worked().then_some(burst));
        }
        Ok(bursts)
    }

    /// Steps the first tile up to its next yield.
    pub(crate) fn run_first_tile(&mut self, clock: &StoppedClock) -> Result<Burst> {
        self.0.first_mut().context("a node has no tile")?.run_until_idle(clock)
    }
}

/// A tile's thread, stopped at a yield.
struct HotThread {
    hot: Thread,
    /// The addresses of the kernel's code for reading the clocks.
    vdso: Range<u64>,
}

impl HotThread {
    fn stop_when_idle(id: Pid, vdso: Range<u64>) -> Result<Self> {
        let hot = Thread::stop(id)?;
        // The kernel stops a thread before and after each system call. Only afterwards is the
        // result of a yield 0.
        while !ptrace::getregs(hot.0).map(|it| is_yield(it.orig_rax) && it.rax == 0)? {
            ptrace::syscall(hot.0, None)?;
            hot.wait()?;
        }
        Ok(Self { hot, vdso })
    }

    /// Steps the hot thread up to its next yield.
    fn run_until_idle(&mut self, clock: &StoppedClock) -> Result<Burst> {
        let mut burst = Burst::default();
        let mut address = 0;
        // A turn begins by reading a clock. Its agents read clocks deeper in the stack.
        let mut first_reading = None;
        let mut turn_began = 0;
        for _ in 0..STEPS_MAX {
            ptrace::step(self.hot.0, None)?;
            self.hot.wait()?;
            let registers = ptrace::getregs(self.hot.0)?;
            // An instruction with the prefix `rep` takes many steps at one address.
            burst.instructions += u64::from(registers.rip != address);
            address = registers.rip;
            burst.code_lines.insert(address / CACHE_LINE_BYTES);
            if is_yield(registers.orig_rax) {
                burst.turns.push(burst.instructions - turn_began);
                return Ok(burst);
            }
            if let number @ 0.. = registers.orig_rax.cast_signed() {
                burst.system_calls.push((number, burst.instructions));
            }
            if self.vdso.contains(&address) {
                let reading = (registers.rsp, registers.rdi as u32);
                if *first_reading.get_or_insert(reading) == reading && burst.clock_readings > 0 {
                    burst.turns.push(burst.instructions - turn_began);
                    turn_began = burst.instructions;
                }
                burst.clock_readings += 1;
                self.hot.return_time(registers, clock)?;
            }
        }
        bail!("a hot thread is never idle")
    }
}

/// A traced thread. It runs freely again when this is dropped.
struct Thread(Pid);

impl Thread {
    fn stop(id: Pid) -> Result<Self> {
        ptrace::seize(id, Options::PTRACE_O_TRACESYSGOOD).context("ptrace is refused")?;
        let thread = Self(id);
        ptrace::interrupt(id)?;
        thread.wait()?;
        Ok(thread)
    }

    fn wait(&self) -> Result<()> {
        match waitpid(self.0, Some(WaitPidFlag::__WALL))? {
            WaitStatus::Stopped(_, Signal::SIGTRAP)
            | WaitStatus::PtraceEvent(..)
            | WaitStatus::PtraceSyscall(_) => Ok(()),
            other => bail!("a thread has stopped with {other:?}"),
        }
    }

    /// Does the work of `clock_gettime(rdi, rsi)` for a thread that has just called it.
    fn return_time(&self, mut call: libc::user_regs_struct, from: &StoppedClock) -> Result<()> {
        let time = from.0.get(call.rdi as u32 as usize).context("an unknown clock is read")?;
        ptrace::write(self.0, call.rsi as AddressType, time.as_secs().cast_signed())?;
        ptrace::write(self.0, (call.rsi + 8) as AddressType, time.subsec_nanos().into())?;
        call.rax = 0;
        call.rip = ptrace::read(self.0, call.rsp as AddressType)?.cast_unsigned();
        call.rsp += 8;
        Ok(ptrace::setregs(self.0, call)?)
    }
}

impl Drop for Thread {
    fn drop(&mut self) {
        // This fails only if the thread has ended.
        let _ = ptrace::detach(self.0, None);
    }
}

fn tiles_of(process: u32) -> Result<Vec<Pid>> {
    let tiles = TILES.iter().map(|tile| threads::named(process, &format!("gavel-{tile}")));
    tiles.filter_map(Result::transpose).collect()
}

fn vdso_of(process: u32) -> Result<Range<u64>> {
    let maps = fs::read_to_string(format!("/proc/{process}/maps"))?;
    let line = maps.lines().find(|line| line.ends_with("[vdso]")).context("no vDSO")?;
    let mut bounds = line.split(['-', ' ']).flat_map(|hex| u64::from_str_radix(hex, 16));
    let (start, end) = bounds.next().zip(bounds.next()).context("no addresses of the vDSO")?;
    Ok(start..end)
}

fn is_yield(number: u64) -> bool {
    number.cast_signed() == libc::SYS_sched_yield
}

/// The name of a system call that a hot thread is known to make, or else its number.
pub(crate) fn name_of(number: i64) -> String {
    let name = match number {
        libc::SYS_epoll_pwait | libc::SYS_epoll_wait => "epoll_wait",
        libc::SYS_futex => "futex",
        libc::SYS_getsockopt => "getsockopt",
        libc::SYS_io_uring_enter => "io_uring_enter",
        libc::SYS_pwritev2 => "pwritev2",
        libc::SYS_recvfrom => "recv",
        libc::SYS_recvmsg => "recvmsg",
        libc::SYS_sendto => "send",
        _ => return number.to_string(),
    };
    name.into()
}
