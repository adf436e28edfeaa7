//! The sequencer in a cluster: the log's only writer, fed by the gateway as leader and by the
//! replicator as follower.
//!
//! ```text
//! leader:   clients' commands, proposals --stamp--> journal, replicator, executor    at once
//! follower: records of the leader ---verbatim-----> journal                          at once
//!                                         \-> tail --once committed--> executor
//! ```
//!
//! A follower keeps uncommitted records in the *tail*, where a truncation can remove them. A leader
//! executes every record at once, and its reports wait for `release`. A deposed leader may
//! therefore have executed records that the next leader truncates. Execution cannot be undone, so
//! that node restarts and recovers (SAFETY 4).
//!
//! A new leader executes its whole tail, but logs its first record without waiting for that.
//! Nothing is released before that record commits, so waiting on a full executor would deadlock.
//!
//! Inputs -> outputs: as the single node's sequencer, and what the replicator says, in log order
//! (SAFETY 5) -> records for the journal, the executor and the replicator; truncations of the log;
//! how far it is decided.
//! Invariants: a record reaches the executor only if this node leads or `commit` has passed it.
//! `commit` applies only after all earlier replicator inputs, or it could cover records about to be
//! truncated. A leader's first record comes from the replicator. A command is stamped only in the
//! term in which the gateway accepted it.
//! Limits: [`COMMANDS_PER_CYCLE`], and those of [`TailLimits`].
//! Not here: elections.

#[cfg(test)]
mod tests;

use super::{COMMANDS_PER_CYCLE, NextRecord, Sequencer};
use crate::connection::spoken_for;
use alloc::collections::VecDeque;
use core::cmp::Ordering;
use gavel_journal::LogTruncation;
use gavel_link::{Counter, CounterWriter, LogPosition, WatermarkWriter, Writer, counter};
use gavel_replication::{END_OF_TERM, FromReplicator, SequencerEnds};
use gavel_types::{Command, Index, LogRecord, Stamp, Term};
use gavel_wire::server::TermRun;

/// A member's further links.
#[derive(Debug)]
pub struct MemberLinks {
    /// To and from the replicator.
    pub replicator: SequencerEnds,
    /// To the journal: where the log goes on from another place than its end.
    pub truncations: Writer<LogTruncation>,
    /// To egress: the first record of each term, before the executor has it.
    pub runs: Writer<TermRun>,
    /// How far the log is decided, in its generation: `commit`, as ordered with the records.
    pub decided: WatermarkWriter,
    /// Its index is that of a [`RestartCause`] once the process must start anew.
    pub must_restart: CounterWriter,
}

/// Why a member's process has to start anew.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RestartCause {
    /// It has executed records that are not part of the log any more.
    Executed = 1,
    /// A snapshot of another member stands for the log.
    Snapshot = 2,
    /// Executor and shadow differ.
    Diverged = 3,
}

/// The sequencer's request that the process start anew.
#[derive(Clone, Debug)]
pub struct RestartRequest(Counter);

impl RestartRequest {
    pub(crate) fn new() -> (CounterWriter, Self) {
        let (writer, reader) = counter();
        (writer, Self(reader))
    }

    /// None until it is made.
    #[must_use]
    pub fn cause(&self) -> Option<RestartCause> {
        use RestartCause::{Diverged, Executed, Snapshot};
        let code = self.0.read();
        [Executed, Snapshot, Diverged].into_iter().find(|cause| *cause as u64 == code)
    }
}

/// What a start found of a member's log, beside its end.
#[derive(Clone, Debug)]
pub struct MemberTail {
    /// The last record that the machine has applied.
    pub applied: Stamp,
    /// What lies behind it.
    pub records: VecDeque<LogRecord>,
    /// The log's generation.
    pub generation: u32,
    /// How far it is committed.
    pub commit: Index,
    /// How much may be undecided.
    pub limits: TailLimits,
}

/// How much of a log may be undecided.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TailLimits {
    /// A leader with so many records above `commit` takes no commands of clients: they wait where
    /// they are, up to the clients' own sockets.
    pub uncommitted_max: u64,
    /// Most records that wait for the executor.
    pub tail_max: usize,
}

impl TailLimits {
    /// For a replicator that keeps so many records for others, half as many of them uncommitted at
    /// most, and whose ring to the sequencer has so many slots.
    ///
    /// What a follower knows of `commit` is older than the leader's by what is under way, which is
    /// within the window as well; and while it takes what was said before, a ring full more comes.
    /// Were there room for less, a follower could wait for a `commit` that waits for it, and a new
    /// leader could not bring its first record to one that has none of those before.
    #[must_use]
    pub const fn new(window_records: usize, inputs_slots: usize) -> Self {
        let uncommitted_max = window_records as u64 / 2;
        Self { uncommitted_max, tail_max: window_records + inputs_slots }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Follows,
    /// The first record of the reign is to come.
    Begins,
    Leads,
}

/// What the sequencer of a member knows beside the log's end.
#[derive(Debug)]
pub(super) struct Member {
    links: MemberLinks,
    role: Role,
    /// Term of the last reign of this node.
    led: Term,
    /// The reign for which the gateway takes commands.
    spoken_for: Term,
    /// The newest records of the log: those that the executor was not given.
    tail: VecDeque<LogRecord>,
    /// The last that it was given.
    pub(super) given: Stamp,
    /// Records that were put into the journal's ring.
    journaled: u64,
    limits: TailLimits,
    generation: u32,
    /// How far the log is committed, as far as that counts.
    commit: Index,
    /// What was read of `commit`, and how many inputs that were said before are still to be taken.
    heard: Option<(Index, usize)>,
    is_over: bool,
    /// As leader it lets records be executed before they commit.
    pub(super) executes_ahead: bool,
}

impl Member {
    pub(super) fn new(links: MemberLinks, found: MemberTail) -> Self {
        let MemberTail { applied, records: mut tail, generation, commit, limits } = found;
        // What recovery found may be more than there is room for later on; it is never less.
        tail.reserve(limits.tail_max.saturating_sub(tail.len()));
        Self {
            links,
            role: Role::Follows,
            led: Term(0),
            spoken_for: Term(0),
            tail,
            given: applied,
            journaled: 0,
            limits,
            generation,
            commit,
            heard: None,
            is_over: false,
            executes_ahead: true,
        }
    }

    pub(super) fn follows(&self) -> bool {
        self.role == Role::Follows
    }

    /// One duty cycle; `log` is the sequencer that this belongs to.
    pub(super) fn take_part(&mut self, log: &mut Sequencer) -> usize {
        if self.is_over {
            return 0;
        }
        self.look_at_commit();
        let mut work = self.take_inputs(log);
        self.look_at_commit();
        work += self.give(log);
        work += match self.role {
            Role::Leads => self.stamp_commands(log),
            Role::Follows | Role::Begins => self.discard(log),
        };
        self.tell_decided(log);
        work
    }

    fn look_at_commit(&mut self) {
        if self.heard.is_none() {
            let commit = self.links.replicator.commit.read().index;
            if commit > self.commit {
                self.heard = Some((commit, self.links.replicator.inputs.waiting()));
            }
        }
        if let Some((commit, 0)) = self.heard {
            self.commit = commit;
            self.heard = None;
        }
    }

    fn take_inputs(&mut self, log: &mut Sequencer) -> usize {
        let mut taken = 0;
        while taken < COMMANDS_PER_CYCLE && !self.is_over && self.has_room(log) {
            let Some(input) = self.links.replicator.inputs.pop() else { break };
            taken += 1;
            if let Some((_, before)) = &mut self.heard {
                *before = before.saturating_sub(1);
            }
            match input {
                FromReplicator::Propose(command) => {
                    assert!(self.role != Role::Follows, "only a leader's replicator proposes");
                    self.role = Role::Leads;
                    self.stamp(command, log);
                }
                FromReplicator::Lead { term } => {
                    assert!(term > log.end.term, "a new leader has a higher term");
                    log.end.term = term;
                    log.follow_calendar();
                    (self.led, self.role) = (term, Role::Begins);
                }
                FromReplicator::Follow => {
                    self.role = Role::Follows;
                    self.links.replicator.records.push(END_OF_TERM);
                }
                FromReplicator::Append(record) => self.append(record, log),
                FromReplicator::Cut { keep, generation } => self.cut(keep, generation, log),
                FromReplicator::Restore { last, generation } => self.restore(last, generation),
                FromReplicator::StartAnew => self.start_anew(RestartCause::Snapshot),
                FromReplicator::Rebuild => self.start_anew(RestartCause::Diverged),
            }
        }
        taken
    }

    /// Room for whatever one input comes to.
    fn has_room(&self, log: &Sequencer) -> bool {
        log.links.journal.has_room(1)
            && self.links.replicator.records.has_room(1)
            && self.links.truncations.has_room(1)
            && self.tail.len() < self.limits.tail_max
    }

    /// A record of another leader, as it stands in that one's log.
    fn append(&mut self, record: LogRecord, log: &mut Sequencer) {
        let Stamp { index, term, time } = record.stamp;
        assert!(self.role == Role::Follows, "a leader's log grows by what it stamps");
        assert!(index == log.end.next, "indexes have no gap");
        log.end = NextRecord { next: index.next(), term, time };
        // Were this node to lead, its records would not be older (SAFETY 21).
        log.time = log.time.max(time);
        log.links.journal.push(record);
        self.journaled += 1;
        self.tail.push_back(record);
    }

    /// Truncates the log after `keep`.
    fn cut(&mut self, keep: Index, generation: u32, log: &mut Sequencer) {
        assert!(self.role == Role::Follows, "a leader never cuts its own log");
        assert!(keep < log.end.next, "a log is cut within it");
        if keep < self.given.index {
            self.start_anew(RestartCause::Executed);
            return;
        }
        assert!(generation == self.generation + 1, "journal and core count the same truncations");
        self.generation = generation;
        self.tail.truncate((keep.0 - self.given.index.0) as usize);
        let last = self.tail.back().map_or(self.given, |record| record.stamp);
        assert!(last.index == keep, "the tail lies behind what was executed");
        let truncation =
            LogTruncation { after_records: self.journaled, last, behind_snapshot: false };
        self.links.truncations.push(truncation);
        log.end = NextRecord { next: keep.next(), term: last.term, time: last.time };
    }

    /// The log goes on behind a snapshot. Nothing of it comes to this process any more.
    fn restore(&mut self, last: Stamp, generation: u32) {
        assert!(self.role == Role::Follows, "a leader never gives up its own log");
        assert!(generation == self.generation + 1, "journal and core count the same truncations");
        let truncation =
            LogTruncation { after_records: self.journaled, last, behind_snapshot: true };
        self.links.truncations.push(truncation);
    }

    fn start_anew(&mut self, cause: RestartCause) {
        self.is_over = true;
        self.links.must_restart.raise(cause as u64);
    }

    /// Gives the executor what it may have of the tail, as far as there is room.
    fn give(&mut self, log: &mut Sequencer) -> usize {
        let limit = match self.role {
            Role::Begins | Role::Leads if self.executes_ahead => LogPosition::INDEX_MAX,
            _ => self.commit,
        };
        let mut given = 0;
        while let Some(record) = self.tail.front().filter(|record| record.stamp.index <= limit)
            && self.can_hand(log)
        {
            let record = *record;
            self.hand(&record, log);
            self.tail.pop_front();
            given += 1;
        }
        given
    }

    fn can_hand(&self, log: &Sequencer) -> bool {
        log.links.executor.has_room(1) && self.links.runs.has_room(1)
    }

    #[inline]
    fn hand(&mut self, record: &LogRecord, log: &mut Sequencer) {
        let Stamp { index, term, .. } = record.stamp;
        if term != self.given.term {
            self.links.runs.push(TermRun { term, first_index: index });
        }
        self.given = record.stamp;
        log.links.executor.push(*record);
    }

    /// Stamps a command as leader.
    fn stamp(&mut self, command: Command, log: &mut Sequencer) {
        let record = log.stamp(command);
        log.links.journal.push(record);
        self.journaled += 1;
        self.links.replicator.records.push(record);
        if self.executes_ahead && self.tail.is_empty() && self.can_hand(log) {
            self.hand(&record, log);
        } else {
            self.tail.push_back(record);
        }
    }

    /// Stamps client commands, and a Tick if one is due, while all output rings have room.
    fn stamp_commands(&mut self, log: &mut Sequencer) -> usize {
        let mut stamped = 0;
        while stamped < COMMANDS_PER_CYCLE && self.keeps_up(log) {
            let Some(command) = self.next_command(log) else { break };
            self.stamp(command, log);
            stamped += 1;
        }
        if self.keeps_up(log)
            && let Some(tick) = log.take_tick()
        {
            self.stamp(tick, log);
            stamped += 1;
        }
        stamped
    }

    fn keeps_up(&self, log: &Sequencer) -> bool {
        self.has_room(log)
            && (self.tail.is_empty() || !self.executes_ahead)
            && self.can_hand(log)
            && log.end.next.0 <= self.commit.0 + self.limits.uncommitted_max
    }

    fn next_command(&mut self, log: &mut Sequencer) -> Option<Command> {
        log.next_own().or_else(|| self.hear_gateway(log))
    }

    /// Drops client commands while this node does not lead. Clients resend them to the leader under
    /// the same numbers.
    fn discard(&mut self, log: &mut Sequencer) -> usize {
        log.look_at_ticks();
        let waiting = log.links.gateway.waiting();
        let taken = self.hear_gateway(log);
        assert!(taken.is_none(), "only a leader takes commands");
        if self.role == Role::Follows {
            for _ in 0..log.links.control.waiting() {
                log.links.control.pop();
            }
        }
        waiting - log.links.gateway.waiting().min(waiting)
    }

    /// The gateway's next command for the present reign. Those for reigns that are over are
    /// discarded on the way; one that is to come is waited for.
    fn hear_gateway(&mut self, log: &mut Sequencer) -> Option<Command> {
        for _ in 0..COMMANDS_PER_CYCLE {
            let next = log.links.gateway.peek()?;
            if let Some(term) = spoken_for(next) {
                self.spoken_for = term;
            } else {
                match (self.spoken_for.cmp(&self.led), self.role) {
                    (Ordering::Equal, Role::Leads) => return log.pop_gateway(),
                    (Ordering::Equal, Role::Begins) | (Ordering::Greater, _) => return None,
                    (Ordering::Equal, Role::Follows) | (Ordering::Less, _) => {}
                }
            }
            log.pop_gateway();
        }
        None
    }

    fn tell_decided(&mut self, log: &Sequencer) {
        let index = self.commit.min(Index(log.end.next.0 - 1));
        let decided = LogPosition { generation: self.generation, index };
        if decided > self.links.decided.at() {
            self.links.decided.raise(decided);
        }
    }
}
