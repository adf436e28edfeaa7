//! The notices that market makers get: the answer to a mass quote, and the state of a protection.

use super::long_body::long_body;
use crate::limits::{QUOTE_ENTRIES_MAX, REPORT_BODY_BYTES};
use crate::order_codes::code;
use crate::{
    Account, CancelRejectReason, Nanos, OrderRejectReason, ProtectionLimits, Report, SessionSlot,
    Stamp, SteeringResult,
};
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

const PART_BYTES: usize = size_of::<MassQuoteAck>() / MassQuoteAck::PARTS;

code! {
    /// Why one side of a quote was refused. The codes below 120 are those of
    /// [`OrderRejectReason`].
    #[non_exhaustive]
    QuoteRejectReason {
        /// The side was accepted, or left out.
        None = 0,
        UnknownSymbol = 1,
        ExchangeClosed = 2,
        OrderExceedsLimit = 3,
        /// An ordinary order of the session has the quote's ClOrdID.
        DuplicateOrder = 6,
        IncorrectQuantity = 13,
        PriceExceedsBand = 16,
        InvalidPriceIncrement = 18,
        BookFull = 100,
        PostOnly = 103,
        Killed = 110,
        RiskRate = 111,
        RiskQty = 112,
        RiskNotional = 113,
        RiskOpenOrders = 114,
        RiskPosition = 115,
        RiskCollar = 116,
        RiskDuplicate = 117,
        /// The session's bid would be at or above its ask.
        Crossed = 120,
        /// The account's protection has tripped, and was not reset.
        ProtectionTripped = 121,
    }
}

impl QuoteRejectReason {
    /// The reason for a quote that the book has rejected as a new order.
    #[must_use]
    pub fn of_order(reason: OrderRejectReason) -> Self {
        // The one combination of fields that a quote can get wrong is its two prices.
        Self::from_code(reason.code()).unwrap_or(Self::Crossed)
    }

    /// The reason for a quote that the book has refused as a replace.
    #[must_use]
    pub fn of_replace(reason: CancelRejectReason) -> Self {
        use CancelRejectReason as No;
        match reason {
            No::InvalidPriceIncrement => Self::InvalidPriceIncrement,
            No::IncorrectQuantity => Self::IncorrectQuantity,
            No::BookFull => Self::BookFull,
            No::PriceExceedsBand => Self::PriceExceedsBand,
            No::PostOnly => Self::PostOnly,
            No::Killed => Self::Killed,
            No::RiskRate => Self::RiskRate,
            No::RiskQty => Self::RiskQty,
            No::RiskNotional => Self::RiskNotional,
            No::RiskPosition => Self::RiskPosition,
            No::RiskCollar => Self::RiskCollar,
            No::ExchangeClosed
            | No::TooLateToCancel
            | No::UnknownOrder
            | No::DuplicateClOrdId
            | No::Mismatch
            | No::Unsupported => Self::ExchangeClosed,
        }
    }
}

/// MassQuoteAck (b): the one answer to a mass quote. A refused side has no quote afterwards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub struct MassQuoteAck {
    /// QuoteID (FIX tag 117).
    pub quote_id: u64,
    /// When the node received the mass quote (UTC).
    pub received: Nanos,
    pub account: Account,
    /// The number of the account's trip, if its protection is tripped now; else 0.
    pub trip: u32,
    /// The number of the mass quote's entries.
    pub count: u8,
    /// Must be zero.
    pub reserved: [u8; 15],
    /// By the entry's position: the reasons of its bid and of its ask.
    pub reasons: [[QuoteRejectReason; 2]; QUOTE_ENTRIES_MAX],
}

body! {
    /// A piece of [`MassQuoteAck`], which is longer than a report's body.
    MassQuoteAckPart {
        bytes: [u8; PART_BYTES],
    }
}

impl MassQuoteAckPart {
    /// The number of refused sides that this piece names, if it is the one at `position`.
    #[must_use]
    pub fn refused_sides(&self, position: usize) -> usize {
        let reasons_at = core::mem::offset_of!(MassQuoteAck, reasons);
        let reasons = &self.bytes[reasons_at.saturating_sub(position * PART_BYTES)..];
        reasons.iter().filter(|it| **it != QuoteRejectReason::None.code()).count()
    }
}

impl MassQuoteAck {
    /// The number of parts of the report.
    pub const PARTS: usize = 3;

    /// The answer that refuses nothing.
    #[must_use]
    pub const fn new(quote_id: u64, account: Account, count: u8) -> Self {
        let reasons = [[QuoteRejectReason::None; 2]; QUOTE_ENTRIES_MAX];
        Self { quote_id, received: Nanos(0), account, trip: 0, count, reserved: [0; 15], reasons }
    }

    /// The position of each entry with a refused side, and the reasons of its bid and its ask.
    pub fn refusals(&self) -> impl Iterator<Item = (usize, [QuoteRejectReason; 2])> + Clone {
        let reasons = self.reasons.iter().copied().enumerate();
        reasons.filter(|(_, both)| *both != [QuoteRejectReason::None; 2])
    }
}

long_body!(MassQuoteAck in MassQuoteAckPart by mass_quote_ack);

code! {
    /// The limit that has tripped a protection. If several were reached, it is the first of them.
    #[non_exhaustive]
    TripCause {
        /// The protection is not tripped.
        None = 0,
        Volume = 1,
        Net = 2,
        Fills = 3,
    }
}

body! {
    /// ProtectionReport: the state of an account's market-maker protection.
    ProtectionReport {
        /// 0 in the report of a trip, which answers no request.
        request_id: u64,
        /// The limits in force: the tighter of the firm's and the venue's.
        limits: ProtectionLimits,
        of_venue: ProtectionLimits,
        account: Account,
        /// The number of the latest trip, from 1; 0 if there was none.
        trip: u32,
        /// In the report of a trip, the number of quotes and orders that it has cancelled.
        canceled: u32,
        result: SteeringResult,
        cause: TripCause,
        /// Must be zero.
        reserved: [u8; 2],
    }
}

impl ProtectionReport {
    /// The state of an account without protection.
    #[must_use]
    pub fn unprotected(account: Account) -> Self {
        Self {
            request_id: 0,
            limits: ProtectionLimits::default(),
            of_venue: ProtectionLimits::default(),
            account,
            trip: 0,
            canceled: 0,
            result: SteeringResult::Done,
            cause: TripCause::None,
            reserved: [0; 2],
        }
    }

    /// True from a trip until its reset.
    #[must_use]
    pub fn is_tripped(&self) -> bool {
        self.cause != TripCause::None
    }
}
