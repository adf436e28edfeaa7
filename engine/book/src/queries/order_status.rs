//! OrderStatusRequest: an order's current or final state.
//!
//! Inputs -> outputs: [`OrderStatusQuery`] -> one Status, or a BusinessReject if the order may have
//! dropped out of the session's history.
//! Invariants: no state or counter changes; another firm's order is reported as unknown.
//! Limits: those of tables/ended_orders.rs.

use crate::ORDER_STATUS_REQUEST_TEMPLATE;
use crate::book::Book;
use crate::reports::Emit;
use crate::tables::ended_orders::{EndedOrder, Past, Sought};
use crate::tables::orders::Slot;
use gavel_contract::Outbox;
use gavel_types::{
    BusinessReject, BusinessRejectReason, ClOrdId, Command, Feature, OrderId, OrderSelection,
    OrderState, OrderStatusQuery, Participant, Report, SessionSlot, Side,
};

/// The FIX tag of ClOrdID.
const TAG_CL_ORD_ID: u32 = 11;
/// The FIX tag of OrderID.
const TAG_ORDER_ID: u32 = 37;

impl Book {
    /// The newest order of a session that has or had this ClOrdID, if it is live or remembered.
    #[must_use]
    pub fn order_state(&self, session: SessionSlot, cl_ord_id: ClOrdId) -> Option<OrderState> {
        let order_id = OrderId(0);
        if let Some(slot) = self.named(session, order_id, cl_ord_id) {
            return Some(self.view(slot).now(0));
        }
        let known = self.ended.find_name(session, cl_ord_id)?;
        let symbol = known.symbol;
        let side = Side::from_code(known.side)?;
        match self.past(session, &Sought { order_id, cl_ord_id, symbol, side }) {
            Past::Renamed(slot) => Some(self.view(slot).now(0)),
            Past::Ended(order) => Some(order.state(order.cl_ord_id)),
            Past::Forgotten | Past::Never => None,
        }
    }

    pub(crate) fn order_status(
        &self,
        command: &Command,
        asked: &OrderStatusQuery,
        emit: &mut Emit<'_, impl Outbox>,
    ) {
        let session = command.session;
        let named = self.named(session, asked.order_id, asked.cl_ord_id);
        let named = named.or_else(|| self.live_in_firm(session, asked.order_id));
        let meant = named.map(|slot| self.view(slot)).filter(|shown| {
            // A live order matches only if its symbol and side equal those of the query.
            shown.symbol == asked.symbol && shown.order.side == asked.side
        });
        if let Some(shown) = meant {
            return emit.status(session, shown, shown.order.cl_ord_id);
        }
        if !emit.rules.has(Feature::TradingDays) {
            return emit.unknown_status(session, asked);
        }
        let OrderStatusQuery { order_id, cl_ord_id, symbol, side, .. } = *asked;
        let sought = Sought { order_id, cl_ord_id, symbol, side };
        match self.past_in_firm(session, &sought) {
            Past::Renamed(slot) => emit.status(session, self.view(slot), cl_ord_id),
            Past::Ended(order) => {
                let name = if order_id == OrderId(0) { cl_ord_id } else { order.cl_ord_id };
                emit.ended_status(session, order, name);
            }
            Past::Forgotten => {
                let is_named = order_id == OrderId(0);
                let body = BusinessReject {
                    ref_seq: command.client_seq,
                    ref_id: cl_ord_id.0,
                    ref_tag: if is_named { TAG_CL_ORD_ID } else { TAG_ORDER_ID },
                    ref_template: ORDER_STATUS_REQUEST_TEMPLATE,
                    reason: BusinessRejectReason::Other,
                    reserved: 0,
                };
                emit.push(Report::business_reject(emit.stamp(), session, &body));
            }
            Past::Never => emit.unknown_status(session, asked),
        }
    }

    /// The session's participant, if it is a firm that may ask for this OrderID in all its
    /// sessions.
    fn asking_firm(&self, session: SessionSlot, order_id: OrderId) -> Option<Participant> {
        let own = self.participants[session.0 as usize];
        (own.firm != 0 && order_id != OrderId(0) && self.has(Feature::AccountOwners)).then_some(own)
    }

    fn live_in_firm(&self, session: SessionSlot, order_id: OrderId) -> Option<Slot> {
        let firm = self.asking_firm(session, order_id)?;
        self.orders.find(order_id).filter(|slot| self.belongs_to(firm, self.orders.order(*slot)))
    }

    /// As [`Self::past`], but an OrderID also finds the ended orders of the firm's other sessions.
    pub(crate) fn past_in_firm(&self, session: SessionSlot, sought: &Sought) -> Past<'_> {
        self.ended_in_firm(session, sought).unwrap_or_else(|| self.past(session, sought))
    }

    fn ended_in_firm(&self, session: SessionSlot, sought: &Sought) -> Option<Past<'_>> {
        let firm = self.asking_firm(session, sought.order_id)?;
        let sessions = (0..).map(SessionSlot).zip(&self.participants);
        let mut own = sessions.filter(|(_, participant)| **participant == firm);
        own.find_map(|(session, _)| self.ended.find(session, sought)).map(Past::Ended)
    }

    /// The selection of a firm's cancel, by OrderID if its ClOrdID is a former one. That is
    /// so only if no other order of the participant has or had the ClOrdID, because each session
    /// may number its orders from 1.
    pub(crate) fn resolve_former_id(
        &self,
        of: Participant,
        asked: &OrderSelection,
    ) -> OrderSelection {
        let name = asked.cl_ord_id;
        if name == ClOrdId(0) || !self.has(Feature::CancelByFormerId) {
            return *asked;
        }
        self.note_effort(self.participants.len() as u64);
        let fits = |order: &EndedOrder| {
            [OrderId(0), order.order_id].contains(&asked.order_id)
                && [0, order.side].contains(&asked.side)
                && (!asked.has_symbol || asked.symbol == order.symbol)
        };
        let sessions = (0..self.participants.len() as u32).map(SessionSlot);
        let mut live = sessions.clone().filter_map(|it| self.live_of_participant(of, it, name));
        if live.any(|slot| fits(&EndedOrder::of(self.view(slot), None))) {
            return *asked;
        }
        let own = sessions.filter(|it| self.participants[it.0 as usize] == of);
        let mut meant = own.filter_map(|it| self.ended.find_name(it, name)).filter(|it| fits(it));
        match (meant.next(), meant.next()) {
            (Some(only), None) if only.end().is_none() => {
                OrderSelection { order_id: only.order_id, cl_ord_id: ClOrdId(0), ..*asked }
            }
            _ => *asked,
        }
    }

    /// The live order of this session that has the ClOrdID, if it belongs to the participant.
    fn live_of_participant(
        &self,
        of: Participant,
        session: SessionSlot,
        name: ClOrdId,
    ) -> Option<Slot> {
        (self.session_orders.count(session) > 0).then_some(())?;
        let slot = self.named(session, OrderId(0), name)?;
        self.belongs_to(of, self.orders.order(slot)).then_some(slot)
    }

    /// Searches the session's history for an id that no live order has.
    pub(crate) fn past(&self, session: SessionSlot, sought: &Sought) -> Past<'_> {
        let is_live_elsewhere =
            || self.has(Feature::AccountOwners) && self.orders.find(sought.order_id).is_some();
        let unknown = || match self.ended.has_forgotten(session) && !is_live_elsewhere() {
            true => Past::Forgotten,
            false => Past::Never,
        };
        let Some(found) = self.ended.find(session, sought) else { return unknown() };
        if found.end().is_some() {
            return Past::Ended(found);
        }
        // The ClOrdID was replaced, so follow the entry's OrderID.
        let by_id = Sought { order_id: found.order_id, ..*sought };
        match self.orders.find(found.order_id) {
            Some(slot) => Past::Renamed(slot),
            None => self.ended.find(session, &by_id).map_or_else(unknown, Past::Ended),
        }
    }
}
