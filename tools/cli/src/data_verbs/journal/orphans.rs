//! `gavel data journal orphans`: the client requests that a former primary truncated from its log
//! after a failover, and archived in the folder `orphans/`.
//!
//! Inputs -> outputs: a data directory -> each request in `orphans/`, and whether it is lost.
//! Invariants: `orphans/` holds only requests that the node may have acknowledged; whether it did
//! is not recorded. A request counts as lost unless the present log holds it too.
//! Limits: holds one replayed state in memory. Only the log that is still on disk is searched.

use crate::data_verbs::source::Source;
use crate::data_verbs::words;
use crate::outcome::Outcome;
use anyhow::Result;
use gavel_config::Settings;
use gavel_history::History;
use gavel_history::data_directory::truncated_records;
use gavel_history::log::StoredLog;
use gavel_pipeline::trades::SymbolNames;
use gavel_types::{Command, Index, LogRecord, SeqNo, SessionSlot, SymbolId};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::Path;

struct Orphan {
    record: LogRecord,
    /// The UUID and key id of the request's session.
    owner: Option<(String, u64)>,
    /// The name of the request's instrument, and the scale of its quantities.
    instrument: Option<(String, u8)>,
    /// The index at which the present log holds the same request.
    logged_at: Option<Index>,
}

/// Runs the verb. The exit status is 1 if a file in `orphans/` cannot be read.
pub(super) fn run(source: &Source) -> Result<Outcome> {
    let (log, settings) = source.open()?;
    let mut orphans = BTreeMap::new();
    let mut is_whole = true;
    for (path, records) in truncated_records::read(source.dir()?)? {
        match records {
            // A record that was archived twice has the same term and index.
            Ok(records) => orphans.extend(
                requests(source.dir()?, &settings, &records)
                    .into_iter()
                    .map(|it| ((it.record.stamp.term, it.record.stamp.index), it)),
            ),
            Err(why) => {
                eprintln!("gavel: {} cannot be read: {why}", path.display());
                is_whole = false;
            }
        }
    }
    let mut orphans: Vec<Orphan> = orphans.into_values().collect();
    if let Err(why) = find_in_log(&log, &mut orphans) {
        eprintln!("gavel: the log cannot be compared, so every request counts as lost: {why:#}");
    }
    let lost = orphans.iter().filter(|orphan| orphan.logged_at.is_none()).count();
    if source.json {
        let requests: Vec<Value> = orphans.iter().map(document).collect();
        println!("{}", json!({ "lost": lost, "requests": requests }));
    } else {
        orphans.iter().for_each(print);
        println!("Requests that were cut off: {}; lost: {lost}.", orphans.len());
    }
    Ok(Outcome::success_if(is_whole))
}

/// The clients' requests among the records of one file in `orphans/`.
fn requests(data: &Path, settings: &Settings, records: &[LogRecord]) -> Vec<Orphan> {
    let Some(first) = records.first() else { return Vec::new() };
    let before = Index(first.stamp.index.0.saturating_sub(1));
    // Session slots are reused, so the owners come from the state just before the archived records.
    let replayed = History::of_log(data, &settings.plan).and_then(|it| it.state_at(before)).ok();
    let owner = |slot: SessionSlot| {
        let session = replayed.as_ref()?.machine.sessions().get(slot.0 as usize)?;
        session.is_negotiated().then(|| (session.uuid.to_string(), session.key_id))
    };
    let names = SymbolNames::new(&settings.plan.book.symbols);
    let instrument = |record: &LogRecord| {
        let machine = &replayed.as_ref()?.machine;
        let symbol = SymbolId(words::fields(record)["body"]["symbol"].as_u64()?.try_into().ok()?);
        let scale = machine.machine().symbol_settings(symbol)?.definition.qty_scale;
        Some((names.of(machine, symbol).as_str().to_owned(), scale))
    };
    let is_request = |record: &&LogRecord| {
        record.command.session != SessionSlot::NONE && record.command.client_seq > SeqNo(0)
    };
    let orphan = |record: &LogRecord| Orphan {
        record: *record,
        owner: owner(record.command.session),
        instrument: instrument(record),
        logged_at: None,
    };
    records.iter().filter(is_request).map(orphan).collect()
}

/// Sets `logged_at` for each orphan that the present log holds, because it survived or was resent.
fn find_in_log(log: &StoredLog, orphans: &mut [Orphan]) -> Result<()> {
    let key = |record: &LogRecord| (record.command.session, record.command.client_seq);
    let mut places: BTreeMap<_, Vec<usize>> = BTreeMap::new();
    for (place, orphan) in orphans.iter().enumerate() {
        places.entry(key(&orphan.record)).or_default().push(place);
    }
    if places.is_empty() {
        return Ok(());
    }
    let mut visit = |record: &LogRecord| {
        for place in places.get(&key(record)).into_iter().flatten() {
            let Orphan { record: cut, logged_at, .. } = &mut orphans[*place];
            // A request that was sent again has another receive time.
            let resent = Command { received: record.command.received, ..cut.command };
            if record.stamp.term >= cut.stamp.term && record.command == resent {
                logged_at.get_or_insert(record.stamp.index);
            }
        }
    };
    log.read(&log.oldest_start()?, &mut visit).map(drop)
}

fn document(orphan: &Orphan) -> Value {
    let mut fields = words::fields(&orphan.record);
    fields["uuid"] = json!(orphan.owner.as_ref().map(|owner| &owner.0));
    fields["key_id"] = json!(orphan.owner.as_ref().map(|owner| owner.1));
    fields["name"] = json!(orphan.instrument.as_ref().map(|(name, _)| name));
    fields["qty_scale"] = json!(orphan.instrument.as_ref().map(|(_, scale)| scale));
    fields["logged_at"] = json!(orphan.logged_at.map(|index| index.0));
    fields
}

fn print(orphan: &Orphan) {
    let owner = match &orphan.owner {
        Some((uuid, key_id)) => format!("session {uuid}, key {key_id}"),
        None => format!("the session in slot {}", orphan.record.command.session),
    };
    let fate = match orphan.logged_at {
        Some(index) => format!("not lost: the log has it as record {index}"),
        None => "LOST, and may have been acknowledged".into(),
    };
    let about = orphan.instrument.as_ref().map_or(String::new(), |(name, scale)| {
        let qty = words::fields(&orphan.record)["body"]["qty"].as_u64();
        let qty = qty.map(|qty| gavel_venue::quantity(qty, *scale) + " ").unwrap_or_default();
        format!(" ({qty}{})", gavel_text::printable(name))
    });
    println!("{}\n           {owner}: {fate}{about}", words::line(&orphan.record));
}
