//! Archives the records that a deposed primary truncates, for operators to inspect.
//!
//! ```text
//! orphans/<first index>-<term>.gvo    "GAVELORP", version, count, records, crc32c
//! ```
//!
//! Inputs -> outputs: records -> a file that is durable before they are cut off.
//! Invariants: an archive gets its final name only when it is complete and synced; it is never
//! replayed.
//! Limits: one archive at a time; `RECORDS_MAX` records each.
//! Not here: which records (replication), showing them (`gavel data journal orphans`).

use gavel_contract::{StoreFault, StoreFaultKind, TailArchive};
use gavel_io::atomic_file::{Care, replace};
use gavel_types::LogRecord;
use std::fs::{self, File};
use std::io::{self};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use zerocopy::IntoBytes;

const FOLDER: &str = "orphans";
const MAGIC: &[u8; 8] = b"GAVELORP";
/// The version of a file whose records have 128 bytes, because none has an extension.
const BASE_VERSION: u32 = 1;
/// The version of a file whose records have 136 bytes.
const EXTENDED_VERSION: u32 = 2;

/// Most records in one archive: the most uncommitted records that a leader may have.
pub(crate) const RECORDS_MAX: usize = 65_536;

/// The hot thread's handle to the archive writer. One buffer is passed to the writer thread and
/// back.
#[derive(Debug)]
pub struct OrphanFiles {
    buffer: Option<Vec<LogRecord>>,
    requests: SyncSender<Vec<LogRecord>>,
    done: Receiver<(Vec<LogRecord>, Result<(), StoreFault>)>,
}

/// Starts the thread that writes archives below a data directory.
///
/// # Errors
/// If the system refuses a thread.
pub fn open(directory: &Path) -> io::Result<OrphanFiles> {
    let folder = directory.join(FOLDER);
    let (requests, queue) = sync_channel::<Vec<LogRecord>>(1);
    let (results, done) = sync_channel(1);
    std::thread::Builder::new().name("gavel-orphans".into()).spawn(move || {
        while let Ok(records) = queue.recv() {
            let kept = keep(&folder, &records).map_err(|error| StoreFault {
                kind: StoreFaultKind::Io,
                facts: format!(
                    "keeping a deposed primary's records in {}: {error}",
                    folder.display()
                ),
            });
            if results.send((records, kept)).is_err() {
                return;
            }
            gavel_io::thread_wakeup::ring();
        }
    })?;
    Ok(OrphanFiles { buffer: Some(Vec::with_capacity(RECORDS_MAX)), requests, done })
}

fn keep(folder: &Path, records: &[LogRecord]) -> io::Result<()> {
    let Some(first) = records.first() else { return Ok(()) };
    if !folder.is_dir() {
        fs::create_dir(folder)?;
        if let Some(parent) = folder.parent() {
            File::open(parent)?.sync_all()?;
        }
    }
    let name = format!("{:016x}-{:x}", first.stamp.index.0, first.stamp.term.0);
    let is_extended = records.iter().any(LogRecord::is_extended);
    let version = if is_extended { EXTENDED_VERSION } else { BASE_VERSION };
    let mut head = [0; 16];
    head[..8].copy_from_slice(MAGIC);
    head[8..12].copy_from_slice(&version.to_le_bytes());
    head[12..].copy_from_slice(&(records.len() as u32).to_le_bytes());
    let mut bytes = head.to_vec();
    for record in records {
        bytes.extend_from_slice(&record.as_bytes()[..LogRecord::stored_bytes(is_extended)]);
    }
    bytes.extend(crc32c::crc32c(&bytes).to_le_bytes());
    replace(&folder.join(format!("{name}.gvo")), &bytes, Care::DurablePrivate)
}

/// The archives of a data directory, each with its records or the reason why it cannot be read.
///
/// # Errors
/// If their folder exists and cannot be listed.
pub fn read(directory: &Path) -> io::Result<Vec<(PathBuf, io::Result<Vec<LogRecord>>)>> {
    let entries = match fs::read_dir(directory.join(FOLDER)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let mut paths = entries.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    paths.retain(|path| path.extension().is_some_and(|ending| ending == "gvo"));
    paths.sort();
    let records = |path: &Path| decode(&fs::read(path)?).map_err(io::Error::other);
    Ok(paths.into_iter().map(|path| (path.clone(), records(&path))).collect())
}

fn decode(bytes: &[u8]) -> Result<Vec<LogRecord>, &'static str> {
    let (checked, crc) = bytes.split_last_chunk::<4>().ok_or("it is cut short")?;
    let (head, body) = checked.split_first_chunk::<16>().ok_or("it is cut short")?;
    if crc32c::crc32c(checked).to_le_bytes() != *crc {
        return Err("its checksum is wrong");
    }
    let is_extended = head[8..12] == EXTENDED_VERSION.to_le_bytes();
    let is_known = is_extended || head[8..12] == BASE_VERSION.to_le_bytes();
    if head[..8] != *MAGIC || !is_known {
        return Err("it has another format");
    }
    let record = |bytes| LogRecord::from_stored(bytes).ok_or("it ends within a record");
    body.chunks(LogRecord::stored_bytes(is_extended)).map(record).collect()
}

impl TailArchive for OrphanFiles {
    fn submit(&mut self, records: &[LogRecord]) {
        assert!(records.len() <= RECORDS_MAX, "a leader's uncommitted records are bounded");
        let mut buffer = self.buffer.take().expect("one archive is written at a time");
        buffer.clear();
        buffer.extend_from_slice(records);
        let taken = self.requests.try_send(buffer);
        assert!(taken.is_ok(), "one archive is written at a time");
    }

    fn poll(&mut self) -> Result<bool, StoreFault> {
        let Ok((buffer, kept)) = self.done.try_recv() else { return Ok(false) };
        self.buffer = Some(buffer);
        kept.map(|()| true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::{Command, Index, Nanos, Stamp, Term};

    #[test]
    fn an_archive_reads_back_and_a_truncated_one_is_refused() {
        let directory = tempfile::tempdir().unwrap();
        let record = |index| LogRecord {
            stamp: Stamp { index: Index(index), term: Term(3), time: Nanos(index) },
            command: Command::tick(),
        };
        let records = [record(7), record(8)];
        let mut files = open(directory.path()).unwrap();
        for _ in 0..2 {
            files.submit(&records);
            while !files.poll().unwrap() {
                std::thread::yield_now();
            }
        }
        let path = directory.path().join("orphans/0000000000000007-3.gvo");
        let bytes = fs::read(path).unwrap();
        assert_eq!(&bytes[..8], MAGIC);
        assert_eq!(bytes[16..16 + 256], [records[0].as_stored(), records[1].as_stored()].concat());
        let crc = crc32c::crc32c(&bytes[..16 + 256]);
        assert_eq!(bytes[16 + 256..], crc.to_le_bytes());
        assert_eq!(read(directory.path()).unwrap().remove(0).1.unwrap(), records);
        assert!((0..bytes.len()).all(|length| decode(&bytes[..length]).is_err()));
    }

    #[test]
    fn an_archive_keeps_receive_times() {
        let directory = tempfile::tempdir().unwrap();
        let records = [0, 5].map(|time| LogRecord {
            stamp: Stamp::default(),
            command: Command { received: Nanos(time), ..Command::tick() },
        });
        keep(&directory.path().join(FOLDER), &records).unwrap();
        assert_eq!(read(directory.path()).unwrap().remove(0).1.unwrap(), records);
    }
}
