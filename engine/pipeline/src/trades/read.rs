//! Reads stored trades on any thread, from a copy of the store's index.
//!
//! Invariants: a copy never changes, and written chunks do not either. A chunk that has been
//! removed or damaged since the copy was made is an error of the read, never an empty answer.

use super::chunk::{Filter, HEAD_BYTES, Head, Mark};
use super::{Cursor, Trade};
use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use core::ops::RangeInclusive;
use gavel_contract::{Codec, FileName, FileStore};
use gavel_types::{Index, TradingDay, TrdMatchId};

/// A chunk, and where it is.
#[derive(Clone, Copy, Debug)]
pub(super) struct ChunkAt {
    pub(super) head: Head,
    pub(super) file: u64,
    pub(super) offset_bytes: u64,
}

#[derive(Clone, Debug)]
pub(super) struct StoredFile {
    pub(super) number: u64,
    pub(super) bytes: u64,
    pub(super) chunks: Arc<Vec<ChunkAt>>,
}

/// The store's index and its unwritten *rows* (trades and busts) at one moment.
#[derive(Clone, Debug)]
pub struct StoredTrades {
    /// The index of each file, oldest first.
    pub(super) files: Vec<StoredFile>,
    /// The newest rows, which are not written yet, and the position after which they begin.
    pub(super) gathered: Vec<Trade>,
    pub(super) gathered_from: Mark,
    /// The busted trades, each with the record of its bust.
    pub(super) busts: Arc<BTreeMap<TrdMatchId, Index>>,
}

/// A part of the sequence of trades and busts that a store lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gap {
    /// The missing rows are after this position, up to and including `to`.
    pub from: Cursor,
    pub to: Cursor,
    /// The ids that the missing trades may have; empty if only busts are missing.
    pub ids: RangeInclusive<u64>,
    /// The latest trading day before the gap, and the latest one in it.
    pub days: [TradingDay; 2],
}

impl Gap {
    fn between(from: &Mark, to: &Mark) -> Self {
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
        let written = self.files.iter().flat_map(move |file| {
            &file.chunks[file.chunks.partition_point(|chunk| is_before(&chunk.head))..]
        });
        let head = Head::of(self.gathered_from, &self.gathered);
        let at = ChunkAt { head, file: 0, offset_bytes: 0 };
        let newest = (!is_before(&head)).then_some(Piece { at, gathered: Some(&self.gathered) });
        written.map(|at| Piece { at: *at, gathered: None }).chain(newest)
    }

    /// The gaps that end after `after`, oldest first.
    #[must_use]
    pub fn gaps(&self, after: Cursor) -> Vec<Gap> {
        let (mut gaps, mut end) = (Vec::new(), Mark::START);
        for file in &self.files {
            let skipped = file.chunks.partition_point(|chunk| chunk.head.to.cursor() <= after);
            end = file.chunks[..skipped].last().map_or(end, |chunk| chunk.head.to);
            for ChunkAt { head, .. } in &file.chunks[skipped..] {
                gaps.extend((head.from != end).then(|| Gap::between(&end, &head.from)));
                end = head.to;
            }
        }
        gaps.extend((self.gathered_from != end).then(|| Gap::between(&end, &self.gathered_from)));
        gaps.retain(|gap| gap.to > after);
        gaps
    }

    /// The record that busted a trade, if one did.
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
        Ok(piece.read(files, codec)?.into_iter().find(|row| row.id == id && !row.is_bust))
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
        let read =
            files.read(FileName::Trades(file), offset_bytes + HEAD_BYTES as u64, &mut packed);
        let is_whole = read.map_err(|fault| fault.facts)? == packed.len();
        let rows = head.unpack(&packed, codec).filter(|_| is_whole);
        rows.ok_or_else(|| format!("trade file {file} is damaged after byte {offset_bytes}"))
    }
}
