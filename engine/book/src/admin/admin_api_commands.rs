//! Commands of the admin API, and the read-only views that it shows.
//!
//! Inputs -> outputs: [`OperatorCommand`] -> Canceled reports and a [`Receipt`].
//! Invariants: a refused command changes nothing; stopping order entry and kill switches are
//! independent; the receipt is not part of the saved state, and no rule reads it.
//! Not here: kill switches and limits themselves (symbol_and_risk_commands.rs), cancelling
//! (scheduler/mass_cancel.rs).

use crate::Holder;
use crate::book::{Book, Step};
use crate::instrument::halt_and_auction_causes::throw;
use crate::instrument::symbol_book::Bands;
use crate::reports::Emit;
use crate::risk::Party;
use crate::tables::book_and_ladder_ids::{BookIndex, resting};
use gavel_contract::Outbox;
use gavel_types::{
    Account, AuctionRules, DefineSymbol, Feature, FirmId, Kill, KillAction, KillScope,
    OperatorAction, OperatorCommand, Price, Product, Qty, Ranges, RiskLimits, RiskScope,
    SessionSlot, SetBands, SetPhase, SetRisk, Side, Stamp, SteeringResult, SymbolId, TradingPhase,
};

/// The outcome of an operator's command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Receipt {
    /// The request id of the command.
    pub request_id: u64,
    /// The stamp of the command's log record.
    pub stamp: Stamp,
    /// `Done`, or the reason for the refusal.
    pub result: SteeringResult,
    /// The number of orders that the command cancelled.
    pub cancelled: u32,
}

/// The risk controls of the venue, an account or a session.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Controls {
    /// The risk limits; the venue has none.
    pub limits: RiskLimits,
    /// True if the kill switch is active.
    pub is_killed: bool,
    /// True if order entry is stopped.
    pub is_stopped: bool,
}

/// A position as the risk checks count it: from the holder's first limit or kill switch on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CountedPosition {
    pub holder: Holder,
    pub symbol: SymbolId,
    /// Bought less sold.
    pub net: i128,
    /// The open quantity of live orders: buys, then sells.
    pub open: [u64; 2],
}

/// A symbol's status and counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SymbolSummary {
    pub symbol: SymbolId,
    pub phase: TradingPhase,
    /// True if the symbol's kill switch is active.
    pub is_killed: bool,
    /// The number of live orders.
    pub orders: u32,
    /// The number of price levels on both sides.
    pub levels: u32,
    /// True if it trades continuously, but its ranges have no price in common and start no auction.
    pub allows_no_price: bool,
}

/// A symbol's settings, as the commands that would set them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SymbolSettings {
    pub definition: DefineSymbol,
    pub product: Product,
    pub phase: SetPhase,
    pub bands: SetBands,
    pub ranges: Ranges,
    pub auction_rules: AuctionRules,
    /// In a call that ends by itself, the phase that follows it.
    pub after_call: Option<TradingPhase>,
    /// True if an uncross could trade, or end an auction order.
    pub has_auction: bool,
}

impl Book {
    #[cold]
    pub(crate) fn operate(
        &mut self,
        command: &OperatorCommand,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let OperatorCommand { request_id, target, scope, action, reserved, .. } = *command;
        let kill = Kill { request_id, target, scope, action: KillAction::Suspend, reserved };
        let outcome = match action {
            OperatorAction::Stop | OperatorAction::Start => self.set_stopped(command, emit.stamp()),
            OperatorAction::Kill => self.switch(&kill, emit.stamp()),
            OperatorAction::Release => {
                self.switch(&Kill { action: KillAction::Reinstate, ..kill }, emit.stamp())
            }
            OperatorAction::MassCancel => self.check_target(command),
            OperatorAction::SetLimits => as_set_risk(command).and_then(|risk| self.limit(&risk)),
        };
        let result = outcome.err().unwrap_or(SteeringResult::Done);
        self.admin.receipt =
            Some(Receipt { request_id, stamp: emit.stamp(), result, cancelled: 0 });
        self.admin.receipt_waits = None;
        if outcome.is_ok() && matches!(action, OperatorAction::Kill | OperatorAction::MassCancel) {
            self.recount();
            let step = self.begin_kill(&kill, SessionSlot::NONE);
            self.admin.receipt_waits = self.scheduler.mass_cancels().back().map(|mass| mass.serial);
            return step;
        }
        Step::Done
    }

    /// Completes the receipt if the mass cancel with this number was that of its command.
    pub(crate) fn count_cancelled(&mut self, serial: u64, cancelled: u32) {
        if self.admin.receipt_waits.take_if(|waits| *waits == serial).is_some() {
            self.admin.receipt.iter_mut().for_each(|receipt| receipt.cancelled = cancelled);
        }
    }

    /// The number of session slots that a command can name. The reserved ones count, because any
    /// session may get such a slot once it is free again.
    pub(crate) fn session_slots(&self) -> u32 {
        if !self.has(Feature::EmergencyControls) {
            return self.regime.limits.sessions_max;
        }
        self.regime.places().min(self.made_for.sessions_max)
    }

    pub(crate) fn check_target(&self, command: &OperatorCommand) -> Result<(), SteeringResult> {
        match command.scope {
            KillScope::Session if command.target >= self.session_slots() => {
                Err(SteeringResult::UnknownSession)
            }
            KillScope::Symbol if self.book_of(SymbolId(command.target)).is_none() => {
                Err(SteeringResult::UnknownSymbol)
            }
            _ => Ok(()),
        }
    }

    fn set_stopped(
        &mut self,
        command: &OperatorCommand,
        stamp: Stamp,
    ) -> Result<(), SteeringResult> {
        self.check_target(command)?;
        let is_on = command.action == OperatorAction::Stop;
        match command.scope {
            KillScope::Venue => {
                throw(&mut self.risk.is_venue_stopped, is_on, &mut self.interruptions.halt, stamp);
            }
            KillScope::Session => self.risk.sessions[command.target as usize].is_stopped = is_on,
            KillScope::Account | KillScope::Symbol => return Err(SteeringResult::ValueIncorrect),
        }
        self.risk.is_armed = true;
        Ok(())
    }

    /// The outcome of the last operator's command; `None` until all its steps are done.
    #[must_use]
    pub fn receipt(&self) -> Option<Receipt> {
        let is_done = self.admin.receipt_waits.is_none() && !self.risk.is_recounting();
        self.admin.receipt.filter(|_| is_done && self.is_between_records())
    }

    /// True while the live orders of newly tracked accounts or firms are being counted.
    #[must_use]
    pub fn is_recounting(&self) -> bool {
        self.risk.is_recounting()
    }

    /// The controls of the whole venue.
    #[must_use]
    pub fn venue_controls(&self) -> Controls {
        let is_killed = self.risk.is_venue_killed;
        let is_stopped = self.risk.is_venue_stopped;
        Controls { limits: RiskLimits::default(), is_killed, is_stopped }
    }

    /// The controls of one session.
    #[must_use]
    pub fn session_controls(&self, session: SessionSlot) -> Controls {
        self.risk.sessions.get(session.0 as usize).map(controls).unwrap_or_default()
    }

    /// The n-th account that ever had limits or a kill switch.
    #[must_use]
    pub fn account_controls(&self, nth: usize) -> Option<(Account, Controls)> {
        self.risk.accounts.get(nth).map(|(account, party)| (*account, controls(party)))
    }

    /// The `nth` for which [`Self::account_controls`] gives this account.
    #[must_use]
    pub fn account_rank(&self, account: Account) -> Option<usize> {
        self.risk.account(account).map(|it| it.index())
    }

    /// A firm's controls, and its live orders if they are counted.
    #[must_use]
    pub fn firm_controls(&self, firm: FirmId) -> (Controls, Option<u32>) {
        let firm = self.risk.firms.firm(firm);
        (controls(&firm.party), firm.is_tracked.then_some(firm.party.live))
    }

    /// The positions that the risk checks count.
    pub fn counted_positions(&self) -> impl Iterator<Item = CountedPosition> + '_ {
        self.risk.positions.list().iter().map(|position| {
            let account = || Holder::Account(self.risk.accounts[position.account.index()].0);
            CountedPosition {
                holder: position.account.firm().map_or_else(account, Holder::Firm),
                symbol: self.books[position.book.index()].rules.symbol,
                net: position.net,
                open: position.open,
            }
        })
    }

    /// The price of a symbol's last trade of the day, if there is one.
    #[must_use]
    pub fn last_price(&self, symbol: SymbolId) -> Option<Price> {
        Some(self.books[self.book_of(symbol)?.index()].last).filter(|price| *price != Price::NULL)
    }

    /// True if a symbol is halted, or in a call that ends by itself.
    #[must_use]
    pub fn is_interrupted(&self, symbol: SymbolId) -> bool {
        let Some(place) = self.book_of(symbol) else { return false };
        if self.recovery.of(place).is_on {
            return self.intended_phase(place) == TradingPhase::Halt;
        }
        let book = &self.books[place.index()];
        book.phase == TradingPhase::Halt || book.guards.call_ends.0 != 0
    }

    /// The phase of the auction trades that the last record has made in a symbol.
    #[must_use]
    pub fn uncrossed_in(&self, symbol: SymbolId) -> Option<TradingPhase> {
        Some(self.books[self.book_of(symbol)?.index()].uncrossed_in)
    }

    /// The settings of a symbol, if it is defined.
    #[must_use]
    pub fn symbol_settings(&self, symbol: SymbolId) -> Option<SymbolSettings> {
        let place = self.book_of(symbol)?;
        let book = &self.books[place.index()];
        let rules = &book.rules;
        let Bands { low, high, dynamic, action } = book.bands;
        let request_id = 0;
        let reserved = [0; 3];
        let definition = rules.definition();
        let product = rules.product();
        let reference = book.reference;
        let phase = self.intended_phase(place);
        let phase = SetPhase { request_id, reference, symbol, phase, reserved };
        let bands = SetBands { request_id, low, high, dynamic, symbol, action, reserved };
        let ranges = book.guards.ranges;
        let after_call = book.guards.after_call();
        let auction_rules = book.guards.auction_rules;
        Some(SymbolSettings {
            definition,
            product,
            phase,
            bands,
            ranges,
            auction_rules,
            after_call,
            has_auction: self.has_auction(place),
        })
    }

    /// The `nth` for which [`Self::symbol_summary`] gives this symbol.
    #[must_use]
    pub fn symbol_rank(&self, symbol: SymbolId) -> Option<usize> {
        self.book_of(symbol).map(|it| it.index())
    }

    /// The n-th symbol, in the order of definition.
    #[must_use]
    pub fn symbol_summary(&self, nth: usize) -> Option<SymbolSummary> {
        let book = self.books.get(nth)?;
        let levels = |side| book.ladders[resting(side).index()].len();
        let (low, high) = book.ranges();
        let allows_no_price =
            book.phase == TradingPhase::Continuous && low > high && !book.guards.ranges.interrupts;
        Some(SymbolSummary {
            allows_no_price,
            symbol: book.rules.symbol,
            phase: self.intended_phase(BookIndex(nth as u32)),
            is_killed: book.is_killed,
            orders: book.live,
            levels: levels(Side::Buy) + levels(Side::Sell),
        })
    }
}

fn controls(party: &Party) -> Controls {
    let own = &party.limits;
    let limits = RiskLimits {
        qty_max: Qty(own.qty_max),
        notional_max: own.notional_max,
        position_max: Qty(own.position_max),
        collar: Price(own.collar),
        orders_max: own.orders_max,
        rate_per_s: own.rate_per_s,
        rate_burst: own.rate_burst,
        duplicate_ms: own.duplicate_ms,
    };
    Controls { limits, is_killed: party.is_killed, is_stopped: party.is_stopped }
}

pub(crate) fn as_set_risk(command: &OperatorCommand) -> Result<SetRisk, SteeringResult> {
    let scope = match command.scope {
        KillScope::Account => RiskScope::Account,
        KillScope::Session => RiskScope::Session,
        KillScope::Venue | KillScope::Symbol => return Err(SteeringResult::ValueIncorrect),
    };
    let limits = &command.limits;
    Ok(SetRisk {
        request_id: command.request_id,
        qty_max: limits.qty_max,
        notional_max: limits.notional_max,
        position_max: limits.position_max,
        collar: limits.collar,
        orders_max: limits.orders_max,
        rate_per_s: limits.rate_per_s,
        rate_burst: limits.rate_burst,
        duplicate_ms: limits.duplicate_ms,
        target: command.target,
        scope,
        reserved: [0; 3],
    })
}
