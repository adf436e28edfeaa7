//! A thread for an agent that is not hot: it may block, allocate, and wait for a CPU.
//!
//! Inputs -> outputs: an agent and a clock -> its duty cycles.
//! Invariants: it runs on the housekeeping CPUs.
//! Limits: [`REST_MAX`] is the longest that it sleeps when there is nothing to do.
//! Not here: hot agents (tiles).

use gavel_contract::{Agent, Clock};
use gavel_io::cpu;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

/// Its rest after a round without work. It doubles with each further one, because every wake-up
/// can take the CPU from a tile.
const REST_MIN: Duration = Duration::from_millis(1);
/// The longest that a request for old reports or records waits until it is seen.
const REST_MAX: Duration = Duration::from_millis(8);

/// How long the shadow leaves the disk alone once it has caught up with the log (ns).
pub(crate) const SHADOW_READ_PAUSE_NS: u64 = 10_000_000;

/// A background thread's share of a contended CPU.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Priority {
    Lowest,
    /// For work that a commit may wait for, such as a standby's catch-up.
    Normal,
}

/// Starts the thread, with the caller's CPU affinity. It need not be joined: the next start removes
/// its unfinished files.
///
/// # Errors
/// If the system refuses a thread.
pub(crate) fn start(
    mut agent: impl Agent + Send + 'static,
    priority: Priority,
    clock: impl Clock + Send + 'static,
    stop: Arc<AtomicBool>,
) -> std::io::Result<()> {
    let name = format!("gavel-{}", agent.name());
    thread::Builder::new().name(name).spawn(move || {
        let _end = AbortOnPanic;
        if priority == Priority::Lowest {
            // If it is refused, the thread has an ordinary share: slower for others, not wrong.
            let _ = cpu::step_back();
        }
        // With the default slice, a tile on the same CPU waits up to a scheduler tick.
        cpu::shorten_slice();
        let mut rest = REST_MIN;
        while !stop.load(Ordering::Acquire) {
            if agent.duty_cycle(clock.now()) == 0 {
                thread::park_timeout(rest);
                rest = (2 * rest).min(REST_MAX);
            } else {
                rest = REST_MIN;
                if priority == Priority::Lowest {
                    // A slice ends only at a scheduler tick, and a tile may be waiting.
                    thread::yield_now();
                }
            }
        }
    })?;
    Ok(())
}

/// An agent that panics has broken an invariant: the process ends, rather than go on without it.
struct AbortOnPanic;

impl Drop for AbortOnPanic {
    fn drop(&mut self) {
        if thread::panicking() {
            std::process::abort();
        }
    }
}
