//! Adopts a snapshot received from another node.
//!
//! ```text
//! snap-<index>.gvs.part   as it came: its header says where *that* node's log goes on
//!   -> checked -> this node's log is truncated behind it -> restart -> snap-<index>.gvs
//! ```
//!
//! Inputs -> outputs: a received file -> whether it is complete and matches this configuration; a
//! position in this node's log -> the same state under a local header.
//! Invariants: a file has its name only when all of it is durable; a crash at any moment leaves
//! either the part, from which the same is done again, or the snapshot.
//! Limits: [`CHUNK_BYTES`] in memory.
//! Not here: stored reports, which are not transferred. A request for older reports is rejected
//! with the oldest available number.

use super::format::{CHUNK_BYTES, HEADER_BYTES, Header, HeaderBytes, MACHINE_VERSION_1};
use super::read::{BadSnapshot, check_file, header_of};
use crate::configuration::{Difference, Given};
use alloc::vec;
use gavel_contract::{Codec, FileName, FileStore, StoreFault};
use gavel_journal::LogPoint;
use gavel_types::Index;
use zerocopy::IntoBytes;

/// Reads what came through, and looks whether this node may have it.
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
    let (logged, given) = (header.configuration, given.instruments());
    // Before states said their limits they were part of the digest: a start looks closer.
    if header.machine != MACHINE_VERSION_1 && logged != given {
        let difference = Difference::Configuration { logged, given };
        return Err(BadSnapshot::Configuration { difference });
    }
    Ok(header)
}

/// Gives this node the snapshot that came: its log goes on at this point, and has nothing before.
/// Older snapshots go: the log does not lead from them to here.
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
    // All that a snapshot holds is committed.
    let point = LogPoint { commit: index.max(point.commit), ..*point };
    let header = Header { point, reports_file: 0, begins_log: true, ..header };
    copy(files, &header).map_err(BadSnapshot::Fault)
}

fn copy(files: &mut impl FileStore, header: &Header) -> Result<(), StoreFault> {
    let index = header.index();
    let (part, half) = (FileName::SnapshotPart(index), FileName::SnapshotHalf(index));
    files.create(half)?;
    files.append(half, HeaderBytes::of(header).as_bytes())?;
    let (mut bytes, mut at) = (vec![0; CHUNK_BYTES], HEADER_BYTES as u64);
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
