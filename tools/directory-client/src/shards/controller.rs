//! Changes the map of shards, and carries out the moves that it lists.
//!
//! Invariants: a change that does not fit is refused before any shard is frozen; a shard that finds
//! no room all the same stays with its old group.

use super::transfer::{self, Move};
use super::{Change, GroupId, ShardMap};
use crate::{Api, ClientError, Config, Directory, Result};
use gavel_directory::etcd::*;
use std::collections::BTreeMap;
use std::net::SocketAddr;

const MAP_KEY: &str = "/gavel/shards/map";
/// The key under which a group stores its own number.
const GROUP_KEY: &str = "/gavel/shard/group";
/// Most attempts of a change that conflicts with other controllers.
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

    /// Applies `edit` to the map, and tries again if the map has changed meanwhile.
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
        let mut client = self.client_of(endpoints);
        let name = group.to_string();
        let map = self.shard_map()?;
        // Only a group without shards may be claimed anew: one that has keys must remain the same
        // directory.
        if !map.joined.contains(&group) && !map.moving.values().any(|it| *it == Some(group)) {
            let claim = Op::Put(PutRequest::new(GROUP_KEY, &name));
            let claimed = client.txn(TxnRequest::when(Compare::modified_at(GROUP_KEY, 0), [claim]));
            if transfer::lacks_room(&claimed) {
                return Err(no_room(format!("group {group} is full")));
            }
            claimed?;
        }
        let found = client.get(GROUP_KEY)?.unwrap_or_default().value;
        if *found != *name.as_bytes() {
            let what = format!("{endpoints:?} is not group {group}: its {GROUP_KEY} is {found:?}");
            return Err(ClientError::Invalid(what));
        }
        transfer::reserve(&mut client)?;
        let added = self.edit_map(|_, mut map| {
            map.groups.insert(group, endpoints.into());
            Ok(map)
        });
        added.map(drop)
    }

    /// Finishes an interrupted change, then makes this one. Returns how many shards that moved.
    /// After an error, call it again.
    pub fn change_shards(&mut self, change: Change) -> Result<usize> {
        let begun = self.edit_map(|root, map| {
            let next = root.settle(map)?.after(change).map_err(ClientError::Invalid)?;
            root.check_room(&next).map(|()| next)
        })?;
        let settled = self.edit_map(Self::settle)?;
        let is_kept = |it: &(&u64, &Option<GroupId>)| settled.owners.get(it.0) == it.1.as_ref();
        let kept = begun.moving.iter().filter(is_kept).count();
        match settled.refused_by.filter(|_| settled.number == begun.number) {
            Some(group) => Err(no_room(format!(
                "group {group} ran out of room, so {kept} of {} shards stay with their old groups, \
                 which serve them",
                begun.moving.len()
            ))),
            None => Ok(begun.moving.len()),
        }
    }

    fn group_client(&self, map: &ShardMap, group: Option<&GroupId>) -> Result<Self> {
        let endpoints = group.and_then(|group| map.groups.get(group));
        let unknown = || ClientError::Invalid(format!("{MAP_KEY} names an unknown group"));
        endpoints.map(|it| self.client_of(it)).ok_or_else(unknown)
    }

    /// Refuses a change that would take a group past its quota. A group that does not answer, or
    /// does not tell its quota, is left to the move itself.
    fn check_room(&self, map: &ShardMap) -> Result<()> {
        let mut needs = BTreeMap::<GroupId, usize>::new();
        for (shard, from) in map.moving.iter().filter_map(|it| Some((*it.0, (*it.1)?))) {
            let mut from = self.group_client(map, Some(&from))?;
            let Ok(bytes) = transfer::size_bytes(&mut from, shard) else { return Ok(()) };
            *needs.entry(map.owners[&shard]).or_default() += bytes;
        }
        for (group, needed) in needs {
            let Ok(status) = self.group_client(map, Some(&group))?.status() else { return Ok(()) };
            let free = (status.db_size_quota - status.db_size_in_use).max(0) as usize;
            if status.db_size_quota > 0 && needed > free {
                return Err(no_room(format!(
                    "nothing was moved: group {group} has {free} bytes of its quota left, and its \
                     new shards take {needed}"
                )));
            }
        }
        Ok(())
    }

    /// Carries out the moves that the map lists.
    fn settle(&self, mut map: ShardMap) -> Result<ShardMap> {
        for (shard, old) in std::mem::take(&mut map.moving) {
            let mut to = self.group_client(&map, map.owners.get(&shard))?;
            let mut from = old.map(|group| self.group_client(&map, Some(&group))).transpose()?;
            let moved = Move { shard, number: map.number }.run(from.as_mut(), &mut to);
            if transfer::lacks_room(&moved) {
                let from = old.unwrap_or(map.owners[&shard]);
                let to = map.owners[&shard];
                let what = format!("group {from} or {to} is too full to move shard {shard}");
                return Err(no_room(what));
            } else if let (false, Some(old)) = (moved?, old) {
                map.keep(shard, old);
            }
            from.iter_mut().chain([&mut to]).try_for_each(transfer::reserve)?;
        }
        Ok(map)
    }
}

fn no_room(what: String) -> ClientError {
    let remedy = "Raise that group's directory_server.quota_mib or delete keys, and run this again";
    ClientError::Invalid(format!("{what}. {remedy}"))
}
