//! Answers LimitsRequest with the risk limits and fee rates of one of the firm's accounts.

use crate::{Session, Sessioned};
use gavel_contract::{OrderMachine, Outbox, StepResult};
use gavel_types::{Account, BusinessRejectReason, FirmId, LimitsInForce, LimitsQuery, LogRecord};
use gavel_wire::client::refusal;

impl<M: OrderMachine> Sessioned<M> {
    #[cold]
    #[inline(never)]
    pub(crate) fn tell_limits(
        &mut self,
        record: &LogRecord,
        asked: &LimitsQuery,
        out: &mut impl Outbox,
    ) -> StepResult {
        if !self.take_seq(record, out) {
            return StepResult::Done;
        }
        let slot = record.command.session;
        let session @ Session { uuid, key_id, role, firm, .. } = self.sessions[slot.0 as usize];
        let is_default = asked.account == Account(0) && firm != FirmId::NONE;
        let account = if is_default { session.default_account } else { asked.account };
        let may_see = self.machine.firm_of(account) == firm || self.acts_for_all_firms(&session);
        if !may_see || self.role_of(&uuid, key_id, role).is_none() {
            return self.refuse_account(record, out);
        }
        match self.machine.limits_in_force(slot, account, asked.symbol) {
            Some(limits) => {
                let limits = LimitsInForce { request_id: asked.request_id, ..limits };
                limits.parts(record.stamp, slot).for_each(|part| self.push(part, out));
            }
            None => {
                let why = refusal(&record.command, BusinessRejectReason::UnknownSymbol);
                self.refuse(record, &why, out);
            }
        }
        StepResult::Done
    }
}
