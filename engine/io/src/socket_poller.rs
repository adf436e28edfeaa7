//! Tells which kernel sockets are ready, and makes no system call while none is.
//!
//! A hot thread asks in every round, and `epoll_wait` costs as much as the rest of an idle round.
//! So an io_uring watches the epoll instance. When a socket becomes ready, the kernel sets a flag
//! in the ring's memory at the same moment at which it would wake a sleeping `epoll_wait`.
//!
//! Invariants: a poll returns the same events as `epoll_wait` would. The flag is cleared before
//! epoll is asked, so an event in between is returned or sets the flag again.
//! Limits: the ring needs Linux 6.1, and serves the thread that polls first. Otherwise every poll
//! asks epoll.
//! Source: io_uring_setup(2), IORING_SETUP_DEFER_TASKRUN and IORING_SETUP_TASKRUN_FLAG.

use crate::uring_flags::has_task_work;
use io_uring::types::Fd;
use io_uring::{EnterFlags, IoUring, cqueue, opcode};
use mio::{Events, Poll, Registry};
use std::io;
use std::os::fd::{AsRawFd, RawFd};
use std::time::Duration;

/// An edge-triggered epoll instance.
pub(crate) struct SocketPoller {
    epoll: Poll,
    events: Events,
    watch: Option<Watch>,
    /// The last poll may have left events behind.
    has_more: bool,
}

/// A ring with one request: a multishot poll of the epoll instance.
struct Watch {
    ring: IoUring,
    is_enabled: bool,
    is_armed: bool,
}

impl SocketPoller {
    /// A poller that returns up to `events_max` events at a time.
    pub(crate) fn new(events_max: usize) -> io::Result<Self> {
        Ok(Self {
            epoll: Poll::new()?,
            events: Events::with_capacity(events_max),
            watch: Watch::new().ok(),
            has_more: false,
        })
    }

    pub(crate) fn registry(&self) -> &Registry {
        self.epoll.registry()
    }

    /// A descriptor that is readable while there are events.
    pub(crate) fn readiness(&self) -> RawFd {
        self.epoll.as_raw_fd()
    }

    /// True if a poll would return no event. It only reads memory.
    #[inline(always)]
    pub(crate) fn is_quiet(&mut self) -> bool {
        !self.has_more && self.watch.as_mut().is_some_and(Watch::is_quiet)
    }

    /// The events since the last poll. Never blocks.
    pub(crate) fn poll(&mut self) -> &Events {
        if self.is_quiet() {
            self.events.clear();
            return &self.events;
        }
        let epoll = self.readiness();
        self.watch.take_if(|watch| watch.rearm(epoll).is_err());
        let is_interrupted = self.epoll.poll(&mut self.events, Some(Duration::ZERO)).is_err();
        self.has_more = is_interrupted || self.events.iter().count() == self.events.capacity();
        &self.events
    }
}

impl Watch {
    fn new() -> io::Result<Self> {
        let mut builder = IoUring::builder();
        builder.setup_single_issuer().setup_defer_taskrun().setup_taskrun_flag();
        // The thread that enables a disabled ring becomes its issuer.
        let ring = builder.setup_r_disabled().build(4)?;
        Ok(Self { ring, is_enabled: false, is_armed: false })
    }

    /// True if no socket has become ready since [`Watch::rearm`]. It only reads memory.
    #[inline(always)]
    fn is_quiet(&mut self) -> bool {
        self.is_armed && !has_task_work(&mut self.ring)
    }

    /// Clears the flag, and submits the request if it is not running.
    fn rearm(&mut self, epoll: RawFd) -> io::Result<()> {
        if !std::mem::replace(&mut self.is_enabled, true) {
            self.ring.submitter().register_enable_rings()?;
        }
        let is_new = !std::mem::replace(&mut self.is_armed, true);
        if is_new {
            let request = opcode::PollAdd::new(Fd(epoll), libc::POLLIN as u32).multi(true).build();
            // SAFETY: the request names no memory.
            let pushed = unsafe { self.ring.submission().push(&request) };
            pushed.map_err(|_| io::ErrorKind::OutOfMemory)?;
        }
        let flags = EnterFlags::GETEVENTS.bits();
        // SAFETY: the call takes no argument in memory.
        unsafe { self.ring.submitter().enter::<()>(is_new.into(), 0, flags, None) }?;
        for completion in self.ring.completion() {
            if completion.result() < 0 {
                return Err(io::Error::from_raw_os_error(-completion.result()));
            }
            self.is_armed &= cqueue::more(completion.flags());
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use mio::unix::SourceFd;
    use mio::{Interest, Token};
    use std::io::Write;
    use std::os::unix::net::UnixStream;

    /// Socket pairs whose far ends the poller watches, under their positions as tokens.
    fn watched(poller: &SocketPoller, count: usize) -> Vec<(UnixStream, UnixStream)> {
        let pair = |nth| {
            let (near, far) = UnixStream::pair().unwrap();
            let source = &mut SourceFd(&far.as_raw_fd());
            poller.registry().register(source, Token(nth), Interest::READABLE).unwrap();
            (near, far)
        };
        (0..count).map(pair).collect()
    }

    fn ready(poller: &mut SocketPoller) -> Vec<usize> {
        poller.poll().iter().map(|event| event.token().0).collect()
    }

    #[test]
    fn the_next_poll_returns_each_input_and_each_close() {
        let mut poller = SocketPoller::new(8).unwrap();
        let has_ring = poller.watch.is_some();
        let mut pairs = watched(&poller, 3);
        for nth in [0, 2, 2, 1].into_iter().cycle().take(100) {
            pairs[nth].0.write_all(b"x").unwrap();
            assert_eq!(ready(&mut poller), [nth]);
            assert_eq!(poller.watch.as_mut().is_some_and(Watch::is_quiet), has_ring);
            assert_eq!(ready(&mut poller), []);
        }
        let (near, _far) = pairs.remove(1);
        drop(near);
        assert_eq!(ready(&mut poller), [1]);
    }

    #[test]
    fn events_beyond_the_capacity_come_with_the_next_poll() {
        let mut poller = SocketPoller::new(2).unwrap();
        let mut pairs = watched(&poller, 3);
        assert_eq!(ready(&mut poller), []);
        pairs.iter_mut().for_each(|pair| pair.0.write_all(b"x").unwrap());
        assert_eq!([ready(&mut poller), ready(&mut poller)].concat(), [0, 1, 2]);
    }

    #[test]
    fn a_poller_that_moves_to_another_thread_misses_nothing() {
        let mut poller = SocketPoller::new(8).unwrap();
        let mut pairs = watched(&poller, 1);
        std::thread::scope(|scope| scope.spawn(|| ready(&mut poller)).join().unwrap());
        for _ in 0..3 {
            pairs[0].0.write_all(b"x").unwrap();
            assert_eq!(ready(&mut poller), [0]);
        }
    }
}
