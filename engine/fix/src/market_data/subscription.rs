//! What one request has been shown of one instrument, and the messages that bring it up to date.
//!
//! Invariants: one message has all changes of the levels, so a firm's book is whole after each.
//! Limits: [`PRINTS_PER_MESSAGE`], [`WITHDRAW_NS`], [`GIVE_UP_NS`].

use super::book::{Book, Difference, Level, LevelKey, Levels, Revision};
use super::last_trade::Lookup;
use super::recent_trades::{Kind, Print};
use super::{FeedName, Market, Rejection, Terms, feed_name};
use crate::codec::{Put, Version, msg_type, tag, time_text};
use crate::instruments::Instrument;
use crate::session_state::put_news;
use crate::{Instruments, LastTrade, NodePrices, Now, SECOND_NS};
use gavel_types::{Listing, Nanos, SymbolId, TrdMatchId};
use std::collections::VecDeque;
use std::sync::Arc;

/// The most trades and busts in one message.
const PRINTS_PER_MESSAGE: usize = 64;
/// After this long without a current book, the firm's copy is emptied.
const WITHDRAW_NS: u64 = SECOND_NS;
/// A request is rejected if its first snapshot cannot be made within this time.
const GIVE_UP_NS: u64 = 10 * SECOND_NS;

/// The values of MDUpdateAction (279).
const NEW: u8 = b'0';
const CHANGE: u8 = b'1';
const DELETE: u8 = b'2';

/// A message that waits for a reserved MsgSeqNum.
#[derive(Debug)]
pub(crate) struct Unnumbered {
    pub(crate) terms: Arc<Terms>,
    pub(crate) kind: &'static [u8],
    pub(crate) body: Vec<u8>,
}

type Queue = VecDeque<Unnumbered>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// Nothing is sent yet.
    Asked,
    Shown,
    /// The firm was told that the book is not available.
    Withdrawn,
    /// The firm may have missed a message.
    Unsure,
}

#[derive(Debug)]
pub(crate) struct View {
    pub(crate) terms: Arc<Terms>,
    pub(crate) symbol: SymbolId,
    pub(crate) feed_name: FeedName,
    /// Symbol (55).
    name: String,
    version: Version,
    stage: Stage,
    shown: Levels,
    revision: Revision,
    scale: u8,
    prints_seen: Option<usize>,
    /// How often the feed had delisted the name when the book was last shown.
    ends_seen: u64,
    /// The firm may have missed a print since the last that it was sent.
    has_gap: bool,
    /// Since when the book has not been available (monotone).
    lacking_since: Option<Nanos>,
    lookup: Lookup,
}

impl View {
    pub(crate) fn new(terms: &Arc<Terms>, instrument: &Instrument, version: Version) -> Self {
        let Instrument { notice, name, .. } = instrument;
        Self {
            terms: Arc::clone(terms),
            symbol: notice.symbol,
            feed_name: feed_name(&notice.name, notice.symbol.0),
            name: name.clone(),
            version,
            stage: Stage::Asked,
            shown: Levels::new(),
            revision: Revision::default(),
            scale: 0,
            prints_seen: None,
            ends_seen: 0,
            has_gap: false,
            lacking_since: None,
            lookup: Lookup::default(),
        }
    }

    pub(crate) fn is_answered(&self) -> bool {
        self.stage != Stage::Asked
    }

    pub(crate) fn wants_lookup(&self) -> bool {
        self.lookup.is_wanted()
    }

    /// The instrument, if a node is to be asked for its last trade now.
    pub(crate) fn take_lookup(&mut self) -> Option<SymbolId> {
        self.wants_lookup().then(|| self.lookup.on_asked())?;
        Some(self.symbol)
    }

    pub(crate) fn on_looked_up(&mut self, answer: &NodePrices) {
        self.lookup.on_answer(self.symbol, answer);
    }

    /// Makes the next message a snapshot, because the firm may have missed one.
    pub(crate) fn start_over(&mut self) {
        if self.is_answered() {
            self.stage = Stage::Unsure;
            self.has_gap = true;
        }
    }

    /// Queues what the firm lacks. An error ends the view.
    pub(crate) fn update(
        &mut self,
        now: Now,
        (market, known): (&Market, &Instruments),
        out: &mut Queue,
    ) -> Result<(), Rejection> {
        let listed = known.by_id(self.symbol).filter(|it| it.notice.listing != Listing::Delisted);
        let end = match listed {
            None => Some(format!("{} is delisted", self.name)),
            Some(new) if new.name == self.name => None,
            Some(new) => Some(format!("{} is renamed to {}", self.name, new.name)),
        };
        if let Some(text) = end {
            return self.finish(now, market, text, out);
        }
        if let Some(book) = market.book(&self.feed_name).filter(|_| market.refusal.is_none()) {
            self.lacking_since = None;
            self.show(now, market, book, out);
            return Ok(());
        }
        let lacking_ns = now.mono.since(*self.lacking_since.get_or_insert(now.mono));
        let text = || format!("Market data of {} is not available", self.name);
        match (self.stage, market.refusal) {
            (Stage::Asked, Some(refusal)) => return Err(Rejection(None, refusal.into())),
            (Stage::Asked, _) if lacking_ns >= GIVE_UP_NS => {
                return Err(Rejection(None, text() + ": ask again later"));
            }
            (Stage::Shown | Stage::Unsure, _) if lacking_ns >= WITHDRAW_NS => {
                self.withdraw(now, &(text() + ". A snapshot follows when it is."), out);
            }
            _ => {}
        }
        Ok(())
    }

    /// Ends the view of an instrument that has lost its name, once the feed has given its last
    /// trades. Later prints under that name are another instrument's.
    fn finish(
        &mut self,
        now: Now,
        market: &Market,
        why: String,
        out: &mut Queue,
    ) -> Result<(), Rejection> {
        let (ends, later) = market.tapes.ends(&self.feed_name);
        let is_whole = self.prints_seen.is_none() || ends > self.ends_seen;
        if !is_whole && now.mono.since(*self.lacking_since.get_or_insert(now.mono)) < WITHDRAW_NS {
            return Ok(());
        }
        if self.is_answered() {
            let mut prints = market.tapes.read(&self.feed_name, &mut self.prints_seen);
            prints.truncate(prints.len().saturating_sub(if is_whole { later } else { 0 }));
            self.tell(now, prints, &[], out);
            let doubt = if is_whole { "" } else { " Its last trades may be missing." };
            self.withdraw(now, &format!("{why}. Its market data ends.{doubt}"), out);
        }
        Err(Rejection(Rejection::UNKNOWN_SYMBOL, why))
    }

    /// Empties the firm's book, behind a News message that says why.
    pub(crate) fn withdraw(&mut self, now: Now, text: &str, out: &mut Queue) {
        self.stage = Stage::Withdrawn;
        self.shown = Levels::new();
        self.revision = Revision::default();
        let mut body = Vec::new();
        put_news(text, &mut body);
        out.extend([self.message(msg_type::NEWS, body), self.snapshot(now, &[])]);
    }

    fn show(&mut self, now: Now, market: &Market, book: &Book, out: &mut Queue) {
        let Terms { extent, has_trades, is_subscription, .. } = *self.terms;
        let mut last = None;
        if has_trades && !self.is_answered() {
            let Some(found) = self.lookup.poll(market, &self.feed_name, book) else { return };
            last = self.last_print(found, out);
        }
        let mut differences = book.show(extent, self.revision, &mut self.shown);
        let is_fresh = self.stage != Stage::Shown || self.scale != book.scale;
        self.stage = Stage::Shown;
        self.revision = book.revision;
        self.scale = book.scale;
        if !is_subscription {
            return out.push_back(self.snapshot(now, last.as_slice()));
        }
        if is_fresh {
            differences.clear();
            out.push_back(self.snapshot(now, last.as_slice()));
        }
        let prints = has_trades.then(|| market.tapes.read(&self.feed_name, &mut self.prints_seen));
        self.ends_seen = market.tapes.ends(&self.feed_name).0;
        self.tell(now, prints.unwrap_or_default(), &differences, out);
    }

    /// The first snapshot's entry for the last trade. If that is unknown, queues a News message.
    fn last_print(&self, last: LastTrade, out: &mut Queue) -> Option<Print> {
        if last == LastTrade::Unknown {
            let mut body = Vec::new();
            put_news(&format!("The last trade of {} is not available", self.name), &mut body);
            out.push_back(self.message(msg_type::NEWS, body));
        }
        let LastTrade::Stands { time, price, qty, scale } = last else { return None };
        let kind = if self.terms.is_subscription { Kind::Last } else { Kind::Trade };
        let size = Some((price, qty, scale));
        Some(Print { kind, id: TrdMatchId(0), time, size, follows_gap: false })
    }

    /// Queues a subscription's new prints and changes of levels.
    fn tell(
        &mut self,
        now: Now,
        mut prints: Vec<Print>,
        differences: &[Difference],
        out: &mut Queue,
    ) {
        if let Some(first) = prints.first_mut() {
            first.follows_gap |= std::mem::take(&mut self.has_gap);
        }
        if self.terms.is_incremental {
            let mut parts = prints.chunks(PRINTS_PER_MESSAGE);
            let last = parts.next_back().unwrap_or_default();
            out.extend(parts.map(|part| self.increment(part, &[])));
            if last.len() + differences.len() > 0 {
                out.push_back(self.increment(last, differences));
            }
            return;
        }
        // A snapshot cannot take a trade back, so a bust is an increment for every firm.
        let is_bust = |print: &Print| print.kind == Kind::Bust;
        for part in prints.chunk_by(|one, next| is_bust(one) == is_bust(next)) {
            let is_bust = is_bust(&part[0]);
            out.push_back(if is_bust {
                self.increment(part, &[])
            } else {
                self.snapshot(now, part)
            });
        }
        if !differences.is_empty() && prints.iter().all(is_bust) {
            out.push_back(self.snapshot(now, &[]));
        }
    }

    fn message(&self, kind: &'static [u8], body: Vec<u8>) -> Unnumbered {
        Unnumbered { terms: Arc::clone(&self.terms), kind, body }
    }

    fn snapshot(&self, now: Now, prints: &[Print]) -> Unnumbered {
        let mut body = Vec::new();
        body.text(tag::MD_REQ_ID, &self.terms.id).words(tag::SYMBOL, &self.name);
        if self.version == Version::Fixt11 {
            body.time(tag::LAST_UPDATE_TIME, now.utc);
        }
        body.number(tag::NO_MD_ENTRIES, (self.shown.len() + prints.len()) as u64);
        for (place, level) in &self.shown {
            body.number(tag::MD_ENTRY_TYPE, place.is_offer.into());
            self.put_level(*place, Some(*level), &mut body);
        }
        prints.iter().for_each(|print| put_print(print, body.code(tag::MD_ENTRY_TYPE, b'2')));
        self.message(msg_type::MARKET_DATA_SNAPSHOT, body)
    }

    fn increment(&self, prints: &[Print], differences: &[Difference]) -> Unnumbered {
        let mut body = Vec::new();
        body.text(tag::MD_REQ_ID, &self.terms.id)
            .number(tag::NO_MD_ENTRIES, (prints.len() + differences.len()) as u64);
        for print in prints {
            body.code(tag::MD_UPDATE_ACTION, if print.kind == Kind::Bust { DELETE } else { NEW })
                .code(tag::MD_ENTRY_TYPE, b'2')
                .number(tag::MD_ENTRY_ID, print.id.0);
            put_print(print, body.words(tag::SYMBOL, &self.name));
        }
        for &Difference { place, was_shown, level } in differences {
            let action = level.map_or(DELETE, |_| if was_shown { CHANGE } else { NEW });
            body.code(tag::MD_UPDATE_ACTION, action)
                .number(tag::MD_ENTRY_TYPE, place.is_offer.into());
            self.put_level(place, level, body.words(tag::SYMBOL, &self.name));
        }
        self.message(msg_type::MARKET_DATA_INCREMENT, body)
    }

    fn put_level(&self, place: LevelKey, level: Option<Level>, body: &mut Vec<u8>) {
        body.price(tag::MD_ENTRY_PX, place.price());
        if let Some(Level { qty, orders }) = level {
            body.qty(tag::MD_ENTRY_SIZE, qty, self.scale).number(tag::NUMBER_OF_ORDERS, orders);
        }
    }
}

fn put_print(print: &Print, body: &mut Vec<u8>) {
    if let Some((price, qty, scale)) = print.size {
        body.price(tag::MD_ENTRY_PX, price).qty(tag::MD_ENTRY_SIZE, qty, scale);
    }
    let stamp = time_text(print.time);
    let (date, time) = stamp.split_once('-').unwrap_or_default();
    let text = match print.kind {
        _ if print.follows_gap => "Earlier trades may be missing",
        Kind::Correction => "Corrected auction volume",
        Kind::Last => "Last trade",
        Kind::Trade | Kind::Bust => "",
    };
    body.words(tag::MD_ENTRY_DATE, date).words(tag::MD_ENTRY_TIME, time).words(tag::TEXT, text);
}
