//! A monotone position with one writer and any number of readers.

use crate::change_count;
use alloc::sync::Arc;
use core::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use gavel_types::{Index, LogPosition};

const INDEX_BITS: u32 = LogPosition::INDEX_BITS;
const INDEX_MASK: u64 = LogPosition::INDEX_MAX.0;
/// The low bits of the generation, which are packed into the word beside the index.
const GENERATION_MASK: u32 = (1 << (u64::BITS - INDEX_BITS)) - 1;

#[inline]
fn pack(at: LogPosition) -> u64 {
    assert!(at.index <= LogPosition::INDEX_MAX, "an index fits in its bits");
    pack_unchecked(at)
}

#[inline]
fn pack_unchecked(at: LogPosition) -> u64 {
    u64::from(at.generation) << INDEX_BITS | at.index.0
}

/// The shared state, aligned to a pair of cache lines to avoid false sharing.
///
/// An index and a whole generation do not fit in one atomic word. `word` holds the index and the
/// generation's low 12 bits. `newest` holds the whole generation and is written first, so a reader
/// sees the generation of `word` or a newer one. The reader takes the highest generation at or
/// below `newest` that ends in those 12 bits. That is exact unless 4,096 truncations happen between
/// its two loads. A lock would make readers wait, and fewer index bits would limit the log's
/// length.
#[derive(Debug)]
#[repr(align(128))]
struct Line {
    word: AtomicU64,
    newest: AtomicU32,
}

impl Line {
    #[inline]
    fn load(&self) -> LogPosition {
        let word = self.word.load(Ordering::Acquire);
        let newest = self.newest.load(Ordering::Relaxed);
        let behind = newest.wrapping_sub((word >> INDEX_BITS) as u32) & GENERATION_MASK;
        LogPosition { generation: newest.wrapping_sub(behind), index: Index(word & INDEX_MASK) }
    }
}

/// Makes a watermark at position `start`.
#[must_use]
pub fn watermark(start: LogPosition) -> (WatermarkWriter, Watermark) {
    let newest = AtomicU32::new(start.generation);
    let line = Arc::new(Line { word: AtomicU64::new(pack(start)), newest });
    (WatermarkWriter { line: Arc::clone(&line), at: start }, Watermark { line })
}

/// The only writer of a [`Watermark`].
#[derive(Debug)]
pub struct WatermarkWriter {
    line: Arc<Line>,
    at: LogPosition,
}

impl WatermarkWriter {
    /// Raises the watermark. Whatever the writer did before is visible to readers that see it.
    ///
    /// # Panics
    /// If `to` lies before the present position.
    #[inline]
    pub fn raise(&mut self, to: LogPosition) {
        if to.generation == self.at.generation {
            assert!(to.index >= self.at.index, "a watermark never falls");
        } else {
            core::hint::cold_path();
            assert!(to.generation > self.at.generation, "a watermark never falls");
            self.line.newest.store(to.generation, Ordering::Relaxed);
        }
        change_count::note(to != self.at);
        self.at = to;
        self.line.word.store(pack(to), Ordering::Release);
    }

    /// The position last written.
    #[must_use]
    #[inline]
    pub fn at(&self) -> LogPosition {
        self.at
    }
}

/// Reads a position that never falls. Clone it freely.
#[derive(Clone, Debug)]
pub struct Watermark {
    line: Arc<Line>,
}

impl Watermark {
    /// The current position.
    #[must_use]
    #[inline]
    pub fn read(&self) -> LogPosition {
        self.line.load()
    }

    /// True if the position is no longer `seen`, which was read less than 4,096 truncations ago.
    /// It is cheaper than a reading.
    #[must_use]
    #[inline]
    pub fn has_left(&self, seen: LogPosition) -> bool {
        self.line.word.load(Ordering::Acquire) != pack_unchecked(seen)
    }

    /// The index of the current position. It is cheaper to read than the whole.
    #[must_use]
    #[inline]
    pub fn index(&self) -> Index {
        Index(self.line.word.load(Ordering::Acquire) & INDEX_MASK)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(generation: u32, index: u64) -> LogPosition {
        LogPosition { generation, index: Index(index) }
    }

    #[test]
    fn a_newer_generation_compares_first() {
        let (mut writer, reader) = watermark(at(0, 100));
        writer.raise(at(1, 80));
        assert_eq!(reader.read(), at(1, 80));
        assert!(at(0, 100) < at(1, 80));
        let left = [at(0, 80), at(1, 79), at(1, 80)].map(|seen| reader.has_left(seen));
        assert_eq!(left, [true, true, false]);
    }

    #[test]
    fn the_largest_position_round_trips_through_a_watermark() {
        let (mut writer, reader) = watermark(at(0, 0));
        writer.raise(at(u32::MAX, LogPosition::INDEX_MAX.0));
        assert_eq!(reader.read(), at(u32::MAX, LogPosition::INDEX_MAX.0));
    }

    // A log can be truncated more than 4,095 times.
    #[test]
    fn generations_beyond_twelve_bits_are_read_correctly() {
        let (mut writer, reader) = watermark(at(0, 7));
        for generation in 1..=3 * (GENERATION_MASK + 1) {
            writer.raise(at(generation, 5));
            assert_eq!(reader.read(), at(generation, 5));
        }
    }

    #[test]
    fn a_read_during_a_generation_change_returns_the_older_position() {
        let (mut writer, reader) = watermark(at(0, 0));
        writer.raise(at(GENERATION_MASK, 9));
        // Simulate a read between the two stores of the next `raise`.
        writer.line.newest.store(GENERATION_MASK + 1, Ordering::Relaxed);
        assert_eq!(reader.read(), at(GENERATION_MASK, 9));
    }

    #[test]
    #[should_panic(expected = "never falls")]
    fn a_watermark_never_falls() {
        let (mut writer, _reader) = watermark(at(0, 5));
        writer.raise(at(0, 4));
    }
}
