//! Plans new assets, and the end of a reconciliation.
//!
//! Invariants: an asset never changes or leaves, so a logged amount keeps its meaning.

use super::{EntryLocation, Planner};
use crate::value_formats::means_none;
use gavel_api::{Problem, model};
use gavel_config::InvalidField;
use gavel_types::limits::ASSETS_MAX;
use gavel_types::{Asset, AssetId, Feature};

impl Planner<'_> {
    pub(super) fn assets(&mut self, given: &[model::Asset]) -> Result<(), Problem> {
        given.iter().enumerate().try_for_each(|(nth, one)| {
            self.asset(one).map_err(|invalid| {
                EntryLocation::new("asset", nth, one.name.as_ref()).refuse(invalid)
            })
        })
    }

    fn asset(&mut self, given: &model::Asset) -> Result<(), InvalidField> {
        self.require(Feature::Ledger, "name")?;
        let name = given.name.as_deref().unwrap_or_default();
        let all = &self.after.assets;
        let decimals = given.decimals.filter(|it| *it <= Asset::DECIMALS_MAX).ok_or_else(|| {
            InvalidField::new("decimals", "is missing or too large", "Write a number from 0 to 18")
        })?;
        let new = Asset::new(AssetId(all.len() as u16 + 1), name, decimals);
        if new.name.as_str() != name || !is_plain(name) {
            let fix = "Write up to 12 ASCII letters and digits, with at least one letter. Points, \
                       hyphens and underscores may follow the first";
            return Err(InvalidField::new("name", format!("is {}", gavel_text::shown(name)), fix));
        }
        match all.iter().find(|it| it.name.as_str().eq_ignore_ascii_case(name)) {
            Some(old) if (old.name, old.decimals) == (new.name, decimals) => Ok(()),
            Some(Asset { name, decimals, .. }) => {
                let what = format!("is that of {}, which has {decimals} decimals", name.as_str());
                Err(InvalidField::new("name", what, "An asset never changes: choose another name"))
            }
            None if all.len() >= ASSETS_MAX as usize => {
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

    pub(super) fn reconcile(mut self) -> Self {
        if std::mem::take(&mut self.after.is_unreconciled) {
            self.plan.draft.reconcile();
            self.say(
                "The ledger is reconciled, and withdrawals pass again. Funded \
                      instruments may trade."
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
