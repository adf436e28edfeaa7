//! Counts the outcomes of a run, so that poor coverage is visible.

use gavel_types::{
    BusinessRejectReason, CancelReason, CancelRejectReason, CommandKind, LogRecord,
    MassActionResponse, OrderRejectReason, Report, ReportBody, ReportKind, SteeringResult,
};
use std::collections::BTreeMap;

#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub(crate) struct Coverage {
    pub(crate) commands: u64,
    pub(crate) pauses: u64,
    /// The records after which work was left for later ones.
    pub(crate) unfinished: u64,
    pub(crate) restores: u64,
    /// The number of new order requests.
    pub(crate) asked: u64,
    outcomes: BTreeMap<(u8, u8), u64>,
    /// The outcomes of amendments and moves, and the trades that were checked against guards.
    pub(crate) noted: BTreeMap<String, u64>,
}

impl Coverage {
    pub(crate) fn note(&mut self, what: &str) {
        *self.noted.entry(what.into()).or_default() += 1;
    }

    pub(crate) fn answered(&mut self, record: &LogRecord, reports: &[Report]) {
        self.asked += u64::from(record.command.kind == CommandKind::NewOrder.code());
        for report in reports {
            *self.outcomes.entry(outcome(report)).or_default() += 1;
        }
    }

    /// The count of each outcome, by name.
    pub(crate) fn named(&self) -> BTreeMap<String, u64> {
        self.outcomes.iter().map(|(key, count)| (name(*key), *count)).collect()
    }
}

/// A report's kind, and its reason or detail code (0 if it has none).
fn outcome(report: &Report) -> (u8, u8) {
    let why = match report.parse().expect("a book's reports have a meaning") {
        ReportBody::Canceled(r) => r.order.detail,
        ReportBody::Rejected(r) => r.order.detail,
        ReportBody::Status(r) => r.order.detail,
        ReportBody::Trade(r) => r.order.detail,
        ReportBody::CancelReject(r) => r.reason.code(),
        ReportBody::BusinessReject(r) => r.reason.code(),
        ReportBody::Steering(r) => r.result.code(),
        ReportBody::MassAction(r) => r.response.code(),
        _ => 0,
    };
    (report.kind, why)
}

fn name((kind, why): (u8, u8)) -> String {
    let kind = ReportKind::from_code(kind).expect("a report has a kind");
    let why = match kind {
        ReportKind::Canceled => CancelReason::from_code(why).map(debug),
        ReportKind::Rejected | ReportKind::Status => OrderRejectReason::from_code(why).map(debug),
        ReportKind::CancelReject => CancelRejectReason::from_code(why).map(debug),
        ReportKind::BusinessReject => BusinessRejectReason::from_code(why).map(debug),
        ReportKind::Steering => SteeringResult::from_code(why).map(debug),
        ReportKind::Trade => Some(char::from(why).into()),
        ReportKind::MassAction => MassActionResponse::from_code(why).map(debug),
        _ => (why != 0).then(|| why.to_string()),
    };
    why.map_or_else(|| format!("{kind:?}"), |why| format!("{kind:?} {why}"))
}

fn debug(reason: impl std::fmt::Debug) -> String {
    format!("{reason:?}")
}
