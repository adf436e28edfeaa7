//! Decides from what a gateway has seen of rollbacks whether a session must be closed.

use crate::fold::Fold;
use crate::fold::record::Closure;
use gavel_types::Nanos;

/// What a gateway knows of rollbacks, apart from the session's own records. Times are UTC, or 0.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Evidence {
    /// The time of the newest rollback that the nodes name.
    pub(super) named: Nanos,
    /// A time at which this gateway knew the session in a history that is lost.
    pub(super) lost: Nanos,
}

impl Evidence {
    /// The session's closure: a new one if this evidence is newer than the one in the log.
    pub(super) fn closure(self, fold: &Fold, now: Nanos) -> Closure {
        let logged = fold.closure;
        // A gateway of an older build has let the firm in since, so an upgrade closes nothing.
        let was_served = logged.at.0 == 0 && fold.logon_time > self.named;
        if self.named > logged.at && !was_served {
            Closure::since(self.named.max(self.lost))
        } else if self.lost > logged.at {
            Closure::since(now.max(self.lost))
        } else {
            logged
        }
    }
}
