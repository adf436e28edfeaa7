//! Expires orders at their ExpireTime.
//!
//! Inputs -> outputs: the time of a record -> a Canceled (Expired) for each order that is due.
//! Invariants: each record expires the due orders before it does anything else.
//! Limits: pauses when the outbox has no room.
//! Not here: the end of day orders (phases.rs).

use crate::book::Book;
use crate::reports::Emit;
use gavel_contract::{Outbox, StepResult};
use gavel_types::CancelReason;

impl Book {
    /// Cancels the orders whose ExpireTime has passed.
    pub(crate) fn expire(&mut self, emit: &mut Emit<'_, impl Outbox>) -> StepResult {
        while let Some(slot) = self.timers.first_due(self.now) {
            if !emit.has_room(1) {
                return StepResult::Paused;
            }
            let own_name = self.orders.order(slot).cl_ord_id;
            self.cancel_resting(slot, CancelReason::Expired, own_name, emit);
        }
        StepResult::Done
    }
}
