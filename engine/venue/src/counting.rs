//! Finds the accounts and firms whose resting orders are to be counted before a change.
//!
//! The book counts an account's or a firm's orders over several records once it gets a limit. A new
//! order that needs the count would force all that work into one record, so counting goes first.

use crate::InForce;
use gavel_session::register::Draft;
use gavel_types::{
    Account, FirmId, KillScope, OperatorAction, OperatorCommand, Qty, RiskLimits, VenueStep,
};

/// In a venue with at most this many resting orders, one record may count them all.
const COUNTED_AT_ONCE_MAX: u64 = 8_192;

impl InForce {
    /// The number of resting orders in all instruments.
    #[must_use]
    pub fn orders(&self) -> u64 {
        self.symbols.values().map(|(_, orders)| u64::from(*orders)).sum()
    }

    /// A change that makes the book count the orders of each account or firm to which `draft` gives
    /// its first limit on orders or position. It is empty if the venue has few `orders`.
    #[must_use]
    pub fn counting(&self, draft: &Draft, orders: u64) -> Draft {
        let (mut counting, none) = (Draft::default(), RiskLimits::default());
        for step in draft.steps().iter().filter(|_| self.has_shares && orders > COUNTED_AT_ONCE_MAX)
        {
            let is_control = matches!(step.step, VenueStep::Control | VenueStep::FirmControl);
            let command = step.read().filter(|it| is_control && needs_counts(it));
            let Some(OperatorCommand { target, .. }) = command else { continue };
            let (account, firm) = (Account(target), FirmId(target));
            if step.step == VenueStep::Control {
                if self.account_limits.get(&account).is_none_or(|limits| *limits == none) {
                    counting.count_account(account);
                }
            } else if self.firms.get(&firm).is_none_or(|it| it.controls.limits == none) {
                counting.count_firm(firm);
            }
        }
        counting
    }
}

fn needs_counts(command: &OperatorCommand) -> bool {
    let OperatorCommand { scope, action, limits, .. } = *command;
    (scope, action) == (KillScope::Account, OperatorAction::SetLimits)
        && (limits.orders_max != 0 || limits.position_max != Qty(0))
}
