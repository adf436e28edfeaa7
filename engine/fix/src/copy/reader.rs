//! Finds what a drop copy has to send, on a thread of its own.
//!
//! Inputs -> outputs: pages of fills, and the reports of the firm's sessions -> items in the order
//! of their positions.
//! Invariants: each fill and bust of the trade store is copied, also if its session's reports are
//! gone. Nothing at or before the starting position is.
//! Limits: [`POLL_MIN`], [`POLL_MAX`], [`STRANGERS_MAX`].

use super::port::{Over, Port};
use super::source::Source;
use super::{Item, Position};
use crate::register::Entry;
use crate::reports::Stored;
use gavel_api::model::{FixFill, FixFills};
use gavel_fix::Report;
use gavel_types::{
    Account, ClOrdId, ExecBust, ExecId, ExecTrade, Index, Nanos, OrdStatus, OrderId, OrderState,
    Price, Qty, SessionUuid, Side, Stamp, SymbolId, Term, TrdMatchId,
};
use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};
use std::time::Duration;

/// The pause after a page with fills. It doubles after each empty one, up to [`POLL_MAX`].
const POLL_MIN: Duration = Duration::from_millis(10);
const POLL_MAX: Duration = Duration::from_millis(100);
/// The most sources that are kept for sessions that have ended or are not the firm's.
const STRANGERS_MAX: usize = 1_024;
/// Marks the key of a bust's position, and the ExecID of a bust that no session was told of.
const BUST: u64 = 1 << 63;

struct Reader<'a> {
    port: Port<'a>,
    /// Execution reports that are no fills are copied too.
    wants_all: bool,
    /// Only reports after this position, and from this time on, are copied.
    start: (Position, Nanos),
    /// The last log record that the pages of fills have covered.
    until: u64,
    sources: HashMap<[u8; 16], Source>,
    /// With `wants_all`: the firm's sessions, each at or before its next execution report.
    heads: BinaryHeap<Reverse<(Position, [u8; 16])>>,
    has_copied: bool,
}

/// Reads from a drop copy's position on until its connection ends. Without a position, and with
/// `wants_day`, it begins with the current day.
pub(super) fn run(
    port: Port<'_>,
    entry: &Entry,
    position: Position,
    wants_day: bool,
) -> Result<(), Over> {
    let is_new = position == Position::default();
    let whole =
        if position.key == u64::MAX { position.index } else { position.index.saturating_sub(1) };
    let (mut after, mut start) = (format!("{whole}_end"), (position, Nanos(0)));
    if is_new || wants_day {
        let day = port.day(is_new)?;
        let index = day.cursor.split('_').next().and_then(|it| it.parse().ok()).unwrap_or(0_u64);
        let before = Position::end_of(index.saturating_sub(1));
        if is_new || before < position {
            (after, start) = (day.cursor, (before, Nanos(day.day_begins_ns)));
        }
    }
    let wants_all = entry.terms.definition.drop_copy.as_deref() == Some("all");
    let (sources, heads, until) = (HashMap::new(), BinaryHeap::new(), start.0.index);
    let mut reader = Reader { port, wants_all, start, until, sources, heads, has_copied: false };
    let mut pause = POLL_MIN;
    loop {
        let page = reader.port.fills(&after)?;
        reader.read(&page)?;
        pause =
            if std::mem::take(&mut reader.has_copied) { POLL_MIN } else { POLL_MAX.min(2 * pause) };
        if page.finished {
            std::thread::sleep(pause);
        }
        after = page.cursor;
    }
}

impl Reader<'_> {
    fn read(&mut self, page: &FixFills) -> Result<(), Over> {
        page.missing.iter().try_for_each(|what| self.port.push(Item::Gap(what.clone())))?;
        self.wake_sources(page)?;
        for fill in &page.fills {
            let key = match fill.bust {
                true => BUST | u64::from(fill.nth) << 1 | u64::from(!fill.buy),
                false => fill.exec_id,
            };
            let position = Position { index: fill.index, key };
            if position > self.start.0 && (fill.bust || fill.time_ns >= self.start.1.0) {
                self.copy_reports_before(position)?;
                self.copy_fill(fill, position)?;
            }
        }
        self.copy_reports_before(Position::end_of(page.whole_until))?;
        self.until = self.until.max(page.whole_until);
        if page.finished {
            self.port.push(Item::Reached(Position::end_of(page.whole_until)))?;
        }
        self.port.flush()
    }

    /// Tells the sources which sessions have new reports, and drops those that are obsolete.
    fn wake_sources(&mut self, page: &FixFills) -> Result<(), Over> {
        let ends: HashMap<_, _> = page.sessions.iter().copied().collect();
        let is_crowded = self.sources.len() > ends.len() + STRANGERS_MAX;
        let is_obsolete = |id: &[u8; 16], source: &mut Source| {
            !source.wake(ends.get(id).copied()) || is_crowded && !ends.contains_key(id)
        };
        for (id, _) in self.sources.extract_if(is_obsolete) {
            self.port.push(Item::Forget(SessionUuid(id)))?;
        }
        self.heads.clear();
        for (id, end) in page.sessions.iter().filter(|_| self.wants_all) {
            self.sources.entry(*id).or_insert_with(|| {
                let mut source = Source::after(SessionUuid(*id), self.until.saturating_sub(1));
                source.wake(Some(*end));
                source
            });
            self.heads.push(Reverse((Position::default(), *id)));
        }
        Ok(())
    }

    /// Copies all sessions' execution reports before this position, except fills.
    fn copy_reports_before(&mut self, limit: Position) -> Result<(), Over> {
        let copied = self.start.0.max(Position::end_of(self.until));
        while let Some(&Reverse((place, id))) = self.heads.peek().filter(|it| it.0.0 < limit) {
            self.heads.pop();
            let (session, port) = (SessionUuid(id), &mut self.port);
            let Some(source) = self.sources.get_mut(&id) else { continue };
            let head = source.head(port)?;
            if let Some((first, last)) = source.lost.take() {
                port.push(Item::Gap(format!(
                    "the reports {first} to {last} of session {session}"
                )))?;
            }
            let Some((position, Stored { stamp, report, .. })) = head else { continue };
            let is_wanted = position > copied && stamp.time >= self.start.1;
            if position == place && (!is_wanted || matches!(report, Report::Trade(_))) {
                source.pass(port)?;
            } else if position == place && source.take(position, port)?.is_some() {
                port.push(Item::Copy(session, stamp, report, position, 0))?;
                self.has_copied = true;
            }
            self.heads.push(Reverse((position, id)));
        }
        Ok(())
    }

    fn copy_fill(&mut self, fill: &FixFill, position: Position) -> Result<(), Over> {
        let (session, time, port) =
            (SessionUuid(fill.session), Nanos(fill.time_ns), &mut self.port);
        let new = || Source::after(session, fill.index.saturating_sub(1));
        let source = self.sources.entry(fill.session).or_insert_with(new);
        let stamp = Stamp { index: Index(fill.index), term: Term(0), time };
        let (stamp, report) = if fill.bust {
            match source.take_bust((position, time), fill.exec_id, port)? {
                Some(told) => (told.stamp, told.report),
                None => (Stamp { time: crate::gateway::utc(), ..stamp }, bust_of(fill)),
            }
        } else {
            (stamp, source.take(position, port)?.map_or_else(|| trade_of(fill), |it| it.report))
        };
        self.has_copied = true;
        port.push(Item::Copy(session, stamp, report, position, fill.account))
    }
}

/// The report of a fill, as far as the trade store knows it.
fn trade_of(fill: &FixFill) -> Report {
    let order = OrderState {
        order_id: OrderId(fill.order_id),
        cl_ord_id: ClOrdId(fill.cl_ord_id),
        price: Price::NULL,
        qty: Qty(fill.cum_qty + fill.leaves_qty),
        leaves_qty: Qty(fill.leaves_qty),
        cum_qty: Qty(fill.cum_qty),
        symbol: SymbolId(fill.symbol),
        side: if fill.buy { Side::Buy } else { Side::Sell },
        ord_status: if fill.leaves_qty == 0 {
            OrdStatus::Filled
        } else {
            OrdStatus::PartiallyFilled
        },
        detail: if fill.aggressor { b'Y' } else { b'N' },
        reserved: 0,
    };
    Report::Trade(ExecTrade {
        order,
        exec_id: ExecId(fill.exec_id),
        last_px: Price(fill.price),
        last_qty: Qty(fill.qty),
        trd_match_id: TrdMatchId(fill.trade_id),
    })
}

/// The report of a bust that the order's session was not told of.
fn bust_of(fill: &FixFill) -> Report {
    Report::Bust(ExecBust {
        order_id: OrderId(fill.order_id),
        cl_ord_id: ClOrdId(fill.cl_ord_id),
        exec_id: ExecId(BUST | fill.exec_id),
        exec_ref_id: ExecId(fill.exec_id),
        trd_match_id: TrdMatchId(fill.trade_id),
        last_px: Price(fill.price),
        last_qty: Qty(fill.qty),
        symbol: SymbolId(fill.symbol),
        account: Account(fill.account),
        side: if fill.buy { Side::Buy } else { Side::Sell },
        reserved: [0; 7],
    })
}
