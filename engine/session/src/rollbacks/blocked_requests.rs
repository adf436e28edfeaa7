//! Keeps a session from repeating a voided request where no quarantine does. Programs repeat
//! logons, queries, orders and quotes by themselves, and each repeat would reach the same bug.
//!
//! Invariants: a block holds for one kind of request of one session, until an operator ends it.
//! Limits: [`BLOCKED_MAX`].
//! Not here: voided transfers, and requests for a quarantined instrument.

use super::bounded_list::BoundedList;
use crate::Sessioned;
use gavel_contract::{OrderMachine, Outbox};
use gavel_types::{
    Body, BusinessRejectReason, Command, CommandKind, EstablishmentRejectCode, Feature, LogRecord,
    NegotiationRejectCode, Quarantine, RulesVersion, SessionUuid,
};
use gavel_wire::client::refusal;
use zerocopy::{FromBytes, Immutable, IntoBytes};

/// Most blocks that are remembered. Beyond that the oldest is forgotten.
const BLOCKED_MAX: usize = 64;

/// The kinds of request that programs send at each connection. A FIX Logon is logged as a memo.
const REPEATED_KINDS: [CommandKind; 7] = [
    CommandKind::Negotiate,
    CommandKind::Establish,
    CommandKind::Memo,
    CommandKind::OpenOrders,
    CommandKind::Balances,
    CommandKind::Limits,
    CommandKind::MarketData,
];

/// True if the void of a request makes the venue refuse its sender's later ones of that kind. The
/// quarantine of one instrument does not end a bug that orders or quotes reach in any.
#[must_use]
pub fn void_blocks(kind: CommandKind, quarantine: Quarantine, rules: RulesVersion) -> bool {
    let has_quarantine = quarantine != Quarantine::None;
    match kind {
        CommandKind::MassQuote => rules.has(Feature::ClosedRefusals),
        CommandKind::NewOrder | CommandKind::Replace => {
            has_quarantine && rules.has(Feature::ClosedRefusals)
        }
        _ => !has_quarantine && REPEATED_KINDS.contains(&kind),
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, FromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub(crate) struct Block {
    session: SessionUuid,
    /// A [`CommandKind`] code.
    kind: u8,
}

pub(crate) type BlockedRequests = BoundedList<Block, BLOCKED_MAX>;

impl BlockedRequests {
    /// Blocks a session's requests of this kind.
    pub(super) fn block(&mut self, session: SessionUuid, kind: CommandKind) {
        self.push(Block { session, kind: kind.code() });
    }
}

impl<M: OrderMachine> Sessioned<M> {
    /// The session that has sent a command.
    pub(super) fn sender_of(&self, command: &Command) -> Option<SessionUuid> {
        let in_slot = self.sessions.get(command.session.0 as usize);
        command.logon().or(in_slot.map(|session| session.uuid))
    }

    pub(super) fn is_blocked_request(&self, command: &Command) -> bool {
        let block = self.sender_of(command).map(|session| Block { session, kind: command.kind });
        block.is_some_and(|it| self.rollbacks.blocked_requests.contains(&it))
    }

    /// Refuses a blocked request before any other check. False if the request may go on.
    #[cold]
    #[inline(never)]
    pub(crate) fn refuses_blocked(&mut self, record: &LogRecord, out: &mut impl Outbox) -> bool {
        let LogRecord { stamp, command } = record;
        if !self.is_blocked_request(command) {
            return false;
        }
        match command.parse() {
            Ok(Body::Negotiate(ask)) => {
                Self::refuse_negotiation(*stamp, ask, NegotiationRejectCode::Unspecified, out);
            }
            Ok(Body::Establish(ask)) => {
                let code = EstablishmentRejectCode::SessionBlocked;
                self.refuse_establishment(*stamp, ask, code, None, out);
            }
            _ if self.take_seq(record, out) => {
                self.refuse(record, &refusal(command, BusinessRejectReason::Other), out);
            }
            _ => {}
        }
        true
    }

    /// The sessions whose requests of some kind are refused. One may be named more than once.
    pub fn blocked_sessions(&self) -> impl Iterator<Item = SessionUuid> {
        self.rollbacks.blocked_requests.iter().map(|block| block.session)
    }
}
