//! Counts the live orders and positions of *tracked* parties: accounts and firms for which a limit
//! or a kill switch was ever set. A *recount* scans the orders to rebuild the counts of *stale*
//! parties: those that are newly tracked, or have gained or lost an account.
//!
//! Inputs -> outputs: orders that begin, change, trade and end -> each party's counts.
//! Invariants: unless a recount is under way, an order has RISK_TRACKED exactly if its account or
//! its firm is tracked. No outcome depends on how far a recount has come.
//! Limits: `accounts_max` accounts and `positions_max` positions. Each timer record continues a
//! recount by a fixed number of order slots. A firm's recount reads all orders; an account's skips
//! those of other accounts. If a stale party has a limit on live orders or position, its next order
//! must finish the recount at once. To avoid that delay, the admin API starts tracking the party
//! before it logs such a limit.
//! Not here: the checks (mod.rs).

use crate::book::Book;
use crate::risk::positions::{Key, Position};
use crate::risk::{AccountIndex, Party};
use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::orders::{Order, Slot, flag};
use gavel_contract::BustedFill;
use gavel_types::{Account, Feature, FirmId, Qty, Side, SteeringResult};

/// How many order slots a sequential scan reads in the time of one random access to an order.
const SLOTS_PER_READ: u64 = 8;

impl Book {
    /// The account's index. Starts to track it if necessary; [`Book::recount`] must follow. The
    /// table of accounts may exceed `accounts_max` by `spare`.
    pub(crate) fn track_account(
        &mut self,
        account: Account,
        spare: usize,
    ) -> Result<AccountIndex, SteeringResult> {
        if account == Account(0) {
            return Err(SteeringResult::ValueIncorrect);
        }
        if let Some(at) = self.risk.account(account) {
            return Ok(at);
        }
        if !self.name_account(account, spare) {
            return Err(SteeringResult::NoRoom);
        }
        let at = self.risk.account(account).expect("it was named");
        // Older rules have no busts, so their snapshots do not store the trade at which tracking
        // began.
        if self.has(Feature::ReferenceData) {
            self.risk.party_mut(at).since = self.counters.trd_match;
        }
        self.recount_for(account, at);
        Ok(at)
    }

    /// Marks `party`, which gains or loses `account`, as stale if that account may have live
    /// orders.
    pub(crate) fn recount_for(&mut self, account: Account, party: AccountIndex) {
        if self.orders.account_tags.may_have_orders(account) {
            self.risk.mark_stale(party);
            self.risk.sought.add(account);
        }
    }

    /// A firm's risk state. Starts to track it if necessary; [`Book::recount`] must follow.
    pub(crate) fn track_firm(&mut self, firm: FirmId) -> &mut Party {
        self.risk.is_armed = true;
        self.risk.firms.tracks_any = true;
        let own = self.risk.firms.firm_mut(firm);
        if !own.is_tracked {
            own.is_tracked = true;
            own.party.since = self.counters.trd_match;
            self.risk.mark_stale(AccountIndex::of_firm(firm));
        }
        &mut self.risk.firms.firm_mut(firm).party
    }

    /// Begins to count the live orders of the parties that have become stale, if there are any.
    pub(crate) fn recount(&mut self) {
        if core::mem::take(&mut self.risk.needs_recount) {
            self.risk.begin_recount();
            self.recount_step();
        }
    }

    pub(crate) fn recount_step(&mut self) {
        self.recount_slots(self.budgets.recount_step);
    }

    /// Scans up to `slots` more order slots. Skipping a whole block that has no order to recount
    /// costs one slot of that budget.
    pub(crate) fn recount_slots(&mut self, slots: u64) {
        if !self.risk.is_recounting() {
            return;
        }
        let mut at = self.risk.recounted.0;
        let used = self.orders.used();
        let mut spent = 0;
        while at < used && spent < slots {
            let passed = self.orders.account_tags.unsought(Slot(at), self.risk.sought);
            if passed == 0 {
                self.recount_order(Slot(at));
            }
            at += passed.max(1);
            spent += 1;
        }
        self.note_effort(spent / SLOTS_PER_READ);
        self.risk.recounted = Slot(at);
        if at >= used {
            self.risk.end_recount();
        }
    }

    /// If the order in `slot` is live, updates its RISK_TRACKED and counts it for its stale
    /// parties.
    fn recount_order(&mut self, slot: Slot) {
        let node = self.orders.node(slot);
        let Order { book, side, .. } = node.order;
        let parties = if node.is_live() { self.mark(slot) } else { [None; 2] };
        for of in parties.into_iter().flatten() {
            let open = self.orders.open(slot);
            let party = self.risk.party_mut(of);
            if party.is_stale {
                party.live += 1;
                self.risk.positions.opened(self.risk.key(of, book), side, Qty(0), open);
            }
        }
    }

    /// Updates an order's flag RISK_TRACKED. Returns its account and its firm, each only if
    /// tracked.
    fn mark(&mut self, slot: Slot) -> [Option<AccountIndex>; 2] {
        let order = self.orders.order_mut(slot);
        let parties = self.risk.parties_of(order.account);
        order.flags &= !flag::RISK_TRACKED;
        order.flags |= if parties == [None; 2] { 0 } else { flag::RISK_TRACKED };
        parties
    }

    /// Updates RISK_TRACKED of two orders about to trade, which a recount may not have reached yet.
    #[inline]
    pub(crate) fn mark_if_recounting(&mut self, traders: [Slot; 2]) {
        if self.risk.is_recounting() {
            traders.into_iter().for_each(|slot| _ = self.mark(slot));
        }
    }

    /// A shortcut to the position of the order's account. `None` if there is no such position, any
    /// firm is tracked, or a recount is under way.
    #[inline(always)]
    fn only_position(&mut self, slot: Slot) -> Option<(&mut Position, Side)> {
        let Order { account, book, side, .. } = *self.orders.order(slot);
        if self.risk.is_involved {
            return None;
        }
        Some((self.risk.positions.find_mut(Key::of_account(account, book))?, side))
    }

    /// Adds `by` to the live orders of an order's tracked parties, and updates their open quantity.
    #[inline(always)]
    pub(crate) fn count_live(&mut self, slot: Slot, by: i32, (from, to): (Qty, Qty)) {
        let Some((position, side)) = self.only_position(slot) else {
            return self.count_in_full(slot, by, (from, to));
        };
        position.opened(side, from, to);
        let account = position.account;
        let live = &mut self.risk.accounts[account.index()].1.live;
        *live = live.wrapping_add_signed(by);
    }

    /// Updates the positions of an order's tracked parties when its open quantity changes.
    pub(crate) fn opened(&mut self, slot: Slot, from: Qty, to: Qty) {
        match self.only_position(slot) {
            Some((position, side)) => position.opened(side, from, to),
            None => self.count_in_full(slot, 0, (from, to)),
        }
    }

    #[cold]
    #[inline(never)]
    fn count_in_full(&mut self, slot: Slot, by: i32, (from, to): (Qty, Qty)) {
        let Order { account, book, side, .. } = *self.orders.order(slot);
        for of in self.risk.parties_of(account).into_iter().flatten() {
            if self.risk.counts(of, slot) {
                let live = &mut self.risk.party_mut(of).live;
                *live = live.wrapping_add_signed(by);
                self.risk.positions.opened(self.risk.key(of, book), side, from, to);
            }
        }
    }

    /// A tracked party's position in a symbol, which is created if it is new and there is room.
    /// `aggressor` is the incoming order, or NIL: it is not in the book yet, but counts as open.
    pub(crate) fn position_of(
        &mut self,
        of: AccountIndex,
        book: BookIndex,
        aggressor: Slot,
    ) -> Option<&mut Position> {
        let key = self.risk.key(of, book);
        if self.risk.positions.find(key).is_none() && self.has_position_room(of, 0) {
            self.begin_position(of, book, aggressor);
        }
        self.risk.positions.find_mut(key)
    }

    /// Begins to count a position, for which the table has room.
    pub(crate) fn begin_position(&mut self, of: AccountIndex, book: BookIndex, aggressor: Slot) {
        let key = self.risk.key(of, book);
        let open = self.pending_open(of, book, aggressor);
        self.count_holding(of, 1);
        let since = if self.has(Feature::Adjustments) { self.counters.trd_match } else { 0 };
        self.risk.positions.begin(Position { key, account: of, book, net: 0, open, since });
    }

    /// A party's open buy and sell quantities in a symbol in which it has no position entry yet.
    pub(crate) fn pending_open(
        &self,
        of: AccountIndex,
        book: BookIndex,
        aggressor: Slot,
    ) -> [u64; 2] {
        if let Some(open) = self.risk.positions.pending.open(self.risk.key(of, book)) {
            return open;
        }
        let mut open = [0; 2];
        let mut add = |slot| {
            let order = self.orders.order(slot);
            if self.risk.parties_of(order.account).contains(&Some(of)) && self.risk.counts(of, slot)
            {
                open[usize::from(order.side == Side::Sell)] += self.orders.open(slot).0;
            }
        };
        self.for_each_of(book, &mut add);
        if aggressor != Slot::NIL {
            add(aggressor);
        }
        open
    }

    /// Starts to count the positions of two orders that are about to trade. `aggressor` is as in
    /// [`Book::position_of`].
    pub(crate) fn count_positions(&mut self, traders: [Slot; 2], aggressor: Slot) {
        for slot in traders {
            let Order { account, book, flags, .. } = *self.orders.order(slot);
            if flags & flag::RISK_TRACKED != 0 {
                self.count_position(account, book, aggressor);
            }
        }
    }

    /// Starts to count the positions of an account and its firm, as far as they are tracked.
    pub(crate) fn count_position(&mut self, account: Account, book: BookIndex, aggressor: Slot) {
        for of in self.risk.parties_of(account).into_iter().flatten() {
            self.position_of(of, book, aggressor);
        }
    }

    /// Adds a trade to the positions of the two orders' tracked parties.
    pub(crate) fn count_trades(&mut self, traders: [Slot; 2], qty: Qty) {
        for slot in traders {
            if self.orders.order(slot).is(flag::RISK_TRACKED) {
                self.count_trade(slot, qty);
            }
        }
    }

    /// Adds a trade to the positions of an order's tracked parties. The order's own quantity is
    /// already updated.
    #[inline]
    pub(crate) fn count_trade(&mut self, slot: Slot, qty: Qty) {
        let Some((position, side)) = self.only_position(slot) else {
            return self.count_trade_in_full(slot, qty);
        };
        position.opened(side, qty, Qty(0));
        position.add_net(side, qty);
    }

    #[cold]
    #[inline(never)]
    fn count_trade_in_full(&mut self, slot: Slot, qty: Qty) {
        let Order { account, book, side, .. } = *self.orders.order(slot);
        for of in self.risk.parties_of(account).into_iter().flatten() {
            let key = self.risk.key(of, book);
            if self.risk.counts(of, slot) {
                self.risk.positions.opened(key, side, qty, Qty(0));
            }
            self.risk.positions.add_net(key, side, qty);
        }
    }

    /// Takes a busted fill out of the positions that were counted when it traded.
    pub(crate) fn unwind(&mut self, fill: &BustedFill) {
        let Some(book) = self.book_of(fill.symbol) else { return };
        let [after, new, old] = self.books[book.index()].guards.rescaled;
        let converted = (u128::from(fill.qty.0) * u128::from(new)).checked_div(old.into());
        let qty = converted
            .filter(|_| fill.trade.0 <= after)
            .map_or(fill.qty, |it| Qty(it.try_into().unwrap_or(u64::MAX)));
        let firm =
            self.risk.firms.firm(fill.firm).is_tracked.then(|| AccountIndex::of_firm(fill.firm));
        for of in self.risk.account(fill.account).into_iter().chain(firm) {
            let key = self.risk.key(of, book);
            let since = self.risk.party(of).since;
            let position = self.risk.positions.find_mut(key);
            if let Some(position) = position.filter(|it| fill.trade.0 > since.max(it.since)) {
                position.add_net(fill.side.opposite(), qty);
            }
        }
    }
}
