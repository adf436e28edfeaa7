//! Plans `PATCH /admin/symbols/{symbol}`, whose quantities are in smallest units, by turning the
//! request into an instrument's entry of a venue file.
//!
//! Invariants: `lot` and `qty_max` keep their numbers at a new scale, unless the request names
//! them. Omitted bounds never widen. The fields of `Definition` are fixed, so a new setting needs
//! no code here.

use super::instrument_definitions::{closed, inwards};
use super::{EntryLocation, Planner};
use crate::value_formats::{parse_price, price, quantity};
use gavel_api::Problem;
use gavel_api::model::{Definition, Instrument, Scalar};
use gavel_book::SymbolSettings;
use gavel_config::{InvalidField, QTY_SCALE_MAX};
use gavel_types::{SymbolId, TickTable};

/// The largest quantity of one order in a new instrument, unless the request names one.
const QTY_MAX: u64 = 1_000_000_000;

impl Planner<'_> {
    pub(super) fn definition(&mut self, word: &str, request: &Definition) -> Result<(), Problem> {
        let symbol = self.before.symbol(word).map_err(|mut unknown| {
            if unknown.status == 404 {
                unknown.detail +=
                    " To add one, give it a number, or use `gavel venue instrument add`.";
            }
            unknown
        })?;
        let place = EntryLocation::new("instrument", 0, Some(word));
        let old = self.before.symbol_settings(symbol);
        let given = as_entry(symbol, old, request).map_err(|invalid| place.refuse(invalid))?;
        if old.is_some() {
            return self.instruments(&[given]);
        }
        if request.tick.is_none() || request.price_max.is_none() {
            return Err(Problem::invalid(format!(
                "There is no instrument {symbol}. A new one needs tick and price_max."
            )));
        }
        // Unlike a listing, this leaves the new instrument closed.
        let new = self.settings(symbol, &self.before.entry(symbol), &given);
        let new = new.map_err(|invalid| place.refuse(invalid))?;
        self.put_definition(&closed(new.definition), &new, false);
        self.say(format!("Instrument {} is added. It is closed.", self.before.label(symbol)));
        Ok(())
    }
}

fn as_entry(
    symbol: SymbolId,
    was: Option<&SymbolSettings>,
    request: &Definition,
) -> Result<Instrument, InvalidField> {
    let old = was.map(|it| &it.definition);
    let scale = request.qty_scale.or(old.map(|it| it.qty_scale)).unwrap_or(0);
    if scale > QTY_SCALE_MAX {
        let fix = format!("The most is {QTY_SCALE_MAX}");
        return Err(InvalidField::new("qty_scale", format!("is {scale}"), fix));
    }
    let decimal = |units| Some(Scalar(quantity(units, scale)));
    let text = |field: &Option<String>| field.clone().map(Scalar);
    // An entry with any tick ends the instrument's tick table.
    let new_tick = parse_price("tick", &text(&request.tick))?;
    let new_tick = new_tick.filter(|tick| old.is_none_or(|it| it.tick != *tick));
    let kept = was.map(|SymbolSettings { definition, product, .. }| {
        let ticks = if new_tick.is_some() { TickTable::default() } else { product.ticks };
        let bounds = [definition.price_min, definition.price_max];
        inwards(bounds, new_tick.unwrap_or(definition.tick), &ticks)
    });
    Ok(Instrument {
        id: Some(symbol.0),
        tick: new_tick.map(price),
        price_min: text(&request.price_min).or_else(|| kept.map(|[min, _]| price(min))),
        price_max: text(&request.price_max).or_else(|| kept.map(|[_, max]| price(max))),
        protection: text(&request.protection),
        lot: decimal(request.lot.or(old.map(|it| it.lot.0)).unwrap_or(1)),
        qty_max: decimal(request.qty_max.or(old.map(|it| it.qty_max.0)).unwrap_or(QTY_MAX)),
        qty_scale: Some(scale),
        stp: request.stp.clone(),
        ..Instrument::default()
    })
}
