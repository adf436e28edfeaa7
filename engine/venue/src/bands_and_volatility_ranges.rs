//! An instrument's bands, ranges and rules for auctions, as operators write and read them.
//!
//! Invariants: the seed of the calls' random ends is drawn here, and never shown.
//! Limits: [`CALL_S_MAX`]; a percentage has at most four decimals.

use crate::value_formats::{means_none, parse_price, parse_signed, price};
use crate::{Plan, VenueState, is_signed};
use gavel_api::model::{self, Instrument, Scalar};
use gavel_book::SymbolSettings;
use gavel_config::InvalidField;
use gavel_types::{AuctionRules, BandAction, Feature, Price, PriceRule, Ranges, Width};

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

/// The settings with the bands and ranges that `given` names.
///
/// # Errors
/// If a value is wrong.
pub(crate) fn with_bands(
    old: SymbolSettings,
    given: &Instrument,
) -> Result<SymbolSettings, InvalidField> {
    let auction_rules = with_auction_rules(old.auction_rules, given)?;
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
    let may_call = ranges != Ranges::default() || bands.dynamic != Price(0);
    let lacks_seed = auction_rules.random_end_s != 0 && ranges.seed == 0;
    if may_call && (bands, ranges) != (old.bands, old.ranges) || lacks_seed {
        ranges.seed = draw_seed();
    }
    Ok(SymbolSettings { bands, ranges, auction_rules, ..old })
}

fn with_auction_rules(old: AuctionRules, given: &Instrument) -> Result<AuctionRules, InvalidField> {
    let price_rule = given.auction_price_rule.map_or(old.price_rule, |rule| match rule {
        model::AuctionPriceRule::Reference => PriceRule::Reference,
        model::AuctionPriceRule::Surplus => PriceRule::Surplus,
    });
    let random_end_s = given.random_end_seconds.unwrap_or(old.random_end_s);
    if random_end_s > CALL_S_MAX {
        let fix = format!("It must lie between 0 and {CALL_S_MAX}");
        return Err(InvalidField::new("random_end_seconds", format!("is {random_end_s}"), fix));
    }
    Ok(AuctionRules { random_end_s, price_rule, ..old })
}

fn draw_seed() -> u64 {
    let drawn = ring::rand::generate(&ring::rand::SystemRandom::new());
    u64::from_le_bytes(drawn.expect("the kernel has random bytes").expose())
}

/// Plans a seed for each dynamic band or random end that older rules or the order port have left
/// without one.
#[must_use]
pub fn seeding(venue: &VenueState) -> Plan {
    let mut plan = Plan::default();
    for (symbol, (SymbolSettings { bands, ranges, auction_rules, .. }, _)) in &venue.symbols {
        let draws_ends = bands.dynamic != Price(0) || auction_rules.random_end_s != 0;
        let lacks_seed = draws_ends && ranges.seed == 0;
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
    SymbolSettings { definition, bands, ranges, auction_rules, .. }: &SymbolSettings,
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
        auction_price_rule: match auction_rules.price_rule {
            PriceRule::Configured => None,
            PriceRule::Reference => Some(model::AuctionPriceRule::Reference),
            PriceRule::Surplus => Some(model::AuctionPriceRule::Surplus),
        },
        random_end_seconds: Some(auction_rules.random_end_s).filter(|it| *it != 0),
        ..Instrument::default()
    }
}

/// True if the instrument has ranges, and cancels the orders that rest beyond them.
#[must_use]
pub fn cancels_beyond_ranges(SymbolSettings { bands, ranges, .. }: &SymbolSettings) -> bool {
    [ranges.dynamic(bands.dynamic), ranges.fixed] != [Width::ANY; 2] && !ranges.interrupts
}
