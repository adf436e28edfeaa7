//! Recovery of a cluster member. It applies committed records only; later ones may still be
//! truncated, so they are kept unapplied.
//!
//! | its vote             | the log                   | then                                    |
//! |----------------------|---------------------------|-----------------------------------------|
//! | was written once     | whole                     | applied up to its highest `commit`      |
//! | was written once     | damaged                   | it ends there, and is unsure (SAFETY 3) |
//! | none: never a member | empty, or a single node's | all of it counts: it was acknowledged   |
//! | none: never a member | damaged                   | refused, as for a single node           |
//!
//! Inputs -> outputs: files, a log, the vote's durable mark -> a machine, the unapplied records,
//! the journal's write position.
//! Not here: the vote itself; what others have of the log.

use super::{Loaded, StartRefusal, admit, try_limits};
use crate::batch::Batch;
use crate::configuration::Given;
use crate::session::Sessioned;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use gavel_contract::{Clock, LogReader, Machine, Outbox, Plan};
use gavel_journal::JournalStart;
use gavel_journal::format::{DurableMark, LogId};
use gavel_journal::recovery::{Breach, Recovered, Refusal, Step, scan_member};
use gavel_link::LogPosition;
use gavel_raft::{ClusterGeneration, ConfigAt};
use gavel_replication::state::{config_of, member_state};
use gavel_types::{Index, LogRecord, Nanos, Stamp, Term};

/// The facts about the log that the newest vote records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Vouched {
    /// How far the log was durable.
    pub mark: DurableMark,
    /// The newest term that the node knew of.
    pub term: Term,
    /// The history that it belonged to.
    pub generation: ClusterGeneration,
}

impl Vouched {
    /// Reads a vote's body. None if this build cannot.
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
    /// How far it is decided, and applied.
    pub(crate) commit: Index,
    pub(crate) applied: Stamp,
    /// What lies behind that.
    pub(crate) tail: VecDeque<LogRecord>,
    /// The newest records of all, as many as were asked for.
    pub(crate) newest: VecDeque<LogRecord>,
    /// The configurations of the cluster among those that were read.
    pub(crate) configs: Vec<ConfigAt>,
    /// It may have reached up to here before some of it was damaged; the beginning if nothing was.
    pub(crate) unsure: LogId,
}

impl MemberLog {
    /// Where the journal goes on.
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

/// Takes a member's log apart into what is decided and what is not.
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
    /// A truncation takes back what is decided, or speaks of a snapshot that is not here.
    is_broken: bool,
}

impl<M: Machine, O: Outbox> Reading<'_, M, O> {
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

impl<M: Machine> Loaded<M> {
    /// Applies what is decided of the log behind the snapshot, or all of it if the node goes on
    /// alone; `out` is never full, and takes the reports that are made again. Of all records the
    /// newest are kept, at most so many and one at least.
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
        };
        let mark = vote.map_or(DurableMark::default(), |vote| vote.mark);
        let segment_bytes = plan.journal.segment_bytes;
        let read = scan_member(log, segment_bytes, &self.point, &mark, &mut |step| {
            reading.take(&step);
        });
        let recovered = read.map_err(|refusal| self.restart.refusal_of(refusal))?;
        // A single node's records have no other copy.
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
        // What the blocks do not tell is not before anything that was ever acknowledged.
        let term = vote.map_or(Term(0), |vote| vote.term);
        let most = LogId { term, index: LogPosition::INDEX_MAX };
        let floor =
            recovered.damaged.map_or(recovered.floor, |damaged| damaged.floor.unwrap_or(most));
        let unsure = if floor > LogId::from(recovered.last) { floor } else { LogId::ORIGIN };
        if is_alone && unsure > LogId::ORIGIN {
            let (last, had) = (recovered.last.index, unsure.index);
            return Err(StartRefusal::Lacking { last, had });
        }
        let commit = applied.index;
        Ok(MemberLog { recovered, commit, applied, tail, newest, configs, unsure })
    }
}
