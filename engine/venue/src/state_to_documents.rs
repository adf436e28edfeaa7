//! Converts the venue's current state to the documents of the admin API and the venue file.

use crate::calendar::{as_request, date_of, unless_empty};
use crate::product_terms::{shown_table, with_product};
use crate::reference_data_copy::{ClientKey, FirmInForce, VenueState};
use crate::show_scoped_limits::{of_account, of_firm};
use crate::value_formats::{instant, price, quantity, snake_case};
use gavel_api::model::{
    self, AccountLimits, CalendarState, Calendars, Firm, FirmState, Firms, Instrument, Key, Keys,
    LimitChange, Listing, Quotas, VenueFile, VenueSettings,
};
use gavel_book::SymbolSettings;
use gavel_config::stp_name;
use gavel_types::{
    Decimal, Feature, FirmId, Imbalances, Nanos, Price, QuotaEntry, RiskLimits, Sharing,
    SplitEntry, StpInstruction,
};
use std::collections::{BTreeMap, BTreeSet};

/// Most upcoming transitions that are shown for one calendar.
const NEXT_TRANSITIONS_MAX: usize = 10;

pub(crate) fn imbalances(extent: Imbalances) -> &'static str {
    match extent {
        Imbalances::Full => "full",
        Imbalances::Usual | Imbalances::Displayed => "displayed",
        Imbalances::Off => "off",
    }
}

/// The venue as a document. Values that a new entry would have anyway are left out.
#[must_use]
pub fn show(venue: &VenueState) -> VenueFile {
    let default = venue.calendar_name(venue.settings.unwrap_or_default().calendar);
    // A first key turns authentication on, unless the document that adds it says otherwise.
    let is_implied = venue.requires_keys() != venue.keys.is_empty();
    let extent = venue.settings.unwrap_or_default().imbalances;
    let settings = VenueSettings {
        calendar: text(default),
        requires_keys: (!is_implied).then_some(venue.requires_keys()),
        default_quotas: venue
            .settings
            .is_some_and(|it| it.sharing == Sharing::Off)
            .then_some(false),
        imbalances: (extent != Imbalances::Usual).then(|| imbalances(extent).into()),
        bust_hours: venue.settings.map(|it| u32::from(it.bust_hours)).filter(|it| *it != 0),
        loosen: None,
    };
    let of_symbol = |(settings, _): &(SymbolSettings, u32)| {
        let entry = venue.entry(settings.definition.symbol);
        let calendar = venue.calendar_name(entry.calendar);
        Instrument {
            name: text(&entry.name).map(Into::into),
            calendar: (!calendar.is_empty() || !default.is_empty()).then(|| calendar.into()),
            // Omit the state `listed`, so that applying this file later ends no suspension.
            state: (entry.listing != Listing::Listed).then_some(entry.listing),
            ..instrument(settings)
        }
    };
    let limited = venue.account_limits.keys().chain(venue.protections.keys());
    let ids: BTreeSet<_> = limited.chain(&venue.frozen).collect();
    let accounts = ids.into_iter().map(|id| AccountLimits {
        id: Some(id.0),
        frozen: venue.frozen.contains(id).then_some(true),
        limits: venue.account_limits.get(id).and_then(|it| if_set(limits(it))),
        scoped_limits: venue.shown_scopes(of_account(*id)),
        protection: venue.protections.get(id).and_then(|it| if_set(quote_limits(it))),
    });
    let mut fix_session: Vec<_> = venue.fix.values().map(|it| venue.fix_definition(it)).collect();
    fix_session.sort_by(|a, b| a.name.cmp(&b.name));
    let assets = venue.assets.iter().map(|it| model::Asset {
        name: text(it.name.as_str()),
        decimals: Some(it.decimals),
        rename: None,
    });
    VenueFile {
        venue: (settings != VenueSettings::default()).then_some(settings),
        asset: assets.collect(),
        calendar: venue.calendars.values().map(|(calendar, _)| as_request(calendar)).collect(),
        instrument: venue.symbols.values().map(of_symbol).collect(),
        tick_table: venue.tick_tables.values().map(shown_table).collect(),
        firm: venue.firms.keys().map(|id| whole_firm(venue, *id)).collect(),
        account: accounts
            .filter(|it| *it != AccountLimits { id: it.id, ..<_>::default() })
            .collect(),
        key: keys(venue).keys,
        fix_session,
    }
}

/// The calendars, with their transitions after `now`.
#[must_use]
pub fn calendars(venue: &VenueState, now: Nanos) -> Calendars {
    let mut counts = BTreeMap::new();
    for symbol in venue.symbols.keys().filter(|it| venue.listing(**it) != Listing::Delisted) {
        *counts.entry(venue.calendar_id(*symbol)).or_insert(0) += 1;
    }
    let calendars = venue.calendars.iter().map(|(id, (calendar, transitions))| {
        let next =
            transitions.iter().filter(|transition| transition.at() > now).map(|transition| {
                model::Transition {
                    time: instant(transition.at()),
                    phase: snake_case(&transition.phase),
                    day: date_of(transition.day.0.into()).to_string(),
                }
            });
        CalendarState {
            calendar: calendar.clone(),
            instruments: counts.get(id).copied().unwrap_or(0),
            next: next.take(NEXT_TRANSITIONS_MAX).collect(),
            scheduled_until: transitions.last().map(|transition| instant(transition.at())),
        }
    });
    Calendars { calendars: calendars.collect() }
}

#[must_use]
pub fn firms(venue: &VenueState) -> Firms {
    let mut counts = BTreeMap::new();
    venue.valid_keys().for_each(|key| *counts.entry(key.firm).or_insert(0) += 1);
    let firms = venue.firms.iter().map(|(id, own)| FirmState {
        firm: whole_firm(venue, *id),
        keys: counts.get(id).copied().unwrap_or(0),
        stopped: own.controls.is_stopped,
        killed: own.controls.is_killed,
    });
    Firms { firms: firms.collect() }
}

#[must_use]
pub fn keys(venue: &VenueState) -> Keys {
    let keys = venue.keys.values().map(|own| whole_key(venue, own));
    Keys { requires_keys: venue.requires_keys(), keys: keys.collect(), fingerprint: None }
}

/// A key with what only the reference data says of it, and no key file.
pub(crate) fn whole_key(venue: &VenueState, own: &ClientKey) -> Key {
    let plaintext = venue.rules.has(Feature::Tls) && !own.needs_tls && !own.is_revoked;
    Key { plaintext: plaintext.then_some(true), ..key(own, venue.firm_name(own.firm)) }
}

/// A symbol's definition, product and bands.
pub(crate) fn instrument(settings: &SymbolSettings) -> Instrument {
    let definition = &settings.definition;
    let if_set = |it: Price| (it != Price(0) && it != Price::NULL).then(|| price(it));
    let in_units = |units| Some(quantity(units, definition.qty_scale).into());
    Instrument {
        id: Some(definition.symbol.0),
        tick: settings.product.ticks.rows().is_empty().then(|| price(definition.tick)),
        lot: in_units(definition.lot.0),
        qty_scale: Some(definition.qty_scale),
        price_min: Some(price(definition.price_min)),
        price_max: Some(price(definition.price_max)),
        qty_max: in_units(definition.qty_max.0),
        stp: (definition.stp != StpInstruction::Allow).then(|| stp_name(definition.stp).into()),
        protection: if_set(definition.protection),
        ..with_product(settings, crate::shown_bands(settings))
    }
}

fn whole_firm(venue: &VenueState, id: FirmId) -> Firm {
    Firm { scoped_limits: venue.shown_scopes(of_firm(id)), ..firm(&venue.firms[&id]) }
}

/// A firm without its scoped limits.
pub(crate) fn firm(own: &FirmInForce) -> Firm {
    let [maker_fee, taker_fee, auction_fee] = crate::shown_fees(own.fees);
    Firm {
        name: Some(own.name.clone()),
        accounts: Some(own.accounts.iter().map(|account| account.0).collect()),
        account_range: own.range.as_ref().map(crate::firm_accounts::shown_range),
        maker_fee,
        taker_fee,
        auction_fee,
        default_account: (!own.accounts.is_empty() || own.range.is_some())
            .then_some(own.default_account.0),
        stp: text(stp_name(own.stp)),
        removed: own.has_left.then_some(true),
        limits: (own.controls.limits != RiskLimits::default())
            .then(|| limits(&own.controls.limits)),
        quotas: (own.quotas != QuotaEntry::default()).then(|| quotas(&own.quotas)),
        ..Firm::default()
    }
}

/// The shares that are set for a firm.
#[must_use]
pub fn quotas(entry: &QuotaEntry) -> Quotas {
    Quotas {
        sessions: if_set(entry.sessions),
        connections: if_set(entry.connections),
        orders: if_set(entry.orders),
        levels: if_set(entry.levels),
        positions: if_set(entry.positions),
        accounts: if_set(entry.accounts),
        rows: if_set(entry.rows),
    }
}

fn if_set<T: Default + PartialEq>(value: T) -> Option<T> {
    (value != T::default()).then_some(value)
}

pub(crate) fn limits(limits: &RiskLimits) -> LimitChange {
    LimitChange {
        qty_max: if_set(limits.qty_max.0),
        notional_max: if_set(limits.notional_max).map(|it| Decimal(it.into()).to_string().into()),
        position_max: if_set(limits.position_max.0),
        collar: if_set(limits.collar.0).map(|it| price(Price(it))),
        orders_max: if_set(limits.orders_max),
        rate_per_s: if_set(limits.rate_per_s),
        rate_burst: if_set(limits.rate_burst),
        duplicate_ms: if_set(limits.duplicate_ms),
    }
}

/// The limits of a market-maker protection that are set.
#[must_use]
pub fn quote_limits(limits: &gavel_types::ProtectionLimits) -> model::QuoteLimits {
    let scale = gavel_types::ProtectionLimits::SCALE;
    let in_units = |millionths| if_set(millionths).map(|it| crate::quantity(it, scale).into());
    model::QuoteLimits {
        quote_volume_max: in_units(limits.volume_max),
        quote_net_max: in_units(limits.net_max),
        quote_fills_max: if_set(limits.fills_max),
        quote_window_ms: if_set(limits.window_ms),
    }
}

pub(crate) fn key(
    ClientKey { key, is_revoked, is_gateway, is_custodian, .. }: &ClientKey,
    firm: Option<&str>,
) -> Key {
    Key {
        id: Some(key.identity.key_id),
        name: Some(key.name.clone()),
        firm: firm.map(String::from),
        role: Some(match (is_gateway, is_custodian) {
            (true, _) => "gateway".into(),
            (_, true) => "custodian".into(),
            _ => snake_case(&key.identity.role),
        }),
        public_key: Some(gavel_text::hex(&key.public_key)),
        sessions: unless_empty(key.sessions.iter().map(ToString::to_string).collect()),
        plaintext: None,
        revoked: is_revoked.then_some(true),
    }
}

pub(crate) fn text(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.into())
}

/// A split that was made, as the admin API shows it.
#[must_use]
pub fn past_split(split: &SplitEntry) -> model::PastSplit {
    model::PastSplit { new: split.new, old: split.old, time: instant(split.time) }
}
