//! The risk checks of a request. Each tests two *parties* (sessions, accounts or firms) at once.
//!
//! Inputs -> outputs: two parties and a request -> the first reason to reject it, if any.
//! Invariants: a check changes nothing.
//! Not here: position limits, and counting an accepted request against the rate limit (mod.rs).

use super::party::{Memory, Party, TOKEN, Wish};
use crate::risk::duplicate_orders::{Recent, Sender};
use gavel_types::OrderRejectReason;

/// Checks kill switches, rates, quantity, notional value and the number of open orders.
#[inline(always)]
pub(super) fn check_parties(
    is_killed: bool,
    both: [&Party; 2],
    units: [u64; 2],
    wish: &Wish,
) -> Result<(), OrderRejectReason> {
    use OrderRejectReason as No;
    let [session, account] = both;
    // Always test both parties: that is cheaper than a mispredicted branch.
    let either = |holds: fn(&Party, &Wish) -> bool| holds(session, wish) | holds(account, wish);
    let refuse = |holds: bool, why| if holds { Err(why) } else { Ok(()) };
    refuse(is_killed | session.is_killed | account.is_killed, No::Killed)?;
    let lacks_token = |party: &Party, units| party.limits.rate_per_s != 0 && units < TOKEN;
    refuse(lacks_token(session, units[0]) | lacks_token(account, units[1]), No::RiskRate)?;
    refuse(either(|party, wish| is_above(wish.order.qty.0, party.limits.qty_max)), No::RiskQty)?;
    let is_too_much = |party: &Party| party.limits.is_exceeded(wish.value, wish.units);
    refuse(is_too_much(session) | is_too_much(account), No::RiskNotional)?;
    let is_full = |party: &Party, live: u32| is_above(u64::from(live) + 1, party.limits.orders_max);
    let full = is_full(session, wish.session_live) | is_full(account, account.live);
    refuse(wish.memory != Memory::None && full, No::RiskOpenOrders)
}

/// True if `limit` is not 0 and `value` exceeds it.
#[inline]
fn is_above(value: u64, limit: impl Into<u64>) -> bool {
    let limit = limit.into();
    limit != 0 && value > limit
}

/// Checks the price collar, and whether a new order duplicates an earlier one.
#[inline(always)]
pub(super) fn check_prices(
    both: [&Party; 2],
    senders: [Sender; 2],
    wish: &Wish,
    recent: &Recent,
) -> Result<(), OrderRejectReason> {
    use OrderRejectReason as No;
    if both.iter().any(|party| party.limits.is_far(wish.order.price, wish.market)) {
        return Err(No::RiskCollar);
    }
    if both[0].is_duplicate(wish, (senders[0], recent))
        || both[1].is_duplicate(wish, (senders[1], recent))
    {
        return Err(No::RiskDuplicate);
    }
    Ok(())
}
