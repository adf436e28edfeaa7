//! A long range that is read in slices, at one revision, while the store goes on changing.

use super::Store;
use crate::Error;
use crate::etcd::{RangeRequest, RangeResponse};

pub(crate) struct Scan {
    /// What is left of the range.
    rest: RangeRequest,
    /// The result so far, with one key beyond the limit if there is one.
    found: RangeResponse,
    room: usize,
}

impl Store {
    /// True if the range can be sliced, and has more keys than one slice.
    pub(crate) fn needs_scan(&self, request: &RangeRequest, slice_keys: usize) -> bool {
        request.is_in_key_order() && self.versions.nth_key(request.span(), slice_keys).is_some()
    }

    pub(crate) fn scan(&self, request: &RangeRequest, room: usize) -> Scan {
        let revision = if request.revision > 0 { request.revision } else { self.revision };
        let limit = if request.limit > 0 { request.limit } else { i64::MAX };
        let found = RangeResponse { header: self.header(), ..RangeResponse::default() };
        Scan { rest: RangeRequest { revision, limit, ..request.clone() }, found, room }
    }
}

impl Scan {
    /// Reads the next slice. After the last one it returns the response.
    pub(crate) fn step(
        &mut self,
        store: &Store,
        slice_keys: usize,
    ) -> Result<Option<RangeResponse>, Error> {
        let Self { rest, found, room } = self;
        let next = store.versions.nth_key(rest.span(), slice_keys);
        let slice = RangeRequest {
            range_end: next.unwrap_or(&rest.range_end).clone(),
            limit: (rest.limit - found.kvs.len() as i64).saturating_add(1),
            count_only: rest.count_only || found.more,
            ..rest.clone()
        };
        let part = store.range(&slice, room)?;
        found.kvs.extend(part.kvs);
        found.count += part.count;
        found.more = found.kvs.len() as i64 > rest.limit;
        if let Some(next) = next.filter(|_| !(found.more && rest.skip_count)) {
            rest.key = next.clone();
            return Ok(None);
        }
        found.kvs.truncate(rest.limit as usize);
        Ok(Some(core::mem::take(found)))
    }
}
