//! `gavel data journal diff`: the first record in which two logs differ.
//!
//! Inputs -> outputs: two directories -> the range compared, and the first difference.
//! Invariants: records are compared, not blocks, which differ from node to node. A log that is only
//! shorter does not differ.
//! Limits: [`RECORDS_AHEAD_MAX`]; only what both logs still hold.

use crate::data_verbs::words;
use crate::outcome::Outcome;
use crate::progress;
use anyhow::{Result, ensure};
use gavel_history::log::StoredLog;
use gavel_journal::LogPoint;
use gavel_types::{Index, LogRecord};
use serde_json::json;
use std::path::PathBuf;

/// How far the reader of one log may be ahead of the other.
const RECORDS_AHEAD_MAX: usize = 4_096;

/// Options of `gavel data journal diff`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct DiffArgs {
    /// A data directory, or a copy.
    a: PathBuf,
    /// The data directory to compare it with.
    b: PathBuf,
    /// Print one line of JSON.
    #[arg(long)]
    pub(super) json: bool,
}

struct Comparison {
    /// The index of each log's first record; `lasts` has the last.
    firsts: [Index; 2],
    lasts: [Index; 2],
    difference: Option<[LogRecord; 2]>,
}

/// Runs the verb.
pub(super) fn run(args: &DiffArgs) -> Result<Outcome> {
    let logs = [StoredLog::open(&args.a)?, StoredLog::open(&args.b)?];
    let Comparison { firsts, lasts, difference } =
        progress::during("comparing", || compare(&logs))?;
    let from = firsts[0].max(firsts[1]);
    let to = lasts[0].min(lasts[1]);
    let [a, b] = [(0, &args.a), (1, &args.b)].map(|(at, dir)| {
        format!("{} holds records {} to {}", dir.display(), firsts[at], lasts[at])
    });
    ensure!(from <= to, "the logs have no record in common: {a}, {b}");
    if args.json {
        let [a, b] = [0, 1].map(|at| json!({ "first": firsts[at].0, "last": lasts[at].0 }));
        let first = difference.map(|[a, b]| {
            json!({ "index": a.stamp.index.0, "a": words::fields(&a), "b": words::fields(&b) })
        });
        let found = json!({
            "equal": first.is_none(), "from": from.0, "to": to.0, "a": a, "b": b,
            "difference": first,
        });
        println!("{found}");
    } else {
        println!("a: {a}\nb: {b}");
        match &difference {
            None => println!("records {from} to {to} are equal"),
            Some([a, b]) => {
                println!("the first difference is in record {}:", a.stamp.index);
                println!("a: {}\nb: {}", words::line(a), words::line(b));
            }
        }
    }
    Ok(Outcome::success_if(difference.is_none()))
}

fn compare([a, b]: &[StoredLog; 2]) -> Result<Comparison> {
    let starts: [LogPoint; 2] = [a.oldest_start()?, b.oldest_start()?];
    let firsts = starts.map(|start| start.last.index.next());
    let is_shared = |record: &LogRecord| record.stamp.index >= firsts[0].max(firsts[1]);
    let (sender, of_b) = std::sync::mpsc::sync_channel(RECORDS_AHEAD_MAX);
    std::thread::scope(|scope| {
        // A send fails once the comparison is over; the log is still read to its end.
        let reader =
            scope.spawn(move || b.read(&starts[1], &mut |record| _ = sender.send(*record)));
        let mut of_b = of_b.into_iter().filter(is_shared);
        let mut difference = None;
        let end_a = a.read(&starts[0], &mut |record| {
            if difference.is_none() && is_shared(record) {
                difference = of_b.next().filter(|other| other != record).map(|b| [*record, b]);
            }
        });
        drop(of_b);
        let end_b = reader.join().expect("reading a log does not panic");
        Ok(Comparison { firsts, lasts: [end_a?.last.index, end_b?.last.index], difference })
    })
}
