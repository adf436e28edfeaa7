//! How the tools wait: a sleep between two polls, and a flag for Ctrl-C.
//!
//! A tool on a small machine shares its cores with the nodes, so it does not spin. It polls,
//! because it waits for things without a common event: several sockets, a file that another process
//! writes, a random moment.

use anyhow::{Context, Result};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

/// Sleeps for at least `time`.
pub fn pause(time: Duration) {
    std::thread::sleep(time);
}

/// A flag that Ctrl-C and SIGTERM set.
pub fn stop_flag() -> Result<Arc<AtomicBool>> {
    let flag = Arc::default();
    for signal in [signal_hook::consts::SIGINT, signal_hook::consts::SIGTERM] {
        signal_hook::flag::register(signal, Arc::clone(&flag)).context("taking signals")?;
    }
    Ok(flag)
}
