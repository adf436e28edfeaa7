//! Plans how much the feed tells of running auctions.

use super::{EntryLocation, Planner};
use crate::state_to_documents;
use gavel_api::Problem;
use gavel_api::model::VenueSettings;
use gavel_config::InvalidField;
use gavel_types::Imbalances;

impl Planner<'_> {
    pub(super) fn imbalances(&mut self, given: &VenueSettings) -> Result<(), Problem> {
        let Some(word) = &given.imbalances else { return Ok(()) };
        let place = EntryLocation::new("venue", 0, None::<&str>);
        let invalid = || {
            InvalidField::new("imbalances", format!("is {word:?}"), "Write full, displayed or off")
        };
        let found = [Imbalances::Full, Imbalances::Displayed, Imbalances::Off]
            .into_iter()
            .find(|it| state_to_documents::imbalances(*it) == word);
        let extent = found.ok_or_else(|| place.refuse(invalid()))?;
        let rules = self.before.rules;
        if self.after.settings.unwrap_or_default().imbalances.under(rules) == extent {
            return Ok(());
        }
        let settings = self.after.settings.get_or_insert_default();
        // A member that knows only older rules could not read `Full`.
        let is_usual = Imbalances::Usual.under(rules) == extent;
        settings.imbalances = if is_usual { Imbalances::Usual } else { extent };
        self.plan.draft.settings(settings);
        self.say(String::from(match extent {
            Imbalances::Full => "The feed's imbalances count the hidden part of icebergs.",
            Imbalances::Usual | Imbalances::Displayed => {
                "The feed's imbalances count displayed quantities only."
            }
            Imbalances::Off => "The feed sends no imbalances.",
        }));
        Ok(())
    }
}
