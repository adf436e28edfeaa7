//! Counts the orders that a dry run's phase, stop or mass cancel concerns.
//!
//! Limits: such a dry run takes the lane of the emergency controls, so it waits [`PREVIEW_WAIT`] at
//! most.

use crate::admin::service::Service;
use gavel_api::Problem;
use gavel_api::model::Scope;
use gavel_book::SymbolSettings;
use gavel_contract::VenueMachine;
use gavel_types::{Account, Feature, SymbolId, TradingPhase};
use std::time::Duration;

const PREVIEW_WAIT: Duration = Duration::from_secs(2);

pub(super) const UNCOUNTED: &str =
    " The shadow is behind, so the orders concerned are not counted.";

impl Service {
    /// The live orders of an account or a firm; `None` if the shadow does not answer.
    pub(super) fn orders_of(&self, scope: &Scope) -> Option<u64> {
        let (account, firm) = match scope {
            Scope::Member { target } => (Some(Account(target.get())), None),
            Scope::Firm { target } => (None, self.reference_handle.firm_id(target).ok()),
            _ => return None,
        };
        let counted = self.reference_handle.ask_within(PREVIEW_WAIT, move |machine, _| {
            let book = machine.machine();
            let is_own = |it: &Account| account == Some(*it) || firm == Some(book.firm_of(*it));
            book.accounts_of_orders().filter(is_own).count() as u64
        });
        counted.ok()
    }

    /// A sentence with the number of a symbol's live orders. It needs no shadow.
    pub(super) fn resting_in(&self, symbol: SymbolId) -> Result<String, Problem> {
        let venue = self.examiner.venue()?;
        let orders = venue.symbols.iter().find(|it| it.id == symbol.0).map_or(0, |it| it.orders);
        Ok(format!(" Resting orders: {orders}."))
    }

    /// Sentences with the numbers of orders that an operator's change of phase trades or ends.
    pub(super) fn preview_phase(
        &self,
        now: &SymbolSettings,
        to: TradingPhase,
    ) -> Result<String, Problem> {
        use TradingPhase::{Closed, Continuous, Halt};
        let symbol = now.definition.symbol;
        let from = now.phase.phase;
        let ends_call =
            to == Closed || to == Halt && !self.reference_handle.has(Feature::SafePhaseChanges);
        let trades = to == Continuous && from != to || from.is_collecting() && ends_call;
        let ends_day = to == Closed || to == Halt && now.after_call == Some(Closed);
        let counted = self.reference_handle.ask_within(PREVIEW_WAIT, move |machine, _| {
            let crossed = if trades { machine.machine().orders_in_uncross(symbol) } else { 0 };
            let ended = if ends_day { machine.machine().orders_of_day(symbol) } else { 0 };
            let called = if to == Halt { 0 } else { machine.machine().orders_of_call(symbol, to) };
            let called = format!(" Auction orders that end: {called}.");
            format!(" In an uncross: {crossed}. Day orders that end: {ended}.{called}")
        });
        Ok(self.resting_in(symbol)? + counted.as_deref().unwrap_or(UNCOUNTED))
    }
}
