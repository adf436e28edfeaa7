//! The owners of orders that move to another cluster, and whether that cluster has the same ones.
//!
//! The source names each owner's firm and FIX session among the *settings* of the move. The node
//! compares the settings' values, which for a firm include its accounts.
//!
//! Invariants: an order's account has the same firm in both clusters. A FIX order arrives only in a
//! session to which its firm can log on.

use crate::reference_data_copy::VenueState;
use crate::show_scoped_limits::{of_account, of_firm};
use gavel_api::Problem;
use gavel_book::moving_account;
use gavel_types::{Account, FirmId, HolderId, MoveCommand, SessionUuid};
use std::collections::BTreeSet;

/// The prefix of the name of a setting that holds a firm's accounts and limits.
pub const FIRM_SETTING: &str = "firm ";

/// The account of each moving order, with the id of its FIX session if it has one.
#[derive(Debug)]
pub struct Owners(pub(crate) BTreeSet<(Account, Option<u64>)>);

impl Owners {
    /// The owners of the live orders among these steps of a move.
    #[must_use]
    pub fn of(commands: &[MoveCommand]) -> Self {
        let owner = |it: &MoveCommand| Some((moving_account(it)?, it.session.fix_id()));
        Self(commands.iter().filter_map(owner).collect())
    }

    /// The owners' accounts, and the firms of those.
    pub(crate) fn holders(&self, venue: &VenueState) -> BTreeSet<HolderId> {
        self.0.iter().flat_map(|&(it, _)| [of_account(it), of_firm(firm_of(venue, it))]).collect()
    }

    /// The names of the settings that the source sends for these owners.
    #[must_use]
    pub fn settings(&self, source: &VenueState) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        for &(account, id) in &self.0 {
            let firm = source.firm_name(firm_of(source, account));
            names.extend(firm.map(|name| format!("{FIRM_SETTING}{name}")));
            names.extend(id.filter(|id| source.fix.contains_key(id)).map(session_setting));
        }
        names
    }

    /// Checks the owners at the target. `is_sent` tells whether the source has sent a setting.
    ///
    /// # Errors
    /// If an order would pass to another firm, or its firm could not reach it.
    pub fn check(
        &self,
        target: &VenueState,
        is_sent: impl Fn(&str) -> bool,
    ) -> Result<(), Problem> {
        for &(account, id) in &self.0 {
            let firm = firm_of(target, account);
            if let Some(name) = target.firm_name(firm)
                && !is_sent(&format!("{FIRM_SETTING}{name}"))
            {
                let detail = format!(
                    "An order's account {} belongs to firm {name} at the target, and the source \
                     does not name that firm.",
                    account.0
                );
                return Err(Problem::conflict("settings_differ", detail));
            }
            let Some(id) = id else { continue };
            let invalid = match target.fix.get(&id) {
                None if target.requires_keys() || is_sent(&session_setting(id)) => {
                    "does not exist at the target. Its id depends on its version, its comp ids and \
                     the order in which the firms were added"
                }
                Some(it) if it.firm != firm => "is another firm's at the target",
                Some(it) if it.terms.definition.disabled == Some(true) => {
                    "is disabled at the target"
                }
                _ => continue,
            };
            let session = SessionUuid::of_fix(id);
            let detail = format!(
                "FIX session {session} has live orders, and {invalid}. Compare `gavel fix sessions` \
                 in both clusters, or cancel the orders."
            );
            return Err(Problem::conflict("no_session", detail));
        }
        Ok(())
    }
}

/// The name of the setting that says that the source's reference data has this FIX session. Only
/// its presence counts: its value is that of any unknown setting, so that older builds accept it.
fn session_setting(id: u64) -> String {
    format!("FIX session {}", SessionUuid::of_fix(id))
}

fn firm_of(venue: &VenueState, account: Account) -> FirmId {
    let owner = venue.firms.iter().find(|(_, firm)| firm.owns(account));
    owner.map_or(FirmId::NONE, |(id, _)| *id)
}
