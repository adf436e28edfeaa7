//! Writes an ExecutionReport in each version.

use super::live_orders::Order;
use super::log_records::Terms;
use super::reason_codes;
use super::rejects_and_status::put_order_id;
use crate::Fee;
use crate::codec::{Put, Version, parties, tag};
use gavel_types::{CancelReason, ExecBust, ExecId, ExecTrade, Nanos, OrdStatus, Price, Qty};

/// What has happened to an order.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Event {
    New,
    Trade(ExecTrade),
    Canceled,
    Replaced,
    Triggered,
    Restated,
    /// A market order has got the price that its funds allow.
    Limited,
    /// A new order was rejected for this OrdRejReason. The order may be a live one of that name.
    Rejected(u8),
    Status,
    Bust(ExecBust),
}

/// The content of an ExecutionReport.
#[derive(Clone, Copy, Debug)]
pub struct Execution<'a> {
    pub(crate) order: &'a Order,
    /// The order's previous ClOrdID if this event has changed it; else empty.
    pub(crate) orig_cl_ord_id: &'a [u8],
    pub(crate) event: Event,
    pub(crate) fee: Option<Fee>,
    pub(crate) exec_id: ExecId,
    pub(crate) time: Nanos,
    /// The Account (1) to report if the order's own FIX message had none.
    pub account: Option<&'a str>,
    /// Whether to set PossResend (97), because a drop copy may have sent this report before.
    pub poss_resend: bool,
}

impl<'a> Execution<'a> {
    pub(crate) fn new(order: &'a Order, event: Event, exec_id: ExecId, time: Nanos) -> Self {
        Self {
            order,
            orig_cl_ord_id: b"",
            event,
            fee: None,
            exec_id,
            time,
            account: None,
            poss_resend: false,
        }
    }

    pub(crate) fn status(order: &'a Order, time: Nanos) -> Self {
        Self::new(order, Event::Status, ExecId(0), time)
    }

    /// Appends the report's body, without the order's version-specific fields (`Order::extra`).
    pub(crate) fn write(&self, version: Version, cl_ord_id: &[u8], out: &mut Vec<u8>) {
        let Order { state, terms, scale, echo, .. } = self.order;
        put_order_id(state.order_id, out)
            .text(tag::CL_ORD_ID, cl_ord_id)
            .text(tag::ORIG_CL_ORD_ID, self.orig_cl_ord_id)
            .number(tag::EXEC_ID, self.exec_id.0);
        self.write_type(version, out);
        // Account is the first of an order's echoed fields.
        if let Some(account) = self.account.filter(|_| !echo.starts_with(b"1=")) {
            out.words(tag::ACCOUNT, account);
        }
        out.extend_from_slice(echo);
        out.code(tag::SIDE, self.order.side());
        if state.qty.0 != 0 {
            out.qty(tag::ORDER_QTY, state.qty, *scale);
        }
        if terms.ord_type != 0 {
            let (ord_type, time) = match (version, self.order.ord_type(), terms.time_in_force) {
                (Version::Fix42, b'1', Terms::AT_CLOSE) => (b'5', b'0'),
                (Version::Fix42, _, Terms::AT_CLOSE) => (b'B', b'0'),
                (_, ord_type, time) => (ord_type, time),
            };
            out.code(tag::ORD_TYPE, ord_type).code(tag::TIME_IN_FORCE, time);
        }
        if state.price != Price::NULL {
            out.price(tag::PRICE, state.price);
        }
        if let Some(stop_px) = terms.stop_px.optional() {
            out.price(tag::STOP_PX, stop_px);
        }
        if terms.expire_time.0 != 0 {
            out.time(tag::EXPIRE_TIME, terms.expire_time);
        }
        self.write_fill(version, out);
        let leaves_qty = if self.order.is_live() { state.leaves_qty } else { Qty(0) };
        out.qty(tag::LEAVES_QTY, leaves_qty, *scale).qty(tag::CUM_QTY, state.cum_qty, *scale);
        out.price(tag::AVG_PX, self.order.avg_px()).time(tag::TRANSACT_TIME, self.time);
        self.write_reason(version, out);
    }

    /// Appends the report's body for the order's own session.
    pub(crate) fn write_own(&self, version: Version, out: &mut Vec<u8>) {
        self.write(version, &self.order.name, out);
        out.extend_from_slice(&self.order.extra);
    }

    /// Appends the report's body for a drop copy, whose version may differ from the order's.
    pub(crate) fn write_copy(&self, version: Version, out: &mut Vec<u8>) {
        self.write(version, &self.order.name, out);
        parties::put_in(version, &self.order.extra, out);
    }

    /// Appends ExecType and OrdStatus and, in FIX 4.2, ExecTransType.
    fn write_type(&self, version: Version, out: &mut Vec<u8>) {
        let is_old = version == Version::Fix42;
        let status = self.order.state.ord_status;
        let exec_type = match self.event {
            Event::Trade(_) | Event::Status if is_old => status.code(),
            Event::Bust(_) if is_old && status == OrdStatus::Filled => b'2',
            Event::Bust(_) if is_old => b'1',
            Event::New => b'0',
            Event::Trade(_) => b'F',
            Event::Canceled => status.code(),
            Event::Rejected(_) => b'8',
            Event::Replaced => b'5',
            Event::Triggered if version == Version::Fixt11 => b'L',
            Event::Triggered | Event::Restated | Event::Limited => b'D',
            Event::Status => b'I',
            Event::Bust(_) => b'H',
        };
        if is_old {
            let transaction = match self.event {
                Event::Bust(_) => b'1',
                Event::Status => b'3',
                _ => b'0',
            };
            out.code(tag::EXEC_TRANS_TYPE, transaction);
        }
        let says_replaced = is_old && exec_type == b'5' && status == OrdStatus::New;
        out.code(tag::EXEC_TYPE, exec_type)
            .code(tag::ORD_STATUS, if says_replaced { b'5' } else { status.code() });
    }

    fn write_fill(&self, version: Version, out: &mut Vec<u8>) {
        let (qty, price, trade) = match self.event {
            Event::Trade(exec) => (exec.last_qty, exec.last_px, exec.trd_match_id),
            Event::Bust(bust) => {
                out.number(tag::EXEC_REF_ID, bust.exec_ref_id.0);
                (bust.last_qty, bust.last_px, bust.trd_match_id)
            }
            _ => {
                if version == Version::Fix42 {
                    out.number(tag::LAST_QTY, 0).number(tag::LAST_PX, 0);
                }
                return;
            }
        };
        out.qty(tag::LAST_QTY, qty, self.order.scale).price(tag::LAST_PX, price);
        if let Some(Fee { amount, decimals, asset }) = self.fee {
            // FIX 4.2 has no CommCurrency: a commission is in the currency of the price.
            let asset_tag =
                if version == Version::Fix42 { tag::CURRENCY } else { tag::COMM_CURRENCY };
            out.money(tag::COMMISSION, amount, decimals)
                .code(tag::COMM_TYPE, b'3')
                .words(asset_tag, asset.as_str());
        }
        if version == Version::Fix42 {
            return;
        }
        out.number(tag::SECONDARY_EXEC_ID, trade.0);
        if version == Version::Fixt11 {
            out.number(tag::TRD_MATCH_ID, trade.0);
        }
        if let Event::Trade(exec) = self.event {
            let is_aggressor = exec.order.detail == b'Y';
            let liquidity = match version {
                _ if !exec.is_auction() => Some(1 + u64::from(is_aggressor)),
                Version::Fixt11 => Some(4),
                // FIX 4.4 has no value for an auction, and the field is optional.
                _ => None,
            };
            if let Some(liquidity) = liquidity {
                out.number(tag::LAST_LIQUIDITY_IND, liquidity);
            }
            if version == Version::Fixt11 {
                out.flag(tag::AGGRESSOR_INDICATOR, is_aggressor);
            }
        }
    }

    fn write_reason(&self, version: Version, out: &mut Vec<u8>) {
        let state = &self.order.state;
        let text = match self.event {
            Event::Rejected(code) => {
                out.number(tag::ORD_REJ_REASON, reason_codes::ord_rej_reason(version, code));
                reason_codes::order_rejected(code)
            }
            Event::Status if state.ord_status == OrdStatus::Rejected => {
                out.number(
                    tag::ORD_REJ_REASON,
                    reason_codes::ord_rej_reason(version, state.detail),
                );
                reason_codes::order_rejected(state.detail)
            }
            Event::Canceled => {
                let reason = CancelReason::from_code(state.detail);
                if version == Version::Fixt11 && reason == Some(CancelReason::CancelOnDisconnect) {
                    out.number(tag::EXEC_RESTATEMENT_REASON, 12);
                }
                match state.reserved {
                    0 => reason.map_or("", reason_codes::canceled),
                    gavel_types::ExecCanceled::SPLIT => {
                        out.number(tag::EXEC_RESTATEMENT_REASON, 0);
                        reason_codes::SPLIT
                    }
                    gavel_types::ExecCanceled::PROTECTION => reason_codes::PROTECTION,
                    _ => reason_codes::INSUFFICIENT_FUNDS,
                }
            }
            Event::Triggered => {
                match version {
                    Version::Fix42 => out.number(tag::EXEC_RESTATEMENT_REASON, 4),
                    Version::Fix44 => out.number(tag::EXEC_RESTATEMENT_REASON, 99),
                    Version::Fixt11 => out,
                };
                match self.order.terms.time_in_force {
                    Terms::AT_CLOSE => "Closing auction begun",
                    0 => "Stop price reached, or closing auction begun",
                    _ => "Stop price reached",
                }
            }
            Event::Limited => {
                out.number(tag::EXEC_RESTATEMENT_REASON, 3);
                "Limited to the price that the account can pay"
            }
            Event::Restated => {
                out.number(tag::EXEC_RESTATEMENT_REASON, 5);
                "Restated by the venue"
            }
            _ if self.order.traded_qty != state.cum_qty => "AvgPx lacks earlier fills",
            // FIX 4.2 has no field for the id of a trade.
            Event::Trade(ExecTrade { trd_match_id, .. })
            | Event::Bust(ExecBust { trd_match_id, .. })
                if version == Version::Fix42 =>
            {
                &format!("Trade {trd_match_id}")
            }
            _ => "",
        };
        out.text(tag::TEXT, text.as_bytes());
    }
}
