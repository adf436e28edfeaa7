//! Writes an ExecutionReport in each version.

use super::orders::Order;
use super::reasons;
use crate::codec::{Put, SOH, Version, integer};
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
    Rejected,
    Status,
    Bust(ExecBust),
}

/// The content of an ExecutionReport.
#[derive(Clone, Copy, Debug)]
pub struct Execution<'a> {
    pub(crate) order: &'a Order,
    /// Empty unless the order's ClOrdID has just changed.
    pub(crate) orig_cl_ord_id: &'a [u8],
    pub(crate) event: Event,
    pub(crate) exec_id: ExecId,
    pub(crate) time: Nanos,
    /// Account (1), for an order that did not name one by FIX.
    pub account: Option<&'a str>,
    /// The firm may have had this copy before: PossResend (97).
    pub poss_resend: bool,
}

impl<'a> Execution<'a> {
    pub(crate) fn new(order: &'a Order, event: Event, exec_id: ExecId, time: Nanos) -> Self {
        Self { order, orig_cl_ord_id: b"", event, exec_id, time, account: None, poss_resend: false }
    }

    /// Appends the body, under this ClOrdID and without the order's `extra` fields.
    pub(crate) fn write(&self, version: Version, cl_ord_id: &[u8], out: &mut Vec<u8>) {
        let Order { state, terms, scale, echo, .. } = self.order;
        match state.order_id.0 {
            0 => out.text(37, b"NONE"),
            id => out.number(37, id),
        };
        out.text(11, cl_ord_id).text(41, self.orig_cl_ord_id).number(17, self.exec_id.0);
        self.write_type(version, out);
        // Account is the first of an order's echoed fields.
        if let Some(account) = self.account.filter(|_| !echo.starts_with(b"1=")) {
            out.words(1, account);
        }
        out.extend_from_slice(echo);
        out.code(54, state.side.code());
        if state.qty.0 != 0 {
            out.qty(38, state.qty, *scale);
        }
        if terms.ord_type != 0 {
            out.code(40, terms.ord_type).code(59, terms.time_in_force);
        }
        for (tag, price) in [(44, state.price), (99, terms.stop_px)] {
            if price != Price::NULL && price.0 != 0 {
                out.price(tag, price);
            }
        }
        if terms.expire_time.0 != 0 {
            out.time(126, terms.expire_time);
        }
        self.write_fill(version, out);
        let leaves_qty = if self.order.is_live() { state.leaves_qty } else { Qty(0) };
        out.qty(151, leaves_qty, *scale).qty(14, state.cum_qty, *scale);
        out.price(6, self.order.avg_px()).time(60, self.time);
        self.write_reason(version, out);
    }

    /// Appends the body of a drop copy. It has the order's `extra` fields as far as this version
    /// has them and their values, since the receiver would reject the whole report otherwise.
    pub(crate) fn write_copy(&self, version: Version, out: &mut Vec<u8>) {
        self.write(version, &self.order.name, out);
        let (last_role, last_sub_type) =
            if version == Version::Fix44 { (38, 26) } else { (85, 33) };
        for field in self.order.extra.split_inclusive(|byte| *byte == SOH) {
            let mut parts = field[..field.len() - 1].splitn(2, |byte| *byte == b'=');
            let (tag, value) = (parts.next().and_then(integer), parts.next().unwrap_or_default());
            let is_one_of = |codes: &[u8]| matches!(value, [code] if codes.contains(code));
            let is_up_to = |last| integer(value).is_some_and(|it| (1..=last).contains(&it));
            let is_valid = match (version, tag.unwrap_or(0)) {
                (Version::Fix42, 47) => is_one_of(b"ABCDEFHIJKLMNOPRSTUWXYZ"),
                (Version::Fix42, tag) => matches!(tag, 76 | 109),
                (_, 447) => is_one_of(b"123456789ABCDEFGHI"),
                (_, 452) => is_up_to(last_role) && integer(value) != Some(23),
                (_, 803) => is_up_to(last_sub_type),
                (_, tag) => matches!(tag, 448 | 453 | 523 | 526 | 528 | 802),
            };
            if is_valid {
                out.extend_from_slice(field);
            }
        }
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
            Event::Canceled | Event::Rejected => status.code(),
            Event::Replaced => b'5',
            Event::Triggered if version == Version::Fixt11 => b'L',
            Event::Triggered | Event::Restated => b'D',
            Event::Status => b'I',
            Event::Bust(_) => b'H',
        };
        if is_old {
            let transaction = match self.event {
                Event::Bust(_) => b'1',
                Event::Status => b'3',
                _ => b'0',
            };
            out.code(20, transaction);
        }
        let says_replaced = is_old && exec_type == b'5' && status == OrdStatus::New;
        out.code(150, exec_type).code(39, if says_replaced { b'5' } else { status.code() });
    }

    fn write_fill(&self, version: Version, out: &mut Vec<u8>) {
        let (qty, price, trade) = match self.event {
            Event::Trade(exec) => (exec.last_qty, exec.last_px, exec.trd_match_id),
            Event::Bust(bust) => {
                out.number(19, bust.exec_ref_id.0);
                (bust.last_qty, bust.last_px, bust.trd_match_id)
            }
            _ => {
                if version == Version::Fix42 {
                    out.number(32, 0).number(31, 0);
                }
                return;
            }
        };
        out.qty(32, qty, self.order.scale).price(31, price);
        if version == Version::Fix42 {
            return;
        }
        out.number(527, trade.0);
        if version == Version::Fixt11 {
            out.number(880, trade.0);
        }
        if let Event::Trade(exec) = self.event {
            let is_aggressor = exec.order.detail == b'Y';
            out.number(851, 1 + u64::from(is_aggressor));
            if version == Version::Fixt11 {
                out.flag(1057, is_aggressor);
            }
        }
    }

    fn write_reason(&self, version: Version, out: &mut Vec<u8>) {
        let state = &self.order.state;
        let text = match self.event {
            Event::Rejected | Event::Status if state.ord_status == OrdStatus::Rejected => {
                out.number(103, reasons::ord_rej_reason(version, state.detail));
                reasons::order_rejected(state.detail)
            }
            Event::Canceled => {
                let reason = CancelReason::from_code(state.detail);
                if version == Version::Fixt11 && reason == Some(CancelReason::CancelOnDisconnect) {
                    out.number(378, 12);
                }
                reason.map_or("", reasons::canceled)
            }
            Event::Triggered => {
                match version {
                    Version::Fix42 => out.number(378, 4),
                    Version::Fix44 => out.number(378, 99),
                    Version::Fixt11 => out,
                };
                "Stop price reached"
            }
            Event::Restated => {
                out.number(378, 5);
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
        out.text(58, text.as_bytes());
    }
}
