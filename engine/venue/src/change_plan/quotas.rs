//! Plans firms' quotas of the tables that all firms use, and holds them to their quotas of accounts
//! and rows.
//!
//! Invariants: a firm that is beyond a quota keeps what it has, and gains nothing.
//! Not here: the other quotas, which the machine applies to each request.

use super::{Plan, Planner, differences};
use crate::reference_data_copy::{FirmInForce, VenueState};
use crate::state_to_documents;
use gavel_api::Problem;
use gavel_api::model::{FixSession, FixTerms, Quotas, VenueSettings};
use gavel_config::InvalidField;
use gavel_types::{Account, Feature, FirmId, QuotaEntry, ROW_BYTES, Sharing};

/// Counts what a firm holds of one table.
type Count = fn(&VenueState, FirmId) -> usize;

/// Plans a change of the number of connections that the firms share. 0 means that there is a
/// connection for every session.
#[must_use]
pub fn shared_connections(venue: &VenueState, connections_max: u32) -> Plan {
    let mut plan = Plan::default();
    let applies = venue.rules.has(Feature::Quotas) && venue.firms.len() > 1;
    if let Some(mut settings) =
        venue.settings.filter(|it| applies && it.connections_max != connections_max)
    {
        settings.connections_max = connections_max;
        plan.draft.settings(&settings);
        plan.changes.push(match connections_max {
            0 => "There is a connection for every session.".into(),
            most => format!("The firms share {most} connections."),
        });
    }
    plan
}

impl Planner<'_> {
    pub(super) fn default_quotas(&mut self, given: &VenueSettings) -> Result<(), Problem> {
        let Some(is_on) = given.default_quotas else { return Ok(()) };
        let sharing = if is_on { Sharing::On } else { Sharing::Off };
        let settings = self.after.settings.get_or_insert_default();
        if std::mem::replace(&mut settings.sharing, sharing) != sharing {
            self.plan.draft.settings(settings);
            self.plan.touches_risk = true;
            let rule =
                if is_on { "holds at most three times what is free" } else { "may fill a table" };
            self.say(format!("Where no quota is set, a firm {rule}."));
        }
        Ok(())
    }

    /// Adds a firm's new quotas and a description of the change to the plan, if they have changed.
    pub(super) fn put_quotas(&mut self, id: FirmId, new: &FirmInForce) -> Result<(), InvalidField> {
        let old = self.before.firms.get(&id).map(|it| it.quotas).unwrap_or_default();
        if old != new.quotas {
            let fields = differences(
                Some(&state_to_documents::quotas(&old)),
                &state_to_documents::quotas(&new.quotas),
            );
            self.say(format!("The quotas of firm {} change: {fields}.", new.name));
            self.plan.draft.quotas(id, &new.quotas);
            self.plan.touches_risk |= !new.has_left;
        }
        Ok(())
    }

    /// Refuses a change by which a firm gains accounts or rows beyond its quota.
    pub(super) fn check_quotas(&self) -> Result<(), Problem> {
        for (id, firm) in &self.after.firms {
            let tables: [(_, _, Count); 2] = [
                ("accounts", firm.quotas.accounts, accounts_of),
                ("rows", firm.quotas.rows, rows_of),
            ];
            for (table, quota, count) in tables.into_iter().filter(|(_, quota, _)| *quota != 0) {
                let held = count(&self.after, *id);
                if held > quota as usize && held > count(self.before, *id) {
                    let detail = format!(
                        "Firm {} would have {held} {table}, and its quota is {quota}. Raise it with \
                         `gavel venue firm change --{table}-share`.",
                        firm.name
                    );
                    return Err(Problem::conflict("no_room", detail));
                }
            }
        }
        Ok(())
    }
}

pub(super) fn overlay(old: QuotaEntry, given: Option<&Quotas>) -> QuotaEntry {
    let Some(given) = given else { return old };
    QuotaEntry {
        sessions: given.sessions.unwrap_or(old.sessions),
        connections: given.connections.unwrap_or(old.connections),
        orders: given.orders.unwrap_or(old.orders),
        levels: given.levels.unwrap_or(old.levels),
        positions: given.positions.unwrap_or(old.positions),
        accounts: given.accounts.unwrap_or(old.accounts),
        rows: given.rows.unwrap_or(old.rows),
    }
}

fn accounts_of(venue: &VenueState, firm: FirmId) -> usize {
    venue.firms.get(&firm).map_or(0, |it| it.accounts.len())
}

/// The number of reference data rows that a firm's accounts, valid keys and FIX sessions take.
/// Disabling a session takes no further row.
fn rows_of(venue: &VenueState, firm: FirmId) -> usize {
    let keys = venue.valid_keys().filter(|it| it.firm == firm).map(|it| it.text().len());
    let sessions = venue.fix.values().filter(|it| it.firm == firm).map(|it| {
        let definition = FixSession { disabled: None, ..it.terms.definition.clone() };
        serde_json::json!(FixTerms { definition, ..it.terms.clone() }).to_string().len()
    });
    let entries: usize = keys.chain(sessions).map(|bytes| 1 + bytes.div_ceil(ROW_BYTES)).sum();
    entries + (accounts_of(venue, firm) * size_of::<Account>()).div_ceil(ROW_BYTES)
}
