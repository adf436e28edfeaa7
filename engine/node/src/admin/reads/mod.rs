//! The handlers of the routes that read. They answer at any node, and log nothing.

mod balances;
mod fix;
mod identities;
mod market;
mod orders;
mod postings;
mod trades;
mod trail;
mod units;
