//! Plans the requests of `gavel venue bands`.
//!
//! Like a change of phase, they are planned from one instrument's settings alone. So they work
//! while the shadow is behind, and cost the same in a venue of any size.

use crate::bands_and_volatility_ranges::with_bands;
use gavel_api::Problem;
use gavel_api::model::{Bands, Instrument};
use gavel_book::SymbolSettings;
use gavel_config::InvalidField;
use gavel_session::reference_data::Draft;

/// A change of one symbol's settings.
#[derive(Clone, Debug)]
pub struct SymbolPlan {
    /// The settings after the change.
    pub after: SymbolSettings,
    /// False if the symbol is as requested already, so that nothing need be logged.
    pub is_change: bool,
    pub draft: Draft,
}

/// Plans new bands, by the same rules as an instrument's entry in a venue file.
///
/// # Errors
/// If a value is invalid.
pub fn plan_bands(before: SymbolSettings, request: &Bands) -> Result<SymbolPlan, Problem> {
    let entry = Instrument::from(request.clone());
    let after = with_bands(before, &entry).map_err(|InvalidField { key, what, fix }| {
        // The request's keys lack the prefix that they have in a venue file.
        Problem::invalid(format!("{key} {what}. {fix}.").replace("band_", ""))
    })?;
    let mut draft = Draft::default();
    draft.ranges(&after.bands, &after.ranges);
    if after.auction_rules != before.auction_rules {
        draft.auction_rules(after.definition.symbol, after.auction_rules);
    }
    Ok(SymbolPlan { after, is_change: before != after, draft })
}

/// Says in a sentence how many resting orders the new bands cancel.
///
/// # Errors
/// If they cancel any, and the request does not allow that.
pub fn effect_of_bands(request: &Bands, orders_beyond: u32) -> Result<String, Problem> {
    let effect = format!("The change cancels the orders beyond the band ({orders_beyond}).");
    if orders_beyond > 0 && request.cancel_orders != Some(true) {
        let detail = format!("{effect} Add --cancel-orders to allow it; their owners are told.");
        return Err(Problem::conflict("orders_live", detail));
    }
    Ok(effect)
}
