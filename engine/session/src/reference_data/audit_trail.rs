//! The audit trail of what changed the venue through the log. It is part of the state, so it is the
//! same on every node, and a snapshot's checksums show if entries are cut from either end.
//!
//! Invariants: entries are numbered 1, 2, 3 ... and keep their numbers. At a rollback the numbers
//! leap past those of the lost history. The newest [`AUDIT_ENTRIES_KEPT`] are always there.
//! Limits: a fixed number of bytes. A full trail drops the oldest entries of the *authors* (keys
//! and admin users) that use the most bytes; before version 5 of the rules, the oldest of all.
//! Dropped entries stay only in the log.

use alloc::collections::VecDeque;
use alloc::vec::Vec;
use gavel_contract::{BadState, StateSink, StateSource};
use gavel_types::limits::AUDIT_ENTRIES_KEPT;
use gavel_types::{Command, CommandKind, Index, Stamp, TradingDay};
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
    /// An administrative request by a client, granted or not. `key_id` is 0 without authentication.
    Request { key_id: u64, command: Command },
    /// An administrative request from a key whose role does not allow it.
    Refused { key_id: u64, command: Command },
}

#[derive(Clone, Copy, FromBytes, IntoBytes, Immutable)]
#[repr(C)]
struct Head {
    stamp: Stamp,
    /// A request's key, or a change's author. For a [`GAP`], how many entries it replaces.
    author: u64,
    bytes: u32,
    /// The code of [`CommandKind::Venue`] for a change, that of a request, or [`GAP`].
    kind: u32,
}

const HEAD_BYTES: usize = size_of::<Head>();
const CHANGE: u32 = CommandKind::Venue.code() as u32;
/// A flag in [`Head::kind`]: the request was refused because its key's role does not allow it.
const REFUSED: u32 = 1 << 8;
/// The [`Head::kind`] of a placeholder for a run of dropped entries or of skipped numbers.
const GAP: u32 = 1 << 9;
/// Authors are hashed into this many groups. A full trail treats each group as one author.
const GROUPS: usize = 256;
/// A full trail frees its capacity divided by this at once, because making room reads all of it.
const THINNED_PART: usize = 16;
/// The numbers leap no further, so that they stay exact in JSON even if a clock is wrong.
const LEAP_MAX: u64 = 1 << 52;

impl Head {
    fn size(&self) -> usize {
        HEAD_BYTES + self.bytes as usize
    }

    /// How many audit entries this head stands for.
    fn entries(&self) -> u64 {
        if self.kind == GAP { self.author } else { 1 }
    }

    fn group(&self) -> usize {
        let author = self.author.wrapping_mul(2) | u64::from(self.kind == CHANGE);
        (author.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 56) as usize % GROUPS
    }
}

#[derive(Clone, Debug)]
pub(super) struct Trail {
    /// Each entry's head, then its note or its command.
    bytes: VecDeque<u8>,
    pub(super) capacity: usize,
    /// How many entries have been dropped from the front of the trail.
    dropped: u64,
    /// The number of the newest entry.
    pub(super) last: u64,
    /// The newest entry's date in UTC, and the bytes of that date's entries. Only for monitoring.
    pub(super) latest_day: (TradingDay, usize),
}

impl Trail {
    pub(super) fn new(capacity: usize) -> Self {
        let bytes = VecDeque::with_capacity(capacity);
        let latest_day = (TradingDay(0), 0);
        Self { bytes, capacity, dropped: 0, last: 0, latest_day }
    }

    /// Adds a change. If `author` is `None`, a full trail drops the oldest entries of any author.
    pub(super) fn add_change(&mut self, stamp: Stamp, author: Option<u64>, note: &[u8]) {
        let bytes = note.len() as u32;
        let is_shared = author.is_some();
        self.add(Head { stamp, author: author.unwrap_or(0), bytes, kind: CHANGE }, note, is_shared);
    }

    /// Adds a request. Unless `is_shared`, a full trail drops the oldest entries of any author.
    pub(super) fn add_request(
        &mut self,
        stamp: Stamp,
        key_id: u64,
        command: &Command,
        is_shared: bool,
    ) {
        self.add(request(stamp, key_id, command.kind.into()), stored(command), is_shared);
    }

    pub(super) fn add_refused(&mut self, stamp: Stamp, key_id: u64, command: &Command) {
        self.add(request(stamp, key_id, REFUSED | u32::from(command.kind)), stored(command), true);
    }

    /// Adds a rollback, whose history begins with the record `first`. Its number leaps to `now_us`,
    /// which no lost history has counted to. Its note is `text`, then the last number that stands.
    pub(super) fn add_rollback(&mut self, stamp: Stamp, first: Index, now_us: u64, text: &[u8]) {
        let before = self.heads().take_while(|(_, head)| head.stamp.index < first);
        let stands_to = self.dropped + before.map(|(_, head)| head.entries()).sum::<u64>();
        let bytes = (text.len() + size_of::<u64>()) as u32;
        let head = Head { stamp, author: 0, bytes, kind: CHANGE };
        if self.make_room(HEAD_BYTES + head.size(), true) {
            if let author @ 1.. = now_us.min(LEAP_MAX).saturating_sub(self.last + 1) {
                self.push(Head { stamp, author, bytes: 0, kind: GAP }, &[]);
            }
            self.push(head, text);
            self.bytes.extend(stands_to.to_le_bytes());
        }
    }

    fn add(&mut self, head: Head, bytes: &[u8], is_shared: bool) {
        if self.make_room(head.size(), is_shared) {
            self.push(head, bytes);
        }
    }

    /// Drops entries until `size` more bytes fit. False if even an empty trail is too small.
    fn make_room(&mut self, size: usize, is_shared: bool) -> bool {
        if is_shared && self.bytes.len() + size > self.capacity {
            self.thin();
        }
        while self.bytes.len() + size > self.capacity {
            let Some(oldest) = self.head_at(0) else { return false };
            self.bytes.drain(..oldest.size());
            self.dropped += oldest.entries();
        }
        true
    }

    fn push(&mut self, head: Head, bytes: &[u8]) {
        self.bytes.extend(head.as_bytes());
        self.bytes.extend(bytes);
        self.last += head.entries();
        self.latest_day = with_entry(self.latest_day, &head);
    }

    /// Makes room by dropping the oldest entries of the authors that use the most bytes. Those
    /// authors are all cut down to the same size.
    #[cold]
    fn thin(&mut self) {
        let kept = self.heads().filter(|(_, head)| head.kind != GAP).count() as u64;
        let old = kept.saturating_sub(AUDIT_ENTRIES_KEPT);
        let bytes = self.bytes.make_contiguous();
        let head_in =
            |bytes: &[u8], at: usize| Head::read_from_prefix(&bytes[at..]).ok().map(|it| it.0);
        let mut held = [0; GROUPS];
        let mut end = 0;
        let mut seen = 0;
        while let Some(head) = head_in(bytes, end).filter(|_| seen < old) {
            held[head.group()] += if head.kind == GAP { 0 } else { head.size() };
            end += head.size();
            seen += u64::from(head.kind != GAP);
        }
        let level = level_that_frees(&held, self.capacity / THINNED_PART);
        let mut read = 0;
        let mut written = 0;
        let mut gap = 0;
        while let Some(head) = head_in(bytes, read) {
            let is_excess = head.kind != GAP && read < end && held[head.group()] > level;
            if is_excess || head.kind == GAP {
                held[head.group()] -= if is_excess { head.size() } else { 0 };
                gap += head.entries();
            } else {
                // A gap's head is no larger than what it replaces, so it overwrites nothing unread.
                if let author @ 1.. = core::mem::take(&mut gap) {
                    let gap = Head { author, bytes: 0, kind: GAP, ..head };
                    bytes[written..][..HEAD_BYTES].copy_from_slice(gap.as_bytes());
                    written += HEAD_BYTES;
                }
                bytes.copy_within(read..read + head.size(), written);
                written += head.size();
            }
            read += head.size();
        }
        assert!(gap == 0, "the newest entry is kept");
        self.bytes.truncate(written);
    }

    /// The kept entries after the one with this number, oldest first.
    pub(super) fn after(&self, after: u64) -> impl Iterator<Item = AuditEntry> + '_ {
        let numbered = self.heads().scan(self.dropped, |number, (at, head)| {
            *number += head.entries();
            Some((*number, at, head))
        });
        let wanted = numbered.filter(move |(number, _, head)| *number > after && head.kind != GAP);
        wanted.map(|(number, at, Head { stamp, author: key_id, bytes, kind })| {
            let bytes: Vec<u8> = self.bytes.range(at..at + bytes as usize).copied().collect();
            let cause = match Command::from_stored(&bytes).filter(|_| kind != CHANGE) {
                Some(command) if kind & REFUSED != 0 => AuditCause::Refused { key_id, command },
                Some(command) => AuditCause::Request { key_id, command },
                None => AuditCause::Change(bytes),
            };
            AuditEntry { number, stamp, cause }
        })
    }

    /// For each complete entry: the offset of its note or command in `bytes`, and its head.
    fn heads(&self) -> impl Iterator<Item = (usize, Head)> + '_ {
        let mut at = 0;
        core::iter::from_fn(move || {
            let begins = at + HEAD_BYTES;
            let head = self.head_at(at)?;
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
        self.dropped = dropped;
        self.last = last;
        let mut count = 0_u64;
        let mut end = 0;
        let mut latest_day = self.latest_day;
        let mut ends_in_gap = false;
        for (at, head) in self.heads() {
            count = count.saturating_add(head.entries());
            end = at + head.bytes as usize;
            latest_day = with_entry(latest_day, &head);
            ends_in_gap = head.kind == GAP;
        }
        self.latest_day = latest_day;
        (last.checked_sub(dropped) == Some(count) && end == self.bytes.len() && !ends_in_gap)
            .ok_or(bad)
    }
}

/// The trail keeps a request without its receive time, so an entry has one size under all rules.
fn stored(command: &Command) -> &[u8] {
    &command.as_bytes()[..Command::BASE_BYTES]
}

fn request(stamp: Stamp, key_id: u64, kind: u32) -> Head {
    Head { stamp, author: key_id, bytes: Command::BASE_BYTES as u32, kind }
}

/// The new value of [`Trail::latest_day`] after the entry with this head is added.
fn with_entry((day, bytes): (TradingDay, usize), head: &Head) -> (TradingDay, usize) {
    let own = TradingDay::utc(head.stamp.time);
    (own, head.size() + if own == day { bytes } else { 0 })
}

/// The highest size such that cutting each group of authors down to it frees `wanted` bytes, or
/// else 0.
fn level_that_frees(held: &[usize; GROUPS], wanted: usize) -> usize {
    let frees = |level| held.iter().map(|it| it.saturating_sub(level)).sum::<usize>() >= wanted;
    let bits = held.iter().max().and_then(|most| most.checked_ilog2()).map_or(0, |top| top + 1);
    (0..bits)
        .rev()
        .fold(0, |level, bit| if frees(level | 1 << bit) { level | 1 << bit } else { level })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_trail_keeps_its_newest_entries_across_a_leap() {
        let stamp = Stamp::default();
        let count = 4 * AUDIT_ENTRIES_KEPT;
        let mut trail = Trail::new(count as usize * HEAD_BYTES + 16_200);
        (0..count).for_each(|_| trail.add_change(stamp, Some(1), &[]));
        trail.add_change(stamp, Some(2), &[0; 16_000]);
        trail.add_rollback(stamp, Index(1), 1_000_000, &[]);
        trail.add_change(stamp, Some(1), &[0; 200]);
        assert!(trail.after(count).map(|it| it.number).eq([count + 1, 1_000_000, 1_000_001]));
    }
}
