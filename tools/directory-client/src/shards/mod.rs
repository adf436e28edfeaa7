//! A key space that is spread over several directories, called groups. One directory keeps the
//! [`ShardMap`]. Keys have versions; revisions, transactions and watches do not span groups.
//!
//! Invariants: at most one group serves a shard; a write is applied once, also if its shard moves
//! between two attempts.

mod controller;
mod map;
mod transfer;

pub use map::{Change, GroupId, ShardMap};

use crate::connection::TIMEOUT_MAX;
use crate::{Bytes, Call, ClientError, Config, Directory, Error, Reply, Result};
use gavel_directory::etcd::{DeleteRequest, KeyValue, PutRequest, RangeRequest};
use gavel_directory::keys::{shard_of, shard_prefix};
use gavel_directory::limits::MOVABLE_BYTES_MAX;
use gavel_directory::protocol::Request;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Instant;

/// A client of the sharded key space.
pub struct Sharded {
    root: Directory,
    map: ShardMap,
    groups: BTreeMap<Vec<SocketAddr>, Directory>,
    session: u64,
    last_id: u64,
}

impl Sharded {
    /// `root` is the directory that keeps the map of shards.
    #[must_use]
    pub fn new(root: Directory) -> Self {
        let map = ShardMap::default();
        let session = crate::random_name();
        Self { root, map, groups: BTreeMap::new(), session, last_id: 0 }
    }

    /// Reads a key. Use only the value and the version: the revisions change when the shard moves.
    pub fn get(&mut self, key: impl AsRef<[u8]>) -> Result<Option<KeyValue>> {
        match self.call(key.as_ref(), |key| Call::Range(RangeRequest::key(key)))? {
            Reply::Range(mut found) => {
                Ok(found.kvs.pop().map(|kv| KeyValue { key: Bytes::new(key), ..kv }))
            }
            _ => Err(Error::Malformed.into()),
        }
    }

    pub fn put(&mut self, key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Result<()> {
        if key.as_ref().len() + value.as_ref().len() > MOVABLE_BYTES_MAX {
            return Err(Error::RequestTooLarge.into());
        }
        self.call(key.as_ref(), |key| Call::Put(PutRequest::new(key, value))).map(drop)
    }

    pub fn append(&mut self, key: impl AsRef<[u8]>, tail: impl AsRef<[u8]>) -> Result<()> {
        let append = |key| Call::Put(PutRequest { append: true, ..PutRequest::new(key, tail) });
        self.call(key.as_ref(), append).map(drop)
    }

    pub fn delete(&mut self, key: impl AsRef<[u8]>) -> Result<()> {
        self.call(key.as_ref(), |key| Call::Delete(DeleteRequest::key(key))).map(drop)
    }

    fn call(&mut self, key: &[u8], make: impl FnOnce(Vec<u8>) -> Call) -> Result<Reply> {
        self.last_id += 1;
        let id = self.last_id;
        let shard = shard_of(key);
        let deadline = Instant::now() + self.root.config.timeout.min(TIMEOUT_MAX);
        let call = make([shard_prefix(shard).as_bytes(), key].concat());
        let request = Request { id, call, session: self.session, first_unanswered: id, shard };
        let silence = self.root.config.silence;
        let mut cause = String::from("no group has joined");
        let mut has_read_map = false;
        while Instant::now() < deadline {
            for endpoints in self.map.candidates(shard) {
                let group = self.groups.entry(endpoints.into()).or_insert_with(|| {
                    let Config { tls, user, .. } = self.root.config.clone();
                    let timeout = silence * 3 / 2;
                    Directory::new(Config { timeout, silence, tls, user, ..Config::new(endpoints) })
                });
                group.until(deadline, |it| it.enqueue(request.clone(), true));
                match group.wait_for(id) {
                    Err(ClientError::Refused(Error::WrongShard)) => cause = "it is moving".into(),
                    Err(ClientError::Unavailable(why)) => cause = why,
                    result => return result,
                }
            }
            let is_late = Instant::now() >= deadline;
            let map = match self.root.until(deadline, Directory::shard_map) {
                // The time has run out, and `cause` says on what it was spent.
                Err(ClientError::Unavailable(_)) if has_read_map || is_late => break,
                map => map?,
            };
            has_read_map = true;
            if std::mem::replace(&mut self.map, map) == self.map {
                crate::back_off();
            }
        }
        Err(ClientError::Unavailable(format!("shard {shard}: {cause}")))
    }
}
