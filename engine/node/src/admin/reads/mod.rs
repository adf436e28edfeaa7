//! The handlers of the routes that read. They answer at any node, and log nothing.

mod audit_trail;
mod balances;
mod fix_order_ids;
mod fix_prices;
mod fix_sessions;
mod instrument_scale_for_drop_copy;
mod market_overview;
mod orders;
mod postings;
mod trades;
