//! Plans new and changed assets, freezes of accounts, and the end of a reconciliation.
//!
//! Invariants: an asset never leaves. Its name changes, and its decimals fall, only while it is
//! unused.

use super::affected_orders::{Consent, Effect};
use super::{EntryLocation, Expects, Planner};
use crate::value_formats::means_none;
use gavel_api::{Problem, model};
use gavel_book::SymbolSettings;
use gavel_config::InvalidField;
use gavel_types::limits::ASSETS_MAX;
use gavel_types::{Account, Asset, AssetId, Funding};

/// The most assets that one request changes. Matching waits while all orders are read for each.
const CHANGED_ASSETS_MAX: usize = 4;

impl Planner<'_> {
    pub(super) fn assets(&mut self, given: &[model::Asset]) -> Result<(), Problem> {
        for (nth, one) in given.iter().enumerate() {
            let place = EntryLocation::new("asset", nth, one.name.as_ref());
            let find = |name: &Option<String>| {
                let mut all = self.after.assets.iter().copied();
                all.find(|it| Some(it.name.as_str()) == name.as_deref())
            };
            // Also look for the new name, so that a file with a rename can be applied twice.
            let old = find(&one.name)
                .or_else(|| find(&one.rename).filter(|_| self.expects == Expects::Either));
            if old.is_none() && self.expects == Expects::Existing {
                let name = one.name.as_deref().unwrap_or_default();
                return Err(crate::reference_data_copy::unknown(
                    "asset",
                    name,
                    "ledger asset list",
                ));
            }
            self.asset(old, one, &place).map_err(|invalid| place.refuse(invalid))?;
        }
        Ok(())
    }

    fn asset(
        &mut self,
        old: Option<Asset>,
        given: &model::Asset,
        place: &EntryLocation,
    ) -> Result<(), InvalidField> {
        let key = if given.rename.is_some() { "rename" } else { "name" };
        let name = given.rename.as_deref().or(given.name.as_deref()).unwrap_or_default();
        let decimals = given.decimals.or(old.map(|it| it.decimals));
        let decimals = decimals.filter(|it| *it <= Asset::DECIMALS_MAX).ok_or_else(|| {
            InvalidField::new("decimals", "is missing or too large", "Write a number from 0 to 18")
        })?;
        let count = self.after.assets.len();
        let new = Asset::new(old.map_or(AssetId(count as u16 + 1), |it| it.id), name, decimals);
        if new.name.as_str() != name || !is_plain(name) {
            let fix = "Write up to 12 ASCII letters and digits, with at least one letter. Points, \
                       hyphens and underscores may follow the first";
            return Err(InvalidField::new(key, format!("is {}", gavel_text::shown(name)), fix));
        }
        // The machine checks a name against those before the change.
        let mut all = self.after.assets.iter().chain(&self.before.assets);
        let namesake =
            all.find(|it| it.id != new.id && it.name.as_str().eq_ignore_ascii_case(name));
        let differing = old.as_ref().filter(|it| self.expects == Expects::New && **it != new);
        if let Some(Asset { name, decimals, .. }) = namesake.or(differing) {
            let what = format!("is that of {}, which has {decimals} decimals", name.as_str());
            let fix = "Choose another name, or change that asset with `gavel ledger asset change`";
            return Err(InvalidField::new(key, what, fix));
        }
        match old {
            Some(old) if old == new => Ok(()),
            Some(old) => self.change_asset(old, new, place),
            None if count >= ASSETS_MAX as usize => {
                let what = format!("would be one asset more than {ASSETS_MAX}");
                Err(InvalidField::new("name", what, "Add it at another cluster"))
            }
            None => {
                self.plan.draft.asset(&new);
                self.after.assets.push(new);
                self.say(format!("Asset {name} is added, with {decimals} decimals."));
                Ok(())
            }
        }
    }

    fn change_asset(
        &mut self,
        old: Asset,
        new: Asset,
        place: &EntryLocation,
    ) -> Result<(), InvalidField> {
        let key = if old.name == new.name { "decimals" } else { "rename" };
        if !self.before.assets.contains(&old) {
            return Err(InvalidField::new("name", "is given twice", "Name each asset once"));
        }
        let earlier = self.before.assets.iter().zip(&self.after.assets).filter(|(a, b)| a != b);
        if earlier.count() >= CHANGED_ASSETS_MAX {
            let what = format!("would change more than {CHANGED_ASSETS_MAX} assets at once");
            return Err(InvalidField::new(key, what, "Change the others in a second request"));
        }
        let name = old.name.as_str();
        if old.name != new.name || new.decimals < old.decimals {
            let consent = Consent { place: place.clone(), cancel_orders: None, uncross: None };
            self.note(Effect::Correction(new.id, key), name.into(), &consent);
        }
        self.plan.draft.asset(&new);
        self.after.assets[usize::from(new.id.0) - 1] = new;
        let mut users = Vec::new();
        for (symbol, (settings, _)) in &mut self.after.symbols {
            let funding = &mut settings.product.contract.funding;
            let renewed = funding.with_asset(new);
            users.extend((std::mem::replace(funding, renewed) != renewed).then_some(*symbol));
        }
        // A definition has its assets' decimals. Storing an entry again tells the subscribers.
        for symbol in users {
            self.put_entry(symbol, self.after.entry(symbol));
        }
        let renamed =
            (old.name != new.name).then(|| format!("name {name} -> {}", new.name.as_str()));
        let rescaled = (old.decimals != new.decimals)
            .then(|| format!("decimals {} -> {}", old.decimals, new.decimals));
        let parts = Vec::from_iter(renamed.into_iter().chain(rescaled));
        self.say(format!("Asset {name} changes: {}.", parts.join(", ")));
        Ok(())
    }

    /// An instrument's settings, with its assets as the change has left them so far.
    pub(super) fn with_present_assets(&self, mut settings: SymbolSettings) -> SymbolSettings {
        let funding = &mut settings.product.contract.funding;
        let Funding { base, quote, .. } = *funding;
        for asset in [base, quote].iter().filter_map(|it| self.after.asset(it.id)) {
            *funding = funding.with_asset(asset);
        }
        settings
    }

    pub(super) fn freeze(&mut self, account: Account, is_frozen: bool) -> Result<(), InvalidField> {
        if self.after.frozen.contains(&account) == is_frozen {
            return Ok(());
        }
        self.plan.draft.freeze(account, is_frozen);
        self.plan.touches_risk = true;
        if is_frozen {
            self.after.frozen.insert(account);
            let remark = self.after.remark_on(account).unwrap_or_default();
            self.say(format!(
                "Account {account} is frozen: it cannot withdraw, reserve or transfer money. Its \
                 orders still trade, unless a kill switch stops them.{remark}"
            ));
        } else {
            self.after.frozen.remove(&account);
            self.say(format!("Account {account} is no longer frozen."));
        }
        Ok(())
    }

    pub(super) fn reconcile(mut self) -> Self {
        if std::mem::take(&mut self.after.is_unreconciled) {
            self.plan.draft.reconcile();
            self.say(
                "The ledger is reconciled, and withdrawals pass again. Funded instruments may \
                 trade."
                    .into(),
            );
        }
        self
    }
}

/// True for a name that needs no escape in CSV, in FIX or between hledger's quotes.
fn is_plain(name: &str) -> bool {
    name.starts_with(|it: char| it.is_ascii_alphanumeric())
        && name.contains(|it: char| it.is_ascii_alphabetic())
        && name.bytes().all(|it| it.is_ascii_alphanumeric() || b".-_".contains(&it))
        && !means_none(name)
}
