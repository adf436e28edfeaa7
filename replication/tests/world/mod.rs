//! Three members in one thread. A seed chooses scheduling and faults, and invariants are checked.

mod files;
mod node;

use gavel_contract::{AckRule, CopyRule};
use gavel_raft::Role;
use gavel_replication::memory::Net;
use gavel_replication::{ControlRequest, Mutation, rule_of};
use gavel_types::Random;
use gavel_types::{LogRecord, NodeId, Term};
use node::{Acknowledged, BOUNDS, Node};
use std::collections::BTreeMap;
use std::rc::Rc;

const MS: u64 = 1_000_000;

/// The longest duration of a fault, and the typical interval between faults (ns).
const FAULT_NS: u64 = 40 * MS;
const FAULT_EVERY_NS: u64 = 70 * MS;

/// The duration of the fault phase, and the time allowed for recovery after it (ns).
const WEATHER_NS: u64 = 600 * MS;
const CALM_NS: u64 = 4_000 * MS;

/// The average number of turns between two rule changes.
const RULE_EVERY_TURNS: u64 = 2_000;

/// Statistics of one simulation.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Seen {
    pub(crate) leaders: usize,
    pub(crate) acknowledged: usize,
    pub(crate) cuts: u64,
    pub(crate) orphans: usize,
    /// Installed snapshots.
    pub(crate) restored: u64,
    pub(crate) wiped: usize,
    /// Rules that were put into the log.
    pub(crate) rules: usize,
}

/// The initial state of a simulation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Begins {
    /// All nodes are voters of an existing cluster.
    Given,
    /// Like `Given`, and operators change the acknowledgement rule repeatedly.
    Changing,
    /// The nodes must found a cluster. The given node, if any, has a single node's log.
    Founding(Option<usize>),
}

pub(crate) struct World {
    net: Rc<Net>,
    nodes: Vec<Node>,
    random: Random,
    rule: AckRule,
    changes_rule: bool,
    committed: Vec<LogRecord>,
    looked_at: [usize; 4],
    leaders: BTreeMap<Term, usize>,
    acknowledged: Vec<Acknowledged>,
    /// When each active fault ends.
    mends: Vec<(u64, Mend)>,
    /// For each node, the time until which it is paused.
    stands: [u64; 4],
    cuts: u64,
    wiped: usize,
    restored: u64,
}

#[derive(Clone, Copy, Debug)]
enum Mend {
    Start(usize),
    Join(usize, usize),
}

pub(crate) type Verdict = Result<(), String>;

impl World {
    pub(crate) fn new(
        seed: u64,
        rule: AckRule,
        begins: Begins,
        mutation: Option<Mutation>,
    ) -> Self {
        let net = Net::new(seed);
        let node = |id| match begins {
            Begins::Given | Begins::Changing => Node::new(id, rule, seed),
            Begins::Founding(of) if of == Some(id) => Node::new(id, rule, seed).newcomer(900),
            Begins::Founding(_) => Node::new(id, rule, seed).newcomer(0),
        };
        let mut nodes: Vec<Node> = (1..=3).map(node).collect();
        // What a single node acknowledged is not to be lost.
        let committed = nodes.iter().max_by_key(|node| node.log.len()).expect("three").log.clone();
        for node in &mut nodes {
            node.mutation = mutation;
            node.rule_changes = begins == Begins::Changing;
            node.start(&net);
            net.set_life(node.id, true);
        }
        Self {
            net,
            nodes,
            random: Random::new(seed ^ 0x5EED),
            rule,
            changes_rule: begins == Begins::Changing,
            committed,
            looked_at: [0; 4],
            leaders: BTreeMap::new(),
            acknowledged: Vec::new(),
            mends: Vec::new(),
            stands: [0; 4],
            cuts: 0,
            wiped: 0,
            restored: 0,
        }
    }

    /// Runs the simulation to its end.
    pub(crate) fn run(mut self) -> Result<Seen, String> {
        let begins = self.net.now.get();
        let mut next_fault = begins + FAULT_EVERY_NS;
        while self.net.now.get() < begins + WEATHER_NS {
            if self.changes_rule && self.random.modulo(RULE_EVERY_TURNS) == 0 {
                self.change_rule();
            }
            if self.net.now.get() > next_fault {
                // Some faults follow each other closely.
                let next_ns = if self.random.modulo(2) == 0 { 6 * MS } else { 2 * FAULT_EVERY_NS };
                next_fault = self.net.now.get() + self.random.modulo(next_ns);
                self.fault();
            }
            self.turn(12)?;
        }
        while let Some((at, mend)) = self.mends.pop() {
            self.net.now.set(self.net.now.get().max(at));
            self.mend(mend);
        }
        self.stands = [0; 4];
        let calm = self.net.now.get();
        while !self.is_whole() {
            if self.net.now.get() > calm + CALM_NS {
                return Err(format!("not whole again: {}", self.state()));
            }
            self.turn(0)?;
        }
        self.judge()?;
        let orphans =
            self.acknowledged.iter().filter(|acknowledged| !self.has(&acknowledged.record)).count();
        Ok(Seen {
            leaders: self.leaders.len(),
            acknowledged: self.acknowledged.len(),
            cuts: self.cuts,
            orphans,
            restored: self.restored,
            wiped: self.wiped,
            rules: self.nodes[0].log.iter().filter_map(rule_of).count(),
        })
    }

    /// Runs a new cluster until it answers its first client. Then the node that did dies for good.
    pub(crate) fn outlives_its_founder(mut self) -> Verdict {
        let founder = self.until_acknowledged()?;
        self.crash(founder, u64::MAX);
        self.until_acknowledged().map(|_| ())
    }

    /// Asks a leader with a valid lease for a read, while no time passes for it and no peer runs,
    /// as after a pause that its clocks did not count. Then the peers run again.
    pub(crate) fn confirms_a_read(mut self) -> Verdict {
        let leader = self.until_acknowledged()?;
        let node = &mut self.nodes[leader - 1];
        let reads = node.process.as_ref().expect("it leads").replicator.read_index();
        let ticket = reads.ask();
        (0..100).for_each(|_| _ = node.cycle(&self.net, 0, &mut self.acknowledged));
        if reads.poll(ticket).is_some() {
            return Err("a read was answered without a word from a peer".to_owned());
        }
        let asked = self.net.now.get();
        while reads.poll(ticket).is_none() {
            if self.net.now.get() > asked + CALM_NS {
                return Err(format!("the read is not answered: {}", self.state()));
            }
            self.turn(0)?;
        }
        Ok(())
    }

    /// Runs until one more client is answered. Returns the node that holds the lease.
    fn until_acknowledged(&mut self) -> Result<usize, String> {
        let (begins, acknowledged) = (self.net.now.get(), self.acknowledged.len());
        while self.acknowledged.len() == acknowledged {
            if self.net.now.get() > begins + CALM_NS {
                return Err(format!("no client is answered: {}", self.state()));
            }
            self.turn(12)?;
        }
        let speaks = |id: &usize| self.nodes[id - 1].holds_lease(&self.net);
        (1..=3).find(speaks).ok_or_else(|| "a node answered without a lease".to_owned())
    }

    /// An operator asks the leader for another rule.
    fn change_rule(&mut self) {
        let of = |durable, held| CopyRule::of(durable, held).expect("counts that can be");
        let rules = [CopyRule::LOCAL, CopyRule::QUORUM, CopyRule::HELD, of(2, 3), of(3, 3)];
        let rule = rules[self.random.modulo(rules.len() as u64) as usize];
        for process in self.nodes.iter_mut().filter_map(|node| node.process.as_mut()) {
            while process.operator.answers.pop().is_some() {}
            if process.leads.is_some() && process.operator.requests.has_room(1) {
                process.operator.requests.push(ControlRequest::Rule(rule));
            }
        }
    }

    fn fault(&mut self) {
        let now = self.net.now.get();
        let leader = (1..=3).find(|id| self.nodes[id - 1].holds_lease(&self.net));
        let any = 1 + self.random.modulo(3) as usize;
        let id = leader.filter(|_| self.random.modulo(3) != 0).unwrap_or(any);
        let until = now + self.random.modulo(FAULT_NS);
        let may_wipe = self.rule == AckRule::Quorum && !self.changes_rule;
        if may_wipe && self.random.modulo(4) == 0 && self.are_all_voters() {
            return self.wipe(id, until);
        }
        match self.random.modulo(6) {
            0 | 1 => {
                self.crash(id, until);
            }
            2 => {
                let other = 1 + id % 3;
                self.net.set_cut(id, other, true);
                self.mends.push((until, Mend::Join(id, other)));
            }
            3 => {
                for other in (1..=3).filter(|other| *other != id) {
                    self.net.set_cut(id, other, true);
                    self.mends.push((until, Mend::Join(id, other)));
                }
            }
            4 => {
                // Stop the node in mid-cycle, after its first clock read.
                let clocks = self.net.clocks(id);
                self.nodes[id - 1].stale.set(Some(clocks));
                self.nodes[id - 1].stopped_at = Some(clocks.boot);
                self.stands[id] = until;
            }
            _ => {
                self.net.suspend(id, until - now);
                self.stands[id] = until;
                let leads = self.nodes[id - 1].process.as_ref().is_some_and(|p| p.leads.is_some());
                if leads && self.random.modulo(2) == 0 {
                    let to = NodeId((1 + id % 3) as u8);
                    let process = self.nodes[id - 1].process.as_mut().expect("it leads");
                    process.replicator.transfer(to);
                    self.stands[id] = 0;
                }
            }
        }
    }

    /// True if a leader has all nodes as voters with their current disks, so one disk may be wiped.
    fn are_all_voters(&self) -> bool {
        let leads = |node: &Node| {
            let raft = node.process.as_ref().map(|process| process.replicator.raft());
            let leads = raft.filter(|raft| raft.role() == Role::Leader && raft.is_open());
            leads.is_some_and(|raft| {
                let at = raft.config_at();
                let counts = |node: &Node| {
                    let id = NodeId(node.id as u8);
                    at.config.voters.has(id) && at.config.disk_of(id) == node.disk_name()
                };
                at.index <= raft.commit() && self.nodes.iter().all(counts)
            })
        };
        self.nodes.iter().any(leads)
    }

    /// A node loses its disk.
    fn wipe(&mut self, id: usize, until: u64) {
        self.crash(id, until);
        if !self.mends.iter().any(|(_, mend)| matches!(mend, Mend::Start(one) if *one == id)) {
            return;
        }
        self.nodes[id - 1].wipe();
        self.wiped += 1;
    }

    fn crash(&mut self, id: usize, until: u64) {
        if self.nodes[id - 1].process.is_some() {
            self.nodes[id - 1].crash();
            self.net.set_life(id, false);
            self.mends.push((until, Mend::Start(id)));
        }
    }

    fn mend(&mut self, mend: Mend) {
        match mend {
            Mend::Join(one, other) => self.net.set_cut(one, other, false),
            Mend::Start(id) => {
                self.nodes[id - 1].start(&self.net);
                self.net.set_life(id, true);
                self.looked_at[id] = 0;
            }
        }
    }

    /// One node runs for a cycle.
    fn turn(&mut self, rate: u64) -> Verdict {
        self.net.advance(1_000 + self.random.modulo(40_000));
        let now = self.net.now.get();
        while let Some(place) = self.mends.iter().position(|(at, _)| *at <= now) {
            let (_, mend) = self.mends.swap_remove(place);
            self.mend(mend);
        }
        let id = 1 + self.random.modulo(3) as usize;
        if self.stands[id] > now {
            return Ok(());
        }
        let node = &mut self.nodes[id - 1];
        let (acknowledged, restored) = (self.acknowledged.len(), node.restored());
        let goes_on = node.cycle(&self.net, rate, &mut self.acknowledged);
        self.restored += node.restored() - restored;
        if let Some(broken) = node.broken.take() {
            return Err(format!("node {id}: {broken}"));
        }
        if !goes_on {
            self.cuts += 1;
            self.crash(id, now + MS);
        }
        // SAFETY 6: an acknowledged record is on as many disks as the rule asks for. Not checked
        // after a wipe, which may directly follow the write.
        if self.wiped == 0 {
            let copies = |acknowledged: &Acknowledged| {
                self.nodes.iter().filter(|node| node.keeps(&acknowledged.record)).count()
            };
            if let Some(acknowledged) = self.acknowledged[acknowledged..]
                .iter()
                .find(|acknowledged| copies(acknowledged) < acknowledged.disks)
            {
                let (index, found, disks) =
                    (acknowledged.record.stamp.index, copies(acknowledged), acknowledged.disks);
                return Err(format!("record {index} was told, and is on {found} of {disks} disks"));
            }
        }
        self.look(id)
    }

    /// Checks the invariants that must hold at every moment.
    fn look(&mut self, id: usize) -> Verdict {
        let node = &self.nodes[id - 1];
        if let Some(broken) = self.net.broken.borrow_mut().take() {
            return Err(broken);
        }
        if let Some(fault) = node.process.as_ref().and_then(|p| p.replicator.fault()) {
            return Err(format!("node {id} stops: {fault:?}"));
        }
        let raft = node.process.as_ref().map(|process| process.replicator.raft());
        if let Some(raft) = raft.filter(|raft| raft.role() == Role::Leader) {
            let leader = *self.leaders.entry(raft.term()).or_insert(id);
            if leader != id {
                return Err(format!("nodes {leader} and {id} lead in term {}", raft.term()));
            }
        }
        let holders = self.nodes.iter().filter(|node| node.holds_lease(&self.net)).count();
        if holders > 1 {
            return Err(format!("{holders} nodes may speak: {}", self.state()));
        }
        let commit = node.commit() as usize;
        for place in self.looked_at[id]..commit {
            match self.committed.get(place) {
                Some(record) if *record == node.log[place] => {}
                Some(_) => return Err(format!("node {id} has another record {}", place + 1)),
                None => self.committed.push(node.log[place]),
            }
        }
        self.looked_at[id] = self.looked_at[id].max(commit);
        Ok(())
    }

    fn is_whole(&self) -> bool {
        let last = self.nodes[0].log.len() as u64;
        let leads = |node: &Node| node.process.as_ref().is_some_and(|p| p.leads.is_some());
        last > 0
            && self.are_all_voters()
            && self.nodes.iter().any(leads)
            && self.nodes.iter().any(|node| node.holds_lease(&self.net))
            && self.nodes.iter().all(|node| node.log.len() as u64 == last && node.commit() == last)
    }

    fn has(&self, record: &LogRecord) -> bool {
        self.nodes[0].log.get(record.stamp.index.0 as usize - 1) == Some(record)
    }

    /// Checks the invariants that must hold at the end.
    fn judge(&self) -> Verdict {
        if self.nodes.iter().any(|node| node.log != self.nodes[0].log) {
            return Err("logs differ in the end".to_owned());
        }
        if !self.nodes[0].log.starts_with(&self.committed) {
            return Err("something committed is lost".to_owned());
        }
        for Acknowledged { record, exposed, met, promise, .. } in &self.acknowledged {
            let index = record.stamp.index;
            let bound = if *promise == AckRule::Local { BOUNDS.records } else { 0 };
            if *exposed > bound {
                return Err(format!("record {index} was told, {exposed} before commit"));
            }
            if met < promise {
                return Err(format!("record {index} was told under {promise:?}, and met {met:?}"));
            }
            // A record that was only held in memory may be lost if a majority crashes together.
            let is_kept = || match met {
                AckRule::Quorum => false,
                AckRule::Held => true,
                AckRule::Local => self.nodes.iter().any(|node| node.archived(record)),
            };
            if !self.has(record) && !is_kept() {
                return Err(format!("record {index} was told, and is lost"));
            }
        }
        Ok(())
    }

    fn state(&self) -> String {
        let of = |node: &Node| {
            let raft = node.process.as_ref().map(|process| process.replicator.raft());
            let role = raft.map(|raft| (raft.role(), raft.term(), raft.log().last().index));
            let speaks = node.holds_lease(&self.net);
            let (log, commit) = (node.log.len(), node.commit());
            let members = raft.map(|raft| raft.config().to_string());
            let counts = node.process.as_ref().map(|process| process.replicator.counts());
            let failed = counts.map(|counts| counts.snapshots_failed);
            format!(
                "{}: log {log} commit {commit} {role:?} {speaks} {members:?} {failed:?}",
                node.id
            )
        };
        self.nodes.iter().map(of).collect::<Vec<_>>().join("; ")
    }
}
