//! The probe sent to another node while the serving node is silent, and its answers.
//!
//! The probe is an Establish, as after a lost connection. Only the leader accepts it; other nodes
//! redirect.
//!
//! Inputs -> outputs: the session as it stands -> an [`Inquiry`]; a node's answer -> a [`Finding`].
//! Invariants: only a term newer than the silent node's counts; an answer counts only if no report
//! was delivered since the inquiry, because the inquiry names the last report.
//! Not here: the second connection, and when it is made (client/elsewhere.rs).

use super::finish::Finish;
use super::{Initiator, Now, Standing, State};
use crate::key::Challenge;
use gavel_types::{Nanos, SeqNo, SessionUuid, Term};
use gavel_wire::client::LastReport;
use gavel_wire::server::{Primary, ServerMessage, TermRuns};

/// An Establish that was sent on a probe connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Inquiry {
    asked: SeqNo,
    last: LastReport,
    said_at: Nanos,
    /// The challenge of the probe connection.
    challenge: Challenge,
}

/// The meaning of a node's answer to an [`Inquiry`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Finding {
    /// The node knows of no newer leader.
    Nothing,
    /// The node is a newer leader, and its message answers the Establish.
    Leads,
    /// The node names this newer leader.
    Named(Primary),
}

impl Initiator {
    /// True if the node at the other end owes an answer: to messages that were sent, or to the
    /// handshake.
    #[must_use]
    pub(crate) fn awaits_answer(&self) -> bool {
        match self.state {
            State::Established { .. } => self.pending.sent() > 0,
            State::Unchallenged { .. } | State::Negotiating { .. } | State::Establishing { .. } => {
                true
            }
            _ => false,
        }
    }

    /// Writes the Establish for a probe connection into `out`, signing its `challenge` if the
    /// client has a key. Returns the inquiry and the encoded length.
    pub(crate) fn inquire(
        &self,
        now: Now,
        challenge: &Challenge,
        out: &mut [u8],
    ) -> (Inquiry, usize) {
        let asked = self.opening_seq();
        let bytes = self.terms.encode_opening(&self.establishment(now, asked, challenge), out);
        (
            Inquiry { asked, last: self.inflow.last(), said_at: now.utc, challenge: *challenge },
            bytes,
        )
    }

    /// Interprets a probed node's answer.
    pub(crate) fn find(&self, inquiry: &Inquiry, answer: &ServerMessage<'_>) -> Finding {
        let is_ours = |uuid: SessionUuid, timestamp: Nanos| {
            uuid == self.config.session && timestamp == inquiry.said_at && self.is_current(inquiry)
        };
        let leads = |runs: TermRuns<'_>| {
            let newest = runs.iter().last();
            match newest.is_some_and(|newest| self.outranks_connection(newest.term)) {
                true => Finding::Leads,
                false => Finding::Nothing,
            }
        };
        match answer {
            ServerMessage::Redirect { primary, .. } | ServerMessage::NewLeader { primary, .. }
                if self.outranks_connection(primary.term)
                    && primary.generation >= self.cluster().generation =>
            {
                Finding::Named(*primary)
            }
            ServerMessage::EstablishmentAck(ack) if is_ours(ack.uuid, ack.timestamp) => {
                leads(ack.runs)
            }
            ServerMessage::EstablishmentReject(reject)
                if is_ours(reject.uuid, reject.timestamp) =>
            {
                leads(reject.runs)
            }
            _ => Finding::Nothing,
        }
    }

    /// True if the session's sequence number and last report are unchanged since the inquiry.
    pub(crate) fn is_current(&self, inquiry: &Inquiry) -> bool {
        (inquiry.asked, inquiry.last) == (self.opening_seq(), self.inflow.last())
    }

    /// Adopts the probe connection on which `inquiry` was sent as the session's connection.
    ///
    /// # Panics
    /// If there is another connection, or the inquiry is out of date.
    pub(crate) fn go_over(&mut self, now: Now, inquiry: &Inquiry) {
        assert!(self.is_current(inquiry), "what was asked for is what is missing");
        self.begin_connection(now);
        self.opened_at = inquiry.said_at;
        self.challenge = inquiry.challenge;
        // This node was sent no Negotiate, so an Unnegotiated reject from it is not fatal.
        if let Standing::Unknown { negotiate, .. } = &mut self.standing {
            *negotiate = false;
        }
        self.state = State::Establishing { since: now.mono, asked: inquiry.asked };
    }

    /// Resets the per-connection state.
    pub(super) fn begin_connection(&mut self, now: Now) {
        assert!(self.state == State::Offline, "one connection at a time");
        let halted = matches!(self.standing, Standing::RolledBack | Standing::Over(_));
        assert!(!halted, "a halted client does not connect");
        self.heard = now.mono;
        self.out.clear();
        self.out_sent = 0;
        if self.finish == Finish::Said {
            self.finish = Finish::Asked;
        }
    }

    /// True if a leader of this term is worth leaving the current connection for. If the current
    /// node has not answered Establish, its term is unknown, so any leader that is not outdated is.
    fn outranks_connection(&self, term: Term) -> bool {
        let served = self.inflow.term().max(self.hearsay.serves);
        let is_newer = term > served || term == served && !self.is_established();
        is_newer && !self.is_unwanted(term)
    }
}

#[cfg(test)]
mod tests;
