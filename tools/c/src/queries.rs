//! Requests for instruments, books, limits, and the firm's orders, fills and balances.

use crate::client::gavel_client;
use crate::pointers;
use crate::requests::{gavel_selection, queue};
use crate::status::{gavel_status, invalid, refused, with};
use ::gavel_client::{Application, Balances, Instruments};
use gavel_types::{Account, LimitsQuery, MarketDataQuery, MdReqId, SymbolId};
use std::mem::MaybeUninit;

/// Leaves the session's subscription as it is.
pub const GAVEL_SUBSCRIPTION_KEEP: u8 = 0;
/// Also asks for an event at every later change.
pub const GAVEL_SUBSCRIPTION_BEGIN: u8 = 1;
/// Also ends the subscription.
pub const GAVEL_SUBSCRIPTION_END: u8 = 2;

/// Asks for the instrument *symbol, or for all if symbol is null. Each gets a
/// GAVEL_EVENT_INSTRUMENT, after a GAVEL_EVENT_INSTRUMENT_STATUS if with_status is set.
/// GAVEL_EVENT_INSTRUMENTS_END follows them. Here and below, request_id is not 0.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_client_ask_instruments(
    client: Option<&mut gavel_client>,
    request_id: u64,
    symbol: Option<&u32>,
    subscription: u8,
    with_status: bool,
    seq: Option<&mut MaybeUninit<u64>>,
) -> gavel_status {
    queue(client, seq, |client| {
        let which = match symbol {
            Some(symbol) => Instruments::one(request_id, SymbolId(*symbol)),
            None => Instruments::all(request_id),
        };
        let which = match subscription {
            GAVEL_SUBSCRIPTION_KEEP => which,
            GAVEL_SUBSCRIPTION_BEGIN => which.subscribe(),
            GAVEL_SUBSCRIPTION_END => which.unsubscribe(),
            _ => return Err(invalid("subscription", subscription)),
        };
        let which = if with_status { which.with_status() } else { which };
        Ok(client.submit(&which.message()))
    })
}

/// Asks for the best 1 to 64 levels of each side of a book. The answer is GAVEL_EVENT_DEPTH.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_client_ask_depth(
    client: Option<&mut gavel_client>,
    request_id: u64,
    symbol: u32,
    levels: u8,
    seq: Option<&mut MaybeUninit<u64>>,
) -> gavel_status {
    queue(client, seq, |client| {
        Ok(client.submit(&Application::MarketData(MarketDataQuery {
            md_req_id: MdReqId(request_id),
            symbol: SymbolId(symbol),
            depth: levels,
            reserved: [0; 3],
        })))
    })
}

/// Asks for the risk limits and fee rates of an account in an instrument. The account 0 is the
/// firm's default one. The answer is GAVEL_EVENT_LIMITS.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_client_ask_limits(
    client: Option<&mut gavel_client>,
    request_id: u64,
    symbol: u32,
    account: u32,
    seq: Option<&mut MaybeUninit<u64>>,
) -> gavel_status {
    let asked = LimitsQuery { request_id, symbol: SymbolId(symbol), account: Account(account) };
    queue(client, seq, |client| Ok(client.ask_limits(asked)))
}

/// Asks for a page of the live orders of all of the firm's sessions. Each is a
/// GAVEL_EVENT_OPEN_ORDER. The cursor is 0 at first, and then that of
/// GAVEL_EVENT_OPEN_ORDERS_END, until that is 0.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gavel_client_ask_open_orders(
    client: Option<&mut gavel_client>,
    orders: *const gavel_selection,
    cursor: u64,
    seq: Option<&mut MaybeUninit<u64>>,
) -> gavel_status {
    queue(client, seq, |client| {
        // SAFETY: the caller passes null or a selection.
        let orders = unsafe { pointers::read(orders, gavel_selection::firm_orders) }?;
        Ok(client.ask_open_orders(orders, cursor))
    })
}

/// Asks for a page of an account's balances, or with the account 0 for the firm's. Each is a
/// GAVEL_EVENT_BALANCE. The cursor is 0 at first, and then that of GAVEL_EVENT_BALANCES_END,
/// until that is 0.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_client_ask_balances(
    client: Option<&mut gavel_client>,
    request_id: u64,
    account: u32,
    subscription: u8,
    cursor: u64,
    seq: Option<&mut MaybeUninit<u64>>,
) -> gavel_status {
    queue(client, seq, |client| {
        let which = Balances::of(request_id, Account(account));
        let which = match subscription {
            GAVEL_SUBSCRIPTION_KEEP => which,
            GAVEL_SUBSCRIPTION_BEGIN => which.subscribe(),
            GAVEL_SUBSCRIPTION_END => which.unsubscribe(),
            _ => return Err(invalid("subscription", subscription)),
        };
        Ok(client.ask_balances(which, cursor))
    })
}

/// Asks for the fills of all of the firm's sessions in this trading day. Each is a
/// GAVEL_EVENT_PAST_FILL, and GAVEL_EVENT_FILLS_END follows them. Until then, another call
/// returns GAVEL_ERROR_FULL. The library fetches the pages, and may allocate for them.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_client_ask_fills(
    client: Option<&mut gavel_client>,
    request_id: u64,
) -> gavel_status {
    with(client, |handle| handle.client.ask_fills(request_id).map_err(refused))
}
