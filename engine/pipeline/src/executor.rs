//! The executor: records in, reports out.
//!
//! Inputs -> outputs: `sequencer_to_executor` -> `executor_to_egress`, `executor_to_feed`, and to
//! the sequencer the time at which it wants a Tick; raises `applied`.
//! Invariants: takes no record unless the reports of one step fit; a record that pauses is finished
//! before the next enters.
//! Limits: [`RECORDS_PER_CYCLE`] a duty cycle; the machine prefetches for [`RECORDS_PREFETCHED`]
//! waiting records at a time.
//! Not here: clocks, I/O, deciding when a report may be sent (egress checks `release`).

use crate::audit::AuditLinks;
use gavel_contract::{Agent, Machine, Now, OrderMachine, Outbox, StepResult};
use gavel_link::{LogPosition, Reader, WatermarkWriter, Writer};
use gavel_replication::marker_slice;
use gavel_session::{NEVER, Sessioned};
use gavel_types::limits::{BURST, FEED_BURST};
use gavel_types::{FeedMessage, LogRecord, Nanos, Report};

/// Most records applied in one duty cycle, so that the tile's other agents get their turn.
pub const RECORDS_PER_CYCLE: usize = 256;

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
    ticks: Writer<Nanos>,
    /// The Tick time last sent to the sequencer.
    tick_at: Nanos,
    paused: bool,
    /// The number of waiting records that are already prefetched.
    prefetched: usize,
    /// Links for verification; None on a single node.
    pub(crate) audit: Option<AuditLinks>,
    pub(crate) repair: Option<crate::repair::Target<M>>,
    /// If the current record is a verification marker, its slice.
    marker: Option<u32>,
}

/// The ring to egress, and the ring to the feed if this node has one.
#[derive(Debug)]
struct OutRings(Writer<Report>, Option<Writer<FeedMessage>>);

impl OutRings {
    #[inline]
    fn fit_a_step(&self) -> bool {
        self.0.has_room(ROOM) && self.1.as_ref().is_none_or(|feed| feed.has_room(FEED_BURST))
    }
}

impl Outbox for OutRings {
    const KEEPS_MESSAGES: bool = true;

    #[inline]
    fn message(&mut self, message: &FeedMessage) {
        self.1.iter_mut().for_each(|feed| feed.push(*message));
    }

    #[inline]
    fn free(&self) -> usize {
        self.0.free()
    }

    #[inline(always)]
    fn push(&mut self, report: Report) {
        self.0.push(report);
    }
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
        let reports = OutRings(reports, None);
        Self {
            machine,
            records,
            reports,
            applied,
            ticks,
            tick_at: NEVER,
            paused: false,
            prefetched: 0,
            audit: None,
            repair: None,
            marker: None,
        }
    }

    /// Hands the feed's messages to this ring.
    pub(crate) fn publish_to(&mut self, feed: Writer<FeedMessage>) {
        self.reports.1 = Some(feed);
    }

    /// Applies the next record in place in the ring. First prefetches for the waiting records, if
    /// there are several and none is prefetched yet.
    #[inline]
    fn apply_next(&mut self) -> Option<StepResult> {
        if self.prefetched == 0 && self.records.waiting() > 1 {
            let machine = &self.machine;
            self.prefetched =
                self.records.peek_many(RECORDS_PREFETCHED, |records| machine.prefetch(records));
        }
        self.prefetched = self.prefetched.saturating_sub(1);
        let record = self.records.peek()?;
        self.marker = marker_slice(&record.command);
        let progress = self.machine.apply(record, &mut self.reports);
        self.records.pop().map(|_| progress)
    }

    /// Tells the sequencer when the machine wants a Tick. If the ring is full, a later cycle sends
    /// the then current time. Blocking here could deadlock, because the sequencer waits for the
    /// executor.
    fn tell_tick(&mut self) {
        let tick_at = self.machine.tick_at();
        if tick_at != self.tick_at && self.ticks.has_room(1) {
            self.tick_at = tick_at;
            self.ticks.push(tick_at);
        }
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
    pub fn occupancy(&self) -> crate::Occupancy {
        crate::Occupancy::of(&self.reports.0)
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

    fn duty_cycle(&mut self, _now: Now) -> usize {
        if let Some(repair) = self.repair.as_mut().filter(|it| it.is_due() && !self.paused) {
            repair.advance(&mut self.machine, &mut self.records, &self.reports.0);
            return 0;
        }
        let mut steps = 0;
        while steps < RECORDS_PER_CYCLE && self.reports.fit_a_step() {
            let progress = if self.paused {
                self.machine.resume(&mut self.reports)
            } else if let Some(progress) = self.apply_next() {
                progress
            } else {
                break;
            };
            self.paused = progress == StepResult::Paused;
            if let Some(slice) = self.marker
                && !self.paused
                && let Some(audit) = &mut self.audit
            {
                audit.report(&self.machine, slice);
            }
            steps += 1;
        }
        let index = self.machine.applied();
        if index > self.applied.at().index {
            self.applied.raise(LogPosition { index, ..self.applied.at() });
        }
        self.tell_tick();
        steps
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Tally, negotiate, order, plan};
    use gavel_link::{ring, watermark};
    use gavel_types::{Command, Index, Stamp, Term};

    // Without prefetching, a large book stalls on memory for every record (benches, `book` on W3).
    #[test]
    fn waiting_records_are_prefetched_once_before_they_are_applied() {
        let (mut records, reader) = ring(256);
        let (reports, _kept) = ring(256);
        let (applied, _) = watermark(LogPosition::default());
        let (ticks, _) = ring(8);
        let machine = Sessioned::new(&plan().session, Tally::default());
        let mut executor = Executor::new(machine, reader, reports, applied, ticks);
        let now = Now { mono: Nanos(0), utc: Nanos(0) };
        let mut index = 0;
        let mut come = |executor: &mut Executor<Tally>, commands: Vec<Command>| {
            for command in commands {
                index += 1;
                let stamp = Stamp { index: Index(index), term: Term(1), time: Nanos(index) };
                records.push(LogRecord { stamp, command });
            }
            executor.duty_cycle(now);
            assert_eq!(executor.machine().applied(), Index(index));
            executor.machine().machine().shown.take()
        };
        assert_eq!(come(&mut executor, vec![negotiate(0)]), [], "one that comes alone");
        let orders =
            |range: core::ops::RangeInclusive<u64>| range.map(|n| order(0, n, 0)).collect();
        let indices = |range: core::ops::RangeInclusive<u64>| range.map(Index).collect::<Vec<_>>();
        assert_eq!(come(&mut executor, orders(1..=40)), indices(2..=41));
        assert_eq!(come(&mut executor, orders(41..=42)), indices(42..=43));
        assert_eq!(come(&mut executor, orders(43..=43)), []);
    }
}
