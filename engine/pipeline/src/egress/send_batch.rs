//! Sends the live reports of one connection, or of several with one call of the port.
//!
//! A batch only gets ahead of the connections' turns. One with output left has its turn afterwards,
//! which sends the rest, and deals with a full or broken socket.
//!
//! Invariants: a batch sends the same bytes as the turns would, in the same order of connections.
//! Not here: whose turn it is (send_scheduler.rs).

use super::resend_window::Cursor;
use super::{Egress, SCRATCH_BYTES};
use gavel_contract::{BATCH_SENDS_MAX, BatchedSend, Deadline, Egress as Port, Sent};
use gavel_types::{ConnId, Nanos, ReportNo};

/// A connection with more pending bytes gets a system call of its own, which is cheap beside them.
const BATCHED_BYTES_MAX: usize = 2_048;

const _: () = assert!(BATCH_SENDS_MAX * BATCHED_BYTES_MAX <= SCRATCH_BYTES);

impl<P: Port> Egress<P> {
    /// A batch of one. False if the connection needs more than a plain send, or that has failed.
    #[inline(always)]
    pub(super) fn send_alone(&mut self, at: u32, now: Nanos) -> bool {
        let link = &mut self.conns[at as usize];
        let room = &mut self.scratch[..BATCHED_BYTES_MAX];
        let output = link.batched_output(now, &self.windows, self.lag_max_bytes, room);
        let Some((cursor, bytes)) = output else { return false };
        // Read the lease's deadline just before sending (SAFETY 10).
        let deadline = self.links.deadline();
        if matches!(deadline, Deadline::At(until) if now >= until) {
            return false;
        }
        let Sent::Bytes(sent_bytes) = self.port.send(link.conn, bytes, deadline) else {
            return false;
        };
        link.on_batch_sent(
            now,
            &self.windows,
            cursor,
            &BatchedSend { conn: link.conn, bytes, sent_bytes },
        );
        true
    }

    /// True if a batch has left nothing for the connection's turn, which it then has had.
    #[inline(always)]
    pub(super) fn ends_with_batch(&mut self, at: u32, now: Nanos) -> bool {
        let link = &mut self.conns[at as usize];
        let is_done = link.fills.is_none() && link.has_sent_live(&self.windows);
        if is_done {
            link.is_catching_up = false;
            self.put_off_beat(at, now);
        }
        is_done
    }

    /// Sends for the first of the next `turns` connections in `dirty`, up to one that needs more
    /// than a plain send. Returns how many connections it has sent for.
    #[inline(never)]
    pub(super) fn send_batch(&mut self, turns: usize, now: Nanos) -> usize {
        if self.is_mute(now) {
            return 0;
        }
        let mut batch =
            [BatchedSend { conn: ConnId::NONE, bytes: &[], sent_bytes: 0 }; BATCH_SENDS_MAX];
        let mut cursors = [Cursor::outside(ReportNo(0)); BATCH_SENDS_MAX];
        let mut count = 0;
        let (rooms, _) = self.scratch.as_chunks_mut::<BATCHED_BYTES_MAX>();
        for (&at, room) in self.dirty.iter().zip(rooms).take(turns.min(BATCH_SENDS_MAX)) {
            let link = &self.conns[at as usize];
            let output = link.batched_output(now, &self.windows, self.lag_max_bytes, room);
            let Some((cursor, bytes)) = output else { break };
            batch[count] = BatchedSend { conn: link.conn, bytes, sent_bytes: 0 };
            cursors[count] = cursor;
            count += 1;
        }
        if count < 2 {
            return 0;
        }
        // Read the lease's deadline just before sending (SAFETY 10).
        let deadline = self.links.deadline();
        self.port.send_batch(&mut batch[..count], deadline);
        for ((send, cursor), &at) in batch[..count].iter().zip(cursors).zip(&self.dirty) {
            if send.sent_bytes > 0 {
                self.conns[at as usize].on_batch_sent(now, &self.windows, cursor, send);
            }
        }
        count
    }
}
