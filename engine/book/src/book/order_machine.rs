//! What the session layer asks of the fast book, beside applying records.
//!
//! Inputs -> outputs: the calls of [`OrderMachine`] -> answers, reports and events.
//! Invariants: a paused record is finished before a call that changes the book.
//! Not here: the dispatch of records (mod.rs), the rules themselves (one file each).

use super::Book;
use super::outbox_type_erasure::Request;
use crate::scheduler::mass_cancel::MassCancel;
use alloc::vec::Vec;
use gavel_contract::{
    Additions, Amendment, BadState, FeedSource, Indicative, Ledger, MoveRefusal, MoveRow,
    OrderMachine, Outbox, Quote, QuoteMachine, SessionOrders, StateSink, StepResult, SymbolState,
    VenueMachine,
};
use gavel_types::{
    Account, CancelReason, ClOrdId, Event, ExecId, FirmId, InstrumentStatus, LimitsInForce, Nanos,
    OpenOrder, OrderId, OrderSelection, Participant, Product, ProtectionReport, QuotaEntry, Regime,
    ReplaceOrder, SessionSlot, Stamp, SteeringResult, SymbolId, TrdMatchId, VenueLimits,
};
use zerocopy::IntoBytes;

impl OrderMachine for Book {
    fn live_orders(&self, session: SessionSlot) -> u32 {
        if session.0 < self.session_orders.sessions_max() {
            self.session_orders.count(session)
        } else {
            0
        }
    }

    fn cancel_session(
        &mut self,
        stamp: Stamp,
        session: SessionSlot,
        why: CancelReason,
        out: &mut impl Outbox,
    ) -> StepResult {
        assert!(self.paused.is_none(), "a paused record is finished before another one enters");
        self.recount();
        self.begin_call(stamp.index);
        let step = self.begin_mass_cancel(MassCancel::of_session(session, why));
        self.dispatch(Request::Resume(stamp, step), out)
    }

    fn ledger(&self) -> Option<&dyn Ledger> {
        Some(self)
    }

    fn ledger_mut(&mut self) -> Option<&mut dyn Ledger> {
        Some(self)
    }

    fn last_trade(&self) -> TrdMatchId {
        TrdMatchId(self.counters.trd_match)
    }

    fn govern(&mut self, regime: &Regime) -> Result<(), BadState> {
        self.take_regime(regime)
    }

    fn forget_session(&mut self, session: SessionSlot) {
        assert!(self.session_orders.count(session) == 0, "whoever is forgotten has no live order");
        self.risk.forget_session(session);
        self.drop_answers(session);
    }
}

impl SessionOrders for Book {
    fn begin_session(&mut self, session: SessionSlot) {
        self.ended.begin(session);
        self.drop_answers(session);
    }

    fn note_refused_id(&mut self, session: SessionSlot, name: ClOrdId) {
        self.refuse_id(session, name, OrderId(0));
    }

    fn show_past(&self, out: &mut impl StateSink) {
        self.ended_rows().for_each(|row| out.put(row.as_bytes()));
        self.protections.show(out);
    }

    fn day_orders(&self, before: Nanos) -> Vec<(SymbolId, u64)> {
        self.day_orders_before(before)
    }

    #[inline]
    fn owes_answer(&self, session: SessionSlot) -> bool {
        self.scheduler.owes_answer(session)
    }

    fn all_live_orders(&self) -> u32 {
        self.orders.live()
    }

    fn set_participant(
        &mut self,
        session: SessionSlot,
        participant: Participant,
        may_have_foreign_orders: bool,
    ) {
        if let Some(own) = self.participants.get_mut(session.0 as usize) {
            *own = participant;
            self.may_have_foreign_orders[session.0 as usize] = may_have_foreign_orders;
        }
    }

    fn used_order_slots(&self) -> u32 {
        self.orders.used()
    }

    fn first_open_order(
        &self,
        of: Participant,
        asked: &OrderSelection,
        slots: core::ops::Range<u32>,
    ) -> Option<(SessionSlot, OpenOrder)> {
        self.first_selected(of, asked, slots)
    }

    fn account_of(&self, session: SessionSlot, replace: &ReplaceOrder) -> Option<Account> {
        let slot = self.named(session, replace.order_id, replace.orig_cl_ord_id)?;
        Some(self.orders.order(slot).account)
    }

    fn has_controls(&self, session: SessionSlot) -> bool {
        self.risk.sessions.get(session.0 as usize).is_some_and(crate::risk::Party::has_controls)
    }
}

impl QuoteMachine for Book {
    fn quote(
        &mut self,
        stamp: Stamp,
        session: SessionSlot,
        quote: &Quote,
        out: &mut impl Outbox,
    ) -> StepResult {
        assert!(self.paused.is_none(), "a paused record is finished before another one enters");
        self.begin_call(stamp.index);
        self.dispatch(Request::Quote(stamp, session, quote), out)
    }

    fn cancel_quotes(
        &mut self,
        stamp: Stamp,
        session: SessionSlot,
        why: CancelReason,
        out: &mut impl Outbox,
    ) -> StepResult {
        assert!(self.paused.is_none(), "a paused record is finished before another one enters");
        if self.protected.count(session) == 0 {
            return StepResult::Done;
        }
        self.begin_call(stamp.index);
        let step = self.begin_mass_cancel(MassCancel::of_quotes(session, why));
        self.dispatch(Request::Resume(stamp, step), out)
    }

    fn protection(&self, account: Account) -> ProtectionReport {
        self.protections.report(account)
    }
}

impl VenueMachine for Book {
    const HAS_VENUE: bool = true;

    fn check_amendment(
        &self,
        amendment: &Amendment,
        additions: &mut Additions,
    ) -> Result<(), SteeringResult> {
        self.vet(amendment, additions)
    }

    fn amend(&mut self, stamp: Stamp, amendment: &Amendment, out: &mut impl Outbox) -> StepResult {
        assert!(self.paused.is_none(), "a paused record is finished before another one enters");
        self.begin_call(stamp.index);
        self.dispatch(Request::Amend(stamp, amendment), out)
    }

    fn move_symbol(
        &mut self,
        stamp: Stamp,
        row: &MoveRow,
        out: &mut impl Outbox,
    ) -> Result<StepResult, MoveRefusal> {
        self.begin_call(stamp.index);
        self.move_step(row).map(|step| self.dispatch(Request::Resume(stamp, step), out))
    }

    fn ended_later(&self) -> Option<u32> {
        self.scheduler.ended_later().filter(|_| !self.risk.is_recounting())
    }

    #[inline]
    fn changing_since(&self) -> Option<Nanos> {
        self.scheduler.changing_since()
    }

    fn set_quotas(&mut self, has_default: bool, set: impl Iterator<Item = (FirmId, QuotaEntry)>) {
        self.set_firm_quotas(has_default, set);
    }

    #[inline(always)]
    fn firm_of(&self, account: Account) -> FirmId {
        self.risk.firms.of(account)
    }

    fn nth_symbol(&self, nth: usize) -> Option<SymbolId> {
        self.books.get(nth).map(|book| book.rules.symbol)
    }

    fn product(&self, symbol: SymbolId) -> Option<Product> {
        Some(self.books[self.book_of(symbol)?.index()].rules.product())
    }

    fn symbol_state(&self, symbol: SymbolId) -> Option<SymbolState> {
        let place = self.book_of(symbol)?;
        let book = &self.books[place.index()];
        let is_blocked = self.risk.is_venue_killed || self.risk.is_venue_stopped || book.is_killed;
        let halt = self.recovery.of(place);
        Some(SymbolState {
            definition: book.rules.definition(),
            phase: self.intended_phase(place),
            is_blocked: is_blocked || self.has_halt_cause(place),
            has_recovery_halt: halt.is_on,
            is_venue_closed: self.is_closed(),
            quarantine: halt.quarantine,
            has_timed_call: book.guards.after_call().is_some() || halt.has_timed_call,
            expires: book.rules.contract.expires,
        })
    }

    fn instrument_status(&self, symbol: SymbolId) -> Option<InstrumentStatus> {
        Some(self.status_of(self.book_of(symbol)?))
    }

    fn limits_in_force(
        &self,
        session: SessionSlot,
        account: Account,
        symbol: SymbolId,
    ) -> Option<LimitsInForce> {
        Some(self.limits_of_sender(session, account, self.book_of(symbol)?))
    }

    fn made_for(&self) -> VenueLimits {
        self.made_for
    }

    #[inline]
    fn take_halted(&mut self) -> Option<SymbolId> {
        self.halted.take()
    }

    fn take_exec_id(&mut self) -> ExecId {
        self.counters.exec()
    }

    fn has_deferred(&self, symbol: SymbolId) -> bool {
        !self.activity.is_idle()
            && self.book_of(symbol).is_some_and(|it| self.deferred(it).next().is_some())
    }
}

impl FeedSource for Book {
    fn next_resting(&self, symbol: SymbolId, after: OrderId) -> Option<Event> {
        self.resting_after(self.book_of(symbol)?, after)
    }

    fn indicative(&self, symbol: SymbolId, counts_hidden: bool) -> Option<Indicative> {
        self.indicative_and_work(symbol, counts_hidden).0
    }

    fn indicative_and_work(
        &self,
        symbol: SymbolId,
        counts_hidden: bool,
    ) -> (Option<Indicative>, u32) {
        let Some(book) = self.book_of(symbol).filter(|it| !self.recovery.of(*it).is_on) else {
            return (None, 0);
        };
        self.turn_to(book);
        self.indicative_of(book, counts_hidden)
    }

    fn indicative_depends_on_accounts(&self, symbol: SymbolId) -> bool {
        self.book_of(symbol)
            .is_some_and(|it| (self.risk.is_armed || self.is_funded(it)) && self.has_auction(it))
    }
}
