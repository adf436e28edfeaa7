//! How full the book's tables are.

use crate::book::Book;
use gavel_types::SymbolId;

/// The number of entries in use in each table. One that a new entry could evict counts as free.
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

    /// The most price levels that a symbol has in any one of: bids, asks, buy stops and sell stops.
    #[must_use]
    pub fn fullest_ladder(&self, symbol: SymbolId) -> u32 {
        let ladders =
            self.book_of(symbol).into_iter().flat_map(|it| &self.books[it.index()].ladders);
        ladders.map(|ladder| ladder.len()).max().unwrap_or(0)
    }
}
