//! The part of a history that is open at one time, and the replay of its records.

use super::player::{Player, Replayed, Run};
use crate::archive::StoredArchive;
use crate::sources::{Leg, Snapshot, Source, despite_damage, merge, plan_for};
use crate::span::{Moment, Span};
use anyhow::{Error, Result, anyhow, ensure};
use gavel_contract::{OrderMachine, Plan};
use gavel_pipeline::archive::Gap;
use gavel_types::{Index, Nanos};
use std::ops::RangeInclusive;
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

    /// The files of an archive from the snapshot before `from` to the next one. If one of them is
    /// damaged, all files, because a replay may get round it.
    pub(super) fn of_archive(archive: &StoredArchive, from: Moment) -> Result<Self> {
        match archive.files_from(from).and_then(|numbers| Self::of_files(archive, numbers)) {
            Ok(window) if window.damage().is_empty() => Ok(window),
            _ => Self::of_files(archive, archive.numbers()),
        }
    }

    pub(super) fn of_files(archive: &StoredArchive, numbers: RangeInclusive<u64>) -> Result<Self> {
        let is_last = numbers.end() == archive.numbers().end();
        let mut source = Source::of_files(archive.path(), numbers)?;
        // The newest header has the highest limits, under which every record can be replayed.
        source.head = archive.newest_head().map(|it| it.header).ok().or(source.head);
        let sources = vec![source];
        Ok(Self { plan: plan_for(&sources, None)?, sources, is_last })
    }

    pub(super) fn data_directory(&self) -> Option<&Path> {
        let [source] = &self.sources[..] else { return None };
        (!source.is_archive()).then_some(&source.folder)
    }

    /// Compares each source's first state and last record with what the others have there.
    fn compare_sources(&self) -> Result<()> {
        let legs = Leg::all(&self.sources, &self.plan)?;
        // Across a gap, no record can be compared.
        for [earlier, later] in legs.array_windows() {
            let extents = self.sources.iter().flat_map(Source::extents).map(|it| it.last);
            let mut own =
                extents.filter(|it| it.index <= earlier.last && earlier.chain.has((*it).into()));
            ensure!(
                own.all(|it| it.time <= later.snapshot.last.time),
                "time runs backwards after record {}, so the sources are not of one venue",
                earlier.last
            );
        }
        for source in &self.sources {
            let name = &source.name;
            // Only a record shows that a new history has begun.
            ensure!(
                source.extents().next().is_some(),
                "{name} has no records yet, or has lost them"
            );
            let mut is_used = false;
            for Leg { chain, .. } in &legs {
                let mut states = source.snapshots().map(|it| it.last);
                let first = states.find(|it| chain.has((*it).into()));
                let last = source.extents().filter_map(|it| chain.part_of(it)).map(|it| *it.end());
                let indexes = first.map(|it| it.index).into_iter().chain(last.max());
                for index in indexes.filter(|it| *it > Index(0)) {
                    is_used = true;
                    if index <= chain.after.index {
                        continue;
                    }
                    merge(&self.sources, chain, &(index..=index), &mut |records| {
                        ensure!(
                            first.is_none_or(|it| it.index != index || it == records[0].stamp),
                            "the sources differ in record {index}, so they are not of one venue"
                        );
                        Ok(())
                    })?;
                }
            }
            ensure!(
                is_used,
                "{name} is of another venue, or all its records are undone: leave it out"
            );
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
            self.refuse_damaged_archives()?;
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
                self.refuse_damaged_archives()?;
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
        let may_lack_end = self.sources.iter().any(|it| it.is_end_hidden && it.reach >= end);
        let is_whole = reached >= end.index && !may_lack_end;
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

    /// An archive records its gaps. Records that may be missing through damage are an error.
    fn refuse_damaged_archives(&self) -> Result<()> {
        let is_damaged = self.sources.iter().any(|it| it.is_archive() && !it.damage().is_empty());
        ensure!(!is_damaged, self.damaged("some records cannot be read"));
        Ok(())
    }

    /// An error that names the damage, and the command that finds all of it.
    fn damaged(&self, what: &str) -> Error {
        let first = self.sources.iter().find(|it| it.is_end_hidden).unwrap_or(&self.sources[0]);
        let noun = if first.is_archive() { "archive" } else { "journal" };
        let damage = self.damage();
        anyhow!(
            "{} is damaged, unless a node has just changed it (see `gavel data {noun} verify`): \
             {what}{damage}",
            first.name
        )
    }

    /// The parts that could not be read, as further sentences.
    fn damage(&self) -> String {
        self.sources.iter().flat_map(Source::damage).map(|it| format!(". {it}")).collect()
    }
}
