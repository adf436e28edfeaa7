//! Folds the node's reports and the gateway's own answers into orders and numbered messages.

use super::execution_report::{Event, Execution};
use super::live_orders::Origin;
use super::log_records::{Asked, Outgoing};
use super::rejects_and_status::Answer;
use super::{Class, Fate, Fold, Order, Stored, number_of, reason_codes};
use crate::codec::msg_type;
use crate::{Config, Instruments, Report};
use gavel_types::{ClOrdId, MassActionResponse, OrderId, Stamp, planted};
use std::borrow::Cow;

const WITHDRAWN: &[u8] =
    b"Stale order: it waited through an outage, and was taken back or its connection had ended";

impl Fold {
    /// The live or ended order with this OrderID.
    pub(crate) fn order(&self, id: OrderId) -> Option<Cow<'_, Order>> {
        self.orders.by_id(id).map(Cow::Borrowed).or_else(|| self.past.order(id).map(Cow::Owned))
    }

    /// The order with this OrderID or, if that is 0, the one that has or last had this ClOrdID.
    pub(crate) fn order_named(&self, (name, id): (ClOrdId, OrderId)) -> Option<Cow<'_, Order>> {
        if id.0 != 0 {
            return self.order(id);
        }
        let former = || self.order(self.past.fates(name).find(|it| it.order.0 != 0)?.order);
        self.orders.live_under(name).map(Cow::Borrowed).or_else(former)
    }

    /// Remembers a request that has given no order its ClOrdID, so that a repeat is recognised.
    pub(super) fn note_fate(&mut self, config: &Config, asked: &Asked<'_>, reject: Option<u8>) {
        if !msg_type::is_status_request(asked.kind) {
            let named = self.orders.live_under(number_of(asked.orig_cl_ord_id));
            let meant = named.map_or(asked.particulars.order_id, |it| it.state.order_id);
            let fate = Fate { origin: Origin::of(asked), order: OrderId(0), meant, reject };
            self.past.note_fate(config, number_of(asked.cl_ord_id), fate);
        }
    }

    pub(super) fn on_report(
        &mut self,
        config: &Config,
        stamp: Stamp,
        report: &Report,
        request: Option<(u64, &Asked<'_>)>,
        instruments: &Instruments,
    ) {
        if let Some((next_in, _)) = request.filter(|_| !planted!(*config, OrderNotCounted)) {
            self.next_in = next_in;
        }
        let asked = request.map(|(_, asked)| asked);
        if let Report::Protection(it) = report {
            return self.tell_of_trip(config, stamp, it);
        }
        if let Some(asked) = asked.filter(|it| it.is_for_quotes() && report.is_answer()) {
            return self.answer_quotes(config, stamp, asked, report);
        }
        // The gateway has sent a cancel in place of a new order that it has withdrawn.
        let is_withdrawn = asked.is_some_and(|it| it.kind == msg_type::NEW_ORDER_SINGLE);
        let reject = match report {
            Report::CancelReject(_) if is_withdrawn => Some(reason_codes::STALE),
            Report::Rejected(exec) => Some(exec.order.detail),
            Report::BusinessReject(reject) => Some(reason_codes::business_rejected(reject).0),
            Report::CancelReject(_) => Some(reason_codes::OTHER),
            Report::MassAction(it) if it.response == MassActionResponse::Rejected => {
                Some(reason_codes::OTHER)
            }
            _ => None,
        };
        if let Some(asked) =
            asked.filter(|_| reject.is_some() || matches!(report, Report::MassAction(_)))
        {
            self.note_fate(config, asked, reject);
        }
        if let Report::Status(exec) = report
            && let Some(asked) = asked.filter(|it| it.kind == msg_type::ORDER_CANCEL_REQUEST)
        {
            self.note_fate(config, asked, None);
            return self.answer(config, stamp, asked, |it, _| it.canceled_for_firm(&exec.order));
        }
        if self.execute(config, stamp, report, asked, instruments) {
            return;
        }
        if let Report::Instrument(symbol) = *report
            && self.orders.note_departure(symbol, stamp.time)
            && !self.moved.contains(&symbol)
        {
            self.moved.push(symbol);
        }
        let Some(asked) = asked else { return };
        self.answer(config, stamp, asked, |answer, order| match report {
            Report::CancelReject(_) if is_withdrawn => {
                answer.refuse(reason_codes::STALE, WITHDRAWN, order)
            }
            Report::CancelReject(reject) => answer.cancel_reject(reject, order),
            Report::MassAction(report) => answer.mass_action(report),
            Report::BusinessReject(reject) => {
                let (code, text) = reason_codes::business_rejected(reject);
                answer.refuse(code, text.as_bytes(), order)
            }
            _ => unreachable!("every other answer is an execution"),
        });
    }

    /// Applies a report to its order, and stores the ExecutionReport. False if it makes none.
    fn execute(
        &mut self,
        config: &Config,
        stamp: Stamp,
        report: &Report,
        asked: Option<&Asked<'_>>,
        instruments: &Instruments,
    ) -> bool {
        let mut unknown = None;
        if let Report::Bust(bust, fee) = report
            && self.orders.by_id(bust.order_id).is_none()
        {
            match self.past.order(bust.order_id) {
                Some(order) => self.orders.supply(order, instruments),
                None if planted!(*config, BustNotRecalled) => {}
                None => {
                    self.busts.add(*bust, *fee, stamp.time);
                    unknown = Some(bust.exec_id);
                }
            }
        }
        let Some(execution) = self.orders.apply(stamp.time, report, asked, instruments) else {
            return false;
        };
        // A mass quote's acknowledgement stands for the reports of its sides.
        if report.quoted().is_none() {
            self.body.clear();
            execution.write_own(config.version, &mut self.body);
            let route = asked.map_or(&execution.order.route[..], |asked| asked.route);
            let is_status = matches!(execution.event, Event::Status);
            let class = if is_status { Class::Answer } else { Class::Report };
            let message = Outgoing { kind: msg_type::EXECUTION_REPORT, route, body: &self.body };
            let mut stored = Stored::new(stamp.time, class, message);
            stored.bust = unknown;
            self.store.append(stored);
        }
        for (name, fate) in self.orders.retired.drain(..).filter(|it| it.0.quote().is_none()) {
            self.past.note_fate(config, name, fate);
        }
        // A quote that has ended is needed only for the bust of a fill.
        let is_needed = |it: &Order| it.state.cl_ord_id.quote().is_none() || it.state.cum_qty.0 > 0;
        if let Some(order) = self.orders.ended.take().filter(is_needed) {
            self.past.note_order(config, order);
        }
        true
    }

    /// Stores the answer that `write` makes under the next MsgSeqNum. `write` gets the order that
    /// the request names.
    pub(super) fn answer(
        &mut self,
        config: &Config,
        stamp: Stamp,
        asked: &Asked<'_>,
        write: impl FnOnce(Answer<'_>, Option<&Order>) -> &'static [u8],
    ) {
        let name = match asked.kind {
            msg_type::NEW_ORDER_SINGLE | msg_type::ORDER_STATUS_REQUEST => asked.cl_ord_id,
            _ => asked.orig_cl_ord_id,
        };
        let name = number_of(name);
        let orders = &self.orders;
        let order = match asked.particulars.order_id {
            _ if asked.kind == msg_type::NEW_ORDER_SINGLE => orders.live_under(name),
            OrderId(0) => orders.live_under(name).or(orders.away.get(&name)),
            id => {
                orders.by_id(id).or_else(|| orders.away.values().find(|it| it.state.order_id == id))
            }
        };
        let id = asked.particulars.order_id;
        let ended = (order.is_none() && id.0 != 0).then(|| self.past.order(id)).flatten();
        self.body.clear();
        let answer = Answer { version: config.version, stamp, asked, out: &mut self.body };
        let kind = write(answer, order.or(ended.as_ref()));
        let class =
            if msg_type::is_status_request(asked.kind) { Class::Answer } else { Class::Report };
        self.store.push(stamp.time, class, Outgoing { kind, route: asked.route, body: &self.body });
    }

    pub(super) fn status(&mut self, config: &Config, stamp: Stamp, asked: &Asked<'_>, id: OrderId) {
        let Some(order) = self.order(id).map(Cow::into_owned) else {
            // The order ended before the checkpoint from which this gateway began.
            let nothing = Outgoing { kind: msg_type::HEARTBEAT, route: b"", body: b"" };
            return self.store.push(stamp.time, Class::Session, nothing);
        };
        let time = stamp.time;
        let execution = Execution::status(&order, time);
        let name = if asked.cl_ord_id.is_empty() { &order.name } else { asked.cl_ord_id };
        self.body.clear();
        execution.write(config.version, name, &mut self.body);
        self.body.extend_from_slice(&order.extra);
        self.body.extend_from_slice(asked.extra);
        let message =
            Outgoing { kind: msg_type::EXECUTION_REPORT, route: asked.route, body: &self.body };
        self.store.push(time, Class::Answer, message);
    }
}
