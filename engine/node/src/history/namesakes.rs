//! Finds *namesakes*: other instruments whose trades bear the name that an export asks for.
//!
//! Limits: [`NAMESAKES_MAX`]. A store has no index of names, so its search ends with the selected
//! instrument's first trade under the name. It misses a namesake that borrows the name after that.

use super::selection::{Selection, Store};
use gavel_api::model::TradeQuery;
use gavel_pipeline::trades::Trade;
use gavel_types::{Name, SymbolId};
use std::collections::BTreeSet;
use std::ops::ControlFlow::{Break, Continue};

/// Most namesakes that an answer lists.
const NAMESAKES_MAX: usize = 16;

pub(crate) struct Namesakes {
    name: Name<64>,
    selected: SymbolId,
    /// The export's selection, widened to all instruments.
    pub(crate) period: Selection,
    found: BTreeSet<SymbolId>,
}

impl Namesakes {
    /// `None` unless the query selects an instrument by its name.
    pub(crate) fn of(query: &TradeQuery, selection: &Selection) -> Option<Self> {
        let (word, selected) = (query.symbol.as_deref()?, selection.symbol?);
        let is_id = word.strip_prefix("id:").unwrap_or(word).parse::<u32>() == Ok(selected.0);
        (!is_id).then(|| Self {
            name: Name::cut(word.strip_prefix("name:").unwrap_or(word)),
            selected,
            period: Selection { symbol: None, ..selection.clone() },
            found: BTreeSet::new(),
        })
    }

    /// Takes a trade of the period.
    pub(crate) fn note(&mut self, trade: &Trade) {
        let is_namesake = trade.symbol_name == self.name && trade.symbol != self.selected;
        if is_namesake && self.found.len() < NAMESAKES_MAX {
            self.found.insert(trade.symbol);
        }
    }

    /// Lists the namesakes in the period's first `chunks_max` chunks.
    pub(crate) fn search(mut self, store: &mut Store, chunks_max: usize) -> Option<String> {
        let period = self.period.clone();
        period.scan(store, chunks_max, |trade, _| {
            self.note(trade);
            let is_own = trade.symbol == self.selected && trade.symbol_name == self.name;
            if is_own { Break(()) } else { Continue(()) }
        });
        self.list()
    }

    /// The noted namesakes as `id:ID, id:ID`, if there are any.
    pub(crate) fn list(&self) -> Option<String> {
        let ids: Vec<_> = self.found.iter().map(|symbol| format!("id:{}", symbol.0)).collect();
        (!ids.is_empty()).then(|| ids.join(", "))
    }
}
