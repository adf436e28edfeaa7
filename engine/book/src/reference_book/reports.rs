//! Builds and numbers the naive book's reports, and queues them until the outbox has room.
//!
//! Invariants: ExecID counts execution reports from 1.
//! Source: RULES.md, "Identifiers".

use super::ReferenceBook;
use super::order::Order;
use gavel_types::{
    CancelReason, CancelReject, ClOrdId, CommandKind, ExecCanceled, ExecId, ExecNew, ExecRejected,
    ExecReplaced, ExecRestated, ExecTrade, ExecTriggered, Feature, OrdStatus, OrderId,
    OrderRejectReason, OrderState, Price, Qty, Report, ReportBody, SessionSlot, Settlement,
    SteeringReport, SteeringResult, TrdMatchId,
};

impl ReferenceBook {
    pub(super) fn accepted(&mut self, order: &Order) {
        let body = ExecNew { order: state(order, OrdStatus::New, 0), exec_id: self.exec_id() };
        self.pending.push_back(Report::exec_new(self.stamp, order.session, &body));
    }

    pub(super) fn rejected(&mut self, order: &Order, reason: OrderRejectReason) {
        self.release_id(order.session, order.cl_ord_id, None);
        let shown = state(order, OrdStatus::Rejected, reason.code());
        let shown = OrderState { leaves_qty: Qty(0), ..shown };
        let body = ExecRejected { order: shown, exec_id: self.exec_id() };
        self.pending.push_back(Report::exec_rejected(self.stamp, order.session, &body));
    }

    /// `detail` is AggressorIndicator.
    pub(super) fn traded(
        &mut self,
        order: &Order,
        (qty, price): (u64, Price),
        detail: u8,
        settlement: Option<Settlement>,
    ) {
        let body = ExecTrade {
            order: state(order, order.status(), detail),
            exec_id: self.exec_id(),
            last_px: price,
            last_qty: Qty(qty),
            trd_match_id: TrdMatchId(self.matches),
        };
        let is_aggressors_fill = |report: &Report| {
            matches!(report.parse(), Ok(ReportBody::Trade(it))
                if it.trd_match_id == body.trd_match_id && it.order.detail == b'Y')
        };
        // The aggressor's fill, with its settlement, is queued right before the other fill.
        let has_aggressor =
            detail == b'Y' || self.pending.iter().rev().take(2).any(is_aggressors_fill);
        let body = body.with_auction(!has_aggressor && self.has(Feature::AuctionFills));
        self.filled.push_back(order.account);
        let report = Report::exec_trade(self.stamp, order.session, &body);
        match settlement {
            Some(it) => self.pending.extend(it.parts(report)),
            None => self.pending.push_back(report),
        }
    }

    /// As [`Self::canceled`], for an order whose account can pay for no more of it.
    pub(super) fn canceled_for_funds(&mut self, order: &Order) {
        self.canceled(order, CancelReason::PriceBand, order.cl_ord_id);
        let names_funds = self.has(Feature::PartialFunds);
        self.mark_last_cancel(|body| body.with_lack_of_funds(names_funds));
    }

    pub(super) fn mark_last_cancel(&mut self, mark: impl FnOnce(ExecCanceled) -> ExecCanceled) {
        let report = self.pending.pop_back().expect("the cancellation is reported");
        let Ok(ReportBody::Canceled(body)) = report.parse() else { unreachable!("{report:?}") };
        self.pending.push_back(Report::exec_canceled(self.stamp, report.session, &mark(*body)));
    }

    /// Reports the cancellation of an order that has left `live`, records it and frees its slot.
    pub(super) fn canceled(&mut self, order: &Order, reason: CancelReason, request: ClOrdId) {
        let status = match reason {
            CancelReason::Expired => OrdStatus::Expired,
            _ => OrdStatus::Canceled,
        };
        let shown = OrderState { leaves_qty: Qty(0), ..state(order, status, reason.code()) };
        let body =
            ExecCanceled { order: shown, exec_id: self.exec_id(), request_cl_ord_id: request };
        self.pending.push_back(Report::exec_canceled(self.stamp, order.session, &body));
        self.remember(order, Some(status));
        self.free(order.id);
    }

    pub(super) fn replaced(&mut self, order: &Order, orig_cl_ord_id: ClOrdId) {
        let shown = state(order, order.status(), 0);
        let body = ExecReplaced { order: shown, exec_id: self.exec_id(), orig_cl_ord_id };
        self.pending.push_back(Report::exec_replaced(self.stamp, order.session, &body));
    }

    pub(super) fn restated(&mut self, order: &Order) {
        let shown = state(order, order.status(), 0);
        let body = ExecRestated { order: shown, exec_id: self.exec_id() };
        self.pending.push_back(Report::exec_restated(self.stamp, order.session, &body));
    }

    pub(super) fn triggered(&mut self, order: &Order) {
        let shown = state(order, order.status(), 0);
        let body = ExecTriggered { order: shown, exec_id: self.exec_id() };
        self.pending.push_back(Report::exec_triggered(self.stamp, order.session, &body));
    }

    pub(super) fn cancel_rejected(&mut self, session: SessionSlot, body: &CancelReject) {
        self.pending.push_back(Report::cancel_reject(self.stamp, session, body));
    }

    pub(super) fn steered(
        &mut self,
        session: SessionSlot,
        request_id: u64,
        command: CommandKind,
        (result, total_affected): (SteeringResult, u64),
    ) {
        if session == SessionSlot::NONE {
            return;
        }
        let body = SteeringReport {
            request_id,
            total_affected,
            command: command.code(),
            result,
            reserved: [0; 6],
        };
        self.pending.push_back(Report::steering(self.stamp, session, &body));
    }

    pub(super) fn exec_id(&mut self) -> ExecId {
        self.execs += 1;
        ExecId(self.execs)
    }

    /// Frees an order's slot for reuse under the next generation, unless generations are exhausted.
    pub(super) fn free(&mut self, id: OrderId) {
        let slot = id.0 as u32;
        let generation = &mut self.generations[slot as usize];
        *generation = generation.saturating_add(1 + self.owed.remove(&slot).unwrap_or(0));
        if *generation < u32::MAX {
            self.free_slots.push(slot);
        }
    }
}

/// The order as reports show it: hidden quantity is included.
pub(super) fn state(order: &Order, status: OrdStatus, detail: u8) -> OrderState {
    OrderState {
        order_id: order.id,
        cl_ord_id: order.cl_ord_id,
        price: order.price.unwrap_or(Price::NULL),
        qty: Qty(order.qty),
        leaves_qty: Qty(order.open()),
        cum_qty: Qty(order.cum),
        symbol: order.symbol,
        side: order.side,
        ord_status: status,
        detail,
        reserved: 0,
    }
}
