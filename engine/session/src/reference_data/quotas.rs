//! Holds each firm to its quota of the live orders, and tells the inner machine the other quotas.
//!
//! Inputs -> outputs: a firm's new order -> it goes on, or is rejected as BookFull.
//! Invariants: everything here follows from the reference data and the sessions, so it is not
//! saved.
//! Limits: the check is one comparison until the venue's live orders reach 3/4 of their limit, or
//! the smallest fixed quota. From then on it may sum the orders of all of the firm's sessions.
//! Not here: the quotas of sessions and connections (sessions/eviction.rs), of levels and positions
//! (the inner machine), of accounts and rows (gavel-venue).

use crate::Sessioned;
use crate::sessions::report_numbering::Numbering;
use alloc::vec;
use alloc::vec::Vec;
use gavel_contract::{OrderMachine, Outbox, StepResult};
use gavel_types::limits::FIRMS_MAX;
use gavel_types::{
    Command, ExecRejected, Feature, FirmId, LogRecord, NewOrder, OrdStatus, OrdType, OrderId,
    OrderRejectReason, OrderState, Qty, Quota, QuotaEntry, Report, SessionSlot, Table, TimeInForce,
};

const NONE: SessionSlot = SessionSlot::NONE;

/// A slot's place in its firm's list of sessions. A freed slot stays there until it is reused.
#[derive(Clone, Copy, Debug)]
struct Link {
    firm: FirmId,
    before: SessionSlot,
    after: SessionSlot,
}

#[derive(Debug)]
pub(crate) struct OrderQuotas {
    /// The number of live orders in the venue below which no firm's quota needs to be checked.
    checked_from: u32,
    has_default: bool,
    /// By firm: its fixed quota of live orders (0 if none), and the head of its list of sessions.
    firms: Vec<(u32, SessionSlot)>,
    /// Each session slot's neighbours in its firm's list.
    links: Vec<Link>,
}

impl OrderQuotas {
    pub(crate) fn new(places: usize) -> Self {
        let links = vec![Link { firm: FirmId::NONE, before: NONE, after: NONE }; places];
        let firms = vec![(0, NONE); FIRMS_MAX as usize + 1];
        Self { checked_from: u32::MAX, has_default: false, firms, links }
    }

    /// Moves a slot to the list of its firm. Slots without a firm are in no list.
    pub(super) fn join(&mut self, slot: SessionSlot, firm: FirmId) {
        let Link { firm: old, before, after } = self.links[slot.0 as usize];
        if old == firm {
            return;
        }
        match self.links.get_mut(before.0 as usize) {
            Some(link) => link.after = after,
            None => self.firms[old.0 as usize].1 = after,
        }
        self.links.get_mut(after.0 as usize).into_iter().for_each(|link| link.before = before);
        let first = self.firms.get_mut(firm.0 as usize).filter(|_| firm != FirmId::NONE);
        let (firm, after) =
            first.map_or((FirmId::NONE, NONE), |it| (firm, core::mem::replace(&mut it.1, slot)));
        self.links.get_mut(after.0 as usize).into_iter().for_each(|link| link.before = slot);
        self.links[slot.0 as usize] = Link { firm, before: NONE, after };
    }

    fn sessions(&self, firm: FirmId) -> impl Iterator<Item = SessionSlot> + '_ {
        let some = |slot: SessionSlot| (slot != NONE).then_some(slot);
        let after = move |slot: &SessionSlot| some(self.links[slot.0 as usize].after);
        core::iter::successors(some(self.firms[firm.0 as usize].1), after)
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        size_of_val(&self.firms[..]) + size_of_val(&self.links[..])
    }
}

impl<M: OrderMachine> Sessioned<M> {
    /// Derives the quotas from the reference data and the limits in force.
    pub(crate) fn set_firm_quotas(&mut self) {
        let has_default = self.has(Feature::Quotas) && self.reference_data.has_default_quotas();
        let orders_max = self.orders_max();
        let own = &mut self.order_quotas;
        own.firms.iter_mut().for_each(|(quota, _)| *quota = 0);
        own.has_default = has_default;
        own.checked_from = if has_default { Quota::crowded_from(orders_max) } else { u32::MAX };
        let rows =
            self.reference_data.rows.table(Table::Shares).filter(|row| row.id <= FIRMS_MAX.into());
        let set = rows.filter_map(|row| Some((FirmId(row.id as u32), row.read::<QuotaEntry>()?)));
        self.machine.set_quotas(has_default, set.clone());
        for (firm, entry) in set.filter(|(_, entry)| entry.orders != 0) {
            own.firms[firm.0 as usize].0 = entry.orders;
            own.checked_from = own.checked_from.min(entry.orders);
        }
    }

    fn orders_max(&self) -> u32 {
        if self.regime.has_limits() { self.regime.limits } else { self.machine.made_for() }
            .orders_max
    }

    /// True if the order could stay live, resting or queued, and its firm has used up its quota.
    #[inline(always)]
    pub(crate) fn exceeds_quota(&self, record: &LogRecord, order: &NewOrder) -> bool {
        self.machine.all_live_orders() >= self.order_quotas.checked_from
            && !self.has_order_quota(record.command.session, order)
    }

    #[inline(never)]
    fn has_order_quota(&self, slot: SessionSlot, order: &NewOrder) -> bool {
        let own = &self.order_quotas;
        let live = self.machine.all_live_orders();
        let firm = own.links[slot.0 as usize].firm;
        let quota =
            Quota::of(own.firms[firm.0 as usize].0, own.has_default && firm != FirmId::NONE);
        let is_immediate = matches!(order.ord_type, OrdType::Limit | OrdType::Market)
            && matches!(order.time_in_force, TimeInForce::Ioc | TimeInForce::Fok)
            && !self.machine.has_deferred(order.symbol);
        let free = self.orders_max().saturating_sub(live);
        let held = || own.sessions(firm).map(|slot| self.machine.live_orders(slot)).sum();
        is_immediate || quota.admits(live, free) || quota.admits(held(), free)
    }

    /// Rejects an order beyond its firm's quota. A market order enters as IOC instead.
    #[cold]
    pub(crate) fn reject_for_quota(
        &mut self,
        record: &LogRecord,
        asked: &NewOrder,
        out: &mut impl Outbox,
    ) -> StepResult {
        let NewOrder { symbol, time_in_force, .. } = *asked;
        if asked.ord_type == OrdType::Market
            && matches!(time_in_force, TimeInForce::Day | TimeInForce::Gtc)
            && !self.machine.has_deferred(symbol)
        {
            let order = NewOrder { time_in_force: TimeInForce::Ioc, ..*asked };
            let Command { session, client_seq, received, .. } = record.command;
            let command = Command { received, ..Command::new_order(session, client_seq, &order) };
            let record = LogRecord { command, ..*record };
            return match self.is_for_own_account(&record, &order) {
                true => self.pass_on(&record, out),
                false => self.enter_for_other(&record, &order, out),
            };
        }
        self.reject_order(record, asked, OrderRejectReason::BookFull, out);
        StepResult::Done
    }

    /// Rejects an order that does not reach the inner machine.
    pub(crate) fn reject_order(
        &mut self,
        record: &LogRecord,
        asked: &NewOrder,
        reason: OrderRejectReason,
        out: &mut impl Outbox,
    ) {
        let NewOrder { cl_ord_id, price, qty, symbol, side, .. } = *asked;
        self.machine.note_refused_id(record.command.session, cl_ord_id);
        let order = OrderState {
            order_id: OrderId(0),
            cl_ord_id,
            price,
            qty,
            leaves_qty: Qty(0),
            cum_qty: Qty(0),
            symbol,
            side,
            ord_status: OrdStatus::Rejected,
            detail: reason.code(),
            reserved: 0,
        };
        let body = ExecRejected { order, exec_id: self.machine.take_exec_id() };
        let report = Report::exec_rejected(record.stamp, record.command.session, &body);
        Numbering::answering(out, &mut self.sessions, record.command.received).push(report);
    }
}
