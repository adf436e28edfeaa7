//! Divides a replay into legs at the gaps of its sources, and replays them into stores.

use super::{Chain, Snapshot, Source, merge};
use crate::span::Moment;
use anyhow::{Context, Error, Result, bail};
use gavel_book::Book;
use gavel_contract::{FileName, FileStore, Plan};
use gavel_io::file_store::{DataFiles, text};
use gavel_io::zstd_codec::Zstd;
use gavel_pipeline::OfflineReplay;
use gavel_types::{Index, LogRecord};
use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::path::Path;

pub type Replay = OfflineReplay<Book, DataFiles, Zstd>;

/// A part of a replay without a gap: a snapshot, and the records after it up to `last`.
#[derive(Clone, Debug)]
pub struct Leg {
    /// The position, among the sources, of the one that has the snapshot.
    pub source: usize,
    pub snapshot: Snapshot,
    pub chain: Chain,
    pub last: Index,
}

impl Leg {
    /// The leg to a chain's record `last`, from the first source that has a snapshot for it. A data
    /// directory has the reports and trades before its snapshots, so its newest is taken. Those of
    /// an archive must be made again, so its oldest is.
    pub fn to(sources: &[Source], chain: &Chain, last: Index, until: Moment) -> Option<Self> {
        chain.term_at(last)?;
        sources.iter().enumerate().find_map(|(nth, source)| {
            let mut usable = source.snapshots().filter(|it| {
                it.last.index <= last && until.covers(&it.last) && chain.has(it.last.into())
            });
            let snapshot = *if source.is_archive() { usable.next() } else { usable.next_back() }?;
            Some(Self { source: nth, snapshot, chain: chain.clone(), last })
        })
    }

    /// All legs that lead to the newest record of the sources, oldest first.
    pub fn all(sources: &[Source], plan: &Plan) -> Result<Vec<Self>> {
        let among = 0..sources.len();
        let end = sources.iter().map(|it| it.reach).max().unwrap_or_default();
        let newest = Chain::ending_with(sources, end);
        let mut chains = std::iter::successors(Some(newest), |it| it.before(sources, sources));
        let last = chains.find_map(|chain| Self::whole(sources, among.clone(), chain));
        last.map_or(Ok(Vec::new()), |leg| leg.after_those_of(sources, among, plan))
    }

    /// This leg, after those that its archive has before gaps. They add reports and trades.
    pub fn with_earlier(self, sources: &[Source], plan: &Plan) -> Result<Vec<Self>> {
        let source = self.source;
        match sources[source].is_archive() {
            true => self.after_those_of(sources, source..source + 1, plan),
            false => Ok(vec![self]),
        }
    }

    /// A chain from its oldest snapshot in the sources at the positions `among`.
    fn whole(sources: &[Source], among: Range<usize>, chain: Chain) -> Option<Self> {
        let all = among.flat_map(|nth| sources[nth].snapshots().map(move |it| (nth, *it)));
        let usable = all.filter(|(_, it)| chain.has(it.last.into()));
        let (source, snapshot) = usable.min_by_key(|(_, it)| it.last.index)?;
        Some(Self { source, snapshot, last: chain.last.index, chain })
    }

    fn after_those_of(
        self,
        sources: &[Source],
        among: Range<usize>,
        plan: &Plan,
    ) -> Result<Vec<Self>> {
        let before = |chain: &Chain| chain.before(sources, &sources[among.clone()]);
        let chains = std::iter::successors(before(&self.chain), before);
        let mut legs =
            Vec::from_iter(chains.filter_map(|it| Self::whole(sources, among.clone(), it)));
        for leg in &mut legs {
            // Nothing shows that the records before a gap were committed, unless a source says so.
            let committed = sources.iter().filter_map(|it| it.last_committed(&leg.chain));
            leg.last = committed.fold(leg.snapshot.last.index, Ord::max);
        }
        let term = self.snapshot.last.term;
        if legs.iter().any(|leg| leg.chain.last.term.is_of_other_history(term)) {
            // A rollback lies in a gap, and may have undone records before it.
            let (later, _) = sources[self.source].load(&self.snapshot, plan)?;
            for leg in &mut legs {
                let shared = leg.chain.last_shared(|term, index| later.holds(term, index));
                leg.last = leg.last.min(shared);
            }
            legs.retain(|leg| leg.last > leg.snapshot.last.index);
        }
        legs.reverse();
        legs.push(self);
        Ok(legs)
    }

    /// The snapshots from which this leg can be replayed, each with its source's position.
    pub fn snapshots(&self, sources: &[Source]) -> impl Iterator<Item = (usize, Snapshot)> {
        let all = (0..).zip(sources).flat_map(|(nth, it)| it.snapshots().map(move |it| (nth, *it)));
        all.filter(|(_, it)| it.last.index <= self.last && self.chain.has(it.last.into()))
    }

    /// The number of records to replay.
    pub fn records(&self) -> u64 {
        self.last.0 - self.snapshot.last.index.0
    }

    /// Replays legs in turn, with stores in the empty `folder`. `apply` must apply the records.
    pub fn replay_all(
        legs: &[Self],
        sources: &[Source],
        (plan, folder): (&Plan, &Path),
        apply: &mut dyn FnMut(&mut Replay, &[LogRecord]) -> Result<()>,
    ) -> Result<Replay> {
        let mut done: Option<Replay> = None;
        for leg in legs {
            let made = done.take().map_or(Ok(0), |mut it| it.settle()).map_err(Error::msg)?;
            let source = &sources[leg.source];
            let (machine, stored) = source.load(&leg.snapshot, plan)?;
            if let Some(reports_file) = stored {
                copy_stores(source, folder, plan, reports_file)?;
            }
            let ports = (DataFiles::offline(folder), Zstd::new()?);
            let from = leg.snapshot.last;
            let replay =
                done.insert(Replay::open(plan, (machine, from), stored.unwrap_or(made), ports)?);
            let wanted = from.index.next()..=leg.last;
            merge(sources, &leg.chain, &wanted, &mut |records| apply(replay, records))?;
        }
        done.context("there is nothing to replay")
    }
}

/// Copies the stored reports and trades that go with a snapshot, if the plan has such stores. A
/// file that cannot be read is noted and left out, because the state does not depend on it.
fn copy_stores(source: &Source, to: &Path, plan: &Plan, reports_file: u64) -> Result<()> {
    for file in DataFiles::new(&source.folder, 0).list()? {
        let is_needed = match file.name {
            FileName::Reports(number) if plan.reports.bytes_max > 0 => {
                number <= reports_file || (FileName::FETCHED..FileName::FORMER).contains(&number)
            }
            FileName::Trades(_) => plan.trades_bytes_max > 0,
            _ => false,
        };
        if is_needed {
            let name = text(file.name);
            let original = source.folder.join(&name);
            let copy = to.join(&name);
            let copied = fs::copy(&original, &copy).and_then(|_| File::open(&copy)?.sync_all());
            let Err(error) = copied else { continue };
            match File::open(&original).and_then(|mut it| io::copy(&mut it, &mut io::sink())) {
                Ok(_) => bail!("cannot write {}: {error}", copy.display()),
                Err(why) => source.note_unusable_store(&name, &why),
            }
            // The copy may not have been created.
            let _ = fs::remove_file(copy);
        }
    }
    Ok(())
}
