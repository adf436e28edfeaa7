//! The venue's past for people and for clearing: trades and order events, selected from a store or
//! an archive, summed, and written as text.
//!
//! Inputs -> outputs: trades -> rows of CSV or JSON lines: the trades, positions, or summaries.
//! Invariants: the text is a function of the trades, so every node writes the same bytes. Sums are
//! exact, or an error.
//! Not here: the store (gavel-pipeline); reading the files of a log or an archive (`disk`).

mod archived_postings;
mod archived_trades;
pub(crate) mod cursors;
mod fix_orders;
mod identified_trades;
pub(crate) mod namesakes;
pub mod order_events;
pub(crate) mod postings;
pub(crate) mod request;
mod rows;
pub(crate) mod selection;
pub(crate) mod totals;
pub(crate) mod volumes;

pub use archived_postings::{Bookkeeper, replay_postings, replay_until};
pub use archived_trades::ArchivedTrades;
pub use fix_orders::{FixOrders, report_files};
pub use gavel_api::model::RowFormat;
pub use gavel_venue::Amount;
pub use rows::{Cell, Rows, Sides, TRADE_COLUMNS, csv_name, date, name_of_csv, parse_date};
