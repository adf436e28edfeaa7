//! Finds *namesakes*: other instruments or firms whose trades bear a name that an export asks for.
//!
//! Limits: `NAMESAKES_MAX`. A store has no index of names, so its search ends with the selected
//! one's first trade under the name. It misses a namesake that borrows the name after that.

use super::trade_store_scan::{Selection, Store};
use gavel_api::model::TradeQuery;
use gavel_pipeline::trades::Trade;
use gavel_types::Name;
use std::collections::BTreeSet;
use std::ops::ControlFlow::{Break, Continue};

/// Most namesakes that an answer lists.
const NAMESAKES_MAX: usize = 16;

pub struct Namesakes {
    name: Name<64>,
    selected: u32,
    /// The id and name of the instrument or firm on a trade's side 0 or 1.
    bearer: fn(&Trade, usize) -> (u32, Name<64>),
    /// The export's selection, widened to all instruments or to all firms.
    pub period: Selection,
    found: BTreeSet<u32>,
}

impl Namesakes {
    /// The searches for the instrument and for the firm, where the query selects them by name.
    pub fn of(query: &TradeQuery, selection: &Selection) -> [Option<Self>; 2] {
        let symbol = query.symbol.as_deref().zip(selection.symbol);
        // A bare number can be an instrument's id, but not a firm's.
        let symbol = symbol.filter(|(word, id)| word.parse::<u32>() != Ok(id.0));
        let symbol = symbol.and_then(|(word, id)| {
            let period = Selection { symbol: None, ..selection.clone() };
            Self::new(word, id.0, period, |trade, _| (trade.symbol.0, trade.symbol_name))
        });
        let firm = query.firm.as_deref().zip(selection.firm).and_then(|(word, id)| {
            let period = Selection { firm: None, ..selection.clone() };
            Self::new(word, id.0, period, |it, side| (it.sides[side].firm.0, it.firm_names[side]))
        });
        [symbol, firm]
    }

    fn new(
        word: &str,
        selected: u32,
        period: Selection,
        bearer: fn(&Trade, usize) -> (u32, Name<64>),
    ) -> Option<Self> {
        let is_id = word.strip_prefix("id:").is_some_and(|id| id.parse::<u32>() == Ok(selected));
        let name = Name::cut(word.strip_prefix("name:").unwrap_or(word));
        (!is_id).then(|| Self { name, selected, bearer, period, found: BTreeSet::new() })
    }

    /// Takes a trade of the period. True if the selected instrument or firm bears the name in it.
    pub fn note(&mut self, trade: &Trade) -> bool {
        let bearers = [0, 1].map(|side| (self.bearer)(trade, side));
        for (id, name) in bearers {
            if name == self.name && id != self.selected && self.found.len() < NAMESAKES_MAX {
                self.found.insert(id);
            }
        }
        bearers.contains(&(self.selected, self.name))
    }

    /// Lists the namesakes in the period's first `chunks_max` chunks.
    pub fn search(mut self, store: &mut Store, chunks_max: usize) -> Option<String> {
        let period = self.period.clone();
        period.scan(store, chunks_max, |trade, _| {
            let is_own = self.note(trade);
            if is_own { Break(()) } else { Continue(()) }
        });
        self.list()
    }

    /// The noted namesakes as `id:ID, id:ID`, if there are any.
    pub fn list(&self) -> Option<String> {
        let ids: Vec<_> = self.found.iter().map(|id| format!("id:{id}")).collect();
        (!ids.is_empty()).then(|| ids.join(", "))
    }
}
