//! Lists and cancels the orders of all of a firm's sessions, as a backup session must.
//!
//! Invariants: only a session that has a firm reaches other sessions' orders, and only by naming
//! that firm or an OrderID. A listed order takes no MsgSeqNum until its message is logged.
//! Limits: one list at a time, at the pace of lists (order_status.rs).

use super::connection::{Connected, Step};
use super::order_entry::{Draft, Refusal};
use crate::codec::parties::EXECUTING_FIRM;
use crate::codec::{Message, Put, msg_type, tag};
use crate::session_state::log_records::{Asked, Entry};
use crate::session_state::reason_codes::{OTHER, business_rejected};
use crate::session_state::{Execution, Order};
use crate::{FirmSelection, Instruments, Report, Request};
use gavel_types::{
    BusinessRejectReason, CancelOrder, OrderRejectReason, OrderStatusQuery, SymbolId,
};
use gavel_wire::client::Application;

#[derive(Debug, Default)]
pub(super) struct FirmOrders {
    list: Option<List>,
    /// The node's throttle has refused a page, which the next timer asks for again.
    pub(super) is_throttled: bool,
    /// The MsgSeqNum after the last cancel of one order, and once known, whether it cancelled.
    cancel: Option<(u64, Option<bool>)>,
}

/// An answer to an OrderMassStatusRequest. It is sent once it is whole, because each of its
/// messages has the number of all.
#[derive(Debug)]
struct List {
    selection: FirmSelection,
    /// The fields of the request that its answers repeat, as in [`Asked`].
    route: Vec<u8>,
    echo: Vec<u8>,
    extra: Vec<u8>,
    side: u8,
    /// Where the next page begins; `None` after the last page.
    cursor: Option<u64>,
    is_asking: bool,
    orders: Vec<Order>,
    sent: usize,
}

impl Draft<'_> {
    /// True if a request for many orders names the session's firm as their owner.
    pub(super) fn is_for_firm(&self) -> Result<bool, Refusal> {
        let message = self.message;
        let named = match message.integer(tag::NO_TARGET_PARTY_IDS).unwrap_or(0) {
            0 if message.get(tag::MASS_STATUS_REQ_TYPE) == Some(b"8") => {
                message.party(EXECUTING_FIRM)
            }
            0 => return Ok(false),
            1 if message.integer(tag::TARGET_PARTY_ROLE) == Some(EXECUTING_FIRM) => {
                message.get(tag::TARGET_PARTY_ID)
            }
            _ => None,
        };
        match (&self.config.firm, named) {
            (None, _) => Err(Refusal(OTHER, "The session has no firm".into())),
            (Some(own), Some(named)) if own.as_bytes() == named => Ok(true),
            (Some(own), _) => {
                Err(Refusal(OTHER, format!("The one party must be the firm {own}, with role 1")))
            }
        }
    }

    /// The firm's orders in one instrument or in all, that fit the request's filters.
    pub(super) fn firm_selection(
        &self,
        symbol: Option<SymbolId>,
    ) -> Result<FirmSelection, Refusal> {
        let (account, side) = self.filters()?;
        let instrument = symbol.and_then(|it| self.instruments.by_id(it)).map(|it| it.notice);
        let request_id = self.cl_ord_id().0;
        Ok(FirmSelection { request_id, order_id: None, instrument, account, side })
    }
}

impl Connected<'_> {
    /// Carries out a cancel whose OrderID is none of the session's. The request stays unread until
    /// the node has tried the cancel, and is then answered from the order's final status.
    pub(super) fn cancel_for_firm(
        &mut self,
        asked: Asked<'_>,
        selection: FirmSelection,
        ordinary: CancelOrder,
    ) -> Step {
        let number = self.peer.next_in;
        let has_cancelled = match self.peer.firm_orders.cancel.filter(|it| it.0 == number) {
            Some((_, Some(has_cancelled))) => has_cancelled,
            Some((_, None)) => return Step::Wait,
            None if !self.link.is_idle() => return Step::Wait,
            None => {
                self.peer.firm_orders.cancel = Some((number, None));
                self.link.push_for_firm(Request::FirmCancel(selection));
                return Step::Wait;
            }
        };
        self.peer.firm_orders.cancel = None;
        let CancelOrder { cl_ord_id, symbol, side, .. } = ordinary;
        let order_id = selection.order_id.unwrap_or_default();
        let status = OrderStatusQuery { cl_ord_id, order_id, symbol, side, reserved: [0; 3] };
        self.note(Entry::Request(asked));
        self.link.push_application(match has_cancelled {
            true => Application::OrderStatus(status),
            false => Application::Cancel(ordinary),
        });
        Step::Done
    }

    /// Takes each report while a cancel for the firm is the oldest unconfirmed request.
    pub(super) fn on_firm_cancel(&mut self, report: &Report) {
        if let Some((_, outcome @ None)) = &mut self.peer.firm_orders.cancel
            && report.is_answer()
        {
            *outcome = Some(matches!(report, Report::MassAction(it) if it.total_affected > 0));
        }
    }

    pub(super) fn list_for_firm(
        &mut self,
        message: &Message<'_>,
        asked: Asked<'_>,
        selection: FirmSelection,
    ) {
        if self.peer.firm_orders.list.is_some() {
            return self
                .reject_business(message, "An earlier list of the firm's orders is unfinished");
        }
        self.note(Entry::Heard);
        self.peer.firm_orders.list = Some(List {
            selection,
            route: asked.route.into(),
            echo: asked.echo.into(),
            extra: asked.extra.into(),
            side: asked.side,
            cursor: Some(0),
            is_asking: false,
            orders: Vec::new(),
            sent: 0,
        });
    }

    /// Takes each report while a request for a page is the oldest unconfirmed one.
    pub(super) fn on_order_page(&mut self, report: &Report, known: &Instruments) {
        let Some(list) = &mut self.peer.firm_orders.list else { return };
        list.is_asking &= !report.is_answer();
        match report {
            Report::OpenOrder(open) => list.orders.push(Order::listed(open, self.config, known)),
            Report::OpenOrdersEnd(end) => list.cursor = Some(end.cursor).filter(|it| *it != 0),
            Report::BusinessReject(it)
                if it.reason == BusinessRejectReason::ThrottleLimitExceeded =>
            {
                self.peer.firm_orders.is_throttled = true;
            }
            Report::BusinessReject(reject) if report.is_answer() => {
                let (code, text) = business_rejected(reject);
                self.refuse_list(code, &text);
            }
            _ => {}
        }
    }

    /// Asks for the next page or sends the next orders, as far as the log and the firm keep up.
    pub(super) fn serve_order_lists(&mut self) {
        while self.peer.firm_orders.list.is_some()
            && self.has_room_for_lists()
            && !self.has_listed_enough()
            && let Some(list) = &mut self.peer.firm_orders.list
        {
            if let Some(cursor) = list.cursor {
                if !list.is_asking && !self.peer.firm_orders.is_throttled {
                    list.is_asking = true;
                    self.link.push_for_firm(Request::OpenOrders(list.selection, cursor));
                }
                return;
            }
            if list.orders.is_empty() {
                return self.refuse_list(OrderRejectReason::UnknownOrder.code(), "No live order");
            }
            self.send_next_order();
        }
    }

    fn send_next_order(&mut self) {
        let Some(mut list) = self.peer.firm_orders.list.take() else { return };
        let listed = &list.orders[list.sent];
        // The session's own orders have all their FIX fields, and are no older than its reports.
        let own = self.history.fold.order(listed.state.order_id);
        let order = own.as_deref().unwrap_or(listed);
        let status = Execution::status(order, self.now.utc);
        let version = self.config.version;
        let is_last = list.sent + 1 == list.orders.len();
        self.count_listed(1);
        self.send_routed(msg_type::EXECUTION_REPORT, &list.route, |body| {
            status.write_own(version, body);
            body.extend_from_slice(&list.extra);
            body.number(tag::TOT_NUM_REPORTS, list.orders.len() as u64)
                .flag(tag::LAST_RPT_REQUESTED, is_last);
        });
        list.sent += 1;
        self.peer.firm_orders.list = (!is_last).then_some(list);
    }

    /// Ends the list with one report that has no order. `code` is an OrdRejReason.
    fn refuse_list(&mut self, code: u8, text: &str) {
        let Some(mut list) = self.peer.firm_orders.list.take() else { return };
        list.extra.number(tag::TOT_NUM_REPORTS, 0).flag(tag::LAST_RPT_REQUESTED, true);
        let asked = Asked {
            kind: msg_type::ORDER_MASS_STATUS_REQUEST,
            route: &list.route,
            echo: &list.echo,
            extra: &list.extra,
            side: list.side,
            ..Asked::default()
        };
        self.note(Entry::Refused(asked, code, text.as_bytes()));
    }
}
