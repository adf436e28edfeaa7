//! Positions and summaries: sums over trades, one page of them at a time.
//!
//! Invariants: memory holds one page of sums, however many trades and accounts there are. A row has
//! the firm's and the instrument's names as they were at its newest trade.

use super::Cell::{self, Name, Plain};
use super::{Amount, RowFormat, Rows, date};
use gavel_pipeline::trades::Trade;
use gavel_types::{Account, FirmId, Price, SymbolId, TradingDay};
use std::collections::BTreeMap;

const POSITION_COLUMNS: &[&str] = &[
    "firm",
    "account",
    "symbol",
    "bought",
    "sold",
    "net",
    "bought_value",
    "sold_value",
    "symbol_id",
];
const SUMMARY_COLUMNS: &[&str] =
    &["day", "symbol", "open", "high", "low", "close", "volume", "value", "trades", "symbol_id"];

/// Packs three ids into a row's sort key, with the first id in the highest bits.
fn key(ids: [u32; 3]) -> u128 {
    ids.into_iter().fold(0, |key, id| key << 32 | u128::from(id))
}

/// One page of sums: the first `limit` rows, in key order, whose key is at least `from`.
pub(crate) struct Page<T> {
    rows: BTreeMap<u128, T>,
    from: u128,
    limit: usize,
    /// The lowest key that did not fit on this page. The next page begins there.
    pub(crate) next: Option<u128>,
}

impl<T> Page<T> {
    pub(crate) fn new(from: u128, limit: usize) -> Self {
        Self { rows: BTreeMap::new(), from, limit, next: None }
    }

    /// The row with this key; `None` if it belongs to another page.
    fn row(&mut self, key: u128, new: impl FnOnce() -> T) -> Option<&mut T> {
        if key < self.from || self.next.is_some_and(|next| key >= next) {
            return None;
        }
        self.rows.entry(key).or_insert_with(new);
        if self.rows.len() > self.limit {
            self.next = self.rows.pop_last().map(|(key, _)| key);
        }
        self.rows.get_mut(&key)
    }
}

/// The quantity and the value of some trades.
#[derive(Clone, Copy, Default)]
struct Sum {
    qty: Amount,
    value: Amount,
}

impl Sum {
    /// Adds a trade. Returns `None` if a sum does not fit 128 bits.
    fn add(&mut self, Trade { price, qty, qty_scale, .. }: &Trade) -> Option<()> {
        self.qty = self.qty.plus(Amount::new(qty.0, *qty_scale))?;
        self.value = self.value.plus(Amount::value(*price, *qty, *qty_scale))?;
        Some(())
    }
}

pub(crate) struct Position {
    account: Account,
    symbol: SymbolId,
    /// The names of the firm and of the instrument.
    names: [gavel_types::Name<64>; 2],
    /// The sums of what was bought and of what was sold.
    sums: [Sum; 2],
}

impl Page<Position> {
    /// Adds the sides of a trade, or only those of `firm`. `None` if a sum does not fit 128 bits.
    pub(crate) fn add(&mut self, trade: &Trade, firm: Option<FirmId>, by_firm: bool) -> Option<()> {
        let sides = trade.sides.iter().enumerate();
        for (nth, side) in sides.filter(|(_, side)| firm.is_none_or(|firm| firm == side.firm)) {
            let account = if by_firm { Account(0) } else { side.account };
            let (symbol, names) = (trade.symbol, [trade.firm_names[nth], trade.symbol_name]);
            let new = || Position { account, symbol, names, sums: Default::default() };
            if let Some(row) = self.row(key([side.firm.0, account.0, symbol.0]), new) {
                row.names = names;
                row.sums[nth].add(trade)?;
            }
        }
        Some(())
    }

    /// The positions as rows of text; `None` if a net position does not fit 128 bits.
    pub(crate) fn text(&self, format: RowFormat) -> Option<String> {
        let mut rows = Rows::new(format, POSITION_COLUMNS);
        for Position { account, symbol, names, sums: [bought, sold] } in self.rows.values() {
            rows.row(&[
                Name(names[0].as_str()),
                Cell::account(account),
                Name(names[1].as_str()),
                Plain(&bought.qty),
                Plain(&sold.qty),
                Plain(&bought.qty.minus(sold.qty)?),
                Plain(&bought.value),
                Plain(&sold.value),
                Plain(symbol),
            ]);
        }
        Some(rows.text)
    }
}

pub(crate) struct Summary {
    day: TradingDay,
    symbol: SymbolId,
    name: gavel_types::Name<64>,
    /// Open, high, low and close.
    prices: [Price; 4],
    sum: Sum,
    trades: u64,
}

impl Page<Summary> {
    /// Adds the next trade. `None` if a sum does not fit 128 bits.
    pub(crate) fn add(&mut self, trade: &Trade) -> Option<()> {
        let Trade { day, symbol, symbol_name: name, price, .. } = *trade;
        let new =
            || Summary { day, symbol, name, prices: [price; 4], sum: Sum::default(), trades: 0 };
        let Some(row) = self.row(key([0, day.0.into(), symbol.0]), new) else { return Some(()) };
        let [open, high, low, _] = row.prices;
        (row.name, row.prices) = (name, [open, high.max(price), low.min(price), price]);
        row.trades += 1;
        row.sum.add(trade)
    }

    pub(crate) fn text(&self, format: RowFormat) -> String {
        let mut rows = Rows::new(format, SUMMARY_COLUMNS);
        for Summary { day, symbol, name, prices, sum, trades } in self.rows.values() {
            let [open, high, low, close] = prices.map(Price::decimal);
            rows.row(&[
                Plain(&date(*day)),
                Name(name.as_str()),
                Plain(&open),
                Plain(&high),
                Plain(&low),
                Plain(&close),
                Plain(&sum.qty),
                Plain(&sum.value),
                Plain(trades),
                Plain(symbol),
            ]);
        }
        rows.text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_have_every_row_once_with_its_whole_sum() {
        let (mut from, mut all) = (Some(0), Vec::new());
        while let Some(first) = from {
            let mut page = Page::new(first, 4);
            for key in (0..110).map(|n| n * 7 % 11) {
                page.row(key, || 0).into_iter().for_each(|count| *count += 1);
            }
            from = page.next;
            all.extend(page.rows);
        }
        assert_eq!(all, (0..11).map(|key| (key, 10)).collect::<Vec<_>>());
    }
}
