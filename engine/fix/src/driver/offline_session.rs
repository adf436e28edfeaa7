//! The state of a session that is not connected to this gateway. The gateway may *follow* the
//! session: it applies the reports that the nodes have stored, so that a takeover has few to read.
//!
//! Invariants: following writes nothing. Each page repeats the last report of the one before, so no
//! state mixes two histories. A state that lacks reports is not used: the primary may have them.

use crate::drop_copy::Stored;
use crate::session_state::History;
use crate::{Config, Instruments, Session};
use gavel_types::{ReportNo, planted};
use gavel_wire::client::LastReport;

/// A session's state, kept at a gateway between two connections. It spares the next Logon a search
/// of the log.
pub struct Kept {
    session: Session,
    /// The last report that the session has read. The node confirms that its log still has it.
    last: LastReport,
    /// The nodes that were asked while following lacked some reports.
    has_skipped: bool,
}

impl Kept {
    /// The state of a session of which nothing has been read.
    #[must_use]
    pub fn new(config: Config) -> Self {
        Self::of(Session::new(config), LastReport::default())
    }

    pub(super) fn of(session: Session, last: LastReport) -> Self {
        Self { session, last, has_skipped: false }
    }

    /// The number of the report with which the next page should begin. `end` is a recent value of
    /// the session's next report number.
    pub fn wanted(&mut self, end: ReportNo) -> u64 {
        let Session { history, config, .. } = &mut self.session;
        if history.next() == 0 {
            history.on_established(config, end);
        }
        first_wanted(history)
    }

    /// Applies a page of the reports from number `from` on, which [`Self::wanted`] gave. Returns
    /// true if that has changed the state.
    pub fn follow(&mut self, from: u64, page: &[Stored], instruments: &Instruments) -> bool {
        let Session { history, config, .. } = &mut self.session;
        let Some(first) = page.first().filter(|_| from == first_wanted(history)) else {
            return false;
        };
        if first.number > from {
            history.begin_at(ReportNo(first.number));
            self.has_skipped = true;
        } else if let Some(last) = history.last
            && (last.term, last.index) != (first.stamp.term, first.stamp.index)
            && !planted!(*config, FollowerMixesHistories)
        {
            // An older report comes from a node that still has the lost history.
            let is_newer = first.stamp.time > last.time;
            if is_newer {
                self.session.forget_lost_history();
                self.last = LastReport::default();
            }
            return is_newer;
        }
        let mut has_changed = false;
        for Stored { number, stamp, report } in page {
            let number = ReportNo(*number);
            if history.expects(number) {
                history.on_report(config, *stamp, report, instruments, u64::MAX);
                self.last = LastReport { term: stamp.term, index: stamp.index, number };
                has_changed = true;
            }
        }
        has_changed
    }

    /// The session for a new connection, and the last report that it has read.
    pub(crate) fn resume(self, config: Config) -> (Session, LastReport) {
        let Self { mut session, mut last, has_skipped } = self;
        let fold = &session.history.fold;
        let is_short = has_skipped && (!fold.has_numbers() || fold.store.lacks_undelivered());
        if last.number.0 == 0 || is_short || session.config.version != config.version {
            session.history = History::new();
            last = LastReport::default();
        }
        session.configure(config);
        (session, last)
    }
}

/// The number of the last report that was applied, or else of the first one to apply.
fn first_wanted(history: &History) -> u64 {
    history.next() - u64::from(history.last.is_some())
}
