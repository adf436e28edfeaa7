//! Finds the last trade for a request's first snapshot: among the feed's prints, or else at a node.
//!
//! Invariants: a node's answer is used only once the feed has come as far as the node, and only if
//! the feed has had neither a print nor a gap since the question. So the trade is the last that
//! stands, and no increment repeats it.

use super::Market;
use super::book::Book;
use crate::{LastTrade, NodePrices};
use gavel_types::SymbolId;
use gavel_wire::feed::mold::SessionName;

#[derive(Debug, Default)]
enum Stage {
    #[default]
    Idle,
    Wanted,
    Asked,
    /// The node's answer, and the feed's positions at it.
    Answered(LastTrade, Vec<(SessionName, u64)>),
}

#[derive(Debug, Default)]
pub(super) struct Lookup {
    stage: Stage,
    /// When the book was last in doubt, and the count of its prints, as of the question.
    asked_at: (u64, usize),
}

impl Lookup {
    /// The last trade of the instrument with this name and book; `None` while that must wait.
    pub(super) fn poll(&mut self, market: &Market, name: &str, book: &Book) -> Option<LastTrade> {
        if let Some(print) = market.tapes.last(name)
            && let Some((price, qty, scale)) = print.size
        {
            self.stage = Stage::Idle;
            return Some(LastTrade::Stands { time: print.time, price, qty, scale });
        }
        let present = (book.doubted_at, market.tapes.count(name));
        let is_outdated = std::mem::replace(&mut self.asked_at, present) != present;
        if is_outdated || matches!(self.stage, Stage::Idle) {
            self.stage = Stage::Wanted;
        }
        let Stage::Answered(last, positions) = &self.stage else { return None };
        market.has_reached(name, positions).then_some(*last)
    }

    pub(super) fn is_wanted(&self) -> bool {
        matches!(self.stage, Stage::Wanted)
    }

    pub(super) fn on_asked(&mut self) {
        self.stage = Stage::Asked;
    }

    pub(super) fn on_answer(&mut self, symbol: SymbolId, answer: &NodePrices) {
        if matches!(self.stage, Stage::Asked) {
            let last = answer.of(symbol).map_or(LastTrade::Unknown, |it| it.1);
            self.stage = Stage::Answered(last, answer.positions.clone());
        }
    }
}
