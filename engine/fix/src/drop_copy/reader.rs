//! The reader: finds what a drop copy has to send. A *source* reads one session's stored reports. A
//! report's *position* is its place among all reports of the venue.
//!
//! Inputs -> outputs: pages of fills, and the reports of the firm's sessions -> items in the order
//! of their positions.
//! Invariants: each fill and bust that is [`Due`] is copied, also if its session's reports are
//! gone. Nothing at or before the starting position is copied.
//! Limits: [`POLL_MIN`], [`POLL_MAX`], [`STRANGERS_MAX`].

use super::days_to_copy::{Days, DaysOf, Due, Scope};
use super::reader_io::{Exchange, index_of};
use super::reader_traits::{Fill, Fills, Over, Port, Stored};
use super::session_report_source::Source;
use super::{Item, Position, Task};
use crate::Report;
use gavel_types::{ExecBust, ExecId, Index, SessionUuid, Side, Stamp, Term, planted};
use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};
use std::time::Duration;

/// The pause between polls after something was copied. Otherwise it doubles, up to [`POLL_MAX`].
const POLL_MIN: Duration = Duration::from_millis(10);
const POLL_MAX: Duration = Duration::from_millis(100);
/// The most sources that are kept for sessions that have ended or are not the firm's.
const STRANGERS_MAX: usize = 1_024;
/// The bit that is set in a bust's `Position::key`, and in an ExecID that is made up for a bust.
const BUST: u64 = 1 << 63;

struct Reader<P> {
    exchange: Exchange<P>,
    /// Only reports after this position are copied.
    start: Position,
    due: Due,
    /// The firm knows of no trade with a lower id, so it gets no bust of one.
    oldest_trade: u64,
    /// The position up to which earlier pages of fills, or earlier connections, have copied
    /// everything. It may lie inside a record.
    covered: Position,
    sources: HashMap<[u8; 16], Source>,
    /// The firm's sessions, for a drop copy of all reports. Each is keyed by a lower bound on the
    /// position of its next execution report.
    heads: BinaryHeap<Reverse<(Position, [u8; 16])>>,
    has_copied: bool,
}

impl Task {
    /// Reads for a drop copy until its connection ends.
    pub async fn run(self, port: impl Port) {
        let Err(Over) = self.follow(Exchange::new(port, self)).await;
    }

    async fn follow(self, mut exchange: Exchange<impl Port>) -> Result<!, Over> {
        let (mut after, start, due) = self.find_start(&mut exchange).await?;
        let covered = match planted!(self, CopySkipsRestOfRecord) {
            true => Position::end_of(start.index),
            false => start,
        };
        let sources = HashMap::new();
        let heads = BinaryHeap::new();
        let oldest_trade = if self.has_copies { 0 } else { u64::MAX };
        let mut reader = Reader {
            exchange,
            start,
            due,
            oldest_trade,
            covered,
            sources,
            heads,
            has_copied: false,
        };
        let mut pause = POLL_MIN;
        loop {
            let mut page = reader.exchange.fills(&after).await?;
            if !planted!(self, CopyBustsUnsorted) {
                // A node may list the seller's bust before the buyer's, whose position is lower. A
                // reader that resumed between the two would skip the buyer's.
                page.fills.sort_by_key(position_of);
            }
            reader.read(&page).await?;
            let has_copied = std::mem::take(&mut reader.has_copied);
            pause = if has_copied { POLL_MIN } else { POLL_MAX.min(2 * pause) };
            if page.finished {
                reader.exchange.port.pause(pause).await;
            }
            after = page.cursor;
        }
    }

    /// Returns the cursor of the first page of fills, the position after which copying starts, and
    /// what is due from there on.
    async fn find_start(
        self,
        exchange: &mut Exchange<impl Port>,
    ) -> Result<(String, Position, Due), Over> {
        let before = |days: &Days| {
            let first = days.reports_from.unwrap_or_else(|| index_of(&days.cursor));
            Position::end_of(first.saturating_sub(1))
        };
        let mut start = self.position;
        let mut scope = self.scope;
        let mut due = Due::default();
        let whole = start.index.saturating_sub((start.key != u64::MAX).into());
        let mut after = format!("{whole}_end");
        due.first = exchange.days_at(scope.first_at).await?;
        if start == Position::default() {
            due.first = exchange.days(DaysOf::Kept).await?;
            if let Some(since) = due.first.at.and(self.lost_since) {
                due.first = exchange.days(DaysOf::Instant(since)).await?;
            }
            scope = Scope { first_at: due.first.at, ..Scope::default() };
            after.clone_from(&due.first.cursor);
            start = before(&due.first);
        } else if self.wants_day {
            due.repeated = exchange.days(DaysOf::Now).await?;
            scope.repeat_at = due.repeated.at;
            scope.repeat_until = scope.repeat_until.max(start.cursor());
            if index_of(&due.repeated.cursor) <= whole {
                after.clone_from(&due.repeated.cursor);
            }
            start = start.min(before(&due.repeated));
        } else {
            due.repeated = exchange.days_at(scope.repeat_at).await?;
        }
        due.repeat_until = Position::of(scope.repeat_until);
        if (scope.first_at, scope.repeat_at) != (self.scope.first_at, self.scope.repeat_at) {
            exchange.push(Item::Scope(scope)).await?;
        }
        Ok((after, start, due))
    }
}

impl<P: Port> Reader<P> {
    async fn read(&mut self, page: &Fills) -> Result<(), Over> {
        if let Some(what) = &page.missing {
            // The firm is told to ask the venue for these trades, so it needs their busts.
            self.oldest_trade = 0;
            self.exchange.push(Item::Gap(what.clone())).await?;
        }
        self.wake_sources(page).await?;
        let task = self.exchange.task;
        let end = Position::end_of(page.whole_until);
        for fill in &page.fills {
            let position = position_of(fill);
            let is_new = position > self.start || planted!(task, CopyRepeatsFill);
            let is_due = self.due.has(position, (fill.trade.order.symbol, fill.time, fill.day));
            let id = fill.trade.trd_match_id.0;
            if is_new && is_due && (!fill.is_bust || id >= self.oldest_trade) {
                self.oldest_trade = self.oldest_trade.min(id);
                self.copy_reports_before(position).await?;
                self.copy_fill(fill, position).await?;
            }
        }
        self.copy_reports_before(end).await?;
        let last_fill = page.fills.last().filter(|_| !planted!(task, CopyRepeatsStartOfRecord));
        self.covered = self.covered.max(end).max(last_fill.map_or(end, position_of));
        if page.finished {
            self.exchange.push(Item::Reached(end)).await?;
        }
        self.exchange.flush().await
    }

    /// Tells each source whether its session has new reports, and drops the obsolete sources.
    async fn wake_sources(&mut self, page: &Fills) -> Result<(), Over> {
        let ends: HashMap<_, _> = page.sessions.iter().copied().collect();
        let is_crowded = self.sources.len() > ends.len() + STRANGERS_MAX;
        let is_obsolete = |id: &[u8; 16], source: &mut Source| {
            !source.wake(ends.get(id).copied()) || is_crowded && !ends.contains_key(id)
        };
        for (id, _) in self.sources.extract_if(is_obsolete) {
            self.exchange.push(Item::Forget(SessionUuid(id))).await?;
        }
        self.heads.clear();
        for (id, end) in page.sessions.iter().filter(|_| self.exchange.task.wants_all) {
            self.sources.entry(*id).or_insert_with(|| {
                let mut source =
                    Source::after(SessionUuid(*id), self.covered.index.saturating_sub(1));
                source.wake(Some(*end));
                source
            });
            self.heads.push(Reverse((Position::default(), *id)));
        }
        Ok(())
    }

    /// Copies all sessions' execution reports before this position, except fills.
    async fn copy_reports_before(&mut self, limit: Position) -> Result<(), Over> {
        while let Some(&Reverse((place, id))) = self.heads.peek().filter(|it| it.0.0 < limit) {
            self.heads.pop();
            let session = SessionUuid(id);
            let exchange = &mut self.exchange;
            let Some(source) = self.sources.get_mut(&id) else { continue };
            let head = source.head(exchange).await?;
            let is_due = head.is_none_or(|(position, _)| position > self.covered);
            for what in std::mem::take(&mut source.lost).into_iter().filter(|_| is_due) {
                exchange.push(Item::Gap(what)).await?;
            }
            let Some((position, Stored { stamp, report, .. })) = head else { continue };
            let is_wanted = position > self.covered
                && report
                    .execution()
                    .is_some_and(|(it, _)| self.due.has(position, (it.symbol, stamp.time, None)));
            if position == place && (!is_wanted || matches!(report, Report::Trade(..))) {
                source.pass(exchange).await?;
            } else if position == place && source.take(position, exchange).await?.is_some() {
                let units = exchange.units(stamp, &report);
                exchange.push(Item::Copy(session, stamp, report, position, 0, units)).await?;
                self.has_copied = true;
            }
            self.heads.push(Reverse((position, id)));
        }
        Ok(())
    }

    async fn copy_fill(&mut self, fill: &Fill, position: Position) -> Result<(), Over> {
        let session = fill.session;
        let time = fill.time;
        let exchange = &mut self.exchange;
        let new = || Source::after(session, fill.index.saturating_sub(1));
        let source = self.sources.entry(session.0).or_insert_with(new);
        let stamp = Stamp { index: Index(fill.index), term: Term(0), time };
        let (stamp, report) = if fill.is_bust {
            match source.take_bust(position, bust_of(fill), exchange).await? {
                Some(told) => (told.stamp, told.report),
                None => (
                    Stamp { time: exchange.port.now().utc, ..stamp },
                    Report::Bust(bust_of(fill), fill.fee),
                ),
            }
        } else {
            let report = match source.take(position, exchange).await?.map(|it| it.report) {
                // A binary session's report lacks the mark of an auction, which the store has.
                Some(Report::Trade(told, fee)) if fill.trade.is_auction() => {
                    Report::Trade(told.with_auction(true), fee)
                }
                Some(told) => told,
                None => Report::Trade(fill.trade, fill.fee),
            };
            (stamp, report)
        };
        self.has_copied = true;
        exchange
            .push(Item::Copy(session, stamp, report, position, fill.account.0, fill.units))
            .await
    }
}

fn position_of(fill: &Fill) -> Position {
    let key = match fill.is_bust {
        true => BUST | u64::from(fill.nth) << 1 | u64::from(fill.trade.order.side != Side::Buy),
        false => fill.trade.exec_id.0,
    };
    Position { index: fill.index, key }
}

/// Makes up the report of a bust, for when the order's session has no stored report of it.
fn bust_of(Fill { trade, account, .. }: &Fill) -> ExecBust {
    ExecBust {
        order_id: trade.order.order_id,
        cl_ord_id: trade.order.cl_ord_id,
        exec_id: ExecId(BUST | trade.exec_id.0),
        exec_ref_id: trade.exec_id,
        trd_match_id: trade.trd_match_id,
        last_px: trade.last_px,
        last_qty: trade.last_qty,
        symbol: trade.order.symbol,
        account: *account,
        side: trade.order.side,
        reserved: [0; 7],
    }
}
