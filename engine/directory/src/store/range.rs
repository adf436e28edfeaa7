//! Reads of the store: ranges, batches and the hash.

use super::Store;
use super::versions::Version;
use crate::etcd::{HashResponse, KeyValue, RangeRequest, RangeResponse, SortOrder, SortTarget};
use crate::keys::Span;
use crate::protobuf::Message;
use crate::validate::require;
use crate::{Bytes, Error};
use alloc::vec::Vec;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Counts a key against the room that is left in a reply.
pub(super) fn charge(kv: KeyValue, room: &mut usize) -> Result<KeyValue, Error> {
    *room = room.checked_sub(kv.size_bytes()).ok_or(Error::ReplyTooLarge)?;
    Ok(kv)
}

fn passes(request: &RangeRequest, it: &Version) -> bool {
    let within = |value, min, max| value >= min && (max == 0 || value <= max);
    within(it.mod_revision, request.min_mod_revision, request.max_mod_revision)
        && within(it.create_revision, request.min_create_revision, request.max_create_revision)
}

fn sort(request: &RangeRequest, found: &mut [(&Bytes, &Version)]) {
    found.sort_by(|(one_key, one), (other_key, other)| {
        let order = match request.sort_target {
            SortTarget::VERSION => one.version.cmp(&other.version),
            SortTarget::CREATE => one.create_revision.cmp(&other.create_revision),
            SortTarget::MOD => one.mod_revision.cmp(&other.mod_revision),
            SortTarget::VALUE => one.value.cmp(&other.value),
            _ => one_key.cmp(other_key),
        };
        if request.sort_order == SortOrder::DESCEND { order.reverse() } else { order }
    });
}

impl Store {
    /// Resolves a requested revision (0 means the current one), and checks that it is readable.
    fn readable(&self, revision: i64) -> Result<i64, Error> {
        if revision <= 0 {
            return Ok(self.revision);
        }
        require(revision <= self.revision, Error::FutureRevision)?;
        require(revision >= self.compacted, Error::Compacted)?;
        Ok(revision)
    }

    pub(super) fn range(
        &self,
        request: &RangeRequest,
        room: &mut usize,
    ) -> Result<RangeResponse, Error> {
        let revision = self.readable(request.revision)?;
        // The common read, without a list to sort or cut.
        if request.range_end.is_empty() && !request.count_only && !request.keys_only {
            let found = self.versions.at(&request.key, revision);
            let kvs = match found.filter(|it| passes(request, it)) {
                Some(version) => [charge(version.with_key(&request.key), room)?].into(),
                None => Vec::new(),
            };
            return Ok(RangeResponse {
                header: self.header(),
                kvs,
                more: false,
                count: found.is_some().into(),
            });
        }
        let limit = if request.limit > 0 { request.limit as usize } else { usize::MAX };
        let is_in_key_order = request.is_in_key_order();
        let mut found = Vec::new();
        let mut count = 0;
        for (key, version) in self.versions.range(request.span(), revision) {
            if request.skip_count && is_in_key_order && found.len() > limit {
                break;
            }
            count += 1;
            let is_complete = request.count_only || (is_in_key_order && found.len() > limit);
            if !is_complete && passes(request, version) {
                found.push((key, version));
            }
        }
        if !is_in_key_order {
            sort(request, &mut found);
        }
        let mut kvs = Vec::with_capacity(found.len().min(limit));
        for (key, version) in found.iter().take(limit) {
            let mut kv = version.with_key(key);
            if request.keys_only {
                kv.value = Bytes::default();
            }
            kvs.push(charge(kv, room)?);
        }
        Ok(RangeResponse { header: self.header(), kvs, more: found.len() > limit, count })
    }

    pub(super) fn batch(&self, keys: &[Bytes], room: &mut usize) -> Result<RangeResponse, Error> {
        let mut kvs = Vec::with_capacity(keys.len());
        for kv in keys.iter().filter_map(|key| self.live(key)) {
            kvs.push(charge(kv, room)?);
        }
        Ok(RangeResponse { header: self.header(), count: kvs.len() as i64, kvs, more: false })
    }

    /// A 32-bit hash of the keys that exist at a revision.
    pub(super) fn hash(&self, revision: i64) -> Result<HashResponse, Error> {
        let keys = self.versions.range(Span { key: &[], end: &[0] }, self.readable(revision)?);
        let hash = keys.fold(u64::MAX, |hash, (key, version)| {
            xxh3_64_with_seed(&version.with_key(key).to_vec(), hash)
        });
        Ok(HashResponse {
            header: self.header(),
            hash: hash >> 32,
            compact_revision: self.compacted,
        })
    }
}
