//! Plans a split, and a position that an operator sets.
//!
//! Invariants: both are events, which no venue file holds. So applying a file never repeats one.
//! A split's idempotency key counts for as long as the venue lasts.

use super::scoped_limits::{defined, in_units};
use super::{EntryLocation, Planner, differences, would_cancel};
use crate::show_scoped_limits::{of_account, of_firm};
use crate::{Amount, instant, is_signed, state_to_documents};
use gavel_api::Problem;
use gavel_api::model::{self, Listing, PositionChange};
use gavel_book::SymbolSettings;
use gavel_text::{Separators, plain};
use gavel_types::{Account, Name, Price, SetPosition, Split, SplitEntry};

impl Planner<'_> {
    /// Plans a split. `key` is a digest of the request's idempotency key.
    pub(super) fn split(
        &mut self,
        word: &str,
        asked: &model::Split,
        key: Option<&str>,
    ) -> Result<(), Problem> {
        let model::Split { new, old, cancel_orders } = *asked;
        let was = defined(self.before, word)?;
        let symbol = was.definition.symbol;
        let label = self.before.label(symbol);
        let earlier = self.before.splits(symbol);
        let key = key.map(Name::cut);
        if let Some(first) = earlier.iter().find(|it| Some(it.key) == key) {
            if (first.new, first.old) != (new, old) {
                return Err(Problem::key_reused());
            }
            let time = instant(first.time);
            self.plan.why_unchanged =
                Some(format!("Instrument {label} was split {new}:{old} under this key at {time}."));
            return Ok(());
        }
        let place = EntryLocation::new("instrument", 0, Some(word));
        if was.product.contract.funding.is_funded() {
            let what = "would leave the balances of a funded instrument in the old units";
            let fix =
                "Deposit or withdraw the difference, or add an instrument with a new base asset";
            return Err(place.invalid("split", what, fix));
        }
        if new.min(old) == 0 || new == old {
            let fix = "Write two different numbers above 0: with 4:1, one unit becomes four";
            return Err(place.invalid("split", format!("is {new}:{old}"), fix));
        }
        let orders = self.before.symbols[&symbol].1;
        if orders > 0 && !cancel_orders {
            let why = format!("a split ends its resting orders ({orders})");
            return Err(place.refuse(would_cancel(&why)));
        }
        let split = Split { symbol, new, old };
        let too_large =
            || place.invalid("split", "makes a band too large", "Remove that band first");
        let then = converted(was, split).ok_or_else(too_large)?;
        self.plan.draft.split_with_key(&split, &key.unwrap_or_default());
        if then.definition != was.definition {
            self.plan.draft.specify(&then.definition, &then.product, false);
        }
        // Unchanged bands are drafted too, so that new ones that come between outdate the plan.
        self.plan.draft.ranges(&then.bands, &then.ranges);
        self.convert_limits(symbol, [new.into(), old.into()]);
        self.after.take_symbol(symbol, then);
        let fields = differences(
            Some(&state_to_documents::instrument(was)),
            &state_to_documents::instrument(&then),
        );
        self.say(format!(
            "Instrument {label} splits {new}:{old}. Its resting orders ({orders}) are cancelled."
        ));
        self.say(format!(
            "Its last price times {old}/{new}, made legal, becomes its reference price."
        ));
        self.say(match fields.as_str() {
            "" => "Its bands and distances stay.".into(),
            _ => format!("Its bands and distances change: {fields}."),
        });
        self.say(format!(
            "Its counted positions and its own limits on quantity are taken times {new}/{old}."
        ));
        self.say(
            "Its tick, lot and bounds stay, and so do limits that hold in all instruments.".into(),
        );
        if let Some(SplitEntry { new, old, time, .. }) = earlier.last() {
            self.say(format!("Its last split was {new}:{old}, at {}.", instant(*time)));
        }
        Ok(())
    }

    pub(super) fn position(&mut self, word: &str, asked: &PositionChange) -> Result<(), Problem> {
        let venue = self.before;
        let place = EntryLocation::new("instrument", 0, Some(word));
        let symbol = defined(venue, word)?.definition.symbol;
        let holder = match (asked.account, &asked.firm) {
            (Some(account @ 1..), None) => of_account(Account(account)),
            (None, Some(name)) => of_firm(venue.firm(name)?),
            _ => return Err(Problem::invalid("Name either an account above 0 or a firm.")),
        };
        if venue.listing(symbol) == Listing::Delisted || venue.has_left(holder.firm) {
            return Err(Problem::invalid(
                "A delisted instrument or a removed firm has no position.",
            ));
        }
        let text = plain(&asked.net.0, Separators::Typed)
            .map_err(|why| Problem::invalid(format!("net: {why:#}.")))?;
        let scale = venue.scale(symbol);
        let size =
            in_units("net", text.trim_start_matches('-'), scale).map_err(|it| place.refuse(it))?;
        let size =
            i64::try_from(size).map_err(|_| place.invalid("net", "is too large", "Lower it"))?;
        let net = if text.starts_with('-') { -size } else { size };
        self.plan.draft.position(&SetPosition { holder, net, symbol, reserved: 0 });
        let whose = venue.holder_words(holder);
        let label = venue.label(symbol);
        let net = Amount::new(net, scale);
        self.say(format!(
            "The counted position of {whose} in {label} is {net}. Resting orders stay."
        ));
        Ok(())
    }
}

/// The settings with their bands and distances in the new units, rounded outwards to the tick.
/// `None` if one of them is too large then.
fn converted(was: &SymbolSettings, Split { new, old, .. }: Split) -> Option<SymbolSettings> {
    let mut then = *was;
    let tick = i128::from(was.definition.tick.0);
    let down = |it: i64| {
        let ticks = (i128::from(it) * i128::from(old)).div_euclid(i128::from(new) * tick);
        i64::try_from(ticks * tick).ok().filter(|it| it.saturating_abs() < Price::NULL.0)
    };
    let up = |it: i64| Some(-down(it.checked_neg()?)?);
    let SymbolSettings { definition, bands, ranges, .. } = &mut then;
    if let Some(low) = bands.low.optional() {
        let low = Price(down(low.0)?);
        bands.low = if is_signed(definition) { low.explicit() } else { low };
    }
    if bands.high != Price::NULL {
        bands.high.0 = up(bands.high.0)?;
    }
    let widths = [
        &mut definition.protection.0,
        &mut bands.dynamic.0,
        &mut ranges.fixed.0,
        &mut ranges.extension.0,
    ];
    for distance in widths.into_iter().filter(|it| (1..Price::NULL.0).contains(*it)) {
        *distance = up(*distance)?;
    }
    Some(then)
}
