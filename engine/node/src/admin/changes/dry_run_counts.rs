//! Counts the orders that a phase, a stop or a mass cancel concerns, mostly for its dry run.
//!
//! Limits: such a dry run takes the lane of the emergency controls, so it waits [`PREVIEW_WAIT`] at
//! most.

use crate::admin::service::Service;
use crate::observe::table_rows::Selection;
use crate::venue::commit_change::refusal;
use crate::venue::shadow_queries::STOP_WAIT;
use gavel_api::Problem;
use gavel_api::model::Scope;
use gavel_book::SymbolSettings;
use gavel_contract::VenueMachine;
use gavel_session::reference_data::Draft;
use gavel_types::{Account, Price, SetPhase, SymbolId, TradingPhase};
use gavel_venue::PhaseEffects;
use std::time::Duration;

const PREVIEW_WAIT: Duration = Duration::from_secs(2);

pub(super) const UNCOUNTED: &str =
    " The shadow is behind, so the orders concerned are not counted.";

impl Service {
    /// The live orders of an account or a firm; `None` if the shadow does not answer.
    pub(super) fn orders_of(&self, scope: &Scope) -> Option<u64> {
        let (account, firm) = match scope {
            Scope::Member { target } => (Some(Account(target.get())), None),
            Scope::Firm { target } => (None, self.reader.firm_id(target).ok()),
            _ => return None,
        };
        let counted = self.reader.committed_within(PREVIEW_WAIT, move |machine, _| {
            let book = machine.machine();
            let is_own = |it: &Account| account == Some(*it) || firm == Some(book.firm_of(*it));
            book.accounts_of_orders().filter(is_own).count() as u64
        });
        counted.ok()
    }

    /// A sentence with the number of a symbol's live orders. It needs no shadow.
    pub(super) fn resting_in(&self, symbol: SymbolId) -> Result<String, Problem> {
        let venue = self.examiner.look_up(Selection::Symbol(symbol))?;
        let orders = venue.symbols.iter().find(|it| it.id == symbol.0).map_or(0, |it| it.orders);
        Ok(format!(" Resting orders: {orders}."))
    }

    /// Sentences with the numbers of orders that an operator's change of phase trades or ends.
    pub(super) fn preview_phase(
        &self,
        asked: &SetPhase,
        is_change: bool,
    ) -> Result<String, Problem> {
        let effects = if is_change {
            self.phase_effects(asked, PREVIEW_WAIT)
        } else {
            Some(PhaseEffects::default())
        };
        let counted = effects.map_or_else(|| UNCOUNTED.into(), |it| format!(" {it}"));
        Ok(self.resting_in(asked.symbol)? + &counted)
    }

    /// A sentence about the orders that a change of phase is about to end without their auction;
    /// empty if there are none. A halt never waits for this count.
    pub(super) fn lost_auction_orders(&self, now: &SymbolSettings, asked: &SetPhase) -> String {
        let from = now.phase.phase;
        let may_lose = match asked.phase {
            TradingPhase::Halt => false,
            TradingPhase::ClosingAuction => true,
            TradingPhase::Continuous if gavel_venue::cancels_beyond_ranges(now) => true,
            to => from == TradingPhase::Halt || from.is_collecting() && to.is_collecting(),
        };
        if !may_lose {
            return String::new();
        }
        self.phase_effects(asked, STOP_WAIT).map_or_else(|| UNCOUNTED.into(), |it| it.loss())
    }

    /// `None` if the shadow does not answer within `wait`.
    fn phase_effects(&self, asked: &SetPhase, wait: Duration) -> Option<PhaseEffects> {
        let SetPhase { symbol, phase, reference, .. } = *asked;
        let counted = self.reader.committed_within(wait, move |machine, _| {
            PhaseEffects::of(
                machine.machine(),
                symbol,
                phase,
                Some(reference).filter(|it| *it != Price::NULL),
            )
        });
        counted.ok()
    }

    /// Fails if the machine would refuse a draft now. It passes if the shadow is behind.
    pub(super) fn preview_refusal(&self, draft: &Draft) -> Result<(), Problem> {
        let steps = draft.steps().to_vec();
        let checked =
            self.reader.committed_within(STOP_WAIT, move |machine, _| machine.check_change(&steps));
        checked.unwrap_or(Ok(())).map_err(|why| refusal(why, &self.reader.cached_venue()))
    }
}
