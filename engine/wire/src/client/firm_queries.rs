//! LimitsRequest and TradeCaptureReportRequest: a firm asks for its limits, and for its fills.

use super::decode::{Refusal, application_block, name, refused, session_block, symbol};
use super::{ClientMessage, DecodeFault};
use crate::frame::{FIRM_QUERIES_VERSION, Frame, put_as};
use crate::template as wire;
use gavel_types::{Account, FillsCursor, FillsQuery, Index, LimitsQuery};

pub(super) fn decode_limits(frame: &Frame<'_>) -> ClientMessage {
    let refuse = |why| ClientMessage::Application(refused(frame, why));
    limits(frame).map_or_else(refuse, ClientMessage::Limits)
}

fn limits(frame: &Frame<'_>) -> Result<LimitsQuery, Refusal> {
    let block: &wire::LimitsRequest = application_block(frame)?;
    Ok(LimitsQuery {
        request_id: name(block.request_id.get(), 20059)?,
        symbol: symbol(block.security_id.get())?,
        account: Account(block.account.get()),
    })
}

pub(super) fn decode_fills(frame: &Frame<'_>) -> Result<ClientMessage, DecodeFault> {
    let block: &wire::TradeCaptureReportRequest = session_block(frame)?;
    let after =
        FillsCursor { index: Index(block.cursor_index.get()), nth: block.cursor_position.get() };
    Ok(ClientMessage::Fills(FillsQuery { request_id: block.request_id.get(), after }))
}

/// Writes LimitsRequest and returns its length.
pub fn encode_limits(asked: &LimitsQuery, out: &mut [u8]) -> usize {
    let block = wire::LimitsRequest {
        request_id: asked.request_id.into(),
        security_id: asked.symbol.0.into(),
        account: asked.account.0.into(),
    };
    put_as(FIRM_QUERIES_VERSION, &block, out)
}

/// Writes TradeCaptureReportRequest and returns its length.
pub fn encode_fills(asked: &FillsQuery, out: &mut [u8]) -> usize {
    let block = wire::TradeCaptureReportRequest {
        request_id: asked.request_id.into(),
        cursor_index: asked.after.index.0.into(),
        cursor_position: asked.after.nth.into(),
    };
    put_as(FIRM_QUERIES_VERSION, &block, out)
}
