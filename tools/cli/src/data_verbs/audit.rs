//! `gavel data audit`: prints the audit trail from the log, even entries too old for nodes to keep.
//!
//! Invariants: entries are printed once, in order.

use super::period::Period;
use super::source::Source;
use crate::admin_api::print_register::parts;
use crate::outcome::Outcome;
use anyhow::Result;
use gavel_api::model::VenueAuditEntry;
use gavel_book::Book;
use gavel_contract::{Discard, Machine, Plan, SymbolSpec};
use gavel_history::{Player, Span};
use gavel_session::Sessioned;
use gavel_text::printable;
use gavel_types::LogRecord;
use gavel_types::limits::AUDIT_ENTRIES_KEPT;
use gavel_venue::VenueState;
use serde_json::json;

/// The number of new entries after which the machine's audit trail is read again. Each read scans
/// the whole trail, and the machine always keeps at least this many entries.
const BATCH_ENTRIES: u64 = AUDIT_ENTRIES_KEPT;

/// Options of `gavel data audit`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct AuditArgs {
    #[command(flatten)]
    source: Source,
    #[command(flatten)]
    period: Period,
}

struct Trail {
    span: Span,
    /// The number of the last audit entry that was read.
    seen: u64,
    /// The instruments with which the venue began, for their names.
    configured: Vec<SymbolSpec>,
    /// With `--json`: the entries so far.
    kept: Option<Vec<VenueAuditEntry>>,
}

pub(crate) fn run(AuditArgs { source, period }: &AuditArgs) -> Result<Outcome> {
    let span = period.span()?;
    let mut trail =
        Trail { span, seen: 0, configured: Vec::new(), kept: source.json.then(Vec::new) };
    let played = source.history()?.replay(span, &mut trail)?;
    trail.read(&played.end.machine);
    let missing = period.missing(&played);
    if let Some(entries) = trail.kept {
        println!(
            "{}",
            json!({ "entries": entries, "to": played.end.last.index.0, "missing": missing })
        );
    }
    Ok(Outcome::success_if(missing.is_empty()))
}

impl Player for Trail {
    /// Reads the entries in a snapshot, which may include some from a gap before the snapshot.
    fn begin(&mut self, machine: &Sessioned<Book>, plan: &Plan) -> Result<()> {
        self.configured.clone_from(&plan.book.symbols);
        self.read(machine);
        Ok(())
    }

    fn play(&mut self, record: &LogRecord, machine: &mut Sessioned<Book>) -> Result<()> {
        machine.apply_whole(record, &mut Discard);
        if machine.reference_data().revision() >= self.seen + BATCH_ENTRIES {
            self.read(machine);
        }
        Ok(())
    }

    fn before_gap(&mut self, machine: &Sessioned<Book>) {
        self.read(machine);
    }
}

impl Trail {
    fn read(&mut self, machine: &Sessioned<Book>) {
        let reference_data = machine.reference_data();
        let mut venue = None;
        for entry in reference_data.audit(self.seen).filter(|entry| self.span.has(&entry.stamp)) {
            let venue = venue.get_or_insert_with(|| VenueState::of(machine, &self.configured));
            let entry = gavel_node::audit_entry(entry, venue);
            match &mut self.kept {
                Some(kept) => kept.push(entry),
                None => print(&entry),
            }
        }
        self.seen = reference_data.revision();
    }
}

fn print(VenueAuditEntry { number, index, time, note, .. }: &VenueAuditEntry) {
    let reason = note.reason.as_ref().map(|reason| format!(" ({reason})")).unwrap_or_default();
    let line =
        format!("{number:>6}  {time}  record {index:<8} {}: {}{reason}", note.user, note.summary);
    println!("{}", printable(&line));
    parts(&note.summary, &note.changes).iter().for_each(|line| println!("      {line}"));
}
