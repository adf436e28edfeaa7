//! Makes an instrument's definition from a request and the values in force.
//!
//! Invariants: a changed definition is checked like `[[symbol]]` in the configuration. Omitted
//! values adapt: quantities are rescaled, and price bounds are rounded inwards to a new tick.

use crate::units::{digits, parse_price, parse_quantity, quantity};
use gavel_api::model::Instrument;
use gavel_book::SymbolSettings;
use gavel_config::{Flaw, QTY_SCALE_MAX, check_symbol, parse_stp, qty_most};
use gavel_types::{
    BandAction, DefineSymbol, FeedChannel, ITCH_PRICE_MAX, Price, Qty, Ranges, SetBands, SetPhase,
    StpInstruction, SymbolId, TradingPhase,
};

/// The default `price_max` of a new instrument.
const PRICE_MAX: Price = Price(1_000_000_000 * 1_000_000_000);
/// The default `qty_max` of a new instrument, in whole units.
const QTY_MAX: u64 = 1_000_000_000;

/// The definition with `price_max` set to the highest price that ITCH can hold; `None` if the
/// instrument would still not fit the ITCH channel.
pub(super) fn within_itch(wide: &DefineSymbol, name: &str) -> Option<DefineSymbol> {
    let price_max = Price(ITCH_PRICE_MAX.0 / wide.tick.0 * wide.tick.0);
    let narrow = DefineSymbol { price_max, ..*wide };
    (price_max >= wide.price_min && FeedChannel::obstacle(&narrow, name).is_none())
        .then_some(narrow)
}

pub(super) fn channel_words(definition: &DefineSymbol, name: &str) -> String {
    match FeedChannel::obstacle(definition, name) {
        None => " Its market data is on the channel itch.".into(),
        Some(why) => format!(" Its market data is on the channel wide: {why}."),
    }
}

/// True if every order that fits the old definition fits the new one.
pub(super) fn keeps_orders(old: &DefineSymbol, new: &DefineSymbol) -> bool {
    (old.tick, old.qty_scale) == (new.tick, new.qty_scale)
        && old.lot.0.is_multiple_of(new.lot.0)
        && new.price_min <= old.price_min
        && new.price_max >= old.price_max
        && new.qty_max >= old.qty_max
}

pub(super) fn definition(
    symbol: SymbolId,
    old: Option<DefineSymbol>,
    given: &Instrument,
    orders_max: u32,
) -> Result<DefineSymbol, Flaw> {
    let tick = parse_price("tick", &given.tick)?.or(old.map(|it| it.tick));
    let tick = tick.ok_or_else(|| {
        Flaw::new(
            "tick",
            "is missing",
            "A new instrument needs its smallest price step, as does one that has lost its place",
        )
    })?;
    let (min, max) = old.map_or((tick, PRICE_MAX), |it| (it.price_min, it.price_max));
    let step = if old.is_some_and(|it| it.tick == tick) { 1 } else { tick.0.max(1) };
    // If `price_min` was one old tick, it becomes one new tick.
    let min = if old.is_some_and(|it| it.price_min == it.tick) { tick } else { min };
    let inwards = Price(min.0.saturating_add(step - 1) / step * step);
    let (qty_scale, lot, qty_max) = quantities(old.as_ref(), given, orders_max)?;
    let (stp, protection) =
        old.map_or((StpInstruction::Allow, Price(0)), |it| (it.stp, it.protection));
    let new = DefineSymbol {
        request_id: 0,
        tick,
        price_min: parse_price("price_min", &given.price_min)?.unwrap_or(inwards),
        price_max: parse_price("price_max", &given.price_max)?
            .unwrap_or(Price(max.0 / step * step)),
        lot,
        qty_max,
        protection: parse_price("protection", &given.protection)?.unwrap_or(protection),
        symbol,
        qty_scale,
        stp: given.stp.as_deref().map_or(Ok(stp), parse_stp)?,
        reserved: [0; 2],
    };
    // Check only a definition that changes: one that came through the order port may fail these
    // checks, and must stay valid.
    if old != Some(DefineSymbol { stp, protection, ..new }) {
        check_symbol(&new, orders_max, |units| quantity(units, qty_scale))?;
    }
    Ok(new)
}

/// The new `qty_scale`, `lot` and `qty_max`: from the request, else from `old`, else the defaults.
fn quantities(
    old: Option<&DefineSymbol>,
    given: &Instrument,
    orders_max: u32,
) -> Result<(u8, Qty, Qty), Flaw> {
    let kept = |units: fn(&DefineSymbol) -> Qty| old.map(|it| quantity(units(it).0, it.qty_scale));
    let lot = given
        .lot
        .clone()
        .map(|it| it.0)
        .or_else(|| kept(|it| it.lot))
        .unwrap_or_else(|| "1".into());
    let decimals = u8::try_from(digits("lot", &lot)?.1.len()).unwrap_or(u8::MAX);
    let scale = given.qty_scale.or(old.map(|it| it.qty_scale)).unwrap_or(decimals);
    if scale > QTY_SCALE_MAX {
        let key = if given.qty_scale.is_some() { "qty_scale" } else { "lot" };
        return Err(Flaw::new(
            key,
            format!("has {scale} decimals"),
            format!("The most is {QTY_SCALE_MAX}"),
        ));
    }
    let lot = parse_quantity("lot", &lot, scale)?;
    if old.is_none_or(|it| it.lot.0 != lot) && lot > qty_most(orders_max) {
        let what =
            format!("is {lot} smallest units at scale {scale}, more than an order can carry");
        return Err(Flaw::new("lot", what, "Choose a lower qty_scale or a smaller lot"));
    }
    let qty_max = match (&given.qty_max, old) {
        (Some(text), _) => parse_quantity("qty_max", &text.0, scale)?,
        (None, Some(old)) if old.qty_scale == scale => old.qty_max.0,
        (None, _) => {
            let (units, of_scale) = old.map_or((QTY_MAX, 0), |it| (it.qty_max.0, it.qty_scale));
            let scaled =
                u128::from(units) * 10_u128.pow(scale.into()) / 10_u128.pow(of_scale.into());
            scaled.min(qty_most(orders_max).into()) as u64 / lot.max(1) * lot
        }
    };
    Ok((scale, Qty(lot), Qty(qty_max)))
}

/// The settings of a symbol that has just been defined: phase Closed, and no price bands.
#[must_use]
pub fn closed(definition: DefineSymbol) -> SymbolSettings {
    let (request_id, symbol, reserved) = (0, definition.symbol, [0; 3]);
    let (zero, none, action) = (Price(0), Price::NULL, BandAction::Reject);
    let phase =
        SetPhase { request_id, reference: none, symbol, phase: TradingPhase::Closed, reserved };
    let bands =
        SetBands { request_id, low: zero, high: none, dynamic: zero, symbol, action, reserved };
    SymbolSettings {
        definition,
        product: <_>::default(),
        phase,
        bands,
        ranges: Ranges::default(),
        after_call: None,
    }
}

/// Checks a whole definition, in smallest units, as the configuration's are checked. A price bound
/// that is not `named` in the request need not be a multiple of the tick.
///
/// # Errors
/// A sentence that names the wrong value.
pub fn check_definition(asked: &DefineSymbol, named: [bool; 2]) -> Result<(), String> {
    let [low, high] = named.map(|is_named| if is_named { 1 } else { asked.tick.0.max(1) });
    let price_min = Price(asked.price_min.0.saturating_add(low - 1) / low * low);
    let price_max = Price(asked.price_max.0 / high * high);
    // Only the book knows how many orders must fit beside each other.
    check_symbol(&DefineSymbol { price_min, price_max, ..*asked }, 1, |units| units.to_string())
        .map_err(|Flaw { key, what, fix }| format!("{key} {what}. {fix}."))
}
