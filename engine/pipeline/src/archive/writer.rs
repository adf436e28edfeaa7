//! Adds files to the end of an archive.
//!
//! Invariants: a file is added only after the file whose hash it holds, and counts only once its
//! name is durable. Nothing is added to another venue's archive, or to one that has lost its end.
//! Not here: which records come next, and when (archiver.rs).

use super::format::{CHUNK_RECORDS, put_chunk, take_chunk};
use super::{
    ArchiveFolder, Author, ChainHash, FileKind, Founding, Gap, Head, Header, Memo, Reader, Trouble,
};
use crate::config_compatibility::Given;
use crate::snapshot::{self, CHUNK_BYTES};
use alloc::vec::Vec;
use alloc::{format, vec};
use gavel_contract::{Codec, FileName, FileStore, Plan};
use gavel_journal::LogPoint;
use gavel_replication::each_limit;
use gavel_types::{Index, LogRecord, Nanos, Stamp, VenueLimits, planted};
use zerocopy::IntoBytes;

/// The records of the next file.
#[derive(Debug, Default)]
pub(super) struct Pending {
    /// The records that are compressed already, in chunks of [`CHUNK_RECORDS`].
    body: Vec<u8>,
    /// The records that do not fill a chunk yet.
    open: Vec<u8>,
    /// A record has an extension, so all are stored with theirs.
    is_extended: bool,
    pub(super) count: u64,
    last: Stamp,
}

impl Pending {
    pub(super) fn push(&mut self, record: &LogRecord, codec: &mut impl Codec) {
        if record.is_extended() && !self.is_extended {
            self.extend_all(codec);
        }
        let record_bytes = LogRecord::stored_bytes(self.is_extended);
        self.open.extend_from_slice(&record.as_bytes()[..record_bytes]);
        self.count += 1;
        self.last = record.stamp;
        if self.open.len() == CHUNK_RECORDS * record_bytes {
            self.pack(codec);
        }
    }

    pub(super) fn clear(&mut self) {
        self.body.clear();
        self.open.clear();
        self.count = 0;
        self.is_extended = false;
    }

    /// Appends an extension of zeros to each record so far, since a file's records have one size.
    #[cold]
    fn extend_all(&mut self, codec: &mut impl Codec) {
        let extended = |bases: &[u8]| -> Vec<u8> {
            let bases = bases.chunks(LogRecord::BASE_BYTES);
            bases
                .flat_map(|it| it.iter().chain(&[0; LogRecord::EXTENSION_BYTES]))
                .copied()
                .collect()
        };
        let chunks = core::mem::take(&mut self.body);
        let mut rest = chunks.as_slice();
        let mut raw = Vec::new();
        while !rest.is_empty() {
            rest = take_chunk(codec, rest, &mut raw).expect("a codec unpacks what it has packed");
            put_chunk(codec, &extended(&raw), &mut self.body);
        }
        self.open = extended(&self.open);
        self.is_extended = true;
    }

    fn pack(&mut self, codec: &mut impl Codec) {
        if !self.open.is_empty() {
            put_chunk(codec, &self.open, &mut self.body);
            self.open.clear();
        }
    }
}

/// The archive's new head; `None` if another node has added a file first.
type Published = Result<Option<Head>, Trouble>;

pub(super) struct Writer<A, C> {
    pub(super) archive: Reader<A, C>,
    pub(super) author: Author,
    founding: Founding,
    venue: u64,
    limits: VenueLimits,
    /// True once the last file's content has been checked. Members that share a folder open it
    /// again after each other's files, and need not read all of those.
    is_end_checked: bool,
    #[cfg(feature = "mutate")]
    pub(super) mutation: Option<crate::Mutation>,
}

impl<A: ArchiveFolder, C: Codec> Writer<A, C> {
    pub(super) fn new(plan: &Plan, author: Author, archive: Reader<A, C>) -> Self {
        let given = Given::of(plan);
        Self {
            archive,
            author,
            founding: Founding::of(plan),
            venue: given.instruments(),
            limits: given.limits(),
            is_end_checked: false,
            #[cfg(feature = "mutate")]
            mutation: None,
        }
    }

    /// Reads and checks the archive's head. Also returns the log position saved by `remember`.
    pub(super) fn open(&mut self) -> Result<(Head, Option<LogPoint>), Trouble> {
        let damaged = || Trouble::Cut("the node's note of the archive's head is damaged".into());
        let memo = self.archive.files.load_memo()?;
        let memo = memo.map(|bytes| Memo::parse(&bytes).ok_or_else(damaged)).transpose()?;
        let newest = self.archive.files.newest()?;
        let head = if newest == 0 { Head::empty() } else { self.archive.head(newest)? };
        if newest > 0 && head.header.venue != self.venue {
            return Err(Trouble::Foreign("its instruments or conventions differ".into()));
        }
        if let Some(Memo { number, hash, .. }) = memo.filter(|it| it.folder == self.author.folder) {
            if number > newest {
                let what = format!("it has {newest} files, and this node has seen {number}");
                return Err(Trouble::Cut(what));
            }
            // A missing file is no error: it may have been pruned after other nodes added more.
            if self.archive.head(number).is_ok_and(|found| found.hash != hash) {
                return Err(Trouble::Cut(format!("file {number} is not the one that was written")));
            }
        }
        if newest > 0 {
            if !self.is_end_checked {
                self.archive.check(&head)?;
            }
            self.archive.files.settle(newest)?;
        }
        self.is_end_checked = true;
        Ok((head, memo.map(|memo| memo.point)))
    }

    /// The point of the log up to which the node has noted this folder as complete, if it can tell.
    pub(super) fn archived_point(&mut self) -> Option<LogPoint> {
        let memo = Memo::parse(&self.archive.files.load_memo().ok()??)?;
        (memo.folder == self.author.folder).then_some(memo.point)
    }

    /// Notes that the archive reaches `head`, and that the log is needed from `point` on.
    pub(super) fn remember(&mut self, head: &Head, point: LogPoint) -> Result<(), Trouble> {
        let number = head.header.number;
        let folder = self.author.folder;
        let memo = Memo { number, hash: head.hash, folder, point };
        Ok(self.archive.files.store_memo(&memo.bytes())?)
    }

    pub(super) fn add_records(
        &mut self,
        to: &Head,
        records: &mut Pending,
        utc: Nanos,
    ) -> Published {
        records.pack(&mut self.archive.codec);
        let mut header = self.next(to, FileKind::Records, utc);
        header.set_extended(records.is_extended);
        header.last = records.last;
        header.body_bytes = records.body.len() as u64;
        self.add(to, header, |put| put(&records.body))
    }

    /// Adds a file of this `kind` after `to`, with the venue's initial instruments and conventions
    /// and the node's snapshot at record `of`. At index 0 there is no snapshot to copy.
    pub(super) fn add_snapshot(
        &mut self,
        to: &Head,
        (kind, of): (FileKind, Stamp),
        files: &mut impl FileStore,
        utc: Nanos,
    ) -> Published {
        let mut header = self.next(to, kind, utc);
        header.set_extended(false);
        header.snapshot_file = header.number;
        header.snapshot = of;
        if of.index == Index(0) {
            // Index 0 has no time. Use the present, from which the wait for the next snapshot runs.
            header.snapshot.time = utc;
        }
        if kind.is_gap() {
            assert!(of.index > header.after, "a gap has a record");
            let first = Index(header.after.0 + 1 + u64::from(planted!(self, ArchiveGapShort)));
            header.gap = Gap { first, last: of.index, recorded: utc };
            header.last = of;
            header.gaps += 1;
        }
        let name = FileName::Snapshot(of.index);
        let mut founding = Vec::new();
        put_chunk(&mut self.archive.codec, &self.founding.bytes(), &mut founding);
        let unusable = |why| Trouble::Fault(format!("the snapshot of record {}: {why}", of.index));
        let state_bytes = match of.index {
            Index(0) => Ok(0),
            index => snapshot::check(files, &mut self.archive.codec, index).map(|it| it.file_bytes),
        };
        let added = state_bytes.map_err(unusable).and_then(|state_bytes| {
            header.body_bytes = founding.len() as u64 + state_bytes;
            self.add(to, header, |put| {
                put(&founding).and_then(|()| copy(files, name, state_bytes, put))
            })
        });
        files.uncache(name);
        added
    }

    fn next(&self, to: &Head, kind: FileKind, written: Nanos) -> Header {
        let mut header = to.header;
        let author = self.author;
        header.number = to.header.number + 1;
        header.previous = to.hash;
        header.kind = kind;
        header.codec = self.archive.codec.id();
        header.written = written;
        header.node = author.node.0;
        header.cluster = author.cluster;
        header.disk = author.disk;
        header.venue = self.venue;
        header.after = to.header.last.index;
        header.limits = each_limit(&header.venue_limits(), &self.limits, u32::max).stored();
        header
    }

    fn add(
        &mut self,
        to: &Head,
        header: Header,
        body: impl FnOnce(&mut Put<'_>) -> Result<(), Trouble>,
    ) -> Published {
        // The folder may have been unmounted, cut or pruned since the head was read.
        if to.header.number > 0 && self.archive.head(to.header.number).ok() != Some(*to) {
            return Ok(None);
        }
        let folder = &mut self.archive.files;
        let header = header.sealed();
        let mut hash = A::Hash::default();
        folder.begin()?;
        let mut put = |bytes: &[u8]| {
            hash.put(bytes);
            folder.append(bytes).map_err(Trouble::from)
        };
        put(header.as_bytes())?;
        body(&mut put)?;
        let hash = hash.finish();
        folder.append(&hash)?;
        if !folder.publish(header.number)? {
            return Ok(None);
        }
        if !planted!(self, ArchiveNameUnsynced) {
            self.archive.files.settle(header.number)?;
        }
        Ok(Some(Head { header, hash }))
    }
}

/// Appends bytes to the file that is being written.
type Put<'a> = dyn FnMut(&[u8]) -> Result<(), Trouble> + 'a;

fn copy(
    files: &mut impl FileStore,
    name: FileName,
    bytes: u64,
    put: &mut Put<'_>,
) -> Result<(), Trouble> {
    let mut piece = vec![0; bytes.min(CHUNK_BYTES as u64) as usize];
    for at in (0..bytes).step_by(CHUNK_BYTES) {
        let piece = &mut piece[..(bytes - at).min(CHUNK_BYTES as u64) as usize];
        if files.read(name, at, piece)? < piece.len() {
            return Err(Trouble::Fault("a snapshot was replaced while it was copied".into()));
        }
        put(piece)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::snapshot::Plain;
    use gavel_types::Command;

    #[test]
    fn a_files_records_have_128_bytes_unless_one_has_a_receive_time() {
        let mut pending = Pending::default();
        for (received, record_bytes) in [(9, 136), (0, 128)] {
            let record = |index| LogRecord {
                stamp: Stamp { index: Index(index), ..Stamp::default() },
                command: Command::tick(),
            };
            let mut records: Vec<_> = (0..CHUNK_RECORDS as u64 + 5).map(record).collect();
            records[CHUNK_RECORDS + 2].command.received = Nanos(received);
            pending.clear();
            records.iter().for_each(|it| pending.push(it, &mut Plain));
            pending.pack(&mut Plain);

            let mut rest = pending.body.as_slice();
            let mut raw = Vec::new();
            for expected in records.chunks(CHUNK_RECORDS) {
                rest = take_chunk(&mut Plain, rest, &mut raw).unwrap();
                let read = raw.chunks(record_bytes).map(|it| LogRecord::from_stored(it).unwrap());
                assert!(read.eq(expected.iter().copied()));
            }
        }
    }
}
