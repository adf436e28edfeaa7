//! Finds the price to which a bust takes an instrument's guards back.
//!
//! Invariants: the search ends at a reference price that an operator or a split has set, so no
//! older price comes back. It uses no price from before trades that the store lacks.
//! Limits: [`CHUNKS_MAX`].

use crate::history::selection::Store;
use gavel_book::Book;
use gavel_pipeline::trades::{Cursor, Filter, Trade};
use gavel_session::register::Draft;
use gavel_types::{Price, Reprice, SymbolId, TradingDay, TrdMatchId};

/// Most chunks of the trade store that are searched for a trade that stands.
const CHUNKS_MAX: usize = 512;

/// What an instrument's guards are centred on.
pub(super) struct Centres {
    market: Option<Price>,
    /// The prices that the static range has, or falls back on.
    middles: [Option<Price>; 2],
    /// The last reference price that was set, or [`Price::NULL`], and the last trade before it.
    given: (Price, TrdMatchId),
}

impl Centres {
    pub(super) fn of(book: &Book, symbol: SymbolId) -> Self {
        let [last, anchor, reference] = book.guard_prices(symbol);
        let given = book.guard_notes(symbol).given_reference();
        let given = given.unwrap_or((Price::NULL, TrdMatchId(0)));
        Self { market: last.or(reference), middles: [anchor, reference], given }
    }

    /// Adds the correction for the bust of `trade` to a draft, and returns a sentence about it.
    /// `unseen` are the trades whose busts are newer than `self` and `store`.
    pub(super) fn correct(
        &self,
        trade: &Trade,
        (store, unseen): (&mut Store, &[TrdMatchId]),
        draft: &mut Draft,
    ) -> String {
        if trade.id <= self.given.1 {
            return " The reference price was set after it, and stays.".into();
        }
        let mut is_busted = [false; 2];
        let (instead, after) = self.latest(trade, (store, unseen), |price| {
            (0..2).for_each(|nth| is_busted[nth] |= self.middles[nth] == Some(price));
        });
        let is_centre = self.market == Some(trade.price) || !unseen.is_empty();
        if after > trade.id || instead == trade.price || !is_centre {
            return " The price guards stay as they are.".into();
        }
        // A middle that is the price of an earlier bust goes only if a step names it as busted.
        let spoilt = (0..2).filter(|nth| is_busted[*nth]).filter_map(|nth| self.middles[nth]);
        let mut busted = trade.price;
        for next in spoilt.filter(|_| instead != Price::NULL).chain([instead]) {
            draft.reprice(&Reprice { busted, instead: next, symbol: trade.symbol, reserved: 0 });
            busted = next;
        }
        match instead {
            Price::NULL => " No earlier price is known for the price guards: set one with \
                            `gavel venue phase --reference`."
                .into(),
            price => format!(" The reference price becomes {}.", price.decimal()),
        }
    }

    /// The latest price that stands without `trade`, and the trade from which on it holds.
    /// `pass` gets the prices of the busted trades since, newest first.
    fn latest(
        &self,
        trade: &Trade,
        (store, unseen): (&mut Store, &[TrdMatchId]),
        mut pass: impl FnMut(Price),
    ) -> (Price, TrdMatchId) {
        let Store { stored, files, codec } = store;
        let unknown = (Price::NULL, TrdMatchId(0));
        let lost = stored.gaps(Cursor::START).into_iter().rfind(|gap| !gap.ids.is_empty());
        let floor = lost.map_or(0, |gap| *gap.ids.end()).max(self.given.1.0);
        let (days, mut wanted) = (TradingDay(0)..=TradingDay(u16::MAX), Filter::default());
        wanted.add_symbol(trade.symbol);
        let pieces = stored.pieces(Cursor::START).filter(|it| *it.extent().ids.end() > floor);
        let pieces = Vec::from_iter(pieces.filter(|it| it.may_have(&days, &wanted)));
        for (nth, piece) in pieces.iter().rev().enumerate() {
            let Some(rows) = piece.read(files, codec).ok().filter(|_| nth < CHUNKS_MAX) else {
                return unknown;
            };
            let own = rows.iter().rev().filter(|it| it.symbol == trade.symbol && !it.is_bust);
            for &Trade { id, price, .. } in own.filter(|it| it.id.0 > floor) {
                if id != trade.id && stored.busted_by(id).is_none() && !unseen.contains(&id) {
                    return (price, id);
                }
                pass(price);
            }
        }
        if floor == self.given.1.0 { self.given } else { unknown }
    }
}
