//! Decides which records a restore keeps.
//!
//! Invariants: the log that ends with the highest term, and then the highest index, counts, as in
//! an election. A restore ends before that log's end only if the operator has said where, or
//! before a poison record whose outcome no source shows.

use super::restore_sources::Sources;
use super::undecided_poison_record;
use crate::data_directory::{has_running_node, vote_file};
use crate::sources::{Chain, Extent, Leg, Source, merge};
use crate::span::Moment;
use anyhow::{Error, Result, anyhow, ensure};
use gavel_types::{Index, LogId, Term};

/// What a restore replays.
#[derive(Clone)]
pub(super) struct Selection {
    /// The part of the replay that makes the restored state.
    pub(super) leg: Leg,
    /// The last record that the sources are known to have had.
    pub(super) end: LogId,
    /// The source that reaches furthest in a history that the chosen one has undone, by its
    /// position, and the first undone record.
    pub(super) undone: Option<(usize, Index)>,
    /// What the sources hold beside the chosen log, in sentences for the operator.
    pub(super) warnings: Vec<String>,
}

pub(super) fn select(sources: &Sources, until: Moment) -> Result<Selection> {
    let asked = select_until(&sources.all, until)?;
    let is_named = until != Moment::END && matches!(until, Moment::Index(_));
    let poison = undecided_poison_record::first(sources, &asked.leg.chain);
    let Some(poison) = poison.filter(|it| !is_named && *it <= asked.leg.last) else {
        return Ok(asked);
    };
    let mut selection = select_until(&sources.all, Moment::Index(Index(poison.0 - 1)))?;
    selection.warnings.push(undecided_poison_record::warning(poison, asked.leg.last));
    Ok(selection)
}

fn select_until(sources: &[Source], until: Moment) -> Result<Selection> {
    let end = sources.iter().map(|source| source.reach).max().unwrap_or_default();
    let newest = Chain::ending_with(sources, end);
    let chains: Vec<Chain> =
        std::iter::successors(Some(newest), |chain| chain.before(sources, sources)).collect();
    let last = match until {
        Moment::END => end.index,
        Moment::Index(index) => index,
        Moment::Time(_) => last_covered(sources, &chains, until)?,
    };
    ensure!(last > Index(0), "--until lies before the first record");
    ensure!(last <= end.index, "--until {last}: the sources end with record {}", end.index);
    // A deposed primary may have another record with the index of the end.
    let usable = if last == end.index { &chains[..1] } else { &chains[..] };
    let leg = usable.iter().find_map(|chain| Leg::to(sources, chain, last, until));
    let leg = leg.ok_or_else(|| out_of_reach(sources, &chains, last, until))?;
    ensure!(
        sources.len() == 1 || !leg.chain.last.term.is_of_other_history(end.term),
        "a source has a newer history, which may have undone record {last}, and no source shows \
         where it begins. Add one that does, or leave out the sources of the newer history"
    );
    let next_and_last = leg.chain.term_at(last.next()).zip(leg.chain.term_at(last));
    ensure!(
        !matches!(until, Moment::Time(_))
            || !next_and_last.is_some_and(|(next, last)| next.follows_rollback(last)),
        "--until lies in a time that an earlier rollback has undone. For the state to which that \
         returned, use --until {last}. For the undone records, name only sources of their \
         history: the archive's subfolder undone-{}-*, or a data directory that was set aside",
        last.next()
    );
    let mut warnings = Vec::new();
    for source in sources {
        if source.is_empty() && !source.is_end_hidden {
            warnings.push(format!("{} is not used: it has no records.", source.name));
            continue;
        }
        warnings.extend(compare(source, sources, &leg)?);
        if source.is_end_hidden {
            warnings.push(format!(
                "The end of {} is damaged: it may have had records after {}.",
                source.name, source.reach.index
            ));
        }
        if let Some(furthest) = source.node_went_beyond(end) {
            warnings.push(format!(
                "The node of {} went on to record {furthest}, but the sources end with record {}. \
                 If its log was cut short, acknowledged records are missing: add a source that \
                 has them, with --archive or --log.",
                source.name, end.index
            ));
        }
        if has_running_node(&source.folder) {
            warnings.push(format!("A node runs on {}, and may be trading on.", source.name));
        }
        let is_chosen = !source.reach.term.is_of_other_history(leg.chain.last.term);
        if is_chosen && vote_file::is_superseded(&source.folder) {
            warnings.push(format!(
                "A newer history has replaced that of {}, and no source has it. All that it has \
                 traded and paid out is undone.",
                source.name
            ));
        }
    }
    if matches!(until, Moment::Time(_)) && last == end.index {
        warnings.push(
            "The sources end before --until. If the venue went on after the restored state, add \
             a source that has the rest, with --archive or --log."
                .into(),
        );
    }
    compare_at(sources, &leg, leg.snapshot.last.index)?;
    let undone = sources.iter().enumerate().filter_map(|(nth, source)| {
        let (extent, first, term) = parting(source, &leg.chain)?;
        term.is_of_other_history(extent.last.term).then_some((nth, first))
    });
    let undone = undone.max_by_key(|(nth, _)| sources[*nth].reach);
    Ok(Selection { leg, end, undone, warnings })
}

/// A source's first record that a chain has another one for: its extent, its index, and the term of
/// the chain's record.
fn parting<'a>(source: &'a Source, chain: &Chain) -> Option<(&'a Extent, Index, Term)> {
    source.extents().find_map(|extent| {
        let first = chain.part_of(extent).map_or(extent.first, |part| part.end().next());
        let first = first.max(chain.after.index.next());
        let term = chain.term_at(first).filter(|_| first <= extent.last.index)?;
        Some((extent, first, term))
    })
}

/// The record before the first intact one that is later than `until`.
fn last_covered(sources: &[Source], chains: &[Chain], until: Moment) -> Result<Index> {
    let mut last = chains[0].last.index;
    for source in sources {
        for extent in source.extents().filter(|extent| !until.covers(&extent.last)) {
            let part = chains.iter().find_map(|chain| chain.part_of(extent));
            let Some(part) = part.filter(|_| extent.first <= last) else { continue };
            source.read(extent, |record| {
                if part.contains(&record.stamp.index) && !until.covers(&record.stamp) {
                    last = last.min(Index(record.stamp.index.0 - 1));
                }
            })?;
        }
    }
    Ok(last)
}

/// Says why no replay leads to the record `last`, and how far one does.
fn out_of_reach(sources: &[Source], chains: &[Chain], last: Index, until: Moment) -> Error {
    let damage: String = sources.iter().flat_map(Source::damage).map(|it| it + ". ").collect();
    let mut earlier = chains.iter().filter(|chain| chain.last.index < last);
    match earlier.find_map(|chain| Leg::to(sources, chain, chain.last.index, until)) {
        Some(Leg { last: reached, .. }) => anyhow!(
            "{damage}the sources reach record {}, but none has an intact record that continues \
             record {reached}. Add a source that has it with --archive or --log, or give up all \
             later records with --until {reached}",
            chains[0].last.index
        ),
        None => anyhow!(
            "{damage}no source has an intact snapshot from which its records lead to record \
             {last}. Add an older backup, an archive or another member's data directory"
        ),
    }
}

/// Refuses a source that contradicts the chosen log. Returns a warning if it parts from that log
/// for a good reason, or has nothing to compare.
fn compare(source: &Source, sources: &[Source], leg: &Leg) -> Result<Option<String>> {
    let chain = &leg.chain;
    let name = &source.name;
    let shared = source.extents().filter_map(|it| chain.part_of(it)).map(|it| *it.end()).max();
    if let Some(index) = shared {
        // The replay compares only the records that it applies.
        compare_at(sources, leg, index.min(leg.snapshot.last.index))?;
    }
    let is_related = shared.is_some()
        || source.snapshots().any(|it| it.last.index > Index(0) && chain.has(it.last.into()));
    let Some((extent, first, term)) = parting(source, chain) else {
        let unconnected =
            format!("{name} is not used: its records do not connect to the restored ones.");
        return Ok((!is_related).then_some(unconnected));
    };
    let is_replaced = term.is_of_other_history(extent.last.term);
    ensure!(
        is_related && (is_replaced || first > extent.commit),
        "{name} and the other sources differ in record {first}, so they are of different venues \
         or histories: leave one of them out"
    );
    let why = match is_replaced {
        true => "another source has a newer history, which has undone them",
        false => "they were never committed, and a later primary has replaced them",
    };
    Ok(Some(format!(
        "The records {first} to {} of {name} are left out: {why}.",
        source.reach.index
    )))
}

/// Compares the copies of one record with each other, and with the snapshot if it is of that one.
fn compare_at(sources: &[Source], leg: &Leg, index: Index) -> Result<()> {
    if index <= leg.chain.after.index {
        return Ok(());
    }
    let saved = leg.snapshot.last;
    merge(sources, &leg.chain, &(index..=index), &mut |records| {
        ensure!(
            index != saved.index || records[0].stamp == saved,
            "the snapshot in {} and the other sources differ in record {index}, so they are of \
             different venues or histories: leave one of them out",
            sources[leg.source].name
        );
        Ok(())
    })
}
