//! Counts each instrument's volume of the day, a part of the trade store at a time.

use super::Amount;
use super::selection::{Days, Selection, Store};
use gavel_pipeline::trades::Cursor;
use gavel_types::{Index, SymbolId, TradingDay};
use std::collections::BTreeMap;
use std::ops::ControlFlow::Continue;

/// Most chunks of trades that one request adds to the volumes.
const COUNT_CHUNKS_MAX: usize = 1_024;

/// Each instrument's volume of its newest trading day, up to a cursor.
#[derive(Default)]
pub(crate) struct Volumes {
    cursor: Option<Cursor>,
    pub(crate) by_symbol: BTreeMap<SymbolId, Volume>,
    /// The latest day of which trades were missing.
    short_day: Option<TradingDay>,
}

#[derive(Clone, Copy, Default)]
pub(crate) struct Volume {
    pub(crate) day: TradingDay,
    pub(crate) qty: Amount,
    pub(crate) trades: u64,
}

impl Volumes {
    /// Adds new trades and busts up to record `until`. False if the day's volumes are incomplete.
    pub(crate) fn count(&mut self, store: &mut Store, days: Days, until: Index) -> bool {
        let oldest = match &days {
            Days::Current(days) => days.values().min().copied(),
            Days::All | Days::On(_) => None,
        };
        let (after, has_bust_rows) = (self.cursor.unwrap_or(Cursor::START), true);
        let selection =
            Selection { days, symbol: None, firm: None, after, until, has_bust_rows, days_back: 1 };
        let scanned = selection.scan(store, COUNT_CHUNKS_MAX, |trade, is_bust| {
            let volume = self.by_symbol.entry(trade.symbol).or_default();
            if volume.day < trade.day {
                *volume = Volume { day: trade.day, ..Volume::default() };
            }
            let qty = Amount::new(trade.qty.0, trade.qty_scale);
            let counted = match is_bust {
                true => volume.qty.minus(qty).zip(volume.trades.checked_sub(1)),
                false => volume.qty.plus(qty).zip(Some(volume.trades + 1)),
            };
            match counted {
                Some(counted) => (volume.qty, volume.trades) = counted,
                None => self.short_day = self.short_day.max(Some(trade.day)),
            }
            Continue(())
        });
        self.cursor = Some(scanned.cursor);
        self.short_day = scanned.missing.iter().map(|it| it.gap.days[1]).max().max(self.short_day);
        scanned.is_finished && (self.short_day.is_none() || self.short_day < oldest)
    }
}
