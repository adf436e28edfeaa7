//! The rows of the benchmark's table: single costly requests, work on a whole book, and floods.
//!
//! Each row prepares the venue untimed, and then measures how long its requests delay the quiet
//! client.

mod books;
mod floods;
mod ledger;
mod products;
mod quotes;
mod requests;

use crate::venue::Venue;
use anyhow::Result;

pub(crate) struct Row {
    pub(crate) name: &'static str,
    pub(crate) about: &'static str,
    /// Runs the row. Returns the quiet client's longest wait, in CPU time of the hot thread (ms).
    pub(crate) run: fn(&mut Venue) -> Result<f64>,
    /// False if a second run on the same venue would find less to do.
    pub(crate) is_repeatable: bool,
}

const fn row(name: &'static str, about: &'static str, run: fn(&mut Venue) -> Result<f64>) -> Row {
    Row { name, about, run, is_repeatable: true }
}

/// Rows that leave the book as it is come first, and those that change the venue for good last.
pub(crate) const ROWS: &[Row] = &[
    row("idle", "nothing else happens", floods::idle),
    row("orders", "a flood of orders and their cancels", floods::orders),
    row(
        "chosen-ids",
        "the same with ClOrdIDs that differ only in their high bits",
        floods::chosen_ids,
    ),
    row("depth", "a flood of queries for 64 levels", floods::depth),
    row("status", "a flood of queries for an order", floods::status),
    row("mass-cancels", "a flood of mass cancels that end one order each", floods::mass_cancels),
    row("lists", "a flood of requests for all instruments", floods::lists),
    row(
        "retransmissions",
        "eight sessions ask for their reports again and again",
        floods::retransmissions,
    ),
    row("logons", "sessions log on and go, 32 at a time", floods::logons),
    row("handshakes", "the same in TLS", floods::handshakes),
    row("memos", "a flood of memos", floods::memos),
    row("mass-quotes", "a flood of mass quotes with 100 entries", quotes::mass_quotes),
    row("trip", "one fill trips a protection, which cancels 20,000 quotes", quotes::trip),
    row(
        "first-orders",
        "60 accounts with a position limit enter their first order",
        requests::first_orders,
    ),
    row("feed-session", "the feed begins a new session", books::feed_session),
    row("rename", "the large instrument gets another name", books::rename),
    row(
        "empty-delisting",
        "300 instruments without orders are delisted",
        requests::empty_delisting,
    ),
    row("iceberg", "icebergs with 1,000 peaks are bought", requests::iceberg),
    row("fill-or-kill", "orders that all offers together cannot fill", requests::fill_or_kill),
    row(
        "all-or-none",
        "orders beside 5,324 all-or-none orders that cannot trade",
        requests::all_or_none,
    ),
    row("sweep", "one order buys all offers of the large instrument", requests::sweep),
    row(
        "stops",
        "one trade elects half as many stops as that instrument has orders",
        requests::stops,
    ),
    row(
        "imbalances",
        "orders into an auction of 2,000 crossed levels and an iceberg",
        requests::imbalances,
    ),
    row("uncross", "that auction ends", books::uncross),
    row("volatility", "a volatility auction of that size ends by itself", products::volatility),
    row("at-close", "orders for the close wake, and trade or expire", products::at_close),
    row(
        "finer-ticks",
        "a tick table keeps all orders of the large instrument",
        products::finer_ticks,
    ),
    row("coarser-ticks", "a tick table cancels half of them", products::coarser_ticks),
    row("split", "the large instrument is split", products::split),
    row("contract-expiry", "its contract expires", products::expiry),
    row("symbol-cancel", "a mass cancel of the large instrument", books::symbol_cancel),
    row("delisting", "the large instrument is delisted", books::delisting),
    row("mass-cancel", "a mass cancel of all orders", books::mass_cancel),
    row("kill-switch", "the kill switch of the venue", books::kill_switch),
    row("disconnect", "cancel on disconnect ends all orders", books::disconnect),
    row("expiry", "all orders expire at one instant", books::expiry),
    row("close", "all instruments are closed", books::close),
    row(
        "steered-limit",
        "an account gets its first limit through the order port, and sends an order",
        requests::steered_limit,
    ),
    Row {
        is_repeatable: false,
        ..row("limit", "the account of all orders gets its first limit", requests::limit)
    },
    row("admin-deposits", "8,192 deposits in one request to the admin API", ledger::admin_deposits),
    row("port-deposits", "as many at once through the order port", ledger::port_deposits),
    row("all-balances", "the admin API lists all balances", ledger::all_balances),
    row(
        "funded-cancel",
        "a mass cancel frees a hold of each account, and a session hears of each",
        ledger::funded_cancel,
    ),
    row(
        "funded-uncross",
        "an auction with an order of each account; half of its market orders lack funds",
        ledger::funded_uncross,
    ),
    row("firm-balances", "a firm lists the balances of a large range", ledger::firm_balances),
    row("balance-pages", "it asks for 2,000 pages at once", ledger::balance_pages),
];
