//! Requests for the status of one order, or of many.

use super::connection::Connected;
use super::order_entry::{Draft, Outcome, Refusal};
use crate::codec::{Message, Put, tag};

use crate::session_state::log_records::{Asked, Entry};
use gavel_types::{Nanos, OrderId, OrderRejectReason, OrderStatusQuery};
use gavel_wire::client::Application;

/// A *list* answers a request for many orders' status, or for instruments. Its entries are logged,
/// so a session gets one entry a millisecond on average, with a burst of `LISTED_BURST`.
const LISTED_COST_NS: u64 = 1_000_000;
const LISTED_BURST: u64 = 10_000;

/// A long answer pauses while this many messages are unsent, or requests unconfirmed.
const UNSENT_MAX: u64 = 512;

impl Draft<'_> {
    /// Reads an OrderStatusRequest. The node is asked only if the gateway does not know the order.
    pub(super) fn status(&mut self) -> Result<Outcome, Refusal> {
        if !self.link.is_idle() {
            return Ok(Outcome::Wait);
        }
        let symbol = self.symbol();
        let (cl_ord_id, order_id) = self.target(tag::CL_ORD_ID)?;
        let target = (cl_ord_id, self.foreign_order_id(cl_ord_id).unwrap_or(order_id));
        let id = self.order_id();
        let by_id = id.and_then(|id| self.fold.order(id));
        let by_id = by_id.filter(|it| !self.names_another(cl_ord_id, it));
        if let Some(order) = by_id.or_else(|| self.fold.order_named(target)) {
            return Ok(Outcome::Status(order.state.order_id));
        }
        // The node finds an order of any of the firm's sessions by its OrderID.
        let order_id = id.filter(|_| self.config.firm.is_some()).unwrap_or(order_id);
        let unknown = |_| Refusal::of(OrderRejectReason::UnknownOrder, "Unknown order");
        let symbol = symbol.map_err(unknown)?;
        let side = self.side()?;
        let query = OrderStatusQuery { cl_ord_id, order_id, symbol, side, reserved: [0; 3] };
        Ok(Outcome::Submit(Application::OrderStatus(query)))
    }

    /// Reads an OrderMassStatusRequest, and finds the live orders that match it.
    pub(super) fn mass_status(&mut self) -> Result<Outcome, Refusal> {
        if !self.link.is_idle() {
            return Ok(Outcome::Wait);
        }
        let message = self.message;
        let symbol = match (message.get(tag::MASS_STATUS_REQ_TYPE), self.symbol()) {
            (Some(b"1"), symbol) => Some(symbol?),
            (Some(b"7" | b"8"), _) => None,
            _ => return Err(Refusal::unsupported("MassStatusReqType (585) must be 1, 7 or 8")),
        };
        if self.is_for_firm()? {
            return self.firm_selection(symbol).map(Outcome::ListForFirm);
        }
        let matching = self.fold.orders.live().into_iter().filter(|order| {
            symbol.is_none_or(|symbol| symbol == order.state.symbol)
                && message
                    .code(tag::SIDE)
                    .is_none_or(|side| [order.state.side.code(), order.side()].contains(&side))
                && message.get(tag::ACCOUNT).is_none_or(|account| self.is_for(order, account))
        });
        Ok(Outcome::MassStatus(matching.map(|order| order.state.order_id).collect()))
    }
}

impl Connected<'_> {
    /// True while the session is over its rate limit on lists.
    pub(super) fn has_listed_enough(&self) -> bool {
        self.link.listed_until.since(self.now.mono) > LISTED_BURST * LISTED_COST_NS
    }

    /// True if the log and the firm keep up with a long answer.
    pub(super) fn has_room_for_lists(&self) -> bool {
        self.peer.is_logged_on()
            && self.link.unconfirmed() < UNSENT_MAX
            && self.peer.outflow.unsent(&self.history.fold.store) < UNSENT_MAX
    }

    /// Rejects a request for a list, and returns true, if the session is over its rate limit.
    pub(super) fn refuses_list(&mut self, message: &Message<'_>) -> bool {
        let is_used_up = self.has_listed_enough();
        if is_used_up {
            self.reject_business(message, "Too many requests for lists: ask again later");
        }
        is_used_up
    }

    /// Counts this many entries against the rate limit on lists.
    pub(super) fn count_listed(&mut self, count: usize) {
        let from = self.link.listed_until.max(self.now.mono);
        self.link.listed_until = Nanos(from.0 + count as u64 * LISTED_COST_NS);
    }

    /// Answers with a report for each order, or with one that says that there is none.
    pub(super) fn mass_status(&mut self, asked: Asked<'_>, orders: &[OrderId]) {
        self.count_listed(orders.len());
        let extra = |is_last| {
            let mut extra = asked.extra.to_vec();
            extra
                .number(tag::TOT_NUM_REPORTS, orders.len() as u64)
                .flag(tag::LAST_RPT_REQUESTED, is_last);
            extra
        };
        let more = extra(false);
        let last = extra(true);
        let Some((last_order, others)) = orders.split_last() else {
            let code = OrderRejectReason::UnknownOrder.code();
            return self.note(Entry::Refused(
                Asked { extra: &last, ..asked },
                code,
                b"No live order",
            ));
        };
        let asked = Asked { echo: b"", ..asked };
        self.in_parts(|turn| {
            for order in others {
                turn.note(Entry::Status(Asked { extra: &more, ..asked }, *order));
            }
        });
        self.note(Entry::Status(Asked { extra: &last, ..asked }, *last_order));
    }

    /// Logs part of an answer without advancing the inbound MsgSeqNum. If a failover cuts the
    /// answer short, the request is asked for again.
    pub(super) fn in_parts(&mut self, write: impl FnOnce(&mut Self)) {
        self.peer.next_in -= 1;
        write(self);
        self.peer.next_in += 1;
    }
}
