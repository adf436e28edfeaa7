//! Polling with a deadline: a hot thread wakes no thread that waits for its answer.

use std::time::{Duration, Instant};

/// Longest wait for an ordinary change, whose caller waits for the result.
pub(crate) const CHANGE_TIMEOUT: Duration = Duration::from_secs(10);

/// Longest wait for a snapshot or a new member.
pub(crate) const OPERATION_TIMEOUT: Duration = Duration::from_secs(3_600);

/// Longest wait for each step of a read: longer than a failover.
const READ_TIMEOUT: Duration = Duration::from_secs(2);

/// Polls every few milliseconds until there is a value or the time is up.
pub(crate) fn wait<T>(timeout: Duration, poll: impl FnMut() -> Option<T>) -> Option<T> {
    wait_with(timeout, |_| Duration::from_millis(5), poll)
}

/// Polls every 300 µs, for a `poll` that drains a small ring which would otherwise stay full.
pub(crate) fn wait_eagerly<T>(timeout: Duration, poll: impl FnMut() -> Option<T>) -> Option<T> {
    wait_with(timeout, |_| Duration::from_micros(300), poll)
}

/// Polls quickly at first and then ever more slowly, for [`READ_TIMEOUT`] at most.
pub(crate) fn wait_briefly<T>(poll: impl FnMut() -> Option<T>) -> Option<T> {
    wait_closely(READ_TIMEOUT, poll)
}

/// Polls quickly at first and then ever more slowly.
pub(crate) fn wait_closely<T>(timeout: Duration, poll: impl FnMut() -> Option<T>) -> Option<T> {
    wait_with(timeout, |waited| Duration::from_micros(50) + waited / 16, poll)
}

fn wait_with<T>(
    timeout: Duration,
    pause: fn(Duration) -> Duration,
    mut poll: impl FnMut() -> Option<T>,
) -> Option<T> {
    let began = Instant::now();
    loop {
        let waited = began.elapsed();
        match poll() {
            None if waited < timeout => std::thread::park_timeout(pause(waited)),
            value => return value,
        }
    }
}
