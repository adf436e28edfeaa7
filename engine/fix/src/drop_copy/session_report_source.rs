//! Reads one session's stored reports for a drop copy. Those that are not copied are *passed on* as
//! *context*: the drop copy only learns the state of the orders from them.
//!
//! Invariants: every report that is read is passed on once and in order, as context or as a copy.
//! Before an order's report is copied, the reading goes back to the order's first report, unless
//! that is lost or further back than [`LOOKBACK_MAX`].

use super::reader_io::Exchange;
use super::reader_traits::{Over, Port, ReportsFrom, Stored};
use super::{Item, Position};
use crate::session_state::Order;
use crate::{Recall, Report};
use gavel_types::{ExecBust, ExecId, OrderId, SessionUuid, planted};
use std::collections::{HashMap, HashSet, VecDeque};

/// To find an order's first report, the reading first goes back this many reports, and then eight
/// times as many at each further step.
const LOOKBACK_MIN: u64 = 2_048;
/// The most reports to go back at once. A FIX session has a checkpoint within that many.
const LOOKBACK_MAX: u64 = 1 << 20;
/// The most memos that precede one order: enough for the longest fields that it may have.
const MEMOS_MAX: u64 = 128;
/// The most reports that precede a quote within its mass quote: memos, other sides and their fills.
const MASS_QUOTE_REPORTS_MAX: u64 = 2_048;

pub(super) struct Source {
    session: SessionUuid,
    from: ReportsFrom,
    queue: VecDeque<Stored>,
    /// The node had no further reports, and is not asked again before [`Source::wake`].
    is_dry: bool,
    /// The number of the session's next report at the last [`Source::wake`].
    end: Option<u64>,
    /// The session's next report number, according to the node that confirmed the last empty page.
    dry_end: Option<u64>,
    /// The number of the first report that was read.
    first: Option<u64>,
    /// How many reports [`Source::step_back`] goes back next; `None` if it cannot go further.
    lookback: Option<u64>,
    /// The live orders whose first report was read.
    known: HashSet<u64>,
    /// An order may have come back from another cluster, so `known` may have its former OrderID.
    has_return: bool,
    /// The busts that were read, by the ExecIDs of their fills.
    busts: HashMap<u64, Stored>,
    /// The ended orders that the last search for the order of a bust has found.
    recalled: HashMap<OrderId, Order>,
    /// One more than the highest report number that was fetched or skipped; default: 0.
    reached: u64,
    /// Descriptions of reports that no node has. The caller takes them, and tells the firm.
    pub(super) lost: Vec<String>,
}

impl Source {
    /// A source that begins at or before the session's first report after this record.
    pub(super) fn after(session: SessionUuid, index: u64) -> Self {
        Self::new(session, ReportsFrom::After(index), Some(LOOKBACK_MIN))
    }

    fn new(session: SessionUuid, from: ReportsFrom, lookback: Option<u64>) -> Self {
        let (queue, known, busts, recalled, lost) = Default::default();
        let is_dry = false;
        let end = None;
        let dry_end = None;
        let first = None;
        let reached = 0;
        Self {
            session,
            from,
            queue,
            is_dry,
            end,
            dry_end,
            first,
            lookback,
            known,
            has_return: false,
            busts,
            recalled,
            reached,
            lost,
        }
    }

    /// Notes `end`, the number of the session's next report, if that is known. The node is asked
    /// for more reports only if the number has changed. Returns false if the number has fallen,
    /// because the session's id was reused or the node lags.
    pub(super) fn wake(&mut self, end: Option<u64>) -> bool {
        let before = std::mem::replace(&mut self.end, end);
        self.is_dry &= end.is_some() && self.dry_end == end;
        end.is_none() || before <= end
    }

    /// True if every report that the session had at the last [`Source::wake`] has been fetched.
    fn is_read(&self) -> bool {
        matches!((self.from, self.end), (ReportsFrom::Number(next), Some(end)) if next >= end)
    }

    async fn front(&mut self, exchange: &mut Exchange<impl Port>) -> Result<Option<Stored>, Over> {
        if self.queue.is_empty() && !self.is_dry && !self.is_read() {
            let page = exchange.reports(self.session, self.from).await?;
            if let Some(first) = page.first().filter(|_| !page.is_whole) {
                self.skip_lost(first, exchange).await?;
            }
            self.is_dry = page.reports.is_empty();
            self.dry_end = page.end;
            self.queue = page.reports.into();
            if let Some((first, last)) = self.queue.front().zip(self.queue.back()) {
                self.first.get_or_insert(first.number);
                self.from = ReportsFrom::Number(last.number + 1);
                self.reached = self.reached.max(last.number + 1);
            }
        }
        Ok(self.queue.front().copied())
    }

    /// Goes on at report `first`, because no node has those before it. Notes the ones that were to
    /// be copied, and not those that were wanted only as context.
    async fn skip_lost(
        &mut self,
        first: u64,
        exchange: &mut Exchange<impl Port>,
    ) -> Result<(), Over> {
        let session = self.session;
        let next = self.reached;
        let last = first - 1;
        match self.from {
            _ if !exchange.task.wants_all => {}
            ReportsFrom::Number(_) if next > last => {}
            ReportsFrom::Number(_) => {
                self.lost.push(format!("the reports {next} to {last} of session {session}"));
            }
            ReportsFrom::After(index) => {
                let is_kept = exchange.keeps_all_after(index).await?;
                self.lost.extend((!is_kept).then(|| {
                    format!("any reports up to {last} of session {session} after record {index}")
                }));
            }
        }
        self.from = ReportsFrom::Number(first);
        self.lookback = None;
        self.reached = next.max(first);
        Ok(())
    }

    /// True if a stored report is the first of its order, and the reading began early enough to
    /// include the memos before it, which hold the order's FIX fields.
    fn begins_order(&self, Stored { number, report, .. }: &Stored) -> bool {
        let is_binary = self.session.fix_id().is_none();
        let before = match report {
            // A binary session need not get a quote's reports before its first fill.
            Report::Trade(it, _) if it.order.cl_ord_id.quote().is_some() => {
                return is_binary && it.order.cum_qty == it.last_qty;
            }
            Report::Canceled(it) if it.order.cl_ord_id.quote().is_some() => {
                return is_binary && it.order.cum_qty.0 == 0;
            }
            // A quote may be replaced all day. Each mass quote gives all its FIX fields anew.
            Report::Replaced(it) if it.order.cum_qty.0 == 0 && report.quoted().is_some() => {
                MASS_QUOTE_REPORTS_MAX
            }
            Report::New(_) if report.quoted().is_some() => MASS_QUOTE_REPORTS_MAX,
            Report::New(_) | Report::Rejected(_) => MEMOS_MAX,
            _ => return false,
        };
        is_binary || self.first.is_some_and(|first| first == 1 || first + before <= *number)
    }

    /// Removes the oldest queued report, and updates `known` and `busts` from it.
    fn pop(&mut self) -> Option<Stored> {
        let stored = self.queue.pop_front()?;
        match (stored.report, stored.report.execution()) {
            (Report::Bust(bust, _), _) => _ = self.busts.insert(bust.exec_ref_id.0, stored),
            (_, Some((order, _))) if order.leaves_qty.0 == 0 => {
                self.known.remove(&order.order_id.0);
            }
            (_, Some((order, _))) if self.begins_order(&stored) => {
                self.known.insert(order.order_id.0);
            }
            _ => {}
        }
        if let Report::Restated(it) = stored.report {
            self.has_return |= !self.known.contains(&it.order.order_id.0);
        }
        Some(stored)
    }

    /// Passes the next report on as context. A bust is left out, because its copy comes from the
    /// trade store. So is a binary client's memo, which only that client can interpret.
    pub(super) async fn pass(&mut self, exchange: &mut Exchange<impl Port>) -> Result<(), Over> {
        match self.pop() {
            None | Some(Stored { report: Report::Bust(..), .. }) => Ok(()),
            Some(Stored { report: Report::Memo(_), .. }) if self.session.fix_id().is_none() => {
                Ok(())
            }
            Some(it) => {
                let units = exchange.units(it.stamp, &it.report);
                exchange.push(Item::Context(self.session, it.stamp, it.report, units)).await
            }
        }
    }

    /// Peeks at the next execution report and its position. Other reports before it are passed on.
    pub(super) async fn head(
        &mut self,
        exchange: &mut Exchange<impl Port>,
    ) -> Result<Option<(Position, Stored)>, Over> {
        while let Some(front) = self.front(exchange).await? {
            if let Some((_, ExecId(key))) = front.report.execution() {
                return Ok(Some((Position { index: front.stamp.index.0, key }, front)));
            }
            self.pass(exchange).await?;
        }
        Ok(None)
    }

    /// Passes on all reports before `position`.
    pub(super) async fn skip_to(
        &mut self,
        position: Position,
        exchange: &mut Exchange<impl Port>,
    ) -> Result<(), Over> {
        while self.head(exchange).await?.is_some_and(|(head, _)| head < position) {
            self.pass(exchange).await?;
        }
        Ok(())
    }

    /// Removes and returns the execution report at position `at`, if the node has it.
    pub(super) async fn take(
        &mut self,
        at: Position,
        exchange: &mut Exchange<impl Port>,
    ) -> Result<Option<Stored>, Over> {
        loop {
            self.skip_to(at, exchange).await?;
            let head = self.head(exchange).await?.filter(|(head, _)| *head == at);
            let Some((_, stored @ Stored { report, .. })) = head else { return Ok(None) };
            let is_known = self.begins_order(&stored)
                || report.execution().is_some_and(|(it, _)| self.known.contains(&it.order_id.0));
            let is_known = is_known || planted!(exchange.task, CopyLacksOrder);
            if is_known || !self.step_back(exchange).await? {
                return Ok(self.pop());
            }
        }
    }

    /// Reads up to the bust at position `at`, and passes its order on unless that is known.
    /// Returns the session's own report of the bust, if any.
    pub(super) async fn take_bust(
        &mut self,
        at: Position,
        bust: ExecBust,
        exchange: &mut Exchange<impl Port>,
    ) -> Result<Option<Stored>, Over> {
        self.skip_to(at, exchange).await?;
        let told = self.busts.remove(&bust.exec_ref_id.0);
        let id = bust.order_id;
        if (self.has_return || !self.known.contains(&id.0)) && !self.recalled.contains_key(&id) {
            let others = self.busts.values().filter_map(|it| match it.report {
                Report::Bust(bust, _) => Some(bust.order_id),
                _ => None,
            });
            let end = told.or(self.queue.front().copied()).map(|it| it.number);
            let end = end.or(self.end).unwrap_or(self.reached);
            let mut recall = Recall::new(bust, others, end, self.session.fix_id().is_some());
            while let Some(from) = recall.wanted() {
                recall.read(
                    &exchange.reports(self.session, ReportsFrom::Number(from)).await?.reports,
                );
            }
            self.recalled = recall.found;
        }
        if let Some(order) = self.recalled.get(&id) {
            exchange.push(Item::Order(self.session, Box::new(order.clone()))).await?;
        }
        self.recalled.retain(|_, order| !order.is_live());
        Ok(told)
    }

    /// Restarts the reading at an earlier report. Returns false if it cannot go back further.
    async fn step_back(&mut self, exchange: &mut Exchange<impl Port>) -> Result<bool, Over> {
        let Some((first @ 2.., lookback)) = self.first.zip(self.lookback) else {
            return Ok(false);
        };
        let from = ReportsFrom::Number(first.saturating_sub(lookback).max(1));
        let lookback = Some(lookback * 8).filter(|it| *it <= LOOKBACK_MAX);
        let reached = self.reached;
        let lost = std::mem::take(&mut self.lost);
        *self = Self { reached, lost, ..Self::new(self.session, from, lookback) };
        exchange.push(Item::Forget(self.session)).await.map(|()| true)
    }
}
