//! Sums the trades of an uncross into a *cross*: the one message that reports an auction's volume.
//!
//! Invariants: an uncross may take many records, between which other symbols uncross and the
//! session changes. Its cross has the whole volume all the same.

use super::publisher::{Publisher, Sink};
use gavel_types::{CrossType, Event, Price, Qty, SymbolId, TrdMatchId};
use gavel_wire::feed::Body;
use zerocopy::{Immutable, IntoBytes, TryFromBytes};

/// A cross's match number is this plus its first TrdMatchID. Without the offset, a bust of that one
/// trade would look like a bust of the whole cross.
const CROSS_NUMBERS: u64 = 1 << 62;

#[derive(Clone, Copy, Debug, TryFromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub(super) struct Cross {
    /// The volume of the cross. It is 0 until the first trade, which sets `price` and `first`.
    qty: Qty,
    price: Price,
    first: TrdMatchId,
    pub(super) symbol: SymbolId,
    kind: CrossType,
    reserved: [u8; 3],
}

impl Publisher {
    fn rank_of_cross(&self, symbol: SymbolId) -> Result<usize, usize> {
        self.crosses.binary_search_by_key(&symbol, |cross| cross.symbol)
    }

    /// The unpublished cross of `self.instruments[at]`. An empty one is added if there is none.
    fn cross_of(&mut self, at: usize) -> &mut Cross {
        let (symbol, kind) = (self.instruments[at].address.symbol, self.instruments[at].cross);
        let rank = self.rank_of_cross(symbol).unwrap_or_else(|rank| {
            let (qty, price, first) = (Qty(0), Price(0), TrdMatchId(0));
            self.crosses.insert(rank, Cross { qty, price, first, symbol, kind, reserved: [0; 3] });
            rank
        });
        &mut self.crosses[rank]
    }

    /// Adds one trade of an uncross to the cross of `self.instruments[at]`.
    pub(super) fn add_to_cross(&mut self, at: usize, trade: &Event) {
        let cross = self.cross_of(at);
        if cross.qty == Qty(0) {
            (cross.price, cross.first) = (trade.price, TrdMatchId(trade.other));
        }
        cross.qty.0 += trade.qty.0;
    }

    pub(super) fn is_uncrossing(&self, symbol: SymbolId) -> bool {
        self.rank_of_cross(symbol).is_ok_and(|rank| self.crosses[rank].qty > Qty(0))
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

    /// Publishes the cross of an instrument whose phase has ended, if it has traded.
    pub(super) fn end_cross(&mut self, at: usize, sink: &mut Sink<'_>) {
        let Ok(rank) = self.rank_of_cross(self.instruments[at].address.symbol) else { return };
        let Cross { qty, price, first, kind: cross, .. } = self.crosses.remove(rank);
        if qty > Qty(0) {
            let trade = TrdMatchId(CROSS_NUMBERS + first.0);
            self.send_trade(at, Body::Cross { qty, price, trade, cross }, sink);
        }
    }
}
