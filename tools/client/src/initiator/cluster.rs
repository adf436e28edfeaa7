//! Tracks the cluster's leader, and ignores deposed ones.
//!
//! Inputs -> outputs: terms and generations as they are heard -> whom to believe.
//! Invariants: the generation only rises (SAFETY 16); the term does, but for a rollback that the
//! application has confirmed (SAFETY 8).
//! Not here: which node to connect to (route.rs).

use super::{Close, Initiator, Now, ns};
use gavel_types::{Nanos, Term};
use gavel_wire::server::{Primary, TermRuns, generation_of};
use std::net::SocketAddr;

/// What a client has heard of the cluster that it trades with.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Cluster {
    /// Which cluster under its name: a higher one has taken the place of all lower ones.
    pub generation: u32,
    /// The newest term seen.
    pub term: Term,
    /// Nodes that sent the client to the one that leads.
    pub redirects: u64,
    /// Times that a deposed node named its successor.
    pub new_leaders: u64,
    /// Nodes that spoke for a leader that was replaced, and were not believed.
    pub deposed: u64,
}

/// Beside the newest term, which the reports' sender has to have as well.
#[derive(Debug, Default)]
pub(super) struct Hearsay {
    heard: Cluster,
    /// The newest term in the log of the node that last answered an Establish.
    pub(super) serves: Term,
    /// Since when only a deposed leader has answered (monotonic time).
    doubts_since: Option<Nanos>,
}

impl Initiator {
    /// What was heard of the cluster so far.
    #[must_use]
    pub fn cluster(&self) -> Cluster {
        let term = self.inflow.term();
        let generation = self.hearsay.heard.generation.max(generation_of(term));
        Cluster { generation, term, ..self.hearsay.heard }
    }

    /// Redirect: where to go instead.
    pub(super) fn on_redirect(&mut self, primary: &Primary) -> Close {
        self.on_primary(primary, |heard| &mut heard.redirects, Close::Redirected)
    }

    /// NewLeaderEvent: where to go from here.
    pub(super) fn on_new_leader(&mut self, primary: &Primary) -> Close {
        self.on_primary(primary, |heard| &mut heard.new_leaders, Close::NewLeader)
    }

    /// The same, said by another node: the one that serves the session is silent.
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

    /// The application accepts a log that may have older terms; the generation stays.
    pub(super) fn forget_term(&mut self) {
        self.hearsay.heard.generation = self.cluster().generation;
        self.inflow.forget_term();
    }
}
