//! An instrument's bands and ranges, as operators write and read them.
//!
//! Invariants: the seed of the calls' random ends is drawn here, and never shown.
//! Limits: [`CALL_S_MAX`]; a percentage has at most four decimals.

use crate::units::{parse_price, price};
use gavel_api::model::{self, Instrument, Scalar};
use gavel_book::SymbolSettings;
use gavel_config::Flaw;
use gavel_types::{BandAction, Price, Ranges, Width};

/// What a halt does to an instrument whose closing auction is extended.
pub const CLOSE_IS_CUT: &str = " Its day ends without the auction, and its Day orders expire.";
const CALL_S_MAX: u16 = 3_600;
/// A millionth as a percentage, in the units of a price.
const MILLIONTH: i64 = 100_000;

/// Reads a distance, or a percentage such as `2.5%`.
///
/// # Errors
/// If it is neither.
pub fn parse_width(key: &'static str, text: &Option<Scalar>) -> Result<Option<Width>, Flaw> {
    let Some(percent) = text.as_ref().and_then(|it| it.0.trim().strip_suffix('%')) else {
        return Ok(parse_price(key, text)?.map(|distance| Width(distance.0)));
    };
    let units = parse_price(key, &Some(Scalar(percent.trim().into())))?.map_or(0, |it| it.0);
    let millionths = u32::try_from(units / MILLIONTH).ok().filter(|_| units % MILLIONTH == 0);
    let flaw = || {
        Flaw::new(key, format!("is {percent}%"), "Write up to 400000%, with four decimals at most")
    };
    millionths.map(|it| Some(Width::of_millionths(it))).ok_or_else(flaw)
}

/// The settings with the bands and ranges that `given` names. `has_ranges` says whether the
/// matching rules in force know ranges.
///
/// # Errors
/// If a value is wrong, or needs newer rules.
pub fn with_bands(
    old: SymbolSettings,
    given: &Instrument,
    has_ranges: bool,
) -> Result<SymbolSettings, Flaw> {
    let SymbolSettings { mut bands, mut ranges, .. } = old;
    let high = parse_price("band_high", &given.band_high)?;
    bands.high = high.map_or(bands.high, |it| if it == Price(0) { Price::NULL } else { it });
    bands.low = parse_price("band_low", &given.band_low)?.unwrap_or(bands.low);
    if bands.high < bands.low {
        let what =
            format!("({}) would be below band_low ({})", price(bands.high), price(bands.low));
        return Err(Flaw::new("band_high", what, "Raise it, or write 0 for none"));
    }
    if let Some(Width(width)) = parse_width("band_dynamic", &given.band_dynamic)? {
        (bands.dynamic, ranges.dynamic_millionths) = (Price(width.max(0)), (-width).max(0) as u32);
    }
    ranges.fixed = parse_width("band_static", &given.band_static)?.unwrap_or(ranges.fixed);
    ranges.extension =
        parse_width("band_extension", &given.band_extension)?.unwrap_or(ranges.extension);
    if let Some(seconds) = given.call_seconds.filter(|it| !(1..=CALL_S_MAX).contains(it)) {
        let fix = format!("It must lie between 1 and {CALL_S_MAX}");
        return Err(Flaw::new("call_seconds", format!("is {seconds}"), fix));
    }
    ranges.call_s = given.call_seconds.unwrap_or(ranges.call_s);
    if let Some(action) = given.band_action {
        let halts = action == model::BandAction::Halt;
        bands.action = if halts { BandAction::Halt } else { BandAction::Reject };
        ranges.interrupts = action == model::BandAction::Auction;
    }
    if !has_ranges && ranges != Ranges::default() {
        let what = "in percent, further ranges and auctions need version 5 of the matching rules";
        return Err(Flaw::new("band_dynamic", what, "Run `gavel cluster upgrade` first"));
    }
    let may_call = ranges != Ranges::default() || bands.dynamic != Price(0);
    if has_ranges && may_call && (bands, ranges) != (old.bands, old.ranges) {
        let drawn = ring::rand::generate(&ring::rand::SystemRandom::new());
        ranges.seed = u64::from_le_bytes(drawn.expect("the kernel has random bytes").expose());
    }
    Ok(SymbolSettings { bands, ranges, ..old })
}

/// An entry with only the bands and ranges that are set.
#[must_use]
pub fn shown_bands(SymbolSettings { bands, ranges, .. }: &SymbolSettings) -> Instrument {
    let if_set = |it: Price| (it != Price(0) && it != Price::NULL).then(|| price(it));
    let width = |Width(it)| match it {
        0.. => if_set(Price(it)),
        _ => Some(Scalar(format!("{}%", price(Price(it.saturating_mul(-MILLIONTH)))))),
    };
    let halt = (bands.action == BandAction::Halt).then_some(model::BandAction::Halt);
    Instrument {
        band_low: if_set(bands.low),
        band_high: if_set(bands.high),
        band_dynamic: width(ranges.dynamic(bands.dynamic)),
        band_static: width(ranges.fixed),
        band_extension: width(ranges.extension),
        call_seconds: Some(ranges.call_s).filter(|it| *it != 0),
        band_action: ranges.interrupts.then_some(model::BandAction::Auction).or(halt),
        ..Instrument::default()
    }
}
