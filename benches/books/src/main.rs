//! Runs W1, W2 and W3 through Gavel's book and through geseq/cpp-orderbook, in turns.
//!
//! Inputs -> outputs: the program built from geseq.cpp, a number of rounds -> ratios of medians.
//! Invariants: both books get the same operations, and every run ends with the textbook's trades.
//! Not here: building the peer (compare.py).
#![forbid(unsafe_code)]

use anyhow::{Context, Result, bail, ensure};
use gavel_io::{cpu, hot_alloc::HotGuard};
use gavel_matching::figures::median;
use gavel_matching::matching::{self, Count, Expecting, How, Prepared, Ring, Sink};
use gavel_matching::workload::{Op, OpKind, Shape, TextBook, Workload, generate};
use std::path::Path;
use std::process::Command;

#[global_allocator]
static ALLOCATOR: HotGuard = HotGuard;

/// As in geseq.cpp.
const RING_SLOTS: usize = 4_096;
/// Puts the peer's heap on huge pages, as gaveld's allocator does with Gavel's arrays.
const HUGE_PAGES: &str = "glibc.malloc.hugetlb=1";

fn main() -> Result<()> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let [peer, rounds, names @ ..] = &args[..] else {
        bail!("usage: gavel-books PEER ROUNDS WORKLOAD...");
    };
    // The peer's process inherits the CPU.
    cpu::pin_current(*cpu::allowed_cpus().last().context("no CPU is allowed")?)?;
    println!("ns of CPU time an operation, median of {rounds} rounds (least..most); trades equal");
    println!("{:<36}{:>22}{:>22}{:>16}", "", "Gavel", "geseq", "Gavel / geseq");
    names.iter().try_for_each(|name| compare(name, Path::new(peer), rounds.parse()?))
}

fn compare(name: &str, peer: &Path, rounds: usize) -> Result<()> {
    let shape: Shape = name.parse().ok().with_context(|| format!("{name} is not a workload"))?;
    let file = peer.with_file_name(format!("{name}.bin"));
    let workload = portable(generate(shape, shape.seed(), shape.operations()));
    workload.save(&file)?;
    let prepared = Prepared::new(&workload)?;
    let geseq = |sink, tunables| run_peer(peer, &file, &prepared, sink, tunables);
    let mut times = [const { Vec::new() }; 5];
    for _ in 0..rounds {
        times[0].push(run_gavel(&prepared, Count::default())?);
        times[1].push(geseq("counter", "")?);
        times[2].push(run_gavel(&prepared, Ring::new(RING_SLOTS))?);
        times[3].push(geseq("reports", "")?);
        times[4].push(geseq("counter", HUGE_PAGES)?);
    }
    std::fs::remove_file(&file)?;
    let figures = times.map(|mut runs| {
        runs.sort_by(f64::total_cmp);
        let middle = median(&mut runs);
        (middle, format!("{middle:.1} ({:.1}..{:.1})", runs[0], runs[rounds - 1]))
    });
    for (what, ours, theirs) in [
        ("trade counter", &figures[0], &figures[1]),
        ("full reports", &figures[2], &figures[3]),
        ("counter, geseq on huge pages", &figures[0], &figures[4]),
    ] {
        println!("{name:<4}{what:<32}{:>22}{:>22}{:>16.2}", ours.1, theirs.1, ours.0 / theirs.0);
    }
    Ok(())
}

/// The peer can only cancel and add. So every amendment states side, price and open quantity, and
/// a reduction loses its place in both books.
fn portable(mut workload: Workload) -> Workload {
    let mut book = TextBook::default();
    for op in &mut workload.ops {
        if let Some(order) = book.find(op.id) {
            let (kind, side, open) = (OpKind::Modify, order.side, order.open as u32);
            *op = match op.kind {
                OpKind::Reduce if op.qty >= open => Op { kind: OpKind::Cancel, ..*op },
                OpKind::Reduce => Op { kind, side, qty: open - op.qty, price: order.price, ..*op },
                OpKind::Move => Op { kind, side, qty: open, ..*op },
                _ => Op { side, ..*op },
            };
        }
        book.apply(op);
    }
    workload
}

fn run_gavel(prepared: &Prepared, sink: impl Sink) -> Result<f64> {
    let how = How { by_handle: false, expecting: Expecting::Always, ahead: 32, checks: false };
    let plan = matching::plan(prepared, prepared.orders_max(), how.checks);
    let run = matching::run(prepared, &plan, how, sink)?;
    ensure!(run.ending == prepared.ending, "Gavel: {}; textbook: {}", run.ending, prepared.ending);
    Ok(run.cpu_ns as f64 / prepared.timed() as f64)
}

fn run_peer(
    peer: &Path,
    file: &Path,
    prepared: &Prepared,
    sink: &str,
    tunables: &str,
) -> Result<f64> {
    let mut command = Command::new(peer);
    command.arg(file).arg(sink).arg(prepared.orders_max().to_string());
    let output = command.env("GLIBC_TUNABLES", tunables).output().context("starting the peer")?;
    ensure!(output.status.success(), "{}: {}", peer.display(), output.status);
    let line = String::from_utf8(output.stdout)?;
    let (cpu_ns, traded) = line.trim().split_once(' ').context("the peer printed no result")?;
    let tally = prepared.ending.tally;
    let expected = format!("{} {} {:016x}", tally.trades, tally.volume, tally.hash);
    ensure!(traded == expected, "trades, volume, hash of geseq: {traded}; textbook: {expected}");
    Ok(cpu_ns.parse::<f64>()? / prepared.timed() as f64)
}
