//! An instrument's bands and prices, as firms may ask for them.

use crate::book::Book;
use crate::tables::book_and_ladder_ids::BookIndex;
use gavel_types::{AuctionCause, InstrumentStatus, Price};

impl Book {
    pub(crate) fn status_of(&self, place: BookIndex) -> InstrumentStatus {
        let book = &self.books[place.index()];
        let phase = self.intended_phase(place);
        let is_extended = book.guards.after_call().is_some() && !book.guards.is_scheduled;
        let (range_low, range_high) = book.ranges();
        let definition = book.rules.definition();
        // A bound that no legal price can pass is none.
        let low = |price: Price| if price > definition.price_min { price } else { Price::NULL };
        let high = |price: Price| if price < definition.price_max { price } else { Price::NULL };
        InstrumentStatus {
            band_low: low(book.bands.lowest()),
            band_high: high(book.bands.high),
            range_low: low(Price(range_low)),
            range_high: high(Price(range_high)),
            reference: book.reference,
            last: book.last,
            symbol: book.rules.symbol,
            phase,
            cause: AuctionCause::of(phase, is_extended),
            reserved: [0; 2],
        }
    }
}
