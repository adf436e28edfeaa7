//! Clients' sessions: their connections, report numbers, timers and queries.

mod balance_pages;
pub(crate) mod connections;
pub(crate) mod eviction;
pub(crate) mod ledger_requests;
mod limits_request;
pub(crate) mod list_open_orders;
pub(crate) mod report_numbering;
pub(crate) mod timers;
pub(crate) mod transfer_texts;
