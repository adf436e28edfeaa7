//! Decides who may change an account's protection and a firm's own kill switch.

use crate::Sessioned;
use crate::apply::Right;
use gavel_contract::{OrderMachine, Outbox, StepResult};
use gavel_types::{Command, FirmId, KillSwitch, LogRecord, ProtectionAction, ProtectionRequest};

impl<M: OrderMachine> Sessioned<M> {
    #[cold]
    #[inline(never)]
    pub(crate) fn protection(
        &mut self,
        record: &LogRecord,
        asked: &ProtectionRequest,
        out: &mut impl Outbox,
    ) -> StepResult {
        if !self.take_seq(record, out) {
            return StepResult::Done;
        }
        let Command { session: slot, client_seq, received, .. } = record.command;
        let session = &self.sessions[slot.0 as usize];
        let is_allowed = match asked.action {
            ProtectionAction::Status => {
                self.role_of(&session.uuid, session.key_id, session.role).is_some()
            }
            _ => session.may(Right::Trade) && !self.is_cancel_only(&session.uuid),
        };
        if !is_allowed {
            self.refuse_role(record, Right::Trade, out);
            return StepResult::Done;
        }
        let Some(account) = self.account_for(session, asked.account) else {
            return self.refuse_account(record, out);
        };
        let named = Command::protection(slot, client_seq, &ProtectionRequest { account, ..*asked });
        self.pass_on(&LogRecord { command: Command { received, ..named }, ..*record }, out)
    }

    /// Any session that may cancel the firm's orders may turn its switch on.
    #[cold]
    #[inline(never)]
    pub(crate) fn kill_switch(
        &mut self,
        record: &LogRecord,
        asked: &KillSwitch,
        out: &mut impl Outbox,
    ) -> StepResult {
        if !self.take_seq(record, out) {
            return StepResult::Done;
        }
        let session = &self.sessions[record.command.session.0 as usize];
        let may_turn = asked.is_on || !self.is_cancel_only(&session.uuid);
        if session.firm == FirmId::NONE || !session.may(Right::Trade) || !may_turn {
            self.refuse_role(record, Right::Trade, out);
            return StepResult::Done;
        }
        self.pass_on(record, out)
    }
}
