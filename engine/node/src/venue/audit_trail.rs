//! The audit trail in the log: the notes that a node writes for its own changes, and the text of
//! every entry.
//!
//! Not here: the node's own trail of attempts, `audit.jsonl` (gavel-admin).

use gavel_api::model::{Applied, Note, VenueAuditEntry};
use gavel_session::Rollback;
use gavel_session::reference_data::{AuditCause, AuditEntry, ReferenceData};
use gavel_types::{Body, Command, KillScope, Nanos, Price, Stamp, SymbolId};
use gavel_venue::{VenueState, instant, snake_case};
use std::collections::BTreeMap;

/// The `request` of a note in which a node says where its admin API is.
const ANNOUNCEMENT: &str = "admin address";
/// The `request` of a note on a client that was told of a rollback.
const CLIENT_ROLLED_BACK: &str = "client rolled back";

/// The `user` of the changes that a node makes by itself.
pub(crate) fn node_name(node: u8) -> String {
    if node == 0 { "the node".into() } else { format!("node {node}") }
}

pub(super) fn announcement(node: u8, url: &str) -> Note {
    Note {
        user: node_name(node),
        request: ANNOUNCEMENT.into(),
        summary: url.into(),
        ..Note::default()
    }
}

/// The admin URL of each node that has announced one in an audit entry numbered above `after`.
pub(super) fn admin_urls(reference_data: &ReferenceData, after: u64) -> BTreeMap<u8, String> {
    let announced = |(_, note): (_, Note)| {
        let node = note.user.strip_prefix("node ")?.parse().ok()?;
        (note.request == ANNOUNCEMENT).then_some((node, note.summary))
    };
    notes(reference_data, after).filter_map(announced).collect()
}

/// Maps an Idempotency-Key's digest to (request's digest, time logged, answer to a repeat).
pub(super) type Keyed = BTreeMap<String, (String, Nanos, Applied)>;

pub(super) fn keyed_changes(reference_data: &ReferenceData) -> Keyed {
    let keyed = notes(reference_data, 0).filter_map(|(stamp, note)| {
        let [key, request] = note.idempotency?;
        let first = Applied::new(true, format!("This was done before. {}", note.summary));
        Some((key, (request, stamp.time, Applied { index: Some(stamp.index.0), ..first })))
    });
    keyed.collect()
}

fn notes(reference_data: &ReferenceData, after: u64) -> impl Iterator<Item = (Stamp, Note)> {
    reference_data.audit(after).filter_map(|entry| {
        let AuditCause::Change(bytes) = entry.cause else { return None };
        Some((entry.stamp, serde_json::from_slice(&bytes).ok()?))
    })
}

/// Converts an audit entry for the admin API. Names of keys and instruments come from `venue`.
#[must_use]
pub fn document(
    AuditEntry { number, stamp, cause }: AuditEntry,
    venue: &VenueState,
) -> VenueAuditEntry {
    let of_key = |key_id, summary| Note {
        user: match venue.keys.get(&key_id) {
            Some(key) => format!("key {key_id} ({})", key.key.name),
            None => "a client without a key".into(),
        },
        request: "order port".into(),
        summary,
        ..Note::default()
    };
    let index = stamp.index.0;
    let time = instant(stamp.time);
    if let AuditCause::Change(bytes) = &cause
        && let Some((text, last)) = Rollback::read_note(bytes)
    {
        let text = String::from_utf8_lossy(text);
        let summary = format!(
            "{text} Audit entries up to {last} stand. Set later ones aside, and read again from \
             the last that you still hold."
        );
        let note =
            Note { user: node_name(0), request: "rollback".into(), summary, ..Note::default() };
        return VenueAuditEntry { number, index, time, stands_to: Some(last), note };
    }
    let note = match cause {
        AuditCause::Change(bytes) => serde_json::from_slice(&bytes).unwrap_or_else(|_| Note {
            // The machine makes its own notes as plain text.
            user: node_name(0),
            request: kind_of_text(&bytes).into(),
            summary: String::from_utf8_lossy(&bytes).into(),
            ..Note::default()
        }),
        AuditCause::Request { key_id, command } => {
            of_key(key_id, format!("Asked for {}.", request(&command, venue)))
        }
        AuditCause::Refused { key_id, command } => {
            let asked = request(&command, venue);
            of_key(key_id, format!("Asked for {asked}, and was refused for its role."))
        }
    };
    let note = Note { idempotency: None, ended_units: Vec::new(), ..note };
    VenueAuditEntry { number, index, time, stands_to: None, note }
}

/// The `request` of a note that the machine has made.
fn kind_of_text(text: &[u8]) -> &'static str {
    if text.starts_with(gavel_session::VOID_NOTE.as_bytes()) {
        "void"
    } else if text.starts_with(gavel_session::ROLLED_BACK_NOTE.as_bytes()) {
        CLIENT_ROLLED_BACK
    } else {
        "clock"
    }
}

/// The notes on clients that were told of a rollback, in the entries numbered above `after`.
pub(super) fn clients_rolled_back(reference_data: &ReferenceData, after: u64) -> Vec<String> {
    let text = |entry: AuditEntry| match entry.cause {
        AuditCause::Change(text) if kind_of_text(&text) == CLIENT_ROLLED_BACK => {
            String::from_utf8(text).ok()
        }
        _ => None,
    };
    reference_data.audit(after).filter_map(text).collect()
}

/// An administrative request of the order port, in words.
fn request(command: &Command, venue: &VenueState) -> String {
    let price = |price: Price| {
        if price == Price::NULL { "none".into() } else { price.decimal().to_string() }
    };
    match command.parse() {
        Ok(Body::DefineSymbol(it)) => format!(
            "a definition of {}: tick {}, prices {} to {}, lot {}, qty_max {}, qty_scale {}, stp {}, protection {}",
            venue.label(it.symbol),
            price(it.tick),
            price(it.price_min),
            price(it.price_max),
            it.lot,
            it.qty_max,
            it.qty_scale,
            snake_case(&it.stp),
            price(it.protection)
        ),
        Ok(Body::SetPhase(it)) => format!(
            "the phase {} of {}, reference {}",
            snake_case(&it.phase),
            venue.label(it.symbol),
            price(it.reference)
        ),
        Ok(Body::SetBands(it)) => format!(
            "bands of {}: low {}, high {}, dynamic {}, action {}",
            venue.label(it.symbol),
            price(it.low.optional().unwrap_or(Price(0))),
            price(it.high),
            price(it.dynamic),
            snake_case(&it.action)
        ),
        Ok(Body::SetRisk(it)) => format!(
            "limits of {} {}: qty_max {}, notional_max {}, position_max {}, collar {}, orders_max {}, \
             rate_per_s {}, rate_burst {}, duplicate_ms {}",
            snake_case(&it.scope),
            it.target,
            it.qty_max,
            gavel_types::Decimal(it.notional_max.into()),
            it.position_max,
            price(it.collar),
            it.orders_max,
            it.rate_per_s,
            it.rate_burst,
            it.duplicate_ms
        ),
        Ok(Body::Kill(it)) => {
            let whose = match it.scope {
                KillScope::Venue => "the venue".into(),
                KillScope::Symbol => venue.label(SymbolId(it.target)),
                scope => format!("{} {}", snake_case(&scope), it.target),
            };
            format!("the kill switch of {whose}: {}", snake_case(&it.action))
        }
        Ok(other) => format!("{other:?}"),
        Err(_) => "something that this build cannot read".into(),
    }
}
