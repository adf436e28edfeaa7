//! Recently ended orders, kept for OrderStatusRequest.
//!
//! Inputs -> outputs: the final state of each order in; a ClOrdID or an OrderID -> the newest order
//! that had it.
//! Invariants: each session keeps its newest [`ENDED_MAX`] entries, and knows if older ones
//! existed.
//! Limits: memory for that many entries per session is allocated at construction.
//! Not here: the replies to clients (queries/order_status.rs, matching/cancel.rs).
//!
//! Each session has a ring of entries and two parallel arrays of 16-bit tags, hashed from the
//! ClOrdID and the OrderID. A search scans one array with SIMD, newest first. There is no index,
//! because every ending order would have to update it although few are ever queried.

use crate::tables::orders::OrderView;
use crate::tables::orders::Slot;
use alloc::vec;
use alloc::vec::Vec;
use gavel_simd::Isa;
use gavel_types::{
    ClOrdId, OrdStatus, OrderId, OrderState, Price, Qty, SessionSlot, Side, SymbolId,
};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout};

/// Number of ended orders and replaced ClOrdIDs kept per session.
pub const ENDED_MAX: usize = 512;

const _: () = assert!(ENDED_MAX.is_power_of_two());

/// An ended order, or a ClOrdID that a replace superseded.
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
    /// An [`OrdStatus`] code; 0 if the order continued under a new ClOrdID.
    pub(crate) status: u8,
    pub(crate) reserved: [u8; 2],
}

const _: () = assert!(size_of::<EndedOrder>() == 48);

impl EndedOrder {
    /// Records an order that ended with `status`, or that changed its ClOrdID if `status` is
    /// `None`.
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

    /// The order's final state for a report, shown under `cl_ord_id`.
    ///
    /// # Panics
    /// If the entry records a replaced ClOrdID rather than an ended order.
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

    /// The final status; `None` if the order continued under a new ClOrdID.
    pub(crate) fn end(&self) -> Option<OrdStatus> {
        OrdStatus::from_code(self.status)
    }

    /// True if the fields are valid and consistent. Used on untrusted bytes.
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

/// The fields by which a request identifies an order.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sought {
    /// If not 0, the search uses this instead of `cl_ord_id`.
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

/// One session's ring. Entry `n`, counted from 0, is at `n` modulo [`ENDED_MAX`].
#[derive(Clone, Debug)]
struct Ring {
    /// Entries ever pushed.
    count: u64,
    /// True if the session has older history that was never pushed into this ring.
    began_late: bool,
    name_tags: [u16; ENDED_MAX],
    id_tags: [u16; ENDED_MAX],
    entries: [EndedOrder; ENDED_MAX],
}

impl Ring {
    /// The numbers of the entries that have not been overwritten.
    fn kept(&self) -> core::ops::Range<u64> {
        self.count.saturating_sub(ENDED_MAX as u64)..self.count
    }
}

/// The ended orders of all sessions.
#[derive(Debug)]
pub(crate) struct Ended {
    rings: Vec<Ring>,
    /// False under rules versions before `TRADING_DAYS`, which keep no history.
    is_kept: bool,
    /// The SIMD instruction set for searching the hashes of order ids.
    isa: Isa,
}

#[inline(always)]
fn tag(key: u64) -> u16 {
    (key.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 48) as u16
}

#[inline(always)]
fn place(number: u64) -> usize {
    number as usize % ENDED_MAX
}

impl Ended {
    pub(crate) fn new(sessions_max: u32) -> Self {
        let empty = Ring {
            count: 0,
            began_late: false,
            name_tags: [0; ENDED_MAX],
            id_tags: [0; ENDED_MAX],
            entries: zerocopy::FromZeros::new_zeroed(),
        };
        Self { rings: vec![empty; sessions_max as usize], is_kept: true, isa: Isa::best() }
    }

    /// Appends an entry to the session's history, if the current rules keep one.
    #[inline(always)]
    pub(crate) fn push(&mut self, session: SessionSlot, order: EndedOrder) {
        if !self.is_kept {
            return;
        }
        let ring = &mut self.rings[session.0 as usize];
        let at = place(ring.count);
        ring.count += 1;
        ring.name_tags[at] = tag(order.cl_ord_id.0);
        ring.id_tags[at] = tag(order.order_id.0);
        ring.entries[at] = order;
        // Prefetch the next entries to overwrite: a ring is as large as an L1 cache, so they have
        // been evicted since their last use.
        gavel_simd::prefetch(&ring.entries, at + 2);
    }

    /// Prefetches what the session's next [`Self::push`] writes. Any session is harmless.
    #[inline(always)]
    pub(crate) fn prefetch(&self, session: SessionSlot) {
        let Some(ring) = self.rings.get(session.0 as usize) else { return };
        let at = place(ring.count);
        gavel_simd::prefetch(&ring.name_tags, at);
        gavel_simd::prefetch(&ring.id_tags, at);
        gavel_simd::prefetch_whole(&ring.entries, at);
    }

    /// The session's newest entry that matches `sought`.
    pub(crate) fn find(&self, session: SessionSlot, sought: &Sought) -> Option<&EndedOrder> {
        let ring = self.rings.get(session.0 as usize)?;
        let tagged = match sought.order_id {
            OrderId(0) => (&ring.name_tags, tag(sought.cl_ord_id.0)),
            OrderId(id) => (&ring.id_tags, tag(id)),
        };
        self.newest(ring, tagged, |entry| sought.is(entry))
    }

    /// The session's newest entry with this ClOrdID, in any symbol and on either side.
    pub(crate) fn find_name(&self, session: SessionSlot, name: ClOrdId) -> Option<&EndedOrder> {
        let ring = self.rings.get(session.0 as usize)?;
        self.newest(ring, (&ring.name_tags, tag(name.0)), |entry| entry.cl_ord_id == name)
    }

    /// Takes a ClOrdID from the orders that have retired it, except from the order `kept`.
    pub(crate) fn release_name(&mut self, session: SessionSlot, name: ClOrdId, kept: OrderId) {
        let Some(ring) = self.rings.get_mut(session.0 as usize) else { return };
        let mut end = ring.count.min(ENDED_MAX as u64) as usize;
        while let Some(at) = self.isa.rposition(&ring.name_tags[..end], tag(name.0)) {
            end = at;
            let entry = &mut ring.entries[at];
            if entry.cl_ord_id == name && entry.end().is_none() && entry.order_id != kept {
                entry.cl_ord_id = ClOrdId(0);
                ring.name_tags[at] = tag(0);
            }
        }
    }

    /// The newest entry of a ring that has the wanted tag and passes `is_match`.
    fn newest<'a>(
        &self,
        ring: &'a Ring,
        (tags, wanted): (&[u16; ENDED_MAX], u16),
        is_match: impl Fn(&EndedOrder) -> bool,
    ) -> Option<&'a EndedOrder> {
        let next = place(ring.count);
        let kept = ring.count.min(ENDED_MAX as u64) as usize;
        // The newer entries lie before the next one to be overwritten, the older ones from it on.
        for (start, mut end) in [(0, next), (next, kept)] {
            while let Some(at) = self.isa.rposition(&tags[start..end], wanted) {
                end = start + at;
                if is_match(&ring.entries[end]) {
                    return Some(&ring.entries[end]);
                }
            }
        }
        None
    }

    /// True if the session's history is incomplete because older entries were lost.
    pub(crate) fn has_forgotten(&self, session: SessionSlot) -> bool {
        let ring = self.rings.get(session.0 as usize);
        ring.is_some_and(|ring| ring.began_late || ring.kept().start > 0)
    }

    /// Marks the session's earlier history as unknown.
    pub(crate) fn begin_late(&mut self, session: SessionSlot) {
        self.rings[session.0 as usize].began_late = true;
    }

    /// Turns the history on or off when the rules change. Turning it on empties every ring;
    /// `began_late` says whether orders may have ended before then.
    pub(crate) fn keep(&mut self, is_kept: bool, began_late: bool) {
        if is_kept && !self.is_kept {
            for ring in &mut self.rings {
                ring.count = 0;
                ring.began_late = began_late;
            }
        }
        self.is_kept = is_kept;
    }

    /// Clears the history of a session slot that is reused for a new session.
    pub(crate) fn begin(&mut self, session: SessionSlot) {
        if let Some(ring) = self.rings.get_mut(session.0 as usize) {
            ring.count = 0;
            ring.began_late = false;
        }
    }

    /// Drops a session's entries of one symbol.
    pub(crate) fn forget_symbol(&mut self, session: SessionSlot, symbol: SymbolId) {
        if self.known(session).all(|order| order.symbol != symbol) {
            return;
        }
        let began_late = self.has_forgotten(session);
        let ring = &mut self.rings[session.0 as usize];
        let kept = ring.kept();
        // The oldest comes first, so that no push overwrites an unread entry.
        ring.entries.rotate_left(place(kept.start));
        ring.count = 0;
        ring.began_late = began_late;
        for at in 0..kept.count() {
            let order = self.rings[session.0 as usize].entries[at];
            if order.symbol != symbol {
                self.push(session, order);
            }
        }
    }

    /// The session's retained entries, oldest first.
    pub(crate) fn known(&self, session: SessionSlot) -> impl Iterator<Item = &EndedOrder> {
        let ring = &self.rings[session.0 as usize];
        ring.kept().map(|number| &ring.entries[place(number)])
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.rings.capacity() * size_of::<Ring>()
    }
}

/// An ended order with its session, as stored in snapshots and digests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
pub(crate) struct EndedRow {
    pub(crate) session: SessionSlot,
    pub(crate) reserved: u32,
    pub(crate) order: EndedOrder,
}

const _: () = assert!(size_of::<EndedRow>() == 56);

/// The result of a history lookup for an id that no live order has.
pub(crate) enum Past<'a> {
    /// The order is live under a new ClOrdID.
    Renamed(Slot),
    /// The order has ended.
    Ended(&'a EndedOrder),
    /// The order was not found, but the history is incomplete, so it may have existed.
    Forgotten,
    /// The order never existed.
    Never,
}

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
        let order_id = OrderId(id);
        let cl_ord_id = ClOrdId(name);
        let sought = Sought { order_id, cl_ord_id, symbol: SymbolId(1), side: Side::Buy };
        ended.find(session, &sought).map(|order| order.order_id.0)
    }

    #[test]
    fn each_session_keeps_its_newest_entries_and_notes_lost_ones() {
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
