//! Moves the money of a trade, and moves it back after a bust.
//!
//! Invariants: the postings of either sum to zero in each asset. Only a bust, or a rebate from an
//! empty fee account, makes a balance owe.

use super::balances::Key;
use crate::book::Book;
use crate::instrument::asset_amounts::LENT_MAX;
use crate::reports::Match;
use crate::tables::orders::{Order, Slot};
use core::hint::select_unpredictable;
use gavel_contract::Additions;
use gavel_types::{
    Account, Funding, Money, Qty, Settlement, Side, SteeringResult as No, TradeFunds, planted,
};

/// Which rates the two orders of a trade pay.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Roles {
    TakerAndMaker,
    Auction,
}

/// The rates of a trade's two sides, with no rebate above the other side's fee.
#[inline(always)]
pub(super) fn capped(one: i32, other: i32) -> [i32; 2] {
    if one + other >= 0 {
        return [one, other];
    }
    core::hint::cold_path();
    [one.max(-other.max(0)), other.max(-one.max(0))]
}

impl Book {
    /// The outbox slots that the reports of one trade may take.
    #[inline(always)]
    pub(crate) fn trade_slots(&self) -> usize {
        if self.funds.is_on { 4 } else { 2 }
    }

    /// Settles a trade of a funded symbol. Call it before the orders' quantities change.
    #[inline(never)]
    pub(crate) fn settle_trade(
        &mut self,
        traders: [Slot; 2],
        Match { price, qty, .. }: Match,
        roles: Roles,
    ) -> [Settlement; 2] {
        let pair = self.pair(self.orders.order(traders[0]).book);
        let size = pair.size().exact(qty.0.into());
        let value = pair.value().exact(u128::from(price.0.unsigned_abs()) * u128::from(qty.0));
        let is_below = price.0 < 0 && !planted!(self.funds, BuyerPaysBelowZero);
        let moved = (size, if is_below { -value } else { value });
        let venue = pair.keys(Account::FEES)[1];
        let [first, second] = traders.map(|slot| self.funds.pledges[slot.index()].stake.fees);
        let rates = match roles {
            Roles::TakerAndMaker if planted!(self.funds, RebateIsNotCapped) => {
                [first.taker, second.maker]
            }
            Roles::Auction if planted!(self.funds, AuctionHasATaker) => {
                [first.taker, second.auction]
            }
            Roles::TakerAndMaker => capped(first.taker, second.maker),
            Roles::Auction => [first.auction, second.auction],
        };
        let both = [0, 1].map(|nth| self.settle_side(traders[nth], qty, moved, rates[nth]));
        self.funds.balances.post(venue, (both[0].fee.get() + both[1].fee.get(), 0), 0);
        both
    }

    fn settle_side(&mut self, slot: Slot, qty: Qty, moved: (i128, i128), rate: i32) -> Settlement {
        let order = *self.orders.order(slot);
        let open = self.orders.open(slot);
        let Order { account, book, side, .. } = order;
        let before = self.hold_of(slot, &order, open)[1];
        let stake = &mut self.funds.pledges[slot.index()].stake;
        let fee;
        (fee, stake.credit) = stake.fee(moved.1.abs(), rate);
        let after = self.hold_of(slot, &order, Qty(open.0 - qty.0));
        self.renew_pledge(slot, &order, after);
        let size = select_unpredictable(side == Side::Buy, moved.0, -moved.0);
        let value = select_unpredictable(side == Side::Buy, -moved.1, moved.1);
        let keys = self.pair(book).keys(account);
        self.funds.balances.post(keys[0], (size, size.min(0)), 0);
        self.funds.balances.post(keys[1], (value - fee, after[1] - before), 0);
        let Funding { base, quote, .. } = self.books[book.index()].rules.contract.funding;
        let size = Money::new(size);
        let value = Money::new(value);
        let fee = Money::new(fee);
        Settlement { size, value, fee, base, quote, account, reserved: 0 }
    }

    pub(crate) fn vet_reversal(
        &self,
        funds: &TradeFunds,
        accounts: [Account; 2],
        more: &mut Additions,
    ) -> Result<(), No> {
        let are_assets = self.funds.totals(funds.base).and(self.funds.totals(funds.quote));
        let has_units = are_assets.is_some() && !more.changes_asset;
        if !has_units || !funds.is_valid() || accounts.contains(&Account(0)) {
            return Err(No::ValueIncorrect);
        }
        // An earlier bust of the same change may remove any of the four rows.
        more.balances += 4;
        more.lent += lent_by(funds);
        let rows = self.funds.balances.table.len() + more.balances;
        let fits = rows <= self.rows_with_reserve();
        (fits && self.funds.lent + more.lent <= LENT_MAX).ok_or(No::NoRoom)
    }

    pub(crate) fn reverse(&mut self, funds: &TradeFunds, [buyer, seller]: [Account; 2]) {
        let size = funds.size.get();
        let value = funds.value.get();
        let fees = funds.fees.map(Money::get);
        let fees = if planted!(self.funds, BustKeepsFees) { [0; 2] } else { fees };
        for (account, asset, amount) in [
            (buyer, funds.base, -size),
            (seller, funds.base, size),
            (buyer, funds.quote, value + fees[0]),
            (seller, funds.quote, fees[1] - value),
            (Account::FEES, funds.quote, -fees[0] - fees[1]),
        ] {
            self.funds.balances.post(Key::of(account, asset), (amount, 0), 0);
        }
        self.funds.lent += lent_by(funds);
    }
}

/// The most by which a trade's reversal can raise the debts.
fn lent_by(funds: &TradeFunds) -> i128 {
    funds.size.get().abs() + 3 * funds.value.get().abs()
}
