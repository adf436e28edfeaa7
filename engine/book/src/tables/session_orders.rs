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
//! Each list is a *ring* of links through a *head* of its own, so that entering and ending an order
//! needs no search and no branch. Where all heads would take too much memory, some symbols of one
//! session share a ring. An order fills its cache line already, so its two links are stored here.

use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::orders::Slot;
use alloc::vec;
use alloc::vec::Vec;
use core::hint::cold_path;
use core::mem::replace;
use gavel_simd::prefetch;
use gavel_types::{Nanos, SessionSlot};

/// The neighbours of an order, or of a head, as indices of their links.
#[derive(Clone, Copy, Debug)]
struct Link {
    before: u32,
    after: u32,
}

/// The first link of an order that is in no list.
const UNLISTED: Link = Link { before: u32::MAX, after: u32::MAX };

#[derive(Clone, Copy, Debug)]
struct List {
    /// The head of all the session's orders. The heads of its symbols follow it.
    head: u32,
    count: u32,
}

/// The heads of rings that are allocated for each order slot, at most. With the default limits,
/// each session has one for each symbol.
const HEADS_PER_ORDER: u64 = 5;

/// A time in units of 2^30 ns (about a second), which fits in four bytes until the year 2116.
#[inline]
pub(crate) const fn about(time: Nanos) -> u32 {
    (time.0 >> 30) as u32
}

/// The index of an order's link among its session's orders. The next is its link in its symbol.
#[inline(always)]
const fn link_of(slot: Slot) -> usize {
    2 * slot.index()
}

/// The lists of all sessions.
#[derive(Debug)]
pub(crate) struct SessionOrders {
    /// Two for each order slot, and behind those each session's heads.
    links: Vec<Link>,
    /// By order slot: the entry time, as returned by [`about`].
    entered: Vec<u32>,
    /// By session slot.
    lists: Vec<List>,
    /// A session's number of heads for symbols, which is a power of two, less one.
    head_mask: u32,
    /// No session from this slot on has had an order.
    pub(crate) used: u32,
}

impl SessionOrders {
    pub(crate) fn new(orders_max: u32, sessions_max: u32, symbols_max: u32) -> Self {
        let room = HEADS_PER_ORDER * u64::from(orders_max) / u64::from(sessions_max.max(1));
        let heads = symbols_max.next_power_of_two().min(1 << room.clamp(1, 1 << 16).ilog2());
        let head_of = |session| 2 * orders_max + session * (1 + heads);
        let link = |at| if at < head_of(0) { UNLISTED } else { Link { before: at, after: at } };
        Self {
            links: (0..head_of(sessions_max)).map(link).collect(),
            // A value other than 0 has the pages mapped at the start.
            entered: vec![u32::MAX; orders_max as usize],
            lists: (0..sessions_max).map(|it| List { head: head_of(it), count: 0 }).collect(),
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
        self.entered[slot.index()] = entered;
        let list = &mut self.lists[session.0 as usize];
        if list.count == 0 {
            cold_path();
            self.used = self.used.max(session.0 + 1);
        }
        list.count += 1;
        let head = list.head as usize;
        let at = link_of(slot);
        let links = &mut self.links[..];
        let symbol = (book.0 & self.head_mask) as usize;
        join(links, head + 1 + symbol, at + 1);
        assert!(links[at].before == UNLISTED.before, "an order is entered once");
        join(links, head, at);
    }

    /// Removes an order from its session's list.
    ///
    /// # Panics
    /// If it is in no list.
    #[inline(always)]
    pub(crate) fn remove(&mut self, session: SessionSlot, slot: Slot) {
        let links = &mut self.links[..];
        let at = link_of(slot);
        for Link { before, after } in [links[at + 1], replace(&mut links[at], UNLISTED)] {
            let former = links.get_mut(before as usize);
            former.expect("only an order that was entered ends").after = after;
            links[after as usize].before = before;
        }
        self.lists[session.0 as usize].count -= 1;
    }

    /// The order that a link belongs to; NIL for a head.
    #[inline]
    fn slot_of(&self, link: u32) -> Slot {
        if (link as usize / 2) < self.entered.len() { Slot(link / 2) } else { Slot::NIL }
    }

    #[inline]
    fn head(&self, session: SessionSlot) -> usize {
        self.lists[session.0 as usize].head as usize
    }

    /// The orders of a session in a symbol that follow `kept`, or all of them if that is NIL.
    /// Orders of symbols that share the ring are among them.
    pub(crate) fn in_symbol(
        &self,
        (session, book): (SessionSlot, BookIndex),
        kept: Slot,
    ) -> impl Iterator<Item = Slot> + '_ {
        let from = match kept {
            Slot::NIL => self.head(session) + 1 + (book.0 & self.head_mask) as usize,
            kept => link_of(kept) + 1,
        };
        let after = |at: &u32| Some(self.links[*at as usize].after);
        let ring = core::iter::successors(Some(self.links[from].after), after);
        ring.map(|link| self.slot_of(link)).take_while(|slot| *slot != Slot::NIL)
    }

    /// The order before this one in the ring of its session and symbol, NIL if there is none.
    pub(crate) fn before_in_symbol(&self, slot: Slot) -> Slot {
        self.slot_of(self.links[link_of(slot) + 1].before)
    }

    /// The session's oldest order, NIL if it has none.
    #[inline]
    pub(crate) fn first(&self, session: SessionSlot) -> Slot {
        self.slot_of(self.links[self.head(session)].after)
    }

    /// The order that the same session entered after this one, NIL if there is none.
    #[inline]
    pub(crate) fn after(&self, slot: Slot) -> Slot {
        self.slot_of(self.links[link_of(slot)].after)
    }

    /// A live order's entry time, as returned by [`about`].
    pub(crate) fn entered(&self, slot: Slot) -> u32 {
        self.entered[slot.index()]
    }

    /// Sets the entry time of a restored or imported order.
    pub(crate) fn note_entered(&mut self, slot: Slot, entered: u32) {
        self.entered[slot.index()] = entered;
    }

    #[inline(always)]
    pub(crate) fn prefetch(&self, slot: Slot) {
        prefetch(&self.links, link_of(slot));
    }

    /// Prefetches what changes when an order ends and another takes its slot.
    #[inline(always)]
    pub(crate) fn prefetch_around(&self, slot: Slot) {
        prefetch(&self.entered, slot.index());
        let Link { before, after } = self.links[link_of(slot)];
        if before != UNLISTED.before {
            prefetch(&self.links, before as usize);
            prefetch(&self.links, after as usize);
        }
    }

    /// The order that the same session entered before this one, NIL if there is none.
    pub(crate) fn before(&self, slot: Slot) -> Slot {
        self.slot_of(self.links[link_of(slot)].before)
    }

    /// The session's newest order, NIL if it has none.
    pub(crate) fn last(&self, session: SessionSlot) -> Slot {
        self.slot_of(self.links[self.head(session)].before)
    }

    /// Live orders of a session.
    #[inline]
    pub(crate) fn count(&self, session: SessionSlot) -> u32 {
        self.lists[session.0 as usize].count
    }

    /// True if the order is in a list.
    pub(crate) fn has(&self, slot: Slot) -> bool {
        self.links[link_of(slot)].before != UNLISTED.before
    }

    /// The number of session slots.
    pub(crate) fn sessions_max(&self) -> u32 {
        self.lists.len() as u32
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        size_of_val(&*self.links) + size_of_val(&*self.lists) + size_of_val(&*self.entered)
    }
}

/// Makes the link `at` the last of the ring through `head`.
#[inline(always)]
fn join(links: &mut [Link], head: usize, at: usize) {
    let last = replace(&mut links[head].before, at as u32);
    links[last as usize].after = at as u32;
    links[at] = Link { before: last, after: head as u32 };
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
