//! Reads of the committed state off the hot path: closures that run on the shadow's thread.
//!
//! Invariants: a closure runs between two duty cycles, once the shadow has applied every record
//! that this node knew to be committed at the call; only an emergency stop and a FIX logon may read
//! older state.
//! Limits: a read times out after [`CHANGE_TIMEOUT`]. None runs while the shadow writes a snapshot.
//! Not here: confirming with the primary that this node is current (linearizable_reads.rs).

use super::reader::StateReader;
use super::shadow_query_server::{Committed, Question};
use crate::poll_with_deadline::CHANGE_TIMEOUT;
use gavel_api::Problem;
use gavel_book::Book;
use gavel_pipeline::trades::StoredTrades;
use gavel_session::Sessioned;
use gavel_types::Index;
use std::any::Any;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::{Duration, Instant};

/// How long an emergency stop waits for the shadow to catch up.
pub(crate) const STOP_WAIT: Duration = Duration::from_millis(200);
/// The sync thread's longest wait for the shadow. Short, because a reload waits for that thread.
pub(crate) const SHADOW_WAIT: Duration = Duration::from_millis(500);

type ErasedRead = Box<dyn FnOnce(&mut dyn Committed) -> Box<dyn Any + Send> + Send>;

impl StateReader {
    pub(crate) fn wake_shadow(&self) {
        self.asker.thread.unpark();
    }

    /// Runs `read` on the committed state, at any node. For a linearizable read, call `catch_up`
    /// first.
    pub(crate) fn committed<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Sessioned<Book>) -> T + Send + 'static,
    ) -> Result<T, Problem> {
        self.committed_with_trades(|machine, _| read(machine))
    }

    /// As [`Self::committed`]; `read` also gets the stored trades, if the node stores any.
    pub(crate) fn committed_with_trades<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Sessioned<Book>, Option<&StoredTrades>) -> T + Send + 'static,
    ) -> Result<T, Problem> {
        self.committed_within(CHANGE_TIMEOUT, read)
    }

    /// Runs `read` on the committed state and the stored trades, waiting at most `timeout`.
    pub(crate) fn committed_within<T: Send + 'static>(
        &self,
        timeout: Duration,
        read: impl FnOnce(&Sessioned<Book>, Option<&StoredTrades>) -> T + Send + 'static,
    ) -> Result<T, Problem> {
        self.committed_stores(timeout, |state| read(state.machine(), state.trades()))
    }

    /// Runs `read` on the committed state, stored trades and reports, waiting at most `timeout`.
    pub(crate) fn committed_stores<T: Send + 'static>(
        &self,
        timeout: Duration,
        read: impl FnOnce(&mut dyn Committed) -> T + Send + 'static,
    ) -> Result<T, Problem> {
        self.shadow_at(self.commit.read().index, timeout, read)
    }

    /// As [`Self::committed_with_trades`], but if the shadow has not caught up within
    /// [`STOP_WAIT`], `read` runs on the older state that the shadow has.
    pub(crate) fn committed_or_older<T: Send + 'static>(
        &self,
        read: impl Fn(&Sessioned<Book>, Option<&StoredTrades>) -> T + Clone + Send + 'static,
    ) -> Result<T, Problem> {
        self.committed_within(STOP_WAIT, read.clone()).or_else(|_| {
            self.shadow_at(Index(0), CHANGE_TIMEOUT, move |it| read(it.machine(), it.trades()))
        })
    }

    /// Runs `read` once the shadow has applied the record `index`.
    pub(crate) fn shadow_at<T: Send + 'static>(
        &self,
        index: Index,
        timeout: Duration,
        read: impl FnOnce(&mut dyn Committed) -> T + Send + 'static,
    ) -> Result<T, Problem> {
        let answer = self.ask_erased(index, timeout, Box::new(|state| Box::new(read(state))))?;
        Ok(*answer.downcast().expect("the answer has the type that `read` returns"))
    }

    /// The part of [`Self::shadow_at`] that is not generic. Each type of channel takes long to
    /// compile.
    fn ask_erased(
        &self,
        index: Index,
        timeout: Duration,
        read: ErasedRead,
    ) -> Result<Box<dyn Any + Send>, Problem> {
        let (answer, answered) = channel();
        let question = Question {
            index,
            deadline: Instant::now() + timeout,
            read: Box::new(move |state| _ = answer.send(read(state))),
        };
        // If the shadow's thread has ended, the question is dropped, which ends the wait below.
        let _ = self.asker.questions.send(question);
        self.wake_shadow();
        answered.recv_timeout(timeout).map_err(|why| {
            let detail = match why {
                RecvTimeoutError::Timeout => {
                    "The shadow is behind the log, or writes a snapshot. Try again, or see \
                     `gavel status`."
                }
                RecvTimeoutError::Disconnected => {
                    "The shadow is behind the log, or has stopped. See `gavel status`."
                }
            };
            Problem::new(503, "shadow_behind", detail)
        })
    }
}
