//! Which auction a stored order is for, and where such an order is queued.

use super::orders::flag;
use super::price_grid::BOTTOM;
use gavel_types::{Price, Side, TradingPhase, exec_inst};
use zerocopy::{Immutable, IntoBytes, TryFromBytes};

/// The auction that an order is for. The values are stored in snapshots and moves.
#[derive(Clone, Copy, Debug, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable)]
#[repr(u8)]
pub(crate) enum Call {
    /// It is no auction order.
    None = 0,
    /// It is a market order in the present call.
    Any = 1,
    Opening = 2,
    Closing = 3,
    /// It is for a closing auction that has not begun.
    Dormant = 4,
}

impl Call {
    /// True if an order for this auction can be in a symbol with this phase.
    pub(crate) fn suits(self, phase: TradingPhase) -> bool {
        let is_opening = matches!(phase, TradingPhase::PreOpen | TradingPhase::OpeningAuction);
        match self {
            Self::None => true,
            Self::Any => phase.is_collecting(),
            Self::Opening => is_opening,
            Self::Closing => phase == TradingPhase::ClosingAuction,
            Self::Dormant => is_opening || phase == TradingPhase::Continuous,
        }
    }

    /// True for an auction order that takes part in the next uncross.
    pub(crate) fn is_active(self) -> bool {
        !matches!(self, Self::None | Self::Dormant)
    }

    /// The flags that an order with this price has for its auction.
    pub(crate) fn flags(self, price: Price) -> u8 {
        match (self, price) {
            (Self::None, _) => 0,
            (Self::Dormant, _) | (_, Price::NULL) => flag::EXTRA | flag::WAITS,
            _ => flag::EXTRA,
        }
    }

    pub(crate) fn exec_inst(self) -> u8 {
        match self {
            Self::None | Self::Any => 0,
            Self::Opening => exec_inst::AT_OPEN,
            Self::Closing | Self::Dormant => exec_inst::AT_CLOSE,
        }
    }

    /// The price at which a waiting order is queued among the stops of its side.
    pub(crate) fn queue(self, side: Side, stop_px: Price) -> Price {
        match self {
            Self::None => stop_px,
            _ if self.is_active() == (side == Side::Buy) => BOTTOM,
            _ => Price::NULL,
        }
    }
}
