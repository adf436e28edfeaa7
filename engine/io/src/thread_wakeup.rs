//! Lets threads sleep until there is work. A tile (a thread that runs pipeline stages) waits on the
//! descriptors of its ports and on a doorbell (an eventfd) that the process's other threads ring. A
//! housekeeping thread parks, and an [`Unparker`] wakes it.
//!
//! Invariants: [`ring()`] before a sleep ends that sleep at once; neither call allocates.
//! Waking a thread that is awake takes no system call.
//! Limits: one sleeper per process. Work that neither a descriptor nor the doorbell announces waits
//! for the timeout.
//! Not here: when a thread sleeps (gavel-node).
//! Source: ppoll(2), eventfd(2).

use std::fs::File;
use std::io::{self, Read, Write};
use std::os::fd::{AsRawFd, FromRawFd, RawFd};
use std::sync::atomic::{AtomicU8, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::{Wake, Waker};
use std::thread::{self, Thread};
use std::time::Duration;

static BELL: OnceLock<File> = OnceLock::new();
/// Both sides only swap it, so of a ring and a sleep the later always sees the earlier.
static STATE: AtomicU8 = AtomicU8::new(AWAKE);

const AWAKE: u8 = 0;
const ASLEEP: u8 = 1;
const RUNG: u8 = 2;

/// Wakes the sleeper, if the process has one. Call it after the work has been handed over.
pub fn ring() {
    if STATE.swap(RUNG, Ordering::AcqRel) == ASLEEP
        && let Some(mut bell) = BELL.get()
    {
        // The write fails only if the counter is full, and then a wake-up is already pending.
        let _ = bell.write(&1_u64.to_ne_bytes());
    }
}

/// A waker that calls [`ring()`].
#[must_use]
pub fn tile_waker() -> Waker {
    struct Doorbell;
    impl Wake for Doorbell {
        fn wake(self: Arc<Self>) {
            ring();
        }
    }
    Arc::new(Doorbell).into()
}

/// Wakes a thread that parks. Its wakers can be handed out before the thread starts.
#[derive(Debug, Default)]
pub struct Unparker(OnceLock<Thread>);

impl Unparker {
    /// Makes the calling thread the one that is woken.
    pub fn register(&self) {
        self.0.get_or_init(thread::current);
    }

    pub fn unpark(&self) {
        self.0.get().inspect(|thread| thread.unpark());
    }

    #[must_use]
    pub fn waker(self: &Arc<Self>) -> Waker {
        Arc::clone(self).into()
    }
}

impl Wake for Unparker {
    fn wake(self: Arc<Self>) {
        self.unpark();
    }
}

/// The sleeping side.
pub struct Sleeper {
    bell: &'static File,
    /// The descriptors to poll; the doorbell is the first.
    watched: Vec<libc::pollfd>,
}

impl Sleeper {
    /// A sleeper that the doorbell wakes, or any of `sources` when it is readable.
    ///
    /// # Errors
    /// If the system gives no descriptor.
    pub fn new(sources: &[RawFd]) -> io::Result<Self> {
        // SAFETY: takes no memory.
        let fd = unsafe { libc::eventfd(0, libc::EFD_CLOEXEC | libc::EFD_NONBLOCK) };
        if fd < 0 {
            return Err(io::Error::last_os_error());
        }
        // SAFETY: the descriptor is new, and has no other owner.
        let made = unsafe { File::from_raw_fd(fd) };
        let bell = BELL.get_or_init(|| made);
        let all = std::iter::once(bell.as_raw_fd()).chain(sources.iter().copied());
        let watched = all.map(|fd| libc::pollfd { fd, events: libc::POLLIN, revents: 0 }).collect();
        Ok(Self { bell, watched })
    }

    /// Sleeps for `timeout` at most. False if nothing woke it.
    pub fn sleep(&mut self, timeout: Duration) -> bool {
        let is_woken = STATE.swap(ASLEEP, Ordering::AcqRel) == RUNG || self.poll(timeout);
        STATE.swap(AWAKE, Ordering::AcqRel) == RUNG || is_woken
    }

    fn poll(&mut self, timeout: Duration) -> bool {
        let tv_sec = timeout.as_secs().cast_signed();
        let tv_nsec = timeout.subsec_nanos().into();
        let timeout = libc::timespec { tv_sec, tv_nsec };
        let watched = self.watched.as_mut_ptr();
        let count = self.watched.len() as libc::nfds_t;
        // SAFETY: the list and the timeout are ours for the call; a null mask changes no signal.
        let ready = unsafe { libc::ppoll(watched, count, &raw const timeout, std::ptr::null()) };
        if self.watched[0].revents != 0 {
            // If the read fails, the next sleep ends at once and reads again.
            let _ = self.bell.read(&mut [0; 8]);
        }
        ready != 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::net::UnixStream;

    #[test]
    fn a_ring_or_a_readable_source_ends_a_sleep() {
        let (mut near, far) = UnixStream::pair().unwrap();
        let mut sleeper = Sleeper::new(&[far.as_raw_fd()]).unwrap();
        ring();
        assert!(sleeper.sleep(Duration::from_secs(60)));
        // Other tests of this process ring too.
        assert!((0..1_000).any(|_| !sleeper.sleep(Duration::ZERO)), "a ring counts once");
        let ringer = thread::spawn(|| {
            while STATE.load(Ordering::Acquire) == AWAKE {
                thread::yield_now();
            }
            tile_waker().wake();
        });
        assert!(sleeper.sleep(Duration::from_secs(60)), "a ring ends a sleep that has begun");
        // Lets the thread end even if it has missed the sleep.
        ring();
        ringer.join().unwrap();
        near.write_all(b"x").unwrap();
        assert!(sleeper.sleep(Duration::from_secs(60)));
    }
}
