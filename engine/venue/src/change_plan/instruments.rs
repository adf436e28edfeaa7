//! Plans the listing, change, suspension and delisting of instruments.
//!
//! Invariants: no resting order comes to stand under the name of another instrument.
//! Not here: the values of a definition (instrument_definitions.rs).

use super::affected_orders::{Consent, Effect};
use super::calendars::phase_at;
use super::instrument_definitions::{channel_words, closed, keeps_quantities};
use super::phases::{MAY_BE_EXTENDED, may_be_extended};
use super::{EntryLocation, Planner, check_name, differences, would_cancel};
use crate::reference_data_copy::Entry;
use crate::state_to_documents;
use crate::value_formats::snake_case;
use gavel_api::Problem;
use gavel_api::model::{Instrument, Listing, Scalar};
use gavel_book::SymbolSettings;
use gavel_config::InvalidField;
use gavel_session::reference_data::Draft;
use gavel_types::limits::REFERENCE_DATA_ROWS_MAX;
use gavel_types::{
    Asset, FeedChannel, InstrumentEntry, KillScope, Name, OperatorAction, RiskLimits, SymbolId,
    Table, TradingPhase,
};
use std::collections::{BTreeMap, BTreeSet};

/// Most *former* instruments whose names the reference data keeps. A former instrument is a
/// delisted one whose place in the book has gone to a new instrument.
const FORMER_MAX: usize = 16_384;

/// Most orders that a redefinition cancels in one record. For more, a mass cancel goes first.
const CANCELS_AT_ONCE_MAX: u32 = 1_024;

/// In the description of a change, the words that precede the number of an instrument's orders.
pub(super) const RESTING: &str = " Its resting orders";

impl Planner<'_> {
    pub(super) fn instruments(&mut self, given: &[Instrument]) -> Result<(), Problem> {
        let known = self.before.symbols.keys().chain(self.before.entries.keys()).map(|id| id.0);
        let mut last_id = known.chain(given.iter().filter_map(|it| it.id)).max().unwrap_or(0);
        let mut seen = BTreeSet::new();
        let mut renamed = Vec::new();
        let mut added = 0;
        let mut calendars = BTreeMap::new();
        let relabelled = self.relabelled(given);
        for (nth, one) in given.iter().enumerate() {
            let name = one.name.as_ref().map(|name| name.0.as_str());
            let known = one.id.map(SymbolId).or_else(|| self.before.named(name?));
            let label = name.map(String::from).or_else(|| known.map(|id| self.before.label(id)));
            let place = EntryLocation::new("instrument", nth, label);
            let timed = self.with_expiry_time(known, one, &mut calendars);
            let one = &timed.map_err(|invalid| place.refuse(invalid))?;
            let is_former = known.is_some_and(|id| self.before.is_former(id));
            let is_defined = known.is_some_and(|id| self.before.symbols.contains_key(&id));
            if self.is_over(known, one) {
                self.expect(&place, is_defined)?;
                self.plan.expired.push(place.label);
                continue;
            }
            // A former instrument has no definition, so it is added again under its name.
            let has_own_name = name.and_then(|name| self.before.named(name)) == known;
            let returns = is_former && has_own_name && self.expects == super::Expects::New;
            self.expect(&place, is_defined || is_former && !returns).map_err(|mut problem| {
                if let Some((id, owner)) = one.id.zip(known.and_then(|id| self.before.name(id))) {
                    problem.detail =
                        format!("The instrument {owner} exists already, with id {id}.");
                } else if let Some(id) = one.id.filter(|_| problem.status == 404) {
                    return crate::VenueState::unknown_symbol(&id.to_string());
                }
                problem
            })?;
            let state = if returns { Listing::Listed } else { Listing::Suspended };
            let listed = Instrument { state: one.state.or(Some(state)), ..one.clone() };
            let one = if returns || known.is_some_and(|id| self.is_renewed(id, one)) {
                &listed
            } else {
                one
            };
            let symbol = known.unwrap_or_else(|| {
                last_id = last_id.saturating_add(1);
                SymbolId(last_id)
            });
            if symbol.0 == u32::MAX {
                let what = "would be 4294967295, which means no symbol";
                return Err(place.invalid("id", what, "Give a lower id"));
            }
            if !seen.insert(symbol) {
                return Err(place.twice(if one.id.is_some() { "id" } else { "name" }));
            }
            added += usize::from(!is_defined && !is_former);
            if is_former && one.state.is_none_or(|it| it == Listing::Delisted) {
                self.rename_former(symbol, one)
            } else {
                let Instrument { cancel_orders, uncross, .. } = *one;
                let consent = Consent { place: place.clone(), cancel_orders, uncross };
                self.instrument(symbol, one, relabelled.contains(&symbol), &consent)
            }
            .map_err(|invalid| place.refuse(invalid))?;
            if self.after.name(symbol) != self.before.name(symbol) {
                renamed.push((symbol, place));
            }
        }
        self.check_names(&renamed)?;
        self.forget_former(added, &seen);
        Ok(())
    }

    /// The instruments between which a request passes a name.
    fn relabelled(&self, given: &[Instrument]) -> BTreeSet<SymbolId> {
        let names = given.iter().filter_map(|it| Some((SymbolId(it.id?), &*it.name.as_ref()?.0)));
        let renamed: BTreeMap<_, _> =
            names.filter(|(id, name)| self.before.name(*id) != Some(name)).collect();
        let pairs = renamed.iter().filter_map(|(id, name)| Some([*id, self.before.named(name)?]));
        let gives_up =
            |owner| renamed.contains_key(&owner) && self.before.listing(owner) != Listing::Delisted;
        pairs.filter(|[_, owner]| gives_up(*owner)).flatten().collect()
    }

    /// Plans a new name or calendar for a former instrument, which has nothing else to change.
    fn rename_former(&mut self, symbol: SymbolId, given: &Instrument) -> Result<(), InvalidField> {
        let old = self.after.entry(symbol);
        let new = self.overlay_entry(&old, given)?;
        if new != old {
            let label = self.before.label(symbol);
            let calendar = self.after.calendar_name(new.calendar);
            self.say(format!(
                "Delisted instrument {label} changes: name {:?}, calendar {calendar:?}.",
                new.name
            ));
            self.put_entry(symbol, new);
        }
        Ok(())
    }

    /// Removes the oldest names of former instruments, up to two for each instrument that is
    /// `added`, while there are too many or the reference data is half full. The highest id stays,
    /// so that no id is given twice.
    fn forget_former(&mut self, added: usize, named: &BTreeSet<SymbolId>) {
        let before = self.before;
        let ids = before.entries.keys().copied().take(before.entries.len().saturating_sub(1));
        let former: Vec<_> =
            ids.filter(|id| before.is_former(*id) && !named.contains(id)).collect();
        let excess = (former.len() + added).saturating_sub(FORMER_MAX);
        let excess = excess.max((before.rows + added).saturating_sub(REFERENCE_DATA_ROWS_MAX / 2));
        let forgotten = &former[..excess.min(2 * added).min(former.len())];
        for symbol in forgotten {
            self.plan.draft.remove(Table::Instrument, symbol.0.into());
            self.after.entries.remove(symbol);
            if self.after.given_references.remove(symbol).is_some() {
                self.plan.draft.remove(Table::GivenReference, symbol.0.into());
            }
        }
        if let [first, .., last] | [first @ last] = forgotten {
            let count = forgotten.len();
            let first = before.label(*first);
            let last = before.label(*last);
            self.say(format!(
                "Delisted instruments that leave the reference data: {count}, from {first} to {last}. \
                 Their trades keep their names."
            ));
        }
    }

    /// Refuses a new name that another instrument has.
    pub(super) fn check_names(&self, renamed: &[(SymbolId, EntryLocation)]) -> Result<(), Problem> {
        let new: BTreeSet<_> = renamed.iter().map(|(symbol, _)| symbol).collect();
        let others = self.after.entries.iter().filter(|(symbol, _)| !new.contains(symbol));
        let mut owners: BTreeMap<_, _> = others.map(|(id, it)| (it.name.as_str(), *id)).collect();
        for (symbol, place) in renamed {
            if let Some(other) =
                self.after.name(*symbol).and_then(|name| owners.insert(name, *symbol))
            {
                let what = format!("is that of instrument {other} already");
                return Err(place.invalid("name", what, "Give every instrument its own name"));
            }
        }
        Ok(())
    }

    pub(super) fn instrument(
        &mut self,
        symbol: SymbolId,
        given: &Instrument,
        is_relabelled: bool,
        consent: &Consent,
    ) -> Result<(), InvalidField> {
        let (old, orders) = self.before.symbols.get(&symbol).copied().unzip();
        let old = old.map(|it| self.with_present_assets(it));
        let old_entry = self.after.entry(symbol);
        let orders = orders.unwrap_or(0);
        let entry = self.overlay_entry(&old_entry, given)?;
        let new = self.settings(symbol, &entry, given)?;
        let base = old.unwrap_or_else(|| closed(new.definition));
        let reference = self.new_reference(&new, given)?;
        if old == Some(new) && entry == old_entry {
            let repriced = reference.map(|it| self.put_reference(&new, it, consent));
            self.plan.changes.extend(repriced);
            return Ok(());
        }
        self.check_assets_stay(&base, &new)?;
        let is_delisted =
            entry.listing == Listing::Delisted && old_entry.listing != Listing::Delisted;
        let is_redefined = (new.definition, new.product) != (base.definition, base.product);
        let reasons = [
            (is_delisted, "delisting ends"),
            (is_relabelled, "a name that passes between instruments would re-label"),
            (assets(&base) != assets(&new), "a change of its assets ends"),
            (
                !keeps_quantities(&base.definition, &new.definition),
                "the new definition does not fit",
            ),
        ];
        let why = reasons.iter().find_map(|(holds, why)| holds.then_some(why));
        let cancels = why.is_some();
        let may_cancel = given.cancel_orders == Some(true);
        if let Some(why) = why.filter(|_| orders > 0 && !may_cancel) {
            return Err(would_cancel(&format!("{why} its resting orders ({orders})")));
        }
        let is_many = orders > CANCELS_AT_ONCE_MAX;
        if is_relabelled && orders > 0 || cancels && is_many && is_redefined {
            cancel_all(&mut self.plan.cancel_first, symbol);
        }
        if is_relabelled && old.is_some() {
            cancel_all(&mut self.plan.draft, symbol);
        }
        if old.is_none() || is_redefined {
            self.put_definition(&base, &new, may_cancel);
        }
        if super::loosening::loosens_bounds(&base.definition, &new.definition, given) {
            self.plan.loosened.push(format!("the bounds of {}", self.after.label(symbol)));
        }
        // The machine marks an expiry in the instrument's entry.
        let lacks_entry =
            new.product.contract.expires.0 != 0 && !self.after.entries.contains_key(&symbol);
        if entry != old_entry || old.is_none() || lacks_entry {
            self.put_entry(symbol, entry.clone());
        }
        if is_redefined && orders > 0 && !cancels {
            self.note(Effect::InvalidOrders(new.into()), self.after.label(symbol), consent);
        }
        if (new.bands, new.ranges) != (base.bands, base.ranges) {
            self.plan.draft.ranges(&new.bands, &new.ranges);
            self.plan.touches_risk = true;
            self.after.take_symbol(symbol, new);
            if super::loosening::loosens_bands(&base, &new) {
                self.plan.loosened.push(format!("the bands of {}", self.after.label(symbol)));
            }
        }
        if new.auction_rules != base.auction_rules {
            self.plan.draft.auction_rules(symbol, new.auction_rules);
        }
        // The price comes before the phase, whose uncross may need it.
        let repriced = reference.map(|it| self.put_reference(&new, it, consent));
        let was = old.map(|it| (it.phase.phase, &old_entry));
        let phase = self.set_phase(symbol, was, &entry, given.auction == Some(true));
        if (new.bands, new.ranges) != (base.bands, base.ranges) {
            let effect = Effect::Bands(new.bands, new.ranges, phase.unwrap_or(base.phase.phase));
            self.note(effect, self.after.label(symbol), consent);
        }
        if let Some(phase) = phase.filter(|_| !cancels) {
            self.note_transition(symbol, phase, consent);
        }
        let mut change =
            self.describe(old.as_ref().map(|it| (it, &old_entry)), (&new, &entry), phase);
        change.extend(old.map(|it| self.fate_of_orders(&it, phase, (orders, cancels))));
        if is_delisted {
            change += " Its counted positions end.";
        }
        self.say(change);
        self.plan.changes.extend(repriced);
        Ok(())
    }

    /// Refuses other assets for a funded instrument that has had orders. A request names no assets,
    /// so one that is on its way, or is made from an old definition, would trade the new ones.
    fn check_assets_stay(
        &self,
        old: &SymbolSettings,
        new: &SymbolSettings,
    ) -> Result<(), InvalidField> {
        let is_unused = self.before.unused_symbols.contains(&old.definition.symbol);
        if is_unused || !old.product.contract.funding.is_funded() || assets(old) == assets(new) {
            return Ok(());
        }
        let key = if assets(old)[0] == assets(new)[0] { "quote" } else { "base" };
        let what =
            "would change, but the instrument may have had orders that meant its present assets";
        let fix =
            "Delist it, and add a new instrument. Rename the old one to give the new one its name";
        Err(InvalidField::new(key, what, fix))
    }

    pub(super) fn put_definition(
        &mut self,
        old: &SymbolSettings,
        new: &SymbolSettings,
        may_cancel: bool,
    ) {
        let symbol = new.definition.symbol;
        let currency = old.product.contract.currency;
        self.plan.draft.specify(&new.definition, &new.product, may_cancel);
        if new.definition.qty_scale != old.definition.qty_scale {
            self.convert_limits(
                symbol,
                [new, old].map(|it| 10_u64.pow(it.definition.qty_scale.into())),
            );
        }
        // Another currency takes the instrument out of the limits in this one.
        self.plan.touches_risk |= ![Name::default(), new.product.contract.currency]
            .contains(&currency)
            && self.before.scoped.iter().any(|it| it.currency == currency);
        // A multiplier changes what every limit on value allows.
        self.plan.touches_risk |= self.before.symbols.contains_key(&symbol)
            && new.product.contract.multiplier != old.product.contract.multiplier;
        self.after.take_symbol(symbol, *new);
    }

    /// Says what becomes of an instrument's orders, unless the book shows a side effect.
    fn fate_of_orders(
        &self,
        old: &SymbolSettings,
        phase: Option<TradingPhase>,
        (orders, cancels): (u32, bool),
    ) -> String {
        let (auction, fate) =
            match old.phase.phase.is_collecting() && phase == Some(TradingPhase::Halt) {
                false => ("", "stay"),
                true if old.after_call == Some(TradingPhase::Closed) => {
                    (crate::CLOSE_IS_CUT, "expire or stay")
                }
                true => (" Its auction is frozen.", "stay"),
            };
        let fate = if cancels && orders > 0 { "are cancelled" } else { fate };
        let ends_quotes = phase == Some(TradingPhase::Halt) && orders > 0 && !cancels;
        let quotes = if ends_quotes { " Any quotes among them end." } else { "" };
        format!("{auction}{RESTING} ({orders}) {fate}.{quotes}")
    }

    /// Says what changes in an instrument, apart from its orders.
    fn describe(
        &self,
        old: Option<(&SymbolSettings, &Entry)>,
        (new, entry): (&SymbolSettings, &Entry),
        phase: Option<TradingPhase>,
    ) -> String {
        let rescales =
            old.is_some_and(|(it, _)| it.definition.qty_scale != new.definition.qty_scale);
        let funding = |it: &SymbolSettings| it.product.contract.funding;
        let has_new_rates =
            old.is_some_and(|(it, _)| assets(it) == assets(new) && funding(it) != funding(new));
        let said_phase = phase.map(|to| phase_words(old, (new, entry), to));
        let was_on = old.map(|(it, entry)| FeedChannel::of(&it.definition, &entry.name));
        let old = old.map(|(it, entry)| self.document(it, entry));
        let fields = differences(old.as_ref(), &self.document(new, entry));
        let fields = if fields.is_empty() { "the rows of its tick table" } else { &fields };
        let verb = if old.is_some() { "changes" } else { "is added" };
        let label = self.after.label(new.definition.symbol);
        let mut change = format!("Instrument {label} {verb}: {fields}.");
        change.extend(said_phase);
        let waits = phase.is_some() && self.after.halted_calendars.contains(&entry.calendar);
        if waits && entry.listing == Listing::Listed {
            let name = gavel_api::shell_word(self.after.calendar_name(entry.calendar));
            change += &format!(" It opens with `gavel venue phase --calendar {name} scheduled`.");
        }
        change.extend(has_new_rates.then_some(crate::assets_and_fees::RATES_STAY));
        if rescales {
            change += " Its counted positions and its own limits are rounded to the new scale.";
        }
        if self.context.has_feed && was_on != Some(FeedChannel::of(&new.definition, &entry.name)) {
            change += &channel_words(&new.definition, &entry.name);
        }
        change
    }

    pub(super) fn overlay_entry(
        &self,
        old: &Entry,
        given: &Instrument,
    ) -> Result<Entry, InvalidField> {
        let name = given.name.clone().map_or_else(|| old.name.clone(), |name| name.0);
        if name != old.name || given.id.is_none() && name.is_empty() {
            check_name("name", &name)?;
            if stands_for_id(&name) {
                let what = format!("is {name:?}, which is how an instrument without one is called");
                return Err(InvalidField::new("name", what, "Choose another name"));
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
        by_auction: bool,
    ) -> Option<TradingPhase> {
        let was = old.map(|(_, entry)| entry.listing);
        let joins_calendar = old.is_none_or(|(_, entry)| {
            entry.listing != Listing::Listed || entry.calendar != new.calendar
        });
        if new.listing == Listing::Listed
            && joins_calendar
            && self.after.halted_calendars.contains(&new.calendar)
        {
            let was_halted = old.is_some_and(|(phase, _)| phase == TradingPhase::Halt);
            if was != Some(Listing::Suspended) {
                self.mark_own_halt(symbol, was_halted);
            }
            self.plan.draft.phase(symbol, TradingPhase::Halt, None);
            return Some(TradingPhase::Halt);
        }
        let draft = &mut self.plan.draft;
        let transitions = self.after.calendars.get(&new.calendar);
        let due =
            transitions.map_or(TradingPhase::Continuous, |(_, it)| phase_at(it, self.context.now));
        match new.listing {
            Listing::Listed if was != Some(Listing::Listed) => {
                if by_auction && due == TradingPhase::Continuous {
                    draft.phase(symbol, TradingPhase::OpeningAuction, None);
                    return Some(TradingPhase::OpeningAuction);
                }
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
                cancel_all(draft, symbol);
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
        let calendar = entry.calendar;
        let name = Name::cut(&entry.name);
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
            ..state_to_documents::instrument(settings)
        }
    }
}

fn assets(settings: &SymbolSettings) -> [Asset; 2] {
    let funding = &settings.product.contract.funding;
    [funding.base, funding.quote]
}

fn cancel_all(draft: &mut Draft, symbol: SymbolId) {
    draft.control((KillScope::Symbol, symbol.0), OperatorAction::MassCancel, RiskLimits::default());
}

/// True for `#` and a number: the feed's name for the instrument with that id, if it has none.
pub(super) fn stands_for_id(name: &str) -> bool {
    name.strip_prefix('#').is_some_and(|id| id.parse::<u32>().is_ok())
}

/// The sentence on an instrument's new phase. One that gets another calendar during an auction ends
/// that as its calendar would.
fn phase_words(
    old: Option<(&SymbolSettings, &Entry)>,
    (new, entry): (&SymbolSettings, &Entry),
    to: TradingPhase,
) -> String {
    let ends_call = to == TradingPhase::Continuous
        && old.is_some_and(|(it, was)| {
            (it.phase.phase.is_collecting() || it.has_auction) && was.listing == entry.listing
        });
    if ends_call && may_be_extended(new) {
        return format!(" Its auction is due to end. {MAY_BE_EXTENDED}");
    }
    format!(" Its phase is {}.", snake_case(&to))
}
