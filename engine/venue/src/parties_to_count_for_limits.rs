//! Finds the accounts and firms whose resting orders are to be counted before a change.
//!
//! The book counts an account's or a firm's orders over several records once it gets a limit. A new
//! order that needs the count would force all that work into one record, so counting goes first.

use crate::VenueState;
use crate::show_scoped_limits::{of_account, of_firm};
use gavel_session::reference_data::Draft;
use gavel_types::{
    Account, Feature, FirmId, HolderId, KillScope, OperatorAction, OperatorCommand, Qty,
    RiskLimits, ScopedLimits, SetPosition, VenueCommand, VenueStep,
};

/// In a venue with at most this many resting orders, one record may count them all.
const COUNTED_AT_ONCE_MAX: u64 = 8_192;

impl VenueState {
    /// The number of resting orders in all instruments.
    #[must_use]
    pub fn orders(&self) -> u64 {
        self.symbols.values().map(|(_, orders)| u64::from(*orders)).sum()
    }

    /// A change that makes the book count the orders of each account or firm to which `draft` gives
    /// its first limit on orders or position. It is empty if the venue has few `orders`.
    #[must_use]
    pub fn counting(&self, draft: &Draft, orders: u64) -> Draft {
        let mut counting = Draft::default();
        let none = RiskLimits::default();
        let steps = draft
            .steps()
            .iter()
            .filter(|_| self.rules.has(Feature::BoundedWork) && orders > COUNTED_AT_ONCE_MAX);
        let mut holders: Vec<_> = steps.filter_map(counted_by).collect();
        holders.dedup();
        for HolderId { firm, account } in
            holders.into_iter().filter(|it| self.scoped_of(*it).is_empty())
        {
            if firm == FirmId::NONE {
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

/// The account or firm whose orders must be counted after this step.
fn counted_by(step: &VenueCommand) -> Option<HolderId> {
    let target = || step.read().filter(needs_counts).map(|it| it.target);
    match step.step {
        VenueStep::Control => Some(of_account(Account(target()?))),
        VenueStep::FirmControl => Some(of_firm(FirmId(target()?))),
        VenueStep::Limit => {
            step.read::<ScopedLimits>().filter(|it| it.position_max != Qty(0)).map(|it| it.holder)
        }
        VenueStep::Position => step.read::<SetPosition>().map(|it| it.holder),
        _ => None,
    }
}

fn needs_counts(command: &OperatorCommand) -> bool {
    let OperatorCommand { scope, action, limits, .. } = *command;
    (scope, action) == (KillScope::Account, OperatorAction::SetLimits)
        && (limits.orders_max != 0 || limits.position_max != Qty(0))
}
