//! The gateway in a cluster: only the leader serves clients.
//!
//! | a connection that                 | while this node does not lead             |
//! |-----------------------------------|-------------------------------------------|
//! | opens while keys are required     | gets a Challenge (its version is unknown) |
//! | sends its first message           | is dismissed                              |
//! | was open when leadership was lost | is dismissed, even if it awaits an answer |
//!
//! A *dismissed* connection gets the leader's address, or Terminate, and is closed without a log
//! record. Clients resend unanswered messages to the new leader under the same sequence numbers,
//! and its session state drops duplicates.
//!
//! An election takes a few milliseconds. A client that understands redirects is dismissed once the
//! new leader is known, or [`REDIRECT_WAIT_NS`] after the old one was lost.
//!
//! Inputs -> outputs: [`Standing`] -> dismissals; to the sequencer, the term of later commands.
//! Invariants: a command accepted in one term is never stamped in another.
//! Limits: [`REDIRECT_WAIT_NS`].
//! Not here: elections; the final message (egress/leadership.rs).

#[cfg(test)]
mod tests;

use super::{Conn, Gateway, Handler, Life};
use crate::connection_events::{ToEgress, speak_for};
use gavel_contract::Ingress;
use gavel_link::Reader;
use gavel_replication::Standing;
use gavel_types::{DisconnectCause, Nanos, NodeId, Term, TerminationCode};
use gavel_wire::acceptor::Close;

/// How long a client is kept waiting for a redirect after the leader became unknown (ns).
const REDIRECT_WAIT_NS: u64 = 20_000_000;

/// The close reason when there is no leader to redirect to. Clients of every schema version know
/// it, and react by reconnecting here or elsewhere.
pub(super) const NOT_LEADING: Close =
    Close::of(TerminationCode::ShuttingDown, DisconnectCause::ShuttingDown);

/// The gateway's view of the cluster's leadership.
#[derive(Debug)]
pub(super) struct LeaderState {
    /// None on a single node.
    standing: Option<Reader<Standing>>,
    /// The term in which this node leads, if it does. Always set on a single node.
    leads: Option<Term>,
    /// The last term in which this node led and has since stepped down; 0 if none.
    past: Term,
    /// The leader and its term, if known.
    leader: Option<(NodeId, Term)>,
    /// While the leader is unknown, the time until which clients wait for a redirect (monotone).
    redirect_until: Nanos,
    /// In later terms than this one, the node may lack keys that a former leader added.
    keys_term: Term,
}

impl LeaderState {
    pub(super) fn new(standing: Option<Reader<Standing>>) -> Self {
        let leads = standing.is_none().then_some(Term(0));
        let keys_term = Term(u64::MAX);
        Self { standing, leads, past: Term(0), leader: None, redirect_until: Nanos(0), keys_term }
    }

    #[inline]
    pub(super) fn is_leading(&self) -> bool {
        self.leads.is_some()
    }

    #[inline]
    pub(super) fn has_news(&self) -> bool {
        self.standing.as_ref().is_some_and(Reader::has_news)
    }

    pub(super) fn may_lack_keys(&self) -> bool {
        self.leads > Some(self.keys_term)
    }
}

impl<P: Ingress> Gateway<P> {
    /// The ring to the sequencer, for a service that replaces the gateway.
    pub(crate) fn into_commands(self) -> gavel_link::Writer<gavel_types::Command> {
        self.handler.links.commands
    }

    /// In terms after `term`, a logon with bad credentials is ended and not refused. Clients take a
    /// refusal as final, and the key may be one that this node has yet to learn.
    pub fn trust_keys_through(&mut self, term: Term) {
        self.handler.leader_state.keys_term = term;
    }

    /// Takes leadership changes while the sequencer's ring has room for them.
    pub(super) fn follow_standing(&mut self, now: Nanos) {
        let Self { conns, handler, .. } = self;
        while handler.links.commands.has_room(1) {
            let state = &mut handler.leader_state;
            let Some(standing) = state.standing.as_mut().and_then(Reader::pop) else { break };
            let leader = standing.leader.map(|leader| (leader, standing.term));
            if leader.is_none() && state.leader.is_some() {
                state.redirect_until = Nanos(now.0 + REDIRECT_WAIT_NS);
            }
            state.leader = leader;
            let leads = standing.leads_from.map(|_| standing.term);
            if leads == state.leads {
                continue;
            }
            if let Some(past) = core::mem::replace(&mut state.leads, leads) {
                state.past = past;
                for conn in conns.iter_mut() {
                    conn.dismiss();
                    handler.wake(conn);
                }
            }
            if let Some(term) = leads {
                handler.submit(speak_for(term));
            }
            handler.budget.on_new_role();
        }
    }
}

impl<P: Ingress> Handler<P> {
    /// Tells egress to send a redirect or Terminate and release the connection. The caller has
    /// checked that the ring has space.
    #[cold]
    pub(super) fn dismiss(&mut self, conn: &mut Conn, close: Close, now: Nanos) {
        // A connection that is closing for another reason gets that reason, not a redirect. So
        // does one that has sent no logon.
        let is_redirected = close == NOT_LEADING && conn.version != 0;
        let leader = self.leader_state.leader.filter(|_| is_redirected);
        let may_learn_leader = leader.is_none() && now < self.leader_state.redirect_until;
        if is_redirected && may_learn_leader && !self.is_stopping {
            return self.wake(conn);
        }
        let id = conn.id();
        let uuid = conn.acceptor.uuid();
        // Only the leader may write to the log, so drop the disconnect command.
        let _ = conn.acceptor.on_gone(close);
        let code = conn.code_of(close);
        let past = self.leader_state.past;
        self.links.requests.push(ToEgress::Dismiss { conn: id, uuid, code, leader, past });
        conn.life = Life::Closed(close);
    }
}
