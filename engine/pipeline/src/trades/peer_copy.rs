//! Copies stored trades between members, and checks them on the disk.
//!
//! Inputs -> outputs: one store's [`Hole`]s -> another's chunks, newest first -> the first's files.
//! Invariants: a chunk is taken only if it lies in a hole. Members cut chunks at different places,
//! so the giver cuts its own to fit.
//! Limits: [`HOLES_MAX`].
//! Not here: whom to ask, and when (shadow/missing_history_peer_search.rs).

use super::chunk_format::{CHUNK_ROWS, HEAD_BYTES, Head, StorePosition};
use super::read::{ChunkAt, Hole};
use super::store::TradeStore;
use super::{Cursor, Trade};
use crate::store_chunk_files::{self, Unread};
use alloc::vec::Vec;
use gavel_contract::{Codec, FileName, FileStore};
use gavel_types::{Index, planted};

/// Most holes in one request.
const HOLES_MAX: usize = 4_096;

impl Hole {
    /// The part of the hole that lies between two marks, if any does.
    fn within(&self, from: StorePosition, to: StorePosition) -> Option<Self> {
        let from = if from.cursor() > self.from.cursor() { from } else { self.from };
        let to = if to.cursor() < self.to.cursor() { to } else { self.to };
        (from.cursor() < to.cursor()).then_some(Self { from, to })
    }
}

impl TradeStore {
    /// The holes that the size bound does not explain, newest first.
    pub(crate) fn wants(&self) -> Vec<Hole> {
        let after = self.stored.evicted().map_or(Cursor::START, |gap| gap.to);
        self.stored.holes(after).into_iter().rev().take(HOLES_MAX).collect()
    }

    /// About `bytes_max` of chunks for these holes, none of which may end after this store's last
    /// record. `None` if the disk refuses reads or writes at present.
    pub(crate) fn give(
        &mut self,
        holes: &[Hole],
        bytes_max: usize,
        files: &mut impl FileStore,
        codec: &mut impl Codec,
    ) -> Option<Vec<u8>> {
        let mut given = Vec::new();
        let runs = self.stored.runs.clone();
        for hole in holes {
            if let Some(part) = hole.within(self.stored.gathered_from, hole.to) {
                given.extend(self.cut(&part, self.stored.gathered.clone(), codec)?);
            }
            let earlier = runs.partition_point(|run| run[0].head.from.cursor() < hole.to.cursor());
            let back = runs[..earlier].iter().flat_map(|run| run.iter()).rev();
            for chunk in back.take_while(|it| it.head.to.cursor() > hole.from.cursor()) {
                if given.len() >= bytes_max {
                    return Some(given);
                }
                let head = &chunk.head;
                let Some(part) = hole.within(head.from, head.to) else { continue };
                match self.load(chunk, files) {
                    Ok(whole) if (part.from, part.to) == (head.from, head.to) => {
                        given.extend(whole)
                    }
                    Ok(whole) => {
                        let rows = head.unpack(&whole[HEAD_BYTES..], codec)?;
                        given.extend(self.cut(&part, rows, codec)?);
                    }
                    Err(Unread::Damaged(_)) => {}
                    Err(Unread::Unavailable) => return None,
                }
            }
        }
        Some(given)
    }

    /// Makes a chunk of the rows in `part`; `None` if they are too many.
    fn cut(&self, part: &Hole, mut rows: Vec<Trade>, codec: &mut impl Codec) -> Option<Vec<u8>> {
        rows.retain(|row| part.from.cursor() < row.cursor() && row.cursor() <= part.to.cursor());
        if planted!(self, FetchLosesTrade) {
            rows.pop();
        }
        let mut head = Head::of(part.from, &rows);
        head.to = part.to;
        (rows.len() <= CHUNK_ROWS).then(|| head.sealed(&rows, self.packs_deltas, codec).1)
    }

    /// Stores the chunks that another member gave. Returns the bytes of those that were needed;
    /// `None` if one is damaged or cannot be written.
    pub(crate) fn take_given(
        &mut self,
        mut given: &[u8],
        files: &mut impl FileStore,
        codec: &mut impl Codec,
    ) -> Option<u64> {
        let mut taken = 0;
        while !given.is_empty() {
            let (head, whole) = store_chunk_files::take::<Head>(&mut given)?;
            let is_older = head.to.cursor() <= self.stored.gathered_from.cursor();
            if !is_older || self.stored.overlapping(&head).is_some() {
                continue;
            }
            if head.busts > 0 {
                self.stored.note_busts(&head.unpack(&whole[HEAD_BYTES..], codec)?);
            }
            // A file holds consecutive chunks, so that eviction leaves no stray old ones in it.
            let first = self.files.get(&self.inbox.number).and_then(|file| file.first);
            if first.is_some_and(|first| first.cursor() != head.to.cursor()) {
                self.close_inbox(files);
            }
            let offset_bytes = self.inbox.append(whole, files).ok()?;
            let chunk = ChunkAt { head, file: self.inbox.number, offset_bytes };
            self.stored.insert(chunk);
            if self.count(&chunk) {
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
            self.remove_file(number, files);
            self.is_torn = true;
        }
    }

    /// Checks the first chunk after `place`, in the file that now has its file's name.
    pub(crate) fn check(&mut self, place: Cursor, files: &mut impl FileStore) {
        if let Some(chunk) = self.stored.first_after(place) {
            files.uncache(FileName::Trades(chunk.file));
            // The read itself notes any damage.
            let _ = self.load(&chunk, files);
        }
    }

    /// Checks the first chunk after `place` if it ends by the record `until`, and moves `place`
    /// past it. Returns its size; `None` if there is none.
    pub(crate) fn scrub(
        &mut self,
        place: &mut Cursor,
        until: Index,
        files: &mut impl FileStore,
    ) -> Option<u64> {
        let chunk = self.stored.first_after(*place).filter(|it| it.head.to.index <= until)?;
        *place = chunk.head.to.cursor();
        // The read itself notes any damage.
        let _ = self.load(&chunk, files);
        Some(chunk.bytes())
    }
}
