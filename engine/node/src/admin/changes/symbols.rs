//! An instrument's trading phase and price bands. Both are planned from the executor's row of that
//! instrument, so that a halt waits neither for the shadow nor for a copy of the whole venue.
//!
//! Invariants: a setting that a request leaves out keeps its committed value. Success is reported
//! only once the committed settings show the change.
//! Not here: what a request means (gavel-venue).

use crate::admin::service::Service;
use crate::observe::api_conversions::{definition, price};
use crate::observe::executor_queries::Query;
use crate::venue::commit_change::{UNFINISHED, not_listed, refusal};
use gavel_admin::Caller;
use gavel_api::Problem;
use gavel_api::model::{self, Applied, Bands, Consistency, Listing, Note, Phase, PhaseChange};
use gavel_book::SymbolSettings;
use gavel_contract::Clock;
use gavel_session::symbol_move::MoveState;
use gavel_types::{Price, Product};
use gavel_venue::{
    PhasePlan, SymbolPlan, VenueState, past_split, quantity, shown_product, snake_case,
};

impl Service {
    pub(in crate::admin) fn read_symbol(
        &self,
        name: &str,
        how: Consistency,
    ) -> Result<model::SymbolSettings, Problem> {
        self.reader.catch_up(how)?;
        let symbol = self.reader.symbol_id(name)?;
        let found = self.reader.executed(Query::Symbol(symbol), how)?.symbol;
        Ok(self.document(&found.ok_or_else(|| VenueState::unknown_symbol(name))?.0))
    }

    pub(in crate::admin) fn set_phase(
        &self,
        name: &str,
        new: &PhaseChange,
        caller: &Caller,
        dry_run: bool,
    ) -> Result<Applied, Problem> {
        let before = self.settings_to_change(name)?;
        let symbol = before.definition.symbol;
        let venue = self.reader.cached_venue();
        let PhasePlan { symbol: plan, command, mut remark } =
            gavel_venue::plan_phase(&venue, before, new, self.clock.now().utc)?;
        match (venue.listing(symbol), new.phase) {
            (Listing::Listed, _) | (_, Phase::Closed) | (Listing::Suspended, Phase::Halt) => {}
            _ => return Err(Problem::conflict("not_listed", not_listed(&venue.label(symbol)))),
        }
        if dry_run {
            remark += &self.preview_phase(&command, plan.is_change)?;
        } else if plan.is_change {
            remark += &self.lost_auction_orders(&before, &command);
        }
        let is_in_force = |now: &SymbolSettings| {
            // The first trades may have begun a volatility auction, and a cancel may have made the
            // call of a crossed book needless.
            let needs_no_call = new.phase == Phase::Scheduled
                && now.phase.phase == gavel_types::TradingPhase::Continuous;
            now.phase.phase == command.phase
                || now.after_call == Some(command.phase)
                || needs_no_call
        };
        let applied = self.change_symbol(&plan, is_in_force, caller, dry_run)?;
        Ok(Applied { summary: applied.summary + &remark, ..applied })
    }

    pub(in crate::admin) fn set_bands(
        &self,
        name: &str,
        new: &Bands,
        caller: &Caller,
        dry_run: bool,
    ) -> Result<Applied, Problem> {
        let before = self.settings_to_change(name)?;
        let plan = gavel_venue::plan_bands(before, new)?;
        let SymbolSettings { bands, ranges, auction_rules, .. } = plan.after;
        // The executor counts the orders, so that bands can be set while the shadow is behind.
        let orders_beyond = if (bands, ranges) == (before.bands, before.ranges) {
            0
        } else {
            let query = Query::Bands(bands, ranges, before.phase.phase);
            self.reader.executed(query, Consistency::Stale)?.beyond_bands
        };
        let effect = gavel_venue::effect_of_bands(new, orders_beyond)?;
        let is_in_force = |now: &SymbolSettings| {
            (now.bands, now.ranges, now.auction_rules) == (bands, ranges, auction_rules)
        };
        let mut applied = self.change_symbol(&plan, is_in_force, caller, dry_run)?;
        if orders_beyond > 0 || dry_run {
            applied.summary += &format!(" {effect}");
        }
        Ok(applied)
    }

    /// The committed settings of a symbol that may be changed here.
    fn settings_to_change(&self, name: &str) -> Result<SymbolSettings, Problem> {
        let symbol = self.reader.symbol_id(name)?;
        self.writer.require_primary()?;
        self.writer.require_supported_rules()?;
        self.reader.catch_up(Consistency::Linearizable)?;
        match self.reader.executed(Query::Symbol(symbol), Consistency::Linearizable)?.symbol {
            None => Err(VenueState::unknown_symbol(name)),
            Some((settings, MoveState::Open)) => Ok(settings),
            Some((_, state)) => {
                let symbol = self.reader.cached_venue().label(symbol);
                let state = snake_case(&state);
                let detail = format!("Instrument {symbol} is {state} by a move between clusters.");
                Err(Problem::conflict("symbol_moved", detail))
            }
        }
    }

    /// Logs the plan, if it changes anything.
    /// `is_in_force` says whether the settings that are read back show the change.
    fn change_symbol(
        &self,
        plan: &SymbolPlan,
        is_in_force: impl FnOnce(&SymbolSettings) -> bool,
        caller: &Caller,
        dry_run: bool,
    ) -> Result<Applied, Problem> {
        let symbol = plan.after.definition.symbol;
        let mut after = plan.after;
        let mut index = None;
        let mut is_finished = true;
        if plan.is_change && dry_run {
            self.preview_refusal(&plan.draft)?;
        } else if plan.is_change {
            let asked = self.document(&after);
            let note = Note {
                changes: vec![serde_json::json!(asked).to_string()],
                ..caller.note(summary(&asked))
            };
            let receipt = self.writer.commit(&plan.draft, None, &note)?;
            receipt.outcome.map_err(|why| refusal(why, &self.reader.cached_venue()))?;
            is_finished = self.writer.finish(receipt).is_some();
            let answer = self.reader.executed(Query::Symbol(symbol), Consistency::Linearizable)?;
            let now = answer.symbol.map(|(settings, _)| settings).filter(is_in_force);
            // If the book has not finished the change yet, the settings need not show it. Answer
            // with the requested settings then.
            after = now.or((!is_finished).then_some(after)).ok_or_else(|| {
                let symbol = self.reader.cached_venue().label(symbol);
                let symbol = gavel_api::shell_word(&symbol);
                Problem::unconfirmed(format!(
                    "The command is logged, but an order or another change came between, and it is \
                     not in force. See `gavel venue instrument show {symbol}`."
                ))
            })?;
            index = Some(answer.index.0);
        }
        let settings = self.document(&after);
        let summary = summary(&settings) + if is_finished { "" } else { UNFINISHED };
        Ok(Applied { index, symbol: Some(settings), ..Applied::new(plan.is_change, summary) })
    }

    pub(super) fn document(&self, settings: &SymbolSettings) -> model::SymbolSettings {
        let SymbolSettings { definition: rules, phase, .. } = settings;
        let mut bands = Bands::from(gavel_venue::shown_bands(settings));
        bands.action.get_or_insert(model::BandAction::Reject);
        let has_product = settings.product != Product::default();
        let venue = self.reader.cached_venue();
        model::SymbolSettings {
            id: rules.symbol.0,
            name: venue.name(rules.symbol).map(String::from),
            phase: snake_case(&phase.phase),
            reference: (phase.reference != Price::NULL).then(|| price(phase.reference)),
            product: has_product.then(|| shown_product(settings).into()),
            definition: definition(rules),
            lot_size: Some(quantity(rules.lot.0, rules.qty_scale)),
            qty_max_decimal: Some(quantity(rules.qty_max.0, rules.qty_scale)),
            bands,
            splits: venue.splits(rules.symbol).iter().map(past_split).collect(),
        }
    }
}

fn summary(model::SymbolSettings { id, name, phase, .. }: &model::SymbolSettings) -> String {
    let symbol = name.clone().unwrap_or_else(|| id.to_string());
    format!("Instrument {symbol} has the requested settings; its phase is {phase}.")
}
