//! Checks Raft's safety properties on an in-memory cluster.
//!
//! Inputs -> outputs: hosts after each event -> the first rule that does not hold.
//! Invariants: it trusts entries, disks and true time, never a core's own claims.
//! Not here: progress; scripts and tests say what they expect.
//! Source: Raft figure 3; SAFETY 11.

use super::{Disk, Entry, Host, Payload};
use crate::{ClusterGeneration, Config, NodeSet, ReadAnswer, Released, Role};
use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use gavel_types::{Index, NodeId, Term};

/// A rule that did not hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    pub rule: &'static str,
    /// A description of the violation.
    pub what: String,
}

impl core::fmt::Display for Violation {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "{}: {}", self.rule, self.what)
    }
}

/// A committed entry, and the lowest term in which a node knew it to be committed.
#[derive(Clone, Debug)]
struct Committed {
    entry: Entry,
    in_term: Term,
}

/// A node, as checkers see it.
#[derive(Clone, Copy, Debug)]
pub struct Node<'a> {
    pub id: NodeId,
    /// The node's process, if it runs.
    pub host: Option<&'a Host>,
    pub disk: &'a Disk,
}

/// Checks the safety properties of a cluster after each event.
#[derive(Clone, Debug, Default)]
pub struct Checker {
    leaders: BTreeMap<(ClusterGeneration, Term), NodeId>,
    committed: Vec<Committed>,
    /// The commit index up to which each node was checked since its last start.
    looked_at: BTreeMap<NodeId, Index>,
    terms: BTreeMap<NodeId, (Term, Option<NodeId>)>,
    /// The highest index that a client may have seen: committed on a lease holder, or returned by a
    /// read.
    acknowledged: Index,
    /// What had been acknowledged when a read was asked for.
    reads: BTreeMap<(NodeId, u64), Index>,
    /// The newest `held` index that each leader reported, and in which term.
    held: BTreeMap<NodeId, (Term, Index)>,
    /// Nodes whose disks were replaced. They count as having every entry that they may have lost.
    lost: NodeSet,
}

fn fail(rule: &'static str, what: String) -> Result<(), Violation> {
    Err(Violation { rule, what })
}

impl Checker {
    /// The highest commit index of any node.
    #[must_use]
    pub fn committed(&self) -> Index {
        Index(self.committed.len() as u64)
    }

    /// Records a node's restart, after which its commit index may be lower.
    pub fn restarted(&mut self, node: NodeId) {
        self.looked_at.remove(&node);
    }

    /// Records that a node's disk was replaced or restored, after which its term may be lower.
    pub fn disk_replaced(&mut self, node: NodeId) {
        self.restarted(node);
        self.terms.remove(&node);
        self.lost.insert(node);
    }

    /// Records a forced new cluster. Committed entries that the survivor lacks are forgotten.
    pub fn forced(&mut self, survivor: &Host) {
        let kept = survivor.entries.iter().zip(&self.committed);
        let kept = kept.take_while(|(entry, committed)| **entry == committed.entry).count();
        self.committed.truncate(kept);
        self.acknowledged = self.acknowledged.min(self.committed());
        self.looked_at.clear();
        self.reads.clear();
    }

    /// Records the start of a read.
    pub fn asked(&mut self, node: NodeId, context: u64) {
        self.reads.insert((node, context), self.acknowledged);
    }

    /// Records a lease holder's commit index, which clients may now have seen.
    pub fn spoke(&mut self, commit: Index) {
        self.acknowledged = self.acknowledged.max(commit);
    }

    /// Checks the answer to a read.
    ///
    /// # Errors
    /// If it misses something that was acknowledged before it was asked for.
    pub fn answered(&mut self, node: NodeId, answer: ReadAnswer) -> Result<(), Violation> {
        let Some(asked) = self.reads.remove(&(node, answer.context)) else { return Ok(()) };
        match answer.index {
            Some(index) if index < asked => fail(
                "linearizable reads",
                format!("node {node} reads at {index}, and {asked} was known before it asked"),
            ),
            Some(index) => {
                // Later reads must see at least this index.
                self.acknowledged = self.acknowledged.max(index);
                Ok(())
            }
            None => Ok(()),
        }
    }

    /// Checks one node after an event; `nodes` is the whole cluster.
    ///
    /// # Errors
    /// The first rule that does not hold.
    pub fn look(&mut self, host: &Host, nodes: &[Node<'_>]) -> Result<(), Violation> {
        let id = host.raft.id();
        self.one_vote(id, host)?;
        self.state_machine_safety(id, host, nodes)?;
        self.leadership(id, host)?;
        self.held(host, nodes)?;
        self.own_term_first(host)?;
        self.core_agrees(host)
    }

    /// Raft 5.2: a term never falls and a vote never changes within it, on disk.
    fn one_vote(&mut self, id: NodeId, host: &Host) -> Result<(), Violation> {
        let now = (host.disk.hard.term, host.disk.hard.vote);
        let before = self.terms.insert(id, now).unwrap_or_default();
        if now.0 < before.0 {
            return fail("terms", format!("node {id} goes from term {} to {}", before.0, now.0));
        }
        if now.0 == before.0 && before.1.is_some() && now.1 != before.1 {
            return fail("one vote", format!("node {id} votes twice in term {}", now.0));
        }
        Ok(())
    }

    /// Raft 5.4.3: at one index all nodes have one committed entry, and it is on a majority's
    /// disks.
    fn state_machine_safety(
        &mut self,
        id: NodeId,
        host: &Host,
        nodes: &[Node<'_>],
    ) -> Result<(), Violation> {
        let commit = host.raft.commit();
        let seen = self.looked_at.insert(id, commit).unwrap_or_default();
        if commit < seen {
            return fail("commit", format!("node {id} goes from commit {seen} to {commit}"));
        }
        let term = host.raft.term();
        for index in seen.0..commit.0 {
            let Some(entry) = host.entries.get(index as usize) else {
                return fail("commit", format!("node {id} lacks entry {}", index + 1));
            };
            match self.committed.get_mut(index as usize) {
                Some(known) if known.entry != *entry => {
                    let a = entry.term;
                    let b = known.entry.term;
                    let what = format!("entry {} is of term {a} on node {id}, not {b}", index + 1);
                    return fail("state machine safety", what);
                }
                Some(known) => known.in_term = known.in_term.min(term),
                None => self.committed.push(Committed { entry: entry.clone(), in_term: term }),
            }
        }
        if commit > seen && host.raft.role() == Role::Leader {
            self.on_a_majority(host, commit, nodes)?;
        }
        Ok(())
    }

    /// SAFETY 6: what a leader commits is on the disks of a majority of all voters, in both halves,
    /// and witnesses have none.
    fn on_a_majority(
        &self,
        leader: &Host,
        commit: Index,
        nodes: &[Node<'_>],
    ) -> Result<(), Violation> {
        let place = commit.0 as usize - 1;
        let entry = &leader.entries[place];
        let mut copies = self.lost;
        for node in nodes {
            if node.disk.entries.get(place) == Some(entry) {
                copies.insert(node.id);
            }
        }
        let config = in_force(leader);
        if !config.is_quorum(copies.without(config.witnesses)) {
            let what = format!("entry {commit} is on ({copies}) only, of {config}");
            return fail("durable on a majority", what);
        }
        Ok(())
    }

    /// SAFETY 6: a leader's `held` entry is in the memory of a majority, and on a disk. Nodes that
    /// have restarted or moved to a newer term count as copies, since the leader may not know yet.
    fn held(&mut self, leader: &Host, nodes: &[Node<'_>]) -> Result<(), Violation> {
        let id = leader.raft.id();
        let now = (leader.raft.term(), leader.raft.held().index);
        let before = self.held.insert(id, now).unwrap_or_default();
        if now <= before || now.1 == Index(0) {
            return Ok(());
        }
        let place = now.1.0 as usize - 1;
        let entry = leader.entries.get(place);
        let seen = &leader.raft.hard_state().seen;
        let mut copies = self.lost;
        let mut disks = self.lost;
        for node in nodes {
            let is_unknown = match node.host {
                None => true,
                Some(host) => {
                    let is_new = node.disk.incarnation > seen[usize::from(node.id.0)];
                    let is_away = host.raft.term() > now.0;
                    node.id != id && (is_new || is_away)
                }
            };
            let entries = node.host.map(|host| &host.entries);
            if is_unknown || entries.is_some_and(|entries| entries.get(place) == entry) {
                copies.insert(node.id);
            }
            if is_unknown || node.disk.entries.get(place) == entry {
                disks.insert(node.id);
            }
        }
        let config = in_force(leader);
        // The step that advanced `held` may then have left a joint configuration. The disks of that
        // configuration still counted.
        let earlier = config_of(leader, leader.entries.get(..=place).unwrap_or_default());
        let replicas = config.replicas().or(earlier.replicas());
        let is_held =
            config.is_quorum(copies.without(config.witnesses)) && !disks.and(replicas).is_empty();
        match is_held {
            true => Ok(()),
            false => fail(
                "held by a majority",
                format!("entry {} is with ({copies}), on disks of ({disks}), of {config}", now.1),
            ),
        }
    }

    /// Raft 5.2, 5.4.3: one leader a term, and it has all that was committed before its term.
    fn leadership(&mut self, id: NodeId, host: &Host) -> Result<(), Violation> {
        if host.raft.role() != Role::Leader {
            return Ok(());
        }
        let term = host.raft.term();
        let leadership = (host.raft.hard_state().generation, term);
        let leader = *self.leaders.entry(leadership).or_insert(id);
        if leader != id {
            return fail("election safety", format!("nodes {leader} and {id} lead in term {term}"));
        }
        for (place, committed) in self.committed.iter().enumerate() {
            if committed.in_term >= term {
                break;
            }
            if host.entries.get(place) != Some(&committed.entry) {
                let what = format!("leader {id} of term {term} lacks entry {}", place + 1);
                return fail("leader completeness", what);
            }
        }
        Ok(())
    }

    /// Checks that the core's term runs match the host's entries.
    fn core_agrees(&self, host: &Host) -> Result<(), Violation> {
        let id = host.raft.id();
        let log = host.raft.log();
        if log.last().index.0 != host.entries.len() as u64 {
            let what = format!("node {id} has {} entries", host.entries.len());
            return fail("log by runs", format!("{what}, and its core {}", log.last().index));
        }
        for (place, entry) in host.entries.iter().enumerate() {
            let index = Index(place as u64 + 1);
            if index >= log.base().index && log.term_at(index) != Some(entry.term) {
                return fail("log by runs", format!("node {id} differs from its core at {index}"));
            }
        }
        Ok(())
    }

    /// Raft 5.3: if two logs have an entry of one term at one index, they are equal up to there.
    ///
    /// # Errors
    /// If they are not.
    pub fn log_matching(&self, hosts: &[&Host]) -> Result<(), Violation> {
        for (place, one) in hosts.iter().enumerate() {
            for two in &hosts[..place] {
                let both = one.entries.iter().zip(&two.entries);
                let equal = both.clone().take_while(|(a, b)| a == b).count();
                if let Some(at) = both.skip(equal).position(|(a, b)| a.term == b.term) {
                    let a = one.raft.id();
                    let b = two.raft.id();
                    let index = equal + at + 1;
                    let what = format!("nodes {a} and {b} agree at {index} and not before it");
                    return fail("log matching", what);
                }
            }
        }
        Ok(())
    }

    /// SAFETY 6: nothing is released, under any rule, before an entry of the leader's own term is
    /// committed.
    fn own_term_first(&self, host: &Host) -> Result<(), Violation> {
        if host.raft.released() == Released::default() {
            return Ok(());
        }
        let commit = host.raft.commit().0 as usize;
        let newest = commit.checked_sub(1).and_then(|place| host.entries.get(place));
        if newest.is_some_and(|entry| entry.term == host.raft.term()) {
            return Ok(());
        }
        let id = host.raft.id();
        let term = host.raft.term();
        fail("own term first", format!("node {id} releases in term {term}, and commits {commit}"))
    }

    /// SAFETY 11: at one instant of true time, at most one node holds a valid lease.
    ///
    /// # Errors
    /// If two do.
    pub fn one_speaker(&self, speakers: NodeSet) -> Result<(), Violation> {
        if speakers.len() > 1 {
            return fail("lease exclusion", format!("({speakers}) speak at one time"));
        }
        Ok(())
    }
}

/// The configuration in force, by the leader's entries.
fn in_force(leader: &Host) -> Config {
    config_of(leader, &leader.entries)
}

/// The configuration in force after these entries of the leader's log.
fn config_of(leader: &Host, entries: &[super::Entry]) -> Config {
    // The newest configuration in the log counts, committed or not (Raft 6).
    let newest = entries.iter().rev().find_map(|entry| match &entry.payload {
        Payload::Config(config) => Some(**config),
        _ => None,
    });
    newest.unwrap_or(leader.disk.founding)
}
