//! A book allocates its memory at construction, and none afterwards.
//!
//! This test has its own binary because it replaces the global allocator. Allocations are counted
//! per thread and only around the book's calls, so the generator and the harness may allocate.

#[path = "../examples/differential/admin_commands.rs"]
mod admin_commands;
#[path = "../examples/differential/flow.rs"]
mod flow;
#[path = "../examples/differential/ledger_flow.rs"]
mod ledger_flow;
#[path = "../examples/differential/quote_flow.rs"]
mod quote_flow;
#[path = "../examples/differential/random_orders.rs"]
mod random_orders;

use flow::Flow;
use gavel_book::Book;
use gavel_contract::{
    Amendment, BookPlan, EVENTS_PER_REPORT, Ledger, Machine, OrderMachine, Outbox, QuoteMachine,
    StepResult, VenueMachine,
};
use gavel_types::Random;
use gavel_types::limits::BURST;
use gavel_types::{CancelReason, Event, Index, LogRecord, Report, SessionSlot, Stamp, Term};
use quote_flow::{Makers, QuoteCall, has_makers};

/// The number of commands applied to each book.
const COMMANDS: u64 = 50_000;

/// An outbox with preallocated buffers.
struct Sink<const EVENTS: bool> {
    reports: Vec<Report>,
    events: Vec<Event>,
}

impl<const EVENTS: bool> Sink<EVENTS> {
    fn new() -> Self {
        let events = Vec::with_capacity(BURST * EVENTS_PER_REPORT);
        Self { reports: Vec::with_capacity(BURST), events }
    }
}

impl<const EVENTS: bool> Outbox for Sink<EVENTS> {
    const KEEPS_EVENTS: bool = EVENTS;

    fn free(&self) -> usize {
        BURST - self.reports.len()
    }

    fn push(&mut self, report: Report) {
        assert!(self.free() > 0, "nothing is pushed where there is no room");
        self.reports.push(report);
    }

    fn event(&mut self, event: &Event) {
        assert!(self.events.len() < BURST * EVENTS_PER_REPORT, "events are no more than promised");
        self.events.push(*event);
    }
}

/// The number of allocations that `what` makes.
fn allocations(what: impl FnOnce()) -> u64 {
    allocation_counter::measure(what).count_total
}

fn run<const EVENTS: bool>(seed: u64) -> u64 {
    let mut random = Random::new(seed);
    let step_reports = random.pick(&[4, 32, BookPlan::STEP_REPORTS]);
    let mut plan = BookPlan { step_reports, ..flow::plan(&mut random) };
    let mut funds = seed.is_multiple_of(3).then(|| ledger_flow::Funds::new(seed, &mut plan));
    let mut flow = Flow::new(seed, &plan);
    let mut makers = has_makers(seed).then(|| Makers::new(seed, &mut plan));
    let mut book = Book::new(&plan);
    book.look_ahead_always();
    book.watch(EVENTS);
    let bytes = book.memory_bytes();
    let mut out = Sink::<EVENTS>::new();
    let mut reports = 0;
    for n in 1..=COMMANDS {
        let (command, time) = flow.next();
        let stamp = Stamp { index: Index(n), term: Term(1), time };
        let command = funds.as_mut().map_or(command, |it| it.adapt(command, &flow, &book));
        let command =
            makers.as_mut().map_or(command, |it| it.adapt(command, &mut flow, &book, true));
        let record = LogRecord { stamp, command };
        let ends = random.one_in(2_000).then(|| SessionSlot(random.below(4) as u32));
        let mut change = funds.as_mut().map_or(Vec::new(), |it| it.change(&mut flow, &book));
        let protects = makers.iter_mut().flat_map(Makers::change);
        change.extend(
            protects.filter(|it| book.check_amendment(it, &mut Default::default()).is_ok()),
        );
        let (maker, quotes, mut cancel) =
            match makers.as_mut().and_then(|it| it.call(&mut flow, &book)) {
                Some(QuoteCall::MassQuote(session, quotes)) => (session, quotes, None),
                Some(QuoteCall::Cancel(session, why)) => (session, Vec::new(), Some(why)),
                None => (SessionSlot::NONE, Vec::new(), None),
            };
        let mut quotes = quotes.iter();
        let mut change = change.iter().flat_map(|it| [it, &Amendment::End]);
        let mut progress = StepResult::Done;
        let mut count = allocations(|| {
            book.prefetch(&[record, record]);
            progress = match ends {
                Some(session) => {
                    let why = CancelReason::CancelOnDisconnect;
                    book.cancel_session(stamp, session, why, &mut out)
                }
                None => book.apply(&record, &mut out),
            };
        });
        loop {
            reports += out.reports.len() as u64;
            out.reports.iter().for_each(|report| flow.saw(report));
            funds.iter_mut().for_each(|it| it.saw(&out.reports));
            out.reports.clear();
            out.events.clear();
            if progress == StepResult::Paused {
                count += allocations(|| progress = book.resume(&mut out));
            } else if let Some(next) = change.next() {
                count += allocations(|| progress = book.amend(stamp, next, &mut out));
            } else if let Some(quote) = quotes.next() {
                count += allocations(|| progress = book.quote(stamp, maker, quote, &mut out));
            } else if let Some(why) = cancel.take() {
                count += allocations(|| progress = book.cancel_quotes(stamp, maker, why, &mut out));
            } else {
                break;
            }
        }
        let transfer = funds.as_mut().and_then(|it| it.transfer(&mut flow, &book));
        count += allocations(|| {
            transfer.iter().for_each(|it| _ = book.transfer(it));
            while book.next_changed().is_some() {}
        });
        assert_eq!(count, 0, "seed {seed}, command {n} took memory: {record:?}");
    }
    book.verify();
    assert_eq!(book.status().balances > 4, funds.is_some(), "accounts had funds");
    assert_eq!(book.memory_bytes(), bytes, "the memory is what it was");
    reports
}

fn many(seeds: u64) {
    let mut reports = 0;
    // Market makers take part from seed 90 on.
    for seed in 90..90 + seeds / 2 {
        reports += run::<false>(seed) + run::<true>(seed);
    }
    assert!(reports > seeds * COMMANDS / 2, "something happened");
}

#[test]
fn the_counter_counts() {
    assert_eq!(allocations(|| drop(std::hint::black_box(Vec::<u8>::with_capacity(9)))), 1);
    assert_eq!(allocations(|| ()), 0);
}

/// With GAVEL_LONG set, as in `cargo xtask ci --long`, it runs ten million.
#[test]
fn a_million_commands_take_no_memory() {
    let millions = if std::env::var_os("GAVEL_LONG").is_some() { 10 } else { 1 };
    many(millions * 1_000_000 / COMMANDS);
}
