//! The handlers of the routes that change the venue or this node. Each checks everything first,
//! stops there in a dry run, and succeeds only once the change is in force.
//!
//! Not here: changes of the cluster, which a directory node takes too (admin/cluster_changes.rs).

mod bust;
mod bust_reference_prices;
mod configuration;
mod dry_run_counts;
mod ledger_transfers;
mod outdated_venue_file;
mod reference_data;
mod risk_controls;
mod snapshot_and_backup;
mod symbol_move;
mod symbol_move_settings;
mod symbols;
mod transfer_answers;
mod transfer_dry_runs;
mod transfers_before_the_window;
