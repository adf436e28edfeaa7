//! Pairs each trade of a replay with the identities of its FIX orders.

use super::{FixOrders, Sides};
use gavel_book::Book;
use gavel_contract::{ForEach, StepResult};
use gavel_fix::Identity;
use gavel_pipeline::trades::{Collector, Trade};
use gavel_session::Sessioned;
use gavel_types::{LogRecord, Report, ReportBody};
use rustc_hash::FxHashMap;
use std::io::{self, BufRead, Write};
use std::sync::Arc;

/// Applies a record, and calls `visit` with each of its trades and busts.
pub(super) fn apply(
    (collector, fix): (&mut Collector, &mut FixOrders<'_>),
    record: &LogRecord,
    machine: &mut Sessioned<Book>,
    mut visit: impl FnMut(&Trade, Sides),
) {
    fix.before(record, machine);
    let mut progress = StepResult::Paused;
    let mut fills = FxHashMap::default();
    while progress == StepResult::Paused {
        let note = |report: Report| {
            if let Some(identity) = fix.read(&report).and_then(|it| it.order)
                && let Ok(ReportBody::Trade(fill)) = report.parse()
            {
                fills.insert(fill.exec_id.0, identity);
            }
        };
        progress = collector.apply(machine, record, &mut ForEach(note));
        collector.trades(machine, |it| {
            if it.transfer == 0 {
                visit(it, it.sides.map(|it| fills.remove(&it.exec_id.0)));
            }
        });
    }
}

/// Writes a line for each side to a temporary file: empty, or the identity as JSON.
pub(super) fn write(sides: &Sides, out: &mut impl Write) -> io::Result<()> {
    sides.iter().try_for_each(|side| {
        if let Some(it) = side {
            let texts = [&it.cl_ord_id, &it.account, &it.parties, &it.capacity];
            serde_json::to_writer(&mut *out, &(texts, it.side, it.is_whole))?;
        }
        out.write_all(b"\n")
    })
}

pub(super) fn read(from: &mut impl BufRead) -> io::Result<Sides> {
    let mut sides = Sides::default();
    let mut line = String::new();
    for found in &mut sides {
        line.clear();
        if from.read_line(&mut line)? > 1 {
            let ((cl_ord_id, account, parties, capacity), side, is_whole) =
                serde_json::from_str(&line)?;
            *found =
                Some(Arc::new(Identity { cl_ord_id, account, parties, capacity, side, is_whole }));
        }
    }
    Ok(sides)
}
