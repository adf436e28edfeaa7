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
use gavel_types::{Nanos, ReportNo, Stamp, TradingDay};
use gavel_venue::BustDays;
use std::path::Path;

/// A FIX gateway renews the checkpoint of a connected session well within this time.
const CHECKPOINT_AGE_NS_MAX: u64 = 3_600_000_000_000;

/// The part of an archive that a restore up to `until` needs. It also continues each of `others`.
pub(super) fn recent_part(folder: &Path, until: Moment, others: &[Source]) -> Result<Source> {
    let archive = StoredArchive::open(folder)?;
    let continues =
        |snapshot: &Stamp, other: &Source| other.is_empty() || snapshot.index <= other.reach.index;
    // The snapshots that would tell what is needed may be damaged.
    let a_week = |_| archive.time_at(until).map(|end| Moment::Time(a_week_before(end)));
    let first = start(&archive, until).or_else(a_week).and_then(|start| {
        archive.first_file_from(|snapshot| {
            start.covers(snapshot) && others.iter().all(|it| continues(snapshot, it))
        })
    });
    // If a damaged header hides that file, all are read.
    let all = archive.numbers();
    Source::of_files(folder, first.unwrap_or(*all.start())..=*all.end())
}

fn start(archive: &StoredArchive, until: Moment) -> Result<Moment> {
    let (machine, saved) = archive.snapshot_at(until)?;
    let end = archive.time_at(until)?.max(saved.time);
    let earliest = a_week_before(end);
    let day = BustDays::at(&machine, end).earliest().unwrap_or(TradingDay::utc(end));
    let mut has_orders = vec![false; machine.sessions().len()];
    machine.machine().for_each_live(|order| has_orders[order.session.0 as usize] = true);
    let sessions = machine.sessions().iter().zip(has_orders);
    let oldest = sessions.filter_map(|it| needs_reports_since(it, saved.time, earliest)).min();
    let time = oldest.map_or(end, |time| Nanos(time.0.saturating_sub(CHECKPOINT_AGE_NS_MAX)));
    drop(machine);
    let day = day.max(TradingDay::utc(earliest));
    // Without this bound, every snapshot of the day would be loaded, to be found too late.
    archive.snapshot_by(time.min(eve_in_utc(day)), day)
}

fn a_week_before(time: Nanos) -> Nanos {
    Nanos(time.0.saturating_sub(LOOK_BACK_NS))
}

/// The end of a session's last connection, if it needs the reports since. A FIX session's state is
/// in its reports. Any session needs them if it has missed a fill, or has left orders behind.
fn needs_reports_since(
    (session, has_orders): (&Session, bool),
    now: Nanos,
    earliest: Nanos,
) -> Option<Nanos> {
    // Under older rules `away_since` is 0.
    let left = if session.conn.is_some() { now } else { session.away_since };
    let may_have_missed =
        (has_orders || session.unread_fill != ReportNo(0)) && !session.is_finished;
    let is_recent_fix = session.uuid.fix_id().is_some() && (left >= earliest || left == Nanos(0));
    (may_have_missed || is_recent_fix).then_some(left.max(earliest))
}
