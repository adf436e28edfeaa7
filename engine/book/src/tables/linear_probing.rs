//! The search and the removal of a hash table with linear probing, whose entries may move.
//!
//! Invariants: the table's length is a power of two, and at least one entry is empty.
//! Not here: a table whose rows stay in place, as the ledger needs (hash_table.rs).

/// The index of the first entry from `hash` on that `ends_search`: the wanted one, or an empty one.
#[inline(always)]
pub(crate) fn find<T>(entries: &[T], hash: usize, ends_search: impl Fn(&T) -> bool) -> usize {
    let mask = entries.len() - 1;
    let mut at = hash & mask;
    while !ends_search(&entries[at]) {
        at = (at + 1) & mask;
    }
    at
}

/// Empties the entry at `hole`. Later entries move up, so that a search still finds them.
/// `hash_of` returns `None` for an empty entry.
pub(crate) fn remove<T: Copy>(
    entries: &mut [T],
    mut hole: usize,
    empty: T,
    hash_of: impl Fn(&T) -> Option<usize>,
) {
    let mask = entries.len() - 1;
    let mut at = (hole + 1) & mask;
    while let Some(hash) = hash_of(&entries[at]) {
        let from_home = at.wrapping_sub(hash) & mask;
        let from_hole = at.wrapping_sub(hole) & mask;
        if from_home >= from_hole {
            entries[hole] = entries[at];
            hole = at;
        }
        at = (at + 1) & mask;
    }
    entries[hole] = empty;
}
