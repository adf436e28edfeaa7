//! What the feed asks of a book between records: its resting orders, and its auction's price.
//!
//! Invariants: nothing changes, and nothing is allocated.
//! Not here: events of orders and trades (lifecycle.rs, matching.rs), made where they happen.

use crate::book::Book;
use crate::moves::Custody;
use crate::orders::Slot;
use crate::symbol::{ASKS, BIDS, BookIndex};
use gavel_contract::Indicative;
use gavel_types::{Event, EventKind, OrderId, Qty, Side};

impl Book {
    /// Implements [`gavel_contract::OrderMachine::next_resting`].
    pub(crate) fn resting_after(&self, place: BookIndex, after: OrderId) -> Option<Event> {
        let book = &self.books[place.index()];
        let (next, side) = match self.orders.find(after) {
            Some(slot) => (self.following(slot), self.orders.order(slot).side),
            None => (self.first_in(place, BIDS), Side::Buy),
        };
        let slot =
            if next == Slot::NIL && side == Side::Buy { self.first_in(place, ASKS) } else { next };
        (slot != Slot::NIL && book.custody != Custody::Staged).then(|| Event {
            symbol: book.rules.symbol,
            ..self.event_of(slot, EventKind::Add, self.orders.order(slot).leaves)
        })
    }

    /// Implements [`gavel_contract::OrderMachine::indicative`].
    pub(crate) fn indicative_of(&self, place: BookIndex) -> Option<Indicative> {
        let auction = self.auction(place)?;
        let price = self.books[place.index()].rules.price(auction.ticks);
        Some(Indicative { price, demand: Qty(auction.demand), supply: Qty(auction.supply) })
    }
}
