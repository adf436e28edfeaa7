//! Copies stored reports between members, and checks them on the disk.
//!
//! Inputs -> outputs: one store's [`Want`]s -> another's chunks, newest first -> the first's files.
//! Invariants: a chunk is taken only if it ends just before its session's oldest report. Members
//! cut chunks at different places, so the giver cuts its own to fit.
//! Limits: [`WANTS_MAX`].
//! Not here: whom to ask, and when (shadow/missing_history_peer_search.rs).

use super::chunk_format::{CHUNK_HEAD_BYTES, Chunk, ChunkBytes, pack, unpack};
use super::{ChunkAt, FILES_IN_BOUND, ReportStore};
use crate::store_chunk_files::{self, Unread};
use alloc::collections::{BTreeSet, BinaryHeap};
use alloc::vec::Vec;
use gavel_contract::{Codec, FileName, FileStore, StoreFaultKind};
use gavel_types::{Index, ReportNo, SessionSlot};
use gavel_wire::frame::split_server;
use gavel_wire::server::{self, ServerMessage};
use zerocopy::{FromBytes, Immutable, IntoBytes};

/// Most sessions in one request, and as many again for which clients wait.
const WANTS_MAX: usize = 4_096;

/// Asks for a session's reports from `from` up to but excluding `until`.
#[derive(Clone, Copy, Debug, FromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub(crate) struct Want {
    uuid: [u8; 16],
    from: u64,
    until: u64,
    /// The record of the asker's report before `from`. It shows whether that report is of this
    /// session, or of an earlier one with the same id.
    pub(crate) before: Index,
    slot: u32,
    /// 1 if a client waits for these reports.
    urgency: u32,
}

const _: () = assert!(size_of::<Want>() == 48);

impl ReportStore {
    /// What the `urgent` sessions lack, and those from slot `first` on. Also returns the first slot
    /// that did not fit.
    pub(crate) fn wants(&self, first: u32, urgent: &BTreeSet<u32>) -> (Vec<Want>, Option<u32>) {
        if !self.may_lack() {
            return (Vec::new(), None);
        }
        let want = |slot: u32| self.want(slot, urgent.contains(&slot));
        let mut others = (first..self.histories.len() as u32).filter_map(want);
        let mut wants: Vec<Want> = others.by_ref().take(WANTS_MAX).collect();
        let next = others.next().map(|want| want.slot);
        let outside =
            urgent.iter().filter(|slot| !(first..next.unwrap_or(u32::MAX)).contains(*slot));
        wants.extend(outside.copied().filter_map(want).take(WANTS_MAX));
        (wants, next)
    }

    /// The newest reports that a session lacks, if any.
    pub(super) fn want(&self, slot: u32, is_urgent: bool) -> Option<Want> {
        let history = self.histories.get(slot as usize).filter(|it| it.lacks_start())?;
        let (from, before) =
            history.stranded.last().map_or((1, Index(0)), |it| (it.end().0, it.last_index));
        let until = history.oldest().0;
        let urgency = u32::from(is_urgent);
        Some(Want { uuid: history.uuid.0, from, until, before, slot, urgency })
    }

    /// About `bytes_max` of wanted chunks that end after the record `horizon` and not after
    /// `as_of`; later ones are of a later session with the same id. `None` if no file can be read.
    pub(crate) fn give(
        &mut self,
        mut wants: Vec<Want>,
        [horizon, as_of]: [Index; 2],
        bytes_max: usize,
        files: &mut impl FileStore,
        codec: &mut impl Codec,
    ) -> Option<Vec<u8>> {
        let mut given = Vec::new();
        let mut queue = BinaryHeap::<(u32, Index, usize)>::new();
        for (at, want) in wants.iter_mut().enumerate() {
            let Some(history) = self.histories.get(want.slot as usize) else { continue };
            if want.before
                < history.chunks.front().map_or(history.gathered_from, |it| it.last_index)
            {
                want.from = 1;
            }
            queue.extend(self.locate(want).map(|(index, _)| (want.urgency, index, at)));
        }
        while given.len() < bytes_max
            && let Some((_, index, at)) = queue.pop()
        {
            let want = &mut wants[at];
            let Some((_, nth)) = self.locate(want).filter(|_| index > horizon) else { continue };
            let fitted = match self.fit(want, nth, files, codec) {
                Ok(fitted) => fitted,
                Err(Unread::Damaged(_)) => None,
                Err(Unread::Unavailable) => return None,
            };
            let Some((chunk, whole)) = fitted else { continue };
            if horizon < chunk.last_index && chunk.last_index <= as_of {
                given.extend_from_slice(&whole);
                want.until = chunk.first.0;
                queue.extend(self.locate(want).map(|(index, _)| (want.urgency, index, at)));
            }
        }
        Some(given)
    }

    /// The last record and the position of the chunk with the newest wanted report. The position
    /// after the last chunk stands for the reports in memory.
    fn locate(&self, want: &Want) -> Option<(Index, usize)> {
        let history = self.histories.get(want.slot as usize).filter(|it| it.uuid.0 == want.uuid)?;
        let nth = history.chunks.partition_point(|chunk| chunk.end().0 < want.until);
        let index = history.chunks.get(nth).map_or(history.gathered_to, |chunk| chunk.last_index);
        let has_it = history.oldest().0.max(want.from) < want.until && want.until <= history.next.0;
        has_it.then_some((index, nth))
    }

    /// The wanted part of a session's `nth` chunk.
    fn fit(
        &mut self,
        want: &Want,
        nth: usize,
        files: &mut impl FileStore,
        codec: &mut impl Codec,
    ) -> Result<Option<(Chunk, Vec<u8>)>, Unread> {
        let slot = want.slot as usize;
        if nth == self.histories[slot].chunks.len() {
            return Ok(self.cut(want, &self.histories[slot].gathered, codec));
        }
        let (chunk, whole) = self.load(slot, nth, files)?;
        if want.from <= chunk.first.0 && chunk.first.0 + u64::from(chunk.count) == want.until {
            return Ok(Some((chunk, whole)));
        }
        let packing = (chunk.codec, chunk.raw_bytes);
        let mut frames = Vec::new();
        let unpacked = unpack(packing, &whole[CHUNK_HEAD_BYTES..], codec, &mut frames);
        Ok(unpacked.and_then(|()| self.cut(want, &frames, codec)))
    }

    /// Makes a chunk of those frames that are wanted.
    fn cut(
        &self,
        want: &Want,
        mut frames: &[u8],
        codec: &mut impl Codec,
    ) -> Option<(Chunk, Vec<u8>)> {
        let mut raw = Vec::new();
        let mut packed = Vec::new();
        let mut kept = Vec::new();
        while let Some(frame) = split_server(frames).ok()? {
            let ServerMessage::Sequenced(report) = server::decode(&frame).ok()? else {
                return None;
            };
            if (want.from..want.until).contains(&report.number.0) {
                raw.extend_from_slice(&frames[..frame.whole_bytes]);
                kept.push((report.number, report.stamp.index));
            }
            frames = &frames[frame.whole_bytes..];
        }
        let codec = pack(&raw, self.packs_deltas, codec, &mut packed);
        let chunk = Chunk {
            uuid: self.histories[want.slot as usize].uuid,
            slot: SessionSlot(want.slot),
            first: kept.first()?.0,
            count: kept.len() as u32,
            first_index: kept.first()?.1,
            last_index: kept.last()?.1,
            raw_bytes: raw.len() as u32,
            packed_bytes: packed.len() as u32,
            body_crc: crc32c::crc32c(&packed),
            codec,
        };
        Some((chunk, [ChunkBytes::of(&chunk).as_bytes(), &packed].concat()))
    }

    /// Reads and checks a session's `nth` chunk, and gives it up if it is damaged.
    fn load(
        &mut self,
        slot: usize,
        nth: usize,
        files: &mut impl FileStore,
    ) -> Result<(Chunk, Vec<u8>), Unread> {
        let at = self.histories[slot].chunks[nth];
        if let Some(waiting) = self.waiting.get(&at) {
            return Ok(waiting.clone());
        }
        let loaded = store_chunk_files::load(
            files,
            (FileName::Reports(at.file), at.offset_bytes),
            at.packed_bytes,
        );
        if let Err(Unread::Damaged(what)) = &loaded {
            self.damage = Some(what.clone());
            self.lose_chunk(slot, nth);
            // The file may have been deleted or replaced, so nothing more is appended to it.
            if self.is_begun && at.file == self.number {
                self.turn_page();
            }
        }
        loaded
    }

    /// Stores the chunks that another member gave. Returns the bytes of those that were needed;
    /// `None` if one is damaged or cannot be written.
    pub(crate) fn take_given(
        &mut self,
        mut given: &[u8],
        files: &mut impl FileStore,
    ) -> Option<u64> {
        let mut taken = 0;
        while !given.is_empty() {
            let (chunk, whole) = store_chunk_files::take::<Chunk>(&mut given)?;
            let number = self.inbox.number;
            let end = chunk.first.0 + u64::from(chunk.count);
            let history = self.histories.get_mut(chunk.slot.0 as usize);
            let Some(history) = history.filter(|it| it.uuid == chunk.uuid && it.oldest().0 == end)
            else {
                continue;
            };
            let offset_bytes = match self.inbox.append(whole, files) {
                Ok(offset_bytes) => offset_bytes,
                Err(fault) => {
                    if fault.kind == StoreFaultKind::Full {
                        self.drop_former(files);
                    }
                    return None;
                }
            };
            history.chunks.push_front(ChunkAt::of(&chunk, number, offset_bytes));
            history.rejoin();
            self.fetched_until = self.fetched_until.max(chunk.last_index);
            if offset_bytes == 0 {
                let file = self.new_file(number);
                self.files.push_front(file);
            }
            assert!(self.files[0].number == number, "the file being fetched is listed first");
            self.files[0].count(&chunk);
            if self.files[0].weight_bytes >= self.plan.bytes_max / FILES_IN_BOUND {
                self.close_inbox(files);
            }
            taken += whole.len() as u64;
        }
        self.evict(files);
        Some(taken)
    }

    /// Makes the fetched chunks durable.
    pub(crate) fn close_inbox(&mut self, files: &mut impl FileStore) {
        if let Err(number) = self.inbox.close(files) {
            self.lose_file(number, files);
        }
    }

    /// Checks the first chunk from `place` (a slot and a number) on that ends by the record
    /// `until`, and moves `place` past it. Returns its size; `None` if there is none.
    pub(crate) fn scrub(
        &mut self,
        place: &mut (usize, ReportNo),
        until: Index,
        files: &mut impl FileStore,
    ) -> Option<u64> {
        loop {
            let stored = &self.histories.get(place.0)?.chunks;
            let nth = stored.partition_point(|chunk| chunk.end() <= place.1);
            if let Some(chunk) = stored.get(nth).copied().filter(|it| it.last_index <= until) {
                place.1 = chunk.end();
                // The read itself notes any damage.
                let _ = self.load(place.0, nth, files);
                return Some(CHUNK_HEAD_BYTES as u64 + u64::from(chunk.packed_bytes));
            }
            *place = (place.0 + 1, ReportNo(0));
        }
    }
}
