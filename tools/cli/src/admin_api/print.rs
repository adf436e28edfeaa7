//! The API's answers as lines of text.
//!
//! Invariants: text from a node passes [`printable`], so it cannot move the cursor or start a line.

use super::answer::parse;
use anyhow::Result;
use gavel_api::model::{
    Applied, Audit, Bands, Book, ConfigCheck, Configuration, Difference, Instrument, KillSwitches,
    Level, Limits, Order, Scope, ScopedLimit, Session, Sessions, SymbolSettings, Symbols,
};
use gavel_api::venue_setting_macros::{Fields, Section};
use gavel_text::printable;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The limits that a scope takes.
pub(crate) const SCOPED_LIMITS: &str = "qty_max notional_max position_max collar";

pub(crate) type Lines = Result<Vec<String>>;

pub(crate) fn applied(answer: &Value) -> Lines {
    let applied = parse::<Applied>(answer)?;
    if let Some(found) = applied.verification {
        return Ok(found.to_string().lines().map(printable).collect());
    }
    let prefix = match (applied.dry_run, applied.changed) {
        (true, _) => "Dry run, nothing was changed. The result would be: ",
        (false, false) => "No change was needed. ",
        (false, true) => "",
    };
    let summary = format!("{prefix}{}", applied.summary);
    let mut lines = with_differences(&summary, &applied.differences.unwrap_or_default());
    lines.extend(super::print_register::parts(&summary, &applied.changes.unwrap_or_default()));
    if let Some(settings) = &applied.symbol {
        lines.extend(symbol_tables(settings));
    }
    Ok(lines)
}

pub(crate) fn symbol(answer: &Value) -> Lines {
    let settings: SymbolSettings = parse(answer)?;
    let mut lines = symbol_tables(&settings);
    if !settings.splits.is_empty() {
        let splits = settings.splits.iter();
        let rows = splits.map(|it| vec![format!("{}:{}", it.new, it.old), it.time.clone()]);
        lines.extend(table("SPLIT TIME", rows));
    }
    Ok(lines)
}

/// An instrument's settings, as several tables of one row each.
pub(crate) fn symbol_tables(settings: &SymbolSettings) -> Vec<String> {
    let mut lines = table_of("id phase reference name", [settings]);

    let definition = &settings.definition;
    let quantity = |qty: Option<u64>| cell(qty.map(|qty| in_units(qty, definition.qty_scale)));
    let row = vec![
        cell(definition.tick.as_ref()),
        cell(definition.price_min.as_ref()),
        cell(definition.price_max.as_ref()),
        quantity(definition.lot),
        quantity(definition.qty_max),
        cell(definition.qty_scale),
        cell(definition.stp.as_ref()),
        cell(definition.protection.as_ref()),
    ];
    let head = "TICK PRICE_MIN PRICE_MAX LOT QTY_MAX QTY_SCALE STP PROTECTION";
    lines.extend(table(head, std::iter::once(row)));

    lines.extend(table_of(&band_keys(), [&settings.bands]));
    if let Some(product) = &settings.product {
        lines.extend(table_of(&section_keys(Section::Contract), [product]));
        if product.base.is_some() {
            lines.extend(table_of(&section_keys(Section::Funding), [product]));
        }
    }
    lines
}

/// The keys of the bands. The four oldest come first, where scripts expect their columns.
fn band_keys() -> String {
    let mut keys = vec!["low", "high", "dynamic", "action"];
    for field in Bands::fields() {
        if !keys.contains(&field.key) {
            keys.push(field.key);
        }
    }
    keys.join(" ")
}

fn section_keys(section: Section) -> String {
    let fields = Instrument::fields();
    let shown = fields.iter().filter(|field| field.syntax.section == Some(section));
    shown.map(|field| field.key).collect::<Vec<_>>().join(" ")
}

pub(crate) fn check(answer: &Value) -> Lines {
    let check = parse::<ConfigCheck>(answer)?;
    let summary = check.error.as_deref().unwrap_or("The configuration is valid.");
    Ok(with_differences(summary, &check.differences))
}

fn with_differences(summary: &str, differences: &[Difference]) -> Vec<String> {
    let lines = differences.iter().map(|Difference { key, old, new, needs_restart }| {
        let note = if *needs_restart { " (needs a restart)" } else { "" };
        printable(&format!("  {key}: {old} -> {new}{note}"))
    });
    std::iter::once(printable(summary)).chain(lines).collect()
}

pub(crate) fn configuration(answer: &Value) -> Lines {
    let keys = parse::<Configuration>(answer)?.keys.into_iter();
    Ok(table("KEY ORIGIN VALUE", keys.map(|(key, set)| vec![key, set.origin, set.value])))
}

pub(crate) fn session_state(session: &Session) -> &'static str {
    match session {
        Session { killed: true, .. } => "killed",
        Session { stopped: true, .. } => "stopped",
        Session { connection: Some(_), .. } => "connected",
        _ => "away",
    }
}

pub(crate) fn sessions(answer: &Value) -> Lines {
    let rows = parse::<Sessions>(answer)?.sessions.into_iter().map(|session| {
        vec![
            session.slot.to_string(),
            session.id.clone(),
            session_state(&session).into(),
            session.orders.to_string(),
            session.messages_in.to_string(),
            session.role,
            session.name.unwrap_or("-".into()),
        ]
    });
    Ok(table("SLOT ID STATE ORDERS MESSAGES ROLE NAME", rows))
}

pub(crate) fn book(answer: &Value) -> Lines {
    let book: Book = parse(answer)?;
    let price = |level: Option<&Level>| cell(level.map(|it| &it.price));
    let qty = |level: Option<&Level>| cell(level.map(|it| in_units(it.qty, book.qty_scale)));
    let rows = (0..book.bids.len().max(book.asks.len())).map(|depth| {
        let bid = book.bids.get(depth);
        let ask = book.asks.get(depth);
        vec![qty(bid), price(bid), price(ask), qty(ask)]
    });
    let mut lines = table("QTY BID ASK QTY", rows);
    let name = book.name.map(|name| format!(" Instrument: {}.", printable(&name)));
    lines.push(format!("As of record {}.{}", book.index, name.unwrap_or_default()));
    Ok(lines)
}

pub(crate) fn order(answer: &Value) -> Lines {
    let order: Order = parse(answer)?;
    if order.leaves_qty == 0 {
        eprintln!("An ended order counts smallest units. `gavel data trace` shows its own units.");
    }
    let row = vec![
        order.fix_cl_ord_id.unwrap_or_else(|| order.cl_ord_id.to_string()),
        order.order_id.to_string(),
        order.symbol.to_string(),
        order.side,
        order.status,
        cell(order.price),
        in_units(order.qty, order.qty_scale),
        in_units(order.cum_qty, order.qty_scale),
        in_units(order.leaves_qty, order.qty_scale),
        order.index.to_string(),
        cell(order.name),
    ];
    let head = "CL_ORD_ID ORDER_ID SYMBOL SIDE STATUS PRICE QTY CUM_QTY LEAVES_QTY INDEX NAME";
    Ok(table(head, std::iter::once(row)))
}

pub(crate) fn symbols(answer: &Value) -> Lines {
    // A text that an older node does not send is read as empty.
    let if_sent = |text: String| cell(Some(text).filter(|text| !text.is_empty()));
    let rows = parse::<Symbols>(answer)?.symbols.into_iter().map(|symbol| {
        vec![
            symbol.id.to_string(),
            cell(symbol.name),
            symbol.phase,
            symbol.orders.to_string(),
            symbol.levels.to_string(),
            cell(symbol.ticks.or(symbol.definition.tick)),
            cell(symbol.definition.qty_scale),
            if_sent(symbol.lot_size),
            cell(symbol.calendar),
            if_sent(symbol.state),
            symbol.killed.to_string(),
        ]
    });
    Ok(table("ID NAME PHASE ORDERS LEVELS TICK SCALE LOT CALENDAR STATE KILLED", rows))
}

/// The limits of an account, a session or a firm, as `gavel venue limits --json` prints them.
#[derive(Deserialize)]
struct PartyLimits {
    #[serde(alias = "member")]
    name: String,
    limits: Limits,
    #[serde(default)]
    scoped_limits: Vec<ScopedLimit>,
    protection: Option<gavel_api::model::Protection>,
}

/// The node's list of limits, to which `gavel venue limits` has added those of the firms.
#[derive(Deserialize)]
struct AllPartyLimits {
    members: Vec<PartyLimits>,
    firms: Vec<PartyLimits>,
}

pub(crate) fn all_limits(answer: &Value) -> Lines {
    let AllPartyLimits { members: mut parties, firms } = parse(answer)?;
    for firm in firms {
        parties.push(PartyLimits { name: format!("firm {}", firm.name), ..firm });
    }
    Ok(limit_tables(&parties))
}

pub(crate) fn party_limits(answer: &Value) -> Lines {
    Ok(limit_tables(&[parse(answer)?]))
}

fn limit_tables(parties: &[PartyLimits]) -> Vec<String> {
    let keys =
        "qty_max notional_max position_max collar orders_max rate_per_s rate_burst duplicate_ms";
    let rows = parties.iter().map(|party| {
        let row = std::iter::once(party.name.clone()).chain(cells(&party.limits, keys));
        row.map(|cell| if cell == "0" { "-".into() } else { cell }).collect()
    });
    let mut lines = table(&format!("MEMBER {}", keys.to_uppercase()), rows);
    if parties.iter().any(|party| party.limits.qty_max > 0 || party.limits.position_max > 0) {
        lines.push("QTY_MAX and POSITION_MAX count each instrument's smallest units.".into());
    }

    let keys = format!("instrument currency {SCOPED_LIMITS}");
    let mut scoped = Vec::new();
    for party in parties {
        for limit in &party.scoped_limits {
            scoped.push([vec![party.name.clone()], cells(limit, &keys)].concat());
        }
    }
    if !scoped.is_empty() {
        lines.push("\nScoped limits, in each instrument's own units:".into());
        lines.extend(table(&format!("MEMBER {}", keys.to_uppercase()), scoped.into_iter()));
    }
    lines.extend(protection_table(parties));
    lines
}

fn protection_table(parties: &[PartyLimits]) -> Vec<String> {
    let keys = "quote_volume_max quote_net_max quote_fills_max quote_window_ms";
    let row = |party: &PartyLimits| {
        let it = party.protection.as_ref()?;
        let state = vec![it.trip.to_string(), it.tripped.to_string()];
        Some([vec![party.name.clone()], cells(&it.in_force, keys), state].concat())
    };
    let rows = Vec::from_iter(parties.iter().filter_map(row));
    if rows.is_empty() {
        return Vec::new();
    }
    let title = "\nMarket-maker protection, with the firms' own limits:".to_owned();
    let head = format!("MEMBER {} TRIP TRIPPED", keys.to_uppercase());
    [vec![title], table(&head, rows.into_iter())].concat()
}

pub(crate) fn kill_switches(answer: &Value) -> Lines {
    let KillSwitches { kill_switches: active, own_kill_switches } = parse(answer)?;
    if active.is_empty() && own_kill_switches.is_empty() {
        return Ok(vec!["No kill switch is active.".into()]);
    }
    // Scripts search these lines for "member" and "symbol", and must not miss a switch.
    let line = |scope: &Scope| match scope {
        Scope::Member { target } => format!("Active for member {target}"),
        Scope::Symbol { target } => format!("Active for symbol {target}"),
        other => format!("Active for {other}"),
    };
    let own = own_kill_switches
        .iter()
        .map(|firm| format!("Firm {firm} has turned its own on, and only it can turn that off"));
    Ok(active.iter().map(line).chain(own).map(|line| printable(&line)).collect())
}

pub(crate) fn audit(answer: &Value) -> Lines {
    let audit = parse::<Audit>(answer)?;
    let rows = audit.records.into_iter().map(|mut record| {
        record.result.extend(record.reason.map(|reason| format!(" Reason: {reason}")));
        let time = format!("{:.0}", gavel_text::utc(record.time_ms.saturating_mul(1_000_000)));
        vec![
            record.seq.to_string(),
            time,
            record.actor,
            record.request,
            record.status.to_string(),
            record.result,
        ]
    });
    let mut lines = table("SEQ TIME USER REQUEST STATUS RESULT", rows);
    lines.extend(audit.broken_at.map(|seq| format!("The hash chain is BROKEN at record {seq}.")));
    Ok(lines)
}

/// A quantity in the instrument's own units. It stays a whole number if the node has sent no scale.
fn in_units(qty: u64, scale: Option<u8>) -> String {
    gavel_venue::quantity(qty, scale.unwrap_or(0))
}

/// A value as text, or `-` if there is none.
fn cell(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "-".into(), |value| value.to_string())
}

/// A document's values under `keys`, which are separated by spaces.
pub(crate) fn cells(document: &impl Serialize, keys: &str) -> Vec<String> {
    let object = json!(document);
    let cell = |key| match &object[key] {
        Value::Null => "-".into(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    };
    keys.split(' ').map(cell).collect()
}

/// A table with a column for each of `keys`, and a row for each document.
pub(crate) fn table_of(keys: &str, documents: impl IntoIterator<Item: Serialize>) -> Vec<String> {
    table(&keys.to_uppercase(), documents.into_iter().map(|document| cells(&document, keys)))
}

/// Aligned columns under the words of `head`.
pub(crate) fn table(head: &str, rows: impl Iterator<Item = Vec<String>>) -> Vec<String> {
    let mut all: Vec<Vec<String>> = vec![head.split(' ').map(String::from).collect()];
    all.extend(rows.map(|row| row.iter().map(|cell| printable(cell)).collect()));
    let width =
        |column: usize| all.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
    let widths: Vec<_> = (0..all[0].len()).map(width).collect();
    let pad = |(cell, width): (&String, &usize)| {
        format!("{cell}{}", " ".repeat(width + 2 - cell.chars().count()))
    };
    all.iter()
        .map(|row| row.iter().zip(&widths).map(pad).collect::<String>().trim_end().into())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The lines with one space between columns.
    fn unaligned(lines: Lines) -> Vec<String> {
        let unalign = |line: &String| line.split_whitespace().collect::<Vec<_>>().join(" ");
        lines.unwrap().iter().map(unalign).collect()
    }

    #[test]
    fn what_an_older_node_does_not_send_is_a_dash() {
        let old = json!({ "id": 1, "phase": "halt", "orders": 2, "levels": 3, "killed": false });
        let lines = unaligned(symbols(&json!({ "symbols": [old] })));
        assert_eq!(lines[1], "1 - halt 2 3 - - - - - false");
    }

    #[test]
    fn an_instrument_of_a_newer_node_is_shown_in_the_released_columns() {
        let lines = unaligned(symbol(&json!({
            "id": 1,
            "phase": "halt",
            "definition": { "lot": 5, "qty_scale": 1, "unknown": 1 },
            "bands": { "static": "2%", "action": "halt", "unknown": 1 },
            "product": { "base": "BTC", "unknown": 1 },
        })));
        assert_eq!(lines[3], "- - - 0.5 - 1 - -");
        assert!(lines[4].starts_with("LOW HIGH DYNAMIC ACTION STATIC EXTENSION CALL_SECONDS"));
        assert!(lines[5].starts_with("- - - halt 2% - -"));
        assert!(lines[6].starts_with("TICKS QTY_MIN VALUE_MIN MULTIPLIER CURRENCY EXPIRES"));
        assert!(lines[8].starts_with("BASE QUOTE MAKER_FEE TAKER_FEE AUCTION_FEE"));
    }

    #[test]
    fn the_limits_of_accounts_and_firms_share_a_table() {
        let lines = unaligned(all_limits(&json!({
            "members": [{ "member": "7", "version": "a", "limits": { "orders_max": 3 } }],
            "firms": [{ "name": "acme", "limits": { "collar": "2" } }],
        })));
        assert_eq!(lines[1..], ["7 - - - - 3 - - -", "firm acme - - - 2 - - - -"]);
    }
}
