//! Sums the trades of an uncross into a *cross*: the one message that reports an auction's volume.
//!
//! Invariants: an uncross may take many records, between which other symbols uncross and the
//! session changes. Its cross has the whole volume all the same. From version 5 of the rules on,
//! an auction without trades has a cross too.

use super::publisher::{Publisher, Sink};
use gavel_types::{CrossType, Event, Price, Qty, SymbolId, TrdMatchId, planted};
use gavel_wire::feed::{Body, CROSS_NUMBERS};
use zerocopy::{Immutable, IntoBytes, TryFromBytes};

#[derive(Clone, Copy, Debug, TryFromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub(super) struct Cross {
    /// The volume of the cross, without busted trades.
    pub(super) qty: Qty,
    pub(super) price: Price,
    /// The auction's first and last trade; 0 until it has one.
    first: TrdMatchId,
    last: TrdMatchId,
    pub(super) symbol: SymbolId,
    kind: CrossType,
    reserved: [u8; 3],
}

impl Cross {
    /// True if the trade of a Bust event is one of this auction.
    pub(super) fn holds(&self, bust: &Event) -> bool {
        self.symbol == bust.symbol && (self.first.0..=self.last.0).contains(&bust.other)
    }

    pub(super) fn message(&self, qty: Qty, number: TrdMatchId) -> Body {
        Body::Cross { qty, price: self.price, trade: number, cross: self.kind }
    }
}

impl Publisher {
    pub(super) fn rank_of_cross(&self, symbol: SymbolId) -> Result<usize, usize> {
        self.crosses.binary_search_by_key(&symbol, |cross| cross.symbol)
    }

    /// The unpublished cross of `self.instruments[at]`. An empty one is added if there is none.
    fn cross_of(&mut self, at: usize) -> &mut Cross {
        let symbol = self.instruments[at].address.symbol;
        let kind = self.instruments[at].cross;
        let rank = self.rank_of_cross(symbol).unwrap_or_else(|rank| {
            let qty = Qty(0);
            let price = Price(0);
            let first = TrdMatchId(0);
            self.crosses.insert(
                rank,
                Cross { qty, price, first, last: first, symbol, kind, reserved: [0; 3] },
            );
            rank
        });
        &mut self.crosses[rank]
    }

    /// Adds one trade of an uncross to the cross of `self.instruments[at]`.
    pub(super) fn add_to_cross(&mut self, at: usize, trade: &Event) {
        let cross = self.cross_of(at);
        if cross.first.0 == 0 {
            cross.price = trade.price;
            cross.first = TrdMatchId(trade.other);
        }
        cross.qty.0 += trade.qty.0;
        cross.last = TrdMatchId(trade.other);
    }

    pub(super) fn is_uncrossing(&self, symbol: SymbolId) -> bool {
        self.rank_of_cross(symbol).is_ok_and(|rank| self.crosses[rank].first.0 != 0)
    }

    /// The type of the symbol's auction, from its call until its cross. Always `None` under rules
    /// before version 5, where a call ends within one record.
    pub(super) fn running_auction(&self, symbol: SymbolId) -> Option<CrossType> {
        let told = self.place_of(symbol).ok().map(|at| &self.instruments[at]);
        let called = told.filter(|it| it.phase.is_collecting()).map(|it| it.cross);
        let kept = self.rank_of_cross(symbol).ok().map(|rank| self.crosses[rank].kind);
        kept.or(called).filter(|_| self.works_in_steps)
    }

    /// Saves each running auction's type in its cross, before a new session clears `instruments`.
    pub(super) fn keep_kinds_of_crosses(&mut self) {
        for rank in 0..self.places.len() {
            let at = self.places[rank].1 as usize;
            if self.instruments[at].phase.is_collecting() {
                self.cross_of(at);
            }
        }
    }

    /// Notes that an instrument's phase has ended, and publishes its cross if an auction has.
    pub(super) fn end_cross(&mut self, at: usize, ends_auction: bool, sink: &mut Sink<'_>) {
        let told = self.instruments[at];
        let cross = self.rank_of_cross(told.address.symbol).ok().map(|it| self.crosses.remove(it));
        if let Some(cross) = cross.filter(|it| it.first.0 != 0) {
            let number = TrdMatchId(CROSS_NUMBERS + cross.first.0);
            self.send_trade(at, cross.message(cross.qty, number), sink);
            self.keep_printed(cross, number);
        } else if ends_auction && self.works_in_steps && !planted!(self, FeedOmitsEmptyCross) {
            // The sum of the channels' message numbers is unique within the session.
            let trade = TrdMatchId(CROSS_NUMBERS - self.status.next.iter().sum::<u64>());
            let cross = cross.map_or(told.cross, |it| it.kind);
            self.send(
                told.address,
                Body::Cross { qty: Qty(0), price: Price(0), trade, cross },
                sink,
            );
        }
    }
}
