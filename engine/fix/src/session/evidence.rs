//! Decides from what a gateway has seen of rollbacks whether a session must be closed.

use crate::Rollback;
use crate::fold::Fold;
use crate::fold::record::Closure;
use gavel_types::Nanos;

/// What a gateway knows of rollbacks, apart from the session's own records.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Evidence {
    /// The newest rollback that the nodes name.
    pub(super) named: Rollback,
    /// A time at which this gateway knew the session in a history that is lost (UTC), or 0.
    pub(super) lost: Nanos,
}

impl Evidence {
    /// The session's closure: a new one if this evidence is newer than the one in the log.
    pub(super) fn closure(self, fold: &Fold, now: Nanos) -> Closure {
        let (logged, Rollback { at, is_under_old_rules }) = (fold.closure, self.named);
        // A gateway of an older build has let the firm in since, so an upgrade closes nothing.
        let was_served = is_under_old_rules && logged.at.0 == 0 && fold.logon_time > at;
        if at > logged.at && !was_served {
            Closure::since(at.max(self.lost))
        } else if self.lost > logged.at {
            Closure::since(now.max(self.lost))
        } else {
            logged
        }
    }
}
