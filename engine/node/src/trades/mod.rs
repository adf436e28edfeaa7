//! Trades for people and for clearing: selected from a store, summed, and written as text.
//!
//! Inputs -> outputs: trades -> rows of CSV or JSON lines: the trades, positions, or summaries.
//! Invariants: the text is a function of the trades, so every node writes the same bytes. Sums are
//! exact, or an error.
//! Not here: the store (gavel-pipeline); requests and their refusals (`admin`).

mod rows;
pub(crate) mod selection;
pub(crate) mod totals;

pub use gavel_api::model::RowFormat;
pub use gavel_venue::Amount;
pub use rows::{Cell, Rows, TRADE_COLUMNS, csv_name, date, parse_date};
