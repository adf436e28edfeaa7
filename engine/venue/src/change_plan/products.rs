//! Plans the venue's tick tables, and each instrument's table and contract.
//!
//! Invariants: an instrument has its own copy of its table, so an edit specifies each user anew. No
//! contract is listed after its expiry.
//! Limits: [`TICK_TABLES_MAX`].

use super::affected_orders::Consent;
use super::instrument_definitions::{
    check_least_value, closed, definition, least_quantity, within_itch,
};
use super::{EntryLocation, Expects, Planner, check_name};
use crate::assets_and_fees;
use crate::bands_and_volatility_ranges::with_bands;
use crate::calendar::{Rules, parse_date};
use crate::product_terms::{is_signed, overlay, parse_expiry};
use crate::reference_data_copy::{Entry, VenueState};
use crate::value_formats::{find_named, instant, parse_price, price};
use gavel_api::Problem;
use gavel_api::model::{self, Instrument, Listing};
use gavel_book::SymbolSettings;
use gavel_config::InvalidField;
use gavel_types::{CalendarId, Nanos, Price, Product, SymbolId, Table, TickRow, TickTable};
use std::collections::{BTreeMap, BTreeSet, btree_map};

const TICK_TABLES_MAX: u64 = 256;

impl Planner<'_> {
    /// Adds and changes tick tables.
    pub(super) fn tick_tables(&mut self, given: &[model::TickTable]) -> Result<(), Problem> {
        let mut names = BTreeSet::new();
        for (nth, one) in given.iter().enumerate() {
            let place = EntryLocation::new("tick_table", nth, one.name.as_ref());
            if !names.insert(&one.name) {
                return Err(place.twice("name"));
            }
            self.tick_table(one).map_err(|invalid| place.refuse(invalid))?;
        }
        Ok(())
    }

    fn tick_table(&mut self, given: &model::TickTable) -> Result<(), InvalidField> {
        let name = given.name.as_deref().unwrap_or_default();
        check_name("name", name)?;
        if TickTable::built_in(name).is_some() {
            return Err(InvalidField::new(
                "name",
                "is that of a built-in table",
                "Choose another name",
            ));
        }
        let (id, old) = table_named(self.before, name).unzip();
        if given.removed == Some(true) || given.rows.is_none() && old.is_some() {
            return Ok(());
        }
        let fix = "Write rows such as { from = \"0\", tick = \"0.01\" }";
        let invalid = |why| InvalidField::new("rows", format!("make no table: {why}"), fix);
        let field = |text| parse_price("rows", text)?.ok_or_else(|| invalid("a row lacks a key"));
        let rows = given.rows.iter().flatten();
        let rows = rows.map(|it| Ok(TickRow { from: field(&it.from)?, tick: field(&it.tick)? }));
        let table = TickTable::new(name, &rows.collect::<Result<Vec<_>, InvalidField>>()?)
            .map_err(invalid)?;
        if old == Some(table) {
            return Ok(());
        }
        let free = (1..=TICK_TABLES_MAX).find(|id| !self.after.tick_tables.contains_key(id));
        let what = format!("would be one tick table more than {TICK_TABLES_MAX}");
        let id =
            id.or(free).ok_or_else(|| InvalidField::new("name", what, "Remove a table first"))?;
        self.plan.draft.tick_table(id, &table);
        self.after.tick_tables.insert(id, table);
        let rows =
            table.rows().iter().map(|it| format!("{} from {}", price(it.tick), price(it.from)));
        let verb = if old.is_some() { "changes to" } else { "is added" };
        self.say(format!("Tick table {name} {verb}: {}.", Vec::from_iter(rows).join(", ")));
        Ok(())
    }

    /// Gives edited tables to the instruments that the request has not named, and removes tables.
    pub(super) fn users_of_tables(&mut self, given: &[model::TickTable]) -> Result<(), Problem> {
        for (nth, one) in given.iter().enumerate() {
            let name = one.name.as_deref().unwrap_or_default();
            let Some((id, table)) = table_named(&self.after, name) else { continue };
            let place = EntryLocation::new("tick_table", nth, Some(name));
            let cancel_orders = one.cancel_orders;
            let here = self.after.symbols.iter().filter(|(id, _)| !self.after.moved.contains(id));
            let tables = here.map(|(symbol, (it, _))| (*symbol, &it.product.ticks));
            let mut users = tables.filter(|(_, own)| own.name == table.name);
            if one.removed == Some(true) {
                if let Some((user, _)) = users.next() {
                    let what = format!("is set, but instrument {} uses it", self.after.label(user));
                    return Err(place.invalid("removed", what, "Give that another tick first"));
                }
                self.plan.draft.remove(Table::Ticks, id);
                self.after.tick_tables.remove(&id);
                self.say(format!("Tick table {name} is removed."));
                continue;
            }
            let entry =
                Instrument { ticks: one.name.clone(), cancel_orders, ..Instrument::default() };
            let consent = Consent { place, cancel_orders, uncross: None };
            for symbol in Vec::from_iter(users.filter(|it| *it.1 != table).map(|it| it.0)) {
                self.instrument(symbol, &entry, false, &consent).map_err(|invalid| {
                    let what =
                        format!("of instrument {} {}", self.before.label(symbol), invalid.what);
                    consent.place.refuse(InvalidField { what, ..invalid })
                })?;
            }
        }
        Ok(())
    }

    /// The entry with the close of that trading day in place of an expiry that is only a date.
    /// `known` keeps the calendars that were parsed for earlier entries.
    pub(super) fn with_expiry_time(
        &self,
        symbol: Option<SymbolId>,
        given: &Instrument,
        known: &mut BTreeMap<CalendarId, Rules>,
    ) -> Result<Instrument, InvalidField> {
        let Some(date) = given.expires.as_ref().and_then(|it| parse_date("expires", it).ok())
        else {
            return Ok(given.clone());
        };
        let invalid = |why: &str| {
            let fix = "Write a trading day of its calendar, or a time with its offset";
            InvalidField::new("expires", format!("is {date}, {why}"), fix)
        };
        let default = self.after.settings.unwrap_or_default().calendar;
        let own = symbol.map_or(default, |it| self.after.calendar_id(it));
        let id = given.calendar.as_ref().map_or(Ok(own), |it| self.calendar_id(it))?;
        let (calendar, _) =
            self.after.calendars.get(&id).ok_or_else(|| invalid("but it has no calendar"))?;
        let rules = match known.entry(id) {
            btree_map::Entry::Occupied(entry) => entry.into_mut(),
            btree_map::Entry::Vacant(entry) => entry.insert(Rules::parse(calendar)?),
        };
        let close = rules.close_of(date)?.filter(|it| rules.trades_on(date) || self.is_past(*it));
        let close = close.ok_or_else(|| invalid("which is no trading day"))?;
        Ok(Instrument { expires: Some(instant(close).into()), ..given.clone() })
    }

    /// True for a venue file's entry whose contract has expired, and does not trade any more.
    pub(super) fn is_over(&self, symbol: Option<SymbolId>, given: &Instrument) -> bool {
        let own =
            symbol.and_then(|id| Some(self.before.symbol_settings(id)?.product.contract.expires));
        let asked = given.expires.as_ref().map_or(own, |it| parse_expiry(it).ok());
        let is_delisted = symbol.is_some_and(|id| self.before.listing(id) == Listing::Delisted);
        self.expects == Expects::Either
            && asked.is_some_and(|it| self.is_past(it))
            && (is_delisted || own.is_none_or(|it| self.is_past(it)))
    }

    /// True if an entry gives a contract that has expired a later expiry.
    pub(super) fn is_renewed(&self, symbol: SymbolId, given: &Instrument) -> bool {
        let asked = given.expires.as_ref().and_then(|it| parse_expiry(it).ok());
        self.before
            .symbol_settings(symbol)
            .is_some_and(|it| self.is_past(it.product.contract.expires))
            && asked > Some(self.context.now)
    }

    fn is_past(&self, expires: Nanos) -> bool {
        expires != Nanos(0) && expires <= self.context.now
    }

    /// The definition, product and bands that an instrument with this `entry` has after `given`.
    pub(super) fn settings(
        &self,
        symbol: SymbolId,
        entry: &Entry,
        given: &Instrument,
    ) -> Result<SymbolSettings, InvalidField> {
        let old = self.before.symbol_settings(symbol).map(|it| self.with_present_assets(*it));
        let old = old.as_ref();
        let was = old.map(|it| it.product).unwrap_or_default();
        let ticks = self.ticks(symbol, &was.ticks, given)?;
        let contract = assets_and_fees::overlay(was.contract, given, &self.after.assets)?;
        let mut product = Product { contract: overlay(contract, given)?, ticks };
        let mut definition = definition(symbol, old, (given, &product), self.before.orders_max)?;
        product.contract.qty_min = least_quantity(old, given, &definition)?;
        if self.context.has_feed && old.is_none() && given.price_max.is_none() {
            definition = within_itch(&definition, &entry.name).unwrap_or(definition);
        }
        if old.is_none_or(|it| (it.definition, it.product) != (definition, product)) {
            check_least_value(&definition, &product.contract)?;
            assets_and_fees::check_funding(&definition, &product.contract)?;
        }
        let mut new = SymbolSettings {
            definition,
            product,
            ..old.copied().unwrap_or_else(|| closed(definition))
        };
        let expires = product.contract.expires;
        let is_asked =
            expires != was.contract.expires || self.before.listing(symbol) == Listing::Delisted;
        if is_asked && self.is_past(expires) && entry.listing != Listing::Delisted {
            let what = format!("is {}, which has passed", instant(expires));
            return Err(InvalidField::new(
                "expires",
                what,
                "Give the instrument a later expiry, or none",
            ));
        }
        if old.is_some_and(|it| is_signed(&it.definition)) && !is_signed(&definition) {
            new.bands.low = new.bands.low.max(Price(0));
            new.bands.high = if new.bands.high > Price(0) { new.bands.high } else { Price::NULL };
        }
        with_bands(new, given)
    }

    fn ticks(
        &self,
        symbol: SymbolId,
        old: &TickTable,
        given: &Instrument,
    ) -> Result<TickTable, InvalidField> {
        let own = |name| table_named(&self.after, name).map(|(_, table)| table);
        let name = match (given.ticks.as_deref(), &given.tick) {
            (None | Some(""), Some(_)) => return Ok(TickTable::default()),
            (Some(_), Some(_)) => {
                return Err(InvalidField::new(
                    "ticks",
                    "is given beside tick",
                    "Give only one of them",
                ));
            }
            (name, None) => name.unwrap_or(old.name.as_str()),
        };
        // An instrument that has left the cluster cannot change, and an emergency control must not
        // change one.
        let keeps_copy = self.before.moved.contains(&symbol)
            || given.ticks.is_none() && self.expects != Expects::Either;
        let copy = (name == old.name.as_str()).then_some(*old);
        let found = copy.filter(|_| keeps_copy).or_else(|| own(name)).or(copy);
        let tables = self.after.tick_tables.values().map(|it| (it.name.as_str(), *it));
        let found = found.or_else(|| TickTable::built_in(&name.to_lowercase()));
        found.or_else(|| find_named(tables, name)).ok_or_else(|| {
            let fix = "Choose rts11-1 to rts11-6, add a [[tick_table]], or give a tick instead";
            InvalidField::new("ticks", format!("is {name:?}, which does not exist"), fix)
        })
    }
}

fn table_named(venue: &VenueState, name: &str) -> Option<(u64, TickTable)> {
    venue.tick_tables.iter().find(|(_, it)| it.name.as_str() == name).map(|(id, it)| (*id, *it))
}
