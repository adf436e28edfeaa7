//! Makes an instrument's definition from a request and the values in force.
//!
//! Invariants: a changed definition is checked like `[[symbol]]` in the configuration. Omitted
//! values adapt: quantities are rescaled, and price bounds are rounded inwards to a new tick.

use crate::is_signed;
use crate::value_formats::{digits, parse_price, parse_quantity, parse_signed, price, quantity};
use gavel_api::model::Instrument;
use gavel_book::SymbolSettings;
use gavel_config::{InvalidField, QTY_SCALE_MAX, check_symbol, parse_stp, qty_most};
use gavel_types::{
    BandAction, Contract, DefineSymbol, FeedChannel, ITCH_PRICE_MAX, Price, Product, Qty, Ranges,
    SetBands, SetPhase, StpInstruction, SymbolId, TickTable, TradingPhase,
};

/// The default `price_max` of a new instrument.
const PRICE_MAX: Price = Price(1_000_000_000 * 1_000_000_000);
/// The default `qty_max` of a new instrument, in whole units.
const QTY_MAX: u64 = 1_000_000_000;

/// The bounds of a signed instrument are fewer ticks than this from 0.
const SIGNED_TICKS_MAX: i64 = (1 << 62) - 1;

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

/// False if no order can stay, whatever its price.
pub(super) fn keeps_quantities(old: &DefineSymbol, new: &DefineSymbol) -> bool {
    old.qty_scale == new.qty_scale
        && old.lot.0.is_multiple_of(new.lot.0)
        && new.qty_max >= old.qty_max
}

pub(super) fn definition(
    symbol: SymbolId,
    was: Option<&SymbolSettings>,
    (given, Product { contract, ticks }): (&Instrument, &Product),
    orders_max: u32,
) -> Result<DefineSymbol, InvalidField> {
    let old = was.map(|it| it.definition);
    let tick = ticks.unit().or(parse_price("tick", &given.tick)?).or(old.map(|it| it.tick));
    let tick = tick.ok_or_else(|| {
        InvalidField::new(
            "tick",
            "is missing",
            "A new instrument needs a tick or a table of ticks, as does one that has lost its place",
        )
    })?;
    let least = |ticks: &TickTable, tick| ticks.tick_at(Price(0)).unwrap_or(tick);
    // If `price_min` was one old tick, it becomes one new tick.
    let chosen =
        was.filter(|it| it.definition.price_min != least(&it.product.ticks, it.definition.tick));
    let min = chosen.map_or(least(ticks, tick), |it| it.definition.price_min);
    let max = old.map_or(PRICE_MAX, |it| it.price_max);
    let keeps_ticks =
        was.is_some_and(|it| (it.definition.tick, &it.product.ticks) == (tick, ticks));
    let [min, max] = if keeps_ticks { [min, max] } else { inwards([min, max], tick, ticks) };
    let (qty_scale, lot, qty_max) = quantities(old.as_ref(), (given, contract), orders_max)?;
    let (stp, protection) =
        old.map_or((StpInstruction::Allow, Price(0)), |it| (it.stp, it.protection));
    let new = DefineSymbol {
        request_id: 0,
        tick,
        price_min: parse_signed("price_min", &given.price_min)?.unwrap_or(min),
        price_max: parse_signed("price_max", &given.price_max)?.unwrap_or(max),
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
    if !keeps_ticks || old != Some(DefineSymbol { stp, protection, ..new }) {
        check(&new, ticks, orders_max, qty_scale)?;
    }
    Ok(new)
}

/// Rounds a lower bound up and an upper bound down to their ticks.
pub(super) fn inwards([min, max]: [Price; 2], tick: Price, ticks: &TickTable) -> [Price; 2] {
    let step = |price| ticks.tick_at(price).unwrap_or(tick).0.max(1);
    let up = min.0.saturating_add(min.0.saturating_neg().rem_euclid(step(min)));
    [up, max.0.saturating_sub(max.0.rem_euclid(step(max)))].map(Price)
}

/// As [`check_symbol`], with a tick table or signed prices. Quantities are shown at `scale`.
fn check(
    new: &DefineSymbol,
    ticks: &TickTable,
    orders_max: u32,
    scale: u8,
) -> Result<(), InvalidField> {
    let DefineSymbol { tick, price_min: min, price_max: max, .. } = *new;
    let positive = DefineSymbol { price_min: tick, price_max: tick, ..*new };
    check_symbol(if is_signed(new) { &positive } else { new }, orders_max, |it| {
        quantity(it, scale)
    })?;
    let fix = if min.0 % tick.0 != 0
        || max.0 % tick.0 != 0
        || !inwards([min, max], tick, ticks).is_sorted()
    {
        "Make both bounds multiples of the tick, the lower one first"
    } else if is_signed(new) && max.0.max(min.0.saturating_neg()) / tick.0 >= SIGNED_TICKS_MAX {
        "Keep both bounds within 2^62 ticks of 0"
    } else {
        return Ok(());
    };
    let [min, max, tick] = [min, max, ticks.tick_at(min).unwrap_or(tick)].map(price);
    Err(InvalidField::new("price_max", format!("{min} to {max} in steps of {tick}"), fix))
}

/// The contract's `qty_min` at the scale of `new`.
pub(super) fn least_quantity(
    old: Option<&SymbolSettings>,
    given: &Instrument,
    new: &DefineSymbol,
) -> Result<Qty, InvalidField> {
    let text = given.qty_min.clone().or_else(|| crate::shown_product(old?).qty_min);
    let least = text.map_or(Ok(0), |it| parse_quantity("qty_min", &it.0, new.qty_scale))?;
    if least > new.qty_max.0 {
        let what = format!("is above qty_max ({})", quantity(new.qty_max.0, new.qty_scale));
        return Err(InvalidField::new("qty_min", what, "Lower it, or raise qty_max"));
    }
    Ok(Qty(least))
}

/// Refuses a `value_min` that the largest order does not reach.
pub(super) fn check_least_value(
    new: &DefineSymbol,
    contract: &Contract,
) -> Result<(), InvalidField> {
    let (weight, units) = contract.fraction(new.qty_scale).unwrap_or((1, 1));
    let price = new.price_min.0.unsigned_abs().max(new.price_max.0.unsigned_abs());
    let most = (u128::from(price) * u128::from(new.qty_max.0)).saturating_mul(weight.into());
    if most >= u128::from(contract.value_min) * u128::from(units) {
        return Ok(());
    }
    Err(InvalidField::new(
        "value_min",
        "is above the largest order's value",
        "Lower it, or raise qty_max or price_max",
    ))
}

/// The new `qty_scale`, `lot` and `qty_max`: from the request, else from `old`, else the defaults.
fn quantities(
    old: Option<&DefineSymbol>,
    (given, contract): (&Instrument, &Contract),
    orders_max: u32,
) -> Result<(u8, Qty, Qty), InvalidField> {
    let kept = |units: fn(&DefineSymbol) -> Qty| old.map(|it| quantity(units(it).0, it.qty_scale));
    let lot = given
        .lot
        .clone()
        .map(|it| it.0)
        .or_else(|| kept(|it| it.lot))
        .unwrap_or_else(|| "1".into());
    let (_, decimals) = digits("lot", &lot)?;
    let scale = given.qty_scale.or(old.map(|it| it.qty_scale)).unwrap_or(decimals);
    if scale > QTY_SCALE_MAX {
        let key = if given.qty_scale.is_some() { "qty_scale" } else { "lot" };
        return Err(InvalidField::new(
            key,
            format!("has {scale} decimals"),
            format!("The most is {QTY_SCALE_MAX}"),
        ));
    }
    let lot = parse_quantity("lot", &lot, scale)?;
    if old.is_none_or(|it| it.lot.0 != lot) && lot > qty_most(orders_max) {
        let what =
            format!("is {lot} smallest units at scale {scale}, more than an order can carry");
        return Err(InvalidField::new("lot", what, "Choose a lower qty_scale or a smaller lot"));
    }
    let Some((weight, _)) = contract.fraction(scale) else {
        let what = format!("has too many decimals for a qty_scale of {scale}");
        return Err(InvalidField::new("multiplier", what, "Keep the two to 19 decimals together"));
    };
    let most = u64::MAX / weight;
    let qty_max = match (&given.qty_max, old) {
        (Some(text), _) => parse_quantity("qty_max", &text.0, scale)?,
        (None, Some(old)) if old.qty_scale == scale && old.qty_max.0 <= most => old.qty_max.0,
        (None, _) => {
            let (units, of_scale) = old.map_or((QTY_MAX, 0), |it| (it.qty_max.0, it.qty_scale));
            let scaled =
                u128::from(units) * 10_u128.pow(scale.into()) / 10_u128.pow(of_scale.into());
            scaled.min(qty_most(orders_max).min(most).into()) as u64 / lot.max(1) * lot
        }
    };
    if qty_max.max(lot) > most {
        let fix = format!("With this multiplier the most is {}", quantity(most, scale));
        return Err(InvalidField::new("qty_max", "is too large", fix));
    }
    Ok((scale, Qty(lot), Qty(qty_max)))
}

/// The settings of a symbol that has just been defined: phase Closed, and no price bands.
#[must_use]
pub(super) fn closed(definition: DefineSymbol) -> SymbolSettings {
    let request_id = 0;
    let symbol = definition.symbol;
    let reserved = [0; 3];
    let zero = Price(0);
    let none = Price::NULL;
    let action = BandAction::Reject;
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
        auction_rules: <_>::default(),
        after_call: None,
        has_auction: false,
    }
}
