//! The housekeeping thread that verifies client signatures.
//!
//! Inputs -> outputs: an authenticator -> answers, until the node stops.
//! Limits: an idle thread polls every [`IDLE`].
//! Not here: what is verified (gavel-pipeline), how (gavel-io).

use gavel_contract::{Agent, Clock, SessionKey, Verifier};
use gavel_io::clock::SystemClock;
use gavel_io::cpu;
use gavel_pipeline::Authenticator;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Sender, channel};
use std::thread::{self, JoinHandle};
use std::time::Duration;

/// How long an idle authenticator rests: an idle node costs nothing, and opening a session takes a
/// millisecond longer.
const IDLE: Duration = Duration::from_millis(1);

/// A gateway that is held up, as by a full disk, reads no orders meanwhile.
const WITHDRAW_WITHIN: Duration = Duration::from_secs(1);

/// The running thread.
pub(crate) struct Running {
    thread: JoinHandle<()>,
    /// Each list with a sender that is dropped once the list is in force.
    keys: Sender<(Vec<SessionKey>, Sender<()>)>,
}

impl Running {
    /// From now on these keys open sessions, and no others. Returns once the gateway has been told
    /// which connections end, or after [`WITHDRAW_WITHIN`].
    pub(crate) fn know(&self, keys: Vec<SessionKey>) {
        // A thread that is gone opens no sessions.
        let (pending, done) = channel();
        let _ = self.keys.send((keys, pending));
        let _ = done.recv_timeout(WITHDRAW_WITHIN);
    }

    /// Waits for its end.
    pub(crate) fn join(self) {
        // A panic of it has been printed; what was acknowledged does not depend on it.
        let _ = self.thread.join();
    }
}

/// Starts the thread. It ends when `stop` is set.
///
/// # Errors
/// If the system refuses a thread.
pub(crate) fn start<V: Verifier + Send + 'static>(
    mut authenticator: Authenticator<V>,
    clock: SystemClock,
    housekeeping: Vec<usize>,
    stop: Arc<AtomicBool>,
) -> std::io::Result<Running> {
    let (keys, newer) = channel();
    let thread = thread::Builder::new().name("gavel-auth".into()).spawn(move || {
        if !housekeeping.is_empty() {
            // If it cannot be confined it still must answer.
            let _ = cpu::confine_current(&housekeeping);
        }
        let mut pending = None;
        while !stop.load(Ordering::Acquire) {
            pending.take_if(|_| !authenticator.is_withdrawing());
            if let Some((keys, sender)) = newer.try_iter().last() {
                authenticator.know(keys);
                pending = Some(sender);
            }
            if authenticator.duty_cycle(clock.now()) == 0 {
                thread::park_timeout(IDLE);
            }
        }
    })?;
    Ok(Running { thread, keys })
}
