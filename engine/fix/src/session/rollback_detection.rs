//! Decides from what a gateway has seen of rollbacks whether a session must be closed.

use crate::session_state::Fold;
use crate::session_state::log_records::{Closure, Stage};
use crate::{Rollback, SECOND_NS};
use gavel_types::Nanos;

/// Firms and operators are taken to have dealt with a rollback after this long. That decides only
/// for a session whose own records cannot.
pub(super) const SETTLED_NS: u64 = 7 * 86_400 * SECOND_NS;

/// What a gateway knows of rollbacks, apart from the session's own records.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Evidence {
    /// The newest rollback that the nodes name.
    pub(super) named: Rollback,
    /// A time at which this gateway knew the session in a history that is lost (UTC), or 0.
    pub(super) lost: Nanos,
}

impl Evidence {
    /// The closure in the log. If the fold lacks records, the nodes' list of closed sessions says
    /// whether a confirmation was among them.
    fn logged(&self, fold: &Fold) -> Closure {
        let Rollback { at, is_confirmed, .. } = self.named;
        if is_confirmed && !fold.is_exact && at >= fold.closure.at {
            Closure { at, stage: Stage::Open, ..fold.closure }
        } else {
            fold.closure
        }
    }

    /// True if the rollback is long past, and the nodes have lost the records that would say
    /// whether the session has confirmed it.
    pub(super) fn is_forgotten(&self, fold: &Fold, now: Nanos) -> bool {
        let at = self.named.at;
        !fold.is_exact && at > self.logged(fold).at && now.since(at) > SETTLED_NS
    }

    /// The session's closure: a new one if this evidence is newer than the one in the log.
    pub(super) fn closure(&self, fold: &Fold, now: Nanos) -> Closure {
        let logged = self.logged(fold);
        let Rollback { at, is_under_old_rules, .. } = self.named;
        // A gateway of an older build has let the firm in since, so an upgrade closes nothing.
        let was_served = is_under_old_rules && logged.at.0 == 0 && fold.logon_time > at;
        if at > logged.at && !was_served && !self.is_forgotten(fold, now) {
            logged.next(at.max(self.lost))
        } else if self.lost > logged.at {
            logged.next(now.max(self.lost))
        } else {
            logged
        }
    }
}
