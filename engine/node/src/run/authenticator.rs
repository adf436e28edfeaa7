//! The housekeeping thread that verifies client signatures.
//!
//! Inputs -> outputs: an authenticator -> answers, until the node stops.
//! Limits: an idle thread polls every [`IDLE`].
//! Not here: the credential rules (gavel-pipeline), the signature algorithm (gavel-io).

use gavel_contract::{Agent, Clock, SessionKey, Verifier};
use gavel_io::clock::SystemClock;
use gavel_io::cpu;
use gavel_pipeline::Authenticator;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Sender, channel};
use std::thread::{self, JoinHandle};
use std::time::Duration;

/// How long an idle authenticator sleeps. This keeps an idle node cheap, and adds up to a
/// millisecond to opening a session.
const IDLE: Duration = Duration::from_millis(1);

/// Longest wait for the gateway to learn of withdrawn keys. A gateway that is blocked longer, for
/// example by a full disk, reads no orders meanwhile.
const WITHDRAW_WITHIN: Duration = Duration::from_secs(1);

/// Handle of the authenticator thread.
pub(crate) struct Running {
    thread: JoinHandle<()>,
    /// Sends new key lists, each with a sender that the thread drops once the list is in force.
    keys: Sender<(Vec<SessionKey>, Sender<()>)>,
}

impl Running {
    /// Replaces the keys that may open sessions. Returns once the gateway has been told which
    /// connections to close, or after [`WITHDRAW_WITHIN`].
    pub(crate) fn replace_keys(&self, keys: Vec<SessionKey>) {
        // Errors are ignored: if the thread has exited, no session can be opened anyway.
        let (pending, done) = channel();
        let _ = self.keys.send((keys, pending));
        let _ = done.recv_timeout(WITHDRAW_WITHIN);
    }

    /// Waits for the thread to exit.
    pub(crate) fn join(self) {
        // A panic has been printed already, and no acknowledged order depends on this thread.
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
            // Keep running even if the CPU affinity cannot be set.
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
