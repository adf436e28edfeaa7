//! Gives the trades of an export the identities of their FIX orders, from the stored reports.

use crate::admin::export_caches::Lookups;
use crate::admin::service::Service;
use crate::poll_with_deadline::CHANGE_TIMEOUT;
use gavel_api::{Problem, lock};
use gavel_fix::Lookup;
use gavel_fix::drop_copy::{ReportsFrom, Stored};
use gavel_history::export::Sides;
use gavel_pipeline::trades::Trade;
use gavel_types::{Index, ReportNo, SessionUuid};

/// Each FIX session's reports are read in pieces of at least this many bytes.
const PIECE_BYTES: usize = 64 << 10;

/// The search for one page of trades.
pub(super) struct Search<'a> {
    service: &'a Service,
    lookups: Lookups,
    /// An identity that is not found fails the page, because another node may have it.
    needs_all: bool,
    /// The number of FIX orders whose identity was not found whole.
    unidentified: u64,
}

impl<'a> Search<'a> {
    pub(super) fn new(service: &'a Service, history: Option<u64>, needs_all: bool) -> Self {
        let mut lookups = std::mem::take(&mut *lock(&service.lookups));
        if std::mem::replace(&mut lookups.history, history) != history {
            lookups.sessions.clear();
        }
        Self { service, lookups, needs_all, unidentified: 0 }
    }

    /// The identities of a trade that the record `index` made.
    pub(super) fn sides(&mut self, trade: &Trade, index: Index) -> Result<Sides, Problem> {
        let mut found = Sides::default();
        let first = usize::from(trade.sides[1].exec_id.0 < trade.sides[0].exec_id.0);
        for at in [first, 1 - first] {
            let side = &trade.sides[at];
            let service = self.service;
            if side.session.fix_id().is_none() {
                continue;
            }
            let lookup = self.lookups.sessions.entry(side.session.0).or_default();
            found[at] = lookup.find((index, side.exec_id), |it| read(service, side.session, it))?;
            self.unidentified += u64::from(found[at].as_ref().is_none_or(|it| !it.is_whole));
            if self.needs_all && self.unidentified > 0 {
                let detail = format!(
                    "This node is still fetching reports, and lacks the FIX fields of trade {}. \
                     Ask another node, or accept that with partial=true (--partial).",
                    trade.id
                );
                return Err(Problem::conflict("trades_missing", detail));
            }
        }
        Ok(found)
    }

    /// Returns the number of sides that lack a part of their identity.
    pub(super) fn finish(mut self) -> u64 {
        self.lookups.sessions.values_mut().for_each(Lookup::pause);
        *lock(&self.service.lookups) = self.lookups;
        self.unidentified
    }
}

fn read(service: &Service, of: SessionUuid, from: ReportsFrom) -> Result<Vec<Stored>, Problem> {
    let from = match from {
        ReportsFrom::Number(number) => gavel_pipeline::ReportsFrom::Number(ReportNo(number)),
        ReportsFrom::After(index) => gavel_pipeline::ReportsFrom::After(Index(index)),
    };
    let frames = service.stored_frames((of, from), PIECE_BYTES, CHANGE_TIMEOUT)?;
    Ok(Stored::all_in(&frames).unwrap_or_default())
}
