//! A session's access to the market, and how a change of its instruments wakes its thread.

use crate::gateway::Gateway;
use gavel_api::lock;
use gavel_client::Client;
use gavel_fix::market_data::{Changed, FeedName};
use gavel_fix::{Now, Session};
use gavel_types::Random;
use rustix::event::{EventfdFlags, eventfd};
use socket2::SockRef;
use std::collections::HashSet;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::net::TcpStream;
use std::os::fd::{AsFd, OwnedFd};
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::sync::{Arc, OnceLock};

/// The most unsent bytes in the socket of a firm with market data. The kernel would otherwise queue
/// megabytes of old prices before the next report.
const UNSENT_BYTES_MAX: u32 = 32 << 10;

#[derive(Default)]
struct Waker {
    event: OnceLock<OwnedFd>,
    /// The session has not looked at the market since it was woken.
    is_woken: AtomicBool,
}

/// A session with open requests, and their instruments.
pub(super) struct Watcher(Arc<Waker>, HashSet<FeedName>);

impl Watcher {
    pub(super) fn wake(&self) {
        let waker = &self.0;
        if !waker.is_woken.swap(true, SeqCst)
            && let Some(event) = waker.event.get()
        {
            // Each write wakes the poller, and the counter is too wide ever to be full.
            let _ = rustix::io::write(event, &1_u64.to_ne_bytes());
        }
    }
}

/// All sessions with open requests.
pub(super) struct Watchers {
    all: Vec<Watcher>,
    random: Random,
}

impl Default for Watchers {
    fn default() -> Self {
        Self { all: Vec::new(), random: Random::new(RandomState::new().hash_one(())) }
    }
}

impl Watchers {
    pub(super) fn len(&self) -> usize {
        self.all.len()
    }

    /// The sessions that a change concerns, in a new random order. In a fixed order the oldest
    /// subscriber would always get prices first, and in a rotation nearly always before the next.
    pub(super) fn concerned(&mut self, changed: &Changed) -> impl Iterator<Item = &Watcher> {
        for last in 1..self.all.len() {
            self.all.swap(last, self.random.index(last + 1));
        }
        self.all.iter().filter(|it| changed.concerns(&it.1))
    }
}

pub(crate) struct Watch<'a> {
    gateway: &'a Gateway,
    /// `None` until the firm asks for market data.
    waker: Option<Arc<Waker>>,
    /// The poller of the session's present client has the waker.
    pub(crate) is_registered: bool,
    /// The market was being changed at the last try.
    pub(crate) was_locked_out: bool,
}

impl<'a> Watch<'a> {
    pub(crate) fn new(gateway: &'a Gateway) -> Self {
        Self { gateway, waker: None, is_registered: false, was_locked_out: false }
    }

    /// Makes changes of the market end the client's waits. The first wait after it ends at once.
    pub(crate) fn register(&mut self, client: &Client) -> io::Result<()> {
        if let Some(waker) = self.waker.as_ref().filter(|_| !self.is_registered) {
            let event = eventfd(0, EventfdFlags::CLOEXEC | EventfdFlags::NONBLOCK)?;
            client.watch(waker.event.get_or_init(|| event).as_fd())?;
            self.is_registered = true;
        }
        Ok(())
    }

    /// See [`gavel_fix::driver::Host::pump_market`].
    pub(crate) fn pump(&mut self, session: &mut Session, now: Now, socket: &TcpStream) -> bool {
        if let Some(names) = session.take_watched(now) {
            self.waker.get_or_insert_with(|| {
                // Without the option, a slow reader only gets older prices.
                let _ = SockRef::from(socket).set_tcp_notsent_lowat(UNSENT_BYTES_MAX);
                Arc::default()
            });
            self.watch(names);
        }
        self.was_locked_out = false;
        let Some(waker) = self.waker.as_ref().filter(|_| session.wants_market()) else {
            return false;
        };
        waker.is_woken.store(false, SeqCst);
        let market = self.gateway.market.market.try_read();
        self.was_locked_out = market.is_err();
        market.is_ok_and(|it| session.on_market(now, &it, &self.gateway.listing.instruments()))
    }

    fn watch(&self, names: HashSet<FeedName>) {
        let Some(waker) = &self.waker else { return };
        let shared = &self.gateway.market;
        let mut watchers = lock(&shared.watchers);
        watchers.all.retain(|it| !Arc::ptr_eq(&it.0, waker));
        if !names.is_empty() {
            watchers.all.push(Watcher(Arc::clone(waker), names));
            shared.is_asked.store(true, SeqCst);
            shared.wake_follower();
        }
    }
}

impl Drop for Watch<'_> {
    fn drop(&mut self) {
        self.watch(HashSet::new());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_fix::market_data::Market;

    #[test]
    fn an_older_subscriber_is_not_always_woken_before_a_newer_one() {
        let wakers: [Arc<Waker>; 8] = Default::default();
        let all = wakers.iter().map(|it| Watcher(Arc::clone(it), HashSet::new())).collect();
        let mut watchers = Watchers { all, random: Random::new(1) };
        let mut market = Market::default();
        market.refuse(Some("a change that concerns every subscriber"));
        let changed = market.take_changed();
        for pair in wakers.windows(2) {
            let mut older_first = 0;
            for _ in 0..1_000 {
                let woken: Vec<_> = watchers.concerned(&changed).collect();
                let place = |waker| woken.iter().position(|it| Arc::ptr_eq(&it.0, waker)).unwrap();
                older_first += u32::from(place(&pair[0]) < place(&pair[1]));
            }
            assert!((430..570).contains(&older_first), "{older_first} of 1,000");
        }
    }
}
