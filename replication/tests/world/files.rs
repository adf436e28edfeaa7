//! Simulated snapshot files. A snapshot is a copy of the log up to a record.

use gavel_raft::LogId;
use gavel_replication::{PART_BYTES, SnapshotAsk, SnapshotEnds, SnapshotNews};
use gavel_types::Random;
use gavel_types::{LogRecord, Stamp};
use zerocopy::{FromBytes, IntoBytes};

/// Records between two snapshots.
const EVERY: u64 = 700;

/// A node's snapshot files, which survive a crash.
#[derive(Clone, Debug, Default)]
pub(super) struct Files {
    /// The last index of each kept snapshot, oldest first.
    kept: Vec<u64>,
    /// Records up to here are gone from the log.
    base: u64,
    announced: (u64, u64),
    /// The last snapshot that this process served to a peer.
    handed: u64,
    /// The bytes received so far of another node's snapshot.
    coming: Option<(LogId, Vec<u8>)>,
}

fn mark(log: &[LogRecord], index: u64) -> LogId {
    let stamp = index.checked_sub(1).map_or(Stamp::default(), |at| log[at as usize].stamp);
    LogId { term: stamp.term, index: stamp.index }
}

impl Files {
    pub(super) fn newest(&self, log: &[LogRecord]) -> LogId {
        mark(log, self.kept.last().copied().unwrap_or(0))
    }

    pub(super) fn base(&self, log: &[LogRecord]) -> LogId {
        mark(log, self.base)
    }

    /// Makes the received snapshot this node's only one, and returns its records.
    pub(super) fn take_over(&mut self, last: Stamp) -> Vec<LogRecord> {
        let (_, bytes) = self.coming.take().expect("a log turns behind what is here");
        let records = bytes.chunks_exact(size_of::<LogRecord>());
        let log: Vec<_> = records.map(|bytes| LogRecord::read_from_bytes(bytes).unwrap()).collect();
        assert_eq!(log.last().map(|record| record.stamp), Some(last), "it is that snapshot");
        (self.kept, self.base) = (vec![last.index.0], last.index.0);
        log
    }

    /// One cycle of the simulated snapshot supplier, given the committed log.
    pub(super) fn cycle(
        &mut self,
        log: &[LogRecord],
        links: &mut SnapshotEnds,
        random: &mut Random,
    ) {
        let newest = self.kept.last().copied().unwrap_or(0);
        if log.len() as u64 >= newest + EVERY {
            self.kept.push(log.len() as u64);
            if self.kept.len() > 2 {
                self.kept.remove(0);
                // The log is needed from the oldest snapshot on.
                self.base = self.kept[0];
            }
        }
        let now = (self.kept.last().copied().unwrap_or(0), self.base);
        if now != self.announced && now.0 > 0 && now.0 <= log.len() as u64 && links.news.has_room(3)
        {
            self.announced = now;
            let (snapshot, base) = (mark(log, now.0), mark(log, now.1));
            links.news.push(SnapshotNews::Kept { snapshot, base });
        }
        if !links.news.has_room(2) || random.modulo(3) != 0 {
            return;
        }
        match links.asks.pop() {
            None => {}
            Some(SnapshotAsk::Read(to, mut part)) => {
                part.bytes.clear();
                part.file_bytes = 0;
                let index = part.mark.index.0;
                // An open file can be read to its end, even after it is deleted.
                let is_there = self.kept.contains(&index) || self.handed == index;
                if is_there && index <= log.len() as u64 {
                    self.handed = index;
                    let file = log[..index as usize].as_bytes();
                    part.file_bytes = file.len() as u64;
                    let from = file.len().min(part.offset_bytes as usize);
                    let until = file.len().min(from + PART_BYTES);
                    part.bytes.extend_from_slice(&file[from..until]);
                }
                links.news.push(SnapshotNews::Read(to, part));
            }
            Some(SnapshotAsk::Resume(mark)) => {
                let known = self.coming.take().filter(|(coming, _)| *coming == mark);
                let coming = known.unwrap_or((mark, Vec::new()));
                links.news.push(SnapshotNews::Resumed(mark, coming.1.len() as u64));
                self.coming = Some(coming);
            }
            Some(SnapshotAsk::Write(part)) => {
                let (mark, file_bytes) = (part.mark, part.file_bytes);
                let (coming, bytes) = self.coming.as_mut().expect("it was resumed first");
                if *coming == mark && part.offset_bytes == bytes.len() as u64 {
                    bytes.extend_from_slice(&part.bytes);
                }
                let here = bytes.len() as u64;
                links.news.push(SnapshotNews::Written(part, here));
                if here == file_bytes {
                    let last = bytes.len() - size_of::<LogRecord>();
                    let last = LogRecord::read_from_bytes(&bytes[last..]).unwrap().stamp;
                    // Some snapshots are damaged before they reach the disk.
                    let is_bad = random.modulo(8) == 0 || last.index != mark.index;
                    if is_bad {
                        self.coming = None;
                    }
                    links.news.push(match is_bad {
                        true => SnapshotNews::Failed(mark),
                        false => SnapshotNews::Whole(last),
                    });
                }
            }
        }
    }

    /// Resets the state that does not survive a restart.
    pub(super) fn forget_announced(&mut self) {
        (self.announced, self.handed) = ((0, 0), 0);
    }
}
