//! One host of a directory: its disk, and the process that runs on it.

use super::NODES;
use crate::shared::check::{Verdict, Violation};
use crate::shared::countdown::Countdown;
use crate::shared::crash::CrashPoint;
use crate::shared::ports::{PortContext, SimFiles, StartClock};
use crate::shared::turns::Turns;
use crate::venue::ports::{Archive, Crashable, VoteFile, Votes, term};
use crate::venue::world::Setting;
use gavel_contract::{Agent, ClusterPlan, MemberPlan, Now};
use gavel_directory::protocol::{Forward, Request, Response};
use gavel_directory::service::{Channel, Identity, Outlet, Service};
use gavel_directory::{Directory, Mutation, Quota};
use gavel_journal::simulated_disk::{MemoryDisk, MemoryReader, MemoryStore};
use gavel_pipeline::snapshot::Plain;
use gavel_pipeline::{Assembly, Handles, MemberPorts, NoOrders, PortTypes, Ports, Replica};
use gavel_pipeline::{ReplicatorInputs, StartMode, StartRefusal, Vouched, assemble};
use gavel_raft::{DiskId, Incarnation};
use gavel_replication::memory::{Wire, roster_entry};
use gavel_replication::{ControlEnds, ControlRequest, Replicator, Roster, RosterEnds};
use gavel_types::NodeId;
use gavel_types::Random;
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::rc::Rc;

/// A channel with this many unread responses is full.
const UNREAD_MAX: usize = 3;

#[derive(Default)]
pub(super) struct Mailboxes {
    unread: BTreeMap<Channel, VecDeque<Response>>,
    /// Writes that wait to be forwarded, each with the index of the leader's host.
    pub(super) uplink: VecDeque<(usize, Forward)>,
}

impl Outlet for Mailboxes {
    fn send(&mut self, to: Channel, response: Response) {
        self.unread.entry(to).or_default().push_back(response);
    }

    fn has_room(&self, to: Channel) -> bool {
        to == super::check::AUDIT
            || self.unread.get(&to).is_none_or(|unread| unread.len() < UNREAD_MAX)
    }

    fn spare_bytes(&self) -> usize {
        usize::MAX
    }

    fn forward(&mut self, leader: SocketAddr, forward: Forward) {
        let to = (0..NODES).find(|at| roster_entry(*at as u8 + 1).orders == leader.into());
        self.uplink.push_back((to.expect("a leader is a member"), forward));
    }
}

pub(super) struct Process {
    pub(super) service: Service<Replica<Directory>>,
    pub(super) mailboxes: Mailboxes,
    pub(super) crash: CrashPoint,
    pub(super) handles: Handles,
    pub(super) must_restart: gavel_pipeline::RestartRequest,
    pub(super) replicator: Replicator<Crashable<Wire>, Votes, Archive>,
    agents: [Box<dyn Agent>; 4],
    pub(super) turns: Turns,
    roster: RosterEnds,
    control: ControlEnds,
}

impl Process {
    pub(super) fn submit(&mut self, channel: Channel, request: impl Into<Request>) {
        self.service.submit(channel, request.into(), &mut self.mailboxes);
    }

    pub(super) fn receive(&mut self, channel: Channel) -> Option<Response> {
        self.mailboxes.unread.get_mut(&channel)?.pop_front()
    }

    pub(super) fn hand_over(&mut self) {
        while self.control.answers.pop().is_some() {}
        if self.control.requests.has_room(1) {
            self.control.requests.push(ControlRequest::Transfer(None));
        }
    }

    pub(super) fn break_uplink(&mut self) {
        self.mailboxes.uplink.clear();
        self.service.resend();
    }
}

pub(super) struct Host {
    pub(super) process: Option<Process>,
    pub(super) incarnation: u64,
    /// The times (ns) until which the process, its service and its disk are paused.
    pub(super) paused_until: u64,
    pub(super) busy_until: u64,
    pub(super) stalled_until: u64,
    pub(super) disk: MemoryDisk,
    id: u8,
    votes: Rc<RefCell<VoteFile>>,
    roster: Roster,
    mutation: Option<Mutation>,
    random: Random,
}

struct HostPorts;

impl PortTypes for HostPorts {
    type Store = Crashable<MemoryStore>;
    type Log = MemoryReader;
    type Files = SimFiles;
    type Codec = Plain;
    type Ingress = NoOrders;
    type Egress = NoOrders;
}

impl Host {
    pub(super) fn new(
        id: u8,
        setting: &Setting,
        mutation: Option<Mutation>,
        random: Random,
    ) -> Self {
        Self {
            process: None,
            incarnation: 0,
            paused_until: 0,
            busy_until: 0,
            stalled_until: 0,
            disk: MemoryDisk::new(setting.plan.journal.segment_bytes),
            votes: Rc::default(),
            roster: (1..=NODES as u8).map(roster_entry).collect(),
            id,
            mutation,
            random,
        }
    }

    fn assemble(
        &self,
        setting: &Setting,
        cluster: &ClusterPlan,
        now: Now,
        crash: &CrashPoint,
    ) -> Result<Assembly<Directory, HostPorts>, StartRefusal> {
        let countdown = Countdown::new(None);
        let checkers = setting.checkers.clone();
        let context = PortContext { crash: crash.clone(), countdown, checkers, mutation: None };
        let disk = &self.disk;
        let plan = &setting.plan;
        let mutation = self.mutation;
        let store = disk.store(plan.journal.blocks_in_flight_max + 1, plan.journal.block_bytes_max);
        let store = Crashable(store, crash.clone());
        let files = SimFiles::new(disk, context.clone());
        let log = disk.reader();
        let ingress = NoOrders;
        let egress = NoOrders;
        let ports = Ports { store, log, files, codec: Plain, ingress, egress };
        let stored = &self.votes.borrow().stored;
        let vote = Vouched::of(stored.mark, &stored.body).filter(|_| stored.seq > 0);
        let files = SimFiles::new(disk, context);
        let more = MemberPorts { supply: disk.reader(), files, codec: Plain };
        let mode = StartMode::Member { cluster, ports: more, vote };
        let make = Box::new(move || Directory::planted(mutation));
        let (log, clock) = (&mut disk.reader(), &StartClock(now));
        assemble(plan, make, log, self.incarnation, clock, ports, mode)
    }

    pub(super) fn start(&mut self, setting: &Setting, now: Now) -> Verdict {
        self.incarnation += 1;
        let founder = |id| MemberPlan { node: NodeId(id), disk: 1, role: Default::default() };
        let members = (1..=NODES as u8).map(founder).collect();
        let cluster = ClusterPlan { node: NodeId(self.id), members, ..setting.cluster.clone() };
        let crash = CrashPoint::default();
        let assembled = self.assemble(setting, &cluster, now, &crash);
        let mut node = assembled.map_err(|why| Violation::new("recovery", why.to_string()))?;
        let mut parts = node.member.take().expect("the node was assembled as a member");
        if let Some(bad) = node.handles.restart.passed_over.first() {
            return Err(Violation::new("recovery", format!("a snapshot is unusable: {bad:?}")));
        }
        let vote = self.votes.borrow().stored.clone();
        let disk = parts.found.belong(&vote.body).unwrap_or(DiskId(100 + u32::from(self.id)));
        let body = parts.found.vote(&vote.body);
        let incarnation = Incarnation(self.incarnation as u32);
        let seed = self.random.word();
        let roster = &self.roster;
        let life =
            ReplicatorInputs { vote: &body, vote_seq: vote.seq, disk, incarnation, seed, roster };
        let kept_term = Rc::new(Cell::new(term(&body)));
        let votes = Votes {
            file: Rc::clone(&self.votes),
            durable: node.handles.durable.clone(),
            marks: parts.marks,
            stored_term: Rc::clone(&kept_term),
            random: self.random.split(),
            crash: crash.clone(),
        };
        let archive =
            Archive { stored: Rc::default(), writing: vec![], random: self.random.split() };
        let id = self.id.into();
        let net = Rc::clone(&setting.wires);
        let lease = parts.links.lease.reader();
        let wire = Crashable(Wire { id, net, lease, kept_term }, crash.clone());
        let start = parts.found.start(&life);
        let mut replicator = Replicator::new(&cluster, &start, parts.links, wire, votes, archive);
        replicator.announce_commits();
        let node = node.into_replica(replicator.read_index());
        let member_id = self.id.into();
        let origin = self.random.word();
        let identity = Identity { cluster_id: 1, member_id, origin, quota: Quota::DEFAULT };
        let mut service = Service::new(node.replica, identity, now);
        // Serve watches without catching up first: no disk is replaced in this simulation, and the
        // checker's watch must see each revision as it is applied.
        service.trust_own_copy();
        self.process = Some(Process {
            service,
            mailboxes: Mailboxes::default(),
            handles: node.handles,
            must_restart: parts.must_restart,
            replicator,
            agents: [
                Box::new(node.sequencer),
                Box::new(node.journal),
                Box::new(node.shadow),
                Box::new(parts.supplier),
            ],
            turns: Turns::default(),
            roster: parts.roster,
            control: parts.control,
            crash,
        });
        setting.wires.set_life(id, true);
        Ok(())
    }

    /// The process ends; any part of what was not durable may be lost.
    pub(super) fn crash(&mut self, setting: &Setting) {
        if self.process.take().is_some() {
            setting.wires.set_life(self.id.into(), false);
            self.disk = self.disk.crash(self.random.word());
            let mut votes = self.votes.borrow_mut();
            if let Some(vote) = votes.writing.take().filter(|_| self.random.one_in(2)) {
                votes.stored = vote;
            }
        }
    }

    /// Each agent misses one turn in eight, so they run in any order over time.
    pub(super) fn turn(&mut self, now: Now, time: u64) -> usize {
        let Some(process) = &mut self.process else { return 0 };
        self.disk.set_stalled(self.stalled_until > time);
        let mut work = 0;
        if self.busy_until <= time && !self.random.one_in(8) {
            work += process.service.poll(now, &mut process.mailboxes);
        }
        let others = process.agents.iter_mut().map(Box::as_mut);
        for agent in others.chain([&mut process.replicator as &mut dyn Agent]) {
            if !process.crash.is_dead() && !self.random.one_in(8) {
                work += process.turns.give(agent, now, &process.crash);
            }
        }
        if process.roster.stored.has_room(1)
            && let Some(update) = process.roster.updates.pop()
        {
            self.roster = update.roster;
            process.roster.stored.push(update.roster.version);
        }
        work
    }
}

/// A client's connection to one process. It breaks when that process ends.
#[derive(Clone, Copy, Debug)]
pub(super) struct Link {
    pub(super) channel: Channel,
    host: usize,
    life: u64,
}

impl Link {
    pub(super) fn open(hosts: &[Host], random: &mut Random) -> Self {
        let host = random.index(hosts.len());
        Self { channel: Channel(random.word() | 1), host, life: hosts[host].incarnation }
    }

    pub(super) fn process(self, hosts: &mut [Host]) -> Option<&mut Process> {
        let host = &mut hosts[self.host];
        host.process.as_mut().filter(|_| host.incarnation == self.life)
    }
}
