//! The operator's side of the venue: the venue file, calendars, and the drafting of changes.
//!
//! ```text
//! the machine --> VenueState --show--> VenueFile <--> TOML, CSV
//!                    |                  |
//!                    +------ plan <-----+--> Draft, and its changes in words
//! ```
//!
//! Inputs -> outputs: the committed state and a request -> the records of one change, or a refusal
//! that points at the entry.
//! Invariants: what a request omits is unchanged. No change ends a kill switch or a stop of order
//! entry, and none cancels an order without `cancel_orders`. Applying the output of [`show`]
//! changes nothing.
//! Limits: [`NAME_BYTES_MAX`]; those of the reference data (gavel-types).
//! Not here: logging a change (gavel-node), applying it (gavel-session).
#![forbid(unsafe_code)]

mod assets_and_fees;
mod bands_and_volatility_ranges;
mod bust_days;
mod calendar;
mod change_plan;
mod exact_decimal;
mod exact_toml_numbers;
mod feed_session_date;
mod firm_accounts;
pub mod fix_sessions;
mod parties_to_count_for_limits;
mod phase_effects;
mod product_terms;
mod reference_data_copy;
mod renames_and_rescales;
mod show_scoped_limits;
mod state_to_documents;
mod symbol_move_owners;
#[cfg(test)]
mod tests;
mod time_zone;
mod value_formats;
pub mod venue_file;

pub use assets_and_fees::shown_fees;
pub use bands_and_volatility_ranges::{
    CLOSE_IS_CUT, cancels_beyond_ranges, parse_width, seeding, shown_bands,
};
pub use bust_days::{BustDays, CLOSE_BUST_NS};
pub use change_plan::{
    COUNTING, Context, NAME_BYTES_MAX, PhasePlan, Plan, Seed, SeedPlan, SymbolPlan, arrival,
    effect_of_bands, first_bust_day, plan, plan_ahead, plan_bands, plan_emergency, plan_phase,
    renewal, shared_connections, tzdata_difference,
};
pub use exact_decimal::Amount;
pub use feed_session_date::{feed_day, feed_zone};
pub use phase_effects::PhaseEffects;
pub use product_terms::{is_signed, product_terms, shown_product};
pub use reference_data_copy::{ClientKey, FixInForce, VenueState};
pub use state_to_documents::{calendars, firms, keys, past_split, quotas, quote_limits, show};
pub use symbol_move_owners::{FIRM_SETTING, Owners};
pub use time_zone::check_zone;
pub use value_formats::{instant, parse_quantity, quantity, snake_case};
