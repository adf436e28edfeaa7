//! Blocking on the connections of all clusters at once.

use super::{Router, RouterError};
use gavel_client::Event;
use mio::unix::SourceFd;
use mio::{Events, Interest, Poll, Token};
use std::io::{self, ErrorKind};
use std::time::{Duration, Instant};

/// Longest wait, since a new map, a reconnection and a keep-alive make no socket readable.
const IDLE_WAIT_MAX: Duration = Duration::from_millis(10);
/// Longest wait while a request depends on one of those events.
const BUSY_WAIT_MAX: Duration = Duration::from_millis(1);

impl Router {
    /// Waits until there may be something to poll, at most for `timeout`. It may return early.
    ///
    /// # Errors
    /// If the system's readiness queue fails.
    pub fn wait(&mut self, timeout: Duration) -> io::Result<()> {
        let is_idle = self.routes.busy.is_empty()
            && self.links.iter().all(|it| it.client.is_established() || it.client.in_flight() == 0);
        let timeout = timeout.min(if is_idle { IDLE_WAIT_MAX } else { BUSY_WAIT_MAX });
        // Sockets are registered for one wait: a reconnection may reuse a descriptor's number.
        let (mut poll, mut events) = match self.readiness.take() {
            Some(kept) => kept,
            None => (Poll::new()?, Events::with_capacity(1)),
        };
        let sockets = || self.links.iter().filter_map(|link| link.client.socket());
        for socket in sockets() {
            poll.registry().register(&mut SourceFd(&socket), Token(0), Interest::READABLE)?;
        }
        match poll.poll(&mut events, Some(timeout)) {
            Err(error) if error.kind() != ErrorKind::Interrupted => return Err(error),
            _ => sockets().try_for_each(|it| poll.registry().deregister(&mut SourceFd(&it)))?,
        }
        self.readiness = Some((poll, events));
        Ok(())
    }

    /// Polls and waits in turn until `done` returns true; false if `timeout` passes first.
    ///
    /// # Errors
    /// As for [`Router::poll`].
    pub fn poll_until(
        &mut self,
        timeout: Duration,
        sink: &mut impl FnMut(&str, Event<'_>),
        mut done: impl FnMut(&Self) -> bool,
    ) -> Result<bool, RouterError> {
        let began = Instant::now();
        loop {
            self.poll(sink)?;
            if done(self) {
                return Ok(true);
            }
            let Some(left) = timeout.checked_sub(began.elapsed()) else { return Ok(false) };
            if self.wait(left).is_err() {
                crate::back_off();
            }
        }
    }
}
