//! Looks addresses up again and again, because nodes move and members are replaced.
//!
//! Invariants: the caller never waits for a name service or a node.

use crate::pause::pause;
use std::sync::mpsc::{self, Receiver};
use std::time::Duration;

/// The least time between two look-ups.
pub(crate) const LOOKUP_EVERY: Duration = Duration::from_millis(500);

pub(crate) struct Lookups<T> {
    known: T,
    results: Receiver<T>,
}

impl<T: PartialEq + Send + 'static> Lookups<T> {
    /// Starts a thread that calls `look_up` each time that its last result has been taken.
    pub(crate) fn follow(known: T, look_up: impl Fn() -> T + Send + 'static) -> Self {
        let (sender, results) = mpsc::sync_channel(0);
        std::thread::spawn(move || {
            while sender.send(look_up()).is_ok() {
                pause(LOOKUP_EVERY);
            }
        });
        Self { known, results }
    }

    /// The result of a look-up, if it differs from the one before.
    pub(crate) fn moved(&mut self) -> Option<&T> {
        self.known = self.results.try_recv().ok().filter(|found| *found != self.known)?;
        Some(&self.known)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::session::look_up;
    use std::net::SocketAddr;

    #[test]
    fn new_addresses_are_told_once() {
        let at = |host: u8| SocketAddr::from(([127, 0, 0, host], 9010));
        let text = format!("{}, {}", at(2), at(3));
        let mut names = Lookups::follow(vec![at(1)], move || look_up(&text));
        while names.moved().is_none() {
            std::thread::yield_now();
        }
        assert_eq!(names.known, [at(2), at(3)]);
        assert_eq!(names.moved(), None);
    }
}
