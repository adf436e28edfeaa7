//! Live orders: a slab of 64-byte nodes. An order's *handle* is its OrderID, made of its slot and
//! that slot's generation.
//!
//! Inputs -> outputs: orders in, slots out; handles in, slots of live orders out.
//! Invariants: a handle never names two orders; cum_qty = qty - leaves - hidden; slots are taken
//! last freed first (which is part of the machine's rules: OrderIDs are in reports).
//! Limits: `orders_max`, fixed at construction.
//! Not here: queues (levels.rs), ClOrdIDs (cl_ord_ids.rs), the orders of a session
//! (session_orders.rs).

mod generation_skip;
mod restore;

use crate::quotes::protected_orders::Protected;
use crate::tables::account_by_order_slot::AccountTags;
use crate::tables::auction_order_placement::Call;
use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::levels::LevelId;
use crate::tables::read_count_for_tests::Meter;
use alloc::vec;
use alloc::vec::Vec;
use gavel_simd::prefetch;
use gavel_types::{
    Account, ClOrdId, Nanos, NewOrder, OrdStatus, OrderId, Price, Qty, SessionSlot, Side,
    StpInstruction, SymbolId, TimeInForce,
};
use zerocopy::{Immutable, IntoBytes, TryFromBytes};

/// The index of an order in the slab.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, TryFromBytes, IntoBytes, Immutable,
)]
#[repr(transparent)]
pub(crate) struct Slot(pub(crate) u32);

impl Slot {
    /// Stands for "no slot" in links.
    pub(crate) const NIL: Self = Self(u32::MAX);

    #[inline(always)]
    pub(crate) const fn index(self) -> usize {
        self.0 as usize
    }
}

/// The `level` of a node that holds no order.
const VACATED: LevelId = LevelId(LevelId::NIL.0 - 1);

/// The `level` of an order that waits in its symbol's backlog.
pub(crate) const DEFERRED: LevelId = LevelId(LevelId::NIL.0 - 2);

/// The `next` of a slot that is neither live nor free yet, during a restore.
const NOT_FREE: Slot = Slot(Slot::NIL.0 - 1);

/// A slot that reaches this generation is retired: it is never reused.
const GENERATION_END: u32 = u32::MAX;

/// Bits of [`Order::flags`].
pub(crate) mod flag {
    /// The order has non-default fields in [`super::Extra`].
    pub(crate) const EXTRA: u8 = 1;
    /// An untriggered stop order, or an auction order that waits among those.
    pub(crate) const WAITS: u8 = 2;
    /// Has a DisplayQty.
    pub(crate) const ICEBERG: u8 = 4;
    /// The order trades its whole quantity at once or not at all.
    pub(crate) const ALL_OR_NONE: u8 = 8;
    /// Post-only: rejected if it would trade on entry.
    pub(crate) const POST_ONLY: u8 = 16;
    /// Post-only: repriced if it would trade on entry.
    pub(crate) const SLIDES: u8 = 32;
    /// Has an SMPID.
    pub(crate) const SMP_ID: u8 = 64;
    /// The order's account is tracked, because a risk limit or a kill switch was set for it.
    pub(crate) const RISK_TRACKED: u8 = 128;
}

/// The fields that every order has.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Order {
    pub(crate) cl_ord_id: ClOrdId,
    /// [`Price::NULL`] for a market order.
    pub(crate) price: Price,
    /// The total quantity, including the filled part.
    pub(crate) qty: Qty,
    /// The open quantity, excluding the hidden part.
    pub(crate) leaves: Qty,
    pub(crate) session: SessionSlot,
    pub(crate) account: Account,
    pub(crate) book: BookIndex,
    pub(crate) side: Side,
    pub(crate) time_in_force: TimeInForce,
    /// Bits of [`flag`].
    pub(crate) flags: u8,
    pub(crate) stp: StpInstruction,
}

impl Order {
    #[inline]
    pub(crate) fn is(&self, flags: u8) -> bool {
        self.flags & flags != 0
    }

    /// True if the order has no flag that requires the general path.
    #[inline]
    pub(crate) fn is_plain(&self) -> bool {
        self.flags & !flag::RISK_TRACKED == 0
    }

    /// True for an all-or-none order that an aggressor of this quantity passes over.
    #[inline]
    pub(crate) fn is_too_large_for(&self, qty: Qty) -> bool {
        self.is(flag::ALL_OR_NONE) && self.leaves > qty
    }

    /// True if the order's unfilled remainder may rest in the book.
    #[inline]
    pub(crate) fn may_rest(&self) -> bool {
        self.price != Price::NULL
            && !matches!(self.time_in_force, TimeInForce::Ioc | TimeInForce::Fok)
    }
}

/// Rarely used order fields, stored apart so that a plain order fits in one cache line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Extra {
    /// DisplayQty (tag 1138); 0 if the whole order is displayed.
    pub(crate) display: Qty,
    /// The hidden open quantity, in addition to [`Order::leaves`].
    pub(crate) hidden: Qty,
    /// StopPx (tag 99); null if the order was never a stop order.
    pub(crate) stop_px: Price,
    /// ExpireTime (tag 126); 0 if none.
    pub(crate) expire_time: Nanos,
    /// SMPID (tag 2362); 0 if none.
    pub(crate) smp_id: u64,
    /// Entry sequence number: it orders those with equal ExpireTime, and protected ones.
    pub(crate) entry: u64,
    /// The firm to which the order is charged while it is queued
    /// (risk/level_and_position_quotas.rs), if any.
    pub(crate) charged: gavel_types::FirmId,
    pub(crate) call: Call,
    pub(crate) protected: Protected,
    /// A protected order's neighbours in its list (quotes/protected_orders.rs).
    pub(crate) newer: Slot,
    pub(crate) older: Slot,
}

impl Extra {
    pub(crate) const NONE: Self = Self {
        display: Qty(0),
        hidden: Qty(0),
        stop_px: Price::NULL,
        expire_time: Nanos(0),
        smp_id: 0,
        entry: 0,
        charged: gavel_types::FirmId::NONE,
        call: Call::None,
        protected: Protected::No,
        newer: Slot::NIL,
        older: Slot::NIL,
    };
}

/// One cache line: an order and its links.
///
/// ```text
/// | ClOrdID 8 | price 8 | qty 8 | leaves 8 | session 4 | account 4 | book 4 | four codes 4 |
/// | level 4 | prev 4 | next 4 | generation 4 |
/// ```
#[derive(Clone, Copy, Debug)]
#[repr(align(64))]
pub(crate) struct Node {
    pub(crate) order: Order,
    /// The order's level; NIL or DEFERRED if it is at none, VACATED if the slot holds no order.
    pub(crate) level: LevelId,
    pub(crate) prev: Slot,
    /// The next order in the queue. In a free slot, the next free slot.
    pub(crate) next: Slot,
    pub(crate) generation: u32,
}

impl Node {
    #[inline]
    pub(crate) fn is_live(&self) -> bool {
        self.level != VACATED
    }

    /// True if the order is in the queue of a price level.
    #[inline]
    pub(crate) fn is_at_level(&self) -> bool {
        self.level < DEFERRED
    }

    /// True if the order waits in its symbol's backlog.
    #[inline]
    pub(crate) fn is_deferred(&self) -> bool {
        self.level == DEFERRED
    }

    /// Skips generations of a free slot. False if that retires it.
    #[inline]
    fn skip(&mut self, generations: u32) -> bool {
        self.generation = self.generation.saturating_add(generations);
        self.generation < GENERATION_END
    }

    /// True if the slot is never taken again.
    pub(crate) fn is_retired(&self) -> bool {
        self.generation == GENERATION_END
    }
}

const _: () = assert!(size_of::<Node>() == 64);

const VACANT: Order = Order {
    cl_ord_id: ClOrdId(0),
    price: Price(0),
    qty: Qty(0),
    leaves: Qty(0),
    session: SessionSlot::NONE,
    account: Account(0),
    book: BookIndex(0),
    side: Side::Buy,
    time_in_force: TimeInForce::Day,
    flags: 0,
    stp: StpInstruction::Default,
};

/// The OrderID of the order that occupies `slot` in this generation.
#[inline]
pub(crate) fn handle(generation: u32, slot: Slot) -> OrderId {
    OrderId(u64::from(generation) << 32 | u64::from(slot.0))
}

/// The slab of all orders.
#[derive(Debug)]
pub(crate) struct Orders {
    nodes: Vec<Node>,
    extras: Vec<Extra>,
    free: Slot,
    /// The current `orders_max`. Slots from this index on are allocated but not used.
    limit: u32,
    live: u32,
    /// The number of slots ever taken. A slot beyond these skips its generations when it is taken.
    used: u32,
    /// The number of retired slots.
    retired: u32,
    /// The generations that every slot has skipped after restores and failovers.
    skipped: u32,
    /// By slot: the generations that it has yet to skip, because its order was live at a skip.
    owed: Vec<u32>,
    /// A slot that is released below this generation owes nothing and is not retired. It is 0 after
    /// a skip, so that a venue without one pays for no second test.
    plain_below: u32,
    pub(crate) account_tags: AccountTags,
    pub(crate) meter: Meter,
}

impl Orders {
    pub(crate) fn new(orders_max: u32) -> Self {
        assert!(orders_max < NOT_FREE.0, "a slot fits in 32 bits, beside what is no slot");
        let next = |slot| if slot + 1 == orders_max { Slot::NIL } else { Slot(slot + 1) };
        let vacant = |slot| Node {
            order: VACANT,
            level: VACATED,
            prev: Slot::NIL,
            next: next(slot),
            generation: 1,
        };
        let nodes: Vec<Node> = (0..orders_max).map(vacant).collect();
        let extras = vec![Extra::NONE; orders_max as usize];
        let free = if nodes.is_empty() { Slot::NIL } else { Slot(0) };
        Self {
            free,
            limit: orders_max,
            nodes,
            extras,
            live: 0,
            used: 0,
            retired: 0,
            skipped: 0,
            owed: vec![0; orders_max as usize],
            plain_below: GENERATION_END,
            account_tags: AccountTags::new(orders_max),
            meter: Meter::default(),
        }
    }

    /// Sets the maximum number of live orders. Unused slots are taken last and in ascending order,
    /// so the choice of slots does not depend on the capacity beyond the limit.
    pub(crate) fn limit(&mut self, orders_max: u32) {
        assert!(orders_max <= self.capacity(), "there is a slot for every order");
        self.limit = orders_max;
    }

    /// True if no slot can be taken.
    #[inline]
    pub(crate) fn is_full(&self) -> bool {
        self.free.0 >= self.limit
    }

    /// Makes an order live, at no level yet.
    ///
    /// # Panics
    /// If no slot is free. Callers check `is_full` first.
    #[inline(always)]
    pub(crate) fn take(&mut self, order: &Order) -> Slot {
        let slot = self.free;
        self.take_linked(order, LevelId::NIL, Slot::NIL);
        slot
    }

    /// The slot that the next order gets.
    #[inline(always)]
    pub(crate) fn next_slot(&self) -> Slot {
        self.free
    }

    /// Does [`Orders::take`] and [`Orders::link`] in one, and returns the order's handle.
    #[inline(always)]
    pub(crate) fn take_linked(&mut self, order: &Order, level: LevelId, before: Slot) -> OrderId {
        let slot = self.free;
        let nodes = &mut self.nodes[..];
        if let Some(before) = nodes.get_mut(before.index()) {
            before.next = slot;
        }
        let node = nodes.get_mut(slot.index()).expect("room is decided before anything changes");
        if slot.0 >= self.used {
            core::hint::cold_path();
            self.used = slot.0 + 1;
            node.generation += self.skipped;
        }
        self.free = node.next;
        self.live += 1;
        node.order = *order;
        node.level = level;
        node.prev = before;
        node.next = Slot::NIL;
        handle(node.generation, slot)
    }

    /// Links an order as the tail of a level, after `before` (NIL if the level was empty).
    #[inline(always)]
    pub(crate) fn link(&mut self, slot: Slot, level: LevelId, before: Slot) {
        let node = &mut self.nodes[slot.index()];
        node.level = level;
        node.prev = before;
        node.next = Slot::NIL;
        if let Some(before) = self.nodes.get_mut(before.index()) {
            before.next = slot;
        }
    }

    /// Frees an order's slot and returns its OrderID, which is stale from now on.
    ///
    /// # Panics
    /// If the slot holds no live order.
    #[inline(always)]
    pub(crate) fn release(&mut self, slot: Slot) -> OrderId {
        if self.nodes[slot.index()].order.is(flag::EXTRA) {
            self.extras[slot.index()] = Extra::NONE;
        }
        self.release_plain(slot)
    }

    /// Does [`Orders::release`] for an order without [`flag::EXTRA`].
    #[inline(always)]
    pub(crate) fn release_plain(&mut self, slot: Slot) -> OrderId {
        let node = &mut self.nodes[slot.index()];
        assert!(node.is_live(), "an order ends once");
        let id = handle(node.generation, slot);
        node.level = VACATED;
        node.generation += 1;
        self.live -= 1;
        if node.generation >= self.plain_below {
            core::hint::cold_path();
            if !node.skip(core::mem::take(&mut self.owed[slot.index()])) {
                self.retired += 1;
                return id;
            }
        }
        node.next = core::mem::replace(&mut self.free, slot);
        id
    }

    /// The live order that a handle names.
    #[inline]
    pub(crate) fn find(&self, id: OrderId) -> Option<Slot> {
        let slot = Slot(id.0 as u32);
        let node = self.nodes.get(slot.index())?;
        (node.is_live() && u64::from(node.generation) == id.0 >> 32).then_some(slot)
    }

    /// The handle of the order in a slot.
    #[inline]
    pub(crate) fn id(&self, slot: Slot) -> OrderId {
        handle(self.nodes[slot.index()].generation, slot)
    }

    #[inline(always)]
    pub(crate) fn prefetch(&self, slot: Slot) {
        prefetch(&self.nodes, slot.index());
    }

    #[inline]
    pub(crate) fn node(&self, slot: Slot) -> &Node {
        self.meter.read();
        &self.nodes[slot.index()]
    }

    #[inline]
    pub(crate) fn node_mut(&mut self, slot: Slot) -> &mut Node {
        self.meter.read();
        &mut self.nodes[slot.index()]
    }

    #[inline]
    pub(crate) fn order(&self, slot: Slot) -> &Order {
        self.meter.read();
        &self.nodes[slot.index()].order
    }

    #[inline]
    pub(crate) fn order_mut(&mut self, slot: Slot) -> &mut Order {
        self.meter.read();
        &mut self.nodes[slot.index()].order
    }

    #[inline]
    pub(crate) fn extra(&self, slot: Slot) -> &Extra {
        &self.extras[slot.index()]
    }

    /// The caller must keep [`flag::EXTRA`] in step.
    #[inline]
    pub(crate) fn extra_mut(&mut self, slot: Slot) -> &mut Extra {
        &mut self.extras[slot.index()]
    }

    /// An order's hidden open quantity.
    #[inline]
    pub(crate) fn hidden(&self, slot: Slot) -> Qty {
        if self.order(slot).is(flag::ICEBERG) { self.extra(slot).hidden } else { Qty(0) }
    }

    /// An order's open quantity, displayed and hidden.
    #[inline]
    pub(crate) fn open(&self, slot: Slot) -> Qty {
        Qty(self.order(slot).leaves.0 + self.hidden(slot).0)
    }

    /// An order's filled quantity.
    #[inline]
    pub(crate) fn cum(&self, slot: Slot) -> Qty {
        Qty(self.order(slot).qty.0 - self.open(slot).0)
    }

    /// Status of a live or filled order.
    #[inline]
    pub(crate) fn status(&self, slot: Slot) -> OrdStatus {
        let open = self.open(slot);
        if open == Qty(0) {
            OrdStatus::Filled
        } else if open == self.order(slot).qty {
            OrdStatus::New
        } else {
            OrdStatus::PartiallyFilled
        }
    }

    /// The number of live orders.
    pub(crate) fn live(&self) -> u32 {
        self.live
    }

    /// Slots of live orders, ascending.
    pub(crate) fn live_slots(&self) -> impl Iterator<Item = Slot> + '_ {
        self.nodes.iter().zip(0..).filter(|(node, _)| node.is_live()).map(|(_, slot)| Slot(slot))
    }

    /// The number of slots ever used. They form a prefix of the slab, because unused slots are
    /// taken in ascending order and only when no other is free.
    pub(crate) fn used(&self) -> u32 {
        self.used
    }

    /// The number of allocated slots.
    pub(crate) fn capacity(&self) -> u32 {
        self.nodes.len() as u32
    }

    /// The nodes of the first `slots` slots.
    pub(crate) fn nodes(&self, slots: u32) -> &[Node] {
        &self.nodes[..slots as usize]
    }

    /// The number of slots that are never reused because their generation is exhausted.
    pub(crate) fn retired(&self) -> u32 {
        self.retired
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        size_of_val(&self.nodes[..])
            + size_of_val(&self.extras[..])
            + size_of_val(&self.owed[..])
            + self.account_tags.memory_bytes()
    }

    /// Free slots in the order in which they will be taken.
    pub(crate) fn free_slots(&self) -> impl Iterator<Item = Slot> + '_ {
        let some = |slot: Slot| (slot != Slot::NIL).then_some(slot);
        core::iter::successors(some(self.free), move |&slot| some(self.node(slot).next))
    }
}

#[cfg(test)]
impl Orders {
    /// Sets a free slot's generation.
    pub(crate) fn age(&mut self, slot: Slot, generation: u32) {
        self.nodes[slot.index()].generation = generation;
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// A placeholder order with the given session and ClOrdID.
    pub(crate) fn named(session: SessionSlot, cl_ord_id: ClOrdId) -> Order {
        Order { session, cl_ord_id, ..VACANT }
    }

    #[test]
    fn slots_are_taken_last_freed_first_under_new_handles() {
        let mut orders = Orders::new(3);
        let ids: Vec<OrderId> = (0..3)
            .map(|_| {
                let slot = orders.take(&VACANT);
                orders.id(slot)
            })
            .collect();
        assert_eq!(ids, [OrderId(1 << 32), OrderId(1 << 32 | 1), OrderId(1 << 32 | 2)]);
        assert!(orders.is_full());
        orders.release(Slot(0));
        orders.release(Slot(2));
        assert_eq!(orders.take(&VACANT), Slot(2));
        assert_eq!(orders.id(Slot(2)), OrderId(2 << 32 | 2));
        assert_eq!(orders.find(ids[2]), None, "stale");
        assert_eq!(orders.find(ids[0]), None, "not live");
        assert_eq!(orders.find(ids[1]), Some(Slot(1)));
        assert_eq!(orders.find(OrderId(2 << 32)), None, "the next handle of a free slot");
        assert_eq!(orders.find(OrderId(1 << 32 | 3)), None, "no such slot");
        assert_eq!(orders.find(OrderId(0)), None);
        assert_eq!(orders.take(&VACANT), Slot(0));
    }

    #[test]
    fn a_slot_whose_generation_is_used_up_is_never_taken_again() {
        let mut orders = Orders::new(1);
        orders.age(Slot(0), GENERATION_END - 1);
        let slot = orders.take(&VACANT);
        assert_eq!(orders.id(slot), OrderId(u64::from(GENERATION_END - 1) << 32));
        orders.release(slot);
        assert!(orders.is_full());
        assert_eq!(orders.live(), 0);
    }

    #[test]
    fn a_leap_spares_live_handles_and_retires_slots_near_their_end() {
        let mut orders = Orders::new(3);
        let [live, old] = [(); 2].map(|()| orders.take(&VACANT));
        orders.release(old);
        orders.age(old, GENERATION_END - 5);
        orders.skip_ids(10);
        assert_eq!((orders.used(), orders.retired()), (2, 1));
        assert_eq!(orders.release(live), handle(1, live));
        let next = [(); 2].map(|()| orders.take(&VACANT)).map(|slot| orders.id(slot));
        assert_eq!(next, [handle(12, live), handle(11, Slot(2))]);
    }

    #[test]
    #[should_panic(expected = "an order ends once")]
    fn an_order_ends_once() {
        let mut orders = Orders::new(1);
        let slot = orders.take(&VACANT);
        orders.release(slot);
        orders.release(slot);
    }
}

/// An order with its OrderID and symbol, as reports show it.
#[derive(Clone, Copy)]
pub(crate) struct OrderView<'a> {
    pub(crate) order: &'a Order,
    pub(crate) id: OrderId,
    pub(crate) symbol: SymbolId,
    /// The open quantity, hidden part included.
    pub(crate) open: Qty,
}

/// Builds the stored form of a new order.
#[inline]
pub(crate) fn order_of(
    session: SessionSlot,
    book: BookIndex,
    asked: &NewOrder,
    flags: u8,
) -> Order {
    Order {
        cl_ord_id: asked.cl_ord_id,
        price: asked.price,
        qty: asked.qty,
        leaves: asked.qty,
        session,
        account: asked.account,
        book,
        side: asked.side,
        time_in_force: asked.time_in_force,
        flags,
        stp: asked.stp,
    }
}
