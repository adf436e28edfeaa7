//! SecurityListRequest: a client asks for instruments, and for notices of their changes.
//! SecurityMassStatusRequest has the same fields, and also asks for each instrument's status.

use super::decode::{Refusal, application_block, incorrect, name, symbol};
use crate::frame::{FIRM_QUERIES_VERSION, Frame, NOTICES_VERSION, put_as};
use crate::template::{self as wire, Template};
use gavel_types::{InstrumentQuery, MarketDataQuery};

/// SecurityListRequestType (FIX tag 559).
const ONE: u8 = 0;
const ALL: u8 = 4;

/// SubscriptionRequestType (FIX tag 263).
pub(super) const SNAPSHOT: u8 = b'0';
const SUBSCRIBE: u8 = b'1';
pub(super) const UNSUBSCRIBE: u8 = b'2';

pub(super) fn decode(frame: &Frame<'_>) -> Result<MarketDataQuery, Refusal> {
    if frame.template == wire::SecurityListRequest::ID {
        return Ok(read(application_block(frame)?)?.logged());
    }
    let block: &wire::SecurityMassStatusRequest = application_block(frame)?;
    Ok(read(&block.request)?.logged_with_status())
}

fn read(block: &wire::SecurityListRequest) -> Result<InstrumentQuery, Refusal> {
    Ok(InstrumentQuery {
        request_id: name(block.security_req_id.get(), 320)?,
        symbol: match block.security_list_request_type {
            ONE => Some(symbol(block.security_id.get())?),
            ALL if block.security_id.get() == 0 => None,
            ALL => return Err(incorrect(48)),
            _ => return Err(incorrect(559)),
        },
        subscribes: match block.subscription_request_type {
            SNAPSHOT => None,
            SUBSCRIBE => Some(true),
            UNSUBSCRIBE => Some(false),
            _ => return Err(incorrect(263)),
        },
    })
}

pub(super) fn encode(query: &InstrumentQuery, wants_status: bool, out: &mut [u8]) -> usize {
    let block = wire::SecurityListRequest {
        security_req_id: query.request_id.into(),
        security_id: query.symbol.unwrap_or_default().0.into(),
        security_list_request_type: if query.symbol.is_some() { ONE } else { ALL },
        subscription_request_type: query
            .subscribes
            .map_or(SNAPSHOT, |is_on| if is_on { SUBSCRIBE } else { UNSUBSCRIBE }),
    };
    if wants_status {
        return put_as(
            FIRM_QUERIES_VERSION,
            &wire::SecurityMassStatusRequest { request: block },
            out,
        );
    }
    put_as(NOTICES_VERSION, &block, out)
}
