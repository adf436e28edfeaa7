//! What the stores of reports and of trades share: files of *chunks*, each a head and a body with a
//! checksum each.
//!
//! Limits: [`SEARCH_BYTES`].
//! Not here: what a chunk holds, and which chunks count (each store's index).

use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use gavel_contract::{FileName, FileStore, StoreFault, StoreFaultKind};

/// How far the next head is sought after a damaged one: more than the longest chunk.
pub(crate) const SEARCH_BYTES: u64 = 256 << 10;

/// What a store counts against its bound. Damaged chunks are not in `live_bytes`, so that their
/// copies evict nothing, but with them the files may take no more than twice the bound.
pub(crate) fn counted_bytes(live_bytes: u64, disk_bytes: u64) -> u64 {
    live_bytes.max(disk_bytes.div_ceil(2))
}

pub(crate) trait ChunkHead: Sized {
    const BYTES: usize;

    /// Parses exactly [`Self::BYTES`] bytes; `None` if they are no intact head.
    fn parse(bytes: &[u8]) -> Option<Self>;

    fn body_bytes(&self) -> usize;

    fn body_crc(&self) -> u32;
}

/// Why a chunk was not read.
#[derive(Debug)]
pub(crate) enum Unread {
    Damaged(String),
    /// No file can be read at present, as when the process has too many open.
    Unavailable,
}

fn describe(name: FileName) -> String {
    match name {
        FileName::Reports(n) => format!("report file {n:#x}"),
        FileName::Trades(n) => format!("trade file {n:#x}"),
        _ => unreachable!("only the stores have chunks"),
    }
}

fn damage(name: FileName, offset_bytes: u64) -> String {
    format!("{} is damaged after byte {offset_bytes}", describe(name))
}

pub(crate) fn missing(name: FileName) -> String {
    format!("{} is missing", describe(name))
}

/// Why a read gave nothing: it had this fault, or began past the file's end. The text is the same
/// for all chunks of the file, so that it can be told once.
pub(crate) fn unreadable(name: FileName, fault: Option<StoreFault>) -> String {
    let file = describe(name);
    match fault {
        None => format!("{file} is damaged: it is cut short"),
        Some(fault) if fault.kind == StoreFaultKind::Missing => missing(name),
        Some(fault) => format!("{file} cannot be read: {}", fault.facts),
    }
}

/// The intact heads of a file with their offsets, and what else is in it, if anything.
pub(crate) fn heads<H: ChunkHead>(
    files: &mut impl FileStore,
    name: FileName,
    file_bytes: u64,
) -> (Vec<(u64, H)>, Option<String>) {
    let mut found = Vec::new();
    let mut invalid = None;
    let mut at = 0;
    let mut bytes = vec![0; H::BYTES];
    while at < file_bytes {
        let is_read = files.read(name, at, &mut bytes).is_ok_and(|there| there == H::BYTES);
        let end = |head: &H| at + (H::BYTES + head.body_bytes()) as u64;
        if let Some(head) = H::parse(&bytes).filter(|head| is_read && end(head) <= file_bytes) {
            let next = end(&head);
            found.push((at, head));
            at = next;
            continue;
        }
        invalid = Some(damage(name, at));
        let mut rest = vec![0; SEARCH_BYTES.min(file_bytes - at) as usize];
        let there = files.read(name, at + 1, &mut rest).unwrap_or(0);
        match rest[..there].windows(H::BYTES).position(|bytes| H::parse(bytes).is_some()) {
            Some(skipped) => at += 1 + skipped as u64,
            None => break,
        }
    }
    (found, invalid)
}

/// Takes the first chunk off `bytes`, if it is intact. Returns its head and all of its bytes.
pub(crate) fn take<'a, H: ChunkHead>(bytes: &mut &'a [u8]) -> Option<(H, &'a [u8])> {
    let all: &'a [u8] = bytes;
    let head = H::parse(all.get(..H::BYTES)?)?;
    let (whole, rest) = all.split_at_checked(H::BYTES + head.body_bytes())?;
    if crc32c::crc32c(&whole[H::BYTES..]) != head.body_crc() {
        return None;
    }
    *bytes = rest;
    Some((head, whole))
}

/// Reads and checks a whole chunk. A failed read is tried once more.
pub(crate) fn load<H: ChunkHead>(
    files: &mut impl FileStore,
    (name, offset_bytes): (FileName, u64),
    body_bytes: u32,
) -> Result<(H, Vec<u8>), Unread> {
    let mut whole = vec![0; H::BYTES + body_bytes as usize];
    let read = files.read(name, offset_bytes, &mut whole);
    match read.or_else(|_| files.read(name, offset_bytes, &mut whole)) {
        Ok(0) => Err(Unread::Damaged(unreadable(name, None))),
        Ok(there) => {
            let head = take::<H>(&mut &whole[..there]).map(|(head, _)| head);
            Ok((head.ok_or_else(|| Unread::Damaged(damage(name, offset_bytes)))?, whole))
        }
        Err(_) if files.list().is_err() => Err(Unread::Unavailable),
        Err(fault) => Err(Unread::Damaged(unreadable(name, Some(fault)))),
    }
}

/// Makes all files of reports *former* ones, before another member's snapshot is installed. Their
/// reports may be those of an earlier session with the id of a present one, or of a wrong state.
pub(crate) fn set_reports_aside(files: &mut impl FileStore) -> Result<(), StoreFault> {
    let mut numbers = Vec::new();
    let mut first = FileName::FORMER;
    for file in files.list()? {
        match file.name {
            FileName::Reports(number @ FileName::FORMER..) => first = first.max(number + 1),
            FileName::Reports(number) => numbers.push(number),
            _ => {}
        }
    }
    for (from, to) in numbers.into_iter().zip(first..) {
        files.rename(FileName::Reports(from), FileName::Reports(to))?;
    }
    files.sync_directory()
}

/// The file that takes the chunks fetched from other members.
#[derive(Debug)]
pub(crate) struct Inbox {
    name: fn(u64) -> FileName,
    pub(crate) number: u64,
    /// 0 until the file is begun.
    bytes: u64,
}

impl Inbox {
    pub(crate) fn new(name: fn(u64) -> FileName) -> Self {
        Self { name, number: FileName::FETCHED, bytes: 0 }
    }

    /// Makes sure that no more is written to the file with this number, or to an earlier one.
    pub(crate) fn pass(&mut self, number: u64) {
        if number >= self.number {
            self.number = number.saturating_add(1);
            self.bytes = 0;
        }
    }

    /// Appends a chunk, and returns its offset. After a fault the file must be closed.
    pub(crate) fn append(
        &mut self,
        whole: &[u8],
        files: &mut impl FileStore,
    ) -> Result<u64, StoreFault> {
        let name = (self.name)(self.number);
        let offset_bytes = self.bytes;
        if offset_bytes == 0 {
            files.create(name)?;
        }
        files.append(name, whole)?;
        self.bytes += whole.len() as u64;
        Ok(offset_bytes)
    }

    /// Makes the file durable, and begins another. The error names a file that must be given up.
    pub(crate) fn close(&mut self, files: &mut impl FileStore) -> Result<(), u64> {
        if self.bytes == 0 {
            return Ok(());
        }
        let number = self.number;
        self.pass(number);
        files.sync((self.name)(number)).and_then(|()| files.sync_directory()).map_err(|_| number)
    }
}
