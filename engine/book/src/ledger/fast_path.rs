//! The ledger's fast path, for *narrow* orders: those with a price above 0 and amounts of 62 bits.
//!
//! Invariants: every result equals that of holds.rs and settlement.rs. Each function leaves to
//! those, before anything has changed, what is not narrow.

use super::balances::Key;
use super::holds::Hold;
use super::settlement::capped;
use crate::book::Book;
use crate::instrument::asset_amounts::{Leg, Pair, Stake, WHOLE};
use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::orders::{Order, Slot};
use core::hint::select_unpredictable;
use gavel_types::{
    Account, Fees, Funding, Money, NewOrder, Price, Qty, ReplaceOrder, Settlement, Side, planted,
};
use zerocopy::FromBytes;

/// A live order's stake, and a copy of what follows from the order.
#[derive(Clone, Copy, Debug, FromBytes)]
#[repr(C, align(32))]
pub(super) struct Pledge {
    pub(super) stake: Stake,
    /// The rows of the asset that it gives, and of the one that it gets.
    rows: [u32; 2],
    /// What it holds of the asset that it gives; below 0 if it is not narrow.
    held: i64,
}

/// What a trade has moved: the base and the quote that its taker gains, and both sides' fees.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Moved([i64; 4]);

/// Which asset a side gives at a price above 0: 0 for the base, 1 for the quote.
#[inline(always)]
fn given(side: Side) -> usize {
    usize::from(side == Side::Buy)
}

/// Widens an amount that is not below 0.
#[inline(always)]
fn wide(units: i64) -> i128 {
    (units as u64).into()
}

impl Stake {
    /// As [`Self::fee`], if the value times the rate has 63 bits.
    #[inline(always)]
    fn narrow_fee(&self, value: i64, rate: i32) -> Option<(i64, u32)> {
        // The offset keeps a rebate's sum above 0, for an unsigned division.
        const OFFSET: u64 = (1 << 62) / WHOLE;
        let base = OFFSET * WHOLE + WHOLE - 1 - u64::from(self.credit);
        let raised = base.checked_add_signed(value.checked_mul(rate.into())?)?;
        Some(((raised / WHOLE) as i64 - OFFSET as i64, (WHOLE - 1 - raised % WHOLE) as u32))
    }
}

impl Leg {
    #[inline(always)]
    fn hold(&self, price: Price, open: Qty, rate: u64, credit: u32) -> Option<i64> {
        let each = ((price.0 as u64 - 1) & self.pays) + 1;
        let amount = self.scale.narrow(u128::from(each) * u128::from(open.0))?;
        let due = amount.checked_mul(rate as i64)? as u64;
        Some(amount + ((due + WHOLE - 1 - u64::from(credit)) / WHOLE) as i64)
    }
}

impl Book {
    /// The rates of an order that enters now, and the one that it holds for.
    #[inline(always)]
    fn rates<'a>(&'a self, account: Account, pair: &'a Pair, leg: &Leg) -> (&'a Fees, u64) {
        if self.funds.firm_fees.is_empty() {
            return (&pair.fees, leg.rate);
        }
        core::hint::cold_path();
        let fees = self.fees_of(account, pair);
        (fees, Stake { fees: *fees, credit: 0 }.highest_rate() as u64 & leg.pays)
    }

    #[inline(always)]
    pub(crate) fn prefetch_rows(&self, slot: Slot) {
        for at in self.funds.pledges[slot.index()].rows {
            gavel_simd::prefetch_whole(&self.funds.balances.table.rows, at as usize);
        }
    }

    /// Renews an order's pledge after the general path has changed its hold.
    pub(super) fn renew_pledge(&mut self, slot: Slot, order: &Order, hold: Hold) {
        let keys = self.pair(order.book).keys(order.account);
        let gives = given(order.side);
        let row =
            |nth: usize| self.funds.balances.table.seek(keys[nth]).expect("it is pinned") as u32;
        let is_narrow = Price(0) < order.price && order.price != Price::NULL;
        let held = i64::try_from(hold[gives]).ok().filter(|_| is_narrow).unwrap_or(-1);
        let rows = [row(gives), row(1 - gives)];
        let pledge = &mut self.funds.pledges[slot.index()];
        pledge.rows = rows;
        pledge.held = held;
    }

    /// Takes the hold of the plain order that gets the next slot. `None` if nothing has changed.
    #[inline(always)]
    pub(crate) fn hold_narrow(&mut self, book: BookIndex, asked: &NewOrder) -> Option<()> {
        let NewOrder { account, side, price, qty, .. } = *asked;
        if price <= Price(0) || account == Account::FEES {
            return None;
        }
        let pair = &self.books[book.index()].rules.pair;
        let table = &self.funds.balances.table;
        let leg = &pair.legs[given(side)];
        let (&fees, rate) = self.rates(account, pair, leg);
        let pledge = &mut self.funds.pledges[self.orders.next_slot().index()];
        pledge.stake = Stake { fees, credit: 0 };
        let held = leg.hold(price, qty, rate, 0)?;
        pledge.held = held;
        let gives = table.seek(Key::of(account, leg.assets[0]))?;
        let gets = table.seek(Key::of(account, leg.assets[1]))?;
        pledge.rows = [gives as u32, gets as u32];
        self.funds.balances.try_hold(gives, wide(held))?;
        let rows = &mut self.funds.balances.table.rows[..];
        rows[gives].pins += 1;
        rows[gets].pins += 1;
        Some(())
    }

    /// Changes the hold of a plain order for its replace. `None` if nothing has changed.
    #[inline(always)]
    pub(crate) fn rehold_narrow(
        &mut self,
        slot: Slot,
        asked: &ReplaceOrder,
        open: Qty,
    ) -> Option<()> {
        let order = self.orders.order(slot);
        let old = &self.funds.pledges[slot.index()];
        if asked.price <= Price(0) || old.held < 0 {
            return None;
        }
        let pair = self.pair(order.book);
        let leg = &pair.legs[given(asked.side)];
        let (&fees, rate) = self.rates(order.account, pair, leg);
        let fees = if planted!(self.funds, FastReplaceKeepsRates) { old.stake.fees } else { fees };
        let held = leg.hold(asked.price, open, rate, old.stake.credit)?;
        let pledge = &mut self.funds.pledges[slot.index()];
        self.funds.balances.try_hold(pledge.rows[0] as usize, (held - pledge.held).into())?;
        pledge.stake.fees = fees;
        pledge.held = held;
        Some(())
    }

    /// Lowers an order's hold to that of a smaller open quantity. `None` if nothing has changed.
    #[inline]
    pub(super) fn lessen_narrow(&mut self, slot: Slot, open: Qty) -> Option<()> {
        let order = self.orders.order(slot);
        let pledge = &mut self.funds.pledges[slot.index()];
        (pledge.held >= 0).then_some(())?;
        let leg = &self.books[order.book.index()].rules.pair.legs[given(order.side)];
        let rate = pledge.stake.highest_rate() as u64 & leg.pays;
        let held = leg.hold(order.price, open, rate, pledge.stake.credit)?;
        self.funds.balances.post_pinned([(pledge.rows[0], 0, -wide(pledge.held - held))]);
        pledge.held = held;
        Some(())
    }

    /// Releases all that an order of a funded symbol holds. It is about to end.
    #[inline(always)]
    pub(crate) fn release_hold(&mut self, slot: Slot) {
        let Pledge { rows, held, .. } = self.funds.pledges[slot.index()];
        let balances = &mut self.funds.balances;
        if held < 0 {
            core::hint::cold_path();
            return self.release_wide(slot);
        }
        balances.post_pinned([(rows[0], 0, -wide(held))]);
        balances.unpin(rows);
    }

    /// Settles a trade of two plain orders. `None` if nothing has changed.
    #[inline(always)]
    pub(crate) fn settle_narrow(
        &mut self,
        [taker, maker]: [Slot; 2],
        price: Price,
        qty: Qty,
    ) -> Option<Moved> {
        let takes_offer = self.orders.order(taker).side == Side::Buy;
        let swaps = planted!(self.funds, FastTradeSwapsRates);
        let pledges = &mut self.funds.pledges[..];
        let one = &pledges[taker.index()];
        let other = &pledges[maker.index()];
        if one.held | other.held < 0 {
            return None;
        }
        let buyer = select_unpredictable(takes_offer, taker, maker);
        let order = self.orders.order(buyer);
        let pair = &self.books[order.book.index()].rules.pair;
        let size = pair.size().narrow(qty.0.into())?;
        let value = pair.value().narrow(u128::from(price.0 as u64) * u128::from(qty.0))?;
        let rates = capped(one.stake.fees.taker, other.stake.fees.maker);
        let rates = if swaps { [rates[1], rates[0]] } else { rates };
        let fees =
            [one.stake.narrow_fee(value, rates[0])?, other.stake.narrow_fee(value, rates[1])?];
        let earned = u64::try_from(fees[0].0 + fees[1].0).ok()?;
        let of_buy = fees[usize::from(!takes_offer)];
        let of_sale = fees[usize::from(takes_offer)];
        let buy = &mut pledges[buyer.index()];
        let open = Qty(order.leaves.0 - qty.0);
        let rate = buy.stake.highest_rate() as u64;
        let held = pair.legs[1].hold(order.price, open, rate, of_buy.1)?;
        self.funds.balances.post_pinned([
            (buy.rows[0], -wide(value + of_buy.0), -wide(buy.held - held)),
            (buy.rows[1], wide(size), 0),
        ]);
        buy.stake.credit = of_buy.1;
        buy.held = held;
        let sale = &mut pledges[(taker.0 ^ maker.0 ^ buyer.0) as usize];
        sale.stake.credit = of_sale.1;
        sale.held -= size;
        self.funds.balances.post_pinned([
            (sale.rows[0], -wide(size), -wide(size)),
            (sale.rows[1], wide(value - of_sale.0), 0),
            (self.funds.fee_rows[usize::from(pair.assets[1].0) - 1], earned.into(), 0),
        ]);
        let sign = select_unpredictable(takes_offer, 1, -1);
        Some(Moved([size * sign, -value * sign, fees[0].0, fees[1].0]))
    }
}

impl Moved {
    /// The part of the taker (0) or of the maker (1).
    #[inline(always)]
    pub(crate) fn settlement(&self, nth: usize, account: Account, funding: &Funding) -> Settlement {
        let Funding { base, quote, .. } = *funding;
        let sign = if nth == 0 { 1 } else { -1 };
        let money = |units: i64| Money::new(units.into());
        let size = money(self.0[0] * sign);
        let value = money(self.0[1] * sign);
        Settlement { size, value, fee: money(self.0[2 + nth]), base, quote, account, reserved: 0 }
    }
}
