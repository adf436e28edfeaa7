//! The market in `gavel top`: the busiest instruments, one book, and the firms nearest their
//! limits.

use super::screen::Line;
use crate::admin_api::answer::parse;
use crate::admin_api::client::Node;
use crate::admin_api::print::table;
use crossterm::style::Stylize;
use gavel_api::model::{Depth, Exposure, FirmExposure, Market, MarketLine, Quote};
use gavel_text::printable;
use serde::de::DeserializeOwned;

const INSTRUMENTS_SHOWN: usize = 8;
const FIRMS_SHOWN: usize = 5;
const LEVELS_SHOWN: usize = 5;
/// Most characters of a name, so that a row fits 80 columns.
const NAME_CHARS_MAX: usize = 16;

/// The screen's lines about the market, with the book of the instrument in row `chosen`. If there
/// is no such row, `chosen` is set to the last row.
pub(super) fn lines(node: &Node, chosen: &mut usize) -> Vec<Line> {
    let offset = *chosen / INSTRUMENTS_SHOWN * INSTRUMENTS_SHOWN;
    let market: Market =
        match read(node, &format!("market?limit={INSTRUMENTS_SHOWN}&offset={offset}")) {
            Ok(market) => market,
            Err(line) => return vec![line],
        };
    *chosen = (*chosen).min(market.total.saturating_sub(1));
    let mut lines = instruments(&market, offset);
    if let Some(line) = chosen.checked_sub(offset).and_then(|at| market.instruments.get(at)) {
        let with_depth = read::<Market>(node, &format!("market?limit=1&depth_of=id:{}", line.id));
        lines.extend(
            with_depth
                .map_or_else(|line| vec![line], |it| it.depth.iter().flat_map(book).collect()),
        );
    }
    let exposure = read(node, &format!("exposure?limit={FIRMS_SHOWN}"));
    lines.extend(exposure.map_or_else(|line| vec![line], |exposure| firms(&exposure)));
    lines
}

/// Reads a document from the admin API. The error is a line of text for the screen.
fn read<T: DeserializeOwned>(node: &Node, path: &str) -> Result<T, Line> {
    let document = node.read(path).and_then(|answer| Ok(parse(&answer)?));
    let what = if path.starts_with("market") { "The market is" } else { "Firms are" };
    document.map_err(|error| printable(&format!("{what} not shown: {error:#}")).dim())
}

fn section(head: &str, rows: impl Iterator<Item = Vec<String>>) -> Vec<Line> {
    let lines = table(head, rows).into_iter().enumerate();
    lines.map(|(nth, line)| if nth == 0 { line.reverse() } else { line.stylize() }).collect()
}

fn short(name: &str) -> String {
    let name = printable(name);
    match name.char_indices().nth(NAME_CHARS_MAX) {
        Some(_) => name.chars().take(NAME_CHARS_MAX - 1).chain(['…']).collect(),
        None => name,
    }
}

fn instruments(market: &Market, offset: usize) -> Vec<Line> {
    let price = |quote: &Option<Quote>| quote.as_ref().map_or("-".into(), |it| it.price.clone());
    let row = |line: &MarketLine| {
        let state = match (line.killed, line.listing.as_str()) {
            (true, _) => "KILLED",
            (_, "listed") if line.phase == "halt" => "HALT",
            (_, "listed") => &line.phase,
            (_, listing) => listing,
        };
        let name = short(&line.name);
        let last = line.last.clone().unwrap_or("-".into());
        vec![name, state.into(), price(&line.bid), price(&line.ask), last, line.volume.clone()]
    };
    let mut lines =
        section("INSTRUMENT PHASE BID ASK LAST VOLUME", market.instruments.iter().map(row));
    if market.total > INSTRUMENTS_SHOWN {
        let last = offset + market.instruments.len();
        lines.push(format!("{} to {last} of {} instruments", offset + 1, market.total).dim());
    }
    if !market.volumes_complete {
        lines.push(String::from("This node has not counted all of the day's trades.").dim());
    }
    lines
}

fn book(depth: &Depth) -> Vec<Line> {
    let levels = depth.bids.len().max(depth.asks.len()).clamp(1, LEVELS_SHOWN);
    let row = |at: usize| {
        let cells = |side: &[Quote]| {
            side.get(at)
                .map_or(["-", "-"].map(String::from), |it| [it.price.clone(), it.qty.clone()])
        };
        let [bid, bid_qty] = cells(&depth.bids);
        let [ask, ask_qty] = cells(&depth.asks);
        vec![if at == 0 { short(&depth.name) } else { String::new() }, bid_qty, bid, ask, ask_qty]
    };
    section("BOOK QTY BID ASK QTY", (0..levels).map(row))
}

fn firms(exposure: &Exposure) -> Vec<Line> {
    if exposure.firms.is_empty() {
        return Vec::new();
    }
    let of = |most: Option<String>| most.map(|most| format!(" of {most}")).unwrap_or_default();
    let row = |firm: &FirmExposure| {
        let state = if firm.killed {
            "KILLED"
        } else if firm.stopped {
            "STOPPED"
        } else {
            "trading"
        };
        let most = of(firm.orders_max.map(|most| most.to_string()));
        let orders = firm.orders.map_or("-".into(), |orders| format!("{orders}{most}"));
        let position = firm.positions.first().map_or("-".into(), |it| {
            format!("{} {}{}", short(&it.symbol), it.net, of(it.max.clone()))
        });
        vec![
            short(&firm.name),
            state.into(),
            format!("{:.0}%", 100.0 * firm.used_ratio),
            orders,
            position,
        ]
    };
    section("FIRM STATE USED ORDERS POSITION", exposure.firms.iter().map(row))
}
