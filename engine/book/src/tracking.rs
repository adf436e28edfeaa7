//! Counts the live orders and positions of *tracked* parties: accounts and firms for which a limit
//! or a kill switch was ever set.
//!
//! Inputs -> outputs: orders that begin, change, trade and end -> each party's counts.
//! Invariants: between records, an order has RISK_TRACKED exactly if its account or its firm is
//! tracked.
//! Limits: `accounts_max`, `positions_max`. A record that tracks new parties, or moves a tracked
//! firm's accounts, costs one scan of all live orders.
//! Not here: the checks (risk.rs).

use crate::book::Book;
use crate::orders::{Order, Slot, flag};
use crate::positions::{Position, PositionIndex};
use crate::risk::{AccountIndex, Party};
use crate::symbol::{BookIndex, LadderIndex};
use gavel_contract::BustedFill;
use gavel_types::{Account, FirmId, Qty, RulesVersion, Side, SteeringResult};

impl Book {
    /// The account's index. Starts to track it if necessary; [`Book::recount`] must follow.
    /// `spare` is as in [`crate::risk::Risk::name`].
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
        if !self.risk.name(account, spare) {
            return Err(SteeringResult::NoRoom);
        }
        let at = self.risk.account(account).expect("it was named");
        // Older rules have no busts, and their snapshots no place for this.
        if self.regime.rules >= RulesVersion::REGISTER {
            self.risk.party_mut(at).since = self.counters.trd_match;
        }
        self.risk.needs_recount = true;
        Ok(at)
    }

    /// A firm's risk state. Starts to track it if necessary; [`Book::recount`] must follow.
    pub(crate) fn track_firm(&mut self, firm: FirmId) -> &mut Party {
        (self.risk.is_armed, self.risk.firms.tracks_any) = (true, true);
        let firm = self.risk.firms.firm_mut(firm);
        if !firm.is_tracked {
            (firm.is_tracked, firm.party.since) = (true, self.counters.trd_match);
            self.risk.needs_recount = true;
        }
        &mut firm.party
    }

    /// Marks and counts all live orders again, if the tracked parties or their accounts changed.
    pub(crate) fn recount(&mut self) {
        if !core::mem::take(&mut self.risk.needs_recount) {
            return;
        }
        self.risk.accounts.iter_mut().for_each(|(_, party)| party.live = 0);
        self.risk.firms.list.iter_mut().for_each(|firm| firm.party.live = 0);
        self.risk.positions.forget_open();
        for slot in self.orders.used_slots() {
            let node = self.orders.node_mut(slot);
            if node.is_live() {
                node.order.flags &= !flag::RISK_TRACKED;
                if self.risk.parties_of(node.order.account) != [None; 2] {
                    node.order.flags |= flag::RISK_TRACKED;
                    self.count_live(slot, 1, (Qty(0), self.orders.open(slot)));
                }
            }
        }
    }

    /// Adds `by` to the live orders of an order's tracked parties, and updates their open quantity.
    #[inline]
    pub(crate) fn count_live(&mut self, slot: Slot, by: i32, (from, to): (Qty, Qty)) {
        if self.risk.firms.tracks_any {
            return self.count_with_firm(slot, by, (from, to));
        }
        let Order { account, book, side, .. } = *self.orders.order(slot);
        let account = self.risk.account(account).expect("without firms, its account is tracked");
        let live = &mut self.risk.accounts[account.index()].1.live;
        *live = live.wrapping_add_signed(by);
        self.risk.positions.opened(account, book, side, from, to);
    }

    /// Updates the positions of an order's tracked parties when its open quantity changes.
    pub(crate) fn opened(&mut self, slot: Slot, from: Qty, to: Qty) {
        if self.risk.firms.tracks_any {
            return self.count_with_firm(slot, 0, (from, to));
        }
        let order = self.orders.order(slot);
        let account =
            self.risk.account(order.account).expect("without firms, its account is tracked");
        self.risk.positions.opened(account, order.book, order.side, from, to);
    }

    #[cold]
    #[inline(never)]
    fn count_with_firm(&mut self, slot: Slot, by: i32, (from, to): (Qty, Qty)) {
        let Order { account, book, side, .. } = *self.orders.order(slot);
        for of in self.risk.parties_of(account).into_iter().flatten() {
            let live = &mut self.risk.party_mut(of).live;
            *live = live.wrapping_add_signed(by);
            self.risk.positions.opened(of, book, side, from, to);
        }
    }

    /// A tracked party's position in a symbol. Starts to count it if it is new and there is room.
    /// `aggressor` is an order at no level whose open quantity also counts, or NIL.
    #[inline]
    pub(crate) fn position_of(
        &mut self,
        of: AccountIndex,
        book: BookIndex,
        aggressor: Slot,
    ) -> Option<PositionIndex> {
        let known = self.risk.positions.find(of, book);
        if known.is_some() || self.risk.positions.is_full() {
            return known;
        }
        Some(self.begin_position(of, book, aggressor))
    }

    #[cold]
    fn begin_position(
        &mut self,
        of: AccountIndex,
        book: BookIndex,
        aggressor: Slot,
    ) -> PositionIndex {
        let open = self.uncounted_open(of, book, aggressor);
        self.risk.positions.begin(Position { account: of, book, net: 0, open })
    }

    /// A party's open buys and sells in a symbol where its position is not counted.
    pub(crate) fn uncounted_open(
        &self,
        of: AccountIndex,
        book: BookIndex,
        aggressor: Slot,
    ) -> [u64; 2] {
        if let Some(open) = self.risk.positions.uncounted.open(of, book) {
            return open;
        }
        let mut open = [0; 2];
        let mut add = |slot| {
            let order = self.orders.order(slot);
            if self.risk.parties_of(order.account).contains(&Some(of)) {
                open[usize::from(order.side == Side::Sell)] += self.orders.open(slot).0;
            }
        };
        LadderIndex::ALL.into_iter().for_each(|ladder| self.for_each_in(book, ladder, &mut add));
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
    #[inline]
    pub(crate) fn count_position(&mut self, account: Account, book: BookIndex, aggressor: Slot) {
        self.risk.account(account).and_then(|of| self.position_of(of, book, aggressor));
        if self.risk.firms.tracks_any {
            self.count_firm_position(account, book, aggressor);
        }
    }

    #[cold]
    #[inline(never)]
    fn count_firm_position(&mut self, account: Account, book: BookIndex, aggressor: Slot) {
        let [_, firm] = self.risk.parties_of(account);
        firm.and_then(|of| self.position_of(of, book, aggressor));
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
        if self.risk.firms.tracks_any {
            return self.count_trade_with_firm(slot, qty);
        }
        let Order { account, book, side, .. } = *self.orders.order(slot);
        self.risk.account(account).inspect(|of| self.risk.positions.traded(*of, book, side, qty));
    }

    #[cold]
    #[inline(never)]
    fn count_trade_with_firm(&mut self, slot: Slot, qty: Qty) {
        let Order { account, book, side, .. } = *self.orders.order(slot);
        for of in self.risk.parties_of(account).into_iter().flatten() {
            self.risk.positions.traded(of, book, side, qty);
        }
    }

    /// Takes a busted fill out of the positions that were counted when it traded.
    pub(crate) fn unwind(&mut self, fill: &BustedFill) {
        let Some(book) = self.book_of(fill.symbol) else { return };
        let firm =
            self.risk.firms.firm(fill.firm).is_tracked.then(|| AccountIndex::of_firm(fill.firm));
        for of in self.risk.account(fill.account).into_iter().chain(firm) {
            let position = self.risk.positions.find(of, book);
            if let Some(position) = position.filter(|_| fill.trade.0 > self.risk.party(of).since) {
                let bought = if fill.side == Side::Buy { 1 } else { -1 } * i128::from(fill.qty.0);
                self.risk.positions.set_net(position, self.risk.positions.net(position) - bought);
            }
        }
    }
}
