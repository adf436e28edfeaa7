//! Finds out by a replay whether a record is a poison record, and what voiding it means.

use crate::poison::crash_report::RESTORE_ADVICE;
use anyhow::{Context, Result, anyhow, bail, ensure};
use gavel_config::Settings;
use gavel_contract::{Machine, Outbox};
use gavel_history::data_directory::executor_progress;
use gavel_history::guarded_replay::{self, Poisoned};
use gavel_history::log::StoredLog;
use gavel_history::{History, Replayed};
use gavel_journal::LogPoint;
use gavel_pipeline::Given;
use gavel_session::void_blocks;
use gavel_types::{
    Body, CommandKind, Feature, Index, LogRecord, Quarantine, Report, SessionUuid, SymbolId,
};
use gavel_venue::VenueState;
use std::fmt;
use std::path::Path;
use std::sync::mpsc;

/// A record at which this build fails.
#[derive(Clone, Debug)]
pub struct Diagnosis {
    pub record: LogRecord,
    /// The panic's place and message, or that the machine hangs.
    pub how: String,
    /// The sender's session, with the name of its FIX session or key.
    pub session: Option<String>,
    /// The instrument in which the record fails, with its name.
    pub instrument: Option<(SymbolId, String)>,
    /// True if the void makes the venue refuse the sender's later requests of the same kind.
    pub blocks_repeats: bool,
    /// How many records follow it in this log. None of them was answered.
    pub later_records: u64,
    pub(super) can_be_voided: bool,
}

impl Diagnosis {
    /// The failing instrument is frozen, since a cancel may reach the same bug.
    pub(super) fn quarantine(&self) -> Quarantine {
        quarantine(self.instrument.is_some())
    }
}

fn quarantine(has_instrument: bool) -> Quarantine {
    if has_instrument { Quarantine::Frozen } else { Quarantine::None }
}

impl fmt::Display for Diagnosis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let LogRecord { stamp, command } = &self.record;
        write!(f, "record {} of {}", stamp.index, gavel_venue::instant(stamp.time))?;
        if let Some(kind) = CommandKind::from_code(command.kind) {
            write!(f, " ({kind:?})")?;
        }
        if let Some(session) = &self.session {
            write!(f, " from session {session}")?;
        }
        f.write_str(" fails")?;
        if let Some((_, name)) = &self.instrument {
            write!(f, " in instrument {name}")?;
        }
        write!(f, ": the engine {}", self.how)
    }
}

/// A record's surroundings in a log.
pub(super) struct Located {
    pub(super) log: StoredLog,
    /// The newest snapshot's position, and the log's end.
    pub(super) start: LogPoint,
    pub(super) end: LogPoint,
    /// `None` if the record is not between the two.
    pub(super) record: Option<LogRecord>,
}

impl Located {
    pub(super) fn of(data: &Path, index: Index) -> Result<Self> {
        let log = StoredLog::open(data)?;
        let start = log.newest_start()?;
        let mut record = None;
        let end = log.read(&start, &mut |it| {
            if it.stamp.index == index {
                record = Some(*it);
            }
        })?;
        Ok(Self { log, start, end: end.point(), record })
    }
}

/// Replays a data directory's log up to the record `index`.
///
/// # Errors
/// Unless that is the first record at which the machine fails. If it is, the process keeps the
/// memory of one machine.
pub fn diagnose(data: &Path, settings: &Settings, index: Index) -> Result<Diagnosis> {
    let Located { start, end, record, .. } = Located::of(data, index)?;
    ensure!(index > start.last.index, "record {index} is in a snapshot, so it was applied");
    let record = record.with_context(|| {
        format!(
            "the log ends at record {}, so record {index} never reached this disk. Start the \
             nodes: if the request is repeated, they name its new record",
            end.last.index
        )
    })?;
    let (reached, before) = mpsc::channel();
    let history = History::of_log(data, &settings.plan)?;
    let settings = settings.clone();
    let replayed = guarded_replay::run(move || {
        let Replayed { mut machine, .. } = history.state_at(Index(index.0 - 1))?;
        let in_slot = machine.sessions().get(record.command.session.0 as usize);
        let session = match record.command.parse() {
            Ok(Body::Negotiate(logon)) => Some((logon.uuid, logon.key_id)),
            Ok(Body::Establish(logon)) => Some((logon.uuid, logon.key_id)),
            _ => in_slot.map(|session| (session.uuid, session.key_id)),
        };
        let venue = VenueState::of(&machine, &settings.plan.book.symbols);
        reached.send((venue, session)).expect("the caller waits");
        Given::of(&settings.plan).admit(&record, &mut machine).map_err(|why| anyhow!("{why}"))?;
        machine.apply_whole(&record, &mut DiscardsAfterEncoding);
        Ok(())
    });
    let Err(error) = replayed else {
        bail!("this build applies record {index} without a failure. {RESTORE_ADVICE}");
    };
    let Ok((venue, session)) = before.try_recv() else { return Err(error) };
    let Poisoned { at, how } = error.downcast()?;
    if let Some(furthest) = executor_progress::beyond(data, record.stamp) {
        bail!(
            "this node has applied record {index} before, and gone on to record {furthest}, so a \
             void would lose what was acknowledged. Start the build that ran then. {RESTORE_ADVICE}"
        );
    }
    let symbol = at.symbol.filter(|symbol| venue.symbol_settings(*symbol).is_some());
    let quarantine = quarantine(symbol.is_some());
    let kind = CommandKind::from_code(record.command.kind);
    Ok(Diagnosis {
        record,
        how,
        session: session.map(|(uuid, key_id)| name_of(uuid, key_id, &venue)),
        instrument: symbol.map(|symbol| (symbol, venue.label(symbol))),
        blocks_repeats: kind.is_some_and(|it| void_blocks(it, quarantine, venue.rules)),
        later_records: end.last.index.0 - index.0,
        can_be_voided: venue.rules.has(Feature::RecoveryHalts),
    })
}

/// A session's id, with the name of its FIX session or else of its key.
fn name_of(uuid: SessionUuid, key_id: u64, venue: &VenueState) -> String {
    let fix = uuid.fix_id().and_then(|id| venue.fix.get(&id));
    match (fix, venue.keys.get(&key_id)) {
        (Some(fix), _) => {
            let name = fix.terms.definition.name.as_deref().unwrap_or_default();
            format!("{uuid} (FIX session {name})")
        }
        (None, Some(key)) => format!("{uuid} (key {})", key.key.name),
        (None, None) => uuid.to_string(),
    }
}

/// Takes reports and the feed's messages, in whose encoding the failure may lie, and drops them.
struct DiscardsAfterEncoding;

impl Outbox for DiscardsAfterEncoding {
    const KEEPS_MESSAGES: bool = true;

    fn free(&self) -> usize {
        usize::MAX
    }

    fn push(&mut self, _: Report) {}
}
