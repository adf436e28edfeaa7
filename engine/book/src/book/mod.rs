//! The fast book: its state, and the dispatch of records.
//!
//! Inputs -> outputs: [`LogRecord`] -> reports and events.
//! Invariants: those of the crate; a paused record is finished before another one enters.
//! Limits: all in [`BookPlan`]; everything is allocated by [`Book::new`].
//! Not here: the rules themselves (one file each), the snapshot format (snapshot/mod.rs), adding
//! and removing orders (order_lifecycle.rs).

mod order_machine;
mod outbox_type_erasure;
mod resumable_task;

pub(crate) use resumable_task::{Step, Task};

use crate::admin::AdminState;
use crate::admin::slot_reuse::Reusable;
use crate::auction::Auctions;
use crate::auction::recovery_halt::RecoveryHalts;
use crate::digest::StateDigest;
use crate::instrument::halt_and_auction_causes::Interruptions;
use crate::instrument::symbol_book::{SymbolBook, SymbolIndex};
use crate::ledger::Funds;
use crate::prefetch::PrefetchThresholds;
use crate::quotes::protected_orders::ProtectedOrders;
use crate::quotes::protection::Protections;
use crate::reports::{Counters, Emit};
use crate::risk::Risk;
use crate::risk::level_and_position_quotas::Quotas;
use crate::scheduler::fast_path_flags::Activity;
use crate::scheduler::work_budget::Scheduler;
use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::cl_ord_ids::ClOrdIds;
use crate::tables::ended_orders::Ended;
use crate::tables::expiry_timers::Timers;
use crate::tables::id_gap;
use crate::tables::levels::Levels;
use crate::tables::orders::Orders;
use crate::tables::price_radix_tree::Pages;
use crate::tables::session_orders::SessionOrders;
use crate::work_limits::Budgets;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cell::Cell;
use gavel_contract::{
    ApplyProbe, AuditedOrder, BadState, BookPlan, Conventions, Machine, Outbox, StateSink,
    StateSource, StepResult,
};
use gavel_types::limits::BURST;
use gavel_types::{
    Body, ExecId, Feature, LogRecord, Nanos, Participant, Price, Regime, RulesVersion, SessionSlot,
    Stamp, SymbolId, VenueLimits,
};
use outbox_type_erasure::Request;

/// The fast implementation of the matching state machine.
#[derive(Debug)]
pub struct Book {
    /// One book per symbol, in order of definition.
    pub(crate) books: Vec<SymbolBook>,
    pub(crate) symbol_index: SymbolIndex,
    /// The limits and the rules version currently in force.
    pub(crate) regime: Regime,
    /// The limits for which memory was allocated.
    pub(crate) made_for: VenueLimits,
    pub(crate) conventions: Conventions,
    pub(crate) step_reports: u32,
    pub(crate) budgets: Budgets,
    /// See [`Machine::effort`].
    effort: Cell<u64>,
    pub(crate) pages: Pages,
    pub(crate) levels: Levels,
    pub(crate) orders: Orders,
    pub(crate) cl_ord_ids: ClOrdIds,
    pub(crate) session_orders: SessionOrders,
    /// By session slot. It is not saved.
    pub(crate) participants: Vec<Participant>,
    /// By session: false only if all its orders are for accounts of its own firm.
    pub(crate) may_have_foreign_orders: Vec<bool>,
    pub(crate) ended: Ended,
    pub(crate) timers: Timers,
    pub(crate) risk: Risk,
    pub(crate) funds: Funds,
    pub(crate) quotas: Quotas,
    pub(crate) protected: ProtectedOrders,
    pub(crate) protections: Protections,
    pub(crate) reusable: Reusable,
    pub(crate) scheduler: Scheduler,
    pub(crate) activity: Activity,
    pub(crate) auctions: Auctions,
    pub(crate) recovery: RecoveryHalts,
    pub(crate) probe: Option<Arc<ApplyProbe>>,
    pub(crate) admin: AdminState,
    /// The symbol whose phase a price guard changed last, until the session layer takes it. It is
    /// not saved.
    pub(crate) halted: Option<SymbolId>,
    pub(crate) interruptions: Interruptions,
    /// In a symbol with ranges, the last trade's price before the order on the fast path.
    pub(crate) last_before: Price,
    pub(crate) counters: Counters,
    /// Number of orders entered with an ExpireTime or with protection, which puts those in order.
    pub(crate) entries: u64,
    /// Time of the last record.
    pub(crate) now: Nanos,
    pub(crate) prefetch_from: PrefetchThresholds,
    /// The next task of the current record.
    task: Task,
    /// The task that follows once that one, and all that it leads to, is complete.
    then: Option<Task>,
    /// The stamp of the paused record, if there is one.
    paused: Option<Stamp>,
    /// A record whose command is held until the due orders have expired.
    held: Option<LogRecord>,
}

impl Book {
    /// Allocates all the memory that the book will ever use.
    ///
    /// # Panics
    /// If the plan's symbols are not strictly ascending, or DefineSymbol would refuse one of them.
    #[must_use]
    pub fn new(plan: &BookPlan) -> Self {
        let ascend = plan.symbols.windows(2).all(|pair| pair[0].symbol < pair[1].symbol);
        assert!(ascend, "symbols ascend strictly");
        let symbols_max = plan.symbols_max.max(plan.symbols.len() as u32);
        let limits = VenueLimits { symbols_max, ..plan.limits() };
        let mut book = Self {
            books: Vec::with_capacity(symbols_max as usize),
            symbol_index: SymbolIndex::new(symbols_max),
            regime: Regime { limits, rules: RulesVersion::CURRENT },
            made_for: limits,
            conventions: plan.conventions,
            step_reports: plan.step_reports,
            budgets: Budgets::of(RulesVersion::CURRENT, plan.step_reports),
            effort: Cell::new(0),
            pages: Pages::new(plan.pages_max),
            levels: Levels::new(plan.orders_max),
            orders: Orders::new(plan.orders_max),
            cl_ord_ids: ClOrdIds::new(plan.orders_max),
            session_orders: SessionOrders::new(plan.orders_max, plan.sessions_max, symbols_max),
            participants: alloc::vec![Participant::default(); plan.sessions_max as usize],
            may_have_foreign_orders: alloc::vec![false; plan.sessions_max as usize],
            ended: Ended::new(plan.sessions_max),
            timers: Timers::new(plan.orders_max, symbols_max),
            risk: Risk::new(&limits),
            funds: Funds::new(&limits),
            scheduler: Scheduler::new(&limits),
            activity: Activity::IDLE,
            auctions: Auctions::new(plan.limits().symbols_max),
            recovery: RecoveryHalts::new(symbols_max),
            probe: None,
            admin: AdminState::default(),
            quotas: Quotas::new(plan.levels_max, plan.accounts_max),
            protected: ProtectedOrders::new(&limits),
            protections: Protections::new(&limits),
            reusable: Reusable::new(symbols_max, plan.accounts_max, plan.symbols.len()),
            halted: None,
            interruptions: Interruptions::default(),
            last_before: Price::NULL,
            counters: Counters::default(),
            entries: 0,
            now: Nanos(0),
            prefetch_from: PrefetchThresholds::MEASURED,
            task: Task::Begin,
            then: None,
            paused: None,
            held: None,
        };
        for spec in &plan.symbols {
            book.define_planned(spec);
        }
        book
    }

    /// Gives the hash tables of a new book a secret key, so that no client can choose ids that
    /// collide in them. Reports and saved state do not depend on the key.
    #[must_use]
    pub fn with_hash_key(mut self, key: u64) -> Self {
        assert!(self.is_new(), "the tables are empty when they get their key");
        self.cl_ord_ids.take_key(key);
        self.risk.recent.take_key(key);
        self
    }

    /// Has the book show its work in `probe`, so that a poison record can be named.
    #[must_use]
    pub fn with_probe(self, probe: Option<Arc<ApplyProbe>>) -> Self {
        Self { probe, ..self }
    }

    /// A place at which tests make the book fail.
    #[inline]
    pub(crate) fn failpoint(&self, name: &str) {
        gavel_contract::failpoint(self.probe(), name);
    }

    /// Shows that the work turns to a symbol which the record may not name.
    #[inline]
    pub(crate) fn turn_to(&self, book: BookIndex) {
        if let Some(probe) = &self.probe {
            probe.turn_to(Some(self.books[book.index()].rules.symbol));
        }
    }

    /// True if the rules in force have this feature.
    #[inline(always)]
    pub(crate) fn has(&self, feature: Feature) -> bool {
        self.regime.rules.has(feature)
    }

    /// Raises the counters to their values for this time, and lets OrderIDs skip generations.
    fn skip_ids(&mut self, now_us: u64, generations: u64) {
        let Counters { exec, trd_match, mass } = &mut self.counters;
        [*exec, *trd_match, *mass] = id_gap::counters([*exec, *trd_match, *mass], now_us);
        let most = (id_gap::SKIPPED_MAX - self.orders.skipped()) / 4;
        self.orders.skip_ids(generations.min(most.into()) as u32);
    }

    /// Counts orders or levels that were read without a report.
    #[inline]
    pub(crate) fn note_effort(&self, reads: u64) {
        self.effort.set(self.effort.get() + reads);
    }

    /// Schedules `task` to run next.
    #[inline]
    pub(crate) fn continue_with(&mut self, task: Task) -> Step {
        self.task = task;
        Step::Continue
    }

    /// Schedules `first` to run next, and `then` after all that it leads to.
    pub(crate) fn first_then(&mut self, first: Task, then: Task) -> Step {
        self.afterwards(then);
        self.continue_with(first)
    }

    /// Schedules `task` to run after the present one, and all that it leads to.
    pub(crate) fn afterwards(&mut self, task: Task) {
        assert!(self.then.replace(task).is_none(), "one task waits at a time");
    }

    /// Pauses the record; `task` runs when it is resumed.
    pub(crate) fn pause(&mut self, task: Task) -> Step {
        self.task = task;
        Step::Paused
    }

    /// Ends a command on a symbol, after the work that it may have caused or interrupted.
    #[inline]
    pub(crate) fn finish_symbol(&mut self, book: BookIndex) -> Step {
        let symbol = &self.books[book.index()];
        if symbol.has_stops() || symbol.has_range || !self.activity.is_idle() {
            self.continue_with(Task::Work(book))
        } else {
            Step::Done
        }
    }

    /// Applies a record on the general path, which handles every command.
    #[inline(never)]
    pub(crate) fn apply_general(
        &mut self,
        record: &LogRecord,
        out: &mut impl Outbox,
    ) -> StepResult {
        let mut emit = Emit::begin(out, &record.stamp);
        self.begin_call(record.stamp.index);
        let step = if self.timers.due() <= self.now || !self.activity.is_idle() {
            self.held = Some(*record);
            self.activity.set_busy();
            self.continue_with(Task::Begin)
        } else {
            self.command(record, &mut emit)
        };
        self.run(step, &mut emit)
    }

    /// Runs tasks until the record is complete or pauses.
    #[inline]
    pub(crate) fn run(&mut self, mut step: Step, emit: &mut Emit<'_, impl Outbox>) -> StepResult {
        while step != Step::Paused {
            if step == Step::Done {
                let Some(then) = self.then.take() else {
                    self.end_call();
                    return StepResult::Done;
                };
                self.task = then;
            }
            step = self.step(emit);
        }
        self.paused = Some(emit.stamp());
        self.activity.pause();
        StepResult::Paused
    }

    fn step(&mut self, emit: &mut Emit<'_, impl Outbox>) -> Step {
        emit.rules = self.regime.rules;
        match self.task {
            Task::Begin => self.begin_record(emit),
            // Earlier tasks have used outbox space, and a command needs room for a full burst.
            Task::Command if !emit.has_room(BURST) => Step::Paused,
            Task::Command => {
                let record = self.held.take().expect("a record is held for its command");
                self.probe().inspect(|probe| probe.turn_to(record.command.symbol()));
                self.command(&record, emit)
            }
            Task::Timer(stage) => self.continue_timer(stage, emit),
            Task::Sweep(sweep) => self.sweep(sweep, emit),
            Task::AonMatch(row) => self.trade_aon_match(row, emit),
            Task::AonRetry(retry) => self.retry_aon(retry, emit),
            Task::MassCancel(at) => self.mass_cancel(at, emit),
            Task::Change(book, change) => self.queue_change(book, change),
            Task::Redefine(definition) => self.redefine(&definition, emit),
            Task::Redefinition(redefinition) => self.continue_redefinition(redefinition, emit),
            Task::Freeze(book) => self.end_quotes_and_freeze(book, emit),
            Task::Quote(quoting) => self.continue_quote(quoting, emit),
            Task::Handover(handover) => self.hand_over(handover, emit),
            Task::Work(book) => self.work_on(book, emit),
        }
    }

    fn begin_record(&mut self, emit: &mut Emit<'_, impl Outbox>) -> Step {
        if !self.scheduler.is_overdue() && !self.expire(emit) {
            return Step::Paused;
        }
        let Some(record) = &self.held else { return Step::Done };
        match self.traded_in(&parse(record)) {
            Some(book) => {
                self.grant(self.budgets.aid_step);
                self.first_then(Task::Work(book), Task::Command)
            }
            None => self.continue_with(Task::Command),
        }
    }

    /// The symbol of a request that enters, changes or cancels one order.
    fn traded_in(&self, body: &Body<'_>) -> Option<BookIndex> {
        self.book_of(match body {
            Body::NewOrder(asked) => asked.symbol,
            Body::Cancel(asked) => asked.symbol,
            Body::Reduce(asked) => asked.symbol,
            Body::Replace(asked) => asked.symbol,
            _ => return None,
        })
    }

    /// Dispatches the record's command; the returned step says whether work remains.
    #[inline(always)]
    fn command(&mut self, record: &LogRecord, emit: &mut Emit<'_, impl Outbox>) -> Step {
        let command = &record.command;
        let session = command.session;
        emit.rules = self.regime.rules;
        let body = parse(record);
        if session != SessionSlot::NONE {
            self.grant(match self.traded_in(&body) {
                // A request for a busy symbol has done its share of that symbol's work.
                Some(book) if self.is_busy(book) => 0,
                Some(_) => self.budgets.step,
                None => self.budgets.bulk_step,
            });
        }
        match body {
            Body::NewOrder(asked) => self.enter(session, asked, emit),
            Body::Cancel(asked) => self.cancel(session, asked, emit),
            Body::Reduce(asked) => self.reduce(session, asked, emit),
            Body::Replace(asked) => self.replace(session, asked, emit),
            Body::MarketData(asked) => {
                self.market_data(command, asked, emit);
                Step::Done
            }
            Body::MassAction(asked) => self.mass_action(session, asked, None, emit),
            Body::FirmCancel(it) => self.mass_action(session, &it.mass_action(), Some(it), emit),
            Body::QuoteCancel(asked) => self.quote_cancel(session, asked, emit),
            Body::Protection(asked) => self.ask_protection(session, asked, emit),
            Body::KillSwitch(asked) => self.turn_kill_switch(session, asked, emit),
            Body::OrderStatus(asked) => {
                self.order_status(command, asked, emit);
                Step::Done
            }
            Body::DefineSymbol(asked) => self.define_symbol(session, asked, emit),
            Body::SetPhase(asked) => {
                if session == SessionSlot::NONE {
                    self.note_missed_auction(asked);
                }
                self.set_phase((session, session == SessionSlot::NONE), asked, emit)
            }
            Body::SetBands(asked) => self.set_bands(session, asked, <_>::default(), emit),
            Body::SetRisk(asked) => self.set_risk(session, asked, emit),
            Body::Kill(asked) => self.kill(session, asked, emit),
            Body::Operator(command) => {
                let step = self.operate(command, emit);
                self.recount();
                step
            }
            Body::Tick => self.begin_timer(),
            _ => Step::Done,
        }
    }

    /// True if the book has not applied any record yet.
    pub(crate) fn is_new(&self) -> bool {
        self.counters == Counters::default() && self.paused.is_none() && self.now == Nanos(0)
    }

    /// True if no record is paused.
    pub(crate) fn is_between_records(&self) -> bool {
        self.paused.is_none()
    }
}

fn parse(record: &LogRecord) -> Body<'_> {
    record.command.parse().expect("what enters the log was checked when it was made")
}

impl Machine for Book {
    #[inline(always)]
    fn apply(&mut self, record: &LogRecord, out: &mut impl Outbox) -> StepResult {
        self.dispatch(Request::Apply(record), out)
    }

    fn advance(&mut self, stamp: Stamp, out: &mut impl Outbox) -> StepResult {
        assert!(self.paused.is_none(), "a paused record is finished before another one enters");
        self.now = stamp.time;
        if self.timers.due() > self.now {
            return StepResult::Done;
        }
        self.begin_call(stamp.index);
        let step = self.continue_with(Task::Begin);
        self.dispatch(Request::Begin(stamp, step), out)
    }

    fn resume(&mut self, out: &mut impl Outbox) -> StepResult {
        let stamp = self.paused.take().expect("only a paused record is resumed");
        self.dispatch(Request::Resume(stamp, Step::Continue), out)
    }

    #[inline]
    fn probe(&self) -> Option<&ApplyProbe> {
        self.probe.as_deref()
    }

    fn prefetch(&self, records: &[LogRecord]) {
        self.prefetch_records(records);
    }

    fn due(&self) -> Nanos {
        if self.activity.is_idle() { self.timers.due().min(self.auctions.due()) } else { Nanos(0) }
    }

    #[inline]
    fn effort(&self) -> u64 {
        self.effort.get()
    }

    fn save(&self, out: &mut impl StateSink) {
        crate::snapshot::save(self, out);
    }

    fn restore(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        crate::snapshot::restore(self, from)
    }

    fn audit(&self, slots: core::ops::Range<u32>, show: impl FnMut(&AuditedOrder)) -> u32 {
        self.audit_slots(slots, show)
    }

    fn digest(&self, session_key: &dyn Fn(SessionSlot) -> u64) -> u64 {
        let mut digest = StateDigest::new();
        self.for_each_live(|order| digest.order(order, session_key(order.session)));
        digest.ledger(self);
        digest.finish()
    }

    fn reached(&self) -> (Nanos, ExecId) {
        (self.now, ExecId(self.counters.exec))
    }

    fn begin_history(&mut self, began_us: u64) {
        self.skip_ids(began_us, id_gap::generations_after_restore(self.now, began_us));
        self.funds.is_unreconciled = true;
    }

    fn skip_lost_ids(&mut self, now_us: u64, terms: u64) {
        self.skip_ids(now_us, id_gap::generations_after_failover(terms));
    }

    fn memory_bytes(&self) -> usize {
        size_of::<Self>()
            + self.books.capacity() * size_of::<SymbolBook>()
            + self.auctions.memory_bytes()
            + self.recovery.memory_bytes()
            + self.symbol_index.memory_bytes()
            + self.pages.memory_bytes()
            + self.levels.memory_bytes()
            + self.orders.memory_bytes()
            + self.cl_ord_ids.memory_bytes()
            + self.session_orders.memory_bytes()
            + size_of_val(&self.participants[..])
            + self.may_have_foreign_orders.len()
            + self.ended.memory_bytes()
            + self.timers.memory_bytes()
            + self.risk.memory_bytes()
            + self.funds.memory_bytes()
            + self.quotas.memory_bytes()
            + self.protected.memory_bytes()
            + self.protections.memory_bytes()
            + self.reusable.memory_bytes()
            + self.scheduler.memory_bytes()
    }
}
