//! What the session layer needs of a machine beyond [`Machine`]: its sessions' orders and symbols.

use crate::{BadState, Machine, MoveRefusal, MoveRow, Outbox, StateSink, StepResult};
use alloc::vec::Vec;
use gavel_types::{CancelReason, Nanos, Regime, SessionSlot, Stamp, SymbolId};

/// A machine that keeps the orders of client sessions.
pub trait OrderMachine: Machine {
    /// A new session takes this slot: forget the previous session's state. The slot has no live
    /// order.
    fn begin_session(&mut self, session: SessionSlot) {
        let _ = session;
    }

    /// Writes the history that the machine keeps to answer queries about finished orders. It is
    /// part of the digest of the whole state. Writes nothing if there is no such history.
    fn show_past(&self, out: &mut impl StateSink) {
        let _ = out;
    }

    /// Counts the live Day orders entered before `before` (to about a second), per symbol,
    /// ascending. Allocates, and takes time proportional to the live orders: for startup, not for a
    /// hot thread.
    fn day_orders(&self, before: Nanos) -> Vec<(SymbolId, u64)> {
        let _ = before;
        Vec::new()
    }

    /// The number of live orders of a session.
    fn live_orders(&self, session: SessionSlot) -> u32;

    /// Cancels every live order of a session, in the order in which they were entered; each is
    /// reported Canceled for `why`. Pauses and resumes as [`Machine::apply`] does, but may be
    /// called with any number of free slots.
    fn cancel_session(
        &mut self,
        stamp: Stamp,
        session: SessionSlot,
        why: CancelReason,
        out: &mut impl Outbox,
    ) -> StepResult;

    /// Applies one step of a symbol's move between clusters. The session layer has checked the
    /// order of the steps. Pauses and resumes as [`Machine::apply`] does.
    ///
    /// # Errors
    /// [`MoveRefusal`]: nothing has changed.
    fn move_symbol(
        &mut self,
        stamp: Stamp,
        row: &MoveRow,
        out: &mut impl Outbox,
    ) -> Result<StepResult, MoveRefusal> {
        let _ = (stamp, row, out);
        Err(MoveRefusal::Unsupported)
    }

    /// Sets the limits and matching rules for the following records. A new machine has the limits
    /// of its Plan and the newest rules. If `regime` has no limits, the current ones stay.
    ///
    /// # Errors
    /// [`BadState`] if the limits exceed what the machine allocated, or conflict with its state.
    /// Nothing has changed then.
    fn govern(&mut self, regime: &Regime) -> Result<(), BadState>;

    /// Drops the settings (risk limits, kill switch) of a session that has ended, so that they do
    /// not apply to the next session in its slot. The session has no live orders.
    fn forget_session(&mut self, session: SessionSlot);
}

/// Marks a machine that takes no orders, such as the directory. It runs in the same pipeline, where
/// its sessions stay empty.
pub trait WithoutOrders: Machine {}

impl<M: WithoutOrders> OrderMachine for M {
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
