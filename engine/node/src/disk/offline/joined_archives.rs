//! Several archives of one venue, read as the one log that leads to their newest record. So the
//! records that a recovery has undone are left out, and one archive fills the gaps of another.
//!
//! Limits: opening them reads the header of each file.

use super::Replayed;
use super::log_reassembly::{Chain, Snapshot, Source, merge, plan_for};
use super::replay::{Played, Player, Run, Span};
use anyhow::{Context, Result, ensure};
use gavel_contract::Plan;
use gavel_pipeline::archive::Gap;
use gavel_types::{Index, Nanos};
use std::path::PathBuf;

#[derive(Debug)]
pub struct JoinedArchives {
    sources: Vec<Source>,
    /// Oldest first. Between two of them lies a gap that all archives have.
    parts: Vec<Part>,
    plan: Plan,
}

/// The records of a chain up to `last`, which stand.
#[derive(Debug)]
struct Part {
    chain: Chain,
    last: Index,
}

impl JoinedArchives {
    pub(super) fn open(folders: &[PathBuf]) -> Result<Self> {
        let sources: Vec<_> =
            folders.iter().map(|it| Source::of_archive(it)).collect::<Result<_>>()?;
        let venue = |source: &Source| source.head.map(|it| it.venue);
        for source in &sources {
            let name = &source.name;
            ensure!(venue(source) == venue(&sources[0]), "{name} is the archive of another venue");
            // Only a record shows that a new history has begun.
            ensure!(source.extents().next().is_some(), "the archive {name} has no records yet");
        }
        let end = sources.iter().map(|it| it.reach).max().unwrap_or_default();
        let newest = Chain::ending_with(&sources, end);
        let chains = std::iter::successors(Some(newest), |it| it.before(&sources, &sources));
        let mut parts = Vec::from_iter(chains.map(|chain| Part { last: chain.last.index, chain }));
        parts.reverse();
        let mut joined = Self { plan: plan_for(&sources, None)?, sources, parts };
        joined.leave_out_undone()?;
        joined.parts.iter().try_for_each(|part| joined.compare(part))?;
        Ok(joined)
    }

    /// A rollback that lies in a gap may have undone records before it. A later state knows which.
    fn leave_out_undone(&mut self) -> Result<()> {
        let [earlier @ .., newest] = &self.parts[..] else { return Ok(()) };
        let term = newest.chain.last.term;
        if earlier.iter().any(|it| it.chain.last.term.is_of_other_history(term)) {
            let later = self.snapshots(newest).max_by_key(|it| it.1.last.index);
            let (source, later) = later.context("no snapshot leads to the archives' end")?;
            let (later, _) = source.load(later, &self.plan)?;
            let count = earlier.len();
            for part in &mut self.parts[..count] {
                part.last = part.chain.last_shared(|term, index| later.holds(term, index));
            }
        }
        Ok(())
    }

    /// Compares each archive's first state and last record with what the others have there.
    fn compare(&self, part: &Part) -> Result<()> {
        let Part { chain, .. } = part;
        for source in &self.sources {
            let first = source.snapshots().map(|it| it.last).find(|it| chain.has((*it).into()));
            let last = source.extents().filter_map(|it| chain.part_of(it)).map(|it| *it.end());
            let indexes = first.map(|it| it.index).into_iter().chain(last.max());
            for index in indexes.filter(|it| *it > chain.after.index) {
                merge(&self.sources, chain, &(index..=index), &mut |records| {
                    ensure!(
                        first.is_none_or(|it| it.index != index || it == records[0].stamp),
                        "the archives differ in record {index}, so they are not of one venue"
                    );
                    Ok(())
                })?;
            }
        }
        Ok(())
    }

    fn snapshots<'a>(&'a self, part: &'a Part) -> impl Iterator<Item = (&'a Source, &'a Snapshot)> {
        let all = self.sources.iter().flat_map(|it| it.snapshots().map(move |state| (it, state)));
        all.filter(|(_, it)| it.last.index <= part.last && part.chain.has(it.last.into()))
    }

    fn load(&self, (source, snapshot): (&Source, &Snapshot)) -> Result<Replayed> {
        Ok(Replayed { machine: source.load(snapshot, &self.plan)?.0, last: snapshot.last })
    }

    pub(super) fn replay(&self, span: Span, player: &mut impl Player) -> Result<Played> {
        let all = || self.parts.iter().flat_map(|part| self.snapshots(part));
        let index = |(_, it): &(&Source, &Snapshot)| it.last.index;
        let early = all().filter(|(_, it)| span.after.covers(&it.last)).max_by_key(index);
        let start = early.or_else(|| all().min_by_key(index));
        let start = self.load(start.context("the archives have no usable snapshot")?)?;
        let mut run = Run::new(span, player, self.plan.clone(), start);
        for part in &self.parts {
            let reached = run.played.end.last.index;
            let Some(first) = self.snapshots(part).min_by_key(index) else { continue };
            let saved = first.1.last;
            if saved.index > reached && !run.played.is_over {
                let gap = Gap { first: reached.next(), last: saved.index, recorded: Nanos(0) };
                run.played.gaps.push(gap);
                match span.until.covers(&saved) {
                    true => run.leap(self.load(first)?),
                    false => run.played.is_over = true,
                }
            }
            self.play(part, &mut run)?;
        }
        run.finish()
    }

    /// Continues a replay to the end of a part, or of its span.
    fn play<P: Player>(&self, part: &Part, run: &mut Run<'_, P>) -> Result<()> {
        let wanted = run.played.end.last.index.next()..=part.last;
        if run.played.is_over || wanted.is_empty() {
            return Ok(());
        }
        let mut has_ended = false;
        let merged = merge(&self.sources, &part.chain, &wanted, &mut |records| {
            for record in records {
                run.take(record)?;
                // Only an error ends a merge early.
                has_ended = run.played.is_over;
                ensure!(!has_ended, "the span has ended");
            }
            Ok(())
        });
        if has_ended { Ok(()) } else { merged }
    }
}
