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
    /// The newest term that a node has named. Unlike the term of reports, it is never forgotten.
    newest: Term,
    /// A term of the only history that the application accepts, if it has named one.
    required: Option<Term>,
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

    /// The newest term that a node has named or served in; 0 if none has.
    #[must_use]
    pub fn newest_term(&self) -> Term {
        self.hearsay.newest.max(self.inflow.term())
    }

    /// As [`Client::require_history`](crate::Client::require_history).
    pub fn require_history(&mut self, term: Option<Term>) {
        self.hearsay.required = term;
    }

    /// True if the application has required another history than that of `term`. A newer one
    /// that has lost nothing continues the required history.
    pub(super) fn is_unwanted(&self, term: Term) -> bool {
        self.hearsay.required.is_some_and(|required| match term < required {
            true => required.is_of_other_history(term),
            false => term.follows_rollback(required),
        })
    }

    /// True if the history of `term` is unwanted, or older than one that this client has seen. Two
    /// histories that began within about an hour may have the same generation.
    fn refuses_history(&self, term: Term) -> bool {
        let newest = self.newest_term();
        self.is_unwanted(term) || (term < newest && term.is_of_other_history(newest))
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
        if primary.generation < known.generation
            || primary.term < known.term
            || self.refuses_history(primary.term)
        {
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
        let is_replaced =
            generation_of(newest.term) < known.generation || self.refuses_history(newest.term);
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
        self.hearsay.newest = self.hearsay.newest.max(newest.term);
        Ok(())
    }

    /// Forgets the newest term, because the application accepts a log that may have older ones. The
    /// generation is kept.
    pub(super) fn forget_term(&mut self) {
        self.hearsay.heard.generation = self.cluster().generation;
        self.inflow.forget_term();
    }
}
