//! The table of shards, and its rebalancing.
//!
//! Invariants: after a join or a leave, groups differ by at most one shard, and no table with that
//! property needs fewer moves.

use gavel_directory::limits::SHARDS;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

/// A group's number, from 1.
pub type GroupId = u32;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardMap {
    /// Counts the changes. Every step of a move carries it.
    pub number: u64,
    /// The endpoints of every known group, joined or not.
    pub groups: BTreeMap<GroupId, Vec<SocketAddr>>,
    pub joined: BTreeSet<GroupId>,
    /// The group that owns each shard.
    pub owners: BTreeMap<u64, GroupId>,
    /// The shards of an unfinished change, each with the group that it comes from.
    pub moving: BTreeMap<u64, Option<GroupId>>,
    /// A group that had no room for a shard of the last change, which is therefore incomplete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refused_by: Option<GroupId>,
}

#[derive(Clone, Copy, Debug)]
pub enum Change {
    Join(GroupId),
    Leave(GroupId),
    Move { shard: u64, to: GroupId },
}

impl ShardMap {
    /// The groups that may be serving a shard.
    pub(super) fn candidates(&self, shard: u64) -> impl Iterator<Item = &[SocketAddr]> {
        let from = self.moving.get(&shard).into_iter().flatten();
        from.chain(self.owners.get(&shard)).filter_map(|group| Some(&self.groups.get(group)?[..]))
    }

    pub(super) fn after(&self, change: Change) -> Result<Self, String> {
        let mut next = Self { number: self.number + 1, refused_by: None, ..self.clone() };
        match change {
            Change::Join(group) | Change::Leave(group) if !self.groups.contains_key(&group) => {
                return Err(format!("group {group} is unknown: join it with its endpoints (--at)"));
            }
            Change::Leave(group) if self.joined.iter().all(|other| *other == group) => {
                return Err(format!("no other group can take the shards of group {group}"));
            }
            Change::Move { shard, .. } if !(1..=SHARDS).contains(&shard) => {
                return Err(format!("shards are numbered from 1 to {SHARDS}"));
            }
            Change::Move { to, .. } if !self.joined.contains(&to) => {
                return Err(format!("group {to} has not joined"));
            }
            Change::Join(group) => drop(next.joined.insert(group)),
            Change::Leave(group) => drop(next.joined.remove(&group)),
            Change::Move { shard, to } => drop(next.owners.insert(shard, to)),
        }
        let is_retry = self.refused_by.is_some() && !matches!(change, Change::Move { .. });
        if next.joined != self.joined || is_retry {
            next.rebalance();
        }
        let moved = (1..=SHARDS).filter(|it| self.owners.get(it) != next.owners.get(it));
        next.moving = moved.map(|shard| (shard, self.owners.get(&shard).copied())).collect();
        Ok(next)
    }

    /// Records that a shard stays with its old group, which therefore has not left.
    pub(super) fn keep(&mut self, shard: u64, old: GroupId) {
        self.refused_by = self.owners.insert(shard, old);
        self.joined.insert(old);
    }

    fn shards_of(&self, group: GroupId) -> impl Iterator<Item = u64> {
        self.owners.iter().filter(move |it| *it.1 == group).map(|it| *it.0)
    }

    /// The fullest groups get the larger shares, and each keeps as much as its share allows.
    fn rebalance(&mut self) {
        let mut groups: Vec<_> = self.joined.iter().copied().collect();
        groups.sort_by_key(|group| Reverse(self.shards_of(*group).count()));
        let mut owners = BTreeMap::new();
        let mut vacancies = Vec::new();
        for (rank, &group) in groups.iter().enumerate() {
            let share = (SHARDS as usize + groups.len() - 1 - rank) / groups.len();
            owners.extend(self.shards_of(group).take(share).map(|shard| (shard, group)));
            vacancies.extend((self.shards_of(group).count()..share).map(|_| group));
        }
        let free: Vec<_> = (1..=SHARDS).filter(|shard| !owners.contains_key(shard)).collect();
        owners.extend(free.into_iter().zip(vacancies));
        self.owners = owners;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_join_moves_shards_only_to_the_new_group_and_a_leave_only_from_the_old() {
        let groups = (1..=70).map(|group| (group, Vec::new())).collect();
        let mut map = ShardMap { groups, ..ShardMap::default() };
        let joins = (0..70).map(|step| Change::Join(step * 11 % 70 + 1));
        for change in joins.chain((2..=70).map(Change::Leave)) {
            map = map.after(change).unwrap();
            assert!(map.moving.iter().all(|(shard, from)| match change {
                Change::Join(to) | Change::Move { to, .. } => map.owners[shard] == to,
                Change::Leave(group) => *from == Some(group),
            }));
            let counts: Vec<_> = map.joined.iter().map(|it| map.shards_of(*it).count()).collect();
            assert_eq!(counts.iter().sum::<usize>(), SHARDS as usize);
            assert!(counts.iter().max().unwrap() - counts.iter().min().unwrap() <= 1);
        }
        assert!(map.after(Change::Leave(1)).is_err());
    }
}
