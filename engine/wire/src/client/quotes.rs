//! The requests of market makers: MassQuote, QuoteCancel, ProtectionRequest and KillSwitchRequest.
//!
//! A mass quote is too long for a [`ClientMessage`]. That has its root block, and
//! [`quote_entries`] reads the rest from the frame.

use super::ClientMessage;
use super::decode::{
    Refusal, application_block, incorrect, mass_scope, missing, name, refused, size_refusal, symbol,
};
use crate::frame::{Frame, QUOTES_VERSION, put_as, set_version};
use crate::server::{group, nothing_left, put_with_group};
use crate::template::{self as wire, Template, WireQuoteEntry};
use gavel_types::limits::QUOTE_ENTRIES_MAX;
use gavel_types::{
    Account, ClOrdId, KillSwitch, MassAction, MassActionType, MassQuote, Price, ProtectionAction,
    ProtectionRequest, Qty, QuoteEntry, QuoteSide, SecurityMark, SymbolId, quote_option,
};

/// The template id of MassQuote.
pub const MASS_QUOTE_TEMPLATE: u16 = wire::MassQuote::ID;

pub(super) fn decode(frame: &Frame<'_>) -> ClientMessage {
    let outcome = match frame.template {
        wire::MassQuote::ID => mass_quote(frame).map(ClientMessage::MassQuote),
        wire::QuoteCancel::ID => quote_cancel(frame).map(ClientMessage::QuoteCancel),
        wire::ProtectionRequest::ID => protection(frame).map(ClientMessage::Protection),
        _ => kill_switch(frame).map(ClientMessage::KillSwitch),
    };
    outcome.unwrap_or_else(|why| ClientMessage::Application(refused(frame, why)))
}

fn entries<'a>(frame: &Frame<'a>) -> Option<impl ExactSizeIterator<Item = WireQuoteEntry> + 'a> {
    let mut bytes = frame.groups;
    let entries = group::<WireQuoteEntry>(frame, &mut bytes, QUOTE_ENTRIES_MAX).ok()?;
    nothing_left(frame, bytes).ok()?;
    Some(entries.iter())
}

fn entry(it: WireQuoteEntry) -> Result<QuoteEntry, Refusal> {
    let side = |price: i64, size: u64, tag| match QuoteSide::new(Qty(size), Price(price)) {
        side if side.is_left_out() => Ok(QuoteSide::LEFT_OUT),
        side if side.size != Qty(0) && side.price == Price::NULL => Err(missing(tag)),
        side => Ok(side),
    };
    Ok(QuoteEntry {
        bid: side(it.bid_px.get(), it.bid_size.get(), 132)?,
        ask: side(it.offer_px.get(), it.offer_size.get(), 133)?,
        symbol: symbol(it.security_id.get())?,
        mark: SecurityMark::from_value(it.security_mark.get().into()).ok_or(incorrect(20_090))?,
    })
}

/// The entries of a frame that has decoded as a [`ClientMessage::MassQuote`].
pub fn quote_entries<'a>(frame: &Frame<'a>) -> impl Iterator<Item = QuoteEntry> + 'a {
    entries(frame).into_iter().flatten().map_while(|it| entry(it).ok())
}

fn mass_quote(frame: &Frame<'_>) -> Result<MassQuote, Refusal> {
    let block: &wire::MassQuote = frame.view_with_groups().map_err(size_refusal)?;
    let mut entries = entries(frame).ok_or(incorrect(295))?;
    let count = entries.len() as u8;
    entries.try_for_each(|it| entry(it).map(drop))?;
    if block.quote_options & !quote_option::ALL != 0 {
        return Err(incorrect(20_164));
    }
    Ok(MassQuote {
        quote_id: name(block.quote_id.get(), 117)?,
        account: Account(block.account.get()),
        count,
        options: block.quote_options,
        reserved: [0; 2],
    })
}

fn quote_cancel(frame: &Frame<'_>) -> Result<MassAction, Refusal> {
    let block: &wire::QuoteCancel = application_block(frame)?;
    let symbol = SymbolId(block.security_id.get());
    let (scope, mark) =
        mass_scope(block.mass_action_scope, symbol, block.side, block.security_mark.get())?;
    let request = MassAction {
        cl_ord_id: ClOrdId(name(block.cl_ord_id.get(), 11)?),
        symbol,
        account: Account(block.account.get()),
        action: MassActionType::CancelOrders,
        scope,
        side: block.side,
        reserved: [0; 5],
    };
    Ok(request.with_mark(mark))
}

fn protection(frame: &Frame<'_>) -> Result<ProtectionRequest, Refusal> {
    let block: &wire::ProtectionRequest = application_block(frame)?;
    Ok(ProtectionRequest {
        request_id: name(block.request_id.get(), 20_059)?,
        limits: block.limits.into(),
        account: Account(block.account.get()),
        trip: block.trip_number.get(),
        action: ProtectionAction::from_code(block.protection_action).ok_or(incorrect(20_170))?,
        reserved: [0; 7],
    })
}

fn kill_switch(frame: &Frame<'_>) -> Result<KillSwitch, Refusal> {
    let block: &wire::KillSwitchRequest = application_block(frame)?;
    if block.is_on > 1 {
        return Err(incorrect(20_180));
    }
    Ok(KillSwitch::new(name(block.request_id.get(), 20_059)?, block.is_on == 1))
}

/// Writes MassQuote and returns its length. The count in `asked` is not read.
///
/// # Panics
/// If `out` is too short for the entries.
pub fn encode_mass_quote(asked: &MassQuote, entries: &[QuoteEntry], out: &mut [u8]) -> usize {
    let block = wire::MassQuote {
        quote_id: asked.quote_id.into(),
        account: asked.account.0.into(),
        quote_options: asked.options,
    };
    let entries = entries.iter().map(|it| WireQuoteEntry {
        bid_px: it.bid.price.0.into(),
        bid_size: it.bid.size.0.into(),
        offer_px: it.ask.price.0.into(),
        offer_size: it.ask.size.0.into(),
        security_id: it.symbol.0.into(),
        security_mark: (it.mark.value() as u32).into(),
    });
    let bytes = put_with_group(&block, entries, out);
    set_version(out, QUOTES_VERSION);
    bytes
}

/// Writes QuoteCancel and returns its length.
pub fn encode_quote_cancel(asked: &MassAction, out: &mut [u8]) -> usize {
    let block = wire::QuoteCancel {
        cl_ord_id: asked.cl_ord_id.0.into(),
        mass_action_scope: asked.scope.code(),
        security_id: asked.symbol.0.into(),
        account: asked.account.0.into(),
        side: asked.side,
        security_mark: asked.mark().value().into(),
    };
    put_as(QUOTES_VERSION, &block, out)
}

/// Writes ProtectionRequest and returns its length.
pub fn encode_protection(asked: &ProtectionRequest, out: &mut [u8]) -> usize {
    let block = wire::ProtectionRequest {
        request_id: asked.request_id.into(),
        account: asked.account.0.into(),
        protection_action: asked.action.code(),
        trip_number: asked.trip.into(),
        limits: asked.limits.into(),
    };
    put_as(QUOTES_VERSION, &block, out)
}

/// Writes KillSwitchRequest and returns its length.
pub fn encode_kill_switch(asked: &KillSwitch, out: &mut [u8]) -> usize {
    let request_id = asked.request_id.into();
    put_as(QUOTES_VERSION, &wire::KillSwitchRequest { request_id, is_on: asked.is_on.into() }, out)
}
