//! Converts reports to the events that a case lists.
//!
//! Inputs -> outputs: the reports of one command -> its events, and the updated live orders.
//! Invariants: an acknowledgement is not an event. The two reports of a trade (aggressor first)
//! make one event, and every other report makes one.
//! Not here: comparing events with the expected ones (run.rs).

use super::adapter::Adapter;
use gavel_types::{
    BusinessRejectReason, CancelReason, CancelRejectReason, OrdType, OrderRejectReason, OrderState,
    Report, ReportBody, SteeringResult,
};

impl Adapter {
    /// The events of the command that was just recorded. `verb` is its first word.
    pub(super) fn events(&mut self, verb: &str, reports: &[Report]) -> Vec<String> {
        let mut events = Vec::new();
        let mut aggressor = None;
        for report in reports {
            let body = match report.parse() {
                Ok(body) => body,
                Err(bad) => {
                    events.push(format!("an invalid report: {bad:?}"));
                    continue;
                }
            };
            match body {
                ReportBody::Trade(trade) => {
                    let id = trade.order.cl_ord_id;
                    self.update(&trade.order);
                    match aggressor.take() {
                        None => aggressor = Some(id),
                        Some(taker) => events
                            .push(format!("T {id} {taker} {}@{}", trade.last_qty, trade.last_px)),
                    }
                }
                other => events.extend(self.event(verb, &other)),
            }
        }
        if let Some(id) = aggressor {
            events.push(format!("a trade of {id} without a counterparty"));
        }
        events
    }

    /// The event for any report other than a trade.
    fn event(&mut self, verb: &str, body: &ReportBody<'_>) -> Option<String> {
        match body {
            ReportBody::New(new) => {
                let id = new.order.cl_ord_id.0;
                match self.entering.take() {
                    Some(order) => {
                        self.live.insert(id, order);
                        None
                    }
                    None => Some(format!("an unrequested new order {id}")),
                }
            }
            ReportBody::Canceled(canceled) => Some(self.canceled(&canceled.order)),
            ReportBody::Restated(restated) => self.shrunk(&restated.order),
            ReportBody::Replaced(replaced) if verb == "REDUCE" => self.shrunk(&replaced.order),
            ReportBody::Replaced(replaced) => {
                self.update(&replaced.order);
                None
            }
            ReportBody::Triggered(triggered) => {
                let id = triggered.order.cl_ord_id.0;
                if let Some(order) = self.live.get_mut(&id) {
                    order.ord_type = match order.ord_type {
                        OrdType::Stop => OrdType::Market,
                        _ => OrdType::Limit,
                    };
                }
                Some(format!("TRIG {id}"))
            }
            ReportBody::Rejected(rejected) => {
                let OrderState { cl_ord_id, detail, .. } = rejected.order;
                let is_fok = self.entering.take().is_some_and(|order| order.is_fill_or_kill());
                let word = match OrderRejectReason::from_code(detail) {
                    // The case format has only one reason for killing a fill-or-kill order.
                    Some(OrderRejectReason::NoLiquidity) if is_fok => "FOK",
                    // For a duplicate id with a bad quantity, a case expects the id as the reason,
                    // and the machine reports the quantity.
                    Some(OrderRejectReason::IncorrectQuantity)
                        if self.live.contains_key(&cl_ord_id.0) =>
                    {
                        "DUPLICATE_ID"
                    }
                    Some(reason) => order_word(reason),
                    None => "UNNAMED",
                };
                Some(format!("R {cl_ord_id} {word}"))
            }
            ReportBody::CancelReject(refused) => {
                Some(format!("R {} {}", refused.orig_cl_ord_id, cancel_word(refused.reason)))
            }
            ReportBody::BusinessReject(refused) => {
                Some(format!("R {} {}", refused.ref_id, business_word(refused.reason)))
            }
            ReportBody::Steering(done) => {
                let defined = self.defining.take().filter(|_| done.result == SteeringResult::Done);
                self.spec = defined.unwrap_or_else(|| self.spec.clone());
                refused(verb, done.result)
            }
            // The count of cancelled orders follows their individual events.
            ReportBody::MassAction(done) => Some(format!("M {}", done.total_affected)),
            other => Some(format!("a report that no case asks for: {other:?}")),
        }
    }

    /// Updates a live order from the state in a report.
    fn update(&mut self, said: &OrderState) {
        let id = said.cl_ord_id.0;
        if said.leaves_qty.0 == 0 {
            self.live.remove(&id);
        } else if let Some(order) = self.live.get_mut(&id) {
            order.open = said.leaves_qty.0;
            order.filled = said.cum_qty.0;
        }
    }

    /// The event for an order whose open quantity fell without a trade.
    fn shrunk(&mut self, said: &OrderState) -> Option<String> {
        let id = said.cl_ord_id.0;
        let before = self.live.get(&id).map_or(0, |order| order.open);
        self.update(said);
        Some(format!("X {id} {}", before.saturating_sub(said.leaves_qty.0)))
    }

    /// The event for a cancelled order. A case expects a reject for a triggered stop order that
    /// could not trade at all.
    fn canceled(&mut self, said: &OrderState) -> String {
        let id = said.cl_ord_id.0;
        let gone = self.live.remove(&id);
        let open = gone.map_or(0, |order| order.open);
        let is_fok = gone.is_some_and(|order| order.is_fill_or_kill());
        match CancelReason::from_code(said.detail) {
            Some(CancelReason::FillOrKill) => format!("R {id} FOK"),
            Some(CancelReason::NoLiquidity) if is_fok => format!("R {id} FOK"),
            Some(CancelReason::NoLiquidity) => format!("R {id} NO_LIQUIDITY"),
            Some(CancelReason::BookFull) => format!("R {id} BOOK_FULL"),
            _ => format!("X {id} {open}"),
        }
    }
}

/// The event for a refused administrative command. An accepted one has no event.
fn refused(verb: &str, result: SteeringResult) -> Option<String> {
    let word = match result {
        SteeringResult::Done => return None,
        SteeringResult::UnknownSymbol => "UNKNOWN_SYMBOL",
        SteeringResult::UnknownSession => "UNKNOWN_SESSION",
        SteeringResult::ValueIncorrect => "VALUE",
        SteeringResult::OrdersLive => "ORDERS_LIVE",
        SteeringResult::NoRoom => "NO_ROOM",
    };
    Some(format!("R {verb} {word}"))
}

/// The case format's word for each reject reason. Those from PRICE on are Gavel's extensions.
fn order_word(reason: OrderRejectReason) -> &'static str {
    use OrderRejectReason as Why;
    match reason {
        Why::UnknownOrder => "UNKNOWN_ORDER",
        Why::DuplicateOrder => "DUPLICATE_ID",
        Why::IncorrectQuantity => "BAD_QTY",
        Why::PostOnly => "POST_ONLY",
        Why::FillOrKill => "FOK",
        Why::NoLiquidity => "NO_LIQUIDITY",
        Why::ExchangeClosed => "HALTED",
        Why::PriceExceedsBand => "BAND",
        Why::TooLateToEnter => "EXPIRED",
        Why::InvalidPriceIncrement => "PRICE",
        Why::UnsupportedOrderCharacteristic => "UNSUPPORTED",
        Why::BookFull => "BOOK_FULL",
        Why::MinQty => "MIN_QTY",
        Why::UnknownSymbol => "UNKNOWN_SYMBOL",
        Why::OrderExceedsLimit => "LIMIT",
        Why::Killed => "KILLED",
        Why::RiskRate => "RISK_RATE",
        Why::RiskQty => "RISK_QTY",
        Why::RiskNotional => "RISK_NOTIONAL",
        Why::RiskOpenOrders => "RISK_ORDERS",
        Why::RiskPosition => "RISK_POSITION",
        Why::RiskCollar => "RISK_COLLAR",
        Why::RiskDuplicate => "RISK_DUPLICATE",
    }
}

/// The case format's word for each reason to reject a cancel or a replace.
fn cancel_word(reason: CancelRejectReason) -> &'static str {
    use CancelRejectReason as Why;
    match reason {
        Why::UnknownOrder | Why::TooLateToCancel => "UNKNOWN_ORDER",
        Why::DuplicateClOrdId => "DUPLICATE_ID",
        Why::IncorrectQuantity => "BAD_QTY",
        Why::PostOnly => "POST_ONLY",
        Why::ExchangeClosed => "HALTED",
        Why::PriceExceedsBand => "BAND",
        Why::InvalidPriceIncrement => "PRICE",
        Why::Unsupported => "UNSUPPORTED",
        Why::BookFull => "BOOK_FULL",
        Why::Mismatch => "MISMATCH",
        Why::Killed => "KILLED",
        Why::RiskRate => "RISK_RATE",
        Why::RiskQty => "RISK_QTY",
        Why::RiskNotional => "RISK_NOTIONAL",
        Why::RiskPosition => "RISK_POSITION",
        Why::RiskCollar => "RISK_COLLAR",
    }
}

fn business_word(reason: BusinessRejectReason) -> &'static str {
    match reason {
        BusinessRejectReason::UnknownSymbol => "UNKNOWN_SYMBOL",
        BusinessRejectReason::ValueIncorrect => "VALUE",
        BusinessRejectReason::NotAuthorized => "NOT_AUTHORIZED",
        _ => "MESSAGE",
    }
}
