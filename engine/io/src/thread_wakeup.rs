//! Lets a tile (a thread that runs pipeline stages) sleep until there is work. It waits on the
//! descriptors of its ports and on a doorbell (an eventfd) that the process's other threads ring.
//!
//! Invariants: a call of [`ring`] before a sleep ends that sleep at once; neither call allocates.
//! Limits: one sleeper per process. Work that neither a descriptor nor the doorbell announces waits
//! for the timeout.
//! Not here: when a tile sleeps (gavel-node).
//! Source: ppoll(2), eventfd(2).

use std::fs::File;
use std::io::{self, Read, Write};
use std::os::fd::{AsRawFd, FromRawFd, RawFd};
use std::sync::OnceLock;
use std::time::Duration;

static BELL: OnceLock<File> = OnceLock::new();

/// Wakes the sleeper, if the process has one. Call it after the work has been handed over.
pub fn ring() {
    if let Some(mut bell) = BELL.get() {
        // The write fails only if the counter is full, and then a wake-up is already pending.
        let _ = bell.write(&1_u64.to_ne_bytes());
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
        near.write_all(b"x").unwrap();
        assert!(sleeper.sleep(Duration::from_secs(60)));
    }
}
