//! Describes an execution report in words, for `gavel data trace` and `gavel trade`.

use gavel_client::SequencedBody;
use gavel_fix::{Identified, number_of};
use gavel_types::{
    CancelReason, ClOrdId, ExecTrade, OrderId, OrderRejectReason, OrderState, Price, Report,
    ReportBody, Side,
};
use gavel_venue::Amount;

/// One step in the life of an order.
#[derive(Clone, Debug)]
pub(crate) struct Execution {
    /// FIX's ExecType, or `cancel_rejected`, `replace_rejected`.
    pub(crate) kind: &'static str,
    pub(crate) order_id: OrderId,
    pub(crate) cl_ord_id: ClOrdId,
    /// The order afterwards; a rejected cancel or replace does not carry it.
    pub(crate) order: Option<OrderState>,
    pub(crate) trade: Option<ExecTrade>,
    pub(crate) reason: Option<String>,
}

impl Execution {
    /// Converts a report as clients receive it; None if it is not about a single order.
    pub(crate) fn of(body: &SequencedBody<'_>) -> Option<Self> {
        let step = |kind, order: OrderState| {
            let OrderState { order_id, cl_ord_id, .. } = order;
            Self { kind, order_id, cl_ord_id, order: Some(order), trade: None, reason: None }
        };
        Some(match body {
            SequencedBody::New(body) => step("new", body.order),
            SequencedBody::Replaced(body) => step("replaced", body.order),
            SequencedBody::Triggered(body) => step("triggered", body.order),
            SequencedBody::Restated(body) => step("restated", body.order),
            SequencedBody::Trade(body) => Self { trade: Some(*body), ..step("trade", body.order) },
            SequencedBody::Canceled(body) if body.lacks_funds() => {
                Self { reason: Some("InsufficientFunds".into()), ..step("canceled", body.order) }
            }
            SequencedBody::Canceled(body) => Self {
                reason: CancelReason::from_code(body.order.detail).map(|why| format!("{why:?}")),
                ..step("canceled", body.order)
            },
            SequencedBody::Rejected(body) => Self {
                reason: OrderRejectReason::from_code(body.order.detail)
                    .map(|why| format!("{why:?}")),
                ..step("rejected", body.order)
            },
            SequencedBody::CancelReject(body) => Self {
                kind: if body.response_to == b'1' { "cancel_rejected" } else { "replace_rejected" },
                order_id: body.order_id,
                cl_ord_id: body.orig_cl_ord_id,
                order: None,
                trade: None,
                reason: Some(format!("{:?}", body.reason)),
            },
            _ => return None,
        })
    }

    /// Converts a report as the state machine produces it.
    pub(crate) fn of_report(report: &Report) -> Option<Self> {
        Self::of(&match report.parse().ok()? {
            ReportBody::New(body) => SequencedBody::New(*body),
            ReportBody::Replaced(body) => SequencedBody::Replaced(*body),
            ReportBody::Triggered(body) => SequencedBody::Triggered(*body),
            ReportBody::Restated(body) => SequencedBody::Restated(*body),
            ReportBody::Trade(body) => SequencedBody::Trade(*body),
            ReportBody::Canceled(body) => SequencedBody::Canceled(*body),
            ReportBody::Rejected(body) => SequencedBody::Rejected(*body),
            ReportBody::CancelReject(body) => SequencedBody::CancelReject(*body),
            _ => return None,
        })
    }

    /// Converts a FIX gateway's own refusal of a request.
    pub(crate) fn of_refusal(fix: &Identified) -> Option<Self> {
        let (refused, order) = fix.refused.as_ref().zip(fix.order.as_ref())?;
        let change = if refused.is_cancel() { "cancel_rejected" } else { "replace_rejected" };
        Some(Self {
            kind: if refused.is_order() { "rejected" } else { change },
            order_id: refused.order_id,
            cl_ord_id: number_of(order.cl_ord_id.as_bytes()),
            order: None,
            trade: None,
            reason: Some(refused.reason.clone()),
        })
    }

    /// The step in words, with quantities of this scale.
    pub(crate) fn words(&self, scale: u8) -> String {
        let what = match (&self.trade, &self.order) {
            (Some(ExecTrade { order, last_qty, last_px, .. }), _) => {
                let did = if order.side == Side::Buy { "bought" } else { "sold" };
                let [last, left] = [*last_qty, order.leaves_qty].map(|it| Amount::new(it.0, scale));
                format!(" {did} {last} @ {}, {left} left", last_px.decimal())
            }
            (None, Some(order)) => format!(" {}", terms(order, scale)),
            (None, None) => String::new(),
        };
        let reason = self.reason.as_ref().map(|reason| format!(": {reason}"));
        format!("{:<9}{what}{}", self.kind, reason.unwrap_or_default())
    }
}

/// An order as a trader says it: `buy 10 @ 99.5, 4 filled`.
pub(crate) fn terms(order: &OrderState, scale: u8) -> String {
    let price = if order.price == Price::NULL {
        "market".into()
    } else {
        order.price.decimal().to_string()
    };
    let side = if order.side == Side::Buy { "buy" } else { "sell" };
    let [qty, filled] = [order.qty, order.cum_qty].map(|qty| Amount::new(qty.0, scale));
    match order.cum_qty.0 {
        0 => format!("{side} {qty} @ {price}"),
        _ => format!("{side} {qty} @ {price}, {filled} filled"),
    }
}
