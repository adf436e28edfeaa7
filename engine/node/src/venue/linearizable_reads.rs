//! Linearizable reads of the executor's state: they show all that any node has acknowledged.
//!
//! ```text
//! get the primary's commit index -> apply up to it -> query after record i -> i commits -> reply
//! ```
//!
//! A primary's executor runs ahead of the commit index, hence the last step. A node that executed
//! a record which is then replaced restarts before its commit index passes it.
//!
//! Invariants: a read writes nothing to the log.
//! Limits: two seconds for each step.
//! Source: SAFETY 9.

use super::reader::StateReader;
use crate::observe::executor_queries::{Answer, Queries, Query};
use crate::poll_with_deadline::wait_briefly;
use gavel_api::model::Consistency;
use gavel_api::{Problem, lock};
use gavel_io::thread_wakeup;

impl StateReader {
    /// True once a newer history has replaced this node's (SAFETY 16).
    pub(crate) fn is_superseded(&self) -> bool {
        self.replicator.as_ref().is_some_and(|it| it.reads.is_superseded())
    }

    pub(crate) fn refuse_if_superseded(&self) -> Result<(), Problem> {
        if !self.is_superseded() {
            return Ok(());
        }
        let detail = "A newer history has replaced this node's, so its state may be undone. Ask a \
                      node of the newer one: see the health issue `two_histories`.";
        Err(Problem::new(503, "not_current", detail))
    }

    /// Waits until this node has executed every record that any node acknowledged before the call.
    pub(crate) fn catch_up(&self, how: Consistency) -> Result<(), Problem> {
        let Some(replicator) = self.replicator.as_ref().filter(|_| how != Consistency::Stale)
        else {
            return Ok(());
        };
        self.refuse_if_superseded()?;
        let ticket = replicator.reads.ask();
        thread_wakeup::ring();
        let mut index = None;
        let is_applied = || {
            index = index.or_else(|| replicator.reads.poll(ticket));
            index.filter(|index| *index <= self.applied.read().index).map(drop)
        };
        wait_briefly(is_applied).ok_or_else(not_current)
    }

    /// Asks the executor. Unless `how` is stale, waits until the state that it read is committed.
    pub(crate) fn executed(&self, query: Query, how: Consistency) -> Result<Answer, Problem> {
        let answer = {
            let Queries { queries, answers, doorbell, asked, .. } = &mut *lock(&self.queries);
            *asked += 1;
            let mut unsent = Some((*asked, query));
            wait_briefly(|| {
                if let Some(query) = unsent.take_if(|_| queries.has_room(1)) {
                    queries.push(query);
                }
                // Discard late answers to earlier queries.
                let answer = answers.pop().filter(|answer| answer.number == *asked);
                if answer.is_none() {
                    doorbell.ring();
                }
                answer
            })
        };
        let stalled = || Problem::new(503, "agent_stalled", "The executor does not answer.");
        let answer = answer.ok_or_else(stalled)?;
        let may_leave = || how == Consistency::Stale || answer.index <= self.commit.read().index;
        wait_briefly(|| may_leave().then_some(answer)).ok_or_else(not_current)
    }
}

fn not_current() -> Problem {
    let detail = "This node cannot confirm that its state is current: it is cut off, behind or \
                  under repair. Ask another node, or accept its state with stale=true (--stale).";
    Problem::new(503, "not_current", detail)
}
