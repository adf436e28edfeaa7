//! Recently ended orders, kept for OrderStatusRequest.
//!
//! Inputs -> outputs: how an order ended, as its last report said; a name or an OrderID in, the
//! newest order that had it out, in a few steps.
//! Invariants: of each session the newest [`ENDED_MAX`] are known, and whether there were more.
//! Limits: memory for that many of every session, taken at construction.
//! Not here: what is answered (status.rs, cancel.rs).
//!
//! Each session has a ring of entries, one cache line each. Entries are chained per bucket, by
//! ClOrdID and by OrderID. A chain ends at an overwritten entry, so nothing is ever unlinked. Not
//! chosen: a hash map, which would need a removal for every order that ends.

use crate::reports::OrderView;
use alloc::vec;
use alloc::vec::Vec;
use gavel_types::{
    ClOrdId, OrdStatus, OrderId, OrderState, Price, Qty, SessionSlot, Side, SymbolId,
};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout};

/// Ended orders, and names that orders gave up, that are known of one session.
pub const ENDED_MAX: usize = 512;

const _: () = assert!(ENDED_MAX.is_power_of_two());

/// Buckets of a session: names first, then OrderIDs.
const BUCKETS: usize = 2 * ENDED_MAX;

/// An order that ended, or a name that an order had before a replace.
#[derive(Clone, Copy, Debug, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
pub(crate) struct EndedOrder {
    pub(crate) order_id: OrderId,
    pub(crate) cl_ord_id: ClOrdId,
    pub(crate) price: Price,
    pub(crate) qty: Qty,
    pub(crate) cum_qty: Qty,
    pub(crate) symbol: SymbolId,
    /// A [`Side`] code.
    pub(crate) side: u8,
    /// An [`OrdStatus`] code; 0 if the order went on under another name.
    pub(crate) status: u8,
    pub(crate) reserved: [u8; 2],
}

const _: () = assert!(size_of::<EndedOrder>() == 48);

impl EndedOrder {
    /// The order as it was when it ended so; without a status, when it was renamed.
    #[inline(always)]
    pub(crate) fn of(shown: OrderView<'_>, status: Option<OrdStatus>) -> Self {
        Self {
            order_id: shown.id,
            cl_ord_id: shown.order.cl_ord_id,
            price: shown.order.price,
            qty: shown.order.qty,
            cum_qty: Qty(shown.order.qty.0 - shown.open.0),
            symbol: shown.symbol,
            side: shown.order.side.code(),
            status: status.map_or(0, OrdStatus::code),
            reserved: [0; 2],
        }
    }

    /// What reports say of it, under a name that it had.
    ///
    /// # Panics
    /// If it did not end, but went on under another name.
    pub(crate) fn state(&self, cl_ord_id: ClOrdId) -> OrderState {
        OrderState {
            order_id: self.order_id,
            cl_ord_id,
            price: self.price,
            qty: self.qty,
            leaves_qty: Qty(0),
            cum_qty: self.cum_qty,
            symbol: self.symbol,
            side: Side::from_code(self.side).expect("an order has a side"),
            ord_status: self.end().expect("an order that ended has a status"),
            detail: 0,
            reserved: 0,
        }
    }

    /// How it ended; none if it went on under another name.
    pub(crate) fn end(&self) -> Option<OrdStatus> {
        OrdStatus::from_code(self.status)
    }

    /// True if it can be one: whatever the bytes.
    pub(crate) fn is_sound(&self) -> bool {
        let ends = [OrdStatus::Filled, OrdStatus::Canceled, OrdStatus::Expired];
        let is_end = self.status == 0 || ends.iter().any(|end| end.code() == self.status);
        let is_filled = self.status == OrdStatus::Filled.code();
        is_end
            && Side::from_code(self.side).is_some()
            && self.order_id != OrderId(0)
            && self.cum_qty <= self.qty
            && (!is_filled || self.cum_qty == self.qty)
            && self.reserved == [0; 2]
    }
}

/// What a request says of the order that it means.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sought {
    /// Looked at unless it is 0.
    pub(crate) order_id: OrderId,
    pub(crate) cl_ord_id: ClOrdId,
    pub(crate) symbol: SymbolId,
    pub(crate) side: Side,
}

impl Sought {
    pub(crate) fn is(&self, order: &EndedOrder) -> bool {
        let is_named = if self.order_id == OrderId(0) {
            order.cl_ord_id == self.cl_ord_id
        } else {
            order.order_id == self.order_id && order.status != 0
        };
        is_named && order.symbol == self.symbol && order.side == self.side.code()
    }
}

/// One cache line. Entries of a session are counted from 1; 0 stands for none.
#[derive(Clone, Copy, Debug)]
#[repr(align(64))]
struct Entry {
    order: EndedOrder,
    /// The entry before it in the bucket of its name.
    before_by_name: u64,
    /// The entry before it in the bucket of its OrderID.
    before_by_id: u64,
}

const _: () = assert!(size_of::<Entry>() == 64);

#[derive(Clone, Copy, Debug, Default)]
struct List {
    /// The number of the newest entry.
    newest: u64,
    /// There were others before the first.
    began_late: bool,
}

/// The ended orders of all sessions.
#[derive(Debug)]
pub(crate) struct Ended {
    /// A row of [`ENDED_MAX`] for each session, each entry at its number modulo that.
    entries: Vec<Entry>,
    /// The newest entry of each bucket, a row of [`BUCKETS`] for each session.
    buckets: Vec<u64>,
    lists: Vec<List>,
    /// Rules that know no trading days remember nothing.
    is_kept: bool,
}

#[inline]
fn bucket(key: u64) -> usize {
    // ClOrdIDs are often counted up, and slots are taken again: the upper bits spread both.
    (key.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 32) as usize % ENDED_MAX
}

impl Ended {
    pub(crate) fn new(sessions_max: u32) -> Self {
        const NOTHING: EndedOrder = EndedOrder {
            order_id: OrderId(0),
            cl_ord_id: ClOrdId(0),
            price: Price(0),
            qty: Qty(0),
            cum_qty: Qty(0),
            symbol: SymbolId(0),
            side: 0,
            status: 0,
            reserved: [0; 2],
        };
        let sessions = sessions_max as usize;
        let empty = Entry { order: NOTHING, before_by_name: 0, before_by_id: 0 };
        Self {
            entries: vec![empty; sessions * ENDED_MAX],
            buckets: vec![0; sessions * BUCKETS],
            lists: vec![List::default(); sessions],
            is_kept: true,
        }
    }

    /// The session's newest, if the rules remember any.
    ///
    /// Budget: three cache lines, each of them used by the session a moment ago.
    #[inline(always)]
    pub(crate) fn push(&mut self, session: SessionSlot, order: EndedOrder) {
        if !self.is_kept {
            return;
        }
        let session = session.0 as usize;
        let list = &mut self.lists[session];
        list.newest += 1;
        let number = list.newest;
        let buckets = &mut self.buckets[session * BUCKETS..][..BUCKETS];
        let by_name = &mut buckets[bucket(order.cl_ord_id.0)];
        let before_by_name = core::mem::replace(by_name, number);
        let by_id = &mut buckets[ENDED_MAX + bucket(order.order_id.0)];
        let before_by_id = core::mem::replace(by_id, number);
        self.entries[place(session, number)] = Entry { order, before_by_name, before_by_id };
        // A row is as large as a first-level cache, so the next entry has left it (bench `book`).
        gavel_simd::prefetch(&self.entries, place(session, number + 1));
    }

    /// The newest that is meant.
    pub(crate) fn find(&self, session: SessionSlot, sought: &Sought) -> Option<&EndedOrder> {
        let session = session.0 as usize;
        let newest = self.lists.get(session)?.newest;
        let is_by_id = sought.order_id != OrderId(0);
        let at = if is_by_id {
            ENDED_MAX + bucket(sought.order_id.0)
        } else {
            bucket(sought.cl_ord_id.0)
        };
        let mut number = self.buckets[session * BUCKETS + at];
        // Numbers fall along a chain, so it ends.
        while number != 0 && newest - number < ENDED_MAX as u64 {
            let entry = &self.entries[place(session, number)];
            if sought.is(&entry.order) {
                return Some(&entry.order);
            }
            number = if is_by_id { entry.before_by_id } else { entry.before_by_name };
        }
        None
    }

    /// True if there were others before those that are known.
    pub(crate) fn has_forgotten(&self, session: SessionSlot) -> bool {
        let list = self.lists.get(session.0 as usize);
        list.is_some_and(|list| list.began_late || list.newest > ENDED_MAX as u64)
    }

    /// Marks the session's earlier history as unknown.
    pub(crate) fn begin_late(&mut self, session: SessionSlot) {
        self.lists[session.0 as usize].began_late = true;
    }

    /// The next rules remember orders that end, or do not. When they begin to, nothing is known of
    /// any session; `began_late` says whether there was anything.
    pub(crate) fn keep(&mut self, is_kept: bool, began_late: bool) {
        if is_kept && !self.is_kept {
            self.buckets.fill(0);
            self.lists.fill(List { newest: 0, began_late });
        }
        self.is_kept = is_kept;
    }

    /// The slot is another session's from here on.
    pub(crate) fn begin(&mut self, session: SessionSlot) {
        let Some(list) = self.lists.get_mut(session.0 as usize) else { return };
        if core::mem::take(list).newest > 0 {
            self.buckets[session.0 as usize * BUCKETS..][..BUCKETS].fill(0);
        }
    }

    /// Drops a session's entries of one symbol.
    pub(crate) fn forget_symbol(&mut self, session: SessionSlot, symbol: SymbolId) {
        if self.known(session).all(|order| order.symbol != symbol) {
            return;
        }
        let (at, began_late) = (session.0 as usize, self.has_forgotten(session));
        let newest = self.lists[at].newest;
        let count = newest.min(ENDED_MAX as u64);
        // The oldest becomes number 1, so that no push overwrites an unread entry.
        self.entries[at * ENDED_MAX..][..ENDED_MAX].rotate_left(place(0, newest - count));
        self.begin(session);
        self.lists[at].began_late = began_late;
        for number in 1..=count {
            let order = self.entries[place(at, number)].order;
            if order.symbol != symbol {
                self.push(session, order);
            }
        }
    }

    /// What is known of a session, oldest first.
    pub(crate) fn known(&self, session: SessionSlot) -> impl Iterator<Item = &EndedOrder> {
        let at = session.0 as usize;
        let newest = self.lists[at].newest;
        let first = newest.saturating_sub(ENDED_MAX as u64) + 1;
        (first..=newest).map(move |number| &self.entries[place(at, number)].order)
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.entries.capacity() * size_of::<Entry>()
            + self.buckets.capacity() * size_of::<u64>()
            + self.lists.capacity() * size_of::<List>()
    }
}

#[inline]
fn place(session: usize, number: u64) -> usize {
    session * ENDED_MAX + number as usize % ENDED_MAX
}

/// An ended order with its session, as states and digests have it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
pub(crate) struct EndedRow {
    pub(crate) session: SessionSlot,
    pub(crate) reserved: u32,
    pub(crate) order: EndedOrder,
}

const _: () = assert!(size_of::<EndedRow>() == 56);

#[cfg(test)]
mod tests {
    use super::*;

    const A: SessionSlot = SessionSlot(0);
    const B: SessionSlot = SessionSlot(1);

    fn order(n: u64, name: u64) -> EndedOrder {
        EndedOrder {
            order_id: OrderId(n),
            cl_ord_id: ClOrdId(name),
            price: Price(100),
            qty: Qty(5),
            cum_qty: Qty(5),
            symbol: SymbolId(1),
            side: Side::Buy.code(),
            status: OrdStatus::Filled.code(),
            reserved: [0; 2],
        }
    }

    fn find(ended: &Ended, session: SessionSlot, id: u64, name: u64) -> Option<u64> {
        let (order_id, cl_ord_id) = (OrderId(id), ClOrdId(name));
        let sought = Sought { order_id, cl_ord_id, symbol: SymbolId(1), side: Side::Buy };
        ended.find(session, &sought).map(|order| order.order_id.0)
    }

    #[test]
    fn the_newest_of_each_session_are_known_and_whether_there_were_more() {
        let mut ended = Ended::new(2);
        let most = ENDED_MAX as u64;
        for n in 1..=most {
            ended.push(A, order(n, n % 7));
            ended.push(B, order(n + 10_000, n));
        }
        assert!(!ended.has_forgotten(A));
        assert_eq!(find(&ended, A, 0, 3), Some((most - 3) / 7 * 7 + 3), "the newest of a name");
        for n in most + 1..=3 * most {
            ended.push(A, order(n, n));
            let oldest = n - most + 1;
            assert_eq!(find(&ended, A, oldest, 0), Some(oldest));
            assert_eq!(find(&ended, A, oldest - 1, 0), None, "{n}");
            assert_eq!(ended.known(A).next().map(|order| order.order_id.0), Some(oldest));
        }
        assert!(ended.has_forgotten(A) && !ended.has_forgotten(B));
        assert_eq!(find(&ended, B, 0, 1), Some(10_001), "each has its own");
        assert_eq!(ended.known(B).count(), ENDED_MAX);
        ended.begin(A);
        assert!(!ended.has_forgotten(A) && ended.known(A).next().is_none());
        assert_eq!((find(&ended, A, 3 * most, 0), find(&ended, A, 0, 3 * most)), (None, None));
        ended.push(A, order(1, 1));
        assert_eq!(find(&ended, A, 0, 1), Some(1));
    }
}
