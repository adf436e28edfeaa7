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

mod accounts;
mod amount;
mod assets_and_fees;
mod calendar;
mod feed_day;
pub mod fix;
mod plan;
mod price_ranges;
mod product;
mod retired_units;
mod risk_recount;
mod scoped_limits;
mod show;
mod state;
mod symbol_move_owners;
#[cfg(test)]
mod tests;
mod time_zone;
mod units;
pub mod venue_file;

pub use amount::Amount;
pub use assets_and_fees::shown_fees;
pub use feed_day::{feed_day, feed_zone};
pub use plan::{
    COUNTING, Context, NAME_BYTES_MAX, Plan, Seed, SeedPlan, arrival, check_definition,
    first_bust_day, plan, plan_ahead, plan_emergency, renewal, shared_connections, symbol_requests,
    tzdata_difference,
};
pub use price_ranges::{CLOSE_IS_CUT, parse_width, seeding, shown_bands};
pub use product::{is_signed, product_terms, shown_product};
pub use show::{calendars, firms, keys, quotas, show};
pub use state::{ClientKey, FixInForce, VenueState};
pub use symbol_move_owners::{FIRM_SETTING, Owners};
pub use time_zone::check_zone;
pub use units::{instant, parse_quantity, quantity, snake_case};
