//! The chunks that a full disk has not taken. They *wait* in memory, are served from there, and
//! make snapshots fail, so that the log is kept for them.
//!
//! Invariants: chunks reach the disk in the order in which they were made.
//! Limits: `gather_bytes_max` once more. Past that, the oldest file makes room.

use super::chunk_format::Chunk;
use super::{ChunkAt, History, ReportStore};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use gavel_contract::{FileStore, StoreFault, StoreFaultKind};

/// The file number in a waiting chunk's index entry, whose offset is then the chunk's key.
const NO_FILE: u64 = 0;

#[derive(Debug, Default)]
pub(super) struct Waiting {
    /// Each chunk's head, and its bytes as a file would hold them.
    chunks: BTreeMap<u64, (Chunk, Vec<u8>)>,
    next_key: u64,
    bytes: usize,
}

impl Waiting {
    pub(super) fn get(&self, at: &ChunkAt) -> Option<&(Chunk, Vec<u8>)> {
        self.chunks.get(&at.offset_bytes).filter(|_| at.file == NO_FILE)
    }

    fn add(&mut self, chunk: &Chunk, whole: &[u8]) -> ChunkAt {
        self.next_key += 1;
        self.bytes += whole.len();
        self.chunks.insert(self.next_key, (*chunk, whole.to_vec()));
        ChunkAt::of(chunk, NO_FILE, self.next_key)
    }
}

impl History {
    /// The index entry of a waiting chunk. It has none if its session has ended.
    fn entry(&mut self, chunk: &Chunk, key: u64) -> Option<&mut ChunkAt> {
        let found = match self.chunks.binary_search_by_key(&chunk.first, |it| it.first) {
            Ok(nth) => self.chunks.get_mut(nth),
            Err(_) => self.stranded.iter_mut().rfind(|it| it.first == chunk.first),
        };
        found.filter(|it| (it.file, it.offset_bytes) == (NO_FILE, key))
    }
}

impl ReportStore {
    /// Writes a chunk after those that wait, or lets it wait too.
    pub(super) fn write_or_wait(
        &mut self,
        chunk: &Chunk,
        whole: &[u8],
        files: &mut impl FileStore,
    ) -> Result<ChunkAt, StoreFault> {
        let mut has_made_room = false;
        loop {
            let written = self.write_waiting(files).and_then(|()| self.write(chunk, whole, files));
            let full = match written {
                Err(fault) if fault.kind == StoreFaultKind::Full => fault,
                other => return other,
            };
            if self.drop_former(files) {
                continue;
            }
            if self.waiting.bytes + whole.len() <= self.plan.gather_bytes_max {
                return Ok(self.waiting.add(chunk, whole));
            }
            if has_made_room || !self.make_room(&full, files) {
                return Err(full);
            }
            has_made_room = true;
        }
    }

    pub(super) fn write_waiting(&mut self, files: &mut impl FileStore) -> Result<(), StoreFault> {
        while let Some((&key, (chunk, whole))) = self.waiting.chunks.first_key_value() {
            let chunk = *chunk;
            let whole = whole.clone();
            let written = self.write(&chunk, &whole, files)?;
            if let Some(entry) = self.histories[chunk.slot.0 as usize].entry(&chunk, key) {
                *entry = written;
            }
            self.waiting.chunks.remove(&key);
            self.waiting.bytes -= whole.len();
        }
        Ok(())
    }
}
