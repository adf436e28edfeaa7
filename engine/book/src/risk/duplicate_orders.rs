//! The orders that the duplicate check remembers, for all *parties*: sessions, accounts and firms.
//!
//! Inputs -> outputs: accepted orders -> whether a party has entered the same one lately.
//! Invariants: entries are numbered from 1 in the order of time. A search follows one hash bucket
//! from its newest entry, and ends at the first that is too old, so nothing is ever removed.
//! Limits: the newest [`recent_max`] entries.
//! Not here: the check against each party's last order, the only one before version 5 (mod.rs).

use alloc::vec;
use alloc::vec::Vec;
use gavel_types::{Account, FirmId, Nanos, Price, Qty, SessionSlot, Side, SymbolId};
use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes, KnownLayout};

/// How many orders are remembered in a venue with this `orders_max`. An order counts once for each
/// of its session, account and firm that has the check.
pub(crate) fn recent_max(orders_max: u32) -> u32 {
    (orders_max / 8).max(64)
}

/// Whose order is remembered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sender {
    Session(SessionSlot),
    Account(Account),
    Firm(FirmId),
}

impl Sender {
    #[inline(always)]
    pub(crate) fn word(self) -> u64 {
        match self {
            Self::Session(session) => session.0.into(),
            Self::Account(account) => 1 << 32 | u64::from(account.0),
            Self::Firm(firm) => 2 << 32 | u64::from(firm.0),
        }
    }

    pub(crate) fn of_word(word: u64) -> Option<Self> {
        let id = word as u32;
        let all =
            [Self::Session(SessionSlot(id)), Self::Account(Account(id)), Self::Firm(FirmId(id))];
        all.get((word >> 32) as usize).copied()
    }
}

/// The fields that make two orders the same: price, StopPx, quantity, and symbol with side.
#[derive(Clone, Copy, Debug, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(transparent)]
pub(crate) struct Fields([u64; 4]);

impl Fields {
    /// A placeholder that equals no real order's fields.
    pub(crate) const NONE: Self = Self([0; 4]);

    /// The arguments of [`Fields::new`]; `None` for [`Fields::NONE`].
    pub(crate) fn parts(self) -> Option<(SymbolId, Side, [Price; 2], Qty)> {
        let Self([price, stop_px, qty, place]) = self;
        let prices = [price, stop_px].map(|it| Price(it as i64));
        Some((SymbolId((place >> 8) as u32), Side::from_code(place as u8)?, prices, Qty(qty)))
    }

    #[inline(always)]
    pub(crate) fn new(
        symbol: SymbolId,
        side: Side,
        [price, stop_px]: [Price; 2],
        qty: Qty,
    ) -> Self {
        let place = u64::from(symbol.0) << 8 | u64::from(side.code());
        Self([price.0 as u64, stop_px.0 as u64, qty.0, place])
    }
}

/// An order's fields with their hash, which is computed once for its session, account and firm.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Hashed {
    pub(crate) fields: Fields,
    hash: u64,
}

/// A remembered order. It is also a row of a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
pub(crate) struct Entry {
    pub(crate) fields: Fields,
    /// The party that entered the order, as encoded by [`Sender::word`].
    pub(crate) sender: u64,
    pub(crate) at: Nanos,
    /// In the table, the number of the bucket's previous entry. In a snapshot, how many entries
    /// were made after this one.
    pub(crate) link: u64,
}

#[derive(Debug)]
pub(crate) struct Recent {
    /// A ring of the remembered orders, indexed by their numbers. Its length is a power of two.
    entries: Vec<Entry>,
    /// The number of the newest entry in each hash bucket, or 0. There are as many buckets as
    /// entries.
    buckets: Vec<u64>,
    /// The number of the newest entry.
    pub(crate) newest: u64,
    /// Entries up to this number were dropped before `limit` last changed, and stay dropped.
    dropped: u64,
    limit: u64,
    secret: [u64; 2],
}

impl Recent {
    pub(crate) fn new(orders_max: u32) -> Self {
        let limit = recent_max(orders_max);
        let len = limit.next_power_of_two() as usize;
        let entries = vec![Entry::new_zeroed(); len];
        let buckets = vec![0; len];
        Self { entries, buckets, newest: 0, dropped: 0, limit: limit.into(), secret: secret_of(0) }
    }

    /// Takes a secret key for the hash. The table must be empty.
    pub(crate) fn take_key(&mut self, key: u64) {
        self.secret = secret_of(key);
    }

    pub(crate) fn limit(&mut self, orders_max: u32) {
        self.dropped = self.last_dropped();
        self.limit = recent_max(orders_max).into();
    }

    #[inline(always)]
    fn last_dropped(&self) -> u64 {
        self.newest.saturating_sub(self.limit).max(self.dropped)
    }

    #[inline(always)]
    pub(crate) fn hashed(&self, fields: Fields) -> Hashed {
        let Fields(words) = fields;
        let [first, second] = self.secret;
        let hash =
            fold(words[0] ^ first, words[2] ^ second) ^ fold(words[1] ^ second, words[3] ^ first);
        Hashed { fields, hash }
    }

    #[inline(always)]
    fn bucket(&self, sender: u64, order: &Hashed) -> usize {
        fold(order.hash ^ sender, self.secret[1]) as usize & (self.buckets.len() - 1)
    }

    #[inline(always)]
    fn entry(&self, number: u64) -> &Entry {
        &self.entries[number as usize & (self.entries.len() - 1)]
    }

    /// True if the sender has entered the same order after the entry numbered `after`, and less
    /// than `within_ns` before `now`.
    #[inline(always)]
    pub(crate) fn has(
        &self,
        (sender, after): (Sender, u64),
        order: &Hashed,
        now: Nanos,
        within_ns: u64,
    ) -> bool {
        let sender = sender.word();
        let after = after.max(self.last_dropped());
        let mut number = self.buckets[self.bucket(sender, order)];
        while number > after && now.since(self.entry(number).at) < within_ns {
            let entry = self.entry(number);
            if entry.sender == sender && entry.fields == order.fields {
                return true;
            }
            number = entry.link;
        }
        false
    }

    #[inline(always)]
    pub(crate) fn add(&mut self, sender: Sender, order: &Hashed, at: Nanos) {
        self.newest += 1;
        let sender = sender.word();
        let place = self.newest as usize & (self.entries.len() - 1);
        let bucket = self.bucket(sender, order);
        let link = core::mem::replace(&mut self.buckets[bucket], self.newest);
        self.entries[place] = Entry { fields: order.fields, sender, at, link };
    }

    /// The entries as rows of a snapshot, oldest first, each with its number.
    pub(crate) fn rows(&self) -> impl Iterator<Item = (u64, Entry)> + '_ {
        let numbers = self.last_dropped() + 1..=self.newest;
        let rows = numbers.map(|it| (it, Entry { link: self.newest - it, ..*self.entry(it) }));
        rows.filter(|(_, row)| row.sender != u64::MAX)
    }

    /// Restores a snapshot's rows: call it with each, oldest first, and then with `None`. Returns
    /// false if a row is out of order or beyond the table's limit.
    pub(crate) fn restore(&mut self, row: Option<(Sender, &Entry)>) -> bool {
        let before =
            row.map_or(Some(self.limit), |(_, row)| (self.limit - 1).checked_sub(row.link));
        let Some(before) = before.filter(|before| *before >= self.newest) else { return false };
        while self.newest < before {
            self.newest += 1;
            let place = self.newest as usize & (self.entries.len() - 1);
            self.entries[place].sender = u64::MAX;
        }
        row.into_iter()
            .for_each(|(sender, row)| self.add(sender, &self.hashed(row.fields), row.at));
        true
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        size_of_val(&self.entries[..]) + size_of_val(&self.buckets[..])
    }
}

#[inline(always)]
fn fold(one: u64, other: u64) -> u64 {
    let product = u128::from(one) * u128::from(other);
    product as u64 ^ (product >> 64) as u64
}

fn secret_of(key: u64) -> [u64; 2] {
    [1, 2].map(|seed| xxhash_rust::xxh3::xxh3_64_with_seed(&key.to_le_bytes(), seed) | 1)
}
