//! Collects the reports and the feed's messages of one record.

use gavel_contract::Outbox;
use gavel_types::{
    Account, Body, CancelReason, FeedMessage, LogRecord, Nanos, Report, ReportBody, Settlement,
};

/// All that one record makes. A fill comes with its order's account.
#[derive(Default)]
pub(super) struct Made {
    pub(super) reports: Vec<(Report, Account)>,
    pub(super) messages: Vec<FeedMessage>,
}

impl Made {
    /// All parts of a report.
    pub(super) fn parts(&self, of: &Report) -> Vec<Report> {
        let all = self.reports.iter().map(|(report, _)| *report);
        all.filter(|it| (it.session, it.number) == (of.session, of.number)).collect()
    }

    /// The second part of a funded fill or bust.
    pub(super) fn settlement(&self, of: &Report) -> Option<Settlement> {
        match self.parts(of).get(1)?.parse() {
            Ok(ReportBody::Settlement(it)) => Some(*it),
            _ => None,
        }
    }
}

/// The receive time that a report of this record must carry: the log's, if it is the answer.
pub(super) fn receive_time(record: &LogRecord, body: ReportBody<'_>) -> Option<Nanos> {
    let is_answer = match (record.command.parse().ok()?, body) {
        (Body::Cancel(_) | Body::Reduce(_) | Body::MassQuote(_), ReportBody::Canceled(it)) => {
            it.order.detail == CancelReason::Requested.code()
        }
        (Body::Replace(_), ReportBody::Canceled(it)) => {
            it.order.detail == CancelReason::ReplacedToFilled.code()
        }
        (Body::NewOrder(_), ReportBody::New(_) | ReportBody::Rejected(_))
        | (Body::Replace(_) | Body::Reduce(_) | Body::MassQuote(_), ReportBody::Replaced(_))
        | (_, ReportBody::CancelReject(_) | ReportBody::BusinessReject(_)) => true,
        _ => false,
    };
    Some(record.command.received).filter(|it| is_answer && *it != Nanos(0))
}

impl Outbox for Made {
    const KEEPS_MESSAGES: bool = true;

    fn free(&self) -> usize {
        usize::MAX
    }

    fn push(&mut self, report: Report) {
        self.fill(report, Account(0));
    }

    fn fill(&mut self, report: Report, account: Account) {
        self.reports.push((report, account));
    }

    fn message(&mut self, message: &FeedMessage) {
        self.messages.push(*message);
    }
}
