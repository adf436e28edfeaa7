//! Builds the risk check's input for new orders and replaces, and bounds what an order may trade.
//!
//! Inputs -> outputs: a proposed order -> acceptance, or a reject reason; a live order -> the
//! tightest limits of its session, account and firm.
//! Invariants: from version 5 of the rules on, only an accepted order begins a position or is
//! remembered for the duplicate check.
//! Not here: risk limits and kill switches (mod.rs).

use crate::book::Book;
use crate::instrument::symbol_book::SymbolBook;
use crate::risk::duplicate_orders::{Fields, Hashed, Sender};
use crate::risk::positions::{Key, Position};
use crate::risk::{AccountIndex, Limits, Memory, Wish};
use crate::tables::book_and_ladder_ids::{BookIndex, resting};
use crate::tables::orders::{Order, Slot, flag};
use crate::work_limits::ANY;
use gavel_types::{
    CancelRejectReason, Feature, NewOrder, OrderRejectReason, Price, Qty, ReplaceOrder, Side,
    TradingPhase,
};

/// What is left to decide after the risk checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Then {
    /// Nothing: a request that passes them is accepted.
    Accept,
    /// Other checks follow, and [`Book::note_accepted`] if those pass.
    CheckMore,
}

/// The parts of a request that the stored form of its order lacks.
#[derive(Clone, Copy, Debug)]
struct Request {
    stop_px: Price,
    /// The open quantity of the order that is replaced; 0 for a new order.
    replaced: Qty,
    is_new: bool,
    then: Then,
}

impl Book {
    /// Runs the risk checks on a new order. Returns `RISK_TRACKED` if its account is tracked, else
    /// 0.
    pub(crate) fn check_new(
        &mut self,
        order: &Order,
        asked: &NewOrder,
        then: Then,
    ) -> Result<u8, OrderRejectReason> {
        let request = Request { stop_px: asked.stop_px, replaced: Qty(0), is_new: true, then };
        Ok(if self.check_order(order, request)? { flag::RISK_TRACKED } else { 0 })
    }

    /// As [`Self::check_new`], for a quote. The refill of a filled quote is no duplicate, so that
    /// check is given a stop price which no order has.
    pub(crate) fn check_new_quote(&mut self, order: &Order) -> Result<u8, OrderRejectReason> {
        let then = Then::CheckMore;
        let request = Request { stop_px: Price::NULL, replaced: Qty(0), is_new: true, then };
        let wish =
            Wish { fields: self.fields(order, Price(i64::MIN)), ..self.wish(order, request) };
        Ok(if self.check_all_parties(order, &wish)? { flag::RISK_TRACKED } else { 0 })
    }

    /// Runs the risk checks on a replace that would turn the order into `new`.
    pub(crate) fn check_replace(
        &mut self,
        slot: Slot,
        (new, asked): (&Order, &ReplaceOrder),
        then: Then,
    ) -> Result<(), CancelRejectReason> {
        let stop_px = self.stop_px_after(slot, asked);
        let request = Request { stop_px, replaced: self.orders.open(slot), is_new: false, then };
        self.check_order(new, request).map(|_| ()).map_err(of_replace)
    }

    /// Notes a request that has passed the risk checks and all that follow them. `new_stop_px` is
    /// the StopPx of a new order, and `None` for a replace or a quote.
    pub(crate) fn note_accepted(&mut self, order: &Order, new_stop_px: Option<Price>) {
        if !self.risk.is_armed || !self.has(Feature::ExposureLimits) {
            return;
        }
        self.count_position(order.account, order.book, Slot::NIL);
        let Some(stop_px) = new_stop_px else { return };
        let fields = self.fields(order, stop_px);
        let firm = self.risk.firms.of(order.account);
        for sender in
            [Sender::Session(order.session), Sender::Account(order.account), Sender::Firm(firm)]
        {
            if self.risk.party_of(sender).is_some_and(|party| party.limits.duplicate_ms != 0) {
                self.risk.sender_mut(sender).last = (fields.fields, self.now);
                self.risk.recent.add(sender, &fields, self.now);
            }
        }
    }

    /// Runs the risk checks; on success, returns whether the order's account or firm is tracked.
    #[inline(always)]
    fn check_order(&mut self, order: &Order, request: Request) -> Result<bool, OrderRejectReason> {
        let Order { account, book, side, .. } = *order;
        let position = self.risk.positions.find(Key::of_account(account, book));
        let (of, held) = position.map(|it| (it.account, it.held(side))).unzip();
        if self.risk.is_involved || of.is_none() && self.risk.account(account).is_some() {
            let Request { stop_px, replaced, is_new, then } = request;
            return self.check_in_full(order, stop_px, replaced, (is_new, then));
        }
        self.risk.check(&self.wish(order, request), of, held)?;
        Ok(of.is_some())
    }

    /// The risk checks where some firm is tracked, or something is not counted yet. They are a
    /// function of their own, so that other orders keep their values in registers.
    #[cold]
    #[inline(never)]
    fn check_in_full(
        &mut self,
        order: &Order,
        stop_px: Price,
        replaced: Qty,
        (is_new, then): (bool, Then),
    ) -> Result<bool, OrderRejectReason> {
        let wish = self.wish(order, Request { stop_px, replaced, is_new, then: Then::CheckMore });
        let is_tracked = self.check_all_parties(order, &wish)?;
        if then == Then::Accept {
            self.note_accepted(order, is_new.then_some(stop_px));
        }
        Ok(is_tracked)
    }

    /// Checks the limits of session, account and firm. True if the account or the firm is tracked.
    #[inline(always)]
    fn check_all_parties(&mut self, order: &Order, wish: &Wish) -> Result<bool, OrderRejectReason> {
        let parties @ [account, firm] = self.risk.parties_of(order.account);
        if !self.has(Feature::ExposureLimits) {
            self.count_position(order.account, order.book, Slot::NIL);
        }
        if self.is_blocked(order) {
            return Err(OrderRejectReason::Killed);
        }
        self.finish_recount_for(parties, order.book);
        let mut new = 0;
        let [of_account, of_firm] = parties.map(|of| self.held(of?, order, &mut new));
        self.check_scoped(wish, firm, of_firm)?;
        self.check_scoped(wish, account, of_account)?;
        match firm {
            Some(firm) => self.risk.check_with_firm(wish, (account, of_account), (firm, of_firm)),
            None => self.risk.check(wish, account, of_account),
        }?;
        Ok(parties != [None; 2])
    }

    /// Finishes a recount at once, if a limit of one of these parties needs its counts.
    fn finish_recount_for(&mut self, parties: [Option<AccountIndex>; 2], book: BookIndex) {
        let mut stale = parties.into_iter().flatten().filter(|of| self.risk.party(*of).is_stale);
        let needs_counts = |limits: Limits| limits.orders_max != 0 || limits.position_max != 0;
        if stale.any(|of| needs_counts(self.limits_in(of, book))) {
            self.scheduler.stop_metering();
            self.recount_slots(ANY);
        }
    }

    /// True if the live orders on this live order's side could pass a limit on position.
    pub(crate) fn exceeds_position(&mut self, order: &Order) -> bool {
        if !self.risk.is_armed || !self.has(Feature::ExposureLimits) {
            return false;
        }
        let parties = self.risk.parties_of(order.account);
        self.finish_recount_for(parties, order.book);
        parties.into_iter().flatten().any(|of| {
            let most = self.limits_in(of, order.book).position_max;
            let key = self.risk.key(of, order.book);
            let counted = self.risk.positions.find(key).map(|it| it.held(order.side));
            most != 0 && counted.unwrap_or(order.leaves.0.into()) > i128::from(most)
        })
    }

    /// What a party would hold if all its orders on this order's side filled. A position that is
    /// not counted yet adds one to `new`, and is `None` without room or without a limit.
    fn held(&self, of: AccountIndex, order: &Order, new: &mut u32) -> Option<i128> {
        let Order { book, side, .. } = *order;
        let key = self.risk.key(of, book);
        if let Some(position) = self.risk.positions.find(key) {
            return Some(position.held(side));
        }
        *new += self.has_position_room(of, *new).then_some(1)?;
        if self.limits_in(of, order.book).position_max == 0 {
            return None;
        }
        let open = self.pending_open(of, book, Slot::NIL);
        Some(Position { key, account: of, book, net: 0, open, since: 0 }.held(side))
    }

    /// True if a stop or a kill switch covers the order.
    pub(crate) fn is_blocked(&self, order: &Order) -> bool {
        self.books[order.book.index()].is_killed
            || self.risk.is_blocked(order.session, order.account)
    }

    /// True if an order outside the static band is rejected as Killed, and so halts nothing.
    #[cold]
    pub(crate) fn is_blocked_before_band(&self, order: &Order) -> bool {
        self.has(Feature::EarlyKillSwitch) && self.is_blocked(order)
    }

    /// The tightest limits on quantity, value and price of a live order. They bound its trades from
    /// version 5 of the rules on; before that there are none.
    #[inline]
    pub(crate) fn limits_of(&self, order: &Order) -> Limits {
        if !self.risk.is_armed || !self.has(Feature::ExposureLimits) {
            return Limits::default();
        }
        let others = self.risk.parties_of(order.account).into_iter().flatten();
        let own = self.risk.sessions[order.session.0 as usize].limits;
        others.fold(own, |tightest, of| tightest.tightened(&self.limits_for(of, order)))
    }

    /// True if the order's open quantity at `price` is worth more than its limits allow.
    pub(crate) fn exceeds_value(&self, order: &Order, open: Qty, price: Price) -> bool {
        let rules = &self.books[order.book.index()].rules;
        self.limits_of(order).is_exceeded(rules.value(price, open), rules.units())
    }

    /// True if a triggered stop order is beyond the limits on its quantity, value or price.
    pub(crate) fn exceeds_limits(&self, order: &Order) -> bool {
        let book = &self.books[order.book.index()];
        let limits = self.limits_of(order);
        let value = self.valued_at(order, Price::NULL);
        limits.qty_max != 0 && order.qty.0 > limits.qty_max
            || value.is_some_and(|price| self.exceeds_value(order, order.leaves, price))
            || limits.is_far(order.price, book.market())
    }

    /// The price at which an order is valued, if one is known. See RULES.md, *Risk*.
    #[inline(always)]
    fn valued_at(&self, order: &Order, stop_px: Price) -> Option<Price> {
        let book: &SymbolBook = &self.books[order.book.index()];
        let known = |price: Price| (price != Price::NULL).then_some(price);
        let best = || {
            if book.all_or_none != 0 && self.has(Feature::ExposureLimits) {
                return self.best_for(order);
            }
            let other = book.other(order.side).first();
            other.map(|level| book.rules.price(self.levels.level(level).ticks))
        };
        let Some(own) = known(order.price).or(known(stop_px)) else {
            return best().or_else(|| book.market());
        };
        let is_passive = || {
            book.phase == TradingPhase::Continuous
                && stop_px == Price::NULL
                && !book.other(order.side).reaches(book.rules.ticks(own))
        };
        if order.side == Side::Buy || is_passive() || !self.has(Feature::ExposureLimits) {
            return Some(own);
        }
        let trades_now = book.phase == TradingPhase::Continuous;
        let expected = known(stop_px).or_else(|| if trades_now { best() } else { book.market() });
        expected.filter(|it| it.0 > own.0.abs()).or(Some(own))
    }

    /// The other side's best price, apart from all-or-none orders that are too large for this one.
    #[cold]
    fn best_for(&self, order: &Order) -> Option<Price> {
        let mut slot = self.first_in(order.book, resting(order.side.opposite()));
        while slot != Slot::NIL && self.orders.order(slot).is_too_large_for(order.leaves) {
            self.note_effort(1);
            slot = self.following(slot);
        }
        (slot != Slot::NIL).then(|| self.orders.order(slot).price)
    }

    #[inline(always)]
    fn fields(&self, order: &Order, stop_px: Price) -> Hashed {
        let symbol = self.books[order.book.index()].rules.symbol;
        self.risk.recent.hashed(Fields::new(
            symbol,
            order.side,
            [order.price, stop_px],
            order.leaves,
        ))
    }

    #[inline(always)]
    fn wish(&self, order: &Order, Request { stop_px, replaced, is_new, then }: Request) -> Wish {
        let book = &self.books[order.book.index()];
        Wish {
            now: self.now,
            order: *order,
            fields: self.fields(order, stop_px),
            memory: match (is_new, self.has(Feature::ExposureLimits), then) {
                (false, ..) => Memory::None,
                (true, false, _) => Memory::Last,
                (true, true, Then::CheckMore) => Memory::Read,
                (true, true, Then::Accept) => Memory::Recent,
            },
            is_symbol_killed: book.is_killed,
            replaced,
            value: self
                .valued_at(order, stop_px)
                .map_or(0, |it| book.rules.value(it, order.leaves)),
            units: book.rules.units(),
            market: book.market(),
            session_live: self.session_orders.count(order.session),
        }
    }
}

/// Maps a new order's risk reject reason to that of a replace.
fn of_replace(reason: OrderRejectReason) -> CancelRejectReason {
    use OrderRejectReason as No;
    match reason {
        No::RiskRate => CancelRejectReason::RiskRate,
        No::RiskQty => CancelRejectReason::RiskQty,
        No::RiskNotional => CancelRejectReason::RiskNotional,
        No::RiskPosition => CancelRejectReason::RiskPosition,
        No::RiskCollar => CancelRejectReason::RiskCollar,
        // The only other risk check that applies to a replace is the kill switch.
        _ => CancelRejectReason::Killed,
    }
}
