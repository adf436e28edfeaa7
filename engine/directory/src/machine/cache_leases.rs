//! Cache holds: short read leases on keys, which make hits in a client's cache linearizable.
//!
//! A write to a held key is parked until every holder has released it or timed out.
//! Invariants: a key gets no new hold while a write waits for it, so a write waits at most
//! [`HOLD_MS_MAX`]; the later writes of its session wait behind it.
//! Limits: [`HOLDS_MAX`], [`PARKED_MAX`], [`PARKED_BYTES_MAX`].

use super::{Entry, Item, Notice};
use crate::keys::Span;
use crate::limits::{EXPIRIES_PER_ENTRY, HOLD_MS_MAX, HOLDS_MAX, HOT_KEY_BYTES_MAX};
use crate::limits::{PARKED_BYTES_MAX, PARKED_MAX};
use crate::protobuf::Message;
use crate::protocol::{HoldRequest, Request};
use crate::validate::{may_write, require};
use crate::{Bytes, Error};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

messages! {
    pub(crate) struct SavedHold {
        1 key: Bytes,
        2 holder: u64,
        3 deadline_ms: u64,
        4 is_recalled: bool,
    }
}

#[derive(Debug, Default)]
pub(super) struct Holds {
    by_key: BTreeMap<Bytes, BTreeMap<u64, SavedHold>>,
    deadlines: BTreeSet<(u64, Bytes, u64)>,
    parked: Vec<Entry>,
    parked_bytes: usize,
    parked_sessions: BTreeSet<u64>,
    /// A key lost its last hold in the entry that is being applied.
    has_freed: bool,
}

fn writes(entry: &Entry, test: &mut dyn FnMut(Span<'_>) -> bool) -> bool {
    entry.request.as_ref().is_some_and(|request| may_write(&request.call, test))
}

impl Holds {
    fn covers(&self, span: Span<'_>) -> bool {
        self.by_key.range::<[u8], _>(span.bounds()).next().is_some()
    }

    pub(super) fn blocks(&self, Request { call, session, .. }: &Request) -> bool {
        let is_behind = || self.parked_sessions.contains(session) && call.needs_session();
        !self.by_key.is_empty() && (is_behind() || may_write(call, &mut |span| self.covers(span)))
    }

    /// Returns the time granted, which is 0 if the key cannot be held now.
    pub(super) fn grant(&mut self, request: &HoldRequest, clock_ms: u64) -> u64 {
        let key = request.key.clone();
        let holder = request.holder;
        if self.deadlines.len() >= HOLDS_MAX
            || key.len() > HOT_KEY_BYTES_MAX
            || self.parked.iter().any(|entry| writes(entry, &mut |span| span.contains(&key)))
        {
            return 0;
        }
        let ttl_ms = request.ttl_ms.min(HOLD_MS_MAX);
        let earlier_ms = self.release(&key, holder).unwrap_or(0);
        let deadline_ms = earlier_ms.max(clock_ms + ttl_ms + 1);
        self.insert(SavedHold { key, holder, deadline_ms, is_recalled: false });
        ttl_ms
    }

    pub(super) fn insert(&mut self, hold: SavedHold) {
        self.deadlines.insert((hold.deadline_ms, hold.key.clone(), hold.holder));
        self.by_key.entry(hold.key.clone()).or_default().insert(hold.holder, hold);
    }

    /// Returns the deadline of the hold, if there was one.
    pub(super) fn release(&mut self, key: &Bytes, holder: u64) -> Option<u64> {
        let holders = self.by_key.get_mut(key)?;
        let hold = holders.remove(&holder)?;
        if holders.is_empty() {
            self.by_key.remove(key);
            self.has_freed = true;
        }
        self.deadlines.remove(&(hold.deadline_ms, hold.key, holder));
        Some(hold.deadline_ms)
    }

    /// Parks a write, and returns a notice for each hold that was not recalled yet.
    pub(super) fn park(&mut self, entry: Entry) -> Result<Vec<Notice>, Error> {
        let has_room = self.parked.len() < PARKED_MAX && self.parked_bytes < PARKED_BYTES_MAX;
        require(has_room, Error::TooManyRequests)?;
        let mut recalled = Vec::new();
        writes(&entry, &mut |span| {
            let keys = self.by_key.range_mut::<[u8], _>(span.bounds());
            for hold in keys.flat_map(|(_, it)| it.values_mut()).filter(|it| !it.is_recalled) {
                hold.is_recalled = true;
                recalled.push(Notice::Recalled(hold.holder, hold.key.clone()));
            }
            false
        });
        self.enqueue(entry);
        Ok(recalled)
    }

    pub(super) fn enqueue(&mut self, entry: Entry) {
        self.parked_bytes += entry.to_vec().len();
        self.keep(entry);
    }

    fn keep(&mut self, entry: Entry) {
        self.parked_sessions
            .extend(entry.request.iter().map(|it| it.session).filter(|it| *it != 0));
        self.parked.push(entry);
    }

    /// The parked writes that can run now, in log order.
    pub(super) fn take_unblocked(&mut self) -> Vec<Entry> {
        if !core::mem::take(&mut self.has_freed) {
            return Vec::new();
        }
        self.parked_sessions.clear();
        let mut free = Vec::new();
        for entry in core::mem::take(&mut self.parked) {
            match entry.request.as_ref().is_some_and(|request| self.blocks(request)) {
                true => self.keep(entry),
                false => free.push(entry),
            }
        }
        self.parked_bytes -= free.iter().map(|entry| entry.to_vec().len()).sum::<usize>();
        free
    }

    pub(super) fn due_ms(&self) -> u64 {
        self.deadlines.first().map_or(u64::MAX, |first| first.0)
    }

    pub(super) fn expire(&mut self, clock_ms: u64) {
        for _ in 0..EXPIRIES_PER_ENTRY {
            let first = self.deadlines.first().filter(|first| first.0 <= clock_ms);
            let Some((_, key, holder)) = first.cloned() else { return };
            self.release(&key, holder);
        }
    }

    pub(super) fn save(&self, put: &mut dyn FnMut(Item)) {
        self.by_key.values().flat_map(BTreeMap::values).for_each(|it| put(Item::Hold(it.clone())));
        self.parked.iter().for_each(|entry| put(Item::Parked(entry.clone())));
    }
}
