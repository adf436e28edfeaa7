//! The store's part of a snapshot.

use super::Store;
use super::versions::Version;
use crate::Quota;
use crate::etcd::KeyValue;
use crate::machine::Item;
use gavel_types::planted;

messages! {
    pub(crate) struct SavedStore {
        1 revision: i64,
        2 compacted: i64,
        3 trimmed: i64,
        4 clock_ms: u64,
        5 trim_at_ms: u64,
        6 term_began_ms: u64,
        7 picked: i64,
        8 quota: Quota,
    }
    pub(crate) struct SavedLease { 1 id: i64, 2 ttl_ms: u64, 3 renewed_ms: u64 }
}

impl Store {
    pub(crate) fn save(&self, put: &mut dyn FnMut(Item)) {
        put(Item::Store(SavedStore {
            revision: self.revision,
            compacted: self.compacted,
            trimmed: self.versions.trimmed,
            clock_ms: self.clock_ms,
            trim_at_ms: self.trim_at_ms,
            term_began_ms: self.leases.term_began_ms,
            picked: self.leases.picked,
            quota: self.quota.clone(),
        }));
        self.leases.by_id.values().for_each(|lease| put(Item::Lease(lease.clone())));
        self.versions.all().for_each(|kv| put(Item::Version(kv)));
    }

    pub(crate) fn restore(&mut self, saved: SavedStore) {
        SavedStore {
            revision: self.revision,
            compacted: self.compacted,
            trimmed: self.versions.trimmed,
            clock_ms: self.clock_ms,
            trim_at_ms: self.trim_at_ms,
            term_began_ms: self.leases.term_began_ms,
            picked: self.leases.picked,
            quota: self.quota,
        } = saved;
    }

    pub(crate) fn restore_lease(&mut self, lease: SavedLease) {
        self.leases.insert(lease);
    }

    pub(crate) fn restore_version(&mut self, kv: KeyValue) {
        let KeyValue { key, create_revision, mod_revision, version, value, lease } = kv;
        if planted!(self, RevisionFalls) && version > 0 {
            self.revision = mod_revision;
        }
        let version = Version { create_revision, mod_revision, version, lease, value };
        let before = self.versions.write(&key, |_| version);
        self.leases.detach(before.map_or(0, |it| it.lease), &key);
        self.leases.attach(lease, &key);
    }
}
