//! The I/O of a drop copy's *reader*, the task that finds the reports to copy. It fetches pages of
//! fills and reports from the nodes, and passes batches of items to the firm's connection.
//!
//! Invariants: a request is repeated until a node answers it or the connection ends. A session
//! counts as having no more reports only if the node that says so has applied all log records of
//! the last page of fills: a lagging node would say so too early.
//! Limits: [`BATCH_ITEMS`], [`PATIENCE_NS`].

use super::port::{Fills, Over, Port, Refusal, ReportsFrom, Stored};
use super::{Batch, Item, Task};
use crate::SECOND_NS;
use gavel_types::{Nanos, SessionUuid, planted};
use std::collections::HashMap;
use std::time::Duration;

const BATCH_ITEMS: usize = 1_024;
const RETRY: Duration = Duration::from_millis(100);
/// After this time without an answer the drop copy counts as stalled.
const STALL_NS: u64 = 2 * SECOND_NS;
/// Trades count as lost when no node has given them for this long.
const PATIENCE_NS: u64 = 10 * SECOND_NS;
/// How long a node is trusted to have the records that it has confirmed. The time is short, because
/// a node that restarts falls back to its last snapshot.
const PROGRESS_NS: u64 = SECOND_NS / 10;

pub(super) struct Exchange<P> {
    pub(super) port: P,
    pub(super) task: Task,
    batch: Vec<Item>,
    /// The index of the last log record that the latest page of fills covers, wholly or in part.
    needed: u64,
    /// The node that is asked to confirm that a session has no more reports.
    confirmer: usize,
    /// The answer by which node `confirmer` has shown that it has applied the record `needed`.
    progress: Option<Progress>,
}

struct Progress {
    /// When the node answered (monotone).
    at: Nanos,
    /// The number of each session's next report at that node.
    ends: HashMap<[u8; 16], u64>,
}

impl<P: Port> Exchange<P> {
    pub(super) fn new(port: P, task: Task) -> Self {
        Self { port, task, batch: Vec::new(), needed: 0, confirmer: 0, progress: None }
    }

    /// Adds an item to the batch. A full batch is sent, which waits while the connection is behind.
    pub(super) async fn push(&mut self, item: Item) -> Result<(), Over> {
        self.batch.push(item);
        if self.batch.len() < BATCH_ITEMS { Ok(()) } else { self.flush().await }
    }

    pub(super) async fn flush(&mut self) -> Result<(), Over> {
        self.port.send(Batch(std::mem::take(&mut self.batch))).await
    }

    pub(super) async fn day(&mut self, wants_kept: bool) -> Result<(String, Nanos), Over> {
        self.insist(|it, _| it.port.day(wants_kept)).await
    }

    pub(super) async fn fills(&mut self, after: &str) -> Result<Fills, Over> {
        let ask = |it: &mut Self, waited_ns| match it.port.fills(None, after, false) {
            Err(why) if why.lacks_trades && waited_ns > PATIENCE_NS => {
                it.port.fills(None, after, true)
            }
            other => other,
        };
        let page = self.insist(ask).await?;
        self.needed = page.whole_until.max(page.fills.last().map_or(0, |it| it.index));
        self.progress = None;
        Ok(page)
    }

    /// Reads a page of a session's reports. If it is empty, the session has no further report in
    /// the records that the last page of fills covers.
    pub(super) async fn reports(
        &mut self,
        of: SessionUuid,
        from: ReportsFrom,
    ) -> Result<Vec<Stored>, Over> {
        let ask = |it: &mut Self, _| {
            let page = it.port.reports(None, of, from)?;
            if !page.is_empty() || planted!(it.task, CopyTrustsLaggard) {
                return Ok(page);
            }
            let first = it.ask_confirmer(of, from);
            (1..it.port.node_count())
                .fold(first, |page, _| page.or_else(|_| it.ask_confirmer(of, from)))
        };
        self.insist(ask).await
    }

    /// After an empty page of a session's reports: the number of the session's next report at the
    /// node that has confirmed the page.
    pub(super) fn confirmed_end(&self, of: SessionUuid) -> Option<u64> {
        self.progress.as_ref()?.ends.get(&of.0).copied()
    }

    /// Asks the confirming node for reports. If it lags or fails, the next one takes its place.
    fn ask_confirmer(
        &mut self,
        of: SessionUuid,
        from: ReportsFrom,
    ) -> Result<Vec<Stored>, Refusal> {
        let page =
            self.check_confirmer().and_then(|()| self.port.reports(Some(self.confirmer), of, from));
        if page.is_err() {
            (self.confirmer, self.progress) = ((self.confirmer + 1) % self.port.node_count(), None);
        }
        page
    }

    /// Fails unless the node `self.confirmer` has applied the record `self.needed`. The test is a
    /// request for the fills after that record, which a node that lags refuses.
    fn check_confirmer(&mut self) -> Result<(), Refusal> {
        if self.progress.as_ref().is_none_or(|it| self.port.now().mono.since(it.at) > PROGRESS_NS) {
            let page =
                self.port.fills(Some(self.confirmer), &format!("{}_end", self.needed), true)?;
            let (at, ends) = (self.port.now().mono, page.sessions.into_iter().collect());
            self.progress = Some(Progress { at, ends });
        }
        Ok(())
    }

    /// Repeats a request until it succeeds. `ask` gets the nanoseconds since the first try.
    async fn insist<T>(
        &mut self,
        ask: impl Fn(&mut Self, u64) -> Result<T, Refusal>,
    ) -> Result<T, Over> {
        let (began, mut is_stalled) = (self.port.now().mono, false);
        let outcome = loop {
            if self.port.is_over() {
                break Err(Over);
            }
            let waited_ns = self.port.now().mono.since(began);
            match ask(self, waited_ns) {
                Ok(answer) => break Ok(answer),
                Err(why) if self.port.now().mono.since(began) > STALL_NS => {
                    is_stalled = true;
                    self.port.on_stall(Some(&why.text));
                }
                Err(_) => {}
            }
            self.port.pause(RETRY).await;
        };
        if is_stalled {
            self.port.on_stall(None);
        }
        outcome
    }
}
