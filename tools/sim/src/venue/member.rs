//! One member of a venue: its disk, and the process that `assemble_member()` made on it.
//!
//! Inputs -> outputs: what a crash left -> agents to be given turns; its log, to be judged.
//! Invariants: as in production, recovery is the only way to a state; whatever the process has to
//! start anew for is done by a new process.
//! Not here: who has a turn (mod.rs), what its agents do.

use crate::machine::SimBook;
use crate::net::Net;
use gavel_book::Book;
use gavel_contract::{
    Agent, Clock, ClusterPlan, CopyRuleAt, Deadline, Egress, Ingress, IngressEvent, Now, Plan,
    Received, Sent, StoreFault, TailArchive, VoteStore,
};
use gavel_journal::LogPoint;
use gavel_journal::format::DurableMark;
use gavel_journal::memory::{MemoryDisk, MemoryFiles, MemoryReader, MemoryStore};
use gavel_journal::recovery::Step;
use gavel_journal::tail::Tail;
use gavel_link::{Lease, Watermark};
use gavel_pipeline::snapshot::Plain;
use gavel_pipeline::{
    Assembly, Life, Member as Beside, MemberRim, Ports, Supplier, Vouched, assemble_member,
};
use gavel_raft::{DiskId, Incarnation, Role};
use gavel_replication::memory::{Net as Wires, Random as WireRandom, Wire};
use gavel_replication::state::member_state;
use gavel_replication::{ControlEnds, ControlRequest, CopyRule, Mutation, Replicator};
use gavel_types::{ConnId, Index, LogRecord, Nanos};
use std::cell::{Cell, RefCell};
use std::rc::Rc;

/// Agents of a member.
pub(super) const AGENTS: usize = 8;

type MakeBook = Box<dyn FnMut() -> SimBook>;
type Node = Assembly<SimBook, MemoryStore, Door, Door, MemoryReader, MemoryFiles, Plain, MakeBook>;

/// Time stands still while a process starts.
struct StartClock(Now);

impl Clock for StartClock {
    fn now(&self) -> Now {
        self.0
    }
}

/// What is kept beside the log.
#[derive(Debug, Default)]
struct Kept {
    vote: (u64, DurableMark, Vec<u8>),
    writing: Option<(u64, DurableMark, Vec<u8>)>,
}

#[derive(Debug)]
struct Votes {
    file: Rc<RefCell<Kept>>,
    durable: Watermark,
    marks: Watermark,
    kept_term: Rc<Cell<u64>>,
    random: WireRandom,
}

/// The term that a vote begins with.
fn term(vote: &[u8]) -> u64 {
    vote.first_chunk().map_or(0, |term| u64::from_le_bytes(*term))
}

impl VoteStore for Votes {
    fn submit(&mut self, seq: u64, body: &[u8]) {
        let block_seq = self.marks.read().index.0;
        let mark = DurableMark { position: self.durable.read(), block_seq };
        self.file.borrow_mut().writing = Some((seq, mark, body.to_vec()));
    }

    fn poll(&mut self) -> Result<Option<u64>, StoreFault> {
        let mut file = self.file.borrow_mut();
        if file.writing.is_none() || !self.random.one_in(4) {
            return Ok(None);
        }
        file.vote = file.writing.take().unwrap_or_default();
        self.kept_term.set(term(&file.vote.2));
        Ok(Some(file.vote.0))
    }
}

#[derive(Debug)]
struct Archive {
    kept: Rc<RefCell<Vec<LogRecord>>>,
    writing: Vec<LogRecord>,
    random: WireRandom,
}

impl TailArchive for Archive {
    fn submit(&mut self, records: &[LogRecord]) {
        assert!(self.writing.is_empty() && !records.is_empty(), "one archive at a time");
        self.writing = records.to_vec();
    }

    fn poll(&mut self) -> Result<bool, StoreFault> {
        let is_done = self.random.one_in(5);
        if is_done {
            self.kept.borrow_mut().append(&mut self.writing);
        }
        Ok(is_done)
    }
}

/// The clients' side of a member.
struct Door {
    net: Net,
    mono: Rc<Cell<u64>>,
}

impl Ingress for Door {
    fn poll(&mut self, _now: Now) -> Option<IngressEvent> {
        self.net.poll()
    }

    fn recv(&mut self, conn: ConnId, into: &mut [u8]) -> Received {
        self.net.recv(conn, into)
    }

    fn release(&mut self, conn: ConnId) {
        self.net.release(conn);
    }
}

impl Egress for Door {
    fn send(&mut self, conn: ConnId, bytes: &[u8], not_after: Deadline) -> Sent {
        match not_after {
            Deadline::At(at) if at.0 < self.mono.get() => Sent::TooLate,
            _ => self.net.send(conn, bytes),
        }
    }

    fn finish(&mut self, conn: ConnId) {
        self.net.finish(conn);
    }
}

/// A running process.
struct Process {
    node: Node,
    replicator: Replicator<Wire, Votes, Archive>,
    supplier: Supplier<MemoryReader, MemoryFiles, Plain>,
    control: ControlEnds,
    must_restart: Watermark,
    marks: Watermark,
}

/// A member.
pub(super) struct Member {
    pub(super) id: usize,
    pub(super) net: Net,
    disk: MemoryDisk,
    kept: Rc<RefCell<Kept>>,
    pub(super) archived: Rc<RefCell<Vec<LogRecord>>>,
    process: Option<Process>,
    lives: u64,
    mono: Rc<Cell<u64>>,
    random: WireRandom,
    /// It does nothing until then.
    pub(super) stands_until: Nanos,
    /// It is started again then.
    pub(super) start_at: Nanos,
}

/// What all members of a venue are made with.
pub(super) struct Venue {
    pub(super) plan: Plan,
    pub(super) clusters: Vec<ClusterPlan>,
    pub(super) wires: Rc<Wires>,
    pub(super) mutation: Option<Mutation>,
}

impl Member {
    pub(super) fn new(id: usize, net: Net, venue: &Venue, seed: u64) -> Self {
        Self {
            id,
            net,
            disk: MemoryDisk::new(venue.plan.journal.segment_bytes),
            kept: Rc::default(),
            archived: Rc::default(),
            process: None,
            lives: 0,
            mono: Rc::default(),
            random: WireRandom(seed),
            stands_until: Nanos(0),
            start_at: Nanos(0),
        }
    }

    pub(super) fn lives(&self) -> bool {
        self.process.is_some()
    }

    /// Starts a process on what is there.
    ///
    /// # Errors
    /// If recovery refuses what a legal crash left.
    pub(super) fn start(&mut self, venue: &Venue, now: Now) -> Result<(), String> {
        self.lives += 1;
        self.mono.set(now.mono.0);
        self.net.listen();
        let (seq, mark, body) = self.kept.borrow().vote.clone();
        let vote = match (seq, member_state(&body)) {
            (0, _) | (_, None) => None,
            (_, Some((hard, _))) => Some(Vouched { mark, term: hard.term }),
        };
        let door = || Door { net: self.net.clone(), mono: Rc::clone(&self.mono) };
        let journal = &venue.plan.journal;
        let ports = Ports {
            store: self.disk.store(journal.blocks_in_flight_max + 1, journal.block_bytes_max),
            log: self.disk.reader(),
            files: self.disk.files(),
            codec: Plain,
            ingress: door(),
            egress: door(),
        };
        let of_book = venue.plan.book.clone();
        let make: MakeBook = Box::new(move || SimBook::new(Book::new(&of_book), None));
        let cluster = &venue.clusters[self.id - 1];
        let (supply, files) = (self.disk.reader(), self.disk.files());
        let rim = MemberRim { supply, files, codec: Plain, vote };
        let mut log = self.disk.reader();
        let made = assemble_member(
            (&venue.plan, cluster),
            make,
            &mut log,
            self.lives,
            &StartClock(now),
            ports,
            rim,
        );
        let (node, mut member) = made.map_err(|refusal| format!("it refuses: {refusal}"))?;
        let named = member.found.belong(&body);
        let body = member.found.vote(&body);
        let life = Life {
            vote: &body,
            vote_seq: seq,
            disk: named.unwrap_or(DiskId(100 + self.id as u32)),
            incarnation: Incarnation(self.lives as u32),
            seed: self.random.below(u64::MAX),
        };
        let kept_term = Rc::new(Cell::new(term(&body)));
        let votes = Votes {
            file: Rc::clone(&self.kept),
            durable: node.handles.durable.clone(),
            marks: member.marks.clone(),
            kept_term: Rc::clone(&kept_term),
            random: WireRandom(self.random.below(u64::MAX)),
        };
        let archive = Archive {
            kept: Rc::clone(&self.archived),
            writing: Vec::new(),
            random: WireRandom(self.random.below(u64::MAX)),
        };
        let lease: Lease = member.links.lease.reader();
        let wires = Rc::clone(&venue.wires);
        let wire = Wire { id: self.id, net: wires, lease, stale: Rc::default(), kept_term };
        let start = member.found.start(&life);
        let mut replicator = Replicator::new(cluster, &start, member.links, wire, votes, archive);
        if let Some(mutation) = venue.mutation {
            replicator.plant(mutation);
        }
        let Beside { supplier, control, must_restart, marks, .. } = member;
        self.process = Some(Process { node, replicator, supplier, control, must_restart, marks });
        venue.wires.set_life(self.id, true);
        Ok(())
    }

    /// The process ends; of what was not durable any part may be lost.
    pub(super) fn crash(&mut self, wires: &Wires) {
        if self.process.take().is_none() {
            return;
        }
        wires.set_life(self.id, false);
        self.net.crash();
        self.disk = self.disk.crash(self.random.below(u64::MAX));
        let mut kept = self.kept.borrow_mut();
        if let Some(write) = kept.writing.take()
            && self.random.one_in(2)
        {
            kept.vote = write;
        }
    }

    /// Gives an agent its turn. True if it did anything.
    pub(super) fn turn(&mut self, agent: usize, now: Now) -> bool {
        self.mono.set(now.mono.0);
        let Some(process) = &mut self.process else { return false };
        let node = &mut process.node;
        let work = match agent {
            0 => node.gateway.duty_cycle(now),
            1 => node.sequencer.duty_cycle(now),
            2 => node.journal.duty_cycle(now),
            3 => node.executor.duty_cycle(now),
            4 => node.egress.duty_cycle(now),
            5 => node.shadow.duty_cycle(now),
            6 => process.replicator.duty_cycle(now),
            _ => process.supplier.duty_cycle(now),
        };
        work > 0
    }

    /// The disk does something.
    pub(super) fn disk_turn(&mut self, random: &mut gavel_journal::memory::Random) -> bool {
        self.disk.complete_any(random)
    }

    /// True if the process has to end: to start anew, or for good.
    ///
    /// # Errors
    /// If it ends for a reason that no legal fault is.
    pub(super) fn must_end(&self) -> Result<bool, String> {
        let Some(process) = &self.process else { return Ok(false) };
        if let Some(fault) = process.replicator.fault() {
            return Err(format!("node {} stops: {fault:?}", self.id));
        }
        Ok(process.must_restart.read().index.0 > 0 || process.node.journal.fault().is_some())
    }

    pub(super) fn leads(&self) -> bool {
        let raft = self.process.as_ref().map(|process| process.replicator.raft());
        raft.is_some_and(|raft| raft.role() == Role::Leader && raft.speaks_until().is_some())
    }

    /// Lets another node lead.
    pub(super) fn transfer(&mut self, to: usize) {
        if let Some(process) = &mut self.process {
            process.replicator.transfer(gavel_types::NodeId(to as u8));
        }
    }

    /// An operator asks for another rule of acknowledgement.
    pub(super) fn change_rule(&mut self, rule: CopyRule) {
        if let Some(process) = &mut self.process {
            while process.control.answers.pop().is_some() {}
            if process.control.requests.has_room(1) {
                process.control.requests.push(ControlRequest::Rule(rule));
            }
        }
    }

    /// The rule of acknowledgement in force, and the record that says so.
    pub(super) fn rule(&self) -> Option<CopyRuleAt> {
        self.process.as_ref().map(|process| process.replicator.status().rule)
    }

    /// How far it has executed, and how far it knows the log to be committed.
    pub(super) fn progress(&self) -> (Index, Index) {
        let Some(process) = &self.process else { return (Index(0), Index(0)) };
        (process.node.handles.applied.read().index, process.replicator.raft().commit())
    }

    pub(super) fn last(&self) -> Index {
        let raft = self.process.as_ref().map(|process| process.replicator.raft());
        raft.map_or(Index(0), |raft| raft.log().last().index)
    }

    /// Digests of all its state, and of its books.
    pub(super) fn digests(&self) -> Option<(u64, u64)> {
        let machine = self.process.as_ref()?.node.executor.machine();
        Some((machine.node_digest(), machine.book_digest()))
    }

    /// A session's next report number.
    pub(super) fn next_report(&self, client: usize) -> u64 {
        let Some(process) = &self.process else { return 0 };
        let uuid = crate::check::uuid(client);
        let sessions = process.node.executor.machine().sessions();
        sessions.iter().find(|session| session.uuid == uuid).map_or(1, |s| s.next_number.0)
    }

    /// Its log, as it stands on the disk.
    ///
    /// # Errors
    /// If it cannot be read.
    pub(super) fn log(&self, segment_bytes: u64) -> Result<Vec<LogRecord>, String> {
        let Some(process) = &self.process else { return Err("no process".into()) };
        let blocks = process.marks.read().index.0;
        let mut tail = Tail::new(self.disk.reader(), segment_bytes, LogPoint::ORIGIN);
        let mut records: Vec<LogRecord> = Vec::new();
        loop {
            let read = tail.step(blocks, &mut |step| match step {
                Step::Record(record) => records.push(*record),
                Step::Truncation { last, .. } => records.truncate(last.index.0 as usize),
                Step::Decided(_) => {}
            });
            match read {
                Ok(Some(_)) => {}
                Ok(None) => return Ok(records),
                Err(refusal) => return Err(format!("node {}'s log: {refusal}", self.id)),
            }
        }
    }

    pub(super) fn state(&self) -> String {
        let Some(process) = &self.process else { return format!("node {} is dead", self.id) };
        let raft = process.replicator.raft();
        format!(
            "node {}: {:?} of term {}, {} committed of {}, {} applied",
            self.id,
            raft.role(),
            raft.term(),
            raft.commit(),
            raft.log().last().index,
            process.node.handles.applied.read().index
        )
    }
}
