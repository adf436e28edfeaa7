//! A connection's part of a batch: a few live reports, when nothing else is pending.

use super::{Link, LinkState};
use crate::egress::resend_window::{Cursor, Windows};
use gavel_contract::BatchedSend;
use gavel_types::Nanos;
use gavel_wire::server;

impl Link {
    /// The connection's position and all its pending bytes, if it can join a batch. They must fit
    /// in `room`, which holds the copy for a client that does not read receive times.
    #[inline(always)]
    pub(in crate::egress) fn batched_output<'a>(
        &self,
        now: Nanos,
        windows: &'a Windows,
        lag_max_bytes: u64,
        room: &'a mut [u8],
    ) -> Option<(Cursor, &'a [u8])> {
        let (slot, mut cursor) = self.live?;
        let has_only_live = self.state == LinkState::Open
            && self.control_sent == self.control_used
            && self.resend.is_none()
            && self.behind.is_none()
            && self.page.is_none()
            && self.live_end.is_none()
            && self.gate.is_none();
        let keeps_up = now >= self.retry_at
            && cursor.into_bytes == 0
            && windows.lag_bytes(slot, &cursor) <= lag_max_bytes;
        if !(has_only_live && keeps_up) || self.is_retold(windows, slot, &cursor) {
            return None;
        }
        let frames = windows.pending(slot, &mut cursor)?;
        if frames.is_empty() || frames.len() > room.len() {
            return None;
        }
        if self.reads_receive_times {
            return Some((cursor, frames));
        }
        let copied = server::copy_without_receive_times(frames, room);
        Some((cursor, &room[..copied.written_bytes]))
    }

    /// True if all live reports are sent.
    #[inline(always)]
    pub(in crate::egress) fn has_sent_live(&self, windows: &Windows) -> bool {
        self.live.is_some_and(|(slot, cursor)| cursor.number == windows.next(slot))
    }

    /// Records that the socket has accepted some of [`Link::batched_output`].
    #[inline(always)]
    pub(in crate::egress) fn on_batch_sent(
        &mut self,
        now: Nanos,
        windows: &Windows,
        mut cursor: Cursor,
        send: &BatchedSend<'_>,
    ) {
        let Some((slot, live)) = &mut self.live else { return };
        self.unfinished.follow(send.bytes, send.sent_bytes);
        if self.reads_receive_times {
            windows.advance(*slot, &mut cursor, send.sent_bytes);
        } else {
            windows.advance_copy(*slot, &mut cursor, send.bytes, send.sent_bytes);
        }
        *live = cursor;
        self.moved_at = now;
    }
}
