//! Short frames of a stream, sent ahead as datagrams where AF_XDP is in use.
//!
//! The stream still carries every frame, up to [`DEFERRAL`] later and many to a write. The receiver
//! takes the copy that comes first. So TCP repairs a lost datagram, and long frames keep its
//! congestion control.
//!
//! Invariants: frames are handed out once and in the stream's order.
//! Limits: a datagram more than [`WINDOW`] frames ahead is dropped.

use gavel_contract::DATAGRAM_BYTES_MAX;
use std::time::Duration;

/// A flag in a datagram's `from` field: the datagram is a copy of a stream frame, with that frame's
/// sequence number and authentication tag.
pub(super) const EXPRESS: u8 = 0x80;
pub(super) const DEFERRAL: Duration = Duration::from_millis(1);
const WINDOW: u64 = 64;

const _: () = assert!(super::NODES_MAX <= EXPRESS as usize);

/// Merges the two copies of a stream, whose frames count from 1.
pub(super) struct Merger {
    delivered: u64,
    early: Box<[(u64, Vec<u8>)]>,
}

impl Merger {
    pub(super) fn new() -> Self {
        Self {
            delivered: 0,
            early: (0..WINDOW).map(|_| (0, vec![0xA5; DATAGRAM_BYTES_MAX])).collect(),
        }
    }

    pub(super) fn reset(&mut self) {
        self.delivered = 0;
        self.early.iter_mut().for_each(|(count, _)| *count = 0);
    }

    pub(super) fn on_datagram(&mut self, count: u64, frame: &[u8]) {
        if (self.delivered + 1..=self.delivered + WINDOW).contains(&count) {
            let (held, bytes) = &mut self.early[(count % WINDOW) as usize];
            *held = count;
            frame.clone_into(bytes);
        }
    }

    /// True if this frame of the stream has not been handed out yet.
    pub(super) fn on_stream(&mut self, count: u64) -> bool {
        let is_new = count > self.delivered;
        self.delivered += u64::from(is_new);
        is_new
    }

    /// The next frame, if a datagram brought it.
    pub(super) fn next(&mut self) -> Option<&[u8]> {
        let (count, frame) = &self.early[((self.delivered + 1) % WINDOW) as usize];
        (*count == self.delivered + 1).then(|| {
            self.delivered += 1;
            &frame[..]
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lost_early_and_repeated_datagrams_leave_the_order_alone() {
        let mut merger = Merger::new();
        for count in [3, 1, 1, 3 + WINDOW] {
            merger.on_datagram(count, &[count as u8]);
        }
        assert_eq!(merger.next(), Some(&[1][..]));
        assert_eq!(merger.next(), None, "2 was lost");
        assert_eq!([1, 2].map(|count| merger.on_stream(count)), [false, true]);
        assert_eq!(merger.next(), Some(&[3][..]));
        merger.on_datagram(2, &[2]);
        assert_eq!(merger.next(), None);
        assert_eq!([3, 4].map(|count| merger.on_stream(count)), [false, true]);
        merger.reset();
        assert_eq!(merger.next(), None, "nothing is left of the last connection");
    }
}
