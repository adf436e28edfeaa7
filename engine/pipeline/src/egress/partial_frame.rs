//! The unsent rest of a partly sent frame.
//!
//! A connection that is closed for reading too slowly must still end with a whole frame. By then
//! the retransmission window may have dropped the frame, so its rest is copied at the short write.

use super::resend_window::frame_length;
use alloc::boxed::Box;
use core::ops::Range;
use gavel_wire::server::MAX_SERVER_FRAME_BYTES;

const _: () = assert!(super::CONTROL_FRAME_BYTES_MAX <= MAX_SERVER_FRAME_BYTES);

#[derive(Debug)]
pub(super) struct Unfinished {
    unsent: Range<usize>,
    bytes: Box<[u8]>,
}

impl Unfinished {
    pub(super) const BYTES: usize = MAX_SERVER_FRAME_BYTES;

    pub(super) fn new() -> Self {
        Self { unsent: 0..0, bytes: alloc::vec![0xA5; Self::BYTES].into() }
    }

    /// Moves the buffer into one that has no unsent bytes.
    pub(super) fn take_buffer(&mut self) -> Self {
        Self { unsent: 0..0, bytes: core::mem::take(&mut self.bytes) }
    }

    /// The unsent bytes; empty at a frame boundary.
    #[inline]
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
