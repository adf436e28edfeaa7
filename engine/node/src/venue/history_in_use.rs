//! Tells a recovered venue that is meant to serve from a copy that may be a mistake. Only the
//! former stops old nodes that it has no connection to, and takes undone records out of an archive.

use super::reader::StateReader;
use super::shadow_queries::STOP_WAIT;
use gavel_types::Term;
use std::sync::atomic::Ordering::Relaxed;

impl StateReader {
    /// True once this process has seen its present history open, or with a client.
    pub(crate) fn has_been_in_use(&self) -> bool {
        if !self.is_in_use.load(Relaxed) {
            let term = Term(self.monitor().replication(&self.start).term);
            let found = self.committed_within(STOP_WAIT, move |machine, _| {
                let last = machine.term_runs().last();
                let has_begun = last.is_some_and(|it| !it.term.is_of_other_history(term));
                let has_client = machine.sessions().iter().any(|it| it.conn.is_some());
                has_begun && (has_client || !machine.machine().is_closed())
            });
            self.is_in_use.fetch_or(found.unwrap_or(false), Relaxed);
        }
        self.is_in_use.load(Relaxed)
    }
}
