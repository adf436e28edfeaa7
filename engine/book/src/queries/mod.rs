//! Reads of the book for clients, the feed and operators. None of them changes an order.

pub(crate) mod feed_views;
pub(crate) mod fields_absent_from_reports;
pub(crate) mod halt_and_auction_causes;
pub(crate) mod instrument_status;
mod limits_in_force;
mod market_depth;
pub(crate) mod open_orders;
pub(crate) mod order_status;
pub(crate) mod replica_comparison;
pub(crate) mod table_usage;
