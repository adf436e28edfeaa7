//! The unsent rest of a partly sent frame.
//!
//! A connection that is closed for reading too slowly must still end with a whole frame. By then
//! the retransmission window may have dropped the frame, so its rest is copied at the short write.

use super::resend_window::frame_length;
use core::ops::Range;
use gavel_wire::server::MAX_SERVER_FRAME_BYTES;

const _: () = assert!(super::CONTROL_FRAME_BYTES_MAX <= MAX_SERVER_FRAME_BYTES);

#[derive(Debug)]
pub(super) struct Unfinished {
    unsent: Range<usize>,
    bytes: [u8; MAX_SERVER_FRAME_BYTES],
}

impl Unfinished {
    pub(super) const NONE: Self = Self { unsent: 0..0, bytes: [0; MAX_SERVER_FRAME_BYTES] };

    /// The unsent bytes; empty at a frame boundary.
    pub(super) fn rest(&self) -> &[u8] {
        &self.bytes[self.unsent.clone()]
    }

    /// Records that the socket accepted `sent` bytes of `offered`, which holds the unsent rest
    /// followed by whole frames.
    #[inline]
    pub(super) fn follow(&mut self, offered: &[u8], sent: usize) {
        if sent == offered.len() {
            self.unsent = 0..0;
        } else {
            self.keep(offered, sent);
        }
    }

    #[cold]
    fn keep(&mut self, offered: &[u8], sent: usize) {
        let mut end = self.unsent.len();
        while end < sent {
            end += frame_length(&offered[end..]);
        }
        self.unsent = 0..end - sent;
        self.bytes[..end - sent].copy_from_slice(&offered[sent..end]);
    }

    /// Records that the socket accepted `sent` bytes of [`Unfinished::rest`].
    pub(super) fn advance(&mut self, sent: usize) {
        self.unsent.start += sent;
    }
}
