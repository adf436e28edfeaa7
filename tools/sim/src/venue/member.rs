//! One host of a venue: its disk, and the production member that runs on it.
//!
//! Inputs -> outputs: a disk after a crash -> agents for the scheduler.
//! Invariants: as in production, recovery is the only way to a state.
//! Not here: scheduling (world.rs), the invariants (check.rs).

use super::archive::{Archiving, HostArchive};
use super::bugs::Planted;
use super::feed::SimLines;
use super::ports::{Archive, Crashable, LeasedEgress, Vote, VoteFile, Votes, term};
use super::world::{MS, Setting};
use crate::shared::countdown::Countdown;
use crate::shared::crash::CrashPoint;
use crate::shared::machine::SimBook;
use crate::shared::net::Net;
use crate::shared::ports::{PortContext, SimFiles, SimIngress, StartClock};
use crate::shared::turns::Turns;
use gavel_book::Book;
use gavel_contract::{Agent, ClusterPlan, ClusterTiming, FileName, MemberPlan, Now};
use gavel_journal::simulated_disk::{MemoryDisk, MemoryReader, MemoryStore};
use gavel_link::Lease;
use gavel_pipeline::snapshot::Plain;
use gavel_pipeline::{
    Assembly, Feed, FeedHistory, MemberPorts, PortTypes, Ports, ReplicatorInputs, StartMode,
    Supplier, Vouched, assemble,
};
use gavel_raft::{DiskId, Incarnation, LogId, NodeSet, Raft};
use gavel_replication::memory::{Wire, roster_entry};
use gavel_replication::state::{member_bytes, member_state};
use gavel_replication::{ControlEnds, ControlRequest, ReadTicket, Replicator, Roster, RosterEnds};
use gavel_types::Random;
use gavel_types::{Index, LogRecord, Nanos, NodeId, RulesVersion, Term};
use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::rc::Rc;

/// The number of a member's agents, including the thread that stores the roster.
pub(super) const AGENTS: usize = 10;
/// The replicator's index among the agents.
pub(super) const REPLICATOR: usize = 3;
pub(super) const SHADOW: usize = 6;
const SUPPLIER: usize = 7;
pub(super) const ARCHIVER: usize = 9;
/// How long a slow host takes to store one part of a snapshot.
const SLOW_PART_NS: u64 = 4_000 * MS;

pub(super) struct HostPorts;

impl PortTypes for HostPorts {
    type Store = Crashable<MemoryStore>;
    type Log = MemoryReader;
    type Files = SimFiles;
    type Codec = Plain;
    type Ingress = SimIngress;
    type Egress = LeasedEgress;
}

type Node = Assembly<SimBook, HostPorts>;

/// A running process.
pub(super) struct Process {
    pub(super) node: Node,
    pub(super) replicator: Replicator<Crashable<Wire>, Votes, Archive>,
    supplier: Supplier<MemoryReader, SimFiles, Plain>,
    pub(super) archiving: Archiving,
    /// The feed's agent, which runs with egress, and what its re-request servers would read.
    pub(super) feed: Option<(Feed<SimLines>, [FeedHistory; 2])>,
    pub(super) control: ControlEnds,
    roster: RosterEnds,
    pub(super) must_restart: gavel_pipeline::RestartRequest,
    /// Pending reads, each with a record that was released before it began.
    pub(super) reads: VecDeque<(ReadTicket, LogId)>,
    pub(super) lease: Lease,
    pub(super) crash: CrashPoint,
    pub(super) turns: Turns,
    /// By agent: the time (ns) until which it is paused.
    pub(super) asleep_until: [u64; AGENTS],
}

/// A copy of all that is durable on a host.
pub(super) struct Image {
    pub(super) disk: MemoryDisk,
    vote: Vote,
    roster: Roster,
    incarnation: u64,
    /// The image's log ends at `last` or earlier, and is committed at least up to `kept`.
    pub(super) last: Index,
    pub(super) kept: Index,
}

/// A host and its durable state.
pub(super) struct Member {
    pub(super) id: NodeId,
    pub(super) net: Net,
    pub(super) lines: SimLines,
    pub(super) disk: MemoryDisk,
    /// The id that an empty disk gets.
    disk_id: DiskId,
    pub(super) votes: Rc<RefCell<VoteFile>>,
    /// The nodes that its configuration file lists.
    peers: NodeSet,
    /// The roster on its disk.
    pub(super) roster: Roster,
    pub(super) archived: Rc<RefCell<Vec<LogRecord>>>,
    /// Its order archive.
    pub(super) archive: HostArchive,
    pub(super) process: Option<Process>,
    /// The newest record that was ever durable here.
    pub(super) durable: LogId,
    /// Stored bytes were corrupted or lost: recovery may refuse them, and peers may bar the node.
    pub(super) is_damaged: bool,
    /// If a fault corrupted its state: the time (ns) by which it must be repaired.
    pub(super) repaired_by: Option<u64>,
    /// The offset of its UTC clock from true time.
    pub(super) skew_ns: i64,
    /// The sum of the jumps of its lease clocks.
    pub(super) jumped_ns: i64,
    /// The last record that was both committed and durable here, which a restart must keep.
    pub(super) must_keep: Index,
    /// The newest matching rules of its build.
    pub(super) rules_max: RulesVersion,
    /// Its `book.orders_max` and its `cluster.lease_ms` (ns).
    pub(super) orders_max: u32,
    pub(super) lease_ns: u64,
    /// The last vote of the disk that it was restored from.
    former: Option<Vouched>,
    /// Until this time (ns), snapshot transfers and the restarts after them are slow.
    pub(super) slow_until: u64,
    /// A term, and how many snapshots the member installed in it since its disk was replaced.
    pub(super) snapshots_in_a_row: Option<(Term, u32)>,
    /// Until this time (ns) the checkers ignore its lease, which dates from before a machine pause.
    pub(super) lease_void_until: u64,
    /// The time (ns) until which the host is paused.
    pub(super) paused_until: u64,
    /// When its next process starts (ns); never if None.
    pub(super) starts_at: Option<u64>,
    pub(super) incarnation: u64,
    /// Its last process has died at a poison record.
    pub(super) is_cautious: bool,
    /// The time until which no client reaches this member (ns).
    pub(super) orders_cut_until: u64,
    /// How many decisions to void a record it has followed.
    pub(super) voids_known: usize,
    /// A void may have undone records that its peers know it to have applied, so they may bar it.
    pub(super) is_rolled_back: bool,
    mono: Rc<Cell<Nanos>>,
    random: Random,
}

impl Member {
    /// A host that is switched off.
    pub(super) fn new(id: NodeId, net: Net, setting: &Setting, random: Random) -> Self {
        Self {
            id,
            net,
            lines: SimLines::default(),
            disk: MemoryDisk::new(setting.plan.journal.segment_bytes),
            disk_id: DiskId(id.0.into()),
            votes: Rc::default(),
            peers: NodeSet::EMPTY,
            roster: Roster::default(),
            archived: Rc::default(),
            archive: HostArchive::default(),
            process: None,
            durable: LogId::default(),
            is_damaged: false,
            repaired_by: None,
            skew_ns: 0,
            jumped_ns: 0,
            must_keep: Index(0),
            rules_max: setting.cluster.rules_max,
            orders_max: setting.orders_max,
            lease_ns: setting.cluster.timing.lease_ns,
            former: None,
            slow_until: 0,
            snapshots_in_a_row: None,
            lease_void_until: 0,
            paused_until: 0,
            starts_at: None,
            incarnation: 0,
            is_cautious: false,
            orders_cut_until: 0,
            voids_known: 0,
            is_rolled_back: false,
            mono: Rc::default(),
            random,
        }
    }

    /// Gives it an empty disk and a configuration file that lists these peers.
    pub(super) fn install(&mut self, setting: &Setting, peers: NodeSet) {
        assert!(self.process.is_none(), "a disk is changed while the host is down");
        self.disk = MemoryDisk::new(setting.plan.journal.segment_bytes);
        self.disk_id.0 += 100;
        self.archive.lose_disk();
        self.must_keep = Index(0);
        self.peers = peers.or(NodeSet::one(self.id));
        self.roster = self.peers.iter().map(|node| roster_entry(node.0)).collect();
        self.votes = Rc::default();
        self.is_damaged = false;
        self.is_rolled_back = false;
        self.incarnation = 0;
        self.former = None;
        self.snapshots_in_a_row = None;
        self.slow_until = 0;
    }

    /// Copies the host's durable state, as a volume snapshot would. None if it is down.
    pub(super) fn image(&self) -> Option<Image> {
        let raft = self.raft()?;
        Some(Image {
            disk: self.disk.least(),
            vote: self.votes.borrow().stored.clone(),
            roster: self.roster,
            incarnation: self.incarnation,
            last: raft.log().last().index,
            kept: raft.commit().min(raft.durable().index),
        })
    }

    /// Reverts the host's disk to an image.
    pub(super) fn put_back(&mut self, image: &Image) {
        assert!(self.process.is_none(), "a disk is changed while the host is down");
        self.disk = image.disk.least();
        self.roster = image.roster;
        self.incarnation = image.incarnation;
        self.votes = Rc::new(VoteFile { stored: image.vote.clone(), ..Default::default() }.into());
        self.is_damaged = true;
        self.archive.lose_disk();
    }

    /// Fills an empty disk with a backup's log and snapshots, but not its vote file.
    pub(super) fn restore(&mut self, backup: &Image) {
        self.disk = backup.disk.least();
        self.incarnation = backup.incarnation;
        self.former = Vouched::of(Default::default(), &backup.vote.body);
    }

    /// Starts a process on what the disk holds.
    ///
    /// # Errors
    /// If recovery refuses it.
    pub(super) fn start(&mut self, setting: &Setting, now: Now) -> Result<(), String> {
        self.incarnation += 1;
        self.plant_in_storage(setting.planted);
        let cluster = self.cluster_plan(setting);
        let crash = CrashPoint::default();
        let mut node = self.assemble(setting, &cluster, now, &crash)?;
        if let Some(Planted::Session(mutation)) = setting.planted {
            node.executor.plant(mutation);
        }
        if let Some(Planted::Egress(mutation)) = setting.planted {
            node.egress.plant(mutation);
        }
        if let Some(Planted::Shadow(mutation)) = setting.planted {
            node.shadow.plant(mutation);
        }
        if std::mem::take(&mut self.is_cautious) {
            node.sequencer.execute_committed_only(Nanos(now.mono.0 + super::poison::CAUTION_NS));
        }
        node.shadow.fetch_history();
        let mut parts = node.member.take().expect("the node was assembled as a member");
        let vote = self.votes.borrow().stored.clone();
        self.former.into_iter().for_each(|former| parts.found.comes_from(former));
        let disk = parts.found.belong(&vote.body).unwrap_or(self.disk_id);
        let body = parts.found.vote(&vote.body);
        let life = ReplicatorInputs {
            vote: &body,
            vote_seq: vote.seq,
            disk,
            incarnation: Incarnation(self.incarnation as u32),
            seed: self.random.word(),
            roster: &self.roster,
        };
        let kept_term = Rc::new(Cell::new(term(&body)));
        let votes = Votes {
            file: Rc::clone(&self.votes),
            durable: node.handles.durable.clone(),
            marks: parts.marks.clone(),
            stored_term: Rc::clone(&kept_term),
            random: self.random.split(),
            crash: crash.clone(),
        };
        let stored = Rc::clone(&self.archived);
        let archive = Archive { stored, writing: Vec::new(), random: self.random.split() };
        let id = self.id.0.into();
        let net = Rc::clone(&setting.wires);
        let lease = parts.links.lease.reader();
        let wire = Wire { id, net, lease: lease.clone(), kept_term };
        let mut start = parts.found.start(&life);
        let wire = Crashable(wire, crash.clone());
        if setting.planted == Some(Planted::DamageCut) {
            start.unsure = LogId::default();
        }
        let mut replicator = Replicator::new(&cluster, &start, parts.links, wire, votes, archive);
        if let Some(Planted::Replicator(mutation)) = setting.planted {
            replicator.plant(mutation);
        }
        replicator.follow_applied(node.handles.applied.clone());
        self.process = Some(Process {
            archiving: self.attach_archiver(&mut node, setting, &crash),
            feed: self.attach_feed(&mut node, setting),
            node,
            replicator,
            supplier: parts.supplier,
            control: parts.control,
            roster: parts.roster,
            must_restart: parts.must_restart,
            reads: VecDeque::new(),
            lease,
            crash,
            turns: Turns::default(),
            asleep_until: [0; AGENTS],
        });
        self.net.listen();
        setting.wires.set_dialled(id, self.roster.nodes(|entry| entry.stays()));
        setting.wires.set_life(id, true);
        Ok(())
    }

    fn attach_feed(
        &self,
        node: &mut Node,
        setting: &Setting,
    ) -> Option<(Feed<SimLines>, [FeedHistory; 2])> {
        let links = node.handles.feed.take()?;
        let histories = links.histories();
        let mut feed = Feed::new(links, self.lines.clone());
        if let Some(Planted::Feed(mutation)) = setting.planted {
            feed.plant(mutation);
        }
        Some((feed, histories))
    }

    fn cluster_plan(&self, setting: &Setting) -> ClusterPlan {
        let founder = |node| MemberPlan { node, disk: 1, role: Default::default() };
        let mut cluster = ClusterPlan {
            node: self.id,
            members: self.peers.iter().map(founder).collect(),
            rules_max: self.rules_max,
            timing: ClusterTiming { lease_ns: self.lease_ns, ..setting.cluster.timing },
            ..setting.cluster.clone()
        };
        if setting.planted == Some(Planted::BoundNotEnforced) {
            cluster.bounds.records *= 10;
            cluster.bounds.age_ns *= 10;
        }
        cluster
    }

    /// Applies a planted bug of the disk or the vote file, before a start.
    fn plant_in_storage(&self, planted: Option<Planted>) {
        self.disk.set_lying(planted == Some(Planted::LyingDisk));
        let file = &mut *self.votes.borrow_mut();
        file.unsynced = (planted == Some(Planted::VoteNotSynced)).then(|| file.stored.clone());
        let Some((mut hard, exposed)) = member_state(&file.stored.body) else { return };
        match planted {
            Some(Planted::MarkIgnored) => file.stored.mark = Default::default(),
            Some(Planted::VoteForgotten) => hard.vote = None,
            Some(Planted::GenerationForgotten) => hard.generation = Default::default(),
            _ => return,
        }
        file.stored.body.iter_mut().zip(member_bytes(&hard, exposed)).for_each(|(to, it)| *to = it);
    }

    fn assemble(
        &self,
        setting: &Setting,
        cluster: &ClusterPlan,
        now: Now,
        crash: &CrashPoint,
    ) -> Result<Node, String> {
        let countdown = Countdown::new(None);
        let checkers = setting.checkers.clone();
        let context = PortContext { crash: crash.clone(), countdown, checkers, mutation: None };
        let mut plan = setting.plan.clone();
        plan.book.orders_max = self.orders_max;
        let disk = &self.disk;
        let plan = &plan;
        let mono = Rc::clone(&self.mono);
        let store = disk.store(plan.journal.blocks_in_flight_max + 1, plan.journal.block_bytes_max);
        let ports = Ports {
            store: Crashable(store.serial(self.id.0.is_multiple_of(2)), crash.clone()),
            log: disk.reader(),
            files: SimFiles::new(disk, context.clone()),
            codec: Plain,
            ingress: SimIngress::new(&self.net, context.clone()),
            egress: LeasedEgress { net: self.net.clone(), mono, crash: crash.clone() },
        };
        let book = plan.book.clone();
        let make = Box::new(move || SimBook::new(Book::new(&book), None));
        let stored = &self.votes.borrow().stored;
        let vote = Vouched::of(stored.mark, &stored.body).filter(|_| stored.seq > 0);
        let files = SimFiles::new(disk, context);
        let more = MemberPorts { supply: disk.reader(), files, codec: Plain };
        let mode = StartMode::Member { cluster, ports: more, vote };
        let (log, clock) = (&mut disk.reader(), &StartClock(now));
        assemble(plan, make, log, self.incarnation, clock, ports, mode)
            .map_err(|refusal| format!("node {} refuses to start: {refusal}", self.id))
    }

    /// The process ends; any part of what was not durable may be lost.
    pub(super) fn crash(&mut self, setting: &Setting) {
        if self.process.take().is_none() {
            return;
        }
        setting.wires.set_life(self.id.0.into(), false);
        self.net.crash();
        self.crash_archive();
        self.disk = self.disk.crash(self.random.word());
        let mut votes = self.votes.borrow_mut();
        votes.is_stalled = false;
        if let Some(vote) = votes.writing.take().filter(|_| self.random.one_in(2)) {
            votes.stored = vote;
        }
    }

    /// Runs one agent's duty cycle. True if there was work.
    pub(super) fn turn(&mut self, agent: usize, now: Now, setting: &Setting) -> bool {
        self.mono.set(now.mono);
        let Some(process) = &mut self.process else { return false };
        let node = &mut process.node;
        let mut give = |agent: &mut dyn Agent| process.turns.give(agent, now, &process.crash);
        let work = match agent {
            0 => give(&mut node.gateway),
            1 => give(&mut node.sequencer),
            2 => give(&mut node.journal),
            REPLICATOR => give(&mut process.replicator),
            4 => give(&mut node.executor),
            5 => give(&mut node.egress) + process.feed.as_mut().map_or(0, |it| give(&mut it.0)),
            SHADOW => node.shadow.duty_cycle(now),
            ARCHIVER => self.archive_turn(now, setting),
            SUPPLIER => {
                let work = process.supplier.duty_cycle(now);
                let time = setting.wires.now.get();
                let is_part = |name: &FileName| matches!(name, FileName::SnapshotPart(_));
                if work > 0 && time < self.slow_until && self.disk.file_names().iter().any(is_part)
                {
                    process.asleep_until[SUPPLIER] = time + SLOW_PART_NS;
                }
                work
            }
            _ if !process.roster.stored.has_room(1) || self.votes.borrow().is_stalled => 0,
            _ => process.roster.updates.pop().map_or(0, |update| {
                setting.wires.set_dialled(self.id.0.into(), update.dialled);
                self.roster = update.roster;
                process.roster.stored.push(update.roster.version);
                1
            }),
        };
        work > 0
    }

    /// Sends an operator's request, if the process runs.
    pub(super) fn ask(&mut self, request: ControlRequest) -> bool {
        let requests = self.process.as_mut().map(|process| &mut process.control.requests);
        requests.filter(|ring| ring.has_room(1)).map(|ring| ring.push(request)).is_some()
    }

    pub(super) fn raft(&self) -> Option<&Raft> {
        self.process.as_ref().map(|process| process.replicator.raft())
    }

    pub(super) fn describe(&self) -> String {
        let Some(process) = &self.process else { return format!("node {} is down", self.id) };
        let raft = process.replicator.raft();
        let status = process.replicator.status();
        let stages = status.roster.entries().map(|it| (it.node.0, it.role, it.stage));
        format!(
            "node {}: {:?} of term {}, {} committed of {}..{}, {} applied, {}, unsure {}, barred \
             ({}), {:?}, {}",
            self.id,
            raft.role(),
            raft.term(),
            raft.commit(),
            raft.log().base().index,
            status.last,
            process.applied(),
            raft.config(),
            status.is_unsure,
            raft.hard_state().barred,
            stages.collect::<Vec<_>>(),
            self.archive.describe()
        )
    }
}

impl Process {
    pub(super) fn applied(&self) -> Index {
        self.node.executor.machine().applied()
    }

    /// True if the process has crashed, or must restart.
    pub(super) fn is_over(&self, setting: &Setting) -> bool {
        let ignores_restart = setting.planted == Some(Planted::RestartIgnored)
            && self.replicator.counts().snapshots_taken == 0;
        self.crash.is_dead()
            || (self.must_restart.cause().is_some() && !ignores_restart)
            || self.node.journal.fault().is_some()
            || self.replicator.fault().is_some()
    }
}
