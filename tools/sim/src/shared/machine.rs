//! Wraps the production book, so that bugs can be planted in it.
//!
//! Inputs -> outputs: those of [`Book`], exactly, unless a mutation is planted.
//! Not here: the rules of matching.

use crate::shared::mutation::Mutation;
use gavel_book::Book;
use gavel_contract::{
    Additions, Amendment, AuditedOrder, BadState, FeedSource, Indicative, Ledger, Machine,
    MoveRefusal, MoveRow, OrderMachine, Outbox, Quote, QuoteMachine, SessionOrders, StateSink,
    StateSource, StepResult, SymbolState, VenueMachine,
};
use gavel_types::{
    Account, Body, CancelReason, ClOrdId, Command, Event, ExecId, FirmId, InstrumentStatus,
    LimitsInForce, LogRecord, Nanos, NewOrder, OpenOrder, OrderId, OrderSelection, Participant,
    Price, Product, ProtectionReport, Qty, QuotaEntry, Regime, ReplaceOrder, Report, ReportBody,
    SessionSlot, Side, Stamp, SteeringResult, SymbolId, TrdMatchId, VenueLimits,
};
use std::cell::Cell;

/// A planted bug affects one record in this many.
const SPOILED_ONE_IN: u64 = 61;

/// The production book with an optional planted bug.
#[derive(Debug)]
pub struct SimBook {
    book: Book,
    mutation: Option<Mutation>,
    /// Records applied in this process since recovery began.
    applied: u64,
    /// True while the book pauses although it has no work left, which `Machine` allows.
    rests: bool,
    pub(crate) divergence: Cell<Divergence>,
}

/// A fault that makes one machine's state differ from its peers'.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Divergence {
    #[default]
    None,
    /// The machine drops the first new order after this index.
    DropsAfter(u64),
    Dropped,
    /// The audit shows an extra order that never trades, so reports stay correct.
    StrayOrder,
}

/// One record in this many ends with a needless pause.
const RESTS_ONE_IN: u64 = 5;

impl SimBook {
    #[must_use]
    pub fn new(book: Book, mutation: Option<Mutation>) -> Self {
        Self { book, mutation, applied: 0, rests: false, divergence: Cell::default() }
    }

    #[must_use]
    pub fn book(&self) -> &Book {
        &self.book
    }

    /// Returns the record as the planted bug alters it.
    fn spoiled(&self, record: &LogRecord) -> LogRecord {
        let spoils = self.applied.is_multiple_of(SPOILED_ONE_IN);
        let Ok(Body::NewOrder(order)) = record.command.parse() else { return *record };
        let order = match self.mutation {
            Some(Mutation::Unrepeatable) if spoils => {
                NewOrder { qty: Qty(order.qty.0 + 1), ..*order }
            }
            Some(Mutation::WrongSide)
                if record.stamp.index.0.is_multiple_of(SPOILED_ONE_IN)
                    && order.side == Side::Buy =>
            {
                NewOrder { side: Side::Sell, ..*order }
            }
            _ => return *record,
        };
        let session = record.command.session;
        let seq = record.command.client_seq;
        LogRecord { command: Command::new_order(session, seq, &order), ..*record }
    }
}

/// An outbox that loses a unit of a trade now and then.
struct Leaky<'a, O> {
    out: &'a mut O,
    index: u64,
}

impl<O: Outbox> Outbox for Leaky<'_, O> {
    const KEEPS_EVENTS: bool = O::KEEPS_EVENTS;

    fn event(&mut self, event: &Event) {
        self.out.event(event);
    }

    fn free(&self) -> usize {
        self.out.free()
    }

    fn push(&mut self, report: Report) {
        self.out.push(report);
    }

    fn fill(&mut self, report: Report, account: Account) {
        let spoiled = match report.parse() {
            Ok(ReportBody::Trade(exec))
                if exec.last_qty.0 > 1 && self.index.is_multiple_of(SPOILED_ONE_IN) =>
            {
                let mut exec = *exec;
                exec.last_qty.0 -= 1;
                let body = Report::exec_trade(report.stamp, report.session, &exec).body;
                Report { body, ..report }
            }
            _ => report,
        };
        self.out.fill(spoiled, account);
    }
}

impl Machine for SimBook {
    fn apply(&mut self, record: &LogRecord, out: &mut impl Outbox) -> StepResult {
        super::poison::meet(record);
        if matches!(self.divergence.get(), Divergence::DropsAfter(at) if record.stamp.index.0 > at)
            && matches!(record.command.parse(), Ok(Body::NewOrder(_)))
        {
            self.divergence.set(Divergence::Dropped);
            return self.book.advance(record.stamp, out);
        }
        let progress = match self.mutation {
            None => self.book.apply(record, out),
            Some(Mutation::QuantityLost) => {
                let index = record.stamp.index.0;
                self.book.apply(record, &mut Leaky { out, index })
            }
            Some(_) => {
                self.applied += 1;
                self.book.apply(&self.spoiled(record), out)
            }
        };
        self.rests =
            progress == StepResult::Done && record.stamp.index.0.is_multiple_of(RESTS_ONE_IN);
        if self.rests { StepResult::Paused } else { progress }
    }

    fn advance(&mut self, stamp: Stamp, out: &mut impl Outbox) -> StepResult {
        self.book.advance(stamp, out)
    }

    fn resume(&mut self, out: &mut impl Outbox) -> StepResult {
        if core::mem::take(&mut self.rests) {
            return StepResult::Done;
        }
        self.book.resume(out)
    }

    fn prefetch(&self, records: &[LogRecord]) {
        self.book.prefetch(records);
    }

    fn due(&self) -> Nanos {
        self.book.due()
    }

    fn effort(&self) -> u64 {
        self.book.effort()
    }

    fn save(&self, out: &mut impl StateSink) {
        self.book.save(out);
    }

    fn restore(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        self.book.restore(from)
    }

    fn audit(&self, slots: core::ops::Range<u32>, mut show: impl FnMut(&AuditedOrder)) -> u32 {
        if self.divergence.get() == Divergence::StrayOrder {
            let id = OrderId(0);
            let symbol = SymbolId(1);
            let price = Price(1);
            show(&AuditedOrder { slot: slots.start, id, symbol, price, content: 1, queue: 0 });
        }
        self.book.audit(slots, show)
    }

    fn digest(&self, session_key: &dyn Fn(SessionSlot) -> u64) -> u64 {
        self.book.digest(session_key)
    }

    fn reached(&self) -> (Nanos, ExecId) {
        self.book.reached()
    }

    fn begin_history(&mut self, began_us: u64) {
        self.book.begin_history(began_us);
    }

    fn skip_lost_ids(&mut self, now_us: u64, terms: u64) {
        self.book.skip_lost_ids(now_us, terms);
    }

    fn memory_bytes(&self) -> usize {
        self.book.memory_bytes()
    }
}

impl OrderMachine for SimBook {
    fn last_trade(&self) -> TrdMatchId {
        self.book.last_trade()
    }

    fn live_orders(&self, session: SessionSlot) -> u32 {
        self.book.live_orders(session)
    }

    fn cancel_session(
        &mut self,
        stamp: Stamp,
        session: SessionSlot,
        why: CancelReason,
        out: &mut impl Outbox,
    ) -> StepResult {
        self.book.cancel_session(stamp, session, why, out)
    }

    fn ledger(&self) -> Option<&dyn Ledger> {
        self.book.ledger()
    }

    fn ledger_mut(&mut self) -> Option<&mut dyn Ledger> {
        self.book.ledger_mut()
    }

    fn govern(&mut self, regime: &Regime) -> Result<(), BadState> {
        self.book.govern(regime)
    }

    fn forget_session(&mut self, session: SessionSlot) {
        self.book.forget_session(session);
    }
}

impl SessionOrders for SimBook {
    fn begin_session(&mut self, session: SessionSlot) {
        self.book.begin_session(session);
    }

    fn note_refused_id(&mut self, session: SessionSlot, name: ClOrdId) {
        self.book.note_refused_id(session, name);
    }

    fn show_past(&self, out: &mut impl StateSink) {
        self.book.show_past(out);
    }

    fn day_orders(&self, before: Nanos) -> Vec<(SymbolId, u64)> {
        self.book.day_orders(before)
    }

    fn owes_answer(&self, session: SessionSlot) -> bool {
        self.book.owes_answer(session)
    }

    fn all_live_orders(&self) -> u32 {
        self.book.all_live_orders()
    }

    fn set_participant(
        &mut self,
        session: SessionSlot,
        participant: Participant,
        may_have_foreign_orders: bool,
    ) {
        self.book.set_participant(session, participant, may_have_foreign_orders);
    }

    fn used_order_slots(&self) -> u32 {
        self.book.used_order_slots()
    }

    fn first_open_order(
        &self,
        of: Participant,
        asked: &OrderSelection,
        slots: core::ops::Range<u32>,
    ) -> Option<(SessionSlot, OpenOrder)> {
        self.book.first_open_order(of, asked, slots)
    }

    fn account_of(&self, session: SessionSlot, replace: &ReplaceOrder) -> Option<Account> {
        self.book.account_of(session, replace)
    }

    fn has_controls(&self, session: SessionSlot) -> bool {
        self.book.has_controls(session)
    }
}

impl QuoteMachine for SimBook {
    fn quote(
        &mut self,
        stamp: Stamp,
        session: SessionSlot,
        quote: &Quote,
        out: &mut impl Outbox,
    ) -> StepResult {
        self.book.quote(stamp, session, quote, out)
    }

    fn cancel_quotes(
        &mut self,
        stamp: Stamp,
        session: SessionSlot,
        why: CancelReason,
        out: &mut impl Outbox,
    ) -> StepResult {
        self.book.cancel_quotes(stamp, session, why, out)
    }

    fn protection(&self, account: Account) -> ProtectionReport {
        self.book.protection(account)
    }
}

impl VenueMachine for SimBook {
    const HAS_VENUE: bool = true;

    fn check_amendment(
        &self,
        amendment: &Amendment,
        additions: &mut Additions,
    ) -> Result<(), SteeringResult> {
        self.book.check_amendment(amendment, additions)
    }

    fn amend(&mut self, stamp: Stamp, amendment: &Amendment, out: &mut impl Outbox) -> StepResult {
        self.book.amend(stamp, amendment, out)
    }

    fn move_symbol(
        &mut self,
        stamp: Stamp,
        row: &MoveRow,
        out: &mut impl Outbox,
    ) -> Result<StepResult, MoveRefusal> {
        self.book.move_symbol(stamp, row, out)
    }

    fn ended_later(&self) -> Option<u32> {
        self.book.ended_later()
    }

    fn changing_since(&self) -> Option<Nanos> {
        self.book.changing_since()
    }

    fn set_quotas(&mut self, has_default: bool, set: impl Iterator<Item = (FirmId, QuotaEntry)>) {
        self.book.set_quotas(has_default, set);
    }

    fn firm_of(&self, account: Account) -> FirmId {
        self.book.firm_of(account)
    }

    fn nth_symbol(&self, nth: usize) -> Option<SymbolId> {
        self.book.nth_symbol(nth)
    }

    fn product(&self, symbol: SymbolId) -> Option<Product> {
        self.book.product(symbol)
    }

    fn symbol_state(&self, symbol: SymbolId) -> Option<SymbolState> {
        self.book.symbol_state(symbol)
    }

    fn instrument_status(&self, symbol: SymbolId) -> Option<InstrumentStatus> {
        self.book.instrument_status(symbol)
    }

    fn limits_in_force(
        &self,
        session: SessionSlot,
        account: Account,
        symbol: SymbolId,
    ) -> Option<LimitsInForce> {
        self.book.limits_in_force(session, account, symbol)
    }

    fn made_for(&self) -> VenueLimits {
        self.book.made_for()
    }

    fn take_halted(&mut self) -> Option<SymbolId> {
        self.book.take_halted()
    }

    fn take_exec_id(&mut self) -> ExecId {
        self.book.take_exec_id()
    }

    fn has_deferred(&self, symbol: SymbolId) -> bool {
        self.book.has_deferred(symbol)
    }
}

impl FeedSource for SimBook {
    fn next_resting(&self, symbol: SymbolId, after: OrderId) -> Option<Event> {
        self.book.next_resting(symbol, after)
    }

    fn indicative(&self, symbol: SymbolId, counts_hidden: bool) -> Option<Indicative> {
        self.book.indicative(symbol, counts_hidden)
    }

    fn indicative_and_work(
        &self,
        symbol: SymbolId,
        counts_hidden: bool,
    ) -> (Option<Indicative>, u32) {
        self.book.indicative_and_work(symbol, counts_hidden)
    }

    fn indicative_depends_on_accounts(&self, symbol: SymbolId) -> bool {
        self.book.indicative_depends_on_accounts(symbol)
    }
}
