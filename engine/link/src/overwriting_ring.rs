//! A table of the newest entries: one writer overwrites it in a circle, and never waits for the
//! readers, who notice when an entry has changed under them.
//!
//! Invariants: a reader gets a whole entry, or none.
//! Source: Boehm, "Can seqlocks get along with programming language memory models?" (2012).

use alloc::sync::Arc;
use core::sync::atomic::{AtomicU64, Ordering, fence};

/// The tag of a slot that is empty, or being written.
const NO_TAG: u64 = 0;

/// The writer prefetches this far ahead, because a table is larger than a core's caches.
const PREFETCH_WORDS: usize = 128;

/// Makes a table of `slots` entries, and touches all its memory. An entry has `words` 64-bit words
/// and a *tag*, a number by which readers tell it from other entries in the same slot.
///
/// # Panics
/// If `slots` is no power of two.
#[must_use]
pub fn recent(slots: usize, words: usize) -> RecentWriter {
    assert!(slots.is_power_of_two(), "a table's size is a power of two");
    let cells = (0..slots * (1 + words)).map(|_| AtomicU64::new(NO_TAG)).collect();
    RecentWriter(Recent { cells, stride: 1 + words, mask: slots - 1 })
}

/// The only writer of a [`Recent`].
#[derive(Debug)]
pub struct RecentWriter(Recent);

impl RecentWriter {
    /// Stores an entry at a position, which wraps around. Different entries at one position need
    /// different tags, none of them 0.
    #[inline]
    pub fn put(&mut self, position: u64, tag: u64, words: impl Iterator<Item = u64>) {
        let (head, cells) = self.0.slot(position);
        gavel_simd::prefetch(cells, PREFETCH_WORDS);
        head.store(NO_TAG, Ordering::Relaxed);
        fence(Ordering::Release);
        cells.iter().zip(words).for_each(|(cell, word)| cell.store(word, Ordering::Relaxed));
        head.store(tag, Ordering::Release);
    }

    /// As [`RecentWriter::put`], for a small table whose entries have `N` words.
    #[inline(always)]
    pub fn put_array<const N: usize>(&mut self, position: u64, tag: u64, words: [u64; N]) {
        let at = (position as usize & self.0.mask) * (1 + N);
        let (head, cells) = self.0.cells[at..at + 1 + N].split_first().expect("it has a tag");
        head.store(NO_TAG, Ordering::Relaxed);
        fence(Ordering::Release);
        cells.iter().zip(words).for_each(|(cell, word)| cell.store(word, Ordering::Relaxed));
        head.store(tag, Ordering::Release);
    }

    /// The reading end. Clone it freely.
    #[must_use]
    pub fn reader(&self) -> &Recent {
        &self.0
    }
}

/// Reads the newest entries.
#[derive(Clone)]
pub struct Recent {
    cells: Arc<[AtomicU64]>,
    stride: usize,
    mask: usize,
}

impl Recent {
    /// Copies the entry at a position as little-endian words, and returns its tag. `None` if there
    /// is none, or the writer is replacing it.
    #[inline]
    pub fn read(&self, position: u64, into: &mut [[u8; 8]]) -> Option<u64> {
        let (head, cells) = self.slot(position);
        let tag = head.load(Ordering::Acquire);
        for (word, cell) in into.iter_mut().zip(cells) {
            *word = cell.load(Ordering::Relaxed).to_le_bytes();
        }
        fence(Ordering::Acquire);
        (tag != NO_TAG && tag == head.load(Ordering::Relaxed)).then_some(tag)
    }

    /// The number of entries that the table holds.
    #[must_use]
    pub fn slots(&self) -> usize {
        self.mask + 1
    }

    /// Bytes of the table.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        size_of_val(&*self.cells)
    }

    #[inline]
    fn slot(&self, position: u64) -> (&AtomicU64, &[AtomicU64]) {
        let slot = &self.cells[(position as usize & self.mask) * self.stride..][..self.stride];
        (&slot[0], &slot[1..])
    }
}

impl core::fmt::Debug for Recent {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "Recent {{ slots: {} }}", self.slots())
    }
}

#[cfg(test)]
mod tests {
    extern crate std;

    use super::*;

    #[test]
    fn a_reader_never_gets_parts_of_two_entries() {
        const LAST: u64 = 1_000_000;
        let mut writer = recent(2, 7);
        let reader = writer.reader().clone();
        let mut words = [[0; 8]; 7];
        assert_eq!(reader.read(0, &mut words), None);
        let writing = std::thread::spawn(move || {
            (1..=LAST).for_each(|tag| writer.put(tag, tag, core::iter::repeat(tag)));
        });
        loop {
            let Some(tag) = reader.read(LAST, &mut words) else { continue };
            assert_eq!((words, tag % 2), ([tag.to_le_bytes(); 7], 0));
            if tag == LAST {
                break;
            }
        }
        assert!(writing.join().is_ok());
    }
}
