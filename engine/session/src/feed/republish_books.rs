//! Shows and withdraws the orders of whole books, while those books trade.
//!
//! A *refresh* goes through one instrument's resting orders in priority. From version 5 of the
//! rules on, a record takes [`STEPS_PER_RECORD`] steps at most, and timer records take the rest.
//! Meanwhile:
//!
//! | in an instrument that       | the feed publishes                                            |
//! |-----------------------------|---------------------------------------------------------------|
//! | is not announced yet        | its name and state, before its first event                    |
//! | has orders not shown yet    | their trades as hidden; new orders as the refresh gets there   |
//! | is being renamed            | trades, under the old name; no new order                      |
//!
//! Invariants: an order that the feed displays is live, with that quantity. Each queue is displayed
//! from its front, without a gap. Every trade is published.
//! Not here: what begins a refresh (instrument_status_and_imbalances.rs).

use super::publisher::{Publisher, Sink, Stage};
use crate::Sessioned;
use gavel_contract::OrderMachine;
use gavel_types::{Event, EventKind, FeedChannel, OrderId, Side, TradingState};
use gavel_wire::feed::Body;
use zerocopy::{FromBytes, Immutable, IntoBytes};

/// Most steps that one record takes. A refresh reads one order in each step.
pub(super) const STEPS_PER_RECORD: usize = 64;
/// Announcing one instrument uses up this many of a record's steps.
pub(super) const STEPS_PER_ANNOUNCEMENT: usize = 4;

/// Where the refresh through the first instrument of [`Publisher::refreshes`] stands.
#[derive(Clone, Copy, Debug, FromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub(super) struct Cursor {
    /// The last order that was read; 0 before the first.
    after: OrderId,
    /// The furthest level that was reached. All orders of the levels before it are displayed.
    reached: Level,
}

/// A key that sorts price levels as a refresh visits them: bids first, and each side from its best.
type Level = [i64; 2];

impl Cursor {
    pub(super) const START: Self = Self { after: OrderId(0), reached: [i64::MIN; 2] };
}

fn level_of(event: &Event) -> Level {
    match event.side == Side::Buy.code() {
        true => [0, !event.price.0],
        false => [1, event.price.0],
    }
}

impl<M: OrderMachine> Sessioned<M> {
    /// Shows or withdraws the next order of the instrument with the index `at`, or ends its
    /// refresh.
    pub(super) fn refresh(&mut self, at: usize, sink: &mut Sink<'_>) {
        let feed = &mut self.feed;
        let instrument = feed.instruments[at];
        let to = instrument.address;
        let is_leaving = instrument.stage == Stage::Leaving;
        let Some(event) = self.machine.next_resting(to.symbol, feed.cursor.after) else {
            feed.refreshes.pop_front();
            feed.cursor = Cursor::START;
            feed.instruments[at].stage = if is_leaving { Stage::Withdrawn } else { Stage::Shown };
            if is_leaving {
                if instrument.state() != TradingState::Delisted {
                    feed.send(to, Body::State(TradingState::Delisted), sink);
                }
                // Announce it after all walks: another instrument may still have its new name.
                feed.withdrawn.push_back(at as u32);
            }
            return;
        };
        let reached = feed.cursor.reached.max(level_of(&event));
        feed.cursor = Cursor { after: event.order_id, reached };
        match (feed.reference_of(event.order_id), is_leaving) {
            (Some(order), true) => {
                feed.send(to, Body::Deleted { order }, sink);
                feed.set_reference(event.order_id, None);
            }
            (None, false) => feed.add(to, &event, sink),
            (Some(_), false) | (None, true) => {}
        }
    }

    /// Publishes an event while the feed has walks or announcements left.
    #[cold]
    pub(super) fn publish_amid_refreshes(&mut self, event: &Event, sink: &mut Sink<'_>) {
        let is_new = self.feed.announcing.is_some() && self.feed.place_of(event.symbol).is_err();
        if is_new {
            self.feed.flush_replaced(sink);
            self.announce_early(event.symbol, sink);
        }
        if event.order_id == self.feed.cursor.after && event.kind != EventKind::Reduce.code() {
            // The refresh's last order may have moved or gone, so restart at the front of the book.
            self.feed.cursor.after = OrderId(0);
        }
        let told = self.feed.place_of(event.symbol).map(|at| self.feed.instruments[at]);
        let is_leaving_itch = told.is_ok_and(|told| {
            told.address.channel == FeedChannel::Itch
                && matches!(told.stage, Stage::Leaving | Stage::Withdrawn)
        });
        let wanted = is_leaving_itch.then(|| self.wanted(event.symbol)).flatten();
        let widened = wanted.filter(|it| it.channel == FeedChannel::Wide);
        self.feed.widened = widened.map(|it| it.directory());
        self.feed.on_event(event, sink);
        self.feed.widened = None;
    }

    /// True while the feed displays only a part of some book, or has instruments to announce.
    #[must_use]
    pub fn feed_is_catching_up(&self) -> bool {
        self.feed.has_steps_left()
    }
}

impl Publisher {
    #[inline]
    pub(super) fn has_steps_left(&self) -> bool {
        self.announcing.is_some() || !self.refreshes.is_empty() || !self.withdrawn.is_empty()
    }

    /// Queues the instrument at `at` for a refresh through its book. That replaces any walk for
    /// which it is queued already.
    pub(super) fn begin_refresh(&mut self, at: usize, stage: Stage) {
        if core::mem::replace(&mut self.instruments[at].stage, stage) != Stage::Waiting {
            self.refreshes.push_back(at as u32);
        } else if self.refreshes.front() == Some(&(at as u32)) {
            self.cursor = Cursor::START;
        }
    }

    /// True if the order of an Add event rests in the part of its book that the refresh has passed.
    #[cold]
    pub(super) fn has_passed(&self, at: usize, event: &Event) -> bool {
        let level = level_of(event);
        let reached = self.cursor.reached;
        let keeps_its_place = event.other != 0 && self.reference_of(event.order_id).is_some();
        self.instruments[at].stage == Stage::Waiting
            && self.refreshes.front() == Some(&(at as u32))
            && (level < reached || level == reached && keeps_its_place)
    }
}
