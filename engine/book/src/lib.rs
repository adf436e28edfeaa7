//! Order books and price-time matching, with many symbols in one machine.
//!
//! Inputs -> outputs: log records (orders, cancels, reduces, replaces, mass cancels, queries,
//! administrative commands), the time of every other record, the end of a session -> reports and
//! market data events; the whole state <-> bytes.
//!
//! There are two implementations of the same rules: the fast [`Book`] and the naive
//! [`reference_book::ReferenceBook`]. Equal records give byte-identical reports and equal digests.
//! The tests run one suite against both, and compare them on random commands
//! (examples/differential).
//!
//! Invariants: apart from all-or-none orders, no book is crossed between records in continuous
//! trading; a rejected command changes only what its rule says; [`Book`] allocates only when it is
//! created, saved or restored; no command that [`gavel_types::Command::parse`] accepts causes a
//! panic.
//! Limits: all in `BookPlan`; `orders_max` * 2^32 orders over the whole log.
//! Not here: sessions, report numbers, the wire format, clocks, permissions.
//! Source: FIX 5.0 SP2 for the terminology; CME's conventions for priority and self-match
//! prevention; Liquibook's tests for all-or-none orders.
//!
#![doc = include_str!("../RULES.md")]
#![cfg_attr(not(test), no_std)]
#![forbid(unsafe_code)]
#![allow(
    clippy::inline_always,
    reason = "the fast path is one function for each request, which is measured (matching/fast_path.rs)"
)]

extern crate alloc;

mod admin;
mod auction;
mod book;
mod digest;
mod instrument;
mod invariants;
mod ledger;
mod lookup;
mod matching;
mod order_lifecycle;
#[cfg(feature = "mutate")]
mod planted_bugs;
mod prefetch;
mod queries;
mod quotes;
pub mod reference_book;
mod reports;
mod risk;
mod scheduler;
mod snapshot;
mod snapshot_section_codec;
mod tables;
#[cfg(test)]
mod test_fixtures;
mod work_limits;

pub use admin::admin_api_commands::{
    Controls, CountedPosition, Receipt, SymbolSettings, SymbolSummary,
};
pub use admin::symbol_move::{Export, moves_guards, moves_protected_orders, moving_account};
pub use book::Book;
pub use digest::LiveOrder;
pub use instrument::halt_and_auction_causes::{Cause, InterruptionStart, Interruptions};
pub use instrument::previous_close::PreviousCloses;
pub use instrument::volatility_ranges_and_state::GuardNotes;
pub use ledger::TransferDryRun;
#[cfg(feature = "mutate")]
pub use planted_bugs::Mutation;
pub use queries::fields_absent_from_reports::{OrderTerms, QueuePosition};
pub use queries::table_usage::Usage;
pub use risk::positions::Holder;
pub use tables::ended_orders::ENDED_MAX;

/// The wire template id of OrderStatusRequest, quoted in a BusinessMessageReject.
pub const ORDER_STATUS_REQUEST_TEMPLATE: u16 = 104;

/// The wire template id of MarketDataRequest, quoted in a BusinessMessageReject.
pub const MARKET_DATA_REQUEST_TEMPLATE: u16 = 105;
