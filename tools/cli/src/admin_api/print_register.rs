//! The API's answers about calendars, firms, keys and the log's audit trail, as lines of text.

use super::answer::parse;
use super::print::{Lines, symbol_tables, table, table_of};
use gavel_api::model::{Calendars, Firms, Keys, VenueAudit, VenueFile};
use gavel_text::printable;
use serde::Deserialize;
use serde_json::Value;

/// Most transitions of a calendar, and most accounts of a firm, that a list shows.
const SHOWN_MAX: usize = 6;

pub(crate) fn venue(answer: &Value) -> Lines {
    Ok(vec![gavel_venue::venue_file::print(&VenueFile::deserialize(answer)?)?.trim_end().into()])
}

pub(crate) fn calendars(answer: &Value) -> Lines {
    let mut rows = Vec::new();
    for one in Calendars::deserialize(answer)?.calendars {
        let [name, zone] = [one.calendar.name, one.calendar.zone].map(Option::unwrap_or_default);
        let mut about = [name, zone, one.instruments.to_string()];
        let transitions =
            one.next.into_iter().take(SHOWN_MAX).map(|it| [it.time, it.phase, it.day]);
        let mut transitions: Vec<_> = transitions.collect();
        transitions.resize(transitions.len().max(1), ["-"; 3].map(String::from));
        rows.extend(
            transitions
                .into_iter()
                .map(|transition| [std::mem::take(&mut about), transition].concat()),
        );
    }
    Ok(table("NAME ZONE INSTRUMENTS NEXT PHASE DAY", rows.into_iter()))
}

pub(crate) fn firms(answer: &Value) -> Lines {
    let Firms { firms } = parse(answer)?;
    let rows = firms.iter().cloned().map(|one| {
        let all = one.firm.accounts.unwrap_or_default();
        let mut accounts: Vec<_> = all.iter().take(SHOWN_MAX).map(u32::to_string).collect();
        accounts.extend((all.len() > SHOWN_MAX).then(|| format!("...({})", all.len())));
        accounts.extend(one.firm.account_range);
        let states = [
            (one.firm.removed == Some(true), "removed"),
            (one.killed, "killed"),
            (one.stopped, "stopped"),
        ];
        let states: Vec<_> =
            states.iter().filter(|(is_so, _)| *is_so).map(|(_, name)| *name).collect();
        vec![
            one.firm.name.unwrap_or_default(),
            if states.is_empty() { "active".into() } else { states.join(",") },
            one.keys.to_string(),
            one.firm.stp.unwrap_or("-".into()),
            one.firm.default_account.filter(|it| *it != 0).map_or("-".into(), |it| it.to_string()),
            accounts.join(","),
        ]
    });
    let mut lines = table("NAME STATE KEYS STP DEFAULT ACCOUNTS", rows);
    let mut rates = firms.iter().map(|it| &it.firm).filter(|it| it.maker_fee.is_some()).peekable();
    if rates.peek().is_some() {
        lines.push("\nFirms with rates of their own:".into());
        lines.extend(table_of("name maker_fee taker_fee auction_fee", rates));
    }
    Ok(lines)
}

pub(crate) fn keys(answer: &Value) -> Lines {
    let Keys { requires_keys, keys, fingerprint } = parse(answer)?;
    let mut lines = table_of("id name firm role plaintext revoked public_key", keys);
    if !requires_keys {
        lines.push("Authentication is off: clients need no key.".into());
    }
    lines.extend(
        fingerprint.map(|it| format!("The venue's fingerprint: {}", gavel_text::printable(&it))),
    );
    Ok(lines)
}

pub(crate) fn audit(answer: &Value) -> Lines {
    let audit = parse::<VenueAudit>(answer)?;
    let rows = audit.entries.iter().map(|entry| {
        let mut summary = entry.note.summary.clone();
        summary.extend(entry.note.reason.as_ref().map(|reason| format!(" Reason: {reason}")));
        let time = entry.time.split(['.', 'Z']).next().unwrap_or_default();
        vec![
            entry.number.to_string(),
            format!("{time}Z"),
            entry.note.user.clone(),
            entry.note.request.clone(),
            summary,
        ]
    });
    let mut rows = table("NUMBER TIME USER REQUEST CHANGE", rows).into_iter();
    let mut lines = Vec::from_iter(rows.next());
    for (row, entry) in rows.zip(&audit.entries) {
        lines.push(row);
        lines.extend(parts(&entry.note.summary, &entry.note.changes));
    }
    lines.extend(
        (audit.first > 1).then(|| format!("Entries before {} are only in the log.", audit.first)),
    );
    Ok(lines)
}

/// Indented lines for each of `changes` that the text `summary` does not already contain. A change
/// of phase or bands is logged as the instrument's settings in JSON, which become tables.
pub(crate) fn parts(summary: &str, changes: &[String]) -> Vec<String> {
    let lines = changes.iter().filter(|change| !summary.contains(*change)).flat_map(|change| {
        let settings = change.parse::<Value>().ok().and_then(|json| parse(&json).ok());
        settings.as_ref().map_or_else(|| vec![printable(change)], symbol_tables)
    });
    lines.map(|line| format!("  {line}")).collect()
}
