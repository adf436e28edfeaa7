//! Plans the reference price that an instrument's entry gives.
//!
//! Invariants: the step names no phase, so it cannot undo a halt or a transition that comes between
//! the plan and its commit. A file that is applied again takes back no close and no split.

use super::affected_orders::{Consent, Effect};
use super::{Expects, Planner};
use crate::is_signed;
use crate::value_formats::{parse_signed, price};
use gavel_api::model::Instrument;
use gavel_book::SymbolSettings;
use gavel_config::InvalidField;
use gavel_types::{Centre, Price, Reprice};

impl Planner<'_> {
    /// The reference price of `given`, unless it repeats the one that was last given. Outside a
    /// file, a repeat counts if the instrument has another price by now.
    pub(super) fn new_reference(
        &mut self,
        settings: &SymbolSettings,
        given: &Instrument,
    ) -> Result<Option<Price>, InvalidField> {
        let Some(new) = parse_signed("reference", &given.reference)? else { return Ok(None) };
        let symbol = settings.definition.symbol;
        let is_present = new == settings.phase.reference;
        let is_repeat = self.before.given_references.get(&symbol) == Some(&new);
        if is_repeat && (is_present || self.expects == Expects::Either) {
            self.repeated_references.extend((!is_present).then_some(symbol));
            return Ok(None);
        }
        if new <= Price(0) && !is_signed(&settings.definition) {
            let what = format!("is {}", price(new));
            return Err(InvalidField::new(
                "reference",
                what,
                "Write a price above 0, or none at all",
            ));
        }
        Ok(Some(new))
    }

    /// Drafts a new reference price, and returns the sentence that tells of it.
    pub(super) fn put_reference(
        &mut self,
        settings: &SymbolSettings,
        new: Price,
        consent: &Consent,
    ) -> String {
        let symbol = settings.definition.symbol;
        self.plan.draft.given_reference(symbol, new);
        if new != settings.phase.reference {
            let reprice = Reprice { of: Centre::Given, ..Reprice::new(symbol, Price::NULL, new) };
            self.plan.draft.reprice(&reprice);
            if settings.phase.phase == gavel_types::TradingPhase::Continuous {
                let effect = Effect::BeyondRanges(symbol, Some(new));
                self.note(effect, self.after.label(symbol), consent);
            }
        }
        format!("Instrument {} has the reference price {}.", self.after.label(symbol), price(new))
    }

    /// Names the instruments whose reference price in a file is passed over.
    pub(super) fn tell_of_repeated_references(&mut self) {
        if self.repeated_references.is_empty() {
            return;
        }
        let sentence = format!(
            "Reference prices that stay, because the file repeats the last given one: {}. \
             `gavel venue instrument change NAME --reference PRICE` sets one again.",
            super::phases::named(self.before, &self.repeated_references)
        );
        if self.plan.changes.is_empty() {
            self.plan.why_unchanged = Some(sentence);
        } else {
            self.say(sentence);
        }
    }
}
