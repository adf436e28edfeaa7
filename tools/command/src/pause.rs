//! How the tools wait: polling with a deadline, and a flag for Ctrl-C.
//!
//! A tool on a small machine shares its cores with the nodes, so it does not spin. It polls,
//! because it waits for things without a common event: several sockets, a file that another process
//! writes, a random moment.

use anyhow::{Context, Result, ensure};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

/// Sleeps for at least `time`.
pub fn pause(time: Duration) {
    std::thread::sleep(time);
}

/// How long to wait for a condition, and how long to sleep between two looks at it.
#[derive(Clone, Copy, Debug)]
pub struct Wait {
    pub within: Duration,
    pub every: Duration,
}

impl Wait {
    /// Polls until `holds` returns true or an error. `what` names the condition in a timeout error.
    pub fn until(self, what: &str, mut holds: impl FnMut() -> Result<bool>) -> Result<()> {
        self.find(what, || Ok(holds()?.then_some(())))
    }

    /// As [`Wait::until`], but polls until `look` returns a value, and returns that value. The
    /// last look begins after the deadline, because a slow one reports an old state.
    pub fn find<T>(self, what: &str, mut look: impl FnMut() -> Result<Option<T>>) -> Result<T> {
        let began = Instant::now();
        let mut is_late = false;
        loop {
            if let Some(found) = look()? {
                return Ok(found);
            }
            ensure!(!is_late, "waited {:?} in vain for {what}", self.within);
            is_late = began.elapsed() >= self.within;
            pause(self.every);
        }
    }
}

/// A flag that Ctrl-C and SIGTERM set.
pub fn stop_flag() -> Result<Arc<AtomicBool>> {
    let flag = Arc::default();
    for signal in [signal_hook::consts::SIGINT, signal_hook::consts::SIGTERM] {
        signal_hook::flag::register(signal, Arc::clone(&flag)).context("taking signals")?;
    }
    Ok(flag)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_more_look_follows_the_one_that_passes_the_deadline() {
        let wait = Wait { within: Duration::ZERO, every: Duration::ZERO };
        for (needed, succeeds) in [(2, true), (3, false)] {
            let mut looks = 1..;
            assert_eq!(wait.until("it", || Ok(looks.next() == Some(needed))).is_ok(), succeeds);
        }
    }
}
