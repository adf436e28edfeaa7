//! The columns of an order event that come from FIX messages.

use super::csv_writer::Line;
use crate::export::csv_name;
use gavel_fix::{Identified, Identity, Refused};
use gavel_types::exec_inst;

/// Appends a firm's text and a comma.
pub(super) fn text(line: &mut Line<'_>, text: &str) {
    line.raw(csv_name(text).as_bytes());
    line.raw(b",");
}

/// Appends the columns from `fix_account` to `text`.
pub(super) fn texts(line: &mut Line<'_>, fix: Option<&Identified>) {
    let Some(Identified { order, request, refused }) = fix else { return line.raw(b",,,,,,") };
    let texts = order.as_ref().map(|it| [&it.account, &it.parties, &it.capacity, it.short_sale()]);
    texts.unwrap_or_default().into_iter().for_each(|it| text(line, it));
    text(line, request.as_deref().unwrap_or_default());
    text(line, refused.as_ref().map_or("", |it| &it.text));
}

/// The auction that a refused order's TimeInForce names, as a bit of ExecInst, or 0.
pub(super) fn refused_auction(refused: &Refused) -> u8 {
    let [_, validity, ..] = if refused.is_order() { refused.terms() } else { return 0 };
    match &*validity {
        "2" => exec_inst::AT_OPEN,
        "7" => exec_inst::AT_CLOSE,
        _ => 0,
    }
}

/// Whether a refused order's OrdType is that of a stop order; `None` if it is unknown.
pub(super) fn is_refused_stop(refused: &Refused) -> Option<bool> {
    let [kind, ..] = refused.is_order().then(|| refused.terms())?;
    match &*kind {
        "1" | "2" => Some(false),
        "3" | "4" => Some(true),
        _ => None,
    }
}

/// Appends the columns from `side` to `liquidity` of a request that a gateway has refused.
pub(super) fn refused_terms(line: &mut Line<'_>, refused: &Refused, order: &Identity) {
    let side = match order.side {
        b'1' => "BUYI",
        b'2' | b'5' | b'6' => "SELL",
        _ => "",
    };
    let terms = refused.is_order().then(|| refused.terms());
    let [kind, validity, price, stop_price, qty] = terms.unwrap_or_default();
    let validity = match &*validity {
        "" if kind.is_empty() => "",
        "" | "0" | "2" | "7" => "DAVY",
        "1" => "GTCV",
        "3" => "IOCV",
        "4" => "FOKV",
        "6" => "GTSV",
        _ => "",
    };
    let kind = match &*kind {
        "1" => "MRKT",
        "2" => "LMTO",
        "3" => "STOP",
        "4" => "STLM",
        _ => "",
    };
    let [price, stop_price, qty] = [&price, &stop_price, &qty].map(|it| decimal(it));
    let zero = if refused.is_order() { "0" } else { "" };
    let terms = format!("{side},{kind},{validity},,{price},{stop_price},{qty},{zero},{zero},");
    line.raw(terms.as_bytes());
    line.raw(b",,,,,,,,,,");
}

/// The text if it is a decimal number, and otherwise nothing.
fn decimal(text: &str) -> &str {
    let digits = text.strip_prefix('-').unwrap_or(text).replacen('.', "", 1);
    if !digits.is_empty() && digits.bytes().all(|it| it.is_ascii_digit()) { text } else { "" }
}
