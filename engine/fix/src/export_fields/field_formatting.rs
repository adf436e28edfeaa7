//! Turns the FIX fields in a session's records into the texts of an export.

use crate::codec::parties::{parties_in, value};
use crate::codec::{Put, Tag, msg_type, tag};
use crate::session_state::log_records::Asked;
use crate::session_state::number_of;
use gavel_types::{ClOrdId, OrderId, OrderRejectReason};

/// How a firm has named and described an order. A byte that is not UTF-8 reads as `\xNN`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Identity {
    pub cl_ord_id: String,
    /// Account (1), as it was sent.
    pub account: String,
    /// `ROLE:SOURCE:ID` of each party, with `|` between them.
    pub parties: String,
    /// OrderCapacity (528), or Rule80A (47) in FIX 4.2.
    pub capacity: String,
    /// Side (54).
    pub side: u8,
    /// False if only a later request of the order was read, and not its entry.
    pub is_whole: bool,
}

impl Identity {
    /// `echo` and `extra` are encoded fields, as in [`Asked`].
    pub(super) fn new(name: &[u8], side: u8, echo: &[u8], extra: &[u8]) -> Self {
        let capacity = [tag::ORDER_CAPACITY, tag::RULE80_A].map(|tag| value(extra, tag));
        Self {
            cl_ord_id: text(name),
            account: text(value(echo, tag::ACCOUNT)),
            parties: parties(extra),
            capacity: text(capacity.into_iter().find(|it| !it.is_empty()).unwrap_or_default()),
            side,
            is_whole: true,
        }
    }

    /// The identity after a replace, which keeps parties and capacity unless it has its own.
    pub(super) fn replaced(&self, asked: &Asked<'_>) -> Self {
        let new = Self::new(asked.cl_ord_id, asked.side, b"", asked.extra);
        match asked.extra {
            [] => Self { cl_ord_id: new.cl_ord_id, side: new.side, ..self.clone() },
            _ => Self { account: self.account.clone(), is_whole: self.is_whole, ..new },
        }
    }

    /// The code of RTS 22 for a short sale, without or with an exemption; empty for other orders.
    #[must_use]
    pub fn short_sale(&self) -> &'static str {
        match self.side {
            b'5' => "SESH",
            b'6' => "SSEX",
            _ => "",
        }
    }
}

/// An order, cancel or replace that the gateway has refused by itself.
#[derive(Clone, Debug)]
pub struct Refused {
    fields: Box<[u8]>,
    /// The live order that a cancel or replace names, or 0.
    pub order_id: OrderId,
    /// The name of the OrdRejReason, or `SessionReject`.
    pub reason: String,
    /// What the firm was told.
    pub text: String,
}

impl Refused {
    /// Also returns the order as the request names it. `None` for a request of another kind.
    pub(super) fn read(
        fields: &[u8],
        code: Option<u8>,
        text: String,
    ) -> Option<(Self, ClOrdId, Identity)> {
        let name = match value(fields, tag::MSG_TYPE) {
            msg_type::NEW_ORDER_SINGLE => value(fields, tag::CL_ORD_ID),
            msg_type::ORDER_CANCEL_REQUEST | msg_type::ORDER_CANCEL_REPLACE_REQUEST => {
                value(fields, tag::ORIG_CL_ORD_ID)
            }
            _ => return None,
        };
        let reason = code.map_or("SessionReject".into(), |code| {
            OrderRejectReason::from_code(code).map_or("Other".into(), |it| format!("{it:?}"))
        });
        let side = if let [side] = value(fields, tag::SIDE) { *side } else { 0 };
        let refused = Self { fields: fields.into(), order_id: OrderId(0), reason, text };
        Some((refused, number_of(name), Identity::new(name, side, fields, fields)))
    }

    #[must_use]
    pub fn is_order(&self) -> bool {
        value(&self.fields, tag::MSG_TYPE) == msg_type::NEW_ORDER_SINGLE
    }

    #[must_use]
    pub fn is_cancel(&self) -> bool {
        value(&self.fields, tag::MSG_TYPE) == msg_type::ORDER_CANCEL_REQUEST
    }

    /// Symbol (55), as it was sent.
    #[must_use]
    pub fn symbol(&self) -> String {
        self.field(tag::SYMBOL)
    }

    /// OrdType, TimeInForce, Price, StopPx and OrderQty as they were sent; empty if absent.
    #[must_use]
    pub fn terms(&self) -> [String; 5] {
        [tag::ORD_TYPE, tag::TIME_IN_FORCE, tag::PRICE, tag::STOP_PX, tag::ORDER_QTY]
            .map(|tag| self.field(tag))
    }

    pub(super) fn field(&self, tag: Tag) -> String {
        text(value(&self.fields, tag))
    }
}

/// The fields of a refused request whose gateway was of an older build, and did not log them.
pub(super) fn fields_of(asked: &Asked<'_>) -> Vec<u8> {
    let mut out = [asked.echo, asked.extra].concat();
    out.text(tag::MSG_TYPE, asked.kind)
        .text(tag::CL_ORD_ID, asked.cl_ord_id)
        .text(tag::ORIG_CL_ORD_ID, asked.orig_cl_ord_id)
        .code(tag::SIDE, asked.side);
    if asked.qty.0 != 0 {
        out.qty(tag::ORDER_QTY, asked.qty, asked.scale);
    }
    if asked.terms.ord_type != 0 {
        out.code(tag::ORD_TYPE, asked.terms.ord_type)
            .code(tag::TIME_IN_FORCE, asked.terms.time_in_force);
    }
    out
}

/// The text of a session-level Reject, with the tag that it names.
pub(super) fn reason_of(body: &[u8]) -> String {
    let [why, at] = [tag::TEXT, tag::REF_TAG_ID].map(|tag| text(value(body, tag)));
    if at.is_empty() { why } else { format!("{why} (tag {at})") }
}

pub(super) fn text(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend(chunk.invalid().escape_ascii().map(char::from));
    }
    text
}

fn parties(encoded: &[u8]) -> String {
    let all = parties_in(encoded);
    let shown = all.iter().map(|party| party.map(text).join(":").replace('|', "\\x7c"));
    shown.collect::<Vec<_>>().join("|")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_byte_of_a_firms_text_is_lost_or_taken_for_a_separator() {
        let it = Identity::new(b"\xff\xc3\xa9", b'6', b"1=a=b\x01", b"109=x|y\x0176=z\x0147=P\x01");
        let texts = [&it.cl_ord_id, &it.account, &it.parties, &it.capacity, it.short_sale()];
        assert_eq!(texts, ["\\xffé", "a=b", "3::x\\x7cy|1::z", "P", "SSEX"]);
    }
}
