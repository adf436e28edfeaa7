//! How full the book's tables are.

use crate::book::Book;
use gavel_types::SymbolId;

/// The places in use of each table. A place that a new entry could take over counts as free.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    pub orders: u32,
    pub pages: u32,
    pub positions: u32,
    /// Accounts with limits or a kill switch.
    pub accounts: u32,
    /// Accounts that firms own.
    pub firm_accounts: u32,
    pub symbols: u32,
}

impl Book {
    #[must_use]
    pub fn usage(&self) -> Usage {
        Usage {
            orders: self.orders.live(),
            pages: self.pages.capacity() - self.pages.free_count(),
            positions: self.risk.positions.list().len() as u32,
            accounts: self.accounts_held() as u32,
            firm_accounts: self.risk.firms.owned,
            symbols: self.symbols_held() as u32,
        }
    }

    /// The levels of a symbol's fullest ladder: of its bids, its asks or its stops of one side.
    #[must_use]
    pub fn fullest_ladder(&self, symbol: SymbolId) -> u32 {
        let ladders =
            self.book_of(symbol).into_iter().flat_map(|it| &self.books[it.index()].ladders);
        ladders.map(|ladder| ladder.len()).max().unwrap_or(0)
    }
}
