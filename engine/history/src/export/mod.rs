//! The venue's past for people and for clearing: trades and order events, selected from a store or
//! an archive, summed, and written as text.
//!
//! Inputs -> outputs: trades -> rows of CSV or JSON lines: the trades, positions, or summaries.
//! Invariants: the text is a function of the trades, so every node writes the same bytes. Sums are
//! exact, or an error.
//! Not here: the store (gavel-pipeline); reading the files of a log or an archive (`replay`).

mod archived_postings;
mod archived_trades;
pub mod balance_rows;
mod csv_and_json;
pub mod cursors;
pub mod daily_trade_statistics;
mod fix_identity_tracker;
pub mod ledger_export;
pub mod order_events;
pub mod phase_events;
pub mod positions_and_summaries;
pub mod postings;
pub mod resolve_trade_request;
pub mod reused_instrument_names;
pub mod splits;
pub mod trade_store_scan;
mod trades_with_fix_ids;
pub mod transfers;

pub use archived_postings::{Bookkeeper, replay_postings, replay_until};
pub use archived_trades::ArchivedTrades;
pub use csv_and_json::{Cell, Rows, Sides, TRADE_COLUMNS, csv_name, date, name_of_csv, parse_date};
pub use fix_identity_tracker::{FixOrders, report_files};
pub use ledger_export::LedgerExport;
pub use ledger_export::under_text_id;
