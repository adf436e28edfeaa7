//! Positions and summaries: sums over trades, one page of them at a time.
//!
//! Invariants: memory holds one page of sums and the names, however many trades and accounts there
//! are. On all pages of positions, a firm or an instrument has its name at its newest summed trade.
//! No sum mixes units: an instrument has a row for each of its currencies, and for the times before
//! and after a split.

use super::Cell::{self, Name, Plain};
use super::csv_and_json::value;
use super::splits::{Ratio, Splits};
use super::{Rows, date};
use gavel_api::model::RowFormat;
use gavel_pipeline::trades::{Cursor, Trade};
use gavel_types::{Account, FirmId, Price, SymbolId, TradingDay};
use gavel_venue::Amount;
use rustc_hash::FxHashMap;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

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
    "currency",
    "split_since",
];
const SUMMARY_COLUMNS: &[&str] = &[
    "day",
    "symbol",
    "open",
    "high",
    "low",
    "close",
    "volume",
    "value",
    "trades",
    "symbol_id",
    "currency",
    "split_since",
];

/// Packs three ids into a row's sort key, with the first id in the highest bits.
fn key(ids: [u32; 3]) -> u128 {
    ids.into_iter().fold(0, |key, id| key << 32 | u128::from(id))
}

/// What the trades of one sum have in common.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Unit {
    currency: gavel_types::Name<8>,
    /// How the instrument has been split since those trades.
    split_since: Ratio,
}

impl Unit {
    fn split_cell(&self) -> Cell<'_> {
        if self.split_since == Ratio::ONE { Cell::Empty } else { Plain(&self.split_since) }
    }
}

/// One page of sums: the rows of the first `limit` keys that are at least `from`.
pub struct Page<T> {
    rows: BTreeMap<u128, Vec<(Unit, T)>>,
    splits: Splits,
    /// The instruments of all pages, by id.
    symbols: FxHashMap<u32, gavel_types::Name<64>>,
    /// The firms of all pages, by id, each with the position of its newest trade.
    firms: FxHashMap<u32, (Cursor, gavel_types::Name<64>)>,
    from: u128,
    limit: usize,
    /// The lowest key that did not fit on this page. The next page begins there.
    pub next: Option<u128>,
}

impl<T> Page<T> {
    pub fn new(from: u128, limit: usize, splits: Splits) -> Self {
        let symbols = FxHashMap::default();
        let firms = FxHashMap::default();
        Self { rows: BTreeMap::new(), splits, symbols, firms, from, limit, next: None }
    }

    /// `None` if the ratio of the splits since the trade does not fit 128 bits.
    fn unit_of(&self, trade: &Trade) -> Option<Unit> {
        let split_since = self.splits.since(trade.symbol, trade.id)?;
        Some(Unit { currency: trade.currency, split_since })
    }

    /// The row with this key and unit; `None` if it belongs to another page.
    fn row(&mut self, key: u128, unit: Unit, new: impl FnOnce() -> T) -> Option<&mut T> {
        if key < self.from || self.next.is_some_and(|next| key >= next) {
            return None;
        }
        self.rows.entry(key).or_insert_with(|| Vec::with_capacity(1));
        if self.rows.len() > self.limit {
            self.next = self.rows.pop_last().map(|(key, _)| key);
        }
        let rows = self.rows.get_mut(&key)?;
        let at = rows.iter().position(|it| it.0 == unit).unwrap_or(rows.len());
        if at == rows.len() {
            rows.push((unit, new()));
        }
        Some(&mut rows[at].1)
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
    fn add(&mut self, trade: &Trade) -> Option<()> {
        self.qty = self.qty.plus(Amount::new(trade.qty.0, trade.qty_scale))?;
        self.value = self.value.plus(value(trade)?)?;
        Some(())
    }
}

pub struct Position {
    firm: FirmId,
    account: Account,
    symbol: SymbolId,
    /// The sums of what was bought and of what was sold.
    sums: [Sum; 2],
}

impl Page<Position> {
    /// Adds the sides of a trade, or only those of `firm`. `None` if a sum does not fit 128 bits.
    pub fn add(&mut self, trade: &Trade, firm: Option<FirmId>, by_firm: bool) -> Option<()> {
        self.symbols.insert(trade.symbol.0, trade.symbol_name);
        let unit = self.unit_of(trade)?;
        let sides = trade.sides.iter().enumerate();
        for (nth, side) in sides.filter(|(_, side)| firm.is_none_or(|firm| firm == side.firm)) {
            let account = if by_firm { Account(0) } else { side.account };
            let firm = side.firm;
            let symbol = trade.symbol;
            self.firms.insert(firm.0, (trade.cursor(), trade.firm_names[nth]));
            let new = || Position { firm, account, symbol, sums: Default::default() };
            if let Some(row) = self.row(key([firm.0, account.0, symbol.0]), unit, new) {
                row.sums[nth].add(trade)?;
            }
        }
        Some(())
    }

    /// A distinct name for each firm's id, because no column has that id. Of the firms with one
    /// name, the last to trade keeps it, and the others become `NAME (id:ID)`.
    fn firm_names(&self) -> BTreeMap<u32, String> {
        let mut firms: Vec<_> =
            self.firms.iter().map(|(id, (at, name))| (Reverse(*at), *id, name.as_str())).collect();
        firms.sort_unstable();
        let mut names = BTreeMap::new();
        let mut taken = BTreeSet::new();
        for (_, id, name) in firms {
            let mut name = name.to_owned();
            while !taken.insert(name.clone()) {
                name = format!("{name} (id:{id})");
            }
            names.insert(id, name);
        }
        names
    }

    /// The positions as rows of text; `None` if a net position does not fit 128 bits.
    pub fn text(&self, format: RowFormat) -> Option<String> {
        let mut rows = Rows::new(format, POSITION_COLUMNS);
        let firms = self.firm_names();
        for (unit, position) in self.rows.values().flatten() {
            let Position { firm, account, symbol, sums: [bought, sold] } = position;
            rows.row(&[
                Name(firms[&firm.0].as_str()),
                Cell::account(account),
                Name(self.symbols[&symbol.0].as_str()),
                Plain(&bought.qty),
                Plain(&sold.qty),
                Plain(&bought.qty.minus(sold.qty)?),
                Plain(&bought.value),
                Plain(&sold.value),
                Plain(symbol),
                Name(unit.currency.as_str()),
                unit.split_cell(),
            ]);
        }
        Some(rows.text)
    }
}

pub struct Summary {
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
    pub fn add(&mut self, trade: &Trade) -> Option<()> {
        let Trade { day, symbol, symbol_name: name, price, .. } = *trade;
        let unit = self.unit_of(trade)?;
        let new =
            || Summary { day, symbol, name, prices: [price; 4], sum: Sum::default(), trades: 0 };
        let Some(row) = self.row(key([0, day.0.into(), symbol.0]), unit, new) else {
            return Some(());
        };
        let [open, high, low, _] = row.prices;
        row.name = name;
        row.prices = [open, high.max(price), low.min(price), price];
        row.trades += 1;
        row.sum.add(trade)
    }

    pub fn text(&self, format: RowFormat) -> String {
        let mut rows = Rows::new(format, SUMMARY_COLUMNS);
        for (unit, summary) in self.rows.values().flatten() {
            let Summary { day, symbol, name, prices, sum, trades } = summary;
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
                Name(unit.currency.as_str()),
                unit.split_cell(),
            ]);
        }
        rows.text
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::{Index, Nanos, Qty, SplitEntry, TrdMatchId};
    use zerocopy::TryFromBytes;

    #[test]
    fn trades_on_either_side_of_a_split_have_rows_of_their_own() {
        let split = |after_trade, new, old| SplitEntry {
            index: Index(1),
            time: Nanos(1),
            after_trade: TrdMatchId(after_trade),
            new,
            old,
            key: gavel_types::Name::default(),
        };
        let mut splits = Splits::default();
        splits.insert(SymbolId(0), &[split(1, 4, 1), split(2, 3, 2), split(3, 2, 3)]);
        let mut trade = Trade::try_read_from_bytes(&[0; size_of::<Trade>()]).ok().unwrap();
        let mut summaries = Page::<Summary>::new(0, 1, splits);
        for (id, qty) in (1..).zip([100, 400, 600, 40]) {
            trade.id = TrdMatchId(id);
            trade.qty = Qty(qty);
            summaries.add(&trade).unwrap();
        }
        let text = summaries.text(RowFormat::Csv);
        let rows = text.lines().map(|line| Vec::from_iter(line.split(',')));
        let shown: Vec<_> = rows.map(|row| format!("{} {}", row[6], row[11])).collect();
        assert_eq!(shown, ["volume split_since", "100 4-for-1", "440 ", "600 2-for-3"]);
    }

    #[test]
    fn a_firm_or_an_instrument_has_one_name_on_all_pages_and_no_two_firms_share_one() {
        let mut trade = Trade::try_read_from_bytes(&[0; size_of::<Trade>()]).ok().unwrap();
        let mut positions = Page::<Position>::new(0, 3, Splits::default());
        for (symbol, name, buyer, firms) in
            [(1, "OLD", 1, ["a", "b"]), (2, "X", 3, ["a", "b"]), (1, "NEW", 3, ["a", "c"])]
        {
            trade.symbol = SymbolId(symbol);
            trade.symbol_name = gavel_types::Name::cut(name);
            (trade.sides[0].firm, trade.sides[1].firm) = (FirmId(buyer), FirmId(2));
            trade.firm_names = firms.map(gavel_types::Name::cut);
            trade.nth += 1;
            positions.add(&trade, None, true).unwrap();
        }
        let text = positions.text(RowFormat::Csv).unwrap();
        for row in ["\n\"a (id:1)\",,NEW,", "\nc,,NEW,", "\nc,,X,"] {
            assert!(text.contains(row), "{text}");
        }
    }

    #[test]
    fn pages_have_every_row_once_with_its_whole_sum() {
        let mut from = Some(0);
        let mut all = Vec::new();
        while let Some(first) = from {
            let mut page = Page::new(first, 4, Splits::default());
            let unit = Unit { currency: gavel_types::Name::default(), split_since: Ratio::ONE };
            for key in (0..110).map(|n| n * 7 % 11) {
                if let Some(count) = page.row(key, unit, || 0) {
                    *count += 1;
                }
            }
            from = page.next;
            all.extend(page.rows.into_iter().map(|(key, rows)| (key, rows[0].1)));
        }
        assert_eq!(all, (0..11).map(|key| (key, 10)).collect::<Vec<_>>());
    }
}
