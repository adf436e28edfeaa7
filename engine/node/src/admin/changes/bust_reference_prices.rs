//! Finds the prices to which a bust takes an instrument's guards back. Each *centre* is the price
//! of the latest trade of some kind, and is found anew whenever a trade at its price is busted.
//!
//! Invariants: the search ends at a reference price that an operator or a split has set, so no
//! older price comes back. It uses no price from before trades that the store lacks.
//! Limits: [`CHUNKS_MAX`].

use gavel_book::Book;
use gavel_history::export::trade_store_scan::Store;
use gavel_pipeline::trades::{Cursor, Filter, Trade};
use gavel_session::reference_data::Draft;
use gavel_types::{Centre, Price, Reprice, SymbolId, TradingDay, TrdMatchId};

/// Most chunks of the trade store that are searched for a trade that stands.
const CHUNKS_MAX: usize = 512;

/// What an instrument's guards are centred on.
pub(super) struct Centres {
    prices: [Option<Price>; 3],
    /// The last reference price that was set, or [`Price::NULL`], and the last trade before it.
    given: (Price, TrdMatchId),
    /// The last trade before the instrument's last close.
    closed_after: u64,
    cancels_beyond_ranges: bool,
}

impl Centres {
    pub(super) fn of(book: &Book, symbol: SymbolId) -> Self {
        let notes = book.guard_notes(symbol);
        let prices = book.centres(symbol).unwrap_or_default();
        Self {
            prices,
            given: notes.given_reference().unwrap_or((Price::NULL, TrdMatchId(0))),
            closed_after: notes.closed_after,
            cancels_beyond_ranges: book
                .symbol_settings(symbol)
                .is_some_and(|it| gavel_venue::cancels_beyond_ranges(&it)),
        }
    }

    /// Adds the corrections for the bust of `trade` to a draft, and returns sentences about them.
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
        let mut said = String::new();
        let mut latest = |of| self.latest(of, trade, store, unseen);
        for of in [Centre::Middle, Centre::Reference, Centre::Market] {
            if !self.prices[of as usize].is_some_and(|it| it == trade.price || !unseen.is_empty()) {
                continue;
            }
            let instead = match (of, latest(of)) {
                // Without an auction or a reference, the range has taken some trade's price.
                (Centre::Middle, Some(Price::NULL)) => {
                    latest(Centre::Market).unwrap_or(Price::NULL)
                }
                (Centre::Market, None) => Price::NULL,
                (_, None) => {
                    said.extend(self.is_source(of, trade).then(|| sentence(of, Price::NULL)));
                    continue;
                }
                (_, Some(price)) => price,
            };
            // A middle that stays is set too, or it would follow the reference's correction.
            draft.reprice(&Reprice { of, ..Reprice::new(trade.symbol, trade.price, instead) });
            said.extend((instead != trade.price).then(|| sentence(of, instead)));
        }
        if !said.is_empty() && self.cancels_beyond_ranges {
            said += " Bids above the new price ranges and asks below them are cancelled.";
        }
        if said.is_empty() { " The price guards stay as they are.".into() } else { said }
    }

    /// True for a trade of the kind from which a centre takes its price.
    fn is_source(&self, of: Centre, trade: &Trade) -> bool {
        of == Centre::Market
            || trade.id.0 <= self.closed_after
            || of == Centre::Middle && trade.aggressor().is_none()
    }

    /// The price that a centre has without `trade`; `None` if the store cannot tell.
    fn latest(
        &self,
        of: Centre,
        trade: &Trade,
        Store { stored, files, codec }: &mut Store,
        unseen: &[TrdMatchId],
    ) -> Option<Price> {
        let lost = stored.gaps(Cursor::START).into_iter().rfind(|gap| !gap.ids.is_empty());
        let floor = lost.map_or(0, |gap| *gap.ids.end()).max(self.given.1.0);
        let days = TradingDay(0)..=TradingDay(u16::MAX);
        let mut wanted = Filter::default();
        wanted.add_symbol(trade.symbol);
        let stands = |id| id != trade.id && stored.busted_by(id).is_none() && !unseen.contains(&id);
        let pieces = stored.pieces(Cursor::START).filter(|it| *it.extent().ids.end() > floor);
        let pieces = Vec::from_iter(pieces.filter(|it| it.may_have(&days, &wanted)));
        for (nth, piece) in pieces.iter().rev().enumerate() {
            let rows = piece.read(files, codec).ok().filter(|_| nth < CHUNKS_MAX)?;
            let mut own = rows
                .iter()
                .filter(|it| it.symbol == trade.symbol && !it.is_bust && it.transfer == 0);
            if let Some(it) =
                own.rfind(|it| it.id.0 > floor && self.is_source(of, it) && stands(it.id))
            {
                return Some(it.price);
            }
        }
        (floor == self.given.1.0).then_some(self.given.0)
    }
}

fn sentence(of: Centre, price: Price) -> String {
    let name = ["reference price", "static range's middle", "day's first reference"][of as usize];
    match price {
        Price::NULL => {
            format!(" No earlier price is known for the {name}: see `gavel venue phase`.")
        }
        _ => format!(" The {name} becomes {}.", price.decimal()),
    }
}
