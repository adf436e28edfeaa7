//! The retransmission windows: each session's newest reports, encoded, in one bounded pool.
//!
//! ```text
//! pool    | chunk 0 | chunk 1 | chunk 2 | chunk 3 | ...        equal chunks, all taken at start
//! session A:  oldest -> 2 -> 0 -> 5 <- tail                    frames lie whole inside a chunk
//! session B:  oldest -> 1 <- tail
//! ```
//!
//! A connection sends straight from the pool, using one [`Cursor`] into its session's chain for
//! live reports and another for a retransmission. When no chunk is free, the session with the most
//! chunks loses its oldest, so a busy session cannot evict a quiet one's history.
//!
//! Terms: a *page* is a buffer of reports read back from disk; *envelope stamps* are the term and
//! log progress put on a report when it is sent.
//! Inputs -> outputs: whole frames, in order of their numbers -> bytes at a cursor.
//! Invariants: numbers along a chain are consecutive; the chunk's epoch exposes a cursor whose
//! chunk was evicted, so a cursor never reads another session's bytes.
//! Limits: the pool; a frame is at most `frame_bytes_max`.
//! Not here: a frame's content, beyond the length in its first four bytes (SOFH).

use crate::resend_fetch_messages::Page;
use alloc::vec;
use alloc::vec::Vec;
use gavel_contract::RetransmitPlan;
use gavel_types::{ReportNo, SessionSlot};

const NONE: u32 = u32::MAX;

/// About the length of an execution report.
const USUAL_FRAME_BYTES: usize = 192;
/// Unused bytes between two chunks. Sessions that send alike write at the same offsets, which would
/// otherwise all fall into the same sets of the caches.
const GAP_BYTES: usize = 64;
/// Offsets ahead of the write position that are prefetched, for a frame a few reports later.
const PREFETCH_BYTES: [usize; 3] = [1_024, 1_088, 1_152];

#[derive(Clone, Copy, Debug)]
struct Chunk {
    next: u32,
    used_bytes: u32,
    first: ReportNo,
    /// Bytes of the session's flow before this chunk.
    before_bytes: u64,
    /// Incremented whenever the chunk is freed or reused.
    epoch: u32,
}

#[derive(Clone, Copy, Debug)]
struct Chain {
    head: u32,
    tail: u32,
    chunks: u32,
    next: ReportNo,
    /// The last report that must be converted for clients of versions 2 and 3; 0 if none.
    newer: ReportNo,
    /// The newest notice that only clients of schema version 6 can read; 0 if there is none.
    of_version_6: ReportNo,
    /// Bytes ever appended.
    total_bytes: u64,
}

/// A position in a session's reports: the next byte to send.
#[derive(Clone, Copy, Debug)]
pub(super) struct Cursor {
    /// The report number of the current frame.
    pub(super) number: ReportNo,
    /// Bytes of that frame that are sent already.
    pub(super) into_bytes: u32,
    chunk: u32,
    epoch: u32,
    offset_bytes: u32,
    /// Bytes of the flow before `offset_bytes`, to measure the lag.
    passed_bytes: u64,
}

impl Cursor {
    /// A cursor at a report that is not in the window and must be sent from pages.
    pub(super) const fn outside(number: ReportNo) -> Self {
        Self { number, into_bytes: 0, chunk: NONE, epoch: 0, offset_bytes: 0, passed_bytes: 0 }
    }

    /// True in the middle of a frame sent from a page. Its rest must come from a page too, because
    /// the window's copy may have other stamps.
    pub(super) const fn is_in_page(&self) -> bool {
        self.into_bytes > 0 && self.chunk == NONE
    }

    /// True if the page's unsent frames begin at the cursor.
    pub(super) fn is_at(&self, page: &Page) -> bool {
        page.first == self.number && page.from_bytes < page.to_bytes
    }

    /// Advances the cursor and the page's start past `bytes` sent bytes.
    pub(super) fn pass(&mut self, page: &mut Page, bytes: usize) {
        assert!(self.is_at(page), "a page goes on where the cursor is");
        self.passed_bytes += bytes as u64;
        let mut left = self.into_bytes as usize + bytes;
        while left > 0 {
            let frame = frame_length(page.frames());
            if left < frame {
                break;
            }
            left -= frame;
            page.from_bytes += frame;
            page.first.0 += 1;
        }
        self.number = page.first;
        self.into_bytes = left as u32;
        self.chunk = NONE;
    }
}

/// SOFH: the first four bytes are the frame's length, big endian.
pub(super) fn frame_length(bytes: &[u8]) -> usize {
    let length = bytes.first_chunk::<4>().map(|length| u32::from_be_bytes(*length));
    length.expect("a frame has a header") as usize
}

/// Every session's window.
#[derive(Debug)]
pub(super) struct Windows {
    pool: Vec<u8>,
    chunk_bytes: usize,
    frame_bytes_max: usize,
    chunks: Vec<Chunk>,
    free: u32,
    chains: Vec<Chain>,
}

impl Windows {
    /// Allocates and pre-faults all memory.
    ///
    /// # Panics
    /// If the pool has fewer than two chunks a session, or a frame does not fit in a chunk.
    pub(super) fn new(plan: &RetransmitPlan, sessions_max: usize, frame_bytes_max: usize) -> Self {
        let count = plan.pool_bytes / plan.chunk_bytes;
        assert!(count >= 2 * sessions_max, "every session can hold a chunk and fill another");
        assert!(plan.chunk_bytes >= frame_bytes_max, "a frame lies whole inside a chunk");
        let chunk = |i: usize| Chunk {
            next: if i + 1 < count { i as u32 + 1 } else { NONE },
            used_bytes: 0,
            first: ReportNo(0),
            before_bytes: 0,
            epoch: 0,
        };
        let empty = Chain {
            head: NONE,
            tail: NONE,
            chunks: 0,
            next: ReportNo(1),
            newer: ReportNo(0),
            of_version_6: ReportNo(0),
            total_bytes: 0,
        };
        Self {
            // Not zero, so that the pages are touched now and not on the first order.
            pool: vec![0xA5; count * (plan.chunk_bytes + GAP_BYTES)],
            chunk_bytes: plan.chunk_bytes,
            frame_bytes_max,
            chunks: (0..count).map(chunk).collect(),
            free: 0,
            chains: vec![empty; sessions_max],
        }
    }

    /// Allocated memory in bytes.
    pub(super) fn memory_bytes(&self) -> usize {
        self.pool.capacity()
            + self.chunks.capacity() * size_of::<Chunk>()
            + self.chains.capacity() * size_of::<Chain>()
    }

    /// Where a chunk begins in the pool.
    #[inline]
    fn start_of(&self, chunk: u32) -> usize {
        chunk as usize * (self.chunk_bytes + GAP_BYTES)
    }

    /// Prefetches the place of a session's next frame, if there is such a session.
    #[inline]
    pub(super) fn prefetch_end(&self, slot: SessionSlot) {
        if let Some(chain) = self.chains.get(slot.0 as usize)
            && let Some(tail) = self.chunks.get(chain.tail as usize)
        {
            let end = self.start_of(chain.tail) + tail.used_bytes as usize;
            gavel_simd::prefetch_start(&self.pool, end, USUAL_FRAME_BYTES);
        }
    }

    /// Number of the next report of the session.
    #[inline]
    pub(super) fn next(&self, slot: SessionSlot) -> ReportNo {
        self.chains[slot.0 as usize].next
    }

    /// Oldest number that can still be sent; equal to [`Windows::next`] if there is none.
    #[inline]
    pub(super) fn oldest(&self, slot: SessionSlot) -> ReportNo {
        let chain = &self.chains[slot.0 as usize];
        if chain.head == NONE { chain.next } else { self.chunks[chain.head as usize].first }
    }

    /// Discards the slot's frames and restarts its numbering at `next`.
    pub(super) fn begin(&mut self, slot: SessionSlot, next: ReportNo) {
        let chain = &mut self.chains[slot.0 as usize];
        let mut head = chain.head;
        chain.head = NONE;
        chain.tail = NONE;
        chain.chunks = 0;
        chain.next = next;
        chain.newer = ReportNo(0);
        chain.of_version_6 = ReportNo(0);
        while head != NONE {
            let chunk = &mut self.chunks[head as usize];
            let after = chunk.next;
            chunk.epoch = chunk.epoch.wrapping_add(1);
            chunk.next = self.free;
            self.free = head;
            head = after;
        }
    }

    /// Appends the session's next frame. `encode` writes it and returns its length.
    #[inline(always)]
    pub(super) fn append(
        &mut self,
        slot: SessionSlot,
        number: ReportNo,
        encode: impl FnOnce(&mut [u8]) -> usize,
    ) {
        let chain = self.chains[slot.0 as usize];
        assert!(number == chain.next, "reports of a session come without a gap");
        let room = chain.tail != NONE
            && self.chunks[chain.tail as usize].used_bytes as usize + self.frame_bytes_max
                <= self.chunk_bytes;
        let tail = if room { chain.tail } else { self.grow(slot, number) };
        let start = self.start_of(tail);
        let used = self.chunks[tail as usize].used_bytes as usize;
        // Prefetch, because the pool is larger than any CPU cache.
        for ahead in PREFETCH_BYTES {
            gavel_simd::prefetch(&self.pool, start + used + ahead);
        }
        let bytes = encode(&mut self.pool[start + used..start + self.chunk_bytes]);
        assert!(bytes <= self.frame_bytes_max, "a frame is bounded");
        self.chunks[tail as usize].used_bytes = (used + bytes) as u32;
        let chain = &mut self.chains[slot.0 as usize];
        chain.next = ReportNo(number.0 + 1);
        chain.total_bytes += bytes as u64;
    }

    pub(super) fn note_newer(&mut self, slot: SessionSlot, number: ReportNo) {
        self.chains[slot.0 as usize].newer = number;
    }

    /// True if this report or a later one must be converted for versions 2 and 3.
    pub(super) fn has_newer_from(&self, slot: SessionSlot, number: ReportNo) -> bool {
        self.chains[slot.0 as usize].newer >= number
    }

    pub(super) fn note_of_version_6(&mut self, slot: SessionSlot, number: ReportNo) {
        self.chains[slot.0 as usize].of_version_6 = number;
    }

    /// True if a report from this number on is a notice that needs schema version 6.
    pub(super) fn has_version_6_from(&self, slot: SessionSlot, number: ReportNo) -> bool {
        self.chains[slot.0 as usize].of_version_6 >= number
    }

    fn grow(&mut self, slot: SessionSlot, first: ReportNo) -> u32 {
        if self.free == NONE {
            self.take_from_richest();
        }
        let taken = self.free;
        let chunk = &mut self.chunks[taken as usize];
        self.free = chunk.next;
        let chain = &mut self.chains[slot.0 as usize];
        let epoch = chunk.epoch.wrapping_add(1);
        *chunk = Chunk { next: NONE, used_bytes: 0, first, before_bytes: chain.total_bytes, epoch };
        match chain.tail {
            NONE => chain.head = taken,
            tail => self.chunks[tail as usize].next = taken,
        }
        chain.tail = taken;
        chain.chunks += 1;
        taken
    }

    fn take_from_richest(&mut self) {
        let richest = self.chains.iter_mut().max_by_key(|chain| chain.chunks);
        let richest = richest.expect("there is a session, or nothing was appended");
        assert!(richest.chunks >= 2, "the pool holds two chunks a session");
        let taken = richest.head;
        richest.head = self.chunks[taken as usize].next;
        richest.chunks -= 1;
        let chunk = &mut self.chunks[taken as usize];
        chunk.epoch = chunk.epoch.wrapping_add(1);
        chunk.next = self.free;
        self.free = taken;
    }

    /// A cursor at the session's next report.
    pub(super) fn end(&self, slot: SessionSlot) -> Cursor {
        let chain = &self.chains[slot.0 as usize];
        let (epoch, offset_bytes) = match chain.tail {
            NONE => (0, 0),
            tail => (self.chunks[tail as usize].epoch, self.chunks[tail as usize].used_bytes),
        };
        Cursor {
            number: chain.next,
            into_bytes: 0,
            chunk: chain.tail,
            epoch,
            offset_bytes,
            passed_bytes: chain.total_bytes,
        }
    }

    /// A cursor at `number`, or None if the window does not hold that report.
    pub(super) fn seek(&self, slot: SessionSlot, number: ReportNo) -> Option<Cursor> {
        if number < self.oldest(slot) || number >= self.next(slot) {
            return None;
        }
        let mut chunk = self.chains[slot.0 as usize].head;
        loop {
            let next = self.chunks[chunk as usize].next;
            if next == NONE || self.chunks[next as usize].first > number {
                break;
            }
            chunk = next;
        }
        let meta = self.chunks[chunk as usize];
        let mut cursor = Cursor {
            number: meta.first,
            into_bytes: 0,
            chunk,
            epoch: meta.epoch,
            offset_bytes: 0,
            passed_bytes: 0,
        };
        while cursor.number < number {
            cursor.offset_bytes += self.frame_bytes(&cursor) as u32;
            cursor.number.0 += 1;
        }
        cursor.passed_bytes = meta.before_bytes + u64::from(cursor.offset_bytes);
        Some(cursor)
    }

    /// Bytes appended to the session's flow that the cursor has not passed.
    #[inline]
    pub(super) fn lag_bytes(&self, slot: SessionSlot, cursor: &Cursor) -> u64 {
        self.chains[slot.0 as usize].total_bytes - cursor.passed_bytes
    }

    /// The bytes at the cursor, up to the end of its chunk; empty at the end of the flow. None if
    /// the cursor fell out of the window.
    #[inline(always)]
    pub(super) fn pending(&self, slot: SessionSlot, cursor: &mut Cursor) -> Option<&[u8]> {
        if cursor.number == self.next(slot) {
            return Some(&[]);
        }
        self.settle(slot, cursor)?;
        let start = self.start_of(cursor.chunk);
        let used = self.chunks[cursor.chunk as usize].used_bytes as usize;
        Some(&self.pool[start + (cursor.offset_bytes + cursor.into_bytes) as usize..start + used])
    }

    /// As [`Windows::pending`], but as if the flow ended before `until`.
    pub(super) fn pending_until(
        &self,
        slot: SessionSlot,
        cursor: &mut Cursor,
        until: ReportNo,
    ) -> Option<&[u8]> {
        let frames = self.frames(slot, cursor, until, usize::MAX)?;
        Some(&frames[cursor.into_bytes as usize..])
    }

    /// Returns whole frames of the cursor's chunk, from the start of the cursor's frame and with
    /// numbers below `until`. Returns at most `bytes_max` bytes, but at least one frame if there is
    /// one. None if the cursor fell out of the window.
    pub(super) fn frames(
        &self,
        slot: SessionSlot,
        cursor: &mut Cursor,
        until: ReportNo,
        bytes_max: usize,
    ) -> Option<&[u8]> {
        if cursor.number >= until.min(self.next(slot)) {
            return Some(&[]);
        }
        self.settle(slot, cursor)?;
        let used = self.chunks[cursor.chunk as usize].used_bytes;
        let mut at = *cursor;
        let mut bytes = 0;
        while at.number < until && at.offset_bytes < used {
            let frame = self.frame_bytes(&at);
            if bytes > 0 && bytes + frame > bytes_max {
                break;
            }
            bytes += frame;
            at.offset_bytes += frame as u32;
            at.number.0 += 1;
        }
        let start = self.start_of(cursor.chunk) + cursor.offset_bytes as usize;
        Some(&self.pool[start..start + bytes])
    }

    /// Makes the cursor point into the chunk that holds its frame.
    #[inline(always)]
    fn settle(&self, slot: SessionSlot, cursor: &mut Cursor) -> Option<()> {
        if cursor.number < self.oldest(slot) {
            return None;
        }
        let stale =
            cursor.chunk == NONE || self.chunks[cursor.chunk as usize].epoch != cursor.epoch;
        if stale || cursor.offset_bytes == self.chunks[cursor.chunk as usize].used_bytes {
            core::hint::cold_path();
            // The chunk ended, or was taken away after the cursor had left it.
            assert!(cursor.into_bytes == 0, "a frame lies whole inside a chunk");
            let next = if stale { NONE } else { self.chunks[cursor.chunk as usize].next };
            *cursor = match self.chunks.get(next as usize) {
                Some(&Chunk { epoch, .. }) => {
                    Cursor { chunk: next, epoch, offset_bytes: 0, ..*cursor }
                }
                // This also corrects the lag after pages, whose frames may have been shorter.
                None => self.seek(slot, cursor.number)?,
            };
        }
        Some(())
    }

    /// Moves the cursor over bytes that were sent.
    #[inline(always)]
    pub(super) fn advance(&self, slot: SessionSlot, cursor: &mut Cursor, bytes: usize) {
        cursor.passed_bytes += bytes as u64;
        let chunk = self.chunks[cursor.chunk as usize];
        let mut left = cursor.into_bytes as usize + bytes;
        if cursor.offset_bytes as usize + left == chunk.used_bytes as usize {
            // All of the chunk, the usual case: no need to walk its frames.
            cursor.offset_bytes = chunk.used_bytes;
            cursor.into_bytes = 0;
            cursor.number = match chunk.next {
                NONE => self.next(slot),
                next => self.chunks[next as usize].first,
            };
            return;
        }
        while left > 0 {
            let frame = self.frame_bytes(cursor);
            if left < frame {
                break;
            }
            left -= frame;
            cursor.offset_bytes += frame as u32;
            cursor.number.0 += 1;
        }
        cursor.into_bytes = left as u32;
    }

    /// Advances the cursor past `bytes` sent bytes of `copy`. `copy` holds the frames from the
    /// cursor on in the client's schema, so their lengths may differ from those in the window.
    pub(super) fn advance_copy(
        &self,
        slot: SessionSlot,
        cursor: &mut Cursor,
        copy: &[u8],
        bytes: usize,
    ) {
        let mut left = cursor.into_bytes as usize + bytes;
        cursor.passed_bytes -= u64::from(cursor.into_bytes);
        let mut at = 0;
        while left > 0 {
            assert!(cursor.number < self.next(slot), "what was copied is here");
            let told = frame_length(&copy[at..]);
            if left < told {
                break;
            }
            let kept = self.frame_bytes(cursor);
            at += told;
            left -= told;
            cursor.offset_bytes += kept as u32;
            cursor.passed_bytes += kept as u64;
            cursor.number.0 += 1;
        }
        cursor.into_bytes = left as u32;
        cursor.passed_bytes += left as u64;
    }

    /// Length of the frame at the cursor.
    fn frame_bytes(&self, cursor: &Cursor) -> usize {
        let at = self.start_of(cursor.chunk) + cursor.offset_bytes as usize;
        frame_length(&self.pool[at..])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: SessionSlot = SessionSlot(0);
    const B: SessionSlot = SessionSlot(1);

    fn windows(chunks: usize) -> Windows {
        let plan =
            RetransmitPlan { pool_bytes: chunks * 64, chunk_bytes: 64, lag_max_bytes: 1 << 20 };
        Windows::new(&plan, 2, 24)
    }

    /// Appends a frame of `bytes` bytes, filled with its report number.
    fn put(windows: &mut Windows, slot: SessionSlot, bytes: usize) {
        let number = windows.next(slot);
        windows.append(slot, number, |into| {
            into[..bytes].fill(number.0 as u8);
            into[..4].copy_from_slice(&(bytes as u32).to_be_bytes());
            bytes
        });
    }

    fn drain(windows: &Windows, slot: SessionSlot, cursor: &mut Cursor, step: usize) -> Vec<u8> {
        let mut all = Vec::new();
        loop {
            let pending = windows.pending(slot, cursor).unwrap();
            let take = pending.len().min(step);
            if take == 0 {
                return all;
            }
            all.extend_from_slice(&pending[..take]);
            windows.advance(slot, cursor, take);
        }
    }

    fn numbers(mut bytes: &[u8]) -> Vec<u64> {
        let mut found = Vec::new();
        while !bytes.is_empty() {
            let length = u32::from_be_bytes(*bytes.first_chunk::<4>().unwrap()) as usize;
            found.push(u64::from(bytes[4]));
            bytes = &bytes[length..];
        }
        found
    }

    #[test]
    fn a_cursor_sends_every_frame_once_whatever_the_socket_takes() {
        for step in [1, 3, 7, 24, 64, 1_000] {
            let mut windows = windows(8);
            let mut cursor = windows.end(A);
            for bytes in [10, 24, 5, 17, 20, 9, 24, 24] {
                put(&mut windows, A, bytes);
            }
            let sent = drain(&windows, A, &mut cursor, step);
            assert_eq!(numbers(&sent), (1..=8).collect::<Vec<_>>(), "step {step}");
            assert_eq!(windows.lag_bytes(A, &cursor), 0);
            put(&mut windows, A, 12);
            assert_eq!(numbers(&drain(&windows, A, &mut cursor, step)), [9]);
        }
    }

    #[test]
    fn resetting_a_window_restarts_its_numbering_and_frees_its_chunks() {
        let mut windows = windows(4);
        for _ in 0..5 {
            put(&mut windows, A, 24);
        }
        let mut cursor = windows.seek(A, ReportNo(1)).unwrap();
        windows.begin(A, ReportNo(100));
        assert_eq!((windows.oldest(A), windows.next(A)), (ReportNo(100), ReportNo(100)));
        assert!(windows.pending(A, &mut cursor).is_none(), "a cursor of before finds nothing");
        put(&mut windows, A, 24);
        let mut cursor = windows.seek(A, ReportNo(100)).unwrap();
        assert_eq!(numbers(&drain(&windows, A, &mut cursor, 7)), [100]);
        // All four chunks are there to be used: B keeps three of them without taking from A.
        for _ in 0..6 {
            put(&mut windows, B, 24);
        }
        assert_eq!((windows.oldest(A), windows.oldest(B)), (ReportNo(100), ReportNo(1)));
    }

    #[test]
    fn a_full_pool_evicts_from_the_session_with_the_most_chunks() {
        let mut windows = windows(4);
        put(&mut windows, B, 24);
        for _ in 0..20 {
            put(&mut windows, A, 24);
        }
        assert_eq!(windows.oldest(B), ReportNo(1), "a quiet session keeps its history");
        assert!(windows.oldest(A) > ReportNo(1));
        assert!(windows.seek(A, ReportNo(1)).is_none());
        let mut cursor = windows.seek(A, windows.oldest(A)).unwrap();
        let sent = numbers(&drain(&windows, A, &mut cursor, 5));
        assert_eq!(sent, (windows.oldest(A).0..=20).collect::<Vec<_>>());
    }

    #[test]
    fn a_cursor_that_fell_behind_never_reads_anothers_bytes() {
        let mut windows = windows(4);
        put(&mut windows, A, 24);
        let mut behind = windows.seek(A, ReportNo(1)).unwrap();
        let mut at_end = windows.end(A);
        for _ in 0..20 {
            put(&mut windows, B, 24);
            put(&mut windows, A, 24);
        }
        assert!(windows.pending(A, &mut behind).is_none());
        // This cursor was at the end of a chunk when that was evicted; its report is gone too by
        // now.
        assert_eq!(windows.pending(A, &mut at_end), None);
    }

    #[test]
    fn a_cursor_at_the_end_of_an_evicted_chunk_continues_in_the_next_one() {
        let mut windows = windows(4);
        put(&mut windows, A, 24);
        put(&mut windows, A, 24);
        let mut cursor = windows.end(A); // at the end of A's first chunk, which is full
        put(&mut windows, A, 24);
        put(&mut windows, A, 24);
        while windows.oldest(A) == ReportNo(1) {
            put(&mut windows, B, 24);
            put(&mut windows, A, 10); // until A's first chunk is taken
        }
        assert_eq!(windows.oldest(A), ReportNo(3));
        assert_eq!(windows.pending(A, &mut cursor).unwrap()[4], 3);
    }

    #[test]
    fn frames_for_retransmission_are_whole_and_below_the_end() {
        let mut windows = windows(4);
        for bytes in [20, 20, 20, 20] {
            put(&mut windows, A, bytes);
        }
        let mut cursor = windows.seek(A, ReportNo(1)).unwrap();
        let ask = |cursor: &mut Cursor, until, most| {
            numbers(windows.frames(A, cursor, ReportNo(until), most).unwrap())
        };
        assert_eq!(ask(&mut cursor, 9, 1_000), [1, 2, 3], "those of one chunk");
        assert_eq!(ask(&mut cursor, 2, 1_000), [1]);
        assert_eq!(ask(&mut cursor, 9, 39), [1]);
        assert_eq!(ask(&mut cursor, 9, 3), [1], "a frame larger than asked for still goes");
        windows.advance(A, &mut cursor, 45);
        assert_eq!((cursor.number, cursor.into_bytes), (ReportNo(3), 5));
        assert_eq!(ask(&mut cursor, 9, 1_000), [3]);
        windows.advance(A, &mut cursor, 15);
        assert_eq!(ask(&mut cursor, 9, 1_000), [4]);
    }
}
