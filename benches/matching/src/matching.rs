//! Times the order book alone, on the measuring thread, through the calls that the executor makes.
//!
//! Inputs -> outputs: a prepared workload -> thread CPU time, trades, and the final book.
//! Invariants: operations are converted to records before timing starts, and output is read outside
//! the timed part. The caller compares the results of the runs.
//! Limits: one symbol, one session.
//! Not here: sessions and firms (session.rs), wire, journal; the limits that CI enforces.

mod funding;
mod records;
mod session;
mod sinks;
mod steps;

pub use session::run_in_session;
pub use sinks::{Count, Ring, Sink};
pub use steps::{Prepared, Step};

use crate::figures::{Times, mean_ns};
use crate::workload::Tally;
use anyhow::{Result, bail, ensure};
use gavel_book::Book;
use gavel_contract::{
    Amendment, BookPlan, Discard, ForEach, Machine, OrderMachine, StepResult, SymbolSpec,
    VenueMachine,
};
use gavel_types::limits::BURST;
use gavel_types::{
    BandAction, LogRecord, OrderId, Price, Product, Qty, Ranges, Report, ReportBody, SessionSlot,
    SetBands, SetPhase, StpInstruction, SymbolId, TickRow, TickTable, TradingPhase, Width,
};
use records::Maker;
use rustix::time::{ClockId, clock_gettime};
use std::time::Instant;

const SYMBOL: SymbolId = SymbolId(1);
const SESSION: SessionSlot = SessionSlot(0);
/// Operations that are converted to records before each timed interval.
pub const BLOCK: usize = 1_024;

/// Whether the book may prefetch for records before they are applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Expecting {
    /// Offer records for prefetching, as the executor does.
    Always,
    /// Never prefetch.
    Never,
}

/// The options of a run.
#[derive(Clone, Copy, Debug)]
pub struct How {
    /// Refer to orders by their OrderID instead of their ClOrdID.
    pub by_handle: bool,
    pub expecting: Expecting,
    /// Records per prefetch call.
    pub ahead: usize,
    /// Enable every risk limit and self-trade prevention, with values that reject nothing.
    pub checks: bool,
    /// If not 0, the symbol is funded and has fees, and its orders come from so many accounts.
    pub funded: u32,
}

/// The result of a workload, which must be equal for every implementation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ending {
    pub tally: Tally,
    /// The best bid, 0 if there is none.
    pub bid: i64,
    /// The best ask, 0 if there is none.
    pub ask: i64,
    /// The number of live orders.
    pub live: u64,
}

impl std::fmt::Display for Ending {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { tally: Tally { trades, volume, hash }, bid, ask, live } = self;
        write!(
            f,
            "{trades} trades, volume {volume}, hash {hash:016x}, bid {bid}, ask {ask}, {live} live"
        )
    }
}

/// The result of one run.
#[derive(Clone, Copy, Debug)]
pub struct Run {
    /// Thread-CPU time of the timed operations, all together (ns).
    pub cpu_ns: u64,
    pub ending: Ending,
    /// The number of reports, including those of the prefill.
    pub reports: u64,
}

/// A book plan for this workload. `checks` enables self-trade prevention and account tables.
#[must_use]
pub fn plan(prepared: &Prepared, orders_max: u32, checks: bool) -> BookPlan {
    let stp = if checks { StpInstruction::CancelResting } else { StpInstruction::Allow };
    let spec = SymbolSpec {
        symbol: SYMBOL,
        name: "BENCH".to_owned(),
        tick: Price(1),
        lot: Qty(1),
        price_min: Price(1),
        price_max: Price(1 << 40),
        qty_max: Qty(u64::from(u32::MAX)),
        qty_scale: 0,
        stp,
        protection: Price(0),
    };
    let mut plan = BookPlan { symbols: vec![spec], ..BookPlan::for_orders(orders_max) };
    if checks {
        plan.accounts_max = records::accounts(prepared.uid_max());
        plan.positions_max = plan.accounts_max;
    }
    plan
}

/// Runs a workload once, timed.
///
/// # Errors
/// If the book's reports are inconsistent.
pub fn run<S: Sink>(prepared: &Prepared, plan: &BookPlan, how: How, sink: S) -> Result<Run> {
    let mut running = Running::new(plan, how, prepared.uid_max(), sink);
    let (prefill, timed) = prepared.steps.split_at(prepared.prefill);
    running.whole(prefill);
    let cpu_ns = running.whole(timed);
    running.ended(cpu_ns)
}

/// Runs a workload once without the clock, which rustix cannot read under valgrind 3.19.
///
/// # Errors
/// If the book's reports are inconsistent.
pub fn run_untimed(prepared: &Prepared, plan: &BookPlan, how: How, sink: impl Sink) -> Result<Run> {
    let mut running = Running { clock: || 0, ..Running::new(plan, how, prepared.uid_max(), sink) };
    running.whole(&prepared.steps);
    running.ended(0)
}

/// As [`run_untimed`], with a tick table and both ranges. They refuse nothing.
///
/// # Errors
/// If the book's reports are inconsistent.
pub fn run_guarded(prepared: &Prepared, plan: &BookPlan, how: How, sink: impl Sink) -> Result<Run> {
    let mut running = Running { clock: || 0, ..Running::new(plan, how, prepared.uid_max(), sink) };
    let rows = [(0, 1), (1 << 39, 2)].map(|it| TickRow { from: Price(it.0), tick: Price(it.1) });
    let ticks = TickTable::new("bench", &rows).map_err(anyhow::Error::msg)?;
    let definition = plan.symbols[0].definition();
    let product = Product { ticks, ..<_>::default() };
    let request_id = 0;
    let symbol = SYMBOL;
    let reserved = [0; 3];
    let none = Price(0);
    let reference = Price(prepared.ending.bid);
    let phase = TradingPhase::Continuous;
    let high = Price::NULL;
    let action = BandAction::Reject;
    let fixed = Width::of_millionths(100_000);
    for amendment in [
        Amendment::Specify { definition, product, cancels: false },
        Amendment::Phase(SetPhase { request_id, reference, symbol, phase, reserved }),
        Amendment::Bands(
            SetBands { request_id, low: none, high, dynamic: none, symbol, action, reserved },
            Ranges { fixed, dynamic_millionths: 20_000, ..Ranges::default() },
        ),
    ] {
        ensure!(running.machine.check_amendment(&amendment, &mut <_>::default()).is_ok());
        _ = running.machine.amend(running.maker.opening().stamp, &amendment, &mut Discard);
    }
    running.whole(&prepared.steps);
    running.ended(0)
}

/// Runs a workload once, each operation timed by itself (wall time).
///
/// # Errors
/// If the book's reports are inconsistent.
pub fn run_single(prepared: &Prepared, plan: &BookPlan, how: How) -> Result<(Times, Run)> {
    let mut running = Running::new(plan, how, prepared.uid_max(), Count::default());
    let (prefill, timed) = prepared.steps.split_at(prepared.prefill);
    running.whole(prefill);
    let mut times = Times::new();
    for step in timed {
        let record = running.maker.record(step);
        running.prefetch(std::slice::from_ref(&record));
        let began = Instant::now();
        running.machine.apply_whole(&record, &mut running.sink);
        let took = began.elapsed();
        times.record(u64::try_from(took.as_nanos()).unwrap_or(u64::MAX));
    }
    let cpu_ns = 0;
    Ok((times, running.ended(cpu_ns)?))
}

/// The workload as log records.
#[must_use]
pub fn log_of(prepared: &Prepared) -> Vec<LogRecord> {
    let mut maker = Maker::new(false, false);
    prepared.steps.iter().map(|step| maker.record(step)).collect()
}

/// Runs the workload untimed, and stores each order's OrderID in the steps that refer to it.
pub fn learn_handles(prepared: &mut Prepared, plan: &BookPlan) {
    let mut book = Book::new(plan);
    let mut maker = Maker::new(false, false);
    let mut handles = vec![OrderId(0); prepared.ids()];
    book.apply_whole(&maker.opening(), &mut Count::default());
    for step in &mut prepared.steps {
        // An order that has ended keeps its OrderID, which the book must then reject as stale.
        step.order_id = handles[step.id as usize];
        let learn = |report: Report| {
            if let Ok(ReportBody::New(new)) = report.parse() {
                handles[new.order.cl_ord_id.0 as usize] = new.order.order_id;
            }
        };
        book.apply_whole(&maker.record(step), &mut ForEach(learn));
    }
}

/// The cost of one reading of the thread CPU clock, and of the wall clock (ns).
#[must_use]
pub fn clock_costs() -> (f64, f64) {
    const READINGS: u32 = 20_000;
    (mean_ns(READINGS, thread_cpu_ns), mean_ns(READINGS, Instant::now))
}

pub fn thread_cpu_ns() -> u64 {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    time.tv_sec as u64 * 1_000_000_000 + time.tv_nsec as u64
}

struct Running<S, M = Book> {
    machine: M,
    maker: Maker,
    how: How,
    sink: S,
    clock: fn() -> u64,
    records: Vec<LogRecord>,
}

/// The progress within a block of records.
#[derive(Default)]
struct Place {
    /// Records whose execution has begun.
    begun: usize,
    /// Records that were offered for prefetching.
    shown: usize,
    /// True if the last record that was begun is not finished.
    is_paused: bool,
}

impl<S: Sink> Running<S> {
    fn new(plan: &BookPlan, how: How, uid_max: u16, sink: S) -> Self {
        let machine = funding::book(plan, how.funded);
        let maker = Maker::new(how.by_handle, how.checks).among(how.funded);
        let records = Vec::with_capacity(BLOCK);
        let mut running = Self { machine, maker, how, sink, clock: thread_cpu_ns, records };
        let opening = running.maker.opening();
        running.machine.apply_whole(&opening, &mut running.sink);
        if how.checks {
            for limit in running.maker.limits(uid_max) {
                running.machine.apply_whole(&limit, &mut running.sink);
                running.sink.publish();
                running.sink.drain();
            }
        }
        running
    }

    fn ended(self, cpu_ns: u64) -> Result<Run> {
        let live = self.machine.live_orders(SESSION);
        self.ended_with(live, cpu_ns)
    }
}

impl<S: Sink, M: Machine> Running<S, M> {
    /// Applies the steps, and returns the thread CPU time (ns).
    fn whole(&mut self, steps: &[Step]) -> u64 {
        let mut cpu_ns = 0;
        for block in steps.chunks(BLOCK) {
            self.records.clear();
            self.records.extend(block.iter().map(|step| self.maker.record(step)));
            let mut place = Place::default();
            loop {
                let began = (self.clock)();
                let is_done = self.apply_block(&mut place);
                self.sink.publish();
                cpu_ns += (self.clock)() - began;
                self.sink.drain();
                if is_done {
                    break;
                }
            }
        }
        cpu_ns
    }

    /// Applies records of the block until it is done (true) or the sink is to be drained first.
    /// `instructions` counts this function by its name.
    #[inline(never)]
    fn apply_block(&mut self, place: &mut Place) -> bool {
        let Self { machine, sink, records, how, .. } = self;
        let expects = how.expecting == Expecting::Always;
        while place.is_paused {
            if sink.free() < BURST {
                return false;
            }
            place.is_paused = machine.resume(sink) == StepResult::Paused;
        }
        for at in place.begun..records.len() {
            if sink.free() < BURST {
                return false;
            }
            if expects && at >= place.shown {
                place.shown = records.len().min(at + how.ahead);
                machine.prefetch(&records[at..place.shown]);
            }
            place.begun = at + 1;
            let mut progress = machine.apply(&records[at], sink);
            while progress == StepResult::Paused {
                if sink.free() < BURST {
                    place.is_paused = true;
                    return false;
                }
                progress = machine.resume(sink);
            }
        }
        true
    }

    fn prefetch(&self, records: &[LogRecord]) {
        if self.how.expecting == Expecting::Always {
            self.machine.prefetch(records);
        }
    }

    fn ended_with(mut self, live: u32, cpu_ns: u64) -> Result<Run> {
        let tally = self.sink.tally();
        let reports = self.sink.reports();
        let live = live.into();
        let mut answer: Vec<Report> = Vec::new();
        self.machine.apply_whole(&self.maker.best_query(), &mut answer);
        let Some(Ok(ReportBody::MarketData(best))) = answer.last().map(Report::parse) else {
            bail!("the machine did not answer a query");
        };
        let bid = if best.bids > 0 { best.levels[0].price.0 } else { 0 };
        let ask = if best.asks > 0 { best.levels[usize::from(best.bids)].price.0 } else { 0 };
        ensure!(self.sink.is_sound(), "a trade was reported for one of its two orders only");
        Ok(Run { cpu_ns, ending: Ending { tally, bid, ask, live }, reports })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::{Shape, generate};

    fn how(by_handle: bool, expecting: Expecting) -> How {
        How { by_handle, expecting, ahead: 32, checks: false, funded: 0 }
    }

    #[test]
    fn every_way_to_run_a_workload_ends_as_the_textbook_says() {
        for shape in [Shape::Moves, Shape::Sparse] {
            let mut prepared = Prepared::new(&generate(shape, 9, 20_000)).unwrap();
            let plan = plan(&prepared, prepared.orders_max(), false);
            learn_handles(&mut prepared, &plan);
            for by_handle in [false, true] {
                for expecting in [Expecting::Always, Expecting::Never] {
                    let how = how(by_handle, expecting);
                    let counted = run(&prepared, &plan, how, Count::default()).unwrap();
                    assert_eq!(counted.ending, prepared.ending, "{shape:?} {how:?}");
                    // A ring so small that it has to be drained in the middle of blocks.
                    let ring = run(&prepared, &plan, how, Ring::new(128)).unwrap();
                    assert_eq!(ring.ending, prepared.ending, "{shape:?} {how:?}");
                    assert!(ring.reports > prepared.steps.len() as u64);
                }
            }
            let checked = How { checks: true, ..how(false, Expecting::Never) };
            let plan_checked = super::plan(&prepared, prepared.orders_max(), true);
            let run = run(&prepared, &plan_checked, checked, Ring::new(128)).unwrap();
            assert_eq!(run.ending, prepared.ending, "{shape:?}, all checks");
            let single = how(true, Expecting::Always);
            let (times, run) = run_single(&prepared, &plan, single).unwrap();
            assert_eq!((times.count(), run.ending), (20_000, prepared.ending));
        }
    }

    #[test]
    fn a_stale_handle_is_refused() {
        use crate::workload::{Op, OpKind, OpSide, Workload};
        let op = |kind, id, qty, price| Op { kind, side: OpSide::Sell, uid: 1, qty, id, price };
        let ops = vec![
            op(OpKind::Gtc, 1, 10, 100),
            op(OpKind::Cancel, 1, 0, 0),
            // The second order reuses the first one's slot, with a new generation.
            op(OpKind::Gtc, 2, 10, 101),
            op(OpKind::Cancel, 1, 0, 0),
            op(OpKind::Move, 1, 0, 99),
            op(OpKind::Reduce, 1, 3, 0),
            op(OpKind::Cancel, 3, 0, 0),
        ];
        let mut prepared = Prepared::new(&Workload { prefill: 0, ops }).unwrap();
        let plan = plan(&prepared, prepared.orders_max(), false);
        learn_handles(&mut prepared, &plan);
        assert_ne!(prepared.steps[1].order_id.0, 0);
        assert_eq!(prepared.steps[3].order_id, prepared.steps[1].order_id);
        for by_handle in [false, true] {
            let how = how(by_handle, Expecting::Never);
            let run = run(&prepared, &plan, how, Count::default()).unwrap();
            assert_eq!(run.ending, prepared.ending);
            assert_eq!((run.ending.ask, run.ending.live), (101, 1));
        }
    }
}
