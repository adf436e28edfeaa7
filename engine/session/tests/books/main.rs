//! The session layer over the fast book and the naive one, without a network: the venue's reference
//! data, and moves of a symbol between two clusters.
#![allow(clippy::unwrap_used, reason = "a test says what it expects by failing")]

mod calendars;
mod calls;
mod changes;
mod changes_property;
mod cluster;
mod endings;
mod feed;
mod feed_steps;
mod firm_orders;
mod firms;
mod fix;
mod ledger;
mod marks;
mod moves;
mod moves_property;
mod products;
mod quotas;
mod rollbacks;
mod stops;
mod venue;
