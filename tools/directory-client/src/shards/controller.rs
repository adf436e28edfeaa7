//! Moves shards: freeze at the old group, install at the new, delete at the old.
//!
//! A group keeps each shard's state in a key whose value only grows: the change's number, then the
//! step. Every write of a move is a transaction on that value. So any controller can finish what
//! another began, and a controller that is late changes nothing.

use super::{Change, GroupId, ShardMap};
use crate::{Api, Bytes, ClientError, Config, Directory, Result};
use gavel_directory::etcd::*;
use gavel_directory::keys::{SERVING, shard_prefix, shard_state_key};
use gavel_directory::limits::{MOVABLE_BYTES_MAX, TXN_OPS_MAX};
use gavel_directory::protocol::SessionCursor;
use std::net::SocketAddr;

const MAP_KEY: &str = "/gavel/shards/map";
/// In a group: its number.
const GROUP_KEY: &str = "/gavel/shard/group";
/// How often a change is tried against other controllers.
const ATTEMPTS_MAX: usize = 100;

impl Directory {
    pub fn shard_map(&mut self) -> Result<ShardMap> {
        Ok(self.read_map()?.0)
    }

    fn read_map(&mut self) -> Result<(ShardMap, i64)> {
        let Some(kv) = self.get(MAP_KEY)? else { return Ok(Default::default()) };
        let invalid =
            |error| ClientError::Invalid(format!("{MAP_KEY} holds no shard map: {error}"));
        Ok((serde_json::from_slice(&kv.value).map_err(invalid)?, kv.mod_revision))
    }

    /// Replaces the map by `edit`'s, unless it has changed meanwhile: then it tries again.
    fn edit_map(&mut self, edit: impl Fn(&Self, ShardMap) -> Result<ShardMap>) -> Result<ShardMap> {
        for _ in 0..ATTEMPTS_MAX {
            let (map, revision) = self.read_map()?;
            let map = edit(self, map)?;
            let put = PutRequest::new(MAP_KEY, serde_json::json!(map).to_string());
            let unchanged = Compare::modified_at(MAP_KEY, revision);
            if self.txn(TxnRequest::when(unchanged, [Op::Put(put)]))?.succeeded {
                return Ok(map);
            }
        }
        Err(ClientError::Invalid("other controllers keep changing the shard map".into()))
    }

    fn client_of(&self, endpoints: &[SocketAddr]) -> Self {
        Self::new(Config { endpoints: endpoints.into(), api: Api::Binary, ..self.config.clone() })
    }

    /// Records a group's endpoints. It gets shards when it joins.
    pub fn add_group(&mut self, group: GroupId, endpoints: &[SocketAddr]) -> Result<()> {
        let (mut client, name) = (self.client_of(endpoints), group.to_string());
        let map = self.shard_map()?;
        // A group that has keys must stay the same directory.
        if !map.joined.contains(&group) && !map.moving.values().any(|it| *it == Some(group)) {
            let claim = Op::Put(PutRequest::new(GROUP_KEY, &name));
            client.txn(TxnRequest::when(Compare::modified_at(GROUP_KEY, 0), [claim]))?;
        }
        let found = client.get(GROUP_KEY)?.unwrap_or_default().value;
        if *found != *name.as_bytes() {
            let what = format!("{endpoints:?} is not group {group}: its {GROUP_KEY} is {found:?}");
            return Err(ClientError::Invalid(what));
        }
        let added = self.edit_map(|_, mut map| {
            map.groups.insert(group, endpoints.into());
            Ok(map)
        });
        added.map(drop)
    }

    /// Finishes an interrupted change, then makes this one. Returns how many shards that moved.
    /// After an error, call it again.
    pub fn change_shards(&mut self, change: Change) -> Result<usize> {
        let begun = self
            .edit_map(|root, map| root.settle(map)?.after(change).map_err(ClientError::Invalid))?;
        self.edit_map(Self::settle)?;
        Ok(begun.moving.len())
    }

    /// Carries out the moves that the map lists.
    fn settle(&self, mut map: ShardMap) -> Result<ShardMap> {
        let client = |group: Option<&GroupId>| {
            let endpoints = group.and_then(|group| map.groups.get(group));
            let unknown = || ClientError::Invalid(format!("{MAP_KEY} names an unknown group"));
            endpoints.map(|it| self.client_of(it)).ok_or_else(unknown)
        };
        for (&shard, from) in &map.moving {
            let from = from.map(|group| client(Some(&group))).transpose()?;
            Move { shard, number: map.number }.run(from, client(map.owners.get(&shard))?)?;
        }
        map.moving.clear();
        Ok(map)
    }
}

#[derive(Clone, Copy)]
struct Move {
    shard: u64,
    number: u64,
}

type Step = (u8, &'static str);
const FROZEN: Step = (1, "frozen");
const GONE: Step = (2, "gone");
const INSTALLING: Step = (1, "installing");
const INSTALLED: Step = (2, SERVING);

impl Move {
    fn state(self, (order, name): Step) -> Bytes {
        Bytes::new(format!("{:020} {order} {name}", self.number))
    }

    fn is(self, step: Step) -> Compare {
        let key = Compare::key(shard_state_key(self.shard));
        Compare { target: CompareTarget::VALUE, value: self.state(step), ..key }
    }

    fn set(self, step: Step) -> Op {
        Op::Put(PutRequest::new(shard_state_key(self.shard), self.state(step)))
    }

    /// Takes a group to this step, unless it is beyond it.
    fn reach(self, step: Step) -> TxnRequest {
        let is_beyond = Compare { result: CompareResult::GREATER, ..self.is(step) };
        TxnRequest { failure: vec![self.set(step)], ..TxnRequest::when(is_beyond, []) }
    }

    fn run(self, mut from: Option<Directory>, mut to: Directory) -> Result<()> {
        // First, so that a shard is not frozen for a group that is down.
        let is_installed = to.txn(self.reach(INSTALLING))?.succeeded;
        if let Some(from) = from.as_mut().filter(|_| !is_installed) {
            from.txn(self.reach(FROZEN))?;
            self.copy_keys(from, &mut to)?;
            let mut next = Some(SessionCursor { shard: self.shard, ..SessionCursor::default() });
            while let Some(cursor) = next {
                let mut page = call!(from, ExportSessions(cursor))?;
                next = page.next.take();
                call!(to, ImportSessions(page))?;
            }
        }
        to.txn(TxnRequest::when(self.is(INSTALLING), [self.set(INSTALLED)]))?;
        if let Some(from) = &mut from {
            let delete = Op::Delete(DeleteRequest::prefix(shard_prefix(self.shard)));
            from.txn(TxnRequest::when(self.is(FROZEN), [delete, self.set(GONE)]))?;
        }
        Ok(())
    }

    fn copy_keys(self, from: &mut Directory, to: &mut Directory) -> Result<()> {
        let all = RangeRequest::prefix(shard_prefix(self.shard));
        let mut page = RangeRequest { limit: TXN_OPS_MAX as i64, skip_count: true, ..all };
        loop {
            let read = TxnRequest::when(self.is(FROZEN), [Op::Range(page.clone())]);
            let kvs = from.txn(read)?.into_kvs();
            let Some(last) = kvs.last() else { return Ok(()) };
            page.key = Bytes::new([&*last.key, &[0]].concat());
            let largest = kvs.iter().map(KeyValue::size_bytes).max().unwrap_or(1);
            for part in kvs.chunks((MOVABLE_BYTES_MAX / largest).max(1)) {
                let puts = part.iter().map(|kv| {
                    Op::Put(PutRequest {
                        moved_version: kv.version,
                        ..PutRequest::new(&kv.key, &kv.value)
                    })
                });
                to.txn(TxnRequest::when(self.is(INSTALLING), puts.collect::<Vec<_>>()))?;
            }
        }
    }
}
