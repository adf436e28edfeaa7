//! Spreads long work over several records. Each record has a *budget*, and does one *step*: as much
//! as that budget allows. Later timer records continue the rest.
//!
//! Inputs -> outputs: a timer record -> a step each of expiries, mass cancels and symbols'
//! backlogs.
//! Invariants: a budget counts reports and *looks* (reads of orders), which follow from the log, so
//! every node ends a step at the same place. Before version 5 of the rules no budget runs out.
//! Limits: the budgets in work_limits.rs.
//! Not here: the work itself (order_expiry.rs, mass_cancel.rs, backlog.rs); pauses for outbox
//! space, which are within a record and change no outcome (book/mod.rs).
//! Source: RULES.md, *Steps*.

use crate::auction::phase_change::Change;
use crate::book::{Book, Step, Task};
use crate::reports::Emit;
use crate::scheduler::backlog::Backlog;
use crate::scheduler::mass_cancel::MassCancel;
use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::orders::Slot;
use crate::work_limits::ANY;
use crate::work_limits::LOOKS_PER_REPORT;
use alloc::collections::VecDeque;
use alloc::vec;
use alloc::vec::Vec;
use gavel_contract::Outbox;
use gavel_types::limits::{PROTECTIONS_MAX, firm_accounts_max};
use gavel_types::{Account, Feature, FirmId, Index, Nanos, SessionSlot, SymbolId, VenueLimits};

/// The most unfinished mass cancels. A further one ignores the budget, and finishes in its record.
pub(crate) const MASS_CANCELS_MAX: usize = 4_096;

/// The most mass cancels in their list. A trip is never finished at once, and each protected
/// account may add one.
pub(crate) const MASS_CANCELS_LISTED_MAX: usize = MASS_CANCELS_MAX + PROTECTIONS_MAX as usize;

/// Most pieces of work, such as cancels, before the book pauses for the thread's other agents.
pub(crate) const ACTIONS_PER_PAUSE: usize = 128;

/// The work that records have left, and the budget of the present one.
#[derive(Debug)]
pub(crate) struct Scheduler {
    /// The serial number of the newest mass cancel or phase change.
    pub(super) serial: u64,
    /// The unfinished mass cancels, oldest first.
    pub(super) cancels: VecDeque<MassCancel>,
    /// The accounts that a firm has lost during a mass cancel of its orders, ascending.
    pub(super) disowned: Vec<(Account, FirmId)>,
    /// The serial number of the mass cancel that a timer record worked on last.
    pub(super) served: u64,
    /// True if an unfinished mass cancel may point at a live order, as the place at which to
    /// resume.
    pub(super) has_cursors: bool,
    pub(super) backlogs: Vec<Backlog>,
    /// The symbols whose work ran out of budget, in the order in which timer records serve them.
    pub(super) listed: VecDeque<BookIndex>,
    /// The [`crate::scheduler::backlog::Deferral`] of each order that waits in a backlog, by the
    /// order's slot.
    pub(super) deferrals: Vec<u64>,
    /// For each session, how many of its requests are unanswered until later steps finish them.
    pub(super) owed: Vec<u32>,
    /// True if the last call into the book left orders live that are past their expiry time.
    pub(super) is_overdue: bool,
    /// True while a symbol's backlog is finished at once, to fit a halt into its full phase queue.
    pub(super) awaits_halt: bool,
    /// The index of the record that the budget is for, and the value of `serial` when it began.
    record: (Index, u64),
    looks: u64,
    /// The budget is used up once [`Book::spent`] has reached this.
    budget_end: u64,
    /// True if the budget has no end, because the record must finish its work.
    is_unlimited: bool,
    watch: Watch,
    /// The reads and the ExecID when the present call began; `None` if its reads are not bounded.
    pub(super) metered: Option<(u64, u64)>,
}

/// The mass cancels and phase changes that the operator's last change has left unfinished.
#[derive(Clone, Copy, Debug, Default)]
struct Watch {
    /// The range of their serial numbers: above the first value, and up to the second.
    serials: (u64, u64),
    unfinished: u32,
    /// The number of orders that the watched work has ended after the change's own record. It is
    /// complete once all that work is finished.
    ended: i64,
}

/// The part of a timer record that comes next.
#[derive(Clone, Copy, Debug)]
pub(crate) enum TimerStage {
    Expiries,
    MassCancels,
    Symbols,
}

impl Scheduler {
    pub(crate) fn new(limits: &VenueLimits) -> Self {
        Self {
            serial: 0,
            cancels: VecDeque::with_capacity(MASS_CANCELS_LISTED_MAX + 1),
            disowned: Vec::with_capacity(firm_accounts_max(limits.accounts_max) as usize),
            served: 0,
            has_cursors: false,
            backlogs: vec![Backlog::EMPTY; limits.symbols_max as usize],
            listed: VecDeque::with_capacity(limits.symbols_max as usize),
            deferrals: vec![0; limits.orders_max as usize],
            owed: vec![0; limits.sessions_max as usize],
            is_overdue: false,
            awaits_halt: false,
            record: (Index(u64::MAX), 0),
            looks: 0,
            budget_end: 0,
            is_unlimited: false,
            watch: Watch::default(),
            metered: None,
        }
    }

    /// True if a timer record would have something to do.
    pub(crate) fn is_pending(&self) -> bool {
        self.is_overdue || !self.cancels.is_empty() || !self.listed.is_empty()
    }

    /// True if deferred orders wait for mass cancels to finish in their symbol. Timer records then
    /// serve that symbol instead of the mass cancels: a client may repeat a mass cancel as soon as
    /// it is answered, and the deferred orders would wait for ever.
    fn holds_up_orders(&self) -> bool {
        let mut backlogs = self.listed.iter().map(|book| &self.backlogs[book.index()]);
        self.cancels.back().is_some_and(|newest| {
            backlogs.any(|it| it.head != Slot::NIL && it.cleaned < newest.serial)
        })
    }

    /// True if the last call into the book left orders live that are past their expiry time.
    #[inline]
    pub(crate) fn is_overdue(&self) -> bool {
        self.is_overdue
    }

    /// True if timer records will go on with this symbol's work.
    pub(crate) fn is_listed(&self, book: BookIndex) -> bool {
        self.listed.contains(&book)
    }

    /// Has timer records serve the symbols with unfinished work in the order of their ids.
    pub(crate) fn sort_listed(&mut self, id_of: impl Fn(&BookIndex) -> SymbolId) {
        self.listed.make_contiguous().sort_unstable_by_key(id_of);
    }

    /// The unfinished mass cancels, oldest first.
    pub(crate) fn mass_cancels(&self) -> &VecDeque<MassCancel> {
        &self.cancels
    }

    /// Exempts a symbol's orders from all mass cancels that have begun so far.
    pub(crate) fn exempt_from_mass_cancels(&mut self, book: BookIndex) {
        self.backlogs[book.index()].cleaned = self.serial;
    }

    #[inline]
    pub(crate) fn backlog_mut(&mut self, book: BookIndex) -> &mut Backlog {
        &mut self.backlogs[book.index()]
    }

    /// Exempts the present call from the bound on its reads.
    #[inline]
    pub(crate) fn stop_metering(&mut self) {
        self.metered = None;
    }

    /// True if a request of the session is unanswered until later steps finish it.
    #[inline]
    pub(crate) fn owes_answer(&self, session: SessionSlot) -> bool {
        self.owed.get(session.0 as usize).is_some_and(|owed| *owed > 0)
    }

    /// Adds `by` to the number of answers that `session` is waiting for.
    pub(crate) fn owe(&mut self, session: SessionSlot, by: i32) {
        let owed = self.owed.get_mut(session.0 as usize);
        owed.into_iter().for_each(|owed| *owed = owed.wrapping_add_signed(by));
    }

    /// Notes that a mass cancel or phase change is finished, with the number of orders that it has
    /// ended.
    pub(crate) fn finished(&mut self, serial: u64, ended: u32) {
        if self.watch.serials.0 < serial && serial <= self.watch.serials.1 {
            self.watch.unfinished -= 1;
            self.watch.ended += i64::from(ended);
        }
    }

    /// Each unfinished phase change, with the number of orders that it has ended so far.
    pub(crate) fn changes(&self) -> impl Iterator<Item = (&Change, u32)> {
        self.listed.iter().flat_map(|book| self.backlogs[book.index()].changes())
    }

    /// When the oldest unfinished phase change was asked for.
    #[inline]
    pub(crate) fn changing_since(&self) -> Option<Nanos> {
        if self.listed.is_empty() { None } else { self.oldest_change() }
    }

    #[cold]
    fn oldest_change(&self) -> Option<Nanos> {
        self.changes().map(|(change, _)| change.asked_at).min()
    }

    /// Starts to count the orders that the present record's unfinished work ends later, for the
    /// operator's receipt.
    pub(crate) fn watch(&mut self) {
        let serials = (self.record.1, self.serial);
        let cancels = self.cancels.iter().map(|it| (it.serial, it.affected));
        let changes = self.changes().map(|(change, ended)| (change.serial, ended));
        let left = cancels.chain(changes).filter(|(serial, _)| *serial > serials.0);
        self.watch = left.fold(Watch { serials, ..Watch::default() }, |watch, (_, ended)| Watch {
            unfinished: watch.unfinished + 1,
            ended: watch.ended - i64::from(ended),
            ..watch
        });
    }

    /// How many orders the operator's last change ended after its record; `None` until it is done.
    pub(crate) fn ended_later(&self) -> Option<u32> {
        (self.watch.unfinished == 0).then_some(self.watch.ended as u32)
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.cancels.capacity() * size_of::<MassCancel>()
            + self.disowned.capacity() * size_of::<(Account, FirmId)>()
            + self.listed.capacity() * size_of::<BookIndex>()
            + size_of_val(&self.backlogs[..])
            + size_of_val(&self.deferrals[..])
            + size_of_val(&self.owed[..])
    }
}

impl Book {
    /// Starts a call into the book for the record `index`. A record's first call sets its budget.
    pub(crate) fn begin_call(&mut self, index: Index) {
        self.begin_metering();
        if self.scheduler.record.0 != index {
            self.scheduler.record = (index, self.scheduler.serial);
            self.grant(self.budgets.bulk_step);
        } else if self.scheduler.is_unlimited {
            self.scheduler.stop_metering();
        }
    }

    /// Sets the rest of the record's budget, as a number of execution reports.
    #[inline]
    pub(crate) fn grant(&mut self, reports: u64) {
        self.scheduler.budget_end = self.spent().wrapping_add(reports * LOOKS_PER_REPORT);
        self.scheduler.is_unlimited = false;
    }

    /// Cuts the rest of the record's budget to this, unless it is less already.
    pub(crate) fn cut_budget(&mut self, reports: u64) {
        let left = self.scheduler.budget_end.wrapping_sub(self.spent()).cast_signed();
        if left > (reports * LOOKS_PER_REPORT).cast_signed() {
            self.grant(reports);
        }
    }

    /// Lets the record finish its work, whatever that costs.
    pub(crate) fn lift_budget(&mut self) {
        self.grant(ANY);
        self.scheduler.is_unlimited = true;
        self.scheduler.stop_metering();
    }

    /// Charges the budget a flat cost for searching the book for a fill-or-kill or all-or-none
    /// order.
    pub(crate) fn charge_search(&mut self) {
        self.scheduler.looks += u64::from(self.step_reports / 4);
    }

    #[inline]
    fn spent(&self) -> u64 {
        self.counters.exec.wrapping_mul(LOOKS_PER_REPORT).wrapping_add(self.scheduler.looks)
    }

    #[inline]
    pub(crate) fn has_budget(&self) -> bool {
        self.scheduler.budget_end.wrapping_sub(self.spent()).cast_signed() > 0
    }

    /// Charges work that makes no report to the budget.
    pub(crate) fn look(&mut self, looks: u64) {
        self.scheduler.looks += looks;
        self.note_effort(looks);
    }

    /// Takes the serial number for a new mass cancel or phase change. Before version 5 of the rules
    /// the counter does not advance, because each finishes within its record.
    pub(crate) fn next_serial(&mut self) -> u64 {
        let serial = self.scheduler.serial + 1;
        self.scheduler.serial += u64::from(self.has(Feature::BoundedWork));
        serial
    }

    /// Notes whether work is left, at the end of a call on the general path.
    pub(crate) fn end_call(&mut self) {
        self.end_metering();
        self.scheduler.is_overdue = self.timers.first_due(self.now).is_some();
        let is_idle = !self.scheduler.is_pending() && !self.risk.is_recounting();
        self.activity.update(is_idle, self.funds.is_on);
    }

    /// Ends a timed call, or else starts a timer record's three steps.
    pub(crate) fn begin_timer(&mut self) -> Step {
        if let Some(step) = self.end_due_call() {
            return step;
        }
        self.halted = None;
        if self.activity.is_idle() {
            return Step::Done;
        }
        self.recount_step();
        self.timer_stage(TimerStage::Expiries)
    }

    fn timer_stage(&mut self, stage: TimerStage) -> Step {
        self.grant(self.budgets.timer_step);
        self.continue_with(Task::Timer(stage))
    }

    /// Continues a timer record. Mass cancels and symbols take turns while the budget lasts.
    pub(crate) fn continue_timer(
        &mut self,
        stage: TimerStage,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let next = match stage {
            TimerStage::Expiries if !self.expire(emit) => return self.pause(Task::Timer(stage)),
            TimerStage::Expiries if self.scheduler.holds_up_orders() => {
                return self.timer_stage(TimerStage::Symbols);
            }
            TimerStage::Expiries => return self.timer_stage(TimerStage::MassCancels),
            TimerStage::MassCancels if !self.has_budget() || self.scheduler.cancels.is_empty() => {
                return self.timer_stage(TimerStage::Symbols);
            }
            TimerStage::MassCancels => {
                let Scheduler { cancels, served, .. } = &mut self.scheduler;
                let at = cancels.partition_point(|it| it.serial <= *served) % cancels.len();
                *served = cancels[at].serial;
                Task::MassCancel(at)
            }
            TimerStage::Symbols => {
                // The session layer tells of one changed phase after each record.
                let has_budget = self.has_budget() && self.halted.is_none();
                let Some(book) = self.scheduler.listed.pop_front_if(|_| has_budget) else {
                    return Step::Done;
                };
                self.scheduler.backlogs[book.index()].is_listed = false;
                self.look(1);
                Task::Work(book)
            }
        };
        self.first_then(next, Task::Timer(stage))
    }

    /// Cancels the answers that unfinished work owes to `session`, which has ended.
    pub(crate) fn drop_answers(&mut self, session: SessionSlot) {
        let Scheduler { cancels, listed, backlogs, owed, .. } = &mut self.scheduler;
        if core::mem::take(&mut owed[session.0 as usize]) == 0 {
            return;
        }
        let mut drop = |to: &mut SessionSlot| {
            if *to == session {
                *to = SessionSlot::NONE;
            }
        };
        cancels.iter_mut().for_each(|cancel| drop(&mut cancel.answer_to));
        for book in listed {
            backlogs[book.index()].askers().for_each(&mut drop);
        }
    }
}
