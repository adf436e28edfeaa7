//! Reads stored trades on any thread, from a copy of the store's index.
//!
//! Invariants: a copy never changes, and written chunks do not either. A chunk that has been
//! removed or damaged since the copy was made is an error of the read, never an empty answer.

use super::chunk_format::{Filter, HEAD_BYTES, Head, StorePosition};
use super::{Cursor, Trade};
use crate::store_chunk_files::unreadable;
use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use core::ops::RangeInclusive;
use gavel_contract::{Codec, FileName, FileStore};
use gavel_types::{Index, TradingDay, TrdMatchId};
use zerocopy::{FromBytes, Immutable, IntoBytes};

/// Most chunks in a run of the index. A change copies its run if a reader holds it.
const RUN_CHUNKS_MAX: usize = 512;

/// A chunk, and where it is.
#[derive(Clone, Copy, Debug)]
pub(super) struct ChunkAt {
    pub(super) head: Head,
    pub(super) file: u64,
    pub(super) offset_bytes: u64,
}

impl ChunkAt {
    pub(super) fn place(&self) -> (u64, u64) {
        (self.file, self.offset_bytes)
    }

    pub(super) fn bytes(&self) -> u64 {
        HEAD_BYTES as u64 + u64::from(self.head.packed_bytes)
    }
}

/// A [`Gap`] as members tell it to each other.
#[derive(Clone, Copy, Debug, FromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub(crate) struct Hole {
    pub(super) from: StorePosition,
    pub(super) to: StorePosition,
}

const _: () = assert!(size_of::<Hole>() == 64);

/// The store's index and its unwritten *rows* (trades and busts) at one moment.
#[derive(Clone, Debug)]
pub struct StoredTrades {
    /// The chunks, oldest first, in runs that are never empty.
    pub(super) runs: Vec<Arc<Vec<ChunkAt>>>,
    /// True once the store has no room for another file.
    pub(super) is_full: bool,
    /// The start of the oldest chunk that was not evicted, even if it is damaged or lost.
    pub(super) floor: Option<StorePosition>,
    /// The newest rows, which are not written yet, and the position after which they begin.
    pub(super) gathered: Vec<Trade>,
    pub(super) gathered_from: StorePosition,
    /// The busted trades, each with the record of its bust.
    pub(super) busts: Arc<BTreeMap<TrdMatchId, Index>>,
}

/// A part of the sequence of trades and busts that a store lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gap {
    /// The missing rows are after this position, up to and including `to`.
    pub from: Cursor,
    pub to: Cursor,
    /// The ids that the missing trades may have; empty if only busts or transfers are.
    pub ids: RangeInclusive<u64>,
    /// The latest trading day before the gap, and the latest one in it.
    pub days: [TradingDay; 2],
}

impl Gap {
    fn between(from: &StorePosition, to: &StorePosition) -> Self {
        let ids = from.trade.0 + 1..=to.trade.0;
        Self { from: from.cursor(), to: to.cursor(), ids, days: [from.day, to.day] }
    }
}

/// Consecutive rows of a store: a chunk on disk, or the rows that are still in memory.
#[derive(Clone, Copy, Debug)]
pub struct Piece<'a> {
    at: ChunkAt,
    gathered: Option<&'a [Trade]>,
}

impl StoredTrades {
    /// The pieces that have rows after `after`, oldest first.
    pub fn pieces(&self, after: Cursor) -> impl Iterator<Item = Piece<'_>> {
        self.pieces_from(move |head| head.to.cursor() <= after)
    }

    /// The store's pieces, without the leading ones for which `is_before` holds.
    fn pieces_from(
        &self,
        is_before: impl Fn(&Head) -> bool + Copy,
    ) -> impl Iterator<Item = Piece<'_>> {
        let written = self
            .runs
            .iter()
            .flat_map(move |run| &run[run.partition_point(|chunk| is_before(&chunk.head))..]);
        let head = Head::of(self.gathered_from, &self.gathered);
        let at = ChunkAt { head, file: 0, offset_bytes: 0 };
        let newest = (!is_before(&head)).then_some(Piece { at, gathered: Some(&self.gathered) });
        written.map(|at| Piece { at: *at, gathered: None }).chain(newest)
    }

    /// The gaps that end after `after`, oldest first.
    #[must_use]
    pub fn gaps(&self, after: Cursor) -> Vec<Gap> {
        self.holes(after).iter().map(|hole| Gap::between(&hole.from, &hole.to)).collect()
    }

    fn leading_gap(&self) -> Option<Gap> {
        let first = self.runs.first().map_or(self.gathered_from, |run| run[0].head.from);
        (first.cursor() > Cursor::START).then(|| Gap::between(&StorePosition::START, &first))
    }

    /// The part of the gap before the oldest stored trade that the store's size bound explains.
    #[must_use]
    pub fn evicted(&self) -> Option<Gap> {
        let floor = self.floor.filter(|it| self.is_full && it.cursor() > Cursor::START)?;
        Some(Gap::between(&StorePosition::START, &floor))
    }

    /// Where a reader of all kept trades begins. It passes over the gap before the oldest stored
    /// trade only if that gap ends before `today`, and no fetch may fill it.
    #[must_use]
    pub fn kept_from(&self, today: TradingDay, is_fetching: bool) -> Cursor {
        let is_evicted = |gap: &Gap| self.evicted().is_some_and(|it| it.to == gap.to);
        let has_expired = |gap: &Gap| gap.days[1] < today && (is_evicted(gap) || !is_fetching);
        self.leading_gap().filter(has_expired).map_or(Cursor::START, |gap| gap.to)
    }

    pub(super) fn holes(&self, after: Cursor) -> Vec<Hole> {
        let mut holes = Vec::new();
        let mut end = StorePosition::START;
        let mut note = |from: StorePosition, to: StorePosition| {
            holes.extend((to.cursor() > from.cursor().max(after)).then_some(Hole { from, to }));
        };
        for run in &self.runs {
            let skipped = run.partition_point(|chunk| chunk.head.to.cursor() <= after);
            end = run[..skipped].last().map_or(end, |chunk| chunk.head.to);
            for ChunkAt { head, .. } in &run[skipped..] {
                note(end, head.from);
                end = head.to;
            }
        }
        note(end, self.gathered_from);
        holes
    }

    pub(super) fn chunks(&self) -> impl Iterator<Item = &ChunkAt> {
        self.runs.iter().flat_map(|run| run.iter())
    }

    /// The run of the first chunk that ends after `after`, and its position there. If there is no
    /// such chunk, the end of the last run.
    fn seek(&self, after: Cursor) -> Option<(usize, usize)> {
        let is_before = |chunk: &ChunkAt| chunk.head.to.cursor() <= after;
        let run = self.runs.partition_point(|run| run.last().is_some_and(is_before));
        let run = run.min(self.runs.len().checked_sub(1)?);
        Some((run, self.runs[run].partition_point(is_before)))
    }

    pub(super) fn first_after(&self, after: Cursor) -> Option<ChunkAt> {
        let (run, at) = self.seek(after)?;
        self.runs[run].get(at).copied()
    }

    /// A chunk that covers some of what `head` covers.
    pub(super) fn overlapping(&self, head: &Head) -> Option<ChunkAt> {
        self.first_after(head.from.cursor()).filter(|it| it.head.from.cursor() < head.to.cursor())
    }

    /// Adds a chunk that overlaps no other.
    pub(super) fn insert(&mut self, chunk: ChunkAt) {
        let Some((run, at)) = self.seek(chunk.head.from.cursor()) else {
            self.runs.push(Arc::new(vec![chunk]));
            return;
        };
        let chunks = Arc::make_mut(&mut self.runs[run]);
        chunks.insert(at, chunk);
        if chunks.len() == RUN_CHUNKS_MAX {
            let later = chunks.split_off(RUN_CHUNKS_MAX / 2);
            chunks.shrink_to_fit();
            self.runs.insert(run + 1, Arc::new(later));
        }
    }

    pub(super) fn remove(&mut self, matches: impl Fn(&ChunkAt) -> bool) {
        for run in self.runs.iter_mut().filter(|run| run.iter().any(&matches)) {
            Arc::make_mut(run).retain(|chunk| !matches(chunk));
        }
        self.runs.retain(|run| !run.is_empty());
    }

    pub(super) fn note_busts(&mut self, rows: &[Trade]) {
        let busts = rows.iter().filter(|row| row.is_bust).map(|row| (row.id, row.index));
        Arc::make_mut(&mut self.busts).extend(busts);
    }

    /// The record that busted a trade, if one did. It may be too late if the bust's row is lost.
    #[must_use]
    pub fn busted_by(&self, trade: TrdMatchId) -> Option<Index> {
        self.busts.get(&trade).copied()
    }

    /// Finds a trade by its id.
    ///
    /// # Errors
    /// As [`Piece::read`].
    pub fn find(
        &self,
        id: TrdMatchId,
        files: &mut impl FileStore,
        codec: &mut impl Codec,
    ) -> Result<Option<Trade>, String> {
        let Some(piece) = self.pieces_from(|head| head.to.trade < id).next() else {
            return Ok(None);
        };
        Ok(piece
            .read(files, codec)?
            .into_iter()
            .find(|row| row.id == id && !row.is_bust && row.transfer == 0))
    }
}

impl Piece<'_> {
    pub(super) const fn written(at: ChunkAt) -> Self {
        Self { at, gathered: None }
    }

    /// The gap that the loss of this piece would leave.
    #[must_use]
    pub fn extent(&self) -> Gap {
        Gap::between(&self.at.head.from, &self.at.head.to)
    }

    /// False if the piece surely has no row of these days with the symbol and the firm in `wanted`.
    #[must_use]
    pub fn may_have(&self, days: &RangeInclusive<TradingDay>, wanted: &Filter) -> bool {
        let Head { days: [first, last], filter, .. } = &self.at.head;
        first <= days.end() && days.start() <= last && filter.may_have(wanted)
    }

    /// The piece's rows.
    ///
    /// # Errors
    /// The file, the place and the cause, if the chunk cannot be read or is damaged.
    pub fn read(
        &self,
        files: &mut impl FileStore,
        codec: &mut impl Codec,
    ) -> Result<Vec<Trade>, String> {
        if let Some(rows) = self.gathered {
            return Ok(rows.to_vec());
        }
        let ChunkAt { head, file, offset_bytes } = self.at;
        let mut packed = vec![0; head.packed_bytes as usize];
        let name = FileName::Trades(file);
        let is_whole = match files.read(name, offset_bytes + HEAD_BYTES as u64, &mut packed) {
            Ok(0) if !packed.is_empty() => return Err(unreadable(name, None)),
            Ok(bytes) => bytes == packed.len(),
            Err(fault) => return Err(unreadable(name, Some(fault))),
        };
        let rows = head.unpack(&packed, codec).filter(|_| is_whole);
        rows.ok_or_else(|| format!("trade file {file} is damaged after byte {offset_bytes}"))
    }
}
