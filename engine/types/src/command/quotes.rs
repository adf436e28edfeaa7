//! The requests of market makers: mass quotes, their protection, and a firm's own kill switch.

use crate::limits::COMMAND_BODY_BYTES;
use crate::order_codes::code;
use crate::{Account, ClOrdId, Price, Qty, SecurityMark, Side, SymbolId};
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

/// The bits of [`MassQuote::options`].
pub mod quote_option {
    /// A side that would trade on entry is refused.
    pub const POST_ONLY: u8 = 1;
    /// The quotes end when an auction begins, and are refused during one.
    pub const UNTIL_AUCTION: u8 = 2;
    /// Each side that enters, changes or ends gets its execution report, before the answer.
    pub const REPORTS: u8 = 4;
    pub const ALL: u8 = POST_ONLY | UNTIL_AUCTION | REPORTS;
}

/// The ClOrdID of the bid in symbol 0. Its high bytes spell "QUOT".
const QUOTE_IDS_FROM: u64 = 0x5155_4F54 << 32;

impl ClOrdId {
    /// The ClOrdID that each session's quote has on this side of an instrument.
    #[must_use]
    pub const fn of_quote(symbol: SymbolId, side: Side) -> Self {
        Self(QUOTE_IDS_FROM + 2 * symbol.0 as u64 + matches!(side, Side::Sell) as u64)
    }

    /// The instrument and the side, if this is the ClOrdID of a quote.
    #[must_use]
    pub fn quote(self) -> Option<(SymbolId, Side)> {
        let symbol = u32::try_from(self.0.checked_sub(QUOTE_IDS_FROM)? / 2).ok()?;
        Some((SymbolId(symbol), if self.0.is_multiple_of(2) { Side::Buy } else { Side::Sell }))
    }
}

body! {
    /// One side of a [`QuoteEntry`].
    QuoteSide {
        price: Price,
        /// The quantity that shall rest.
        size: Qty,
    }
}

impl QuoteSide {
    /// Leaves the side's quote as it is.
    pub const LEFT_OUT: Self = Self { price: Price::NULL, size: Qty(u64::MAX) };
    /// Cancels the side's quote.
    pub const CANCEL: Self = Self { price: Price::NULL, size: Qty(0) };

    #[must_use]
    pub const fn new(size: Qty, price: Price) -> Self {
        Self { price, size }
    }

    #[must_use]
    pub const fn is_left_out(&self) -> bool {
        self.size.0 == Self::LEFT_OUT.size.0
    }
}

body! {
    /// The bid and the ask of one instrument in a mass quote.
    QuoteEntry {
        bid: QuoteSide,
        ask: QuoteSide,
        symbol: SymbolId,
        mark: SecurityMark,
    }
}

impl QuoteEntry {
    #[must_use]
    pub const fn new(symbol: SymbolId, bid: QuoteSide, ask: QuoteSide) -> Self {
        Self { bid, ask, symbol, mark: SecurityMark::NONE }
    }

    #[must_use]
    pub const fn side(&self, side: Side) -> QuoteSide {
        match side {
            Side::Buy => self.bid,
            Side::Sell => self.ask,
        }
    }
}

body! {
    /// Two entries of the mass quote whose own record follows. Only that record applies them, so a
    /// failover between the records applies none.
    QuoteEntries {
        /// If a mass quote has an odd number of entries, its last one is there twice.
        entries: [QuoteEntry; 2],
        /// The number of the mass quote's entries before these.
        position: u64,
    }
}

impl QuoteEntries {
    /// The records that hold these entries.
    pub fn all(entries: impl IntoIterator<Item = QuoteEntry>) -> impl Iterator<Item = Self> {
        let mut entries = entries.into_iter().fuse();
        (0..).step_by(2).map_while(move |position| {
            let first = entries.next()?;
            Some(Self { entries: [first, entries.next().unwrap_or(first)], position })
        })
    }
}

body! {
    /// MassQuote (i), without its entries.
    #[derive(Default)]
    MassQuote {
        /// QuoteID (FIX tag 117): the id of this request, not 0.
        quote_id: u64,
        /// Account (FIX tag 1); 0 for the firm's default account.
        account: Account,
        /// The number of entries.
        count: u8,
        /// A set of [`quote_option`] bits.
        options: u8,
        /// Must be zero.
        reserved: [u8; 2],
    }
}

body! {
    /// How much of an account's quotes may trade within a window of time. 0 is no limit.
    #[derive(Default)]
    ProtectionLimits {
        /// The limit on bought plus sold, in millionths of a whole unit.
        volume_max: u64,
        /// The limit on the difference of bought and sold, in millionths of a whole unit.
        net_max: u64,
        fills_max: u32,
        window_ms: u32,
    }
}

impl ProtectionLimits {
    /// The decimals of [`Self::volume_max`] and [`Self::net_max`].
    pub const SCALE: u8 = 6;

    /// False if there is a limit, but no window.
    #[must_use]
    pub const fn are_valid(&self) -> bool {
        self.window_ms != 0 || self.volume_max | self.net_max == 0 && self.fills_max == 0
    }
}

code! {
    /// What a [`ProtectionRequest`] asks for.
    #[non_exhaustive]
    ProtectionAction {
        /// Only tells the state.
        Status = 0,
        /// Replaces the firm's limits.
        Set = 1,
        /// Ends a trip.
        Reset = 2,
    }
}

body! {
    /// ProtectionRequest: reads, sets or resets an account's market-maker protection.
    ProtectionRequest {
        /// Not 0.
        request_id: u64,
        /// Counts only for [`ProtectionAction::Set`].
        limits: ProtectionLimits,
        /// 0 for the firm's default account.
        account: Account,
        /// The number of the trip that [`ProtectionAction::Reset`] ends.
        trip: u32,
        action: ProtectionAction,
        /// Must be zero.
        reserved: [u8; 7],
    }
}

impl ProtectionRequest {
    #[must_use]
    pub fn status(request_id: u64, account: Account) -> Self {
        let limits = ProtectionLimits::default();
        let action = ProtectionAction::Status;
        Self { request_id, limits, account, trip: 0, action, reserved: [0; 7] }
    }

    #[must_use]
    pub fn set(request_id: u64, account: Account, limits: ProtectionLimits) -> Self {
        Self { limits, action: ProtectionAction::Set, ..Self::status(request_id, account) }
    }

    #[must_use]
    pub fn reset(request_id: u64, account: Account, trip: u32) -> Self {
        Self { trip, action: ProtectionAction::Reset, ..Self::status(request_id, account) }
    }
}

body! {
    /// KillSwitchRequest: turns the firm's own kill switch on or off.
    KillSwitch {
        /// Not 0.
        request_id: u64,
        is_on: bool,
        /// Must be zero.
        reserved: [u8; 7],
    }
}

impl KillSwitch {
    #[must_use]
    pub const fn new(request_id: u64, is_on: bool) -> Self {
        Self { request_id, is_on, reserved: [0; 7] }
    }
}
