//! `gavel data trace`: the life of an order.
//!
//! Inputs -> outputs: an OrderID or a ClOrdID, a data directory or an archive -> the order's
//! reports, each with the record that caused it. Where a data directory's log is gone, the stored
//! reports stand in, without records.
//! Invariants: the answer says which records were searched.
//! Limits: [`STEPS_MAX`].

use super::period::Period;
use super::source::Source;
use super::words;
use crate::execution::Execution;
use crate::outcome::Outcome;
use crate::progress;
use anyhow::{Result, ensure};
use gavel_book::Book;
use gavel_contract::{FileName, ForEach, Machine, Plan, VenueMachine};
use gavel_fix::drop_copy::Stored;
use gavel_fix::{Identified, Identity, number_of};
use gavel_history::export::{FixOrders, report_files};
use gavel_history::{Moment, Player, Replayed};
use gavel_io::file_store::DataFiles;
use gavel_io::zstd_codec::Zstd;
use gavel_pipeline::trades::SymbolNames;
use gavel_pipeline::{decode_receive_time, scan_reports};
use gavel_session::Sessioned;
use gavel_text::printable;
use gavel_types::{ClOrdId, Index, LogRecord, Name, Nanos, OrderId, SessionSlot, Stamp};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Most steps that are shown.
const STEPS_MAX: usize = 100_000;

/// Options of `gavel data trace`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct TraceArgs {
    /// The OrderID (tag 37) of the order's execution reports.
    order_id: String,
    #[command(flatten)]
    pub(crate) source: Source,
    /// The id is a ClOrdID (tag 11): follow every order that had this id, rejected ones too.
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
    /// When the node received the request that the step answers.
    received: Option<Nanos>,
    session: SessionSlot,
    execution: Execution,
    fix: Identified,
    cause: Option<LogRecord>,
    /// The instrument's name and the scale of its quantities at that time.
    instrument: Option<(Name<64>, u8)>,
}

struct Search<'a> {
    args: &'a TraceArgs,
    /// The id as a number, and the number that stands for it as a FIX session's ClOrdID.
    numbers: (Option<u64>, u64),
    fix: FixOrders<'a>,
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
    let number = args.order_id.parse().ok().filter(|it| *it > 0);
    ensure!(
        args.cl_ord_id || number.is_some(),
        "an OrderID is a number from 1; for the client's own id add --cl-ord-id"
    );
    let history = args.source.history()?;
    let span = args.period.span()?;
    let mut search = Search {
        args,
        numbers: (number, number_of(args.order_id.as_bytes()).0),
        fix: FixOrders::new(&history),
        has_reports: history.data_directory().is_some() && span.after == Moment::BEGINNING,
        names: SymbolNames::default(),
        followed: BTreeSet::new(),
        steps: vec![],
        omitted: 0,
        from: Index(u64::MAX),
    };
    let played = progress::during("searching", || history.replay(span, &mut search))?;
    let to = played.end.last.index;
    let missing = args.period.missing(&played);
    search.steps.sort_by_key(|step| (step.session, step.execution.order_id, step.stamp.index));
    let Search { steps, from, omitted, .. } = search;
    if args.source.json {
        let steps: Vec<Value> = steps.iter().map(Step::json).collect();
        let from = from.0;
        let to = to.0;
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
    fn restored(&mut self, state: &Replayed) {
        self.fix.restored(state);
    }

    fn pass(&mut self, record: &LogRecord, machine: &mut Sessioned<Book>) -> Result<()> {
        self.fix.pass(record, machine)
    }

    fn begin(&mut self, machine: &Sessioned<Book>, plan: &Plan) -> Result<()> {
        self.names = SymbolNames::new(&plan.book.symbols);
        self.from = self.from.min(machine.applied().next());
        if std::mem::take(&mut self.has_reports) {
            self.stored_reports(machine)?;
            self.name_steps(0, machine);
        }
        self.fix.complete(machine);
        Ok(())
    }

    fn play(&mut self, record: &LogRecord, machine: &mut Sessioned<Book>) -> Result<()> {
        let known = self.steps.len();
        self.fix.before(record, machine);
        let take = |report: gavel_types::Report| {
            let told = (Execution::of_report(&report), self.fix.read(&report));
            // A FIX gateway logs its refusal as a memo, whose report has no receive time.
            let is_memo = report.kind == gavel_types::ReportKind::Memo.code();
            let received = if is_memo { record.command.received } else { report.received() };
            let received = Some(received).filter(|it| *it != Nanos(0));
            self.take(report.stamp, received, report.session, told, Some(record));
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
    fn stored_reports(&mut self, machine: &Sessioned<Book>) -> Result<()> {
        let snapshot = machine.applied();
        let mut fix = FixOrders::default();
        if snapshot == Index(0) {
            return Ok(());
        }
        let mut files = DataFiles::new(self.args.source.dir()?, 0);
        let mut codec = Zstd::new()?;
        let numbers = report_files(&mut files, snapshot)?;
        // Fetched files begin with their newest reports, and may repeat those of other files. So a
        // second pass finds what followed a replace.
        let is_twice = self.args.cl_ord_id && numbers.last() >= Some(&FileName::FETCHED);
        let mut keys = Vec::new();
        let mut taken = BTreeSet::<(Index, SessionSlot, u64)>::new();
        for &number in numbers.iter().chain(numbers.iter().filter(|_| is_twice)) {
            let scanned =
                scan_reports(&mut files, &mut codec, number, &mut |session, report, frame| {
                    let fix = fix.read_stored(session, &Stored::new(report, frame), machine);
                    let key = (report.stamp.index, session, report.number.0);
                    if report.stamp.index > snapshot || taken.contains(&key) {
                        return;
                    }
                    self.from = self.from.min(report.stamp.index);
                    let told = (Execution::of(&report.body), fix);
                    self.take(report.stamp, decode_receive_time(frame), session, told, None);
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
        inherit_identities(self.steps.iter_mut().map(|Step { execution, fix, .. }| {
            ((execution.order_id, execution.cl_ord_id), &mut fix.order)
        }));
        Ok(())
    }

    fn is_named(&self, execution: &Execution, fix: Option<&Identified>) -> bool {
        let (number, of_text) = self.numbers;
        let text = self.args.order_id.as_str();
        let own = execution.cl_ord_id.0;
        match fix {
            _ if !self.args.cl_ord_id => number == Some(execution.order_id.0),
            None => number == Some(own) || of_text == own,
            // In FIX, 007 and 7 are two orders.
            Some(fix) => {
                of_text == own
                    || number == Some(own) && own.to_string() == text
                    || fix.order.as_ref().is_some_and(|it| it.cl_ord_id == text)
                    || fix.request.as_deref() == Some(text)
            }
        }
    }

    fn take(
        &mut self,
        stamp: Stamp,
        received: Option<Nanos>,
        session: SessionSlot,
        (execution, fix): (Option<Execution>, Option<Identified>),
        cause: Option<&LogRecord>,
    ) {
        let execution = execution.or_else(|| Execution::of_refusal(fix.as_ref()?));
        let Some(execution) = execution else { return };
        let is_wanted =
            self.is_named(&execution, fix.as_ref()) || self.followed.contains(&execution.order_id);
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
            received,
            session,
            execution,
            fix: fix.unwrap_or_default(),
            cause: cause.copied(),
            instrument: None,
        });
    }
}

/// Gives a step that was read before its order's entry the identity of an earlier step.
fn inherit_identities<'a>(
    steps: impl Iterator<Item = ((OrderId, ClOrdId), &'a mut Option<Arc<Identity>>)>,
) {
    let mut known = BTreeMap::new();
    for (names, identity) in steps.filter(|((id, _), _)| *id != OrderId(0)) {
        match identity {
            Some(identity) => _ = known.insert(names, Arc::clone(identity)),
            None => *identity = known.get(&names).cloned(),
        }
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
    for Step { stamp, received, execution, fix, cause, instrument, .. } in steps {
        let mut notes = match &fix.order {
            Some(order) => format!("ClOrdID {}", printable(&order.cl_ord_id)),
            None => format!("ClOrdID {}", execution.cl_ord_id),
        };
        notes.extend(fix.request.iter().map(|it| format!(", request {}", printable(it))));
        notes.extend(fix.refused.iter().map(|it| format!(", gateway: {}", printable(&it.text))));
        if let Some(trade) = &execution.trade {
            let role = if trade.order.detail == b'Y' { "aggressor" } else { "resting" };
            notes += &format!(", {role}, match {}", trade.trd_match_id);
        }
        if let Some(record) = cause.filter(|record| record.command.session != *session) {
            notes += &format!(", caused by `{}`", words::kind(&record));
            if record.command.session != SessionSlot::NONE {
                notes += &format!(" of session {}", record.command.session);
            }
            if record.command.received != Nanos(0) {
                notes += &format!(", which was received {}", words::time(record.command.received));
            }
        }
        notes.extend(received.map(|it| format!(", received {}", words::time(it))));
        let time = words::time(stamp.time);
        let index = stamp.index.0;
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
        let fix = self.fix.order.as_ref();
        json!({
            "index": self.stamp.index.0, "time": words::time(self.stamp.time), "kind": kind,
            "session": self.session.0, "order_id": order_id.0, "cl_ord_id": cl_ord_id.0,
            "order": order, "trade": trade, "reason": reason,
            "fix_cl_ord_id": fix.map(|it| &it.cl_ord_id), "fix_account": fix.map(|it| &it.account),
            "parties": fix.map(|it| &it.parties), "capacity": fix.map(|it| &it.capacity),
            "short_sale": fix.map(|it| it.short_sale()), "fix_request_id": self.fix.request,
            "text": self.fix.refused.as_ref().map(|it| &it.text),
            "name": self.instrument.as_ref().map(|(name, _)| name.as_str()),
            "qty_scale": self.instrument.map(|(_, scale)| scale),
            "receive_time": self.received.map(words::time),
            "record": self.cause.as_ref().map(words::fields),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_inherits_only_the_identity_of_its_own_order_and_name() {
        let mut identities = [Some(Arc::default()), None, None, None];
        let names = [(1, 5), (1, 5), (1, 6), (2, 5)].map(|it| (OrderId(it.0), ClOrdId(it.1)));
        inherit_identities(names.into_iter().zip(&mut identities));
        assert_eq!(identities.map(|it| it.is_some()), [true, true, false, false]);
    }
}
