//! Operators' changes of instruments, limits and positions, and moves between clusters.

pub(crate) mod adjustments;
pub(crate) mod amendments;
pub(crate) mod dry_run;
pub(crate) mod operator_commands;
pub(crate) mod redefine_instrument;
pub(crate) mod rules_upgrade;
pub(crate) mod session_commands;
pub(crate) mod slot_reuse;
pub(crate) mod symbol_move;
