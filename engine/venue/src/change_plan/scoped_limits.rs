//! Plans the limits of accounts and firms by instrument or currency, and collars in percent.
//!
//! Invariants: limits are drafted ascending by key, so that the book counts each new account once.

use super::{COUNTING, EntryLocation, Expects, Planner, differences};
use crate::product_terms::parse_currency;
use crate::show_scoped_limits::{of_account, of_firm, values};
use crate::value_formats::{parse_price, parse_quantity};
use crate::{VenueState, parse_width};
use gavel_api::Problem;
use gavel_api::model::{Scalar, ScopedLimit, VenueFile};
use gavel_book::SymbolSettings;
use gavel_config::InvalidField;
use gavel_types::{Account, HolderId, Qty, ScopedLimits, SymbolId, Width};
use std::collections::BTreeMap;

impl Planner<'_> {
    /// The file's instruments, firms and accounts must be planned already.
    pub(super) fn scoped_limits(&mut self, file: &VenueFile) -> Result<(), Problem> {
        let firms = file.firm.iter().enumerate().filter_map(|(nth, it)| {
            let list = it.scoped_limits.as_ref()?;
            let name = it.rename.as_ref().or(it.name.as_ref());
            let firm = self.after.firm(name?).ok().filter(|id| !self.after.has_left(*id))?;
            Some((of_firm(firm), list, EntryLocation::new("firm", nth, name)))
        });
        let accounts = file.account.iter().enumerate().filter_map(|(nth, it)| {
            let list = it.scoped_limits.as_ref()?;
            Some((of_account(Account(it.id?)), list, EntryLocation::new("account", nth, it.id)))
        });
        let holders = Vec::from_iter(firms.chain(accounts));
        if holders.is_empty() {
            return Ok(());
        }
        self.after.index_names();
        let mut named = BTreeMap::new();
        for (holder, list, place) in holders {
            for given in list {
                let refuse = |invalid| place.refuse(invalid);
                let Some(old) = self.scope(holder, given).map_err(refuse)? else { continue };
                let new = overlay(old, given, self.after.scale(old.symbol)).map_err(refuse)?;
                if named.insert(new.key(), (old, new)).is_some() {
                    return Err(place.invalid(
                        "scoped_limits",
                        "has a scope twice",
                        "Name each once",
                    ));
                }
            }
        }
        self.after.scoped.retain(|it| !named.contains_key(&it.key()));
        self.after.scoped.extend(named.values().map(|it| it.1).filter(|it| !it.is_unlimited()));
        self.after.scoped.sort_by_key(ScopedLimits::key);
        named
            .values()
            .filter(|(old, new)| old != new)
            .for_each(|(old, new)| self.put_scoped(old, new));
        Ok(())
    }

    /// A holder's present limits in the scope of `given`; `None` if its instrument has ended.
    fn scope(
        &self,
        holder: HolderId,
        given: &ScopedLimit,
    ) -> Result<Option<ScopedLimits>, InvalidField> {
        let currency = parse_currency(given.currency.as_deref().unwrap_or_default())?;
        let mut none =
            ScopedLimits { holder, symbol: ScopedLimits::ALL, currency, ..Default::default() };
        if let Some(Scalar(word)) = &given.instrument {
            if given.currency.is_some() {
                return Err(InvalidField::new(
                    "currency",
                    "is given beside instrument",
                    "Give only one",
                ));
            }
            let is_former = self.after.symbol(word).is_ok_and(|id| self.after.is_former(id));
            none.symbol = match defined(&self.after, word) {
                Ok(settings) => settings.definition.symbol,
                Err(_) if is_former && self.expects == Expects::Either => return Ok(None),
                Err(_) if self.plan.expired.contains(word) => return Ok(None),
                Err(why) => {
                    return Err(InvalidField::new(
                        "instrument",
                        "is wrong",
                        why.detail.trim_end_matches('.'),
                    ));
                }
            };
        }
        let at = self.after.scoped.binary_search_by_key(&none.key(), ScopedLimits::key);
        Ok(Some(at.map_or(none, |at| self.after.scoped[at])))
    }

    fn put_scoped(&mut self, old: &ScopedLimits, new: &ScopedLimits) {
        let venue = &self.after;
        let currency = new.currency.as_str();
        let scope = match (new.symbol, currency) {
            (ScopedLimits::ALL, "") => "all instruments".into(),
            (ScopedLimits::ALL, code) => code.into(),
            (symbol, _) => venue.label(symbol),
        };
        let whose = venue.holder_words(new.holder);
        let scale = venue.scale(new.symbol);
        let fields = differences(Some(&values(old, scale)), &values(new, scale));
        let mut change = format!("The limits of {whose} in {scope} change: {fields}.");
        if ![old.position_max, Qty(0)].contains(&new.position_max) {
            change += &format!(" {COUNTING}");
        }
        let mut currencies = venue.symbols.values().map(|(it, _)| it.product.contract.currency);
        if !currency.is_empty() && !currencies.any(|it| it == new.currency) {
            change += " No instrument has that currency.";
        }
        if super::loosening::loosens_scope(old, new) {
            self.plan.loosened.push(format!("the limits of {whose} in {scope}"));
        }
        self.say(change);
        self.plan.draft.limit(new);
        self.plan.touches_risk = true;
    }

    /// Multiplies an instrument's limits on quantity by a fraction, as the book will.
    pub(super) fn convert_limits(&mut self, symbol: SymbolId, [above, below]: [u64; 2]) {
        let own = self.after.scoped.iter_mut().filter(|it| it.symbol == symbol);
        for limit in own.flat_map(|it| [&mut it.qty_max.0, &mut it.position_max.0]) {
            let scaled = u128::from(*limit) * u128::from(above) / u128::from(below);
            *limit = u64::try_from(scaled).unwrap_or(u64::MAX).max((*limit).min(1));
        }
    }
}

/// The settings of the instrument that a word means.
pub(super) fn defined<'a>(
    venue: &'a VenueState,
    word: &str,
) -> Result<&'a SymbolSettings, Problem> {
    venue.symbol_settings(venue.symbol(word)?).ok_or_else(|| VenueState::unknown_symbol(word))
}

/// Reads a quantity of an instrument whose scale is settled.
pub(super) fn in_units(key: &'static str, text: &str, scale: u8) -> Result<u64, InvalidField> {
    let fix = "Write a quantity in the instrument's own units".into();
    parse_quantity(key, text, scale).map_err(|invalid| InvalidField { fix, ..invalid })
}

fn overlay(
    old: ScopedLimits,
    given: &ScopedLimit,
    scale: u8,
) -> Result<ScopedLimits, InvalidField> {
    let units = |key, text: &Option<Scalar>, kept| match text {
        None => Ok(kept),
        Some(_) if old.symbol == ScopedLimits::ALL => {
            Err(InvalidField::new(key, "has no units here", "Name an instrument"))
        }
        Some(text) => in_units(key, &text.0, scale).map(Qty),
    };
    let collar_millionths = match parse_width("collar", &given.collar)? {
        None => old.collar_millionths,
        Some(Width(1..)) => {
            return Err(InvalidField::new(
                "collar",
                "is a distance",
                "Write a percentage, such as 5%",
            ));
        }
        Some(Width(millionths)) => millionths.unsigned_abs() as u32,
    };
    let value = parse_price("notional_max", &given.notional_max)?;
    Ok(ScopedLimits {
        qty_max: units("qty_max", &given.qty_max, old.qty_max)?,
        position_max: units("position_max", &given.position_max, old.position_max)?,
        value_max: value.map_or(old.value_max, |it| it.0.unsigned_abs()),
        collar_millionths,
        ..old
    })
}
