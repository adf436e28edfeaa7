//! When each unread byte of a connection arrived.
//!
//! Invariants: no byte counts as earlier than the frame that made it readable.
//! Limits: [`FRAMES_MAX`].

use gavel_types::Nanos;
use std::collections::VecDeque;

/// Most unread frames of a connection that keep a time of their own. Further frames are joined to
/// the last one, which takes their time.
const FRAMES_MAX: usize = 128;
pub(super) const MEMORY_BYTES: usize = FRAMES_MAX * size_of::<(usize, Nanos)>();

/// For each frame, oldest first: how many of its bytes are unread, and its time.
pub(super) struct Arrivals(VecDeque<(usize, Nanos)>);

impl Arrivals {
    pub(super) fn new() -> Self {
        // Filling the queue touches its pages now, so that the hot path takes no page fault.
        let mut frames = VecDeque::from(vec![(1, Nanos(1)); FRAMES_MAX]);
        frames.clear();
        Self(frames)
    }

    pub(super) fn clear(&mut self) {
        self.0.clear();
    }

    /// Notes that a frame has made `bytes` more bytes readable.
    pub(super) fn push(&mut self, mut bytes: usize, arrived: Nanos) {
        if self.0.len() == FRAMES_MAX {
            bytes += self.0.pop_back().map_or(0, |(unread, _)| unread);
        }
        self.0.push_back((bytes, arrived));
    }

    /// Takes up to `most` bytes of the oldest frame. Returns how many, and their time.
    pub(super) fn take(&mut self, most: usize) -> Option<(usize, Nanos)> {
        let (unread, arrived) = self.0.pop_front()?;
        if unread > most {
            self.0.push_front((unread - most, arrived));
        }
        Some((unread.min(most), arrived))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn beyond_the_limit_bytes_count_as_later_and_none_is_lost() {
        let mut arrivals = Arrivals::new();
        (1..=200).for_each(|time| arrivals.push(3, Nanos(time)));
        let reads = std::iter::from_fn(|| arrivals.take(2));
        let times = reads.flat_map(|(bytes, time)| vec![time.0; bytes]);
        let expected = (1..=200).map(|time| if time < FRAMES_MAX as u64 { time } else { 200 });
        assert!(times.eq(expected.flat_map(|time| [time; 3])));
    }
}
