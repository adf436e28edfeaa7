//! Tests of the executor behind a sequencer, with rings that the test drains.

use super::timer_requests::STEPS_IN_RINGS;
use super::*;
use crate::sequencer::{NextRecord, Sequencer, SequencerLinks};
use crate::testing::{Tally, negotiate, order, plan};
use gavel_link::{ring, watermark};
use gavel_types::{Command, Index, Term};

const NOW: Now = Now { mono: Nanos(1), utc: Nanos(1) };

struct Bench {
    sequencer: Sequencer,
    executor: Executor<Tally>,
    clients: Writer<Command>,
    log: Reader<LogRecord>,
    reports: Reader<Report>,
}

impl Bench {
    /// A node with one session.
    fn new() -> Self {
        let (clients, gateway) = ring(256);
        let (journal, log) = ring(4_096);
        let (records_in, records) = ring(256);
        let (ticks_in, ticks) = ring(8);
        let (reports_in, reports) = ring(1 << 15);
        let links =
            SequencerLinks { control: ring(1).1, gateway, journal, executor: records_in, ticks };
        let end = NextRecord { next: Index(1), term: Term(1), time: Nanos(0) };
        let machine = Sessioned::new(&plan().session, Tally::default());
        let applied = watermark(LogPosition::default()).0;
        let executor = Executor::new(machine, records, reports_in, applied, ticks_in);
        let sequencer = Sequencer::new(links, end);
        let mut bench = Self { sequencer, executor, clients, log, reports };
        bench.round([negotiate(0)]);
        bench.take_reports();
        bench
    }

    /// Runs both agents once, and returns the kinds of the records that were logged.
    fn round(&mut self, commands: impl IntoIterator<Item = Command>) -> Vec<CommandKind> {
        commands.into_iter().for_each(|command| self.clients.push(command));
        self.sequencer.duty_cycle(NOW);
        self.executor.duty_cycle(NOW);
        let logged = core::iter::from_fn(|| self.log.pop());
        logged.filter_map(|record| CommandKind::from_code(record.command.kind)).collect()
    }

    fn take_reports(&mut self) -> usize {
        core::iter::from_fn(|| self.reports.pop()).count()
    }
}

// Without prefetching, a large book waits for memory at every record (benchmark `book`, load W3).
#[test]
fn waiting_records_are_prefetched_once_before_they_are_applied() {
    let mut bench = Bench::new();
    let mut prefetched = |orders: core::ops::RangeInclusive<u64>| {
        bench.round(orders.map(|n| order(0, n, 0)));
        bench.executor.machine().machine().shown.take()
    };
    assert_eq!(prefetched(1..=40), (2..=41).map(Index).collect::<Vec<_>>());
    assert_eq!(prefetched(41..=42), [Index(42), Index(43)]);
    assert_eq!(prefetched(43..=43), [], "one that comes alone");
}

#[test]
fn work_in_steps_gets_one_tick_a_round_and_orders_come_between() {
    use CommandKind::{NewOrder, Tick};
    let mut bench = Bench::new();
    bench.executor.inner_mut().steps = 50;
    assert_eq!(bench.round([]), []);
    for n in 1..=50 {
        assert_eq!(bench.round([order(0, n, 1)]), [NewOrder, Tick]);
        assert_eq!(bench.take_reports(), 2);
    }
    assert_eq!(bench.round([]), [], "an idle log stays idle");
}

#[test]
fn the_reports_of_steps_do_not_pile_up_while_none_is_released() {
    let mut bench = Bench::new();
    bench.executor.inner_mut().steps = 50;
    for _ in 0..3 {
        let ticks: usize = (0..20).map(|_| bench.round([]).len()).sum();
        assert_eq!((ticks, bench.take_reports()), (STEPS_IN_RINGS, STEPS_IN_RINGS));
    }
}

#[test]
fn steps_go_on_although_the_ring_is_never_empty_of_clients_reports() {
    let mut bench = Bench::new();
    bench.executor.inner_mut().steps = 20;
    for n in 1..=100 {
        bench.round([order(0, n, 2)]);
        while bench.reports.waiting() > 20 {
            bench.reports.pop();
        }
    }
    assert_eq!(bench.executor.machine().machine().steps, 0);
}

// A long duty cycle would delay the tile's other agents, and so the heartbeats.
#[test]
fn a_cycle_ends_after_its_budget_of_work_within_a_record_too() {
    let mut bench = Bench::new();
    bench.round([order(0, 1, 10_000)]);
    let reports = bench.take_reports() as u64;
    assert!(reports > 0 && reports / 2 * PAUSE_WORK <= WORK_PER_CYCLE + PAUSE_WORK, "{reports}");
    assert!(!bench.executor.is_between_records());
}

#[test]
fn a_cautious_executor_applies_no_record_that_a_crash_would_lose() {
    let mut bench = Bench::new();
    let (mut journal, durable) = watermark(LogPosition::default());
    bench.executor.apply_durable_only(durable, Nanos(NOW.mono.0 + 1));
    bench.round((1..=3).map(|n| order(0, n, 1)));
    assert_eq!(bench.executor.machine().applied(), Index(1));

    journal.raise(LogPosition { index: Index(3), ..LogPosition::default() });
    bench.round([]);
    assert_eq!(bench.executor.machine().applied(), Index(3));

    bench.executor.duty_cycle(Now { mono: Nanos(NOW.mono.0 + 1), ..NOW });
    assert_eq!(bench.executor.machine().applied(), Index(4), "the caution has ended");
}
