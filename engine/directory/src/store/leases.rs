//! Leases. They run on the lease clock, which only log entries move, and renewals are logged: a
//! deposed leader can neither end a lease nor renew one.
//!
//! Invariants: a lease never ends early. A new leader gives every lease its whole time again,
//! without a pass over them: a deadline is corrected when it comes up.

use super::Store;
use super::snapshot::SavedLease;
use crate::etcd::{Done, GrantRequest, LeaseId, LeaseResponse, LeasesResponse};
use crate::limits::VERSION_OVERHEAD_BYTES;
use crate::limits::{ETCD_TTL_MS_MIN, EXPIRIES_PER_ENTRY, TTL_MS_MAX, TTL_MS_MIN};
use crate::validate::require;
use crate::{Bytes, Error};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use gavel_types::planted;

/// Lease ids that the store picks count from here, so that they have 16 hex digits as etcd's do.
const FIRST_ID: i64 = 0x6761_0000_0000_0000;

#[derive(Debug, Default)]
pub(super) struct Leases {
    pub(super) by_id: BTreeMap<i64, SavedLease>,
    deadlines: BTreeSet<(u64, i64)>,
    keys: BTreeSet<(i64, Bytes)>,
    pub(super) picked: i64,
    /// When the current leader's term began.
    pub(super) term_began_ms: u64,
}

impl SavedLease {
    /// The lease's expiry time. One ms is added, because the clock was rounded down at the renewal.
    fn deadline_ms(&self) -> u64 {
        self.renewed_ms + self.ttl_ms + 1
    }

    fn ttl_s(&self) -> i64 {
        self.ttl_ms.div_ceil(1_000) as i64
    }
}

impl Leases {
    pub(super) fn len(&self) -> usize {
        self.by_id.len()
    }

    pub(super) fn exists(&self, id: i64) -> bool {
        self.by_id.contains_key(&id)
    }

    pub(super) fn due_ms(&self) -> u64 {
        self.deadlines.first().map_or(u64::MAX, |first| first.0)
    }

    pub(super) fn attach(&mut self, id: i64, key: &Bytes) {
        if id != 0 {
            self.keys.insert((id, key.clone()));
        }
    }

    pub(super) fn detach(&mut self, id: i64, key: &Bytes) {
        if id != 0 {
            self.keys.remove(&(id, key.clone()));
        }
    }

    pub(super) fn insert(&mut self, lease: SavedLease) {
        self.deadlines.insert((lease.deadline_ms(), lease.id));
        self.by_id.insert(lease.id, lease);
    }

    fn remove(&mut self, id: i64) -> Option<SavedLease> {
        let lease = self.by_id.remove(&id)?;
        self.deadlines.remove(&(lease.deadline_ms(), id));
        Some(lease)
    }

    fn renew(&mut self, id: i64, renewed_ms: u64) {
        if let Some(lease) = self.remove(id) {
            self.insert(SavedLease { renewed_ms, ..lease });
        }
    }

    fn keys_of(&self, id: i64) -> Vec<Bytes> {
        let from = self.keys.range((id, Bytes::default())..);
        from.take_while(|it| it.0 == id).map(|it| it.1.clone()).collect()
    }
}

impl Store {
    pub(crate) fn begin_term(&mut self) {
        if !planted!(self, OldLeaderEndsLeases) {
            self.leases.term_began_ms = self.clock_ms;
        }
    }

    /// Starts lease ids at a random offset, so that a client of an earlier directory cannot renew a
    /// lease of this one by the same id.
    pub(crate) fn seed_lease_ids(&mut self, random: u64) {
        if self.leases.picked == 0 {
            self.leases.picked = (random >> 16) as i64;
        }
    }

    pub(super) fn grant(&mut self, request: &GrantRequest) -> Result<LeaseResponse, Error> {
        let ttl_ms = match request.ttl_ms {
            0 => (request.ttl.max(0) as u64).saturating_mul(1_000).max(ETCD_TTL_MS_MIN),
            ttl_ms => ttl_ms.max(TTL_MS_MIN),
        };
        require(ttl_ms <= TTL_MS_MAX, Error::TtlTooLarge)?;
        require(!self.leases.exists(request.id), Error::LeaseExists)?;
        self.check_space(VERSION_OVERHEAD_BYTES)?;
        let mut id = request.id;
        while id == 0 || self.leases.exists(id) {
            self.leases.picked += 1;
            id = FIRST_ID + self.leases.picked;
        }
        self.leases.insert(SavedLease { id, ttl_ms, renewed_ms: self.clock_ms });
        Ok(self.describe(id))
    }

    pub(super) fn revoke(&mut self, id: i64) -> Result<Done, Error> {
        self.leases.remove(id).ok_or(Error::LeaseNotFound)?;
        let revision = self.revision + 1;
        for key in self.leases.keys_of(id) {
            self.delete_key(&key, revision);
        }
        Ok(Done { header: self.header() })
    }

    pub(super) fn keep_alive(&mut self, id: i64) -> LeaseResponse {
        self.leases.renew(id, self.clock_ms);
        self.describe(id)
    }

    fn describe(&self, id: i64) -> LeaseResponse {
        let ttl = self.leases.by_id.get(&id).map_or(0, SavedLease::ttl_s);
        LeaseResponse { header: self.header(), id, ttl, ..LeaseResponse::default() }
    }

    pub(crate) fn time_to_live(&self, request: &LeaseId) -> LeaseResponse {
        let unknown = LeaseResponse { ttl: -1, ..self.describe(request.id) };
        let Some(lease) = self.leases.by_id.get(&request.id) else { return unknown };
        let ends_ms = lease.renewed_ms.max(self.leases.term_began_ms) + lease.ttl_ms;
        LeaseResponse {
            ttl: (ends_ms.saturating_sub(self.clock_ms + 1) / 1_000) as i64,
            granted_ttl: lease.ttl_s(),
            keys: if request.keys { self.leases.keys_of(lease.id) } else { Vec::new() },
            ..unknown
        }
    }

    pub(super) fn list_leases(&self) -> LeasesResponse {
        let leases = self.leases.by_id.keys().map(|id| LeaseId { id: *id, keys: false }).collect();
        LeasesResponse { header: self.header(), leases }
    }

    pub(super) fn expire_leases(&mut self) {
        for _ in 0..EXPIRIES_PER_ENTRY {
            let first = self.leases.deadlines.first().filter(|first| first.0 <= self.clock_ms);
            let Some(&(_, id)) = first else { return };
            if self.leases.by_id[&id].renewed_ms < self.leases.term_began_ms {
                self.leases.renew(id, self.leases.term_began_ms);
            } else {
                self.revoke(id).expect("a deadline belongs to a lease");
            }
        }
    }
}
