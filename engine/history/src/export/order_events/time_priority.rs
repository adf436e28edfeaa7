//! Follows each live order's time priority, and whether it awaits its trigger, through a replay.
//!
//! A snapshot has no priority times. Those of its orders come from replays of the records before
//! it, one snapshot back at a time.
//! Source: engine/book/RULES.md, *Cancel, reduce, replace*.

use super::report_buffer::EveryReport;
use crate::replay::{History, Player, Replayed};
use crate::span::{Moment, Span};
use anyhow::Result;
use gavel_book::{Book, QueuePosition};
use gavel_contract::Machine;
use gavel_session::Sessioned;
use gavel_types::{
    Body, CancelReason, Index, LogRecord, Nanos, OrderId, OrderState, Price, Qty, Report,
    ReportBody, Stamp, TrdMatchId,
};
use rustc_hash::FxHashMap;

#[derive(Clone, Copy, Debug)]
pub(super) struct Priority {
    /// When the order last went to the end of a queue; `None` if that was before the replay.
    pub(super) time: Option<Nanos>,
    pub(super) place: QueuePosition,
    /// The most that the order displays at once.
    peak: Qty,
    price: Price,
    /// True if the last report has changed only the price, which requeues the order.
    pub(super) is_repriced: bool,
}

impl Priority {
    fn new(time: Option<Nanos>, place: QueuePosition, display_qty: Qty, price: Price) -> Self {
        let peak = if display_qty == Qty(0) { Qty(u64::MAX) } else { display_qty };
        Self { time, place, peak, price, is_repriced: false }
    }
}

/// What a report does to its order's place.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Effect {
    Stays,
    Requeues,
    Triggers,
    /// The order displays a whole peak, and keeps its priority.
    Refills,
    /// An aggressor has taken some of what the order displays.
    Met,
}

#[derive(Default)]
pub(super) struct Priorities {
    live: FxHashMap<OrderId, Priority>,
    /// The last record of the snapshot from which the replay began.
    start: Stamp,
    refill_keeps_place: bool,
    /// True if the present record is a replace that loses its order's place.
    requeues: bool,
    /// The newest trade that had an aggressor.
    aggressed: Option<TrdMatchId>,
    /// True if the last report was a resting order's part of a prevented self-trade.
    has_prevented: bool,
}

impl Player for Priorities {
    fn restored(&mut self, state: &Replayed) {
        let book = state.machine.machine();
        let start = state.last;
        let refill_keeps_place = book.refill_keeps_place();
        *self = Self { start, refill_keeps_place, ..Self::default() };
        self.read_book(book, None);
    }

    fn pass(&mut self, record: &LogRecord, machine: &mut Sessioned<Book>) -> Result<()> {
        self.play(record, machine)
    }

    fn play(&mut self, record: &LogRecord, machine: &mut Sessioned<Book>) -> Result<()> {
        self.before(record, machine.machine());
        machine.apply_whole(record, &mut EveryReport(|it: &Report| _ = self.read(record, it)));
        self.after(record, machine.machine());
        Ok(())
    }
}

impl Priorities {
    /// Must see each record before the book applies it.
    pub(super) fn before(&mut self, record: &LogRecord, book: &Book) {
        self.has_prevented = false;
        self.requeues = matches!(record.command.parse(), Ok(Body::Replace(asked))
            if !book.replace_keeps_place(record.command.session, asked));
    }

    /// Must see each record after its reports.
    pub(super) fn after(&mut self, record: &LogRecord, book: &Book) {
        if super::moves_orders(record) {
            self.read_book(book, Some(record.stamp.time));
        }
    }

    /// Must see each report. Returns the priority of its order afterwards.
    pub(super) fn read(&mut self, record: &LogRecord, report: &Report) -> Option<Priority> {
        let (order, effect) = self.effect(record, report)?;
        let Priority { time, place, peak, price, .. } = self.live.get_mut(&order.order_id)?;
        let open = order.leaves_qty;
        if open == Qty(0) {
            return self.live.remove(&order.order_id);
        }
        let left = match effect {
            Effect::Stays => place.displayed.0,
            Effect::Met => (place.displayed.0 + open.0).saturating_sub(place.open.0),
            Effect::Requeues | Effect::Triggers | Effect::Refills => 0,
        };
        let is_refill = effect == Effect::Met && left == 0 && !self.refill_keeps_place;
        let is_repriced =
            std::mem::replace(price, order.price) != order.price && open == place.open;
        if is_refill || is_repriced || matches!(effect, Effect::Requeues | Effect::Triggers) {
            *time = Some(record.stamp.time);
        }
        let displayed = if left == 0 { open } else { open.min(Qty(left)) }.min(*peak);
        let awaits_trigger = place.awaits_trigger && effect != Effect::Triggers;
        *place = QueuePosition { open, displayed, awaits_trigger };
        Some(Priority { time: *time, place: *place, peak: *peak, price: *price, is_repriced })
    }

    fn effect(&mut self, record: &LogRecord, report: &Report) -> Option<(OrderState, Effect)> {
        let follows_resting = std::mem::take(&mut self.has_prevented);
        Some(match report.parse().ok()? {
            ReportBody::New(body) => {
                let new = super::entered_order(record, &body.order)?;
                let awaits_trigger = new.stop_px != Price::NULL;
                let place = QueuePosition { open: new.qty, displayed: new.qty, awaits_trigger };
                self.live.insert(
                    body.order.order_id,
                    Priority::new(None, place, new.display_qty, new.price),
                );
                (body.order, Effect::Requeues)
            }
            ReportBody::Triggered(body) => (body.order, Effect::Triggers),
            ReportBody::Replaced(body) if self.requeues || self.requeues_quote(&body.order) => {
                (body.order, Effect::Requeues)
            }
            ReportBody::Replaced(body) => (body.order, Effect::Stays),
            ReportBody::Trade(body) if self.aggressed == Some(body.trd_match_id) => {
                (body.order, Effect::Met)
            }
            ReportBody::Trade(body) => {
                self.aggressed = (body.order.detail == b'Y').then_some(body.trd_match_id);
                (body.order, Effect::Refills)
            }
            ReportBody::Restated(body) => {
                self.has_prevented = !follows_resting;
                (body.order, if follows_resting { Effect::Refills } else { Effect::Met })
            }
            ReportBody::Canceled(body) => {
                let is_prevented = body.order.detail == CancelReason::SelfTrade.code();
                self.has_prevented = is_prevented && !follows_resting;
                (body.order, Effect::Stays)
            }
            _ => return None,
        })
    }

    /// True if a mass quote has given a quote another price or a larger size.
    fn requeues_quote(&self, order: &OrderState) -> bool {
        let differs = |it: &Priority| it.price != order.price || it.place.open < order.leaves_qty;
        order.cl_ord_id.quote().is_some() && self.live.get(&order.order_id).is_some_and(differs)
    }

    /// Takes the live orders from the book. Those that were not known get the time `arrival`.
    fn read_book(&mut self, book: &Book, arrival: Option<Nanos>) {
        let known = std::mem::take(&mut self.live);
        book.audit(0..u32::MAX, |order| {
            let time = known.get(&order.id).map_or(arrival, |it| it.time);
            if let Some((place, terms)) =
                book.queue_position(order.id).zip(book.order_terms(order.id))
            {
                self.live
                    .insert(order.id, Priority::new(time, place, terms.display_qty, order.price));
            }
        });
    }

    /// Finds the unknown times, back to `look_back_ns` before the replay's snapshot at least. A gap
    /// or a damaged file ends the search, so that it hinders no export of a later period.
    pub(super) fn complete(&mut self, history: &History, look_back_ns: u64) {
        let mut end = self.start;
        while end.index > Index(0)
            && self.start.time.since(end.time) < look_back_ns
            && self.live.values().any(|it| it.time.is_none())
        {
            let [after, until] = [Index(end.index.0 - 1), end.index].map(Moment::Index);
            let mut earlier = Self::default();
            let played = history.replay(Span { after, until }, &mut earlier);
            if !played.is_ok_and(|it| it.end.last.index == end.index)
                || earlier.start.index >= end.index
            {
                return;
            }
            for (id, order) in self.live.iter_mut().filter(|(_, it)| it.time.is_none()) {
                order.time = earlier.live.get(id).and_then(|it| it.time);
            }
            end = earlier.start;
        }
    }
}
