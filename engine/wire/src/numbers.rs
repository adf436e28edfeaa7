//! The wire values of enumeration codes, by schema version.
//!
//! From version 2 on, a code is FIXP's or FIX's where either defines it. Other codes start at 100,
//! the range that FIX reserves for bilateral use. Versions 0 and 1 number some codes differently,
//! and their clients keep getting those numbers.
//!
//! Inputs -> outputs: a gavel-types enum value and [`Numbers`] <-> a byte.
//! Invariants: within one enumeration and version two codes never share a number. The numbers in
//! gavel-types, which logs and snapshots hold, are those of version 1 and never change.
//! Limits: none.
//! Not here: the position of a code in a message (`server/schema_conversion.rs`).
//! Source: FIXP 1.1, FIX 5.0 SP2 (Reserved100Plus).

use gavel_types::{
    CancelReason, CancelRejectReason, ExecType, FlowType, Listing, MassActionRejectReason,
    NegotiationRejectCode, StpInstruction,
};

/// The code numbering that a client uses, given by the version in each message's header.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd)]
pub enum Numbers {
    /// The numbering of versions 0 and 1.
    #[default]
    Early,
    /// The FIXP and FIX numbering, from version 2 on.
    Standard,
    /// As `Standard`, for a client that also reads notices: from version 3 on.
    WithNotices,
    /// As `WithNotices`, for a client that also reads orders and money: from version 4 on.
    WithOrders,
}

impl Numbers {
    /// The numbering of a schema version.
    #[must_use]
    pub const fn of(version: u16) -> Self {
        if version < 2 { Self::Early } else { Self::Standard }
    }

    /// What a client reads whose Establish has this version.
    #[must_use]
    pub const fn read_by(version: u16) -> Self {
        match version {
            crate::frame::FIRM_ORDERS_VERSION.. => Self::WithOrders,
            crate::frame::NOTICES_VERSION => Self::WithNotices,
            _ => Self::of(version),
        }
    }

    /// The schema version written in the header of a message with this numbering.
    #[must_use]
    pub const fn version(self) -> u16 {
        match self {
            Self::Early => 1,
            Self::Standard | Self::WithNotices | Self::WithOrders => crate::frame::WRITTEN_VERSION,
        }
    }
}

/// A code whose number depends on the version.
pub trait Numbered: Copy {
    /// The code's wire value in this numbering.
    fn number(self, numbers: Numbers) -> u8;

    /// The code with that number, if there is one.
    fn from_number(number: u8, numbers: Numbers) -> Option<Self>;
}

macro_rules! numbered {
    ($($name:ident { $($variant:ident = $standard:literal),+ $(,)? })+) => {$(
        impl Numbered for $name {
            #[inline]
            fn number(self, numbers: Numbers) -> u8 {
                match numbers {
                    Numbers::Early => self.code(),
                    Numbers::Standard | Numbers::WithNotices | Numbers::WithOrders => {
                        match self { $(Self::$variant => $standard),+ }
                    }
                }
            }

            #[inline]
            fn from_number(number: u8, numbers: Numbers) -> Option<Self> {
                match numbers {
                    Numbers::Early => Self::from_code(number),
                    Numbers::Standard | Numbers::WithNotices | Numbers::WithOrders => match number {
                        $($standard => Some(Self::$variant),)+
                        _ => None,
                    },
                }
            }
        }
    )+};
}

numbered! {
    Listing { Listed = 1, Suspended = 9, Delisted = 5 }
    FlowType { Recoverable = 0, Idempotent = 1, Unsequenced = 2, None = 3 }
    NegotiationRejectCode {
        Credentials = 0,
        FlowTypeNotSupported = 1,
        DuplicateId = 2,
        Unspecified = 3,
        NoRoom = 100,
    }
    // Tag 378. FIX has 12 for a lost connection, and 15 for a violation of trade prices.
    CancelReason {
        Requested = 100,
        ImmediateOrCancel = 101,
        ReplacedToFilled = 102,
        MassAction = 103,
        CancelOnDisconnect = 12,
        SelfTrade = 105,
        Expired = 106,
        FillOrKill = 107,
        NoLiquidity = 108,
        PriceBand = 15,
        Killed = 110,
        BookFull = 111,
    }
    // Tag 102.
    CancelRejectReason {
        TooLateToCancel = 0,
        UnknownOrder = 1,
        DuplicateClOrdId = 6,
        InvalidPriceIncrement = 18,
        IncorrectQuantity = 100,
        BookFull = 101,
        Mismatch = 102,
        ExchangeClosed = 103,
        PriceExceedsBand = 8,
        Unsupported = 105,
        PostOnly = 106,
        Killed = 110,
        RiskRate = 111,
        RiskQty = 112,
        RiskNotional = 113,
        RiskPosition = 115,
        RiskCollar = 116,
    }
    // Tag 1376. FIX has 0 for an action that is not supported.
    MassActionRejectReason { None = 100, UnknownSecurity = 1 }
    // Tag 2964. 0 is no instruction.
    StpInstruction {
        Default = 0,
        CancelAggressor = 1,
        CancelResting = 2,
        CancelBoth = 3,
        Decrement = 100,
        Allow = 101,
    }
}

/// ExecRestatementReason (tag 378) in a Restated report, after self-trade prevention reduced the
/// order. FIX calls it a partial decline of OrderQty.
pub(crate) const PARTIAL_DECLINE: u8 = 5;

/// ExecRestatementReason (tag 378) of an order whose account can pay for no more of it. Clients
/// before version 6 get PriceBand instead.
pub(crate) const INSUFFICIENT_FUNDS: u8 = 112;

/// ExecRestatementReason of an order that a split cancels. Clients before version 6 get Killed.
pub(crate) const CORPORATE_ACTION: u8 = 113;

/// ExecRestatementReason of an order that a trip of its market-maker protection cancels. Clients
/// before version 6 get Killed.
pub(crate) const PROTECTION: u8 = 114;

/// ExecType (tag 150) of a cancelled or expired order. FIX has a separate type for expiry, which
/// versions 0 and 1 report as Canceled.
#[inline]
pub(crate) const fn exec_type_of_end(reason: CancelReason, numbers: Numbers) -> u8 {
    match (reason, numbers) {
        (CancelReason::Expired, Numbers::Standard | Numbers::WithNotices | Numbers::WithOrders) => {
            b'C'
        }
        _ => ExecType::Canceled.code(),
    }
}

/// OrdRejReason (tag 103) in a status report whose order was found. FIX uses 0 for "broker option",
/// and 100 to 117 are our reject reasons.
const NOTHING_WRONG: u8 = 120;

/// The wire value of OrdRejReason (tag 103) in a status report. A `detail` of 0 means no reason.
pub(crate) const fn status_reason_number(detail: u8, numbers: Numbers) -> u8 {
    match (detail, numbers) {
        (0, Numbers::Standard | Numbers::WithNotices | Numbers::WithOrders) => NOTHING_WRONG,
        _ => detail,
    }
}

/// The inverse of [`status_reason_number`].
pub(crate) const fn status_reason(number: u8, numbers: Numbers) -> Option<u8> {
    match (number, numbers) {
        (NOTHING_WRONG, Numbers::Standard | Numbers::WithNotices | Numbers::WithOrders) => Some(0),
        (0, Numbers::Standard | Numbers::WithNotices | Numbers::WithOrders) => None,
        _ => Some(number),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn come_back<T: Numbered + PartialEq + core::fmt::Debug>(all: &[T]) {
        for numbers in [Numbers::Early, Numbers::Standard] {
            for &code in all {
                assert_eq!(T::from_number(code.number(numbers), numbers), Some(code), "{code:?}");
            }
            let known = (0..=u8::MAX).filter(|n| T::from_number(*n, numbers).is_some());
            assert_eq!(known.count(), all.len(), "{numbers:?} {all:?}");
        }
    }

    #[test]
    fn every_number_names_one_code_and_every_code_has_one() {
        come_back(FlowType::ALL);
        come_back(NegotiationRejectCode::ALL);
        come_back(CancelReason::ALL);
        come_back(CancelRejectReason::ALL);
        come_back(MassActionRejectReason::ALL);
        come_back(StpInstruction::ALL);
        for numbers in [Numbers::Early, Numbers::Standard] {
            for detail in [0, 5] {
                let number = status_reason_number(detail, numbers);
                assert_eq!(status_reason(number, numbers), Some(detail));
            }
        }
    }
}
