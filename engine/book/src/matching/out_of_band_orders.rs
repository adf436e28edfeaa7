//! Finds out-of-band orders: bids above the static band and asks below it, which a new band has
//! left.
//!
//! Invariants: where the band guards trades, a symbol with an out-of-band order is busy until that
//! is cancelled. So two limit orders trade only within the band, and neither the fast path nor an
//! uncross needs to check it.
//! Not here: cancelling them (scheduler/backlog.rs); the band of a market order
//! (aggressor_price_and_stp_limits.rs).
//! Source: RULES.md, *Price guards*.

use crate::book::Book;
use crate::instrument::move_state::MoveState;
use crate::tables::book_and_ladder_ids::{ASKS, BIDS, BookIndex};
use crate::tables::orders::{Order, Slot};
use gavel_types::{Feature, Price, Side};

impl Book {
    /// True if the static band bounds every trade, and not only the prices of new orders.
    pub(crate) fn band_guards_trades(&self) -> bool {
        self.has(Feature::StrictBands) && !self.conventions.band_on_entry_only
    }

    pub(crate) fn is_out_of_band(&self, order: &Order) -> bool {
        let bands = &self.books[order.book.index()].bands;
        let is_beyond = match order.side {
            Side::Buy => order.price > bands.high && order.price != Price::NULL,
            Side::Sell => order.price < bands.lowest(),
        };
        is_beyond && self.band_guards_trades()
    }

    /// The out-of-band order that is cancelled next. A moving symbol has none.
    pub(crate) fn first_out_of_band(&self, place: BookIndex) -> Option<Slot> {
        let book = &self.books[place.index()];
        let has_band = (book.bands.low, book.bands.high) != (Price(0), Price::NULL);
        if !has_band || book.move_state != MoveState::Own {
            return None;
        }
        let mut firsts = [BIDS, ASKS].into_iter().map(|ladder| self.first_in(place, ladder));
        firsts.find(|slot| *slot != Slot::NIL && self.is_out_of_band(self.orders.order(*slot)))
    }

    /// Has timer records cancel the out-of-band orders that older rules have left in a symbol.
    pub(crate) fn schedule_out_of_band(&mut self, place: BookIndex) {
        if self.first_out_of_band(place).is_some() {
            _ = self.list(place);
            self.activity.set_busy();
        }
    }
}
