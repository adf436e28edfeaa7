//! Handles client messages on an established session: numbering, retransmit requests, finishing.
//!
//! Not here: Negotiate and Establish (logon.rs).

use super::{Acceptor, Established, INVALID_STATE, SEQ_MAX, State, Verdict};
use crate::client::{ClientMessage, Establish};
use gavel_types::limits::GAP_MAX;
use gavel_types::{Command, EstablishmentRejectCode, FinishSending, SeqNo, SkipSequence};

impl Acceptor {
    pub(super) fn established(&mut self, session: Established, message: &ClientMessage) -> Verdict {
        match message {
            ClientMessage::Application(message) => {
                self.application(session, message.command(session.slot, session.next))
            }
            ClientMessage::Memo(memo) => {
                self.application(session, Command::memo(session.slot, session.next, memo))
            }
            ClientMessage::OpenOrders(asked) => {
                self.application(session, Command::open_orders(session.slot, session.next, asked))
            }
            ClientMessage::FirmCancel(asked) => {
                self.application(session, Command::firm_cancel(session.slot, session.next, asked))
            }
            ClientMessage::Transfer(asked) => {
                self.application(session, Command::transfer(session.slot, session.next, asked))
            }
            ClientMessage::Balances(asked) => {
                self.application(session, Command::balances(session.slot, session.next, asked))
            }
            ClientMessage::Limits(asked) => {
                self.application(session, Command::limits(session.slot, session.next, asked))
            }
            ClientMessage::MassQuote(asked) => {
                self.application(session, Command::mass_quote(session.slot, session.next, asked))
            }
            ClientMessage::QuoteCancel(asked) => {
                self.application(session, Command::quote_cancel(session.slot, session.next, asked))
            }
            ClientMessage::Protection(asked) => {
                self.application(session, Command::protection(session.slot, session.next, asked))
            }
            ClientMessage::KillSwitch(asked) => {
                self.application(session, Command::kill_switch(session.slot, session.next, asked))
            }
            ClientMessage::Fills(asked) => Verdict::Fills(*asked),
            ClientMessage::Sequence { next_seq } => self.sequence(session, *next_seq),
            ClientMessage::UnsequencedHeartbeat => Verdict::Nothing,
            // FIXP: the session is established already, so a further Establish is redundant.
            ClientMessage::Establish(Establish { uuid, timestamp, .. }) => {
                let code = EstablishmentRejectCode::AlreadyEstablished;
                Verdict::RefuseEstablish { uuid: *uuid, timestamp: *timestamp, code }
            }
            ClientMessage::RetransmitRequest(request) if request.uuid == self.uuid => {
                Verdict::Retransmit(*request)
            }
            ClientMessage::FinishedSending { uuid, last_seq } if *uuid == self.uuid => {
                self.finish(session, *last_seq)
            }
            _ => INVALID_STATE,
        }
    }

    /// FIXP FinishedSending: `last` is the final sequence number, so this connection must not have
    /// used a higher one. A repeat is logged again, because the client missed the answer.
    fn finish(&mut self, mut session: Established, last: SeqNo) -> Verdict {
        let from = session.high;
        if last > SEQ_MAX || last.0 + 1 < from.0 || last.0 + 1 > from.0.saturating_add(GAP_MAX) {
            return INVALID_STATE;
        }
        session.is_finished = true;
        session.high = SeqNo(last.0 + 1);
        self.state = State::Established(session);
        let body = FinishSending { conn: self.conn, last_seq: last };
        Verdict::Log(Command::finish(session.slot, SeqNo(0), &body))
    }

    /// Accepts an application message for the log, and advances the expected sequence number.
    fn application(&mut self, mut session: Established, command: Command) -> Verdict {
        let seq = session.next;
        if session.is_finished || seq > SEQ_MAX {
            return INVALID_STATE;
        }
        session.next = SeqNo(seq.0 + 1);
        session.high = session.high.max(session.next);
        self.state = State::Established(session);
        Verdict::Log(command)
    }

    /// Handles Sequence. A jump past the highest number seen skips the numbers in between for good.
    /// A lower number renumbers the following messages, and the machine detects duplicates.
    fn sequence(&mut self, mut session: Established, next: SeqNo) -> Verdict {
        if !(SeqNo(1)..=SEQ_MAX).contains(&next) {
            return INVALID_STATE;
        }
        let from = session.high;
        let is_beyond = session.is_finished && next > from;
        if is_beyond || next.0 > from.0.saturating_add(GAP_MAX) {
            return INVALID_STATE;
        }
        session.next = next;
        session.high = from.max(next);
        self.state = State::Established(session);
        if next <= from {
            return Verdict::Nothing;
        }
        let body = SkipSequence { until: next };
        Verdict::Log(Command::skip(session.slot, from, &body))
    }
}
