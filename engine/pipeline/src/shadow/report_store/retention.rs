//! Which reports the store gives up: the oldest at its bound, and those that a fault has hit.
//!
//! Invariants: files are evicted in the order of their newest records. A fault *tears* a session's
//! history: the chunks before the hole are *stranded* until the hole is filled.

use super::chunk_format::CHUNK_HEAD_BYTES;
use super::{
    CHUNK_WEIGHT_MIN, ChunkAt, FILES_IN_BOUND, History, PACKED_BYTES_MAX, ReportStore, StoredFile,
};
use crate::store_chunk_files;
use gavel_contract::{FileName, FileStore, StoreFault};
use gavel_types::Index;

impl History {
    /// Strands the oldest `count` chunks.
    pub(super) fn strand(&mut self, count: usize) {
        self.stranded.extend(self.chunks.drain(..count));
    }

    /// Takes back the stranded chunks that now lead up to the others.
    pub(super) fn rejoin(&mut self) {
        loop {
            let oldest = self.oldest();
            let Some(chunk) = self.stranded.pop_if(|it| it.end() >= oldest) else { return };
            if chunk.end() == oldest {
                self.chunks.push_front(chunk);
            }
        }
    }
}

impl ReportStore {
    /// The entry of an empty file. One that the node writes itself is newer than all others.
    pub(super) fn new_file(&self, number: u64) -> StoredFile {
        let newest = self.files.iter().map(|file| file.last_index).max();
        let last_index = newest.filter(|_| number < FileName::FETCHED).unwrap_or(Index(0));
        StoredFile { number, bytes: 0, weight_bytes: 0, last_index }
    }

    fn weight_bytes(&self) -> u64 {
        let live_bytes = self.files.iter().map(|file| file.weight_bytes).sum();
        store_chunk_files::counted_bytes(live_bytes, self.files.iter().map(|file| file.bytes).sum())
    }

    /// Stops counting a damaged or replaced chunk against the bound.
    pub(super) fn discount(&mut self, chunk: &ChunkAt) {
        if let Some(file) = self.files.iter_mut().find(|file| file.number == chunk.file) {
            let bytes = CHUNK_HEAD_BYTES as u64 + u64::from(chunk.packed_bytes);
            file.weight_bytes -= bytes.max(CHUNK_WEIGHT_MIN);
        }
    }

    /// The record up to which the size bound explains absent reports; 0 while there is room.
    pub(crate) fn horizon(&self) -> Index {
        let bound = self.plan.bytes_max;
        let file_bytes_max = (bound / FILES_IN_BOUND + PACKED_BYTES_MAX as u64).min(bound / 2);
        let is_full = self.weight_bytes() + file_bytes_max > bound;
        let oldest = self.files.iter().map(|file| file.last_index).filter(|it| it.0 > 0).min();
        oldest.filter(|_| is_full).unwrap_or(Index(0)).max(self.evicted)
    }

    pub(super) fn evict(&mut self, files: &mut impl FileStore) {
        while self.weight_bytes() > self.plan.bytes_max
            && let Some(oldest) = self.oldest_closed()
        {
            self.evicted = self.evicted.max(oldest.last_index);
            self.remove_file(oldest.number, files);
        }
    }

    /// Gives up the oldest file on a full disk. False if there is none.
    pub(super) fn make_room(&mut self, full: &StoreFault, files: &mut impl FileStore) -> bool {
        let Some(oldest) = self.oldest_closed() else { return false };
        self.lose_file(oldest.number, files);
        self.fault = Some(full.facts.clone());
        true
    }

    /// The oldest file, unless it is the one being written.
    fn oldest_closed(&self) -> Option<StoredFile> {
        let closed = self.files.iter().filter(|file| file.number != self.number);
        closed.min_by_key(|file| file.last_index).copied()
    }

    /// Gives up a file because of a fault.
    pub(super) fn lose_file(&mut self, number: u64, files: &mut impl FileStore) {
        self.losses += self.remove_file(number, files);
        self.tear();
    }

    /// Returns the number of sessions that had reports in the file.
    fn remove_file(&mut self, number: u64, files: &mut impl FileStore) -> u64 {
        if let Err(fault) = files.remove(FileName::Reports(number)) {
            // Drop the file from the index anyway; the next start finds it and may remove it.
            self.fault = Some(fault.facts);
        }
        self.files.retain(|file| file.number != number);
        self.unsynced.retain(|other| *other != number);
        self.inbox.pass(number);
        let mut sessions = 0;
        for history in &mut self.histories {
            if let Some(last) = history.chunks.iter().rposition(|chunk| chunk.file == number) {
                history.strand(last + 1);
                sessions += 1;
            }
            history.stranded.retain(|chunk| chunk.file != number);
        }
        sessions
    }

    /// Gives up a session's `nth` chunk, which cannot be read.
    pub(super) fn lose_chunk(&mut self, slot: usize, nth: usize) {
        self.histories[slot].strand(nth);
        let Some(chunk) = self.histories[slot].chunks.pop_front() else { return };
        self.discount(&chunk);
        self.damaged_until = self.damaged_until.max(chunk.last_index);
        self.is_torn = true;
        // A chunk up to the horizon counts as evicted: no member would give it.
        self.was_torn |= chunk.last_index > self.horizon();
    }

    pub(super) fn tear(&mut self) {
        self.is_torn = true;
        self.was_torn = true;
    }

    /// True if reports are absent that the size bound does not explain.
    pub(crate) fn has_holes(&self) -> bool {
        let horizon = self.horizon();
        let has_hole = |it: &History| {
            (horizon == Index(0) && it.lacks_start())
                || it.stranded.last().is_some_and(|chunk| chunk.last_index > horizon)
        };
        !self.is_off() && self.histories.iter().any(has_hole)
    }

    /// True if other members should be asked. After a fault, a full store cannot tell whether a
    /// session's oldest reports were evicted or lost.
    pub(crate) fn may_lack(&self) -> bool {
        self.has_holes() || (self.was_torn && self.histories.iter().any(History::lacks_start))
    }
}
