//! A monotone position with one writer and any number of readers.

use alloc::sync::Arc;
use core::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use gavel_types::{Index, LogPosition};

const INDEX_BITS: u32 = LogPosition::INDEX_BITS;
const INDEX_MASK: u64 = LogPosition::INDEX_MAX.0;
/// Of a generation, what the word holds beside the index.
const GENERATION_MASK: u32 = (1 << (u64::BITS - INDEX_BITS)) - 1;

fn pack(at: LogPosition) -> u64 {
    assert!(at.index <= LogPosition::INDEX_MAX, "an index fits in its bits");
    u64::from(at.generation) << INDEX_BITS | at.index.0
}

/// Its own pair of cache lines: readers poll it while the writer's neighbours are written.
///
/// An index and a whole generation do not fit in one word. The word holds the generation's low 12
/// bits, and `newest` all of it, written first: so it is the word's or a newer one, and the word's
/// is the newest at or below it that ends in those bits. That is exact unless 4,096 truncations
/// pass between the two loads of one read. (Not chosen: a lock for the pair, which a reader would
/// wait for; fewer bits for indexes, which would end a log instead.)
#[derive(Debug)]
#[repr(align(128))]
struct Line {
    word: AtomicU64,
    newest: AtomicU32,
}

impl Line {
    fn load(&self) -> LogPosition {
        let word = self.word.load(Ordering::Acquire);
        let newest = self.newest.load(Ordering::Relaxed);
        let behind = newest.wrapping_sub((word >> INDEX_BITS) as u32) & GENERATION_MASK;
        LogPosition { generation: newest.wrapping_sub(behind), index: Index(word & INDEX_MASK) }
    }
}

/// Makes a watermark that stands at `start`.
#[must_use]
pub fn watermark(start: LogPosition) -> (WatermarkWriter, Watermark) {
    let newest = AtomicU32::new(start.generation);
    let line = Arc::new(Line { word: AtomicU64::new(pack(start)), newest });
    (WatermarkWriter { line: Arc::clone(&line), at: start }, Watermark { line })
}

/// The one writer.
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
        assert!(to >= self.at, "a watermark never falls");
        if to.generation != self.at.generation {
            self.line.newest.store(to.generation, Ordering::Relaxed);
        }
        self.at = to;
        self.line.word.store(pack(to), Ordering::Release);
    }

    /// Where it stands.
    #[must_use]
    #[inline]
    pub fn at(&self) -> LogPosition {
        self.at
    }
}

/// A reader. Clone it freely.
#[derive(Clone, Debug)]
pub struct Watermark {
    line: Arc<Line>,
}

impl Watermark {
    /// Where it stands now.
    #[must_use]
    #[inline]
    pub fn read(&self) -> LogPosition {
        self.line.load()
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
    }

    #[test]
    fn the_largest_position_survives_the_word() {
        let (mut writer, reader) = watermark(at(0, 0));
        writer.raise(at(u32::MAX, LogPosition::INDEX_MAX.0));
        assert_eq!(reader.read(), at(u32::MAX, LogPosition::INDEX_MAX.0));
    }

    // A log can be truncated more than 4,095 times.
    #[test]
    fn generations_go_on_beyond_what_the_word_holds() {
        let (mut writer, reader) = watermark(at(0, 7));
        for generation in 1..=3 * (GENERATION_MASK + 1) {
            writer.raise(at(generation, 5));
            assert_eq!(reader.read(), at(generation, 5));
        }
    }

    #[test]
    fn a_word_read_before_the_generation_rose_is_of_the_older_one() {
        let (mut writer, reader) = watermark(at(0, 0));
        writer.raise(at(GENERATION_MASK, 9));
        // As a reader meets it between the two stores of the next raise.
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
