//! A cluster member on a simulated disk. The test acts as its replicator: it sets the leader,
//! `commit` and the lease, and carries records between nodes.

use super::{Net, Tally, plan};
use crate::snapshot::Plain;
use crate::{
    Assembly, Member, MemberPorts, PortTypes, Ports, StartMode, StartRefusal, Vouched, assemble,
};
use gavel_contract::{
    AckBounds, Agent, Clock, ClusterPlan, ClusterTiming, CopyRule, MemberAddress, MemberPlan,
    MemberRole, Now, Plan,
};
use gavel_journal::format::DurableMark;
use gavel_journal::simulated_disk::{MemoryDisk, MemoryFiles, MemoryReader, MemoryStore, Pace};
use gavel_link::LogPosition;
use gavel_replication::{END_OF_TERM, FromReplicator, Standing};
use gavel_types::{Index, LogRecord, Nanos, NodeId, Term};
use std::net::SocketAddr;

pub(crate) struct InMemory;

impl PortTypes for InMemory {
    type Store = MemoryStore;
    type Log = MemoryReader;
    type Files = MemoryFiles;
    type Codec = Plain;
    type Ingress = Net;
    type Egress = Net;
}

pub(crate) type Node = Assembly<Tally, InMemory>;

struct Still;

impl Clock for Still {
    fn now(&self) -> Now {
        Now { mono: Nanos(0), utc: Nanos(0) }
    }
}

/// The plan for member `node` in a cluster of three voters.
pub(crate) fn cluster(node: u8) -> ClusterPlan {
    let member = |node| MemberPlan {
        node: NodeId(node),
        disk: 7 + u32::from(node),
        role: MemberRole::Voter,
    };
    ClusterPlan {
        node: NodeId(node),
        members: (1..=3).map(member).collect(),
        timing: ClusterTiming::default(),
        ack: CopyRule::QUORUM,
        bounds: AckBounds::default(),
        window_records: 1_024,
        verify: Default::default(),
        trusts_refusal: true,
        retain_bytes: 0,
        rules_max: gavel_types::RulesVersion::CURRENT,
    }
}

/// A member's order entry address.
pub(crate) fn orders(node: u8) -> SocketAddr {
    SocketAddr::from(([10, 0, 0, node], 9_010))
}

fn member_plan() -> Plan {
    let address = |node| MemberAddress { node: NodeId(node), orders: orders(node) };
    Plan { members: (0..3).map(address).collect(), ..plan() }
}

fn ports(disk: &MemoryDisk, net: &Net) -> Ports<InMemory> {
    Ports {
        store: disk.store(3, plan().journal.block_bytes_max),
        log: disk.reader(),
        files: disk.files(),
        codec: Plain,
        ingress: net.clone(),
        egress: net.clone(),
    }
}

/// A single node on this disk; with a vote, as a former member.
pub(crate) fn alone(
    disk: &MemoryDisk,
    incarnation: u64,
    vote: Option<Vouched>,
) -> Result<Node, StartRefusal> {
    disk.set_pace(Pace::AtOnce);
    let log = &mut disk.reader();
    let ports = ports(disk, &Net::default());
    let mode = vote.map_or(StartMode::Single, StartMode::FormerMember);
    assemble(&plan(), Box::new(Tally::default), log, incarnation, &Still, ports, mode)
}

/// Runs `count` duty cycles of all agents of a node, a millisecond apart.
pub(crate) fn turns(node: &mut Node, count: u64) {
    for ms in 1..=count {
        let now = Nanos(ms * 1_000_000);
        work(node, Now { mono: now, utc: now });
    }
}

fn work(node: &mut Node, now: Now) -> usize {
    let work = node.gateway.duty_cycle(now)
        + node.sequencer.duty_cycle(now)
        + node.journal.duty_cycle(now)
        + node.executor.duty_cycle(now)
        + node.egress.duty_cycle(now)
        + node.shadow.duty_cycle(now);
    assert!(node.journal.fault().is_none());
    work
}

pub(crate) struct MemberRig {
    pub(crate) node: Node,
    pub(crate) member: Member<InMemory>,
    pub(crate) net: Net,
    pub(crate) disk: MemoryDisk,
    pub(crate) now: Nanos,
    term: Term,
}

impl MemberRig {
    /// A member on an empty disk.
    pub(crate) fn new() -> Self {
        let disk = MemoryDisk::new(plan().journal.segment_bytes);
        Self::on(disk, 1, None).expect("a new disk is served")
    }

    /// A member on an empty disk that requires client keys.
    pub(crate) fn guarded() -> Self {
        let mut plan = member_plan();
        plan.session.needs_credentials = true;
        let disk = MemoryDisk::new(plan.journal.segment_bytes);
        Self::under(&plan, disk, 1, None).expect("a new disk is served")
    }

    /// A member recovered from `disk`.
    pub(crate) fn on(
        disk: MemoryDisk,
        incarnation: u64,
        vote: Option<Vouched>,
    ) -> Result<Self, StartRefusal> {
        Self::under(&member_plan(), disk, incarnation, vote)
    }

    fn under(
        plan: &Plan,
        disk: MemoryDisk,
        incarnation: u64,
        vote: Option<Vouched>,
    ) -> Result<Self, StartRefusal> {
        disk.set_pace(Pace::AtOnce);
        let net = Net::default();
        let ports_of_member =
            MemberPorts { supply: disk.reader(), files: disk.files(), codec: Plain };
        let mode = StartMode::Member { cluster: &cluster(0), ports: ports_of_member, vote };
        let log = &mut disk.reader();
        let make = Box::new(Tally::default);
        let ports = ports(&disk, &net);
        let mut node = assemble(plan, make, log, incarnation, &Still, ports, mode)?;
        let member = node.member.take().unwrap();
        Ok(Self { node, member, net, disk, now: Nanos(0), term: Term(0) })
    }

    /// Simulates a host crash and a restart.
    pub(crate) fn restart(self, incarnation: u64) -> Self {
        let disk = self.disk.crash(1);
        let vote = Some(self.vote());
        drop(self);
        Self::on(disk, incarnation, vote).expect("what was durable is served")
    }

    /// The content that a vote written now would have.
    pub(crate) fn vote(&self) -> Vouched {
        let mark = DurableMark::told(self.member.marks.read());
        Vouched { mark, term: self.term, generation: Default::default() }
    }

    /// Runs all agents until they are idle.
    pub(crate) fn settle(&mut self) {
        let mut still = 0;
        for _ in 0..100_000 {
            self.now.0 += 1_000_000;
            self.net.set_now(self.now);
            let now = Now { mono: self.now, utc: self.now };
            let work = work(&mut self.node, now) + self.member.supplier.duty_cycle(now);
            still = if work == 0 { still + 1 } else { 0 };
            // Wait longer than the idle time after which the journal seals the log.
            if still > 10 {
                return;
            }
        }
        panic!("it never settles");
    }

    pub(crate) fn stand(&mut self, term: u64, leads_from: Option<Index>) {
        self.hear(term, leads_from.map(|_| NodeId(0)), leads_from);
    }

    /// Tells the node that `leader` leads in `term`.
    pub(crate) fn hear_of(&mut self, term: u64, leader: u8) {
        self.hear(term, Some(NodeId(leader)), None);
    }

    fn hear(&mut self, term: u64, leader: Option<NodeId>, leads_from: Option<Index>) {
        self.term = Term(term);
        let standing = Standing { term: Term(term), leader, leader_orders: None, leads_from };
        self.member.links.to_egress.push(standing);
        self.member.links.to_gateway.push(standing);
    }

    /// Makes the node leader in `term`, and proposes its first record.
    pub(crate) fn lead(&mut self, term: u64, last: u64) {
        self.stand(term, Some(Index(last + 1)));
        self.input(FromReplicator::Lead { term: Term(term) });
        let openings = &self.member.found.openings;
        self.input(FromReplicator::Propose(openings.opening(&openings.supported())));
    }

    /// Makes the node a follower in this term.
    pub(crate) fn follow(&mut self, term: u64) {
        self.member.links.lease.void();
        self.stand(term, None);
        self.input(FromReplicator::Follow);
    }

    pub(crate) fn input(&mut self, input: FromReplicator) {
        self.member.links.inputs.push(input);
    }

    /// Commits and releases the log up to `index`.
    pub(crate) fn commit(&mut self, index: u64) {
        let at = LogPosition { generation: 0, index: Index(index) };
        self.member.links.commit.raise(at);
        self.member.links.release.raise(at);
    }

    /// Releases the log up to `index`, and marks it as held by a majority up to `held`.
    pub(crate) fn release(&mut self, index: u64, held: u64) {
        let at = |index| LogPosition { generation: 0, index: Index(index) };
        self.member.links.held.raise(at(held));
        self.member.links.release.raise(at(index));
    }

    pub(crate) fn hold_lease(&mut self, ns: u64) {
        self.member.links.lease.hold_until(Nanos(self.now.0 + ns));
    }

    /// The records that the node stamped as leader since the last call.
    pub(crate) fn stamped(&mut self) -> Vec<LogRecord> {
        let records = core::iter::from_fn(|| self.member.links.records.pop());
        records.filter(|record| *record != END_OF_TERM).collect()
    }

    pub(crate) fn append(&mut self, records: &[LogRecord]) {
        for record in records {
            self.input(FromReplicator::Append(*record));
        }
    }

    pub(crate) fn applied(&self) -> u64 {
        self.node.executor.machine().applied().0
    }

    pub(crate) fn durable(&self) -> LogPosition {
        self.member.links.durable.read()
    }
}
