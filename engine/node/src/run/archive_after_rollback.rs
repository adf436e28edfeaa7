//! Lets a recovered venue continue the archive of its older history.
//!
//! The archiver refuses a folder that does not fit its log. A thread then asks the committed state
//! which archived records stand, sets the others aside, and vouches for what is left.
//!
//! Invariants: an archive is changed only if it is known to be this venue's, its last record is of
//! an older history, and the recovered venue is in use. The thread is never joined, because the
//! folder may hang.

use crate::events::event;
use crate::venue::StateReader;
use anyhow::{Result, anyhow, ensure};
use gavel_book::Book;
use gavel_contract::Plan;
use gavel_history::archive::{Stands, StoredArchive};
use gavel_history::data_directory::set_aside;
use gavel_history::{Moment, Span};
use gavel_link::CounterWriter;
use gavel_pipeline::Given;
use gavel_pipeline::archive::{Author, Header};
use gavel_session::Sessioned;
use gavel_types::{Index, Stamp};
use std::path::PathBuf;

/// What is needed to fit an archive to the node's history.
pub(super) struct AfterRollback {
    pub(super) folder: PathBuf,
    pub(super) data: PathBuf,
    pub(super) plan: Plan,
    pub(super) author: Author,
    pub(super) vouched: CounterWriter,
}

impl AfterRollback {
    /// Makes one attempt. False if the archive's trouble has another cause than a rollback.
    pub(super) fn fit(&mut self, state: &StateReader) -> Result<bool> {
        let stands: &Stands<'_> = &|record| ask(state, move |it| it.holds_record(record));
        let is_fitted = StoredArchive::is_in(&self.folder) && self.fit_files(state, stands)?;
        Ok(StoredArchive::forget_undone_head(&self.folder, &self.data, stands)? || is_fitted)
    }

    fn fit_files(&mut self, state: &StateReader, stands: &Stands<'_>) -> Result<bool> {
        let newest = StoredArchive::open(&self.folder)?.newest_head()?.header;
        if !self.is_of_older_history(&newest, state)? {
            return Ok(false);
        }
        // If the old venue has archived since this one began, a client here may only be looking.
        let archived_us = newest.last.time.0 / 1_000;
        let is_contested = ask(state, move |it| {
            it.machine().is_closed()
                && it.rollbacks().last().is_some_and(|it| it.name < archived_us)
        })?;
        ensure!(
            !is_contested && state.has_been_in_use(),
            "it ends with record {} of the older history, so its exports may have undone trades. It \
             goes on after `gavel venue open`",
            newest.last.index
        );
        let _lock = StoredArchive::lock_for_pruning(&self.folder)?;
        let archive = StoredArchive::open(&self.folder)?;
        if archive.newest_head()?.header != newest {
            // Another member has done it.
            return Ok(true);
        }
        let undone = archive.undone(stands)?;
        let last_kept = undone.as_ref().map_or(Some(newest.last), |it| it.last_kept);
        if !self.is_own(&archive, &newest, last_kept, state)? {
            return Ok(false);
        }
        if let Some(undone) = undone {
            let aside = archive.set_aside(&undone, (&self.plan, self.author), &self.data)?;
            event!(
                ArchiveRolledBack,
                "the archive's records that a rollback has undone, up to {}, are now in {}",
                newest.last.index,
                aside.display()
            );
        } else if self.vouched.at() >= newest.number {
            return Ok(false);
        }
        if last_kept.is_some() {
            let number = StoredArchive::open(&self.folder)?.newest_head()?.header.number;
            self.vouched.raise(number.max(self.vouched.at()));
        }
        Ok(true)
    }

    fn is_of_older_history(&self, newest: &Header, state: &StateReader) -> Result<bool> {
        let archived = newest.last.term;
        let is_older = ask(state, move |it| {
            let own = it.term_runs().last().map(|run| run.term).unwrap_or_default();
            own > archived && own.is_of_other_history(archived) && !it.rollbacks().is_empty()
        })?;
        Ok(is_older && newest.venue == Given::of(&self.plan).instruments())
    }

    /// Another venue may have the same instruments, terms and indexes, but not the same times. The
    /// audit trail knows those of some records. Failing that, the archive's writer decides.
    fn is_own(
        &self,
        archive: &StoredArchive,
        newest: &Header,
        last_kept: Option<Stamp>,
        state: &StateReader,
    ) -> Result<bool> {
        let last = last_kept.unwrap_or_default();
        let audited = ask(state, move |it| {
            let stamps = it.reference_data().audit(0).map(|entry| entry.stamp);
            stamps.take_while(|stamp| stamp.index <= last.index).last()
        })?;
        if let Some(own) = audited
            && let Some(archived) = stamp_at(archive, own.index)
        {
            return Ok(archived == own);
        }
        let Author { disk, cluster, .. } = self.author;
        Ok(newest.disk == disk
            || (cluster != 0 && newest.cluster == cluster)
            || archive.is_noted_in(&self.data.join(set_aside::OLD)))
    }
}

/// `None` if the archive lacks the record, or cannot read it.
fn stamp_at(archive: &StoredArchive, index: Index) -> Option<Stamp> {
    let after = Moment::Index(Index(index.0.checked_sub(1)?));
    let mut found = None;
    let read = archive.read(Span { after, until: Moment::Index(index) }, |record| {
        found = found.or(record.ok().map(|it| it.stamp));
    });
    read.ok().and(found)
}

fn ask<T: Send + 'static>(
    state: &StateReader,
    question: impl FnOnce(&Sessioned<Book>) -> T + Send + 'static,
) -> Result<T> {
    state.committed(question).map_err(|problem| anyhow!(problem.detail))
}
