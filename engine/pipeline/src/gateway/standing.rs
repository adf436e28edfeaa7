//! The gateway in a cluster: only the leader serves clients.
//!
//! | a connection                          | while this node does not lead             |
//! |---------------------------------------|-------------------------------------------|
//! | opens, and keys are asked for         | hears Challenge: its version is not known |
//! | says its first message                | is dismissed                              |
//! | was there when the node lost the lead | is dismissed, whatever it awaits          |
//!
//! A *dismissed* connection gets the leader's address, or Terminate, and is closed without a log
//! record. Clients resend unanswered messages to the new leader under the same sequence numbers,
//! and its session state drops duplicates.
//!
//! An election takes a few milliseconds. A client that understands redirects is dismissed once the
//! new leader is known, or [`HEARSAY_NS`] after the old one was lost.
//!
//! Inputs -> outputs: [`Standing`] -> dismissals; to the sequencer, the reign of what follows.
//! Invariants: a command that was taken in one reign is never stamped in another.
//! Limits: [`HEARSAY_NS`].
//! Not here: elections; the final message (egress/standing.rs).

#[cfg(test)]
mod tests;

use super::{Conn, Gateway, Turn};
use crate::connection::{ToEgress, speak_for};
use gavel_contract::Ingress;
use gavel_link::Reader;
use gavel_replication::Standing;
use gavel_types::{DisconnectCause, Nanos, NodeId, Term, TerminationCode};
use gavel_wire::acceptor::Close;
use gavel_wire::numbers::Numbers;

/// How long a client is kept waiting for a redirect after the leader became unknown (ns).
const HEARSAY_NS: u64 = 20_000_000;

/// What a client hears where no leader can be named. Clients of every schema know it, and take it
/// for a reason to connect elsewhere, or again.
const NOT_LEADING: Close = Close::of(TerminationCode::ShuttingDown, DisconnectCause::ShuttingDown);

/// The gateway's view of the cluster's leadership.
#[derive(Debug)]
pub(super) struct Place {
    /// None on a single node.
    standing: Option<Reader<Standing>>,
    /// The reign that this node is in, if it leads; the only one of a single node.
    leads: Option<Term>,
    /// Its newest reign that is over; 0 if there was none.
    past: Term,
    /// The leader and its term, if known.
    leader: Option<(NodeId, Term)>,
    /// Until when clients wait to hear that, while it is not (monotone).
    hearsay_until: Nanos,
}

impl Place {
    pub(super) fn new(standing: Option<Reader<Standing>>) -> Self {
        let leads = standing.is_none().then_some(Term(0));
        Self { standing, leads, past: Term(0), leader: None, hearsay_until: Nanos(0) }
    }

    #[inline]
    pub(super) fn is_leading(&self) -> bool {
        self.leads.is_some()
    }
}

impl<P: Ingress> Gateway<P> {
    /// The ring to the sequencer, for a service that replaces the gateway.
    pub(crate) fn into_commands(self) -> gavel_link::Writer<gavel_types::Command> {
        self.links.commands
    }

    /// Takes leadership changes while the sequencer's ring has room for them.
    pub(super) fn follow_standing(&mut self, now: Nanos) {
        while self.links.commands.has_room(1) {
            let Some(standing) = self.place.standing.as_mut().and_then(Reader::pop) else { break };
            let leader = standing.leader.map(|leader| (leader, standing.term));
            if leader.is_none() && self.place.leader.is_some() {
                self.place.hearsay_until = Nanos(now.0 + HEARSAY_NS);
            }
            self.place.leader = leader;
            let leads = standing.leads_from.map(|_| standing.term);
            if leads == self.place.leads {
                continue;
            }
            if let Some(past) = self.place.leads {
                self.place.past = past;
                self.dismiss_all();
            }
            if let Some(term) = leads {
                self.submit(speak_for(term));
            }
            self.place.leads = leads;
        }
    }

    /// Every connection is to go, those included whose end the log was to be told.
    fn dismiss_all(&mut self) {
        for at in 0..self.conns.len() {
            let Some(conn) = &mut self.conns[at] else { continue };
            conn.is_dismissed = true;
            let id = conn.acceptor.conn();
            self.queue(id);
        }
    }

    /// Marks the connection for dismissal. That holds even if this node leads a moment later,
    /// because the client's request was not logged.
    #[cold]
    pub(super) fn turn_away(conn: &mut Conn) {
        conn.gone.get_or_insert(NOT_LEADING);
        conn.is_dismissed = true;
    }

    /// Lets egress say the last word and let go. There is room for that.
    #[cold]
    pub(super) fn dismiss(&mut self, conn: &mut Conn, now: Nanos) -> Turn {
        let close = conn.gone.unwrap_or(NOT_LEADING);
        // A connection that ends for a reason of its own hears that.
        let is_sent_on = close == NOT_LEADING && conn.numbers == Numbers::Standard;
        let leader = self.place.leader.filter(|_| is_sent_on);
        let may_hear = leader.is_none() && now < self.place.hearsay_until;
        if is_sent_on && may_hear && !self.is_stopping {
            return Turn::Again;
        }
        let (id, uuid) = (conn.acceptor.conn(), conn.acceptor.uuid());
        // The log is not this node's to write to: what it would be told is dropped.
        let _ = conn.acceptor.on_gone(close);
        let (code, past) = (conn.code_of(close), self.place.past);
        self.links.requests.push(ToEgress::Dismiss { conn: id, uuid, code, leader, past });
        (conn.is_dismissed, conn.is_told) = (false, true);
        Turn::Rest
    }
}
