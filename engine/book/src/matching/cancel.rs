//! OrderCancelRequest and OrderReduceRequest.
//!
//! Inputs -> outputs: [`CancelOrder`] -> Canceled or CancelReject; [`ReduceOrder`] -> Replaced,
//! Canceled or CancelReject.
//! Invariants: a refused request changes nothing; another session's order is reported as unknown; a
//! reduced order keeps its priority.
//! Not here: replaces (replace.rs), which identify their order in the same way.

use crate::book::{Book, Step};
use crate::reports::{Emit, Refused};
use crate::tables::ended_orders::Past;
use crate::tables::ended_orders::Sought;
use crate::tables::orders::{Slot, flag};
use gavel_contract::Outbox;
use gavel_types::{
    CancelOrder, CancelReason, CancelRejectReason, ClOrdId, EventKind, Feature, OrdStatus, OrderId,
    Qty, ReduceOrder, SessionSlot, Side, SymbolId,
};

/// The fields by which a cancel, reduce or replace identifies its order.
#[derive(Clone, Copy)]
pub(crate) struct Target {
    /// The request's own ClOrdID (tag 11).
    pub(crate) cl_ord_id: ClOrdId,
    pub(crate) orig_cl_ord_id: ClOrdId,
    pub(crate) order_id: OrderId,
    pub(crate) symbol: SymbolId,
    pub(crate) side: Side,
    /// CxlRejResponseTo (tag 434), for use in a CancelReject.
    pub(crate) response_to: u8,
    /// True if a ClOrdID that a replace has superseded finds the order too.
    pub(crate) takes_former_id: bool,
}

/// Builds a [`Target`] from a cancel, reduce or replace request.
macro_rules! target {
    ($asked:expr, $response_to:literal) => {
        $crate::matching::cancel::Target {
            cl_ord_id: $asked.cl_ord_id,
            orig_cl_ord_id: $asked.orig_cl_ord_id,
            order_id: $asked.order_id,
            symbol: $asked.symbol,
            side: $asked.side,
            response_to: $response_to,
            takes_former_id: false,
        }
    };
}
pub(crate) use target;

impl Book {
    /// The general path of a cancel.
    #[inline(never)]
    pub(crate) fn cancel(
        &mut self,
        session: SessionSlot,
        asked: &CancelOrder,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        self.failpoint("cancel");
        let mut target = target!(asked, b'1');
        if self.has(Feature::CancelByFormerId) {
            match asked.order_id {
                CancelOrder::PRESENT_ID_ONLY => target.order_id = OrderId(0),
                _ => target.takes_former_id = true,
            }
        }
        let Some(slot) = self.target(session, &target, emit) else {
            return Step::Done;
        };
        let book = self.orders.order(slot).book;
        self.cancel_resting(slot, CancelReason::Requested, asked.cl_ord_id, emit);
        self.finish_symbol(book)
    }

    pub(crate) fn reduce(
        &mut self,
        session: SessionSlot,
        asked: &ReduceOrder,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let target = target!(asked, b'2');
        let Some(slot) = self.target(session, &target, emit) else {
            return Step::Done;
        };
        let order = *self.orders.order(slot);
        let is_behind = self.is_busy(order.book);
        let is_lots = self.books[order.book.index()].rules.is_lots(asked.by);
        if asked.by == Qty(0) || !is_lots {
            self.refuse(slot, &target, CancelRejectReason::IncorrectQuantity, emit);
        } else if asked.by >= self.orders.open(slot) {
            self.cancel_resting(slot, CancelReason::Requested, asked.cl_ord_id, emit);
        } else {
            self.decrease(slot, asked.by, emit);
            emit.replaced(self.counters.exec(), self.view(slot), order.cl_ord_id);
            if order.is(flag::ALL_OR_NONE) && self.is_continuous(order.book) && !is_behind {
                return self.retry_one_aon(slot);
            }
        }
        self.finish_symbol(order.book)
    }

    /// Reduces a live order by `by`, hidden quantity first. The order keeps its queue position.
    pub(crate) fn decrease(&mut self, slot: Slot, by: Qty, emit: &mut Emit<'_, impl Outbox>) {
        let from_hidden = self.orders.hidden(slot).min(by);
        if from_hidden > Qty(0) {
            self.hide_less(slot, from_hidden);
            self.publish_order(slot, EventKind::Reduce, Qty(0), emit);
        }
        let displayed = Qty(by.0 - from_hidden.0);
        if displayed > Qty(0) {
            self.lessen(slot, displayed);
            self.publish_order(slot, EventKind::Reduce, displayed, emit);
        }
    }

    fn hide_less(&mut self, slot: Slot, by: Qty) {
        self.hold_less(slot, by);
        let open = self.orders.open(slot);
        if self.orders.order(slot).is(flag::RISK_TRACKED) {
            self.opened(slot, open, Qty(open.0 - by.0));
        }
        self.orders.order_mut(slot).qty.0 -= by.0;
        self.hide(slot, Qty(self.orders.hidden(slot).0 - by.0));
    }

    /// Finds the live order that the request identifies; refuses the request if there is none, or
    /// if an uncross is trading it.
    #[inline]
    pub(crate) fn target(
        &self,
        session: SessionSlot,
        target: &Target,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Option<Slot> {
        let Some(slot) = self.named(session, target.order_id, target.orig_cl_ord_id) else {
            return self.former_target(session, target, emit);
        };
        let shown = self.view(slot);
        if shown.symbol != target.symbol || shown.order.side != target.side {
            self.refuse(slot, target, CancelRejectReason::Mismatch, emit);
            return None;
        }
        if self.is_in_uncross(slot) {
            self.refuse(slot, target, CancelRejectReason::ExchangeClosed, emit);
            return None;
        }
        Some(slot)
    }

    /// As [`Self::target`], for a request whose ids no live order of the session has.
    #[cold]
    #[inline(never)]
    fn former_target(
        &self,
        session: SessionSlot,
        target: &Target,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Option<Slot> {
        match self.formerly_named(session, target) {
            Some(slot) if !self.is_in_uncross(slot) => return Some(slot),
            Some(slot) => self.refuse(slot, target, CancelRejectReason::ExchangeClosed, emit),
            None => self.refuse_past(session, target, emit),
        }
        None
    }

    /// The live order that a cancel names by a ClOrdID which a replace has superseded. The sender
    /// may not know yet whether that replace was accepted.
    #[cold]
    fn formerly_named(&self, session: SessionSlot, target: &Target) -> Option<Slot> {
        let Target { orig_cl_ord_id, order_id, symbol, side, takes_former_id, .. } = *target;
        if !takes_former_id {
            return None;
        }
        match self.past(session, &Sought { order_id, cl_ord_id: orig_cl_ord_id, symbol, side }) {
            Past::Renamed(slot) => Some(slot),
            _ => None,
        }
    }

    /// Notes that a refused order or replace has asked for this ClOrdID. A cancel that follows
    /// means the refused request's order, which is `own` or else 0, and no other that once had the
    /// id.
    #[cold]
    pub(crate) fn refuse_id(&mut self, session: SessionSlot, name: ClOrdId, own: OrderId) {
        if self.has(Feature::CancelByFormerId) {
            self.ended.release_name(session, name, own);
        }
    }

    /// Refuses a request that names no live order.
    #[cold]
    fn refuse_past(&self, session: SessionSlot, target: &Target, emit: &mut Emit<'_, impl Outbox>) {
        use CancelRejectReason::{TooLateToCancel, UnknownOrder};
        let Target { orig_cl_ord_id, order_id, symbol, side, .. } = *target;
        let sought = Sought { order_id, cl_ord_id: orig_cl_ord_id, symbol, side };
        let past = match emit.rules.has(Feature::TradingDays) {
            true => self.past_in_firm(session, &sought),
            false => Past::Never,
        };
        let (reason, order_id, ord_status) = match past {
            Past::Ended(order) => {
                let status = order.end().expect("an order that ended has a status");
                (TooLateToCancel, order.order_id, status)
            }
            Past::Renamed(slot) => (UnknownOrder, self.orders.id(slot), self.orders.status(slot)),
            Past::Forgotten => (TooLateToCancel, order_id, OrdStatus::Rejected),
            Past::Never => (UnknownOrder, order_id, OrdStatus::Rejected),
        };
        let cl_ord_id = target.cl_ord_id;
        let response_to = target.response_to;
        let refused = Refused { cl_ord_id, orig_cl_ord_id, order_id, ord_status, response_to };
        emit.cancel_reject(session, refused, reason);
    }

    /// Refuses a request whose order is live.
    pub(crate) fn refuse(
        &self,
        slot: Slot,
        target: &Target,
        reason: CancelRejectReason,
        emit: &mut Emit<'_, impl Outbox>,
    ) {
        let order = self.orders.order(slot);
        let refused = Refused {
            cl_ord_id: target.cl_ord_id,
            orig_cl_ord_id: target.orig_cl_ord_id,
            order_id: self.orders.id(slot),
            ord_status: self.orders.status(slot),
            response_to: target.response_to,
        };
        emit.cancel_reject(order.session, refused, reason);
    }
}
