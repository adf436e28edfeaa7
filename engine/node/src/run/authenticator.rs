//! The housekeeping thread that verifies client signatures.
//!
//! Inputs -> outputs: an authenticator, and the keys in force -> answers and events of refused
//! logons, until the node stops.
//! Limits: a request or a change of keys wakes the thread; otherwise it sleeps for [`IDLE`].
//! Not here: the credential rules (gavel-pipeline), the signature algorithm (gavel-io).

use crate::accepted_client_keys::{Admitted, KeySender, log_refusal};
use gavel_api::Refusals;
use gavel_contract::{Agent, Clock, Verifier};
use gavel_io::clock::SystemClock;
use gavel_io::cpu;
use gavel_io::thread_wakeup::{self, Unparker};
use gavel_pipeline::{Authenticator, AuthenticatorLinks};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::channel;
use std::thread::{self, JoinHandle};
use std::time::Duration;

/// The sleep of an idle authenticator.
const IDLE: Duration = Duration::from_secs(1);
/// The sleep while it waits for room in its ring to the gateway, which wakes no thread.
const BLOCKED: Duration = Duration::from_millis(1);

/// Handle of the authenticator thread.
pub(crate) struct Running(JoinHandle<()>);

impl Running {
    /// Waits for the thread to exit.
    pub(crate) fn join(self) {
        self.0.thread().unpark();
        // A panic has been printed already, and no acknowledged order depends on this thread.
        let _ = self.0.join();
    }
}

/// Starts the thread. It ends when `stop` is set.
///
/// # Errors
/// If the system refuses a thread.
pub(crate) fn start(
    (links, verifier): (AuthenticatorLinks, impl Verifier + Send + 'static),
    mut admitted: Arc<Admitted>,
    clock: SystemClock,
    housekeeping: Vec<usize>,
    stop: Arc<AtomicBool>,
) -> std::io::Result<(Running, KeySender)> {
    let valid = |admitted: &Admitted| admitted.keys.values().cloned().collect();
    let (keys, newer) = channel();
    let unparker = Arc::<Unparker>::default();
    let sender = KeySender { keys, thread: Arc::clone(&unparker) };
    let thread = thread::Builder::new().name("gavel-auth".into()).spawn(move || {
        unparker.register();
        if !housekeeping.is_empty() {
            // Keep running even if the CPU affinity cannot be set.
            let _ = cpu::confine_current(&housekeeping);
        }
        let mut authenticator = Authenticator::new(valid(&admitted), links, verifier);
        authenticator.require_tls(admitted.tls_only.clone(), admitted.plaintext);
        let mut pending = None;
        let mut refusals = Refusals::default();
        while !stop.load(Ordering::Acquire) {
            pending.take_if(|_| !authenticator.is_withdrawing());
            if let Some((newest, sender)) = newer.try_iter().last() {
                admitted = newest;
                pending = Some(sender);
                authenticator.know(valid(&admitted));
                authenticator.require_tls(admitted.tls_only.clone(), admitted.plaintext);
                authenticator.require(admitted.is_required);
                authenticator.confirm(admitted.term);
            }
            if authenticator.duty_cycle(clock.now()) > 0 {
                thread_wakeup::ring();
            } else {
                let waits = authenticator.has_backlog() || pending.is_some();
                thread::park_timeout(if waits { BLOCKED } else { IDLE });
            }
            for refused in authenticator.refused().iter() {
                log_refusal(&mut refusals, || admitted.explain(refused));
            }
        }
    })?;
    Ok((Running(thread), sender))
}
