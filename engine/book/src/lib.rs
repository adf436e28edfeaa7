//! Order books and price-time matching, with many symbols in one machine.
//!
//! Inputs -> outputs: log records (orders, cancels, reduces, replaces, mass cancels, queries,
//! administrative commands), the time of every other record, the end of a session -> reports and
//! market data events; the whole state <-> bytes.
//!
//! There are two implementations of the same rules: the fast [`Book`] and the naive
//! [`reference::ReferenceBook`]. Equal records give byte-identical reports and equal digests. The
//! tests run one suite against both, and compare them on random commands (examples/argue).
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
    reason = "the fast path is one function for each request, which is measured (fast_path.rs)"
)]

extern crate alloc;

mod adjust;
mod amend;
mod aon_match;
mod aon_retry;
mod auction;
mod auction_orders;
mod audit;
mod backlog;
mod book;
mod bounds;
mod calls;
mod cancel;
mod carried;
mod checks;
mod cl_ord_ids;
mod depth;
mod digest;
mod ended;
mod entry;
mod expiry;
mod fast_path;
mod fillable;
mod firms;
mod grid;
mod ladder;
mod leap;
mod ledger;
mod levels;
mod lifecycle;
mod lookup;
mod market_events;
mod mass;
mod matching;
mod meter;
mod moves;
#[cfg(feature = "mutate")]
mod mutation;
mod onsets;
mod open_orders;
mod operator;
mod order_kinds;
mod order_terms;
mod orders;
mod pages;
mod phases;
mod positions;
mod prefetch;
mod preview;
mod recent;
pub mod reference;
mod refit;
mod regime;
mod replace;
mod reports;
mod reuse;
mod risk;
mod rules;
mod scoped;
mod session_orders;
mod shares;
mod simd_tags;
mod state;
mod status;
mod steering;
mod steps;
mod stops;
mod strays;
mod symbol;
mod terms;
#[cfg(test)]
mod testing;
mod timers;
mod tracking;
mod uncounted;
mod usage;
mod verify;

pub use book::Book;
pub use calls::GuardNotes;
pub use digest::LiveOrder;
pub use ended::ENDED_MAX;
pub use moves::{Export, moves_guards, moving_account};
#[cfg(feature = "mutate")]
pub use mutation::Mutation;
pub use onsets::{Cause, Onset, Onsets};
pub use operator::{Controls, CountedPosition, Holder, Receipt, SymbolSettings, SymbolSummary};
pub use order_terms::{OrderPlace, OrderTerms};
pub use usage::Usage;

/// The wire template id of OrderStatusRequest, quoted in a BusinessMessageReject.
pub const ORDER_STATUS_REQUEST_TEMPLATE: u16 = 104;

/// The wire template id of MarketDataRequest, quoted in a BusinessMessageReject.
pub const MARKET_DATA_REQUEST_TEMPLATE: u16 = 105;
