//! Benchmark rows for tick tables, contracts, splits, auction orders and volatility auctions.

use super::books::change_large;
use super::requests::{crossing, print};
use crate::venue::{LARGE, Market, QTY, SPREAD_CENTS, Used, Venue, enter};
use anyhow::{Result, ensure};
use gavel_client::Order;
use gavel_types::Side;
use gavel_types::TradingPhase::{Closed, ClosingAuction, Continuous};
use serde_json::{Value, json};
use std::time::{Duration, UNIX_EPOCH};

/// How far in the future [`expiry`] sets the contract's end.
const EXPIRY_LEAD: Duration = Duration::from_secs(2);
/// A volatility auction lasts a second, and another for each so many orders of its instrument.
const CALL_ORDERS_PER_S: u64 = 100_000;

pub(super) fn finer_ticks(venue: &mut Venue) -> Result<f64> {
    let (figure, cancelled) = change_ticks(venue, ["0.005", "0.01"])?;
    ensure!(cancelled == 0, "{cancelled} orders were cancelled");
    Ok(figure)
}

pub(super) fn coarser_ticks(venue: &mut Venue) -> Result<f64> {
    let (figure, cancelled) = change_ticks(venue, ["0.02", "0.02"])?;
    let large = venue.market.size.large;
    // The prices are random, so a small book may be far from half.
    ensure!(cancelled.abs_diff(large / 2) <= 20 + large / 10, "{cancelled} orders were cancelled");
    Ok(figure)
}

/// Gives [`LARGE`] a table with these ticks for bids and offers. Also returns the cancelled orders.
fn change_ticks(venue: &mut Venue, [below, above]: [&str; 2]) -> Result<(f64, u64)> {
    let (market, quiet) = venue.with_book(Used::Large)?;
    let rows = json!([{ "from": "0", "tick": below }, { "from": "100", "tick": above }]);
    let table = json!({ "tick_table": [{ "name": "table", "rows": rows }] });
    market.admin("PATCH /admin/venue", &table)?;
    let before = market.holder.heard().cancelled;
    let figure = quiet.during(|| {
        change(market, &json!({ "ticks": "table", "cancel_orders": true }))?;
        // This trade's reports follow those of the change.
        print(market, 0)
    })?;
    let cancelled = market.holder.heard().cancelled - before;
    change(market, &json!({ "tick": "0.01", "price_min": "0.01" }))?;
    Ok((figure, cancelled))
}

fn change(market: &Market, body: &Value) -> Result<()> {
    market.admin(&change_large(), body).map(drop)
}

pub(super) fn expiry(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::Large)?;
    // This read waits until the shadow has caught up, so that setting the expiry is quick.
    market.admin("GET /admin/calendars", &Value::Null)?;
    let expires = gavel_text::utc((UNIX_EPOCH.elapsed()? + EXPIRY_LEAD).as_nanos() as u64);
    let cancelled = market.holder.heard().cancelled + market.size.large;
    let figure = quiet.during(|| {
        change(market, &json!({ "expires": expires.to_string() }))?;
        market.holder.wait(|heard| heard.cancelled, cancelled)
    })?;
    change(market, &json!({ "expires": "none", "state": "listed" })).map(|()| figure)
}

pub(super) fn split(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::Large)?;
    let cancelled = market.holder.heard().cancelled + market.size.large;
    let split = json!({ "new": 2, "old": 1, "cancel_orders": true });
    quiet.during(|| {
        market.admin(&format!("POST /admin/instruments/{LARGE}/split"), &split)?;
        market.holder.wait(|heard| heard.cancelled, cancelled)
    })
}

pub(super) fn at_close(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::Large)?;
    let before = market.holder.heard();
    let large = market.size.large;
    market.fill(&market.holder, Used::Large, Order::at_close)?;
    enter(&market.holder, crossing(market, large / 4).map(Order::at_close))?;
    let figure = quiet.during(|| {
        market.steer([market.phase(LARGE, ClosingAuction)])?;
        market.holder.wait(|heard| heard.triggered, before.triggered + large + large / 4)?;
        market.steer([market.phase(LARGE, Closed)])
    })?;
    ensure!(market.holder.heard().fills >= before.fills + large / 8, "the auction is small");
    Ok(figure)
}

pub(super) fn volatility(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::Large)?;
    let large = market.size.large;
    print(market, 0)?;
    let call_s = 1 + large / CALL_ORDERS_PER_S;
    let range = json!({ "band_dynamic": "0.01", "band_action": "auction", "call_seconds": call_s });
    change(market, &range)?;
    let fills = market.holder.heard().fills;
    let outside = Side::ALL.iter().map(|side| market.order(LARGE, *side, QTY, SPREAD_CENTS - 1));
    enter(&market.holder, outside.chain(crossing(market, large / 2)))?;
    let figure = quiet.during(|| {
        ensure!(market.holder.heard().fills == fills, "the auction ended too early");
        market.holder.wait(|heard| heard.fills, fills + 1 + large / 4)?;
        // This answer follows the auction's last step.
        market.steer([market.phase(LARGE, Continuous)])
    })?;
    change(market, &json!({ "band_dynamic": "0", "band_action": "reject" })).map(|()| figure)
}
