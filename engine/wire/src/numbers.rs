//! The wire values of enumeration codes.
//!
//! A code is FIXP's or FIX's where either defines it. Other codes start at 100, the range that FIX
//! reserves for bilateral use.
//!
//! Inputs -> outputs: a gavel-types enum value <-> a byte.
//! Invariants: within one enumeration two codes never share a number. The numbers in gavel-types,
//! which logs and snapshots hold, differ from these and never change.
//! Source: FIXP 1.1, FIX 5.0 SP2 (Reserved100Plus).

use gavel_types::{
    CancelReason, CancelRejectReason, ExecType, FlowType, Listing, MassActionRejectReason,
    NegotiationRejectCode, StpInstruction,
};

/// A code that has a number on the wire.
pub trait Numbered: Copy {
    /// The code's wire value.
    fn number(self) -> u8;

    /// The code with that number, if there is one.
    fn from_number(number: u8) -> Option<Self>;
}

macro_rules! numbered {
    ($($name:ident { $($variant:ident = $number:literal),+ $(,)? })+) => {$(
        impl Numbered for $name {
            #[inline]
            fn number(self) -> u8 {
                match self { $(Self::$variant => $number),+ }
            }

            #[inline]
            fn from_number(number: u8) -> Option<Self> {
                match number {
                    $($number => Some(Self::$variant),)+
                    _ => None,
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

/// ExecType (tag 150) of a cancelled or expired order.
#[inline]
pub(crate) const fn exec_type_of_end(reason: CancelReason) -> u8 {
    match reason {
        CancelReason::Expired => b'C',
        _ => ExecType::Canceled.code(),
    }
}

/// OrdRejReason (tag 103) in a status report whose order was found. FIX uses 0 for "broker option",
/// and 100 to 117 are our reject reasons.
const NOTHING_WRONG: u8 = 120;

/// The wire value of OrdRejReason (tag 103) in a status report. A `detail` of 0 means no reason.
pub(crate) const fn status_reason_number(detail: u8) -> u8 {
    if detail == 0 { NOTHING_WRONG } else { detail }
}

/// The inverse of [`status_reason_number`].
pub(crate) const fn status_reason(number: u8) -> Option<u8> {
    match number {
        NOTHING_WRONG => Some(0),
        0 => None,
        _ => Some(number),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn come_back<T: Numbered + PartialEq + core::fmt::Debug>(all: &[T]) {
        for &code in all {
            assert_eq!(T::from_number(code.number()), Some(code), "{code:?}");
        }
        let known = (0..=u8::MAX).filter(|n| T::from_number(*n).is_some());
        assert_eq!(known.count(), all.len(), "{all:?}");
    }

    #[test]
    fn every_number_names_one_code_and_every_code_has_one() {
        come_back(FlowType::ALL);
        come_back(NegotiationRejectCode::ALL);
        come_back(CancelReason::ALL);
        come_back(CancelRejectReason::ALL);
        come_back(MassActionRejectReason::ALL);
        come_back(StpInstruction::ALL);
        for detail in [0, 5] {
            assert_eq!(status_reason(status_reason_number(detail)), Some(detail));
        }
    }
}
