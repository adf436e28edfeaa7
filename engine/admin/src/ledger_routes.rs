//! The handlers of the routes for assets, transfers and balances.

use crate::authenticated_request::{Call, Reply, ok};
use crate::handler_state::Api;
use crate::read_handlers::consistency;
use crate::route_definition::{JSON_LINES, Parameter, Values};
use crate::trade_query_handlers::{FORMAT, FROM, LIMIT, STALE, check};
use crate::venue_routes::{change, name_in_path};
use gavel_api::Problem;
use gavel_api::client::CURSOR_HEADER;
use gavel_api::model::{
    AccountLimits, Asset, BalanceFilter, BalancePageQuery, Change, Consistency, Empty,
    PAGE_ROWS_MAX, RowFormat, VenueChange, VenueFile,
};

pub(crate) const BALANCES: &[Parameter] = &[
    ("account", Values::Between(1, u32::MAX as u64), "Only this account"),
    ("asset", Values::Text, "Only this asset"),
    ("firm", Values::Text, "Only the accounts of this firm"),
    ("owing", Values::Flag, "Only balances of which less than nothing is available"),
    ("frozen", Values::Flag, "Only the balances of frozen accounts"),
    STALE,
    FORMAT,
    LIMIT,
    FROM,
];

pub(crate) fn summary(api: &Api, call: &Call) -> Result<Reply, Problem> {
    if consistency(call)? != Consistency::Stale {
        api.matching()?.catch_up()?;
    }
    ok(&api.matching()?.venue(crate::Tables::Ledger)?.ledger)
}

pub(crate) fn balances(api: &Api, call: &Call, lists_reservations: bool) -> Result<Reply, Problem> {
    check(call, BALANCES)?;
    let (format, word, media_type) = match call.query::<String>("format")?.as_deref() {
        Some("jsonl") => (RowFormat::Jsonl, "jsonl", JSON_LINES),
        _ => (RowFormat::Csv, "csv", "text/csv; charset=utf-8"),
    };
    let filter = BalanceFilter {
        account: call.query("account")?,
        asset: call.query("asset")?,
        firm: call.query("firm")?,
        is_owing: call.query("owing")? == Some(true),
        is_frozen: call.query("frozen")? == Some(true),
        lists_reservations,
    };
    let limit = call.query("limit")?.unwrap_or(PAGE_ROWS_MAX);
    let from = call.query("from")?;
    let consistency = consistency(call)?;
    let page =
        api.matching()?.balances(BalancePageQuery { filter, consistency, format, limit, from })?;
    let reply =
        Reply::new(200, media_type, page.text.into()).with(CURSOR_HEADER, page.index.to_string());
    let Some(next) = page.next else { return Ok(reply) };
    let path = call.request.split_once(' ').map_or("", |(_, path)| path);
    Ok(reply
        .with("link", format!("<{path}?format={word}&limit={limit}&from={next}>; rel=\"next\"")))
}

pub(crate) fn add_asset(call: &Call) -> Result<Change, Problem> {
    change(VenueChange::Add(VenueFile { asset: vec![call.json()?], ..VenueFile::default() }))
}

pub(crate) fn change_asset(call: &Call) -> Result<Change, Problem> {
    let mut asset: Asset = call.json()?;
    asset.name = name_in_path(call, asset.name)?;
    change(VenueChange::Amend(VenueFile { asset: vec![asset], ..VenueFile::default() }))
}

pub(crate) fn freeze(call: &Call, is_frozen: bool) -> Result<Change, Problem> {
    let Empty {} = call.json()?;
    let id = call.parameter.parse().map_err(|_| Problem::invalid("An account is a number."))?;
    let entry = AccountLimits { id: Some(id), frozen: Some(is_frozen), ..AccountLimits::default() };
    change(VenueChange::Amend(VenueFile { account: vec![entry], ..VenueFile::default() }))
}

pub(crate) fn reconcile(call: &Call) -> Result<Change, Problem> {
    let Empty {} = call.json()?;
    change(VenueChange::Reconcile)
}
