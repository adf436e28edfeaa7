//! Writes *rows* (trades and busts) to files, in compressed chunks.
//!
//! Inputs -> outputs: the shadow's trades and busts -> chunks; a copy of the index for readers.
//! Invariants: before a snapshot, every row up to it is written and synced. Nothing else is synced,
//! because the log regenerates the rest. Rows that cannot be written wait in memory and make the
//! snapshot fail, so the log is kept for them.
//! Limits: `bytes_max` on disk. Once [`WAITING_ROWS_MAX`] rows wait in memory, they are dropped.
//! Not here: opening (open.rs), reading (read.rs).

use super::Trade;
use super::chunk::{CHUNK_ROWS, Head, Mark};
use super::read::{ChunkAt, StoredFile, StoredTrades};
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use gavel_contract::{Codec, FileName, FileStore, OrderMachine, StoreFault};
use gavel_session::Sessioned;
use gavel_types::Table;
use xxhash_rust::xxh3::xxh3_64;
use zerocopy::IntoBytes;

/// Most rows that wait in memory while the disk refuses them.
pub(super) const WAITING_ROWS_MAX: usize = 64 * CHUNK_ROWS;
/// A new file is started at `bytes_max` divided by this, because eviction removes whole files.
const FILES_IN_BOUND: u64 = 16;

#[derive(Debug)]
pub(crate) struct TradeStore {
    pub(super) bytes_max: u64,
    /// True if new chunks are packed as differences, and not with the codec.
    pub(crate) packs_deltas: bool,
    pub(super) stored: StoredTrades,
    /// The number of the file that the next chunk goes to.
    pub(super) number: u64,
    /// True if a chunk, even an empty one, must be written before the next snapshot: to record lost
    /// rows, or to supersede chunks that were newer than the snapshot restored at startup.
    pub(super) owes_chunk: bool,
    /// The files with data that is not yet durable.
    pub(super) unsynced: Vec<u64>,
    /// The error that made the store lose trades; kept until it is reported to the operator.
    pub(super) loss: Option<String>,
}

/// The position after the machine's last record. `end` is the position after the last stored row.
pub(super) fn mark_of<M: OrderMachine>(machine: &Sessioned<M>, end: Mark) -> Mark {
    let digests = machine.register().ids(Table::Bust).map(|id| xxh3_64(id.as_bytes()) as u32);
    Mark {
        index: machine.applied(),
        nth: u32::MAX,
        trade: machine.machine().last_trade().max(end.trade),
        busts: digests.fold(0, u32::wrapping_add),
        ..end
    }
}

/// True if a trade or a bust may lie between the two marks.
pub(super) fn differ(one: &Mark, other: &Mark) -> bool {
    (one.trade, one.busts) != (other.trade, other.busts)
}

impl TradeStore {
    pub(crate) fn stored(&self) -> &StoredTrades {
        &self.stored
    }

    pub(crate) fn take_loss(&mut self) -> Option<String> {
        self.loss.take()
    }

    /// Takes the next trade or bust, and writes a chunk if one is full.
    pub(crate) fn gather(
        &mut self,
        row: &Trade,
        files: &mut impl FileStore,
        codec: &mut impl Codec,
    ) {
        if row.is_bust {
            Arc::make_mut(&mut self.stored.busts).insert(row.id, row.index);
        }
        self.stored.gathered.push(*row);
        if !self.stored.gathered.len().is_multiple_of(CHUNK_ROWS) {
            return;
        }
        if let Err(fault) = self.write_gathered(files, codec)
            && self.stored.gathered.len() >= WAITING_ROWS_MAX
        {
            let lost = core::mem::take(&mut self.stored.gathered);
            self.stored.gathered_from = Head::of(self.stored.gathered_from, &lost).to;
            (self.owes_chunk, self.loss) = (true, Some(fault.facts));
        }
    }

    /// Writes and syncs every row, before a snapshot of `machine`.
    ///
    /// # Errors
    /// [`StoreFault`] if a write or a sync failed. After a failed sync the chunks stay in the
    /// index: their checksums tell a reader if they are not on the disk.
    pub(crate) fn settle<M: OrderMachine>(
        &mut self,
        machine: &Sessioned<M>,
        files: &mut impl FileStore,
        codec: &mut impl Codec,
    ) -> Result<(), StoreFault> {
        self.write_gathered(files, codec)?;
        let from = self.stored.gathered_from;
        let to = mark_of(machine, from);
        if self.owes_chunk || differ(&from, &to) {
            let mut head = Head::of(from, &[]);
            head.to = to;
            self.write(head, 0, files, codec)?;
        }
        let unsynced = core::mem::take(&mut self.unsynced);
        if unsynced.is_empty() {
            return Ok(());
        }
        let synced = unsynced.iter().try_for_each(|number| files.sync(FileName::Trades(*number)));
        synced.and_then(|()| files.sync_directory()).inspect_err(|_| self.number += 1)
    }

    fn write_gathered(
        &mut self,
        files: &mut impl FileStore,
        codec: &mut impl Codec,
    ) -> Result<(), StoreFault> {
        while let rows @ 1.. = self.stored.gathered.len().min(CHUNK_ROWS) {
            let head = Head::of(self.stored.gathered_from, &self.stored.gathered[..rows]);
            self.write(head, rows, files, codec)?;
        }
        Ok(())
    }

    /// Writes the oldest `rows` of the rows that wait in memory as one chunk.
    fn write(
        &mut self,
        head: Head,
        rows: usize,
        files: &mut impl FileStore,
        codec: &mut impl Codec,
    ) -> Result<(), StoreFault> {
        let (head, whole) = head.sealed(&self.stored.gathered[..rows], self.packs_deltas, codec);
        let number = self.number;
        let name = FileName::Trades(number);
        let is_new = self.stored.files.last().is_none_or(|file| file.number != number);
        let created = if is_new { files.create(name) } else { Ok(()) };
        if let Err(fault) = created.and_then(|()| files.append(name, &whole)) {
            if is_new {
                // Ignore the error: the next attempt replaces the file.
                let _ = files.remove(name);
            } else {
                // The file's length is unknown after a failed write, so switch to a new file.
                self.number += 1;
            }
            return Err(fault);
        }
        if is_new {
            self.stored.files.push(StoredFile { number, bytes: 0, chunks: Arc::default() });
        }
        if self.unsynced.last() != Some(&number) {
            self.unsynced.push(number);
        }
        let file = self.stored.files.last_mut().expect("the file was begun");
        Arc::make_mut(&mut file.chunks).push(ChunkAt {
            head,
            file: number,
            offset_bytes: file.bytes,
        });
        file.bytes += whole.len() as u64;
        if file.bytes >= self.bytes_max / FILES_IN_BOUND {
            self.number += 1;
        }
        self.stored.gathered.drain(..rows);
        (self.stored.gathered_from, self.owes_chunk) = (head.to, false);
        self.evict(files);
        Ok(())
    }

    /// Removes the oldest files while the store is too large, but never the newest.
    pub(super) fn evict(&mut self, files: &mut impl FileStore) {
        let stored = &mut self.stored;
        let mut bytes: u64 = stored.files.iter().map(|file| file.bytes).sum();
        while bytes > self.bytes_max && stored.files.len() > 1 {
            let oldest = stored.files.remove(0);
            bytes -= oldest.bytes;
            // Ignore the error: the next start finds the file, and removes it again.
            let _ = files.remove(FileName::Trades(oldest.number));
            self.unsynced.retain(|number| *number != oldest.number);
            if let Some(last) = oldest.chunks.last() {
                Arc::make_mut(&mut stored.busts).retain(|trade, _| *trade > last.head.to.trade);
            }
        }
    }
}
