//! The API's answers as lines of text.
//!
//! Invariants: text from a node passes [`printable`], so it cannot move the cursor or start a line.

use super::screen;
use anyhow::Result;
use gavel_api::model::{
    Applied, Audit, ConfigCheck, Configuration, Difference, Scope, Session, Status,
};
use gavel_text::printable;
use serde::Deserialize;
use serde_json::Value;

pub(super) type Lines = Result<Vec<String>>;

pub(super) fn status(answer: &Value) -> Lines {
    Ok(unstyled(&screen::summary(&Status::deserialize(answer)?)))
}

pub(super) fn screen(answer: &Value) -> Lines {
    Ok(unstyled(&screen::whole(&Status::deserialize(answer)?, Vec::new())))
}

fn unstyled(lines: &[screen::Line]) -> Vec<String> {
    lines.iter().map(|line| line.content().clone()).collect()
}

pub(super) fn applied(answer: &Value) -> Lines {
    let applied = Applied::deserialize(answer)?;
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
    if applied.symbol.is_some() {
        lines.extend(symbol(&answer["symbol"])?);
    }
    Ok(lines)
}

pub(super) fn symbol(answer: &Value) -> Lines {
    let rules = &answer["definition"];
    let rules = in_units(rules, "lot qty_max", &rules["qty_scale"]);
    let terms = "ticks qty_min value_min multiplier currency expires";
    let product = answer.get("product").map(|it| (it, terms));
    let funded = answer.get("product").filter(|it| it["base"].is_string());
    let funding = funded.map(|it| (it, "base quote maker_fee taker_fee auction_fee"));
    let parts = [
        (answer, "id phase reference name"),
        (&rules, "tick price_min price_max lot qty_max qty_scale stp protection"),
        (&answer["bands"], "low high dynamic action static extension call_seconds"),
    ];
    let lines = |(part, fields): (&Value, &str)| {
        table(&fields.to_uppercase(), std::iter::once(cells(part, fields)))
    };
    Ok(parts.into_iter().chain(product).chain(funding).flat_map(lines).collect())
}

pub(super) fn check(answer: &Value) -> Lines {
    let check = ConfigCheck::deserialize(answer)?;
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

pub(super) fn configuration(answer: &Value) -> Lines {
    let keys = Configuration::deserialize(answer)?.keys.into_iter();
    Ok(table("KEY ORIGIN VALUE", keys.map(|(key, set)| vec![key, set.origin, set.value])))
}

pub(super) fn sessions(answer: &Value) -> Lines {
    let rows = Vec::<Session>::deserialize(&answer["sessions"])?.into_iter().map(|session| {
        vec![
            session.slot.to_string(),
            session.id.clone(),
            screen::session_state(&session).into(),
            session.orders.to_string(),
            session.messages_in.to_string(),
            session.role,
            session.name.unwrap_or("-".into()),
        ]
    });
    Ok(table("SLOT ID STATE ORDERS MESSAGES ROLE NAME", rows))
}

pub(super) fn book(answer: &Value) -> Lines {
    let level = |side: &str, at: usize| in_units(&answer[side][at], "qty", &answer["qty_scale"]);
    let levels = (0..).map(|at| (level("bids", at), level("asks", at)));
    let levels = levels.take_while(|(bid, ask)| !bid.is_null() || !ask.is_null());
    let rows =
        levels.map(|(bid, ask)| [cells(&bid, "qty price"), cells(&ask, "price qty")].concat());
    let mut lines = table("QTY BID ASK QTY", rows);
    let name = answer["name"].as_str().map(|name| format!(" Instrument: {}.", printable(name)));
    lines.push(format!("As of record {}.{}", answer["index"], name.unwrap_or_default()));
    Ok(lines)
}

pub(super) fn order(answer: &Value) -> Lines {
    let fields = "cl_ord_id order_id symbol side status price qty cum_qty leaves_qty index name";
    if answer["leaves_qty"] == 0 {
        eprintln!("An ended order counts smallest units. `gavel data trace` shows its own units.");
    }
    let mut order = in_units(answer, "qty cum_qty leaves_qty", &answer["qty_scale"]);
    if answer["fix_cl_ord_id"].is_string() {
        order["cl_ord_id"] = answer["fix_cl_ord_id"].clone();
    }
    Ok(table(&fields.to_uppercase(), std::iter::once(cells(&order, fields))))
}

pub(super) fn symbols(answer: &Value) -> Lines {
    let rows = answer["symbols"].as_array().into_iter().flatten().map(|symbol| {
        let mut rules = cells(&symbol["definition"], "tick qty_scale");
        if let Some(table) = symbol["ticks"].as_str() {
            rules[0] = table.into();
        }
        [
            cells(symbol, "id name phase orders levels"),
            rules,
            cells(symbol, "lot_size calendar state killed"),
        ]
        .concat()
    });
    Ok(table("ID NAME PHASE ORDERS LEVELS TICK SCALE LOT CALENDAR STATE KILLED", rows))
}

pub(super) fn limits(answer: &Value) -> Lines {
    let fields =
        "qty_max notional_max position_max collar orders_max rate_per_s rate_burst duplicate_ms";
    let list = |field: &str| answer[field].as_array().into_iter().flatten();
    let members = list("members").map(|it| (cells(it, "member"), it));
    let firms = list("firms").map(|it| (vec![format!("firm {}", cells(it, "name")[0])], it));
    let holders: Vec<_> = members.chain(firms).collect();
    let rows = holders.iter().map(|(name, member)| {
        let row = [name.clone(), cells(&member["limits"], fields)].concat();
        row.into_iter().map(|cell| if cell == "0" { "-".into() } else { cell }).collect()
    });
    let mut lines = table(&format!("MEMBER {}", fields.to_uppercase()), rows);
    let has_quantity = |it: &Value| {
        ["qty_max", "position_max"].iter().any(|field| it["limits"][field].as_u64() > Some(0))
    };
    if list("members").chain(list("firms")).any(has_quantity) {
        lines.push("QTY_MAX and POSITION_MAX count each instrument's smallest units.".into());
    }
    let (fields, mut scoped) =
        (format!("instrument currency {}", super::scoped::FIELDS), Vec::new());
    for (name, holder) in &holders {
        let own = holder["scoped_limits"].as_array().into_iter().flatten();
        scoped.extend(own.map(|it| [name.clone(), cells(it, &fields)].concat()));
    }
    if !scoped.is_empty() {
        lines.push("\nScoped limits, in each instrument's own units:".into());
        lines.extend(table(&format!("MEMBER {}", fields.to_uppercase()), scoped.into_iter()));
    }
    Ok(lines)
}

pub(super) fn kill_switches(answer: &Value) -> Lines {
    let active = Vec::<Scope>::deserialize(&answer["kill_switches"])?;
    if active.is_empty() {
        return Ok(vec!["No kill switch is active.".into()]);
    }
    // Scripts search these lines for "member" and "symbol", and must not miss a switch.
    let line = |scope: &Scope| match scope {
        Scope::Member { target } => format!("Active for member {target}"),
        Scope::Symbol { target } => format!("Active for symbol {target}"),
        other => format!("Active for {other}"),
    };
    Ok(active.iter().map(|scope| printable(&line(scope))).collect())
}

pub(super) fn audit(answer: &Value) -> Lines {
    let audit = Audit::deserialize(answer)?;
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

/// A copy of `object` with these quantities in the instrument's own units. They stay whole numbers
/// if the node has sent no scale.
fn in_units(object: &Value, fields: &str, scale: &Value) -> Value {
    let (mut shown, scale) = (object.clone(), u8::deserialize(scale).unwrap_or(0));
    for field in fields.split(' ') {
        if let Some(qty) = object[field].as_u64() {
            shown[field] = gavel_venue::quantity(qty, scale).into();
        }
    }
    shown
}

pub(super) fn cells(object: &Value, fields: &str) -> Vec<String> {
    let cell = |field| match &object[field] {
        Value::Null => "-".into(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    };
    fields.split(' ').map(cell).collect()
}

/// Aligned columns under the words of `head`.
pub(super) fn table(head: &str, rows: impl Iterator<Item = Vec<String>>) -> Vec<String> {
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
