//! The wire encoding of consensus messages.
//!
//! ```text
//! +---------+------+------+----+------------+------+-------------+------+-------------+---------+
//! | version | kind | from | to | generation | disk | incarnation | term | words, by   | records |
//! |         |      |      |    |            |      |             |      | kind: 8 each|         |
//! +---------+------+------+----+------------+------+-------------+------+-------------+---------+
//! 0         1      2      3    4            8      12            16     24
//! ```
//!
//! Inputs -> outputs: a [`Message`] <-> the head of a frame; the records of an append follow it as
//! they lie in memory, or under [`PACKED_VERSION`] as differences (gavel-delta). A packed record
//! lacks its extension if that is zero, and plain records do if all of theirs are. So a build that
//! knows no extensions reads every append under the rules that it knows.
//! Invariants: a decoded head encodes to the same bytes; anything else is refused. Decoded records
//! have the indexes and terms that the header gives.
//! Limits: [`HEAD_BYTES_MAX`]; [`RECORDS_PER_APPEND`] records.
//! Not here: peer authentication (the port); the protocol (gavel-raft).

use crate::{END_OF_TERM, RECORDS_PER_APPEND};
use alloc::vec::Vec;
use core::mem::offset_of;
use gavel_contract::{DATAGRAM_BYTES_MAX, PEER_FRAME_BYTES_MAX};
use gavel_delta::{GROWTH_BYTES_MAX, Packer, Unpacker};
use gavel_raft::limits::{NUMBER_MAX, RUNS_PER_MESSAGE};
use gavel_raft::{
    Append, Body, ClusterGeneration, DiskId, Incarnation, LogId, Message, NodeSet, Progress,
    ReadKind, Runs, TermRun,
};
use gavel_types::{CommandKind, Index, LogRecord, NodeId, Term};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout};

/// The version that every build reads.
pub const FRAME_VERSION: u8 = 1;
/// The version of an append whose records are packed.
const PACKED_VERSION: u8 = 2;

/// Most 64-bit words after the fixed header: an append's four fields, its run count and its runs.
const WORDS_MAX: usize = 5 + 2 * RUNS_PER_MESSAGE;

/// The maximum size of a frame header.
pub const HEAD_BYTES_MAX: usize = size_of::<Fixed>() + 8 * WORDS_MAX;

const RECORD_BYTES: usize = size_of::<LogRecord>();
pub(crate) const PACKED_BYTES_MAX: usize = RECORDS_PER_APPEND * (RECORD_BYTES + GROWTH_BYTES_MAX);

const _: () = assert!(size_of::<Fixed>() == 24);
const _: () = assert!(HEAD_BYTES_MAX + RECORD_BYTES + GROWTH_BYTES_MAX <= DATAGRAM_BYTES_MAX);
const _: () = assert!(HEAD_BYTES_MAX + PACKED_BYTES_MAX <= PEER_FRAME_BYTES_MAX);

/// The fields that every frame header begins with.
#[derive(Clone, Copy, Debug, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
struct Fixed {
    version: u8,
    kind: u8,
    from: u8,
    to: u8,
    generation: u32,
    disk: u32,
    incarnation: u32,
    term: u64,
}

const PRE_VOTE: u8 = 1;
const PRE_VOTE_ANSWER: u8 = 2;
const VOTE: u8 = 3;
const VOTE_ANSWER: u8 = 4;
const APPEND: u8 = 5;
const APPEND_ACK: u8 = 6;
const APPEND_REJECT: u8 = 7;
const HEARTBEAT: u8 = 8;
const HEARTBEAT_ACK: u8 = 9;
const SNAPSHOT: u8 = 10;
const TIMEOUT_NOW: u8 = 11;
const LEASE_RELEASED: u8 = 12;
const READ: u8 = 13;
const READ_ANSWER: u8 = 14;
const TERM_OVER: u8 = 15;

/// Why a frame is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BadFrame {
    /// The frame is too short or too long.
    Length,
    /// The frame has an unsupported version.
    Version(u8),
    /// The message kind is unknown.
    Kind(u8),
    /// A field has an invalid value.
    Value,
    /// The records do not match the header.
    Records,
}

/// Addresses an encoded frame to another node.
#[inline]
pub(crate) fn set_receiver(frame: &mut [u8], to: NodeId) {
    frame[offset_of!(Fixed, to)] = to.0;
}

/// An encoded frame header.
#[derive(Debug)]
pub(crate) struct Head {
    bytes: [u8; HEAD_BYTES_MAX],
    len: usize,
}

impl Head {
    pub(crate) const EMPTY: Self = Self { bytes: [0; HEAD_BYTES_MAX], len: 0 };

    /// Encodes a message's frame header.
    #[inline]
    pub(crate) fn of(msg: &Message) -> Self {
        let mut head = Self::EMPTY;
        head.set(msg);
        head
    }

    /// As [`Head::of`], in place.
    #[inline(always)]
    pub(crate) fn set(&mut self, msg: &Message) {
        self.len = size_of::<Fixed>();
        let kind = self.put_body(&msg.body);
        let fixed = Fixed {
            version: FRAME_VERSION,
            kind,
            from: msg.from.0,
            to: msg.to.0,
            generation: msg.generation.0,
            disk: msg.disk.0,
            incarnation: msg.incarnation.0,
            term: msg.term.0,
        };
        self.bytes[..size_of::<Fixed>()].copy_from_slice(fixed.as_bytes());
    }

    /// Marks the head as that of an append with packed records.
    pub(crate) fn mark_packed(&mut self) {
        self.bytes[offset_of!(Fixed, version)] = PACKED_VERSION;
    }

    #[inline]
    pub(crate) fn bytes(&self) -> &[u8] {
        &self.bytes[..self.len]
    }

    #[inline]
    fn put<const N: usize>(&mut self, words: [u64; N]) {
        for word in words {
            self.bytes[self.len..self.len + 8].copy_from_slice(&word.to_le_bytes());
            self.len += 8;
        }
    }

    #[inline]
    fn put_runs(&mut self, runs: &Runs) {
        self.put([runs.as_slice().len() as u64]);
        runs.as_slice().iter().for_each(|run| self.put([run.first_index.0, run.term.0]));
    }

    #[inline(always)]
    fn put_body(&mut self, body: &Body) -> u8 {
        match body {
            Body::PreVote { next_term, last } => {
                self.put([next_term.0, last.term.0, last.index.0]);
                PRE_VOTE
            }
            Body::PreVoteAnswer { next_term, granted } => {
                self.put([next_term.0, u64::from(*granted)]);
                PRE_VOTE_ANSWER
            }
            Body::Vote { last, is_transfer } => {
                self.put([last.term.0, last.index.0, u64::from(*is_transfer)]);
                VOTE
            }
            Body::VoteAnswer { granted, lease_term } => {
                self.put([u64::from(*granted), lease_term.0]);
                VOTE_ANSWER
            }
            Body::Append(Append { prev, last, runs, commit }) => {
                self.put([prev.term.0, prev.index.0, last.0, commit.0]);
                self.put_runs(runs);
                APPEND
            }
            Body::AppendAck(progress) => {
                self.put([progress.received.0, progress.durable.0]);
                APPEND_ACK
            }
            Body::AppendReject { prev, last, held, runs } => {
                self.put([prev.0, last.0, held.0]);
                self.put_runs(runs);
                APPEND_REJECT
            }
            Body::Heartbeat { round, commit, durable, is_open, barred, config } => {
                self.put([*round, commit.0, durable.0, u64::from(*is_open)]);
                self.put([u64::from(barred.word()), config.0]);
                HEARTBEAT
            }
            Body::HeartbeatAck { round, progress, last } => {
                self.put([*round, progress.received.0, progress.durable.0, last.0]);
                HEARTBEAT_ACK
            }
            Body::Snapshot { mark } => {
                self.put([mark.term.0, mark.index.0]);
                SNAPSHOT
            }
            Body::TimeoutNow => TIMEOUT_NOW,
            Body::LeaseReleased => LEASE_RELEASED,
            Body::Read { context, kind } => {
                self.put([*context, u64::from(*kind == ReadKind::Index)]);
                READ
            }
            Body::ReadAnswer { context, index } => {
                self.put([*context, u64::from(index.is_some()), index.map_or(0, |index| index.0)]);
                READ_ANSWER
            }
            Body::TermOver => TERM_OVER,
        }
    }
}

/// A reader of the 64-bit fields of a frame header.
struct Words<'a>(&'a [u8]);

impl Words<'_> {
    #[inline]
    fn next(&mut self) -> Result<u64, BadFrame> {
        let (word, rest) = self.0.split_first_chunk().ok_or(BadFrame::Length)?;
        self.0 = rest;
        Ok(u64::from_le_bytes(*word))
    }

    fn flag(&mut self) -> Result<bool, BadFrame> {
        match self.next()? {
            0 => Ok(false),
            1 => Ok(true),
            _ => Err(BadFrame::Value),
        }
    }

    /// Reads an index. Refuses values so high that arithmetic could overflow.
    #[inline]
    fn index(&mut self) -> Result<Index, BadFrame> {
        let index = self.next()?;
        if index <= NUMBER_MAX { Ok(Index(index)) } else { Err(BadFrame::Value) }
    }

    #[inline]
    fn term(&mut self) -> Result<Term, BadFrame> {
        self.next().map(Term)
    }

    #[inline]
    fn mark(&mut self) -> Result<LogId, BadFrame> {
        Ok(LogId { term: self.term()?, index: self.index()? })
    }

    #[inline]
    fn progress(&mut self) -> Result<Progress, BadFrame> {
        Ok(Progress { received: self.index()?, durable: self.index()? })
    }

    #[inline(always)]
    fn runs(&mut self) -> Result<Runs, BadFrame> {
        let mut runs = Runs::default();
        for _ in 0..self.next()? {
            let run = TermRun { first_index: self.index()?, term: self.term()? };
            if !runs.push(run) {
                return Err(BadFrame::Value);
            }
        }
        Ok(runs)
    }

    #[inline(always)]
    fn append(&mut self) -> Result<Append, BadFrame> {
        let prev = self.mark()?;
        Ok(Append { prev, last: self.index()?, commit: self.index()?, runs: self.runs()? })
    }

    /// The body of any message but an append and its acknowledgement.
    #[inline(never)]
    fn other_body(&mut self, kind: u8) -> Result<Body, BadFrame> {
        Ok(match kind {
            PRE_VOTE => Body::PreVote { next_term: self.term()?, last: self.mark()? },
            PRE_VOTE_ANSWER => {
                Body::PreVoteAnswer { next_term: self.term()?, granted: self.flag()? }
            }
            VOTE => Body::Vote { last: self.mark()?, is_transfer: self.flag()? },
            VOTE_ANSWER => Body::VoteAnswer { granted: self.flag()?, lease_term: self.term()? },
            APPEND_REJECT => Body::AppendReject {
                prev: self.index()?,
                last: self.index()?,
                held: self.index()?,
                runs: self.runs()?,
            },
            HEARTBEAT => Body::Heartbeat {
                round: self.next()?,
                commit: self.index()?,
                durable: self.index()?,
                is_open: self.flag()?,
                barred: self.nodes()?,
                config: self.index()?,
            },
            HEARTBEAT_ACK => Body::HeartbeatAck {
                round: self.next()?,
                progress: self.progress()?,
                last: self.index()?,
            },
            SNAPSHOT => Body::Snapshot { mark: self.mark()? },
            TIMEOUT_NOW => Body::TimeoutNow,
            LEASE_RELEASED => Body::LeaseReleased,
            READ => {
                let context = self.next()?;
                let by_index = self.flag()?;
                Body::Read {
                    context,
                    kind: if by_index { ReadKind::Index } else { ReadKind::Lease },
                }
            }
            READ_ANSWER => {
                let context = self.next()?;
                let is_some = self.flag()?;
                let index = self.index()?;
                if !is_some && index != Index(0) {
                    return Err(BadFrame::Value);
                }
                Body::ReadAnswer { context, index: is_some.then_some(index) }
            }
            TERM_OVER => Body::TermOver,
            other => return Err(BadFrame::Kind(other)),
        })
    }

    fn nodes(&mut self) -> Result<NodeSet, BadFrame> {
        let word = self.next()?;
        let set = NodeSet::from_word(word as u32);
        if u64::from(set.word()) == word { Ok(set) } else { Err(BadFrame::Value) }
    }
}

/// A decoded frame.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Frame<'a> {
    pub(crate) msg: &'a Message,
    pub(crate) records: &'a [LogRecord],
    /// There is a configuration among the records.
    pub(crate) has_config: bool,
    /// There is an acknowledgement rule among the records.
    pub(crate) has_rule: bool,
}

impl<'a> Frame<'a> {
    /// Reads a frame.
    #[inline]
    pub(crate) fn read(bytes: &[u8], room: &'a mut Unpacked) -> Result<Self, BadFrame> {
        let (fixed, rest) = Fixed::read_from_prefix(bytes).map_err(|_| BadFrame::Length)?;
        let is_packed = (fixed.version, fixed.kind) == (PACKED_VERSION, APPEND);
        if fixed.version != FRAME_VERSION && !is_packed {
            return Err(BadFrame::Version(fixed.version));
        }
        let mut words = Words(rest);
        let Unpacked { msg, records } = room;
        match fixed.kind {
            APPEND => msg.body = Body::Append(words.append()?),
            APPEND_ACK => msg.body = Body::AppendAck(words.progress()?),
            kind => msg.body = words.other_body(kind)?,
        }
        msg.from = NodeId(fixed.from);
        msg.to = NodeId(fixed.to);
        msg.generation = ClusterGeneration(fixed.generation);
        msg.disk = DiskId(fixed.disk);
        msg.incarnation = Incarnation(fixed.incarnation);
        msg.term = Term(fixed.term);
        let mut frame = Self { msg, records: &[], has_config: false, has_rule: false };
        match &frame.msg.body {
            Body::Append(append @ Append { prev, last, runs, .. }) => {
                let is_sound = prev.index <= *last
                    && runs.are_sound(prev.index.next(), *last, prev.term, frame.msg.term);
                if !is_sound {
                    return Err(BadFrame::Value);
                }
                let count = (last.0 - prev.index.0) as usize;
                frame.records = records.fill(words.0, count, is_packed).ok_or(BadFrame::Length)?;
                frame.check_records(append)?;
            }
            _ if words.0.is_empty() => {}
            _ => return Err(BadFrame::Length),
        }
        Ok(frame)
    }

    /// Checks that the records match the append's header, because they enter the log unchanged.
    /// Notes whether they include a configuration, and an acknowledgement rule.
    fn check_records(&mut self, Append { prev, runs, .. }: &Append) -> Result<(), BadFrame> {
        let mut runs = runs.as_slice();
        let mut term = prev.term;
        for (index, LogRecord { stamp, command }) in (prev.index.0 + 1..).zip(self.records) {
            if let [run, later @ ..] = runs
                && run.first_index.0 == index
            {
                (term, runs) = (run.term, later);
            }
            // The log stores the first `len` bytes of a body, and reads the others back as 0.
            if (stamp.index.0, stamp.term) != (index, term) || !command.is_padded() {
                return Err(BadFrame::Records);
            }
            self.has_config |= command.kind == CommandKind::Tick.code() && command.len > 0;
            self.has_rule |= command.kind == CommandKind::SetAck.code();
        }
        Ok(())
    }
}

/// The memory that a received frame is read into.
#[derive(Debug)]
pub(crate) struct Unpacked {
    msg: Message,
    records: Records,
}

impl Unpacked {
    pub(crate) fn new() -> Self {
        let msg = Message {
            from: NodeId(0),
            to: NodeId(0),
            generation: ClusterGeneration(0),
            disk: DiskId::NONE,
            incarnation: Incarnation(0),
            term: Term(0),
            body: Body::TermOver,
        };
        let records = alloc::vec![END_OF_TERM; RECORDS_PER_APPEND];
        Self { msg, records: Records { unpacker: Unpacker::default(), records } }
    }
}

#[derive(Debug)]
struct Records {
    unpacker: Unpacker,
    records: Vec<LogRecord>,
}

impl Records {
    /// `None` unless `body` holds exactly `count` records.
    fn fill(&mut self, body: &[u8], count: usize, is_packed: bool) -> Option<&[LogRecord]> {
        let records = self.records.get_mut(..count)?;
        if is_packed {
            self.unpacker.unpack_padded(body, records.as_mut_bytes(), RECORD_BYTES)?;
        } else if body.len() == count * LogRecord::BASE_BYTES {
            for (record, bytes) in records.iter_mut().zip(body.chunks(LogRecord::BASE_BYTES)) {
                *record = LogRecord::from_stored(bytes)?;
            }
        } else {
            body.write_to(records.as_mut_bytes()).ok()?;
        }
        Some(records)
    }
}

/// The body of an append that holds the first of some records.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Piece<'a> {
    pub(crate) bytes: &'a [u8],
    pub(crate) records: usize,
    pub(crate) is_packed: bool,
}

/// The memory in which the body of an append is made.
#[derive(Debug)]
pub(crate) struct Packed {
    packer: Packer,
    /// Room for plain records without their extensions.
    bases: Vec<u8>,
}

impl Packed {
    pub(crate) fn new() -> Self {
        let bases = Vec::with_capacity(RECORDS_PER_APPEND * LogRecord::BASE_BYTES);
        Self { packer: Packer::new(PACKED_BYTES_MAX), bases }
    }

    /// The body of an append with these records, not packed.
    pub(crate) fn plain_body<'a>(&'a mut self, records: &'a [LogRecord]) -> &'a [u8] {
        if records.iter().any(LogRecord::is_extended) {
            return records.as_bytes();
        }
        self.bases.clear();
        records.iter().for_each(|it| self.bases.extend_from_slice(it.as_stored()));
        &self.bases
    }

    /// A body with as many of these records as fit in `bytes_max`, which has room for any one.
    pub(crate) fn piece<'a>(&'a mut self, records: &'a [LogRecord], bytes_max: usize) -> Piece<'a> {
        if records.len() == 1 {
            return Piece { bytes: self.plain_body(records), records: 1, is_packed: false };
        }
        self.packer.clear();
        let mut bytes = 0;
        let mut count = 0;
        for record in records {
            self.packer.put(record.command.kind.into(), record.as_stored());
            if self.packer.packed().len() > bytes_max {
                break;
            }
            bytes = self.packer.packed().len();
            count += 1;
        }
        Piece { bytes: &self.packer.packed()[..bytes], records: count, is_packed: true }
    }

    /// The body of an append with these records. Marks its head as that of a packed one.
    pub(crate) fn body(&mut self, head: &mut Head, records: &[LogRecord]) -> &[u8] {
        self.packer.clear();
        records.iter().for_each(|it| self.packer.put(it.command.kind.into(), it.as_stored()));
        head.mark_packed();
        self.packer.packed()
    }
}

#[cfg(test)]
mod tests;
