//! Shows *scoped limits*: those of an account or a firm in one instrument or currency, or in all.

use crate::product_terms::amount;
use crate::{Owners, VenueState, quantity};
use gavel_api::model::ScopedLimit;
use gavel_types::{Account, FirmId, HolderId, Qty, ScopedLimits, SymbolId, Width};
use std::collections::BTreeMap;

pub(crate) fn of_firm(firm: FirmId) -> HolderId {
    HolderId { firm, account: Account(0) }
}

pub(crate) fn of_account(account: Account) -> HolderId {
    HolderId { firm: FirmId::NONE, account }
}

impl VenueState {
    pub(crate) fn scoped_of(&self, holder: HolderId) -> &[ScopedLimits] {
        let rest = &self.scoped[self.scoped.partition_point(|it| it.holder < holder)..];
        &rest[..rest.partition_point(|it| it.holder == holder)]
    }

    pub(crate) fn scale(&self, symbol: SymbolId) -> u8 {
        self.symbol_settings(symbol).map_or(0, |it| it.definition.qty_scale)
    }

    /// A holder's scoped limits, if it has any.
    pub(crate) fn shown_scopes(&self, holder: HolderId) -> Option<Vec<ScopedLimit>> {
        let own =
            self.scoped_of(holder).iter().map(|it| self.shown_scope(it, self.scale(it.symbol)));
        crate::calendar::unless_empty(own.collect())
    }

    /// The limits of one scope, whose quantities have `scale` decimals.
    #[must_use]
    pub fn shown_scope(&self, limits: &ScopedLimits, scale: u8) -> ScopedLimit {
        let symbol = limits.symbol;
        let label = self.label(limits.symbol);
        let word =
            if self.symbol(&label).ok() == Some(symbol) { label } else { format!("id:{symbol}") };
        ScopedLimit {
            instrument: (symbol != ScopedLimits::ALL).then(|| word.into()),
            currency: crate::state_to_documents::text(limits.currency.as_str()),
            ..values(limits, scale)
        }
    }

    pub(crate) fn holder_words(&self, holder: HolderId) -> String {
        match self.firm_name(holder.firm) {
            Some(name) => format!("firm {name}"),
            None => format!("account {}", holder.account),
        }
    }

    /// The scoped limits that hold in a symbol, as named texts that two clusters compare. With
    /// `owners`, those that hold in other symbols too are given only for these and their firms.
    #[must_use]
    pub fn scoped_terms(
        &self,
        symbol: SymbolId,
        owners: Option<&Owners>,
    ) -> BTreeMap<String, String> {
        let currency = self.symbol_settings(symbol).map(|it| it.product.contract.currency);
        let holders = owners.map(|it| it.holders(self));
        let term = |it: &ScopedLimits| {
            let is_wanted = holders.as_ref().is_none_or(|all| all.contains(&it.holder));
            let scope = match it.currency.as_str() {
                _ if it.symbol == symbol => "the instrument",
                _ if it.symbol != ScopedLimits::ALL || !is_wanted => return None,
                "" => "all instruments",
                code => (Some(it.currency) == currency).then_some(code)?,
            };
            let text = crate::change_plan::differences(None, &values(it, self.scale(symbol)));
            Some((format!("the limits of {} in {scope}", self.holder_words(it.holder)), text))
        };
        self.scoped.iter().filter_map(term).collect()
    }
}

/// The limits without their scope.
pub(crate) fn values(limits: &ScopedLimits, scale: u8) -> ScopedLimit {
    let in_units = |Qty(units)| (units != 0).then(|| quantity(units, scale).into());
    ScopedLimit {
        qty_max: in_units(limits.qty_max),
        position_max: in_units(limits.position_max),
        notional_max: amount(limits.value_max),
        collar: crate::bands_and_volatility_ranges::width(Width::of_millionths(
            limits.collar_millionths,
        )),
        ..ScopedLimit::default()
    }
}
