//! Lists the live orders of all sessions of a participant, a page for each request.
//!
//! Inputs -> outputs: OpenOrdersRequest -> an OpenOrder for each order, then OpenOrdersEnd.
//! Invariants: nothing is kept between two pages. An order that is live from the first page to the
//! last is listed exactly once.
//! Limits: [`PAGE_ORDERS_MAX`], [`PAGE_SLOTS_MAX`].
//! Not here: FirmCancelRequest, which is a mass cancel of the inner machine.

use crate::sessions::timers::Pause;
use crate::symbol_move::MoveState;
use crate::{Session, Sessioned};
use core::ops::Range;
use gavel_contract::{OrderMachine, Outbox, StepResult};
use gavel_types::limits::{PAGE_ORDERS_MAX, PAGE_SLOTS_MAX};
use gavel_types::{
    Body, BusinessRejectReason, LogRecord, OpenOrder, OpenOrdersEnd, OrderId, OrderSelection,
    Report,
};
use gavel_wire::client::refusal;

/// The page that the current record is making.
#[derive(Debug)]
pub(crate) struct Page {
    /// The order slots that are still to be searched.
    slots: Range<u32>,
    /// The slot at which the whole list ends.
    list_end: u32,
    count: u64,
}

impl<M: OrderMachine> Sessioned<M> {
    /// Answers OpenOrdersRequest. Called again after each pause.
    #[cold]
    #[inline(never)]
    pub(crate) fn list_orders(
        &mut self,
        record: &LogRecord,
        asked: &OrderSelection,
        out: &mut impl Outbox,
    ) -> StepResult {
        gavel_contract::failpoint(self.machine.probe(), "list-orders");
        let Some(mut page) = self.page.take().or_else(|| self.begin_page(record, asked, out))
        else {
            return StepResult::Done;
        };
        let stamp = record.stamp;
        let to = record.command.session;
        let of = self.sessions[to.0 as usize].participant();
        while page.count < PAGE_ORDERS_MAX {
            if out.free() <= OpenOrder::PARTS {
                self.page = Some(page);
                self.pause = Some(Pause::Waiting(*record));
                return StepResult::Paused;
            }
            let Some((owner, order)) = self.machine.first_open_order(of, asked, page.slots.clone())
            else {
                page.slots.start = page.slots.end;
                break;
            };
            page.slots.start = order.order_id.0 as u32 + 1;
            // The orders of a symbol that is arriving are live at the other cluster.
            if matches!(self.move_state(order.symbol).0, MoveState::Open | MoveState::Frozen) {
                let order = OpenOrder { session: self.sessions[owner.0 as usize].uuid, ..order };
                order.parts(stamp, to).for_each(|part| self.push(part, out));
                page.count += 1;
            }
        }
        let cursor = if page.slots.start < page.list_end { page.slots.start.into() } else { 0 };
        let end = OpenOrdersEnd { request_id: asked.request_id, count: page.count, cursor };
        self.push(Report::open_orders_end(stamp, to, &end), out);
        StepResult::Done
    }

    /// Returns `None` if the request is a duplicate, or was refused.
    fn begin_page(
        &mut self,
        record: &LogRecord,
        asked: &OrderSelection,
        out: &mut impl Outbox,
    ) -> Option<Page> {
        if !self.take_seq(record, out) {
            return None;
        }
        let command = &record.command;
        let Session { uuid, key_id, role, .. } = self.sessions[command.session.0 as usize];
        let refused = match self.role_of(&uuid, key_id, role) {
            None => Some(refusal(command, BusinessRejectReason::NotAuthorized)),
            Some(_) => self.check_route(record),
        };
        if let Some(why) = refused.or_else(|| self.check_mark(command, &Body::OpenOrders(asked))) {
            self.refuse(record, &why, out);
            return None;
        }
        let used = self.machine.used_order_slots();
        let (first, list_end) = match asked.order_id {
            OrderId(0) => (asked.cursor.min(used.into()) as u32, used),
            OrderId(id) => (id as u32, used.min((id as u32).saturating_add(1))),
        };
        let slots = first..list_end.min(first.saturating_add(PAGE_SLOTS_MAX));
        Some(Page { slots, list_end, count: 0 })
    }
}
