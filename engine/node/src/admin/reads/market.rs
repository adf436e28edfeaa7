//! The market for the status page and `gavel top`: prices, volumes, a book's depth, firms' limits.
//!
//! Invariants: everything is read from the shadow and the trade store, so it costs the hot threads
//! nothing, and needs no other node. Volumes are counted only while somebody asks for them.
//! Limits: [`POSITIONS_SHOWN_MAX`].

use crate::admin::service::Service;
use crate::history::Amount;
use crate::history::request::{current_days, find_symbol};
use crate::history::selection::Days;
use crate::history::volumes::Volume;
use crate::observe::values::position_max;
use gavel_api::model::{
    Depth, Exposure, FirmExposure, FirmPosition, ListQuery, Market, MarketLine, Quote,
};
use gavel_api::{Problem, lock};
use gavel_book::{Book, CountedPosition, Holder, SymbolSummary};
use gavel_contract::{Clock, OrderMachine};
use gavel_pipeline::trades::SymbolNames;
use gavel_session::Sessioned;
use gavel_types::{
    FirmId, Listing, MdLevel, Name, Price, Qty, Side, SymbolId, Table, TradingPhase,
};
use gavel_venue::snake_case;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Most positions shown for a firm.
const POSITIONS_SHOWN_MAX: usize = 3;
/// Price levels shown of each side of a book.
const DEPTH_LEVELS: usize = 10;
const NO_LEVEL: MdLevel = MdLevel { price: Price(0), qty: Qty(0) };

/// The figures of one instrument, as copied on the shadow's thread. The caller's thread formats
/// them.
struct Line {
    summary: SymbolSummary,
    name: Name<64>,
    listing: Listing,
    scale: u8,
    /// The best bid and the best ask.
    best: [Option<MdLevel>; 2],
    last: Option<Price>,
}

impl Service {
    pub(in crate::admin) fn read_market(&self, query: &ListQuery) -> Result<Market, Problem> {
        let (now, names) = (self.clock.now().utc, Arc::clone(&self.symbol_names));
        let depth_of = query.depth_of.clone();
        let (index, mut lines, days, depth, stored) =
            self.registrar.ask_with_trades(move |machine, stored| {
                let lines: Vec<_> = (0..).map_while(|nth| line(machine, &names, nth)).collect();
                let depth = depth_of.map(|name| depth(machine, &names, &name)).transpose();
                (machine.applied(), lines, current_days(machine, None, now), depth, stored.cloned())
            })?;
        let mut volumes = lock(&self.volumes);
        let store = self.trade_store(stored);
        let volumes_complete =
            store.is_ok_and(|mut it| volumes.count(&mut it, days.clone(), index));
        let volume = |line: &Line| {
            let symbol = line.summary.symbol;
            let is_current =
                |it: &&Volume| matches!(&days, Days::Current(all) if it.day >= all[&symbol]);
            volumes.by_symbol.get(&symbol).filter(is_current).copied().unwrap_or_default()
        };
        lines.retain(|line| query.matches(line.name.as_str()));
        lines.sort_by_cached_key(|line| {
            let is_halted = line.summary.phase == TradingPhase::Halt;
            (line.listing.code(), !is_halted, Reverse(volume(line).trades), line.name.0)
        });
        let page = lines.iter().skip(query.offset).take(query.limit);
        let instruments = page.map(|line| line.shown(volume(line))).collect();
        Ok(Market {
            index: index.0,
            total: lines.len(),
            instruments,
            volumes_complete,
            depth: depth?,
        })
    }

    pub(in crate::admin) fn read_exposure(&self, query: &ListQuery) -> Result<Exposure, Problem> {
        let names = Arc::clone(&self.symbol_names);
        let (index, mut firms) =
            self.registrar.ask(move |machine| (machine.applied(), firms(machine, &names)))?;
        firms.retain(|firm| query.matches(&firm.name));
        let is_blocked = |firm: &FirmExposure| firm.killed || firm.stopped;
        firms.sort_by(|a, b| {
            let blocked_first = is_blocked(b).cmp(&is_blocked(a));
            blocked_first.then(b.used_ratio.total_cmp(&a.used_ratio)).then(a.name.cmp(&b.name))
        });
        let total = firms.len();
        let firms = firms.into_iter().skip(query.offset).take(query.limit).collect();
        Ok(Exposure { index: index.0, total, firms })
    }
}

fn scale(machine: &Sessioned<Book>, symbol: SymbolId) -> u8 {
    machine.machine().symbol_state(symbol).map_or(0, |state| state.definition.qty_scale)
}

fn quote(level: &MdLevel, scale: u8) -> Quote {
    let qty = Amount::new(level.qty.0, scale).to_string();
    Quote { price: level.price.decimal().to_string(), qty }
}

fn line(machine: &Sessioned<Book>, names: &SymbolNames, nth: usize) -> Option<Line> {
    let book = machine.machine();
    let summary = book.symbol_summary(nth)?;
    let symbol = summary.symbol;
    let best = [Side::Buy, Side::Sell].map(|side| {
        let mut top = [NO_LEVEL];
        (book.depth(symbol, side, &mut top) == Some(1)).then_some(top[0])
    });
    let (name, listing) = (names.of(machine, symbol), machine.register().listing(symbol));
    Some(Line {
        summary,
        name,
        listing,
        scale: scale(machine, symbol),
        best,
        last: book.last_price(symbol),
    })
}

impl Line {
    fn shown(&self, volume: Volume) -> MarketLine {
        let [bid, ask] = self.best.map(|level| level.map(|level| quote(&level, self.scale)));
        MarketLine {
            id: self.summary.symbol.0,
            name: self.name.as_str().into(),
            phase: snake_case(&self.summary.phase),
            listing: snake_case(&self.listing),
            killed: self.summary.is_killed,
            bid,
            ask,
            last: self.last.map(|price| price.decimal().to_string()),
            volume: volume.qty.to_string(),
            trades: volume.trades,
        }
    }
}

fn depth(machine: &Sessioned<Book>, names: &SymbolNames, name: &str) -> Result<Depth, Problem> {
    let symbol = find_symbol(machine, names, name)?;
    let [bids, asks] = [Side::Buy, Side::Sell].map(|side| {
        let mut levels = [NO_LEVEL; DEPTH_LEVELS];
        let count = machine.machine().depth(symbol, side, &mut levels).unwrap_or(0);
        levels[..count].iter().map(|level| quote(level, scale(machine, symbol))).collect()
    });
    Ok(Depth { name: names.of(machine, symbol).as_str().into(), bids, asks })
}

/// The largest size that a position can reach if all its buy orders, or all its sell orders, fill.
fn reach(CountedPosition { net, open: [buys, sells], .. }: &CountedPosition) -> u128 {
    (net + i128::from(*buys)).max(i128::from(*sells) - net).unsigned_abs()
}

/// Each firm's use of its limits, and its largest positions. Firms that have left are omitted.
fn firms(machine: &Sessioned<Book>, names: &SymbolNames) -> Vec<FirmExposure> {
    let (book, register) = (machine.machine(), machine.register());
    let mut held = BTreeMap::<FirmId, Vec<CountedPosition>>::new();
    for position in book.counted_positions() {
        if let Holder::Firm(firm) = position.holder
            && reach(&position) > 0
        {
            held.entry(firm).or_default().push(position);
        }
    }
    let exposure = |firm: FirmId| {
        let entry = register.firm(firm).filter(|entry| !entry.has_left)?;
        let (controls, orders) = book.firm_controls(firm);
        let (limits, mut held) = (controls.limits, held.remove(&firm).unwrap_or_default());
        let ratio = |used: u128, most: u64| (most > 0).then(|| used as f64 / most as f64);
        let positions_total = held.len();
        let used = |it: &CountedPosition| ratio(reach(it), position_max(book, firm, it.symbol));
        // Ratios are not negative, so their bits sort as they do.
        held.sort_by_cached_key(|it| (Reverse((used(it).map(f64::to_bits), reach(it))), it.symbol));
        let shown = held.iter().take(POSITIONS_SHOWN_MAX).map(
            |&CountedPosition { symbol, net, .. }| {
                let (scale, most) = (scale(machine, symbol), position_max(book, firm, symbol));
                FirmPosition {
                    symbol: names.of(machine, symbol).as_str().into(),
                    net: Amount::new(net, scale).to_string(),
                    max: (most > 0).then(|| Amount::new(most, scale).to_string()),
                }
            },
        );
        let of_orders = ratio(orders.unwrap_or(0).into(), limits.orders_max.into());
        let of_position = held.first().and_then(used);
        Some(FirmExposure {
            name: entry.name.as_str().into(),
            killed: controls.is_killed,
            stopped: controls.is_stopped,
            orders,
            orders_max: (limits.orders_max > 0).then_some(limits.orders_max),
            positions: shown.collect(),
            positions_total,
            used_ratio: of_orders.unwrap_or(0.0).max(of_position.unwrap_or(0.0)),
        })
    };
    register.ids(Table::Firm).map(|id| FirmId(id as u32)).filter_map(exposure).collect()
}
