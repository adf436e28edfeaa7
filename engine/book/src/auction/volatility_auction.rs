//! *Timed calls*: volatility auctions and extensions, which end by themselves at a random time.
//!
//! Inputs -> outputs: a price that leaves a range -> a call; a timer record after its time -> its
//! end.
//! Invariants: a symbol has a timed call only in a call phase, and is then in `Book::calls`.
//! Limits: a timer record ends one call.
//! Not here: the uncross (phase_change.rs); the ranges of an aggressor
//! (matching/aggressor_terms.rs).
//! Source: RULES.md, *Ranges and timed calls*.

use crate::admin::symbol_move::MoveState;
use crate::auction::phase_change::{Change, phase_event};
use crate::book::{Book, Step};
use crate::instrument::symbol_book::{Bands, BookIndex, SymbolBook};
use crate::queries::interruptions::{Cause, InterruptionStart};
use crate::reports::Emit;
use gavel_contract::Outbox;
use gavel_types::limits::AUCTION_DELAY_NS_MAX;
use gavel_types::{
    BandAction, Event, Feature, Nanos, Price, Ranges, SymbolId, TradingPhase, TrdMatchId, Width,
};
use xxhash_rust::xxh3::xxh3_64;
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

/// A symbol's ranges and its timed call, as snapshots and moves hold them. The default is zeros.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable, KnownLayout,
)]
#[repr(C)]
pub(crate) struct Guards {
    pub(crate) ranges: Ranges,
    anchor: Price,
    /// When the timed call ends; 0 without one.
    pub(crate) call_ends: Nanos,
    /// True if the timed call ends the trading day.
    pub(crate) call_closes: bool,
    has_anchor: bool,
    reserved: [u8; 6],
    pub(crate) notes: GuardNotes,
    /// The last split or change of scale: the last TrdMatchID before it, and its new and old units.
    pub(crate) rescaled: [u64; 3],
}

/// What operators need to know of a symbol's guards. No rule reads it, and no move carries it.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable, KnownLayout,
)]
#[repr(C)]
pub struct GuardNotes {
    given: Price,
    given_after: u64,
    /// The venue's last TrdMatchID when the symbol's day last ended.
    pub closed_after: u64,
    /// When a price guard last ended a day without its auction (seconds since 1970); 0 for never.
    pub dropped_at_s: u32,
    has_given: bool,
    /// True if the timed call follows another, whose uncross was held back.
    pub is_overdue: bool,
    reserved: [u8; 2],
}

impl GuardNotes {
    /// The reference price that an operator or a split last set, and the venue's last trade then.
    #[must_use]
    pub fn given_reference(&self) -> Option<(Price, TrdMatchId)> {
        self.has_given.then_some((self.given, TrdMatchId(self.given_after)))
    }
}

impl Guards {
    /// The price that the static range has in place of the reference price.
    pub(crate) fn anchor(&self) -> Option<Price> {
        self.has_anchor.then_some(self.anchor)
    }

    /// Sets the anchor, which only a symbol with a static range keeps.
    pub(crate) fn anchor_at(&mut self, price: Option<Price>) {
        let price = price.filter(|_| self.ranges.fixed != Width::ANY);
        (self.anchor, self.has_anchor) = (price.unwrap_or(Price(0)), price.is_some());
    }

    /// The phase that follows the timed call, if there is one.
    pub(crate) fn after_call(&self) -> Option<TradingPhase> {
        let phase = if self.call_closes { TradingPhase::Closed } else { TradingPhase::Continuous };
        (self.call_ends != Nanos(0)).then_some(phase)
    }

    /// The end of a call that begins `now`: after its least length, and at most as long again.
    pub(crate) fn draw_end(&self, symbol: SymbolId, now: Nanos) -> Nanos {
        let Ranges { call_s, seed, .. } = self.ranges;
        let least = u64::from(if call_s == 0 { Ranges::CALL_S } else { call_s }) * 1_000_000_000;
        let drawn = xxh3_64([seed, symbol.0.into(), now.0].as_bytes()) % least;
        Nanos(now.0.saturating_add(least + drawn))
    }
}

impl SymbolBook {
    /// The distance that a width allows around `middle`. A share of it reaches at least a tick.
    #[inline]
    pub(crate) fn distance(&self, width: Width, middle: Price) -> Option<i64> {
        width.around(middle).map(|it| if width.0 < 0 { it.max(self.rules.tick) } else { it })
    }

    /// The lowest and the highest price of a range.
    #[inline]
    fn range(&self, width: Width, middle: Option<Price>) -> (i64, i64) {
        let edges = |Price(at)| {
            self.distance(width, Price(at)).map(|it| (at.saturating_sub(it), at.saturating_add(it)))
        };
        middle.and_then(edges).unwrap_or((i64::MIN, i64::MAX))
    }

    pub(crate) fn set_bands(&mut self, bands: Bands, ranges: Ranges) {
        (self.bands, self.guards.ranges) = (bands, ranges);
        self.has_range = [ranges.dynamic(bands.dynamic), ranges.fixed] != [Width::ANY; 2];
        (self.window, self.former_window) = <_>::default();
    }

    /// The lowest and the highest price that both the dynamic and the static range allow now.
    #[inline]
    pub(crate) fn ranges(&self) -> (i64, i64) {
        let [dynamic, fixed] = self.each_range();
        (dynamic.0.max(fixed.0), dynamic.1.min(fixed.1))
    }

    #[inline]
    fn each_range(&self) -> [(i64, i64); 2] {
        let ranges = &self.guards.ranges;
        let dynamic = self.range(ranges.dynamic(self.bands.dynamic), self.market());
        [dynamic, self.range(ranges.fixed, self.static_middle())]
    }

    #[inline]
    pub(crate) fn static_middle(&self) -> Option<Price> {
        self.guards.anchor().or(Some(self.reference).filter(|it| *it != Price::NULL))
    }
}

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
        if let Ok(at) = self.calls.binary_search(&old) {
            self.calls.remove(at);
        }
        if guards.call_ends != Nanos(0) {
            self.calls.insert(self.calls.partition_point(|it| *it < new), new);
        }
    }

    /// Gives a symbol's call a new end, after which it closes or trades continuously.
    fn time_call(&mut self, place: BookIndex, call_closes: bool) {
        let SymbolBook { guards, rules, .. } = &self.books[place.index()];
        let call_ends = guards.draw_end(rules.symbol, self.now);
        self.set_guards(place, Guards { call_ends, call_closes, ..*guards });
    }

    pub(crate) fn drop_call(&mut self, place: BookIndex) {
        let mut guards = self.books[place.index()].guards;
        guards.notes.is_overdue = false;
        self.set_guards(place, Guards { call_ends: Nanos(0), call_closes: false, ..guards });
    }

    pub(crate) fn note_given_reference(&mut self, place: BookIndex) {
        if self.has(Feature::Adjustments) {
            let SymbolBook { guards: Guards { notes, .. }, reference, .. } =
                &mut self.books[place.index()];
            (notes.given, notes.given_after, notes.has_given) =
                (*reference, self.counters.trd_match, true);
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
        self.calls.front().map_or(Nanos(u64::MAX), |(ends, _)| *ends)
    }

    /// Begins a volatility auction.
    pub(crate) fn interrupt(&mut self, place: BookIndex, emit: &mut Emit<'_, impl Outbox>) {
        let (book, phase) = (&mut self.books[place.index()], TradingPhase::OpeningAuction);
        (book.phase, self.halted) = (phase, Some(book.rules.symbol));
        book.interruptions.call =
            Some(InterruptionStart { time: self.now, cause: Cause::OrderPrice });
        self.time_call(place, false);
        self.publish_event(place, emit, Event { other: Event::INTERRUPTION, ..phase_event(phase) });
    }

    /// Ends the first timed call, if its time has come.
    pub(crate) fn end_due_call(&mut self) -> Option<Step> {
        let (ends, symbol) = *self.calls.front().filter(|(ends, _)| *ends <= self.now)?;
        let place = self.book_of(symbol).expect("a symbol's call is dropped with it");
        let book = &self.books[place.index()];
        let (closes, is_late) =
            (book.guards.call_closes, self.now.since(ends) > AUCTION_DELAY_NS_MAX);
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
        let holds = is_blocked || is_far || halts || is_outside && !change.is_timed;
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
