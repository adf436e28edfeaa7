//! The session layer over the fast book and the naive one, without a network: the venue's reference
//! data, and moves of a symbol between two clusters.
#![allow(clippy::unwrap_used, reason = "a test says what it expects by failing")]

mod auction_ends;
mod calendars;
mod differential_harness;
mod emergency_controls;
mod feed;
mod feed_refresh;
mod firm_orders;
mod firm_queries;
mod firms;
mod instrument_fingerprints;
mod ledger;
mod ledger_property;
mod memos_and_fix_sessions;
mod products;
mod quotas;
mod quotes;
mod recovery;
mod rollbacks;
mod slot_reuse;
mod symbol_moves;
mod symbol_moves_property;
mod unread_fills;
mod venue_changes;
mod venue_changes_property;
mod venue_fixture;
mod volatility_auctions;
