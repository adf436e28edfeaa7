//! The frames of the mass quotes that are queued and not sent yet. They are too long for the slots
//! of pending.rs, and are never sent again, so they need not wait for their answers.

use gavel_types::{MassQuote, QuoteEntry};
use gavel_wire::client::encode_mass_quote;
use gavel_wire::frame::{MAX_CLIENT_FRAME_BYTES, split};

/// Room for 64 of the longest mass quotes.
const BYTES_MAX: usize = 64 * MAX_CLIENT_FRAME_BYTES;

pub(crate) struct UnsentMassQuotes {
    /// The frames, oldest first, in the range `from..to`.
    bytes: Box<[u8]>,
    from: usize,
    to: usize,
}

impl UnsentMassQuotes {
    pub(crate) fn new() -> Self {
        Self { bytes: vec![0; BYTES_MAX].into(), from: 0, to: 0 }
    }

    pub(crate) fn has_room(&self) -> bool {
        self.to - self.from + MAX_CLIENT_FRAME_BYTES <= BYTES_MAX
    }

    /// Appends a frame. False if there is no room for it.
    pub(crate) fn push(&mut self, asked: &MassQuote, entries: &[QuoteEntry]) -> bool {
        if self.from == self.to || self.to + MAX_CLIENT_FRAME_BYTES > BYTES_MAX {
            self.bytes.copy_within(self.from..self.to, 0);
            self.to -= self.from;
            self.from = 0;
        }
        let has_room = self.has_room();
        if has_room {
            self.to += encode_mass_quote(asked, entries, &mut self.bytes[self.to..]);
        }
        has_room
    }

    /// The oldest frame; empty if there is none.
    pub(crate) fn first(&self) -> &[u8] {
        let all = &self.bytes[self.from..self.to];
        &all[..split(all).ok().flatten().map_or(0, |frame| frame.whole_bytes)]
    }

    pub(crate) fn pop(&mut self) {
        self.from += self.first().len();
    }

    pub(crate) fn clear(&mut self) {
        self.from = self.to;
    }
}
