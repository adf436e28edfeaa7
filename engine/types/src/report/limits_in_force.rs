//! The notice that answers LimitsRequest.

use super::long_body::long_body;
use crate::limits::REPORT_BODY_BYTES;
use crate::{Account, Fees, Price, Qty, Report, SessionSlot, Stamp, SymbolId};
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

const PART_BYTES: usize = size_of::<LimitsInForce>() / LimitsInForce::PARTS;

/// The risk limits of a session, an account or a firm in one instrument. 0 is no limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub struct PartyLimits {
    /// The largest quantity of one order.
    pub qty_max: Qty,
    /// The largest value of one order, in units of 10^-9 of the currency.
    pub value_max: u64,
    pub position_max: Qty,
    /// The furthest price from the last trade. A collar in percent is given as its distance now.
    pub collar: Price,
    /// The most live orders, in all instruments.
    pub orders_max: u32,
    /// The most orders and replaces in a second, and at once.
    pub rate_per_s: u32,
    pub rate_burst: u32,
    /// An order is rejected if an equal one was entered within this time.
    pub duplicate_ms: u32,
    /// A kill switch is on, or order entry is stopped.
    pub is_blocked: bool,
    /// Must be zero.
    pub reserved: [u8; 7],
}

/// LimitsReport: the limits that an order must all meet, and the fee rates that it would pay.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub struct LimitsInForce {
    pub request_id: u64,
    pub symbol: SymbolId,
    pub account: Account,
    /// All zero unless the instrument is funded.
    pub fees: Fees,
    /// Must be zero.
    pub reserved: u32,
    pub of_session: PartyLimits,
    pub of_account: PartyLimits,
    pub of_firm: PartyLimits,
}

body! {
    /// A piece of [`LimitsInForce`], which is longer than a report's body.
    LimitsPart {
        bytes: [u8; PART_BYTES],
    }
}

impl LimitsInForce {
    /// The number of parts of the report.
    pub const PARTS: usize = 4;
}

long_body!(LimitsInForce in LimitsPart by limits);
