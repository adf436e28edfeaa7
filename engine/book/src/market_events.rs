//! Market data events at the end of a record: best prices and the indicative auction price.
//!
//! Inputs -> outputs: symbols that a record touched -> events, for what has changed.
//! Invariants: nothing is made for an outbox that keeps no events; a pause changes no event.
//! Limits: three events a symbol.
//! Not here: events of orders and trades (lifecycle.rs, matching.rs), made where they happen.

use crate::book::{Book, Step, Task};
use crate::reports::Emit;
use crate::symbol::BookIndex;
use gavel_contract::Outbox;
use gavel_types::{Event, EventKind, Price, Qty, Side, TradingPhase};

impl Book {
    /// Publishes the changes in the symbols that this record touched.
    pub(crate) fn publish_market<O: Outbox>(&mut self, emit: &mut Emit<'_, O>) -> Step {
        if !O::KEEPS_EVENTS {
            return Step::Done;
        }
        while let Some(&book) = self.touched.last() {
            if !emit.has_room(1) {
                return self.pause(Task::PublishMarket);
            }
            // A symbol's events use the outbox space of one report.
            emit.spend(1);
            self.touched.pop();
            self.books[book.index()].is_touched = false;
            self.publish_best(book, emit);
            self.publish_indicative(book, emit);
        }
        Step::Done
    }

    fn publish_best(&mut self, place: BookIndex, emit: &mut Emit<'_, impl Outbox>) {
        for (at, side) in [Side::Buy, Side::Sell].into_iter().enumerate() {
            let best = self.best(place, side);
            let kind = match side {
                Side::Buy => EventKind::BestBid,
                Side::Sell => EventKind::BestAsk,
            };
            let book = &mut self.books[place.index()];
            if core::mem::replace(&mut book.published[at], best) != best {
                let symbol = book.rules.symbol;
                let (kind, side, (price, qty)) = (kind.code(), side.code(), best);
                emit.event(Event { price, qty, symbol, kind, side, ..Event::default() });
            }
        }
    }

    /// Publishes the indicative auction price, volume and imbalance, if they changed.
    fn publish_indicative(&mut self, place: BookIndex, emit: &mut Emit<'_, impl Outbox>) {
        let now = self.indicative(place);
        let book = &mut self.books[place.index()];
        if core::mem::replace(&mut book.indicative, now) != now {
            let (kind, symbol, (price, qty, other)) =
                (EventKind::Indicative.code(), book.rules.symbol, now);
            emit.event(Event { price, qty, other, symbol, kind, ..Event::default() });
        }
    }

    /// The indicative price, volume and imbalance during an auction phase; otherwise zeros.
    pub(crate) fn indicative(&self, place: BookIndex) -> (Price, Qty, u64) {
        let book = &self.books[place.index()];
        let is_auction =
            matches!(book.phase, TradingPhase::OpeningAuction | TradingPhase::ClosingAuction);
        let auction = if is_auction { self.auction(place) } else { None };
        auction.map_or((Price(0), Qty(0), 0), |auction| {
            let price = book.rules.price(auction.ticks);
            (price, Qty(auction.volume()), auction.imbalance())
        })
    }
}
