//! Translates the node's reasons for rejects and cancels into each FIX version's codes, and texts.

use crate::codec::Version;
use gavel_types::{
    BusinessReject, BusinessRejectReason, CancelReason, CancelRejectReason, OrderRejectReason,
    SecurityMark, routing,
};

/// The reason code "Other", for a reject that no specific FIX code describes.
pub(crate) const OTHER: u8 = 99;
/// OrdRejReason (103): the account is unknown.
pub(crate) const UNKNOWN_ACCOUNT: u8 = 15;
/// OrdRejReason (103): the order is stale.
pub(crate) const STALE: u8 = 8;

/// OrdRejReason (103) for an [`OrderRejectReason`], or for one of this module's codes.
pub(crate) fn ord_rej_reason(version: Version, code: u8) -> u64 {
    match (code, version) {
        (111..=115, _) => 3,
        (117, _) => 6,
        (0..=8, _) | (..=15, Version::Fix44) | (..=18, Version::Fixt11) => code.into(),
        (_, Version::Fix42) => 0,
        _ => 99,
    }
}

/// CxlRejReason (102) for a [`CancelRejectReason`], or for [`OTHER`].
pub(crate) fn cxl_rej_reason(version: Version, code: u8) -> u64 {
    match (code, version) {
        (0 | 1, _) => code.into(),
        (_, Version::Fix42) => 2,
        (6, _) | (18, Version::Fixt11) => code.into(),
        (104, Version::Fixt11) => 8,
        _ => 99,
    }
}

pub(crate) fn order_rejected(code: u8) -> &'static str {
    use OrderRejectReason as Why;
    let Some(reason) = Why::from_code(code) else { return "" };
    match reason {
        Why::UnknownSymbol => "Unknown symbol",
        Why::ExchangeClosed => "The trading phase does not allow this",
        Why::OrderExceedsLimit => {
            "Insufficient funds for the order and its fee, or the account owes"
        }
        Why::TooLateToEnter => "ExpireTime has passed",
        Why::UnknownOrder => "Unknown order",
        Why::DuplicateOrder => "A live order has this ClOrdID",
        Why::UnsupportedOrderCharacteristic => "This combination of fields is not supported",
        Why::IncorrectQuantity => {
            "The quantity is too small, too large or not a multiple of the lot"
        }
        Why::PriceExceedsBand => "The price is outside the price band",
        Why::InvalidPriceIncrement => "The price is out of range or not a multiple of the tick",
        Why::BookFull => "The book is full",
        Why::NoLiquidity => "There is no order on the other side",
        Why::FillOrKill => "The order cannot fill completely",
        Why::PostOnly => "A post-only order would trade",
        Why::MinQty => "Less than MinQty can trade",
        Why::Killed => "A kill switch is on",
        Why::RiskRate => "Risk limit: orders a second",
        Why::RiskQty => "Risk limit: quantity",
        Why::RiskNotional => "Risk limit: notional",
        Why::RiskOpenOrders => "Risk limit: live orders",
        Why::RiskPosition => "Risk limit: position",
        Why::RiskCollar => "Risk limit: price collar",
        Why::RiskDuplicate => "Risk limit: the same order was entered a moment ago",
    }
}

pub(crate) fn cancel_rejected(reason: CancelRejectReason, is_funded: bool) -> &'static str {
    use {CancelRejectReason as Why, OrderRejectReason as Like};
    let like = match reason {
        Why::TooLateToCancel => return "Too late: the order has ended",
        Why::Mismatch => return "Symbol or Side is not that of the order",
        Why::RiskNotional if is_funded => return "Insufficient funds, or risk limit: notional",
        Why::UnknownOrder => Like::UnknownOrder,
        Why::DuplicateClOrdId => Like::DuplicateOrder,
        Why::InvalidPriceIncrement => Like::InvalidPriceIncrement,
        Why::IncorrectQuantity => Like::IncorrectQuantity,
        Why::BookFull => Like::BookFull,
        Why::ExchangeClosed => Like::ExchangeClosed,
        Why::PriceExceedsBand => Like::PriceExceedsBand,
        Why::Unsupported => Like::UnsupportedOrderCharacteristic,
        Why::PostOnly => Like::PostOnly,
        Why::Killed => Like::Killed,
        Why::RiskRate => Like::RiskRate,
        Why::RiskQty => Like::RiskQty,
        Why::RiskNotional => Like::RiskNotional,
        Why::RiskPosition => Like::RiskPosition,
        Why::RiskCollar => Like::RiskCollar,
    };
    order_rejected(like.code())
}

/// The text of a cancel for which [`gavel_types::ExecCanceled::lacks_funds`] holds.
pub(crate) const INSUFFICIENT_FUNDS: &str = "Insufficient funds";

/// The text of a cancel for which [`gavel_types::ExecCanceled::is_for_split`] holds.
pub(crate) const SPLIT: &str = "Cancelled for a split of the instrument";

/// The text of a cancel for which [`gavel_types::ExecCanceled::is_for_protection`] holds.
pub(crate) const PROTECTION: &str = "Market-maker protection has tripped";

pub(crate) fn canceled(reason: CancelReason) -> &'static str {
    match reason {
        CancelReason::Requested | CancelReason::Expired => "",
        CancelReason::ImmediateOrCancel => "The remainder may not rest",
        CancelReason::ReplacedToFilled => "The new quantity has filled already",
        CancelReason::MassAction => "Mass cancel",
        CancelReason::CancelOnDisconnect => "Cancel on disconnect",
        CancelReason::SelfTrade => "Self-trade prevention",
        CancelReason::FillOrKill => order_rejected(OrderRejectReason::FillOrKill.code()),
        CancelReason::NoLiquidity => order_rejected(OrderRejectReason::NoLiquidity.code()),
        CancelReason::PriceBand => "The next trade would be outside the price band, or lack funds",
        CancelReason::Killed => "Cancelled by the venue",
        CancelReason::BookFull => order_rejected(OrderRejectReason::BookFull.code()),
    }
}

/// OrdRejReason (103) and the text for a request that the node refused before it reached the book.
pub(crate) fn business_rejected(reject: &BusinessReject) -> (u8, String) {
    use BusinessRejectReason as Why;
    let (code, text) = match (reject.reason, reject.ref_tag) {
        (Why::NotAuthorized, 1) => (UNKNOWN_ACCOUNT, "The firm may not trade for this account"),
        (Why::NotAuthorized, _) => (OTHER, "The session may not do this"),
        (Why::ThrottleLimitExceeded, _) => (OTHER, "Too many messages a second"),
        (Why::UnknownSymbol, routing::TAG_MOVED) => (
            OrderRejectReason::UnknownSymbol.code(),
            "Unknown symbol: it is moving or has moved to another cluster, with its orders",
        ),
        (Why::UnknownSymbol, SecurityMark::TAG_NAME) => {
            (OrderRejectReason::UnknownSymbol.code(), "The instrument has just been renamed")
        }
        (Why::ValueIncorrect, SecurityMark::TAG_SCALE) => (
            OrderRejectReason::IncorrectQuantity.code(),
            "The decimals of the instrument's quantities have just changed",
        ),
        (Why::UnknownSymbol, _) => (OrderRejectReason::UnknownSymbol.code(), "Unknown symbol"),
        (Why::Other, 11 | 37) => (OTHER, "The order is unknown, or ended long ago"),
        (Why::ConditionallyRequiredFieldMissing, tag) => {
            return (OTHER, format!("Tag {tag} is missing"));
        }
        (Why::ValueIncorrect, tag) => return (OTHER, format!("Tag {tag} has a wrong value")),
        (Why::Other | Why::UnsupportedMessageType, _) => (OTHER, "The venue cannot take this now"),
    };
    (code, text.to_owned())
}
