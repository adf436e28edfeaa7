//! The live orders of each session, in the order in which they were entered.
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

use crate::orders::Slot;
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
}

impl SessionOrders {
    pub(crate) fn new(orders_max: u32, sessions_max: u32) -> Self {
        let unlisted = Link { before: UNLISTED, after: Slot::NIL, entered: 0 };
        let empty = List { first: Slot::NIL, last: Slot::NIL, count: 0 };
        Self {
            links: vec![unlisted; orders_max as usize],
            lists: vec![empty; sessions_max as usize],
        }
    }

    /// Appends an order to its session's list, with its entry time from [`about`].
    ///
    /// # Panics
    /// If the slot is in a list, or there is no such session.
    #[inline(always)]
    pub(crate) fn append(&mut self, session: SessionSlot, slot: Slot, entered: u32) {
        let list = &mut self.lists[session.0 as usize];
        let link = &mut self.links[slot.index()];
        assert!(link.before == UNLISTED, "an order is entered once");
        let before = list.last;
        *link = Link { before, after: Slot::NIL, entered };
        match self.links.get_mut(before.index()) {
            Some(link) => link.after = slot,
            None => list.first = slot,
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
        self.links.capacity() * size_of::<Link>() + self.lists.capacity() * size_of::<List>()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: SessionSlot = SessionSlot(0);
    const B: SessionSlot = SessionSlot(1);

    fn view(owners: &SessionOrders, session: SessionSlot) -> Vec<Slot> {
        let some = |slot: Slot| (slot != Slot::NIL).then_some(slot);
        let list: Vec<Slot> =
            core::iter::successors(some(owners.first(session)), |&slot| some(owners.after(slot)))
                .collect();
        assert_eq!(list.len(), owners.count(session) as usize);
        list
    }

    #[test]
    fn orders_leave_from_anywhere_and_the_others_keep_their_places() {
        for gone in (0..4).map(Slot) {
            let mut owners = SessionOrders::new(8, 2);
            for slot in [3, 0, 2, 1].map(Slot) {
                owners.append(A, slot, 0);
                owners.append(B, Slot(slot.0 + 4), 0);
            }
            owners.remove(A, gone);
            let rest: Vec<Slot> =
                [3, 0, 2, 1].map(Slot).into_iter().filter(|&slot| slot != gone).collect();
            assert_eq!(view(&owners, A), rest);
            assert_eq!(view(&owners, B), [7, 4, 6, 5].map(Slot));
            owners.append(A, gone, 0);
            assert_eq!(view(&owners, A), [rest, [gone].into()].concat());
        }
    }

    #[test]
    #[should_panic(expected = "only an order that was entered ends")]
    fn an_order_ends_once() {
        let mut owners = SessionOrders::new(2, 1);
        owners.append(A, Slot(1), 0);
        owners.remove(A, Slot(1));
        owners.remove(A, Slot(1));
    }

    #[test]
    #[should_panic(expected = "an order is entered once")]
    fn an_order_is_in_one_list() {
        let mut owners = SessionOrders::new(2, 2);
        owners.append(A, Slot(1), 0);
        owners.append(B, Slot(1), 0);
    }
}
