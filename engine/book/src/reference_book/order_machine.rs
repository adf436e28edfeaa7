//! What the session layer asks of the naive book, beside applying records.

use super::ReferenceBook;
use super::mass_cancel::MassCancel;
use super::order::Order;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use gavel_contract::{
    Additions, Amendment, BadState, FeedSource, Indicative, Ledger, MoveRefusal, MoveRow,
    OrderMachine, Outbox, Quote, QuoteMachine, SessionOrders, StateSink, StepResult, SymbolState,
    VenueMachine,
};
use gavel_types::{
    Account, CancelReason, ClOrdId, Event, ExecId, FirmId, InstrumentStatus, LimitsInForce, Nanos,
    OpenOrder, OrderId, OrderSelection, Participant, Product, ProtectionReport, QuotaEntry, Regime,
    ReplaceOrder, SessionSlot, Stamp, SteeringResult, SymbolId, TimeInForce, TrdMatchId,
    VenueLimits,
};

impl OrderMachine for ReferenceBook {
    fn live_orders(&self, session: SessionSlot) -> u32 {
        self.live.iter().filter(|order| order.session == session).count() as u32
    }

    fn cancel_session(
        &mut self,
        stamp: Stamp,
        session: SessionSlot,
        why: CancelReason,
        out: &mut impl Outbox,
    ) -> StepResult {
        assert!(self.pending.is_empty(), "a paused record is finished before another one enters");
        // This call is part of a record that has already advanced the time.
        self.stamp = stamp;
        self.begin_call();
        self.begin_mass_cancel(MassCancel { session: Some(session), ..MassCancel::of_all(why) });
        self.deliver(out)
    }

    fn ledger(&self) -> Option<&dyn Ledger> {
        Some(self)
    }

    fn ledger_mut(&mut self) -> Option<&mut dyn Ledger> {
        Some(self)
    }

    fn last_trade(&self) -> TrdMatchId {
        TrdMatchId(self.matches)
    }

    fn govern(&mut self, regime: &Regime) -> Result<(), BadState> {
        let limits = if regime.has_limits() { regime.limits } else { self.plan.limits() };
        let can_sum = self.symbols.values().all(|known| known.terms.are_correct(limits.orders_max));
        if !limits.fit_in(&self.made_for) || !can_sum {
            return Err(BadState::new("the limits do not go with the book"));
        }
        self.resize(&limits);
        self.take_rules(regime.rules);
        self.grant(4);
        Ok(())
    }

    fn forget_session(&mut self, session: SessionSlot) {
        self.sessions.remove(&session);
        self.askers().filter(|to| **to == session).for_each(|to| *to = SessionSlot::NONE);
    }
}

impl SessionOrders for ReferenceBook {
    fn begin_session(&mut self, session: SessionSlot) {
        self.past.remove(&session);
        self.askers().filter(|to| **to == session).for_each(|to| *to = SessionSlot::NONE);
    }

    fn note_refused_id(&mut self, session: SessionSlot, name: ClOrdId) {
        self.release_id(session, name, None);
    }

    fn show_past(&self, out: &mut impl StateSink) {
        self.show_ended(out);
        self.show_protections(out);
    }

    fn day_orders(&self, before: Nanos) -> Vec<(SymbolId, u64)> {
        // The fast book stores entry times in units of 2^30 ns, so compare at that resolution.
        let seconds = |time: Nanos| time.0 >> 30;
        let is_meant = |o: &&Order| {
            o.time_in_force == TimeInForce::Day && seconds(o.entered_at) < seconds(before)
        };
        let mut counts = BTreeMap::new();
        for order in self.live.iter().filter(is_meant) {
            *counts.entry(order.symbol).or_default() += 1;
        }
        counts.into_iter().collect()
    }

    fn owes_answer(&self, session: SessionSlot) -> bool {
        let mut changes = self.work.backlogs.values().flat_map(|backlog| {
            backlog.waiting.iter().chain(backlog.leaving.as_ref().map(|it| &it.change))
        });
        self.work.cancels.iter().any(|mass| mass.answer_to == session)
            || changes.any(|it| it.answer_to == session)
    }

    fn all_live_orders(&self) -> u32 {
        self.live.len() as u32
    }

    fn set_participant(
        &mut self,
        session: SessionSlot,
        participant: Participant,
        may_have_foreign_orders: bool,
    ) {
        self.participants.insert(session, participant);
        self.may_have_foreign_orders.insert(session, may_have_foreign_orders);
    }

    fn used_order_slots(&self) -> u32 {
        let ended = (0..).zip(&self.generations).filter(|(_, it)| **it > self.skipped + 1);
        let live = self.live.iter().map(|order| order.id.0 as u32);
        live.chain(ended.map(|(slot, _)| slot)).max().map_or(0, |slot| slot + 1)
    }

    fn first_open_order(
        &self,
        of: Participant,
        asked: &OrderSelection,
        slots: core::ops::Range<u32>,
    ) -> Option<(SessionSlot, OpenOrder)> {
        let order = self
            .live
            .iter()
            .filter(|o| slots.contains(&(o.id.0 as u32)) && self.belongs_to(of, o))
            .filter(|o| [OrderId(0), o.id].contains(&asked.order_id))
            .filter(|o| asked.cl_ord_id.0 == 0 || asked.cl_ord_id == o.cl_ord_id)
            .filter(|o| !asked.has_symbol || asked.symbol == o.symbol)
            .filter(|o| [Account(0), o.account].contains(&asked.account))
            .filter(|o| [0, o.side.code()].contains(&asked.side))
            .min_by_key(|o| o.id.0 as u32)?;
        Some((order.session, order.listed(self.symbol_state(order.symbol)?.definition.qty_scale)))
    }

    fn account_of(&self, session: SessionSlot, replace: &ReplaceOrder) -> Option<Account> {
        self.named(session, replace.order_id, replace.orig_cl_ord_id)
            .map(|at| self.live[at].account)
    }

    fn has_controls(&self, session: SessionSlot) -> bool {
        self.sessions
            .get(&session)
            .is_some_and(|it| it.killed || it.stopped || it.limits != Default::default())
    }
}

impl VenueMachine for ReferenceBook {
    const HAS_VENUE: bool = true;

    fn check_amendment(
        &self,
        amendment: &Amendment,
        additions: &mut Additions,
    ) -> Result<(), SteeringResult> {
        self.vet(amendment, additions)
    }

    fn amend(&mut self, stamp: Stamp, amendment: &Amendment, out: &mut impl Outbox) -> StepResult {
        self.stamp = stamp;
        self.begin_call();
        self.apply_amendment(amendment);
        self.deliver(out)
    }

    fn move_symbol(
        &mut self,
        stamp: Stamp,
        row: &MoveRow,
        out: &mut impl Outbox,
    ) -> Result<StepResult, MoveRefusal> {
        self.stamp = stamp;
        self.begin_call();
        self.move_step(row).map(|()| self.deliver(out))
    }

    /// Only a node's admin API asks this, and no node runs the naive book.
    fn ended_later(&self) -> Option<u32> {
        Some(0)
    }

    /// No report depends on this, so the naive book does not keep the time.
    fn changing_since(&self) -> Option<Nanos> {
        None
    }

    fn set_quotas(&mut self, has_default: bool, set: impl Iterator<Item = (FirmId, QuotaEntry)>) {
        self.quotas.has_default = has_default;
        self.quotas.set = set.collect();
    }

    fn firm_of(&self, account: Account) -> FirmId {
        self.firm(account)
    }

    fn nth_symbol(&self, nth: usize) -> Option<SymbolId> {
        self.defined.get(nth).copied()
    }

    fn product(&self, symbol: SymbolId) -> Option<Product> {
        self.symbols.get(&symbol).map(|it| it.terms.product)
    }

    fn symbol_state(&self, symbol: SymbolId) -> Option<SymbolState> {
        let known = self.symbols.get(&symbol)?;
        let put_off = self.put_off(symbol);
        Some(SymbolState {
            expires: known.terms.product.contract.expires,
            definition: known.terms.definition(symbol),
            phase: put_off.map_or(self.coming_phase(symbol), |it| it.phase),
            is_blocked: self.killed || self.stopped || known.killed || self.has_halt_cause(symbol),
            has_recovery_halt: put_off.is_some(),
            is_venue_closed: self.recovery.is_closed,
            quarantine: self.quarantine(symbol),
            has_timed_call: put_off.map_or(known.guards.call_ends.0 != 0, |it| it.is_timed),
        })
    }

    fn instrument_status(&self, symbol: SymbolId) -> Option<InstrumentStatus> {
        Some(self.status_of(symbol, self.symbol_state(symbol)?.phase))
    }

    fn limits_in_force(
        &self,
        session: SessionSlot,
        account: Account,
        symbol: SymbolId,
    ) -> Option<LimitsInForce> {
        self.symbols.contains_key(&symbol).then(|| self.limits_of_sender(session, account, symbol))
    }

    fn made_for(&self) -> VenueLimits {
        self.made_for
    }

    fn take_halted(&mut self) -> Option<SymbolId> {
        self.halted.take()
    }

    fn take_exec_id(&mut self) -> ExecId {
        self.exec_id()
    }

    fn has_deferred(&self, symbol: SymbolId) -> bool {
        self.live.iter().any(|order| order.symbol == symbol && order.deferral.is_some())
    }
}

impl FeedSource for ReferenceBook {
    fn next_resting(&self, symbol: SymbolId, after: OrderId) -> Option<Event> {
        let mut rest = self.displayed(symbol).skip_while(|it| after.0 != 0 && it.order_id != after);
        rest.nth(usize::from(after.0 != 0))
    }

    fn indicative(&self, symbol: SymbolId, counts_hidden: bool) -> Option<Indicative> {
        self.symbols.get(&symbol).filter(|_| self.put_off(symbol).is_none())?;
        self.indicate(symbol, counts_hidden)
    }

    fn indicative_depends_on_accounts(&self, symbol: SymbolId) -> bool {
        self.symbols.contains_key(&symbol) && self.uncross_price(symbol).is_some()
    }
}

impl QuoteMachine for ReferenceBook {
    fn quote(
        &mut self,
        stamp: Stamp,
        session: SessionSlot,
        quote: &Quote,
        out: &mut impl Outbox,
    ) -> StepResult {
        assert!(self.pending.is_empty(), "a paused call is finished before another one enters");
        self.stamp = stamp;
        self.begin_call();
        self.enter_quote(session, quote);
        self.deliver(out)
    }

    fn cancel_quotes(
        &mut self,
        stamp: Stamp,
        session: SessionSlot,
        why: CancelReason,
        out: &mut impl Outbox,
    ) -> StepResult {
        assert!(self.pending.is_empty(), "a paused call is finished before another one enters");
        self.stamp = stamp;
        self.begin_call();
        self.end_quotes(Some(session).filter(|it| *it != SessionSlot::NONE), why);
        self.deliver(out)
    }

    fn protection(&self, account: Account) -> ProtectionReport {
        self.protection_of(account)
    }
}
