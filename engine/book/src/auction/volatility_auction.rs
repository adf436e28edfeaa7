//! *Timed calls*: volatility auctions and extensions, which end by themselves at a random time.
//!
//! Inputs -> outputs: a price that leaves a range -> a call; a timer record after its time -> its
//! end.
//! Invariants: a symbol has a timed call only in a call phase, and is then in `Auctions::calls`.
//! Limits: a timer record ends one call.
//! Not here: the uncross (phase_change.rs); the ranges of an aggressor
//! (matching/aggressor_price_and_stp_limits.rs).
//! Source: RULES.md, *Ranges and timed calls*.

use crate::auction::phase_change::{Change, phase_event};
use crate::book::{Book, Step};
use crate::instrument::halt_and_auction_causes::{Cause, InterruptionStart};
use crate::instrument::move_state::MoveState;
use crate::instrument::symbol_book::SymbolBook;
use crate::instrument::volatility_ranges_and_state::{GuardNotes, Guards};
use crate::reports::Emit;
use crate::tables::book_and_ladder_ids::BookIndex;
use gavel_contract::Outbox;
use gavel_types::limits::AUCTION_DELAY_NS_MAX;
use gavel_types::{BandAction, Event, Feature, Nanos, Price, SymbolId, TradingPhase, Width};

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
        self.set_guards(place, guards);
    }

    pub(crate) fn drop_call(&mut self, place: BookIndex) {
        let mut guards = self.books[place.index()].guards;
        guards.notes.is_overdue = false;
        guards.call_ends = Nanos(0);
        guards.call_closes = false;
        self.set_guards(place, guards);
    }

    pub(crate) fn note_given_reference(&mut self, place: BookIndex) {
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

    /// The prices that a bust may correct, in the order of [`gavel_types::Centre`].
    #[must_use]
    pub fn centres(&self, symbol: SymbolId) -> Option<[Option<Price>; 3]> {
        let book = &self.books[self.book_of(symbol)?.index()];
        let middle = book.static_middle().filter(|_| book.guards.ranges.fixed != Width::ANY);
        Some([book.market(), middle, (book.last != Price::NULL).then_some(book.reference)])
    }

    /// When the first timed call ends; `u64::MAX` if there is none.
    pub(crate) fn next_call_end(&self) -> Nanos {
        self.auctions.calls.front().map_or(Nanos(u64::MAX), |(ends, _)| *ends)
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
    }

    /// Ends the first timed call, if its time has come.
    pub(crate) fn end_due_call(&mut self) -> Option<Step> {
        let (ends, symbol) = *self.auctions.calls.front().filter(|(ends, _)| *ends <= self.now)?;
        let place = self.book_of(symbol).expect("a symbol's call is dropped with it");
        self.turn_to(place);
        let book = &self.books[place.index()];
        let closes = book.guards.call_closes;
        let is_late = self.now.since(ends) > AUCTION_DELAY_NS_MAX;
        let is_changing = self.backlog(place).changes().next().is_some();
        if book.move_state != MoveState::Own || is_changing || is_late && !closes {
            self.time_call(place, closes);
            return Some(Step::Done);
        }
        self.drop_call(place);
        self.halted = Some(symbol);
        Some(self.queue_change(place, Change::timed(closes, is_late)))
    }

    /// Decides whether `change` may uncross at `price`. If not, returns the phase that follows
    /// instead, and times the call if that goes on.
    pub(crate) fn hold_uncross(
        &mut self,
        place: BookIndex,
        change: &Change,
        price: Price,
    ) -> Option<TradingPhase> {
        let book = &self.books[place.index()];
        let leaves = |(low, high)| !(low..=high).contains(&price.0);
        let is_blocked = self.risk.is_venue_killed || self.risk.is_venue_stopped || book.is_killed;
        let is_far = leaves(book.range(book.guards.ranges.extension, book.market()));
        let is_outside = leaves(book.ranges());
        let halts = change.is_timed && is_outside && book.bands.action == BandAction::Halt;
        let is_early = self.now < self.recovery.of(place).call_until;
        let extends = !change.is_timed && (is_outside || is_early);
        let holds = is_blocked || is_far || halts || extends;
        if !holds || !change.is_automatic() {
            return None;
        }
        let phase = match change.phase {
            TradingPhase::Closed if change.is_timed || is_blocked => TradingPhase::Closed,
            TradingPhase::Closed => TradingPhase::ClosingAuction,
            _ if halts => TradingPhase::Halt,
            _ => book.phase,
        };
        self.halted = Some(book.rules.symbol);
        let cause = if is_blocked && !halts { Cause::Blocked } else { Cause::AuctionPrice };
        if phase == TradingPhase::Halt {
            self.note_halt(place, InterruptionStart { time: self.now, cause });
        }
        if phase.is_collecting() {
            let call = &mut self.books[place.index()].interruptions.call;
            let since = if change.is_timed { call.map(|it| it.time) } else { Some(self.now) };
            *call = since.map(|time| InterruptionStart { time, cause });
            self.time_call(place, change.phase == TradingPhase::Closed);
            self.books[place.index()].guards.notes.is_overdue = change.is_timed;
        } else if phase == TradingPhase::Closed {
            self.note_dropped_auction(place);
        }
        Some(phase)
    }
}
