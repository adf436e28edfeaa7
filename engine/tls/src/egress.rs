//! The writing half: sends the handshakers' bytes, and seals records.
//!
//! The transport may take only a part of a record. Its rest is kept, and the record's last plain
//! byte is reported as unsent. Egress therefore comes back with a new deadline, and the record is
//! completed then. Records of which nothing was taken are forgotten, and their numbers used again.
//!
//! Invariants: no two records that leave the process share a key and a number.
//! Limits: [`PLAIN_BYTES_MAX`], [`RECORDS_PER_KEY`], [`NEWS_PER_CALL`].

use crate::handshake::Output;
use crate::record::{ALERT, DATA, HANDSHAKE, KEY_UPDATE, Keys, OVERHEAD_BYTES};
use crate::{UpdateRequests, slot_of};
use gavel_contract::{BATCH_SENDS_MAX, BatchedSend, Deadline, Egress, Sent};
use gavel_link::Reader;
use gavel_types::ConnId;
use std::ops::Range;
use std::sync::atomic::Ordering::Relaxed;

/// Most plain bytes of a record. It fits one segment, so a client can open it when that arrives.
const PLAIN_BYTES_MAX: usize = 1_400;
const RECORD_BYTES: usize = PLAIN_BYTES_MAX + OVERHEAD_BYTES;
/// The room for one connection's records in a batch. A send of its own has that of all.
const BATCHED_BYTES: usize = 3 * RECORD_BYTES;
/// After this many records the key is updated. AES-GCM is good for 2^24.5 of 16 KiB.
const RECORDS_PER_KEY: u64 = 1 << 24;
/// Most messages of the handshakers that one call takes. Each may be a system call.
const NEWS_PER_CALL: usize = 2;
const CLOSE_NOTIFY: [u8; 2] = [1, 0];

pub(crate) const SLOT_BYTES: usize = size_of::<Writing>();

struct Writing {
    /// The part of `record` that the transport has yet to take.
    unsent: Range<usize>,
    /// That record has a plain byte that is not reported as sent.
    holds_byte: bool,
    /// The last send needed a lease.
    had_deadline: bool,
    /// The last send was not taken whole, so the next seals only one record.
    was_full: bool,
    /// The newest connection in plain text whose transport has taken only a part of a send.
    cut_short: ConnId,
    /// `None` during the handshake.
    keys: Option<Keys>,
    record: [u8; RECORD_BYTES],
}

/// The records that were made of one send's plain bytes.
#[derive(Clone, Copy, Default)]
struct Sealed {
    first_number: u64,
    plain_bytes: usize,
}

/// An [`Egress`] that seals the bytes of TLS connections, and passes others through.
pub struct TlsEgress<E> {
    port: E,
    /// For each slot: its newest connection that has begun a handshake.
    secured: Box<[ConnId]>,
    writings: Box<[Writing]>,
    handshakers: Box<[Reader<Output>]>,
    update_requests: UpdateRequests,
    scratch: Box<[u8]>,
    pub(crate) records_per_key: u64,
    #[cfg(feature = "mutate")]
    pub mutation: Option<crate::Mutation>,
}

impl<E> TlsEgress<E> {
    pub(crate) fn new(port: E, handshakers: Vec<Reader<Output>>, requests: UpdateRequests) -> Self {
        Self {
            port,
            secured: vec![ConnId::NONE; requests.len()].into(),
            writings: requests.iter().map(|_| Writing::new()).collect(),
            handshakers: handshakers.into(),
            update_requests: requests,
            scratch: vec![0xA5; BATCH_SENDS_MAX * BATCHED_BYTES].into(),
            records_per_key: RECORDS_PER_KEY,
            #[cfg(feature = "mutate")]
            mutation: None,
        }
    }

    /// Updates each key after this many records.
    #[cfg(feature = "mutate")]
    pub fn limit_keys(&mut self, records_per_key: u64) {
        self.records_per_key = records_per_key;
    }
}

impl<E: Egress> TlsEgress<E> {
    #[inline(always)]
    fn is_secured(&self, conn: ConnId) -> bool {
        self.secured[slot_of(conn)] == conn
    }

    /// True if the slot's next bytes need nothing but to be sealed.
    #[inline]
    fn is_ready(&self, slot: usize) -> bool {
        let writing = &self.writings[slot];
        writing.unsent.is_empty()
            && writing.keys.as_ref().is_some_and(|keys| keys.count < self.records_per_key)
            && !self.update_requests[slot].load(Relaxed)
    }

    #[inline(never)]
    fn send_records(&mut self, conn: ConnId, bytes: &[u8], not_after: Deadline) -> Sent {
        if !self.is_ready(slot_of(conn))
            && let Some(sent) = self.make_ready(conn, bytes.len(), not_after)
        {
            return sent;
        }
        let writing = &mut self.writings[slot_of(conn)];
        let (sealed, records) = writing.seal(bytes, &mut self.scratch, not_after);
        let sent = self.port.send(conn, records, not_after);
        #[cfg(feature = "mutate")]
        if sent == Sent::Full && self.mutation == Some(crate::Mutation::UnsentRecordCounted) {
            return sent;
        }
        let sent_bytes = if let Sent::Bytes(count) = sent { count } else { 0 };
        match (writing.on_sent(sealed, records, sent_bytes), sent) {
            (0, Sent::Bytes(_)) => Sent::Full,
            (0, nothing) => nothing,
            (count, _) => Sent::Bytes(count),
        }
    }

    /// Does what must precede new records. Returns the outcome of the send, if that is all for now.
    #[cold]
    fn make_ready(&mut self, conn: ConnId, offered: usize, not_after: Deadline) -> Option<Sent> {
        let slot = slot_of(conn);
        // The gateway may have learned of the handshake's end first.
        while self.writings[slot].keys.is_none() {
            let handshaker = slot % self.handshakers.len();
            let Some(output) = self.handshakers[handshaker].pop() else {
                return Some(Sent::Bytes(offered));
            };
            self.take_output(output);
        }
        while !self.is_ready(slot) {
            let writing = &mut self.writings[slot];
            // A deposed leader's last message must not complete a record of reports (SAFETY 10).
            if writing.holds_byte && writing.had_deadline && not_after == Deadline::Never {
                return Some(Sent::Closed);
            }
            if writing.unsent.is_empty() {
                self.update_requests[slot].store(false, Relaxed);
                let keys = writing.keys.as_mut().expect("the handshake is over");
                writing.unsent = 0..keys.seal(HANDSHAKE, &KEY_UPDATE, &mut writing.record);
                keys.update();
            }
            match self.port.send(conn, &writing.record[writing.unsent.clone()], not_after) {
                Sent::Bytes(count) => writing.unsent.start += count,
                nothing => return Some(nothing),
            }
            if !writing.unsent.is_empty() {
                return Some(Sent::Full);
            }
            if std::mem::take(&mut writing.holds_byte) {
                return Some(Sent::Bytes(1));
            }
        }
        None
    }

    #[inline(never)]
    fn send_batch_with_records(&mut self, batch: &mut [BatchedSend<'_>], not_after: Deadline) {
        // The rest is sent one by one, which keeps the order of the connections.
        let is_ready = |conn| !self.is_secured(conn) || self.is_ready(slot_of(conn));
        let count = batch.iter().take_while(|send| is_ready(send.conn)).count();
        let batch = &mut batch[..count];
        let none = BatchedSend { conn: ConnId::NONE, bytes: &[], sent_bytes: 0 };
        let mut wire = [none; BATCH_SENDS_MAX];
        let mut sealed = [None; BATCH_SENDS_MAX];
        for (nth, room) in self.scratch.chunks_mut(BATCHED_BYTES).enumerate().take(count) {
            let BatchedSend { conn, bytes, .. } = batch[nth];
            wire[nth] = batch[nth];
            if self.secured[slot_of(conn)] == conn {
                let (own, records) = self.writings[slot_of(conn)].seal(bytes, room, not_after);
                sealed[nth] = Some(own);
                wire[nth].bytes = records;
            }
        }
        self.port.send_batch(&mut wire[..count], not_after);
        for ((send, wire), sealed) in batch.iter_mut().zip(&wire).zip(sealed) {
            let writing = &mut self.writings[slot_of(send.conn)];
            send.sent_bytes = sealed.map_or(wire.sent_bytes, |sealed| {
                writing.on_sent(sealed, wire.bytes, wire.sent_bytes)
            });
        }
    }

    fn take_output(&mut self, output: Output) {
        match output {
            // A client skips whole frames that come before the handshake, but not a part of one.
            Output::Bytes { conn, .. } if self.writings[slot_of(conn)].cut_short == conn => {
                self.port.finish(conn);
            }
            Output::Bytes { conn, count, bytes } => {
                self.secured[slot_of(conn)] = conn;
                self.writings[slot_of(conn)] = Writing::new();
                // A new connection has room for a handshake, which reveals nothing of the log.
                if self.port.send(conn, &bytes[..count], Deadline::Never) != Sent::Bytes(count) {
                    self.port.finish(conn);
                }
            }
            Output::Secret { conn, secret } => {
                self.writings[slot_of(conn)].keys = Some(Keys::new(secret));
            }
        }
    }
}

impl Writing {
    fn new() -> Self {
        let record = [0xA5; RECORD_BYTES];
        Self {
            unsent: 0..0,
            holds_byte: false,
            had_deadline: false,
            was_full: false,
            cut_short: ConnId::NONE,
            keys: None,
            record,
        }
    }

    /// Seals as many of `bytes` as `room` has records for.
    #[inline]
    fn seal<'a>(
        &mut self,
        bytes: &[u8],
        room: &'a mut [u8],
        not_after: Deadline,
    ) -> (Sealed, &'a [u8]) {
        self.had_deadline = not_after != Deadline::Never;
        let keys = self.keys.as_mut().expect("the handshake is over");
        let records = if self.was_full { 1 } else { room.len() / RECORD_BYTES };
        let plain_bytes = bytes.len().min(records * PLAIN_BYTES_MAX);
        let sealed = Sealed { first_number: keys.count, plain_bytes };
        let mut end = 0;
        for plain in bytes[..plain_bytes].chunks(PLAIN_BYTES_MAX) {
            end += keys.seal(DATA, plain, &mut room[end..]);
        }
        (sealed, &room[..end])
    }

    /// Notes that the transport has taken `sent` bytes of `records`. Returns the plain bytes that
    /// count as sent.
    #[inline]
    fn on_sent(&mut self, sealed: Sealed, records: &[u8], sent: usize) -> usize {
        self.was_full = sent < records.len();
        if self.was_full { self.keep_rest(sealed, records, sent) } else { sealed.plain_bytes }
    }

    #[cold]
    fn keep_rest(&mut self, sealed: Sealed, records: &[u8], sent: usize) -> usize {
        let begun = sent.div_ceil(RECORD_BYTES);
        let keys = self.keys.as_mut().expect("the handshake is over");
        keys.count = sealed.first_number + begun as u64;
        let rest = &records[sent..records.len().min(begun * RECORD_BYTES)];
        self.record[..rest.len()].copy_from_slice(rest);
        self.unsent = 0..rest.len();
        self.holds_byte = !rest.is_empty();
        sealed.plain_bytes.min(begun * PLAIN_BYTES_MAX) - usize::from(self.holds_byte)
    }
}

impl<E: Egress> Egress for TlsEgress<E> {
    #[inline(always)]
    fn send(&mut self, conn: ConnId, bytes: &[u8], not_after: Deadline) -> Sent {
        if self.is_secured(conn) {
            return self.send_records(conn, bytes, not_after);
        }
        let sent = self.port.send(conn, bytes, not_after);
        if matches!(sent, Sent::Bytes(count) if count < bytes.len()) {
            self.writings[slot_of(conn)].cut_short = conn;
        }
        sent
    }

    #[inline]
    fn send_batch(&mut self, batch: &mut [BatchedSend<'_>], not_after: Deadline) {
        if batch.iter().any(|send| self.is_secured(send.conn)) {
            self.send_batch_with_records(batch, not_after);
        } else {
            self.port.send_batch(batch, not_after);
        }
    }

    fn finish(&mut self, conn: ConnId) {
        let writing = &mut self.writings[slot_of(conn)];
        if self.secured[slot_of(conn)] == conn
            && let Some(mut keys) = writing.keys.take()
            && writing.unsent.is_empty()
        {
            let count = keys.seal(ALERT, &CLOSE_NOTIFY, &mut self.scratch);
            // The session's own Terminate has told the client already.
            let _ = self.port.send(conn, &self.scratch[..count], Deadline::Never);
        }
        self.port.finish(conn);
    }

    fn has_news(&self) -> bool {
        self.handshakers.iter().any(Reader::has_news)
    }

    fn take_news(&mut self) -> usize {
        for taken in 0..NEWS_PER_CALL {
            let Some(output) = self.handshakers.iter_mut().find_map(Reader::pop) else {
                return taken;
            };
            self.take_output(output);
        }
        NEWS_PER_CALL
    }
}
