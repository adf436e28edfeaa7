//! The gateway's one copy of the market, and the threads that keep it current.
//!
//! ```text
//! each channel of the feed --> channel.rs --> Market --> watch.rs --> the sessions' threads
//! the admin API: addresses, and proofs that books are whole --^
//! ```
//!
//! Invariants: the feed is joined at the first request, and left [`LINGER`] after the last has
//! ended. No session's thread waits for the market's lock.

mod addresses;
mod channel;
mod watch;

pub(crate) use addresses::Addresses;
pub(crate) use watch::Watch;

use crate::gateway::{Gateway, Trouble};
use addresses::Found;
use gavel_api::lock;
use gavel_api::model::FixFeed;
use gavel_fix::market_data::{Market, Proof};
use gavel_types::FeedChannel;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::sync::{Arc, Mutex, OnceLock, PoisonError, RwLock};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};
use watch::{Watcher, Watchers};

const LINGER: Duration = Duration::from_secs(60);
/// The longest and the shortest time between two questions for the feed's position.
const ASK_EVERY: Duration = Duration::from_millis(500);
const ASK_PAUSE: Duration = Duration::from_millis(20);

const OFF_TEXT: &str = "This gateway gives no market data";
const NO_FEED_TEXT: &str = "The venue publishes no market data: its feed is off";
const OLD_RULES_TEXT: &str = "The venue gives no market data until its upgrade is complete";

#[derive(Default)]
pub(crate) struct SharedMarket {
    market: RwLock<Market>,
    /// The sessions that have an open request.
    watchers: Mutex<Watchers>,
    /// A session has made a request since the thread of [`follow`] last looked.
    is_asked: AtomicBool,
    is_joined: AtomicBool,
    follower: OnceLock<Thread>,
}

impl SharedMarket {
    pub(crate) fn watchers(&self) -> usize {
        lock(&self.watchers).len()
    }

    /// Changes the market, and wakes the threads that this concerns.
    pub(crate) fn change<T>(&self, change: impl FnOnce(&mut Market) -> T) -> T {
        let mut market = self.market.write().unwrap_or_else(PoisonError::into_inner);
        let result = change(&mut market);
        let changed = market.take_changed();
        if market.wants_proof() {
            self.wake_follower();
        }
        drop(market);
        lock(&self.watchers).concerned(&changed).for_each(Watcher::wake);
        result
    }

    fn wake_follower(&self) {
        self.follower.get().into_iter().for_each(Thread::unpark);
    }

    fn is_wanted(&self) -> bool {
        self.is_asked.swap(false, SeqCst) || self.watchers() > 0
    }

    /// Empties the market and ends the channels' threads, unless a session has a request.
    fn leave(&self) -> bool {
        self.change(|market| {
            let is_unused = self.watchers() == 0;
            if is_unused {
                self.is_joined.store(false, SeqCst);
                *market = Market::default();
            }
            is_unused
        })
    }
}

/// Follows the feed whenever a session wants it, for as long as the process runs.
pub(crate) fn follow(gateway: &Arc<Gateway>) {
    let shared = &gateway.market;
    let mut trouble = Trouble::default();
    if !gateway.settings.keys.market_data {
        return shared.change(|market| market.refuse(Some(OFF_TEXT)));
    }
    shared.follower.get_or_init(thread::current);
    loop {
        while !shared.is_wanted() {
            thread::park();
        }
        shared.is_joined.store(true, SeqCst);
        let found = Found::default();
        thread::scope(|scope| {
            let found = &found;
            let mut wanted_at = Instant::now();
            let mut channels = FeedChannel::BOTH.to_vec();
            let mut places = 0;
            let named = |name: &str| thread::Builder::new().name(name.into());
            while wanted_at.elapsed() < LINGER || !shared.leave() {
                // If the system refuses a thread, the next round tries again.
                if ask(gateway, &mut trouble) {
                    while places < gateway.nodes.count()
                        && named("fix-feed-node")
                            .spawn_scoped(scope, move || found.follow(gateway, places))
                            .is_ok()
                    {
                        places += 1;
                    }
                    channels.retain(|&it| {
                        let run = move || channel::follow(gateway, found, it);
                        named("fix-feed").spawn_scoped(scope, run).is_err()
                    });
                }
                thread::sleep(ASK_PAUSE);
                thread::park_timeout(ASK_EVERY);
                wanted_at = if shared.is_wanted() { Instant::now() } else { wanted_at };
            }
        });
    }
}

/// Asks a node where the feed stands, and tells the market. True if there is a feed to join.
fn ask(gateway: &Gateway, trouble: &mut Trouble) -> bool {
    let asked_at = gateway.market.change(|market| market.version());
    let feed = match gateway.nodes.read_soon::<FixFeed>("fix/feed") {
        Ok(feed) => feed,
        Err(problem) => {
            trouble.begin(format!("The feed's position cannot be read. {problem}"));
            thread::sleep(ASK_EVERY / 5);
            return false;
        }
    };
    let refusal = match feed.is_upgraded {
        true => feed.positions.is_empty().then_some(NO_FEED_TEXT),
        false => Some(OLD_RULES_TEXT),
    };
    match refusal {
        Some(text) => trouble.begin(format!("{text}.")),
        None => trouble.end("The feed's position is read."),
    }
    let time = gateway.now().mono;
    gateway.market.change(|market| {
        market.refuse(refusal);
        for (channel, at) in FeedChannel::BOTH.into_iter().zip(feed.positions) {
            if feed.is_whole
                && let Ok(session) = at.session.as_bytes().try_into()
            {
                market.prove(channel, Proof { asked_at, time, session, next: at.next });
            }
        }
    });
    refusal.is_none()
}
