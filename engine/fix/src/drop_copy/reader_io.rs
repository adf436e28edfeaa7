//! The I/O of a drop copy's *reader*, the task that finds the reports to copy. It fetches pages of
//! fills and reports from the nodes, and passes batches of items to the firm's connection.
//!
//! Invariants: a request is repeated until a node answers it or the connection ends. A session
//! counts as having no more reports only if the node that says so has applied all log records of
//! the last page of fills: a lagging node would say so too early. Reports count as lost only if
//! every node that answers lacks them, and one that answers alone is believed only after a while.
//! Limits: [`BATCH_ITEMS`], [`PATIENCE_NS`].

use super::reader_traits::{Fills, Over, Port, Refusal, ReportsFrom, Stored, Units};
use super::{Batch, Days, DaysOf, Item, Task};
use crate::{Report, SECOND_NS};
use gavel_types::{Nanos, SessionUuid, Stamp, planted};
use std::collections::HashMap;
use std::time::Duration;

const BATCH_ITEMS: usize = 1_024;
const RETRY: Duration = Duration::from_millis(100);
/// After this time without an answer the drop copy counts as stalled.
const STALL_NS: u64 = 2 * SECOND_NS;
/// Trades and reports count as lost when no node has given them for this long.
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
    /// The nodes at which a request has timed out, and when (monotone).
    silent: HashMap<usize, Nanos>,
    /// Since when the only node that answers lacks the reports that are asked for (monotone).
    short_since: Option<Nanos>,
    /// The other nodes were awaited in vain, and are not awaited again until one has answered.
    is_alone: bool,
}

/// Consecutive reports of a session.
pub(super) struct Page {
    pub(super) reports: Vec<Stored>,
    /// The number of the session's next report at the node, if it has told that.
    pub(super) end: Option<u64>,
    /// False if reports that were asked for may be missing before the page.
    pub(super) is_whole: bool,
}

impl Page {
    /// The number of the first report or, if the page is empty, of the session's next one.
    pub(super) fn first(&self) -> Option<u64> {
        self.reports.first().map(|it| it.number).or(self.end)
    }
}

/// The index of the log record that a cursor of fills names.
pub(super) fn index_of(cursor: &str) -> u64 {
    cursor.split('_').next().and_then(|it| it.parse().ok()).unwrap_or(0)
}

/// True if the first of these reports is of the log record `index`, or of an earlier one.
fn begins_by(reports: &[Stored], index: u64) -> bool {
    reports.first().is_some_and(|it| it.stamp.index.0 <= index)
}

struct Progress {
    /// When the node answered (monotone).
    at: Nanos,
    /// The number of each session's next report at that node.
    ends: HashMap<[u8; 16], u64>,
}

impl<P: Port> Exchange<P> {
    pub(super) fn new(port: P, task: Task) -> Self {
        Self {
            port,
            task,
            batch: Vec::new(),
            needed: 0,
            confirmer: 0,
            progress: None,
            silent: HashMap::new(),
            short_since: None,
            is_alone: false,
        }
    }

    /// Adds an item to the batch. A full batch is sent, which waits while the connection is behind.
    pub(super) async fn push(&mut self, item: Item) -> Result<(), Over> {
        self.batch.push(item);
        if self.batch.len() < BATCH_ITEMS { Ok(()) } else { self.flush().await }
    }

    pub(super) fn units(&self, stamp: Stamp, report: &Report) -> Option<Units> {
        self.port.units(report.execution()?.0.symbol, stamp.index.0)
    }

    pub(super) async fn flush(&mut self) -> Result<(), Over> {
        self.port.send(Batch(std::mem::take(&mut self.batch))).await
    }

    pub(super) async fn days(&mut self, of: DaysOf) -> Result<Days, Over> {
        let days = self.insist(|it, _| it.port.days(None, of)).await?;
        if days.begins != Nanos(0) || index_of(&days.cursor) == 0 {
            return Ok(days);
        }
        // The cursor is that of one node's oldest trade, and another node may keep older ones.
        let all = (0..self.port.node_count()).filter_map(|at| self.port.days(Some(at), of).ok());
        Ok(all.chain([days.clone()]).min_by_key(|it| index_of(&it.cursor)).unwrap_or(days))
    }

    /// The days of a logged instant. Without one, or if the node's build cannot tell, every day.
    pub(super) async fn days_at(&mut self, at: Option<Nanos>) -> Result<Days, Over> {
        let Some(instant) = at else { return Ok(Days::default()) };
        let days = self.days(DaysOf::Instant(instant)).await?;
        Ok(if days.at == at { days } else { Days::default() })
    }

    pub(super) async fn fills(&mut self, after: &str) -> Result<Fills, Over> {
        let ask = |it: &mut Self, waited_ns| match it.port.fills(None, after, false) {
            Err(why) if why.lacks_trades && waited_ns > PATIENCE_NS => {
                // Of the nodes that lack trades, take the one that goes on with the oldest fill.
                let pages = (0..it.port.node_count())
                    .filter_map(|at| it.port.fills(Some(at), after, true).ok());
                let oldest =
                    |page: &Fills| page.fills.first().map_or(page.whole_until, |it| it.index);
                pages.min_by_key(oldest).ok_or(why)
            }
            other => other,
        };
        let page = self.insist(ask).await?;
        self.needed = page.whole_until.max(page.fills.last().map_or(0, |it| it.index));
        self.progress = None;
        Ok(page)
    }

    /// Reads a page of a session's reports, from any node that has them. If it is empty, no node
    /// has a further report of the session in the records that the last page of fills covers.
    pub(super) async fn reports(
        &mut self,
        of: SessionUuid,
        from: ReportsFrom,
    ) -> Result<Page, Over> {
        self.short_since = None;
        let ask = |it: &mut Self, _| {
            let page = it.page(None, (of, from), None)?;
            let is_believed = !page.reports.is_empty() || planted!(it.task, CopyTrustsLaggard);
            if is_believed && page.is_whole { Ok(page) } else { it.survey(of, from) }
        };
        self.insist(ask).await
    }

    /// True if a node is known to have evicted no report after the log record `index`. Nodes evict
    /// the oldest reports of all sessions together, so an older one of the drop copy shows that.
    pub(super) async fn keeps_all_after(&mut self, index: u64) -> Result<bool, Over> {
        let page = self.reports(self.port.session(), ReportsFrom::Number(1)).await?;
        Ok(begins_by(&page.reports, index))
    }

    /// Asks the nodes in turn until one gives a whole page. Else returns the page that lacks least.
    fn survey(&mut self, of: SessionUuid, from: ReportsFrom) -> Result<Page, Refusal> {
        let count = self.port.node_count();
        let mut short = Vec::new();
        let mut text = String::from("Too few nodes answer.");
        for _ in 0..count {
            let asked = self.port.now().mono;
            if self.silent.get(&self.confirmer).is_none_or(|at| asked.since(*at) > PATIENCE_NS) {
                match self.ask_confirmer(of, from) {
                    Ok(page) if page.is_whole => return Ok(page),
                    Ok(page) => short.push(page),
                    Err(why) => {
                        let now = self.port.now().mono;
                        if now.since(asked) > STALL_NS {
                            self.silent.insert(self.confirmer, now);
                        }
                        text = why.text;
                    }
                }
            }
            self.confirmer = (self.confirmer + 1) % count;
            self.progress = None;
        }
        let now = self.port.now().mono;
        self.is_alone = short.len() == 1
            && (self.is_alone
                || count == 1
                || now.since(*self.short_since.get_or_insert(now)) > PATIENCE_NS);
        let is_final = short.len() > 1 || self.is_alone;
        if !is_final {
            self.silent.clear();
        }
        let best = short.into_iter().min_by_key(Page::first);
        best.filter(|_| is_final).ok_or(Refusal { text, lacks_trades: false })
    }

    fn ask_confirmer(&mut self, of: SessionUuid, from: ReportsFrom) -> Result<Page, Refusal> {
        self.check_confirmer()?;
        let end = self.progress.as_ref().and_then(|it| it.ends.get(&of.0).copied());
        self.page(Some(self.confirmer), (of, from), end)
    }

    /// Reads one node's page up to its first hole, and finds out whether it begins early enough.
    fn page(
        &mut self,
        node: Option<usize>,
        (of, from): (SessionUuid, ReportsFrom),
        end: Option<u64>,
    ) -> Result<Page, Refusal> {
        let mut reports = self.port.reports(node, of, from)?;
        if let Some(last) = reports.windows(2).position(|it| it[0].number + 1 != it[1].number) {
            reports.truncate(last + 1);
        }
        let page = Page { reports, end, is_whole: true };
        let is_whole = match (from, page.first()) {
            (_, None | Some(0 | 1)) => true,
            _ if planted!(self.task, CopyTrustsShortPage) => true,
            (ReportsFrom::Number(number), Some(first)) => first <= number,
            (ReportsFrom::After(index), Some(first)) => {
                let before = ReportsFrom::Number(first - 1);
                begins_by(&page.reports, index)
                    || begins_by(&self.port.reports(node, of, before)?, index)
            }
        };
        Ok(Page { is_whole, ..page })
    }

    /// Fails unless the node `self.confirmer` has applied the record `self.needed`. The test is a
    /// request for the fills after that record, which a node that lags refuses.
    fn check_confirmer(&mut self) -> Result<(), Refusal> {
        if self.progress.as_ref().is_none_or(|it| self.port.now().mono.since(it.at) > PROGRESS_NS) {
            let page =
                self.port.fills(Some(self.confirmer), &format!("{}_end", self.needed), true)?;
            let at = self.port.now().mono;
            let ends = page.sessions.into_iter().collect();
            self.progress = Some(Progress { at, ends });
        }
        Ok(())
    }

    /// Repeats a request until it succeeds. `ask` gets the nanoseconds since the first try.
    async fn insist<T>(
        &mut self,
        ask: impl Fn(&mut Self, u64) -> Result<T, Refusal>,
    ) -> Result<T, Over> {
        let began = self.port.now().mono;
        let mut is_stalled = false;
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
