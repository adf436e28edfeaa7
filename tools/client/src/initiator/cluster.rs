//! Tracks the cluster's leader, and ignores deposed ones.
//!
//! Inputs -> outputs: the terms and generations in nodes' messages -> whether a node is current.
//! Invariants: the generation only rises (SAFETY 16); so does the term, except after a rollback
//! that the application has confirmed (SAFETY 8).
//! Not here: which node to connect to (route.rs).

use super::{Close, Initiator, Now, ns};
use gavel_types::{Nanos, Term};
use gavel_wire::server::{Primary, TermRuns, generation_of};
use std::net::SocketAddr;

/// What a client has learned about the cluster that it trades with.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Cluster {
    /// The cluster's generation: a higher one replaces all lower ones of the same name.
    pub generation: u32,
    /// The newest term seen.
    pub term: Term,
    /// Times that a node redirected the client to the leader.
    pub redirects: u64,
    /// Times that a deposed node named its successor.
    pub new_leaders: u64,
    /// Answers that were ignored because their term or generation was outdated.
    pub deposed: u64,
}

/// The client's knowledge of the cluster, apart from the newest term, which `Inflow` keeps to check
/// reports.
#[derive(Debug, Default)]
pub(super) struct Hearsay {
    heard: Cluster,
    /// The newest term in the log of the node that last answered an Establish.
    pub(super) serves: Term,
    /// A term of the history in which the pending messages got their numbers.
    pub(super) numbered_in: Term,
    /// A term of the history that a confirmed rollback described; `None` once established again.
    pub(super) confirmed_in: Option<Term>,
    /// Since when only a deposed leader has answered (monotonic time).
    doubts_since: Option<Nanos>,
}

impl Hearsay {
    /// True if this log lacks the history in which the pending messages got their numbers.
    pub(super) fn is_foreign(&self, runs: TermRuns<'_>) -> bool {
        // A node names only its newest terms, so the list must reach back far enough.
        runs.iter().any(|run| run.term < self.numbered_in)
            && runs.iter().all(|run| run.term.is_of_other_history(self.numbered_in))
    }
}

impl Initiator {
    /// What the client has learned about the cluster so far.
    #[must_use]
    pub fn cluster(&self) -> Cluster {
        let term = self.inflow.term();
        let generation = self.hearsay.heard.generation.max(generation_of(term));
        Cluster { generation, term, ..self.hearsay.heard }
    }

    /// Handles a Redirect, and returns the reason to close the connection.
    pub(super) fn on_redirect(&mut self, primary: &Primary) -> Close {
        self.on_primary(primary, |heard| &mut heard.redirects, Close::Redirected)
    }

    /// Handles a NewLeaderEvent, and returns the reason to close the connection.
    pub(super) fn on_new_leader(&mut self, primary: &Primary) -> Close {
        self.on_primary(primary, |heard| &mut heard.new_leaders, Close::NewLeader)
    }

    /// Handles a new leader that a probed node named while the serving node is silent.
    pub(crate) fn on_successor(&mut self, primary: &Primary) -> Close {
        self.on_primary(primary, |heard| &mut heard.redirects, Close::NewLeader)
    }

    fn on_primary(
        &mut self,
        primary: &Primary,
        count: fn(&mut Cluster) -> &mut u64,
        close: fn(SocketAddr) -> Close,
    ) -> Close {
        if let Some(reason) = self.over() {
            return reason;
        }
        let known = self.cluster();
        if primary.generation < known.generation || primary.term < known.term {
            self.hearsay.heard.deposed += 1;
            return Close::Deposed;
        }
        self.hearsay.heard.generation = primary.generation;
        self.inflow.hear_term(primary.term);
        *count(&mut self.hearsay.heard) += 1;
        close(primary.address)
    }

    /// Checks that an answer to Establish comes from a current leader. A deposed leader falls
    /// silent when its lease ends. If a node with an older term is still the only one answering
    /// after a request timeout, its log was restored from an older copy.
    pub(super) fn check_leader(&mut self, now: Now, runs: TermRuns<'_>) -> Result<(), Close> {
        let Some(newest) = runs.iter().last() else { return Ok(()) };
        let known = self.cluster();
        let is_replaced = generation_of(newest.term) < known.generation;
        if newest.term < known.term || is_replaced {
            let since = *self.hearsay.doubts_since.get_or_insert(now.mono);
            if is_replaced || now.mono.since(since) <= ns(self.config.answer_timeout_ms) {
                self.hearsay.heard.deposed += 1;
                return Err(Close::Deposed);
            }
            self.inflow.forget_term();
        }
        self.hearsay.doubts_since = None;
        self.hearsay.serves = newest.term;
        Ok(())
    }

    /// Forgets the newest term, because the application accepts a log that may have older ones. The
    /// generation is kept.
    pub(super) fn forget_term(&mut self) {
        self.hearsay.heard.generation = self.cluster().generation;
        self.inflow.forget_term();
    }
}
