//! Live orders by ExpireTime: a heap for each symbol, and a tournament of the symbols.
//!
//! Inputs -> outputs: order slots with their ExpireTime -> the order that expires first, in the
//! venue or in one symbol.
//! Invariants: orders with equal ExpireTime expire in entry order. Every operation takes
//! logarithmic time, in the worst case too.
//! Limits: `orders_max` timers and `symbols_max` symbols, allocated at construction.
//! Not here: cancelling an expired order (scheduler/order_expiry.rs).
//! Source: leftist trees, Knuth 5.2.3; trees of winners, Knuth 5.4.1.

use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::orders::{Extra, Slot};
use alloc::vec;
use alloc::vec::Vec;
use gavel_types::Nanos;

/// The due time when no order expires.
pub(crate) const NEVER: Nanos = Nanos(u64::MAX);

/// ExpireTime, and the entry number that breaks ties.
type Key = (Nanos, u64);

/// An order's node in its symbol's heap.
#[derive(Clone, Copy, Debug)]
struct Timer {
    key: Key,
    parent: Slot,
    left: Slot,
    right: Slot,
    /// The length of the path down the right children; 0 if the order has no timer.
    rank: u32,
}

const UNSET: Timer =
    Timer { key: (NEVER, u64::MAX), parent: Slot::NIL, left: Slot::NIL, right: Slot::NIL, rank: 0 };

/// The expiry timers of all orders.
#[derive(Debug)]
pub(crate) struct Timers {
    /// By order slot.
    timers: Vec<Timer>,
    /// By symbol: the root of its heap, and whether its timers are suspended.
    heaps: Vec<(Slot, bool)>,
    /// By symbol: the timer that was set last, or NIL.
    newest: Vec<Slot>,
    /// Entry n is the earlier of entries 2n and 2n + 1. The second half has the symbols' roots.
    /// Each has its key, so that a match reads no timer.
    winners: Vec<(Key, Slot)>,
    /// The earliest ExpireTime, cached because every record reads it.
    due: Nanos,
}

impl Timers {
    pub(crate) fn new(orders_max: u32, symbols_max: u32) -> Self {
        let symbols = symbols_max.max(1) as usize;
        Self {
            timers: vec![UNSET; orders_max as usize],
            heaps: vec![(Slot::NIL, false); symbols],
            newest: vec![Slot::NIL; symbols],
            winners: vec![(UNSET.key, Slot::NIL); 2 * symbols],
            due: NEVER,
        }
    }

    /// The earliest ExpireTime, [`NEVER`] if there is none.
    #[inline]
    pub(crate) fn due(&self) -> Nanos {
        self.due
    }

    /// The order that expires first, if its time has come by `now`.
    pub(crate) fn first_due(&self, now: Nanos) -> Option<Slot> {
        Self::if_due(self.winners[1], now)
    }

    /// The order of a symbol that expires first, if its time has come by `now`.
    pub(crate) fn first_due_in(&self, book: BookIndex, now: Nanos) -> Option<Slot> {
        Self::if_due(self.winners[self.heaps.len() + book.index()], now)
    }

    fn if_due(((due, _), slot): (Key, Slot), now: Nanos) -> Option<Slot> {
        (slot != Slot::NIL && due <= now).then_some(slot)
    }

    /// True if the order has a timer.
    pub(crate) fn has(&self, slot: Slot) -> bool {
        self.timer(slot).rank > 0
    }

    /// Adds a timer for an order, using the ExpireTime in its extra fields.
    pub(crate) fn insert(&mut self, book: BookIndex, slot: Slot, extra: &Extra) {
        assert!(!self.has(slot), "an order expires once");
        let key = (extra.expire_time, extra.entry);
        self.timers[slot.index()] = Timer { key, rank: 1, ..UNSET };
        // Timers set in the order of expiry form a chain, where each ends in constant time.
        let newest = core::mem::replace(&mut self.newest[book.index()], slot);
        if self.timer(newest).left == Slot::NIL && self.timer(newest).key < key {
            (self.timers[newest.index()].left, self.timers[slot.index()].parent) = (slot, newest);
            return;
        }
        let root = self.merge(self.heaps[book.index()].0, slot, Slot::NIL);
        self.crown(book, root);
    }

    /// Removes an order's timer.
    pub(crate) fn remove(&mut self, book: BookIndex, slot: Slot) {
        assert!(self.has(slot), "only a timer that was set is removed");
        let Timer { mut parent, left, right, .. } = self.timers[slot.index()];
        self.timers[slot.index()] = UNSET;
        if self.newest[book.index()] == slot {
            self.newest[book.index()] = Slot::NIL;
        }
        let heir = self.merge(left, right, parent);
        let Some(above) = self.timers.get_mut(parent.index()) else {
            return self.crown(book, heir);
        };
        *if above.left == slot { &mut above.left } else { &mut above.right } = heir;
        while parent != Slot::NIL && self.balance(parent) {
            parent = self.timer(parent).parent;
        }
    }

    /// Keeps a symbol's orders from expiring, or lets them expire again.
    pub(crate) fn suspend(&mut self, book: BookIndex, is_suspended: bool) {
        self.heaps[book.index()].1 = is_suspended;
        self.crown(book, self.heaps[book.index()].0);
    }

    fn timer(&self, slot: Slot) -> &Timer {
        self.timers.get(slot.index()).unwrap_or(&UNSET)
    }

    /// Merges two heaps into one below `parent`, and returns its root.
    fn merge(&mut self, one: Slot, other: Slot, parent: Slot) -> Slot {
        let is_first = self.timer(one).key <= self.timer(other).key;
        let (root, later) = if is_first { (one, other) } else { (other, one) };
        if later != Slot::NIL {
            self.timers[root.index()].right = self.merge(self.timer(root).right, later, root);
            self.balance(root);
        }
        self.timers.get_mut(root.index()).into_iter().for_each(|timer| timer.parent = parent);
        root
    }

    /// Puts a node's shorter path on the right. Returns true if its rank has changed.
    fn balance(&mut self, slot: Slot) -> bool {
        let Timer { left, right, rank, .. } = *self.timer(slot);
        let ranks = [left, right].map(|child| self.timer(child).rank);
        let timer = &mut self.timers[slot.index()];
        if ranks[0] < ranks[1] {
            timer.left = right;
            timer.right = left;
        }
        timer.rank = ranks[0].min(ranks[1]) + 1;
        timer.rank != rank
    }

    /// Makes `root` the first timer of a symbol, and replays the tournament above that symbol.
    fn crown(&mut self, book: BookIndex, root: Slot) {
        let mut at = self.heaps.len() + book.index();
        let heap = &mut self.heaps[book.index()];
        heap.0 = root;
        let first = if heap.1 { Slot::NIL } else { root };
        let mut winner = (self.timer(first).key, first);
        while core::mem::replace(&mut self.winners[at], winner) != winner && at > 1 {
            winner = winner.min(self.winners[at ^ 1]);
            at /= 2;
        }
        self.due = self.winners[1].0.0;
    }

    /// Returns the number of timers.
    ///
    /// # Panics
    /// If a heap is out of order, or the cached first time is not the earliest.
    pub(crate) fn verify(&self) -> usize {
        let mut open: Vec<(Slot, Slot)> = self.heaps.iter().map(|it| (it.0, Slot::NIL)).collect();
        let mut count = 0;
        while let Some((slot, parent)) = open.pop() {
            let Some(timer) = self.timers.get(slot.index()) else { continue };
            let left = self.timer(timer.left);
            let right = self.timer(timer.right);
            assert!(timer.parent == parent, "a timer knows its place");
            assert!(timer.key <= left.key.min(right.key), "a heap is in order");
            assert!(left.rank >= right.rank && timer.rank == right.rank + 1, "a heap leans left");
            open.extend([(timer.left, slot), (timer.right, slot)]);
            count += 1;
        }
        let running = self.heaps.iter().filter(|(_, is_suspended)| !is_suspended);
        let first = running.map(|(root, _)| self.timer(*root).key.0).min();
        assert!(self.due == first.unwrap_or(NEVER), "what is due first");
        count
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        size_of_val(&self.timers[..])
            + size_of_val(&self.heaps[..])
            + size_of_val(&self.newest[..])
            + size_of_val(&self.winners[..])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::Random;
    use std::collections::BTreeSet;

    #[test]
    fn the_earliest_timer_is_first_under_random_inserts_and_removes() {
        const SYMBOLS: u32 = 5;
        let mut timers = Timers::new(200, SYMBOLS);
        let mut random = Random::new(1);
        let mut model: BTreeSet<(Nanos, u64, Slot)> = BTreeSet::new();
        let mut suspended = [false; SYMBOLS as usize];
        let book_of = |slot: Slot| BookIndex(slot.0 % SYMBOLS);
        for entry in 1..20_000 {
            let slot = Slot(random.below(200) as u32);
            if random.one_in(50) {
                suspended[book_of(slot).index()] ^= true;
                timers.suspend(book_of(slot), suspended[book_of(slot).index()]);
            } else if timers.has(slot) {
                model.retain(|timer| timer.2 != slot);
                timers.remove(book_of(slot), slot);
            } else {
                let expire_time = Nanos(random.below(16));
                timers.insert(book_of(slot), slot, &Extra { expire_time, entry, ..Extra::NONE });
                model.insert((expire_time, entry, slot));
            }
            assert_eq!(timers.verify(), model.len());
            let now = Nanos(random.below(4));
            let due = model.iter().filter(|it| it.0 <= now && !suspended[book_of(it.2).index()]);
            let mut due = due.map(|timer| timer.2);
            assert_eq!(timers.first_due(now), due.clone().next());
            let in_symbol = due.find(|it| book_of(*it) == book_of(slot));
            assert_eq!(timers.first_due_in(book_of(slot), now), in_symbol);
        }
    }
}
