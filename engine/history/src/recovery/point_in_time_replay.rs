//! Point-in-time recovery: replays the chosen records of a restore's sources into stored reports
//! and trades and one snapshot, with which a new log begins.
//!
//! Invariants: the replay is guarded, so a poison record is an error and not a crash.
//! Limits: the memory of one machine.

use super::continue_archives::continue_all;
use super::lost_controls::LostControls;
use super::records_to_keep::{Selection, select};
use super::restore_sources::{Request, Sources};
use crate::backup::Damaged;
use crate::backup::files::Target;
use crate::data_directory::{LOST_CONTROLS, stored_config, vote_file};
use crate::guarded_replay::{self, advise_until};
use crate::sources::{Leg, Replay, Source, despite_damage, merge};
use crate::span::Moment;
use crate::state_digest::show;
use anyhow::{Context, Error, Result, ensure};
use gavel_api::lock;
use gavel_io::storage::{LogDirectory, segment_file_name};
use gavel_journal::LogPoint;
use gavel_journal::format::UNIT_BYTES;
use gavel_pipeline::trades::Trade;
use gavel_types::{Index, LogRecord, Stamp};
use serde::Serialize;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

/// What some records have done.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Counts {
    pub records: u64,
    pub trades: u64,
    pub busts: u64,
    /// The transfers that have moved money.
    pub transfers: u64,
}

/// The result of a point-in-time recovery, or of its dry run.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Rebuilt {
    /// The last record that is kept.
    pub index: u64,
    /// The time of that record (RFC 3339).
    pub time: String,
    /// The newest term that any source knows. The restored venue begins above it.
    pub term: u64,
    /// Digest of all state at `index`.
    pub digest: String,
    /// Digest of the live orders.
    pub book_digest: String,
    /// The record of the snapshot with which the replay began; 0 for the log's beginning.
    pub snapshot: u64,
    /// What was replayed after that snapshot.
    pub kept: Counts,
    /// The last record that the sources are known to have had.
    pub sources_end: u64,
    /// In a dry run: what the records after `index` did, as far as they can be replayed.
    pub lost: Option<Counts>,
    /// The emergency controls among the records after `index`.
    pub lost_controls: LostControls,
    /// The records of an older history, which the restored one has replaced.
    pub undone: Option<Undone>,
    /// True if the sources are of a rehearsal.
    pub rehearsal: bool,
    pub warnings: Vec<String>,
}

/// The records that one source has of an older history.
#[derive(Clone, Debug, Serialize)]
pub struct Undone {
    pub source: PathBuf,
    pub first: u64,
    pub last: u64,
    /// In a dry run: what they did, as far as they can be replayed.
    pub lost: Option<Counts>,
}

impl Counts {
    /// Applies records, and counts what they do.
    fn apply(&mut self, replay: &mut Replay, records: &[LogRecord]) -> Result<()> {
        let mut count = |row: &Trade| match row.transfer_kind() {
            Some(_) => self.transfers += 1,
            None if row.is_text() => {}
            None if row.is_bust => self.busts += 1,
            None => self.trades += 1,
        };
        replay.apply(records, &mut count).map_err(Error::msg)?;
        self.records += records.len() as u64;
        Ok(())
    }
}

/// Says what a restore would keep and lose. It writes only under TMPDIR.
///
/// # Errors
/// If the restore would fail for its sources.
pub fn dry_run(request: &Request) -> Result<Rebuilt> {
    let scratch = tempfile::tempdir().context("no temporary directory: set TMPDIR")?;
    let mut sources = Sources::open(request, scratch.path())?;
    sources.plan.reports.bytes_max = 0;
    sources.plan.trades_bytes_max = 0;
    let sources = Arc::new(sources);
    let mut rebuilt =
        despite_damage(&sources.all, || attempt(request, &sources, scratch.path(), true))?;
    if let Some(undone) = rebuilt.undone.as_mut().filter(|_| request.sources.len() > 1) {
        let until = Moment::Index(Index(undone.first - 1));
        let older = Request { sources: vec![undone.source.clone()], until, ..request.clone() };
        undone.lost = dry_run(&older).ok().and_then(|it| it.lost);
    }
    Ok(rebuilt)
}

/// Fills `target` with the files of a data directory.
pub(super) fn rebuild(request: &Request, target: &mut Target) -> Result<Rebuilt> {
    let scratch = tempfile::tempdir_in(&target.path)?;
    let sources = Arc::new(Sources::open(request, scratch.path())?);
    let (rebuilt, made) = despite_damage(&sources.all, || {
        let made = tempfile::tempdir_in(scratch.path())?;
        Ok((attempt(request, &sources, made.path(), false)?, made))
    })?;
    // Opening a data directory gives it an identity.
    drop(LogDirectory::open(made.path())?);
    target.take_all(made.path())?;
    let first = LogPoint::restored(Stamp::default()).end.segment;
    target.write(&segment_file_name(first), &[0; UNIT_BYTES])?;
    let (term, history) = sources.newest();
    target.write(vote_file::FORMER, &vote_file::vote_of_restored(term, history))?;
    // A source may be restored itself, and still lack the controls that were lost then.
    let earlier = sources.all.iter().map(|it| gavel_text::read(&it.folder.join(LOST_CONTROLS)));
    let mut reminders = Vec::from_iter(earlier.flatten());
    if rebuilt.lost_controls.count > 0 {
        reminders.push(format!("After the restore, {}", rebuilt.lost_controls));
    }
    if !reminders.is_empty() {
        target.write(LOST_CONTROLS, reminders.join(" ").as_bytes())?;
    }
    if let Some(text) = &sources.configuration {
        target.write(stored_config::NAME, text.as_bytes())?;
    }
    Ok(rebuilt)
}

fn attempt(
    request: &Request,
    sources: &Arc<Sources>,
    folder: &Path,
    is_dry: bool,
) -> Result<Rebuilt> {
    let result = Arc::default();
    let selection = select(sources, request.until)?;
    let lost_controls = LostControls::of(&sources.all, &selection);
    ensure!(
        lost_controls.count == 0 || is_dry || request.is_closed || !request.is_venue,
        "{lost_controls} Leave out --open, and set them again before you reconcile or open the venue"
    );
    let job = Job {
        selection,
        lost_controls,
        request: request.clone(),
        sources: Arc::clone(sources),
        folder: folder.into(),
        is_dry,
        result: Arc::clone(&result),
    };
    let ran = guarded_replay::run(move || job.run());
    let rebuilt = lock(&result).take();
    let mut rebuilt = match (rebuilt, ran) {
        (rebuilt, Ok(())) => rebuilt.expect("a replay that succeeds has a result"),
        (None, Err(error)) => return Err(advise_until(error)),
        (Some(mut rebuilt), Err(error)) => {
            rebuilt.warnings.push(format!("Not all that is lost can be counted: {error:#}."));
            rebuilt
        }
    };
    let damage = sources.all.iter().flat_map(Source::damage);
    rebuilt.warnings.extend(damage.map(|what| format!("Not used: {what}.")));
    Ok(rebuilt)
}

/// The work of the guarded thread.
struct Job {
    request: Request,
    sources: Arc<Sources>,
    selection: Selection,
    lost_controls: LostControls,
    folder: PathBuf,
    is_dry: bool,
    /// Set once the kept records are replayed, so that it outlasts a poison record after them.
    result: Arc<Mutex<Option<Rebuilt>>>,
}

impl Job {
    fn run(self) -> Result<()> {
        let Selection { leg, end, undone, mut warnings } = self.selection.clone();
        let Sources { all, plan, .. } = &*self.sources;
        let legs = leg.clone().with_earlier(all, plan)?;
        let later = if self.is_dry { leg.chain.last.index.0 - leg.last.0 } else { 0 };
        let total = legs.iter().map(Leg::records).sum::<u64>() + later;
        let digests = self.digests_of_backups();
        let mut kept = Counts::default();
        let mut replay =
            Leg::replay_all(&legs, all, (plan, &self.folder), &mut |replay, records| {
                let digest_at = |index| digests.iter().find(|it| it.0 == index).map(|it| it.1);
                for part in records.split_inclusive(|it| digest_at(it.stamp.index).is_some()) {
                    kept.apply(replay, part)?;
                    digest_at(replay.last().index).map_or(Ok(()), |it| check_digest(replay, it))?;
                }
                (self.request.progress)(kept.records, total);
                Ok(())
            })?;
        for pair in legs.windows(2) {
            warnings.push(format!(
                "No source has all of the records {} to {}. The state includes what they did, but \
                 their reports and trades are absent.",
                pair[0].last.next(),
                pair[1].snapshot.last.index
            ));
        }
        let snapshot = legs[0].snapshot.last.index;
        if snapshot > Index(0) && all[leg.source].is_archive() {
            warnings.push(format!(
                "The reports and trades up to record {snapshot} are absent: the replay begins with \
                 the archive's snapshot of that record. Export older ones with --archive."
            ));
        } else if legs.len() == 1 && replay.lacks_history() {
            warnings.push(format!(
                "{} lacks some stored reports or trades up to record {snapshot}.",
                all[leg.source].name
            ));
        }
        for (nth, manifest) in &self.sources.manifests {
            let stale = manifest.stale.iter().filter(|_| all[*nth].reach == end);
            warnings.extend(
                stale.map(|why| {
                    format!("The backup may lack acknowledged records or history. {why}")
                }),
            );
        }
        if !self.is_dry {
            replay.write_snapshot().map_err(Error::msg)?;
        }
        if self.request.is_venue {
            warnings.extend(continue_all(&self.sources, &leg, &self.folder, self.is_dry));
        }
        *lock(&self.result) = Some(Rebuilt {
            index: leg.last.0,
            time: format!("{:.3}", gavel_text::utc(replay.last().time.0)),
            term: self.sources.newest().0.0,
            digest: show(replay.machine().node_digest()),
            book_digest: show(replay.machine().book_digest()),
            snapshot: snapshot.0,
            kept,
            sources_end: end.index.0,
            lost: self.is_dry.then(Counts::default),
            lost_controls: self.lost_controls.clone(),
            undone: undone.map(|(nth, first)| Undone {
                source: self.request.sources[nth].clone(),
                first: first.0,
                last: all[nth].reach.index.0,
                lost: None,
            }),
            rehearsal: self.sources.is_rehearsal,
            warnings,
        });
        if self.is_dry { self.count_lost(&mut replay, kept.records, total) } else { Ok(()) }
    }

    /// The digests that the backups of the chosen log promise, each with its record.
    fn digests_of_backups(&self) -> Vec<(Index, &str)> {
        let Sources { all, manifests, .. } = &*self.sources;
        let chosen =
            manifests.iter().filter(|(nth, _)| self.selection.leg.chain.has(all[*nth].reach));
        chosen.map(|(_, it)| (it.digested(), it.digest.as_str())).collect()
    }

    /// Replays the records after the restored state. The result is updated after each, because the
    /// next may be a poison record.
    fn count_lost(&self, replay: &mut Replay, done: u64, total: u64) -> Result<()> {
        let Selection { leg, end, .. } = &self.selection;
        let last = leg.chain.last;
        let mut lost = Counts::default();
        merge(&self.sources.all, &leg.chain, &(leg.last.next()..=last.index), &mut |records| {
            for record in records.chunks(1) {
                lost.apply(replay, record)?;
                lock(&self.result).iter_mut().for_each(|result| result.lost = Some(lost));
            }
            (self.request.progress)(done + lost.records, total);
            Ok(())
        })?;
        ensure!(last == *end, "record {} is intact in no source", last.index.next());
        Ok(())
    }
}

fn check_digest(replay: &Replay, promised: &str) -> Result<()> {
    let found = show(replay.machine().node_digest());
    ensure!(
        found == promised,
        Damaged(format!("its replay gives the digest {found}, its manifest {promised:?}"))
    );
    Ok(())
}
