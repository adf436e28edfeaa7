//! Administrative commands: symbols, bands, risk limits, kill switches.
//!
//! Inputs -> outputs: the commands -> one SteeringReport each (for a kill switch, after the
//! Canceled reports of its orders).
//! Invariants: a refused command changes nothing.
//! Limits: `symbols_max`, `accounts_max`. The first limit or kill switch for an account costs a
//! scan of all live orders.
//! Not here: phases (phases.rs), risk checks (risk.rs), cancelling (mass.rs), permissions (the
//! session layer).

use crate::book::{Book, Step, Task};
use crate::orders::{Order, Slot, flag};
use crate::positions::{Position, PositionIndex};
use crate::reports::{Emit, Steered};
use crate::risk::{AccountIndex, Limits};
use crate::symbol::{Bands, BookIndex, LadderIndex, Rules, SymbolBook};
use gavel_contract::{Outbox, SymbolSpec};
use gavel_types::limits::ACCOUNT_SWITCHES_MAX;
use gavel_types::{
    Account, CommandKind, DefineSymbol, Kill, KillAction, KillScope, Price, Qty, RiskScope,
    RulesVersion, SessionSlot, SetBands, SetRisk, Side, SteeringResult, SymbolId, TradingPhase,
};

impl Book {
    pub(crate) fn define_symbol(
        &mut self,
        session: SessionSlot,
        asked: &DefineSymbol,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let (command, request_id) = (CommandKind::DefineSymbol, asked.request_id);
        let result = self.define(asked).err().unwrap_or(SteeringResult::Done);
        emit.steered(Steered { session, command, request_id }, result, 0);
        self.after_steering(asked.symbol, emit)
    }

    fn define(&mut self, asked: &DefineSymbol) -> Result<(), SteeringResult> {
        let rules = self.checked_rules(asked)?;
        match self.book_of(asked.symbol) {
            Some(place) => self.books[place.index()].rules = rules,
            None => self.add_symbol(rules, TradingPhase::Closed),
        }
        Ok(())
    }

    /// Validates a symbol definition against the book's current state, and returns its rules.
    pub(crate) fn checked_rules(&self, asked: &DefineSymbol) -> Result<Rules, SteeringResult> {
        use SteeringResult as No;
        let limits = self.regime.limits;
        let rules = Rules::new(asked, limits.orders_max).ok_or(No::ValueIncorrect)?;
        match self.book_of(asked.symbol).map(|place| &self.books[place.index()]) {
            None if self.books.len() >= limits.symbols_max as usize => Err(No::NoRoom),
            Some(book) if book.live > 0 && !book.rules.is_alike(&rules) => Err(No::OrdersLive),
            _ => Ok(rules),
        }
    }

    pub(crate) fn define_planned(&mut self, spec: &SymbolSpec) {
        let rules = Rules::new(&Rules::definition(spec), self.orders.capacity());
        let rules = rules.expect("a planned symbol does not contradict itself");
        self.add_symbol(rules, TradingPhase::Continuous);
    }

    /// Adds a symbol. The caller has checked `symbols_max`.
    pub(crate) fn add_symbol(&mut self, rules: Rules, phase: TradingPhase) {
        self.places.insert(rules.symbol, BookIndex(self.books.len() as u32));
        self.books.push(SymbolBook::new(rules, phase, BookIndex(self.books.len() as u32)));
    }

    pub(crate) fn set_bands(
        &mut self,
        session: SessionSlot,
        asked: &SetBands,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let (command, request_id) = (CommandKind::SetBands, asked.request_id);
        let result = match self.book_of(asked.symbol) {
            None => SteeringResult::UnknownSymbol,
            Some(_) if asked.low < Price(0) || asked.high < asked.low => {
                SteeringResult::ValueIncorrect
            }
            Some(_) if asked.dynamic < Price(0) => SteeringResult::ValueIncorrect,
            Some(book) => {
                let SetBands { low, high, dynamic, action, .. } = *asked;
                self.books[book.index()].bands = Bands { low, high, dynamic, action };
                SteeringResult::Done
            }
        };
        emit.steered(Steered { session, command, request_id }, result, 0);
        self.after_steering(asked.symbol, emit)
    }

    /// Ends the record, after checking the symbol's stop orders for triggers if it exists.
    fn after_steering(&mut self, symbol: SymbolId, emit: &Emit<'_, impl Outbox>) -> Step {
        match self.book_of(symbol) {
            Some(book) => self.finish_symbol(book, emit),
            None => self.finish(emit),
        }
    }

    pub(crate) fn set_risk(
        &mut self,
        session: SessionSlot,
        asked: &SetRisk,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let (command, request_id) = (CommandKind::SetRisk, asked.request_id);
        let result = self.limit(asked).err().unwrap_or(SteeringResult::Done);
        emit.steered(Steered { session, command, request_id }, result, 0);
        self.finish(emit)
    }

    pub(crate) fn limit(&mut self, asked: &SetRisk) -> Result<(), SteeringResult> {
        use SteeringResult as No;
        let is_rate_whole = asked.rate_per_s == 0 || asked.rate_burst > 0;
        if !is_rate_whole || asked.collar < Price(0) {
            return Err(No::ValueIncorrect);
        }
        let limits = Limits::of(asked);
        match asked.scope {
            RiskScope::Session => {
                if asked.target >= self.regime.limits.sessions_max {
                    return Err(No::UnknownSession);
                }
                if asked.position_max != Qty(0) {
                    return Err(No::ValueIncorrect);
                }
                self.risk.limit_session(asked.target, limits, self.now);
            }
            RiskScope::Account => {
                let account = self.name_account(Account(asked.target), 0)?;
                self.risk.limit_account(account, limits, self.now);
            }
        }
        self.risk.is_armed = true;
        Ok(())
    }

    /// The account's index. Starts to track the account and its live orders if necessary. `spare`
    /// is as in [`crate::risk::Risk::name`].
    fn name_account(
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
        let mut live = 0;
        for slot in self.orders.used_slots() {
            let node = self.orders.node_mut(slot);
            if node.is_live() && node.order.account == account {
                node.order.flags |= flag::RISK_TRACKED;
                live += 1;
            }
        }
        self.risk.accounts[at.index()].1.live = live;
        Ok(at)
    }

    /// Starts to track a tracked account's position in a symbol, if it is new and there is room.
    /// `aggressor` is an order at no level whose open quantity also counts, or NIL.
    pub(crate) fn count_position(&mut self, account: Account, book: BookIndex, aggressor: Slot) {
        if let Some(of) = self.risk.account(account) {
            self.position_of((account, of), book, aggressor);
        }
    }

    /// Like `count_position`, given the account's index. Returns the position if it is tracked.
    #[inline]
    pub(crate) fn position_of(
        &mut self,
        (account, of): (Account, AccountIndex),
        book: BookIndex,
        aggressor: Slot,
    ) -> Option<PositionIndex> {
        let known = self.risk.positions.find(of, book);
        if known.is_some() || self.risk.positions.is_full() {
            return known;
        }
        Some(self.begin_position((account, of), book, aggressor))
    }

    #[cold]
    fn begin_position(
        &mut self,
        (account, of): (Account, AccountIndex),
        book: BookIndex,
        aggressor: Slot,
    ) -> PositionIndex {
        let mut open = [0; 2];
        let mut add = |slot| {
            let order = self.orders.order(slot);
            if order.account == account {
                open[usize::from(order.side == Side::Sell)] += self.orders.open(slot).0;
            }
        };
        // Skip the scan of the symbol's orders if the account has no live order.
        if self.risk.accounts[of.index()].1.live > 0 {
            LadderIndex::ALL
                .into_iter()
                .for_each(|ladder| self.for_each_in(book, ladder, &mut add));
        }
        if aggressor != Slot::NIL {
            add(aggressor);
        }
        self.risk.positions.begin(Position { account: of, book, net: 0, open })
    }

    /// Starts to track the positions of two orders that are about to trade. `aggressor` is as in
    /// `count_position`.
    pub(crate) fn count_positions(&mut self, traders: [Slot; 2], aggressor: Slot) {
        for slot in traders {
            let Order { account, book, flags, .. } = *self.orders.order(slot);
            if flags & flag::RISK_TRACKED != 0 {
                self.count_position(account, book, aggressor);
            }
        }
    }

    /// Adds a trade to the positions of the two orders' accounts, if they are tracked.
    pub(crate) fn count_trades(&mut self, traders: [Slot; 2], qty: Qty) {
        for slot in traders {
            if self.orders.order(slot).is(flag::RISK_TRACKED) {
                self.count_trade(slot, qty);
            }
        }
    }

    /// Adds a trade to a tracked account's position. The order's own quantity is already updated.
    pub(crate) fn count_trade(&mut self, slot: Slot, qty: Qty) {
        let Order { account, book, side, .. } = *self.orders.order(slot);
        let account = self.risk.account(account).expect("a tracked order's account was named");
        self.risk.positions.traded(account, book, side, qty);
    }

    pub(crate) fn kill(
        &mut self,
        session: SessionSlot,
        asked: &Kill,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let (command, request_id) = (CommandKind::Kill, asked.request_id);
        let steered = Steered { session, command, request_id };
        if let Err(result) = self.switch(asked) {
            emit.steered(steered, result, 0);
            return self.finish(emit);
        }
        if asked.action == KillAction::Suspend {
            return self.continue_with(Task::MassCancel(self.killed(asked, steered)));
        }
        emit.steered(steered, SteeringResult::Done, 0);
        self.finish(emit)
    }

    pub(crate) fn switch(&mut self, asked: &Kill) -> Result<(), SteeringResult> {
        let is_on = asked.action != KillAction::Reinstate;
        match asked.scope {
            KillScope::Venue => self.risk.is_venue_killed = is_on,
            KillScope::Account => {
                let has_spare = self.regime.rules >= RulesVersion::SWITCHES_FIND_ROOM;
                let spare = if has_spare && is_on { ACCOUNT_SWITCHES_MAX } else { 0 };
                let account = self.name_account(Account(asked.target), spare)?;
                self.risk.accounts[account.index()].1.is_killed = is_on;
            }
            KillScope::Session => {
                if asked.target >= self.regime.limits.sessions_max {
                    return Err(SteeringResult::UnknownSession);
                }
                self.risk.sessions[asked.target as usize].is_killed = is_on;
            }
            KillScope::Symbol => {
                let book = self.book_of(SymbolId(asked.target));
                let book = book.ok_or(SteeringResult::UnknownSymbol)?;
                self.books[book.index()].is_killed = is_on;
            }
        }
        self.risk.is_armed = true;
        Ok(())
    }
}
