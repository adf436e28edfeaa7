//! Stubs for the parts of a member around its replicator: sequencer, journal, executor, egress and
//! disk.

use super::files::Files;
use gavel_contract::{
    AckBounds, AckRule, Agent, ClusterPlan, ClusterTiming, CopyRuleAt, MemberPlan, MemberRole, Now,
    StoreFault, TailArchive, VoteStore,
};
use gavel_link::{
    FlagWriter, Lease, LogPosition, Reader, Watermark, WatermarkWriter, Writer, flag, lease,
    watermark,
};
use gavel_raft::{ConfigAt, DiskId, Incarnation, LogId, TermRun};
use gavel_replication::memory::{Net, Wire, roster_entry};
use gavel_replication::state::{config_of, membership};
use gavel_replication::{
    ControlEnds, END_OF_TERM, FromReplicator, Mutation, Replicator, ReplicatorLinks,
    ReplicatorStart, SequencerEnds, Standing, Supply, SupplyLinks, control_links, roster_links,
    rule_of, snapshot_links,
};
use gavel_types::Random;
use gavel_types::{Command, Index, LogRecord, Nanos, NodeId, SeqNo, Stamp, Term};
use std::cell::{Cell, RefCell};
use std::rc::Rc;

const MS: u64 = 1_000_000;

pub(super) const TIMING: ClusterTiming = ClusterTiming {
    election_ns: 20 * MS,
    election_max_ns: 60 * MS,
    heartbeat_ns: 2 * MS,
    lease_ns: 16 * MS,
    guard_ns: MS / 10,
    drift_ppm: 1_000,
    restart_wait_ns: 0,
    clock_offset_max_ns: 0,
};

pub(super) const BOUNDS: AckBounds = AckBounds { records: 200, age_ns: 5 * MS };

/// Reads the term at the start of a vote file body.
fn term(vote: &[u8]) -> u64 {
    vote.first_chunk().map_or(0, |term| u64::from_le_bytes(*term))
}

#[derive(Debug, Default)]
struct VoteFile {
    kept: (u64, Vec<u8>),
    writing: Option<(u64, Vec<u8>)>,
}

#[derive(Debug)]
pub(super) struct Votes(Rc<RefCell<VoteFile>>, Rc<Cell<u64>>, Random);

impl VoteStore for Votes {
    fn submit(&mut self, seq: u64, body: &[u8]) {
        let mut file = self.0.borrow_mut();
        assert!(file.writing.is_none() && seq == file.kept.0 + 1, "one write after the other");
        file.writing = Some((seq, body.to_vec()));
    }

    fn poll(&mut self) -> Result<Option<u64>, StoreFault> {
        let mut file = self.0.borrow_mut();
        if file.writing.is_none() || self.2.modulo(4) != 0 {
            return Ok(None);
        }
        file.kept = file.writing.take().unwrap_or_default();
        self.1.set(term(&file.kept.1));
        Ok(Some(file.kept.0))
    }
}

#[derive(Debug)]
pub(super) struct Archive(Rc<RefCell<Vec<LogRecord>>>, Vec<LogRecord>, Random);

impl TailArchive for Archive {
    fn submit(&mut self, records: &[LogRecord]) {
        assert!(self.1.is_empty() && !records.is_empty(), "one archive at a time");
        self.1 = records.to_vec();
    }

    fn poll(&mut self) -> Result<bool, StoreFault> {
        let is_done = self.2.modulo(5) == 0;
        if is_done {
            self.0.borrow_mut().append(&mut self.1);
        }
        Ok(is_done)
    }
}

/// The openings of a machine without versions and limits.
#[derive(Debug)]
struct Ticks;

impl gavel_replication::Openings for Ticks {
    fn supported(&self) -> gavel_types::Regime {
        gavel_types::Regime { rules: gavel_types::RulesVersion::FIRST, ..Default::default() }
    }

    fn opening(&self, _: &gavel_types::Regime) -> Command {
        Command::tick()
    }

    fn has_instruments_of(&self, _: &gavel_types::AdminStart) -> bool {
        true
    }
}

/// The state that survives a crash.
#[derive(Debug, Default)]
struct Disk {
    votes: Rc<RefCell<VoteFile>>,
    archived: Rc<RefCell<Vec<LogRecord>>>,
    generation: u32,
    /// The commit index stored in the log's blocks.
    commit: Index,
    incarnations: u32,
    /// The disk id; 1 for all members of a preconfigured cluster.
    name: u32,
    files: Files,
}

#[derive(Debug)]
pub(super) struct Process {
    pub(super) replicator: Replicator<Wire, Votes, Archive>,
    ends: SequencerEnds,
    durable: WatermarkWriter,
    _intake: FlagWriter,
    release: Watermark,
    lease: Lease,
    standings: [Reader<Standing>; 2],
    asks: Reader<Supply>,
    supply: Writer<LogRecord>,
    wanted: Option<Supply>,
    /// The term in which the sequencer stamps records.
    pub(super) leads: Option<Term>,
    executed: u64,
    files: gavel_replication::SnapshotEnds,
    pub(super) operator: ControlEnds,
    /// A pending truncation to a snapshot: its last record and the log's new generation.
    turns: Option<(Stamp, u32)>,
    /// The last record of this term that was acknowledged to clients.
    acknowledged: u64,
}

#[derive(Debug)]
pub(super) struct Node {
    pub(super) id: usize,
    pub(super) log: Vec<LogRecord>,
    /// The number of records of `log` that are on disk.
    durable: u64,
    disk: Disk,
    pub(super) process: Option<Process>,
    pub(super) stale: Rc<Cell<Option<gavel_contract::LeaseClocks>>>,
    /// The monotone time at which the process was stopped.
    pub(super) stopped_at: Option<Nanos>,
    random: Random,
    rule: AckRule,
    /// True if operators change `rule`.
    pub(super) rule_changes: bool,
    pub(super) mutation: Option<Mutation>,
    /// True if the node starts without a preconfigured membership.
    is_founding: bool,
    /// An invariant that this node violated.
    pub(super) broken: Option<String>,
}

/// A record that was acknowledged to a client.
#[derive(Clone, Copy, Debug)]
pub(super) struct Acknowledged {
    pub(super) record: LogRecord,
    /// How far the record was ahead of the commit index then; 0 if a majority held it.
    pub(super) exposed: u64,
    /// The strongest rule that the record met then.
    pub(super) met: AckRule,
    /// The guarantee of the rule in force at the record's index.
    pub(super) promise: AckRule,
    /// The number of disks that the record had to be on.
    pub(super) disks: usize,
}

fn plan(id: usize, rule: AckRule) -> ClusterPlan {
    let member = |node| MemberPlan { node: NodeId(node), disk: 1, role: MemberRole::Voter };
    ClusterPlan {
        node: NodeId(id as u8),
        members: (1..=3).map(member).collect(),
        timing: TIMING,
        ack: rule.into(),
        bounds: BOUNDS,
        window_records: 2_048,
        verify: Default::default(),
        trusts_refusal: true,
        retain_bytes: 0,
        rules_max: gavel_types::RulesVersion::CURRENT,
    }
}

fn runs(log: &[LogRecord]) -> Vec<TermRun> {
    let mut runs: Vec<TermRun> = Vec::new();
    for Stamp { index, term, .. } in log.iter().map(|record| record.stamp) {
        if runs.last().is_none_or(|run| run.term != term) {
            runs.push(TermRun { first_index: index, term });
        }
    }
    runs
}

fn ring<T>() -> (Writer<T>, Reader<T>) {
    gavel_link::ring(1_024)
}

impl Node {
    pub(super) fn new(id: usize, rule: AckRule, seed: u64) -> Self {
        Self {
            id,
            log: Vec::new(),
            durable: 0,
            disk: Disk::default(),
            process: None,
            stale: Rc::default(),
            stopped_at: None,
            random: Random::new(seed * 4 + id as u64),
            rule,
            rule_changes: false,
            mutation: None,
            is_founding: false,
            broken: None,
        }
    }

    /// Makes this a node without a cluster, with a single node's log of `records` records.
    pub(super) fn newcomer(mut self, records: u64) -> Self {
        self.is_founding = true;
        self.disk.name = 100 + self.id as u32;
        for index in 1..=records {
            let stamp = Stamp { index: Index(index), term: Term(1), time: Nanos(0) };
            self.log.push(LogRecord { stamp, command: Command::tick() });
        }
        (self.durable, self.disk.commit) = (records, Index(records));
        self
    }

    /// Ends the process and replaces the disk with an empty one.
    pub(super) fn wipe(&mut self) {
        self.process = None;
        self.log.clear();
        self.durable = 0;
        self.disk = Disk { name: self.disk.name + 100, ..Disk::default() };
        self.is_founding = true;
    }

    pub(super) fn disk_name(&self) -> DiskId {
        DiskId(self.disk.name.max(1))
    }

    /// The number of snapshots that the current process has installed.
    pub(super) fn restored(&self) -> u64 {
        self.process.as_ref().map_or(0, |process| process.replicator.counts().snapshots_taken)
    }

    /// True if the record is on its disk.
    pub(super) fn keeps(&self, record: &LogRecord) -> bool {
        let index = record.stamp.index.0;
        index <= self.durable && self.log.get(index as usize - 1) == Some(record)
    }

    /// The configurations that vote and log know.
    fn configs(&self, vote: &[u8]) -> Vec<ConfigAt> {
        let decided = membership(vote).and_then(|membership| membership.config);
        let newer = |at: &ConfigAt| decided.is_none_or(|decided| at.index > decided.index);
        // A start reads the log from the newest snapshot on.
        let read = self.log.iter().skip(self.disk.files.newest(&self.log).index.0 as usize);
        let logged = read.filter_map(config_of).filter(newer);
        decided.into_iter().chain(logged).collect()
    }

    #[expect(clippy::too_many_lines, reason = "the steps of a start, in their order")]
    pub(super) fn start(&mut self, net: &Rc<Net>) {
        self.disk.incarnations += 1;
        self.disk.files.forget_announced();
        let last = Index(self.log.len() as u64);
        let at = LogPosition { generation: self.disk.generation, index: last };
        let (stamped, records) = ring();
        let (inputs, from_replicator) = ring();
        let (durable, durable_out) = watermark(at);
        let (intake, intake_out) = flag();
        let at_start = LogPosition { generation: 0, index: self.disk.commit };
        let ((commit, commit_out), (release, release_out)) =
            (watermark(at_start), watermark(at_start));
        let ((lease, lease_out), (to_gateway, gateway)) = (lease(), ring());
        let ((to_egress, egress), (asks, asked), (supply, supplied)) = (ring(), ring(), ring());
        let ((files, snapshots), (operator, control)) = (snapshot_links(), control_links());
        let links = ReplicatorLinks {
            records,
            inputs,
            durable: durable_out,
            intake: intake_out,
            commit,
            release,
            held: watermark(LogPosition::default()).0,
            lease,
            to_gateway,
            to_egress,
            supply: SupplyLinks { asks, records: supplied },
            snapshots,
            control,
            roster: roster_links().1,
            verify: gavel_replication::verify_links().1,
        };
        let (vote_seq, vote) = self.disk.votes.borrow().kept.clone();
        let configs = self.configs(&vote);
        let base = self.disk.files.base(&self.log);
        let start = ReplicatorStart {
            vote: &vote,
            vote_seq,
            disk: self.disk_name(),
            incarnation: Incarnation(self.disk.incarnations),
            log_generation: self.disk.generation,
            snapshot: self.disk.files.newest(&self.log),
            snapshot_time: Nanos(0),
            base,
            runs: &runs(&self.log[base.index.0 as usize..]),
            last,
            commit: self.disk.commit,
            configs: &configs,
            roster: &(1..=3).map(roster_entry).collect(),
            is_newcomer: self.is_founding && configs.is_empty(),
            unsure: LogId::default(),
            newest: &self.log,
            rule: self.log[..self.disk.commit.0 as usize].iter().rev().find_map(rule_of),
            openings: &(std::sync::Arc::new(Ticks) as _),
            regime: Default::default(),
            origin: Default::default(),
            seed: self.random.modulo(u64::MAX),
        };
        let (id, net, stale) = (self.id, Rc::clone(net), Rc::clone(&self.stale));
        stale.set(None);
        let kept_term = Rc::new(Cell::new(term(&vote)));
        let random = Random::new(self.random.modulo(u64::MAX));
        let votes = Votes(Rc::clone(&self.disk.votes), Rc::clone(&kept_term), random);
        let wire = Wire { id, net, lease: lease_out.clone(), stale, kept_term };
        let random = Random::new(self.random.modulo(u64::MAX));
        let archive = Archive(Rc::clone(&self.disk.archived), Vec::new(), random);
        let mut replicator =
            Replicator::new(&plan(self.id, self.rule), &start, links, wire, votes, archive);
        if let Some(mutation) = self.mutation {
            replicator.plant(mutation);
        }
        self.process = Some(Process {
            replicator,
            ends: SequencerEnds { records: stamped, inputs: from_replicator, commit: commit_out },
            durable,
            _intake: intake,
            release: release_out,
            lease: lease_out,
            standings: [gateway, egress],
            asks: asked,
            supply,
            wanted: None,
            leads: None,
            executed: self.disk.commit.0,
            files,
            operator,
            turns: None,
            acknowledged: 0,
        });
        self.stopped_at = None;
    }

    /// Ends the process. Pending writes may or may not survive.
    pub(super) fn crash(&mut self) {
        let beyond = self.log.len() as u64 - self.durable;
        let kept = self.durable + if beyond > 0 { self.random.modulo(beyond) } else { 0 };
        self.log.truncate(kept as usize);
        self.durable = kept;
        let mut file = self.disk.votes.borrow_mut();
        if let Some(write) = file.writing.take()
            && self.random.modulo(2) == 0
        {
            file.kept = write;
        }
        self.process = None;
    }

    /// True if the node's lease is valid by its own clock.
    pub(super) fn holds_lease(&self, net: &Net) -> bool {
        let until = self.process.as_ref().map_or(Nanos(0), |process| process.lease.until());
        until > net.clocks(self.id).boot
    }

    pub(super) fn commit(&self) -> u64 {
        let commit = self.process.as_ref().map_or(self.disk.commit, |p| p.ends.commit.read().index);
        commit.0.min(self.log.len() as u64)
    }

    pub(super) fn archived(&self, record: &LogRecord) -> bool {
        self.disk.archived.borrow().contains(record)
    }

    /// Runs one cycle of all agents. False if the process must restart.
    pub(super) fn cycle(
        &mut self,
        net: &Net,
        rate: u64,
        acknowledged: &mut Vec<Acknowledged>,
    ) -> bool {
        let mono = self.stopped_at.take().unwrap_or_else(|| net.clocks(self.id).boot);
        let Some(process) = &mut self.process else { return true };
        process.replicator.duty_cycle(Now { mono, utc: Nanos(0) });
        if !self.sequence(rate) {
            return false;
        }
        self.write();
        self.supply();
        self.keep();
        self.execute();
        self.speak(net, acknowledged);
        true
    }

    /// Runs the simulated sequencer: the replicator's inputs first, then clients' commands.
    fn sequence(&mut self, rate: u64) -> bool {
        let Some(process) = &mut self.process else { return true };
        let wanted = if rate > 0 { self.random.modulo(rate) } else { 0 };
        let stamp = |log: &mut Vec<LogRecord>, command, term, ends: &mut SequencerEnds| {
            let index = Index(log.len() as u64 + 1);
            log.push(LogRecord { stamp: Stamp { index, term, time: Nanos(0) }, command });
            ends.records.push(log[log.len() - 1]);
        };
        for _ in 0..self.random.modulo(600) {
            if !process.ends.records.has_room(1) {
                return true;
            }
            match process.ends.inputs.pop() {
                None => break,
                Some(FromReplicator::Lead { term }) => {
                    assert!(process.leads.is_none(), "a term ends before the next begins");
                    process.leads = Some(term);
                    process.acknowledged = self.log.len() as u64;
                }
                Some(FromReplicator::Propose(command)) => {
                    let term = process.leads.expect("who proposes leads");
                    stamp(&mut self.log, command, term, &mut process.ends);
                }
                Some(FromReplicator::Follow) => {
                    process.leads = None;
                    process.ends.records.push(END_OF_TERM);
                }
                Some(FromReplicator::Append(record)) => {
                    assert!(process.leads.is_none(), "who leads takes nothing from others");
                    assert_eq!(record.stamp.index.0, self.log.len() as u64 + 1, "no gap");
                    self.log.push(record);
                }
                Some(FromReplicator::Cut { keep, generation }) => {
                    if process.executed > keep.0 {
                        return false;
                    }
                    self.log.truncate(keep.0 as usize);
                    self.durable = self.durable.min(keep.0);
                    self.disk.generation += 1;
                    assert_eq!(generation, self.disk.generation, "one a cut");
                }
                Some(FromReplicator::Restore { last, generation }) => {
                    assert!(process.leads.is_none(), "who leads gives nothing up");
                    assert_eq!(generation, self.disk.generation + 1, "one a turn");
                    process.turns = Some((last, generation));
                }
                Some(FromReplicator::StartAnew | FromReplicator::Rebuild) => {
                    if process.turns.is_some() {
                        self.broken = Some("it begins anew before its log has turned".to_owned());
                    }
                    return false;
                }
            }
        }
        for _ in 0..wanted {
            let Some(term) = process.leads.filter(|_| process.ends.records.has_room(2)) else {
                break;
            };
            let mut command = Command::tick();
            command.client_seq = SeqNo(self.random.modulo(u64::MAX));
            stamp(&mut self.log, command, term, &mut process.ends);
        }
        true
    }

    /// Runs the simulated journal.
    fn write(&mut self) {
        let Some(process) = &mut self.process else { return };
        if let Some((last, generation)) = process.turns.filter(|_| self.random.modulo(4) == 0) {
            // The snapshot replaces the log.
            self.log = self.disk.files.take_over(last);
            self.durable = self.log.len() as u64;
            (self.disk.generation, self.disk.commit) = (generation, last.index);
            process.turns = None;
        } else if self.random.modulo(3) == 0 && process.turns.is_none() {
            self.durable += self.random.modulo(self.log.len() as u64 - self.durable + 1);
            self.disk.commit = process.ends.commit.read().index.min(Index(self.durable));
        }
        let at = LogPosition { generation: self.disk.generation, index: Index(self.durable) };
        if at > process.durable.at() {
            process.durable.raise(at);
        }
    }

    /// Runs the simulated snapshot supplier.
    fn keep(&mut self) {
        let commit = self.disk.commit.0.min(self.durable) as usize;
        let Some(process) = &mut self.process else { return };
        if process.turns.is_none() {
            let committed = &self.log[..commit];
            self.disk.files.cycle(committed, &mut process.files, &mut self.random);
        }
    }

    /// Runs the simulated log supplier.
    fn supply(&mut self) {
        let Some(process) = &mut self.process else { return };
        process.wanted = process.wanted.or_else(|| process.asks.pop());
        let Some(Supply { from, count: asked }) = process.wanted else { return };
        // An answer may be longer than the ring.
        let count = asked.min(512);
        let has_room = process.supply.has_room(count as usize);
        if has_room && self.random.modulo(4) == 0 {
            process.wanted = None;
            let all = self.log[..self.durable as usize].iter().skip(from.0 as usize - 1);
            let is_there = from > self.disk.files.base(&self.log).index;
            let mut sent = 0;
            for record in all.take(if is_there { count as usize } else { 0 }) {
                process.supply.push(*record);
                sent += 1;
            }
            if sent < count {
                process.supply.push(END_OF_TERM);
            } else if count < asked {
                let from = Index(from.0 + u64::from(count));
                process.wanted = Some(Supply { from, count: asked - count });
            }
        }
    }

    fn execute(&mut self) {
        let Some(process) = &mut self.process else { return };
        let until = match process.leads {
            Some(_) => self.log.len() as u64,
            None => process.ends.commit.read().index.0.min(self.log.len() as u64),
        };
        if until > process.executed {
            process.executed += self.random.modulo(until - process.executed + 1);
        }
    }

    /// Runs the simulated egress, which acknowledges released records.
    fn speak(&mut self, net: &Net, acknowledged: &mut Vec<Acknowledged>) {
        let may_speak = self.holds_lease(net);
        let Some(process) = &mut self.process else { return };
        process.standings.iter_mut().for_each(|standings| while standings.pop().is_some() {});
        if process.leads.is_none() || !may_speak {
            return;
        }
        let commit = process.ends.commit.read().index.0;
        let until = process.release.read().index.0.min(process.executed);
        // Records that a majority has received meet the stronger rule `held`.
        let held = process.replicator.raft().held().index.0;
        // A rule applies from its record on. Earlier records are on a majority's disks by then, and
        // may be released even if the previous rule asked for more copies.
        let mut rules = vec![CopyRuleAt { index: Index(0), rule: self.rule.into() }];
        if process.acknowledged < until && self.rule_changes {
            rules.extend(self.log.iter().filter_map(rule_of));
        }
        for index in process.acknowledged + 1..=until {
            let after = rules.partition_point(|at| at.index.0 <= index);
            let (rule, is_last) = (rules[after - 1].rule, after == rules.len());
            let disks = rule.durable.among(3);
            let met = match index {
                index if index <= commit => AckRule::Quorum,
                index if index <= held => AckRule::Held,
                _ => AckRule::Local,
            };
            acknowledged.push(Acknowledged {
                record: self.log[index as usize - 1],
                met,
                exposed: if index > held { index.saturating_sub(commit) } else { 0 },
                promise: rule.promise(3),
                disks: if is_last || rules[after].index.0 > commit { disks } else { disks.min(2) },
            });
        }
        process.acknowledged = process.acknowledged.max(until);
    }
}
