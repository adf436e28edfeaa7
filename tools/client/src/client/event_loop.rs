//! The calls by which a program waits: in the client, or in an event loop of its own.

use super::{Client, Link};
use std::io::{self, ErrorKind};
use std::os::fd::{AsRawFd, RawFd};
use std::time::{Duration, Instant};

/// A failed connect does not signal readiness on every system, so it is looked at this often.
const CONNECT_POLL: Duration = Duration::from_millis(10);

impl Client {
    /// Waits until there may be something to poll, at most for `timeout`.
    ///
    /// # Errors
    /// If the system's readiness queue fails.
    pub fn wait(&mut self, timeout: Duration) -> io::Result<()> {
        let timeout = timeout.min(self.patience());
        if timeout.is_zero() && (self.more || self.has_update()) {
            return Ok(());
        }
        if matches!(self.link, Link::Waiting { .. }) {
            std::thread::sleep(timeout);
            return Ok(());
        }
        self.take_readiness(timeout)
    }

    /// A descriptor for the program's own event loop. It is the same for the client's whole life,
    /// and becomes readable when there may be something to poll. Call [`Client::prepare_wait`]
    /// before each wait on it.
    #[must_use]
    pub fn descriptor(&self) -> RawFd {
        self.poll.as_raw_fd()
    }

    /// Sends what is queued, resets [`Client::descriptor`], and returns how long the program may
    /// wait on that before it must poll again.
    ///
    /// # Errors
    /// If the system's readiness queue fails.
    pub fn prepare_wait(&mut self) -> io::Result<Duration> {
        self.flush();
        self.take_readiness(Duration::ZERO)?;
        Ok(self.patience())
    }

    /// The time until a poll is due, unless a socket becomes ready first.
    fn patience(&self) -> Duration {
        let heartbeat = Duration::from_millis(u64::from(self.config.keepalive_ms / 4).max(1));
        let own = match &self.link {
            _ if self.has_update() || self.is_due => Duration::ZERO,
            Link::Waiting { until } => until.saturating_duration_since(Instant::now()),
            _ if self.more => Duration::ZERO,
            Link::Connecting { .. } => CONNECT_POLL,
            _ => self.until_elsewhere(),
        };
        let page = self.session.next_page_at().map(|at| at.since(self.now().mono));
        own.min(heartbeat).min(page.map_or(Duration::MAX, Duration::from_nanos))
    }

    /// Waits for the sockets, and notes whether one has become ready.
    fn take_readiness(&mut self, timeout: Duration) -> io::Result<()> {
        self.is_due |= match self.poll.poll(&mut self.events, Some(timeout)) {
            Ok(()) => !self.events.is_empty(),
            Err(error) if error.kind() == ErrorKind::Interrupted => true,
            Err(error) => return Err(error),
        };
        Ok(())
    }
}
