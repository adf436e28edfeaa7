//! A symbol's backlog: the work that earlier records have left unfinished, and the *deferred*
//! orders, which are accepted but not matched until that work is done.
//!
//! Inputs -> outputs: a symbol and a record's *budget* (its allowance of work) -> reports.
//! Invariants: a symbol trades only when no mass cancel and no expiry has anything left to do in
//! it. Its deferred orders and phase changes take effect in the order of the log.
//! Limits: [`CHANGES_MAX`] phase changes; as many deferred orders as there are order slots.
//! Not here: budgets and timer records (work_budget.rs), the stages of a phase change
//! (auction/phase_change.rs).
//! Source: RULES.md, *Steps*.

use crate::auction::phase_change::{Change, RunningChange, Stage};
use crate::book::{Book, Step, Task};
use crate::matching::sweep::{Parked, Sweep};
use crate::reports::Emit;
use crate::scheduler::mass_cancel::Cursor;
use crate::scheduler::work_budget::ACTIONS_PER_PAUSE;
use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::levels::LevelId;
use crate::tables::orders::{DEFERRED, Slot, flag};
use crate::work_limits::LOOKS_PER_REPORT;
use gavel_contract::Outbox;
use gavel_types::{CancelReason, Price, SessionSlot, TimeInForce, TradingPhase, planted};
use zerocopy::{Immutable, IntoBytes, TryFromBytes};

/// The most phase changes that may wait in one symbol. A record that brings one more finishes the
/// symbol's backlog first.
pub(crate) const CHANGES_MAX: usize = 8;

/// A symbol's unfinished work. It is saved in snapshots byte for byte, so unused fields must have
/// the values of [`Backlog::EMPTY`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub(crate) struct Backlog {
    /// The mass cancels up to this serial number have nothing left to cancel in the symbol.
    pub(crate) cleaned: u64,
    /// The serial number of the mass cancel that is searching this symbol's orders now.
    pub(crate) cleaning: u64,
    pub(crate) cursor: Cursor,
    /// The first and the last deferred order. They form a linked list, as the orders of a price
    /// level do.
    pub(crate) head: Slot,
    pub(crate) tail: Slot,
    /// How far the first deferred order had traded, if its matching was interrupted.
    pub(crate) parked: Parked,
    /// The phase change that is under way.
    pub(crate) leaving: RunningChange,
    /// The phase changes that wait, oldest first.
    pub(crate) waiting: [Change; CHANGES_MAX],
    pub(crate) waiting_count: u8,
    pub(crate) is_listed: bool,
    reserved: [u8; 6],
}

impl Backlog {
    pub(crate) const EMPTY: Self = Self {
        cleaned: 0,
        cleaning: 0,
        cursor: Cursor::START,
        head: Slot::NIL,
        tail: Slot::NIL,
        parked: Parked::NONE,
        leaving: RunningChange::NONE,
        waiting: [Change::NONE; CHANGES_MAX],
        waiting_count: 0,
        is_listed: false,
        reserved: [0; 6],
    };

    pub(crate) fn waiting(&self) -> &[Change] {
        &self.waiting[..self.waiting_count.into()]
    }

    /// Each unfinished phase change, with the number of orders that it has ended so far.
    pub(crate) fn changes(&self) -> impl Iterator<Item = (&Change, u32)> {
        let leaving = Some(&self.leaving).filter(|it| it.stage != Stage::None);
        let leaving = leaving.map(|it| (&it.change, it.ended));
        leaving.into_iter().chain(self.waiting().iter().map(|change| (change, 0)))
    }

    pub(crate) fn push_change(&mut self, change: Change) {
        self.waiting[usize::from(self.waiting_count)] = change;
        self.waiting_count += 1;
    }

    /// Drops all unfinished phase changes. No session may be waiting for an answer to one.
    pub(crate) fn drop_changes(&mut self) {
        self.leaving = RunningChange::NONE;
        self.waiting = [Change::NONE; CHANGES_MAX];
        self.waiting_count = 0;
    }

    /// For each phase change, the session that awaits its answer, or `SessionSlot::NONE`.
    pub(crate) fn askers(&mut self) -> impl Iterator<Item = &mut SessionSlot> {
        let changes = self.waiting.iter_mut().chain([&mut self.leaving.change]);
        changes.map(|change| &mut change.answer_to)
    }
}

/// The state of a deferred order: [`Self::after`] and [`Self::is_passive`], packed into one word.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Deferral(pub(crate) u64);

impl Deferral {
    fn new(serial: u64, is_passive: bool) -> Self {
        Self(serial << 1 | u64::from(is_passive))
    }

    /// The serial number of the last mass cancel or phase change that came before the order.
    pub(crate) fn after(self) -> u64 {
        self.0 >> 1
    }

    /// True if the order must not trade when its turn comes.
    fn is_passive(self) -> bool {
        self.0 & 1 == 1
    }
}

/// The next thing that a symbol has to do.
#[derive(Clone, Copy, Debug)]
enum Action {
    /// The next stage of the phase change that is under way.
    Leave,
    /// A mass cancel examines one order.
    Clean,
    Expire(Slot),
    /// An order beyond the static band is cancelled (matching/out_of_band_orders.rs).
    Evict(Slot),
    /// A stop order triggers.
    Elect(Slot),
    /// A deferred order is matched, or resumes its interrupted matching.
    Admit(Slot),
    /// The first phase change that waits begins.
    Change,
}

impl Book {
    /// Puts a phase change behind its symbol's work, and goes on with that work.
    pub(crate) fn queue_change(&mut self, book: BookIndex, change: Change) -> Step {
        let Some(change) = self.unless_halted(book, change) else { return Step::Done };
        let count = self.backlog(book).waiting().len();
        self.scheduler.awaits_halt = count == CHANGES_MAX && change.phase == TradingPhase::Halt;
        if count == CHANGES_MAX {
            self.lift_budget();
            return self.first_then(Task::Work(book), Task::Change(book, change));
        }
        self.append_change(book, change);
        self.activity.set_busy();
        self.continue_with(Task::Work(book))
    }

    /// Puts a phase change behind its symbol's work. Fewer than [`CHANGES_MAX`] must wait there.
    pub(crate) fn append_change(&mut self, book: BookIndex, mut change: Change) {
        change.serial = self.next_serial();
        change.asked_at = self.now;
        self.scheduler.owe(change.answer_to, 1);
        self.scheduler.backlog_mut(book).push_change(change);
    }

    /// True if a request for the symbol must wait behind its work.
    #[inline]
    pub(crate) fn is_busy(&self, book: BookIndex) -> bool {
        !self.activity.is_idle() && self.next_action(book).is_some()
    }

    /// True if the symbol has no live order and no phase change to finish.
    pub(crate) fn is_idle(&self, book: BookIndex) -> bool {
        self.books[book.index()].live == 0 && self.backlog(book).changes().next().is_none()
    }

    /// True if the symbol has a backlog or a stop order to trigger, but is not queued for timer
    /// records.
    pub(crate) fn has_forgotten_work(&self, book: BookIndex) -> bool {
        let backlog = self.backlog(book);
        let has_work = backlog.head != Slot::NIL || backlog.changes().next().is_some();
        !backlog.is_listed
            && !self.recovery.is_frozen(book)
            && (has_work || self.elected(book).is_some())
    }

    #[inline]
    pub(crate) fn backlog(&self, book: BookIndex) -> &Backlog {
        &self.scheduler.backlogs[book.index()]
    }

    /// True if a halt of the symbol is pending. Meanwhile no order starts or resumes matching.
    fn is_halting(&self, book: BookIndex) -> bool {
        self.scheduler.awaits_halt
            || self.backlog(book).waiting().iter().any(|change| change.phase == TradingPhase::Halt)
    }

    /// True if a mass cancel may have condemned orders that are still in the symbol.
    pub(crate) fn needs_cleaning(&self, book: BookIndex) -> bool {
        let cleaned = self.backlog(book).cleaned;
        self.scheduler.cancels.back().is_some_and(|newest| newest.serial > cleaned)
    }

    fn next_action(&self, book: BookIndex) -> Option<Action> {
        if self.recovery.is_frozen(book) {
            return None;
        }
        let backlog = self.backlog(book);
        if backlog.leaving.is_uncrossing() {
            return Some(Action::Leave);
        }
        if self.needs_cleaning(book) {
            return Some(Action::Clean);
        }
        if let Some(slot) = self.timers.first_due_in(book, self.now) {
            return Some(Action::Expire(slot));
        }
        if backlog.leaving.stage != Stage::None {
            return Some(Action::Leave);
        }
        if let Some(slot) = self.first_stale_quote(book) {
            return Some(Action::Expire(slot));
        }
        if let Some(slot) = self.first_out_of_band(book) {
            return Some(Action::Evict(slot));
        }
        let may_elect = !backlog.parked.is_parked && !self.is_halting(book);
        if let Some(slot) = self.elected(book).filter(|_| may_elect) {
            return Some(Action::Elect(slot));
        }
        let first = Some(backlog.head).filter(|head| *head != Slot::NIL);
        let is_before = |slot, change: &Change| self.deferral(slot).after() < change.serial;
        match (first, backlog.waiting().first()) {
            (Some(slot), None) => Some(Action::Admit(slot)),
            (Some(slot), Some(change)) if backlog.parked.is_parked || is_before(slot, change) => {
                Some(Action::Admit(slot))
            }
            (_, change) => change.map(|_| Action::Change),
        }
    }

    /// Works on a symbol's backlog while the record's budget lasts. The rest is left to timer
    /// records.
    pub(crate) fn work_on(&mut self, book: BookIndex, emit: &mut Emit<'_, impl Outbox>) -> Step {
        for _ in 0..ACTIONS_PER_PAUSE {
            let Some(action) = self.next_action(book) else { return Step::Done };
            if !self.has_budget() {
                return self.list(book);
            }
            if !emit.has_room(self.trade_slots()) {
                break;
            }
            self.turn_to(book);
            self.charge_for(book, action);
            match action {
                Action::Leave if self.leave(book, emit) => {
                    self.charge_search();
                    return self.retry_all_aon(book);
                }
                Action::Leave => {}
                Action::Clean => self.clean(book, emit),
                Action::Expire(slot) => self.expire_order(slot, emit),
                Action::Evict(slot) => {
                    let name = self.orders.order(slot).cl_ord_id;
                    self.cancel_resting(slot, CancelReason::PriceBand, name, emit);
                }
                Action::Elect(slot) => return self.trigger(slot, emit),
                Action::Admit(slot) => return self.admit_deferred(slot, emit),
                Action::Change => self.begin_change(book, emit),
            }
        }
        self.pause(Task::Work(book))
    }

    /// Charges the record's budget for an order that is about to be matched. An order whose sweep
    /// was interrupted is not charged again, so that even the smallest budget lets it make one more
    /// trade.
    fn charge_for(&mut self, book: BookIndex, action: Action) {
        let slot = match action {
            Action::Elect(slot) => slot,
            Action::Admit(slot) if !self.backlog(book).parked.is_parked => {
                self.look(LOOKS_PER_REPORT);
                slot
            }
            _ => return,
        };
        let order = self.orders.order(slot);
        let searches = order.time_in_force == TimeInForce::Fok || order.is(flag::ALL_OR_NONE);
        if searches || self.books[book.index()].all_or_none > 0 {
            self.charge_search();
        }
    }

    /// Leaves the rest of a symbol's work to timer records.
    pub(crate) fn list(&mut self, book: BookIndex) -> Step {
        // The other side of a quote may follow within this call, and must wait behind that work.
        self.activity.set_busy();
        if !core::mem::replace(&mut self.scheduler.backlog_mut(book).is_listed, true) {
            self.scheduler.listed.push_back(book);
        }
        Step::Done
    }

    /// Matches the first deferred order, or resumes its interrupted sweep.
    fn admit_deferred(&mut self, slot: Slot, emit: &mut Emit<'_, impl Outbox>) -> Step {
        let order = *self.orders.order(slot);
        let parked = self.backlog(order.book).parked;
        let deferral = self.deferral(slot);
        self.undefer(slot);
        let is_continuous = self.is_continuous(order.book);
        let is_collected = self.books[order.book.index()].phase.is_collecting()
            && (order.may_rest() || order.is(flag::WAITS));
        let is_halting = self.is_halting(order.book);
        let would_trade =
            || !order.is(flag::WAITS) && (order.price == Price::NULL || self.would_trade(&order));
        let objection = if parked.is_parked {
            (!is_continuous || is_halting).then_some(CancelReason::PriceBand)
        } else if !is_continuous && !is_collected
            || !self.call_of(slot).suits(self.books[order.book.index()].phase)
            || is_continuous && (deferral.is_passive() || is_halting) && would_trade()
        {
            Some(CancelReason::PriceBand)
        } else if order.is(flag::WAITS) {
            let has_place = self.has_place(&order, self.home_of(slot).2);
            (!has_place).then_some(CancelReason::BookFull)
        } else {
            self.objection(slot)
        };
        match objection {
            Some(why) => self.cancel_aggressor(slot, why, order.cl_ord_id, emit),
            None if parked.is_parked => {
                let terms = self.terms(&order, self.smp_id(slot));
                return self.sweep(Sweep::resume(slot, terms, &parked), emit);
            }
            None => return self.go_in(slot, emit),
        }
        self.continue_with(Task::Work(order.book))
    }

    /// Appends an order, which must be in no price level, to its symbol's deferred orders. With
    /// `is_passive`, it is cancelled if it would trade when its turn comes.
    pub(crate) fn defer(&mut self, slot: Slot, is_passive: bool) -> Step {
        let order = self.orders.order(slot);
        let is_passive = is_passive && !order.is(flag::WAITS) && order.price != Price::NULL;
        let book = order.book;
        self.link_deferred(slot, Deferral::new(self.scheduler.serial, is_passive), false);
        self.list(book)
    }

    /// Interrupts an order's matching, and makes it the first deferred order, to be resumed later.
    pub(crate) fn park(&mut self, sweep: &Sweep) -> Step {
        // An order that has tripped its own protection must not escape that mass cancel.
        let after =
            match self.is_tripped(sweep.slot) && !planted!(self.funds, ParkedOrderEscapesTrip) {
                true => self.backlog(sweep.terms.book).cleaned,
                false => self.scheduler.serial,
            };
        self.link_deferred(sweep.slot, Deferral::new(after, false), true);
        self.scheduler.backlog_mut(sweep.terms.book).parked = sweep.parked();
        self.list(sweep.terms.book)
    }

    pub(crate) fn link_deferred(&mut self, slot: Slot, deferral: Deferral, is_first: bool) {
        self.scheduler.deferrals[slot.index()] = deferral.0;
        let Backlog { head, tail, .. } = *self.backlog(self.orders.order(slot).book);
        let (prev, next) = if is_first { (Slot::NIL, head) } else { (tail, Slot::NIL) };
        self.orders.node_mut(slot).level = DEFERRED;
        self.join(slot, prev, slot);
        self.join(slot, slot, next);
    }

    /// Takes a deferred order out of its symbol's backlog.
    pub(crate) fn undefer(&mut self, slot: Slot) {
        let node = self.orders.node_mut(slot);
        let book = node.order.book;
        let prev = node.prev;
        let next = node.next;
        node.level = LevelId::NIL;
        node.prev = Slot::NIL;
        node.next = Slot::NIL;
        self.join(slot, prev, next);
        if prev == Slot::NIL {
            self.scheduler.backlog_mut(book).parked = Parked::NONE;
        }
    }

    /// Makes `prev` and `next` neighbours among the deferred orders of `slot`'s symbol.
    fn join(&mut self, slot: Slot, prev: Slot, next: Slot) {
        let backlog = &mut self.scheduler.backlogs[self.orders.order(slot).book.index()];
        *if prev == Slot::NIL { &mut backlog.head } else { &mut self.orders.node_mut(prev).next } =
            next;
        *if next == Slot::NIL { &mut backlog.tail } else { &mut self.orders.node_mut(next).prev } =
            prev;
    }

    pub(crate) fn deferral(&self, slot: Slot) -> Deferral {
        Deferral(self.scheduler.deferrals[slot.index()])
    }

    /// A symbol's deferred orders, in the order of their turns.
    pub(crate) fn deferred(&self, book: BookIndex) -> impl Iterator<Item = Slot> + '_ {
        let some = |slot: Slot| (slot != Slot::NIL).then_some(slot);
        core::iter::successors(some(self.backlog(book).head), move |it| {
            some(self.orders.node(*it).next)
        })
    }
}
