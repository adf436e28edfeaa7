//! Plans the listing, change, suspension and delisting of instruments.
//!
//! Invariants: a changed definition is checked like `[[symbol]]` in the configuration. Omitted
//! values adapt: quantities are rescaled, and price bounds are rounded inwards to a new tick.

use super::calendars::phase_at;
use super::{Place, Planner, check_name, differences, would_cancel};
use crate::show;
use crate::state::Entry;
use crate::units::{digits, parse_price, parse_quantity, quantity, snake_case};
use gavel_api::Problem;
use gavel_api::model::{self, Instrument, Listing, Scalar};
use gavel_book::SymbolSettings;
use gavel_config::{Flaw, QTY_SCALE_MAX, check_symbol, parse_stp, qty_most};
use gavel_types::limits::REGISTER_ROWS_MAX;
use gavel_types::{
    BandAction, DefineSymbol, FeedChannel, ITCH_PRICE_MAX, InstrumentEntry, KillScope, Name,
    OperatorAction, Price, Qty, RiskLimits, SetBands, SetPhase, StpInstruction, SymbolId, Table,
    TradingPhase,
};
use std::collections::{BTreeMap, BTreeSet};

/// The default `price_max` of a new instrument.
const PRICE_MAX: Price = Price(1_000_000_000 * 1_000_000_000);
/// The default `qty_max` of a new instrument, in whole units.
const QTY_MAX: u64 = 1_000_000_000;

/// Most *former* instruments whose names the register keeps. A former instrument is a delisted one
/// whose place in the book has gone to a new instrument.
const FORMER_MAX: usize = 16_384;

/// Most orders that a redefinition cancels in one record. For more, a mass cancel goes first.
const CANCELS_AT_ONCE_MAX: u32 = 1_024;

/// In the description of a change, the words that precede the number of an instrument's orders.
pub(super) const RESTING: &str = " Its resting orders";

impl Planner<'_> {
    pub(super) fn instruments(&mut self, given: &[Instrument]) -> Result<(), Problem> {
        let known = self.before.symbols.keys().chain(self.before.entries.keys()).map(|id| id.0);
        let mut last_id = known.chain(given.iter().filter_map(|it| it.id)).max().unwrap_or(0);
        let (mut seen, mut renamed, mut added) = (BTreeSet::new(), Vec::new(), 0);
        for (nth, one) in given.iter().enumerate() {
            let name = one.name.as_ref().map(|name| name.0.as_str());
            let known = one.id.map(SymbolId).or_else(|| self.before.named(name?));
            let label = name.map(String::from).or_else(|| known.map(|id| self.before.label(id)));
            let place = Place::new("instrument", nth, label);
            let is_former = known.is_some_and(|id| self.before.is_former(id));
            let is_defined = known.is_some_and(|id| self.before.symbols.contains_key(&id));
            // A former instrument has no definition, so it is added again under its name.
            let has_own_name = name.and_then(|name| self.before.named(name)) == known;
            let returns = is_former && has_own_name && self.expects == super::Expects::New;
            self.expect(&place, is_defined || is_former && !returns).map_err(|mut problem| {
                if let Some((id, owner)) = one.id.zip(known.and_then(|id| self.before.name(id))) {
                    problem.detail =
                        format!("The instrument {owner} exists already, with id {id}.");
                } else if let Some(id) = one.id.filter(|_| problem.status == 404) {
                    return crate::InForce::unknown_symbol(&id.to_string());
                }
                problem
            })?;
            let listed = Instrument { state: one.state.or(Some(Listing::Listed)), ..one.clone() };
            let one = if returns { &listed } else { one };
            let symbol = known.unwrap_or_else(|| {
                last_id = last_id.saturating_add(1);
                SymbolId(last_id)
            });
            if !seen.insert(symbol) {
                return Err(place.twice(if one.id.is_some() { "id" } else { "name" }));
            }
            added += usize::from(!is_defined && !is_former);
            if is_former && one.state.is_none_or(|it| it == Listing::Delisted) {
                self.rename_former(symbol, one)
            } else {
                self.instrument(symbol, one)
            }
            .map_err(|flaw| place.refuse(flaw))?;
            if self.after.name(symbol) != self.before.name(symbol) {
                renamed.push((symbol, place));
            }
        }
        self.check_names(&renamed)?;
        self.forget_former(added, &seen);
        Ok(())
    }

    /// Plans a new name or calendar for a former instrument, which has nothing else to change.
    fn rename_former(&mut self, symbol: SymbolId, given: &Instrument) -> Result<(), Flaw> {
        let old = self.after.entry(symbol);
        let new = self.overlay_entry(&old, given)?;
        if new != old {
            let (label, calendar) =
                (self.before.label(symbol), self.after.calendar_name(new.calendar));
            self.say(format!(
                "Delisted instrument {label} changes: name {:?}, calendar {calendar:?}.",
                new.name
            ));
            self.put_entry(symbol, new);
        }
        Ok(())
    }

    /// Removes the oldest names of former instruments, up to two for each instrument that is
    /// `added`, while there are too many or the register is half full. The highest id stays, so
    /// that no id is given twice.
    fn forget_former(&mut self, added: usize, named: &BTreeSet<SymbolId>) {
        let before = self.before;
        let ids = before.entries.keys().copied().take(before.entries.len().saturating_sub(1));
        let former: Vec<_> =
            ids.filter(|id| before.is_former(*id) && !named.contains(id)).collect();
        let excess = (former.len() + added).saturating_sub(FORMER_MAX);
        let excess = excess.max((before.rows + added).saturating_sub(REGISTER_ROWS_MAX / 2));
        let forgotten = &former[..excess.min(2 * added).min(former.len())];
        for symbol in forgotten {
            self.plan.draft.remove(Table::Instrument, symbol.0.into());
            self.after.entries.remove(symbol);
        }
        if let [first, .., last] | [first @ last] = forgotten {
            let (count, first, last) = (forgotten.len(), before.label(*first), before.label(*last));
            self.say(format!(
                "Delisted instruments that leave the register: {count}, from {first} to {last}. \
                 Their trades keep their names."
            ));
        }
    }

    /// Refuses a new name that another instrument has.
    pub(super) fn check_names(&self, renamed: &[(SymbolId, Place)]) -> Result<(), Problem> {
        let new: BTreeSet<_> = renamed.iter().map(|(symbol, _)| symbol).collect();
        let others = self.after.entries.iter().filter(|(symbol, _)| !new.contains(symbol));
        let mut owners: BTreeMap<_, _> = others.map(|(id, it)| (it.name.as_str(), *id)).collect();
        for (symbol, place) in renamed {
            if let Some(other) =
                self.after.name(*symbol).and_then(|name| owners.insert(name, *symbol))
            {
                let what = format!("is that of instrument {other} already");
                return Err(place.flaw("name", what, "Give every instrument its own name"));
            }
        }
        Ok(())
    }

    fn instrument(&mut self, symbol: SymbolId, given: &Instrument) -> Result<(), Flaw> {
        if symbol.0 == u32::MAX {
            return Err(Flaw::new(
                "id",
                "would be 4294967295, which means no symbol",
                "Give a lower id",
            ));
        }
        let (old, orders) = self.before.symbols.get(&symbol).copied().unzip();
        let (old_entry, orders) = (self.after.entry(symbol), orders.unwrap_or(0));
        let entry = self.overlay_entry(&old_entry, given)?;
        let mut definition =
            definition(symbol, old.map(|it| it.definition), given, self.before.orders_max)?;
        if self.context.has_feed && old.is_none() && given.price_max.is_none() {
            definition = within_itch(&definition, &entry.name).unwrap_or(definition);
        }
        let base = old.unwrap_or_else(|| closed(definition));
        let new = SymbolSettings { definition, bands: bands(base.bands, given)?, ..base };
        if old == Some(new) && entry == old_entry {
            return Ok(());
        }
        let is_delisted =
            entry.listing == Listing::Delisted && old_entry.listing != Listing::Delisted;
        let cancels = is_delisted || !keeps_orders(&base.definition, &definition);
        let may_cancel = given.cancel_orders == Some(true);
        if cancels && orders > 0 && !may_cancel {
            let why =
                if is_delisted { "delisting ends" } else { "the new definition does not fit" };
            return Err(would_cancel(&format!("{why} its resting orders ({orders})")));
        }
        if old.is_none() || definition != base.definition {
            self.plan.draft.define(&definition, may_cancel);
            if cancels && orders > CANCELS_AT_ONCE_MAX && self.before.has_shares {
                let (all, none) = ((KillScope::Symbol, symbol.0), RiskLimits::default());
                self.plan.clearing.control(all, OperatorAction::MassCancel, none);
            }
        }
        if entry != old_entry || old.is_none() {
            self.put_entry(symbol, entry.clone());
        }
        if new.bands != base.bands {
            self.plan.draft.bands(&new.bands);
            self.plan.touches_risk = true;
        }
        let phase = self.set_phase(symbol, old.map(|it| (it.phase.phase, &old_entry)), &entry);
        let was_on = old.map(|it| FeedChannel::of(&it.definition, &old_entry.name));
        let (old, new) =
            (old.map(|it| self.document(&it, &old_entry)), self.document(&new, &entry));
        let fields = differences(old.as_ref(), &new);
        let verb = if old.is_some() { "changes" } else { "is added" };
        let mut change = format!("Instrument {} {verb}: {fields}.", self.after.label(symbol));
        change.extend(phase.map(|phase| format!(" Its phase is {}.", snake_case(&phase))));
        if self.context.has_feed && was_on != Some(FeedChannel::of(&definition, &entry.name)) {
            change += &channel_words(&definition, &entry.name);
        }
        if base.phase.phase.is_collecting() && phase == Some(TradingPhase::Halt) {
            change += " Its auction is uncrossed, and the orders that do not trade stay.";
        } else if old.is_some() {
            let fate = if cancels && orders > 0 { "are cancelled" } else { "stay" };
            change += &format!("{RESTING} ({orders}) {fate}.");
        }
        if is_delisted && self.before.has_shares {
            change += " Its counted positions end.";
        }
        self.say(change);
        Ok(())
    }

    pub(super) fn overlay_entry(&self, old: &Entry, given: &Instrument) -> Result<Entry, Flaw> {
        let name = given.name.clone().map_or_else(|| old.name.clone(), |name| name.0);
        if name != old.name || given.id.is_none() && name.is_empty() {
            check_name("name", &name)?;
            if stands_for_id(&name) {
                let what = format!("is {name:?}, which is how an instrument without one is called");
                return Err(Flaw::new("name", what, "Choose another name"));
            }
        }
        let calendar =
            given.calendar.as_ref().map_or(Ok(old.calendar), |it| self.calendar_id(it))?;
        Ok(Entry { name, calendar, listing: given.state.unwrap_or(old.listing) })
    }

    /// Drafts the phase change that a new listing state or calendar needs, and returns that phase.
    fn set_phase(
        &mut self,
        symbol: SymbolId,
        old: Option<(TradingPhase, &Entry)>,
        new: &Entry,
    ) -> Option<TradingPhase> {
        let (draft, was) = (&mut self.plan.draft, old.map(|(_, entry)| entry.listing));
        let turns = self.after.calendars.get(&new.calendar);
        let due = turns.map_or(TradingPhase::Continuous, |(_, it)| phase_at(it, self.context.now));
        match new.listing {
            Listing::Listed if was != Some(Listing::Listed) => {
                draft.align(symbol, true);
                Some(due)
            }
            Listing::Listed => {
                let (phase, _) = old.filter(|(_, entry)| entry.calendar != new.calendar)?;
                draft.align(symbol, false);
                Some(if phase == TradingPhase::Halt { phase } else { due })
            }
            listing if was == Some(listing) => None,
            Listing::Suspended => {
                draft.phase(symbol, TradingPhase::Halt, None);
                Some(TradingPhase::Halt)
            }
            Listing::Delisted => {
                // Cancel first: closing would uncross an auction.
                draft.control(
                    (KillScope::Symbol, symbol.0),
                    OperatorAction::MassCancel,
                    RiskLimits::default(),
                );
                draft.phase(symbol, TradingPhase::Closed, None);
                Some(TradingPhase::Closed)
            }
        }
    }

    pub(super) fn put_entry(&mut self, symbol: SymbolId, entry: Entry) {
        let listing = match entry.listing {
            Listing::Listed => gavel_types::Listing::Listed,
            Listing::Suspended => gavel_types::Listing::Suspended,
            Listing::Delisted => gavel_types::Listing::Delisted,
        };
        let (calendar, name) = (entry.calendar, Name::cut(&entry.name));
        self.plan
            .draft
            .instrument(symbol, &InstrumentEntry { calendar, listing, reserved: [0; 3], name });
        self.after.entries.insert(symbol, entry);
    }

    fn document(&self, settings: &SymbolSettings, entry: &Entry) -> Instrument {
        let text = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        Instrument {
            name: text(&entry.name).map(Scalar),
            calendar: text(self.after.calendar_name(entry.calendar)),
            state: Some(entry.listing),
            ..show::instrument(settings)
        }
    }
}

/// True for `#` and a number: the feed's name for the instrument with that id, if it has none.
pub(super) fn stands_for_id(name: &str) -> bool {
    name.strip_prefix('#').is_some_and(|id| id.parse::<u32>().is_ok())
}

/// The definition with `price_max` set to the highest price that ITCH can hold; `None` if the
/// instrument would still not fit the ITCH channel.
fn within_itch(wide: &DefineSymbol, name: &str) -> Option<DefineSymbol> {
    let price_max = Price(ITCH_PRICE_MAX.0 / wide.tick.0 * wide.tick.0);
    let narrow = DefineSymbol { price_max, ..*wide };
    (price_max >= wide.price_min && FeedChannel::obstacle(&narrow, name).is_none())
        .then_some(narrow)
}

fn channel_words(definition: &DefineSymbol, name: &str) -> String {
    match FeedChannel::obstacle(definition, name) {
        None => " Its market data is on the channel itch.".into(),
        Some(why) => format!(" Its market data is on the channel wide: {why}."),
    }
}

/// True if every order that fits the old definition fits the new one.
fn keeps_orders(old: &DefineSymbol, new: &DefineSymbol) -> bool {
    (old.tick, old.qty_scale) == (new.tick, new.qty_scale)
        && old.lot.0.is_multiple_of(new.lot.0)
        && new.price_min <= old.price_min
        && new.price_max >= old.price_max
        && new.qty_max >= old.qty_max
}

fn definition(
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

fn bands(old: SetBands, given: &Instrument) -> Result<SetBands, Flaw> {
    let high = parse_price("band_high", &given.band_high)?;
    let new = SetBands {
        low: parse_price("band_low", &given.band_low)?.unwrap_or(old.low),
        high: high.map_or(old.high, |it| if it == Price(0) { Price::NULL } else { it }),
        dynamic: parse_price("band_dynamic", &given.band_dynamic)?.unwrap_or(old.dynamic),
        action: given.band_action.map_or(old.action, |action| match action {
            model::BandAction::Reject => BandAction::Reject,
            model::BandAction::Halt => BandAction::Halt,
        }),
        ..old
    };
    if new.high < new.low {
        let what =
            format!("({}) would be below band_low ({})", new.high.decimal(), new.low.decimal());
        return Err(Flaw::new("band_high", what, "Raise it, or write 0 for none"));
    }
    Ok(new)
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
    SymbolSettings { definition, phase, bands }
}
