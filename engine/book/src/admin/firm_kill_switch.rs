//! KillSwitchRequest: a firm stops its own orders. The switch is apart from the one that the venue
//! has for the firm, so neither releases the other.

use crate::book::{Book, Step};
use crate::reports::Emit;
use crate::risk::firms::is_firm;
use gavel_contract::Outbox;
use gavel_types::{FirmId, KillSwitch, MassActionRejectReason, OrderSelection, SessionSlot};

impl Book {
    /// True if the firm has turned its own kill switch on.
    #[must_use]
    pub fn has_own_kill_switch(&self, firm: FirmId) -> bool {
        self.risk.firms.firm(firm).has_own_kill_switch
    }

    pub(crate) fn turn_kill_switch(
        &mut self,
        session: SessionSlot,
        asked: &KillSwitch,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let firm = FirmId(self.participants[session.0 as usize].firm as u32);
        let all = OrderSelection { request_id: asked.request_id, ..OrderSelection::default() };
        if is_firm(firm) && asked.is_on {
            self.track_firm(firm);
            self.risk.firms.firm_mut(firm).has_own_kill_switch = true;
            self.recount();
            return self.mass_action(session, &all.mass_action(), Some(&all), emit);
        }
        if self.has_own_kill_switch(firm) {
            self.risk.firms.firm_mut(firm).has_own_kill_switch = false;
        }
        let outcome = if is_firm(firm) { Ok(0) } else { Err(MassActionRejectReason::None) };
        emit.mass_action(self.counters.mass(), session, &all.mass_action(), outcome);
        Step::Done
    }
}
