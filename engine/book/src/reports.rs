//! Builds and numbers the reports of one record, and pushes them into the outbox.
//!
//! Inputs -> outputs: an order and what happened to it -> reports.
//! Invariants: never more reports than the outbox has room for; ExecID and TrdMatchID count from 1
//! without a gap.
//! Limits: BURST reports before the outbox is asked again.
//! Not here: session sequence numbers (0 here; the session layer assigns them).

use crate::tables::ended_orders::EndedOrder;
use crate::tables::orders::OrderView;
use gavel_contract::Outbox;
use gavel_types::limits::BURST;
use gavel_types::{
    CancelReason, CancelReject, CancelRejectReason, ClOrdId, CommandKind, Event, ExecCanceled,
    ExecId, ExecNew, ExecRejected, ExecReplaced, ExecRestated, ExecStatus, ExecTrade,
    ExecTriggered, Feature, MassAction, MassActionRejectReason, MassActionReport,
    MassActionResponse, MassActionScope, NewOrder, OrdStatus, OrderId, OrderRejectReason,
    OrderState, OrderStatusQuery, Price, Qty, Report, RulesVersion, SessionSlot, Settlement, Stamp,
    SteeringReport, SteeringResult, SymbolId, TrdMatchId,
};

/// The last ExecID, TrdMatchID and mass action report id that were assigned.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Counters {
    pub(crate) exec: u64,
    pub(crate) trd_match: u64,
    pub(crate) mass: u64,
}

impl Counters {
    /// The number of a new execution.
    #[inline]
    pub(crate) fn exec(&mut self) -> ExecId {
        self.exec += 1;
        ExecId(self.exec)
    }

    /// The number of a new match.
    #[inline]
    pub(crate) fn trd_match(&mut self) -> TrdMatchId {
        self.trd_match += 1;
        TrdMatchId(self.trd_match)
    }

    /// The number of a new mass action report.
    pub(crate) fn mass(&mut self) -> u64 {
        self.mass += 1;
        self.mass
    }
}

/// Where one record's reports go.
pub(crate) struct Emit<'a, O> {
    out: &'a mut O,
    stamp: &'a Stamp,
    /// The rules version of this record; `FIRST` until the caller sets it.
    pub(crate) rules: RulesVersion,
    /// Outbox slots known to be free. The outbox is queried only when they run out, because that
    /// may read a cache line that another core writes.
    room: usize,
}

impl OrderView<'_> {
    #[inline(always)]
    fn state(&self, leaves: Qty, status: OrdStatus, detail: u8) -> OrderState {
        OrderState {
            order_id: self.id,
            cl_ord_id: self.order.cl_ord_id,
            price: self.order.price,
            qty: self.order.qty,
            leaves_qty: leaves,
            cum_qty: Qty(self.order.qty.0 - self.open.0),
            symbol: self.symbol,
            side: self.order.side,
            ord_status: status,
            detail,
            reserved: 0,
        }
    }

    /// The order's current state, for a report.
    #[inline(always)]
    pub(crate) fn now(&self, detail: u8) -> OrderState {
        let status = if self.open == Qty(0) {
            OrdStatus::Filled
        } else if self.open == self.order.qty {
            OrdStatus::New
        } else {
            OrdStatus::PartiallyFilled
        };
        self.state(self.open, status, detail)
    }
}

/// Status of an order that was cancelled for this reason.
#[inline]
pub(crate) fn ended_by(reason: CancelReason) -> OrdStatus {
    match reason {
        CancelReason::Expired => OrdStatus::Expired,
        _ => OrdStatus::Canceled,
    }
}

/// One match, as both sides' reports show it.
#[derive(Clone, Copy)]
pub(crate) struct Match {
    pub(crate) id: TrdMatchId,
    pub(crate) price: Price,
    pub(crate) qty: Qty,
}

/// Whether a filled order is its trade's aggressor.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Aggressor {
    Yes,
    /// The other order is.
    Counterparty,
    /// Neither order is, because the trade is of an auction.
    No,
}

impl Aggressor {
    /// AggressorIndicator (tag 1057), which is a Trade's `detail`.
    #[inline(always)]
    fn indicator(self) -> u8 {
        if self == Self::Yes { b'Y' } else { b'N' }
    }
}

/// The fields of an administrative command that its SteeringReport needs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Steered {
    pub(crate) session: SessionSlot,
    pub(crate) command: CommandKind,
    pub(crate) request_id: u64,
}

/// The fields of a CancelReject, apart from the reason.
#[derive(Clone, Copy)]
pub(crate) struct Refused {
    pub(crate) cl_ord_id: ClOrdId,
    pub(crate) orig_cl_ord_id: ClOrdId,
    pub(crate) order_id: OrderId,
    pub(crate) ord_status: OrdStatus,
    /// CxlRejResponseTo (tag 434).
    pub(crate) response_to: u8,
}

impl<'a, O: Outbox> Emit<'a, O> {
    /// Starts a new record. The caller guarantees `BURST` free outbox slots.
    #[inline]
    pub(crate) fn begin(out: &'a mut O, stamp: &'a Stamp) -> Self {
        Self { out, stamp, rules: RulesVersion::FIRST, room: BURST }
    }

    /// Continues a record that paused, or that has already produced other reports.
    pub(crate) fn resume(out: &'a mut O, stamp: &'a Stamp) -> Self {
        let room = out.free();
        Self { out, stamp, rules: RulesVersion::FIRST, room }
    }

    /// Lends a copy to code that is not inlined, so that `self` can stay in registers.
    #[inline(always)]
    pub(crate) fn lend<T>(&mut self, work: impl FnOnce(&mut Emit<'_, O>) -> T) -> T {
        let mut copy = Emit { out: &mut *self.out, ..*self };
        let result = work(&mut copy);
        self.room = copy.room;
        result
    }

    /// True if `reports` more reports fit in the outbox now.
    #[inline]
    pub(crate) fn has_room(&mut self, reports: usize) -> bool {
        if self.room < reports {
            self.room = self.out.free();
        }
        self.room >= reports
    }

    /// Reserves the outbox space of `reports` reports for market data events.
    pub(crate) fn spend(&mut self, reports: usize) {
        self.room -= reports;
    }

    #[inline]
    pub(crate) fn stamp(&self) -> Stamp {
        *self.stamp
    }

    #[inline]
    pub(crate) fn event(&mut self, event: Event) {
        self.out.event(&Event { stamp: *self.stamp, ..event });
    }

    #[inline(always)]
    pub(crate) fn push(&mut self, report: Report) {
        assert!(self.room > 0, "room is looked for before a step");
        self.room -= 1;
        self.out.push(report);
    }

    #[inline(always)]
    pub(crate) fn accepted(&mut self, exec_id: ExecId, shown: OrderView<'_>) {
        let order = shown.now(0);
        let body = ExecNew { order, exec_id };
        self.push(Report::exec_new(*self.stamp, shown.order.session, &body));
    }

    #[inline(always)]
    pub(crate) fn trade(
        &mut self,
        exec_id: ExecId,
        shown: OrderView<'_>,
        matched: Match,
        (aggressor, settled): (Aggressor, Option<&Settlement>),
    ) {
        let body = ExecTrade {
            order: shown.now(aggressor.indicator()),
            exec_id,
            last_px: matched.price,
            last_qty: matched.qty,
            trd_match_id: matched.id,
        };
        let body =
            body.with_auction(aggressor == Aggressor::No && self.rules.has(Feature::AuctionFills));
        assert!(self.room > 0, "room is looked for before a step");
        self.room -= 1;
        let report = Report::exec_trade(*self.stamp, shown.order.session, &body);
        let Some(settled) = settled else { return self.out.fill(report, shown.order.account) };
        let [first, second] = settled.parts(report);
        self.out.fill(first, shown.order.account);
        self.push(second);
    }

    #[inline(always)]
    pub(crate) fn replaced(
        &mut self,
        exec_id: ExecId,
        shown: OrderView<'_>,
        orig_cl_ord_id: ClOrdId,
    ) {
        let order = shown.now(0);
        let body = ExecReplaced { order, exec_id, orig_cl_ord_id };
        self.push(Report::exec_replaced(*self.stamp, shown.order.session, &body));
    }

    /// Reports a cancellation with LeavesQty 0. `shown` is the order just before it ended.
    #[inline(always)]
    pub(crate) fn canceled(
        &mut self,
        exec_id: ExecId,
        shown: OrderView<'_>,
        reason: CancelReason,
        request_cl_ord_id: ClOrdId,
    ) {
        let order = shown.state(Qty(0), ended_by(reason), reason.code());
        let body = ExecCanceled { order, exec_id, request_cl_ord_id };
        self.push(Report::exec_canceled(*self.stamp, shown.order.session, &body));
    }

    /// Reports that an order ends for lack of funds. Only with `names_funds` does the report say
    /// so.
    pub(crate) fn canceled_for_funds(
        &mut self,
        exec_id: ExecId,
        shown: OrderView<'_>,
        names_funds: bool,
    ) {
        let order = shown.state(Qty(0), OrdStatus::Canceled, CancelReason::PriceBand.code());
        let body = ExecCanceled { order, exec_id, request_cl_ord_id: shown.order.cl_ord_id };
        let body = body.with_lack_of_funds(names_funds);
        self.push(Report::exec_canceled(*self.stamp, shown.order.session, &body));
    }

    pub(crate) fn canceled_marked(&mut self, exec_id: ExecId, shown: OrderView<'_>, mark: u8) {
        let order = shown.state(Qty(0), OrdStatus::Canceled, CancelReason::Killed.code());
        let order = OrderState { reserved: mark, ..order };
        let body = ExecCanceled { order, exec_id, request_cl_ord_id: shown.order.cl_ord_id };
        self.push(Report::exec_canceled(*self.stamp, shown.order.session, &body));
    }

    pub(crate) fn triggered(&mut self, exec_id: ExecId, shown: OrderView<'_>) {
        let body = ExecTriggered { order: shown.now(0), exec_id };
        self.push(Report::exec_triggered(*self.stamp, shown.order.session, &body));
    }

    pub(crate) fn restated(&mut self, exec_id: ExecId, shown: OrderView<'_>) {
        let body = ExecRestated { order: shown.now(0), exec_id };
        self.push(Report::exec_restated(*self.stamp, shown.order.session, &body));
    }

    /// Replies to an administrative command, unless the node itself issued it.
    pub(crate) fn steered(&mut self, to: Steered, result: SteeringResult, total_affected: u64) {
        if to.session == SessionSlot::NONE {
            return;
        }
        let body = SteeringReport {
            request_id: to.request_id,
            total_affected,
            command: to.command.code(),
            result,
            reserved: [0; 6],
        };
        self.push(Report::steering(*self.stamp, to.session, &body));
    }

    /// Reports a rejected order. `asked` carries the price at which it was rejected.
    pub(crate) fn rejected(
        &mut self,
        exec_id: ExecId,
        session: SessionSlot,
        asked: &NewOrder,
        reason: OrderRejectReason,
    ) {
        let order = OrderState {
            order_id: OrderId(0),
            cl_ord_id: asked.cl_ord_id,
            price: asked.price,
            qty: asked.qty,
            leaves_qty: Qty(0),
            cum_qty: Qty(0),
            symbol: asked.symbol,
            side: asked.side,
            ord_status: OrdStatus::Rejected,
            detail: reason.code(),
            reserved: 0,
        };
        let body = ExecRejected { order, exec_id };
        self.push(Report::exec_rejected(*self.stamp, session, &body));
    }

    pub(crate) fn cancel_reject(
        &mut self,
        session: SessionSlot,
        refused: Refused,
        reason: CancelRejectReason,
    ) {
        let body = CancelReject {
            cl_ord_id: refused.cl_ord_id,
            orig_cl_ord_id: refused.orig_cl_ord_id,
            order_id: refused.order_id,
            reason,
            ord_status: refused.ord_status,
            response_to: refused.response_to,
            reserved: [0; 5],
        };
        self.push(Report::cancel_reject(*self.stamp, session, &body));
    }

    pub(crate) fn mass_action(
        &mut self,
        report_id: u64,
        session: SessionSlot,
        asked: &MassAction,
        outcome: Result<u32, MassActionRejectReason>,
    ) {
        let body = MassActionReport {
            cl_ord_id: asked.cl_ord_id,
            report_id,
            symbol: match asked.scope {
                MassActionScope::Security => asked.symbol,
                MassActionScope::AllOrders => SymbolId(0),
            },
            account: asked.account,
            total_affected: outcome.unwrap_or(0),
            action: asked.action,
            scope: asked.scope,
            response: match outcome {
                Ok(_) => MassActionResponse::Completed,
                Err(_) => MassActionResponse::Rejected,
            },
            reject_reason: outcome.err().unwrap_or(MassActionRejectReason::None),
            side: asked.side,
            reserved: [0; 7],
        };
        self.push(Report::mass_action(*self.stamp, session, &body));
    }

    /// Reports a live order's status under `cl_ord_id`, its current or a former ClOrdID.
    pub(crate) fn status(
        &mut self,
        session: SessionSlot,
        shown: OrderView<'_>,
        cl_ord_id: ClOrdId,
    ) {
        let order = OrderState { cl_ord_id, ..shown.now(0) };
        self.push(Report::exec_status(*self.stamp, session, &ExecStatus { order }));
    }

    /// Reports an ended order's final status under `cl_ord_id`, its last or a former ClOrdID.
    pub(crate) fn ended_status(
        &mut self,
        session: SessionSlot,
        ended: &EndedOrder,
        cl_ord_id: ClOrdId,
    ) {
        let order = ended.state(cl_ord_id);
        self.push(Report::exec_status(*self.stamp, session, &ExecStatus { order }));
    }

    /// Reports that no order matches the status query.
    pub(crate) fn unknown_status(&mut self, session: SessionSlot, asked: &OrderStatusQuery) {
        let order = OrderState {
            order_id: asked.order_id,
            cl_ord_id: asked.cl_ord_id,
            price: Price::NULL,
            qty: Qty(0),
            leaves_qty: Qty(0),
            cum_qty: Qty(0),
            symbol: asked.symbol,
            side: asked.side,
            ord_status: OrdStatus::Rejected,
            detail: OrderRejectReason::UnknownOrder.code(),
            reserved: 0,
        };
        self.push(Report::exec_status(*self.stamp, session, &ExecStatus { order }));
    }
}
