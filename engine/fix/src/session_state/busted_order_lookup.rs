//! Finds the order of a busted fill among a session's stored reports, when the gateway has
//! forgotten that order or never knew it.
//!
//! ExecIDs rise, so a bisection finds the fill. The reports are then folded from shortly before it,
//! and from further back until the order's request or a checkpoint is among them, up to the end of
//! the order.
//!
//! Inputs -> outputs: the pages that [`Recall::wanted`] names -> orders that have ended.
//! Limits: [`BEFORE_MAX`], [`AFTER_MAX`].

use super::{History, Order};
use crate::drop_copy::Stored;
use crate::{Config, Instruments, Report, Version};
use gavel_types::{ExecBust, OrdStatus, OrderId, OrderState, ReportNo};
use std::collections::{HashMap, HashSet};

/// How many reports before the fill are read at first. Each further try reads four times as many.
const BEFORE_MIN: u64 = 256;
const BEFORE_MAX: u64 = 1 << 22;
/// An order that outlived its fill by more reports than this is taken to have been cancelled.
const AFTER_MAX: u64 = 1 << 20;

enum Stage {
    /// The fill's number is in `low..high`. The reading began in the middle of that.
    Bisect {
        low: u64,
        high: u64,
    },
    /// The fold began `before` reports ahead of the fill, which has the number `fill`.
    Fold {
        fill: u64,
        before: u64,
        history: Box<History>,
    },
    Done,
}

/// One search.
pub struct Recall {
    pub(crate) bust: ExecBust,
    /// The orders of this bust and of others. Those that are met on the way are found too.
    sought: HashSet<OrderId>,
    /// The sought orders whose first report was read.
    entered: HashSet<OrderId>,
    pub(crate) found: HashMap<OrderId, Order>,
    /// The order of `bust` at its newest report. It gets a new OrderID if it moves away and back.
    latest: Option<Order>,
    is_fix: bool,
    config: Config,
    stage: Stage,
    next: u64,
    end: u64,
}

impl Recall {
    /// A search among the reports below number `end`, of a FIX session or else a binary one.
    pub(crate) fn new(
        bust: ExecBust,
        others: impl Iterator<Item = OrderId>,
        end: u64,
        is_fix: bool,
    ) -> Self {
        Self {
            bust,
            sought: others.chain([bust.order_id]).collect(),
            entered: HashSet::new(),
            found: HashMap::new(),
            latest: None,
            is_fix,
            config: Config { resend_bytes: 64 << 10, ..Config::new(Version::Fix44, "", "") },
            stage: Stage::Bisect { low: 1, high: end },
            next: end.midpoint(1),
            end,
        }
    }

    /// The number of the report with which the next page should begin; `None` at the end.
    #[must_use]
    pub fn wanted(&self) -> Option<u64> {
        (!matches!(self.stage, Stage::Done) && self.end > 1).then_some(self.next)
    }

    /// Takes the wanted page. It begins later or is empty if no node has those reports.
    pub fn read(&mut self, page: &[Stored]) {
        match std::mem::replace(&mut self.stage, Stage::Done) {
            Stage::Bisect { low, high } => self.bisect(low, high, page),
            Stage::Fold { fill, before, history } => self.fold((fill, before), history, page),
            Stage::Done => {}
        }
    }

    fn bisect(&mut self, mut low: u64, mut high: u64, page: &[Stored]) {
        let after = page.last().map_or(high, |it| it.number + 1);
        let ids = || page.iter().filter_map(|it| Some((it.number, it.report.execution()?.1)));
        if let Some((fill, _)) = ids().find(|it| it.1 == self.bust.exec_ref_id) {
            return self.begin_fold(fill, BEFORE_MIN);
        }
        match ids().next() {
            None if after < high => {
                self.stage = Stage::Bisect { low, high };
                self.next = after;
                return;
            }
            Some((_, id)) if id < self.bust.exec_ref_id => low = after,
            _ => high = low.midpoint(high),
        }
        if low < high {
            self.stage = Stage::Bisect { low, high };
            self.next = low.midpoint(high);
        }
    }

    fn begin_fold(&mut self, fill: u64, before: u64) {
        let mut history = Box::new(History::new());
        self.next = fill.saturating_sub(before).max(1);
        self.latest = None;
        history.begin_at(ReportNo(self.next));
        self.stage = Stage::Fold { fill, before, history };
    }

    fn fold(&mut self, (fill, mut before): (u64, u64), mut history: Box<History>, page: &[Stored]) {
        let id = self.bust.order_id;
        let unknown = Instruments::default();
        for Stored { number, stamp, report } in page.iter().take_while(|it| it.number < self.end) {
            if history.on_lost(ReportNo(*number)) {
                before = BEFORE_MAX;
            }
            let is_foreign = !self.is_fix && matches!(report, Report::Memo(_));
            let report = if is_foreign { &Report::Other } else { report };
            history.on_report(&self.config, *stamp, report, &unknown, u64::MAX);
            let Some((state, _)) = report.execution() else { continue };
            let of = state.order_id;
            let is_own = of == id || self.continues(&state, report);
            let is_sought = is_own || self.sought.contains(&of);
            let Some(order) = is_sought.then(|| history.fold.order(of)).flatten() else { continue };
            self.entered.extend((!self.is_fix && matches!(report, Report::New(_))).then_some(of));
            let is_whole = order.has_request() || self.entered.contains(&of);
            if *number == fill && !is_whole && before < BEFORE_MAX.min(fill) {
                return self.begin_fold(fill, before * 4);
            }
            if is_own {
                self.latest = Some(order.into_owned());
            } else if !order.is_live() && is_whole {
                self.found.insert(of, order.into_owned());
            }
        }
        self.next = history.next();
        let has_more = page.last().is_some_and(|it| it.number + 1 < self.end);
        let goes_on = self.latest.as_ref().is_none_or(Order::is_live);
        if goes_on && has_more && self.next < fill + AFTER_MAX {
            self.stage = Stage::Fold { fill, before, history };
        } else {
            // A checkpoint after the order's newest report may have brought its FIX fields.
            let live = history.fold.orders.by_id(id).cloned();
            let Some(mut order) = live.or(self.latest.take()) else { return };
            if goes_on && self.next < self.end {
                order.state.ord_status = OrdStatus::Canceled;
            }
            order.state.order_id = id;
            self.found.insert(id, order);
        }
    }

    /// True if this report is of the order in `latest`, or tells that it has come back.
    fn continues(&self, state: &OrderState, report: &Report) -> bool {
        self.latest.as_ref().filter(|it| it.is_live()).is_some_and(
            |Order { state: old, .. }| {
                old.order_id == state.order_id
                    || matches!(report, Report::Restated(_))
                        && (old.cl_ord_id, old.symbol) == (state.cl_ord_id, state.symbol)
            },
        )
    }
}
