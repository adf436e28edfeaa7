//! A thread for an agent that is not hot: it may block, allocate, and wait for a CPU.
//!
//! Inputs -> outputs: an agent and a clock -> its duty cycles.
//! Invariants: the thread inherits the CPUs of its caller, which is a matching node's main thread
//! after it has moved to the housekeeping CPUs. A directory node's main thread is not confined.
//! It inherits the priority too: Logons, resends and admin reads wait for the shadow, which at
//! nice 19 would get under 2 % of a busy CPU.
//! Limits: an idle thread sleeps for [`REST_MAX`] at most, or for [`QUIET_REST`] if it has long
//! been idle. A request wakes it at once.
//! Not here: hot agents (tiles).

use super::agent_thread::AbortOnPanic;
use gavel_contract::{Agent, Clock};
use gavel_io::cpu;
use gavel_io::thread_wakeup::{self, Unparker};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

/// The sleep after the first idle round. It doubles with each further idle round, because every
/// wake-up can preempt a tile.
const REST_MIN: Duration = Duration::from_millis(1);
/// The longest sleep while the log may be growing. Nothing wakes the thread for a record.
const REST_MAX: Duration = Duration::from_millis(8);
/// After this long without work or a request, the log is not growing: the shadow reads a growing
/// one four times a second.
const QUIET_AFTER: Duration = Duration::from_millis(300);
/// The sleep from then on.
const QUIET_REST: Duration = Duration::from_millis(50);

/// What a background thread does after a duty cycle that had work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AfterWork {
    /// A time slice ends only at a scheduler tick, and a tile may be waiting for the CPU.
    Yield,
    /// For work that a hot agent and a commit may wait for, such as a standby's catch-up.
    WakeTile,
}

/// Starts the thread, with the caller's CPU affinity. It need not be joined: the next start removes
/// its unfinished files.
///
/// # Errors
/// If the system refuses a thread.
pub(crate) fn start(
    mut agent: impl Agent + Send + 'static,
    after_work: AfterWork,
    unparker: Arc<Unparker>,
    clock: impl Clock + Send + 'static,
    stop: Arc<AtomicBool>,
) -> std::io::Result<()> {
    let name = format!("gavel-{}", agent.name());
    thread::Builder::new().name(name).spawn(move || {
        let _end = AbortOnPanic;
        // With the default time slice, a tile on the same CPU waits up to a scheduler tick.
        cpu::shorten_slice();
        unparker.register();
        let mut rested = Duration::ZERO;
        while !stop.load(Ordering::Acquire) {
            if agent.duty_cycle(clock.now()) == 0 {
                let rest = rest_after(rested);
                let began = Instant::now();
                thread::park_timeout(rest);
                let is_woken = began.elapsed() < rest;
                rested = if is_woken { Duration::ZERO } else { rested + rest };
            } else {
                rested = Duration::ZERO;
                match after_work {
                    AfterWork::Yield => thread::yield_now(),
                    AfterWork::WakeTile => thread_wakeup::ring(),
                }
            }
        }
    })?;
    Ok(())
}

/// The next sleep of a thread that has slept for `rested` since its last work or request.
fn rest_after(rested: Duration) -> Duration {
    if rested < QUIET_AFTER { (rested + REST_MIN).min(REST_MAX) } else { QUIET_REST }
}
