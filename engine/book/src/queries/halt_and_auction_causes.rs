//! Tells the status page why and since when trading is interrupted.

use crate::book::Book;
use crate::instrument::halt_and_auction_causes::Interruptions;
use gavel_types::SymbolId;

impl Book {
    /// The interruptions of a symbol; none if it is not defined.
    #[must_use]
    pub fn symbol_interruptions(&self, symbol: SymbolId) -> Interruptions {
        self.book_of(symbol)
            .map(|place| self.books[place.index()].interruptions)
            .unwrap_or_default()
    }

    #[must_use]
    pub fn venue_interruptions(&self) -> Interruptions {
        self.interruptions
    }
}
