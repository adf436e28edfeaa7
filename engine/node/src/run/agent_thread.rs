//! A tile: a thread that runs agents in turn.
//!
//! Inputs -> outputs: agents and a clock -> their duty cycles, one after the other.
//! Invariants: after start no allocation (the thread is marked hot).
//! Not here: which agents a turn runs (agent_schedule.rs); how a tile waits for work
//! (idle_strategy.rs).

use super::agent_schedule::Turns;
use super::idle_strategy::Idler;
use gavel_config::{Idle, Tile, TileCpu};
use gavel_io::clock::SystemClock;
use gavel_io::{allocation_guard, cpu};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::thread::{self, JoinHandle};

/// A running tile.
#[derive(Debug)]
pub(super) struct Running {
    pub(super) name: String,
    handle: JoinHandle<()>,
    progress: Arc<AtomicU32>,
}

impl Running {
    /// The number of rounds that the tile has run; the count wraps.
    pub(super) fn rounds(&self) -> u32 {
        self.progress.load(Ordering::Relaxed)
    }

    pub(super) fn thread(&self) -> thread::Thread {
        self.handle.thread().clone()
    }

    /// Waits for the tile's thread to exit.
    pub(super) fn join(self) {
        if self.handle.join().is_err() {
            // The panic has been printed; a tile that panics has broken an invariant.
            std::process::abort();
        }
    }
}

/// Aborts the process if an agent's thread panics, even when panics unwind: an invariant is
/// broken, so the other agents must not continue.
pub(super) struct AbortOnPanic;

impl Drop for AbortOnPanic {
    fn drop(&mut self) {
        if thread::panicking() {
            std::process::abort();
        }
    }
}

/// Starts a tile. The new thread calls `placed` once, with the result of pinning itself to the CPU
/// that the topology names. A tile without a CPU of its own runs on `any_cpus`, or without
/// them on the caller's CPUs.
pub(super) fn start(
    (tile, any_cpus): (&Tile, Option<Vec<usize>>),
    mut agents: Box<impl Turns + Send + 'static>,
    clock: SystemClock,
    stop: Arc<AtomicBool>,
    mut idler: Idler,
    placed: impl FnOnce(Result<(), String>) + Send + 'static,
) -> std::io::Result<Running> {
    let cpu = tile.cpu;
    let spins = tile.idle == Idle::Spin;
    let builder = thread::Builder::new().name(format!("gavel-{}", tile.name));
    let progress = Arc::new(AtomicU32::new(0));
    let published = Arc::clone(&progress);
    let handle = builder.spawn(move || {
        let pinned = match cpu {
            TileCpu::Any => any_cpus.map_or(Ok(()), |cpus| cpu::confine_current(&cpus)),
            TileCpu::Cpu(cpu) => cpu::pin_current(cpu),
        };
        let is_pinned = pinned.is_ok();
        placed(pinned.map_err(|fault| fault.to_string()));
        if !is_pinned {
            return;
        }
        // The scheduler favours the thread with the shorter slice. A kernel worker on the CPU of a
        // tile that never sleeps would often wait for the next tick.
        if !spins {
            cpu::shorten_slice();
        }
        if agents.has_executor() {
            crate::poison::crash_report::runs_executor();
        }
        let _end = AbortOnPanic;
        allocation_guard::mark_hot();
        run(&mut *agents, &clock, &mut idler, &stop, &published);
        allocation_guard::mark_cold();
    })?;
    Ok(Running { name: tile.name.clone(), handle, progress })
}

#[inline(never)]
fn run(
    schedule: &mut impl Turns,
    clock: &SystemClock,
    idler: &mut Idler,
    stop: &AtomicBool,
    progress: &AtomicU32,
) {
    let mut rounds = 0_u32;
    while !stop.load(Ordering::Acquire) {
        let now = clock.mono();
        let turn = schedule.turn(now, || clock.utc());
        idler.after_turn(turn, now);
        rounds = rounds.wrapping_add(1);
        progress.store(rounds, Ordering::Relaxed);
    }
}
