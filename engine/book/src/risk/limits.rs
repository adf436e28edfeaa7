//! The risk limits of one session, account or firm, and what they allow of a single order.
//!
//! Inputs -> outputs: a value or a price -> whether it is beyond the limits.
//! Not here: the state that limits on rate, open orders and positions need (mod.rs).

use gavel_types::{Price, SetRisk};

/// A set of risk limits; 0 means unlimited.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Limits {
    pub(crate) qty_max: u64,
    pub(crate) notional_max: u64,
    pub(crate) position_max: u64,
    pub(crate) collar: i64,
    pub(crate) orders_max: u32,
    pub(crate) rate_per_s: u32,
    pub(crate) rate_burst: u32,
    pub(crate) duplicate_ms: u32,
}

impl Limits {
    pub(crate) fn of(asked: &SetRisk) -> Self {
        Self {
            qty_max: asked.qty_max.0,
            notional_max: asked.notional_max,
            position_max: asked.position_max.0,
            collar: asked.collar.0,
            orders_max: asked.orders_max,
            rate_per_s: asked.rate_per_s,
            rate_burst: asked.rate_burst,
            duplicate_ms: asked.duplicate_ms,
        }
    }

    /// These limits, with quantity, value, position and collar from `other` where that is tighter.
    pub(crate) fn tightened(self, other: &Self) -> Self {
        // Subtracting 1 wraps the 0 that means "unlimited" to the largest number.
        let tighter = |a: u64, b: u64| a.wrapping_sub(1).min(b.wrapping_sub(1)).wrapping_add(1);
        Self {
            qty_max: tighter(self.qty_max, other.qty_max),
            notional_max: tighter(self.notional_max, other.notional_max),
            position_max: tighter(self.position_max, other.position_max),
            collar: tighter(self.collar as u64, other.collar as u64) as i64,
            ..self
        }
    }

    /// True if a value is above the limit. Both arguments are as a symbol's rules give them.
    #[inline(always)]
    pub(crate) fn is_exceeded(&self, notional: u128, units: u128) -> bool {
        self.notional_max != 0 && notional > u128::from(self.notional_max) * units
    }

    /// True if `price` is further than `collar` from `market`; false if any of the three is unset.
    #[inline(always)]
    pub(crate) fn is_far(&self, price: Price, market: Option<Price>) -> bool {
        let far = |market: Price| price.0.abs_diff(market.0) > self.collar as u64;
        self.collar != 0 && price != Price::NULL && market.is_some_and(far)
    }
}
