//! The answers of machines that have no instruments and no firms, or not even orders.

use crate::{
    Additions, Amendment, BadState, FeedSource, Indicative, Ledger, Machine, MoveRefusal, MoveRow,
    OrderMachine, Outbox, Quote, QuoteMachine, SessionOrders, StateSink, StepResult, SymbolState,
    VenueMachine,
};
use alloc::vec::Vec;
use core::ops::Range;
use gavel_types::{
    Account, CancelReason, ClOrdId, Event, ExecId, FirmId, InstrumentStatus, LimitsInForce, Nanos,
    OpenOrder, OrderId, OrderSelection, Participant, Product, ProtectionReport, QuotaEntry, Regime,
    ReplaceOrder, SessionSlot, Stamp, SteeringResult, SymbolId, TrdMatchId, VenueLimits,
};

/// Marks a machine without instruments and firms, such as the directory or a fake in a test.
pub trait WithoutVenue: Machine {}

impl<M: WithoutVenue> SessionOrders for M {
    fn begin_session(&mut self, _: SessionSlot) {}

    fn note_refused_id(&mut self, _: SessionSlot, _: ClOrdId) {}

    fn show_past(&self, _: &mut impl StateSink) {}

    fn day_orders(&self, _: Nanos) -> Vec<(SymbolId, u64)> {
        Vec::new()
    }

    fn owes_answer(&self, _: SessionSlot) -> bool {
        false
    }

    fn all_live_orders(&self) -> u32 {
        0
    }

    fn set_participant(&mut self, _: SessionSlot, _: Participant, _: bool) {}

    fn used_order_slots(&self) -> u32 {
        0
    }

    fn first_open_order(
        &self,
        _: Participant,
        _: &OrderSelection,
        _: Range<u32>,
    ) -> Option<(SessionSlot, OpenOrder)> {
        None
    }

    fn account_of(&self, _: SessionSlot, _: &ReplaceOrder) -> Option<Account> {
        None
    }

    fn has_controls(&self, _: SessionSlot) -> bool {
        false
    }
}

impl<M: WithoutVenue> QuoteMachine for M {
    fn quote(&mut self, _: Stamp, _: SessionSlot, _: &Quote, _: &mut impl Outbox) -> StepResult {
        StepResult::Done
    }

    fn cancel_quotes(
        &mut self,
        _: Stamp,
        _: SessionSlot,
        _: CancelReason,
        _: &mut impl Outbox,
    ) -> StepResult {
        StepResult::Done
    }

    fn protection(&self, account: Account) -> ProtectionReport {
        ProtectionReport::unprotected(account)
    }
}

impl<M: WithoutVenue> VenueMachine for M {
    const HAS_VENUE: bool = false;

    fn check_amendment(&self, _: &Amendment, _: &mut Additions) -> Result<(), SteeringResult> {
        Ok(())
    }

    fn amend(&mut self, _: Stamp, _: &Amendment, _: &mut impl Outbox) -> StepResult {
        StepResult::Done
    }

    fn move_symbol(
        &mut self,
        _: Stamp,
        _: &MoveRow,
        _: &mut impl Outbox,
    ) -> Result<StepResult, MoveRefusal> {
        Err(MoveRefusal::Unsupported)
    }

    fn ended_later(&self) -> Option<u32> {
        Some(0)
    }

    fn changing_since(&self) -> Option<Nanos> {
        None
    }

    fn set_quotas(&mut self, _: bool, _: impl Iterator<Item = (FirmId, QuotaEntry)>) {}

    fn firm_of(&self, _: Account) -> FirmId {
        FirmId::NONE
    }

    fn nth_symbol(&self, _: usize) -> Option<SymbolId> {
        None
    }

    fn product(&self, _: SymbolId) -> Option<Product> {
        None
    }

    fn symbol_state(&self, _: SymbolId) -> Option<SymbolState> {
        None
    }

    fn instrument_status(&self, _: SymbolId) -> Option<InstrumentStatus> {
        None
    }

    fn limits_in_force(&self, _: SessionSlot, _: Account, _: SymbolId) -> Option<LimitsInForce> {
        None
    }

    fn made_for(&self) -> VenueLimits {
        VenueLimits::default()
    }

    fn take_halted(&mut self) -> Option<SymbolId> {
        None
    }

    fn take_exec_id(&mut self) -> ExecId {
        ExecId(0)
    }

    fn has_deferred(&self, _: SymbolId) -> bool {
        false
    }
}

impl<M: WithoutVenue> FeedSource for M {
    fn next_resting(&self, _: SymbolId, _: OrderId) -> Option<Event> {
        None
    }

    fn indicative(&self, _: SymbolId, _: bool) -> Option<Indicative> {
        None
    }

    fn indicative_depends_on_accounts(&self, _: SymbolId) -> bool {
        false
    }
}

/// Marks a machine that takes no orders, such as the directory. It runs in the same pipeline, where
/// its sessions stay empty.
pub trait WithoutOrders: WithoutVenue {}

impl<M: WithoutOrders> OrderMachine for M {
    fn ledger(&self) -> Option<&dyn Ledger> {
        None
    }

    fn ledger_mut(&mut self) -> Option<&mut dyn Ledger> {
        None
    }

    fn last_trade(&self) -> TrdMatchId {
        TrdMatchId(0)
    }

    fn live_orders(&self, _: SessionSlot) -> u32 {
        0
    }

    fn cancel_session(
        &mut self,
        _: Stamp,
        _: SessionSlot,
        _: CancelReason,
        _: &mut impl Outbox,
    ) -> StepResult {
        StepResult::Done
    }

    fn govern(&mut self, _: &Regime) -> Result<(), BadState> {
        Ok(())
    }

    fn forget_session(&mut self, _: SessionSlot) {}
}
