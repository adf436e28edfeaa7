//! Reads single files of an archive.
//!
//! Invariants: no record and no state is handed out before its file's hash was checked. Every
//! length in a file is checked before it is used.
//! Limits: one file of records in memory, compressed, and one chunk of it expanded.
//! Not here: which files there are, and in which order they are read.

use super::format::{HASH_BYTES, HEADER_BYTES, take_chunk};
use super::{ArchiveFiles, ChainHash, FILE_RECORDS_MAX, FileKind, Founding, Hash, Head, Header};
use crate::config_compatibility::Given;
use crate::shadow::NoTime;
use crate::snapshot::{self, CHUNK_BYTES};
use alloc::string::{String, ToString};
use alloc::vec;
use alloc::vec::Vec;
use core::ops::ControlFlow;
use gavel_contract::{
    Codec, FileInfo, FileName, FileStore, OrderMachine, StoreFault, StoreFaultKind,
};
use gavel_session::Sessioned;
use gavel_types::{Index, LogRecord};
use zerocopy::IntoBytes;

/// The most bytes of a file that are held in memory: twice a full file's records.
const BODY_BYTES_MAX: u64 = 2 * FILE_RECORDS_MAX * size_of::<LogRecord>() as u64;

/// Why a file of an archive cannot be used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BadFile {
    pub number: u64,
    pub is_missing: bool,
    pub what: String,
}

impl core::fmt::Display for BadFile {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "file {} of the archive: {}", self.number, self.what)
    }
}

impl core::error::Error for BadFile {}

fn bad(number: u64, what: impl ToString) -> BadFile {
    BadFile { number, is_missing: false, what: what.to_string() }
}

impl Head {
    /// Checks that this file continues the archive that ends with `before`.
    ///
    /// # Errors
    /// [`BadFile`] if it does not.
    pub fn check_follows(&self, before: &Self) -> Result<(), BadFile> {
        let header = &self.header;
        let is_next = header.previous == before.hash && header.after == before.header.last.index;
        let what = "it does not continue the file before it: one of the two was replaced";
        if is_next { Ok(()) } else { Err(bad(header.number, what)) }
    }
}

/// An archive's files, with the codec that expands them.
#[derive(Debug)]
pub struct Reader<A, C> {
    pub files: A,
    pub codec: C,
}

impl<A: ArchiveFiles, C: Codec> Reader<A, C> {
    /// A file's header and the hash that the file states, which is not checked.
    ///
    /// # Errors
    /// [`BadFile`], as from every method here.
    pub fn head(&mut self, number: u64) -> Result<Head, BadFile> {
        let mut bytes = [0; HEADER_BYTES];
        let mut end = [0; HASH_BYTES + 1];
        let there = self.read(number, 0, &mut bytes)?;
        let header = Header::parse(&bytes[..there]).map_err(|what| bad(number, what))?;
        if header.number != number {
            return Err(bad(number, format_args!("it was written as file {}", header.number)));
        }
        if self.read(number, header.file_bytes() - HASH_BYTES as u64, &mut end)? != HASH_BYTES {
            return Err(bad(number, "it is shorter or longer than its header says"));
        }
        let [hash @ .., _] = end;
        Ok(Head { header, hash })
    }

    /// Checks a file's hash, and that its content is what its header says.
    pub fn check(&mut self, head: &Head) -> Result<(), BadFile> {
        if head.header.kind == FileKind::Records {
            return self.records(head, |_| ControlFlow::Continue(())).map(|_| ());
        }
        self.founding(head).map(|_| ())
    }

    /// Visits the records of a file of records, until `visit` breaks off.
    pub fn records(
        &mut self,
        head: &Head,
        mut visit: impl FnMut(&LogRecord) -> ControlFlow<()>,
    ) -> Result<ControlFlow<()>, BadFile> {
        let Header { number, after, last, body_bytes, .. } = head.header;
        let invalid = || bad(number, "its hash is right, but its records are invalid");
        let body = self.bytes(head, body_bytes)?;
        let mut hash = A::Hash::default();
        hash.put(head.header.as_bytes());
        hash.put(&body);
        compare(head, hash.finish())?;
        let mut rest = &body[..];
        let mut raw = Vec::new();
        let mut reached = after;
        while !rest.is_empty() {
            rest = take_chunk(&mut self.codec, rest, &mut raw).ok_or_else(invalid)?;
            for bytes in raw.chunks(head.header.record_bytes()) {
                let record = LogRecord::from_stored(bytes).ok_or_else(invalid)?;
                reached = Index(reached.0.wrapping_add(1));
                if record.stamp.index != reached {
                    return Err(invalid());
                }
                if visit(&record).is_break() {
                    return Ok(ControlFlow::Break(()));
                }
            }
        }
        if reached == last.index { Ok(ControlFlow::Continue(())) } else { Err(invalid()) }
    }

    /// Reads the initial instruments and conventions from a snapshot or gap file. Checks its hash.
    pub fn founding(&mut self, head: &Head) -> Result<Founding, BadFile> {
        let Header { number, body_bytes, .. } = head.header;
        let mut hash = A::Hash::default();
        let mut piece = vec![0; CHUNK_BYTES];
        hash.put(head.header.as_bytes());
        for at in (0..body_bytes).step_by(CHUNK_BYTES) {
            let piece = &mut piece[..(body_bytes - at).min(CHUNK_BYTES as u64) as usize];
            self.read(number, HEADER_BYTES as u64 + at, piece)?;
            hash.put(piece);
        }
        compare(head, hash.finish())?;
        let founding_bytes = self.founding_bytes(head)?;
        let chunk = self.bytes(head, founding_bytes)?;
        let mut raw = Vec::new();
        let founding = take_chunk(&mut self.codec, &chunk, &mut raw).and(Founding::parse(&raw));
        founding.ok_or_else(|| bad(number, "its hash is right, but its instruments are invalid"))
    }

    /// Restores a file's snapshot into a new machine, which was made from the file's
    /// [`Reader::founding`].
    pub fn restore<M: OrderMachine>(
        &mut self,
        head: &Head,
        given: &Given,
        machine: &mut Sessioned<M>,
    ) -> Result<(), BadFile> {
        let Header { number, snapshot, body_bytes, .. } = head.header;
        if snapshot.index == Index(0) {
            return Ok(());
        }
        let begins = HEADER_BYTES as u64 + self.founding_bytes(head)?;
        let ends = HEADER_BYTES as u64 + body_bytes;
        let mut inner = Embedded { files: &mut self.files, number, begins, ends };
        snapshot::restore(&mut inner, &mut self.codec, snapshot.index, given, machine, &NoTime)
            .map(|_| ())
            .map_err(|why| bad(number, format_args!("its snapshot: {why}")))
    }

    fn founding_bytes(&mut self, head: &Head) -> Result<u64, BadFile> {
        let mut lengths = [0_u32; 2];
        self.read(head.header.number, HEADER_BYTES as u64, lengths.as_mut_bytes())?;
        Ok(size_of_val(&lengths) as u64 + u64::from(lengths[1]))
    }

    /// The first bytes of a file's body.
    fn bytes(&mut self, Head { header, .. }: &Head, count: u64) -> Result<Vec<u8>, BadFile> {
        if count > header.body_bytes.min(BODY_BYTES_MAX) {
            return Err(bad(header.number, "it states a length that no archive has"));
        }
        let mut bytes = vec![0; count as usize];
        self.read(header.number, HEADER_BYTES as u64, &mut bytes).map(|_| bytes)
    }

    fn read(&mut self, number: u64, at: u64, into: &mut [u8]) -> Result<usize, BadFile> {
        self.files.read(number, at, into).map_err(|fault| match fault.kind {
            StoreFaultKind::Missing => BadFile { is_missing: true, ..bad(number, "it is missing") },
            _ => bad(number, fault),
        })
    }
}

fn compare(head: &Head, found: Hash) -> Result<(), BadFile> {
    let what = "its content does not match its hash: it is damaged, or was edited";
    if found == head.hash { Ok(()) } else { Err(bad(head.header.number, what)) }
}

/// Presents the snapshot inside an archive file as a read-only [`FileStore`] with one file.
struct Embedded<'a, A> {
    files: &'a mut A,
    number: u64,
    begins: u64,
    ends: u64,
}

fn read_only<T>() -> Result<T, StoreFault> {
    Err(StoreFault { kind: StoreFaultKind::Denied, facts: "an archive never changes".into() })
}

impl<A: ArchiveFiles> FileStore for Embedded<'_, A> {
    fn read(&mut self, _: FileName, at: u64, into: &mut [u8]) -> Result<usize, StoreFault> {
        let at = self.begins.saturating_add(at);
        let count = self.ends.saturating_sub(at).min(into.len() as u64) as usize;
        self.files.read(self.number, at, &mut into[..count])
    }

    fn list(&mut self) -> Result<Vec<FileInfo>, StoreFault> {
        Ok(Vec::new())
    }

    fn create(&mut self, _: FileName) -> Result<(), StoreFault> {
        read_only()
    }

    fn append(&mut self, _: FileName, _: &[u8]) -> Result<(), StoreFault> {
        read_only()
    }

    fn sync(&mut self, _: FileName) -> Result<(), StoreFault> {
        read_only()
    }

    fn rename(&mut self, _: FileName, _: FileName) -> Result<(), StoreFault> {
        read_only()
    }

    fn remove(&mut self, _: FileName) -> Result<(), StoreFault> {
        read_only()
    }

    fn sync_directory(&mut self) -> Result<(), StoreFault> {
        read_only()
    }
}
