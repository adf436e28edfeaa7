//! Benchmark rows for single requests that could read, or trade with, very many orders.

use crate::desk::Desk;
use crate::venue::{
    ACCOUNT, LARGE, LEVELS, Market, QTY, SPREAD_CENTS, Used, Venue, enter, offer, order, price,
};
use anyhow::{Result, anyhow};
use gavel_client::{Application, Order, RiskLimits, RiskParty, Steer};
use gavel_types::Side::{Buy, Sell};
use gavel_types::{Account, ClOrdId, Qty, TimeInForce, TradingPhase};
use serde_json::{Value, json};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

/// A distance from the mid price that lies beyond every resting order (cents).
const BEYOND_CENTS: i64 = SPREAD_CENTS + LEVELS;

/// Enters orders in the session `market.holder`, and waits until they have made `trades` trades.
fn trade(market: &Market, orders: impl IntoIterator<Item = Order>, trades: u64) -> Result<()> {
    let fills = market.holder.heard().fills + 2 * trades;
    enter(&market.holder, orders)?;
    market.holder.wait(|heard| heard.fills, fills)
}

/// Makes a trade of one lot in [`LARGE`], `cents` above the mid price and within the spread.
pub(super) fn print(market: &Market, cents: i64) -> Result<()> {
    trade(market, [Sell, Buy].map(|side| market.order(LARGE, side, 1, cents)), 1)
}

fn iceberg_among_bids(market: &Market) -> Result<()> {
    enter(&market.holder, [market.order(LARGE, Buy, 1_000, -BEYOND_CENTS).display_qty(Qty(100))])
}

fn position_limit(market: &Market, account: Account) -> Application {
    let limits = RiskLimits { position_max: Qty(1_000_000_000), ..RiskLimits::default() };
    Steer(market.id()).risk(RiskParty::Account(account), &limits)
}

pub(super) fn first_orders(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::None)?;
    let accounts: Vec<_> = (0..60).map(|_| Account(ACCOUNT.0 + market.id() as u32)).collect();
    market.steer(accounts.iter().map(|account| position_limit(market, *account)))?;
    let first = |account: &Account| {
        market.order(LARGE, Buy, 1, 0).account(*account).time_in_force(TimeInForce::Ioc)
    };
    quiet.during(|| enter(&market.holder, accounts.iter().map(first)))
}

/// Measures setting the first risk limit of [`ACCOUNT`], while that account keeps sending orders.
pub(super) fn limit(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::Large)?;
    let desk = Desk::open(market.node, false)?;
    let is_set = &AtomicBool::new(false);
    let send = move || {
        let order = order(1, LARGE, Buy, 1, 0).account(ACCOUNT).time_in_force(TimeInForce::Ioc);
        let mut is_last = false;
        while !std::mem::replace(&mut is_last, is_set.load(Relaxed)) {
            enter(&desk, [order])?;
        }
        anyhow::Ok(())
    };
    quiet.during(|| {
        std::thread::scope(|scope| {
            let sender = scope.spawn(send);
            let request = format!("PUT /admin/limits/{ACCOUNT}");
            let set = market.admin(&request, &json!({ "position_max": 1_000_000_000 }));
            is_set.store(true, Relaxed);
            set.and(sender.join().map_err(|_| anyhow!("the account's client failed"))?)
        })
    })
}

pub(super) fn steered_limit(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::Large)?;
    let account = Account(ACCOUNT.0 + market.id() as u32);
    let rest = || enter(&market.holder, [market.order(LARGE, Buy, 1, 0).account(account)]);
    rest()?;
    quiet.during(|| market.steer([position_limit(market, account)]).and_then(|()| rest()))
}

pub(super) fn empty_delisting(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::None)?;
    let apply = |key: &str, value: &str| {
        let one = |n| json!({ "name": format!("OPT{n}"), "tick": "0.01", key: value });
        let all: Vec<Value> = (0..300).map(one).collect();
        market.admin("PATCH /admin/venue", &json!({ "instrument": all })).map(drop)
    };
    apply("state", "listed")?;
    quiet.during(|| apply("state", "delisted"))
}

pub(super) fn iceberg(venue: &mut Venue) -> Result<f64> {
    const PEAKS: u64 = 1_000;
    let (market, quiet) = venue.with_book(Used::None)?;
    let pair = |_| {
        [
            market.order(LARGE, Sell, PEAKS, 0).display_qty(Qty(1)),
            market.order(LARGE, Buy, PEAKS, 0),
        ]
    };
    quiet.during(|| (0..20).try_for_each(|nth| trade(market, pair(nth), PEAKS)))
}

pub(super) fn fill_or_kill(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::Large)?;
    iceberg_among_bids(market)?;
    let qty = 2 * QTY * market.size.large;
    let orders = (0..80).map(|_| market.order(LARGE, Buy, qty, BEYOND_CENTS).fill_or_kill());
    quiet.during(|| offer(&market.holder, orders))
}

pub(super) fn all_or_none(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::Large)?;
    for (count, side, qty, cents) in
        [(5_000, Sell, 1_000_000, 0), (260, Sell, 100, 1), (64, Buy, 150, 5)]
    {
        let orders = (0..count).map(|_| market.order(LARGE, side, qty, cents).all_or_none());
        offer(&market.holder, orders)?;
    }
    let sell = |_| offer(&market.holder, [market.order(LARGE, Sell, 1, 5)]);
    quiet.during(|| (0..20).try_for_each(sell))
}

pub(super) fn sweep(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::Large)?;
    let offers = market.size.large / 2;
    quiet.during(|| trade(market, [market.order(LARGE, Buy, offers * QTY, BEYOND_CENTS)], offers))
}

pub(super) fn stops(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::Large)?;
    print(market, -5)?;
    let stop = |_| Order::stop_limit(ClOrdId(market.id()), LARGE, Buy, Qty(1), price(5), price(-5));
    let stops = market.size.large / 2;
    enter(&market.holder, (0..stops).map(stop))?;
    let elected = market.holder.heard().triggered + stops;
    quiet.during(|| print(market, 5).and_then(|()| market.holder.wait(|it| it.triggered, elected)))
}

/// Begins an auction in the large instrument, in which a quarter of its book will trade or more.
pub(super) fn begin_auction(market: &Market) -> Result<()> {
    market.steer([market.phase(LARGE, TradingPhase::OpeningAuction)])?;
    iceberg_among_bids(market)?;
    enter(&market.holder, crossing(market, market.size.large / 2))
}

/// `count` orders that cross the book: buys at the offers' prices, and sells at the bids' prices.
pub(super) fn crossing(market: &Market, count: u64) -> impl Iterator<Item = Order> {
    (0..count as i64).map(|n| match (n % 2 == 0, BEYOND_CENTS - n / 2 % LEVELS) {
        (true, cents) => market.order(LARGE, Buy, QTY, cents),
        (false, cents) => market.order(LARGE, Sell, QTY, -cents),
    })
}

pub(super) fn imbalances(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::Large)?;
    begin_auction(market)?;
    quiet.during(|| (0..20).try_for_each(|_| enter(&market.holder, crossing(market, 150))))
}
