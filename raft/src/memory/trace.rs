//! Random traces: a seed chooses a sequence of legal events for a cluster.

use super::{Cluster, Disk, Host, Violation};
use crate::{
    Change, Config, DiskId, Incarnation, Input, Mutation, NodeSet, Options, ReadKind, Role,
};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use gavel_types::{Index, NodeId, Random};

const DISK: DiskId = DiskId(1);
pub(super) const MS: u64 = 1_000_000;

/// The cluster shape and features of a trace.
#[derive(Clone, Copy, Debug)]
pub(super) struct Kind {
    voters: u8,
    learners: u8,
    witnesses: u8,
    pub(super) changes: bool,
    wipes: u64,
    pre_vote: bool,
    check_quorum: bool,
}

/// Chooses the kind of trace by seed, cycling through all kinds.
fn kind_of(seed: u64) -> Kind {
    let plain = Kind {
        voters: 3,
        learners: 0,
        witnesses: 0,
        changes: false,
        wipes: 0,
        pre_vote: !seed.is_multiple_of(3),
        check_quorum: !seed.is_multiple_of(5),
    };
    match seed % 8 {
        0 => plain,
        1 | 2 => Kind { voters: 5, ..plain },
        3 => Kind { changes: true, ..plain },
        4 => Kind { voters: 2, witnesses: 1, ..plain },
        5 => Kind { wipes: 1, ..plain },
        6 => Kind { voters: 4, changes: true, learners: 1, ..plain },
        _ => Kind { voters: 2, learners: 2, ..plain },
    }
}

/// A cluster that a seed drives through random events. Its checkers run after each.
#[derive(Debug)]
pub struct Trace {
    pub(super) cluster: Cluster,
    pub(super) draw: Random,
    pub(super) kind: Kind,
    wipes_left: u64,
    next_read: u64,
    next_disk: u32,
    pub reads_answered: u64,
}

impl Trace {
    #[must_use]
    pub fn new(seed: u64, planted: Option<Mutation>) -> Self {
        let kind = kind_of(seed);
        let mut draw = Random::new(seed);
        let all: Vec<u8> = (1..=kind.voters + kind.witnesses + kind.learners).collect();
        let (voters, learners) = all.split_at(usize::from(kind.voters + kind.witnesses));
        let mut config = Config::of_voters(NodeSet::of(voters), DISK);
        config.witnesses = NodeSet::of(&voters[usize::from(kind.voters)..]);
        config.learners = NodeSet::of(learners);
        for learner in learners {
            config.disks[usize::from(*learner)] = DISK;
        }
        let mut cluster = Cluster::default();
        cluster.planted = planted;
        // A node beyond those of the configuration waits to be added.
        for id in all.iter().copied().chain(kind.changes.then_some(all.len() as u8 + 1)) {
            let mut options = Options::new(NodeId(id), draw.word());
            options.nodes = 10;
            options.pre_vote = kind.pre_vote;
            options.check_quorum = kind.check_quorum;
            options.window.append_entries = 1 + draw.modulo(4);
            options.window.appends = 1 + draw.modulo(4) as usize;
            let founding = if all.contains(&id) { config } else { Config::default() };
            cluster.add(options, Disk::new(DISK, founding));
            let slot = cluster.slots.get_mut(&NodeId(id)).expect("the node is part of the trace");
            slot.clock.drift_ppm = draw.modulo(1_999) as i64 - 999;
            slot.clock.boot_ns = draw.modulo(1_000 * MS);
        }
        let wipes_left = kind.wipes;
        Self { cluster, draw, kind, wipes_left, next_read: 0, next_disk: 1, reads_answered: 0 }
    }

    pub(super) fn node(&mut self) -> NodeId {
        NodeId(1 + self.draw.modulo(self.cluster.slots.len() as u64) as u8)
    }

    pub(super) fn ids(&self) -> Vec<NodeId> {
        self.cluster.slots.keys().copied().collect()
    }

    pub(super) fn host(&self, id: NodeId) -> &Host {
        self.cluster.host(id).expect("the node runs")
    }

    /// Proposes a random value at a node.
    pub(super) fn propose(&mut self, node: NodeId) {
        let value = self.draw.word();
        self.cluster.with(node, |host, now, out| host.propose(now, value, out));
    }

    /// Restores all links, starts all nodes, and lets their writes complete at once.
    pub(super) fn end_faults(&mut self) {
        self.cluster.cuts.clear();
        for id in self.ids() {
            self.cluster.start(id);
            self.cluster.with(id, |host, now, out| {
                host.is_prompt = true;
                host.step(now, Input::Tick, out);
            });
        }
    }

    fn leader_or_any(&mut self) -> NodeId {
        let any = self.node();
        if self.draw.modulo(4) == 0 { any } else { self.cluster.leader().unwrap_or(any) }
    }

    /// Runs `events` events, or until an invariant is violated.
    ///
    /// # Errors
    /// The first violation.
    pub fn run(&mut self, events: u64) -> Result<(), Violation> {
        for event in 0..events {
            self.event();
            if event % 16 == 0 {
                self.cluster.look_at_logs();
            }
            if let Some(violation) = self.cluster.violation.take() {
                return Err(violation);
            }
        }
        Ok(())
    }

    fn event(&mut self) {
        if self.draw.modulo(60) == 0 {
            return self.coup();
        }
        if self.draw.modulo(150) == 0 {
            return self.scenario();
        }
        if self.draw.modulo(100) == 0 {
            return self.calm();
        }
        if self.kind.changes && self.draw.modulo(40) == 0 {
            let leader = self.leader_or_any();
            let node = self.node();
            return self.change(leader, node);
        }
        match self.draw.modulo(100) {
            0..52 => self.wire(),
            52..68 => self.time(),
            68..76 => {
                let node = self.leader_or_any();
                self.propose(node);
            }
            76..84 => self.disk(),
            84..88 => self.read(),
            88..91 => self.process(),
            91..94 => self.link(),
            94..96 => self.compact(),
            96..98 => self.evidence(),
            _ => self.wish(),
        }
    }

    /// Messages come out of order, twice, or not at all.
    fn wire(&mut self) {
        let len = self.cluster.wire.len() as u64;
        if len == 0 {
            return;
        }
        // Mostly in order.
        let place = if self.draw.modulo(3) == 0 { self.draw.modulo(len) } else { 0 } as usize;
        match self.draw.modulo(12) {
            0 => {
                self.cluster.wire.remove(place);
            }
            1 => {
                let copy = self.cluster.wire[place].clone();
                self.cluster.wire.push(copy);
            }
            _ => self.cluster.deliver(place),
        }
    }

    fn time(&mut self) {
        let ns = match self.draw.modulo(8) {
            0 => self.draw.modulo(200 * MS),
            _ => self.draw.modulo(8 * MS),
        };
        // Not every host is scheduled at once.
        self.cluster.now.0 += ns;
        for id in self.ids() {
            if self.draw.modulo(4) != 0 {
                self.cluster.step(id, Input::Tick);
            }
        }
    }

    fn disk(&mut self) {
        let node = self.node();
        match self.draw.modulo(4) {
            0 => {
                let is_prompt = self.draw.modulo(2) == 0;
                self.cluster.with(node, |host, _, _| host.is_prompt = is_prompt);
            }
            1 => {
                self.cluster.with(node, |host, now, out| host.complete_hard(now, out));
            }
            _ => {
                self.cluster.with(node, |host, now, out| host.complete_log(now, out));
            }
        }
    }

    fn read(&mut self) {
        let node = self.leader_or_any();
        self.read_at(node);
    }

    pub(super) fn read_at(&mut self, node: NodeId) {
        let kind = if self.draw.modulo(2) == 0 { ReadKind::Lease } else { ReadKind::Index };
        self.next_read += 1;
        let context = self.next_read;
        self.cluster.checker.asked(node, context);
        self.cluster.step(node, Input::Read { context, kind });
        let reads = self.cluster.host(node).into_iter().flat_map(|host| &host.reads);
        let answered = reads.filter(|read| read.index.is_some()).count() as u64;
        self.reads_answered = self.reads_answered.max(answered);
    }

    fn process(&mut self) {
        let node = if self.draw.modulo(3) == 0 { self.leader_or_any() } else { self.node() };
        let slot = self.cluster.slots.get_mut(&node).expect("the node is part of the trace");
        let Some(host) = &mut slot.host else { return self.restart(node) };
        // Some pending writes may have reached the disk.
        while self.draw.modulo(2) == 0 && host.land_log().is_some() {}
        self.cluster.crash(node);
        if self.draw.modulo(2) == 0 {
            self.restart(node);
        }
    }

    fn restart(&mut self, node: NodeId) {
        if self.wipes_left > 0 && self.draw.modulo(2) == 0 {
            self.wipes_left -= 1;
            self.next_disk += 1;
            let slot = self.cluster.slots.get_mut(&node).expect("the node is part of the trace");
            let founding = slot.disk.as_ref().expect("the node is part of the trace").founding;
            slot.disk = Some(Disk::new(DiskId(self.next_disk), founding));
            self.cluster.checker.disk_replaced(node);
        }
        self.cluster.start(node);
    }

    fn link(&mut self) {
        if self.draw.modulo(2) == 0 {
            self.cluster.cuts.clear();
            return;
        }
        let from = self.node();
        let to = self.node();
        self.cluster.cuts.push((from, to));
        if self.draw.modulo(2) == 0 {
            self.cluster.cuts.push((to, from));
        }
    }

    fn compact(&mut self) {
        let node = self.node();
        let Some(host) = self.cluster.host(node) else { return };
        let index = Index(self.draw.modulo(host.raft.commit().0 + 1));
        self.cluster.with(node, |host, now, out| {
            if host.snapshot(now, index, out) {
                host.compact(now, index, out);
            }
        });
    }

    /// Messages arrive in order for a while.
    pub(super) fn flow(&mut self, messages: u64) {
        for _ in 0..messages {
            if !self.cluster.wire.is_empty() {
                self.cluster.deliver(0);
            }
        }
    }

    /// Runs without faults for a while.
    pub(super) fn calm(&mut self) {
        self.end_faults();
        for _ in 0..self.draw.modulo(40) {
            self.flow(60);
            self.cluster.pass(10 * MS);
        }
    }

    /// The leader is cut off or dies; the others notice at once and elect another.
    fn coup(&mut self) {
        let Some(leader) = self.cluster.leader() else { return };
        if self.draw.modulo(2) == 0 {
            self.cluster.cuts.clear();
        }
        let others: Vec<NodeId> = self.ids().into_iter().filter(|id| *id != leader).collect();
        // One node is not notified, and keeps following the old leader.
        let deaf = self.node();
        let life = self.host(leader).disk.incarnation;
        if self.draw.modulo(2) == 0 {
            for id in &others {
                self.cluster.cuts.push((leader, *id));
                if self.draw.modulo(3) != 0 {
                    self.cluster.cuts.push((*id, leader));
                }
            }
        } else {
            self.cluster.crash(leader);
        }
        for id in &others {
            if *id == deaf {
                self.cluster.cuts.push((others[0], deaf));
            } else if self.cluster.host(leader).is_none() && self.draw.modulo(2) == 0 {
                self.cluster.step(*id, Input::Death(leader, life));
            } else {
                self.cluster.step(*id, Input::Suspect(leader));
            }
            self.cluster.now.0 += self.draw.modulo(MS);
        }
        for id in &others {
            self.cluster.step(*id, Input::Tick);
        }
        let messages = self.draw.modulo(60);
        self.flow(messages);
        if self.draw.modulo(2) == 0 {
            // The new leader waits out the old lease; the old leader may not have noticed anything.
            for _ in 0..12 {
                self.cluster.now.0 += 15 * MS;
                for id in &others {
                    self.cluster.step(*id, Input::Tick);
                }
                self.flow(30);
            }
        }
        let next = self.leader_or_any();
        self.propose(next);
        let messages = self.draw.modulo(20);
        self.flow(messages);
        self.read_at(leader);
        if self.draw.modulo(2) == 0 {
            self.cluster.cuts.clear();
        }
    }

    /// Gives a node true proof that an incarnation has ended, or only a suspicion.
    fn evidence(&mut self) {
        let node = self.node();
        let other = self.node();
        if self.draw.modulo(2) == 0 {
            self.cluster.step(node, Input::Suspect(other));
            return;
        }
        let slot = &self.cluster.slots[&other];
        let dead = match (&slot.host, &slot.disk) {
            (Some(host), _) => Incarnation(host.disk.incarnation.0 - 1),
            (None, Some(disk)) => disk.incarnation,
            (None, None) => return,
        };
        self.cluster.step(node, Input::Death(other, dead));
    }

    fn wish(&mut self) {
        let node = self.leader_or_any();
        let other = self.node();
        match self.draw.modulo(4) {
            0 => self.cluster.step(other, Input::Campaign),
            1 => self.cluster.step(node, Input::Transfer(other)),
            _ if self.kind.changes => self.change(node, other),
            _ => {}
        }
    }

    pub(super) fn change(&mut self, leader: NodeId, node: NodeId) {
        let mut change = Change::default();
        change.disks[usize::from(node.0)] = DISK;
        let set = match self.draw.modulo(4) {
            0 => &mut change.learners,
            1 => &mut change.remove,
            _ => &mut change.voters,
        };
        *set = NodeSet::one(node);
        let second = self.node();
        if second != node && self.draw.modulo(2) == 0 {
            change.disks[usize::from(second.0)] = DISK;
            let set =
                if self.draw.modulo(2) == 0 { &mut change.voters } else { &mut change.remove };
            set.insert(second);
        }
        self.cluster.step(leader, Input::Change(&change));
        if self.draw.modulo(3) == 0 {
            self.cluster.step(leader, Input::Leave);
        }
    }

    /// A leader is asked to add or remove one node.
    pub(super) fn change_one(&mut self, leader: NodeId, node: NodeId, adds: bool) {
        let mut change = Change::default();
        change.disks[usize::from(node.0)] = DISK;
        let set = if adds { &mut change.voters } else { &mut change.remove };
        *set = NodeSet::one(node);
        self.cluster.step(leader, Input::Change(&change));
    }

    /// Ends all faults, and checks that the cluster commits a new entry on all replicas.
    ///
    /// # Errors
    /// The state of each node, if the cluster does not recover.
    pub fn recover(&mut self) -> Result<(), String> {
        self.end_faults();
        for round in 0..2_000 {
            if !self.cluster.stabilize(20_000) {
                return Err(String::from("messages beget messages without end"));
            }
            self.cluster.pass(5 * MS);
            if let Some(violation) = self.cluster.violation.take() {
                return Err(violation.to_string());
            }
            if round % 100 == 99 && self.agrees() {
                return Ok(());
            }
            if round % 100 == 50
                && let Some(leader) = self.cluster.leader()
            {
                self.cluster.with(leader, |host, now, out| host.propose(now, round, out));
            }
        }
        Err(self.picture())
    }

    /// True if one leader holds the lease, and all its replicas have committed its whole log.
    fn agrees(&self) -> bool {
        let Some(leader) = self.cluster.leader().and_then(|id| self.cluster.host(id)) else {
            return false;
        };
        let last = leader.raft.log().last().index;
        let config = leader.raft.config();
        leader.raft.role() == Role::Leader
            && self.cluster.speakers() == NodeSet::one(leader.raft.id())
            && leader.raft.commit() == last
            && leader.entries.len() > 1
            && config.replicas().iter().all(|node| {
                let host = self.host(node);
                let is_member = config.disk_of(node) == host.disk.id;
                let is_barred = leader.raft.hard_state().barred.has(node);
                !is_member || is_barred || host.raft.commit() == last
            })
    }

    fn picture(&self) -> String {
        let mut text = format!("no agreement, {:?}\n", self.kind);
        for host in self.cluster.hosts() {
            let raft = &host.raft;
            text += &format!(
                "{} {:?} term {} commit {} last {:?} {} barred ({})\n",
                raft.id(),
                raft.role(),
                raft.term(),
                raft.commit(),
                raft.log().last(),
                raft.config(),
                raft.hard_state().barred
            );
            for id in 1..=self.cluster.slots.len() as u8 {
                if let Some(peer) = raft.peer(NodeId(id)) {
                    text += &format!("   {id}: {:?} {} {}\n", peer.state, peer.received, peer.next);
                }
            }
        }
        text
    }
}
