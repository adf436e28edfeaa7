//! Replays the clients' requests on a book that never moves, and compares the reports.
//!
//! The order of the requests is taken from the ExecIDs of their answers, which rise across a move.

use super::CONFIG;
use super::traders::History;
use anyhow::Result;
use gavel_book::Book;
use gavel_config::Settings;
use gavel_contract::{ForEach, Machine};
use gavel_types::{
    ExecId, LogRecord, OrderId, OrderState, Price, Qty, Report, ReportBody, ReportKind, SeqNo,
    SessionSlot, Stamp,
};

#[derive(Default, serde::Serialize)]
pub(super) struct Verdict {
    requests: usize,
    /// Execution reports that were compared.
    reports: usize,
    lost: usize,
    duplicated: usize,
    /// Requests that were applied before an earlier one of their session.
    out_of_turn: usize,
    /// Reports that were delivered after a later one. This is allowed if the symbol moved away and
    /// back before a router noticed.
    reports_late: usize,
    /// Reports that are missing, extra or different. The run ends by emptying the book, so these
    /// cover every resting order too.
    reports_wrong: usize,
    books_equal: bool,
}

impl Verdict {
    pub(super) fn agrees(&self) -> bool {
        self.lost + self.duplicated + self.out_of_turn == 0 && self.books_equal
    }
}

/// An execution report without the ids that a cluster gives: kind, order and fill.
type Execution = (u8, OrderState, Option<(Price, Qty)>);

fn execution(report: &Report) -> Option<(ExecId, Execution)> {
    let (id, order, fill) = match report.parse().ok()? {
        ReportBody::New(it) => (it.exec_id, it.order, None),
        ReportBody::Trade(it) => (it.exec_id, it.order, Some((it.last_px, it.last_qty))),
        ReportBody::Canceled(it) => (it.exec_id, it.order, None),
        ReportBody::Replaced(it) => (it.exec_id, it.order, None),
        ReportBody::Rejected(it) => (it.exec_id, it.order, None),
        ReportBody::Triggered(it) => (it.exec_id, it.order, None),
        _ => return None,
    };
    Some((id, (report.kind, OrderState { order_id: OrderId(0), ..order }, fill)))
}

pub(super) fn judge(histories: &[History]) -> Result<Verdict> {
    let mut verdict = Verdict::default();
    let mut requests = Vec::new();
    for (slot, History { sent, received }) in (0..).map(SessionSlot).zip(histories) {
        let answers: Vec<_> = received.iter().filter(|it| it.1).map(|it| it.0).collect();
        verdict.requests += sent.len();
        verdict.lost += sent.len().saturating_sub(answers.len());
        verdict.duplicated += answers.len().saturating_sub(sent.len());
        // A refused cancel has no ExecID, so it is placed just before its session's next request.
        // Its order has ended, so the reference book refuses it there too.
        let mut turn = ExecId(u64::MAX);
        for (nth, (request, answer)) in sent.iter().zip(&answers).enumerate().rev() {
            let command = request.command(slot, SeqNo(0));
            let own = execution(answer);
            let names = command.opening();
            let id = own.map_or(turn, |it| it.0);
            let name = if command.enters() { names.cl_ord_id } else { names.orig_cl_ord_id };
            let is_other = own.is_some_and(|(_, it)| it.1.cl_ord_id != name);
            verdict.out_of_turn += usize::from(id > turn || is_other);
            turn = id;
            requests.push(((turn, answer.kind == ReportKind::MassAction.code(), nth), command));
        }
    }
    requests.sort_by_key(|it| it.0);
    let mut reference = Book::new(&Settings::parse("the drill", CONFIG)?.plan.book);
    let mut expected = vec![Vec::<Execution>::new(); histories.len()];
    let mut by_session = ForEach(|report: Report| {
        expected[report.session.0 as usize].extend(execution(&report).map(|it| it.1));
    });
    for (_, command) in requests {
        reference.apply_whole(&LogRecord { stamp: Stamp::default(), command }, &mut by_session);
    }
    for (history, expected) in histories.iter().zip(expected) {
        let mut got: Vec<_> = history.received.iter().filter_map(|it| execution(&it.0)).collect();
        verdict.reports_late += got.windows(2).filter(|pair| pair[0].0 > pair[1].0).count();
        got.sort_by_key(|it| it.0);
        let equal = got.iter().zip(&expected).filter(|(got, expected)| got.1 == **expected).count();
        verdict.reports += got.len();
        verdict.reports_wrong += got.len().max(expected.len()) - equal;
    }
    verdict.books_equal = verdict.reports_wrong == 0;
    Ok(verdict)
}
