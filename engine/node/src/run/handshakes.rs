//! The housekeeping threads that do the order port's TLS handshakes.
//!
//! Limits: [`THREADS`]. A job wakes its thread.
//! Not here: TLS (gavel-tls).

use super::agent_thread::AbortOnPanic;
use crate::accepted_client_keys::log_refusal;
use gavel_api::{Refusals, lock};
use gavel_io::cpu;
use gavel_io::thread_wakeup::{self, Unparker};
use gavel_tls::{Failure, Handshaker};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

/// After a failover, all clients shake hands at once.
pub(crate) const THREADS: usize = 2;
/// The sleep of a thread that waits for room in its ring to egress, which wakes no thread.
const BLOCKED: Duration = Duration::from_millis(1);

/// The handshakers, each with what will wake its thread.
pub(super) struct Handshakes(pub(super) Vec<(Handshaker, Arc<Unparker>)>);

impl Handshakes {
    /// Starts the threads with the caller's CPU affinity. They run until the process ends.
    pub(super) fn start(self) -> std::io::Result<()> {
        let refusals = Arc::<Mutex<Refusals>>::default();
        for (mut handshaker, unparker) in self.0 {
            let refusals = Arc::clone(&refusals);
            let report = move |Failure { address, cause }| {
                log_refusal(&mut lock(&refusals), || format!("TLS from {address}: {cause}"));
            };
            thread::Builder::new().name("gavel-tls".into()).spawn(move || {
                let _end = AbortOnPanic;
                cpu::shorten_slice();
                unparker.register();
                loop {
                    if handshaker.work(&report) {
                        thread_wakeup::ring();
                        // A tile may be waiting for this CPU.
                        thread::yield_now();
                    } else if handshaker.is_blocked() {
                        thread::park_timeout(BLOCKED);
                    } else {
                        thread::park();
                    }
                }
            })?;
        }
        Ok(())
    }
}
