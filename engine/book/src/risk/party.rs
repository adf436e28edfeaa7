//! The risk state of a *party* (a session, account or firm), and the request checked against it.
//!
//! Not here: the table of all parties (mod.rs), the order of the checks (checks.rs).

use super::Limits;
use crate::risk::duplicate_orders::{Fields, Hashed, Recent, Sender};
use crate::tables::orders::Order;
use gavel_types::{Nanos, OrderRejectReason, Price, Qty};

/// What one request takes from the rate limit's token bucket, in the bucket's *units*. A rate of n
/// requests a second then adds n units a nanosecond.
pub(super) const TOKEN: u64 = 1_000_000_000;

const MS: u64 = 1_000_000;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Party {
    pub(crate) limits: Limits,
    pub(crate) is_killed: bool,
    pub(crate) is_stopped: bool,
    /// The token bucket's content at `filled_at`, in units.
    pub(crate) units: u64,
    pub(crate) filled_at: Nanos,
    /// The last new order that passed the checks, and its time; kept only for the duplicate check.
    /// Unlike the entries of [`Recent`], it cannot be evicted by other parties' orders.
    pub(crate) last: (Fields, Nanos),
    /// The number of the newest entry of [`Recent`] when the limits were set.
    pub(crate) limited_after: u64,
    /// Live orders; not counted here for sessions.
    pub(crate) live: u32,
    /// The number of its entries among the scoped limits.
    pub(crate) scoped: u32,
    /// True while the party's orders are being counted again. Until then its live orders and open
    /// quantities cover only the order slots below [`super::Risk::recounted`].
    pub(crate) is_stale: bool,
    /// The last TrdMatchID before the party's positions were counted. They include only later
    /// trades.
    pub(crate) since: u64,
}

/// The placeholder for a party's last order when that order and its time are not known.
pub(crate) const NO_ORDER: (Fields, Nanos) = (Fields::NONE, Nanos(u64::MAX));

pub(crate) const UNLIMITED: Party = Party {
    limits: Limits {
        qty_max: 0,
        notional_max: 0,
        position_max: 0,
        collar: 0,
        orders_max: 0,
        rate_per_s: 0,
        rate_burst: 0,
        duplicate_ms: 0,
    },
    is_killed: false,
    is_stopped: false,
    units: 0,
    filled_at: Nanos(0),
    last: NO_ORDER,
    limited_after: 0,
    live: 0,
    scoped: 0,
    is_stale: false,
    since: 0,
};

impl Party {
    /// True if the party differs from the default, and so must be saved in a snapshot.
    pub(crate) fn is_somebody(&self) -> bool {
        self.has_controls() || self.filled_at != Nanos(0)
    }

    pub(crate) fn has_controls(&self) -> bool {
        self.is_killed || self.is_stopped || self.has_limits()
    }

    pub(crate) fn has_limits(&self) -> bool {
        self.limits != Limits::default() || self.scoped > 0
    }

    /// True if the token bucket is within its capacity, and a rate limit has a non-zero burst.
    pub(crate) fn is_bucket_sound(&self) -> bool {
        let has_burst = self.limits.rate_per_s == 0 || self.limits.rate_burst > 0;
        has_burst && self.units <= u64::from(self.limits.rate_burst) * TOKEN
    }

    /// Sets new limits and fills the token bucket. From now on the duplicate check ignores the
    /// party's entries of [`Recent`] up to the number `newest`.
    pub(crate) fn limit(&mut self, limits: Limits, now: Nanos, newest: u64) {
        self.limited_after = newest;
        self.limits = limits;
        self.units = u64::from(limits.rate_burst) * TOKEN;
        self.filled_at = now;
        self.last = NO_ORDER;
    }

    /// The token bucket's content at `now`. Saturating is safe: an overflow means a full bucket.
    #[inline]
    pub(super) fn units_at(&self, now: Nanos) -> u64 {
        let gained = now.since(self.filled_at).saturating_mul(self.limits.rate_per_s.into());
        let full = u64::from(self.limits.rate_burst) * TOKEN;
        self.units.saturating_add(gained).min(full)
    }

    /// Takes a token for an accepted request, and remembers the order for the duplicate check.
    /// `units` is the bucket's content before the request.
    #[inline(always)]
    pub(super) fn pass(
        &mut self,
        wish: &Wish,
        units: u64,
        (sender, recent): (Sender, &mut Recent),
    ) {
        if self.limits.rate_per_s != 0 {
            self.units = units - TOKEN;
            self.filled_at = wish.now;
        }
        match wish.memory {
            _ if self.limits.duplicate_ms == 0 => {}
            Memory::None | Memory::Read => {}
            memory => {
                self.last = (wish.fields.fields, wish.now);
                if memory == Memory::Recent {
                    recent.add(sender, &wish.fields, wish.now);
                }
            }
        }
    }

    /// The time within which the same order again is a duplicate (ns).
    #[inline(always)]
    pub(crate) fn duplicate_ns(&self) -> u64 {
        u64::from(self.limits.duplicate_ms) * MS
    }

    #[inline(always)]
    pub(super) fn is_duplicate(&self, wish: &Wish, (sender, recent): (Sender, &Recent)) -> bool {
        let within = self.duplicate_ns();
        let (last, at) = &self.last;
        // No search is needed if even the party's newest order is too old to have a duplicate.
        wish.now.since(*at) < within
            && wish.memory != Memory::None
            && (*last == wish.fields.fields
                || recent.has((sender, self.limited_after), &wish.fields, wish.now, within))
    }
}

/// What the duplicate check does with a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Memory {
    /// The check does nothing, because the request is a replace.
    None,
    /// The check compares the order with each party's last order, and stores it as the last.
    Last,
    /// The check compares with the last order and with those in [`Recent`], and stores nothing.
    Read,
    /// As `Read`, but stores the order as each party's last, and in [`Recent`].
    Recent,
}

/// The order or replace that a risk check examines.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Wish {
    pub(crate) now: Nanos,
    /// The order as it would be after the request, with its whole open quantity in `leaves`.
    pub(crate) order: Order,
    pub(crate) fields: Hashed,
    pub(crate) memory: Memory,
    pub(crate) is_symbol_killed: bool,
    /// The open quantity of the order being replaced; 0 for a new order.
    pub(crate) replaced: Qty,
    /// The value of the open quantity, times `units`; 0 if no price is known.
    pub(crate) value: u128,
    pub(crate) units: u128,
    /// The centre of the price collar: the last trade price, else the reference price.
    pub(crate) market: Option<Price>,
    /// Live orders of the session.
    pub(crate) session_live: u32,
}

impl Wish {
    /// Checks the party's position limit. `held` is its position if all its live orders on this
    /// side filled; `None` (unknown) fails any limit.
    #[inline(always)]
    pub(crate) fn check_position(
        &self,
        limits: &Limits,
        held: Option<i128>,
    ) -> Result<(), OrderRejectReason> {
        let limit = limits.position_max;
        let more = i128::from(self.order.leaves.0);
        let fits = |held| held - i128::from(self.replaced.0) + more <= i128::from(limit);
        if limit == 0 || held.is_some_and(fits) {
            Ok(())
        } else {
            Err(OrderRejectReason::RiskPosition)
        }
    }
}
