//! `gavel data trace`: the life of an order.
//!
//! Inputs -> outputs: an OrderID or a ClOrdID, a data directory -> the order's reports, each with
//! the record that caused it. Where the log is gone, the stored reports stand in, without records.
//! Invariants: the answer says which records were searched.
//! Limits: [`STEPS_MAX`].

use super::{Source, words};
use crate::execution::Execution;
use crate::outcome::Outcome;
use crate::progress;
use anyhow::{Result, anyhow};
use gavel_contract::{FileName, FileStore};
use gavel_io::codec::Zstd;
use gavel_io::files::DataFiles;
use gavel_pipeline::{scan_reports, snapshot};
use gavel_types::{Index, LogRecord, OrderId, SessionSlot, Stamp};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// Most steps that are shown.
const STEPS_MAX: usize = 100_000;

/// Options of `gavel data trace`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct TraceArgs {
    /// The OrderID (tag 37) of the order's execution reports.
    #[arg(value_parser = clap::value_parser!(u64).range(1..))]
    order_id: u64,
    #[command(flatten)]
    pub(crate) source: Source,
    /// The number is a ClOrdID (tag 11): follow every order that had this id, rejected ones too.
    #[arg(long)]
    cl_ord_id: bool,
    /// Only orders of this session, by its number in the log.
    #[arg(long, value_name = "SLOT")]
    session: Option<u32>,
}

struct Step {
    stamp: Stamp,
    session: SessionSlot,
    execution: Execution,
    cause: Option<LogRecord>,
}

struct Search<'a> {
    args: &'a TraceArgs,
    /// A replace changes an order's ClOrdID, so matches are followed by OrderID.
    followed: BTreeSet<OrderId>,
    steps: Vec<Step>,
    omitted: u64,
    /// The oldest record that was searched.
    from: Index,
}

/// Runs the verb.
pub(crate) fn run(args: &TraceArgs) -> Result<Outcome> {
    let (log, settings) = args.source.open()?;
    let (mut search, to) = progress::during("searching", || -> Result<_> {
        let start = log.oldest_start()?;
        let from = start.last.index.next();
        let mut search =
            Search { args, followed: BTreeSet::new(), steps: vec![], omitted: 0, from };
        search.stored_reports(start.last.index)?;
        let end = log.replay(&settings, (&start, None), &mut |record, report| {
            search.take(report.stamp, report.session, Execution::of_report(report), Some(record));
        })?;
        Ok((search, end.last.index))
    })?;
    search.steps.sort_by_key(|step| (step.session, step.execution.order_id, step.stamp.index));
    let Search { steps, from, omitted, .. } = search;
    if args.source.json {
        let steps: Vec<Value> = steps.iter().map(Step::json).collect();
        println!("{}", json!({ "from": from.0, "to": to.0, "steps": steps, "omitted": omitted }));
    } else if steps.is_empty() {
        let (tag, hint) = match args.cl_ord_id {
            true => ("ClOrdID", ""),
            false => ("OrderID", "; for the client's own id add --cl-ord-id"),
        };
        println!("no report for {tag} {} in records {from} to {to}{hint}", args.order_id);
    } else {
        let order = |step: &Step| (step.session, step.execution.order_id);
        steps.chunk_by(|a, b| order(a) == order(b)).for_each(print_order);
        println!("searched records {from} to {to}");
        if omitted > 0 {
            println!("{omitted} more steps are not shown: narrow the search with --session");
        }
    }
    Ok(Outcome::agrees_if(!steps.is_empty()))
}

impl Search<'_> {
    /// Searches the reports that were stored up to a snapshot.
    fn stored_reports(&mut self, snapshot: Index) -> Result<()> {
        if snapshot == Index(0) {
            return Ok(());
        }
        let (mut files, mut codec) = (DataFiles::new(self.args.source.dir()?, 0), Zstd::new()?);
        let header = snapshot::header(&mut files, snapshot).map_err(|why| anyhow!("{why}"))?;
        let numbers = files.list()?.into_iter().filter_map(|file| match file.name {
            FileName::Reports(number) if number <= header.reports_file => Some(number),
            _ => None,
        });
        for number in numbers.collect::<BTreeSet<u64>>() {
            let scanned = scan_reports(&mut files, &mut codec, number, &mut |session, report| {
                self.from = self.from.min(report.stamp.index);
                self.take(report.stamp, session, Execution::of(&report.body), None);
            });
            if scanned.is_none() {
                eprintln!("gavel: report file {number} is damaged or gone: steps may be missing");
            }
        }
        Ok(())
    }

    fn take(
        &mut self,
        stamp: Stamp,
        session: SessionSlot,
        execution: Option<Execution>,
        cause: Option<&LogRecord>,
    ) {
        let Some(execution) = execution else { return };
        let id = if self.args.cl_ord_id { execution.cl_ord_id.0 } else { execution.order_id.0 };
        let is_wanted = id == self.args.order_id || self.followed.contains(&execution.order_id);
        if !is_wanted || self.args.session.is_some_and(|slot| slot != session.0) {
            return;
        }
        if self.steps.len() == STEPS_MAX {
            self.omitted += 1;
            return;
        }
        self.followed.extend(Some(execution.order_id).filter(|id| *id != OrderId(0)));
        self.steps.push(Step { stamp, session, execution, cause: cause.copied() });
    }
}

fn print_order(steps: &[Step]) {
    let Step { session, execution: first, .. } = &steps[0];
    let last = steps.iter().rev().find_map(|step| step.execution.order);
    let state = last.map(|order| format!(", symbol {}: {:?}", order.symbol, order.ord_status));
    println!("order {}, session {session}{}", first.order_id, state.unwrap_or_default());
    if first.order.is_some() && !matches!(first.kind, "new" | "rejected") {
        println!("  (it was entered before the records searched, or under another ClOrdID)");
    }
    for Step { stamp, execution, cause, .. } in steps {
        let mut notes = format!("ClOrdID {}", execution.cl_ord_id);
        if let Some(trade) = &execution.trade {
            let role = if trade.order.detail == b'Y' { "aggressor" } else { "resting" };
            notes += &format!(", {role}, match {}", trade.trd_match_id);
        }
        if let Some(record) = cause.filter(|record| record.command.session != *session) {
            notes += &format!(", caused by `{}`", words::kind(&record));
            if record.command.session != SessionSlot::NONE {
                notes += &format!(" of session {}", record.command.session);
            }
        }
        let (time, index) = (words::time(stamp.time), stamp.index.0);
        println!("  {time}  record {index:<8} {execution}  ({notes})");
    }
}

impl Step {
    fn json(&self) -> Value {
        let Execution { kind, order_id, cl_ord_id, order, trade, reason } = &self.execution;
        let order = order.map(|order| {
            json!({
                "symbol": order.symbol.0, "side": format!("{:?}", order.side), "qty": order.qty.0,
                "price": words::price(order.price), "leaves_qty": order.leaves_qty.0,
                "cum_qty": order.cum_qty.0, "status": format!("{:?}", order.ord_status),
            })
        });
        let trade = trade.map(|trade| {
            json!({
                "last_qty": trade.last_qty.0, "last_px": words::price(trade.last_px),
                "trd_match_id": trade.trd_match_id.0, "aggressor": trade.order.detail == b'Y',
            })
        });
        json!({
            "index": self.stamp.index.0, "time": words::time(self.stamp.time), "kind": kind,
            "session": self.session.0, "order_id": order_id.0, "cl_ord_id": cl_ord_id.0,
            "order": order, "trade": trade, "reason": reason,
            "record": self.cause.as_ref().map(words::fields),
        })
    }
}
