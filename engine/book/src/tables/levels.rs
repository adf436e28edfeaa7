//! Price levels: each is a FIFO queue of orders with their total displayed quantity.
//!
//! Inputs -> outputs: slots of orders in; the head of the queue out.
//! Invariants: a level's sum and count are those of its orders; a level with no order is free.
//! Limits: as many levels as orders, since every level holds one: the slab is never full.
//! Not here: which prices there are, and in which order (ladder.rs).

use crate::tables::book_and_ladder_ids::{BIDS, BookIndex, LadderId};
use crate::tables::orders::{Node, Order, Orders, Slot};
use crate::tables::read_count_for_tests::Meter;
use alloc::vec::Vec;
use core::hint::select_unpredictable;
use gavel_simd::prefetch;
use gavel_types::Qty;

/// The index of a level in the slab.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(transparent)]
pub(crate) struct LevelId(pub(crate) u32);

impl LevelId {
    /// Stands for "no level".
    pub(crate) const NIL: Self = Self(u32::MAX);

    #[inline(always)]
    pub(crate) const fn index(self) -> usize {
        self.0 as usize
    }

    /// Decodes the free list link, which a free level stores in `head`.
    #[inline(always)]
    const fn of_link(head: Slot) -> Self {
        Self(head.0)
    }

    #[inline(always)]
    const fn as_link(self) -> Slot {
        Slot(self.0)
    }
}

/// One price level; fills half a cache line.
#[derive(Clone, Copy, Debug)]
#[repr(align(32))]
pub(crate) struct Level {
    /// The price, or stop price, in ticks.
    pub(crate) ticks: u64,
    /// Total displayed quantity of the level's orders.
    pub(crate) qty: Qty,
    /// The order that trades first. In a free level, the link to the next free level.
    pub(crate) head: Slot,
    pub(crate) tail: Slot,
    pub(crate) count: u32,
    pub(crate) ladder: LadderId,
}

const _: () = assert!(size_of::<Level>() == 32);

/// The parts of a level that its displayed quantity does not tell.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Parts {
    /// The total hidden quantity of its icebergs.
    pub(crate) hidden: u64,
    /// How much of the displayed quantity is that of all-or-none orders.
    pub(crate) all_or_none: u64,
}

/// The slab of all levels of the venue.
#[derive(Debug)]
pub(crate) struct Levels {
    nodes: Vec<Level>,
    /// By level; stored apart, because plain orders never touch them.
    parts: Vec<Parts>,
    free: LevelId,
    pub(crate) meter: Meter,
}

impl Levels {
    pub(crate) fn new(orders_max: u32) -> Self {
        let next = |id| if id + 1 == orders_max { LevelId::NIL } else { LevelId(id + 1) };
        let vacant = |id| Level {
            ticks: 0,
            qty: Qty(0),
            head: next(id).as_link(),
            tail: Slot::NIL,
            count: 0,
            ladder: LadderId::of(BookIndex(0), BIDS),
        };
        let nodes: Vec<Level> = (0..orders_max).map(vacant).collect();
        let parts = alloc::vec![Parts::default(); nodes.len()];
        Self {
            free: if nodes.is_empty() { LevelId::NIL } else { LevelId(0) },
            nodes,
            parts,
            meter: Meter::default(),
        }
    }

    #[inline(always)]
    pub(crate) fn prefetch(&self, id: LevelId) {
        prefetch(&self.nodes, id.index().min(self.nodes.len() - 1));
    }

    #[inline]
    pub(crate) fn level(&self, id: LevelId) -> &Level {
        self.meter.read();
        &self.nodes[id.index()]
    }

    pub(crate) fn parts(&self, id: LevelId) -> Parts {
        self.parts[id.index()]
    }

    /// Changes a level's parts by an order's, which were `from` and are `to`.
    pub(crate) fn change_parts(&mut self, id: LevelId, from: Parts, to: Parts) {
        let parts = &mut self.parts[id.index()];
        parts.hidden = parts.hidden - from.hidden + to.hidden;
        parts.all_or_none = parts.all_or_none - from.all_or_none + to.all_or_none;
    }

    /// Allocates an empty level at a price.
    #[inline(always)]
    pub(crate) fn take(&mut self, ladder: LadderId, ticks: u64) -> LevelId {
        let id = self.free;
        let level = self.nodes.get_mut(id.index()).expect("there are no more levels than orders");
        self.free = LevelId::of_link(level.head);
        *level = Level { ticks, qty: Qty(0), head: Slot::NIL, tail: Slot::NIL, count: 0, ladder };
        id
    }

    /// Gives a level other ticks, and returns those that it had.
    pub(crate) fn replace_ticks(&mut self, id: LevelId, ticks: u64) -> u64 {
        core::mem::replace(&mut self.nodes[id.index()].ticks, ticks)
    }

    /// Frees an empty level and returns its last contents.
    #[inline(always)]
    pub(crate) fn release(&mut self, id: LevelId) -> Level {
        let level = &mut self.nodes[id.index()];
        assert!(level.count == 0 && level.qty == Qty(0), "only an empty level is given back");
        let gone = *level;
        level.head = self.free.as_link();
        self.free = id;
        gone
    }

    /// Puts an order at the end of a level's queue.
    #[inline]
    pub(crate) fn append(&mut self, orders: &mut Orders, id: LevelId, slot: Slot) {
        let level = &mut self.nodes[id.index()];
        let node = orders.node_mut(slot);
        assert!(node.level == LevelId::NIL, "an order rests at one level");
        node.level = id;
        node.prev = level.tail;
        node.next = Slot::NIL;
        level.qty.0 += node.order.leaves.0;
        level.count += 1;
        if level.tail == Slot::NIL {
            level.head = slot;
        } else {
            orders.node_mut(level.tail).next = slot;
        }
        level.tail = slot;
    }

    /// Appends an order to a level and returns the previous tail, NIL if there was none. The caller
    /// must link the two orders.
    #[inline(always)]
    pub(crate) fn push(&mut self, id: LevelId, slot: Slot, qty: Qty) -> Slot {
        let level = &mut self.nodes[id.index()];
        let before = level.tail;
        level.tail = slot;
        level.qty.0 += qty.0;
        level.count += 1;
        if before == Slot::NIL {
            level.head = slot;
        }
        before
    }

    /// Removes an order from its queue and clears its links. Returns the order, its level, and
    /// whether the level is now empty and must be released.
    #[inline]
    pub(crate) fn unlink(&mut self, orders: &mut Orders, slot: Slot) -> (Order, LevelId, bool) {
        let order = *orders.order(slot);
        let (id, is_empty) = self.take_out(orders, slot, order.leaves);
        let node = orders.node_mut(slot);
        node.level = LevelId::NIL;
        node.prev = Slot::NIL;
        node.next = Slot::NIL;
        (order, id, is_empty)
    }

    /// Unlinks an order, and subtracts the given quantity from its level's total. The order's own
    /// links stay stale. The caller ends or requeues it, and releases the level if it is empty now.
    #[inline(always)]
    pub(crate) fn take_out(
        &mut self,
        orders: &mut Orders,
        slot: Slot,
        qty: Qty,
    ) -> (LevelId, bool) {
        let Node { level: id, prev, next, .. } = *orders.node(slot);
        let level = self.nodes.get_mut(id.index()).expect("only a resting order is taken out");
        level.qty.0 -= qty.0;
        level.count -= 1;
        if prev.0 & next.0 == Slot::NIL.0 {
            return (id, true);
        }
        // Branch-free: at either end of the queue, write to the removed order instead of the
        // missing neighbour.
        let is_first = prev == Slot::NIL;
        let is_last = next == Slot::NIL;
        level.head = select_unpredictable(is_first, next, level.head);
        level.tail = select_unpredictable(is_last, prev, level.tail);
        orders.node_mut(select_unpredictable(is_first, slot, prev)).next = next;
        orders.node_mut(select_unpredictable(is_last, slot, next)).prev = prev;
        (id, false)
    }

    /// Decreases a level's displayed quantity.
    #[inline]
    pub(crate) fn shrink(&mut self, id: LevelId, by: Qty) {
        self.nodes[id.index()].qty.0 -= by.0;
    }

    /// Increases a level's displayed quantity.
    #[inline]
    pub(crate) fn swell(&mut self, id: LevelId, by: Qty) {
        self.nodes[id.index()].qty.0 += by.0;
    }

    /// Moves an order to the end of its queue.
    pub(crate) fn requeue(&mut self, orders: &mut Orders, id: LevelId, slot: Slot) {
        let level = &mut self.nodes[id.index()];
        let tail = level.tail;
        let node = *orders.node(slot);
        if tail == slot {
            return;
        }
        if node.prev == Slot::NIL {
            level.head = node.next;
        } else {
            orders.node_mut(node.prev).next = node.next;
        }
        orders.node_mut(node.next).prev = node.prev;
        orders.node_mut(tail).next = slot;
        let node = orders.node_mut(slot);
        node.prev = tail;
        node.next = Slot::NIL;
        level.tail = slot;
    }

    /// Slots of a level's orders, first in first out.
    pub(crate) fn queue<'a>(
        &self,
        orders: &'a Orders,
        id: LevelId,
    ) -> impl Iterator<Item = Slot> + 'a + use<'a> {
        let some = |slot: Slot| (slot != Slot::NIL).then_some(slot);
        core::iter::successors(some(self.level(id).head), move |&slot| some(orders.node(slot).next))
    }

    /// The number of free levels.
    pub(crate) fn free_count(&self) -> usize {
        let some = |id: LevelId| (id != LevelId::NIL).then_some(id);
        core::iter::successors(some(self.free), |&id| some(LevelId::of_link(self.level(id).head)))
            .count()
    }

    pub(crate) fn capacity(&self) -> usize {
        self.nodes.len()
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        size_of_val(&self.nodes[..]) + size_of_val(&self.parts[..])
    }
}
