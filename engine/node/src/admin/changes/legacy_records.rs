//! How the admin API logs changes under matching rules up to version 3, which have no reference
//! data. A stop of order entry or a limit is one Operator record. A change of a symbol is a record
//! of an operator's session, so that every build replays it.
//!
//! Invariants: the session has no connection, and its UUID is random, so no client has opened it.
//! It is used again only while it is not about to expire or be evicted, because its slot could then
//! pass to a client before the command is logged.

use crate::admin::service::Service;
use crate::observe::executor_queries::Query;
use crate::observe::table_rows::Selection;
use crate::poll_with_deadline::{CHANGE_TIMEOUT, wait};
use crate::venue::commit_change::not_committed;
use gavel_api::model::Consistency;
use gavel_api::{Problem, lock};
use gavel_book::Receipt;
use gavel_contract::Clock;
use gavel_session::AWAITED_NS;
use gavel_types::{
    Command, ConnId, DefineSymbol, KeyRole, KillScope, Nanos, NegotiateSession, OperatorAction,
    OperatorCommand, RiskLimits, SeqNo, SessionSlot, SessionUuid, SetBands, SetPhase,
    SteeringResult,
};
use std::hash::{BuildHasher, RandomState};

/// With fewer free slots than this in the table of sessions, the operator's session may be evicted
/// once it is older than [`AWAITED_NS`].
const FREE_SLOTS_MIN: usize = 8;
/// The time allowed for a command to reach the log. The session is reused only if it lasts so long.
const MARGIN_NS: u64 = 2_000_000_000;

/// A change of a symbol, as an operator's session sends it.
#[derive(Clone, Copy)]
pub(super) enum SymbolCommand {
    Define(DefineSymbol),
    Phase(SetPhase),
    Bands(SetBands),
}

impl Service {
    /// Refuses unless this node is the primary, and every member's build reads Operator records.
    pub(super) fn require_writable(&self) -> Result<(), Problem> {
        self.reference_handle.require_primary()?;
        if self.reference_handle.has_reference_data() {
            // Every build that has the reference data also reads Operator records.
            return Ok(());
        }
        let sample = self.examiner.monitor().readers.replicator.last.counts;
        let Some(node) = sample.and_then(|sample| sample.status.old_build) else { return Ok(()) };
        let detail = format!(
            "Node {node} runs a build that cannot read this command, or has only just connected. \
             Try again, or upgrade it."
        );
        Err(Problem::conflict("old_build", detail))
    }

    /// Logs an Operator record, and waits until it is applied and committed.
    pub(super) fn log_control(
        &self,
        (scope, target): (KillScope, u32),
        action: OperatorAction,
        limits: RiskLimits,
    ) -> Result<Receipt, Problem> {
        let mut ring = lock(&self.reference_handle.commands);
        let request_id = self.clock.now().utc.0;
        let reserved = [0; 2];
        let command = OperatorCommand { request_id, limits, target, scope, action, reserved };
        let receipt =
            self.reference_handle.log(&mut ring, [Command::operator(&command)], |sample| {
                sample.receipt.filter(|it| it.request_id == request_id).map(|it| (it.stamp, it))
            })?;
        match receipt.result {
            SteeringResult::Done => Ok(receipt),
            SteeringResult::NoRoom => Err(Problem::conflict(
                "no_room",
                "The table of accounts is full. Raise book.accounts_max and restart.",
            )),
            other => Err(Problem::invalid(format!("The engine refused it: {other:?}."))),
        }
    }

    /// Logs a change of a symbol, and waits until it is applied and committed.
    pub(super) fn log_symbol_command(&self, command: SymbolCommand) -> Result<(), Problem> {
        self.log_in_session(|slot, seq| match &command {
            SymbolCommand::Define(definition) => Command::define_symbol(slot, seq, definition),
            SymbolCommand::Phase(phase) => Command::set_phase(slot, seq, phase),
            SymbolCommand::Bands(bands) => Command::set_bands(slot, seq, bands),
        })
    }

    /// Logs a command in the operator's session, and waits until it is applied and committed.
    pub(in crate::admin) fn log_in_session(
        &self,
        command: impl FnOnce(SessionSlot, SeqNo) -> Command,
    ) -> Result<(), Problem> {
        let mut kept = lock(&self.session);
        // After a failure the session is not kept: its last command may still be applied.
        let (uuid, slot, seq) = match kept.take().and_then(|uuid| self.reusable(uuid)) {
            Some(session) => session,
            None => self.negotiate()?,
        };
        self.push(command(slot, seq))?;
        let is_applied = || {
            let (_, session) = self
                .reference_handle
                .query(Query::Session(uuid), Consistency::Linearizable)
                .ok()?
                .session?;
            (session.expected_seq > seq).then_some(())
        };
        wait(CHANGE_TIMEOUT, is_applied).ok_or_else(not_committed)?;
        *kept = Some(uuid);
        Ok(())
    }

    fn reusable(&self, uuid: SessionUuid) -> Option<(SessionUuid, SessionSlot, SeqNo)> {
        let slots = self.start.settings.plan.session.sessions_max as usize;
        let sessions = self.reference_handle.read_tables(Selection::Sessions).ok()?.sessions;
        let has_room = sessions.len() + FREE_SLOTS_MIN <= slots;
        let (slot, session) =
            self.reference_handle.query(Query::Session(uuid), Consistency::Stale).ok()?.session?;
        let soon = Nanos(self.clock.now().utc.0 + MARGIN_NS);
        let is_protected = session.is_awaited && soon.since(session.away_since) < AWAITED_NS;
        let stays = (has_room || is_protected) && session.expire_at > soon;
        (stays && session.conn.is_none()).then_some((uuid, slot, session.expected_seq))
    }

    fn negotiate(&self) -> Result<(SessionUuid, SessionSlot, SeqNo), Problem> {
        let mut uuid = SessionUuid::default();
        uuid.0[..8].copy_from_slice(&SessionUuid::OPERATOR);
        uuid.0[8..].copy_from_slice(&RandomState::new().hash_one(0_u8).to_le_bytes());
        let body = NegotiateSession {
            uuid,
            conn: ConnId::NONE,
            timestamp: self.clock.now().utc,
            key_id: 0,
            role: KeyRole::Admin,
            reserved: [0; 7],
        };
        self.push(Command::negotiate(SessionSlot::NONE, SeqNo(0), &body))?;
        let committed = || {
            self.reference_handle
                .query(Query::Session(uuid), Consistency::Linearizable)
                .ok()?
                .session
        };
        let (slot, session) = wait(CHANGE_TIMEOUT, committed).ok_or_else(|| {
            let detail = "No session could be opened for the command: all slots are taken \
                          (sessions.sessions_max), the disk is full or the primary has changed.";
            Problem::conflict("no_session", detail)
        })?;
        Ok((uuid, slot, session.expected_seq))
    }

    fn push(&self, command: Command) -> Result<(), Problem> {
        let mut ring = lock(&self.reference_handle.commands);
        if !ring.has_room() {
            return Err(Problem::conflict("busy", "The log takes no records. See /healthz."));
        }
        ring.push(command);
        Ok(())
    }
}
