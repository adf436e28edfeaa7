//! The handlers of the routes for FIX sessions and their gateways.

use crate::authenticated_request::{Call, Reply, ok};
use crate::handler_state::Api;
use crate::read_handlers::consistency;
use crate::route_definition::{Parameter, Values};
use crate::trade_query_handlers::check;
use crate::venue_routes::{change, name_in_path};
use gavel_api::model::{
    Change, Consistency, Empty, FillsFrom, FixSession, FixSessionList, FixVenue, ReportsFrom,
    VenueChange, VenueFile,
};
use gavel_api::{Problem, lock};

const ANY: Values = Values::Between(0, u64::MAX);

/// The most instruments in one request for prices.
const PRICES_SYMBOLS_MAX: usize = 256;

pub(crate) const TABLE_ROUTE: &str = "GET /admin/fix/table";
pub(crate) const TABLE: &[Parameter] = &[("known", ANY, "The revision that the caller has")];
pub(crate) const FILLS: &[Parameter] = &[
    ("after", Values::Text, "Only rows after this cursor"),
    ("partial", Values::Flag, "Answer even if this node lacks trades"),
    (
        "day",
        Values::Text,
        "Without `after`: the day to find: current, kept, or an instant in Unix ns",
    ),
];
pub(crate) const PRICES: &[Parameter] = &[
    ("symbols", Values::Text, "The instruments' ids, separated by commas"),
    ("trades", Values::Flag, "Also find each one's last trade"),
];
pub(crate) const REPORTS: &[Parameter] = &[
    ("from", ANY, "The number of the first report that is wanted"),
    ("after", ANY, "Instead: the record after which reports are wanted"),
];

pub(crate) fn sessions(api: &Api, call: &Call) -> Result<Reply, Problem> {
    let sessions = api.matching()?.fix_sessions(consistency(call)?)?.sessions;
    ok(&FixSessionList { sessions, closed: api.matching()?.closed_fix_sessions()? })
}

pub(crate) fn table(api: &Api, call: &Call) -> Result<Reply, Problem> {
    let how = consistency(call)?;
    let table = api.matching()?.fix_table(call.query("known")?, how)?;
    let rollback = if how == Consistency::Stale { None } else { api.matching()?.fix_rollback()? };
    ok(&FixVenue { table, rollback })
}

pub(crate) fn tickets(api: &Api, call: &Call) -> Result<Reply, Problem> {
    let given = call.large_json()?;
    let answer = lock(&api.tickets).exchange(given)?;
    ok(&answer)
}

pub(crate) fn fills(api: &Api, call: &Call) -> Result<Reply, Problem> {
    check(call, FILLS)?;
    let from = match call.query("after")? {
        Some(after) => FillsFrom::After(after, call.query("partial")? == Some(true)),
        None => {
            let day = call.query::<String>("day")?.unwrap_or_default();
            day.parse().map_or(FillsFrom::Day(day == "kept"), FillsFrom::DayAt)
        }
    };
    ok(&api.matching()?.fix_fills(&call.parameter, &from)?)
}

pub(crate) fn prices(api: &Api, call: &Call) -> Result<Reply, Problem> {
    check(call, PRICES)?;
    let list = call.query::<String>("symbols")?.unwrap_or_default();
    let symbols: Result<Vec<u32>, _> = list.split(',').map(str::parse).collect();
    let Some(symbols) = symbols.ok().filter(|it| it.len() <= PRICES_SYMBOLS_MAX) else {
        let text = format!("`symbols` takes 1 to {PRICES_SYMBOLS_MAX} ids, separated by commas.");
        return Err(Problem::not_found(text));
    };
    ok(&api.matching()?.fix_prices(symbols, call.query("trades")? == Some(true))?)
}

pub(crate) fn reports(api: &Api, call: &Call) -> Result<Reply, Problem> {
    check(call, REPORTS)?;
    let from = ReportsFrom::Number(call.query("from")?.unwrap_or(1));
    ok(&api
        .matching()?
        .reports(&call.parameter, call.query("after")?.map_or(from, ReportsFrom::After))?)
}

pub(crate) fn add(call: &Call) -> Result<Change, Problem> {
    let fix_session = vec![call.large_json()?];
    change(VenueChange::Add(VenueFile { fix_session, ..VenueFile::default() }))
}

pub(crate) fn amend(call: &Call) -> Result<Change, Problem> {
    amend_with(call, call.large_json()?)
}

pub(crate) fn remove(call: &Call) -> Result<Change, Problem> {
    let Empty {} = call.json()?;
    amend_with(call, FixSession { removed: Some(true), ..FixSession::default() })
}

pub(crate) fn set_numbers(call: &Call) -> Result<Change, Problem> {
    change(VenueChange::FixNumbers(call.parameter.clone(), call.json()?))
}

pub(crate) fn confirm_rollback(call: &Call) -> Result<Change, Problem> {
    let Empty {} = call.json()?;
    change(VenueChange::ConfirmRollback)
}

fn amend_with(call: &Call, mut session: FixSession) -> Result<Change, Problem> {
    session.name = name_in_path(call, session.name)?;
    change(VenueChange::Amend(VenueFile { fix_session: vec![session], ..VenueFile::default() }))
}
