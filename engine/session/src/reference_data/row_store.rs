//! The reference data's rows, sorted by table, id and part, in memory that is allocated once. A
//! row's *rank* is its position in that order.
//!
//! The order is a gap buffer: the unused room lies where a row was last added or removed. Storing
//! the rows of one entry, or entries with neighbouring ids, therefore moves no other row.
//!
//! Invariants: an entry's parts are 0, 1, 2 ... without a gap.
//! Limits: a fixed number of rows. An edit takes time in proportion to its distance from the last.

use alloc::vec;
use alloc::vec::Vec;
use core::ops::Range;
use gavel_types::{Table, VenueCommand, VenueStep};

/// Most rows that one call adds to a copy.
const COPIED_ROWS_MAX: usize = 64;

/// Rows, each kept as the Put step that stored it.
#[derive(Clone, Debug)]
pub(super) struct Rows {
    slab: Vec<VenueCommand>,
    /// Indexes into `slab`, in the rows' sort order. The elements within `gap` are unused.
    sorted: Vec<u32>,
    gap: Range<usize>,
    free: Vec<u32>,
    /// Counts the edits, so that a copy that is made in parts notices one.
    edits: u64,
}

impl Rows {
    pub(super) fn new(capacity: usize) -> Self {
        let slab = Vec::with_capacity(capacity);
        let free = Vec::with_capacity(capacity);
        Self { slab, sorted: vec![0; capacity], gap: 0..capacity, free, edits: 0 }
    }

    /// An empty store for [`Self::copy_part`]. Its memory is mapped, so that meets no page fault.
    pub(super) fn for_copy(capacity: usize) -> Self {
        let mut rows = Self::new(capacity);
        rows.sorted = (0..capacity as u32).collect();
        rows.slab.resize(capacity, VenueCommand::new(VenueStep::Put, 1, &[]));
        rows.slab.clear();
        rows
    }

    /// Copies the next rows of `other`, and starts over if that was edited since the last call.
    /// Returns true once the copy is whole.
    pub(super) fn copy_part(&mut self, other: &Self) -> bool {
        if core::mem::replace(&mut self.edits, other.edits) != other.edits {
            self.slab.clear();
        }
        let first = self.slab.len();
        self.slab.extend(other.within(first..other.len().min(first + COPIED_ROWS_MAX)));
        self.gap.start = self.slab.len();
        self.len() == other.len()
    }

    pub(super) fn len(&self) -> usize {
        self.sorted.len() - self.gap.len()
    }

    pub(super) fn all(&self) -> impl ExactSizeIterator<Item = &VenueCommand> {
        self.within(0..self.len())
    }

    /// The rows of every entry of a table.
    pub(super) fn table(
        &self,
        table: Table,
    ) -> impl ExactSizeIterator<Item = &VenueCommand> + Clone {
        let code = table.code();
        self.within(self.rank(|row| row.table < code)..self.rank(|row| row.table <= code))
    }

    /// The rows of one entry.
    pub(super) fn entry(
        &self,
        table: Table,
        id: u64,
    ) -> impl ExactSizeIterator<Item = &VenueCommand> {
        self.within(self.range_of(table, id))
    }

    /// The first row of an entry.
    pub(super) fn first(&self, table: Table, id: u64) -> Option<&VenueCommand> {
        self.place_of(table, id).map(|place| &self.slab[place])
    }

    /// As [`Self::first`], but without a search if the row has the rank `guess`. Sets `guess` to
    /// the rank of the next row, for a caller that goes through a table in order.
    pub(super) fn first_at(
        &self,
        table: Table,
        id: u64,
        guess: &mut usize,
    ) -> Option<&VenueCommand> {
        let key = (table.code(), id);
        let is_wanted = |row: &&VenueCommand| (row.table, row.id) == key && row.part == 0;
        let at = |rank| self.place(rank).map(|place| &self.slab[place]).filter(is_wanted);
        if at(*guess).is_none() {
            *guess = self.rank(|row| (row.table, row.id) < key);
        }
        at(*guess).inspect(|_| *guess += 1)
    }

    /// Replaces the payload of an entry's first row, if there is such an entry.
    pub(super) fn revise(&mut self, table: Table, row: &VenueCommand) {
        if let Some(place) = self.place_of(table, row.id) {
            self.slab[place].payload = row.payload;
            self.edits += 1;
        }
    }

    /// Appends a row to its entry. Returns false if it is not the next part, or there are
    /// `rows_max` rows already.
    pub(super) fn append(&mut self, table: Table, row: &VenueCommand, rows_max: usize) -> bool {
        let entry = self.range_of(table, row.id);
        if entry.len() != usize::from(row.part) || self.len() >= rows_max || self.gap.is_empty() {
            return false;
        }
        let place = self.free.pop().unwrap_or(self.slab.len() as u32);
        match self.slab.get_mut(place as usize) {
            Some(freed) => *freed = *row,
            None => self.slab.push(*row),
        }
        self.move_gap(entry.end);
        self.sorted[self.gap.start] = place;
        self.gap.start += 1;
        self.edits += 1;
        true
    }

    pub(super) fn remove(&mut self, table: Table, id: u64) {
        let entry = self.range_of(table, id);
        self.move_gap(entry.end);
        self.gap.start = entry.start;
        self.free.extend(&self.sorted[entry]);
        self.edits += 1;
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.sorted.len() * (size_of::<VenueCommand>() + 2 * size_of::<u32>())
    }

    /// Puts the gap before the row of this rank.
    fn move_gap(&mut self, rank: usize) {
        let Range { start, end } = self.gap.clone();
        let width = self.gap.len();
        if rank < start {
            self.sorted.copy_within(rank..start, rank + width);
        } else {
            self.sorted.copy_within(end..rank + width, start);
        }
        self.gap = rank..rank + width;
    }

    /// The place in `slab` of the row of this rank.
    fn place(&self, rank: usize) -> Option<usize> {
        let at = if rank < self.gap.start { rank } else { rank + self.gap.len() };
        self.sorted.get(at).map(|place| *place as usize)
    }

    fn place_of(&self, table: Table, id: u64) -> Option<usize> {
        let key = (table.code(), id);
        let place = self.place(self.rank(|row| (row.table, row.id) < key))?;
        ((self.slab[place].table, self.slab[place].id) == key).then_some(place)
    }

    fn within(&self, ranks: Range<usize>) -> impl ExactSizeIterator<Item = &VenueCommand> + Clone {
        ranks.map(|rank| &self.slab[self.place(rank).expect("a search gives only ranks of rows")])
    }

    fn range_of(&self, table: Table, id: u64) -> Range<usize> {
        let key = (table.code(), id);
        self.rank(|row| (row.table, row.id) < key)..self.rank(|row| (row.table, row.id) <= key)
    }

    /// The number of leading rows for which `is_before` holds.
    fn rank(&self, is_before: impl Fn(&VenueCommand) -> bool) -> usize {
        let is_before = |place: &u32| is_before(&self.slab[*place as usize]);
        let front = &self.sorted[..self.gap.start];
        let back = &self.sorted[self.gap.end..];
        match front.last().is_none_or(is_before) {
            true => front.len() + back.partition_point(is_before),
            false => front.partition_point(is_before),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::collections::BTreeMap;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn rows_are_those_of_a_map(
            edits in prop::collection::vec((1..=3_u8, 0..4_u64, 0..4_u16), 0..60),
        ) {
            let mut rows = Rows::new(12);
            let mut map = BTreeMap::new();
            for (code, id, parts) in edits {
                let table = Table::from_code(code).unwrap();
                rows.remove(table, id);
                map.retain(|(of, own, _), _| (*of, *own) != (code, id));
                for part in 0..parts {
                    let row = VenueCommand::new(VenueStep::Put, id, &[parts as u8]);
                    let row = VenueCommand { part, table: code, ..row };
                    prop_assert_eq!(rows.append(table, &row, usize::MAX), map.len() < 12);
                    if map.len() < 12 {
                        map.insert((code, id, part), row);
                    }
                }
                prop_assert!(rows.all().eq(map.values()));
                prop_assert!(rows.table(table).eq(map.values().filter(|it| it.table == code)));
                prop_assert_eq!(rows.first(table, id), map.get(&(code, id, 0)));
                for mut guess in 0..14 {
                    prop_assert_eq!(rows.first_at(table, id, &mut guess), rows.first(table, id));
                }
            }
        }
    }

    #[test]
    fn a_copy_is_made_in_parts_and_starts_over_after_an_edit() {
        let mut rows = Rows::new(200);
        for id in (0..150).rev() {
            let row = VenueCommand::new(VenueStep::Put, id, &[]);
            let row = VenueCommand { table: Table::Key.code(), ..row };
            assert!(rows.append(Table::Key, &row, usize::MAX));
        }
        let mut copy = Rows::for_copy(200);
        assert!(!copy.copy_part(&rows));
        rows.remove(Table::Key, 3);
        assert_eq!([(); 3].map(|()| copy.copy_part(&rows)), [false, false, true]);
        assert!(copy.all().eq(rows.all()));
        assert!(copy.first(Table::Key, 3).is_none() && copy.first(Table::Key, 149).is_some());
    }
}
