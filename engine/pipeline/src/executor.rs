//! The executor: records in, reports out.
//!
//! Inputs -> outputs: `sequencer_to_executor` -> `executor_to_egress`, `executor_to_feed`, and to
//! the sequencer the time at which it wants a timer record; raises `applied`.
//! Invariants: takes no record unless the reports of one step fit; a record that pauses is finished
//! before the next enters.
//! Limits: [`WORK_PER_CYCLE`] a duty cycle; the machine prefetches for [`RECORDS_PREFETCHED`]
//! waiting records at a time.
//! Not here: clocks, I/O, deciding when a report may be sent (egress checks `release`).

mod long_request_completions;
#[cfg(test)]
mod tests;
mod timer_requests;

pub(crate) use long_request_completions::{Answered, Stage, may_take_steps};

use crate::Occupancy;
use crate::state_digests::AuditLinks;
use gavel_contract::{AT_ONCE, Agent, Machine, NEVER, Now, OrderMachine, Outbox, StepResult};
use gavel_link::{
    Counter, CounterWriter, LogPosition, Reader, Watermark, WatermarkWriter, Writer, announced,
    counter, ring,
};
use gavel_replication::marker_slice;
use gavel_session::Sessioned;
use gavel_types::limits::{BURST, FEED_BURST};
use gavel_types::{CommandKind, FeedMessage, LogRecord, Nanos, Report};
use long_request_completions::Answers;
use timer_requests::{Outputs, TimerRequests};

/// The work after which a duty cycle ends, so that the tile's other agents get their turn. A
/// record, a report and a message of the feed count 1 each, so an order counts 2 to 4.
pub const WORK_PER_CYCLE: u64 = 1_024;

/// The work of a call of the machine that pauses, which it does after a bounded amount of anything.
const PAUSE_WORK: u64 = 32;

/// The orders and levels that the machine reads in the time of one report.
const READS_PER_WORK: u64 = 8;

/// Most waiting records that are prefetched together. In a large book most records miss the cache,
/// and prefetching lets those misses overlap.
pub(crate) const RECORDS_PREFETCHED: usize = 32;

/// The free report slots needed to start a record: one for the session layer's NotApplied, plus the
/// most reports that one step of the machine can make.
const ROOM: usize = 1 + BURST;

/// Applies the log.
#[derive(Debug)]
pub struct Executor<M> {
    machine: Sessioned<M>,
    records: Reader<LogRecord>,
    reports: OutRings,
    applied: WatermarkWriter,
    ticks: TimerRequests,
    answers: Option<Answers>,
    worked: (CounterWriter, Counter),
    paused: bool,
    /// The last duty cycle has left work that no new record announces.
    is_unfinished: bool,
    /// The current record is a timer record.
    is_tick: bool,
    /// Links for verification; None on a single node.
    pub(crate) audit: Option<AuditLinks>,
    pub(crate) repair: Option<crate::standby_state_repair::Target<M>>,
    /// If the last timer record is a verification marker, its slice.
    marker: Option<u32>,
    /// The log's durable position, and the monotone time until which no record may pass it.
    durable_only: Option<(Watermark, Nanos)>,
}

#[derive(Debug)]
struct OutRings {
    egress: Writer<Report>,
    /// None if this node has no feed.
    feed: Option<Writer<FeedMessage>>,
    made: Outputs,
}

impl OutRings {
    #[inline]
    fn fit_a_step(&self) -> bool {
        self.egress.has_room(ROOM)
            && self.feed.as_ref().is_none_or(|feed| feed.has_room(FEED_BURST))
    }

    /// The outputs that egress and the feed agent have taken.
    fn taken(&self) -> Outputs {
        let reports = Occupancy::of(&self.egress).used_slots as u64;
        let messages = self.feed.as_ref().map_or(0, |feed| Occupancy::of(feed).used_slots as u64);
        Outputs { reports: self.made.reports - reports, messages: self.made.messages - messages }
    }
}

impl Outbox for OutRings {
    const KEEPS_MESSAGES: bool = true;
    const IS_HOT: bool = true;

    fn message(&mut self, message: &FeedMessage) {
        self.write_message(|place| *place = *message);
    }

    #[inline(always)]
    fn write_message(&mut self, write: impl FnOnce(&mut FeedMessage)) {
        self.made.messages += 1;
        if let Some(feed) = &mut self.feed {
            feed.push_in_place(write);
        }
    }

    #[inline]
    fn free(&self) -> usize {
        self.egress.free()
    }

    #[inline(always)]
    fn push(&mut self, report: Report) {
        self.made.reports += 1;
        self.egress.push(report);
    }
}

/// The work that the machine has done since the start, apart from its calls.
#[inline]
fn work_of<M: OrderMachine>(machine: &Sessioned<M>, out: &OutRings) -> u64 {
    out.made.reports + out.made.messages + machine.machine().effort() / READS_PER_WORK
}

impl<M: OrderMachine> Executor<M> {
    /// An executor that continues from the state of `machine`.
    #[must_use]
    pub fn new(
        machine: Sessioned<M>,
        records: Reader<LogRecord>,
        reports: Writer<Report>,
        applied: WatermarkWriter,
        ticks: Writer<Nanos>,
    ) -> Self {
        assert!(reports.depth() >= 2 * ROOM, "the report ring holds more than one step");
        let reports = OutRings { egress: reports, feed: None, made: Outputs::default() };
        Self {
            machine,
            records,
            reports,
            applied,
            ticks: TimerRequests::new(ticks),
            answers: None,
            worked: counter(),
            paused: false,
            is_unfinished: true,
            is_tick: false,
            audit: None,
            repair: None,
            marker: None,
            durable_only: None,
        }
    }

    /// Until the monotone time `until`, a record is applied only once it is durable. A record that
    /// ends the process is then in the log, where an operator can void it.
    pub fn apply_durable_only(&mut self, durable: Watermark, until: Nanos) {
        self.durable_only = Some((durable, until));
    }

    /// The most records that the next run may have.
    #[inline]
    fn run_length_max(&self) -> usize {
        let Some((durable, _)) = &self.durable_only else { return RECORDS_PREFETCHED };
        let unapplied = durable.read().index.0.saturating_sub(self.machine.applied().0);
        RECORDS_PREFETCHED.min(unapplied as usize)
    }

    /// Hands the feed's messages to this ring.
    pub(crate) fn publish_to(&mut self, feed: Writer<FeedMessage>) {
        self.reports.feed = Some(feed);
    }

    /// The ring on which the gateway hears of answered requests, for so many sessions.
    pub(crate) fn tell_answers(&mut self, sessions: usize) -> Reader<Answered> {
        let (writer, reader) = announced(ring(sessions.next_power_of_two()));
        self.answers = Some(Answers::new(writer, sessions));
        reader
    }

    /// Applies the next record if it is a timer record, and otherwise a run of records, in place in
    /// the ring. The run ends before a timer record, at a pause, or once it has caused `budget` of
    /// work. Returns the number of records.
    fn apply_run(&mut self, budget: u64) -> usize {
        let length_max = self.run_length_max();
        let Self { machine, reports, answers, .. } = self;
        let is_tick = |record: &LogRecord| record.command.kind == CommandKind::Tick.code();
        self.records.take_run(length_max, |mut run| {
            self.is_tick = is_tick(&run[0]);
            if self.is_tick {
                run = &run[..1];
                self.marker = marker_slice(&run[0].command);
                self.ticks.begin(run[0].stamp.index);
            } else if run.len() > 1 {
                machine.prefetch(run);
            }
            let end = work_of(machine, reports) + budget;
            let mut taken = 0;
            loop {
                let record = &run[taken];
                if may_take_steps(record.command.kind) {
                    answers.iter_mut().for_each(|answers| answers.begin(record));
                }
                machine.probe().inspect(|probe| probe.begin(record));
                self.paused = machine.apply(record, reports) == StepResult::Paused;
                taken += 1;
                if self.paused
                    || run.get(taken).is_none_or(is_tick)
                    || work_of(machine, reports) + taken as u64 >= end
                    || !reports.fit_a_step()
                {
                    return taken;
                }
            }
        })
    }

    /// Applies records until the cycle's budget is spent, and returns the calls of the machine.
    fn apply_records(&mut self) -> usize {
        let mut calls = 0;
        let mut work = 0;
        let mut of_ticks = 0;
        while (self.paused || !self.records.is_empty())
            && work < WORK_PER_CYCLE
            && self.reports.fit_a_step()
        {
            let before = work_of(&self.machine, &self.reports);
            let made = if self.paused {
                self.machine.probe().inspect(|probe| probe.resume());
                self.paused = self.machine.resume(&mut self.reports) == StepResult::Paused;
                1
            } else if let records @ 1.. = self.apply_run(WORK_PER_CYCLE - work) {
                records
            } else {
                break;
            };
            self.machine.probe().inspect(|probe| probe.leave());
            let of_calls = made as u64 + if self.paused { PAUSE_WORK - 1 } else { 0 };
            let cost = work_of(&self.machine, &self.reports) - before + of_calls;
            calls += made;
            work += cost;
            if self.is_tick {
                of_ticks += cost;
                if let Some((slice, audit)) = self.marker.zip(self.audit.as_mut())
                    && !self.paused
                {
                    audit.report(&self.machine, slice);
                }
            }
        }
        if work > of_ticks {
            self.worked.0.add(work - of_ticks);
        }
        calls
    }

    /// The work that all records but timer records have cost, in the units of [`WORK_PER_CYCLE`].
    pub(crate) fn worked(&self) -> Counter {
        self.worked.1.clone()
    }

    /// The machine with its sessions.
    #[must_use]
    pub fn machine(&self) -> &Sessioned<M> {
        &self.machine
    }

    /// True unless a record is partly applied.
    #[must_use]
    pub fn is_between_records(&self) -> bool {
        !self.paused
    }

    pub(crate) fn inner_mut(&mut self) -> &mut M {
        self.machine.machine_mut()
    }

    /// Occupancy of the ring to egress.
    #[must_use]
    pub fn occupancy(&self) -> Occupancy {
        Occupancy::of(&self.reports.egress)
    }

    /// Plants a bug, to test the simulator's checkers.
    #[cfg(feature = "mutate")]
    pub fn plant(&mut self, mutation: gavel_session::Mutation) {
        self.machine.plant(mutation);
    }
}

impl<M: OrderMachine> Agent for Executor<M> {
    fn name(&self) -> &'static str {
        "executor"
    }

    #[inline(always)]
    fn due_at(&mut self, _: Nanos) -> Nanos {
        let is_due = !self.records.is_empty()
            || self.is_unfinished
            || self.repair.as_ref().is_some_and(|repair| repair.is_due());
        if is_due { AT_ONCE } else { NEVER }
    }

    fn duty_cycle(&mut self, now: Now) -> usize {
        self.durable_only.take_if(|(_, until)| now.mono >= *until);
        if let Some(repair) = self.repair.as_mut().filter(|it| it.is_due() && !self.paused) {
            repair.advance(&mut self.machine, &mut self.records, &self.reports.egress);
            self.is_unfinished = true;
            return 0;
        }
        let calls = self.apply_records();
        let index = self.machine.applied();
        if index > self.applied.at().index {
            self.applied.raise(LogPosition { index, ..self.applied.at() });
        }
        let owes_answer = |session| self.machine.machine().owes_answer(session);
        let has_told = self.answers.as_mut().is_none_or(|it| it.report(index, owes_answer));
        self.ticks.follow(index, self.reports.made);
        let has_asked = self.ticks.ask(self.machine.tick_at(), || self.reports.taken());
        self.is_unfinished = self.paused || !has_asked || !has_told;
        calls
    }
}
