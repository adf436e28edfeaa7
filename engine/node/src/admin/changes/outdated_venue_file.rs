//! Refuses a venue file that would bring back a credential or loosen a limit, unless asked to.
//!
//! Invariants: a removed FIX session leaves no entry, so only the audit trail tells it from a new
//! one. If that trail is incomplete, every added session counts as one that was removed.
//! Not here: what a change loosens (gavel-venue).

use crate::admin::service::Service;
use gavel_api::Problem;
use gavel_api::model::{Note, VenueChange};
use gavel_session::reference_data::{AuditCause, AuditEntry};
use gavel_venue::Plan;
use std::collections::BTreeSet;

/// Most entries that a refusal names.
const NAMED_MAX: usize = 10;

impl Service {
    pub(super) fn refuse_loosening(
        &self,
        change: &VenueChange,
        plan: &Plan,
    ) -> Result<(), Problem> {
        let VenueChange::Apply(file) = change else { return Ok(()) };
        if file.venue.as_ref().is_some_and(|it| it.loosen == Some(true)) {
            return Ok(());
        }
        let mut named = plan.loosened.clone();
        if !plan.added_fix.is_empty() || !plan.firms_with_new_accounts.is_empty() {
            let trail: Vec<_> =
                self.reader.committed(|it| it.reference_data().audit(0).collect())?;
            let losers = firms_that_lost_accounts(&trail);
            let again = plan.firms_with_new_accounts.iter().filter(|it| losers.contains(*it));
            named.extend(again.map(|name| format!("the accounts of firm {name}")));
            let removed = removed_fix_sessions(trail);
            named.extend(plan.added_fix.iter().filter_map(|name| match &removed {
                Some(all) => {
                    all.contains(name).then(|| format!("the removal of FIX session {name}"))
                }
                None => Some(format!("FIX session {name}, which is new or was removed long ago")),
            }));
        }
        if let rest @ 1.. = named.len().saturating_sub(NAMED_MAX) {
            named.splice(NAMED_MAX.., [format!("and {rest} more")]);
        }
        if named.is_empty() {
            return Ok(());
        }
        let detail = format!(
            "The file may be outdated, because it would loosen or undo: {}. Update these entries \
             from `gavel venue show`, or add --loosen if they are meant.",
            named.join("; ")
        );
        Err(Problem::conflict("loosens", detail))
    }
}

/// A plan's changes for its note. Removals of FIX sessions come first, since a long list is cut.
pub(super) fn changes_to_log(plan: &Plan) -> Vec<String> {
    let mut changes = plan.changes.clone();
    changes.sort_by_key(|change| removed_name(change).is_none());
    changes
}

fn removed_name(change: &str) -> Option<&str> {
    change.strip_prefix("FIX session ")?.strip_suffix(" is removed.")
}

/// The firms from which the trail shows that an account was taken.
fn firms_that_lost_accounts(trail: &[AuditEntry]) -> BTreeSet<String> {
    let notes = trail.iter().filter_map(|entry| match &entry.cause {
        AuditCause::Change(bytes) => serde_json::from_slice::<Note>(bytes).ok(),
        _ => None,
    });
    let firm_of = |change: String| {
        let (firm, rest) = change.strip_prefix("Firm ")?.split_once(" changes: ")?;
        rest.contains("loses account").then(|| firm.to_owned())
    };
    notes.flat_map(|note| note.changes).filter_map(firm_of).collect()
}

/// The names of all FIX sessions that were ever removed; `None` if the trail may lack one.
fn removed_fix_sessions(trail: Vec<AuditEntry>) -> Option<BTreeSet<String>> {
    let mut names = BTreeSet::new();
    for (entry, number) in trail.into_iter().zip(1..) {
        if entry.number != number {
            return None;
        }
        let AuditCause::Change(bytes) = entry.cause else { continue };
        let Ok(Note { changes, .. }) = serde_json::from_slice(&bytes) else { continue };
        if let [.., last_kept, rest] = &changes[..]
            && removed_name(last_kept).is_some()
            && rest.starts_with("and ")
        {
            return None;
        }
        names.extend(changes.iter().filter_map(|it| removed_name(it)).map(String::from));
    }
    Some(names)
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::{Index, Nanos, Stamp, Term};

    #[test]
    fn a_trail_with_a_gap_or_a_cut_list_of_removals_proves_no_session_new() {
        let entry = |number, changes: &[&str]| {
            let changes = changes.iter().map(ToString::to_string).collect();
            let note = serde_json::to_vec(&Note { changes, ..Note::default() }).unwrap();
            let stamp = Stamp { index: Index(number), term: Term(1), time: Nanos(0) };
            AuditEntry { number, stamp, cause: AuditCause::Change(note) }
        };
        let moved = ["Firm a changes: gains accounts 1.", "Firm b changes: loses accounts 1."];
        assert_eq!(firms_that_lost_accounts(&[entry(1, &moved)]), ["b".into()].into());
        let removal = "FIX session A is removed.";
        let whole = vec![entry(1, &[]), entry(2, &[removal, "Firm a changes.", "and 9 more"])];
        assert_eq!(removed_fix_sessions(whole), Some(["A".into()].into()));
        assert_eq!(removed_fix_sessions(vec![entry(1, &[]), entry(3, &[])]), None);
        assert_eq!(removed_fix_sessions(vec![entry(1, &[removal, "and 9 more"])]), None);
    }
}
