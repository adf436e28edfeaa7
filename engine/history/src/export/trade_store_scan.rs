//! Finds the trades that a reader wants in a store.
//!
//! Invariants: a scan reads only the *chunks* (batches of stored trades) that may hold a wanted
//! trade. Wanted trades that the store lacks are always reported as [`Missing`].

use super::date;
use gavel_io::file_store::DataFiles;
use gavel_io::zstd_codec::Zstd;
use gavel_pipeline::trades::{Cursor, Filter, Gap, StoredTrades, Trade};
use gavel_types::{FirmId, Index, SymbolId, TradingDay};
use std::collections::BTreeMap;
use std::fmt;
use std::ops::{ControlFlow, RangeInclusive};

#[derive(Clone, Debug)]
pub enum Days {
    All,
    On(TradingDay),
    /// Each instrument's current trading day.
    Current(BTreeMap<SymbolId, TradingDay>),
}

impl Days {
    pub fn range(&self) -> RangeInclusive<TradingDay> {
        let first = TradingDay(0);
        let last = TradingDay(u16::MAX);
        match self {
            Self::All => first..=last,
            Self::On(day) => *day..=*day,
            Self::Current(days) => days.values().min().copied().unwrap_or(last)..=last,
        }
    }
}

#[derive(Clone, Debug)]
pub struct Selection {
    pub days: Days,
    pub symbol: Option<SymbolId>,
    pub firm: Option<FirmId>,
    pub after: Cursor,
    /// Trades and busts that were logged after this record are ignored.
    pub until: Index,
    /// If true, each bust gets a row of its own, and the busted trade's row is not marked.
    pub has_bust_rows: bool,
    /// By how many days the day of a trade or a bust may precede that of an earlier trade.
    pub days_back: u16,
}

/// Trades that a selection may include, and that the store lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Missing {
    pub gap: Gap,
    /// Why the stored trades cannot be read; `None` if they are absent, not damaged.
    pub damage: Option<String>,
}

/// How a scan ended.
#[derive(Debug)]
pub struct Scanned {
    /// Every wanted row up to here was visited.
    pub cursor: Cursor,
    pub is_finished: bool,
    pub missing: Vec<Missing>,
}

/// A node's trade store, and the ports to its files.
pub struct Store {
    pub stored: StoredTrades,
    pub files: DataFiles,
    pub codec: Zstd,
}

impl Selection {
    pub(crate) fn wants(&self, row: &Trade) -> bool {
        let is_of_day = match &self.days {
            Days::All => true,
            Days::On(day) => row.day == *day,
            // Trades of a later day are wanted too, because this node's clock may be behind the
            // primary's. An instrument that has left the reference data is given the earliest
            // current day, so that none of its trades is left out where calendars differ.
            Days::Current(days) => days
                .get(&row.symbol)
                .or_else(|| days.values().min())
                .is_some_and(|day| row.day >= *day),
        };
        is_of_day
            && row.transfer == 0
            && (row.cursor() > self.after && row.index <= self.until)
            && (self.has_bust_rows || !row.is_bust)
            && self.symbol.is_none_or(|symbol| symbol == row.symbol)
            && self.firm.is_none_or(|firm| row.sides.iter().any(|side| side.firm == firm))
    }

    /// Calls `visit` with each wanted row and whether it is busted, until `visit` breaks or
    /// `chunks_max` chunks have been read.
    pub fn scan(
        &self,
        store: &mut Store,
        chunks_max: usize,
        mut visit: impl FnMut(&Trade, bool) -> ControlFlow<()>,
    ) -> Scanned {
        self.scan_with_origin(store, chunks_max, |row, is_busted, _| visit(row, is_busted))
    }

    /// As [`Self::scan`]. `visit` also gets the record that made the trade, even for a bust's row.
    pub fn scan_with_origin(
        &self,
        Store { stored, files, codec }: &mut Store,
        chunks_max: usize,
        mut visit: impl FnMut(&Trade, bool, Index) -> ControlFlow<()>,
    ) -> Scanned {
        let days = self.days.range();
        let end = Cursor::end_of(self.until);
        let mut wanted = Filter::default();
        self.symbol.inspect(|symbol| wanted.add_symbol(*symbol));
        self.firm.inspect(|firm| wanted.add_firm(*firm));
        let matters = |gap: &Gap| {
            let first = TradingDay(gap.days[0].0.saturating_sub(self.days_back));
            gap.from < end && first <= *days.end() && *days.start() <= gap.days[1]
        };
        let gaps = stored.gaps(self.after).into_iter().filter(matters);
        let mut missing: Vec<_> = gaps.map(|gap| Missing { gap, damage: None }).collect();
        let pieces = stored.pieces(self.after).take_while(|piece| piece.extent().from < end);
        for (nth, piece) in pieces.filter(|piece| piece.may_have(&days, &wanted)).enumerate() {
            if nth == chunks_max {
                return Scanned { cursor: piece.extent().from, is_finished: false, missing };
            }
            let rows = piece.read(files, codec).unwrap_or_else(|why| {
                missing.push(Missing { gap: piece.extent(), damage: Some(why) });
                Vec::new()
            });
            for row in rows.iter().filter(|row| self.wants(row)) {
                let flow = if row.is_bust {
                    // A bust's entry lacks the aggressor and the names at the time, so take the
                    // original trade.
                    let trade = stored.find(row.id, files, codec).ok().flatten().unwrap_or(*row);
                    visit(&Trade { index: row.index, nth: row.nth, ..trade }, true, trade.index)
                } else {
                    let bust = stored.busted_by(row.id).filter(|_| !self.has_bust_rows);
                    visit(row, bust.is_some_and(|index| index <= self.until), row.index)
                };
                if flow.is_break() {
                    return Scanned { cursor: row.cursor(), is_finished: false, missing };
                }
            }
        }
        Scanned { cursor: end.max(self.after), is_finished: true, missing }
    }
}

impl fmt::Display for Missing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Gap { from, to, ids, days } = &self.gap;
        match ids.is_empty() {
            true => write!(f, "busts or transfers")?,
            false => write!(f, "trades {} to {}", ids.start(), ids.end())?,
        }
        write!(f, " (cursors {from} to {to}, days up to {})", date(days[1]))?;
        self.damage.iter().try_for_each(|why| write!(f, ": {why}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use zerocopy::TryFromBytes;

    #[test]
    fn a_former_instrument_keeps_its_trades_while_any_calendar_is_on_their_day() {
        let days = [(SymbolId(1), TradingDay(8)), (SymbolId(2), TradingDay(7))];
        let selection = Selection {
            days: Days::Current(days.into()),
            symbol: None,
            firm: None,
            after: Cursor::START,
            until: Index(1),
            has_bust_rows: false,
            days_back: 1,
        };
        let blank = Trade::try_read_from_bytes(&[0; size_of::<Trade>()]).ok().unwrap();
        let of =
            |day| Trade { index: Index(1), symbol: SymbolId(3), day: TradingDay(day), ..blank };
        assert_eq!([6, 7].map(|day| selection.wants(&of(day))), [false, true]);
    }
}
