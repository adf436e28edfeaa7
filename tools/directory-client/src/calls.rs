//! The common calls, with typed results.

use crate::{Api, Bytes, Directory, Error, Result};
use gavel_directory::etcd::*;
use gavel_directory::protocol::GetRequest;
use std::time::{Duration, Instant};

impl Directory {
    pub fn range(&mut self, request: RangeRequest) -> Result<RangeResponse> {
        call!(self, Range(request))
    }

    /// Reads several keys at one revision, and returns those that exist. Takes up to 4,096 keys, or
    /// 128 with [`Api::Etcd`].
    pub fn batch(&mut self, keys: &[impl AsRef<[u8]>]) -> Result<Vec<KeyValue>> {
        if self.config.api == Api::Binary {
            let keys = keys.iter().map(Bytes::new).collect();
            return Ok(call!(self, Get(GetRequest { keys, serializable: false }))?.kvs);
        }
        let success = keys.iter().map(|key| Op::Range(RangeRequest::key(key))).collect();
        Ok(self.txn(TxnRequest { success, ..TxnRequest::default() })?.into_kvs())
    }

    /// Returns the new revision.
    pub fn put(&mut self, key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Result<i64> {
        self.put_with(PutRequest::new(key, value))
    }

    /// A put with options, such as a lease. Returns the new revision.
    pub fn put_with(&mut self, request: PutRequest) -> Result<i64> {
        Ok(call!(self, Put(request))?.header.revision)
    }

    /// Appends to a value. With [`Api::Etcd`] that is a read and a compare, repeated on conflict.
    pub fn append(&mut self, key: impl AsRef<[u8]>, tail: impl AsRef<[u8]>) -> Result<i64> {
        if self.config.api == Api::Binary {
            return self.put_with(PutRequest { append: true, ..PutRequest::new(key, tail) });
        }
        let began = Instant::now();
        while began.elapsed() < self.config.timeout {
            let old = self.get(&key)?.unwrap_or_default();
            let value = [&*old.value, tail.as_ref()].concat();
            let put = Op::Put(PutRequest { lease: old.lease, ..PutRequest::new(&key, value) });
            let done =
                self.txn(TxnRequest::when(Compare::modified_at(&key, old.mod_revision), [put]))?;
            if done.succeeded {
                return Ok(done.header.revision);
            }
        }
        Err(Error::TooManyRequests.into())
    }

    /// Returns the number of keys deleted.
    pub fn delete(&mut self, request: DeleteRequest) -> Result<i64> {
        Ok(call!(self, Delete(request))?.deleted)
    }

    pub fn txn(&mut self, request: TxnRequest) -> Result<TxnResponse> {
        call!(self, Txn(request))
    }

    /// Returns the id of a new lease.
    pub fn grant(&mut self, ttl: Duration) -> Result<i64> {
        let ttl_ms = u64::try_from(ttl.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX).max(1);
        let request = GrantRequest { ttl: ttl_ms.div_ceil(1_000) as i64, id: 0, ttl_ms };
        Ok(call!(self, Grant(request))?.id)
    }

    /// Renews a lease, counted from before this call. False if it has ended.
    pub fn keep_alive(&mut self, id: i64) -> Result<bool> {
        Ok(call!(self, KeepAlive(LeaseId { id, keys: false }))?.ttl > 0)
    }

    /// Ends a lease, and deletes its keys.
    pub fn revoke(&mut self, id: i64) -> Result<()> {
        call!(self, Revoke(LeaseId { id, keys: false })).map(drop)
    }

    /// The status of the node that this client is connected to.
    pub fn status(&mut self) -> Result<StatusResponse> {
        call!(self, Status(Empty {}))
    }
}
