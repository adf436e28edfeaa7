//! The requests of market makers, and the events that answer them.

use crate::client::gavel_client;
use crate::decimal::{gavel_price, gavel_qty};
use crate::pointers::{self, Versioned};
use crate::requests::{gavel_selection, mark, queue, zero};
use crate::status::{Outcome, gavel_status, invalid, null};
use gavel_types::limits::QUOTE_ENTRIES_MAX;
use gavel_types::{
    Account, KillSwitch, MassQuote, MassQuoteAck, Price, ProtectionAction, ProtectionLimits,
    ProtectionReport, ProtectionRequest, Qty, QuoteEntry, QuoteSide, SteeringResult, SymbolId,
};
use std::mem::MaybeUninit;

/// The most entries of a mass quote.
pub const GAVEL_QUOTE_ENTRIES_MAX: u32 = 100;
/// As the size of a side: its quote stays as it is.
pub const GAVEL_QUOTE_LEFT_OUT: u64 = 0xFFFF_FFFF_FFFF_FFFF;
/// A quote's cl_ord_id is this, plus twice its symbol, plus 1 for an ask.
pub const GAVEL_QUOTE_CL_ORD_ID_FIRST: u64 = 0x5155_4F54_0000_0000;

const _: () = assert!(GAVEL_QUOTE_ENTRIES_MAX as usize == QUOTE_ENTRIES_MAX);

/// The bid or the ask of an entry.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_quote_side {
    pub price: gavel_price,
    /// The quantity that shall rest. 0 cancels the quote, and GAVEL_QUOTE_LEFT_OUT keeps it.
    pub size: gavel_qty,
}

/// The quotes in one instrument. This struct never grows.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_quote_entry {
    pub bid: gavel_quote_side,
    pub ask: gavel_quote_side,
    pub symbol: u32,
    /// A gavel_instrument's mark, or 0.
    pub mark: u32,
}

/// MassQuote. Begin with GAVEL_INIT(gavel_mass_quote).
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_mass_quote {
    pub size: u32,
    /// Default: the firm's default account.
    pub account: u32,
    /// The id of this request, which is not 0.
    pub quote_id: u64,
    pub entries: *const gavel_quote_entry,
    pub entry_count: u32,
    /// A set of GAVEL_QUOTE_OPTION_ bits.
    pub options: u32,
}

/// How much of an account's quotes may trade within a window of time. 0 is no limit. This struct
/// never grows.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_protection_limits {
    /// The limit on bought plus sold, in millionths of a whole unit.
    pub volume_max: u64,
    /// The limit on the difference of bought and sold, in millionths of a whole unit.
    pub net_max: u64,
    pub fills_max: u32,
    pub window_ms: u32,
}

/// ProtectionRequest. Begin with GAVEL_INIT(gavel_protection_request).
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_protection_request {
    pub size: u32,
    /// Default: the firm's default account.
    pub account: u32,
    /// Not 0.
    pub request_id: u64,
    /// For GAVEL_PROTECTION_ACTION_SET.
    pub limits: gavel_protection_limits,
    /// For GAVEL_PROTECTION_ACTION_RESET: the number of the trip that is to end.
    pub trip: u32,
    /// A GAVEL_PROTECTION_ACTION_ code.
    pub action: u8,
    pub reserved: [u8; 3],
}

// SAFETY: it begins with its size, and has only integers and a raw pointer, without padding.
unsafe impl Versioned for gavel_mass_quote {}
// SAFETY: it begins with its size, and has only integers, without padding.
unsafe impl Versioned for gavel_protection_request {}

/// An entry of a mass quote with a refused side, which has no quote now.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_rejected_entry {
    /// The entry's index in its mass quote.
    pub position: u8,
    /// A GAVEL_QUOTE_REJECT_ code, as is ask_reason.
    pub bid_reason: u8,
    pub ask_reason: u8,
}

/// MassQuoteAck.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_mass_quote_ack {
    pub quote_id: u64,
    pub receive_time_ns: u64,
    pub rejected: *const gavel_rejected_entry,
    pub rejected_count: u32,
    pub account: u32,
    /// The number of the account's trip, if its protection is tripped now; otherwise 0.
    pub trip: u32,
}

/// ProtectionReport: the state of an account's market-maker protection.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_protection {
    /// 0 in the news of a trip.
    pub request_id: u64,
    /// The limits in force: the tighter of the firm's and the venue's.
    pub limits: gavel_protection_limits,
    pub of_venue: gavel_protection_limits,
    pub account: u32,
    /// The number of the latest trip; 0 if there was none.
    pub trip: u32,
    /// In the news of a trip: the quotes and orders that it has cancelled.
    pub total_affected: u32,
    /// A GAVEL_TRIP_CAUSE_ code, which is not 0 from a trip until its reset.
    pub cause: u8,
    /// The request has changed nothing: its limits or its trip are wrong, or the venue has no room.
    pub is_rejected: bool,
}

/// Queues a mass quote, and copies its entries. The answer is GAVEL_EVENT_MASS_QUOTE_ACK or
/// GAVEL_EVENT_BUSINESS_REJECT. Quotes end with their connection. So this call fails between
/// connections, and a mass quote that the venue has missed is answered by GAVEL_EVENT_NOT_APPLIED.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gavel_client_mass_quote(
    client: Option<&mut gavel_client>,
    quote: *const gavel_mass_quote,
    seq: Option<&mut MaybeUninit<u64>>,
) -> gavel_status {
    queue(client, seq, |client| {
        // SAFETY: the caller passes null or a mass quote.
        let quote = unsafe { pointers::read(quote, |quote| Ok(*quote)) }?;
        // SAFETY: the caller guarantees that many entries.
        let given = unsafe { quote.entries() }?;
        let none = QuoteEntry::new(SymbolId(0), QuoteSide::LEFT_OUT, QuoteSide::LEFT_OUT);
        let mut entries = [none; QUOTE_ENTRIES_MAX];
        for (place, entry) in entries.iter_mut().zip(given) {
            *place = entry.checked()?;
        }
        let options = quote.options.try_into().map_err(|_| invalid("options", quote.options))?;
        let account = Account(quote.account);
        let asked = MassQuote { quote_id: quote.quote_id, account, options, ..Default::default() };
        Ok(client.mass_quote(asked, &entries[..given.len()]))
    })
}

/// Cancels quotes of this session, and no other orders. It is answered like a mass cancel.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gavel_client_cancel_quotes(
    client: Option<&mut gavel_client>,
    quotes: *const gavel_selection,
    seq: Option<&mut MaybeUninit<u64>>,
) -> gavel_status {
    queue(client, seq, |client| {
        // SAFETY: the caller passes null or a selection.
        let quotes = unsafe { pointers::read(quotes, gavel_selection::own_orders) }?;
        Ok(client.cancel_quotes(quotes))
    })
}

/// Reads, sets or resets an account's protection. The answer is GAVEL_EVENT_PROTECTION.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gavel_client_ask_protection(
    client: Option<&mut gavel_client>,
    request: *const gavel_protection_request,
    seq: Option<&mut MaybeUninit<u64>>,
) -> gavel_status {
    queue(client, seq, |client| {
        // SAFETY: the caller passes null or a request.
        let request = unsafe { pointers::read(request, gavel_protection_request::checked) }?;
        Ok(client.ask_protection(request))
    })
}

/// Turns the firm's own kill switch on, which cancels all of its orders and quotes, or off. The
/// answer is GAVEL_EVENT_MASS_CANCEL.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_client_turn_kill_switch(
    client: Option<&mut gavel_client>,
    request_id: u64,
    is_on: bool,
    seq: Option<&mut MaybeUninit<u64>>,
) -> gavel_status {
    queue(client, seq, |client| Ok(client.turn_kill_switch(KillSwitch::new(request_id, is_on))))
}

impl gavel_mass_quote {
    /// # Safety
    /// `entries` is null, or points to `entry_count` entries that outlast the result.
    unsafe fn entries(&self) -> Outcome<&[gavel_quote_entry]> {
        match self.entry_count {
            0 => Ok(&[]),
            count if count > GAVEL_QUOTE_ENTRIES_MAX => Err(invalid("entry_count", count)),
            _ if self.entries.is_null() => Err(null("entries")),
            // SAFETY: the caller's guarantee.
            count => Ok(unsafe { std::slice::from_raw_parts(self.entries, count as usize) }),
        }
    }
}

impl gavel_quote_entry {
    fn checked(&self) -> Outcome<QuoteEntry> {
        let [bid, ask] = [self.bid, self.ask].map(|side| match side.size {
            0 => QuoteSide::CANCEL,
            GAVEL_QUOTE_LEFT_OUT => QuoteSide::LEFT_OUT,
            size => QuoteSide::new(Qty(size), Price(side.price)),
        });
        Ok(QuoteEntry { bid, ask, symbol: SymbolId(self.symbol), mark: mark(self.mark)? })
    }
}

impl gavel_protection_request {
    fn checked(&self) -> Outcome<ProtectionRequest> {
        zero(self.reserved)?;
        let gavel_protection_limits { volume_max, net_max, fills_max, window_ms } = self.limits;
        let action = ProtectionAction::from_code(self.action);
        Ok(ProtectionRequest {
            limits: ProtectionLimits { volume_max, net_max, fills_max, window_ms },
            trip: self.trip,
            action: action.ok_or_else(|| invalid("action", self.action))?,
            ..ProtectionRequest::status(self.request_id, Account(self.account))
        })
    }
}

/// An answer, whose rejected entries are stored in `rejected`.
pub(crate) fn mass_quote_ack(
    it: &MassQuoteAck,
    rejected: &mut Vec<gavel_rejected_entry>,
) -> gavel_mass_quote_ack {
    rejected.clear();
    rejected.extend(it.refusals().map(|(position, [bid, ask])| gavel_rejected_entry {
        position: position as u8,
        bid_reason: bid.code(),
        ask_reason: ask.code(),
    }));
    gavel_mass_quote_ack {
        quote_id: it.quote_id,
        receive_time_ns: it.received.0,
        rejected: rejected.as_ptr(),
        rejected_count: rejected.len() as u32,
        account: it.account.0,
        trip: it.trip,
    }
}

pub(crate) fn protection(it: &ProtectionReport) -> gavel_protection {
    let [limits, of_venue] = [it.limits, it.of_venue].map(|limits| {
        let ProtectionLimits { volume_max, net_max, fills_max, window_ms } = limits;
        gavel_protection_limits { volume_max, net_max, fills_max, window_ms }
    });
    gavel_protection {
        request_id: it.request_id,
        limits,
        of_venue,
        account: it.account.0,
        trip: it.trip,
        total_affected: it.canceled,
        cause: it.cause.code(),
        is_rejected: it.result != SteeringResult::Done,
    }
}
