//! `book-workload`: writes a workload for `book`.
//!
//! Inputs -> outputs: a name, a seed -> a file in the format that `book` reads; the same bytes on
//! every machine.
#![forbid(unsafe_code)]

use anyhow::Result;
use clap::Parser;
use gavel_benches::workload::{OpSide, Shape, TextBook, generate};
use std::path::PathBuf;
use std::process::ExitCode;

/// Writes a workload.
#[derive(Debug, Parser)]
#[command(name = "book-workload")]
struct Args {
    /// `w1` (mostly changes of price), `sparse` (levels far apart, and a middle that swings), `w2`
    /// (10,000 live orders) or `w3` (a million).
    name: Shape,
    /// The file to write.
    out: PathBuf,
    /// Another seed makes another workload of the same shape.
    #[arg(long)]
    seed: Option<u64>,
    /// Operations after the book is filled.
    #[arg(long)]
    operations: Option<usize>,
}

fn main() -> ExitCode {
    gavel_benches::node::exit_status("book-workload", write(&Args::parse()).map(|()| true))
}

fn write(args: &Args) -> Result<()> {
    let operations = args.operations.unwrap_or(args.name.operations());
    let made = generate(args.name, args.seed.unwrap_or(args.name.seed()), operations);
    made.save(&args.out)?;
    let mut book = TextBook::default();
    made.ops.iter().for_each(|op| book.apply(op));
    let tally = book.tally();
    println!(
        "{}: {operations} operations after {}; at the end {} orders on {} levels, {} trades, \
         volume {}, hash {:016x}, bid {}, ask {}",
        args.out.display(),
        made.prefill,
        book.len(),
        book.levels(),
        tally.trades,
        tally.volume,
        tally.hash,
        book.best(OpSide::Buy),
        book.best(OpSide::Sell),
    );
    Ok(())
}
