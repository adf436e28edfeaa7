//! Mass cancels: OrderMassActionRequest, cancel-on-disconnect, kill switches.
//!
//! Inputs -> outputs: [`MassAction`] -> a Canceled for every order in scope, then one
//! MassActionReport; a session -> a Canceled for every order of it; a kill switch -> a Canceled for
//! every order in its scope, then one SteeringReport.
//! Invariants: orders of a session end in the order in which they were entered; a refused request
//! changes nothing but the count of reports.
//! Limits: pauses after [`LOOKED_AT_MAX`] orders, or when the outbox is full.
//! Not here: deciding to cancel on disconnect (the session layer), kill switch state (steering.rs).

use crate::book::{Book, Step, Task};
use crate::orders::{Order, Slot};
use crate::reports::{Counters, Emit, Steered};
use gavel_contract::Outbox;
use gavel_types::limits::BURST;
use gavel_types::{
    Account, CancelReason, FirmId, Kill, KillScope, MassAction, MassActionRejectReason,
    MassActionScope, MassActionType, SessionSlot, SteeringResult, SymbolId,
};

/// Maximum number of orders examined per step. A session may have many orders with few in scope,
/// and the other agents on the thread must get their turn.
const LOOKED_AT_MAX: usize = BURST;

/// The origin of a mass cancel.
#[derive(Clone, Copy, Debug)]
enum Asked {
    /// An OrderMassActionRequest, which gives the scope and gets a final report.
    Request(MassAction),
    /// The end of a session: all its orders are in scope, and there is no final report.
    Session,
    /// A kill switch, which covers the session slots up to and including `last`.
    Switch { kill: Kill, steered: Steered, last: u32 },
    /// An operator's command for a firm, which covers every session and has no final report.
    Firm(FirmId),
}

/// A mass cancel that is under way.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MassCancel {
    session: SessionSlot,
    /// The next order to examine; NIL after the session's last order.
    next: Slot,
    /// The number of orders cancelled so far.
    affected: u32,
    why: CancelReason,
    asked: Asked,
}

impl Book {
    /// Starts the mass cancel of an OrderMassActionRequest, or refuses the request.
    pub(crate) fn mass_action(
        &mut self,
        session: SessionSlot,
        asked: &MassAction,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        match asked.action {
            MassActionType::CancelOrders => {}
        }
        if asked.scope == MassActionScope::Security && self.book_of(asked.symbol).is_none() {
            let (why, report_id) = (MassActionRejectReason::UnknownSecurity, self.counters.mass());
            emit.mass_action(report_id, session, asked, 0, why);
            return Step::Done;
        }
        let whole = self.whole_session(session, CancelReason::MassAction);
        self.continue_with(Task::MassCancel(MassCancel { asked: Asked::Request(*asked), ..whole }))
    }

    /// Builds a mass cancel of all orders of a session.
    pub(crate) fn whole_session(&self, session: SessionSlot, why: CancelReason) -> MassCancel {
        let next = self.session_orders.first(session);
        MassCancel { session, next, affected: 0, why, asked: Asked::Session }
    }

    /// Builds a mass cancel of all orders for a firm's accounts.
    pub(crate) fn whole_firm(&self, firm: FirmId) -> MassCancel {
        MassCancel {
            asked: Asked::Firm(firm),
            ..self.whole_session(SessionSlot(0), CancelReason::Killed)
        }
    }

    /// Builds a mass cancel of all orders in the scope of a kill switch.
    pub(crate) fn killed(&self, kill: &Kill, steered: Steered) -> MassCancel {
        let (first, last) = match kill.scope {
            KillScope::Session => (kill.target, kill.target),
            KillScope::Venue | KillScope::Account | KillScope::Symbol => {
                (0, self.session_orders.sessions_max() - 1)
            }
        };
        let whole = self.whole_session(SessionSlot(first), CancelReason::Killed);
        MassCancel { asked: Asked::Switch { kill: *kill, steered, last }, ..whole }
    }

    /// Continues a mass cancel until it is done, the outbox is full, or the step limit is reached.
    pub(crate) fn mass_cancel(
        &mut self,
        mut mass: MassCancel,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let mut looked_at = 0;
        loop {
            if mass.next == Slot::NIL && self.next_session(&mut mass) {
                continue;
            }
            if mass.next == Slot::NIL && matches!(mass.asked, Asked::Session) {
                return Step::Done;
            }
            if looked_at == LOOKED_AT_MAX || !emit.has_room(1) {
                return self.pause(Task::MassCancel(mass));
            }
            if mass.next == Slot::NIL {
                answer(&mass, &mut self.counters, emit);
                self.count_cancelled(emit.stamp(), mass.affected);
                return Step::Done;
            }
            self.end_if_meant(&mut mass, emit);
            looked_at += 1;
        }
    }

    /// Advances a kill switch to the next session with live orders; false if there is none.
    fn next_session(&self, mass: &mut MassCancel) -> bool {
        let last = match mass.asked {
            Asked::Switch { last, .. } => last,
            Asked::Firm(_) => self.session_orders.sessions_max() - 1,
            Asked::Request(_) | Asked::Session => return false,
        };
        let mut later = mass.session.0 + 1..=last;
        let next = later.find(|&session| self.session_orders.count(SessionSlot(session)) > 0);
        mass.session = SessionSlot(next.unwrap_or(last));
        if let Some(session) = next {
            mass.next = self.session_orders.first(SessionSlot(session));
        }
        next.is_some()
    }

    fn end_if_meant(&mut self, mass: &mut MassCancel, emit: &mut Emit<'_, impl Outbox>) {
        let slot = mass.next;
        mass.next = self.session_orders.after(slot);
        let order = self.orders.order(slot);
        let symbol = self.books[order.book.index()].rules.symbol;
        let (is_meant, request) = match &mass.asked {
            Asked::Request(asked) => (is_in_scope(asked, symbol, order), asked.cl_ord_id),
            Asked::Session => (true, order.cl_ord_id),
            Asked::Firm(firm) => (self.risk.firms.of(order.account) == *firm, order.cl_ord_id),
            Asked::Switch { kill, .. } => (is_killed(kill, symbol, order), order.cl_ord_id),
        };
        if is_meant && self.books[order.book.index()].custody.admit_cancel() {
            self.cancel_resting(slot, mass.why, request, emit);
            mass.affected += 1;
        }
    }
}

/// Sends the final report, with the number of cancelled orders.
fn answer(mass: &MassCancel, counters: &mut Counters, emit: &mut Emit<'_, impl Outbox>) {
    match &mass.asked {
        Asked::Request(asked) => {
            let (why, report_id) = (MassActionRejectReason::None, counters.mass());
            emit.mass_action(report_id, mass.session, asked, mass.affected, why);
        }
        Asked::Switch { steered, .. } => {
            emit.steered(*steered, SteeringResult::Done, mass.affected.into());
        }
        Asked::Session | Asked::Firm(_) => {}
    }
}

/// True if the order is in the request's scope.
fn is_in_scope(asked: &MassAction, symbol: SymbolId, order: &Order) -> bool {
    let symbol = match asked.scope {
        MassActionScope::AllOrders => true,
        MassActionScope::Security => asked.symbol == symbol,
    };
    let side = asked.side == 0 || asked.side == order.side.code();
    let account = asked.account == Account(0) || asked.account == order.account;
    symbol && side && account
}

/// True if the order is in the kill switch's scope.
fn is_killed(kill: &Kill, symbol: SymbolId, order: &Order) -> bool {
    match kill.scope {
        KillScope::Venue => true,
        KillScope::Account => order.account == Account(kill.target),
        KillScope::Session => order.session == SessionSlot(kill.target),
        KillScope::Symbol => symbol == SymbolId(kill.target),
    }
}
