//! Spreads long work over several records, in the naive book. A record's *budget* is a fraction of
//! a *step*, a fixed number of execution reports; a *look* (reading an order) uses some of it too.
//! Timer records do the work that is left, and until then the symbol's new orders are *deferred*.
//!
//! Source: RULES.md, "Steps".

use super::ReferenceBook;
use super::fillable_quantity::PriceLimits;
use super::mass_cancel::{Cursor, MassCancel};
use super::order::Order;
use super::phases::{Change, RunningChange};
use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;
use gavel_types::{
    Account, CancelReason, Feature, FirmId, Index, OrderId, Quarantine, SessionSlot, SymbolId,
    TimeInForce, TradingPhase,
};

/// "Eight looks cost as much as one execution report."
pub(super) const REPORT: u64 = 8;

/// The work that records have left, and the budget of the present one.
#[derive(Clone, Debug, Default)]
pub(super) struct Work {
    /// The serial number of the newest mass cancel or phase change.
    pub(super) serial: u64,
    pub(super) cancels: Vec<MassCancel>,
    /// The accounts that a firm has lost during a mass cancel of its orders.
    pub(super) disowned: BTreeSet<(Account, FirmId)>,
    /// The serial number of the mass cancel that a timer record worked on last.
    pub(super) served: u64,
    pub(super) backlogs: BTreeMap<SymbolId, Backlog>,
    pub(super) listed: VecDeque<SymbolId>,
    /// The record that the budget is for.
    record: Option<Index>,
    pub(super) looks: u64,
    /// The total work, in looks, at which the budget is used up; `None` if it is unlimited.
    pub(super) stop: Option<u128>,
    /// True while a symbol's work is finished at once, to fit a halt into its full phase queue.
    pub(super) awaits_halt: bool,
}

/// What a symbol has left to do, apart from its deferred orders.
#[derive(Clone, Debug, Default)]
pub(super) struct Backlog {
    /// The mass cancels up to this serial number have nothing left to cancel in the symbol.
    pub(super) cleaned: u64,
    /// The number of the mass cancel that is searching this symbol's orders, and its progress.
    pub(super) cleaning: (u64, Cursor),
    pub(super) leaving: Option<RunningChange>,
    pub(super) waiting: VecDeque<Change>,
}

/// The state of a deferred order.
#[derive(Clone, Copy, Debug)]
pub(super) struct Deferral {
    /// The serial number of the last mass cancel or phase change that came before the order.
    pub(super) after: u64,
    pub(super) is_passive: bool,
    /// If the order's matching was interrupted: its price bounds, and how many orders it has met.
    pub(super) parked: Option<(PriceLimits, usize)>,
}

#[derive(Clone, Copy, Debug)]
enum Action {
    Leave,
    Clean,
    Expire(OrderId),
    EndStale(usize),
    Evict(usize),
    Elect(usize),
    Admit(usize),
    Change,
}

impl ReferenceBook {
    /// "A record begins with a quarter of a step."
    pub(super) fn begin_call(&mut self) {
        if self.work.record.replace(self.stamp.index) != Some(self.stamp.index) {
            self.grant(4);
        }
    }

    /// Sets the remaining budget to one step divided by `part`.
    pub(super) fn grant(&mut self, part: u32) {
        let reports = u128::from(self.plan.step_reports.div_ceil(part));
        self.work.stop =
            self.has(Feature::BoundedWork).then(|| self.spent() + reports * u128::from(REPORT));
    }

    fn spent(&self) -> u128 {
        u128::from(self.execs) * u128::from(REPORT) + u128::from(self.work.looks)
    }

    pub(super) fn has_budget(&self) -> bool {
        self.work.stop.is_none_or(|stop| self.spent() < stop)
    }

    pub(super) fn next_serial(&mut self) -> u64 {
        let serial = self.work.serial + 1;
        if self.has(Feature::BoundedWork) {
            self.work.serial = serial;
        }
        serial
    }

    pub(super) fn has_work(&self) -> bool {
        self.is_overdue() || !self.work.cancels.is_empty() || !self.work.listed.is_empty()
    }

    /// "A request for one order first does a thirty-second of a step for its symbol. If the symbol
    /// is still busy then, the request itself has no budget."
    pub(super) fn prepare_request(&mut self, symbol: Option<SymbolId>) {
        self.grant(32);
        symbol.into_iter().for_each(|symbol| self.work_on(symbol));
        self.grant(if symbol.is_some() { 1 } else { 4 });
        if symbol.is_some_and(|symbol| self.is_busy(symbol)) {
            self.work.stop = Some(0);
        }
    }

    /// "A timer record does a sixteenth of a step each for expiries, mass cancels and symbols."
    pub(super) fn tick(&mut self) {
        if self.ends_call() {
            return;
        }
        self.halted = None;
        self.grant(16);
        self.expire();
        self.grant(16);
        let is_held_up = |symbol: &SymbolId| {
            let cleaned = self.backlog(*symbol).cleaned;
            !self.deferred(*symbol).is_empty()
                && self.work.cancels.iter().any(|it| it.serial > cleaned)
        };
        let must_wait = self.work.listed.iter().any(is_held_up);
        while !must_wait && self.has_budget() && !self.work.cancels.is_empty() {
            let serials = || self.work.cancels.iter().map(|mass| mass.serial);
            let next = serials().find(|serial| *serial > self.work.served).or(serials().next());
            self.work.served = next.expect("there is one");
            self.mass_cancel(self.work.served);
        }
        self.grant(16);
        while self.has_budget() && self.halted.is_none() {
            let Some(symbol) = self.work.listed.pop_front() else { break };
            self.work.looks += 1;
            self.work_on(symbol);
        }
    }

    pub(super) fn backlog(&self, symbol: SymbolId) -> Backlog {
        self.work.backlogs.get(&symbol).cloned().unwrap_or_default()
    }

    pub(super) fn backlog_mut(&mut self, symbol: SymbolId) -> &mut Backlog {
        self.work.backlogs.entry(symbol).or_default()
    }

    pub(super) fn is_busy(&self, symbol: SymbolId) -> bool {
        self.next_action(symbol).is_some()
    }

    /// Indices in `live` of a symbol's deferred orders, in the order of their turns.
    pub(super) fn deferred(&self, symbol: SymbolId) -> Vec<usize> {
        let is_meant = |o: &Order| o.symbol == symbol && o.deferral.is_some();
        (0..self.live.len()).filter(|&at| is_meant(&self.live[at])).collect()
    }

    /// "While a halt waits, no stop is elected, and a deferred order that would trade is Canceled."
    fn is_halting(&self, symbol: SymbolId) -> bool {
        self.work.awaits_halt
            || self.backlog(symbol).waiting.iter().any(|it| it.phase == TradingPhase::Halt)
    }

    /// True if a mass cancel may have condemned orders that are still in the symbol.
    pub(super) fn needs_cleaning(&self, symbol: SymbolId) -> bool {
        let cleaned = self.backlog(symbol).cleaned;
        self.work.cancels.iter().any(|mass| mass.serial > cleaned)
    }

    /// The symbol's next action, by the order of priority in RULES.md.
    fn next_action(&self, symbol: SymbolId) -> Option<Action> {
        if self.quarantine(symbol) == Quarantine::Frozen {
            return None;
        }
        let backlog = self.backlog(symbol);
        let first = self.deferred(symbol).first().map(|&at| (at, self.live[at].deferral));
        let first = first.and_then(|(at, deferral)| Some((at, deferral?)));
        let change = backlog.waiting.front();
        let before_change =
            |it: &(usize, Deferral)| change.is_none_or(|change| it.1.after < change.serial);
        None.or(self.is_uncrossing(symbol).then_some(Action::Leave))
            .or(self.needs_cleaning(symbol).then_some(Action::Clean))
            .or_else(|| self.first_due(Some(symbol)).map(|order| Action::Expire(order.id)))
            .or(backlog.leaving.as_ref().map(|_| Action::Leave))
            .or_else(|| self.first_stale(symbol).map(Action::EndStale))
            .or_else(|| self.first_out_of_band(symbol).map(Action::Evict))
            .or(first.filter(|it| it.1.parked.is_some()).map(|it| Action::Admit(it.0)))
            .or_else(|| {
                self.elected(symbol).filter(|_| !self.is_halting(symbol)).map(Action::Elect)
            })
            .or(first.filter(before_change).map(|it| Action::Admit(it.0)))
            .or(change.map(|_| Action::Change))
    }

    /// Does a symbol's unfinished work while the budget lasts, and leaves the rest to timer
    /// records.
    pub(super) fn work_on(&mut self, symbol: SymbolId) {
        while let Some(action) = self.next_action(symbol) {
            if !self.has_budget() {
                return self.list(symbol);
            }
            if let Action::Elect(at) | Action::Admit(at) = action
                && self.live[at].deferral.is_none_or(|deferral| deferral.parked.is_none())
            {
                let order = &self.live[at];
                self.work.looks += if order.deferral.is_some() { REPORT } else { 0 };
                self.charge_search(
                    symbol,
                    order.time_in_force == TimeInForce::Fok || order.is_all_or_none(),
                );
            }
            match action {
                Action::Leave => self.leave(symbol),
                Action::Clean => self.clean(symbol),
                Action::Expire(id) => self.end_expired(id),
                Action::EndStale(at) => self.end_at(at, CancelReason::Expired),
                Action::Evict(at) => self.evict(at),
                Action::Elect(at) => self.trigger(at),
                Action::Admit(at) => self.admit(at),
                Action::Change => self.begin_change(symbol),
            }
        }
    }

    /// Charges the budget for a search of the book, if `searches` or if all-or-none orders rest in
    /// the symbol. "A search costs a look for each four reports of a step."
    pub(super) fn charge_search(&mut self, symbol: SymbolId, searches: bool) {
        if searches
            || self.live.iter().any(|o| o.symbol == symbol && o.rests() && o.is_all_or_none())
        {
            self.work.looks += u64::from(self.plan.step_reports / 4);
        }
    }

    pub(super) fn list(&mut self, symbol: SymbolId) {
        if !self.work.listed.contains(&symbol) {
            self.work.listed.push_back(symbol);
        }
    }

    /// Defers an order. With `is_passive`, it is cancelled if it would trade when its turn comes.
    pub(super) fn defer(&mut self, mut order: Order, is_passive: bool) {
        let is_passive = is_passive && !order.waits();
        order.deferral = Some(Deferral { after: self.work.serial, is_passive, parked: None });
        self.list(order.symbol);
        self.live.push(order);
    }

    /// Interrupts an order's matching, and makes it the first deferred order, to be resumed later.
    pub(super) fn park(&mut self, mut order: Order, sweep: (PriceLimits, usize)) {
        // "It is condemned where it rests or is parked, as if it had rested before."
        let after = self.trip_that_condemns(&order).map_or(self.work.serial, |serial| serial - 1);
        order.deferral = Some(Deferral { after, is_passive: false, parked: Some(sweep) });
        self.list(order.symbol);
        self.live.insert(0, order);
    }

    /// Matches the deferred order `self.live[at]`, or cancels it if it is no longer allowed.
    fn admit(&mut self, at: usize) {
        let mut order = self.live.remove(at);
        let deferral = order.deferral.take().expect("it was deferred");
        let symbol = *self.symbol(order.symbol);
        let may_be_collected = deferral.parked.is_none() && (order.may_rest() || order.waits());
        let would_trade = symbol.is_continuous() && self.best_in_reach(&order).is_some();
        let takes = would_trade || order.price.is_none() || deferral.parked.is_some();
        let objection = if !order.has_phase(symbol.phase, may_be_collected)
            || deferral.is_passive && would_trade
            || self.is_halting(order.symbol) && takes && !order.waits()
        {
            Some(CancelReason::PriceBand)
        } else if deferral.parked.is_some() {
            None
        } else if order.waits() {
            (!self.has_place(&order)).then_some(CancelReason::BookFull)
        } else {
            self.objection(&order)
        };
        match (objection, deferral.parked) {
            (Some(why), _) => self.canceled(&order, why, order.cl_ord_id),
            (None, Some(sweep)) => self.sweep(order, sweep, true),
            (None, None) => self.go_in(order),
        }
    }

    /// "A replace is too late for an order that its busy symbol is about to end."
    pub(super) fn is_about_to_end(&self, order: &Order) -> bool {
        let ends = !order.may_rest() && !order.waits()
            || order.time_in_force == TimeInForce::Day && self.is_day_ending(order.symbol)
            || order.expire_time.is_some_and(|time| time <= self.now)
            || self.is_condemned(order);
        ends && self.is_busy(order.symbol)
    }

    /// For each unfinished phase change and mass cancel, the session awaiting its answer, or NONE.
    pub(super) fn askers(&mut self) -> impl Iterator<Item = &mut SessionSlot> {
        let changes = self.work.backlogs.values_mut().flat_map(|backlog| {
            backlog.waiting.iter_mut().chain(backlog.leaving.as_mut().map(|it| &mut it.change))
        });
        let cancels = self.work.cancels.iter_mut().map(|mass| &mut mass.answer_to);
        changes.map(|change| &mut change.answer_to).chain(cancels)
    }
}
