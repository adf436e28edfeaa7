//! The audit trail of what changed the venue through the log. It is part of the state, so it is the
//! same on every node, and a snapshot's checksums protect both its ends.
//!
//! Invariants: entries are numbered 1, 2, 3 ... without a gap.
//! Limits: the capacity given; the oldest entries are dropped first, and stay only in the log.

use alloc::collections::VecDeque;
use alloc::vec::Vec;
use gavel_contract::{BadState, StateSink, StateSource};
use gavel_types::{Command, CommandKind, Stamp};
use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes};

/// One change of the venue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuditEntry {
    pub number: u64,
    /// The record that made the change.
    pub stamp: Stamp,
    pub cause: AuditCause,
}

/// How a change came about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AuditCause {
    /// A committed change, with its note.
    Change(Vec<u8>),
    /// An administrative request on the order port, granted or not. The key is 0 without keys.
    Request { key_id: u64, command: Command },
}

#[derive(Clone, Copy, FromBytes, IntoBytes, Immutable)]
#[repr(C)]
struct Head {
    stamp: Stamp,
    key_id: u64,
    bytes: u32,
    /// The code of [`CommandKind::Venue`] for a change, else that of the request.
    kind: u32,
}

const HEAD_BYTES: usize = size_of::<Head>();

#[derive(Clone, Debug)]
pub(super) struct Trail {
    /// Each entry's head, then its note or its command.
    bytes: VecDeque<u8>,
    pub(super) capacity: usize,
    /// The number of entries that were dropped.
    dropped: u64,
    /// The number of the newest entry.
    pub(super) last: u64,
}

impl Trail {
    pub(super) fn new(capacity: usize) -> Self {
        Self { bytes: VecDeque::with_capacity(capacity), capacity, dropped: 0, last: 0 }
    }

    pub(super) fn add_change(&mut self, stamp: Stamp, note: &[u8]) {
        self.add(stamp, (CommandKind::Venue.code(), 0), note);
    }

    pub(super) fn add_request(&mut self, stamp: Stamp, key_id: u64, command: &Command) {
        self.add(stamp, (command.kind, key_id), command.as_bytes());
    }

    fn add(&mut self, stamp: Stamp, (kind, key_id): (u8, u64), bytes: &[u8]) {
        while self.bytes.len() + HEAD_BYTES + bytes.len() > self.capacity {
            let Some(oldest) = self.head_at(0) else { return };
            self.bytes.drain(..HEAD_BYTES + oldest.bytes as usize);
            self.dropped += 1;
        }
        let head = Head { stamp, key_id, bytes: bytes.len() as u32, kind: kind.into() };
        self.bytes.extend(head.as_bytes());
        self.bytes.extend(bytes);
        self.last += 1;
    }

    /// The kept entries after the one with this number, oldest first.
    pub(super) fn after(&self, after: u64) -> impl Iterator<Item = AuditEntry> + '_ {
        let numbered = (self.dropped + 1..).zip(self.heads());
        numbered.filter(move |(number, _)| *number > after).map(|(number, (at, head))| {
            let bytes: Vec<u8> = self.bytes.range(at..at + head.bytes as usize).copied().collect();
            let is_request = head.kind != u32::from(CommandKind::Venue.code());
            let cause = match Command::read_from_bytes(&bytes).ok().filter(|_| is_request) {
                Some(command) => AuditCause::Request { key_id: head.key_id, command },
                None => AuditCause::Change(bytes),
            };
            AuditEntry { number, stamp: head.stamp, cause }
        })
    }

    /// Each whole entry's head, and where its bytes begin.
    fn heads(&self) -> impl Iterator<Item = (usize, Head)> + '_ {
        let mut at = 0;
        core::iter::from_fn(move || {
            let (begins, head) = (at + HEAD_BYTES, self.head_at(at)?);
            at = begins + head.bytes as usize;
            (at <= self.bytes.len()).then_some((begins, head))
        })
    }

    fn head_at(&self, at: usize) -> Option<Head> {
        let mut head = Head::new_zeroed();
        for (byte, at) in head.as_mut_bytes().iter_mut().zip(at..) {
            *byte = *self.bytes.get(at)?;
        }
        Some(head)
    }

    pub(super) fn save(&self, out: &mut impl StateSink) {
        out.put([self.dropped, self.last, self.bytes.len() as u64].as_bytes());
        let (older, newer) = self.bytes.as_slices();
        out.put(older);
        out.put(newer);
    }

    pub(super) fn restore(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        let bad = BadState::new("the audit trail is invalid");
        let mut counts = [0_u64; 3];
        from.take(counts.as_mut_bytes())?;
        let [dropped, last, bytes] = counts;
        if bytes > self.capacity as u64 || last > u64::MAX / 2 {
            return Err(bad);
        }
        self.bytes.resize(bytes as usize, 0);
        from.take(self.bytes.make_contiguous())?;
        (self.dropped, self.last) = (dropped, last);
        let sum = |(count, _), (at, head): (usize, Head)| (count + 1, at + head.bytes as usize);
        let (count, end) = self.heads().fold((0_u64, 0), sum);
        (last.checked_sub(dropped) == Some(count) && end == self.bytes.len())
            .then_some(())
            .ok_or(bad)
    }
}
