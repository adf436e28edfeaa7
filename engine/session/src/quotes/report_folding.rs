//! An outbox that makes a mass quote's one answer of the reports that answer each of its sides.
//!
//! Invariants: within an entry, every report of a kind that answers a request is of one of its two
//! sides. Fills and unsolicited cancels always pass. So does every report of a quote that has a
//! fill, so that a reader of the reports, such as a drop copy, sees that quote end.

use gavel_contract::Outbox;
use gavel_types::{
    Account, CancelReason, ClOrdId, Event, OrderRejectReason, QuoteRejectReason, Report,
    ReportBody, Side,
};

pub(super) struct Folding<'a, O> {
    pub(super) out: O,
    /// The reasons of the entry's bid and ask.
    pub(super) reasons: &'a mut [QuoteRejectReason; 2],
    /// True if the session has asked for the reports of the quotes that enter, change or end.
    pub(super) sends_changes: bool,
}

impl<O: Outbox> Folding<'_, O> {
    fn refuse(&mut self, name: ClOrdId, reason: QuoteRejectReason, report: &Report) {
        let is_ask = name.quote().is_some_and(|(_, side)| side == Side::Sell);
        self.reasons[usize::from(is_ask)] = reason;
        self.out.unsent(report);
    }
}

impl<O: Outbox> Outbox for Folding<'_, O> {
    const KEEPS_EVENTS: bool = O::KEEPS_EVENTS;

    fn free(&self) -> usize {
        self.out.free()
    }

    fn push(&mut self, report: Report) {
        let is_folded = match report.parse() {
            Ok(ReportBody::Rejected(it)) => {
                let reason = OrderRejectReason::from_code(it.order.detail);
                let reason = QuoteRejectReason::of_order(reason.expect("a reject has a reason"));
                return self.refuse(it.order.cl_ord_id, reason, &report);
            }
            Ok(ReportBody::CancelReject(it)) => {
                return self.refuse(
                    it.cl_ord_id,
                    QuoteRejectReason::of_replace(it.reason),
                    &report,
                );
            }
            Ok(ReportBody::New(_)) => true,
            Ok(ReportBody::Replaced(it)) => it.order.cum_qty.0 == 0,
            Ok(ReportBody::Canceled(it)) => {
                it.order.cum_qty.0 == 0 && it.order.detail == CancelReason::Requested.code()
            }
            _ => false,
        };
        if is_folded && !self.sends_changes {
            self.out.unsent(&report);
        } else {
            self.out.push(report);
        }
    }

    fn fill(&mut self, report: Report, account: Account) {
        self.out.fill(report, account);
    }

    fn event(&mut self, event: &Event) {
        self.out.event(event);
    }
}
