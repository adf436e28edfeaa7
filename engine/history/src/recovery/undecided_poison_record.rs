//! Finds a poison record of which a restore's sources do not show the outcome.
//!
//! The venue may have voided it after the copies were made, and have refused its request. A build
//! without the bug would apply it all the same, and so book a withdrawal that was never paid.

use super::restore_sources::Sources;
use crate::data_directory::executor_progress::{self, Suspect};
use crate::sources::{Chain, Source};
use gavel_types::{Index, Stamp};

/// The first record of `chain` at which a source has failed, and which no source has got past.
pub(super) fn first(sources: &Sources, chain: &Chain) -> Option<Index> {
    let failures = sources.all.iter().enumerate().filter_map(|(nth, source)| {
        let index = match sources.manifest(nth) {
            Some(manifest) => manifest.poison,
            None => Suspect::read(&source.folder).map(|it| it.index),
        };
        index.map(Index).filter(|index| has_record(source, chain, *index))
    });
    let is_applied =
        |index| (0..sources.all.len()).any(|nth| has_applied(sources, nth, chain, index));
    failures.filter(|index| !is_applied(*index)).min()
}

/// The warning of a restore that ends before such a record.
pub(super) fn warning(index: Index, end: Index) -> String {
    format!(
        "The restore ends before record {index}, at which a node has failed, since the venue may \
         have voided it. If a source shows how the venue went on, add it with --archive or --log. \
         To apply the record with a build that does not fail at it, use --until {end}."
    )
}

fn has_record(source: &Source, chain: &Chain, index: Index) -> bool {
    source.extents().filter_map(|it| chain.part_of(it)).any(|part| part.contains(&index))
}

fn has_applied(sources: &Sources, nth: usize, chain: &Chain, index: Index) -> bool {
    let source = &sources.all[nth];
    if source.snapshots().any(|it| it.last.index >= index && chain.has(it.last.into())) {
        return true;
    }
    let Some(term) = chain.term_at(index).filter(|_| has_record(source, chain, index)) else {
        return false;
    };
    let record = Stamp { index, term, ..Stamp::default() };
    // An archive holds only records that were applied.
    source.is_archive()
        || sources.manifest(nth).is_some_and(|it| it.digested() >= index)
        || executor_progress::beyond(&source.folder, record).is_some()
}
