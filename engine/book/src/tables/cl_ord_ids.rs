//! ClOrdIDs of live orders: (session, ClOrdID) -> slot.
//!
//! Inputs -> outputs: a session and a ClOrdID -> the order's slot.
//! Invariants: a ClOrdID is in the table exactly while its order is live. A bucket counts the ids
//! that overflowed past it, so a search ends at the first bucket with a count of zero.
//! Limits: `orders_max` ids, with at least two lanes for each. A lane is 6 bytes: 15 bits of the
//! hash, and the slot. The id itself is in the order, which the caller reads next anyway.
//! The hash has a key that a node draws at its start, so a client cannot pick ids that collide. The
//! key changes no report.
//! Source: F14 (Facebook, 2019): buckets of one cache line whose lanes are compared at once, and
//! overflow counts instead of tombstones.

use crate::tables::orders::{Node, Orders, Slot};
use crate::tables::simd_tags::{LANES, equal, first};
use alloc::vec;
use alloc::vec::Vec;
use gavel_simd::prefetch;
use gavel_types::{ClOrdId, OrderId, SessionSlot};
use xxhash_rust::xxh3::xxh3_64;

/// Average ids per bucket when the book is full: then one bucket in fifty overflows.
const IDS_PER_BUCKET: usize = 4;

/// Ids that differ only in this many low bits hash to adjacent buckets. Clients usually increment
/// their ids, so a session stays in one memory page instead of missing the cache on every order.
const RUN_BITS: u32 = 6;

/// Distance between probed buckets. It is odd so that a search visits every bucket, and large
/// because the neighbours of a full bucket hold the same runs of ids and tend to be full too.
const PROBE_STRIDE: usize = 0x1E37_79B1;

/// The secret of a table without a key.
const PUBLIC: [u64; 2] = [0, 0xD1B5_4A32_D192_ED03];

/// The tag of an empty lane; no id hashes to it.
const EMPTY: u16 = 0;

/// One cache line.
#[derive(Clone, Copy, Debug)]
#[repr(C, align(64))]
struct Bucket {
    tags: [u16; LANES],
    /// Number of entries that overflowed past this bucket because it was full.
    passed: u32,
    /// The order slot of each lane; meaningless for an empty lane.
    slots: [Slot; LANES],
}

const _: () = assert!(size_of::<Bucket>() == 64);

const VACANT: Bucket = Bucket { tags: [EMPTY; LANES], passed: 0, slots: [Slot::NIL; LANES] };

/// A hashed ClOrdID: its home bucket (the first one probed) and its tag.
#[derive(Clone, Copy, Default)]
pub(crate) struct Key {
    home: usize,
    tag: u16,
}

/// The bucket and lane of a stored ClOrdID.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Spot {
    at: usize,
    lane: usize,
}

/// The free lane in which an unused ClOrdID would be stored.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Vacancy {
    home: usize,
    at: usize,
    lane: usize,
    tag: u16,
}

/// A hash table from (session, ClOrdID) to order slot.
#[derive(Debug)]
pub(crate) struct ClOrdIds {
    /// The number of buckets is a power of two.
    buckets: Vec<Bucket>,
    mask: usize,
    /// What the id is mixed with, and the odd number that multiplies it.
    secret: [u64; 2],
}

impl ClOrdIds {
    pub(crate) fn new(orders_max: u32) -> Self {
        let buckets = (orders_max as usize).div_ceil(IDS_PER_BUCKET).max(1).next_power_of_two();
        Self { buckets: vec![VACANT; buckets], mask: buckets - 1, secret: PUBLIC }
    }

    /// Takes a secret key for the hash. The table must be empty.
    pub(crate) fn take_key(&mut self, key: u64) {
        self.secret = [key, xxh3_64(&key.to_le_bytes()) | 1];
    }

    #[inline(always)]
    fn key(&self, session: SessionSlot, cl_ord_id: ClOrdId) -> Key {
        let hash = hash(session, cl_ord_id.0 >> RUN_BITS, self.secret);
        // The tag is odd, so it never equals EMPTY.
        let tag = hash.wrapping_add(cl_ord_id.0 << 1) as u16 | 1;
        Key { home: (hash >> 16).wrapping_add(cl_ord_id.0) as usize & self.mask, tag }
    }

    /// The slot of the session's live order with this ClOrdID.
    #[inline]
    pub(crate) fn find(
        &self,
        orders: &Orders,
        session: SessionSlot,
        cl_ord_id: ClOrdId,
    ) -> Option<Slot> {
        let Key { home, tag } = self.key(session, cl_ord_id);
        let mut at = home;
        loop {
            let bucket = &self.buckets[at];
            let mut alike = equal(&bucket.tags, tag);
            while alike != 0 {
                let slot = bucket.slots[alike.trailing_zeros() as usize];
                let order = orders.order(slot);
                if order.cl_ord_id == cl_ord_id && order.session == session {
                    return Some(slot);
                }
                alike &= alike - 1;
            }
            at = (at + PROBE_STRIDE) & self.mask;
            if bucket.passed == 0 || at == home {
                return None;
            }
        }
    }

    /// The session's live order that a cancel or replace names, by OrderID or else by ClOrdID, and
    /// the lane of its ClOrdID. Only the first matching lane of the home bucket is tried.
    #[inline(always)]
    pub(crate) fn named_at_home<'a>(
        &self,
        orders: &'a Orders,
        session: SessionSlot,
        (order_id, mut cl_ord_id): (OrderId, ClOrdId),
    ) -> Option<(Slot, &'a Node, Spot)> {
        if order_id != OrderId(0) {
            let order = orders.order(orders.find(order_id)?);
            cl_ord_id = (order.session == session).then_some(order.cl_ord_id)?;
        }
        let Key { home, tag } = self.key(session, cl_ord_id);
        let bucket = &self.buckets[home];
        let lane = first(&bucket.tags, tag)?;
        let slot = bucket.slots[lane];
        let node = orders.node(slot);
        let is_it = node.order.cl_ord_id == cl_ord_id && node.order.session == session;
        is_it.then_some((slot, node, Spot { at: home, lane }))
    }

    /// Removes a ClOrdID that is stored in its home bucket.
    #[inline(always)]
    pub(crate) fn clear(&mut self, spot: Spot) {
        self.buckets[spot.at].tags[spot.lane] = EMPTY;
    }

    /// The lane in which this ClOrdID would be stored, or `None` if the id is in use. The result is
    /// valid until another id takes that lane.
    ///
    /// # Panics
    /// If the table is full, which takes more ids than `orders_max`.
    #[inline]
    pub(crate) fn vacancy(
        &self,
        orders: &Orders,
        session: SessionSlot,
        cl_ord_id: ClOrdId,
    ) -> Option<Vacancy> {
        if self.find(orders, session, cl_ord_id).is_some() {
            return None;
        }
        let Key { home, tag } = self.key(session, cl_ord_id);
        let mut at = home;
        loop {
            if let Some(lane) = first(&self.buckets[at].tags, EMPTY) {
                return Some(Vacancy { home, at, lane, tag });
            }
            at = (at + PROBE_STRIDE) & self.mask;
            assert!(at != home, "there are lanes for all orders");
        }
    }

    /// The common case: the id's home bucket has a free lane and no matching tag.
    #[inline(always)]
    pub(crate) fn vacancy_at_home(
        &self,
        session: SessionSlot,
        cl_ord_id: ClOrdId,
    ) -> Option<Vacancy> {
        let Key { home, tag } = self.key(session, cl_ord_id);
        let bucket = &self.buckets[home];
        prefetch(&self.buckets, home + 2);
        if first(&bucket.tags, tag).is_some() || bucket.passed != 0 {
            return None;
        }
        Some(Vacancy { home, at: home, lane: first(&bucket.tags, EMPTY)?, tag })
    }

    /// Prefetches a ClOrdID's home bucket.
    #[inline(always)]
    pub(crate) fn prefetch(&self, session: SessionSlot, cl_ord_id: ClOrdId) -> Key {
        let key = self.key(session, cl_ord_id);
        prefetch(&self.buckets, key.home);
        key
    }

    /// The slot in the first matching lane of the home bucket. A guess for prefetching: the
    /// ClOrdID itself is not compared.
    #[inline(always)]
    pub(crate) fn at_home(&self, Key { home, tag }: Key) -> Option<Slot> {
        let bucket = &self.buckets[home];
        first(&bucket.tags, tag).map(|lane| bucket.slots[lane])
    }

    /// Stores a live order's slot in a lane returned by [`ClOrdIds::vacancy`].
    #[inline(always)]
    pub(crate) fn insert(&mut self, vacancy: Vacancy, slot: Slot) {
        let mut at = vacancy.home;
        while at != vacancy.at {
            self.buckets[at].passed += 1;
            at = (at + PROBE_STRIDE) & self.mask;
        }
        let bucket = &mut self.buckets[at];
        let lane = vacancy.lane;
        assert!(lane < LANES && bucket.tags[lane] == EMPTY, "a name is put where there is room");
        bucket.tags[lane] = vacancy.tag;
        bucket.slots[lane] = slot;
    }

    /// Removes an order's ClOrdID.
    ///
    /// # Panics
    /// If the id is not in the table.
    #[inline]
    pub(crate) fn remove(&mut self, session: SessionSlot, cl_ord_id: ClOrdId, slot: Slot) {
        self.remove_hashed(self.key(session, cl_ord_id), slot);
    }

    /// Does [`ClOrdIds::remove`] for an id that is hashed already.
    #[inline(always)]
    pub(crate) fn remove_hashed(&mut self, key: Key, slot: Slot) {
        let bucket = &mut self.buckets[key.home];
        match first(&bucket.tags, key.tag) {
            Some(lane) if bucket.slots[lane] == slot => bucket.tags[lane] = EMPTY,
            _ => self.seek_and_remove(key, slot),
        }
    }

    #[cold]
    fn seek_and_remove(&mut self, Key { home, tag }: Key, slot: Slot) {
        let mut at = home;
        loop {
            let bucket = &mut self.buckets[at];
            let mut alike = equal(&bucket.tags, tag);
            while alike != 0 {
                let lane = alike.trailing_zeros() as usize;
                if bucket.slots[lane] == slot {
                    bucket.tags[lane] = EMPTY;
                    return;
                }
                alike &= alike - 1;
            }
            assert!(bucket.passed > 0, "a live order has a name");
            bucket.passed -= 1;
            at = (at + PROBE_STRIDE) & self.mask;
        }
    }

    /// Counts the ids, bucket by bucket.
    pub(crate) fn len(&self) -> usize {
        self.buckets.iter().flat_map(|bucket| bucket.tags).filter(|&tag| tag != EMPTY).count()
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.buckets.capacity() * size_of::<Bucket>()
    }
}

/// A folded 64 x 64 -> 128 bit multiplication: every input bit affects every output bit.
#[inline]
fn hash(session: SessionSlot, run: u64, [salt, factor]: [u64; 2]) -> u64 {
    let salted = run ^ salt ^ u64::from(session.0).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    let product = u128::from(salted) * u128::from(factor);
    (product as u64) ^ (product >> 64) as u64
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tables::orders::tests::named;
    use std::collections::HashMap;

    #[test]
    fn agrees_with_a_hash_map_under_random_inserts_and_removes() {
        // The table has two buckets of eight lanes, so 14 ids often overflow a bucket.
        const ORDERS_MAX: u32 = 14;
        let mut names = ClOrdIds::new(8);
        assert_eq!(names.buckets.len(), 2);
        let mut orders = Orders::new(ORDERS_MAX);
        let mut model: HashMap<(u32, u64), Slot> = HashMap::new();
        let mut state = 1_u64;
        let mut clustered = 0;
        for _ in 0..200_000 {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            let session = (state >> 40) as u32 % 3;
            let id = (state >> 50) % 40;
            let key = (SessionSlot(session), ClOrdId(id));
            assert_eq!(names.find(&orders, key.0, key.1), model.get(&(session, id)).copied());
            if let Some(slot) = model.remove(&(session, id)) {
                names.remove(key.0, key.1, slot);
                orders.release(slot);
            } else if model.len() < ORDERS_MAX as usize {
                let slot = orders.take(&named(key.0, key.1));
                let at = names.vacancy(&orders, key.0, key.1).unwrap();
                names.insert(at, slot);
                model.insert((session, id), slot);
                clustered += u32::from(names.at_home(names.key(key.0, key.1)) != Some(slot));
            }
            assert_eq!(names.len(), model.len());
        }
        assert!(clustered > 100, "the test met full buckets: {clustered}");
        for (&(session, id), &slot) in &model {
            assert_eq!(names.find(&orders, SessionSlot(session), ClOrdId(id)), Some(slot));
        }
    }

    #[test]
    fn sequential_ids_of_many_sessions_rarely_overflow_buckets() {
        // 16 sessions put an average of two, then four, ids into each of 4,096 buckets. With random
        // hashing, 138 ids would overflow in the second case.
        for (of_session, most) in [(1 << 9, 3), (1 << 10, 138)] {
            let mut names = ClOrdIds::new(1 << 14);
            let mut orders = Orders::new(1 << 14);
            assert_eq!(names.buckets.len(), 4_096);
            for session in (0..16).map(SessionSlot) {
                for id in (0..of_session).map(ClOrdId) {
                    let at = names.vacancy(&orders, session, id).unwrap();
                    let slot = orders.take(&named(session, id));
                    names.insert(at, slot);
                }
            }
            let passed: u32 = names.buckets.iter().map(|bucket| bucket.passed).sum();
            println!("{} names: {passed} passed a full bucket", names.len());
            assert!(passed < most, "{passed}");
        }
    }

    #[test]
    fn ids_with_a_fixed_stride_rarely_overflow_buckets() {
        const TIMESTAMP: u64 = 1_798_190_171_000_000_000;
        let strides = (0..48).map(|bits| 1 << bits).chain((1..13).map(|digits| 10_u64.pow(digits)));
        for stride in strides {
            let mut names = ClOrdIds::new(1 << 12);
            let mut orders = Orders::new(1 << 12);
            for id in (0..1 << 11).map(|number| ClOrdId(TIMESTAMP + number * stride)) {
                let at = names.vacancy(&orders, SessionSlot(3), id).unwrap();
                names.insert(at, orders.take(&named(SessionSlot(3), id)));
            }
            let passed: u32 = names.buckets.iter().map(|bucket| bucket.passed).sum();
            assert!(passed < 41, "stride {stride}: {passed} of 2,048 passed a full bucket");
        }
    }

    #[test]
    fn ids_that_were_chosen_to_collide_spread_under_a_key() {
        let session = SessionSlot(3);
        let public = ClOrdIds::new(1 << 12);
        let chosen = (0..).map(ClOrdId).filter(|id| public.key(session, *id).home == 0);
        let chosen: Vec<ClOrdId> = chosen.take(1 << 10).collect();
        let passed = |mut names: ClOrdIds| {
            let mut orders = Orders::new(1 << 12);
            for id in &chosen {
                let at = names.vacancy(&orders, session, *id).unwrap();
                names.insert(at, orders.take(&named(session, *id)));
            }
            names.buckets.iter().map(|bucket| bucket.passed).sum::<u32>()
        };
        assert!(passed(public) > 50_000);
        for key in 0..50 {
            let mut names = ClOrdIds::new(1 << 12);
            names.take_key(key);
            assert!(passed(names) < 41, "key {key}");
        }
    }

    #[test]
    fn a_search_ends_even_if_every_bucket_has_overflowed() {
        // For each bucket: insert one id more than it holds, then remove all but that overflowed
        // id.
        let mut names = ClOrdIds::new(8);
        let mut orders = Orders::new(64);
        assert_eq!(names.buckets.len(), 2);
        for from in [0, 1] {
            let home = |id: &u64| names.key(SessionSlot(0), ClOrdId(*id)).home;
            let ids: Vec<u64> =
                (from * 1_000..).filter(|id| home(id) == from as usize).take(LANES + 1).collect();
            for &id in &ids {
                let at = names.vacancy(&orders, SessionSlot(0), ClOrdId(id)).unwrap();
                let slot = orders.take(&named(SessionSlot(0), ClOrdId(id)));
                names.insert(at, slot);
            }
            for &id in &ids[..LANES] {
                let slot = names.find(&orders, SessionSlot(0), ClOrdId(id)).unwrap();
                names.remove(SessionSlot(0), ClOrdId(id), slot);
            }
            assert!(names.find(&orders, SessionSlot(0), ClOrdId(ids[LANES])).is_some());
        }
        assert!(names.buckets.iter().all(|bucket| bucket.passed > 0));
        assert_eq!(names.find(&orders, SessionSlot(0), ClOrdId(u64::MAX)), None);
        assert!(names.vacancy(&orders, SessionSlot(0), ClOrdId(u64::MAX)).is_some());
    }
}
