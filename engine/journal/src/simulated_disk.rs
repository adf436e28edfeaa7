//! A simulated log disk in memory, with the faults of real disks.
//!
//! ```text
//! Journal -> MemoryStore -submit-> pending -complete-> segments      what survives a crash
//!                                     |        \-(lying)-> volatile -later-> segments
//!                                     +- crash(seed): each write that is pending or volatile is
//!                                        kept, lost, or kept sector by sector
//! ```
//!
//! Inputs -> outputs: those of [`LogStore`] and [`LogReader`]; seeds and faults from the test,
//! which keeps a [`MemoryDisk`] while the journal owns the store.
//! Invariants: a completed write survives every crash, unless the disk is set to lie about
//! durability. The same calls with the same seeds give the same bytes.
//! Limits: everything is in memory; a lying disk keeps [`VOLATILE_MAX`] writes volatile;
//! [`FREED_KEPT`] freed segments are kept for reuse.
//! Not here: time; tears within a sector (the format assumes that there are none).

mod disk;
mod file_store;
mod forge_checksum;
#[cfg(test)]
mod tests;

use alloc::vec;
use alloc::vec::Vec;
use disk::{Disk, Operation};
pub use file_store::MemoryFiles;
pub use forge_checksum::heal;
use gavel_contract::{
    BufferId, LogDone, LogReader, LogStore, LogWrite, SegmentInfo, SegmentNo, StoreFault,
    StoreFaultKind,
};
pub use gavel_types::Xorshift as Random;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Most completed writes that a lying disk has not yet made durable.
pub const VOLATILE_MAX: usize = 256;

/// The number of freed segments that are kept for reuse.
pub const FREED_KEPT: usize = 1;

/// When operations complete.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Pace {
    /// Only when the test completes them.
    #[default]
    ByHand,
    /// At the next poll, in order.
    AtOnce,
    /// At about every second poll, in any order.
    Random(Random),
}

/// A handle to the disk. Clones are the same disk.
#[derive(Clone, Debug)]
pub struct MemoryDisk {
    disk: Arc<Mutex<Disk>>,
}

impl MemoryDisk {
    /// An empty disk whose operations complete by hand.
    ///
    /// # Panics
    /// If `segment_bytes` is not a multiple of 4,096.
    #[must_use]
    pub fn new(segment_bytes: u64) -> Self {
        Self::holding(Disk::new(segment_bytes))
    }

    fn holding(disk: Disk) -> Self {
        Self { disk: Arc::new(Mutex::new(disk)) }
    }

    fn lock(&self) -> MutexGuard<'_, Disk> {
        self.disk.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A store over this disk. One at a time.
    ///
    /// # Panics
    /// If operations of another store are pending.
    #[must_use]
    pub fn store(&self, buffers: usize, buffer_bytes: usize) -> MemoryStore {
        assert_eq!(self.pending(), 0, "a disk has one store at a time");
        assert!(buffer_bytes.is_multiple_of(4_096), "a buffer is a multiple of 4,096 bytes");
        MemoryStore {
            disk: self.clone(),
            buffers: vec![vec![0; buffer_bytes]; buffers],
            in_flight: vec![false; buffers],
            segment_bytes: self.lock().segment_bytes,
            is_serial: false,
        }
    }

    /// A reader of this disk.
    #[must_use]
    pub fn reader(&self) -> MemoryReader {
        MemoryReader { disk: self.clone() }
    }

    /// Sets when operations complete.
    pub fn set_pace(&self, pace: Pace) {
        self.lock().pace = pace;
    }

    /// Operations that have not completed.
    #[must_use]
    pub fn pending(&self) -> usize {
        self.lock().pending.len()
    }

    /// Completes the oldest operation. False if there is none, or the disk is stalled.
    pub fn complete_next(&self) -> bool {
        self.lock().complete(0)
    }

    /// Completes any operation. False if there is none, or the disk is stalled.
    pub fn complete_any(&self, random: &mut Random) -> bool {
        let mut disk = self.lock();
        let pending = disk.pending.len();
        pending > 0 && disk.complete(random.below(pending))
    }

    /// The disk as the next process finds it, if the host fails now. This one is left as it is.
    #[must_use]
    pub fn crash(&self, seed: u64) -> Self {
        Self::holding(self.lock().crash(&mut Random::new(seed)))
    }

    /// The worst case after a host failure now: a disk with only the data that is certain to
    /// survive.
    #[must_use]
    pub fn least(&self) -> Self {
        Self::holding(self.lock().least())
    }

    /// While stalled, nothing completes.
    pub fn set_stalled(&self, stalled: bool) {
        self.lock().faults.stalled = stalled;
    }

    /// While lying, a completed write may still be lost in a crash: the bug of a store that drops
    /// the durable flag.
    pub fn set_lying(&self, lying: bool) {
        self.lock().faults.lying = lying;
    }

    /// Simulates a missing directory sync: after a crash a prepared segment may have its old name,
    /// or be gone.
    pub fn set_names_lying(&self, lying: bool) {
        self.lock().faults.names_lying = lying;
    }

    /// Lets `writes` more writes succeed, and fails the next.
    pub fn fail_write_after(&self, writes: u64) {
        self.lock().faults.write_after = Some(writes);
    }

    /// Fails this write, which is pending or is the next to be submitted.
    pub fn fail_write(&self, write: LogWrite) {
        self.lock().faults.write = Some(write);
    }

    /// Fails the next `writes` writes with a full disk, although their segments exist.
    pub fn set_no_room(&self, writes: u32) {
        self.lock().faults.no_room = writes;
    }

    /// Fails the next `prepares` attempts to create a segment with a full disk.
    pub fn set_full(&self, prepares: u32) {
        self.lock().faults.prepares = Some((prepares, StoreFaultKind::Full));
    }

    /// Fails the next attempt to create a segment with this kind of fault.
    pub fn fail_prepare(&self, kind: StoreFaultKind) {
        self.lock().faults.prepares = Some((1, kind));
    }

    /// Reads that touch this byte fail.
    pub fn fail_read(&self, segment: SegmentNo, offset_bytes: u64) {
        self.lock().faults.read = Some((segment, offset_bytes));
    }

    /// Makes listing the segments fail.
    pub fn fail_list(&self) {
        self.lock().faults.list = true;
    }

    /// True if these bytes are durably stored at this position.
    #[must_use]
    pub fn holds(&self, segment: SegmentNo, offset_bytes: u64, bytes: &[u8]) -> bool {
        let at = offset_bytes as usize;
        let disk = self.lock();
        let held = disk.segments.get(&segment).and_then(|held| held.get(at..at + bytes.len()));
        held == Some(bytes)
    }

    /// Flips one bit, to simulate bit rot.
    pub fn flip_bit(&self, segment: SegmentNo, offset_bytes: u64, bit: u8) {
        self.lock().segment_mut(segment)[offset_bytes as usize] ^= 1 << (bit % 8);
    }

    /// The bytes of a segment.
    ///
    /// # Panics
    /// If there is no such segment.
    #[must_use]
    pub fn bytes(&self, segment: SegmentNo) -> Vec<u8> {
        self.lock().segment_mut(segment).clone()
    }

    /// Puts a segment of any length and content in place.
    pub fn put_segment(&self, segment: SegmentNo, bytes: Vec<u8>) {
        self.lock().segments.insert(segment, Arc::new(bytes));
    }

    /// Takes a segment away.
    pub fn drop_segment(&self, segment: SegmentNo) {
        self.lock().segments.remove(&segment);
    }

    /// Cuts a segment, or makes it longer with zeros.
    pub fn resize_segment(&self, segment: SegmentNo, bytes: usize) {
        self.lock().segment_mut(segment).resize(bytes, 0);
    }

    /// Overwrites bytes.
    pub fn overwrite(&self, segment: SegmentNo, offset_bytes: u64, bytes: &[u8]) {
        let at = offset_bytes as usize;
        self.lock().segment_mut(segment)[at..at + bytes.len()].copy_from_slice(bytes);
    }
}

/// The [`LogStore`] of a [`MemoryDisk`].
#[derive(Debug)]
pub struct MemoryStore {
    disk: MemoryDisk,
    buffers: Vec<Vec<u8>>,
    in_flight: Vec<bool>,
    segment_bytes: u64,
    is_serial: bool,
}

impl MemoryStore {
    /// Sets what [`LogStore::is_serial`] says. Writes still complete in any order.
    #[must_use]
    pub fn serial(self, is_serial: bool) -> Self {
        Self { is_serial, ..self }
    }
}

impl LogStore for MemoryStore {
    fn buffer_bytes(&self) -> usize {
        self.buffers.first().map_or(0, Vec::len)
    }

    fn buffers(&self) -> usize {
        self.buffers.len()
    }

    fn segment_bytes(&self) -> u64 {
        self.segment_bytes
    }

    fn is_serial(&self) -> bool {
        self.is_serial
    }

    fn buffer(&mut self, id: BufferId) -> &mut [u8] {
        assert!(!self.in_flight[id.0], "a buffer in flight is not touched");
        &mut self.buffers[id.0]
    }

    fn submit(&mut self, write: LogWrite) {
        let LogWrite { buffer, len_bytes, segment, offset_bytes } = write;
        assert!(!self.in_flight[buffer.0], "a buffer is in flight once");
        assert!(len_bytes > 0 && len_bytes.is_multiple_of(4_096), "a write is whole units");
        assert!(len_bytes <= self.buffer_bytes(), "a write fits in its buffer");
        assert!(offset_bytes.is_multiple_of(4_096), "an offset is a multiple of 4,096");
        assert!(
            offset_bytes + len_bytes as u64 <= self.segment_bytes,
            "a write fits in its segment"
        );
        let mut disk = self.disk.lock();
        let there = disk.segments.get(&segment).map(|bytes| bytes.len());
        assert_eq!(there, Some(self.segment_bytes as usize), "a write goes to a prepared segment");
        self.in_flight[buffer.0] = true;
        let bytes = disk.copy(&self.buffers[buffer.0][..len_bytes]);
        disk.pending.push(Operation::Write { write, bytes });
    }

    fn prepare(&mut self, segment: SegmentNo, free_below: SegmentNo) {
        let mut disk = self.disk.lock();
        let preparing = |op: &Operation| matches!(op, Operation::Prepare { .. });
        assert!(!disk.pending.iter().any(preparing), "at most one segment is prepared at a time");
        disk.pending.push(Operation::Prepare { segment, free_below });
    }

    fn poll(&mut self) -> Option<LogDone> {
        let done = self.disk.lock().poll()?;
        if let LogDone::Written(write) | LogDone::NoRoom(write) | LogDone::WriteFailed(write, _) =
            &done
        {
            self.in_flight[write.buffer.0] = false;
        }
        Some(done)
    }
}

/// The [`LogReader`] of a [`MemoryDisk`].
#[derive(Debug)]
pub struct MemoryReader {
    disk: MemoryDisk,
}

impl LogReader for MemoryReader {
    fn segments(&mut self) -> Result<Vec<SegmentInfo>, StoreFault> {
        let disk = self.disk.lock();
        if disk.faults.list {
            return Err(disk::fault(StoreFaultKind::Io, "listing the segments"));
        }
        let each = disk.segments.iter();
        Ok(each.map(|(&segment, b)| SegmentInfo { segment, bytes: b.len() as u64 }).collect())
    }

    fn read(
        &mut self,
        segment: SegmentNo,
        offset_bytes: u64,
        into: &mut [u8],
    ) -> Result<usize, StoreFault> {
        self.disk.lock().read(segment, offset_bytes, into)
    }
}
