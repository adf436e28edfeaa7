//! Plans the venue's limits of an account's market-maker protection.

use super::{Planner, differences};
use crate::state_to_documents::quote_limits;
use crate::value_formats::parse_quantity;
use gavel_api::model::{QuoteLimits, Scalar};
use gavel_config::InvalidField;
use gavel_types::{Account, ProtectionLimits};

impl Planner<'_> {
    pub(super) fn protect(
        &mut self,
        account: Account,
        given: &QuoteLimits,
    ) -> Result<(), InvalidField> {
        let old = self.before.protections.get(&account).copied().unwrap_or_default();
        let new = overlay(old, given)?;
        if new == old {
            return Ok(());
        }
        let fields = differences(Some(&quote_limits(&old)), &quote_limits(&new));
        self.say(format!("The market-maker protection of account {account} changes: {fields}."));
        if super::loosening::loosens_protection(&old, &new) {
            self.plan.loosened.push(format!("the market-maker protection of account {account}"));
        }
        self.plan.draft.protect(account, &new);
        self.plan.touches_risk = true;
        Ok(())
    }
}

fn overlay(old: ProtectionLimits, given: &QuoteLimits) -> Result<ProtectionLimits, InvalidField> {
    let millionths = |key, text: &Option<Scalar>, kept| {
        let Some(Scalar(text)) = text else { return Ok(kept) };
        let fix = "Write whole units, with at most 6 decimals".into();
        parse_quantity(key, text, ProtectionLimits::SCALE).map_err(|it| InvalidField { fix, ..it })
    };
    let new = ProtectionLimits {
        volume_max: millionths("quote_volume_max", &given.quote_volume_max, old.volume_max)?,
        net_max: millionths("quote_net_max", &given.quote_net_max, old.net_max)?,
        fills_max: given.quote_fills_max.unwrap_or(old.fills_max),
        window_ms: given.quote_window_ms.unwrap_or(old.window_ms),
    };
    if !new.are_valid() {
        let fix = "Give the limits a window, or set them to 0 as well";
        return Err(InvalidField::new("quote_window_ms", "is missing or 0", fix));
    }
    Ok(new)
}
