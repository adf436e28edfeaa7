//! The fast path of an unfilled quote that moves to a price at which it does not trade.
//!
//! Invariants: those of matching/fast_path.rs. The general path is a replace (replace.rs).
//! Not here: which side of an entry is a replace (quotes/entry.rs).

use crate::book::{Book, Step};
use crate::reports::Emit;
use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::orders::Slot;
use gavel_contract::Outbox;
use gavel_types::limits::BURST;
use gavel_types::{Qty, ReplaceOrder};

impl Book {
    /// True if a symbol has no work, and a quote that does not trade can cause none.
    pub(crate) fn has_fast_path_for_quotes(&self, book: BookIndex) -> bool {
        self.activity.has_fast_path()
            && self.activity.is_idle()
            && self.timers.due() > self.now
            && self.books[book.index()].is_quiet()
            && self.replaces_quotes()
    }

    /// Moves a quote. Returns `None`, with nothing changed, if the general path is needed.
    pub(crate) fn move_quote_fast(
        &mut self,
        slot: Slot,
        asked: &ReplaceOrder,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Option<Step> {
        let old = *self.orders.order(slot);
        let book = &self.books[old.book.index()];
        let moves = old.leaves == old.qty
            && asked.qty != Qty(0)
            && asked.price != old.price
            && self.is_roomy(book.side(old.side))
            && emit.has_room(BURST);
        if !moves {
            return None;
        }
        let ticks = book.legal(asked.qty, asked.price)?;
        let is_out_of_range = book.has_range && book.is_beyond_ranges(old.side, asked.price);
        if book.other(old.side).reaches(ticks) || is_out_of_range {
            return None;
        }
        let is_funded = self.is_funded(old.book);
        if self.risk.is_armed || is_funded {
            self.admit_move(slot, asked, asked.qty, is_funded)?;
        }
        self.discharge(slot);
        let leaves = self.take_out_replaced::<true>(slot, asked, emit);
        Some(self.rest_fast(slot, (old.book, old.side, ticks), leaves, emit))
    }
}
