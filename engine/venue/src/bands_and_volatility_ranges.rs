//! An instrument's bands and ranges, as operators write and read them.
//!
//! Invariants: the seed of the calls' random ends is drawn here, and never shown.
//! Limits: [`CALL_S_MAX`]; a percentage has at most four decimals.

use crate::value_formats::{means_none, parse_price, parse_signed, price};
use crate::{Plan, VenueState, is_signed};
use gavel_api::model::{self, Instrument, Scalar};
use gavel_book::SymbolSettings;
use gavel_config::InvalidField;
use gavel_types::{BandAction, Feature, Price, Ranges, Width};

/// What a halt does to an instrument whose closing auction is extended.
pub const CLOSE_IS_CUT: &str = " Its day ends without the auction, and its Day orders expire.";
const CALL_S_MAX: u16 = 3_600;
/// A millionth as a percentage, in the units of a price.
const MILLIONTH: i64 = 100_000;

/// Reads a distance, a percentage such as `2.5%`, or `none`.
///
/// # Errors
/// If it is anything else.
pub fn parse_width(
    key: &'static str,
    text: &Option<Scalar>,
) -> Result<Option<Width>, InvalidField> {
    if text.as_ref().is_some_and(|it| means_none(&it.0)) {
        return Ok(Some(Width::ANY));
    }
    let Some(percent) = text.as_ref().and_then(|it| it.0.trim().strip_suffix('%')) else {
        return Ok(parse_price(key, text)?.map(|distance| Width(distance.0)));
    };
    let units = parse_price(key, &Some(Scalar(percent.trim().into())))?.map_or(0, |it| it.0);
    let millionths = u32::try_from(units / MILLIONTH).ok().filter(|_| units % MILLIONTH == 0);
    let invalid = || {
        InvalidField::new(
            key,
            format!("is {percent}%"),
            "Write up to 400000%, with four decimals at most",
        )
    };
    millionths.map(|it| Some(Width::of_millionths(it))).ok_or_else(invalid)
}

/// The settings with the bands and ranges that `given` names. `has_ranges` says whether the
/// matching rules in force know ranges.
///
/// # Errors
/// If a value is wrong, or needs newer rules.
pub(crate) fn with_bands(
    old: SymbolSettings,
    given: &Instrument,
    has_ranges: bool,
) -> Result<SymbolSettings, InvalidField> {
    let SymbolSettings { mut bands, mut ranges, .. } = old;
    let edge = |key, text: &Option<Scalar>, kept| match parse_signed(key, text) {
        _ if text.as_ref().is_some_and(|it| means_none(&it.0)) => Ok(None),
        Ok(None) => Ok(kept),
        Ok(Some(Price(0))) if !is_signed(&old.definition) => Ok(None),
        Ok(Some(Price(..0))) if !is_signed(&old.definition) => Err(InvalidField::new(
            key,
            "is negative",
            "Give the instrument a price_min of 0 or less first",
        )),
        other => other,
    };
    bands.high = edge("band_high", &given.band_high, Some(bands.high))?.unwrap_or(Price::NULL);
    let low = edge("band_low", &given.band_low, bands.low.optional())?;
    bands.low = low.map_or(Price(0), Price::explicit);
    if let Some(low) = low.filter(|low| bands.high < *low) {
        let what = format!("({}) would be below band_low ({})", price(bands.high), price(low));
        return Err(InvalidField::new("band_high", what, "Raise it, or write none"));
    }
    if let Some(Width(width)) = parse_width("band_dynamic", &given.band_dynamic)? {
        bands.dynamic = Price(width.max(0));
        ranges.dynamic_millionths = (-width).max(0) as u32;
    }
    ranges.fixed = parse_width("band_static", &given.band_static)?.unwrap_or(ranges.fixed);
    ranges.extension =
        parse_width("band_extension", &given.band_extension)?.unwrap_or(ranges.extension);
    if let Some(seconds) = given.call_seconds.filter(|it| !(1..=CALL_S_MAX).contains(it)) {
        let fix = format!("It must lie between 1 and {CALL_S_MAX}");
        return Err(InvalidField::new("call_seconds", format!("is {seconds}"), fix));
    }
    ranges.call_s = given.call_seconds.unwrap_or(ranges.call_s);
    if let Some(action) = given.band_action {
        let halts = action == model::BandAction::Halt;
        bands.action = if halts { BandAction::Halt } else { BandAction::Reject };
        ranges.interrupts = action == model::BandAction::Auction;
    }
    if !has_ranges && ranges != Ranges::default() {
        let what = "in percent, further ranges and auctions need version 5 of the matching rules";
        return Err(InvalidField::new("band_dynamic", what, "Run `gavel cluster upgrade` first"));
    }
    let may_call = ranges != Ranges::default() || bands.dynamic != Price(0);
    if has_ranges && may_call && (bands, ranges) != (old.bands, old.ranges) {
        ranges.seed = draw_seed();
    }
    Ok(SymbolSettings { bands, ranges, ..old })
}

fn draw_seed() -> u64 {
    let drawn = ring::rand::generate(&ring::rand::SystemRandom::new());
    u64::from_le_bytes(drawn.expect("the kernel has random bytes").expose())
}

/// Plans a seed for each dynamic band that older rules or the order port have set without one.
#[must_use]
pub fn seeding(venue: &VenueState) -> Plan {
    let mut plan = Plan::default();
    for (symbol, (SymbolSettings { bands, ranges, .. }, _)) in &venue.symbols {
        let lacks_seed = bands.dynamic != Price(0) && ranges.seed == 0;
        let has_auctions =
            venue.follows_transitions(*symbol) && venue.calendar_of(*symbol).is_some();
        if venue.rules.has(Feature::VolatilityAuctions) && lacks_seed && has_auctions {
            plan.draft.ranges(bands, &Ranges { seed: draw_seed(), ..*ranges });
            plan.changes.push(format!("Instrument {} gets a secret.", venue.label(*symbol)));
        }
    }
    plan
}

/// A distance or a percentage, if it is set.
pub(crate) fn width(Width(it): Width) -> Option<Scalar> {
    match it {
        0 | i64::MAX => None,
        1.. => Some(price(Price(it))),
        _ => Some(Scalar(format!("{}%", price(Price(it.saturating_mul(-MILLIONTH)))))),
    }
}

/// An entry with only the bands and ranges that are set.
#[must_use]
pub fn shown_bands(
    SymbolSettings { definition, bands, ranges, .. }: &SymbolSettings,
) -> Instrument {
    let is_set = |it| it != Price::NULL && (it != Price(0) || is_signed(definition));
    let if_set = |it: Price| is_set(it).then(|| price(it));
    let halt = (bands.action == BandAction::Halt).then_some(model::BandAction::Halt);
    Instrument {
        band_low: bands.low.optional().and_then(if_set),
        band_high: if_set(bands.high),
        band_dynamic: width(ranges.dynamic(bands.dynamic)),
        band_static: width(ranges.fixed),
        band_extension: width(ranges.extension),
        call_seconds: Some(ranges.call_s).filter(|it| *it != 0),
        band_action: ranges.interrupts.then_some(model::BandAction::Auction).or(halt),
        ..Instrument::default()
    }
}
