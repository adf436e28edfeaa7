//! What a drop copy asks of its own session.

use super::{Session, Status};
use crate::codec::msg_type;
use crate::drop_copy::Scope;
use crate::session_state::log_records::{Appended, Entry, Outgoing, POSS_RESEND};
use crate::{Execution, Now};
use gavel_types::Nanos;

/// A drop copy takes no more reports while this many messages wait to be sent to the firm.
const COPIES_UNSENT_MAX: u64 = 4_096;

impl Session {
    /// The position among the venue's reports up to which a drop copy has copied. `None` while the
    /// session cannot take another copy.
    #[must_use]
    pub fn copy_cursor(&self) -> Option<[u8; 16]> {
        let Status { is_logged_on, unsent, .. } = self.status();
        let has_room = is_logged_on && unsent < COPIES_UNSENT_MAX && self.link.has_room();
        self.peer().filter(|_| has_room).map(|peer| peer.cursor)
    }

    /// The position up to which the firm of a drop copy may have got copies.
    pub(crate) fn copied(&self) -> [u8; 16] {
        self.history.fold.copied
    }

    /// When the history began that the session has lost in its last rollback, if it had one.
    pub(crate) fn lost_since(&self) -> Option<Nanos> {
        let closure = self.history.fold.closure;
        let defined_at = self.config.defined_at;
        let periods = self.evidence.named.void.into_iter().flatten();
        let since = periods.filter(|it| it.until > defined_at).map(|it| it.from.max(defined_at));
        let is_confirmed = closure.at.0 > 0 && self.copied() != [0; 16];
        is_confirmed.then(|| since.fold(closure.at, Nanos::min))
    }

    /// Logs that a drop copy has reached `cursor` and, atomically with that, sends any `execution`.
    /// A new `scope` goes into the same record.
    pub(crate) fn copy(
        &mut self,
        now: Now,
        cursor: [u8; 16],
        execution: Option<&Execution<'_>>,
        scope: Option<Scope>,
    ) {
        let Some(mut turn) = self.turn(now) else { return };
        let mut body = std::mem::take(&mut turn.buffers.body);
        body.clear();
        execution.iter().for_each(|it| it.write_copy(turn.config.version, &mut body));
        let route = |it: &Execution<'_>| if it.poss_resend { POSS_RESEND } else { b"" };
        let message = execution.map(|it| Outgoing {
            kind: msg_type::EXECUTION_REPORT,
            route: route(it),
            body: &body,
        });
        turn.note(Entry::Copy(cursor, message, Appended(scope)));
        turn.peer.cursor = cursor;
        turn.buffers.body = body;
    }
}
