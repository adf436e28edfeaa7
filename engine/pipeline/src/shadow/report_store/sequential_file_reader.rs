//! Reads a file of stored reports sequentially, for tools.

use super::chunk_format::{CHUNK_HEAD_BYTES, ChunkBytes, unpack};
use alloc::vec::Vec;
use gavel_contract::{Codec, FileName, FileStore};
use gavel_types::SessionSlot;
use gavel_wire::frame::{Frame, split_server};
use gavel_wire::server::{self, Sequenced, ServerMessage};

/// Calls `visit` for each report in file `number`, in order within each session. None if the file
/// cannot be read to its end.
pub fn scan_reports(
    files: &mut impl FileStore,
    codec: &mut impl Codec,
    number: u64,
    visit: &mut impl FnMut(SessionSlot, &Sequenced<'_>, &Frame<'_>),
) -> Option<()> {
    let name = FileName::Reports(number);
    let mut head = [0; CHUNK_HEAD_BYTES];
    let mut packed = Vec::new();
    let mut raw = Vec::new();
    let mut at = 0;
    while let bytes @ 1.. = files.read(name, at, &mut head).ok()? {
        let chunk = ChunkBytes::read(&head[..bytes])?;
        packed.resize(chunk.packed_bytes as usize, 0);
        at += CHUNK_HEAD_BYTES as u64;
        at += files.read(name, at, &mut packed).ok()? as u64;
        if crc32c::crc32c(&packed) != chunk.body_crc {
            return None;
        }
        unpack((chunk.codec, chunk.raw_bytes), &packed, codec, &mut raw)?;
        let mut rest = raw.as_slice();
        while let Some(frame) = split_server(rest).ok()? {
            if let ServerMessage::Sequenced(report) = server::decode(&frame).ok()? {
                visit(chunk.slot, &report, &frame);
            }
            rest = &rest[frame.whole_bytes..];
        }
    }
    Some(())
}
