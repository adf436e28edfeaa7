//! Administrative commands: symbol definitions, bands, risk limits, kill switches.
//!
//! Inputs -> outputs: a command -> one SteeringReport; a kill switch may cancel orders before it.
//! Invariants: a refused command changes nothing.
//! Source: RULES.md, "Steering".

use super::mass_cancel::MassCancel;
use super::risk::Sender;
use super::risk::{Limits, Party};
use super::symbols::{Bands, Terms};
use super::{ReferenceBook, ensure};
use gavel_types::limits::ACCOUNT_SWITCHES_MAX;
use gavel_types::{
    Account, CancelReason, CommandKind, DefineSymbol, Feature, Kill, KillAction, KillScope, Price,
    Qty, Ranges, RiskScope, SessionSlot, SetBands, SetRisk, SteeringResult as Outcome, SymbolId,
};

impl ReferenceBook {
    pub(super) fn define_symbol(&mut self, session: SessionSlot, asked: &DefineSymbol) {
        let result = self.try_define(asked);
        self.steered_or_not(session, asked.request_id, CommandKind::DefineSymbol, result);
    }

    pub(super) fn try_define(&mut self, asked: &DefineSymbol) -> Result<(), Outcome> {
        let terms = self.defined_terms(asked);
        self.check_definition(asked.symbol, &terms, false)?;
        ensure(self.symbols.contains_key(&asked.symbol) || self.has_places(1), Outcome::NoRoom)?;
        self.set_terms(asked.symbol, &terms);
        Ok(())
    }

    pub(super) fn check_definition(
        &self,
        id: SymbolId,
        terms: &Terms,
        cancels: bool,
    ) -> Result<(), Outcome> {
        let becomes_signed = terms.is_signed() && !self.is_signed(id);
        ensure(self.may_define(terms) && !becomes_signed, Outcome::ValueIncorrect)?;
        ensure(cancels || self.keeps_orders(id, terms), Outcome::OrdersLive)
    }

    /// "From version 5 on, some price and some quantity must be legal."
    pub(super) fn may_define(&self, terms: &Terms) -> bool {
        let has_price = || terms.round_down(terms.price_max.0.into()) >= terms.price_min.0.into();
        terms.are_correct(self.plan.orders_max)
            && (!self.has(Feature::Products) || has_price() && terms.lot <= terms.qty_max)
    }

    /// True if the symbol's live orders, if it has any, may stay under new terms.
    pub(super) fn keeps_orders(&self, symbol: SymbolId, terms: &Terms) -> bool {
        let may_widen = self.has(Feature::ReferenceData);
        let suit = |old: &Terms| terms.suit_the_orders_of(old) || may_widen && terms.widen(old);
        self.live.iter().all(|o| o.symbol != symbol) || suit(&self.symbol(symbol).terms)
    }

    pub(super) fn set_bands(&mut self, session: SessionSlot, asked: &SetBands, ranges: Ranges) {
        let result = self.try_bands(
            asked,
            if self.has(Feature::VolatilityAuctions) { ranges } else { Ranges::default() },
        );
        self.steered_or_not(session, asked.request_id, CommandKind::SetBands, result);
        if self.first_out_of_band(asked.symbol).is_some() {
            self.work_on(asked.symbol);
        }
    }

    fn try_bands(&mut self, asked: &SetBands, ranges: Ranges) -> Result<(), Outcome> {
        let symbol = self.symbols.get_mut(&asked.symbol).ok_or(Outcome::UnknownSymbol)?;
        let is_correct = Bands::asked(asked).are_correct(symbol.terms.is_signed());
        ensure(is_correct, Outcome::ValueIncorrect)?;
        symbol.guards.ranges = ranges;
        let first = if symbol.reference.is_none() { symbol.last } else { None };
        symbol.guards.anchor_at(symbol.guards.anchor.or(first));
        symbol.bands = Bands::asked(asked);
        Ok(())
    }

    pub(super) fn set_risk(&mut self, session: SessionSlot, asked: &SetRisk) {
        let result = self.try_risk(asked);
        self.steered_or_not(session, asked.request_id, CommandKind::SetRisk, result);
    }

    pub(super) fn try_risk(&mut self, asked: &SetRisk) -> Result<(), Outcome> {
        let has_burst = asked.rate_per_s == 0 || asked.rate_burst > 0;
        ensure(has_burst && asked.collar >= Price(0), Outcome::ValueIncorrect)?;
        let now = self.now;
        let party = match asked.scope {
            RiskScope::Session => {
                let target = SessionSlot(asked.target);
                ensure(target.0 < self.session_slots(), Outcome::UnknownSession)?;
                ensure(asked.position_max == Qty(0), Outcome::ValueIncorrect)?;
                self.sessions.entry(target).or_insert_with(|| Party::new(now))
            }
            RiskScope::Account => self.account_named(Account(asked.target), 0)?,
        };
        party.limit(Limits::asked(asked), now);
        self.forget_recent(match asked.scope {
            RiskScope::Session => Sender::Session(SessionSlot(asked.target)),
            RiskScope::Account => Sender::Account(Account(asked.target)),
        });
        Ok(())
    }

    /// The account's risk state, created if missing. `spare` accounts may exceed `accounts_max`.
    pub(super) fn account_named(
        &mut self,
        account: Account,
        spare: usize,
    ) -> Result<&mut Party, Outcome> {
        ensure(account != Account(0), Outcome::ValueIncorrect)?;
        let is_known = self.accounts.contains_key(&account);
        ensure(is_known || self.make_account_room(spare), Outcome::NoRoom)?;
        let since = if self.has(Feature::ReferenceData) { self.matches } else { 0 };
        Ok(self.accounts.entry(account).or_insert(Party { since, ..Party::new(self.now) }))
    }

    pub(super) fn kill(&mut self, session: SessionSlot, asked: &Kill) {
        match self.try_kill(asked) {
            Ok(()) if asked.action == KillAction::Suspend => self.cancel_in_scope(asked, session),
            result => self.steered_or_not(session, asked.request_id, CommandKind::Kill, result),
        }
    }

    pub(super) fn try_kill(&mut self, asked: &Kill) -> Result<(), Outcome> {
        let now = self.now;
        let has_spare = self.has(Feature::KillSwitchReserve);
        let is_on = asked.action != KillAction::Reinstate;
        let spare = if has_spare && is_on { ACCOUNT_SWITCHES_MAX } else { 0 };
        let switch = match asked.scope {
            KillScope::Venue => &mut self.killed,
            KillScope::Account => &mut self.account_named(Account(asked.target), spare)?.killed,
            KillScope::Session => {
                let target = SessionSlot(asked.target);
                ensure(target.0 < self.session_slots(), Outcome::UnknownSession)?;
                &mut self.sessions.entry(target).or_insert_with(|| Party::new(now)).killed
            }
            KillScope::Symbol => {
                let symbol = self.symbols.get_mut(&SymbolId(asked.target));
                &mut symbol.ok_or(Outcome::UnknownSymbol)?.killed
            }
        };
        *switch = is_on;
        Ok(())
    }

    /// Cancels the orders under a kill switch.
    pub(super) fn cancel_in_scope(&mut self, asked: &Kill, answer_to: SessionSlot) {
        let target = |scope| (asked.scope == scope).then_some(asked.target);
        self.begin_mass_cancel(MassCancel {
            session: target(KillScope::Session).map(SessionSlot),
            symbol: target(KillScope::Symbol).map(SymbolId),
            account: target(KillScope::Account).map(Account),
            request_id: asked.request_id,
            answer_to,
            ..MassCancel::of_all(CancelReason::Killed)
        });
    }

    fn steered_or_not(
        &mut self,
        session: SessionSlot,
        request_id: u64,
        command: CommandKind,
        result: Result<(), Outcome>,
    ) {
        let result = result.err().unwrap_or(Outcome::Done);
        self.steered(session, request_id, command, (result, 0));
    }
}
