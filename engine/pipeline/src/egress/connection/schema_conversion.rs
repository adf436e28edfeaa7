//! Sends copies of a window's frames, for a client that needs another schema version or other
//! stamps than the window has.

use super::{Link, Pumped, Step};
use crate::egress::COPY_BYTES;
use crate::egress::resend_window::{Cursor, Windows, frame_length};
use crate::resend_fetch_messages::Flow;
use gavel_types::{ConnId, ReportNo, SessionSlot};
use gavel_wire::server::{self, Stamps};

impl Link {
    /// Sends live frames that need only lose their ReceiveTime, from a frame's start on. It does
    /// what [`Self::copy`] and [`Self::send_copy`] do, but usually in one pass over the frames.
    pub(super) fn send_without_receive_times(
        &mut self,
        windows: &Windows,
        scratch: &mut [u8],
        send: &mut impl FnMut(ConnId, &[u8]) -> Step,
    ) -> Step {
        let Some((slot, cursor)) = &mut self.live else { return Step::Stop(Pumped::Idle) };
        let Some(frames) = windows.pending(*slot, cursor) else {
            return Step::Stop(Pumped::Waiting);
        };
        self.behind = None;
        if frames.is_empty() {
            return Step::Stop(Pumped::Idle);
        }
        let copied = server::copy_without_receive_times(frames, scratch);
        let copy = &scratch[..copied.written_bytes];
        let step = send(self.conn, copy);
        if let Step::Sent(bytes) = step {
            self.unfinished.follow(copy, bytes);
            if bytes == copy.len() {
                windows.advance(*slot, cursor, copied.read_bytes);
            } else {
                windows.advance_copy(*slot, cursor, copy, bytes);
            }
        }
        step
    }

    /// Copies whole frames from the window into `scratch`, from the cursor's frame up to but
    /// excluding `until`. Converts them to the client's schema and applies `stamps`, if given.
    /// Returns None when [`Windows::frames`] does.
    #[inline(never)]
    pub(super) fn copy<'a>(
        &self,
        windows: &Windows,
        (slot, cursor, until): (SessionSlot, &mut Cursor, ReportNo),
        stamps: Option<(Stamps, Flow)>,
        scratch: &'a mut [u8],
    ) -> Option<&'a [u8]> {
        let frames = windows.frames(slot, cursor, until, scratch.len().min(COPY_BYTES))?;
        let mut from = 0;
        let mut used = 0;
        while from < frames.len() {
            let length = frame_length(&frames[from..]);
            let room = used..used + length + server::RETOLD_GROWTH_MAX;
            let Some(frame) = scratch.get_mut(room) else { break };
            frame[..length].copy_from_slice(&frames[from..from + length]);
            if let Some((stamps, flow)) = &stamps {
                server::restamp(frame, stamps, *flow == Flow::Resend);
            }
            used += match self.reads_receive_times {
                true => server::retell_with_receive_time(frame),
                false => server::retell(frame, self.reads),
            };
            from += length;
        }
        Some(&scratch[..used])
    }

    /// Sends the unsent part of `copy`, which holds the frames from the cursor on.
    pub(super) fn send_copy(
        &mut self,
        windows: &Windows,
        (slot, cursor): (SessionSlot, &mut Cursor),
        copy: &[u8],
        send: &mut impl FnMut(ConnId, &[u8]) -> Step,
    ) -> Step {
        let offered = &copy[cursor.into_bytes as usize..];
        let step = send(self.conn, offered);
        if let Step::Sent(bytes) = step {
            self.unfinished.follow(offered, bytes);
            windows.advance_copy(slot, cursor, copy, bytes);
        }
        step
    }
}
