//! The handlers of trades, positions, summaries and the market, and the parameters that they take.
//!
//! Invariants: an unknown parameter is refused. If it were ignored, misspelling `firm` would export
//! the trades of all firms.
//! Source: RFC 8288 (the header Link).

use crate::authenticated_request::{Call, Reply, ok};
use crate::handler_state::Api;
use crate::read_handlers::consistency;
use crate::route_definition::{JSON_LINES, Parameter, Values};
use gavel_api::Problem;
use gavel_api::client::{
    CURSOR_HEADER, FIRM_HEADER, MISSING_HEADER, NAMESAKES_HEADERS, SYMBOL_HEADER,
    UNIDENTIFIED_HEADER,
};
use gavel_api::model::{
    Change, Consistency, Export, LIST_ROWS_MAX, ListQuery, PAGE_ROWS_MAX, RowFormat, TradeQuery,
};

const TRADE_ROWS_USUAL: usize = 10_000;
const LIST_ROWS_USUAL: usize = 20;

const DAY: Parameter =
    ("day", Values::Text, "YYYY-MM-DD, current or all. By default current; with `after`, all");
const SYMBOL: Parameter = ("symbol", Values::Text, "Only this instrument, by name or id");
const FIRM: Parameter = ("firm", Values::Text, "Only this firm, by name or as id:ID");
const ID: Parameter =
    ("id", Values::Text, "Only the transfer with this id, or those of this sender");
const NUMBER: Parameter =
    ("number", Values::Between(1, u64::MAX), "Only the transfer with this number");
const AFTER: Parameter = ("after", Values::Text, "Only rows after this cursor; 0 is the beginning");
const BUST_ROWS: Parameter =
    ("bust_rows", Values::Flag, "A bust is a row of its own. By default true with `after`");
const BY: Parameter = ("by", Values::OneOf(&["account", "firm"]), "By default account");
const PARTIAL: Parameter = ("partial", Values::Flag, "Answer even if this node lacks trades");
pub(crate) const STALE: Parameter = ("stale", Values::Flag, "Answer without asking the primary");
pub(crate) const FORMAT: Parameter = ("format", Values::OneOf(&["csv", "jsonl"]), "By default csv");
pub(crate) const LIMIT: Parameter =
    ("limit", Values::Between(1, PAGE_ROWS_MAX as u64), "Most rows of the page");
const UNTIL: Parameter = ("until", Values::Between(0, u64::MAX), "The last record that counts");
const AT: Parameter =
    ("at_ns", Values::Between(0, u64::MAX), "The instant (Unix ns) whose trading days are current");
pub(crate) const FROM: Parameter =
    ("from", Values::Text, "Where a page begins; the header Link has it");
const SEARCH: Parameter = ("search", Values::Text, "Only names that contain this text");
const OFFSET: Parameter = ("offset", Values::Between(0, u32::MAX as u64), "Rows to skip");
const ROWS: Parameter = ("limit", Values::Between(1, LIST_ROWS_MAX as u64), "Most rows");
const DEPTH_OF: Parameter = ("depth_of", Values::Text, "Add this instrument's book, by name or id");

pub(crate) const TRADES: &[Parameter] =
    &[DAY, SYMBOL, FIRM, AFTER, BUST_ROWS, PARTIAL, STALE, FORMAT, LIMIT, UNTIL, AT];
pub(crate) const POSITIONS: &[Parameter] =
    &[DAY, SYMBOL, FIRM, BY, PARTIAL, STALE, FORMAT, LIMIT, UNTIL, AT, FROM];
pub(crate) const SUMMARY: &[Parameter] =
    &[DAY, SYMBOL, PARTIAL, STALE, FORMAT, LIMIT, UNTIL, AT, FROM];
pub(crate) const POSTINGS: &[Parameter] =
    &[DAY, ID, NUMBER, AFTER, PARTIAL, STALE, FORMAT, LIMIT, UNTIL];
pub(crate) const MARKET: &[Parameter] = &[SEARCH, OFFSET, ROWS, DEPTH_OF];
pub(crate) const EXPOSURE: &[Parameter] = &[SEARCH, OFFSET, ROWS];

/// Refuses a query parameter that is not among `known`, or that has an invalid value.
pub(crate) fn check(call: &Call, known: &[Parameter]) -> Result<(), Problem> {
    for (name, value) in &call.query {
        let Some((_, values, _)) = known.iter().find(|(known, ..)| known == name) else {
            let names = known.iter().map(|(name, ..)| *name).collect::<Vec<_>>().join(", ");
            return Err(Problem::malformed(format!("{name:?} is no parameter here; {names} are.")));
        };
        let allowed = match *values {
            Values::OneOf(words) if !words.contains(&value.as_str()) => words.join(" or "),
            Values::Between(least, most)
                if !value.parse().is_ok_and(|number| (least..=most).contains(&number)) =>
            {
                format!("between {least} and {most}")
            }
            _ => continue,
        };
        return Err(Problem::malformed(format!("{name} is {allowed}, not {value:?}.")));
    }
    Ok(())
}

pub(crate) fn export(api: &Api, call: &Call, export: Export) -> Result<Reply, Problem> {
    let (known, rows) = match export {
        Export::Trades => (TRADES, TRADE_ROWS_USUAL),
        Export::Positions => (POSITIONS, PAGE_ROWS_MAX),
        Export::Postings | Export::Transfers => (POSTINGS, TRADE_ROWS_USUAL / 2),
        Export::Summary => (SUMMARY, PAGE_ROWS_MAX),
    };
    check(call, known)?;
    let says = |name, word: &str| call.query::<String>(name).map(|it| it.as_deref() == Some(word));
    let from = call.query::<String>("from")?;
    let mut parts = from.iter().flat_map(|text| text.splitn(2, '_'));
    let from = parts.next().map(str::parse::<u128>).transpose();
    let history = parts.next();
    let query = TradeQuery {
        day: call.query("day")?,
        symbol: call.query("symbol")?,
        firm: call.query("firm")?,
        id: call.query("id")?,
        number: call.query("number")?,
        after: call.query::<String>("after")?.or(history.map(str::to_owned)),
        has_bust_rows: call.query("bust_rows")?,
        is_by_firm: says("by", "firm")?,
        is_partial: call.query("partial")? == Some(true),
        consistency: consistency(call)?,
        format: if says("format", "jsonl")? { RowFormat::Jsonl } else { RowFormat::Csv },
        limit: call.query("limit")?.unwrap_or(rows),
        until: call.query("until")?,
        at_ns: call.query("at_ns")?,
        from: from.map_err(|_| Problem::invalid("Take `from` from the header Link."))?,
    };
    let page = api.matching()?.export(export, &query)?;
    let media_type = match query.format {
        RowFormat::Csv => "text/csv; charset=utf-8",
        RowFormat::Jsonl => JSON_LINES,
    };
    let mut reply = Reply::new(200, media_type, page.text.into()).with(CURSOR_HEADER, page.cursor);
    if let Some(next) = page.next {
        let path = call.request.split_once(' ').map_or("", |(_, path)| path);
        reply = reply.with("link", format!("<{path}?{}>; rel=\"next\"", query_string(&next)));
    }
    let selected = [(SYMBOL_HEADER, page.symbol), (FIRM_HEADER, page.firm)];
    for (header, ids) in NAMESAKES_HEADERS.into_iter().zip(page.namesakes).chain(selected) {
        if let Some(ids) = ids {
            reply = reply.with(header, ids);
        }
    }
    if page.unidentified > 0 {
        reply = reply.with(UNIDENTIFIED_HEADER, page.unidentified.to_string());
    }
    if let Some(missing) = page.missing {
        reply = reply.with(MISSING_HEADER, missing.escape_default().to_string());
    }
    Ok(reply)
}

fn query_string(query: &TradeQuery) -> String {
    let word_if = |is_set: bool, word: &str| is_set.then(|| word.to_owned());
    let history = query.after.as_ref().map(|it| format!("_{it}")).unwrap_or_default();
    let pairs = [
        ("day", query.day.clone()),
        ("symbol", query.symbol.clone()),
        ("firm", query.firm.clone()),
        ("id", query.id.clone()),
        ("number", query.number.map(|it| it.to_string())),
        ("after", query.after.clone().filter(|_| query.from.is_none())),
        ("bust_rows", query.has_bust_rows.map(|it| it.to_string())),
        ("by", word_if(query.is_by_firm, "firm")),
        ("partial", word_if(query.is_partial, "true")),
        ("stale", word_if(query.consistency == Consistency::Stale, "true")),
        ("format", word_if(query.format == RowFormat::Jsonl, "jsonl")),
        ("limit", Some(query.limit.to_string())),
        ("until", query.until.map(|it| it.to_string())),
        ("at_ns", query.at_ns.map(|it| it.to_string())),
        ("from", query.from.map(|it| format!("{it}{history}"))),
    ];
    let given = pairs.into_iter().filter_map(|(name, value)| Some((name, value?)));
    form_urlencoded::Serializer::new(String::new()).extend_pairs(given).finish()
}

pub(crate) fn market(api: &Api, call: &Call) -> Result<Reply, Problem> {
    let mut market = api.matching()?.market(&list_query(call, MARKET)?)?;
    if call.user.is_none() {
        crate::firms_data::market_for_guest(&mut market);
    }
    ok(&market)
}

pub(crate) fn exposure(api: &Api, call: &Call) -> Result<Reply, Problem> {
    ok(&api.matching()?.exposure(&list_query(call, EXPOSURE)?)?)
}

fn list_query(call: &Call, known: &[Parameter]) -> Result<ListQuery, Problem> {
    check(call, known)?;
    Ok(ListQuery {
        search: call.query::<String>("search")?.unwrap_or_default().trim().to_lowercase(),
        offset: call.query("offset")?.unwrap_or(0),
        limit: call.query("limit")?.unwrap_or(LIST_ROWS_USUAL),
        depth_of: call.query("depth_of")?,
    })
}

pub(crate) fn bust(call: &Call) -> Result<Change, Problem> {
    call.json::<gavel_api::model::Empty>()?;
    let id = call.parameter.parse().map_err(|_| {
        Problem::not_found(format!("{:?} is no trade id: that is a number.", call.parameter))
    })?;
    if call.query::<String>("reason")?.is_none_or(|reason| reason.trim().is_empty()) {
        return Err(Problem::invalid("A bust needs a reason: give reason=TEXT (--reason)."));
    }
    Ok(Change::Bust(id))
}
