//! A naive reference model of the store: it copies all keys for every revision, and runs a
//! transaction on a copy. Tests and the simulator compare the real store with it.
//!
//! Not here: time (the caller revokes what expires), quotas, and the checks that need no state.

use crate::etcd::*;
use crate::protocol::{Call, Reply};
use crate::validate::{require, validate};
use crate::{Bytes, Error};
use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;

type Keys = BTreeMap<Bytes, KeyValue>;

#[derive(Clone, Debug)]
pub struct Reference {
    /// By revision: all keys, and the events that led to them.
    revisions: Vec<(Keys, Vec<Event>)>,
    compacted: i64,
    leases: Vec<i64>,
}

impl Default for Reference {
    fn default() -> Self {
        Self { revisions: vec![Default::default(); 2], compacted: -1, leases: Vec::new() }
    }
}

/// The next revision while it is made.
struct Draft<'a> {
    base: &'a Reference,
    /// The revision that it starts from.
    at: i64,
    keys: Keys,
    events: Vec<Event>,
}

impl Reference {
    #[must_use]
    pub fn revision(&self) -> i64 {
        self.revisions.len() as i64 - 1
    }

    /// The events of a revision, with their previous values.
    #[must_use]
    pub fn events(&self, revision: i64) -> &[Event] {
        &self.revisions[revision as usize].1
    }

    fn draft(&self, at: i64) -> Draft<'_> {
        Draft { base: self, at, keys: self.revisions[at as usize].0.clone(), events: Vec::new() }
    }

    /// What a call on keys would have answered when the store was at this revision.
    ///
    /// # Errors
    /// The same errors as the real store.
    pub fn answer_at(&self, revision: i64, call: &Call) -> Result<Reply, Error> {
        self.draft(revision).call(call)
    }

    /// # Errors
    /// The same errors as the real store. A lease grant must name its id.
    pub fn execute(&mut self, call: &Call) -> Result<Reply, Error> {
        validate(call)?;
        let header = Header::at(self.revision());
        match call {
            Call::Compact(at) => {
                require(at.revision > self.compacted, Error::Compacted)?;
                require(at.revision <= self.revision(), Error::FutureRevision)?;
                self.compacted = at.revision;
                return Ok(Reply::Compact(Done { header }));
            }
            &Call::Grant(GrantRequest { id, ttl, .. }) => {
                require(!self.leases.contains(&id), Error::LeaseExists)?;
                self.leases.push(id);
                return Ok(Reply::Grant(LeaseResponse { header, id, ttl, ..Default::default() }));
            }
            Call::Revoke(lease) => {
                require(self.leases.contains(&lease.id), Error::LeaseNotFound)?;
                self.leases.retain(|id| *id != lease.id);
            }
            _ => {}
        }
        let mut draft = self.draft(self.revision());
        let reply = draft.call(call)?;
        if !draft.events.is_empty() {
            self.revisions.push((draft.keys, draft.events));
        }
        Ok(reply)
    }
}

impl Draft<'_> {
    fn header(&self) -> Header {
        Header::at(self.at + i64::from(!self.events.is_empty()))
    }

    fn call(&mut self, call: &Call) -> Result<Reply, Error> {
        Ok(match call {
            Call::Range(range) => Reply::Range(self.range(range)?),
            Call::Put(put) => Reply::Put(self.put(put)?),
            Call::Delete(delete) => Reply::Delete(self.delete(delete)),
            Call::Txn(txn) => {
                let response = self.txn(txn)?;
                Reply::Txn(TxnResponse { header: self.header(), ..response })
            }
            Call::Revoke(lease) => {
                self.remove(|kv| kv.lease == lease.id);
                Reply::Revoke(Done { header: self.header() })
            }
            _ => return Err(Error::Unimplemented),
        })
    }

    fn range(&self, range: &RangeRequest) -> Result<RangeResponse, Error> {
        let mut keys = &self.keys;
        if range.revision > 0 {
            require(range.revision <= self.at, Error::FutureRevision)?;
            require(range.revision >= self.base.compacted, Error::Compacted)?;
            keys = &self.base.revisions[range.revision as usize].0;
        }
        let mut kvs: Vec<_> = keys.values().cloned().collect();
        kvs.retain(|kv| range.span().contains(&kv.key));
        let count = kvs.len() as i64;
        kvs.retain(|kv| {
            !range.count_only
                && kv.mod_revision >= range.min_mod_revision
                && kv.create_revision >= range.min_create_revision
                && (range.max_mod_revision == 0 || kv.mod_revision <= range.max_mod_revision)
                && (range.max_create_revision == 0
                    || kv.create_revision <= range.max_create_revision)
        });
        let rank = |kv: &KeyValue| match range.sort_target {
            SortTarget::VERSION => (kv.version, Bytes::default()),
            SortTarget::CREATE => (kv.create_revision, Bytes::default()),
            SortTarget::MOD => (kv.mod_revision, Bytes::default()),
            SortTarget::VALUE => (0, kv.value.clone()),
            _ => (0, kv.key.clone()),
        };
        match range.sort_order {
            SortOrder::DESCEND => kvs.sort_by_key(|kv| core::cmp::Reverse(rank(kv))),
            _ => kvs.sort_by_key(rank),
        }
        let more = range.limit > 0 && kvs.len() as i64 > range.limit;
        if more {
            kvs.truncate(range.limit as usize);
        }
        kvs.iter_mut().filter(|_| range.keys_only).for_each(|kv| kv.value = Bytes::default());
        Ok(RangeResponse { header: self.header(), kvs, more, count })
    }

    fn put(&mut self, put: &PutRequest) -> Result<PutResponse, Error> {
        let prev_kv = self.keys.get(&put.key).cloned();
        require(prev_kv.is_some() || !(put.ignore_value || put.ignore_lease), Error::KeyNotFound)?;
        require(put.lease == 0 || self.base.leases.contains(&put.lease), Error::LeaseNotFound)?;
        let new =
            KeyValue { key: put.key.clone(), create_revision: self.at + 1, ..Default::default() };
        let kv = self.keys.entry(put.key.clone()).or_insert(new);
        kv.mod_revision = self.at + 1;
        kv.version += 1;
        if put.append {
            kv.value = Bytes::new([&*kv.value, &*put.value].concat());
        } else if !put.ignore_value {
            kv.value = put.value.clone();
        }
        if put.lease != 0 || !(put.ignore_lease || put.append) {
            kv.lease = put.lease;
        }
        self.events.push(Event { kind: EventType::PUT, kv: kv.clone(), prev_kv: prev_kv.clone() });
        Ok(PutResponse { header: self.header(), prev_kv: prev_kv.filter(|_| put.prev_kv) })
    }

    fn remove(&mut self, is_meant: impl Fn(&KeyValue) -> bool) -> Vec<KeyValue> {
        let removed: Vec<_> = self.keys.values().filter(|kv| is_meant(kv)).cloned().collect();
        for old in &removed {
            self.keys.remove(&old.key);
            let kv =
                KeyValue { key: old.key.clone(), mod_revision: self.at + 1, ..Default::default() };
            self.events.push(Event { kind: EventType::DELETE, kv, prev_kv: Some(old.clone()) });
        }
        removed
    }

    fn delete(&mut self, delete: &DeleteRequest) -> DeleteResponse {
        let mut prev_kvs = self.remove(|kv| delete.span().contains(&kv.key));
        let deleted = prev_kvs.len() as i64;
        prev_kvs.retain(|_| delete.prev_kv);
        DeleteResponse { header: self.header(), deleted, prev_kvs }
    }

    fn holds(&self, compare: &Compare) -> bool {
        let mut kvs: Vec<_> = self.base.revisions[self.at as usize].0.values().cloned().collect();
        kvs.retain(|kv| compare.span().contains(&kv.key));
        if kvs.is_empty() && compare.target != CompareTarget::VALUE {
            kvs.push(KeyValue::default());
        }
        let holds = |kv: &KeyValue| {
            let order = [
                kv.version.cmp(&compare.version),
                kv.create_revision.cmp(&compare.create_revision),
                kv.mod_revision.cmp(&compare.mod_revision),
                kv.value.cmp(&compare.value),
                kv.lease.cmp(&compare.lease),
            ][compare.target.0 as usize];
            [order.is_eq(), order.is_gt(), order.is_lt(), order.is_ne()][compare.result.0 as usize]
        };
        !kvs.is_empty() && kvs.iter().all(holds)
    }

    fn txn(&mut self, txn: &TxnRequest) -> Result<TxnResponse, Error> {
        let succeeded = txn.compare.iter().all(|compare| self.holds(compare));
        let mut responses = Vec::new();
        for op in if succeeded { &txn.success } else { &txn.failure } {
            responses.push(match op {
                Op::Range(range) => OpResponse::Range(self.range(range)?),
                Op::Put(put) => OpResponse::Put(self.put(put)?),
                Op::Delete(delete) => OpResponse::Delete(self.delete(delete)),
                Op::Txn(txn) => OpResponse::Txn(self.txn(txn)?),
                Op::Unset => OpResponse::Unset,
            });
        }
        Ok(TxnResponse { header: Header::default(), succeeded, responses })
    }
}
