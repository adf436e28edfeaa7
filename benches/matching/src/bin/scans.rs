//! `scans`: times the requests that scan many price levels or ended orders, and the SIMD search
//! among the 16-bit hashes (tags) of order ids, with each instruction set of this CPU.
//!
//! The book has [`LEVELS`] adjacent levels a side, each with [`ORDERS_PER_LEVEL`] orders, and stays
//! in the cache. Market data events are on. Times are wall time, the median of [`ROUNDS`] rounds.
#![forbid(unsafe_code)]

use gavel_book::{Book, ENDED_MAX};
use gavel_contract::{FeedSource, Machine, Outbox};
use gavel_matching::figures::{mean_ns, median};
use gavel_matching::matching::{Prepared, log_of, plan};
use gavel_matching::workload::{Op, OpKind, OpSide, Workload};
use gavel_simd::Isa;
use gavel_types::{
    Body, Command, Event, LogRecord, MarketDataQuery, MdReqId, NewOrder, Price, Report, ReportKind,
    SeqNo, SessionSlot, SetPhase, SymbolId, TimeInForce, TradingPhase,
};
use std::hint::black_box;

const LEVELS: i64 = 100;
const ORDERS_PER_LEVEL: i64 = 10;
/// The price between the bids and the asks (ticks).
const MIDDLE: i64 = 10_000;
const ROUNDS: usize = 21;
/// How often a request is repeated in one round.
const REPEATS: u32 = 1_000;
const SESSION: SessionSlot = SessionSlot(0);
const SYMBOL: SymbolId = SymbolId(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Case {
    /// A fill-or-kill order that is larger than the whole side.
    FillOrKill,
    /// A query of this many levels a side.
    Depth(u8),
    /// An order and its cancel in a call phase in which all levels cross. After each of the two the
    /// indicative price is computed, as for the feed.
    Auction,
    /// A cancel of an unknown order, which searches all ended orders kept for the session.
    UnknownCancel,
}

const CASES: [Case; 5] =
    [Case::FillOrKill, Case::Depth(64), Case::Depth(1), Case::Auction, Case::UnknownCancel];

fn main() -> anyhow::Result<()> {
    for case in CASES {
        let mut bench = Bench::new(case)?;
        println!("{:<24} {:>8.1} ns", format!("{case:?}"), time(|| bench.apply()));
    }
    let tags = [0; ENDED_MAX];
    let scalar = time(|| black_box(&tags).iter().rposition(|tag| *tag == 1));
    println!("{:<24} {scalar:>8.1} ns", format!("{ENDED_MAX} tags, scalar"));
    for isa in Isa::supported() {
        let vector = time(|| isa.rposition(black_box(&tags), 1));
        println!("{:<24} {vector:>8.1} ns", format!("{ENDED_MAX} tags, {}", isa.name()));
    }
    Ok(())
}

/// The median time of one call (ns).
fn time<T>(mut work: impl FnMut() -> T) -> f64 {
    median(&mut [(); ROUNDS].map(|()| mean_ns(REPEATS, &mut work)))
}

/// A filled book, and the records to time. They leave the book as it was, so they can be repeated.
struct Bench {
    book: Book,
    records: Vec<LogRecord>,
    /// The kind of the last report that the records must give.
    answer: ReportKind,
}

impl Bench {
    fn new(case: Case) -> anyhow::Result<Self> {
        let op = |kind, side, id, qty, price| Op { kind, side, uid: 1, qty, id, price };
        let mut ops = Vec::new();
        let shift = if case == Case::Auction { LEVELS / 2 } else { 0 };
        for number in 0..LEVELS * ORDERS_PER_LEVEL {
            let away = 1 + number % LEVELS;
            let id = ops.len() as u64;
            ops.push(op(OpKind::Gtc, OpSide::Buy, id + 1, 10, MIDDLE - away + shift));
            ops.push(op(OpKind::Gtc, OpSide::Sell, id + 2, 10, MIDDLE + away - shift));
        }
        let unused = ops.len() as u64 + 1;
        let add = |id| op(OpKind::Gtc, OpSide::Buy, id, 10, MIDDLE - 1);
        let cancel = |id| op(OpKind::Cancel, OpSide::Buy, id, 0, 0);
        ops.extend((1..=ENDED_MAX as u64).flat_map(|n| [add(unused + n), cancel(unused + n)]));
        let prefill = ops.len();
        let sweep = op(OpKind::Ioc, OpSide::Buy, unused, u32::MAX, MIDDLE + LEVELS);
        let (timed, answer) = match case {
            Case::FillOrKill => (vec![sweep], ReportKind::Rejected),
            Case::Depth(_) => (vec![cancel(unused)], ReportKind::MarketData),
            Case::Auction => (vec![add(unused), cancel(unused)], ReportKind::Canceled),
            Case::UnknownCancel => (vec![cancel(unused)], ReportKind::CancelReject),
        };
        ops.extend(timed);
        let prepared = Prepared::new(&Workload { prefill, ops })?;
        let mut book = Book::new(&plan(&prepared, prepared.orders_max(), false));
        let mut filling = log_of(&prepared);
        let mut records = filling.split_off(prefill);
        records[0].command = case.adapt(&records[0].command);
        filling.insert(0, LogRecord { command: case.opening(), ..filling[0] });
        filling.iter().for_each(|record| book.apply_whole(record, &mut LastKind(0)));
        Ok(Self { book, records, answer })
    }

    fn apply(&mut self) {
        let mut last = LastKind(0);
        for record in &self.records {
            self.book.apply_whole(record, &mut last);
            if self.answer == ReportKind::Canceled {
                black_box(self.book.indicative(SYMBOL, true));
            }
        }
        assert_eq!(last.0, self.answer.code(), "the book answers as the case expects");
    }
}

impl Case {
    /// The command that sets the symbol's phase.
    fn opening(self) -> Command {
        let phase = match self {
            Self::Auction => TradingPhase::OpeningAuction,
            _ => TradingPhase::Continuous,
        };
        let reference = Price::NULL;
        let reserved = [0; 3];
        let body = SetPhase { request_id: 1, reference, symbol: SYMBOL, phase, reserved };
        Command::set_phase(SESSION, SeqNo(0), &body)
    }

    /// Turns `command` into this case's request, if that is one that a [`Workload`] cannot hold.
    fn adapt(self, command: &Command) -> Command {
        match (self, command.parse()) {
            (Self::FillOrKill, Ok(Body::NewOrder(order))) => {
                let order = NewOrder { time_in_force: TimeInForce::Fok, ..*order };
                Command::new_order(SESSION, SeqNo(0), &order)
            }
            (Self::Depth(depth), _) => {
                let md_req_id = MdReqId(1);
                let reserved = [0; 3];
                let query = MarketDataQuery { md_req_id, symbol: SYMBOL, depth, reserved };
                Command::market_data(SESSION, SeqNo(0), &query)
            }
            _ => *command,
        }
    }
}

/// An outbox that keeps only the kind of the last report.
struct LastKind(u8);

impl Outbox for LastKind {
    const IS_HOT: bool = true;
    const KEEPS_EVENTS: bool = true;

    fn free(&self) -> usize {
        usize::MAX
    }

    fn push(&mut self, report: Report) {
        self.0 = black_box(report).kind;
    }

    fn event(&mut self, event: &Event) {
        black_box(event);
    }
}
