//! Ranges, volatility auctions and extensions in the naive book.
//!
//! Source: RULES.md, "Ranges and timed calls".

use super::ReferenceBook;
use super::phases::Change;
use super::symbols::Symbol;
use crate::moves::Custody;
use gavel_types::TradingPhase::{self, Closed, ClosingAuction, Continuous, Halt, OpeningAuction};
use gavel_types::{BandAction, Nanos, Price, SessionSlot, SymbolId, Width};

/// The lowest and highest price of a range, if it is set and its middle is known.
fn edges(Width(width): Width, middle: Option<Price>) -> Option<(i128, i128)> {
    let (width, middle) = (i128::from(width), i128::from(middle?.0));
    let distance = if width < 0 { -width * middle.abs() / 1_000_000 } else { width };
    (width != 0).then_some((middle - distance, middle + distance))
}

fn is_outside(range: Option<(i128, i128)>, price: Price) -> bool {
    range.is_some_and(|(low, high)| i128::from(price.0) < low || high < price.0.into())
}

impl Symbol {
    /// The prices that are within both the dynamic and the static range.
    pub(super) fn within_ranges(&self) -> Option<(i128, i128)> {
        let ranges = self.guards.ranges;
        let dynamic = edges(ranges.dynamic(Price(self.bands.dynamic)), self.last_or_reference());
        let fixed = edges(ranges.fixed, self.guards.anchor().or(self.reference));
        dynamic.into_iter().chain(fixed).reduce(|a, b| (a.0.max(b.0), a.1.min(b.1)))
    }

    pub(super) fn drop_call(&mut self) {
        (self.guards.call_ends, self.guards.call_closes) = (Nanos(0), false);
    }
}

impl ReferenceBook {
    fn time_call(&mut self, id: SymbolId, closes: bool) {
        let (now, guards) = (self.now, &mut self.symbol_mut(id).guards);
        (guards.call_ends, guards.call_closes) = (guards.draw_end(id, now), closes);
    }

    pub(super) fn first_call(&self) -> Option<(Nanos, SymbolId)> {
        let ends = self.symbols.iter().map(|(id, it)| (it.guards.call_ends, *id));
        ends.filter(|(ends, _)| *ends != Nanos(0)).min()
    }

    /// Begins a volatility auction, if a trade at this price outside a range does so.
    pub(super) fn interrupts(&mut self, id: SymbolId, price: Price) -> bool {
        let symbol = self.symbol_mut(id);
        let begins = symbol.guards.ranges.interrupts && symbol.is_within_static_band(Some(price));
        if begins {
            symbol.phase = OpeningAuction;
            self.halted = Some(id);
            self.time_call(id, false);
        }
        begins
    }

    /// "A Tick after that time ends the call, and does nothing else." False if none is due.
    pub(super) fn ends_call(&mut self) -> bool {
        let Some((ends, id)) = self.first_call().filter(|it| it.0 <= self.now) else {
            return false;
        };
        let (symbol, backlog) = (*self.symbol(id), self.backlog(id));
        let (closes, is_late) = (symbol.guards.call_closes, self.now.0 - ends.0 > 60_000_000_000);
        let is_free = symbol.custody == Custody::Own
            && backlog.leaving.is_none()
            && backlog.waiting.is_empty();
        if is_free && (closes || !is_late) {
            self.symbol_mut(id).drop_call();
            self.halted = Some(id);
            let change = Change::to(if closes { Closed } else { Continuous });
            self.queue_change(id, Change { is_timed: true, spares_halt: is_late, ..change });
        } else {
            self.time_call(id, closes);
        }
        true
    }

    /// The phase that follows if `change` may not uncross at `price`, by the table in RULES.md.
    pub(super) fn held(
        &mut self,
        id: SymbolId,
        change: &Change,
        price: Price,
    ) -> Option<TradingPhase> {
        let symbol = *self.symbol(id);
        let outside = is_outside(symbol.within_ranges(), price);
        let far =
            is_outside(edges(symbol.guards.ranges.extension, symbol.last_or_reference()), price);
        let [opening, closing] = match change.is_timed {
            false if !change.by_hours && !change.spares_halt => return None,
            true if outside && symbol.bands.action == BandAction::Halt => [Halt, Closed],
            _ if self.killed || self.stopped || symbol.killed => [symbol.phase, Closed],
            true if far => [symbol.phase, Closed],
            false if outside || far => [symbol.phase, ClosingAuction],
            _ => return None,
        };
        let phase = if change.phase == Closed { closing } else { opening };
        if phase.is_collecting() {
            self.time_call(id, change.phase == Closed);
        }
        self.halted = Some(id);
        Some(phase)
    }
}

impl Change {
    /// A change that no session has asked for.
    pub(super) fn to(phase: TradingPhase) -> Self {
        Self {
            serial: 0,
            request_id: 0,
            answer_to: SessionSlot::NONE,
            phase,
            reference: Price::NULL,
            by_hours: false,
            spares_halt: false,
            is_timed: false,
        }
    }
}
