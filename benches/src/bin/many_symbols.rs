//! `many_symbols`: the memory and time that a book with very many symbols takes.
//!
//! Orders are entered at random over all symbols, most of them near their symbol's mid price. Then
//! a quarter as many are cancelled and replaced by new ones. The output gives reserved memory,
//! resident memory, and the time per operation.
#![forbid(unsafe_code)]

use anyhow::{Context, Result, ensure};
use clap::Parser;
use gavel_book::Book;
use gavel_contract::{BookPlan, Machine, Outbox, StepResult, SymbolSpec};
use gavel_types::Random;
use gavel_types::{
    CancelOrder, ClOrdId, Command, Index, LogRecord, Nanos, NewOrder, OrderId, Price, Qty, Report,
    ReportKind, SeqNo, SessionSlot, Side, Stamp, StpInstruction, SymbolId, Term, TimeInForce,
};
use std::time::Instant;

/// Records per prefetch call.
const BLOCK: usize = 32;

/// Measures a venue of very many symbols.
#[derive(Debug, Parser)]
#[command(name = "many_symbols")]
struct Args {
    /// Symbols.
    #[arg(long, default_value_t = 100_000)]
    symbols: u32,
    /// Live orders.
    #[arg(long, default_value_t = 4_000_000)]
    orders: u32,
    /// The limit of price pages (64 prices each).
    #[arg(long, default_value_t = 1_500_000)]
    pages: u32,
}

fn plan(args: &Args) -> BookPlan {
    let symbol = |n: u32| SymbolSpec {
        symbol: SymbolId(n),
        name: format!("SYM{n}"),
        tick: Price(1_000),
        lot: Qty(1),
        price_min: Price(1_000),
        price_max: Price(1_000_000_000_000),
        qty_max: Qty(1_000_000),
        qty_scale: 0,
        stp: StpInstruction::Allow,
        protection: Price(0),
    };
    BookPlan {
        symbols: (1..=args.symbols).map(symbol).collect(),
        symbols_max: args.symbols,
        pages_max: args.pages,
        ..BookPlan::for_orders(args.orders)
    }
}

/// A random order that does not trade: bids are below the symbol's mid price, asks above.
fn order(name: u64, symbols: u32, random: &mut Random) -> NewOrder {
    let symbol = 1 + random.below(symbols.into()) as u32;
    let middle = 10_000 + i64::from(symbol) * 7 % 500_000;
    // One order in ten is far from the mid price.
    let reach = if random.below(10) == 0 { 5_000 } else { 100 };
    let away = 1 + random.below(reach) as i64;
    let (side, ticks) =
        if random.below(2) == 0 { (Side::Buy, middle - away) } else { (Side::Sell, middle + away) };
    NewOrder {
        time_in_force: TimeInForce::Gtc,
        ..NewOrder::limit(
            ClOrdId(name),
            SymbolId(symbol),
            side,
            Qty(1 + random.below(100)),
            Price(ticks * 1_000),
        )
    }
}

fn cancel(order: &NewOrder) -> CancelOrder {
    CancelOrder {
        cl_ord_id: order.cl_ord_id,
        orig_cl_ord_id: order.cl_ord_id,
        order_id: OrderId(0),
        symbol: order.symbol,
        side: order.side,
        reserved: [0; 3],
    }
}

/// Bytes of this process that are in memory.
fn resident() -> Result<u64> {
    let status = std::fs::read_to_string("/proc/self/status").context("/proc/self/status")?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    let kib = line.and_then(|line| line.split_whitespace().next()).context("VmRSS")?;
    Ok(kib.parse::<u64>()? * 1_024)
}

struct Venue {
    book: Book,
    accepted: u64,
    index: u64,
    waiting: Vec<LogRecord>,
}

impl Venue {
    /// Applies records in prefetched blocks, as a busy executor does.
    fn apply(&mut self, command: Command) {
        self.index += 1;
        let index = Index(self.index);
        let time = Nanos(self.index);
        self.waiting.push(LogRecord { stamp: Stamp { index, term: Term(1), time }, command });
        if self.waiting.len() == BLOCK {
            self.apply_all();
        }
    }

    fn apply_all(&mut self) {
        self.book.prefetch(&self.waiting);
        let mut out = CountAccepted(&mut self.accepted);
        for record in self.waiting.drain(..) {
            let progress = self.book.apply(&record, &mut out);
            assert!(progress == StepResult::Done, "there is room");
        }
    }
}

/// Counts the accepted orders, and tolerates no rejected one.
struct CountAccepted<'a>(&'a mut u64);

impl Outbox for CountAccepted<'_> {
    const IS_HOT: bool = true;

    fn free(&self) -> usize {
        usize::MAX
    }

    fn push(&mut self, report: Report) {
        *self.0 += u64::from(report.kind == ReportKind::New.code());
        assert!(report.kind != ReportKind::Rejected.code(), "{report:?}");
    }
}

fn main() -> Result<()> {
    let args = Args::parse();
    let plan = plan(&args);
    let before = resident()?;
    let mut venue = Venue { book: Book::new(&plan), accepted: 0, index: 0, waiting: Vec::new() };
    let made = resident()?;
    let mut random = Random::new(7);
    let count = u64::from(args.orders);
    let mut live: Vec<NewOrder> = Vec::with_capacity(args.orders as usize);
    let started = Instant::now();
    for name in 1..=count {
        let order = order(name, args.symbols, &mut random);
        venue.apply(Command::new_order(SessionSlot(0), SeqNo(name), &order));
        live.push(order);
    }
    venue.apply_all();
    let entered = started.elapsed();
    ensure!(venue.accepted == count, "every order was accepted");
    let listed = (live.capacity() * size_of::<NewOrder>()) as u64;
    let full = resident()?.saturating_sub(listed);
    let started = Instant::now();
    for name in count + 1..=count + count / 4 {
        let at = random.below(count) as usize;
        venue.apply(Command::cancel(SessionSlot(0), SeqNo(name), &cancel(&live[at])));
        live[at] = order(name, args.symbols, &mut random);
        venue.apply(Command::new_order(SessionSlot(0), SeqNo(name), &live[at]));
    }
    venue.apply_all();
    let turned = started.elapsed();
    let mib = |bytes: u64| bytes as f64 / f64::from(1 << 20);
    let each = |time: std::time::Duration, n: u64| time.as_nanos() as f64 / n as f64;
    println!("{} symbols, {count} live orders", args.symbols);
    println!("reserved by the book          {:>8.0} MiB", mib(venue.book.memory_bytes() as u64));
    println!("resident once it was made     {:>8.0} MiB", mib(made.saturating_sub(before)));
    println!("resident with every order live{:>8.0} MiB", mib(full.saturating_sub(before)));
    println!("that is, an order             {:>8.0} bytes", (full - before) as f64 / count as f64);
    println!("entering one                  {:>8.0} ns", each(entered, count));
    println!("cancelling and entering one   {:>8.0} ns", each(turned, count / 2));
    Ok(())
}
