//! Operators' commands and amendments in the naive book.
//!
//! Source: RULES.md, "Operators" and "Firms".

use super::mass_cancel::MassCancel;
use super::phases::Change;
use super::risk::Sender;
use super::risk::{Limits, Party};
use super::symbols::{Bands, Terms};
use super::{ReferenceBook, ensure};
use crate::Holder;
use gavel_contract::{Additions, Amendment, BustedFill};
use gavel_types::limits::{ACCOUNT_SWITCHES_MAX, FIRMS_MAX, firm_accounts_max};
use gavel_types::{
    Account, AccountRange, CancelReason, DefineSymbol, Feature, FirmId, Kill, KillAction,
    KillScope, OperatorAction as Action, OperatorCommand, Price, Qty, RiskScope, SessionSlot,
    SetRisk, Side, SteeringResult as No, StpInstruction, SymbolId, TradingPhase,
};

impl ReferenceBook {
    /// The firm that owns an account, or [`FirmId::NONE`].
    pub(super) fn firm(&self, account: Account) -> FirmId {
        let by_range = || Some(self.ranges.iter().find(|it| it.1.contains(account))?.0);
        self.owners.get(&account).or_else(by_range).copied().unwrap_or(FirmId::NONE)
    }

    fn check_range(&self, firm: FirmId, range: Option<AccountRange>) -> Result<(), No> {
        let mut others = self.ranges.iter().filter(|it| *it.0 != firm);
        let is_free =
            range.is_none_or(|it| it.is_valid() && !others.any(|other| it.overlaps(other.1)));
        ensure(is_free, No::ValueIncorrect)
    }

    pub(super) fn vet(&self, amendment: &Amendment, more: &mut Additions) -> Result<(), No> {
        let defined = more.defined;
        let known = |symbol| {
            ensure(self.symbols.contains_key(&symbol) || defined == Some(symbol), No::UnknownSymbol)
        };
        let is_signed = |id| if defined == Some(id) { more.is_signed } else { self.is_signed(id) };
        let is_firm = |firm: u32| ensure((1..=FIRMS_MAX).contains(&firm), No::ValueIncorrect);
        match *amendment {
            Amendment::Define { definition, cancels } => {
                let terms = self.defined_terms(&definition);
                self.check_definition(definition.symbol, &terms, cancels)?;
                self.check_symbol_room(definition.symbol, Some(&terms), more)
            }
            Amendment::Keep(symbol) => self.check_symbol_room(symbol, None, more),
            Amendment::Bands(asked, _) => {
                known(asked.symbol)?;
                ensure(
                    Bands::asked(&asked).are_correct(is_signed(asked.symbol)),
                    No::ValueIncorrect,
                )
            }
            Amendment::Phase(asked) => {
                let is_price = asked.reference > Price(0) || is_signed(asked.symbol);
                known(asked.symbol).and(ensure(is_price, No::ValueIncorrect))?;
                ensure(self.takes_change(&asked), No::NoRoom)
            }
            Amendment::Transition { symbol, .. }
            | Amendment::Resume(symbol)
            | Amendment::MissedTransition(symbol) => known(symbol),
            Amendment::AuctionRules(symbol, _) => {
                ensure(self.has(Feature::AuctionRules), No::ValueIncorrect).and(known(symbol))
            }
            Amendment::Control(command) => {
                if command.scope == KillScope::Symbol {
                    known(SymbolId(command.target))?;
                }
                self.check_control(&command, more)
            }
            Amendment::FirmControl(command) => is_firm(command.target).and(check_limits(&command)),
            Amendment::CountAccount(account) => ensure(account != Account(0), No::ValueIncorrect),
            Amendment::Firm(firm, _) | Amendment::CountFirm(firm) => is_firm(firm.0),
            Amendment::Own(account, firm) => {
                is_firm(firm.0).and(ensure(account != Account(0), No::ValueIncorrect))?;
                more.firm_accounts += 1;
                let most = i64::from(firm_accounts_max(self.plan.accounts_max));
                ensure(self.owners.len() as i64 + more.firm_accounts <= most, No::NoRoom)
            }
            Amendment::Disown(account, firm) => {
                more.firm_accounts -= i64::from(self.owners.get(&account) == Some(&firm));
                Ok(())
            }
            Amendment::Leave(_)
            | Amendment::Close(_)
            | Amendment::Delist(_)
            | Amendment::Unwind(_)
            | Amendment::CancelAfterBust(_)
            | Amendment::End => Ok(()),
            Amendment::RecoveryHalt(_)
            | Amendment::DelayAuctions(_)
            | Amendment::ShortenAuctionDelay(_) => Ok(()),
            Amendment::Open { symbol, .. } => {
                ensure(self.has(Feature::RecoveryHalts), No::ValueIncorrect)?;
                ensure(symbol.is_none_or(|id| self.symbols.contains_key(&id)), No::UnknownSymbol)
            }
            _ if !self.has(Feature::Products) => Err(No::ValueIncorrect),
            Amendment::Specify { definition, product, cancels } => {
                let terms = Terms::asked(&definition, &product);
                ensure(self.may_define(&terms), No::ValueIncorrect)?;
                let has_assets = more.changes_asset || self.has_assets(&terms, more.assets);
                ensure(has_assets, No::ValueIncorrect)?;
                self.check_fit((definition.symbol, &terms), cancels, more)?;
                self.check_symbol_room(definition.symbol, Some(&terms), more)
            }
            Amendment::Limit(asked) => self.check_limit(&asked, more),
            Amendment::Protect(account, limits) => self.check_venue_limits(account, &limits, more),
            Amendment::Position(asked) => self.check_position(&asked, more),
            Amendment::Split(asked) => self.check_split(asked),
            Amendment::Asset(asset) => self.check_asset(&asset, more),
            Amendment::Reverse(trade, accounts) => self.check_reversal(&trade, accounts, more),
            Amendment::Fees(_, Some(rates)) if rates.check().is_err() => Err(No::ValueIncorrect),
            Amendment::Fees(firm, _) => is_firm(firm.0),
            Amendment::Range(firm, range) => is_firm(firm.0).and(self.check_range(firm, range)),
            Amendment::Reconcile => Ok(()),
            Amendment::Reprice(asked) if asked.of == gavel_types::Centre::Given => {
                ensure(self.has(Feature::GivenReferences), No::ValueIncorrect)
            }
            Amendment::PreCancel(..) | Amendment::Expire(_) | Amendment::Reprice(_) => Ok(()),
        }
    }

    /// Checks that a symbol that is kept, or is given `terms`, has a place.
    fn check_symbol_room(
        &self,
        id: SymbolId,
        terms: Option<&Terms>,
        more: &mut Additions,
    ) -> Result<(), No> {
        let is_new = terms.is_some() && !self.symbols.contains_key(&id);
        more.symbols +=
            u32::from(more.defined != Some(id) && (is_new || self.spare_symbols().contains(&id)));
        if let Some(terms) = terms {
            more.defined = Some(id);
            more.is_signed = terms.is_signed();
        }
        ensure(self.has_places(more.symbols), No::NoRoom)
    }

    fn check_control(&self, command: &OperatorCommand, more: &mut Additions) -> Result<(), No> {
        let OperatorCommand { scope, target, action, limits, .. } = *command;
        ensure(scope != KillScope::Session || target < self.session_slots(), No::UnknownSession)?;
        let has_scope = match action {
            Action::Stop | Action::Start => matches!(scope, KillScope::Venue | KillScope::Session),
            Action::SetLimits => {
                scope == KillScope::Account
                    || scope == KillScope::Session && limits.position_max == Qty(0)
            }
            Action::Kill | Action::Release | Action::MassCancel => true,
        };
        ensure(has_scope, No::ValueIncorrect).and(check_limits(command))?;
        if scope != KillScope::Account || action == Action::MassCancel {
            return Ok(());
        }
        ensure(target != 0, No::ValueIncorrect)?;
        let spare = if action == Action::Kill { ACCOUNT_SWITCHES_MAX } else { 0 };
        self.check_account_room(Account(target), spare, more)
    }

    /// Checks that an account has a place. `spare` accounts may exceed `accounts_max`.
    pub(super) fn check_account_room(
        &self,
        account: Account,
        spare: usize,
        more: &mut Additions,
    ) -> Result<(), No> {
        let released = self.spare_accounts();
        if self.accounts.contains_key(&account) && !released.contains(&account) {
            return Ok(());
        }
        more.accounts += 1;
        ensure(
            self.accounts.len() - released.len() + more.accounts as usize
                <= self.plan.accounts_max as usize + spare,
            No::NoRoom,
        )
    }

    fn end_contract(&mut self, symbol: SymbolId) {
        let stop = self.work.stop;
        self.grant(16);
        self.work.stop = stop.into_iter().chain(self.work.stop).min();
        if self.symbols.contains_key(&symbol) {
            self.queue_change(
                symbol,
                Change { is_expiry: true, ..Change::to(TradingPhase::Closed) },
            );
        }
    }

    pub(super) fn apply_amendment(&mut self, amendment: &Amendment) {
        // `Control` skips `vet`: `operate` makes its own checks, which need less room in the
        // tables. `Specify` holds even if an earlier part of its change has moved orders.
        let is_command = matches!(amendment, Amendment::Control(_) | Amendment::Specify { .. });
        if !is_command && self.vet(amendment, &mut Additions::default()).is_err() {
            return;
        }
        match *amendment {
            Amendment::Define { definition, cancels } => self.redefine(&definition, cancels),
            Amendment::Bands(asked, ranges) => self.set_bands(SessionSlot::NONE, &asked, ranges),
            Amendment::Phase(asked) => self.set_phase((SessionSlot::NONE, false), &asked),
            Amendment::Transition { symbol, phase, ends_halt } => {
                self.transition(symbol, phase, ends_halt)
            }
            Amendment::Resume(symbol) => self.resume_trading(symbol),
            Amendment::Control(command) => self.operate(&command),
            Amendment::FirmControl(command) => self.control_firm(&command),
            Amendment::CountAccount(_)
                if self.accounts.len() >= self.plan.accounts_max as usize => {}
            Amendment::CountAccount(account) => _ = self.account_named(account, 0),
            Amendment::CountFirm(firm) => self.track_firm(firm),
            Amendment::Firm(firm, StpInstruction::Default) => _ = self.preventions.remove(&firm),
            Amendment::Firm(firm, stp) => _ = self.preventions.insert(firm, stp),
            Amendment::Own(account, firm) => {
                self.note_disowned(account);
                self.owners.insert(account, firm);
            }
            Amendment::Disown(account, firm) if self.owners.get(&account) == Some(&firm) => {
                self.note_disowned(account);
                self.owners.remove(&account);
            }
            Amendment::Disown(..) => {}
            Amendment::Specify { definition, product, .. } => {
                self.specify(definition.symbol, &Terms::asked(&definition, &product))
            }
            Amendment::PreCancel(asked, it) => {
                self.pre_cancel(asked.symbol, &Terms::asked(&asked, &it))
            }
            Amendment::Expire(symbol) => self.end_contract(symbol),
            Amendment::Limit(asked) => self.set_limit(&asked),
            Amendment::Protect(account, limits) => self.set_venue_limits(account, limits),
            Amendment::Position(asked) => self.set_position(&asked),
            Amendment::Split(asked) => self.split(asked),
            Amendment::Reprice(asked) => {
                self.reprice(&asked);
                self.schedule_out_of_range(asked.symbol);
            }
            Amendment::AuctionRules(id, rules) => self.symbol_mut(id).guards.auction_rules = rules,
            Amendment::MissedTransition(id) => {
                let until = self.now.0.saturating_add(self.symbol(id).call_length_ns());
                self.recovery.calls_until.insert(id, gavel_types::Nanos(until));
            }
            Amendment::DelayAuctions(until) => {
                self.auctions_wait_until = self.auctions_wait_until.max(Some(until));
            }
            Amendment::ShortenAuctionDelay(until) => {
                self.auctions_wait_until = self.auctions_wait_until.map(|it| it.min(until));
            }
            Amendment::Keep(symbol) => _ = self.quotas.delisted.remove(&symbol),
            Amendment::Delist(symbol) => self.delist(symbol),
            Amendment::Leave(firm) => self.end_holder(Holder::Firm(firm)),
            Amendment::Close(range) => {
                self.end_protections(range);
                for id in self.accounts.clone().into_keys().filter(|it| range.contains(*it)) {
                    self.end_holder(Holder::Account(id));
                }
            }
            Amendment::Unwind(fill) => self.unwind(&fill),
            Amendment::CancelAfterBust(account) => {
                self.work.stop = Some(0);
                self.begin_mass_cancel(MassCancel {
                    account: Some(account),
                    ..MassCancel::of_all(CancelReason::Killed)
                });
            }
            Amendment::Asset(asset) if self.funds.asset(asset.id).is_some() => {
                self.change_asset(asset)
            }
            Amendment::Asset(asset) => self.funds.assets.push((asset, 0)),
            Amendment::Reverse(trade, accounts) => self.funds.reverse(&trade, accounts),
            Amendment::Fees(firm, Some(rates)) => _ = self.funds.rates.insert(firm, rates),
            Amendment::Fees(firm, None) => _ = self.funds.rates.remove(&firm),
            Amendment::Range(firm, Some(range)) => _ = self.ranges.insert(firm, range),
            Amendment::Range(firm, None) => _ = self.ranges.remove(&firm),
            Amendment::Reconcile => {
                self.funds.is_unreconciled = false;
                if core::mem::take(&mut self.recovery.awaits_reconciliation) {
                    self.review_recovery_halts();
                }
            }
            Amendment::RecoveryHalt(cause) => self.begin_recovery_halt(cause),
            Amendment::Open { symbol, by_auction } => self.open_after_recovery(symbol, by_auction),
            Amendment::End
                if self.recovery.awaits_reconciliation && !self.funds.assets.is_empty() =>
            {
                self.review_recovery_halts()
            }
            Amendment::End => {}
        }
    }

    /// Defines or changes a symbol. "A definition may say that it cancels the symbol's orders first
    /// if they cannot stay. That has no budget." So all are cancelled in this record.
    fn redefine(&mut self, definition: &DefineSymbol, cancels: bool) {
        let symbol = definition.symbol;
        let terms = self.defined_terms(definition);
        if cancels && !self.keeps_orders(symbol, &terms) {
            self.work.stop = None;
            self.begin_mass_cancel(MassCancel {
                symbol: Some(symbol),
                ..MassCancel::of_all(CancelReason::Killed)
            });
        }
        _ = self.try_define(definition);
    }

    /// Applies a command of the admin API. A refused one does nothing.
    pub(super) fn operate(&mut self, command: &OperatorCommand) {
        let OperatorCommand { scope, target, action, reserved, .. } = *command;
        let kill = Kill { request_id: 0, target, scope, action: KillAction::Suspend, reserved };
        let now = self.now;
        match (action, scope) {
            (Action::Stop | Action::Start, KillScope::Venue) => {
                self.stopped = action == Action::Stop
            }
            (Action::Stop | Action::Start, KillScope::Session) if target < self.session_slots() => {
                self.sessions.entry(SessionSlot(target)).or_insert(Party::new(now)).stopped =
                    action == Action::Stop;
            }
            (Action::Kill, _) if self.try_kill(&kill).is_ok() => {
                self.cancel_in_scope(&kill, SessionSlot::NONE)
            }
            (Action::Release, _) => {
                _ = self.try_kill(&Kill { action: KillAction::Reinstate, ..kill })
            }
            (Action::MassCancel, KillScope::Session) if target >= self.session_slots() => {}
            (Action::MassCancel, KillScope::Symbol)
                if !self.symbols.contains_key(&SymbolId(target)) => {}
            (Action::MassCancel, _) => self.cancel_in_scope(&kill, SessionSlot::NONE),
            (Action::SetLimits, KillScope::Account) => {
                _ = self.try_risk(&risk_of(command, RiskScope::Account))
            }
            (Action::SetLimits, KillScope::Session) => {
                _ = self.try_risk(&risk_of(command, RiskScope::Session))
            }
            _ => {}
        }
    }

    pub(super) fn track_firm(&mut self, firm: FirmId) {
        self.firms.entry(firm).or_insert(Party { since: self.matches, ..Party::new(self.now) });
    }

    fn control_firm(&mut self, command: &OperatorCommand) {
        let firm = FirmId(command.target);
        let now = self.now;
        let limits = Limits::asked(&risk_of(command, RiskScope::Account));
        let begins = match command.action {
            Action::Stop | Action::Kill => true,
            Action::SetLimits => limits != Limits::default(),
            Action::Start | Action::Release | Action::MassCancel => false,
        };
        if begins {
            self.track_firm(firm);
        }
        if let Some(party) = self.firms.get_mut(&firm) {
            match command.action {
                Action::Stop | Action::Start => party.stopped = command.action == Action::Stop,
                Action::Kill | Action::Release => party.killed = command.action == Action::Kill,
                Action::SetLimits => party.limit(limits, now),
                Action::MassCancel => {}
            }
        }
        if command.action == Action::SetLimits {
            self.forget_recent(Sender::Firm(firm));
        }
        if matches!(command.action, Action::Kill | Action::MassCancel) {
            self.begin_mass_cancel(MassCancel {
                firm: Some(firm),
                ..MassCancel::of_all(CancelReason::Killed)
            });
        }
    }

    /// "A bust takes the trade out of the positions that counted it."
    fn unwind(&mut self, fill: &BustedFill) {
        let qty = match self.symbols.get(&fill.symbol).map(|it| it.guards.rescaled) {
            Some([after, new, old @ (1..)]) if fill.trade.0 <= after => {
                (i128::from(fill.qty.0) * i128::from(new) / i128::from(old)).min(u64::MAX.into())
            }
            _ => fill.qty.0.into(),
        };
        for holder in [Holder::Account(fill.account), Holder::Firm(fill.firm)] {
            let has_counted = self.party(holder).is_some_and(|party| party.since < fill.trade.0)
                && self.quotas.since.get(&(holder, fill.symbol)) < Some(&fill.trade.0);
            if let Some(net) =
                self.positions.get_mut(&(holder, fill.symbol)).filter(|_| has_counted)
            {
                *net += qty * if fill.side == Side::Buy { -1 } else { 1 };
            }
        }
    }
}

fn check_limits(command: &OperatorCommand) -> Result<(), No> {
    let limits = &command.limits;
    let are_sound = (limits.rate_per_s == 0 || limits.rate_burst > 0) && limits.collar >= Price(0);
    ensure(command.action != Action::SetLimits || are_sound, No::ValueIncorrect)
}

fn risk_of(command: &OperatorCommand, scope: RiskScope) -> SetRisk {
    let limits = command.limits;
    let target = command.target;
    let gavel_types::RiskLimits { qty_max, notional_max, position_max, collar, .. } = limits;
    let gavel_types::RiskLimits { orders_max, rate_per_s, rate_burst, duplicate_ms, .. } = limits;
    SetRisk {
        request_id: 0,
        qty_max,
        notional_max,
        position_max,
        collar,
        orders_max,
        rate_per_s,
        rate_burst,
        duplicate_ms,
        target,
        scope,
        reserved: [0; 3],
    }
}
