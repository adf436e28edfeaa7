//! `gavel data trace`: the life of an order.
//!
//! Inputs -> outputs: an OrderID or a ClOrdID, a data directory or an archive -> the order's
//! reports, each with the record that caused it. Where a data directory's log is gone, the stored
//! reports stand in, without records.
//! Invariants: the answer says which records were searched.
//! Limits: [`STEPS_MAX`].

use super::period::Period;
use super::{Source, words};
use crate::execution::Execution;
use crate::outcome::Outcome;
use crate::progress;
use anyhow::{Result, anyhow};
use gavel_book::Book;
use gavel_contract::{FileName, FileStore, ForEach, Machine, OrderMachine, Plan};
use gavel_io::codec::Zstd;
use gavel_io::files::DataFiles;
use gavel_node::stored::{History, Moment, Player};
use gavel_pipeline::trades::SymbolNames;
use gavel_pipeline::{scan_reports, snapshot};
use gavel_session::Sessioned;
use gavel_text::printable;
use gavel_types::{Index, LogRecord, Name, OrderId, SessionSlot, Stamp};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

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
    #[command(flatten)]
    period: Period,
}

struct Step {
    stamp: Stamp,
    session: SessionSlot,
    execution: Execution,
    cause: Option<LogRecord>,
    /// The instrument's name and the scale of its quantities at that time.
    instrument: Option<(Name<64>, u8)>,
}

struct Search<'a> {
    args: &'a TraceArgs,
    /// The stored reports before the log are searched too.
    has_reports: bool,
    names: SymbolNames,
    /// A replace changes an order's ClOrdID, so matches are followed by OrderID.
    followed: BTreeSet<OrderId>,
    steps: Vec<Step>,
    omitted: u64,
    /// The oldest record that was searched.
    from: Index,
}

/// Runs the verb.
pub(crate) fn run(args: &TraceArgs) -> Result<Outcome> {
    let (history, span) = (args.source.history()?, args.period.span()?);
    let mut search = Search {
        args,
        has_reports: matches!(history, History::Log(..)) && span.after == Moment::BEGINNING,
        names: SymbolNames::default(),
        followed: BTreeSet::new(),
        steps: vec![],
        omitted: 0,
        from: Index(u64::MAX),
    };
    let played = progress::during("searching", || history.replay(span, &mut search))?;
    let (to, missing) = (played.end.last.index, args.period.missing(&played));
    search.steps.sort_by_key(|step| (step.session, step.execution.order_id, step.stamp.index));
    let Search { steps, from, omitted, .. } = search;
    if args.source.json {
        let steps: Vec<Value> = steps.iter().map(Step::json).collect();
        let (from, to) = (from.0, to.0);
        let all = json!({
            "from": from, "to": to, "steps": steps, "omitted": omitted, "missing": missing,
        });
        println!("{all}");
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
    Ok(Outcome::success_if(!steps.is_empty() && missing.is_empty()))
}

impl Player for Search<'_> {
    fn begin(&mut self, machine: &Sessioned<Book>, plan: &Plan) -> Result<()> {
        self.names = SymbolNames::new(&plan.book.symbols);
        self.from = self.from.min(machine.applied().next());
        if std::mem::take(&mut self.has_reports) {
            self.stored_reports(machine.applied())?;
            self.name_steps(0, machine);
        }
        Ok(())
    }

    fn play(&mut self, record: &LogRecord, machine: &mut Sessioned<Book>) -> Result<()> {
        let known = self.steps.len();
        let take = |report: gavel_types::Report| {
            self.take(report.stamp, report.session, Execution::of_report(&report), Some(record));
        };
        machine.apply_whole(record, &mut ForEach(take));
        self.name_steps(known, machine);
        Ok(())
    }
}

impl Search<'_> {
    /// Gives the steps from this one on their instrument. An order keeps the scale that it had.
    fn name_steps(&mut self, first: usize, machine: &Sessioned<Book>) {
        for at in first..self.steps.len() {
            let Some(order) = self.steps[at].execution.order else { continue };
            let is_same = |it: &&Step| {
                order.order_id != OrderId(0) && it.execution.order_id == order.order_id
            };
            let before = self.steps[..at].last().filter(is_same).and_then(|it| it.instrument);
            let state = machine.machine().symbol_state(order.symbol);
            let scale = before.map(|(_, scale)| scale).or(state.map(|it| it.definition.qty_scale));
            self.steps[at].instrument =
                Some((self.names.of(machine, order.symbol), scale.unwrap_or(0)));
        }
    }

    /// Searches the reports that were stored up to a snapshot.
    fn stored_reports(&mut self, snapshot: Index) -> Result<()> {
        if snapshot == Index(0) {
            return Ok(());
        }
        let (mut files, mut codec) = (DataFiles::new(self.args.source.dir()?, 0), Zstd::new()?);
        let header = snapshot::header(&mut files, snapshot).map_err(|why| anyhow!("{why}"))?;
        let numbers = files.list()?.into_iter().filter_map(|file| match file.name {
            FileName::Reports(number) if number <= header.reports_file => Some(number),
            FileName::Reports(number @ FileName::FETCHED..FileName::FORMER) => Some(number),
            _ => None,
        });
        let numbers: BTreeSet<u64> = numbers.collect();
        // Fetched files begin with their newest reports, and may repeat those of other files. So a
        // second pass finds what followed a replace.
        let is_twice = self.args.cl_ord_id && numbers.last() >= Some(&FileName::FETCHED);
        let (mut keys, mut taken) = (Vec::new(), BTreeSet::<(Index, SessionSlot, u64)>::new());
        for &number in numbers.iter().chain(numbers.iter().filter(|_| is_twice)) {
            let scanned = scan_reports(&mut files, &mut codec, number, &mut |session, report| {
                let key = (report.stamp.index, session, report.number.0);
                if report.stamp.index > snapshot || taken.contains(&key) {
                    return;
                }
                self.from = self.from.min(report.stamp.index);
                self.take(report.stamp, session, Execution::of(&report.body), None);
                if self.steps.len() > keys.len() {
                    taken.insert(key);
                    keys.push(key);
                }
            });
            if scanned.is_none() {
                eprintln!("gavel: report file {number} is damaged or gone: steps may be missing");
            }
        }
        let sorted: BTreeMap<_, _> = keys.into_iter().zip(self.steps.drain(..)).collect();
        self.steps.extend(sorted.into_values());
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
        self.steps.push(Step {
            stamp,
            session,
            execution,
            cause: cause.copied(),
            instrument: None,
        });
    }
}

fn print_order(steps: &[Step]) {
    let Step { session, execution: first, .. } = &steps[0];
    let last = steps.iter().rev().find_map(|step| step.execution.order.zip(step.instrument));
    let state = last.map(|(order, (name, _))| {
        format!(", {} (symbol {}): {:?}", printable(name.as_str()), order.symbol, order.ord_status)
    });
    println!("order {}, session {session}{}", first.order_id, state.unwrap_or_default());
    if first.order.is_some() && !matches!(first.kind, "new" | "rejected") {
        println!("  (it was entered before the records searched, or under another ClOrdID)");
    }
    for Step { stamp, execution, cause, instrument, .. } in steps {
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
        let execution = execution.words(instrument.map_or(0, |(_, scale)| scale));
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
            "name": self.instrument.as_ref().map(|(name, _)| name.as_str()),
            "qty_scale": self.instrument.map(|(_, scale)| scale),
            "record": self.cause.as_ref().map(words::fields),
        })
    }
}
