//! Recovery of a cluster member. It applies committed records only; later ones may still be
//! truncated, so they are kept unapplied. A node without a vote file was never a member.
//!
//! | vote file | log                       | result                                       |
//! |-----------|---------------------------|----------------------------------------------|
//! | exists    | intact                    | applied up to its highest `commit`           |
//! | exists    | damaged                   | ends at the damage, marked unsure (SAFETY 3) |
//! | missing   | empty, or a single node's | applied in full: it was all acknowledged     |
//! | missing   | damaged                   | refused, as for a single node                |
//!
//! Inputs -> outputs: files, a log, the vote's durable mark -> a machine, the unapplied records,
//! the journal's write position.
//! Not here: the vote itself; the other members' copies of the log.

use super::{Loaded, StartRefusal, admit, try_limits};
use crate::apply_batch::Batch;
use crate::config_compatibility::Given;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use gavel_contract::{Clock, LogReader, OrderMachine, Outbox, Plan};
use gavel_journal::JournalStart;
use gavel_journal::format::{DurableMark, LogId};
use gavel_journal::recovery::{Breach, Recovered, Refusal, Step, scan_member};
use gavel_link::LogPosition;
use gavel_raft::{ClusterGeneration, ConfigAt};
use gavel_replication::state::{config_of, member_state};
use gavel_session::Sessioned;
use gavel_types::{Index, LogRecord, Nanos, Stamp, Term};

/// The facts about the log that the newest vote records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Vouched {
    /// How far the log was durable.
    pub mark: DurableMark,
    /// The newest term that the node knew of.
    pub term: Term,
    /// The cluster generation (history) that the node belonged to.
    pub generation: ClusterGeneration,
}

impl Vouched {
    /// Parses a vote's body. None if this build cannot read it.
    #[must_use]
    pub fn of(mark: DurableMark, body: &[u8]) -> Option<Self> {
        let (hard, _) = member_state(body)?;
        Some(Self { mark, term: hard.term, generation: hard.generation })
    }
}

/// A member's log, read to its end.
#[derive(Clone, Debug)]
pub(crate) struct MemberLog {
    pub(crate) recovered: Recovered,
    /// How far the log is committed, and therefore applied.
    pub(crate) commit: Index,
    pub(crate) applied: Stamp,
    /// The records after `commit`, not yet applied.
    pub(crate) tail: VecDeque<LogRecord>,
    /// The last records of the log, up to `newest_max` of them.
    pub(crate) newest: VecDeque<LogRecord>,
    /// The cluster configurations found in the records that were read.
    pub(crate) configs: Vec<ConfigAt>,
    /// If the log is damaged, the highest position that it may have reached; otherwise the origin.
    pub(crate) unsure: LogId,
}

impl MemberLog {
    /// The position at which the journal continues writing.
    ///
    /// # Errors
    /// As [`Recovered::start`].
    pub(crate) fn start(&self, incarnation: u64) -> Result<JournalStart, Refusal> {
        match self.recovered.damaged {
            Some(_) => self.recovered.start_unsure(incarnation, self.unsure),
            None => self.recovered.start(incarnation),
        }
    }
}

/// Applies a member's committed records, and collects the uncommitted ones.
struct Reading<'a, M, O> {
    machine: &'a mut Sessioned<M>,
    out: &'a mut O,
    batch: Batch,
    given: Given,
    applied: Stamp,
    tail: VecDeque<LogRecord>,
    newest: VecDeque<LogRecord>,
    newest_max: usize,
    configs: Vec<ConfigAt>,
    refusal: Option<StartRefusal>,
    /// Set if a truncation removes committed records, or refers to a snapshot that is missing.
    is_broken: bool,
    /// The last record of that missing snapshot.
    missing_snapshot: Option<Index>,
}

impl<M: OrderMachine, O: Outbox> Reading<'_, M, O> {
    fn take(&mut self, step: &Step<'_>) {
        match *step {
            Step::Record(record) => {
                self.tail.push_back(*record);
                if self.newest.len() == self.newest_max {
                    self.newest.pop_front();
                }
                self.newest.push_back(*record);
                self.configs.extend(config_of(record));
            }
            Step::Truncation { last, behind_snapshot } => {
                self.is_broken |= behind_snapshot || last.index < self.applied.index;
                self.missing_snapshot =
                    behind_snapshot.then_some(last.index).or(self.missing_snapshot);
                let kept = last.index.0.saturating_sub(self.applied.index.0);
                self.tail.truncate(kept as usize);
                let is_gone = |record: &mut LogRecord| record.stamp.index > last.index;
                while self.newest.pop_back_if(is_gone).is_some() {}
                self.configs.retain(|config| config.index <= last.index);
            }
            Step::Decided(commit) => self.apply(commit),
        }
    }

    fn apply(&mut self, commit: Index) {
        while let Some(record) = self.tail.pop_front_if(|record| record.stamp.index <= commit) {
            admit(&self.given, &record, self.machine, &mut self.refusal);
            self.applied = record.stamp;
            if self.refusal.is_none() && !self.is_broken {
                self.batch.push(&record, self.machine, self.out);
            }
        }
    }
}

impl<M: OrderMachine> Loaded<M> {
    /// Applies the committed records after the snapshot, or all records if the node is to run
    /// alone. `out` receives the regenerated reports, and must never be full. The last `newest_max`
    /// records (at least 1) are also returned.
    ///
    /// # Errors
    /// [`StartRefusal`].
    pub(crate) fn replay_member(
        &mut self,
        plan: &Plan,
        log: &mut impl LogReader,
        (vote, is_alone): (Option<Vouched>, bool),
        newest_max: usize,
        out: &mut impl Outbox,
        clock: &impl Clock,
    ) -> Result<MemberLog, StartRefusal> {
        let began = clock.now().mono;
        let mut reading = Reading {
            machine: &mut self.machine,
            out,
            batch: Batch::new(),
            given: Given::of(plan),
            applied: self.point.last,
            tail: VecDeque::new(),
            newest: VecDeque::with_capacity(newest_max),
            newest_max,
            configs: Vec::new(),
            refusal: None,
            is_broken: false,
            missing_snapshot: None,
        };
        let mark = vote.map_or(DurableMark::default(), |vote| vote.mark);
        let segment_bytes = plan.journal.segment_bytes;
        let read = scan_member(log, segment_bytes, &self.point, &mark, &mut |step| {
            reading.take(&step);
        });
        let recovered = read.map_err(|refusal| self.restart.refusal_of(refusal))?;
        if let Some(index) = reading.missing_snapshot {
            return Err(self.restart.refusal_of(Refusal::SnapshotMissing { index }));
        }
        // A node that never voted was a single node: no other copy of its records exists, so damage
        // is fatal.
        let is_alone = is_alone || vote.is_none();
        if let Some(damaged) = recovered.damaged.filter(|_| is_alone) {
            return Err(Refusal::Corrupt { place: damaged.place, how: damaged.how }.into());
        }
        if is_alone {
            reading.apply(recovered.last.index);
        }
        reading.batch.finish(reading.machine, reading.out);
        let Reading { applied, given, tail, newest, configs, refusal, is_broken, .. } = reading;
        if is_broken {
            let breach = Breach::Truncated;
            return Err(Refusal::Broken { place: recovered.end, breach }.into());
        }
        if let Some(refusal) = refusal {
            return Err(refusal);
        }
        try_limits(&given, &mut self.machine)?;
        self.restart.times.replaying = Nanos(clock.now().mono.since(began));
        // If damage hides the log's end, assume the highest position, which covers everything ever
        // acknowledged.
        let term = vote.map_or(Term(0), |vote| vote.term);
        let most = LogId { term, index: LogPosition::INDEX_MAX };
        let floor =
            recovered.damaged.map_or(recovered.floor, |damaged| damaged.floor.unwrap_or(most));
        let unsure = if floor > LogId::from(recovered.last) { floor } else { LogId::ORIGIN };
        if is_alone && unsure > LogId::ORIGIN {
            let last = recovered.last.index;
            let had = unsure.index;
            return Err(StartRefusal::Lacking { last, had });
        }
        let commit = applied.index;
        Ok(MemberLog { recovered, commit, applied, tail, newest, configs, unsure })
    }
}
