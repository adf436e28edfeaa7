//! Finds symbols and orders in the fast book, and walks them.
//!
//! Invariants: nothing changes.
//! Not here: how they are stored (instrument/symbol_book.rs, tables/orders.rs, tables/levels.rs).

use crate::book::Book;
use crate::tables::book_and_ladder_ids::{BookIndex, LadderIndex, resting, waiting};
use crate::tables::orders::OrderView;
use crate::tables::orders::{Order, Slot, flag};
use alloc::vec::Vec;
use gavel_types::{ClOrdId, OrderId, SessionSlot, SymbolId, TradingPhase};

impl Book {
    /// True if the symbol is defined.
    #[must_use]
    pub fn has_symbol(&self, symbol: SymbolId) -> bool {
        self.book_of(symbol).is_some()
    }

    /// The index of a symbol's book.
    #[inline]
    pub(crate) fn book_of(&self, symbol: SymbolId) -> Option<BookIndex> {
        self.symbol_index.find(symbol)
    }

    /// All books, in the order in which they were defined.
    pub(crate) fn book_indices(&self) -> impl Iterator<Item = BookIndex> + use<> {
        (0..self.books.len() as u32).map(BookIndex)
    }

    /// All books, symbols ascending.
    pub(crate) fn by_symbol(&self) -> Vec<BookIndex> {
        let mut books: Vec<BookIndex> = self.book_indices().collect();
        books.sort_unstable_by_key(|&book| self.books[book.index()].rules.symbol);
        books
    }

    /// Visits a ladder's orders in price-time priority.
    pub(crate) fn for_each_in(
        &self,
        book: BookIndex,
        ladder: LadderIndex,
        mut show: impl FnMut(Slot),
    ) {
        let ladder = &self.books[book.index()].ladders[ladder.index()];
        for id in ladder.levels(&self.pages) {
            self.levels.queue(&self.orders, id).for_each(&mut show);
        }
    }

    /// Visits a symbol's orders: those of its ladders, and then the deferred ones.
    pub(crate) fn for_each_of(&self, book: BookIndex, mut show: impl FnMut(Slot)) {
        LadderIndex::ALL.into_iter().for_each(|ladder| self.for_each_in(book, ladder, &mut show));
        self.deferred(book).for_each(show);
    }

    /// The live order of this session that a cancel or replace names.
    #[inline]
    pub(crate) fn named(
        &self,
        session: SessionSlot,
        order_id: OrderId,
        orig_cl_ord_id: ClOrdId,
    ) -> Option<Slot> {
        if order_id == OrderId(0) {
            return self.cl_ord_ids.find(&self.orders, session, orig_cl_ord_id);
        }
        self.orders.find(order_id).filter(|&slot| self.orders.order(slot).session == session)
    }

    /// An order as reports show it.
    #[inline]
    pub(crate) fn view(&self, slot: Slot) -> OrderView<'_> {
        let order = self.orders.order(slot);
        let symbol = self.books[order.book.index()].rules.symbol;
        OrderView { order, id: self.orders.id(slot), symbol, open: self.orders.open(slot) }
    }

    /// The report view of `order` under the OrderID of `slot`. The order must hide no quantity.
    #[inline]
    pub(crate) fn shown_as<'a>(&self, slot: Slot, order: &'a Order) -> OrderView<'a> {
        let symbol = self.books[order.book.index()].rules.symbol;
        OrderView { order, id: self.orders.id(slot), symbol, open: order.leaves }
    }

    /// The first order of a ladder, NIL if the ladder is empty.
    #[inline]
    pub(crate) fn first_in(&self, book: BookIndex, ladder: LadderIndex) -> Slot {
        let first = self.books[book.index()].ladders[ladder.index()].first();
        first.map_or(Slot::NIL, |level| self.levels.level(level).head)
    }

    /// The next order in priority: behind `slot` in its queue, else the first at the next price.
    /// NIL if there is none.
    #[inline]
    pub(crate) fn following(&self, slot: Slot) -> Slot {
        let node = self.orders.node(slot);
        if node.next != Slot::NIL {
            return node.next;
        }
        let level = self.levels.level(node.level);
        let ladder = &self.books[level.ladder.book().index()].ladders[level.ladder.which().index()];
        let after = ladder.after(&self.pages, level.ticks);
        after.map_or(Slot::NIL, |level| self.levels.level(level).head)
    }

    /// The order that a session entered in a symbol after `kept`, or first if that is NIL. NIL if
    /// there is none.
    pub(crate) fn next_in_symbol(&self, of: (SessionSlot, BookIndex), kept: Slot) -> Slot {
        // The ring may be shared with a symbol of many orders.
        if self.books[of.1.index()].live == 0 {
            return Slot::NIL;
        }
        let mut ring = self.session_orders.in_symbol(of, kept);
        ring.find(|slot| self.orders.order(*slot).book == of.1).unwrap_or(Slot::NIL)
    }

    /// The first order of this ladder or a later one; NIL if there is none.
    pub(crate) fn first_from(&self, book: BookIndex, ladder: Option<LadderIndex>) -> Slot {
        let ladders = core::iter::successors(ladder, |ladder| ladder.next());
        let mut firsts = ladders.map(|ladder| self.first_in(book, ladder));
        firsts.find(|slot| *slot != Slot::NIL).unwrap_or(Slot::NIL)
    }

    /// The next order of the same ladder or a later one; NIL if there is none.
    pub(crate) fn next_of_symbol(&self, slot: Slot) -> Slot {
        match self.following(slot) {
            Slot::NIL => self.first_from(self.orders.order(slot).book, self.ladder_of(slot).next()),
            next => next,
        }
    }

    /// The ladder that an order belongs in.
    #[inline]
    pub(crate) fn ladder_of(&self, slot: Slot) -> LadderIndex {
        let order = self.orders.order(slot);
        if order.is(flag::WAITS) { waiting(order.side) } else { resting(order.side) }
    }

    /// True if the symbol is in continuous trading.
    #[inline]
    pub(crate) fn is_continuous(&self, book: BookIndex) -> bool {
        self.books[book.index()].phase == TradingPhase::Continuous
    }
}
