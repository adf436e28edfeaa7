//! The notice of an instrument's prices, and of the cause of its auction.

use crate::limits::REPORT_BODY_BYTES;
use crate::order_codes::code;
use crate::{Price, SymbolId, TradingPhase};
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

code! {
    /// Why an instrument collects orders for an auction.
    #[non_exhaustive]
    AuctionCause {
        /// No auction is running.
        None = 0,
        /// The calendar or an operator has begun it.
        Scheduled = 1,
        /// The venue has begun or extended it by itself, and will end it: mostly because a price
        /// was outside a range, and otherwise because an outage or a stop has held an auction up.
        Volatility = 2,
    }
}

body! {
    /// InstrumentStatus. A price that the instrument does not have is [`Price::NULL`].
    InstrumentStatus {
        /// The static band: an order with a price outside it is rejected.
        band_low: Price,
        band_high: Price,
        /// The prices at which the instrument can trade now without leaving a price range.
        range_low: Price,
        range_high: Price,
        reference: Price,
        /// The price of the last trade, around which ranges and collars lie.
        last: Price,
        symbol: SymbolId,
        phase: TradingPhase,
        cause: AuctionCause,
        /// Must be zero.
        reserved: [u8; 2],
    }
}

impl AuctionCause {
    /// `is_extended` says that a timed call is running that is no scheduled auction's random end.
    #[must_use]
    pub fn of(phase: TradingPhase, is_extended: bool) -> Self {
        match (phase.is_collecting(), is_extended) {
            (false, _) => Self::None,
            (true, false) => Self::Scheduled,
            (true, true) => Self::Volatility,
        }
    }
}
