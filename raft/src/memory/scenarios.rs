//! Multi-step scenarios that random events would rarely produce: series of short-lived leaders that
//! reach few nodes, late answers, and interrupted membership changes.

use super::{Envelope, Trace, trace::MS};
use crate::{Input, NodeSet, Role};
use alloc::vec::Vec;
use gavel_types::NodeId;

/// Longer than any lease, and than any time for which a voter refuses votes.
const TIMEOUT_NS: u64 = 310 * MS;

/// Messages of an election.
const ELECTION: &[&str] = &["pre-vote", "pre-vote-answer", "vote", "vote-answer"];

/// True for an append, and for the answer to one.
fn is_append(envelope: &Envelope) -> bool {
    envelope.kind().starts_with("append")
}

fn is_between(envelope: &Envelope, one: NodeId, other: NodeId) -> bool {
    [(one, other), (other, one)].contains(&(envelope.from, envelope.to))
}

impl Trace {
    /// Runs one randomly chosen scenario.
    pub(super) fn scenario(&mut self) {
        self.cluster.cuts.clear();
        for id in self.ids() {
            self.cluster.start(id);
        }
        match self.draw.modulo(11) {
            0 => self.late_answers(),
            1 => self.unannounced_holder(),
            2 => self.older_holder(),
            _ if self.kind.changes && self.draw.modulo(2) == 0 => self.early_changes(),
            3 => self.lost_memory(),
            4 => self.late_write(),
            5 => self.figure_eight(),
            6 => self.handover(),
            7 => self.old_answer(),
            8 => {
                for _ in 0..2 + self.draw.modulo(4) {
                    self.slow_leadership();
                }
            }
            _ => {
                for _ in 0..2 + self.draw.modulo(3) {
                    self.quick_leadership();
                }
            }
        }
        if self.draw.modulo(2) == 0 {
            self.calm();
        }
    }

    /// Delivers up to `count` matching messages, including ones sent in response.
    fn deliver(&mut self, count: u64, is_meant: impl Fn(&Envelope) -> bool) {
        for _ in 0..count {
            let Some(place) = self.cluster.wire.iter().position(&is_meant) else { return };
            self.cluster.deliver(place);
        }
    }

    /// A random set that contains each node with probability one half.
    fn some(&mut self) -> NodeSet {
        NodeSet::from_word(self.draw.word() as u32)
    }

    /// Holds an election among these voters only; true if the candidate wins.
    fn elect(&mut self, candidate: NodeId, voters: NodeSet) -> bool {
        let among = voters.or(NodeSet::one(candidate));
        for turn in 0..6 {
            // Campaign twice: a node that was away must learn the current term first.
            if turn % 3 == 0 && !self.leads(candidate) {
                self.cluster.step(candidate, Input::Campaign);
            }
            for id in among.iter() {
                self.cluster.with(id, |host, now, out| while host.complete_hard(now, out) {});
            }
            self.deliver(40, |envelope| {
                ELECTION.contains(&envelope.kind())
                    && among.has(envelope.from)
                    && among.has(envelope.to)
            });
        }
        self.leads(candidate)
    }

    /// Loses all messages in flight, lets every lease expire, and then holds an election.
    fn elect_later(&mut self, candidate: NodeId, voters: NodeSet) -> bool {
        self.cluster.wire.clear();
        self.cluster.now.0 += TIMEOUT_NS;
        self.elect(candidate, voters)
    }

    fn leads(&self, node: NodeId) -> bool {
        self.cluster.host(node).is_some_and(|host| host.raft.role() == Role::Leader)
    }

    /// The leader makes a proposal that reaches at most one node.
    fn begin_something(&mut self, leader: NodeId) {
        for _ in 0..self.draw.modulo(3) {
            self.propose(leader);
        }
        if self.kind.changes && self.draw.modulo(2) == 0 {
            let node = self.node();
            self.change(leader, node);
        }
        let follower = self.node();
        let appends = self.draw.modulo(4);
        self.send_appends(appends, leader, follower);
        if self.draw.modulo(2) == 0 {
            self.answer_appends(8, leader, follower);
            self.send_appends(4, leader, follower);
            self.answer_appends(8, leader, follower);
        }
    }

    /// Delivers up to `count` of a leader's appends to one follower.
    fn send_appends(&mut self, count: u64, leader: NodeId, follower: NodeId) {
        self.deliver(count, |it| it.kind() == "append" && (it.from, it.to) == (leader, follower));
    }

    /// Delivers up to `count` of a follower's answers to appends.
    fn answer_appends(&mut self, count: u64, leader: NodeId, follower: NodeId) {
        self.deliver(count, |it| is_append(it) && (it.from, it.to) == (follower, leader));
    }

    /// After the old lease has expired, a new leader is elected that few nodes hear.
    fn slow_leadership(&mut self) {
        self.cluster.now.0 += TIMEOUT_NS;
        let candidate = self.node();
        let voters = self.some();
        if self.draw.modulo(3) == 0 {
            // A slow disk: its writes are pending when the next leader overwrites the entries.
            let node = self.node();
            self.cluster.with(node, |host, _, _| host.is_prompt = false);
        }
        if self.draw.modulo(2) == 0 {
            // Drop all messages of the previous term.
            self.cluster.wire.clear();
        }
        if self.elect(candidate, voters) {
            self.begin_something(candidate);
            if self.draw.modulo(3) == 0 {
                self.cluster.crash(candidate);
                self.cluster.start(candidate);
            }
        }
        if self.draw.modulo(2) == 0 {
            let node = self.node();
            let writes = self.draw.modulo(3);
            self.cluster.with(node, |host, now, out| {
                for _ in 0..writes {
                    host.complete_log(now, out);
                }
            });
        }
    }

    /// The leader is cut off or dies, and another is elected at once; some nodes do not hear of it.
    fn quick_leadership(&mut self) {
        let old = self.cluster.leader();
        let candidate = self.node();
        if old == Some(candidate) {
            return;
        }
        if let Some(old) = old {
            let life = self.cluster.host(old).map(|host| host.disk.incarnation);
            let dies = self.draw.modulo(2) == 0;
            if dies {
                self.cluster.crash(old);
            }
            self.cluster.wire.retain(|envelope| envelope.from != old && envelope.to != old);
            let proven = self.some();
            for id in self.ids().into_iter().filter(|id| *id != old) {
                match life {
                    Some(life) if dies && (id == candidate || proven.has(id)) => {
                        self.cluster.step(id, Input::Death(old, life));
                    }
                    _ => self.cluster.step(id, Input::Suspect(old)),
                }
            }
        }
        let voters = self.some();
        if !self.elect(candidate, voters) {
            return;
        }
        let hearers = self.some();
        let rounds = self.draw.modulo(3) * self.draw.modulo(8);
        for _ in 0..=rounds {
            self.cluster.now.0 += if rounds == 0 { MS } else { 16 * MS };
            self.cluster.step(candidate, Input::Tick);
            self.deliver(60, |envelope| {
                let other = if envelope.from == candidate { envelope.to } else { envelope.from };
                (envelope.from == candidate || envelope.to == candidate) && hearers.has(other)
            });
        }
    }

    /// The answers to a round of heartbeats arrive after another leader was elected.
    fn late_answers(&mut self) {
        let Some(old) = self.cluster.leader() else { return };
        self.cluster.wire.clear();
        self.cluster.now.0 += 16 * MS;
        self.cluster.step(old, Input::Tick);
        self.deliver(20, |envelope| envelope.kind() == "heartbeat" && envelope.from == old);
        let candidate = self.node();
        self.cluster.now.0 += (150 + self.draw.modulo(40)) * MS;
        let voters = self.some();
        if candidate == old || !self.elect(candidate, voters) {
            return;
        }
        let among = voters.without(NodeSet::one(old)).or(NodeSet::one(candidate));
        let wait = self.draw.modulo(9);
        let rounds = 9;
        for round in 0..rounds {
            self.cluster.now.0 += 16 * MS;
            self.cluster.step(candidate, Input::Tick);
            self.deliver(60, |it| among.has(it.from) && among.has(it.to));
            if round == wait {
                self.deliver(20, |envelope| {
                    envelope.kind() == "heartbeat-ack" && envelope.to == old
                });
            }
        }
    }

    /// Runs until a leader holds a lease and all nodes know it. None if that takes too long.
    fn speaker(&mut self) -> Option<NodeId> {
        self.end_faults();
        for _ in 0..60 {
            self.flow(200);
            self.cluster.pass(15 * MS);
            let leader = self.cluster.leader().filter(|id| self.cluster.speakers().has(*id));
            if leader.is_some() && self.cluster.wire.len() < 40 {
                self.flow(200);
                return leader;
            }
        }
        None
    }

    /// All other nodes, in random order.
    fn others(&mut self, without: NodeSet) -> Vec<NodeId> {
        let mut left: Vec<NodeId> = self.ids().into_iter().filter(|id| !without.has(*id)).collect();
        for place in (1..left.len()).rev() {
            let other = self.draw.modulo(place as u64 + 1) as usize;
            left.swap(place, other);
        }
        left
    }

    fn set(nodes: &[NodeId]) -> NodeSet {
        nodes.iter().fold(NodeSet::EMPTY, |set, node| set.or(NodeSet::one(*node)))
    }

    /// Delivers a leader's heartbeats to the nodes in `among`, and their answers.
    fn beat(&mut self, leader: NodeId, among: NodeSet) {
        self.deliver(40, |envelope| {
            let other = if envelope.from == leader { envelope.to } else { envelope.from };
            envelope.kind().starts_with("heartbeat") && among.has(other)
        });
    }

    /// A lease holder is cut off; the next leader dies while it waits for that lease to expire.
    fn unannounced_holder(&mut self) {
        let Some(first) = self.speaker() else { return };
        self.cluster.wire.clear();
        let others = self.others(NodeSet::one(first));
        let [second, third, ..] = others[..] else { return };
        for id in &others {
            self.cluster.step(*id, Input::Suspect(first));
        }
        if !self.elect(second, Self::set(&others)) {
            return;
        }
        self.beat(second, Self::set(&others));
        let life = self.host(second).disk.incarnation;
        self.cluster.crash(second);
        self.cluster.wire.clear();
        let left = Self::set(&others).without(NodeSet::one(second));
        for id in left.iter() {
            self.cluster.step(id, Input::Death(second, life));
        }
        if self.elect(third, left) {
            self.beat(third, left);
        }
    }

    /// A leader dies, and one node knows that but never hears of the next leader.
    fn older_holder(&mut self) {
        let Some(first) = self.speaker() else { return };
        self.cluster.wire.clear();
        let others = self.others(NodeSet::one(first));
        let [second, third, ..] = others[..] else { return };
        let life = self.host(first).disk.incarnation;
        self.cluster.crash(first);
        for id in others.iter().filter(|id| **id != third) {
            self.cluster.step(*id, Input::Death(first, life));
        }
        let hearers = Self::set(&others).without(NodeSet::one(third));
        if !self.elect(second, hearers) {
            return;
        }
        self.beat(second, hearers);
        self.cluster.wire.clear();
        let left = Self::set(&others).without(NodeSet::one(second));
        for id in left.iter() {
            self.cluster.step(id, Input::Suspect(second));
        }
        self.cluster.step(third, Input::Death(first, life));
        if self.elect(third, left) {
            self.beat(third, left);
        }
    }

    /// Two leaders make a change each, and neither knows of the other's.
    fn early_changes(&mut self) {
        let Some(first) = self.speaker().filter(|_| self.kind.changes) else { return };
        let config = *self.host(first).raft.config();
        let strangers = self.others(config.members());
        let Some(stranger) = strangers.first().copied() else { return };
        let entries = |it: &Envelope| is_append(it) || it.kind().contains("snapshot");
        self.cluster.wire.clear();
        self.change_one(first, stranger, true);
        self.deliver(20, |it| entries(it) && is_between(it, first, stranger));
        let others = self.others(NodeSet::one(first).or(NodeSet::one(stranger)));
        let [second, friend, ..] = others[..] else { return };
        if !self.elect_later(second, Self::set(&others)) {
            return;
        }
        self.change_one(second, first, false);
        self.deliver(40, |it| entries(it) && is_between(it, second, friend));
        let last: Vec<NodeId> =
            others.iter().copied().filter(|id| *id != second && *id != friend).collect();
        self.elect_later(first, Self::set(&last).or(NodeSet::one(stranger)));
    }

    /// Entries reach memory but no disk. A follower that had them restarts, and the leader learns
    /// of that before its own write completes.
    fn lost_memory(&mut self) {
        let Some(leader) = self.speaker() else { return };
        self.flow(200);
        for id in self.ids() {
            self.cluster.with(id, |host, _, _| host.is_prompt = false);
        }
        self.propose(leader);
        let others = self.others(NodeSet::one(leader));
        let few = Self::set(&others[..others.len() / 2]);
        self.deliver(40, |envelope| {
            let other = if envelope.from == leader { envelope.to } else { envelope.from };
            is_append(envelope) && few.has(other)
        });
        let Some(loser) = few.iter().next() else { return };
        self.cluster.crash(loser);
        self.cluster.start(loser);
        self.cluster.wire.clear();
        self.cluster.now.0 += 16 * MS;
        self.cluster.step(leader, Input::Tick);
        self.beat(leader, NodeSet::one(loser));
        self.cluster.with(leader, |host, now, out| host.complete_log(now, out));
    }

    /// A write of truncated entries completes after others have replaced them in the log.
    fn late_write(&mut self) {
        let Some(first) = self.speaker() else { return };
        let others = self.others(NodeSet::one(first));
        let [second, friend, slow, ..] = others[..] else { return };
        self.cluster.wire.clear();
        self.cluster.with(slow, |host, _, _| host.is_prompt = false);
        for _ in 0..=self.draw.modulo(2) {
            self.propose(first);
        }
        self.appends(first, slow);
        let voters = Self::set(&others).without(NodeSet::one(slow));
        if !self.elect_later(second, voters) {
            return;
        }
        self.appends(second, slow);
        self.cluster.with(slow, |host, now, out| {
            while host.complete_hard(now, out) {}
            host.complete_log(now, out);
        });
        self.appends(second, slow);
        self.appends(second, friend);
    }

    /// Delivers appends and their answers between two nodes.
    fn appends(&mut self, one: NodeId, other: NodeId) {
        self.deliver(20, |it| is_append(it) && is_between(it, one, other));
    }

    /// Raft 5.4.2, figure 8: a leader returns and copies an entry of an older term to a majority,
    /// but none of its own term; then a node with a newer entry leads.
    fn figure_eight(&mut self) {
        let Some(first) = self.speaker() else { return };
        let others = self.others(NodeSet::one(first));
        let [second, ..] = others[..] else { return };
        let rest = Self::set(&others).without(NodeSet::one(second));
        let batch = self.cluster.slots[&first].options.window.append_entries;
        let both = [first, second];
        self.cluster.crash(first);
        self.cluster.start(first);
        for leader in both {
            if !self.elect_later(leader, rest) {
                return;
            }
            // Fill exactly one append, counting the term's first entry.
            for value in 1..batch {
                self.cluster.with(leader, |host, now, out| host.propose(now, value, out));
            }
        }
        for leader in both {
            self.cluster.crash(leader);
            self.cluster.start(leader);
        }
        let old = self.host(first).entries.len();
        if !self.elect_later(first, rest) {
            return;
        }
        for follower in rest.iter() {
            for _ in 0..8 {
                if self.cluster.host(follower).is_none_or(|host| host.entries.len() >= old) {
                    break;
                }
                self.send_appends(1, first, follower);
                self.answer_appends(4, first, follower);
            }
        }
        self.elect_later(second, rest);
    }

    /// Leadership is handed over, and the old leader hears nothing of the new one.
    fn handover(&mut self) {
        let Some(first) = self.speaker() else { return };
        let others = self.others(NodeSet::one(first));
        let [second, ..] = others[..] else { return };
        self.cluster.step(first, Input::Transfer(second));
        self.appends(first, second);
        self.deliver(20, |envelope| {
            envelope.from == first && matches!(envelope.kind(), "timeout-now" | "lease-released")
        });
        let all = Self::set(&others);
        if self.elect(second, all) {
            self.beat(second, all);
        }
    }

    /// The answer to a read arrives after its requester has restarted and begun another read.
    fn old_answer(&mut self) {
        let Some(leader) = self.speaker() else { return };
        let asker = self.others(NodeSet::one(leader))[0];
        for _ in 0..2 {
            self.read_at(asker);
            self.deliver(9, |it| it.kind() == "read" || it.kind().starts_with("heartbeat"));
            self.cluster.crash(asker);
            self.cluster.with(leader, |host, now, out| host.propose(now, 1, out));
            self.deliver(40, is_append);
            self.cluster.start(asker);
            self.cluster.now.0 += 16 * MS;
            self.cluster.step(leader, Input::Tick);
            self.deliver(1, |it| it.kind() == "heartbeat" && it.to == asker);
        }
        self.read_at(asker);
        self.deliver(2, |it| it.kind() == "read-answer");
    }
}
