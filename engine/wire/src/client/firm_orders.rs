//! OpenOrdersRequest and FirmCancelRequest, which reach the orders of all of a firm's sessions.

use super::ClientMessage;
use super::decode::{Refusal, application_block, mass_scope, name, refused};
use crate::frame::{FIRM_ORDERS_VERSION, Frame, put_as};
use crate::template::{self as wire, Selection, Template};
use gavel_types::{Account, ClOrdId, MassActionScope, OrderId, OrderSelection, SymbolId};

pub(super) fn decode(frame: &Frame<'_>) -> ClientMessage {
    request(frame).unwrap_or_else(|why| ClientMessage::Application(refused(frame, why)))
}

fn request(frame: &Frame<'_>) -> Result<ClientMessage, Refusal> {
    if frame.template == wire::FirmCancelRequest::ID {
        let block: &wire::FirmCancelRequest = application_block(frame)?;
        return read(&block.selection, 0).map(ClientMessage::FirmCancel);
    }
    let block: &wire::OpenOrdersRequest = application_block(frame)?;
    read(&block.selection, block.cursor.get()).map(ClientMessage::OpenOrders)
}

fn read(block: &Selection, cursor: u64) -> Result<OrderSelection, Refusal> {
    let symbol = SymbolId(block.security_id.get());
    let (scope, mark) =
        mass_scope(block.mass_action_scope, symbol, block.side, block.security_mark.get())?;
    Ok(OrderSelection {
        request_id: name(block.request_id.get(), 20059)?,
        order_id: OrderId(block.order_id.get()),
        cl_ord_id: ClOrdId(block.orig_cl_ord_id.get()),
        cursor,
        symbol,
        account: Account(block.account.get()),
        mark,
        has_symbol: scope == MassActionScope::Security,
        side: block.side,
        reserved: [0; 2],
    })
}

fn write(asked: &OrderSelection) -> Selection {
    Selection {
        request_id: asked.request_id.into(),
        order_id: asked.order_id.0.into(),
        orig_cl_ord_id: asked.cl_ord_id.0.into(),
        mass_action_scope: asked.mass_action().scope.code(),
        security_id: asked.symbol.0.into(),
        account: asked.account.0.into(),
        side: asked.side,
        security_mark: asked.mark.value().into(),
    }
}

/// Writes OpenOrdersRequest and returns its length.
pub fn encode_open_orders(asked: &OrderSelection, out: &mut [u8]) -> usize {
    let block = wire::OpenOrdersRequest { selection: write(asked), cursor: asked.cursor.into() };
    put_as(FIRM_ORDERS_VERSION, &block, out)
}

/// Writes FirmCancelRequest and returns its length.
pub fn encode_firm_cancel(asked: &OrderSelection, out: &mut [u8]) -> usize {
    put_as(FIRM_ORDERS_VERSION, &wire::FirmCancelRequest { selection: write(asked) }, out)
}
