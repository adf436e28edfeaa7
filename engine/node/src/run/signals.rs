//! Signal handling.
//!
//! Inputs -> outputs: signals -> requests to the main thread.
//! Invariants: a catchable signal never ends a serving node abruptly. Before the node serves, a
//! stop signal ends it at once: there are no clients yet, and recovery is crash-safe.
//! Limits: SIGKILL and SIGSTOP cannot be caught.
//! Not here: what is done about them (main_loop.rs).
//! Source: signal(7); tty_ioctl(4), TOSTOP.

use crate::events::{self, event};
use crate::exit;
use gavel_io::signals;
use signal_hook::consts::{SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGTSTP, SIGUSR1, SIGUSR2};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::sync::mpsc;
use std::time::Duration;

/// What a signal asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Signal {
    /// SIGINT, SIGTERM, SIGQUIT.
    Stop,
    /// SIGUSR1.
    Snapshot,
    /// SIGHUP: the terminal is closed, or a file was changed.
    Reload,
    /// SIGTSTP: Ctrl-Z.
    Pause,
}

/// Signals, waited for on the main thread.
pub(crate) struct Signals {
    received: mpsc::Receiver<Signal>,
    /// `STARTING`, `SERVING`, or `ABORTED` if a stop signal arrived during startup.
    stage: Arc<AtomicU8>,
}

const STARTING: u8 = 0;
const SERVING: u8 = 1;
const ABORTED: u8 = 2;

impl Signals {
    /// Installs the signal handlers, and starts the thread that receives signals.
    ///
    /// # Errors
    /// If the system refuses a handler or a thread.
    pub(crate) fn install() -> Result<Self, std::io::Error> {
        signals::ignore_limits_and_terminals();
        let caught = [SIGINT, SIGTERM, SIGQUIT, SIGUSR1, SIGUSR2, SIGHUP, SIGTSTP];
        let mut signals = signal_hook::iterator::Signals::new(caught)?;
        let (sender, received) = mpsc::channel();
        let stage = Arc::new(AtomicU8::new(STARTING));
        let seen = Arc::clone(&stage);
        std::thread::Builder::new().name("gavel-signals".into()).spawn(move || {
            for signal in signals.forever() {
                let what = match signal {
                    SIGUSR1 => Signal::Snapshot,
                    SIGHUP => Signal::Reload,
                    SIGTSTP => Signal::Pause,
                    // SIGUSR2 is caught only so that it does not kill the process.
                    SIGUSR2 => continue,
                    _ => Signal::Stop,
                };
                if what == Signal::Stop && leave_starting(&seen, ABORTED) {
                    event!(Stopped, "stopped before it served");
                    events::finish();
                    std::process::exit(i32::from(exit::OK));
                }
                if sender.send(what).is_err() {
                    return;
                }
            }
        })?;
        Ok(Self { received, stage })
    }

    /// Marks the node as serving, so that a stop signal now causes an orderly shutdown. False if
    /// the process is already exiting.
    pub(crate) fn begin_serving(&self) -> bool {
        leave_starting(&self.stage, SERVING)
    }

    /// The next signal, if one came within the time.
    pub(crate) fn wait(&self, time: Duration) -> Option<Signal> {
        self.received.recv_timeout(time).ok()
    }
}

/// Moves from `STARTING` to `next`; false if that stage was already left.
fn leave_starting(stage: &AtomicU8, next: u8) -> bool {
    stage.compare_exchange(STARTING, next, Ordering::AcqRel, Ordering::Acquire).is_ok()
}
