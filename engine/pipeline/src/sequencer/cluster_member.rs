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
//! Inputs -> outputs: as the single node's sequencer, plus the replicator's messages in log order
//! (SAFETY 5) -> records for the journal, the executor and the replicator; truncations of the log;
//! the commit position.
//! Invariants: a record reaches the executor only if this node leads or `commit` has passed it.
//! `commit` applies only after all earlier replicator inputs, or it could cover records about to be
//! truncated. A leader's first record comes from the replicator. A command is stamped only in the
//! term in which the gateway accepted it.
//! Limits: [`COMMANDS_PER_CYCLE`], and those of [`TailLimits`].
//! Not here: elections.

#[cfg(test)]
mod tests;

use super::{COMMANDS_PER_CYCLE, NextRecord, Sequencer};
use crate::connection_events::spoken_for;
use alloc::collections::VecDeque;
use core::cmp::Ordering;
use gavel_contract::{AT_ONCE, NEVER};
use gavel_journal::LogTruncation;
use gavel_link::{Counter, CounterWriter, LogPosition, WatermarkWriter, Writer, counter};
use gavel_replication::{END_OF_TERM, FromReplicator, SequencerEnds};
use gavel_types::{Command, Index, LogRecord, Nanos, Stamp, Term};
use gavel_wire::server::TermRun;

/// The additional links of a cluster member's sequencer.
#[derive(Debug)]
pub struct MemberLinks {
    /// To and from the replicator.
    pub replicator: SequencerEnds,
    /// To the journal: truncations of the log.
    pub truncations: Writer<LogTruncation>,
    /// To egress: the start of each term, sent before the executor gets the term's first record.
    pub runs: Writer<TermRun>,
    /// The commit index with the log's generation. Raised only after all earlier records and
    /// truncations have been taken.
    pub decided: WatermarkWriter,
    /// Raised to a [`RestartCause`] when the process must restart.
    pub must_restart: CounterWriter,
}

/// Why a member's process must restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RestartCause {
    /// The node has executed records that were since truncated.
    Executed = 1,
    /// A snapshot from another member replaces the log.
    Snapshot = 2,
    /// Executor and shadow differ.
    Diverged = 3,
}

/// The sequencer's request that the process restart.
#[derive(Clone, Debug)]
pub struct RestartRequest(Counter);

impl RestartRequest {
    pub(crate) fn new() -> (CounterWriter, Self) {
        let (writer, reader) = counter();
        (writer, Self(reader))
    }

    /// The reason for the restart; None while none is requested.
    #[must_use]
    pub fn cause(&self) -> Option<RestartCause> {
        use RestartCause::{Diverged, Executed, Snapshot};
        let code = self.0.read();
        [Executed, Snapshot, Diverged].into_iter().find(|cause| *cause as u64 == code)
    }
}

/// The recovered state of a member's log that the sequencer starts from.
#[derive(Clone, Debug)]
pub struct MemberTail {
    /// The last record that the machine has applied.
    pub applied: Stamp,
    /// The records after `applied`.
    pub records: VecDeque<LogRecord>,
    /// The log's generation.
    pub generation: u32,
    /// How far the log is committed.
    pub commit: Index,
    pub limits: TailLimits,
}

/// Bounds on the uncommitted part of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TailLimits {
    /// A leader with this many records above `commit` stops taking client commands, and the
    /// back-pressure reaches the clients' sockets.
    pub uncommitted_max: u64,
    /// Most records that wait for the executor.
    pub tail_max: usize,
}

impl TailLimits {
    /// The limits for a replication window of `window_records`, at most half of them uncommitted,
    /// and a ring of `inputs_slots` from the replicator to the sequencer.
    ///
    /// A follower's `commit` lags the leader's by the records in flight, which fit in the window.
    /// Another full ring can arrive while the follower takes earlier inputs. With a smaller tail, a
    /// follower could deadlock on a `commit` that needs it to take more records, and a new leader
    /// could not deliver its first record to a follower that lacks the preceding ones.
    #[must_use]
    pub const fn new(window_records: usize, inputs_slots: usize) -> Self {
        let uncommitted_max = window_records as u64 / 2;
        Self { uncommitted_max, tail_max: window_records + inputs_slots }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Follows,
    /// Elected, and waiting for the replicator to propose the term's first record.
    Begins,
    Leads,
}

/// The state that only a cluster member's sequencer has.
#[derive(Debug)]
pub(super) struct Member {
    links: MemberLinks,
    role: Role,
    /// The latest term in which this node was leader.
    led: Term,
    /// The term in which the gateway accepted the commands now arriving.
    spoken_for: Term,
    /// The newest records of the log, not yet given to the executor.
    tail: VecDeque<LogRecord>,
    /// The last record given to the executor.
    pub(super) given: Stamp,
    /// Records that were put into the journal's ring.
    journaled: u64,
    limits: TailLimits,
    generation: u32,
    /// The commit index in effect: all replicator inputs that preceded it have been taken.
    commit: Index,
    /// A newer commit index, and how many earlier inputs must be taken before it takes effect.
    heard: Option<(Index, usize)>,
    is_over: bool,
    /// Whether this node, as leader, executes records before they commit.
    pub(super) executes_ahead: bool,
    /// The monotone time from which it does.
    pub(super) executes_ahead_from: Nanos,
}

impl Member {
    pub(super) fn new(links: MemberLinks, found: MemberTail) -> Self {
        let MemberTail { applied, records: mut tail, generation, commit, limits } = found;
        // The recovered tail may exceed `tail_max`; the capacity is at least `tail_max` either way.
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
            executes_ahead_from: Nanos(0),
        }
    }

    #[inline]
    pub(super) fn follows(&self) -> bool {
        self.role == Role::Follows
    }

    /// When the replicator has input for a duty cycle. A leader's reports do not wait for its
    /// sequencer to learn of a commit, so that comes after them, as a timer does.
    #[inline]
    pub(super) fn due_at(&self, now: Nanos) -> Nanos {
        let SequencerEnds { inputs, commit, .. } = &self.links.replicator;
        if !inputs.is_empty() {
            AT_ONCE
        } else if commit.index() > self.commit {
            if self.follows() { AT_ONCE } else { now }
        } else {
            NEVER
        }
    }

    /// True while something waits that no input announces: room in a ring, or the time from which
    /// a leader executes ahead.
    #[inline]
    pub(super) fn is_polling(&self) -> bool {
        self.heard.is_some()
            || self
                .tail
                .front()
                .is_some_and(|next| self.role != Role::Follows || next.stamp.index <= self.commit)
    }

    /// True if the replicator has nothing for this leader but, perhaps, a new commit index.
    #[inline]
    pub(super) fn awaits_only_commit(&self) -> bool {
        self.role == Role::Leads && !self.is_over && self.links.replicator.inputs.is_empty()
    }

    /// Runs one duty cycle; `log` is the sequencer that owns this state.
    pub(super) fn take_part(&mut self, log: &mut Sequencer) -> usize {
        if self.is_over {
            return 0;
        }
        let mut work = 0;
        self.look_at_commit();
        if !self.links.replicator.inputs.is_empty() {
            work += self.take_inputs(log);
            self.look_at_commit();
        }
        if !self.tail.is_empty() {
            work += self.give(log);
        }
        work += match self.role {
            Role::Leads => self.stamp_commands(log),
            Role::Follows | Role::Begins => self.discard(log),
        };
        self.tell_decided(log.end.next);
        work
    }

    #[inline]
    pub(super) fn look_at_commit(&mut self) {
        if self.heard.is_none() {
            let commit = self.links.replicator.commit.index();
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
        while let Some(input) = self.links.replicator.inputs.peek()
            && taken < COMMANDS_PER_CYCLE
            && !self.is_over
            && self.has_room(log)
        {
            match *input {
                FromReplicator::Append(ref lone) if self.links.replicator.inputs.waiting() == 1 => {
                    assert!(self.role == Role::Follows, "a leader's log grows by what it stamps");
                    log.follow(lone.stamp);
                    log.links.journal.push_with(|| *lone);
                    assert!(self.tail.len() != self.tail.capacity(), "the tail never allocates");
                    self.tail.push_back(*lone);
                    self.journaled += 1;
                }
                FromReplicator::Append(_) => {
                    taken += self.append_run(COMMANDS_PER_CYCLE - taken, log);
                    continue;
                }
                FromReplicator::Propose(command) => {
                    assert!(self.role != Role::Follows, "only a leader's replicator proposes");
                    self.role = Role::Leads;
                    self.stamp(command, log);
                }
                FromReplicator::Lead { term } => {
                    assert!(term > log.end.term, "a new leader has a higher term");
                    log.end.term = term;
                    log.follow_calendar();
                    // A timer record of an earlier term may have been truncated before it was
                    // applied.
                    log.has_ticked = false;
                    self.led = term;
                    self.role = Role::Begins;
                }
                FromReplicator::Follow => {
                    self.role = Role::Follows;
                    self.links.replicator.records.push(END_OF_TERM);
                }
                FromReplicator::Cut { keep, generation } => self.cut(keep, generation, log),
                FromReplicator::Restore { last, generation } => self.restore(last, generation),
                FromReplicator::StartAnew => self.start_anew(RestartCause::Snapshot),
                FromReplicator::Rebuild => self.start_anew(RestartCause::Diverged),
            }
            self.links.replicator.inputs.pop();
            taken += 1;
        }
        if let Some((_, before)) = &mut self.heard {
            *before = before.saturating_sub(taken);
        }
        taken
    }

    /// True if every output has space for the effects of one replicator input.
    #[inline(always)]
    fn has_room(&self, log: &Sequencer) -> bool {
        log.links.journal.has_room(1)
            && self.links.replicator.records.has_room(1)
            && self.links.truncations.has_room(1)
            && self.tail.len() < self.limits.tail_max
    }

    /// Appends up to `most` of the leader's records, unchanged, and returns how many.
    fn append_run(&mut self, most: usize, log: &mut Sequencer) -> usize {
        assert!(self.role == Role::Follows, "a leader's log grows by what it stamps");
        let most = log.links.journal.room_for(most.min(self.limits.tail_max - self.tail.len()));
        let count = self.links.replicator.inputs.take_run(most, |inputs| {
            for (nth, input) in inputs.iter().enumerate() {
                let FromReplicator::Append(record) = input else { return nth };
                log.follow(record.stamp);
                self.tail.push_back(*record);
            }
            inputs.len()
        });
        log.links.journal.extend(self.tail.range(self.tail.len() - count..).copied());
        self.journaled += count as u64;
        count
    }

    /// Truncates the log after `keep`.
    #[cold]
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

    /// Truncates the log to continue from a received snapshot. This process takes no further
    /// records; it restarts to load the snapshot.
    #[cold]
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

    /// Moves executable records from the tail to the executor, while its ring has space.
    fn give(&mut self, log: &mut Sequencer) -> usize {
        let limit = match self.role {
            Role::Begins | Role::Leads if self.executes_ahead => LogPosition::INDEX_MAX,
            _ => self.commit,
        };
        let mut given = 0;
        while let Some(record) = self.tail.front().filter(|record| record.stamp.index <= limit)
            && self.can_hand(log)
        {
            let stamp = record.stamp;
            self.note_given(stamp);
            log.links.executor.push_with(|| self.tail[0]);
            if self.tail.get(1).is_none_or(|next| next.stamp.index > limit) {
                self.tail.pop_front();
                return given + 1;
            }
            // The rest of the record's term needs no notice to egress, and so goes as a run.
            let rest = &self.tail.as_slices().0[1..];
            let is_due = |it: &LogRecord| it.stamp.index <= limit && it.stamp.term == stamp.term;
            let run = &rest[..log.links.executor.room_for(rest.partition_point(is_due))];
            log.links.executor.extend(run.iter().copied());
            self.given = run.last().map_or(stamp, |last| last.stamp);
            given += self.tail.drain(..=run.len()).len();
        }
        given
    }

    #[inline(always)]
    fn can_hand(&self, log: &Sequencer) -> bool {
        log.links.executor.has_room(1) && self.links.runs.has_room(1)
    }

    /// Called before a record goes to the executor: egress learns of a term before its reports.
    #[inline(always)]
    fn note_given(&mut self, stamp: Stamp) {
        if stamp.term != self.given.term {
            self.links.runs.push(TermRun { term: stamp.term, first_index: stamp.index });
        }
        self.given = stamp;
    }

    /// Stamps a command as leader.
    #[inline(never)]
    fn stamp(&mut self, command: Command, log: &mut Sequencer) {
        let record = log.stamp(command);
        log.links.journal.push(record);
        self.journaled += 1;
        self.links.replicator.records.push(record);
        if self.executes_ahead && self.tail.is_empty() && self.can_hand(log) {
            self.note_given(record.stamp);
            log.links.executor.push(record);
        } else {
            self.tail.push_back(record);
        }
    }

    /// Stamps client commands, and a timer record if one is due, while all output rings have room.
    fn stamp_commands(&mut self, log: &mut Sequencer) -> usize {
        let mut stamped = 0;
        while log.has_commands() && stamped < COMMANDS_PER_CYCLE && self.keeps_up(log) {
            let own = log.next_own();
            if own.is_none()
                && let run @ 1.. = self.stamp_run(COMMANDS_PER_CYCLE - stamped, log)
            {
                stamped += run;
                continue;
            }
            let Some(command) = own.or_else(|| self.hear_gateway(log)) else { break };
            self.stamp(command, log);
            stamped += 1;
        }
        if log.is_tick_due() && self.keeps_up(log) {
            log.has_ticked = true;
            self.stamp(Command::tick(), log);
            stamped += 1;
        }
        stamped
    }

    #[inline(always)]
    fn keeps_up(&self, log: &Sequencer) -> bool {
        self.has_room(log)
            && (self.tail.is_empty() || !self.executes_ahead)
            && self.can_hand(log)
            && log.end.next.0 <= self.commit.0 + self.limits.uncommitted_max
    }

    /// Stamps up to `most` client commands at once, if they can go straight to the executor. The
    /// leader must [keep up](Self::keeps_up), so the executor has the term's first record.
    fn stamp_run(&mut self, most: usize, log: &mut Sequencer) -> usize {
        if !self.executes_ahead || self.spoken_for != self.led {
            return 0;
        }
        let allowed = self.commit.0 + self.limits.uncommitted_max - self.given.index.0;
        let replicator = Some(&mut self.links.replicator.records);
        let stamped = log.stamp_run(most.min(allowed as usize), replicator);
        self.journaled += stamped as u64;
        self.given = Stamp { index: log.progress().0, term: log.end.term, time: log.end.time };
        stamped
    }

    /// Drops client commands while this node does not lead. Clients resend them to the leader under
    /// the same numbers.
    fn discard(&mut self, log: &mut Sequencer) -> usize {
        log.look_at_ticks();
        if log.links.gateway.is_empty() && log.links.control.is_empty() {
            return 0;
        }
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

    /// The gateway's next command for the current term. Commands accepted in earlier terms are
    /// dropped; those of a term that has not begun here stay queued.
    #[cold]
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

    /// Publishes the commit index of a log that ends before `next`.
    #[inline]
    pub(super) fn tell_decided(&mut self, next: Index) {
        let index = self.commit.min(Index(next.0 - 1));
        let told = self.links.decided.at();
        if self.generation > told.generation || index > told.index {
            self.links.decided.raise(LogPosition { generation: self.generation, index });
        }
    }
}
