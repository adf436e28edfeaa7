//! The live orders that market-maker protection covers: quotes, and orders that have opted in.
//!
//! Invariants: each of them has [`flag::EXTRA`], so it is no plain order for the fast path. It
//! is in the list of its symbol and kind, where the newest comes first.
//! Not here: counting their fills (protection.rs).
//! Source: RULES.md, *Quotes*.

use crate::book::{Book, Step, Task};
use crate::reports::Emit;
use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::orders::{Slot, flag};
use alloc::vec;
use alloc::vec::Vec;
use gavel_contract::Outbox;
use gavel_types::{
    CancelReason, NewOrder, OrderRejectReason, SessionSlot, TradingPhase, VenueLimits, exec_inst,
    planted,
};
use zerocopy::{Immutable, IntoBytes, TryFromBytes};

/// Whether an order is protected, and as what. The values are part of the snapshot format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable)]
#[repr(u8)]
pub(crate) enum Protected {
    No = 0,
    QuoteUntilAuction = 1,
    Quote = 2,
    Order = 3,
}

impl Protected {
    /// The kinds that have lists.
    const LISTED: [Self; 3] = [Self::QuoteUntilAuction, Self::Quote, Self::Order];
    /// The kinds of quotes, in the order in which they are cancelled.
    const QUOTES: [Self; 2] = [Self::QuoteUntilAuction, Self::Quote];

    fn list(self) -> usize {
        self as usize - 1
    }
}

#[derive(Debug)]
pub(crate) struct ProtectedOrders {
    /// By symbol and kind: the newest order, or NIL.
    newest: Vec<[Slot; Protected::LISTED.len()]>,
    /// By session slot: the number of its orders.
    counts: Vec<u32>,
    total: u32,
}

impl ProtectedOrders {
    pub(crate) fn new(limits: &VenueLimits) -> Self {
        Self {
            newest: vec![[Slot::NIL; _]; limits.symbols_max as usize],
            counts: vec![0; limits.sessions_max as usize],
            total: 0,
        }
    }

    /// The number of a session's protected orders, or with [`SessionSlot::NONE`] of all.
    pub(crate) fn count(&self, session: SessionSlot) -> u32 {
        self.counts.get(session.0 as usize).copied().unwrap_or(self.total)
    }

    /// The newest order of the first of these kinds that a symbol has.
    fn first(&self, book: BookIndex, kinds: &[Protected]) -> Option<Slot> {
        let mut newest = kinds.iter().map(|kind| self.newest[book.index()][kind.list()]);
        newest.find(|slot| *slot != Slot::NIL)
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        size_of_val(&self.newest[..]) + size_of_val(&self.counts[..])
    }
}

impl Book {
    #[inline]
    pub(crate) fn protected_as(&self, slot: Slot) -> Protected {
        if self.orders.order(slot).is(flag::EXTRA) {
            self.orders.extra(slot).protected
        } else {
            Protected::No
        }
    }

    #[inline]
    pub(crate) fn is_quote(&self, slot: Slot) -> bool {
        matches!(self.protected_as(slot), Protected::Quote | Protected::QuoteUntilAuction)
    }

    /// Enters an order that has opted in to its account's protection.
    #[cold]
    pub(crate) fn enter_protected(
        &mut self,
        session: SessionSlot,
        asked: &NewOrder,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        if self.protections.is_tripped(asked.account) {
            self.reject(session, asked, OrderRejectReason::Killed, emit);
            return Step::Done;
        }
        let plain = NewOrder { exec_inst: asked.exec_inst & !exec_inst::PROTECTED, ..*asked };
        self.enter_as(session, &plain, Protected::Order, emit)
    }

    /// Makes a protected order the newest of its list.
    pub(crate) fn link_protected(&mut self, slot: Slot) {
        let order = *self.orders.order(slot);
        let list = self.orders.extra(slot).protected.list();
        let older = core::mem::replace(&mut self.protected.newest[order.book.index()][list], slot);
        self.orders.extra_mut(slot).older = older;
        if older != Slot::NIL {
            self.orders.extra_mut(older).newer = slot;
        }
        self.protected.counts[order.session.0 as usize] += 1;
        self.protected.total += 1;
    }

    /// Takes a protected order that ends out of its list.
    pub(crate) fn unlink_protected(&mut self, slot: Slot) {
        let order = *self.orders.order(slot);
        let extra = *self.orders.extra(slot);
        match extra.newer {
            Slot::NIL => {
                self.protected.newest[order.book.index()][extra.protected.list()] = extra.older;
            }
            newer => self.orders.extra_mut(newer).older = extra.older,
        }
        if extra.older != Slot::NIL {
            self.orders.extra_mut(extra.older).newer = extra.newer;
        }
        self.protected.counts[order.session.0 as usize] -= 1;
        self.protected.total -= 1;
    }

    /// The next quote that its symbol's phase ends.
    #[inline]
    pub(crate) fn first_stale_quote(&self, book: BookIndex) -> Option<Slot> {
        if self.protected.total == 0 || self.recovery.of(book).is_on {
            return None;
        }
        let kinds: &[Protected] = match self.books[book.index()].phase {
            TradingPhase::Halt if planted!(self.funds, HaltKeepsQuotes) => &[],
            TradingPhase::Halt => &Protected::QUOTES,
            phase if phase.is_collecting() => &[Protected::QuoteUntilAuction],
            _ => &[],
        };
        self.protected.first(book, kinds)
    }

    /// Notes that an order's price has changed a symbol's phase, which may leave quotes to end.
    pub(crate) fn note_stale_quotes(&mut self, book: BookIndex) {
        if self.first_stale_quote(book).is_some() {
            self.activity.set_busy();
        }
    }

    /// Ends a request that was refused. If its price has halted the symbol, the quotes end next.
    pub(crate) fn finish_refusal(&mut self, book: BookIndex) -> Step {
        match self.first_stale_quote(book) {
            Some(_) => self.continue_with(Task::Work(book)),
            None => Step::Done,
        }
    }

    /// Cancels a symbol's quotes and then freezes it. Nobody can update them during a move.
    pub(crate) fn end_quotes_and_freeze(
        &mut self,
        book: BookIndex,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        while let Some(slot) = self.protected.first(book, &Protected::QUOTES) {
            if !emit.has_room(1) {
                return self.pause(Task::Freeze(book));
            }
            let name = self.orders.order(slot).cl_ord_id;
            self.cancel_resting(slot, CancelReason::Killed, name, emit);
        }
        self.freeze(book)
    }

    /// Checks the lists and the counts against the live orders.
    pub(crate) fn verify_protected(&self) {
        let mut counts = vec![0; self.protected.counts.len()];
        for (book, kind) in self.book_indices().flat_map(|it| Protected::LISTED.map(|k| (it, k))) {
            let mut newer = Slot::NIL;
            let mut slot = self.protected.newest[book.index()][kind.list()];
            while slot != Slot::NIL {
                let order = self.orders.order(slot);
                let extra = self.orders.extra(slot);
                let found = (order.book, extra.protected, extra.newer);
                assert_eq!(found, (book, kind, newer), "a protected order is in its own list");
                let is_older = newer == Slot::NIL || extra.entry < self.orders.extra(newer).entry;
                assert!(is_older, "protected orders are listed newest first");
                counts[order.session.0 as usize] += 1;
                newer = slot;
                slot = extra.older;
            }
        }
        let live = self.orders.live_slots().filter(|it| self.protected_as(*it) != Protected::No);
        let totals = [live.count() as u32, counts.iter().sum()];
        assert_eq!(totals, [self.protected.total; 2], "every protected order is listed");
        assert_eq!(counts, self.protected.counts, "a session's protected orders are counted");
    }
}
