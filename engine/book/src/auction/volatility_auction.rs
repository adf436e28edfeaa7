//! *Timed calls*: volatility auctions and extensions, which end by themselves at a random time.
//!
//! Inputs -> outputs: a price that leaves a range -> a call, and the time of its end.
//! Invariants: a symbol has a timed call only in a call phase, and is then in `Auctions::calls`.
//! Not here: ending a call (call_end.rs); the ranges of an aggressor
//! (matching/aggressor_price_and_stp_limits.rs).
//! Source: RULES.md, *Ranges and timed calls*.

use crate::auction::phase_change::phase_event;
use crate::book::Book;
use crate::instrument::halt_and_auction_causes::{Cause, InterruptionStart};
use crate::instrument::previous_close::PreviousCloses;
use crate::instrument::symbol_book::SymbolBook;
use crate::instrument::volatility_ranges_and_state::{GuardNotes, Guards};
use crate::reports::Emit;
use crate::tables::book_and_ladder_ids::BookIndex;
use gavel_contract::Outbox;
use gavel_types::{Event, Feature, Nanos, Price, SymbolId, TradingPhase, Width};

impl Book {
    /// The edges of a symbol's dynamic, static and extension range now, for those that hold.
    #[must_use]
    pub fn price_ranges(&self, symbol: SymbolId) -> Option<[Option<[Price; 2]>; 3]> {
        let book = &self.books[self.book_of(symbol)?.index()];
        let [dynamic, fixed] = book.each_range();
        let all = [dynamic, fixed, book.range(book.guards.ranges.extension, book.market())];
        Some(all.map(|it| (it != (i64::MIN, i64::MAX)).then_some([Price(it.0), Price(it.1)])))
    }

    /// Replaces a symbol's ranges and timed call.
    pub(crate) fn set_guards(&mut self, place: BookIndex, guards: Guards) {
        let book = &mut self.books[place.index()];
        let [old, new] = [book.guards, guards].map(|it| (it.call_ends, book.rules.symbol));
        book.guards = guards;
        book.set_bands(book.bands, guards.ranges);
        if let Ok(at) = self.auctions.calls.binary_search(&old) {
            self.auctions.calls.remove(at);
        }
        if guards.call_ends != Nanos(0) {
            self.auctions.calls.insert(self.auctions.calls.partition_point(|it| *it < new), new);
        }
    }

    /// Gives a symbol's call a new end, after which it closes or trades continuously.
    pub(crate) fn time_call(&mut self, place: BookIndex, call_closes: bool) {
        let book = &self.books[place.index()];
        let mut guards = book.guards;
        guards.call_ends = guards.draw_end(book.rules.symbol, self.now);
        guards.call_closes = call_closes;
        guards.is_scheduled = false;
        self.set_guards(place, guards);
    }

    pub(crate) fn drop_call(&mut self, place: BookIndex) {
        let mut guards = self.books[place.index()].guards;
        guards.notes.is_overdue = false;
        guards.call_ends = Nanos(0);
        guards.call_closes = false;
        guards.is_scheduled = false;
        self.set_guards(place, guards);
    }

    pub(crate) fn note_given_reference(&mut self, place: BookIndex) {
        self.books[place.index()].keep_reference_as_close();
        if self.has(Feature::Adjustments) {
            let SymbolBook { guards: Guards { notes, .. }, reference, .. } =
                &mut self.books[place.index()];
            notes.given = *reference;
            notes.given_after = self.counters.trd_match;
            notes.has_given = true;
        }
    }

    pub(crate) fn note_dropped_auction(&mut self, place: BookIndex) {
        self.books[place.index()].guards.notes.dropped_at_s = (self.now.0 / 1_000_000_000) as u32;
    }

    /// The notes on a symbol's guards; empty ones for an unknown symbol.
    #[must_use]
    pub fn guard_notes(&self, symbol: SymbolId) -> GuardNotes {
        self.book_of(symbol).map(|it| self.books[it.index()].guards.notes).unwrap_or_default()
    }

    /// The prices from which a symbol's change of the day counts.
    #[must_use]
    pub fn previous_closes(&self, symbol: SymbolId) -> Option<PreviousCloses> {
        let book = &self.books[self.book_of(symbol)?.index()];
        let of_old_rules =
            PreviousCloses { of_running_day: book.reference, of_closed_day: Price::NULL };
        Some(if self.has(Feature::PreviousClose) { book.closes } else { of_old_rules })
    }

    /// The prices that a bust may correct, in the order of [`gavel_types::Centre`].
    #[must_use]
    pub fn centres(&self, symbol: SymbolId) -> Option<[Option<Price>; 3]> {
        let book = &self.books[self.book_of(symbol)?.index()];
        let middle = book.static_middle().filter(|_| book.guards.ranges.fixed != Width::ANY);
        Some([book.market(), middle, (book.last != Price::NULL).then_some(book.reference)])
    }

    /// Begins a volatility auction.
    pub(crate) fn interrupt(&mut self, place: BookIndex, emit: &mut Emit<'_, impl Outbox>) {
        let book = &mut self.books[place.index()];
        let phase = TradingPhase::OpeningAuction;
        book.phase = phase;
        self.halted = Some(book.rules.symbol);
        book.interruptions.call =
            Some(InterruptionStart { time: self.now, cause: Cause::OrderPrice });
        self.time_call(place, false);
        self.publish_event(place, emit, Event { other: Event::INTERRUPTION, ..phase_event(phase) });
        self.note_stale_quotes(place);
    }
}
