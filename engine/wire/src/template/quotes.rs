//! The blocks and group entries of the messages of market makers.

use super::Parts;
use crate::layout::Field;
use gavel_types::ProtectionLimits;
use zerocopy::little_endian::{I64, U32, U64};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, Unaligned};

block! {
    /// Entry of QuoteEntries.
    WireQuoteEntry(40) {
        bid_px: I64,
        bid_size: U64,
        offer_px: I64,
        offer_size: U64,
        security_id: U32,
        security_mark: U32,
    }
}
block! {
    /// Entry of RejectedEntries.
    RejectedEntry(3) {
        entry_position: u8,
        bid_reject_reason: u8,
        offer_reject_reason: u8,
    }
}
block! {
    /// The limits of a market-maker protection.
    WireProtection(24) {
        volume_max: U64,
        net_max: U64,
        fills_max: U32,
        window: U32,
    }
}

impl From<ProtectionLimits> for WireProtection {
    fn from(it: ProtectionLimits) -> Self {
        Self {
            volume_max: it.volume_max.into(),
            net_max: it.net_max.into(),
            fills_max: it.fills_max.into(),
            window: it.window_ms.into(),
        }
    }
}

impl From<WireProtection> for ProtectionLimits {
    fn from(it: WireProtection) -> Self {
        Self {
            volume_max: it.volume_max.get(),
            net_max: it.net_max.get(),
            fills_max: it.fills_max.get(),
            window_ms: it.window.get(),
        }
    }
}
