//! Snapshots: the state after one record of the log, in a file of its own.
//!
//! ```text
//! | header | chunk | packed bytes | chunk | packed bytes | ... | end |     nothing behind
//!            \ raw and packed length, CRC32C              \ chunks, raw bytes, CRC of the CRCs
//! ```
//!
//! Inputs -> outputs: a machine and its log position -> a file; a file -> that machine, or an
//! error.
//! Invariants: a file gets its final name only when all of it is durable. A state is accepted only
//! if every checksum is right, no bytes are missing or left over, and its digest matches the
//! header. Every length in a file is checked before it is used.
//! Limits: one chunk in memory, raw and compressed, whatever the file's length.
//! Not here: when snapshots are written and which are kept (the shadow), the content of the state
//! (the machine), compression (the codec).

mod adopt_from_peer;
mod format;
mod read;
#[cfg(test)]
mod tests;
mod write;

pub(crate) use adopt_from_peer::{adopt, check_received};
pub use format::{
    CHUNK_BYTES, FORMAT_VERSION, Header, MACHINE_VERSION, MACHINE_VERSION_1, MACHINE_VERSION_2,
};
pub use read::{BadSnapshot, Contents, Read, check, header, restore};
pub(crate) use read::{Progress, check_chunk};
pub(crate) use write::{Written, write};

use alloc::vec::Vec;
use gavel_contract::{BadState, Codec, FileName, FileStore, StoreFault};
use gavel_types::Index;

/// The codec that does not compress.
#[derive(Clone, Copy, Debug, Default)]
pub struct Plain;

impl Codec for Plain {
    fn id(&self) -> u8 {
        0
    }

    fn pack(&mut self, raw: &[u8], into: &mut Vec<u8>) {
        into.clear();
        into.extend_from_slice(raw);
    }

    fn unpack(
        &mut self,
        packed: &[u8],
        raw_bytes: usize,
        into: &mut Vec<u8>,
    ) -> Result<(), BadState> {
        if packed.len() != raw_bytes {
            return Err(BadState::new("packed bytes of another length than they should have"));
        }
        self.pack(packed, into);
        Ok(())
    }
}

/// Lists the snapshots, newest first.
///
/// # Errors
/// [`StoreFault`] if the files cannot be listed.
pub fn list(files: &mut impl FileStore) -> Result<Vec<Index>, StoreFault> {
    let mut found: Vec<Index> = files
        .list()?
        .iter()
        .filter_map(|file| match file.name {
            FileName::Snapshot(index) => Some(index),
            _ => None,
        })
        .collect();
    found.sort_unstable_by(|a, b| b.cmp(a));
    Ok(found)
}
