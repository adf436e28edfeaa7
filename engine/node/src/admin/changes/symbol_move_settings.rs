//! The *settings* that go with a symbol that moves to another cluster, as named texts. Both
//! clusters must agree on them, except on the *entry*: the symbol's name, calendar and state.
//!
//! Invariants: a symbol whose name and trading hours come from the configuration is sent without an
//! entry, and takes those of the target's configuration.

use crate::admin::service::Service;
use crate::observe::api_conversions::position_max;
use crate::observe::executor_queries::Query;
use crate::venue::commit_change::refusal;
use crate::venue::configured_reference_data::context;
use gavel_admin::Caller;
use gavel_api::model::{Calendar, Consistency, Instrument, Note, SymbolCopy, SymbolMove};
use gavel_api::{Problem, lock};
use gavel_book::{Holder, SymbolSettings, moves_guards, moves_protected_orders};
use gavel_contract::Clock;
use gavel_types::{FirmId, MoveCommand, SymbolId};
use gavel_venue::{FIRM_SETTING, Owners, Seed, is_signed, product_terms, snake_case};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The setting that carries a symbol's name, calendar and state, as JSON. It is not compared.
const ENTRY: &str = "instrument";
/// The prefix of the name of a setting that holds a calendar's definition.
const CALENDAR: &str = "calendar ";

/// The setting with a symbol's tick table and contract, which the rows of a move do not carry.
const PRODUCT: &str = "the instrument's ticks and contract";

/// The setting of a move that older rules would damage. A target of 0.5.0 checks it.
const RULES: &str = "version 5 of the matching rules";

/// The same for a move that brings protected orders.
const QUOTE_RULES: &str = "version 6 of the matching rules";

const NOT_SET: &str = "not set";

impl Service {
    /// The settings that older rules do not know: the product, the scoped limits and protection.
    pub(super) fn terms_of_move(
        &self,
        symbol: SymbolId,
        commands: &[MoveCommand],
        owners: &Owners,
    ) -> Result<BTreeMap<String, String>, Problem> {
        let mut terms = self.reader.cached_venue().scoped_terms(symbol, Some(owners));
        let own = self.own_settings(symbol)?;
        terms.extend(own.as_ref().and_then(product_terms).map(|text| (PRODUCT.into(), text)));
        if !terms.is_empty()
            || moves_guards(commands)
            || own.is_some_and(|it| is_signed(&it.definition))
        {
            terms.insert(RULES.into(), "needed".into());
        }
        if moves_protected_orders(commands) {
            terms.insert(QUOTE_RULES.into(), "needed".into());
        }
        Ok(terms)
    }

    fn own_settings(&self, symbol: SymbolId) -> Result<Option<SymbolSettings>, Problem> {
        Ok(self.reader.executed(Query::Symbol(symbol), Consistency::Stale)?.symbol.map(|it| it.0))
    }

    /// Refuses a copy whose product is not that of this cluster's symbol, which it would take on.
    fn compare_product(&self, symbol: SymbolId, copy: &SymbolCopy) -> Result<(), Problem> {
        let here = self.own_settings(symbol)?.as_ref().and_then(product_terms);
        let [there, here] = [copy.settings.get(PRODUCT), here.as_ref()]
            .map(|it| it.map_or(NOT_SET, String::as_str));
        let detail = format!(
            "The clusters differ in {PRODUCT}: {there} at the source, {here} at the target. Give \
             the target these terms with `gavel venue instrument add --id {symbol} --suspended` or \
             `change`; see docs/operating/moving-symbols.md."
        );
        if here == there { Ok(()) } else { Err(Problem::conflict("settings_differ", detail)) }
    }

    /// The settings to send with `symbol`. `keys` are the client keys that entered its orders.
    pub(in crate::admin) fn settings_of_move(
        &self,
        symbol: SymbolId,
        keys: &BTreeSet<u64>,
        owners: &Owners,
    ) -> impl Iterator<Item = (String, String)> {
        let venue = self.reader.cached_venue();
        let is_named_by_file = Seed::new(&self.start.settings, &[]).has_entry_of(&venue, symbol);
        let calendar = venue.calendar_of(symbol).and_then(|it| it.name.clone());
        let mut names: Vec<_> = keys.iter().map(|id| format!("key {id}")).collect();
        names.push("conventions".into());
        let firms = keys.iter().filter_map(|id| venue.firm_name(venue.keys.get(id)?.firm));
        names.extend(firms.map(|name| format!("{FIRM_SETTING}{name}")).collect::<BTreeSet<_>>());
        names.extend(owners.settings(&venue));
        let entry = (!is_named_by_file || !self.follows_hours(symbol)).then(|| Instrument {
            name: venue.name(symbol).map(|name| name.to_owned().into()),
            calendar: Some(calendar.clone().unwrap_or_default()),
            state: Some(venue.listing(symbol)),
            ..Instrument::default()
        });
        names.extend(if entry.is_some() {
            calendar.map(|it| format!("{CALENDAR}{it}"))
        } else {
            Some("hours".into())
        });
        let compared =
            names.into_iter().map(move |name| (name.clone(), self.setting(symbol, &name)));
        compared.chain(entry.map(|entry| (ENTRY.into(), serde_json::json!(entry).to_string())))
    }

    /// Refuses a move that would let a firm's position limit begin again at 0.
    pub(in crate::admin) fn check_firm_positions(&self, symbol: SymbolId) -> Result<(), Problem> {
        if self.reader.cached_venue().firm_name(FirmId(1)).is_none() {
            return Ok(());
        }
        let limited = self.reader.committed(move |machine| {
            let book = machine.machine();
            let mut held = book.counted_positions().filter(|it| it.symbol == symbol && it.net != 0);
            held.find_map(|position| match position.holder {
                Holder::Firm(firm) if position_max(book, firm, symbol) > 0 => {
                    machine.reference_data().firm(firm)
                }
                _ => None,
            })
        })?;
        limited.map_or(Ok(()), |firm| {
            let detail = format!(
                "Firm {} has a position limit and a position in the instrument, which would not move. \
                 Remove the limit for the move, or limit its accounts instead.",
                firm.name.as_str()
            );
            Err(Problem::conflict("firm_position", detail))
        })
    }

    pub(in crate::admin) fn compare_settings(
        &self,
        symbol: SymbolId,
        copy: &SymbolCopy,
    ) -> Result<(), Problem> {
        self.compare_product(symbol, copy)?;
        let mut limits = self.reader.cached_venue().scoped_terms(symbol, None);
        let is_left = |name: &str| ![ENTRY, PRODUCT, RULES, QUOTE_RULES].contains(&name);
        for (name, there) in copy.settings.iter().filter(|(name, _)| is_left(name)) {
            let here = limits.remove(name).unwrap_or_else(|| self.setting(symbol, name));
            if here != *there {
                let detail = format!(
                    "The clusters differ in {name}: {there} at the source, {here} at the target."
                );
                return Err(Problem::conflict("settings_differ", detail));
            }
        }
        Ok(())
    }

    /// Gives an arriving symbol the name, the calendar and the state that it has at its source.
    pub(in crate::admin) fn take_entry(
        &self,
        asked: &SymbolMove,
        caller: &Caller,
        dry_run: bool,
    ) -> Result<(), Problem> {
        let Some(text) = asked.copy.as_ref().and_then(|copy| copy.settings.get(ENTRY)) else {
            return Ok(());
        };
        let entry = serde_json::from_str(text)
            .map_err(|_| Problem::invalid("copy has a damaged entry."))?;
        let _planning = gavel_api::lock(&self.writer.planning);
        let venue = self.reader.committed_reference_data(Consistency::Stale)?;
        let plan = gavel_venue::arrival(
            &venue,
            SymbolId(asked.symbol),
            &entry,
            context(self.clock.now().utc),
        )
        .map_err(|why| Problem::conflict("settings_differ", why.detail))?;
        if let Some(change) = plan.changes.first().filter(|_| !dry_run) {
            let note =
                Note { changes: vec![text.clone()], idempotency: None, ..caller.note(change) };
            let receipt = self.writer.commit(&plan.draft, Some(venue.revision), &note)?;
            receipt.outcome.map_err(|why| refusal(why, &venue))?;
        }
        Ok(())
    }

    /// True if the symbol has the hours that the configuration gives it.
    fn follows_hours(&self, symbol: SymbolId) -> bool {
        let venue = self.reader.cached_venue();
        let seed = Seed::new(&self.start.settings, &[]);
        venue.settings.is_none() || venue.calendar_of(symbol) == seed.calendar_of(symbol)
    }

    /// This cluster's value of the named setting, as text to compare with the other cluster's
    /// value.
    fn setting(&self, symbol: SymbolId, name: &str) -> String {
        let settings = &self.start.settings;
        let venue = self.reader.cached_venue();
        let json = |calendar: &Calendar| serde_json::json!(calendar).to_string();
        let found = match (name, name.strip_prefix(CALENDAR)) {
            ("conventions", _) => {
                Some(gavel_config::conventions_set(&settings.plan.book.conventions).join(", "))
            }
            ("hours", _) if !self.follows_hours(symbol) => venue.calendar_of(symbol).map(json),
            ("hours", _) => settings.plan.hours.iter().find(|it| it.symbol == symbol).map(|it| {
                format!(
                    "{} s to {} s at UTC{:+} s on days {:07b}",
                    it.begins_s, it.ends_s, it.utc_offset_s, it.weekdays
                )
            }),
            (_, Some(calendar)) => venue.calendar(calendar).map(json),
            _ => name
                .strip_prefix(FIRM_SETTING)
                .map_or_else(|| self.describe_key(name), |it| venue.firm_terms(it)),
        };
        found.filter(|text| !text.is_empty()).unwrap_or_else(|| NOT_SET.into())
    }

    /// The value of the setting named `key ID`: a description of that client key and its firm.
    fn describe_key(&self, name: &str) -> Option<String> {
        let (admitted, venue) =
            (Arc::clone(&lock(&self.examiner.admitted)), self.reader.cached_venue());
        if !admitted.is_required {
            return Some("not asked for".into());
        }
        let id: u64 = name.strip_prefix("key ")?.parse().ok()?;
        let key = admitted.keys.values().find(|it| it.identity.key_id == id)?;
        let public = gavel_text::hex(&key.public_key);
        let sessions: BTreeSet<_> = key.sessions.iter().map(|it| format!(" {it}")).collect();
        let mut text =
            format!("{public} {}{}", snake_case(&key.identity.role), String::from_iter(sessions));
        let firm = venue.keys.get(&id).and_then(|it| venue.firm_name(it.firm));
        text.extend(firm.map(|firm| format!(" of firm {firm}")));
        Some(text)
    }
}
