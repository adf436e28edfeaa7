//! The store: etcd's data model.
//!
//! Inputs -> outputs: validated calls -> replies.
//! Invariants: a call that changes keys makes one revision; a refused call changes nothing.
//! Limits: the [`Quota`].
//! Not here: sessions and cache holds (machine/), watches (service/).

mod incremental_range_read;
mod leases;
mod range;
mod snapshot;
mod txn;
mod versions;

pub(crate) use incremental_range_read::Scan;
pub(crate) use snapshot::{SavedLease, SavedStore};

use crate::etcd::*;
use crate::keys::{SERVING, shard_state_key};
use crate::limits::{
    MOVABLE_BYTES_MAX, REPLY_BYTES_MAX, REQUEST_BYTES_MAX, VERSION_OVERHEAD_BYTES,
};
use crate::protocol::{Call, Reply};
use crate::validate::require;
use crate::{Bytes, Error, Quota};
use alloc::vec::Vec;
use gavel_types::planted;
use leases::Leases;
use versions::{Version, Versions};

/// How long compacted changes are kept for the watchers that are still reading them (ms).
const TRIM_DELAY_MS: u64 = 1_000;
/// One log entry trims whole revisions until it has dropped this many changes.
const TRIMS_PER_ENTRY: usize = 1_024;

/// What a store holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Usage {
    pub revision: i64,
    /// The compacted revision; -1 before the first compaction.
    pub compacted: i64,
    pub keys: usize,
    pub leases: usize,
    /// What counts against [`Quota::live_bytes`].
    pub live_bytes: usize,
    /// What counts against [`Quota::history_bytes`].
    pub history_bytes: usize,
}

#[derive(Debug, Default)]
pub(crate) struct Store {
    pub(crate) versions: Versions,
    pub(crate) revision: i64,
    pub(crate) compacted: i64,
    /// The lease clock: time that leaders have counted (ms).
    pub(crate) clock_ms: u64,
    pub(crate) quota: Quota,
    leases: Leases,
    trim_at_ms: u64,
    /// Not replicated: the last revision that this process has skipped for a new history.
    skipped: i64,
    /// Not replicated: the free bytes when a write was last refused. Reset once more are free.
    refused_at_free_bytes: u64,
    #[cfg(feature = "sim")]
    pub(crate) mutation: Option<crate::Mutation>,
}

impl Store {
    pub(crate) fn new() -> Self {
        Self { revision: 1, compacted: -1, quota: Quota::DEFAULT, ..Self::default() }
    }

    pub(crate) fn usage(&self) -> Usage {
        Usage {
            revision: self.revision,
            compacted: self.compacted,
            keys: self.versions.live_keys,
            leases: self.leases.len(),
            live_bytes: self.versions.live_bytes + self.leases.len() * VERSION_OVERHEAD_BYTES,
            history_bytes: self.versions.history_bytes,
        }
    }

    pub(crate) fn header(&self) -> Header {
        Header::at(self.revision)
    }

    pub(crate) fn live(&self, key: &Bytes) -> Option<KeyValue> {
        self.versions.live(key).map(|version| version.with_key(key))
    }

    pub(crate) fn check_shard(&self, shard: u64) -> Result<(), Error> {
        let state = || self.versions.live(shard_state_key(shard).as_bytes());
        let serves = shard == 0 || state().is_some_and(|it| it.value.ends_with(SERVING.as_bytes()));
        require(serves, Error::WrongShard)
    }

    /// Answers a call that changes nothing. The reply has at most `room_bytes` of keys and values.
    pub(crate) fn read(&self, call: &Call, mut room_bytes: usize) -> Result<Reply, Error> {
        let room = &mut room_bytes;
        Ok(match call {
            Call::Range(request) => Reply::Range(self.range(request, room)?),
            Call::Get(request) => Reply::Get(self.batch(&request.keys, room)?),
            Call::Txn(request) => Reply::Txn(self.read_txn(request, room)?),
            Call::Leases(_) => Reply::Leases(self.list_leases()),
            Call::Hash(_) => Reply::Hash(HashResponse { compact_revision: 0, ..self.hash(0)? }),
            Call::HashKv(at) => Reply::HashKv(self.hash(at.revision)?),
            _ => return Err(Error::Unimplemented),
        })
    }

    /// Applies a call of the log.
    pub(crate) fn execute(&mut self, call: &Call) -> Result<Reply, Error> {
        let next = self.revision + 1;
        let reply = match call {
            Call::Put(request) => {
                self.check_space(self.check_put(request)?)?;
                Reply::Put(self.put(request, next))
            }
            Call::Delete(request) => {
                self.check_delete(request, &mut { REPLY_BYTES_MAX })?;
                Reply::Delete(self.delete(request, next))
            }
            Call::Txn(request) => Reply::Txn(self.txn(request)?),
            Call::Compact(at) => Reply::Compact(self.compact(at.revision)?),
            Call::Grant(request) => Reply::Grant(self.grant(request)?),
            Call::Revoke(lease) => Reply::Revoke(self.revoke(lease.id)?),
            Call::KeepAlive(lease) => Reply::KeepAlive(self.keep_alive(lease.id)),
            Call::TimeToLive(lease) => Reply::TimeToLive(self.time_to_live(lease)),
            _ => return self.read(call, REPLY_BYTES_MAX),
        };
        if self.free_bytes() > self.refused_at_free_bytes {
            self.refused_at_free_bytes = 0;
        }
        self.trim();
        Ok(reply)
    }

    /// Notes that a write was refused because it would exceed the quota.
    pub(crate) fn note_refusal(&mut self) {
        self.refused_at_free_bytes = self.free_bytes();
    }

    fn free_bytes(&self) -> u64 {
        self.quota.live_bytes.saturating_sub(self.usage().live_bytes as u64)
    }

    /// True if the quota is almost used up, or nothing was freed since a write was refused for it.
    /// One oversized write does not make a store count as full while it is more than half empty.
    pub(crate) fn is_full(&self) -> bool {
        let least = (self.quota.live_bytes / 100).min(REQUEST_BYTES_MAX as u64);
        self.free_bytes() <= least.max(self.refused_at_free_bytes.min(self.quota.live_bytes / 2))
    }

    fn check_space(&self, more_bytes: usize) -> Result<(), Error> {
        let fits = (self.usage().live_bytes + more_bytes) as u64 <= self.quota.live_bytes;
        require(fits || more_bytes == 0, Error::NoSpace)
    }

    /// Returns how many bytes the put adds at most.
    fn check_put(&self, put: &PutRequest) -> Result<usize, Error> {
        if put.ignore_value || put.ignore_lease {
            self.versions.live(&put.key).ok_or(Error::KeyNotFound)?;
        }
        require(put.lease == 0 || self.leases.exists(put.lease), Error::LeaseNotFound)?;
        if put.append {
            let before = self.versions.live(&put.key).map_or(0, |it| it.value.len());
            let after = put.key.len() + before + put.value.len();
            require(after <= MOVABLE_BYTES_MAX, Error::RequestTooLarge)?;
        }
        Ok(put.key.len() + put.value.len() + VERSION_OVERHEAD_BYTES)
    }

    fn put(&mut self, put: &PutRequest, revision: i64) -> PutResponse {
        let keeps_lease = put.ignore_lease || (put.append && put.lease == 0);
        // An earlier operation of the transaction may have deleted the key: the put begins it anew.
        let is_anew = self.versions.undo(&put.key, revision).is_some();
        let make = |before: Option<&Version>| Version {
            create_revision: before.map_or(revision, |it| it.create_revision),
            mod_revision: revision,
            version: match put.moved_version {
                ..=0 => before.map_or(1, |it| it.version.saturating_add(1)),
                moved => moved,
            },
            lease: before.filter(|_| keeps_lease).map_or(put.lease, |it| it.lease),
            value: match before {
                Some(it) if put.ignore_value => it.value.clone(),
                Some(it) if put.append => Bytes::new([&*it.value, &*put.value].concat()),
                _ => put.value.clone(),
            },
        };
        let before = self.versions.write(&put.key, |before| make(before.filter(|_| !is_anew)));
        let before = before.filter(|_| !is_anew);
        if !keeps_lease {
            self.leases.detach(before.map_or(0, |it| it.lease), &put.key);
            self.leases.attach(put.lease, &put.key);
        }
        self.revision = revision;
        let prev_kv = before.filter(|_| put.prev_kv).map(|it| it.with_key(&put.key));
        PutResponse { header: self.header(), prev_kv }
    }

    fn check_delete(&self, delete: &DeleteRequest, room: &mut usize) -> Result<(), Error> {
        if !delete.prev_kv {
            return Ok(());
        }
        let mut keys = self.versions.range(delete.span(), self.revision);
        keys.try_for_each(|(key, version)| range::charge(version.with_key(key), room).map(drop))
    }

    fn delete(&mut self, delete: &DeleteRequest, revision: i64) -> DeleteResponse {
        let keys = self.versions.range(delete.span(), self.revision);
        let keys: Vec<_> = keys.map(|(key, _)| key.clone()).collect();
        let mut prev_kvs = Vec::new();
        for key in &keys {
            let before = self.delete_key(key, revision);
            prev_kvs.extend(delete.prev_kv.then(|| before.with_key(key)));
        }
        DeleteResponse { header: self.header(), deleted: keys.len() as i64, prev_kvs }
    }

    fn delete_key(&mut self, key: &Bytes, revision: i64) -> Version {
        // An earlier operation of the transaction may have put the key: only the deletion is kept.
        let undone = self.versions.undo(key, revision);
        let deletion = Version { mod_revision: revision, ..Version::default() };
        let before = self.versions.write(key, |_| deletion);
        let before = undone.or_else(|| before.cloned()).expect("only live keys are deleted");
        self.leases.detach(before.lease, key);
        self.revision = revision;
        before
    }

    fn compact(&mut self, revision: i64) -> Result<Done, Error> {
        require(revision > self.compacted, Error::Compacted)?;
        require(revision <= self.revision, Error::FutureRevision)?;
        self.compacted = revision;
        self.trim_at_ms = self.clock_ms + TRIM_DELAY_MS;
        Ok(Done { header: self.header() })
    }

    /// Skips and compacts every revision that a lost history may have reached. A directory makes
    /// less than one a microsecond.
    pub(crate) fn begin_history(&mut self, began_us: u64) {
        self.skipped = self.revision.max(began_us as i64);
        self.revision = self.skipped + 1;
        self.compacted = self.skipped + 1;
    }

    /// The last revision from which a running watcher cannot go on.
    pub(crate) fn unwatchable(&self) -> i64 {
        self.versions.trimmed.max(self.skipped)
    }

    /// When the oldest changes are to be dropped.
    fn trim_due_ms(&self) -> Option<u64> {
        let oldest = self.versions.oldest_change()?;
        if self.versions.history_bytes as u64 > self.quota.history_bytes && oldest < self.revision {
            return Some(0);
        }
        let kept = self.compacted + i64::from(planted!(self, CompactsOwnRevision));
        (oldest < kept).then_some(self.trim_at_ms)
    }

    /// Frees compacted history, and compacts what exceeds the quota.
    fn trim(&mut self) {
        let mut dropped = 0;
        while dropped < TRIMS_PER_ENTRY && self.trim_due_ms().is_some_and(|at| at <= self.clock_ms)
        {
            dropped += self.versions.trim_revision();
            if planted!(self, CompactsOwnRevision) && self.versions.trimmed == self.compacted {
                self.versions.trimmed -= 1;
            }
            self.compacted = self.compacted.max(self.versions.trimmed + 1);
        }
    }

    /// When [`Store::advance`] has work.
    pub(crate) fn due_ms(&self) -> u64 {
        self.leases.due_ms().min(self.trim_due_ms().unwrap_or(u64::MAX))
    }

    /// Moves the lease clock, and does a bounded part of what is due.
    pub(crate) fn advance(&mut self, clock_ms: u64) {
        self.clock_ms = self.clock_ms.max(clock_ms);
        self.expire_leases();
        self.trim();
    }
}
