//! A host of the core in memory: it has the entries, a disk that can be slow or lost, and messages
//! that carry entries. For tests, scripts and measurements.
//!
//! Inputs -> outputs: what the core asks for -> done at once, or when the test says so.
//! Invariants: [`Disk`] holds only completed writes, and a crash keeps exactly those; a message
//! that waits for the hard state is sent only once that is on the disk.
//! Limits: a host keeps all entries since the first, so that checkers can compare whole logs.
//! Entries that the core has compacted are nevertheless not sent.
//! Not here: the network and the clocks (cluster.rs), what must hold (check.rs).

mod check;
mod cluster;
#[cfg(feature = "mutate")]
mod scenarios;
#[cfg(feature = "mutate")]
mod trace;
mod trio;

pub use check::{Checker, Violation};
pub use cluster::{Cluster, NodeClock, Slot};
#[cfg(feature = "mutate")]
pub use trace::Trace;
pub use trio::Trio;

use crate::{
    Append, Body, Config, ConfigAt, DiskId, Dropped, DurablePoint, HardState, Incarnation, Input,
    LogId, LogPosition, Message, Now, Options, Output, Raft, ReadAnswer, Refusal, Start, TermRun,
    Want,
};
use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;
use gavel_types::{Index, NodeId, Term};

/// What an entry holds.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Payload {
    /// An empty entry.
    Noop,
    /// A configuration. Behind a pointer, because inline it would make every entry seven times as
    /// large.
    Config(Arc<Config>),
    /// A client's value.
    Value(u64),
}

/// A log entry. Its index is its position in the log.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Entry {
    /// The term in which the entry was appended.
    pub term: Term,
    pub payload: Payload,
}

/// A snapshot: all entries up to some index, and the configuration in force there.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Snapshot {
    /// The last entry.
    pub mark: LogId,
    pub config: ConfigAt,
    /// All entries up to `mark`, which stand in for the machine's state.
    pub entries: Vec<Entry>,
}

/// The payload of an [`Envelope`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Cargo {
    /// A message of the core's, and the entries that it names.
    Raft(Message, Vec<Entry>),
    /// A request for the receiver's snapshot.
    Fetch,
    /// The answer to a `Fetch`.
    Snapshot(Snapshot),
}

/// A message in flight between two hosts.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Envelope {
    pub from: NodeId,
    pub to: NodeId,
    pub cargo: Cargo,
}

impl Envelope {
    /// The name of the message's kind.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        let Cargo::Raft(msg, _) = &self.cargo else {
            return if self.cargo == Cargo::Fetch { "fetch" } else { "snapshot-entries" };
        };
        match msg.body {
            Body::PreVote { .. } => "pre-vote",
            Body::PreVoteAnswer { .. } => "pre-vote-answer",
            Body::Vote { .. } => "vote",
            Body::VoteAnswer { .. } => "vote-answer",
            Body::Append(_) => "append",
            Body::AppendAck(_) => "append-ack",
            Body::AppendReject { .. } => "append-reject",
            Body::Heartbeat { .. } => "heartbeat",
            Body::HeartbeatAck { .. } => "heartbeat-ack",
            Body::Snapshot { .. } => "snapshot",
            Body::TimeoutNow => "timeout-now",
            Body::LeaseReleased => "lease-released",
            Body::Read { .. } => "read",
            Body::ReadAnswer { .. } => "read-answer",
            Body::TermOver => "term-over",
        }
    }

    /// The number of entries in the message.
    #[must_use]
    pub fn entries(&self) -> usize {
        match &self.cargo {
            Cargo::Raft(_, entries) => entries.len(),
            Cargo::Snapshot(snapshot) => snapshot.entries.len(),
            Cargo::Fetch => 0,
        }
    }
}

/// What survives a crash.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Disk {
    pub id: DiskId,
    /// The incarnation of the newest process that started on this disk.
    pub incarnation: Incarnation,
    pub hard: HardState,
    /// How often the log was truncated.
    pub generation: u32,
    /// All entries since the first.
    pub entries: Vec<Entry>,
    /// The last entry that the core has compacted.
    pub base: Index,
    /// The newest snapshot.
    pub snapshot: Index,
    /// The initial configuration; empty for a joining node.
    pub founding: Config,
    /// Up to here entries are known to be committed.
    pub commit: Index,
    /// The log may have reached up to here before some of it was damaged (SAFETY 3).
    pub unsure: LogId,
}

impl Disk {
    /// Creates an empty disk.
    #[must_use]
    pub fn new(id: DiskId, founding: Config) -> Self {
        Self { id, founding, ..Self::default() }
    }

    /// The term and index of an entry.
    #[must_use]
    pub fn mark(&self, index: Index) -> LogId {
        let term = match index.0 {
            0 => Term(0),
            place => self.entries[place as usize - 1].term,
        };
        LogId { term, index }
    }
}

/// A write of entries that is under way.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct LogWrite {
    generation: u32,
    keep: Index,
    entries: Vec<Entry>,
}

/// One node's process.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Host {
    /// The core.
    pub raft: Raft,
    /// The state that would survive a crash now.
    pub disk: Disk,
    /// All entries since the first, durable or not.
    pub entries: Vec<Entry>,
    /// True if writes complete by themselves, at once.
    pub is_prompt: bool,
    /// Pending writes of the hard state, oldest first.
    pub hard_writes: VecDeque<(DurablePoint, HardState)>,
    /// Pending writes of entries, oldest first.
    pub log_writes: VecDeque<LogWrite>,
    /// Messages that wait for the hard state.
    pub waiting: Vec<(DurablePoint, Envelope)>,
    /// Messages that may leave.
    pub sent: Vec<Envelope>,
    /// Answers to reads.
    pub reads: Vec<ReadAnswer>,
    /// Why the last input changed nothing.
    pub refused: Option<Refusal>,
    /// Why the last message was dropped.
    pub dropped: Option<Dropped>,
    hard_done: DurablePoint,
}

/// The term runs of the entries after `base`.
fn runs(entries: &[Entry], base: Index) -> Vec<TermRun> {
    let mut runs: Vec<TermRun> = Vec::new();
    for (place, entry) in entries.iter().enumerate().skip(base.0 as usize) {
        if runs.last().is_none_or(|run| run.term != entry.term) {
            runs.push(TermRun { first_index: Index(place as u64 + 1), term: entry.term });
        }
    }
    runs
}

/// The configurations among these entries, which begin at `first`.
fn configs(entries: &[Entry], first: Index) -> Vec<ConfigAt> {
    let at = |(place, entry): (usize, &Entry)| match &entry.payload {
        Payload::Config(config) => {
            Some(ConfigAt { index: Index(first.0 + place as u64), config: **config })
        }
        _ => None,
    };
    entries.iter().enumerate().filter_map(at).collect()
}

impl Host {
    /// Starts a process with what is on a disk.
    #[must_use]
    pub fn start(options: Options, mut disk: Disk, now: Now) -> Self {
        disk.incarnation.0 += 1;
        let mut known = alloc::vec![ConfigAt { index: Index(0), config: disk.founding }];
        known.extend(configs(&disk.entries, Index(1)));
        let start = Start {
            hard: disk.hard,
            disk: disk.id,
            incarnation: disk.incarnation,
            log_generation: disk.generation,
            snapshot: disk.mark(disk.snapshot),
            runs: &runs(&disk.entries, disk.base),
            base: disk.mark(disk.base),
            last: Index(disk.entries.len() as u64),
            commit: disk.base.max(disk.commit),
            configs: &known,
            unsure: disk.unsure,
        };
        Self {
            raft: Raft::new(options, &start, now),
            entries: disk.entries.clone(),
            disk,
            is_prompt: true,
            hard_writes: VecDeque::new(),
            log_writes: VecDeque::new(),
            waiting: Vec::new(),
            sent: Vec::new(),
            reads: Vec::new(),
            refused: None,
            dropped: None,
            hard_done: DurablePoint(0),
        }
    }

    /// Takes an input that carries no entries.
    pub fn step(&mut self, now: Now, input: Input<'_>, out: &mut Output) {
        self.step_with(now, input, &[], out);
        self.refused = out.refused;
        self.dropped = out.dropped;
        self.settle(now, out);
    }

    /// Handles a message from the network.
    pub fn receive(&mut self, now: Now, envelope: &Envelope, out: &mut Output) {
        match &envelope.cargo {
            Cargo::Raft(msg, entries) => {
                let first = match msg.body {
                    Body::Append(Append { prev, .. }) => prev.index.next(),
                    _ => Index(0),
                };
                let configs = configs(entries, first);
                self.step_with(now, Input::Message(msg, &configs), entries, out);
                self.dropped = out.dropped;
            }
            Cargo::Fetch => self.send_snapshot(envelope.from),
            Cargo::Snapshot(snapshot) => self.install(now, snapshot, out),
        }
        self.settle(now, out);
    }

    /// Appends a client's value as leader. False if this node takes no proposals.
    pub fn propose(&mut self, now: Now, value: u64, out: &mut Output) -> bool {
        let takes = self.raft.takes_proposals();
        if takes {
            self.append(now, Payload::Value(value), out);
            self.settle(now, out);
        }
        takes
    }

    fn step_with(&mut self, now: Now, input: Input<'_>, entries: &[Entry], out: &mut Output) {
        out.clear();
        let prev = match input {
            Input::Message(Message { body: Body::Append(append), .. }, _) => append.prev.index,
            _ => Index(0),
        };
        self.raft.step(now, input, out);
        if let Some(hard) = out.hard_state {
            self.hard_writes.push_back(hard);
        }
        if let Some(accept) = out.accept {
            self.entries.truncate(accept.keep.0 as usize);
            let from = (accept.keep.0 - prev.0.min(accept.keep.0)) as usize;
            let until = (accept.last.0 - prev.0.min(accept.last.0)) as usize;
            let taken = entries[from.min(until)..until].to_vec();
            self.write(accept.generation, accept.keep, taken);
        }
        self.collect(out);
        let refused = out.refused;
        let want = out.want;
        if let Some(want) = want {
            let payload = match want {
                Want::Noop => Payload::Noop,
                Want::Config(config) => Payload::Config(Arc::new(config)),
            };
            self.append(now, payload, out);
        }
        out.refused = refused;
    }

    fn append(&mut self, now: Now, payload: Payload, out: &mut Output) {
        let term = self.raft.term();
        let keep = Index(self.entries.len() as u64);
        let generation = self.raft.log().generation();
        let last = keep.next();
        let config = match &payload {
            Payload::Config(config) => Some(ConfigAt { index: last, config: **config }),
            _ => None,
        };
        self.write(generation, keep, alloc::vec![Entry { term, payload }]);
        self.step_with(now, Input::Appended { term, last, config: config.as_ref() }, &[], out);
    }

    fn write(&mut self, generation: u32, keep: Index, entries: Vec<Entry>) {
        self.entries.extend_from_slice(&entries);
        self.log_writes.push_back(LogWrite { generation, keep, entries });
    }

    /// Takes messages and answers out of an output.
    fn collect(&mut self, out: &mut Output) {
        self.reads.append(&mut out.reads);
        for send in out.send.drain(..) {
            let entries = match send.msg.body {
                Body::Append(Append { prev, last, .. }) => {
                    assert!(prev.index >= self.disk.base, "what was given up is not sent");
                    self.entries[prev.index.0 as usize..last.0 as usize].to_vec()
                }
                _ => Vec::new(),
            };
            let cargo = Cargo::Raft(send.msg, entries);
            let envelope = Envelope { from: send.msg.from, to: send.msg.to, cargo };
            self.post(send.after, envelope);
        }
        if let Some((from, _)) = out.fetch {
            let envelope = Envelope { from: self.raft.id(), to: from, cargo: Cargo::Fetch };
            self.post(DurablePoint(0), envelope);
        }
    }

    fn post(&mut self, after: DurablePoint, envelope: Envelope) {
        match after <= self.hard_done {
            true => self.sent.push(envelope),
            false => self.waiting.push((after, envelope)),
        }
    }

    fn let_go(&mut self) {
        let done = self.hard_done;
        let free = self.waiting.extract_if(.., |(after, _)| *after <= done);
        self.sent.extend(free.map(|(_, envelope)| envelope));
    }

    fn send_snapshot(&mut self, to: NodeId) {
        let index = self.disk.snapshot;
        let entries = self.entries[..index.0 as usize].to_vec();
        let founding = ConfigAt { index: Index(0), config: self.disk.founding };
        let config = configs(&entries, Index(1)).last().copied().unwrap_or(founding);
        let snapshot = Snapshot { mark: self.disk.mark(index), config, entries };
        let cargo = Cargo::Snapshot(snapshot);
        self.sent.push(Envelope { from: self.raft.id(), to, cargo });
    }

    fn install(&mut self, now: Now, snapshot: &Snapshot, out: &mut Output) {
        self.step_with(now, Input::Install(snapshot.mark, &snapshot.config), &[], out);
        let Some(restored) = out.restored else { return };
        let index = snapshot.mark.index;
        if !restored.keeps_tail {
            self.entries.clone_from(&snapshot.entries);
            self.log_writes.clear();
        }
        // The snapshot holds the log's beginning, whatever else the disk had there.
        let is_there = self.disk.entries.starts_with(&snapshot.entries);
        if !restored.keeps_tail || !is_there {
            self.disk.entries.clone_from(&snapshot.entries);
        }
        self.disk.generation = restored.generation;
        self.disk.base = index;
        self.disk.snapshot = index;
    }

    /// Completes all pending writes, if `is_prompt` is set.
    fn settle(&mut self, now: Now, out: &mut Output) {
        while self.is_prompt && (self.complete_hard(now, out) || self.complete_log(now, out)) {}
    }

    /// Completes the oldest pending write of the hard state. False if there is none.
    pub fn complete_hard(&mut self, now: Now, out: &mut Output) -> bool {
        let Some((point, hard)) = self.hard_writes.pop_front() else { return false };
        self.disk.hard = hard;
        self.hard_done = point;
        self.let_go();
        self.step_with(now, Input::HardDurable(point), &[], out);
        true
    }

    /// Completes the oldest pending write of entries. False if there is none.
    pub fn complete_log(&mut self, now: Now, out: &mut Output) -> bool {
        let Some(at) = self.land_log() else { return false };
        self.step_with(now, Input::Durable(at), &[], out);
        true
    }

    /// Makes the oldest pending write of entries durable without telling the core.
    pub fn land_log(&mut self) -> Option<LogPosition> {
        let write = self.log_writes.pop_front()?;
        // Entries in a snapshot that was installed after this write began are neither truncated nor
        // written again.
        let keep = write.keep.max(self.disk.snapshot);
        let is_held = (keep.0 - write.keep.0) as usize;
        self.disk.entries.truncate(keep.0 as usize);
        self.disk.entries.extend(write.entries.into_iter().skip(is_held));
        self.disk.generation = write.generation;
        let index = Index(self.disk.entries.len() as u64);
        Some(LogPosition { generation: write.generation, index })
    }

    /// Takes a snapshot up to `index`. False if the core refuses.
    pub fn snapshot(&mut self, now: Now, index: Index, out: &mut Output) -> bool {
        self.step(now, Input::Snapshotted(index), out);
        if self.refused.is_none() {
            self.disk.snapshot = index;
        }
        self.refused.is_none()
    }

    /// Compacts the log up to `index`. False if the core refuses.
    pub fn compact(&mut self, now: Now, index: Index, out: &mut Output) -> bool {
        self.step(now, Input::Compacted(index), out);
        if self.refused.is_none() {
            self.disk.base = self.disk.base.max(index);
        }
        self.refused.is_none()
    }
}
