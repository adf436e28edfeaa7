//! The session layer's rules for the firm's messages: order, duplicates, gaps and rejects.
//!
//! Limits: [`EARLY_BYTES_MAX`], [`GARBLED_MAX`].

use super::Close;
use super::connection::{Connected, Step};
use super::logon::too_low;
use super::rollback_lockout::CLOSED_TEXT;
use crate::codec::{
    Field, Message, Put, Reason, SKIPPED_BYTES_MAX, Split, is_header, is_trailer, msg_type, split,
    stand_in, tag, timestamp, validate,
};
use crate::logon::{NUMBER_MAX, is_on_time};
use crate::session_state::log_records::{Entry, Outgoing, POSS_RESEND};
use crate::session_state::number_of;
use crate::{Instruments, Logon, Service};
use gavel_types::planted;

/// The most memory for messages that arrive out of sequence. Further ones are dropped, and the firm
/// sends them again.
const EARLY_BYTES_MAX: usize = 1 << 20;

/// The memory that a message out of sequence is charged for, besides its own bytes.
const EARLY_OVERHEAD_BYTES: usize = 64;

/// The firm is logged out after more garbled messages in a row than this.
const GARBLED_MAX: u32 = 100;

/// The most ClOrdIDs that the echo service remembers.
const ECHOED_MAX: usize = 65_536;

impl Connected<'_> {
    /// Reads the messages before offset `end` while the log has room for them. Returns the number
    /// of bytes consumed.
    pub(super) fn read(
        &mut self,
        bytes: &[u8],
        end: usize,
        fields: &mut Vec<Field>,
        known: &Instruments,
    ) -> usize {
        let mut read = 0;
        let is_numbered = |it: &Message<'_>| it.get(tag::MSG_SEQ_NUM).is_some();
        while self.peer.closed().is_none() {
            if !self.link.has_room() || self.take_early(fields, known) == Step::Wait {
                // The gateway holds the firm's messages back, so the firm must not count as silent.
                if read < end {
                    self.peer.heard = self.now.mono;
                }
                break;
            }
            let skipped = self.peer.skipping.min(end - read);
            read += skipped;
            self.peer.skipping -= skipped;
            let unread = &bytes[read..];
            let rest = &bytes[read..end];
            let header = &mut Vec::new();
            let (length, message) = match split(rest) {
                Split::More => break,
                Split::Whole(length) => (length, Message::read(&rest[..length], fields)),
                Split::Garbled(length) => (length, None),
                Split::TooLong => match stand_in(rest) {
                    Ok((length, bytes)) => {
                        *header = bytes;
                        (length as usize, Message::read(header, fields).filter(is_numbered))
                    }
                    Err(Split::Garbled(length)) => (length, None),
                    Err(_) => break,
                },
            };
            match message {
                Some(message) if self.review_resend(&message, unread, known) == Step::Wait => break,
                Some(message) if self.receive(&message, known) == Step::Wait => break,
                Some(_) => self.counts.received += 1,
                None => self.on_garbled(),
            }
            if length as u64 > SKIPPED_BYTES_MAX {
                self.leave(Close::Protocol, Reason::TooLong.text());
            }
            read += length.min(rest.len());
            self.peer.skipping = length.saturating_sub(rest.len());
        }
        read
    }

    /// Counts and skips a garbled message. A resend is requested when the next one shows the gap.
    fn on_garbled(&mut self) {
        // It may be the MassQuote that was to replace the quotes.
        self.cancel_all_quotes();
        self.counts.garbled += 1;
        self.peer.garbled = self.peer.garbled.saturating_add(1);
        if self.peer.garbled > GARBLED_MAX {
            self.leave(Close::Protocol, "Too many garbled messages");
        }
    }

    /// Processes the messages that had arrived out of sequence, and whose turn has now come.
    fn take_early(&mut self, fields: &mut Vec<Field>, known: &Instruments) -> Step {
        self.review_held(known);
        while let Some(first) = self.peer.gap.early.first_entry()
            && *first.key() <= self.peer.next_in
            && self.peer.leaving.is_none()
        {
            let (number, bytes) = first.remove_entry();
            let step = match Message::read(&bytes, fields) {
                _ if number < self.peer.next_in => Step::Done,
                _ if !self.link.has_room() => Step::Wait,
                Some(message) => self.in_turn(&message, known),
                None => {
                    self.peer.next_in += 1;
                    self.note(Entry::Heard);
                    Step::Done
                }
            };
            if step == Step::Wait {
                self.peer.gap.early.insert(number, bytes);
                return step;
            }
            self.peer.gap.bytes -= bytes.len() + EARLY_OVERHEAD_BYTES;
        }
        Step::Done
    }

    fn receive(&mut self, message: &Message<'_>, known: &Instruments) -> Step {
        self.peer.heard = self.now.mono;
        self.peer.is_tested = false;
        self.peer.garbled = 0;
        let Some(number) = message.integer(tag::MSG_SEQ_NUM).filter(|number| *number <= NUMBER_MAX)
        else {
            self.leave(Close::Protocol, "MsgSeqNum (34) is missing or out of range");
            return Step::Done;
        };
        let kind = message.kind();
        let is_taken =
            self.peer.leaving.is_none_or(|it| number == self.peer.next_in && it.takes(kind));
        if !is_taken && !matches!(kind, msg_type::LOGOUT | msg_type::RESEND_REQUEST) {
            // The message is not counted, so the next Logon asks for it.
            return Step::Done;
        }
        if is_taken && !self.is_of_this_session(message, number) {
            return Step::Done;
        }
        if self.peer.outflow.is_greeted()
            && self.peer.leaving.is_none()
            && !matches!(kind, msg_type::LOGON | msg_type::LOGOUT | msg_type::REJECT)
        {
            // The firm has accepted the answer to its Logon.
            self.set_doubt(false);
            self.end_closure();
        }
        match kind {
            msg_type::LOGOUT if self.closes_at_logout(message, number) => {
                self.leave(Close::RolledBack, CLOSED_TEXT)
            }
            msg_type::LOGOUT => self.on_logout(number),
            msg_type::RESEND_REQUEST => self.on_resend_request(message, number),
            msg_type::LOGON if message.is_yes(tag::RESET_SEQ_NUM_FLAG) => {
                return self.on_reset_logon(message);
            }
            msg_type::SEQUENCE_RESET if !message.is_yes(tag::GAP_FILL_FLAG) => {
                self.on_sequence_reset(message)
            }
            _ if number < self.peer.next_in => self.on_too_low(message, number),
            _ if number > self.peer.next_in => self.hold(number, message.bytes, true),
            _ => return self.in_turn(message, known),
        }
        Step::Done
    }

    /// Advances the inbound MsgSeqNum if `number` is the expected one, and says whether it was.
    fn consume(&mut self, number: u64) -> bool {
        let is_in_turn = number == self.peer.next_in;
        self.peer.next_in += u64::from(is_in_turn);
        is_in_turn
    }

    /// Checks version, CompIDs and clock, and logs the firm out if one is wrong.
    fn is_of_this_session(&mut self, message: &Message<'_>, number: u64) -> bool {
        let differs = |tag, own: &str| message.get(tag).is_some_and(|it| it != own.as_bytes());
        let reason = if message.begin_string() != self.config.version.begin_string().as_bytes() {
            None
        } else if differs(tag::SENDER_COMP_ID, &self.config.sender)
            || differs(tag::TARGET_COMP_ID, &self.config.target)
        {
            Some(Reason::CompId)
        } else if !is_on_time(message, self.now) {
            Some(Reason::SendingTime)
        } else {
            return true;
        };
        self.consume(number);
        reason.into_iter().for_each(|reason| self.reject(message, reason.into()));
        self.leave(Close::Protocol, reason.map_or("Incorrect BeginString", Reason::text));
        false
    }

    /// Handles a Logout whatever its MsgSeqNum. Missing messages are requested at the next Logon.
    fn on_logout(&mut self, number: u64) {
        let is_in_turn = self.consume(number);
        if planted!(*self.config, LogoutIsProof) {
            self.note(Entry::Delivered(self.history.fold.store.reports));
        }
        match &mut self.peer.leaving {
            Some(leaving) => {
                leaving.awaits_reply = false;
                if is_in_turn {
                    self.note(Entry::Heard);
                }
            }
            None => {
                self.note(Entry::Left);
                self.leave(Close::Logout, "");
            }
        }
    }

    /// A ResendRequest is served whatever its number. Otherwise two sides that both have a gap
    /// would wait for each other.
    fn on_resend_request(&mut self, message: &Message<'_>, number: u64) {
        let is_ahead = number > self.peer.next_in;
        if number < self.peer.next_in && message.is_yes(tag::POSS_DUP_FLAG) {
            return;
        }
        let is_in_turn = self.consume(number);
        let range = validate(self.config.version, message).and_then(|()| {
            match (
                message.integer(tag::BEGIN_SEQ_NO).unwrap_or(0),
                message.integer(tag::END_SEQ_NO).unwrap_or(0),
            ) {
                (0, _) => Err(Reason::Value.at(tag::BEGIN_SEQ_NO)),
                (from, 0) => Ok(from..u64::MAX),
                (from, to) if to < from => Err(Reason::Value.at(tag::END_SEQ_NO)),
                (from, to) => Ok(from..to.saturating_add(1)),
            }
        });
        match range {
            Ok(_) if is_ahead && planted!(*self.config, ResendWaitsForGap) => {}
            Ok(range) => self.resend(range),
            Err(fault) => self.reject(message, fault),
        }
        if is_in_turn {
            self.note(Entry::Heard);
        } else if is_ahead && self.peer.leaving.is_none() {
            self.hold(number, b"", true);
        }
    }

    /// Handles a Logon with ResetSeqNumFlag on an open connection: both directions restart at 1.
    fn on_reset_logon(&mut self, message: &Message<'_>) -> Step {
        self.cancel_all_quotes();
        if !self.link.is_idle() {
            return Step::Wait;
        }
        match Logon::of(message, self.now) {
            Ok(Logon { objection: Some(text), .. }) => self.leave(Close::Protocol, text),
            Ok(logon) => {
                self.peer.heartbeat_ns = logon.heartbeat_s * crate::SECOND_NS;
                self.peer.withdrawn.clear();
                self.peer.last_delayed = 0;
                self.greet(&Logon { expects: logon.expects.map(|_| 1), ..logon });
            }
            Err(bad) => self.leave(Close::Protocol, &bad.to_string()),
        }
        Step::Done
    }

    /// Handles a SequenceReset without GapFillFlag. Its own MsgSeqNum is ignored.
    fn on_sequence_reset(&mut self, message: &Message<'_>) {
        match validate(self.config.version, message) {
            Ok(()) => self.move_to(message),
            Err(fault) => self.reject(message, fault),
        }
    }

    /// Sets the inbound MsgSeqNum to NewSeqNo, and rejects a value that would lower it.
    fn move_to(&mut self, message: &Message<'_>) {
        match message
            .integer(tag::NEW_SEQ_NO)
            .filter(|next| (self.peer.next_in..=NUMBER_MAX).contains(next))
        {
            Some(next) => {
                // A message that is skipped may be the MassQuote that was to replace the quotes.
                self.cancel_all_quotes();
                self.peer.next_in = next;
                self.note(Entry::Heard);
            }
            None => self.reject(message, Reason::Value.into()),
        }
    }

    fn on_too_low(&mut self, message: &Message<'_>, number: u64) {
        let time = |tag| message.get(tag).and_then(timestamp);
        if !message.is_yes(tag::POSS_DUP_FLAG) {
            self.leave(Close::TooLow, &too_low(self.peer.next_in, number));
        } else if message.kind() == msg_type::SEQUENCE_RESET {
        } else if time(tag::ORIG_SENDING_TIME).is_none() {
            self.reject(message, Reason::Missing.at(tag::ORIG_SENDING_TIME));
        } else if time(tag::ORIG_SENDING_TIME) > time(tag::SENDING_TIME) {
            self.reject(message, Reason::SendingTime.into());
            self.leave(Close::Protocol, Reason::SendingTime.text());
        }
    }

    /// Holds a message whose MsgSeqNum is too high. If the gap before it is new and `asks` is true,
    /// sends a ResendRequest.
    pub(super) fn hold(&mut self, number: u64, bytes: &[u8], asks: bool) {
        let next_in = self.peer.next_in;
        self.peer.last_delayed = self.peer.last_delayed.max(number);
        let gap = &mut self.peer.gap;
        let is_new = gap.until < next_in;
        let cost = bytes.len() + EARLY_OVERHEAD_BYTES;
        gap.until = gap.until.max(number);
        if gap.bytes + cost <= EARLY_BYTES_MAX && !gap.early.contains_key(&number) {
            gap.bytes += cost;
            gap.early.insert(number, bytes.into());
        }
        if is_new {
            gap.progress = (self.now.mono, next_in);
            gap.requests = 0;
            gap.reviewed_before = 0;
            // The firm cannot change its quotes until the gap is filled.
            self.cancel_all_quotes();
            if asks {
                self.ask_for_resend();
            }
        }
    }

    /// Processes the message that is next in sequence. Every path logs a record, so that the log
    /// has the new inbound MsgSeqNum.
    fn in_turn(&mut self, message: &Message<'_>, known: &Instruments) -> Step {
        self.peer.next_in += 1;
        if let Err(fault) = validate(self.config.version, message) {
            self.reject(message, fault);
            if matches!(message.kind(), msg_type::MASS_QUOTE | msg_type::QUOTE_CANCEL) {
                self.cancel_all_quotes();
            }
            return Step::Done;
        }
        match (message.kind(), self.config.service) {
            (msg_type::HEARTBEAT, _) => self.on_heartbeat(message),
            // Rejecting a reject could go on for ever.
            (msg_type::REJECT | msg_type::BUSINESS_MESSAGE_REJECT, _) => self.note(Entry::Heard),
            (msg_type::TEST_REQUEST, _) => {
                self.send(msg_type::HEARTBEAT, None, |body| {
                    _ = body.text(tag::TEST_REQ_ID, message.get(tag::TEST_REQ_ID).unwrap_or(b""))
                });
            }
            (msg_type::SEQUENCE_RESET, _) => self.move_to(message),
            (msg_type::LOGON, _) => self.leave(Close::Protocol, "The session is logged on already"),
            (msg_type::NEW_ORDER_SINGLE | msg_type::SECURITY_DEFINITION, Service::Echo) => {
                self.echo(message)
            }
            (_, Service::Orders) => {
                let step = self.on_application(message, known);
                self.peer.next_in -= u64::from(step == Step::Wait);
                return step;
            }
            _ => self.reject_type(message),
        }
        Step::Done
    }

    fn on_application(&mut self, message: &Message<'_>, known: &Instruments) -> Step {
        if matches!(
            message.kind(),
            msg_type::ORDER_MASS_STATUS_REQUEST
                | msg_type::SECURITY_DEFINITION_REQUEST
                | msg_type::SECURITY_LIST_REQUEST
        ) && self.refuses_list(message)
        {
            return Step::Done;
        }
        match message.kind() {
            msg_type::NEW_ORDER_SINGLE
            | msg_type::ORDER_CANCEL_REQUEST
            | msg_type::ORDER_CANCEL_REPLACE_REQUEST
            | msg_type::ORDER_STATUS_REQUEST
            | msg_type::ORDER_MASS_CANCEL_REQUEST
            | msg_type::ORDER_MASS_ACTION_REQUEST
            | msg_type::ORDER_MASS_STATUS_REQUEST => {
                return self.on_request(message, known);
            }
            msg_type::SECURITY_DEFINITION_REQUEST
            | msg_type::SECURITY_STATUS_REQUEST
            | msg_type::SECURITY_LIST_REQUEST => return self.on_instrument_request(message, known),
            msg_type::MASS_QUOTE => self.on_mass_quote(message, known),
            msg_type::QUOTE_CANCEL => self.on_quote_cancel(message, known),
            msg_type::COLLATERAL_INQUIRY => self.on_inquiry(message),
            msg_type::MARKET_DATA_REQUEST => self.on_market_request(message, known),
            msg_type::TRADE_CAPTURE_REPORT_REQUEST => self.on_trade_request(message, known),
            msg_type::PARTY_RISK_LIMITS_REQUEST => self.on_limits_request(message, known),
            _ => self.reject_type(message),
        }
        Step::Done
    }

    fn echo(&mut self, message: &Message<'_>) {
        if self.peer.echoed.len() == ECHOED_MAX {
            self.peer.echoed.clear();
        }
        let is_new = message
            .get(tag::CL_ORD_ID)
            .is_none_or(|name| self.peer.echoed.insert(number_of(name).0));
        if !is_new && message.is_yes(tag::POSS_RESEND) {
            return self.note(Entry::Heard);
        }
        let is_body = |field: &&Field| !is_header(field.tag) && !is_trailer(field.tag);
        let fields = message.fields.iter().filter(is_body);
        let body: Vec<u8> = fields.flat_map(|field| message.raw(field)).copied().collect();
        let route = if message.is_yes(tag::POSS_RESEND) { POSS_RESEND } else { b"" };
        self.note(Entry::Send(Outgoing { kind: message.kind(), route, body: &body }));
    }
}
