//! A connection's requests for market data, and the MsgSeqNums of their answers.
//!
//! Market data is not logged. The log reserves a *block* of numbers for it, and a gap fill covers
//! what is left of the block when a logged message follows. So a block is exactly as long as the
//! queue until market data has flowed alone for a while, and then no longer than that run.
//!
//! Invariants: messages are made only when the earlier ones are sent, so a slow reader gets the
//! latest state. A firm that may have skipped a message gets new snapshots.
//! Limits: [`VIEWS_MAX`], [`SUBSCRIPTIONS_MAX`], [`QUEUE_BYTES`].

use super::Session;
use super::connection::Connected;
use super::unsupported_fields::unhonoured;
use crate::codec::{Message, Put, msg_type, tag};
use crate::market_data::{FeedName, Market, Rejection, Terms, Unnumbered, View, instruments_of};
use crate::session_state::BLOCK_MAX;
use crate::session_state::log_records::{Entry, Outgoing};
use crate::{Instruments, NodePrices, Now};
use gavel_types::{OrderRejectReason, SymbolId, planted};
use std::collections::{HashSet, VecDeque};
use std::sync::Arc;

/// The most instruments in all open requests of a connection together.
const VIEWS_MAX: usize = 1_024;
/// The most subscriptions of a connection to one instrument.
const SUBSCRIPTIONS_MAX: usize = 8;
/// With this much in the queue, no further instrument's messages are made. It is also how much
/// market data may go before a logged message that is waiting.
const QUEUE_BYTES: usize = 16 << 10;
/// Blocks have spare numbers only after this many messages of market data in a row.
const RUN_MIN: u64 = 8;

#[derive(Debug, Default)]
pub(super) struct Prices {
    /// The one that has waited longest is first.
    views: VecDeque<View>,
    /// The views have changed since [`Session::take_watched`].
    are_new: bool,
    /// A view has asked for its last trade since [`Self::take_lookups`].
    wants_lookup: bool,
    queue: VecDeque<Unnumbered>,
    /// The requests that have ended, and are rejected once the queue is sent.
    ended: Vec<(Arc<Terms>, Rejection)>,
    /// The market's version when all views were last up to date.
    seen: Option<u64>,
    /// How many blocks the fold counts once it has those that are asked for.
    awaited_blocks: u64,
    /// Since the last logged message: the messages sent, and their bytes that made one wait.
    run: u64,
    delay_bytes: usize,
    /// The MsgSeqNum after the last message of market data; 0 before the first.
    sent_until: u64,
}

impl Prices {
    /// Makes the views look at the clock and the instruments, even if the market is still.
    pub(super) fn on_timer(&mut self) {
        self.seen = None;
    }

    pub(super) fn on_logged_message(&mut self) {
        self.run = 0;
        self.delay_bytes = 0;
    }

    /// Called when the firm may lack the messages from this MsgSeqNum on.
    pub(super) fn on_missed(&mut self, from: u64) {
        if from < self.sent_until {
            self.queue.retain(|it| it.kind != msg_type::MARKET_DATA_INCREMENT);
            self.views.iter_mut().for_each(View::start_over);
            self.seen = None;
        }
    }

    /// Up to `count` instruments whose last trades the views need from a node.
    pub(super) fn take_lookups(&mut self, count: usize) -> impl Iterator<Item = SymbolId> {
        let views = if self.wants_lookup { self.views.iter_mut() } else { Default::default() };
        self.wants_lookup = false;
        views.filter_map(View::take_lookup).take(count)
    }

    pub(super) fn on_looked_up(&mut self, answer: &NodePrices) {
        self.views.iter_mut().for_each(|view| view.on_looked_up(answer));
        self.seen = None;
    }

    fn has(&self, id: &[u8]) -> bool {
        self.views.iter().any(|it| *it.terms.id == *id)
    }

    /// Queues messages for the views in turn. Returns true if it has reached all.
    fn fill(&mut self, now: Now, sources: (&Market, &Instruments)) -> bool {
        let mut bytes = 0;
        for _ in 0..self.views.len() {
            let Some(mut view) = self.views.pop_front() else { break };
            let before = self.queue.len();
            match view.update(now, sources, &mut self.queue) {
                Ok(()) if view.terms.is_subscription || !view.is_answered() => {
                    self.wants_lookup |= view.wants_lookup();
                    self.views.push_back(view);
                }
                Ok(()) => self.are_new = true,
                Err(rejection) => self.end(now, view, rejection),
            }
            bytes += self.queue.range(before..).map(|it| it.body.len()).sum::<usize>();
            if bytes >= QUEUE_BYTES {
                return false;
            }
        }
        self.ended.is_empty()
    }

    /// Ends a view. Its request ends too if the view was its last, or was never answered.
    fn end(&mut self, now: Now, view: View, rejection: Rejection) {
        self.are_new = true;
        if view.is_answered() && self.has(&view.terms.id) {
            return;
        }
        self.views.retain_mut(|other| {
            let ends = other.terms.id == view.terms.id;
            if ends && other.is_answered() {
                other.withdraw(now, &rejection.1, &mut self.queue);
            }
            !ends
        });
        self.ended.push((view.terms, rejection));
    }
}

impl Session {
    /// The instruments of the open requests, if they have changed since the last call.
    pub fn take_watched(&mut self, now: Now) -> Option<HashSet<FeedName>> {
        let Prices { views, are_new, .. } = &mut self.turn(now)?.peer.prices;
        std::mem::take(are_new).then(|| views.iter().map(|it| Arc::clone(&it.feed_name)).collect())
    }

    /// True if the firm has asked for market data, and all that was made for it is sent.
    #[must_use]
    pub fn wants_market(&self) -> bool {
        self.peer().is_some_and(|peer| {
            let Prices { views, queue, ended, .. } = &peer.prices;
            views.len() + ended.len() > 0 && queue.is_empty() && peer.is_logged_on()
        })
    }

    /// Makes the market data that the firm lacks. Returns true if there is something to transmit.
    pub fn on_market(&mut self, now: Now, market: &Market, instruments: &Instruments) -> bool {
        let is_wanted = self.wants_market();
        let Some(mut turn) = self.turn(now).filter(|_| is_wanted) else { return false };
        for (terms, rejection) in std::mem::take(&mut turn.peer.prices.ended) {
            turn.reject_request(&terms.id, &terms.route, &rejection);
        }
        let prices = &mut turn.peer.prices;
        if prices.seen != Some(market.version()) {
            prices.seen = prices.fill(now, (market, instruments)).then_some(market.version());
        }
        prices.queue.len() + prices.ended.len() > 0
    }

    pub(crate) fn has_sent_market_data(&self) -> bool {
        self.peer().is_some_and(|peer| peer.prices.sent_until > 0)
    }
}

impl Connected<'_> {
    pub(super) fn on_market_request(&mut self, message: &Message<'_>, known: &Instruments) {
        let id = message.get(tag::MD_REQ_ID).unwrap_or_default();
        let outcome = match message.code(tag::SUBSCRIPTION_REQUEST_TYPE) {
            Some(b'2') => self.unsubscribe(id),
            _ => self.open_request(message, known),
        };
        if let Err(rejection) = outcome {
            let mut route = Vec::new();
            message.put_return_route(&mut route);
            return self.reject_request(id, &route, &rejection);
        }
        self.peer.prices.are_new = true;
        self.peer.prices.seen = None;
        self.note(Entry::Heard);
    }

    fn unsubscribe(&mut self, id: &[u8]) -> Result<(), Rejection> {
        let prices = &mut self.peer.prices;
        if !prices.has(id) {
            return Err(Rejection(None, "No subscription has this MDReqID (262)".into()));
        }
        prices.views.retain(|it| *it.terms.id != *id);
        prices.queue.retain(|it| *it.terms.id != *id);
        Ok(())
    }

    fn open_request(
        &mut self,
        message: &Message<'_>,
        known: &Instruments,
    ) -> Result<(), Rejection> {
        let terms = Arc::new(Terms::of(message)?);
        let prices = &mut self.peer.prices;
        if prices.has(&terms.id) || prices.ended.iter().any(|it| it.0.id == terms.id) {
            return Err(Rejection(Rejection::DUPLICATE_ID, "MDReqID (262) is in use".into()));
        }
        if let Some((reason, text)) = unhonoured(self.config, known, message) {
            let is_of_symbol = reason == OrderRejectReason::UnknownSymbol;
            return Err(Rejection(Rejection::UNKNOWN_SYMBOL.filter(|_| is_of_symbol), text));
        }
        let instruments = instruments_of(message, known)?;
        if prices.views.len() + instruments.len() > VIEWS_MAX {
            let text = format!("A session's open requests may name {VIEWS_MAX} instruments in all");
            return Err(Rejection(Rejection::BANDWIDTH, text));
        }
        for new in instruments.iter().filter(|_| terms.is_subscription) {
            let is_same = |it: &&View| it.symbol == new.notice.symbol && it.terms.is_subscription;
            if prices.views.iter().filter(is_same).count() >= SUBSCRIPTIONS_MAX {
                let text =
                    format!("A session may subscribe to {} {SUBSCRIPTIONS_MAX} times", new.name);
                return Err(Rejection(Rejection::BANDWIDTH, text));
            }
        }
        prices
            .views
            .extend(instruments.iter().map(|it| View::new(&terms, it, self.config.version)));
        Ok(())
    }

    fn reject_request(&mut self, id: &[u8], route: &[u8], Rejection(reason, text): &Rejection) {
        let mut body = Vec::new();
        body.text(tag::MD_REQ_ID, id)
            .text(tag::MD_REQ_REJ_REASON, reason.as_slice())
            .words(tag::TEXT, text);
        self.counts.rejected += 1;
        let kind = msg_type::MARKET_DATA_REQUEST_REJECT;
        self.note(Entry::Send(Outgoing { kind, route, body: &body }));
    }

    /// Asks the log for numbers if market data waits for some. Called when all others are used.
    pub(super) fn reserve(&mut self) {
        let is_logged_on = self.peer.is_logged_on();
        let blocks = self.history.fold.blocks;
        let Prices { queue, run, awaited_blocks, .. } = &mut self.peer.prices;
        if queue.is_empty() || !is_logged_on || *awaited_blocks > blocks {
            return;
        }
        let needed = (queue.len() as u64).min(BLOCK_MAX);
        let (count, length) = match self.history.has_room_for_block() {
            true if *run < RUN_MIN => (1, needed),
            true => (1, (*run).clamp(needed, BLOCK_MAX)),
            false => (needed, 1),
        };
        *awaited_blocks = blocks + count;
        (0..count).for_each(|_| self.note(Entry::Reserve(length)));
    }

    /// Sends the next message of market data under a reserved number, if one may go. `delays` says
    /// that a logged message is waiting.
    pub(super) fn put_market_data(&mut self, number: u64, delays: bool, out: &mut Vec<u8>) -> bool {
        let may_go = self.peer.is_logged_on() && self.peer.prices.delay_bytes < QUEUE_BYTES;
        let prices = &mut self.peer.prices;
        let next = may_go.then(|| prices.queue.pop_front()).flatten();
        let Some(Unnumbered { terms, kind, body }) = next else { return false };
        prices.run += 1;
        prices.sent_until = prices.sent_until.max(number + 1);
        prices.delay_bytes += if delays { body.len() } else { 0 };
        let message = Outgoing { kind, route: &terms.route, body: &body };
        self.put_message((number, self.now.utc), (false, false), message, out);
        true
    }

    /// Called for each gap fill of a resend, with its first number.
    pub(super) fn on_skipped(&mut self, from: u64) {
        if !planted!(*self.config, SkippedPricesForgotten) {
            self.peer.prices.on_missed(from);
        }
    }
}
