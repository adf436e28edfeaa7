//! Reads and writes the files of snapshot transfers.
//!
//! Inputs -> outputs: requested parts -> their bytes; received parts -> a file beside the log and,
//! once it is complete, whether it is valid for this node.
//! Invariants: a snapshot is reported complete only when it is durable, its checksums are right and
//! its configuration matches. A transfer resumes after a restart.
//! Limits: one incoming snapshot at a time; one part in memory.
//! Not here: choosing the snapshot and the peer (replication); truncating the log (the journal).

use crate::config_compatibility::Given;
use crate::snapshot;
use gavel_contract::{Codec, FileName, FileStore, StoreFault};
use gavel_link::Watermark;
use gavel_raft::LogId;
use gavel_replication::{PART_BYTES, Part, SnapshotAsk, SnapshotEnds, SnapshotNews};
use gavel_types::{Index, Stamp};

/// Most parts in one duty cycle.
const PARTS_PER_CYCLE: usize = 4;

/// Owns the files of snapshot transfers.
pub(super) struct Snapshots<F, C> {
    files: F,
    codec: C,
    links: SnapshotEnds,
    given: Given,
    /// The index of this node's newest durable snapshot.
    newest: Watermark,
    /// The newest snapshot and the log's base, as last reported to the replicator.
    told: (Index, Index),
    /// The index and file length of the snapshot last served to a peer.
    handed: (Index, u64),
    /// The last snapshot suspected of damage, so that each is reported once.
    repeated: Index,
    /// The files may be damaged, and the replicator has not been told.
    pub(super) is_suspect: bool,
    /// The index of the incoming snapshot, and the bytes received so far.
    coming: Option<(Index, u64)>,
}

impl<F: FileStore, C: Codec> Snapshots<F, C> {
    pub(super) fn new(
        (files, codec): (F, C),
        links: SnapshotEnds,
        given: Given,
        newest: Watermark,
    ) -> Self {
        let told = (Index(0), Index(0));
        let handed = (Index(0), 0);
        let repeated = Index(0);
        let is_suspect = false;
        Self {
            files,
            codec,
            links,
            given,
            newest,
            told,
            handed,
            repeated,
            is_suspect,
            coming: None,
        }
    }

    /// Handles the replicator's requests. The log is readable after `base`.
    pub(super) fn cycle(&mut self, base: Stamp) -> usize {
        self.tell_kept(base);
        if self.links.news.has_room(3) && core::mem::take(&mut self.is_suspect) {
            self.links.news.push(SnapshotNews::Suspect);
        }
        let mut work = 0;
        // One request may produce two answers.
        while work < PARTS_PER_CYCLE && self.links.news.has_room(2) {
            let Some(ask) = self.links.asks.pop() else { break };
            work += 1;
            match ask {
                SnapshotAsk::Read(to, mut part) => {
                    // An unreadable file is reported as missing.
                    if self.read(&mut part).is_err() {
                        part.file_bytes = 0;
                        part.bytes.clear();
                    }
                    self.links.news.push(SnapshotNews::Read(to, part));
                }
                SnapshotAsk::Resume(mark) => {
                    let news = match self.resume(mark.index) {
                        Ok(bytes) => SnapshotNews::Resumed(mark, bytes),
                        Err(_) => SnapshotNews::Failed(mark),
                    };
                    self.links.news.push(news);
                }
                SnapshotAsk::Write(part) => self.take(part),
            }
        }
        work
    }

    fn tell_kept(&mut self, base: Stamp) {
        let now = (self.newest.read().index, base.index);
        if now == self.told || now.0 == Index(0) || !self.links.news.has_room(3) {
            return;
        }
        let header = snapshot::header(&mut self.files, now.0);
        self.files.uncache(FileName::Snapshot(now.0));
        match header {
            Ok(header) => {
                let snapshot = LogId::from(header.stamp());
                let base = LogId::from(base);
                self.links.news.push(SnapshotNews::Kept { snapshot, base });
                self.told = now;
            }
            // The snapshot's header is unreadable: ask for a scrub, and read it again in the next
            // cycle.
            Err(_) => self.is_suspect |= core::mem::replace(&mut self.repeated, now.0) != now.0,
        }
    }

    fn read(&mut self, part: &mut Part) -> Result<(), StoreFault> {
        let index = part.mark.index;
        let is_again = self.handed.0 == index && part.offset_bytes == 0;
        // A peer asks for the start again after the file has failed its checks there, so the local
        // file may be damaged.
        self.is_suspect |= is_again && core::mem::replace(&mut self.repeated, index) != index;
        if self.handed.0 != index || is_again {
            let name = FileName::Snapshot(index);
            // A repair may have put another file under this name.
            self.files.uncache(name);
            let found = self.files.list()?.into_iter().find(|info| info.name == name);
            self.handed = (index, found.map_or(0, |info| info.bytes));
        }
        part.file_bytes = self.handed.1;
        part.bytes.clear();
        if part.offset_bytes < part.file_bytes {
            part.bytes.resize(PART_BYTES, 0);
            let name = FileName::Snapshot(index);
            let there = self.files.read(name, part.offset_bytes, &mut part.bytes)?;
            part.bytes.truncate(there);
        }
        Ok(())
    }

    /// Returns how many bytes of this snapshot were already received. Removes partial files of
    /// other snapshots.
    fn resume(&mut self, index: Index) -> Result<u64, StoreFault> {
        self.coming = None;
        let mut bytes = 0;
        for info in self.files.list()? {
            match info.name {
                FileName::SnapshotPart(other) if other == index => bytes = info.bytes,
                FileName::SnapshotPart(_) => self.files.remove(info.name)?,
                _ => {}
            }
        }
        self.coming = Some((index, bytes));
        Ok(bytes)
    }

    fn take(&mut self, part: alloc::boxed::Box<Part>) {
        let mark = part.mark;
        let file_bytes = part.file_bytes;
        let written = self.write(&part);
        let bytes = self.coming.map_or(0, |(_, bytes)| bytes);
        self.links.news.push(SnapshotNews::Written(part, bytes));
        let verdict = match written {
            Ok(()) if bytes < file_bytes => return,
            Ok(()) => self.settle(mark.index),
            Err(_) => None,
        };
        self.coming = None;
        self.links.news.push(match verdict {
            Some(last) if last.term == mark.term => SnapshotNews::Whole(last),
            _ => {
                // Remove the file: the transfer restarts, with this snapshot or another.
                let _ = self.files.remove(FileName::SnapshotPart(mark.index));
                SnapshotNews::Failed(mark)
            }
        });
    }

    fn write(&mut self, part: &Part) -> Result<(), StoreFault> {
        let name = FileName::SnapshotPart(part.mark.index);
        let Some((index, bytes)) = &mut self.coming else { return Ok(()) };
        if *index != part.mark.index || *bytes != part.offset_bytes {
            return Ok(());
        }
        if *bytes == 0 {
            self.files.create(name)?;
        }
        self.files.append(name, &part.bytes)?;
        *bytes += part.bytes.len() as u64;
        Ok(())
    }

    /// Syncs and verifies a completely received snapshot. Returns its last record if it is valid.
    fn settle(&mut self, index: Index) -> Option<Stamp> {
        self.files.sync(FileName::SnapshotPart(index)).ok()?;
        self.files.sync_directory().ok()?;
        let Self { files, codec, given, .. } = self;
        let header = snapshot::check_received(files, codec, index, given);
        header.ok().map(|header| header.stamp())
    }
}
