//! The market for the status page and `gavel top`: prices, volumes, a book's depth, firms' limits.
//!
//! Invariants: everything is read from the shadow and the trade store, so it costs the hot threads
//! nothing, and needs no other node. Volumes are counted only while somebody asks for them.
//! Limits: [`POSITIONS_SHOWN_MAX`].

mod interruptions;
mod page;

use crate::admin::service::Service;
use crate::observe::api_conversions::position_max;
use gavel_api::Problem;
use gavel_api::model::{Depth, Exposure, FirmExposure, FirmPosition, ListQuery, Quote};
use gavel_book::{Book, CountedPosition, Holder};
use gavel_contract::VenueMachine;
use gavel_pipeline::trades::SymbolNames;
use gavel_session::Sessioned;
use gavel_types::{FirmId, MdLevel, Price, Qty, Side, SymbolId, Table};
use gavel_venue::Amount;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Most positions shown for a firm.
const POSITIONS_SHOWN_MAX: usize = 3;
/// Price levels shown of each side of a book.
const DEPTH_LEVELS: usize = 10;
const NO_LEVEL: MdLevel = MdLevel { price: Price(0), qty: Qty(0) };

impl Service {
    pub(in crate::admin) fn read_exposure(&self, query: &ListQuery) -> Result<Exposure, Problem> {
        let names = Arc::clone(&self.symbol_names);
        let (index, mut firms) =
            self.reader.committed(move |machine| (machine.applied(), firms(machine, &names)))?;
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

fn depth(machine: &Sessioned<Book>, names: &SymbolNames, symbol: SymbolId) -> Depth {
    let [bids, asks] = [Side::Buy, Side::Sell].map(|side| {
        let mut levels = [NO_LEVEL; DEPTH_LEVELS];
        let count = machine.machine().depth(symbol, side, &mut levels).unwrap_or(0);
        levels[..count].iter().map(|level| quote(level, scale(machine, symbol))).collect()
    });
    Depth { name: names.of(machine, symbol).as_str().into(), bids, asks }
}

/// The largest size that a position can reach if all its buy orders, or all its sell orders, fill.
fn reach(CountedPosition { net, open: [buys, sells], .. }: &CountedPosition) -> u128 {
    (net + i128::from(*buys)).max(i128::from(*sells) - net).unsigned_abs()
}

/// Each firm's use of its limits, and its largest positions. Firms that have left are omitted.
fn firms(machine: &Sessioned<Book>, names: &SymbolNames) -> Vec<FirmExposure> {
    let book = machine.machine();
    let reference_data = machine.reference_data();
    let mut held = BTreeMap::<FirmId, Vec<CountedPosition>>::new();
    for position in book.counted_positions() {
        if let Holder::Firm(firm) = position.holder
            && reach(&position) > 0
        {
            held.entry(firm).or_default().push(position);
        }
    }
    let exposure = |firm: FirmId| {
        let entry = reference_data.firm(firm).filter(|entry| !entry.has_left)?;
        let (controls, orders) = book.firm_controls(firm);
        let limits = controls.limits;
        let mut held = held.remove(&firm).unwrap_or_default();
        let ratio = |used: u128, most: u64| (most > 0).then(|| used as f64 / most as f64);
        let positions_total = held.len();
        let used = |it: &CountedPosition| ratio(reach(it), position_max(book, firm, it.symbol));
        // Ratios are not negative, so their bits sort as they do.
        held.sort_by_cached_key(|it| (Reverse((used(it).map(f64::to_bits), reach(it))), it.symbol));
        let shown = held.iter().take(POSITIONS_SHOWN_MAX).map(
            |&CountedPosition { symbol, net, .. }| {
                let scale = scale(machine, symbol);
                let most = position_max(book, firm, symbol);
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
    reference_data.ids(Table::Firm).map(|id| FirmId(id as u32)).filter_map(exposure).collect()
}
