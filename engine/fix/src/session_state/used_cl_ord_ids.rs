//! What a session remembers of the ClOrdIDs that are out of use, and of the orders that have ended.
//! Only repeats, busts and status requests read it, so it lies in the scratch space.
//!
//! Limits: [`KEPT_MIN`].

use super::live_orders::{Order, Origin};
use super::log_records::{Item, item_of};
use crate::{Block, Config};
use gavel_types::{ClOrdId, OrderId};
use std::collections::VecDeque;
use std::marker::PhantomData;
use xxhash_rust::xxh3::xxh3_64;

/// At least this many of the newest ClOrdIDs are remembered, and as many orders.
const KEPT_MIN: usize = 65_536;

/// What became of a request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Fate {
    pub(crate) origin: Origin,
    /// The order that it has entered, replaced or cancelled; else 0.
    pub(crate) order: OrderId,
    /// The order that it was for, even if it was rejected; else 0.
    pub(crate) meant: OrderId,
    /// OrdRejReason (103), if it was rejected.
    pub(crate) reject: Option<u8>,
}
item_of!(Fate: origin order meant reject);

#[derive(Debug, Default)]
pub(crate) struct Past {
    fates: Shelf<Fate>,
    orders: Shelf<(Order, Origin)>,
    /// The fold has not read all reports of the session.
    pub(super) is_partial: bool,
    /// When the firm sent the newest request that is known to be forgotten, by its own clock.
    pub(crate) forgotten_ms: u64,
}

impl Past {
    pub(super) fn note_fate(&mut self, config: &Config, name: ClOrdId, fate: Fate) {
        let forget = |old: Fate| self.forgotten_ms = self.forgotten_ms.max(old.origin.sent_ms);
        if let Some(dropped) = self.fates.push(config, name.0, &fate) {
            Shelf::entries(&dropped.read()).map(|it| it.1).for_each(forget);
        }
    }

    pub(super) fn note_order(&mut self, config: &Config, order: Order) {
        let origin = order.origin;
        self.orders.push(config, order.state.order_id.0, &(order, origin));
    }

    /// The fates of the requests with this ClOrdID, newest first.
    pub(crate) fn fates(&self, name: ClOrdId) -> impl Iterator<Item = Fate> {
        self.fates.find(name.0)
    }

    /// True if no request of the session is forgotten.
    pub(crate) fn is_whole(&self) -> bool {
        !self.is_partial && self.fates.sealed_count < KEPT_MIN
    }

    pub(super) fn order(&self, id: OrderId) -> Option<Order> {
        self.orders.find(id.0).next().map(|(order, origin)| Order { origin, ..order })
    }
}

/// A block of values, with the fingerprints of their keys.
type Sealed = (Box<[u16]>, Box<dyn Block>);

/// The newest values of a sequence, by key. Memory has only a fingerprint of each older key.
#[derive(Debug)]
struct Shelf<T> {
    sealed: VecDeque<Sealed>,
    sealed_count: usize,
    /// The fingerprints and the bytes of the block that is being filled.
    prints: Vec<u16>,
    bytes: Vec<u8>,
    value: PhantomData<T>,
}

impl<T> Default for Shelf<T> {
    fn default() -> Self {
        let (sealed, sealed_count, prints, bytes, value) = Default::default();
        Self { sealed, sealed_count, prints, bytes, value }
    }
}

fn fingerprint(key: u64) -> u16 {
    xxh3_64(&key.to_le_bytes()) as u16
}

impl<T: for<'a> Item<'a>> Shelf<T> {
    fn entries(mut bytes: &[u8]) -> impl Iterator<Item = (u64, T)> {
        std::iter::from_fn(move || Item::read(&mut bytes))
    }

    /// Returns the newest of the blocks that are dropped to make room.
    fn push(&mut self, config: &Config, key: u64, value: &T) -> Option<Box<dyn Block>> {
        self.prints.push(fingerprint(key));
        key.write(&mut self.bytes);
        value.write(&mut self.bytes);
        if self.bytes.len() < config.block_bytes() / 2 {
            return None;
        }
        self.sealed_count += self.prints.len();
        self.sealed.push_back((self.prints[..].into(), config.scratch.put(self.bytes.clone())));
        self.prints.clear();
        self.bytes.clear();
        let mut dropped = None;
        while self.sealed_count - self.sealed[0].0.len() >= KEPT_MIN {
            let (prints, block) = self.sealed.pop_front()?;
            self.sealed_count -= prints.len();
            dropped = Some(block);
        }
        dropped
    }

    /// The values with this key, newest first.
    fn find(&self, key: u64) -> impl Iterator<Item = T> {
        let print = fingerprint(key);
        let open = self.prints.contains(&print).then(|| self.bytes.clone());
        let sealed = self.sealed.iter().rev().filter(move |it| it.0.contains(&print));
        open.into_iter().chain(sealed.map(|it| it.1.read())).flat_map(move |bytes| {
            let all = Self::entries(&bytes);
            Vec::from_iter(all.filter(|it| it.0 == key).map(|it| it.1)).into_iter().rev()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_past_knows_up_to_which_time_it_has_forgotten() {
        let config = Config::new(crate::Version::Fix44, "A", "B");
        let mut past = Past::default();
        for sent_ms in 1..100_000 {
            let origin = Origin { sent_ms, ..Origin::default() };
            let fate = Fate { origin, order: OrderId(0), meant: OrderId(0), reject: None };
            past.note_fate(&config, ClOrdId(sent_ms), fate);
        }
        assert_eq!([0, 1].map(|it| past.fates(ClOrdId(past.forgotten_ms + it)).count()), [0, 1]);
    }

    #[test]
    fn a_shelf_finds_its_newest_values_and_drops_older_ones() {
        let config = Config::new(crate::Version::Fix44, "A", "B");
        let mut shelf = Shelf::default();
        (0..200_000_u64).for_each(|value| _ = shelf.push(&config, value % 40_000, &value));
        for (key, values) in [(39_999, &[199_999, 159_999][..]), (14_464, &[174_464, 134_464])] {
            assert_eq!(Vec::from_iter(shelf.find(key)), values);
        }
        assert_eq!(shelf.find(40_000).count(), 0);
    }
}
