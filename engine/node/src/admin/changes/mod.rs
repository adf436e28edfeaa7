//! The handlers of the routes that change the venue or this node. Each checks everything first,
//! stops there in a dry run, and succeeds only once the change is in force.
//!
//! Not here: changes of the cluster, which a directory node takes too (cluster.rs).

mod bust;
mod controls;
mod move_settings;
mod old_rules;
mod preview;
mod register;
mod reprice;
mod settings;
mod storage;
mod symbol_move;
mod symbols;
mod transfers;
