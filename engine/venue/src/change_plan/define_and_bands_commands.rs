//! Plans the requests that change a symbol's definition, and those of `gavel venue bands`.
//!
//! Unlike other plans, these need only one symbol's settings. So they work while the shadow is
//! behind, and under matching rules that have no reference data.
//!
//! Invariants: a value that a request omits stays exactly as it is, whereas
//! instrument_definitions.rs adapts it to a new tick or scale. The fields of `Definition` are
//! fixed: a new setting needs no code here.

use super::instrument_definitions::{check_definition, closed, draft_definition};
use crate::assets_and_fees::check_funding;
use crate::bands_and_volatility_ranges::with_bands;
use crate::{is_signed, parse_quantity, quantity};
use gavel_api::Problem;
use gavel_api::model::{Bands, Definition, Instrument};
use gavel_book::SymbolSettings;
use gavel_config::{InvalidField, STP_NAMES, parse_decimal, parse_signed_decimal};
use gavel_session::reference_data::Draft;
use gavel_types::{DefineSymbol, Price, Qty, RulesVersion, StpInstruction, SymbolId, TickTable};

/// The largest quantity of one order in a new symbol, unless the request names one.
const QTY_MAX: Qty = Qty(1_000_000_000);

/// A change of one symbol's settings.
#[derive(Clone, Debug)]
pub struct SymbolPlan {
    /// The settings after the change.
    pub after: SymbolSettings,
    /// False if the symbol is as requested already, so that nothing need be logged.
    pub is_change: bool,
    pub draft: Draft,
}

/// Plans a definition whose quantities are in smallest units. It cancels no order. `before` is
/// `None` for a new symbol.
///
/// # Errors
/// If a value is invalid or missing.
pub fn plan_definition(
    symbol: SymbolId,
    before: Option<SymbolSettings>,
    request: &Definition,
    rules: RulesVersion,
) -> Result<SymbolPlan, Problem> {
    let base = before.map_or_else(|| new_symbol(symbol, request), Ok)?;
    let definition = overlay(base.definition, request)?;
    let was_signed = before.is_some_and(|it| is_signed(&it.definition));
    let named_bounds = [request.price_min.is_some() && !was_signed, request.price_max.is_some()];
    check_definition(&definition, named_bounds).map_err(Problem::invalid)?;

    // The request cannot name `qty_min`, so that keeps its value in the instrument's own units.
    let mut product = base.product;
    let qty_min = quantity(product.contract.qty_min.0, base.definition.qty_scale);
    product.contract.qty_min.0 =
        parse_quantity("qty_min", &qty_min, definition.qty_scale).map_err(refusal)?;
    if definition.tick != base.definition.tick {
        product.ticks = TickTable::default();
    }
    check_funding(&definition, &product.contract).map_err(refusal)?;

    let after = SymbolSettings { definition, product, ..base };
    let mut draft = Draft::default();
    draft_definition(&mut draft, &after, rules, false);
    Ok(SymbolPlan { after, is_change: before != Some(after), draft })
}

/// Plans new bands, by the same rules as an instrument's entry in a venue file.
///
/// # Errors
/// If a value is invalid, or needs newer matching rules.
pub fn plan_bands(
    before: SymbolSettings,
    request: &Bands,
    rules: RulesVersion,
) -> Result<SymbolPlan, Problem> {
    let entry = Instrument::from(request.clone());
    let after = with_bands(before, &entry, rules).map_err(|invalid| {
        // The request's keys lack the prefix that they have in a venue file.
        Problem::invalid(refusal(invalid).detail.replace("band_", ""))
    })?;
    let mut draft = Draft::default();
    draft.ranges(&after.bands, &after.ranges);
    if after.auction_rules != before.auction_rules {
        draft.auction_rules(after.definition.symbol, after.auction_rules);
    }
    Ok(SymbolPlan { after, is_change: before != after, draft })
}

/// Says in a sentence how many resting orders the new bands cancel.
///
/// # Errors
/// If they cancel any, and the request does not allow that.
pub fn effect_of_bands(request: &Bands, orders_beyond: u32) -> Result<String, Problem> {
    let effect = format!("The change cancels the orders beyond the band ({orders_beyond}).");
    if orders_beyond > 0 && request.cancel_orders != Some(true) {
        let detail = format!("{effect} Add --cancel-orders to allow it; their owners are told.");
        return Err(Problem::conflict("orders_live", detail));
    }
    Ok(effect)
}

/// The settings of a new symbol before the request's optional fields are applied.
fn new_symbol(symbol: SymbolId, new: &Definition) -> Result<SymbolSettings, Problem> {
    let required = price_field("tick", &new.tick)?.zip(price_field("price_max", &new.price_max)?);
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
        tick: price_field("tick", &new.tick)?.unwrap_or(old.tick),
        price_min: price_field("price_min", &new.price_min)?.unwrap_or(old.price_min),
        price_max: price_field("price_max", &new.price_max)?.unwrap_or(old.price_max),
        protection: price_field("protection", &new.protection)?.unwrap_or(old.protection),
        lot: new.lot.map_or(old.lot, Qty),
        qty_max: new.qty_max.map_or(old.qty_max, Qty),
        qty_scale: new.qty_scale.unwrap_or(old.qty_scale),
        stp: stp.transpose()?.unwrap_or(old.stp),
        ..old
    })
}

/// Parses the price or distance in the request's field `name`, if it is given.
///
/// # Errors
/// If it is no decimal number, or is too large.
pub fn price_field(name: &str, text: &Option<String>) -> Result<Option<Price>, Problem> {
    let is_distance = ["tick", "protection"].contains(&name);
    let parse = if is_distance { parse_decimal } else { parse_signed_decimal };
    let parsed = text.as_deref().map(parse).transpose();
    match parsed.map_err(|why| Problem::invalid(format!("{name}: {why}.")))? {
        // This value is reserved for "no price", so the order port cannot express it either.
        Some(Price::NULL) => Err(Problem::invalid(format!("{name} is too large."))),
        value => Ok(value),
    }
}

fn refusal(InvalidField { key, what, fix }: InvalidField) -> Problem {
    Problem::invalid(format!("{key} {what}. {fix}."))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, from_value, json};

    const RULES: RulesVersion = RulesVersion(5);

    fn define(before: Option<SymbolSettings>, request: Value) -> SymbolPlan {
        plan_definition(SymbolId(7), before, &from_value(request).unwrap(), RULES).unwrap()
    }

    #[test]
    fn a_new_tick_or_scale_leaves_the_other_values_as_they_are() {
        let before = define(None, json!({ "tick": "1", "price_max": "500", "lot": 5 })).after;
        assert!(!define(Some(before), json!({ "lot": 5 })).is_change);
        let after = define(Some(before), json!({ "tick": "0.5", "qty_scale": 2 })).after;
        assert_eq!(after.definition.lot, Qty(5));
        assert_eq!(after.definition.price_min, before.definition.price_min);
    }

    #[test]
    fn a_refusal_of_bands_names_the_keys_of_the_request() {
        let before = define(None, json!({ "tick": "1", "price_max": "500" })).after;
        let request = from_value(json!({ "low": "2", "high": "1" })).unwrap();
        let detail = plan_bands(before, &request, RULES).unwrap_err().detail;
        assert!(detail.starts_with("high (1) would be below low (2)."), "{detail}");
    }
}
