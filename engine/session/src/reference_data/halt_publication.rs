//! Makes *blocks* public: stops, kill switches, recovery halts and moves that refuse all orders
//! in a symbol.
//!
//! Inputs -> outputs: a switch that is about to change -> notices, and an event for the feed.
//! Invariants: from version 5 of the rules on, notices and the feed show a blocked symbol as
//! halted, unless it is closed. The switches of firms, accounts and sessions stay private.
//! Limits: a switch of the venue costs a pass over all symbols, as a calendar's transition does.

use crate::symbol_move::MoveState;
use crate::{Sessioned, feed};
use gavel_contract::{OrderMachine, Outbox, SymbolState};
use gavel_types::{Feature, KillScope, OperatorAction, OperatorCommand, SymbolId, TradingPhase};

/// A pass over all symbols, which tells subscribers of those that a block may have changed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pass {
    /// The next symbol's position among all symbols.
    next: usize,
    only_blocked: bool,
}

/// The phase that clients are shown for a symbol.
pub(crate) fn shown_phase(phase: TradingPhase, is_blocked: bool) -> TradingPhase {
    if is_blocked && phase != TradingPhase::Closed { TradingPhase::Halt } else { phase }
}

impl<M: OrderMachine> Sessioned<M> {
    pub(crate) fn shows_block(&self, state: &SymbolState) -> bool {
        let is_moving = self.move_state(state.definition.symbol).0 != MoveState::Open;
        self.has(Feature::CompleteMarketData) && (state.is_blocked || is_moving)
    }

    /// Notes an operator's command that the machine is about to apply.
    #[cold]
    pub(crate) fn note_control(&mut self, command: &OperatorCommand, out: &mut impl Outbox) {
        if !matches!(command.action, OperatorAction::MassCancel | OperatorAction::SetLimits) {
            self.note_switch((command.scope, command.target), out);
        }
    }

    /// Notes a stop of order entry or a kill switch that the machine is about to set or lift.
    pub(crate) fn note_switch(&mut self, (scope, target): (KillScope, u32), out: &mut impl Outbox) {
        match scope {
            _ if !self.has(Feature::CompleteMarketData) => {}
            KillScope::Venue => {
                self.notices.pass = Some(Pass { next: 0, only_blocked: false });
                feed::tell_of_all(out);
            }
            KillScope::Symbol => {
                self.notices.changed = Some(SymbolId(target));
                feed::tell(out, SymbolId(target));
            }
            KillScope::Account | KillScope::Session => {}
        }
    }

    /// Publishes the blocks that are in force when a venue gets version 5 of the rules.
    pub(crate) fn show_older_blocks(&mut self, out: &mut impl Outbox) {
        self.notify_of_blocks();
        feed::tell_of_all(out);
    }

    /// Tells subscribers of every symbol that is blocked.
    pub(crate) fn notify_of_blocks(&mut self) {
        self.notices.pass = Some(Pass { next: 0, only_blocked: true });
    }

    /// The next symbol of a pass, which then goes on; `None` at its end.
    #[cold]
    pub(super) fn next_of_pass(&mut self, mut pass: Pass) -> Option<SymbolId> {
        loop {
            let state = self.machine.symbol_state(self.machine.nth_symbol(pass.next)?)?;
            pass.next += 1;
            let may_differ = shown_phase(state.phase, true) != state.phase;
            if may_differ && (!pass.only_blocked || self.shows_block(&state)) {
                self.notices.pass = Some(pass);
                return Some(state.definition.symbol);
            }
        }
    }
}
