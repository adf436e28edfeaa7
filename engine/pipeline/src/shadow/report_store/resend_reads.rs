//! Fills egress's pages from the report store.
//!
//! Terms: a *page* is a buffer of reports read back from disk; *envelope stamps* are the term and
//! log progress put on a report when it is sent.

use super::chunk_format::{frame_bytes, unpack};
use super::{ChunkAt, PAGE_BYTES, ReportStore};
use crate::resend_fetch_messages::{Fetch, Flow, Page};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use gavel_contract::{Codec, FileName, FileStore};
use gavel_types::ReportNo;
use gavel_wire::server::Reads;
use gavel_wire::server::{self, RETOLD_GROWTH_MAX, Stamps};

/// The store's result for a [`Fetch`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Found {
    /// The page is filled.
    Filled,
    /// The store does not know the session, or has not reached the requested number.
    Unknown,
    /// The requested reports are gone. Holds the oldest number still stored.
    Gone(ReportNo),
}

impl ReportStore {
    /// Fills the page with whole frames from `fetch.from` on, out of at most one chunk.
    pub(crate) fn fill(
        &mut self,
        fetch: &mut Fetch,
        files: &mut impl FileStore,
        codec: &mut impl Codec,
    ) -> Found {
        assert!(fetch.from < fetch.until, "a fetch is for something");
        let slot = fetch.slot.0 as usize;
        let known = self.histories.get(slot).filter(|history| history.uuid == fetch.uuid);
        let Some(history) = known else { return Found::Unknown };
        if fetch.from >= history.next {
            return Found::Unknown;
        }
        if fetch.from < history.oldest() {
            return Found::Gone(history.oldest());
        }
        let page = &mut fetch.page;
        if fetch.from >= history.gathered_first() {
            page.bytes.clear();
            page.bytes.extend_from_slice(&history.gathered);
            page.first = history.gathered_first();
        } else {
            let at = history.chunks.partition_point(|chunk| chunk.end() <= fetch.from);
            let chunk = history.chunks[at];
            if let Err(why) = self.unpack(&chunk, &mut page.bytes, files, codec) {
                return self.lose_up_to(slot, at, why);
            }
            page.first = chunk.first;
        }
        let resent = fetch.flow == Flow::Resend;
        let encoding = Encoding {
            stamps: fetch.stamps,
            resent,
            reads: fetch.reads,
            reads_receive_times: fetch.reads_receive_times,
        };
        if !page.cut(fetch.from, fetch.until, &encoding, &mut self.packed) {
            return self.lose_up_to(slot, 0, "stored reports are not valid frames".into());
        }
        Found::Filled
    }

    pub(super) fn unpack(
        &mut self,
        chunk: &ChunkAt,
        frames: &mut Vec<u8>,
        files: &mut impl FileStore,
        codec: &mut impl Codec,
    ) -> Result<(), String> {
        let place = || format!("report file {}, byte {}", chunk.file, chunk.offset_bytes);
        let packed_bytes = chunk.packed_bytes as usize;
        self.packed.clear();
        self.packed.resize(packed_bytes, 0);
        let at = chunk.offset_bytes + super::CHUNK_HEAD_BYTES as u64;
        let read = match self.waiting.get(chunk) {
            Some((_, whole)) => {
                self.packed.copy_from_slice(&whole[super::CHUNK_HEAD_BYTES..]);
                Ok(packed_bytes)
            }
            None => files.read(FileName::Reports(chunk.file), at, &mut self.packed),
        };
        let there = read.map_err(|fault| fault.facts)?;
        if there < packed_bytes || crc32c::crc32c(&self.packed) != chunk.body_crc {
            return Err(format!("{}: a chunk of stored reports is damaged", place()));
        }
        unpack((chunk.codec, chunk.raw_bytes), &self.packed, codec, frames)
            .ok_or_else(|| format!("{}: codec {} cannot unpack it", place(), chunk.codec))?;
        assert!(frames.len() <= PAGE_BYTES, "a chunk fits in a page");
        Ok(())
    }

    /// Drops an unreadable chunk and strands all older ones: a history must not have a gap.
    pub(super) fn lose_up_to(&mut self, slot: usize, chunk: usize, why: String) -> Found {
        self.lose_chunk(slot, chunk);
        self.losses += 1;
        self.fault = Some(why);
        Found::Gone(self.histories[slot].oldest())
    }
}

/// How stored frames are rewritten for the receiving client.
struct Encoding {
    stamps: Stamps,
    resent: bool,
    reads: Reads,
    reads_receive_times: bool,
}

impl Page {
    /// Reduces the page to the frames from `from` up to but excluding `until`, as many as fit after
    /// restamping and conversion to the client's schema. On entry `self.first` is the number of the
    /// page's first frame. Returns false if the frames are invalid. `kept` is a scratch buffer.
    fn cut(
        &mut self,
        from: ReportNo,
        until: ReportNo,
        encoding: &Encoding,
        kept: &mut Vec<u8>,
    ) -> bool {
        let mut at = 0;
        let mut number = self.first;
        while number < from {
            let Some(bytes) = frame_bytes(&self.bytes[at..]) else { return false };
            at += bytes;
            number.0 += 1;
        }
        self.first = number;
        // Frames stored by an older version may grow in conversion, so the last ones may not fit.
        kept.clear();
        kept.extend_from_slice(&self.bytes[at..]);
        self.bytes.clear();
        let mut at = 0;
        while number < until && at < kept.len() {
            let Some(bytes) = frame_bytes(&kept[at..]) else { return false };
            let used = self.bytes.len();
            if used + bytes + RETOLD_GROWTH_MAX > PAGE_BYTES && number > from {
                break;
            }
            self.bytes.extend_from_slice(&kept[at..at + bytes]);
            server::restamp(&mut self.bytes[used..], &encoding.stamps, encoding.resent);
            self.bytes.extend_from_slice(&[0; RETOLD_GROWTH_MAX]);
            let length = match encoding.reads_receive_times {
                true => server::retell_with_receive_time(&mut self.bytes[used..]),
                false => server::retell(&mut self.bytes[used..], encoding.reads),
            };
            self.bytes.truncate(used + length);
            at += bytes;
            number.0 += 1;
        }
        self.from_bytes = 0;
        self.to_bytes = self.bytes.len();
        self.end = number;
        number > from
    }
}

#[cfg(feature = "mutate")]
impl Page {
    /// A planted bug: skips the page's first frame without changing `first`.
    pub(in crate::shadow) fn skip_one(&mut self) {
        if self.end.0 - self.first.0 > 1 {
            self.from_bytes += frame_bytes(self.frames()).unwrap_or(0);
        }
    }
}
