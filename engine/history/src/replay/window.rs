//! The part of a history that is open at one time, and the replay of its records.

use super::player::{Player, Replayed, Run};
use crate::archive::StoredArchive;
use crate::sources::{Leg, Snapshot, Source, despite_damage, merge, plan_for};
use crate::span::{Moment, Span};
use anyhow::{Error, Result, anyhow, ensure};
use gavel_contract::{OrderMachine, Plan};
use gavel_pipeline::archive::Gap;
use gavel_types::{Index, Nanos};
use std::path::Path;

#[derive(Debug)]
pub(super) struct Window {
    sources: Vec<Source>,
    pub(super) plan: Plan,
    /// False if the history goes on in a further window.
    pub(super) is_last: bool,
}

impl Window {
    /// All that the sources have. Fails if they are not of one venue.
    pub(super) fn whole(sources: Vec<Source>, plan: Plan) -> Result<Self> {
        let window = Self { sources, plan, is_last: true };
        if window.sources.len() > 1 {
            window.compare_sources()?;
        }
        Ok(window)
    }

    /// The files of an archive from the snapshot before `from` to the next one.
    pub(super) fn of_archive(archive: &StoredArchive, from: Moment) -> Result<Self> {
        let numbers = archive.files_from(from)?;
        let is_last = numbers.end() == archive.numbers().end();
        let mut source = Source::of_files(archive.path(), numbers)?;
        // The newest header has the highest limits, under which every record can be replayed.
        source.head = Some(archive.newest_head()?.header);
        let sources = vec![source];
        Ok(Self { plan: plan_for(&sources, None)?, sources, is_last })
    }

    pub(super) fn data_directory(&self) -> Option<&Path> {
        let [source] = &self.sources[..] else { return None };
        (!source.is_archive()).then_some(&source.folder)
    }

    /// Compares each source's first state and last record with what the others have there.
    fn compare_sources(&self) -> Result<()> {
        let venue = self.sources.iter().find_map(|it| it.head).map(|it| it.venue);
        for source in &self.sources {
            let name = &source.name;
            let is_same = source.head.is_none_or(|it| Some(it.venue) == venue);
            ensure!(is_same, "{name} is the archive of another venue");
            // Only a record shows that a new history has begun.
            ensure!(source.extents().next().is_some(), "{name} has no records yet");
        }
        for Leg { chain, .. } in Leg::all(&self.sources, &self.plan)? {
            for source in &self.sources {
                let mut states = source.snapshots().map(|it| it.last);
                let first = states.find(|it| chain.has((*it).into()));
                let last = source.extents().filter_map(|it| chain.part_of(it)).map(|it| *it.end());
                let indexes = first.map(|it| it.index).into_iter().chain(last.max());
                for index in indexes.filter(|it| *it > chain.after.index) {
                    merge(&self.sources, &chain, &(index..=index), &mut |records| {
                        ensure!(
                            first.is_none_or(|it| it.index != index || it == records[0].stamp),
                            "the sources differ in record {index}, so they are not of one venue"
                        );
                        Ok(())
                    })?;
                }
            }
        }
        Ok(())
    }

    /// The newest intact snapshot before the span, or else the oldest.
    pub(super) fn start<M: OrderMachine>(
        &self,
        empty: fn(&Plan) -> M,
        span: Span,
    ) -> Result<Replayed<M>> {
        let start = despite_damage(&self.sources, || {
            let mut legs = Leg::all(&self.sources, &self.plan)?;
            if span.after == Moment::BEGINNING && self.data_directory().is_some() {
                // What a member has kept from before it caught up by a snapshot is a leftover.
                let reached = legs.iter().rposition(|it| span.until.covers(&it.snapshot.last));
                legs.drain(..reached.unwrap_or(0));
            }
            let all = legs.iter().flat_map(|leg| leg.snapshots(&self.sources));
            let early = all.filter(|(_, it)| span.after.covers(&it.last));
            let oldest = legs.first().map(|leg| (leg.source, leg.snapshot));
            let start = early.max_by_key(|(_, it)| it.last.index).or(oldest);
            self.load(
                empty,
                start.ok_or_else(|| {
                    anyhow!("no intact snapshot can be replayed{}", self.damage())
                })?,
            )
        })?;
        if !span.after.covers(&start.last) {
            self.refuse_damaged_archive()?;
        }
        Ok(start)
    }

    /// Continues a replay to the end of its span, or of this window.
    pub(super) fn play<M: OrderMachine>(
        &self,
        empty: fn(&Plan) -> M,
        run: &mut Run<'_, M, impl Player<M>>,
    ) -> Result<()> {
        for leg in Leg::all(&self.sources, &self.plan)? {
            let reached = run.played.end.last.index;
            let saved = leg.snapshot.last;
            if !run.played.is_over && saved.index > reached {
                self.refuse_damaged_archive()?;
                let gap = Gap { first: reached.next(), last: saved.index, recorded: Nanos(0) };
                run.played.gaps.push(gap);
                match run.span.until.covers(&saved) {
                    true => run.leap(self.load(empty, (leg.source, leg.snapshot))?),
                    false => run.played.is_over = true,
                }
            }
            if run.played.is_over {
                return Ok(());
            }
            self.play_records(&leg, run)?;
        }
        let reached = run.played.end.last.index;
        let end = self.sources.iter().map(|it| it.reach).max().unwrap_or_default();
        let is_whole = reached >= end.index && self.sources.iter().any(|it| !it.is_end_hidden);
        ensure!(
            run.played.is_over || is_whole,
            self.damaged(&format!("record {} is intact in no source", reached.next()))
        );
        Ok(())
    }

    fn play_records<M: OrderMachine>(
        &self,
        leg: &Leg,
        run: &mut Run<'_, M, impl Player<M>>,
    ) -> Result<()> {
        let wanted = run.played.end.last.index.next()..=leg.last;
        if wanted.is_empty() {
            return Ok(());
        }
        // Only an error ends a merge early.
        let mut outcome = None;
        let merged = merge(&self.sources, &leg.chain, &wanted, &mut |records| {
            for record in records {
                let taken = run.take(record);
                if taken.is_err() || run.played.is_over {
                    outcome = Some(taken);
                    return Err(Error::msg("the replay has ended"));
                }
            }
            Ok(())
        });
        outcome.unwrap_or_else(|| merged.map_err(|why| self.damaged(&format!("{why:#}"))))
    }

    fn load<M: OrderMachine>(
        &self,
        empty: fn(&Plan) -> M,
        (source, snapshot): (usize, Snapshot),
    ) -> Result<Replayed<M>> {
        let (machine, _) =
            self.sources[source].load_into(empty(&self.plan), &snapshot, &self.plan)?;
        Ok(Replayed { machine, last: snapshot.last })
    }

    /// An archive records its gaps. If one archive lacks records through damage, that is an error.
    fn refuse_damaged_archive(&self) -> Result<()> {
        let is_damaged =
            matches!(&self.sources[..], [it] if it.is_archive() && !it.damage().is_empty());
        ensure!(!is_damaged, self.damaged("some records cannot be read"));
        Ok(())
    }

    /// An error that names the damage, and the command that finds all of it.
    fn damaged(&self, what: &str) -> Error {
        let first = &self.sources[0];
        let noun = if first.is_archive() { "archive" } else { "journal" };
        let damage = self.damage();
        anyhow!("{} is damaged (see `gavel data {noun} verify`): {what}{damage}", first.name)
    }

    /// The parts that could not be read, as further sentences.
    fn damage(&self) -> String {
        self.sources.iter().flat_map(Source::damage).map(|it| format!(". {it}")).collect()
    }
}
