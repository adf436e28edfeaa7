//! Limits, stops and kill switches of a session that is named by its id.
//!
//! Inputs -> outputs: a SessionControl step -> the same command for the session's slot.
//! Invariants: a session that does not exist yet gets a placeholder slot, so its first order is
//! checked. The placeholder is freed once it has no limit, stop or kill switch left.

use super::change_validation::ChangeRefusal;
use crate::Sessioned;
use gavel_contract::{Additions, Amendment, OrderMachine, Outbox, StepResult};
use gavel_types::{
    ConnId, KeyRole, NegotiateSession, OperatorAction, RiskLimits, SessionControl, SessionSlot,
    SessionUuid, Stamp, SteeringResult, VenueCommand,
};

impl<M: OrderMachine> Sessioned<M> {
    pub(super) fn check_session_control(&self, step: &VenueCommand) -> Result<(), ChangeRefusal> {
        let control =
            step.read::<SessionControl>().filter(|it| it.session != SessionUuid::default());
        let control = control.ok_or(ChangeRefusal::Invalid { step: step.step, id: step.id })?;
        let refused = |why| ChangeRefusal::Refused { step: step.step, id: step.id, why };
        let slot = self.slot(&control.session);
        if slot.is_none() && restricts(&control) && !self.has_sure_room() {
            return Err(refused(SteeringResult::NoRoom));
        }
        // For a session that has no slot yet, only the command's values are checked.
        let amendment = Amendment::Control(control.command(slot.unwrap_or(SessionSlot(0))));
        self.machine.check_amendment(&amendment, &mut Additions::default()).map_err(refused)
    }

    pub(super) fn control_session(
        &mut self,
        stamp: Stamp,
        control: &SessionControl,
        out: &mut impl Outbox,
    ) -> StepResult {
        let uuid = control.session;
        let conn = ConnId::NONE;
        let role = KeyRole::Read;
        let ask = NegotiateSession {
            uuid,
            conn,
            timestamp: stamp.time,
            key_id: 0,
            role,
            reserved: [0; 7],
        };
        let is_new =
            self.slot(&uuid).is_none() && restricts(control) && self.finds_room(stamp.time, &ask);
        if is_new {
            // Creating the session makes a report, on which the report store drops the reports of
            // the slot's previous session.
            self.create(stamp, &ask, out);
        }
        let Some(slot) = self.slot(&uuid) else { return StepResult::Done };
        if is_new {
            self.make_dormant(slot);
        }
        let progress = self.amend(stamp, &Amendment::Control(control.command(slot)), out);
        if progress == StepResult::Done
            && self.sessions[slot.0 as usize].is_dormant
            && !self.is_held(slot)
        {
            self.forget(slot);
        }
        progress
    }
}

/// True if the command sets a limit, a stop of order entry or a kill switch.
fn restricts(control: &SessionControl) -> bool {
    match control.action {
        OperatorAction::Stop | OperatorAction::Kill => true,
        OperatorAction::SetLimits => control.limits != RiskLimits::default(),
        OperatorAction::Start | OperatorAction::Release | OperatorAction::MassCancel => false,
    }
}
