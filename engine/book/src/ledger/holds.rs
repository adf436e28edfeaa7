//! What the live orders of funded symbols hold, and whether an account can pay for an order.
//!
//! Invariants: a hold is not stored. It follows from an order's price, open quantity and stake, so
//! whatever changes one of those must post the difference.
//! Not here: trades (settlement.rs).

use super::amounts::{Pair, Stake};
use super::balances::Key;
use crate::book::Book;
use crate::orders::{Order, Slot, flag};
use crate::symbol::BookIndex;
use core::hint::select_unpredictable;
use gavel_simd::prefetch;
use gavel_types::{
    Account, Fees, NewOrder, OrderRejectReason as No, Price, Qty, Side, TimeInForce, planted,
};

/// Units of the base asset, and of the quote asset.
pub(super) type Hold = [i128; 2];

/// What an order that can be paid for is about to hold.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Claim {
    stake: Stake,
    /// The rows of its two balances, and what each will hold more.
    rows: [usize; 2],
    more: Hold,
}

/// The absolute price times the quantity if this side pays at that price, else 0. No branch
/// depends on the side, which the CPU cannot predict.
#[inline(always)]
pub(crate) fn paying(side: Side, Price(price): Price, qty: Qty) -> u128 {
    let pays = (side == Side::Buy) == (price > 0);
    u128::from(select_unpredictable(pays, price.unsigned_abs(), 0)) * u128::from(qty.0)
}

impl Pair {
    #[inline(always)]
    pub(super) fn keys(&self, account: Account) -> [Key; 2] {
        [Key::of(account, self.assets[0]), Key::of(account, self.assets[1])]
    }

    /// The hold of an order with this open quantity. `basis` is for an order without a price.
    #[inline(always)]
    fn hold(&self, order: &Order, open: Qty, stake: &Stake, basis: impl Fn() -> Price) -> Hold {
        let value = if order.price == Price::NULL {
            core::hint::cold_path();
            self.value.up(paying(order.side, basis(), open))
        } else {
            self.value.exact(paying(order.side, order.price, open))
        };
        let sold = select_unpredictable(order.side == Side::Sell, open.0, 0);
        [self.size.exact(sold.into()), stake.with_fee(value)]
    }
}

impl Book {
    #[inline(always)]
    pub(super) fn pair(&self, book: BookIndex) -> &Pair {
        &self.books[book.index()].rules.pair
    }

    #[inline(always)]
    pub(crate) fn is_funded(&self, book: BookIndex) -> bool {
        self.funds.is_on && self.pair(book).is_funded()
    }

    /// What the order in a slot holds while this much of it is open.
    #[inline(always)]
    pub(super) fn hold_of(&self, slot: Slot, order: &Order, open: Qty) -> Hold {
        let (stake, basis) = (&self.funds.stakes[slot.index()], || self.funds.bases[slot.index()]);
        self.pair(order.book).hold(order, open, stake, basis)
    }

    pub(super) fn held_by(&self, slot: Slot) -> Hold {
        self.hold_of(slot, self.orders.order(slot), self.orders.open(slot))
    }

    /// The rates of an order that enters now.
    #[inline(always)]
    pub(super) fn fees_for(&self, order: &Order) -> Fees {
        let mut fees = self.pair(order.book).fees;
        if !self.funds.firm_fees.is_empty() && !planted!(self.funds, FirmRatesAreIgnored) {
            let own = self.funds.firm_fees.get(self.risk.firms.of(order.account).0 as usize);
            fees = own.copied().flatten().unwrap_or(fees);
        }
        let only_takes = order.price == Price::NULL
            && order.time_in_force == TimeInForce::Fok
            && !order.is(flag::WAITS);
        if only_takes { Fees { taker: fees.taker, ..Fees::default() } } else { fees }
    }

    /// The price at which an order without one is held, if it enters now.
    fn basis_for(&self, order: &Order, stop_px: Price) -> Price {
        let book = &self.books[order.book.index()];
        let (best, market) = (self.best_against(book, order.side), book.market());
        let waits = order.is(flag::WAITS) && !planted!(self.funds, AuctionBasisIsTheBestPrice);
        let known = if waits { market.or(best) } else { best.or(market) };
        if stop_px == Price::NULL { known.unwrap_or(Price(book.rules.tick)) } else { stop_px }
    }

    /// The claim of an order that is new, or that replaces the one in `old`. `None` if it cannot be
    /// paid for, or lacks a row.
    #[inline(always)]
    pub(crate) fn claim(&self, order: &Order, stop_px: Price, old: Option<Slot>) -> Option<Claim> {
        let (pair, balances) = (self.pair(order.book), &self.funds.balances);
        let [base, quote] = pair.keys(order.account);
        let rows = [balances.table.seek(base).ok()?, balances.table.seek(quote).ok()?];
        let credit = old.map_or(0, |slot| self.funds.stakes[slot.index()].credit);
        let credit = if planted!(self.funds, ReplaceForgetsRounding) { 0 } else { credit };
        let stake = Stake { fees: self.fees_for(order), credit };
        let mut more = pair.hold(order, order.leaves, &stake, || self.basis_for(order, stop_px));
        if let Some(slot) = old {
            let held = self.hold_of(slot, self.orders.order(slot), self.orders.open(slot));
            more = [more[0] - held[0], more[1] - held[1]];
        }
        let left = |nth: usize| balances.table.rows[rows[nth]].available() - more[nth];
        let can_pay = left(0) | left(1) >= 0 && self.may_spend(order.account);
        can_pay.then_some(Claim { stake, rows, more })
    }

    #[inline(always)]
    fn may_spend(&self, account: Account) -> bool {
        account != Account::FEES
            && (!self.funds.balances.owes(account) || planted!(self.funds, DebtorMayTrade))
    }

    /// Takes a claim's hold. `pins` is 1 for a new order, and 0 for a replace.
    #[inline(always)]
    pub(crate) fn take_claim(&mut self, slot: Slot, claim: &Claim, pins: i64) {
        self.funds.stakes[slot.index()] = claim.stake;
        self.funds.balances.post_at(claim.rows[0], (0, claim.more[0]), pins);
        self.funds.balances.post_at(claim.rows[1], (0, claim.more[1]), pins);
    }

    /// Checks that a new order of a funded symbol can be paid for, and that its rows have room.
    #[inline(never)]
    pub(crate) fn check_funds(&self, order: &Order, asked: &NewOrder) -> Result<(), No> {
        let (pair, basis) = (self.pair(order.book), self.basis_for(order, asked.stop_px));
        let (keys, stake) =
            (pair.keys(order.account), Stake { fees: self.fees_for(order), credit: 0 });
        let mut needed = pair.hold(order, order.qty, &stake, || basis);
        if order.price == Price::NULL && !order.is(flag::WAITS) && !self.is_busy(order.book) {
            let outlay = self.outlay(order, (asked.stp_id, asked.min_qty), basis);
            needed[1] = needed[1].max(stake.with_fee(pair.value.up(outlay)));
        }
        let has = |nth: usize| self.funds.balances.get(keys[nth]).available() >= needed[nth];
        if order.account == Account(0) || !self.may_spend(order.account) || !has(0) || !has(1) {
            return Err(No::OrderExceedsLimit);
        }
        self.has_balance_room(self.funds.balances.missing(&keys)).then_some(()).ok_or(No::BookFull)
    }

    /// The sum of prices times quantities that an order without a price would pay now.
    fn outlay(&self, order: &Order, (smp_id, min_qty): (u64, Qty), basis: Price) -> u128 {
        let terms = self.terms(order, smp_id);
        let with_rest = |(paid, qty): (u128, Qty)| {
            paid + paying(order.side, basis, Qty(order.leaves.0 - qty.0))
        };
        let certain = |qty| self.reach(&terms, order.leaves, qty).map_or(0, |it| it.paid);
        match (order.time_in_force, min_qty) {
            _ if planted!(self.funds, MarketOrderNeedsOnlyItsHold) => 0,
            (TimeInForce::Fok, _) => certain(order.leaves),
            (_, Qty(0)) => with_rest(self.estimate(&terms, order.leaves)),
            _ => with_rest(self.estimate(&terms, order.leaves)).max(certain(min_qty)),
        }
    }

    /// Takes the hold of a new order, or of the replace of a live one, that has passed its checks.
    #[inline(never)]
    pub(crate) fn hold(&mut self, slot: Slot, order: &Order, stop_px: Price, is_new: bool) {
        for key in self.pair(order.book).keys(order.account).into_iter().filter(|_| is_new) {
            self.funds.balances.post(key, (0, 0), 1);
        }
        let claim = self.claim(order, stop_px, (!is_new).then_some(slot));
        self.take_claim(slot, &claim.expect("funds are checked first"), 0);
        if order.price == Price::NULL {
            self.funds.bases[slot.index()] = self.basis_for(order, stop_px);
        }
    }

    /// Releases all that an order holds. It is about to end with this open quantity.
    #[inline(always)]
    pub(crate) fn release_hold(&mut self, slot: Slot, open: Qty) {
        let order = self.orders.order(slot);
        let (keys, held) =
            (self.pair(order.book).keys(order.account), self.hold_of(slot, order, open));
        self.funds.balances.post_pinned(keys[0], (0, -held[0]), -1);
        self.funds.balances.post_pinned(keys[1], (0, -held[1]), -1);
    }

    /// Releases what any order that is about to end may hold.
    #[inline(never)]
    pub(crate) fn release_any_hold(&mut self, slot: Slot) {
        if self.is_funded(self.orders.order(slot).book) {
            self.release_hold(slot, self.orders.open(slot));
        }
    }

    /// Releases what any order holds for a quantity that it is about to lose without a trade.
    #[inline]
    pub(crate) fn hold_less(&mut self, slot: Slot, by: Qty) {
        if self.funds.is_on && self.is_funded(self.orders.order(slot).book) {
            let open = Qty(self.orders.open(slot).0 - by.0);
            self.change_hold(slot, self.hold_of(slot, self.orders.order(slot), open));
        }
    }

    fn change_hold(&mut self, slot: Slot, to: Hold) {
        let (order, from) = (self.orders.order(slot), self.held_by(slot));
        for (nth, key) in self.pair(order.book).keys(order.account).into_iter().enumerate() {
            self.funds.balances.post(key, (0, to[nth] - from[nth]), 0);
        }
    }

    /// True for an order of a funded symbol that has no price.
    #[inline(always)]
    fn has_basis(&self, slot: Slot) -> bool {
        self.funds.is_on && {
            let order = self.orders.order(slot);
            order.price == Price::NULL && self.is_funded(order.book)
        }
    }

    /// True if a live order's hold and its account's available funds cover this outlay.
    fn covers(&self, slot: Slot, outlay: u128) -> bool {
        let order = self.orders.order(slot);
        let (pair, stake) = (self.pair(order.book), &self.funds.stakes[slot.index()]);
        let available = self.funds.balances.get(pair.keys(order.account)[1]).available();
        stake.with_fee(pair.value.up(outlay)) <= self.held_by(slot)[1] + available.max(0)
    }

    /// False if an aggressor without a price cannot pay for this trade and hold its rest.
    #[inline]
    pub(crate) fn can_pay_for(&self, slot: Slot, price: Price, qty: Qty) -> bool {
        !self.has_basis(slot) || planted!(self.funds, AggressorIsNotChecked) || {
            let Order { side, leaves, .. } = *self.orders.order(slot);
            let rest = paying(side, self.funds.bases[slot.index()], Qty(leaves.0 - qty.0));
            self.covers(slot, paying(side, price, qty) + rest)
        }
    }

    /// False if an aggressor without a price cannot pay this outlay for its whole quantity.
    pub(crate) fn can_pay_all(&self, slot: Slot, outlay: u128) -> bool {
        !self.has_basis(slot)
            || self.covers(slot, outlay)
            || planted!(self.funds, TriggeredFokIsNotChecked)
    }

    /// Holds an order without a price at this one. False if it cannot pay that.
    pub(crate) fn hold_at(&mut self, slot: Slot, price: Price) -> bool {
        if !self.has_basis(slot) {
            return true;
        }
        let order = Order { price, ..*self.orders.order(slot) };
        let is_covered = self.covers(slot, paying(order.side, price, order.leaves))
            || planted!(self.funds, UncrossIsNotChecked);
        if is_covered {
            self.change_hold(slot, self.hold_of(slot, &order, order.leaves));
            self.funds.bases[slot.index()] = price;
        }
        is_covered
    }

    #[inline(always)]
    pub(crate) fn prefetch_balances(&self, account: Account, book: BookIndex) {
        if let Some(book) = self.books.get(book.index()) {
            let [base, quote] = book.rules.pair.keys(account);
            self.funds.balances.table.prefetch(base);
            self.funds.balances.table.prefetch(quote);
        }
    }

    #[inline(always)]
    pub(crate) fn prefetch_stake(&self, slot: Slot) {
        prefetch(&self.funds.stakes, slot.index());
    }
}
