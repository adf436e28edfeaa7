//! Market data: the price levels and trades that a gateway's sessions share, and what each
//! subscription is sent of them.
//!
//! The feed shows a new or renamed book in steps, and does not mark the last one. So such a book is
//! *in doubt* until a [`Proof`] names a later position of the feed at which every book is whole.
//!
//! Inputs -> outputs: the feed's [`Update`]s, in whole records -> books and trades by name.
//! Invariants: no session sees a book that is in doubt, or one of a channel that is not current.
//! Not here: sockets and orders (the gateway's subscriber), MsgSeqNums (session/market_data.rs).

mod book;
mod last_trade;
mod recent_trades;
mod request;
mod subscription;

pub use book::Level;
pub use recent_trades::Trade;
pub(crate) use request::{Rejection, Terms, instruments_of};
pub(crate) use subscription::{Unnumbered, View};

use crate::{Instruments, SECOND_NS};
use book::Book;
use gavel_types::{FeedChannel, InstrumentNotice, Name, Nanos, Price, Side, TrdMatchId};
use gavel_wire::feed::mold::SessionName;
use recent_trades::Tapes;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;

/// A channel that has not reached a proof's position after this long is out of date.
const LAG_NS_MAX: u64 = SECOND_NS;

/// An instrument's name in the feed: its own, or `#` and its id.
pub type FeedName = Arc<str>;

/// What a message of the feed does to an instrument.
#[derive(Clone, Copy, Debug)]
pub struct Update {
    /// The time of the message's record (UTC).
    pub time: Nanos,
    /// The stock locate in ITCH, the SecurityID on the wide channel.
    pub instrument: u32,
    pub change: Change,
}

/// The content of an [`Update`].
#[derive(Clone, Copy, Debug)]
pub enum Change {
    /// The instrument's name, and the decimals of its quantities.
    Defined(Name<32>, u8),
    Listed,
    Delisted,
    /// The new totals at a price; `None` if no order is left there.
    Level(Side, Price, Option<Level>),
    Trade(Trade),
    Bust(TrdMatchId),
}

/// A node's word that a channel shows every book whole before the message `next`.
#[derive(Clone, Copy, Debug)]
pub struct Proof {
    /// [`Market::version`] before the node was asked. Later doubts remain.
    pub asked_at: u64,
    /// When the node answered (monotone).
    pub time: Nanos,
    pub session: SessionName,
    pub next: u64,
}

#[derive(Debug, Default)]
struct Channel {
    session: SessionName,
    /// The number of the first message that is not applied.
    next: u64,
    is_current: bool,
    books: HashMap<u32, Book>,
    listed: HashMap<FeedName, u32>,
    /// The market's version at the newest doubt, and the one up to which doubts are settled.
    doubted_at: u64,
    proven_until: u64,
    /// A proof whose position the channel has not reached.
    proof: Option<Proof>,
}

/// The instruments whose subscribers have something new to look at.
#[derive(Debug, Default)]
pub struct Changed {
    is_all: bool,
    names: HashSet<FeedName>,
}

impl Changed {
    #[must_use]
    pub fn concerns(&self, names: &HashSet<FeedName>) -> bool {
        self.is_all || !self.names.is_disjoint(names)
    }
}

/// The levels and the recent trades of all instruments.
#[derive(Debug, Default)]
pub struct Market {
    channels: [Channel; 2],
    tapes: Tapes,
    version: u64,
    changed: Changed,
    pub(crate) refusal: Option<&'static str>,
}

fn feed_name(name: &Name<32>, id: u32) -> FeedName {
    match name.as_str() {
        "" => format!("#{id}").into(),
        name => name.into(),
    }
}

impl Market {
    /// A number that rises with every change.
    #[must_use]
    pub fn version(&self) -> u64 {
        self.version
    }

    /// What has changed since the last call.
    pub fn take_changed(&mut self) -> Changed {
        std::mem::take(&mut self.changed)
    }

    fn change_all(&mut self) {
        self.version += 1;
        self.changed.is_all = true;
    }

    /// Sets the text with which every request is rejected, or ends the rejections.
    pub fn refuse(&mut self, refusal: Option<&'static str>) {
        if std::mem::replace(&mut self.refusal, refusal) != refusal {
            self.change_all();
        }
    }

    /// Empties a channel's books, for a snapshot or a new session. `has_gap` says that messages
    /// were lost.
    pub fn join(&mut self, channel: FeedChannel, session: SessionName, has_gap: bool) {
        let new = Channel { session, ..Channel::default() };
        let old = std::mem::replace(&mut self.channels[channel as usize], new);
        old.books.values().for_each(|book| self.tapes.note_session(&book.name));
        if has_gap {
            // A name that is not listed may come back, as after a restore.
            let is_listed = |name: &_| self.channels.iter().any(|it| it.listed.contains_key(name));
            let unlisted = Vec::from_iter(self.tapes.names().filter(|it| !is_listed(it)));
            old.listed.keys().chain(&unlisted).for_each(|name| self.tapes.note_gap(name));
        }
        self.change_all();
    }

    /// Says whether the gateway hears the channel and keeps up with it.
    pub fn set_current(&mut self, channel: FeedChannel, is_current: bool) {
        let own = &mut self.channels[channel as usize].is_current;
        if std::mem::replace(own, is_current) != is_current {
            self.change_all();
        }
    }

    /// Applies the updates of whole records, which end before the message `next`.
    pub fn apply(&mut self, channel: FeedChannel, updates: &[Update], next: u64) {
        updates.iter().for_each(|update| self.update(channel, update));
        self.channels[channel as usize].next = next;
        self.settle(channel);
    }

    fn update(&mut self, channel: FeedChannel, update: &Update) {
        self.version += 1;
        let Update { time, instrument, change } = *update;
        let version = self.version;
        let Channel { books, listed, doubted_at, .. } = &mut self.channels[channel as usize];
        let book = books.entry(instrument).or_insert_with(|| Book::new(version));
        let is_listed = listed.get(&book.name) == Some(&instrument);
        match change {
            Change::Defined(name, scale) => {
                let name = feed_name(&name, instrument);
                if is_listed && name != book.name {
                    listed.remove(&book.name);
                    self.tapes.note_end(&book.name);
                }
                book.name = name;
                book.scale = scale;
            }
            Change::Listed if !is_listed => {
                listed.insert(Arc::clone(&book.name), instrument);
                book.doubted_at = version;
                *doubted_at = version;
            }
            Change::Delisted if is_listed => {
                listed.remove(&book.name);
                self.tapes.note_end(&book.name);
            }
            Change::Listed | Change::Delisted => {}
            Change::Level(side, price, level) => book.set(side, price, level),
            Change::Trade(trade) => self.tapes.trade(&book.name, time, trade, book.scale),
            Change::Bust(id) => self.tapes.bust(&book.name, time, id),
        }
        self.changed.names.insert(Arc::clone(&book.name));
    }

    /// Puts an instrument's book in doubt if its definition has changed. The feed may then delete
    /// its orders in steps, and tells why only after the last.
    pub fn on_redefined(&mut self, known: &Instruments, new: &InstrumentNotice) {
        let old = known.by_id(new.symbol).map(|it| it.notice);
        let Some(old) = old.filter(|old| *old != InstrumentNotice { phase: old.phase, ..*new })
        else {
            return;
        };
        self.version += 1;
        for name in [old.name, new.name].map(|name| feed_name(&name, new.symbol.0)) {
            for Channel { books, listed, doubted_at, .. } in &mut self.channels {
                if let Some(book) = listed.get(&name).and_then(|key| books.get_mut(key)) {
                    book.doubted_at = self.version;
                    *doubted_at = self.version;
                }
            }
        }
    }

    /// True if a book is in doubt, and no proof is waiting for its position.
    #[must_use]
    pub fn wants_proof(&self) -> bool {
        let wants = |it: &Channel| it.doubted_at > it.proven_until && it.proof.is_none();
        self.channels.iter().any(|it| it.is_current && wants(it))
    }

    /// Takes a proof. All books of the channel are in doubt if it has another session, or lags.
    pub fn prove(&mut self, channel: FeedChannel, proof: Proof) {
        let own = &mut self.channels[channel as usize];
        let lags = own.proof.is_some_and(|old| proof.time.since(old.time) >= LAG_NS_MAX);
        if own.session == proof.session && !lags {
            own.proof.get_or_insert(proof);
            self.settle(channel);
        } else {
            own.proven_until = 0;
            own.proof = None;
            self.change_all();
        }
    }

    fn settle(&mut self, channel: FeedChannel) {
        let own = &mut self.channels[channel as usize];
        if let Some(proof) = own.proof.take_if(|it| it.next <= own.next)
            && std::mem::replace(&mut own.proven_until, proof.asked_at) < own.doubted_at
        {
            self.change_all();
        }
    }

    /// True unless the channel that has this name lacks messages from before its position.
    fn has_reached(&self, name: &str, positions: &[(SessionName, u64)]) -> bool {
        !self.channels.iter().zip(positions).any(|(channel, (session, next))| {
            channel.listed.contains_key(name) && channel.session == *session && channel.next < *next
        })
    }

    /// The book with this name, if it is whole and current.
    fn book(&self, name: &str) -> Option<&Book> {
        let (channel, key) =
            self.channels.iter().find_map(|it| Some((it, it.listed.get(name)?)))?;
        let book = &channel.books[key];
        (channel.is_current && book.doubted_at <= channel.proven_until).then_some(book)
    }
}
