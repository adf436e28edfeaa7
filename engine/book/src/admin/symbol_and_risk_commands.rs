//! Administrative commands: symbols, bands, risk limits, kill switches.
//!
//! Inputs -> outputs: the commands -> one SteeringReport each (for a kill switch, after the
//! Canceled reports of its orders).
//! Invariants: a refused command changes nothing.
//! Limits: `symbols_max`, `accounts_max`.
//! Not here: phases (auction/phase_change.rs), risk checks (risk/mod.rs), cancelling
//! (scheduler/mass_cancel.rs), permissions (the session layer).

use crate::book::{Book, Step, Task};
use crate::instrument::definition::{Rules, SCALE_MAX};
use crate::instrument::halt_and_auction_causes::throw;
use crate::instrument::move_state::MoveState;
use crate::instrument::symbol_book::{Bands, SymbolBook};
use crate::reports::{Emit, Steered};
use crate::risk::Limits;
use crate::scheduler::mass_cancel::MassCancel;
use gavel_contract::{Outbox, SymbolSpec};
use gavel_types::limits::ACCOUNT_SWITCHES_MAX;
use gavel_types::{
    Account, CommandKind, DefineSymbol, Feature, Kill, KillAction, KillScope, Price, Product, Qty,
    Ranges, RiskScope, SessionSlot, SetBands, SetRisk, Stamp, SteeringResult, SymbolId,
    TradingPhase,
};

impl Book {
    pub(crate) fn define_symbol(
        &mut self,
        session: SessionSlot,
        asked: &DefineSymbol,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let command = CommandKind::DefineSymbol;
        let request_id = asked.request_id;
        let result = self.define(asked).err().unwrap_or(SteeringResult::Done);
        self.publish_replaced(emit);
        emit.steered(Steered { session, command, request_id }, result, 0);
        Step::Done
    }

    /// Gives a symbol a definition that its orders may not fit. Those orders are cancelled first,
    /// whatever the budget: no order of the new definition may meet one of the old.
    pub(crate) fn redefine(
        &mut self,
        asked: &DefineSymbol,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let refused = self.checked_rules(asked).err();
        let book =
            self.book_of(asked.symbol).filter(|_| refused == Some(SteeringResult::OrdersLive));
        let Some(book) = book.filter(|it| self.books[it.index()].move_state != MoveState::Staged)
        else {
            return self.define_symbol(SessionSlot::NONE, asked, emit);
        };
        self.lift_budget();
        _ = self.begin_mass_cancel(MassCancel::of_symbol(book));
        self.first_then(
            Task::MassCancel(self.scheduler.mass_cancels().len() - 1),
            Task::Redefine(*asked),
        )
    }

    fn define(&mut self, asked: &DefineSymbol) -> Result<(), SteeringResult> {
        let rules = self.checked_rules(asked)?;
        match self.book_of(asked.symbol) {
            Some(place) => self.set_rules(place, &rules),
            None => self.add_symbol(rules, TradingPhase::Closed),
        }
        Ok(())
    }

    /// Validates a symbol definition against the book's current state, and returns its rules.
    pub(crate) fn checked_rules(&self, asked: &DefineSymbol) -> Result<Rules, SteeringResult> {
        use SteeringResult as No;
        let limits = self.regime.limits;
        let rules = Rules::new(asked, &self.kept_product(asked), limits.orders_max);
        let rules = rules.filter(|it| !it.is_signed() || self.is_signed(asked.symbol));
        let rules = rules.filter(|it| it.takes_an_order() || !self.has(Feature::Products));
        let rules = rules.ok_or(No::ValueIncorrect)?;
        let may_widen = self.has(Feature::ReferenceData);
        let keeps_orders = |old: &Rules| rules.is_alike(old) || may_widen && rules.widens(old);
        match self.book_of(asked.symbol).map(|place| &self.books[place.index()]) {
            None if !self.has_symbol_room() => Err(No::NoRoom),
            Some(book) if book.live > 0 && !keeps_orders(&book.rules) => Err(No::OrdersLive),
            _ => Ok(rules),
        }
    }

    /// The product that a symbol keeps under a definition alone. A new tick replaces a table.
    pub(crate) fn kept_product(&self, asked: &DefineSymbol) -> Product {
        let Some(place) = self.book_of(asked.symbol) else { return Product::default() };
        let rules = &self.books[place.index()].rules;
        let mut old = rules.product();
        let power = |scale: u8| 10_u128.pow(scale.min(SCALE_MAX).into());
        let least = u128::from(old.contract.qty_min.0) * power(asked.qty_scale);
        old.contract.qty_min.0 =
            least.div_ceil(power(rules.qty_scale)).try_into().unwrap_or(u64::MAX);
        let keeps_table = old.ticks.unit() == Some(asked.tick);
        if keeps_table { old } else { Product { contract: old.contract, ..Product::default() } }
    }

    /// True for a symbol whose prices may be 0 or less.
    pub(crate) fn is_signed(&self, symbol: SymbolId) -> bool {
        self.book_of(symbol).is_some_and(|it| self.books[it.index()].rules.is_signed())
    }

    pub(crate) fn define_planned(&mut self, spec: &SymbolSpec) {
        let rules = Rules::new(&spec.definition(), &Product::default(), self.orders.capacity());
        let rules = rules.expect("a planned symbol does not contradict itself");
        self.add_symbol(rules, TradingPhase::Continuous);
    }

    /// Adds a symbol. The caller has checked that there is room.
    pub(crate) fn add_symbol(&mut self, rules: Rules, phase: TradingPhase) {
        let place = self.take_place();
        self.symbol_index.insert(rules.symbol, place);
        if place.index() < self.books.len() {
            self.drop_call(place);
        }
        let new = SymbolBook::new(rules, phase, place, self.regime.rules);
        match self.books.get_mut(place.index()) {
            Some(former) => *former = new,
            None => self.books.push(new),
        }
    }

    pub(crate) fn set_bands(
        &mut self,
        session: SessionSlot,
        asked: &SetBands,
        ranges: Ranges,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let command = CommandKind::SetBands;
        let request_id = asked.request_id;
        let result = match self.book_of(asked.symbol) {
            None => SteeringResult::UnknownSymbol,
            Some(_) if !are_bands(asked, self.is_signed(asked.symbol)) => {
                SteeringResult::ValueIncorrect
            }
            Some(book) => {
                let SetBands { low, high, dynamic, action, .. } = *asked;
                let ranges =
                    if self.has(Feature::VolatilityAuctions) { ranges } else { Ranges::default() };
                let book = &mut self.books[book.index()];
                book.set_bands(Bands { low, high, dynamic, action }, ranges);
                let last = book.market().filter(|_| book.reference == Price::NULL);
                book.guards.anchor_at(book.guards.anchor().or(last));
                SteeringResult::Done
            }
        };
        emit.steered(Steered { session, command, request_id }, result, 0);
        match self.book_of(asked.symbol).filter(|book| self.first_out_of_band(*book).is_some()) {
            Some(book) => self.continue_with(Task::Work(book)),
            None => Step::Done,
        }
    }

    pub(crate) fn set_risk(
        &mut self,
        session: SessionSlot,
        asked: &SetRisk,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let command = CommandKind::SetRisk;
        let request_id = asked.request_id;
        let result = self.limit(asked).err().unwrap_or(SteeringResult::Done);
        self.recount();
        emit.steered(Steered { session, command, request_id }, result, 0);
        Step::Done
    }

    pub(crate) fn limit(&mut self, asked: &SetRisk) -> Result<(), SteeringResult> {
        use SteeringResult as No;
        if !are_limits(asked) {
            return Err(No::ValueIncorrect);
        }
        let limits = Limits::of(asked);
        match asked.scope {
            RiskScope::Session => {
                if asked.target >= self.session_slots() {
                    return Err(No::UnknownSession);
                }
                check_risk(asked)?;
                self.risk.limit_session(asked.target, limits, self.now);
            }
            RiskScope::Account => {
                let account = self.track_account(Account(asked.target), 0)?;
                self.risk.limit_account(account, limits, self.now);
                self.note_controls(account);
            }
        }
        self.risk.is_armed = true;
        Ok(())
    }

    pub(crate) fn kill(
        &mut self,
        session: SessionSlot,
        asked: &Kill,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let command = CommandKind::Kill;
        let request_id = asked.request_id;
        let steered = Steered { session, command, request_id };
        if let Err(result) = self.switch(asked, emit.stamp()) {
            emit.steered(steered, result, 0);
            return Step::Done;
        }
        self.recount();
        if asked.action == KillAction::Suspend {
            return self.begin_kill(asked, session);
        }
        emit.steered(steered, SteeringResult::Done, 0);
        Step::Done
    }

    pub(crate) fn switch(&mut self, asked: &Kill, stamp: Stamp) -> Result<(), SteeringResult> {
        let is_on = asked.action != KillAction::Reinstate;
        match asked.scope {
            KillScope::Venue => {
                throw(&mut self.risk.is_venue_killed, is_on, &mut self.interruptions.kill, stamp);
            }
            KillScope::Account => {
                let has_spare = self.has(Feature::KillSwitchReserve);
                let spare = if has_spare && is_on { ACCOUNT_SWITCHES_MAX } else { 0 };
                let account = self.track_account(Account(asked.target), spare)?;
                self.risk.accounts[account.index()].1.is_killed = is_on;
                self.note_controls(account);
            }
            KillScope::Session => {
                if asked.target >= self.session_slots() {
                    return Err(SteeringResult::UnknownSession);
                }
                self.risk.sessions[asked.target as usize].is_killed = is_on;
            }
            KillScope::Symbol => {
                let book = self.book_of(SymbolId(asked.target));
                let book = book.ok_or(SteeringResult::UnknownSymbol)?;
                let book = &mut self.books[book.index()];
                throw(&mut book.is_killed, is_on, &mut book.interruptions.kill, stamp);
            }
        }
        self.risk.is_armed = true;
        Ok(())
    }
}

pub(crate) fn are_bands(asked: &SetBands, is_signed: bool) -> bool {
    let SetBands { low, high, dynamic, action, .. } = *asked;
    Bands { low, high, dynamic, action }.are_valid(is_signed)
}

fn are_limits(asked: &SetRisk) -> bool {
    (asked.rate_per_s == 0 || asked.rate_burst > 0) && asked.collar >= Price(0)
}

/// Checks the values of risk limits. A session has no position.
pub(crate) fn check_risk(asked: &SetRisk) -> Result<(), SteeringResult> {
    let has_position = asked.scope == RiskScope::Account || asked.position_max == Qty(0);
    (are_limits(asked) && has_position).ok_or(SteeringResult::ValueIncorrect)
}
