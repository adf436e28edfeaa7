//! Follows the identities of all FIX sessions' orders through a replay.
//!
//! A snapshot has no identities. Those of its orders come from a second replay, which begins ever
//! further back until it meets their entries or a checkpoint of their session. Where a data
//! directory's log is gone, its stored reports stand in.

use crate::replay::{History, Player, Replayed};
use crate::span::{Moment, Span};
use anyhow::{Result, anyhow};
use gavel_book::Book;
use gavel_contract::{FileName, FileStore, ForEach, Machine};
use gavel_fix::drop_copy::Stored;
use gavel_fix::{Identified, Identities, Identity};
use gavel_io::file_store::DataFiles;
use gavel_io::zstd_codec::Zstd;
use gavel_pipeline::{scan_reports, snapshot};
use gavel_session::Sessioned;
use gavel_types::{ClOrdId, CommandKind, Index, LogRecord, Report, SessionSlot, SessionUuid};
use rustc_hash::FxHashMap;
use std::collections::BTreeSet;
use std::path::Path;

type State = Sessioned<Book>;

/// The identities of the live FIX orders. As a [`Player`], it only follows them.
#[derive(Default)]
pub struct FixOrders<'a> {
    /// Where [`Self::complete`] searches, until it has done so.
    history: Option<&'a History>,
    /// The data directory whose stored reports precede the replay.
    reports: Option<&'a Path>,
    /// The last record of the snapshot from which the replay began.
    start: Option<Index>,
    sessions: FxHashMap<SessionSlot, (SessionUuid, Identities)>,
}

impl Player for FixOrders<'_> {
    fn restored(&mut self, state: &Replayed) {
        self.start.get_or_insert(state.last.index);
        if let Some(folder) = self.reports.take() {
            // Without the stored reports, the older orders keep their numbers.
            let _ = self.read_folder(folder, &state.machine);
        }
        self.sessions.values_mut().for_each(|(_, it)| it.skip());
    }

    fn pass(&mut self, record: &LogRecord, machine: &mut State) -> Result<()> {
        self.play(record, machine)
    }

    fn play(&mut self, record: &LogRecord, machine: &mut State) -> Result<()> {
        self.before(record, machine);
        machine.apply_whole(record, &mut ForEach(|report| drop(self.read(&report))));
        Ok(())
    }
}

impl<'a> FixOrders<'a> {
    #[must_use]
    pub fn new(history: &'a History) -> Self {
        Self { history: Some(history), ..Self::default() }
    }

    /// Must see each record before the machine applies it.
    #[inline]
    pub fn before(&mut self, record: &LogRecord, machine: &State) {
        let slot = record.command.session;
        if record.command.kind == CommandKind::Memo.code() || self.sessions.contains_key(&slot) {
            self.admit(slot, machine);
        }
    }

    /// Follows a slot if a FIX session has it. Slots are reused.
    fn admit(&mut self, slot: SessionSlot, machine: &State) {
        let uuid = machine.sessions().get(slot.0 as usize).map(|it| it.uuid);
        match uuid.filter(|it| it.fix_id().is_some()) {
            Some(uuid) if self.sessions.get(&slot).is_some_and(|it| it.0 == uuid) => {}
            Some(uuid) => _ = self.sessions.insert(slot, (uuid, Identities::default())),
            None => _ = self.sessions.remove(&slot),
        }
    }

    /// Must see each report. `None` unless it is of a FIX session.
    #[inline]
    pub fn read(&mut self, report: &Report) -> Option<Identified> {
        let (_, session) = self.sessions.get_mut(&report.session)?;
        Some(session.read(&report.parse().ok()?.into()))
    }

    /// As [`Self::read`], for a stored report from before the state `machine`.
    pub fn read_stored(
        &mut self,
        slot: SessionSlot,
        stored: &Stored,
        machine: &State,
    ) -> Option<Identified> {
        self.admit(slot, machine);
        Some(self.sessions.get_mut(&slot)?.1.read(&stored.report))
    }

    #[must_use]
    pub fn of(&self, slot: SessionSlot, name: ClOrdId) -> Option<&Identity> {
        self.sessions.get(&slot)?.1.of(name).map(|it| &**it)
    }

    /// Finds the identities from before the replay, which has reached the state `machine`. A
    /// damaged file ends the search, so that it hinders no export of a later period.
    pub fn complete(&mut self, machine: &State) {
        let (Some(history), at) = (self.history.take(), machine.applied()) else { return };
        let replay = |after, reports| {
            let mut earlier = Self { reports, ..Self::default() };
            let span = Span { after: Moment::Index(Index(after)), until: Moment::Index(at) };
            history.replay(span, &mut earlier).ok().map(|_| earlier)
        };
        let mut tries = 0;
        while let Some(Index(start @ 1..)) = self.start.filter(|_| !self.is_whole(machine)) {
            let further = if tries == 0 { 0 } else { at.0.saturating_sub(start) };
            tries += 1;
            let earlier = replay((start - 1).saturating_sub(further), None);
            if let Some(earlier) = earlier.filter(|it| it.start < self.start) {
                *self = earlier;
                continue;
            }
            if let Some(data) = history.data_directory()
                && let Some(earlier) = replay(start, Some(data))
            {
                *self = earlier;
            }
            return;
        }
    }

    fn is_whole(&self, machine: &State) -> bool {
        let all = machine.sessions();
        let mut is_whole = (0..).map(SessionSlot).zip(all).all(|(slot, it)| {
            let is_in_step = || self.sessions.get(&slot).is_some_and(|it| it.1.is_in_step());
            it.uuid.fix_id().is_none() || it.conn.is_none() || is_in_step()
        });
        machine.machine().for_each_live(|order| {
            is_whole &= all[order.session.0 as usize].uuid.fix_id().is_none()
                || self.of(order.session, order.cl_ord_id).is_some_and(|it| it.is_whole);
        });
        is_whole
    }

    fn read_folder(&mut self, folder: &Path, machine: &State) -> Result<()> {
        let mut files = DataFiles::new(folder, 0);
        let mut codec = Zstd::new()?;
        let mut own = report_files(&mut files, machine.applied())?;
        // Fetched files hold the older reports, and the first of them has the newest of those.
        for number in own.split_off(&FileName::FETCHED).into_iter().rev().chain(own) {
            scan_reports(&mut files, &mut codec, number, &mut |slot, report, frame| {
                if report.stamp.index <= machine.applied() {
                    self.read_stored(slot, &Stored::new(report, frame), machine);
                }
            });
        }
        Ok(())
    }
}

/// The numbers of the files that may hold reports up to a snapshot.
///
/// # Errors
/// If the folder or the snapshot cannot be read.
pub fn report_files(files: &mut DataFiles, snapshot: Index) -> Result<BTreeSet<u64>> {
    let header = snapshot::header(files, snapshot).map_err(|why| anyhow!("{why}"))?;
    let numbers = files.list()?.into_iter().filter_map(|file| match file.name {
        FileName::Reports(number) if number <= header.reports_file => Some(number),
        FileName::Reports(number @ FileName::FETCHED..FileName::FORMER) => Some(number),
        _ => None,
    });
    Ok(numbers.collect())
}
