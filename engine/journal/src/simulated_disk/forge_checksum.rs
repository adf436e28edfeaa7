//! Makes a torn block pass its checks, to simulate a recovery that wrongly trusts the log's end.
//!
//! Terms: a sector's *stamp* is its first 8 bytes, which name its block.
//! Inputs -> outputs: a torn block's bytes -> the same block with valid stamps and checksums.
//! Not here: decoding the resulting records.

use crate::block::{Damage, strip};
use crate::format::{HEADER_BYTES, Probe, SECTOR_BYTES, SECTOR_ROOM_BYTES, STAMP_BYTES};
use crate::format::{SectorStamp, probe};
use alloc::vec;
use zerocopy::IntoBytes;

/// Rewrites the stamps and checksums of the torn block at the start of `bytes`. False if there is
/// no block, it is not torn, or `bytes` ends before it does.
pub fn heal(bytes: &mut [u8]) -> bool {
    let Probe::Header(mut fields) = probe(bytes) else { return false };
    let Some(block) = bytes.get_mut(..fields.block_bytes()) else { return false };
    let mut room = vec![0; block.len() / SECTOR_BYTES * SECTOR_ROOM_BYTES];
    if !matches!(strip(block, &fields, &mut room), Err(Damage::Torn { .. })) {
        return false;
    }
    let (sectors, _) = block.as_chunks_mut::<SECTOR_BYTES>();
    for (sector, piece) in sectors.iter_mut().zip(room.as_chunks_mut::<SECTOR_ROOM_BYTES>().0) {
        SectorStamp::new(fields.name).put(sector);
        piece.copy_from_slice(&sector[STAMP_BYTES..]);
    }
    let payload = &room[HEADER_BYTES..HEADER_BYTES + fields.payload_bytes as usize];
    fields.payload_crc = crc32c::crc32c(payload);
    block[STAMP_BYTES..STAMP_BYTES + HEADER_BYTES].copy_from_slice(fields.header().as_bytes());
    true
}
