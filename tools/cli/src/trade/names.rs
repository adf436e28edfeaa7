//! Looks the names of `--connect` up again, because nodes may move to other IP addresses.
//!
//! Invariants: the session never waits for the name service.

use crate::pause::pause;
use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::mpsc::{self, Receiver};
use std::time::Duration;

/// The least time between two look-ups.
pub(super) const LOOKUP_EVERY: Duration = Duration::from_millis(500);

pub(super) struct Names {
    known: Vec<SocketAddr>,
    lookups: Receiver<Vec<SocketAddr>>,
}

impl Names {
    /// Starts a thread that looks `names` up each time that its last result has been taken.
    pub(super) fn follow(names: String, known: Vec<SocketAddr>) -> Self {
        let (sender, lookups) = mpsc::sync_channel(0);
        std::thread::spawn(move || {
            loop {
                let found = names.split(',').filter_map(|it| it.trim().to_socket_addrs().ok());
                if sender.send(Vec::from_iter(found.flatten())).is_err() {
                    return;
                }
                pause(LOOKUP_EVERY);
            }
        });
        Self { known, lookups }
    }

    /// The names' addresses, if a look-up has found others than before.
    pub(super) fn moved(&mut self) -> Option<&[SocketAddr]> {
        self.known = self.lookups.try_recv().ok().filter(|found| *found != self.known)?;
        Some(&self.known)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_addresses_are_told_once() {
        let at = |host: u8| SocketAddr::from(([127, 0, 0, host], 9010));
        let mut names = Names::follow(format!("{}, {}", at(2), at(3)), vec![at(1)]);
        while names.moved().is_none() {
            std::thread::yield_now();
        }
        assert_eq!(names.known, [at(2), at(3)]);
        assert_eq!(names.moved(), None);
    }
}
