//! Reads of whole tables: for lists, and for the status, the metrics and the health issues.
//!
//! Invariants: they run on the shadow's thread. The executor copies tables only if the shadow is
//! more than [`STOP_WAIT`] behind, or has stopped. It then does so for the status at most once in
//! [`REFRESH_EVERY`], and once after an operator's change.
//! Not here: the rows of one party (`Examiner::look_up`).

use super::reader::StateReader;
use super::shadow_queries::STOP_WAIT;
use super::table_freshness::Source;
use crate::observe::metrics_collector::STALL;
use crate::observe::table_rows::{self, Row, Selection};
use crate::poll_with_deadline::CHANGE_TIMEOUT;
use gavel_api::model::Venue;
use gavel_api::{Problem, lock};
use gavel_types::Index;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

/// The interval at which the status's tables are brought up to date without a request.
const REFRESH_EVERY: Duration = Duration::from_secs(1);
/// The tables of an idle log are read again after this time, because some health issues expire.
const EXPIRY: Duration = Duration::from_secs(60);

/// Starts the thread that refreshes the status's tables.
pub(super) fn start(reader: &Arc<StateReader>) -> std::io::Result<()> {
    let reader = Arc::clone(reader);
    let run = move || {
        loop {
            reader.refresh_tables();
            thread::park_timeout(REFRESH_EVERY);
        }
    };
    thread::Builder::new().name("gavel-tables".into()).spawn(run).map(drop)
}

impl StateReader {
    /// The selected tables, with all that this node had executed at the call.
    pub(crate) fn read_tables(&self, selection: Selection) -> Result<Venue, Problem> {
        let rows = self.rows_of_shadow(selection, self.applied.read().index);
        let rows = rows.or_else(|_| self.examiner.scan(selection, CHANGE_TIMEOUT))?;
        Ok(self.examiner.document(rows))
    }

    /// Notes that an operator's change has ended, which the next status must show.
    pub(crate) fn note_change(&self) {
        let mut changed = lock(&self.freshness.changed);
        *changed = self.applied.read().index;
    }

    /// Brings the status's tables up to date. They stay as they are if nothing answers.
    pub(crate) fn refresh_tables(&self) {
        let changed = *lock(&self.freshness.changed);
        let now = Source {
            index: self.applied.read().index,
            at: Instant::now(),
            in_force: self.cached_venue(),
            admitted: Arc::clone(&lock(&self.examiner.admitted)),
        };
        let last_has = |index, age_max| {
            lock(&self.freshness.last).as_ref().is_some_and(|last| {
                last.index >= index && now.at - last.at < age_max && last.has_names_of(&now)
            })
        };
        if last_has(now.index, EXPIRY) {
            return;
        }
        if let Ok(rows) = self.rows_of_shadow(Selection::All, now.index) {
            return self.keep_tables(rows, now);
        }
        let _scanning = lock(&self.freshness.scanning);
        if !last_has(changed, REFRESH_EVERY)
            && let Ok(rows) = self.examiner.scan(Selection::All, STALL)
        {
            self.keep_tables(rows, now);
        }
    }

    fn rows_of_shadow(&self, selection: Selection, index: Index) -> Result<Vec<Row>, Problem> {
        self.shadow_at(index, STOP_WAIT, move |it| table_rows::read(it.machine(), selection))
    }

    fn keep_tables(&self, rows: Vec<Row>, source: Source) {
        let venue = Arc::new(self.examiner.document(rows));
        let mut last = lock(&self.freshness.last);
        if last.as_ref().is_none_or(|last| (last.index, last.at) <= (source.index, source.at)) {
            *last = Some(source);
            *lock(&self.examiner.tables) = venue;
        }
    }
}
