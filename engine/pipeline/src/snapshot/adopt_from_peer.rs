//! Adopts a snapshot received from another node.
//!
//! ```text
//! snap-<index>.gvs.part   as received: its header has a position in the *sender's* log
//!   -> checked -> the local log is truncated to it -> restart -> snap-<index>.gvs
//! ```
//!
//! Inputs -> outputs: a received file -> whether it is complete and matches this configuration; a
//! position in this node's log -> the same state under a local header.
//! Invariants: a file gets its final name only when all of it is durable. A crash at any moment
//! leaves either the finished snapshot, or the `.part` file from which adoption is repeated.
//! Limits: [`CHUNK_BYTES`] in memory.
//! Not here: stored reports and trades, which the shadow fetches afterwards.

use super::format::{CHUNK_BYTES, HEADER_BYTES, Header, HeaderBytes, MACHINE_VERSION_1};
use super::read::{BadSnapshot, check_file, header_of};
use crate::config_compatibility::{Difference, Given};
use crate::store_chunk_files;
use alloc::vec;
use gavel_contract::{Codec, FileName, FileStore, StoreFault};
use gavel_journal::LogPoint;
use gavel_types::Index;
use zerocopy::IntoBytes;

/// Verifies a received snapshot's checksums, and that it matches this node's configuration.
///
/// # Errors
/// [`BadSnapshot`].
pub(crate) fn check_received<F: FileStore, C: Codec>(
    files: &mut F,
    codec: &mut C,
    index: Index,
    given: &Given,
) -> Result<Header, BadSnapshot> {
    let header = check_file(files, codec, FileName::SnapshotPart(index), index)?.header;
    let logged = header.configuration;
    let given = given.instruments();
    // A version 1 digest also covers the limits, so it is left for recovery to check.
    if header.machine != MACHINE_VERSION_1 && logged != given {
        let difference = Difference::Configuration { logged, given };
        return Err(BadSnapshot::Configuration { difference });
    }
    Ok(header)
}

/// Installs the received snapshot as the start of this node's log, which continues at `point`.
/// Removes the older snapshots, because the log no longer connects them to this one.
///
/// # Errors
/// [`BadSnapshot`] if the file cannot be read or written.
pub(crate) fn adopt(
    files: &mut impl FileStore,
    index: Index,
    point: &LogPoint,
) -> Result<(), BadSnapshot> {
    let part = FileName::SnapshotPart(index);
    let header = header_of(files, part, index)?;
    // A snapshot holds only committed records, so the commit index is at least its index.
    let point = LogPoint { commit: index.max(point.commit), ..*point };
    let header = Header { point, reports_file: 0, begins_log: true, ..header };
    copy(files, &header).map_err(BadSnapshot::Fault)
}

fn copy(files: &mut impl FileStore, header: &Header) -> Result<(), StoreFault> {
    let index = header.index();
    let part = FileName::SnapshotPart(index);
    let half = FileName::SnapshotHalf(index);
    store_chunk_files::set_reports_aside(files)?;
    files.create(half)?;
    files.append(half, HeaderBytes::of(header).as_bytes())?;
    let mut bytes = vec![0; CHUNK_BYTES];
    let mut at = HEADER_BYTES as u64;
    loop {
        let there = files.read(part, at, &mut bytes)?;
        if there == 0 {
            break;
        }
        files.append(half, &bytes[..there])?;
        at += there as u64;
    }
    files.sync(half)?;
    files.rename(half, FileName::Snapshot(index))?;
    files.sync_directory()?;
    for older in super::list(files)?.into_iter().filter(|older| *older != index) {
        files.remove(FileName::Snapshot(older))?;
    }
    files.remove(part)
}
