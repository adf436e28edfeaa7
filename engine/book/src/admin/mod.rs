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

use crate::instrument::definition::Rules;
use operator_commands::Receipt;

/// The progress of the operator's latest command.
#[derive(Debug, Default)]
pub(crate) struct AdminState {
    receipt: Option<Receipt>,
    /// The number of the mass cancel that the receipt waits for.
    receipt_waits: Option<u64>,
    /// The rules of the current record's redefinition or pre-cancel.
    coming_rules: Option<Rules>,
}
