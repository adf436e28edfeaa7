//! What the live orders of funded symbols hold, and whether an account can pay for an order.
//!
//! Invariants: a hold follows from an order's price, open quantity and stake, so whatever changes
//! one of those must post the difference.
//! Not here: trades (settlement.rs), the fast path (fast_path.rs).

use super::balances::Key;
use crate::book::Book;
use crate::instrument::asset_amounts::{Pair, Stake};
use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::orders::order_of;
use crate::tables::orders::{Order, Slot, flag};
use core::hint::select_unpredictable;
use gavel_simd::prefetch;
use gavel_types::{
    Account, Feature, Fees, NewOrder, OrderRejectReason as No, Price, Qty, SessionSlot, Side,
    TimeInForce, planted,
};

/// How much worse than the market price the limit of an account in debt may be.
const DEBTOR_COLLAR_PERCENT: i128 = 10;

/// Units of the base asset, and of the quote asset.
pub(crate) type Hold = [i128; 2];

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
            self.value().up(paying(order.side, basis(), open))
        } else {
            self.value().exact(paying(order.side, order.price, open))
        };
        let sold = select_unpredictable(order.side == Side::Sell, open.0, 0);
        [self.size().exact(sold.into()), stake.with_fee(value)]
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
    pub(super) fn hold_of(&self, slot: Slot, order: &Order, open: Qty) -> Hold {
        let stake = &self.funds.pledges[slot.index()].stake;
        let basis = || self.funds.bases[slot.index()];
        self.pair(order.book).hold(order, open, stake, basis)
    }

    pub(crate) fn held_by(&self, slot: Slot) -> Hold {
        self.hold_of(slot, self.orders.order(slot), self.orders.open(slot))
    }

    #[inline]
    pub(super) fn fees_of<'a>(&'a self, account: Account, pair: &'a Pair) -> &'a Fees {
        let own = self.funds.firm_fees.get(self.risk.firms.of(account).0 as usize);
        own.and_then(Option::as_ref)
            .filter(|_| !planted!(self.funds, FirmRatesAreIgnored))
            .unwrap_or(&pair.fees)
    }

    /// The rates of an order that enters now.
    pub(crate) fn fees_for(&self, order: &Order) -> Fees {
        let fees = *self.fees_of(order.account, self.pair(order.book));
        let only_takes = order.price == Price::NULL
            && order.time_in_force == TimeInForce::Fok
            && !order.is(flag::WAITS);
        if only_takes { Fees { taker: fees.taker, ..Fees::default() } } else { fees }
    }

    /// The price at which an order without one is held, if it enters now.
    fn basis_for(&self, order: &Order, stop_px: Price) -> Price {
        let book = &self.books[order.book.index()];
        let best = self.best_against(book, order.side);
        let market = book.market();
        let waits = order.is(flag::WAITS) && !planted!(self.funds, AuctionBasisIsTheBestPrice);
        let known = if waits { market.or(best) } else { best.or(market) };
        if stop_px == Price::NULL { known.unwrap_or(Price(book.rules.tick)) } else { stop_px }
    }

    /// The stake and the hold of an order that is new, or that replaces the one in `old`.
    fn claim(&self, order: &Order, stop_px: Price, old: Option<Slot>) -> (Stake, Hold) {
        let credit = old.map_or(0, |slot| self.funds.pledges[slot.index()].stake.credit);
        let credit = if planted!(self.funds, ReplaceForgetsRounding) { 0 } else { credit };
        let stake = Stake { fees: self.fees_for(order), credit };
        (
            stake,
            self.pair(order.book)
                .hold(order, order.leaves, &stake, || self.basis_for(order, stop_px)),
        )
    }

    /// True if an order's account may hold so much more.
    fn may_hold(&self, order: &Order, more: Hold) -> bool {
        let keys = self.pair(order.book).keys(order.account);
        let balances = &self.funds.balances;
        ![Account(0), Account::FEES].contains(&order.account)
            && (!balances.owes(order.account)
                || self.repays(order)
                || planted!(self.funds, DebtorMayTrade))
            && (0..2).all(|nth| balances.get(keys[nth]).available().max(0) >= more[nth])
    }

    /// True if an order would bring its account an asset that it owes, at a limit price that is no
    /// gift to a friend.
    fn repays(&self, order: &Order) -> bool {
        let gets = self.pair(order.book).keys(order.account)[usize::from(order.side == Side::Sell)];
        let debt = -self.funds.balances.get(gets).available();
        self.has(Feature::LedgerCorrections)
            && debt > 0
            && order.price != Price::NULL
            && (self.would_cover(order, debt) || self.is_near_market(order))
    }

    /// True if `debt` is the account's only one, and all that is available of what the order gives
    /// would pay it at the order's price.
    fn would_cover(&self, order: &Order, debt: i128) -> bool {
        let pair = self.pair(order.book);
        let qty = u128::from(order.qty.0);
        let base = pair.size().exact(qty);
        let quote = pair.value().up(u128::from(order.price.0.max(0).unsigned_abs()) * qty);
        let [gives, gets] = if order.side == Side::Buy { [quote, base] } else { [base, quote] };
        let given = pair.keys(order.account)[usize::from(order.side == Side::Buy)];
        let owned = self.funds.balances.get(given).available().max(0);
        let product = |a: i128, b: i128| {
            let (low, high) = a.unsigned_abs().carrying_mul(b.unsigned_abs(), 0);
            (high, low)
        };
        self.funds.balances.debts_of(order.account).len() == 1
            && product(gets, owned) >= product(debt, gives)
    }

    /// True if an order's limit is not much worse than the last and the reference price. The last
    /// price alone is not enough, because the account's own trades can move it.
    fn is_near_market(&self, order: &Order) -> bool {
        let book = &self.books[order.book.index()];
        let is_near = |market: Price| {
            let above = i128::from(order.price.0) - i128::from(market.0);
            let loss = if order.side == Side::Buy { above } else { -above };
            100 * loss <= DEBTOR_COLLAR_PERCENT * i128::from(market.0).abs()
        };
        book.reference != Price::NULL
            && is_near(book.reference)
            && book.market().is_some_and(is_near)
    }

    /// True if an account can pay for what a replace would turn its order into.
    #[inline(never)]
    pub(crate) fn can_replace(&self, slot: Slot, new: &Order, stop_px: Price) -> bool {
        let (_, to) = self.claim(new, stop_px, Some(slot));
        let from = self.held_by(slot);
        self.may_hold(new, [to[0] - from[0], to[1] - from[1]])
    }

    /// Checks that a new order of a funded symbol can be paid for, and that its rows have room.
    #[inline(never)]
    pub(crate) fn check_funds(&self, order: &Order, asked: &NewOrder) -> Result<(), No> {
        let pair = self.pair(order.book);
        let (stake, mut needed) = self.claim(order, asked.stop_px, None);
        if order.price == Price::NULL && !order.is(flag::WAITS) && !self.is_busy(order.book) {
            let outlay = self.outlay(
                order,
                (asked.stp_id, asked.min_qty),
                self.basis_for(order, Price::NULL),
            );
            needed[1] = needed[1].max(stake.with_fee(pair.value().up(outlay)));
        }
        if !self.may_hold(order, needed) {
            return Err(No::OrderExceedsLimit);
        }
        let missing = self.funds.balances.missing(&pair.keys(order.account));
        self.has_balance_room(missing).ok_or(No::BookFull)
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
        self.failpoint("hold");
        let old = (!is_new).then_some(slot);
        let from = old.map_or([0; 2], |it| self.held_by(it));
        let (stake, to) = self.claim(order, stop_px, old);
        self.funds.pledges[slot.index()].stake = stake;
        self.post_hold(order, [from, to], is_new.into());
        self.renew_pledge(slot, order, to);
        if order.price == Price::NULL {
            self.funds.bases[slot.index()] = self.basis_for(order, stop_px);
        }
    }

    /// The general path of [`Self::hold_narrow`].
    #[cold]
    #[inline(never)]
    pub(crate) fn hold_plain(
        &mut self,
        session: SessionSlot,
        book: BookIndex,
        asked: &NewOrder,
    ) -> Option<()> {
        let order = order_of(session, book, asked, 0);
        self.check_funds(&order, asked)
            .ok()
            .map(|()| self.hold(self.orders.next_slot(), &order, Price::NULL, true))
    }

    /// Gives back the hold of a plain order that risk limits have refused after it was taken.
    #[cold]
    #[inline(never)]
    pub(crate) fn drop_hold(&mut self, session: SessionSlot, book: BookIndex, asked: &NewOrder) {
        let order = order_of(session, book, asked, 0);
        self.post_hold(
            &order,
            [self.hold_of(self.orders.next_slot(), &order, order.qty), [0; 2]],
            -1,
        );
    }

    fn post_hold(&mut self, order: &Order, [from, to]: [Hold; 2], pins: i64) {
        for (nth, key) in self.pair(order.book).keys(order.account).into_iter().enumerate() {
            self.funds.balances.post(key, (0, to[nth] - from[nth]), pins);
        }
    }

    /// The general path of [`Self::release_hold`].
    #[inline(never)]
    pub(super) fn release_wide(&mut self, slot: Slot) {
        self.post_hold(&{ *self.orders.order(slot) }, [self.held_by(slot), [0; 2]], -1);
    }

    /// Releases what any order that is about to end may hold.
    #[inline(never)]
    pub(crate) fn release_any_hold(&mut self, slot: Slot) {
        if self.is_funded(self.orders.order(slot).book) {
            self.release_hold(slot);
        }
    }

    /// Releases what any order holds for a quantity that it is about to lose without a trade.
    #[inline]
    pub(crate) fn hold_less(&mut self, slot: Slot, by: Qty) {
        if self.funds.is_on && self.is_funded(self.orders.order(slot).book) {
            let open = Qty(self.orders.open(slot).0 - by.0);
            if self.lessen_narrow(slot, open).is_none() {
                self.change_hold(slot, self.hold_of(slot, self.orders.order(slot), open));
            }
        }
    }

    fn change_hold(&mut self, slot: Slot, to: Hold) {
        let order = *self.orders.order(slot);
        self.post_hold(&order, [self.held_by(slot), to], 0);
        self.renew_pledge(slot, &order, to);
    }

    /// True for an order of a funded symbol that has no price.
    #[inline(always)]
    pub(crate) fn has_basis(&self, slot: Slot) -> bool {
        self.funds.is_on && {
            let order = self.orders.order(slot);
            order.price == Price::NULL && self.is_funded(order.book)
        }
    }

    /// True if a live order's hold and its account's available funds cover this outlay.
    pub(crate) fn covers(&self, slot: Slot, outlay: u128) -> bool {
        let (more, available) = self.need(slot, outlay);
        more <= available
    }

    /// What this outlay costs a live order beyond its hold, and what is available for that.
    pub(super) fn need(&self, slot: Slot, outlay: u128) -> (i128, i128) {
        (self.cost(slot, outlay) - self.held_by(slot)[1], self.available_to(slot).max(0))
    }

    /// What an outlay costs a live order, with its highest fee.
    pub(crate) fn cost(&self, slot: Slot, outlay: u128) -> i128 {
        let value = self.pair(self.orders.order(slot).book).value().up(outlay);
        self.funds.pledges[slot.index()].stake.with_fee(value)
    }

    /// The available balance of a live order's account in its quote asset.
    pub(crate) fn available_to(&self, slot: Slot) -> i128 {
        let order = self.orders.order(slot);
        self.funds.balances.get(self.pair(order.book).keys(order.account)[1]).available()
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

    /// The price nearest to `beyond` that an order without a price can pay within its limits, if
    /// that is legal. The order cannot pay `beyond` itself. `covers` says whether it can pay an
    /// outlay.
    pub(crate) fn dearest_price(
        &self,
        slot: Slot,
        beyond: Price,
        covers: impl Fn(u128) -> bool,
    ) -> Option<Price> {
        let order @ &Order { book, side, leaves, .. } = self.orders.order(slot);
        let rules = &self.books[book.index()].rules;
        let mut within = rules.ticks(Price(0));
        let mut beyond = rules.ticks(beyond);
        while within.abs_diff(beyond) > 1 && !planted!(self.funds, UncrossLimitsNoOrder) {
            let middle = within.midpoint(beyond);
            let can_pay = covers(paying(side, rules.price(middle), leaves))
                && !self.fails_uncross(order, leaves, rules.price(middle));
            (within, beyond) = if can_pay { (middle, beyond) } else { (within, middle) };
        }
        if rules.price(within) == Price(0) {
            within = within.checked_add_signed(if side == Side::Buy { -1 } else { 1 })?;
        }
        Some(rules.price(within))
            .filter(|it| rules.is_legal_price(*it) && !self.fails_uncross(order, leaves, *it))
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
        prefetch(&self.funds.pledges, slot.index());
    }
}
