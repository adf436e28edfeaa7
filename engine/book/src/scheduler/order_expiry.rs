//! Expires orders at their ExpireTime.
//!
//! Inputs -> outputs: the time of a record -> a Canceled (Expired) for each order that is due.
//! Invariants: an order that is due does not trade. What a record's budget leaves, later timer
//! records expire, and each symbol before it trades again (backlog.rs).
//! Not here: the end of day orders (auction/phase_change.rs).

use crate::book::Book;
use crate::reports::Emit;
use crate::scheduler::work_budget::ACTIONS_PER_PAUSE;
use crate::tables::orders::Slot;
use gavel_contract::Outbox;
use gavel_types::CancelReason;

impl Book {
    /// Cancels the orders whose ExpireTime has passed, while the budget lasts. Returns false if it
    /// must pause first.
    pub(crate) fn expire(&mut self, emit: &mut Emit<'_, impl Outbox>) -> bool {
        let mut actions = 0;
        while let Some(slot) = self.timers.first_due(self.now).filter(|_| self.has_budget()) {
            let book = self.orders.order(slot).book;
            self.turn_to(book);
            // The trades of an uncross were decided when the call ended, so they come first.
            let is_uncrossing = self.backlog(book).leaving.is_uncrossing();
            actions += usize::from(is_uncrossing);
            let slots = if is_uncrossing { self.trade_slots() } else { 1 };
            if actions > ACTIONS_PER_PAUSE || !emit.has_room(slots) {
                return false;
            }
            match is_uncrossing {
                true => _ = self.leave(book, emit),
                false => self.expire_order(slot, emit),
            }
        }
        true
    }

    /// Cancels an order whose time in force has ended.
    pub(crate) fn expire_order(&mut self, slot: Slot, emit: &mut Emit<'_, impl Outbox>) {
        let own_name = self.orders.order(slot).cl_ord_id;
        self.cancel_resting(slot, CancelReason::Expired, own_name, emit);
    }
}
