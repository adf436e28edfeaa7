//! Computes a *plan*: here, the change that brings the venue to what an operator's request says.
//!
//! Inputs -> outputs: what is in force, and a request -> a draft, and its changes in words.
//! Invariants: a plan is made for one revision, and is checked as a whole, so two entries may swap
//! a name or an account. The matching rules are `RulesVersion::OLDEST_SUPPORTED` or newer, but for
//! a revocation and for what a node logs by itself.
//! Not here: the machine's own check of a draft (gavel-session).

mod affected_balances;
mod affected_orders;
mod assets_and_reconciliation;
mod bands;
mod bust_window;
mod calendars;
mod client_keys;
mod definition_in_smallest_units;
mod firms;
mod fix_sessions;
mod imbalance_publication;
mod instrument_definitions;
mod instruments;
mod loosening;
mod node_config_import;
mod open_after_recovery;
mod phases;
mod products;
mod protection;
mod quotas;
mod reference_prices;
mod schedule_renewal;
mod scoped_limits;
mod splits_and_positions;

pub use bands::{SymbolPlan, effect_of_bands, plan_bands};
pub use bust_window::first_bust_day;
pub use firms::COUNTING;
pub use node_config_import::{Seed, SeedPlan};
pub use phases::{PhasePlan, plan_phase};
pub use quotas::shared_connections;
pub use schedule_renewal::{renewal, tzdata_difference};

use crate::reference_data_copy::{ClientKey, VenueState};
use gavel_api::Problem;
use gavel_api::model::{Instrument, Key, VenueChange, VenueFile, VenueSettings};
use gavel_config::InvalidField;
use gavel_session::reference_data::Draft;
use gavel_types::{CalendarId, Feature, KeyRole, Nanos, SymbolId, TradingPhase};
use serde_json::Value;

/// Most bytes of a new name.
pub const NAME_BYTES_MAX: usize = 32;

/// Most characters of a value in the description of a change.
const VALUE_CHARS_MAX: usize = 120;

/// What a plan needs of the node.
#[derive(Clone, Copy, Debug)]
pub struct Context {
    /// The current time (UTC).
    pub now: Nanos,
    /// Says whether 32 bytes are a public key that may be trusted.
    pub is_key: fn(&[u8; 32]) -> bool,
    /// The node publishes a feed.
    pub has_feed: bool,
}

/// One change of the venue.
#[derive(Clone, Debug, Default)]
pub struct Plan {
    pub draft: Draft,
    /// Mass cancels to commit before `draft`, which would otherwise end many orders in one record.
    pub cancel_first: Draft,
    /// Changes to commit one by one before `draft`. Each cancels some orders that will not fit.
    pub pre_cancels: Vec<Draft>,
    /// The contracts of a venue file that are passed over, because they have expired.
    pub expired: Vec<String>,
    /// Each difference in a sentence; empty if the venue is as requested.
    pub changes: Vec<String>,
    /// True if the change affects risk controls: it sets limits, bands or shares, takes a key or an
    /// account from a firm with limits or a stop of order entry, or removes a FIX session with
    /// those.
    pub touches_risk: bool,
    /// The change lets somebody administer the venue through the order port, act for every FIX
    /// session, move money, or read the drop copy of the whole venue.
    pub grants_admin: bool,
    /// The ids of the FIX sessions whose password or certificate the change withdraws.
    pub withdrawn_fix: Vec<u64>,
    /// Each credential that the change replaces, right that it widens and limit that it loosens.
    pub loosened: Vec<String>,
    /// The names of the FIX sessions that the change adds.
    pub added_fix: Vec<String>,
    /// The names of the existing firms that gain an account.
    pub firms_with_new_accounts: Vec<String>,
    /// How many existing instruments, calendars, firms, keys and FIX sessions the request omits.
    pub left_out: usize,
    /// Why nothing changes, where that is not simply because the venue is as requested.
    pub why_unchanged: Option<String>,
    side_effects: Vec<affected_orders::SideEffect>,
    /// The phases that the request itself asks for, until their effects on orders are counted.
    asked_phases: Vec<(SymbolId, TradingPhase)>,
}

/// Whether the entries of a request must exist.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Expects {
    Either,
    New,
    Existing,
}

struct Planner<'a> {
    before: &'a VenueState,
    /// The state after the steps that are drafted so far.
    after: VenueState,
    context: Context,
    expects: Expects,
    /// The instruments whose reference price in a file is passed over.
    repeated_references: Vec<SymbolId>,
    plan: Plan,
}

/// Where an entry stands in a request, for error messages.
#[derive(Clone, Debug)]
struct EntryLocation {
    section: &'static str,
    nth: usize,
    /// The entry's name or id; empty if it has neither.
    label: String,
}

/// Plans a change of a founded venue.
///
/// # Errors
/// The first thing that is wrong, with a pointer to its entry.
pub fn plan(venue: &VenueState, change: &VenueChange, context: Context) -> Result<Plan, Problem> {
    planned(venue, change, context).map(|planner| planner.plan)
}

/// As [`plan`], and returns the state after the change too. That state's phases, bands, accounts'
/// limits and counts of orders may be out of date.
///
/// # Errors
/// As [`plan`].
pub fn plan_ahead(
    venue: &VenueState,
    change: &VenueChange,
    context: Context,
) -> Result<(Plan, VenueState), Problem> {
    let Planner { plan, mut after, .. } = planned(venue, change, context)?;
    after.index_names();
    Ok((plan, after))
}

/// Plans a [quick emergency control](VenueChange::is_quick_emergency), and returns the state after
/// it too. `venue` may be out of date, except for the reference data's entries and the settings
/// that the stop overwrites.
///
/// # Errors
/// As [`plan`].
pub fn plan_emergency(
    venue: &VenueState,
    change: &VenueChange,
    context: Context,
) -> Result<(Plan, VenueState), Problem> {
    assert!(change.is_quick_emergency(), "any other change needs the whole state");
    let (mut plan, after) = plan_ahead(venue, change, context)?;
    // Remove the counts of resting orders from the descriptions, since they may be out of date.
    for change in &mut plan.changes {
        change.truncate(change.find(instruments::RESTING).unwrap_or(change.len()));
    }
    Ok((plan, after))
}

fn planned<'a>(
    venue: &'a VenueState,
    change: &VenueChange,
    context: Context,
) -> Result<Planner<'a>, Problem> {
    let mut planner = Planner::new(venue, context, Expects::Existing);
    let single;
    let (file, expects) = match change {
        VenueChange::Apply(file) => (file, Expects::Either),
        VenueChange::Add(file) => (file, Expects::New),
        VenueChange::Amend(file) => (file, Expects::Existing),
        VenueChange::Instrument(word, instrument) => {
            let id = venue.symbol(word)?.0;
            if instrument.id.is_some_and(|other| other != id) {
                return Err(Problem::invalid("The id of an instrument cannot change."));
            }
            let instrument = vec![Instrument { id: Some(id), ..(**instrument).clone() }];
            single = VenueFile { instrument, ..VenueFile::default() };
            (&single, Expects::Existing)
        }
        VenueChange::Key(word, key) => {
            let id = client_keys::find(venue, word)?;
            if key.id.is_some_and(|other| other != id) {
                return Err(Problem::invalid("The id of a key cannot change."));
            }
            single = VenueFile {
                key: vec![Key { id: Some(id), ..key.clone() }],
                ..VenueFile::default()
            };
            (&single, Expects::Existing)
        }
        VenueChange::FixNumbers(name, numbers) => {
            planner.set_fix_numbers(name, *numbers)?;
            return Ok(planner);
        }
        VenueChange::ConfirmRollback => return Ok(planner.confirm_rollback()),
        VenueChange::Split(word, split, key) => {
            return planner.split(word, split, key.as_deref()).map(|()| planner);
        }
        VenueChange::CalendarPhase(name, asked) => {
            return planner.calendar_phase(name, asked).map(|()| planner);
        }
        VenueChange::Definition(word, new) => {
            return planner.definition(word, new).map(|()| planner);
        }
        VenueChange::Position(word, new) => return planner.position(word, new).map(|()| planner),
        VenueChange::Reconcile => return Ok(planner.reconcile()),
        VenueChange::Open(asked) => return planner.open(asked).map(|()| planner),
        VenueChange::AdoptTzdata => {
            planner.adopt_tzdata()?;
            return Ok(planner);
        }
        VenueChange::Revoke(word) => {
            planner.revoke(client_keys::find(venue, word)?);
            return Ok(planner);
        }
    };
    planner.expects = expects;
    planner.plan.left_out = venue.symbols.len()
        + venue.calendars.len()
        + venue.firms.len()
        + venue.keys.len()
        + venue.fix.len();
    let settings = file.venue.clone().unwrap_or_default();
    let shifted = planner.calendars(&file.calendar)?;
    planner.default_calendar(&settings)?;
    planner.assets(&file.asset)?;
    planner.tick_tables(&file.tick_table)?;
    planner.instruments(&file.instrument)?;
    planner.users_of_tables(&file.tick_table)?;
    planner.align(&shifted);
    planner.remove_calendars(&file.calendar)?;
    planner.firms(&file.firm)?;
    planner.accounts(&file.account)?;
    planner.scoped_limits(file)?;
    planner.keys(&file.key)?;
    planner.fix_sessions(&file.fix_session)?;
    let has_first_key = venue.keys.is_empty() && !planner.after.keys.is_empty();
    planner.require_keys(settings.requires_keys.unwrap_or(venue.requires_keys() || has_first_key));
    planner.default_quotas(&settings)?;
    planner.imbalances(&settings)?;
    planner.bust_hours(&settings)?;
    planner.check_quotas()?;
    planner.note_rights();
    planner.note_loosened();
    planner.tell_of_repeated_references();
    Ok(planner)
}

/// Plans the entry of a symbol that another cluster is about to move here: its name, its calendar
/// and its state.
///
/// # Errors
/// If another instrument has the name, or the venue lacks the calendar.
pub fn arrival(
    venue: &VenueState,
    symbol: SymbolId,
    given: &Instrument,
    context: Context,
) -> Result<Plan, Problem> {
    let mut planner = Planner::new(venue, context, Expects::Either);
    let place = EntryLocation::new("instrument", 0, Some(symbol));
    let entry = planner
        .overlay_entry(&venue.entry(symbol), given)
        .map_err(|invalid| place.refuse(invalid))?;
    if entry != venue.entry(symbol) {
        planner.put_entry(symbol, entry);
        planner.check_names(&[(symbol, place)])?;
        planner.say(format!(
            "Instrument {} arrives from another cluster.",
            planner.after.label(symbol)
        ));
    }
    Ok(planner.plan)
}

impl<'a> Planner<'a> {
    fn new(before: &'a VenueState, context: Context, expects: Expects) -> Self {
        Self {
            before,
            after: before.clone(),
            context,
            expects,
            repeated_references: Vec::new(),
            plan: Plan::default(),
        }
    }

    /// Sets [`Plan::grants_admin`] and [`Plan::touches_risk`] for changes of keys and accounts.
    fn note_rights(&mut self) {
        let before = self.before;
        let after = &self.after;
        let is_controlled = |firm| {
            before.firms.get(&firm).is_some_and(|it| it.controls != Default::default())
                || !before.scoped_of(crate::show_scoped_limits::of_firm(firm)).is_empty()
        };
        let is_admin = |it: &ClientKey| it.key.identity.role == KeyRole::Admin;
        let is_gateway = |it: &ClientKey| it.is_gateway;
        for key in after.valid_keys() {
            let old = before.keys.get(&key.key.identity.key_id);
            self.plan.grants_admin |= is_admin(key)
                && !old.is_some_and(|old| is_admin(old) && old.key.sessions == key.key.sessions);
            self.plan.grants_admin |= is_gateway(key) && !old.is_some_and(is_gateway);
            self.plan.grants_admin |= key.is_custodian
                && !old.is_some_and(|old| old.is_custodian && old.key.sessions == key.key.sessions);
            self.plan.touches_risk |=
                old.is_some_and(|old| old.firm != key.firm && is_controlled(old.firm));
        }
        self.plan.grants_admin |= before.requires_keys() && !after.requires_keys();
        for (id, old) in before.firms.iter().filter(|(id, _)| is_controlled(**id)) {
            self.plan.touches_risk |= !old.without(after.firms.get(id)).is_empty();
        }
    }

    /// Refuses `key` unless the rules in force have the feature that it needs.
    fn require(&self, feature: Feature, key: &'static str) -> Result<(), InvalidField> {
        if self.before.rules.has(feature) {
            return Ok(());
        }
        let fix = "Once every member runs this build, run `gavel cluster upgrade`";
        Err(InvalidField::new(key, "needs newer matching rules", fix))
    }

    fn say(&mut self, change: String) {
        self.plan.changes.push(change);
    }

    /// Checks that an entry is new, or exists, as the request expects.
    fn expect(&mut self, place: &EntryLocation, exists: bool) -> Result<(), Problem> {
        let EntryLocation { section, label, .. } = place;
        self.plan.left_out = self.plan.left_out.saturating_sub(exists.into());
        match (self.expects, exists) {
            (Expects::New, true) => {
                Err(Problem::conflict("exists", format!("The {section} {label} exists already.")))
            }
            (Expects::Existing, false) => {
                let list = format!("venue {section} show")
                    .replace("venue fix_session show", "fix sessions");
                let detail = format!("There is no {section} {label}. `gavel {list}` lists them.");
                Err(Problem::not_found(detail))
            }
            _ => Ok(()),
        }
    }

    fn default_calendar(&mut self, given: &VenueSettings) -> Result<(), Problem> {
        let Some(name) = &given.calendar else { return Ok(()) };
        let place = EntryLocation::new("venue", 0, None::<&str>);
        let calendar = self.calendar_id(name).map_err(|invalid| place.refuse(invalid))?;
        if calendar != self.after.settings.unwrap_or_default().calendar {
            // Give an entry to each symbol without one, or it would follow the new default
            // calendar.
            for symbol in
                self.before.symbols.keys().filter(|it| !self.before.entries.contains_key(it))
            {
                self.put_entry(*symbol, self.before.entry(*symbol));
            }
            self.set_default_calendar(calendar);
        }
        Ok(())
    }

    fn set_default_calendar(&mut self, calendar: CalendarId) {
        let settings = self.after.settings.get_or_insert_default();
        settings.calendar = calendar;
        self.plan.draft.settings(settings);
        self.say(match self.after.calendar_name(calendar) {
            "" => "New instruments have no calendar.".into(),
            name => format!("New instruments follow the calendar {name}."),
        });
    }

    fn require_keys(&mut self, is_on: bool) {
        if is_on == self.after.requires_keys() {
            return;
        }
        let settings = self.after.settings.get_or_insert_default();
        settings.requires_keys = is_on;
        self.plan.draft.settings(settings);
        self.say(if is_on {
            "Authentication is on: clients without a key are disconnected and refused. Their \
             resting orders stay."
                .into()
        } else {
            "Authentication is off: on a node's host, root and the node's user may trade and \
             administer the venue, and with orders.open everybody. Clients are disconnected."
                .into()
        });
    }
}

impl EntryLocation {
    fn new(section: &'static str, nth: usize, label: Option<impl ToString>) -> Self {
        let label = label.map(|it| it.to_string().chars().take(VALUE_CHARS_MAX).collect());
        Self { section, nth, label: label.unwrap_or_default() }
    }

    fn refuse(&self, InvalidField { key, what, fix }: InvalidField) -> Problem {
        let Self { section, nth, label } = self;
        let detail = format!("{}: {key} {what}. {fix}.", format!("{section} {label}").trim_end());
        let problem = match key {
            "cancel_orders" | "uncross" => Problem::conflict("orders_live", detail),
            "with_balances" => Problem::conflict("has_balances", detail),
            _ => Problem::invalid(detail),
        };
        let entry = if *section == "venue" { "/venue".into() } else { format!("/{section}/{nth}") };
        Problem { pointer: Some(format!("{entry}/{key}").into()), ..problem }
    }

    fn invalid(&self, key: &'static str, what: impl Into<String>, fix: &str) -> Problem {
        self.refuse(InvalidField::new(key, what, fix))
    }

    fn twice(&self, key: &'static str) -> Problem {
        self.invalid(key, "is given twice", &format!("Name each {} once", self.section))
    }
}

/// The refusal of a change that would cancel resting orders.
fn would_cancel(why: &str) -> InvalidField {
    let fix = "Add --cancel-orders to cancel them; their owners are told";
    InvalidField::new("cancel_orders", format!("is not set, and {why}"), fix)
}

fn check_name(key: &'static str, name: &str) -> Result<(), InvalidField> {
    let is_hidden = |letter: char| {
        letter.is_control()
            || letter.is_whitespace() && letter != ' '
            || matches!(letter, '\u{AD}' | '\u{200B}' | '\u{200E}' | '\u{200F}' | '\u{FEFF}')
            || matches!(letter, '\u{202A}'..='\u{202E}' | '\u{2060}'..='\u{2069}')
    };
    let (what, fix) = if name.is_empty() {
        ("is missing".into(), "Give it a name".into())
    } else if name.len() > NAME_BYTES_MAX {
        (format!("has {} bytes", name.len()), format!("The most is {NAME_BYTES_MAX}"))
    } else if name.trim() != name || name.contains(is_hidden) {
        (format!("is {name:?}"), "Remove invisible characters, and spaces at its ends".into())
    } else {
        return Ok(());
    };
    Err(InvalidField { key, what, fix })
}

/// Lists the fields that differ, as `key old -> new`. Without `old`, lists the fields of `new`.
pub(crate) fn differences<T: serde::Serialize>(old: Option<&T>, new: &T) -> String {
    fn shown(value: &Value) -> String {
        let text = match value {
            Value::Null => "none".into(),
            Value::String(text) => text.clone(),
            other => other.to_string().replace('"', ""),
        };
        match text.char_indices().nth(VALUE_CHARS_MAX) {
            Some((end, _)) => format!("{}...", &text[..end]),
            None => text,
        }
    }
    let is_new = old.is_none();
    let old = serde_json::json!(old);
    let new = serde_json::json!(new);
    let keys = [&old, &new].into_iter().filter_map(Value::as_object).flat_map(|it| it.keys());
    let keys: std::collections::BTreeSet<_> = keys.filter(|key| old[key] != new[key]).collect();
    let parts = keys.into_iter().filter(|key| !is_new || *key != "name").map(|key| match is_new {
        true => format!("{key} {}", shown(&new[key])),
        false => format!("{key} {} -> {}", shown(&old[key]), shown(&new[key])),
    });
    parts.collect::<Vec<_>>().join(", ")
}
