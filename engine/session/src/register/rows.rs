//! The register's rows, sorted by table, id and part, in memory that is allocated once.
//!
//! Invariants: an entry's parts are 0, 1, 2 ... without a gap.
//! Limits: the capacity given. An insert moves four bytes for each later row.

use alloc::vec::Vec;
use core::ops::Range;
use gavel_types::{Table, VenueCommand};

/// Rows, each kept as the Put step that stored it.
#[derive(Clone, Debug)]
pub(super) struct Rows {
    slab: Vec<VenueCommand>,
    /// The places in `slab` that are in use, in the rows' order.
    sorted: Vec<u32>,
    free: Vec<u32>,
    pub(super) capacity: usize,
}

impl Rows {
    pub(super) fn new(capacity: usize) -> Self {
        let (sorted, free) = (Vec::with_capacity(capacity), Vec::with_capacity(capacity));
        Self { slab: Vec::with_capacity(capacity), sorted, free, capacity }
    }

    pub(super) fn len(&self) -> usize {
        self.sorted.len()
    }

    pub(super) fn all(&self) -> impl ExactSizeIterator<Item = &VenueCommand> {
        self.within(0..self.len())
    }

    /// The rows of every entry of a table.
    pub(super) fn table(&self, table: Table) -> impl ExactSizeIterator<Item = &VenueCommand> {
        self.within(self.range(|row| row.table.cmp(&table.code())))
    }

    /// The rows of one entry.
    pub(super) fn entry(
        &self,
        table: Table,
        id: u64,
    ) -> impl ExactSizeIterator<Item = &VenueCommand> {
        self.within(self.range_of(table, id))
    }

    /// Appends a row to its entry. Returns false if it is not the next part, or there is no room.
    pub(super) fn append(&mut self, table: Table, row: &VenueCommand) -> bool {
        let entry = self.range_of(table, row.id);
        if entry.len() != usize::from(row.part) || self.len() == self.capacity {
            return false;
        }
        let place = self.free.pop().unwrap_or(self.slab.len() as u32);
        match self.slab.get_mut(place as usize) {
            Some(freed) => *freed = *row,
            None => self.slab.push(*row),
        }
        self.sorted.insert(entry.end, place);
        true
    }

    pub(super) fn remove(&mut self, table: Table, id: u64) {
        let entry = self.range_of(table, id);
        self.free.extend(self.sorted.drain(entry));
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.capacity * (size_of::<VenueCommand>() + 2 * size_of::<u32>())
    }

    fn within(&self, range: Range<usize>) -> impl ExactSizeIterator<Item = &VenueCommand> {
        self.sorted[range].iter().map(|place| &self.slab[*place as usize])
    }

    fn range_of(&self, table: Table, id: u64) -> Range<usize> {
        self.range(|row| (row.table, row.id).cmp(&(table.code(), id)))
    }

    fn range(&self, order: impl Fn(&VenueCommand) -> core::cmp::Ordering) -> Range<usize> {
        let order = |place: &u32| order(&self.slab[*place as usize]);
        let first = self.sorted.partition_point(|place| order(place).is_lt());
        first..self.sorted.partition_point(|place| order(place).is_le())
    }
}
