//! Follows each instrument's volume, chart and latest trades of the day, a part of the trade store
//! at a time.
//!
//! Invariants: a volume and a chart begin anew at a split, so they never mix units.
//! Limits: `LATEST_MAX` trades and `POINTS_MAX` points for an instrument.

use super::splits::Splits;
use super::trade_store_scan::{Days, Selection, Store};
use gavel_pipeline::trades::{Cursor, Trade};
use gavel_types::{Index, Nanos, Price, Qty, Side, SymbolId, TradingDay, TrdMatchId};
use gavel_venue::Amount;
use std::collections::{BTreeMap, VecDeque};
use std::ops::ControlFlow::Continue;

/// Most chunks of trades that one request adds to the volumes.
const COUNT_CHUNKS_MAX: usize = 1_024;
/// Most latest trades that are kept of the venue, and of each instrument.
const LATEST_MAX: usize = 8;
/// A chart with this many points is thinned to the extremes of [`PERIODS`] equal periods.
const POINTS_MAX: usize = 128;
const PERIODS: u64 = 40;

/// Each instrument's volume of its newest trading day, up to a cursor.
#[derive(Default)]
pub struct Volumes {
    cursor: Option<Cursor>,
    pub by_symbol: BTreeMap<SymbolId, Volume>,
    /// The latest trades of all instruments, newest first.
    pub latest: VecDeque<Print>,
    /// The latest day of which trades were missing.
    short_day: Option<TradingDay>,
}

#[derive(Default)]
pub struct Volume {
    pub day: TradingDay,
    /// The last trade before the instrument's newest split.
    split_after: Option<TrdMatchId>,
    pub qty: Amount,
    pub trades: u64,
    /// Some of the trades that stand, oldest first.
    pub chart: Vec<Point>,
    pub latest: VecDeque<Print>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Point {
    pub id: TrdMatchId,
    pub time: Nanos,
    pub price: Price,
}

/// What is public of a trade.
#[derive(Clone, Copy)]
pub struct Print {
    pub point: Point,
    pub symbol: SymbolId,
    day: TradingDay,
    pub qty: Qty,
    pub qty_scale: u8,
    pub aggressor: Option<Side>,
    pub is_busted: bool,
}

impl Print {
    fn of(trade: &Trade, is_busted: bool) -> Self {
        let Trade { id, time, price, symbol, day, qty, qty_scale, .. } = *trade;
        let point = Point { id, time, price };
        let aggressor = trade.aggressor();
        Self { point, symbol, day, qty, qty_scale, aggressor, is_busted }
    }

    fn list_in(self, latest: &mut VecDeque<Self>) {
        if self.is_busted {
            latest.iter_mut().for_each(|it| it.is_busted |= it.point.id == self.point.id);
        } else {
            latest.truncate(LATEST_MAX - 1);
            latest.push_front(self);
        }
    }

    fn draw_in(self, chart: &mut Vec<Point>) {
        if self.is_busted {
            return chart.retain(|it| it.id != self.point.id);
        }
        if chart.len() == POINTS_MAX {
            let first = chart[0];
            let last = chart[POINTS_MAX - 1];
            let period_ns = last.time.since(first.time) / PERIODS + 1;
            let period = |it: &Point| it.time.since(first.time) / period_ns;
            let mut kept = Vec::with_capacity(POINTS_MAX);
            for points in chart.chunk_by(|a, b| period(a) == period(b)) {
                let low = points.iter().min_by_key(|it| it.price);
                let high = points.iter().max_by_key(|it| it.price);
                let wanted = [Some(&first), low, high, Some(&last)];
                kept.extend(points.iter().filter(|it| wanted.contains(&Some(it))).copied());
            }
            *chart = kept;
        }
        chart.push(self.point);
    }
}

impl Volumes {
    /// Adds new trades and busts up to record `until`. False if the day's volumes are incomplete.
    pub fn count(&mut self, store: &mut Store, days: Days, splits: &Splits, until: Index) -> bool {
        let oldest = match &days {
            Days::Current(days) => {
                self.by_symbol.retain(|symbol, _| days.contains_key(symbol));
                // The bust of an earlier day is not read, so its trade must not stay listed.
                self.latest.retain(|it| days.get(&it.symbol).is_some_and(|day| it.day >= *day));
                days.values().min().copied()
            }
            Days::All | Days::On(_) => None,
        };
        for (symbol, after_trade) in splits.newest() {
            let volume = self.by_symbol.entry(symbol).or_default();
            let split_after = Some(after_trade);
            if volume.split_after < split_after {
                let latest = std::mem::take(&mut volume.latest);
                *volume = Volume { day: volume.day, split_after, latest, ..Volume::default() };
            }
        }
        let after = self.cursor.unwrap_or(Cursor::START);
        let has_bust_rows = true;
        let selection =
            Selection { days, symbol: None, firm: None, after, until, has_bust_rows, days_back: 1 };
        let scanned = selection.scan(store, COUNT_CHUNKS_MAX, |trade, is_bust| {
            let print = Print::of(trade, is_bust);
            print.list_in(&mut self.latest);
            let volume = self.by_symbol.entry(trade.symbol).or_default();
            if volume.day < trade.day {
                *volume =
                    Volume { day: trade.day, split_after: volume.split_after, ..Volume::default() };
            }
            print.list_in(&mut volume.latest);
            if Some(trade.id) <= volume.split_after {
                return Continue(());
            }
            print.draw_in(&mut volume.chart);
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
