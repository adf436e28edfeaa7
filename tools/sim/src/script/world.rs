//! The in-memory cluster on which a script runs, and the operations on it.

use super::MESSAGES_MAX;
use super::command::Stop;
use gavel_raft::memory::{Cluster, Disk, Envelope, Host, Violation};
use gavel_raft::{DiskId, Incarnation, Input, Mutation, NodeSet, Options, Output, Refusal, Role};
use gavel_types::NodeId;
use gavel_types::Random;
use std::collections::BTreeMap;

/// The step in which time advances. Messages are delivered after each.
const RUN_STEP_NS: u64 = 1_000_000;

/// A script's cluster, with its named reads, backups and held messages.
#[derive(Debug)]
pub struct World {
    pub(super) cluster: Cluster,
    /// Reads by their name in the script: the node asked, and the read's number.
    pub(super) reads: BTreeMap<String, (NodeId, u64)>,
    pub(super) backups: BTreeMap<NodeId, Disk>,
    /// Random loss, duplication and delay while time advances; None for a perfect network.
    pub(super) link_faults: Option<LinkFaults>,
    /// Messages that `hold` took off the wire.
    pub(super) aside: Vec<Envelope>,
    /// The default options of new nodes.
    pub(super) usual: Options,
    /// Messages under way, and when they are due.
    flying: Vec<(u64, Envelope)>,
    next_value: u64,
    next_disk: u32,
}

/// Random faults of the network.
#[derive(Clone, Debug)]
pub(super) struct LinkFaults {
    /// The percentage of messages that are lost.
    pub(super) loss: u64,
    /// The percentage of messages that are duplicated.
    pub(super) dup: u64,
    /// The longest delay, which also reorders messages.
    pub(super) late_ns: u64,
    pub(super) random: Random,
}

/// Selects the messages that a command applies to.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Filter<'a> {
    pub(super) link: Option<(NodeId, NodeId)>,
    pub(super) from: Option<NodeId>,
    pub(super) to: Option<NodeId>,
    pub(super) among: NodeSet,
    pub(super) kind: Option<&'a str>,
    /// The most messages that are selected.
    pub(super) count: Option<usize>,
}

impl Filter<'_> {
    /// Removes and returns up to `count` matching messages, oldest first.
    pub(super) fn take(&self, messages: &mut Vec<Envelope>) -> Vec<Envelope> {
        let meant = messages.extract_if(.., |envelope| self.means(envelope));
        meant.take(self.count.unwrap_or(usize::MAX)).collect()
    }

    pub(super) fn means(&self, envelope: &Envelope) -> bool {
        let ends = NodeSet::one(envelope.from).or(NodeSet::one(envelope.to));
        self.link.is_none_or(|link| link == (envelope.from, envelope.to))
            && self.from.is_none_or(|from| from == envelope.from)
            && self.to.is_none_or(|to| to == envelope.to)
            && (self.among.is_empty() || ends.without(self.among).is_empty())
            && self.kind.is_none_or(|kind| kind == envelope.kind())
    }
}

impl World {
    /// Creates a world without nodes.
    pub(super) fn new(planted: Option<Mutation>) -> Self {
        let mut cluster = Cluster::default();
        cluster.planted = planted;
        // Start at one second, since a host's clocks never begin at zero.
        cluster.now.0 = 1_000_000_000;
        Self {
            cluster,
            reads: BTreeMap::new(),
            backups: BTreeMap::new(),
            link_faults: None,
            aside: Vec::new(),
            usual: Options::new(NodeId(1), 1),
            flying: Vec::new(),
            next_value: 0,
            next_disk: 1,
        }
    }

    pub(super) fn violation(&mut self) -> Option<Violation> {
        self.cluster.look_at_logs();
        self.cluster.violation.clone()
    }

    /// The process of a node.
    pub(super) fn host(&self, id: NodeId) -> Result<&Host, Stop> {
        self.cluster.host(id).ok_or_else(|| Stop::Unplayable(format!("node {id} does not run")))
    }

    /// Gives a node an input. Returns the refusal as text, or an empty string.
    pub(super) fn step(&mut self, id: NodeId, input: Input<'_>) -> Result<String, Stop> {
        self.cluster.step(id, input);
        self.refusal(id)
    }

    /// Why a node refused its last input, or an empty string.
    pub(super) fn refusal(&self, id: NodeId) -> Result<String, Stop> {
        let refused = self.host(id)?.refused;
        Ok(refused.map_or(String::new(), |refusal| format!("refused: {refusal:?}")))
    }

    /// Calls `work` on a running node.
    pub(super) fn with<T>(
        &mut self,
        id: NodeId,
        work: impl FnOnce(&mut Host, gavel_raft::Now, &mut Output) -> T,
    ) -> Result<T, Stop> {
        let result = self.cluster.with(id, work);
        result.ok_or_else(|| Stop::Unplayable(format!("node {id} does not run")))
    }

    /// Proposes `count` new values at a node.
    pub(super) fn propose(&mut self, id: NodeId, count: u64) -> Result<String, Stop> {
        for _ in 0..count {
            self.next_value += 1;
            let value = self.next_value;
            if !self.with(id, |host, now, out| host.propose(now, value, out))? {
                let leads = self.host(id)?.raft.role() == Role::Leader;
                let refusal = if leads { Refusal::Transferring } else { Refusal::NotLeader };
                return Ok(format!("refused: {refusal:?}"));
            }
        }
        Ok(String::new())
    }

    /// Delivers matching messages, including replies, until none is left.
    pub(super) fn stabilize(&mut self, filter: Filter<'_>) -> Result<(), Stop> {
        for _ in 0..MESSAGES_MAX {
            let Some(place) = self.cluster.wire.iter().position(|envelope| filter.means(envelope))
            else {
                return Ok(());
            };
            self.cluster.deliver(place);
        }
        Err(Stop::Disagrees(format!("after {MESSAGES_MAX} messages there are still more")))
    }

    /// Advances time by `ns`, and delivers messages.
    pub(super) fn run(&mut self, ns: u64) -> Result<(), Stop> {
        let mut left = ns;
        while left > 0 && self.cluster.violation.is_none() {
            let step = left.min(RUN_STEP_NS);
            self.cluster.pass(step);
            self.flow()?;
            left -= step;
        }
        Ok(())
    }

    /// Puts delayed messages back on the wire, in the order in which they are due.
    pub(super) fn come_to_rest(&mut self) {
        self.flying.sort_by_key(|(due_ns, _)| *due_ns);
        let flying = std::mem::take(&mut self.flying);
        self.cluster.wire.extend(flying.into_iter().map(|(_, envelope)| envelope));
    }

    /// Delivers the messages that are due. Link faults first lose, duplicate and delay new ones.
    fn flow(&mut self) -> Result<(), Stop> {
        let Some(link_faults) = &mut self.link_faults else {
            return self.stabilize(Filter::default());
        };
        for _ in 0..MESSAGES_MAX {
            for envelope in std::mem::take(&mut self.cluster.wire) {
                let copies = 1 + u64::from(link_faults.random.below(100) < link_faults.dup);
                for _ in 0..copies {
                    if link_faults.random.below(100) >= link_faults.loss {
                        let late_ns = link_faults.random.between(0, link_faults.late_ns);
                        self.flying.push((self.cluster.now.0 + late_ns, envelope.clone()));
                    }
                }
            }
            let now_ns = self.cluster.now.0;
            let is_due = |(due_ns, _): &(u64, Envelope)| *due_ns <= now_ns;
            let Some(place) = self.flying.iter().position(is_due) else { return Ok(()) };
            let (_, envelope) = self.flying.remove(place);
            self.cluster.hand_over(&envelope);
        }
        Err(Stop::Disagrees(format!("after {MESSAGES_MAX} messages there are still more")))
    }

    /// Advances time and ticks these nodes, without delivering messages.
    pub(super) fn tick(&mut self, ns: u64, nodes: NodeSet) {
        let mut left = ns;
        while left > 0 {
            let step = left.min(RUN_STEP_NS);
            self.cluster.now.0 += step;
            for id in nodes.iter() {
                self.cluster.step(id, Input::Tick);
            }
            left -= step;
        }
    }

    /// All nodes.
    pub(super) fn everybody(&self) -> NodeSet {
        self.cluster.slots.keys().fold(NodeSet::EMPTY, |all, id| all.or(NodeSet::one(*id)))
    }

    /// Restarts a node, with an empty disk if `is_wiped`.
    pub(super) fn restart(&mut self, id: NodeId, is_wiped: bool) -> Result<(), Stop> {
        self.cluster.crash(id);
        if is_wiped {
            self.next_disk += 1;
            let disk = DiskId(self.next_disk);
            self.replace_disk(id, |old| Disk::new(disk, old.founding))?;
        }
        self.cluster.start(id);
        Ok(())
    }

    /// Replaces the disk of a node that is down.
    pub(super) fn replace_disk(
        &mut self,
        id: NodeId,
        new: impl FnOnce(&Disk) -> Disk,
    ) -> Result<(), Stop> {
        let slot = self.cluster.slots.get_mut(&id);
        let disk = slot.and_then(|slot| slot.disk.as_mut());
        let disk = disk.ok_or_else(|| Stop::Unplayable(format!("node {id} runs, or is nobody")))?;
        *disk = new(disk);
        self.cluster.checker.disk_replaced(id);
        Ok(())
    }

    /// The disk that a node has now.
    pub(super) fn disk_of(&self, id: NodeId) -> Option<&Disk> {
        self.cluster.slots.get(&id)?.disk()
    }

    /// The node's newest incarnation that has ended.
    pub(super) fn dead_incarnation(&self, id: NodeId) -> Option<Incarnation> {
        let newest = self.disk_of(id)?.incarnation;
        let runs = self.cluster.host(id).is_some();
        Some(if runs { Incarnation(newest.0 - 1) } else { newest })
    }
}
