//! A symbol's definition, trading phase and price bands.
//!
//! Invariants: a setting that a request leaves out keeps its committed value. Success is reported
//! only once the committed settings show the change.

use crate::admin::service::Service;
use crate::observe::api_values::{definition, price};
use crate::observe::executor_queries::Query;
use crate::venue::commit_change::{UNFINISHED, not_listed, refusal};
use gavel_admin::Caller;
use gavel_api::Problem;
use gavel_api::model::{
    self, Applied, Bands, Consistency, Definition, Instrument, Listing, Note, Phase, PhaseChange,
};
use gavel_book::SymbolSettings;
use gavel_config::{InvalidField, STP_NAMES, parse_decimal, parse_signed_decimal};
use gavel_session::reference_data::Draft;
use gavel_session::symbol_move::MoveState;
use gavel_types::{
    Command, DefineSymbol, Feature, Price, Product, Qty, SeqNo, SessionSlot, SetPhase,
    SteeringResult, StpInstruction, SymbolId, TickTable, TradingPhase,
};
use gavel_venue::{VenueState, closed, is_signed, quantity, shown_product, snake_case};

/// The largest quantity of one order in a new symbol, unless the request names one.
const QTY_MAX: Qty = Qty(1_000_000_000);

const INVALID_ORDERS: &str = "The symbol has resting orders that the definition does not fit. Cancel them \
                       first, or use `gavel venue instrument change --cancel-orders`.";

impl Service {
    pub(in crate::admin) fn read_symbol(
        &self,
        name: &str,
        how: Consistency,
    ) -> Result<model::SymbolSettings, Problem> {
        self.reference_handle.catch_up(how)?;
        let symbol = self.reference_handle.symbol_id(name)?;
        let found = self.reference_handle.query(Query::Symbol(symbol), how)?.symbol;
        Ok(self.document(&found.ok_or_else(|| VenueState::unknown_symbol(name))?.0))
    }

    pub(in crate::admin) fn define_symbol(
        &self,
        name: &str,
        new: &Definition,
        caller: &Caller,
        dry_run: bool,
    ) -> Result<Applied, Problem> {
        let symbol = self.reference_handle.symbol_id(name).map_err(|mut unknown| {
            if unknown.status == 404 {
                unknown.detail +=
                    " To add one, give it a number, or use `gavel venue instrument add`.";
            }
            unknown
        })?;
        let before = self.settings_to_change(symbol)?;
        let base = before.map_or_else(|| new_symbol(symbol, new), Ok)?;
        let definition = overlay(base.definition, new)?;
        let was_signed = before.is_some_and(|it| is_signed(&it.definition));
        let named = [new.price_min.is_some() && !was_signed, new.price_max.is_some()];
        gavel_venue::check_definition(&definition, named).map_err(Problem::invalid)?;
        let invalid =
            |InvalidField { key, what, fix }| Problem::invalid(format!("{key} {what}. {fix}."));
        let mut product = base.product;
        let least = quantity(product.contract.qty_min.0, base.definition.qty_scale);
        product.contract.qty_min.0 =
            gavel_venue::parse_quantity("qty_min", &least, definition.qty_scale)
                .map_err(invalid)?;
        if definition.tick != base.definition.tick {
            product.ticks = TickTable::default();
        }
        gavel_venue::check_funding(&definition, &product.contract).map_err(invalid)?;
        let draft = self.draft_definition(definition, product)?;
        self.change_symbol(
            (before, SymbolSettings { definition, product, ..base }),
            (|slot, seq| Command::define_symbol(slot, seq, &definition), &draft),
            |now| now.definition == definition,
            caller,
            dry_run,
        )
    }

    /// Drafts a definition that cancels no order.
    fn draft_definition(
        &self,
        definition: DefineSymbol,
        product: Product,
    ) -> Result<Draft, Problem> {
        let result =
            self.reference_handle.query(Query::Define(definition), Consistency::Stale)?.definition;
        let mut draft = Draft::default();
        if !self.reference_handle.has(Feature::Products) {
            draft.define(&definition, false);
            return check(result).map(|()| draft);
        }
        draft.specify(&definition, &product, false);
        if result != SteeringResult::OrdersLive {
            return check(result).map(|()| draft);
        }
        match self
            .reference_handle
            .ask(move |it| it.machine().invalid_orders(&definition, &product))?
        {
            0 => Ok(draft),
            count => {
                Err(Problem::conflict("orders_live", format!("{INVALID_ORDERS} They are {count}.")))
            }
        }
    }

    pub(in crate::admin) fn set_phase(
        &self,
        name: &str,
        new: &PhaseChange,
        caller: &Caller,
        dry_run: bool,
    ) -> Result<Applied, Problem> {
        let before = self.settings_to_change(self.reference_handle.symbol_id(name)?)?;
        let before = before.ok_or_else(|| VenueState::unknown_symbol(name))?;
        let reference = decimal("reference", &new.reference)?;
        if reference.is_some_and(|it| it <= Price(0)) && !is_signed(&before.definition) {
            return Err(Problem::invalid("reference must be above 0."));
        }
        let phase = match new.phase {
            Phase::PreOpen => TradingPhase::PreOpen,
            Phase::OpeningAuction => TradingPhase::OpeningAuction,
            Phase::Continuous => TradingPhase::Continuous,
            Phase::ClosingAuction => TradingPhase::ClosingAuction,
            Phase::Halt => TradingPhase::Halt,
            Phase::Closed => TradingPhase::Closed,
        };
        let (symbol, venue) = (before.definition.symbol, self.reference_handle.in_force());
        match (venue.listing(symbol), phase) {
            (Listing::Listed, _)
            | (_, TradingPhase::Closed)
            | (Listing::Suspended, TradingPhase::Halt) => {}
            _ => return Err(Problem::conflict("not_listed", not_listed(&venue.label(symbol)))),
        }
        let command =
            SetPhase { phase, reference: reference.unwrap_or(Price::NULL), ..before.phase };
        let after = SetPhase { reference: reference.unwrap_or(before.phase.reference), ..command };
        // A reference price also supersedes the last trade, so it is logged even if it is the same.
        let compared = reference.is_none().then_some(before);
        let mut remark = at_extended_close(&before, phase)?.to_owned();
        if dry_run {
            remark += &self.preview_phase(&before, phase)?;
        }
        let applied = self.change_symbol(
            (compared, SymbolSettings { phase: after, ..before }),
            (
                |slot, seq| Command::set_phase(slot, seq, &command),
                Draft::default().phase(symbol, phase, reference),
            ),
            // The first trades may have begun a volatility auction.
            |now| now.phase.phase == phase || now.after_call == Some(phase),
            caller,
            dry_run,
        )?;
        Ok(Applied { summary: applied.summary + &remark, ..applied })
    }

    pub(in crate::admin) fn set_bands(
        &self,
        name: &str,
        new: &Bands,
        caller: &Caller,
        dry_run: bool,
    ) -> Result<Applied, Problem> {
        let before = self.settings_to_change(self.reference_handle.symbol_id(name)?)?;
        let before = before.ok_or_else(|| VenueState::unknown_symbol(name))?;
        let after = gavel_venue::with_bands(
            before,
            &Instrument::from(new.clone()),
            self.reference_handle.has(Feature::VolatilityAuctions),
        );
        let after = after.map_err(|InvalidField { key, what, fix }| {
            Problem::invalid(format!("{key} {what}. {fix}.").replace("band_", ""))
        })?;
        let (old, SymbolSettings { bands, ranges, .. }) = (before.bands, after);
        let beyond = match (bands.low, bands.high) == (old.low, old.high) {
            true => 0,
            false => {
                self.reference_handle.query(Query::Bands(bands), Consistency::Stale)?.beyond_bands
            }
        };
        let effect = format!("The change cancels the orders beyond the band ({beyond}).");
        if beyond > 0 && new.cancel_orders != Some(true) {
            let detail =
                format!("{effect} Add --cancel-orders to allow it; their owners are told.");
            return Err(Problem::conflict("orders_live", detail));
        }
        let mut applied = self.change_symbol(
            (Some(before), after),
            (
                |slot, seq| Command::set_bands(slot, seq, &bands),
                Draft::default().ranges(&bands, &ranges),
            ),
            |now| (now.bands, now.ranges) == (bands, ranges),
            caller,
            dry_run,
        )?;
        applied.summary.extend((beyond > 0 || dry_run).then(|| format!(" {effect}")));
        Ok(applied)
    }

    /// The committed settings of a symbol that may be changed here; `None` if it is not defined.
    fn settings_to_change(&self, symbol: SymbolId) -> Result<Option<SymbolSettings>, Problem> {
        self.reference_handle.require_primary()?;
        self.reference_handle.catch_up(Consistency::Linearizable)?;
        match self.reference_handle.query(Query::Symbol(symbol), Consistency::Linearizable)?.symbol
        {
            None => Ok(None),
            Some((settings, MoveState::Open)) => Ok(Some(settings)),
            Some((_, state)) => {
                let (symbol, state) =
                    (self.reference_handle.in_force().label(symbol), snake_case(&state));
                let detail = format!("Instrument {symbol} is {state} by a move between clusters.");
                Err(Problem::conflict("symbol_moved", detail))
            }
        }
    }

    /// Changes a symbol's settings from `before` to `after`, unless they are equal. Logs `draft`;
    /// if the matching rules are too old to support the reference data, logs `command` instead.
    /// `is_in_force` says whether the settings that are read back show the change.
    fn change_symbol(
        &self,
        (before, mut after): (Option<SymbolSettings>, SymbolSettings),
        (command, draft): (impl FnOnce(SessionSlot, SeqNo) -> Command, &Draft),
        is_in_force: impl FnOnce(&SymbolSettings) -> bool,
        caller: &Caller,
        dry_run: bool,
    ) -> Result<Applied, Problem> {
        let (symbol, changed, mut index) = (after.definition.symbol, before != Some(after), None);
        let mut is_finished = true;
        if changed && !dry_run {
            if self.reference_handle.has_reference_data() {
                let asked = self.document(&after);
                let note = Note {
                    changes: vec![serde_json::json!(asked).to_string()],
                    ..caller.note(summary(&asked))
                };
                let receipt = self.reference_handle.commit(draft, None, &note)?;
                receipt.outcome.map_err(|why| refusal(why, &self.reference_handle.in_force()))?;
                is_finished = self.reference_handle.finish(receipt).is_some();
            } else {
                self.log_in_session(command)?;
            }
            let answer =
                self.reference_handle.query(Query::Symbol(symbol), Consistency::Linearizable)?;
            let now = answer.symbol.map(|(settings, _)| settings).filter(is_in_force);
            // If the book has not finished the change yet, the settings need not show it. Answer
            // with the requested settings then.
            after = now.or((!is_finished).then_some(after)).ok_or_else(|| {
                let symbol = self.reference_handle.in_force().label(symbol);
                Problem::unconfirmed(format!(
                    "The command is logged, but an order or another change came between, and it is \
                     not in force. See `gavel venue instrument show {symbol}`."
                ))
            })?;
            index = Some(answer.index.0);
        }
        let settings = self.document(&after);
        let summary = summary(&settings) + if is_finished { "" } else { UNFINISHED };
        Ok(Applied { index, symbol: Some(settings), ..Applied::new(changed, summary) })
    }

    fn document(&self, settings: &SymbolSettings) -> model::SymbolSettings {
        let SymbolSettings { definition: rules, phase, .. } = settings;
        let mut bands = Bands::from(gavel_venue::shown_bands(settings));
        bands.action.get_or_insert(model::BandAction::Reject);
        let has_product = settings.product != Product::default();
        model::SymbolSettings {
            id: rules.symbol.0,
            name: self.reference_handle.in_force().name(rules.symbol).map(String::from),
            phase: snake_case(&phase.phase),
            reference: (phase.reference != Price::NULL).then(|| price(phase.reference)),
            product: has_product.then(|| shown_product(settings).into()),
            definition: definition(rules),
            lot_size: Some(quantity(rules.lot.0, rules.qty_scale)),
            qty_max_decimal: Some(quantity(rules.qty_max.0, rules.qty_scale)),
            bands,
        }
    }
}

/// The settings of a new symbol before the request's optional fields are applied.
fn new_symbol(symbol: SymbolId, new: &Definition) -> Result<SymbolSettings, Problem> {
    let required = decimal("tick", &new.tick)?.zip(decimal("price_max", &new.price_max)?);
    let (tick, price_max) = required.ok_or_else(|| {
        Problem::invalid(format!(
            "There is no instrument {symbol}. A new one needs tick and price_max."
        ))
    })?;
    Ok(closed(DefineSymbol {
        request_id: 0,
        tick,
        price_min: tick,
        price_max,
        lot: Qty(1),
        qty_max: QTY_MAX,
        protection: Price(0),
        symbol,
        qty_scale: 0,
        stp: StpInstruction::Allow,
        reserved: [0; 2],
    }))
}

fn overlay(old: DefineSymbol, new: &Definition) -> Result<DefineSymbol, Problem> {
    if [new.lot, new.qty_max].contains(&Some(u64::MAX)) {
        return Err(Problem::invalid("lot and qty_max must be below 2^64 - 1."));
    }
    let stp = new.stp.as_ref().map(|name| {
        let found = STP_NAMES.iter().find(|(known, _)| known == name).map(|(_, stp)| *stp);
        let names = STP_NAMES.map(|(name, _)| name).join(", ");
        found.ok_or_else(|| Problem::invalid(format!("stp is one of {names}, not {name:?}.")))
    });
    Ok(DefineSymbol {
        tick: decimal("tick", &new.tick)?.unwrap_or(old.tick),
        price_min: decimal("price_min", &new.price_min)?.unwrap_or(old.price_min),
        price_max: decimal("price_max", &new.price_max)?.unwrap_or(old.price_max),
        protection: decimal("protection", &new.protection)?.unwrap_or(old.protection),
        lot: new.lot.map_or(old.lot, Qty),
        qty_max: new.qty_max.map_or(old.qty_max, Qty),
        qty_scale: new.qty_scale.unwrap_or(old.qty_scale),
        stp: stp.transpose()?.unwrap_or(old.stp),
        ..old
    })
}

/// Turns the book's refusal of a symbol's definition into an error for the operator.
fn check(result: SteeringResult) -> Result<(), Problem> {
    Err(match result {
        SteeringResult::Done => return Ok(()),
        SteeringResult::NoRoom => Problem::conflict(
            "no_room",
            "The table of instruments is full. Raise book.symbols_max and restart.",
        ),
        SteeringResult::OrdersLive => Problem::conflict("orders_live", INVALID_ORDERS),
        _ => Problem::invalid(
            "tick, price_min, lot and qty_max must be above 0, price_max at least price_min, \
             qty_scale at most 18, and qty_max times book.orders_max below 2^64.",
        ),
    })
}

fn decimal(name: &str, text: &Option<String>) -> Result<Option<Price>, Problem> {
    let is_distance = ["tick", "protection"].contains(&name);
    let parse = if is_distance { parse_decimal } else { parse_signed_decimal };
    let parsed = text.as_deref().map(parse).transpose();
    match parsed.map_err(|why| Problem::invalid(format!("{name}: {why}.")))? {
        // This value is reserved for "no price", so the order port cannot express it either.
        Some(Price::NULL) => Err(Problem::invalid(format!("{name} is too large."))),
        value => Ok(value),
    }
}

fn summary(model::SymbolSettings { id, name, phase, .. }: &model::SymbolSettings) -> String {
    let symbol = name.clone().unwrap_or_else(|| id.to_string());
    format!("Instrument {symbol} has the requested settings; its phase is {phase}.")
}

/// What an operator must know who sets a phase during an extended closing auction.
fn at_extended_close(now: &SymbolSettings, to: TradingPhase) -> Result<&'static str, Problem> {
    match to {
        _ if now.after_call != Some(TradingPhase::Closed) => Ok(""),
        TradingPhase::Closed | TradingPhase::ClosingAuction => Ok(""),
        TradingPhase::Halt => Ok(gavel_venue::CLOSE_IS_CUT),
        _ => Err(Problem::invalid(
            "The instrument is in its extended closing auction. First set the phase closed, which \
             lets that trade, or halt, which does not.",
        )),
    }
}
