//! Copies a node's *seed* into the reference data: its `[[symbol]]` names, `[[hours]]` and key
//! file.
//!
//! Inputs -> outputs: the current seed and the one that was copied last -> a change of the venue.
//! Invariants: only a difference between the two is planned, so a file that is merely out of date
//! undoes nothing.
//! Not here: the rules for keys (key_file_import.rs).

mod key_file_import;

use super::calendars::phase_at;
use super::client_keys::unowned;
use super::instruments::stands_for_id;
use super::{Context, EntryLocation, Expects, Plan, Planner};
use crate::calendar::of_hours;
use crate::reference_data_copy::{Entry, VenueState};
use crate::state_to_documents;
use gavel_api::Problem;
use gavel_api::model::{Calendar, Key, Listing};
use gavel_config::Settings;
use gavel_contract::{SessionKey, SymbolSpec, TradingHours};
use gavel_types::{Feature, FirmId, Name, Nanos, SettingsEntry, Sharing, SymbolId, TradingPhase};
use key_file_import::unclaimed;
use std::collections::{BTreeMap, BTreeSet};

/// The name of the calendar that is made from `[[hours]]` without symbols. For hours with symbols,
/// the first symbol's id is appended to this name.
const HOURS: &str = "hours";

/// What a node's configuration and key file say about the venue. The node stores the seed that it
/// last took into the reference data, to find later edits.
#[derive(Clone, Debug, Default, PartialEq, serde::Serialize, serde::Deserialize)]
#[serde(default)]
pub struct Seed {
    names: BTreeMap<u32, String>,
    calendars: BTreeMap<String, Calendar>,
    /// By symbol: the name of its calendar, if its hours are not the default.
    followed: BTreeMap<u32, String>,
    /// The entries of the key file; `None` without `sessions.keys`.
    keys: Option<BTreeMap<u64, Key>>,
    /// The ids of the keys that were revoked because they were removed from this node's key file.
    withdrawn: BTreeSet<u64>,
    /// The first eight bytes of each public key that an edit of this node's key file has replaced.
    replaced: BTreeSet<u64>,
    /// By key id: the revision that the reference data's key had when it last matched the key file.
    agreed: BTreeMap<u64, u64>,
    /// The ids of the keys of unknown origin and without a firm that the reference data held when
    /// the node had no stored seed, as after a restore. They may come from an older key file.
    inherited: BTreeSet<u64>,
}

/// The change that a node's files call for.
#[derive(Debug)]
pub struct SeedPlan {
    pub plan: Plan,
    /// The seed that the node is to store once the change is committed.
    pub taken: Seed,
    /// A warning for each edit of the files that is ignored because the reference data overrules
    /// it.
    pub ignored: Vec<String>,
    /// The venue's state after the change.
    pub after: VenueState,
}

impl Seed {
    /// Builds the seed from a node's configuration and the `keys` of its file `sessions.keys`.
    #[must_use]
    pub fn new(settings: &Settings, keys: &[SessionKey]) -> Self {
        let mut seed = Self::default();
        let cut = |name: &str| Name::<64>::cut(name).as_str().to_owned();
        let mut counts = BTreeMap::new();
        settings
            .plan
            .book
            .symbols
            .iter()
            .for_each(|it| *counts.entry(cut(&it.name)).or_insert(0) += 1);
        for SymbolSpec { symbol, name, .. } in &settings.plan.book.symbols {
            // A configuration may repeat a name, or use an id as one; the reference data may not.
            let is_own = name.is_empty() || counts[&cut(name)] == 1 && !stands_for_id(name);
            let numbered = || format!("{}#{symbol}", Name::<32>::cut(name).as_str());
            seed.names.insert(symbol.0, if is_own { cut(name) } else { numbered() });
        }
        let times = |it: &TradingHours| (it.begins_s, it.ends_s, it.utc_offset_s, it.weekdays);
        let default = settings.default_hours.as_ref();
        seed.calendars.extend(default.map(|hours| (HOURS.into(), of_hours(HOURS, hours))));
        let mut names = BTreeMap::new();
        for hours in settings.plan.hours.iter().filter(|it| Some(times(it)) != default.map(times)) {
            let name =
                names.entry(times(hours)).or_insert_with(|| format!("{HOURS}-{}", hours.symbol));
            seed.calendars.entry(name.clone()).or_insert_with(|| of_hours(name, hours));
            seed.followed.insert(hours.symbol.0, name.clone());
        }
        let document =
            |key: &SessionKey| (key.identity.key_id, state_to_documents::key(&unowned(key), None));
        seed.keys = settings.keys.as_ref().map(|_| keys.iter().map(document).collect());
        seed
    }

    /// The calendar that the files give a symbol.
    #[must_use]
    pub fn calendar_of(&self, symbol: SymbolId) -> Option<&Calendar> {
        self.calendars.get(self.followed.get(&symbol.0).map_or(HOURS, String::as_str))
    }

    /// Whether the venue differs from what the files say: in its symbols, its hours and its keys.
    #[must_use]
    pub fn overruled(&self, venue: &VenueState, symbols: &[SymbolSpec]) -> [bool; 3] {
        let is_same = |spec: &SymbolSpec| {
            let Some(it) = venue.symbol_settings(spec.symbol).map(|it| it.definition) else {
                return false;
            };
            (it.tick, it.price_min, it.price_max, it.protection)
                == (spec.tick, spec.price_min, spec.price_max, spec.protection)
                && (it.lot, it.qty_max, it.qty_scale, it.stp)
                    == (spec.lot, spec.qty_max, spec.qty_scale, spec.stp)
                && self.has_entry_of(venue, spec.symbol)
        };
        let has_symbols = venue.symbols.len() == symbols.len() && symbols.iter().all(is_same);
        let has_hours =
            venue.symbols.keys().all(|it| venue.calendar_of(*it) == self.calendar_of(*it));
        let valid = venue
            .valid_keys()
            .map(|it| (it.key.identity.key_id, state_to_documents::key(it, None)));
        let has_keys = self.keys == venue.requires_keys().then(|| valid.collect());
        let is_founded = venue.settings.is_some();
        [!has_symbols, is_founded && !has_hours, is_founded && !has_keys]
    }

    /// True if a symbol is listed, under the name that the files give it.
    #[must_use]
    pub fn has_entry_of(&self, venue: &VenueState, symbol: SymbolId) -> bool {
        let name = self.names.get(&symbol.0).map_or("", String::as_str);
        venue.name(symbol).unwrap_or_default() == name && venue.listing(symbol) == Listing::Listed
    }

    /// A substitute for the stored seed, at a node that has none: it assumes that the reference
    /// data already reflects the files. But if the venue has no keys, the files' keys count as new,
    /// so that the venue is not left without authentication by mistake.
    #[must_use]
    pub fn presumed(&self, venue: &VenueState) -> Self {
        let keys = self.keys.clone().filter(|_| !venue.keys.is_empty());
        let unowned = unclaimed(venue).filter(|it| keys.is_some() && it.firm == FirmId::NONE);
        let inherited = unowned.map(|it| it.key.identity.key_id).collect();
        Self { keys, inherited, ..self.clone() }
    }

    /// Founds the venue, or else plans what has changed since `last`. `keys` are the keys from
    /// which this seed was made. `is_fresh` is true if an operator has just had the files read. If
    /// hours have changed, the plan includes their phase changes that were due after `since`.
    ///
    /// # Errors
    /// If the reference data has no room for the calendars.
    pub fn plan(
        &self,
        (venue, last): (&VenueState, &Self),
        (keys, is_fresh): (&[SessionKey], bool),
        since: Nanos,
        context: Context,
    ) -> Result<SeedPlan, Problem> {
        let mut planner = Planner::new(venue, context, Expects::Either);
        let nothing = Self::default();
        let last = if venue.settings.is_some() { last } else { &nothing };
        if venue.settings.is_none() {
            let sharing =
                if venue.rules.has(Feature::Quotas) { Sharing::On } else { Sharing::Undecided };
            let settings = SettingsEntry { sharing, ..SettingsEntry::default() };
            planner.plan.draft.settings(planner.after.settings.insert(settings));
            planner.say("The venue is founded.".into());
        }
        let withdrawn = last.withdrawn.clone();
        let agreed = last.agreed.clone();
        let mut taken = Self { withdrawn, agreed, replaced: last.replaced.clone(), ..self.clone() };
        planner.seed_hours(last, self, since)?;
        let mut ignored = planner.seed_names(last, self);
        // A log from before the reference data has had its keys in the file alone.
        let has_old_keys =
            venue.settings.is_none() && (since > Nanos(0) || !venue.keys_in_use.is_empty());
        let need_tls = venue.rules.has(Feature::Tls) && !has_old_keys;
        ignored.extend(planner.seed_keys(last, &mut taken, (keys, is_fresh), need_tls));
        planner.claim_keys(&taken, &last.inherited);
        let left = unclaimed(&planner.after).map(|it| it.key.identity.key_id);
        taken.inherited = left.filter(|id| last.inherited.contains(id)).collect();
        taken.note_agreement(&planner.after);
        planner.after.index_names();
        Ok(SeedPlan { plan: planner.plan, taken, ignored, after: planner.after })
    }
}

impl Planner<'_> {
    fn seed_hours(&mut self, last: &Seed, new: &Seed, since: Nanos) -> Result<(), Problem> {
        for (name, calendar) in &new.calendars {
            let is_missing =
                self.before.calendar_named(name).is_none() && last.followed != new.followed;
            if last.calendars.get(name) != Some(calendar) || is_missing {
                self.calendar(calendar).map_err(|invalid| {
                    EntryLocation::new("calendar", 0, Some(name)).refuse(invalid)
                })?;
            }
        }
        let name_in = |seed: &Seed, symbol| {
            seed.calendar_of(symbol).and_then(|it| it.name.clone()).unwrap_or_default()
        };
        let named = last.followed.keys().chain(new.followed.keys()).map(|id| SymbolId(*id));
        for symbol in self.before.symbols.keys().copied().chain(named).collect::<BTreeSet<_>>() {
            let had = name_in(last, symbol);
            let has = name_in(new, symbol);
            let entry = self.after.entry(symbol);
            // An instrument that an operator has given another calendar keeps it.
            let is_own = self.before.calendar_name(entry.calendar) != had
                && !new.followed.contains_key(&symbol.0);
            let calendar = self
                .calendar_id(&has)
                .ok()
                .filter(|_| had != has && !is_own)
                .unwrap_or(entry.calendar);
            if calendar != entry.calendar {
                let words = if has.is_empty() {
                    "no calendar".into()
                } else {
                    format!("the calendar {has}")
                };
                self.say(format!("Instrument {} follows {words}.", self.after.label(symbol)));
            }
            if calendar != entry.calendar
                || had != has && !self.before.entries.contains_key(&symbol)
            {
                self.put_entry(symbol, Entry { calendar, ..entry });
            }
            self.make_up(symbol, since);
        }
        let default = |seed: &Seed| if seed.calendars.contains_key(HOURS) { HOURS } else { "" };
        let in_force = self.before.calendar_name(self.before.settings.unwrap_or_default().calendar);
        if default(last) != default(new) && in_force == default(last) {
            self.set_default_calendar(self.calendar_id(default(new)).unwrap_or_default());
        }
        Ok(())
    }

    /// If a symbol's hours change, plans the ends and starts of trading days that were due after
    /// `since` under the new hours. Before the venue is founded, the sequencer does that.
    fn make_up(&mut self, symbol: SymbolId, since: Nanos) {
        let is_halted = self
            .before
            .symbol_settings(symbol)
            .is_none_or(|it| it.phase.phase == TradingPhase::Halt);
        let is_same = self.before.calendar_of(symbol) == self.after.calendar_of(symbol);
        if self.before.settings.is_none()
            || is_same
            || is_halted
            || !self.after.follows_transitions(symbol)
        {
            return;
        }
        let Some((_, transitions)) = self.after.calendars.get(&self.after.calendar_id(symbol))
        else {
            return;
        };
        let missed = || {
            transitions
                .iter()
                .filter(|transition| since < transition.at() && transition.at() <= self.context.now)
        };
        if missed().any(|transition| transition.phase == TradingPhase::Closed) {
            self.plan.draft.phase(symbol, TradingPhase::Closed, None);
        }
        if missed().any(|transition| transition.begins_day)
            && phase_at(transitions, self.context.now) != TradingPhase::Closed
        {
            self.plan.draft.align(symbol, false);
        }
    }

    fn seed_names(&mut self, last: &Seed, new: &Seed) -> Vec<String> {
        let is_new = |id: &u32| last.names.get(id) != new.names.get(id);
        let mut ignored = Vec::new();
        for (id, name) in new.names.iter().filter(|(id, _)| is_new(id)) {
            let symbol = SymbolId(*id);
            let entry = self.after.entry(SymbolId(*id));
            let owner = self
                .before
                .named(name)
                .filter(|it| *it != symbol && !(new.names.contains_key(&it.0) && is_new(&it.0)));
            if let Some(owner) = owner {
                ignored.push(format!(
                    "Instrument {id} keeps its name: instrument {owner} is named {name}."
                ));
            } else if entry.name != *name || !self.after.entries.contains_key(&symbol) {
                self.put_entry(symbol, Entry { name: name.clone(), ..entry });
                self.say(format!("Instrument {id} is named {name}."));
            }
        }
        ignored
    }
}
