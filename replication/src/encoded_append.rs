//! The frames of the append that was sent last, which the next standby usually gets too.
//!
//! Inputs -> outputs: an append and its records -> one frame, or several that each fit a datagram.
//! Not here: the encoding (frame.rs); the choice of a lane (datagram_appends.rs).

use crate::RECORDS_PER_APPEND;
use crate::frame::{HEAD_BYTES_MAX, Head, PACKED_BYTES_MAX, Packed, set_receiver};
use alloc::vec::Vec;
use gavel_raft::{Append, Body, LogId, Message, Runs, TermRun};
use gavel_types::{Index, LogRecord, NodeId, Term};

/// How the records of an append lie in its frames.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Layout {
    /// In one frame, as differences.
    Packed,
    /// In whole appends of at most this many bytes. They must all be of the sender's term.
    Split { frame_bytes_max: usize },
}

/// What decides the bytes of an append, apart from its receiver: a leader never changes its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Key {
    term: Term,
    prev: Index,
    last: Index,
    commit: Index,
    layout: Layout,
}

impl Key {
    fn of(msg: &Message, append: &Append, layout: Layout) -> Self {
        let Append { prev, last, commit, .. } = *append;
        Self { term: msg.term, prev: prev.index, last, commit, layout }
    }
}

#[derive(Debug)]
pub(crate) struct EncodedAppend {
    key: Option<Key>,
    bodies: Packed,
    /// The frames, one after the other, and where each ends.
    bytes: Vec<u8>,
    ends: Vec<usize>,
}

impl EncodedAppend {
    pub(crate) fn new() -> Self {
        let bytes = Vec::with_capacity(RECORDS_PER_APPEND * HEAD_BYTES_MAX + PACKED_BYTES_MAX);
        Self {
            key: None,
            bodies: Packed::new(),
            bytes,
            ends: Vec::with_capacity(RECORDS_PER_APPEND),
        }
    }

    /// True if the frames are those of this append.
    #[inline]
    pub(crate) fn holds(&self, msg: &Message, append: &Append, layout: Layout) -> bool {
        self.key == Some(Key::of(msg, append, layout))
    }

    /// Replaces the frames by those of `msg`, whose body is `append`.
    pub(crate) fn encode(
        &mut self,
        msg: &Message,
        append: &Append,
        records: &[LogRecord],
        layout: Layout,
    ) {
        self.key = Some(Key::of(msg, append, layout));
        self.bytes.clear();
        self.ends.clear();
        let mut head = Head::EMPTY;
        head.set(msg);
        let body = match layout {
            _ if records.len() == 1 => records[0].as_stored(),
            Layout::Packed => self.bodies.body(&mut head, records),
            Layout::Split { frame_bytes_max } => {
                return self.split(msg, append, records, frame_bytes_max - head.bytes().len());
            }
        };
        self.bytes.extend_from_slice(head.bytes());
        self.bytes.extend_from_slice(body);
        self.ends.push(self.bytes.len());
    }

    #[inline(never)]
    fn split(
        &mut self,
        msg: &Message,
        append: &Append,
        mut records: &[LogRecord],
        body_bytes_max: usize,
    ) {
        let term = msg.term;
        let mut prev = append.prev;
        while !records.is_empty() {
            let piece = self.bodies.piece(records, body_bytes_max);
            let last = Index(prev.index.0 + piece.records as u64);
            let runs = Runs::one(TermRun { first_index: prev.index.next(), term });
            let body = Body::Append(Append { prev, last, runs, commit: append.commit });
            let mut head = Head::of(&Message { body, ..*msg });
            if piece.is_packed {
                head.mark_packed();
            }
            self.bytes.extend_from_slice(head.bytes());
            self.bytes.extend_from_slice(piece.bytes);
            self.ends.push(self.bytes.len());
            records = &records[piece.records..];
            prev = LogId { term, index: last };
        }
    }

    /// The length of all frames together.
    #[inline]
    pub(crate) fn total_bytes(&self) -> usize {
        self.bytes.len()
    }

    /// Addresses each frame to `to`, and hands it to `send`. False if `send` has refused one.
    #[inline]
    pub(crate) fn send_to(&mut self, to: NodeId, mut send: impl FnMut(&[u8]) -> bool) -> bool {
        if self.ends.len() == 1 {
            set_receiver(&mut self.bytes, to);
            return send(&self.bytes);
        }
        let mut begin = 0;
        self.ends.iter().all(|&end| {
            let frame = &mut self.bytes[core::mem::replace(&mut begin, end)..end];
            set_receiver(frame, to);
            send(frame)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::END_OF_TERM;
    use crate::frame::{Frame, Unpacked};
    use gavel_raft::{ClusterGeneration, DiskId, Incarnation};
    use gavel_types::{Nanos, Random, Stamp};

    #[test]
    fn each_standby_reads_the_same_records_in_every_layout() {
        let mut encoded = EncodedAppend::new();
        let mut room = Unpacked::new();
        for seed in 0..60 {
            let mut random = Random::new(seed);
            let term = Term(3);
            let count = 1 + (random.below(RECORDS_PER_APPEND as u64) >> random.below(10));
            let record = |index| {
                let mut record = END_OF_TERM;
                record.stamp = Stamp { index: Index(index), term, time: Nanos(index) };
                record.command.client_seq.0 = random.word();
                record.command.received = Nanos(random.below(2));
                record
            };
            let records: Vec<_> = (8..8 + count).map(record).collect();
            let runs = Runs::one(TermRun { first_index: Index(8), term });
            let prev = LogId { term, index: Index(7) };
            let append = Append { prev, last: Index(7 + count), runs, commit: Index(5) };
            let msg = Message {
                from: NodeId(1),
                to: NodeId(2),
                generation: ClusterGeneration(0),
                disk: DiskId(1),
                incarnation: Incarnation(1),
                term,
                body: Body::Append(append),
            };
            for layout in [Layout::Packed, Layout::Split { frame_bytes_max: 400 }] {
                assert!(!encoded.holds(&msg, &append, layout));
                encoded.encode(&msg, &append, &records, layout);
                assert!(encoded.holds(&msg, &append, layout));
                assert!(!encoded.holds(&msg, &Append { commit: Index(6), ..append }, layout));
                for to in [NodeId(2), NodeId(3)] {
                    let mut read = Vec::new();
                    assert!(encoded.send_to(to, |bytes| {
                        assert!(bytes.len() <= 400 || !matches!(layout, Layout::Split { .. }));
                        let frame = Frame::read(bytes, &mut room).unwrap();
                        read.extend_from_slice(frame.records);
                        frame.msg.to == to
                    }));
                    assert_eq!(read, records, "seed {seed}");
                }
            }
        }
    }
}
