//! Times Gavel's order book and published ones (*peers*), on gavel-matching's workloads W1 to W3.
//!
//! Inputs -> outputs: a number of operations and of rounds -> a table of nanoseconds an operation;
//! exit status 1 if a book's trades differ from those of the naive [`TextBook`].
//! Invariants: one thread and one allocator; the books take turns within each round; operations are
//! converted before the clock starts; every trade is counted and hashed.
//! Limits: one symbol. Some peers cannot change an order, so all peers get a cancel and a new one.
//! To keep the trades equal, an order whose quantity is reduced loses its priority in Gavel too.
//! Not here: reports, sessions and the log (the workspace's benches).
#![forbid(unsafe_code)]

mod peers;

use anyhow::{Context, Result, ensure};
use gavel_matching::figures::median;
use gavel_matching::matching::{self, Count, Expecting, How, Prepared, thread_cpu_ns};
use gavel_matching::workload::{Op, OpKind, Shape, Tally, TextBook, Workload, generate};
use peers::{Lobster, Matchcore, OrderbookRs, Peer};

const USAGE: &str = "usage: gavel-peer-books [OPERATIONS [ROUNDS]]";
const NAMES: [&str; 4] = ["Gavel", "matchcore", "lobster", "orderbook-rs"];

/// A workload in the form that each book takes.
struct Converted {
    gavel: Prepared,
    /// The workload for the published books, which has only new orders and cancels.
    peers: Workload,
    /// As `peers`, but an order that trades is split into the part that trades and the part that
    /// rests. matchcore 0.4.0 ignores the limit price of an order once it crosses the book.
    split: Workload,
}

fn main() -> Result<()> {
    let mut numbers = std::env::args().skip(1).map(|word| word.parse::<usize>().context(USAGE));
    let operations = numbers.next().transpose()?.unwrap_or(300_000);
    let rounds = numbers.next().transpose()?.unwrap_or(3);
    ensure!(rounds > 0 && numbers.next().is_none(), USAGE);
    println!("ns of thread CPU time an operation: median of {rounds} rounds of {operations}");
    println!("    {}{:>10}  hash", NAMES.map(|name| format!("{name:>14}")).concat(), "trades");
    for name in ["w1", "w2", "w3"] {
        let shape: Shape = name.parse().ok().context("a known workload")?;
        let work = convert(&generate(shape, shape.seed(), operations))?;
        let (expected, mut times) = (work.gavel.ending.tally, NAMES.map(|_| Vec::new()));
        for _ in 0..rounds {
            let runs = [
                run_gavel(&work.gavel)?,
                run::<Matchcore>(&work.split),
                run::<Lobster>(&work.peers),
                run::<OrderbookRs>(&work.peers),
            ];
            for ((book, times), (cpu_ns, tally)) in NAMES.iter().zip(&mut times).zip(runs) {
                ensure!(tally == expected, "{book} on {name}: {tally:?}, expected {expected:?}");
                times.push(cpu_ns as f64 / work.gavel.timed() as f64);
            }
        }
        let medians = times.map(|mut times| format!("{:>14.0}", median(&mut times))).concat();
        println!("{name:<4}{medians}{:>10}  {:016x}", expected.trades, expected.hash);
    }
    Ok(())
}

/// Turns reductions into modifications, and for the peers every modification into a cancel and a
/// new order. The changed priorities let some orders trade earlier; later operations on those
/// orders are left out.
fn convert(workload: &Workload) -> Result<Converted> {
    let (mut gavel, mut peers) = (Workload::default(), Workload::default());
    let mut book = TextBook::default();
    for (number, &op) in workload.ops.iter().enumerate() {
        if number == workload.prefill {
            (gavel.prefill, peers.prefill) = (gavel.ops.len(), peers.ops.len());
        }
        let op = match (op.kind, book.find(op.id)) {
            (OpKind::Gtc | OpKind::Ioc, None) => op,
            (OpKind::Gtc | OpKind::Ioc, Some(_)) | (_, None) => continue,
            (kind, Some(old)) => {
                let open = u32::try_from(old.open)?;
                let (price, qty) = match kind {
                    OpKind::Move => (op.price, open),
                    OpKind::Modify => (op.price, op.qty),
                    OpKind::Reduce => (old.price, open.saturating_sub(op.qty)),
                    _ => (old.price, 0),
                };
                let kind = if qty == 0 { OpKind::Cancel } else { OpKind::Modify };
                Op { kind, side: old.side, price, qty, ..op }
            }
        };
        book.apply(&op);
        gavel.ops.push(op);
        match op.kind {
            OpKind::Modify => {
                peers.ops.extend([OpKind::Cancel, OpKind::Gtc].map(|kind| Op { kind, ..op }));
            }
            _ => peers.ops.push(op),
        }
    }
    Ok(Converted { gavel: Prepared::new(&gavel)?, split: split(&peers), peers })
}

fn split(workload: &Workload) -> Workload {
    let (mut split, mut book) = (Workload::default(), TextBook::default());
    for (number, op) in workload.ops.iter().enumerate() {
        if number == workload.prefill {
            split.prefill = split.ops.len();
        }
        let before = book.tally().volume;
        book.apply(op);
        let traded = (book.tally().volume - before) as u32;
        if traded > 0 {
            split.ops.push(Op { kind: OpKind::Ioc, qty: traded, ..*op });
        }
        if traded == 0 || op.kind == OpKind::Gtc && traded < op.qty {
            split.ops.push(Op { qty: op.qty - traded, ..*op });
        }
    }
    split
}

/// Returns the thread CPU time of the timed operations (ns), and all trades.
fn run_gavel(prepared: &Prepared) -> Result<(u64, Tally)> {
    let plan = matching::plan(prepared, prepared.orders_max(), false);
    let how =
        How { by_handle: false, expecting: Expecting::Always, ahead: 32, checks: false, funded: 0 };
    let run = matching::run(prepared, &plan, how, Count::default())?;
    Ok((run.cpu_ns, run.ending.tally))
}

/// As [`run_gavel`], for a peer.
fn run<P: Peer>(workload: &Workload) -> (u64, Tally) {
    let (mut book, mut tally) = (P::new(&workload.ops), Tally::default());
    let mut apply = |op: &Op| match op.kind {
        OpKind::Cancel => book.cancel(op.id),
        _ => book.enter(op, &mut tally),
    };
    let (prefill, timed) = workload.ops.split_at(workload.prefill);
    prefill.iter().for_each(&mut apply);
    let began = thread_cpu_ns();
    timed.iter().for_each(apply);
    (thread_cpu_ns() - began, tally)
}
