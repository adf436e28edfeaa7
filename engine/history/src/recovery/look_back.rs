//! Decides how much of an archive a restore reads.
//!
//! The state needs only the newest snapshot. But no snapshot has reports or trades, so the replay
//! begins early enough to make those that the venue cannot do without: the trades that can still be
//! busted, and the reports for which sessions will ask when they return.
//!
//! Limits: [`LOOK_BACK_NS`].

use crate::archive::{StoredArchive, eve_in_utc};
use crate::sources::{LOOK_BACK_NS, Source};
use crate::span::Moment;
use anyhow::Result;
use gavel_session::Session;
use gavel_types::{Nanos, ReportNo, TradingDay};
use gavel_venue::BustDays;
use std::path::Path;

/// A FIX gateway renews the checkpoint of a connected session well within this time.
const CHECKPOINT_AGE_NS_MAX: u64 = 3_600_000_000_000;

/// The part of an archive that a restore up to `until` needs. It also continues each of `others`.
pub(super) fn recent_part(folder: &Path, until: Moment, others: &[Source]) -> Result<Source> {
    let archive = StoredArchive::open(folder)?;
    let first = start(&archive, until).and_then(|start| {
        archive.first_file_from(|snapshot| {
            start.covers(snapshot) && others.iter().all(|it| snapshot.index <= it.reach.index)
        })
    });
    // If damage hides that file or spoils its snapshot, all are read.
    let all = archive.numbers();
    Source::of_files(folder, first.unwrap_or(*all.start())..=*all.end())
}

fn start(archive: &StoredArchive, until: Moment) -> Result<Moment> {
    let (machine, saved) = archive.snapshot_at(until)?;
    let end = archive.time_at(until)?.max(saved.time);
    let earliest = Nanos(end.0.saturating_sub(LOOK_BACK_NS));
    let day = BustDays::at(&machine, end).earliest().unwrap_or(TradingDay::utc(end));
    let needs = machine.sessions().iter().filter(|it| needs_reports(it));
    let last_connections = needs.map(|session| match (session.conn, session.away_since) {
        (Some(_), _) => saved.time,
        // Older rules do not say when a session has left.
        (None, Nanos(0)) => earliest,
        (None, since) => since,
    });
    let oldest = last_connections.filter(|time| *time >= earliest).min();
    let time = oldest.map_or(end, |time| Nanos(time.0.saturating_sub(CHECKPOINT_AGE_NS_MAX)));
    drop(machine);
    let day = day.max(TradingDay::utc(earliest));
    // Without this bound, every snapshot of the day would be loaded, to be found too late.
    archive.snapshot_by(time.min(eve_in_utc(day)), day)
}

/// A FIX session's state is in its reports. Another session needs them if it has missed a fill.
fn needs_reports(session: &Session) -> bool {
    session.uuid.fix_id().is_some() || (session.unread_fill != ReportNo(0) && !session.is_finished)
}
