//! The live orders of each session, in the order in which they were entered: all of them, and those
//! of one symbol.
//!
//! Inputs -> outputs: order slots in; a session's first order, the next order, and the number of
//! orders out, each in constant time. Each order's entry time is kept too, to about a second.
//! Invariants: an order is in its session's list exactly while it is live; a replace does not move
//! it in the list.
//! Limits: `sessions_max` lists over `orders_max` slots, fixed at construction.
//! Not here: the orders' fields (orders.rs), their matching priority (levels.rs).
//!
//! The links are stored apart from the orders, because an order already fills its cache line. Five
//! links share a line, so the neighbours' links are cheap to reach.
//!
//! A session's orders in a symbol form a ring through a head of their own, so that entering and
//! ending an order needs no search and no branch. Where all heads would take too much memory, some
//! symbols of one session share a ring.

use crate::orders::Slot;
use crate::symbol::BookIndex;
use alloc::vec;
use alloc::vec::Vec;
use gavel_simd::prefetch;
use gavel_types::{Nanos, SessionSlot};

/// The `before` of an order that is in no list.
const UNLISTED: Slot = Slot(Slot::NIL.0 - 1);

#[derive(Clone, Copy, Debug)]
struct Link {
    before: Slot,
    after: Slot,
    /// The order's entry time, as returned by [`about`].
    entered: u32,
}

const _: () = assert!(size_of::<Link>() == 12);

#[derive(Clone, Copy, Debug)]
struct List {
    first: Slot,
    last: Slot,
    count: u32,
}

/// The neighbours of an order, or of a head, in a ring.
#[derive(Clone, Copy, Debug)]
struct Ring {
    before: u32,
    after: u32,
}

/// The heads of rings that are allocated for each order slot, at most. With the default limits,
/// each session has one for each symbol.
const HEADS_PER_ORDER: u64 = 5;

/// A time in units of 2^30 ns (about a second), which fits in four bytes until the year 2116.
#[inline]
pub(crate) const fn about(time: Nanos) -> u32 {
    (time.0 >> 30) as u32
}

/// The lists of all sessions.
#[derive(Debug)]
pub(crate) struct SessionOrders {
    /// By order slot.
    links: Vec<Link>,
    /// By session slot.
    lists: Vec<List>,
    /// By order slot, and behind those each session's heads.
    rings: Vec<Ring>,
    /// A session's number of heads, which is a power of two, less one.
    head_mask: u32,
    /// No session from this slot on has had an order.
    pub(crate) used: u32,
}

impl SessionOrders {
    pub(crate) fn new(orders_max: u32, sessions_max: u32, symbols_max: u32) -> Self {
        let room = HEADS_PER_ORDER * u64::from(orders_max) / u64::from(sessions_max.max(1));
        let heads = symbols_max.next_power_of_two().min(1 << room.clamp(1, 1 << 16).ilog2());
        let unlisted = Link { before: UNLISTED, after: Slot::NIL, entered: 0 };
        let empty = List { first: Slot::NIL, last: Slot::NIL, count: 0 };
        Self {
            links: vec![unlisted; orders_max as usize],
            lists: vec![empty; sessions_max as usize],
            rings: (0..orders_max + sessions_max * heads)
                .map(|at| Ring { before: at, after: at })
                .collect(),
            head_mask: heads - 1,
            used: 0,
        }
    }

    /// Appends an order to its session's list, with its entry time from [`about`].
    ///
    /// # Panics
    /// If the slot is in a list, or there is no such session.
    #[inline(always)]
    pub(crate) fn append(
        &mut self,
        (session, book): (SessionSlot, BookIndex),
        slot: Slot,
        entered: u32,
    ) {
        let head = self.head(session, book);
        let last = core::mem::replace(&mut self.rings[head as usize].before, slot.0);
        self.rings[last as usize].after = slot.0;
        self.rings[slot.index()] = Ring { before: last, after: head };
        let list = &mut self.lists[session.0 as usize];
        let link = &mut self.links[slot.index()];
        assert!(link.before == UNLISTED, "an order is entered once");
        let before = list.last;
        *link = Link { before, after: Slot::NIL, entered };
        match self.links.get_mut(before.index()) {
            Some(link) => link.after = slot,
            None => (list.first, self.used) = (slot, self.used.max(session.0 + 1)),
        }
        list.last = slot;
        list.count += 1;
    }

    /// Removes an order from its session's list.
    ///
    /// # Panics
    /// If it is in no list.
    #[inline(always)]
    pub(crate) fn remove(&mut self, session: SessionSlot, slot: Slot) {
        let list = &mut self.lists[session.0 as usize];
        let link = &mut self.links[slot.index()];
        let Link { before, after, .. } = *link;
        assert!(before != UNLISTED, "only an order that was entered ends");
        (link.before, link.after) = (UNLISTED, Slot::NIL);
        match self.links.get_mut(before.index()) {
            Some(link) => link.after = after,
            None => list.first = after,
        }
        match self.links.get_mut(after.index()) {
            Some(link) => link.before = before,
            None => list.last = before,
        }
        list.count -= 1;
        let Ring { before, after } = self.rings[slot.index()];
        self.rings[before as usize].after = after;
        self.rings[after as usize].before = before;
    }

    #[inline(always)]
    fn head(&self, session: SessionSlot, book: BookIndex) -> u32 {
        self.links.len() as u32 + session.0 * (self.head_mask + 1) + (book.0 & self.head_mask)
    }

    /// The orders of a session in a symbol that follow `kept`, or all of them if that is NIL.
    /// Orders of symbols that share the ring are among them.
    pub(crate) fn in_symbol(
        &self,
        (session, book): (SessionSlot, BookIndex),
        kept: Slot,
    ) -> impl Iterator<Item = Slot> + '_ {
        let from = if kept == Slot::NIL { self.head(session, book) } else { kept.0 };
        let after = |at: &u32| Some(self.rings[*at as usize].after);
        let ring = core::iter::successors(after(&from), after);
        ring.take_while(|at| (*at as usize) < self.links.len()).map(Slot)
    }

    /// The order before this one in the ring of its session and symbol, NIL if there is none.
    pub(crate) fn before_in_symbol(&self, slot: Slot) -> Slot {
        let before = self.rings[slot.index()].before;
        if (before as usize) < self.links.len() { Slot(before) } else { Slot::NIL }
    }

    /// The session's oldest order, NIL if it has none.
    #[inline]
    pub(crate) fn first(&self, session: SessionSlot) -> Slot {
        self.lists[session.0 as usize].first
    }

    /// The order that the same session entered after this one, NIL if there is none.
    #[inline]
    pub(crate) fn after(&self, slot: Slot) -> Slot {
        self.links[slot.index()].after
    }

    /// The orders that the same session entered before and after one, whether it is live or not.
    #[inline]
    pub(crate) fn around(&self, slot: Slot) -> (Slot, Slot) {
        let link = self.links[slot.index()];
        (link.before, link.after)
    }

    /// A live order's entry time, as returned by [`about`].
    pub(crate) fn entered(&self, slot: Slot) -> u32 {
        self.links[slot.index()].entered
    }

    /// Sets the entry time of a restored or imported order.
    pub(crate) fn note_entered(&mut self, slot: Slot, entered: u32) {
        self.links[slot.index()].entered = entered;
    }

    #[inline(always)]
    pub(crate) fn prefetch(&self, slot: Slot) {
        prefetch(&self.links, slot.index());
        prefetch(&self.rings, slot.index());
    }

    /// The order that the same session entered before this one, NIL if there is none.
    pub(crate) fn before(&self, slot: Slot) -> Slot {
        self.links[slot.index()].before
    }

    /// The session's newest order, NIL if it has none.
    pub(crate) fn last(&self, session: SessionSlot) -> Slot {
        self.lists[session.0 as usize].last
    }

    /// Live orders of a session.
    #[inline]
    pub(crate) fn count(&self, session: SessionSlot) -> u32 {
        self.lists[session.0 as usize].count
    }

    /// True if the order is in a list.
    pub(crate) fn has(&self, slot: Slot) -> bool {
        self.links[slot.index()].before != UNLISTED
    }

    /// The number of session slots.
    pub(crate) fn sessions_max(&self) -> u32 {
        self.lists.len() as u32
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        size_of_val(&self.links[..]) + size_of_val(&self.lists[..]) + size_of_val(&self.rings[..])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: SessionSlot = SessionSlot(0);
    const BOOK: BookIndex = BookIndex(0);
    const B: SessionSlot = SessionSlot(1);

    fn view(owners: &SessionOrders, session: SessionSlot) -> Vec<Slot> {
        let some = |slot: Slot| (slot != Slot::NIL).then_some(slot);
        let list: Vec<Slot> =
            core::iter::successors(some(owners.first(session)), |&slot| some(owners.after(slot)))
                .collect();
        assert_eq!(list.len(), owners.count(session) as usize);
        assert_eq!(owners.in_symbol((session, BOOK), Slot::NIL).collect::<Vec<_>>(), list);
        list
    }

    #[test]
    fn orders_leave_from_anywhere_and_the_others_keep_their_places() {
        for gone in (0..4).map(Slot) {
            let mut owners = SessionOrders::new(8, 2, 1);
            for slot in [3, 0, 2, 1].map(Slot) {
                owners.append((A, BOOK), slot, 0);
                owners.append((B, BOOK), Slot(slot.0 + 4), 0);
            }
            owners.remove(A, gone);
            let rest: Vec<Slot> =
                [3, 0, 2, 1].map(Slot).into_iter().filter(|&slot| slot != gone).collect();
            assert_eq!(view(&owners, A), rest);
            assert_eq!(view(&owners, B), [7, 4, 6, 5].map(Slot));
            owners.append((A, BOOK), gone, 0);
            assert_eq!(view(&owners, A), [rest, [gone].into()].concat());
        }
    }

    #[test]
    #[should_panic(expected = "only an order that was entered ends")]
    fn an_order_ends_once() {
        let mut owners = SessionOrders::new(2, 1, 1);
        owners.append((A, BOOK), Slot(1), 0);
        owners.remove(A, Slot(1));
        owners.remove(A, Slot(1));
    }

    #[test]
    #[should_panic(expected = "an order is entered once")]
    fn an_order_is_in_one_list() {
        let mut owners = SessionOrders::new(2, 2, 1);
        owners.append((A, BOOK), Slot(1), 0);
        owners.append((B, BOOK), Slot(1), 0);
    }
}
