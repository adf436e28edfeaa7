//! Amendments: the parts of an operator's change of the venue.
//!
//! Inputs -> outputs: an [`Amendment`] -> whether it would be refused; reports on affected orders.
//! Invariants: an amendment does what the administrative command of the same name does, without a
//! SteeringReport.
//! Not here: the order of amendments, and making them all or nothing (the session layer).

use crate::admin::admin_api_commands::as_set_risk;
use crate::admin::symbol_and_risk_commands::are_bands;
use crate::auction::phase_change::Change;
use crate::book::{Book, Step};
use crate::reports::Emit;
use crate::risk::firms::is_firm;
use crate::risk::{AccountIndex, Limits};
use crate::scheduler::mass_cancel::MassCancel;
use gavel_contract::{Additions, Amendment, Outbox};
use gavel_types::limits::{ACCOUNT_SWITCHES_MAX, firm_accounts_max};
use gavel_types::{
    Account, AccountRange, DefineSymbol, Feature, FirmId, KillScope, OperatorAction,
    OperatorCommand, Price, ScopedLimits, SessionSlot, SteeringResult as No, SymbolId,
};

fn need(holds: bool, why: No) -> Result<(), No> {
    if holds { Ok(()) } else { Err(why) }
}

fn valid(holds: bool) -> Result<(), No> {
    need(holds, No::ValueIncorrect)
}

impl Book {
    pub(crate) fn vet(&self, amendment: &Amendment, additions: &mut Additions) -> Result<(), No> {
        let defined = additions.defined;
        let known = |symbol| {
            need(self.book_of(symbol).is_some() || defined == Some(symbol), No::UnknownSymbol)
        };
        let is_spare = |symbol| defined != Some(symbol) && self.is_spare(symbol);
        let is_new_signed = additions.is_signed;
        let is_signed = |it| if defined == Some(it) { is_new_signed } else { self.is_signed(it) };
        match amendment {
            Amendment::Define { definition, cancels } => {
                match self.checked_rules(definition) {
                    Err(No::OrdersLive) if *cancels => {}
                    checked => _ = checked?,
                }
                self.claim_symbol(definition, additions)
            }
            Amendment::Specify { definition, product, cancels } => {
                self.vet_product((definition, product), *cancels, additions)?;
                self.claim_symbol(definition, additions)
            }
            Amendment::Limit(asked) => self.vet_scoped(asked, additions),
            Amendment::Protect(account, limits) => self.vet_protection(*account, limits, additions),
            Amendment::Position(asked) => self.vet_position(asked, additions),
            Amendment::Split(asked) => self.vet_split(asked),
            Amendment::Asset(asset) => self.vet_asset(asset, additions),
            Amendment::Reverse(funds, sides) => self.vet_reversal(funds, *sides, additions),
            Amendment::Fees(..) | Amendment::Range(..) if !self.has(Feature::Ledger) => {
                valid(false)
            }
            Amendment::Fees(firm, fees) => {
                valid(is_firm(*firm) && fees.is_none_or(|it| it.check().is_ok()))
            }
            Amendment::Range(firm, range) => valid(self.risk.firms.takes_range(*firm, *range)),
            Amendment::Reprice(asked) if asked.of == gavel_types::Centre::Given => {
                valid(self.has(Feature::GivenReferences))
            }
            Amendment::PreCancel(..)
            | Amendment::Expire(_)
            | Amendment::Reprice(_)
            | Amendment::Reconcile => valid(self.has(Feature::Ledger)),
            Amendment::Open { symbol, .. } => valid(self.has(Feature::RecoveryHalts))
                .and(need(symbol.is_none_or(|it| self.has_symbol(it)), No::UnknownSymbol)),
            Amendment::Keep(symbol) => {
                need(!is_spare(*symbol) || self.claim_place(additions), No::NoRoom)
            }
            Amendment::Bands(asked, _) => known(asked.symbol)
                .and(need(are_bands(asked, is_signed(asked.symbol)), No::ValueIncorrect)),
            Amendment::Phase(asked) => {
                let is_price = asked.reference >= Price(1) || is_signed(asked.symbol);
                known(asked.symbol).and(need(is_price, No::ValueIncorrect))?;
                let book = self.book_of(asked.symbol);
                need(book.is_none_or(|book| self.takes_change(book, asked.phase)), No::NoRoom)
            }
            Amendment::Transition { symbol, .. }
            | Amendment::Resume(symbol)
            | Amendment::MissedTransition(symbol) => known(*symbol),
            Amendment::AuctionRules(symbol, _) => {
                valid(self.has(Feature::AuctionRules)).and(known(*symbol))
            }
            Amendment::Control(command) if command.scope == KillScope::Symbol => {
                use OperatorAction::{Kill, MassCancel, Release};
                known(SymbolId(command.target))?;
                need(matches!(command.action, Kill | Release | MassCancel), No::ValueIncorrect)
            }
            Amendment::Control(command) => self.check_control(command, additions),
            Amendment::FirmControl(command) => {
                need(is_firm(FirmId(command.target)), No::ValueIncorrect)
                    .and(check_limits(&OperatorCommand { scope: KillScope::Account, ..*command }))
            }
            Amendment::CountAccount(account) => need(*account != Account(0), No::ValueIncorrect),
            Amendment::Firm(firm, _) | Amendment::CountFirm(firm) => valid(is_firm(*firm)),
            Amendment::Own(account, firm) => self.vet_owner(*account, *firm, additions),
            Amendment::Disown(account, firm) => {
                additions.firm_accounts -= i64::from(self.risk.firms.listing(*account) == *firm);
                Ok(())
            }
            Amendment::Leave(_)
            | Amendment::Close(_)
            | Amendment::Delist(_)
            | Amendment::Unwind(_)
            | Amendment::CancelAfterBust(_)
            | Amendment::RecoveryHalt(_)
            | Amendment::DelayAuctions(_)
            | Amendment::ShortenAuctionDelay(_)
            | Amendment::End => Ok(()),
        }
    }

    fn vet_owner(
        &self,
        account: Account,
        firm: FirmId,
        additions: &mut Additions,
    ) -> Result<(), No> {
        need(is_firm(firm) && account != Account(0), No::ValueIncorrect)?;
        additions.firm_accounts += 1;
        let owned = i64::from(self.risk.firms.owned) + additions.firm_accounts;
        need(owned <= firm_accounts_max(self.regime.limits.accounts_max).into(), No::NoRoom)
    }

    /// Notes a definition in `additions`, and reserves a place for its symbol if it needs one.
    fn claim_symbol(&self, asked: &DefineSymbol, additions: &mut Additions) -> Result<(), No> {
        additions.is_signed = asked.price_min < Price(1);
        let has_place = additions.defined.replace(asked.symbol) == Some(asked.symbol)
            || self.has_symbol(asked.symbol) && !self.is_spare(asked.symbol);
        need(has_place || self.claim_place(additions), No::NoRoom)
    }

    /// Checks a command for the venue, a session or an account.
    fn check_control(
        &self,
        command: &OperatorCommand,
        additions: &mut Additions,
    ) -> Result<(), No> {
        self.check_target(command)?;
        check_limits(command)?;
        let spare = match (command.scope, command.action) {
            (KillScope::Account, OperatorAction::Stop | OperatorAction::Start) => {
                return Err(No::ValueIncorrect);
            }
            (KillScope::Account, OperatorAction::Kill) => ACCOUNT_SWITCHES_MAX,
            (KillScope::Account, OperatorAction::Release | OperatorAction::SetLimits) => 0,
            _ => return Ok(()),
        };
        need(command.target != 0, No::ValueIncorrect)?;
        self.claim_account(Account(command.target), spare, additions)
    }

    /// Reserves a place in the table of accounts, unless the account holds one.
    pub(crate) fn claim_account(
        &self,
        account: Account,
        spare: usize,
        additions: &mut Additions,
    ) -> Result<(), No> {
        if self.holds_place(account) {
            return Ok(());
        }
        additions.accounts += 1;
        let accounts = self.accounts_held() + additions.accounts as usize;
        need(accounts <= self.regime.limits.accounts_max as usize + spare, No::NoRoom)
    }

    pub(crate) fn apply_amendment(
        &mut self,
        amendment: &Amendment,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let is_refused = || self.vet(amendment, &mut Additions::default()).is_err();
        match *amendment {
            Amendment::Own(account, firm) if !is_refused() => self.reown(account, firm),
            Amendment::Disown(account, firm)
                if is_firm(firm) && self.risk.firms.listing(account) == firm =>
            {
                self.reown(account, FirmId::NONE)
            }
            Amendment::Firm(firm, stp) if is_firm(firm) => self.risk.firms.set_stp(firm, stp),
            Amendment::FirmControl(command) if !is_refused() => {
                return self.control_firm(&command);
            }
            Amendment::Control(command) => return self.operate(&command, emit),
            Amendment::CountAccount(account) => self.count_account(account),
            Amendment::CountFirm(firm) if is_firm(firm) => _ = self.track_firm(firm),
            Amendment::Keep(symbol) => self.set_delisted(symbol, false),
            Amendment::Delist(symbol) => {
                self.set_delisted(symbol, true);
                self.book_of(symbol).into_iter().for_each(|book| self.end_symbols_positions(book));
            }
            Amendment::Leave(firm) => {
                self.end_partys_positions(AccountIndex::of_firm(firm));
                self.drop_scoped(|it| is_firm(firm) && it.holder.firm == firm);
            }
            Amendment::Limit(asked)
                if !is_refused()
                    && (asked.symbol == ScopedLimits::ALL || self.has_symbol(asked.symbol)) =>
            {
                self.set_scoped(&asked)
            }
            Amendment::Protect(account, limits) if !is_refused() => {
                self.set_venues_protection(account, limits)
            }
            Amendment::Position(asked) if !is_refused() => self.set_position(&asked),
            Amendment::Split(asked) if !is_refused() => return self.split(&asked),
            Amendment::Reprice(asked) if !is_refused() => self.reprice(&asked),
            Amendment::Close(range) => self.close_accounts(range),
            Amendment::Unwind(fill) => self.unwind(&fill),
            Amendment::Reverse(funds, sides) if !is_refused() => self.reverse(&funds, sides),
            Amendment::CancelAfterBust(account) => {
                self.recount();
                self.grant(0);
                return self.begin_mass_cancel(MassCancel::of_account(account));
            }
            Amendment::Asset(asset) if !is_refused() => self.put_asset(asset),
            Amendment::Fees(firm, fees) if !is_refused() => self.funds.set_fees(firm, fees),
            Amendment::Range(firm, range) if !is_refused() => self.set_range(firm, range),
            Amendment::Reconcile => self.reconcile(),
            Amendment::AuctionRules(symbol, rules) if !is_refused() => {
                let book = self.book_of(symbol).expect("the symbol was checked");
                self.books[book.index()].guards.auction_rules = rules;
            }
            Amendment::MissedTransition(symbol) => {
                self.book_of(symbol).into_iter().for_each(|book| self.require_whole_call(book));
            }
            Amendment::DelayAuctions(until) => {
                self.auctions.wait_until = self.auctions.wait_until.max(until);
            }
            Amendment::ShortenAuctionDelay(until) => {
                self.auctions.wait_until = self.auctions.wait_until.min(until);
            }
            Amendment::RecoveryHalt(cause) => self.begin_recovery_halt(cause),
            Amendment::Open { symbol, by_auction } if !is_refused() => {
                let book = symbol.and_then(|it| self.book_of(it));
                let frozen = book.filter(|it| self.recovery.is_frozen(*it));
                self.open_after_recovery(book, by_auction);
                // Cancels and kill switches have passed over a frozen symbol's orders.
                if let Some(book) = frozen {
                    return self.begin_mass_cancel(MassCancel::of_symbol(book));
                }
            }
            Amendment::End => {
                self.halt_newly_funded();
                self.recount();
                self.scheduler.watch();
            }
            Amendment::Define { .. }
            | Amendment::Specify { .. }
            | Amendment::PreCancel(..)
            | Amendment::Expire(_)
            | Amendment::Bands(..)
            | Amendment::Phase(_)
            | Amendment::Resume(_)
            | Amendment::Transition { .. } => return self.amend_symbol(amendment, emit),
            _ => {}
        }
        Step::Done
    }

    /// Applies an amendment that may trade or end a symbol's orders.
    fn amend_symbol(&mut self, amendment: &Amendment, emit: &mut Emit<'_, impl Outbox>) -> Step {
        let none = SessionSlot::NONE;
        self.recount();
        match amendment {
            Amendment::Define { definition, cancels: true } => self.redefine(definition, emit),
            Amendment::Define { definition, .. } => self.define_symbol(none, definition, emit),
            Amendment::Specify { definition, product, .. } => {
                self.specify(definition, product, emit)
            }
            Amendment::PreCancel(definition, product) => self.pre_cancel(definition, product),
            Amendment::Expire(symbol) => {
                // The record that finds a contract expired has work of its own to do.
                self.cut_budget(self.budgets.timer_step);
                self.book_of(*symbol).map_or(Step::Done, |it| self.queue_change(it, Change::EXPIRY))
            }
            Amendment::Bands(asked, ranges) => self.set_bands(none, asked, *ranges, emit),
            Amendment::Phase(asked) => self.set_phase((none, false), asked, emit),
            Amendment::Transition { symbol, phase, ends_halt } => {
                self.transition(*symbol, *phase, *ends_halt)
            }
            Amendment::Resume(symbol) => self.resume_trading(*symbol),
            _ => Step::Done,
        }
    }

    /// Starts to count an account's orders and positions, if the table of accounts has room. It
    /// evicts no account, as that would drop positions which the operator's next change may need.
    fn count_account(&mut self, account: Account) {
        if self.risk.accounts.len() < self.regime.limits.accounts_max as usize
            && let Ok(at) = self.track_account(account, 0)
        {
            self.note_controls(at);
            self.risk.is_armed = true;
        }
    }

    fn close_accounts(&mut self, range: AccountRange) {
        let places = match self.risk.account(range.first) {
            _ if range.first != range.last => 0..self.risk.accounts.len() as u32,
            one => one.map_or(0..0, |it| it.0..it.0 + 1),
        };
        for of in places.map(AccountIndex) {
            if range.contains(self.risk.accounts[of.index()].0) {
                self.end_partys_positions(of);
            }
        }
        self.protections.close(range);
        self.drop_scoped(|it| it.holder.firm == FirmId::NONE && range.contains(it.holder.account));
    }

    fn reown(&mut self, account: Account, firm: FirmId) {
        let former = self.risk.firms.of(account);
        self.note_disowned(account, former);
        match firm {
            FirmId::NONE => self.risk.firms.disown(account),
            _ => self.risk.firms.own(account, firm),
        }
        let both = [former, self.risk.firms.of(account)];
        if let Some(at) = self.risk.account(account) {
            self.quotas.reown(at, both);
        }
        for firm in both {
            if self.risk.firms.firm(firm).is_tracked {
                self.recount_for(account, AccountIndex::of_firm(firm));
            }
        }
    }

    fn set_range(&mut self, firm: FirmId, range: Option<AccountRange>) {
        let firms = &mut self.risk.firms;
        for (at, &(account, _)) in (0..).zip(&self.risk.accounts) {
            let former = firms.of(account);
            if firms.listing(account) == FirmId::NONE && [FirmId::NONE, firm].contains(&former) {
                let owner = range.filter(|it| it.contains(account)).map_or(FirmId::NONE, |_| firm);
                self.quotas.reown(AccountIndex(at), [former, owner]);
            }
        }
        firms.set_range(firm, range);
        if firms.firm(firm).is_tracked {
            self.risk.mark_stale(AccountIndex::of_firm(firm));
        }
    }

    fn control_firm(&mut self, command: &OperatorCommand) -> Step {
        let firm = FirmId(command.target);
        let now = self.now;
        match command.action {
            OperatorAction::Stop => self.track_firm(firm).is_stopped = true,
            OperatorAction::Kill => self.track_firm(firm).is_killed = true,
            OperatorAction::Start => self.risk.firms.firm_mut(firm).party.is_stopped = false,
            OperatorAction::Release => self.risk.firms.firm_mut(firm).party.is_killed = false,
            OperatorAction::SetLimits => {
                let asked = as_set_risk(&OperatorCommand { scope: KillScope::Account, ..*command });
                let limits = Limits::of(&asked.expect("an account can have limits"));
                // Empty limits are no reason to start counting a firm's orders and positions.
                if limits != Limits::default() || self.risk.firms.firm(firm).is_tracked {
                    let newest = self.risk.recent.newest;
                    self.track_firm(firm).limit(limits, now, newest);
                }
            }
            OperatorAction::MassCancel => {}
        }
        if !matches!(command.action, OperatorAction::Kill | OperatorAction::MassCancel) {
            return Step::Done;
        }
        self.recount();
        self.begin_mass_cancel(MassCancel::of_firm(firm))
    }
}

/// Checks the limits of a SetLimits; every other command passes.
fn check_limits(command: &OperatorCommand) -> Result<(), No> {
    match command.action {
        OperatorAction::SetLimits => {
            crate::admin::symbol_and_risk_commands::check_risk(&as_set_risk(command)?)
        }
        _ => Ok(()),
    }
}
