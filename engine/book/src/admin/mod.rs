//! Operators' changes of instruments, limits and positions, and moves between clusters.

pub(crate) mod admin_api_commands;
pub(crate) mod affected_order_counts;
mod firm_kill_switch;
pub(crate) mod missed_auctions;
pub(crate) mod price_and_position_adjustments;
pub(crate) mod redefine_instrument;
pub(crate) mod rules_upgrade;
pub(crate) mod slot_reuse;
pub(crate) mod symbol_and_risk_commands;
pub(crate) mod symbol_move;
pub(crate) mod venue_changes;

use crate::instrument::definition::Rules;
use admin_api_commands::Receipt;

/// The progress of the operator's latest command.
#[derive(Debug, Default)]
pub(crate) struct AdminState {
    receipt: Option<Receipt>,
    /// The number of the mass cancel that the receipt waits for.
    receipt_waits: Option<u64>,
    /// The rules of the current record's redefinition or pre-cancel.
    coming_rules: Option<Rules>,
}
