//! A thread for an agent that is not hot: it may block, allocate, and wait for a CPU.
//!
//! Inputs -> outputs: an agent and a clock -> its duty cycles.
//! Invariants: the thread inherits the CPUs of its caller, which is a matching node's main thread
//! after it has moved to the housekeeping CPUs. A directory node's main thread is not confined.
//! It inherits the priority too: Logons, resends and admin reads wait for the shadow, which at
//! nice 19 would get under 2 % of a busy CPU.
//! Limits: an idle thread sleeps for [`REST_MAX`] at most.
//! Not here: hot agents (tiles).

use super::agent_thread::AbortOnPanic;
use gavel_contract::{Agent, Clock};
use gavel_io::cpu;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

/// The sleep after the first idle round. It doubles with each further idle round, because every
/// wake-up can preempt a tile.
const REST_MIN: Duration = Duration::from_millis(1);
/// The longest sleep, which bounds how long a request for old reports or records goes unnoticed.
const REST_MAX: Duration = Duration::from_millis(8);

/// What a background thread does after a duty cycle that had work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AfterWork {
    /// A time slice ends only at a scheduler tick, and a tile may be waiting for the CPU.
    Yield,
    /// For work that a commit may wait for, such as a standby's catch-up.
    GoOn,
}

/// Starts the thread, with the caller's CPU affinity. It need not be joined: the next start removes
/// its unfinished files.
///
/// # Errors
/// If the system refuses a thread.
pub(crate) fn start(
    mut agent: impl Agent + Send + 'static,
    after_work: AfterWork,
    clock: impl Clock + Send + 'static,
    stop: Arc<AtomicBool>,
) -> std::io::Result<()> {
    let name = format!("gavel-{}", agent.name());
    thread::Builder::new().name(name).spawn(move || {
        let _end = AbortOnPanic;
        // With the default time slice, a tile on the same CPU waits up to a scheduler tick.
        cpu::shorten_slice();
        let mut rest = REST_MIN;
        while !stop.load(Ordering::Acquire) {
            if agent.duty_cycle(clock.now()) == 0 {
                thread::park_timeout(rest);
                rest = (2 * rest).min(REST_MAX);
            } else {
                rest = REST_MIN;
                if after_work == AfterWork::Yield {
                    thread::yield_now();
                }
            }
        }
    })?;
    Ok(())
}
